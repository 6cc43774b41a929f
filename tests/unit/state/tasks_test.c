/* The tables of tasks and drones: transitions, listings and limits, and what a restored cluster does with
 * unfinished tasks. */
#include "unit/state/fixture.h"

/* ---- tasks ---- */

TEST(a_task_records_its_assignment_and_its_end)
{
    begin();
    register_drone("h:1");
    struct fsm_result result = apply((struct fsm_command){
        .type = FSM_TASK_SUBMIT, .time_ms = 2000, .name = bytes_of("greet"), .text = bytes_of("hello")});
    assert_int_equal(result.task, 2); /* the log index */
    struct fsm_task task = task_of(2);
    assert_string_equal(task.name, "greet");
    assert_int_equal(task.text.size, 5);
    assert_memory_equal(task.text.data, "hello", 5);
    assert_int_equal(task.state, FSM_TASK_PENDING);
    assert_string_equal(task.drone, "");
    assert_int_equal(task.submitted_at_ms, 2000);
    assert_int_equal(task.assigned_at_ms, 0);

    assert_int_equal(assign(2, "h:1").attempt, 1);
    task = task_of(2);
    assert_string_equal(task.drone, "h:1");
    assert_int_equal(task.attempt, 1);
    assert_int_equal(task.assigned_at_ms, 3000);

    update(2, "h:1", 1, FSM_TASK_RUNNING);
    assert_int_equal(task_of(2).finished_at_ms, 0);
    assert_int_equal(drone_of("h:1").task_count, 1);
    update(2, "h:1", 1, FSM_TASK_FAILED);
    task = task_of(2);
    assert_string_equal(task.detail, "why");
    assert_int_equal(task.finished_at_ms, 4000);
    assert_int_equal(drone_of("h:1").task_count, 0);
}

/* Drones h:1 and h:2, and task 3, which is in this state on h:1. */
static void begin_with_task(enum fsm_task_state state)
{
    begin();
    register_drone("h:1");
    register_drone("h:2");
    submit("text");
    if (state >= FSM_TASK_ASSIGNED)
        assign(3, "h:1");
    if (state >= FSM_TASK_RUNNING)
        update(3, "h:1", 1, state);
    assert_int_equal(task_of(3).state, state);
}

TEST(tasks_change_state_in_one_direction)
{
    for (enum fsm_task_state from = FSM_TASK_PENDING; from <= FSM_TASK_LOST; from++) {
        for (enum fsm_task_state to = FSM_TASK_RUNNING; to <= FSM_TASK_LOST; to++) {
            bool is_allowed = (from == FSM_TASK_ASSIGNED || from == FSM_TASK_RUNNING) && to > from;
            begin_with_task(from);
            if (update(3, "h:1", 1, to).status != (is_allowed ? FSM_OK : FSM_CONFLICT))
                fail_msg("%s to %s", fsm_task_state_name(from), fsm_task_state_name(to));
            assert_int_equal(task_of(3).state, is_allowed ? to : from);
        }
        begin_with_task(from);
        assert_int_equal(assign(3, "h:2").status, from == FSM_TASK_PENDING ? FSM_OK : FSM_CONFLICT);
        assert_int_equal(drone_of("h:2").task_count, from == FSM_TASK_PENDING);
        /* A drone can return a task that it has not started. */
        begin_with_task(from);
        assert_int_equal(update(3, "h:1", 1, FSM_TASK_PENDING).status,
                         from == FSM_TASK_ASSIGNED ? FSM_OK : FSM_CONFLICT);
        if (from == FSM_TASK_ASSIGNED)
            assert_int_equal(assign(3, "h:2").attempt, 2);
    }
}

TEST(updates_count_only_for_the_current_assignment)
{
    begin_with_task(FSM_TASK_ASSIGNED);
    for (enum fsm_task_state state = FSM_TASK_PENDING; state <= FSM_TASK_SUCCEEDED; state += 3) {
        assert_int_equal(update(3, "h:2", 1, state).status, FSM_CONFLICT);
        assert_int_equal(update(3, "h:", 1, state).status, FSM_CONFLICT);
        assert_int_equal(update(3, "h:1", 0, state).status, FSM_CONFLICT);
        assert_int_equal(update(3, "h:1", 2, state).status, FSM_CONFLICT);
    }
    assert_int_equal(update(3, "h:1", 1, FSM_TASK_SUCCEEDED).status, FSM_OK);
    begin_with_task(FSM_TASK_PENDING);
    assert_int_equal(assign(3, "h:9").status, FSM_NOT_FOUND);
    assert_int_equal(assign(99, "h:1").status, FSM_NOT_FOUND);
    assert_int_equal(update(99, "h:1", 1, FSM_TASK_RUNNING).status, FSM_NOT_FOUND);
}

TEST(a_drone_gets_as_many_tasks_as_its_capacity)
{
    begin();
    register_drone("h:1"); /* 4 at once */
    for (int i = 0; i < 4; i++)
        assert_int_equal(assign(submit("text").task, "h:1").status, FSM_OK);
    uint64_t task = submit("text").task;
    assert_int_equal(assign(task, "h:1").status, FSM_CONFLICT);
    update(2, "h:1", 1, FSM_TASK_SUCCEEDED);
    assert_int_equal(assign(task, "h:1").status, FSM_OK);
}

struct listing {
    struct hive_buffer text;
    int left;
};

static bool list_task(const struct fsm_task *task, void *context)
{
    struct listing *listing = context;
    hive_buffer_format(&listing->text, "%" PRIu64 " ", task->number);
    return --listing->left > 0;
}

static void assert_tasks(bool all, uint64_t after, int limit, const char *expected)
{
    struct listing listing = {.left = limit};
    hive_buffer_append_text(&listing.text, "");
    if (all)
        fsm_task_each(fsm, after, list_task, &listing);
    else
        fsm_task_each_unfinished(fsm, list_task, &listing);
    assert_string_equal(listing.text.data, expected);
    hive_buffer_finish(&listing.text);
}

