/* The handlers of the keys that change nodes and links. Each one finds the nodes that its action applies to,
 * or says why the action is impossible. An action names the process that the node had when the key was
 * pressed. */
#include "model/crowding.h"
#include "screens/screens.h"
#include "ui/task_poller.h"

bool actions_is_possible(const struct press *press, const struct node *node, enum action_kind kind)
{
    if (press->ui->rights.no_actions)
        press_reply(press, EVENT_WARNING, "%s", press->ui->rights.no_actions);
    else if (!node)
        press_reply(press, EVENT_WARNING, "there is no node to %s", action_names[kind]);
    else if (!node->is_supervised)
        press_reply(press, EVENT_WARNING, "%s was not started by the launcher", node->name);
    else if (node->process.pid <= 0 && kind != ACTION_RESTART)
        press_reply(press, EVENT_WARNING, "%s is not running; press R to start it", node->name);
    else
        return true;
    return false;
}

/* Writes the names of the nodes, separated by commas, into the requested action. If they do not fit, says so
 * in the status line and returns false. */
static bool name_nodes(const struct press *press, const struct node *const *nodes, size_t count)
{
    char *names = press->ui->request.action.node;
    size_t used = 0, bytes = HIVE_NAME_BYTES;
    for (size_t i = 0; i < count && used < bytes; i++)
        used += (size_t)snprintf(names + used, bytes - used, "%s%s", i ? "," : "", nodes[i]->name);
    if (used >= bytes)
        press_reply(press, EVENT_WARNING, "the names of the marked nodes are too long for one step");
    return used < bytes;
}

/* Prepares an action of this kind in `ui->request`, with one part for each node. Returns false if there are
 * no nodes, or if their names are too long, which the status line then says. */
static bool aim(const struct press *press, enum action_kind kind, const struct node *const *nodes,
                size_t count)
{
    struct request *request = &press->ui->request;
    if (count == 0)
        return false;
    press->ui->status.text[0] = '\0'; /* it was about skipped nodes; the question names the others */
    for (size_t i = 0; i < count; i++) {
        request->parts[i] = (struct action){.kind = kind, .process = nodes[i]->process};
        snprintf(request->parts[i].node, HIVE_NAME_BYTES, "%.*s", HIVE_NAME_BYTES - 1, nodes[i]->name);
        memcpy(request->parts[i].member, nodes[i]->address, HIVE_ADDRESS_BYTES);
    }
    request->part_count = count;
    request->action = request->parts[0];
    request->action.is_on_several = count > 1;
    if (!press->ui->selection.marked[0][0])
        ui_select(press->ui, nodes[0]);
    return count == 1 || name_nodes(press, nodes, count);
}

/* Returns true if the action only undoes a fault: it starts a node that is down, or resumes a paused node. */
static bool is_repair(const struct node *node, enum action_kind kind)
{
    return (kind == ACTION_RESTART && node_needs_start(node)) ||
           (kind == ACTION_RESUME && node->condition == CONDITION_PAUSED);
}

/* Carries out the requested repair without a question, since a repair does no harm. */
static unsigned repair(const struct press *press)
{
    unsigned reactions = question_confirm(press);
    if (reactions & REACTION_ACT)
        ui_return_to_leader(press->ui);
    return reactions;
}

unsigned actions_ask_about(const struct press *press, const struct node *node, enum action_kind kind)
{
    const struct node *nodes[UI_MARKS];
    size_t count = ui_marked(press->ui, press->model, nodes), possible = 0;
    bool does_harm = false;
    if (count == 0)
        nodes[count++] = node;
    for (size_t i = 0; i < count; i++) {
        if (actions_is_possible(press, nodes[i], kind)) {
            does_harm |= !is_repair(nodes[i], kind);
            nodes[possible++] = nodes[i];
        }
    }
    if (!aim(press, kind, nodes, possible))
        return REACTION_NONE;
    return does_harm ? question_ask(press) : repair(press);
}

unsigned actions_ask(const struct press *press)
{
    return actions_ask_about(press, ui_selected(press->ui, press->model), (enum action_kind)press->argument);
}

