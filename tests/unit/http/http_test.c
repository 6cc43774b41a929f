/* The HTTP client against a server that the test plays by hand. Most tests run twice: with a client that is
 * driven by hive_http_client_wait, and with one on an event loop. */

#include <errno.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "lib/serve.h"
#include "lib/unit.h"
#include "lib/wire.h"

#define TIMEOUT_MS 5000 /* of requests that end before */
#define DELAY_MS   150

/* ---- fixture ---- */

/* The response to the last request, and how many there were. */
struct outcome {
    int calls;
    struct hive_http_response response;
};

struct scene {
    uv_loop_t *loop; /* NULL: hive_http_client_wait drives the client */
    struct hive_http_client *client;
    int listening;
    uint16_t port;
    struct wire wire; /* the connection that was accepted last */
    char url[64];
    struct outcome outcome;
    /* The body of a stream, after how many pieces it is cancelled, and how long its owner works on each. */
    struct hive_buffer stream;
    int pieces, pieces_max, work_ms;
};

static void take_response(struct hive_http_response *response, void *context)
{
    struct outcome *outcome = context;
    hive_http_response_finish(&outcome->response);
    outcome->calls++;
    outcome->response = *response;
    response->body = (struct hive_buffer){0};
}

static struct scene *open_scene(uv_loop_t *loop)
{
    struct scene *scene = hive_calloc(1, sizeof *scene);
    scene->loop = loop;
    scene->client = loop ? hive_http_client_attach(loop) : hive_http_client_create();
    scene->listening = wire_listen(&scene->port, 128);
    scene->wire.socket = -1;
    snprintf(scene->url, sizeof scene->url, "http://127.0.0.1:%d/path?a=b", scene->port);
    return scene;
}

static struct scene *current;

BEFORE_EACH
{
    current = open_scene(NULL);
}

static void set_up_on_loop(void)
{
    static uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    current = open_scene(&loop);
}

