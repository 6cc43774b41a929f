/* The bootstrap of the cluster and changes of its members, as queen/bootstrap.c and an operator do them. Also
 * decides which disks may be wiped: a cluster that has lost the disks of most voters cannot recover, which is
 * not a bug. */
#include "sim/members.h"

#include "hive/memory.h"
#include "queen/bootstrap.h"
#include "sim/checks.h"
#include "sim/network.h"
#include "sim/trace.h"

#define CHECK_US (250 * MS)

/* A configuration that a node uses or has used. */
struct known_configuration {
    raft_index index;
    size_t count;
    struct {
        raft_id id;
        bool is_voter;
    } members[2 * SIM_NODES];
};

/* ---- which disks may be lost ---- */

static bool is_same(const struct known_configuration *one, const struct known_configuration *other)
{
    if (one->index != other->index || one->count != other->count)
        return false;
    for (size_t i = 0; i < one->count; i++) {
        if (one->members[i].id != other->members[i].id ||
            one->members[i].is_voter != other->members[i].is_voter)
            return false;
    }
    return true;
}

static void summarize(const struct raft_configuration *configuration, struct known_configuration *known)
{
    *known = (struct known_configuration){.index = configuration->index};
    for (size_t i = 0; i < configuration->count && i < 2 * SIM_NODES; i++) {
        known->members[i].id = configuration->members[i].id;
        known->members[i].is_voter = configuration->members[i].kind == RAFT_MEMBER_VOTER;
        known->count++;
    }
}

static void record(struct world *world, const struct known_configuration *known)
{
    for (size_t i = 0; i < world->known_count; i++) {
        if (is_same(&world->known[i], known))
            return;
    }
    if (world->known_count == world->known_capacity) {
        world->known_capacity = world->known_capacity ? world->known_capacity * 2 : 16;
        world->known = hive_realloc(world->known, world->known_capacity, sizeof *world->known);
    }
    world->known[world->known_count++] = *known;
}

void members_record(struct world *world, const struct raft_configuration *configuration)
{
    struct known_configuration known;
    summarize(configuration, &known);
    record(world, &known);
}

/* There are more voters with their disk than members without. Then the voters are a majority even if all of
 * the others become voters. The nodes with a bit in `lost_nodes` count as members without a disk. */
static bool keeps_majority(struct world *world, const struct known_configuration *known, unsigned lost_nodes)
{
    size_t alive = 0, gone = 0;
    for (size_t i = 0; i < known->count; i++) {
        raft_id id = known->members[i].id;
        bool is_gone = world_is_wiped(world, id) || (lost_nodes >> world_node_of(world, id)->number & 1);
        gone += is_gone;
        alive += !is_gone && known->members[i].is_voter;
    }
    return alive > gone;
}

bool members_can_lose(struct world *world, raft_id dead)
{
    return members_have_majority_without(world, 1U << world_node_of(world, dead)->number);
}

bool members_have_majority_without(struct world *world, unsigned lost_nodes)
{
    raft_index in_force = checks_configuration_index(world);
    for (size_t i = 0; i < world->known_count; i++) {
        if (world->known[i].index >= in_force && !keeps_majority(world, &world->known[i], lost_nodes))
            return false;
    }
    return world->known_count > 0;
}

/* ---- changes ---- */

struct change_call {
    struct world *world;
    unsigned node;
    enum members_request request;
    unsigned target;
    raft_id target_id;
};

