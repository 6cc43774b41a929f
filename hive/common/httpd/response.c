/* Answers: bytes, JSON, RFC 9457 problem documents, and streams.
 *
 * If the source of a stream has no data, the connection is suspended, and hive_stream_wake resumes it. A
 * wake-up from within the source is remembered, because the connection is not suspended yet. Wake-ups from
 * other threads arrive through the mailbox, which never delivers them at that moment.
 *
 * Exempt streams can be thousands, and be woken at once. So these are parked, and served in turn.
 *
 * Sources may call hive_stream_wake while they hold their own locks, so no lock is held
 * here when a source is called. */
#include <assert.h>
#include <stdarg.h>
#include <sys/param.h>

#include "hive/json.h"
#include "hive/memory.h"
#include "httpd/http1.h"
#include "httpd/request.h"

/* Limits for parked streams in one turn, so that heartbeats are not delayed. */
#define WOKEN_AT_ONCE 256
#define WOKEN_NS      ((uint64_t)5 * 1000 * 1000)
/* HTTP/2 reads the sources after the handlers of a socket, which may use up every turn. Sources still get
 * this time. */
#define SOURCES_NS ((uint64_t)2 * 1000 * 1000)
/* Streams are polled in this many groups per interval, which saves turns of the loop. */
#define POLL_GROUPS 10

void hive_request_set_header(struct hive_request *request, const char *name, const char *value)
{
    hive_buffer_append(&request->headers, name, strlen(name) + 1);
    hive_buffer_append(&request->headers, value, strlen(value) + 1);
}

void response_publish(struct hive_request *request, unsigned status, const char *content_type)
{
    if (content_type)
        hive_request_set_header(request, "Content-Type", content_type);
    /* Not every GET of a web page can be recognized (request_head.c). The page must not get the answer. */
    if (strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0) {
        hive_request_set_header(request, "Cross-Origin-Resource-Policy", "same-origin");
        hive_request_set_header(request, "X-Frame-Options", "DENY");
    }
    request_publish(request, status);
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
    request->answer = body;
    response_publish(request, status, content_type);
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
        http1_reason_phrase(status), status);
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

/* The same with encryption: one record for each call. */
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

static ssize_t read_next(struct hive_stream *stream, char *data, size_t bytes)
{
    const struct hive_request *request = stream->request;
    stream->is_woken = false;
    uint64_t start_ns = uv_hrtime(), spent_ns = request->server->spent_ns;
    ssize_t count = request->connection->is_abandoned ? HIVE_STREAM_BROKEN
                    : stream->end                     ? stream->end
                    : stream->cipher                  ? read_encrypted(stream, data, bytes)
                                                      : read_source(stream, data, bytes);
    server_spend(request->server, start_ns, request->is_anonymous);
    request->server->sources_ns += request->server->spent_ns - spent_ns;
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
    else if (may_park && stream->request->is_exempt)
        connection_enter(connection, CONNECTION_PARKED);
}

uint64_t stream_length(const struct hive_stream *stream)
{
    /* The length of encrypted data depends on the number of its records. */
    return stream->cipher ? HIVE_STREAM_OPEN_ENDED : stream->source.bytes;
}

ssize_t stream_read(struct hive_stream *stream, char *data, size_t bytes, bool may_park)
{
    struct connection *connection = stream->request->connection;
    struct hive_server *server = stream->request->server;
    if (connection->phase == CONNECTION_CLOSING)
        return HIVE_STREAM_BROKEN;
    bool has_own_time = connection->protocol->is_shared && server->sources_ns < SOURCES_NS;
    if (!connection->is_abandoned && !has_own_time &&
        server_turn_is_over(server, 1, stream->request->is_anonymous)) {
        connection_suspend(connection, server_now_ms(server), stream->source.bytes == HIVE_STREAM_OPEN_ENDED);
        return HIVE_STREAM_WAIT;
    }
    ssize_t count = read_next(stream, data, bytes);
    if (count == HIVE_STREAM_WAIT)
        await_data(stream, may_park);
    return count;
}

ssize_t stream_read_woken(struct hive_stream *stream, char *data, size_t bytes)
{
    ssize_t count = read_next(stream, data, bytes);
    if (count == HIVE_STREAM_WAIT && stream->request->connection->is_suspended)
        await_data(stream, true);
    return count;
}

void stream_set_end(struct hive_stream *stream, ssize_t end)
{
    stream->end = end;
}

void streams_send_woken(struct hive_server *server)
{
    struct connection_list *woken = &server->connections.phases[CONNECTION_WOKEN];
    uint64_t spent_ns = server->spent_ns;
    for (int i = 0; i < WOKEN_AT_ONCE && !TAILQ_EMPTY(woken) && server->spent_ns - spent_ns < WOKEN_NS; i++)
        TAILQ_FIRST(woken)->protocol->serve_woken(TAILQ_FIRST(woken));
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
    stream->wake_mail = (struct hive_mail){.deliver = wake_stream, .context = stream};
    access_sign_answer(request, status, NULL, 0);
    *place = stream;
    request->stream = stream;
    response_publish(request, status, content_type);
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
