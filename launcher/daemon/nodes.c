/* Requests only change what is wanted of a node. After every event, nodes_act compares that with what is
 * there and takes the next step, so that no step depends on an earlier one, and a later request replaces an
 * earlier one. */
#include "daemon/nodes.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/reason.h"
#include "base/stop_signal.h"
#include "control/cluster_status.h"
#include "daemon/grace.h"
#include "daemon/joining.h"
#include "daemon/stopper.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "options/words.h"
#include "process/children.h"
#include "process/warnings.h"
#include "reports/replication_events.h"

/* ---- what to do with a node ---- */

bool plan_is_ending(const struct plan *plan)
{
    return plan->actual != RUN_DOWN && (plan->is_restart || plan->wanted == RUN_DOWN);
}

bool plan_is_settled(const struct plan *plan)
{
    return !plan->is_restart && plan->actual == plan->wanted;
}

enum plan_action plan_next(const struct plan *plan, const struct plan_rules *rules, int64_t *due_ms)
{
    if (plan_is_settled(plan))
        return PLAN_NOTHING;
    if (plan->actual == RUN_DOWN)
        return PLAN_START;
    if (!plan_is_ending(plan))
        return plan->wanted == RUN_PAUSED ? PLAN_PAUSE : PLAN_RESUME;
    if (plan->was_killed)
        return PLAN_NOTHING;
    if (plan->is_forced)
        return PLAN_KILL;
    if (rules->is_ending && rules->has_drones && plan->role == HIVE_ROLE_QUEEN)
        return PLAN_NOTHING;
    int64_t kill_at_ms =
        (plan->was_terminated ? plan->terminated_at_ms : rules->now_ms) + plan->extension_ms + NODES_GRACE_MS;
    if (rules->now_ms >= kill_at_ms)
        return PLAN_KILL;
    if (kill_at_ms < *due_ms)
        *due_ms = kill_at_ms;
    return plan->was_terminated ? PLAN_NOTHING : PLAN_TERMINATE;
}

void plan_record(struct plan *plan, enum plan_action action, int64_t now_ms)
{
    if (action == PLAN_START) {
        plan->actual = RUN_RUNNING;
    } else if (action == PLAN_TERMINATE) {
        plan->was_terminated = true;
        plan->terminated_at_ms = now_ms;
    } else if (action == PLAN_KILL) {
        plan->was_killed = true;
    }
}

bool plan_record_end(struct plan *plan)
{
    bool was_wanted = plan->is_restart || plan->wanted == RUN_DOWN;
    plan->actual = RUN_DOWN;
    plan->is_restart = plan->is_forced = plan->was_terminated = plan->was_killed = false;
    plan->extension_ms = 0;
    if (!was_wanted)
        plan->wanted = RUN_DOWN;
    return was_wanted;
}

/* ---- the list ---- */

static struct node *create(struct nodes *nodes, enum hive_role role)
{
    struct node *node = hive_calloc(1, sizeof *node);
    node->nodes = nodes;
    node->plan = (struct plan){.role = role, .wanted = RUN_RUNNING};
    return node;
}

/* Newer versions of libcurl create no client without some free descriptors, and that would abort. */
static int create_client(struct nodes *nodes, struct hive_error *error)
{
    enum { NEEDED = 4 };
    int spare[NEEDED], count = 0;
    while (count < NEEDED && (spare[count] = dup(STDERR_FILENO)) >= 0)
        count++;
    bool is_short = count < NEEDED && errno == EMFILE;
    while (count > 0)
        close(spare[--count]);
    if (is_short)
        return hive_error_set(error, -EMFILE, "cannot poll the nodes: %s", strerror(EMFILE));
    nodes->session.client = nodes->client = hive_http_client_create();
    return 0;
}

