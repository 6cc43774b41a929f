/* The warnings of a queen: problems with its disk, its peers and the tasks that do not stop it. */
#include <stdarg.h>
#include <stdio.h>

#include "base/cron.h"
#include "client/task.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/tls.h"
#include "queen/status.h"
#include "raft/configuration.h"

#define SLOW_WRITE_MS  250 /* an election timeout is of the same size */
#define SPARE_BYTES    (INT64_C(256) * 1024 * 1024)
#define LONG_START_MS  10000 /* after a failed start of this length, two more would take too long */
#define PLACING_MS     3000  /* an instance that has room has a drone by then */
#define CHECK_TASKS_MS 1000  /* there may be many */

#define LATE_RUN_MS (INT64_C(3600) * 1000)

#define BEHIND_MS          5000
#define CHECK_FOLLOWERS_MS 250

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
static bool is_overdue(const struct replica *replica, const struct fsm_schedule *schedule)
{
    struct fsm_task run;
    if (raft_role(replica_raft(replica)) != RAFT_LEADER || !schedule->served_ms ||
        !fsm_task_get(replica_machine(replica), schedule->last_run, &run) || fsm_task_is_finished(run.state))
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
    struct status_tracker *tracker = context;
    struct task_problems *problems = &tracker->task_problems;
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
    if (task->schedule && is_overdue(tracker->replica, task->schedule) && problems->overdue++ == 0)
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

static const struct task_problems *check_tasks(struct status_tracker *tracker, int64_t now_ms,
                                               int64_t time_ms)
{
    struct task_problems *problems = &tracker->task_problems;
    if (now_ms >= tracker->check_tasks_ms) {
        tracker->check_tasks_ms = now_ms + CHECK_TASKS_MS;
        *problems = (struct task_problems){.time_ms = time_ms, .waiting_since_ms = INT64_MAX};
        fsm_task_each_unfinished(replica_machine(tracker->replica), check_task, tracker);
    }
    return problems;
}

__attribute__((format(printf, 3, 4))) static void warn(struct queen_status *status, const char *type,
                                                       const char *format, ...)
{
    struct queen_warning *warning = &status->warnings[status->warning_count++];
    va_list arguments;
    va_start(arguments, format);
    warning->type = type;
    vsnprintf(warning->detail, sizeof warning->detail, format, arguments);
    va_end(arguments);
}

/* If the queen with this id has a loopback address: that of a member that has none. Otherwise NULL. */
static const char *find_remote_member(const struct raft_configuration *members, raft_id id)
{
    const struct raft_member *own = raft_configuration_find(members, id);
    if (!own || !hive_address_text_is_loopback(own->address))
        return NULL;
    for (size_t i = 0; i < members->count; i++)
        if (!hive_address_text_is_loopback(members->members[i].address))
            return members->members[i].address;
    return NULL;
}

static void warn_of_schedules(const struct task_problems *tasks, struct queen_status *status)
{
    if (tasks->failed_schedules > 1)
        warn(status, "tasks-run-failed", "the last runs of %zu schedules have failed, such as %s",
             tasks->failed_schedules, tasks->schedule_label);
    else if (tasks->failed_runs > 1)
        warn(status, "tasks-run-failed", "the last %u runs of %s have failed", (unsigned)tasks->failed_runs,
             tasks->schedule_label);
    else if (tasks->failed_runs)
        warn(status, "tasks-run-failed", "the last run of %s has failed", tasks->schedule_label);
    if (tasks->overdue > 1)
        warn(status, "tasks-run-overdue",
             "%zu schedules are overdue because their last runs have not ended, such as %s", tasks->overdue,
             tasks->overdue_label);
    else if (tasks->overdue)
        warn(status, "tasks-run-overdue", "%s is overdue because its last run has not ended",
             tasks->overdue_label);
}

void status_check_followers(struct status_tracker *tracker, int64_t now_ms, int64_t slowness)
{
    if (now_ms < tracker->check_followers_ms)
        return;
    const struct raft *raft = replica_raft(tracker->replica);
    struct lag_sample sample = {
        .now_ms = now_ms, .limit_ms = BEHIND_MS * slowness, .commit = raft_commit_index(raft)};
    if (raft_role(raft) == RAFT_LEADER)
        sample.peer_count = raft_peers(raft, sample.peers, HIVE_QUEENS);
    lag_update(&tracker->lag, &sample);
    tracker->check_followers_ms = now_ms + CHECK_FOLLOWERS_MS;
}

static void warn_of_followers(const struct lag *lag, struct queen_status *status)
{
    const char *address = NULL;
    size_t count = 0;
    for (size_t i = 0; status->role == RAFT_LEADER && i < status->peer_count; i++) {
        if (lag_is_behind(lag, status->peers[i].id) && count++ == 0)
            address = status->peers[i].address;
    }
    if (count > 1)
        warn(status, "slow-follower", "%zu queens do not keep up, such as %s", count, address);
    else if (count)
        warn(status, "slow-follower", "%s does not keep up", address);
}

void status_add_warnings(struct status_tracker *tracker, struct disk_state disk, const char *with_other_token,
                         int64_t clock_offset_ms, struct queen_status *status)
{
    int64_t now_ms = hive_clock_monotonic_ms(), time_ms = now_ms + clock_offset_ms;
    /* A snapshot needs as much room as the state, while the last one is still there. */
    int64_t needed_bytes = SPARE_BYTES + 2 * (int64_t)fsm_store_bytes(replica_machine(tracker->replica));
    size_t entries_bytes = fsm_entries_bytes(replica_machine(tracker->replica));
    struct hive_error expiry;
    const struct task_problems *tasks = check_tasks(tracker, now_ms, time_ms);
    status->waiting_ms = time_ms > tasks->waiting_since_ms ? time_ms - tasks->waiting_since_ms : 0;
    if (disk.write_ms >= SLOW_WRITE_MS)
        warn(status, "slow-disk", "a write to the log takes %lld ms", (long long)disk.write_ms);
    if (disk.free_bytes >= 0 && disk.free_bytes < needed_bytes)
        warn(status, "low-space", "%lld MB are free on the disk, and %lld MB are needed",
             (long long)(disk.free_bytes >> 20), (long long)(needed_bytes >> 20));
    uint64_t store_bytes = fsm_store_bytes(replica_machine(tracker->replica)),
             most_bytes = tracker->replica->config.store_bytes;
    if (most_bytes && store_bytes > most_bytes - most_bytes / 5)
        warn(status, "quota", "the store is nearly full; delete keys, or raise --max-store-bytes");
    if (entries_bytes > HIVE_ENTRIES_BYTES)
        warn(status, "state-machine",
             "%zu MB of entries wait for the state machine program, or until it saves its state",
             entries_bytes >> 20);
    warn_of_followers(&tracker->lag, status);
    if (with_other_token)
        warn(status, "wrong-token", "%s has another token than this queen", with_other_token);
    const char *remote = find_remote_member(raft_configuration(replica_raft(tracker->replica)), status->id);
    if (remote)
        warn(status, "loopback", "this queen has a loopback address, so %s may not reach it", remote);
    if (hive_tls_expires_soon(&expiry))
        warn(status, "certificate", "%s", expiry.message);
    if (tasks->unstable == 1)
        warn(status, "tasks-failing", "%s does not stay up", tasks->label);
    else if (tasks->service)
        warn(status, "tasks-failing", "%zu instances of %s do not stay up", tasks->unstable, tasks->label);
    else if (tasks->unstable)
        warn(status, "tasks-failing", "%zu programs do not stay up, such as %s", tasks->unstable,
             tasks->label);
    warn_of_schedules(tasks, status);
    if (tasks->unreachable == 1)
        warn(status, "tasks-unreachable", "%s is on a lost drone", tasks->unreachable_label);
    else if (tasks->unreachable)
        warn(status, "tasks-unreachable", "%zu programs are on lost drones, such as %s", tasks->unreachable,
             tasks->unreachable_label);
    if (tasks->down == 1)
        warn(status, "tasks-down", "an instance of %s does not run", tasks->down_label);
    else if (tasks->down)
        warn(status, "tasks-down", "%zu instances do not run, such as one of %s", tasks->down,
             tasks->down_label);
    /* After the failing programs, which are more urgent: a narrow screen shows only the first warning. */
    if (status->waiting_ms >= HIVE_TASK_LONG_WAITING_MS)
        warn(status, "tasks-waiting", "%s has been waiting for a drone for %lld s", tasks->waiting_label,
             (long long)(status->waiting_ms / 1000));
}
