/* Each node is polled on its own and with a short timeout, so that dead and paused nodes do not delay the
 * others. */
#include "source/poller.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include "hive/clock.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "model/model.h"
#include "model/summary.h"

/* Requests at the same time. While nodes answer quickly, fewer are better, since each one costs time at
 * every turn. */
#define POLLER_FEW     48
#define POLLER_AT_ONCE 256

/* Updates the model from the cluster state file, and checks which processes are stopped. */
static void source_refresh(struct source *source, struct model *model);

#define TIMEOUT_MIN_MS 250  /* a busy machine may take this long, however short the interval is */
#define TIMEOUT_MAX_MS 2000 /* a longer wait for an answer is of no use */
#define TIMEOUT_TRIPS  4    /* on a new connection, an answer takes up to four round trips */
/* A timeout that is noticed this late means that hivetop itself was stopped (^Z). */
#define LATE_MS    250
#define PATIENT_MS 250 /* if a round takes longer, some nodes are far away or down */

/* Only a signed request gets the hashes of a queen's log. */
enum poll_kind { POLL_HEALTH, POLL_SIGNED_HEALTH, POLL_EVENTS };

struct poll {
    struct poller *poller;
    struct poll *next;
    char address[HIVE_ADDRESS_BYTES];
    enum poll_kind kind;
    /* The node's index, unless nodes were added or removed. */
    size_t place;
    int64_t started_ms, timeout_ms;
    bool is_under_way;
};

void poller_init(struct poller *poller, struct hive_http_client *client, struct source *source,
                 struct model *model, int64_t interval_ms)
{
    *poller = (struct poller){.client = client, .source = source, .model = model, .interval_ms = interval_ms};
}

void poller_finish(struct poller *poller)
{
    while (poller->polls) {
        struct poll *poll = poller->polls;
        poller->polls = poll->next;
        free(poll);
    }
}

static void take_failure(struct poller *poller, struct node *node, int error_number, const char *failure)
{
    model_take_failure(poller->model, node, error_number, failure);
    /* Check at once whether the process is stopped, so that it is not shown as silent first. */
    if (error_number == -ETIMEDOUT && node->process.pid > 0)
        model_take_stopped(poller->model, node, hive_process_is_stopped(node->process));
}

static void take_answer(struct poller *poller, struct node *node, struct hive_http_response *response)
{
    struct hive_health health = {0};
    struct hive_error error = {0};
    struct hive_problem problem;
    const char *body = response->body.data ? response->body.data : "";
    if (hive_health_parse(body, response->body.size, &health, &error) == 0) {
        if (node->is_supervised && !node->is_remote && health.pid != node->process.pid) {
            /* Another process has the port, or the node was restarted and the cluster state file is not
             * updated yet. */
            hive_health_finish(&health);
            take_failure(poller, node, -EPROTO, "a new process answers at this address");
            return;
        }
        model_take_health(poller->model, node, &health, response->round_trip_us);
        return;
    }
    char failure[HIVE_ERROR_BYTES + 64];
    if (hive_problem_read(response, &problem)) /* such as a node that requires TLS */
        snprintf(failure, sizeof failure, "%s", problem.detail);
    else if (response->status == 200)
        snprintf(failure, sizeof failure, "not a Hive node: %s", error.message);
    else
        snprintf(failure, sizeof failure, "not a Hive node: HTTP status %d", response->status);
    take_failure(poller, node, -EPROTO, failure);
}

#define JUMP_US 1000000 /* this program may also have been too busy to read an answer at once */

void poller_take_offset(struct node *node, int64_t offset_us, int64_t trip_us)
{
    bool has_jumped = llabs(offset_us - node->events_offset_us) > JUMP_US + trip_us + node->events_trip_us;
    if (!node->events_trip_us || trip_us < node->events_trip_us || has_jumped) {
        node->events_trip_us = trip_us;
        node->events_offset_us = offset_us;
    }
}

