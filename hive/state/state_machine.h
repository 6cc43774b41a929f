/* The replicated state machine. Pure: no I/O, no clock, no randomness. Queens that have applied the same
 * commands have equal states; all times are the leaders' time stamps in the commands.
 *
 * apply.c applies commands to eight tables, each with a file of its own: kv.c, drones.c, tasks.c,
 * idempotency.c, entries.c, leases.c, data.c, projects.c. txn.c has transactions. Threads: none; the
 * consensus thread owns the state machine. */
#ifndef STATE_STATE_MACHINE_H
#define STATE_STATE_MACHINE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"

struct fsm;

struct fsm *fsm_create(void);
void fsm_destroy(struct fsm *fsm);

/* The newest format of commands and dumps that this version reads. Versions up to 0.3.0 have format 0. A
 * cluster uses a format only once all members can read it (raft/membership.c), so rules that came with a
 * format depend on fsm_set_format.
 *   1: FSM_TASK_RELEASE and held tasks; limits in bytes for tasks
 *   2: tasks that are more than a text, and services: the commands from FSM_TASK_CREATE on; events of tasks;
 *      entries for the users' own state machine; leases
 *   3: transactions; more results of commands with an idempotency key
 *   4: the commands from FSM_SERVICE_STEP on. Scaling and draining stop nothing by themselves; programs
 *      outlive the loss of their drone; revisions and data of services (services.h)
 *   5: the commands after FSM_KV_DELETE_PREFIX. Names belong to applications; data has an owner and a
 *      generation, and jobs can have it */
#define FSM_FORMAT 5

/* The cluster uses this format from the next command on. */
void fsm_set_format(struct fsm *fsm, unsigned format);
unsigned fsm_format(const struct fsm *fsm);

/* Commands. Fixed numbers: they are in logs on disk. */
enum fsm_command_type {
    FSM_KV_PUT = 1,
    FSM_KV_DELETE = 2,
    FSM_DRONE_REGISTER = 3, /* adds the drone, or replaces the one with that address */
    FSM_DRONE_REMOVE = 4,   /* its assigned tasks are pending again, started ones unreachable */
    FSM_TASK_SUBMIT = 5,
    FSM_TASK_ASSIGN = 6,  /* pending -> assigned */
    FSM_TASK_UPDATE = 7,  /* assigned -> running, -> finished, or -> pending (returned) */
    FSM_TASK_RELEASE = 8, /* held -> pending: one, a service with its instances, or all */
    FSM_TASK_CREATE = 9,  /* like FSM_TASK_SUBMIT, for all kinds of tasks but "text" */
    FSM_TASK_REPORT = 10, /* like FSM_TASK_UPDATE, with the exit code or signal */
    FSM_TASK_STOP = 11,   /* stops it: at once if no drone has it, else when its drone has reported the end */
    FSM_TASK_SPAWN = 12,  /* adds an instance to a service that has too few */
    FSM_TASK_SCALE = 13,  /* changes the number of instances that a service should have */
    FSM_DRONE_DRAIN = 14, /* gives it no more tasks, and wants those that it has elsewhere; or ends that */
    FSM_TASK_CHANGE = 15, /* changes what a service runs: its instances are outdated then */
    FSM_TASK_RESTART = 16, /* begins it again: as a new attempt or, if it has ended, as a new task */
    FSM_ENTRY = 17,        /* appends an entry for the users' own state machine */
    FSM_LEASE_GRANT = 18,  /* a new lease; its id is the index of this entry */
    FSM_LEASE_RENEW = 19,
    FSM_LEASE_REVOKE = 20,  /* ends it now; removes it if it has no keys */
    FSM_KV_PUT_LEASED = 21, /* like FSM_KV_PUT, for a key that goes with a lease */
    FSM_KV_EXPIRE = 22,     /* deletes a key whose lease has ended */
    FSM_TXN = 23,           /* several of the others as one; see txn.c */
    FSM_KV_COMPARE = 24,    /* only in an FSM_TXN, as the next */
    FSM_KV_GET = 25,
    FSM_SERVICE_STEP = 26,     /* one step of the leader towards what is wanted: enum fsm_step */
    FSM_SERVICE_ROLLBACK = 27, /* returns to an earlier revision */
    FSM_TASK_PROGRESS = 28,    /* its program has started but is not ready, or was restarted by its drone */
    FSM_TASK_MOVE = 29,        /* stops the attempt on a draining drone; then it is pending again */
    FSM_TASK_GIVE_UP = 30,     /* the unreachable attempt is lost */
    FSM_DATA_ASSIGN = 31,      /* like FSM_TASK_ASSIGN, for an instance with data */
    FSM_DATA_DELETE = 32,      /* requests that its drone deletes it */
    FSM_DATA_DELETED = 33,     /* its drone has done so */
    FSM_DATA_ABANDON = 34,     /* forgets where it is, and stops its instance */
    FSM_SCHEDULE_CREATE = 35,  /* like FSM_TASK_CREATE, for a program that runs at set times */
    FSM_SCHEDULE_CHANGE = 36,  /* changes its times and what its next runs do */
    FSM_SCHEDULE_STEP = 37,    /* records due times as served; with FSM_STEP_START, by a new run */
    FSM_KV_DELETE_PREFIX = 38, /* deletes a page of the keys that start with `key` and follow `value` */
    FSM_PROJECT_OPEN = 39,     /* begins or resumes the upload of project `key`, whose index is `value` */
    FSM_PROJECT_PIECE = 40,    /* stores `value` as its piece number `slot` */
    FSM_PROJECTS_SWEEP = 41,   /* frees a part of what nothing has used for `ttl_ms` */
    FSM_DATA_START = 42,       /* like FSM_DATA_ASSIGN, to a drone that marks its copy before the start */
    FSM_DATA_MARKED = 43,      /* that drone has the issued generation on disk */
    FSM_DATA_HOLD = 44,        /* stops its instance, and starts nothing on it for `ttl_ms` */
    FSM_DATA_ADOPT = 45,       /* the directory `value` on `drone` is its current copy from now on */
    FSM_COMMAND_TYPES          /* more than all of them */
};

