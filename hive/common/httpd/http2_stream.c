/* The streams of HTTP/2. To the rest of the server, each stream is a connection with one request, so it has
 * the limits and timeouts of connections.c. A socket counts as a connection only while it has no stream.
 *
 * The server may resume or close a stream at any time, also within a callback of libnghttp2 for another
 * stream. So resuming or closing only puts the stream into the list `changed` of its session, which the
 * session's next step serves. */
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "httpd/http2_parts.h"
#include "httpd/request_head.h"

#define SPARE_STREAMS 512
/* The number of changed streams that one step serves. The client works on their answers while the next ones
 * are being written. If more than CHANGED_MOST wait, all are served, since a step can add more than it
 * takes. */
#define SERVED_AT_ONCE 16
#define CHANGED_MOST   512
/* A head longer than this gets a reset instead of a 431: a few compressed bytes can stand for megabytes. */
#define DECODED_BYTES ((size_t)4 * HIVE_HEADER_BYTES)
#define ANSWER_FIELDS 24

struct http2_stream {
    struct connection connection;
    struct session *session;
    int32_t id;
    /* The link in the list `streams` of the session, or in `spares`. */
    TAILQ_ENTRY(http2_stream) link;
    TAILQ_ENTRY(http2_stream) changed_link;
    bool is_changed;
    /* The stream counts in `exempt_count` of its session. */
    bool is_exempt;
    /* The client has sent all of the request. */
    bool is_complete;
    char method[24];
    /* The sizes so far of the head (as HTTP/1.1 would have sent it), the request's body and the answer's
     * body. */
    size_t head_bytes;
    uint64_t received_bytes, sent_bytes;
    /* Bytes of a streamed answer that were read from their source, but did not fit into the client's
     * window. */
    struct hive_buffer rest;
};

static const struct protocol protocol;

/* ---- the life of a stream ---- */

static struct http2_stream *create(struct session *session, int32_t id)
{
    struct http2 *http2 = session->http2;
    struct http2_stream *stream = TAILQ_FIRST(&http2->spares);
    struct hive_request *spare = stream ? stream->connection.spare : NULL;
    if (stream) {
        TAILQ_REMOVE(&http2->spares, stream, link);
        http2->spare_count--;
    } else {
        stream = hive_malloc(sizeof *stream);
    }
    *stream = (struct http2_stream){.session = session, .id = id};
    connection_init_shared(&stream->connection, session->connection);
    stream->connection.protocol = &protocol;
    stream->connection.handle = stream;
    stream->connection.spare = spare;
    TAILQ_INSERT_TAIL(&session->streams, stream, link);
    session->stream_count++;
    request_create(&stream->connection);
    return stream;
}

/* Makes the session's socket count as an idle connection if the session has no stream. */
static void count_socket_if_unused(struct session *session)
{
    if (TAILQ_EMPTY(&session->streams))
        connection_enter(session->connection, CONNECTION_IDLE);
}

static void free_stream(struct http2_stream *stream)
{
    request_free(stream->connection.spare);
    free(stream);
}

static void destroy(struct http2_stream *stream)
{
    struct session *session = stream->session;
    struct http2 *http2 = session->http2;
    session->stream_count--;
    session->exempt_count -= stream->is_exempt;
    request_end(stream->connection.request);
    connection_finish_shared(&stream->connection);
    hive_buffer_finish(&stream->rest);
    if (stream->is_changed) {
        TAILQ_REMOVE(&session->changed, stream, changed_link);
        session->changed_count--;
    }
    TAILQ_REMOVE(&session->streams, stream, link);
    count_socket_if_unused(session);
    if (http2->spare_count == SPARE_STREAMS) {
        free_stream(stream);
        return;
    }
    TAILQ_INSERT_HEAD(&http2->spares, stream, link);
    http2->spare_count++;
}

/* Sends RST_STREAM and destroys the stream, so it stops counting against the limits even if the client never
 * reads the reset. The error code is not CANCEL, which Node's client does not report as an error. */
static void reset(struct http2_stream *stream)
{
    nghttp2_session *frames = stream->session->frames;
    bool has_whole_answer = nghttp2_session_get_stream_local_close(frames, stream->id) == 1;
    nghttp2_submit_rst_stream(frames, NGHTTP2_FLAG_NONE, stream->id,
                              has_whole_answer ? NGHTTP2_NO_ERROR : NGHTTP2_INTERNAL_ERROR);
    nghttp2_session_set_stream_user_data(frames, stream->id, NULL);
    destroy(stream);
}

