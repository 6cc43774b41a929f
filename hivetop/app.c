/* The dashboard's parts, its loop on a terminal, and its output without one. */
#include "app.h"

#include <errno.h>
#include <langinfo.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "action_client.h"
#include "export/export.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/options.h"
#include "hive/process.h"
#include "hive/terminal.h"
#include "model/diagnosis.h"
#include "model/model.h"
#include "model/summary.h"
#include "recording/recording.h"
#include "source/poller.h"
#include "terminal/keyboard.h"
#include "terminal/palette.h"
#include "terminal/screen.h"
#include "ui/input.h"
#include "ui/messages.h"
#include "ui/playback.h"
#include "ui/program_output.h"
#include "ui/save.h"
#include "ui/tasks.h"
#include "ui/ui.h"
#include "views/layout.h"
#include "views/view.h"

#define FLUSH_MS 250  /* between two writes of a recording: more is never lost */
#define IDLE_MS  1000 /* between two turns of a replay, which polls nothing */

/* ---- the parts ---- */

static void init_screens(struct app *app)
{
    messages_init(&app->messages, false);
    messages_init(&app->tail, true);
    tasks_init(&app->tasks, app->client, &app->source, &app->model);
    tasks_init(&app->newest, app->client, &app->source, &app->model);
    tasks_init(&app->unfinished, app->client, &app->source, &app->model);
    app->unfinished.is_unfinished = true;
    output_init(&app->output, app->client, &app->source, &app->model);
    raft_log_init(&app->raft_log, app->client, &app->source, &app->model);
    app->ui.raft_log = &app->raft_log;
    app->newest.is_tail = true;
    app->messages.output = &app->output;
    app->ui.output = &app->output;
    app->ui.newest = &app->newest;
    app->ui.unfinished = &app->unfinished;
    app->ui.messages = &app->messages;
    app->ui.tail = &app->tail;
    app->ui.tasks = &app->tasks;
}

static void record_update(void *context, const struct model *model, const struct update *update)
{
    struct app *app = context;
    if (app->playback.history.count)
        history_take(&app->playback.history, model, update);
    if (app->recorder)
        recorder_take(app->recorder, model, update);
}

static void listen_to_model(struct app *app)
{
    app->model.listener = record_update;
    app->model.listener_context = app;
}

static void start_polling(struct app *app, int64_t interval_ms)
{
    app->client = hive_http_client_create();
    poller_init(&app->poller, app->client, &app->source, &app->model, interval_ms);
    action_client_init(&app->action_client, app->client, &app->source, &app->model, &app->ui, &app->poller);
    init_screens(app);
}

static void stop_polling(struct app *app)
{
    action_client_finish(&app->action_client);
    output_finish(&app->output);
    hive_http_client_destroy(app->client);
    raft_log_finish(&app->raft_log);
    messages_finish(&app->messages);
    messages_finish(&app->tail);
    tasks_finish(&app->tasks);
    tasks_finish(&app->newest);
    tasks_finish(&app->unfinished);
    poller_finish(&app->poller);
    source_finish(&app->source);
    model_finish(&app->model);
}

/* On a terminal, the user can choose one of several clusters: the first one is shown below the menu. */
static int open_one_of_several(struct app *app, const struct app_options *options, struct hive_error *error)
{
    char names[MENU_CLUSTERS][HIVE_NAME_BYTES];
    bool has_screen = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && !options->is_once && !options->is_json;
    if (!has_screen || source_clusters(names, MENU_CLUSTERS) == 0)
        return -EEXIST;
    app->offers_clusters = true;
    return source_open(&app->source, &options->connect, names[0], &app->model, error);
}

static int open_source(struct app *app, const struct app_options *options, struct hive_error *error)
{
    int result = source_open(&app->source, &options->connect, options->cluster, &app->model, error);
    if (result == -EEXIST)
        result = open_one_of_several(app, options, error);
    if (!result && options->record) {
        app->recorder = recorder_open(options->record, &app->model, error);
        result = app->recorder ? 0 : -EIO;
    }
    if (result) {
        source_finish(&app->source);
        model_finish(&app->model);
    }
    return result;
}

