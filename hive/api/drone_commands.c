/* The route of 'hive exec' on a drone: starts a command, and passes all further requests to its server. */
#include <errno.h>
#include <unistd.h>

#include "api/answer.h"
#include "api/drone_tasks.h"
#include "api/routes.h"
#include "api/task_fields.h"
#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "supervisor/command_server.h"
#include "supervisor/commands.h"
#include "supervisor/engine.h"

struct passed {
    struct hive_request *request;
    int folder;
};

static void refuse(struct hive_request *request, int code)
{
    if (code == -ESRCH)
        hive_request_reply_problem(request, 404, "not-found",
                                   "the program or the command does not run on this drone (any more)");
    else if (code == -EPERM)
        hive_request_reply_problem(
            request, 403, "forbidden",
            "this drone no longer allows such programs, or the container has not started yet");
    else if (code == -ENOTSUP)
        hive_request_reply_problem(request, 409, "conflict",
                                   "an older release has started this program: use 'hive restart' first");
    else
        hive_request_reply_problem(request, 500, "internal", "this drone cannot run the command: %s",
                                   strerror(-code));
}

static void on_answer(struct hive_http_response *response, void *context)
{
    struct passed *passed = context;
    if (response->status) {
        hive_request_reply(passed->request, (unsigned)response->status, response->content_type,
                           response->body.data, response->body.size);
    } else {
        answer_unavailable(passed->request, "busy", "the program's supervisor does not answer: %s",
                           response->failure);
    }
    close(passed->folder);
    free(passed);
}

/* Forwards the request's JSON to the server of the command `name` in the task's directory, and relays the
 * answer when it arrives. Returns 0, or a negative errno without having answered.
 *
 * The socket is reached through a descriptor of its folder, since the whole path can be too long for a
 * socket. The connection is not kept, because that short path will lead to another command once the
 * descriptor is reused. */
static int pass_on(struct hive_request *request, const char *directory, const char *name, const cJSON *json)
{
    struct node *node = hive_request_context(request);
    int folder = commands_open(directory, name);
    if (folder < 0)
        return folder;
    struct passed *passed = hive_malloc(sizeof *passed);
    *passed = (struct passed){request, folder};
    char *path = hive_format("/proc/self/fd/%d/" COMMANDS_SOCKET, folder);
    char *body = cJSON_PrintUnformatted(json);
    struct hive_http_request call = {.method = "POST",
                                     .url = "http://localhost/",
                                     .unix_socket = path,
                                     .content_type = "application/json",
                                     .headers = (const char *const[]){"Connection: close", NULL},
                                     .body = body,
                                     .body_bytes = strlen(body),
                                     .timeout_ms = 3 * COMMAND_SERVER_HOLD_MS};
    if (!node->client)
        node->client = hive_http_client_attach(node->loop);
    hive_http_client_start(node->client, &call, on_answer, passed);
    free(body);
    free(path);
    return 0;
}

static int check_request(const cJSON *json, const char *name, struct hive_error *error)
{
    static const char *const known[] = {"argv",  "terminal", "modes",          "rows",   "columns", "read",
                                        "write", "input",    "input_encoding", "signal", NULL};
    const cJSON *word, *argv = hive_json_find(json, "argv");
    const char *terminal;
    bool is_valid = !argv || (cJSON_IsArray(argv) && argv->child);
    cJSON_ArrayForEach(word, argv) {
        is_valid = is_valid && cJSON_IsString(word);
    }
    if (!is_valid)
        return hive_error_set(error, -EINVAL,
                              "\"argv\" must be an array of texts: the command and its arguments");
    if (!hive_is_name(name))
        return hive_error_set(error, -EINVAL, "the name of a command has letters, digits, '.', '_' and '-'");
    if (hive_json_string(json, "terminal", &terminal, error) == -EINVAL)
        return -EINVAL;
    return hive_json_check_names(json, "the body", known, error);
}

/* Starts the command `name` if the request has "argv", and otherwise forwards the request to that command.
 * Returns 0, or a negative errno without having answered. */
static int serve(struct hive_request *request, const char *directory, const char *name, const cJSON *json)
{
    if (!hive_json_has(json, "argv"))
        return pass_on(request, directory, name, json);
    const struct node *node = hive_request_context(request);
    if (!(engine_has_container(directory) ? node->config->allow_container : node->config->allow_exec))
        return -EPERM;
    int result = commands_submit(directory, name, json);
    if (!result)
        answer_json(request, 200, "{\"served\":true}");
    return result;
}

void handle_run_command(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct hive_error error;
    uint32_t attempt;
    if (node->drone && !drone_tasks_check_pass(request, node))
        return;
    const char *name = hive_request_segment(request, 1, NULL);
    cJSON *json = answer_parse_body(request, &error);
    if (!node->drone) {
        hive_request_reply_problem(request, 400, "wrong-mode",
                                   "a command goes to the task's drone: GET /tasks/ID has the address");
    } else if (!json || task_fields_unseal(request, json, &error) || check_request(json, name, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (drone_tasks_read_attempt(request, &attempt)) {
        char *directory = drone_tasks_find_directory(request, node, attempt);
        int result = directory ? serve(request, directory, name, json) : -ESRCH;
        if (result)
            refuse(request, result);
        free(directory);
    }
    cJSON_Delete(json);
}
