/* Applies what is reported about the nodes, and derives their conditions and the events from it. */
#include "model/model.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>

#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "model/action.h"
#include "model/checks.h"
#include "model/events.h"
#include "model/timeline.h"

#define CLOCK_SLACK_MS 100                              /* an answer may wait this long in our own process */
#define LOST_MAJORITY  "lost contact with the majority" /* the reason that a leader reports */
#define RATE_SAMPLE_MS 200                              /* between two samples, at least */
#define RATE_WINDOW_MS 3000                             /* older samples are dropped */

static void node_destroy(struct node *node)
{
    hive_health_finish(&node->health);
    free(node);
}

void model_finish(struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        node_destroy(model->nodes[i]);
    free(model->nodes);
    events_finish(&model->events);
    hive_story_finish(&model->story);
    timeline_finish(&model->timeline);
    *model = (struct model){0};
}

void model_set_time(struct model *model, int64_t monotonic_ms, int64_t unix_ms)
{
    model->now_ms = monotonic_ms;
    model->unix_ms = unix_ms;
}

struct node *model_node(const struct model *model, const char *address)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (strcmp(model->nodes[i]->address, address) == 0)
            return model->nodes[i];
    }
    return NULL;
}

const char *model_name(const struct model *model, const char *address)
{
    const struct node *node = model_node(model, address);
    return node ? node->name : address;
}

struct node *model_node_named(const struct model *model, const char *name)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (strcmp(model->nodes[i]->name, name) == 0)
            return model->nodes[i];
    }
    return NULL;
}

static void report(const struct model *model, const struct update *update)
{
    if (model->listener)
        model->listener(model->listener_context, model, update);
}

/* ---- nodes ---- */

static int compare_nodes(const void *a, const void *b)
{
    const struct node *left = *(struct node *const *)a, *right = *(struct node *const *)b;
    if (left->role != right->role)
        return left->role < right->role ? -1 : 1;
    int order = strverscmp(left->name, right->name);
    return order ? order : strverscmp(left->address, right->address);
}

/* The number of leading bytes of the addresses that need not be shown. If all nodes are on one host, ports
 * are enough. But if only one node is known, and it is on another machine, more may follow elsewhere. */
static size_t shared_host_bytes(const struct model *model)
{
    bool same_host = true;
    const char *first = NULL;
    size_t host_bytes = 0;
    for (size_t i = 0; i < model->node_count && same_host; i++) {
        const char *address = model->nodes[i]->address, *colon = strrchr(address, ':');
        size_t bytes = colon ? (size_t)(colon - address) : 0;
        if (!first) {
            first = address;
            host_bytes = bytes;
        }
        same_host = bytes > 0 && bytes == host_bytes && memcmp(first, address, bytes) == 0;
    }
    bool is_here = first && strncmp(first, "127.", 4) == 0;
    return same_host && (is_here || model->node_count > 1) ? host_bytes : 0;
}

static void set_name(struct node *node, size_t host_bytes)
{
    bool has_id = node->has_health && node->role == HIVE_ROLE_DRONE;
    if (node->is_supervised)
        return;
    if (has_id && hive_drone_label(node->health.id, node->address) != node->address)
        snprintf(node->name, sizeof node->name, "%s", node->health.id);
    else
        snprintf(node->name, sizeof node->name, "%s", node->address + host_bytes);
}

/* Names and sorts the nodes. */
static void arrange(struct model *model)
{
    size_t host_bytes = shared_host_bytes(model);
    for (size_t i = 0; i < model->node_count; i++)
        set_name(model->nodes[i], host_bytes);
    if (model->node_count)
        qsort(model->nodes, model->node_count, sizeof *model->nodes, compare_nodes);
    model->queen_count = 0;
    for (size_t i = 0; i < model->node_count; i++)
        model->queen_count += model->nodes[i]->role == HIVE_ROLE_QUEEN;
}

static struct node *append(struct model *model, enum hive_role role, const char *address)
{
    model->nodes = hive_realloc(model->nodes, model->node_count + 1, sizeof *model->nodes);
    struct node *node = hive_calloc(1, sizeof *node);
    model->nodes[model->node_count++] = node;
    node->role = role;
    node->is_due = true;
    snprintf(node->address, sizeof node->address, "%s", address);
    return node;
}

/* The first answer can change a node's name and role. Then only this node has a new place: with thousands
 * of drones, to arrange all of them each time would take seconds. */
static void arrange_after_first_answer(struct model *model, struct node *node, enum hive_role role_before)
{
    char before[HIVE_ADDRESS_BYTES];
    size_t at = 0, low = 0, high = model->node_count - 1;
    if (node->is_supervised)
        return;
    memcpy(before, node->name, sizeof before);
    set_name(node, strlen(node->address) - strlen(before)); /* so far, its name was the end of the address */
    if (node->role == role_before && strcmp(before, node->name) == 0)
        return;
    while (model->nodes[at] != node)
        at++;
    memmove(&model->nodes[at], &model->nodes[at + 1], (high - at) * sizeof *model->nodes);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_nodes(&model->nodes[middle], &node) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    memmove(&model->nodes[low + 1], &model->nodes[low], (model->node_count - 1 - low) * sizeof *model->nodes);
    model->nodes[low] = node;
    model->queen_count += node->role == HIVE_ROLE_QUEEN;
    model->queen_count -= role_before == HIVE_ROLE_QUEEN;
}

static bool was_removed(const struct model *model, const char *address)
{
    for (size_t i = 0; i < MODEL_REMOVED; i++) {
        if (strcmp(model->removed[i].address, address) == 0)
            return true;
    }
    return false;
}

/* False: it is known, or there are too many. The caller calls arrange(). */
static bool add(struct model *model, enum hive_role role, const char *address)
{
    if (!address[0] || model->node_count >= HIVE_NODES || model_node(model, address) ||
        was_removed(model, address))
        return false;
    append(model, role, address);
    return true;
}

void model_add(struct model *model, enum hive_role role, const char *address)
{
    report(model, &(struct update){.kind = UPDATE_NODE, .role = role, .text = address});
    if (add(model, role, address))
        arrange(model);
}

