/* Elections and quorums as a user sees them: computed from all nodes at once, for each frame. */
#include "model/summary.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/reason.h"
#include "hive/buffer.h"
#include "hive/json.h"
#include "model/timeline.h"

/* A leader receives replies from each follower several times a second. After this time without one, the
 * follower does not count for the majority. In slow motion, it is longer by the second number for each unit
 * of the factor. */
#define CONTACT_MS      2000
#define CONTACT_SLOW_MS 100

/* After an election, all queens that can know the new leader know it within this time. */
#define SETTLE_MS      200
#define SETTLE_SLOW_MS 40

static bool is_up(const struct node *node)
{
    return node->condition == CONDITION_UP && node->has_health;
}

static void add_queen(struct summary *summary, const struct node *node)
{
    if (node->condition != CONDITION_NEW && node->condition != CONDITION_STARTING)
        summary->is_known = true;
    if (!node->has_health)
        return;
    const struct hive_health *health = &node->health;
    if (health->log_commit > summary->commit)
        summary->commit = health->log_commit;
    if (health->term > summary->term)
        summary->term = health->term;
    if (is_up(node) && health->raft_state == HIVE_RAFT_LEADER &&
        (!summary->leader || health->term > summary->leader->health.term))
        summary->leader = node;
}

/* Without a leader, all queens count that do not report to be learners or removed. */
static bool has_vote(const struct summary *summary, const struct node *node)
{
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (summary->leader)
        return node == summary->leader || (peer && (!peer->kind[0] || strcmp(peer->kind, "voter") == 0));
    return !node->has_health ||
           (strcmp(node->health.standing, "learner") != 0 && strcmp(node->health.standing, "removed") != 0);
}

/* When the leader was elected; 0 if it does not report that, or no acknowledgement of any peer
 * (simulator). */
static int64_t led_since_ms(const struct hive_health *leader)
{
    size_t last = leader->transition_count, reported = 0;
    for (size_t i = 0; i < leader->peer_count; i++)
        reported += leader->peers[i].last_ack_ms > 0;
    if (reported == 0)
        return 0;
    return last > 0 && leader->transitions[last - 1].state == HIVE_RAFT_LEADER
               ? leader->transitions[last - 1].time_ms
               : 0;
}

bool summary_is_alarm(const struct hive_warning *warning)
{
    return strcmp(warning->type, "alarm") == 0;
}

bool summary_is_elsewhere(const struct model *model, const struct node *leader, const struct node *node)
{
    const struct hive_health *health = &node->health;
    int64_t led_ms = model_age_ms(model, leader, led_since_ms(&leader->health));
    bool has_other = (health->leader[0] && strcmp(health->leader, leader->address) != 0) ||
                     health->raft_state == HIVE_RAFT_CANDIDATE;
    if (!hive_system_has(model_system(model), SYSTEM_EVENTS) && !leader->health.transition_count) {
        led_ms = model->now_ms - leader->elected_ms;
        has_other |= !health->ready;
    }
    return has_other &&
           led_ms - (model->now_ms - node->answered_ms) > SETTLE_MS + SETTLE_SLOW_MS * model->slow;
}

/* It answers the leader, but does not store what the leader sends, for one of these reasons. Without a
 * leader, it can still vote. */
static bool refuses_entries(const struct node *node)
{
    enum hive_reason reason = hive_reason_of(&node->health);
    return node->health.leader[0] &&
           (reason == HIVE_REASON_DISK_STALLED || reason == HIVE_REASON_ENTRIES_LOST ||
            reason == HIVE_REASON_ENTRIES_REFUSED);
}

/* The leader receives replies from this queen. A queen that answers hivetop but not the leader does not help
 * to commit. */