int nodes_open(struct nodes *nodes, struct cluster *cluster, const struct node_command_options *command,
               struct report *report, struct hive_error *error)
{
    struct hive_cluster_file *cluster_file = &cluster->cluster_file;
    *nodes = (struct nodes){
        .cluster = cluster,
        .cluster_file = cluster_file,
        .sys = hive_system_of(cluster_file),
        .command = command,
        .report = report,
        .warnings = warnings_create(),
        .items = hive_calloc(cluster_file->node_count, sizeof *nodes->items),
    };
    cluster_file->event_count = 0; /* of an earlier run */
    cluster_file->has_events = true;
    cluster_file->slow = 0;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        nodes->items[i] = create(nodes, cluster_file->nodes[i].role);
    int result = create_client(nodes, error);
    if (!result)
        result = hive_cluster_file_token(cluster_file, nodes->token, error);
    return result ? result
                  : hosts_open(cluster_file, command->hive, command->backup, &command->ssh,
                               command->is_insecure, report, &nodes->hosts, error);
}

void nodes_close(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        free(nodes->items[i]->joining.admission);
    hive_session_finish(&nodes->session);
    hive_http_client_destroy(nodes->client);
    hosts_close(nodes->hosts);
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        free(nodes->items[i]);
    free(nodes->items);
    links_finish(&nodes->links);
    if (nodes->warnings >= 0)
        close(nodes->warnings);
}

bool nodes_find(const struct nodes *nodes, const char *name, size_t *i)
{
    const struct hive_cluster_file_node *node = hive_cluster_file_node(nodes->cluster_file, name);
    *i = node ? (size_t)(node - nodes->cluster_file->nodes) : 0;
    return node != NULL;
}

void nodes_add(struct nodes *nodes, struct hive_cluster_file_node *node)
{
    struct hive_cluster_file *file = nodes->cluster_file;
    size_t count = file->node_count, at = count;
    while (node->role == HIVE_ROLE_QUEEN && at > 0 && file->nodes[at - 1].role == HIVE_ROLE_DRONE)
        at--;
    file->nodes = hive_realloc(file->nodes, count + 1, sizeof *file->nodes);
    nodes->items = hive_realloc(nodes->items, count + 1, sizeof *nodes->items);
    memmove(&file->nodes[at + 1], &file->nodes[at], (count - at) * sizeof *file->nodes);
    memmove(&nodes->items[at + 1], &nodes->items[at], (count - at) * sizeof *nodes->items);
    file->nodes[at] = *node;
    file->node_count++;
    nodes->items[at] = create(nodes, node->role);
    nodes->items[at]->was_started = nodes->is_ready;
    nodes->items[at]->must_wipe = node->host != NULL; /* there may be data of a removed node of that name */
    nodes->is_changed = true;
    if (nodes->links.slow && node->role == HIVE_ROLE_QUEEN) /* the others delay their messages to it, too */
        nodes_slow_down(nodes, nodes->links.slow, nodes->links.is_tied);
    *node = (struct hive_cluster_file_node){0};
}

void nodes_remove(struct nodes *nodes, size_t at)
{
    struct hive_cluster_file *file = nodes->cluster_file;
    struct hive_cluster_file_node removed = file->nodes[at];
    struct hive_error error = {0};
    bool had_faults = links_heal(&nodes->links, removed.name, NULL);
    for (size_t i = 0; i < file->node_count; i++) {
        if (links_heal(&nodes->links, file->nodes[i].name, removed.name)) {
            nodes_change_links(nodes, file->nodes[i].name);
            had_faults = true;
        }
    }
    if (had_faults) { /* a new node can get the same name, and must not be drawn as cut off */
        struct hive_event event = {.kind = HIVE_EVENT_HEALED};
        snprintf(event.node, sizeof event.node, "%s", removed.name);
        nodes_add_event(nodes, &event);
    }
    joining_finish(nodes->items[at]);
    hive_session_forget(&nodes->session, nodes->items[at]);
    hive_http_client_forget(nodes->client, &nodes->items[at]->faults);
    free(nodes->items[at]);
    file->node_count--;
    memmove(&file->nodes[at], &file->nodes[at + 1], (file->node_count - at) * sizeof *file->nodes);
    memmove(&nodes->items[at], &nodes->items[at + 1], (file->node_count - at) * sizeof *nodes->items);
    nodes->is_changed = true;
    if (hive_file_remove_tree(removed.data_directory, &error))
        report_event(nodes->report, REPORT_BAD, removed.name, "%s", error.message);
    unlink(removed.log_path);
    layout_release(&nodes->cluster->ports, &removed);
    report_event(nodes->report, REPORT_PLAIN, removed.name, "is no longer part of the cluster");
    hive_cluster_file_node_finish(&removed);
}

