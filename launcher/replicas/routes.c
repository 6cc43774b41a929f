/* A request to /kv/ becomes one message to the replica, and the replica's first reply is the answer. */
#include "replicas/routes.h"

#include <stdlib.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/health_changes.h"
#include "hive/memory.h"

#define CALL_TIMEOUT_MS 3000
#define ELECTION_MS     3000 /* then a replica is ready without a leader: that may be the bug to look for */
#define BODY_BYTES      48000
#define IDS             (INT32_MAX / HIVE_QUEENS)

static void get_health(struct hive_request *request, void *context)
{
    const struct replica_api *api = context;
    struct hive_health health;
    struct hive_buffer json = {0};
    network_health(api->network, api->self, &health);
    health.ready &= *health.leader || health.uptime_ms > ELECTION_MS;
    health.pid = api->process.pid;
    health.started_at = api->process.started_at;
    hive_health_changes(NULL, &health, &json);
    hive_health_finish(&health);
    hive_request_reply_json(request, 200, &json);
}

static void get_motion(struct hive_request *request, void *context)
{
    const struct replica_api *api = context;
    struct hive_motion motion;
    struct hive_buffer json = {0};
    network_motion(api->network, api->self, &motion);
    hive_buffer_append_text(&json, "{");
    hive_json_append_fields(&json, hive_motion_fields, NULL, &motion);
    hive_buffer_append_text(&json, "}");
    free(motion.messages);
    hive_request_reply_json(request, 200, &json);
}

struct rule {
    char to[HIVE_ADDRESS_BYTES];
    struct network_link link;
};

struct rules {
    struct rule *items;
    size_t count;
};

#define RULE(member) HIVE_JSON_AT(struct rule, member)

static const struct hive_json_field rule_fields[] = {
    {"to", HIVE_JSON_TEXT, RULE(to), .is_required = true},
    {"cut", HIVE_JSON_FLAG, RULE(link.is_cut)},
    {"delay_ms", HIVE_JSON_NUMBER, RULE(link.delay_ms), .max = HIVE_FAULT_DELAY_MS},
    {"jitter_ms", HIVE_JSON_NUMBER, RULE(link.jitter_ms), .max = HIVE_FAULT_DELAY_MS},
    {"loss_percent", HIVE_JSON_REAL, RULE(link.loss_percent)},
    {0},
};

static const struct hive_json_field rules_fields[] = {
    {"rules", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct rules, items, count), .is_required = true,
     .fields = rule_fields},
    {0},
};

static void put_faults(struct hive_request *request, void *context)
{
    const struct replica_api *api = context;
    struct rules rules = {0};
    struct hive_error error;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    int result = hive_json_read_body(body, bytes, rules_fields, &rules, &error);
    for (int to = 0; !result && to < api->config->count; to++) {
        struct network_link link = {0};
        for (size_t i = 0; i < rules.count; i++)
            if (strcmp(rules.items[i].to, api->config->addresses[to]) == 0)
                link = rules.items[i].link;
        network_set_link(api->network, api->self, to, &link);
    }
    hive_json_finish(rules_fields, &rules);
    if (result)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        hive_request_reply(request, 200, "application/json", body, bytes);
}

/* ---- keys ---- */

static bool is_put(const struct hive_request *request)
{
    return strcmp(hive_request_method(request), "PUT") == 0;
}

static bool is_text(const char *data, size_t bytes)
{
    return bytes > 0 && strlen(data) == bytes && hive_is_utf8(data, bytes);
}

/* Returns the slot in `calls` for the request with this id. Ids advance in steps of HIVE_QUEENS so that they
 * differ between the nodes, because replicas recognize a repeated request by its id. */
static struct replica_call *call_of(struct replica_api *api, int64_t id)
{
    return &api->calls[id / HIVE_QUEENS % REPLICA_CALLS];
}

