/* One table has all types of lines, with the functions that write and read them. A line can contain
 * anything, since the file may be damaged: everything is checked before it reaches the model. */
#include "recording/recording.h"

#include <cjson/cJSON.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/health_changes.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "model/model.h"
#include "recording/logs.h"

#define VERSION         1
#define CLOCK_JITTER_MS 1 /* the two clocks are not read at the same moment */
#define DAY_MS          INT64_C(86400000)
#define TIME_MAX_MS     1e14

/* ---- the fields of a line ---- */

/* The fields of all types of lines. */
struct line {
    char node[HIVE_ADDRESS_BYTES];
    bool flag;
    int64_t round_trip_us;
    int error_number;
    enum hive_role role;
    enum event_level level;
    int fault;
    char *text;
    enum { REQUESTED, DONE, FAILED, UNKNOWN } phase;
    struct action action;
    struct load_figures load;
    struct hive_cluster_file cluster_file;
    struct hive_transition transition;
    struct hive_event *events;
    size_t event_count;
    int64_t unix_ms;
};

#define LINE(member)   HIVE_JSON_AT(struct line, member)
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

static const struct hive_json_field launcher_fields[] = {
    {"up", HIVE_JSON_FLAG, LINE(flag)},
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
    {"nodes",   HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct line, cluster_file.nodes, cluster_file.node_count),
     .is_required = true, .fields = listed_fields},
    {"events",  HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct line, cluster_file.events, cluster_file.event_count),
     .fields = hive_event_fields, .present = offsetof(struct line, cluster_file.has_events)},
    {0},
};

static const struct hive_json_field story_fields[] = {
    {"node",   HIVE_JSON_TEXT, LINE(node), .is_required = true},
    {"events", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct line, events, event_count), .is_required = true,
     .fields = hive_event_fields},
    {0},
};

static const struct hive_json_field node_fields[] = {
    {"node", HIVE_JSON_TEXT,   LINE(node), .is_required = true},
    {"role", HIVE_JSON_CHOICE, LINE(role), .is_required = true, .names = hive_role_names},
    {0},
};

static const struct hive_json_field action_fields[] = {
    {"phase",      HIVE_JSON_CHOICE, LINE(phase), .is_required = true, .names = phases},
    {"action",     HIVE_JSON_CHOICE, LINE(action.kind), .is_required = true, .names = action_names},
    {"node",       HIVE_JSON_TEXT,   LINE(action.node)},
    {"other",      HIVE_JSON_TEXT,   LINE(action.other)},
    {"pid",        HIVE_JSON_INT,    LINE(action.process.pid)},
    {"started_at", HIVE_JSON_NUMBER, LINE(action.process.started_at)},
    {"text",       HIVE_JSON_STRING, LINE(text)},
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
    {0},
};

static const struct hive_json_field no_fields[] = {{0}};
/* clang-format on */

/* ---- applying a line ---- */

static const struct hive_health no_health;

static const struct hive_health *last_health(const struct node *node)
{
    return node->has_health ? &node->health : &no_health;
}

/* The node that the line is about, which is added if it is new. */
static struct node *node_of(struct model *model, const struct line *line, struct hive_error *error)
{
    model_add(model, HIVE_ROLE_QUEEN, line->node);
    struct node *node = model_node(model, line->node);
    if (!node)
        hive_error_set(error, -EINVAL, "\"node\" must be an address");
    return node;
}

static int apply_health(struct recording_reader *reader, const struct line *line, const cJSON *json,
                        struct hive_error *error)
{
    const cJSON *health_json;
    struct hive_health health;
    struct node *node = node_of(&reader->model, line, error);
    if (!node)
        return -EINVAL;
    if (!line->flag) {
        model_take_failure(&reader->model, node, line->error_number ? line->error_number : -ECONNREFUSED,
                           line->text ? line->text : "refused");
        return 0;
    }
    if (hive_json_object(json, "health", &health_json, error))
        return -EINVAL;
    hive_health_copy(last_health(node), &health);
    if (reader->is_trace) { /* it leaves out what is the same for all queens */
        const char *id = "";
        cJSON *changes = cJSON_GetObjectItemCaseSensitive(json, "health");
        if (!cJSON_HasObjectItem(changes, "status"))
            cJSON_AddStringToObject(changes, "status", "READY");
        if (!cJSON_HasObjectItem(changes, "mode"))
            cJSON_AddStringToObject(changes, "mode", "QUEEN");
        hive_json_string(changes, "id", &id, NULL);
        if (strcmp(health.id, id) != 0)
            health.transition_count = 0; /* its disk was wiped, so it is a new queen */
    }
    int result = hive_health_merge(health_json, &health, error);
    if (result) {
        hive_health_finish(&health);
        return result;
    }
    if (reader->is_trace && !health.address[0])
        memcpy(health.address, node->address, sizeof health.address);
    model_take_health(&reader->model, node, &health, line->round_trip_us);
    return 0;
}

