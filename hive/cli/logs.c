/* hive logs, and the output of "hive run --wait". The state of a task comes from the queens, its output from
 * the drone. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/task.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "state/state_machine.h"

/* A task that still waits after this time and as many requests needs an explanation. */
#define EXPLAIN_MS     600
#define EXPLAIN_ROUNDS 5

/* The pause between requests is this share of the time without output, so that the end of a short program is
 * noticed at once. */
#define PAUSE_SHARE       30
#define SHORTEST_PAUSE_MS 20
#define LONGEST_PAUSE_MS  500

/* ---- output ---- */

/* Where a reader of the output is. */
struct reader {
    int attempt;
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES]; /* of the attempt */
    char cluster[HIVE_CLUSTER_ID_BYTES]; /* of the task: its drone may have joined another one */
    uint64_t from;
    uint64_t end;      /* of the output when it was read first */
    bool has_begun;    /* it has output, or had none yet */
    bool has_failed;   /* and this was reported */
    bool has_gap;      /* of any attempt */
    bool is_once;      /* only what is there at first is wanted */
    bool wants_status; /* the exit status of the program is that of the command */
    /* Of what was there at first, only the last lines are printed. -1: all, or that was done. */
    int64_t lines;
    struct hive_buffer held;
};

static void take_cluster(struct reader *reader, const cJSON *task)
{
    const char *cluster = "";
    hive_json_string(task, "cluster", &cluster, NULL);
    snprintf(reader->cluster, sizeof reader->cluster, "%s", cluster);
}

/* Prints the output before `reader->from`. */
static void write_output(const struct cli *cli, const struct reader *reader, const struct hive_buffer *output)
{
    bool had_failed = ferror(stdout);
    if (cli->json && output->size) {
        cJSON *part = cJSON_CreateObject();
        cJSON_AddNumberToObject(part, "attempt", reader->attempt);
        cJSON_AddNumberToObject(part, "from", (double)(reader->from - output->size));
        cli_add_bytes(part, "output", output->data, output->size);
        cli_print_json(part);
    } else {
        fwrite(output->data, 1, output->size, stdout);
    }
    if (fflush(stdout) || (ferror(stdout) && !had_failed))
        cli_fail(HIVE_EXIT_FAILED, "cannot write to standard output: %s", strerror(errno));
}

/* Parts can end within a character. Returns the size of its beginning, unless there is nothing else. */
static size_t unfinished_bytes(const struct hive_buffer *output)
{
    size_t bytes = 1;
    while (bytes < 3 && bytes < output->size && (output->data[output->size - bytes] & 0xc0) == 0x80)
        bytes++;
    unsigned char first = bytes < output->size ? (unsigned char)output->data[output->size - bytes] : 0;
    size_t whole = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    return whole > bytes ? bytes : 0;
}

static void hold_output(struct reader *reader, const struct hive_buffer *output)
{
    struct hive_buffer *held = &reader->held;
    hive_buffer_append(held, output->data, output->size);
    size_t start = held->size;
    for (int64_t lines = reader->lines; start > 0 && lines > 0; lines--)
        while (--start > 0 && held->data[start - 1] != '\n')
            continue;
    hive_buffer_consume(held, start);
}

/* Everything that was there at first was read. */
static void print_held(const struct cli *cli, struct reader *reader)
{
    if (reader->lines >= 0)
        write_output(cli, reader, &reader->held);
    reader->lines = -1;
    hive_buffer_finish(&reader->held);
}

/* The drone has not reported a start of this attempt, or has refused it. A short program can end without such
 * a report, so the state counts, too. */
static bool has_not_started(const struct hive_task *task)
{
    return !task->started_at_ms &&
           (strcmp(task->state, "assigned") == 0 || strcmp(task->state, "pending") == 0 ||
            strcmp(task->state, "stopped") == 0);
}

