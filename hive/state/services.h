/* What the state keeps for services besides their tasks: their earlier descriptions (revisions.c), and the
 * places of their instances' data. data.c has the overview of data, and defines its terms. All pointers are
 * valid until the next fsm_apply. */
#ifndef STATE_SERVICES_H
#define STATE_SERVICES_H

#include "state/tasks.h"

#define FSM_REVISIONS 10

/* The verdict on a revision. The numbers are stored in dumps, and must not change. */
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
    /* The `changed_index` that the instances of this revision have; see struct fsm_task. */
    uint64_t changed_index;
    int64_t created_at_ms;
    /* The kind of task, the description, and the reason why the revision has failed. */
    struct fsm_bytes kind, spec, detail;
};

/* The kept revisions of a service, oldest first. The present one and the last good one are always among
 * them. */
struct fsm_revisions {
    struct fsm_revision items[FSM_REVISIONS];
    size_t count;
};

void fsm_revisions_of(const struct fsm_task *service, struct fsm_revisions *revisions);

/* Returns true if the service's last change was a restart, which repeats the description that it had
 * before. */
bool fsm_service_is_restarted(const struct fsm_task *service);

/* ---- names ---- */

/* The size of a buffer for "APPLICATION/NAME". */
#define FSM_FULL_NAME_BYTES (2 * HIVE_NAME_BYTES + 12)

/* Returns true if `word` is `name`, alone or after its application, as in "web" and "shop/web". With an empty
 * application, the full form is "/web". */
bool fsm_name_matches(const char *word, const char *application, const char *name);

/* Writes the task's name for people to `label`. The name is preceded by "APPLICATION/" if a service or
 * schedule outside that application has the same name. */
void fsm_task_label(const struct fsm *fsm, const struct fsm_task *task, char label[FSM_FULL_NAME_BYTES]);

/* ---- data ---- */

#define FSM_DATA_NAME_BYTES (HIVE_NAME_BYTES + 12)
#define FSM_DIRECTORY_BYTES (FSM_DATA_NAME_BYTES + 21)
#define FSM_STORE_BYTES     33
#define FSM_DATA_MOST       65536
#define FSM_HOLD_MOST_MS    600000
/* The application that owns data of format 4 whose tasks were forgotten before the upgrade. No real
 * application can have this name. */
#define FSM_UNKNOWN_APPLICATION "?"
/* The key with which FSM_DATA_ABANDON means all data that the state has no record of and no drone reports. */
#define FSM_UNRECORDED_DATA "?/?"

/* The phase of data, which determines the mark that its copy must have. The numbers are stored in dumps, and
 * must not change. */
enum fsm_data_phase {
    FSM_DATA_IS_UNMARKED = 0, /* no mark: the data is from format 4, or its drone cannot mark data */
    FSM_DATA_IS_NEW = 1,      /* no program has had the data, so its directory may be created */
    FSM_DATA_IS_ADOPTED = 2,  /* any mark: a user has chosen this directory */
    FSM_DATA_IS_MARKED = 3,   /* a mark with the owner and at least `generation` */
    FSM_DATA_IS_GIVEN_UP = 4, /* deleted or abandoned; fsm_data_find skips such a row */
};

struct fsm_data_owner {
    /* The name of the application, or empty if the data belongs to none. */
    char application[HIVE_NAME_BYTES];
    /* The name of the data, in the form "SERVICE.SLOT". */
    char name[FSM_DATA_NAME_BYTES];
};

/* The record of one owner's data. The data outlives its service, and the next service with the same
 * application and name gets it. */
struct fsm_data {
    struct fsm_data_owner owner;
    /* The directory's name on the drone. It has a unique suffix, so that abandoned data never comes back. */
    char directory[FSM_DIRECTORY_BYTES];
    /* The identity of the drone's data directory, which stays the same if its address or name changes. */
    char store[FSM_STORE_BYTES];
    /* The drone of the last assignment or adoption, and the task of the last assignment or 0. */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES];
    uint64_t task;
    /* True if the data is to be deleted, and its drone has not confirmed the deletion yet. */
    bool is_deleting;

    /* ---- from format 5 on ---- */

    enum fsm_data_phase phase;
    /* The generation of the current copy, and the last one that was issued. Each assignment or adoption
     * issues a greater number, for `drone` alone. That number becomes `generation` once the drone has it on
     * disk, and only then does a program start. So all other copies have a lower generation. */
    uint64_t generation, issued;
    /* The log index at which the data began empty, or 0 if it is older than format 5 or came from elsewhere.
     * From format 6 on, a row that was given up has the index at which that happened. */
    uint64_t created_index;
    /* The end of the hold: no task is assigned to the data before this time. */
    int64_t held_until_ms;

    /* ---- from format 7 on; 0 means never ---- */

    /* The log index at which the data began as a copy of another owner's data, and the index at which an heir
     * got a copy of this data. `bequeathed_index` is cleared when the owner continues with this data. */
    uint64_t inherited_index, bequeathed_index;
    /* Copies with a generation below `replaced_below` may have writes that the current copy lacks. Copies
     * below `unseen_below` were also out of the leader's reach when they were replaced. */
    uint64_t replaced_below, unseen_below;
};

