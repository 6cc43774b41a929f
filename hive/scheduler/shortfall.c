/* Finds the shortfalls of tasks; shortfall.h has the overview. */
#include "scheduler/shortfall.h"

#include <sys/param.h>

#include "base/cron.h"
#include "hive/clock.h"
#include "reports/task.h"
#include "scheduler/control.h"

#define LONG_START_MS 10000 /* after a failed start of this length, two more would take too long */
#define PLACING_MS    3000  /* an instance that has room has a drone by then */
#define LISTENING_MS  10000 /* without a health check, a program is ready before it listens */
/* A change with an obstacle is stalled after this time without progress. */
#define STALLED_MS 60000
/* For this long after its start, a program that is not confirmed as up counts as starting. */
#define CONFIRMED_MS (2 * HIVE_UPDATE_UP_MS)
/* A schedule is overdue if its last run delays the next one by this time. */
#define LATE_RUN_MS (INT64_C(3600) * 1000)
/* A survey is reused for a millisecond per this number of tasks. */
#define TASKS_PER_MS   50
#define SURVEY_MOST_MS 1000

/* clang-format off */
const struct shortfall_terms shortfall_terms[SHORTFALL_KINDS] = {
    [SHORTFALL_NONE]        = {"",            NULL,                ""},
    [SHORTFALL_UNKNOWN]     = {"unknown",     NULL,                "has not been checked by this queen yet"},
    [SHORTFALL_STARTING]    = {"starting",    NULL,                "is starting"},
    [SHORTFALL_CHANGING]    = {"changing",    NULL,                "is being changed"},
    [SHORTFALL_MOVING]      = {"moving",      NULL,                "is moving with its data"},
    /* The drone warns of this one. */
    [SHORTFALL_UNPUBLISHED] = {"unpublished", NULL,                "has a port that a drone cannot open"},
    [SHORTFALL_STALLED]     = {"stalled",     "tasks-stalled",     "is in a change that has made no progress "
                               "for over a minute"},
    [SHORTFALL_WAITING]     = {"waiting",     "tasks-waiting",     "has had no drone for over a minute"},
    [SHORTFALL_UNREACHED]   = {"unreached",   "tasks-unreached",   "cannot be reached through its published "
                               "port: a drone cannot connect to an instance at the address of its drone"},
    [SHORTFALL_UNHEALTHY]   = {"unhealthy",   "tasks-unhealthy",   "fails its health check"},
    [SHORTFALL_DOWN]        = {"down",        "tasks-down",        "is not up"},
    [SHORTFALL_UNREACHABLE] = {"unreachable", "tasks-unreachable", "is on a drone that does not answer"},
    [SHORTFALL_OVERDUE]     = {"overdue",     "tasks-run-overdue", "is overdue, as its last run has not ended"},
    [SHORTFALL_RUN_FAILED]  = {"run-failed",  "tasks-run-failed",  "has failed in its last run"},
    [SHORTFALL_JOB_FAILED]  = {"failed",      "tasks-job-failed",  "has failed, so its application is incomplete"},
    [SHORTFALL_FAILING]     = {"failing",     "tasks-failing",     "does not stay up"},
    [SHORTFALL_HELD]        = {"held",        "tasks-held",        "is held until 'hive restore', or "
                               "'hive tasks release --all'"},
};
/* clang-format on */

/* The comparison for one service, job or schedule. */
struct comparison {
    struct controller *controller;
    const struct fsm *fsm;
    int64_t time_ms;
    unsigned kinds;
    /* The number of its programs, how long the newest has run, and how long the oldest has waited. */
    uint32_t programs;
    int64_t youngest_ms, waiting_ms;
    /* The time since the last sign of progress, and whether a program is stopped for a hold of its data. */
    int64_t quiet_ms;
    bool is_stopped_for_hold;
};

static void add(struct comparison *comparison, enum shortfall_kind kind)
{
    if (kind)
        comparison->kinds |= 1U << kind;
}

enum shortfall_kind shortfall_worst(unsigned kinds)
{
    enum shortfall_kind kind = SHORTFALL_KINDS - 1;
    while (kind && !(kinds & 1U << kind))
        kind--;
    return kind;
}

/* ---- programs ---- */

/* What the events of a task show about its attempts. */
struct past {
    int64_t assigned_ms;
    /* The time of the task's submission or last run. A drone that refuses the task does not end the
     * waiting. */
    int64_t waiting_since_ms;
    /* How the last attempt ended, or 0, and whether it failed after a long start without becoming ready. */
    enum fsm_task_state end;
    bool has_failed_slowly;
};

