/* The commands of the replicated state machine, and their results. */
#ifndef STATE_COMMAND_H
#define STATE_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"

/* Commands. Fixed numbers: they are in logs on disk. */
enum fsm_command_type {
    /* Keys, leases and entries (keys.h). */
    FSM_KV_PUT = 1,
    FSM_KV_DELETE = 2,
    FSM_ENTRY = 17,       /* appends an entry for the users' own state machine */
    FSM_LEASE_GRANT = 18, /* a new lease; its id is the index of this entry */
    FSM_LEASE_RENEW = 19,
    FSM_LEASE_REVOKE = 20,  /* ends it now; removes it if it has no keys */
    FSM_KV_PUT_LEASED = 21, /* like FSM_KV_PUT, for a key that goes with a lease */
    FSM_KV_EXPIRE = 22,     /* deletes a key whose lease has ended */
    FSM_TXN = 23,           /* several of the others as one; see txn.c */
    FSM_KV_COMPARE = 24,    /* only in an FSM_TXN, as the next */
    FSM_KV_GET = 25,
    FSM_KV_DELETE_PREFIX = 38, /* deletes a page of the keys that start with `key` and follow `value` */
    /* Drones, tasks, data and projects (tasks.h, services.h, projects.h). */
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
    FSM_TASK_RESTART = 16,     /* begins it again: as a new attempt or, if it has ended, as a new task */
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
    FSM_PROJECT_OPEN = 39,     /* begins or resumes the upload of project `key`, whose index is `value` */
    FSM_PROJECT_PIECE = 40,    /* stores `value` as its piece number `slot` */
    FSM_PROJECTS_SWEEP = 41,   /* frees a part of what nothing has used for `ttl_ms` */
    FSM_DATA_START = 42,       /* like FSM_DATA_ASSIGN, to a drone that marks its copy before the start */
    FSM_DATA_MARKED = 43,      /* that drone has the issued generation on disk */
    FSM_DATA_HOLD = 44,        /* stops its instance, and starts nothing on it for `ttl_ms` */
    FSM_DATA_ADOPT = 45,       /* the directory `value` on `drone` is its current copy, as after a move */
    FSM_DRONE_ARRIVE = 46,     /* like FSM_DRONE_REGISTER, with a host name and a former address */
    FSM_DATA_UNUSED = 47,      /* the attempt has failed, and its folder is empty: see data_unused */
    FSM_DATA_INHERIT = 48,     /* like FSM_DATA_ADOPT, for a new copy of the data of application `name` */
    FSM_DATA_REPLACE = 49,     /* like FSM_DATA_ADOPT, for any copy that a user has chosen */
    FSM_COMMAND_TYPES          /* more than all of them */
};

/* The oldest format in which the encoded command may be used. */
unsigned fsm_command_format(const void *data, size_t bytes);

/* True if such commands are about drones, tasks or their data. */
bool fsm_is_for_scheduler(enum fsm_command_type type);

