/* An event for a timer that was moved is not removed: it does nothing. */
#include "sim/loop.h"

#include <assert.h>

#include "hive/clock.h"
#include "sim/observer.h"
#include "sim/trace.h"

/* How often a process is busy after an event, and the longest time until its next turn then. */
#define BUSY_PER_MILLE 50
#define BUSY_US        500
/* Longest time for the answer to a read. A turn answers no more reads after 10 ms. */
#define READ_NS (20 * 1000 * 1000)

static struct node *running;

void loop_enter(struct node *node)
{
    running = node;
}

struct node *loop_node(void)
{
    return running;
}

/* ---- clocks ---- */

/* The queen reads its clock several times in one event. */
static int64_t now_ms(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    if (loop->read_us != node->world->now_us) {
        loop->read_us = node->world->now_us;
        loop->read_ms = node_now_ms(node);
    }
    return loop->read_ms + loop->ahead_ms;
}

int64_t __wrap_hive_clock_monotonic_ms(void)
{
    return now_ms(running);
}

int64_t __wrap_hive_clock_boot_ms(void)
{
    return now_ms(running) + running->clock.asleep_us / 1000;
}

int64_t __wrap_hive_clock_monotonic_us(void)
{
    return sim_clock_us(&running->clock, running->world->now_us) + running->loop.ahead_ms * 1000;
}

int64_t __wrap_hive_clock_offset_ms(void)
{
    return running->clock.unix_ms;
}

/* The queen only measures how long its callbacks take. Virtual time stands still meanwhile. */
uint64_t uv_hrtime(void)
{
    static uint64_t now_ns;
    return now_ns += sim_random_below(&running->world->loop_random, READ_NS);
}

/* ---- handles ---- */

static struct sim_loop *loop_of(const uv_loop_t *uv)
{
    struct node *node = uv->data;
    return &node->loop;
}

int uv_prepare_init(uv_loop_t *uv, uv_prepare_t *prepare)
{
    prepare->loop = uv;
    return 0;
}

int uv_prepare_start(uv_prepare_t *prepare, uv_prepare_cb callback)
{
    prepare->prepare_cb = callback;
    loop_of(prepare->loop)->prepare = prepare;
    return 0;
}

int uv_idle_init(uv_loop_t *uv, uv_idle_t *idle)
{
    idle->loop = uv;
    return 0;
}

int uv_idle_start(uv_idle_t *idle, uv_idle_cb callback)
{
    (void)callback; /* the queen's does nothing */
    loop_of(idle->loop)->idle = idle;
    return 0;
}

int uv_idle_stop(uv_idle_t *idle)
{
    loop_of(idle->loop)->idle = NULL;
    return 0;
}

int uv_timer_init(uv_loop_t *uv, uv_timer_t *timer)
{
    struct sim_loop *loop = loop_of(uv);
    assert(loop->timer_count < LOOP_TIMERS);
    timer->loop = uv;
    timer->timer_cb = NULL;
    loop->timers[loop->timer_count++] = timer;
    return 0;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t timeout_ms, uint64_t repeat_ms)
{
    assert(repeat_ms == 0);
    timer->timer_cb = callback;
    timer->timeout = (uint64_t)now_ms(timer->loop->data) + timeout_ms;
    return 0;
}

/* ---- the thread pool ---- */

static void run_job(uv_work_t *job)
{
    uv_work_cb run = job->work_cb;
    job->work_cb = NULL;
    if (run)
        run(job);
}

static void end_job(struct sim_loop *loop, uv_work_t *job)
{
    uv_work_t **at = &loop->jobs;
    while (*at != job)
        at = (uv_work_t **)&(*at)->reserved[0];
    *at = job->reserved[0];
    job->after_work_cb(job, 0);
}

static void finish_job(struct world *world, unsigned number, uint64_t unused, void *job)
{
    struct node *node = &world->nodes[number];
    (void)unused;
    run_job(job);
    if (!node->disk->is_dead) /* otherwise the process has ended during the job */
        end_job(&node->loop, job);
    loop_continue(node);
}

int uv_queue_work(uv_loop_t *uv, uv_work_t *job, uv_work_cb run, uv_after_work_cb after)
{
    struct node *node = uv->data;
    job->work_cb = run;
    job->after_work_cb = after;
    job->reserved[0] = node->loop.jobs;
    node->loop.jobs = job;
    struct sim_event event = {
        .at_us = node->world->now_us + node_disk_delay_us(node),
        .run = finish_job,
        .argument = job,
        .process = node->process,
        .node = node->number,
    };
    sim_events_add(&node->world->events, &event);
    return 0;
}

/* ---- turns ---- */

static void run_timers(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    uint64_t due_ms = (uint64_t)now_ms(node);
    for (size_t i = 0; i < loop->timer_count; i++) {
        uv_timer_t *timer = loop->timers[i];
        uv_timer_cb callback = timer->timer_cb;
        if (!callback || due_ms < timer->timeout)
            continue;
        timer->timer_cb = NULL;
        callback(timer);
    }
}

/* INT64_MAX: no timer is active. */
static int64_t next_timer_ms(const struct sim_loop *loop)
{
    int64_t next_ms = INT64_MAX;
    for (size_t i = 0; i < loop->timer_count; i++) {
        if (loop->timers[i]->timer_cb && (int64_t)loop->timers[i]->timeout < next_ms)
            next_ms = (int64_t)loop->timers[i]->timeout;
    }
    return next_ms;
}

