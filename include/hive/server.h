/* The HTTP server, based on libmicrohttpd: a route table, bodies of limited size, and answers that are given
 * at once, later, or as a stream. Nodes and the launcher use it.
 *
 * Malformed requests, and requests of foreign web pages, are rejected before a handler is
 * called (httpd/request_head.c).
 *
 * A server runs on one event loop (libuv). All handlers and callbacks are called on the thread of the loop,
 * and must not block. Each request must be answered exactly once, with hive_request_reply*, on any thread. */
#ifndef HIVE_SERVER_H
#define HIVE_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <uv.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"

struct hive_server;

/* A request. The server owns it, and everything that the getters return. It is freed once answered. */
struct hive_request;

typedef void hive_handler(struct hive_request *request, void *context);

/* Who may call a route. A wrong token is rejected on all routes except ANYONE. */
enum hive_access {
    HIVE_ACCESS_ANYONE, /* everybody: for health checks */
    HIVE_ACCESS_PUBLIC, /* everybody on loopback; elsewhere, the token is needed */
    HIVE_ACCESS_TOKEN,  /* the token is needed, if there is one */
    HIVE_ACCESS_NODE,   /* like TOKEN; with TLS, a certificate that is not a drone's, too */
    HIVE_ACCESS_JOIN,   /* the token or any key made from it is needed, but no certificate */
    HIVE_ACCESS_DRONE,  /* like TOKEN, but the key of a drone is enough; with TLS, a certificate, too */
};

struct hive_route {
    /* "GET". */
    const char *method;
    /* "/tasks/ID": an upper-case segment matches any text. "/kv/..." matches everything that follows,
     * with slashes. The path is matched as sent; then the segments are decoded. */
    const char *path;
    hive_handler *handle;
    enum hive_access access;
    /* Maximum size of a body. Larger ones are answered with 413. */
    size_t body_bytes;
    /* One line, for the documentation. */
    const char *summary;
};

/* Simulated network faults: returns the delay of an answer in milliseconds. HIVE_ANSWER_LOST: it is never
 * sent, and the connection stays silent until the client gives up. Must not block. */
#define HIVE_ANSWER_LOST INT64_MAX
typedef int64_t hive_answer_delay(struct hive_request *request, void *context);

struct hive_server_config {
    /* The address to listen on: AF_INET, AF_INET6 (port 0 selects any port), or AF_UNIX (an old socket
     * file is replaced; mode 0600). */
    const struct sockaddr *address;
    socklen_t address_bytes;
    /* If >= 0: a listening socket that is used instead of `address`. The server owns it from then on. */
    int listen_socket;
    /* Ends with a zeroed element. Must outlive the server. */
    const struct hive_route *routes;
    /* Passed to the handlers. */
    void *context;
    /* For a server that plays many nodes, each with an address of its own (see hive_server_take): the context
     * for the requests of a new connection, called with `context`. Requests that are signed with the key of
     * any drone have full access. NULL: the server is one node. */
    void *(*context_of)(void *context, int socket);
    /* Maximum number of connections; 0: HIVE_CONNECTIONS. */
    int connections;
    /* HOST:PORT that clients also use to connect; NULL: none. Copied. */
    const char *advertised;
    /* The cluster's token, or a drone's key (hive/signature.h); NULL: none. Copied. */
    const char *token;
    /* Another one that is valid, too, while tokens are changed; or NULL. Copied. */
    const char *second_token;
    /* PUBLIC routes need the token, too. For servers that are not on loopback. */
    bool token_for_public;
    /* The loop of the server. Then call hive_server_start, _quiesce and _destroy on its thread. NULL: the
     * server creates a loop and a thread. */
    uv_loop_t *loop;
    /* NULL: answers are sent at once. */
    hive_answer_delay *answer_delay;
    /* Host names of this server, besides IP addresses, localhost and the machine's host name. Ends with NULL;
     * NULL: none. Copied. Requests with other names are rejected: see httpd/request_head.c. */
    const char *const *host_names;
    /* For tests; 0: HIVE_PROGRESS_TIMEOUT_MS. */
    int64_t progress_timeout_ms;
};

/* Starts the server. Returns 0, or a negative errno such as -EADDRINUSE, with a
 * message that names the address. */
int hive_server_start(const struct hive_server_config *config, struct hive_server **server,
                      struct hive_error *error);

/* The number of requests that were answered with 2xx, 3xx …: the first digit of the status is the index. */
#define HIVE_STATUS_CLASSES 6
const uint64_t *hive_server_answers(const struct hive_server *server);

/* The port that it listens on; 0 for AF_UNIX. */
uint16_t hive_server_port(const struct hive_server *server);

/* Serves a connection that the caller has accepted, and owns its socket from then on. Only on the server's
 * loop. */
void hive_server_take(struct hive_server *server, int socket);

/* Stops accepting connections. Existing ones continue. Call it first when stopping. */
void hive_server_quiesce(struct hive_server *server);

/* Waits until all requests are answered, ends the streams, and frees the server. When it returns, every
 * `closed` has returned. Runs the caller's loop meanwhile, so it must not be called from a callback of that
 * loop. Close upgraded connections first. */
void hive_server_destroy(struct hive_server *server);

/* What the handler was called with. */
void *hive_request_context(const struct hive_request *request);

/* Getters. Strings are NUL-terminated, and valid until the request is answered. */
const char *hive_request_method(const struct hive_request *request);
/* Decoded, without the query. */
const char *hive_request_path(const struct hive_request *request);
/* As sent, with the query. */
const char *hive_request_target(const struct hive_request *request);
/* True if a server refuses this path and query, because of its bytes or the number of its parameters. */
bool hive_request_target_is_too_long(const char *target);
/* The part of the path that a wildcard of the route matched, decoded. They are numbered from 0. Only the rest
 * of a path ("/kv/...") can contain NUL bytes. `bytes` may be NULL. */
