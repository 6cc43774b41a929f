/* The queen reports each change of a drone or a task. A timer does what is due, a little at a time, so that
 * the loop is never held for long, whatever the number of drones and tasks. */
#include "scheduler/controller.h"

#include <inttypes.h>
#include <sys/queue.h>

#include "client/drone_features.h"
#include "faults/faults.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "scheduler/drone_health.h"
#include "scheduler/publisher.h"
#include "scheduler/services.h"

/* Requests to drones that are begun in one turn of the loop: each takes up to 0.1 ms. The others follow. */
#define REQUESTS_AT_ONCE 20
/* The time for other work in one turn. */
#define TURN_NS (500 * 1000)

/* Number of HTTP clients that share the drones: libcurl visits all connections of a client after each
 * request. */
#define CLIENTS 64

/* Warnings that are kept of one drone, and shown in each answer to /healthz. Drones have fewer. */
#define WARNINGS 16

/* A step that did not help is tried again after this time. */
#define RETRY_MS 200
#define IDLE_MS  1000
/* How often a new leader checks whether it has applied the entries of its predecessors. */
#define BEHIND_PAUSE_MS 5
/* A refusal of a drone is logged if there was none for this time. */
#define REFUSAL_PAUSE_MS 60000
/* When tasks that fit on no drone have used up their time, they wait for this time. */
#define HOMELESS_PAUSE_MS 10

/* A request to a drone, or a proposal, that has not been answered. */
struct pending_request {
    LIST_ENTRY(pending_request) link;
    struct controller *controller;
    uint64_t task; /* 0: it is about the drone */
    /* Tasks that are not the drone's, and are stopped one after the other. */
    uint64_t strays[REQUESTS_AT_ONCE];
    int stray_count;
    bool is_about_strays;
    uint32_t attempt;
    enum fsm_task_state state; /* of the task when this was sent */
    uint32_t local_restarts;   /* the same */
    bool has_started;          /* the same, whether it is ready or not */
    int64_t longest_pause_ms;  /* before the next request about the task */
    bool is_program;           /* its reports have an exit code */
    bool is_old;               /* it had begun to run HIVE_UPDATE_UP_MS or more before */
    bool is_stop;              /* the task is to be stopped or moved */
    bool is_sent;              /* to a drone; else it is a proposal, or waits to be sent */
    bool is_first_order;       /* no earlier order of this attempt can have reached the drone */
    bool has_second_key;       /* signed with the drone's key of the second token */
    hive_http_done *done;
    char data[FSM_DATA_NAME_BYTES]; /* that is being deleted */
    char address[HIVE_ADDRESS_BYTES];
};

struct controller {
    struct controller_config config;
    /* Each is created for its first request. */
    struct hive_http_client *clients[CLIENTS];
    /* When something is due: `soon` is active if that is now, so that the loop does not block. */
    uv_timer_t timer;
    uv_idle_t soon;
    bool is_stopping;
    /* The role or the whole state may have changed. */
    bool is_dirty;
    bool is_leading;
    raft_term term;
    uint64_t cluster; /* as fsm_log_hash's group */
    unsigned format;  /* of the state */
    int64_t due_ms;   /* when the timer expires; INT64_MAX: it is not set */
    struct drone_health drone_health;
    struct scheduler scheduler;
    struct publisher *publisher;
    /* The scheduler gets all tasks from this number on, before anything else is done; 0: it has them. */
    uint64_t load_from;
    int64_t homeless_due_ms;
    LIST_HEAD(, pending_request) requests;
    /* In this turn of the loop. */
    int requests_left, proposals;
    uint64_t turn_end_ns;
    char explanation[HIVE_ERROR_BYTES];
};

static void run(struct controller *controller);

static void on_timer(uv_timer_t *timer)
{
    run(timer->data);
}

static void on_soon(uv_idle_t *soon)
{
    run(soon->data);
}

static void run_at(struct controller *controller, int64_t due_ms)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    if (controller->is_stopping)
        return;
    controller->due_ms = due_ms > now_ms ? due_ms : now_ms;
    if (due_ms > now_ms)
        uv_timer_start(&controller->timer, on_timer, (uint64_t)(due_ms - now_ms), 0);
    else
        uv_idle_start(&controller->soon, on_soon);
}

/* Something is due at that time: the timer may be set to a later one. */
static void run_by(struct controller *controller, int64_t due_ms)
{
    if (due_ms < controller->due_ms)
        run_at(controller, due_ms);
}

static void run_soon(struct controller *controller)
{
    run_by(controller, hive_clock_monotonic_ms());
}

/* The role or the whole state may have changed. */
static void notify(void *context)
{
    struct controller *controller = context;
    controller->is_dirty = true;
    run_soon(controller);
}

static struct pending_request *new_request(struct controller *controller, const char *address)
{
    struct pending_request *request = hive_calloc(1, sizeof *request);
    request->controller = controller;
    snprintf(request->address, sizeof request->address, "%s", address);
    LIST_INSERT_HEAD(&controller->requests, request, link);
    return request;
}

static void finish_request(struct pending_request *request)
{
    LIST_REMOVE(request, link);
    free(request);
}

/* ---- proposals ---- */

static void on_proposed(const struct queen_answer *answer, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    bool is_done = answer->outcome == QUEEN_DONE && answer->result->status != FSM_FULL;
    int64_t retry_ms = is_done ? 0 : hive_clock_monotonic_ms() + RETRY_MS;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (is_done && answer->result->type == FSM_TASK_ASSIGN && answer->result->status == FSM_OK)
        scheduler_set_unsent(&controller->scheduler, request->task, true);
    if (request->task)
        scheduler_done(&controller->scheduler, request->task, retry_ms);
    else if (drone && *request->data)
        drone->is_deleting = false;
    else if (drone)
        drone_health_keep(&controller->drone_health, drone, retry_ms);
    finish_request(request);
    run_soon(controller);
}

static void propose(struct pending_request *request, const struct fsm_command *command)
{
    request->is_sent = false;
    queen_propose(request->controller->config.queen, command, on_proposed, request);
}

static struct fsm_bytes bytes_of(const char *text)
{
    return (struct fsm_bytes){.data = text, .size = strlen(text)};
}

/* ---- requests to drones ---- */

