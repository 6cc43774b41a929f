/* Reads recordings. A line can contain anything, since the file may be damaged: everything is checked before
 * it reaches the model. */
#include "recording/recording.h"

#include <cjson/cJSON.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/json.h"
#include "client/recording_lines.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "model/model.h"

#define DAY_MS      INT64_C(86400000)
#define TIME_MAX_MS 1e14

#define ACTION(member) HIVE_JSON_AT(struct action, member)

/* clang-format off */
const struct hive_json_field recording_action_fields[] = {
    {"action",     HIVE_JSON_CHOICE, ACTION(kind), .is_required = true, .names = action_names},
    {"node",       HIVE_JSON_TEXT,   ACTION(node)},
    {"other",      HIVE_JSON_TEXT,   ACTION(other)},
    {"pid",        HIVE_JSON_INT,    ACTION(process.pid)},
    {"started_at", HIVE_JSON_NUMBER, ACTION(process.started_at)},
    {0},
};
/* clang-format on */

/* ---- applying a line ---- */

static const struct health_report no_health;

const struct health_report *recording_last_health(const struct node *node)
{
    return node->has_health ? &node->report : &no_health;
}

/* The node that the line is about, which is added if it is new. */
static struct node *node_of(struct model *model, const struct recording_line *line, struct hive_error *error)
{
    model_add(model, HIVE_ROLE_QUEEN, line->node);
    struct node *node = model_node(model, line->node);
    if (!node)
        hive_error_set(error, -EINVAL, "\"node\" must be an address");
    return node;
}

static int apply_health(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                        struct hive_error *error)
{
    const cJSON *health_json;
    struct health_report report;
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
    health_report_copy(recording_last_health(node), &report);
    if (reader->is_trace) { /* it leaves out what is the same for all queens */
        cJSON *changes = cJSON_GetObjectItemCaseSensitive(json, "health");
        if (!cJSON_HasObjectItem(changes, "status"))
            cJSON_AddStringToObject(changes, "status", "READY");
        if (!cJSON_HasObjectItem(changes, "mode"))
            cJSON_AddStringToObject(changes, "mode", "QUEEN");
        if (strcmp(report.health.id, json_text(changes, "id")) != 0)
            report.health.transition_count = 0; /* its disk was wiped, so it is a new queen */
    }
    int result = health_report_merge(health_json, &report, error);
    if (result) {
        hive_health_finish(&report.health);
        return result;
    }
    if (reader->is_trace && !report.health.address[0])
        memcpy(report.health.address, node->address, sizeof report.health.address);
    model_take_health(&reader->model, node, &report, line->round_trip_us);
    return 0;
}

/* A single role change, from the simulator. */
static int apply_transition(struct recording_reader *reader, const struct recording_line *line,
                            const cJSON *json, struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (!node)
        return -EINVAL;
    struct health_report report;
    health_report_copy(recording_last_health(node), &report);
    if (report.health.transition_count >= HIVE_TRANSITIONS)
        memmove(report.health.transitions, report.health.transitions + 1,
                --report.health.transition_count * sizeof *report.health.transitions);
    report.health.transitions = hive_realloc(report.health.transitions, report.health.transition_count + 1,
                                             sizeof *report.health.transitions);
    struct hive_transition *transition = &report.health.transitions[report.health.transition_count++];
    *transition = line->transition;
    transition->time_ms = reader->model.unix_ms;
    report.health.ready = true;
    report.health.raft_state = transition->state;
    report.health.term = transition->term;
    memcpy(report.health.address, node->address, sizeof report.health.address);
    model_take_health(&reader->model, node, &report, 0);
    return 0;
}

static int apply_usage(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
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

static int apply_stopped(struct recording_reader *reader, const struct recording_line *line,
                         const cJSON *json, struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node)
        model_take_stopped(&reader->model, node, line->flag);
    return node ? 0 : -EINVAL;
}

static int apply_cluster_file(struct recording_reader *reader, const struct recording_line *line,
                              const cJSON *json, struct hive_error *error)
{
    (void)json, (void)error;
    model_take_cluster_file(&reader->model, &line->cluster_file);
    return 0;
}

static int apply_launcher(struct recording_reader *reader, const struct recording_line *line,
                          const cJSON *json, struct hive_error *error)
{
    (void)json, (void)error;
    model_take_launcher(&reader->model, line->flag);
    model_take_suspension(&reader->model, line->is_suspended);
    return 0;
}

static int apply_load(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    model_take_load(&reader->model, &line->load);
    return 0;
}

static int apply_node(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    model_add(&reader->model, line->role, line->node);
    return 0;
}

static int apply_action(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                        struct hive_error *error)
{
    struct action action = {0};
    if (hive_json_read(json, recording_action_fields, &action, error))
        return -EINVAL;
    if (line->phase == RECORDING_REQUESTED)
        model_take_action(&reader->model, &action);
    else if (line->phase == RECORDING_DONE)
        model_take_action_done(&reader->model, &action);
    else
        model_take_action_failed(&reader->model, &action, line->phase == RECORDING_UNKNOWN,
                                 line->text ? line->text : "");
    return 0;
}