TEST(tasks_are_listed_by_number)
{
    begin();
    register_drone("h:1");
    for (uint64_t task = 2; task <= 6; task++)
        submit("text");
    for (uint64_t task = 3; task <= 5; task++)
        assign(task, "h:1");
    update(3, "h:1", 1, FSM_TASK_SUCCEEDED);
    update(5, "h:1", 1, FSM_TASK_RUNNING);
    assert_tasks(false, 0, 100, "2 4 5 6 ");
    assert_tasks(false, 0, 2, "2 4 ");
    assert_tasks(true, 0, 100, "2 3 4 5 6 ");
    assert_tasks(true, 3, 100, "4 5 6 ");
    assert_tasks(true, 3, 1, "4 ");
    assert_tasks(true, 6, 100, "");
    remove_drone("h:1"); /* task 4 is pending again, task 5 is lost */
    assert_tasks(false, 0, 100, "2 4 6 ");
}

/* ---- programs: tasks of any kind but "text" ---- */

/* For the rules that logs of 1.0.0 rely on. In later formats, the leader takes these decisions. */
static void keep_format_3(void)
{
    fsm_set_format(fsm, 3);
}

static void begin_with_program(enum fsm_restart restart)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    register_drone("h:1");
    struct fsm_result result = apply((struct fsm_command){.type = FSM_TASK_CREATE,
                                                          .name = bytes_of("web"),
                                                          .kind = bytes_of("exec"),
                                                          .spec = bytes_of("{}"),
                                                          .restart = restart});
    assert_int_equal(result.task, 2);
}

static struct fsm_result report(enum fsm_task_state state, uint32_t exit_code, int64_t time_ms)
{
    return apply((struct fsm_command){.type = FSM_TASK_REPORT,
                                      .time_ms = time_ms,
                                      .task = 2,
                                      .attempt = task_of(2).attempt,
                                      .drone = bytes_of("h:1"),
                                      .state = state,
                                      .detail = bytes_of(state > FSM_TASK_RUNNING ? "because" : ""),
                                      .exit_code = exit_code});
}

static struct fsm_result stop(uint64_t task)
{
    return apply((struct fsm_command){.type = FSM_TASK_STOP, .time_ms = 7000, .task = task});
}

static void print_event(const struct fsm_task_event *event, void *context)
{
    hive_buffer_format(context, "%s %u", fsm_task_state_name(event->state), event->attempt);
    if (event->exit_code != FSM_NO_EXIT_CODE)
        hive_buffer_format(context, " exit %u", event->exit_code);
    hive_buffer_format(context, " %.*s; ", (int)event->detail.size, event->detail.data);
}

static void assert_events(const char *expected)
{
    struct hive_buffer text = {0};
    struct fsm_task task = task_of(2);
    hive_buffer_append_text(&text, "");
    fsm_task_each_event(&task, print_event, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
}

TEST(a_program_has_an_exit_code_and_a_history)
{
    begin_with_program(FSM_RESTART_NEVER);
    assert_string_equal(task_of(2).kind, "exec");
    assert_memory_equal(task_of(2).spec.data, "{}", 2);
    assign(2, "h:1");
    report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
    assert_int_equal(task_of(2).started_at_ms, 5000);
    report(FSM_TASK_FAILED, 3, 6000);
    assert_int_equal(task_of(2).state, FSM_TASK_FAILED);
    assert_int_equal(task_of(2).exit_code, 3);
    assert_events("assigned 1 ; running 1 ; failed 1 exit 3 because; ");
    fsm = copy_of(fsm);
    assert_events("assigned 1 ; running 1 ; failed 1 exit 3 because; ");
}

TEST(a_failed_program_is_restarted_after_longer_and_longer_pauses)
{
    begin_with_program(FSM_RESTART_ON_FAILURE);
    int64_t time_ms = 10000, pause_ms = HIVE_RESTART_FIRST_MS;
    for (int i = 0; i < 12; i++) {
        assert_int_equal(assign(2, "h:1").status, FSM_OK);
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, time_ms);
        report(FSM_TASK_FAILED, 1, time_ms);
        assert_int_equal(task_of(2).state, FSM_TASK_PENDING);
        assert_int_equal(task_of(2).not_before_ms, time_ms + pause_ms);
        assert_string_equal(task_of(2).detail, "because");
        assert_int_equal(drone_of("h:1").task_count, 0);
        pause_ms = 2 * pause_ms < HIVE_RESTART_MOST_MS ? 2 * pause_ms : HIVE_RESTART_MOST_MS;
    }
    assign(2, "h:1"); /* and now it runs well for a while */
    report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, time_ms);
    report(FSM_TASK_FAILED, 1, time_ms + HIVE_RESTART_STABLE_MS);
    assert_int_equal(task_of(2).not_before_ms, time_ms + HIVE_RESTART_STABLE_MS + HIVE_RESTART_FIRST_MS);
    assign(2, "h:1");
    report(FSM_TASK_SUCCEEDED, 0, time_ms);
    assert_int_equal(task_of(2).state, FSM_TASK_SUCCEEDED);
    assert_int_equal(task_of(2).attempt, 14);
}

TEST(a_program_that_does_one_job_after_the_other_is_always_restarted_soon)
{
    begin_with_program(FSM_RESTART_ALWAYS);
    int64_t time_ms = 10000, pause_ms = HIVE_RESTART_FIRST_MS;
    for (int i = 0; i < 6; i++) {
        assign(2, "h:1");
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, time_ms);
        time_ms += HIVE_RESTART_DONE_MS;
        report(FSM_TASK_SUCCEEDED, 0, time_ms);
        assert_int_equal(task_of(2).not_before_ms, time_ms + HIVE_RESTART_FIRST_MS);
    }
    for (int i = 0; i < 3; i++) { /* it only puts itself into the background */
        pause_ms *= 2;
        assign(2, "h:1");
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, time_ms);
        report(FSM_TASK_SUCCEEDED, 0, time_ms);
        assert_int_equal(task_of(2).not_before_ms, time_ms + pause_ms);
    }
}