/* The oldest format in which the encoded command may be used. */
unsigned fsm_command_format(const void *data, size_t bytes);

/* True if such commands are about drones, tasks or their data. */
bool fsm_is_for_scheduler(enum fsm_command_type type);

/* Fixed numbers, as in the next one. */
enum fsm_step {
    FSM_STEP_NONE = 0,
    FSM_STEP_START = 1, /* adds an instance, perhaps as a spare for `instance` */
    FSM_STEP_STOP = 2,
    FSM_STEP_MAKE_ROOM = 3, /* the same, before its replacement, since there is no room for a spare */
    FSM_STEP_MOVE = 4,      /* like FSM_TASK_MOVE */
    FSM_STEP_COMPLETE = 5,  /* the present revision is good */
    FSM_STEP_FAIL = 6,      /* `instance` does not stay up: back to the last good revision */
};

enum fsm_drain {
    FSM_DRAIN_END = 0,
    FSM_DRAIN_BEGIN = 1,
    FSM_DRAIN_FORCE = 2,  /* programs are also stopped if they cannot run elsewhere */
    FSM_DRAIN_FORGET = 3, /* from format 5 on, only for a lost drone: it is no longer reported */
};

/* The condition of a KV_PUT, KV_DELETE or KV_COMPARE. */
enum fsm_condition {
    FSM_ALWAYS = 0,
    FSM_IF_INDEX = 1,  /* the key's modification index is `condition_index` (If-Match: "N") */
    FSM_IF_ABSENT = 2, /* the key does not exist (If-None-Match: *) */
    FSM_IF_EXISTS = 3, /* the key exists (If-Match: *) */
    FSM_IF_VALUE = 4,  /* the key exists, and has this value; only for KV_COMPARE */
};

enum fsm_task_state {
    FSM_TASK_PENDING = 1,
    FSM_TASK_ASSIGNED = 2,
    FSM_TASK_RUNNING = 3,
    FSM_TASK_SUCCEEDED = 4, /* from here on: finished */
    FSM_TASK_FAILED = 5,
    FSM_TASK_STOPPED = 6,
    FSM_TASK_LOST = 7,
    /* Unfinished task of a restored backup. The original cluster may have run it, so it waits for a
     * release. */
    FSM_TASK_HELD = 8,
    /* Not a task of its own, but what a number of others (its instances) are made from. */
    FSM_TASK_SERVICE = 9,
    /* The same for tasks (its runs) that are made one after the other, at set times. */
    FSM_TASK_SCHEDULED = 10,
};
bool fsm_task_is_finished(enum fsm_task_state state);
const char *fsm_task_state_name(enum fsm_task_state state); /* "pending" … */
/* The state of that name, or 0. */
enum fsm_task_state fsm_task_state_of(const char *name);

/* When a task that has ended is pending again. One that was stopped never is. */
enum fsm_restart {
    FSM_RESTART_NEVER = 0,
    FSM_RESTART_ON_FAILURE = 1, /* also if its drone was lost */
    FSM_RESTART_ALWAYS = 2,
};

