/* Every start raises the generation of data. So if a request with the generation of the hold succeeds, the
 * files have not been used since, even if the hold has expired in between.
 *
 * Commands that copy the same data take turns. A command names itself as the holder in its requests, and
 * requests the hold only when the leader reports no other holder. If two commands do so at once, the answer
 * to the second request names the first command, and the second command waits again. A hold without a holder
 * is not awaited: it may belong to the script that runs this command. */
#include "cli/tasks/data_hold.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/progress.h"
#include "cli/seek.h"
#include "cli/tasks/save_target.h"
#include "cli/tasks/slow_stops.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "hive/terminal.h"
#include "reports/data_copy.h"

#define HOLD_MS         DATA_COMMAND_HOLD_MS
#define RENEW_MS        1000
#define POLL_MS         25
#define TURN_POLL_MS    200
#define DIRECTORY_BYTES 95 /* the longest name that a drone takes */

#define AT(member) HIVE_JSON_AT(struct data_record, member)
const struct hive_json_field data_record_fields[] = {
    {"name", HIVE_JSON_TEXT, AT(name), .is_required = true},
    {"application", HIVE_JSON_TEXT, AT(application)},
    {"directory", HIVE_JSON_TEXT, AT(site.directory), .is_required = true},
    {"drone", HIVE_JSON_TEXT, AT(site.drone), .is_required = true},
    {"drone_name", HIVE_JSON_TEXT, AT(site.drone_name)},
    {"drone_hostname", HIVE_JSON_TEXT, AT(site.drone_hostname)},
    {"task", HIVE_JSON_TEXT, AT(task)},
    {"condition", HIVE_JSON_TEXT, AT(condition)},
    {"copied_for", HIVE_JSON_TEXT, AT(heir)},
    {"used_at_ms", HIVE_JSON_NUMBER, AT(used_at_ms)},
    {"generation", HIVE_JSON_NUMBER, AT(generation)},
    {"copy_generation", HIVE_JSON_NUMBER, AT(copy_generation)},
    {"created_index", HIVE_JSON_NUMBER, AT(created_index)},
    {"busy", HIVE_JSON_FLAG, AT(is_busy)},
    {"on_hold", HIVE_JSON_FLAG, AT(is_on_hold)},
    {"holder", HIVE_JSON_TEXT, AT(holder)},
    {"idle_ms", HIVE_JSON_NUMBER, AT(idle_ms)},
    {"stranded", HIVE_JSON_FLAG, AT(is_stranded)},
    {0},
};

bool data_record_is(const struct data_record *record, const char *condition)
{
    return strcmp(record->condition, condition) == 0;
}