static struct hive_http_client *client_of(struct controller *controller, const char *address)
{
    unsigned hash = 0;
    while (*address)
        hash = 31 * hash + (unsigned char)*address++;
    struct hive_http_client **client = &controller->clients[hash % CLIENTS];
    if (!*client) {
        *client = hive_http_client_attach(controller->config.loop);
        faults_attach(controller->config.faults, *client);
    }
    return *client;
}

static void close_clients(struct controller *controller)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        hive_http_client_destroy(controller->clients[i]);
        controller->clients[i] = NULL;
    }
}

/* While the cluster's token is being changed, a drone has the key of either token. The next request, which
 * follows soon, is signed with the other one. */
static void on_answered(struct hive_http_response *response, void *context)
{
    const struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (drone && response->status == 401)
        drone->has_second_key = controller->config.second_token && !request->has_second_key;
    /* An answer with very many JSON values takes long to parse, and would block the event loop. */
    if (hive_json_check_values(response->body.data, response->body.size, HIVE_BODY_VALUES, NULL))
        hive_buffer_clear(&response->body);
    request->done(response, context);
}

/* The drone's own key; empty if there is no token. */
static void find_key(struct pending_request *request, const char *name, char key[HIVE_TOKEN_BYTES])
{
    const struct controller_config *config = &request->controller->config;
    const struct live_drone *drone = drone_health_find(&request->controller->drone_health, request->address);
    request->has_second_key = drone && drone->has_second_key;
    key[0] = '\0';
    if (config->token)
        hive_drone_key(request->has_second_key ? config->second_token : config->token, name, key);
}

/* Sends to a drone, signed with its key. */
static void send_request(struct pending_request *request, const char *name, const char *method,
                         const char *path, const struct hive_buffer *body, hive_http_done *done)
{
    const struct controller_config *config = &request->controller->config;
    char key[HIVE_TOKEN_BYTES];
    find_key(request, name, key);
    request->is_sent = true;
    request->done = done;
    char *url = hive_format("http://%s%s", request->address, path);
    struct hive_http_request http = {
        .method = method,
        .url = url,
        .token = key,
        .content_type = body ? "application/json" : NULL,
        .body = body ? body->data : NULL,
        .body_bytes = body ? body->size : 0,
        .timeout_ms = config->heartbeat_ms,
        .response_bytes = HIVE_BODY_BYTES,
    };
    hive_http_client_start(client_of(request->controller, request->address), &http, on_answered, request);
    free(url);
}

/* What a drone answers about a task. */
struct drone_report {
    enum fsm_task_state state; /* 0: it makes no sense */
    char detail[HIVE_ERROR_BYTES];
    uint32_t exit_code, signal;
    char ports[HIVE_TASK_PORTS_BYTES];
    bool is_ending, is_ready;
    uint32_t restarts;
};

/* Appends "http=80" to the list, unless the drone has sent what no drone of ours sends. */
static void add_port(struct drone_report *report, const cJSON *port)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
    size_t used = strlen(report->ports), name = strlen(port->string), room = sizeof report->ports - used;
    bool is_valid = name > 0 && strspn(port->string, allowed) == name && port->valueint > 0 &&
                    port->valueint <= UINT16_MAX;
    if (is_valid && name + sizeof " =65535" <= room)
        snprintf(report->ports + used, room, "%s%s=%d", used ? " " : "", port->string, port->valueint);
}

static void read_report(const struct hive_buffer *body, struct drone_report *report)
{
    const char *name = "", *why = "";
    const cJSON *ports = NULL, *port;
    int64_t exit_code = FSM_NO_EXIT_CODE, signal = 0, restarts = 0;
    cJSON *answer = hive_json_parse_object(body->data, body->size, NULL);
    if (!answer)
        return;
    hive_json_string(answer, "state", &name, NULL);
    hive_json_string(answer, "detail", &why, NULL);
    hive_json_bool(answer, "ending", &report->is_ending, NULL);
    report->is_ready = true;
    hive_json_bool(answer, "ready", &report->is_ready, NULL);
    hive_json_int(answer, "restarts", 0, INT32_MAX, &restarts, NULL);
    report->restarts = (uint32_t)restarts;
    hive_json_object(answer, "ports", &ports, NULL);
    cJSON_ArrayForEach(port, ports) {
        add_port(report, port);
    }
    hive_json_int(answer, "exit_code", 0, INT32_MAX, &exit_code, NULL); /* clients read no larger ones */
    hive_json_int(answer, "signal", 0, INT32_MAX, &signal, NULL);
    report->state = fsm_task_state_of(name);
    if (report->state < FSM_TASK_RUNNING || report->state > FSM_TASK_LOST)
        report->state = 0;
    report->exit_code = (uint32_t)exit_code;
    report->signal = (uint32_t)signal;
    snprintf(report->detail, sizeof report->detail, "%s", why);
    cJSON_Delete(answer);
}

/* ---- strays ---- */

/* A drone that was lost and comes back can still run programs that were given to another one, or have ended
 * for the cluster. They are stopped, and until then the drone gets no new tasks. */

static void send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                      hive_http_done *done);

static void on_stray_confirmed(const struct queen_answer *answer, void *context);

static void on_stray_stopped(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct drone_report report = {0};
    if (response->status == 200)
        read_report(&response->body, &report);
    if (drone && report.state == FSM_TASK_RUNNING) { /* the next heartbeat shows whether it has ended */
        drone_health_has_strays(&controller->drone_health, drone, hive_clock_monotonic_ms() + RETRY_MS);
        run_by(controller, drone->heartbeat_due_ms);
    }
    if (response->status)
        queen_read(controller->config.queen, true, on_stray_confirmed, request);
    else
        finish_request(request);
}

/* Texts are printed in a moment, and cannot be stopped. */
static bool is_stray(const struct fsm *fsm, const char *address, uint64_t number, struct fsm_task *task)
{
    if (!fsm_task_get(fsm, number, task)) {
        *task = (struct fsm_task){.attempt = HIVE_ALL_ATTEMPTS};
        return true;
    }
    return task->spec.size > 0 && (!fsm_task_is_on_drone(task) || strcmp(task->drone, address) != 0);
}

/* This state has all that was committed before the drone answered. Each stop waits for the answer to the last
 * one: a drone that closes its connections would otherwise make the leader open 20 at once, which takes 0.1 s
 * with TLS. */