/* A single role change, from the simulator. */
static int apply_transition(struct recording_reader *reader, const struct line *line, const cJSON *json,
                            struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (!node)
        return -EINVAL;
    struct hive_health health;
    hive_health_copy(last_health(node), &health);
    if (health.transition_count >= HIVE_TRANSITIONS)
        memmove(health.transitions, health.transitions + 1,
                --health.transition_count * sizeof *health.transitions);
    health.transitions =
        hive_realloc(health.transitions, health.transition_count + 1, sizeof *health.transitions);
    struct hive_transition *transition = &health.transitions[health.transition_count++];
    *transition = line->transition;
    transition->time_ms = reader->model.unix_ms;
    health.ready = true;
    health.raft_state = transition->state;
    health.term = transition->term;
    memcpy(health.address, node->address, sizeof health.address);
    model_take_health(&reader->model, node, &health, 0);
    return 0;
}

static int apply_usage(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    struct hive_usage usage;
    struct node *node = node_of(&reader->model, line, error);
    if (!node)
        return -EINVAL;
    if (!hive_usage_read(hive_json_find(json, "usage"), &usage))
        return hive_error_set(error, -EINVAL, "\"usage\" must be as in /healthz");
    model_take_usage(&reader->model, node, &usage);
    return 0;
}

static int apply_stopped(struct recording_reader *reader, const struct line *line, const cJSON *json,
                         struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node)
        model_take_stopped(&reader->model, node, line->flag);
    return node ? 0 : -EINVAL;
}

static int apply_cluster_file(struct recording_reader *reader, const struct line *line, const cJSON *json,
                              struct hive_error *error)
{
    (void)json, (void)error;
    model_take_cluster_file(&reader->model, &line->cluster_file);
    return 0;
}

static int apply_launcher(struct recording_reader *reader, const struct line *line, const cJSON *json,
                          struct hive_error *error)
{
    (void)json, (void)error;
    model_take_launcher(&reader->model, line->flag);
    return 0;
}

static int apply_load(struct recording_reader *reader, const struct line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    model_take_load(&reader->model, &line->load);
    return 0;
}

static int apply_node(struct recording_reader *reader, const struct line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    model_add(&reader->model, line->role, line->node);
    return 0;
}

static int apply_action(struct recording_reader *reader, const struct line *line, const cJSON *json,
                        struct hive_error *error)
{
    (void)json, (void)error;
    if (line->phase == REQUESTED)
        model_take_action(&reader->model, &line->action);
    else if (line->phase == DONE)
        model_take_action_done(&reader->model, &line->action);
    else
        model_take_action_failed(&reader->model, &line->action, line->phase == UNKNOWN,
                                 line->text ? line->text : "");
    return 0;
}

static int apply_event(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    model_take_event(&reader->model, line->level, "%s%s%s", line->node, line->node[0] ? " " : "",
                     line->text ? line->text : "");
    return 0;
}

static int take_system(struct model *model, const char *name, struct hive_error *error)
{
    const struct hive_system *sys = hive_system_find(name);
    if (!sys)
        return hive_error_set(error, -EINVAL, "this hivetop does not know the system \"%.40s\"", name);
    model_take_system(model, sys);
    return 0;
}

static int apply_system(struct recording_reader *reader, const struct line *line, const cJSON *json,
                        struct hive_error *error)
{
    (void)json;
    return take_system(&reader->model, line->text ? line->text : "", error);
}

static int apply_name(struct recording_reader *reader, const struct line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node && line->text)
        model_take_name(&reader->model, node, line->text);
    return node ? 0 : -EINVAL;
}

