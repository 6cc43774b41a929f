/* Each node is polled on its own and with a short timeout, so that dead and paused nodes do not delay the
 * others. */
#include "source/poller.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/json.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "model/model.h"
#include "model/summary.h"
#include "reports/replication_events.h"
#include "source/relayed_links.h"

/* Requests at the same time. While nodes answer quickly, fewer are better, since each one costs time at
 * every turn. */
#define POLLER_FEW     48
#define POLLER_AT_ONCE 256

#define TIMEOUT_MIN_MS 250  /* a busy machine may take this long, however short the interval is */
#define TIMEOUT_MAX_MS 2000 /* a longer wait for an answer is of no use */
#define TIMEOUT_TRIPS  4    /* on a new connection, an answer takes up to four round trips */
/* A timeout that is noticed this late means that hivetop itself was stopped (^Z). */
#define LATE_MS    250
#define PATIENT_MS 250 /* if a round takes longer, some nodes are far away or down */

/* Only a signed request gets the hashes of a queen's log. */
enum poll_kind { POLL_HEALTH, POLL_BEFORE_SIGNING, POLL_SIGNED_HEALTH, POLL_EVENTS, POLL_DECISIONS };

struct poll {
    struct poller *poller;
    struct poll *next;
    char address[HIVE_ADDRESS_BYTES];
    enum poll_kind kind;
    /* The system that the node is taken for. Until that of the cluster is known, all are tried in turn. */
    const struct hive_system *sys;
    /* Why it is not a node of those that were tried. */
    int error_number;
    char failure[HIVE_ERROR_BYTES + 64];
    /* The node's index, unless nodes were added or removed. */
    size_t place;
    int64_t started_ms, timeout_ms;
    bool is_under_way;
};

void poller_init(struct poller *poller, struct hive_http_client *client, struct source *source,
                 struct model *model, int64_t interval_ms)
{
    *poller = (struct poller){.client = client, .source = source, .model = model, .interval_ms = interval_ms};
    poller->session = (struct hive_session){.client = client, .access = source->access.given};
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
    const struct hive_credentials *access = &poller->session.access;
    const struct hive_system *sys = poller->model->sys;
    char text[sizeof node->failure];
    /* That is all that such a server does if the client lacks TLS, or a certificate. */
    if (error_number == -ECONNRESET && !node->has_health && !node->is_supervised &&
        (!sys || sys->credentials)) {
        snprintf(text, sizeof text, "%.80s; %s", failure,
                 access->uses_tls ? "check --cert and --key" : "if it requires TLS, add --cacert");
        failure = text;
        error_number = -EIO;
    } else if (error_number == -EIO && !node->has_health && poller->source->access.is_foreign &&
               access->uses_tls && !access->files.ca && !access->is_unverified) {
        snprintf(text, sizeof text, "%.80s; see --cacert, or HIVE_TLS_CA for Hive", failure);
        failure = text;
    }
    model_take_failure(poller->model, node, error_number, failure);
    /* Check at once whether the process is stopped, so that it is not shown as silent first. */
    if (error_number == -ETIMEDOUT && node->process.pid > 0)
        model_take_stopped(poller->model, node, hive_process_is_stopped(node->process));
}

static void take_usage(struct model *model, struct node *node, const struct hive_buffer *health)
{
    struct hive_usage usage;
    if (usage_is_due(&node->usage, model->now_ms) &&
        (hive_usage_of_health(health, &usage) || node->usage.last.has_memory))
        model_take_usage(model, node, &usage);
}

/* Why the response is no health; `error` is from parsing it. */
static void explain(const struct hive_http_response *response, const struct hive_error *error, char *text,
                    size_t bytes)
{
    struct hive_problem problem;
    if (hive_problem_read(response, &problem) || !response->status) /* such as a node that requires TLS */
        snprintf(text, bytes, "%s", problem.detail);
    else if (response->status == 200)
        snprintf(text, bytes, "not a Hive node: %s", error->message);
    else
        snprintf(text, bytes, "not a Hive node: HTTP status %d", response->status);
}