static bool is_in_contact(const struct model *model, const struct summary *summary, const struct node *node)
{
    const struct node *leader = summary->leader;
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (!leader || leader == node)
        return true;
    if (refuses_entries(node))
        return false;
    if (quorum_is_cut(leader, node) ||
        summary_is_elsewhere(model, leader, node)) /* before the leader detects it */
        return false;
    if (!peer || !peer->has_progress)
        return true;
    int64_t ack_ms = peer->last_ack_ms ? peer->last_ack_ms : led_since_ms(&leader->health);
    int64_t age_ms = model_age_ms(model, leader, ack_ms), since_ms = model->now_ms - leader->answered_ms;
    /* As of the leader's answer. */
    return ack_ms == 0 || age_ms - since_ms < CONTACT_MS + CONTACT_SLOW_MS * model->slow;
}

/* Drones could report any number. */
static void add_up(int64_t *sum, int64_t number)
{
    if (__builtin_add_overflow(*sum, number, sum))
        *sum = INT64_MAX;
}

/* The leader reaches it, but it has never answered here. A firewall may be in the way, as clients need drones
 * only for the output of tasks. */
static bool is_up_elsewhere(const struct summary *summary, const struct node *node)
{
    bool is_mute = node->failures > 0 && !node->has_health && !node->is_supervised;
    const struct hive_drone_health *drone = is_mute ? summary_drone(summary, node->address) : NULL;
    return drone && drone->state == HIVE_DRONE_HEALTHY;
}

/* The same for a member, whose leader may be behind a tunnel. */
static bool is_led_elsewhere(const struct model *model, const struct summary *summary,
                             const struct node *node)
{
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    return !hive_system_has(model_system(model), SYSTEM_EVENTS) && !node->has_health &&
           !node->is_supervised && peer && strcmp(peer->state, "replicate") == 0;
}

/* The queens were added before. */
static void add_drone(struct summary *summary, const struct node *node)
{
    summary->drones++;
    bool is_cut_off = summary->leader && quorum_is_cut(summary->leader, node);
    summary->drones_up += (is_up(node) || is_up_elsewhere(summary, node)) && !is_cut_off;
    if (!is_up(node))
        return;
    add_up(&summary->running, node->health.running);
    add_up(&summary->done, node->health.done);
    add_up(&summary->failed, node->health.failed);
}

/* The leader knows the members; a list of processes does not. */
static int count_votes(const struct hive_health *leader)
{
    int votes = 1;
    for (size_t i = 0; i < leader->peer_count; i++) {
        const struct hive_peer_health *peer = &leader->peers[i];
        votes += strcmp(peer->address, leader->address) != 0 &&
                 (!peer->kind[0] || strcmp(peer->kind, "voter") == 0);
    }
    return votes;
}

bool summary_is_delayed(const struct model *model, const struct hive_fault *fault)
{
    return fault->jitter_ms > 0 || fault->delay_ms > HIVE_SLOW_MESSAGE_MS * model->slow;
}

static void add_slow_links(const struct model *model, const struct node *node, struct slow_links *links)
{
    for (size_t i = 0; is_up(node) && i < node->health.fault_count; i++) {
        const struct hive_fault *fault = &node->health.faults[i];
        bool is_delayed = summary_is_delayed(model, fault), is_lossy = fault->loss_percent > 0;
        if (fault->cut || (!is_delayed && !is_lossy))
            continue;
        if (!links->has_delay && !links->has_loss) { /* the first one */
            links->ends[0] = node;
            links->ends[1] = model_node(model, fault->to);
        }
        links->has_delay |= is_delayed;
        links->has_loss |= is_lossy;
        for (int j = 0; j < 2; j++) {
            if (links->ends[j] && links->ends[j] != node && strcmp(links->ends[j]->address, fault->to) != 0)
                links->ends[j] = NULL;
        }
    }
}

/* Without a leader: the most voters that one of them reaches, itself included, as it would as the leader. */
static int count_reachable(const struct model *model, const struct summary *summary)
{
    int most = 0;
    for (size_t i = 0; i < model->queen_count && most < summary->queens_up; i++) {
        const struct node *one = model->nodes[i];
        int reached = 0;
        if (!is_up(one) || !has_vote(summary, one))
            continue;
        for (size_t j = 0; j < model->queen_count; j++) {
            const struct node *other = model->nodes[j];
            reached += is_up(other) && has_vote(summary, other) && (j == i || !quorum_is_cut(one, other));
        }
        most = reached > most ? reached : most;
    }
    return most;
}

