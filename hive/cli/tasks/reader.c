/* Each request names the next byte, so a failed one can be repeated, and a gap is noticed. */
#include "cli/tasks/reader.h"

#include <errno.h>
#include <inttypes.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "cli/tasks/attachment.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/signature.h"

#define LINE_BYTES ((size_t)64 * 1024) /* a line with a label is ended once it is longer */

void reader_take_cluster(struct reader *reader, const cJSON *task)
{
    snprintf(reader->cluster, sizeof reader->cluster, "%s", json_text(task, "cluster"));
}

void reader_end_line(struct reader_label *label)
{
    struct hive_buffer *line = &label->line;
    if (line->size) {
        printf("%s %s | ", label->id, label->drone);
        fwrite(line->data, 1, line->size - (line->data[line->size - 1] == '\n'), stdout);
        putchar('\n');
    }
    hive_buffer_finish(line);
}

static void write_labelled(const struct reader *reader, const struct hive_buffer *output)
{
    struct reader_label *label = reader->label;
    if (label->attempt != reader->attempt)
        reader_end_line(label);
    label->attempt = reader->attempt;
    snprintf(label->drone, sizeof label->drone, "%s", reader->drone_label);
    for (size_t at = 0, bytes; at < output->size; at += bytes) {
        const char *start = output->data + at, *end = memchr(start, '\n', output->size - at);
        bytes = end ? (size_t)(end - start) + 1 : output->size - at;
        hive_buffer_append(&label->line, start, bytes);
        if (end || label->line.size > LINE_BYTES)
            reader_end_line(label);
    }
}

/* Prints `output`, which ends at offset `reader->from`: as JSON, with labels or unchanged. If the reader has
 * a `copy`, the output is appended to that instead. */
static void write_output(const struct cli *cli, const struct reader *reader, const struct hive_buffer *output)
{
    bool had_failed = ferror(stdout);
    if (reader->copy) {
        hive_buffer_append(reader->copy, output->data, output->size);
    } else if (cli->json && output->size) {
        cJSON *part = cJSON_CreateObject();
        if (reader->label)
            cJSON_AddStringToObject(part, "task", reader->label->id);
        if (reader->reads_errors)
            cJSON_AddTrueToObject(part, "stderr");
        cJSON_AddNumberToObject(part, "attempt", reader->attempt);
        cJSON_AddNumberToObject(part, "from", (double)(reader->from - output->size));
        cli_add_bytes(part, "output", output->data, output->size);
        cli_print_json(part);
    } else if (reader->label) {
        write_labelled(reader, output);
    } else if (output->size) {
        fwrite(output->data, 1, output->size, reader->reads_errors ? stderr : stdout);
    }
    if (fflush(stdout) || (ferror(stdout) && !had_failed))
        cli_fail(HIVE_EXIT_FAILED, "cannot write to standard output: %s", strerror(errno));
}

/* Returns the size of an incomplete UTF-8 character at the end of the output. Returns 0 if there is none, or
 * if the output consists of nothing else. */
static size_t unfinished_bytes(const struct hive_buffer *output)
{
    size_t bytes = 1;
    while (bytes < 3 && bytes < output->size && (output->data[output->size - bytes] & 0xc0) == 0x80)
        bytes++;
    unsigned char first = bytes < output->size ? (unsigned char)output->data[output->size - bytes] : 0;
    size_t whole = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    return whole > bytes ? bytes : 0;
}

/* Appends output to `reader->held`, and drops all but the last `reader->lines` lines there. */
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

/* Prints the last lines that hold_output() has collected, and makes the reader print later output
 * directly. */
static void print_held(const struct cli *cli, struct reader *reader)
{
    if (reader->lines >= 0)
        write_output(cli, reader, &reader->held);
    reader->lines = -1;
    hive_buffer_finish(&reader->held);
}

/* Returns true if the task's program has not started: the drone has not reported a start of this attempt, or
 * has refused it. A short program can end without such a report, so the state counts, too. */
static bool has_not_started(const struct hive_task *task)
{
    return !task->started_at_ms &&
           (strcmp(task->state, "assigned") == 0 || strcmp(task->state, "pending") == 0 ||
            strcmp(task->state, "stopped") == 0);
}

enum reader_outcome reader_judge(const struct reader *reader, const struct hive_task *task,
                                 const struct reader_part *part)
{
    if (part->result) {
        bool has_no_output = part->status == 404 && has_not_started(task);
        /* A command that waits also ignores the loss of the drone at that stage. */
        bool can_wait = !reader->is_once && strcmp(task->state, "assigned") == 0;
        return has_no_output || can_wait ? READER_NOT_YET : READER_FAILED;
    }
    if (reader->is_once && reader->has_begun && (uint64_t)part->from > reader->end)
        return READER_TOO_LATE;
    return (uint64_t)part->from > reader->from ? READER_AFTER_GAP : READER_NEXT;
}