static void on_stray_confirmed(const struct queen_answer *answer, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct fsm_task task;
    if (controller->is_stopping || answer->outcome != QUEEN_DONE || !drone)
        request->stray_count = 0;
    while (request->stray_count > 0) {
        uint64_t stray = request->strays[--request->stray_count];
        if (is_stray(answer->fsm, request->address, stray, &task)) {
            send_stop(request, drone->name, stray, task.attempt ? task.attempt : 1, on_stray_stopped);
            return;
        }
    }
    finish_request(request);
}

static bool stops_strays(const struct controller *controller, const char *address)
{
    const struct pending_request *request;
    LIST_FOREACH(request, &controller->requests, link)
        if (request->is_about_strays && strcmp(request->address, address) == 0)
            return true;
    return false;
}

/* The tasks that a drone reports as running. */
struct running {
    const struct hive_health *health;
    struct controller *controller;
    const struct live_drone *drone;
};

/* An update depends on whether its new instances are ending, which a heartbeat does not show. */
static bool is_in_update(const struct fsm *fsm, const struct fsm_task *task)
{
    struct fsm_task service;
    return task->service && fsm_task_get(fsm, task->service, &service) && service.outdated &&
           task->changed_index == service.changed_index;
}

static void take_running(const struct queen_answer *answer, void *context)
{
    const struct running *running = context;
    struct controller *controller = running->controller;
    const struct hive_health *health = running->health;
    const char *address = running->drone->address;
    struct fsm_task task;
    uint64_t strays[REQUESTS_AT_ONCE]; /* the next heartbeat has the rest */
    int stray_count = 0;
    /* With CPUs, it can have programs, even if it takes none now. */
    bool has_programs = health->allows_exec || health->allows_container || health->cpus > 0;
    for (size_t i = 0; answer->outcome == QUEEN_DONE && i < health->running_task_count; i++) {
        uint64_t number = fsm_task_number(health->running_tasks[i]);
        if (number == 0)
            continue;
        /* Only tasks that the next heartbeat does not have are worth a request of their own. But a drone must
         * not hide the end of tasks that run elsewhere. */
        if (fsm_task_get(answer->fsm, number, &task) && strcmp(task.drone, address) == 0 &&
            !is_in_update(answer->fsm, &task))
            scheduler_confirm(&controller->scheduler, number, controller->config.heartbeat_ms,
                              running->drone->heartbeat_due_ms + RETRY_MS);
        if (has_programs && stray_count < REQUESTS_AT_ONCE && is_stray(answer->fsm, address, number, &task))
            strays[stray_count++] = number;
    }
    if (!stray_count || stops_strays(controller, address))
        return;
    struct pending_request *request = new_request(controller, address);
    memcpy(request->strays, strays, sizeof strays);
    request->stray_count = stray_count;
    request->is_about_strays = true;
    queen_read(controller->config.queen, false, on_stray_confirmed, request);
}

/* ---- deleting data ---- */

static void on_deleted(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct live_drone *drone = drone_health_find(&request->controller->drone_health, request->address);
    if (response->status == 200) {
        propose(request, &(struct fsm_command){.type = FSM_DATA_DELETED, .key = bytes_of(request->data)});
        return;
    }
    if (drone)
        drone->is_deleting = false; /* its next heartbeat repeats the request */
    finish_request(request);
}

static void delete_data(struct controller *controller, struct live_drone *drone)
{
    const struct fsm_data *data =
        fsm_data_to_delete(queen_state(controller->config.queen), drone->offer.store);
    if (!data || drone->is_deleting)
        return;
    struct pending_request *request = new_request(controller, drone->address);
    char *path = hive_format("/data/%s?cluster=%016" PRIx64 "&term=%" PRIu64, data->directory,
                             controller->cluster, controller->term);
    memcpy(request->data, data->name, sizeof request->data);
    drone->is_deleting = true;
    send_request(request, drone->name, "DELETE", path, NULL, on_deleted);
    free(path);
}

/* ---- published ports ---- */

static void on_published(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (drone)
        publisher_answered(controller->publisher, drone, response->status == 200 ? &response->body : NULL);
    run_by(controller, publisher_due_ms(controller->publisher));
    finish_request(request);
}

/* Sends the table to drones that lack it. Returns when more is due. */
static int64_t publish(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    const struct live_drone *drone;
    for (int i = 0; i < REQUESTS_AT_ONCE && (drone = publisher_next(controller->publisher, fsm, now_ms));
         i++) {
        struct hive_buffer body = {0};
        hive_buffer_format(&body, "{\"term\":%" PRIu64, controller->term);
        publisher_append(controller->publisher, &body);
        hive_buffer_append_text(&body, "}");
        send_request(new_request(controller, drone->address), drone->name, "POST", "/publish", &body,
                     on_published);
        hive_buffer_finish(&body);
    }
    return publisher_due_ms(controller->publisher);
}

int controller_check_publish(struct controller *controller, const struct fsm_command *command,
                             struct hive_error *error)
{
    const struct fsm *fsm = queen_state(controller->config.queen);
    return controller->is_leading
               ? publisher_check(controller->publisher, fsm, command->spec, command->task, error)
               : 0;
}

/* ---- heartbeats ---- */

static void take_warnings(struct live_drone *drone, const struct hive_health *health)
{
    struct hive_buffer json = {0};
    size_t count = health->warning_count < WARNINGS ? health->warning_count : WARNINGS;
    free(drone->warnings);
    if (health->warning_count)
        hive_warnings_append(&json, health->warnings, count);
    drone->warnings = json.data; /* NULL: none */
}

/* After a failed heartbeat: warns as long as something answers whose answer cannot be trusted. */
static void warn_of_signature(struct live_drone *drone, const struct hive_http_response *response)
{
    static const char warning[] =
        "[{\"type\":\"unsigned\",\"detail\":\"it runs version 0.3.0 or has another token, "
        "or another program has its port\"}]";
    bool is_unsigned = response->status == 401 || (response->error_number == -EACCES && response->was_sent);
    if (!is_unsigned && (!drone->warnings || strcmp(drone->warnings, warning) != 0))
        return;
    free(drone->warnings);
    drone->warnings = is_unsigned ? hive_strdup(warning) : NULL;
}

/* A drone may answer an order only once the program is healthy, so a timeout is normal if it has the task. If
 * not, the order may still arrive, so no other drone can get the task while this one answers heartbeats. */
