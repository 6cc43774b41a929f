/* The rules of Raft that `launcher check` tests. */
#ifndef CHECK_RULES_H
#define CHECK_RULES_H

struct rule {
    /* The rule's short name, its section in the extended Raft paper, its lesson in share/lessons, and its
     * full text. A clause of the lab's contract has no section and no lesson. */
    const char *name, *section, *lesson, *text;
};

extern const struct rule rule_of_elections, rule_of_commits, rule_of_reads, rule_of_outcomes,
    rule_of_new_leaders, rule_of_conflicts, rule_of_repair, rule_of_copies, rule_of_logs, rule_of_votes,
    rule_of_storage, rule_of_safety, rule_of_last_terms, rule_of_matching, rule_of_tails, rule_of_terms,
    rule_of_old_votes, rule_of_slow_replies, rule_of_loading, rule_of_old_replies, rule_of_own_term,
    rule_of_stored_votes, rule_of_cas;

/* All rules of Raft, in the order of the paper. The list ends with NULL. */
extern const struct rule *const rules[];

#endif
