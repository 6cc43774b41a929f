/* Enter means no, unless yes was selected. The action names the process that the node had when the dialog
 * was opened. */
#include "ui/dialog.h"

#include <stdbool.h>
#include <string.h>

#include "base/parse.h"
#include "model/action.h"
#include "model/crowding.h"
#include "model/model.h"
#include "model/summary.h"
#include "terminal/keyboard.h"
#include "ui/tasks.h"

bool dialog_is_possible(struct ui *ui, const struct model *model, const struct node *node,
                        enum action_kind kind)
{
    if (ui->no_actions)
        ui_set_status(ui, model, EVENT_WARNING, "%s", ui->no_actions);
    else if (!node)
        ui_set_status(ui, model, EVENT_WARNING, "there is no node to %s", action_names[kind]);
    else if (!node->is_supervised)
        ui_set_status(ui, model, EVENT_WARNING, "%s was not started by the launcher", node->name);
    else if (node->process.pid <= 0 && kind != ACTION_RESTART)
        ui_set_status(ui, model, EVENT_WARNING, "%s is not running; press R to start it", node->name);
    else
        return true;
    return false;
}

static bool must_type_name(const struct model *model, const struct action *action)
{
    return action->kind != ACTION_RESTART && quorum_is_lost_by(model, action);
}

void dialog_ask(struct ui *ui, const struct model *model)
{
    ui->is_yes_chosen = false;
    ui->needs_name = must_type_name(model, &ui->action);
    ui->input[0] = '\0';
    ui->mode = UI_DIALOG;
    ui->is_unseen = true;
}

static void open_transfer(struct ui *ui, const struct model *model, const struct node *node)
{
    struct summary summary;
    summary_of(model, &summary);
    if (!node || node->role != HIVE_ROLE_QUEEN || node->condition != CONDITION_UP || !node->health.id[0]) {
        ui_set_status(ui, model, EVENT_WARNING, "only a running %s can become leader; select one",
                      model_system(model)->member);
    } else if (!summary.leader) {
        ui_set_status(ui, model, EVENT_WARNING, "there is no leader that could hand over");
    } else if (node == summary.leader) {
        ui_set_status(ui, model, EVENT_WARNING, "%s is already the leader; select another %s", node->name,
                      model_system(model)->member);
    } else {
        ui->action = (struct action){.kind = ACTION_TRANSFER};
        snprintf(ui->action.node, sizeof ui->action.node, "%.*s", HIVE_NAME_BYTES - 1, node->name);
        snprintf(ui->action.member, sizeof ui->action.member, "%s", node->health.id);
        dialog_ask(ui, model);
    }
}

/* The launcher checks the process, too. This check reports the reason, and covers nodes that were not
 * running when the dialog was opened. */
static bool is_still_meant(struct ui *ui, const struct model *model, struct action *action)
{
    const struct node *node = model_node_named(model, action->node);
    if (action->kind == ACTION_RESTART && node && node->process.pid <= 0)
        action->process = node->process; /* it has ended by itself, and is still to be started */
    if ((!node && action->node[0] && !action_is_on_task(action) && action->kind != ACTION_PARTITION) ||
        (action_is_on_process(action) && (!node || node->process.pid != action->process.pid ||
                                          node->process.started_at != action->process.started_at))) {
        ui_set_status(ui, model, EVENT_WARNING, "the process of %s has ended meanwhile; nothing was done",
                      action->node);
        return false;
    }
    return true;
}

struct action *dialog_actions(struct ui *ui, size_t *count)
{
    bool has_parts = ui->action.is_on_several;
    *count = has_parts ? ui->part_count : 1;
    return has_parts ? ui->parts : &ui->action;
}