/* Runs with a client that waits by itself, and again with one on an event loop. */
#define TEST_BOTH_WAYS(name)                                                                                 \
    static void name(struct scene *scene);                                                                   \
    TEST(name##_waiting)                                                                                     \
    {                                                                                                        \
        name(current);                                                                                       \
    }                                                                                                        \
    TEST_WITH(set_up_on_loop, name##_on_a_loop)                                                              \
    {                                                                                                        \
        name(current);                                                                                       \
    }                                                                                                        \
    static void name(struct scene *scene)

AFTER_EACH
{
    struct scene *scene = current;
    hive_http_client_destroy(scene->client);
    if (scene->loop) {
        uv_run(scene->loop, UV_RUN_NOWAIT);
        assert_int_equal(uv_loop_close(scene->loop), 0); /* no handle is left */
    }
    if (scene->listening >= 0)
        close(scene->listening);
    if (scene->wire.socket >= 0)
        wire_close(&scene->wire);
    hive_http_response_finish(&scene->outcome.response);
    hive_buffer_finish(&scene->stream);
    free(scene);
}

/* Drives the client until a request makes progress, `wait` (or NULL) is ready, or the time is over. */
static void drive(struct scene *scene, struct pollfd *wait, int timeout_ms)
{
    if (!scene->loop) {
        hive_http_client_wait(scene->client, wait, wait != NULL, timeout_ms);
        return;
    }
    struct pollfd waits[] = {{.fd = uv_backend_fd(scene->loop), .events = POLLIN}, {.fd = -1}};
    uv_update_time(scene->loop);
    int due_ms = uv_backend_timeout(scene->loop);
    if (wait)
        waits[1] = *wait;
    poll(waits, 2, due_ms >= 0 && due_ms < timeout_ms ? due_ms : timeout_ms);
    if (wait)
        wait->revents = waits[1].revents;
    uv_run(scene->loop, UV_RUN_NOWAIT);
}

static void drive_for(struct scene *scene, int ms)
{
    for (int64_t end_ms = hive_clock_monotonic_ms() + ms; hive_clock_monotonic_ms() < end_ms;)
        drive(scene, NULL, 10);
}

static void drive_to_the_end(struct scene *scene)
{
    while (hive_http_client_pending(scene->client))
        drive(scene, NULL, WIRE_TIMEOUT_MS);
}

static void start(struct scene *scene, const struct hive_http_request *request)
{
    struct hive_http_request with_url = *request;
    with_url.url = request->url ? request->url : scene->url;
    scene->outcome.calls = 0;
    hive_http_client_start(scene->client, &with_url, take_response, &scene->outcome);
}

/* START(scene, "GET", .timeout_ms = …): the fields of a struct hive_http_request. */
#define START(scene, verb, ...) start(scene, &(struct hive_http_request){.method = verb, __VA_ARGS__})
#define SEND(scene, verb)       START(scene, verb, .timeout_ms = TIMEOUT_MS)

static void await_readable(struct scene *scene, int descriptor)
{
    struct pollfd wait = {.fd = descriptor, .events = POLLIN};
    int64_t end_ms = hive_clock_monotonic_ms() + WIRE_TIMEOUT_MS;
    while (!wait.revents && hive_clock_monotonic_ms() < end_ms)
        drive(scene, &wait, WIRE_TIMEOUT_MS);
    assert_true(wait.revents & POLLIN);
}

/* The next request on the same connection. */
static struct wire_message receive_next(struct scene *scene)
{
    struct wire_message request;
    await_readable(scene, scene->wire.socket);
    assert_true(wire_receive(&scene->wire, &request));
    return request;
}

static struct wire_message receive(struct scene *scene)
{
    await_readable(scene, scene->listening);
    if (scene->wire.socket >= 0)
        wire_close(&scene->wire);
    wire_accept(&scene->wire, scene->listening);
    return receive_next(scene);
}

static void drop(struct wire_message request)
{
    wire_message_finish(&request);
}

static const struct hive_http_response *await_response(struct scene *scene)
{
    int64_t end_ms = hive_clock_monotonic_ms() + WIRE_TIMEOUT_MS;
    while (!scene->outcome.calls && hive_clock_monotonic_ms() < end_ms)
        drive(scene, NULL, WIRE_TIMEOUT_MS);
    assert_int_equal(scene->outcome.calls, 1);
    return &scene->outcome.response;
}

static void answer_ok(struct scene *scene)
{
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    assert_int_equal(await_response(scene)->status, 200);
    assert_string_equal(scene->outcome.response.body.data, "ok");
}

static void check_failure(struct scene *scene, int error_number, bool was_sent, const char *failure)
{
    const struct hive_http_response *response = await_response(scene);
    assert_int_equal(response->status, 0);
    assert_string_equal(response->failure, failure);
    assert_int_equal(response->error_number, error_number);
    assert_int_equal(response->was_sent, was_sent);
}

static bool is_connected(const struct scene *scene)
{
    return poll(&(struct pollfd){.fd = scene->listening, .events = POLLIN}, 1, 0) == 1;
}

/* ---- requests and answers ---- */

TEST_BOTH_WAYS(a_request_has_the_given_headers_and_body)
{
    setenv("http_proxy", "http://127.0.0.1:1", 1); /* proxies are ignored */
    setenv("all_proxy", "http://127.0.0.1:1", 1);
    START(scene, "PUT", .content_type = "application/json", .timeout_ms = TIMEOUT_MS,
          .headers = (const char *const[]){"If-Match: \"3\"", "X-A: b", NULL}, .body = "{\"a\":\0}",
          .body_bytes = 7);
    assert_int_equal(hive_http_client_pending(scene->client), 1);
    struct wire_message request = receive(scene);
    assert_int_equal(strncmp(request.head, "PUT /path?a=b HTTP/1.1\r\n", 24), 0);
    assert_true(wire_has_header(&request, "Content-Type", "application/json"));
    assert_true(wire_has_header(&request, "If-Match", "\"3\""));
    assert_true(wire_has_header(&request, "X-A", "b"));
    assert_false(wire_has_header_named(&request, "Authorization"));
    assert_false(wire_has_header_named(&request, "Expect"));
    assert_int_equal(request.body.size, 7);
    assert_memory_equal(request.body.data, "{\"a\":\0}", 7);
    drop(request);
    answer_ok(scene);
    assert_int_equal(hive_http_client_pending(scene->client), 0);
    unsetenv("http_proxy");
    unsetenv("all_proxy");
}

/* Another process may have taken the address. */
TEST_BOTH_WAYS(a_token_is_never_sent_and_must_have_signed_the_answer)
{
    START(scene, "PUT", .token = "5ecre7", .body = "x", .body_bytes = 1, .timeout_ms = TIMEOUT_MS);
    struct wire_message request = receive(scene);
    assert_true(wire_has_header_named(&request, "Authorization"));
    assert_null(strstr(request.head, "5ecre7"));
    drop(request);
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    check_failure(scene, -EACCES, true, "the answer does not come from a member of this cluster");
}

TEST_BOTH_WAYS(the_signed_target_is_sent_unchanged)
{
    snprintf(scene->url, sizeof scene->url, "http://127.0.0.1:%d/a%%2fb%%2F\xc3\xa9?c=%%aa", scene->port);
    START(scene, "PUT", .token = "5ecre7", .timeout_ms = TIMEOUT_MS);
    struct wire_message request = receive(scene);
    assert_non_null(strstr(request.head, "PUT /a%2fb%2F\xc3\xa9?c=%aa HTTP/1.1\r\n"));
    drop(request);
}

/* Returns when the client's system has acknowledged the end. */
static void end_connection(struct scene *scene)
{
    int unacknowledged = 1;
    assert_int_equal(shutdown(scene->wire.socket, SHUT_WR), 0);
    while (unacknowledged)
        assert_int_equal(ioctl(scene->wire.socket, TIOCOUTQ, &unacknowledged), 0);
}

TEST_BOTH_WAYS(no_write_is_sent_on_a_connection_that_has_just_ended)
{
    for (int i = 0; i < 2; i++) {
        START(scene, "PUT", .body = "x", .body_bytes = 1, .timeout_ms = TIMEOUT_MS);
        struct wire_message request = receive(scene);
        assert_string_equal(request.body.data, "x");
        drop(request);
        answer_ok(scene);
        end_connection(scene);
    }
    close(scene->listening);
    scene->listening = -1;
    SEND(scene, "PUT");
    check_failure(scene, -ECONNREFUSED, false, "connection refused");
}

TEST_BOTH_WAYS(each_method_has_the_right_body_on_one_connection)
{
    static const struct {
        const char *method, *body, *length;
    } cases[] = {{"GET", NULL, NULL}, {"DELETE", NULL, NULL}, {"POST", NULL, "0"},
                 {"PUT", "", "0"},    {"DELETE", "x", "1"},   {"GET", NULL, NULL}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        START(scene, cases[i].method, .body = cases[i].body,
              .body_bytes = cases[i].body ? strlen(cases[i].body) : 0, .timeout_ms = TIMEOUT_MS);
        struct wire_message request = i ? receive_next(scene) : receive(scene);
        assert_int_equal(strncmp(request.head, cases[i].method, strlen(cases[i].method)), 0);
        assert_int_equal(wire_has_header_named(&request, "Content-Length"), cases[i].length != NULL);
        assert_true(!cases[i].length || wire_has_header(&request, "Content-Length", cases[i].length));
        assert_false(wire_has_header_named(&request, "Content-Type"));
        drop(request);
        answer_ok(scene);
    }
    SEND(scene, "HEAD");
    drop(receive_next(scene));
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n");
    assert_int_equal(await_response(scene)->status, 200);
    assert_int_equal(scene->outcome.response.body.size, 0);
}

TEST_BOTH_WAYS(a_small_request_is_one_segment)
{
    char bytes[4096];
    START(scene, "POST", .body = "body", .body_bytes = 4, .timeout_ms = TIMEOUT_MS);
    await_readable(scene, scene->listening);
    wire_accept(&scene->wire, scene->listening);
    await_readable(scene, scene->wire.socket);
    ssize_t received = recv(scene->wire.socket, bytes, sizeof bytes, 0);
    assert_true(received > 8);
    assert_memory_equal(bytes + received - 8, "\r\n\r\nbody", 8);
}

TEST_BOTH_WAYS(headers_of_an_answer_are_copied)
{
    SEND(scene, "GET");
    drop(receive(scene));
    wire_send_text(&scene->wire,
                   "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/problem+json\r\nlocation: "
                   "http://b/\r\nETag: \"7\"\r\nRetry-After: 2\r\nTransfer-Encoding: chunked\r\n\r\n"
                   "2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
    const struct hive_http_response *response = await_response(scene);
    assert_int_equal(response->status, 503);
    assert_string_equal(response->content_type, "application/problem+json");
    assert_string_equal(response->location, "http://b/");
    assert_string_equal(response->etag, "\"7\"");
    assert_int_equal(response->retry_after_s, 2);
    assert_string_equal(response->body.data, "abc");
    assert_int_equal(response->error_number, 0);
    assert_in_range(response->round_trip_us, 1, WIRE_TIMEOUT_MS * 1000);

    SEND(scene, "GET");
    drop(receive_next(scene));
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nLocation: http://%01500d\r\n\r\n",
                   1);
    await_response(scene);
    assert_string_equal(response->content_type, "");
    assert_string_equal(response->location, ""); /* a part of it would be another address */
    assert_string_equal(response->etag, "");
    assert_int_equal(response->retry_after_s, -1);
}

/* ---- driving ---- */

TEST(a_wait_reports_descriptors_and_lasts_for_its_timeout)
{
    struct scene *scene = current;
    int pipes[2], other[2];
    assert_int_equal(pipe(pipes), 0);
    assert_int_equal(pipe(other), 0);
    struct pollfd waits[] = {{.fd = other[0], .events = POLLIN, .revents = POLLIN},
                             {.fd = pipes[0], .events = POLLIN},
                             {.fd = pipes[1], .events = POLLOUT},
                             {.fd = -1, .events = POLLIN}};
    int64_t start_ms = hive_clock_monotonic_ms();
    hive_http_client_wait(scene->client, waits, 1, 30);
    assert_true(hive_clock_monotonic_ms() - start_ms >= 29);
    assert_int_equal(waits[0].revents, 0);
    assert_int_equal(write(pipes[1], "x", 1), 1);
    hive_http_client_wait(scene->client, waits, 4, WIRE_TIMEOUT_MS);
    assert_int_equal(waits[0].revents, 0);
    assert_int_equal(waits[1].revents, POLLIN);
    assert_int_equal(waits[2].revents, POLLOUT);
    assert_int_equal(waits[3].revents, 0);
    close(other[1]);
    hive_http_client_wait(scene->client, waits, 1, WIRE_TIMEOUT_MS);
    assert_int_equal(waits[0].revents, POLLHUP);
    assert_true(hive_clock_monotonic_ms() - start_ms < WIRE_TIMEOUT_MS);
    close(other[0]);
    close(pipes[0]);
    close(pipes[1]);
}

static void *wake(void *client)
{
    usleep(20000);
    hive_http_client_wake(client);
    return NULL;
}

TEST(a_wake_ends_the_wait_before_or_during_it)
{
    struct scene *scene = current;
    pthread_t waker;
    int64_t start_ms = hive_clock_monotonic_ms();
    hive_http_client_wake(scene->client);
    hive_http_client_wait(scene->client, NULL, 0, WIRE_TIMEOUT_MS);
    pthread_create(&waker, NULL, wake, scene->client);
    hive_http_client_wait(scene->client, NULL, 0, WIRE_TIMEOUT_MS);
    pthread_join(waker, NULL);
    assert_true(hive_clock_monotonic_ms() - start_ms < WIRE_TIMEOUT_MS);
}

TEST_BOTH_WAYS(a_destroyed_client_drops_all_requests)
{
    SEND(scene, "GET");
    drop(receive(scene));
    START(scene, "GET", .timeout_ms = 60000, .delay_ms = 50000);
    START(scene, "GET", .timeout_ms = 60000, .delay_ms = INT64_MAX);
    drive(scene, NULL, 1);
    assert_int_equal(hive_http_client_pending(scene->client), 3);
    hive_http_client_destroy(scene->client);
    scene->client = NULL;
    assert_int_equal(scene->outcome.calls, 0);
    assert_true(wire_ends(&scene->wire));
}

static void forget_outcome(struct hive_http_response *response, void *context)
{
    struct scene *scene = context;
    assert_int_equal(response->error_number, -ETIMEDOUT);
    hive_http_client_forget(scene->client, &scene->outcome);
}

TEST_BOTH_WAYS(a_forgotten_request_continues_without_a_callback)
{
    SEND(scene, "GET");
    drop(receive(scene));
    hive_http_client_forget(scene->client, &scene->outcome);
    assert_int_equal(hive_http_client_pending(scene->client), 0);
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok");
    await_readable(scene, scene->wire.socket); /* the client has closed the connection */

    SEND(scene, "GET"); /* forgotten in the callback of another one */
    struct hive_http_request request = {.method = "GET", .url = scene->url, .timeout_ms = 20};
    hive_http_client_start(scene->client, &request, forget_outcome, scene);
    drive_to_the_end(scene);
    assert_int_equal(scene->outcome.calls, 0);
}

TEST_BOTH_WAYS(a_silent_server_delays_no_other)
{
    struct outcome silent[50] = {0};
    uint16_t port;
    char url[64];
    int listening = wire_listen(&port, 128);
    snprintf(url, sizeof url, "http://127.0.0.1:%d/", port);
    struct hive_http_request request = {.method = "GET", .url = url, .timeout_ms = 300};
    for (int i = 0; i < 50; i++)
        hive_http_client_start(scene->client, &request, take_response, &silent[i]);
    SEND(scene, "GET");
    drop(receive(scene));
    answer_ok(scene);
    assert_int_equal(hive_http_client_pending(scene->client), 50);
    drive_to_the_end(scene);
    for (int i = 0; i < 50; i++)
        assert_int_equal(silent[i].response.error_number, -ETIMEDOUT);
    close(listening);
}

static void serve(struct hive_request *request, void *context)
{
    (void)context;
    hive_request_reply(request, 200, "text/plain", "served", 6);
}

static const struct hive_route routes[] = {{"POST", "/", serve, HIVE_ACCESS_TOKEN, 100, "answers"}, {0}};

struct series {
    struct hive_http_client *client;
    const struct hive_http_request *request;
    int left, served;
};

static void start_next(struct hive_http_response *response, void *context)
{
    struct series *series = context;
    series->served += response->status == 200;
    if (series->left-- > 0)
        hive_http_client_start(series->client, series->request, start_next, series);
}

TEST_BOTH_WAYS(thousands_of_requests_can_be_started_from_callbacks)
{
    char url[64];
    struct hive_server *server = serve_start(routes, NULL, "secret", false);
    snprintf(url, sizeof url, "http://127.0.0.1:%d/", hive_server_port(server));
    struct hive_http_request request = {.method = "POST",
                                        .url = url,
                                        .token = "secret",
                                        .body = "x",
                                        .body_bytes = 1,
                                        .timeout_ms = WIRE_TIMEOUT_MS};
    struct series series = {.client = scene->client, .request = &request, .left = 2000};
    for (int i = 0; i < 100; i++)
        hive_http_client_start(scene->client, &request, start_next, &series);
    assert_int_equal(series.served, 0); /* no callback from a start */
    drive_to_the_end(scene);
    assert_int_equal(series.served, 2100);
    hive_server_destroy(server);
}

TEST(a_call_waits_for_the_answer_or_names_the_address)
{
    char url[64];
    struct hive_server *server = serve_start(routes, NULL, "secret", false);
    struct hive_http_request request = {
        .method = "POST", .url = url, .token = "secret", .timeout_ms = TIMEOUT_MS};
    struct hive_http_response response;
    struct hive_error error;
    snprintf(url, sizeof url, "http://127.0.0.1:%d/", hive_server_port(server));
    assert_int_equal(hive_http_call(&request, &response, &error), 0);
    assert_int_equal(response.status, 200);
    assert_string_equal(response.body.data, "served");
    hive_http_response_finish(&response);
    hive_server_destroy(server);
    assert_int_equal(hive_http_call(&request, &response, &error), -ECONNREFUSED);
    assert_non_null(strstr(error.message, url));
    assert_non_null(strstr(error.message, "connection refused"));
    request.unix_socket = "/no/such/socket";
    assert_int_equal(hive_http_call(&request, &response, &error), -ECONNREFUSED);
    assert_non_null(strstr(error.message, "/no/such/socket"));
}

/* ---- failures ---- */

TEST_BOTH_WAYS(timeouts_report_whether_the_request_was_sent)
{
    int64_t start_ms = hive_clock_monotonic_ms();
    START(scene, "POST", .timeout_ms = 100);
    drop(receive(scene));
    check_failure(scene, -ETIMEDOUT, true, "timed out after 100 ms");
    assert_in_range(hive_clock_monotonic_ms() - start_ms, 100, 2000);

    /* A socket whose queue is full accepts no connection. */
    uint16_t port;
    int full = wire_listen(&port, 0);
    struct wire first;
    wire_connect(&first, port);
    snprintf(scene->url, sizeof scene->url, "http://127.0.0.1:%d/", port);
    START(scene, "POST", .timeout_ms = 100);
    check_failure(scene, -ETIMEDOUT, false, "timed out after 100 ms");
    wire_close(&first);
    close(full);
}

TEST_BOTH_WAYS(broken_connections_and_invalid_answers_are_errors)
{
    static const struct {
        const char *answer;
        void (*end)(struct wire *wire);
        int error_number;
        const char *failure;
    } cases[] = {
        {"", wire_reset, -ECONNRESET, "connection reset"},
        {"", wire_close, -ECONNRESET, "connection closed without an answer"},
        {"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhal", wire_close, -ECONNRESET,
         "connection closed in the middle of the answer"},
        {"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n12345", NULL, -EIO,
         "the answer is larger than 4 bytes"},
        {"220 mail.example.com ready\r\n", NULL, -EIO, "not a valid HTTP response"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        START(scene, "POST", .response_bytes = 4, .timeout_ms = TIMEOUT_MS);
        drop(receive(scene));
        wire_send_text(&scene->wire, "%s", cases[i].answer);
        if (cases[i].end)
            cases[i].end(&scene->wire);
        check_failure(scene, cases[i].error_number, true, cases[i].failure);
    }
    START(scene, "GET", .url = "http://127.0.0.1:99999/", .timeout_ms = TIMEOUT_MS);
    check_failure(scene, -EIO, false, "not a valid URL");
    START(scene, "GET", .url = "file:///etc/passwd", .timeout_ms = TIMEOUT_MS);
    check_failure(scene, -EIO, false, "not a valid HTTP response");
    close(scene->listening);
    scene->listening = -1;
    SEND(scene, "POST");
    check_failure(scene, -ECONNREFUSED, false, "connection refused");
}

/* A kept connection that ends after the next request was sent: the server may have carried it out. */
static void break_kept_connection(struct scene *scene, const char *method)
{
    if (scene->wire.socket >= 0)
        wire_close(&scene->wire);
    SEND(scene, "GET");
    drop(receive(scene));
    answer_ok(scene);
    SEND(scene, method);
    drop(receive_next(scene));
    wire_close(&scene->wire);
}

TEST_BOTH_WAYS(only_reads_are_sent_again)
{
    static const char *const methods[] = {"POST", "PUT", "DELETE"};
    break_kept_connection(scene, "GET");
    drop(receive(scene));
    answer_ok(scene);
    for (int i = 0; i < 3; i++) {
        break_kept_connection(scene, methods[i]);
        check_failure(scene, -ECONNRESET, true, "connection closed without an answer");
        if (is_connected(scene)) { /* curl may connect again, but must not send the request */
            wire_accept(&scene->wire, scene->listening);
            drive(scene, NULL, 0);
            assert_true(wire_ends(&scene->wire));
        }
    }
    break_kept_connection(scene, "POST");
    close(scene->listening);
    scene->listening = -1;
    assert_int_equal(await_response(scene)->status, 0);
    assert_true(scene->outcome.response.was_sent); /* although the second connection was refused */
}

TEST_BOTH_WAYS(unix_sockets_work)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char directory[] = "/tmp/hive-client-XXXXXX";
    assert_non_null(mkdtemp(directory));
    snprintf(address.sun_path, sizeof address.sun_path, "%s/s", directory);
    struct hive_http_request request = {.method = "GET",
                                        .url = "http://localhost/x",
                                        .unix_socket = address.sun_path,
                                        .timeout_ms = TIMEOUT_MS};
    start(scene, &request);
    check_failure(scene, -ECONNREFUSED, false, "no such socket");
    close(scene->listening);
    scene->listening = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(scene->listening, (struct sockaddr *)&address, sizeof address), 0);
    start(scene, &request);
    check_failure(scene, -ECONNREFUSED, false, "connection refused");
    assert_int_equal(listen(scene->listening, 8), 0);
    start(scene, &request);
    drop(receive(scene));
    answer_ok(scene);
    unlink(address.sun_path);
    rmdir(directory);
}

/* ---- delayed requests ---- */

TEST_BOTH_WAYS(a_delayed_request_is_sent_later_with_the_same_deadline)
{
    int64_t start_ms = hive_clock_monotonic_ms();
    START(scene, "POST", .delay_ms = 1000, .timeout_ms = 2000);
    drop(receive(scene));
    assert_true(hive_clock_monotonic_ms() - start_ms >= 1000);
    check_failure(scene, -ETIMEDOUT, true, "timed out after 2000 ms");
    assert_in_range(hive_clock_monotonic_ms() - start_ms, 1995, 2995);
}

TEST_BOTH_WAYS(a_request_that_is_too_late_times_out_first)
{
    START(scene, "POST", .delay_ms = INT64_MAX, .timeout_ms = DELAY_MS);
    check_failure(scene, -ETIMEDOUT, true, "timed out after 150 ms");
    START(scene, "POST", .delay_ms = 3 * DELAY_MS, .timeout_ms = DELAY_MS);
    check_failure(scene, -ETIMEDOUT, true, "timed out after 150 ms");
    assert_int_equal(hive_http_client_pending(scene->client), 0);
    assert_false(is_connected(scene));
    drop(receive(scene)); /* only the second one is ever sent */
    wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    drive_for(scene, 100);
    assert_int_equal(scene->outcome.calls, 1);
    assert_false(is_connected(scene));
}

TEST_BOTH_WAYS(a_simulated_network_applies_to_all_requests)
{
    struct faults *faults = faults_create("127.0.0.1:8080", true);
    struct faults_pace pace;
    char rules[128];
    hive_log_configure(HIVE_LOG_ERROR, HIVE_LOG_TEXT);
    snprintf(rules, sizeof rules, "{\"rules\":[{\"to\":\"127.0.0.1:%d\",\"cut\":true}]}", scene->port);
    assert_int_equal(faults_set(faults, rules, strlen(rules), &pace, NULL), 0);
    faults_attach(faults, scene->client);
    START(scene, "POST", .timeout_ms = DELAY_MS);
    check_failure(scene, -ETIMEDOUT, true, "timed out after 150 ms");
    assert_false(is_connected(scene));

    assert_int_equal(faults_set(faults, "{\"rules\":[]}", 12, &pace, NULL), 0);
    START(scene, "POST", .headers = (const char *const[]){"X-Own: 1", NULL}, .timeout_ms = TIMEOUT_MS);
    struct wire_message request = receive(scene);
    assert_true(wire_has_header(&request, "Hive-Node", "127.0.0.1:8080"));
    assert_true(wire_has_header(&request, "X-Own", "1"));
    drop(request);
    answer_ok(scene);
    faults_destroy(faults);
}

/* ---- streams ---- */

static const char stream_head[] =
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Type: text/event-stream\r\n\r\n";

static bool take_piece(const void *data, size_t bytes, void *context)
{
    struct scene *scene = (struct scene *)((char *)context - offsetof(struct scene, outcome));
    hive_buffer_append(&scene->stream, data, bytes);
    poll(NULL, 0, scene->work_ms);
    return ++scene->pieces != scene->pieces_max;
}

static void start_stream(struct scene *scene, int64_t timeout_ms, int64_t idle_timeout_ms)
{
    START(scene, "GET", .timeout_ms = timeout_ms, .idle_timeout_ms = idle_timeout_ms, .response_bytes = 4,
          .piece = take_piece);
    drop(receive(scene));
}

static void await_stream(struct scene *scene, const char *text)
{
    int64_t end_ms = hive_clock_monotonic_ms() + WIRE_TIMEOUT_MS;
    while ((!scene->stream.data || strcmp(scene->stream.data, text)) && hive_clock_monotonic_ms() < end_ms)
        drive(scene, NULL, 10);
    assert_string_equal(scene->stream.data ? scene->stream.data : "", text);
}

TEST_BOTH_WAYS(pieces_arrive_at_once_and_the_end_after_them)
{
    start_stream(scene, 0, WIRE_TIMEOUT_MS);
    wire_send_text(&scene->wire, "%s5\r\nfirst\r\n", stream_head);
    await_stream(scene, "first");
    assert_int_equal(scene->outcome.calls, 0);
    wire_send_text(&scene->wire, "7\r\n second\r\n");
    await_stream(scene, "first second");
    wire_send_text(&scene->wire, "0\r\n\r\n");
    assert_int_equal(await_response(scene)->status, 200);
    assert_int_equal(scene->outcome.response.body.size, 0);
    assert_string_equal(scene->outcome.response.content_type, "text/event-stream");

    START(scene, "GET", .idle_timeout_ms = WIRE_TIMEOUT_MS, .piece = take_piece);
    drop(receive_next(scene));
    wire_send_text(&scene->wire, "HTTP/1.1 503 Busy\r\nContent-Length: 4\r\n\r\nwhy?");
    assert_int_equal(await_response(scene)->status, 503); /* only successful answers are streams */
    assert_string_equal(scene->outcome.response.body.data, "why?");
    assert_int_equal(scene->pieces, 2);
}

TEST_BOTH_WAYS(a_stream_can_be_cut_or_cancelled)
{
    start_stream(scene, 0, WIRE_TIMEOUT_MS);
    wire_send_text(&scene->wire, "%s5\r\nfirst\r\n", stream_head);
    await_stream(scene, "first");
    wire_close(&scene->wire);
    assert_int_equal(await_response(scene)->status, 0);
    assert_int_equal(scene->outcome.response.error_number, -ECONNRESET);
    scene->pieces_max = 2;
    start_stream(scene, 0, WIRE_TIMEOUT_MS);
    wire_send_text(&scene->wire, "%s5\r\nfirst\r\n", stream_head);
    check_failure(scene, -ECANCELED, true, "cancelled");
    assert_int_equal(scene->pieces, 2);
}

TEST_BOTH_WAYS(only_silence_ends_a_stream_without_a_timeout)
{
    start_stream(scene, 0, 400);
    wire_send_text(&scene->wire, "%s", stream_head);
    for (int i = 0; i < 8; i++) { /* in total, longer than the idle timeout */
        drive_for(scene, 100);
        wire_send_text(&scene->wire, "1\r\n%d\r\n", i);
    }
    await_stream(scene, "01234567");
    int64_t silent_ms = hive_clock_monotonic_ms();
    check_failure(scene, -ETIMEDOUT, true, "no data for 400 ms");
    assert_in_range(hive_clock_monotonic_ms() - silent_ms, 300, 5000);
    start_stream(scene, 0, 100);
    check_failure(scene, -ETIMEDOUT, true, "no data for 100 ms"); /* also before the answer */
    start_stream(scene, 100, WIRE_TIMEOUT_MS);
    wire_send_text(&scene->wire, "%s5\r\nfirst\r\n", stream_head);
    check_failure(scene, -ETIMEDOUT, true, "timed out after 100 ms");
}

TEST_BOTH_WAYS(answers_have_a_limit_in_bytes_together)
{
    enum { PART = 2 * HIVE_SMALL_BODY_BYTES };
    hive_http_client_limit_bytes(scene->client, 3 * PART); /* half of it without a token */
    for (int i = 0; i < 2; i++) {                          /* one that has ended does not count */
        START(scene, "GET", .timeout_ms = WIRE_TIMEOUT_MS);
        drop(receive(scene));
        wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%0*d",
                       PART, PART, 0);
        assert_int_equal(await_response(scene)->status, 200);
    }
    struct wire wires[2];
    for (int i = 0; i < 2; i++) { /* each lacks its last byte */
        START(scene, "GET", .timeout_ms = WIRE_TIMEOUT_MS);
        drop(receive(scene));
        wire_send_text(&scene->wire, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%0*d", PART + 1, PART, 0);
        wires[i] = scene->wire;
        scene->wire = (struct wire){.socket = -1};
    }
    check_failure(scene, -ENOBUFS, true, "too many large answers are being received");
    assert_int_equal(hive_http_client_pending(scene->client), 1);
    hive_http_client_forget(scene->client, &scene->outcome);
    for (int i = 0; i < 2; i++)
        wire_close(&wires[i]);
}

TEST_BOTH_WAYS(an_endless_error_does_not_keep_a_stream_open)
{
    START(scene, "GET", .idle_timeout_ms = 300, .piece = take_piece);
    drop(receive(scene));
    wire_send_text(&scene->wire, "HTTP/1.1 503 Busy\r\n\r\n");
    for (int i = 0; i < 40 && !scene->outcome.calls; i++) {
        wire_send_text(&scene->wire, " ");
        drive_for(scene, 50);
    }
    assert_int_equal(scene->outcome.calls, 1);
    assert_int_equal(scene->outcome.response.error_number, -ETIMEDOUT);
}

TEST_BOTH_WAYS(the_work_of_its_owner_is_no_silence_of_a_stream)
{
    scene->work_ms = 300;
    start_stream(scene, 0, 200);
    wire_send_text(&scene->wire, "%s5\r\nfirst\r\n", stream_head);
    await_stream(scene, "first");
    wire_send_text(&scene->wire, "7\r\n second\r\n0\r\n\r\n");
    assert_int_equal(await_response(scene)->status, 200);
    assert_string_equal(scene->stream.data, "first second");
}
