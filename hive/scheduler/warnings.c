/* The warnings about tasks and their data. */
#include "base/cron.h"
#include "client/task.h"
#include "hive/clock.h"
#include "scheduler/control.h"
#include "scheduler/data_places.h"

#define LONG_START_MS  10000 /* after a failed start of this length, two more would take too long */
#define PLACING_MS     3000  /* an instance that has room has a drone by then */
#define CHECK_TASKS_MS 1000  /* there may be many */
#define LATE_RUN_MS    (INT64_C(3600) * 1000)

struct start {
    int64_t begun_ms;
    bool has_failed;
};

/* Finds out whether the last attempt has failed before its health check succeeded, after a long time. */
static void take_start(const struct fsm_task_event *event, void *context)
{
    struct start *start = context;
    if (event->state == FSM_TASK_ASSIGNED) {
        start->begun_ms = event->time_ms;
        return;
    }
    start->has_failed = event->state == FSM_TASK_FAILED && start->begun_ms &&
                        event->time_ms - start->begun_ms >= LONG_START_MS;
    start->begun_ms = 0;
}

static bool is_unstable(const struct fsm_task *task, int64_t time_ms)
{
    struct start start = {0};
    if (task->restarts == 0)
        return false;
    fsm_task_each_event(task, take_start, &start);
    struct hive_task document = {
        .state = fsm_task_state_name(task->state),
        .is_stopping = task->is_stopping,
        .started_at_ms = task->started_at_ms,
        .restarts = start.has_failed ? HIVE_TASK_MANY_RESTARTS : (int)task->restarts,
    };
    return hive_task_keeps_failing(&document, time_ms);
}

static void take_end(const struct fsm_task_event *event, void *context)
{
    int64_t *end_ms = context;
    if (event->state != FSM_TASK_PENDING && event->state != FSM_TASK_ASSIGNED)
        *end_ms = event->time_ms;
}

/* When the task began to wait for a drone: after its submission, its last run, or the pause after a failure.
 * A drone that refuses it does not end the waiting. */
static int64_t waiting_since_ms(const struct fsm_task *task)
{
    int64_t since_ms = task->submitted_at_ms;
    fsm_task_each_event(task, take_end, &since_ms);
    return task->not_before_ms > since_ms ? task->not_before_ms : since_ms;
}

static void write_label(const struct fsm_task *task, char label[HIVE_NAME_BYTES])
{
    fsm_task_id(task->number, label);
    if (*task->name)
        snprintf(label, HIVE_NAME_BYTES, "%s", task->name);
}

/* A job may wait for its turn, but an instance should run now, unless another one still does its work. */
static bool is_down(const struct fsm_task *task, int64_t time_ms)
{
    if (!task->service || task->replaces || task->is_stopping)
        return false;
    if (task->state == FSM_TASK_PENDING)
        return task->failures > 0 || time_ms - waiting_since_ms(task) >= PLACING_MS;
    return task->state == FSM_TASK_ASSIGNED && task->failures > 0;
}

/* A run that lasts beyond a due time only delays the next one. Beyond two, one is skipped. Only the leader's
 * wall clock counts for schedules. */
static bool is_overdue(const struct controller *controller, const struct fsm_schedule *schedule)
{
    struct fsm_task run;
    if (!controller->is_leading || !schedule->served_ms ||
        !fsm_task_get(queen_state(controller->config.queen), schedule->last_run, &run) ||
        fsm_task_is_finished(run.state))
        return false;
    int64_t now_ms = hive_clock_monotonic_ms() + hive_clock_offset_ms();
    int64_t due_ms = hive_cron_next_ms(schedule->cron, schedule->zone, schedule->served_ms, NULL);
    if (!due_ms || due_ms > now_ms)
        return false;
    return now_ms - due_ms >= LATE_RUN_MS ||
           hive_cron_next_ms(schedule->cron, schedule->zone, due_ms, NULL) <= now_ms;
}

static bool check_task(const struct fsm_task *task, void *context)
{
    struct controller *controller = context;
    struct task_problems *problems = &controller->task_problems;
    if (task->state == FSM_TASK_PENDING) {
        int64_t since_ms = waiting_since_ms(task);
        if (since_ms < problems->waiting_since_ms) {
            problems->waiting_since_ms = since_ms;
            write_label(task, problems->waiting_label);
        }
    }
    if (task->is_unreachable && problems->unreachable++ == 0)
        write_label(task, problems->unreachable_label);
    if (task->schedule && task->schedule->failed_runs && problems->failed_schedules++ == 0) {
        write_label(task, problems->schedule_label);
        problems->failed_runs = task->schedule->failed_runs;
    }
    if (task->schedule && is_overdue(controller, task->schedule) && problems->overdue++ == 0)
        write_label(task, problems->overdue_label);
    if (!is_unstable(task, problems->time_ms)) {
        if (is_down(task, problems->time_ms) && problems->down++ == 0)
            write_label(task, problems->down_label);
        return true;
    }
    if (problems->unstable++ == 0) {
        write_label(task, problems->label);
        problems->service = *task->name ? task->service : 0;
    } else if (task->service != problems->service) {
        problems->service = 0;
    }
    return true;
}