/* Prints a part of the output, and returns how many bytes that were, or a negative errno. */
static int64_t print_part(const struct cli *cli, const struct hive_task *task, struct reader *reader)
{
    char key[HIVE_TOKEN_BYTES] = "";
    struct hive_http_response response;
    struct hive_error error;
    struct hive_buffer output = {0};
    struct hive_problem problem;
    int64_t from = 0, next = 0, end = 0;
    if (*cli->target.token)
        hive_drone_key(cli->target.token, reader->drone_name, key);
    char *url = hive_format("http://%s/tasks/%s/output?attempt=%d&from=%" PRIu64 "&cluster=%s", reader->drone,
                            task->id, reader->attempt, reader->from, reader->cluster);
    int result = hive_http_call(
        &(struct hive_http_request){.method = "GET", .url = url, .token = key, .timeout_ms = cli->timeout_ms},
        &response, &error);
    free(url);
    if (response.status != 200) {
        hive_problem_read(&response, &problem);
        result = hive_error_set(&error, result ? result : -EIO, "%s", problem.detail);
    }
    cJSON *json = result ? NULL : hive_json_parse_object(response.body.data, response.body.size, &error);
    if (!result && (!json || hive_json_bytes(json, "output", &output, &error) ||
                    hive_json_int(json, "from", 0, INT64_MAX, &from, &error) ||
                    hive_json_int(json, "next", 0, INT64_MAX, &next, &error) ||
                    hive_json_int(json, "end", 0, INT64_MAX, &end, &error)))
        result = -EINVAL;
    /* The drone has dropped the rest of what was there at first. */
    bool is_over = !result && reader->is_once && reader->has_begun && (uint64_t)from > reader->end;
    /* There may be no output yet. A command that waits also ignores the loss of the drone at that stage. */
    bool is_starting = (response.status == 404 && has_not_started(task)) ||
                       (!reader->is_once && strcmp(task->state, "assigned") == 0);
    if (result && !reader->has_failed && !is_starting)
        cli_fail(HIVE_EXIT_FAILED, "cannot read the output of %s from %s: %s%s", task->id, reader->drone,
                 error.message, reader->is_once ? "" : "; trying again");
    reader->has_failed = result && !is_starting;
    if (is_over) {
        output.size = 0;
    } else if (!result) {
        if (!reader->has_begun)
            reader->end = (uint64_t)end;
        reader->has_begun = true;
        reader->has_gap |= (uint64_t)from > reader->from;
        if ((uint64_t)from > reader->from && reader->lines < 0) /* else only the end is wanted */
            cli_fail(HIVE_EXIT_FAILED, "%" PRIu64 " bytes are missing here: the drone has dropped them",
                     (uint64_t)from - reader->from);
        size_t unfinished = cli->json ? unfinished_bytes(&output) : 0; /* it comes again, with its rest */
        output.size -= unfinished;
        reader->from = (uint64_t)next - unfinished;
        if (reader->lines < 0)
            write_output(cli, reader, &output);
        else
            hold_output(reader, &output);
        if (reader->from >= reader->end)
            print_held(cli, reader);
    }
    cJSON_Delete(json);
    hive_http_response_finish(&response);
    int64_t bytes = (int64_t)output.size;
    hive_buffer_finish(&output);
    return result && !is_starting ? result : ferror(stdout) ? -EPIPE : bytes;
}

/* Prints all output that is there. A program may always have written more until the next part arrives, so
 * `is_once` ends at what was there at first. Returns how many bytes that were, or a negative errno. */
static int64_t print_parts(const struct cli *cli, const struct hive_task *task, struct reader *reader)
{
    int64_t bytes, all = 0;
    do {
        bytes = print_part(cli, task, reader);
        all += bytes;
    } while (bytes > 0 && !(reader->is_once && reader->from >= reader->end));
    if (reader->has_begun)
        print_held(cli, reader);
    return bytes < 0 ? bytes : all;
}

/* Finds the drone of `reader->attempt` in the events of the task `json`; its address stays empty if they do
 * not reach back so far. Returns false if the attempt is known not to have run. */
