/* The rules by which runs of hive apply get along. Each test plays one run in virtual time, against a leader
 * that lists given reports of other runs, and given tasks. runs.c is compiled into this file, so that its
 * requests, pauses, messages and clock are those below. */

#include "base/json.h"
#include "cli/applications/runs.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "lib/unit.h"

#define EARLIEST 1
#define EARLIER  2
#define OWN      3
#define LATER    4
/* The leader stops answering at this time, which ends a wait that has no end of its own. */
#define HORIZON_MS 100000
#define NEVER      HORIZON_MS
#define BOOT_MS    1000

/* Another run. From the given times on, it is stuck, is no longer in the middle of a change, and is done. */
struct other {
    struct run_report report;
    int64_t stuck_ms, changed_ms, done_ms;
};

/* An unfinished task of the application, which is listed until `end_ms`. */
struct listed {
    cJSON *json;
    int64_t end_ms;
};

static struct world {
    int64_t now_ms;
    int term;
    int64_t complete_ms; /* from then on, the leader knows all runs */
    bool is_leaderless;
    struct other others[2];
    struct listed tasks[2];
    size_t other_count, task_count;
    cJSON *last_report;
    struct hive_buffer said;
} world;

/* ---- what runs.c calls ---- */

static int64_t virtual_clock_ms(void)
{
    return BOOT_MS + world.now_ms;
}

static void virtual_pause(int pause_ms)
{
    world.now_ms += pause_ms;
}

static cJSON *print_other(const struct other *other)
{
    struct run_report report = other->report;
    report.is_stuck = world.now_ms >= other->stuck_ms;
    if (world.now_ms < other->changed_ms)
        report.phase = RUN_CHANGING;
    if (world.now_ms >= other->done_ms)
        report.phase = RUN_DONE;
    char *text = run_report_print(&report, "shop");
    cJSON *json = cJSON_Parse(text);
    free(text);
    return json;
}

static cJSON *answer_report(const struct cli *caller, struct hive_call call, int *http_status,
                            enum hive_exit *result)
{
    (void)caller;
    *result = world.is_leaderless || world.now_ms >= HORIZON_MS ? HIVE_EXIT_UNAVAILABLE : HIVE_EXIT_OK;
    if (*result)
        return NULL;
    if (http_status)
        *http_status = 200;
    cJSON_Delete(world.last_report);
    world.last_report = cJSON_Parse(call.body);
    cJSON *answer = cJSON_CreateObject(), *others = cJSON_AddArrayToObject(answer, "others");
    cJSON_AddNumberToObject(answer, "run", OWN);
    cJSON_AddNumberToObject(answer, "term", world.term);
    cJSON_AddBoolToObject(answer, "complete", world.now_ms >= world.complete_ms);
    for (size_t i = 0; i < world.other_count; i++)
        cJSON_AddItemToArray(others, print_other(&world.others[i]));
    return answer;
}

static cJSON *list_tasks(const struct cli *caller, enum hive_exit *result)
{
    (void)caller;
    cJSON *answer = cJSON_CreateObject(), *tasks = cJSON_AddArrayToObject(answer, "tasks");
    for (size_t i = 0; i < world.task_count; i++)
        if (world.now_ms < world.tasks[i].end_ms)
            cJSON_AddItemToArray(tasks, cJSON_Duplicate(world.tasks[i].json, true));
    *result = HIVE_EXIT_OK;
    return answer;
}

#define cli_notice(...)         hive_buffer_format(&world.said, __VA_ARGS__)
#define cli_fail(status, ...)   (cli_notice(__VA_ARGS__), status)
#define cli_call_json           answer_report
#define cli_task_unfinished     list_tasks
#define cli_pause               virtual_pause
#define hive_clock_monotonic_ms virtual_clock_ms
#include "cli/applications/runs.c" /* NOLINT(bugprone-suspicious-include) */

/* ---- scenes ---- */

static struct application application;
static struct apply_run run;
static struct cli cli;

/* The file of the run: `migrate` depends on `db`, which depends on `disk`. */
enum { DISK, DB, MIGRATE, WEB, ENTRIES };

BEFORE_EACH
{
    world = (struct world){.term = 1};
    application = (struct application){.name = "shop", .file = "hive.yaml"};
    application.tree = cJSON_Parse("{\"disk\":{}, \"db\":{\"depends_on\":[\"disk\"]},"
                                   " \"migrate\":{\"depends_on\":[\"db\"]}, \"web\":{}}");
    for (cJSON *node = application.tree->child; node; node = node->next)
        application.entries[application.count++] =
            (struct application_entry){.name = node->string, .node = node, .request = node};
    cli = (struct cli){.run = &run};
}

