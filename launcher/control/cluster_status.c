/* The queens are asked for their health, all at once. */
#include "control/cluster_status.h"

#include <string.h>

#include "hive/api.h"
#include "systems/system.h"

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

struct survey cluster_status_start(const struct hive_cluster_file *cluster_file,
                                   struct hive_http_client *client)
{
    struct survey status = {.timeout_ms = STATUS_TIMEOUT_MS,
                            .client = client,
                            .get_health = hive_system_of(cluster_file)->health};
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        bool is_up = node->state == HIVE_NODE_RUNNING || node->state == HIVE_NODE_STARTING;
        if (node->role != HIVE_ROLE_QUEEN || !is_up)
            continue;
        struct survey_node *queen = survey_add(&status, node->address);
        queen->pid = node->host ? 0 : node->process.pid;
        memcpy(queen->name, node->name, sizeof queen->name);
    }
    return status;
}

const struct survey_node *cluster_status_find(const struct survey *status, const char *name)
{
    for (size_t i = 0; i < status->count; i++)
        if (strcmp(status->nodes[i]->name, name) == 0)
            return status->nodes[i];
    return NULL;
}

/* ---- the majority ---- */

/* A queen that is cut off from the leader answers the launcher all the same. It may even have been
 * removed. */
static bool is_live_voter(const struct survey_node *queen, const struct survey_node *leader)
{
    return survey_is_voter(queen) &&
           (!leader || (*queen->health.leader && queen->health.term == leader->health.term));
}

bool quorum_survives(const struct quorum *quorum, bool is_removal)
{
    size_t voters = quorum->voters - is_removal;
    return !quorum->is_voter || (voters > 0 && quorum->live_voters - quorum->is_live > voters / 2);
}

struct quorum quorum_of(const struct survey *status, const char *name)
{
    const struct survey_node *leader = survey_leader(status), *queen = cluster_status_find(status, name);
    struct quorum quorum = {.voters = leader ? survey_voters(leader) : 0};
    for (size_t i = 0; i < status->count; i++)
        quorum.live_voters += is_live_voter(status->nodes[i], leader);
    for (size_t i = 0; i < status->count && !leader; i++)
        if (survey_voters(status->nodes[i]) > quorum.voters)
            quorum.voters = survey_voters(status->nodes[i]);
    quorum.is_live = queen && is_live_voter(queen, leader);
    quorum.is_voter = !queen || !queen->is_answered || survey_is_voter(queen);
    return quorum;
}

#define QUEEN_TIMEOUT_MS   1000
#define QUEEN_ANSWER_BYTES (1024L * 1024)

void cluster_status_ask_queens(const struct hive_cluster_file *cluster_file, const char *path,
                               hive_http_done *done, void *context)
{
    struct hive_http_client *client = hive_http_client_create();
    char token[HIVE_TOKEN_BYTES] = ""; /* queens on other hosts ask for it */
    hive_cluster_file_token(cluster_file, token, NULL);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        char url[HIVE_ADDRESS_BYTES + 32];
        if (node->role != HIVE_ROLE_QUEEN || node->state != HIVE_NODE_RUNNING)
            continue;
        snprintf(url, sizeof url, "http://%s%s", node->address, path);
        hive_http_client_start(client,
                               &(struct hive_http_request){.method = "GET",
                                                           .url = url,
                                                           .token = token,
                                                           .timeout_ms = QUEEN_TIMEOUT_MS,
                                                           .response_bytes = QUEEN_ANSWER_BYTES},
                               done, context);
    }
    while (hive_http_client_pending(client))
        hive_http_client_wait(client, NULL, 0, QUEEN_TIMEOUT_MS);
    hive_http_client_destroy(client);
}