#define EVENTS_MAX 32 /* the file is written with each change */

/* Signals are sent again until they have their effect. */
static bool is_repeated(const struct hive_cluster_file *file, const struct hive_event *event)
{
    for (size_t i = file->event_count; event_is_in(event->kind, EVENTS_OF_PROCESSES) && i-- > 0;) {
        if (strcmp(file->events[i].node, event->node) == 0 &&
            event_is_in(file->events[i].kind, EVENTS_OF_PROCESSES))
            return file->events[i].kind == event->kind;
    }
    return false;
}

void nodes_add_event(struct nodes *nodes, const struct hive_event *event)
{
    struct hive_cluster_file *file = nodes->cluster_file;
    uint64_t last = file->event_count ? file->events[file->event_count - 1].number : 0;
    if (nodes->is_ending || is_repeated(file, event))
        return;
    file->events = hive_realloc(file->events, EVENTS_MAX, sizeof *file->events);
    if (file->event_count == EVENTS_MAX)
        memmove(&file->events[0], &file->events[1], --file->event_count * sizeof *file->events);
    struct hive_event *added = &file->events[file->event_count++];
    *added = *event;
    added->number = last + 1;
    added->time_us += hive_clock_monotonic_us();
    nodes->is_changed = true;
}

/* Adds an event about the process of node `i`. Its address names the node in the events of queens, also after
 * the node was removed. */
static void add_event(struct nodes *nodes, size_t i, struct hive_event event)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    snprintf(event.node, sizeof event.node, "%s", node->name);
    snprintf(EVENT_ADDRESS(&event), HIVE_EVENT_NODES_BYTES, "%.*s", HIVE_EVENT_NODES_BYTES - 1,
             node->address);
    nodes_add_event(nodes, &event);
}

void nodes_slow_down(struct nodes *nodes, int64_t factor, bool is_tied)
{
    bool has_changed = factor != nodes->links.slow;
    nodes->links.slow = factor;
    nodes->links.is_tied = is_tied;
    nodes->cluster_file->slow = (int)factor;
    nodes->is_changed = true;
    if (has_changed)
        nodes_add_event(nodes, &(struct hive_event){.kind = HIVE_EVENT_SLOWED, .to = (uint64_t)factor});
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        fault_sync_change(&nodes->items[i]->faults);
}

void nodes_change_links(struct nodes *nodes, const char *name)
{
    size_t i;
    if (nodes_find(nodes, name, &i))
        fault_sync_change(&nodes->items[i]->faults);
}

/* ---- readiness ---- */

/* A node is polled again after a pause that grows with the time since its start: a quick start is noticed
 * quickly, and a stuck one costs nothing. */
#define PAUSE_MIN_MS    10
#define PAUSE_MAX_MS    500
#define PAUSE_DIVISOR   8
#define POLL_TIMEOUT_MS 1000

static void start_polling(struct node *node)
{
    if (node->is_polling) /* the answer would be one of the previous process */
        hive_session_forget(&node->nodes->session, node);
    node->is_polling = false;
    node->readiness = READINESS_STARTED;
    node->reason[0] = '\0';
    node->useless_since_ms = 0;
    node->started_ms = node->reached_ms = node->poll_at_ms = hive_clock_monotonic_ms();
}

static enum readiness readiness_of(const struct hive_health *health)
{
    /* Queens of version 0.2 and older have no standing. */
    bool has_vote = !*health->standing || strcmp(health->standing, "voter") == 0;
    return !health->ready                                 ? READINESS_ANSWERS
           : health->mode == HIVE_MODE_QUEEN && !has_vote ? READINESS_READY
                                                          : READINESS_JOINED;
}

static void take_health(struct node *node, const struct hive_health *health, int64_t now_ms)
{
    struct nodes *nodes = node->nodes;
    enum readiness readiness = readiness_of(health);
    if (health->mode == HIVE_MODE_QUEEN && *health->leader && health->term >= nodes->term) {
        nodes->term = health->term;
        memcpy(nodes->leader, health->leader, sizeof nodes->leader);
    }
    if (health->tasks.held > nodes->held_tasks)
        nodes->held_tasks = health->tasks.held;
    memcpy(node->reason, health->reason, sizeof node->reason);
    node->joining.is_learner = strcmp(health->standing, "learner") == 0;
    if (readiness > node->readiness) {
        node->readiness = readiness;
        node->reached_ms = now_ms;
    }
}