static void remove_at(struct model *model, size_t at)
{
    node_destroy(model->nodes[at]);
    memmove(&model->nodes[at], &model->nodes[at + 1], (model->node_count - at - 1) * sizeof *model->nodes);
    model->node_count--;
}

/* ---- conditions ---- */

const char *const condition_names[] = {"new", "starting", "up", "silent", "paused", "down"};

/* According to the launcher. */
bool node_has_ended(const struct node *node)
{
    return node->is_supervised && (node->state == HIVE_NODE_STOPPED || node->state == HIVE_NODE_DEAD);
}

static enum condition condition_of(const struct node *node)
{
    bool answers = node->has_health && node->failures == 0;
    if (node_has_ended(node) || (!answers && node->error_number == MODEL_ENDED))
        return CONDITION_DOWN;
    if (node->is_stopped)
        return CONDITION_PAUSED;
    if (answers)
        return CONDITION_UP;
    if (node->is_supervised && node->state == HIVE_NODE_STARTING)
        return CONDITION_STARTING;
    if (node->failures == 0)
        return CONDITION_NEW;
    if (node->error_number == -ECONNREFUSED)
        return CONDITION_DOWN;
    if (node->error_number && (node->failures >= MODEL_SILENT_AFTER || !node->has_health))
        return CONDITION_SILENT;
    return node->condition; /* only one answer is missing, or the last one has expired */
}

static const char *short_failure(const struct node *node)
{
    static const struct {
        int error_number;
        const char *text;
    } texts[] = {{-ECONNREFUSED, "refused"},
                 {-ETIMEDOUT, "timed out"},
                 {-ECONNRESET, "reset"},
                 {-EHOSTUNREACH, "unreachable"}};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (texts[i].error_number == node->error_number)
            return texts[i].text;
    }
    return node->failure;
}

static bool was_killed(int exit_status)
{
    return WIFSIGNALED(exit_status) && WTERMSIG(exit_status) == SIGKILL;
}

static void down_reason(const struct node *node, char *text, size_t bytes)
{
    bool is_dead = node->is_supervised && node->state == HIVE_NODE_DEAD;
    if (node->action == ACTION_KILL && node->action_is_done)
        snprintf(text, bytes, "killed by you");
    else if (node->action == ACTION_STOP && node->action_is_done)
        snprintf(text, bytes, "ended by you");
    else if (is_dead && WIFSIGNALED(node->exit_status))
        snprintf(text, bytes, "signal %d", WTERMSIG(node->exit_status));
    else if (is_dead && node->error_number == MODEL_ENDED)
        snprintf(text, bytes, "%s", node->failure);
    else if (is_dead)
        snprintf(text, bytes, "exit %d", WEXITSTATUS(node->exit_status));
    else if (node->is_supervised && node->state == HIVE_NODE_STOPPED)
        snprintf(text, bytes, "%s", was_killed(node->exit_status) ? "killed" : "stopped");
    else
        snprintf(text, bytes, "%s", short_failure(node));
}

void node_reason(const struct node *node, char *text, size_t bytes)
{
    text[0] = '\0';
    if (node->action && !node->action_is_done)
        snprintf(text, bytes, "%s", action_words[node->action].doing);
    else if (node->condition == CONDITION_DOWN)
        down_reason(node, text, bytes);
    else if (node->condition == CONDITION_PAUSED)
        snprintf(text, bytes, "%s", node->action == ACTION_PAUSE ? "paused by you" : "SIGSTOP");
    else if (node->failures > 0 && node->condition != CONDITION_STARTING)
        snprintf(text, bytes, "%s", short_failure(node));
    else if (node->condition == CONDITION_UP && !node->health.ready)
        snprintf(text, bytes, "%s", node->health.reason[0] ? node->health.reason : "not ready");
}

/* ---- events ---- */

/* Another process means a restart, even if no poll saw the node down. */
static void report_up(struct model *model, const struct node *node, enum condition before)
{
    struct events *events = &model->events;
    bool is_another = node->up_process != 0 && node->up_process != hive_health_process(&node->health);
    if (is_another || before == CONDITION_DOWN || before == CONDITION_STARTING)
        events_add(events, node->since_ms, EVENT_GOOD, is_another ? EVENT_OTHER : EVENT_BACK, node->name,
                   "%s %s (pid %lld)", node->name, node->up_process != 0 ? "is up again" : "is up",
                   (long long)node->health.pid);
    else if (before == CONDITION_SILENT || (before == CONDITION_PAUSED && node->action != ACTION_RESUME))
        events_add(events, node->since_ms, EVENT_GOOD, EVENT_BACK, node->name, "%s answers again",
                   node->name);
}

/* The launcher reports that it has paused, resumed or ended the node. If the node has died, its last message
 * says more. */
static bool is_reported(const struct model *model, const struct node *node, enum condition before)
{
    return model->has_launcher_events && model->has_launcher && node->is_supervised &&
           node->state != HIVE_NODE_DEAD &&
           (node->condition == CONDITION_DOWN || node->condition == CONDITION_PAUSED ||
            before == CONDITION_PAUSED);
}

static void report_condition(struct model *model, const struct node *node, enum condition before)
{
    if (is_reported(model, node, before))
        return;
    char reason[128];
    node_reason(node, reason, sizeof reason);
    struct events *events = &model->events;
    bool is_dated = before != CONDITION_NEW || node->since_ms < model->unix_ms;
    bool is_guess = node->error_number == -ECONNREFUSED && !node_has_ended(node);
    switch (node->condition) {
    case CONDITION_DOWN: /* the user's own actions have events of their own */
        if (is_dated && node->action != ACTION_KILL && node->action != ACTION_STOP &&
            node->action != ACTION_RESTART)
            events_add(events, node->since_ms, EVENT_BAD, EVENT_LOST, node->name, "%s went down: %s",
                       node->name, is_guess ? node->failure : reason);
        break;
    case CONDITION_PAUSED:
        if (is_dated && node->action != ACTION_PAUSE)
            events_add(events, node->since_ms, EVENT_WARNING, EVENT_LOST, node->name, "%s was paused: %s",
                       node->name, reason);
        break;
    case CONDITION_SILENT:
        events_add(events, node->since_ms, EVENT_BAD, EVENT_LOST, node->name, "%s does not answer: %s",
                   node->name, node->failure);
        break;
    case CONDITION_UP:
        report_up(model, node, before);
        break;
    case CONDITION_NEW:
    case CONDITION_STARTING:
        break;
    }
}

