/* Hollow drones let one machine test a cluster with thousands of drones. A hollow drone registers, answers
 * heartbeats and accepts tasks as a real drone does, but starts no process: it only simulates its tasks.
 * `hive --hollow N` runs N of them in one process. Each has its own name, port and key, and they share one
 * HTTP server (node/hollow.h) and a few threads that register them (registration.c).
 *
 * This file replaces the drivers of tasks. Each replacement keeps the name and the check of the real driver,
 * so that a hollow drone refuses the same malformed tasks. A task that takes time is a `struct play` with a
 * timer: `sleep N` ends after N seconds, and any other instance of a service runs until it is stopped. Every
 * other task succeeds at once.
 *
 * A hollow drone accepts tables of published ports but opens none of them, and reports a store for the data
 * of services but keeps no files in it (drone.c). */
#include "drone/hollow.h"

#include <signal.h>
#include <sys/queue.h>

#include "base/handle.h"
#include "drone/drivers.h"
#include "hive/memory.h"

enum { DRIVERS = 3 };

struct hollow {
    uv_loop_t *loop;
    struct driver drivers[DRIVERS];
    LIST_HEAD(, play) plays;
};

/* A task that runs. */
struct play {
    LIST_ENTRY(play) link;
    struct task *task;
    uv_timer_t timer;
    bool is_stopped;
};

static void end(struct play *play)
{
    LIST_REMOVE(play, link);
    uv_close((uv_handle_t *)&play->timer, handle_free_owner);
}

static void on_end(uv_timer_t *timer)
{
    struct play *play = timer->data;
    struct task_answer result = {.state = FSM_TASK_SUCCEEDED, .detail = ""};
    if (play->is_stopped)
        result = (struct task_answer){
            .state = FSM_TASK_STOPPED, .detail = "", .exit_code = FSM_NO_EXIT_CODE, .signal = SIGTERM};
    task_report_result(play->task, &result);
    end(play);
}

/* The N of `sleep N`, or 0. */
static double seconds_of(const cJSON *spec)
{
    const cJSON *argv = cJSON_GetObjectItemCaseSensitive(spec, "argv");
    const char *program = cJSON_GetStringValue(cJSON_GetArrayItem(argv, 0)),
               *seconds = cJSON_GetStringValue(cJSON_GetArrayItem(argv, 1));
    double value = program && seconds && strcmp(program, "sleep") == 0 ? strtod(seconds, NULL) : 0;
    return value > 0 && value < 1e9 ? value : 0;
}

static void start(struct task *task)
{
    struct hollow *hollow = task_driver(task)->context;
    double seconds = seconds_of(task_spec(task));
    if (!seconds && !task_is_instance(task)) {
        task_report_result(task, &(struct task_answer){.state = FSM_TASK_SUCCEEDED, .detail = ""});
        return;
    }
    struct play *play = hive_calloc(1, sizeof *play);
    play->task = task;
    play->timer.data = play;
    uv_timer_init(hollow->loop, &play->timer);
    if (seconds > 0)
        uv_timer_start(&play->timer, on_end, (uint64_t)(seconds * 1000), 0);
    LIST_INSERT_HEAD(&hollow->plays, play, link);
    task_report(task, FSM_TASK_RUNNING, "");
}

/* Reports in the next turn of the loop: the caller holds the lock of the task runner. */
static void stop(void *context, const char *id, uint32_t attempt, int64_t grace_ms)
{
    (void)grace_ms;
    struct hollow *hollow = context;
    struct play *play;
    LIST_FOREACH(play, &hollow->plays, link)
        if (task_attempt(play->task) == attempt && strcmp(task_id(play->task), id) == 0) {
            play->is_stopped = true;
            uv_timer_start(&play->timer, on_end, 0, 0);
        }
}

struct hollow *hollow_create(uv_loop_t *loop)
{
    static const struct driver *const real[DRIVERS] = {&driver_text, &driver_exec, &driver_container};
    struct hollow *hollow = hive_calloc(1, sizeof *hollow);
    hollow->loop = loop;
    LIST_INIT(&hollow->plays);
    for (size_t i = 0; i < DRIVERS; i++)
        hollow->drivers[i] = (struct driver){
            .name = real[i]->name, .check = real[i]->check, .start = start, .stop = stop, .context = hollow};
    return hollow;
}

const struct driver *hollow_driver(const struct hollow *hollow, const struct driver *real)
{
    size_t i = 0;
    while (hollow->drivers[i].name != real->name)
        i++;
    return &hollow->drivers[i];
}

void hollow_destroy(struct hollow *hollow)
{
    struct play *play;
    if (!hollow)
        return;
    while ((play = LIST_FIRST(&hollow->plays)))
        end(play);
    free(hollow);
}
