/* Decides what the picture of the cluster shows. The position of a live message can be computed from the time
 * at which it was sent, because slow motion gives all messages the same travel time. */
#include <stdlib.h>
#include <sys/param.h>

#include "model/last_election.h"
#include "ui/raft_log.h"
#include "views/election.h"
#include "views/ring.h"

/* The longest election timeout at normal speed, unless the cluster was started with another one. */
#define TIMEOUT_MS 300
/* For a system without slow motion, messages are drawn with this travel time, which is longer than the real
 * one. */
#define RELAYED_TRAVEL_MS 400
/* The times of a message and of its event may differ by this much, as the queen's clock is read in two
 * ways. */
#define SAME_MESSAGE_US 50000

struct message_look {
    const char *label;
    enum style style;
};

static const struct message_look looks[] = {
    [HIVE_MESSAGE_HEARTBEAT] = {"heartbeat", STYLE_LEADER},
    [HIVE_MESSAGE_ENTRIES] = {"entries", STYLE_LEADER},
    [HIVE_MESSAGE_PRE_VOTE] = {"pre-vote?", STYLE_HEADING},
    [HIVE_MESSAGE_VOTE] = {"vote?", STYLE_WARNING},
    [HIVE_MESSAGE_YES] = {"yes", STYLE_GOOD},
    [HIVE_MESSAGE_NO] = {"no", STYLE_BAD},
    [HIVE_MESSAGE_OTHER] = {"", STYLE_DIM},
};
static const struct message_look lost = {"lost", STYLE_BAD}, handover = {"take over", STYLE_LEADER};

static void add_message(struct ring *ring, int from, int to, double part, const struct message_look *look)
{
    if (ring->message_count < RING_MESSAGES && from != to)
        ring->messages[ring->message_count++] =
            (struct ring_message){from, to, part, look->label, look->style};
}

/* Links a node of the ring to the model's queen with the index `at`: the node shows that queen's selection
 * and mark, and a click on it selects the queen. */
static void connect_to_keys(struct ring_node *node, const struct view *view, int at)
{
    if (view->ui->is_print_out)
        return;
    node->is_selected = view->model->nodes[at] == view->selected;
    node->is_marked = ui_is_marked(view->ui, view->model->nodes[at]);
    node->tag = TAG(TAG_NODE, at);
}

/* Marks the queens that have the write's entry after `step`, and those that know that it is committed. */
static void show_holders(struct ring *ring, const struct write_diagram *write, const struct write_step *step)
{
    ring->entry = write->text;
    for (int i = 0; i < ring->count; i++) {
        lanes_set lane = scene_lane(&write->lanes, ring->nodes[i].name);
        ring->nodes[i].has_entry = step->holders & lane && !ring->nodes[i].is_down;
        ring->nodes[i].has_commit = step->informed & lane;
    }
}

/* ---- partitions ---- */

static bool is_running(const struct ring_node *node)
{
    return !node->is_down && node->style != STYLE_PAUSED;
}

static int count_running(const struct ring *ring, lanes_set nodes)
{
    int count = 0;
    for (int i = 0; i < ring->count; i++)
        count += nodes & ~ring->without_vote & LANES_BIT(i) && is_running(&ring->nodes[i]);
    return count;
}

/* Returns the queens that `first` reaches over working links, directly or through others. A queen that is
 * down or paused belongs to the group, but connects no others to it. */
static lanes_set group_of(const struct ring *ring, int first)
{
    lanes_set group = LANES_BIT(first), before = 0;
    while (group != before) {
        before = group;
        for (int i = 0; i < ring->count; i++)
            if (group & LANES_BIT(i) && is_running(&ring->nodes[i]))
                group |= ~ring->nodes[i].cuts;
    }
    return group & UINT64_MAX >> (64 - ring->count);
}

int ring_count_connected(const struct ring *ring, lanes_set nodes)
{
    int most = 0;
    for (int i = 0; i < ring->count; i++)
        if (nodes & LANES_BIT(i))
            most = MAX(most, count_running(ring, group_of(ring, i) & nodes));
    return most;
}

lanes_set ring_largest_group(const struct ring *ring)
{
    lanes_set largest = 0;
    for (int i = 0; i < ring->count; i++) {
        lanes_set group = is_running(&ring->nodes[i]) ? group_of(ring, i) : 0;
        if (lanes_size(group) > lanes_size(largest))
            largest = group;
    }
    return largest;
}

/* ---- the present ---- */

bool ring_has_motion(const struct view *view)
{
    const struct raft_log *log = view->ui->raft_log;
    return log && log->wants_motion && !view->ui->moment.replay[0] &&
           (!view->is_past || llabs(view->model->now_ms - log->drawn_ms) < MOTION_KNOWN_MS);
}

