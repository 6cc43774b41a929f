/* The sockets of HTTP/2. Sessions take turns, with one step each: a read, the requests in it, and one write
 * for all answers that are ready. That is where the speed comes from.
 *
 * The defence against floods does not depend on the kind of frame, or on the version of the library. A turn
 * ends after TURN_NS, however much is left to read. A client that does not read its answers is not read
 * either, so frames that demand an answer cannot pile up. And each stream counts as a connection. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/memory.h"
#include "httpd/http1.h"
#include "httpd/http2_parts.h"
#include "security/tls.h"

#define TURN_NS        ((uint64_t)10 * 1000 * 1000)
#define EVENTS_AT_ONCE HIVE_CONNECTIONS /* so that no new connection is overtaken by a later one */
#define READ_BYTES     (16 * 1024)
#define WRITE_BYTES    ((size_t)64 * 1024)
/* The limit of unsent bytes in a socket. The kernel would otherwise queue megabytes. Other answers would wait
 * behind them, and a slow reader would seem to make no progress. */
#define NOT_SENT_BYTES (128 * 1024)
/* A session is not read while it has this many frames to send, and its socket is full. */
#define QUEUED_FRAMES 256
/* This many bytes are enough to distinguish the preface from all methods of HTTP/1.1. */
#define PREFACE_BYTES 3
/* Bodies are taken from the library at once, and limited by their budget, so the windows can be large. */
#define STREAM_WINDOW_BYTES  HIVE_BODY_BYTES
#define SESSION_WINDOW_BYTES (16 * HIVE_BODY_BYTES)
/* The announced limit for the size of a head. Clients count 28 bytes more for each field than a node does,
 * and must not hold back a head that the node would accept. */
#define HEADER_LIST_BYTES (HIVE_HEADER_BYTES + 64 * 28)
/* The number of this setting in RFC 9218. Headers before nghttp2 1.48 have no name for it. */
#define SETTINGS_NO_RFC7540_PRIORITIES 9

/* libnghttp2 has this function since 1.57. Distributions have added it to earlier versions, so the version
 * number does not show whether it exists. */
/* NOLINTNEXTLINE(readability-redundant-declaration) */
__attribute__((weak)) void nghttp2_option_set_stream_reset_rate_limit(nghttp2_option *option, uint64_t burst,
                                                                      uint64_t rate);
/* Since 1.67. NOLINTNEXTLINE(readability-redundant-declaration) */
__attribute__((weak)) void nghttp2_option_set_glitch_rate_limit(nghttp2_option *option, uint64_t burst,
                                                                uint64_t rate);

void session_queue(struct session *session)
{
    if (session->is_queued)
        return;
    session->is_queued = true;
    TAILQ_INSERT_TAIL(&session->http2->queue, session, queue_link);
    server_run_soon(session->http2->server);
}

void session_end(struct session *session)
{
    if (!session->frames || session->is_ending)
        return;
    session->is_ending = true;
    nghttp2_submit_goaway(session->frames, NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session->frames), NGHTTP2_NO_ERROR, NULL,
                          0);
    session_queue(session);
}

/* Returns how many concurrent streams the client of this session may open. The client queues further requests
 * by itself. */
static size_t allowed_streams(const struct session *session)
{
    const struct hive_server *server = session->http2->server;
    bool is_anonymous = server->token && !session->has_token;
    size_t places = server->connections.client_limit / (is_anonymous ? 2 : 1);
    size_t step = places / 8 + 1; /* so that not every watcher causes an announcement */
    return places + session->exempt_count / step * step;
}

/* Queues a SETTINGS frame that allows `streams` concurrent streams. The frame repeats the window size each
 * time, because requests that wait in Go's client do not notice a higher limit otherwise. */