static bool has_transition(const struct hive_health *health, const struct hive_transition *transition)
{
    for (size_t i = 0; i < health->transition_count; i++) {
        if (health->transitions[i].term == transition->term &&
            health->transitions[i].state == transition->state)
            return true;
    }
    return false;
}

static void report_transition(struct model *model, const struct node *node, const struct hive_health *health,
                              size_t at)
{
    const struct hive_transition *now = &health->transitions[at];
    const struct hive_transition *before = at ? now - 1 : NULL;
    struct events *events = &model->events;
    int64_t time_ms = now->time_ms - node->clock_ms;
    unsigned long long term = now->term;
    if (now->state == HIVE_RAFT_LEADER)
        events_add(events, time_ms, EVENT_GOOD, EVENT_ELECTED, node->name, "%s became leader of term %llu",
                   node->name, term);
    else if (hive_health_is_pre_vote(health, at))
        events_add(events, time_ms, EVENT_INFO, EVENT_STEP, node->name, "%s starts a pre-vote for term %llu",
                   node->name, term + 1);
    else if (now->state == HIVE_RAFT_CANDIDATE)
        events_add(events, time_ms, EVENT_WARNING, EVENT_STEP, node->name, "%s is a candidate in term %llu",
                   node->name, term);
    else if (before && before->state == HIVE_RAFT_LEADER && strcmp(now->reason, LOST_MAJORITY) == 0)
        events_add(events, time_ms, EVENT_BAD, EVENT_LOST, node->name,
                   "%s lost the majority and stepped down", node->name);
    else if (now->state == HIVE_RAFT_FOLLOWER && before && before->state == HIVE_RAFT_LEADER)
        events_add(events, time_ms, EVENT_WARNING, EVENT_STEP, node->name, "%s stepped down in term %llu%s%s",
                   node->name, term, now->reason[0] ? ": " : "", now->reason);
    else if (now->state == HIVE_RAFT_FOLLOWER && before && before->state == HIVE_RAFT_CANDIDATE &&
             !hive_health_is_pre_vote(health, at - 1))
        events_add(events, time_ms, EVENT_INFO, EVENT_STEP, node->name, "%s is a follower in term %llu",
                   node->name, term);
}

/* Role changes that the last answer did not have yet, also those between two polls. A pre-vote that is
 * repeated in the same term is one event. */
static void report_transitions(struct model *model, const struct node *node, const struct hive_health *health)
{
    for (size_t i = 0; i < health->transition_count && !health->last_event;
         i++) { /* else, see model_take_story */
        if (!node->has_health || !has_transition(&node->health, &health->transitions[i]))
            report_transition(model, node, health, i);
    }
}

static void forget_action(struct node *node)
{
    node->action = ACTION_NONE;
    node->action_is_done = false;
}

/* When the node got its present condition. The launcher knows when it stopped or paused a process, and when
 * the process ended. Otherwise, a node that does not answer was well until its last answer. */
static int64_t find_since(const struct model *model, const struct node *node)
{
    bool is_known = node->is_supervised && node->changed_ms && node->changed_ms < model->unix_ms;
    if (is_known && ((node->condition == CONDITION_DOWN && node_has_ended(node)) ||
                     (node->condition == CONDITION_PAUSED && node->state == HIVE_NODE_PAUSED)))
        return node->changed_ms;
    bool is_mute = node->condition == CONDITION_PAUSED || node->condition == CONDITION_SILENT;
    return is_mute && node->has_health ? model->unix_ms - (model->now_ms - node->answered_ms)
                                       : model->unix_ms;
}

/* Something about the node has changed: updates its condition. */
static void update_condition(struct model *model, struct node *node)
{
    static const enum timeline_state presences[] = {
        [CONDITION_NEW] = TIMELINE_UNKNOWN,   [CONDITION_STARTING] = TIMELINE_DOWN,
        [CONDITION_UP] = TIMELINE_FOLLOWER,   [CONDITION_SILENT] = TIMELINE_SILENT,
        [CONDITION_PAUSED] = TIMELINE_PAUSED, [CONDITION_DOWN] = TIMELINE_DOWN,
    };
    enum condition before = node->condition;
    node->condition = condition_of(node);
    bool is_up = node->condition == CONDITION_UP;
    bool is_another = is_up && node->up_process != hive_health_process(&node->health);
    if (node->condition == before && !is_another)
        return;
    node->since_ms = find_since(model, node);
    report_condition(model, node, before);
    if (node->role == HIVE_ROLE_QUEEN && !(before == CONDITION_NEW && node->condition == CONDITION_STARTING))
        timeline_take_presence(&model->timeline, node->address, presences[node->condition], node->since_ms);
    if (is_up) {
        node->up_process = hive_health_process(&node->health);
        if (node->action_is_done)
            forget_action(node);
    }
}

/* A poll failed before it was known how the process had ended. */
static void explain_end(struct model *model, struct node *node)
{
    if (node->action)
        return; /* the user ended it, which is an event of its own */
    int64_t guess_ms = node->since_ms, since_ms = find_since(model, node);
    events_take_back(&model->events, guess_ms, node->name);
    node->since_ms = since_ms < guess_ms ? since_ms : guess_ms;
    report_condition(model, node, CONDITION_UP);
}

/* The last answer says nothing about the present, since the process was stopped or replaced. Until the
 * next answer, the node counts as one that missed a poll. */
static void expire_answer(struct node *node)
{
    node->failures = node->has_health ? 1 : node->failures;
    node->error_number = 0;
    node->failure[0] = '\0';
}

/* ---- answers ---- */

/* Answers have times of their sender's clock. To order the events of several nodes, their clocks are
 * compared with ours, as exactly as the round trip allows. A smaller difference counts as none. */