int app_open(struct app *app, const struct app_options *options, int64_t interval_ms,
             struct hive_error *error)
{
    struct replay *replay = options->replay ? replay_open(options->replay, error) : NULL;
    *app = (struct app){0};
    model_set_time(&app->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
    int result = options->replay ? (replay ? 0 : -EIO) : open_source(app, options, error);
    if (result)
        return result;
    hive_process_raise_descriptor_limit(); /* a connection to each node */
    ui_init(&app->ui, interval_ms);
    app->ui.is_readonly = options->is_readonly || options->replay;
    playback_init(&app->playback, &app->model, replay);
    start_polling(app, interval_ms);
    listen_to_model(app);
    app->playback.speed = options->speed_factor;
    if (replay)
        playback_go(&app->playback, &app->ui, RECORDING_START_MS + (options->at_ms > 0 ? options->at_ms : 0));
    return 0;
}

int app_close(struct app *app, struct hive_error *error)
{
    stop_polling(app);
    playback_finish(&app->playback);
    config_finish(&app->config);
    int result = recorder_close(app->recorder, error);
    app->recorder = NULL;
    return result;
}

/* Shows another cluster of this machine, if that is possible. */
static void app_switch(struct app *app, const char *cluster)
{
    struct source source;
    struct model model = {.now_ms = app->model.now_ms, .unix_ms = app->model.unix_ms};
    struct hive_error error = {0};
    if (source_open(&source, &(struct hive_strings){0}, cluster, &model, &error)) {
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
        return;
    }
    int64_t interval_ms = app->poller.interval_ms;
    stop_polling(app); /* which cancels all requests */
    app->source = source;
    app->model = model;
    start_polling(app, interval_ms);
    ui_forget(&app->ui);
    if (app->recorder)
        recorder_restart(app->recorder, &app->model);
    playback_start(&app->playback, &app->ui);
    listen_to_model(app);
    ui_set_status(&app->ui, &app->model, EVENT_INFO, "now watching %s", cluster);
}

/* Another cluster may have got the name of the one that is shown. Its tasks, terms and events must not be
 * mixed with the old ones. Without a leader, it is still being started. */
static void follow_replacement(struct app *app)
{
    bool is_idle = app->ui.mode == UI_TABLES && !app->ui.shown_ms && !app->ui.is_frozen;
    if (!app->source.is_replaced || !app->model.has_launcher || !is_idle)
        return;
    struct summary summary;
    summary_of(&app->model, &summary);
    if (summary.leader) {
        char cluster[HIVE_NAME_BYTES];
        memcpy(cluster, app->source.cluster, sizeof cluster);
        app_switch(app, cluster);
    }
}

static void flush_record(struct app *app, int64_t now_ms)
{
    struct hive_error error;
    if (!app->recorder || now_ms - app->flushed_ms < FLUSH_MS)
        return;
    app->flushed_ms = now_ms;
    if (recorder_flush(app->recorder, &error)) {
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
        app->poller.has_news = true;
    }
}

/* Returns how long to wait, at most `wait_ms`. */
static int turn_screens(struct app *app, int wait_ms)
{
    /* Before the screen that reads its file. */
    int output_ms = output_turn(&app->output, app->ui.screen == UI_SCREEN_MESSAGES);
    int waits_ms[] = {output_ms,
                      raft_log_turn(&app->raft_log, &app->ui),
                      messages_turn(&app->messages, &app->ui, &app->model, &app->source),
                      messages_turn(&app->tail, &app->ui, &app->model, &app->source),
                      tasks_turn(&app->tasks, &app->ui),
                      tasks_turn(&app->newest, &app->ui),
                      tasks_turn(&app->unfinished, &app->ui)};
    app->poller.has_news |= app->raft_log.has_news;
    app->raft_log.has_news = false;
    app->poller.has_news |= app->messages.has_news || app->tail.has_news || app->tasks.has_news ||
                            app->newest.has_news || app->unfinished.has_news;
    app->messages.has_news = app->tail.has_news = app->tasks.has_news = app->newest.has_news =
        app->unfinished.has_news = false;
    for (size_t i = 0; i < sizeof waits_ms / sizeof *waits_ms; i++) {
        if (waits_ms[i] >= 0 && waits_ms[i] < wait_ms)
            wait_ms = waits_ms[i];
    }
    return wait_ms;
}

int app_turn(struct app *app)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    model_set_time(&app->model, now_ms, hive_clock_unix_ms());
    if (app->playback.replay)
        return IDLE_MS;
    poller_turn(&app->poller, now_ms);
    follow_replacement(app);
    flush_record(app, now_ms);
    app->ui.no_actions = source_no_actions(&app->source, &app->model);
    int wait_ms = poller_wait_ms(&app->poller, now_ms);
    if (app->recorder && wait_ms > FLUSH_MS && recorder_has_lines(app->recorder))
        wait_ms = FLUSH_MS;
    return turn_screens(app, wait_ms);
}