void summary_of(const struct model *model, struct summary *summary)
{
    *summary = (struct summary){0};
    for (size_t i = 0; i < model->node_count; i++) {
        add_slow_links(model, model->nodes[i], &summary->slow_links);
        if (model->nodes[i]->role == HIVE_ROLE_QUEEN)
            add_queen(summary, model->nodes[i]);
        else
            add_drone(summary, model->nodes[i]);
    }
    bool is_up_any = false;
    for (size_t i = 0; i < model->queen_count; i++) {
        bool is_voter = has_vote(summary, model->nodes[i]);
        summary->queens += is_voter;
        summary->queens_up +=
            is_voter && is_up(model->nodes[i]) && is_in_contact(model, summary, model->nodes[i]);
        summary->queens_up += is_voter && is_led_elsewhere(model, summary, model->nodes[i]);
        is_up_any |= is_up(model->nodes[i]);
    }
    if (summary->leader) {
        summary->term = summary->leader->health.term;
        summary->queens = count_votes(&summary->leader->health);
        for (size_t i = 0; i < summary->leader->health.drone_count; i++)
            summary->doubted += summary->leader->health.drones[i].state != HIVE_DRONE_HEALTHY ||
                                summary->leader->health.drones[i].is_draining;
    } else {
        int reachable = count_reachable(model, summary);
        summary->is_divided = reachable < summary->queens_up;
        summary->queens_up = reachable;
    }
    summary->is_old = !is_up_any && summary->term > 0;
    summary->needed = summary->queens / 2 + 1;
    summary->spare = summary->queens_up - summary->needed;
}

const struct hive_peer_health *summary_peer(const struct summary *summary, const char *address)
{
    const struct node *leader = summary->leader;
    for (size_t i = 0; leader && i < leader->health.peer_count; i++) {
        if (strcmp(leader->health.peers[i].address, address) == 0)
            return &leader->health.peers[i];
    }
    return NULL;
}

static int compare_address(const void *address, const void *drone)
{
    return strcmp(address, ((const struct hive_drone_health *)drone)->address);
}

const struct hive_drone_health *summary_drone(const struct summary *summary, const char *address)
{
    const struct hive_health *health = summary->leader ? &summary->leader->health : NULL;
    return health && health->drone_count ? bsearch(address, health->drones, health->drone_count,
                                                   sizeof *health->drones, compare_address)
                                         : NULL;
}

double summary_load(const struct summary *summary, const struct node *node)
{
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    double load = health->capacity > 0 ? (double)health->running / health->capacity : 0;
    if (drone && health->cpus > 0 && drone->cpus_used / health->cpus > load)
        load = drone->cpus_used / health->cpus;
    if (drone && health->memory_mb > 0 && (double)drone->memory_used_mb / (double)health->memory_mb > load)
        load = (double)drone->memory_used_mb / (double)health->memory_mb;
    return load;
}

int64_t summary_lag(const struct summary *summary, const struct node *node, bool *is_stale)
{
    *is_stale = false;
    if (!summary->leader)
        return -1;
    if (node == summary->leader)
        return 0;
    uint64_t last = summary->leader->health.log_last;
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    /* The leader's numbers belong to one moment; the answers of two nodes do not. */
    if (peer && peer->has_progress && peer->match > 0)
        return peer->match < last ? (int64_t)(last - peer->match) : 0;
    if (!node->has_health)
        return -1;
    *is_stale = true;
    uint64_t own = node->health.log_last;
    if (!last || (!own && node->health.log_commit)) { /* the system reports only commit indexes, if any */
        last = summary->leader->health.log_commit;
        own = node->health.log_commit;
    }
    return own < last ? (int64_t)(last - own) : 0;
}

#define TRANSIT_MS 1000

