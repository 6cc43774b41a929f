/* The tasks of a drone: one run for each id and attempt, never more than the capacity, and an answer to every
 * request. */
#include "drone/task_runner.h"
#include "lib/unit.h"

#include <errno.h>
#include <sched.h>
#include <semaphore.h>

#include "lib/await.h"
#include "lib/captured_log.h"

#define REMEMBERED 4
#define CAPACITY   2

struct reply {
    sem_t arrived;
    int count, code;
    enum fsm_task_state state;
    char detail[64];
};

static void take_reply(const struct task_answer *answer, void *context)
{
    struct reply *reply = context;
    reply->count++;
    reply->code = answer->code;
    reply->state = answer->state;
    snprintf(reply->detail, sizeof reply->detail, "%s", answer->detail);
    sem_post(&reply->arrived);
}

static void await(sem_t *semaphore)
{
    while (sem_wait(semaphore) == -1 && errno == EINTR)
        ;
}

/* Drivers that the test controls. `started` is written by the task thread, and read once its answer
 * arrived. */
static int started;
static struct task *running;
static sem_t gate, entered;

static int accept_any(const cJSON *spec, struct hive_error *error)
{
    (void)spec, (void)error;
    return 0;
}

static void start_and_succeed(struct task *task)
{
    started++;
    task_report(task, FSM_TASK_SUCCEEDED, "");
}

static void start_and_run(struct task *task)
{
    started++;
    running = task;
    task_report(task, FSM_TASK_RUNNING, "");
}

static void start_and_block(struct task *task)
{
    started++;
    sem_post(&entered);
    await(&gate);
    task_report(task, FSM_TASK_SUCCEEDED, "");
}

static void start_and_wait_for_the_end(struct task *task)
{
    started++;
    sem_post(&entered);
    while (!task_is_stopping(task))
        sched_yield();
    task_report(task, FSM_TASK_SUCCEEDED, "");
}

static char stopped[64];

static void write_stopped(void *context, const char *id, uint32_t attempt, int64_t grace_ms)
{
    assert_int_equal(grace_ms, 0);
    assert_null(context);
    snprintf(stopped, sizeof stopped, "%s %u", id, attempt);
}

#define DRIVER(function)                                                                                     \
    {                                                                                                        \
        .name = #function, .check = accept_any, .start = function                                            \
    }

static const struct driver succeeds = DRIVER(start_and_succeed), runs = DRIVER(start_and_run),
                           blocks = DRIVER(start_and_block), lasts = DRIVER(start_and_wait_for_the_end),
                           stops = {.name = "program", .start = start_and_run, .stop = write_stopped};

static struct task_runner *task_runner;
static const char *cluster; /* that gives the orders */

static void submit(const struct driver *driver, const char *id, uint32_t attempt, struct reply *reply)
{
    *reply = (struct reply){0};
    sem_init(&reply->arrived, 0, 0);
    struct task_order order = {.id = id,
                               .attempt = attempt,
                               .queen = "127.0.0.1:1",
                               .cluster = cluster,
                               .driver = driver,
                               .spec = cJSON_CreateString("the spec")};
    task_runner_submit(task_runner, &order, take_reply, reply);
    assert_null(order.spec);
}

static struct reply run(const struct driver *driver, const char *id, uint32_t attempt)
{
    struct reply reply;
    submit(driver, id, attempt, &reply);
    await(&reply.arrived);
    return reply;
}

BEFORE_EACH
{
    started = 0;
    cluster = "a";
    sem_init(&gate, 0, 0);
    sem_init(&entered, 0, 0);
    task_runner = task_runner_create(CAPACITY, REMEMBERED);
    assert_int_equal(task_runner_start(task_runner, NULL), 0);
}

AFTER_EACH
{
    task_runner_destroy(task_runner);
}

static void check_health(const char *expected)
{
    struct hive_buffer json = {0};
    task_runner_health_json(task_runner, &json);
    assert_string_equal(json.data, expected);
    hive_buffer_finish(&json);
}

TEST(each_attempt_runs_once)
{
    static const struct {
        uint32_t attempt;
        int code, started;
    } requests[] = {{1, 0, 1}, {1, 0, 1}, {3, 0, 2}, {2, -ESTALE, 2}, {3, 0, 2}};
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        struct reply reply = run(&succeeds, "task-1", requests[i].attempt);
        assert_int_equal(reply.code, requests[i].code);
        assert_true(reply.code || reply.state == FSM_TASK_SUCCEEDED);
        assert_int_equal(started, requests[i].started);
    }
    run(&succeeds, "task-2", 1);
    assert_int_equal(started, 3);
    check_health(",\"running\":0,\"done\":3,\"failed\":0,\"tasks\":[],\"starting_count\":0");
}

