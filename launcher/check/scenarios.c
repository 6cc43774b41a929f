/* The table of scenarios, and what all of them begin and end with. */
#include "check/scenarios.h"

#include "check/endings.h"
#include "check/moves.h"
#include "check/scripts.h"

const struct scenario scenarios[] = {
    {"no-faults", "clients use all replicas", script_no_faults, .rule = &rule_of_reads,
     .ending = ending_lone_command, .ending_name = "part 2: one command, and no other",
     .ending_text = "The plan: give the leader one command, and no other one after it."},
    {"answers", "a missing key, and the form of replies", script_answers, .rule = &rule_of_outcomes,
     .judges_types = true, .lab = LAB_SKIPS},
    {"cas", "several cas expect the same value", script_cas, .rule = &rule_of_cas, .needs_cas = true,
     .lab = LAB_SKIPS},
    {"leader-killed", "two leaders are killed in turn", script_leader_killed, .rule = &rule_of_safety,
     .other_rule = &rule_of_elections, .ending = ending_candidate_timer,
     .ending_name = "part 2: every election fails",
     .ending_text = "The plan: cut all links, so that every election fails."},
    {"deposed-read", "a get at a leader that was replaced", script_deposed_read, .rule = &rule_of_reads,
     .lab = LAB_SKIPS},
    {"deposed-append", "entries from a leader that was replaced", script_deposed_append,
     .rule = &rule_of_terms, .lab = LAB_WHOLE_LOG},
    {"isolated-write", "a put at a leader in the minority", script_isolated_write, .rule = &rule_of_conflicts,
     .other_rule = &rule_of_commits, .ending = ending_append_after_reply,
     .ending_name = "part 2: a deposed leader, then a repair",
     .ending_text = "The plan: depose a leader by a rejection, after which it must send no append. Then let "
                    "a new leader repair the logs of that peer and of a cut-off follower."},
    {"stale-follower", "a follower that lacks puts tries to lead", script_stale_follower,
     .rule = &rule_of_logs, .lab = LAB_WHOLE_LOG, .ending = ending_vote_after_snapshot,
     .ending_name = "part 2: an old log keeps asking for votes",
     .ending_text = "The plan: let a candidate without the last put keep asking two voters. They must "
                    "refuse by their last entry's term and index, and time out despite its new terms."},
    {"longer-log", "a longer, but older log tries to lead", script_longer_log, .rule = &rule_of_last_terms,
     .lab = LAB_WHOLE_LOG},
    {"divergent-log", "a log of another term is repaired and read", script_divergent_log,
     .rule = &rule_of_matching, .lab = LAB_WHOLE_LOG},
    {"misled-follower", "a follower of the minority leads later", script_misled_follower,
     .rule = &rule_of_conflicts},
    {"repaired-voter", "a repaired log decides an election", script_repaired_voter, .rule = &rule_of_tails,
     .lab = LAB_WHOLE_LOG, .ending = ending_conflict_of_later_term,
     .ending_name = "part 2: an entry of a later term must go",
     .ending_text = "The plan: give two cut-off leaders a put each, and elect the first again. Its entry "
                    "must replace the other one, which has a later term."},
    {"figure-8", "an old entry reaches a majority late", script_figure_8, .rule = &rule_of_own_term,
     .lab = LAB_WHOLE_LOG},
    {"killed-after-ok", "the leader is killed right after its ok", script_killed_after_ok,
     .rule = &rule_of_new_leaders, .lab = LAB_SKIPS},
    {"duplicates", "messages are repeated and reordered", script_duplicates, .rule = &rule_of_copies,
     .other_rule = &rule_of_commits},
    {"late-message", "old appends arrive after a put", script_late_message, .rule = &rule_of_copies,
     .lab = LAB_WHOLE_LOG},
    {"slow-replies", "replies arrive after the next request", script_slow_replies,
     .rule = &rule_of_slow_replies},
    {"late-replies", "a reply arrives two terms later", script_late_replies, .rule = &rule_of_old_replies},
    {"late-votes", "votes arrive in a later term", script_late_votes, .rule = &rule_of_old_votes,
     .lab = LAB_WHOLE_LOG},
    {"duplicate-votes", "votes are repeated in a minority", script_duplicate_votes, .rule = &rule_of_votes,
     .lab = LAB_WHOLE_LOG},
    {"two-candidates", "two candidates ask the same voters", script_two_candidates, .rule = &rule_of_votes,
     .ending = ending_term_of_reply, .ending_name = "part 2: only replies show the new term",
     .ending_text = "The plan: show a replaced leader the new term only in replies."},
    {"own-vote", "a candidate is asked for its vote", script_own_vote, .rule = &rule_of_votes,
     .ending = ending_old_requests, .ending_name = "part 2: old requests keep arriving",
     .ending_text = "The plan: let a candidate lose two elections. Then keep sending two followers an old "
                    "append and an old vote request. Neither may reset their timers."},
    {"backlog", "a follower is up to 1000 puts behind", script_backlog, .rule = &rule_of_repair},
    {"restart", "all replicas are killed and started again", script_restart, .rule = &rule_of_storage,
     .needs_state = true},
    {"restarted-log", "a restart with an uncommitted entry", script_restarted_log, .rule = &rule_of_loading,
     .needs_state = true, .ending = ending_restart_in_election,
     .ending_name = "part 2: a restart during an election",
     .ending_text = "The plan: restart a candidate, and two voters that only adopted its term."},
    {"restarted-voters", "voters restart between two candidates", script_restarted_voters,
     .rule = &rule_of_stored_votes, .needs_state = true},
    {"random", "faults chosen by the seed", script_random, .rule = &rule_of_safety},
    {0},
};

void scenario_run(const struct scenario *scenario, struct trial *trial)
{
    trial_start(trial, ALL);
    if (scenario->lab == LAB_WHOLE_LOG)
        contract_order(trial, ALL, "no-snapshots", NULL);
    int64_t began_ms = trial->clock_ms;
    clients_require_all(trial, PUT, ALL); /* overwrites what an earlier run may have stored */
    trial->election_ms = SETTLE_MS + trial->clock_ms - began_ms;
    if (trial->election_ms > trial->settings->timeout_ms / 2) /* a slow start must not multiply all waits */
        trial->election_ms = trial->settings->timeout_ms / 2;
    if (scenario->needs_state && !trial_may_restart(trial)) {
        trial->is_inapplicable = true;
        trial_expect(trial, false, "the lab saves nothing yet");
        return;
    }
    if (!trial_is_over(trial))
        scenario->run(trial);
    if (trial->is_miss_final || (trial->missed && scenario->needs_cas))
        return; /* an unknown request may keep the program from answering */
    move_heal(trial);
    clients_require_all(trial, GET, ALL);
    contract_require_agreement(trial, 0);
    if (scenario->ending && trial->settings->is_lab && !trial->missed && !trial_is_over(trial)) {
        trial_draw(trial, STEP_ENDING, 0, 0, "part 2 begins");
        scenario->ending(trial);
        move_heal(trial);
        contract_require_agreement(trial, 0);
    }
}