TEST(the_policy_decides_which_ends_restart_a_program)
{
    static const bool is_restarted[][4] = {
        /* succeeded, failed, stopped, lost */
        [FSM_RESTART_NEVER] = {false, false, false, false},
        [FSM_RESTART_ON_FAILURE] = {false, true, false, true},
        [FSM_RESTART_ALWAYS] = {true, true, false, true},
    };
    for (enum fsm_restart restart = FSM_RESTART_NEVER; restart <= FSM_RESTART_ALWAYS; restart++) {
        for (enum fsm_task_state end = FSM_TASK_SUCCEEDED; end <= FSM_TASK_LOST; end++) {
            begin_with_program(restart);
            keep_format_3();
            assign(2, "h:1");
            report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
            if (end == FSM_TASK_LOST)
                remove_drone("h:1");
            else
                report(end, 0, 6000);
            bool is_pending = is_restarted[restart][end - FSM_TASK_SUCCEEDED];
            assert_int_equal(task_of(2).state, is_pending ? FSM_TASK_PENDING : end);
        }
    }
}

TEST(attempts_that_are_lost_right_after_their_start_are_not_repeated_without_a_pause)
{
    static const int64_t run_ms[] = {100, 100, 100, HIVE_RESTART_DONE_MS}, pause_ms[] = {0, 1000, 2000, 0};
    begin_with_program(FSM_RESTART_ALWAYS);
    for (int i = 0; i < 4; i++) {
        int64_t end_ms = 5000 + 10000 * i + run_ms[i];
        assign(2, "h:1");
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, end_ms - run_ms[i]);
        report(FSM_TASK_LOST, FSM_NO_EXIT_CODE, end_ms);
        assert_int_equal(task_of(2).not_before_ms, pause_ms[i] ? end_ms + pause_ms[i] : 0);
    }
}

TEST(a_task_is_stopped_at_once_or_by_its_drone)
{
    begin_with_program(FSM_RESTART_ALWAYS);
    assert_int_equal(stop(2).status, FSM_OK);
    assert_int_equal(task_of(2).state, FSM_TASK_STOPPED);
    assert_int_equal(stop(2).status, FSM_CONFLICT);
    assert_int_equal(stop(99).status, FSM_NOT_FOUND);
    fsm = copy_of(fsm); /* it has ended without any attempt */

    for (enum fsm_task_state end = FSM_TASK_SUCCEEDED; end <= FSM_TASK_LOST; end++) {
        begin_with_program(FSM_RESTART_ALWAYS);
        assign(2, "h:1");
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
        assert_int_equal(stop(2).status, FSM_OK);
        assert_int_equal(stop(2).status, FSM_OK);
        assert_int_equal(task_of(2).state, FSM_TASK_RUNNING);
        assert_true(task_of(2).is_stopping);
        fsm = copy_of(fsm);
        report(end, 0, 8000);
        assert_int_equal(task_of(2).state, end); /* it is not restarted */
    }

    begin_with_program(FSM_RESTART_ALWAYS);
    assign(2, "h:1");
    stop(2);
    report(FSM_TASK_PENDING, FSM_NO_EXIT_CODE, 8000);
    assert_int_equal(task_of(2).state, FSM_TASK_STOPPED);

    begin_with_program(FSM_RESTART_ALWAYS);
    assign(2, "h:1");
    stop(2);
    remove_drone("h:1"); /* which may have begun it */
    assert_int_equal(task_of(2).state, FSM_TASK_LOST);
}

static struct fsm_result restart(uint64_t number)
{
    return apply((struct fsm_command){.type = FSM_TASK_RESTART, .time_ms = 9000, .task = number});
}

TEST(a_running_program_is_restarted_as_a_new_attempt)
{
    begin_with_program(FSM_RESTART_NEVER);
    assert_int_equal(restart(99).status, FSM_NOT_FOUND);
    assign(2, "h:1");
    report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
    assert_true(restart(2).task == 2);
    assert_true(task_of(2).is_moving);
    report(FSM_TASK_STOPPED, FSM_NO_EXIT_CODE, 9500);
    assert_int_equal(task_of(2).state, FSM_TASK_PENDING);
    assert_int_equal(task_of(2).not_before_ms, 0);
    assert_int_equal(assign(2, "h:1").attempt, 2);
    stop(2);
    assert_int_equal(restart(2).status, FSM_CONFLICT);
}

TEST(a_requested_restart_takes_place_however_the_attempt_ends)
{
    for (enum fsm_restart policy = FSM_RESTART_NEVER; policy <= FSM_RESTART_ALWAYS; policy++) {
        for (enum fsm_task_state end = FSM_TASK_SUCCEEDED; end <= FSM_TASK_LOST; end++) {
            begin_with_program(policy);
            assign(2, "h:1");
            report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
            restart(2);
            fsm = copy_of(fsm);
            report(end, 0, 9500);
            assert_int_equal(task_of(2).state, FSM_TASK_PENDING);
            assert_int_equal(task_of(2).not_before_ms, 0);
            assign(2, "h:1"); /* the request applies to one attempt */
            report(FSM_TASK_SUCCEEDED, 0, 9600);
            assert_int_equal(task_of(2).state == FSM_TASK_PENDING, policy == FSM_RESTART_ALWAYS);
        }
    }
}