/* The exit code of a program that has none, because it never ran or was ended by a signal. */
#define FSM_NO_EXIT_CODE UINT32_MAX

/* In the detail of a task whose drone could not store all output. */
#define FSM_OUTPUT_LOST "a part of its output is lost"
/* The beginning of the detail of a success, if the program has left processes behind. */
#define FSM_LEFT_BEHIND "exit code 0, but what it left in the background was stopped"

/* Bytes owned by the caller. */
struct fsm_bytes {
    const char *data;
    size_t size;
};

/* Lengths are in bytes, and checked when decoding; texts contain no NUL. */
struct fsm_command {
    enum fsm_command_type type;
    /* Unix time of the proposal, by the leader's clock. */
    int64_t time_ms;
    /* KV: 1 to HIVE_KEY_BYTES; up to HIVE_VALUE_BYTES. DATA_DELETE and later: `key` is its name. */
    struct fsm_bytes key, value;
    enum fsm_condition condition;
    /* Only for FSM_IF_INDEX. */
    uint64_t condition_index;
    /* Address, 1 to HIVE_ADDRESS_BYTES - 1: DRONE_*, TASK_ASSIGN, TASK_UPDATE (the sender). */
    struct fsm_bytes drone;
    /* Up to HIVE_NAME_BYTES - 1; DRONE_REGISTER: the drone's, never empty; TASK_SUBMIT: the task's, may be
     * empty. */
    struct fsm_bytes name;
    /* DRONE_REGISTER: up to HIVE_NAME_BYTES - 1. */
    struct fsm_bytes version;
    /* DRONE_REGISTER: tasks at once. */
    uint32_t capacity;
    /* LEASE_RENEW, LEASE_REVOKE, KV_EXPIRE: the lease's id. KV_PUT_LEASED: the same, or 0: a new lease, whose
     * id is the index of this entry. */
    uint64_t lease;
    /* TXN: lists of commands (fsm_list_add). `compare` has only KV_COMPARE; the others have KV_PUT,
     * KV_PUT_LEASED, KV_DELETE and KV_GET without conditions. Each list changes a key at most once. */
    struct fsm_bytes compare, success, failure;
    /* LEASE_GRANT, and KV_PUT_LEASED for a new lease: how long it lasts without being renewed. */
    uint32_t ttl_ms;
    /* TASK_SUBMIT: what to print, up to HIVE_TASK_TEXT_BYTES; ENTRY: up to HIVE_VALUE_BYTES. */
    struct fsm_bytes text;
    /* ENTRY: 1 if it is for the program of --state-machine, 0 for the key-value table. */
    uint32_t external;
    /* TASK_CREATE, TASK_CHANGE: which driver runs it, 1 to HIVE_TASK_KIND_BYTES - 1; and what that needs to
     * know, 1 to HIVE_TASK_TEXT_BYTES: not interpreted here. */
    struct fsm_bytes kind, spec;
    enum fsm_restart restart;
    /* TASK_CREATE, TASK_SCALE: the number of instances of a service, up to HIVE_REPLICAS; 0: the task is no
     * service. */
    uint32_t replicas;
    /* DRONE_DRAIN: enum fsm_drain. */
    uint32_t drain;
    /* SERVICE_STEP: enum fsm_step, the slot of a new instance, and the instance that the step is about. */
    uint32_t step, slot;
    uint64_t instance;
    /* SERVICE_STEP: what the leader has observed, with `replicas`. The step is refused if one of them has
     * changed, or fewer instances are ready; `ready` is 0 if `instance` was not. SERVICE_ROLLBACK: `revision`
     * is the goal; 0: the previous one. */
    uint32_t revision, instances, ready;
    /* TASK_PROGRESS: how often its drone has restarted this attempt. `ready` is 0 or 1. */
    uint32_t restarts;
    /* SCHEDULE_CREATE, SCHEDULE_CHANGE, SCHEDULE_STEP: see struct fsm_schedule. A step is refused unless the
     * task still has this `changed_index`. */
    struct fsm_bytes cron, zone;
    int64_t served_ms;
    uint64_t changed_index;
    /* DATA_ASSIGN: see struct fsm_data. */
    struct fsm_bytes store;
    /* DATA_MARKED: the issued one. DATA_START, DATA_ADOPT: the highest among the copies that the leader has
     * seen. The condition of DATA_HOLD and DATA_ADOPT is about the issued one. */
    uint64_t generation;
    /* TASK_REPORT: "NAME=PORT NAME=PORT…", up to HIVE_TASK_PORTS_BYTES - 1. */
    struct fsm_bytes ports;
    /* TASK_UPDATE, TASK_REPORT: why it failed, up to HIVE_ERROR_BYTES - 1. */
    struct fsm_bytes detail;
    /* All TASK_ commands for a task that exists: its number; TASK_RELEASE: or 0, all. */
    uint64_t task;
    /* TASK_UPDATE, TASK_REPORT: number of the assignment. */
    uint32_t attempt;
    /* TASK_UPDATE, TASK_REPORT: RUNNING, a finished one, or PENDING. */
    enum fsm_task_state state;
    /* TASK_REPORT: of its program, or FSM_NO_EXIT_CODE; and the signal that ended it, or 0. */
    uint32_t exit_code, signal;
    /* Any command: 1 to HIVE_IDEMPOTENCY_KEY_BYTES printable ASCII characters, chosen by the client; empty:
     * none. A second command with the same key is not applied, and has the result of the first one.
     * idempotency.c has the time limits. */
    struct fsm_bytes idempotency_key;
};

