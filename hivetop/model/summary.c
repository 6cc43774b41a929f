/* Elections and quorums as a user sees them: computed from all nodes at once, for each frame. */
#include "model/summary.h"

#include <math.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/reason.h"
#include "model/link_faults.h"
#include "model/timeline.h"

/* A leader receives replies from each follower several times a second. After this time without one, the
 * follower does not count for the majority. In slow motion, it is longer by the second number for each unit
 * of the factor. */
#define CONTACT_MS      2000
#define CONTACT_SLOW_MS 100

/* After an election, all queens that can know the new leader know it within this time. */
#define SETTLE_MS      200
#define SETTLE_SLOW_MS 40

#define TRANSIT_MS 1000 /* of an entry to a follower that keeps up */

#define USUAL_ELECTION_TIMEOUT_MS 150 /* the shortest one of a node that does not report its own */

/* The longest harmless delay with any election timeout, beyond the delay of slow motion. An election needs
 * new connections, whose handshake can time out after a second. */
#define CONNECTING_DELAY_MS 500

/* The longest harmless delay at any speed. A write needs a round trip within the default timeout of a
 * request, which is 5 s in slow motion, too. */
#define WRITING_DELAY_MS 2000

static bool is_up(const struct node *node)
{
    return node->condition == CONDITION_UP && node->has_health;
}

static void add_queen(struct summary *summary, const struct node *node)
{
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

static const struct hive_peer_health *find_peer(const struct node *node, const char *address)
{
    for (size_t i = 0; node && i < node->health.peer_count; i++) {
        if (strcmp(node->health.peers[i].address, address) == 0)
            return &node->health.peers[i];
    }
    return NULL;
}

static bool claims_vote(const struct node *node)
{
    return strcmp(node->health.standing, "learner") != 0 && strcmp(node->health.standing, "removed") != 0;
}

/* Without a list of members, all queens count that do not report to be learners or removed. */
static bool has_vote(const struct summary *summary, const struct node *node)
{
    if (!summary->lister || node == summary->lister)
        return claims_vote(node);
    const struct hive_peer_health *peer = find_peer(summary->lister, node->address);
    return peer && (!peer->kind[0] || strcmp(peer->kind, "voter") == 0);
}

/* Returns true unless the queen itself reports that it has no vote. A wiped queen has the address of a voter,
 * but is no member until it has joined again. Before the cluster has formed, no queen is a member yet. */
static bool can_vote(const struct summary *summary, const struct node *node)
{
    return claims_vote(node) && !(summary->lister && strcmp(node->health.standing, "none") == 0);
}

bool summary_is_voter(const struct summary *summary, const struct node *node)
{
    if (!has_vote(summary, node))
        return false;
    if (!is_up(node))
        return true;
    if (summary->leader) /* a queen learns of its promotion later than the leader */
        return strcmp(node->health.standing, "none") != 0;
    return can_vote(summary, node);
}

/* ---- facts ---- */

/* Takes a fact of the node's answer, if it is better known than `*known`. */
static bool take_fact(const struct model *model, const struct node *node, const struct fact *fact,
                      struct fact *known)
{
    if (fact->state != FACT_OBSERVED && fact->state >= known->state && known->reason[0])
        return false;
    if (fact->state != FACT_OBSERVED && known->state == FACT_OBSERVED)
        return false;
    *known = *fact;
    known->age_ms += model->now_ms - node->answered_ms;
    return fact->state == FACT_OBSERVED;
}

/* The leader's answer counts, or else that of the queen that has committed most. */
static bool knows_better(const struct summary *summary, const struct node *node, const struct node *other)
{
    return !other || node == summary->leader ||
           (other != summary->leader && node->health.log_commit > other->health.log_commit);
}

static void find_facts(const struct model *model, struct summary *summary)
{
    summary->members = summary->alarms = (struct fact){.state = FACT_UNKNOWN};
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        const struct hive_health *health = &node->health;
        const struct health_parts *parts = &node->report.parts;
        if (!node->has_health) {
            const struct fact failure = node_fact(model, node);
            take_fact(model, node, &failure, &summary->members);
            take_fact(model, node, &failure, &summary->alarms);
            continue;
        }
        /* What a queen knows that has lost the leader may be out of date. */
        if (summary->leader && node != summary->leader &&
            (!is_up(node) || strcmp(health->leader, summary->leader->address) != 0))
            continue;
        bool is_member = strcmp(health->standing, "none") != 0 && strcmp(health->standing, "removed") != 0;
        if (knows_better(summary, node, summary->lister) && (is_member || node == summary->leader) &&
            take_fact(model, node, &parts->members, &summary->members) &&
            (health->peer_count || node == summary->leader))
            summary->lister = node;
        /* A learner may not notice that it is cut off. */
        if (is_up(node) && health->raft_state != HIVE_RAFT_LEARNER &&
            knows_better(summary, node, summary->alarmer) &&
            take_fact(model, node, &parts->alarms, &summary->alarms))
            summary->alarmer = node;
    }
    if (model->cluster[0] && summary->members.state != FACT_OBSERVED) /* the launcher lists them, too */
        summary->members = (struct fact){.state = FACT_OBSERVED};
}