int64_t ring_travel_ms(const struct model *model)
{
    if (model_supports(model, SYSTEM_SLOW_MOTION))
        return HIVE_SLOW_MESSAGE_MS * (int64_t)model->slow;
    return model_supports(model, SYSTEM_MOTION) ? RELAYED_TRAVEL_MS : 0;
}

/* Returns true if the message from queen `from` to queen `to` carries the entry of the write that is
 * shown. */
static bool has_entry(const struct view *view, const struct hive_sent_message *message, const char *from,
                      const char *to)
{
    const struct write_diagram *write = view->election.write;
    lanes_set sender = scene_lane(&write->lanes, from), receiver = scene_lane(&write->lanes, to);
    int64_t sent_us = message->time_us + (view->model->unix_ms - view->model->now_ms) * 1000;
    for (const struct write_step *step = write->steps; step < write->steps + write->count; step++)
        if (step->kind == WRITE_SEND && step->senders == sender && step->actors & receiver &&
            llabs(step->time_us - sent_us) < SAME_MESSAGE_US)
            return message->kind == HIVE_MESSAGE_ENTRIES;
    return false;
}

/* Adds the election timer of the queen `from`, and its messages that are in flight, to the ring. */
static void add_motion(struct ring *ring, const struct view *view, int from)
{
    const struct model *model = view->model;
    const struct raft_log_queen *queen = raft_log_find(view->ui->raft_log, model->nodes[from]->address);
    struct ring_node *node = &ring->nodes[from];
    int64_t travel_ms = ring_travel_ms(model), shown_ms = model->now_ms - MOTION_LATE_MS;
    if (!queen)
        return;
    bool leads = model->nodes[from]->health.raft_state == HIVE_RAFT_LEADER; /* it has no election timeout */
    node->has_timer = queen->timer_end_ms && !leads && model_supports(model, SYSTEM_SLOW_MOTION);
    node->timer_ms = queen->timer_end_ms > model->now_ms ? queen->timer_end_ms - model->now_ms : 0;
    node->timer_share = (double)node->timer_ms / (TIMEOUT_MS * (model->slow ? model->slow : 1));
    for (size_t i = 0; travel_ms && i < queen->motion.count; i++) {
        const struct hive_sent_message *message = &queen->motion.messages[i];
        double part = ((double)shown_ms - (double)message->time_us / 1000) / (double)travel_ms;
        for (int to = 0; part >= 0 && part < 1 && to < ring->count; to++) {
            bool is_lost = part > 0.5 && node->cuts & LANES_BIT(to);
            if (strcmp(model->nodes[to]->address, message->to) != 0)
                continue;
            struct message_look look = looks[message->kind];
            if (has_entry(view, message, node->name, ring->nodes[to].name))
                look = (struct message_look){view->election.write->text, STYLE_WARNING};
            add_message(ring, from, to, is_lost ? 0.5 : part, is_lost ? &lost : &look);
        }
    }
}

/* Sets the cut links, the vote, the received votes and the followers of the queen `at` from the model. */
static void add_relations(struct ring *ring, const struct model *model, int at)
{
    const struct node *queen = model->nodes[at];
    struct ring_node *node = &ring->nodes[at];
    bool is_up = queen->condition == CONDITION_UP,
         leads = is_up && queen->health.raft_state == HIVE_RAFT_LEADER;
    bool runs = is_up && queen->health.raft_state == HIVE_RAFT_CANDIDATE &&
                !hive_health_is_pre_voting(&queen->health);
    for (int i = 0; i < ring->count; i++) {
        const struct node *other = model->nodes[i];
        if (i != at && quorum_is_cut(queen, other))
            node->cuts |= LANES_BIT(i);
        if (is_up && strcmp(queen->health.voted_for, other->address) == 0)
            node->voted_for = ring->nodes[i].name;
        if (other->health.term != queen->health.term)
            continue;
        node->votes += (leads || runs) && strcmp(other->health.voted_for, queen->address) == 0;
        if (leads && other->condition == CONDITION_UP && strcmp(other->health.leader, queen->address) == 0)
            node->followers |= LANES_BIT(i);
    }
    if (leads && node->votes < ring->needed) /* some of its voters were never seen */
        node->votes = 0;
}

/* Marks the queens that have the write now, and those that know of its commit. Messages are drawn late, so
 * their effects must be, too. The diagram has no steps for a queen that catches up later, so the commit
 * indexes decide once the diagram has come to rest. */
