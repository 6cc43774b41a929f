/* Requests what a member reports, in turn: its status, /debug/vars, and less often the members and /metrics.
 * A member answers these by itself, also without a majority. /health and the list of alarms are never
 * requested, since each such request adds an entry to the log.
 *
 * If users are enabled, newer versions refuse the status and the members without a login. A login needs a
 * majority, so it is tried only after /debug/vars has shown whether the member has a leader. */
#include <errno.h>
#include <math.h>

#include "base/parse.h"
#include "hive/clock.h"
#include "systems/etcd/state.h"

#define MEMBERS_MS 2000
#define METRICS_MS 5000  /* the answer has about 150 kB */
#define MISSING_MS 30000 /* until a route that is off is tried again */
#define SLACK_S    1.5   /* the reported start of a process moves when the clock is adjusted */

struct probe {
    struct etcd_job job;
    hive_http_done *done;
    /* The answer for the caller. It holds the failure of the status request, if any. */
    struct hive_http_response response;
    bool has_tried_login;
};

static void replace(cJSON **kept, const cJSON *json)
{
    cJSON_Delete(*kept);
    *kept = cJSON_Duplicate(json, true);
}

static void set_fact(struct fact *fact, const struct etcd_reply *reply)
{
    *fact = (struct fact){.state = FACT_OBSERVED};
    if (!reply->code)
        return;
    fact->state = reply->lacks_login ? FACT_UNKNOWN : FACT_REFUSED;
    snprintf(fact->reason, sizeof fact->reason, "%.100s%s", reply->message,
             reply->code == ETCD_PERMISSION_DENIED ? "; name a user with the role root" : "");
}

/* Repeats a request with a login, and returns true. Returns false if the probe has tried a login already, or
 * if the member has no leader, so that a login is bound to fail. */
static bool repeat_with_login(struct probe *probe, enum etcd_method method, etcd_done *done)
{
    const struct etcd_job *job = &probe->job;
    const struct etcd_endpoint *endpoint = job->endpoint;
    bool lacks_leader = endpoint->raft ? !etcd_raft_id(endpoint->raft, "lead")
                                       : endpoint->status && !etcd_number(endpoint->status, "leader");
    if (probe->has_tried_login || lacks_leader)
        return false;
    probe->has_tried_login = true;
    etcd_call(job->session, endpoint->address, method, "{}", job->timeout_ms, done, probe);
    return true;
}

/* Makes all requests to the endpoint due and forgets its start time, since it may be another process now. */
static void expire(struct etcd_endpoint *endpoint)
{
    endpoint->raft_due_ms = endpoint->members_due_ms = endpoint->metrics_due_ms = endpoint->measured_ms = 0;
    endpoint->started_s = 0;
}

static void end_probe(struct probe *probe)
{
    if (!probe->response.status)
        expire(probe->job.endpoint);
    if (!probe->job.is_forgotten)
        probe->done(&probe->response, probe->job.context);
    hive_http_response_finish(&probe->response);
    etcd_job_destroy(&probe->job);
}

static void set_failure(struct probe *probe, int error_number, const char *text)
{
    probe->response.error_number = error_number;
    snprintf(probe->response.failure, sizeof probe->response.failure, "%s", text);
}

/* Ends a probe by passing the member's health document to the caller. */
static void report(struct probe *probe)
{
    char *text = etcd_report(probe->job.session, probe->job.endpoint);
    set_failure(probe, 0, "");
    probe->response.status = 200;
    hive_buffer_append_text(&probe->response.body, text);
    free(text);
    end_probe(probe);
}

/* Returns the text that follows `start` in an answer of /metrics, or "" if `start` is not found. */
static const char *find_metric(const struct hive_http_response *response, const char *start)
{
    const char *line =
        response->status == 200 && response->body.size ? strstr(response->body.data, start) : NULL;
    return line ? line + strlen(start) : "";
}

/* Returns the number that follows `start` in an answer of /metrics, or 0 if it is missing or absurd. */
static double metric(const struct hive_http_response *response, const char *start)
{
    double value = strtod(find_metric(response, start), NULL);
    return value > 0 && value < 1e13 ? value : 0;
}

/* Stores the member's version, learner flag, database sizes and sync time from an answer of /metrics. The
 * status has most of these, too, but it may be refused. The first sync time is the mean since the member's
 * start. */