static void take_clock(const struct model *model, struct node *node, const struct hive_health *health,
                       int64_t round_trip_us)
{
    int64_t ahead_ms = health->now_ms ? health->now_ms - model->unix_ms : 0;
    int64_t error_ms = CLOCK_SLACK_MS + round_trip_us / 1000;
    if (llabs(ahead_ms) <= error_ms)
        node->clock_ms = 0;
    else if (llabs(ahead_ms - node->clock_ms) > error_ms)
        node->clock_ms = ahead_ms;
}

int64_t model_age_ms(const struct model *model, const struct node *node, int64_t time_ms)
{
    int64_t since_ms = model->now_ms - node->answered_ms;
    int64_t sent_ms = node->health.now_ms ? node->health.now_ms : model->unix_ms - since_ms;
    return time_ms <= 0 ? -1 : since_ms + (sent_ms > time_ms ? sent_ms - time_ms : 0);
}

static void take_rate(struct model *model, uint64_t commit)
{
    size_t count = model->rate_count;
    if (count > 0 && commit < model->rate[count - 1].commit)
        count = 0; /* another cluster uses the address now */
    if (count > 0 && model->now_ms - model->rate[count - 1].at_ms < RATE_SAMPLE_MS)
        return;
    size_t old = 0;
    while (old + 1 < count && /* the last one stays, however long the interval is */
           (model->now_ms - model->rate[old].at_ms > RATE_WINDOW_MS || count - old == MODEL_RATE_SAMPLES))
        old++;
    memmove(&model->rate[0], &model->rate[old], (count - old) * sizeof model->rate[0]);
    count -= old;
    model->rate[count].at_ms = model->now_ms;
    model->rate[count].commit = commit;
    model->rate_count = count + 1;
}

double model_rate(const struct model *model)
{
    size_t last = model->rate_count - 1;
    if (model->rate_count < 2)
        return -1;
    int64_t interval_ms = model->rate[last].at_ms - model->rate[last - 1].at_ms;
    if (model->now_ms - model->rate[last].at_ms > interval_ms + RATE_WINDOW_MS)
        return -1;
    double seconds = (double)(model->rate[last].at_ms - model->rate[0].at_ms) / 1000;
    return (double)(model->rate[last].commit - model->rate[0].commit) / seconds;
}

/* Most answers name the same nodes as the one before. */
static bool has_same_nodes(const struct hive_health *before, const struct hive_health *now)
{
    if (before->peer_count != now->peer_count || before->drone_count != now->drone_count ||
        strcmp(before->queen, now->queen) != 0)
        return false;
    for (size_t i = 0; i < now->peer_count; i++) {
        if (strcmp(before->peers[i].address, now->peers[i].address) != 0)
            return false;
    }
    for (size_t i = 0; i < now->drone_count; i++) {
        if (strcmp(before->drones[i].address, now->drones[i].address) != 0)
            return false;
    }
    return true;
}

static int compare_drones(const void *a, const void *b)
{
    return strcmp(((const struct hive_drone_health *)a)->address,
                  ((const struct hive_drone_health *)b)->address);
}

static const struct hive_drone_health *find_drone(const struct hive_health *health, const char *address)
{
    struct hive_drone_health drone = {0};
    snprintf(drone.address, sizeof drone.address, "%s", address);
    return health->drone_count
               ? bsearch(&drone, health->drones, health->drone_count, sizeof drone, compare_drones)
               : NULL;
}

static bool names(const struct hive_health *health, const char *address)
{
    for (size_t i = 0; i < health->peer_count; i++) {
        if (strcmp(health->peers[i].address, address) == 0)
            return true;
    }
    return strcmp(health->address, address) == 0 || find_drone(health, address);
}

/* Any other queen that the leader does not name contradicts it, and must be seen. */
static bool is_removed_queen(const struct node *node)
{
    return node->role == HIVE_ROLE_QUEEN &&
           (node->condition == CONDITION_DOWN || strcmp(node->health.standing, "removed") == 0);
}

/* Nodes that the launcher did not start are there as long as the leader names them. */
static void drop_former_nodes(struct model *model, const struct node *leader, bool has_drones)
{
    for (size_t i = model->node_count; i-- > 0;) {
        const struct node *node = model->nodes[i];
        if (!node->is_supervised && node != leader && (has_drones || is_removed_queen(node)) &&
            !names(&leader->health, node->address))
            remove_at(model, i);
    }
}

/* The address of a removed node is free again if the leader no longer names it, or has received a heartbeat
 * from it since. True if one became free. */
static bool forget_removed(struct model *model, const struct node *leader)
{
    bool has_forgotten = false;
    for (size_t i = 0; i < MODEL_REMOVED; i++) {
        char *address = model->removed[i].address;
        if (!address[0])
            continue;
        const struct hive_drone_health *drone = find_drone(&leader->health, address);
        int64_t age_ms = drone ? model_age_ms(model, leader, drone->last_seen_ms) : -1;
        int64_t error_ms = CLOCK_SLACK_MS + leader->round_trip_us / 1000;
        bool is_back = age_ms >= 0 && model->now_ms - age_ms - error_ms > model->removed[i].at_ms;
        if (is_back || !names(&leader->health, address)) {
            address[0] = '\0';
            has_forgotten = true;
        }
    }
    return has_forgotten;
}

/* Adds the nodes that this one names. */
static void add_named_nodes(struct model *model, const struct hive_health *health)
{
    size_t added = 0;
    for (size_t i = 0; i < health->peer_count; i++)
        added += add(model, HIVE_ROLE_QUEEN, health->peers[i].address);
    for (size_t i = 0; i < health->drone_count; i++)
        added += add(model, HIVE_ROLE_DRONE, health->drones[i].address);
    added += add(model, HIVE_ROLE_QUEEN, health->queen);
    if (added)
        arrange(model);
}

/* Another queen leads a newer term. */
static bool has_newer_leader(const struct model *model, uint64_t term)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (node->condition == CONDITION_UP && node->health.raft_state == HIVE_RAFT_LEADER &&
            node->health.term > term)
            return true;
    }
    return false;
}

/* The leader knows all nodes. The others only count if there is no launcher, whose state file has its own
 * nodes. */