static unsigned confirm(struct ui *ui, const struct model *model)
{
    size_t count;
    struct action *action = &ui->action, *parts = dialog_actions(ui, &count);
    char object[3 * HIVE_NAME_BYTES];
    ui->mode = UI_TABLES;
    for (size_t i = 0; i < count; i++) {
        if (!is_still_meant(ui, model, &parts[i]))
            return REACTION_NONE;
    }
    action_object(action, object, sizeof object);
    ui_set_status(ui, model, EVENT_INFO, "%s %s", action_words[action->kind].doing, object);
    if (action->kind == ACTION_PARTITION) /* with the marks, X would cut one more link instead of healing */
        memset(ui->marked, 0, sizeof ui->marked);
    return REACTION_ACT;
}

/* Lists the nodes in `ui->action.node`, or reports that they do not fit. */
static bool name_nodes(struct ui *ui, const struct model *model, const struct node *const *nodes,
                       size_t count)
{
    size_t used = 0, bytes = sizeof ui->action.node;
    for (size_t i = 0; i < count && used < bytes; i++)
        used += (size_t)snprintf(ui->action.node + used, bytes - used, "%s%s", i ? "," : "", nodes[i]->name);
    if (used >= bytes)
        ui_set_status(ui, model, EVENT_WARNING, "the names of the marked nodes are too long for one step");
    return used < bytes;
}

/* Makes `ui->action` and its parts. False: the status says why not. */
static bool aim(struct ui *ui, const struct model *model, enum action_kind kind,
                const struct node *const *nodes, size_t count)
{
    if (count == 0)
        return false;
    ui->status[0] = '\0'; /* of nodes that were left out: the question names the others */
    for (size_t i = 0; i < count; i++) {
        ui->parts[i] = (struct action){.kind = kind, .process = nodes[i]->process};
        snprintf(ui->parts[i].node, sizeof ui->parts[i].node, "%.*s", HIVE_NAME_BYTES - 1, nodes[i]->name);
        memcpy(ui->parts[i].member, nodes[i]->address, sizeof ui->parts[i].member);
    }
    ui->part_count = count;
    ui->action = ui->parts[0];
    ui->action.is_on_several = count > 1;
    if (!ui->marked[0][0])
        ui_select(ui, nodes[0]);
    return count == 1 || name_nodes(ui, model, nodes, count);
}

static bool is_repair(const struct node *node, enum action_kind kind)
{
    return (kind == ACTION_RESTART && node->process.pid <= 0) ||
           (kind == ACTION_RESUME && node->condition == CONDITION_PAUSED);
}

unsigned dialog_open(struct ui *ui, const struct model *model, const struct node *node, enum action_kind kind)
{
    if (kind == ACTION_TRANSFER) {
        open_transfer(ui, model, node);
        return REACTION_NONE;
    }
    const struct node *nodes[UI_MARKS];
    size_t count = ui_marked(ui, model, nodes), possible = 0;
    bool does_harm = false;
    if (count == 0)
        nodes[count++] = node;
    for (size_t i = 0; i < count; i++) {
        if (dialog_is_possible(ui, model, nodes[i], kind)) {
            does_harm |= !is_repair(nodes[i], kind);
            nodes[possible++] = nodes[i];
        }
    }
    if (!aim(ui, model, kind, nodes, possible))
        return REACTION_NONE;
    if (!does_harm)
        return confirm(ui, model);
    dialog_ask(ui, model);
    return REACTION_NONE;
}

void dialog_open_task(struct ui *ui, const struct model *model, enum action_kind kind)
{
    const struct task *task = tasks_find_selected(ui->tasks);
    if (!task) {
        ui_set_status(ui, model, EVENT_WARNING, "there is no task to %s",
                      kind == ACTION_STOP_TASK ? "stop" : "restart");
    } else if (task->service && task_is_finished(task->state)) {
        ui_set_status(ui, model, EVENT_WARNING, "%s has ended, and only its service can start instances",
                      task->id);
    } else if (kind == ACTION_STOP_TASK && task_is_finished(task->state)) {
        ui_set_status(ui, model, EVENT_WARNING, "%s has already ended; press R to begin it again", task->id);
    } else if (kind == ACTION_RESTART_TASK && task->state == TASK_HELD) {
        ui_set_status(ui, model, EVENT_WARNING, "%s is from a backup; 'hive tasks release' begins it",
                      task->id);
    } else {
        ui->action = (struct action){.kind = kind,
                                     .is_service = task->state == TASK_SERVICE,
                                     .is_schedule = task->state == TASK_SCHEDULED};
        snprintf(ui->action.node, sizeof ui->action.node, "%s", task->id);
        task_label(task, ui->action.other);
        tasks_keep_selected(ui->tasks);
        dialog_ask(ui, model);
    }
}