static void warn_of_lost_order(struct live_drone *drone, const struct hive_health *health, int64_t now_ms)
{
    uint64_t task = drone->unanswered_task;
    drone->unanswered_task = 0;
    if (!task || drone->is_suspect || now_ms < drone->refusal_log_ms)
        return;
    for (size_t i = 0; i < health->running_task_count; i++)
        if (fsm_task_number(health->running_tasks[i]) == task)
            return;
    drone->refusal_log_ms = now_ms + REFUSAL_PAUSE_MS;
    hive_log_warning("drone does not answer when it is sent a task", LOG_S("address", drone->address),
                     LOG_S("advice", "if it stays healthy, check that large packets reach it (MTU)"));
}

/* It belongs to another cluster now. A drone that is coming here from one registers for a while before it
 * accepts this one. */
static bool has_moved(struct controller *controller, const struct live_drone *drone,
                      const struct hive_health *health, int64_t now_ms)
{
    return *health->cluster && strtoull(health->cluster, NULL, 16) != controller->cluster &&
           now_ms - drone->renewed_ms >= drone_health_lost_ms(&controller->drone_health);
}

static void on_heartbeat(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct hive_health health = {0};
    struct drone_features features = {0};
    bool is_alive =
        response->status == 200 &&
        health_parse_with_features(response->body.data, response->body.size, &health, &features, NULL) == 0 &&
        health.mode == HIVE_MODE_DRONE;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (drone && has_moved(controller, drone, &health, now_ms))
        is_alive = false;
    bool has_news = false;
    if (drone && is_alive && *health.address && strcmp(health.address, drone->address) != 0) {
        /* It was restarted with another address, and has registered that, too. */
        drone_health_replaced(&controller->drone_health, drone, now_ms);
        has_news = true;
    } else if (drone && !is_alive) {
        drone_health_missed(&controller->drone_health, drone, now_ms);
        warn_of_signature(drone, response);
    } else if (drone) {
        struct resources offer = {.exec = health.allows_exec,
                                  .container = health.allows_container,
                                  .cpus_milli = health.cpus * INT64_C(1000),
                                  .memory_mb = health.memory_mb,
                                  .protocol = features.protocol,
                                  .data = *features.store};
        snprintf(offer.store, sizeof offer.store, "%s", features.store);
        snprintf(offer.labels, sizeof offer.labels, "%s", health.labels);
        bool was_suspect = drone->is_suspect;
        warn_of_lost_order(drone, &health, now_ms);
        drone_health_seen(&controller->drone_health, drone, health.running, &offer, now_ms);
        take_warnings(drone, &health);
        hive_usage_finish(&drone->usage);
        if (health.running)
            hive_usage_of_health(&response->body, &drone->usage);
        delete_data(controller, drone);
        publisher_seen(controller->publisher, drone, features.published);
        memcpy(drone->table.unopened, features.unopened, sizeof features.unopened);
        run_by(controller, publisher_due_ms(controller->publisher));
        if (was_suspect)
            scheduler_wake(&controller->scheduler, drone);
        has_news = was_suspect || scheduler_has_homeless(&controller->scheduler);
        struct running running = {.health = &health, .controller = controller, .drone = drone};
        queen_read(controller->config.queen, true, take_running, &running); /* calls back at once */
    }
    if (drone)
        run_by(controller, has_news ? now_ms : drone->heartbeat_due_ms);
    hive_health_finish(&health);
    finish_request(request);
}

static void send_heartbeats(struct controller *controller, int64_t now_ms)
{
    struct live_drone *drone;
    while (controller->requests_left > 0 && (drone = drone_health_ask(&controller->drone_health, now_ms))) {
        controller->requests_left--;
        send_request(new_request(controller, drone->address), drone->name, "GET", "/healthz", NULL,
                     on_heartbeat);
    }
}

static void remove_lost(struct controller *controller, int64_t now_ms)
{
    struct live_drone *lost;
    while (controller->requests_left > 0 && (lost = drone_health_judge(&controller->drone_health, now_ms))) {
        controller->requests_left--;
        hive_log_warning("drone is lost, removing it", LOG_S("drone", lost->name),
                         LOG_S("address", lost->address));
        struct fsm_command command = {.type = FSM_DRONE_REMOVE, .drone = bytes_of(lost->address)};
        propose(new_request(controller, lost->address), &command);
    }
}

/* ---- tasks ---- */

static void record(struct pending_request *request, const struct drone_report *report)
{
    struct fsm_command command = {
        .type = request->is_program ? FSM_TASK_REPORT : FSM_TASK_UPDATE,
        .drone = bytes_of(request->address),
        .task = request->task,
        .attempt = request->attempt,
        .state = report->state,
        .detail = bytes_of(report->detail),
        .exit_code = report->exit_code,
        .signal = report->signal,
        .ports = bytes_of(report->ports),
    };
    propose(request, &command);
}

/* Records a start without readiness, or restarts by the drone. False: the report has neither. */
static bool record_progress(struct pending_request *request, const struct drone_report *report)
{
    bool is_running = report->state == FSM_TASK_RUNNING;
    bool is_newly_unready =
        is_running && !report->is_ready && (!request->has_started || request->state == FSM_TASK_RUNNING);
    if (request->controller->format < 4 || !request->is_program || request->is_stop || !report->state ||
        (!is_newly_unready && report->restarts <= request->local_restarts))
        return false;
    propose(request, &(struct fsm_command){.type = FSM_TASK_PROGRESS,
                                           .drone = bytes_of(request->address),
                                           .task = request->task,
                                           .attempt = request->attempt,
                                           .ready = is_running && report->is_ready,
                                           .restarts = report->restarts,
                                           .detail = bytes_of(report->detail),
                                           .ports = bytes_of(report->ports)});
    return true;
}

/* The drone does not have the task: another one shall get it. */
static void give_back(struct pending_request *request)
{
    record(request, &(struct drone_report){.state = FSM_TASK_PENDING, .exit_code = FSM_NO_EXIT_CODE});
}

/* The drone is alive, and does not take the task. */
static void take_refusal(struct pending_request *request, int status, const char *reason)
{
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!drone || now_ms >= drone->refusal_log_ms)
        hive_log_warning("drone does not accept tasks", LOG_S("address", request->address),
                         LOG_N("status", status), LOG_S("reason", reason));
    if (drone) {
        drone->refusal_log_ms = now_ms + REFUSAL_PAUSE_MS;
        drone_health_avoid(drone, now_ms + controller->config.lost_ms);
    }
    give_back(request);
}

