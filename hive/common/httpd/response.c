/* Answers: bytes, JSON, RFC 9457 problem documents, streams, and connections that change to another protocol.
 *
 * libmicrohttpd calls read_stream when the socket can take data. If the source has none, the connection must
 * be suspended, otherwise libmicrohttpd would call again at once. hive_stream_wake resumes it. A wake-up from
 * within the source is remembered, because the connection is not suspended yet. Wake-ups from other threads
 * arrive through the mailbox, which never delivers them at that moment.
 *
 * To resume one connection, libmicrohttpd visits all that are suspended, and exempt streams can be thousands.
 * So these are parked: they stay suspended, and their chunks are written to the socket here as long as it has
 * room. libmicrohttpd has no unsent data then, since it asks for a chunk only after it has sent the last one.
 *
 * Sources may call hive_stream_wake while they hold their own locks, so no lock is held
 * here when a source is called. */
#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdarg.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "httpd/request.h"

/* Block size of streams of known length. Others are read into the connection's own memory. */
#define BLOCK_BYTES (64 * 1024)
/* Block size of the others. It is only used for clients of HTTP/1.0. */
#define SMALL_BLOCK_BYTES 128
/* Limits for parked streams in one turn, so that heartbeats are not delayed. A writable socket has room for
 * such a chunk. */
#define WOKEN_AT_ONCE  256
#define WOKEN_NS       ((uint64_t)5 * 1000 * 1000)
#define CHUNKS_AT_ONCE 8
#define CHUNK_BYTES    2048
/* Streams are polled in this many groups per interval, which saves turns of the loop. */
#define POLL_GROUPS 10

void hive_request_set_header(struct hive_request *request, const char *name, const char *value)
{
    hive_buffer_append(&request->headers, name, strlen(name) + 1);
    hive_buffer_append(&request->headers, value, strlen(value) + 1);
}

void response_add_headers(struct hive_request *request)
{
    for (size_t at = 0; at < request->headers.size;) {
        const char *name = request->headers.data + at;
        const char *value = name + strlen(name) + 1;
        /* libmicrohttpd rejects line breaks, so a value from a request cannot add a header. */
        if (MHD_add_response_header(request->response, name, value) == MHD_NO)
            hive_log_warning("left out an invalid response header", LOG_S("name", name));
        at = (size_t)(value - request->headers.data) + strlen(value) + 1;
    }
}

/* Adds the headers, and answers the request. */
static void reply(struct hive_request *request, unsigned status, const char *content_type,
                  struct MHD_Response *response)
{
    if (!response) {
        fprintf(stderr, "hive: out of memory (an answer): aborting\n");
        abort();
    }
    if (content_type)
        hive_request_set_header(request, MHD_HTTP_HEADER_CONTENT_TYPE, content_type);
    /* Not every GET of a web page can be recognized (request_head.c). The page must not get the answer. */
    if (strcmp(request->method, MHD_HTTP_METHOD_GET) == 0 ||
        strcmp(request->method, MHD_HTTP_METHOD_HEAD) == 0) {
        hive_request_set_header(request, "Cross-Origin-Resource-Policy", "same-origin");
        hive_request_set_header(request, "X-Frame-Options", "DENY");
    }
    request_publish(request, status, response);
}

static void reply_bytes(struct hive_request *request, unsigned status, const char *content_type, void *body,
                        size_t bytes)
{
    access_sign_answer(request, status, body ? body : "", bytes);
    struct hive_cipher *cipher = bytes > 0 ? access_encrypt_answer(request) : NULL;
    if (cipher) {
        struct hive_buffer encrypted = {0};
        hive_cipher_encrypt(cipher, body, bytes, &encrypted);
        hive_cipher_destroy(cipher);
        free(body);
        bytes = encrypted.size;
        body = hive_buffer_take(&encrypted);
    }
    request->answer_bytes = bytes;
    reply(request, status, content_type, MHD_create_response_from_buffer(bytes, body, MHD_RESPMEM_MUST_FREE));
}