static int apply_event(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    model_take_event(&reader->model, (enum event_level)line->level, "%s%s%s", line->node,
                     line->node[0] ? " " : "", line->text ? line->text : "");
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

static int apply_system(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                        struct hive_error *error)
{
    (void)json;
    return take_system(&reader->model, line->text ? line->text : "", error);
}

static int apply_name(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node && line->text)
        model_take_name(&reader->model, node, line->text);
    return node ? 0 : -EINVAL;
}

static int apply_note(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                      struct hive_error *error)
{
    (void)json, (void)error;
    (line->flag ? model_take_violation : model_take_note)(&reader->model, line->unix_ms, line->text);
    return 0;
}

static int apply_story(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json;
    struct node *node = node_of(&reader->model, line, error);
    if (node)
        model_take_story(&reader->model, node, line->events, line->event_count);
    return node ? 0 : -EINVAL;
}

/* The simulator can run some of its faults again, by their numbers. */
static int apply_fault(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    model_take_event(&reader->model, EVENT_WARNING, "fault %d: %s", line->fault,
                     line->text ? line->text : "");
    return 0;
}

static int apply_members(struct recording_reader *reader, const struct recording_line *line,
                         const cJSON *json, struct hive_error *error)
{
    (void)error;
    struct hive_buffer text = {0};
    const cJSON *member;
    cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(json, "members")) {
        hive_buffer_format(&text, "%s%s", text.size ? ", " : "", json_text(member, "address"));
    }
    model_take_event(&reader->model, EVENT_INFO, "%s uses the members %s", line->node,
                     text.size ? text.data : "(empty)");
    hive_buffer_finish(&text);
    return 0;
}

/* Another cluster follows. */
static int apply_reset(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)line, (void)json, (void)error;
    struct model empty = {
        .sys = reader->model.sys, .now_ms = reader->model.now_ms, .unix_ms = reader->model.unix_ms};
    model_finish(&reader->model);
    reader->model = empty;
    return 0;
}

static int apply_clock(struct recording_reader *reader, const struct recording_line *line, const cJSON *json,
                       struct hive_error *error)
{
    (void)json, (void)error;
    reader->model.unix_ms = line->unix_ms;
    reader->unix_offset_ms = line->unix_ms - reader->model.now_ms;
    return 0;
}

typedef int line_applier(struct recording_reader *reader, const struct recording_line *line,
                         const cJSON *json, struct hive_error *error);

/* clang-format off */
static line_applier *const appliers[RECORDING_TYPES] = {
    [RECORDING_HEALTH]       = apply_health,
    [RECORDING_STOPPED]      = apply_stopped,
    [RECORDING_CLUSTER_FILE] = apply_cluster_file,
    [RECORDING_LAUNCHER]     = apply_launcher,
    [RECORDING_NODE]         = apply_node,
    [RECORDING_ACTION]       = apply_action,
    [RECORDING_EVENT]        = apply_event,
    [RECORDING_NOTE]         = apply_note,
    [RECORDING_STORY]        = apply_story,
    [RECORDING_SYSTEM]       = apply_system,
    [RECORDING_NAME]         = apply_name,
    [RECORDING_LOAD]         = apply_load,
    [RECORDING_USAGE]        = apply_usage,
    [RECORDING_RESET]        = apply_reset,
    [RECORDING_CLOCK]        = apply_clock,
    [RECORDING_TRANSITION]   = apply_transition,
    [RECORDING_MEMBERS]      = apply_members,
    [RECORDING_FAULT]        = apply_fault,
    [RECORDING_END]          = apply_event,
};
/* clang-format on */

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
    const char *sys;
    int64_t version = 0, start_unix_ms = midnight_ms();
    bool has_every_answer = false;
    const char *format = json_text(json, "format");
    hive_json_int(json, "version", 0, INT32_MAX, &version, NULL);
    hive_json_int(json, "start_unix_ms", 0, INT64_MAX, &start_unix_ms, NULL);
    hive_json_bool(json, "every_answer", &has_every_answer, NULL);
    int result = 0;
    if (strcmp(json_text(json, "type"), "header") != 0 || strcmp(format, RECORDING_FORMAT) != 0) {
        result = hive_error_set(error, -EINVAL, "not a recording of hivetop or of the simulator");
    } else if (version > RECORDING_VERSION) {
        result = hive_error_set(error, -EINVAL,
                                "the recording has format version %lld; this hivetop supports version %d",
                                (long long)version, RECORDING_VERSION);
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
    int type = 0;
    const char *name = json_text(json, "type");
    recording_set_time(reader, at_ms);
    while (type < RECORDING_TYPES && strcmp(recording_layouts[type].name, name) != 0)
        type++;
    if (type == RECORDING_TYPES)
        return 0; /* of a newer version, or of recording/logs.h */
    struct recording_line line = {.level = EVENT_INFO};
    int result = hive_json_read(json, recording_layouts[type].fields, &line, error);
    if (!result)
        result = appliers[type](reader, &line, json, error);
    hive_json_finish(recording_layouts[type].fields, &line);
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