/* -EAGAIN: the node does not answer. -EINVAL and a message: its answer is useless. */
static int read_health(const struct hive_http_response *response, const struct hive_cluster_file_node *node,
                       struct hive_health *health, struct hive_error *error)
{
    struct hive_problem problem;
    if (!response->status && (!response->was_sent || response->error_number == -ETIMEDOUT))
        return -EAGAIN;
    if (response->status != 200) {
        hive_problem_read(response, &problem);
        return hive_error_set(error, -EINVAL, "/healthz: %s", problem.detail);
    }
    if (hive_health_parse(response->body.data, response->body.size, health, error))
        return -EINVAL;
    if (!node->host && health->pid && health->pid != node->process.pid)
        return hive_error_set(error, -EINVAL,
                              "/healthz: the answer is from process %d, not %d; a script has to 'exec' hive",
                              (int)health->pid, (int)node->process.pid);
    return 0;
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct node *node = context;
    const struct nodes *nodes = node->nodes;
    struct hive_health health = {0};
    int64_t now_ms = hive_clock_monotonic_ms();
    size_t i = 0;
    while (nodes->items[i] != node)
        i++;
    node->is_polling = false;
    if (node->readiness == READINESS_OFF)
        return;
    struct hive_error error;
    int result = read_health(response, &nodes->cluster_file->nodes[i], &health, &error);
    if (!result)
        take_health(node, &health, now_ms);
    hive_health_finish(&health);
    if (result == -EINVAL) {
        snprintf(node->reason, sizeof node->reason, "%.*s", HIVE_REASON_BYTES - 1, error.message);
        node->useless_since_ms = node->useless_since_ms ? node->useless_since_ms : now_ms;
    } else {
        node->useless_since_ms = 0;
    }
    int64_t pause_ms = (now_ms - node->started_ms) / PAUSE_DIVISOR;
    pause_ms = pause_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : pause_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause_ms;
    node->poll_at_ms = now_ms + pause_ms;
}

static int64_t poll_node(struct node *node, const char *address, int64_t now_ms)
{
    if (node->readiness == READINESS_OFF || node->readiness == READINESS_JOINED || node->is_polling)
        return INT64_MAX;
    if (now_ms < node->poll_at_ms)
        return node->poll_at_ms;
    node->is_polling = true;
    if (node->nodes->sys->health)
        node->nodes->sys->health(&node->nodes->session, address, POLL_TIMEOUT_MS, take_answer, node);
    else
        cluster_status_get_health(node->nodes->client, address, NULL, POLL_TIMEOUT_MS, take_answer, node);
    return INT64_MAX;
}

int64_t nodes_poll(struct nodes *nodes, int64_t now_ms)
{
    int64_t due_ms = grace_poll(nodes, now_ms);
    for (size_t i = 0; i < nodes->cluster_file->node_count && !nodes->is_ending; i++) {
        struct node *node = nodes->items[i];
        const struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
        int64_t health_ms = poll_node(node, file_node->address, now_ms), faults_ms = INT64_MAX;
        if (node->plan.actual == RUN_RUNNING)
            faults_ms = fault_sync_poll(&node->faults, nodes->client, &nodes->links, nodes->cluster_file,
                                        file_node, nodes->token, now_ms);
        joining_promote(nodes, i, now_ms);
        int64_t node_ms = health_ms < faults_ms ? health_ms : faults_ms;
        due_ms = node_ms < due_ms ? node_ms : due_ms;
    }
    return due_ms;
}

static void set_state(struct nodes *nodes, size_t i, enum hive_node_state state)
{
    struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    node->state = state;
    node->changed_at_ms = hive_clock_unix_ms();
    node->changed_monotonic_ms = hive_clock_monotonic_ms();
    nodes->is_changed = true;
}

