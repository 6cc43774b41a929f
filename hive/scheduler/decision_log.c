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
        decision->cause = hive_released_failure_cause(task->detail);
    } else if (command->state == FSM_TASK_SUCCEEDED && task->not_before_ms) {
        /* A job may repeat itself on purpose. Its restarts only add up if it keeps ending at once. */
        if (task->service || task->restarts > 1)
            decision->kind = DECISION_EXITED;
    }
}

struct census {
    uint32_t unfinished, ready;
};

/* Counts the instances up to the first one that is not ready. */
static bool count_instance(const struct fsm_task *instance, void *context)
{
    struct census *census = context;
    census->unfinished++;
    census->ready += fsm_task_is_ready(instance);
    return census->ready == census->unfinished;
}

/* Returns DECISION_SETTLED or DECISION_STOPPED if the service has just the instances that it should have, and
 * all of those are ready. Otherwise returns DECISION_OTHER. */
static enum decision_kind state_of_service(const struct fsm *fsm, uint64_t number)
{
    struct fsm_task service;
    struct census census = {0};
    uint32_t wanted = fsm_task_get(fsm, number, &service) && !service.is_stopping ? service.replicas : 0;
    fsm_task_each_instance(fsm, number, count_instance, &census);
    if (census.unfinished != wanted || census.ready != wanted)
        return DECISION_OTHER;
    return wanted ? DECISION_SETTLED : DECISION_STOPPED;
}

/* Returns the kind for the state in which a command leaves the program of `task`. */
static enum decision_kind state_of_program(const struct fsm *fsm, const struct fsm_task *task)
{
    if (task->state == FSM_TASK_PENDING)
        return runs_of(task).former.size ? DECISION_WAITING : DECISION_OTHER;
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