void http2_streams_drop(struct session *session)
{
    for (struct http2_stream *stream = TAILQ_FIRST(&session->streams), *next; stream; stream = next) {
        next = TAILQ_NEXT(stream, link);
        nghttp2_session_set_stream_user_data(session->frames, stream->id, NULL);
        destroy(stream);
    }
}

void http2_streams_free_spares(struct http2 *http2)
{
    for (struct http2_stream *stream = TAILQ_FIRST(&http2->spares), *next; stream; stream = next) {
        next = TAILQ_NEXT(stream, link);
        free_stream(stream);
    }
}

void http2_streams_serve(struct session *session)
{
    size_t count = session->changed_count;
    for (size_t left = count > CHANGED_MOST ? count : MIN(count, SERVED_AT_ONCE); left > 0; left--) {
        struct http2_stream *stream = TAILQ_FIRST(&session->changed);
        struct hive_request *request = stream->connection.request;
        TAILQ_REMOVE(&session->changed, stream, changed_link);
        session->changed_count--;
        stream->is_changed = false;
        if (stream->connection.phase == CONNECTION_CLOSING)
            reset(stream);
        else if (request->is_sending)
            nghttp2_session_resume_data(session->frames, stream->id);
        else if (!request_continue(request))
            reset(stream);
    }
}

/* ---- the request ---- */

/* Returns the stream with this id, or NULL if that stream is closed or about to be closed. */
static struct http2_stream *find_open(nghttp2_session *frames, int32_t id)
{
    struct http2_stream *stream = nghttp2_session_get_stream_user_data(frames, id);
    return stream && stream->connection.phase != CONNECTION_CLOSING ? stream : NULL;
}

