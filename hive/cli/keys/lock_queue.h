/* The order in which waiters get a lock. Each has a ticket, a key with a short lease, and asks for the lock
 * once no older ticket is left. Exclusion depends on the lock's key alone, so it also holds for clients that
 * ignore the queue. Thread: main. */
#ifndef CLI_LOCK_QUEUE_H
#define CLI_LOCK_QUEUE_H

#include "hive/api.h"

#define LOCK_TICKET_BYTES 64

struct lock_queue {
    struct hive_target *target;
    const char *key;
    char process[HIVE_NAME_BYTES + 24]; /* this one, as "HOST (pid N)" */
    /* The key of this waiter's ticket, and the length of the part that all tickets for the lock share. */
    char ticket[LOCK_TICKET_BYTES];
    int prefix_bytes;
    int64_t ttl_ms, renew_at_ms;
    /* The ticket may exist. */
    bool has_joined;
    /* As of `index` of the log: the lease of the ticket (0: there is none), the number of older tickets, and
     * the key of the newest of these. */
    uint64_t index, lease;
    size_t ahead;
    char predecessor[LOCK_TICKET_BYTES];
};

/* `target` and `key` must outlive the queue. A waiter that dies keeps its place for at most `ttl_ms`. */
void lock_queue_init(struct lock_queue *queue, struct hive_target *target, const char *key, int64_t ttl_ms);

/* Reads the tickets. Without its own one, this waiter is behind all. Returns as hive_call. */
enum hive_exit lock_queue_read(struct lock_queue *queue, int64_t timeout_ms, struct hive_error *error);

/* Writes a ticket if the last read has found none, or renews it when that is due.
 * Call it after each read while waiting: that also repeats what has failed. */
void lock_queue_stay(struct lock_queue *queue, int64_t timeout_ms);

/* Deletes the ticket. If that fails, it ends with its lease. */
void lock_queue_leave(struct lock_queue *queue, int64_t timeout_ms);

#endif
