/* A program moves in one of two ways. Its task gets a new attempt on another drone, as after the loss of a
 * drone. Or a spare instance starts on another drone, and the instance that it replaces is stopped once the
 * spare is up. A spare of a newer revision is an update, and no move.
 *
 * This code runs for each entry on the thread that runs Raft, so it must not walk a service's instances. */
#include "scheduler/decision_log.h"

#include <stdio.h>
#include <string.h>

#include "scheduler/command_texts.h"
#include "state/bytes.h"

struct rest_search {
    uint64_t service;
    bool is_found;
};

static bool find_running(const struct fsm_task *task, void *context)
{
    struct rest_search *search = context;
    search->is_found = task->service == search->service && task->state == FSM_TASK_RUNNING;
    return !search->is_found;
}

/* Returns true if an instance of the service has to leave the drone at `former`, or has left it and does not
 * run yet. Instances have to leave a drone that drains or is not registered any more. */
static bool has_rest(const struct fsm *fsm, uint64_t service, struct fsm_bytes former)
{
    char address[HIVE_ADDRESS_BYTES];
    struct fsm_drone drone;
    struct rest_search search = {.service = service};
    snprintf(address, sizeof address, "%.*s", (int)former.size, former.data);
    if (!fsm_drone_get(fsm, address, &drone) || drone.is_draining)
        fsm_task_each_on_drone(fsm, address, find_running, &search);
    return search.is_found || fsm_has_unready_instance(fsm, service, former);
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

static void take_assignment(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    struct fsm_runs runs = fsm_task_runs(task);
    struct fsm_task old;
    bool is_new_spare = task->attempt == 1 && task->replaces && fsm_task_get(fsm, task->replaces, &old) &&
                        task->changed_index == old.changed_index && old.state == FSM_TASK_RUNNING;
    set_move(fsm, task, is_new_spare ? fsm_bytes_of(old.drone) : runs.former, DECISION_REASSIGNED, decision);
}

static void take_run(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    struct fsm_runs runs = fsm_task_runs(task);
    struct fsm_task service;
    decision->kind = DECISION_RUNNING;
    if (runs.present != 1)
        return; /* its drone has restarted it */
    bool is_of_new_service = task->service && !task->replaces && fsm_task_get(fsm, task->service, &service) &&
                             service.revision == 1 && !service.good_revision;
    if (is_of_new_service && runs.earlier == 0)
        decision->kind = DECISION_STARTED;
    else
        set_move(fsm, task, runs.former, DECISION_MOVED, decision);
}

/* Completes a move if the instance that has stopped has a ready spare, and no update has outdated the two. */
static void take_stop(const struct fsm *fsm, const struct fsm_task *task, struct decision *decision)
{
    const struct fsm_task *spare = fsm_ready_spare(fsm, task);
    struct fsm_task service;
    bool is_current =
        fsm_task_get(fsm, task->service, &service) && service.changed_index == task->changed_index;
    if (spare && is_current && task->state == FSM_TASK_STOPPED)
        set_move(fsm, spare, fsm_bytes_of(task->drone), DECISION_MOVED, decision);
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
        decision->cause = hive_released_failure_cause(task->detail);
    } else if (command->state == FSM_TASK_SUCCEEDED && task->not_before_ms) {
        /* A job may repeat itself on purpose. Its restarts only add up if it keeps ending at once. */
        if (task->service || task->restarts > 1)
            decision->kind = DECISION_EXITED;
    }
}

/* Returns DECISION_SETTLED or DECISION_STOPPED if the service has just the instances that it should have, and
 * all of those are ready. Otherwise returns DECISION_OTHER. */
static enum decision_kind state_of_service(const struct fsm *fsm, uint64_t number)
{
    struct fsm_task service;
    uint32_t wanted = fsm_task_get(fsm, number, &service) && !service.is_stopping ? service.replicas : 0;
    if (fsm_ready_instances(fsm, number) != wanted || fsm_has_unready_instance(fsm, number, FSM_ANY_DRONE))
        return DECISION_OTHER;
    return wanted ? DECISION_SETTLED : DECISION_STOPPED;
}

