/* /healthz as a struct. The tables are the description of the document: pollers read it by them, and hivetop
 * writes the changes between two answers. Fields that an older node does not send stay zero; a field of the
 * wrong type is an error, since then the answer is not Hive's. */
#include "reports/health.h"

#include <errno.h>
#include <stddef.h>

#include "base/reason.h"
#include "base/usage.h"
#include "hive/api.h"
#include "hive/health_changes.h"
#include "hive/json.h"
#include "hive/memory.h"

const char *const hive_mode_names[] = {"QUEEN", "DRONE", NULL};
const char *const hive_raft_state_names[] = {"FOLLOWER", "CANDIDATE", "LEADER", "LEARNER", NULL};
const char *const hive_drone_state_names[] = {"healthy", "suspect", "lost", NULL};
const char *const fact_state_names[] = {"observed", "refused", "unknown", NULL};
static const char *const status_names[] = {"NOT_READY", "READY", NULL};

_Static_assert(offsetof(struct health_report, health) == 0, "offsets in a health also hold in a report");

#define REPORT(member)     HIVE_JSON_AT(struct health_report, member)
#define HEALTH(member)     REPORT(health.member)
#define LIST(list, number) HIVE_JSON_LIST_AT(struct hive_health, list, number)
#define DIGEST(member)     HIVE_JSON_AT(struct hive_digest, member)
#define FAULT(member)      HIVE_JSON_AT(struct hive_fault, member)
#define PEER(member)       HIVE_JSON_AT(struct hive_peer_health, member)
#define DRONE(member)      HIVE_JSON_AT(struct hive_drone_health, member)
#define TRANSITION(member) HIVE_JSON_AT(struct hive_transition, member)
#define WHOLE              .bytes = sizeof(struct health_report)

/* clang-format off */
static const struct hive_json_field digest_fields[] = {
    {"index", HIVE_JSON_NUMBER, DIGEST(index), .is_required = true},
    {"term",  HIVE_JSON_NUMBER, DIGEST(term),  .is_required = true},
    {"hash",  HIVE_JSON_TEXT,   DIGEST(hash),  .is_required = true},
    {0},
};

static const struct hive_json_field fault_fields[] = {
    {"to",           HIVE_JSON_TEXT,   FAULT(to), .is_required = true},
    {"cut",          HIVE_JSON_FLAG,   FAULT(cut)},
    {"delay_ms",     HIVE_JSON_NUMBER, FAULT(delay_ms)},
    {"jitter_ms",    HIVE_JSON_NUMBER, FAULT(jitter_ms)},
    {"loss_percent", HIVE_JSON_REAL,   FAULT(loss_percent)},
    {0},
};

static const struct hive_json_field peer_fields[] = {
    {"address",     HIVE_JSON_TEXT,   PEER(address), .is_required = true},
    {"kind",        HIVE_JSON_TEXT,   PEER(kind)},
    {"match",       HIVE_JSON_NUMBER, PEER(match),
                                      .present = offsetof(struct hive_peer_health, has_progress)},
    {"next",        HIVE_JSON_NUMBER, PEER(next)},
    {"state",       HIVE_JSON_TEXT,   PEER(state)},
    {"last_ack_ms", HIVE_JSON_NUMBER, PEER(last_ack_ms)},
    {0},
};

static const struct hive_json_field drone_fields[] = {
    {"address",      HIVE_JSON_TEXT,   DRONE(address)},
    {"name",         HIVE_JSON_TEXT,   DRONE(name)},
    {"state",        HIVE_JSON_CHOICE, DRONE(state), .is_required = true, .names = hive_drone_state_names},
    {"last_seen_ms", HIVE_JSON_NUMBER, DRONE(last_seen_ms)},
    {"running",      HIVE_JSON_INT,    DRONE(running)},
    {"draining",     HIVE_JSON_FLAG,   DRONE(is_draining)},
    {"cpus_used",      HIVE_JSON_REAL,   DRONE(cpus_used)},
    {"memory_used_mb", HIVE_JSON_NUMBER, DRONE(memory_used_mb)},
    {0},
};