void dialog_open_service(struct ui *ui, const struct model *model, enum action_kind kind)
{
    const struct task *task = tasks_find_selected(ui->tasks);
    if (task && task->service)
        task = task_list_find(&ui->tasks->list, task->service);
    if (!task || task->state != TASK_SERVICE) {
        ui_set_status(ui, model, EVENT_WARNING, "%s: select a service that runs", action_words[kind].verb);
        return;
    }
    ui->action = (struct action){.kind = kind, .old_replicas = task->replicas};
    snprintf(ui->action.node, sizeof ui->action.node, "%s", task->id);
    task_label(task, ui->action.other);
    tasks_keep_selected(ui->tasks);
    dialog_ask(ui, model);
    if (kind == ACTION_SCALE) {
        ui->mode = UI_INPUT;
        ui->purpose = UI_SCALE;
    }
}

void dialog_take_replicas(struct ui *ui, const struct model *model)
{
    int64_t replicas;
    if (hive_parse_int(ui->input, 0, HIVE_REPLICAS, &replicas)) {
        ui_set_status(ui, model, EVENT_WARNING, "\"%.20s\" is not a number from 0 to %d; nothing was scaled",
                      ui->input, HIVE_REPLICAS);
        return;
    }
    ui->action.replicas = (int)replicas;
    dialog_ask(ui, model);
}

void dialog_open_drain(struct ui *ui, const struct model *model)
{
    struct summary summary;
    const struct node *nodes[UI_MARKS];
    size_t count = ui_targets(ui, model, nodes), drones = 0;
    bool are_draining = true;
    summary_of(model, &summary);
    for (size_t i = 0; i < count; i++) {
        const struct hive_drone_health *drone = summary_drone(&summary, nodes[i]->address);
        if (nodes[i]->role != HIVE_ROLE_DRONE) {
            ui_set_status(ui, model, EVENT_WARNING, "only a drone can be drained; select one");
        } else if (!drone) {
            ui_set_status(ui, model, EVENT_WARNING, "%s is not registered with a leader", nodes[i]->name);
        } else {
            are_draining &= drone->is_draining;
            nodes[drones++] = nodes[i];
        }
    }
    if (aim(ui, model, are_draining ? ACTION_UNDRAIN : ACTION_DRAIN, nodes, drones))
        dialog_ask(ui, model);
}

void dialog_open_spread(struct ui *ui, const struct model *model)
{
    struct summary summary;
    summary_of(model, &summary);
    const struct task *service = ui->unfinished ? crowding_find(&summary, &ui->unfinished->list) : NULL;
    if (!service) {
        ui_set_status(ui, model, EVENT_INFO, "there is no service that a restart would spread");
        return;
    }
    ui->action = (struct action){.kind = ACTION_RESTART_TASK, .is_service = true};
    snprintf(ui->action.node, sizeof ui->action.node, "%s", service->id);
    task_label(service, ui->action.other);
    dialog_ask(ui, model);
}

static bool has_faults(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (diagnosis_has_faults(model, model->nodes[i]))
            return true;
    }
    return false;
}

/* If not, reports why. */
static bool can_change_links(struct ui *ui, const struct model *model, const struct node *const *nodes,
                             size_t count)
{
    if (ui->no_actions) {
        ui_set_status(ui, model, EVENT_WARNING, "%s", ui->no_actions);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (nodes[i]->has_health && !nodes[i]->health.can_fault) {
            ui_set_status(ui, model, EVENT_WARNING,
                          "links of %s cannot be cut: it was started without --enable-faults",
                          nodes[i]->name);
            return false;
        }
    }
    return true;
}

