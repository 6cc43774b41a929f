/* The schedule of faults, drawn from a seed: the same settings give the same plan. Pure. */
#ifndef CHAOS_PLAN_H
#define CHAOS_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"

/* The queens that a fault of the first five kinds is for are not available while it lasts. */
enum chaos_kind {
    CHAOS_KILL,
    CHAOS_PAUSE,
    CHAOS_STOP,
    CHAOS_WIPE,  /* ends when the queen is a voter again */
    CHAOS_CUT,   /* disconnects some queens from the others */
    CHAOS_DELAY, /* on all links */
    CHAOS_LOSE,  /* on all links */
    CHAOS_TRANSFER,
};
#define CHAOS_KINDS 8
extern const char *const chaos_kind_names[CHAOS_KINDS];

/* Of a cut: what the queens send to the others, what they receive from them, or both. CHAOS_ALL_WAYS also
 * cuts the links between the victims. */
enum chaos_way { CHAOS_BOTH_WAYS, CHAOS_OUTWARD, CHAOS_INWARD, CHAOS_ALL_WAYS };

struct chaos_fault {
    int64_t at_ms, until_ms; /* since the beginning */
    enum chaos_kind kind;
    /* It is for the queen that is leader at that time; or else for these: bit 0 is the first queen. */
    bool is_leader;
    uint64_t victims;
    enum chaos_way way;
    int64_t delay_ms, jitter_ms;
    int percent;
    bool takes_majority; /* it is the outage of the majority that a harsh plan adds */
};

/* When the faults begin. */
enum chaos_start {
    /* For clients that need no set-up: the faults keep the times of the seed, and the outage of the majority
     * begins before the first one. */
    CHAOS_START_EARLY,
    /* For a set-up of unknown length: the faults keep the times of the seed, and the outage of the majority
     * begins a few seconds after the first one. */
    CHAOS_START_CALM,
    /* The plan is moved to `first_fault_ms`, and may end later than `for_ms`. The outage of the majority
     * comes first, and the other faults follow its end. */
    CHAOS_START_CHOSEN,
};

struct chaos_settings {
    uint64_t seed;
    size_t queens;
    /* Queens that are down all the time; a bit for each. */
    uint64_t down;
    /* A bit for each kind. */
    unsigned kinds;
    int64_t for_ms, every_ms;
    /* One fault takes the majority away, if the kinds allow that, and the others may do so. */
    bool is_harsh;
    enum chaos_start start;
    int64_t first_fault_ms; /* only for CHAOS_START_CHOSEN */
};

struct chaos_plan {
    struct chaos_fault *faults; /* owned; sorted by at_ms */
    size_t count;
};

/* How many queens may be away at the same time. */
size_t chaos_plan_spare(const struct chaos_settings *settings);

/* At most that many queens are away at the same time, and at most one of them has lost its disk. */
void chaos_plan_make(struct chaos_plan *plan, const struct chaos_settings *settings);
void chaos_plan_finish(struct chaos_plan *plan);

/* How many queens the fault takes away. */
size_t chaos_fault_cost(const struct chaos_fault *fault);

/* Returns true if the fault stops messages from queen `from` to queen `to`. Its victims must be known. */
bool chaos_fault_blocks(const struct chaos_fault *fault, size_t from, size_t to);

/* Returns true if the fault lasts until it is undone. The others are over once they have been injected. */
bool chaos_fault_lasts(const struct chaos_fault *fault);

/* Returns true if the plan cuts the leader off often enough for its length. Only then can the old leader be
 * asked for a key that a new one has changed. */
bool chaos_plan_tests_reads(const struct chaos_plan *plan, const struct chaos_settings *settings);

/* Parses the names of kinds into bits. 0, or -EINVAL and a message. */
int chaos_kinds_parse(const struct hive_strings *words, unsigned *kinds, struct hive_error *error);

/* Appends the two sides of a cut as the launcher takes them: "q1,q2" and "q3,q4,q5". Its victims must be
 * known. */
void chaos_cut_sides(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES], size_t queens,
                     struct hive_buffer *from, struct hive_buffer *to);

/* Appends the fault as the arguments of the launcher that would inject it: "cut q1,q2 q3,q4,q5 --one-way".
 * Its victims must be known. */
void chaos_fault_command(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES], size_t queens,
                         struct hive_buffer *text);

/* Appends the fault as JSON reports have it: "kill leader", "cut q1 q2 (one way, out)". */
void chaos_fault_describe(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES],
                          struct hive_buffer *text);

#endif
