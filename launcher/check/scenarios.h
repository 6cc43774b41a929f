/* The scenarios of `launcher check`. */
#ifndef CHECK_SCENARIOS_H
#define CHECK_SCENARIOS_H

#include "check/rules.h"
#include "check/trial.h"

struct scenario {
    const char *name, *summary;
    void (*run)(struct trial *trial);
    /* The rule that the scenario was made to test, and a second rule that it exercises, or NULL. */
    const struct rule *rule, *other_rule;
    bool needs_state, needs_cas;
    /* How the scenario treats a lab. With LAB_SKIPS, it tests how requests are answered, which a lab leaves
     * to the adapter. With LAB_WHOLE_LOG, the adapter takes no snapshots, because a snapshot would replace
     * the entries that a bug damages. */
    enum { LAB_RUNS, LAB_SKIPS, LAB_WHOLE_LOG } lab;
    /* A second part for a lab, which follows if the first one has passed; or NULL. See endings.h. */
    void (*ending)(struct trial *trial);
    /* The second part in a few words for the scenario's line, and its plan for an explanation. A failure may
     * come before the planned events. */
    const char *ending_name, *ending_text;
    /* A reply of a wrong form fails this scenario. Other scenarios go on, so that one slip does not hide
     * their results. */
    bool judges_types;
};

/* All scenarios, in the order of the report. The list ends with a zeroed entry. */
extern const struct scenario scenarios[];

/* Starts the replicas, writes all keys, runs the scenario, and reads the keys. */
void scenario_run(const struct scenario *scenario, struct trial *trial);

#endif