TEST(repeated_requests_wait_for_the_result_but_only_the_last_ones)
{
    enum { REQUESTS = 20 };
    static struct reply replies[REQUESTS];
    submit(&blocks, "task-1", 1, &replies[0]);
    await(&entered);
    for (int i = 1; i < REQUESTS; i++)
        submit(&blocks, "task-1", 1, &replies[i]);
    for (int i = 0; i < REQUESTS; i++) {
        bool is_waiting = i >= REQUESTS - 2;
        assert_int_equal(replies[i].count, !is_waiting);
        assert_int_equal(replies[i].code, is_waiting ? 0 : -EBUSY);
    }
    sem_post(&gate);
    for (int i = REQUESTS - 2; i < REQUESTS; i++) {
        await(&replies[i].arrived);
        assert_int_equal(replies[i].state, FSM_TASK_SUCCEEDED);
    }
    assert_int_equal(started, 1);
}

TEST(tasks_that_are_not_ready_are_counted_and_listed_last)
{
    run(&runs, "task-1", 1);
    task_report_result(running,
                       &(struct task_answer){.state = FSM_TASK_RUNNING, .detail = "", .is_starting = true});
    run(&runs, "task-2", 1);
    check_health(
        ",\"running\":2,\"done\":0,\"failed\":0,\"tasks\":[{\"id\":\"task-2\",\"state\":\"running\"},"
        "{\"id\":\"task-1\",\"state\":\"running\"}],\"starting_count\":1");
}

TEST(a_drone_at_capacity_is_busy_until_a_task_ends)
{
    assert_int_equal(run(&runs, "task-1", 1).state, FSM_TASK_RUNNING);
    struct task *first = running;
    run(&runs, "task-2", 1);
    check_health(
        ",\"running\":2,\"done\":0,\"failed\":0,\"tasks\":[{\"id\":\"task-1\",\"state\":\"running\"},"
        "{\"id\":\"task-2\",\"state\":\"running\"}],\"starting_count\":0");
    assert_int_equal(run(&succeeds, "task-3", 1).code, -EBUSY);
    assert_int_equal(run(&runs, "task-1", 1).state, FSM_TASK_RUNNING); /* it is known already */

    task_report(first, FSM_TASK_FAILED, "out of luck");
    struct reply reply = run(&runs, "task-1", 1);
    assert_int_equal(reply.state, FSM_TASK_FAILED);
    assert_string_equal(reply.detail, "out of luck");
    assert_int_equal(run(&succeeds, "task-3", 1).code, 0);
    task_report(running, FSM_TASK_SUCCEEDED, "");
    check_health(",\"running\":0,\"done\":3,\"failed\":1,\"tasks\":[],\"starting_count\":0");
    assert_int_equal(started, 3);
}

TEST(running_tasks_and_the_last_results_are_kept)
{
    char id[32];
    run(&runs, "task-long", 1);
    for (int i = 0; i <= REMEMBERED; i++) {
        snprintf(id, sizeof id, "task-%d", i);
        run(&succeeds, id, 1);
    }
    int before = started;
    run(&succeeds, "task-1", 1);
    assert_int_equal(run(&runs, "task-long", 1).state, FSM_TASK_RUNNING);
    assert_int_equal(started, before);
    run(&succeeds, "task-0", 1);
    assert_int_equal(started, before + 1);
}

static void start_and_refuse(struct task *task)
{
    started++;
    task_refuse(task, "the disk is full");
}

TEST(a_task_that_this_drone_cannot_start_may_come_again)
{
    static const struct driver refuses = DRIVER(start_and_refuse);
    for (int i = 0; i < CAPACITY + 1; i++) {
        struct reply reply = run(&refuses, "task-1", 1);
        assert_int_equal(reply.code, -EIO);
        assert_string_equal(reply.detail, "the disk is full");
    }
    assert_int_equal(run(&succeeds, "task-1", 1).code, 0);
    assert_int_equal(started, CAPACITY + 2);
}