static void on_changed(const struct queen_answer *answer, void *context)
{
    struct change_call *call = context;
    struct coverage *coverage = &call->world->coverage;
    static const char *const outcomes[] = {
        [QUEEN_DONE] = "done",           [QUEEN_NOT_LEADER] = "not the leader",
        [QUEEN_DISCARDED] = "discarded", [QUEEN_UNKNOWN] = "unknown",
        [QUEEN_BUSY] = "busy",           [QUEEN_STOPPING] = "stopping",
        [QUEEN_TOO_OLD] = "too old",     [QUEEN_REFUSED] = "refused",
    };
    static const char *const requests[] = {
        [MEMBERS_ADD] = "add",
        [MEMBERS_PROMOTE] = "promote",
        [MEMBERS_REMOVE] = "remove",
        [MEMBERS_TRANSFER] = "transfer leadership to",
    };
    if (call->request == MEMBERS_TRANSFER)
        coverage->counts[answer->outcome == QUEEN_DONE ? COVER_TRANSFERS : COVER_TRANSFERS_FAILED]++;
    if (call->request == MEMBERS_ADD && answer->outcome == QUEEN_DONE)
        coverage->counts[COVER_JOINS]++;
    trace_event(call->world, &call->world->nodes[call->node], "%s %s: %s", requests[call->request],
                call->world->nodes[call->target].address, outcomes[answer->outcome]);
    free(call);
}

/* Would the cluster keep a majority after this removal? If so, no disk may be lost until then that would be
 * needed. */
static bool may_remove(struct world *world, const struct raft *raft, raft_id id)
{
    struct known_configuration known, after;
    summarize(raft_configuration(raft), &known);
    after = (struct known_configuration){.index = known.index + 1};
    for (size_t i = 0; i < known.count; i++) {
        if (known.members[i].id != id)
            after.members[after.count++] = known.members[i];
    }
    if (!keeps_majority(world, &after, 0))
        return false;
    record(world, &after);
    return true;
}

static void change(struct node *node, struct change_call *call, enum raft_change_type type)
{
    const struct node *target = &node->world->nodes[call->target];
    struct raft_change change = {.type = type};
    change.member.id = target->id;
    change.member.kind = target->is_learner ? RAFT_MEMBER_LEARNER : RAFT_MEMBER_JOINING;
    snprintf(change.member.address, sizeof change.member.address, "%s", target->address);
    queen_change(node->queen, &change, on_changed, call);
}

static void arrive(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    struct node *node = &world->nodes[number];
    struct change_call *call = (struct change_call *)hive_memdup(argument, sizeof *call);
    free(argument);
    const struct node *target = &world->nodes[call->target];
    const struct raft *raft = node->state == NODE_UP ? replica_raft(node->replica) : NULL;
    bool is_possible =
        raft && (call->request == MEMBERS_TRANSFER || (target->id && target->id == call->target_id));
    if (is_possible && call->request == MEMBERS_REMOVE)
        is_possible = may_remove(world, raft, target->id);
    if (!is_possible) {
        free(call);
        return;
    }
    call->node = number;
    switch (call->request) {
    case MEMBERS_ADD:
        change(node, call, RAFT_CHANGE_ADD);
        break;
    case MEMBERS_PROMOTE:
        change(node, call, RAFT_CHANGE_PROMOTE);
        break;
    case MEMBERS_REMOVE:
        change(node, call, RAFT_CHANGE_REMOVE);
        break;
    case MEMBERS_TRANSFER:
        queen_transfer(node->queen, target->number ? target->id : 0, on_changed, call);
        break;
    }
    loop_continue(node);
}

/* The leader according to a random node that is up. */
static struct node *find_leader(struct world *world)
{
    unsigned first = (unsigned)sim_random_below(&world->member_random, SIM_NODES);
    for (unsigned i = 0; i < SIM_NODES; i++) {
        struct node *node = &world->nodes[(first + i) % SIM_NODES + 1];
        raft_id leader =
            node->state == NODE_UP && !node->is_paused ? raft_leader(replica_raft(node->replica)) : 0;
        if (leader)
            return world_node_of(world, leader);
    }
    return NULL;
}