/* ---- contact ---- */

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
    if (!model_supports(model, SYSTEM_EVENTS) && !leader->health.transition_count) {
        led_ms = model->now_ms - leader->elected_ms;
        has_other |= !health->ready || health->term > leader->health.term;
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
    if (!leader) /* another queen may have taken the address of a voter */
        return !is_up(node) || can_vote(summary, node);
    if (leader == node)
        return true;
    if (quorum_is_cut(leader, node)) /* before the leader detects it */
        return false;
    if (is_up(node) && (refuses_entries(node) || summary_is_elsewhere(model, leader, node)))
        return false;
    if (!peer || !peer->has_progress)
        return true;
    int64_t ack_ms = peer->last_ack_ms ? peer->last_ack_ms : led_since_ms(&leader->health);
    int64_t age_ms = model_age_ms(model, leader, ack_ms), since_ms = model->now_ms - leader->answered_ms;
    /* As of the leader's answer. */
    return ack_ms == 0 || age_ms - since_ms < CONTACT_MS + CONTACT_SLOW_MS * model->slow;
}

bool summary_is_up_elsewhere(const struct model *model, const struct summary *summary,
                             const struct node *node)
{
    bool is_mute = node->role == HIVE_ROLE_DRONE && node->failures > 0 && !node->is_supervised;
    const struct hive_drone_health *drone = is_mute ? summary_drone(summary, node->address) : NULL;
    if (!drone || drone->state != HIVE_DRONE_HEALTHY)
        return false;
    if (!node->has_health)
        return true;
    /* It may have ended just now, unless it has answered the leader since it stopped answering us. */
    int64_t age_ms = model_age_ms(model, summary->leader, drone->last_seen_ms);
    return drone->last_seen_ms && model->now_ms - age_ms > node->failing_ms + SETTLE_MS;
}

/* Nothing is known of its process: it may work, behind a firewall or a login. */
static bool is_unseen(const struct node *node)
{
    return node->condition == CONDITION_NEW || node->condition == CONDITION_SILENT;
}

/* What a follower that keeps up has stored by now. */
static uint64_t due_index(const struct model *model, const struct node *leader)
{
    int64_t answered_ms = model->unix_ms - (model->now_ms - leader->answered_ms);
    double earlier = timeline_commit(&model->timeline, answered_ms - TRANSIT_MS);
    return earlier >= 0 ? (uint64_t)earlier : leader->health.log_commit;
}

/* It has acknowledged the leader's entries since it stopped answering us, as if the leader is behind a
 * tunnel. Progress without a time proves nothing: that of a frozen member stays as it was. */
static bool is_led_elsewhere(const struct model *model, const struct summary *summary,
                             const struct node *node)
{
    const struct node *leader = summary->leader;
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (!leader || !peer || !peer->last_ack_ms || !node->failing_ms || node_has_ended(node) ||
        node->is_stopped)
        return false;
    int64_t age_ms = model_age_ms(model, leader, peer->last_ack_ms) + leader->round_trip_us / 1000;
    return model->now_ms - age_ms > node->failing_ms + SETTLE_MS && peer->match >= due_index(model, leader);
}

/* It follows a leader that may be there, although it does not answer us. */
static bool follows_unseen(const struct model *model, const struct node *node)
{
    const struct node *leader = model_node(model, node->health.leader);
    if (!is_up(node) || !node->health.ready || node->health.raft_state == HIVE_RAFT_LEADER)
        return false;
    return leader ? is_unseen(leader) : node->health.leader[0] || node->report.has_parts;
}

/* Returns true if the drone cannot register because the leader's answers come too late. Its requests still
 * arrive, so the leader may add it and give it up again and again. */