static void show_present_holders(struct ring *ring, const struct view *view)
{
    const struct write_diagram *write = view->election.write;
    int64_t late_ms = ring_has_motion(view) && view->model->slow ? MOTION_LATE_MS : 0;
    int count = write->count;
    while (late_ms && count > 0 && write->steps[count - 1].time_us / 1000 > view->model->unix_ms - late_ms)
        count--;
    if (count > 0)
        show_holders(ring, write, &write->steps[count - 1]);
    int64_t settled_us = election_settled_us(view->model->unix_ms * 1000, view->model->slow);
    const struct write_step *last = count > 0 ? &write->steps[count - 1] : NULL;
    for (int i = 0; last && last->informed && last->time_us <= settled_us && i < ring->count; i++)
        if (!ring->nodes[i].is_down && view->model->nodes[i]->health.log_commit >= write->index)
            ring->nodes[i].has_entry = ring->nodes[i].has_commit = true;
    for (int i = 0; i < ring->message_count; i++)
        if (ring->messages[i].label == write->text)
            ring->nodes[ring->messages[i].to].has_entry = false;
}

void ring_of_present(struct ring *ring, const struct view *view)
{
    const struct model *model = view->model;
    ring->count = model->queen_count < LANES_MAX ? (int)model->queen_count : LANES_MAX;
    ring->voters = view->summary.queens;
    ring->needed = view->summary.needed;
    for (int i = 0; i < ring->count; i++) { /* messages are matched with the diagram by these names */
        last_election_name(model, model->nodes[i], ring->nodes[i].name);
        if (!summary_is_voter(&view->summary, model->nodes[i]))
            ring->without_vote |= LANES_BIT(i);
    }
    for (int i = 0; i < ring->count; i++) {
        const struct node *queen = model->nodes[i];
        struct ring_node *node = &ring->nodes[i];
        *node = (struct ring_node){.role = summary_state(&view->summary, queen),
                                   .style = view_style(queen),
                                   .is_down = queen->condition == CONDITION_DOWN};
        last_election_name(model, queen, node->name);
        connect_to_keys(node, view, i);
        add_relations(ring, model, i);
        if (queen->condition != CONDITION_UP) /* its delayed messages have not left its process */
            continue;
        node->term = queen->health.term;
        if (ring_has_motion(view))
            add_motion(ring, view, i);
    }
    show_present_holders(ring, view);
}

/* ---- a step of an election or a write ---- */

static void set_role(struct ring_node *node, const char *role, enum style style, uint64_t term)
{
    if (term != node->term)
        node->voted_for = NULL;
    if (style != STYLE_LEADER)
        node->votes = 0;
    node->role = role;
    node->style = style;
    node->term = term;
}

static void apply_to_actor(struct ring *ring, const struct election_step *step, struct ring_node *node)
{
    switch (step->kind) {
    case ELECTION_PRE_VOTE:
        set_role(node, "pre-vote", STYLE_WARNING, step->term - 1);
        break;
    case ELECTION_CANDIDATE:
        set_role(node, "CANDIDATE", STYLE_WARNING, step->term);
        node->votes = step->votes;
        node->voted_for = step->votes ? node->name : NULL;
        break;
    case ELECTION_VOTE:
        set_role(node, "follower", STYLE_NORMAL, step->term);
        node->voted_for = ring->nodes[step->candidate].name;
        break;
    case ELECTION_LEADER:
        set_role(node, "LEADER", STYLE_LEADER, step->term);
        break;
    case ELECTION_NOBODY_WON:
        set_role(node, "follower", STYLE_NORMAL, step->term);
        break;
    default:
        break;
    }
}

/* Applies a step of the election to the roles, terms and votes in the ring. The step's effects on the
 * receivers of its messages are applied only if `has_arrived` is true. */
static void apply_step(struct ring *ring, const struct election_step *step, bool has_arrived)
{
    for (int i = 0; i < ring->count; i++) {
        if (step->actors & LANES_BIT(i))
            apply_to_actor(ring, step, &ring->nodes[i]);
        if (has_arrived && step->kind == ELECTION_LEADER && step->reached & LANES_BIT(i)) {
            set_role(&ring->nodes[i], "follower", STYLE_NORMAL, step->term);
            ring->nodes[step->candidate].followers |= LANES_BIT(i);
        }
    }
    if (has_arrived && step->kind == ELECTION_VOTE && step->term == ring->nodes[step->candidate].term)
        ring->nodes[step->candidate].votes = step->votes;
}

