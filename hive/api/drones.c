/* POST /register, GET /drones, and drains. */
#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "base/json.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "scheduler/controller.h"
#include "scheduler/scheduler.h"
#include "security/drone_pass.h"
#include "state/bytes.h"
#include "state/services.h"

/* A renewal costs the leader about 0.1 ms. So the minimum interval of a drone's renewals is this time,
 * multiplied by the number of drones. */
#define RENEWAL_SHARE_MS 4
/* With the key of one drone, one could register every port of its machine. So after a registration was
 * written, the next one under the same name has to wait for this time, multiplied by the number of drones
 * with this name. */
#define NAMESAKE_MS 1000

/* A registration that is being handled. Strings belong to `json`. */
struct registration {
    struct hive_request *request;
    struct node *node;
    cJSON *json;
    const char *address, *version, *hostname;
    char host[HIVE_ADDRESS_BYTES]; /* of the address */
    char name[HIVE_NAME_BYTES];
    int64_t capacity;
    /* Of the request. */
    bool is_leaving, has_ended;
    struct fsm_bytes idempotency_key;
    /* Identifies the group; see fsm_log_hash. */
    uint64_t cluster;
    size_t drones;
    /* While it is being written. */
    LIST_ENTRY(registration) link;
};

static void finish(struct registration *registration)
{
    if (registration->link.le_prev)
        LIST_REMOVE(registration, link);
    cJSON_Delete(registration->json);
    free(registration);
}

static int parse(struct registration *registration, struct hive_error *error)
{
    const cJSON *json = registration->json;
    const char *name = "";
    struct hive_address address;
    registration->version = registration->hostname = "";
    registration->capacity = 1;
    if (hive_json_string(json, "address", &registration->address, error) ||
        hive_json_string(json, "name", &name, error) == -EINVAL ||
        hive_json_string(json, "version", &registration->version, error) == -EINVAL ||
        hive_json_string(json, "hostname", &registration->hostname, error) == -EINVAL ||
        hive_json_int(json, "capacity", 1, HIVE_DRONE_CAPACITY, &registration->capacity, error) == -EINVAL)
        return -EINVAL;
    if (hive_address_parse(registration->address, &address, error))
        return hive_error_prefix(error, -EINVAL, "\"address\"");
    if (address.port == 0)
        return hive_error_set(error, -EINVAL,
                              "\"address\" must have the port that the drone listens on, not 0");
    if (*name && !hive_is_name(name))
        return hive_error_set(
            error, -EINVAL,
            "\"name\" must have up to %d letters, digits, '.', '_' and '-', and not begin with '.' or '-'",
            HIVE_NAME_BYTES - 1);
    if (strlen(registration->version) >= HIVE_NAME_BYTES)
        return hive_error_set(error, -EINVAL, "\"version\" is too long");
    if (*registration->hostname && !hive_is_name(registration->hostname))
        return hive_error_set(error, -EINVAL, "\"hostname\" must have the form of a name");
    snprintf(registration->host, sizeof registration->host, "%s", address.host);
    if (*name)
        snprintf(registration->name, sizeof registration->name, "%s", name);
    else
        hive_drone_name(registration->address, registration->name);
    return 0;
}

/* ?changed=ID,ID… */
static void take_changed(const struct registration *registration)
{
    for (const char *at = hive_request_query(registration->request, "changed"); at && *at; at += *at == ',') {
        char id[HIVE_ID_BYTES];
        size_t bytes = strcspn(at, ",");
        snprintf(id, sizeof id, "%.*s", (int)bytes, at);
        controller_task_changed(registration->node->controller, registration->address, fsm_task_number(id));
        at += bytes;
    }
}

static void append_pass_digest(struct hive_buffer *json, const char *name, const char *token,
                               const char *address)
{
    char digest[HIVE_DIGEST_BYTES];
    if (drone_pass_digest(token, address, digest))
        hive_buffer_format(json, ",\"%s\":\"%s\"", name, digest);
}

/* Drones remember the members, and change over to a restored cluster without being asked to. */
static void append_cluster(struct hive_buffer *json, struct queen *queen)
{
    struct raft_configuration members;
    queen_members(queen, &members, NULL);
    hive_buffer_format(json, ",\"restored\":%s,\"queens\":[",
                       fsm_is_restored(queen_state(queen)) ? "true" : "false");
    for (size_t i = 0; i < members.count; i++)
        hive_buffer_format(json, "%s\"%s\"", i ? "," : "", members.members[i].address);
    hive_buffer_append_text(json, "]");
}