static int apply_note(struct recording_reader *reader, const struct line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    model_take_note(&reader->model, line->unix_ms, line->text);
    return 0;
}

static int apply_story(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node)
        model_take_story(&reader->model, node, line->events, line->event_count);
    return node ? 0 : -EINVAL;
}

/* The simulator can run some of its faults again, by their numbers. */
static int apply_fault(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    model_take_event(&reader->model, EVENT_WARNING, "fault %d: %s", line->fault,
                     line->text ? line->text : "");
    return 0;
}

static int apply_members(struct recording_reader *reader, const struct line *line, const cJSON *json,
                         struct hive_error *error)
{
    (void)error;
    struct hive_buffer text = {0};
    const cJSON *member;
    cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(json, "members")) {
        const char *address = "";
        hive_json_string(member, "address", &address, NULL);
        hive_buffer_format(&text, "%s%s", text.size ? ", " : "", address);
    }
    model_take_event(&reader->model, EVENT_INFO, "%s uses the members %s", line->node,
                     text.size ? text.data : "(empty)");
    hive_buffer_finish(&text);
    return 0;
}

/* Another cluster follows. */
static int apply_reset(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)line, (void)json, (void)error;
    struct model empty = {
        .sys = reader->model.sys, .now_ms = reader->model.now_ms, .unix_ms = reader->model.unix_ms};
    model_finish(&reader->model);
    reader->model = empty;
    return 0;
}

static int apply_clock(struct recording_reader *reader, const struct line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    reader->model.unix_ms = line->unix_ms;
    reader->unix_offset_ms = line->unix_ms - reader->model.now_ms;
    return 0;
}

/* ---- the types of lines ---- */

enum { LINE_RESET = UPDATE_KINDS, LINE_CLOCK, LINE_TRANSITION, LINE_MEMBERS, LINE_FAULT, LINE_END, LINES };

/* clang-format off */
static const struct line_type {
    const char *name;
    const struct hive_json_field *fields;
    int (*apply)(struct recording_reader *reader, const struct line *line, const cJSON *json,
                 struct hive_error *error);
} types[LINES] = {
    [UPDATE_HEALTH]         = {"health",     health_fields,       apply_health},
    [UPDATE_FAILURE]        = {"health",     health_fields,       apply_health},
    [UPDATE_STOPPED]        = {"stopped",    stopped_fields,      apply_stopped},
    [UPDATE_CLUSTER_FILE]   = {"ledger",     cluster_file_fields, apply_cluster_file},
    [UPDATE_LAUNCHER]       = {"launcher",   launcher_fields,     apply_launcher},
    [UPDATE_NODE]           = {"node",       node_fields,         apply_node},
    [UPDATE_ACTION]         = {"action",     action_fields,       apply_action},
    [UPDATE_ACTION_DONE]    = {"action",     action_fields,       apply_action},
    [UPDATE_ACTION_FAILED]  = {"action",     action_fields,       apply_action},
    [UPDATE_ACTION_UNKNOWN] = {"action",     action_fields,       apply_action},
    [UPDATE_EVENT]          = {"event",      event_fields,        apply_event},
    [UPDATE_NOTE]           = {"note",       note_fields,         apply_note},
    [UPDATE_STORY]          = {"story",      story_fields,        apply_story},
    [UPDATE_SYSTEM]         = {"system",     event_fields,        apply_system},
    [UPDATE_NAME]           = {"name",       event_fields,        apply_name},
    [UPDATE_LOAD]           = {"load",       load_line_fields,    apply_load},
    [UPDATE_USAGE]          = {"usage",      usage_fields,        apply_usage},
    /* Written between the updates. */
    [LINE_RESET]            = {"reset",      no_fields,           apply_reset},
    [LINE_CLOCK]            = {"clock",      clock_fields,        apply_clock},
    /* Written by the simulator. */
    [LINE_TRANSITION]       = {"transition", transition_fields,   apply_transition},
    [LINE_MEMBERS]          = {"members",    event_fields,        apply_members},
    [LINE_FAULT]            = {"fault",      fault_fields,        apply_fault},
    [LINE_END]              = {"end",        event_fields,        apply_event},
};
/* clang-format on */

/* ---- writing ---- */

