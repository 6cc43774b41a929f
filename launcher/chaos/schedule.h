/* The plan of faults for one cluster. */
#ifndef CHAOS_SCHEDULE_H
#define CHAOS_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/faults.h"
#include "chaos/plan.h"

#define CHAOS_SEED_MAX (INT64_C(1) << 53) /* the largest number that JSON keeps exactly */

/* From the command line. */
struct chaos_choice {
    int64_t for_ms, every_ms;
    int64_t seed;              /* -1: random */
    struct hive_strings kinds; /* accepted by chaos_kinds_parse; empty: all */
    bool is_harsh;
};

struct chaos_schedule {
    const struct hive_cluster_file *cluster_file;
    struct chaos_settings settings;
    struct chaos_plan plan;
    char (*names)[HIVE_NAME_BYTES]; /* owned; of the queens */
};

/* -EINVAL and a message if the cluster cannot have these faults. Call chaos_schedule_finish in every case. */
int chaos_schedule_init(struct chaos_schedule *schedule, const struct hive_cluster_file *cluster_file,
                        const struct chaos_choice *choice, struct hive_error *error);
void chaos_schedule_finish(struct chaos_schedule *schedule);

/* injector_create for this schedule; the arguments are those of struct injector_config. */
struct injector *chaos_schedule_injector(const struct chaos_schedule *schedule, struct observer *observer,
                                         int64_t began_ms, void (*report)(void *context, const char *text),
                                         void *context);

#endif
