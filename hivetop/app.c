/* The dashboard's parts, its loop on a terminal, and its output without one. */
#include "app.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "action_client.h"
#include "client/clusters.h"
#include "client/joined.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/options.h"
#include "model/diagnosis.h"
#include "model/model.h"
#include "model/summary.h"
#include "recording/recording.h"
#include "screens/screens.h"
#include "source/poller.h"
#include "ui/messages.h"
#include "ui/playback.h"
#include "ui/program_output.h"
#include "ui/task_poller.h"
#include "ui/ui.h"

#define FLUSH_MS 250  /* between two writes of a recording: more is never lost */
#define IDLE_MS  1000 /* between two turns of a replay, which polls nothing */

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
    app->store.browser.session = &app->poller.session;
    app->store.browser.token = app->source.token;
    app->store.browser.model = &app->model;
    app->ui.store = &app->store;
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

/* Without a token that grants changes, somebody else's cluster is only watched, unless the user allows
 * more. */
static void set_rights(struct app *app, const struct hive_system *sys)
{
    app->ui.rights.needs_permission = !app->is_readonly && !app->allows_changes && !app->source.cluster[0] &&
                                      !hive_system_has(sys, SYSTEM_TOKEN);
    app->ui.rights.is_readonly = app->is_readonly || app->ui.rights.needs_permission;
}

static void record_update(void *context, const struct model *model, const struct update *update)
{
    struct app *app = context;
    if (update->kind == UPDATE_SYSTEM)
        set_rights(app, hive_system_find(update->text));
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
    store_finish(&app->store);
    action_client_finish(&app->action_client);
    output_finish(&app->output);
    hive_session_finish(&app->poller.session);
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
    if (!has_screen || clusters_running(names, MENU_CLUSTERS) == 0)
        return -EEXIST;
    app->offers_clusters = true;
    return source_open(&app->source, &options->connect, names[0], &options->access, &app->model, error);
}

static int open_source(struct app *app, const struct app_options *options, struct hive_error *error)
{
    int result =
        source_open(&app->source, &options->connect, options->cluster, &options->access, &app->model, error);
    if (result == -EEXIST)
        result = open_one_of_several(app, options, error);
    if (!result)
        poller_recognize(&app->source, &app->model, options->recognition_ms);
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
    ui_init(&app->ui, all_screens, interval_ms);
    app->is_readonly = options->is_readonly || options->replay;
    app->is_ascii = options->is_ascii;
    app->allows_changes = options->allows_changes;
    set_rights(app, model_system(&app->model));
    playback_init(&app->playback, &app->model, replay);
    start_polling(app, interval_ms);
    listen_to_model(app);
    app->playback.speed = options->speed_factor;
    app->playback.is_running &= !options->is_frozen;
    if (replay)
        playback_go(&app->playback, &app->ui, RECORDING_START_MS + (options->at_ms > 0 ? options->at_ms : 0));
    return 0;
}

void app_report_choice(struct app *app, const struct app_options *options, bool has_screen)
{
    const char *cluster = app->source.cluster;
    if (!*cluster)
        return;
    char *text = joined_describe_choice(options->cluster, cluster);
    if (app->offers_clusters) { /* the menu has only launchers' clusters, and the user has not chosen yet */
        app->ui.hides_joined_cluster = text != NULL;
        free(text);
        return;
    }
    if (text)
        fprintf(stderr, "hivetop: %s\n", text);
    else if (options->ends_cluster) /* the screen covers the launcher's warning */
        text = joined_describe_start(cluster);
    if (text && has_screen) {
        app->ui.hides_joined_cluster = true;
        ui_set_status(&app->ui, &app->model, EVENT_WARNING, "%s", text);
        app->ui.status.until_ms = INT64_MAX;
    }
    free(text);
}

int app_load_config(struct app *app, const struct app_options *options, struct hive_error *error)
{
    app->config.settings = (struct settings){.interval_ms = app->ui.interval_ms, .has_mouse = true};
    return options->has_no_config ? 0 : config_load(&app->config, options->config, error);
}

void app_apply_config(struct app *app, const struct app_options *options)
{
    struct config *config = &app->config;
    app->is_ascii |= config->settings.is_ascii;
    if (options->interval) /* the command line takes precedence, and is not saved */
        config->settings.interval_ms = app->ui.interval_ms;
    else
        poller_set_interval(&app->poller, config->settings.interval_ms, 0);
    app->ui.interval_ms = config->settings.interval_ms;
    app->ui.lists.sort = config->settings.sort;
    app->ui.lists.is_sort_reversed = config->settings.is_sort_reversed;
    if (config->settings.has_details)
        ui_open(&app->ui, &details_screen);
    memcpy(app->ui.theme, config->settings.theme, sizeof app->ui.theme);
}

