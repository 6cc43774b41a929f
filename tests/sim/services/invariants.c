/* What must hold, whatever users and faults do:
 *
 *   availability  with start-first and room, Hive's own steps never bring the ready instances below the
 *                 wanted number
 *   data          an instance with data never runs twice or elsewhere
 *   convergence   once faults end, exactly the wanted programs run, and start-first services are spread */
#include <inttypes.h>

#include "sim/services/world.h"

static bool check_readiness(const struct fsm_task *task, void *context)
{
    (void)context;
    if (!fsm_task_is_ready(task))
        return true;
    for (const struct drone *drone = world->drones; drone < world->drones + DRONES; drone++)
        for (const struct attempt *attempt = drone->attempts; attempt < drone->attempts + drone->count;
             attempt++)
            if (attempt->task == task->number && attempt->number == task->attempt &&
                attempt->ready_ms <= world->now_ms)
                return true;
    world_fail("availability: task-%" PRIu64 " counts as ready too early", task->number);
}

void check_availability(const struct fsm_command *command, uint32_t ready_before)
{
    struct fsm_task web;
    bool is_fault = command->type == FSM_DRONE_REMOVE || command->type == FSM_TASK_REPORT;
    if (!world->is_roomy || is_fault || !fsm_task_get(world->fsm, world->services[WEB], &web))
        return;
    uint32_t ready = fsm_ready_instances(world->fsm, web.number);
    if (ready < ready_before && ready < web.replicas)
        world_fail("availability: a step leaves %u of %u instances ready", ready, web.replicas);
    fsm_task_each_instance(world->fsm, web.number, check_readiness, NULL);
}

bool check_data(const struct drone *drone, const struct fsm_task *instance)
{
    const struct drone **home = &world->homes[instance->slot];
    if (*home && *home != drone)
        world_fail("data: task-%" PRIu64 " starts on %s, but its data is on %s", instance->number,
                   drone->address, (*home)->address);
    *home = drone;
    for (const struct attempt *attempt = drone->attempts; attempt < drone->attempts + drone->count;
         attempt++) {
        struct fsm_task other = {0};
        bool is_expected = attempt_is_expected(attempt, &other);
        if (!attempt_is_alive(attempt) || other.slot != instance->slot)
            continue;
        if (is_expected && fsm_task_is_on_drone(instance))
            world_fail("data: task-%" PRIu64 " starts beside task-%" PRIu64, instance->number, other.number);
        return false; /* only the drone knows of an attempt that was given up */
    }
    return true;
}

/* Compares the programs on the drones with the service. */
static const char *compare_programs(const struct fsm_task *service, bool must_spread)
{
    uint32_t running = 0, used_drones = 0, usable_drones = 0;
    for (const struct drone *drone = world->drones; drone < world->drones + DRONES; drone++) {
        struct fsm_drone registered;
        uint32_t before = running;
        if (!fsm_drone_get(world->fsm, drone->address, &registered))
            return "a drone is not registered";
        for (size_t i = 0; i < drone->count; i++) {
            struct fsm_task task;
            if (!attempt_is_alive(&drone->attempts[i]))
                continue;
            if (!attempt_is_expected(&drone->attempts[i], &task))
                return "a stray program runs";
            if (registered.is_draining)
                return "a drain is not complete";
            if (task.service == service->number &&
                (strcmp(task.spec.data, service->spec.data) != 0 || task.slot > service->replicas))
                return "an unwanted program runs";
            running += task.service == service->number;
        }
        used_drones += running > before;
        usable_drones += !registered.is_draining;
    }
    if (running != service->replicas)
        return "the number of programs is wrong";
    return must_spread && used_drones < running && used_drones < usable_drones ? "a service is crowded"
                                                                               : NULL;
}

const char *find_divergence(bool has_room)
{
    static struct service_progress progress;
    for (enum service_kind kind = WEB; kind < SERVICES; kind++) {
        struct fsm_task service;
        fsm_task_get(world->fsm, world->services[kind], &service);
        if (!world->controller || !controller_service_progress(world->controller, &service, &progress))
            return "there is no leader";
        bool is_excused = !has_room && progress.obstacle && strcmp(progress.obstacle, "room") == 0;
        if (strcmp(progress.phase, "steady") != 0 && !is_excused)
            return progress.text;
        const char *difference = has_room ? compare_programs(&service, kind == WEB) : NULL;
        if (difference)
            return difference;
    }
    return NULL;
}