/* Appends a line without its end. Fields are left out if they are 0. */
static void begin_line(struct recording_writer *writer, const struct model *model, int type,
                       const struct line *line)
{
    static const struct line empty;
    hive_buffer_format(&writer->lines, "{\"type\":\"%s\",\"time_ms\":%" PRId64, types[type].name,
                       model->now_ms - writer->start_ms);
    hive_json_append_fields(&writer->lines, types[type].fields, &empty, line);
}

static void end_line(struct recording_writer *writer)
{
    hive_buffer_append_text(&writer->lines, "}\n");
}

void recording_start(struct recording_writer *writer, const struct model *model)
{
    writer->start_ms = model->now_ms;
    writer->unix_offset_ms = model->unix_ms - model->now_ms;
}

void recording_write(struct recording_writer *writer, const struct model *model, const struct update *update)
{
    int64_t offset_ms = model->unix_ms - model->now_ms, drift_ms = offset_ms - writer->unix_offset_ms;
    if (drift_ms > CLOCK_JITTER_MS || drift_ms < -CLOCK_JITTER_MS) {
        begin_line(writer, model, LINE_CLOCK, &(struct line){.unix_ms = model->unix_ms});
        end_line(writer);
        writer->unix_offset_ms = offset_ms;
    }
    /* The line owns nothing. */
    struct line line = {.flag = update->flag || update->health,
                        .round_trip_us = update->round_trip_us,
                        .error_number = update->error_number,
                        .role = update->role,
                        .level = update->level,
                        .unix_ms = update->unix_ms,
                        .phase = update->action ? (int)(update->kind - UPDATE_ACTION) : 0};
    memcpy(&line.text, &update->text, sizeof line.text);
    if (update->node || update->kind == UPDATE_NODE)
        snprintf(line.node, sizeof line.node, "%s", update->node ? update->node->address : update->text);
    if (update->action)
        line.action = *update->action;
    if (update->load)
        line.load = *update->load;
    if (update->cluster_file)
        line.cluster_file = *update->cluster_file;
    uint64_t taken = model_launcher_events_taken(model, &line.cluster_file);
    while (line.cluster_file.event_count > 0 && line.cluster_file.events[0].number <= taken) {
        line.cluster_file.events++; /* the model has it already */
        line.cluster_file.event_count--;
    }
    memcpy(&line.events, &update->events, sizeof line.events);
    line.event_count = update->event_count;
    begin_line(writer, model, (int)update->kind, &line);
    if (update->usage)
        hive_usage_append(&writer->lines, update->usage);
    if (update->health) {
        hive_buffer_append_text(&writer->lines, ",\"health\":");
        hive_health_changes(last_health(update->node), update->health, &writer->lines);
    }
    end_line(writer);
}

/* ---- reading ---- */

/* A simulated run begins at midnight, so that the time of day is the time since its beginning. */
static int64_t midnight_ms(void)
{
    time_t seconds = (time_t)(2 * DAY_MS / 1000);
    struct tm local;
    localtime_r(&seconds, &local);
    return 2 * DAY_MS - (local.tm_hour * 3600 + local.tm_min * 60 + local.tm_sec) * INT64_C(1000);
}

int recording_read_header(struct recording_reader *reader, const char *line, size_t bytes,
                          struct hive_error *error)
{
    cJSON *json = hive_json_parse_object(line, bytes, NULL);
    const char *type = "", *format = "", *sys;
    int64_t version = 0, start_unix_ms = midnight_ms();
    bool has_every_answer = false;
    hive_json_string(json, "type", &type, NULL);
    hive_json_string(json, "format", &format, NULL);
    hive_json_int(json, "version", 0, INT32_MAX, &version, NULL);
    hive_json_int(json, "start_unix_ms", 0, INT64_MAX, &start_unix_ms, NULL);
    hive_json_bool(json, "every_answer", &has_every_answer, NULL);
    int result = 0;
    if (strcmp(type, "header") != 0 || strcmp(format, "hive-trace") != 0) {
        result = hive_error_set(error, -EINVAL, "not a recording of hivetop or of the simulator");
    } else if (version > VERSION) {
        result = hive_error_set(error, -EINVAL,
                                "the recording has format version %lld; this hivetop supports version %d",
                                (long long)version, VERSION);
    } else {
        reader->start_ms = RECORDING_START_MS;
        reader->is_trace = !has_every_answer;
        reader->unix_offset_ms = start_unix_ms - reader->start_ms;
        recording_set_time(reader, reader->start_ms);
        if (hive_json_string(json, "system", &sys, NULL) == 0)
            result = take_system(&reader->model, sys, error);
    }
    cJSON_Delete(json);
    return result;
}