/* ---- on a terminal ---- */

/* The configuration is saved after this time without a key, since a busy disk can take long. */
#define SAVE_MS 1000

/* With many answers under way, they are handled in groups: each look at all connections takes time. */
#define CROWD  8
#define NAP_MS 5

/* An answer to a question only counts if the question was on the screen before, and if the key was pressed
 * alone. Text that the terminal does not mark as pasted arrives faster than anybody types, and so do the
 * repetitions of a held key. */
#define ALONE_MS  40  /* nothing follows the key within this time */
#define REPEAT_MS 50  /* the same key was not pressed within this time before */
#define DOUBLE_MS 500 /* between the two clicks of a double click */

#define GATHER_MS 20 /* one frame shows all answers that arrive within this time */

struct live {
    struct app *app;
    bool is_over;
    /* The terminal has not taken the whole frame yet. */
    bool is_blocked;
    /* A key was pressed, so the next frame must not wait. */
    bool is_urgent;
    /* 0: nothing new to show. */
    int64_t news_since_ms;
    /* The end of a status that is shown in the past, where the model's time stands still. */
    int64_t status_until_ms;
    int64_t frames;
    /* When to save the configuration; 0: it has not changed. */
    int64_t save_at_ms;
    /* The last frame, for clicks. */
    struct cells shown;
    int last_key;
    int64_t last_key_ms;
    /* The last click that opened a question. */
    int click_column, click_row;
    int64_t click_ms;
};

/* Drops keys that were pressed before the question was shown. Text may be typed ahead. */
static void drop_early_keys(struct live *live)
{
    struct ui *ui = &live->app->ui;
    int key = KEYS_NONE;
    while (ui->is_unseen && ui->mode != UI_INPUT && (key = screen_key()) != KEYS_NONE)
        live->is_urgent |= key == KEYS_RESIZE;
    ui->is_unseen = false;
}

/* Sends the last frame. A question counts as shown once the terminal has taken a frame with it. */
static void send(struct live *live)
{
    live->is_blocked = !screen_send();
    if (!live->is_blocked && !live->is_urgent) /* no key was pressed since the frame was drawn */
        drop_early_keys(live);
}

static void show(struct live *live)
{
    struct app *app = live->app;
    int columns, rows;
    screen_size(&columns, &rows);
    messages_resize(&app->messages, columns, rows);
    tasks_resize(&app->tasks, columns, rows);
    app->tasks.details_last = view_task_last(&app->tasks, app->tasks.columns, app->tasks.rows + 1);
    app->tail.is_wanted =
        app->ui.screen == UI_SCREEN_MAIN && columns >= MESSAGES_TAIL_COLUMNS && rows >= MESSAGES_TAIL_ROWS;
    app->newest.is_shown = columns >= UI_WIDE_COLUMNS && rows >= TASKS_TAIL_ROWS;
    cells_finish(&live->shown);
    app->ui.live_ms = app->model.unix_ms;
    if (app->playback.shown && !app->playback.replay) {
        struct summary summary;
        summary_of(&app->model, &summary);
        diagnosis_make(&app->model, &summary, &app->ui.live);
    }
    render(playback_model(&app->playback), &app->ui, columns, rows, screen_is_unicode(), &live->shown);
    screen_show(&live->shown);
}

/* Draws a frame if it is due and the terminal has taken the one before. Returns the milliseconds until it is
 * due, or -1. */
static int show_when_due(struct live *live)
{
    struct app *app = live->app;
    int64_t now_ms = app->model.now_ms;
    if (app->poller.has_news && live->news_since_ms == 0)
        live->news_since_ms = now_ms;
    send(live);
    if (live->is_blocked || (!live->is_urgent && live->news_since_ms == 0))
        return -1;
    int64_t left_ms = live->news_since_ms + GATHER_MS - now_ms;
    if (!live->is_urgent && left_ms > 0)
        return (int)left_ms;
    live->is_urgent = app->poller.has_news = false;
    live->news_since_ms = 0;
    show(live);
    send(live);
    return -1;
}

