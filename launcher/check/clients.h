/* The clients of a trial. No request is sent twice: each attempt is an operation of its own, and the value
 * of a put is its number. `side` is the set of replicas that may get the requests. */
#ifndef CHECK_CLIENTS_H
#define CHECK_CLIENTS_H

#include "check/trial.h"

#define GET HIVE_HISTORY_READ
#define PUT HIVE_HISTORY_PUT
/* Keys 1 to KEYS are checked. Key 0 only keeps the replicas busy. */
#define KEYS 2

/* For trial_init. */
void clients_on_reply(void *context, int from, const struct replica_reply *reply);

/* Sends one request, and waits up to `ms` for any reply. */
void clients_send(struct trial *trial, enum hive_history_type type, unsigned key, int replica, int64_t ms);

/* Sends requests until one gets an "ok". False if none has within `ms`. */
bool clients_try(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side, int64_t ms);

/* The same for a side that has to answer: after the timeout, the trial ends without progress. */
void clients_require(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side);
/* That for each key. */
void clients_require_all(struct trial *trial, enum hive_history_type type, unsigned side);

/* Several clients read and write at once, for `ms`. */
void clients_mix(struct trial *trial, unsigned side, int64_t ms);

/* Writes `count` times as fast as the replicas can, but for at most 15 s. */
void clients_flood(struct trial *trial, unsigned side, int count);

/* Captures a message from each of `replicas` to all others: heartbeats of a leader, or the vote requests of a
 * follower that is cut off. After the timeout, the scenario continues with what there is. */
void clients_await_broadcast(struct trial *trial, unsigned replicas);

#endif
