/* The leader knows which drone runs the task, and may give it to another one at any time. So it is asked
 * before each look at the drone. */
#include "ui/program_output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/signature.h"
#include "model/summary.h"
#include "model/tasks.h"

#define TIMEOUT_MS 3000
#define PAUSE_MS   300          /* between two looks */
#define LARGE_PART (128 * 1024) /* after a part of this size, the next one is fetched at once */
#define KEPT_BYTES (32 << 20)   /* of the file: more than the screen keeps */

void output_init(struct output *output, struct hive_http_client *client, const struct source *source,
                 const struct model *model)
{
    *output = (struct output){.client = client, .source = source, .model = model, .fd = -1};
}

static void close_file(struct output *output)
{
    if (output->client)
        hive_http_client_forget(output->client, output);
    if (output->fd >= 0)
        close(output->fd);
    output->fd = -1;
    output->path[0] = output->opened[0] = output->state[0] = output->problem[0] = '\0';
    output->size = output->attempt = output->from = output->next_ms = 0;
    output->has_asked_for_rest = output->is_under_way = output->is_complete = output->is_ready = false;
    output->is_line_open = output->is_drone_silent = false;
}

void output_finish(struct output *output)
{
    close_file(output);
    output->task[0] = '\0';
}

void output_open(struct output *output, const char *task, const char *name)
{
    snprintf(output->task, sizeof output->task, "%s", task);
    snprintf(output->name, sizeof output->name, "%s", name);
}

/* ---- the file ---- */

static void open_file(struct output *output)
{
    close_file(output);
    memcpy(output->opened, output->task, sizeof output->opened);
    output->fd = memfd_create("hivetop-output", MFD_CLOEXEC);
    if (output->fd < 0)
        snprintf(output->problem, sizeof output->problem, "there is no memory for the output: %s",
                 strerror(errno));
    else
        snprintf(output->path, sizeof output->path, "/proc/self/fd/%d", output->fd);
}

/* Appends to the file, and gives the memory of its beginning back: that was read long ago. */
static void append(struct output *output, const char *data, size_t bytes)
{
    ssize_t written;
    while (bytes > 0 && (written = write(output->fd, data, bytes)) > 0) {
        output->is_line_open = data[written - 1] != '\n';
        data += written;
        bytes -= (size_t)written;
        output->size += written;
    }
    if (output->size > KEPT_BYTES)
        fallocate(output->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, output->size - KEPT_BYTES);
}