static void take_named_nodes(struct model *model, const struct node *node, bool is_new_leader)
{
    const struct hive_health *health = &node->health;
    bool leads = health->raft_state == HIVE_RAFT_LEADER && !has_newer_leader(model, health->term);
    if (leads) { /* followers are not asked for their drones, so the first answer may lack them */
        drop_former_nodes(model, node, !is_new_leader || health->drone_count);
        arrange(model);
    }
    if (leads || !model->cluster[0])
        add_named_nodes(model, health);
}

/* A node that was given under another name of its address ("localhost") gets the address that its peers
 * use. False: there is a node with that address already, and this one was removed. */
static bool normalize_address(struct model *model, struct node *node, const struct hive_health *health)
{
    if (node->is_supervised || !health->address[0] || strcmp(node->address, health->address) == 0)
        return true;
    if (!model_node(model, health->address)) {
        snprintf(node->address, sizeof node->address, "%s", health->address);
        arrange(model); /* its name is made from the address */
        return true;
    }
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i] == node) {
            remove_at(model, i);
            break;
        }
    }
    arrange(model);
    return false;
}

/* Findings of the safety checks are events, too. */
static void check(struct model *model, const struct node *node)
{
    size_t known = model->checks.finding_count;
    checks_take(&model->checks, model->unix_ms, node->name, &node->health);
    for (size_t i = known; i < model->checks.finding_count; i++)
        events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL, "SAFETY VIOLATION: %s",
                   model->checks.findings[i].text);
}

#define OWN_ACTION_MS 3000 /* the nodes report links that the user has cut within this time */

/* For a node that does not answer, the last answer counts. */
static bool has_cut_links(const struct node *node)
{
    for (size_t i = 0; node->has_health && i < node->health.fault_count; i++) {
        if (node->health.faults[i].cut)
            return true;
    }
    return false;
}

/* Links that another program cuts are an event, too: one for all of them. `node` has answered. */
static void check_links(struct model *model, const struct node *node, bool is_first_answer)
{
    bool is_cut = has_cut_links(node);
    for (size_t i = 0; model->has_cut_links && !is_cut && i < model->node_count; i++)
        is_cut = has_cut_links(model->nodes[i]);
    bool is_news = !is_first_answer && model->unix_ms - model->link_action_ms > OWN_ACTION_MS;
    is_news = is_news && !model->has_launcher_events;
    if (is_cut && !model->has_cut_links && is_news)
        events_add(&model->events, model->unix_ms, EVENT_WARNING, EVENT_OTHER, NULL, "links were cut");
    else if (!is_cut && model->has_cut_links && is_news)
        events_add(&model->events, model->unix_ms, EVENT_GOOD, EVENT_OTHER, NULL, "all links work again");
    model->has_cut_links = is_cut;
}

/* The launcher has stopped it gracefully, or removed it. */
static bool has_left(const struct model *model, const char *address)
{
    const struct node *node = model_node(model, address);
    return node ? node->is_supervised && node->state == HIVE_NODE_STOPPED && !was_killed(node->exit_status)
                : was_removed(model, address);
}

/* A leader removes a drone that has been suspect for too long, and its tasks are lost. Only two answers of
 * one leader in one term are compared: followers are not asked for their drones. All drones of one answer
 * are one event, as there may be thousands. */
static void report_lost_drones(struct model *model, const struct hive_health *before,
                               const struct hive_health *now)
{
    if (before->raft_state != HIVE_RAFT_LEADER || now->raft_state != HIVE_RAFT_LEADER ||
        before->term != now->term || hive_health_process(before) != hive_health_process(now))
        return;
    char who[HIVE_ADDRESS_BYTES];
    long long drones = 0, tasks = 0;
    for (size_t i = 0; i < before->drone_count; i++) {
        const struct hive_drone_health *drone = &before->drones[i];
        if (drone->state == HIVE_DRONE_HEALTHY || drone->running <= 0 || names(now, drone->address) ||
            has_left(model, drone->address))
            continue;
        tasks += drone->running;
        if (++drones == 1)
            snprintf(who, sizeof who, "%s", model_name(model, drone->address));
        else
            snprintf(who, sizeof who, "%lld drones", drones);
    }
    if (drones > 0)
        events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL,
                   "the leader gave up %s, which had %lld task%s", who, tasks, tasks == 1 ? "" : "s");
}

static void settle_story(struct model *model);

/* A queen does not know that it was paused, but its launcher does. */
static void take_earlier_pauses(struct model *model, const struct node *node)
{
    int64_t paused_ms = 0;
    for (size_t i = 0; i < model->story.count; i++) {
        const struct hive_event *event = &model->story.items[i];
        if (strcmp(event->node, node->name) != 0)
            continue;
        if (event->kind == HIVE_EVENT_RESUMED && paused_ms)
            timeline_take_pause(&model->timeline, node->address, paused_ms, event->time_us / 1000);
        if (event->kind == HIVE_EVENT_PAUSED || event->kind == HIVE_EVENT_RESUMED)
            paused_ms = event->kind == HIVE_EVENT_PAUSED ? event->time_us / 1000 : 0;
    }
}

/* Without a cluster state file, the factor is that of the slowest queen that answers. */
static void take_slow_motion(struct model *model)
{
    model->slow = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (!node->failures && node->health.slow > model->slow && node->health.slow <= HIVE_SLOWEST)
            model->slow = (int)node->health.slow;
    }
}

