/* The leader's memory of who holds data. A client that wants others to wait for it names itself as the holder
 * in each of its requests for a hold. The state does not record holders, so a new leader learns them from the
 * renewals.
 *
 * All functions run on the thread of the loop, and only on the leader. `term` is the leader's term. */
#ifndef SCHEDULER_DATA_HOLDERS_H
#define SCHEDULER_DATA_HOLDERS_H

#include <sys/queue.h>

#include "hive/limits.h"
#include "state/services.h"

/* The holder of a hold that an earlier leader has granted, and that may be a command's. */
#define DATA_HOLDER_UNKNOWN "unknown"

LIST_HEAD(data_holders, data_holder);

struct data_holder_request {
    /* The name is empty if the client has given none. */
    char name[HIVE_NAME_BYTES];
    uint32_t ttl_ms;
    bool has_advanced;
};

/* Records a request for a hold that has just been applied to `data`. The first holder stays until the hold is
 * released, or until that holder's own last request runs out. */
void data_holders_note(struct data_holders *holders, const struct fsm *fsm, uint64_t term,
                       const struct fsm_data *data, const struct data_holder_request *request);

/* Returns the holder of data whose hold has `left_ms` left, or NULL if the hold has none. Sets `idle_ms` to
 * the time for which the holder has renewed the hold without progress. */
const char *data_holders_find(const struct data_holders *holders, uint64_t term, const struct fsm_data *data,
                              int64_t left_ms, int64_t *idle_ms);

/* Records a request that is about to be proposed, and returns the time in milliseconds below which it must
 * not shorten the hold. That is the rest of the time that the holder has requested, or 0 for the holder's own
 * request. A request without a name counts as the holder's, since a script need not repeat its name, unless
 * the holder is a command of Hive, which always does. */
int64_t data_holders_admit(struct data_holders *holders, uint64_t term, const struct fsm_data *data,
                           const struct data_holder_request *request);

void data_holders_clear(struct data_holders *holders);

#endif
