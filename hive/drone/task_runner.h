/* The tasks of a drone: those that wait, those that run, and the results of the last ones. A task is known by
 * its cluster, id and attempt. The same attempt runs once, however often it is requested.
 *
 * Threads: any, except for create, start, stop and destroy, which belong to the drone's owner. */
#ifndef DRONE_TASK_RUNNER_H
#define DRONE_TASK_RUNNER_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "state/tasks.h"
#include "supervisor/terms.h"

struct task_runner;
struct task;

/* How one kind of task is run. */
struct driver {
    /* Also the field of a task's JSON that selects this driver: {"text": …}. */
    const char *name;

    /* Checks the value of that field: 0, or -EINVAL and a message that names the field. Any thread. */
    int (*check)(const cJSON *spec, struct hive_error *error);

    /* Starts the task on the drone's only task thread, and must not keep it for long. Calls task_report with
     * RUNNING if the work continues elsewhere, and with the result, then or later. */
    void (*start)(struct task *task);

    /* Stops an attempt that was started, unless it has ended. Its end is reported as usual. It gets the
     * longer of `grace_ms` and its own grace period. NULL: such tasks end by themselves. Any thread. */
    void (*stop)(void *context, const char *id, uint32_t attempt, int64_t grace_ms);
    void *context;
};

/* Up to `capacity` tasks at once. The results of the last `remembered` finished ones are kept. */
struct task_runner *task_runner_create(int capacity, size_t remembered);

/* From now on, `changed` is called, by any thread, when a task with protocol 2 changes and no request
 * waits for that. Call it before there are tasks. */
void task_runner_observe(struct task_runner *task_runner, void (*changed)(void *context, const char *id),
                         void *context);

/* Starts the task thread. 0 or a negative errno. */
int task_runner_start(struct task_runner *task_runner, struct hive_error *error);

/* True if the start of one task hangs: at the disk, or at standard output that nobody reads. Then no other
 * task can begin, and all are refused. */
bool task_runner_is_stalled(struct task_runner *task_runner);

/* Instead of a thread: task_runner_submit starts the drivers itself, so they must never block. */
void task_runner_start_here(struct task_runner *task_runner);

/* Refuses tasks that have not begun, and waits for the task thread. */
void task_runner_stop(struct task_runner *task_runner);

/* Answers all requests that still wait. Call it after task_runner_stop, once the drivers have stopped: a
 * program that continues without this drone may never report that it runs. */
void task_runner_answer_rest(struct task_runner *task_runner);
void task_runner_destroy(struct task_runner *task_runner);

/* Adds a task that was started before this process, and was in this state. Its driver reports the state
 * again. `cluster`: as in its order. */
struct task *task_runner_adopt(struct task_runner *task_runner, const struct driver *driver, const char *id,
                               uint32_t attempt, const char *cluster, enum fsm_task_state state);

/* Gives an adopted task the terms of its order. */
void task_set_terms(struct task *task, const struct task_terms *terms);

/* Makes a finished attempt a running one again, which its driver reports as usual. NULL: a queen has received
 * the result or has ordered a stop, or another task has taken its place. */
struct task *task_runner_resume(struct task_runner *task_runner, const char *id, uint32_t attempt);

/* True if an unfinished task has this lasting directory. */
bool task_runner_uses_data(struct task_runner *task_runner, const char *name);

/* True if a task has not ended. */
bool task_runner_is_busy(struct task_runner *task_runner);

/* A queen's request. */
struct task_order {
    const char *id;
    /* The queen's assignments of this task, counted from 1. */
    uint32_t attempt;
    /* HOST:PORT of the queen that sent it. */
    const char *queen;
    /* The cluster that it leads, and its term. Empty and 0 from older versions. */
    const char *cluster;
    uint64_t term;
    /* It is an instance of a service. */
    bool is_instance;
    /* In an order to stop: the least grace period that the program gets, or 0. */
    int64_t grace_ms;
    struct task_terms terms;
    const struct driver *driver;
    /* The driver's field, checked. Owned by the task runner after task_runner_submit. */
    cJSON *spec;
};