TEST(a_long_run_resets_the_pause_however_it_ends)
{
    for (enum fsm_task_state end = FSM_TASK_SUCCEEDED; end <= FSM_TASK_LOST; end++) {
        for (int64_t ran_ms = HIVE_RESTART_STABLE_MS - 1; ran_ms <= HIVE_RESTART_STABLE_MS; ran_ms++) {
            begin_with_program(FSM_RESTART_ALWAYS);
            assign(2, "h:1");
            report(FSM_TASK_FAILED, 1, 4000);
            assign(2, "h:1");
            report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
            if (end != FSM_TASK_LOST)
                restart(2);
            report(end, 0, 5000 + ran_ms);
            assign(2, "h:1");
            report(FSM_TASK_FAILED, 1, 100000);
            bool is_reset = ran_ms == HIVE_RESTART_STABLE_MS || end == FSM_TASK_SUCCEEDED;
            assert_int_equal(task_of(2).not_before_ms, 100000 + (is_reset ? 1 : 2) * HIVE_RESTART_FIRST_MS);
        }
    }
}

TEST(a_program_that_is_being_restarted_is_not_up)
{
    begin_with_program(FSM_RESTART_ALWAYS);
    assign(2, "h:1");
    report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
    struct fsm_task task = task_of(2);
    assert_true(fsm_task_is_up(&task, 5000 + HIVE_UPDATE_KNOWN_UP_MS));
    restart(2);
    task = task_of(2);
    assert_false(fsm_task_is_up(&task, 5000 + HIVE_UPDATE_KNOWN_UP_MS));
}

TEST(a_program_that_waits_for_its_next_attempt_can_begin_at_once)
{
    begin_with_program(FSM_RESTART_ALWAYS);
    assign(2, "h:1");
    report(FSM_TASK_FAILED, 1, 8000);
    assert_true(task_of(2).not_before_ms > 0);
    assert_true(restart(2).task == 2);
    assert_int_equal(task_of(2).not_before_ms, 0);
}

TEST(a_task_that_has_ended_is_restarted_as_a_new_one)
{
    begin_with_program(FSM_RESTART_ON_FAILURE);
    stop(2);
    uint64_t again = restart(2).task;
    assert_true(again > 2);
    assert_int_equal(task_of(again).state, FSM_TASK_PENDING);
    assert_int_equal(task_of(again).restart, FSM_RESTART_ON_FAILURE);
    assert_string_equal(task_of(again).name, task_of(2).name);
    assert_int_equal(task_of(again).spec.size, task_of(2).spec.size);
    assert_int_equal(task_of(2).state, FSM_TASK_STOPPED);
}

/* ---- services ---- */

static struct fsm_result spawn(uint64_t service)
{
    return apply((struct fsm_command){.type = FSM_TASK_SPAWN, .time_ms = 5000, .task = service});
}

static struct fsm_result scale(uint64_t service, uint32_t replicas)
{
    return apply(
        (struct fsm_command){.type = FSM_TASK_SCALE, .time_ms = 6000, .task = service, .replicas = replicas});
}

static void begin_with_service(uint32_t replicas)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    register_drone("h:1");
    apply((struct fsm_command){.type = FSM_TASK_CREATE,
                               .name = bytes_of("web"),
                               .kind = bytes_of("exec"),
                               .spec = bytes_of("{}"),
                               .restart = FSM_RESTART_ALWAYS,
                               .replicas = replicas});
    assert_int_equal(task_of(2).state, FSM_TASK_SERVICE);
}

static void assert_instances(uint32_t expected)
{
    assert_int_equal(task_of(2).instances, expected);
    struct fsm *copy = copy_of(fsm);
    struct fsm_task task;
    assert_true(fsm_task_get(copy, 2, &task));
    assert_int_equal(task.instances, expected);
    assert_true(fsm_digest(copy) == fsm_digest(fsm));
}

TEST(a_service_gets_as_many_instances_as_it_should_have)
{
    begin_with_service(2);
    assert_int_equal(assign(2, "h:1").status, FSM_CONFLICT);
    uint64_t first = spawn(2).task, second = spawn(2).task;
    assert_int_equal(spawn(2).status, FSM_CONFLICT);
    assert_int_equal(spawn(first).status, FSM_CONFLICT);
    assert_int_equal(spawn(99).status, FSM_NOT_FOUND);
    assert_string_equal(task_of(first).name, "web");
    assert_memory_equal(task_of(first).spec.data, "{}", 2);
    assert_true(task_of(first).service == 2);
    assert_instances(2);

    /* One that was stopped by itself is replaced. */
    assign(second, "h:1");
    update(second, "h:1", 1, FSM_TASK_RUNNING);
    stop(second);
    assert_instances(1);
    assert_int_equal(spawn(2).status, FSM_OK);
    update(second, "h:1", 1, FSM_TASK_STOPPED);
    assert_instances(2);
    assert_int_equal(spawn(2).status, FSM_CONFLICT);
}

TEST(a_service_has_its_name_for_itself_until_it_ends)
{
    const struct fsm_command create = {.type = FSM_TASK_CREATE,
                                       .name = bytes_of("web"),
                                       .kind = bytes_of("exec"),
                                       .spec = bytes_of("{}"),
                                       .restart = FSM_RESTART_ALWAYS,
                                       .replicas = 1};
    struct fsm_command other = create, program = create;
    begin_with_service(2);
    spawn(2);
    other.name = bytes_of("db");
    program.replicas = 0;
    assert_int_equal(apply(create).status, FSM_CONFLICT);
    assert_int_equal(apply(other).status, FSM_OK);
    assert_int_equal(apply(program).status, FSM_OK);
    stop(2);
    assert_int_equal(apply(create).status, FSM_OK);
    assert_int_equal(restart(2).status, FSM_CONFLICT);
}