/* Returns the kind for the state in which a command leaves the program of `task`. */
static enum decision_kind state_of_program(const struct fsm *fsm, const struct fsm_task *task)
{
    if (task->state == FSM_TASK_PENDING)
        return fsm_task_runs(task).former.size ? DECISION_WAITING : DECISION_OTHER;
    if (task->is_service || task->service)
        return state_of_service(fsm, task->is_service ? task->number : task->service);
    if (task->state == FSM_TASK_LOST)
        return DECISION_LOST;
    if (task->state == FSM_TASK_SUCCEEDED)
        return DECISION_SUCCEEDED;
    return fsm_task_is_finished(task->state) ? DECISION_STOPPED : DECISION_OTHER;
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
        decision->kind = state_of_program(fsm, &task);
        take_report(fsm, command, &task, decision);
        break;
    case FSM_TASK_GIVE_UP:
    case FSM_TASK_STOP:
    case FSM_TASK_SCALE:
    case FSM_SERVICE_STEP:
        decision->kind = state_of_program(fsm, &task);
        break;
    default:
        break;
    }
    if (!decision->service && decision->kind == DECISION_OTHER && command->type != FSM_TASK_GIVE_UP)
        return false;
    if (*task.name)
        command_task_name(fsm, task.number, decision->name);
    else
        fsm_task_id(task.number, decision->name);
    if (!decision->drone[0] && (command->drone.size || command->type == FSM_TASK_GIVE_UP))
        command_drone_name(fsm, fsm_bytes_of(task.drone), decision->drone);
    return true;
}

/* Counts a task of the drone. The decision keeps a task only as long as all belong to one service. */
static bool count_task(const struct fsm_task *task, void *context)
{
    struct decision *decision = context;
    if (decision->task_count == 0) {
        decision->task = task->number;
        decision->service = task->service;
    } else if (!task->service || task->service != decision->service) {
        decision->task = decision->service = 0;
    }
    decision->task_count++;
    return true;
}

/* Records the programs of a drone that was removed or has returned. */
static void take_programs(const struct fsm *fsm, struct decision *decision)
{
    fsm_task_each_on_drone(fsm, decision->address, count_task, decision);
    if (decision->task)
        command_task_name(fsm, decision->task, decision->name);
}

/* Returns true if the command changes the state of a drone. */
static bool take_drone_command(const struct fsm *fsm, const struct fsm_command *command,
                               struct decision *decision)
{
    bool has_stopped = command_drone_name(fsm, command->drone, decision->drone);
    snprintf(decision->address, sizeof decision->address, "%.*s", (int)command->drone.size,
             command->drone.data);
    switch (command->type) {
    case FSM_DRONE_REGISTER:
    case FSM_DRONE_ARRIVE:
        decision->kind = has_stopped ? DECISION_OTHER : DECISION_DRONE_AVAILABLE;
        take_programs(fsm, decision);
        return true;
    case FSM_DRONE_REMOVE:
        decision->kind = has_stopped ? DECISION_DRONE_STOPPED : DECISION_DRONE_LOST;
        take_programs(fsm, decision);
        return true;
    case FSM_DRONE_DRAIN:
        if (command->drain != FSM_DRAIN_FORGET)
            decision->kind = command->drain ? DECISION_DRONE_DRAINED : DECISION_DRONE_AVAILABLE;
        return true;
    default:
        return false;
    }
}

/* Replaces the addresses of drones in `decision` by the names that earlier decisions have for them. The state
 * forgets a drone that leaves after a drain, although the programs of that drone may have yet to move. */
static void recall_drones(const struct decisions *earlier, struct decision *decision)
{
    for (size_t i = earlier->count; i-- > 0;) {
        const struct decision *known = &earlier->items[i];
        if (known->address[0] && strcmp(known->address, decision->drone) == 0)
            memcpy(decision->drone, known->drone, sizeof decision->drone);
        if (known->address[0] && strcmp(known->address, decision->former) == 0)
            memcpy(decision->former, known->drone, sizeof decision->former);
    }
}

/* Returns true if a job runs or has succeeded, and no earlier decision about its name says otherwise. */
static bool is_routine(const struct decisions *earlier, const struct decision *decision)
{
    if (decision->service || (decision->kind != DECISION_RUNNING && decision->kind != DECISION_SUCCEEDED))
        return false;
    for (size_t i = earlier->count; i-- > 0;) {
        const struct decision *known = &earlier->items[i];
        if (known->kind != DECISION_OTHER && decision_is_of_same_program(decision, known))
            return known->kind == DECISION_SUCCEEDED || known->kind == decision->kind;
    }
    return true;
}

bool decision_of_command(const struct fsm *fsm, const struct fsm_command *command,
                         const struct fsm_result *result, const struct decisions *earlier,
                         struct decision *decision)
{
    uint64_t task = command->task ? command->task : result->task;
    if (result->status != FSM_OK)
        return false;
    *decision = (struct decision){
        .index = fsm_applied_index(fsm), .time_us = command->time_ms * 1000, .kind = DECISION_OTHER};
    bool is_kept = task ? take_task_command(fsm, command, task, decision)
                        : command->drone.size && take_drone_command(fsm, command, decision);
    if (!is_kept || is_routine(earlier, decision))
        return false;
    recall_drones(earlier, decision);
    decision->is_unsettled = decision->service && state_of_service(fsm, decision->service) == DECISION_OTHER;
    return command_text(fsm, command, decision->text, sizeof decision->text);
}
