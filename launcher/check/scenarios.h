/* The scenarios of `launcher check`. */
#ifndef CHECK_SCENARIOS_H
#define CHECK_SCENARIOS_H

#include "check/rules.h"
#include "check/trial.h"

struct scenario {
    const char *name, *summary;
    void (*run)(struct trial *trial);
    /* The rule that it was made to test, and another one that it exercises, or NULL. */
    const struct rule *rule, *other_rule;
    bool needs_state, needs_cas;
    /* LAB_SKIPS: it tests how requests are answered, which a lab leaves to the adapter. LAB_WHOLE_LOG: the
     * adapter takes no snapshots, because one would replace the very entries that a bug damages. */
    enum { LAB_RUNS, LAB_SKIPS, LAB_WHOLE_LOG } lab;
    /* A reply of a wrong form fails it. The others go on, so that one slip does not hide their results. */
    bool judges_types;
};

/* Ends with a zeroed one. */
extern const struct scenario scenarios[];

/* Starts the replicas, writes all keys, runs the scenario, and reads the keys. */
void scenario_run(const struct scenario *scenario, struct trial *trial);

#endif