TEST(a_scaled_service_stops_its_newest_instances)
{
    begin_with_service(3);
    keep_format_3();
    uint64_t first = spawn(2).task, second = spawn(2).task, third = spawn(2).task;
    assign(third, "h:1");
    assert_int_equal(scale(2, 1).status, FSM_OK);
    assert_true(task_of(third).is_stopping);
    assert_int_equal(task_of(second).state, FSM_TASK_STOPPED);
    assert_int_equal(task_of(first).state, FSM_TASK_PENDING);
    assert_instances(1);
    assert_int_equal(scale(first, 1).status, FSM_CONFLICT);
    scale(2, 0);
    assert_instances(0);
    scale(2, 1);
    assert_int_equal(spawn(2).status, FSM_OK);
}

TEST(a_service_that_is_scaled_during_an_update_keeps_the_new_instances_that_are_up)
{
    begin_with_service(2);
    keep_format_3();
    uint64_t old = spawn(2).task;
    apply((struct fsm_command){
        .type = FSM_TASK_CHANGE, .task = 2, .kind = bytes_of("exec"), .spec = bytes_of("{} ")});
    uint64_t new = spawn(2).task;
    for (uint64_t task = old; task; task = task == old ? new : 0) {
        assign(task, "h:1");
        update(task, "h:1", 1, FSM_TASK_RUNNING);
    }
    int64_t later_ms = task_of(new).started_at_ms + HIVE_UPDATE_KNOWN_UP_MS;
    assert_int_equal(
        apply((struct fsm_command){.type = FSM_TASK_SCALE, .task = 2, .replicas = 1, .time_ms = later_ms})
            .status,
        FSM_OK);
    assert_true(task_of(old).is_stopping);
    assert_false(task_of(new).is_stopping);
}

TEST(a_scaled_service_keeps_the_instances_that_run)
{
    begin_with_service(3);
    keep_format_3();
    uint64_t failing = spawn(2).task, running = spawn(2).task, pending = spawn(2).task;
    assign(running, "h:1");
    update(running, "h:1", 1, FSM_TASK_RUNNING);
    assert_int_equal(scale(2, 1).status, FSM_OK);
    assert_false(task_of(running).is_stopping);
    assert_int_equal(task_of(failing).state, FSM_TASK_STOPPED);
    assert_int_equal(task_of(pending).state, FSM_TASK_STOPPED);
    assert_instances(1);
}

TEST(a_service_is_not_scaled_down_while_its_update_fails)
{
    struct fsm_command later = {.type = FSM_TASK_SCALE, .task = 2, .replicas = 2, .time_ms = 4001};
    begin_with_service(3);
    keep_format_3();
    uint64_t old = spawn(2).task;
    spawn(2);
    assign(old, "h:1");
    update(old, "h:1", 1, FSM_TASK_FAILED);
    restart(2);
    spawn(2);
    assert_int_equal(scale(2, 2).status, FSM_OK); /* the new one only waits for room */
    assert_int_equal(scale(2, 3).status, FSM_OK);
    uint64_t failing = spawn(2).task;
    assign(failing, "h:1");
    struct fsm_command late = later;
    late.time_ms = task_of(failing).submitted_at_ms + HIVE_UPDATE_UP_MS;
    assert_true(apply(late).task == failing); /* its check has not succeeded yet */
    update(failing, "h:1", 1, FSM_TASK_FAILED);
    assert_int_equal(scale(2, 2).status, FSM_CONFLICT);
    assert_int_equal(scale(2, 4).status, FSM_OK);
    assign(failing, "h:1");
    update(failing, "h:1", 2, FSM_TASK_RUNNING);
    assert_true(apply(later).task == failing);
    assert_instances(3);
    later.time_ms += HIVE_UPDATE_KNOWN_UP_MS;
    assert_int_equal(apply(later).status, FSM_OK);
}

TEST(a_changed_service_counts_its_outdated_instances)
{
    const struct fsm_command change = {
        .type = FSM_TASK_CHANGE, .task = 2, .kind = bytes_of("exec"), .spec = bytes_of("{ }")};
    begin_with_service(2);
    uint64_t first = spawn(2).task, second = spawn(2).task;
    assert_int_equal(apply(change).status, FSM_OK);
    assert_int_equal(task_of(2).outdated, 2);
    stop(first);
    assert_int_equal(task_of(2).outdated, 1);
    uint64_t third = spawn(2).task;
    assert_memory_equal(task_of(third).spec.data, "{ }", 3);
    assert_int_equal(task_of(2).outdated, 1);
    fsm = copy_of(fsm);
    assert_int_equal(task_of(2).outdated, 1);
    stop(second);
    assert_int_equal(task_of(2).outdated, 0);
    stop(2);
    assert_int_equal(apply(change).status, FSM_CONFLICT);
}

TEST(a_restarted_service_replaces_its_instances)
{
    begin_with_service(2);
    uint64_t first = spawn(2).task;
    spawn(2);
    assert_true(restart(2).task == 2);
    assert_int_equal(task_of(2).outdated, 2);
    stop(first);
    assert_int_equal(restart(first).status, FSM_CONFLICT); /* the service makes another one */
    assert_int_equal(task_of(2).outdated, 1);
    stop(2);
    uint64_t again = restart(2).task;
    assert_int_equal(task_of(again).state, FSM_TASK_SERVICE);
    assert_int_equal(task_of(again).replicas, 2);
    assert_int_equal(task_of(again).instances, 0);
}

TEST(a_stopped_service_stops_all_its_instances)
{
    begin_with_service(2);
    uint64_t first = spawn(2).task, second = spawn(2).task;
    assign(first, "h:1");
    assert_int_equal(stop(2).status, FSM_OK);
    assert_int_equal(task_of(2).state, FSM_TASK_STOPPED);
    assert_true(task_of(first).is_stopping);
    assert_int_equal(task_of(second).state, FSM_TASK_STOPPED);
    assert_int_equal(spawn(2).status, FSM_CONFLICT);
    assert_int_equal(scale(2, 5).status, FSM_CONFLICT);
    fsm = copy_of(fsm);
}