static void on_sent(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct drone_report report = {.exit_code = FSM_NO_EXIT_CODE};
    if (drone && response->status && drone->unanswered_task == request->task)
        drone->unanswered_task = 0;
    if (response->status == 200) {
        read_report(&response->body, &report);
        if (report.state == FSM_TASK_STOPPED && !request->is_stop) { /* without a request of the leader */
            report.state = FSM_TASK_LOST;
            snprintf(report.detail, sizeof report.detail, "it was stopped on its drone's machine");
        }
    } else if (response->status == 500) {
        read_report(&response->body, &report); /* why it can start no programs */
    } else if (response->status == 400) {
        report.state = FSM_TASK_FAILED;
        snprintf(report.detail, sizeof report.detail, "the drone refused the task (HTTP status 400)");
    } else if (response->status == 404 && request->is_program && request->has_started) {
        report.state = FSM_TASK_LOST;
        snprintf(report.detail, sizeof report.detail, "its drone has lost its data");
    }
    if (record_progress(request, &report))
        return;
    /* In the answer to a stop, "running" only means that it has not ended: it may never have been healthy. */
    bool is_unready = (request->is_stop || !report.is_ready) && report.state == FSM_TASK_RUNNING;
    if (report.state && report.state != request->state && !is_unready) {
        record(request, &report);
        return;
    }
    if (request->is_old && !request->is_stop && report.state)
        scheduler_set_up(&controller->scheduler, request->task, !report.is_ending);
    bool was_refused = response->status > 0 && !report.state && !request->has_started;
    if (was_refused &&
        (response->status == 500 || scheduler_is_refused(&controller->scheduler, request->task))) {
        struct hive_problem problem;
        hive_problem_read(response, &problem);
        take_refusal(request, response->status, *report.detail ? report.detail : problem.detail);
        return;
    }
    if (drone && response->error_number == -ETIMEDOUT && !request->has_started)
        drone->unanswered_task = request->task;
    if (request->is_first_order && !response->status && !response->was_sent) {
        scheduler_set_unsent(&controller->scheduler, request->task, true);
        if (drone && response->error_number == -ECONNREFUSED) /* it has stopped */
            drone_health_suspect(&controller->drone_health, drone, hive_clock_monotonic_ms());
    }
    /* Still running, busy, not reachable, or it does not know this cluster yet: ask again. */
    int64_t retry_ms = hive_clock_monotonic_ms() + RETRY_MS;
    if (report.state)
        retry_ms = hive_clock_monotonic_ms() +
                   scheduler_pause(&controller->scheduler, request->task, request->longest_pause_ms);
    scheduler_done(&controller->scheduler, request->task, retry_ms);
    finish_request(request);
    run_by(controller, scheduler_due_ms(&controller->scheduler));
}

/* Begins an order: drones refuse those of a queen that no longer leads. */
static void begin_order(const struct controller *controller, uint32_t attempt, struct hive_buffer *body)
{
    hive_buffer_format(body, "{\"attempt\":%" PRIu32 ",\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64,
                       attempt, controller->cluster, controller->term);
}

static void send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                      hive_http_done *done)
{
    char id[HIVE_ID_BYTES], path[HIVE_ID_BYTES + 16];
    struct hive_buffer body = {0};
    fsm_task_id(task, id);
    snprintf(path, sizeof path, "/tasks/%s/stop", id);
    begin_order(request->controller, attempt, &body);
    hive_buffer_append_text(&body, "}");
    send_request(request, drone, "POST", path, &body, done);
    hive_buffer_finish(&body);
}

/* Only the drone can read the program and its environment: somebody else may listen at the address of one
 * that has died. */
static void append_program(struct pending_request *request, const struct fsm_task *task, const char *drone,
                           struct hive_buffer *body)
{
    struct hive_buffer program = {0};
    char key[HIVE_TOKEN_BYTES];
    hive_buffer_format(&program, "{\"%s\":%.*s}", task->kind, (int)task->spec.size, task->spec.data);
    find_key(request, drone, key);
    hive_buffer_append_text(body, "\"sealed\":\"");
    hive_seal(key, program.data, program.size, body);
    hive_buffer_append_text(body, "\"");
    hive_buffer_finish(&program);
}

/* What the drone may do by itself. Older drones ignore it. */
static void append_terms(struct controller *controller, const struct fsm_task *task, struct hive_buffer *body)
{
    const struct scheduler_item *item = scheduler_find(&controller->scheduler, task->number);
    int64_t patience_ms = scheduler_patience_ms(&controller->scheduler, item);
    /* Without its drone, a program cannot find out whether it was replaced. */
    int64_t keep_ms = patience_ms == INT64_MAX ? 0 : controller_lost_ms(controller) + patience_ms;
    const struct fsm_data *data = fsm_data_of(controller->scheduler.fsm, task);
    hive_buffer_format(body, "\"protocol\":%d,", POLICY_PROTOCOL);
    if (!keep_ms || keep_ms > HIVE_TASK_ORPHAN_MS)
        hive_buffer_format(body, "\"keep_ms\":%" PRId64 ",", keep_ms);
    if (task->restart != FSM_RESTART_NEVER)
        hive_buffer_format(body, "\"restart\":\"%s\",",
                           task->restart == FSM_RESTART_ALWAYS ? "always" : "on-failure");
    if (data)
        hive_buffer_format(body, "\"data\":\"%s\",\"store\":\"%s\",", data->directory, data->store);
}

/* Sends the task to its drone. The answer to a repeated order is the task's state, but the order of a program
 * is not repeated once it runs: a drone that has lost its data would start it again. */
static void send_task(struct pending_request *request, const struct fsm_task *task,
                      const struct live_drone *drone)
{
    char id[HIVE_ID_BYTES], path[HIVE_ID_BYTES + 64];
    struct hive_buffer body = {0};
    fsm_task_id(task->number, id);
    request->is_stop = (task->is_stopping || task->is_moving) && request->is_program;
    if (request->is_stop) {
        send_stop(request, drone->name, task->number, task->attempt, on_sent);
        return;
    }
    if (request->is_program && request->has_started) {
        snprintf(path, sizeof path, "/tasks/%s?attempt=%" PRIu32 "&cluster=%016" PRIx64, id, task->attempt,
                 request->controller->cluster);
        send_request(request, drone->name, "GET", path, NULL, on_sent);
        return;
    }
    begin_order(request->controller, task->attempt, &body);
    hive_buffer_format(&body, ",\"id\":\"%s\",\"queen\":\"%s\"%s,", id, request->controller->config.address,
                       task->service ? ",\"instance\":true" : "");
    if (request->is_program && request->controller->format >= 4)
        append_terms(request->controller, task, &body);
    if (request->is_program) {
        append_program(request, task, drone->name, &body);
    } else {
        hive_buffer_append_text(&body, "\"text\":");
        hive_json_append_string(&body, task->text.data, task->text.size);
    }
    hive_buffer_append_text(&body, "}");
    send_request(request, drone->name, "POST", "/do_task", &body, on_sent);
    hive_buffer_finish(&body);
}

