/* GET /healthz: the state of this node. Changes nothing, never waits, and uses neither consensus nor the
 * disk, so that a queen with a hanging disk still answers. */
#include <inttypes.h>

#include "api/answer.h"
#include "api/log_terms.h"
#include "api/node.h"
#include "api/routes.h"
#include "api/usage.h"
#include "base/drone_label.h"
#include "base/handle.h"
#include "base/json.h"
#include "drone/drone.h"
#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "queen/members_json.h"
#include "queen/trace.h"
#include "scheduler/controller.h"

static const char *const progress_names[] = {"probe", "replicate", "snapshot"};

/* The role's name in the API. */
static const char *role_name(enum raft_role role)
{
    static const enum hive_raft_state states[] = {HIVE_RAFT_FOLLOWER, HIVE_RAFT_CANDIDATE, HIVE_RAFT_LEADER};
    return hive_raft_state_names[states[role]];
}

static void append_common(struct hive_buffer *json, const struct node *node, bool is_ready, const char *id,
                          int64_t now_ms)
{
    hive_buffer_format(
        json,
        "{\"status\":\"%s\",\"version\":\"%s\",\"mode\":\"%s\",\"id\":\"%s\",\"address\":\"%s\",\"pid\":%d,"
        "\"started_at\":%" PRIu64 ",\"uptime_ms\":%" PRId64 ",\"now_ms\":%" PRId64,
        is_ready ? "READY" : "NOT_READY", HIVE_VERSION, hive_mode_names[node->config->mode], id,
        node->address, (int)node->process.pid, node->process.started_at,
        hive_clock_monotonic_ms() - node->started_ms, now_ms);
}

/* The hashes need the token: from those before and after a write, a short value can be computed. */
static void append_log(struct hive_buffer *json, const struct queen *queen, const struct queen_status *status,
                       bool has_token)
{
    hive_buffer_format(json,
                       ",\"log\":{\"first\":%" PRIu64 ",\"last\":%" PRIu64 ",\"commit\":%" PRIu64
                       ",\"applied\":%" PRIu64 ",\"snapshot\":%" PRIu64 ",\"last_term\":%" PRIu64,
                       status->first, status->last, status->commit, status->applied, status->snapshot,
                       status->last_term);
    log_terms_append(json, queen, status);
    if (status->group)
        hive_buffer_format(json, ",\"group\":\"%016" PRIx64 "\"", status->group);
    hive_buffer_append_text(json, ",\"digests\":[");
    struct digest digests[HIVE_DIGESTS];
    size_t count = has_token ? digests_list(&status->digests, digests) : 0;
    for (size_t i = 0; i < count; i++) {
        const struct digest *digest = &digests[i];
        hive_buffer_format(json, "%s{\"index\":%" PRIu64 ",\"term\":%" PRIu64 ",\"hash\":\"%016" PRIx64 "\"}",
                           i > 0 ? "," : "", digest->index, digest->term, digest->hash);
    }
    hive_buffer_append_text(json, "]}");
}

static void append_peers(struct hive_buffer *json, const struct queen_status *status)
{
    hive_buffer_append_text(json, ",\"peers\":[");
    for (size_t i = 0; i < status->peer_count; i++) {
        const struct queen_peer *peer = &status->peers[i];
        hive_buffer_format(json, "%s{\"address\":\"%s\",\"kind\":\"%s\"", i > 0 ? "," : "", peer->address,
                           raft_member_kind_names[peer->kind]);
        if (status->role == RAFT_LEADER)
            hive_buffer_format(
                json, ",\"match\":%" PRIu64 ",\"next\":%" PRIu64 ",\"state\":\"%s\",\"last_ack_ms\":%" PRId64,
                peer->match, peer->next, progress_names[peer->state], peer->last_ack_ms);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]");
}

static void append_tasks(struct hive_buffer *json, const struct fsm_task_counts *tasks, int64_t waiting_ms)
{
    hive_buffer_format(json,
                       ",\"tasks\":{\"held\":%" PRIu64 ",\"pending\":%" PRIu64 ",\"assigned\":%" PRIu64
                       ",\"running\":%" PRIu64 ",\"succeeded\":%" PRIu64 ",\"failed\":%" PRIu64
                       ",\"stopped\":%" PRIu64 ",\"lost\":%" PRIu64 ",\"waiting_ms\":%" PRId64 "}",
                       tasks->held, tasks->pending, tasks->assigned, tasks->running, tasks->succeeded,
                       tasks->failed, tasks->stopped, tasks->lost, waiting_ms);
}

