/* Determines the next step of each unfinished task, and tracks the steps in progress. Pure, except for random
 * choices among equal drones. A task that needs nothing costs nothing. */
#ifndef SCHEDULER_H
#define SCHEDULER_H

#include "scheduler/policy.h"
#include "scheduler/schedules.h"

/* What waits for something that sends no notice is looked at again after this time. */
#define SCHEDULER_LOOK_MS 200

enum scheduler_step {
    SCHEDULER_NOTHING,
    SCHEDULER_ASSIGN,  /* propose to assign it to `drone` */
    SCHEDULER_INHERIT, /* have other data copied for it, or its data compared with its heir's copy */
    SCHEDULER_PLAN,    /* it is a service: see services_plan */
    SCHEDULER_TICK,    /* check whether the schedule is due (schedules.h) */
    SCHEDULER_MOVE,    /* propose to take it from its draining drone */
    SCHEDULER_GIVE_UP, /* propose that its unreachable attempt is lost */
    SCHEDULER_SEND,    /* send it to `drone`, which answers a repeated id and attempt with the task's state */
    SCHEDULER_GIVE_BACK, /* propose to take it from `drone`, which is suspect and has never received it */
};

/* An unfinished task or service. */
struct scheduler_item {
    uint64_t task;
    /* Of an instance; else 0. */
    uint64_t service;
    enum fsm_task_state state;
    /* As in the task. */
    uint64_t changed_index;
    uint32_t local_restarts;
    bool is_unreachable;
    /* Monotonic: since when this leader waits for its lost drone; 0: it does not. */
    int64_t unreachable_ms;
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
    /* According to that report, the program has ended, and its other processes are being stopped. */
    bool is_ending;
    /* According to the last report, its health check has failed or is overdue. */
    bool is_unhealthy;
    /* The last hold of its data was for a move. */
    bool is_data_moving;
    /* Why the data that it inherits could not be copied, or its heir's copy was not found equal; or NULL.
     * Owned. */
    char *copy_failure;
    /* Something has changed during its step, so the next one follows at once. */
    bool has_news;
    /* Monotonic: the next step is delayed until then, because the last one had no effect. */
    int64_t not_before_ms;
    /* How often its drone has rejected it. */
    int refusals;
    /* Time between the last two status requests. */
    int64_t pause_ms;
    bool is_program;
    struct policy policy;
    /* The drone that has the task, or gets it in this step. NULL: none. */
    struct live_drone *drone;
    /* The drone that keeps room for its next attempt, or for the next instance of this service; or NULL. */
    struct live_drone *reserved;
    /* Of a service; monotonic: changes of its instances are not planned before the first time, and it is not
     * spread before the second. */
    int64_t next_plan_ms, spread_ms;
    /* Of a service: its last step has let the drone of the next instance to stop fetch the new files. */
    bool has_prefetched;
    struct schedules_cache next_run;

    /* ---- for scheduler.c ---- */

    LIST_ENTRY(scheduler_item) on_drone, on_reserved, among_crowded;
    bool is_crowded;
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
    /* Also set by the caller: the present state, and how long programs without a time of their own wait for a
     * lost drone. */
    const struct fsm *fsm;
    int64_t lost_after_ms;
    /* Services whose instances could be spread, but not without stopping one first. */
    LIST_HEAD(, scheduler_item) crowded;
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

/* NULL: the task has ended, is held, or was not taken yet. */
struct scheduler_item *scheduler_find(struct scheduler *scheduler, uint64_t task);

/* The task `number` is new or has changed; NULL: it does not exist any more. */
void scheduler_take(struct scheduler *scheduler, uint64_t number, const struct fsm_task *task);

/* The drone of the task is gone. */
void scheduler_leave_drone(struct scheduler *scheduler, struct scheduler_item *item);
/* The drone's tasks and their services are due, as when its drain has begun or ended. */
void scheduler_wake(struct scheduler *scheduler, struct live_drone *drone);
/* The same for a suspect drone that answers again. Its programs may have ended meanwhile, so each is up only
 * after its next report. */
void scheduler_drone_returned(struct scheduler *scheduler, struct live_drone *drone);
/* The drone reports that the task has changed: its state is requested at once. */
void scheduler_ask(struct scheduler *scheduler, const struct live_drone *drone, uint64_t task);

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

/* Replaces the reservation of the item; NULL: none. It ends with the next assignment that it is for. */
void scheduler_reserve(struct scheduler *scheduler, struct scheduler_item *item, struct live_drone *drone);
/* Adds `change` to live_drone.instances for each instance of the service that is not being stopped. If `like`
 * is not NULL, only those of its revision count. */
void scheduler_count_instances(struct scheduler *scheduler, uint64_t service,
                               const struct scheduler_item *like, int change);
void scheduler_set_crowded(struct scheduler *scheduler, struct scheduler_item *item, bool is_crowded);

/* How long the leader waits for the lost drone of this program, unless it replaces it; INT64_MAX: for
 * ever. */
int64_t scheduler_patience_ms(const struct scheduler *scheduler, const struct scheduler_item *item);

/* Takes the report about a task that has run for HIVE_UPDATE_UP_MS: it is either up or ending. For each new
 * leader, it is neither at first. */
void scheduler_set_up(struct scheduler *scheduler, uint64_t task, bool is_up);
bool scheduler_is_up(struct scheduler *scheduler, uint64_t task);

/* Takes the report about a running task. A new leader knows of no unhealthy task until it has requested its
 * state. */
void scheduler_set_unhealthy(struct scheduler *scheduler, uint64_t task, bool is_unhealthy);
bool scheduler_is_unhealthy(struct scheduler *scheduler, uint64_t task);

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

/* Limits `needs` to the drone with the task's data, if it has any. False: it may not start anywhere. */
bool scheduler_narrow_to_data(const struct scheduler *scheduler, const struct fsm_task *task,
                              struct resources *needs);

#endif