static const struct hive_json_field transition_fields[] = {
    {"time_ms", HIVE_JSON_NUMBER, TRANSITION(time_ms), .is_required = true},
    {"term",    HIVE_JSON_NUMBER, TRANSITION(term),    .is_required = true},
    {"state",   HIVE_JSON_CHOICE, TRANSITION(state),   .is_required = true, .names = hive_raft_state_names},
    {"reason",  HIVE_JSON_TEXT,   TRANSITION(reason)},
    {"reason_code", HIVE_JSON_CHOICE, TRANSITION(reason_code), .names = hive_reason_names},
    {0},
};

static const struct hive_json_field warning_fields[] = {
    {"type",   HIVE_JSON_TEXT, HIVE_JSON_AT(struct hive_warning, type), .is_required = true},
    {"detail", HIVE_JSON_TEXT, HIVE_JSON_AT(struct hive_warning, detail)},
    {0},
};

static const struct hive_json_field running_fields[] = {
    {"id", HIVE_JSON_TEXT, .bytes = HIVE_ID_BYTES, .is_required = true},
    {0},
};

static const struct hive_json_field log_fields[] = {
    {"first",     HIVE_JSON_NUMBER, HEALTH(log_first)},
    {"last",      HIVE_JSON_NUMBER, HEALTH(log_last)},
    {"commit",    HIVE_JSON_NUMBER, HEALTH(log_commit)},
    {"applied",   HIVE_JSON_NUMBER, HEALTH(log_applied)},
    {"snapshot",  HIVE_JSON_NUMBER, HEALTH(log_snapshot)},
    {"last_term", HIVE_JSON_NUMBER, HEALTH(log_last_term)},
    {"terms",     HIVE_JSON_TEXT,   REPORT(log_terms)},
    {"group",     HIVE_JSON_TEXT,   HEALTH(log_group)},
    {"digests",   HIVE_JSON_LIST,   LIST(digests, digest_count), .fields = digest_fields},
    {0},
};

static const struct hive_json_field task_fields[] = {
    {"held",      HIVE_JSON_NUMBER, HEALTH(tasks.held)},
    {"pending",   HIVE_JSON_NUMBER, HEALTH(tasks.pending)},
    {"assigned",  HIVE_JSON_NUMBER, HEALTH(tasks.assigned)},
    {"running",   HIVE_JSON_NUMBER, HEALTH(tasks.running)},
    {"succeeded", HIVE_JSON_NUMBER, HEALTH(tasks.succeeded)},
    {"failed",    HIVE_JSON_NUMBER, HEALTH(tasks.failed)},
    {"stopped",   HIVE_JSON_NUMBER, HEALTH(tasks.stopped)},
    {"lost",      HIVE_JSON_NUMBER, HEALTH(tasks.lost)},
    {0},
};

static const struct hive_json_field allow_fields[] = {
    {"exec", HIVE_JSON_FLAG, HEALTH(allows_exec)},
    {"container", HIVE_JSON_FLAG, HEALTH(allows_container)},
    {"cpus", HIVE_JSON_INT, HEALTH(cpus)},
    {"memory_mb", HIVE_JSON_NUMBER, HEALTH(memory_mb)},
    {"labels", HIVE_JSON_TEXT, HEALTH(labels)},
    {"protocol", HIVE_JSON_INT, REPORT(features.protocol)},
    {"store", HIVE_JSON_TEXT, REPORT(features.store)},
    {"store_digest", HIVE_JSON_TEXT, REPORT(features.copies)},
    {"published", HIVE_JSON_TEXT, REPORT(features.published)},
    {"unopened", HIVE_JSON_TEXT, REPORT(features.unopened)},
    {"unreached", HIVE_JSON_TEXT, REPORT(features.unreached)},
    {0},
};