static int parse_part(const struct hive_buffer *body, struct reader_part *part)
{
    struct hive_error *error = &part->error;
    cJSON *json = hive_json_parse_object(body->data, body->size, error);
    bool is_valid = json && !hive_json_bytes(json, "output", &part->output, error) &&
                    !hive_json_int(json, "from", 0, INT64_MAX, &part->from, error) &&
                    !hive_json_int(json, "next", 0, INT64_MAX, &part->next, error) &&
                    !hive_json_int(json, "end", 0, INT64_MAX, &part->end, error);
    hive_json_int(json, "stderr_end", 0, INT64_MAX, &part->errors_end, NULL);
    cJSON_Delete(json);
    return is_valid ? 0 : -EINVAL;
}

static void request_part(const struct cli *cli, const struct hive_task *task, const struct reader *reader,
                         struct reader_part *part)
{
    char key[HIVE_TOKEN_BYTES] = "";
    struct hive_http_response response;
    struct hive_problem problem;
    if (*cli->target.token)
        hive_drone_key(cli->target.token, reader->drone_name, key);
    char *url = hive_format("http://%s/tasks/%s/output?attempt=%d&from=%" PRIu64 "&cluster=%s%s%s",
                            reader->drone, task->id, reader->attempt, reader->from, reader->cluster,
                            reader->reads_errors ? "&stderr=1" : "", reader->attachment ? "&hold=1" : "");
    struct hive_http_request request = {
        .method = "GET", .url = url, .token = key, .timeout_ms = cli->timeout_ms};
    part->result = hive_http_call(&request, &response, &part->error);
    part->status = response.status;
    if (response.status != 200) {
        hive_problem_read(&response, &problem);
        part->result = hive_error_set(&part->error, part->result ? part->result : -EIO, "%s", problem.detail);
    }
    if (!part->result)
        part->result = parse_part(&response.body, part);
    hive_http_response_finish(&response);
    free(url);
}

/* Advances the reader past a part, and prints or holds the part's output. Returns the size of that output. */
static size_t take_part(const struct cli *cli, struct reader *reader, struct reader_part *part)
{
    if (!reader->has_begun || (reader->label && reader->from >= reader->end))
        reader->end = (uint64_t)part->end;
    reader->has_begun = true;
    reader->errors_end = (uint64_t)part->errors_end;
    /* fetched again with the next part */
    size_t unfinished = cli->json ? unfinished_bytes(&part->output) : 0;
    part->output.size -= unfinished;
    reader->from = (uint64_t)part->next - unfinished;
    if (reader->lines < 0)
        write_output(cli, reader, &part->output);
    else
        hold_output(reader, &part->output);
    if (reader->from >= reader->end)
        print_held(cli, reader);
    return part->output.size;
}

/* Fetches and prints the next part of the output. Returns its size in bytes, or a negative errno. */
static int64_t print_part(const struct cli *cli, const struct hive_task *task, struct reader *reader)
{
    struct reader_part part = {0};
    request_part(cli, task, reader, &part);
    enum reader_outcome outcome = reader_judge(reader, task, &part);
    if (outcome == READER_FAILED && !reader->has_failed && !reader->copy)
        cli_fail(HIVE_EXIT_FAILED, "cannot read the output of %s from %s: %s%s", task->id, reader->drone,
                 part.error.message, reader->is_once ? "" : "; trying again");
    if (outcome == READER_AFTER_GAP && reader->lines < 0) /* otherwise only the last lines are wanted */
        cli_fail(HIVE_EXIT_FAILED, "%" PRIu64 " bytes are missing here: the drone has dropped them",
                 (uint64_t)part.from - reader->from);
    reader->has_failed = outcome == READER_FAILED;
    reader->has_gap |= outcome == READER_AFTER_GAP;
    size_t bytes = outcome == READER_NEXT || outcome == READER_AFTER_GAP ? take_part(cli, reader, &part) : 0;
    hive_buffer_finish(&part.output);
    if (outcome == READER_FAILED)
        return part.result;
    return ferror(stdout) ? -EPIPE : (int64_t)bytes;
}

/* Prints the program's separate standard error, up to the size that the drone has last reported. `lines` is
 * as in struct reader. Returns the number of bytes, or a negative errno. */
static int64_t print_errors(const struct cli *cli, const struct hive_task *task, struct reader *reader,
                            int64_t lines)
{
    struct reader errors = *reader;
    int64_t bytes = 1, all = 0;
    errors.reads_errors = true;
    errors.from = reader->errors_from;
    errors.end = reader->errors_end;
    errors.lines = lines;
    errors.held = (struct hive_buffer){0};
    errors.label = NULL;
    while (bytes > 0 && errors.from < errors.end) {
        bytes = print_part(cli, task, &errors);
        all += bytes;
    }
    print_held(cli, &errors);
    reader->errors_from = errors.from;
    reader->has_gap = errors.has_gap;
    return bytes < 0 ? bytes : all;
}