static void take_event(const struct fsm_task_event *event, void *context)
{
    struct past *past = context;
    if (event->state == FSM_TASK_ASSIGNED) {
        past->assigned_ms = event->time_ms;
        return;
    }
    if (event->state != FSM_TASK_PENDING)
        past->waiting_since_ms = event->time_ms;
    if (fsm_task_is_finished(event->state))
        past->end = event->state;
    past->has_failed_slowly = event->state == FSM_TASK_FAILED && past->assigned_ms &&
                              event->time_ms - past->assigned_ms >= LONG_START_MS;
    past->assigned_ms = 0;
}

static bool keeps_failing(const struct fsm_task *task, const struct past *past, int64_t time_ms)
{
    const struct hive_task document = {
        .state = fsm_task_state_name(task->state),
        .is_stopping = task->is_stopping,
        .started_at_ms = task->started_at_ms,
        .restarts = task->restarts && past->has_failed_slowly ? HIVE_TASK_MANY_RESTARTS : (int)task->restarts,
    };
    return hive_task_keeps_failing(&document, time_ms);
}

/* Returns the kind of shortfall for a program that should run but is not known to be up. `item` is the
 * scheduler's record of the task, and is NULL on a follower. */
static enum shortfall_kind name_absence(const struct comparison *comparison, const struct fsm_task *task,
                                        const struct scheduler_item *item, const struct past *past)
{
    if (task->is_stopping || task->is_moving)
        return SHORTFALL_CHANGING;
    if (task->state == FSM_TASK_RUNNING && item && item->is_ending)
        return SHORTFALL_DOWN;
    bool is_young = llabs(comparison->time_ms - task->started_at_ms) < CONFIRMED_MS;
    if (task->state == FSM_TASK_RUNNING)
        return is_young ? SHORTFALL_STARTING : SHORTFALL_UNKNOWN;
    if (task->replaces && !past->end) /* another instance still does its work */
        return SHORTFALL_CHANGING;
    bool was_ended_on_purpose = !past->end || past->end == FSM_TASK_STOPPED;
    bool lacks_drone = task->state == FSM_TASK_PENDING && (!item || item->is_homeless) &&
                       comparison->time_ms - past->waiting_since_ms >= PLACING_MS;
    return was_ended_on_purpose && !lacks_drone ? SHORTFALL_STARTING : SHORTFALL_DOWN;
}

/* Adds the shortfalls of one job or instance to the comparison in `context`. Always returns true. */
static bool compare_program(const struct fsm_task *task, void *context)
{
    struct comparison *comparison = context;
    const struct scheduler_item *item = scheduler_find(&comparison->controller->scheduler, task->number);
    const struct fsm_data *data = fsm_data_of(comparison->fsm, task);
    struct past past = {.waiting_since_ms = task->submitted_at_ms};
    fsm_task_each_event(task, take_event, &past);
    comparison->programs++;
    comparison->youngest_ms = MIN(comparison->youngest_ms, comparison->time_ms - task->started_at_ms);
    const struct live_drone *home = item ? item->drone : NULL;
    if (data)
        home = drone_health_find(&comparison->controller->drone_health, data->drone);
    comparison->quiet_ms = MIN(comparison->quiet_ms, comparison->time_ms - past.waiting_since_ms);
    if (home)
        comparison->quiet_ms = MIN(comparison->quiet_ms, hive_clock_monotonic_ms() - home->advanced_ms);
    if (data && fsm_data_is_held(data, comparison->time_ms)) {
        comparison->is_stopped_for_hold |= task->state == FSM_TASK_PENDING;
        add(comparison, item && item->is_data_moving ? SHORTFALL_MOVING : SHORTFALL_CHANGING);
        return true;
    }
    if (task->state == FSM_TASK_PENDING)
        comparison->waiting_ms = MAX(comparison->waiting_ms,
                                     comparison->time_ms - MAX(past.waiting_since_ms, task->not_before_ms));
    const struct live_drone *drone = item && task->spec.size ? item->drone : NULL;
    if (task->service && drone && drone->is_draining)
        add(comparison, SHORTFALL_CHANGING);
    /* A job may wait for its turn, and a program that is repeated after each success need not stay up. */
    bool must_run = task->service || (task->restart == FSM_RESTART_ALWAYS && past.end != FSM_TASK_SUCCEEDED);
    bool is_up = fsm_task_is_ready(task) && item && item->is_up;
    if (task->is_unreachable || (drone && drone->is_suspect))
        add(comparison, SHORTFALL_UNREACHABLE);
    else if (fsm_task_is_ready(task) && item && item->is_unhealthy)
        add(comparison, SHORTFALL_UNHEALTHY);
    else if (must_run && !is_up && !keeps_failing(task, &past, comparison->time_ms))
        add(comparison, name_absence(comparison, task, item, &past));
    if (keeps_failing(task, &past, comparison->time_ms))
        add(comparison, SHORTFALL_FAILING);
    return true;
}