void nodes_update(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        struct node *node = nodes->items[i];
        if (node->readiness >= READINESS_ANSWERS && nodes->cluster_file->nodes[i].state == HIVE_NODE_STARTING)
            set_state(nodes, i, HIVE_NODE_RUNNING);
        if (node->readiness >= READINESS_ANSWERS && nodes->cluster_file->nodes[i].is_wiping) {
            nodes->cluster_file->nodes[i].is_wiping = false; /* on another host, or after an admission */
            nodes->is_changed = true;
        }
        if (node->readiness >= READINESS_READY && nodes->is_ready && !node->is_announced) {
            node->is_announced = true;
            report_event(nodes->report, REPORT_GOOD, nodes->cluster_file->nodes[i].name,
                         "ready after %lld ms", (long long)(node->reached_ms - node->started_ms));
        }
    }
    /* From the first leader on, a queen with an empty disk joins the others, and must not form a second
     * cluster. */
    if (!nodes->cluster_file->founded && *nodes->leader) {
        nodes->cluster_file->founded = true;
        nodes->is_changed = true;
    }
}

/* ---- starting and ending processes ---- */

static int write_drone_key(const struct nodes *nodes, const struct hive_cluster_file_node *node,
                           struct hive_error *error)
{
    char key[HIVE_TOKEN_BYTES];
    char *path = node_command_key_path(node);
    hive_cluster_file_node_key(node, nodes->token, key);
    int result = hive_file_write(path, key, strlen(key), 0600, error);
    free(path);
    return result;
}

/* What must be there before the process is started: its data directory, key and listening socket. */
static int prepare(struct nodes *nodes, size_t i, int *listener, struct hive_error *error)
{
    struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    const struct ports *ports = &nodes->cluster->ports;
    int result = 0;
    if (node->is_wiping)
        result = hive_file_empty_directory(node->data_directory, error);
    if (!result && !node->host && !nodes->items[i]->joining.admission)
        node->is_wiping = false;
    if (!result)
        result = hive_file_make_directories(node->data_directory, 0700, error);
    if (!result && node->role == HIVE_ROLE_DRONE)
        result = write_drone_key(nodes, node, error);
    if (result || node->host)
        return result;
    if (!nodes->sys->takes_listener ||
        (nodes->sys->program == SYSTEM_PROGRAM_BUNDLED && !node_command_is_own(node, nodes->command))) {
        layout_lend(nodes->cluster_file, ports, node, true);
        return 0;
    }
    *listener = ports_listen(ports, layout_port(node), error);
    return *listener < 0 ? *listener : 0;
}

/* If the node runs on another host, replaces its command line with that of a relay. */
static int make_relay(struct nodes *nodes, size_t i, char ***argv, struct hive_error *error)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    char key[HIVE_TOKEN_BYTES], *none[] = {NULL};
    if (!node->host)
        return 0;
    char **environment = node_command_environment(none, NULL, nodes->command);
    hive_cluster_file_node_key(node, nodes->token, key);
    char **relay = hosts_make_relay(nodes->hosts, node, key, node->is_wiping, environment, *argv, error);
    words_free(environment);
    words_free(*argv);
    *argv = relay;
    return relay ? 0 : -EIO;
}