/* Returns the owner of the data that the task uses. The task must have a slot. */
struct fsm_data_owner fsm_data_owner_of(const struct fsm_task *task);
/* Returns the owner that `word` spells, in the form "APPLICATION/NAME" or "NAME". */
struct fsm_data_owner fsm_data_owner_parse(struct fsm_bytes word);
/* Finds the owner of data that a user's word means, and returns the number of candidates: 0, 1, or 2 for
 * more. Tasks that wait for their first data count, too. If it returns 1, `*owner` is that owner. */
unsigned fsm_data_resolve(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner);
/* Writes the key by which commands of the log name this owner: "APPLICATION/NAME", or before format 5
 * "NAME". */
void fsm_data_key(const struct fsm *fsm, const struct fsm_data_owner *owner, char key[FSM_FULL_NAME_BYTES]);
/* Writes the owner's name for people to `label`: the name alone, or the full name if another application has
 * data of that name. */
void fsm_data_label(const struct fsm *fsm, const struct fsm_data_owner *owner,
                    char label[FSM_FULL_NAME_BYTES]);

/* Returns the owner's data, or NULL if the owner has none or has given it up. */
const struct fsm_data *fsm_data_find(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Returns the data of the task's owner. Returns NULL if the task uses no data, or its owner has none yet. */
const struct fsm_data *fsm_data_of(const struct fsm *fsm, const struct fsm_task *task);
/* Returns the data that follows `owner` in the order of name and then application, or the first data if
 * `owner` is NULL. Skips data that was given up, and returns NULL after the last. */
const struct fsm_data *fsm_data_after(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Returns the data, or one of several, that is recorded at this directory of this store, or NULL. */
const struct fsm_data *fsm_data_at(const struct fsm *fsm, const char *store, const char *directory);
/* Iterates over the data that is being deleted: returns the one after `data`, or the first if `data` is NULL.
 * Returns NULL after the last. */
const struct fsm_data *fsm_data_next_deleting(const struct fsm *fsm, const struct fsm_data *data);
/* Returns true if this owner's last data was deleted or abandoned, so that copies of it do not matter. */
bool fsm_data_was_given_up(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Returns true if the table is known to record all data. Returns false after a restore, for as long as drones
 * may have data that began after the backup; see data_doubts.c. */
bool fsm_data_is_complete(const struct fsm *fsm);
/* Returns the name of a drone for whose return a restored cluster waits before it creates new data, and sets
 * `*address` to the drone's address. Returns NULL if no drone is awaited, or the tasks are not released
 * yet. */
const char *fsm_data_awaited_drone(const struct fsm *fsm, const char **address);

struct fsm_inheritance {
    /* The original to copy, or NULL if the heir has data of its own or there is no original for it. */
    const struct fsm_data *data;
    /* True if the original might not be meant for this heir, so that a user has to decide. */
    bool is_ambiguous;
};

/* Returns the original of which `heir` gets a copy instead of starting empty: data of the same name that
 * belongs to another owner. The result's `data` is NULL if there is none. */
struct fsm_inheritance fsm_data_inheritance(const struct fsm *fsm, const struct fsm_data_owner *heir);
/* Returns the heir of `data`: the data that began as a copy of `data`, provided that only jobs have used
 * `data` since. Otherwise returns NULL. The name without an application then means that heir.
 *
 * The state does not record who adopts the heir's copy, as after an application was renamed. In that case the
 * result is data of the same name that may have adopted the copy. */
const struct fsm_data *fsm_data_heir(const struct fsm *fsm, const struct fsm_data *data);
/* Returns true if the tasks show that no service or schedule has had the copy that `heir` has got of its
 * original. Returns false if the task for which the copy was made is forgotten. */
bool fsm_data_is_copy_of_jobs(const struct fsm *fsm, const struct fsm_data *heir);
/* Returns true if the owner of the data has a service or schedule that is not being stopped. */
bool fsm_data_is_kept(const struct fsm *fsm, const struct fsm_data *data);
/* Returns true if a task has the data or waits for it, or if a service is about to start a replacement
 * instance that will have it. */
bool fsm_data_is_in_use(const struct fsm *fsm, const struct fsm_data *data);
/* Returns true if this cluster began with a backup, or with --force-new-cluster. */
bool fsm_is_restored(const struct fsm *fsm);
/* Returns true if any owner has data of this name, or has given such data up. */
bool fsm_data_knows_name(const struct fsm *fsm, const char *name);
/* Returns true if no task can get the data now, because its last task is still on a drone or because the data
 * is being deleted. */
bool fsm_data_is_busy(const struct fsm *fsm, const struct fsm_data *data);
bool fsm_data_is_held(const struct fsm_data *data, int64_t time_ms);
/* Returns true if the drone with this store, address and name is the one that had the data last. The store
 * must match, and also the address or the name, since the id of a store can be copied. */
bool fsm_data_is_home(const struct fsm_data *data, const char *store, const char *address, const char *name);

#endif