void hive_request_reply(struct hive_request *request, unsigned status, const char *content_type,
                        const void *body, size_t bytes)
{
    reply_bytes(request, status, content_type, hive_memdup(body, bytes), bytes);
}

void hive_request_reply_json(struct hive_request *request, unsigned status, struct hive_buffer *json)
{
    size_t bytes = json->size;
    reply_bytes(request, status, "application/json", hive_buffer_take(json), bytes);
}

void hive_request_reply_problem(struct hive_request *request, unsigned status, const char *type,
                                const char *detail, ...)
{
    struct hive_buffer text = {0}, json = {0};
    va_list arguments;
    va_start(arguments, detail);
    hive_buffer_vformat(&text, detail, arguments);
    va_end(arguments);
    hive_buffer_format(
        &json, "{\"type\":\"" HIVE_PROBLEM_URI "%s\",\"title\":\"%s\",\"status\":%u,\"detail\":", type,
        MHD_get_reason_phrase_for(status), status);
    hive_json_append_string(&json, text.data, text.size);
    hive_buffer_append_text(&json, "}");
    hive_buffer_finish(&text);
    size_t bytes = json.size;
    reply_bytes(request, status, "application/problem+json", hive_buffer_take(&json), bytes);
}

/* ---- streams ---- */

struct hive_stream {
    struct hive_request *request;
    struct hive_stream_source source;
    struct hive_mail wake_mail;
    /* hive_stream_wake was called since the source was last read. */
    bool is_woken;
    /* The client can detect the end without the connection being closed. */
    bool is_chunked;
    /* Owned; NULL: the stream is not encrypted. */
    struct hive_cipher *cipher;
    /* With a cipher: the number of bytes that the source has written. */
    uint64_t plain_bytes;
    /* How it has ended while it was parked: HIVE_STREAM_END or HIVE_STREAM_BROKEN; 0: it has not. */
    ssize_t end;
};

/* Calls the source's `read`. An end before the announced length is an error. */
static ssize_t read_source(struct hive_stream *stream, char *data, size_t bytes)
{
    if (stream->request->server->is_ending)
        return stream->source.bytes == HIVE_STREAM_OPEN_ENDED ? HIVE_STREAM_END : HIVE_STREAM_BROKEN;
    ssize_t count = stream->source.read(stream->source.context, data, bytes);
    bool is_short = count == HIVE_STREAM_END && stream->source.bytes != HIVE_STREAM_OPEN_ENDED;
    return is_short ? HIVE_STREAM_BROKEN : count;
}

/* The same with encryption: one record for each call. libmicrohttpd offers at least 100 bytes. */
static ssize_t read_encrypted(struct hive_stream *stream, char *data, size_t bytes)
{
    struct hive_buffer record = {0};
    uint64_t left = stream->source.bytes - stream->plain_bytes;
    assert(bytes > HIVE_CIPHER_EXTRA_BYTES);
    if (hive_cipher_has_ended(stream->cipher))
        return HIVE_STREAM_END;
    size_t room = MIN(MIN(bytes - HIVE_CIPHER_EXTRA_BYTES, HIVE_CIPHER_RECORD_BYTES), left);
    ssize_t count = left > 0 ? read_source(stream, data, room) : HIVE_STREAM_END;
    if (count > 0) {
        hive_cipher_encrypt(stream->cipher, data, (size_t)count, &record);
        stream->plain_bytes += (uint64_t)count;
    } else if (count == HIVE_STREAM_END) {
        hive_cipher_end(stream->cipher, &record);
    } else {
        return count;
    }
    count = (ssize_t)record.size;
    memcpy(data, record.data, record.size);
    hive_buffer_finish(&record);
    return count;
}

/* Ends a stream by closing the connection. If a connection is closed in this callback, libmicrohttpd 0.9.75
 * frees it only after its timeout. But it checks all connections with an individual timeout in each run, and
 * frees those that are closed. */