static void append_warnings(struct hive_buffer *json, const struct queen_status *status)
{
    hive_buffer_append_text(json, ",\"warnings\":[");
    for (size_t i = 0; i < status->warning_count; i++)
        hive_buffer_format(json, "%s{\"type\":\"%s\",\"detail\":\"%s\"}", i ? "," : "",
                           status->warnings[i].type, status->warnings[i].detail);
    hive_buffer_append_text(json, "]");
}

static void append_transitions(struct hive_buffer *json, const struct queen_status *status)
{
    hive_buffer_append_text(json, ",\"transitions\":[");
    for (size_t i = 0; i < status->transition_count; i++) {
        const struct queen_transition *transition = &status->transitions[i];
        hive_buffer_format(json, "%s{\"time_ms\":%" PRId64 ",\"term\":%" PRIu64 ",\"state\":\"%s\"",
                           i > 0 ? "," : "", transition->time_ms, transition->transition.term,
                           role_name(transition->transition.role));
        json_append_text_or_null(json, "reason", transition->transition.reason);
        json_append_text_or_null(json, "reason_code", hive_reason_names[transition->transition.reason_code]);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]");
}

/* An answer with the drones. Those of a large cluster are appended in several turns of the loop, so that it
 * is never held for long. Each turn belongs to one answer, since a thousand requests at once, which need no
 * token, would hold the loop for seconds. The newest comes first, because its client has waited least. */
struct drones {
    struct hive_request *request;
    struct node *node;
    int64_t now_ms;
    struct hive_buffer json;
    /* The address of the last one that was appended; empty: none. */
    char last[HIVE_ADDRESS_BYTES];
    int left; /* in this turn */
    int well_count;
    TAILQ_ENTRY(drones) link;
    uv_idle_t next_turn; /* active only for the newest answer */
};

#define DRONES_AT_ONCE 1000 /* about 1 ms */
#define LISTINGS       64   /* unfinished answers; beyond it, the oldest is given up */

static bool append_drone(const struct drone_status *drone, void *context)
{
    struct drones *drones = context;
    struct hive_buffer *json = &drones->json;
    if (drones->left-- == 0)
        return false;
    if (*drones->last)
        hive_buffer_append_text(json, ",");
    snprintf(drones->last, sizeof drones->last, "%s", drone->address);
    hive_json_append_string(json, drone->address, strlen(drone->address));
    hive_buffer_append_text(json, ":{\"name\":");
    hive_json_append_string(json, drone->name, strlen(drone->name));
    const char *hostname = fsm_drone_hostname(queen_state(drones->node->queen), drone->address);
    if (*hostname)
        json_append_text_or_null(json, "hostname", hostname);
    hive_buffer_format(json, ",\"state\":\"%s\",\"last_seen_ms\":%" PRId64 ",\"running\":%d%s",
                       hive_drone_state_names[drone->is_suspect ? HIVE_DRONE_SUSPECT : HIVE_DRONE_HEALTHY],
                       drone->silent_ms < 0 ? 0 : drones->now_ms - drone->silent_ms, drone->running,
                       drone->is_draining ? ",\"draining\":true" : "");
    if (drone->cpus_used_milli)
        hive_buffer_format(json, ",\"cpus_used\":%.12g", (double)drone->cpus_used_milli / 1000);
    if (drone->memory_used_mb)
        hive_buffer_format(json, ",\"memory_used_mb\":%" PRId64, drone->memory_used_mb);
    drones->well_count += !drone->warnings;
    if (drone->warnings)
        hive_buffer_format(json, ",\"warnings\":%s", drone->warnings);
    hive_buffer_append_text(json, "}");
    return true;
}

bool node_queen_is_ready(const struct queen_status *status)
{
    bool is_member = status->standing == RAFT_STATUS_VOTER || status->standing == RAFT_STATUS_LEARNER;
    return is_member && status->leader[0];
}

/* Queens without a vote are learners, whatever their role. */
static const char *state_name(const struct queen_status *status)
{
    return status->standing == RAFT_STATUS_VOTER || status->role == RAFT_LEADER
               ? role_name(status->role)
               : hive_raft_state_names[HIVE_RAFT_LEARNER];
}

/* True if it has answered, as these were the last ones. */
static bool append_drones(struct drones *drones)
{
    drones->left = DRONES_AT_ONCE;
    controller_each_drone(drones->node->controller, drones->last, append_drone, drones);
    if (drones->left < 0)
        return false;
    hive_buffer_format(&drones->json, "},\"well_drone_count\":%d}", drones->well_count);
    hive_request_reply_json(drones->request, 200, &drones->json);
    return true;
}

