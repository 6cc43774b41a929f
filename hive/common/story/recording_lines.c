/* One table has all types of lines with their fields, for writers and readers. */
#include "story/recording_lines.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "reports/replication_events.h"

#define TIME_FIELD ",\"time_ms\":"

const char *const event_level_names[] = {"info", "good", "warning", "bad", NULL};

#define LINE(member)   HIVE_JSON_AT(struct recording_line, member)
#define LISTED(member) HIVE_JSON_AT(struct hive_cluster_file_node, member)

static const char *const phases[] = {"asked", "done", "failed", "unknown", NULL};

/* clang-format off */
static const struct hive_json_field health_fields[] = {
    {"node",          HIVE_JSON_TEXT,   LINE(node), .is_required = true},
    {"up",            HIVE_JSON_FLAG,   LINE(flag)},
    {"round_trip_us", HIVE_JSON_NUMBER, LINE(round_trip_us)},
    {"error",         HIVE_JSON_INT,    LINE(error_number), .min = -INT_MAX, .max = INT_MAX},
    {"text",          HIVE_JSON_STRING, LINE(text)},
    {0},
};

static const struct hive_json_field usage_fields[] = {
    {"node", HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {0},
};

static const struct hive_json_field stopped_fields[] = {
    {"node",    HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {"stopped", HIVE_JSON_FLAG, LINE(flag)},
    {0},
};

static const struct hive_json_field covered_fields[] = {
    {"node",    HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {"covered", HIVE_JSON_FLAG, LINE(flag)},
    {0},
};

static const struct hive_json_field launcher_fields[] = {
    {"up", HIVE_JSON_FLAG, LINE(flag)},
    {"suspended", HIVE_JSON_FLAG, LINE(is_suspended)},
    {0},
};

static const struct hive_json_field load_line_fields[] = {
    {"load", HIVE_JSON_OBJECT, LINE(load), .fields = load_fields},
    {0},
};

static const struct hive_json_field listed_fields[] = {
    {"name",        HIVE_JSON_TEXT,   LISTED(name), .is_required = true},
    {"role",        HIVE_JSON_CHOICE, LISTED(role), .is_required = true, .names = hive_role_names},
    {"state",       HIVE_JSON_CHOICE, LISTED(state), .is_required = true, .names = hive_node_state_names},
    {"address",     HIVE_JSON_TEXT,   LISTED(address), .is_required = true},
    {"peer_port",   HIVE_JSON_INT,    LISTED(peer_port)},
    {"pid",         HIVE_JSON_INT,    LISTED(process.pid)},
    {"started_at",  HIVE_JSON_NUMBER, LISTED(process.started_at)},
    {"exit_status", HIVE_JSON_INT,    LISTED(exit_status)},
    {"changed_at_ms", HIVE_JSON_NUMBER, LISTED(changed_at_ms)},
    {0},
};

static const struct hive_json_field cluster_file_fields[] = {
    {"cluster", HIVE_JSON_TEXT, LINE(cluster_file.name)},
    {"keep",    HIVE_JSON_FLAG, LINE(cluster_file.keep)},
    {"slow",    HIVE_JSON_INT,  LINE(cluster_file.slow)},
    {"nodes",   HIVE_JSON_LIST,
     HIVE_JSON_LIST_AT(struct recording_line, cluster_file.nodes, cluster_file.node_count),
     .is_required = true, .fields = listed_fields},
    {"events",  HIVE_JSON_LIST,
     HIVE_JSON_LIST_AT(struct recording_line, cluster_file.events, cluster_file.event_count),
     .fields = hive_event_fields, .present = offsetof(struct recording_line, cluster_file.has_events)},
    {0},
};

static const struct hive_json_field story_fields[] = {
    {"node",   HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {"events", HIVE_JSON_LIST,
     HIVE_JSON_LIST_AT(struct recording_line, events, event_count), .is_required = true,
     .fields = event_all_fields},
    {0},
};

static const struct hive_json_field decisions_fields[] = {
    {"node",      HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {"decisions", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct recording_line, decisions, decision_count),
     .is_required = true, .fields = decision_fields},
    {0},
};

static const struct hive_json_field task_name_fields[] = {
    {"task", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct task_name, number), .is_required = true},
    {"name", HIVE_JSON_TEXT,   HIVE_JSON_AT(struct task_name, name), .is_required = true},
    {0},
};

static const struct hive_json_field task_names_fields[] = {
    {"tasks", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct recording_line, task_names, task_name_count),
     .is_required = true, .fields = task_name_fields},
    {0},
};

static const struct hive_json_field node_fields[] = {
    {"node", HIVE_JSON_TEXT,   LINE(node), .is_required = true},
    {"role", HIVE_JSON_CHOICE, LINE(role), .is_required = true, .names = hive_role_names},
    {0},
};

static const struct hive_json_field action_fields[] = {
    {"phase", HIVE_JSON_CHOICE, LINE(phase), .is_required = true, .names = phases},
    {"text",  HIVE_JSON_STRING, LINE(text)},
    {0},
};

static const struct hive_json_field event_fields[] = {
    {"node",  HIVE_JSON_TEXT,   LINE(node)},
    {"level", HIVE_JSON_CHOICE, LINE(level), .names = event_level_names},
    {"text",  HIVE_JSON_STRING, LINE(text)},
    {0},
};

static const struct hive_json_field fault_fields[] = {
    {"fault", HIVE_JSON_INT,    LINE(fault), .is_required = true},
    {"text",  HIVE_JSON_STRING, LINE(text)},
    {0},
};

static const struct hive_json_field transition_fields[] = {
    {"node",   HIVE_JSON_TEXT,   LINE(node), .is_required = true},
    {"state",  HIVE_JSON_CHOICE, LINE(transition.state), .is_required = true, .names = hive_raft_state_names},
    {"term",   HIVE_JSON_NUMBER, LINE(transition.term)},
    {"reason", HIVE_JSON_TEXT,   LINE(transition.reason)},
    {0},
};

static const struct hive_json_field clock_fields[] = {
    {"unix_ms", HIVE_JSON_NUMBER, LINE(unix_ms), .is_required = true},
    {0},
};

static const struct hive_json_field note_fields[] = {
    {"unix_ms", HIVE_JSON_NUMBER, LINE(unix_ms), .is_required = true},
    {"text",    HIVE_JSON_STRING, LINE(text), .is_required = true},
    {"violation", HIVE_JSON_FLAG, LINE(flag)},
    {0},
};

static const struct hive_json_field no_fields[] = {{0}};

const struct recording_layout recording_layouts[RECORDING_TYPES] = {
    [RECORDING_HEALTH]       = {"health",     health_fields},
    [RECORDING_STOPPED]      = {"stopped",    stopped_fields},
    [RECORDING_CLUSTER_FILE] = {"ledger",     cluster_file_fields},
    [RECORDING_LAUNCHER]     = {"launcher",   launcher_fields},
    [RECORDING_NODE]         = {"node",       node_fields},
    [RECORDING_ACTION]       = {"action",     action_fields},
    [RECORDING_NEWER_ACTION] = {"action2",    action_fields},
    [RECORDING_EVENT]        = {"event",      event_fields},
    [RECORDING_NOTE]         = {"note",       note_fields},
    [RECORDING_STORY]        = {"story",      story_fields},
    [RECORDING_SYSTEM]       = {"system",     event_fields},
    [RECORDING_NAME]         = {"name",       event_fields},
    [RECORDING_LOAD]         = {"load",       load_line_fields},
    [RECORDING_USAGE]        = {"usage",      usage_fields},
    [RECORDING_RESET]        = {"reset",      no_fields},
    [RECORDING_CLOCK]        = {"clock",      clock_fields},
    [RECORDING_DECISIONS]    = {"decisions",  decisions_fields},
    [RECORDING_TASK_NAMES]   = {"task_names", task_names_fields},
    [RECORDING_COVERED]      = {"covered_delay", covered_fields},
    [RECORDING_TRANSITION]   = {"transition", transition_fields},
    [RECORDING_MEMBERS]      = {"members",    event_fields},
    [RECORDING_FAULT]        = {"fault",      fault_fields},
    [RECORDING_END]          = {"end",        event_fields},
};
/* clang-format on */

void recording_append_header(struct hive_buffer *lines, const char *program, int64_t start_unix_ms)
{
    hive_buffer_format(lines,
                       "{\"type\":\"header\",\"format\":\"%s\",\"version\":%d,\"by\":\"%s %s\","
                       "\"start_unix_ms\":%" PRId64 ",\"every_answer\":true}\n",
                       RECORDING_FORMAT, RECORDING_VERSION, program, HIVE_VERSION, start_unix_ms);
}

static void begin_line(struct hive_buffer *lines, const char *type, int64_t time_ms)
{
    hive_buffer_format(lines, "{\"type\":\"%s\"" TIME_FIELD "%" PRId64, type, time_ms);
}

void recording_append(struct hive_buffer *lines, enum recording_type type, int64_t time_ms,
                      const struct recording_line *line)
{
    static const struct recording_line empty;
    begin_line(lines, recording_layouts[type].name, time_ms);
    hive_json_append_fields(lines, recording_layouts[type].fields, &empty, line);
    if (line->details)
        hive_json_append_fields(lines, line->detail_fields, NULL, line->details);
    if (line->usage)
        hive_usage_append(lines, line->usage);
    if (line->health) {
        hive_buffer_append_text(lines, ",\"health\":");
        health_report_changes(line->last_health, line->health, lines);
    }
    hive_buffer_append_text(lines, "}\n");
}

void recording_insert(struct hive_buffer *lines, enum recording_type type, int64_t time_ms,
                      const struct recording_line *line)
{
    const char *next = strchr(lines->data, '\n') + 1; /* the header has no time */
    while (*next && strtoll(strchr(next, ',') + strlen(TIME_FIELD), NULL, 10) <= time_ms)
        next = strchr(next, '\n') + 1;
    char *later = hive_strdup(next);
    lines->size = (size_t)(next - lines->data);
    recording_append(lines, type, time_ms, line);
    hive_buffer_append_text(lines, later);
    free(later);
}

void recording_append_log(struct hive_buffer *lines, int64_t time_ms, const char *file, const char *text,
                          size_t bytes)
{
    begin_line(lines, "log", time_ms);
    json_append_text(lines, "file", file);
    hive_buffer_append_text(lines, ",\"text\":");
    hive_json_append_string(lines, text, bytes);
    hive_buffer_append_text(lines, "}\n");
}