static ssize_t close_stream(struct hive_stream *stream, ssize_t result)
{
    MHD_set_connection_option(stream->request->connection->handle, MHD_CONNECTION_OPTION_TIMEOUT, 1U);
    server_run_soon(stream->request->server);
    return result;
}

static ssize_t read_next(struct hive_stream *stream, char *data, size_t bytes)
{
    const struct hive_request *request = stream->request;
    stream->is_woken = false;
    uint64_t start_ns = uv_hrtime();
    ssize_t count = request->connection->is_abandoned ? HIVE_STREAM_BROKEN
                    : stream->end                     ? stream->end
                    : stream->cipher                  ? read_encrypted(stream, data, bytes)
                                                      : read_source(stream, data, bytes);
    server_spend(request->server, start_ns, request->is_anonymous);
    return count;
}

static void await_data(struct hive_stream *stream, bool may_park)
{
    struct connection *connection = stream->request->connection;
    int64_t poll_ms = stream->source.poll_ms, group_ms = poll_ms / POLL_GROUPS;
    int64_t again_ms = poll_ms > 0 ? server_now_ms(connection->server) + poll_ms : INT64_MAX;
    if (group_ms > 0)
        again_ms += group_ms - again_ms % group_ms;
    connection_suspend(connection, again_ms, stream->source.bytes == HIVE_STREAM_OPEN_ENDED);
    if (stream->is_woken)
        connection_resume(connection);
    else if (may_park)
        connection_enter(connection, CONNECTION_PARKED);
}

static ssize_t read_stream(void *context, uint64_t position, char *data, size_t bytes)
{
    struct hive_stream *stream = context;
    struct connection *connection = stream->request->connection;
    struct hive_server *server = stream->request->server;
    const struct hive_stream_source *source = &stream->source;
    bool is_open_ended = source->bytes == HIVE_STREAM_OPEN_ENDED;
    server->was_called = true;
    if (connection->phase == CONNECTION_CLOSING)
        return close_stream(stream, MHD_CONTENT_READER_END_WITH_ERROR);
    if (!connection->is_abandoned && server_turn_is_over(server, 1, stream->request->is_anonymous)) {
        connection_suspend(connection, server_now_ms(server), is_open_ended);
        return 0;
    }
    ssize_t count = read_next(stream, data, bytes);
    if (count > 0)
        return count;
    if (count == HIVE_STREAM_WAIT) {
        await_data(stream, stream->request->is_exempt && stream->is_chunked && position > 0);
        return 0;
    }
    if (count != HIVE_STREAM_END)
        return close_stream(stream, MHD_CONTENT_READER_END_WITH_ERROR);
    return stream->is_chunked ? MHD_CONTENT_READER_END_OF_STREAM
                              : close_stream(stream, MHD_CONTENT_READER_END_OF_STREAM);
}

static bool send_chunk(int socket, char *data, size_t bytes)
{
    char head[24], tail[] = "\r\n";
    size_t head_bytes = (size_t)snprintf(head, sizeof head, "%zX\r\n", bytes);
    struct iovec parts[] = {{head, head_bytes}, {data, bytes}, {tail, 2}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 3};
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)(head_bytes + bytes + 2);
}

/* Parks the stream again, or leaves it to libmicrohttpd: its end, much data, or a slow client. */
static void send_parked(struct hive_stream *stream)
{
    struct connection *connection = stream->request->connection;
    struct pollfd room = {.fd = connection->socket, .events = POLLOUT};
    char data[CHUNK_BYTES];
    assert(connection->is_suspended);
    for (int i = 0; i < CHUNKS_AT_ONCE && !stream->end && poll(&room, 1, 0) > 0; i++) {
        ssize_t count = read_next(stream, data, sizeof data);
        if (count == HIVE_STREAM_WAIT && connection->is_suspended) {
            await_data(stream, true);
            return;
        }
        if (count > 0 && !send_chunk(connection->socket, data, (size_t)count))
            stream->end = HIVE_STREAM_BROKEN;
        else if (count == HIVE_STREAM_END || count == HIVE_STREAM_BROKEN)
            stream->end = count;
    }
    connection_resume(connection);
}

