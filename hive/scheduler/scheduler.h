/* Determines the next step of each unfinished task, and tracks the steps in progress. Pure, except for random
 * choices among equal drones. A task that needs nothing costs nothing. */
#ifndef SCHEDULER_H
#define SCHEDULER_H

#include "scheduler/drone_health.h"

enum scheduler_step {
    SCHEDULER_NOTHING,
    SCHEDULER_ASSIGN,  /* propose to assign it to `drone` */
    SCHEDULER_SPAWN,   /* propose one more instance of this service */
    SCHEDULER_REPLACE, /* stop one outdated instance of this service, if it is time: see scheduler_replace */
    SCHEDULER_SEND,    /* send it to `drone`, which answers a repeated id and attempt with the task's state */
    SCHEDULER_GIVE_BACK, /* propose to take it from `drone`, which is suspect and has never received it */
};

/* An unfinished task, or a service that lacks instances or has outdated ones. */
struct scheduler_item {
    uint64_t task;
    /* Of an instance; else 0. */
    uint64_t service;
    enum fsm_task_state state;
    /* A step is in progress. */
    bool is_busy;
    /* That step assigns it to `drone`. */
    bool is_assigning;
    /* The task has ended. It is removed when its step ends. */
    bool is_gone;
    /* This leader has assigned it, and no order can have reached its drone. */
    bool is_unsent;
    /* It was being stopped when its last step began. */
    bool is_stopping;
    /* Its drone has reported that the program still runs after HIVE_UPDATE_UP_MS. Its age alone does not
     * prove that: no report may have arrived meanwhile. */
    bool is_up;
    /* This leader has requested that report, whatever the answer was. */
    bool was_asked;
    /* Monotonic: the next step is delayed until then, because the last one had no effect. */
    int64_t not_before_ms;
    /* How often its drone has rejected it. */
    int refusals;
    /* Time between the last two status requests. */
    int64_t pause_ms;
    /* What a program reserves. */
    bool is_program;
    struct resources needs;
    /* The drone that has the task, or gets it in this step. NULL: none. */
    struct live_drone *drone;

    /* ---- for scheduler.c ---- */

    LIST_ENTRY(scheduler_item) on_drone;
    RB_ENTRY(scheduler_item) by_task;
    /* In the tree `instances`, if it is one. */
    RB_ENTRY(scheduler_item) by_service;
    /* In one of the trees `waiting` and `homeless`, unless it is busy. */
    RB_ENTRY(scheduler_item) in_queue;
    bool is_homeless;
};

RB_HEAD(scheduler_tasks, scheduler_item);
RB_HEAD(scheduler_instances, scheduler_item);
RB_HEAD(scheduler_waiting, scheduler_item);
RB_HEAD(scheduler_homeless, scheduler_item);

struct scheduler {
    struct drone_health *health;
    /* How far the clock of the replicated state is ahead of the monotonic one. Set by the caller. */
    int64_t offset_ms;
    struct scheduler_tasks tasks;
    struct scheduler_instances instances;
    /* By not_before_ms. */
    struct scheduler_waiting waiting;
    /* Tasks that no drone could take: programs before texts, and the oldest first. They are tried again,
     * beginning at `next_homeless`, until `tried_news` is what drone_health.news was when that round
     * began. */
    struct scheduler_homeless homeless;
    uint64_t next_homeless, round_news, tried_news;
    bool is_next_text;
};

void scheduler_init(struct scheduler *scheduler, struct drone_health *health);
/* Forgets all tasks. Steps that are in progress end without effect. */
void scheduler_clear(struct scheduler *scheduler);

/* Reads what a program needs: "cpus", "memory_mb", "labels" and "placement" of its specification. */
void scheduler_read_needs(const struct fsm_task *task, struct resources *needs);

/* The task `number` is new or has changed; NULL: it does not exist any more. */
void scheduler_take(struct scheduler *scheduler, uint64_t number, const struct fsm_task *task);

/* The drone of the task is gone. */
void scheduler_leave_drone(struct scheduler *scheduler, struct scheduler_item *item);
/* The drone was suspect, and answers again: it can get the tasks that are assigned to it. */
void scheduler_wake(struct scheduler *scheduler, struct live_drone *drone);

/* True if a drone has room again, and there are tasks that waited for that. */
bool scheduler_has_homeless(struct scheduler *scheduler);
/* Returns the next task that may be assigned since a drone has room again, and 0 if there is none. */
uint64_t scheduler_next_homeless(struct scheduler *scheduler);
/* Returns the next task whose time has come, or 0. */
uint64_t scheduler_next_waiting(struct scheduler *scheduler, int64_t now_ms);

/* Returns the step of a task that one of these two has returned. Any step except NOTHING is in progress until
 * scheduler_done. */
enum scheduler_step scheduler_begin(struct scheduler *scheduler, const struct fsm_task *task, int64_t now_ms,
                                    struct live_drone **drone);

/* Of the instances of a service that has outdated ones: the one to replace now, first those that do not run
 * anyway, then those on suspect drones. 0: none, since not all that were replaced have run long enough.
 * `now_ms` is on the clock of the replicated state. */
uint64_t scheduler_replace(struct scheduler *scheduler, const struct fsm *fsm, const struct fsm_task *service,
                           int64_t now_ms);

/* An instance of the service's present program that should be up by its age, but is not; 0: none. */
uint64_t scheduler_find_unconfirmed(struct scheduler *scheduler, const struct fsm *fsm,
                                    const struct fsm_task *service, int64_t now_ms);

/* Set and read `is_up` and `was_asked` of the task. Each new leader begins with false. */
void scheduler_set_up(struct scheduler *scheduler, uint64_t task, bool is_up);
bool scheduler_was_asked(struct scheduler *scheduler, uint64_t task);
bool scheduler_is_up(struct scheduler *scheduler, uint64_t task);

/* Sets `is_unsent` of the task, and returns what it was. Each new leader begins with false. */
bool scheduler_set_unsent(struct scheduler *scheduler, uint64_t task, bool is_unsent);

/* The step has ended. The next one may start at `not_before_ms`. */
void scheduler_done(struct scheduler *scheduler, uint64_t task, int64_t not_before_ms);

/* The drone has rejected the task. Returns true if it has done so too often: then
 * the task must be reassigned. */
bool scheduler_is_refused(struct scheduler *scheduler, uint64_t task);

/* The longest time between two status requests for this task: that between heartbeats, or less for an
 * instance that has not run for HIVE_UPDATE_UP_MS yet. */
int64_t scheduler_longest_pause(const struct scheduler *scheduler, const struct fsm_task *task,
                                int64_t now_ms);

/* Returns the delay before the next status request for a running task. It is short at first, because many
 * tasks are short, and doubles each time, up to `most_ms`. */
int64_t scheduler_pause(struct scheduler *scheduler, uint64_t task, int64_t most_ms);

/* A heartbeat has reported that the task still runs. If the status requests have reached `most_ms`, and a
 * program is up, the next one is only sent at `not_before_ms`. */
void scheduler_confirm(struct scheduler *scheduler, uint64_t task, int64_t most_ms, int64_t not_before_ms);

/* When the next delayed step is due; INT64_MAX: there is none. */
int64_t scheduler_due_ms(struct scheduler *scheduler);

#endif
