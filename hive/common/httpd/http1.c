/* Passes the connections and requests of libmicrohttpd to the server.
 *
 * libmicrohttpd's own threads are not used, for three reasons. A caller can run its server and
 * everything else on one loop. In version 0.9.75, a thread that receives exactly 128 events at once
 * waits for more before it handles them. And libmicrohttpd does not notice if the client of a
 * suspended connection disconnects.
 *
 * libmicrohttpd calls on_request once for the head, once for each piece of the body, once at the end, and
 * again whenever it runs until there is an answer. */
#include <limits.h>
#include <sys/socket.h>

#include "hive/log.h"
#include "hive/memory.h"
#include "httpd/http1_parts.h"
#include "httpd/request_head.h"

/* If one line of a chunked body fills its buffer, libmicrohttpd cannot go on, but wants to run again at once
 * until the connection times out. So after IDLE_RUNS runs without a callback, each further run waits for
 * RERUN_MS. A long head needs a few dozen runs, since the buffer grows in small steps. */
#define IDLE_RUNS 200
#define RERUN_MS  5

struct newcomer {
    LIST_ENTRY(newcomer) link;
    struct connection *connection;
};

/* ---- requests ---- */

/* Writes a 414 answer directly to the socket, and closes the connection. This must happen before
 * libmicrohttpd parses the query: if the parameters exceed its memory, it neither answers nor calls
 * on_request. */