/* Marks the cut links, and the queens that are down, paused or leaders, as `scene` describes them. */
static void apply_scene(struct ring *ring, const struct lanes_scene *scene)
{
    for (int i = 0; i < ring->count; i++) {
        struct ring_node *node = &ring->nodes[i];
        node->cuts = scene->cuts[i];
        node->is_down = scene->down & LANES_BIT(i);
        if (node->is_down)
            set_role(node, "DOWN", STYLE_BAD, 0);
        else if (scene->paused & LANES_BIT(i))
            set_role(node, "PAUSED", STYLE_PAUSED, 0);
        else if (scene->leaders & LANES_BIT(i))
            set_role(node, "LEADER", STYLE_LEADER, node->term);
    }
}

/* Initializes every node of the ring as a follower in `term`, with its name from the diagram. */
static void add_followers(struct ring *ring, const struct view *view, uint64_t term)
{
    for (int i = 0; i < ring->count; i++) {
        memcpy(ring->nodes[i].name, view->election.lanes->names[i], HIVE_NAME_BYTES);
        set_role(&ring->nodes[i], "follower", STYLE_NORMAL, term);
        int at = view_find_queen(view->model, ring->nodes[i].name);
        if (at >= 0)
            connect_to_keys(&ring->nodes[i], view, at);
    }
}

static void set_members(struct ring *ring, struct members members, const struct lanes *lanes)
{
    ring->voters = members.count;
    ring->needed = members.voters ? members_needed(members) : 0;
    ring->without_vote = lanes->without_vote;
}

static void add_arrows(struct ring *ring, lanes_set senders, lanes_set receivers, double part,
                       const struct message_look *look)
{
    for (int from = 0; from < ring->count; from++)
        for (int to = 0; to < ring->count; to++)
            if (senders & LANES_BIT(from) && receivers & LANES_BIT(to))
                add_message(ring, from, to, part, look);
}

void ring_of_step(struct ring *ring, const struct view *view)
{
    static const struct message_look *const step_looks[] = {
        [ELECTION_HANDOVER] = &handover,
        [ELECTION_PRE_VOTE] = &looks[HIVE_MESSAGE_PRE_VOTE],
        [ELECTION_WOULD_VOTE] = &looks[HIVE_MESSAGE_YES],
        [ELECTION_WOULD_REFUSE] = &looks[HIVE_MESSAGE_NO],
        [ELECTION_CANDIDATE] = &looks[HIVE_MESSAGE_VOTE],
        [ELECTION_VOTE] = &looks[HIVE_MESSAGE_YES],
        [ELECTION_REFUSAL] = &looks[HIVE_MESSAGE_NO],
        [ELECTION_LEADER] = &looks[HIVE_MESSAGE_HEARTBEAT]};
    const struct election_view *shown = &view->election;
    const struct election *election = shown->election;
    const struct election_step *last = &election->steps[shown->begun - 1];
    ring->count = election->lanes.count;
    set_members(ring, election->members, &election->lanes);
    add_followers(ring, view, election->lacks_votes ? 0 : election->term_before);
    for (const struct election_step *step = election->steps; step <= last; step++)
        apply_step(ring, step, step < last || shown->progress >= 1);
    apply_scene(ring, &last->scene);
    add_arrows(ring, last->actors, last->reached, shown->progress, step_looks[last->kind]);
}

/* The client has no place in the ring, so its messages appear only in the diagram. */
void ring_of_write_step(struct ring *ring, const struct view *view)
{
    const struct message_look step_looks[WRITE_STEP_KINDS] = {
        [WRITE_BEHIND] = {"reply", STYLE_HEADING},
        [WRITE_MISMATCH] = looks[HIVE_MESSAGE_NO],
        [WRITE_SEND] = {view->election.write->text, STYLE_WARNING},
        [WRITE_REPLACE] = looks[HIVE_MESSAGE_ENTRIES],
        [WRITE_COPY] = {"stored", STYLE_GOOD},
        [WRITE_CAUGHT_UP] = {"stored", STYLE_GOOD},
        [WRITE_LEARN] = {"committed", STYLE_LEADER}};
    const struct election_view *shown = &view->election;
    const struct write_diagram *write = shown->write;
    const struct write_step *last = &write->steps[shown->begun - 1];
    ring->count = write->lanes.count - write->lanes.has_client;
    set_members(ring, write->members, &write->lanes);
    add_followers(ring, view, 0);
    apply_scene(ring, &last->scene);
    bool is_under_way = last->senders && shown->progress < 1 && last > write->steps;
    show_holders(ring, write, is_under_way ? last - 1 : last);
    add_arrows(ring, last->senders, last->reached, shown->progress, &step_looks[last->kind]);
    add_arrows(ring, last->senders, last->silent, shown->progress / 2, &step_looks[last->kind]);
}
