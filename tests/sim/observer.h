/* Calls between the parts of a queen that the simulator observes, or gives its own arguments: the linker
 * replaces NAME by __wrap_NAME, and __real_NAME by NAME (SIM_WRAPPED in the Makefile). */
#ifndef SIM_OBSERVER_H
#define SIM_OBSERVER_H

#include "hive/log.h"
#include "io/snapshots.h"
#include "replica/replica.h"
#include "store/store.h"

struct node;

/* Runs the checks of the last step of the Raft core, unless they have run. */
void observer_check(struct node *node);

#define OBSERVE(type, name, ...)                                                                             \
    type __real_##name(__VA_ARGS__);                                                                         \
    type __wrap_##name(__VA_ARGS__)

OBSERVE(int64_t, hive_clock_monotonic_ms, void);
OBSERVE(int64_t, hive_clock_boot_ms, void);
OBSERVE(int64_t, hive_clock_offset_ms, void);
OBSERVE(int64_t, hive_clock_monotonic_us, void);
OBSERVE(void, hive_log_write, enum hive_log_level level, const char *event,
        const struct hive_log_field *fields, int count);
OBSERVE(int, store_open, const struct store_config *config, struct store **store,
        struct store_recovery *recovery, struct hive_error *error);
OBSERVE(int64_t, store_free_bytes, const struct store *store, bool *is_nearly_full);
OBSERVE(struct replica *, replica_create, const struct replica_config *config,
        const struct raft_recovered *recovered, struct fsm *fsm, int64_t now_ms);
OBSERVE(void, raft_step, struct raft *raft, const struct raft_event *event, struct raft_update *update);
OBSERVE(bool, replica_snapshot_more, struct replica *replica, int64_t now_ms, size_t bytes);
OBSERVE(void, replica_snapshot_failed, struct replica *replica, int64_t now_ms);
OBSERVE(bool, snapshots_have_room, const struct snapshots *snapshots);

#endif