static void start_node(struct nodes *nodes, size_t i, struct hive_error *error)
{
    struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
    struct node *node = nodes->items[i];
    char **argv = node_command_make(nodes->cluster_file, file_node, nodes->command, node->joining.admission);
    const char *directory = file_node->host ? NULL : nodes->cluster_file->directory;
    char **environment = node_command_environment(environ, directory, nodes->command);
    struct spawn spawn = {
        .environment = environment, .log_path = file_node->log_path, .death_signal = SIGKILL};
    struct hive_error failure = {0};
    struct stat log;
    bool was_started = node->was_started;
    node->log_offset = stat(file_node->log_path, &log) == 0 ? log.st_size : 0;
    node->was_started = true;
    node->is_announced = false;
    file_node->is_wiping |= node->must_wipe;
    node->must_wipe = false;
    bool is_wiped = file_node->is_wiping;
    int result = prepare(nodes, i, &spawn.listener, &failure);
    if (!result)
        result = make_relay(nodes, i, &argv, &failure);
    spawn.argv = argv;
    if (!result)
        result = spawn_start(&spawn, &file_node->process, &failure);
    if (spawn.listener > 0)
        close(spawn.listener); /* only the node has it, so connections are refused as soon as the node dies */
    words_free(argv);
    words_free(environment);
    joining_finish(node);
    node->start_failure = result ? failure : (struct hive_error){0};
    if (result) {
        layout_lend(nodes->cluster_file, &nodes->cluster->ports, file_node, false);
        plan_record_end(&node->plan);
        set_state(nodes, i, HIVE_NODE_DEAD);
        report_event(nodes->report, REPORT_BAD, file_node->name, "%s", failure.message);
        hive_error_set(error, result, "%s", failure.message);
        return;
    }
    file_node->starts++;
    set_state(nodes, i, HIVE_NODE_STARTING);
    start_polling(node);
    fault_sync_restart(&node->faults, nodes->client, links_concern(&nodes->links, file_node));
    if (!was_started)
        return;
    add_event(nodes, i,
              (struct hive_event){.kind = HIVE_EVENT_RUN,
                                  .reason_code = is_wiped ? HIVE_REASON_WIPED : HIVE_REASON_NONE});
    report_event(nodes->report, REPORT_PLAIN, file_node->name, "started on %s (pid %d)", file_node->address,
                 (int)file_node->process.pid);
}

/* A relay cannot pass on SIGKILL and SIGSTOP, so it gets other signals. 0 or a negative errno. */
static int send_signal(const struct nodes *nodes, const struct hive_cluster_file_node *node, int number)
{
    bool is_relay = node->host || nodes->sys->program == SYSTEM_PROGRAM_WRAPPED;
    if (number == SIGTERM)
        return stop_signal_send(node->process);
    if (!is_relay || number != SIGKILL)
        return hive_process_signal(node->process, is_relay && number == SIGSTOP ? SIGTSTP : number);
    int result = hive_process_signal(node->process, SIGQUIT);
    hive_process_signal(node->process, SIGCONT);
    return result;
}

/* Withdraws the request that needed the signal. At the end of the cluster, the launcher leaves the node. */
static void give_up_signal(struct nodes *nodes, size_t i, int result)
{
    const struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
    struct node *node = nodes->items[i];
    node->signal_failure = result;
    report_event(nodes->report, REPORT_BAD, file_node->name, "cannot be signalled (pid %d): %s",
                 (int)file_node->process.pid, strerror(-result));
    node->must_wipe = node->plan.is_restart = node->plan.is_forced = false;
    if (nodes->is_ending)
        plan_record_end(&node->plan);
    node->plan.wanted = node->plan.actual;
}

/* Takes an action that is a signal, and records it only if that was sent. 0 or a negative errno. */
static int signal_node(struct nodes *nodes, size_t i, enum plan_action action, int64_t now_ms)
{
    static const struct {
        int number;
        enum hive_event_kind event;
    } signals[] = {
        [PLAN_TERMINATE] = {SIGTERM, HIVE_EVENT_TERMINATED},
        [PLAN_KILL] = {SIGKILL, HIVE_EVENT_KILLED},
        [PLAN_PAUSE] = {SIGSTOP, HIVE_EVENT_PAUSED},
        [PLAN_RESUME] = {SIGCONT, HIVE_EVENT_RESUMED},
    };
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    struct plan *plan = &nodes->items[i]->plan;
    if (action == PLAN_TERMINATE)
        stopper_check(nodes, i);
    int64_t before_us = hive_clock_monotonic_us(); /* the event precedes its effects */
    /* A paused process would not handle SIGTERM. A later SIGCONT could reach it during its exit, where it
     * cancels the stop that LeakSanitizer waits for. */
    if (action == PLAN_TERMINATE)
        send_signal(nodes, node, SIGCONT);
    int result = send_signal(nodes, node, signals[action].number);
    if (result)
        return result;
    struct hive_event event = {.kind = signals[action].event,
                               .time_us = before_us - hive_clock_monotonic_us()};
    add_event(nodes, i, event);
    if (action == PLAN_KILL && plan->was_terminated && !plan->is_forced)
        report_event(nodes->report, REPORT_BAD, node->name, "did not end within %d s: killing it (pid %d)",
                     (int)((plan->extension_ms + NODES_GRACE_MS) / 1000), (int)node->process.pid);
    plan_record(plan, action, now_ms);
    return 0;
}

