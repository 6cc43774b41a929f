/* The HTTP client, based on libcurl: many requests at once on one thread. The thread waits for them
 * and for its own descriptors in one call, or runs an event loop (libuv) that the client is
 * attached to. Connections are reused.
 *
 * A client may be used only on the thread that created it, except for hive_http_client_wake. */
#ifndef HIVE_HTTP_CLIENT_H
#define HIVE_HTTP_CLIENT_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

struct hive_http_client;
typedef struct uv_loop_s uv_loop_t; /* of libuv */

struct hive_http_response {
    /* 0: there was no answer, see `failure`. */
    int status;
    /* If there was no answer: -ECONNREFUSED, -ETIMEDOUT, -ECONNRESET, -EHOSTUNREACH, -EIO …, and the reason
     * in words: "connection refused". */
    int error_number;
    char failure[160];
    /* If there was no answer: the server may nevertheless have received the request. */
    bool was_sent;
    struct hive_buffer body;
    /* Headers; empty if they are missing or do not fit. */
    char content_type[64], location[1024], etag[64];
    /* -1: not given. */
    int64_t retry_after_s;
    /* The result of an earlier request with the same Idempotency-Key. */
    bool was_replayed;
    int64_t round_trip_us;
};
void hive_http_response_finish(struct hive_http_response *response);

/* Why a request failed, according to the answer (RFC 9457). */
struct hive_problem {
    /* The last part of the problem's URI: "no-leader". Empty if the answer is no problem document. */
    char type[32];
    /* What to do about it; else the status, or why there was no answer. */
    char detail[HIVE_ERROR_BYTES];
};

/* True if the answer is a problem document. */
bool hive_problem_read(const struct hive_http_response *response, struct hive_problem *problem);

/* Called with the response, which is freed afterwards. Its body can be taken. */
typedef void hive_http_done(struct hive_http_response *response, void *context);

/* Receives a part of a body. False: cancel the request. */
typedef bool hive_http_piece(const void *data, size_t bytes, void *context);

struct hive_http_request {
    const char *method;
    /* "http://127.0.0.1:8080/healthz". If this process uses TLS (hive/tls.h), https is used instead. */
    const char *url;
    /* A path: use this socket instead of TCP; or NULL. */
    const char *unix_socket;
    /* The cluster's token or a drone's key; NULL or empty: none. It signs the request, must have signed the
     * answer, and decrypts it. It is never sent (hive/signature.h). */
    const char *token;
    /* Or NULL. */
    const char *content_type;
    /* Further lines "Name: value", ending with NULL; or NULL. */
    const char *const *headers;
    /* With "https://": accept any certificate. For public data that the caller checks in another way. */
    bool is_unverified;
    /* Do not show this node's certificate. Servers reject clients with an expired one. */
    bool is_anonymous;
    /* Copied; or NULL. */
    const void *body;
    size_t body_bytes;
    /* For the whole exchange; > 0, or 0 if there is an idle timeout. */
    int64_t timeout_ms;
    /* > 0: the longest time without data of a successful answer's body. */
    int64_t idle_timeout_ms;
    /* The request is sent after this time; INT64_MAX: never. If that is after the timeout, `done` is called
     * in time, and the request is sent nevertheless, like a late packet. */
    int64_t delay_ms;
    /* The largest body of an answer; 0: HIVE_RESPONSE_BYTES. */
    size_t response_bytes;
    /* Receives the body of a 2xx answer, of any size, with the context of `done`. NULL: the body is in the
     * response. */
    hive_http_piece *piece;
};

/* A client that is driven by hive_http_client_wait. */
struct hive_http_client *hive_http_client_create(void);

/* A client whose requests proceed while `loop` runs; do not use hive_http_client_wait and _wake.
 * hive_http_client_destroy closes its handles; the memory is freed when the loop has run again. */
struct hive_http_client *hive_http_client_attach(uv_loop_t *loop);

/* Drops pending requests without calling back. Not allowed in `done`. NULL is allowed. */
void hive_http_client_destroy(struct hive_http_client *client);

/* Starts a request, and copies what it needs. `done` is called exactly once: by hive_http_client_wait or the
 * event loop, never from here. It may start and forget requests. */
void hive_http_client_start(struct hive_http_client *client, const struct hive_http_request *request,
                            hive_http_done *done, void *context);

/* The client opens no more connections than this to each server; further requests to it wait for one of
 * them. Beyond as many to all servers together, it closes idle ones. */
void hive_http_client_limit(struct hive_http_client *client, int connections);

/* The client holds no more than this of all answers that are being received, apart from small ones. Requests
 * without a token may fill only half of it. A request whose answer has no room fails with -ENOBUFS. */
void hive_http_client_limit_bytes(struct hive_http_client *client, size_t bytes);

/* Only for clients with an event loop: from now on, pending requests fail if they receive no data for
 * `timeout_ms` (> 0). */
void hive_http_client_expire(struct hive_http_client *client, int64_t timeout_ms);

/* Requests with this context continue, but `done` is not called, so the context may be freed. */
void hive_http_client_forget(struct hive_http_client *client, const void *context);

/* Waits until a request makes progress, one of the caller's descriptors is ready, hive_http_client_wake is
 * called or `timeout_ms` is over, and calls back for finished requests. `descriptors` may be NULL. */
void hive_http_client_wait(struct hive_http_client *client, struct pollfd *descriptors, unsigned count,
                           int timeout_ms);

/* Ends a wait early. Any thread. */
void hive_http_client_wake(struct hive_http_client *client);

/* The number of pending requests. */
size_t hive_http_client_pending(const struct hive_http_client *client);

/* Simulates a bad network for all requests of a client. */
struct hive_http_network {
    /* A line "Name: value" for each request, with the sender. */
    const char *header;
    /* The delay of a request to this HOST:PORT; INT64_MAX: it is never sent. */
    int64_t (*delay_ms)(void *context, const char *address);
    void *context;
};

/* `network` is copied; its header and context must outlive the client. */
void hive_http_client_set_network(struct hive_http_client *client, const struct hive_http_network *network);

/* Sends one request and waits for the answer. 0 for any HTTP status, else the negative errno and a message
 * that names the address. Release `response` with hive_http_response_finish in both cases. */
int hive_http_call(const struct hive_http_request *request, struct hive_http_response *response,
                   struct hive_error *error);

#endif