static void take_events(struct poller *poller, struct node *node, const struct hive_http_response *response)
{
    struct hive_event_list list;
    if (hive_event_list_parse(response->body.data ? response->body.data : "", response->body.size, &list,
                              NULL) == 0) {
        int64_t trip_us = response->round_trip_us;
        poller_take_offset(
            node, hive_clock_offset_ms() * 1000 + hive_event_offset_us(list.clock, list.now_us, trip_us),
            trip_us);
        for (size_t i = 0; i < list.count; i++)
            list.items[i].time_us += node->events_offset_us;
        model_take_story(poller->model, node, list.items, list.count);
    }
    hive_event_list_finish(&list);
}

/* The answer to GET /healthz has the number of the last event. */
static bool has_events(const struct node *node)
{
    return node->has_health && node->failures == 0 &&
           (node->health.last_event > node->events_taken ||
            hive_health_process(&node->health) != node->events_process);
}

static struct node *node_of(const struct model *model, const struct poll *poll)
{
    struct node *node = poll->place < model->node_count ? model->nodes[poll->place] : NULL;
    return node && strcmp(node->address, poll->address) == 0 ? node : model_node(model, poll->address);
}

static void poll_node(struct poller *poller, struct node *node, size_t place, int64_t now_ms,
                      enum poll_kind kind);

static void finish(struct hive_http_response *response, void *context)
{
    struct poll *poll = context;
    struct poller *poller = poll->poller;
    int64_t now_ms = hive_clock_monotonic_ms();
    poll->is_under_way = false;
    poller->under_way--;
    poller->has_news = true;
    model_set_time(poller->model, now_ms, hive_clock_unix_ms());
    struct node *node = node_of(poller->model, poll);
    if (!node)
        return;
    node->is_polled = false;
    /* A queen with another token, of an older version or behind a tunnel is still shown. */
    bool is_refused = response->status ? response->status != 200 : response->error_number == -EACCES;
    if (poll->kind == POLL_SIGNED_HEALTH && is_refused) {
        poll_node(poller, node, poll->place, now_ms, POLL_HEALTH);
        return;
    }
    if (poll->kind == POLL_EVENTS) {
        if (response->status == 200)
            take_events(poller, node, response);
        return;
    }
    bool is_own_fault =
        response->error_number == -ETIMEDOUT && now_ms > poll->started_ms + poll->timeout_ms + LATE_MS;
    if (response->status)
        take_answer(poller, node, response);
    else if (!is_own_fault && node->error_number != MODEL_ENDED)
        take_failure(poller, node, response->error_number, response->failure);
}

static struct poll *unused_poll(struct poller *poller)
{
    for (struct poll *poll = poller->polls; poll; poll = poll->next) {
        if (!poll->is_under_way)
            return poll;
    }
    struct poll *poll = hive_calloc(1, sizeof *poll);
    poll->poller = poller;
    poll->next = poller->polls;
    poller->polls = poll;
    return poll;
}

static int64_t period_ms(const struct poller *poller, int64_t now_ms)
{
    bool is_after_action = now_ms < poller->quick_until_ms;
    bool is_election = poller->leaderless_since_ms && now_ms < poller->leaderless_since_ms + POLLER_QUICK_MS;
    bool is_quick = (is_after_action || is_election) && poller->interval_ms > POLLER_QUICK_STEP_MS;
    return is_quick ? POLLER_QUICK_STEP_MS : poller->interval_ms;
}

/* The leader knows more about drones than followers do, and a list of many drones is long. */
static const char *query_for(const struct poller *poller, const struct node *node)
{
    bool is_follower = node->has_health && node->role == HIVE_ROLE_QUEEN && !node->failures &&
                       node->health.raft_state == HIVE_RAFT_FOLLOWER;
    return is_follower && !poller->leaderless_since_ms ? "?drones=0" : "";
}