/* Encodes and decodes a command; command.c describes the format. Decoded fields point into `data`. Returns 0
 * or -EINVAL. */
void fsm_command_encode(const struct fsm_command *command, struct hive_buffer *buffer);
int fsm_command_decode(const void *data, size_t bytes, struct fsm_command *command, struct hive_error *error);

/* Appends a command, which has no time and no idempotency key, to a list for an FSM_TXN. */
void fsm_list_add(struct hive_buffer *list, const struct fsm_command *command);
/* Removes the first command from a valid list. (Lists are checked when their command is decoded.) Returns
 * false at the end of the list. The command points into the list. */
bool fsm_list_next(struct fsm_bytes *list, struct fsm_command *command);
/* False if the list has more than HIVE_TXN_STEPS commands, one that cannot be in it, or changes a key
 * twice. */
bool fsm_list_is_valid(struct fsm_bytes list, bool is_comparison);

enum fsm_status {
    /* These three have fixed numbers, as they are in dumps. */
    FSM_OK = 0,
    FSM_NOT_FOUND = 1, /* no such key, drone or task */
    FSM_CONFLICT = 2,  /* the condition does not hold, or the task is in another state */
    FSM_FULL,          /* a limit of limits.h is reached */
    FSM_KEY_REUSED,    /* the idempotency key was used for another command; nothing was changed */
    FSM_INVALID,       /* the command could not be decoded; nothing was changed, on any queen */
    FSM_NO_PROJECT,    /* the project of the task is missing or incomplete; nothing was changed */
};

struct fsm_result {
    enum fsm_status status;
    /* The type of the command; 0 if it could not be decoded. */
    enum fsm_command_type type;
    /* KV_PUT, DRONE_REGISTER: it did not exist before. */
    bool created;
    /* KV: the key's modification index, new (OK) or current (CONFLICT; 0: absent); ENTRY: its own; LEASE_:
     * the lease's id. */
    uint64_t index;
    /* TASK_SUBMIT, TASK_CREATE, TASK_SPAWN: the new task's number; TASK_SCALE (CONFLICT): the failing
     * instance that prevents it, if any. */
    uint64_t task;
    /* TASK_ASSIGN: number of this assignment, from 1; TASK_RELEASE: how many tasks were released; TXN: the
     * first comparison that did not hold, from 1, or 0: all did; TASK_CHANGE, TASK_RESTART, SERVICE_ROLLBACK:
     * the service's revision, from format 4 on; KV_DELETE_PREFIX: how many keys were deleted; DATA_
     * (NOT_FOUND): see fsm_data_resolve. */
    uint32_t attempt;
    /* TXN: for fsm_txn_each. KV_DELETE_PREFIX, for fsm_keys_next: the locks that were spared, then the key
     * after which the next page begins (empty: there is none). Valid until the next fsm_apply. */
    struct fsm_bytes details;
    /* KV_DELETE_PREFIX, unless it is replayed: for fsm_keys_next. Valid as long. */
    struct fsm_bytes deleted_keys;
    /* A command with this idempotency key was applied before; this is its result. */
    bool replayed;
    /* The work in addition to the size of the command: the size of the values that were read or are in the
     * answer, and for TXN the number of commands in its lists. */
    size_t read_bytes, steps;
};

/* Removes the first key from a list in a result. Returns false at its end. */
bool fsm_keys_next(struct fsm_bytes *keys, struct fsm_bytes *key);