int64_t summary_behind(const struct model *model, const struct summary *summary, const struct node *node)
{
    bool is_stale;
    int64_t lag = summary_lag(summary, node, &is_stale);
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (lag <= 0 || !peer || !is_up(node))
        return lag;
    int64_t answered_ms = model->unix_ms - (model->now_ms - summary->leader->answered_ms);
    double earlier = timeline_commit(&model->timeline, answered_ms - TRANSIT_MS);
    uint64_t due = earlier >= 0 ? (uint64_t)earlier : summary->leader->health.log_commit;
    return (peer->has_progress ? peer->match : node->health.log_commit) >= due ? 0 : lag;
}

/* ---- one node ---- */

const char *summary_role(const struct node *node)
{
    static const char *const names[] = {"follower", "CANDIDATE", "LEADER", "learner"};
    if (node->health.raft_state == HIVE_RAFT_LEARNER && strcmp(node->health.standing, "removed") == 0)
        return "removed";
    if (strcmp(node->health.standing, "unknown") == 0)
        return "";
    return hive_health_is_pre_voting(&node->health) ? "pre-vote" : names[node->health.raft_state];
}

const char *summary_state(const struct summary *summary, const struct node *node)
{
    static const char *const words[] = {"", "starting", "", "SILENT", "PAUSED", "DOWN"};
    const struct hive_drone_health *drone;
    if (node->condition != CONDITION_UP)
        return words[node->condition];
    if (node->role == HIVE_ROLE_QUEEN)
        return summary_role(node);
    if (summary->doubted && (drone = summary_drone(summary, node->address)) != NULL) {
        /* It gets no tasks, even if it answers here. */
        if (drone->state != HIVE_DRONE_HEALTHY)
            return drone->state == HIVE_DRONE_LOST ? "LOST" : "SUSPECT";
        if (drone->is_draining)
            return "draining";
    }
    if (!node->health.ready && !summary->leader)
        return "no leader";
    if (summary->leader && quorum_is_cut(summary->leader, node))
        return "cut off";
    if (!node->health.ready && !summary_drone(summary, node->address))
        return "joining"; /* otherwise, it gets tasks, even if it knows none of the queens that are up */
    return node->health.running > 0 ? "busy" : "idle";
}

/* ---- quorum ---- */

/* There is a quorum if one queen can reach a majority, itself included. Cut links count like queens that
 * are down. */

/* A node that is down or paused does not learn that its links were healed; the other end does. */
static bool has_cut(const struct node *from, const struct node *to)
{
    for (size_t i = 0; from->condition == CONDITION_UP && i < from->health.fault_count; i++) {
        if (from->health.faults[i].cut && strcmp(from->health.faults[i].to, to->address) == 0)
            return true;
    }
    return false;
}

bool quorum_is_cut(const struct node *one, const struct node *other)
{
    return has_cut(one, other) || has_cut(other, one);
}

/* Answers, has a vote, and helps to commit. */
static bool counts(const struct node *node)
{
    return node->role == HIVE_ROLE_QUEEN && node->condition == CONDITION_UP &&
           node->health.raft_state != HIVE_RAFT_LEARNER && !refuses_entries(node);
}

static bool is_down_after(const struct action *action, const struct node *node)
{
    return action && action_is_on_process(action) && action_names_node(action, node->name);
}

static bool is_cut_after(const struct action *action, const struct node *one, const struct node *other)
{
    if (action && action->kind == ACTION_CUT &&
        ((strcmp(action->node, one->name) == 0 && strcmp(action->other, other->name) == 0) ||
         (strcmp(action->node, other->name) == 0 && strcmp(action->other, one->name) == 0)))
        return true;
    if (action && action->kind == ACTION_PARTITION &&
        action_names_node(action, one->name) != action_names_node(action, other->name))
        return true;
    return quorum_is_cut(one, other);
}

