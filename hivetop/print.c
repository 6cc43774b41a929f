/* The dashboard without a terminal: frames on standard output, and exports. */
#include <errno.h>
#include <langinfo.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "app.h"
#include "export/export.h"
#include "hive/clock.h"
#include "hive/options.h"
#include "hive/terminal.h"
#include "model/diagnosis.h"
#include "model/summary.h"
#include "views/layout.h"
#include "views/view.h"

/* The size of a frame if standard output is not a terminal. */
#define PRINT_COLUMNS 80
#define PRINT_ROWS    24

#define EVIDENCE_MS 400 /* several heartbeats */

static bool all_were_polled(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        bool is_awaited = (node->is_due || node->is_polled) && node->condition != CONDITION_SILENT;
        if (is_awaited || node->condition == CONDITION_STARTING)
            return false;
    }
    return true;
}

/* Returns HIVE_EXIT_OK if the cluster is well or the options do not require that; otherwise sets `error` and
 * returns HIVE_EXIT_CONFLICT. A start or a change under way is awaited, but is no failure if `is_final`:
 * monitoring would otherwise report each update and each backup. */
static enum hive_exit check_well(const struct model *model, const struct app_options *options, bool is_final,
                                 struct hive_error *error)
{
    struct summary summary;
    struct diagnosis diagnosis;
    if (!options->requires_well)
        return HIVE_EXIT_OK;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    bool is_under_way = diagnosis.severity == SEVERITY_CALM && diagnosis.label[0];
    if (diagnosis.severity == SEVERITY_WELL || (is_final && is_under_way))
        return HIVE_EXIT_OK;
    hive_error_set(error, -EIO, "%s: %s", diagnosis.label[0] ? diagnosis.label : "UNKNOWN", diagnosis.text);
    return HIVE_EXIT_CONFLICT;
}

/* Returns true if further polls may supply what is missing: a login is under way, a member is catching up, or
 * the leader may still receive from nodes that do not answer hivetop. */
static bool expects_evidence(const struct model *model, const struct summary *summary)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->pace.state == PACE_UNPROVEN)
            return true;
        if (!node->is_supervised && node->failing_ms &&
            summary->leader->answered_ms < node->failing_ms + EVIDENCE_MS)
            return true;
    }
    return summary->members.state == FACT_UNKNOWN || summary->alarms.state == FACT_UNKNOWN;
}

/* Polls until every node has answered or failed, there is a leader, and it has listed what the drones run, or
 * until the time is up. */
static void gather(struct app *app, const struct app_options *options)
{
    int64_t until_ms = hive_clock_monotonic_ms() + options->timeout_ms;
    for (;;) {
        int wait_ms = app_turn(app);
        struct summary summary;
        summary_of(&app->model, &summary);
        int64_t left_ms = until_ms - app->model.now_ms;
        bool is_listed = summary.running == 0 || app->unfinished.is_complete || app->unfinished.problem[0];
        bool is_complete = summary.leader && all_were_polled(&app->model) && is_listed &&
                           !expects_evidence(&app->model, &summary);
        if (left_ms <= 0 || (is_complete && check_well(&app->model, options, false, NULL) == HIVE_EXIT_OK))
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
    bool unicode = strcmp(nl_langinfo(CODESET), "UTF-8") == 0 && !app->is_ascii;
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

/* Prints one frame. Returns 0, or -EIO and a message. */
static int print_frame(struct app *app, const struct app_options *options, bool is_further,
                       struct hive_error *error)
{
    if (is_further && !options->is_json)
        putchar('\n');
    if (options->is_json)
        print_json(app);
    else
        print_text(app);
    if (fflush(stdout) || ferror(stdout))
        return hive_error_set(error, -EIO, "cannot write to standard output");
    return 0;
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

/* Returns true and sets `error` if the checks have found a safety violation. Scripts see that in the exit
 * status. */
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
        if (print_frame(app, options, i > 0, error))
            return HIVE_EXIT_FAILED;
        if (at_ms >= end_ms)
            break;
    }
    if (app_check_damage(playback->replay, error))
        return HIVE_EXIT_FAILED;
    return is_broken(app, error) ? HIVE_EXIT_BROKEN
                                 : (int)check_well(playback_model(playback), options, true, error);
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
    return app_check_damage(app->playback.replay, error) ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

int app_run_print(struct app *app, const struct app_options *options, struct hive_error *error)
{
    struct hive_error mistake;
    if (app_load_config(app, options, &mistake))
        hive_options_print_error(&mistake);
    if (options->config) /* what a script gets must not depend on keys that were pressed in the dashboard */
        app_apply_config(app, options);
    app->ui.is_print_out = true;
    if (app->playback.replay)
        return print_replay(app, options, error);
    int64_t count = options->count > 0 ? options->count : 1;
    gather(app, options);
    for (int64_t i = 0; i < count; i++) {
        if (i > 0)
            wait_for_next_frame(app);
        model_set_time(&app->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
        if (print_frame(app, options, i > 0, error))
            return HIVE_EXIT_FAILED;
    }
    if (is_broken(app, error))
        return HIVE_EXIT_BROKEN;
    if (anybody_answered(&app->model))
        return (int)check_well(&app->model, options, true, error);
    const struct node *first = app->model.node_count ? app->model.nodes[0] : NULL;
    hive_error_set(error, -EHOSTUNREACH, "none of the %zu nodes answered%s%s%s%s", app->model.node_count,
                   first ? ": " : "", first ? first->address : "", first && first->failure[0] ? ": " : "",
                   first ? first->failure : "");
    return HIVE_EXIT_UNAVAILABLE;
}