static void add_event(struct node *node, int64_t at_us, sim_run *run)
{
    struct sim_event event = {.at_us = at_us, .run = run, .process = node->process, .node = node->number};
    sim_events_add(&node->world->events, &event);
}

static sim_run on_timer, on_turn;

static void schedule_timer(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    int64_t now_us = node->world->now_us, timer_ms = next_timer_ms(loop);
    int64_t due_us = timer_ms < INT64_MAX ? sim_clock_world_us(&node->clock, timer_ms) : INT64_MAX;
    due_us = due_us > now_us ? due_us : now_us + 1;
    if (loop->wake_us <= due_us)
        return;
    loop->wake_us = due_us;
    add_event(node, due_us, on_timer);
}

static void turn_soon(struct node *node)
{
    struct world *world = node->world;
    node->loop.is_busy = true;
    add_event(node, world->now_us + sim_random_between(&world->loop_random, 1, BUSY_US), on_turn);
}

static void run_handles(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    loop->turns++;
    run_timers(node);
    if (loop->prepare)
        loop->prepare->prepare_cb(loop->prepare);
    while (loop->closing_count > 0) {
        uv_handle_t *handle = loop->closing[--loop->closing_count];
        handle->close_cb(handle);
    }
}

/* Messages can hide a late timer, because they also cause turns. */
static void check_timer(struct node *node)
{
    int64_t due_ms = replica_deadline_ms(node->replica), timer_ms = next_timer_ms(&node->loop);
    if (node->loop.prepare && node != node->world->stopping && timer_ms > due_ms && timer_ms > now_ms(node))
        world_fail(node->world, "%s waits %lld ms too long", node->address, (long long)(timer_ms - due_ms));
}

static void turn(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    loop->is_busy = false;
    run_handles(node);
    observer_check(node);
    trace_step(node);
    if (loop->idle) {
        turn_soon(node);
        return;
    }
    check_timer(node);
    schedule_timer(node);
}

static void on_turn(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    (void)argument;
    turn(&world->nodes[number]);
}

static void on_timer(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    struct node *node = &world->nodes[number];
    struct sim_loop *loop = &node->loop;
    (void)unused;
    (void)argument;
    if (world->now_us < loop->wake_us)
        return;
    loop->wake_us = INT64_MAX;
    if (loop->is_busy)
        return; /* the next turn runs the timers */
    if (now_ms(node) >= next_timer_ms(loop))
        turn(node);
    else
        schedule_timer(node);
}

void loop_continue(struct node *node)
{
    if (!node_is_alive(node) || node->loop.is_busy)
        return;
    if (sim_random_chance(&node->world->loop_random, BUSY_PER_MILLE))
        turn_soon(node);
    else
        turn(node);
}

static void forget_timer(struct sim_loop *loop, const uv_handle_t *handle)
{
    for (size_t i = 0; i < loop->timer_count; i++) {
        if ((uv_handle_t *)loop->timers[i] == handle)
            loop->timers[i] = loop->timers[--loop->timer_count];
    }
}

void uv_close(uv_handle_t *handle, uv_close_cb callback)
{
    struct sim_loop *loop = loop_of(handle->loop);
    assert(loop->closing_count < LOOP_HANDLES);
    forget_timer(loop, handle);
    if ((uv_handle_t *)loop->prepare == handle)
        loop->prepare = NULL;
    if ((uv_handle_t *)loop->idle == handle)
        loop->idle = NULL;
    handle->close_cb = callback;
    loop->closing[loop->closing_count++] = handle;
    if (!loop->is_busy)
        turn_soon(handle->loop->data);
}

/* ---- start and end ---- */

void loop_start(struct node *node)
{
    node->loop = (struct sim_loop){.uv.data = node, .wake_us = INT64_MAX, .read_us = -1};
}

void loop_crash(struct node *node)
{
    struct world *world = node->world;
    if (node->loop.jobs && !node->disk->is_dead && sim_random_chance(&world->disk_random, 700)) {
        sim_disk_crash_after(node->disk, 1 + sim_random_below(&world->disk_random, 8));
        run_job(node->loop.jobs);
    }
}

/* Nothing that a crashed process does has an effect on the world. It only has to free its memory, and its
 * time jumps to the next timer. */
static void run_alone(struct node *node)
{
    struct sim_loop *loop = &node->loop;
    while (loop->jobs) {
        run_job(loop->jobs);
        end_job(loop, loop->jobs);
    }
    int64_t timer_ms = next_timer_ms(loop);
    if (!loop->idle && loop->closing_count == 0 && timer_ms < INT64_MAX && timer_ms > now_ms(node))
        loop->ahead_ms += timer_ms - now_ms(node);
    run_handles(node);
}

/* Only called while a queen stops. The rest of the world goes on until its next turn. */
int uv_run(uv_loop_t *uv, uv_run_mode mode)
{
    struct node *node = uv->data;
    uint64_t turns = node->loop.turns;
    (void)mode;
    while (node->loop.turns == turns && !node->is_crashing)
        world_step(node->world, INT64_MAX);
    loop_enter(node);
    if (node->loop.turns == turns)
        run_alone(node);
    return 0;
}
