/* What the state keeps for services besides their tasks: earlier descriptions (revisions.c), and where the
 * lasting data of their instances is (data.c). All pointers are valid until the next fsm_apply. */
#ifndef STATE_SERVICES_H
#define STATE_SERVICES_H

#include "state/tasks.h"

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

/* ---- names ---- */

/* "APPLICATION/NAME" */
#define FSM_FULL_NAME_BYTES (2 * HIVE_NAME_BYTES + 12)

/* True if `word` is the name, alone or after its application: "web", "shop/web", or without one, "/web". */
bool fsm_name_matches(const char *word, const char *application, const char *name);

/* The name of a task, with its application if a service or schedule of another one has it, too. */
void fsm_task_label(const struct fsm *fsm, const struct fsm_task *task, char label[FSM_FULL_NAME_BYTES]);

/* ---- data ---- */

#define FSM_DATA_NAME_BYTES (HIVE_NAME_BYTES + 12)
#define FSM_DIRECTORY_BYTES (FSM_DATA_NAME_BYTES + 21)
#define FSM_STORE_BYTES     33
#define FSM_DATA_MOST       65536
#define FSM_HOLD_MOST_MS    600000
/* Owns data of format 4 whose tasks were forgotten before the upgrade. No application can have this name. */
#define FSM_UNKNOWN_APPLICATION "?"
/* For FSM_DATA_ABANDON: all data that the state has no record of, and no drone reports. */
#define FSM_UNRECORDED_DATA "?/?"

/* What is expected beside the files. Fixed numbers: they are in dumps. */
enum fsm_data_phase {
    FSM_DATA_IS_UNMARKED = 0, /* nothing: it is from format 4, or its drone cannot mark data */
    FSM_DATA_IS_NEW = 1,      /* no program has had it, so the directory may be created */
    FSM_DATA_IS_ADOPTED = 2,  /* anything: a user has chosen this directory */
    FSM_DATA_IS_MARKED = 3,   /* the owner, and at least `generation` */
    FSM_DATA_IS_GIVEN_UP = 4, /* it was deleted or abandoned. Only fsm_data_was_given_up finds such a row */
};

struct fsm_data_owner {
    /* Empty: none. */
    char application[HIVE_NAME_BYTES];
    /* "SERVICE.SLOT" */
    char name[FSM_DATA_NAME_BYTES];
};

/* A lasting directory. It outlives its service, and the next one with that application and name gets it. */
struct fsm_data {
    struct fsm_data_owner owner;
    /* On the drone: the name and a unique suffix, so that abandoned data never comes back. */
    char directory[FSM_DIRECTORY_BYTES];
    /* The identity of the drone's data directory, which stays the same if its address or name changes. */
    char store[FSM_STORE_BYTES];
    /* The drone of the last assignment or adoption, and the task of the last assignment (0: none). */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES];
    uint64_t task;
    /* A user has deleted it, and its drone has not confirmed that yet. */
    bool is_deleting;

    /* ---- from format 5 on ---- */

    enum fsm_data_phase phase;
    /* Each assignment or adoption issues a greater number, for `drone` alone. It becomes the generation once
     * that drone has it on disk, and only then does a program start. So all other copies have a lower one. */
    uint64_t generation, issued;
    /* The log index at which it began empty; 0: it is older than format 5, or came from elsewhere. From
     * format 6 on, a row that was given up has the index of that. */
    uint64_t created_index;
    /* No task is assigned to it before this time. */
    int64_t held_until_ms;

    /* ---- from format 7 on; 0: never ---- */

    /* The log index at which it began as a copy of another owner's data, and that at which an heir got a copy
     * of it. The latter is cleared when its owner continues with it. */
    uint64_t inherited_index, bequeathed_index;
    /* Copies with a lower generation may have writes that the current one lacks. Those below the second were
     * out of reach when they were replaced. */
    uint64_t replaced_below, unseen_below;
};

/* For a task that has a slot. */
struct fsm_data_owner fsm_data_owner_of(const struct fsm_task *task);
/* Splits "APPLICATION/NAME" or "NAME". */
struct fsm_data_owner fsm_data_owner_parse(struct fsm_bytes word);
/* The number of owners that a user's word can mean: 0, 1, or 2 for more. Tasks that wait for their first data
 * count, too. With 1, `*owner` is the one. */
unsigned fsm_data_resolve(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner);
/* The word that commands use for this owner. */
void fsm_data_key(const struct fsm *fsm, const struct fsm_data_owner *owner, char key[FSM_FULL_NAME_BYTES]);
/* The word for people: the name alone, unless another application has data of that name. */
void fsm_data_label(const struct fsm *fsm, const struct fsm_data_owner *owner,
                    char label[FSM_FULL_NAME_BYTES]);

/* NULL: there is none. */
const struct fsm_data *fsm_data_find(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* The same for a task. It has none before the first assignment for its slot. */
const struct fsm_data *fsm_data_of(const struct fsm *fsm, const struct fsm_task *task);
/* The next one by name, and then by application; NULL: the first. */
const struct fsm_data *fsm_data_after(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* One of those that have this directory on this store, or NULL. */
const struct fsm_data *fsm_data_at(const struct fsm *fsm, const char *store, const char *directory);
/* The next one that is to be deleted; NULL: the first. */
const struct fsm_data *fsm_data_next_deleting(const struct fsm *fsm, const struct fsm_data *data);
/* True if a user has deleted or abandoned this owner's last data, so that copies of it do not matter. */
bool fsm_data_was_given_up(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* False after a restore, while data may have begun after the backup: see data_doubts.c. */
bool fsm_data_is_complete(const struct fsm *fsm);
/* The name of a drone of the backup, if only such drones keep it from being complete; or NULL.
 * With a name, it also sets `*address`. */
const char *fsm_data_awaited_drone(const struct fsm *fsm, const char **address);

struct fsm_inheritance {
    /* NULL: the heir has data of its own, or there is none for it. */
    const struct fsm_data *data;
    /* It might not be meant for this heir, so a user has to decide. */
    bool is_ambiguous;
};

/* The data of the same name of which an owner gets a copy instead of starting empty. */
struct fsm_inheritance fsm_data_inheritance(const struct fsm *fsm, const struct fsm_data_owner *heir);
/* Returns the data that began as a copy of `data`, if only jobs have used `data` since; else NULL.
 * The name without an application means that heir. The state does not record who adopts the heir's copy, as
 * after an application was renamed, so the result is then data of the same name that may have done so. */
const struct fsm_data *fsm_data_heir(const struct fsm *fsm, const struct fsm_data *data);
/* True if a service or schedule of its owner exists, and is not being stopped. */
bool fsm_data_is_kept(const struct fsm *fsm, const struct fsm_data *data);
/* True if a task has the data or waits for it, or an instance will have it once it is replaced. */
bool fsm_data_is_in_use(const struct fsm *fsm, const struct fsm_data *data);
/* True if this cluster began with a backup, or with --force-new-cluster. */
bool fsm_is_restored(const struct fsm *fsm);
/* True if any application has data of this name, or has given it up. */
bool fsm_data_knows_name(const struct fsm *fsm, const char *name);
/* True if no task can get it now: another one has not ended, or it is being deleted. */
bool fsm_data_is_busy(const struct fsm *fsm, const struct fsm_data *data);
bool fsm_data_is_held(const struct fsm_data *data, int64_t time_ms);
/* True if this is the drone that had it last. The store alone proves nothing, as its id can be copied. */
bool fsm_data_is_home(const struct fsm_data *data, const char *store, const char *address, const char *name);

#endif
