/* How a queen with an empty data directory becomes a member: it forms a group together with others, adopts a
 * group that was formed with it, or requests membership. A queen that was removed while it was down detects
 * that here, too. All of this ends when the queen's own log shows that it is a member.
 *
 * A group is formed only after all first queens have answered. If a majority were enough, queens whose disks
 * were emptied later could form an empty group a second time, and acknowledged writes would be lost.
 *
 * All functions run on the thread of the loop. */
#ifndef QUEEN_BOOTSTRAP_H
#define QUEEN_BOOTSTRAP_H

#include <stdbool.h>
#include <uv.h>

#include "hive/options.h"
#include "raft/raft.h"

struct bootstrap;
struct faults;
struct queen;

struct bootstrap_config {
    uv_loop_t *loop;
    /* Not owned. Its functions queen_members, queen_status, queen_found, queen_joined and
     * queen_removed are called. */
    struct queen *queen;
    raft_id id;
    /* Address at which the other queens reach this one. Must outlive the bootstrap, like
     * the token and the faults. */
    const char *address;
    /* The other first queens of a new group, copied. NULL or empty: this queen forms a group alone. */
    const struct hive_strings *queens;
    /* Queens of an existing group to join, copied. NULL or empty: none. */
    const struct hive_strings *join;
    /* Wait until an administrator adds this queen. */
    bool standby;
    /* It has the credentials of an existing cluster, so it must not form a group alone. */
    bool must_join;
    /* Index of the entry that added this queen earlier (queen_joined); 0: none. */
    raft_index joined;
    /* Its maximum. If that is long, so is the round trip, and others get this time to answer. */
    int64_t election_timeout_ms;
    const char *token;     /* or NULL */
    struct faults *faults; /* or NULL */
};

/* Never returns NULL. Does nothing if the queen is a member already. */
struct bootstrap *bootstrap_start(const struct bootstrap_config *config);

/* Lets a queen without a group take those of `join` as the first queens of a new one. If one of them has a
 * group, it still joins that. False: this queen is meant for an existing group, and forms none. */
bool bootstrap_allow_forming(struct bootstrap *bootstrap);

/* Ends all activity. The handles are closed when the loop has run again. NULL is allowed. */
void bootstrap_stop(struct bootstrap *bootstrap);

/* Call it after bootstrap_stop, when the loop has run. NULL is allowed. */
void bootstrap_destroy(struct bootstrap *bootstrap);

/* Why the queen has no group yet: the queens that it waits for, and their answers. "" if it has one.
 * Valid until the loop runs. */
const char *bootstrap_reason(const struct bootstrap *bootstrap);

#endif