static void take_change(struct controller *controller, uint64_t number, const struct fsm_task *task)
{
    scheduler_take(&controller->scheduler, number, task);
    publisher_take(controller->publisher, number, task);
}

static bool turn_is_over(const struct controller *controller)
{
    return controller->requests_left <= 0 || uv_hrtime() >= controller->turn_end_ns;
}

/* The answer ends the step of `task`, unless that is 0. */
static void propose_step(struct controller *controller, uint64_t task, const struct fsm_command *command)
{
    struct pending_request *request = new_request(controller, "");
    request->task = task;
    controller->proposals++;
    propose(request, command);
}

static void plan_service(struct controller *controller, const struct fsm_task *service, int64_t now_ms)
{
    struct fsm_command commands[SERVICES_STEPS];
    size_t count = services_plan(&controller->scheduler, service, now_ms, commands);
    if (count && commands[0].step == FSM_STEP_FAIL)
        hive_log_warning("update has failed, rolling it back", LOG_S("service", service->name),
                         LOG_N("revision", service->revision));
    for (size_t i = 0; i < count; i++)
        propose_step(controller, i + 1 == count ? service->number : 0, &commands[i]);
}

/* The wall clock can jump, so it is read at the start of each of its seconds. */
static void tick_schedule(struct controller *controller, const struct fsm_task *schedule, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    int64_t offset_ms = hive_clock_offset_ms();
    struct schedules_clock clock = {now_ms + offset_ms, offset_ms - scheduler->offset_ms};
    struct scheduler_item *item = scheduler_find(scheduler, schedule->number);
    struct fsm_command command;
    if (schedules_plan(scheduler->fsm, schedule, clock, &item->next_run, &command))
        propose_step(controller, schedule->number, &command);
    else
        scheduler_done(scheduler, schedule->number, now_ms + 1000 - clock.now_ms % 1000);
}

static struct pending_request *new_task_request(struct controller *controller, const struct fsm_task *task,
                                                const struct live_drone *drone, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    struct pending_request *request = new_request(controller, drone->address);
    controller->requests_left--;
    request->task = task->number;
    request->attempt = task->attempt;
    request->state = task->state;
    request->has_started = task->state == FSM_TASK_RUNNING || task->is_unready;
    request->local_restarts = task->local_restarts;
    request->longest_pause_ms = scheduler_longest_pause(scheduler, task, now_ms);
    request->is_program = task->spec.size > 0;
    request->is_old = task->state == FSM_TASK_RUNNING &&
                      llabs(now_ms + scheduler->offset_ms - task->started_at_ms) >= HIVE_UPDATE_UP_MS;
    request->is_first_order = scheduler_set_unsent(scheduler, task->number, false);
    return request;
}

static void begin_step(struct controller *controller, const struct fsm *fsm, uint64_t number, int64_t now_ms)
{
    struct fsm_task task;
    struct live_drone *drone;
    if (!fsm_task_get(fsm, number, &task)) {
        take_change(controller, number, NULL);
        return;
    }
    switch (scheduler_begin(&controller->scheduler, &task, now_ms, &drone)) {
    case SCHEDULER_NOTHING:
        break;
    case SCHEDULER_ASSIGN:
        propose_step(controller, number,
                     &(struct fsm_command){.type = task.slot ? FSM_DATA_ASSIGN : FSM_TASK_ASSIGN,
                                           .task = number,
                                           .drone = bytes_of(drone->address),
                                           .store = bytes_of(drone->offer.store)});
        break;
    case SCHEDULER_PLAN:
        plan_service(controller, &task, now_ms);
        break;
    case SCHEDULER_TICK:
        tick_schedule(controller, &task, now_ms);
        break;
    case SCHEDULER_MOVE:
        propose_step(controller, number,
                     &(struct fsm_command){.type = FSM_TASK_MOVE, .task = number, .attempt = task.attempt});
        break;
    case SCHEDULER_GIVE_UP:
        propose_step(
            controller, number,
            &(struct fsm_command){.type = FSM_TASK_GIVE_UP, .task = number, .attempt = task.attempt});
        break;
    case SCHEDULER_SEND:
        if (publisher_delays_stop(controller->publisher, &task, now_ms))
            scheduler_done(&controller->scheduler, number, now_ms + PUBLISHER_POLL_MS);
        else
            send_task(new_task_request(controller, &task, drone, now_ms), &task, drone);
        break;
    case SCHEDULER_GIVE_BACK:
        give_back(new_task_request(controller, &task, drone, now_ms));
        break;
    }
}

static void schedule(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    uint64_t number = 0;
    controller->proposals = 0;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    while (now_ms >= controller->homeless_due_ms && !turn_is_over(controller) &&
           (number = scheduler_next_homeless(scheduler)))
        begin_step(controller, fsm, number, now_ms);
    if (number && !controller->proposals)
        controller->homeless_due_ms = now_ms + HOMELESS_PAUSE_MS;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    while (!turn_is_over(controller) && (number = scheduler_next_waiting(scheduler, now_ms)))
        begin_step(controller, fsm, number, now_ms);
}

/* ---- changes of the state ---- */

static void take_task(struct controller *controller, const struct fsm *fsm, uint64_t number)
{
    struct fsm_task task, service;
    bool is_known = fsm_task_get(fsm, number, &task);
    take_change(controller, number, is_known ? &task : NULL);
    if (is_known && task.service && fsm_task_get(fsm, task.service, &service))
        take_change(controller, service.number, &service);
}