unsigned actions_ask_pause(const struct press *press)
{
    const struct node *nodes[UI_MARKS];
    size_t count = ui_targets(press->ui, press->model, nodes);
    bool is_any_paused = false;
    for (size_t i = 0; i < count; i++)
        is_any_paused |= nodes[i]->condition == CONDITION_PAUSED;
    return actions_ask_about(press, nodes[0], is_any_paused ? ACTION_RESUME : ACTION_PAUSE);
}

unsigned actions_ask_transfer(const struct press *press)
{
    /* A transfer has one target, so the marks are ignored. */
    const struct node *node = ui_selected(press->ui, press->model);
    const char *member = model_system(press->model)->member;
    struct action *action = &press->ui->request.action;
    const struct node *leader = summary_leader(press->model);
    if (!node || node->role != HIVE_ROLE_QUEEN || node->condition != CONDITION_UP || !node->health.id[0])
        return press_reply(press, EVENT_WARNING, "only a running %s can become leader; select one", member);
    if (!leader)
        return press_reply(press, EVENT_WARNING, "there is no leader that could hand over");
    if (node == leader)
        return press_reply(press, EVENT_WARNING, "%s is already the leader; select another %s", node->name,
                           member);
    *action = (struct action){.kind = ACTION_TRANSFER};
    snprintf(action->node, sizeof action->node, "%.*s", HIVE_NAME_BYTES - 1, node->name);
    snprintf(action->member, sizeof action->member, "%s", node->health.id);
    return question_ask(press);
}

/* Returns why the node cannot be timed out, or NULL if only the launcher and the queen can tell. */
static const char *find_time_out_obstacle(const struct node *node)
{
    if (node->role != HIVE_ROLE_QUEEN)
        return "it is a drone; select a queen";
    if (node->condition == CONDITION_PAUSED)
        return "it is paused; P resumes it";
    if (node_needs_start(node))
        return "it is down; R starts it";
    if (node->has_health && !node->health.can_fault)
        return "it was started without --enable-faults";
    if (node->condition == CONDITION_UP && node->health.raft_state == HIVE_RAFT_LEADER)
        return "it is the leader; select a follower";
    return NULL;
}

unsigned actions_ask_time_out(const struct press *press)
{
    const struct node *nodes[UI_MARKS];
    size_t count = ui_targets(press->ui, press->model, nodes), possible = 0;
    if (press->ui->rights.no_actions)
        return press_reply(press, EVENT_WARNING, "%s", press->ui->rights.no_actions);
    for (size_t i = 0; i < count; i++) {
        const char *obstacle = find_time_out_obstacle(nodes[i]);
        if (obstacle)
            press_reply(press, EVENT_WARNING, "%s cannot be timed out: %s", nodes[i]->name, obstacle);
        else
            nodes[possible++] = nodes[i];
    }
    if (!aim(press, ACTION_TIME_OUT, nodes, possible))
        return REACTION_NONE;
    /* One request has all queens, so that they time out at the same moment. */
    press->ui->request.action.is_on_several = false;
    press->ui->request.action.process = (struct hive_process){0};
    return question_ask(press);
}

unsigned actions_ask_drain(const struct press *press)
{
    struct summary summary;
    const struct node *nodes[UI_MARKS];
    size_t count = ui_targets(press->ui, press->model, nodes), drones = 0;
    bool are_draining = true;
    summary_of(press->model, &summary);
    for (size_t i = 0; i < count; i++) {
        const struct hive_drone_health *drone = summary_drone(&summary, nodes[i]->address);
        if (nodes[i]->role != HIVE_ROLE_DRONE) {
            press_reply(press, EVENT_WARNING, "only a drone can be drained; select one");
        } else if (!drone) {
            press_reply(press, EVENT_WARNING, "%s is not registered with a leader", nodes[i]->name);
        } else {
            are_draining &= drone->is_draining;
            nodes[drones++] = nodes[i];
        }
    }
    return aim(press, are_draining ? ACTION_UNDRAIN : ACTION_DRAIN, nodes, drones) ? question_ask(press)
                                                                                   : REACTION_NONE;
}

