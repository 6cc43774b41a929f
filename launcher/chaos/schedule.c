/* The plan leaves out the kinds of faults that the cluster cannot have, or that would cost it the
 * majority. */
#include "chaos/schedule.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "hive/random.h"
#include "systems/system.h"

#define ALL_KINDS  ((1U << CHAOS_KINDS) - 1)
#define LINK_KINDS (1U << CHAOS_CUT | 1U << CHAOS_DELAY | 1U << CHAOS_LOSE)

/* The kinds of faults that take no queen away from the majority. */
#define FREE_KINDS (1U << CHAOS_DELAY | 1U << CHAOS_LOSE | 1U << CHAOS_TRANSFER)

#define SEED_DRAWS 300 /* with the defaults, about one seed in twenty is suitable */

static void find_queens(struct chaos_schedule *schedule)
{
    const struct hive_cluster_file *cluster_file = schedule->cluster_file;
    schedule->names = hive_calloc(cluster_file->node_count + 1, sizeof *schedule->names);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        if (node->role != HIVE_ROLE_QUEEN)
            continue;
        if (node->state != HIVE_NODE_RUNNING)
            schedule->settings.down |= UINT64_C(1) << schedule->settings.queens;
        memcpy(schedule->names[schedule->settings.queens++], node->name, sizeof *schedule->names);
    }
}

/* Makes the plan from a random seed. Seeds whose plans do not test reads are passed over, which leaves the
 * plan of each seed as it is. */
static void choose_seed(struct chaos_schedule *schedule)
{
    for (int i = 0; i < SEED_DRAWS; i++) {
        chaos_plan_finish(&schedule->plan);
        schedule->settings.seed = hive_random_below(UINT32_MAX);
        chaos_plan_make(&schedule->plan, &schedule->settings);
        if (chaos_plan_tests_reads(&schedule->plan, &schedule->settings))
            return;
    }
}

int chaos_schedule_init(struct chaos_schedule *schedule, const struct hive_cluster_file *cluster_file,
                        const struct chaos_choice *choice, struct hive_error *error)
{
    *schedule = (struct chaos_schedule){.cluster_file = cluster_file};
    struct chaos_settings *settings = &schedule->settings;
    unsigned kinds = ALL_KINDS;
    if (choice->kinds.count)
        chaos_kinds_parse(&choice->kinds, &kinds, NULL);
    find_queens(schedule);
    settings->for_ms = choice->for_ms;
    settings->every_ms = choice->every_ms;
    settings->is_harsh = choice->is_harsh;
    settings->start = choice->start;
    settings->first_fault_ms = choice->first_fault_ms;
    if (!cluster_file->can_fault && choice->kinds.count && kinds & LINK_KINDS)
        return hive_error_set(
            error, -EINVAL, "cluster %s was started with --no-faults: cut, delay and lose are not available",
            cluster_file->name);
    if (!cluster_file->can_fault)
        kinds &= ~LINK_KINDS;
    const struct hive_system *sys = hive_system_of(cluster_file);
    if (!hive_system_has(sys, SYSTEM_MEMBERSHIP) && !choice->kinds.count)
        kinds &= ~(1U << CHAOS_WIPE | 1U << CHAOS_TRANSFER);
    size_t up = settings->queens - (size_t)__builtin_popcountll(settings->down);
    if (chaos_plan_spare(settings) <= settings->queens - up)
        kinds &= FREE_KINDS;
    if (settings->queens < 2)
        kinds &= ~(FREE_KINDS | LINK_KINDS);
    if (!kinds && settings->queens < 2 && choice->is_harsh)
        return hive_error_set(error, -EINVAL, "these faults need a second %s: run 'launcher add %s'",
                              sys->member, sys->member);
    if (!kinds)
        return hive_error_set(
            error, -EINVAL,
            "%zu of %zu %ss are up: no such fault would leave a majority. Start those that are "
            "down, add others with 'launcher add %s', or use --harsh to inject them anyway",
            up, settings->queens, sys->member, sys->member);
    settings->kinds = kinds;
    if (choice->seed < 0) {
        choose_seed(schedule);
    } else {
        settings->seed = (uint64_t)choice->seed;
        chaos_plan_make(&schedule->plan, settings);
    }
    return 0;
}

void chaos_schedule_finish(struct chaos_schedule *schedule)
{
    chaos_plan_finish(&schedule->plan);
    free(schedule->names);
}

struct injector *chaos_schedule_injector(const struct chaos_schedule *schedule, struct injector_config config)
{
    config.cluster_file = schedule->cluster_file;
    config.names = schedule->names;
    config.queens = schedule->settings.queens;
    config.spare = chaos_plan_spare(&schedule->settings);
    config.down = schedule->settings.down;
    return injector_create(&config);
}
