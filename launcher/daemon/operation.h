/* One request to the launcher while it is carried out: shared by the files that implement operations.h. */
#ifndef DAEMON_OPERATION_H
#define DAEMON_OPERATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/survey.h"
#include "daemon/operations.h"
#include "hive/api.h"
#include "hive/buffer.h"

/* Until a request is answered, even if its outcome is unknown. */
#define NODE_TIMEOUT_MS   (NODES_GRACE_MS + 5000)
#define MEMBER_TIMEOUT_MS 15000 /* a queen that joins has to receive the state */
#define LINK_TIMEOUT_MS   5000

#define RETRY_MS 50

enum phase {
    PHASE_NEW,
    PHASE_QUERYING, /* the status of the queens */
    PHASE_REMOVING, /* the leader removes the queen from the members, or shows whether it would */
    PHASE_ENDING,   /* the process of a removed node */
    PHASE_WAITING,  /* everything was started; the answer waits for the outcome */
    PHASE_DONE,
    PHASE_ANSWERED,
};

struct operation {
    struct operations *all;
    struct nodes *nodes;
    struct control_call *call;             /* owned */
    const struct control_request *request; /* of the call */
    enum phase phase;
    int64_t begun_ms, deadline_ms; /* monotonic */
    /* When to continue although nothing has happened; INT64_MAX: never. */
    int64_t due_ms;
    struct survey status;
    /* Owned. The nodes that the operation is about. */
    char (*names)[HIVE_NAME_BYTES];
    size_t name_count;
    /* Owned. The request that the leader removes the member; or NULL. */
    struct hive_pending_call *removal;
    /* The same for a system with `change`. */
    struct hive_change change;
    enum { REMOVAL_PENDING, REMOVAL_DONE, REMOVAL_FAILED } removal_state;
    /* If it failed: the status for the answer, and the reason. */
    unsigned removal_status;
    char removal_failure[HIVE_ERROR_BYTES];
    /* Owned; the removed node; or NULL. */
    char *removed_json;
    /* A warning for the client; or NULL. */
    const char *note;
    char note_text[1024]; /* for a note that is no constant */
    struct operation *next;
};

/* ---- operation.c ---- */

void answer_json(struct operation *operation, struct hive_buffer *json);
void answer_ok(struct operation *operation, int64_t now_ms);

/* "queen" in the format becomes the word of the cluster's system. */
void answer_problem(struct operation *operation, unsigned status, const char *type, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void answer_stopping(struct operation *operation);
void answer_replaced(struct operation *operation, const char *name);

/* A node that could not be started has written nothing to its log. */
void answer_dead(struct operation *operation, size_t i, const char *when);

void answer_node(struct operation *operation, const char *node_json);
void answer_node_now(struct operation *operation, size_t i);

/* Answers with all nodes of the operation, which must exist. */
void answer_nodes(struct operation *operation);

/* Finds the node's index. False: the node was removed, and the request is answered. */
bool find_name(struct operation *operation, const char *name, size_t *i);

void add_name(struct operation *operation, const char *name);

/* The verb can be applied to a node in this state. */
bool is_possible(enum control_verb verb, const struct plan *plan);

/* Finds the nodes for `target`. `excluded`: those of the other end of a link, or NULL. If that fails, the
 * request is answered, or (no leader yet) tried again later. */
int find_targets(struct operation *operation, const char *target, bool allows_many, const size_t *excluded,
                 size_t excluded_count, size_t *found, size_t *count);

/* The one node of the request; false if there is none (see find_targets). */
bool find_target(struct operation *operation, size_t *i);

/* The request can be carried out for this node; if not, it is answered. */
bool check_node(struct operation *operation, size_t i);

/* ---- process_operations.c ---- */

void advance_node(struct operation *operation, int64_t now_ms);
void answer_node_operation(struct operation *operation, int64_t now_ms);

/* ---- member_operations.c ---- */

void advance_add(struct operation *operation, int64_t now_ms);
void advance_remove(struct operation *operation, int64_t now_ms);
void advance_wipe(struct operation *operation, int64_t now_ms);
void answer_member_operation(struct operation *operation, int64_t now_ms);

/* Queens are wiped and removed one at a time, in the order of the requests, unless that is forced. Otherwise
 * check_quorum would count a voter that another operation is about to take away. */
bool must_wait(const struct operation *operation);

void await_turn(struct operation *operation, int64_t now_ms);

/* ---- link_operations.c ---- */

void advance_links(struct operation *operation, int64_t now_ms);
void advance_slow(struct operation *operation, int64_t now_ms);

/* Waits until all nodes that run have confirmed the change. */
void answer_link_operation(struct operation *operation, int64_t now_ms);

#endif