unsigned actions_ask_spread(const struct press *press)
{
    struct ui *ui = press->ui;
    struct summary summary;
    summary_of(press->model, &summary);
    const struct task *service = ui->unfinished ? crowding_find(&summary, &ui->unfinished->list) : NULL;
    if (!service)
        return press_reply(press, EVENT_INFO, "there is no service that a restart would spread");
    ui->request.action = (struct action){.kind = ACTION_RESTART_TASK, .is_service = true};
    snprintf(ui->request.action.node, sizeof ui->request.action.node, "%s", service->id);
    task_label(service, ui->request.action.other);
    return question_ask(press);
}

/* Returns true if the links of these nodes can be changed. Otherwise, the status line says why not. */
static bool can_change_links(const struct press *press, const struct node *const *nodes, size_t count)
{
    if (press->ui->rights.no_actions) {
        press_reply(press, EVENT_WARNING, "%s", press->ui->rights.no_actions);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (nodes[i]->has_health && !nodes[i]->health.can_fault) {
            press_reply(press, EVENT_WARNING,
                        "links of %s cannot be changed: it was started without --enable-faults",
                        nodes[i]->name);
            return false;
        }
    }
    return true;
}

unsigned actions_ask_link(const struct press *press)
{
    const struct node *ends[UI_MARKS];
    struct action *action = &press->ui->request.action;
    size_t count = ui_marked(press->ui, press->model, ends);
    if (!can_change_links(press, ends, count == 2 ? count : 0))
        return REACTION_NONE;
    *action = (struct action){.kind = ui_link_action(press->ui, press->model)};
    if (!action->kind)
        return press_reply(press, EVENT_WARNING,
                           "X cuts the link between two nodes: mark both with the space bar (%zu marked)",
                           count);
    if (count == 2) {
        snprintf(action->node, sizeof action->node, "%.*s", HIVE_NAME_BYTES - 1, ends[0]->name);
        snprintf(action->other, sizeof action->other, "%.*s", HIVE_NAME_BYTES - 1, ends[1]->name);
    }
    return action->kind == ACTION_HEAL ? repair(press) : question_ask(press);
}

bool actions_aim_at_side(const struct press *press)
{
    const struct node *side[UI_MARKS];
    size_t count = ui_targets(press->ui, press->model, side);
    if (count == 0 || !can_change_links(press, side, count))
        return false;
    press->ui->request.action = (struct action){.kind = ACTION_PARTITION};
    return name_nodes(press, side, count);
}

unsigned actions_ask_partition(const struct press *press)
{
    return actions_aim_at_side(press) ? question_ask(press) : REACTION_NONE;
}

/* Requests a harmless action without a question, or says in the status line why no actions are possible. */
static unsigned act_at_once(const struct press *press, enum action_kind kind)
{
    if (press->ui->rights.no_actions)
        return press_reply(press, EVENT_WARNING, "%s", press->ui->rights.no_actions);
    press->ui->request.action = (struct action){.kind = kind};
    return REACTION_ACT;
}

unsigned actions_write(const struct press *press)
{
    const struct node *node = ui_selected(press->ui, press->model);
    if (!node || node->role != HIVE_ROLE_QUEEN)
        return press_reply(press, EVENT_WARNING, "only a queen takes a write; select one");
    unsigned reactions = act_at_once(press, ACTION_WRITE);
    memcpy(press->ui->request.action.member, node->address, HIVE_ADDRESS_BYTES);
    return reactions;
}

unsigned actions_toggle_slow(const struct press *press)
{
    return act_at_once(press, press->model->slow ? ACTION_SPEED_UP : ACTION_SLOW_DOWN);
}

unsigned actions_next_load(const struct press *press)
{
    int64_t rate = press->model->load.rate;
    if (rate >= LOAD_HEAVY)
        return act_at_once(press, ACTION_LOAD_OFF);
    return act_at_once(press, rate ? ACTION_LOAD_HEAVY : ACTION_LOAD_LIGHT);
}
