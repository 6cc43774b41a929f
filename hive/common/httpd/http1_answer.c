/* Sends answers with libmicrohttpd: bytes, streams, and connections that change to another protocol.
 *
 * To resume one connection, libmicrohttpd visits all that are suspended. So parked streams stay suspended,
 * and their chunks are written to the socket here as long as it has room. libmicrohttpd has no unsent data
 * then, since it asks for a chunk only after it has sent the last one. */
#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <strings.h>
#include <sys/socket.h>

#include "hive/log.h"
#include "hive/memory.h"
#include "httpd/http1_parts.h"

/* The block size for streams of known length. Other streams are read into the connection's own memory. */
#define BLOCK_BYTES (64 * 1024)
/* The block size for streams of unknown length. It is only used for clients of HTTP/1.0. */
#define SMALL_BLOCK_BYTES 128
/* How much of a parked stream is sent in one turn. A writable socket has room for a chunk of this size. */
#define CHUNKS_AT_ONCE 8
#define CHUNK_BYTES    2048

/* ---- streams ---- */

/* Makes libmicrohttpd free the connection of a stream soon, and returns `result`, with which read_stream
 * closes the connection. If a connection is closed in that callback, libmicrohttpd 0.9.75 frees it only after
 * its timeout. But in each run it checks all connections with an individual timeout, and frees the closed
 * ones. */
static ssize_t close_stream(const struct hive_request *request, ssize_t result)
{
    MHD_set_connection_option(request->connection->handle, MHD_CONNECTION_OPTION_TIMEOUT, 1U);
    server_run_soon(request->server);
    return result;
}

static ssize_t read_stream(void *context, uint64_t position, char *data, size_t bytes)
{
    struct hive_request *request = context;
    /* With chunks, the client can detect the end without the connection being closed. */
    bool is_chunked = stream_length(request->stream) == HIVE_STREAM_OPEN_ENDED && !request->is_old;
    request->server->http1->was_called = true;
    ssize_t count = stream_read(request->stream, data, bytes, is_chunked && position > 0);
    if (count >= 0)
        return count;
    if (count != HIVE_STREAM_END)
        return close_stream(request, MHD_CONTENT_READER_END_WITH_ERROR);
    return is_chunked ? MHD_CONTENT_READER_END_OF_STREAM
                      : close_stream(request, MHD_CONTENT_READER_END_OF_STREAM);
}

static bool send_chunk(int socket, char *data, size_t bytes)
{
    char head[24], tail[] = "\r\n";
    size_t head_bytes = (size_t)snprintf(head, sizeof head, "%zX\r\n", bytes);
    struct iovec parts[] = {{head, head_bytes}, {data, bytes}, {tail, 2}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 3};
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)(head_bytes + bytes + 2);
}

/* Writes the new data of a woken stream directly to the socket, and parks the stream again. Resumes the
 * connection instead, so that libmicrohttpd takes over, if the stream ends, has much data, or has a slow
 * client. */
void http1_serve_woken(struct connection *connection)
{
    struct hive_stream *stream = connection->request->stream;
    struct pollfd room = {.fd = connection->socket, .events = POLLOUT};
    char data[CHUNK_BYTES];
    assert(connection->is_suspended);
    for (int i = 0; i < CHUNKS_AT_ONCE && poll(&room, 1, 0) > 0; i++) {
        ssize_t count = stream_read_woken(stream, data, sizeof data);
        if (count == HIVE_STREAM_WAIT)
            return;
        if (count > 0 && !send_chunk(connection->socket, data, (size_t)count))
            count = HIVE_STREAM_BROKEN;
        if (count < 0) {
            stream_set_end(stream, count);
            break;
        }
    }
    connection_resume(connection);
}

/* ---- upgrades ---- */

struct hive_upgrade {
    struct hive_request *request;
    /* The caller's callback, or NULL after it was called. */
    hive_upgraded *upgraded;
    void *context;
    struct MHD_UpgradeResponseHandle *handle;
};

/* Passes the socket to the callback of hive_request_upgrade, once the 101 answer has been sent. */
static void hand_over(void *context, struct MHD_Connection *handle, void *request, const char *early,
                      size_t bytes, MHD_socket socket, struct MHD_UpgradeResponseHandle *upgrade_handle)
{
    struct hive_upgrade *upgrade = context;
    struct hive_server *server = upgrade->request->server;
    hive_upgraded *upgraded = upgrade->upgraded;
    int one = 1;
    (void)handle;
    (void)request;
    upgrade->upgraded = NULL;
    upgrade->handle = upgrade_handle;
    if (server->is_ending) {
        upgraded(NULL, -1, NULL, 0, upgrade->context);
        hive_upgrade_close(upgrade);
        return;
    }
    connection_enter(upgrade->request->connection, CONNECTION_UPGRADED);
    if (server->port) /* libmicrohttpd has reset this option */
        setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    upgraded(upgrade, socket, early, bytes, upgrade->context);
}

