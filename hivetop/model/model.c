/* Applies what is reported about the nodes, and derives their conditions and the events from it. */
#include "model/model.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/drone_label.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "model/action.h"
#include "model/events.h"
#include "model/link_faults.h"
#include "model/model_private.h"
#include "model/timeline.h"
#include "reports/checks.h"

#define RATE_SAMPLE_MS 200  /* between two samples, at least */
#define RATE_WINDOW_MS 3000 /* older samples are dropped */

static void node_destroy(struct node *node)
{
    hive_health_finish(&node->health);
    usage_finish(&node->usage);
    free(node);
}

void model_finish(struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        node_destroy(model->nodes[i]);
    free(model->nodes);
    events_finish(&model->events);
    hive_story_finish(&model->story);
    decisions_finish(&model->decisions);
    free(model->task_names);
    timeline_finish(&model->timeline);
    *model = (struct model){0};
}

void model_set_time(struct model *model, int64_t monotonic_ms, int64_t unix_ms)
{
    model_end_probations(model, unix_ms * 1000);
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

void model_report(const struct model *model, const struct update *update)
{
    if (model->listener)
        model->listener(model->listener_context, model, update);
}

const struct hive_system *model_system(const struct model *model)
{
    return model->sys ? model->sys : hive_systems[0];
}

bool model_supports(const struct model *model, unsigned features)
{
    return hive_system_has(model_system(model), features);
}

void model_take_system(struct model *model, const struct hive_system *sys)
{
    if (model->sys != sys)
        model_report(model, &(struct update){.kind = UPDATE_SYSTEM, .text = sys->name});
    model->sys = sys;
}

bool model_is_known(const struct model *model, uint64_t figure)
{
    return figure > 0 || model_supports(model, SYSTEM_ALL_INDEXES);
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
    if (node->is_supervised || node->is_named)
        return;
    const char *label =
        has_id ? drone_label(node->health.id, node->report.hostname, node->address) : node->address;
    node->host_bytes = host_bytes;
    snprintf(node->name, sizeof node->name, "%s", label == node->address ? label + host_bytes : label);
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
    set_name(node, node->host_bytes);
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
    model_report(model, &(struct update){.kind = UPDATE_NODE, .role = role, .text = address});
    if (add(model, role, address))
        arrange(model);
}

void model_take_name(struct model *model, struct node *node, const char *name)
{
    if (node->is_supervised || !hive_is_name(name) || model_node_named(model, name))
        return;
    model_report(model, &(struct update){.kind = UPDATE_NAME, .node = node, .text = name});
    snprintf(node->name, sizeof node->name, "%s", name);
    node->is_named = true;
    arrange(model);
}

static void remove_at(struct model *model, size_t at)
{
    node_destroy(model->nodes[at]);
    memmove(&model->nodes[at], &model->nodes[at + 1], (model->node_count - at - 1) * sizeof *model->nodes);
    model->node_count--;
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

/* Until a member of the launcher has run, the others know only its address for peers. */
static bool is_peer_address(const struct model *model, const char *address)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        char own[32];
        snprintf(own, sizeof own, "127.0.0.1:%d", model->nodes[i]->peer_port);
        if (strcmp(own, address) == 0)
            return true;
    }
    return false;
}

/* Adds the nodes that this one names. */
static void add_named_nodes(struct model *model, const struct hive_health *health)
{
    size_t added = 0;
    for (size_t i = 0; i < health->peer_count; i++)
        if (!is_peer_address(model, health->peers[i].address))
            added += add(model, HIVE_ROLE_QUEEN, health->peers[i].address);
    for (size_t i = 0; i < health->drone_count; i++)
        added += add(model, HIVE_ROLE_DRONE, health->drones[i].address);
    added += add(model, HIVE_ROLE_QUEEN, health->queen);
    if (added)
        arrange(model);
}

bool model_has_newer_leader(const struct model *model, uint64_t term)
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
    if (node->report.parts.members.state != FACT_OBSERVED)
        return;
    bool leads = health->raft_state == HIVE_RAFT_LEADER && !model_has_newer_leader(model, health->term);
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
    size_t at = 0;
    while (model->nodes[at] != node)
        at++;
    remove_at(model, at);
    arrange(model);
    return false;
}

/* Findings of the safety checks are events, too. */
static void check(struct model *model, const struct node *node)
{
    size_t known = model->checks.finding_count;
    model->checks.lacks_hashes = !model_supports(model, SYSTEM_LOG_HASHES);
    bool is_guessed = model->checks.is_guessed = !model_supports(model, SYSTEM_EXACT_ROLES);
    checks_take(&model->checks, model->unix_ms, node->name, &node->health);
    for (size_t i = known; i < model->checks.finding_count; i++)
        events_add(&model->events, model->unix_ms, is_guessed ? EVENT_WARNING : EVENT_BAD, EVENT_OTHER, NULL,
                   "%s: %s", is_guessed ? "hint" : "SAFETY VIOLATION", model->checks.findings[i].text);
}

