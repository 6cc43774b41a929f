/* Sends pieces to a cluster, or fetches them, a few at a time. */
#ifndef PROJECT_TRANSFER_H
#define PROJECT_TRANSFER_H

#include "hive/api.h"
#include "state/projects.h"

/* For one request. The pieces that are under way share the link. */
#define TRANSFER_ATTEMPT_MS 20000

struct transfer {
    struct hive_http_client *client;
    /* The queen that has answered last is moved to the front. */
    struct hive_target *target;
    /* See struct hive_call. */
    int64_t timeout_ms;
    /* The project, and what follows the path of each request: "?task=task-7". */
    const char *id, *query;
    /* For each piece, whether it is to be transferred. Cleared once it was. */
    bool *is_wanted;
    size_t count;
    /* Appends the body for a piece. NULL: pieces are fetched. */
    void (*provide)(void *context, size_t number, struct hive_buffer *body);
    /* Gets the answer for a piece. An error ends the transfer. */
    int (*take)(void *context, size_t number, struct fsm_bytes body, struct hive_error *error);
    void *context;
    /* As for hive_call_on; or NULL. */
    const atomic_bool *is_stopping;
};

/* Blocks until all are transferred, or returns the first failure, as hive_call does. */
enum hive_exit transfer_run(const struct transfer *transfer, struct hive_error *error);

#endif
