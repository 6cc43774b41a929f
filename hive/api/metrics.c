/* GET /metrics: numbers of this node in the text format of Prometheus. Names end with the unit; counters,
 * which start at 0 with the process, end with _total. */
#include <inttypes.h>

#include "api/answer.h"
#include "api/node.h"
#include "api/routes.h"
#include "api/usage.h"
#include "drone/drone.h"
#include "hive/clock.h"
#include "hive/version.h"
#include "io/disk_thread.h"
#include "queen/queen.h"
#include "queen/status.h"
#include "raft/configuration.h"
#include "scheduler/controller.h"
#include "state/projects.h"
#include "state/services.h"

/* The lines before the values of a metric. */
static void begin(struct hive_buffer *text, const char *name, const char *type, const char *help)
{
    hive_buffer_format(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* A metric with one value. */
static void add(struct hive_buffer *text, const char *name, const char *type, const char *help, double value)
{
    begin(text, name, type, help);
    hive_buffer_format(text, "%s %.15g\n", name, value);
}

static void add_labelled(struct hive_buffer *text, const char *name, const char *label, const char *of,
                         double value)
{
    hive_buffer_format(text, "%s{%s=\"%s\"} %.15g\n", name, label, of, value);
}

/* ---- the process ---- */

static void add_process(struct hive_buffer *text, const struct node *node)
{
    add(text, "process_cpu_seconds_total", "counter", "Processor time.", node_usage_cpu_s());
    add(text, "process_resident_memory_bytes", "gauge", "Resident memory.",
        (double)node_usage_memory_bytes());
    add(text, "process_start_time_seconds", "gauge", "Start of the process, as Unix time.",
        (double)(node->started_ms + hive_clock_offset_ms()) / 1000);
    begin(text, "hive_build_info", "gauge", "Always 1, with the version of the program.");
    add_labelled(text, "hive_build_info", "version", HIVE_VERSION, 1);
}

static void add_http(struct hive_buffer *text, const struct node *node)
{
    const uint64_t *answers = hive_server_answers(node->server);
    begin(text, "hive_http_requests_total", "counter", "Answered requests, by the class of the status.");
    for (size_t i = 2; i < HIVE_STATUS_CLASSES; i++) {
        const char class[] = {(char)('0' + i), 'x', 'x', '\0'};
        add_labelled(text, "hive_http_requests_total", "status", class, (double)answers[i]);
    }
}

/* ---- queens ---- */

static void add_raft(struct hive_buffer *text, const struct node *node, const struct queen_status *status)
{
    struct raft_configuration members, bootstrap;
    queen_members(node->queen, &members, &bootstrap);
    /* clang-format off */
    const struct { const char *name, *type, *help; double value; } metrics[] = {
        {"hive_queen_is_ready",            "gauge",   "1 if this queen can serve requests.", node_queen_is_ready(status)},
        {"hive_raft_term",                 "gauge",   "Current term.", (double)status->term},
        {"hive_raft_is_leader",            "gauge",   "1 on the leader, else 0.", status->role == RAFT_LEADER},
        {"hive_raft_is_voter",             "gauge",   "1 if this queen has a vote, else 0.", status->standing == RAFT_STATUS_VOTER},
        {"hive_raft_has_leader",           "gauge",   "1 if this queen knows a leader.", *status->leader != '\0'},
        {"hive_raft_voters",               "gauge",   "Queens with a vote, up or not.", (double)raft_configuration_voters(&members)},
        {"hive_raft_leader_changes_total", "counter", "New leaders that this queen has seen.", (double)queen_leader_changes(node->queen)},
        {"hive_raft_last_index",           "gauge",   "Last entry of the log.", (double)status->last},
        {"hive_raft_commit_index",         "gauge",   "Last committed entry.", (double)status->commit},
        {"hive_raft_applied_index",        "gauge",   "Last entry that was applied to the state.", (double)status->applied},
        {"hive_raft_snapshot_index",       "gauge",   "Last entry in the newest snapshot.", (double)status->snapshot},
        {"hive_raft_log_entries",          "gauge",   "Entries that the log still has.", (double)(status->last - status->first + 1)},
    };
    /* clang-format on */
    for (size_t i = 0; i < sizeof metrics / sizeof *metrics; i++)
        add(text, metrics[i].name, metrics[i].type, metrics[i].help, metrics[i].value);
    if (status->role != RAFT_LEADER)
        return;
    begin(text, "hive_raft_peer_lag_entries", "gauge",
          "On the leader: entries that a queen has not acknowledged.");
    for (size_t i = 0; i < status->peer_count; i++)
        add_labelled(text, "hive_raft_peer_lag_entries", "peer", status->peers[i].address,
                     (double)(status->last - status->peers[i].match));
}

/* docs/alerts.md lists them. */
static void add_warnings(struct hive_buffer *text, const struct queen_status *status)
{
    begin(text, "hive_warning", "gauge", "1 for each warning of this queen, as in hive status.");
    for (size_t i = 0; i < status->warning_count; i++)
        add_labelled(text, "hive_warning", "type", status->warnings[i].type, 1);
}

static void add_disk(struct hive_buffer *text, const struct node *node)
{
    const char *name = "hive_disk_sync_seconds";
    const struct sync_times *times = queen_sync_times(node->queen);
    begin(text, name, "histogram", "Time to write and sync a batch of log entries.");
    for (size_t i = 0; i < SYNC_BOUNDS; i++)
        hive_buffer_format(text, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, sync_bounds_s[i],
                           times->below[i]);
    hive_buffer_format(text, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n%s_sum %.9g\n%s_count %" PRIu64 "\n", name,
                       times->count, name, times->sum_s, name, times->count);
}

static void add_state(struct hive_buffer *text, const struct node *node, const struct shortfalls *all)
{
    const struct fsm *fsm = queen_state(node->queen);
    const struct fsm_task_counts tasks = fsm_task_counts(fsm);
    add(text, "hive_keys", "gauge", "Keys in the store.", (double)fsm_kv_count(fsm));
    add(text, "hive_keys_bytes", "gauge",
        "Size of all keys, values and projects; each key counts at least 128 bytes.",
        (double)fsm_store_bytes(fsm));
    add(text, "hive_keys_limit_bytes", "gauge", "Limit of that size (--max-store-bytes); 0: none.",
        (double)node->config->max_store_bytes);
    add(text, "hive_projects_bytes", "gauge", "The part of that size that the files of tasks take.",
        (double)fsm_projects_bytes(fsm));
    add(text, "hive_drones", "gauge", "Registered drones.", (double)fsm_drone_count(fsm));
    begin(text, "hive_tasks", "gauge", "Unfinished tasks, by state.");
    add_labelled(text, "hive_tasks", "state", "held", (double)tasks.held);
    add_labelled(text, "hive_tasks", "state", "pending", (double)tasks.pending);
    add_labelled(text, "hive_tasks", "state", "assigned", (double)tasks.assigned);
    add_labelled(text, "hive_tasks", "state", "running", (double)tasks.running);
    add(text, "hive_tasks_waiting_seconds", "gauge", "Since when the oldest task waits for a drone.",
        (double)all->waiting_ms / 1000);
    begin(text, "hive_shortfalls", "gauge", "Services, jobs and schedules that are not as wanted, by kind.");
    for (enum shortfall_kind kind = SHORTFALL_NONE + 1; kind < SHORTFALL_KINDS; kind++)
        add_labelled(text, "hive_shortfalls", "kind", shortfall_terms[kind].name, (double)all->counts[kind]);
    begin(text, "hive_tasks_finished_total", "counter", "Tasks that have ever ended, by how they did.");
    add_labelled(text, "hive_tasks_finished_total", "state", "succeeded", (double)tasks.succeeded);
    add_labelled(text, "hive_tasks_finished_total", "state", "failed", (double)tasks.failed);
    add_labelled(text, "hive_tasks_finished_total", "state", "stopped", (double)tasks.stopped);
    add_labelled(text, "hive_tasks_finished_total", "state", "lost", (double)tasks.lost);
}

/* A gauge with a value for each service, or for each schedule. */
struct task_metric {
    const char *name, *help;
    bool is_of_schedules;
    double (*value)(const struct node *node, const struct fsm_task *task);
};

static double wanted_instances(const struct node *node, const struct fsm_task *task)
{
    (void)node;
    return task->replicas;
}

static double ready_instances(const struct node *node, const struct fsm_task *task)
{
    return fsm_ready_instances(queen_state(node->queen), task->number);
}

static double failed_runs(const struct node *node, const struct fsm_task *task)
{
    (void)node;
    return task->schedule->failed_runs;
}

static double last_success_s(const struct node *node, const struct fsm_task *task)
{
    struct answer_clock clock = answer_clock(node);
    return (double)answer_time(&clock, task->schedule->succeeded_at_ms) / 1000;
}

static const struct task_metric task_metrics[] = {
    {"hive_service_wanted_instances", "Instances that a service should have.", false, wanted_instances},
    {"hive_service_ready_instances", "Instances of a service that clients can use.", false, ready_instances},
    {"hive_schedule_failed_runs", "Runs that have failed since the last success.", true, failed_runs},
    {"hive_schedule_last_success_timestamp_seconds", "End of the last good run; 0: none.", true,
     last_success_s},
};

struct task_values {
    struct hive_buffer *text;
    const struct node *node;
    const struct task_metric *metric;
};

/* Names need no escapes, but several tasks can have the same. */
static bool add_task_value(const struct fsm_task *task, void *context)
{
    const struct task_values *values = context;
    const struct task_metric *metric = values->metric;
    const struct fsm *fsm = queen_state(values->node->queen);
    bool has_results = task->schedule && fsm_format(fsm) >= 5;
    if (metric->is_of_schedules ? !has_results : task->state != FSM_TASK_SERVICE)
        return true;
    char id[HIVE_ID_BYTES], label[FSM_FULL_NAME_BYTES];
    fsm_task_label(fsm, task, label);
    fsm_task_id(task->number, id);
    hive_buffer_format(values->text, "%s{%s=\"%s\",task=\"%s\"} %.15g\n", metric->name,
                       metric->is_of_schedules ? "schedule" : "service", *label ? label : id, id,
                       metric->value(values->node, task));
    return true;
}

static void add_task_metrics(struct hive_buffer *text, const struct node *node)
{
    for (size_t i = 0; i < sizeof task_metrics / sizeof *task_metrics; i++) {
        struct task_values values = {text, node, &task_metrics[i]};
        begin(text, values.metric->name, "gauge", values.metric->help);
        fsm_task_each_unfinished(queen_state(node->queen), add_task_value, &values);
    }
}

static void add_drone_warnings(struct hive_buffer *text, const struct node *node)
{
    struct hive_warning warnings[DRONE_WARNINGS];
    size_t count = drone_warnings(node->drone, warnings);
    begin(text, "hive_warning", "gauge", "1 for each warning of this drone, as in hive drones.");
    for (size_t i = 0; i < count; i++)
        add_labelled(text, "hive_warning", "type", warnings[i].type, 1);
}

static void add_programs(struct hive_buffer *text, const struct node *node)
{
    const char *cpu = "hive_task_cpu_cores", *memory = "hive_task_memory_bytes";
    struct hive_usage usage = {0};
    drone_usage(node->drone, &usage);
    begin(text, cpu, "gauge", "Cores that a program has kept busy in the last seconds.");
    for (size_t i = 0; i < usage.program_count; i++)
        add_labelled(text, cpu, "task", usage.programs[i].id, usage.programs[i].cpu_percent / 100);
    begin(text, memory, "gauge", "Resident memory of a program with all its processes.");
    for (size_t i = 0; i < usage.program_count; i++)
        add_labelled(text, memory, "task", usage.programs[i].id, (double)usage.programs[i].memory_bytes);
    hive_usage_finish(&usage);
}

void handle_metrics(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct hive_buffer text = {0};
    add_process(&text, node);
    add_http(&text, node);
    if (node->queen) {
        struct queen_status status;
        queen_status(node->queen, &status);
        add_raft(&text, node, &status);
        add_disk(&text, node);
        const struct shortfalls *all = controller_add_warnings(node->controller, &status);
        add_warnings(&text, &status);
        add_state(&text, node, all);
        add_task_metrics(&text, node);
    } else {
        add(&text, "hive_drone_is_ready", "gauge", "1 if a queen knows this drone.",
            drone_is_ready(node->drone));
        add_drone_warnings(&text, node);
        add_programs(&text, node);
    }
    hive_request_reply(request, 200, "text/plain; version=0.0.4", text.data, text.size);
    hive_buffer_finish(&text);
}