static void append_more_drones(uv_idle_t *next_turn);

/* Its request was answered. The next one continues in the next turn. */
static void end_listing(struct drones *drones)
{
    struct node *node = drones->node;
    TAILQ_REMOVE(&node->listings, drones, link);
    node->listing_count--;
    if (!TAILQ_EMPTY(&node->listings))
        uv_idle_start(&TAILQ_FIRST(&node->listings)->next_turn, append_more_drones);
    uv_close((uv_handle_t *)&drones->next_turn, handle_free_owner);
}

static void append_more_drones(uv_idle_t *next_turn)
{
    if (append_drones(next_turn->data))
        end_listing(next_turn->data);
}

static void give_up(struct drones *drones)
{
    hive_buffer_finish(&drones->json);
    answer_unavailable(drones->request, "busy",
                       "too many clients want the list of drones: try again later, or add ?drones=0");
    end_listing(drones);
}

/* Answers with `json`, which lacks its end, and the drones. */
static void reply_with_drones(struct hive_request *request, struct node *node, struct hive_buffer *json,
                              int64_t now_ms)
{
    struct drones *drones = hive_calloc(1, sizeof *drones);
    *drones = (struct drones){.request = request, .node = node, .now_ms = now_ms, .json = *json};
    hive_buffer_append_text(&drones->json, ",\"drones\":{");
    if (TAILQ_EMPTY(&node->listings) && append_drones(drones)) {
        free(drones);
        return;
    }
    if (!TAILQ_EMPTY(&node->listings))
        uv_idle_stop(&TAILQ_FIRST(&node->listings)->next_turn);
    TAILQ_INSERT_HEAD(&node->listings, drones, link);
    uv_idle_init(node->loop, &drones->next_turn);
    drones->next_turn.data = drones;
    uv_idle_start(&drones->next_turn, append_more_drones);
    if (++node->listing_count > LISTINGS)
        give_up(TAILQ_LAST(&node->listings, drones_list));
}

/* A drone that was stopped for good cannot be told from one that has failed, so neither is listed for ever. */
#define LOST_LISTED_MS    (INT64_C(24) * 3600 * 1000)
#define STOPPED_LISTED_MS (LOST_LISTED_MS / 2)

struct lost_drones {
    struct hive_buffer *json;
    struct answer_clock clock;
    /* Which of the removed drones it lists: those that have left by themselves, or the others. */
    bool are_stopped;
    int count;
    const char *last_label;
};

static void append_lost_drone(const struct fsm_drone *drone, void *context)
{
    struct lost_drones *lost = context;
    int64_t lost_at_ms = answer_time(&lost->clock, drone->lost_at_ms);
    bool is_stopped = fsm_drone_has_stopped(drone);
    if (is_stopped != lost->are_stopped ||
        lost->clock.now_ms - lost_at_ms > (is_stopped ? STOPPED_LISTED_MS : LOST_LISTED_MS))
        return;
    lost->last_label = drone_label(drone->name, drone->hostname, drone->address);
    hive_buffer_format(lost->json, "%s{\"lost_at_ms\":%" PRId64, lost->count++ ? "," : "", lost_at_ms);
    json_append_text_or_null(lost->json, "address", drone->address);
    json_append_text_or_null(lost->json, "name", drone->name);
    if (*drone->hostname)
        json_append_text_or_null(lost->json, "hostname", drone->hostname);
    hive_buffer_append_text(lost->json, "}");
}

static void append_lost_drones(struct hive_buffer *json, const struct node *node)
{
    struct lost_drones lost = {.json = json, .clock = answer_clock(node)};
    hive_buffer_append_text(json, ",\"lost_drones\":[");
    fsm_drone_each_lost(queen_state(node->queen), append_lost_drone, &lost);
    hive_buffer_format(json, "],\"lost_drone_count\":%d,\"stopped_drones\":[", lost.count);
    struct lost_drones stopped = {.json = json, .clock = lost.clock, .are_stopped = true, .last_label = ""};
    fsm_drone_each_lost(queen_state(node->queen), append_lost_drone, &stopped);
    hive_buffer_format(json, "],\"stopped_drone_count\":%d", stopped.count);
    json_append_text_or_null(json, "last_stopped_drone", stopped.last_label);
}

