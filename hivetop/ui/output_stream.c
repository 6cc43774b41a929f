/* Fetches a task's output in looks. A look asks the leader which drone runs the task, and then reads the new
 * output from that drone, part by part. The leader is asked every time, because it may reassign the task. */
#include "ui/output_stream.h"

#include <inttypes.h>
#include <string.h>

#include "base/json.h"
#include "hive/json.h"
#include "hive/signature.h"
#include "model/task_list.h"

#define TIMEOUT_MS 3000
#define LARGE_PART ((size_t)128 * 1024) /* after a part of this size, the next one is fetched at once */

/* Appends `data` to the shown output. In a labelled stream, each line is preceded by the task's id. */
static void write_lines(struct output_stream *stream, const void *writer, const char *data, size_t bytes)
{
    struct hive_buffer lines = {0};
    for (size_t at = 0, length; at < bytes; at += length) {
        const char *end = memchr(data + at, '\n', bytes - at);
        length = end ? (size_t)(end - data) + 1 - at : bytes - at;
        if (stream->is_labelled)
            hive_buffer_format(&lines, "%-8s| ", stream->task);
        hive_buffer_append(&lines, data + at, length);
    }
    output_append(stream->output, stream->is_labelled ? NULL : writer, &lines);
    hive_buffer_finish(&lines);
}

/* Appends a line of hivetop's own, such as "--- attempt 2 ---", to the shown output. */
static void write_notice(struct output_stream *stream, const char *before, int64_t number, const char *after)
{
    char text[96];
    snprintf(text, sizeof text, "--- %s %" PRId64 "%s ---\n", before, number, after);
    write_lines(stream, NULL, text, strlen(text));
}

/* Appends the part of the output in a drone's response to the shown output, advances the read position, and
 * returns the size of the part. A labelled stream leaves out an unfinished last line, and fetches that line
 * again with the next part. */
static size_t write_part(struct output_stream *stream, const cJSON *json)
{
    int64_t *position = &stream->from[stream->reads_errors], from = *position, next = from;
    struct hive_buffer data = {0};
    hive_json_int(json, "from", 0, INT64_MAX, &from, NULL);
    hive_json_int(json, "next", 0, INT64_MAX, &next, NULL);
    hive_json_bytes(json, "output", &data, NULL);
    size_t size = data.size, held = 0;
    bool is_last = stream->has_asked_for_rest || task_is_finished(task_state_of(stream->state));
    while (stream->is_labelled && held < size && data.data[size - held - 1] != '\n')
        held++;
    if (size >= LARGE_PART ? held == size : is_last)
        held = 0;
    if (from > *position)
        write_notice(stream, "the drone has dropped", from - *position, " bytes");
    write_lines(stream, position, data.data, size - held);
    if (next - (int64_t)held > *position)
        *position = next - (int64_t)held;
    hive_buffer_finish(&data);
    return size;
}

/* ---- requests ---- */

static void request(struct output_stream *stream, const char *address, const char *path, const char *token,
                    hive_http_done *done)
{
    char url[sizeof "http://" + HIVE_ADDRESS_BYTES + 192];
    snprintf(url, sizeof url, "http://%s%s", address, path);
    stream->is_under_way = true;
    hive_http_client_start(
        stream->output->client,
        &(struct hive_http_request){.method = "GET", .url = url, .token = token, .timeout_ms = TIMEOUT_MS},
        done, stream);
}

/* Ends the current look, and records `problem`, which is empty if the look has succeeded. */
static void rest(struct output_stream *stream, const char *problem)
{
    stream->is_under_way = stream->is_drone_silent = false;
    stream->looked_ms = stream->output->model->now_ms;
    snprintf(stream->problem, sizeof stream->problem, "%s", problem);
}

/* Parses a response as a JSON object, which the caller frees. If the request has failed or the body is
 * invalid, ends the current look and returns NULL. */
static cJSON *read_answer(struct output_stream *stream, const struct hive_http_response *response)
{
    struct hive_problem problem;
    struct hive_error error;
    if (response->status != 200) {
        hive_problem_read(response, &problem);
        rest(stream, problem.detail);
        return NULL;
    }
    cJSON *json = hive_json_parse_object(response->body.data, response->body.size, &error);
    if (!json)
        rest(stream, error.message);
    return json;
}