TEST(a_restored_cluster_holds_services_until_they_are_released)
{
    begin_with_service(1);
    uint64_t instance = spawn(2).task;
    scale(2, 0);
    fsm_begin_at(fsm, 1000, FSM_FORMAT);
    assert_int_equal(task_of(2).state, FSM_TASK_HELD);
    assert_int_equal(spawn(2).status, FSM_CONFLICT);
    apply((struct fsm_command){.type = FSM_TASK_RELEASE});
    assert_int_equal(task_of(2).state, FSM_TASK_SERVICE);
    assert_int_equal(task_of(instance).state, FSM_TASK_STOPPED);
}

TEST(a_restored_cluster_does_not_revive_tasks_that_were_being_stopped)
{
    begin_with_service(2);
    keep_format_3();
    uint64_t kept = spawn(2).task, surplus = spawn(2).task;
    assign(surplus, "h:1");
    scale(2, 1);
    assign(kept, "h:1");
    apply((struct fsm_command){.type = FSM_TASK_REPORT,
                               .task = kept,
                               .drone = bytes_of("h:1"),
                               .attempt = 1,
                               .state = FSM_TASK_RUNNING,
                               .ports = bytes_of("http=80")});
    assert_string_equal(task_of(kept).ports, "http=80");
    apply((struct fsm_command){.type = FSM_KV_PUT, .key = bytes_of("a"), .time_ms = 1800000000000});
    fsm_begin_at(fsm, 1000, FSM_FORMAT);
    assert_string_equal(task_of(kept).ports, "");
    assert_int_equal(task_of(surplus).state, FSM_TASK_STOPPED);
    assert_int_equal(task_of(surplus).finished_at_ms, 1800000000000);
    assert_int_equal(task_of(kept).state, FSM_TASK_HELD);
    assert_instances(1);
}

static struct fsm_result drain(const char *address, uint32_t on)
{
    return apply((struct fsm_command){.type = FSM_DRONE_DRAIN, .drone = bytes_of(address), .drain = on});
}

TEST(a_drained_drone_loses_the_tasks_that_can_be_restarted)
{
    for (enum fsm_restart restart = FSM_RESTART_NEVER; restart <= FSM_RESTART_ALWAYS; restart++) {
        begin_with_program(restart);
        keep_format_3();
        assign(2, "h:1");
        report(FSM_TASK_RUNNING, FSM_NO_EXIT_CODE, 5000);
        assert_int_equal(drain("h:1", 1).status, FSM_OK);
        assert_int_equal(drain("h:2", 1).status, FSM_NOT_FOUND);
        assert_int_equal(task_of(2).is_moving, restart != FSM_RESTART_NEVER);
        fsm = copy_of(fsm);
        report(FSM_TASK_STOPPED, FSM_NO_EXIT_CODE, 6000);
        assert_int_equal(task_of(2).state, restart ? FSM_TASK_PENDING : FSM_TASK_STOPPED);
        assert_int_equal(task_of(2).not_before_ms, 0);
        assert_false(task_of(2).is_moving);
        uint64_t other = submit("text").task;
        assert_int_equal(assign(other, "h:1").status, FSM_CONFLICT);
        drain("h:1", 0);
        assert_int_equal(assign(other, "h:1").status, FSM_OK);
    }
}

TEST(a_program_that_succeeds_while_its_drone_is_drained_does_not_run_again)
{
    begin_with_program(FSM_RESTART_ON_FAILURE);
    assign(2, "h:1");
    drain("h:1", 1);
    fsm = copy_of(fsm);
    report(FSM_TASK_SUCCEEDED, 0, 5000);
    assert_int_equal(task_of(2).state, FSM_TASK_SUCCEEDED);
}

TEST(a_task_that_its_drained_drone_has_not_begun_begins_on_the_next_one)
{
    begin_with_program(FSM_RESTART_ALWAYS);
    keep_format_3();
    assign(2, "h:1");
    drain("h:1", 1);
    assert_true(task_of(2).is_moving);
    report(FSM_TASK_PENDING, FSM_NO_EXIT_CODE, 5000);
    assert_int_equal(task_of(2).state, FSM_TASK_PENDING);
    assert_false(task_of(2).is_moving); /* else the next drone would be told to stop it */
}

TEST(only_the_newest_events_of_a_task_are_kept)
{
    begin_with_program(FSM_RESTART_NEVER);
    for (int i = 0; i < HIVE_TASK_EVENTS; i++) {
        assign(2, "h:1");
        report(FSM_TASK_PENDING, FSM_NO_EXIT_CODE, 5000);
    }
    struct hive_buffer text = {0};
    struct fsm_task task = task_of(2);
    fsm_task_each_event(&task, print_event, &text);
    assert_memory_equal(text.data, "assigned 7 ;", 12);
    hive_buffer_finish(&text);
}

/* A cluster changes its format while a queen writes a snapshot. */
TEST(a_dump_has_the_format_of_its_beginning)
{
    struct hive_buffer dump = {0};
    begin();
    fsm_set_format(fsm, 1);
    register_drone("h:1");
    submit("text");
    submit("text");
    uint64_t digest = fsm_digest(fsm);
    fsm_dump_begin(fsm);
    fsm_set_format(fsm, 2);
    assign(2, "h:1");
    dump_rest(fsm, &dump);
    assert_true(fsm_digest(load(&dump)) == digest);
}

/* ---- limits ---- */

