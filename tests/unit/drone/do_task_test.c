/* POST /do_task: who may send tasks, what is refused, and what a task prints. The test's server is the
 * drone's node and its queen in one. */
#include "api/routes.h"
#include "lib/unit.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "api/node.h"
#include "drone/drone.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "lib/await.h"
#include "lib/serve.h"

#define TIMEOUT_MS 20000
#define KEY        "drone:d1:0123456789abcdef0123456789abcdef"
#define QUEEN      ",\"queen\":\"127.0.0.1:8080\""

static struct node_config node_config;
static struct node node;
static char address[HIVE_ADDRESS_BYTES];
static int saved_output, output[2]; /* standard output is redirected to this pipe */

static void handle_register_here(struct hive_request *request, void *context)
{
    (void)context;
    struct hive_buffer answer = {0};
    hive_buffer_format(&answer, "{\"result\":\"OK\",\"queen\":\"%s\"}", address);
    hive_request_reply_json(request, 200, &answer);
}

static const struct hive_route routes[] = {
    {"POST", "/register", handle_register_here, HIVE_ACCESS_PUBLIC, 65536, "register"},
    {"POST", "/do_task", handle_do_task, HIVE_ACCESS_TOKEN, 512 * 1024, "do a task"},
    {0},
};

static void start_node(const char *key)
{
    fflush(stdout);
    saved_output = dup(STDOUT_FILENO);
    assert_int_equal(pipe(output), 0);
    dup2(output[1], STDOUT_FILENO);
    node_config = (struct node_config){0};
    node = (struct node){.config = &node_config};
    node.server = serve_start(routes, &node, key, false);
    snprintf(address, sizeof address, "127.0.0.1:%d", hive_server_port(node.server));
}

static void start_drone(const char *key)
{
    const char *items[] = {address};
    struct hive_strings queens = {.items = items, .count = 1};
    start_node(key);
    node.drone = drone_create(&(struct drone_config){.address = address,
                                                     .name = "d1",
                                                     .queens = &queens,
                                                     .capacity = 4,
                                                     .key = key,
                                                     .register_ms = 60000});
    assert_int_equal(drone_start(node.drone, NULL), 0);
    AWAIT(drone_is_ready(node.drone));
}

static void set_up_drone(void)
{
    start_drone(NULL);
}

static void set_up_drone_with_key(void)
{
    start_drone(KEY);
}

static void set_up_queen(void)
{
    start_node(NULL);
}

AFTER_EACH
{
    hive_server_quiesce(node.server);
    if (node.drone)
        drone_stop(node.drone);
    hive_server_destroy(node.server);
    drone_destroy(node.drone);
    dup2(saved_output, STDOUT_FILENO);
    close(saved_output);
    close(output[0]);
    close(output[1]);
}

/* Sends `body`, signed with `key`. Returns the status, and copies this field of the answer. */
static int post(const char *key, const char *body, const char *field, char value[256])
{
    char url[HIVE_ADDRESS_BYTES + 32];
    snprintf(url, sizeof url, "http://%s/do_task", address);
    struct hive_http_request request = {.method = "POST",
                                        .url = url,
                                        .token = key,
                                        .content_type = "application/json",
                                        .body = body,
                                        .body_bytes = strlen(body),
                                        .timeout_ms = TIMEOUT_MS};
    struct hive_http_response response;
    const char *found = "";
    hive_http_call(&request, &response, NULL);
    cJSON *answer = hive_json_parse_object(response.body.data, response.body.size, NULL);
    hive_json_string(answer, field, &found, NULL);
    snprintf(value, 256, "%s", found);
    cJSON_Delete(answer);
    hive_http_response_finish(&response);
    return response.status;
}

/* The answer must have this status, and `text` in its field. */
static void check_answer(const char *key, const char *body, int status, const char *field, const char *text)
{
    char value[256];
    int got = post(key, body, field, value);
    if (got != status || !strstr(value, text))
        fail_msg("%.200s: status %d, \"%s\" is \"%s\"", body, got, field, value);
}