/* Applies the command of log entry `index`. Indexes must rise. */
void fsm_apply(struct fsm *fsm, uint64_t index, const void *command, size_t bytes, struct fsm_result *result);

/* The same for a command that was decoded from `encoded`. */
void fsm_apply_decoded(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                       struct fsm_bytes encoded, struct fsm_result *result);

/* A step of an applied transaction, with its result: the key's modification index before the transaction (0:
 * there was no such key), and for KV_GET its value. */
struct fsm_txn_step {
    struct fsm_command command;
    uint64_t index;
    struct fsm_bytes value;
};
/* Visits the comparison that did not hold, if there is one, and then all operations that were applied, in
 * order. Returns false if the result does not fit the transaction. That can happen to a replayed one, as
 * anybody can make two transactions with the same fingerprint. */
bool fsm_txn_each(const struct fsm_command *txn, const struct fsm_result *result,
                  void (*visit)(const struct fsm_txn_step *step, void *context), void *context);

/* Index of the last applied command; 0 before the first. */
uint64_t fsm_applied_index(const struct fsm *fsm);

/* The replicated clock, by which results expire: the time that has passed according to the time stamps of
 * commands, of which a jump counts at most HIVE_SESSION_STEP_MS. 0 before the first command. */
int64_t fsm_time_ms(const struct fsm *fsm);
/* What it would be after a command with this time stamp. */
int64_t fsm_time_after(const struct fsm *fsm, int64_t stamp_ms);

/* The number of results that are stored by idempotency key, including expired ones that are not removed
 * yet. */
size_t fsm_session_count(const struct fsm *fsm);
/* True if this key, which may be empty, has a result that has not expired. */
bool fsm_has_session(const struct fsm *fsm, struct fsm_bytes idempotency_key);
/* True if the idempotency key of this encoded command has a result. Then `*result` is what applying the
 * command would return, and is valid until the next command is applied. */
bool fsm_find_result(const struct fsm *fsm, const void *command, size_t bytes, struct fsm_result *result);
/* True if half of the places for these results are taken, and this command would need another one. Clients
 * without the cluster's token get no more, so that others can write. `stamp_ms`: the current time stamp; 0:
 * that of the last command. */
bool fsm_sessions_are_crowded(const struct fsm *fsm, const struct fsm_command *command, int64_t stamp_ms);

/* The log hash: a hash over all applied entries, in order, including those that are not commands. It is part
 * of dumps, as the entries before a snapshot are gone. Queens of one cluster have the same hash at the same
 * index, or consensus is broken. */
struct fsm_log_hash {
    /* The index of the last entry; 0: none yet. */
    uint64_t index;
    uint64_t hash;
    /* Identifies the cluster: the hash at the first configuration, which has the random ids of the first
     * members; 0: not known yet. */
    uint64_t group;
};
struct fsm_entry {
    uint64_t index, term;
    const void *data;
    size_t bytes;
    /* Any number: it is hashed. */
    int type;
    bool is_configuration;
};
/* Called for each entry, in order, before it is applied. */
void fsm_log_hash_take(struct fsm *fsm, const struct fsm_entry *entry);
/* The index of this key is the number of the tokens with which machines join (api/certificates.c). */
#define FSM_JOIN_TOKENS_KEY "hive/join-tokens"

/* Called after the state was loaded from a snapshot that covers the log up to `index`, in a cluster that uses
 * `format`. If the log hash ends at another index, this is a restored backup, and a new cluster begins with
 * another hash. The original cluster may still run, so the new one has no drones until they register, and
 * holds back all unfinished tasks until they are released. Those that were stopping are stopped.
 * FSM_JOIN_TOKENS_KEY is deleted, since the tokens may have been revoked after the backup. */
void fsm_begin_at(struct fsm *fsm, uint64_t index, unsigned format);
struct fsm_log_hash fsm_log_hash(const struct fsm *fsm);

/* A hash over the whole state. Visits all rows: for tests and the simulator. */
uint64_t fsm_digest(const struct fsm *fsm);

/* Dumps: the state as bytes, as it was when the dump began, in small pieces between which commands are
 * applied. One at a time. dump.c describes the format. */
void fsm_dump_begin(struct fsm *fsm);
/* Appends about `bytes` more. If rows are small or already in the dump, it can be less, even nothing, so that
 * the time for a piece depends on `bytes` only. False: this was the last piece. */