static void submit_settings(struct session *session, size_t streams)
{
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, (uint32_t)streams},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HEADER_LIST_BYTES},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES},
        {SETTINGS_NO_RFC7540_PRIORITIES, 1}, /* enables the priorities that http2_turns.c sets */
    };
    size_t count = sizeof settings / sizeof *settings;
    if (!http2_turns_are_needed())
        count--; /* the last setting would stop an older library from taking turns by itself */
    session->announced_streams = streams;
    if (nghttp2_submit_settings(session->frames, NGHTTP2_FLAG_NONE, settings, count))
        abort(); /* out of memory */
}

void session_announce(struct session *session)
{
    size_t allowed = allowed_streams(session);
    if (allowed == session->announced_streams)
        return;
    if (allowed < session->announced_streams) {
        /* A lower limit has to wait while the session is busy, because the library would refuse streams that
         * are on their way. The library also keeps each announcement until the client has acknowledged it. */
        bool is_busy = session->stream_count > session->exempt_count;
        uint32_t acknowledged =
            nghttp2_session_get_local_settings(session->frames, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
        if (is_busy || acknowledged != session->announced_streams)
            return;
    }
    submit_settings(session, allowed);
    session_queue(session);
}

/* Frees a session and ends its requests, but leaves its connection and socket open. */
static void release(struct session *session)
{
    struct http2 *http2 = session->http2;
    http2_streams_drop(session);
    epoll_ctl(http2->sockets, EPOLL_CTL_DEL, session->connection->socket, NULL);
    if (session->is_queued)
        TAILQ_REMOVE(&http2->queue, session, queue_link);
    LIST_REMOVE(session, link);
    http2->server->http2_sessions -= session->frames != NULL;
    nghttp2_session_del(session->frames);
    hive_buffer_finish(&session->unsent);
    hive_buffer_finish(&session->served_ids);
    free(session);
}

static void destroy(struct session *session)
{
    struct connection *connection = session->connection;
    release(session);
    close(connection->socket);
    connection_destroy(connection);
}

/* ---- input and output: false means that the session is broken ---- */

static bool receive(struct session *session)
{
    uint8_t data[READ_BYTES];
    ssize_t bytes = recv(session->connection->socket, data, sizeof data, 0);
    session->is_readable = bytes == sizeof data || (bytes > 0 && session->has_hangup);
    if (bytes <= 0)
        return bytes < 0 && errno == EAGAIN;
    return session->is_lingering || nghttp2_session_mem_recv(session->frames, data, (size_t)bytes) >= 0;
}

/* Sends as much of `buffer` as the socket takes, and removes those bytes from the buffer. Returns false if
 * the socket has failed. */
static bool write_buffer(struct session *session, struct hive_buffer *buffer)
{
    ssize_t bytes =
        buffer->size ? send(session->connection->socket, buffer->data, buffer->size, MSG_NOSIGNAL) : 0;
    if (bytes > 0)
        hive_buffer_consume(buffer, (size_t)bytes);
    session->is_writable = buffer->size == 0;
    return bytes >= 0 || errno == EAGAIN;
}

/* Writes the session's unsent bytes, and then about WRITE_BYTES of new frames at most, to its socket. */
static bool transmit(struct session *session)
{
    struct hive_buffer *output = &session->http2->output;
    if (!write_buffer(session, &session->unsent))
        return false;
    if (!session->is_writable)
        return true;
    hive_buffer_finish(&session->unsent);
    hive_buffer_clear(output);
    for (ssize_t bytes = 1; bytes > 0 && output->size < WRITE_BYTES;) {
        const uint8_t *frame;
        bytes = nghttp2_session_mem_send(session->frames, &frame);
        if (bytes < 0)
            return false;
        if (bytes > 0)
            hive_buffer_append(output, frame, (size_t)bytes);
    }
    bool has_more = output->size >= WRITE_BYTES, is_sound = write_buffer(session, output);
    if (output->size)
        hive_buffer_append(&session->unsent, output->data, output->size);
    else if (has_more)
        session_queue(session);
    return is_sound;
}

/* ---- steps ---- */

static bool watch(struct session *session, int operation, uint32_t events)
{
    struct epoll_event event = {.events = events | EPOLLRDHUP | EPOLLET, .data.ptr = session};
    return epoll_ctl(session->http2->sockets, operation, session->connection->socket, &event) == 0;
}

static bool open_session(struct session *session)
{
    struct http2 *http2 = session->http2;
    if (nghttp2_session_server_new2(&session->frames, http2->callbacks, session, http2->options))
        abort(); /* out of memory */
    submit_settings(session, allowed_streams(session));
    if (nghttp2_session_set_local_window_size(session->frames, NGHTTP2_FLAG_NONE, 0, SESSION_WINDOW_BYTES))
        abort(); /* out of memory */
    setsockopt(session->connection->transport, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){NOT_SENT_BYTES},
               sizeof(int));
    http2->server->http2_sessions++;
    session->is_writable = true;
    if (http2->server->is_ending)
        session_end(session);
    session_queue(session);
    return watch(session, EPOLL_CTL_MOD, EPOLLIN | EPOLLOUT);
}