const char *hive_request_segment(const struct hive_request *request, int wildcard, size_t *bytes);
/* A parameter of the query, decoded ('+' is a space), or NULL. */
const char *hive_request_query(const struct hive_request *request, const char *name);
/* The value of a header, or NULL. Only on the server's loop. */
const char *hive_request_header(struct hive_request *request, const char *name);
const char *hive_request_body(const struct hive_request *request, size_t *bytes);

/* True if the client has sent the server's token, or if there is none. */
bool hive_request_has_token(const struct hive_request *request);

/* The key that has to sign a request to another node of the cluster on behalf of this one, so that it has the
 * rights of this client there and no others; NULL: none. Never send it. */
const char *hive_request_key(const struct hive_request *request);

/* The name of the drone whose key has signed the request; NULL: none has. */
const char *hive_request_drone(const struct hive_request *request);

/* The IP address of the client; "" for a Unix socket. */
void hive_request_client(const struct hive_request *request, char host[HIVE_ADDRESS_BYTES]);

/* Whether the client may register this host as its own. With TLS, its certificate must be valid for the
 * host. */
bool hive_request_is_from(const struct hive_request *request, const char *host);

/* The MAC of the request's signature (hive/signature.h); NULL: it is not signed. */
const char *hive_request_signature(const struct hive_request *request);

/* Adds a header to the answer that follows. Strings are copied. */
void hive_request_set_header(struct hive_request *request, const char *name, const char *value);

/* Answers with any body, which is copied, or NULL. */
void hive_request_reply(struct hive_request *request, unsigned status, const char *content_type,
                        const void *body, size_t bytes);

/* Answers with JSON. Takes the content of the buffer, and leaves it empty. */
void hive_request_reply_json(struct hive_request *request, unsigned status, struct hive_buffer *json);

/* Answers with an RFC 9457 problem document. `type` is the last part of the problem's URI ("no-leader").
 * `detail` says what is wrong and what to do. */
void hive_request_reply_problem(struct hive_request *request, unsigned status, const char *type,
                                const char *detail, ...) __attribute__((format(printf, 4, 5)));

/* An answer that is generated while it is sent. It may be of any length, even unlimited, and is never in
 * memory as a whole. A client that accepts no data for HIVE_IDLE_TIMEOUT_S is disconnected. */
struct hive_stream;

/* Results of `read` other than a number of bytes. */
enum {
    HIVE_STREAM_WAIT = 0,    /* no data now: call again after hive_stream_wake */
    HIVE_STREAM_END = -1,    /* the end */
    HIVE_STREAM_BROKEN = -2, /* an error: close the connection, so that the client sees it */
};

#define HIVE_STREAM_OPEN_ENDED UINT64_MAX

struct hive_stream_source {
    /* Writes up to `bytes` bytes to `data`. Called on the thread of the loop when the client can receive
     * data; must not block. Not called again after END, BROKEN or `closed`. */
    ssize_t (*read)(void *context, void *data, size_t bytes);
    /* The stream has ended for any reason: end of data, the client has disconnected, or the server stops.
     * This is always the last call, exactly once, even if `read` was never called (HEAD). When it returns, no
     * thread may be in hive_stream_wake, or call it again. */
    void (*closed)(void *context);
    void *context;
    /* The exact length, or HIVE_STREAM_OPEN_ENDED. If a client of an open-ended stream closes its sending
     * side, it is considered disconnected. */
    uint64_t bytes;
    /* If > 0: `read` is called again after this time, even without hive_stream_wake. */
    int64_t poll_ms;
};

/* Answers with a stream. `*stream` is set before the first `read`. */
void hive_request_reply_stream(struct hive_request *request, unsigned status, const char *content_type,
                               const struct hive_stream_source *source, struct hive_stream **stream);

/* For sources that prepare large data in advance, which needs memory until the client has received it. Only
 * in `read`. First, call has_room with the most that may be prepared: if it returns false, let `read` return
 * HIVE_STREAM_WAIT. Then, call hold with the bytes that are prepared now; 0: none. */
bool hive_stream_has_room(struct hive_stream *stream, size_t bytes);
void hive_stream_hold(struct hive_stream *stream, size_t bytes);

/* `read` may have data now. May be called on any thread. Cheap if the stream does not wait. */
void hive_stream_wake(struct hive_stream *stream);

/* A connection that continues with another protocol. */
struct hive_upgrade;

/* Called once for each hive_request_upgrade, on the thread of the loop. The callee owns `socket`
 * (non-blocking) until it calls hive_upgrade_close, which closes it. `early`: bytes that the client has sent
 * already, valid during the call. `upgrade` is NULL if the connection was not handed over: the client has
 * disconnected or has not requested the protocol, or the server is stopping. */
typedef void hive_upgraded(struct hive_upgrade *upgrade, int socket, const void *early, size_t bytes,
                           void *context);

/* Answers with status 101 and hands the connection over. It still counts towards the maximum number of
 * connections, but is never closed for being idle or slow. Requests without the header "Upgrade:
 * PROTOCOL" are answered with 426. */
void hive_request_upgrade(struct hive_request *request, const char *protocol, hive_upgraded *upgraded,
                          void *context);

/* The TCP socket, for its options. With TLS, it differs from the callee's socket. */
int hive_upgrade_transport(const struct hive_upgrade *upgrade);

/* Closes the connection and frees `upgrade`. Call it on the thread of the loop, when the loop
 * no longer polls the socket. */
void hive_upgrade_close(struct hive_upgrade *upgrade);

#endif
