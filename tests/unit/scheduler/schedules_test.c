/* An hourly schedule in virtual time. Times are minutes of the leader's wall clock. */
#include "scheduler/schedules.h"

#include "unit/state/fixture.h"

#define APPLY(...) apply((struct fsm_command){.type = __VA_ARGS__})
#define PROGRAM(times, text)                                                                                 \
    .name = bytes_of("backup"), .kind = bytes_of("exec"), .spec = bytes_of(text), .cron = bytes_of(times)

static uint64_t schedule;
static struct schedules_cache cache;

static bool plan(int64_t minute, struct fsm_command *command)
{
    struct fsm_task task = task_of(schedule);
    struct schedules_clock clock = {minute * 60000, minute * 60000 - task.schedule->changed_at_ms};
    return schedules_plan(fsm, &task, clock, &cache, command);
}

/* Returns the new run, or 0. With a new run, the state passes through a snapshot. */
static uint64_t tick(int64_t minute)
{
    struct fsm_command command;
    uint64_t run = plan(minute, &command) ? apply(command).task : 0, digest = fsm_digest(fsm);
    if (run)
        fsm = copy_of(fsm);
    assert_true(fsm_digest(fsm) == digest);
    assert_false(plan(minute, &command));
    return run;
}

static uint64_t start(uint64_t run)
{
    assert_int_equal(assign(run, "a:1").status, FSM_OK);
    return run;
}

static void complete(uint64_t run)
{
    assert_int_equal(update(run, "a:1", 1, FSM_TASK_SUCCEEDED).status, FSM_OK);
}

static void begin_hourly(void)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    register_drone("a:1");
    cache = (struct schedules_cache){0};
    schedule = APPLY(FSM_SCHEDULE_CREATE, PROGRAM("0 * * * *", "first")).task;
    assert_false(tick(1));
}

TEST(each_due_time_makes_one_run_even_if_two_leaders_propose_it)
{
    struct fsm_command stale;
    begin_hourly();
    for (int minute = 60; minute <= 120; minute += 60) {
        assert_false(tick(minute - 1));
        assert_true(plan(minute, &stale));
        complete(start(tick(minute)));
        assert_int_equal(apply(stale).status, FSM_CONFLICT);
        assert_false(tick(minute - 5)); /* a leader whose clock is slow */
        assert_false(tick(minute));
    }
}

TEST(one_run_follows_an_outage_of_queens_or_drones)
{
    begin_hourly();
    complete(start(tick(610)));
    assert_false(tick(659));
    uint64_t pending = tick(660);
    assert_false(tick(720));
    complete(start(pending));
    assert_false(tick(779));
    assert_true(tick(780));
}

TEST(runs_do_not_overlap)
{
    begin_hourly();
    uint64_t run = start(tick(60));
    assert_false(tick(190));
    assert_int_equal(APPLY(FSM_TASK_RESTART, .task = schedule).status, FSM_CONFLICT);
    complete(run);
    assert_int_equal(APPLY(FSM_TASK_RESTART, .task = run).status, FSM_CONFLICT);
    run = start(tick(191));
    APPLY(FSM_TASK_STOP, .task = schedule);
    assert_true(task_of(run).is_stopping);
    schedule = APPLY(FSM_TASK_RESTART, .task = schedule).task;
    assert_false(tick(239));
    assert_false(tick(240));
    complete(run);
    assert_true(tick(241));
}

TEST(an_update_keeps_a_due_time_unless_it_changes_the_times)
{
    begin_hourly();
    APPLY(FSM_SCHEDULE_CHANGE, .task = schedule, PROGRAM("0 * * * *", "second"));
    uint64_t run = start(tick(61));
    assert_memory_equal(task_of(run).spec.data, "second", 6);
    complete(run);
    APPLY(FSM_SCHEDULE_CHANGE, .task = schedule, PROGRAM("10 * * * *", "second"));
    assert_false(tick(100));
    assert_false(tick(129));
    assert_true(tick(130));
}

TEST(a_clock_that_was_far_ahead_does_not_block_it)
{
    begin_hourly();
    complete(start(tick(1000000)));
    assert_false(tick(70));
    assert_true(tick(120));
}

/* The run begins at a full hour of the wrong clock, which is corrected `delay` minutes later. */
static int minutes_between_runs(int error, int delay)
{
    const int ran = 60000 - error;
    struct fsm_command command;
    begin_hourly();
    uint64_t run = start(tick(ran + error));
    complete(run);
    for (int minute = ran + delay;; minute++) {
        struct fsm_task task = task_of(schedule);
        struct schedules_clock clock = {minute * INT64_C(60000),
                                        ran * INT64_C(60000) - task_of(run).submitted_at_ms};
        while (schedules_plan(fsm, &task, clock, &cache, &command)) {
            if (apply(command).task)
                return minute - ran;
            task = task_of(schedule);
        }
    }
}

TEST(it_keeps_its_pace_whatever_the_error_of_the_clock_was)
{
    for (int error = 1; error < 400; error += 3) {
        assert_in_range(minutes_between_runs(error, 0), 30, 90);
        assert_in_range(minutes_between_runs(error, 25), 30, 90);
    }
}

TEST(a_restore_holds_it_with_its_run)
{
    begin_hourly();
    uint64_t run = start(tick(60));
    fsm_begin_at(fsm, fsm_log_hash(fsm).index + 1, FSM_FORMAT);
    assert_int_equal(task_of(schedule).state, FSM_TASK_HELD);
    assert_int_equal(APPLY(FSM_SCHEDULE_CREATE, PROGRAM("@daily", "other")).status, FSM_CONFLICT);
    assert_int_equal(APPLY(FSM_TASK_RELEASE, .task = schedule).released, 2);
    assert_int_equal(task_of(run).state, FSM_TASK_PENDING);
    assert_false(tick(600));
}