static void take_drone(struct controller *controller, const struct fsm *fsm, const char *address)
{
    struct drone_health *health = &controller->drone_health;
    struct live_drone *drone = drone_health_find(health, address);
    struct fsm_drone registered;
    if (fsm_drone_get(fsm, address, &registered)) {
        drone_health_register(health, &registered, hive_clock_monotonic_ms());
    } else if (drone) {
        struct scheduler_item *item;
        while ((item = LIST_FIRST(&drone->tasks))) {
            scheduler_leave_drone(&controller->scheduler, item);
            take_task(controller, fsm, item->task);
        }
        while ((item = LIST_FIRST(&drone->reservations)))
            scheduler_reserve(&controller->scheduler, item, NULL);
        drone_health_remove(health, drone);
    }
}

/* All drones, after a start or a snapshot. */
static bool register_drone(const struct fsm_drone *drone, void *context)
{
    struct controller *controller = context;
    drone_health_register(&controller->drone_health, drone, hive_clock_monotonic_ms());
    return true;
}

static void on_replaced(void *context, const struct fsm *fsm)
{
    struct controller *controller = context;
    scheduler_clear(&controller->scheduler);
    drone_health_clear(&controller->drone_health);
    fsm_drone_each(fsm, "", register_drone, controller);
    controller->is_leading = false; /* a leader begins again */
    notify(controller);
}

static bool take_visited(const struct fsm_task *task, void *context)
{
    struct controller *controller = context;
    take_task(controller, queen_state(controller->config.queen), task->number);
    return true;
}

/* Takes a change of a drone, and those of its tasks that come with it. */
static void take_drone_command(struct controller *controller, const struct fsm *fsm,
                               const struct fsm_command *command)
{
    char address[HIVE_ADDRESS_BYTES];
    snprintf(address, sizeof address, "%.*s", (int)command->drone.size, command->drone.data);
    take_drone(controller, fsm, address);
    struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading || command->task)
        return;
    fsm_task_each_on_drone(fsm, address, take_visited, controller);
    scheduler_wake(&controller->scheduler, drone);
}

static void on_applied(void *context, const struct fsm *fsm, const struct fsm_command *command,
                       const struct fsm_result *result)
{
    struct controller *controller = context;
    struct fsm_task task;
    if (command->drone.size)
        take_drone_command(controller, fsm, command);
    if (!controller->is_leading)
        return;
    bool has_children =
        command->task && fsm_task_get(fsm, command->task, &task) && (task.is_service || task.schedule);
    if (command->type == FSM_TASK_RELEASE ||
        (has_children && (command->type == FSM_TASK_STOP || command->type == FSM_TASK_SCALE)))
        controller->load_from = 1; /* it may have changed any number of tasks */
    if (command->task)
        take_task(controller, fsm, command->task);
    if (result->task)
        take_task(controller, fsm, result->task);
    run_soon(controller);
}

static bool load_task(const struct fsm_task *task, void *context)
{
    struct controller *controller = context;
    take_change(controller, task->number, task);
    controller->load_from = task->number + 1;
    return uv_hrtime() < controller->turn_end_ns;
}

/* Gives the scheduler some of the tasks. */
static void load_tasks(struct controller *controller, const struct fsm *fsm)
{
    uint64_t before = controller->load_from;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    fsm_task_each(fsm, before - 1, load_task, controller);
    if (uv_hrtime() < controller->turn_end_ns || controller->load_from == before)
        controller->load_from = 0;
}

/* ---- the loop ---- */

/* Closes the connections to the drones, which would otherwise have one to each former leader. */
static void stop_leading(struct controller *controller)
{
    struct pending_request *request, *next;
    scheduler_clear(&controller->scheduler);
    close_clients(controller);
    LIST_FOREACH_SAFE(request, &controller->requests, link, next)
        if (request->is_sent)
            finish_request(request);
}