/* Returns the time in the answer. */
static int64_t append_queen(struct hive_buffer *json, const struct node *node, bool has_token)
{
    struct queen_status status;
    queen_status(node->queen, &status);
    char id[24];
    snprintf(id, sizeof id, "%" PRIu64, status.id);
    append_common(json, node, node_queen_is_ready(&status), id, status.now_ms);
    hive_buffer_format(json, ",\"raft_state\":\"%s\",\"term\":%" PRIu64 ",\"standing\":\"%s\"",
                       state_name(&status), status.term, membership_status_names[status.standing]);
    json_append_text_or_null(json, "reason", status.reason);
    json_append_text_or_null(json, "reason_code", hive_reason_names[status.reason_code]);
    json_append_text_or_null(json, "leader", status.leader);
    json_append_text_or_null(json, "voted_for", status.voted_for);
    hive_buffer_format(json, ",\"durable_term\":%" PRIu64 ",\"last_heartbeat\":%" PRId64, status.durable_term,
                       status.last_heartbeat_ms);
    hive_buffer_format(json, ",\"election_timeout_min_ms\":%" PRId64, node->config->election_timeout.min_ms);
    append_log(json, node->queen, &status, has_token);
    append_peers(json, &status);
    const struct fsm_task_counts tasks = fsm_task_counts(queen_state(node->queen));
    const struct shortfalls *all = controller_add_warnings(node->controller, &status);
    enum shortfall_kind worst = shortfall_worst(all->kinds);
    char detail[HIVE_REASON_BYTES];
    shortfall_describe(node->controller, all, worst, detail, sizeof detail);
    append_tasks(json, &tasks, all->waiting_ms);
    json_append_text_or_null(json, "shortfall", shortfall_terms[worst].name);
    json_append_text_or_null(json, "shortfall_detail", detail);
    append_warnings(json, &status);
    append_transitions(json, &status);
    hive_buffer_format(json, ",\"last_event\":%" PRIu64, queen_trace(node->queen)->event_count);
    const struct decisions *decisions = controller_decisions(node->controller);
    hive_buffer_format(json, ",\"last_decision\":%" PRIu64,
                       decisions->count ? decisions->items[decisions->count - 1].index : 0);
    if (node->backup_index)
        hive_buffer_format(json, ",\"backup_index\":%" PRIu64, node->backup_index);
    return status.now_ms;
}

void handle_healthz(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_buffer json = {0};
    int64_t now_ms = 0;
    bool with_drones = true;
    if (!answer_flag(request, "drones", &with_drones))
        return;
    if (node->queen) {
        now_ms = append_queen(&json, node, hive_request_has_token(request));
    } else {
        append_common(&json, node, drone_is_ready(node->drone), drone_name(node->drone),
                      hive_clock_monotonic_ms() + hive_clock_offset_ms());
        drone_health_json(node->drone, &json);
    }
    node_usage_append(node, &json);
    if (faults_is_enabled(node->faults)) {
        hive_buffer_append_text(&json, ",\"faults\":");
        faults_append(node->faults, &json);
    }
    if (node->queen && faults_slowness(node->faults) > 1)
        hive_buffer_format(&json, ",\"slow\":%d", faults_slowness(node->faults));
    if (node->queen && with_drones) {
        append_lost_drones(&json, node);
        reply_with_drones(request, node, &json, now_ms);
        return;
    }
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

/* Answers 200 or 503, with a short reason. */
static void reply_state(struct hive_request *request, bool is_good, const char *leader, const char *reason)
{
    struct hive_buffer json = {0};
    hive_buffer_format(&json, "{\"status\":\"%s\"", is_good ? "READY" : "NOT_READY");
    json_append_text_or_null(&json, "leader", leader);
    json_append_text_or_null(&json, "reason", is_good ? "" : reason);
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, is_good ? 200 : 503, &json);
}

void handle_readyz(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct queen_status status;
    if (!node->queen) {
        reply_state(request, drone_is_ready(node->drone), "", "no queen knows this drone");
        return;
    }
    queen_status(node->queen, &status);
    /* A rolling restart stops the next queen once this one is ready. Writes then depend on this one. */
    if (node_queen_is_ready(&status) && !status.has_caught_up) {
        reply_state(request, false, status.leader,
                    "this queen has not caught up with the leader since its start");
        return;
    }
    reply_state(request, node_queen_is_ready(&status), status.leader,
                *status.reason ? status.reason : "there is no leader that this queen can reach");
}

void handle_leader(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct queen_status status;
    if (!node->queen) {
        reply_state(request, false, "", "this node is a drone");
        return;
    }
    queen_status(node->queen, &status);
    reply_state(request, status.role == RAFT_LEADER, status.leader, "another queen leads, or none");
}
