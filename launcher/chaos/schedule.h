/* Makes the plan of random faults for one cluster. */
#ifndef CHAOS_SCHEDULE_H
#define CHAOS_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/faults.h"
#include "chaos/plan.h"

#define CHAOS_SEED_MAX (INT64_C(1) << 53) /* the largest number that JSON keeps exactly */

/* The options of the command line that choose the faults. */
struct chaos_choice {
    int64_t for_ms, every_ms;
    int64_t seed;              /* -1 for a random seed */
    struct hive_strings kinds; /* names that chaos_kinds_parse accepts; empty for all kinds */
    bool is_harsh;
    enum chaos_start start;
    int64_t first_fault_ms; /* only for CHAOS_START_CHOSEN */
};

struct chaos_schedule {
    const struct hive_cluster_file *cluster_file;
    struct chaos_settings settings;
    struct chaos_plan plan;
    char (*names)[HIVE_NAME_BYTES]; /* the names of the queens; owned */
};

/* Plans the faults that `choice` asks for in this cluster. Returns 0, or -EINVAL and a message if the cluster
 * cannot have these faults. Call chaos_schedule_finish in both cases. */
int chaos_schedule_init(struct chaos_schedule *schedule, const struct hive_cluster_file *cluster_file,
                        const struct chaos_choice *choice, struct hive_error *error);
void chaos_schedule_finish(struct chaos_schedule *schedule);

/* Creates an injector for the cluster and the queens of this schedule. The caller sets the observer, the time
 * and the callbacks in `config`. */
struct injector *chaos_schedule_injector(const struct chaos_schedule *schedule,
                                         struct injector_config config);

#endif
