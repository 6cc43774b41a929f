/* Sends pieces to a cluster, or fetches them, a few at a time. */
#ifndef PROJECT_TRANSFER_H
#define PROJECT_TRANSFER_H

#include "hive/api.h"
#include "state/projects.h"

/* The time limit of one request. It is long because the pieces under way share the network link. */
#define TRANSFER_ATTEMPT_MS 20000

struct transfer {
    struct hive_http_client *client;
    /* The queens. The one that has answered last is moved to the front. */
    struct hive_target *target;
    /* The timeout for each piece, as in struct hive_call. */
    int64_t timeout_ms;
    /* The id of the project, and the query string of each request, such as "?task=task-7". */
    const char *id, *query;
    /* For each piece, whether it still has to be transferred. */
    bool *is_wanted;
    size_t count;
    /* Appends the body of the request that uploads a piece. If this is NULL, pieces are fetched instead. */
    void (*provide)(void *context, size_t number, struct hive_buffer *body);
    /* Receives the body of the answer for a piece. If it returns an error, the transfer ends. */
    int (*take)(void *context, size_t number, struct fsm_bytes body, struct hive_error *error);
    void *context;
    /* An optional flag with which another thread interrupts the transfer. */
    const atomic_bool *is_stopping;
};

/* Uploads or fetches all wanted pieces, and blocks until that is done. Stops at the first failure, and
 * returns it as hive_call() does. */
enum hive_exit transfer_run(const struct transfer *transfer, struct hive_error *error);

#endif