static void take_database(struct etcd_endpoint *endpoint, const struct hive_http_response *response)
{
    const char *version = find_metric(response, "\netcd_server_version{server_version=\"");
    snprintf(endpoint->version, sizeof endpoint->version, "%.*s", (int)strcspn(version, "\"\n"), version);
    endpoint->is_learner = metric(response, "\netcd_server_is_learner ") > 0;
    endpoint->size_bytes = metric(response, "\netcd_mvcc_db_total_size_in_bytes ");
    endpoint->used_bytes = metric(response, "\netcd_mvcc_db_total_size_in_use_in_bytes ");
    endpoint->quota_bytes = metric(response, "\netcd_server_quota_backend_bytes ");
    double syncs = metric(response, "\netcd_disk_wal_fsync_duration_seconds_count ");
    if (!endpoint->sync_us.has_reading || syncs < endpoint->sync_us.units)
        endpoint->sync_us = (struct hive_meter){.has_reading = true};
    hive_meter_take(&endpoint->sync_us, 1e6 * metric(response, "\netcd_disk_wal_fsync_duration_seconds_sum "),
                    syncs);
}

static void take_metrics(struct hive_http_response *response, void *context)
{
    struct probe *probe = context;
    struct etcd_endpoint *endpoint = probe->job.endpoint;
    int64_t now_ms = hive_clock_monotonic_ms();
    double started_s = metric(response, "\nprocess_start_time_seconds ");
    double cpu_s = metric(response, "\nprocess_cpu_seconds_total ");
    bool is_same = fabs(started_s - endpoint->started_s) < SLACK_S && cpu_s >= endpoint->cpu_s;
    endpoint->cpu_percent = -1;
    if (is_same && endpoint->measured_ms && now_ms > endpoint->measured_ms)
        endpoint->cpu_percent = (cpu_s - endpoint->cpu_s) * 1e5 / (double)(now_ms - endpoint->measured_ms);
    if (!is_same && started_s > 0)
        endpoint->started_s = started_s;
    endpoint->cpu_s = cpu_s;
    endpoint->memory_bytes = metric(response, "\nprocess_resident_memory_bytes ");
    take_database(endpoint, response);
    endpoint->measured_ms = started_s > 0 ? now_ms : 0;
    endpoint->metrics_due_ms = now_ms + METRICS_MS;
    report(probe);
}

static void request_metrics(struct probe *probe)
{
    if (hive_clock_monotonic_ms() >= probe->job.endpoint->metrics_due_ms)
        etcd_job_get(&probe->job, "/metrics", take_metrics);
    else
        report(probe);
}

/* Stores the list of members from a reply, and continues the probe with the metrics. A learner refuses to
 * list the members. */
static void take_members(const struct etcd_reply *reply, void *context)
{
    struct probe *probe = context;
    struct etcd_endpoint *endpoint = probe->job.endpoint;
    if (reply->code < 0) {
        set_failure(probe, reply->code, reply->message);
        end_probe(probe);
        return;
    }
    if (reply->lacks_login && repeat_with_login(probe, ETCD_MEMBER_LIST, take_members))
        return;
    set_fact(&endpoint->members_fact, reply);
    if (reply->lacks_login && !endpoint->status)
        endpoint->members_fact = endpoint->status_fact; /* which has the outcome of the login */
    if (!reply->code) {
        replace(&endpoint->members, cJSON_GetObjectItem(reply->json, "members"));
        endpoint->listed_ms = hive_clock_monotonic_ms();
    }
    bool is_changing = reply->lacks_login;
    for (const cJSON *member = cJSON_GetArrayItem(endpoint->members, 0); member; member = member->next)
        is_changing |= !json_text(member, "name")[0] || etcd_number(member, "isLearner");
    endpoint->members_due_ms = is_changing ? 0 : hive_clock_monotonic_ms() + MEMBERS_MS;
    request_metrics(probe);
}

static etcd_done take_status;

/* Continues a probe after /debug/vars: requests the list of members if it is due or out of date. */
static void request_members(struct probe *probe)
{
    const struct etcd_job *job = &probe->job;
    const struct etcd_endpoint *endpoint = job->endpoint;
    int led = cJSON_GetArraySize(cJSON_GetObjectItem(endpoint->raft, "progress"));
    if (endpoint->status_fact.state == FACT_UNKNOWN && repeat_with_login(probe, ETCD_STATUS, take_status))
        return;
    if (!endpoint->status && !endpoint->raft)
        end_probe(probe);
    else if (hive_clock_monotonic_ms() >= endpoint->members_due_ms ||
             (led && endpoint->members && led != cJSON_GetArraySize(endpoint->members)))
        etcd_call_without_login(job->session, endpoint->address, ETCD_MEMBER_LIST, "{}", job->timeout_ms,
                                take_members, probe);
    else
        request_metrics(probe);
}