static const struct hive_json_field fact_fields[] = {
    {"state",  HIVE_JSON_CHOICE, HIVE_JSON_AT(struct fact, state), .names = fact_state_names},
    {"age_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct fact, age_ms)},
    {"reason", HIVE_JSON_TEXT,   HIVE_JSON_AT(struct fact, reason)},
    {0},
};

static const struct hive_json_field part_fields[] = {
    {"members",     HIVE_JSON_OBJECT, REPORT(parts.members), .fields = fact_fields},
    {"alarms",      HIVE_JSON_OBJECT, REPORT(parts.alarms),  .fields = fact_fields},
    {"remedy",      HIVE_JSON_TEXT,   REPORT(parts.remedy)},
    {"size_bytes",  HIVE_JSON_NUMBER, REPORT(parts.size_bytes)},
    {"used_bytes",  HIVE_JSON_NUMBER, REPORT(parts.used_bytes)},
    {"quota_bytes", HIVE_JSON_NUMBER, REPORT(parts.quota_bytes)},
    {0},
};

static const struct hive_json_field usage_fields[] = {
    {"usage", HIVE_JSON_OBJECT, .fields = hive_usage_fields},
    {0},
};

static const struct hive_json_field node_fields[] = {
    {"status",     HIVE_JSON_CHOICE, HEALTH(ready), .is_required = true, .names = status_names},
    {"version",    HIVE_JSON_TEXT,   HEALTH(version)},
    {"mode",       HIVE_JSON_CHOICE, HEALTH(mode),  .is_required = true, .names = hive_mode_names},
    {"id",         HIVE_JSON_TEXT,   HEALTH(id)},
    {"address",    HIVE_JSON_TEXT,   HEALTH(address)},
    {"pid",        HIVE_JSON_NUMBER, HEALTH(pid)},
    {"started_at", HIVE_JSON_NUMBER, HEALTH(started_at)},
    {"uptime_ms",  HIVE_JSON_NUMBER, HEALTH(uptime_ms)},
    {"now_ms",     HIVE_JSON_NUMBER, HEALTH(now_ms)},
    {"slow",       HIVE_JSON_NUMBER, HEALTH(slow)},
    {"faults",     HIVE_JSON_LIST,   LIST(faults, fault_count), .fields = fault_fields,
                                     .present = offsetof(struct hive_health, can_fault)},
    {0},
};

/* What else a queen and a drone send. */
static const struct hive_json_field *const mode_fields[] = {
    [HIVE_MODE_QUEEN] = (const struct hive_json_field[]){
        {"raft_state",     HIVE_JSON_CHOICE, HEALTH(raft_state), .is_required = true,
                                             .names = hive_raft_state_names},
        {"term",           HIVE_JSON_NUMBER, HEALTH(term), .is_required = true},
        {"durable_term",   HIVE_JSON_NUMBER, HEALTH(durable_term)},
        {"standing",       HIVE_JSON_TEXT,   HEALTH(standing)},
        {"reason",         HIVE_JSON_TEXT,   HEALTH(reason)},
        {"reason_code",    HIVE_JSON_CHOICE, HEALTH(reason_code), .names = hive_reason_names},
        {"leader",         HIVE_JSON_TEXT,   HEALTH(leader)},
        {"voted_for",      HIVE_JSON_TEXT,   HEALTH(voted_for)},
        {"last_heartbeat", HIVE_JSON_NUMBER, HEALTH(last_heartbeat_ms)},
        {"log",            HIVE_JSON_OBJECT, WHOLE, .fields = log_fields},
        {"tasks",          HIVE_JSON_OBJECT, WHOLE, .fields = task_fields},
        {"warnings",       HIVE_JSON_LIST,   LIST(warnings, warning_count), .fields = warning_fields},
        {"transitions",    HIVE_JSON_LIST,   LIST(transitions, transition_count),
                                             .fields = transition_fields},
        {"parts",          HIVE_JSON_OBJECT, WHOLE, .fields = part_fields,
                                             .present = offsetof(struct health_report, has_parts)},
        {"last_event",     HIVE_JSON_NUMBER, HEALTH(last_event)},
        {"last_decision",  HIVE_JSON_NUMBER, REPORT(last_decision)},
        {"backup_index",   HIVE_JSON_NUMBER, REPORT(backup_index)},
        {"election_timeout_min_ms", HIVE_JSON_INT, REPORT(election_timeout_min_ms)},
        {"lost_drone_count", HIVE_JSON_INT, REPORT(lost_drone_count)},
        {"stopped_drone_count", HIVE_JSON_INT, REPORT(stopped_drone_count)},
        {"last_stopped_drone", HIVE_JSON_TEXT, REPORT(last_stopped_drone)},
        {"well_drone_count", HIVE_JSON_INT, REPORT(well_drone_count)},
        {"shortfall",      HIVE_JSON_TEXT,   REPORT(shortfall)},
        {"shortfall_detail", HIVE_JSON_TEXT, REPORT(shortfall_detail)},
        {"peers",          HIVE_JSON_LIST,   LIST(peers, peer_count), .fields = peer_fields},
        {"drones",         HIVE_JSON_MAP,    LIST(drones, drone_count), .fields = drone_fields},
        {0},
    },
    [HIVE_MODE_DRONE] = (const struct hive_json_field[]){
        {"queen",    HIVE_JSON_TEXT,   HEALTH(queen)},
        {"cluster",  HIVE_JSON_TEXT,   HEALTH(cluster)},
        {"hostname", HIVE_JSON_TEXT,   REPORT(hostname)},
        {"capacity", HIVE_JSON_INT,    HEALTH(capacity)},
        {"allow",    HIVE_JSON_OBJECT, WHOLE, .fields = allow_fields},
        {"warnings", HIVE_JSON_LIST,   LIST(warnings, warning_count), .fields = warning_fields},
        {"running",  HIVE_JSON_INT,    HEALTH(running)},
        {"starting_count", HIVE_JSON_INT, REPORT(starting)},
        {"done",     HIVE_JSON_NUMBER, HEALTH(done)},
        {"failed",   HIVE_JSON_NUMBER, HEALTH(failed)},
        {"tasks",    HIVE_JSON_LIST,   LIST(running_tasks, running_task_count), .fields = running_fields},
        {0},
    },
};

const struct hive_health_list hive_health_lists[] = {
    {LIST(faults, fault_count)},
    {LIST(digests, digest_count)},
    {LIST(warnings, warning_count)},
    {LIST(transitions, transition_count)},
    {LIST(peers, peer_count)},
    {LIST(drones, drone_count)},
    {LIST(running_tasks, running_task_count)},
    {0},
};
/* clang-format on */

const char *const hive_message_names[] = {"heartbeat", "entries", "pre-vote", "vote",
                                          "yes",       "no",      "other",    NULL};

#define SENT(member)   HIVE_JSON_AT(struct hive_sent_message, member)
#define MOTION(member) HIVE_JSON_AT(struct hive_motion, member)

static const struct hive_json_field sent_fields[] = {
    {"time_us", HIVE_JSON_NUMBER, SENT(time_us), .is_required = true},
    {"to", HIVE_JSON_TEXT, SENT(to), .is_required = true},
    {"kind", HIVE_JSON_CHOICE, SENT(kind), .is_required = true, .names = hive_message_names},
    {0},
};

const struct hive_json_field hive_motion_fields[] = {
    {"address", HIVE_JSON_TEXT, MOTION(address), .is_required = true},
    {"now_us", HIVE_JSON_NUMBER, MOTION(now_us), .is_required = true},
    {"timer_ms", HIVE_JSON_NUMBER, MOTION(timer_ms)},
    {"messages", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct hive_motion, messages, count), .is_required = true,
     .fields = sent_fields},
    {0},
};

