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
    char process[HIVE_NAME_BYTES + 24]; /* this process, as "HOST (pid N)" */
    /* The key of this waiter's ticket, and the length of the part that all tickets for the lock share. */
    char ticket[LOCK_TICKET_BYTES];
    int prefix_bytes;
    int64_t ttl_ms, renew_at_ms;
    /* True if this waiter has tried to write its ticket, so that the ticket may exist. */
    bool has_joined;
    /* The result of the last read: its log index, the lease of this waiter's ticket (0 if there is none), the
     * number of older tickets, and the key of the newest of these. */
    uint64_t index, lease;
    size_t ahead;
    char predecessor[LOCK_TICKET_BYTES];
};

/* Prepares a waiter for the lock `key`, without contacting the cluster. `target` and `key` must outlive the
 * queue. A waiter that dies keeps its place for at most `ttl_ms`. */
void lock_queue_init(struct lock_queue *queue, struct hive_target *target, const char *key, int64_t ttl_ms);

/* Reads the lock's tickets from the leader, and updates this waiter's place in the queue. A waiter without a
 * ticket is behind all others. Returns what hive_call() returns. */
enum hive_exit lock_queue_read(struct lock_queue *queue, int64_t timeout_ms, struct hive_error *error);

/* Writes this waiter's ticket if the last read has not found it, or renews its lease when that is due. Call
 * this after each read while waiting, so that a failed request is also retried. */
void lock_queue_stay(struct lock_queue *queue, int64_t timeout_ms);

/* Deletes this waiter's ticket. If that fails, the ticket expires with its lease. */
void lock_queue_leave(struct lock_queue *queue, int64_t timeout_ms);

#endif
