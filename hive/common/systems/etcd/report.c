/* Translates the answers of a member into a document of /healthz. What etcd does not report is left out. */
#include <inttypes.h>
#include <math.h>

#include "base/parse.h"
#include "base/reason.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "systems/etcd/state.h"

#define QUOTA_WARNING_PERCENT 80

struct report {
    const struct hive_session *session;
    const struct etcd_endpoint *endpoints, *own;
    /* The list of members, and the endpoint that has sent it; or NULL. */
    const cJSON *members;
    const struct etcd_endpoint *lister;
    cJSON *json, *parts, *warnings;
};

static const cJSON *first_of(const cJSON *object, const char *list)
{
    return cJSON_GetArrayItem(cJSON_GetObjectItem(object, list), 0);
}

const cJSON *etcd_find_member(const cJSON *members, uint64_t id)
{
    const cJSON *member = cJSON_GetArrayItem(members, 0);
    while (member && etcd_number(member, "ID") != id)
        member = member->next;
    return member;
}

/* Chooses from a list of URLs, which begins with `url`, the one that is most likely to work from here, and
 * writes its address to `best`. Returns false if the list has no valid URL. */
static bool choose_url(const struct report *report, const cJSON *url, struct hive_address *best)
{
    int best_rank = 0;
    for (struct hive_address address; url; url = url->next) {
        if (!cJSON_IsString(url) || hive_parse_address(url->valuestring, &address, NULL))
            continue;
        char text[HIVE_ADDRESS_BYTES];
        hive_address_format(&address, text);
        bool uses_tls = strncmp(url->valuestring, "https:", 6) == 0;
        int rank =
            1 + 2 * !hive_address_text_is_loopback(text) + (uses_tls == report->session->access.uses_tls);
        if (rank > best_rank) {
            best_rank = rank;
            *best = address;
        }
    }
    return best_rank > 0;
}

/* Writes the address of the member `id` to `text`, or "" if it is unknown. An address at which the member has
 * answered is preferred to the advertised one, as the way there may be a tunnel. A member that has never run
 * has only an address for its peers. */
static void find_address(const struct report *report, uint64_t id, char text[HIVE_ADDRESS_BYTES])
{
    for (const struct etcd_endpoint *endpoint = report->endpoints; id && endpoint;
         endpoint = endpoint->next) {
        if (endpoint->id == id) {
            memcpy(text, endpoint->address, HIVE_ADDRESS_BYTES);
            return;
        }
    }
    const cJSON *member = etcd_find_member(report->members, id);
    struct hive_address client, peer;
    bool has_client = choose_url(report, first_of(member, "clientURLs"), &client);
    bool has_peer = choose_url(report, first_of(member, "peerURLs"), &peer);
    if (has_client && has_peer && (strcmp(client.host, "0.0.0.0") == 0 || strcmp(client.host, "::") == 0))
        memcpy(client.host, peer.host, sizeof client.host);
    text[0] = '\0';
    if (has_client || has_peer)
        hive_address_format(has_client ? &client : &peer, text);
    /* Members on different machines may all advertise localhost:2379. */
    for (const struct etcd_endpoint *other = report->endpoints; other; other = other->next)
        if (strcmp(other->address, text) == 0 && etcd_find_member(report->members, other->id))
            text[0] = '\0';
}

static void add_address(const struct report *report, cJSON *json, const char *name, uint64_t id)
{
    char address[HIVE_ADDRESS_BYTES];
    find_address(report, id, address);
    cJSON_AddStringToObject(json, name, address);
}

static void add_number(cJSON *json, const char *name, uint64_t number)
{
    if (number)
        cJSON_AddNumberToObject(json, name, (double)number);
}

/* Returns the replication progress of the member `id`, or NULL. Only the leader reports progress. */
static const cJSON *find_progress(const struct report *report, uint64_t id)
{
    char name[20];
    snprintf(name, sizeof name, "%" PRIx64, id);
    return cJSON_GetObjectItem(cJSON_GetObjectItem(report->own->raft, "progress"), name);
}

static bool is_learner(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    const cJSON *source = own->status ? own->status : etcd_find_member(report->members, own->id);
    return source ? etcd_number(source, "isLearner") != 0 : own->is_learner;
}

