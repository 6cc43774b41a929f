/* What every queen was at every moment of the last two hours: the data of the ELECTIONS and COMMITS
 * panels. Bounded; any part of it can be read, so that the past can be shown, too. Times are unix times.
 * Pure. */
#ifndef MODEL_TIMELINE_H
#define MODEL_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/api.h"

#define TIMELINE_KEPT_MS INT64_C(7200000)
#define TIMELINE_SPANS   4096 /* of one queen and kind; the oldest are dropped first */
#define TIMELINE_COMMITS 16384
#define TIMELINE_ROWS    (2 * HIVE_QUEENS) /* with queens that left the cluster */

/* In ascending order of importance, for cells that cover several states. */
enum timeline_state {
    TIMELINE_UNKNOWN,
    TIMELINE_FOLLOWER,
    TIMELINE_LEADER,
    TIMELINE_SILENT,
    TIMELINE_PAUSED,
    TIMELINE_DOWN,
    TIMELINE_PRE_VOTE,
    TIMELINE_CANDIDATE,
};

/* A state, from that time until the next span. */
struct span {
    int64_t from_ms;
    uint64_t term;
    enum timeline_state state;
    /* Of a leader: it was elected because its predecessor has requested that. */
    bool is_handed_over;
    /* Of a candidate: the user has timed it out. */
    bool is_timed_out_by_user;
};

struct spans {
    /* Owned; in order of time. */
    struct span *items;
    size_t count, capacity;
};

struct timeline_row {
    char address[HIVE_ADDRESS_BYTES];
    int64_t process; /* see hive_health_process */
    /* Reported by the queen, with exact times, also of changes between two polls. */
    struct spans roles;
    /* Observed from here: whether the process answered. TIMELINE_FOLLOWER stands for "answered". */
    struct spans presence;
};

/* The cluster's commit index at some time. */
struct commit_sample {
    int64_t at_ms;
    uint64_t commit;
};

struct timeline {
    /* Owned. */
    struct timeline_row *rows;
    size_t count;
    /* Owned; in order of time. */
    struct commit_sample *commits;
    size_t commit_count;
    /* Names the cluster of the last leader. */
    char log_group[sizeof((struct hive_health *)0)->log_group];
};

void timeline_finish(struct timeline *timeline);

/* A queen's answer. `clock_ms`: how far its clock is ahead of the one of `unix_ms`. */
void timeline_take_health(struct timeline *timeline, const char *address, const struct hive_health *health,
                          int64_t clock_ms, int64_t unix_ms);

/* The queen's process was seen to change: TIMELINE_FOLLOWER if it answers. */
void timeline_take_presence(struct timeline *timeline, const char *address, enum timeline_state state,
                            int64_t unix_ms);

/* A pause that was over before the queen's first answer. Call after that answer, in order of time. A pause
 * of an earlier process is ignored. */
void timeline_take_pause(struct timeline *timeline, const char *address, int64_t from_ms, int64_t until_ms);

/* The commit index at that time, interpolated; negative if unknown. */
double timeline_commit(const struct timeline *timeline, int64_t unix_ms);

/* Commits per second in each of `count` cells of `cell_ms`, the last of which contains `until_ms`;
 * negative: unknown. */
void timeline_rates(const struct timeline *timeline, int64_t until_ms, int64_t cell_ms, double *rates,
                    int count);

/* The start of the cell that contains `unix_ms`. Cells start at multiples of `cell_ms`, so that a row
 * moves by whole cells. */
int64_t timeline_cell_start(int64_t unix_ms, int64_t cell_ms);

/* The states in `count` cells of `cell_ms`, the last of which contains `until_ms`; later changes are left
 * out. A cell with an election shows it, however short it was. */
void timeline_cells(const struct timeline *timeline, const char *address, int64_t until_ms, int64_t cell_ms,
                    enum timeline_state *cells, int count);

/* A term, and when the first queen was in it. */
struct term_start {
    int64_t from_ms;
    uint64_t term;
};

/* The newest terms that began before `until_ms`, oldest first, `capacity` at most. Returns their number. */
size_t timeline_terms(const struct timeline *timeline, int64_t until_ms, struct term_start *terms,
                      size_t capacity);

/* Returns the first time at `from_ms` or later at which a queen became leader, or 0 if none is known. */
int64_t timeline_first_win(const struct timeline *timeline, int64_t from_ms);

/* A queen became leader at `from_ms` or later, and before `before_ms`. */
bool timeline_has_win(const struct timeline *timeline, int64_t from_ms, int64_t before_ms);

/* The elections from `from_ms` to `until_ms` that were won by queens that have answered ever since: not those
 * of leaders that were then killed, paused or restarted, and no transfers or time-outs by the user. */
int timeline_count_wins(const struct timeline *timeline, int64_t from_ms, int64_t until_ms);

/* The start of the nearest election before or after that time; 0: none is known. All rounds up to a win are
 * one election. */
int64_t timeline_election_before(const struct timeline *timeline, int64_t unix_ms);
int64_t timeline_election_after(const struct timeline *timeline, int64_t unix_ms);

#endif
