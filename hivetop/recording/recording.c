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
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "model/model.h"
#include "story/recording_lines.h"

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

static int apply_health(struct recording_reader *reader, struct node *node, const struct recording_line *line,
                        const cJSON *json, struct hive_error *error)
{
    const cJSON *health_json;
    struct health_report report;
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
static void apply_transition(struct model *model, struct node *node, const struct recording_line *line)
{
    struct health_report report;
    health_report_copy(recording_last_health(node), &report);
    if (report.health.transition_count >= HIVE_TRANSITIONS)
        memmove(report.health.transitions, report.health.transitions + 1,
                --report.health.transition_count * sizeof *report.health.transitions);
    report.health.transitions = hive_realloc(report.health.transitions, report.health.transition_count + 1,
                                             sizeof *report.health.transitions);
    struct hive_transition *transition = &report.health.transitions[report.health.transition_count++];
    *transition = line->transition;
    transition->time_ms = model->unix_ms;
    report.health.ready = true;
    report.health.raft_state = transition->state;
    report.health.term = transition->term;
    memcpy(report.health.address, node->address, sizeof report.health.address);
    model_take_health(model, node, &report, 0);
}

static int apply_usage(struct model *model, struct node *node, const cJSON *json, struct hive_error *error)
{
    struct hive_usage usage;
    if (!hive_usage_read(hive_json_find(json, "usage"), &usage))
        return hive_error_set(error, -EINVAL, "\"usage\" must be as in /healthz");
    model_take_usage(model, node, &usage);
    return 0;
}

/* Applies a line that is about one node. The node is added if it is new. */
static int apply_to_node(struct recording_reader *reader, enum recording_type type,
                         const struct recording_line *line, const cJSON *json, struct hive_error *error)
{
    struct model *model = &reader->model;
    model_add(model, HIVE_ROLE_QUEEN, line->node);
    struct node *node = model_node(model, line->node);
    if (!node)
        return hive_error_set(error, -EINVAL, "\"node\" must be an address");

    if (type == RECORDING_HEALTH)
        return apply_health(reader, node, line, json, error);
    if (type == RECORDING_USAGE)
        return apply_usage(model, node, json, error);
    if (type == RECORDING_TRANSITION)
        apply_transition(model, node, line);
    else if (type == RECORDING_STOPPED)
        model_take_stopped(model, node, line->flag);
    else if (type == RECORDING_COVERED)
        model_take_covered_delay(model, node, line->flag);
    else if (type == RECORDING_STORY)
        model_take_story(model, node, line->events, line->event_count);
    else if (type == RECORDING_DECISIONS)
        model_take_decisions(model, node, line->decisions, line->decision_count);
    else if (type == RECORDING_NAME && line->text)
        model_take_name(model, node, line->text);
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

static int take_system(struct model *model, const char *name, struct hive_error *error)
{
    const struct hive_system *sys = hive_system_find(name);
    if (!sys)
        return hive_error_set(error, -EINVAL, "this hivetop does not know the system \"%.40s\"", name);
    model_take_system(model, sys);
    return 0;
}

static void apply_members(struct model *model, const struct recording_line *line, const cJSON *json)
{
    struct hive_buffer text = {0};
    const cJSON *member;
    cJSON_ArrayForEach(member, cJSON_GetObjectItemCaseSensitive(json, "members")) {
        hive_buffer_format(&text, "%s%s", text.size ? ", " : "", json_text(member, "address"));
    }
    model_take_event(model, EVENT_INFO, "%s uses the members %s", line->node,
                     text.size ? text.data : "(empty)");
    hive_buffer_finish(&text);
}

/* Another cluster follows. */
static void apply_reset(struct model *model)
{
    struct model empty = {.sys = model->sys, .now_ms = model->now_ms, .unix_ms = model->unix_ms};
    model_finish(model);
    *model = empty;
}

/* Applies a line of this type to the reader's model. Returns 0, or -EINVAL and a message. */
static int apply_line(struct recording_reader *reader, enum recording_type type,
                      const struct recording_line *line, const cJSON *json, struct hive_error *error)
{
    struct model *model = &reader->model;
    const char *text = line->text ? line->text : "";
    switch (type) {
    case RECORDING_HEALTH:
    case RECORDING_USAGE:
    case RECORDING_TRANSITION:
    case RECORDING_STOPPED:
    case RECORDING_COVERED:
    case RECORDING_STORY:
    case RECORDING_DECISIONS:
    case RECORDING_NAME:
        return apply_to_node(reader, type, line, json, error);
    case RECORDING_ACTION:
    case RECORDING_NEWER_ACTION:
        return apply_action(reader, line, json, error);
    case RECORDING_SYSTEM:
        return take_system(model, text, error);
    case RECORDING_CLUSTER_FILE:
        model_take_cluster_file(model, &line->cluster_file);
        break;
    case RECORDING_LAUNCHER:
        model_take_launcher(model, line->flag);
        model_take_suspension(model, line->is_suspended);
        break;
    case RECORDING_TASK_NAMES:
        model_take_task_names(model, line->task_names, line->task_name_count);
        break;
    case RECORDING_LOAD:
        model_take_load(model, &line->load);
        break;
    case RECORDING_NODE:
        model_add(model, line->role, line->node);
        break;
    case RECORDING_EVENT:
    case RECORDING_END:
        model_take_event(model, (enum event_level)line->level, "%s%s%s", line->node, line->node[0] ? " " : "",
                         text);
        break;
    case RECORDING_NOTE:
        (line->flag ? model_take_violation : model_take_note)(model, line->unix_ms, line->text);
        break;
    case RECORDING_FAULT: /* the simulator can run some of its faults again, by their numbers */
        model_take_event(model, EVENT_WARNING, "fault %d: %s", line->fault, text);
        break;
    case RECORDING_MEMBERS:
        apply_members(model, line, json);
        break;
    case RECORDING_RESET:
        apply_reset(model);
        break;
    case RECORDING_CLOCK:
        model_set_time(model, model->now_ms, line->unix_ms);
        reader->unix_offset_ms = line->unix_ms - model->now_ms;
        break;
    case RECORDING_TYPES:
        break;
    }
    return 0;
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
    enum recording_type type = 0;
    const char *name = json_text(json, "type");
    recording_set_time(reader, at_ms);
    while (type < RECORDING_TYPES && strcmp(recording_layouts[type].name, name) != 0)
        type++;
    if (type == RECORDING_TYPES)
        return 0; /* of a newer version, or of recording/logs.h */
    struct recording_line line = {.level = EVENT_INFO};
    int result = hive_json_read(json, recording_layouts[type].fields, &line, error);
    if (!result)
        result = apply_line(reader, type, &line, json, error);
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