/* As at a disk that hangs. Another drone can run the tasks that wait. */
TEST(tasks_do_not_wait_for_a_start_that_hangs)
{
    struct reply hanging, queued;
    submit(&blocks, "task-1", 1, &hanging);
    await(&entered);
    submit(&succeeds, "task-2", 1, &queued);
    assert_false(task_runner_is_stalled(task_runner));
    AWAIT(task_runner_is_stalled(task_runner));
    assert_int_equal(run(&succeeds, "task-2", 1).code, -EIO);
    await(&queued.arrived);
    assert_int_equal(queued.code, -EIO);
    sem_post(&gate);
    await(&hanging.arrived);
    AWAIT(!task_runner_is_stalled(task_runner));
    assert_int_equal(run(&succeeds, "task-3", 1).code, 0);
    assert_int_equal(started, 2);
}

TEST(a_drone_that_stops_refuses_tasks_that_have_not_begun)
{
    struct reply begun, queued;
    submit(&lasts, "task-1", 1, &begun);
    await(&entered);
    submit(&succeeds, "task-2", 1, &queued);
    task_runner_stop(task_runner);
    await(&begun.arrived);
    await(&queued.arrived);
    assert_int_equal(begun.code, 0);
    assert_int_equal(begun.state, FSM_TASK_SUCCEEDED);
    assert_int_equal(queued.code, -ESHUTDOWN);
    assert_int_equal(run(&succeeds, "task-3", 1).code, -ESHUTDOWN);
    assert_int_equal(run(&lasts, "task-1", 1).code, 0); /* its result is known */
    assert_int_equal(started, 1);
}

static void start_and_say_nothing(struct task *task)
{
    running = task;
    sem_post(&entered);
}

/* Such as a program that is not healthy yet, and continues without its drone. */
TEST(a_drone_that_stops_leaves_no_request_without_an_answer)
{
    static const struct driver is_silent = DRIVER(start_and_say_nothing);
    struct reply reply;
    submit(&is_silent, "task-1", 1, &reply);
    await(&entered);
    task_runner_stop(task_runner);
    assert_int_equal(reply.count, 0);
    task_runner_answer_rest(task_runner);
    await(&reply.arrived);
    assert_int_equal(reply.code, -ESHUTDOWN);
    assert_int_equal(run(&is_silent, "task-1", 1).code, -ESHUTDOWN);
}

/* The answer about one attempt, after stopping it or not. */
static struct reply ask(const char *id, uint32_t attempt, bool stop)
{
    struct reply reply = {0};
    sem_init(&reply.arrived, 0, 0);
    if (stop)
        task_runner_stop_task(task_runner,
                              &(struct task_order){.id = id, .attempt = attempt, .cluster = cluster},
                              take_reply, &reply);
    else
        task_runner_find(task_runner, "", id, attempt, false, take_reply, &reply);
    assert_int_equal(reply.count, 1);
    return reply;
}

/* On loopback, everybody may ask. */
TEST(only_a_queen_takes_a_result)
{
    struct reply reply = {0};
    sem_init(&reply.arrived, 0, 0);
    assert_int_equal(run(&runs, "task-1", 1).state, FSM_TASK_RUNNING);
    task_report(running, FSM_TASK_SUCCEEDED, "");
    assert_true(task_runner_has_news(task_runner));
    assert_int_equal(ask("task-1", 1, false).state, FSM_TASK_SUCCEEDED);
    assert_true(task_runner_has_news(task_runner));
    task_runner_find(task_runner, "", "task-1", 1, true, take_reply, &reply);
    assert_false(task_runner_has_news(task_runner));
}

TEST(a_running_task_is_stopped_by_its_driver)
{
    stopped[0] = '\0';
    assert_int_equal(ask("task-1", 1, false).code, -ENOENT);
    run(&stops, "task-1", 1);
    assert_int_equal(ask("task-1", 1, false).state, FSM_TASK_RUNNING);
    assert_int_equal(ask("task-1", 1, true).state, FSM_TASK_RUNNING);
    assert_string_equal(stopped, "task-1 1");
    task_report(running, FSM_TASK_STOPPED, "");
    stopped[0] = '\0';
    assert_int_equal(ask("task-1", 1, true).state, FSM_TASK_STOPPED);
    assert_string_equal(stopped, "");
}

TEST(a_task_that_was_stopped_before_its_order_arrives_is_never_started)
{
    assert_int_equal(ask("task-1", 2, true).state, FSM_TASK_STOPPED);
    assert_int_equal(run(&stops, "task-1", 2).state, FSM_TASK_STOPPED);
    assert_int_equal(run(&stops, "task-1", 1).code, -ESTALE);
    assert_int_equal(started, 0);
    assert_int_equal(run(&stops, "task-1", 3).state, FSM_TASK_RUNNING);
}