/* The task `number` with this text. */
static char *task_json(int number, const char *text)
{
    struct hive_buffer body = {0};
    hive_buffer_append_text(&body, "{\"text\":");
    hive_json_append_string(&body, text, strlen(text));
    hive_buffer_format(&body, ",\"id\":\"task-%d\",\"attempt\":1" QUEEN "}", number);
    return hive_buffer_take(&body);
}

static void check_task(int number, const char *text, int status, const char *field, const char *value)
{
    char *body = task_json(number, text);
    check_answer(NULL, body, status, field, value);
    free(body);
}

static void check_printed(const char *expected)
{
    char printed[256] = "";
    assert_true(read(output[0], printed, sizeof printed - 1) > 0);
    assert_string_equal(printed, expected);
}

TEST_WITH(set_up_drone, a_repeated_request_prints_once)
{
    check_task(12, "hello", 200, "state", "succeeded");
    check_printed("task-12: hello\n");
    check_task(12, "hello", 200, "id", "task-12");
    check_task(13, "more", 200, "result", "OK");
    check_printed("task-13: more\n");

    char expected[512];
    struct hive_buffer json = {0};
    drone_health_json(node.drone, &json);
    snprintf(expected, sizeof expected,
             ",\"queen\":\"%s\",\"capacity\":4,\"allow\":{\"exec\":false},\"warnings\":[],\"running\":0,"
             "\"done\":2,"
             "\"failed\":0,\"tasks\":[],\"starting_count\":0",
             address);
    assert_string_equal(json.data, expected);
    hive_buffer_finish(&json);
}

/* Every line begins with the id of its task, and control characters are escaped: a text cannot imitate the
 * output of another task, or control the terminal. */
TEST_WITH(set_up_drone, texts_are_printed_safely)
{
    static const struct {
        const char *text, *printed;
    } cases[] = {
        {"a\tb \\ gr\xc3\xbc\xc3\x9f \xe8\x9c\x82 \xf0\x9f\x90\x9d \xc2\xa0",
         "task-1: a\tb \\ gr\xc3\xbc\xc3\x9f \xe8\x9c\x82 \xf0\x9f\x90\x9d \xc2\xa0\n"},
        {"one\ntask-13: forged\n\nthree", "task-2: one\ntask-2: task-13: forged\ntask-2: \ntask-2: three\n"},
        {"hello\n", "task-3: hello\n"},
        {"\n", "task-4: \n"},
        {"\x1b[2J\r\x07\x7f \xc2\x9b", "task-5: \\x1b[2J\\x0d\\x07\\x7f \\u009b\n"},
        {"a\xe2\x80\xaez\xe2\x80\xac", "task-6: a\\u202ez\\u202c\n"},
    };
    int number = 0;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_task(++number, cases[i].text, 200, "state", "succeeded");
        check_printed(cases[i].printed);
    }
    for (int c = 1; c < 0xa0; c += c == 0x1f ? 0x60 : 1) { /* 01 to 1f, 7f to 9f */
        char text[8], expected[32];
        if (c == '\t' || c == '\n')
            continue;
        snprintf(text, sizeof text, c < 0x80 ? "%c" : "\xc2%c", c);
        snprintf(expected, sizeof expected, c < 0x80 ? "task-%d: \\x%02x\n" : "task-%d: \\u%04x\n", ++number,
                 (unsigned)c);
        check_task(number, text, 200, "state", "succeeded");
        check_printed(expected);
    }
}

TEST_WITH(set_up_drone_with_key, only_holders_of_the_key_may_send_tasks)
{
    static const char body[] = "{\"text\":\"hello\",\"id\":\"task-12\",\"attempt\":1" QUEEN "}";
    check_answer(NULL, body, 401, "type", "unauthorized");
    check_answer("t0ken", body, 401, "type", "unauthorized");
    check_answer("drone:d2:0123456789abcdef0123456789abcdef", body, 401, "type", "unauthorized");
    check_answer(KEY, body, 200, "state", "succeeded");
}

TEST_WITH(set_up_queen, a_queen_runs_no_tasks)
{
    check_task(12, "hello", 400, "type", "wrong-mode");
}

