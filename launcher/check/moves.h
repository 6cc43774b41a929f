/* The parts that scenarios share. Each expects the evidence that it has worked. */
#ifndef CHECK_MOVES_H
#define CHECK_MOVES_H

#include "check/campaign.h"
#include "check/clients.h"

#define STRANDED_PUTS 40 /* more than a majority commits while it elects two leaders */

/* The replica `steps` after the leader. */
int move_follower(const struct trial *trial, int steps);
/* The first `count` of those replicas that are alive and do not lead. */
unsigned move_followers(const struct trial *trial, unsigned replicas, int count);

/* Returns the other side. */
unsigned move_cut_off(struct trial *trial, unsigned replicas);
void move_duplicate(struct trial *trial, unsigned senders);
/* Delivers kept messages. `what` names them. */
void move_deliver_late(struct trial *trial, unsigned senders, unsigned receivers, const char *what);

/* Commits a put, waits until `side` has it, and returns its leader, which has no rival there. */
int move_settle(struct trial *trial, unsigned side);
/* Sends puts to a leader without a majority, and returns the first one. Only that is of `key`. */
uint64_t move_strand(struct trial *trial, int leader, unsigned key, int count);
/* The followers have the put, but do not know that it is committed. */
void move_put_and_kill_leader(struct trial *trial, unsigned side);

/* A candidate that lacks committed entries asks for votes, and gets reads. True if it has won. */
bool move_challenge(struct trial *trial, int candidate, unsigned voters);
/* Repairs the log of the replica with two of `others`, and makes it the leader. */
bool move_elect(struct trial *trial, int replica, unsigned others);
/* Shows what the replica has applied: reads while it leads, and again after it was killed. */
void move_read_through(struct trial *trial, int replica);
/* Ends all faults of the network, and waits for a leader. */
void move_heal(struct trial *trial);

#endif
