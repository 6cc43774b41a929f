/* Requests the health of several nodes at once. Each entry is allocated by itself, since it is the context of
 * a request while more entries are added. */
#include "client/survey.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/memory.h"

static void take_answer(struct hive_http_response *response, void *context)
{
    struct survey_node *node = context;
    struct hive_error error = {{0}};
    struct hive_problem problem;
    node->is_pending = false;
    if (!response->status) {
        snprintf(node->failure, sizeof node->failure, "%s", response->failure);
    } else if (health_report_parse(response->body.data ? response->body.data : "", response->body.size,
                                   &node->report, &error)) {
        if (hive_problem_read(response, &problem)) /* such as a node that requires TLS */
            snprintf(node->failure, sizeof node->failure, "%.159s", problem.detail);
        else
            snprintf(node->failure, sizeof node->failure, "not a Hive node (HTTP %d)", response->status);
    } else if (node->pid && node->health.pid && node->health.pid != node->pid) {
        snprintf(node->failure, sizeof node->failure, "another process has answered");
        hive_health_finish(&node->health);
        node->report = (struct health_report){0};
    } else {
        node->is_answered = true;
        node->is_drone = node->health.mode == HIVE_MODE_DRONE;
        node->json = hive_buffer_take(&response->body);
    }
}

struct survey_node *survey_add(struct survey *survey, const char *address)
{
    struct survey_node *node = survey_find(survey, address);
    if (node)
        return node;
    if (!survey->client) {
        survey->client = hive_http_client_create();
        survey->owns_client = true;
    }
    node = hive_calloc(1, sizeof *node);
    node->is_pending = true;
    snprintf(node->address, sizeof node->address, "%s", address);
    survey->nodes = hive_realloc(survey->nodes, survey->count + 1, sizeof *survey->nodes);
    survey->nodes[survey->count++] = node;

    if (survey->get_health) {
        if (!survey->session)
            survey->session = hive_calloc(1, sizeof *survey->session);
        survey->session->client = survey->client;
        survey->get_health(survey->session, address, survey->timeout_ms, take_answer, node);
        return node;
    }
    char *url = hive_format("http://%s/healthz%s", address, survey->with_drones ? "" : "?drones=0");
    const struct hive_http_request request = {
        .method = "GET", .url = url, .timeout_ms = survey->timeout_ms, .response_bytes = HIVE_HEALTH_BYTES};
    hive_http_client_start(survey->client, &request, take_answer, node);
    free(url);
    return node;
}

bool survey_is_pending(const struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++)
        if (survey->nodes[i]->is_pending)
            return true;
    return false;
}

void survey_wait(struct survey *survey)
{
    while (survey_is_pending(survey))
        hive_http_client_wait(survey->client, NULL, 0, (int)survey->timeout_ms);
}

static void add_queen(struct survey *survey, const char *address)
{
    if (*address && survey->count < HIVE_QUEENS)
        survey_add(survey, address);
}

/* Adds to the survey the leaders and peers that the answers so far have named. */
static void add_known_queens(struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        const struct hive_health *health = &survey->nodes[i]->health;
        add_queen(survey, health->leader);
        add_queen(survey, health->queen);
        for (size_t j = 0; j < health->peer_count; j++)
            add_queen(survey, health->peers[j].address);
    }
}

void survey_discover(const struct hive_target *target, int64_t timeout_ms, struct survey *survey)
{
    *survey = (struct survey){.timeout_ms = timeout_ms, .with_drones = true};
    for (size_t i = 0; i < target->count; i++)
        add_queen(survey, target->addresses[i]);
    while (survey_is_pending(survey)) {
        hive_http_client_wait(survey->client, NULL, 0, (int)timeout_ms);
        add_known_queens(survey);
    }
}

static void release(struct survey_node *node)
{
    hive_health_finish(&node->health);
    free(node->json);
    free(node);
}

void survey_finish(struct survey *survey)
{
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->nodes[i]->is_pending)
            hive_http_client_forget(survey->client, survey->nodes[i]);
        release(survey->nodes[i]);
    }
    if (survey->session)
        hive_session_finish(survey->session);
    free(survey->session);
    if (survey->owns_client)
        hive_http_client_destroy(survey->client);
    free(survey->nodes);
    *survey = (struct survey){0};
}

bool survey_is_known_as(const struct survey_node *queen, const char *address)
{
    return queen->is_answered && strcmp(queen->health.address, address) == 0;
}

static bool is_same_queen(const struct survey_node *a, const struct survey_node *b)
{
    if (a->is_answered && b->is_answered)
        return *a->health.id && strcmp(a->health.id, b->health.id) == 0;
    return survey_is_known_as(a, b->address) || survey_is_known_as(b, a->address);
}

void survey_merge(struct survey *survey)
{
    size_t count = 0;
    assert(!survey_is_pending(survey));
    for (size_t i = 0; i < survey->count; i++) {
        struct survey_node *queen = survey->nodes[i];
        size_t place = 0;
        while (place < count && !is_same_queen(survey->nodes[place], queen))
            place++;
        if (place == count) {
            survey->nodes[count++] = queen;
            continue;
        }
        struct survey_node *other = survey->nodes[place];
        bool is_better = !other->is_answered || survey_is_known_as(queen, queen->address);
        survey->nodes[place] = is_better ? queen : other;
        release(is_better ? other : queen);
    }
    survey->count = count;
}

const struct survey_node *survey_leader(const struct survey *survey)
{
    const struct survey_node *leader = NULL;
    for (size_t i = 0; i < survey->count; i++) {
        const struct survey_node *queen = survey->nodes[i];
        if (queen->is_answered && !queen->is_drone && queen->health.raft_state == HIVE_RAFT_LEADER &&
            (!leader || queen->health.term > leader->health.term))
            leader = queen;
    }
    return leader;
}

bool survey_is_voter(const struct survey_node *queen)
{
    return strcmp(queen->health.standing, "voter") == 0;
}

size_t survey_voters(const struct survey_node *queen)
{
    const struct hive_health *health = &queen->health;
    size_t voters = survey_is_voter(queen);
    for (size_t i = 0; i < health->peer_count; i++)
        voters += strcmp(health->peers[i].kind, "voter") == 0;
    return voters;
}

struct survey_node *survey_find(const struct survey *survey, const char *address)
{
    for (size_t i = 0; i < survey->count; i++)
        if (strcmp(survey->nodes[i]->address, address) == 0)
            return survey->nodes[i];
    return NULL;
}
