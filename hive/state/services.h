/* What the state keeps for services besides their tasks: earlier descriptions (revisions.c), and where the
 * lasting data of their instances is (data.c). All pointers are valid until the next fsm_apply. */
#ifndef STATE_SERVICES_H
#define STATE_SERVICES_H

#include "state/state_machine.h"

#define FSM_REVISIONS 10

/* Fixed numbers: they are in dumps. */
enum fsm_revision_state {
    FSM_REVISION_NEW = 0,
    FSM_REVISION_GOOD = 1,   /* its instances have stayed up */
    FSM_REVISION_FAILED = 2, /* the leader has rolled it back */
    FSM_REVISION_UNDONE = 3, /* a user has rolled it back */
};

/* One description of a service. */
struct fsm_revision {
    uint32_t number;
    enum fsm_revision_state state;
    /* That of its instances; see struct fsm_task. */
    uint64_t changed_index;
    int64_t created_at_ms;
    /* `detail`: why it has failed. */
    struct fsm_bytes kind, spec, detail;
};

/* Oldest first. The present one and the last good one are always among them. */
struct fsm_revisions {
    struct fsm_revision items[FSM_REVISIONS];
    size_t count;
};

void fsm_revisions_of(const struct fsm_task *service, struct fsm_revisions *revisions);

/* Its last change has repeated the description that it had. */
bool fsm_service_is_restarted(const struct fsm_task *service);

#define FSM_DATA_NAME_BYTES (HIVE_NAME_BYTES + 12)
#define FSM_DIRECTORY_BYTES (FSM_DATA_NAME_BYTES + 21)
#define FSM_STORE_BYTES     33
#define FSM_DATA_MOST       65536

/* A lasting directory. It outlives its service, and the next service with that name gets it. */
struct fsm_data {
    char name[FSM_DATA_NAME_BYTES];
    /* On the drone: the name and the number of its first instance, so that abandoned data never comes
     * back. */
    char directory[FSM_DIRECTORY_BYTES];
    /* The identity of the drone's data directory, which stays the same if its address or name changes. */
    char store[FSM_STORE_BYTES];
    /* The drone and the instance of the last assignment. */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES];
    uint64_t task;
    /* A user has deleted it, and its drone has not confirmed that yet. */
    bool is_deleting;
};

/* "SERVICE.SLOT", for an instance that has a slot. */
void fsm_data_name(const struct fsm_task *instance, char name[FSM_DATA_NAME_BYTES]);
/* NULL: there is none. */
const struct fsm_data *fsm_data_find(const struct fsm *fsm, const char *name);
/* The same for an instance. It has none before the first assignment for its slot. */
const struct fsm_data *fsm_data_of(const struct fsm *fsm, const struct fsm_task *instance);
/* The next one in byte order of the names; "": the first. */
const struct fsm_data *fsm_data_after(const struct fsm *fsm, const char *name);
/* One that is to be deleted from this store, or NULL. */
const struct fsm_data *fsm_data_to_delete(const struct fsm *fsm, const char *store);
/* True if no instance can get it now: another one has not ended, or it is being deleted. */
bool fsm_data_is_busy(const struct fsm *fsm, const struct fsm_data *data);

#endif