cJSON *recording_parse(const struct recording_reader *reader, const char *line, size_t bytes, int64_t *at_ms,
                       struct hive_error *error)
{
    cJSON *json = hive_json_parse_object(line, bytes, error);
    const cJSON *time_ms = json ? cJSON_GetObjectItemCaseSensitive(json, "time_ms") : NULL;
    if (!json)
        return NULL;
    if (!cJSON_IsNumber(time_ms) || time_ms->valuedouble < 0 || time_ms->valuedouble > TIME_MAX_MS) {
        hive_error_set(error, -EINVAL, "\"time_ms\" must be a time");
        cJSON_Delete(json);
        return NULL;
    }
    *at_ms = reader->start_ms + (int64_t)time_ms->valuedouble;
    return json;
}

int recording_apply(struct recording_reader *reader, const cJSON *json, int64_t at_ms,
                    struct hive_error *error)
{
    const char *name = "";
    int type = 0;
    hive_json_string(json, "type", &name, NULL);
    model_set_time(&reader->model, at_ms, at_ms + reader->unix_offset_ms);
    while (type < LINES && strcmp(types[type].name, name) != 0)
        type++;
    if (type == LINES)
        return 0; /* of a newer version, or of recording/logs.h */
    struct line line = {.level = EVENT_INFO};
    int result = hive_json_read(json, types[type].fields, &line, error);
    if (!result)
        result = types[type].apply(reader, &line, json, error);
    hive_json_finish(types[type].fields, &line);
    return result;
}

void recording_set_time(struct recording_reader *reader, int64_t at_ms)
{
    struct model *model = &reader->model;
    model_set_time(model, at_ms, at_ms + reader->unix_offset_ms);
    for (size_t i = 0; reader->is_trace && i < model->node_count; i++) {
        if (model->nodes[i]->has_health && model->nodes[i]->failures == 0)
            model->nodes[i]->answered_ms = at_ms;
    }
}

/* ---- recording to a file ---- */

/* How long to wait for the reader of a pipe, while recording and at the end; and what is kept for it. */
#define PIPE_WAIT_MS  10
#define LAST_WAIT_MS  5000
#define BACKLOG_BYTES ((size_t)64 * 1024 * 1024)

/* A full disk ends the recording, not the dashboard. The file can be played whatever ended it, without its
 * last half line. */
struct recorder {
    int file;
    /* Why the recording has ended; 0: it has not. */
    int error_number;
    char *path;
    struct recording_writer writer;
    struct log_copier logs;
};

/* Readable by the user alone, since a recording has all answers of the cluster. Devices and pipes are
 * allowed, except disks. What is in a file is kept: it may be the recording of a crash. */
static int open_file(const char *path, struct hive_error *error)
{
    struct stat status;
    bool exists = stat(path, &status) == 0;
    if (exists && (S_ISBLK(status.st_mode) || (S_ISREG(status.st_mode) && status.st_size > 0))) {
        int code = S_ISREG(status.st_mode) ? EEXIST : EINVAL;
        return hive_error_set(error, -code, "cannot record to %s: %s", path, strerror(code));
    }
    int file = hive_file_create(path, O_TRUNC, error);
    if (file < 0)
        return hive_error_prefix(error, file, "cannot record");
    flock(file, LOCK_SH | LOCK_NB);   /* a replay must not replace the file: see replay_add_note */
    fcntl(file, F_SETFL, O_NONBLOCK); /* the reader of a pipe must not stop the dashboard */
    return file;
}

static void write_header(struct recording_writer *writer, const struct model *model)
{
    hive_buffer_format(&writer->lines,
                       "{\"type\":\"header\",\"format\":\"hive-trace\",\"version\":%d,\"by\":\"hivetop %s\","
                       "\"start_unix_ms\":%" PRId64 ",\"every_answer\":true}\n",
                       VERSION, HIVE_VERSION, model->unix_ms);
}

