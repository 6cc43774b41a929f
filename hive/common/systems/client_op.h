/* A client's get, put or delete of one key, the same for every system. Only for the thread of its session. */
#ifndef INTERNAL_CLIENT_OP_H
#define INTERNAL_CLIENT_OP_H

#include "hive/api.h"
#include "hive/history.h"
#include "systems/system.h"

/* The caller owns it. It must stay in place until `done` or client_op_cancel. */
struct client_op {
    struct hive_session *session;
    /* Not owned. The addresses are tried in this order. */
    const struct hive_target *target;
    /* Needs no escaping in a URL. */
    char key[64];
    /* Its type and condition; the value of a put is its number. */
    struct hive_history_op request;
    /* If not empty, a system that can recognize a repeated write by it repeats one of unknown outcome. */
    char idempotency_key[HIVE_IDEMPOTENCY_KEY_BYTES];
    /* For each attempt, > 0; and how long to look for a leader, or 0 to try each address once. */
    int64_t attempt_ms, timeout_ms;
    /* The answer must reveal a change of the leader: by its term, or else by coming from the leader. */
    bool names_leader;
    void (*done)(struct client_op *op);
    void *context;

    /* The outcome and the answer. The index is 0 if the system has none. */
    struct hive_history_op answer;
    /* The node that has answered, or empty; and the term in which it did, or 0. */
    char from[HIVE_ADDRESS_BYTES];
    uint64_t term;
    /* Why it was refused. */
    struct hive_error refusal;

    /* For the system. */
    struct hive_pending_call *call;
    size_t attempts;
};

/* Carries it out, and blocks. It sets `done` and `context` itself. */
void client_op_wait(const struct hive_system *sys, struct client_op *op);

/* `done` is not called. A write may be applied nevertheless. */
void client_op_cancel(struct client_op *op);

#endif