/* For a node that does not answer, the last answer counts. */
static bool has_cut_links(const struct node *node)
{
    for (size_t i = 0; node->has_health && i < node->health.fault_count; i++) {
        if (link_faults_is_cut(&node->health.faults[i]))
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
    return node ? node->is_supervised && node->state == HIVE_NODE_STOPPED &&
                      !model_was_killed(node->exit_status)
                : was_removed(model, address);
}

/* A leader removes a drone that has been suspect for too long, and its tasks are lost. Only two answers of
 * one leader in one term are compared: followers are not asked for their drones. All drones of one answer
 * are one event, as there may be thousands. It has the time of the earlier answer, so that it comes before
 * the moves that follow from it. */
static void report_lost_drones(struct model *model, const struct node *leader, const struct hive_health *now)
{
    const struct hive_health *before = &leader->health;
    int64_t before_ms = model->unix_ms - (model->now_ms - leader->answered_ms);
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
        events_add(&model->events, before_ms, EVENT_BAD, EVENT_OTHER, NULL,
                   "%s %s lost with %lld task%s, which may still run", who, drones == 1 ? "was" : "were",
                   tasks, tasks == 1 ? "" : "s");
}

/* Also from two answers of a leader. */
static void report_drains(struct model *model, const struct hive_health *before,
                          const struct hive_health *now)
{
    if (before->raft_state != HIVE_RAFT_LEADER || now->raft_state != HIVE_RAFT_LEADER)
        return;
    for (size_t i = 0; i < now->drone_count; i++) {
        const struct hive_drone_health *drone = &now->drones[i];
        bool is_in_place = i < before->drone_count && compare_drones(&before->drones[i], drone) == 0;
        const struct hive_drone_health *old =
            is_in_place ? &before->drones[i] : find_drone(before, drone->address);
        if (!old || (!old->is_draining && !drone->is_draining))
            continue;
        const char *what = NULL;
        if (!drone->is_draining)
            what = "takes tasks again";
        else if (!drone->running && (old->running || !old->is_draining))
            what = "is drained: it has no tasks";
        else if (!old->is_draining)
            what = "is being drained";
        if (what)
            events_add(&model->events, model->unix_ms, EVENT_INFO, EVENT_OTHER, NULL, "%s %s",
                       model_name(model, drone->address), what);
    }
}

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

void model_take_health(struct model *model, struct node *node, struct health_report *report,
                       int64_t round_trip_us)
{
    struct hive_health *health = &report->health;
    if (health->drone_count) /* for summary_drone; they usually are in this order */
        qsort(health->drones, health->drone_count, sizeof *health->drones, compare_drones);
    model_report(model,
                 &(struct update){
                     .kind = UPDATE_HEALTH, .node = node, .health = report, .round_trip_us = round_trip_us});
    if (!normalize_address(model, node, health)) {
        hive_health_finish(health);
        return;
    }
    enum hive_role role_before = node->role;
    take_clock(model, node, health, round_trip_us);
    model_report_transitions(model, node, health);
    if (!model_supports(model, SYSTEM_EVENTS))
        model_observe(model, node, report);
    report_lost_drones(model, node, health);
    model_report_old_copies(model, node, report);
    report_drains(model, &node->health, health);
    bool has_gap = model_has_gap(model, node);
    if (node->condition == CONDITION_UP && hive_health_process(health) != node->up_process)
        model_mark_unobserved(model, node);
    bool has_new_nodes = !node->has_health || !has_same_nodes(&node->health, health),
         begins_to_lead =
             health->raft_state == HIVE_RAFT_LEADER && node->health.raft_state != HIVE_RAFT_LEADER;
    hive_health_finish(&node->health);
    bool is_first = !node->has_health;
    node->report = *report;
    *health = (struct hive_health){0};
    node->has_health = true;
    node->answered_ms = model->now_ms;
    node->round_trip_us = round_trip_us;
    node->usual_trip_us += (round_trip_us - node->usual_trip_us) / (is_first ? 1 : 8);
    if (node->health.leader[0] || node->health.ready)
        node->leaderless_ms = 0;
    else if (!node->leaderless_ms)
        node->leaderless_ms = model->now_ms;
    node->failing_ms = 0;
    node->failures = 0;
    node->error_number = 0;
    node->failure[0] = '\0';
    node->is_stopped = false;
    if (!node->is_supervised)
        node->role = node->health.mode == HIVE_MODE_DRONE ? HIVE_ROLE_DRONE : HIVE_ROLE_QUEEN;
    if (node->role == HIVE_ROLE_QUEEN)
        timeline_take_health(&model->timeline, node->address, &node->health, node->clock_ms, model->unix_ms);
    if (node->role == HIVE_ROLE_QUEEN && (is_first || has_gap))
        take_earlier_pauses(model, node);
    if (node->role == HIVE_ROLE_QUEEN && !model->cluster[0])
        take_slow_motion(model);
    model_update_condition(model, node);
    if (node->report.has_parts)
        pace_measure(model);
    check(model, node);
    check_links(model, node, is_first);
    model_settle_story(model);
    if (node->role == HIVE_ROLE_QUEEN && node->health.raft_state == HIVE_RAFT_LEADER &&
        !model_has_newer_leader(model, node->health.term)) { /* as one that was just cut off */
        take_rate(model, node->health.log_commit);
        if (!begins_to_lead || node->health.drone_count) /* see take_named_nodes */
            has_new_nodes |= forget_removed(model, node);
    }
    if (is_first)
        arrange_after_first_answer(model, node, role_before);
    if (has_new_nodes || begins_to_lead)
        take_named_nodes(model, node, begins_to_lead);
}

void model_take_usage(struct model *model, struct node *node, struct hive_usage *usage)
{
    model_report(model, &(struct update){.kind = UPDATE_USAGE, .node = node, .usage = usage});
    usage_take(&node->usage, usage, model->now_ms);
}

double node_usage(const struct node *node, enum usage_figure figure)
{
    return node->condition == CONDITION_UP ? usage_at(&node->usage.history, figure, 0) : -1;
}

void model_take_failure(struct model *model, struct node *node, int error_number, const char *failure)
{
    model_report(model,
                 &(struct update){
                     .kind = UPDATE_FAILURE, .node = node, .error_number = error_number, .text = failure});
    bool was_guess =
        node->condition == CONDITION_DOWN && !node_has_ended(node) && node->error_number != MODEL_ENDED;
    node->failures++;
    if (!node->failing_ms)
        node->failing_ms = model->now_ms;
    node->leaderless_ms = 0;
    node->error_number = error_number;
    snprintf(node->failure, sizeof node->failure, "%s", failure);
    if (was_guess && error_number == MODEL_ENDED)
        model_explain_end(model, node);
    model_update_condition(model, node);
}

void model_take_stopped(struct model *model, struct node *node, bool is_stopped)
{
    if (node->is_stopped == is_stopped)
        return;
    model_report(model, &(struct update){.kind = UPDATE_STOPPED, .node = node, .flag = is_stopped});
    if (node->is_stopped)
        model_expire_answer(node);
    node->is_stopped = is_stopped;
    model_update_condition(model, node);
}

void model_take_load(struct model *model, const struct load_figures *load)
{
    if (memcmp(&model->load, load, sizeof *load) != 0)
        model_report(model, &(struct update){.kind = UPDATE_LOAD, .load = load});
    model->load = *load;
}

void model_take_covered_delay(struct model *model, struct node *node, bool is_covered)
{
    if (node->has_covered_delay != is_covered)
        model_report(model, &(struct update){.kind = UPDATE_COVERED, .node = node, .flag = is_covered});
    node->has_covered_delay = is_covered;
}

void model_take_launcher(struct model *model, bool is_running)
{
    if (model->has_launcher != is_running)
        model_report(model, &(struct update){.kind = UPDATE_LAUNCHER, .flag = is_running});
    if (model->has_launcher && !is_running)
        events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL, "the launcher has ended");
    model->has_launcher = is_running;
    model->is_launcher_suspended &= is_running;
}