/* Whether there is a quorum after the action (NULL: now). */
static bool has_quorum(const struct model *model, int needed, const struct action *action)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *leader = model->nodes[i];
        if (!counts(leader) || is_down_after(action, leader))
            continue;
        int reached = 1;
        for (size_t j = 0; j < model->queen_count; j++) {
            const struct node *other = model->nodes[j];
            reached += j != i && counts(other) && !is_down_after(action, other) &&
                       !is_cut_after(action, leader, other);
        }
        if (reached >= needed)
            return true;
    }
    return false;
}

bool quorum_exists(const struct model *model, int needed)
{
    return has_quorum(model, needed, NULL);
}

bool quorum_is_lost_by(const struct model *model, const struct action *action)
{
    struct summary summary;
    if (action->kind != ACTION_KILL && action->kind != ACTION_STOP && action->kind != ACTION_PAUSE &&
        action->kind != ACTION_RESTART && action->kind != ACTION_CUT && action->kind != ACTION_PARTITION)
        return false;
    summary_of(model, &summary);
    return has_quorum(model, summary.needed, NULL) && !has_quorum(model, summary.needed, action);
}

/* ---- JSON ---- */

static void add_text_or_null(cJSON *object, const char *name, const char *text)
{
    if (text && text[0])
        cJSON_AddStringToObject(object, name, text);
    else
        cJSON_AddNullToObject(object, name);
}

static void add_number(cJSON *object, const char *name, double number)
{
    cJSON_AddNumberToObject(object, name, number);
}

static void add_figure(const struct model *model, cJSON *object, const char *name, uint64_t figure)
{
    if (model_is_known(model, figure))
        add_number(object, name, (double)figure);
}

static cJSON *node_json(const struct model *model, const struct node *node)
{
    cJSON *json = cJSON_CreateObject();
    const struct hive_health *health = &node->health;
    char reason[256];
    node_reason(node, reason, sizeof reason);
    cJSON_AddStringToObject(json, "name", node->name);
    cJSON_AddStringToObject(json, "address", node->address);
    cJSON_AddStringToObject(json, "state", condition_names[node->condition]);
    cJSON_AddStringToObject(json, "note", reason);
    add_figure(model, json, "pid", (uint64_t)(node->process.pid > 0 ? node->process.pid : health->pid));
    cJSON_AddBoolToObject(json, "answered", node->has_health);
    if (node->has_health) {
        add_number(json, "age_ms", (double)(model->now_ms - node->answered_ms));
        add_number(json, "round_trip_us", (double)node->round_trip_us);
        cJSON_AddBoolToObject(json, "ready", health->ready);
        cJSON_AddStringToObject(json, "version", health->version);
    }
    if (node->usage.history.count)
        cJSON_AddItemToObject(json, "usage", hive_usage_json(&node->usage.last));
    return json;
}

static cJSON *queen_json(const struct model *model, const struct summary *summary, const struct node *node)
{
    cJSON *json = node_json(model, node);
    const struct hive_health *health = &node->health;
    if (!node->has_health)
        return json;
    bool is_stale;
    int64_t lag = summary_lag(summary, node, &is_stale);
    if (summary_role(node)[0])
        cJSON_AddStringToObject(json, "raft_state", hive_raft_state_names[health->raft_state]);
    add_figure(model, json, "term", health->term);
    add_text_or_null(json, "leader", health->leader);
    add_text_or_null(json, "voted_for", health->voted_for);
    add_figure(model, json, "last", health->log_last);
    add_figure(model, json, "commit", health->log_commit);
    add_figure(model, json, "applied", health->log_applied);
    if (lag >= 0 && model_is_known(model, health->log_last + health->log_commit))
        add_number(json, "lag", (double)lag);
    else
        cJSON_AddNullToObject(json, "lag");
    return json;
}

