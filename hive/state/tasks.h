/* Reading drones and tasks. All pointers are valid until the next fsm_apply. */
#ifndef STATE_TASKS_H
#define STATE_TASKS_H

#include "state/state_machine.h"

/* A step of the leader for a service or schedule. The numbers of this enum and of fsm_drain, fsm_task_state
 * and fsm_restart are stored, and must not change. */
enum fsm_step {
    FSM_STEP_NONE = 0,
    FSM_STEP_START = 1, /* adds an instance, perhaps as a spare that will replace `instance` */
    FSM_STEP_STOP = 2,
    FSM_STEP_MAKE_ROOM = 3, /* stops an instance before it is replaced, as a spare has no room */
    FSM_STEP_MOVE = 4,      /* moves an instance off a draining drone, like FSM_TASK_MOVE */
    FSM_STEP_COMPLETE = 5,  /* records that the present revision is good */
    FSM_STEP_FAIL = 6,      /* rolls back to the last good revision, as `instance` does not stay up */
};

enum fsm_drain {
    FSM_DRAIN_END = 0,
    FSM_DRAIN_BEGIN = 1,
    FSM_DRAIN_FORCE = 2,  /* programs are also stopped if they cannot run elsewhere */
    FSM_DRAIN_FORGET = 3, /* from format 5 on: stops reporting a lost drone */
};

enum fsm_task_state {
    FSM_TASK_PENDING = 1,
    FSM_TASK_ASSIGNED = 2,
    FSM_TASK_RUNNING = 3,
    FSM_TASK_SUCCEEDED = 4, /* this state and the next three are finished */
    FSM_TASK_FAILED = 5,
    FSM_TASK_STOPPED = 6,
    FSM_TASK_LOST = 7,
    /* An unfinished task of a restored backup. The original cluster may have run it, so it waits until a user
     * releases it. */
    FSM_TASK_HELD = 8,
    /* A service. It does not run itself, but is the template for other tasks, its instances. */
    FSM_TASK_SERVICE = 9,
    /* A schedule: the template for other tasks, its runs, which are made one after the other at set times. */
    FSM_TASK_SCHEDULED = 10,
};
bool fsm_task_is_finished(enum fsm_task_state state);
const char *fsm_task_state_name(enum fsm_task_state state); /* "pending" … */
/* Returns the task state that has this name, such as "pending", or 0 if there is none. */
enum fsm_task_state fsm_task_state_of(const char *name);

/* The policy that decides whether a task that has ended becomes pending again. A stopped task never does. */
enum fsm_restart {
    FSM_RESTART_NEVER = 0,
    FSM_RESTART_ON_FAILURE = 1, /* also if its drone was lost */
    FSM_RESTART_ALWAYS = 2,
};

/* The exit code of a program that has none, because it never ran or was ended by a signal. */
#define FSM_NO_EXIT_CODE UINT32_MAX

/* The text in the detail of a task whose drone could not store all output. */
#define FSM_OUTPUT_LOST "a part of its output is lost"
/* The beginning of the detail of a success, if the program has left processes behind. */
#define FSM_LEFT_BEHIND "exit code 0, but what it left in the background was stopped"

struct fsm_drone {
    /* The drone's address, name and release. None of them is NULL. */
    const char *address, *name, *version;
    /* The host name of the drone's machine. It is empty if the drone has sent none, or if another drone has
     * that name (fsm_drone_may_use_hostname). */
    const char *hostname;
    uint32_t capacity;
    int64_t registered_at_ms;
    /* The log index of the drone's last registration. */
    uint64_t registered_index;
    /* The number of tasks that are assigned to the drone or running on it. */
    uint32_t task_count;
    /* Whether the drone gets no more tasks, and whether that drain began with FSM_DRAIN_FORCE. */
    bool is_draining, is_forced;
    /* The time at which the drone was removed. Only fsm_drone_each_lost sets it. */
    int64_t lost_at_ms;
};

/* The log has no command for a drone that stops by itself. Such a drone is registered once more with this
 * capacity, which no drone can request, and is then removed. */
#define FSM_STOPPED_CAPACITY 0

/* Returns true if the removed drone has stopped by itself, and false if the leader has lost the drone. */
static inline bool fsm_drone_has_stopped(const struct fsm_drone *drone)
{
    return drone->capacity == FSM_STOPPED_CAPACITY;
}

#define FSM_CRON_BYTES 256

struct fsm_schedule {
    /* The cron expression and time zone (base/cron.h). The state does not interpret them, as the time zone
     * data of two queens can differ. */
    char cron[FSM_CRON_BYTES], zone[HIVE_NAME_BYTES];
    /* The time at which `cron` or `zone` was last changed. */
    int64_t changed_at_ms;
    /* The time on the leader's wall clock up to which no run is due, or 0 if no step has followed the
     * change. */
    int64_t served_ms;
    /* The number of the last run, which is the only one that can be unfinished, or 0. */
    uint64_t last_run;
    /* From format 5 on: the end of the last successful run, or 0; and the failed or lost runs since. */
    int64_t succeeded_at_ms;
    uint32_t failed_runs;
};