static bool is_too_far(const struct model *model, const struct summary *summary, const struct node *node)
{
    if (!summary->leader || !is_up(node) || node->health.ready || node->health.queen[0])
        return false;
    for (size_t i = 0; i < node->health.fault_count; i++) {
        const struct hive_fault *fault = &node->health.faults[i];
        if (strcmp(fault->to, summary->leader->address) == 0)
            return link_faults_is_delayed(model, node, fault);
    }
    return false;
}

static bool lists_lost_drones(const struct node *leader)
{
    for (size_t i = 0; leader && i < leader->health.drone_count; i++) {
        if (leader->health.drones[i].state == HIVE_DRONE_LOST)
            return true;
    }
    return false;
}

/* Returns true if the leader has given the drone up. It soon stops listing such a drone, but does not list a
 * new one yet either. */
static bool is_given_up(const struct summary *summary, const struct node *node)
{
    /* In a large cluster, a search for every healthy drone would be the main cost of a summary. */
    if (node->health.ready && !summary->has_lost_drones)
        return false;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    if (drone)
        return drone->state == HIVE_DRONE_LOST;
    if (!summary->leader || node->health.ready)
        return false;
    return summary->leader->report.lost_drone_count > 0 || node->health.fault_count > 0;
}

/* The queens were added before. */
static void add_drone(const struct model *model, struct summary *summary, const struct node *node)
{
    summary->drones++;
    bool is_cut_off = summary->leader && quorum_is_cut(summary->leader, node);
    bool is_up_elsewhere = summary_is_up_elsewhere(model, summary, node);
    bool is_unusable = is_cut_off || is_given_up(summary, node) || is_too_far(model, summary, node);
    summary->drones_up += (is_up(node) || is_up_elsewhere) && !is_unusable;
    summary->has_drones_elsewhere |= is_up_elsewhere;
    if (is_unseen(node) && !is_cut_off && !is_up_elsewhere) {
        const struct hive_drone_health *drone = summary_drone(summary, node->address);
        summary->drones_unseen += drone && drone->state == HIVE_DRONE_HEALTHY;
    }
    if (is_up(node))
        summary->running += node->health.running;
}

/* The cluster knows its members; a list of processes does not. */
static int count_votes(const struct summary *summary)
{
    const struct hive_health *lister = &summary->lister->health;
    int votes = claims_vote(summary->lister);
    for (size_t i = 0; i < lister->peer_count; i++) {
        const struct hive_peer_health *peer = &lister->peers[i];
        votes += strcmp(peer->address, lister->address) != 0 &&
                 (!peer->kind[0] || strcmp(peer->kind, "voter") == 0);
    }
    return votes;
}

static void add_slow_links(const struct model *model, const struct node *node, struct slow_links *links)
{
    for (size_t i = 0; is_up(node) && i < node->health.fault_count; i++) {
        const struct hive_fault *fault = &node->health.faults[i];
        bool is_delayed = link_faults_is_delayed(model, node, fault), is_lossy = fault->loss_percent > 0;
        if (link_faults_is_cut(fault) || (!is_delayed && !is_lossy))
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
            reached +=
                is_up(other) && summary_is_voter(summary, other) && (j == i || !quorum_is_cut(one, other));
        }
        most = reached > most ? reached : most;
    }
    return most;
}

/* It follows the leader, but may not help to commit. */
static bool owes_replies(const struct summary *summary, const struct node *node)
{
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (!peer || !is_up(node) || node->pace.state != PACE_LAGS)
        return false;
    return (peer->has_progress ? peer->match : node->health.log_commit) < node->pace.goal;
}

static void count_voters(const struct model *model, struct summary *summary)
{
    int rows = 0, hidden = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (!has_vote(summary, node))
            continue;
        rows++;
        hidden += is_unseen(node) || follows_unseen(model, node);
        if (!is_in_contact(model, summary, node))
            continue;
        if (owes_replies(summary, node))
            summary->queens_unseen++;
        else if (is_up(node) || is_led_elsewhere(model, summary, node))
            summary->queens_up++;
        else
            summary->queens_unseen += is_unseen(node);
    }
    summary->queens = summary->lister ? count_votes(summary) : rows;
    summary->needed = summary->queens / 2 + 1;
    int rowless = summary->queens - rows; /* they have no address that can be used here */
    summary->queens_unseen += rowless;
    summary->may_work_unseen = summary->members.state != FACT_OBSERVED ||
                               hidden + rowless >= summary->needed ||
                               (summary->leader && summary->queens_unseen &&
                                summary->queens_up + summary->queens_unseen >= summary->needed);
}