/* The condition of a KV_PUT, KV_DELETE or KV_COMPARE. */
enum fsm_condition {
    FSM_ALWAYS = 0,
    FSM_IF_INDEX = 1,  /* the key's modification index is `condition_index` (If-Match: "N") */
    FSM_IF_ABSENT = 2, /* the key does not exist (If-None-Match: *) */
    FSM_IF_EXISTS = 3, /* the key exists (If-Match: *) */
    FSM_IF_VALUE = 4,  /* the key exists, and has this value; only for KV_COMPARE */
};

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
    /* Any command: 1 to HIVE_IDEMPOTENCY_KEY_BYTES printable ASCII characters, chosen by the client; empty:
     * none. A second command with the same key is not applied, and has the result of the first one.
     * idempotency.c has the time limits. */
    struct fsm_bytes idempotency_key;
    /* KV: 1 to HIVE_KEY_BYTES; up to HIVE_VALUE_BYTES. DATA_DELETE and later: `key` is its name. */
    struct fsm_bytes key, value;
    enum fsm_condition condition;
    /* Only for FSM_IF_INDEX. */
    uint64_t condition_index;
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
    /* ---- only for drones, tasks and data; the enums are in tasks.h ---- */
    /* Address, 1 to HIVE_ADDRESS_BYTES - 1: DRONE_*, TASK_ASSIGN, TASK_UPDATE (the sender). */
    struct fsm_bytes drone;
    /* Up to HIVE_NAME_BYTES - 1; DRONE_REGISTER: the drone's, never empty; TASK_SUBMIT: the task's, may be
     * empty. */
    struct fsm_bytes name;
    /* DRONE_REGISTER: up to HIVE_NAME_BYTES - 1. */
    struct fsm_bytes version;
    /* DRONE_ARRIVE, both may be empty: see struct fsm_drone; and the address at which the drone of this name
     * was registered. It keeps the tasks, data and drain that it had there. */
    struct fsm_bytes hostname, former;
    /* DRONE_REGISTER: tasks at once. */
    uint32_t capacity;
    /* TASK_CREATE, TASK_CHANGE: which driver runs it, 1 to HIVE_TASK_KIND_BYTES - 1; and what that needs to
     * know, 1 to HIVE_TASK_TEXT_BYTES: not interpreted here. */
    struct fsm_bytes kind, spec;
    uint32_t restart; /* enum fsm_restart */
    /* TASK_CREATE, TASK_SCALE: the number of instances of a service, up to HIVE_REPLICAS; 0: the task is no
     * service. */
    uint32_t replicas;
    /* DRONE_DRAIN: enum fsm_drain. */
    uint32_t drain;
    /* SERVICE_STEP: enum fsm_step, the slot of a new instance, and the instance that the step is about. */
    uint32_t step, slot;
    uint64_t instance;
    /* SERVICE_STEP: what the leader has observed, with `replicas`. The step is refused if one of them has
     * changed, or fewer instances are ready; see also fsm_step_saw_instance_ready. SERVICE_ROLLBACK:
     * `revision` is the goal; 0: the previous one. */
    uint32_t revision, instances, ready_instances;
    /* TASK_PROGRESS: how often its drone has restarted this attempt; and 1 if the program is ready, or 0. */
    uint32_t restarts, is_ready;
    /* DATA_REPLACE: 1 if the leader sees the copy that is replaced, or 0. */
    uint32_t sees_replaced_copy;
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
    /* TASK_UPDATE, TASK_REPORT: enum fsm_task_state; RUNNING, a finished one, or PENDING. */
    uint32_t state;
    /* TASK_REPORT: of its program, or FSM_NO_EXIT_CODE; and the signal that ended it, or 0. */
    uint32_t exit_code, signal;
};

/* Returns true if the `instance` of an FSM_SERVICE_STEP was ready when the leader chose the step. The format
 * has no field for this fact: the leader counts the ready instances only if that instance is one of them. */
static inline bool fsm_step_saw_instance_ready(const struct fsm_command *step)
{
    return step->ready_instances > 0;
}

/* Encodes and decodes a command; command.c describes the format. Decoded fields point into `data`. Returns 0
 * or -EINVAL. */
void fsm_command_encode(const struct fsm_command *command, struct hive_buffer *buffer);
int fsm_command_decode(const void *data, size_t bytes, struct fsm_command *command, struct hive_error *error);

/* A hash over type and arguments of an encoded, valid command, without its time and idempotency key. */
uint64_t fsm_command_fingerprint(const void *data, size_t bytes);
/* True for 1 to HIVE_IDEMPOTENCY_KEY_BYTES printable ASCII characters. */
bool fsm_is_idempotency_key(struct fsm_bytes key);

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
    /* The command's own result, by its type; else 0. */
    union {
        uint32_t unmet;    /* TXN: the first comparison that did not hold, from 1; 0: all did */
        uint32_t deleted;  /* KV_DELETE_PREFIX: the number of keys */
        uint32_t attempt;  /* TASK_ASSIGN: the number of this assignment, from 1 */
        uint32_t released; /* TASK_RELEASE: the number of tasks */
        uint32_t revision; /* TASK_CHANGE, TASK_RESTART, SERVICE_ROLLBACK of a service, from format 4 on */
        uint32_t owners;   /* DATA_ (NOT_FOUND): how many the name can mean; see fsm_data_resolve */
        uint32_t stored;   /* any of them, as it is kept for an idempotency key */
    };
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

#endif