struct fsm_task {
    /* The log index of the task's submission, which is unique. */
    uint64_t number;
    /* The task's name. It may be empty, but is never NULL. */
    const char *name;
    /* The name of the driver that runs the task; never NULL. The kind "text" has a `text`, all others a
     * `spec`. */
    const char *kind;
    struct fsm_bytes text, spec;
    enum fsm_task_state state;
    enum fsm_restart restart;
    /* True if a stop was requested. It stays set after the task has ended. */
    bool is_stopping;
    /* True if the task is to be stopped on its drone and then be pending again, as in a drain or a
     * restart. */
    bool is_moving;
    /* True if the task is moving because of TASK_RESTART, and so runs again however this attempt ends. */
    bool must_restart;
    /* True for a service, whatever its state. `replicas` is the number of instances that it should have, and
     * `instances` the number that it has that are neither finished nor stopping. */
    bool is_service;
    uint32_t replicas, instances;
    /* The number of those instances that are from before the last TASK_CHANGE, and the log index of that
     * command or 0. An instance keeps the index that its service had when the instance was made. */
    uint32_t outdated;
    uint64_t changed_index;
    /* For an instance, the number of its service; otherwise 0. */
    uint64_t service;
    /* The ports of a running program, in the form that struct fsm_command describes; never NULL. */
    const char *ports;
    /* The address of the drone to which the task was last assigned, or empty before the first assignment. */
    const char *drone;
    /* A text for people about the task's state; never NULL. */
    const char *detail;
    /* The number of assignments so far. */
    uint32_t attempt;
    /* The times of these events. Each is 0 until its event has happened. */
    int64_t submitted_at_ms, assigned_at_ms, finished_at_ms;
    /* The time at which the last attempt was reported as running, or 0 if it has not been yet. */
    int64_t started_at_ms;
    /* The time before which a pending task that was restarted is not assigned; otherwise 0. */
    int64_t not_before_ms;
    /* The number of restarts since the task last ran for HIVE_RESTART_STABLE_MS. */
    uint32_t restarts;
    /* The exit code and the signal that ended the last attempt; see struct fsm_command. */
    uint32_t exit_code, signal;
    /* The encoded events, which fsm_task_each_event reads. */
    struct fsm_bytes events;

    /* ---- from format 4 on ---- */

    /* True if the task is assigned and its program has started, but is not ready. */
    bool is_unready;
    /* True if the task has started, and its drone is not registered any more. */
    bool is_unreachable;
    /* The number of attempts that have ended by themselves since one has run for HIVE_RESTART_STABLE_MS. */
    uint32_t failures;
    /* How often its drone has restarted the present attempt. */
    uint32_t local_restarts;
    /* The drone that had the task when that drone's last drain began, or empty; never NULL. */
    const char *drained_from;
    /* For an instance: its number among the instances with data, from 1, and the instance that it was started
     * to replace. Each is 0 if there is none. */
    uint32_t slot;
    uint64_t replaces;
    /* The number of the task's revision, from 1. */
    uint32_t revision;
    /* For a service: the last revision that has stayed up, and the revision that the last change has undone.
     * Each is 0 if there is none. */
    uint32_t good_revision, rolled_back_from;
    /* Whether the service's last change is incomplete, and whether that change has needed
     * FSM_STEP_MAKE_ROOM. */
    bool is_changing, has_made_room;
    /* The encoded revisions, which fsm_revisions_of reads. */
    struct fsm_bytes revisions;
    /* For a schedule in any state, its times and results; otherwise NULL. Its steps set `changed_index`,
     * too. */
    struct fsm_schedule *schedule;
    /* For a run, the number of its schedule; otherwise 0. */
    uint64_t scheduled_by;

    /* ---- from format 5 on ---- */

    /* The task's application, or empty; never NULL, and never changed. A job with data has the `slot` 1. */
    const char *application;
};

/* A change of a task's state. Only the newest HIVE_TASK_EVENTS are kept. */
struct fsm_task_event {
    int64_t time_ms;
    /* The state that the attempt reached. After FAILED and LOST, the task itself may be pending again. */
    enum fsm_task_state state;
    uint32_t attempt, exit_code, signal;
    struct fsm_bytes drone, detail;
};
/* Visits the recorded events of the task, oldest first. Clusters of format 0 and 1 record no events. */
void fsm_task_each_event(const struct fsm_task *task,
                         void (*visit)(const struct fsm_task_event *event, void *context), void *context);

/* What the recorded events of a task say about its runs. */
struct fsm_runs {
    uint32_t attempt;
    /* How often the present attempt, and the earlier ones, were reported as running. */
    int present, earlier;
    /* The drone of the last earlier run, or empty if the program has ended by itself since. The run of a
     * pending task's last attempt is an earlier one. */
    struct fsm_bytes former;
};
struct fsm_runs fsm_task_runs(const struct fsm_task *task);

