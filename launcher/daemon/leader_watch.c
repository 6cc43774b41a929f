/* Normally, only the leader is polled. Once it no longer leads, all queens are polled until one of them
 * does. */
#include "daemon/leader_watch.h"

#include <inttypes.h>
#include <string.h>

#define REST_MS    250
#define SEARCH_MS  25
#define HURRY_MS   1000 /* after this time without a leader, the search slows down */
#define TIMEOUT_MS 2000

static bool is_running_queen(const struct nodes *nodes, size_t i)
{
    return nodes->items[i]->plan.role == HIVE_ROLE_QUEEN && nodes->items[i]->plan.actual == RUN_RUNNING;
}

static bool is_leader(const struct leader_watch *watch, const struct nodes *nodes, size_t i)
{
    return strcmp(nodes->cluster_file->nodes[i].address, watch->leader) == 0;
}

static bool does_leader_run(const struct leader_watch *watch, const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        if (is_leader(watch, nodes, i))
            return is_running_queen(nodes, i);
    }
    return false;
}

/* Records the leader that a survey has found, and reports it if the leader or the term is new. */
static void take_leader(struct leader_watch *watch, const struct nodes *nodes,
                        const struct survey_node *leader)
{
    const char *name = hive_cluster_file_name_of(nodes->cluster_file, leader->address);
    bool is_new = leader->health.term != watch->term || strcmp(leader->address, watch->leader) != 0;
    memcpy(watch->leader, leader->address, sizeof watch->leader);
    watch->term = leader->health.term;
    watch->lost_ms = 0;
    if (is_new && watch->term)
        report_event(nodes->report, REPORT_GOOD, name, "is the leader of term %" PRIu64, watch->term);
    else if (is_new) /* a user's replica need not report terms */
        report_event(nodes->report, REPORT_GOOD, name, "is the leader");
}

/* Requests the health of the leader or, if the leader is unknown, of all running queens. */
static void begin_survey(struct leader_watch *watch, const struct nodes *nodes, int64_t now_ms)
{
    watch->asked_ms = now_ms;
    watch->survey =
        (struct survey){.timeout_ms = TIMEOUT_MS, .client = nodes->client, .get_health = nodes->sys->health};
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        if (is_running_queen(nodes, i) && (watch->lost_ms || is_leader(watch, nodes, i)))
            survey_add(&watch->survey, nodes->cluster_file->nodes[i].address);
    }
}

int64_t leader_watch_turn(struct leader_watch *watch, const struct nodes *nodes, int64_t now_ms)
{
    if (!nodes->is_ready || nodes->is_ending)
        return INT64_MAX;
    if (!watch->asked_ms) { /* the line "ready" has named the first leader */
        memcpy(watch->leader, nodes->leader, sizeof watch->leader);
        watch->term = nodes->term;
        watch->asked_ms = now_ms;
    }
    if (survey_is_pending(&watch->survey))
        return now_ms + REST_MS;
    const struct survey_node *leader = survey_leader(&watch->survey);
    if (leader)
        take_leader(watch, nodes, leader);
    else if (!watch->lost_ms && (watch->survey.count > 0 || !does_leader_run(watch, nodes)))
        watch->lost_ms = now_ms;
    survey_finish(&watch->survey);
    int64_t period_ms = watch->lost_ms && now_ms - watch->lost_ms < HURRY_MS ? SEARCH_MS : REST_MS;
    if (now_ms >= watch->asked_ms + period_ms)
        begin_survey(watch, nodes, now_ms);
    return watch->asked_ms + period_ms;
}

void leader_watch_finish(struct leader_watch *watch)
{
    survey_finish(&watch->survey);
}