int64_t reader_print_attempt(const struct cli *cli, const struct hive_task *task, struct reader *reader)
{
    int64_t bytes, all = 0;
    bool is_bounded = reader->is_once || reader->label; /* other tasks get their turn */
    do {
        int64_t lines = reader->lines;
        bytes = print_part(cli, task, reader);
        int64_t errors = bytes < 0 ? 0 : print_errors(cli, task, reader, lines);
        bytes = errors < 0 ? errors : bytes;
        all += bytes + errors;
    } while (bytes > 0 && !(is_bounded && reader->from >= reader->end));
    if (reader->has_begun)
        print_held(cli, reader);
    return bytes < 0 ? bytes : all;
}

bool reader_find_attempt(const cJSON *json, struct reader *reader)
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
        snprintf(reader->drone_label, sizeof reader->drone_label, "%s",
                 drone_label(event.drone_name, event.drone_hostname, event.drone));
        has_run |= strcmp(event.state, "assigned") != 0 && strcmp(event.state, "pending") != 0;
    }
    return has_run || !*reader->drone;
}

/* Prints the rest of the attempt that the reader `last` was reading, and the attempts that have begun and
 * ended since, for example while standard output was blocked. Returns false if a part of their output is
 * missing. */
static bool print_earlier_attempts(const struct cli *cli, const struct hive_task *task, const cJSON *json,
                                   const struct reader *last)
{
    struct hive_task ended = *task;
    int missing = 0;
    bool is_whole = true;
    ended.started_at_ms = 0; /* this time and the state describe only the last attempt */
    for (int attempt = last->attempt ? last->attempt : 1; attempt < task->attempt; attempt++) {
        struct reader reader = {.attempt = attempt, .is_once = true, .lines = -1, .label = last->label};
        reader_take_cluster(&reader, json);
        bool is_last = attempt == last->attempt;
        if (is_last) {
            reader.from = last->from;
            reader.errors_from = last->errors_from;
            memcpy(reader.drone, last->drone, sizeof reader.drone);
            memcpy(reader.drone_name, last->drone_name, sizeof reader.drone_name);
            memcpy(reader.drone_label, last->drone_label, sizeof reader.drone_label);
        }
        struct reader recorded = reader;
        bool has_run = reader_find_attempt(json, &recorded), has_answered = is_last && last->has_begun;
        if (!has_run && !has_answered)
            continue;
        if (!has_answered)
            reader = recorded;
        /* A drone also answers for an attempt that it then refuses, and of which it keeps nothing. */
        bool is_refused = !has_run && !reader.from && !reader.errors_from;
        ended.state = is_refused ? "pending" : "";
        if (!*reader.drone_name)
            missing++;
        else if (reader_print_attempt(cli, &ended, &reader) < 0 || reader.has_gap)
            is_whole = false;
    }
    if (missing)
        cli_fail(HIVE_EXIT_FAILED, "output of %d attempt%s of %s may be missing here", missing,
                 missing == 1 ? "" : "s", task->id);
    return is_whole && !missing;
}

int reader_print(const struct cli *cli, const struct hive_task *task, const cJSON *json,
                 struct reader *reader)
{
    if (!task->attempt || !*task->restart)
        return 0;
    if (!*task->drone_name) { /* the drone is not registered */
        if (!hive_task_is_finished(task) && !(task->is_unreachable && reader->is_once))
            return 0;
        if (!reader->has_failed)
            cli_fail(HIVE_EXIT_FAILED, "the output of %s is on %s, which %s", task->id, task->drone,
                     task->is_unreachable ? "does not answer" : "has left the cluster");
        reader->has_failed = true;
        return -ENOENT;
    }
    if (task->attempt != reader->attempt) {
        if (reader->attempt || reader->wants_status) /* otherwise only the last attempt is read */
            reader->has_gap |= !print_earlier_attempts(cli, task, json, reader);
        *reader = (struct reader){.attempt = task->attempt,
                                  .has_gap = reader->has_gap,
                                  .is_once = reader->is_once,
                                  .wants_status = reader->wants_status,
                                  .label = reader->label,
                                  .attachment = reader->attachment,
                                  .lines = reader->lines};
        snprintf(reader->drone, sizeof reader->drone, "%s", task->drone);
        snprintf(reader->drone_name, sizeof reader->drone_name, "%s", task->drone_name);
        snprintf(reader->drone_label, sizeof reader->drone_label, "%s", cli_task_drone(task));
    }
    reader_take_cluster(reader, json);
    if (reader->attachment)
        cli_attachment_follow(reader->attachment, reader);
    int64_t bytes = reader_print_attempt(cli, task, reader);
    return bytes < 0 ? (int)bytes : bytes > 0;
}