/* Returns true if the counter `name` is lower in `now` than in `before`. Only a restart may cause that, so
 * /metrics must show whether there was one. */
static bool went_back(const cJSON *before, const cJSON *now, const char *name)
{
    return etcd_number(now, name) < etcd_number(before, name);
}

static void take_vars(struct hive_http_response *response, void *context)
{
    struct probe *probe = context;
    struct etcd_endpoint *endpoint = probe->job.endpoint;
    if (!response->status && (endpoint->raft || response->error_number == -ETIMEDOUT)) {
        replace(&endpoint->raft, NULL);
        set_failure(probe, response->error_number, response->failure);
        end_probe(probe);
        return;
    }
    cJSON *vars = cJSON_ParseWithLength(response->body.data, response->body.size);
    const cJSON *raft = cJSON_GetObjectItem(vars, "raft.status");
    uint64_t id = etcd_raft_id(raft, "id");
    if (!id || (endpoint->status && id != endpoint->id)) /* one process can contain several members */
        raft = NULL;
    else
        endpoint->id = id;
    if (went_back(endpoint->raft, raft, "term") || went_back(endpoint->raft, raft, "commit"))
        expire(endpoint);
    replace(&endpoint->raft, raft);
    endpoint->raft_due_ms = raft ? 0 : hive_clock_monotonic_ms() + MISSING_MS;
    cJSON_Delete(vars);
    request_members(probe);
}

/* Returns true if `address` is where the member `id` listens for its peers. A new member is listed with that
 * address, and answers gRPC there, too. That address must not take the place of its address for clients. */
static bool is_for_peers(const struct etcd_state *state, uint64_t id, const char *address)
{
    for (const struct etcd_endpoint *other = state->endpoints; other; other = other->next) {
        const cJSON *url;
        cJSON_ArrayForEach(url, cJSON_GetObjectItem(etcd_find_member(other->members, id), "peerURLs")) {
            struct hive_address parsed;
            char text[HIVE_ADDRESS_BYTES];
            if (!cJSON_IsString(url) || hive_parse_address(url->valuestring, &parsed, NULL))
                continue;
            hive_address_format(&parsed, text);
            if (strcmp(text, address) == 0)
                return true;
        }
    }
    return false;
}

static void take_status(const struct etcd_reply *reply, void *context)
{
    struct probe *probe = context;
    struct etcd_endpoint *endpoint = probe->job.endpoint;
    const cJSON *header = cJSON_GetObjectItem(reply->json, "header");
    uint64_t id = etcd_number(header, "member_id");
    probe->response.round_trip_us = reply->round_trip_us;
    set_fact(&endpoint->status_fact, reply);
    set_failure(probe, 0, "");
    if (reply->code)
        set_failure(probe, reply->code < 0 ? reply->code : -EPERM,
                    reply->code < 0 ? reply->message : endpoint->status_fact.reason);
    else if (!id)
        set_failure(probe, -EPROTO, "the answer is not etcd's");
    else if (!endpoint->id && is_for_peers(probe->job.session->state, id, endpoint->address))
        set_failure(probe, -ECONNREFUSED, "it has no address for clients yet");
    if (probe->response.error_number && reply->code <= 0) {
        end_probe(probe);
        return;
    }
    if ((id && id != endpoint->id) || went_back(endpoint->status, reply->json, "raftIndex") ||
        went_back(endpoint->status, reply->json, "raftAppliedIndex"))
        expire(endpoint);
    endpoint->id = id ? id : endpoint->id;
    endpoint->cluster = etcd_number(header, "cluster_id");
    replace(&endpoint->status, reply->json);
    if (hive_clock_monotonic_ms() >= endpoint->raft_due_ms)
        etcd_job_get(&probe->job, "/debug/vars", take_vars);
    else
        request_members(probe);
}

void etcd_health(struct hive_session *session, const char *address, int64_t timeout_ms, hive_http_done *done,
                 void *context)
{
    struct probe *probe = etcd_job_create(session, sizeof *probe, address, timeout_ms, context);
    probe->done = done;
    probe->response.retry_after_s = -1;
    etcd_call_without_login(session, address, ETCD_STATUS, "{}", timeout_ms, take_status, probe);
}