TEST_WITH(set_up_drone, invalid_requests_are_refused_with_the_reason)
{
#define REST            "\"id\":\"task-1\",\"attempt\":1" QUEEN "}"
#define ID(id)          "{\"text\":\"hi\",\"id\":\"" id "\",\"attempt\":1" QUEEN "}", "\"id\""
#define ATTEMPT(number) "{\"text\":\"hi\",\"id\":\"task-1\",\"attempt\":" number QUEEN "}", "\"attempt\""
#define FROM(queen)     "{\"text\":\"hi\",\"id\":\"task-1\",\"attempt\":1" queen "}", "\"queen\""
    static const struct {
        const char *body, *detail;
    } cases[] = {
        {"", "JSON"},
        {"hello", "JSON"},
        {"[]", "object"},
        {"{" REST, "\"text\""},
        {"{\"telepathy\":1," REST, "\"text\""},
        {"{\"text\":5," REST, "\"text\""},
        {"{\"text\":null," REST, "\"text\""},
        {"{\"text\":\"\"," REST, "\"text\""},
        {"{\"text\":\"hi\",\"attempt\":1" QUEEN "}", "\"id\""},
        {ID("")},
        {ID("a b")},
        {ID("task-000000000000000000000000000000001")},
        {"{\"text\":\"hi\",\"id\":\"task-1\"" QUEEN "}", "\"attempt\""},
        {ATTEMPT("0")},
        {ATTEMPT("1.5")},
        {ATTEMPT("4294967296")},
        {FROM("")},
        {FROM(",\"queen\":\"nowhere\"")},
        {FROM(",\"queen\":\"127.0.0.1:0\"")},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_answer(NULL, cases[i].body, 400, "detail", cases[i].detail);
        check_answer(NULL, cases[i].body, 400, "type", "bad-request");
    }
    check_answer(NULL, "{\"text\":\"hi\",\"id\":\"task-1\",\"attempt\":2" QUEEN "}", 200, "state",
                 "succeeded");
    check_task(1, "an earlier attempt", 409, "type", "conflict");
}

static void *post_and_return_state(void *body)
{
    static char state[256];
    post(NULL, body, "state", state);
    return state;
}

/* Nothing reads the output, so a text of the largest size cannot be printed. */
TEST_WITH(set_up_drone, a_drone_stops_although_its_output_blocks)
{
    pthread_t sender;
    void *outcome;
    char *text = hive_calloc(1, HIVE_TASK_TEXT_BYTES + 2);
    memset(text, 'x', HIVE_TASK_TEXT_BYTES + 1);
    check_task(1, text, 400, "detail", "\"text\"");
    text[HIVE_TASK_TEXT_BYTES] = '\0';
    char *body = task_json(1, text);
    assert_true(fcntl(output[1], F_SETPIPE_SZ, 4096) > 0);
    assert_int_equal(pthread_create(&sender, NULL, post_and_return_state, body), 0);
    int waiting;
    AWAIT(ioctl(output[0], FIONREAD, &waiting) == 0 && waiting >= 4096);
    drone_stop(node.drone);
    pthread_join(sender, &outcome);
    assert_string_equal(outcome, "failed");
    free(body);
    free(text);
}

TEST_WITH(set_up_drone, output_that_cannot_be_written_fails_the_task)
{
    int full = open("/dev/full", O_WRONLY);
    dup2(full, STDOUT_FILENO);
    close(full);
    check_task(12, "hello", 200, "detail", "cannot print to standard output: No space left on device");
    check_task(12, "hello", 200, "state", "failed");
}

TEST_WITH(set_up_drone, a_stopped_drone_refuses_tasks)
{
    struct hive_buffer json = {0};
    drone_stop(node.drone);
    check_task(12, "hello", 503, "type", "stopping");
    assert_false(drone_is_ready(node.drone));
    drone_health_json(node.drone, &json);
    assert_int_equal(strncmp(json.data, ",\"queen\":null,", 14), 0);
    hive_buffer_finish(&json);
}