void hive_request_upgrade(struct hive_request *request, const char *protocol, hive_upgraded *upgraded,
                          void *context)
{
    const char *wanted = request_header(request, MHD_HTTP_HEADER_UPGRADE);
    struct hive_upgrade *upgrade = hive_calloc(1, sizeof *upgrade);
    *upgrade = (struct hive_upgrade){.request = request, .upgraded = upgraded, .context = context};
    request->upgrade = upgrade;
    hive_request_set_header(request, MHD_HTTP_HEADER_UPGRADE, protocol);
    if (request->is_old || !wanted || strcasecmp(wanted, protocol) != 0) {
        hive_request_reply_problem(request, MHD_HTTP_UPGRADE_REQUIRED, "upgrade-required",
                                   "this resource needs HTTP/1.1 and the header Upgrade: %s", protocol);
        return;
    }
    access_sign_answer(request, MHD_HTTP_SWITCHING_PROTOCOLS, "", 0);
    response_publish(request, MHD_HTTP_SWITCHING_PROTOCOLS, NULL);
}

int hive_upgrade_transport(const struct hive_upgrade *upgrade)
{
    return upgrade->request->connection->transport;
}

void hive_upgrade_close(struct hive_upgrade *upgrade)
{
    struct connection *connection = upgrade->request->connection;
    connection_enter(connection, CONNECTION_CLOSING);
    MHD_upgrade_action(upgrade->handle, MHD_UPGRADE_ACTION_CLOSE);
    server_run_soon(connection->server);
}

void upgrade_destroy(struct hive_upgrade *upgrade)
{
    if (upgrade && upgrade->upgraded)
        upgrade->upgraded(NULL, -1, NULL, 0, upgrade->context);
    free(upgrade);
}

/* ---- sending ---- */

static struct MHD_Response *create_response(struct hive_request *request)
{
    if (request->status == MHD_HTTP_SWITCHING_PROTOCOLS && request->upgrade)
        return MHD_create_response_for_upgrade(hand_over, request->upgrade);
    if (!request->stream) {
        char *body = request->answer;
        request->answer = NULL;
        return MHD_create_response_from_buffer(request->answer_bytes, body, MHD_RESPMEM_MUST_FREE);
    }
    uint64_t bytes = stream_length(request->stream);
    if (bytes != HIVE_STREAM_OPEN_ENDED)
        return MHD_create_response_from_callback(bytes, BLOCK_BYTES, read_stream, request, NULL);
    /* For HEAD, libmicrohttpd sends the last chunk although there is no body. The client would
     * read it as the next answer. */
    if (strcmp(request->method, MHD_HTTP_METHOD_HEAD) == 0)
        hive_request_set_header(request, MHD_HTTP_HEADER_CONNECTION, "close");
    return MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, SMALL_BLOCK_BYTES, read_stream, request, NULL);
}

static void add_headers(const struct hive_request *request, struct MHD_Response *response)
{
    for (size_t at = 0; at < request->headers.size;) {
        const char *name = request->headers.data + at;
        const char *value = name + strlen(name) + 1;
        /* libmicrohttpd rejects line breaks, so a value from a request cannot add a header. */
        if (MHD_add_response_header(response, name, value) == MHD_NO)
            hive_log_warning("left out an invalid response header", LOG_S("name", name));
        at = (size_t)(value - request->headers.data) + strlen(value) + 1;
    }
}

bool http1_send(struct hive_request *request)
{
    struct MHD_Response *response = create_response(request);
    if (!response) {
        fprintf(stderr, "hive: out of memory (an answer): aborting\n");
        abort();
    }
    add_headers(request, response);
    /* At the limit of connections, the connection is closed after this answer. One that carries request after
     * request is never idle, so it would never make room for others. */
    const struct connections *connections = &request->server->connections;
    if (connections_count(connections) >= connections->limit && !request->upgrade &&
        !(request->is_admitted && request_is_trusted(request)))
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    enum MHD_Result result = MHD_queue_response(request->connection->handle, request->status, response);
    MHD_destroy_response(response);
    return result == MHD_YES;
}