bool fsm_dump_next(struct fsm *fsm, struct hive_buffer *out, size_t bytes);
/* Does nothing if there is no dump. The memory is freed later, some with each command. */
void fsm_dump_abort(struct fsm *fsm);
bool fsm_is_dumping(const struct fsm *fsm);

/* Loads a dump of a snapshot that ends with entry `index`, in pieces of any size, on any one thread.
 * -EBADMSG: it is not a valid dump. fsm_load_end always frees the loader, and returns the state machine, or
 * NULL on errors. */
struct fsm_loader;
struct fsm_loader *fsm_load_begin(uint64_t index);
int fsm_load_feed(struct fsm_loader *loader, const void *data, size_t bytes, struct hive_error *error);
int fsm_load_end(struct fsm_loader *loader, struct fsm **fsm, struct hive_error *error);
void fsm_load_abort(struct fsm_loader *loader); /* NULL is allowed */

/* Reading. All pointers are valid until the next fsm_apply. */
struct fsm_kv {
    struct fsm_bytes key, value;
    uint64_t created_index, modified_index;
    /* The lease that it goes with; 0: none. */
    uint64_t lease;
    /* Writes since it was created, from 1. */
    uint64_t version;
};

struct fsm_drone {
    /* Never NULL. */
    const char *address, *name, *version;
    uint32_t capacity;
    int64_t registered_at_ms;
    /* Log index of its last registration. */
    uint64_t registered_index;
    /* Assigned or running on it. */
    uint32_t task_count;
    /* It gets no more tasks; with FSM_DRAIN_FORCE. */
    bool is_draining, is_forced;
    /* When it was removed; only for fsm_drone_each_lost. */
    int64_t lost_at_ms;
};

#define FSM_CRON_BYTES 256

struct fsm_schedule {
    /* For base/cron.h; not interpreted here, as the time zones of two queens can differ. */
    char cron[FSM_CRON_BYTES], zone[HIVE_NAME_BYTES];
    /* When these were set. */
    int64_t changed_at_ms;
    /* Nothing is due up to this time of the leader's wall clock; 0: no step since that change. */
    int64_t served_ms;
    /* The only run that can be unfinished; 0: none. */
    uint64_t last_run;
    /* From format 5 on: the end of the last successful run, or 0; and the failed or lost runs since. */
    int64_t succeeded_at_ms;
    uint32_t failed_runs;
};

struct fsm_task {
    /* The log index of its submission: unique. */
    uint64_t number;
    /* Never NULL; may be empty. */
    const char *name;
    /* Which driver runs it; never NULL. Tasks of the kind "text" have a text, all others a spec. */
    const char *kind;
    struct fsm_bytes text, spec;
    enum fsm_task_state state;
    enum fsm_restart restart;
    /* A stop was requested, and its drone has not reported the end yet. */
    bool is_stopping;
    /* Its drone is drained, or it is restarted: it is to be stopped there, and then pending again. */
    bool is_moving;
    /* It is moving because of TASK_RESTART: a program that runs again however this attempt ends. */
    bool must_restart;
    /* A service, whatever its state: how many instances it should have, and how many it has that are neither
     * finished nor stopping. */
    bool is_service;
    uint32_t replicas, instances;
    /* Of these, how many are from before the last TASK_CHANGE; and the log index of that command, 0: none.
     * Instances keep the index that was valid when they were made. */
    uint32_t outdated;
    uint64_t changed_index;
    /* Of an instance: the number of its service; else 0. */
    uint64_t service;
    /* Of a running program; never NULL. See struct fsm_command. */
    const char *ports;
    /* Address of the drone it is or was last assigned to; empty before. */
    const char *drone;
    /* Never NULL. */
    const char *detail;
    /* Assignments so far. */
    uint32_t attempt;
    /* 0: not yet. */
    int64_t submitted_at_ms, assigned_at_ms, finished_at_ms;
    /* When the last attempt was reported as running; 0: not yet. */
    int64_t started_at_ms;
    /* A pending task that was restarted is not assigned before this time; else 0. */
    int64_t not_before_ms;
    /* Restarts since it last ran well: see HIVE_RESTART_STABLE_MS. */
    uint32_t restarts;
    /* Of the last attempt: see struct fsm_command. */
    uint32_t exit_code, signal;
    /* For fsm_task_each_event. */
    struct fsm_bytes events;

    /* ---- from format 4 on ---- */

