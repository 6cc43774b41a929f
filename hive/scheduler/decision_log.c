/* A program moves in one of two ways. Its task gets a new attempt on another drone, as after the loss of a
 * drone. Or a spare instance starts on another drone, and the instance that it replaces is stopped once the
 * spare is up. A spare of a newer revision is an update, and no move. */
#include "scheduler/decision_log.h"

#include <stdio.h>
#include <string.h>

#include "scheduler/command_texts.h"
#include "state/bytes.h"

/* What the recorded events of a task say about its runs. */
struct runs {
    uint32_t attempt;
    /* How often the present attempt, and the earlier ones, were reported as running. */
    int present, earlier;
    /* The drone of the last earlier run, or empty if the program has ended by itself since. The run of a
     * pending task's last attempt is an earlier one. */
    struct fsm_bytes former;
};

static void count_run(const struct fsm_task_event *event, void *context)
{
    struct runs *runs = context;
    if (event->state == FSM_TASK_FAILED || event->state == FSM_TASK_SUCCEEDED) {
        runs->former = (struct fsm_bytes){0};
    } else if (event->state == FSM_TASK_RUNNING && event->attempt == runs->attempt) {
        runs->present++;
    } else if (event->state == FSM_TASK_RUNNING) {
        runs->earlier++;
        runs->former = event->drone;
    }
}

static struct runs runs_of(const struct fsm_task *task)
{
    struct runs runs = {.attempt = task->attempt + (task->state == FSM_TASK_PENDING)};
    fsm_task_each_event(task, count_run, &runs);
    return runs;
}

struct rest_search {
    struct fsm_bytes former;
    bool is_draining, is_found;
};

/* Looks for an instance that has to leave the former drone, or has left it and does not run yet. */
static bool find_rest(const struct fsm_task *instance, void *context)
{
    struct rest_search *search = context;
    if (instance->state == FSM_TASK_RUNNING)
        search->is_found = (instance->is_unreachable || search->is_draining) &&
                           fsm_bytes_compare(fsm_bytes_of(instance->drone), search->former) == 0;
    else if (instance->attempt > 0)
        search->is_found = fsm_bytes_compare(runs_of(instance).former, search->former) == 0;
    return !search->is_found;
}

static bool has_rest(const struct fsm *fsm, uint64_t service, struct fsm_bytes former)
{
    char address[HIVE_ADDRESS_BYTES];
    struct fsm_drone drone;
    snprintf(address, sizeof address, "%.*s", (int)former.size, former.data);
    struct rest_search search = {.former = former,
                                 .is_draining = fsm_drone_get(fsm, address, &drone) && drone.is_draining};
    fsm_task_each_instance(fsm, service, find_rest, &search);
    return search.is_found;
}

/* Makes the decision a step of the move of `task` from the drone at `former`, if that is another drone. */
static void set_move(const struct fsm *fsm, const struct fsm_task *task, struct fsm_bytes former,
                     enum decision_kind kind, struct decision *decision)
{
    if (!former.size || fsm_bytes_compare(former, fsm_bytes_of(task->drone)) == 0)
        return;
    decision->kind = kind;
    decision->task = task->number;
    decision->is_partial = kind == DECISION_MOVED && task->service && has_rest(fsm, task->service, former);
    command_drone_name(fsm, fsm_bytes_of(task->drone), decision->drone);
    command_drone_name(fsm, former, decision->former);
}

static bool is_spare_for(const struct fsm_task *spare, const struct fsm_task *old)
{
    return spare->replaces == old->number && spare->changed_index == old->changed_index;
}

static void take_assignment(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    struct runs runs = runs_of(task);
    struct fsm_task old;
    bool is_new_spare = task->attempt == 1 && task->replaces && fsm_task_get(fsm, task->replaces, &old) &&
                        is_spare_for(task, &old) && old.state == FSM_TASK_RUNNING;
    set_move(fsm, task, is_new_spare ? fsm_bytes_of(old.drone) : runs.former, DECISION_REASSIGNED, decision);
}

static void take_run(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    struct runs runs = runs_of(task);
    struct fsm_task service;
    if (runs.present != 1)
        return; /* its drone has restarted it */
    bool is_of_new_service = task->service && !task->replaces && fsm_task_get(fsm, task->service, &service) &&
                             service.revision == 1 && !service.good_revision;
    if (is_of_new_service && runs.earlier == 0)
        decision->kind = DECISION_STARTED;
    else
        set_move(fsm, task, runs.former, DECISION_MOVED, decision);
}