static void give_up(struct replica_call *call, const char *why)
{
    if (call->request && is_put(call->request))
        hive_request_reply_problem(call->request, 504, "unknown-outcome", "%s", why);
    else if (call->request)
        hive_request_reply_problem(call->request, 503, "no-leader", "%s", why);
    call->request = NULL;
}

static void use_key(struct hive_request *request, void *context)
{
    struct replica_api *api = context;
    size_t key_bytes, bytes;
    const char *key = hive_request_segment(request, 0, &key_bytes),
               *value = hive_request_body(request, &bytes);
    const char *query = strchr(hive_request_target(request), '?');
    int64_t id = (api->call_count++ % IDS + 1) * HIVE_QUEENS + api->self;
    if (!is_text(key, key_bytes) || (is_put(request) && !is_text(value, bytes))) {
        hive_request_reply_problem(request, 400, "bad-request", "key and value must be text, and not empty");
    } else if ((query && strcmp(query, "?forward=0") != 0) || hive_request_header(request, "If-Match") ||
               hive_request_header(request, "If-None-Match")) {
        hive_request_reply_problem(request, 400, "bad-request", "a replica has only plain put and get");
    } else if (!network_request(api->network, api->self,
                                &(struct replica_request){id, key, is_put(request) ? value : NULL,
                                                          .client = (int)(call_of(api, id) - api->calls)})) {
        hive_request_reply_problem(request, 503, "no-leader", "the replica does not take the request");
    } else {
        give_up(call_of(api, id), "the replica has not replied");
        *call_of(api, id) = (struct replica_call){request, id, hive_clock_monotonic_ms() + CALL_TIMEOUT_MS};
    }
}

static void redirect(const struct replica_api *api, struct hive_request *request, int leader)
{
    if (leader == REPLICA_NONE || leader == api->self) {
        hive_request_reply_problem(request, 503, "no-leader", "the replica knows no leader");
        return;
    }
    char *url = hive_format("http://%s%s", api->config->addresses[leader], hive_request_target(request));
    hive_request_set_header(request, "Location", url);
    hive_request_reply_problem(request, 307, "not-leader", "the leader is %s",
                               api->config->addresses[leader]);
    free(url);
}

void replica_api_take_reply(struct replica_api *api, const struct replica_reply *reply)
{
    struct replica_call *call = call_of(api, reply->id);
    struct hive_request *request = call->request;
    if (!request || call->id != reply->id)
        return;
    if (reply->outcome == REPLICA_FAILED)
        give_up(call, "the replica reports a failure");
    else if (reply->outcome == REPLICA_REDIRECT)
        redirect(api, request, reply->leader);
    else if (reply->outcome != REPLICA_OK && reply->outcome != REPLICA_MISSING)
        redirect(api, request, network_replica(api->network, api->self).leader);
    else if (reply->outcome == REPLICA_OK && is_put(request))
        hive_request_reply(request, 200, "application/json", "{}\n", 3);
    else if (reply->outcome == REPLICA_OK && reply->value && *reply->value)
        hive_request_reply(request, 200, "application/octet-stream", reply->value, strlen(reply->value));
    else
        hive_request_reply_problem(request, 404, "not-found", "no such key");
    call->request = NULL;
}

void replica_api_expire(struct replica_api *api)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    for (size_t i = 0; i < REPLICA_CALLS; i++)
        if (api->calls[i].deadline_ms < now_ms)
            give_up(&api->calls[i], "the replica has not replied");
}

const struct hive_route replica_routes[] = {
    {"GET", "/healthz", get_health, HIVE_ACCESS_ANYONE, 0, "What is known about the replica"},
    {"GET", "/motion", get_motion, HIVE_ACCESS_PUBLIC, 0, "Its last messages"},
    {"PUT", "/faults", put_faults, HIVE_ACCESS_TOKEN, BODY_BYTES, "Set the faults on its links"},
    {"GET", "/kv/...", use_key, HIVE_ACCESS_PUBLIC, 0, "Read a key"},
    {"PUT", "/kv/...", use_key, HIVE_ACCESS_PUBLIC, BODY_BYTES, "Write a key"},
    {0},
};