void members_request_change(struct world *world, enum members_request request, struct node *target)
{
    struct node *leader = find_leader(world);
    if (!leader || (target && !target->is_paused && !network_passes(world, target->number, leader->number)))
        return;
    struct change_call *call = hive_malloc(sizeof *call);
    *call = (struct change_call){.world = world,
                                 .request = request,
                                 .target = target ? target->number : 0,
                                 .target_id = target ? target->id : 0};
    struct sim_event event = {
        .at_us = world->now_us + network_delay_us(world),
        .run = arrive,
        .argument = call,
        .node = leader->number,
        .owns_argument = true,
    };
    sim_events_add(&world->events, &event);
}

/* ---- bootstrap and join ---- */

/* The bootstrap configuration is known when all first members have started once. */
static bool all_founders_have_started(struct world *world)
{
    if (world->bootstrap.count > 0)
        return true;
    for (unsigned i = 1; i <= world->config.founders; i++) {
        if (world->nodes[i].id == 0)
            return false;
    }
    for (unsigned i = 1; i <= world->config.founders; i++) {
        struct raft_member *member = &world->bootstrap.members[world->bootstrap.count++];
        member->id = world->nodes[i].id;
        member->kind = RAFT_MEMBER_VOTER;
        memcpy(member->address, world->nodes[i].address, sizeof member->address);
    }
    members_record(world, &world->bootstrap);
    return true;
}

static void bootstrap_node(struct node *node)
{
    struct world *world = node->world;
    struct hive_error error = {0};
    if (raft_configuration(replica_raft(node->replica))->count > 0) {
        node->has_bootstrap = true; /* the log already has the members */
        return;
    }
    int code = queen_found(node->queen, &world->bootstrap, &error);
    if (code == -EEXIST)
        return; /* the leader has sent a snapshot, which is on disk but not installed yet */
    if (code) {
        if (!node->disk->is_dead && node->disk->failures == node->seen_failures)
            world_fail(world, "%s cannot store the bootstrap configuration: %s", node->address,
                       error.message);
        return;
    }
    node->has_bootstrap = true;
}

/* True only if the change is committed: an uncommitted one may be rolled back, and then the node must ask
 * again. */
static bool is_member(const struct node *node)
{
    const struct raft *raft = replica_raft(node->replica);
    const struct raft_configuration *members = raft_configuration(raft);
    return raft_configuration_find(members, node->id) && members->index <= raft_commit_index(raft);
}

static void schedule_check(struct node *node);

/* Bootstraps the cluster together with the other first members, or asks to be added to it. */
static void check(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    (void)argument;
    struct node *node = &world->nodes[number];
    if (node == world->stopping)
        return; /* bootstrap_stop was called */
    schedule_check(node);
    bool is_known = all_founders_have_started(world);
    if (is_known && !node->has_bootstrap && raft_configuration_find(&world->bootstrap, node->id)) {
        bootstrap_node(node);
        loop_continue(node);
    } else if (is_known && node->wants_to_join && !is_member(node)) {
        members_request_change(world, MEMBERS_ADD, node);
    }
}

static void schedule_check(struct node *node)
{
    struct world *world = node->world;
    struct sim_event event = {
        .at_us = world->now_us + sim_random_between(&world->member_random, 1, CHECK_US),
        .run = check,
        .process = node->process,
        .node = node->number,
    };
    sim_events_add(&world->events, &event);
}

/* ---- queen/bootstrap.h ---- */

struct bootstrap *bootstrap_start(const struct bootstrap_config *config)
{
    schedule_check(config->loop->data);
    return NULL;
}

bool bootstrap_allow_forming(struct bootstrap *bootstrap)
{
    (void)bootstrap;
    return false; /* the simulator decides which queens form the group */
}

void bootstrap_stop(struct bootstrap *bootstrap)
{
    (void)bootstrap; /* its event is dropped when the process has ended */
}

void bootstrap_destroy(struct bootstrap *bootstrap)
{
    (void)bootstrap;
}

const char *bootstrap_reason(const struct bootstrap *bootstrap)
{
    (void)bootstrap;
    return "";
}
