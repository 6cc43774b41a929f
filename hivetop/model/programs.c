/* What the model knows of programs: the decisions of the queens about them, and the names of those that the
 * drones run. Drones report only ids, and the list of tasks is not recorded, so the model keeps the names. */
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "model/model_private.h"
#include "model/summary.h"
#include "model/task_list.h"

/* The names of tasks that no drone runs are dropped when there are about this many. */
#define SPARE_NAMES 256

/* ---- decisions ---- */

const struct node *model_decision_source(const struct model *model)
{
    const struct node *source = summary_leader(model);
    if (source && source->report.last_decision)
        return source;
    source = NULL;
    uint64_t newest = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *queen = model->nodes[i];
        if (queen->condition == CONDITION_UP && queen->report.last_decision > newest) {
            source = queen;
            newest = queen->report.last_decision;
        }
    }
    return source;
}

uint64_t model_decisions_taken(const struct model *model, const struct node *queen)
{
    const struct decisions *decisions = &model->decisions;
    if (!decisions->count || strcmp(model->decisions_group, queen->health.log_group) != 0)
        return 0;
    return decisions->items[decisions->count - 1].index;
}

/* Adds the line of a new decision to the events, in place of the line that the decision continues. */
static void show_decision(struct model *model, const struct decision *decision)
{
    /* The other kinds are EVENT_INFO. A program that runs again may be about to fail again. */
    static const enum event_level levels[DECISION_KINDS] = {
        [DECISION_DRONE_LOST] = EVENT_WARNING, [DECISION_STARTED] = EVENT_GOOD,
        [DECISION_MOVED] = EVENT_GOOD,         [DECISION_FAILED] = EVENT_BAD,
        [DECISION_EXITED] = EVENT_WARNING,     [DECISION_WAITING] = EVENT_WARNING,
        [DECISION_LOST] = EVENT_BAD,
    };
    char text[EVENT_TEXT_BYTES];
    decisions_describe(&model->decisions, decision, &model->story, text, sizeof text);
    events_add_from_decision(&model->events, &model->decisions, decision, levels[decision->kind], text);
}

void model_take_decisions(struct model *model, const struct node *queen, const struct decision *decisions,
                          size_t count)
{
    model_report(model, &(struct update){
                            .kind = UPDATE_DECISIONS, .node = queen, .decisions = decisions, .count = count});
    if (strcmp(model->decisions_group, queen->health.log_group) != 0)
        decisions_finish(&model->decisions); /* another cluster has got these addresses */
    memcpy(model->decisions_group, queen->health.log_group, sizeof model->decisions_group);
    bool is_history = !model->decisions.count; /* it is too late to see when those old copies ended */
    for (size_t i = 0; i < count; i++) {
        const struct decision *added = decisions_add(&model->decisions, &decisions[i]);
        if (added && decisions_is_news(&model->decisions, added, model->unix_ms * 1000))
            show_decision(model, added);
        struct node *lost =
            added && added->kind == DECISION_DRONE_LOST ? model_node(model, added->address) : NULL;
        if (lost && !is_history && !lost->lost_index)
            lost->lost_index = added->index;
    }
}

void model_end_probations(struct model *model, int64_t now_us)
{
    int64_t before_us = model->unix_ms * 1000;
    const struct decisions *decisions = &model->decisions;
    for (size_t i = 0; i < decisions->count; i++) {
        const struct decision *decision = &decisions->items[i];
        int64_t end_us = decision->time_us + DECISION_PROBATION_US;
        if (end_us <= before_us || end_us > now_us)
            continue;
        if (!decisions_is_news(decisions, decision, before_us) &&
            decisions_is_news(decisions, decision, now_us))
            show_decision(model, decision);
    }
}

/* ---- old copies ---- */

/* Returns the drone's first registration since its loss, or NULL. */
static const struct decision *find_return(const struct decisions *decisions, const struct node *drone)
{
    for (size_t i = 0; i < decisions->count; i++) {
        const struct decision *decision = &decisions->items[i];
        if (decision->index > drone->lost_index && decision->kind == DECISION_DRONE_AVAILABLE &&
            strcmp(decision->address, drone->address) == 0)
            return decision;
    }
    return NULL;
}