AFTER_EACH
{
    run_finish(&run, &cli, HIVE_EXIT_OK);
    for (size_t i = 0; i < world.other_count; i++)
        run_report_finish(&world.others[i].report);
    for (size_t i = 0; i < world.task_count; i++)
        cJSON_Delete(world.tasks[i].json);
    cJSON_Delete(world.last_report);
    cJSON_Delete(application.tree);
    hive_buffer_finish(&world.said);
}

static void add_name(cJSON *names, const char *name)
{
    cJSON_AddItemToArray(names, cJSON_CreateString(name));
}

/* Adds a run of the same file that has its turn, has changes left, and advances for ever. */
static struct other *add_repetition(int64_t number)
{
    struct other *other = &world.others[world.other_count++];
    *other = (struct other){.stuck_ms = NEVER, .done_ms = NEVER};
    run_report_init(&other->report, &cli, &application, false);
    other->report.number = number;
    other->report.is_queued = other->report.is_tentative = false;
    return other;
}

/* Adds such a run with another file that has the same names. */
static struct other *add_run(int64_t number)
{
    struct other *other = add_repetition(number);
    snprintf(other->report.file_digest, sizeof other->report.file_digest, "another");
    return other;
}

static struct other *add_queued_run(void)
{
    struct other *other = add_run(LATER);
    other->report.is_queued = true;
    return other;
}

static void keep_only_name(struct other *other, const char *name)
{
    cJSON_Delete(other->report.names);
    other->report.names = cJSON_CreateArray();
    add_name(other->report.names, name);
}

static cJSON *add_task(const char *name, const char *state, int64_t end_ms)
{
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "id", "task-7");
    cJSON_AddStringToObject(json, "name", name);
    cJSON_AddStringToObject(json, "application", application.name);
    cJSON_AddStringToObject(json, "state", state);
    world.tasks[world.task_count++] = (struct listed){json, end_ms};
    return json;
}

/* Adds an earlier run that has made all its changes, is stuck, and waits for `migrate`, which runs until
 * `end_ms`. */
static struct other *add_run_behind_job(int64_t end_ms)
{
    struct other *other = add_run(EARLIER);
    other->report.has_changes_left = false;
    other->report.entry = "migrate";
    other->stuck_ms = 0;
    add_name(other->report.jobs, "migrate");
    add_name(other->report.needs, "db");
    add_task("migrate", "running", end_ms);
    return other;
}

static void begin(void)
{
    assert_int_equal(run_begin(&run, &cli, &application, false), HIVE_EXIT_OK);
}

/* Whether the last turn has come only because of --timeout. */
static bool was_forced;

static enum hive_exit await_turn(void)
{
    if (!run.application)
        begin();
    return run_await_turn(&run, &cli, cli.timeout_ms != 0, &was_forced);
}

static void set_change(const char *name)
{
    cJSON *names = cJSON_CreateArray();
    add_name(names, name);
    run_set_changes(&run, names);
}

/* Makes a plan that changes `name`, and returns true if that plan is harmful. */
static bool plan_change(const char *name)
{
    set_change(name);
    assert_int_equal(run_judge_plan(&run, &cli), HIVE_EXIT_OK);
    return run.has_harmful_plan;
}

/* Lets the run take its turn, and begin to wait for the entry `name`. */
static void begin_to_await(const char *name)
{
    assert_int_equal(await_turn(), HIVE_EXIT_OK);
    run_advance_to(&run, name);
}

static void await_migration_too(void)
{
    run_set_jobs(&run, (bool[ENTRIES]){[MIGRATE] = true});
}

/* Keeps the run alive for this time, or until it has to end. */
static enum hive_exit wait_for(int64_t duration_ms)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (int64_t end_ms = world.now_ms + duration_ms; !result && world.now_ms < end_ms;) {
        world.now_ms += 100;
        result = run_keep_alive(&cli);
    }
    return result;
}

static bool has_reported(const char *flag)
{
    return cJSON_IsTrue(hive_json_find(world.last_report, flag));
}

static bool has_said(const char *text)
{
    return world.said.data && strstr(world.said.data, text);
}

#define assert_time(expected_ms) assert_in_range(world.now_ms, expected_ms, (expected_ms) + 500)

#define assert_turn_at(expected_ms)                                                                          \
    do {                                                                                                     \
        assert_int_equal(await_turn(), HIVE_EXIT_OK);                                                        \
        assert_time(expected_ms);                                                                            \
    } while (0)