static void reply_registered(struct registration *registration)
{
    struct hive_buffer json = {0};
    raft_term term = 0;
    take_changed(registration);
    hive_buffer_format(&json, "{\"result\":\"OK\",\"name\":\"%s\",\"queen\":\"%s\"", registration->name,
                       registration->node->address);
    queen_is_leader(registration->node->queen, &term);
    if (*registration->version) /* Hive's own drones need these, to reject orders of former leaders */
        hive_buffer_format(&json,
                           ",\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64
                           ",\"renew_ms\":%zu,\"lost_ms\":%" PRId64,
                           registration->cluster, term, registration->drones * RENEWAL_SHARE_MS,
                           controller_lost_ms(registration->node->controller));
    const struct node *node = registration->node;
    const char *hostname = fsm_drone_hostname(queen_state(node->queen), registration->address);
    if (*registration->version)
        append_cluster(&json, node->queen);
    if (*hostname)
        hive_buffer_format(&json, ",\"hostname\":\"%s\"", hostname);
    append_pass_digest(&json, "pass_digest", node->config->token, registration->address);
    append_pass_digest(&json, "second_pass_digest", node->config->second_token, registration->address);
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(registration->request, 200, &json);
}

static void on_applied(const struct queen_answer *answer, void *context)
{
    struct registration *registration = context;
    if (!answer_unless_applied(registration->request, answer)) {
        if (answer->result->status == FSM_OK)
            reply_registered(registration);
        else
            answer_full(registration->request, HIVE_DRONES,
                        "drones are registered, which is the limit: stop some first");
    }
    finish(registration);
}

static bool is_registered(const struct registration *registration, const struct fsm *fsm)
{
    struct fsm_drone drone;
    if (!fsm_drone_get(fsm, registration->address, &drone) || strcmp(drone.name, registration->name) != 0 ||
        strcmp(drone.version, registration->version) != 0 || drone.capacity != registration->capacity)
        return false;
    if (fsm_format(fsm) < 6 || strcmp(drone.hostname, registration->hostname) == 0)
        return true;
    return !*drone.hostname && !fsm_drone_may_use_hostname(fsm, drone.address, registration->hostname);
}

struct namesakes {
    const char *name;
    int64_t count, newest_ms;
};

static bool count_namesake(const struct fsm_drone *drone, void *context)
{
    struct namesakes *namesakes = context;
    if (strcmp(drone->name, namesakes->name) == 0) {
        namesakes->count++;
        if (drone->registered_at_ms > namesakes->newest_ms)
            namesakes->newest_ms = drone->registered_at_ms;
    }
    return true;
}

static bool is_too_early(const struct registration *registration, const struct fsm *fsm)
{
    const struct registration *other;
    struct namesakes namesakes = {.name = registration->name};
    LIST_FOREACH(other, &registration->node->registrations, link)
        if (strcmp(other->name, registration->name) == 0)
            return true;
    fsm_drone_each(fsm, "", count_namesake, &namesakes);
    int64_t now_ms = queen_clock_ms(registration->node->queen);
    return now_ms - namesakes.newest_ms < namesakes.count * NAMESAKE_MS;
}

/* True if another drone answers at this address. Certificates are for hosts, so without this, a drone could
 * replace others on its machine, or, without TLS, all. */
static bool is_taken(const struct registration *registration, const struct fsm *fsm)
{
    struct fsm_drone drone;
    struct drone_status life = {.silent_ms = -1};
    return fsm_drone_get(fsm, registration->address, &drone) && strcmp(drone.name, registration->name) != 0 &&
           controller_find_drone(registration->node->controller, registration->address, &life) &&
           (life.silent_ms >= 0 || life.is_outsider) && !life.is_suspect;
}

/* Sets `*former` to the address whose tasks the drone takes along (?former=), or "". False: that is not known
 * yet. A drone that still answers there keeps them: the other one has only its name, or a copy of its files. */