/* Peeks at the first bytes of a connection, and opens an HTTP/2 session or passes the connection to HTTP/1.1.
 * Does nothing if too few bytes have arrived. */
static void choose_protocol(struct session *session)
{
    struct connection *connection = session->connection;
    char first[PREFACE_BYTES];
    ssize_t bytes = recv(connection->socket, first, sizeof first, MSG_PEEK);
    bool may_be_preface =
        bytes < 0 ? errno == EAGAIN : memcmp(first, NGHTTP2_CLIENT_MAGIC, (size_t)bytes) == 0;
    if (bytes > 0 && !may_be_preface) {
        release(session);
        http1_take(connection);
        server_run_soon(connection->server);
    } else if (bytes == sizeof first ? !open_session(session) : !may_be_preface || session->has_hangup) {
        destroy(session);
    }
}

static bool may_read(const struct session *session)
{
    return session->is_readable &&
           (session->is_writable || nghttp2_session_get_outbound_queue_size(session->frames) < QUEUED_FRAMES);
}

/* If a session has nothing left to send or receive, shuts down its output and lets the client close it. */
static void linger_if_over(struct session *session)
{
    if (session->is_lingering || session->unsent.size || nghttp2_session_want_read(session->frames) ||
        nghttp2_session_want_write(session->frames))
        return;
    session->is_lingering = true;
    http2_streams_drop(session);
    shutdown(session->connection->socket, SHUT_WR);
    connection_enter(session->connection, CONNECTION_REFUSED);
}

/* Gives a session one turn: serves its changed streams, reads once, and writes. May destroy the session. */
static void step(struct session *session)
{
    if (session->connection->phase == CONNECTION_CLOSING) {
        session_end(session);
        if (session->frames && !session->is_lingering)
            transmit(session);
        destroy(session);
        return;
    }
    if (!session->frames) {
        choose_protocol(session);
        return;
    }
    http2_streams_serve(session);
    if ((may_read(session) && !receive(session)) || (session->is_writable && !transmit(session))) {
        destroy(session);
        return;
    }
    linger_if_over(session);
    if (!session->is_lingering)
        session_announce(session);
    if (may_read(session) || session->changed_count)
        session_queue(session);
}

void http2_run(struct http2 *http2)
{
    uint64_t end_ns = TAILQ_EMPTY(&http2->queue) ? 0 : uv_hrtime() + TURN_NS;
    struct session *session;
    while ((session = TAILQ_FIRST(&http2->queue)) && uv_hrtime() < end_ns) {
        TAILQ_REMOVE(&http2->queue, session, queue_link);
        session->is_queued = false;
        step(session);
    }
    if (session)
        server_run_soon(http2->server);
}