static bool find_attempt(const cJSON *json, struct reader *reader)
{
    const cJSON *entry;
    bool has_run = false;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "events")) {
        struct hive_task_event event;
        hive_task_event_read(entry, &event, NULL);
        if (event.attempt != reader->attempt)
            continue;
        snprintf(reader->drone, sizeof reader->drone, "%s", event.drone);
        snprintf(reader->drone_name, sizeof reader->drone_name, "%s", event.drone_name);
        has_run |= strcmp(event.state, "assigned") != 0 && strcmp(event.state, "pending") != 0;
    }
    return has_run || !*reader->drone;
}

/* Prints the rest of the attempt at which `last` is, and those that have begun and ended since, for example
 * while standard output was blocked. Returns false if a part of their output is missing. */
static bool print_earlier_attempts(const struct cli *cli, const struct hive_task *task, const cJSON *json,
                                   const struct reader *last)
{
    struct hive_task ended = *task;
    int missing = 0;
    bool is_whole = true;
    ended.state = ""; /* it is that of the last attempt */
    for (int attempt = last->attempt ? last->attempt : 1; attempt < task->attempt; attempt++) {
        struct reader reader = {.attempt = attempt, .is_once = true, .lines = -1};
        take_cluster(&reader, json);
        bool is_last = attempt == last->attempt;
        if (is_last) {
            reader.from = last->from;
            memcpy(reader.drone, last->drone, sizeof reader.drone);
            memcpy(reader.drone_name, last->drone_name, sizeof reader.drone_name);
        }
        if (!(is_last && last->has_begun) && !find_attempt(json, &reader))
            continue;
        if (!*reader.drone_name)
            missing++;
        else if (print_parts(cli, &ended, &reader) < 0 || reader.has_gap)
            is_whole = false;
    }
    if (missing)
        cli_fail(HIVE_EXIT_FAILED, "output of %d attempt%s of %s may be missing here", missing,
                 missing == 1 ? "" : "s", task->id);
    return is_whole && !missing;
}

/* Prints all output that is there, first what is left of earlier attempts. `json` is the task, too. Returns
 * true if there was some, or a negative errno. */
static int print_output(const struct cli *cli, const struct hive_task *task, const cJSON *json,
                        struct reader *reader)
{
    if (!task->attempt || !*task->restart)
        return 0;
    if (!*task->drone_name) { /* the drone is not registered */
        if (!hive_task_is_finished(task))
            return 0;
        if (!reader->has_failed)
            cli_fail(HIVE_EXIT_FAILED, "the output of %s is on %s, which has left the cluster", task->id,
                     task->drone);
        reader->has_failed = true;
        return -ENOENT;
    }
    if (task->attempt != reader->attempt) {
        if (reader->attempt || reader->wants_status) /* else it begins with the last attempt */
            reader->has_gap |= !print_earlier_attempts(cli, task, json, reader);
        *reader = (struct reader){.attempt = task->attempt,
                                  .has_gap = reader->has_gap,
                                  .is_once = reader->is_once,
                                  .wants_status = reader->wants_status,
                                  .lines = reader->lines};
        snprintf(reader->drone, sizeof reader->drone, "%s", task->drone);
        snprintf(reader->drone_name, sizeof reader->drone_name, "%s", task->drone_name);
    }
    take_cluster(reader, json);
    int64_t bytes = print_parts(cli, task, reader);
    return bytes < 0 ? (int)bytes : bytes > 0;
}

/* In "hive run -w -- check | grep -q OK", grep ends just before the end of the program is known. */
#define STATUS_GRACE_MS 3000

/* Like cli_pause, but the end of the reader of the output counts only after a grace time. `*end_ms` is when
 * that is over; 0 at first. */
static void pause_with_grace(int pause_ms, int64_t *end_ms)
{
    if (!*end_ms) {
        if (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, pause_ms) > 0)
            *end_ms = hive_clock_monotonic_ms() + STATUS_GRACE_MS;
    } else if (hive_clock_monotonic_ms() < *end_ms) {
        poll(NULL, 0, pause_ms);
    } else {
        cli_pause(pause_ms);
    }
}