void streams_send_woken(struct hive_server *server)
{
    struct connection_list *woken = &server->connections.phases[CONNECTION_WOKEN];
    uint64_t spent_ns = server->spent_ns;
    for (int i = 0; i < WOKEN_AT_ONCE && !TAILQ_EMPTY(woken) && server->spent_ns - spent_ns < WOKEN_NS; i++)
        send_parked(TAILQ_FIRST(woken)->request->stream);
    if (!TAILQ_EMPTY(woken))
        server_run_soon(server);
}

bool hive_stream_has_room(struct hive_stream *stream, size_t bytes)
{
    /* Its client has received everything so far, so it is not slow. */
    connection_enter(stream->request->connection, CONNECTION_SENDING);
    return server_has_room(stream->request->server, bytes, stream->request->is_anonymous);
}

void hive_stream_hold(struct hive_stream *stream, size_t bytes)
{
    request_hold(stream->request, bytes);
}

/* Called on the loop's thread. */
static void wake_stream(void *context)
{
    struct hive_stream *stream = context;
    stream->is_woken = true;
    struct connection *connection = stream->request->connection;
    if (!stream->request->is_sending) /* the connection is suspended for another reason */
        return;
    if (connection->phase == CONNECTION_PARKED) {
        connection_enter(connection, CONNECTION_WOKEN);
        server_run_soon(connection->server);
    } else if (connection->phase != CONNECTION_WOKEN) {
        connection_resume(connection);
    }
}

void hive_stream_wake(struct hive_stream *stream)
{
    struct hive_server *server = stream->request->server;
    if (pthread_equal(pthread_self(), server->self))
        wake_stream(stream);
    else
        hive_mailbox_post(server->mailbox, &stream->wake_mail);
}

void hive_request_reply_stream(struct hive_request *request, unsigned status, const char *content_type,
                               const struct hive_stream_source *source, struct hive_stream **place)
{
    struct hive_stream *stream = hive_calloc(1, sizeof *stream);
    stream->request = request;
    stream->source = *source;
    stream->cipher = access_encrypt_answer(request);
    /* The length of encrypted data depends on the number of its records. */
    bool is_open_ended = stream->cipher || source->bytes == HIVE_STREAM_OPEN_ENDED;
    stream->wake_mail = (struct hive_mail){.deliver = wake_stream, .context = stream};
    stream->is_chunked = is_open_ended && !request->is_old;
    /* For HEAD, libmicrohttpd sends the last chunk although there is no body. The client would
     * read it as the next answer. */
    if (is_open_ended && strcmp(request->method, MHD_HTTP_METHOD_HEAD) == 0)
        hive_request_set_header(request, MHD_HTTP_HEADER_CONNECTION, "close");
    access_sign_answer(request, status, NULL, 0);
    *place = stream;
    request->stream = stream;
    reply(request, status, content_type,
          MHD_create_response_from_callback(is_open_ended ? MHD_SIZE_UNKNOWN : source->bytes,
                                            is_open_ended ? SMALL_BLOCK_BYTES : BLOCK_BYTES, read_stream,
                                            stream, NULL));
}

void stream_destroy(struct hive_stream *stream)
{
    if (!stream)
        return;
    stream->source.closed(stream->source.context);
    hive_mailbox_withdraw(stream->request->server->mailbox, &stream->wake_mail);
    hive_cipher_destroy(stream->cipher);
    free(stream);
}

/* ---- upgrades ---- */

struct hive_upgrade {
    struct hive_request *request;
    /* NULL after it was called. */
    hive_upgraded *upgraded;
    void *context;
    struct MHD_UpgradeResponseHandle *handle;
};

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
    reply(request, MHD_HTTP_SWITCHING_PROTOCOLS, NULL, MHD_create_response_for_upgrade(hand_over, upgrade));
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