static void on_events(uv_poll_t *poll, int status, int ready)
{
    struct http2 *http2 = poll->data;
    struct epoll_event events[EVENTS_AT_ONCE];
    int count = epoll_wait(http2->sockets, events, EVENTS_AT_ONCE, 0);
    (void)status, (void)ready;
    for (int i = 0; i < count; i++) {
        struct session *session = events[i].data.ptr;
        bool has_failed = events[i].events & (EPOLLERR | EPOLLHUP);
        session->has_hangup |= has_failed || events[i].events & EPOLLRDHUP;
        session->is_readable |= session->has_hangup || events[i].events & EPOLLIN;
        session->is_writable |= has_failed || events[i].events & EPOLLOUT;
        if (session->frames)
            session_queue(session);
        else
            step(session); /* the client may be another node, which must not wait for all sessions */
    }
}

/* ---- the connection of a session, which has no request of its own ---- */

static void close_soon(struct connection *connection)
{
    session_queue(connection->handle);
}

static uint64_t no_progress(const struct connection *connection)
{
    (void)connection;
    return 0;
}

static const struct protocol protocol = {.close = close_soon, .moved_bytes = no_progress};

void http2_take(struct connection *connection)
{
    struct session *session = hive_calloc(1, sizeof *session);
    session->http2 = connection->server->http2;
    session->connection = connection;
    TAILQ_INIT(&session->streams);
    TAILQ_INIT(&session->changed);
    LIST_INSERT_HEAD(&session->http2->sessions, session, link);
    connection->protocol = &protocol;
    connection->handle = session;
    if (connection->tls)
        tls_offer_http2(connection->tls);
    if (watch(session, EPOLL_CTL_ADD, EPOLLIN))
        choose_protocol(session);
    else
        destroy(session);
}

/* ---- start and stop ---- */

struct http2 *http2_start(struct hive_server *server)
{
    int sockets = epoll_create1(EPOLL_CLOEXEC);
    if (sockets < 0)
        return NULL;
    struct http2 *http2 = hive_calloc(1, sizeof *http2);
    http2->server = server;
    http2->sockets = sockets;
    TAILQ_INIT(&http2->queue);
    TAILQ_INIT(&http2->spares);
    if (nghttp2_session_callbacks_new(&http2->callbacks) || nghttp2_option_new(&http2->options) ||
        uv_poll_init(server->loop, &http2->events, sockets) ||
        uv_poll_start(&http2->events, UV_READABLE, on_events))
        abort(); /* out of memory */
    http2->events.data = http2;
    http2_streams_set_callbacks(http2->callbacks);
    if (http2_turns_are_needed())
        nghttp2_session_callbacks_set_on_frame_send_callback(http2->callbacks, http2_turns_on_frame_sent);
    nghttp2_option_set_no_closed_streams(http2->options, 1); /* it would keep thousands, for priorities */
    /* A client may cancel thousands of watchers. At its limit, the library would prepare a GOAWAY, but pass
     * on later requests until that is sent. */
    if (nghttp2_option_set_stream_reset_rate_limit)
        nghttp2_option_set_stream_reset_rate_limit(http2->options, UINT64_MAX, 0);
    /* The bodies of a thousand refused streams would end the connection, with the answers to all others. */
    if (nghttp2_option_set_glitch_rate_limit)
        nghttp2_option_set_glitch_rate_limit(http2->options, UINT64_MAX, 0);
    return http2;
}

void http2_end(struct http2 *http2)
{
    struct session *session;
    LIST_FOREACH(session, &http2->sessions, link)
        session_end(session);
}

static void on_closed(uv_handle_t *handle)
{
    struct http2 *http2 = handle->data;
    http2->server->open_handles--;
    close(http2->sockets);
    free(http2);
}

void http2_stop(struct http2 *http2)
{
    for (struct session *session = LIST_FIRST(&http2->sessions), *next; session; session = next) {
        next = LIST_NEXT(session, link);
        destroy(session);
    }
    http2_streams_free_spares(http2);
    hive_buffer_finish(&http2->output);
    nghttp2_session_callbacks_del(http2->callbacks);
    nghttp2_option_del(http2->options);
    http2->server->open_handles++;
    uv_close((uv_handle_t *)&http2->events, on_closed);
}