static bool find_former(const struct registration *registration, const struct fsm *fsm, const char **former)
{
    const char *claimed = hive_request_query(registration->request, "former"),
               *uptime = hive_request_query(registration->request, "uptime_ms");
    const struct scheduler *scheduler = controller_scheduler(registration->node->controller);
    struct hive_address parsed;
    *former = "";
    if (fsm_format(fsm) < 6 || !claimed || !uptime || hive_address_parse(claimed, &parsed, NULL) ||
        strlen(claimed) >= HIVE_ADDRESS_BYTES)
        return true;
    if (!scheduler)
        return false;
    const struct live_drone *live = drone_health_find(scheduler->health, claimed);
    if (!live || (live->is_suspect && live->missed > 0)) {
        *former = claimed; /* the state machine compares the names */
        return true;
    }
    bool has_answered_since =
        live->was_seen && hive_clock_monotonic_ms() - live->last_seen_ms < strtoll(uptime, NULL, 10);
    return has_answered_since || strcmp(live->name, registration->name) != 0;
}

static void on_dismissed(const struct queen_answer *answer, void *request)
{
    if (!answer_unless_applied(request, answer))
        answer_json(request, 200, "{\"result\":\"OK\"}");
}

/* Removes a drone without reporting it any more. The commands are applied in order, so one answer does. */
static void dismiss(struct queen *queen, const char *address, queen_done *done, void *context)
{
    const struct fsm_command removal = {.type = FSM_DRONE_REMOVE, .drone = fsm_bytes_of(address)};
    const struct fsm_command forgetting = {
        .type = FSM_DRONE_DRAIN, .drone = removal.drone, .drain = FSM_DRAIN_FORGET};
    queen_propose(queen, &removal, queen_ignore_answer, NULL);
    queen_propose(queen, &forgetting, done, context);
}

static void on_left(const struct queen_answer *answer, void *context)
{
    struct registration *registration = context;
    if (!answer_unless_applied(registration->request, answer))
        reply_registered(registration);
    finish(registration);
}

/* It gives up its capacity and is removed: that marks its row as stopped, not lost. */
static void record_stop(struct registration *registration, const struct fsm_drone *drone)
{
    const struct fsm_command removal = {.type = FSM_DRONE_REMOVE,
                                        .drone = fsm_bytes_of(registration->address)};
    const struct fsm_command closing = {.type = *drone->hostname ? FSM_DRONE_ARRIVE : FSM_DRONE_REGISTER,
                                        .drone = removal.drone,
                                        .name = fsm_bytes_of(registration->name),
                                        .version = fsm_bytes_of(registration->version),
                                        .capacity = FSM_STOPPED_CAPACITY,
                                        .hostname = fsm_bytes_of(drone->hostname),
                                        .former = fsm_bytes_of("")};
    queen_propose(registration->node->queen, &closing, queen_ignore_answer, NULL);
    queen_propose(registration->node->queen, &removal, on_left, registration);
}

/* A drone that restarts must find its drain again, and the programs that it has kept. */
static void take_leave(struct registration *registration, const struct fsm *fsm)
{
    struct fsm_drone drone;
    if (fsm_format(fsm) >= 5 && fsm_drone_get(fsm, registration->address, &drone) &&
        strcmp(drone.name, registration->name) == 0 && !drone.is_draining &&
        (registration->has_ended || drone.task_count == 0)) {
        if (fsm_format(fsm) >= 7)
            record_stop(registration, &drone);
        else /* an older queen would report it as lost */
            dismiss(registration->node->queen, registration->address, on_left, registration);
        return;
    }
    reply_registered(registration);
    finish(registration);
}

/* Proposes to write the registration. `former` is the address whose tasks the drone takes along, or "". */
static void propose_registration(struct registration *registration, const struct fsm *fsm, const char *former)
{
    const char *hostname = fsm_format(fsm) >= 6 ? registration->hostname : "";
    LIST_INSERT_HEAD(&registration->node->registrations, registration, link);
    struct fsm_command command = {
        .type = *former || *hostname ? FSM_DRONE_ARRIVE : FSM_DRONE_REGISTER,
        .hostname = fsm_bytes_of(hostname),
        .former = fsm_bytes_of(former),
        .drone = fsm_bytes_of(registration->address),
        .name = fsm_bytes_of(registration->name),
        .version = fsm_bytes_of(registration->version),
        .capacity = (uint32_t)registration->capacity,
        .idempotency_key = registration->idempotency_key,
    };
    queen_propose(registration->node->queen, &command, on_applied, registration);
}