static void warn_of_schedules(const struct task_problems *tasks, struct queen_status *status)
{
    if (tasks->failed_schedules > 1)
        status_warn(status, "tasks-run-failed", "the last runs of %zu schedules have failed, such as %s",
                    tasks->failed_schedules, tasks->schedule_label);
    else if (tasks->failed_runs > 1)
        status_warn(status, "tasks-run-failed", "the last %u runs of %s have failed",
                    (unsigned)tasks->failed_runs, tasks->schedule_label);
    else if (tasks->failed_runs)
        status_warn(status, "tasks-run-failed", "the last run of %s has failed", tasks->schedule_label);
    if (tasks->overdue > 1)
        status_warn(status, "tasks-run-overdue",
                    "%zu schedules are overdue because their last runs have not ended, such as %s",
                    tasks->overdue, tasks->overdue_label);
    else if (tasks->overdue)
        status_warn(status, "tasks-run-overdue", "%s is overdue because its last run has not ended",
                    tasks->overdue_label);
}

static void warn_of_tasks(const struct task_problems *tasks, int64_t waiting_ms, struct queen_status *status)
{
    if (tasks->unstable == 1)
        status_warn(status, "tasks-failing", "%s does not stay up", tasks->label);
    else if (tasks->service)
        status_warn(status, "tasks-failing", "%zu instances of %s do not stay up", tasks->unstable,
                    tasks->label);
    else if (tasks->unstable)
        status_warn(status, "tasks-failing", "%zu programs do not stay up, such as %s", tasks->unstable,
                    tasks->label);
    warn_of_schedules(tasks, status);
    if (tasks->unreachable == 1)
        status_warn(status, "tasks-unreachable", "%s is on a lost drone", tasks->unreachable_label);
    else if (tasks->unreachable)
        status_warn(status, "tasks-unreachable", "%zu programs are on lost drones, such as %s",
                    tasks->unreachable, tasks->unreachable_label);
    if (tasks->down == 1)
        status_warn(status, "tasks-down", "an instance of %s does not run", tasks->down_label);
    else if (tasks->down)
        status_warn(status, "tasks-down", "%zu instances do not run, such as one of %s", tasks->down,
                    tasks->down_label);
    /* After the failing programs, which are more urgent: a narrow screen shows only the first warning. */
    if (waiting_ms >= HIVE_TASK_LONG_WAITING_MS)
        status_warn(status, "tasks-waiting", "%s has been waiting for a drone for %lld s",
                    tasks->waiting_label, (long long)(waiting_ms / 1000));
}

static void warn_of_crowding(const struct scheduler *scheduler, struct queen_status *status)
{
    const struct scheduler_item *item = LIST_FIRST(&scheduler->crowded);
    struct fsm_task service;
    char label[HIVE_NAME_BYTES];
    if (!item || !fsm_task_get(scheduler->fsm, item->task, &service))
        return;
    write_label(&service, label);
    status_warn(status, "tasks-crowded", "instances of %s share a drone while another has none: %s", label,
                item->policy.needs.data ? "see 'hive data'" : "'hive restart' spreads them");
}

static void warn_of_checks(const struct scheduler *scheduler, struct queen_status *status)
{
    const struct scheduler_item *item = LIST_FIRST(&scheduler->unhealthy);
    struct fsm_task task = {0};
    char label[HIVE_NAME_BYTES];
    while (item && !(fsm_task_get(scheduler->fsm, item->task, &task) && fsm_task_is_ready(&task)))
        item = LIST_NEXT(item, among_unhealthy);
    if (!item)
        return;
    write_label(&task, label);
    status_warn(status, "tasks-unhealthy", "%s fails its health check", label);
}

int64_t controller_add_warnings(struct controller *controller, struct queen_status *status)
{
    struct task_problems *tasks = &controller->task_problems;
    int64_t now_ms = hive_clock_monotonic_ms();
    int64_t time_ms = now_ms + queen_clock_offset_ms(controller->config.queen);
    char text[sizeof status->warnings->detail];
    if (now_ms >= controller->check_tasks_ms) {
        controller->check_tasks_ms = now_ms + CHECK_TASKS_MS;
        *tasks = (struct task_problems){.time_ms = time_ms, .waiting_since_ms = INT64_MAX};
        fsm_task_each_unfinished(queen_state(controller->config.queen), check_task, controller);
    }
    int64_t waiting_ms = time_ms > tasks->waiting_since_ms ? time_ms - tasks->waiting_since_ms : 0;
    warn_of_tasks(tasks, waiting_ms, status);
    warn_of_checks(&controller->scheduler, status);
    warn_of_crowding(&controller->scheduler, status);
    if (controller->is_leading && data_place_describe_loss(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-missing", "%s", text);
    if (controller->is_leading && data_place_describe_stray(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-copy", "%s", text);
    return waiting_ms;
}