TEST(the_number_of_unfinished_tasks_is_limited)
{
    begin();
    register_drone("h:1");
    for (int i = 0; i < HIVE_TASKS_UNFINISHED; i++)
        assert_int_equal(submit("").status, FSM_OK);
    assign(2, "h:1");
    update(2, "h:1", 1, FSM_TASK_RUNNING);
    assert_int_equal(submit("").status, FSM_FULL);
    update(2, "h:1", 1, FSM_TASK_SUCCEEDED);
    assert_int_equal(submit("").status, FSM_OK);
    assert_int_equal(submit("").status, FSM_FULL);
}

static void finish(uint64_t task)
{
    assert_int_equal(update(task, "h:1", assign(task, "h:1").attempt, FSM_TASK_SUCCEEDED).status, FSM_OK);
}

TEST(the_tasks_that_finished_first_are_removed_first)
{
    struct fsm_task task;
    begin();
    register_drone("h:1");
    uint64_t late = submit("late").task, first = submit("first").task, second = submit("second").task;
    finish(first);
    finish(second);
    for (int i = 2; i < HIVE_TASKS_FINISHED; i++)
        finish(submit("").task);
    assert_true(fsm_task_get(fsm, first, &task));
    finish(late);
    assert_false(fsm_task_get(fsm, first, &task));
    assert_true(fsm_task_get(fsm, second, &task));
    assert_true(fsm_task_get(fsm, late, &task));
    assert_int_equal(fsm_task_counts(fsm).succeeded, HIVE_TASKS_FINISHED + 1);
}

/* Every user of the machine can submit texts. */
TEST(texts_that_finish_do_not_remove_programs)
{
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    register_drone("h:1");
    uint64_t program = apply((struct fsm_command){
                                 .type = FSM_TASK_CREATE, .kind = bytes_of("exec"), .spec = bytes_of("{}")})
                           .task,
             text = submit("first").task;
    struct fsm_task task;
    finish(program);
    finish(text);
    for (int i = 0; i < HIVE_TASKS_FINISHED; i++)
        finish(submit("").task);
    assert_false(fsm_task_get(fsm, text, &task));
    assert_int_equal(task_of(program).state, FSM_TASK_SUCCEEDED);
}

TEST(the_texts_of_tasks_are_limited_in_bytes)
{
    static char text[HIVE_TASK_TEXT_BYTES];
    const struct fsm_command command = {.type = FSM_TASK_SUBMIT, .text = {text, sizeof text}};
    struct fsm_task task;
    uint64_t count = 0, left = 0;
    begin();
    fsm_set_format(fsm, 1);
    register_drone("h:1");
    while (apply(command).status == FSM_OK)
        count++;
    assert_in_range(count * sizeof text, HIVE_TASKS_UNFINISHED_BYTES / 10 * 9, HIVE_TASKS_UNFINISHED_BYTES);
    for (uint64_t number = 2; number < 2 + count; number++)
        finish(number);
    for (uint64_t number = 2; number < 2 + count; number++)
        left += fsm_task_get(fsm, number, &task);
    assert_in_range(left * sizeof text, HIVE_TASKS_FINISHED_BYTES / 10 * 9, HIVE_TASKS_FINISHED_BYTES);
    assert_int_equal(apply(command).status, FSM_OK);
}

TEST(an_update_cannot_exceed_the_limit_of_unfinished_tasks)
{
    static char large[HIVE_TASK_TEXT_BYTES];
    memset(large, 'x', sizeof large);
    struct fsm_command create = {.type = FSM_TASK_CREATE,
                                 .kind = bytes_of("exec"),
                                 .spec = bytes_of("{}"),
                                 .restart = FSM_RESTART_ALWAYS,
                                 .replicas = 1};
    begin_with_program(FSM_RESTART_NEVER);
    struct fsm_command change = {.type = FSM_TASK_CHANGE,
                                 .task = apply(create).task,
                                 .kind = create.kind,
                                 .spec = {large, sizeof large}};
    create.spec = change.spec;
    while (apply(create).status == FSM_OK)
        ;
    assert_int_equal(apply(change).status, FSM_FULL);
    change.spec = bytes_of("[]");
    assert_int_equal(apply(change).status, FSM_OK);
}

TEST(task_ids_have_one_spelling)
{
    static const char *const wrong[] = {"",
                                        "task-",
                                        "task-0",
                                        "task--1",
                                        "task-+1",
                                        "task-01",
                                        "task- 1",
                                        "task-1 ",
                                        "task-1x",
                                        "Task-1",
                                        "1",
                                        "task1",
                                        "task-0x1",
                                        "task-1.0",
                                        "tasks-1",
                                        " task-1",
                                        "task-١",
                                        "task-18446744073709551616",
                                        "task-99999999999999999999999999999999999"};
    char id[HIVE_ID_BYTES];
    fsm_task_id(UINT64_MAX, id);
    assert_string_equal(id, "task-18446744073709551615");
    assert_true(fsm_task_number(id) == UINT64_MAX);
    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_int_equal(fsm_task_number(wrong[i]), 0);
}

/* ---- drones ---- */

TEST(a_drone_that_registers_again_replaces_its_entry)
{
    begin();
    struct fsm_command command = {.type = FSM_DRONE_REGISTER, .drone = bytes_of("h:1")};
    for (int i = 0; i < 2; i++) {
        command.name = command.version = bytes_of(i ? "two" : "one");
        command.capacity = 2 + (uint32_t)i;
        command.time_ms = 50 + i;
        assert_int_equal(apply(command).created, i == 0);
    }
    struct fsm_drone drone = drone_of("h:1");
    assert_string_equal(drone.name, "two");
    assert_string_equal(drone.version, "two");
    assert_int_equal(drone.capacity, 3);
    assert_int_equal(drone.registered_at_ms, 51);
    assert_int_equal(drone.registered_index, 2);
    assert_int_equal(fsm_drone_count(fsm), 1);
}

