/* A client's get, put or delete of one key, the same for every system. Only for the thread of its session. */
#ifndef INTERNAL_CLIENT_OP_H
#define INTERNAL_CLIENT_OP_H

#include "hive/api.h"
#include "hive/history.h"
#include "systems/system.h"

/* One operation with its result. The caller owns it, and must keep it in place until `done` is called or
 * client_op_cancel cancels it. */
struct client_op {
    struct hive_session *session;
    /* The nodes to try, in this order. Not owned. */
    const struct hive_target *target;
    /* The key, which must need no escaping in a URL. */
    char key[64];
    /* The type and the condition of the operation. A put writes `request.number` as its value. */
    struct hive_history_op request;
    /* If this key is not empty, a system that recognizes repeated writes by such a key repeats a write whose
     * outcome is unknown. */
    char idempotency_key[HIVE_IDEMPOTENCY_KEY_BYTES];
    /* The timeout of each attempt (> 0), and how long to look for a leader (0 tries each address once). */
    int64_t attempt_ms, timeout_ms;
    /* The answer must reveal a change of the leader: by its term, or else by coming from the leader. */
    bool names_leader;
    /* Redirects to nodes outside the target are not followed. */
    bool is_confined;
    void (*done)(struct client_op *op);
    void *context;

    /* The outcome and the answer. The index is 0 if the system has none. */
    struct hive_history_op answer;
    /* The node that has answered (or empty), and the term in which it answered (or 0). */
    char from[HIVE_ADDRESS_BYTES];
    uint64_t term;
    /* The reason why the operation was refused, if it was. */
    struct hive_error refusal;

    /* The system's own state: its pending call, and the number of failed attempts. */
    struct hive_pending_call *call;
    size_t attempts;
};

/* Carries out the operation on the system `sys`, and blocks until it has ended. Overwrites `op->done` and
 * `op->context`. */
void client_op_wait(const struct hive_system *sys, struct client_op *op);

/* Cancels an operation, whose `done` is then not called. A write may be applied nevertheless. */
void client_op_cancel(struct client_op *op);

#endif