static void refuse_target(struct hive_request *request)
{
    char *answer =
        hive_format("HTTP/1.1 414 URI Too Long\r\nConnection: close\r\n"
                    "Content-Type: application/problem+json\r\n\r\n"
                    "{\"type\":\"https://hive.invalid/problems/uri-too-long\","
                    "\"title\":\"URI Too Long\",\"status\":414,\"detail\":\"" REQUEST_HEAD_TOO_LONG "\"}",
                    HIVE_TARGET_BYTES, HIVE_PARAMETERS);
    if (send(request->connection->socket, answer, strlen(answer), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        hive_log_debug("connection closed without a response");
    free(answer);
    connection_close(request->connection);
}

/* Creates a request as soon as libmicrohttpd has read the request line, and refuses a target that is too
 * long. */
static void *on_target(void *context, const char *target, struct MHD_Connection *handle)
{
    struct hive_request *request =
        request_create(MHD_get_connection_info(handle, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context);
    (void)context;
    request_set_target(request, target);
    if (target && strchr(target, '?') && hive_request_target_is_too_long(target))
        refuse_target(request);
    return request;
}

/* Rejects a body that is too large with a 413, and returns MHD_NO so that the connection is closed.
 * libmicrohttpd accepts no answer in the middle of a body, so this answer is written directly to the
 * socket. */
static enum MHD_Result cut_off(const struct hive_request *request)
{
    static const char problem[] =
        "{\"type\":\"" HIVE_PROBLEM_URI "payload-too-large\",\"title\":\"Content Too "
        "Large\",\"status\":413,\"detail\":\"the body is too large\"}";
    char *answer = hive_format("HTTP/1.1 413 Content Too Large\r\nConnection: close\r\n"
                               "Content-Type: application/problem+json\r\nContent-Length: %zu\r\n\r\n%s",
                               strlen(problem), problem);
    if (send(request->connection->socket, answer, strlen(answer), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        hive_log_debug("connection closed without a response");
    free(answer);
    return MHD_NO;
}

static enum MHD_Result on_request(void *context, struct MHD_Connection *handle, const char *url,
                                  const char *method, const char *version, const char *upload_data,
                                  size_t *upload_bytes, void **request_place)
{
    struct hive_request *request = *request_place;
    size_t bytes = *upload_bytes;
    (void)context, (void)handle, (void)url;
    if (connection_is_held(request->connection))
        return MHD_YES;
    request->server->http1->was_called = true;
    if (request->connection->phase == CONNECTION_CLOSING)
        return MHD_NO; /* libmicrohttpd had read the request before, but it was refused or cut off */
    *upload_bytes = 0;
    if (!request->method) {
        request->version = version;
        request->is_old = strcmp(version, MHD_HTTP_VERSION_1_0) == 0;
        return request_begin(request, method) ? MHD_YES : MHD_NO;
    }
    if (bytes)
        return request_receive(request, upload_data, bytes) ? MHD_YES : cut_off(request);
    return request_continue(request) ? MHD_YES : MHD_NO;
}

static enum MHD_Result keep_header(void *kept, enum MHD_ValueKind kind, const char *name, const char *value)
{
    (void)kind;
    hive_buffer_append(kept, name, strlen(name) + 1);
    hive_buffer_append(kept, value ? value : "", value ? strlen(value) + 1 : 1);
    return MHD_YES;
}

/* Ends a request. If a handler still has the request, its headers are copied first. */
static void end_request(struct hive_request *request)
{
    if (request_is_with_handler(request)) /* the headers are in libmicrohttpd's memory */
        MHD_get_connection_values(request->connection->handle, MHD_HEADER_KIND, keep_header, &request->kept);
    request_end(request);
}

static void on_completed(void *context, struct MHD_Connection *handle, void **request_place,
                         enum MHD_RequestTerminationCode code)
{
    struct hive_request *request = *request_place;
    (void)context, (void)handle, (void)code;
    if (!request)
        return;
    request->server->http1->was_called = true;
    *request_place = NULL;
    end_request(request);
}

static const char *find_header(const struct hive_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection->handle, MHD_HEADER_KIND, name);
}

/* ---- connections ---- */

static void suspend(struct connection *connection)
{
    if (!connection->is_suspended)
        MHD_suspend_connection(connection->handle);
}

static void resume(struct connection *connection)
{
    if (connection->is_suspended)
        MHD_resume_connection(connection->handle);
}

/* Closes a connection by shutting down its socket. libmicrohttpd has no function to close a connection, but
 * finds the end of the stream in its next run. */
static void shut_down(struct connection *connection)
{
    shutdown(connection->socket, SHUT_RDWR);
}

static uint64_t moved_bytes(const struct connection *connection)
{
    return connection_moved_bytes(connection->transport);
}

static const struct protocol protocol = {
    .check_head = http1_check_head,
    .check_trailers = http1_check_trailers,
    .header = find_header,
    .send = http1_send,
    .suspend = suspend,
    .resume = resume,
    .close = shut_down,
    .serve_woken = http1_serve_woken,
    .moved_bytes = moved_bytes,
};

/* Removes the connection with this socket from the list of newcomers and returns it, or NULL if the list has
 * no such connection. */
static struct connection *take_newcomer(struct http1 *http1, int socket)
{
    struct newcomer *newcomer;
    LIST_FOREACH(newcomer, &http1->newcomers, link) {
        struct connection *connection = newcomer->connection;
        if (connection->socket != socket)
            continue;
        LIST_REMOVE(newcomer, link);
        free(newcomer);
        return connection;
    }
    return NULL;
}

void http1_take(struct connection *connection)
{
    struct http1 *http1 = connection->server->http1;
    struct sockaddr_storage address = {.ss_family = AF_UNIX}; /* with TLS, the socket has no TCP options */
    socklen_t bytes = connection->tls ? sizeof address.ss_family : sizeof address;
    struct newcomer *newcomer = hive_malloc(sizeof *newcomer);
    int socket = connection->socket;
    if (!connection->tls)
        getpeername(socket, (struct sockaddr *)&address, &bytes);
    connection->protocol = &protocol;
    newcomer->connection = connection;
    LIST_INSERT_HEAD(&http1->newcomers, newcomer, link);
    /* MHD_add_connection closes the socket if it fails. */
    if (MHD_add_connection(http1->daemon, socket, (struct sockaddr *)&address, bytes) != MHD_YES &&
        take_newcomer(http1, socket))
        connection_destroy(connection);
}

static void on_connection(void *context, struct MHD_Connection *handle, void **place,
                          enum MHD_ConnectionNotificationCode code)
{
    struct http1 *http1 = context;
    struct connection *connection = *place;
    http1->was_called = true;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        int socket = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
        *place = connection = take_newcomer(http1, socket);
        connection->handle = handle;
        return;
    }
    /* libmicrohttpd does not report the end of a request whose parameters have exceeded its memory. */
    if (connection->request)
        end_request(connection->request);
    connection_destroy(connection);
}

/* ---- the daemon ---- */

void http1_run(struct hive_server *server)
{
    struct http1 *http1 = server->http1;
    MHD_UNSIGNED_LONG_LONG pending_ms;
    http1->was_called = false;
    MHD_run(http1->daemon);
    streams_send_woken(server);
    /* libmicrohttpd always wants to run again at once while a handler holds a connection. That would keep a
     * processor busy, so in that case it runs again only if it has made progress. */
    bool is_holding = server->connections.counts[CONNECTION_HANDLED] > 0;
    bool wants_to_run = (http1->was_called || !is_holding) &&
                        MHD_get_timeout(http1->daemon, &pending_ms) == MHD_YES && pending_ms == 0;
    http1->idle_runs = wants_to_run ? http1->idle_runs + !http1->was_called : 0;
    if (http1->idle_runs > IDLE_RUNS && !http1->was_called)
        server->rerun_ms = server_now_ms(server) + RERUN_MS;
    else if (wants_to_run)
        server_run_soon(server);
}

static void log_message(void *context, const char *format, va_list arguments)
{
    char text[512], *message = text;
    (void)context;
    vsnprintf(text, sizeof text, format, arguments);
    text[strcspn(text, "\n")] = '\0';
    hive_log_debug("http server", LOG_S("message", message));
}

/* Leaves the percent escapes of a target as they are, because target_init decodes them. If newer versions of
 * libmicrohttpd decode a target, they refuse some targets themselves, and with an HTML page. */
static size_t keep_escapes(void *context, struct MHD_Connection *handle, char *text)
{
    (void)context, (void)handle;
    return strlen(text);
}

static struct MHD_Daemon *start_daemon(struct http1 *http1)
{
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE | MHD_USE_NO_LISTEN_SOCKET |
                     MHD_USE_ERROR_LOG;
    return MHD_start_daemon(flags, 0, NULL, NULL, on_request, NULL,                            //
                            MHD_OPTION_EXTERNAL_LOGGER, log_message, NULL,                     //
                            MHD_OPTION_URI_LOG_CALLBACK, on_target, NULL,                      //
                            MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL,                   //
                            MHD_OPTION_NOTIFY_CONNECTION, on_connection, http1,                //
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HIVE_CONNECTION_BYTES, //
                            MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, NULL,                  //
                            MHD_OPTION_STRICT_FOR_CLIENT, (int)!http1->compares_positions,     //
                            /* connections.c limits and times them. */                         //
                            MHD_OPTION_CONNECTION_LIMIT, UINT_MAX,                             //
                            MHD_OPTION_CONNECTION_TIMEOUT, 0U,                                 //
                            MHD_OPTION_END);
}

struct http1 *http1_start(void)
{
    struct http1 *http1 = hive_calloc(1, sizeof *http1);
    http1->compares_positions = MHD_get_version()[0] == '0';
    http1->daemon = start_daemon(http1);
    if (http1->daemon)
        return http1;
    free(http1);
    return NULL;
}

int http1_descriptor(const struct http1 *http1)
{
    return MHD_get_daemon_info(http1->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
}

void http1_stop(struct http1 *http1)
{
    MHD_stop_daemon(http1->daemon); /* closes the sockets of newcomers, too */
    while (!LIST_EMPTY(&http1->newcomers))
        connection_destroy(take_newcomer(http1, LIST_FIRST(&http1->newcomers)->connection->socket));
    free(http1);
}

const char *http1_reason_phrase(unsigned status)
{
    return MHD_get_reason_phrase_for(status);
}