/* A node that is far away must not look dead. Each timeout closes the connection, so the next answer takes
 * even longer. */
int64_t poller_timeout_ms(const struct node *node, int64_t interval_ms)
{
    bool is_distance_known = node->has_health && node->failures < MODEL_SILENT_AFTER;
    int64_t far_ms = is_distance_known ? node->usual_trip_us * TIMEOUT_TRIPS / 1000 : TIMEOUT_MAX_MS;
    int64_t timeout_ms = interval_ms * 3 / 4;
    timeout_ms = timeout_ms < TIMEOUT_MIN_MS ? TIMEOUT_MIN_MS : timeout_ms;
    timeout_ms = timeout_ms < far_ms ? far_ms : timeout_ms;
    return timeout_ms > TIMEOUT_MAX_MS ? TIMEOUT_MAX_MS : timeout_ms;
}

static void poll_node(struct poller *poller, struct node *node, size_t place, int64_t now_ms,
                      enum poll_kind kind)
{
    struct poll *poll = unused_poll(poller);
    poll->kind = kind;
    poll->place = place;
    poll->timeout_ms = poller_timeout_ms(node, poller->interval_ms);
    poll->started_ms = now_ms;
    poll->is_under_way = true;
    memcpy(poll->address, node->address, sizeof poll->address);
    node->is_due = false;
    node->is_polled = true;
    poller->under_way++;

    char url[HIVE_ADDRESS_BYTES + 64];
    snprintf(url, sizeof url, "http://%s/healthz%s", node->address, query_for(poller, node));
    if (kind == POLL_EVENTS)
        snprintf(url, sizeof url, "http://%s/events?after=%" PRIu64, node->address, node->events_taken);
    struct hive_http_request request = {
        .method = "GET",
        .url = url,
        .token = kind != POLL_HEALTH && poller->source->token[0] ? poller->source->token : NULL,
        .timeout_ms = poll->timeout_ms,
        .response_bytes = HIVE_HEALTH_BYTES,
    };
    hive_http_client_start(poller->client, &request, finish, poll);
}

/* Short rounds without a leader, so that elections can be seen. */
static void check_leader(struct poller *poller, int64_t now_ms)
{
    struct summary summary;
    summary_of(poller->model, &summary);
    if (summary.leader)
        poller->leaderless_since_ms = 0;
    else if (!poller->leaderless_since_ms)
        poller->leaderless_since_ms = now_ms;
}

bool poller_is_due(const struct node *node, size_t at, size_t drones, int64_t round)
{
    if (node->is_polled || node->is_stopped) /* a stopped process cannot answer */
        return false;
    size_t turns = (drones + POLLER_DRONES - 1) / POLLER_DRONES;
    bool is_well = node->role == HIVE_ROLE_DRONE && node->has_health && node->failures == 0;
    return turns < 2 || !is_well || ((size_t)round + at) % turns == 0;
}

static void begin_round(struct poller *poller, int64_t now_ms)
{
    struct model *model = poller->model;
    uint64_t events_taken = model->launcher_events_taken;
    source_refresh(poller->source, model);
    if (model->launcher_events_taken != events_taken) /* nodes or links were changed: watch closely */
        poller->quick_until_ms = now_ms + POLLER_QUICK_MS;
    check_leader(poller, now_ms);
    for (size_t i = 0; i < model->node_count; i++) {
        struct node *node = model->nodes[i];
        node->is_due = poller_is_due(node, i, model->node_count - model->queen_count, poller->rounds);
    }
    poller->first_due = 0;
    poller->began_ms = now_ms;
    poller->next_round_ms = now_ms + period_ms(poller, now_ms);
    poller->rounds++;
    poller->has_news = true;
}

