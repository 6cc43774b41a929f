/* Turns the updates of a model, or the model as it is, into lines. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "recording/recording.h"
#include "reports/replication_events.h"
#include "story/recording_lines.h"

#define CLOCK_JITTER_MS 1 /* the two clocks are not read at the same moment */

/* clang-format off */
static const enum recording_type types[UPDATE_KINDS] = {
    [UPDATE_HEALTH]         = RECORDING_HEALTH,
    [UPDATE_FAILURE]        = RECORDING_HEALTH,
    [UPDATE_STOPPED]        = RECORDING_STOPPED,
    [UPDATE_CLUSTER_FILE]   = RECORDING_CLUSTER_FILE,
    [UPDATE_LAUNCHER]       = RECORDING_LAUNCHER,
    [UPDATE_NODE]           = RECORDING_NODE,
    [UPDATE_ACTION]         = RECORDING_ACTION,
    [UPDATE_ACTION_DONE]    = RECORDING_ACTION,
    [UPDATE_ACTION_FAILED]  = RECORDING_ACTION,
    [UPDATE_ACTION_UNKNOWN] = RECORDING_ACTION,
    [UPDATE_EVENT]          = RECORDING_EVENT,
    [UPDATE_NOTE]           = RECORDING_NOTE,
    [UPDATE_STORY]          = RECORDING_STORY,
    [UPDATE_SYSTEM]         = RECORDING_SYSTEM,
    [UPDATE_NAME]           = RECORDING_NAME,
    [UPDATE_LOAD]           = RECORDING_LOAD,
    [UPDATE_USAGE]          = RECORDING_USAGE,
    [UPDATE_DECISIONS]      = RECORDING_DECISIONS,
    [UPDATE_TASK_NAMES]     = RECORDING_TASK_NAMES,
    [UPDATE_COVERED]        = RECORDING_COVERED,
};
/* clang-format on */

static void append(struct recording_writer *writer, const struct model *model, enum recording_type type,
                   const struct recording_line *line)
{
    recording_append(&writer->lines, type, model->now_ms - writer->start_ms, line);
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
        append(writer, model, RECORDING_CLOCK, &(struct recording_line){.unix_ms = model->unix_ms});
        writer->unix_offset_ms = offset_ms;
    }
    struct recording_line line = {.flag = update->flag || update->health,
                                  .is_suspended = update->is_suspended,
                                  .round_trip_us = update->round_trip_us,
                                  .error_number = update->error_number,
                                  .role = update->role,
                                  .level = (int)update->level,
                                  .unix_ms = update->unix_ms,
                                  .text = update->text,
                                  .events = update->events,
                                  .event_count = update->event_count,
                                  .decisions = update->decisions,
                                  .decision_count = update->count,
                                  .task_names = update->task_names,
                                  .task_name_count = update->count,
                                  .health = update->health,
                                  .usage = update->usage,
                                  .details = update->action,
                                  .detail_fields = recording_action_fields};
    if (update->node || update->kind == UPDATE_NODE)
        snprintf(line.node, sizeof line.node, "%s", update->node ? update->node->address : update->text);
    if (update->action)
        line.phase = (enum recording_phase)(update->kind - UPDATE_ACTION);
    if (update->load)
        line.load = *update->load;
    if (update->cluster_file)
        line.cluster_file = *update->cluster_file;
    uint64_t taken = model_launcher_events_taken(model, &line.cluster_file);
    while (line.cluster_file.event_count > 0 && line.cluster_file.events[0].number <= taken) {
        line.cluster_file.events++; /* the model has it already */
        line.cluster_file.event_count--;
    }
    if (update->health)
        line.last_health = recording_last_health(update->node);
    bool is_newer_action = update->action && update->action->kind > ACTION_WRITE;
    append(writer, model, is_newer_action ? RECORDING_NEWER_ACTION : types[update->kind], &line);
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
        if (event_is_in(event->kind, EVENTS_OF_LAUNCHER) && event->number <= highest) {
            file->events[--first] = *event;
            highest = event->number - 1;
        }
    }
    file->event_count = count - first;
    memmove(file->events, file->events + first, file->event_count * sizeof *file->events);
}

void recording_write_nodes(struct recording_writer *writer, const struct model *model)
{
    struct hive_cluster_file file = {.keep = model->is_kept,
                                     .slow = model->slow,
                                     .has_events = model->has_launcher_events,
                                     .nodes = hive_calloc(model->node_count, sizeof *file.nodes)};
    append(writer, model, RECORDING_RESET, &(struct recording_line){0});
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
    const struct update launcher = {
        .kind = UPDATE_LAUNCHER, .flag = model->has_launcher, .is_suspended = model->is_launcher_suspended};
    recording_write(writer, model, &launcher);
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

/* Records the node's present state: its last answer in full, as if it were the first one, its usage, the
 * failed polls since, and whether it is stopped. */
static void write_answer(struct recording_writer *writer, const struct model *model, const struct node *node)
{
    struct node unknown = *node;
    unknown.has_health = false;
    if (node->has_health)
        recording_write(writer, model,
                        &(struct update){.kind = UPDATE_HEALTH,
                                         .node = &unknown,
                                         .health = &node->report,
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
    if (node->has_covered_delay)
        recording_write(writer, model, &(struct update){.kind = UPDATE_COVERED, .node = node, .flag = true});
}

/* Records the events that this queen has reported so far. */
static void write_story(struct recording_writer *writer, const struct model *model, const struct node *node)
{
    struct hive_event *events = hive_calloc(model->story.count + 1, sizeof *events);
    size_t count = 0;
    for (size_t i = 0; i < model->story.count; i++) {
        const struct hive_event *event = &model->story.items[i];
        bool is_of_queen =
            event_is_in(event->kind, EVENTS_OF_ELECTIONS | EVENTS_OF_REPLICATION | EVENTS_OF_VOTERS);
        if (is_of_queen && strcmp(event->node, node->name) == 0)
            events[count++] = *event;
    }
    if (count)
        recording_write(
            writer, model,
            &(struct update){.kind = UPDATE_STORY, .node = node, .events = events, .event_count = count});
    free(events);
}

/* Records the decisions as if one queen of their cluster had reported them all, and the names of tasks. */
static void write_programs(struct recording_writer *writer, const struct model *model)
{
    struct update decisions = {
        .kind = UPDATE_DECISIONS, .decisions = model->decisions.items, .count = model->decisions.count};
    for (size_t i = 0; i < model->queen_count && !decisions.node; i++) {
        if (model_decisions_taken(model, model->nodes[i]))
            decisions.node = model->nodes[i];
    }
    if (decisions.node)
        recording_write(writer, model, &decisions);
    if (model->task_name_count)
        recording_write(writer, model,
                        &(struct update){.kind = UPDATE_TASK_NAMES,
                                         .task_names = model->task_names,
                                         .count = model->task_name_count});
}

void recording_start_file(struct recording_writer *writer, const struct model *model)
{
    recording_start(writer, model);
    recording_append_header(&writer->lines, "hivetop", model->unix_ms);
    recording_write_nodes(writer, model);
    for (size_t i = 0; i < model->node_count; i++)
        write_answer(writer, model, model->nodes[i]);
    for (size_t i = 0; i < model->queen_count; i++)
        write_story(writer, model, model->nodes[i]);
    write_programs(writer, model);
}