#define LINGER_MS 500 /* at the end of a cluster whose system `lingers` */

int64_t nodes_act(struct nodes *nodes, int64_t now_ms, struct hive_error *error)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    struct plan_rules rules = {.is_ending = nodes->is_ending, .now_ms = now_ms};
    int64_t kill_ms =
        nodes->is_ending && nodes->sys->lingers ? nodes->ending_since_ms + LINGER_MS : INT64_MAX;
    int64_t due_ms = kill_ms > now_ms ? kill_ms : INT64_MAX;
    for (size_t i = 0; i < file->node_count; i++)
        rules.has_drones |=
            file->nodes[i].role == HIVE_ROLE_DRONE && nodes->items[i]->plan.actual != RUN_DOWN;
    for (size_t i = 0; i < file->node_count; i++) {
        struct plan *plan = &nodes->items[i]->plan;
        /* A leader would wait for a successor, for a whole election timeout. */
        plan->is_forced |= nodes->cluster->is_disposable && rules.is_ending && !rules.has_drones;
        plan->is_forced |= now_ms >= kill_ms;
        enum plan_action action = plan_next(plan, &rules, &due_ms);
        if (action == PLAN_NOTHING)
            continue;
        if (action != PLAN_START) {
            int result = signal_node(nodes, i, action, now_ms);
            if (result && result != -ESRCH) { /* if the process has ended, its status follows */
                give_up_signal(nodes, i, result);
                due_ms = now_ms; /* other nodes may have waited for this one */
            }
        } else if (joining_may_start(nodes, i, now_ms, &due_ms)) {
            plan_record(plan, action, now_ms);
            start_node(nodes, i, error);
        }
    }
    return due_ms;
}

void nodes_reopen_logs(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
        if (node_command_is_own(node, nodes->command))
            hive_process_signal(node->process, SIGHUP);
        nodes->items[i]->log_offset = 0;
    }
}

char *nodes_up(const struct nodes *nodes)
{
    struct hive_buffer names = {0};
    const struct hive_cluster_file *file = nodes->cluster_file;
    for (int role = HIVE_ROLE_DRONE; role >= HIVE_ROLE_QUEEN; role--)
        for (size_t i = 0; i < file->node_count; i++)
            if ((int)file->nodes[i].role == role && nodes->items[i]->plan.actual != RUN_DOWN)
                hive_buffer_format(&names, "%s%s", names.size ? ", " : "", file->nodes[i].name);
    return names.size ? hive_buffer_take(&names) : NULL;
}

void nodes_end(struct nodes *nodes)
{
    bool is_forced = nodes->is_ending;
    if (!is_forced)
        nodes->ending_since_ms = hive_clock_monotonic_ms();
    nodes->is_ending = true;
    nodes->is_killing = is_forced;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        struct plan *plan = &nodes->items[i]->plan;
        plan->wanted = RUN_DOWN;
        plan->is_restart = false;
        plan->is_forced |= is_forced && plan->actual != RUN_DOWN && nodes->items[i]->stopper != STOPPER_KILLS;
        if (!is_forced && plan->actual == RUN_DOWN)
            stopper_start(nodes, i);
    }
    char *names = nodes_up(nodes);
    if (names)
        report_event(nodes->report, is_forced ? REPORT_BAD : REPORT_WAIT, "cluster", "%s %s%s",
                     is_forced ? "killing" : "stopping", names,
                     is_forced ? "" : "; Ctrl-C now kills them at once");
    free(names);
}

/* ---- changes of processes ---- */

/* "exit status 1" or "SIGKILL". */
static void describe_status(int status, char *text, size_t bytes)
{
    if (WIFSIGNALED(status))
        snprintf(text, bytes, "SIG%s%s",
                 sigabbrev_np(WTERMSIG(status)) ? sigabbrev_np(WTERMSIG(status)) : "?",
                 WCOREDUMP(status) ? ", core dumped" : "");
    else
        snprintf(text, bytes, "exit status %d", WEXITSTATUS(status));
}

/* The other queens can detect the end of a process earlier than the launcher, by up to this time. */
#define NOTICE_US 30000

