/* Polls all queens while faults are injected: which one is leader, how long there is none, and whether the
 * safety checks pass. */
#ifndef CHAOS_OBSERVER_H
#define CHAOS_OBSERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"

/* ---- leaders over time; pure ---- */

/* `queen` was leader in this term. Monotonic times; until_ms 0: it still is. */
struct interval {
    size_t queen;
    uint64_t term;
    int64_t from_ms, until_ms;
};

struct leadership {
    /* Owned; in the order in which they were reported. */
    struct interval *intervals;
    size_t count, capacity;
    /* Queens that a fault has taken away; a bit for each. */
    uint64_t away;
};

void leadership_finish(struct leadership *leadership);

/* Takes the answer of a queen that arrived at `now_ms`. */
void leadership_take(struct leadership *leadership, size_t queen, const struct hive_health *health,
                     int64_t now_ms);

/* The queen is away from `at_ms` on, until it returns. It may not notice that, or not be able to report
 * it. */
void leadership_lose(struct leadership *leadership, size_t queen, int64_t at_ms);
void leadership_return(struct leadership *leadership, size_t queen);

/* The leader of the newest term; -1: none. */
int leadership_leader(const struct leadership *leadership);

/* Elections that were won between the two times. */
int leadership_elections(const struct leadership *leadership, int64_t from_ms, int64_t until_ms);

/* Times without a leader. */
struct leaderless {
    int count;
    int64_t p50_ms, max_ms, total_ms;
};

struct leaderless leadership_gaps(const struct leadership *leadership, int64_t from_ms, int64_t until_ms);

/* ---- the observer; any thread ---- */

struct observer;

struct observation {
    uint64_t first_term, last_term;
    int elections;
    struct leaderless leaderless;
    /* Log hashes that were reported by more than one queen. */
    int hashes_compared;
    bool has_different_logs;
    /* Owned; a line for each finding of the safety checks. */
    struct hive_buffer violations;
};

/* Starts a thread that polls the queens of the cluster file. They are numbered in its order. */
struct observer *observer_create(const struct hive_cluster_file *cluster_file);
void observer_destroy(struct observer *observer);

int observer_leader(struct observer *observer);

/* A fault takes these queens away, or returns them; a bit for each. */
void observer_lose(struct observer *observer, uint64_t queens);
void observer_return(struct observer *observer, uint64_t queens);

/* The queen has answered a poll that began after `since_ms`, and is a voter. */
bool observer_has_vote(struct observer *observer, size_t queen, int64_t since_ms);

/* Since then, all queens have answered as voters and have applied the same entries, and one of them leads.
 * If not, `why` gets the reason. */
bool observer_is_recovered(struct observer *observer, int64_t since_ms, struct hive_buffer *why);

/* What was seen between the two times. */
void observer_sum_up(struct observer *observer, int64_t from_ms, int64_t until_ms,
                     struct observation *observation);

#endif