static void fetch_events(struct poller *poller, int64_t now_ms)
{
    const struct model *model = poller->model;
    for (size_t i = 0; i < model->queen_count; i++) {
        struct node *node = model->nodes[i];
        if (node->is_polled || node->is_due || node->events_round == poller->rounds || !has_events(node))
            continue;
        node->events_round = poller->rounds; /* if the node has none, the next request has to wait */
        if (hive_health_process(&node->health) != node->events_process)
            node->events_taken = 0; /* a new process starts counting at 0 */
        node->events_process = hive_health_process(&node->health);
        poll_node(poller, node, i, now_ms, POLL_EVENTS);
    }
}

void poller_turn(struct poller *poller, int64_t now_ms)
{
    struct model *model = poller->model;
    if (now_ms >= poller->next_round_ms)
        begin_round(poller, now_ms);
    size_t most = now_ms - poller->began_ms < PATIENT_MS ? POLLER_FEW : POLLER_AT_ONCE;
    size_t at = poller->first_due < model->node_count ? poller->first_due : 0;
    /* Queens never wait for drones that a firewall hides. */
    for (; at < model->node_count && (at < model->queen_count || poller->under_way < most); at++) {
        bool is_signed = model->nodes[at]->role == HIVE_ROLE_QUEEN && poller->source->token[0];
        if (model->nodes[at]->is_due)
            poll_node(poller, model->nodes[at], at, now_ms, is_signed ? POLL_SIGNED_HEALTH : POLL_HEALTH);
    }
    fetch_events(poller, now_ms);
    poller->first_due = poller->node_count == model->node_count
                            ? at
                            : 0; /* nodes were added or removed: their order has changed */
    poller->node_count = model->node_count;
}

int poller_wait_ms(const struct poller *poller, int64_t now_ms)
{
    return now_ms < poller->next_round_ms ? (int)(poller->next_round_ms - now_ms) : 0;
}

void poller_speed_up(struct poller *poller, int64_t now_ms)
{
    poller->next_round_ms = now_ms;
    poller->quick_until_ms = now_ms + POLLER_QUICK_MS;
}

void poller_set_interval(struct poller *poller, int64_t interval_ms, int64_t now_ms)
{
    poller->interval_ms = interval_ms;
    poller->next_round_ms = now_ms;
}

/* ---- source ---- */

static void forget_logs(struct source *source)
{
    for (size_t i = 0; i < source->log_count; i++)
        free(source->logs[i].path);
    free(source->logs);
    source->logs = NULL;
    source->log_count = 0;
}

static void take_logs(struct source *source, const struct hive_cluster_file *cluster_file)
{
    forget_logs(source);
    source->logs = hive_calloc(cluster_file->node_count + 1, sizeof *source->logs);
    source->log_count = cluster_file->node_count;
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        memcpy(source->logs[i].node, cluster_file->nodes[i].name, sizeof source->logs[i].node);
        source->logs[i].path = hive_strdup(cluster_file->nodes[i].log_path);
    }
}

#define REASON_BYTES 40 /* the texts of system errors are shorter */

/* The reason in the last line of a log: "No space left on device", or its beginning. Empty if it cannot be
 * read. */
static void read_last_message(const char *path, char *text, size_t bytes)
{
    char tail[1024];
    FILE *file = fopen(path, "re");
    size_t size = 0;
    text[0] = '\0';
    if (!file)
        return;
    if (fseeko(file, -(off_t)(sizeof tail - 1), SEEK_END))
        rewind(file);
    size = fread(tail, 1, sizeof tail - 1, file);
    fclose(file);
    while (size > 0 && strchr("\n\" ", tail[size - 1]))
        size--;
    tail[size] = '\0';
    const char *line = strrchr(tail, '\n'), *reason = strrchr(tail, ':'), *level;
    line = line ? line + 1 : tail;
    if (reason && reason > line && reason[1] == ' ' && strlen(reason + 2) <= REASON_BYTES)
        line = reason + 2;
    else if (strncmp(line, "hive: ", 6) == 0)
        line += 6;
    else if ((level = strstr(line, " error ")))
        line = level + 7;
    snprintf(text, bytes, "%.*s", (int)bytes - 1, line);
}