static bool is_working_voter(const struct model *model, const struct summary *summary,
                             const struct node *node)
{
    if (!node || node->role != HIVE_ROLE_QUEEN || !has_vote(summary, node))
        return false;
    return is_up(node) || is_led_elsewhere(model, summary, node);
}

/* Returns the longest delay of a message with which elections still succeed. A candidate needs its votes, and
 * a leader its acknowledgements, within one election timeout. So a round trip may take two thirds of the
 * shortest timeout of any working voter, which leaves a third for the disks. */
static double harmless_delay_ms(const struct model *model, const struct summary *summary)
{
    double shortest_ms = INFINITY;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *node = model->nodes[i];
        if (!is_working_voter(model, summary, node))
            continue;
        int reported_ms = node->report.election_timeout_min_ms;
        double timeout_ms = reported_ms > 0 ? reported_ms : USUAL_ELECTION_TIMEOUT_MS;
        shortest_ms = MIN(shortest_ms, timeout_ms * (double)MAX(node->health.slow, 1));
    }
    double connecting_ms = CONNECTING_DELAY_MS + (double)HIVE_SLOW_MESSAGE_MS * model->slow;
    return MIN(shortest_ms / 3, MIN(connecting_ms, WRITING_DELAY_MS));
}

/* Returns true if this rule of the queen `from` can make elections fail. */
static bool is_harmful(const struct model *model, const struct node *from, const struct hive_fault *fault,
                       double harmless_ms)
{
    double longest_ms = (double)fault->delay_ms + (double)fault->jitter_ms;
    bool is_too_slow = longest_ms > harmless_ms && link_faults_is_delayed(model, from, fault);
    return fault->cut || fault->loss_percent > 0 || is_too_slow;
}

/* Returns true if a link between two working voters has a fault that the count of voters does not cover. The
 * next majority may depend on that link, and a long delay or a loss can make each of its elections fail. A
 * queen that is cut off from the leader is not counted anyway, so its other cuts do not matter. */
static bool has_faulty_links(const struct model *model, const struct summary *summary)
{
    double harmless_ms = harmless_delay_ms(model, summary);
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *from = model->nodes[i];
        for (size_t j = 0; is_up(from) && j < from->health.fault_count; j++) {
            const struct hive_fault *fault = &from->health.faults[j];
            if (!is_harmful(model, from, fault, harmless_ms))
                continue;
            const struct node *to = model_node(model, fault->to);
            if (!is_working_voter(model, summary, from) || !is_working_voter(model, summary, to))
                continue;
            if (!link_faults_is_cut(fault) ||
                (is_in_contact(model, summary, from) && is_in_contact(model, summary, to)))
                return true;
        }
    }
    return false;
}

bool summary_is_challenger(const struct summary *summary, const struct node *node)
{
    const struct node *leader = summary->leader;
    return leader && is_up(node) && node->health.raft_state == HIVE_RAFT_CANDIDATE &&
           node->health.term > leader->health.term && !quorum_is_cut(leader, node);
}

/* Returns true if the leader lacks its majority only because followers have begun a later election. It steps
 * down when their next message arrives. */
static bool is_leader_outdated(const struct model *model, const struct summary *summary)
{
    int missing = summary->needed - summary->queens_up, challengers = 0;
    for (size_t i = 0; i < model->queen_count; i++)
        challengers += summary_is_challenger(summary, model->nodes[i]);
    return missing > 0 && challengers >= missing;
}

void summary_of(const struct model *model, struct summary *summary)
{
    *summary = (struct summary){0};
    for (size_t i = 0; i < model->queen_count; i++)
        add_queen(summary, model->nodes[i]);
    find_facts(model, summary);
    count_voters(model, summary);
    if (is_leader_outdated(model, summary)) {
        summary->leader = NULL;
        summary->queens_up = summary->queens_unseen = 0;
        count_voters(model, summary);
    }
    summary->has_lost_drones = lists_lost_drones(summary->leader);
    for (size_t i = 0; i < model->node_count; i++) {
        add_slow_links(model, model->nodes[i], &summary->slow_links);
        if (model->nodes[i]->role == HIVE_ROLE_DRONE)
            add_drone(model, summary, model->nodes[i]);
    }
    bool is_up_any = false;
    for (size_t i = 0; i < model->queen_count; i++)
        is_up_any |= is_up(model->nodes[i]);
    if (summary->leader) {
        summary->term = summary->leader->health.term;
        for (size_t i = 0; i < summary->leader->health.drone_count; i++)
            summary->doubted += summary->leader->health.drones[i].state != HIVE_DRONE_HEALTHY ||
                                summary->leader->health.drones[i].is_draining;
    } else {
        int reachable = count_reachable(model, summary);
        summary->is_divided = reachable < summary->queens_up;
        summary->queens_up = reachable;
    }
    summary->is_old = !is_up_any && summary->term > 0;
    summary->spare = summary->queens_up - summary->needed;
    if (summary->spare > 0 && has_faulty_links(model, summary))
        summary->spare = 0;
}