enum action_kind dialog_link_action(const struct ui *ui, const struct model *model)
{
    const struct node *ends[UI_MARKS];
    if (ui_marked(ui, model, ends) == 2)
        return quorum_is_cut(ends[0], ends[1]) ? ACTION_HEAL : ACTION_CUT;
    return has_faults(model) ? ACTION_HEAL : ACTION_NONE;
}

void dialog_open_link(struct ui *ui, const struct model *model)
{
    const struct node *ends[UI_MARKS];
    size_t count = ui_marked(ui, model, ends);
    enum action_kind kind = dialog_link_action(ui, model);
    if (!can_change_links(ui, model, ends, count == 2 ? count : 0))
        return;
    ui->action = (struct action){.kind = kind};
    if (!kind) {
        ui_set_status(ui, model, EVENT_WARNING,
                      "X cuts the link between two nodes: mark both with the space bar (%zu marked)", count);
        return;
    }
    if (count == 2) {
        snprintf(ui->action.node, sizeof ui->action.node, "%.*s", HIVE_NAME_BYTES - 1, ends[0]->name);
        snprintf(ui->action.other, sizeof ui->action.other, "%.*s", HIVE_NAME_BYTES - 1, ends[1]->name);
    }
    dialog_ask(ui, model);
}

void dialog_open_partition(struct ui *ui, const struct model *model)
{
    const struct node *side[UI_MARKS];
    size_t count = ui_targets(ui, model, side);
    if (count == 0 || !can_change_links(ui, model, side, count))
        return;
    ui->action = (struct action){.kind = ACTION_PARTITION};
    if (name_nodes(ui, model, side, count))
        dialog_ask(ui, model);
}

static unsigned cancel(struct ui *ui, const struct model *model)
{
    char object[3 * HIVE_NAME_BYTES];
    action_object(&ui->action, object, sizeof object);
    ui->mode = UI_TABLES;
    if (ui->action.kind == ACTION_HEAL && !ui->action.node[0])
        ui_set_status(ui, model, EVENT_INFO, "canceled: no link was changed");
    else
        ui_set_status(ui, model, EVENT_INFO, "canceled: %s was not changed", object);
    return REACTION_NONE;
}

/* If the majority would be lost, y alone must not be enough. After a wrong name, the question stays:
 * otherwise, the next attempt to type the name would be keys of the main screen. */
static unsigned name_key(struct ui *ui, const struct model *model, int key)
{
    if (key == KEYS_ENTER && strcmp(ui->input, ui->action.node) == 0)
        return confirm(ui, model);
    if (key == KEYS_ENTER && ui->input[0]) {
        ui_set_status(ui, model, EVENT_WARNING, "\"%s\" is not %s; Esc cancels", ui->input, ui->action.node);
        ui->input[0] = '\0';
        ui->behind = 0;
        return REACTION_NONE;
    }
    return key == KEYS_ENTER || key == KEYS_ESCAPE ? cancel(ui, model) : REACTION_NONE;
}

/* Other queens may have failed since the question was asked: then it is asked again, for the name. */
static unsigned accept_yes(struct ui *ui, const struct model *model)
{
    if (!must_type_name(model, &ui->action))
        return confirm(ui, model);
    dialog_ask(ui, model);
    return REACTION_NONE;
}

unsigned dialog_key(struct ui *ui, const struct model *model, int key)
{
    if (ui->needs_name)
        return name_key(ui, model, key);
    switch (key) {
    case 'y':
    case 'Y':
        return accept_yes(ui, model);
    case KEYS_LEFT:
    case KEYS_RIGHT:
    case KEYS_TAB:
        ui->is_yes_chosen = !ui->is_yes_chosen;
        return REACTION_NONE;
    case KEYS_ENTER:
        return ui->is_yes_chosen ? accept_yes(ui, model) : cancel(ui, model);
    default:
        return cancel(ui, model);
    }
}