/* ---- the queue ---- */

TEST(a_run_that_is_alone_goes_at_once)
{
    assert_turn_at(0);
    assert_false(hive_json_has(world.last_report, "queued"));
    assert_int_equal(world.said.size, 0);
}

TEST(files_without_a_common_name_do_not_wait_for_each_other)
{
    keep_only_name(add_run(EARLIER), "blog");
    assert_turn_at(0);
}

TEST(a_run_that_prunes_overlaps_with_every_file)
{
    struct other *earlier = add_run(EARLIER);
    keep_only_name(earlier, "blog");
    earlier->report.prunes = true;
    earlier->done_ms = 3000;
    assert_turn_at(3000);
}

TEST(a_run_waits_beyond_its_timeout_while_an_earlier_one_advances)
{
    struct other *earlier = add_run(EARLIER);
    earlier->report.has_changes_left = false;
    earlier->done_ms = 30000;
    cli.timeout_ms = 1000;
    assert_turn_at(30000);
    assert_false(was_forced);
}

TEST(the_notice_names_the_first_run_in_the_way_and_a_rollback)
{
    struct other *second = add_run(EARLIER), *first = add_run(EARLIEST);
    first->report.entry = "db";
    second->report.entry = "web";
    first->done_ms = second->done_ms = 1000;
    assert_turn_at(1000);
    assert_true(has_said("which is at 'db'") && has_said("'hive rollback SERVICE'"));
    assert_false(has_said("'web'"));
}

TEST(a_run_goes_on_beside_a_stuck_one_that_has_made_all_its_changes)
{
    struct other *earlier = add_run(EARLIER);
    earlier->report.has_changes_left = false;
    earlier->stuck_ms = 4000;
    assert_turn_at(4000);
}

TEST(a_run_waits_for_the_end_of_a_stuck_one_that_has_changes_left)
{
    struct other *earlier = add_run(EARLIER);
    earlier->stuck_ms = 0;
    earlier->done_ms = 2000;
    assert_turn_at(2000);
}

TEST(a_run_that_has_failed_holds_nothing_up)
{
    add_run(EARLIER)->report.phase = RUN_FAILED;
    assert_turn_at(0);
}

TEST(a_run_plans_only_after_the_change_that_an_earlier_run_is_sending)
{
    struct other *earlier = add_run_behind_job(0);
    earlier->changed_ms = 700;
    assert_turn_at(700);
}

TEST(a_run_waits_until_a_new_leader_knows_all_runs)
{
    world.complete_ms = 5000;
    begin();
    assert_false(run_knows_all_others(&run));
    assert_turn_at(5000);
}

TEST(the_wait_for_new_leaders_ends)
{
    world.complete_ms = NEVER;
    assert_turn_at(PATIENCE_MS);
}

TEST(a_client_of_1_5_counts_as_stuck_after_the_usual_time)
{
    *add_run(EARLIER)->report.file_digest = '\0';
    assert_turn_at(PATIENCE_MS);
}

TEST(a_client_of_1_5_holds_a_run_up_for_as_long_as_its_job_runs)
{
    *add_run_behind_job(30000)->report.file_digest = '\0';
    assert_turn_at(30000);
}

/* ---- the same file ---- */

TEST(the_same_file_waits_while_the_earlier_run_has_changes_left)
{
    add_repetition(EARLIER)->done_ms = 30000;
    begin();
    assert_int_equal(run_find_predecessors(&run), RUN_FOLLOWS_SAME_FILE);
    assert_turn_at(30000);
}

TEST(the_same_file_does_not_wait_for_a_run_that_only_watches)
{
    add_repetition(EARLIER)->report.has_changes_left = false;
    assert_turn_at(0);
}

TEST(the_timeout_ends_the_wait_for_the_same_file)
{
    add_repetition(EARLIER);
    cli.timeout_ms = 2000;
    assert_int_equal(await_turn(), HIVE_EXIT_PENDING);
    assert_time(2000);
}

TEST(the_repetition_of_a_stuck_run_ends_for_another_file)
{
    add_repetition(EARLIER)->stuck_ms = 3000;
    add_queued_run();
    assert_int_equal(await_turn(), HIVE_EXIT_CONFLICT);
    assert_time(3000);
}

TEST(the_same_file_does_not_end_a_stuck_run)
{
    add_repetition(LATER)->report.is_queued = true;
    begin_to_await("db");
    assert_int_equal(wait_for(30000), HIVE_EXIT_OK);
    assert_true(has_reported("stuck"));
}