#define DISK_FULL        "the disk is full"
#define DISK_LEAST_BYTES (64 * 1024) /* with less, no node can go on */

static bool is_disk_full(const struct source *source)
{
    struct statvfs disk;
    return source->cluster_file_path && statvfs(source->cluster_file_path, &disk) == 0 && disk.f_blocks > 0 &&
           disk.f_bavail * disk.f_frsize < DISK_LEAST_BYTES;
}

/* Processes that have ended with an error leave the reason in their logs, unless that is on the full disk. */
static void take_last_messages(const struct source *source, const struct hive_cluster_file *cluster_file,
                               struct model *model)
{
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *entry = &cluster_file->nodes[i];
        struct node *node = model_node(model, entry->address);
        const char *path = source_log_path(source, entry->name);
        bool has_failed = entry->state == HIVE_NODE_DEAD && WIFEXITED(entry->exit_status) &&
                          WEXITSTATUS(entry->exit_status);
        char text[96];
        if (!has_failed || !node || !path || node->error_number == MODEL_ENDED)
            continue;
        if (is_disk_full(source))
            snprintf(text, sizeof text, DISK_FULL);
        else
            read_last_message(path, text, sizeof text);
        if (text[0])
            model_take_failure(model, node, MODEL_ENDED, text);
    }
}

/* There may be no token; tasks, events and the hashes of logs need it. */
static void take_token(struct source *source, const struct hive_cluster_file *cluster_file)
{
    char token[HIVE_TOKEN_BYTES];
    if (hive_cluster_file_token(cluster_file, token, NULL))
        return;
    if (!source->token[0])
        memcpy(source->token, token, sizeof token);
    source->is_replaced = strcmp(source->token, token) != 0;
}

static void take(struct source *source, struct hive_cluster_file *cluster_file, struct model *model)
{
    take_token(source, cluster_file);
    for (size_t i = 0; i < cluster_file->event_count; i++)
        cluster_file->events[i].time_us += hive_clock_offset_ms() * 1000;
    take_logs(source, cluster_file);
    source->launcher = cluster_file->launcher;
    bool is_running = hive_cluster_file_is_running(cluster_file);
    if (is_running) /* so that nothing is guessed that the launcher reports */
        model_take_launcher(model, true);
    take_last_messages(source, cluster_file, model); /* so that the event has the reason */
    model_take_cluster_file(model, cluster_file);
    take_last_messages(source, cluster_file, model); /* of nodes that were not known before */
    model_take_launcher(model, is_running);
}

static int open_cluster_file(struct source *source, const char *cluster, struct model *model,
                             struct hive_error *error)
{
    struct hive_cluster_file cluster_file = {0};
    int result = hive_cluster_file_find_running(cluster, &cluster_file, error);
    if (result)
        return result;
    result = hive_cluster_file_trust(&cluster_file, error);
    if (result)
        goto out;
    snprintf(source->cluster, sizeof source->cluster, "%s", cluster_file.name);
    source->cluster_file_path = hive_cluster_file_path(&cluster_file, "cluster.json");
    source->control_socket = hive_cluster_file_path(&cluster_file, "control.sock");
    source->highlight_path = hive_cluster_file_path(&cluster_file, HIVE_CLUSTER_HIGHLIGHT);
    take(source, &cluster_file, model);

out:
    hive_cluster_file_finish(&cluster_file);
    return result;
}

int source_open(struct source *source, const struct hive_strings *connect, const char *cluster,
                struct model *model, struct hive_error *error)
{
    *source = (struct source){0};
    const char *environment = getenv("HIVE_CONNECT");
    if (connect->count == 0 && (cluster || !environment || !environment[0])) {
        int result = open_cluster_file(source, cluster, model, error);
        if (result != -ENOENT || cluster)
            return result; /* otherwise, this machine may belong to a cluster on several machines */
    }

