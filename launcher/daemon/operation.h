/* An operation is one request to the launcher while it is being carried out. The advance_ function of its
 * verb takes the steps that start the change, and an answer_..._operation function then waits for the
 * outcome. Every request is answered exactly once. This header is shared by the files that implement
 * operations.h. */
#ifndef DAEMON_OPERATION_H
#define DAEMON_OPERATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/survey.h"
#include "daemon/operations.h"
#include "hive/api.h"
#include "hive/buffer.h"

/* The times after which a request is answered, even if its outcome is unknown. */
#define NODE_TIMEOUT_MS   (NODES_GRACE_MS + 5000)
#define MEMBER_TIMEOUT_MS 15000 /* a queen that joins has to receive the state */
#define LINK_TIMEOUT_MS   5000

#define RETRY_MS 50

enum phase {
    PHASE_NEW,
    PHASE_QUERYING, /* waits for the status of the queens */
    PHASE_REMOVING, /* the leader removes the member, or shows whether it would admit it again */
    PHASE_ENDING,   /* waits for the process of a removed node to end */
    PHASE_WAITING,  /* everything was started; the answer waits for the outcome */
    PHASE_DONE,
    PHASE_ANSWERED,
};

struct operation {
    struct operations *all;
    struct nodes *nodes;
    struct control_call *call;             /* owned */
    const struct control_request *request; /* points into `call` */
    enum phase phase;
    int64_t begun_ms, deadline_ms; /* monotonic */
    /* The time at which to continue even if nothing has happened, or INT64_MAX for never. */
    int64_t due_ms;
    struct survey status;
    /* The names of the nodes that the operation applies to. The operation owns the array. */
    char (*names)[HIVE_NAME_BYTES];
    size_t name_count;
    /* The request that asks the queens to remove the node, or NULL. The operation owns it. */
    struct hive_pending_call *removal;
    /* The request that is used instead of `removal` for a system that has a `change` function. */
    struct hive_change change;
    enum { REMOVAL_PENDING, REMOVAL_DONE, REMOVAL_FAILED } removal_state;
    /* If the removal has failed, the HTTP status for the answer and the reason. */
    unsigned removal_status;
    char removal_failure[HIVE_ERROR_BYTES];
    /* If the queen to be removed is the leader: its term, and when to survey the queens next for its
     * successor. Otherwise, both are 0. */
    uint64_t leader_term;
    int64_t survey_due_ms;
    /* The removed node as JSON, or NULL. The operation owns the text. */
    char *removed_json;
    /* For a time-out: the request to each node of `names`, or NULL. The operation owns the array. */
    struct time_out *time_outs;
    /* A warning for the client, or NULL. */
    const char *note;
    char note_text[1024]; /* the storage for a note that is not a constant */
    struct operation *next;
};

/* ---- operation.c ---- */

void answer_json(struct operation *operation, struct hive_buffer *json);
void answer_ok(struct operation *operation, int64_t now_ms);

/* Answers the request with an HTTP error and a formatted message. The word "queen" in the format is replaced
 * by the word that the cluster's system uses for its members. */
void answer_problem(struct operation *operation, unsigned status, const char *type, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Answers that the cluster is stopping: with 503 if nothing was changed yet, and otherwise with 504. */
void answer_stopping(struct operation *operation);
/* Answers with a conflict, because a later request has changed what the node `name` is to do. */
void answer_replaced(struct operation *operation, const char *name);

/* Answers with an error that says that node `i` has died, and where its log is. `when` is appended to "died".
 * If the node could not be started, its log has nothing, so the answer gives the reason instead. */
void answer_dead(struct operation *operation, size_t i, const char *when);

/* Answers with success, the node that `node_json` describes, and the operation's note. */
void answer_node(struct operation *operation, const char *node_json);
/* Answers with success and the current description of node `i`. */
void answer_node_now(struct operation *operation, size_t i);

/* Answers with success and the descriptions of all nodes of the operation, which must still exist. */
void answer_nodes(struct operation *operation);

/* Stores the index of the node `name` in `*i`. If the node has been removed, answers the request with a
 * conflict and returns false. */
bool find_name(struct operation *operation, const char *name, size_t *i);

/* Adds `name` to the nodes that the operation applies to, unless it is among them. */
void add_name(struct operation *operation, const char *name);

/* Returns true if the verb can be applied to a node in the state that `plan` describes. */
bool is_possible(enum control_verb verb, const struct plan *plan);

/* Stores the indexes of the nodes that `target` means in `found`, and their number in `*count`. `excluded`
 * has the nodes at the other end of a link, or is NULL. Returns 0 or a negative errno. After a failure, the
 * request has been answered or, if there is no leader yet, will be retried. */
int find_targets(struct operation *operation, const char *target, bool allows_many, const size_t *excluded,
                 size_t excluded_count, size_t *found, size_t *count);

/* Stores the index of the one node that the request names in `*i`. Later calls find the same node. Returns
 * false if there is none; the request has then been answered, or will be retried. */
bool find_target(struct operation *operation, size_t *i);

/* Returns true if node `i` is in a state that allows the request, and still has the process that the request
 * names, if any. Otherwise, answers the request with a conflict. */
bool check_node(struct operation *operation, size_t i);

/* ---- process_operations.c ---- */

/* Begins to kill, stop, pause, resume or restart the requested nodes, by setting the state that they are to
 * reach. */
void advance_node(struct operation *operation, int64_t now_ms);
/* Answers the request once all its nodes have reached the wanted state, one has failed, or the deadline has
 * come. */
void answer_node_operation(struct operation *operation, int64_t now_ms);

/* ---- member_operations.c ---- */

/* Adds the requested nodes, or rejects the request. New queens wait until the cluster has formed. */
void advance_add(struct operation *operation, int64_t now_ms);
/* Takes the next step in removing the requested node from the cluster. */
void advance_remove(struct operation *operation, int64_t now_ms);
/* Takes the next step in wiping the requested node: checks that this is safe, and restarts it without its
 * data. */
void advance_wipe(struct operation *operation, int64_t now_ms);
/* Answers a request to add, remove, wipe or undo once its nodes have joined or are removed, one has failed,
 * or the deadline has come. */
void answer_member_operation(struct operation *operation, int64_t now_ms);

/* Returns true if this wipe or removal of a queen must wait for another one. Queens are wiped and removed one
 * at a time, in the order of the requests, except that a forced request never waits. Otherwise, check_quorum
 * would count a voter that another operation is about to take away. */
bool must_wait(const struct operation *operation);

/* Postpones an operation for which must_wait is true, or rejects it if it has waited too long. */
void await_turn(struct operation *operation, int64_t now_ms);

/* ---- time_out_operation.c ---- */

/* Sends the request to time out to all named queens at once, or rejects the operation. */
void advance_time_out(struct operation *operation, int64_t now_ms);
/* Answers the request once all its queens have answered, or the deadline has come. */
void answer_time_out(struct operation *operation, int64_t now_ms);
/* Frees the operation's `time_outs`, if it has any, and ignores the answers that are still to come. */
void forget_time_outs(struct operation *operation);

/* ---- link_operations.c ---- */

/* Sets or heals the requested faults on links, and has the new rules sent to the nodes. */
void advance_links(struct operation *operation, int64_t now_ms);
/* Sets the requested slow motion for all queens. */
void advance_slow(struct operation *operation, int64_t now_ms);

/* Answers the request once all affected nodes that run have confirmed the change, one has rejected it, or the
 * deadline has come. */
void answer_link_operation(struct operation *operation, int64_t now_ms);

#endif
