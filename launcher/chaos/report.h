/* Checks what the clients saw, and reports the result. Pure. */
#ifndef CHAOS_REPORT_H
#define CHAOS_REPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/majority.h"
#include "chaos/observer.h"
#include "chaos/plan.h"
#include "hive/buffer.h"
#include "hive/history.h"
#include "hive/limits.h"
#include "hive/options.h"

struct chaos_report {
    /* ---- what happened: set by the caller, who keeps what the pointers refer to ---- */

    const char *cluster;
    /* Its nodes are not called queens. */
    bool is_foreign;
    uint64_t seed;
    int64_t ran_ms;
    const struct chaos_plan *plan;
    char (*names)[HIVE_NAME_BYTES]; /* of the queens */
    /* Bit i: queen i was down from the start, and is left out. */
    uint64_t down;
    /* Faults that were injected, by kind, and those that were not possible at their time. */
    int faults[CHAOS_KINDS], skipped;
    /* By the clock of the history: when the first fault took effect, and when the faults were removed. */
    int64_t faults_from_us, faults_until_us;
    bool is_harsh;
    struct majority_losses majority_losses;
    struct observation observation; /* owned */
    /* The last read of each key was made after the faults had ended. */
    const struct hive_history *history;
    int keys;
    /* All queens are back and agree, and every key was read; how long that took, or what is missing. */
    bool has_recovered;
    int64_t recovered_ms;
    const char *trouble;
    /* A line for each queen that has died without a fault; or NULL. */
    const char *crashes;

    /* ---- the result ---- */

    int acknowledged, unknown, refused, lost; /* writes */
    /* Writes that were both sent and acknowledged between the first fault and the end of the faults. */
    int acknowledged_during_faults;
    /* Writes that were answered and changed nothing: a condition was false, or there was no such key. */
    int without_effect;
    /* The longest time without an acknowledged write. */
    int64_t longest_gap_ms;
    int reads, reads_failed;
    /* Keys whose history is not linearizable, or too large to decide. */
    int keys_wrong, keys_undecided;
    /* What is wrong, one per line. */
    struct hive_buffer findings;
    /* OK, FAILED, or UNKNOWN if it could not be decided. */
    enum hive_exit status;
    bool is_ok;
    /* The checks found nothing, but there was no fault, or no write was acknowledged during the faults. */
    bool is_untested;
};

/* Fills the result. */
void chaos_report_check(struct chaos_report *report);
void chaos_report_finish(struct chaos_report *report);

/* Appends the report for people, or as a JSON object. */
void chaos_report_describe(const struct chaos_report *report, struct hive_buffer *text);
void chaos_report_json(const struct chaos_report *report, struct hive_buffer *json);

#endif
