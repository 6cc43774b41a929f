/* What the queens of a cluster report at this moment, and whether one of them can be spared. One thread at a
 * time for each client. */
#ifndef CLUSTER_STATUS_H
#define CLUSTER_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/limits.h"

/* GET /healthz of a node, without its list of drones. `token` may be NULL; the hashes of the log need it. */
void cluster_status_get_health(struct hive_http_client *client, const char *address, const char *token,
                               int64_t timeout_ms, hive_http_done *done, void *context);

/* A running queen, as it describes itself. */
struct queen_status {
    char name[HIVE_NAME_BYTES], address[HIVE_ADDRESS_BYTES];
    pid_t pid; /* 0: it runs on another host */
    /* The rest is valid only if it has answered. */
    bool has_answered;
    bool is_leader, is_voter, has_leader;
    uint64_t term;
    /* Number of voters in the cluster, if this is the leader. */
    size_t voters;
    struct cluster_status *status;
};

struct cluster_status {
    struct hive_http_client *client;
    /* Requests that are not answered yet. */
    size_t pending;
    struct queen_status *queens; /* owned */
    size_t count;
};

/* Queries all queens that run. Complete when `pending` is 0. */
struct cluster_status *cluster_status_start(const struct hive_cluster_file *cluster_file,
                                            struct hive_http_client *client);

/* The client must still exist. */
void cluster_status_free(struct cluster_status *status);

/* The leader with the highest term, or NULL. */
const struct queen_status *cluster_status_leader(const struct cluster_status *status);

const struct queen_status *cluster_status_find(const struct cluster_status *status, const char *name);

/* The voters of the cluster, and the queen to remove or wipe. */
struct quorum {
    size_t voters, live_voters;
    /* The queen is a voter, or may be one; and it is one of the live ones. */
    bool is_voter, is_live;
};

struct quorum quorum_of(const struct cluster_status *status, const char *name);

/* The live voters are still a majority without that queen. A removed queen is no longer a voter; a wiped one
 * counts until it has rejoined. */
bool quorum_survives(const struct quorum *quorum, bool is_removal);

#endif