static void take_role(struct controller *controller, int64_t now_ms)
{
    raft_term term;
    bool is_leader = queen_is_leader(controller->config.queen, &term);
    controller->is_dirty = false;
    if (is_leader && (!controller->is_leading || term != controller->term)) {
        scheduler_clear(&controller->scheduler);
        publisher_clear(controller->publisher);
        drone_health_start_leading(&controller->drone_health, now_ms);
        controller->load_from = 1;
    } else if (!is_leader && controller->is_leading) {
        stop_leading(controller);
    }
    controller->is_leading = is_leader;
    controller->term = term;
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Takes the steps of tasks that are due. Returns when the next ones are. */
static int64_t work_on_tasks(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    /* A task that is assigned in an old state may have run on another drone since. */
    if (queen_is_behind(controller->config.queen))
        return now_ms + BEHIND_PAUSE_MS;
    if (controller->load_from)
        load_tasks(controller, fsm);
    else
        schedule(controller, fsm, now_ms);
    int64_t due_ms = controller->load_from ? now_ms : scheduler_due_ms(&controller->scheduler);
    if (!controller->load_from)
        due_ms = earlier(due_ms, publish(controller, fsm, now_ms));
    return scheduler_has_homeless(&controller->scheduler) ? earlier(due_ms, controller->homeless_due_ms)
                                                          : due_ms;
}

/* Does what is due, and sets the timer for what is due next. */
static void on_state(const struct queen_answer *answer, void *context)
{
    struct controller *controller = context;
    int64_t now_ms = hive_clock_monotonic_ms(), late_ms = now_ms - controller->due_ms;
    controller->due_ms = INT64_MAX; /* the timer is not set */
    if (answer->outcome != QUEEN_DONE) {
        controller->is_dirty = false; /* nothing was applied yet */
        return;
    }
    controller->scheduler.offset_ms = queen_clock_offset_ms(controller->config.queen);
    controller->cluster = fsm_log_hash(answer->fsm).group;
    controller->scheduler.fsm = answer->fsm;
    if (controller->format != fsm_format(answer->fsm))
        controller->load_from = 1; /* services may have other steps now */
    controller->format = fsm_format(answer->fsm);
    if (controller->is_dirty)
        take_role(controller, now_ms);
    if (!controller->is_leading)
        return; /* until it is notified */
    /* This process itself did not run for a while (paused, or starved), so missing answers prove nothing
     * about the drones. */
    if (late_ms >= controller->config.heartbeat_ms)
        drone_health_start_leading(&controller->drone_health, now_ms);
    controller->requests_left = REQUESTS_AT_ONCE;
    remove_lost(controller, now_ms);
    int64_t due_ms = work_on_tasks(controller, answer->fsm, now_ms);
    controller->requests_left = REQUESTS_AT_ONCE; /* many tasks must not delay heartbeats */
    send_heartbeats(controller, now_ms);
    due_ms = earlier(due_ms, drone_health_due_ms(&controller->drone_health));
    due_ms = earlier(earlier(due_ms, now_ms + IDLE_MS), controller->due_ms);
    run_at(controller, due_ms);
}

static void run(struct controller *controller)
{
    uv_timer_stop(&controller->timer);
    uv_idle_stop(&controller->soon);
    queen_read(controller->config.queen, true, on_state, controller);
}

static const struct queen_observer observer = {
    .applied = on_applied, .replaced = on_replaced, .role_changed = notify};

struct controller *controller_start(const struct controller_config *config)
{
    struct controller *controller = hive_calloc(1, sizeof *controller);
    controller->config = *config;
    controller->due_ms = INT64_MAX;
    controller->drone_health = (struct drone_health){
        .heartbeat_ms = config->heartbeat_ms, .suspect_ms = config->suspect_ms, .lost_ms = config->lost_ms};
    drone_health_init(&controller->drone_health);
    scheduler_init(&controller->scheduler, &controller->drone_health);
    controller->publisher = publisher_create(&controller->drone_health);
    controller->scheduler.lost_after_ms = config->is_loss_final ? 0 : POLICY_LOST_AFTER_MS;
    uv_timer_init(config->loop, &controller->timer);
    uv_idle_init(config->loop, &controller->soon);
    controller->timer.data = controller->soon.data = controller;
    queen_observe(config->queen, &observer, controller);
    notify(controller);
    return controller;
}

void controller_stop(struct controller *controller)
{
    if (!controller)
        return;
    controller->is_stopping = true;
    queen_observe(controller->config.queen, NULL, NULL);
    close_clients(controller);
    uv_close((uv_handle_t *)&controller->timer, NULL);
    uv_close((uv_handle_t *)&controller->soon, NULL);
}

void controller_destroy(struct controller *controller)
{
    struct pending_request *request;
    if (!controller)
        return;
    while ((request = LIST_FIRST(&controller->requests)))
        finish_request(request);
    scheduler_clear(&controller->scheduler);
    publisher_destroy(controller->publisher);
    drone_health_clear(&controller->drone_health);
    free(controller);
}

/* ---- for people ---- */

static struct drone_status describe(const struct controller *controller, const struct live_drone *live)
{
    bool is_known = controller->is_leading && live->was_seen;
    return (struct drone_status){
        .address = live->address,
        .name = live->name,
        .is_suspect = controller->is_leading && live->is_suspect,
        .is_draining = live->is_draining,
        .silent_ms = is_known ? hive_clock_monotonic_ms() - live->last_seen_ms : -1,
        .running = !controller->is_leading        ? 0
                   : is_known && live->has_strays ? live->running
                                                  : (int)(live->task_count - live->reservation_count),
        .cpus_used_milli = controller->is_leading ? live->cpus_used_milli : 0,
        .memory_used_mb = controller->is_leading ? live->memory_used_mb : 0,
        .warnings = controller->is_leading ? live->warnings : NULL,
    };
}

void controller_each_drone(struct controller *controller, const char *after,
                           bool (*visit)(const struct drone_status *drone, void *context), void *context)
{
    struct live_drone *live = drone_health_after(&controller->drone_health, after);
    for (; live; live = drone_health_after(&controller->drone_health, live->address)) {
        struct drone_status drone = describe(controller, live);
        if (!visit(&drone, context))
            break;
    }
}

void controller_drone_renewed(struct controller *controller, const char *address)
{
    struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading)
        return;
    drone_health_renewed(&controller->drone_health, drone, hive_clock_monotonic_ms());
    run_by(controller, drone_health_due_ms(&controller->drone_health));
}

void controller_task_changed(struct controller *controller, const char *address, uint64_t task)
{
    const struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading)
        return;
    scheduler_ask(&controller->scheduler, drone, task);
    run_soon(controller);
}

int64_t controller_lost_ms(struct controller *controller)
{
    return drone_health_lost_ms(&controller->drone_health);
}

const char *controller_explain_pending(struct controller *controller, const struct fsm_task *task)
{
    return controller->is_leading
               ? progress_explain_pending(&controller->scheduler, task, controller->explanation)
               : NULL;
}

bool controller_is_up(struct controller *controller, uint64_t task)
{
    return scheduler_is_up(&controller->scheduler, task);
}

void controller_add_usage(struct controller *controller, const struct fsm_task *task, struct hive_usage *sum)
{
    char id[HIVE_ID_BYTES];
    if (!controller->is_leading || !fsm_task_is_on_drone(task))
        return;
    fsm_task_id(task->number, id);
    const struct live_drone *drone = drone_health_find(&controller->drone_health, task->drone);
    const struct hive_program_usage *program =
        drone && !drone->is_suspect ? hive_usage_find(&drone->usage, id) : NULL;
    if (program)
        hive_usage_add(sum, program);
}

bool controller_service_progress(struct controller *controller, const struct fsm_task *service,
                                 struct service_progress *progress)
{
    if (controller->is_leading)
        progress_of_service(&controller->scheduler, service, hive_clock_monotonic_ms(), progress);
    return controller->is_leading;
}

bool controller_drain_progress(struct controller *controller, const char *address,
                               struct drain_progress *progress)
{
    if (controller->is_leading)
        progress_of_drain(&controller->scheduler, address, hive_clock_monotonic_ms(), progress);
    return controller->is_leading;
}

void controller_add_warnings(const struct controller *controller, struct queen_status *status)
{
    const struct scheduler_item *item = LIST_FIRST(&controller->scheduler.crowded);
    struct fsm_task service;
    char id[HIVE_ID_BYTES];
    if (!item || status->warning_count == QUEEN_WARNINGS ||
        !fsm_task_get(controller->scheduler.fsm, item->task, &service))
        return;
    struct queen_warning *warning = &status->warnings[status->warning_count++];
    fsm_task_id(service.number, id);
    warning->type = "tasks-crowded";
    snprintf(warning->detail, sizeof warning->detail,
             "instances of %s share a drone while another has none: %s", *service.name ? service.name : id,
             item->policy.needs.data ? "see 'hive data'" : "'hive restart' spreads them");
}

bool controller_find_drone(struct controller *controller, const char *address, struct drone_status *drone)
{
    const struct live_drone *live = drone_health_find(&controller->drone_health, address);
    if (live)
        *drone = describe(controller, live);
    drone->address = drone->name = NULL; /* those were the table's */
    return live != NULL;
}