/* Prints the output until the task has ended, or with `reader->is_once`, as far as it is there. INCOMPLETE:
 * the drone has dropped a part before it was read. Unless `*json` is NULL, it and `task` are the last state,
 * for the caller to release, also if the output could not be read. */
static enum hive_exit read_output(const struct cli *cli, const char *id, bool with_output,
                                  struct reader *reader, struct hive_task *task, cJSON **json)
{
    char explained[HIVE_ERROR_BYTES] = "";
    int64_t printed_ms = hive_clock_monotonic_ms(), give_up_ms = 0, grace_end_ms = 0; /* monotonic */
    for (int64_t rounds = 0;; rounds++) {
        enum hive_exit exit_status = cli_task_get(cli, id, task, json);
        int printed = exit_status == HIVE_EXIT_OK && with_output ? print_output(cli, task, *json, reader) : 0;
        if (exit_status == HIVE_EXIT_OK && printed == -EPIPE)
            exit_status = HIVE_EXIT_FAILED;
        /* The task had not started, so all further output is new. */
        if (!reader->is_once && (!task->attempt || strcmp(task->state, "assigned") == 0))
            reader->lines = -1;
        bool is_service = task->is_service; /* it has no output itself */
        bool is_over = reader->is_once || is_service || hive_task_is_finished(task);
        if (is_over && !reader->is_once && printed < 0 && !give_up_ms) /* the drone may be restarting */
            give_up_ms = hive_clock_monotonic_ms() + cli->timeout_ms;
        if (exit_status == HIVE_EXIT_OK && is_over &&
            (printed >= 0 || hive_clock_monotonic_ms() >= give_up_ms))
            return printed < 0 ? HIVE_EXIT_FAILED : reader->has_gap ? HIVE_EXIT_INCOMPLETE : HIVE_EXIT_OK;
        if (printed > 0)
            printed_ms = hive_clock_monotonic_ms();
        int64_t quiet_ms = hive_clock_monotonic_ms() - printed_ms;
        if (exit_status == HIVE_EXIT_OK && quiet_ms >= EXPLAIN_MS && rounds >= EXPLAIN_ROUNDS)
            cli_task_explain(task, explained);
        cJSON_Delete(*json);
        *json = NULL;
        if (exit_status != HIVE_EXIT_OK)
            return exit_status;
        int pause_ms = (int)MIN(MAX(quiet_ms / PAUSE_SHARE, SHORTEST_PAUSE_MS), LONGEST_PAUSE_MS);
        if (reader->wants_status)
            pause_with_grace(pause_ms, &grace_end_ms);
        else
            cli_pause(pause_ms);
    }
}

enum hive_exit cli_task_follow(const struct cli *cli, const char *id, struct hive_task *task, cJSON **json)
{
    struct reader reader = {.lines = -1, .wants_status = true};
    return read_output(cli, id, !cli->json, &reader, task, json);
}

/* ---- logs ---- */

struct logs {
    struct cli cli;
    bool follow;
    int64_t lines;   /* -1: all */
    int64_t attempt; /* 0: the last one */
};

const struct hive_option cli_logs_options[] = {
    {.name = "follow",
     .letter = 'f',
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct logs, follow),
     .help = "Continue until the task has ended"},
    {.name = "lines",
     .letter = 'n',
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct logs, lines),
     .argument = "N",
     .help = "Begin with the last N lines (default: with all that the drone has kept)",
     .max = INT32_MAX},
    {.name = "attempt",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct logs, attempt),
     .argument = "N",
     .help = "Print the output of an earlier attempt, such as one that has failed. 'hive tasks TASK' lists "
             "those that are remembered: about the last four",
     .min = 1,
     .max = INT32_MAX},
    CLI_OPTIONS,
};