/* ---- the jobs of earlier runs ---- */

TEST(a_plan_is_harmful_if_it_changes_a_running_job_or_what_that_needs)
{
    add_run_behind_job(NEVER);
    begin();
    assert_true(plan_change("migrate"));
    assert_true(plan_change("db"));
    assert_false(plan_change("web"));
}

TEST(only_a_job_that_runs_or_is_about_to_is_spared)
{
    static const struct {
        const char *state, *more;
        bool is_spared;
    } cases[] = {
        {"assigned", "{}", true},
        {"pending", "{}", true},
        {"pending", "{\"waiting_for\":\"no drone has room\"}", false},
        {"pending", "{\"restart_at_ms\":5}", false},
        {"running", "{\"stopping\":true}", false},
        {"running", "{\"unreachable\":true}", false},
        {"running", "{\"application\":\"blog\"}", false},
    };
    add_run_behind_job(NEVER);
    begin();
    for (size_t i = 0; i < COUNT(cases); i++) {
        cJSON_Delete(world.tasks[--world.task_count].json);
        cJSON *task = add_task("migrate", cases[i].state, NEVER), *more = cJSON_Parse(cases[i].more);
        if (more->child) {
            cJSON_DeleteItemFromObject(task, more->child->string);
            cJSON_AddItemToObject(task, more->child->string, cJSON_Duplicate(more->child, true));
        }
        cJSON_Delete(more);
        assert_int_equal(plan_change("migrate"), cases[i].is_spared);
    }
}

TEST(a_job_does_not_hold_up_a_harmless_plan)
{
    add_run_behind_job(NEVER)->stuck_ms = 4000;
    begin();
    set_change("web");
    assert_turn_at(4000);
    assert_false(has_said("hive stop"));
}

TEST(a_trial_plan_does_not_count_as_harmful)
{
    add_run_behind_job(NEVER);
    begin();
    set_change("migrate");
    assert_turn_at(0);
}

TEST(a_harmful_plan_waits_for_the_job)
{
    add_run_behind_job(30000);
    assert_turn_at(0);
    assert_true(plan_change("db"));
    assert_turn_at(30000);
    assert_true(has_said("'hive stop task-7'"));
}

TEST(a_harmful_plan_does_not_wait_for_another_job)
{
    struct other *earlier = add_run_behind_job(5000);
    earlier->report.entry = "backfill";
    add_name(earlier->report.jobs, "backfill");
    add_task("backfill", "running", NEVER);
    assert_turn_at(0);
    assert_true(plan_change("migrate"));
    assert_turn_at(5000);
}

TEST(a_job_gets_the_usual_time_even_with_a_shorter_timeout)
{
    struct other *earlier = add_run_behind_job(NEVER);
    earlier->report.has_changes_left = true;
    earlier->stuck_ms = NEVER;
    cli.timeout_ms = 1000;
    assert_turn_at(PATIENCE_MS);
    assert_true(was_forced && has_said("'hive stop task-7'"));
}

TEST(the_timeout_counts_both_waits_of_a_harmful_plan)
{
    add_run_behind_job(NEVER)->stuck_ms = 8000;
    cli.timeout_ms = 20000;
    assert_turn_at(8000);
    assert_true(plan_change("migrate"));
    assert_turn_at(20000);
    assert_true(was_forced);
}

/* ---- progress ---- */

TEST(a_run_is_stuck_after_ten_seconds_without_progress)
{
    begin_to_await("db");
    wait_for(9900);
    assert_false(has_reported("stuck"));
    wait_for(700);
    assert_true(has_reported("stuck"));
    run_advance_to(&run, "web");
    wait_for(500);
    assert_false(has_reported("stuck"));
}

TEST(only_a_new_record_of_a_service_is_progress)
{
    begin_to_await("web");
    for (int outdated = 3; outdated >= 0; outdated--) {
        run_on_service(&cli, &(struct hive_task){.running = 3, .outdated = outdated});
        wait_for(8000);
        assert_false(has_reported("stuck"));
    }
    run_on_service(&cli, &(struct hive_task){.running = 2});
    run_on_service(&cli, &(struct hive_task){.running = 3});
    wait_for(3000);
    assert_true(has_reported("stuck"));
}

TEST(a_transfer_is_progress)
{
    begin_to_await("web");
    wait_for(8000);
    run_on_transfer(&cli);
    wait_for(8000);
    assert_false(has_reported("stuck"));
}

