/* Tracks what is known about the replicas, and presents it in the health and motion documents of a queen. */
#include <string.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "replicas/network_private.h"

int64_t network_unix_ms(const struct network *network)
{
    return hive_clock_unix_ms() + network->shift_ms;
}

const char *copy_address(const struct copy *copy)
{
    char *const *addresses = copy->network->config.addresses;
    return addresses ? addresses[copy->number] : copy->name;
}

static void write_address(const struct network *network, int replica, char address[HIVE_ADDRESS_BYTES])
{
    snprintf(address, HIVE_ADDRESS_BYTES, "%s", replica < 0 ? "" : copy_address(&network->copies[replica]));
}

static void observe_leader(struct network *network, int leader, uint64_t term)
{
    size_t at = term % LEADER_TERMS;
    if (network->leaders[at].term == term && network->leaders[at].leader != leader && !network->shared_term) {
        network->shared_term = term;
        network->shared_by[0] = network->leaders[at].leader;
        network->shared_by[1] = leader;
    }
    network->leaders[at].term = term;
    network->leaders[at].leader = leader;
}

void observe_role(struct copy *copy)
{
    const struct hints *hints = &copy->hints;
    size_t count = copy->transition_count;
    struct hive_transition *all = copy->transitions;
    if (count > 0 && all[count - 1].state == hints->role && all[count - 1].term == hints->term)
        return;
    if (count == HIVE_TRANSITIONS)
        memmove(all, all + 1, --count * sizeof *all);
    all[count] = (struct hive_transition){
        .time_ms = network_unix_ms(copy->network), .term = hints->term, .state = hints->role};
    copy->transition_count = count + 1;
    record_health(copy);
    if (hints->role == HIVE_RAFT_LEADER)
        observe_leader(copy->network, copy->number, hints->term);
}

void observe_sent(struct copy *copy, int to, const struct clue *clue)
{
    struct hive_sent_message *message = &copy->motion[copy->sent++ % HIVE_MOTION_MESSAGES];
    message->time_us = hive_clock_monotonic_us();
    message->kind = clue->kind;
    hints_exchanged(&copy->hints, to, true, copy->network->config.count, message->time_us / 1000);
    write_address(copy->network, to, message->to);
    if (clue_is_append(clue))
        copy->heartbeat_ms = network_unix_ms(copy->network);
}

struct network_replica network_replica(const struct network *network, int replica)
{
    const struct copy *copy = &network->copies[replica];
    return (struct network_replica){.is_running = copy->is_running,
                                    .is_ready = copy->is_ready,
                                    .was_ready = copy->was_ready,
                                    .quote = copy->quote,
                                    .stray = copy->stray,
                                    .role = copy->hints.role,
                                    .term = copy->hints.term,
                                    .leader = copy->hints.leader,
                                    .applied = copy->hints.applied,
                                    .sent = copy->sent,
                                    .invalid = copy->invalid,
                                    .overflowed = copy->overflowed,
                                    .problem = copy->problem.message,
                                    .output = copy->tail.size ? copy->tail.data : ""};
}

void network_take_leader(struct network *network, int replica, int leader)
{
    hints_take_leader(&network->copies[replica].hints, leader);
    observe_role(&network->copies[replica]);
}

uint64_t network_two_leaders(const struct network *network, int leaders[2])
{
    memcpy(leaders, network->shared_by, sizeof network->shared_by);
    return network->shared_term;
}

static void add_peer(const struct copy *copy, int other, struct hive_health *health)
{
    const struct network_link *link = &copy->links[other];
    struct hive_peer_health *peer = &health->peers[health->peer_count++];
    *peer = (struct hive_peer_health){.kind = "voter"};
    write_address(copy->network, other, peer->address);
    if (!link->is_cut && !link->delay_ms && link->loss_percent <= 0)
        return;
    struct hive_fault *fault = &health->faults[health->fault_count++];
    *fault = (struct hive_fault){"", link->is_cut, link->delay_ms, link->jitter_ms, link->loss_percent};
    write_address(copy->network, other, fault->to);
}

void network_health(const struct network *network, int replica, struct hive_health *health)
{
    const struct copy *copy = &network->copies[replica];
    const struct protocol *protocol = network->config.protocol;
    size_t count = (size_t)network->config.count;
    int64_t now_ms = network_unix_ms(network);
    *health = (struct hive_health){
        .ready = copy->is_ready,
        .can_fault = true,
        .faults = hive_calloc(count, sizeof *health->faults),
        .peers = hive_calloc(count, sizeof *health->peers),
        .pid = copy->guard.pid,
        .started_at = copy->guard.started_at,
        .uptime_ms = now_ms > copy->started_ms ? now_ms - copy->started_ms : 0,
        .now_ms = now_ms,
        .raft_state = copy->hints.role,
        .term = copy->hints.term,
        .standing = "voter",
        .last_heartbeat_ms = copy->heartbeat_ms,
        .log_group = "0000000000000001", /* only leaders of one group are compared */
        .log_last = copy->hints.last,
        .log_commit = copy->hints.commit,
        .log_applied = copy->hints.applied,
        .transitions = (void *)hive_memdup(copy->transitions, sizeof copy->transitions),
        .transition_count = copy->transition_count,
        .warnings = hive_calloc(1, sizeof *health->warnings),
        .warning_count = copy->invalid > 0,
    };
    protocol_write_id(protocol, replica, network->config.count, health->id);
    write_address(network, replica, health->address);
    write_address(network, copy->hints.leader, health->leader);
    if (!copy->is_ready)
        snprintf(health->reason, sizeof health->reason, "it has not sent \"%s\" (--protocol %s)",
                 protocol->hello, protocol->name);
    snprintf(health->warnings->type, sizeof health->warnings->type, "invalid-message");
    snprintf(health->warnings->detail, sizeof health->warnings->detail, "invalid message: %.150s",
             copy->problem.message);
    for (int i = 0; i < network->config.count; i++)
        if (i != replica)
            add_peer(copy, i, health);
}

void network_motion(const struct network *network, int replica, struct hive_motion *motion)
{
    const struct copy *copy = &network->copies[replica];
    *motion = (struct hive_motion){.now_us = hive_clock_monotonic_us(),
                                   .messages = hive_calloc(HIVE_MOTION_MESSAGES, sizeof *motion->messages)};
    write_address(network, replica, motion->address);
    for (int64_t i = copy->sent - HIVE_MOTION_MESSAGES; i < copy->sent; i++)
        if (i >= 0)
            motion->messages[motion->count++] = copy->motion[i % HIVE_MOTION_MESSAGES];
}
