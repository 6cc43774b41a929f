/* Commands are applied to a real state, and the tests compare the lines that people are shown. */
#include "scheduler/decision_log.h"

#include "scheduler/command_texts.h"
#include "story/story.h"
#include "unit/state/fixture.h"

#define SPEC "{\"argv\":[\"sleep\",\"600\"]}"

static struct decisions decisions;
static struct hive_story story;
static int64_t now_ms;

/* Applies a command one second after the last one, and keeps its decision. */
static struct fsm_result decide(struct fsm_command command)
{
    struct decision decision;
    command.time_ms = now_ms += 1000;
    struct fsm_result result = apply(command);
    assert_int_equal(result.status, FSM_OK);
    if (decision_of_command(fsm, &command, &result, &decisions, &decision)) {
        decision.term = 2;
        decisions_add(&decisions, &decision);
    }
    return result;
}

static struct fsm_bytes address_of(const char *drone)
{
    static char address[HIVE_ADDRESS_BYTES];
    snprintf(address, sizeof address, "%s.test:1", drone);
    return bytes_of(address);
}

static void add_drone(const char *name)
{
    decide((struct fsm_command){
        .type = FSM_DRONE_REGISTER, .drone = address_of(name), .name = bytes_of(name), .capacity = 8});
}

static void set_up(void)
{
    decisions_finish(&decisions);
    hive_story_finish(&story);
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    hive_story_add(&story, &(struct hive_event){.kind = HIVE_EVENT_LEADER, .node = "q4", .term = 2});
    add_drone("d1");
    add_drone("d2");
    add_drone("d3");
}

BEFORE_EACH
{
    set_up();
}

AFTER_ALL
{
    decisions_finish(&decisions);
    hive_story_finish(&story);
}

static uint64_t create(const char *name, uint32_t replicas)
{
    return decide((struct fsm_command){.type = FSM_TASK_CREATE,
                                       .name = bytes_of(name),
                                       .kind = bytes_of("exec"),
                                       .spec = bytes_of(SPEC),
                                       .restart = replicas ? FSM_RESTART_ALWAYS : FSM_RESTART_NEVER,
                                       .replicas = replicas})
        .task;
}

static uint64_t step(uint64_t service, enum fsm_step kind, uint64_t instance)
{
    struct fsm_task task = task_of(service);
    return decide((struct fsm_command){.type = FSM_SERVICE_STEP,
                                       .task = service,
                                       .step = kind,
                                       .instance = instance,
                                       .revision = task.revision,
                                       .replicas = task.replicas,
                                       .instances = task.instances,
                                       .ready_instances = instance != 0})
        .task;
}

static void give(uint64_t task, const char *drone)
{
    decide((struct fsm_command){.type = FSM_TASK_ASSIGN, .task = task, .drone = address_of(drone)});
}

static void report(uint64_t task, const char *drone, enum fsm_task_state state)
{
    decide((struct fsm_command){.type = FSM_TASK_REPORT,
                                .task = task,
                                .drone = address_of(drone),
                                .attempt = task_of(task).attempt,
                                .state = state,
                                .exit_code = state == FSM_TASK_FAILED ? 3 : FSM_NO_EXIT_CODE});
}

static uint64_t run_on(uint64_t task, const char *drone)
{
    give(task, drone);
    report(task, drone, FSM_TASK_RUNNING);
    return task;
}

static void lose(const char *drone, uint64_t task)
{
    decide((struct fsm_command){.type = FSM_DRONE_REMOVE, .drone = address_of(drone)});
    decide((struct fsm_command){.type = FSM_TASK_GIVE_UP, .task = task, .attempt = task_of(task).attempt});
}

static void happen(enum hive_event_kind kind, const char *node, const char *peer)
{
    struct hive_event event = {.kind = kind, .time_us = (now_ms += 500) * 1000};
    snprintf(event.node, sizeof event.node, "%s", node);
    snprintf(event.peer, sizeof event.peer, "%s", peer);
    hive_story_add(&story, &event);
}

