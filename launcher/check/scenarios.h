/* The scenarios of `launcher check`, and the rules of Raft that they test. */
#ifndef CHECK_SCENARIOS_H
#define CHECK_SCENARIOS_H

#include "check/trial.h"

struct rule {
    /* A section of the extended Raft paper, and a name in share/lessons. */
    const char *section, *lesson, *text;
};

extern const struct rule rule_of_elections, rule_of_commits, rule_of_reads, rule_of_outcomes;

struct scenario {
    const char *name, *summary;
    void (*run)(struct trial *trial);
    /* What a wrong answer suggests. */
    const struct rule *rule;
    bool needs_state;
    /* An unplanned election can hide the bug that it looks for. */
    bool is_delicate;
};

/* Ends with a zeroed one. */
extern const struct scenario scenarios[];

/* Starts the replicas, writes all keys, runs the scenario, and reads the keys. */
void scenario_run(const struct scenario *scenario, struct trial *trial);

#endif