TEST(the_tasks_of_a_removed_drone_are_pending_again_or_lost)
{
    begin();
    register_drone("h:1");
    register_drone("h:2");
    uint64_t assigned = submit("").task, running = submit("").task, other = submit("").task;
    assign(assigned, "h:1");
    assign(running, "h:1");
    assign(other, "h:2");
    update(running, "h:1", 1, FSM_TASK_RUNNING);
    assert_int_equal(remove_drone("h:1").status, FSM_OK);
    assert_int_equal(remove_drone("h:1").status, FSM_NOT_FOUND);
    assert_int_equal(task_of(assigned).state, FSM_TASK_PENDING);
    assert_int_equal(task_of(assigned).assigned_at_ms, 0);
    assert_int_equal(task_of(running).state, FSM_TASK_LOST);
    assert_int_equal(task_of(running).finished_at_ms, 9000);
    assert_string_not_equal(task_of(running).detail, "");
    assert_int_equal(task_of(other).state, FSM_TASK_ASSIGNED);

    /* The old assignment does not count for a new drone with the same address. */
    register_drone("h:1");
    assert_int_equal(drone_of("h:1").task_count, 0);
    assert_int_equal(assign(assigned, "h:1").attempt, 2);
    assert_int_equal(update(assigned, "h:1", 1, FSM_TASK_RUNNING).status, FSM_CONFLICT);
    assert_int_equal(update(assigned, "h:1", 2, FSM_TASK_RUNNING).status, FSM_OK);
}

static bool list_drone(const struct fsm_drone *drone, void *context)
{
    hive_buffer_format(context, "%s ", drone->address);
    return strcmp(drone->address, "c:1") != 0;
}

TEST(drones_are_listed_in_byte_order)
{
    static const char *const addresses[] = {"b:10", "d:1", "c:1", "a:9", "b:1"};
    struct hive_buffer text = {0};
    begin();
    for (size_t i = 0; i < COUNT(addresses); i++)
        register_drone(addresses[i]);
    fsm_drone_each(fsm, "", list_drone, &text);
    assert_string_equal(text.data, "a:9 b:1 b:10 c:1 ");
    hive_buffer_finish(&text);
}

TEST(the_number_of_drones_is_limited_but_known_ones_can_register_again)
{
    char address[32];
    begin();
    for (int i = 0; i < HIVE_DRONES; i++) {
        snprintf(address, sizeof address, "h:%d", i);
        if (i == 4096) { /* the limit of older versions */
            assert_int_equal(register_drone(address).status, FSM_FULL);
            fsm_set_format(fsm, FSM_FORMAT);
        }
        assert_int_equal(register_drone(address).status, FSM_OK);
    }
    assert_int_equal(register_drone("new:1").status, FSM_FULL);
    assert_int_equal(register_drone("h:7").status, FSM_OK);
    remove_drone("h:7");
    assert_int_equal(register_drone("new:1").status, FSM_OK);
}

/* ---- restored backups ---- */

enum { TASKS = 5 };

/* A drone, and tasks 2 to 6: pending, assigned, running, succeeded, pending. */
static void begin_with_tasks(void)
{
    begin();
    register_drone("h:1");
    for (uint64_t task = 2; task < 2 + TASKS; task++)
        submit("pay invoice 1");
    for (uint64_t task = 3; task <= 5; task++)
        assign(task, "h:1");
    update(4, "h:1", 1, FSM_TASK_RUNNING);
    update(5, "h:1", 1, FSM_TASK_SUCCEEDED);
}

static struct fsm_result release(uint64_t task)
{
    return apply((struct fsm_command){.type = FSM_TASK_RELEASE, .task = task});
}

TEST(a_restored_cluster_has_no_drones_and_holds_unfinished_tasks)
{
    begin_with_tasks();
    fsm_begin_at(fsm, 1000, 1);
    assert_int_equal(fsm_drone_count(fsm), 0);
    for (uint64_t task = 2; task < 2 + TASKS; task++)
        assert_int_equal(task_of(task).state, task == 5 ? FSM_TASK_SUCCEEDED : FSM_TASK_HELD);
    assert_string_equal(task_of(4).detail, "it was running when the backup was made");
    assert_int_equal(fsm_task_counts(fsm).held, 4);
    register_drone("h:1");
    assert_int_equal(assign(2, "h:1").status, FSM_CONFLICT);
    assert_int_equal(update(4, "h:1", 1, FSM_TASK_SUCCEEDED).status, FSM_CONFLICT);

    assert_int_equal(release(4).released, 1);
    assert_int_equal(release(4).status, FSM_CONFLICT);
    assert_int_equal(release(999).status, FSM_NOT_FOUND);
    assert_int_equal(assign(4, "h:1").attempt, 2);
    assert_int_equal(release(0).released, 3);
    assert_int_equal(release(0).released, 0);
    assert_int_equal(fsm_task_counts(fsm).pending, 3);
}

TEST(held_tasks_are_part_of_snapshots)
{
    begin_with_tasks();
    fsm_begin_at(fsm, fsm_log_hash(fsm).index + 1, 1);
    uint64_t digest = fsm_digest(fsm);
    fsm = copy_of(fsm);
    assert_int_equal(fsm_format(fsm), 1);
    assert_true(fsm_digest(fsm) == digest);
    release(2);
    fsm = copy_of(fsm);
    fsm_begin_at(fsm, fsm_log_hash(fsm).index, 1); /* a restart holds no tasks */
    assert_int_equal(task_of(2).state, FSM_TASK_PENDING);
    assert_int_equal(fsm_task_counts(fsm).held, 3);
}

/* Some members may not know the state "held". */
TEST(in_format_0_no_task_is_held)
{
    begin_with_tasks();
    fsm_begin_at(fsm, 1000, 0);
    assert_int_equal(fsm_task_counts(fsm).held, 0);
    assert_int_equal(fsm_drone_count(fsm), 1);
}