enum hive_exit data_hold_status(int result)
{
    if (result == -EHOSTUNREACH)
        return HIVE_EXIT_UNAVAILABLE;
    return result ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

static enum hive_exit pause_briefly(struct data_hold *hold)
{
    return data_hold_status(data_pause(hold->signals, POLL_MS, &hold->error));
}

/* Sends a request for /data/NAME with the suffix `action` to the leader, and reads the answer into `record`.
 * The request is a POST if there is a `body`, and otherwise a GET. Any thread may call this. */
static enum hive_exit request(const struct data_hold *hold, const char *action, const char *body,
                              struct data_record *record, struct hive_error *error)
{
    struct hive_answer answer;
    char *path = cli_path("/data/", hold->name, action);
    const struct hive_call call = {.method = body ? "POST" : "GET",
                                   .path = path,
                                   .content_type = body ? "application/json" : NULL,
                                   .body = body,
                                   .body_bytes = body ? strlen(body) : 0,
                                   .timeout_ms = hold->cli->timeout_ms,
                                   .is_idempotent = true,
                                   .is_for_leader = true};
    enum hive_exit status = hive_call(&hold->cli->target, &call, &answer, error);
    if (!status) /* the answer leaves out the fields that do not apply */
        *record = (struct data_record){0};
    if (answer.status == 405)
        hive_error_set(error, -ENOTSUP, "the queens are too old for this: upgrade them");
    else if (strcmp(answer.problem.type, "conflict") == 0)
        status = HIVE_EXIT_CONFLICT;
    else if (!status &&
             hive_json_parse(answer.body.data, answer.body.size, data_record_fields, record, error))
        status = HIVE_EXIT_FAILED;
    hive_answer_finish(&answer);
    free(path);
    return status;
}

enum hive_exit data_hold_look_up(struct data_hold *hold)
{
    return request(hold, "", NULL, &hold->record, &hold->error);
}

static enum hive_exit await_condition(struct data_hold *hold, bool must_be_marked)
{
    int64_t end_ms = hive_clock_monotonic_ms() + hold->cli->timeout_ms;
    const char *drone = "";
    do {
        enum hive_exit status = data_hold_look_up(hold);
        if (status || data_record_is(&hold->record, "current") ||
            (!must_be_marked && data_record_is(&hold->record, "unmarked")))
            return status;
        drone = data_site_label(&hold->record.site);
        cli_progress(hold->cli, "waiting for %s", drone);
        if (pause_briefly(hold))
            return HIVE_EXIT_FAILED;
    } while (hive_clock_monotonic_ms() < end_ms && !(hold->target && hold->record.is_stranded));
    if (data_record_is(&hold->record, "unknown")) {
        hive_error_set(&hold->error, -EIO,
                       "%s is on %s, which is away or must be upgraded. Start that drone; if it is gone for "
                       "good, 'hive data restore' puts a backup on another one",
                       hold->record.name, drone);
        return HIVE_EXIT_UNAVAILABLE;
    }
    hive_error_set(&hold->error, -EIO, "the copy of %s on %s is %s: see 'hive data'", hold->name, drone,
                   data_condition_words(hold->record.condition, 0).text);
    return HIVE_EXIT_CONFLICT;
}

enum hive_exit data_hold_await_confirmed(struct data_hold *hold)
{
    if (await_condition(hold, true)) {
        hive_error_prefix(&hold->error, -EIO, "the new copy is chosen, but not confirmed yet");
        return HIVE_EXIT_PENDING;
    }
    return HIVE_EXIT_OK;
}

/* ---- holding ---- */

static bool names_other_holder(const struct data_record *record, const struct data_hold *hold)
{
    return *record->holder && strcmp(record->holder, hold->holder) != 0;
}

/* Returns true if the leader's last answer names a holder other than this command. */
static bool is_taken(const struct data_hold *hold)
{
    return names_other_holder(&hold->record, hold);
}

enum hive_exit data_hold_await_other(struct data_hold *hold, int64_t *end_ms)
{
    const struct data_record *record = &hold->record;
    enum hive_exit status = HIVE_EXIT_OK;
    int64_t limit_ms = hold->cli->timeout_ms;
    if (hold->cli->has_usual_timeout) /* a save that has stalled ends its hold by itself */
        limit_ms += (int64_t)SAVE_TARGET_STALL_S * 1000;
    for (int64_t excused_ms = record->idle_ms; !status && is_taken(hold);) {
        if (!hold->has_waited && !hold->cli->quiet)
            cli_notice("waiting for another command that saves or moves %s", record->name);
        hold->has_waited = true;
        /* The time before this wait does not count, and the copy cannot begin until the program has ended. */
        excused_ms = record->is_busy ? record->idle_ms : MIN(excused_ms, record->idle_ms);
        if (record->idle_ms - excused_ms > limit_ms + RENEW_MS) {
            hive_error_set(&hold->error, -ETIMEDOUT,
                           "another command holds %s, and has reported no progress for %g s: "
                           "repeat this command when that one has ended",
                           record->name, (double)limit_ms / 1000);
            return HIVE_EXIT_CONFLICT;
        }
        status = data_hold_status(data_pause(hold->signals, TURN_POLL_MS, &hold->error));
        if (!status)
            status = data_hold_look_up(hold);
        if (end_ms)
            *end_ms = hive_clock_monotonic_ms() + hold->cli->timeout_ms;
    }
    return status;
}

/* Sends a request that takes, renews or releases the hold, with the progress and the target of a move. The
 * leader refuses to hold the data for a target drone that it has lost. */
static enum hive_exit request_hold(struct data_hold *hold, const char *body, bool is_release,
                                   struct data_record *record, struct hive_error *error)
{
    const char *end = atomic_exchange(&hold->has_advanced, false) ? "&progress=1" : "";
    char *target = hold->target && !is_release ? cli_path("&to=", hold->target, "") : NULL;
    char *action = hive_format("/hold?holder=%s%s%s", hold->holder, target ? target : "", end);
    free(target);
    enum hive_exit status = request(hold, action, body, record, error);
    free(action);
    return status;
}

/* Makes the hold expire after `ttl_ms`; 0 releases it. Fails if the generation has changed. */
static enum hive_exit set_time(struct data_hold *hold, int ttl_ms, struct hive_error *error)
{
    char *body = hive_format("{\"ttl_ms\":%d,\"generation\":%" PRIu64 "}", ttl_ms, hold->generation);
    struct data_record record = {0};
    enum hive_exit status = request_hold(hold, body, !ttl_ms, &record, error);
    hold->has_lost_turn = names_other_holder(&record, hold);
    free(body);
    return status;
}

/* Renews the hold every second. This has its own thread because the main one can block on a file or pipe. */
static void *renew(void *context)
{
    struct data_hold *hold = context;
    for (int64_t due_ms = hive_clock_monotonic_ms() + RENEW_MS; !hold->is_ending; poll(NULL, 0, POLL_MS)) {
        if (hive_clock_monotonic_ms() < due_ms)
            continue;
        due_ms = hive_clock_monotonic_ms() + RENEW_MS;
        if (set_time(hold, HOLD_MS, NULL) == HIVE_EXIT_NOT_FOUND)
            hold->is_target_lost = true;
    }
    return NULL;
}

static void stop_renewing(struct data_hold *hold)
{
    assert(hold->is_held);
    hold->is_ending = true;
    pthread_join(hold->renewer, NULL);
    hold->is_held = false;
}

enum hive_exit data_hold_take(struct data_hold *hold)
{
    struct data_record last_user = hold->record; /* the last record in which a task used the data */
    char *body = hive_format("{\"ttl_ms\":%d}", HOLD_MS);
    enum hive_exit status = request_hold(hold, body, false, &hold->record, &hold->error);
    free(body);
    if (status || is_taken(hold))
        return status;
    hold->generation = hold->record.generation;
    if (pthread_create(&hold->renewer, NULL, renew, hold))
        return data_hold_status(hive_error_set(&hold->error, -EAGAIN, "cannot start a thread"));
    hold->is_held = true;
    while (!status) {
        if (hold->record.is_busy)
            last_user = hold->record;
        status = await_condition(hold, false);
        if (status || !hold->record.is_busy)
            break;
        if (hold->record.generation != hold->generation) /* the hold has expired */
            return data_hold_release(hold);
        cli_progress(hold->cli, "waiting for the end of %s", hold->record.task);
        status = pause_briefly(hold);
        if (!status && hold->is_target_lost)
            status = data_hold_status(
                hive_error_set(&hold->error, -EHOSTUNREACH, "%s: this drone is lost", hold->target));
    }
    if (last_user.is_busy && !hold->record.is_busy)
        cli_slow_stops_warn_of(hold->cli, last_user.task);
    return status;
}

static enum hive_exit explain_conflict(struct data_hold *hold, enum hive_exit status)
{
    if (status == HIVE_EXIT_CONFLICT)
        hive_error_set(&hold->error, -ESTALE, "%s was used or replaced during the copy: repeat the command",
                       hold->name);
    return status;
}

/* The generation is checked by a last renewal, and not by the release itself: a release that is sent again
 * after a lost answer can find the instance running already. */
enum hive_exit data_hold_release(struct data_hold *hold)
{
    stop_renewing(hold);
    enum hive_exit status = set_time(hold, HOLD_MS, &hold->error);
    if (!status)
        set_time(hold, 0, NULL);
    return explain_conflict(hold, status);
}

/* ---- switching ---- */

static enum hive_exit adopt(struct data_hold *hold, const struct data_site *site)
{
    int64_t end_ms = hive_clock_monotonic_ms() + hold->cli->timeout_ms;
    bool is_conditional = hold->is_held || hold->target || hold->keeps_heir || !*hold->record.name;
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "drone", site->drone);
    cJSON_AddStringToObject(json, "directory", site->directory);
    if (is_conditional)
        cJSON_AddNumberToObject(json, "generation", (double)hold->generation);
    char *body = hive_json_print_and_delete(json);
    enum hive_exit status;
    do /* without a condition, retry until the leader has found the directory */
        status = request(hold, "/adopt", body, &hold->record, &hold->error);
    while (status == HIVE_EXIT_NOT_FOUND && !is_conditional && hive_clock_monotonic_ms() < end_ms &&
           !pause_briefly(hold));
    free(body);
    return hold->is_held ? explain_conflict(hold, status) : status;
}

