/* Each lasting fault belongs to a queen: it hits the queen's process, its disk, or some of its links. So the
 * queens without a fault have healthy links among themselves. */
#include "sim/lasting.h"

#include <inttypes.h>
#include <sys/param.h>

#include "sim/members.h"
#include "sim/trace.h"

/* Returns a delay from a random range, so that short and long delays are about equally frequent. */
static int64_t draw_delay_us(const struct world *world, struct sim_random *random)
{
    static const int64_t percents[] = {1, 25, 50, 100, 200, 400, 800, 2000}; /* of the election timeout */
    size_t range = sim_random_below(random, sizeof percents / sizeof *percents - 1);
    int64_t percent = sim_random_between(random, percents[range], percents[range + 1]);
    return world->config.raft.election_timeout_min_ms * MS * percent / 100;
}

/* Delays the packets in one direction of a link, or cuts that direction if `delay_us` is 0. */
static void impair_link(struct node *from, const struct node *to, int64_t delay_us)
{
    struct world *world = from->world;
    if (delay_us > 0) {
        int64_t *link_us = &world->lasting_delay_us[from->number][to->number];
        *link_us = MAX(*link_us, delay_us);
        trace_event(world, from, "lasting delay of %" PRId64 " ms to %s", *link_us / MS, to->address);
    } else {
        world->cut[from->number][to->number]++;
        trace_event(world, from, "lasting cut to %s", to->address);
    }
}

/* Applies impair_link to all or some links of the node, in one or both directions. */
static void impair_links(struct node *node, struct sim_random *random, int64_t delay_us)
{
    enum { ONLY_OUT, ONLY_IN, CHOICES = 4 };
    uint64_t direction = sim_random_below(random, CHOICES);
    unsigned per_mille = sim_random_chance(random, 500) ? 1000 : 500;
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        struct node *other = &node->world->nodes[i];
        if (other == node || other->state == NODE_ABSENT || !sim_random_chance(random, per_mille))
            continue;
        if (direction != ONLY_IN)
            impair_link(node, other, delay_us);
        if (direction != ONLY_OUT)
            impair_link(other, node, delay_us);
    }
}

static void add_fault(struct node *node, struct sim_random *random)
{
    struct world *world = node->world;
    uint64_t percent = sim_random_below(random, 100);
    if (percent < 50) {
        impair_links(node, random, draw_delay_us(world, random));
    } else if (percent < 75) {
        impair_links(node, random, 0);
    } else if (percent < 90) {
        int64_t delay_us = draw_delay_us(world, random);
        node->lasting_disk_us = MAX(node->lasting_disk_us, delay_us);
        trace_event(world, node, "lasting delay of %" PRId64 " ms on its disk", node->lasting_disk_us / MS);
    } else {
        trace_event(world, node, "lasting crash");
        node->stays_down = true;
        node_crash(node, sim_random_chance(random, 500) ? CRASH_POWER : CRASH_PROCESS);
    }
}

void lasting_faults_add(struct world *world, struct sim_random *random, bool spares_majority)
{
    unsigned first = (unsigned)sim_random_below(random, SIM_NODES);
    for (unsigned i = 0; i < SIM_NODES; i++) {
        struct node *node = &world->nodes[(first + i) % SIM_NODES + 1];
        unsigned faulty_nodes = world->faulty_nodes | 1U << node->number;
        if (node->state == NODE_ABSENT || !sim_random_chance(random, spares_majority ? 800 : 300))
            continue;
        if (spares_majority && !members_have_majority_without(world, faulty_nodes))
            continue;
        world->faulty_nodes = faulty_nodes;
        do
            add_fault(node, random);
        while (sim_random_chance(random, 350));
    }
}
