/* The dashboard on a terminal: waits for keys and answers, and draws. */
#include <limits.h>
#include <poll.h>
#include <unistd.h>

#include "app.h"
#include "client/clusters.h"
#include "hive/clock.h"
#include "model/diagnosis.h"
#include "model/summary.h"
#include "screens/screens.h"
#include "terminal/keyboard.h"
#include "terminal/palette.h"
#include "terminal/screen.h"
#include "ui/input.h"
#include "ui/save.h"
#include "views/layout.h"

/* The configuration is saved after this time without a key, since a busy disk can take long. */
#define SAVE_MS 1000

/* With more than CROWD requests under way, answers are handled in groups, NAP_MS apart, because each look at
 * all connections takes time. */
#define CROWD  8
#define NAP_MS 5

/* An answer to a question only counts if the question was on the screen before, and if the key was pressed
 * alone. Text that the terminal does not mark as pasted arrives faster than anybody types, and so do the
 * repetitions of a held key. */
#define ALONE_MS  40  /* nothing follows the key within this time */
#define REPEAT_MS 50  /* the same key was not pressed within this time before */
#define DOUBLE_MS 500 /* between the two clicks of a double click */

#define LAST_WORD_MS 500 /* how long the end of the program waits for each further letter of "yes" */
#define HELD_KEY_MS  50  /* between two checks whether a held key is due */

#define KEYS_MS         100 /* the longest time spent on keys between two frames */
#define GATHER_MS       20  /* one frame shows all answers that arrive within this time */
#define GATHER_EAGER_MS 4   /* replaces GATHER_MS right after an action */

struct live {
    struct app *app;
    bool is_over;
    /* The terminal has not taken the whole frame yet. */
    bool is_blocked;
    /* A key was pressed, so the next frame must not wait. */
    bool is_urgent;
    /* Something moved in the last frame. */
    bool is_moving;
    /* When the first answer arrived that is not shown yet, or 0 if there is none. */
    int64_t news_since_ms;
    /* When the status message ends if the screen shows the past, where the model's time stands still. */
    int64_t status_until_ms;
    int64_t frames;
    /* When to save the configuration, or 0 if it has not changed. */
    int64_t save_at_ms;
    /* The last frame, which is kept to find what a click has hit. */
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
    while (ui->top->is_unseen && ui->top->screen->kind != SCREEN_PROMPT && (key = screen_key()) != KEYS_NONE)
        live->is_urgent |= key == KEYS_RESIZE;
}

/* Sends the last frame to the terminal. A question counts as shown once the terminal has taken a frame with
 * it. Early keys are dropped before that, because afterwards the answer may already be among them. */
static void send_frame(struct live *live)
{
    bool is_current = !live->is_urgent; /* no key was pressed since the frame was drawn */
    if (is_current)
        drop_early_keys(live);
    live->is_blocked = !screen_send();
    if (is_current && !live->is_blocked)
        live->app->ui.top->is_unseen = false;
}

static void show(struct live *live)
{
    struct app *app = live->app;
    int columns, rows;
    screen_size(&columns, &rows);
    app->tail.is_wanted =
        ui_shows(&app->ui, SHOWS_OVERVIEW) && columns >= MESSAGES_TAIL_COLUMNS && rows >= MESSAGES_TAIL_ROWS;
    app->newest.is_shown = columns >= UI_WIDE_COLUMNS && rows >= TASKS_TAIL_ROWS;
    app->ui.returns_to_launcher = app->source.launcher.pid == getppid();
    cells_finish(&live->shown);
    app->ui.moment.live_ms = app->model.unix_ms;
    if (app->playback.shown && !app->playback.replay) {
        struct summary summary;
        summary_of(&app->model, &summary);
        diagnosis_make(&app->model, &summary, &app->ui.moment.live);
    }
    app->ui.moment.is_animated = !app->playback.is_past || app->playback.is_running;
    app->ui.moment.now_ms = app->model.now_ms;
    bool is_unicode = screen_is_unicode() && !app->is_ascii;
    live->is_moving =
        render(playback_model(&app->playback), &app->ui, columns, rows, is_unicode, &live->shown);
    screen_show(&live->shown);
}