static bool is_at(const struct data_hold *hold, const struct data_site *site)
{
    return strcmp(hold->record.site.directory, site->directory) == 0;
}

enum hive_exit data_hold_switch(struct data_hold *hold, const struct data_site *site)
{
    if (hold->has_lost_turn) { /* the switch would end the other command's hold */
        hive_error_set(&hold->error, -ESTALE,
                       "another command has taken over the hold on %s: repeat this command", hold->name);
        return HIVE_EXIT_CONFLICT;
    }
    enum hive_exit status = adopt(hold, site);
    if (!status)
        hold->switched_generation = hold->record.generation;
    /* An earlier attempt may have succeeded. */
    if (status && request(hold, "", NULL, &hold->record, NULL)) {
        if (status != HIVE_EXIT_UNAVAILABLE && status != HIVE_EXIT_CONFLICT)
            return status;
        hive_error_set(
            &hold->error, -EIO,
            "no leader has confirmed the switch to the new copy: 'hive data' shows which one is current");
        return HIVE_EXIT_UNKNOWN;
    }
    if (status && !is_at(hold, site))
        return status;
    if (hold->is_held)
        stop_renewing(hold);
    if (data_hold_await_confirmed(hold))
        return HIVE_EXIT_PENDING;
    return is_at(hold, site) ? HIVE_EXIT_OK : explain_conflict(hold, HIVE_EXIT_CONFLICT);
}