const struct node *summary_leader(const struct model *model)
{
    struct summary summary;
    summary_of(model, &summary);
    return summary.leader;
}

void summary_count(const struct summary *summary, char *text, size_t bytes)
{
    if (summary->members.state == FACT_OBSERVED)
        snprintf(text, bytes, "%d/%d", summary->queens_up, summary->queens);
    else
        snprintf(text, bytes, "%d/?", summary->queens_up);
}

const struct hive_peer_health *summary_peer(const struct summary *summary, const char *address)
{
    return find_peer(summary->leader, address);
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

int64_t summary_behind(const struct model *model, const struct summary *summary, const struct node *node)
{
    bool is_stale;
    int64_t lag = summary_lag(summary, node, &is_stale);
    const struct hive_peer_health *peer = summary_peer(summary, node->address);
    if (lag <= 0 || !peer || !is_up(node))
        return lag;
    uint64_t due = due_index(model, summary->leader);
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
        return node_refuses(node) ? "DENIED" : words[node->condition];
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
        if (link_faults_is_cut(&from->health.faults[i]) &&
            strcmp(from->health.faults[i].to, to->address) == 0)
            return true;
    }
    return false;
}

bool quorum_is_cut(const struct node *one, const struct node *other)
{
    return has_cut(one, other) || has_cut(other, one);
}

/* Answers hivetop or the leader, has a vote, and helps to commit. */
static bool counts(const struct model *model, const struct summary *summary, const struct node *node)
{
    if (node->role != HIVE_ROLE_QUEEN || !summary_is_voter(summary, node))
        return false;
    if (node->condition != CONDITION_UP)
        return is_led_elsewhere(model, summary, node);
    return node->health.raft_state != HIVE_RAFT_LEARNER && !refuses_entries(node);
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
    if (action && action->kind == ACTION_LOSE && action->change.loss_percent >= 100 &&
        (action_names_node(action, one->name) || action_names_node(action, other->name)))
        return true;
    return quorum_is_cut(one, other);
}

/* Whether there is a quorum after the action (NULL: now). */
static bool has_quorum(const struct model *model, const struct summary *summary, const struct action *action)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *leader = model->nodes[i];
        if (!counts(model, summary, leader) || is_down_after(action, leader))
            continue;
        int reached = 1;
        for (size_t j = 0; j < model->queen_count; j++) {
            const struct node *other = model->nodes[j];
            reached += j != i && counts(model, summary, other) && !is_down_after(action, other) &&
                       !is_cut_after(action, leader, other);
        }
        if (reached >= summary->needed)
            return true;
    }
    return false;
}

bool quorum_exists(const struct model *model, const struct summary *summary)
{
    return has_quorum(model, summary, NULL);
}

bool quorum_lacks_links(const struct model *model, const struct summary *summary)
{
    double harmless_ms = harmless_delay_ms(model, summary);
    int running = quorum_count_left(model, summary, NULL);
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *from = model->nodes[i];
        int reached = counts(model, summary, from) ? running : 0;
        for (size_t j = 0; j < from->health.fault_count; j++) {
            const struct hive_fault *fault = &from->health.faults[j];
            const struct node *to = model_node(model, fault->to);
            reached -= to && counts(model, summary, to) && is_harmful(model, from, fault, harmless_ms);
        }
        if (reached >= summary->needed)
            return false;
    }
    return running >= summary->needed;
}

int quorum_count_left(const struct model *model, const struct summary *summary, const struct action *action)
{
    int left = 0;
    for (size_t i = 0; i < model->queen_count; i++)
        left += counts(model, summary, model->nodes[i]) && !is_down_after(action, model->nodes[i]);
    return left;
}

bool quorum_is_lost_by(const struct model *model, const struct action *action)
{
    struct summary summary;
    if (action->kind != ACTION_KILL && action->kind != ACTION_STOP && action->kind != ACTION_PAUSE &&
        action->kind != ACTION_RESTART && action->kind != ACTION_CUT && !action_is_on_side(action))
        return false;
    summary_of(model, &summary);
    return has_quorum(model, &summary, NULL) && !has_quorum(model, &summary, action);
}