/* Adds a shortfall if a drone cannot open a published port of the task, or cannot connect to its programs. */
static void compare_ports(struct comparison *comparison, const struct fsm_task *task)
{
    const struct drone_health *health = &comparison->controller->drone_health;
    if (!comparison->controller->is_leading || !comparison->programs)
        return;
    if (publisher_find_fault(health, task->spec, PUBLISHER_UNOPENED, NULL))
        add(comparison, SHORTFALL_UNPUBLISHED);
    if (publisher_find_fault(health, task->spec, PUBLISHER_UNREACHED, NULL))
        add(comparison, comparison->youngest_ms < LISTENING_MS ? SHORTFALL_STARTING : SHORTFALL_UNREACHED);
}

/* ---- services, schedules and jobs ---- */

static void compare_service(struct comparison *comparison, const struct fsm_task *service)
{
    fsm_task_each_instance(comparison->fsm, service->number, compare_program, comparison);
    if (comparison->programs < service->replicas)
        add(comparison, SHORTFALL_STARTING);
    bool is_changing = service->outdated || (service->is_changing && service->replicas);
    if (is_changing || comparison->programs > service->replicas)
        add(comparison, SHORTFALL_CHANGING);
    compare_ports(comparison, service);
}

/* Returns true if a schedule's unfinished run has lasted beyond two due times, so that a run is skipped, or
 * beyond one by LATE_RUN_MS. A run that lasts only a little beyond a due time merely delays the next one.
 * Followers return false, since only the leader's wall clock counts for schedules. */
static bool is_overdue(const struct comparison *comparison, const struct fsm_schedule *schedule)
{
    struct fsm_task run;
    if (!comparison->controller->is_leading || !schedule->served_ms ||
        !fsm_task_get(comparison->fsm, schedule->last_run, &run) || fsm_task_is_finished(run.state))
        return false;
    int64_t now_ms = hive_clock_monotonic_ms() + hive_clock_offset_ms();
    int64_t due_ms = hive_cron_next_ms(schedule->cron, schedule->zone, schedule->served_ms, NULL);
    if (!due_ms || due_ms > now_ms)
        return false;
    return now_ms - due_ms >= LATE_RUN_MS ||
           hive_cron_next_ms(schedule->cron, schedule->zone, due_ms, NULL) <= now_ms;
}

/* Sets the job that `context` points to to NULL, and ends the visit, if `task` has its name and
 * application. */
static bool find_successor(const struct fsm_task *task, void *context)
{
    const struct fsm_task **job = context;
    if (strcmp(task->name, (*job)->name) == 0 && strcmp(task->application, (*job)->application) == 0)
        *job = NULL;
    return *job;
}

/* Returns true if the job has failed and its application still needs it, since 'hive apply' creates nothing
 * that depends on a failed job. The job is needed until it is stopped, as by 'hive down', or a later task has
 * its name. */
static bool is_owed(const struct fsm *fsm, const struct fsm_task *job)
{
    if (fsm_format(fsm) < 6 || !fsm_task_is_failed_job(job) || job->is_stopping)
        return false;
    fsm_task_each(fsm, job->number, find_successor, &job);
    return job;
}

/* Returns true if a change or move of the task has made no progress for STALLED_MS, and has an obstacle or
 * waits for a hold of its data. A slow start or stop is no obstacle, since a timeout ends it. */
static bool is_stalled(const struct comparison *comparison, const struct fsm_task *task)
{
    struct service_progress progress;
    struct fsm_revisions revisions;
    enum shortfall_kind worst = shortfall_worst(comparison->kinds);
    bool is_calm_change = worst == SHORTFALL_CHANGING || worst == SHORTFALL_MOVING;
    if (!is_calm_change || !comparison->controller->is_leading || comparison->quiet_ms < STALLED_MS)
        return false;
    if (comparison->is_stopped_for_hold || !task->is_service)
        return comparison->is_stopped_for_hold;
    fsm_revisions_of(task, &revisions);
    if (revisions.count &&
        comparison->time_ms - revisions.items[revisions.count - 1].created_at_ms < STALLED_MS)
        return false;
    return controller_service_progress(comparison->controller, task, &progress) && progress.obstacle;
}