/* Returns true if the task is assigned or running. */
bool fsm_task_is_on_drone(const struct fsm_task *task);
/* Returns true if the task is a job of an application that has failed or is lost. From format 6 on, such a
 * job can be stopped although it has finished. */
bool fsm_task_is_failed_job(const struct fsm_task *task);
/* Returns true if clients can use the task: it runs, has passed its check, is reachable, and is not being
 * stopped. */
bool fsm_task_is_ready(const struct fsm_task *task);

/* Returns true if the task seems to have run for HIVE_UPDATE_UP_MS at `time_ms`, on the clock of the state,
 * and is not moving. */
bool fsm_task_is_up(const struct fsm_task *task, int64_t time_ms);

/* Writes the id of the task with this number, such as "task-42", to `id`. */
void fsm_task_id(uint64_t number, char id[HIVE_ID_BYTES]);
/* Returns the number in a task's id, such as 42 for "task-42", or 0 if `id` is not the id of a task. */
uint64_t fsm_task_number(const char *id);

bool fsm_drone_get(const struct fsm *fsm, const char *address, struct fsm_drone *drone);
/* Visits the registered drones with addresses greater than `after` in byte order, until `visit` returns
 * false. An empty `after` starts at the first drone. */
void fsm_drone_each(const struct fsm *fsm, const char *after,
                    bool (*visit)(const struct fsm_drone *drone, void *context), void *context);
/* Returns the host name of the registered or lost drone at this address, or "" if it is unknown. */
const char *fsm_drone_hostname(const struct fsm *fsm, const char *address);
/* Returns true if the drone at `address` may use `hostname`, because no other registered drone has that word
 * as its name or host name. */
bool fsm_drone_may_use_hostname(const struct fsm *fsm, const char *address, const char *hostname);
size_t fsm_drone_count(const struct fsm *fsm);
/* The number of lost drones that the state remembers. */
#define FSM_LOST_DRONES 100
/* Visits the last drones that were removed without a drain and have not returned, oldest first. They are
 * recorded from format 5 on. */
void fsm_drone_each_lost(const struct fsm *fsm, void (*visit)(const struct fsm_drone *drone, void *context),
                         void *context);

bool fsm_task_get(const struct fsm *fsm, uint64_t number, struct fsm_task *task);
/* Visits the tasks with numbers greater than `after` in ascending order, until `visit` returns false. */
void fsm_task_each(const struct fsm *fsm, uint64_t after,
                   bool (*visit)(const struct fsm_task *task, void *context), void *context);
/* Visits the unfinished tasks until `visit` returns false. The cost does not depend on the finished ones. */
void fsm_task_each_unfinished(const struct fsm *fsm,
                              bool (*visit)(const struct fsm_task *task, void *context), void *context);
/* Visits the unfinished instances of a service by ascending number, until `visit` returns false. */
void fsm_task_each_instance(const struct fsm *fsm, uint64_t service,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context);
/* Visits the tasks on the drone at `address` by ascending number, until `visit` returns false. */
void fsm_task_each_on_drone(const struct fsm *fsm, const char *address,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context);

/* Returns the number of the service's ready instances. This function and the next two do not walk them. */
uint32_t fsm_ready_instances(const struct fsm *fsm, uint64_t service);
#define FSM_ANY_DRONE ((struct fsm_bytes){0})
/* Returns true if the service has an unfinished instance that is not ready. Unless `former` is FSM_ANY_DRONE,
 * an instance only counts if it is not running, and fsm_task_runs has that former drone for it. */
bool fsm_has_unready_instance(const struct fsm *fsm, uint64_t service, struct fsm_bytes former);
/* Returns the oldest ready instance that was started to replace `old` and has the same revision, or NULL. */
const struct fsm_task *fsm_ready_spare(const struct fsm *fsm, const struct fsm_task *old);

struct fsm_task_counts {
    /* The numbers of tasks that are in these states now. Schedules count as services. */
    uint64_t pending, assigned, running, held, services;
    /* The numbers of tasks that have ever ended in these states. */
    uint64_t succeeded, failed, stopped, lost;
};
struct fsm_task_counts fsm_task_counts(const struct fsm *fsm);

/* Whether the table of tasks has room, and if not, which limit is reached. */
enum fsm_task_room {
    FSM_TASKS_HAVE_ROOM,
    FSM_TASKS_TOO_MANY,  /* HIVE_TASKS_UNFINISHED */
    FSM_TASKS_TOO_LARGE, /* HIVE_TASKS_UNFINISHED_BYTES */
};
/* Returns whether there is room for one more unfinished task whose text or description has this size. */
enum fsm_task_room fsm_task_room(const struct fsm *fsm, size_t bytes);

#endif