TEST(the_id_of_a_stray_can_be_used_by_a_later_task)
{
    struct task *stray = task_runner_adopt(task_runner, &stops, "task-1", 1, "earlier", FSM_TASK_RUNNING);
    stopped[0] = '\0';
    ask("task-1", UINT32_MAX, true);
    assert_string_equal(stopped, "task-1 1");
    task_report(stray, FSM_TASK_STOPPED, "");
    struct reply reply = run(&stops, "task-1", 1);
    assert_int_equal(reply.code, 0);
    assert_int_equal(reply.state, FSM_TASK_RUNNING);
}

TEST(a_later_attempt_waits_until_the_earlier_one_has_ended)
{
    struct task *first = task_runner_adopt(task_runner, &stops, "task-1", 1, "a", FSM_TASK_RUNNING);
    assert_int_equal(ask("task-1", 1, false).state, FSM_TASK_RUNNING);
    stopped[0] = '\0';
    assert_int_equal(run(&stops, "task-1", 2).code, -EBUSY);
    assert_string_equal(stopped, "task-1 1");
    task_report(first, FSM_TASK_STOPPED, "");
    assert_int_equal(run(&stops, "task-1", 2).state, FSM_TASK_RUNNING);
}

TEST(an_attempt_is_resumed_only_if_no_queen_knows_its_end)
{
    run(&stops, "task-1", 1);
    assert_null(task_runner_resume(task_runner, "task-1", 1));
    task_report(running, FSM_TASK_FAILED, "");
    assert_ptr_equal(task_runner_resume(task_runner, "task-1", 1), running);
    assert_int_equal(ask("task-1", 1, false).state, FSM_TASK_RUNNING);
    task_report(running, FSM_TASK_FAILED, "");
    assert_int_equal(run(&stops, "task-1", 1).state, FSM_TASK_FAILED);
    assert_null(task_runner_resume(task_runner, "task-1", 1));

    run(&stops, "task-2", 1);
    ask("task-2", 1, true);
    task_report(running, FSM_TASK_FAILED, "");
    assert_null(task_runner_resume(task_runner, "task-2", 1));

    run(&stops, "task-3", 1);
    task_report(running, FSM_TASK_FAILED, "");
    run(&stops, "task-3", 2);
    assert_null(task_runner_resume(task_runner, "task-3", 1));
}

TEST(a_failure_is_logged_once)
{
    captured_log_start();
    task_report(task_runner_adopt(task_runner, &stops, "task-1", 1, "a", FSM_TASK_FAILED), FSM_TASK_FAILED,
                "");
    assert_int_equal(captured_log_count("task failed"), 0); /* the earlier drone has logged it */
    task_report(task_runner_adopt(task_runner, &stops, "task-2", 1, "a", FSM_TASK_RUNNING), FSM_TASK_FAILED,
                "");
    assert_int_equal(captured_log_count("task failed"), 1);
    captured_log_stop();
}

/* A new cluster counts its tasks from the beginning. */
TEST(a_result_is_never_that_of_another_cluster)
{
    run(&succeeds, "task-1", 1);
    run(&succeeds, "task-2", 2);
    assert_int_equal(started, 2);
    cluster = ""; /* of an older version, which may be that of the tasks */
    assert_int_equal(run(&succeeds, "task-1", 1).state, FSM_TASK_SUCCEEDED);
    assert_int_equal(started, 2);
    cluster = "b";
    assert_int_equal(run(&runs, "task-1", 1).state, FSM_TASK_RUNNING);
    assert_int_equal(run(&runs, "task-2", 1).state, FSM_TASK_RUNNING);
    assert_int_equal(started, 4);
    assert_int_equal(ask("task-2", 2, false).code, -ENOENT);
}

TEST(a_task_waits_until_that_of_another_cluster_has_ended)
{
    struct task *other = task_runner_adopt(task_runner, &stops, "task-1", 1, "a", FSM_TASK_RUNNING);
    cluster = "b";
    stopped[0] = '\0';
    assert_int_equal(run(&stops, "task-1", 1).code, -EBUSY);
    assert_string_equal(stopped, "task-1 1");
    task_report(other, FSM_TASK_STOPPED, "");
    assert_int_equal(run(&stops, "task-1", 1).state, FSM_TASK_RUNNING);
    assert_int_equal(started, 1);
}