static void append_notice(struct output *output, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void append_notice(struct output *output, const char *format, ...)
{
    char text[96];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (output->is_line_open)
        append(output, "\n", 1);
    append(output, text, strlen(text));
}

/* ---- requests ---- */

static void request(struct output *output, const char *address, const char *path, const char *token,
                    hive_http_done *done)
{
    char url[sizeof "http://" + HIVE_ADDRESS_BYTES + 128];
    snprintf(url, sizeof url, "http://%s%s", address, path);
    output->is_under_way = true;
    hive_http_client_start(
        output->client,
        &(struct hive_http_request){.method = "GET", .url = url, .token = token, .timeout_ms = TIMEOUT_MS},
        done, output);
}

/* Ends this look. */
static void rest(struct output *output, const char *problem)
{
    output->is_under_way = output->is_drone_silent = false;
    output->next_ms = output->model->now_ms + PAUSE_MS;
    snprintf(output->problem, sizeof output->problem, "%s", problem);
}

/* The answer as JSON, or NULL after a failure, which ends this look. */
static cJSON *read_answer(struct output *output, const struct hive_http_response *response)
{
    struct hive_problem problem;
    struct hive_error error;
    if (response->status != 200) {
        hive_problem_read(response, &problem);
        rest(output, problem.detail);
        return NULL;
    }
    cJSON *json = hive_json_parse_object(response->body.data, response->body.size, &error);
    if (!json)
        rest(output, error.message);
    return json;
}

static void request_part(struct output *output);

static void take_part(struct hive_http_response *response, void *context)
{
    struct output *output = context;
    const char *text = "", *encoding = "";
    int64_t from = output->from, next = from;
    struct hive_buffer data = {0};
    cJSON *json = read_answer(output, response);
    if (!json) {
        char problem[HIVE_ERROR_BYTES];
        snprintf(problem, sizeof problem, "The output is on the drone %s, which does not answer: %s",
                 output->drone_name, response->failure);
        if (strcmp(output->state, "assigned") == 0)
            rest(output, "The program has not begun yet.");
        else if (!response->status)
            rest(output, problem);
        output->is_drone_silent = !response->status;
        return;
    }
    hive_json_int(json, "from", 0, INT64_MAX, &from, NULL);
    hive_json_int(json, "next", 0, INT64_MAX, &next, NULL);
    hive_json_string(json, "output", &text, NULL);
    hive_json_string(json, "output_encoding", &encoding, NULL);
    if (strcmp(encoding, "base64") == 0)
        hive_base64_decode(&data, text, strlen(text));
    else
        hive_buffer_append_text(&data, text);
    if (from > output->from)
        append_notice(output, "--- the drone has dropped %" PRId64 " bytes ---\n", from - output->from);
    append(output, data.data ? data.data : "", data.size);
    output->from = next > output->from ? next : output->from;
    output->is_ready |= data.size < LARGE_PART || output->size > KEPT_BYTES / 4;
    output->is_complete = data.size == 0 && task_is_finished(task_state_of(output->state));
    if (data.size >= LARGE_PART)
        request_part(output);
    else
        rest(output, "");
    hive_buffer_finish(&data);
    cJSON_Delete(json);
}

static void request_part(struct output *output)
{
    char path[192], key[HIVE_TOKEN_BYTES] = "";
    if (output->source->token[0])
        hive_drone_key(output->source->token, output->drone_name, key);
    snprintf(path, sizeof path, "/tasks/%s/output?attempt=%" PRId64 "&from=%" PRId64 "&cluster=%s",
             output->opened, output->attempt, output->from, output->cluster);
    request(output, output->drone, path, key, take_part);
}

static void take_task(struct hive_http_response *response, void *context)
{
    struct output *output = context;
    const char *state = "", *kind = "text", *drone = "", *drone_name = "";
    int64_t attempt = 0;
    cJSON *json = read_answer(output, response);
    if (!json)
        return;
    hive_json_string(json, "state", &state, NULL);
    hive_json_string(json, "kind", &kind, NULL);
    hive_json_string(json, "drone", &drone, NULL);
    hive_json_string(json, "drone_name", &drone_name, NULL);
    hive_json_int(json, "attempt", 0, INT32_MAX, &attempt, NULL);
    const char *cluster = "";
    hive_json_string(json, "cluster", &cluster, NULL);
    snprintf(output->cluster, sizeof output->cluster, "%s", cluster);
    bool is_next = output->attempt && attempt != output->attempt;
    /* The last lines of an attempt often say why it has ended. */
    if (is_next && output->drone_name[0] && !output->has_asked_for_rest) {
        output->has_asked_for_rest = true;
        request_part(output);
        cJSON_Delete(json);
        return;
    }
    output->has_asked_for_rest = false;
    snprintf(output->state, sizeof output->state, "%s", state);
    snprintf(output->drone, sizeof output->drone, "%s", drone);
    snprintf(output->drone_name, sizeof output->drone_name, "%s", drone_name);
    if (is_next)
        append_notice(output, "--- attempt %" PRId64 " ---\n", attempt);
    if (attempt != output->attempt)
        output->from = 0;
    output->attempt = attempt;
    if (strcmp(kind, "text") == 0)
        rest(output, "This task is a text, which its drone prints into its own log: press l on the drone.");
    else if (strcmp(state, "service") == 0)
        rest(output, "Only the instances of a service have an output, and the list of tasks had none.");
    else if (!attempt)
        rest(output, "The program has not begun yet.");
    else if (!drone_name[0]) {
        rest(output, "The output is on the drone of this task, which is down or has left the cluster.");
        output->is_drone_silent = drone[0]; /* between two attempts, a task has no drone */
    } else
        request_part(output);
    cJSON_Delete(json);
}

int output_turn(struct output *output, bool is_shown)
{
    struct summary summary;
    char path[64];
    if (!is_shown || !output->client)
        output->task[0] = '\0';
    if (strcmp(output->task, output->opened) != 0) {
        if (output->task[0])
            open_file(output);
        else
            close_file(output);
    }
    if (output->fd < 0 || output->is_under_way || output->is_complete)
        return -1;
    if (output->model->now_ms < output->next_ms)
        return (int)(output->next_ms - output->model->now_ms);
    summary_of(output->model, &summary);
    if (!summary.leader) {
        output->state[0] = '\0';
        rest(output, "There is no leader, and only the leader knows which drone runs this task.");
        return PAUSE_MS;
    }
    snprintf(path, sizeof path, "/tasks/%s?consistency=stale", output->opened);
    request(output, summary.leader->address, path, output->source->token, take_task);
    return -1;
}