static void record_logs(struct app *app)
{
    const struct source *source = &app->source;
    for (size_t i = 0; app->recorder && i < source->log_count && source->logs[i].network_path; i++) {
        recorder_copy_log(app->recorder, &app->model, source->logs[i].path);
        recorder_copy_log(app->recorder, &app->model, source->logs[i].network_path);
    }
}

int app_close(struct app *app, struct hive_error *error)
{
    record_logs(app);
    stop_polling(app);
    playback_finish(&app->playback);
    ui_finish(&app->ui);
    config_finish(&app->config);
    int result = recorder_close(app->recorder, error);
    app->recorder = NULL;
    return result;
}

void app_switch(struct app *app, const char *cluster)
{
    struct source source;
    struct model model = {.now_ms = app->model.now_ms, .unix_ms = app->model.unix_ms};
    struct hive_error error = {0};
    if (source_open(&source, &(struct hive_strings){0}, cluster, &(struct access_options){0}, &model,
                    &error)) {
        source_finish(&source);
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
        return;
    }
    int64_t interval_ms = app->poller.interval_ms;
    stop_polling(app); /* which cancels all requests */
    app->source = source;
    app->model = model;
    start_polling(app, interval_ms);
    ui_forget(&app->ui);
    set_rights(app, model_system(&app->model));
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
    bool is_idle = app->ui.top->screen->kind == SCREEN_FULL && ui_is_now(&app->ui);
    if (!app->source.is_replaced || !app->model.has_launcher || !is_idle)
        return;
    if (summary_leader(&app->model)) {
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
    record_logs(app);
    if (recorder_flush(app->recorder, &error)) {
        ui_set_status(&app->ui, &app->model, EVENT_BAD, "%s", error.message);
        app->poller.has_news = true;
    }
}

/* Returns how long to wait, at most `wait_ms`. */
static int turn_screens(struct app *app, int wait_ms)
{
    tasks_report_services(&app->ui, &app->model);
    /* Before the screen that reads its file. */
    int output_ms = output_turn(&app->output, ui_shows(&app->ui, SHOWS_LOGS));
    int waits_ms[] = {output_ms,
                      raft_log_turn(&app->raft_log, &app->ui),
                      messages_turn(&app->messages, &app->ui, &app->model, &app->source),
                      messages_turn(&app->tail, &app->ui, &app->model, &app->source),
                      tasks_turn(&app->tasks, &app->ui),
                      tasks_turn(&app->newest, &app->ui),
                      tasks_turn(&app->unfinished, &app->ui)};
    app->store.browser.store = model_system(&app->model)->keys;
    app->store.browser.tick = app->poller.rounds;
    store_turn(&app->store, &app->ui, &app->model);
    app->poller.has_news |= app->raft_log.has_news || app->store.browser.has_news;
    app->raft_log.has_news = app->store.browser.has_news = false;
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

/* Of the screens, only the messages have work to do in a recording. */
static int turn_replay(struct app *app)
{
    struct messages *const screens[] = {&app->messages, &app->tail};
    int wait_ms = IDLE_MS;
    for (size_t i = 0; i < 2; i++) {
        screens[i]->recorded = replay_logs(app->playback.replay);
        int due_ms = messages_turn(screens[i], &app->ui, playback_model(&app->playback), &app->source);
        wait_ms = due_ms >= 0 && due_ms < wait_ms ? due_ms : wait_ms;
        app->poller.has_news |= screens[i]->has_news;
        screens[i]->has_news = false;
    }
    return wait_ms;
}

int app_turn(struct app *app)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    model_set_time(&app->model, now_ms, hive_clock_unix_ms());
    if (app->playback.replay)
        return turn_replay(app);
    poller_turn(&app->poller, now_ms);
    follow_replacement(app);
    action_client_follow_transfer(&app->action_client);
    flush_record(app, now_ms);
    app->ui.rights.no_actions = source_no_actions(&app->source, &app->model);
    int wait_ms = poller_wait_ms(&app->poller, now_ms);
    if (app->recorder && wait_ms > FLUSH_MS && recorder_has_lines(app->recorder))
        wait_ms = FLUSH_MS;
    return turn_screens(app, wait_ms);
}

int app_check_damage(const struct replay *replay, struct hive_error *error)
{
    return replay_damage(replay) ? hive_error_set(error, -EINVAL, "%s", replay_damage(replay)) : 0;
}