enum hive_exit data_hold_switch_back(struct data_hold *hold, const struct data_site *source)
{
    const struct data_site target = hold->record.site;
    hold->generation = hold->record.generation;
    if (adopt(hold, source)) {
        hive_error_prefix(&hold->error, -EIO, "%s is away, and the switch to it could not be undone",
                          data_site_label(&target));
        return HIVE_EXIT_PENDING;
    }
    hive_error_set(&hold->error, -EHOSTUNREACH, "%s stays on %s: %s does not answer the leader", hold->name,
                   data_site_label(source), data_site_label(&target));
    return HIVE_EXIT_UNAVAILABLE;
}

/* ---- waiting for the instance ---- */

static bool has_started(struct data_hold *hold, bool must_be_up)
{
    struct cli cli = *hold->cli;
    const char *state = "";
    cli.reports_outage = true;
    if (request(hold, "", NULL, &hold->record, NULL))
        return false;
    if (!*hold->record.task)
        return true;
    if (hold->record.is_busy && hold->record.generation == hold->switched_generation)
        return false;
    char *path = cli_path("/tasks/", hold->record.task, "");
    cJSON *task = cli_get_json(&cli, path, &(enum hive_exit){0});
    bool is_settled = task && !hive_json_string(task, "state", &state, NULL) &&
                      strcmp(state, "pending") != 0 && strcmp(state, "assigned") != 0;
    bool is_up = cJSON_IsTrue(hive_json_find(task, "up"));
    cJSON_Delete(task);
    free(path);
    return is_settled && (is_up || !must_be_up);
}