void model_take_health(struct model *model, struct node *node, struct hive_health *health,
                       int64_t round_trip_us)
{
    if (health->drone_count) /* for summary_drone; they usually are in this order */
        qsort(health->drones, health->drone_count, sizeof *health->drones, compare_drones);
    report(model, &(struct update){
                      .kind = UPDATE_HEALTH, .node = node, .health = health, .round_trip_us = round_trip_us});
    if (!normalize_address(model, node, health)) {
        hive_health_finish(health);
        return;
    }
    enum hive_role role_before = node->role;
    take_clock(model, node, health, round_trip_us);
    report_transitions(model, node, health);
    report_lost_drones(model, &node->health, health);
    bool has_new_nodes = !node->has_health || !has_same_nodes(&node->health, health),
         begins_to_lead =
             health->raft_state == HIVE_RAFT_LEADER && node->health.raft_state != HIVE_RAFT_LEADER;
    hive_health_finish(&node->health);
    bool is_first = !node->has_health;
    node->health = *health;
    *health = (struct hive_health){0};
    node->has_health = true;
    node->answered_ms = model->now_ms;
    node->round_trip_us = round_trip_us;
    node->usual_trip_us += (round_trip_us - node->usual_trip_us) / (is_first ? 1 : 8);
    node->failures = 0;
    node->error_number = 0;
    node->failure[0] = '\0';
    node->is_stopped = false;
    if (!node->is_supervised)
        node->role = node->health.mode == HIVE_MODE_DRONE ? HIVE_ROLE_DRONE : HIVE_ROLE_QUEEN;
    if (node->role == HIVE_ROLE_QUEEN)
        timeline_take_health(&model->timeline, node->address, &node->health, node->clock_ms, model->unix_ms);
    if (node->role == HIVE_ROLE_QUEEN && is_first)
        take_earlier_pauses(model, node);
    if (node->role == HIVE_ROLE_QUEEN && !model->cluster[0])
        take_slow_motion(model);
    update_condition(model, node);
    check(model, node);
    check_links(model, node, is_first);
    settle_story(model);
    if (node->role == HIVE_ROLE_QUEEN && node->health.raft_state == HIVE_RAFT_LEADER &&
        !has_newer_leader(model, node->health.term)) { /* as one that was just cut off */
        take_rate(model, node->health.log_commit);
        if (!begins_to_lead || node->health.drone_count) /* see take_named_nodes */
            has_new_nodes |= forget_removed(model, node);
    }
    if (is_first)
        arrange_after_first_answer(model, node, role_before);
    if (has_new_nodes || begins_to_lead)
        take_named_nodes(model, node, begins_to_lead);
}

void model_take_failure(struct model *model, struct node *node, int error_number, const char *failure)
{
    report(model, &(struct update){
                      .kind = UPDATE_FAILURE, .node = node, .error_number = error_number, .text = failure});
    bool was_guess =
        node->condition == CONDITION_DOWN && !node_has_ended(node) && node->error_number != MODEL_ENDED;
    node->failures++;
    node->error_number = error_number;
    snprintf(node->failure, sizeof node->failure, "%s", failure);
    if (was_guess && error_number == MODEL_ENDED)
        explain_end(model, node);
    update_condition(model, node);
}

void model_take_stopped(struct model *model, struct node *node, bool is_stopped)
{
    if (node->is_stopped == is_stopped)
        return;
    report(model, &(struct update){.kind = UPDATE_STOPPED, .node = node, .flag = is_stopped});
    if (node->is_stopped)
        expire_answer(node);
    node->is_stopped = is_stopped;
    update_condition(model, node);
}

void model_take_launcher(struct model *model, bool is_running)
{
    if (model->has_launcher != is_running)
        report(model, &(struct update){.kind = UPDATE_LAUNCHER, .flag = is_running});
    if (model->has_launcher && !is_running)
        events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL, "the launcher has ended");
    model->has_launcher = is_running;
}

/* ---- events of queens and of the launcher ---- */

/* How an event is shown; without a row, it is a step of an election. */
static const struct {
    bool is_shown;
    enum event_level level;
    enum event_kind kind;
    /* The user's action that causes it. */
    enum action_kind action;
} looks[HIVE_EVENT_KINDS] = {
    [HIVE_EVENT_CANDIDATE] = {true, EVENT_WARNING, EVENT_STEP, ACTION_NONE},
    [HIVE_EVENT_LEADER] = {true, EVENT_GOOD, EVENT_ELECTED, ACTION_NONE},
    [HIVE_EVENT_DROPPED] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_KILLED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_KILL},
    [HIVE_EVENT_TERMINATED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_STOP},
    [HIVE_EVENT_DIED] = {true, EVENT_BAD, EVENT_LOST, ACTION_NONE},
    [HIVE_EVENT_PAUSED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_PAUSE},
    [HIVE_EVENT_RESUMED] = {true, EVENT_GOOD, EVENT_BACK, ACTION_RESUME},
    [HIVE_EVENT_RUN] = {true, EVENT_GOOD, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_CUT] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_CUT},
    [HIVE_EVENT_DELAYED] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_LOSSY] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_HEALED] = {true, EVENT_GOOD, EVENT_OTHER, ACTION_HEAL},
    [HIVE_EVENT_SLOWED] = {true, EVENT_INFO, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_CLIENT] = {true, EVENT_INFO, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_NOBODY_WON] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
};

/* The list is "q1,q2" or "q1, q2". */
static bool has_name(const char *list, const char *name)
{
    for (size_t bytes; *list; list += bytes + strspn(list + bytes, ", ")) {
        bytes = strcspn(list, ", ");
        if (bytes == strlen(name) && memcmp(list, name, bytes) == 0)
            return true;
    }
    return false;
}

/* The event separates these nodes from all others. A long list of the others may lack its last drones. */
static bool is_partition(const struct model *model, const struct hive_event *event, const char *side)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        bool is_inside = has_name(side, node->name), is_peer = has_name(event->peer, node->name);
        if (is_inside != has_name(event->node, node->name) ||
            (node->is_supervised && node->role == HIVE_ROLE_QUEEN && is_inside == is_peer))
            return false;
    }
    return true;
}

static bool is_own_link_action(const struct model *model, const struct hive_event *event)
{
    const struct action *own = &model->link_action;
    int64_t after_ms = event->time_us / 1000 - model->link_action_ms;
    if (after_ms < -CLOCK_SLACK_MS || after_ms >= OWN_ACTION_MS || event->reason[0])
        return false; /* with a reason, only a delay or a loss has ended */
    if (own->kind == ACTION_PARTITION)
        return event->kind == HIVE_EVENT_CUT && is_partition(model, event, own->node);
    return own->kind == looks[event->kind].action && strcmp(own->node, event->node) == 0 &&
           strcmp(own->other, event->peer) == 0;
}

