/* The clients of a trial, which send requests and record them in its history. No request is sent twice: each
 * attempt is an operation of its own, with a value of its own. Operations are numbered from 1. A client has
 * at most one open request. `side` is the set of replicas that may get the requests. */
#ifndef CHECK_CLIENTS_H
#define CHECK_CLIENTS_H

#include "check/trial.h"

#define GET HIVE_HISTORY_READ
#define PUT HIVE_HISTORY_PUT
/* Keys 1 to KEYS are written and checked. Key 0 only keeps the replicas busy. */
#define KEYS        2
#define MISSING_KEY (KEYS + 1)

/* Records a replica's reply in the history of the trial `context`. Pass this function to trial_init. */
void clients_on_reply(void *context, int from, const struct replica_reply *reply);

bool clients_is_done(const struct trial *trial, uint64_t number);

/* Sends one request to the replica, waits up to `ms` for any reply, and returns the number of the
 * operation. */
uint64_t clients_send(struct trial *trial, enum hive_history_type type, unsigned key, int replica,
                      int64_t ms);
/* Sends a compare-and-set that expects the value of the operation `expected`. Returns the number of the new
 * operation without waiting for a reply. */
uint64_t clients_cas(struct trial *trial, unsigned key, uint64_t expected, int replica);
/* Sends a twin of the operation `original`: a put from another client, with the same id and to the same
 * replica. `original` must be the last operation. Returns the number of the twin without waiting for a
 * reply. */
uint64_t clients_put_twin(struct trial *trial, unsigned key, uint64_t original);

/* Waits a while for a reply to the operation `number`, which a correct replica does not acknowledge. If the
 * replica sends nothing at all, the scenario counts as not tested. */
void clients_await_answer(struct trial *trial, uint64_t number);

/* Sends requests for `key` to the replicas of `side` until one request gets an "ok". Returns false if none
 * has within `ms`. */
bool clients_try(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side, int64_t ms);

/* A wait of `ms` that begins anew at each step of the repair of a log, however slow the repair is. */
struct wait {
    int64_t ms, until_ms, steps;
};
/* Returns a new wait of `ms` for clients_go_on. Also resets the trial's counts of messages and repair
 * steps. */
struct wait clients_begin_wait(struct trial *trial, int64_t ms);
/* Runs the event loop once, and renews the wait if the repair of a log has advanced. Returns false if the
 * wait has expired or the trial is over. */
bool clients_go_on(struct trial *trial, struct wait *wait);

/* Sends requests for `key` to `side` until one gets an "ok". If none does within the timeout, which the
 * repair of a log renews, the trial ends with "no progress". */
void clients_require(struct trial *trial, enum hive_history_type type, unsigned key, unsigned side);
/* Requires that `side` acknowledges a put, as clients_require does, if a follower must catch up first. Allows
 * more time if the messages do not show the steps of the repair. */
void clients_require_repair(struct trial *trial, unsigned key, unsigned side);
/* Requires that `side` acknowledges a request of this type for each key from 1 to KEYS. */
void clients_require_all(struct trial *trial, enum hive_history_type type, unsigned side);

/* Lets several clients send random gets and puts to `side` at once, for `ms`. */
void clients_mix(struct trial *trial, unsigned side, int64_t ms);

/* Sends puts to `side` as fast as it acknowledges them, until `count` have succeeded or 15 s have passed.
 * Then requires one more put. */
void clients_flood(struct trial *trial, unsigned side, int count);

/* Waits until each of `replicas` has sent a message of the kind `capture` to every other replica, and keeps
 * these messages. They are the heartbeats of a leader, or the vote requests of a follower that is cut off.
 * Returns false if not all have come. */
bool clients_await_broadcast(struct trial *trial, unsigned replicas, enum capture capture);

/* Waits until the replica has sent the put to all other replicas, or has had the time to do so. Returns false
 * if the messages show that it has sent the put to fewer replicas than a leader would. */
bool clients_await_spread(struct trial *trial, int replica, uint64_t put);

#endif