struct task_answer {
    /* 0, or why the task was not started: -EBUSY (at capacity, or its data is in use), -ESHUTDOWN (stopping),
     * -ESTALE (a later attempt of the same task is known), -EIO (this drone cannot start it: see `detail`).
     * From drone.h also: -EPERM (the queen no longer leads), -EAGAIN (the drone does not know yet who leads),
     * -EACCES (this drone does not run programs). */
    int code;
    /* If `code` is 0: RUNNING, or the result. */
    enum fsm_task_state state;
    /* Why it failed or could not be started; else empty. */
    const char *detail;
    /* See struct fsm_command. */
    uint32_t exit_code, signal;
    char ports[HIVE_TASK_PORTS_BYTES];
    /* With RUNNING: the program has failed or ended soon after its start, and its rest is being stopped. */
    bool is_ending;
    /* See struct task_status. */
    bool is_unhealthy, has_empty_data;
    /* With RUNNING: it is not ready yet. */
    bool is_starting;
    /* By this drone: see restarts.h. */
    int restarts;
};
typedef void task_reply(const struct task_answer *answer, void *context);

/* Starts the task unless it is known. Calls `reply` once, from here or from the task thread, when the task
 * runs or has ended. */
void task_runner_submit(struct task_runner *task_runner, struct task_order *order, task_reply *reply,
                        void *context);

/* Stops the programs that other clusters than this one have ordered. */
void task_runner_stop_other_clusters(struct task_runner *task_runner, const char *cluster);

/* Calls `reply` at once with the state of this attempt; -ENOENT: it is not known, or is not of `cluster`
 * (empty: any). If a queen has asked, it has the result from then on. */
void task_runner_find(struct task_runner *task_runner, const char *cluster, const char *id, uint32_t attempt,
                      bool is_queen, task_reply *reply, void *context);

/* The state of this attempt for others than queens; 0: it is not known. */
enum fsm_task_state task_runner_state(struct task_runner *task_runner, const char *id, uint32_t attempt);

/* True if a task has ended a moment ago, and no queen has its result yet. */
bool task_runner_has_news(struct task_runner *task_runner);

/* Stops the attempts of this task up to that of the order, of which only id, attempt and cluster are used.
 * Those that have not begun never will. Then replies like task_runner_find: the task may still be RUNNING.
 * HIVE_ALL_ATTEMPTS only stops what runs now, since the cluster may use the id for a later task. */
void task_runner_stop_task(struct task_runner *task_runner, const struct task_order *order, task_reply *reply,
                           void *context);

/* Appends `,"running":…,"done":…,"failed":…,"tasks":[…]`: the unfinished tasks, and how many are finished. */
void task_runner_health_json(struct task_runner *task_runner, struct hive_buffer *json);

/* ---- for drivers ---- */

const char *task_id(const struct task *task);
uint32_t task_attempt(const struct task *task);
const char *task_cluster(const struct task *task);
const struct driver *task_driver(const struct task *task);
const cJSON *task_spec(const struct task *task);
/* See struct task_order. */
const struct task_terms *task_terms(const struct task *task);
bool task_is_instance(const struct task *task);

/* True once the drone is stopping: a driver that blocks must give up. */
bool task_is_stopping(const struct task *task);

/* Reports FSM_TASK_RUNNING, FSM_TASK_SUCCEEDED, or FSM_TASK_FAILED with the reason in `detail`. After the
 * result, the driver must not use the task. Any thread. */
void task_report(struct task *task, enum fsm_task_state state, const char *detail);

/* Instead of a report: the task cannot be started because of this drone, for example since its disk is full.
 * Another drone may get it, or this one again. The driver must not use the task afterwards. */
void task_refuse(struct task *task, const char *reason);

/* The same as task_report with the exit code or signal of a program. `code` is ignored. */
void task_report_result(struct task *task, const struct task_answer *result);

/* The same with what a supervisor has written. */
void task_report_status(struct task *task, const struct task_status *status);

#endif
