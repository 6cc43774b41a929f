/* The texts of commands; see command_texts.h. GET /log has room for 31 characters, so they are short. */
#include "scheduler/command_texts.h"

#include <stdio.h>
#include <string.h>

#include "base/drone_label.h"
#include "state/services.h"

void command_task_name(const struct fsm *fsm, uint64_t number, char name[DECISION_NAME_BYTES])
{
    struct fsm_task task;
    char label[FSM_FULL_NAME_BYTES];
    bool exists = fsm_task_get(fsm, number, &task);
    if (exists && *task.name)
        fsm_task_label(fsm, &task, label);
    else
        fsm_task_id(exists && task.service ? task.service : number, label);
    snprintf(name, DECISION_NAME_BYTES, "%.*s", DECISION_NAME_BYTES - 1, label);
}

struct drone_search {
    char address[HIVE_ADDRESS_BYTES];
    const char *label;
    bool has_stopped;
};

static void compare_drone(const struct fsm_drone *drone, void *context)
{
    struct drone_search *search = context;
    if (strcmp(drone->address, search->address) != 0)
        return;
    search->label = drone_label(drone->name, drone->hostname, drone->address);
    search->has_stopped = fsm_drone_has_stopped(drone);
}

bool command_drone_name(const struct fsm *fsm, struct fsm_bytes address, char name[DECISION_NAME_BYTES])
{
    struct drone_search search = {0};
    struct fsm_drone drone;
    snprintf(search.address, sizeof search.address, "%.*s", (int)address.size, address.data);
    search.label = search.address;
    if (fsm_drone_get(fsm, search.address, &drone))
        compare_drone(&drone, &search);
    else
        fsm_drone_each_lost(fsm, compare_drone, &search);
    snprintf(name, DECISION_NAME_BYTES, "%.*s", DECISION_NAME_BYTES - 1, search.label);
    return search.has_stopped;
}

/* Returns the words after the name of the drone, or NULL if the command is not about a drone alone. */
static const char *words_for_drone(const struct fsm_command *command, bool has_stopped)
{
    switch (command->type) {
    case FSM_DRONE_REGISTER:
    case FSM_DRONE_ARRIVE:
        return command->capacity == FSM_STOPPED_CAPACITY ? "stops" : "registers";
    case FSM_DRONE_REMOVE:
        return has_stopped ? "has left" : "is lost";
    case FSM_DRONE_DRAIN:
        if (command->drain == FSM_DRAIN_FORGET)
            return "is forgotten";
        return command->drain == FSM_DRAIN_END ? "takes tasks again" : "begins to drain";
    default:
        return NULL;
    }
}

/* Returns the words between the names of the task and the drone, or NULL if the command is not about both. */
static const char *words_for_attempt(const struct fsm_command *command)
{
    static const char *const reports[FSM_TASK_SCHEDULED + 1] = {
        [FSM_TASK_PENDING] = "is not taken by", [FSM_TASK_RUNNING] = "runs on",
        [FSM_TASK_SUCCEEDED] = "ends on",       [FSM_TASK_FAILED] = "fails on",
        [FSM_TASK_STOPPED] = "stops on",        [FSM_TASK_LOST] = "is lost on",
    };
    switch (command->type) {
    case FSM_TASK_ASSIGN:
    case FSM_DATA_ASSIGN:
    case FSM_DATA_START:
        return "goes to";
    case FSM_TASK_PROGRESS:
        return command->is_ready ? "runs on" : "starts on";
    case FSM_TASK_UPDATE: /* the report about a text task, which a drone does not run */
    case FSM_TASK_REPORT:
        if (command->type == FSM_TASK_UPDATE && command->state == FSM_TASK_SUCCEEDED)
            return "is logged by";
        return command->state <= FSM_TASK_SCHEDULED ? reports[command->state] : NULL;
    default:
        return NULL;
    }
}

/* Returns the words after the name of the task, or NULL if the command is not about a task alone. */
static const char *words_for_task(const struct fsm *fsm, const struct fsm_command *command)
{
    static const char *const steps[FSM_STEP_FAIL + 1] = {
        [FSM_STEP_START] = "gets an instance",      [FSM_STEP_STOP] = "stops an instance",
        [FSM_STEP_MAKE_ROOM] = "stops an instance", [FSM_STEP_MOVE] = "must leave a drone",
        [FSM_STEP_COMPLETE] = "has stayed up",      [FSM_STEP_FAIL] = "is rolled back",
    };
    static const char *const others[FSM_COMMAND_TYPES] = {
        [FSM_TASK_STOP] = "must stop",
        [FSM_TASK_RELEASE] = "is released",
        [FSM_TASK_SPAWN] = "gets an instance",
        [FSM_TASK_SCALE] = "is scaled",
        [FSM_TASK_CHANGE] = "is updated",
        [FSM_TASK_RESTART] = "is restarted",
        [FSM_SERVICE_ROLLBACK] = "is rolled back",
        [FSM_TASK_MOVE] = "must leave a drone",
        [FSM_SCHEDULE_CHANGE] = "is updated",
    };
    struct fsm_task task;
    switch (command->type) {
    case FSM_SERVICE_STEP:
        return command->step <= FSM_STEP_FAIL ? steps[command->step] : NULL;
    case FSM_SCHEDULE_STEP:
        return command->step == FSM_STEP_START ? "is due" : "starts no run";
    case FSM_TASK_GIVE_UP:
        if (fsm_task_get(fsm, command->task, &task) && task.state != FSM_TASK_LOST)
            return "needs a drone";
        return "is given up";
    default:
        return others[command->type];
    }
}

/* Returns the kind of task that the command creates, or NULL if it creates none. */
static const char *new_kind(const struct fsm_command *command)
{
    switch (command->type) {
    case FSM_TASK_SUBMIT:
        return "text task";
    case FSM_TASK_CREATE:
        return command->replicas ? "service" : "job";
    case FSM_SCHEDULE_CREATE:
        return "schedule";
    default:
        return NULL;
    }
}

bool command_text(const struct fsm *fsm, const struct fsm_command *command, char *text, size_t bytes)
{
    char task[DECISION_NAME_BYTES], drone[DECISION_NAME_BYTES] = "";
    bool has_stopped = command->drone.size && command_drone_name(fsm, command->drone, drone);
    const char *words;
    command_task_name(fsm, command->task, task);
    if ((words = new_kind(command)))
        snprintf(text, bytes, "new %s%s%.*s", words, command->name.size ? " " : "", (int)command->name.size,
                 command->name.size ? command->name.data : "");
    else if ((words = words_for_drone(command, has_stopped)))
        snprintf(text, bytes, "%s %s", drone, words);
    else if ((words = words_for_attempt(command)))
        snprintf(text, bytes, "%s %s %s", task, words, drone);
    else if (command->task && (words = words_for_task(fsm, command)))
        snprintf(text, bytes, "%s %s", task, words);
    return words != NULL;
}
