/* Translates the answers of a member into a document of /healthz. What etcd does not report is left out. */
#include <inttypes.h>
#include <math.h>

#include "base/parse.h"
#include "base/reason.h"
#include "hive/address.h"
#include "systems/etcd/state.h"

struct report {
    const struct hive_session *session;
    const struct etcd_endpoint *endpoints, *own;
    const cJSON *members;
    cJSON *json;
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

/* The URL that is most likely to work from here. False if there is none. */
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

/* Where the member has answered, as the way there may be a tunnel; or else what it advertises. One that has
 * never run has only an address for its peers. Empty if it is unknown. */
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

/* Only the leader has it. */
static const cJSON *find_progress(const struct report *report, uint64_t id)
{
    char name[20];
    snprintf(name, sizeof name, "%" PRIx64, id);
    return cJSON_GetObjectItem(cJSON_GetObjectItem(report->own->raft, "progress"), name);
}

static void add_role(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    const char *state = etcd_text(own->raft, "raftState");
    uint64_t leader = own->raft ? etcd_raft_id(own->raft, "lead") : etcd_number(own->status, "leader");
    bool is_learner =
        etcd_number(own->status ? own->status : etcd_find_member(report->members, own->id), "isLearner");
    bool is_pre_voting = strcmp(state, "StatePreCandidate") == 0;
    const char *role = is_learner ? "LEARNER" : "FOLLOWER", *standing = is_learner ? "learner" : "voter";
    if (leader == own->id)
        role = "LEADER";
    else if (is_pre_voting || strcmp(state, "StateCandidate") == 0)
        role = "CANDIDATE";
    else if (!own->raft && !leader && !is_learner)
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
    snprintf(group, sizeof group, "%016" PRIx64, own->cluster);
    if (own->raft && own->cluster)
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
        cJSON_AddStringToObject(peer, "name", etcd_text(member, "name"));
        cJSON_AddStringToObject(peer, "kind", etcd_number(member, "isLearner") ? "learner" : "voter");
        if (progress)
            cJSON_AddNumberToObject(peer, "match", (double)etcd_number(progress, "match"));
        add_number(peer, "next", etcd_number(progress, "next"));
        for (size_t i = 0; i < sizeof states / sizeof *states; i++)
            if (strcmp(etcd_text(progress, "state"), states[i][0]) == 0)
                cJSON_AddStringToObject(peer, "state", states[i][1]);
    }
}

/* Each member lists the alarms of all, as "memberID:1 alarm:NOSPACE". Any of them stops all writes. */
static void add_alarms(const struct report *report)
{
    cJSON *warnings = cJSON_AddArrayToObject(report->json, "warnings");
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
                 member ? " on " : "", etcd_text(member, "name"));
        cJSON *warning = cJSON_CreateObject();
        cJSON_AddItemToArray(warnings, warning);
        cJSON_AddStringToObject(warning, "type", "alarm");
        cJSON_AddStringToObject(warning, "detail", detail);
    }
}

static void add_process(const struct report *report)
{
    const struct etcd_endpoint *own = report->own;
    add_number(report->json, "started_at", (uint64_t)llround(own->started_s * 100));
    cJSON *usage = cJSON_AddObjectToObject(report->json, "usage");
    if (own->cpu_percent >= 0)
        cJSON_AddNumberToObject(usage, "cpu_percent", own->cpu_percent);
    add_number(usage, "memory_bytes", (uint64_t)own->memory_bytes);
    add_number(usage, "data_bytes", etcd_number(own->status, "dbSize"));
}

char *etcd_report(const struct hive_session *session, const struct etcd_endpoint *endpoint)
{
    struct report report = {.session = session,
                            .endpoints = ((const struct etcd_state *)session->state)->endpoints,
                            .own = endpoint,
                            .members = endpoint->members,
                            .json = cJSON_CreateObject()};
    for (const struct etcd_endpoint *other = report.endpoints; other && !report.members; other = other->next)
        if (other->answers && etcd_find_member(other->members, endpoint->id))
            report.members = other->members;
    char text[32];
    snprintf(text, sizeof text, "%" PRIx64, endpoint->id);
    cJSON_AddStringToObject(report.json, "id", text);
    snprintf(text, sizeof text, "%s", etcd_text(endpoint->status, "version"));
    cJSON_AddStringToObject(report.json, "version", text);
    cJSON_AddStringToObject(report.json, "mode", "QUEEN");
    add_address(&report, report.json, "address", endpoint->id);
    cJSON_AddStringToObject(report.json, "name",
                            etcd_text(etcd_find_member(report.members, endpoint->id), "name"));
    add_role(&report);
    add_log(&report);
    add_peers(&report);
    add_alarms(&report);
    add_process(&report);
    return hive_json_print_and_delete(report.json);
}