/* Draws a frame if one is due and the terminal has taken the one before. Returns the milliseconds until a
 * frame is due, or -1 if no frame is waiting for its time. */
static int show_when_due(struct live *live)
{
    struct app *app = live->app;
    int64_t now_ms = app->model.now_ms;
    if (app->poller.has_news && live->news_since_ms == 0)
        live->news_since_ms = now_ms;
    send_frame(live);
    if (live->is_blocked || (!live->is_urgent && live->news_since_ms == 0))
        return -1;
    int64_t gather_ms = poller_is_eager(&app->poller, now_ms) ? GATHER_EAGER_MS : GATHER_MS;
    int64_t left_ms = live->news_since_ms + gather_ms - now_ms;
    if (!live->is_urgent && left_ms > 0)
        return (int)left_ms;
    live->is_urgent = app->poller.has_news = false;
    live->news_since_ms = 0;
    show(live);
    send_frame(live);
    return -1;
}

/* Returns the milliseconds until the next frame of an animation is due, or INT_MAX if nothing moves. */
static int motion_wait_ms(const struct live *live)
{
    const struct app *app = live->app;
    int64_t left_ms = app->ui.moment.now_ms + PLAYER_FRAME_MS - app->model.now_ms;
    if (!live->is_moving)
        return INT_MAX;
    return left_ms > 0 ? (int)left_ms : 0;
}

static void offer_clusters(struct app *app)
{
    char names[MENU_CLUSTERS][HIVE_NAME_BYTES];
    menu_offer_clusters(&app->ui, &app->model, names, clusters_running(names, MENU_CLUSTERS));
}

static unsigned take_mouse(struct live *live)
{
    struct ui *ui = &live->app->ui;
    int64_t now_ms = live->app->model.now_ms;
    int column, row, wheel;
    const struct cell *cell =
        screen_mouse(&column, &row, &wheel) ? cells_at(&live->shown, column, row) : NULL;
    bool is_second = live->click_ms && now_ms - live->click_ms < DOUBLE_MS && column == live->click_column &&
                     row == live->click_row; /* such a click was meant for what was there before */
    if (!cell || (is_second && !wheel))
        return REACTION_NONE;
    unsigned reactions = input_mouse(ui, playback_model(&live->app->playback), cell->tag, wheel);
    if (ui->top->is_unseen) {
        live->click_ms = now_ms;
        live->click_column = column;
        live->click_row = row;
    }
    return reactions;
}

/* Returns true if the key must be ignored because it would answer a question, but was not pressed on purpose.
 * The question stays open. A prompt keeps all keys, since text may be typed ahead. */
static bool is_accident(struct live *live, int key, bool is_followed)
{
    struct ui *ui = &live->app->ui;
    int64_t now_ms = hive_clock_monotonic_ms();
    bool is_repeated = key == live->last_key && now_ms - live->last_key_ms < REPEAT_MS;
    live->last_key = key;
    live->last_key_ms = now_ms;
    if (ui->top->screen->kind == SCREEN_PROMPT)
        return false;
    if (ui->top->is_unseen)
        return true;
    if (!input_is_answer(ui, key) || !(is_repeated || is_followed))
        return false;
    while (screen_key() != KEYS_NONE)
        continue;
    live->last_key = KEYS_NONE;
    ui_set_status(ui, playback_model(&live->app->playback), EVENT_WARNING, INPUT_TOO_FAST);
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
    settings.sort = app->ui.lists.sort;
    settings.is_sort_reversed = app->ui.lists.is_sort_reversed;
    if (config_save(&app->config, &settings, &error))
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
}