static void take_answer(struct poller *poller, struct node *node, struct hive_http_response *response)
{
    struct health_report report = {0};
    struct hive_error error = {0};
    const char *body = response->body.data ? response->body.data : "";
    if (health_report_parse(body, response->body.size, &report, &error) == 0) {
        if (node->is_supervised && !node->is_remote && report.health.pid &&
            report.health.pid != node->process.pid) {
            /* Another process has the port, or the node was restarted and the cluster state file is not
             * updated yet. */
            hive_health_finish(&report.health);
            take_failure(poller, node, -EPROTO, "a new process answers at this address");
            return;
        }
        if (poller->source->has_relay)
            relayed_links_add(poller->source->links_path, node->name, &report.health);
        take_usage(poller->model, node, &response->body);
        model_take_health(poller->model, node, &report, response->round_trip_us);
        return;
    }
    char failure[HIVE_ERROR_BYTES + 64];
    explain(response, &error, failure, sizeof failure);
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
    if (event_list_parse_all(response->body.data ? response->body.data : "", response->body.size, &list,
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

/* The queen's events are taken first, so its offset is known. */
static void take_decisions(struct poller *poller, const struct node *node,
                           const struct hive_http_response *response)
{
    struct decisions_answer answer = {0};
    if (hive_json_parse(response->body.data ? response->body.data : "", response->body.size,
                        decisions_answer_fields, &answer, NULL) == 0 &&
        answer.count > 0) {
        for (size_t i = 0; i < answer.count; i++)
            answer.items[i].time_us += node->events_offset_us;
        model_take_decisions(poller->model, node, answer.items, answer.count);
    }
    hive_json_finish(decisions_answer_fields, &answer);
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

static void send_poll(struct poll *poll, struct node *node);

/* The next system that the cluster may run, given the user's credentials; or NULL. `tried` may be NULL. */
static const struct hive_system *system_after(const struct source *source, const struct hive_system *tried)
{
    const struct hive_system *const *sys = hive_systems;
    while (tried && *sys++ != tried)
        continue;
    while (*sys && (!(*sys)->recognize || (source->access.is_foreign && !(*sys)->credentials)))
        sys++;
    return *sys;
}

static bool is_health(const struct hive_http_response *response, struct hive_error *error)
{
    struct hive_health health;
    int result = hive_health_parse(response->body.data ? response->body.data : "", response->body.size,
                                   &health, error);
    hive_health_finish(&health);
    return result == 0;
}

/* The first valid answer decides the system of the cluster. False: this is none. */
static bool recognize(struct poll *poll, struct node *node, const struct hive_http_response *response)
{
    struct hive_error error = {0};
    int code = response->status ? -EPROTO : response->error_number;
    if (poll->sys->recognize(response)) {
        model_take_system(poll->poller->model, poll->sys);
        return true;
    }
    if (!poll->error_number || poll->poller->session.access.uses_tls) {
        poll->error_number = code;
        is_health(response, &error);
        explain(response, &error, poll->failure, sizeof poll->failure);
    }
    bool is_listening = code == -EPROTO || code == -EIO || code == -ECONNRESET;
    poll->sys = is_listening ? system_after(poll->poller->source, poll->sys) : NULL;
    if (poll->sys)
        send_poll(poll, node);
    else
        take_failure(poll->poller, node, poll->error_number, poll->failure);
    return false;
}

static void take_name(struct model *model, const cJSON *json)
{
    struct node *node = model_node(model, json_text(json, "address"));
    if (node)
        model_take_name(model, node, json_text(json, "name"));
}

/* The node's own name comes first, for its events. Its peers may be new. */
static void take_named_answer(struct poller *poller, struct node *node, struct hive_http_response *response)
{
    cJSON *json = cJSON_ParseWithLength(response->body.data, response->body.size);
    const cJSON *peer;
    take_name(poller->model, json);
    take_answer(poller, node, response);
    cJSON_ArrayForEach(peer, cJSON_GetObjectItem(json, "peers"))
        take_name(poller->model, peer);
    cJSON_Delete(json);
}

static bool wants_signature(const struct poller *poller, const struct node *node)
{
    return poller->source->token[0] && node->role == HIVE_ROLE_QUEEN &&
           model_supports(poller->model, SYSTEM_TOKEN);
}

/* Nothing is signed for an address until it is known to be Hive's. */
static enum poll_kind first_kind(const struct poller *poller, const struct node *node)
{
    if (!wants_signature(poller, node))
        return POLL_HEALTH;
    return node->has_health || node->is_supervised ? POLL_SIGNED_HEALTH : POLL_BEFORE_SIGNING;
}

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
    if (poll->kind == POLL_DECISIONS) {
        if (response->status == 200)
            take_decisions(poller, node, response);
        return;
    }
    bool is_own_fault =
        response->error_number == -ETIMEDOUT && now_ms > poll->started_ms + poll->timeout_ms + LATE_MS;
    if (is_own_fault || (!poller->model->sys && !recognize(poll, node, response)))
        return;
    if (poll->sys != poller->model->sys) /* another node was recognized meanwhile */
        poll_node(poller, node, poll->place, now_ms, first_kind(poller, node));
    else if (poll->kind == POLL_BEFORE_SIGNING && wants_signature(poller, node) && is_health(response, NULL))
        poll_node(poller, node, poll->place, now_ms, POLL_SIGNED_HEALTH);
    else if (response->status)
        (poll->sys->health ? take_named_answer : take_answer)(poller, node, response);
    else if (node->error_number != MODEL_ENDED)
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
    if (poller_is_eager(poller, now_ms))
        return POLLER_EAGER_STEP_MS;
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
    poll->error_number = 0;
    poll->sys = poller->model->sys ? poller->model->sys : system_after(poller->source, NULL);
    memcpy(poll->address, node->address, sizeof poll->address);
    send_poll(poll, node);
}

static void send_poll(struct poll *poll, struct node *node)
{
    struct poller *poller = poll->poller;
    enum poll_kind kind = poll->kind;
    poll->is_under_way = true;
    node->is_due = false;
    node->is_polled = true;
    poller->under_way++;
    if (poll->sys->health) {
        poll->sys->health(&poller->session, node->address, poll->timeout_ms, finish, poll);
        return;
    }

    char url[HIVE_ADDRESS_BYTES + 64];
    snprintf(url, sizeof url, "http://%s/healthz%s", node->address, query_for(poller, node));
    if (kind == POLL_EVENTS)
        snprintf(url, sizeof url, "http://%s/events?after=%" PRIu64, node->address, node->events_taken);
    if (kind == POLL_DECISIONS)
        snprintf(url, sizeof url, "http://%s/decisions?after=%" PRIu64, node->address,
                 model_decisions_taken(poller->model, node));
    struct hive_http_request request = {
        .method = "GET",
        .url = url,
        .token = kind >= POLL_SIGNED_HEALTH && poller->source->token[0] ? poller->source->token : NULL,
        .timeout_ms = poll->timeout_ms,
        .response_bytes = HIVE_HEALTH_BYTES,
    };
    hive_http_client_start(poller->client, &request, finish, poll);
}

/* Short rounds without a leader, so that elections can be seen. */
static void check_leader(struct poller *poller, int64_t now_ms)
{
    if (summary_leader(poller->model))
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
    for (size_t i = 0; model_supports(model, SYSTEM_EVENTS) && i < model->queen_count; i++) {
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

/* Asks one queen for its new decisions. The sentences name leaders, so that queen's events come first. */
static void fetch_decisions(struct poller *poller, int64_t now_ms)
{
    const struct model *model = poller->model;
    const struct node *source = model_decision_source(model);
    if (!source || source->report.last_decision <= model_decisions_taken(model, source))
        return;
    struct node *node = model_node(model, source->address);
    bool has_offset = node->events_trip_us != 0;
    if (node->is_polled || node->is_due || node->decisions_round == poller->rounds || !has_offset)
        return;
    node->decisions_round = poller->rounds;
    poll_node(poller, node, 0, now_ms, POLL_DECISIONS);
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
        if (model->nodes[at]->is_due)
            poll_node(poller, model->nodes[at], at, now_ms, first_kind(poller, model->nodes[at]));
    }
    fetch_events(poller, now_ms);
    fetch_decisions(poller, now_ms);
    poller->first_due = poller->node_count == model->node_count
                            ? at
                            : 0; /* nodes were added or removed: their order has changed */
    poller->node_count = model->node_count;
}

void poller_recognize(struct source *source, struct model *model, int64_t most_ms)
{
    const struct hive_system *first = system_after(source, NULL);
    if (!model->sys && !system_after(source, first))
        model_take_system(model, first);
    if (model->sys || !most_ms)
        return;
    struct model scratch = {0};
    struct poller poller;
    int64_t now_ms = hive_clock_monotonic_ms(), end_ms = now_ms + most_ms;
    for (size_t i = 0; i < model->node_count; i++)
        model_add(&scratch, HIVE_ROLE_QUEEN, model->nodes[i]->address);
    poller_init(&poller, hive_http_client_create(), source, &scratch, most_ms);
    poller.session.access.user = poller.session.access.password = NULL;
    poller_turn(&poller, now_ms);
    while (!scratch.sys && poller.under_way && (now_ms = hive_clock_monotonic_ms()) < end_ms)
        hive_http_client_wait(poller.client, NULL, 0, (int)(end_ms - now_ms));
    if (scratch.sys)
        model_take_system(model, scratch.sys);
    hive_session_finish(&poller.session);
    hive_http_client_destroy(poller.client);
    poller_finish(&poller);
    model_finish(&scratch);
}

int poller_wait_ms(const struct poller *poller, int64_t now_ms)
{
    return now_ms < poller->next_round_ms ? (int)(poller->next_round_ms - now_ms) : 0;
}

void poller_speed_up(struct poller *poller, int64_t now_ms)
{
    poller->next_round_ms = now_ms;
    poller->quick_until_ms = now_ms + POLLER_QUICK_MS;
    poller->eager_until_ms = now_ms + POLLER_EAGER_MS;
}

bool poller_is_eager(const struct poller *poller, int64_t now_ms)
{
    return now_ms < poller->eager_until_ms;
}

void poller_set_interval(struct poller *poller, int64_t interval_ms, int64_t now_ms)
{
    poller->interval_ms = interval_ms;
    poller->next_round_ms = now_ms;
}