static void offer_clusters(struct app *app)
{
    char names[MENU_CLUSTERS][HIVE_NAME_BYTES];
    ui_offer_clusters(&app->ui, &app->model, names, source_clusters(names, MENU_CLUSTERS));
}

static unsigned take_mouse(struct live *live)
{
    struct ui *ui = &live->app->ui;
    int64_t now_ms = live->app->model.now_ms;
    int column, row, wheel;
    const struct cell *cell =
        screen_mouse(&column, &row, &wheel) ? cells_at(&live->shown, column, row) : NULL;
    bool is_second = live->click_ms && now_ms - live->click_ms < DOUBLE_MS && column == live->click_column &&
                     row == live->click_row; /* it was meant for what was there before */
    if (!cell || (is_second && !wheel))
        return REACTION_NONE;
    unsigned reactions = input_mouse(ui, playback_model(&live->app->playback), cell->tag, wheel);
    if (ui->is_unseen) {
        live->click_ms = now_ms;
        live->click_column = column;
        live->click_row = row;
    }
    return reactions;
}

/* The key would answer a question, but was not pressed on purpose. The question stays open. */
static bool is_accident(struct live *live, int key)
{
    struct ui *ui = &live->app->ui;
    int64_t now_ms = hive_clock_monotonic_ms();
    bool is_repeated = key == live->last_key && now_ms - live->last_key_ms < REPEAT_MS;
    live->last_key = key;
    live->last_key_ms = now_ms;
    if (ui->is_unseen && ui->mode != UI_INPUT)
        return true;
    if (!input_is_answer(ui, key) || !(ui->is_unseen || is_repeated || screen_has_input(ALONE_MS)))
        return false;
    while (ui->mode != UI_INPUT && screen_key() != KEYS_NONE)
        continue;
    live->last_key = KEYS_NONE;
    ui_set_status(ui, playback_model(&live->app->playback), EVENT_WARNING,
                  "too many keys at once: press the last one again");
    return true;
}

/* Keys with another meaning while a recording is played, on every screen unless text is being typed. */
static bool take_replay_key(struct app *app, int key)
{
    bool is_typing =
        app->ui.mode != UI_TABLES || app->messages.typing != MESSAGES_NOT_TYPING || app->tasks.is_typing;
    if (!app->playback.replay || is_typing)
        return false;
    if (key == '+' || key == '=' || key == '-')
        playback_change_speed(&app->playback, &app->ui, key != '-');
    else if (key == ' ' && app->ui.screen == UI_SCREEN_MAIN)
        playback_seek(&app->playback, &app->ui, SEEK_FREEZE, app->model.now_ms);
    else
        return false;
    return true;
}

static void save_config(struct live *live)
{
    struct app *app = live->app;
    live->save_at_ms = 0;
    struct settings settings = app->config.settings;
    struct hive_error error;
    memcpy(settings.theme, app->ui.theme, sizeof settings.theme);
    settings.interval_ms = app->ui.interval_ms;
    settings.sort = app->ui.sort;
    settings.is_sort_reversed = app->ui.is_sort_reversed;
    if (config_save(&app->config, &settings, &error))
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
}

static void use_config(struct app *app, const struct app_options *options)
{
    struct config *config = &app->config;
    struct hive_error error;
    config->settings = (struct settings){.interval_ms = app->ui.interval_ms, .has_mouse = true};
    if (!options->has_no_config && config_load(config, options->config, &error))
        ui_set_status(&app->ui, &app->model, EVENT_WARNING, "%s", error.message);
    if (options->interval) /* the command line takes precedence, and is not saved */
        config->settings.interval_ms = app->ui.interval_ms;
    else
        poller_set_interval(&app->poller, config->settings.interval_ms, 0);
    app->ui.interval_ms = config->settings.interval_ms;
    app->ui.sort = config->settings.sort;
    app->ui.is_sort_reversed = config->settings.is_sort_reversed;
    app->ui.has_details = config->settings.has_details;
    memcpy(app->ui.theme, config->settings.theme, sizeof app->ui.theme);
    palette_choose(app->ui.theme);
}

