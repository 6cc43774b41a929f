/* An event loop (libuv) that drives the protocols. Connections, requests and streams are used only
 * on the loop's thread. Other threads pass answers and wake-ups through a mailbox. */
#ifndef HTTPD_SERVER_H
#define HTTPD_SERVER_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/mailbox.h"
#include "hive/server.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "httpd/connections.h"

struct hive_server {
    const struct hive_route *routes;
    void *context;
    /* NULL: this server is one node. */
    void *(*context_of)(void *context, int socket);
    /* Owned: the advertised HOST:PORT, or NULL. */
    char *address;
    /* Owned; NULL: none is set. */
    char *token;
    char *second_token; /* or NULL */
    /* Random number that identifies this server in signatures. */
    char instance[HIVE_INSTANCE_BYTES];
    bool token_for_public;
    /* NULL: answers are not delayed. */
    hive_answer_delay *answer_delay;
    /* For request_head.c. Owned. */
    char *host_names;

    /* By the first digit of their status. */
    uint64_t answers[HIVE_STATUS_CLASSES];

    /* The listening socket; -1: no new connections are accepted. */
    int listener;
    /* Owned: the file of a Unix socket, which is removed at the end; or NULL. */
    char *listener_path;
    /* 0: a Unix socket. */
    uint16_t port;

    /* Connections are encrypted. */
    bool uses_tls;
    /* Connections with TLS that still use the loop. */
    unsigned tls_count;

    /* The caller's loop, or own_loop, which has its own thread. */
    uv_loop_t *loop;
    uv_loop_t own_loop;
    bool has_thread;
    pthread_t thread;
    /* The thread that runs the loop. */
    pthread_t self;
    struct hive_mailbox *mailbox;

    struct http1 *http1;
    /* NULL: it has only HTTP/1.1. */
    struct http2 *http2;
    unsigned http2_sessions;
    /* Epoll set of suspended connections, to detect clients that close their side. */
    int hangups;
    uv_poll_t http1_events, hangup_events, listener_events;
    /* How long handlers have taken in this turn: all of them, and those of clients
     * without the token. */
    uint64_t spent_ns, anonymous_ns;
    /* The same for the size of the answers started in it. */
    size_t turn_bytes, anonymous_bytes;
    /* The part of `spent_ns` that the sources of streams have taken. */
    uint64_t sources_ns;
    /* Active while a protocol has something to do. Then the loop does not block. */
    uv_idle_t run_soon;
    /* When the next turn begins at the latest, or INT64_MAX. */
    int64_t rerun_ms;
    uv_timer_t timer;
    /* When the timer expires; INT64_MAX: it is not set. */
    int64_t timer_ms;
    unsigned open_handles;

    /* The last attempt to accept connections failed for lack of descriptors or memory. */
    bool is_out_of_resources;
    /* When to accept connections again; INT64_MAX: not paused. */
    int64_t listen_retry_ms;

    struct connections connections;
    /* Size of the bodies that are being received or handled, from clients and from
     * other nodes (see hive_access). */
    struct budget client_body_bytes;
    struct budget peer_body_bytes;
    /* Memory of all answers that are not completely sent, with what streams have prepared. */
    struct budget answer_bytes;
    /* Requests whose handler was called: those without an answer, and those that are not completely sent. */
    unsigned unanswered;
    unsigned unsent;

    /* The server is stopping: no handler is called, and answers are sent until this time
     * (INT64_MAX: not limited yet). */
    bool is_ending;
    int64_t flush_end_ms;
};

/* Monotonic time at which this turn of the loop began. */
static inline int64_t server_now_ms(const struct hive_server *server)
{
    return (int64_t)uv_now(server->loop);
}

/* True if the handlers of this turn of the loop have used up its time, so that the next one must wait for the
 * next turn. Thus many expensive requests delay neither timers nor other connections, such as a queen's
 * heartbeats. Requests of clients get one share of the time, health checks two, and requests of other nodes
 * three, so that the former cannot delay the latter repeatedly. The time of clients without the token counts
 * only for them: otherwise each request of the others would wait until all of theirs are answered.
 * The time for reading and parsing does not count, or input that is slow to parse would leave none. */
bool server_turn_is_over(const struct hive_server *server, unsigned shares, bool is_anonymous);

/* Counts the time since `start_ns`, which a handler has taken. */
void server_spend(struct hive_server *server, uint64_t start_ns, bool is_anonymous);

/* Counts an answer that is about to be sent. False if this turn has already started to send enough large
 * ones: then it must wait for the next turn. Answers to clients without the token count only for them. */
bool server_may_send(struct hive_server *server, size_t answer_bytes, bool is_anonymous);

/* Whether there is memory for another answer of this size. If not, the slowest readers of large ones are
 * disconnected. `is_anonymous`: see struct budget. */
bool server_has_room(struct hive_server *server, size_t answer_bytes, bool is_anonymous);

/* Lets the protocols run before the loop blocks. Only on the loop's thread. */
void server_run_soon(struct hive_server *server);

#endif
