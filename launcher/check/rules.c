/* The texts of the rules are written for someone who has just read the Raft paper. */
#include "check/rules.h"

#include <stddef.h>

const struct rule rule_of_elections = {"any majority makes progress", "5.2", "leader-crash",
                                       "Followers without a leader start an election after a random timeout. "
                                       "Any majority can elect a leader and commit entries."};
const struct rule rule_of_commits = {"commit on a majority", "5.3", "minority-partition",
                                     "A put is acknowledged only after a majority has stored it. Each "
                                     "replica counts once, however often it replies."};
const struct rule rule_of_reads = {
    "reads need a current leader", "8", "stale-leader",
    "Only the leader answers a get, and only after a majority has confirmed that it still leads."};
const struct rule rule_of_outcomes = {"a get returns the last put", "8", "retry",
                                      "A get returns the value of the last put of its key. A put that is in "
                                      "a log may still be committed, so it must not get a definite error."};
const struct rule rule_of_new_leaders = {
    "new leaders commit before they read", "8", "leader-crash",
    "A new leader commits and applies an entry of its own term before it answers a get. Only then does it "
    "know what the old leader has acknowledged."};
const struct rule rule_of_conflicts = {
    "overwritten entries have no effect", "5.3", "log-repair",
    "A new leader overwrites entries that were not committed. They are neither applied nor acknowledged."};
const struct rule rule_of_repair = {
    "leaders repair logs", "5.3", "log-repair",
    "After a rejection, the leader sends earlier entries until the logs match, in messages of limited size."};
const struct rule rule_of_copies = {
    "late and repeated appends change nothing", "5.3", "log-repair",
    "A follower deletes entries only if they conflict with new ones, and appends only those that it lacks. A "
    "late or repeated message changes nothing."};
const struct rule rule_of_logs = {
    "votes compare the logs", "5.4.1", "vote-refused",
    "A replica votes only for a candidate whose log is at least as up to date as its own: by the last term "
    "first, and then by the length."};
const struct rule rule_of_votes = {
    "one vote in a term, counted once", "5.2", "split-vote",
    "A replica votes for one candidate in a term, and a candidate counts each voter once."};
const struct rule rule_of_storage = {"the log is stored", "5, figure 2", "rolling-restart",
                                     "The log is stored before a reply is sent, and loaded at a restart."};
const struct rule rule_of_safety = {
    "leaders have all committed entries", "5.4", "figure-8",
    "A leader has all committed entries, and all replicas apply the same entry at each index."};
const struct rule rule_of_last_terms = {
    "the last term counts before the length", "5.4.1", "vote-refused",
    "A log whose last entry has a later term is more up to date, even if it is shorter."};
const struct rule rule_of_matching = {
    "appends check the previous entry", "5.3", "log-repair",
    "A follower accepts entries only if its entry before them has prevLogTerm. It commits and applies only "
    "entries that an append has confirmed."};
const struct rule rule_of_tails = {
    "a conflict deletes the rest of the log", "5.3", "log-repair",
    "If an entry conflicts with a new one, a follower deletes it and all entries that follow it."};
const struct rule rule_of_terms = {
    "leaders of earlier terms are rejected", "5.1", "stale-leader",
    "A replica rejects a request of an earlier term, and becomes a follower when it sees a later one."};
const struct rule rule_of_old_votes = {"votes of earlier terms do not count", "5.2", "split-vote",
                                       "A candidate counts only the votes of its current term."};
const struct rule rule_of_old_replies = {
    "replies of earlier terms do not count", "5.3", "log-repair",
    "A leader ignores replies of earlier terms, and resets matchIndex after each election."};
const struct rule rule_of_slow_replies = {"a reply confirms only its own append", "5.3", "log-repair",
                                          "A leader sets matchIndex to the last entry of the append that was "
                                          "answered. Its log may have grown since."};
const struct rule rule_of_loading = {
    "a restart commits nothing", "5, figure 2", "rolling-restart",
    "A stored entry may not be committed. After a restart, it is applied only once commitIndex reaches it."};
const struct rule rule_of_own_term = {"only entries of the own term are counted", "5.4.2", "figure-8",
                                      "A leader commits an entry by counting its copies only if it is of the "
                                      "current term. Earlier entries are committed together with it."};
const struct rule rule_of_stored_votes = {
    "term and vote are stored", "5, figure 2", "rolling-restart",
    "The term and the vote are stored before a reply is sent, and loaded at a restart."};
const struct rule rule_of_cas = {"cas compares when it is applied", "8", "retry",
                                 "A cas is one entry of the log. It compares when it is applied, and writes "
                                 "only if the key has the expected value."};

const struct rule *const rules[] = {
    &rule_of_storage,      &rule_of_stored_votes, &rule_of_loading,   &rule_of_terms,
    &rule_of_elections,    &rule_of_votes,        &rule_of_old_votes, &rule_of_commits,
    &rule_of_matching,     &rule_of_tails,        &rule_of_conflicts, &rule_of_copies,
    &rule_of_slow_replies, &rule_of_old_replies,  &rule_of_repair,    &rule_of_safety,
    &rule_of_logs,         &rule_of_last_terms,   &rule_of_own_term,  &rule_of_reads,
    &rule_of_new_leaders,  &rule_of_outcomes,     &rule_of_cas,       NULL};