struct spare_search {
    const struct fsm *fsm;
    const struct fsm_task *old;
    struct decision *decision;
};

static bool take_spare(const struct fsm_task *instance, void *context)
{
    const struct spare_search *search = context;
    if (!is_spare_for(instance, search->old) || !fsm_task_is_ready(instance))
        return true;
    set_move(search->fsm, instance, fsm_bytes_of(search->old->drone), DECISION_MOVED, search->decision);
    return false;
}

/* Completes a move if the instance that has stopped has a spare that runs. A service that is being stopped,
 * scaled down to nothing or updated has none, which saves a search for each of its instances. */
static void take_stop(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    struct fsm_task service;
    bool may_have_spare = task->service && fsm_task_get(fsm, task->service, &service) &&
                          service.instances > 0 && service.changed_index == task->changed_index;
    if (may_have_spare && task->state == FSM_TASK_STOPPED)
        fsm_task_each_instance(fsm, task->service, take_spare, &(struct spare_search){fsm, task, decision});
}

static void take_report(const struct fsm *fsm, const struct fsm_command *command, const struct fsm_task *task,
                        struct decision *decision)
{
    if (task->state == FSM_TASK_RUNNING) {
        take_run(fsm, task, decision);
    } else if (command->state == FSM_TASK_STOPPED) {
        take_stop(fsm, task, decision);
    } else if (command->state == FSM_TASK_FAILED && !task->is_stopping) {
        decision->kind = DECISION_FAILED;
        decision->exit_code = command->exit_code == FSM_NO_EXIT_CODE ? 0 : (int)command->exit_code;
        decision->signal = (int)command->signal;
    }
}

/* Returns true if the command about a task is worth keeping. */
static bool take_task_command(const struct fsm *fsm, const struct fsm_command *command, uint64_t number,
                              struct decision *decision)
{
    struct fsm_task task;
    if (!fsm_task_get(fsm, number, &task) || !task.spec.size)
        return false;
    decision->task = task.number;
    decision->service = task.is_service ? task.number : task.service;
    switch (command->type) {
    case FSM_TASK_ASSIGN:
    case FSM_DATA_ASSIGN:
    case FSM_DATA_START:
        take_assignment(fsm, &task, decision);
        break;
    case FSM_TASK_REPORT:
    case FSM_TASK_PROGRESS:
        take_report(fsm, command, &task, decision);
        break;
    default:
        break;
    }
    if (!decision->service && decision->kind == DECISION_OTHER && command->type != FSM_TASK_GIVE_UP)
        return false;
    command_task_name(fsm, task.number, decision->name);
    if (!decision->drone[0] && command->drone.size)
        command_drone_name(fsm, command->drone, decision->drone);
    return true;
}

/* Returns true if the command changes the state of a drone. */
static bool take_drone_command(const struct fsm *fsm, const struct fsm_command *command,
                               struct decision *decision)
{
    bool has_stopped = command_drone_name(fsm, command->drone, decision->drone);
    switch (command->type) {
    case FSM_DRONE_REGISTER:
    case FSM_DRONE_ARRIVE:
        decision->kind = has_stopped ? DECISION_OTHER : DECISION_DRONE_AVAILABLE;
        return true;
    case FSM_DRONE_REMOVE:
        decision->kind = has_stopped ? DECISION_DRONE_STOPPED : DECISION_DRONE_LOST;
        return true;
    case FSM_DRONE_DRAIN:
        if (command->drain != FSM_DRAIN_FORGET)
            decision->kind = command->drain ? DECISION_DRONE_DRAINED : DECISION_DRONE_AVAILABLE;
        return true;
    default:
        return false;
    }
}

bool decision_of_command(const struct fsm *fsm, const struct fsm_command *command,
                         const struct fsm_result *result, struct decision *decision)
{
    uint64_t task = command->task ? command->task : result->task;
    if (result->status != FSM_OK)
        return false;
    *decision = (struct decision){
        .index = fsm_applied_index(fsm), .time_us = command->time_ms * 1000, .kind = DECISION_OTHER};
    bool is_kept = task ? take_task_command(fsm, command, task, decision)
                        : command->drone.size && take_drone_command(fsm, command, decision);
    return is_kept && command_text(fsm, command, decision->text, sizeof decision->text);
}
