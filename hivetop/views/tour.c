/* The tour has an election, a restart, a write, a lost write, slow motion, and a program that moves. It
 * repairs each of its faults before it goes on, and ends with the lessons. The tips inject faults, so they
 * are shown only for a cluster that keeps no data and runs no programs besides the example. */
#include "views/tour.h"

#include "model/submission.h"
#include "ui/raft_log.h"
#include "ui/task_poller.h"

/* After the death of a drone, the tour waits at most this long for the move. */
#define MOVE_MS 20000

struct tip {
    bool applies;
    /* The node that the user has to select, or NULL if any node will do. */
    const struct node *target;
    const char *text;
    /* The tip names no key, but says what is about to happen. */
    bool is_forecast;
};

/* Returns true if the user has acted on a node whose answers do not show the effect yet. */
static bool is_effect_pending(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i]->action && model->nodes[i]->condition == CONDITION_UP)
            return true;
    }
    return false;
}

/* Returns how many of the drone's tasks are known to be instances of the example. */
static size_t count_examples(const struct view *view, const struct node *drone)
{
    const struct tasks *tasks = view->ui->unfinished;
    size_t count = 0;
    for (size_t i = 0; tasks && i < drone->health.running_task_count; i++) {
        const struct task *task = task_list_find(&tasks->list, task_number(drone->health.running_tasks[i]));
        count += task && example_has_task(task);
    }
    return count;
}

static bool runs_only_example(const struct view *view)
{
    const struct model *model = view->model;
    for (size_t i = model->queen_count; i < model->node_count && view->summary.running > 0; i++) {
        const struct node *drone = model->nodes[i];
        if (drone->condition == CONDITION_UP && count_examples(view, drone) < (size_t)drone->health.running)
            return false;
    }
    return true;
}

/* Returns a drone that is up and runs the example, preferably the selected one, or NULL if there is none. */
static const struct node *find_example(const struct view *view)
{
    const struct node *found = NULL;
    for (size_t i = view->model->queen_count; i < view->model->node_count && view->summary.running > 0; i++) {
        const struct node *drone = view->model->nodes[i];
        if (drone->condition == CONDITION_UP && count_examples(view, drone) > 0 &&
            (!found || drone == view->selected))
            found = drone;
    }
    return found;
}

/* Returns true if the node is a drone that has just died with an instance of the example. */
static bool awaits_move(const struct view *view, const struct node *node)
{
    return node && node->condition == CONDITION_DOWN && count_examples(view, node) > 0 &&
           view->model->unix_ms - node->since_ms < MOVE_MS;
}

/* Writes the tip that leads to a shell, and from there to the lessons. It names keys only if hivetop knows
 * where q leads. */
static void write_last_tip(const struct ui *ui, char *text, size_t bytes)
{
    const char *way = "in a shell,";
    if (ui->rights.own_cluster[0])
        way = "press q to quit, then";
    else if (ui->returns_to_launcher)
        way = "press q and Ctrl-C to end the cluster, then";
    snprintf(text, bytes, "%s run '%slauncher lesson' for the lessons", way,
             ui->is_in_sources ? "build/bin/" : "");
}

/* Returns the next step of the tour. The text is NULL if no step applies. */
static struct tip next_tip(const struct view *view, const char *last_tip)
{
    const struct model *model = view->model;
    const struct node *leader = view->summary.leader, *troubled = model_node(model, view->diagnosis.node);
    const struct node *example = find_example(view);
    const bool *has_tried = view->ui->has_tried;
    enum action_kind remedy = view->diagnosis.remedy;
    /* A write is lost only if the links stay cut until the others have replaced their leader. */
    bool has_leader_majority = view->summary.spare >= 0;
    bool is_well = view->diagnosis.severity == SEVERITY_WELL && view->summary.spare > 0;
    bool can_write = is_well && model_supports(model, SYSTEM_EVENTS);
    bool has_moved = decisions_last(&model->decisions, DECISION_MOVED) != NULL;
    /* Older queens report no decisions, so their moves cannot be watched. */
    bool lacks_move = !has_moved && !view->ui->has_seen_move && leader->report.last_decision > 0;
    bool can_move = is_well && !model->slow && lacks_move && example_replicas(model, leader) > 1;
    const struct tip tips[] = {
        {lacks_move && example && awaits_move(view, troubled), NULL,
         "Watch: the leader waits a few seconds for the drone, and then moves its program", true},
        {has_moved && example && !view->ui->has_seen_move, NULL,
         "press r to find the move in the Raft log of each queen; r returns", false},
        {remedy == ACTION_RESTART && has_moved && troubled && count_examples(view, troubled) > 0, troubled,
         "press R to restart the drone, which then stops its old copy of the program", false},
        {remedy == ACTION_RESTART && has_tried[ACTION_KILL], troubled,
         "press R to restart the node, and watch it return", false},
        {remedy == ACTION_HEAL && has_tried[ACTION_PARTITION] && has_leader_majority, NULL,
         "press X to heal the links, and watch the logs become equal", false},
        {is_well && !has_tried[ACTION_KILL], leader, "press K to kill the leader, and watch the election",
         false},
        {can_write && !has_tried[ACTION_WRITE], leader, "press E to send a write, and follow it", false},
        {can_write && !raft_log_drop(model, NULL, 1), leader,
         "press | and E to lose a write at a leader that is cut off", false},
        {can_write && !model->slow && !has_tried[ACTION_SLOW_DOWN], leader,
         "press W, v and E to watch a write in slow motion; W and v end that", false},
        {can_write && model->slow && has_tried[ACTION_SLOW_DOWN], leader,
         "press v and E to watch a write in slow motion; W and v end that", false},
        {can_move && !example, NULL, "press S and Enter to run an example program on each drone", false},
        {can_move, example, "press K to kill the drone, and watch its program move", false},
        {is_well && !model->slow, NULL, last_tip, false},
        {true, NULL, NULL, false}};
    const struct tip *tip = tips;
    while (!tip->applies)
        tip++;
    return *tip;
}

bool tour_write_tip(const struct view *view, char *text, size_t bytes)
{
    const struct ui *ui = view->ui;
    const struct node *leader = view->summary.leader;
    bool is_disposable = leader && leader->is_supervised && !view->model->is_kept;
    bool can_select = ui->selection.panel != UI_PANEL_EVENTS && !ui->lists.is_filtered;
    if (!is_disposable || !can_select || view->model->has_lesson || ui->top->screen != ui->screens[0] ||
        !runs_only_example(view))
        return false;
    char last_tip[128];
    write_last_tip(ui, last_tip, sizeof last_tip);
    struct tip tip = next_tip(view, last_tip);
    if (!tip.text || is_effect_pending(view->model))
        return false;
    snprintf(text, bytes, "%s", tip.is_forecast ? "" : "Try it: ");
    if (tip.target && tip.target != view->selected)
        format_append(text, bytes, "select %s with the arrow keys, then ", tip.target->name);
    format_append(text, bytes, "%s.", tip.text);
    return true;
}
