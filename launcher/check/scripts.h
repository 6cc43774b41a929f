/* A script is what a scenario does after its keys were written. It knows neither the messages nor the
 * timeouts of the program. It may leave faults in place, because scenario_run heals the network afterwards.
 * The table in scenarios.c says what each script tests. */
#ifndef CHECK_SCRIPTS_H
#define CHECK_SCRIPTS_H

#include "check/trial.h"

#define TRAFFIC_MS 1000

/* The scripts in scripts_clients.c, which test the answers to clients. */
void script_no_faults(struct trial *trial);
void script_answers(struct trial *trial);
void script_cas(struct trial *trial);
void script_deposed_read(struct trial *trial);
void script_killed_after_ok(struct trial *trial);
void script_random(struct trial *trial);

/* The scripts in scripts_votes.c, which test elections. */
void script_leader_killed(struct trial *trial);
void script_stale_follower(struct trial *trial);
void script_longer_log(struct trial *trial);
void script_duplicate_votes(struct trial *trial);
void script_two_candidates(struct trial *trial);
void script_own_vote(struct trial *trial);
void script_late_votes(struct trial *trial);
void script_restarted_voters(struct trial *trial);

/* The scripts in scripts_logs.c, which test replication and commits. */
void script_isolated_write(struct trial *trial);
void script_divergent_log(struct trial *trial);
void script_misled_follower(struct trial *trial);
void script_repaired_voter(struct trial *trial);
void script_deposed_append(struct trial *trial);
void script_duplicates(struct trial *trial);
void script_late_message(struct trial *trial);
void script_slow_replies(struct trial *trial);
void script_late_replies(struct trial *trial);
void script_figure_8(struct trial *trial);
void script_backlog(struct trial *trial);
void script_restart(struct trial *trial);
void script_restarted_log(struct trial *trial);

#endif