/* Ends a status in time, even if the time that is shown stands still. */
static void expire_status(struct live *live)
{
    struct app *app = live->app;
    int64_t now_ms = app->model.now_ms;
    if (!app->ui.status[0] || !app->ui.shown_ms) {
        live->status_until_ms = 0;
    } else if (live->status_until_ms == 0) {
        live->status_until_ms = now_ms + UI_STATUS_SHOW_MS;
        app->ui.status_until_ms = INT64_MAX;
    } else if (now_ms >= live->status_until_ms) {
        app->ui.status[0] = '\0';
        live->is_urgent = true;
    }
}

static void add_note(struct app *app)
{
    struct hive_error error;
    struct ui *ui = &app->ui;
    if (playback_add_note(&app->playback, &app->model, ui, ui->note_ms, ui->input, &error) ||
        (app->recorder && (recorder_flush(app->recorder, &error) || recorder_check(app->recorder, &error))))
        ui_set_status(ui, &app->model, EVENT_BAD, "%s", error.message);
    else
        ui_set_status(ui, &app->model, EVENT_INFO, "%s",
                      app->playback.replay ? "the note is in the recording now"
                      : app->recorder      ? "the note is recorded"
                                           : "noted; s saves the last hour with its notes");
}

static void save_history(struct app *app)
{
    struct hive_error error;
    struct hive_buffer text = {0};
    const char *path = app->ui.input;
    history_write(&app->playback.history, &text);
    if (save_text(path, &text, &error))
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "nothing was saved: %s", error.message);
    else
        ui_set_status(&app->ui, &app->model, EVENT_GOOD, "saved: play it with hivetop --replay %s", path);
    hive_buffer_finish(&text);
}