static void add_role(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    const char *state = json_text(own->raft, "raftState");
    uint64_t leader = own->raft ? etcd_raft_id(own->raft, "lead") : etcd_number(own->status, "leader");
    bool learns = is_learner(report);
    bool is_pre_voting = strcmp(state, "StatePreCandidate") == 0;
    const char *role = learns ? "LEARNER" : "FOLLOWER", *standing = learns ? "learner" : "voter";
    if (leader == own->id)
        role = "LEADER";
    else if (is_pre_voting || strcmp(state, "StateCandidate") == 0)
        role = "CANDIDATE";
    else if (!own->raft && !leader && !learns)
        standing = "unknown"; /* the status does not distinguish a candidate from a follower */
    cJSON_AddStringToObject(report->json, "raft_state", role);
    cJSON_AddStringToObject(report->json, "standing", standing);
    cJSON_AddStringToObject(report->json, "status", leader ? "READY" : "NOT_READY");
    if (!leader) {
        enum hive_reason reason = is_pre_voting ? HIVE_REASON_ELECTION_TIMEOUT : HIVE_REASON_NO_LEADER_YET;
        cJSON_AddStringToObject(report->json, "reason", "no leader");
        cJSON_AddStringToObject(report->json, "reason_code", hive_reason_names[reason]);
    }
    add_address(report, report->json, "leader", leader);
    add_address(report, report->json, "voted_for", etcd_raft_id(own->raft, "vote"));
}

static void add_log(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    cJSON *log = cJSON_AddObjectToObject(report->json, "log");
    uint64_t applied = etcd_number(own->status, "raftAppliedIndex");
    uint64_t commit = own->raft ? etcd_number(own->raft, "commit") : etcd_number(own->status, "raftIndex");
    uint64_t term = own->raft ? etcd_number(own->raft, "term") : etcd_number(own->status, "raftTerm");
    cJSON_AddNumberToObject(report->json, "term", (double)term);
    /* For its status, etcd reads the commit index before the applied one. */
    add_number(log, "commit", !own->raft && applied > commit ? applied : commit);
    add_number(log, "applied", applied);
    add_number(log, "last", etcd_number(find_progress(report, own->id), "match"));
    /* Leaders are compared within a group. The term of the status is too old for that: it is that of the last
     * applied entry. */
    char group[20];
    uint64_t cluster = !own->cluster && report->lister ? report->lister->cluster : own->cluster;
    snprintf(group, sizeof group, "%016" PRIx64, cluster);
    if (own->raft && cluster)
        cJSON_AddStringToObject(log, "group", group);
}

static void add_peers(const struct report *report)
{
    static const char *const states[][2] = {
        {"StateProbe", "probe"}, {"StateReplicate", "replicate"}, {"StateSnapshot", "snapshot"}};
    cJSON *peers = cJSON_AddArrayToObject(report->json, "peers");
    const cJSON *member = cJSON_GetArrayItem(report->members, 0);
    for (int count = 0; member && count < HIVE_QUEENS; member = member->next, count++) {
        uint64_t id = etcd_number(member, "ID");
        if (id == report->own->id)
            continue;
        const cJSON *progress = find_progress(report, id);
        cJSON *peer = cJSON_CreateObject();
        cJSON_AddItemToArray(peers, peer);
        add_address(report, peer, "address", id);
        cJSON_AddStringToObject(peer, "name", json_text(member, "name"));
        cJSON_AddStringToObject(peer, "kind", etcd_number(member, "isLearner") ? "learner" : "voter");
        if (progress)
            cJSON_AddNumberToObject(peer, "match", (double)etcd_number(progress, "match"));
        add_number(peer, "next", etcd_number(progress, "next"));
        for (size_t i = 0; i < sizeof states / sizeof *states; i++)
            if (strcmp(json_text(progress, "state"), states[i][0]) == 0)
                cJSON_AddStringToObject(peer, "state", states[i][1]);
    }
}

static void add_fact(const struct report *report, const char *name, const struct fact *fact)
{
    cJSON *json = cJSON_AddObjectToObject(report->parts, name);
    cJSON_AddStringToObject(json, "state", fact_state_names[fact->state]);
    cJSON_AddStringToObject(json, "reason", fact->reason);
    add_number(json, "age_ms", (uint64_t)fact->age_ms);
}

static void add_members_fact(const struct report *report)
{
    struct fact fact = report->own->members_fact;
    if (report->lister)
        fact = (struct fact){.age_ms = hive_clock_monotonic_ms() - report->lister->listed_ms};
    else if (is_learner(report))
        fact = (struct fact){FACT_REFUSED, .reason = "a learner does not list them; name a voter, too"};
    else if (fact.state == FACT_OBSERVED)
        fact = (struct fact){FACT_UNKNOWN, .reason = "they are changing"};
    add_fact(report, "members", &fact);
}

static void add_warning(const struct report *report, const char *type, const char *detail)
{
    cJSON *warning = cJSON_CreateObject();
    cJSON_AddItemToArray(report->warnings, warning);
    cJSON_AddStringToObject(warning, "type", type);
    cJSON_AddStringToObject(warning, "detail", detail);
}

/* Adds a warning for each alarm in the status, and advice on how to clear the alarms. Each member lists the
 * alarms of all members, as "memberID:1 alarm:NOSPACE". Any alarm stops all writes. */