static void take_end(struct nodes *nodes, size_t i, int status)
{
    struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
    struct node *node = nodes->items[i];
    char how[64];
    int pid = (int)file_node->process.pid;
    /* A drone that ends with status 0 before its programs has got a second request from the user. */
    node->was_cut_short = node->plan.was_terminated ? node->plan.is_forced : status == 0;
    node->plan.is_restart |= joining_retries(nodes, i);
    bool was_killed = node->plan.was_killed, was_wanted = plan_record_end(&node->plan);
    bool was_starting = file_node->state == HIVE_NODE_STARTING;
    describe_status(status, how, sizeof how);
    layout_lend(nodes->cluster_file, &nodes->cluster->ports, file_node, false);
    file_node->process = (struct hive_process){0};
    file_node->exit_status = status;
    grace_end(node);
    node->readiness = READINESS_OFF;
    set_state(nodes, i, was_wanted ? HIVE_NODE_STOPPED : HIVE_NODE_DEAD);
    if (was_wanted && was_killed && !(nodes->is_ending && nodes->sys->lingers)) {
        report_event(nodes->report, REPORT_BAD, file_node->name, "killed (pid %d)", pid);
    } else if (was_wanted) {
        report_event(nodes->report, REPORT_PLAIN, file_node->name, "stopped (pid %d, %s)", pid, how);
    } else {
        struct hive_event event = {.kind = HIVE_EVENT_DIED, .time_us = -NOTICE_US, .to = was_starting};
        snprintf(event.reason, sizeof event.reason, "%s", how);
        add_event(nodes, i, event);
        report_event(nodes->report, REPORT_BAD, file_node->name, "died (pid %d, %s); the end of %s:", pid,
                     how, file_node->log_path);
        log_tail_report(file_node->log_path, node->log_offset, nodes->report);
    }
    if (file_node->host)
        stopper_copy_warnings(nodes, i);
    stopper_check(nodes, i);
    stopper_start(nodes, i);
}

/* Pausing and resuming a node from outside is accepted as if it had been requested here. */
static void take_pause(struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
    struct plan *plan = &nodes->items[i]->plan;
    if (plan->actual == RUN_PAUSED)
        return;
    bool is_foreign = plan->wanted == RUN_RUNNING && !plan->is_restart;
    plan->actual = RUN_PAUSED;
    if (is_foreign)
        plan->wanted = RUN_PAUSED;
    set_state(nodes, i, HIVE_NODE_PAUSED);
    add_event(nodes, i, (struct hive_event){.kind = HIVE_EVENT_PAUSED});
    nodes->items[i]->readiness = READINESS_OFF;
    report_event(nodes->report, REPORT_WAIT, file_node->name, "paused%s (pid %d)",
                 is_foreign ? " by another program" : "", (int)file_node->process.pid);
}

static void take_resume(struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file_node *file_node = &nodes->cluster_file->nodes[i];
    struct node *node = nodes->items[i];
    struct plan *plan = &node->plan;
    if (plan->actual != RUN_PAUSED)
        return;
    plan->actual = RUN_RUNNING;
    if (plan->wanted == RUN_PAUSED)
        plan->wanted = RUN_RUNNING;
    set_state(nodes, i, HIVE_NODE_RUNNING);
    add_event(nodes, i, (struct hive_event){.kind = HIVE_EVENT_RESUMED});
    node->is_announced = true;
    start_polling(node);
    if (!plan->was_terminated)
        report_event(nodes->report, REPORT_GOOD, file_node->name, "resumed (pid %d)",
                     (int)file_node->process.pid);
}

void nodes_take_status(struct nodes *nodes, pid_t pid, int status)
{
    size_t i = 0;
    while (i < nodes->cluster_file->node_count && nodes->cluster_file->nodes[i].process.pid != pid)
        i++;
    if (i == nodes->cluster_file->node_count)
        hosts_take_status(nodes->hosts, pid, status);
    else if (WIFSTOPPED(status))
        take_pause(nodes, i);
    else if (WIFCONTINUED(status))
        take_resume(nodes, i);
    else if (nodes->items[i]->stopper != STOPPER_NONE)
        stopper_take_end(nodes, i, status);
    else
        take_end(nodes, i, status);
}