    struct hive_target target = {0};
    int result = hive_target_find(connect, cluster, &target, error);
    if (result)
        return result;
    for (size_t i = 0; i < target.count; i++)
        model_add(model, HIVE_ROLE_QUEEN, target.addresses[i]);
    memcpy(source->token, target.token, sizeof source->token);
    hive_target_finish(&target);
    return 0;
}

void source_finish(struct source *source)
{
    free(source->cluster_file_path);
    free(source->control_socket);
    free(source->highlight_path);
    forget_logs(source);
    *source = (struct source){0};
}

static bool has_changed(const struct source *source, const struct stat *now)
{
    return now->st_ino != source->last.st_ino || now->st_dev != source->last.st_dev ||
           now->st_mtim.tv_sec != source->last.st_mtim.tv_sec ||
           now->st_mtim.tv_nsec != source->last.st_mtim.tv_nsec;
}

/* If the file cannot be read, because the cluster has ended or it is being replaced, nothing changes. */
static void read_again(struct source *source, struct model *model)
{
    struct stat now;
    struct hive_cluster_file cluster_file = {0};
    if (stat(source->cluster_file_path, &now) || !has_changed(source, &now))
        return;
    if (hive_cluster_file_load(source->cluster, &cluster_file, NULL) == 0) {
        source->last = now;
        take(source, &cluster_file, model);
        hive_cluster_file_finish(&cluster_file);
    }
}

static void read_highlight(const struct source *source, struct model *model)
{
    struct hive_buffer text = {0};
    model->highlight[0] = '\0';
    if (hive_file_read(source->highlight_path, sizeof model->highlight - 1, &text, NULL) == 0 && text.size)
        snprintf(model->highlight, sizeof model->highlight, "%s", text.data);
    hive_buffer_finish(&text);
}

static void source_refresh(struct source *source, struct model *model)
{
    if (!source->cluster[0])
        return;
    read_again(source, model);
    read_highlight(source, model);
    model_take_launcher(model, hive_process_is_alive(source->launcher));
    for (size_t i = 0; i < model->node_count; i++) {
        struct node *node = model->nodes[i];
        bool is_suspect = node->is_stopped || node->failures > 0 || node->state == HIVE_NODE_PAUSED;
        if (is_suspect && node->process.pid > 0)
            model_take_stopped(model, node, hive_process_is_stopped(node->process));
        /* On a full disk, the launcher cannot report the end of a process in the cluster state file. */
        if (node->error_number == -ECONNREFUSED && node->process.pid > 0 && !node->action &&
            !hive_process_is_alive(node->process) && is_disk_full(source))
            model_take_failure(model, node, MODEL_ENDED, DISK_FULL);
    }
}

size_t source_clusters(char (*names)[HIVE_NAME_BYTES], size_t capacity)
{
    char **all = NULL;
    size_t count = 0, running = 0;
    if (hive_cluster_file_names(&all, &count, NULL))
        return 0;
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file cluster_file = {0};
        if (running < capacity && hive_cluster_file_load(all[i], &cluster_file, NULL) == 0) {
            if (hive_cluster_file_is_running(&cluster_file))
                snprintf(names[running++], HIVE_NAME_BYTES, "%s", cluster_file.name);
            hive_cluster_file_finish(&cluster_file);
        }
        free(all[i]);
    }
    free(all);
    return running;
}

const char *source_log_path(const struct source *source, const char *node)
{
    for (size_t i = 0; i < source->log_count; i++) {
        if (strcmp(source->logs[i].node, node) == 0)
            return source->logs[i].path;
    }
    return NULL;
}

const char *source_no_actions(const struct source *source, const struct model *model)
{
    if (!source->control_socket)
        return "this works only for a cluster of 'launcher', without --connect and HIVE_CONNECT";
    if (!model->has_launcher)
        return "the launcher has ended: nodes can no longer be killed, paused or restarted from here";
    return NULL;
}
