/* A verdict is the result of a scenario. A failure rests on the requests, the replies, the faults, and the
 * contract of the lab. What was guessed from the messages between replicas appears only in the explanation,
 * and decides between "passed" and "not tested". */
#ifndef CHECK_VERDICT_H
#define CHECK_VERDICT_H

#include "check/scenarios.h"
#include "history/contradiction.h"
#include "hive/options.h"

enum verdict_kind {
    VERDICT_PASSED,
    VERDICT_BROKEN,
    VERDICT_CRASHED,
    VERDICT_NO_PROGRESS,
    VERDICT_NOT_TESTED,
    VERDICT_SKIPPED,
    VERDICT_KINDS
};

/* The kinds of findings that fail no scenario, but that the user should know about. */
enum warning_kind {
    WARNING_OUTPUT,
    WARNING_FILES,
    WARNING_COMPANY,
    WARNING_LEADERS,
    WARNING_FIELDS,
    WARNING_SNAPSHOTS,
    WARNING_BREACH, /* the first of one for each enum minor_breach; only these fail a check with --strict */
    WARNING_PACE = WARNING_BREACH + MINOR_BREACHES,
    WARNING_KINDS
};

struct verdict_op {
    struct hive_history_op op;
    struct trial_request request;
    /* The value that the operation writes, and the value that a cas expects. */
    uint64_t value, expected_value;
};

/* The result of one run. It owns its texts, which are NULL if they do not apply. */
struct verdict {
    const struct scenario *scenario;
    enum verdict_kind kind;
    int64_t seed, duration_ms, acknowledged;
    char *reason, *warnings[WARNING_KINDS];
    /* For each minor breach among the warnings, a verdict of its own that explains the breach like a failure;
     * or NULL. They are owned, and only they have a `clause`. */
    struct verdict *breaches[MINOR_BREACHES];
    const struct minor_clause *clause;
    /* Whether the trial was ended from outside, and whether a replica may have ended for a lack of memory or
     * a port. */
    bool was_stopped, may_lack_resources;

    /* The remaining members explain a failure. These are its time, and the operations and steps that led to
     * it, in order. */
    int64_t at_us;
    struct verdict_op ops[CONTRADICTION_OPS];
    struct trial_step steps[TRIAL_STEPS];
    size_t op_count, step_count;
    /* The scenario's `ending_text` if its second part had begun. It is not owned. */
    const char *ending_text;
    /* A line that names the peers of a lab that got a call of Snapshot after every entry. */
    char *snapshots;
    /* The rule that the observation itself contradicts, and the one that was under test; or NULL. */
    const struct rule *rule, *tested_rule;
    /* A fact that explains more than `reason`, and is printed in its place as the heading. */
    char *heading;
    /* The reason is a slip in the use of the protocol, so there is no rule. `quote` is the message that shows
     * it. */
    bool is_slip;
    char *quote;
    /* A summary of the messages during the wait for progress. */
    char *seen;
    /* For a lab: where its goroutines wait, and which part of the lab comes next. `next` is not owned. */
    char *waits;
    const char *next;
    /* No replica has sent its hello. */
    bool was_mute;
    struct hive_strings hints;
    /* The last lines of output of the replica that crashed or did not start, and the crash_signature of
     * its output. */
    char *output, *signature;
    /* The commands that repeat and replay the failure, and the paths of its recording and logs. The caller
     * sets them. */
    char *repeat, *watch, *recording, *logs;
};

/* Judges a trial whose scenario has ended, and initializes `verdict` with the result and its explanation. */
void verdict_init(struct verdict *verdict, const struct scenario *scenario, struct trial *trial);
void verdict_skip(struct verdict *verdict, const struct scenario *scenario, int64_t seed, const char *reason);
void verdict_finish(struct verdict *verdict);
bool verdict_is_failure(const struct verdict *verdict);
/* Returns true if two failures seem to have the same cause. */
bool verdict_is_like(const struct verdict *one, const struct verdict *other);

/* Makes a slip the reason of a failure. The former reason becomes a hint, unless it was a broken rule or
 * another slip. `quote` is the message that shows the slip, or NULL. */
void verdict_blame_slip(struct verdict *verdict, const char *reason, const char *quote);
/* Adds `text` to the hints of the verdict, and frees `text`. */
void verdict_add_hint(struct verdict *verdict, char *text);

#endif