/* Copies the launcher's events from the story. Those of an earlier launcher, whose numbers do not lead up to
 * the present ones, are left out. */
static void copy_launcher_events(const struct model *model, struct hive_cluster_file *file)
{
    size_t count = model->story.count, first = count;
    uint64_t highest = model->launcher_events_taken;
    file->events = hive_calloc(count + 1, sizeof *file->events);
    for (size_t i = count; i-- > 0 && highest > 0;) {
        const struct hive_event *event = &model->story.items[i];
        if (event->kind >= HIVE_EVENT_KILLED && event->kind <= HIVE_EVENT_CLIENT &&
            event->number <= highest) {
            file->events[--first] = *event;
            highest = event->number - 1;
        }
    }
    file->event_count = count - first;
    memmove(file->events, file->events + first, file->event_count * sizeof *file->events);
}

/* The nodes, without their answers, and what the launcher has done to them. */
static void write_nodes(struct recording_writer *writer, const struct model *model)
{
    struct hive_cluster_file file = {.keep = model->is_kept,
                                     .slow = model->slow,
                                     .has_events = model->has_launcher_events,
                                     .nodes = hive_calloc(model->node_count, sizeof *file.nodes)};
    begin_line(writer, model, LINE_RESET, &(struct line){0});
    end_line(writer);
    if (model->sys)
        recording_write(writer, model, &(struct update){.kind = UPDATE_SYSTEM, .text = model->sys->name});
    snprintf(file.name, sizeof file.name, "%s", model->cluster);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (!node->is_supervised)
            continue;
        struct hive_cluster_file_node *listed = &file.nodes[file.node_count++];
        listed->role = node->role;
        listed->peer_port = node->peer_port;
        listed->state = node->state;
        listed->process = node->process;
        listed->exit_status = node->exit_status;
        listed->changed_at_ms = node->changed_ms;
        snprintf(listed->name, sizeof listed->name, "%.*s", (int)sizeof listed->name - 1, node->name);
        snprintf(listed->address, sizeof listed->address, "%s", node->address);
    }
    copy_launcher_events(model, &file);
    /* As in a live model, this comes first, so that nothing is guessed that the launcher reports. */
    recording_write(writer, model, &(struct update){.kind = UPDATE_LAUNCHER, .flag = model->has_launcher});
    struct model empty = {.now_ms = model->now_ms, .unix_ms = model->unix_ms}; /* the reader has no events */
    if (model->cluster[0]) /* before the others, which it would remove */
        recording_write(writer, &empty, &(struct update){.kind = UPDATE_CLUSTER_FILE, .cluster_file = &file});
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        if (!node->is_supervised)
            recording_write(writer, model,
                            &(struct update){.kind = UPDATE_NODE, .role = node->role, .text = node->address});
        if (node->is_named)
            recording_write(writer, model,
                            &(struct update){.kind = UPDATE_NAME, .node = node, .text = node->name});
    }
    if (model->load.rate)
        recording_write(writer, model, &(struct update){.kind = UPDATE_LOAD, .load = &model->load});
    free(file.events);
    free(file.nodes);
}

/* The last answer as if it were the first one. */
static void write_answer(struct recording_writer *writer, const struct model *model, const struct node *node)
{
    struct node unknown = *node;
    unknown.has_health = false;
    if (node->has_health)
        recording_write(writer, model,
                        &(struct update){.kind = UPDATE_HEALTH,
                                         .node = &unknown,
                                         .health = &node->health,
                                         .round_trip_us = node->round_trip_us});
    if (node->usage.history.count)
        recording_write(writer, model,
                        &(struct update){.kind = UPDATE_USAGE, .node = node, .usage = &node->usage.last});
    for (int i = 0; i < node->failures && i < MODEL_SILENT_AFTER; i++)
        recording_write(writer, model,
                        &(struct update){.kind = UPDATE_FAILURE,
                                         .node = node,
                                         .error_number = node->error_number,
                                         .text = node->failure});
    if (node->is_stopped)
        recording_write(writer, model, &(struct update){.kind = UPDATE_STOPPED, .node = node, .flag = true});
}