TEST(an_outage_makes_no_run_stuck)
{
    begin_to_await("db");
    world.is_leaderless = true;
    assert_int_equal(wait_for(30000), HIVE_EXIT_OK);
    world.is_leaderless = false;
    wait_for(5000);
    assert_false(has_reported("stuck"));
}

TEST(a_grace_period_is_progress_while_the_drone_answers)
{
    cJSON *task = add_task("db", "running", NEVER);
    cJSON_AddTrueToObject(task, "stopping");
    begin_to_await("db");
    wait_for(30000);
    assert_false(has_reported("stuck"));
    cJSON_AddTrueToObject(task, "unreachable");
    wait_for(11000);
    assert_true(has_reported("stuck"));
}

TEST(a_running_job_is_progress_only_while_the_run_has_changes_left)
{
    add_task("migrate", "running", NEVER);
    begin_to_await("migrate");
    await_migration_too();
    wait_for(30000);
    assert_false(has_reported("stuck"));
    run.report.has_changes_left = false;
    wait_for(11000);
    assert_true(has_reported("stuck"));
}

TEST(a_job_in_the_background_is_progress_only_if_a_later_run_could_end_it)
{
    struct other *later = add_queued_run();
    add_task("migrate", "running", NEVER);
    begin_to_await("web");
    await_migration_too();
    keep_only_name(later, "disk"); /* the job needs it through db */
    assert_int_equal(wait_for(30000), HIVE_EXIT_OK);
    keep_only_name(later, "web");
    assert_int_equal(wait_for(11000), HIVE_EXIT_CONFLICT);
}

/* ---- later runs ---- */

TEST(a_stuck_run_with_changes_left_ends_for_a_queued_one)
{
    add_queued_run();
    begin_to_await("db");
    assert_int_equal(wait_for(30000), HIVE_EXIT_CONFLICT);
    assert_time(PATIENCE_MS);
}

TEST(a_stuck_run_that_has_made_all_its_changes_keeps_watching)
{
    begin_to_await("db");
    run.report.has_changes_left = false;
    add_run(LATER)->report.has_changed = true;
    assert_int_equal(wait_for(30000), HIVE_EXIT_OK);
}

TEST(a_file_that_may_be_refused_or_was_refused_ends_no_stuck_run)
{
    struct other *later = add_queued_run();
    later->report.is_tentative = true;
    begin_to_await("db");
    assert_int_equal(wait_for(30000), HIVE_EXIT_OK);
    later->report.is_tentative = false;
    later->report.phase = RUN_FAILED;
    assert_int_equal(wait_for(1000), HIVE_EXIT_OK);
}

TEST(a_run_is_tentative_until_it_asks_for_its_turn)
{
    add_run(EARLIER);
    begin();
    assert_true(has_reported("tentative"));
    assert_int_equal(await_turn(), HIVE_EXIT_UNAVAILABLE);
    assert_true(hive_json_has(world.last_report, "queued") && !has_reported("tentative"));
}

TEST(a_run_changes_nothing_after_a_later_one_has_begun)
{
    struct other *later = add_queued_run();
    begin_to_await("db");
    assert_int_equal(run_claim(&run, &cli), HIVE_EXIT_OK);
    assert_string_equal(json_text(world.last_report, "phase"), "changing");
    later->report.is_queued = false;
    assert_int_equal(run_claim(&run, &cli), HIVE_EXIT_CONFLICT);
}

TEST(a_run_remembers_a_later_one_that_a_new_leader_does_not_know)
{
    begin_to_await("db");
    struct other *later = add_run(LATER);
    later->report.has_changed = true;
    later->report.phase = RUN_FAILED;
    wait_for(500);
    run_report_finish(&world.others[--world.other_count].report);
    assert_int_equal(run_claim(&run, &cli), HIVE_EXIT_CONFLICT);
}

TEST(a_run_is_unsure_of_later_ones_after_an_election)
{
    bool is_sure;
    begin_to_await("db");
    assert_int_equal(run_check(&run, &cli, &is_sure), HIVE_EXIT_OK);
    assert_true(is_sure);
    world.term++;
    assert_int_equal(run_check(&run, &cli, &is_sure), HIVE_EXIT_OK);
    assert_false(is_sure);
}

TEST(the_last_report_has_the_result)
{
    begin();
    run_finish(&run, &cli, HIVE_EXIT_PENDING);
    assert_string_equal(json_text(world.last_report, "phase"), "failed");
    begin();
    run_finish(&run, &cli, HIVE_EXIT_OK);
    assert_string_equal(json_text(world.last_report, "phase"), "done");
}
