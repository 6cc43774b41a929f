/* The proposals of a replica that wait for their log entries to be applied. Zeros are an empty queue.
 * Pointers into it are valid until it changes. */
#ifndef QUEEN_PENDING_H
#define QUEEN_PENDING_H

#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"
#include "replica/answer.h"

/* A proposal or membership change in the log that is not applied yet. */
struct pending_proposal {
    raft_index index;
    raft_term term;
    /* Size of the command. */
    size_t bytes;
    int64_t deadline_ms;
    /* NULL if the request timed out: the client was answered UNKNOWN. */
    queen_done *done;
    void *context;
};

/* Pending proposals in log order, in a ring buffer. */
struct pending {
    struct pending_proposal *items;
    size_t first, count, capacity;
    /* The oldest ones that have timed out. They still count until their entries are applied or truncated. */
    size_t timed_out;
    /* Size of all commands, timed out or not. */
    size_t bytes;
};

void pending_finish(struct pending *pending);

/* Copies the proposal. Its index must be greater than all others. */
void pending_push(struct pending *pending, const struct pending_proposal *proposal);

/* NULL if the queue is empty. */
const struct pending_proposal *pending_oldest(const struct pending *pending);
const struct pending_proposal *pending_newest(const struct pending *pending);
/* The queue must not be empty. */
void pending_pop_oldest(struct pending *pending);
void pending_pop_newest(struct pending *pending);

/* The oldest one that has not timed out; NULL: none. */
const struct pending_proposal *pending_first_waiting(const struct pending *pending);
/* Marks that one as timed out. */
void pending_set_timed_out(struct pending *pending);

#endif