/* The events that this queen has reported so far. */
static void write_story(struct recording_writer *writer, const struct model *model, const struct node *node)
{
    struct hive_event *events = hive_calloc(model->story.count + 1, sizeof *events);
    size_t count = 0;
    for (size_t i = 0; i < model->story.count; i++) {
        const struct hive_event *event = &model->story.items[i];
        if (event->kind < HIVE_EVENT_KILLED && strcmp(event->node, node->name) == 0)
            events[count++] = *event;
    }
    if (count)
        recording_write(
            writer, model,
            &(struct update){.kind = UPDATE_STORY, .node = node, .events = events, .event_count = count});
    free(events);
}

void recording_start_file(struct recording_writer *writer, const struct model *model)
{
    recording_start(writer, model);
    write_header(writer, model);
    write_nodes(writer, model);
    for (size_t i = 0; i < model->node_count; i++)
        write_answer(writer, model, model->nodes[i]);
    for (size_t i = 0; i < model->queen_count; i++)
        write_story(writer, model, model->nodes[i]);
}

struct recorder *recorder_open(const char *path, const struct model *model, struct hive_error *error)
{
    signal(SIGXFSZ, SIG_IGN); /* so that write fails at the limit, as on a full disk */
    int file = open_file(path, error);
    if (file < 0)
        return NULL;
    struct recorder *recorder = hive_calloc(1, sizeof *recorder);
    recorder->file = file;
    recorder->path = hive_strdup(path);
    recording_start_file(&recorder->writer, model);
    if (recorder_flush(recorder, error)) {
        recorder_close(recorder, NULL);
        return NULL;
    }
    return recorder;
}

void recorder_take(void *context, const struct model *model, const struct update *update)
{
    struct recorder *recorder = context;
    if (!recorder->error_number)
        recording_write(&recorder->writer, model, update);
}

void recorder_copy_log(struct recorder *recorder, const struct model *model, const char *path)
{
    struct recording_writer *writer = &recorder->writer;
    if (!recorder->error_number)
        log_copier_copy(&recorder->logs, path, model->now_ms - writer->start_ms, &writer->lines);
}

void recorder_restart(struct recorder *recorder, const struct model *model)
{
    if (!recorder->error_number)
        write_nodes(&recorder->writer, model);
}

bool recorder_has_lines(const struct recorder *recorder)
{
    return recorder->writer.lines.size > 0;
}

int recorder_check(const struct recorder *recorder, struct hive_error *error)
{
    int code = recorder->error_number;
    return code ? hive_error_set(error, -code, "recording stopped: %s (%s)", strerror(code), recorder->path)
                : 0;
}

static void fail(struct recorder *recorder, int error_number)
{
    close(recorder->file);
    recorder->error_number = error_number;
    hive_buffer_finish(&recorder->writer.lines);
}

/* Writes lines until a pipe has taken nothing for `wait_ms`. */
static void write_lines(struct recorder *recorder, int wait_ms)
{
    struct hive_buffer *lines = &recorder->writer.lines;
    struct pollfd room = {.fd = recorder->file, .events = POLLOUT};
    size_t done = 0;
    while (done < lines->size) {
        ssize_t bytes = write(recorder->file, lines->data + done, lines->size - done);
        if (bytes < 0 && errno != EAGAIN && errno != EINTR) {
            fail(recorder, errno);
            return;
        }
        if (bytes > 0)
            done += (size_t)bytes;
        else if (poll(&room, 1, wait_ms) == 0)
            break;
    }
    hive_buffer_consume(lines, done);
}

int recorder_flush(struct recorder *recorder, struct hive_error *error)
{
    if (!recorder_has_lines(recorder))
        return 0;
    write_lines(recorder, PIPE_WAIT_MS);
    if (recorder->writer.lines.size > BACKLOG_BYTES)
        fail(recorder, ENOBUFS);
    return recorder_check(recorder, error);
}

int recorder_close(struct recorder *recorder, struct hive_error *error)
{
    if (!recorder)
        return 0;
    if (recorder_has_lines(recorder))
        write_lines(recorder, LAST_WAIT_MS);
    if (recorder_has_lines(recorder))
        fail(recorder, ETIMEDOUT);
    if (!recorder->error_number && close(recorder->file))
        recorder->error_number = errno;
    int result = recorder_check(recorder, error);
    hive_buffer_finish(&recorder->writer.lines);
    log_copier_finish(&recorder->logs);
    free(recorder->path);
    free(recorder);
    return result;
}