/* Drones renew their registration regularly. If nothing has changed, nothing is written, and no
 * idempotency key is used up. */
static void on_machine(const struct queen_answer *answer, void *context)
{
    struct registration *registration = context;
    /* The drone has to know the leader, whose orders it will get. */
    if (answer_redirect(registration->request, answer) || answer_unless_done(registration->request, answer)) {
        finish(registration);
        return;
    }
    registration->cluster = fsm_log_hash(answer->fsm).group;
    registration->drones = fsm_drone_count(answer->fsm);
    if (registration->is_leaving) {
        take_leave(registration, answer->fsm);
        return;
    }
    bool is_signed_by_drone = hive_request_drone(registration->request);
    const char *former;
    if (is_registered(registration, answer->fsm)) {
        controller_drone_renewed(registration->node->controller, registration->address);
        reply_registered(registration);
    } else if (is_signed_by_drone && is_too_early(registration, answer->fsm)) {
        answer_unavailable(registration->request, "busy",
                           "a drone named %s has registered a moment ago: try again later",
                           registration->name);
    } else if (is_signed_by_drone && is_taken(registration, answer->fsm)) {
        answer_unavailable(registration->request, "busy",
                           "another drone uses %s, or did so a moment ago: this one is registered once "
                           "that one has been silent for some seconds",
                           registration->address);
    } else if (!find_former(registration, answer->fsm, &former)) {
        answer_unavailable(registration->request, "busy",
                           "this drone is registered once it is silent at its former address");
    } else {
        propose_registration(registration, answer->fsm, former);
        return;
    }
    finish(registration);
}