static void take_key(struct live *live, int key)
{
    struct app *app = live->app;
    model_set_time(&app->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
    live->is_urgent = true;
    live->status_until_ms = 0;
    if (is_accident(live, key) || take_replay_key(app, key))
        return;
    const struct model *shown = playback_model(&app->playback);
    unsigned reactions = key == KEYS_MOUSE   ? take_mouse(live)
                         : key == KEYS_PASTE ? input_paste(&app->ui, shown, screen_pasted())
                                             : input_key(&app->ui, shown, key);
    if (reactions & REACTION_QUIT)
        live->is_over = true;
    if (reactions & REACTION_ACT)
        action_client_act(&app->action_client, &app->ui.action);
    if (reactions & REACTION_SUBMIT)
        action_client_submit(&app->action_client, app->ui.input);
    if (reactions & REACTION_NOTE)
        add_note(app);
    if (reactions & REACTION_SAVE)
        save_history(app);
    if (reactions & REACTION_INTERVAL)
        poller_set_interval(&app->poller, app->ui.interval_ms, app->model.now_ms);
    if (reactions & REACTION_REPAINT)
        screen_repaint();
    if (reactions & REACTION_COPY)
        screen_copy(app->ui.copy);
    if (reactions & REACTION_THEME && palette_choose(app->ui.theme))
        screen_recolour();
    if (reactions & REACTION_SEEK)
        playback_seek(&app->playback, &app->ui, app->ui.seek, app->model.now_ms);
    if (live->save_at_ms || reactions & REACTION_CONFIG)
        live->save_at_ms = app->model.now_ms + SAVE_MS;
    if (reactions & REACTION_CLUSTERS && app->playback.replay)
        ui_set_status(&app->ui, &app->model, EVENT_WARNING, "a recording has only one cluster");
    else if (reactions & REACTION_CLUSTERS)
        offer_clusters(app);
    if (reactions & REACTION_CLUSTER)
        app_switch(app, app->ui.cluster);
}

static void wait_for_anything(struct live *live, int timeout_ms)
{
    struct pollfd descriptors[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                                   {.fd = STDOUT_FILENO, .events = POLLOUT}};
    if (live->app->poller.under_way > CROWD && timeout_ms > NAP_MS)
        poll(descriptors, 1, NAP_MS);
    hive_http_client_wait(live->app->client, descriptors, live->is_blocked ? 2 : 1, timeout_ms);
    if ((descriptors[0].revents | descriptors[1].revents) & (POLLHUP | POLLERR | POLLNVAL))
        live->is_over = true; /* the terminal is gone */
}

/* Damaged lines are skipped, and reported at the end. */
static int check_damage(const struct replay *replay, struct hive_error *error)
{
    return replay_damage(replay) ? hive_error_set(error, -EINVAL, "%s", replay_damage(replay)) : 0;
}

int app_run_live(struct app *app, const struct app_options *options, struct hive_error *error)
{
    struct live live = {.app = app, .is_urgent = true};
    use_config(app, options);
    if (options->ends_cluster) {
        snprintf(app->ui.own_cluster, sizeof app->ui.own_cluster, "%s", app->model.cluster);
        app->ui.keeps_own_data = app->model.is_kept;
    }
    if (screen_open(error))
        return HIVE_EXIT_FAILED;
    if (!options->has_no_mouse && app->config.settings.has_mouse)
        screen_use_mouse();
    if (!app->playback.replay)
        playback_start(&app->playback, &app->ui);
    if (app->offers_clusters)
        offer_clusters(app);
    while (!live.is_over) {
        /* As a signal, Ctrl-C would lose settings that are not saved yet. */
        screen_take_interrupt_key(input_wants_interrupt_key(&app->ui) || live.save_at_ms);
        int wait_ms = app_turn(app);
        if (playback_turn(&app->playback, &app->ui, app->model.now_ms, &wait_ms)) {
            live.is_urgent = true;
            live.frames++;
        }
        int64_t frames = app->playback.replay ? live.frames : app->poller.rounds;
        if (options->count > 0 && frames > options->count)
            break;
        expire_status(&live);
        int frame_ms = show_when_due(&live);
        if (frame_ms >= 0 && frame_ms < wait_ms)
            wait_ms = frame_ms;
        int64_t save_ms = live.save_at_ms - app->model.now_ms;
        if (live.save_at_ms && save_ms <= 0)
            save_config(&live);
        else if (live.save_at_ms && save_ms < wait_ms)
            wait_ms = (int)save_ms;
        wait_for_anything(&live, wait_ms);
        int key;
        while (!live.is_over && (key = screen_key()) != KEYS_NONE)
            take_key(&live, key);
    }
    screen_close();
    if (live.save_at_ms)
        save_config(&live);
    cells_finish(&live.shown);
    if (app->playback.replay && check_damage(app->playback.replay, error))
        return HIVE_EXIT_FAILED;
    return options->ends_cluster && !app->ui.is_cluster_ended ? APP_EXIT_LEFT : HIVE_EXIT_OK;
}

/* ---- on standard output ---- */

/* The size of a frame if standard output is not a terminal. */
#define PRINT_COLUMNS 80
#define PRINT_ROWS    24

static bool all_were_polled(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->is_due || node->is_polled || node->condition == CONDITION_STARTING)
            return false;
    }
    return true;
}

/* Polls until every node has answered or failed, there is a leader, and it has listed what the drones run, or
 * until the time is up. */
static void gather(struct app *app, int64_t timeout_ms)
{
    int64_t until_ms = hive_clock_monotonic_ms() + timeout_ms;
    for (;;) {
        int wait_ms = app_turn(app);
        struct summary summary;
        summary_of(&app->model, &summary);
        int64_t left_ms = until_ms - app->model.now_ms;
        bool is_listed = summary.running == 0 || app->unfinished.is_complete || app->unfinished.problem[0];
        if (left_ms <= 0 || (summary.leader && all_were_polled(&app->model) && is_listed))
            return;
        hive_http_client_wait(app->client, NULL, 0, wait_ms < left_ms ? wait_ms : (int)left_ms);
    }
}

static void print_text(struct app *app)
{
    struct winsize size = {.ws_col = PRINT_COLUMNS, .ws_row = PRINT_ROWS};
    if (isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 &&
        (!size.ws_col || !size.ws_row))
        size = (struct winsize){.ws_col = PRINT_COLUMNS, .ws_row = PRINT_ROWS};
    bool unicode = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
    struct cells cells;
    struct hive_buffer text = {0};
    render(playback_model(&app->playback), &app->ui, size.ws_col, size.ws_row, unicode, &cells);
    cells_print(&cells, &text);
    fwrite(text.data, 1, text.size, stdout);
    hive_buffer_finish(&text);
    cells_finish(&cells);
}