enum hive_exit data_hold_await_start(struct data_hold *hold)
{
    int64_t end_ms = hive_clock_monotonic_ms() + hold->cli->timeout_ms;
    do {
        if (has_started(hold, false))
            return HIVE_EXIT_OK;
        if (data_hold_await_other(hold, &end_ms))
            break;
        cli_progress(hold->cli, "starting %s", hold->record.task);
    } while (hive_clock_monotonic_ms() < end_ms && !pause_briefly(hold));
    hive_error_set(&hold->error, -ETIMEDOUT,
                   "%s is on %s now, but its instance does not run yet: see 'hive tasks %s'", hold->name,
                   data_site_label(&hold->record.site), hold->record.task);
    return HIVE_EXIT_PENDING;
}

/* Gives the instance the time to come up after another command's hold, since a program that is still loading
 * its data may not stop cleanly. The last pause lets the other command see the instance up, too. */
static enum hive_exit let_instance_start(struct data_hold *hold)
{
    int64_t end_ms = hive_clock_monotonic_ms() + HIVE_CHECK_START_MS;
    enum hive_exit status = HIVE_EXIT_OK;
    for (bool is_over = false; !status && !is_over && !hold->record.is_on_hold;) {
        is_over = has_started(hold, true) || hive_clock_monotonic_ms() >= end_ms;
        status = data_hold_status(data_pause(hold->signals, TURN_POLL_MS, &hold->error));
    }
    return status;
}

enum hive_exit data_hold_await_turn(struct data_hold *hold)
{
    enum hive_exit status = await_condition(hold, false);
    while (!status && is_taken(hold)) {
        status = data_hold_await_other(hold, NULL);
        if (!status)
            status = let_instance_start(hold);
        if (!status)
            status = await_condition(hold, false);
    }
    return status;
}

/* ---- begin and end ---- */

void data_hold_init(struct data_hold *hold, const struct cli *cli, const char *name)
{
    *hold = (struct data_hold){.cli = cli, .name = name, .signals = cli_open_signals(), .has_advanced = true};
    char digits[DATA_COMMAND_HOLDER_DIGITS + 1];
    hive_random_hex(digits, DATA_COMMAND_HOLDER_DIGITS);
    snprintf(hold->holder, sizeof hold->holder, DATA_COMMAND_HOLDER "%s", digits);
    signal(SIGPIPE, SIG_IGN); /* a closed pipe must not leave the instance stopped */
}

void data_hold_name_copy(const struct data_hold *hold, const char *mark, struct data_site *site)
{
    char digits[DATA_RANDOM_DIGITS + 1];
    const char *slash = strchr(hold->name, '/');
    int room = DIRECTORY_BYTES - (int)strlen(mark) - (int)sizeof digits;
    hive_random_hex(digits, DATA_RANDOM_DIGITS);
    char *name = hive_format("%.*s-%s%s", room, slash ? slash + 1 : hold->name, mark, digits);
    snprintf(site->directory, sizeof site->directory, "%s", name);
    free(name);
}

void data_hold_report(const struct data_hold *hold, const struct data_link *link, char *sentence)
{
    cli_progress_clear();
    if (hold->cli->json) {
        cJSON *json = cJSON_CreateObject();
        cJSON_AddStringToObject(json, "name", hold->record.name);
        cJSON_AddStringToObject(json, "drone", hold->record.site.drone);
        cJSON_AddStringToObject(json, "drone_name", hold->record.site.drone_name);
        cJSON_AddStringToObject(json, "directory", hold->record.site.directory);
        if (link) {
            cJSON_AddNumberToObject(json, "archive_bytes", (double)link->offset);
            cJSON_AddBoolToObject(json, "has_checksum", link->status.has_checksum);
        }
        cli_print_json(json);
    } else {
        struct hive_buffer shown = {0};
        hive_terminal_escape_lines(&shown, sentence,
                                   strlen(sentence)); /* drones choose the names of copies */
        puts(shown.data);
        hive_buffer_finish(&shown);
    }
    free(sentence);
}

int data_hold_finish(struct data_hold *hold, enum hive_exit status)
{
    cli_progress_clear();
    if (status && *hold->error.message)
        cli_fail(status, "%s", hold->error.message);
    if (hold->is_held) {
        stop_renewing(hold);
        set_time(hold, 0, NULL);
    }
    int exit_status = status ? cli_end_by_signal(hold->signals, (int)status) : HIVE_EXIT_OK;
    close(hold->signals);
    return exit_status;
}