static cJSON *drone_json(const struct model *model, const struct summary *summary, const struct node *node)
{
    cJSON *json = node_json(model, node);
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    add_text_or_null(json, "leader_says", drone ? hive_drone_state_names[drone->state] : NULL);
    if (drone && drone->last_seen_ms) /* of our clock, as "time_ms" */
        add_number(json, "last_seen_ms",
                   (double)(model->unix_ms - model_age_ms(model, summary->leader, drone->last_seen_ms)));
    if (!node->has_health)
        return json;
    add_text_or_null(json, "queen", health->queen);
    add_number(json, "capacity", health->capacity);
    add_number(json, "running", health->running);
    add_number(json, "done", (double)health->done);
    add_number(json, "failed", (double)health->failed);
    cJSON *tasks = cJSON_AddArrayToObject(json, "tasks");
    for (size_t i = 0; i < health->running_task_count; i++)
        cJSON_AddItemToArray(tasks, cJSON_CreateString(health->running_tasks[i]));
    return json;
}

static void add_consensus(cJSON *json, const struct checks *checks)
{
    cJSON *consensus = cJSON_AddObjectToObject(json, "consensus");
    if (checks_is_broken(checks) || checks_holds(checks))
        cJSON_AddBoolToObject(consensus, "holds", checks_holds(checks));
    else
        cJSON_AddNullToObject(consensus, "holds");
    add_number(consensus, "compared", (double)checks->compared);
    add_number(consensus, "leaders", (double)checks->leaders);
    cJSON *findings = cJSON_AddArrayToObject(consensus, "findings");
    for (size_t i = 0; i < checks->finding_count; i++) {
        const struct checks_finding *finding = &checks->findings[i];
        cJSON *item = cJSON_CreateObject();
        add_number(item, "time_ms", (double)finding->time_ms);
        cJSON_AddStringToObject(item, "kind", checks_kind_names[finding->kind]);
        cJSON_AddStringToObject(item, "text", finding->text);
        cJSON_AddItemToArray(findings, item);
    }
}

void summary_json(const struct model *model, struct hive_buffer *out)
{
    struct summary summary;
    summary_of(model, &summary);
    cJSON *json = cJSON_CreateObject();
    add_text_or_null(json, "cluster", model->cluster);
    add_number(json, "time_ms", (double)model->unix_ms);
    cJSON *quorum = cJSON_AddObjectToObject(json, "quorum");
    add_number(quorum, "queens", summary.queens);
    add_number(quorum, "up", summary.queens_up);
    add_number(quorum, "needed", summary.needed);
    add_number(quorum, "spare", summary.spare);
    add_text_or_null(json, "leader", summary.leader ? summary.leader->address : NULL);
    add_text_or_null(json, "leader_name", summary.leader ? summary.leader->name : NULL);
    add_figure(model, json, "term", summary.term);
    add_figure(model, json, "commit", summary.commit);
    cJSON_AddStringToObject(json, "system", model_system(model)->name);
    cJSON *alarms = cJSON_AddArrayToObject(json, "alarms");
    for (size_t i = 0; summary.leader && i < summary.leader->health.warning_count; i++) {
        const struct hive_warning *warning = &summary.leader->health.warnings[i];
        if (summary_is_alarm(warning))
            cJSON_AddItemToArray(alarms, cJSON_CreateString(warning->detail));
    }
    cJSON_AddItemToObject(json, "load", load_json(&model->load));
    add_consensus(json, &model->checks);
    cJSON *queens = cJSON_AddArrayToObject(json, "queens");
    cJSON *drones = cJSON_AddArrayToObject(json, "drones");
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->role == HIVE_ROLE_QUEEN)
            cJSON_AddItemToArray(queens, queen_json(model, &summary, node));
        else
            cJSON_AddItemToArray(drones, drone_json(model, &summary, node));
    }
    cJSON *events = cJSON_AddArrayToObject(json, "events");
    for (size_t i = 0; i < model->events.count; i++) {
        const struct event *event = &model->events.items[i];
        cJSON *item = cJSON_CreateObject();
        add_number(item, "time_ms", (double)event->time_ms);
        cJSON_AddStringToObject(item, "level", event_level_names[event->level]);
        cJSON_AddStringToObject(item, "text", event->text);
        cJSON_AddItemToArray(events, item);
    }
    char *text = hive_json_print_and_delete(json);
    hive_buffer_append_text(out, text);
    free(text);
}