static void add_alarms(const struct report *report)
{
    const char *remedy = "";
    for (const cJSON *error = first_of(report->own->status, "errors"); error; error = error->next) {
        const char *text = cJSON_IsString(error) ? error->valuestring : "";
        const char *alarm = strstr(text, "alarm:"), *id = strstr(text, "memberID:");
        if (!alarm)
            continue;
        alarm += strlen("alarm:");
        const cJSON *member =
            id ? etcd_find_member(report->members, strtoull(id + strlen("memberID:"), NULL, 10)) : NULL;
        char detail[128];
        snprintf(detail, sizeof detail, "alarm %.*s%s%.63s", (int)strcspn(alarm, " "), alarm,
                 member ? " on " : "", json_text(member, "name"));
        add_warning(report, "alarm", detail);
        if (strncmp(alarm, "NOSPACE", strlen("NOSPACE")) != 0)
            remedy = "replace that member, then run etcdctl alarm disarm";
        else if (!remedy[0])
            remedy = "run etcdctl compact, defrag and alarm disarm";
    }
    cJSON_AddStringToObject(report->parts, "remedy", remedy);
    add_fact(report, "alarms", &report->own->status_fact);
}

/* Returns the size in the field `name` of the status, or else `measured`, which comes from the metrics. A
 * quota that is turned off is negative, and counts as missing. */
static uint64_t size_of(const struct report *report, const char *name, double measured)
{
    uint64_t bytes = etcd_number(report->own->status, name);
    return bytes && bytes < UINT64_C(1) << 53 ? bytes : (uint64_t)measured;
}

/* Adds the sizes and the quota of the database, and a warning if it is nearly full. The quota limits the size
 * of the file, not the part that is in use. */
static void add_database(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    uint64_t size = size_of(report, "dbSize", own->size_bytes);
    uint64_t quota = size_of(report, "dbSizeQuota", own->quota_bytes);
    add_number(report->parts, "size_bytes", size);
    add_number(report->parts, "used_bytes", size_of(report, "dbSizeInUse", own->used_bytes));
    add_number(report->parts, "quota_bytes", quota);
    if (quota && size * 100 >= quota * QUOTA_WARNING_PERCENT)
        add_warning(report, "quota", "the database is nearly full; run etcdctl compact and defrag");
}

static void add_process(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    add_number(report->json, "started_at", (uint64_t)llround(own->started_s * 100));
    cJSON *usage = cJSON_AddObjectToObject(report->json, "usage");
    if (own->cpu_percent >= 0)
        cJSON_AddNumberToObject(usage, "cpu_percent", own->cpu_percent);
    add_number(usage, "memory_bytes", (uint64_t)own->memory_bytes);
    add_number(usage, "data_bytes", size_of(report, "dbSize", own->size_bytes));
    if (own->sync_us.has_rate && own->sync_us.rate < 1e13)
        add_number(usage, "sync_us", (uint64_t)ceil(own->sync_us.rate));
}

/* Returns the endpoint whose list of members the report uses, or NULL. That is the member itself, or else the
 * endpoint with the newest list that has this member. A list that the leader's progress contradicts is out of
 * date. */
static const struct etcd_endpoint *find_lister(const struct report *report)
{
    const struct etcd_endpoint *own = report->own, *best = NULL;
    if (own->members && own->members_fact.state == FACT_OBSERVED)
        return own;
    int led = cJSON_GetArraySize(cJSON_GetObjectItem(own->raft, "progress"));
    for (const struct etcd_endpoint *other = report->endpoints; other; other = other->next) {
        bool fits =
            etcd_find_member(other->members, own->id) && (!led || led == cJSON_GetArraySize(other->members));
        if (fits && (!best || other->listed_ms > best->listed_ms))
            best = other;
    }
    return best;
}

char *etcd_report(const struct hive_session *session, const struct etcd_endpoint *endpoint)
{
    struct report report = {.session = session,
                            .endpoints = ((const struct etcd_state *)session->state)->endpoints,
                            .own = endpoint,
                            .json = cJSON_CreateObject()};
    report.parts = cJSON_AddObjectToObject(report.json, "parts");
    report.warnings = cJSON_AddArrayToObject(report.json, "warnings");
    report.lister = find_lister(&report);
    report.members = report.lister ? report.lister->members : NULL;
    char text[32];
    snprintf(text, sizeof text, "%" PRIx64, endpoint->id);
    cJSON_AddStringToObject(report.json, "id", text);
    snprintf(text, sizeof text, "%s",
             endpoint->status ? json_text(endpoint->status, "version") : endpoint->version);
    cJSON_AddStringToObject(report.json, "version", text);
    cJSON_AddStringToObject(report.json, "mode", "QUEEN");
    add_address(&report, report.json, "address", endpoint->id);
    cJSON_AddStringToObject(report.json, "name",
                            json_text(etcd_find_member(report.members, endpoint->id), "name"));
    add_role(&report);
    add_log(&report);
    add_peers(&report);
    add_members_fact(&report);
    add_alarms(&report);
    add_database(&report);
    add_process(&report);
    return hive_json_print_and_delete(report.json);
}