static enum hive_exit print_attempt(const struct cli *cli, const char *id, int attempt, int64_t lines)
{
    struct reader reader = {.attempt = attempt, .is_once = true, .lines = lines};
    struct hive_task task;
    cJSON *json;
    enum hive_exit exit_status = cli_task_get(cli, id, &task, &json);
    take_cluster(&reader, json);
    find_attempt(json, &reader);
    if (exit_status == HIVE_EXIT_OK && !*reader.drone) {
        exit_status =
            cli_fail(HIVE_EXIT_NOT_FOUND, "%s has no attempt %d, or it is no longer remembered", id, attempt);
    } else if (exit_status == HIVE_EXIT_OK && !*reader.drone_name) {
        exit_status =
            cli_fail(HIVE_EXIT_FAILED, "the output is on %s, which has left the cluster", reader.drone);
    } else if (exit_status == HIVE_EXIT_OK) {
        task.state = ""; /* it is that of the last attempt */
        exit_status = print_parts(cli, &task, &reader) < 0 ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
    }
    cJSON_Delete(json);
    return exit_status;
}

/* Otherwise, a program that could not be started looks like one that has nothing to say. */
static void explain_silence(const struct cli *cli, const struct hive_task *task)
{
    const char *reason = *task->waiting_for ? task->waiting_for : task->detail;
    if (*reason)
        cli_fail(HIVE_EXIT_OK, "%s has no output (%s)", task->id, reason);
    else if (!cli->quiet && isatty(STDERR_FILENO))
        cli_fail(HIVE_EXIT_OK, "%s has no output%s", task->id, hive_task_is_finished(task) ? "" : " yet");
}

int cli_logs(const struct hive_command *command, int argc, char **argv)
{
    struct logs logs = {.lines = -1};
    char id[HIVE_ID_BYTES];
    struct hive_task task;
    cJSON *json = NULL;
    int exit_status;
    if (!cli_parse(&logs.cli, command, argc, argv, &exit_status))
        return exit_status;
    if (logs.follow && logs.attempt) {
        cli_end(&logs.cli);
        return cli_fail(HIVE_EXIT_USAGE,
                        "--follow and --attempt cannot be combined: --follow begins with the last attempt");
    }
    if (!cli_find(&logs.cli, &exit_status))
        return exit_status;
    struct reader reader = {.is_once = !logs.follow, .lines = logs.lines};
    bool is_patient = logs.follow && !logs.cli.timeout_ms; /* unless the user has set a limit */
    if (!logs.cli.timeout_ms)
        logs.cli.timeout_ms = CLI_TIMEOUT_MS;
    exit_status = cli_task_find(&logs.cli, logs.cli.arguments.items[0], true, id);
    logs.cli.is_patient = is_patient;
    if (exit_status == HIVE_EXIT_OK && logs.attempt)
        exit_status = print_attempt(&logs.cli, id, (int)logs.attempt, logs.lines);
    else if (exit_status == HIVE_EXIT_OK)
        exit_status = read_output(&logs.cli, id, true, &reader, &task, &json);
    if (exit_status == HIVE_EXIT_INCOMPLETE) /* as with every log that is rotated */
        exit_status = HIVE_EXIT_OK;
    if (json) {
        if (!*task.restart)
            exit_status =
                cli_fail(HIVE_EXIT_FAILED, "%s is a text, which its drone has printed into its own log", id);
        else if (task.is_service)
            exit_status = cli_fail(
                HIVE_EXIT_FAILED,
                "%s is a service: 'hive tasks %s' lists its instances, which have the output", id, id);
        else if (exit_status == HIVE_EXIT_OK && !reader.from)
            explain_silence(&logs.cli, &task);
        else if (task.has_lost_output)
            cli_fail(HIVE_EXIT_OK, "%s: %s", task.id, task.detail);
        if (logs.follow && !logs.cli.quiet && task.is_instance && hive_task_is_finished(&task))
            cli_fail(HIVE_EXIT_OK, "the instance %s has ended; 'hive tasks %s' shows its service", id,
                     task.service);
        cJSON_Delete(json);
    }
    cli_end(&logs.cli);
    return exit_status;
}
