/* What the queens of a cluster report at this moment, and whether one of them can be spared. One thread at a
 * time for each client. */
#ifndef CLUSTER_STATUS_H
#define CLUSTER_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "client/survey.h"
#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/limits.h"

/* GET /healthz of a node, without its list of drones. `token` may be NULL; the hashes of the log need it. */
void cluster_status_get_health(struct hive_http_client *client, const char *address, const char *token,
                               int64_t timeout_ms, hive_http_done *done, void *context);

/* Starts a survey of all queens that run, with their names. `client` may be NULL. */
struct survey cluster_status_start(const struct hive_cluster_file *cluster_file,
                                   struct hive_http_client *client);

/* The queen of this name, or NULL. */
const struct survey_node *cluster_status_find(const struct survey *status, const char *name);

/* The voters of the cluster, and the queen to remove or wipe. */
struct quorum {
    size_t voters, live_voters;
    /* The queen is a voter, or may be one; and it is one of the live ones. */
    bool is_voter, is_live;
};

struct quorum quorum_of(const struct survey *status, const char *name);

/* The live voters are still a majority without that queen. A removed queen is no longer a voter; a wiped one
 * counts until it has rejoined. */
bool quorum_survives(const struct quorum *quorum, bool is_removal);

/* Requests `path` from each queen that runs, and returns when `done` has got all answers and failures. */
void cluster_status_ask_queens(const struct hive_cluster_file *cluster_file, const char *path,
                               hive_http_done *done, void *context);

#endif