static void request_part(struct output_stream *stream);

/* Handles a drone's response with a part of the output. Requests the next part if there may be more, and ends
 * the look otherwise. Standard error is read after standard output. */
static void take_part(struct hive_http_response *response, void *context)
{
    struct output_stream *stream = context;
    cJSON *json = read_answer(stream, response);
    if (!json) {
        char problem[HIVE_ERROR_BYTES];
        snprintf(problem, sizeof problem, "The output is on the drone %s, which does not answer: %s",
                 stream->drone_name, response->failure);
        if (strcmp(stream->state, "assigned") == 0)
            rest(stream, "The program has not begun yet.");
        else if (!response->status)
            rest(stream, problem);
        stream->is_drone_silent = !response->status;
        return;
    }
    int64_t errors_end = 0;
    hive_json_int(json, "stderr_end", 0, INT64_MAX, &errors_end, NULL);
    size_t size = write_part(stream, json);
    stream->has_read |= size > 0;
    if (size >= LARGE_PART) {
        request_part(stream);
    } else if (!stream->reads_errors && errors_end > stream->from[1]) {
        stream->reads_errors = true;
        request_part(stream);
    } else {
        stream->is_ready = true;
        stream->is_complete = !stream->has_read && task_is_finished(task_state_of(stream->state));
        rest(stream, "");
    }
    cJSON_Delete(json);
}

/* Requests the next part of the current attempt's output from its drone. */
static void request_part(struct output_stream *stream)
{
    char path[192], key[HIVE_TOKEN_BYTES] = "";
    if (stream->output->source->token[0])
        hive_drone_key(stream->output->source->token, stream->drone_name, key);
    snprintf(path, sizeof path, "/tasks/%s/output?attempt=%" PRId64 "&from=%" PRId64 "&cluster=%s%s",
             stream->task, stream->attempt, stream->from[stream->reads_errors], stream->cluster,
             stream->reads_errors ? "&stderr=1" : "");
    request(stream, stream->drone, path, key, take_part);
}

/* Handles the leader's response about the task: records the state, attempt and drone, and then requests the
 * output from the drone, or ends the look with the reason why there is none. */
static void take_task(struct hive_http_response *response, void *context)
{
    struct output_stream *stream = context;
    const char *kind = "text";
    int64_t attempt = 0;
    cJSON *json = read_answer(stream, response);
    if (!json)
        return;
    const char *state = json_text(json, "state");
    hive_json_string(json, "kind", &kind, NULL);
    const char *drone = json_text(json, "drone");
    const char *drone_name = json_text(json, "drone_name");
    hive_json_int(json, "attempt", 0, INT32_MAX, &attempt, NULL);
    snprintf(stream->cluster, sizeof stream->cluster, "%s", json_text(json, "cluster"));
    bool is_next = stream->attempt && attempt != stream->attempt;
    /* The last lines of an attempt often say why it has ended. */
    if (is_next && stream->drone_name[0] && !stream->has_asked_for_rest) {
        stream->has_asked_for_rest = true;
        request_part(stream);
        cJSON_Delete(json);
        return;
    }
    stream->has_asked_for_rest = false;
    snprintf(stream->state, sizeof stream->state, "%s", state);
    snprintf(stream->drone, sizeof stream->drone, "%s", drone);
    snprintf(stream->drone_name, sizeof stream->drone_name, "%s", drone_name);
    if (is_next)
        write_notice(stream, "attempt", attempt, "");
    if (attempt != stream->attempt)
        stream->from[0] = stream->from[1] = 0;
    stream->attempt = attempt;
    if (strcmp(kind, "text") == 0)
        rest(stream, "This task is a text, which its drone prints into its own log: press l on the drone.");
    else if (!attempt)
        rest(stream, "The program has not begun yet.");
    else if (!drone_name[0]) {
        rest(stream, "The output is on the drone of this task, which is down or has left the cluster.");
        stream->is_drone_silent = drone[0]; /* between two attempts, a task has no drone */
    } else
        request_part(stream);
    cJSON_Delete(json);
}

void output_stream_look(struct output_stream *stream, const char *leader)
{
    char path[64];
    stream->reads_errors = stream->has_read = false;
    snprintf(path, sizeof path, "/tasks/%s?consistency=stale", stream->task);
    request(stream, leader, path, stream->output->source->token, take_task);
}