/* Returns true if the drone lists the task that the leader has given up there, and has not run it anew. */
static bool has_old_copy(const struct decisions *decisions, const struct hive_health *drone,
                         const struct decision *given_up)
{
    for (const struct decision *later = given_up + 1; later < decisions->items + decisions->count; later++) {
        if (later->task == given_up->task && later->kind >= DECISION_MOVED &&
            strcmp(later->drone, given_up->drone) == 0)
            return false;
    }
    for (size_t i = 0; i < drone->running_task_count; i++) {
        if (task_number(drone->running_tasks[i]) == given_up->task)
            return true;
    }
    return false;
}

void model_report_old_copies(struct model *model, struct node *drone, const struct health_report *report)
{
    const struct decisions *decisions = &model->decisions;
    /* A drone with another data directory cannot see the programs of its earlier process. */
    if (strcmp(report->features.store, drone->report.features.store) != 0)
        drone->lost_index = 0;
    const struct decision *back = drone->lost_index ? find_return(decisions, drone) : NULL;
    if (!back)
        return;
    int copies = 0;
    for (const struct decision *decision = decisions->items; decision < back; decision++) {
        /* While a drone is away, the only decisions about programs on it are those that give them up. */
        if (decision->index <= drone->lost_index || decision->address[0] ||
            strcmp(decision->drone, back->drone) != 0)
            continue;
        if (has_old_copy(decisions, &report->health, decision))
            return;
        copies++;
    }
    drone->lost_index = 0;
    if (copies)
        events_add(&model->events, model->unix_ms, EVENT_GOOD, EVENT_OTHER, NULL,
                   copies == 1 ? "the old copy on %s has ended" : "the old copies on %s have ended",
                   back->drone);
}

/* ---- the names of tasks ---- */

static int compare_names(const void *one, const void *other)
{
    uint64_t left = ((const struct task_name *)one)->number,
             right = ((const struct task_name *)other)->number;
    return (left > right) - (left < right);
}

static const struct task_name *find_name(const struct model *model, uint64_t number)
{
    if (!model->task_name_count)
        return NULL;
    return bsearch(&(struct task_name){.number = number}, model->task_names, model->task_name_count,
                   sizeof *model->task_names, compare_names);
}

const char *model_task_name(const struct model *model, uint64_t number)
{
    const struct task_name *found = find_name(model, number);
    return found ? found->name : NULL;
}

/* Drops the names of the tasks that no drone has listed in its last answer, if there are many. */
static void drop_spare_names(struct model *model)
{
    size_t running = 0, kept = 0;
    for (size_t i = model->queen_count; i < model->node_count; i++)
        running += model->nodes[i]->health.running_task_count;
    if (model->task_name_count < running + SPARE_NAMES)
        return;
    bool *is_used = hive_calloc(model->task_name_count, sizeof *is_used);
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        const struct hive_health *health = &model->nodes[i]->health;
        for (size_t k = 0; k < health->running_task_count; k++) {
            const struct task_name *found = find_name(model, task_number(health->running_tasks[k]));
            if (found)
                is_used[found - model->task_names] = true;
        }
    }
    for (size_t i = 0; i < model->task_name_count; i++) {
        if (is_used[i])
            model->task_names[kept++] = model->task_names[i];
    }
    model->task_name_count = kept;
    free(is_used);
}

void model_take_task_names(struct model *model, const struct task_name *names, size_t count)
{
    if (!count)
        return;
    model_report(model, &(struct update){.kind = UPDATE_TASK_NAMES, .task_names = names, .count = count});
    drop_spare_names(model);
    model->task_names = hive_realloc(model->task_names, model->task_name_count + count, sizeof *names);
    memcpy(model->task_names + model->task_name_count, names, count * sizeof *names);
    model->task_name_count += count;
    qsort(model->task_names, model->task_name_count, sizeof *names, compare_names);
}

void model_name_running_tasks(struct model *model, const struct task_list *list)
{
    struct task_name *names = NULL;
    size_t count = 0;
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        const struct hive_health *health = &model->nodes[i]->health;
        for (size_t k = 0; k < health->running_task_count; k++) {
            uint64_t number = task_number(health->running_tasks[k]);
            const struct task *task = find_name(model, number) ? NULL : task_list_find(list, number);
            if (!task)
                continue;
            names = hive_realloc(names, count + 1, sizeof *names);
            names[count] = (struct task_name){.number = number};
            task_label(task, names[count++].name);
        }
    }
    model_take_task_names(model, names, count);
    free(names);
}