static void use_config(struct app *app, const struct app_options *options)
{
    struct hive_error error;
    if (app_load_config(app, options, &error))
        ui_set_status(&app->ui, &app->model, EVENT_WARNING, "%s", error.message);
    app_apply_config(app, options);
    palette_choose(app->ui.theme);
}

/* Clears the status message when its time is up, even if the time that is shown stands still. */
static void expire_status(struct live *live)
{
    struct app *app = live->app;
    int64_t now_ms = app->model.now_ms;
    if (!app->ui.status.text[0] || !app->ui.moment.shown_ms || app->ui.status.level == EVENT_BAD) {
        live->status_until_ms = 0;
    } else if (live->status_until_ms == 0) {
        live->status_until_ms = now_ms + UI_STATUS_SHOW_MS;
        app->ui.status.until_ms = INT64_MAX;
    } else if (now_ms >= live->status_until_ms) {
        app->ui.status.text[0] = '\0';
        live->is_urgent = true;
    }
}

static void add_note(struct app *app)
{
    struct hive_error error;
    struct ui *ui = &app->ui;
    if (playback_add_note(&app->playback, &app->model, ui, ui->request.time_ms, ui->request.text, &error) ||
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
    const char *path = app->ui.request.text;
    history_write(&app->playback.history, &text);
    struct log_copier copier = {0};
    int64_t end_ms = app->model.now_ms - app->playback.history.segments[0].writer.start_ms;
    for (size_t i = 0; i < app->source.log_count && app->source.logs[i].network_path; i++) {
        log_copier_copy(&copier, app->source.logs[i].path, end_ms, &text);
        log_copier_copy(&copier, app->source.logs[i].network_path, end_ms, &text);
    }
    log_copier_finish(&copier);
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
    bool is_followed = input_needs_pace(&app->ui, key) && screen_has_input(ALONE_MS);
    if (is_accident(live, key, is_followed))
        return;
    const struct model *shown = playback_model(&app->playback);
    unsigned reactions = key == KEYS_MOUSE   ? take_mouse(live)
                         : key == KEYS_PASTE ? input_paste(&app->ui, shown, screen_pasted())
                                             : input_paced_key(&app->ui, shown, key, is_followed);
    if (reactions & REACTION_QUIT)
        live->is_over = true;
    if (reactions & REACTION_ACT) {
        size_t count;
        const struct action *actions = question_actions(&app->ui, &count);
        app->ui.has_tried[actions->kind] = true;
        action_client_act(&app->action_client, actions, count);
    }
    if (reactions & REACTION_SUBMIT)
        action_client_submit(&app->action_client, app->ui.request.text);
    if (reactions & REACTION_NOTE)
        add_note(app);
    if (reactions & REACTION_SAVE)
        save_history(app);
    if (reactions & REACTION_INTERVAL)
        poller_set_interval(&app->poller, app->ui.interval_ms, app->model.now_ms);
    if (reactions & REACTION_REPAINT)
        screen_repaint();
    if (reactions & REACTION_COPY)
        screen_copy(app->ui.request.text);
    if (reactions & REACTION_THEME && palette_choose(app->ui.theme))
        screen_recolour();
    if (reactions & REACTION_SEEK)
        playback_seek(&app->playback, &app->ui, app->ui.request.seek, app->model.now_ms);
    if (live->save_at_ms || reactions & REACTION_CONFIG)
        live->save_at_ms = app->model.now_ms + SAVE_MS;
    if (reactions & REACTION_CLUSTERS && app->playback.replay)
        ui_set_status(&app->ui, &app->model, EVENT_WARNING, "a recording has only one cluster");
    else if (reactions & REACTION_CLUSTERS)
        offer_clusters(app);
    if (reactions & REACTION_CLUSTER)
        app_switch(app, app->ui.request.text);
}

/* Handles the held keys that have turned out to be commands. */
static void take_held_keys(struct live *live)
{
    for (int key; (key = word_release(&live->app->ui.word, hive_clock_monotonic_ms())) != KEYS_NONE;)
        take_key(live, key);
}

/* Handles the waiting keys for up to KEYS_MS. Returns true if the time ran out, so more keys may be
 * waiting. */
static bool take_keys(struct live *live)
{
    int64_t until_ms = hive_clock_monotonic_ms() + KEYS_MS;
    for (int key; !live->is_over && (key = screen_key()) != KEYS_NONE;) {
        if (!word_take_key(&live->app->ui.word, key, hive_clock_monotonic_ms())) {
            take_held_keys(live);
            take_key(live, key);
        }
        if (hive_clock_monotonic_ms() >= until_ms)
            return true;
    }
    take_held_keys(live);
    return false;
}

/* Reads the rest of a word such as "yes" whose first letter has ended the dashboard, since the shell would
 * run it as a command. */
static void drop_last_word(struct word *word)
{
    bool is_typing = word->key == 'y' || word->key == 'Y';
    while (is_typing && word->state != WORD_NONE && screen_has_input(LAST_WORD_MS)) {
        is_typing = word_take_key(word, screen_key(), hive_clock_monotonic_ms());
        if (word->state == WORD_ANSWER) /* no command can follow here, so the word may end in any way */
            word->state = WORD_REFUSED;
    }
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

/* Shows a warning if other clusters run on this machine. The screen covers what the launcher has printed
 * about them, so the warning stays until the first key. */
static void warn_of_other_clusters(struct app *app)
{
    char text[CLUSTERS_TEXT_BYTES];
    if (!clusters_describe_others(app->model.cluster, text))
        return;
    ui_set_status(&app->ui, &app->model, EVENT_WARNING, "%s", text);
    app->ui.status.until_ms = INT64_MAX;
}

int app_run_live(struct app *app, const struct app_options *options, struct hive_error *error)
{
    struct live live = {.app = app, .is_urgent = true};
    use_config(app, options);
    app->ui.selection.awaits_leader = !app->playback.replay;
    app->ui.is_in_sources = access("build/bin/launcher", X_OK) == 0;
    if (options->ends_cluster) {
        snprintf(app->ui.rights.own_cluster, sizeof app->ui.rights.own_cluster, "%s", app->model.cluster);
        app->ui.rights.keeps_own_data = app->model.is_kept;
        warn_of_other_clusters(app);
    }
    if (screen_open(error))
        return HIVE_EXIT_FAILED;
    if (!options->has_no_mouse && app->config.settings.has_mouse)
        screen_use_mouse();
    if (!app->playback.replay)
        playback_start(&app->playback, &app->ui);
    if (app->offers_clusters)
        offer_clusters(app);
    for (bool has_keys = false; !live.is_over;) {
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
        live.is_urgent |= motion_wait_ms(&live) == 0;
        int frame_ms = show_when_due(&live);
        if (frame_ms >= 0 && frame_ms < wait_ms)
            wait_ms = frame_ms;
        if (!live.is_blocked && motion_wait_ms(&live) < wait_ms)
            wait_ms = motion_wait_ms(&live);
        int64_t save_ms = live.save_at_ms - app->model.now_ms;
        if (live.save_at_ms && save_ms <= 0)
            save_config(&live);
        else if (live.save_at_ms && save_ms < wait_ms)
            wait_ms = (int)save_ms;
        if (word_has_held_key(&app->ui.word) && wait_ms > HELD_KEY_MS)
            wait_ms = HELD_KEY_MS;
        wait_for_anything(&live, has_keys ? 0 : wait_ms);
        has_keys = take_keys(&live);
    }
    drop_last_word(&app->ui.word);
    screen_close();
    if (live.save_at_ms)
        save_config(&live);
    cells_finish(&live.shown);
    if (app->playback.replay && app_check_damage(app->playback.replay, error))
        return HIVE_EXIT_FAILED;
    return options->ends_cluster && !app->ui.request.is_cluster_ended ? APP_EXIT_LEFT : HIVE_EXIT_OK;
}
