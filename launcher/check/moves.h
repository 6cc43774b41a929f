/* Moves are the sequences of faults and requests that several scenarios share. A move that sees no evidence
 * that it has worked marks the scenario as not tested. */
#ifndef CHECK_MOVES_H
#define CHECK_MOVES_H

#include "check/campaign.h"
#include "check/clients.h"

#define STRANDED_PUTS 40 /* more than a majority commits while it elects two leaders */

/* Returns the replica whose number is `steps` after that of the leader, wrapping around. */
int move_follower(const struct trial *trial, int steps);
/* Returns a set of up to `count` of `replicas` that are alive and do not lead, in the order after the
 * leader. */
unsigned move_followers(const struct trial *trial, unsigned replicas, int count);

/* Splits the network between `replicas` and all other replicas, and returns the set of the others. */
unsigned move_cut_off(struct trial *trial, unsigned replicas);
/* Makes the messages of `senders` arrive several times from now on. An empty set ends the duplication. */
void move_duplicate(struct trial *trial, unsigned senders);
/* Delivers the kept messages of `senders` to `receivers`, and records a step if there were any. `what` names
 * the messages in that step, as in "a vote request". */
void move_deliver_late(struct trial *trial, unsigned senders, unsigned receivers, const char *what);

/* Commits puts until `side` has a leader without a rival, waits until that leader has sent the last put to
 * the others, and returns the leader. If none is seen in a few attempts, the scenario counts as not
 * tested. */
int move_settle(struct trial *trial, unsigned side);
/* Sends `count` puts to a leader without a majority, which cannot commit them, and returns the number of the
 * first put. Only the first put writes `key`; the others write key 0. If the leader still reaches a
 * follower, this waits until that follower has accepted the puts. */
uint64_t move_strand(struct trial *trial, int leader, unsigned key, int count);
/* Commits a put on `side`, and kills the leader as soon as it acknowledges the put. The followers then have
 * the put, but do not know that it is committed. */
void move_put_and_kill_leader(struct trial *trial, unsigned side);

/* Lets a candidate that lacks committed entries ask `voters` for votes, and then sends it a get for each key.
 * Returns true if the candidate has won. */
bool move_challenge(struct trial *trial, int candidate, unsigned voters);
/* Connects the replica to two of `others`, lets its log be repaired, and makes it the leader. Returns false
 * if it was not elected. */
bool move_elect(struct trial *trial, int replica, unsigned others);
/* Exposes what the replica has applied: makes it the leader, and reads all keys from it. Then kills it, and
 * lets the others commit a put, so that later gets show their state. */
void move_read_through(struct trial *trial, int replica);
/* Resumes all replicas, restores all links, and requires that a put is committed. */
void move_heal(struct trial *trial);

#endif