/* Returns the lines after the decision with the index `after`, each with its line end. */
static const char *lines_after(uint64_t after)
{
    static char lines[2048];
    bool is_last[DECISIONS_KEPT];
    decisions_find_lines(&decisions, now_ms * 1000, is_last);
    lines[0] = '\0';
    for (const struct decision *one = decisions.items; one < decisions.items + decisions.count; one++) {
        if (!is_last[one - decisions.items] || one->index <= after)
            continue;
        size_t used = strlen(lines);
        decisions_describe(&decisions, one, &story, lines + used, sizeof lines - used - 1);
        lines[strlen(lines) + 1] = '\0';
        lines[strlen(lines)] = '\n';
    }
    return lines;
}

/* Starts the service nap with one instance on d1, and returns the instance. `*since` gets the last index. */
static uint64_t settled_instance(uint64_t *since)
{
    uint64_t service = create("nap", 1), instance = run_on(step(service, FSM_STEP_START, 0), "d1");
    step(service, FSM_STEP_COMPLETE, 0);
    *since = fsm_applied_index(fsm);
    return instance;
}

TEST(a_service_has_one_line_with_the_drones_on_which_it_has_run)
{
    uint64_t service = create("nap", 7), waiting = step(service, FSM_STEP_START, 0);
    give(waiting, "d3");
    assert_string_equal(lines_after(0), "");
    run_on(step(service, FSM_STEP_START, 0), "d2");
    run_on(step(service, FSM_STEP_START, 0), "d1");
    run_on(step(service, FSM_STEP_START, 0), "d2");
    assert_string_equal(lines_after(0), "nap has started on d1 and d2\n");
    report(waiting, "d3", FSM_TASK_RUNNING);
    assert_string_equal(lines_after(0), "nap has started on d1, d2 and d3\n");
    add_drone("d10");
    add_drone("d11");
    run_on(step(service, FSM_STEP_START, 0), "d11");
    assert_string_equal(lines_after(0), "nap has started on d1, d2, d3 and d11\n");
    run_on(step(service, FSM_STEP_START, 0), "d10");
    assert_string_equal(lines_after(0), "nap has started on d1, d2, d3 and other drones\n");
}

TEST(a_program_has_moved_only_once_it_runs_on_the_new_drone)
{
    uint64_t since, instance = settled_instance(&since);
    happen(HIVE_EVENT_KILLED, "d1", "");
    lose("d1", instance);
    assert_string_equal(lines_after(since), "an instance of nap waits to run again, and was last on d1\n");
    give(instance, "d3");
    assert_string_equal(lines_after(since),
                        "leader q4 decided: nap goes to d3 (log entry 11, on a majority)\n");
    report(instance, "d3", FSM_TASK_RUNNING);
    assert_string_equal(lines_after(11), "nap has moved from d1 to d3, 4.0 s after d1 was killed\n");
    static const char *const texts[] = {"d1 is lost", "nap needs a drone", "nap goes to d3",
                                        "nap runs on d3"};
    for (size_t i = 0; i < COUNT(texts); i++)
        assert_string_equal(decisions_find(&decisions, since + 1 + i)->text, texts[i]);
}

