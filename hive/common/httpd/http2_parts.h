/* The state and the functions that http2.c (sockets), http2_stream.c (requests) and http2_turns.c (the order
 * of answers) share. */
#ifndef HTTPD_HTTP2_PARTS_H
#define HTTPD_HTTP2_PARTS_H

#include <nghttp2/nghttp2.h>

#include "httpd/http2.h"
#include "httpd/request.h"

TAILQ_HEAD(http2_streams, http2_stream);

struct http2 {
    struct hive_server *server;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    /* An epoll set with the sockets of all sessions, edge-triggered. */
    int sockets;
    uv_poll_t events;
    /* All sessions, and the queue of those that have something to do. */
    LIST_HEAD(, session) sessions;
    TAILQ_HEAD(, session) queue;
    /* The memory of streams that have ended, which is reused for new streams. */
    struct http2_streams spares;
    size_t spare_count;
    /* The frames of one session on their way to its socket. */
    struct hive_buffer output;
    /* The cached value of the header Date, and the Unix time that it shows. */
    char date[32];
    int64_t date_s;
};

/* One socket of a client, with the streams on it. */
struct session {
    struct http2 *http2;
    struct connection *connection;
    /* The session of libnghttp2, or NULL until the first bytes have arrived. */
    nghttp2_session *frames;
    LIST_ENTRY(session) link;
    TAILQ_ENTRY(session) queue_link;
    /* All streams of the session, and those that were resumed or closed since its last step. */
    struct http2_streams streams, changed;
    size_t stream_count, changed_count;
    /* The limit of streams that was last announced to the client, and the number of streams that are exempt
     * from the server's limits (see server_places.h). Exempt streams raise the limit, and so does the
     * token. */
    size_t announced_streams, exempt_count;
    bool has_token;
    /* The id of the youngest stream when the present round of answers began, and an array of int32_t with
     * the streams that have sent a part of their answer since then. */
    int32_t round_last_id;
    struct hive_buffer served_ids;
    /* Frames that the socket has not taken. */
    struct hive_buffer unsent;
    bool is_queued, is_readable, is_writable, has_hangup;
    /* A GOAWAY was submitted. */
    bool is_ending;
    /* All output is sent. Input is dropped until the client closes, since unread bytes would cause a
     * reset. */
    bool is_lingering;
};

/* Queues the session, so that it gets a step in this turn of the loop or the next. */
void session_queue(struct session *session);
/* Sends the client a new limit of concurrent streams, if the limit has changed and can safely be sent now. */
void session_announce(struct session *session);
/* Sends a GOAWAY, which lets the client finish its present streams, but begin no more. */
void session_end(struct session *session);

void http2_streams_set_callbacks(nghttp2_session_callbacks *callbacks);
/* Continues or resets some of the streams in the session's list `changed`. Must not be called from a callback
 * of libnghttp2. */
void http2_streams_serve(struct session *session);
/* Destroys all streams of a session that is being closed, and ends their requests. */
void http2_streams_drop(struct session *session);
void http2_streams_free_spares(struct http2 *http2);

/* Returns true if answers take turns in the loaded library only with http2_turns_on_frame_sent. */
bool http2_turns_are_needed(void);
/* Ends the turn of a stream that has sent a frame of its answer. `context` is the session. Returns 0. */
int http2_turns_on_frame_sent(nghttp2_session *frames, const nghttp2_frame *frame, void *context);

#endif