void model_take_suspension(struct model *model, bool is_suspended)
{
    if (!model->has_launcher || model->is_launcher_suspended == is_suspended)
        return;
    model_report(model,
                 &(struct update){.kind = UPDATE_LAUNCHER, .flag = true, .is_suspended = is_suspended});
    model->is_launcher_suspended = is_suspended;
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
        model_forget_action(node); /* it concerned an earlier process */
    if (has_died_again)
        node->condition = CONDITION_STARTING;
    if (is_other_process) {
        if (entry->process.pid > 0 || node->error_number != MODEL_ENDED)
            model_expire_answer(node);
        node->is_stopped = false;
    }
    bool was_down = node->condition == CONDITION_DOWN && !node_has_ended(node);
    node->is_listed = true;
    snprintf(node->name, sizeof node->name, "%s", entry->name);
    node->role = entry->role;
    node->is_supervised = true;
    node->is_remote = entry->host != NULL;
    node->peer_port = entry->peer_port;
    node->state = entry->state;
    node->process = entry->process;
    node->exit_status = entry->exit_status;
    node->changed_ms = entry->changed_at_ms;
    if (was_down && node_has_ended(node))
        model_explain_end(model, node);
    model_update_condition(model, node);
}

void model_take_cluster_file(struct model *model, const struct hive_cluster_file *cluster_file)
{
    model_report(model, &(struct update){.kind = UPDATE_CLUSTER_FILE, .cluster_file = cluster_file});
    bool is_other_cluster = strcmp(model->cluster, cluster_file->name) != 0;
    snprintf(model->cluster, sizeof model->cluster, "%s", cluster_file->name);
    model->is_kept = cluster_file->keep;
    model->slow = cluster_file->slow;
    model_take_launcher_events(model, cluster_file);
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
