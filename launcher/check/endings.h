/* An ending is the second part of a scenario, and runs only for the Go lab. It tests a rule whose breach
 * clients rarely notice, so it needs what the adapter reports: GetState, Start and applyCh. An ending begins
 * while all peers that are alive are connected, follow one leader, and have applied the same entries. It may
 * leave faults in place. The table in scenarios.c gives each ending its scenario. */
#ifndef CHECK_ENDINGS_H
#define CHECK_ENDINGS_H

#include "check/trial.h"

/* Requires that a command is applied although no other one follows. */
void ending_lone_command(struct trial *trial);
/* Requires that a candidate waits for a timeout between its elections. It needs three peers. */
void ending_candidate_timer(struct trial *trial);
/* Lets a candidate that lacks one entry ask voters whose logs a snapshot has emptied. Requires that they
 * refuse, that their timers run on, and that one of them can win. It needs four peers. */
void ending_vote_after_snapshot(struct trial *trial);
/* Requires that vote requests and appends of earlier terms reset no timer. It needs four peers. */
void ending_old_requests(struct trial *trial);
/* Requires that a later term in a reply deposes a leader. It needs four peers. */
void ending_term_of_reply(struct trial *trial);
/* Restarts a candidate and the voters that have refused it, which must all keep their new term. It needs four
 * peers. */
void ending_restart_in_election(struct trial *trial);
/* Deposes a leader that has an uncommitted entry by a reply, after which it must send no append. Then
 * requires the repair of logs that begin with a snapshot. It needs five peers. */
void ending_append_after_reply(struct trial *trial);
/* Has an entry overwritten by one of an earlier term, as in part (e) of figure 8. It needs five peers. */
void ending_conflict_of_later_term(struct trial *trial);

#endif