static int on_begin_headers(nghttp2_session *frames, const nghttp2_frame *frame, void *context)
{
    struct session *session = context;
    struct hive_server *server = session->http2->server;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    connection_enter(session->connection, CONNECTION_SHARED);
    /* The library ignores streams after the last one of GOAWAY only once it has sent that. */
    if (!session->is_ending && connections_admit_shared(&server->connections, server_now_ms(server)))
        return nghttp2_session_set_stream_user_data(frames, frame->hd.stream_id,
                                                    create(session, frame->hd.stream_id));
    count_socket_if_unused(session);
    nghttp2_submit_rst_stream(frames, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static void keep_header(struct hive_request *request, const char *name, const char *value)
{
    const char *host = strcmp(name, "host") == 0 ? headers_find(&request->kept, name) : NULL;
    if (host && strcasecmp(host, value) == 0) /* it repeats :authority */
        return;
    hive_buffer_append(&request->kept, name, strlen(name) + 1);
    hive_buffer_append(&request->kept, value, strlen(value) + 1);
}

/* Stores one field of a request's head in the request. libnghttp2 has checked the order and the characters of
 * the fields, and ends names and values with a NUL. */
static int on_header(nghttp2_session *frames, const nghttp2_frame *frame, const uint8_t *name_data,
                     size_t name_bytes, const uint8_t *value_data, size_t value_bytes, uint8_t flags,
                     void *context)
{
    const char *name = (const char *)name_data, *value = (const char *)value_data;
    struct http2_stream *stream = find_open(frames, frame->hd.stream_id);
    (void)flags, (void)context;
    if (!stream || (stream->head_bytes += name_bytes + value_bytes + sizeof ": \r") > DECODED_BYTES)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    struct hive_request *request = stream->connection.request;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0; /* trailers */
    if (strcmp(name, ":method") == 0)
        memcpy(stream->method, value, MIN(value_bytes, sizeof stream->method - 1));
    else if (strcmp(name, ":path") == 0)
        request_set_target(request, value);
    else if (strcmp(name, ":scheme") != 0 && stream->head_bytes <= HIVE_HEADER_BYTES)
        keep_header(request, strcmp(name, ":authority") == 0 ? "host" : name, value);
    return 0;
}

static bool check_head(struct hive_request *request)
{
    const struct http2_stream *stream = request->connection->handle;
    if (!request->target.sent) /* CONNECT */
        request_set_target(request, NULL);
    if (!request_head_check_size(request, stream->head_bytes))
        return false;
    struct head head = {.fault = request_head_fault_of_line(request)};
    for (size_t at = 0; at < request->kept.size;) {
        const char *name = request->kept.data + at, *value = name + strlen(name) + 1;
        size_t value_bytes = strlen(value);
        request_head_add(&head, name, (size_t)(value - name) - 1, value, value_bytes);
        at += (size_t)(value - name) + value_bytes + 1;
    }
    return request_head_check(request, &head);
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)name,
                        .value = (uint8_t *)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

/* Starts the request of a stream whose head is complete, and sends "100 Continue" if the client waits for it.
 * Returns false if the stream must be reset. */
static bool begin(struct http2_stream *stream)
{
    struct hive_request *request = stream->connection.request;
    request->has_open_body = !stream->is_complete;
    if (!request_begin(request, stream->method))
        return false;
    if (request->access.credential == CREDENTIAL_FULL && !stream->session->has_token) {
        stream->session->has_token = true;
        session_announce(stream->session); /* at once: further requests may be in the same read */
    }
    if (request->is_answered || stream->is_complete || !request_awaits_continue(request))
        return true;
    const nghttp2_nv status = field(":status", "100");
    return nghttp2_submit_headers(stream->session->frames, NGHTTP2_FLAG_NONE, stream->id, NULL, &status, 1,
                                  NULL) == 0;
}

static int on_data(nghttp2_session *frames, uint8_t flags, int32_t id, const uint8_t *data, size_t bytes,
                   void *context)
{
    struct http2_stream *stream = find_open(frames, id);
    (void)flags, (void)context;
    if (!stream)
        return 0;
    stream->received_bytes += bytes;
    if (!request_receive(stream->connection.request, (const char *)data, bytes))
        reset(stream);
    return 0;
}

static bool ends_stream(const nghttp2_frame *frame)
{
    bool can_end = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    return can_end && frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
}

static int on_frame(nghttp2_session *frames, const nghttp2_frame *frame, void *context)
{
    bool is_head = frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
    struct http2_stream *stream =
        is_head || ends_stream(frame) ? find_open(frames, frame->hd.stream_id) : NULL;
    (void)context;
    if (!stream)
        return 0;
    struct hive_request *request = stream->connection.request;
    stream->is_complete = ends_stream(frame);
    bool stays_open = !is_head || begin(stream);
    if (stays_open && stream->is_complete && !request->is_sending)
        stays_open = request_continue(request);
    if (!stays_open)
        reset(stream);
    return 0;
}

/* ---- the answer ---- */

static uint64_t answer_length(const struct hive_request *request)
{
    return request->stream ? stream_length(request->stream) : request->answer_bytes;
}

/* Reads up to `bytes` of a streamed answer into `data`, and returns what stream_read would. The client's
 * window can be smaller than the buffer that stream_read needs, so surplus bytes are kept in `rest`. */
static ssize_t read_stream(struct http2_stream *stream, char *data, size_t bytes)
{
    struct hive_stream *source = stream->connection.request->stream;
    uint64_t left = stream_length(source) - stream->sent_bytes;
    struct hive_buffer *rest = &stream->rest;
    if (!rest->size && bytes >= STREAM_LEAST_BYTES)
        return stream_read(source, data, MIN(bytes, left), true);
    if (!rest->size) {
        char part[STREAM_LEAST_BYTES];
        ssize_t count = stream_read(source, part, MIN(sizeof part, left), true);
        if (count <= 0)
            return count;
        hive_buffer_append(rest, part, (size_t)count);
    }
    bytes = MIN(bytes, rest->size);
    memcpy(data, rest->data, bytes);
    hive_buffer_consume(rest, bytes);
    return (ssize_t)bytes;
}

static ssize_t read_answer(nghttp2_session *frames, int32_t id, uint8_t *data, size_t bytes, uint32_t *flags,
                           nghttp2_data_source *source, void *context)
{
    struct http2_stream *stream = find_open(frames, id);
    (void)source, (void)context;
    if (!stream)
        return NGHTTP2_ERR_DEFERRED;
    const struct hive_request *request = stream->connection.request;
    uint64_t length = answer_length(request);
    ssize_t count = (ssize_t)MIN(bytes, length - stream->sent_bytes);
    if (request->stream)
        count = read_stream(stream, (char *)data, bytes);
    else
        memcpy(data, request->answer + stream->sent_bytes, (size_t)count);
    if (count == HIVE_STREAM_WAIT)
        return NGHTTP2_ERR_DEFERRED;
    if (count == HIVE_STREAM_BROKEN)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    stream->sent_bytes += (uint64_t)MAX(count, 0);
    if (count == HIVE_STREAM_END || stream->sent_bytes == length)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return MAX(count, 0);
}

/* Returns the current time as a value of the header Date. strftime is not used, because its names of days and
 * months depend on the locale. */
static const char *current_date(struct http2 *http2)
{
    time_t now = hive_clock_unix_ms() / 1000;
    struct tm parts;
    if (now != http2->date_s && gmtime_r(&now, &parts))
        snprintf(http2->date, sizeof http2->date, "%.3s, %02u %.3s %04u %02u:%02u:%02u GMT",
                 &"SunMonTueWedThuFriSat"[3 * (size_t)parts.tm_wday], (unsigned)parts.tm_mday % 100,
                 &"JanFebMarAprMayJunJulAugSepOctNovDec"[3 * (size_t)parts.tm_mon],
                 (unsigned)(parts.tm_year + 1900) % 10000, (unsigned)parts.tm_hour % 100,
                 (unsigned)parts.tm_min % 100, (unsigned)parts.tm_sec % 100);
    http2->date_s = now;
    return http2->date;
}

/* Appends the headers of the answer to the `count` entries of `fields`, and returns the new count. HTTP/2
 * does not allow headers about the connection, so they are left out; "Connection: close" ends the session. */
static size_t add_fields(struct http2_stream *stream, nghttp2_nv *fields, size_t count)
{
    const struct hive_buffer *headers = &stream->connection.request->headers;
    for (size_t at = 0; at < headers->size;) {
        const char *name = headers->data + at;
        nghttp2_nv next = field(name, name + strlen(name) + 1);
        at += next.namelen + next.valuelen + 2;
        if (strcasecmp(name, "Connection") == 0)
            session_end(stream->session);
        else if (count == ANSWER_FIELDS || !nghttp2_check_header_value(next.value, next.valuelen))
            hive_log_warning("left out an invalid response header", LOG_S("name", name));
        else if (strcasecmp(name, "Upgrade") != 0)
            fields[count++] = next;
    }
    return count;
}

/* Writes `number` in decimal at the end of the array `text`, and returns a pointer to its first digit. */
static const char *format_number(uint64_t number, char (*text)[24])
{
    char *first = &(*text)[sizeof *text - 1];
    *first = '\0';
    do
        *--first = (char)('0' + number % 10);
    while (number /= 10);
    return first;
}

static bool send_answer(struct hive_request *request)
{
    struct http2_stream *stream = request->connection->handle;
    uint64_t length = answer_length(request);
    char status[24], length_text[24];
    nghttp2_nv fields[ANSWER_FIELDS];
    size_t count = 0;
    stream->is_exempt = request->is_exempt;
    stream->session->exempt_count += stream->is_exempt;
    fields[count++] = field(":status", format_number(request->status, &status));
    fields[count++] = field("date", current_date(stream->session->http2));
    if (length != HIVE_STREAM_OPEN_ENDED && request->status != 204)
        fields[count++] = field("content-length", format_number(length, &length_text));
    count = add_fields(stream, fields, count);
    bool has_body = length > 0 && strcmp(request->method, "HEAD") != 0 && request->status != 304;
    const nghttp2_data_provider body = {.read_callback = read_answer};
    return nghttp2_submit_response(stream->session->frames, stream->id, fields, count,
                                   has_body ? &body : NULL) == 0;
}

static int on_stream_closed(nghttp2_session *frames, int32_t id, uint32_t code, void *context)
{
    struct http2_stream *stream = nghttp2_session_get_stream_user_data(frames, id);
    (void)code, (void)context;
    if (stream)
        destroy(stream);
    return 0;
}

void http2_streams_set_callbacks(nghttp2_session_callbacks *callbacks)
{
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
}

/* ---- for the server ---- */

static bool accept_trailers(struct hive_request *request)
{
    (void)request;
    return true;
}

static const char *find_header(const struct hive_request *request, const char *name)
{
    return headers_find(&request->kept, name);
}

static void do_nothing(struct connection *connection)
{
    (void)connection;
}

static void mark_changed(struct connection *connection)
{
    struct http2_stream *stream = connection->handle;
    if (stream->is_changed)
        return;
    stream->is_changed = true;
    TAILQ_INSERT_TAIL(&stream->session->changed, stream, changed_link);
    stream->session->changed_count++;
    session_queue(stream->session);
}

static uint64_t moved_bytes(const struct connection *connection)
{
    const struct http2_stream *stream = connection->handle;
    return stream->received_bytes + stream->sent_bytes;
}

static const struct protocol protocol = {
    .is_shared = true,
    .check_head = check_head,
    .check_trailers = accept_trailers,
    .header = find_header,
    .send = send_answer,
    .suspend = do_nothing,
    .resume = mark_changed,
    .close = mark_changed,
    .serve_woken = connection_resume,
    .moved_bytes = moved_bytes,
};