#define ENTRY(member) HIVE_JSON_AT(struct hive_log_entry, member)

static const struct hive_json_field entry_fields[] = {
    {"index", HIVE_JSON_NUMBER, ENTRY(index), .is_required = true},
    {"term", HIVE_JSON_NUMBER, ENTRY(term), .is_required = true},
    {"text", HIVE_JSON_TEXT, ENTRY(text)},
    {0},
};

const struct hive_json_field hive_log_fields[] = {
    {"address", HIVE_JSON_TEXT, HIVE_JSON_AT(struct hive_log, address), .is_required = true},
    {"commit", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct hive_log, commit), .is_required = true},
    {"entries", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct hive_log, entries, count), .is_required = true,
     .fields = entry_fields},
    {0},
};

static bool is_plain(const char *address)
{
    return !address[strspn(address, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-:[]")];
}

/* The answer is not signed, and its addresses become parts of URLs. With a path in one of them, a stranger
 * could make a program sign a request for another resource, such as a value that the stranger has stored. */
static bool has_plain_addresses(const struct hive_health *health)
{
    bool are_plain = is_plain(health->address) && is_plain(health->leader) && is_plain(health->queen);
    for (size_t i = 0; i < health->peer_count; i++)
        are_plain &= is_plain(health->peers[i].address);
    for (size_t i = 0; i < health->drone_count; i++)
        are_plain &= is_plain(health->drones[i].address);
    return are_plain;
}

static int read_report(const cJSON *json, struct health_report *report, struct hive_error *error)
{
    const struct hive_health *health = &report->health;
    int result = hive_json_read(json, node_fields, report, error);
    if (!result)
        result = hive_json_read(json, mode_fields[health->mode], report, error);
    if (!result && !has_plain_addresses(health))
        result = hive_error_set(error, -EINVAL, "an address has a character that HOST:PORT cannot have");
    return result;
}

int hive_health_parse(const char *json, size_t bytes, struct hive_health *health, struct hive_error *error)
{
    struct health_report report;
    int result = health_report_parse(json, bytes, &report, error);
    *health = report.health;
    return result;
}

int health_report_parse(const char *json, size_t bytes, struct health_report *report,
                        struct hive_error *error)
{
    *report = (struct health_report){0};
    if (bytes > HIVE_HEALTH_BYTES)
        return hive_error_set(error, -EINVAL, "/healthz: the answer is larger than %ld bytes",
                              HIVE_HEALTH_BYTES);
    cJSON *document = hive_json_parse_object(json, bytes, error);
    int result = document ? read_report(document, report, error) : -EINVAL;
    cJSON_Delete(document);
    if (result) {
        hive_health_finish(&report->health);
        hive_error_prefix(error, result, "/healthz");
    }
    return result;
}

static bool has_field(const struct hive_json_field *field, const char *path)
{
    size_t bytes = strcspn(path, ".");
    while (field->name && (strlen(field->name) != bytes || strncmp(field->name, path, bytes) != 0))
        field++;
    if (!field->name || !path[bytes])
        return field->name != NULL;
    return field->type == HIVE_JSON_OBJECT ? has_field(field->fields, path + bytes + 1)
                                           : field->fields != NULL;
}

bool hive_health_has_field(const char *path)
{
    return has_field(node_fields, path) || has_field(mode_fields[HIVE_MODE_QUEEN], path) ||
           has_field(mode_fields[HIVE_MODE_DRONE], path) || has_field(usage_fields, path) ||
           strcmp(path, "allow.container_problem") == 0; /* clients do not read it */
}

void hive_warnings_append(struct hive_buffer *json, const struct hive_warning *warnings, size_t count)
{
    hive_buffer_append_text(json, "[");
    for (size_t i = 0; i < count; i++) {
        hive_buffer_append_text(json, i ? ",{" : "{");
        hive_json_append_fields(json, warning_fields, NULL, &warnings[i]);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]");
}

bool hive_health_is_pre_vote(const struct hive_health *health, size_t at)
{
    const struct hive_transition *transition = &health->transitions[at];
    if (transition->state != HIVE_RAFT_CANDIDATE)
        return false;
    if (at > 0)
        return transition->term == health->transitions[at - 1].term;
    /* The term before it is no longer reported. */
    bool has_won = health->transition_count > 1 && health->transitions[1].state == HIVE_RAFT_LEADER;
    enum hive_reason reason = hive_reason_of(transition);
    return !has_won && reason != HIVE_REASON_PRE_VOTE_WON && reason != HIVE_REASON_TRANSFER &&
           reason != HIVE_REASON_TIMED_OUT_BY_USER;
}

bool hive_health_is_pre_voting(const struct hive_health *health)
{
    size_t count = health->transition_count;
    return health->raft_state == HIVE_RAFT_CANDIDATE &&
           (count > 0 ? hive_health_is_pre_vote(health, count - 1)
                      : health->reason_code == HIVE_REASON_ELECTION_TIMEOUT);
}

const char *hive_health_role(const struct hive_health *health)
{
    if (health->raft_state == HIVE_RAFT_LEARNER && strcmp(health->standing, "removed") == 0)
        return "REMOVED";
    return hive_health_is_pre_voting(health) ? HIVE_PRE_VOTE_NAME : hive_raft_state_names[health->raft_state];
}

const char *hive_health_why_no_leader(const struct hive_health *health)
{
    return strcmp(health->standing, "removed") == 0 ? "was removed from the cluster" : "knows no leader";
}

#define PID_BITS 22 /* see PID_MAX_LIMIT of Linux */

int64_t hive_health_process(const struct hive_health *health)
{
    return (int64_t)((health->started_at << PID_BITS) ^ (uint64_t)health->pid);
}

int64_t hive_health_age_ms(const struct hive_health *health, int64_t time_ms)
{
    if (time_ms == 0 || health->now_ms == 0)
        return -1;
    return health->now_ms > time_ms ? health->now_ms - time_ms : 0;
}

void hive_health_finish(struct hive_health *health)
{
    for (const struct hive_health_list *list = hive_health_lists; list->bytes; list++)
        free(*(void **)((char *)health + list->offset));
    *health = (struct hive_health){0};
}

void hive_health_copy(const struct hive_health *health, struct hive_health *copy)
{
    *copy = *health;
    for (const struct hive_health_list *list = hive_health_lists; list->bytes; list++) {
        void **items = (void **)((char *)copy + list->offset);
        size_t count = *(size_t *)((char *)copy + list->count);
        void *from = *items;
        *items = hive_calloc(count, list->bytes);
        if (count)
            memcpy(*items, from, count * list->bytes);
    }
}

void health_report_copy(const struct health_report *report, struct health_report *copy)
{
    *copy = *report;
    hive_health_copy(&report->health, &copy->health);
}

void health_report_changes(const struct health_report *before, const struct health_report *now,
                           struct hive_buffer *json)
{
    hive_buffer_append_text(json, "{");
    hive_json_append_fields(json, node_fields, before, now);
    hive_json_append_fields(json, mode_fields[now->health.mode], before, now);
    hive_buffer_append_text(json, "}");
}

void hive_health_changes(const struct hive_health *before, const struct hive_health *now,
                         struct hive_buffer *json)
{
    health_report_changes(before ? &(struct health_report){.health = *before} : NULL,
                          &(struct health_report){.health = *now}, json);
}

int health_report_merge(const cJSON *changes, struct health_report *report, struct hive_error *error)
{
    int result = read_report(changes, report, error);
    return result ? hive_error_prefix(error, result, "health") : 0;
}

int hive_health_merge(const cJSON *changes, struct hive_health *health, struct hive_error *error)
{
    struct health_report report = {.health = *health};
    int result = health_report_merge(changes, &report, error);
    *health = report.health;
    return result;
}
