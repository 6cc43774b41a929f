/* A request, from its first line to the last byte of its answer. */
#ifndef HTTPD_REQUEST_H
#define HTTPD_REQUEST_H

#include "hive/limits.h"
#include "httpd/access.h"
#include "httpd/router.h"
#include "httpd/server.h"

struct text {
    SLIST_ENTRY(text) link;
    char text[];
};

struct hive_request {
    struct hive_server *server;
    /* NULL: it was closed before the handler has answered. */
    struct connection *connection;
    /* For the handlers. */
    void *context;
    /* Static if there is a route, else owned by libmicrohttpd; NULL until the head was read. */
    const char *method;
    /* Headers, if the connection was closed: name NUL value NUL … */
    struct hive_buffer kept;
    /* Owned: values of headers that were given to the handler, which may need them longer than the
     * connection. */
    SLIST_HEAD(, text) texts;
    /* Owned by libmicrohttpd, valid until the head was read. */
    const char *target_text;
    struct target target;
    struct access access;
    /* NULL if the request was rejected earlier. */
    const struct hive_route *route;
    unsigned segment_count;
    struct {
        const char *text; /* in `segment_texts` */
        size_t bytes;
    } segments[HIVE_ROUTE_SEGMENTS];
    struct hive_buffer segment_texts;
    struct hive_buffer body;
    /* Received bytes, kept or dropped. */
    uint64_t body_bytes;
    /* The counter to which the size of `body` was added; NULL: none yet. */
    struct budget *body_budget;
    /* HTTP/1.0. */
    bool is_old;
    /* Counted as a request of a client. */
    bool is_client;
    /* See request_exempt. */
    bool is_exempt;
    /* Without a token, although the cluster has one: see struct budget. */
    bool is_anonymous;

    /* Headers of the answer: name NUL value NUL … */
    struct hive_buffer headers;
    struct MHD_Response *response;
    unsigned status;
    /* Memory of `response`, or what a stream has prepared (hive_stream_hold). */
    size_t answer_bytes;
    /* Owned; NULL: the answer is no stream. */
    struct hive_stream *stream;
    /* Owned; NULL: the connection stays with the server. */
    struct hive_upgrade *upgrade;
    /* Passes an answer from another thread to the loop. */
    struct hive_mail answer_mail;

    /* The following fields belong to the loop's thread. */
    /* libmicrohttpd has called request_handle, which has not returned yet. */
    bool is_current;
    /* A handler was called. The request is counted in server->unsent, and until it is
     * answered, in server->unanswered. */
    bool is_admitted;
    /* `response` and `status` are set; without a response, the answer was lost. */
    bool is_answered;
    /* The answer was passed to libmicrohttpd. */
    bool is_sending;
    /* The answer is sent at this time; 0: at once. Only for simulated network faults. */
    int64_t answer_at_ms;

    /* Empty if the target is valid. Last, because only its first byte is initialized. */
    struct hive_error target_error;
};

/* Callbacks of libmicrohttpd. `context` is the server. */
void *request_create(void *context, const char *target, struct MHD_Connection *handle);
enum MHD_Result request_handle(void *context, struct MHD_Connection *handle, const char *url,
                               const char *method, const char *version, const char *upload_data,
                               size_t *upload_bytes, void **request);
void request_destroy(void *context, struct MHD_Connection *handle, void **request,
                     enum MHD_RequestTerminationCode code);

/* Frees a request that has ended, and was kept for the next one of its connection. NULL is allowed. */
void request_free(struct hive_request *request);

/* True for requests of other nodes, and for health checks with the token, such as those of the leader. There
 * must be a route. */
bool request_is_trusted(const struct hive_request *request);

/* True if the request only waits for the server: it has an answer, or waits for the next turn of the loop.
 * Its connection can be resumed at any time. */
bool request_is_ready(const struct hive_request *request);

/* The value of a header, or NULL. Valid as long as the connection. */
const char *request_header(const struct hive_request *request, const char *name);

/* Value of a header in a list (name NUL value NUL …), or NULL. */
const char *headers_find(const struct hive_buffer *headers, const char *name);

/* Answers the request, from any thread. Takes ownership of `response`. The request may
 * be freed when this returns. */
void request_publish(struct hive_request *request, unsigned status, struct MHD_Response *response);

/* Copies `headers` into `response`. That takes three allocations for each, which are cheap only if they are
 * freed before the next answer's, so it is done just before sending. */
void response_add_headers(struct hive_request *request);

/* Sets the memory that the answer takes. */
void request_hold(struct hive_request *request, size_t bytes);

/* Closes the source of a stream, and frees the stream. NULL is allowed. */
void stream_destroy(struct hive_stream *stream);
/* Serves some of the connections in CONNECTION_WOKEN, and requests a turn for the others. */
void streams_send_woken(struct hive_server *server);

/* Frees it. Calls its callback if the connection was never handed over. NULL is allowed. */
void upgrade_destroy(struct hive_upgrade *upgrade);

#endif