/* True if the user's last action has caused the event. It causes only one: the next is another program's. */
static bool claim_event(struct model *model, const struct hive_event *event)
{
    enum action_kind action = looks[event->kind].action;
    struct node *node = model_node_named(model, event->node);
    if (action == ACTION_CUT || action == ACTION_HEAL) {
        bool is_own = is_own_link_action(model, event);
        if (is_own)
            model->link_action = (struct action){0};
        return is_own;
    }
    bool is_recent = node && llabs(event->time_us / 1000 - node->action_ms) < OWN_ACTION_MS;
    enum action_kind last = is_recent ? node->last_action : ACTION_NONE;
    bool is_own = action && last == action;
    if (is_own)
        node->last_action = ACTION_NONE;
    return is_own;
}

static void use_name(const struct model *model, char address[HIVE_EVENT_NODES_BYTES])
{
    const struct node *node = address[0] ? model_node(model, address) : NULL;
    if (node)
        snprintf(address, HIVE_EVENT_NODES_BYTES, "%.*s", HIVE_EVENT_NODES_BYTES - 1, node->name);
}

/* The death and the return of a node are reported as changes of its condition (see is_reported), unless they
 * were over before the first poll: `is_missed`. */
static void show_event(struct model *model, const struct hive_event *event, bool is_missed)
{
    char text[EVENT_TEXT_BYTES];
    enum event_level level = looks[event->kind].is_shown ? looks[event->kind].level : EVENT_INFO;
    enum event_kind kind = looks[event->kind].is_shown ? looks[event->kind].kind : EVENT_STEP;
    hive_story_describe(&model->story, event, text, sizeof text);
    if (claim_event(model, event))
        snprintf(text + strlen(text), sizeof text - strlen(text), " by you");
    if (event->kind == HIVE_EVENT_FOLLOWER && strcmp(event->reason, LOST_MAJORITY) == 0) {
        bool is_old = has_newer_leader(model, event->term); /* it was paused, for example: no loss */
        level = is_old ? EVENT_INFO : EVENT_BAD;
        kind = is_old ? EVENT_OTHER : EVENT_LOST;
    }
    if (event->kind == HIVE_EVENT_RUN && !is_missed) {
        level = EVENT_INFO;
        kind = EVENT_STEP;
    }
    if (event->kind != HIVE_EVENT_DIED || is_missed)
        events_add_from_story(&model->events, event, level, kind, text);
}

/* The queen has answered since, and has no events that are not taken yet. */
static bool is_heard(const struct model *model, const struct node *node, int64_t time_us)
{
    int64_t answered_ms = model->unix_ms - (model->now_ms - node->answered_ms);
    return node->condition != CONDITION_UP || !node->health.last_event ||
           (node->health.last_event <= node->events_taken && answered_ms > time_us / 1000);
}

/* That no candidate won an election, or that the events of the winner are lost, is known only from the events
 * of all queens. */
static void settle_story(struct model *model)
{
    const struct hive_event *found;
    for (size_t i = 0; model->has_open_story && i < model->queen_count; i++) {
        if (!is_heard(model, model->nodes[i], model->story.items[model->story.count - 1].time_us))
            return;
    }
    while (model->has_open_story && ((found = hive_story_add_lost_leader(&model->story, false)) ||
                                     (found = hive_story_settle(&model->story))))
        show_event(model, found, false);
    model->has_open_story = false;
}

static void add_to_story(struct model *model, const struct hive_event *event, bool is_missed)
{
    struct hive_event named = *event;
    use_name(model, named.node);
    use_name(model, named.peer);
    const struct hive_event *added = hive_story_add(&model->story, &named);
    model->has_open_story |= added != NULL;
    if (added)
        show_event(model, added, is_missed);
}

void model_take_story(struct model *model, struct node *node, const struct hive_event *events, size_t count)
{
    report(model,
           &(struct update){.kind = UPDATE_STORY, .node = node, .events = events, .event_count = count});
    for (size_t i = 0; i < count; i++)
        add_to_story(model, &events[i], false);
    node->events_taken = count > 0 ? events[count - 1].number : 0;
    if (node->events_taken < node->health.last_event) /* some were lost, or not understood */
        node->events_taken = node->health.last_event;
    settle_story(model);
}

uint64_t model_launcher_events_taken(const struct model *model, const struct hive_cluster_file *cluster_file)
{
    size_t count = cluster_file->event_count;
    uint64_t last = count ? cluster_file->events[count - 1].number : 0;
    return last < model->launcher_events_taken ? 0 /* a new launcher counts from 1 again */
                                               : model->launcher_events_taken;
}

/* The node of this event was started with it, or later. */
static bool has_returned(const struct hive_cluster_file *cluster_file, size_t at)
{
    const struct hive_event *events = cluster_file->events;
    for (size_t i = at; i < cluster_file->event_count; i++) {
        if (events[i].kind == HIVE_EVENT_RUN && strcmp(events[i].node, events[at].node) == 0)
            return true;
    }
    return false;
}

static void take_launcher_events(struct model *model, const struct hive_cluster_file *cluster_file)
{
    bool is_first = !model->has_launcher_events;
    model->has_launcher_events = cluster_file->has_events;
    model->launcher_events_taken = model_launcher_events_taken(model, cluster_file);
    for (size_t i = 0; i < cluster_file->event_count; i++) {
        if (cluster_file->events[i].number <= model->launcher_events_taken)
            continue;
        model->launcher_events_taken = cluster_file->events[i].number;
        add_to_story(model, &cluster_file->events[i], is_first && has_returned(cluster_file, i));
    }
}

/* ---- the cluster state file ---- */

