/* The outcome of a request to a queen, and the callback that receives it. Shared by the replica, which
 * produces outcomes, and by queen.h, the public API. */
#ifndef QUEEN_ANSWER_H
#define QUEEN_ANSWER_H

#include <stdint.h>

#include "raft/raft.h"
#include "state/state_machine.h"

/* After all outcomes except DONE and UNKNOWN, nothing was changed. */
enum queen_outcome {
    QUEEN_DONE,        /* applied or read */
    QUEEN_NOT_LEADER,  /* `leader` is the address of the leader, if known */
    QUEEN_DISCARDED,   /* only for messages of peers: the message is invalid or not meant for this queen */
    QUEEN_UNKNOWN,     /* timed out, or the entry was truncated here: it may or may not be applied */
    QUEEN_UNCONFIRMED, /* a read: no quorum has confirmed in time that this queen still leads */
    QUEEN_NO_DATA,     /* a stale read: no entry has been applied here yet */
    QUEEN_FULL,        /* a write: the store has reached its maximum size */
    QUEEN_DISK_FULL,   /* a write that needs space: there is hardly any on the leader's disk */
    QUEEN_BUSY,        /* too many requests are pending */
    QUEEN_STOPPING,    /* this queen is shutting down */
    QUEEN_NOT_READY, /* a new leader is still behind, or does not know which commands all members can read */
    QUEEN_TOO_OLD,   /* a member has a version that cannot read this command */
    QUEEN_REFUSED,   /* a membership change or leadership transfer; `refusal` is the reason */
};

enum transfer_failure { TRANSFER_NO_FAILURE, TRANSFER_TIMED_OUT, TRANSFER_LOST_ELECTION };

struct queen_answer {
    enum queen_outcome outcome;
    /* Address of the leader, or NULL if unknown. */
    const char *leader;
    /* Writes: index of the log entry. Reads: index of the last applied entry. */
    uint64_t index;
    /* Writes that were applied. */
    const struct fsm_result *result;
    /* Reads: the state machine, valid during the callback. */
    const struct fsm *fsm;
    /* Stale reads: maximum age of the data; -1 if unknown. */
    int64_t age_ms;
    /* For QUEEN_REFUSED. */
    enum raft_status refusal;
    /* For QUEEN_REFUSED: how a leadership transfer has failed after it had begun. */
    enum transfer_failure transfer_failure;
    /* For QUEEN_FULL: current and maximum size of all keys and values. */
    uint64_t store_bytes, store_bytes_max;
};

/* Called exactly once, on the event loop, possibly before the function that takes it has returned. */
typedef void queen_done(const struct queen_answer *answer, void *context);

#endif