void handle_register(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_error error;
    if (answer_if_drone(request, node))
        return;
    struct registration *registration = hive_calloc(1, sizeof *registration);
    registration->request = request;
    registration->node = node;
    registration->json = answer_parse_body(request, &error);
    const char *signer = hive_request_drone(request);
    if (!registration->json || parse(registration, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (signer && strcmp(signer, registration->name) != 0) {
        hive_request_reply_problem(request, 403, "forbidden", "the key of the drone %s cannot register %s",
                                   signer, registration->name);
    } else if (!hive_request_is_from(request, registration->host)) {
        /* Otherwise a drone could replace any other one. */
        hive_request_set_header(request, "Connection", "close"); /* the next one may have a new certificate */
        hive_request_reply_problem(request, 403, "forbidden",
                                   "the drone's certificate is not for its address, %s",
                                   registration->address);
    } else if (answer_idempotency_key(request, &registration->idempotency_key) &&
               answer_flag(request, "leaving", &registration->is_leaving) &&
               answer_flag(request, "ended", &registration->has_ended)) {
        queen_read(node->queen, false, on_machine, registration);
        return;
    }
    finish(registration);
}

/* A page of the registered drones, with their health as the leader sees it. */
struct listing {
    struct hive_buffer json;
    int64_t left;
    char last[HIVE_ADDRESS_BYTES]; /* on the page */
    bool has_more;
    struct controller *controller;
    struct answer_clock clock;
};

static bool add_drone(const struct fsm_drone *drone, void *context)
{
    struct listing *listing = context;
    struct hive_buffer *json = &listing->json;
    struct drone_status life = {.silent_ms = -1};
    listing->has_more = listing->left-- == 0;
    if (listing->has_more)
        return false;
    snprintf(listing->last, sizeof listing->last, "%s", drone->address);
    controller_find_drone(listing->controller, drone->address, &life);
    if (json->data[json->size - 1] != '[')
        hive_buffer_append_text(json, ",");
    hive_buffer_append_text(json, "{\"address\":");
    hive_json_append_string(json, drone->address, strlen(drone->address));
    json_append_text(json, "name", drone->name);
    json_append_text(json, "hostname", drone->hostname);
    json_append_text(json, "version", drone->version);
    hive_buffer_format(
        json,
        ",\"state\":\"%s\",\"last_seen_ms\":%" PRId64 ",\"running\":%d,\"assigned\":%" PRIu32
        ",\"capacity\":%" PRIu32 ",\"draining\":%s,\"registered_at_ms\":%" PRId64 ",\"warnings\":%s}",
        hive_drone_state_names[life.is_suspect ? HIVE_DRONE_SUSPECT : HIVE_DRONE_HEALTHY],
        life.silent_ms < 0 ? 0 : listing->clock.now_ms - life.silent_ms, life.running, drone->task_count,
        drone->capacity, drone->is_draining ? "true" : "false",
        answer_time(&listing->clock, drone->registered_at_ms), life.warnings ? life.warnings : "[]");
    return true;
}

static void on_list(const struct queen_answer *answer, void *request)
{
    if (answer_unless_done(request, answer))
        return;
    const struct node *node = hive_request_context(request);
    struct listing listing = {.controller = node->controller, .clock = answer_clock(node)};
    const char *after = hive_request_query(request, "after");
    if (!answer_limit(request, &listing.left))
        return;
    hive_buffer_format(&listing.json, "{\"now_ms\":%" PRId64 ",\"drones\":[", listing.clock.now_ms);
    fsm_drone_each(answer->fsm, after ? after : "", add_drone, &listing);
    hive_buffer_append_text(&listing.json, "],\"next\":");
    if (listing.has_more)
        hive_json_append_string(&listing.json, listing.last, strlen(listing.last));
    else
        hive_buffer_append_text(&listing.json, "null");
    hive_buffer_append_text(&listing.json, "}");
    hive_request_reply_json(request, 200, &listing.json);
}

void handle_list_drones(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}

static void on_drained(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status != FSM_OK) {
        hive_request_reply_problem(
            request, 404, "not-found",
            "no such drone: GET /drones has their addresses, and GET /healthz the lost ones");
        return;
    }
    answer_json(request, 200, "{\"result\":\"OK\"}");
}

static void drain(struct hive_request *request, const struct node *node, enum fsm_drain how)
{
    bool has_ended = false;
    if (answer_if_drone(request, node) ||
        (how == FSM_DRAIN_FORGET && !answer_flag(request, "ended", &has_ended)))
        return;
    const char *address = hive_request_segment(request, 0, NULL);
    struct fsm_command command = {.type = FSM_DRONE_DRAIN, .drone = fsm_bytes_of(address), .drain = how};
    if (!*address || strlen(address) >= HIVE_ADDRESS_BYTES)
        hive_request_reply_problem(request, 404, "not-found", "this is not the address of a drone");
    else if (how == FSM_DRAIN_FORGET && fsm_format(queen_state(node->queen)) < 5)
        hive_request_reply_problem(request, 404, "not-found", "this queen knows no lost drones");
    else if (has_ended)
        dismiss(node->queen, address, on_dismissed, request);
    else if (answer_idempotency_key(request, &command.idempotency_key))
        queen_propose(node->queen, &command, on_drained, request);
}

void handle_drain_drone(struct hive_request *request, void *context)
{
    bool is_forced = false;
    if (answer_flag(request, "force", &is_forced))
        drain(request, context, is_forced ? FSM_DRAIN_FORCE : FSM_DRAIN_BEGIN);
}

void handle_undrain_drone(struct hive_request *request, void *context)
{
    drain(request, context, FSM_DRAIN_END);
}

void handle_forget_drone(struct hive_request *request, void *context)
{
    drain(request, context, FSM_DRAIN_FORGET);
}

static void on_drain_read(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    const struct node *node = hive_request_context(request);
    const char *address = hive_request_segment(request, 0, NULL);
    struct drain_progress progress = {.state = "moving"};
    struct fsm_drone drone = {0};
    struct hive_buffer json = {0};
    char id[HIVE_ID_BYTES];
    if (answer_unless_done(request, answer))
        return;
    bool is_registered = fsm_drone_get(answer->fsm, address, &drone);
    hive_buffer_format(&json, "{\"registered\":%s,\"draining\":%s,\"left\":%" PRIu32,
                       is_registered ? "true" : "false", drone.is_draining ? "true" : "false",
                       drone.task_count);
    if (*address && (drone.is_draining || !is_registered)) {
        controller_drain_progress(node->controller, address, &progress);
        hive_buffer_format(&json, ",\"state\":\"%s\",\"progress\":", progress.state);
        hive_json_append_string(&json, progress.text, strlen(progress.text));
    }
    fsm_task_id(progress.task, id);
    if (progress.task)
        hive_buffer_format(&json, ",\"task\":\"%s\"", id);
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

void handle_get_drain(struct hive_request *request, void *context)
{
    if (!answer_if_drone(request, context))
        answer_read(request, context, false, on_drain_read, request);
}