static void print_json(const struct app *app)
{
    struct hive_buffer json = {0}, text = {0};
    summary_json(playback_model(&app->playback), &json);
    hive_terminal_escape_json(&text, json.data);
    puts(text.data);
    hive_buffer_finish(&json);
    hive_buffer_finish(&text);
}

static bool print_frame(struct app *app, const struct app_options *options, bool is_further)
{
    if (is_further && !options->is_json)
        putchar('\n');
    if (options->is_json)
        print_json(app);
    else
        print_text(app);
    return fflush(stdout) == 0 && !ferror(stdout);
}

static bool anybody_answered(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i]->has_health && model->nodes[i]->failures == 0)
            return true;
    }
    return false;
}

static void wait_for_next_frame(struct app *app)
{
    int64_t until_ms = hive_clock_monotonic_ms() + app->poller.interval_ms;
    for (int64_t left_ms; (left_ms = until_ms - hive_clock_monotonic_ms()) > 0;) {
        int wait_ms = app_turn(app);
        hive_http_client_wait(app->client, NULL, 0, wait_ms < left_ms ? wait_ms : (int)left_ms);
    }
}

/* Scripts see a safety violation in the exit status. */
static bool is_broken(const struct app *app, struct hive_error *error)
{
    const struct checks *checks = &playback_model(&app->playback)->checks;
    if (!checks_is_broken(checks))
        return false;
    hive_error_set(error, -EIO, "safety violation: %s", checks->findings[0].text);
    return true;
}

/* Prints the end of a recording, or --count frames from its beginning (or from --at) on. */
static int print_replay(struct app *app, const struct app_options *options, struct hive_error *error)
{
    struct playback *playback = &app->playback;
    while (replay_scan(playback->replay, INT16_MAX))
        continue;
    int64_t end_ms = replay_last_ms(playback->replay), count = options->count > 0 ? options->count : 1;
    int64_t at_ms = options->at_ms >= 0 ? RECORDING_START_MS + options->at_ms
                    : count > 1         ? RECORDING_START_MS
                                        : end_ms;
    playback->is_running = false;
    for (int64_t i = 0; i < count; i++, at_ms += app->ui.interval_ms) {
        playback_go(playback, &app->ui, at_ms);
        if (!print_frame(app, options, i > 0)) {
            hive_error_set(error, -EIO, "cannot write to standard output");
            return HIVE_EXIT_FAILED;
        }
        if (at_ms >= end_ms)
            break;
    }
    if (check_damage(playback->replay, error))
        return HIVE_EXIT_FAILED;
    return is_broken(app, error) ? HIVE_EXIT_BROKEN : HIVE_EXIT_OK;
}

int app_run_export(struct app *app, const struct app_options *options, struct hive_error *error)
{
    struct export_options given = {.path = options->export,
                                   .columns = options->columns,
                                   .rows = options->rows,
                                   .from_ms = options->at_ms > 0 ? options->at_ms : 0,
                                   .count = options->count,
                                   .interval_ms = app->ui.interval_ms,
                                   .speed = options->speed_factor};
    if (export_recording(&app->playback, &app->ui, &given, error))
        return HIVE_EXIT_FAILED;
    return check_damage(app->playback.replay, error) ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

int app_run_print(struct app *app, const struct app_options *options, struct hive_error *error)
{
    app->ui.is_print_out = true;
    if (app->playback.replay)
        return print_replay(app, options, error);
    int64_t count = options->count > 0 ? options->count : 1;
    gather(app, options->timeout_ms);
    for (int64_t i = 0; i < count; i++) {
        if (i > 0)
            wait_for_next_frame(app);
        model_set_time(&app->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
        if (!print_frame(app, options, i > 0)) {
            hive_error_set(error, -EIO, "cannot write to standard output");
            return HIVE_EXIT_FAILED;
        }
    }
    if (is_broken(app, error))
        return HIVE_EXIT_BROKEN;
    if (anybody_answered(&app->model))
        return HIVE_EXIT_OK;
    const struct node *first = app->model.node_count ? app->model.nodes[0] : NULL;
    hive_error_set(error, -EHOSTUNREACH, "none of the %zu nodes answered%s%s%s%s", app->model.node_count,
                   first ? ": " : "", first ? first->address : "", first && first->failure[0] ? ": " : "",
                   first ? first->failure : "");
    return HIVE_EXIT_UNAVAILABLE;
}
