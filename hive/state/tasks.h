/* Reading drones and tasks. All pointers are valid until the next fsm_apply. */
#ifndef STATE_TASKS_H
#define STATE_TASKS_H

#include "state/state_machine.h"

/* Fixed numbers, as in the next three. */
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

struct fsm_drone {
    /* Never NULL. */
    const char *address, *name, *version;
    /* That of its machine; empty if it has sent none, or another drone has it
     * (fsm_drone_may_use_hostname). */
    const char *hostname;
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
    /* A stop was requested, and its drone has not reported the end yet. It stays set after the end. */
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
/* True for a job of an application that has failed or is lost. From format 6 on, it can be stopped even
 * so. */
bool fsm_task_is_failed_job(const struct fsm_task *task);
/* True if clients can use it: it runs, has passed its check, is reachable, and is not being stopped. */
bool fsm_task_is_ready(const struct fsm_task *task);

/* True if the task seems to have run for HIVE_UPDATE_UP_MS at `time_ms`, on the clock of the state, and is
 * not moving. */
bool fsm_task_is_up(const struct fsm_task *task, int64_t time_ms);

/* "task-" and the number. */
void fsm_task_id(uint64_t number, char id[HIVE_ID_BYTES]);
/* 0 if `id` is not the id of a task. */
uint64_t fsm_task_number(const char *id);

bool fsm_drone_get(const struct fsm *fsm, const char *address, struct fsm_drone *drone);
/* Those after this address ("": all), in byte order. */
void fsm_drone_each(const struct fsm *fsm, const char *after,
                    bool (*visit)(const struct fsm_drone *drone, void *context), void *context);
/* The host name of the drone at this address, also of a lost one; or "". */
const char *fsm_drone_hostname(const struct fsm *fsm, const char *address);
/* False if another registered drone than that at `address` has this word as its name or host name. */
bool fsm_drone_may_use_hostname(const struct fsm *fsm, const char *address, const char *hostname);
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

#endif