/* Returns the shortfalls of a service, job or schedule. An instance has none, as it counts for its
 * service. */
static struct comparison compare(struct controller *controller, const struct fsm_task *task, int64_t time_ms)
{
    struct comparison comparison = {.controller = controller,
                                    .fsm = queen_state(controller->config.queen),
                                    .time_ms = time_ms,
                                    .youngest_ms = INT64_MAX,
                                    .quiet_ms = INT64_MAX};
    if (task->service)
        return comparison;
    if (fsm_task_is_finished(task->state)) {
        add(&comparison, is_owed(comparison.fsm, task) ? SHORTFALL_JOB_FAILED : SHORTFALL_NONE);
    } else if (task->state == FSM_TASK_HELD) {
        add(&comparison, SHORTFALL_HELD);
    } else if (task->schedule) {
        add(&comparison, task->schedule->failed_runs ? SHORTFALL_RUN_FAILED : SHORTFALL_NONE);
        add(&comparison, is_overdue(&comparison, task->schedule) ? SHORTFALL_OVERDUE : SHORTFALL_NONE);
    } else if (task->is_service) {
        compare_service(&comparison, task);
    } else {
        compare_program(task, &comparison);
        if (fsm_task_is_ready(task))
            compare_ports(&comparison, task);
    }
    if (comparison.waiting_ms >= HIVE_TASK_LONG_WAITING_MS)
        add(&comparison, SHORTFALL_WAITING);
    if (is_stalled(&comparison, task))
        add(&comparison, SHORTFALL_STALLED);
    return comparison;
}

unsigned shortfall_of(struct controller *controller, const struct fsm_task *task)
{
    return compare(controller, task, queen_clock_ms(controller->config.queen)).kinds;
}

/* ---- all tasks ---- */

struct survey {
    struct controller *controller;
    int64_t time_ms, tasks;
};

static bool survey_task(const struct fsm_task *task, void *context)
{
    struct survey *survey = context;
    struct shortfalls *all = &survey->controller->shortfalls;
    const struct comparison comparison = compare(survey->controller, task, survey->time_ms);
    survey->tasks++;
    all->kinds |= comparison.kinds;
    all->waiting_ms = MAX(all->waiting_ms, comparison.waiting_ms);
    for (unsigned kind = 0; comparison.kinds >> kind; kind++)
        if (comparison.kinds & 1U << kind && all->counts[kind]++ == 0)
            all->firsts[kind] = task->number;
    return true;
}

const struct shortfalls *shortfall_survey(struct controller *controller)
{
    struct survey survey = {.controller = controller, .time_ms = queen_clock_ms(controller->config.queen)};
    int64_t now_ms = hive_clock_monotonic_ms();
    if (now_ms >= controller->survey_due_ms) {
        controller->shortfalls = (struct shortfalls){0};
        fsm_task_each(queen_state(controller->config.queen), 0, survey_task, &survey);
        controller->survey_due_ms = now_ms + MIN(survey.tasks / TASKS_PER_MS, SURVEY_MOST_MS);
    }
    return &controller->shortfalls;
}

void shortfall_describe(struct controller *controller, const struct shortfalls *all, enum shortfall_kind kind,
                        char *text, size_t bytes)
{
    const struct fsm *fsm = queen_state(controller->config.queen);
    char label[FSM_FULL_NAME_BYTES];
    struct hive_buffer line = {0};
    struct fsm_task task = {.name = ""};
    *text = '\0';
    if (!all->counts[kind])
        return;
    fsm_task_id(all->firsts[kind], label);
    if (fsm_task_get(fsm, all->firsts[kind], &task) && *task.name)
        fsm_task_label(fsm, &task, label);
    hive_buffer_format(&line, "%s %s", label, shortfall_terms[kind].text);
    uint32_t ready = fsm_ready_instances(fsm, task.number);
    if (task.state == FSM_TASK_SERVICE && ready < task.replicas)
        hive_buffer_format(&line, " (%u of %u ready)", (unsigned)ready, (unsigned)task.replicas);
    if (kind == SHORTFALL_RUN_FAILED && task.schedule && task.schedule->failed_runs > 1)
        hive_buffer_format(&line, " (%u in a row)", (unsigned)task.schedule->failed_runs);
    if (all->counts[kind] > 1)
        hive_buffer_format(&line, ", like %zu more", all->counts[kind] - 1);
    snprintf(text, bytes, "%s", line.data);
    hive_buffer_finish(&line);
}