TEST(a_move_blames_only_a_fault_that_lasted_until_the_drone_was_lost)
{
    static const struct {
        enum hive_event_kind first, second;
        const char *node, *peer, *end;
    } cases[] = {
        {HIVE_EVENT_RUN, HIVE_EVENT_PAUSED, "d1", "", "4.0 s after d1 was paused\n"},
        {HIVE_EVENT_PAUSED, HIVE_EVENT_RESUMED, "d1", "", "3.0 s after d1 was declared lost\n"},
        {HIVE_EVENT_RUN, HIVE_EVENT_KILLED, "d2", "", "3.0 s after d1 was declared lost\n"},
        {HIVE_EVENT_HEALED, HIVE_EVENT_CUT, "q3, q4", "d1", "4.0 s after d1 was cut off\n"},
        {HIVE_EVENT_HEALED, HIVE_EVENT_CUT, "d1", "q3", "3.0 s after d1 was declared lost\n"},
        {HIVE_EVENT_CUT, HIVE_EVENT_HEALED, "d1", "q4", "3.0 s after d1 was declared lost\n"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        set_up();
        uint64_t since, instance = settled_instance(&since);
        happen(cases[i].first, cases[i].node, cases[i].peer);
        happen(cases[i].second, cases[i].node, cases[i].peer);
        lose("d1", instance);
        run_on(instance, "d2");
        assert_string_equal(strstr(lines_after(11), ", ") + 2, cases[i].end);
    }
}

TEST(a_service_has_moved_in_part_until_its_last_instance_runs_elsewhere)
{
    uint64_t service = create("nap", 2), first = run_on(step(service, FSM_STEP_START, 0), "d1");
    uint64_t second = run_on(step(service, FSM_STEP_START, 0), "d1");
    step(service, FSM_STEP_COMPLETE, 0);
    lose("d1", first);
    run_on(first, "d2");
    assert_non_null(strstr(lines_after(0), "nap has moved in part from d1 to d2, "));
    decide((struct fsm_command){.type = FSM_TASK_GIVE_UP, .task = second, .attempt = 1});
    run_on(second, "d3");
    assert_non_null(strstr(lines_after(0), "nap has moved from d1 to d2 and d3, "));
    assert_null(strstr(lines_after(0), "in part"));
}

TEST(a_return_to_the_same_drone_is_no_move)
{
    uint64_t since, instance = settled_instance(&since);
    lose("d1", instance);
    add_drone("d1");
    run_on(instance, "d1");
    assert_string_equal(lines_after(since), "nap runs again on d1\n");
}

TEST(a_spare_completes_a_move_when_the_old_instance_has_stopped)
{
    uint64_t since, old = settled_instance(&since), service = task_of(old).service;
    decide(
        (struct fsm_command){.type = FSM_DRONE_DRAIN, .drone = address_of("d1"), .drain = FSM_DRAIN_BEGIN});
    run_on(step(service, FSM_STEP_START, old), "d2");
    step(service, FSM_STEP_STOP, old);
    assert_string_equal(lines_after(since),
                        "leader q4 decided: nap goes to d2 (log entry 11, on a majority)\n");
    report(old, "d1", FSM_TASK_STOPPED);
    assert_string_equal(lines_after(11), "nap has moved from d1 to d2, 5.0 s after d1 began to drain\n");
}

TEST(an_update_is_no_move)
{
    uint64_t since, old = settled_instance(&since), service = task_of(old).service;
    decide((struct fsm_command){
        .type = FSM_TASK_CHANGE, .task = service, .kind = bytes_of("exec"), .spec = bytes_of("{}")});
    run_on(step(service, FSM_STEP_START, old), "d2");
    step(service, FSM_STEP_STOP, old);
    report(old, "d1", FSM_TASK_STOPPED);
    assert_string_equal(lines_after(since), "");
}

TEST(a_service_that_keeps_failing_has_one_line_and_does_not_move)
{
    uint64_t since, instance = settled_instance(&since);
    report(instance, "d1", FSM_TASK_FAILED);
    assert_string_equal(lines_after(since), "nap has failed on d1 with exit code 3\n");
    report(run_on(instance, "d2"), "d2", FSM_TASK_FAILED);
    assert_string_equal(lines_after(since), "nap has failed several times, last on d2 with exit code 3\n");
}

TEST(jobs_that_succeed_leave_nothing_and_those_that_fail_share_a_line)
{
    size_t before = decisions.count;
    for (int i = 0; i < 1000; i++)
        report(run_on(create("job", 0), "d1"), "d1", FSM_TASK_SUCCEEDED);
    uint64_t text = decide((struct fsm_command){.type = FSM_TASK_SUBMIT, .text = bytes_of("sleep 60")}).task;
    give(text, "d1");
    assert_int_equal(decisions.count, before);
    for (int i = 0; i < 1000; i++)
        report(run_on(create(i % 2 ? "odd" : "even", 0), "d2"), "d2", FSM_TASK_FAILED);
    assert_in_range(decisions.count, DECISIONS_KEPT * 3 / 4, DECISIONS_KEPT);
    assert_string_equal(lines_after(0), "several jobs have failed, last odd on d2 with exit code 3\n");
}

TEST(a_service_runs_in_part_until_its_last_instance_runs_again)
{
    uint64_t service = create("nap", 2), first = run_on(step(service, FSM_STEP_START, 0), "d1");
    uint64_t second = run_on(step(service, FSM_STEP_START, 0), "d2"), since = fsm_applied_index(fsm);
    report(first, "d1", FSM_TASK_LOST);
    report(second, "d2", FSM_TASK_FAILED);
    run_on(first, "d1");
    assert_string_equal(lines_after(since),
                        "nap has failed on d2 with exit code 3\nnap runs again in part on d1\n");
    run_on(second, "d3");
    assert_string_equal(lines_after(since),
                        "nap has failed on d2 with exit code 3\nnap runs again on d1 and d3\n");
}

TEST(each_failed_run_of_a_job_keeps_its_line_and_only_the_next_success_gets_one)
{
    for (int run = 0; run < 5; run++) {
        now_ms += 60000;
        report(run_on(create("job", 0), "d1"), "d1", run < 2 ? FSM_TASK_FAILED : FSM_TASK_SUCCEEDED);
    }
    assert_string_equal(lines_after(0), "job has failed on d1 with exit code 3\n"
                                        "job has failed on d1 with exit code 3\n"
                                        "job has succeeded on d1\n");
}

TEST(a_job_that_a_drone_has_not_taken_succeeds_without_a_line)
{
    uint64_t job = create("job", 0);
    give(job, "d1");
    report(job, "d1", FSM_TASK_PENDING);
    report(run_on(job, "d2"), "d2", FSM_TASK_SUCCEEDED);
    assert_string_equal(lines_after(0), "");
}

TEST(a_failure_names_the_cause_for_which_hive_has_ended_the_program)
{
    static const char *const cases[][2] = {
        {"out of memory: it has reached its limit", "job has failed on d1: out of memory\n"},
        {"stopped because no 'hive run --pipe' has sent the rest of its input",
         "job has failed on d1: input cut off\n"},
        {"ended by SIGKILL", "job has failed on d1 with signal 9\n"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        set_up();
        uint64_t job = run_on(create("job", 0), "d1");
        decide((struct fsm_command){.type = FSM_TASK_REPORT,
                                    .task = job,
                                    .drone = address_of("d1"),
                                    .attempt = 1,
                                    .state = FSM_TASK_FAILED,
                                    .detail = bytes_of(cases[i][0]),
                                    .exit_code = FSM_NO_EXIT_CODE,
                                    .signal = 9});
        assert_string_equal(lines_after(0), cases[i][1]);
    }
}

TEST(a_refused_command_is_no_decision)
{
    struct decision decision;
    const struct fsm_command command = {.type = FSM_DRONE_REMOVE, .drone = address_of("d9")};
    struct fsm_result result = apply(command);
    assert_false(decision_of_command(fsm, &command, &result, &decisions, &decision));
}

TEST(the_text_of_a_command_has_no_part_of_the_program)
{
    char text[DECISION_TEXT_BYTES];
    const struct fsm_command job = {
        .type = FSM_TASK_CREATE, .kind = bytes_of("exec"), .spec = bytes_of(SPEC)};
    assert_true(command_text(fsm, &job, text, sizeof text));
    assert_string_equal(text, "new job");
    const struct fsm_command order = {
        .type = FSM_TASK_ASSIGN, .task = apply(job).task, .drone = address_of("d2")};
    assert_true(command_text(fsm, &order, text, sizeof text));
    assert_string_equal(text, "task-4 goes to d2");
    assert_false(command_text(fsm, &(struct fsm_command){.type = FSM_KV_PUT}, text, sizeof text));
}