    /* It is assigned, and its program has started, but is not ready. */
    bool is_unready;
    /* It has started, and its drone is not registered any more. */
    bool is_unreachable;
    /* Attempts that have ended by themselves since one has run for HIVE_RESTART_STABLE_MS. */
    uint32_t failures;
    /* How often its drone has restarted the present attempt. */
    uint32_t local_restarts;
    /* The drone that had it when that one's last drain began, or empty; never NULL. */
    const char *drained_from;
    /* Of an instance: its place among those with data, from 1; and the one that it is a spare for. 0:
     * none. */
    uint32_t slot;
    uint64_t replaces;
    /* The number of its description, from 1. */
    uint32_t revision;
    /* Of a service: the last revision that has stayed up, and the one that the last change has undone; or
     * 0. */
    uint32_t good_revision, rolled_back_from;
    /* Its last change is not complete; that change has needed FSM_STEP_MAKE_ROOM. */
    bool is_changing, has_made_room;
    /* For fsm_revisions_of. */
    struct fsm_bytes revisions;
    /* Of a schedule, whatever its state; else NULL. Each of its steps sets `changed_index`, too. */
    struct fsm_schedule *schedule;
    /* Of a run: the number of its schedule; else 0. */
    uint64_t scheduled_by;

    /* ---- from format 5 on ---- */

    /* Never NULL; empty: none. It never changes. A job with data has the `slot` 1. */
    const char *application;
};

/* A change of a task's state. Only the newest HIVE_TASK_EVENTS are kept. */
struct fsm_task_event {
    int64_t time_ms;
    /* How this attempt went on. After FAILED and LOST, the task itself may be pending again. */
    enum fsm_task_state state;
    uint32_t attempt, exit_code, signal;
    struct fsm_bytes drone, detail;
};
/* Oldest first. Clusters of format 0 and 1 record no events. */
void fsm_task_each_event(const struct fsm_task *task,
                         void (*visit)(const struct fsm_task_event *event, void *context), void *context);

/* True if it is assigned or running. */
bool fsm_task_is_on_drone(const struct fsm_task *task);
/* True if clients can use it: it runs, has passed its check, is reachable, and is not being stopped. */
bool fsm_task_is_ready(const struct fsm_task *task);

/* True if the task seems to have run for HIVE_UPDATE_UP_MS at `time_ms`, on the clock of the state, and is
 * not moving. */
bool fsm_task_is_up(const struct fsm_task *task, int64_t time_ms);

/* "task-" and the number. */
void fsm_task_id(uint64_t number, char id[HIVE_ID_BYTES]);
/* 0 if `id` is not the id of a task. */
uint64_t fsm_task_number(const char *id);

bool fsm_kv_get(const struct fsm *fsm, struct fsm_bytes key, struct fsm_kv *entry);

/* Visits keys that start with `prefix` and are greater than `after` (empty: from the first), in byte order,
 * until `visit` returns false. */
void fsm_kv_each(const struct fsm *fsm, struct fsm_bytes prefix, struct fsm_bytes after,
                 bool (*visit)(const struct fsm_kv *entry, void *context), void *context);
size_t fsm_kv_count(const struct fsm *fsm);
/* What a key with this value counts: its size, or HIVE_KEY_LEAST_BYTES if that is more. */
uint64_t fsm_kv_size(struct fsm_bytes key, struct fsm_bytes value);
/* The sum for all keys. */
uint64_t fsm_kv_bytes(const struct fsm *fsm);
/* The same with projects (projects.h): what --max-store-bytes limits. */
uint64_t fsm_store_bytes(const struct fsm *fsm);

bool fsm_drone_get(const struct fsm *fsm, const char *address, struct fsm_drone *drone);
/* Those after this address ("": all), in byte order. */
void fsm_drone_each(const struct fsm *fsm, const char *after,
                    bool (*visit)(const struct fsm_drone *drone, void *context), void *context);
size_t fsm_drone_count(const struct fsm *fsm);
/* From format 5 on: the last drones that were removed without a drain and have not returned, oldest first. */
#define FSM_LOST_DRONES 100
void fsm_drone_each_lost(const struct fsm *fsm, void (*visit)(const struct fsm_drone *drone, void *context),
                         void *context);

bool fsm_task_get(const struct fsm *fsm, uint64_t number, struct fsm_task *task);
/* Tasks with numbers greater than `after`, rising. */
void fsm_task_each(const struct fsm *fsm, uint64_t after,
                   bool (*visit)(const struct fsm_task *task, void *context), void *context);
/* Unfinished tasks only. The cost does not depend on the number of finished ones. */
void fsm_task_each_unfinished(const struct fsm *fsm,
                              bool (*visit)(const struct fsm_task *task, void *context), void *context);