static void take_listed_node(struct model *model, const struct hive_cluster_file_node *entry,
                             size_t likely_at)
{
    bool is_there =
        likely_at < model->node_count && strcmp(model->nodes[likely_at]->address, entry->address) == 0;
    struct node *node = is_there ? model->nodes[likely_at] : model_node(model, entry->address);
    if (!node) {
        if (model->node_count >= HIVE_NODES)
            return;
        node = append(model, entry->role, entry->address);
    }
    bool is_other_process =
        node->process.pid != entry->process.pid || node->process.started_at != entry->process.started_at;
    /* A process can start and end between two readings of the file. */
    bool has_died_again =
        node_has_ended(node) && entry->state == HIVE_NODE_DEAD && entry->changed_at_ms != node->changed_ms;
    bool is_started = is_other_process && entry->process.pid > 0 && node->action != ACTION_RESTART;
    if (node->action_is_done && (is_started || has_died_again))
        forget_action(node); /* it concerned an earlier process */
    if (has_died_again)
        node->condition = CONDITION_STARTING;
    if (is_other_process) {
        if (entry->process.pid > 0 || node->error_number != MODEL_ENDED)
            expire_answer(node);
        node->is_stopped = false;
    }
    bool was_down = node->condition == CONDITION_DOWN && !node_has_ended(node);
    node->is_listed = true;
    snprintf(node->name, sizeof node->name, "%s", entry->name);
    node->role = entry->role;
    node->is_supervised = true;
    node->is_remote = entry->host != NULL;
    node->state = entry->state;
    node->process = entry->process;
    node->exit_status = entry->exit_status;
    node->changed_ms = entry->changed_at_ms;
    if (was_down && node_has_ended(node))
        explain_end(model, node);
    update_condition(model, node);
}

void model_take_cluster_file(struct model *model, const struct hive_cluster_file *cluster_file)
{
    report(model, &(struct update){.kind = UPDATE_CLUSTER_FILE, .cluster_file = cluster_file});
    bool is_other_cluster = strcmp(model->cluster, cluster_file->name) != 0;
    snprintf(model->cluster, sizeof model->cluster, "%s", cluster_file->name);
    model->is_kept = cluster_file->keep;
    model->slow = cluster_file->slow;
    take_launcher_events(model, cluster_file);
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->is_listed = !is_other_cluster && !model->nodes[i]->is_supervised;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        take_listed_node(model, &cluster_file->nodes[i], i);
    for (size_t i = model->node_count; i-- > 0;) {
        if (model->nodes[i]->is_listed)
            continue;
        size_t at = model->removed_at++ % MODEL_REMOVED;
        memcpy(model->removed[at].address, model->nodes[i]->address, HIVE_ADDRESS_BYTES);
        model->removed[at].at_ms = model->now_ms;
        if (!is_other_cluster)
            events_add(&model->events, model->unix_ms, EVENT_INFO, EVENT_OTHER, NULL,
                       "%s was removed from the cluster", model->nodes[i]->name);
        remove_at(model, i);
    }
    arrange(model);
}

/* ---- actions ---- */

/* The event has the time of the request, which comes before all that it causes. */
static void report_action(struct model *model, const struct action *action, int64_t time_ms)
{
    bool is_launchers = (action->kind >= ACTION_KILL && action->kind <= ACTION_HEAL) ||
                        action->kind == ACTION_PARTITION || action->kind == ACTION_SLOW_DOWN ||
                        action->kind == ACTION_SPEED_UP;
    if (model->has_launcher_events && is_launchers)
        return; /* the launcher reports it, with the time of the signal */
    bool is_loss = action->kind == ACTION_KILL || action->kind == ACTION_STOP || action->kind == ACTION_PAUSE;
    enum event_kind kind = is_loss ? EVENT_LOST : action->kind == ACTION_RESUME ? EVENT_BACK : EVENT_OTHER;
    char object[3 * HIVE_NAME_BYTES], process[32] = "";
    action_object(action, object, sizeof object);
    if (action->process.pid > 0)
        snprintf(process, sizeof process, " (pid %ld)", (long)action->process.pid);
    events_add(&model->events, time_ms, EVENT_WARNING, kind, action->node, "%s %s by you%s", object,
               action_words[action->kind].done, process);
}

void model_take_action(struct model *model, const struct action *action)
{
    report(model, &(struct update){.kind = UPDATE_ACTION, .action = action});
    struct node *node = action_is_on_process(action) ? model_node_named(model, action->node) : NULL;
    if (action->kind == ACTION_CUT || action->kind == ACTION_PARTITION || action->kind == ACTION_HEAL) {
        model->link_action = *action;
        model->link_action_ms = model->unix_ms;
    }
    if (node) {
        node->action = node->last_action = action->kind;
        if (action->kind == ACTION_RESTART && node->condition != CONDITION_DOWN)
            node->last_action = ACTION_STOP; /* its first step */
        node->action_is_done = false;
        node->action_ms = model->unix_ms;
    }
}

void model_take_action_done(struct model *model, const struct action *action)
{
    report(model, &(struct update){.kind = UPDATE_ACTION_DONE, .action = action});
    struct node *node = model_node_named(model, action->node);
    int64_t time_ms = model->unix_ms;
    if (node && node->action == action->kind) {
        time_ms = node->action_ms;
        bool is_back = action->kind == ACTION_RESUME ||
                       (action->kind == ACTION_RESTART && node->health.pid != action->process.pid);
        node->action_is_done = true;
        if (is_back && node->condition == CONDITION_UP)
            forget_action(node);
    }
    report_action(model, action, time_ms);
}

void model_take_action_failed(struct model *model, const struct action *action, bool is_unknown,
                              const char *reason)
{
    enum update_kind kind = is_unknown ? UPDATE_ACTION_UNKNOWN : UPDATE_ACTION_FAILED;
    report(model, &(struct update){.kind = kind, .action = action, .text = reason});
    struct node *node = model_node_named(model, action->node);
    if (node && node->action == action->kind)
        forget_action(node);
    if (!is_unknown && model->link_action.kind == action->kind)
        model->link_action = (struct action){0};
    char text[EVENT_TEXT_BYTES];
    action_failure(action, is_unknown, reason, text, sizeof text);
    events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL, "%s", text);
}

void model_take_event(struct model *model, enum event_level level, const char *format, ...)
{
    char text[EVENT_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    report(model, &(struct update){.kind = UPDATE_EVENT, .level = level, .text = text});
    events_add(&model->events, model->unix_ms, level, EVENT_OTHER, NULL, "%s", text);
}

void model_take_note(struct model *model, int64_t unix_ms, const char *text)
{
    report(model, &(struct update){.kind = UPDATE_NOTE, .unix_ms = unix_ms, .text = text});
    events_add(&model->events, unix_ms, EVENT_INFO, EVENT_NOTE, NULL, "%s", text);
}
