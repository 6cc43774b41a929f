/* The queens are asked for their health, all at once. */
#include "control/cluster_status.h"

#include <string.h>

#include "hive/api.h"
#include "hive/memory.h"

#define STATUS_TIMEOUT_MS 1000

void cluster_status_get_health(struct hive_http_client *client, const char *address, const char *token,
                               int64_t timeout_ms, hive_http_done *done, void *context)
{
    char url[HIVE_ADDRESS_BYTES + 32];
    snprintf(url, sizeof url, "http://%s/healthz?drones=0", address);
    const struct hive_http_request request = {.method = "GET",
                                              .url = url,
                                              .token = token,
                                              .timeout_ms = timeout_ms,
                                              .response_bytes = HIVE_HEALTH_BYTES};
    hive_http_client_start(client, &request, done, context);
}

static void take_health(struct queen_status *queen, const struct hive_health *health)
{
    queen->has_answered = true;
    queen->term = health->term;
    queen->is_leader = health->raft_state == HIVE_RAFT_LEADER;
    queen->has_leader = *health->leader;
    queen->is_voter = *health->standing ? strcmp(health->standing, "voter") == 0
                                        : health->raft_state != HIVE_RAFT_LEARNER; /* version 0.2 or older */
    queen->voters = queen->is_voter;
    for (size_t i = 0; i < health->peer_count; i++)
        queen->voters += !*health->peers[i].kind || strcmp(health->peers[i].kind, "voter") == 0;
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct queen_status *queen = context;
    struct hive_health health;
    queen->status->pending--;
    if (response->status != 200 ||
        hive_health_parse(response->body.data, response->body.size, &health, NULL) != 0)
        return;
    if (health.mode == HIVE_MODE_QUEEN && (!queen->pid || health.pid == queen->pid))
        take_health(queen, &health);
    hive_health_finish(&health);
}

struct cluster_status *cluster_status_start(const struct hive_cluster_file *cluster_file,
                                            struct hive_http_client *client)
{
    struct cluster_status *status = hive_calloc(1, sizeof *status);
    status->client = client;
    status->queens = hive_calloc(cluster_file->node_count, sizeof *status->queens);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        bool is_up = node->state == HIVE_NODE_RUNNING || node->state == HIVE_NODE_STARTING;
        if (node->role != HIVE_ROLE_QUEEN || !is_up)
            continue;
        struct queen_status *queen = &status->queens[status->count++];
        *queen = (struct queen_status){.status = status, .pid = node->host ? 0 : node->process.pid};
        memcpy(queen->name, node->name, sizeof queen->name);
        memcpy(queen->address, node->address, sizeof queen->address);
        status->pending++;
        cluster_status_get_health(client, node->address, NULL, STATUS_TIMEOUT_MS, take_answer, queen);
    }
    return status;
}

void cluster_status_free(struct cluster_status *status)
{
    if (!status)
        return;
    for (size_t i = 0; i < status->count && status->pending > 0; i++)
        hive_http_client_forget(status->client, &status->queens[i]);
    free(status->queens);
    free(status);
}

const struct queen_status *cluster_status_leader(const struct cluster_status *status)
{
    const struct queen_status *leader = NULL;
    for (size_t i = 0; i < status->count; i++)
        if (status->queens[i].is_leader && (!leader || status->queens[i].term > leader->term))
            leader = &status->queens[i];
    return leader;
}

const struct queen_status *cluster_status_find(const struct cluster_status *status, const char *name)
{
    for (size_t i = 0; i < status->count; i++)
        if (strcmp(status->queens[i].name, name) == 0)
            return &status->queens[i];
    return NULL;
}

/* ---- the majority ---- */

/* A queen that is cut off from the leader answers the launcher all the same. It may even have been
 * removed. */
static bool is_live_voter(const struct queen_status *queen, const struct queen_status *leader)
{
    return queen->is_voter && (!leader || (queen->has_leader && queen->term == leader->term));
}

bool quorum_survives(const struct quorum *quorum, bool is_removal)
{
    size_t voters = quorum->voters - is_removal;
    return !quorum->is_voter || (voters > 0 && quorum->live_voters - quorum->is_live > voters / 2);
}

struct quorum quorum_of(const struct cluster_status *status, const char *name)
{
    const struct queen_status *leader = cluster_status_leader(status),
                              *queen = cluster_status_find(status, name);
    struct quorum quorum = {.voters = leader ? leader->voters : 0};
    for (size_t i = 0; i < status->count; i++)
        quorum.live_voters += is_live_voter(&status->queens[i], leader);
    for (size_t i = 0; i < status->count && !leader; i++)
        if (status->queens[i].voters > quorum.voters)
            quorum.voters = status->queens[i].voters;
    quorum.is_live = queen && is_live_voter(queen, leader);
    quorum.is_voter = !queen || !queen->has_answered || queen->is_voter;
    return quorum;
}