/* The unfinished instances of a service, and the tasks on a drone, by rising numbers. */
void fsm_task_each_instance(const struct fsm *fsm, uint64_t service,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context);
void fsm_task_each_on_drone(const struct fsm *fsm, const char *address,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context);
uint32_t fsm_ready_instances(const struct fsm *fsm, uint64_t service);
struct fsm_task_counts {
    /* Now. Schedules count as services. */
    uint64_t pending, assigned, running, held, services;
    /* Ever. */
    uint64_t succeeded, failed, stopped, lost;
};
struct fsm_task_counts fsm_task_counts(const struct fsm *fsm);

/* Whether there is room for one more unfinished task, whose text or program has this size. */
enum fsm_task_room {
    FSM_TASKS_HAVE_ROOM,
    FSM_TASKS_TOO_MANY,  /* HIVE_TASKS_UNFINISHED */
    FSM_TASKS_TOO_LARGE, /* HIVE_TASKS_UNFINISHED_BYTES */
};
enum fsm_task_room fsm_task_room(const struct fsm *fsm, size_t bytes);

struct fsm_lease {
    uint64_t id;
    /* `left_ms` is 0 if it has ended, and its keys are not deleted yet. */
    int64_t ttl_ms, left_ms;
    size_t key_count;
};
bool fsm_lease_get(const struct fsm *fsm, uint64_t id, struct fsm_lease *lease);
size_t fsm_lease_count(const struct fsm *fsm);
/* Leases with ids greater than `after`, rising. */
void fsm_lease_each(const struct fsm *fsm, uint64_t after,
                    bool (*visit)(const struct fsm_lease *lease, void *context), void *context);
/* For the leader of `term`, by whose clock it is `stamp_ms`: when it must propose the next command because
 * of leases, in milliseconds from now: since one has ended, or to move their clock. INT64_MAX: there are
 * none. */
int64_t fsm_lease_due_ms(const struct fsm *fsm, int64_t stamp_ms, uint64_t term);
/* Visits the keys of all leases that have ended by then: they are deleted only if it is still so when that
 * command is applied. Revoking a lease has no such condition, so leases without keys (`key` is NULL) are
 * visited only if no command that was proposed before can renew them. */
void fsm_lease_each_ended(const struct fsm *fsm, int64_t stamp_ms, uint64_t term,
                          bool (*visit)(uint64_t lease, const struct fsm_bytes *key, void *context),
                          void *context);

/* The entries that clients append (FSM_ENTRY). */
struct fsm_log_entry {
    uint64_t index, term;
    /* It is for the program of --state-machine. */
    bool is_external;
    struct fsm_bytes text;
};
/* Visits the entries from index `from` on, oldest first, until `visit` returns false. */
void fsm_entries_each(const struct fsm *fsm, uint64_t from,
                      bool (*visit)(const struct fsm_log_entry *entry, void *context), void *context);
/* The index of the last entry that is no longer kept; 0: all are. */
uint64_t fsm_entries_removed(const struct fsm *fsm);
/* The index of the newest entry; 0: there was none. */
uint64_t fsm_entries_last(const struct fsm *fsm);
/* Memory of all entries that are kept: for each its text, and this much besides. */
#define FSM_ENTRY_BYTES 64
size_t fsm_entries_bytes(const struct fsm *fsm);

/* The meaning of an entry that is not external. `key` and `value` point into `text`. */
enum fsm_verb { FSM_VERB_NONE, FSM_VERB_PUT, FSM_VERB_GET, FSM_VERB_DELETE };
enum fsm_verb fsm_statement(struct fsm_bytes text, struct fsm_bytes *key, struct fsm_bytes *value);

/* What the command does with the key-value table. Sets `key` and `value` if it is an entry. */
enum fsm_verb fsm_changed_key(struct fsm_command *command);

/* The program of this queen has saved its state after entry `index`: it becomes part of dumps, and older
 * entries can be removed. Takes the content of `state`. Not allowed during a dump. */
void fsm_set_program_state(struct fsm *fsm, uint64_t index, struct hive_buffer *state);
/* Returns the index of the saved state; 0: there is none. */
uint64_t fsm_program_state(const struct fsm *fsm, struct fsm_bytes *state);

/* The saved state for another thread, as copying a large one takes long. It never changes, and is freed with
 * its last user. Any thread may release it. */
struct fsm_saved_state {
    struct hive_buffer bytes;
    atomic_uint users;
};
struct fsm_saved_state *fsm_share_program_state(const struct fsm *fsm);
void fsm_release_program_state(struct fsm_saved_state *state);

#endif
