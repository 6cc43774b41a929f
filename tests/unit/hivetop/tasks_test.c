/* The list of tasks, which is read in pages and limited, and its screen. */
#include "hive/encoding.h"
#include "hivetop/ui/messages.h"
#include "hivetop/ui/program_output.h"
#include "hivetop/ui/task_poller.h"
#include "hivetop/views/view.h"
#include "unit/hivetop/fixture.h"

/* Takes a page with `count` tasks from `first` on. Returns the number for the next one. */
static uint64_t take(struct task_list *list, int first, int count, enum task_state state, bool has_more)
{
    struct hive_buffer page = {0};
    struct hive_error error = {0};
    uint64_t next = 1;
    hive_buffer_append_text(&page, "{\"tasks\":[");
    for (int i = first; i < first + count; i++)
        hive_buffer_format(
            &page, "%s{\"id\":\"task-%d\",\"text\":\"text of %d\",\"state\":\"%s\",\"kind\":\"exec\"}",
            i > first ? "," : "", i, i, task_state_names[state]);
    if (has_more)
        hive_buffer_format(&page, "],\"next\":\"task-%d\"}", first + count - 1);
    else
        hive_buffer_append_text(&page, "],\"next\":null}");
    if (task_list_take(list, page.data, page.size, &next, &error))
        fail_msg("%s", error.message);
    hive_buffer_finish(&page);
    return next;
}

static int begin(struct task_list *list, bool of_all)
{
    uint64_t after;
    task_list_begin(list, of_all, &after);
    return (int)after;
}

TEST(only_tasks_that_may_have_changed_are_listed_again)
{
    struct task_list list = {0};
    assert_int_equal(begin(&list, false), 0);
    assert_int_equal(take(&list, 10, 5, TASK_SUCCEEDED, true), 14);
    assert_int_equal(take(&list, 15, 3, TASK_HELD, true), 17); /* waits, too */
    assert_int_equal(take(&list, 18, 2, TASK_SUCCEEDED, false), 0);
    assert_int_equal(list.count, 10);
    assert_true(task_filter_fits(TASKS_WAITING, list.items[5]->state));
    assert_int_equal(begin(&list, false), 14);
    take(&list, 15, 3, TASK_FAILED, true);
    take(&list, 18, 4, TASK_SUCCEEDED, false);
    assert_int_equal(list.count, 12);
    assert_int_equal(task_list_find(&list, 15)->state, TASK_FAILED);
    assert_int_equal(begin(&list, false), 21); /* all are finished */
    take(&list, 22, 0, TASK_PENDING, false);
    assert_int_equal(list.count, 12);
    assert_int_equal(begin(&list, true), 0);
    take(&list, 17, 5, TASK_SUCCEEDED, false); /* the queens have deleted the others */
    assert_int_equal(list.count, 5);
    assert_null(task_list_find(&list, 16));
    assert_string_equal(task_list_find(&list, 17)->text, "text of 17");
    task_list_finish(&list);
}

TEST(the_newest_tasks_are_kept)
{
    struct task_list list = {0};
    for (int round = 0; round < 2; round++) {
        int at = begin(&list, true) + 1;
        for (; at + 1000 < 50000; at += 1000) {
            take(&list, at, 1000, TASK_PENDING, true);
            assert_true(list.count <= TASK_LIST_MOST);
        }
        take(&list, at, 50001 - at, TASK_PENDING, false);
        assert_int_equal(list.items[list.count - 1]->number, 50000);
        assert_in_range(list.count, TASK_LIST_MOST / 2, TASK_LIST_MOST);
        for (size_t i = 1; i < list.count; i++)
            assert_int_equal(list.items[i]->number, list.items[i - 1]->number + 1);
    }
    assert_true(list.is_cut);
    take(&list, 1, 10, TASK_PENDING, true);
    assert_int_equal(list.items[list.count - 1]->number, 50000);
    task_list_finish(&list);
}

TEST(invalid_pages_are_refused_and_invalid_tasks_skipped)
{
    static const char *const invalid[] = {"",     "[]", "{}", "{\"tasks\":{}}", "{\"tasks\":[],\"next\":7}",
                                          "nginx"};
    static const char odd[] =
        "{\"tasks\":[1,{},{\"id\":\"task-x\",\"state\":\"pending\"},{\"id\":\"job-7\",\"state\":\"pending\"},"
        "{\"id\":\"task-99999999999999999999999999\",\"state\":\"pending\"},"
        "{\"id\":\"task-5\",\"state\":\"dreaming\",\"kind\":\"container\",\"attempt\":-1}],"
        "\"next\":\"task-1\"}";
    struct task_list list = {0};
    struct hive_error error;
    uint64_t next = 7;
    begin(&list, true);
    for (size_t i = 0; i < LENGTH(invalid); i++)
        assert_int_equal(task_list_take(&list, invalid[i], strlen(invalid[i]), &next, &error), -EINVAL);
    assert_int_equal(task_list_take(&list, odd, sizeof odd - 1, &next, &error), 0);
    assert_int_equal(next, 5); /* never back, which would not end */
    assert_int_equal(list.count, 1);
    assert_int_equal(list.items[0]->state, TASK_OTHER);
    assert_string_equal(list.items[0]->state_name, "dreaming");
    assert_string_equal(list.items[0]->kind, "container");
    task_list_finish(&list);
}

TEST(dropped_tasks_are_listed_again_once_there_is_room)
{
    struct task task = {.number = 500}, *items[] = {&task};
    struct task_list list = {.items = items, .count = 1, .is_cut = true};
    uint64_t after;
    task_list_begin(&list, true, &after);
    assert_int_equal(after, 0);
}

TEST(long_texts_are_cut_between_characters)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"id\":\"task-1\",\"state\":\"pending\",\"text\":\"x");
    for (int i = 0; i < 1000; i++)
        hive_buffer_append_text(&json, "\xe8\x9c\x82");
    hive_buffer_append_text(&json, "\"}");
    static const size_t limits[][2] = {{TASK_TEXT_BYTES, 1 + (TASK_TEXT_BYTES - 1) / 3 * 3},
                                       {HIVE_TASK_TEXT_BYTES, 3001}};
    for (size_t i = 0; i < LENGTH(limits); i++) {
        struct task task;
        assert_int_equal(task_parse(json.data, json.size, limits[i][0], &task, NULL), 0);
        assert_int_equal(strlen(task.text), limits[i][1]);
        task_finish(&task);
    }
    hive_buffer_finish(&json);
}

TEST(the_end_of_a_task_is_explained_in_plain_words)
{
    static const struct {
        const char *json, *result, *reason, *label;
    } cases[] = {
        {"'state':'failed','exit_code':3,'detail':'exit code 3','text':'/bin/sh -c x'", "3", "", "sh"},
        {"'state':'stopped','signal':15,'detail':'ended by SIGTERM','name':'web'", "SIGTERM", "", "web"},
        {"'state':'failed','signal':15,'detail':'timeout of 5 s'", "SIGTERM", "timeout of 5 s", "task-7"},
        {"'state':'failed','exit_code':127,'detail':'cannot run x'", "127", "cannot run x", "task-7"},
        {"'state':'pending','exit_code':1,'detail':'exit code 1','restart_at_ms':9001", "1",
         "next attempt in 5s", "task-7"},
        {"'state':'pending','detail':'it was lost','restart_at_ms':4000", "", "it was lost", "task-7"},
        {"'state':'pending','waiting_for':'all drones are full'", "", "all drones are full", "task-7"},
        {"'state':'pending'", "", "waiting for a drone", "task-7"},
        {"'state':'assigned','waiting_for':'its health check'", "", "its health check", "task-7"},
        {"'state':'running','stopping':true,'text':'sleep 9'", "", "being stopped", "sleep"},
        {"'state':'service','instances':3,'replicas':3", "", "3 instances", "task-7"},
        {"'state':'succeeded','exit_code':0,'detail':'exit code 0'", "0", "", "task-7"},
        {"'state':'succeeded','kind':'text','text':'say hello'", "", "only logged, not run", "task-7"},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        char result[TASK_RESULT_BYTES], reason[100], label[HIVE_NAME_BYTES];
        struct task task;
        char *json = hive_format("{'id':'task-7',%s,'kind':'exec'}", cases[i].json);
        for (char *at = json; *at; at++)
            *at = *at == '\'' ? '"' : *at;
        assert_int_equal(task_parse(json, strlen(json), TASK_TEXT_BYTES, &task, NULL), 0);
        task_result(&task, result);
        task_reason(&task, 4001, reason, sizeof reason);
        task_label(&task, label);
        assert_string_equal(result, cases[i].result);
        assert_string_equal(reason, cases[i].reason);
        assert_string_equal(label, cases[i].label);
        task_finish(&task);
        free(json);
    }
}

/* ---- the screen ---- */

static struct tasks tasks;

/* Defines a test on the screen with 100 tasks, the last 10 of which are pending. */
#define SCREEN_TEST(name)                                                                                    \
    static void name##_opened(struct scene *scene);                                                          \
    TEST(name)                                                                                               \
    {                                                                                                        \
        calm_model(scene, 3, 1);                                                                             \
        tasks_init(&tasks, NULL, NULL, &scene->model);                                                       \
        scene->ui.tasks = &tasks;                                                                            \
        show_screen(scene, &tasks_screen);                                                                   \
        screen_text(scene, 80, 24, false);                                                                   \
        begin(&tasks.list, true);                                                                            \
        take(&tasks.list, 1, 90, TASK_SUCCEEDED, true);                                                      \
        add_tasks(91, 10);                                                                                   \
        name##_opened(scene);                                                                                \
        tasks_finish(&tasks);                                                                                \
    }                                                                                                        \
    static void name##_opened(struct scene *scene)

static void add_tasks(int first, int count)
{
    take(&tasks.list, first, count, TASK_PENDING, true);
    tasks.is_complete = true;
    tasks_update(&tasks);
}

static void expect_task(struct scene *scene, const char *keys, int number)
{
    press(scene, keys);
    assert_int_equal(tasks.shown[tasks_selected(&tasks)]->number, number);
}

SCREEN_TEST(the_newest_task_is_selected_until_the_user_moves)
{
    expect_task(scene, "", 100);
    add_tasks(101, 5);
    expect_task(scene, "", 105);
    expect_task(scene, "jj", 103);
    add_tasks(106, 5);
    expect_task(scene, "", 103);
    expect_task(scene, "kkkkkkkkkkkk", 110);
    add_tasks(111, 1);
    expect_task(scene, "", 110); /* T must not stop another task than the chosen one */
    expect_task(scene, "Gj", 1);
    press_key(scene, KEYS_PAGE_UP);
    assert_in_range(tasks.selected, 15, 25);
    expect_task(scene, "g", 111);
    add_tasks(112, 1);
    expect_task(scene, "", 112);
}

SCREEN_TEST(the_title_counts_the_newer_tasks_above_the_screen)
{
    snprintf(tasks.address, sizeof tasks.address, "127.0.0.1:8080");
    tasks.listed_ms = FIXTURE_NOW_MS;
    expect_task(scene, "\r\r", 100); /* stays selected */
    assert_shows(scene, "TASKS 100 =");
    add_tasks(101, 12);
    assert_shows_at(scene, 80, 12, "TASKS 112, 6 newer above =");
    assert_shows_at(scene, 80, 120, "TASKS 112 ="); /* there is room for all */
    press(scene, "G");
    assert_shows(scene, "newer above");
    press(scene, "\r");
    assert_shows(scene, "TASK task-1 =");
    press(scene, "\rg");
    assert_shows(scene, "TASKS 112 =");
    press(scene, "G");
    snprintf(tasks.problem, sizeof tasks.problem, "%060d", 7);
    assert_shows(scene, tasks.problem);
}

TEST(a_task_that_a_user_has_stopped_has_not_failed)
{
    assert_true(task_filter_fits(TASKS_DONE, TASK_STOPPED));
    assert_false(task_filter_fits(TASKS_BAD, TASK_STOPPED));
    assert_true(task_filter_fits(TASKS_BAD, TASK_LOST));
}

SCREEN_TEST(states_filter_and_escape_clears_the_filter)
{
    static const struct {
        const char *keys;
        enum task_filter filter;
        size_t count;
    } steps[] = {{"f", TASKS_WAITING, 10},
                 {"5", TASKS_DONE, 90},
                 {"/text\r4jkgGn\r", TASKS_BAD, 0},
                 {"\033", TASKS_ALL, 100}};
    for (size_t i = 0; i < LENGTH(steps); i++) {
        press(scene, steps[i].keys);
        assert_int_equal(tasks.filter, steps[i].filter);
        assert_int_equal(tasks.shown_count, steps[i].count);
    }
    press(scene, "\033"); /* ends the search */
    press(scene, "\033");
    assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
}

SCREEN_TEST(the_key_that_the_past_names_works_here)
{
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS;
    assert_shows(scene, "Press 0 to return to now.");
    assert_shows(scene, "0 live");
    assert_null(strstr(screen_text(scene, 80, 24, false), "TASKS 100"));
    assert_int_equal(press(scene, "0"), REACTION_SEEK);
    assert_int_equal(scene->ui.request.seek, SEEK_LIVE);
    scene->ui.moment.shown_ms = 0;
}

SCREEN_TEST(open_details_stay_when_the_task_leaves_the_filter)
{
    expect_task(scene, "2j\r", 99);
    take(&tasks.list, 99, 1, TASK_HELD, true);
    tasks_update(&tasks);
    press(scene, "R");
    assert_shows(scene, "task-99 is from a backup; 'hive tasks release' begins it");
    take(&tasks.list, 99, 1, TASK_STOPPED, true);
    tasks_update(&tasks);
    expect_task(scene, "", 99);
    expect_task(scene, "\033", 99);
}

SCREEN_TEST(a_new_task_does_not_take_the_selection)
{
    assert_shows(scene, "task-100");
    add_tasks(101, 1);
    assert_shows(scene, "task-101");
    expect_task(scene, "", 100);
}

SCREEN_TEST(an_instance_that_has_ended_is_not_offered_for_a_restart)
{
    tasks.selected = 100;
    take(&tasks.list, 100, 1, TASK_STOPPED, true);
    tasks.list.items[tasks.list.count - 1]->service = 7;
    tasks_update(&tasks);
    press(scene, "R");
    assert_shows(scene, "task-100 has ended, and only its service can start instances");
}

/* As in a cluster that was restored from a backup. */
SCREEN_TEST(long_ids_are_shown_to_their_end)
{
    static const char json[] =
        "{\"tasks\":[{\"id\":\"task-449536844305751\",\"state\":\"pending\"}],\"next\":null}";
    uint64_t next;
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
    tasks_update(&tasks);
    assert_shows(scene, ">task-449536844305751 pending");
}

SCREEN_TEST(age_and_duration_change_to_minutes_at_the_same_time)
{
    static const char json[] = "{\"tasks\":[{\"id\":\"task-200\",\"state\":\"running\","
                               "\"submitted_at_ms\":1789999939500,\"assigned_at_ms\":1789999939500}]}";
    uint64_t next;
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
    tasks_update(&tasks);
    assert_shows(scene, " 1m     1m\n");
}

SCREEN_TEST(the_search_goes_to_older_tasks)
{
    expect_task(scene, "/of 4", 49);
    expect_task(scene, "5", 45);
    expect_task(scene, "q", 100); /* no match */
    expect_task(scene, "\x7f\x7f\rnn", 47);
    expect_task(scene, "NNN", 4); /* past the end */
    press(scene, "/absent\r");
    assert_string_equal(scene->ui.status.text, "\"absent\": not found");
    press(scene, "/nowhere\rn");
    assert_string_equal(scene->ui.status.text, "\"nowhere\": not found");
}

SCREEN_TEST(f3_goes_to_the_next_match_while_a_search_is_typed)
{
    expect_task(scene, "/of 4", 49);
    press_key(scene, KEYS_F1 + 2);
    expect_task(scene, "\r", 48);
}

SCREEN_TEST(the_search_finds_what_only_the_line_has)
{
    expect_task(scene, "/a drone | text of 93", 93);
}

SCREEN_TEST(a_large_main_screen_has_the_newest_tasks)
{
    show_screen(scene, &overview_screen);
    scene->ui.newest = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    task_list_trim(&tasks.list, 3);
    tasks_update(&tasks);
    assert_shows_at(scene, 120, 40, "TASKS 4410 done, 3 failed");
    fixture_node(&scene->model, "q1")->health.tasks.lost = 2;
    assert_shows_at(scene, 120, 40, "TASKS 4410 done, 3 failed, 2 lost");
    assert_shows_at(scene, 120, 40, "text of 98");
    assert_null(strstr(screen_text(scene, 120, 40, false), "text of 97"));
    struct cells cells;
    int clickable = 0;
    render(&scene->model, &scene->ui, 120, 40, false, &cells);
    for (int i = 0; i < 120 * 40; i++)
        clickable += cells.grid[i].tag == TAG(TAG_KEY, 't');
    assert_true(clickable > 5 * 50); /* all of the panel, and not only the key in the last row */
    cells_finish(&cells);
    press(scene, "t5\033");
    show_screen(scene, &overview_screen);
    input_mouse(&scene->ui, &scene->model, TAG(TAG_TASK, 1), 0);
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    expect_task(scene, "", 99);
    show_screen(scene, &overview_screen);
    tasks.is_shown = false;
    assert_null(strstr(screen_text(scene, 120, 30, false), "text of 98"));
}

SCREEN_TEST(the_main_screen_says_why_it_has_no_list_of_tasks)
{
    show_screen(scene, &overview_screen);
    scene->ui.newest = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    task_list_trim(&tasks.list, 0);
    tasks_update(&tasks);
    tasks.is_complete = false;
    tasks.address[0] = '\0';
    assert_shows_at(scene, 120, 36, "There is no leader to get the tasks from.");
}

SCREEN_TEST(a_partial_list_does_not_claim_that_no_task_has_failed)
{
    tasks.is_complete = false;
    tasks.address[0] = '\0';
    press(scene, "4");
    assert_shows_at(scene, 120, 36, "There is no leader to get the tasks from.");
    assert_shows_at(scene, 120, 36, "TASKS failed, as far as known");
}

SCREEN_TEST(tasks_that_should_run_but_do_not_are_marked)
{
    static const char *const cases[][2] = {
        /* FIXTURE_UNIX_MS is 1790000000000 */
        {"'state':'pending','submitted_at_ms':1789999999000", "1s   -      job: waiting for a drone"},
        {"'state':'pending','submitted_at_ms':1789999880000", "2m ! -      job: waiting for a drone"},
        {"'state':'pending','submitted_at_ms':1789999999000,'detail':'exit code 1','exit_code':1,"
         "'restart_at_ms':1790000005000",
         "1s ! -      job: exit code 1, next attempt in 5s"},
        {"'state':'service','submitted_at_ms':1789999999000,'instances':2,'replicas':2},"
         "{'id':'task-201','state':'running','service':'task-200'},"
         "{'id':'task-202','state':'pending','service':'task-200'",
         "1s ! -      job: 1 of 2 running"},
        {"'state':'service','submitted_at_ms':1789999999000,'replicas':1},"
         "{'id':'task-201','kind':'exec','state':'running','unreachable':true,'service':'task-200'",
         "1s ! -      job: 1 of 1 unreachable"},
        {"'state':'service','submitted_at_ms':1789999999000,'replicas':1,'outdated':1},"
         "{'id':'task-201','state':'running','service':'task-200'",
         "1s   -      job: 1 outdated, 1 of 1 running"},
        {"'state':'service','submitted_at_ms':1789999999000,'instances':1,'replicas':1},"
         "{'id':'task-201','state':'running','service':'task-200'",
         "1s   -      job: 1 of 1 running"},
        {"'state':'failed','submitted_at_ms':1789999999000,'exit_code':3,'detail':'exit code 3'",
         "1s ! -      job: exit code 3"},
        {"'state':'held','submitted_at_ms':1789999999000,'replicas':2", "1s ! -      job: held"},
        {"'state':'stopped','submitted_at_ms':1789999999000,'signal':15,'detail':'ended by SIGTERM'",
         "1s   -      job: stopped"}};
    show_screen(scene, &overview_screen);
    scene->ui.newest = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    for (size_t i = 0; i < LENGTH(cases); i++) {
        char *json = hive_format("{'tasks':[{'id':'task-200','kind':'exec','name':'job',%s}],'next':null}",
                                 cases[i][0]);
        uint64_t next;
        for (char *at = json; *at; at++)
            *at = *at == '\'' ? '"' : *at;
        begin(&tasks.list, true);
        assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
        free(json);
        tasks_update(&tasks);
        assert_shows_at(scene, 120, 40, cases[i][1]);
    }
}

SCREEN_TEST(a_program_that_keeps_crashing_is_marked_while_it_runs)
{
    char json[] = "{'tasks':[{'id':'task-200','name':'web','state':'service','replicas':1},"
                  "{'id':'task-201','name':'web','state':'running','service':'task-200','attempt':5,"
                  "'restarts':4,'started_at_ms':1789999998000},"
                  "{'id':'task-202','name':'moved','state':'running','attempt':9,'restarts':0,"
                  "'started_at_ms':1789999998000}],'next':null}";
    uint64_t next;
    for (char *at = json; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
    tasks_update(&tasks);
    assert_shows_at(scene, 120, 40, "web: 4 restarts, the last one 2s ago");
    assert_shows_at(scene, 120, 40, "web: 4 restarts, 1 of 1 running");
    show_screen(scene, &overview_screen);
    scene->ui.newest = scene->ui.unfinished = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    assert_shows_at(scene, 120, 40, "   -      moved"); /* its drones were drained */
    assert_shows_at(scene, 120, 40, " ! -      web: 4 restarts");
    model_set_time(&scene->model, FIXTURE_NOW_MS + 60000, FIXTURE_UNIX_MS + 60000);
    assert_shows_at(scene, 120, 40, "   -      web: 1 of 1 running");
}

/* The style of this text on a large screen, below the header. */
static enum style style_of(struct scene *scene, const char *text)
{
    struct cells cells;
    int length = (int)strlen(text), matched = 0, at = 2 * 120;
    render(&scene->model, &scene->ui, 120, 40, false, &cells);
    for (; matched < length && at + length <= 120 * 40; at++) {
        for (matched = 0; matched < length && cells.grid[at + matched].rune == text[matched];)
            matched++;
    }
    enum style style = cells.grid[at - 1].style;
    cells_finish(&cells);
    assert_shows_at(scene, 120, 40, text);
    return style;
}

SCREEN_TEST(panel_list_and_details_colour_only_what_needs_attention)
{
    static const struct {
        const char *state, *fields;
        enum style style;
    } cases[] = {
        {"running", "'attempt':1", STYLE_NORMAL},
        {"running", "'attempt':5,'restarts':4,'started_at_ms':1789999998000", STYLE_WARNING},
        {"pending", "'submitted_at_ms':1789999999000", STYLE_NORMAL},
        {"pending", "'submitted_at_ms':1789999880000", STYLE_WARNING},
        {"pending", "'submitted_at_ms':1789999999000,'restart_at_ms':1790000005000", STYLE_WARNING},
        {"service", "'replicas':0", STYLE_NORMAL},
        {"service", "'replicas':2", STYLE_WARNING},
        {"scheduled", "'schedule':'@daily','next_run_at_ms':1790000005000", STYLE_NORMAL},
        {"scheduled", "'schedule':'@daily','next_run_at_ms':1,'last_run_state':'failed'", STYLE_WARNING},
        {"held", "'attempt':0", STYLE_WARNING},
        {"stopped", "'signal':15", STYLE_NORMAL},
        {"lost", "'attempt':1", STYLE_WARNING},
        {"failed", "'signal':15", STYLE_BAD}};
    scene->ui.newest = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    for (size_t i = 0; i < LENGTH(cases); i++) {
        char text[64], *json = hive_format("{'tasks':[{'id':'task-200','name':'job','state':'%s',%s}]}",
                                           cases[i].state, cases[i].fields);
        uint64_t next;
        for (char *at = json; *at; at++)
            *at = *at == '\'' ? '"' : *at;
        task_list_finish(&tasks.list);
        begin(&tasks.list, true);
        assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
        free(json);
        tasks_update(&tasks);
        show_screen(scene, &overview_screen);
        assert_int_equal(style_of(scene, "job"), cases[i].style);
        show_screen(scene, &tasks_screen);
        snprintf(text, sizeof text, "%s %c ", cases[i].state, cases[i].style == STYLE_NORMAL ? ' ' : '!');
        if (strstr(cases[i].fields, "last_run_state"))
            snprintf(text, sizeof text, "failing ! ");
        assert_int_equal(style_of(scene, text), cases[i].style);
        press(scene, "\r");
        assert_int_equal(style_of(scene, cases[i].state), cases[i].style);
        if (strstr(cases[i].fields, "signal"))
            assert_int_equal(style_of(scene, "SIGTERM"), cases[i].style);
        press(scene, "\r");
    }
}

SCREEN_TEST(the_newest_tasks_have_a_service_instead_of_its_instances)
{
    static const char json[] =
        "{\"tasks\":[{\"id\":\"task-200\",\"name\":\"web\",\"state\":\"service\",\"replicas\":2},"
        "{\"id\":\"task-201\",\"name\":\"web\",\"state\":\"running\",\"service\":\"task-200\"},"
        "{\"id\":\"task-202\",\"name\":\"web\",\"state\":\"running\",\"service\":\"task-200\"}],\"next\":"
        "null}";
    uint64_t next;
    show_screen(scene, &overview_screen);
    scene->ui.newest = scene->ui.unfinished = &tasks;
    tasks.is_tail = tasks.is_shown = true;
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
    tasks_update(&tasks);
    show_screen(scene, &tasks_screen);
    tasks.selected = 200;
    press(scene, "\r");
    assert_shows(scene, "instances  task-201 running, attempt 0\n            task-202 running, attempt 0\n");
    struct task *instance = tasks.list.items[tasks.list.count - 1], running = *instance;
    instance->state = TASK_PENDING;
    instance->exit_code = 3;
    snprintf(instance->drone, sizeof instance->drone, "d1"); /* of its last attempt */
    assert_shows(scene, ", last on d1, attempt 0, exit 3");
    *instance = running;
    show_screen(scene, &overview_screen);
    const char *row = strstr(screen_text(scene, 120, 40, false), "web: 2 of 2 running");
    assert_non_null(row);
    assert_null(strstr(row + 4, "web"));
    press(scene, "/web");
    assert_shows_at(scene, 80, 24, "found only in the tasks: t, then /");
    press(scene, "x");
    assert_shows_at(scene, 120, 40, "not found");
}

/* The list of unfinished tasks keeps those that have ended, for the past. */
SCREEN_TEST(a_stopped_service_is_no_problem_among_the_newest_tasks)
{
    static const char running[] =
        "{\"tasks\":[{\"id\":\"task-200\",\"name\":\"web\",\"state\":\"service\",\"replicas\":1},"
        "{\"id\":\"task-201\",\"name\":\"web\",\"state\":\"running\",\"service\":\"task-200\"}],\"next\":"
        "null}";
    static const char none[] = "{\"tasks\":[],\"next\":null}";
    static const char stopped[] =
        "{\"tasks\":[{\"id\":\"task-200\",\"name\":\"web\",\"state\":\"stopped\",\"replicas\":1},"
        "{\"id\":\"task-201\",\"name\":\"web\",\"state\":\"stopped\",\"service\":\"task-200\"}],"
        "\"next\":null}";
    struct tasks unfinished = {0};
    uint64_t next;
    show_screen(scene, &overview_screen);
    scene->ui.newest = &tasks;
    scene->ui.unfinished = &unfinished;
    tasks.is_tail = tasks.is_shown = true;
    begin(&unfinished.list, true);
    assert_int_equal(task_list_take(&unfinished.list, running, strlen(running), &next, NULL), 0);
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, stopped, strlen(stopped), &next, NULL), 0);
    tasks_update(&tasks);
    assert_shows_at(scene, 120, 40, "web: 1 of 1 running");
    begin(&unfinished.list, true);
    unfinished.list.from = UINT64_MAX;
    assert_int_equal(task_list_take(&unfinished.list, none, strlen(none), &next, NULL), 0);
    const char *row = strstr(screen_text(scene, 120, 40, false), "web: stopped");
    assert_non_null(row);
    assert_null(strstr(row + 4, "web"));
    scene->ui.unfinished = NULL;
    task_list_finish(&unfinished.list);
}

TEST(the_number_of_instances_stays_until_all_pages_are_there)
{
    static const char first[] = "{\"tasks\":[{\"id\":\"task-1\",\"state\":\"service\"}],\"next\":\"task-1\"}",
                      last[] =
                          "{\"tasks\":[{\"id\":\"task-2\",\"state\":\"running\",\"service\":\"task-1\"}],"
                          "\"next\":null}";
    struct task_list list = {0};
    uint64_t next;
    for (int round = 0; round < 2; round++) {
        begin(&list, true);
        assert_int_equal(task_list_take(&list, first, strlen(first), &next, NULL), 0);
        assert_int_equal(task_list_find(&list, 1)->running, round ? 1 : -1);
        assert_int_equal(task_list_take(&list, last, strlen(last), &next, NULL), 0);
        assert_int_equal(task_list_find(&list, 1)->running, 1);
    }
    task_list_finish(&list);
}

/* Its address is enough to find the name that it has on the screen. */
TEST(a_drone_without_a_name_is_called_by_its_port)
{
    char made[HIVE_NAME_BYTES];
    const char *names[] = {made, "worker"}, *wanted[] = {"127.0.0.1:5001", "worker"};
    hive_drone_name("127.0.0.1:5001", made);
    for (int i = 0; i < 2; i++) {
        struct task task;
        char *text = hive_format(
            "{\"id\":\"task-1\",\"state\":\"running\",\"drone\":\"127.0.0.1:5001\",\"drone_name\":\"%s\"}",
            names[i]);
        assert_int_equal(task_parse(text, strlen(text), TASK_TEXT_BYTES, &task, NULL), 0);
        assert_string_equal(task.drone, wanted[i]);
        task_finish(&task);
        free(text);
    }
}

SCREEN_TEST(details_stay_with_their_task_and_scroll)
{
    struct hive_buffer json = {0};
    press(scene, "\r");
    add_tasks(101, 5);
    assert_shows(scene, "TASK task-100 ");
    assert_shows(scene, "text of 100");
    hive_buffer_append_text(&json,
                            "{\"id\":\"task-100\",\"state\":\"failed\",\"detail\":\"why\",\"text\":\"");
    for (int i = 0; i < 200; i++)
        hive_buffer_format(&json, "row %d of it\\n", i);
    hive_buffer_append_text(&json, "\"}");
    assert_int_equal(task_parse(json.data, json.size, HIVE_TASK_TEXT_BYTES, &tasks.details, NULL), 0);
    hive_buffer_finish(&json);
    screen_text(scene, 80, 24, false);
    press(scene, "jj");
    assert_shows(scene, "row 16 of it");
    assert_null(strstr(screen_text(scene, 80, 24, false), "\n state "));
    press(scene, "G");
    assert_shows(scene, "row 199 of it");
    press(scene, "k"); /* no key is lost at the end */
    assert_null(strstr(screen_text(scene, 80, 24, false), "row 199 of it"));
    expect_task(scene, "\033", 100);
    assert_false(ui_shows(&scene->ui, SHOWS_ONE_TASK));
}

SCREEN_TEST(details_have_the_history_of_the_task)
{
    static const char json[] =
        "{\"id\":\"task-100\",\"state\":\"pending\",\"kind\":\"exec\",\"attempt\":1,\"events\":["
        "{\"time_ms\":1790000000000,\"state\":\"assigned\",\"attempt\":1,\"drone_name\":\"d1\",\"detail\":"
        "\"\"},"
        "{\"time_ms\":1790000001000,\"state\":\"failed\",\"attempt\":1,\"drone_name\":\"d1\","
        "\"detail\":\"exit code 4\"}]}";
    press(scene, "\r");
    assert_int_equal(task_parse(json, strlen(json), HIVE_TASK_TEXT_BYTES, &tasks.details, NULL), 0);
    assert_shows(scene, " history    14:13:21.000 attempt 1 failed on d1: exit code 4\n"
                        "            14:13:20.000 attempt 1 assigned to d1\n");
}

/* Otherwise, a text that is typed after / would be keys, and a T in it would stop the task. */
SCREEN_TEST(keys_of_the_list_work_in_the_details)
{
    expect_task(scene, "/of 9\r\r", 99);
    assert_true(ui_shows(&scene->ui, SHOWS_ONE_TASK));
    assert_null(strstr(screen_text(scene, 120, 24, false), "Enter details"));
    expect_task(scene, "n", 98);
    assert_false(ui_shows(&scene->ui, SHOWS_ONE_TASK));
    press(scene, "\r");
    press_key(scene, KEYS_F(6));
    assert_false(ui_shows(&scene->ui, SHOWS_ONE_TASK));
    press(scene, "<\r/T");
    assert_int_equal(mode_of(scene), IN_PROMPT);
    assert_shows(scene, "find: T");
    press(scene, "\r\rtt"); /* opens the list, and not the details that were open before */
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    assert_false(ui_shows(&scene->ui, SHOWS_ONE_TASK));
}

SCREEN_TEST(a_task_is_stopped_or_restarted_after_a_question)
{
    fixture_fail(&scene->model, "q2", -ECONNREFUSED); /* R does not restart it here */
    assert_null(strstr(screen_text(scene, 80, 24, false), "restart q2"));
    assert_shows(scene, "q2 is down");
    scene->ui.rights.no_actions = "no launcher"; /* which tasks do not need */
    press(scene, "T");
    assert_shows(scene, "Stop task-100 (text)?");
    add_tasks(101, 5); /* the question is still about the same one */
    assert_int_equal(press(scene, "y"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_STOP_TASK);
    assert_string_equal(scene->ui.request.action.node, "task-100");
    press(scene, "GT");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    assert_shows(scene, "task-1 has already ended; press R to begin it again");
    press(scene, "R");
    assert_shows(scene, "Restart task-1 (text)?");
    assert_int_equal(press(scene, "n"), REACTION_NONE);
    assert_shows(scene, "canceled: task-1 (text) was not changed");
    take(&tasks.list, 200, 1, TASK_SERVICE, true);
    tasks_update(&tasks);
    press(scene, "gT");
    assert_shows(scene, "the service ends, with all its instances");
    press(scene, "nR");
    assert_shows(scene, "its instances are replaced");
    press(scene, "n");
    scene->ui.rights.is_readonly = true;
    press(scene, "R");
    assert_shows(scene, "Restart: this dashboard is read-only");
}

SCREEN_TEST(the_selection_stays_on_the_task_that_a_question_or_the_output_is_about)
{
    struct output output = {0};
    press(scene, "T");
    add_tasks(101, 5);
    expect_task(scene, "", 100);
    expect_task(scene, "y", 100);
    scene->ui.output = &output;
    expect_task(scene, "go", 105);
    add_tasks(106, 5);
    expect_task(scene, "", 105);
    scene->ui.output = NULL;
}

SCREEN_TEST(closing_the_messages_returns_to_where_they_were_opened)
{
    struct messages messages;
    messages_init(&messages, false);
    scene->ui.messages = &messages;
    press(scene, "l\033");
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    press(scene, "ll");
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    press(scene, "\033l\033");
    assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
    scene->ui.messages = NULL;
    messages_finish(&messages);
}

/* Otherwise, the text that is typed next would be keys. */
SCREEN_TEST(f3_finds_and_f4_filters_on_every_screen)
{
    struct messages messages;
    messages_init(&messages, false);
    scene->ui.messages = &messages;
    press_key(scene, KEYS_F1 + 2);
    press(scene, "T\033");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    press_key(scene, KEYS_F1 + 3);
    assert_int_equal(tasks.filter, TASKS_WAITING);
    press(scene, "l");
    press_key(scene, KEYS_F1 + 2);
    assert_shows(scene, "find (~");
    press(scene, "\033");
    press_key(scene, KEYS_F1 + 3);
    assert_shows(scene, "filter (~");
    messages_finish(&messages);
}

SCREEN_TEST(a_task_a_note_and_a_file_name_can_be_typed_on_every_screen)
{
    static const char *const prompts[][2] = {
        {"S", "run on a drone:"}, {"m", "note:"}, {"s", "save the last hour as:"}};
    for (size_t i = 0; i < LENGTH(prompts); i++) {
        press(scene, prompts[i][0]);
        assert_shows(scene, prompts[i][1]);
        press(scene, "\033");
    }
    press(scene, "STR");
    assert_shows(scene, "run on a drone: TR");
    assert_int_equal(press(scene, "\r"), REACTION_SUBMIT);
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
}

SCREEN_TEST(the_output_of_a_task_is_shown_like_messages)
{
    struct messages messages;
    struct output output;
    messages_init(&messages, false);
    output_init(&output, NULL, NULL, &scene->model);
    scene->ui.messages = &messages;
    scene->ui.output = &output;
    messages.output = &output;
    press(scene, "jo");
    assert_shows(scene, "OUTPUT task-99 text");
    assert_shows(scene, "There is no output yet.");
    output.is_complete = true;
    assert_shows(scene, "The program has written nothing.");
    snprintf(output.state, sizeof output.state, "failed");
    assert_shows(scene, "say how it ended");
    for (const char *key = "\ta4"; *key; key++) {
        press_key(scene, *key);
        assert_shows(scene, "this is the output of one task");
    }
    press(scene, "f\r");
    const char *screen = screen_text(scene, 160, 24, false);
    assert_non_null(strstr(screen, "w wrap  s save  n next  T time"));
    press(scene, "q");
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    press(scene, "ol"); /* the messages of nodes */
    assert_ptr_equal(ui_screen(&scene->ui), &logs_screen);
    assert_false(messages_is_output(&messages));
    press(scene, "\033");
    assert_ptr_equal(ui_screen(&scene->ui), &tasks_screen);
    press(scene, "\033");
    assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
    press(scene, "o");
    assert_shows(scene, "Output: only in the tasks; t opens them");
    messages_finish(&messages);
    output_finish(&output);
}

SCREEN_TEST(drones_name_what_they_run_and_how_full_they_are)
{
    static const char page[] = "{'tasks':[{'id':'task-100','name':'web','kind':'exec','state':'running',"
                               "'text':'nginx -g x','started_at_ms':%lld}],'next':null}";
    char *json = hive_format(page, (long long)FIXTURE_UNIX_MS - 41000);
    struct hive_health *leader = &fixture_node(&scene->model, "q1")->health;
    uint64_t next;
    for (char *at = json; *at; at++)
        *at = *at == '\'' ? '"' : *at;
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, json, strlen(json), &next, NULL), 0);
    free(json);
    show_screen(scene, &overview_screen);
    scene->ui.unfinished = &tasks;
    fixture_answer_drone(&scene->model, 1, 2, 0, 0);
    struct hive_health *drone = &fixture_node(&scene->model, "d1")->health;
    assert_shows(scene, "####.... web 41s, task-101 "); /* which is not in the list yet */
    memcpy(drone->running_tasks[1], drone->running_tasks[0], HIVE_ID_BYTES);
    assert_shows(scene, "####.... 2 x web 41s ");
    snprintf(drone->running_tasks[1], HIVE_ID_BYTES, "task-101");
    expect_selected(scene, "/web\r", "d1");
    press(scene, "\033g");
    drone->cpus = 2;
    drone->memory_mb = 1000;
    leader->drones[0].cpus_used = 1.5;
    press(scene, "G\r");
    assert_shows(scene, "######.. web 41s");
    assert_shows(scene, "reserved  1.5 of 2 cpus, 0 of 1000 MB");
    assert_shows(scene, "runs      web for 41s, task-100: nginx -g x\n");
    leader->drones[0].memory_used_mb = 1000;
    assert_shows(scene, "######## web 41s");
    snprintf(tasks.list.items[0]->drone, HIVE_NAME_BYTES,
             "d2"); /* d1 is cut off, and still runs an old copy */
    assert_shows(scene, "runs      web, task-100: nginx -g x\n");
    snprintf(tasks.list.items[0]->drone, HIVE_NAME_BYTES, "d1");
    assert_shows(scene, "runs      web for 41s, task-100: nginx -g x\n");
    fixture_node(&scene->model, "d1")->condition = CONDITION_DOWN;
    assert_shows(scene, "runs      web, task-100: nginx -g x\n"); /* it may run elsewhere */
}

SCREEN_TEST(tasks_with_one_name_on_a_drone_have_the_age_of_the_youngest)
{
    static const int ages_s[] = {19, 3, 11};
    take(&tasks.list, 100, LENGTH(ages_s), TASK_RUNNING, true);
    for (size_t i = 0; i < LENGTH(ages_s); i++)
        tasks.list.items[99 + i]->started_ms = FIXTURE_UNIX_MS - 1000 * ages_s[i];
    show_screen(scene, &overview_screen);
    scene->ui.unfinished = &tasks;
    fixture_answer_drone(&scene->model, 1, LENGTH(ages_s), 0, 0);
    assert_shows(scene, "3 x text 3s ");
}

SCREEN_TEST(the_output_of_a_task_has_no_hint_to_the_tasks)
{
    struct output output = {0};
    struct messages messages;
    messages_init(&messages, false);
    scene->ui.messages = &messages;
    messages.output = scene->ui.output = &output;
    fixture_node(&scene->model, "q1")->health.tasks.held = 1;
    press(scene, "l");
    assert_shows_at(scene, 160, 24, "t tasks\n");
    press(scene, "to");
    assert_shows_at(scene, 160, 24, "OUTPUT task-100");
    assert_null(strstr(screen_text(scene, 160, 24, false), "t tasks\n"));
    messages_finish(&messages);
}

SCREEN_TEST(finished_tasks_do_not_push_a_troubled_one_off_the_main_screen)
{
    struct tasks newest, unfinished;
    struct cells cells;
    tasks_init(&newest, NULL, NULL, &scene->model);
    tasks_init(&unfinished, NULL, NULL, &scene->model);
    newest.is_tail = newest.is_shown = true;
    show_screen(scene, &overview_screen);
    scene->ui.newest = &newest;
    scene->ui.unfinished = &unfinished;
    begin(&unfinished.list, true);
    take(&unfinished.list, 1, 40, TASK_PENDING, true); /* since 1970 */
    take(&unfinished.list, 41, 1, TASK_RUNNING, false);
    assert_null(strstr(screen_text(scene, 120, 40, false), "text of")); /* the row says why */
    take(&newest.list, 51, 50, TASK_SUCCEEDED, false);
    tasks_update(&newest);
    assert_shows_at(scene, 120, 40, "text of 40: waiting");
    assert_shows_at(scene, 120, 40, "text of 100");
    assert_null(strstr(screen_text(scene, 120, 40, false), "text of 41"));

    render(&scene->model, &scene->ui, 120, 40, false, &cells);
    const struct cell *first = cells.grid;
    while (first->tag < TAG(TAG_TASK, 0) || first->tag >= TAG(TAG_TASK + 1, 0))
        first++;
    input_mouse(&scene->ui, &scene->model, first->tag, 0);
    expect_task(scene, "", 40);
    cells_finish(&cells);

    show_screen(scene, &overview_screen);
    begin(&unfinished.list, true);
    unfinished.list.from = UINT64_MAX; /* they have ended, and are kept for the past */
    take(&unfinished.list, 1, 0, TASK_PENDING, false);
    assert_null(strstr(screen_text(scene, 120, 40, false), "text of 40"));
    tasks_finish(&newest);
    tasks_finish(&unfinished);
}

SCREEN_TEST(the_list_opens_at_the_task_that_the_queens_warn_about)
{
    static const char json[] =
        "{\"tasks\":[{\"id\":\"task-3\",\"state\":\"service\",\"replicas\":1},"
        "{\"id\":\"task-4\",\"state\":\"pending\",\"service\":\"task-3\",\"restart_at_ms\":1},"
        "{\"id\":\"task-50\",\"state\":\"running\"}],\"next\":null}";
    struct hive_health *leader = &fixture_node(&scene->model, "q1")->health;
    struct tasks unfinished;
    uint64_t next;
    tasks_init(&unfinished, NULL, NULL, &scene->model);
    scene->ui.unfinished = &unfinished;
    begin(&unfinished.list, true);
    assert_int_equal(task_list_take(&unfinished.list, json, strlen(json), &next, NULL), 0);
    expect_task(scene, "tt", 100); /* there is no warning */
    leader->warnings = hive_calloc(1, sizeof *leader->warnings);
    leader->warnings[leader->warning_count++] =
        (struct hive_warning){"tasks-failing", "bad does not stay up"};
    expect_task(scene, "tt", 3);
    expect_task(scene, "gjtt", 99); /* the user's selection stays */
    scene->ui.unfinished = NULL;
    tasks_finish(&unfinished);
}

/* ---- every size ---- */

static void list_all_states(void)
{
    static const char *const results[TASK_OTHER] = {[TASK_PENDING] = "\"restart\":\"never\"",
                                                    [TASK_ASSIGNED] = "\"restart\":\"never\"",
                                                    [TASK_RUNNING] = "\"stopping\":false",
                                                    [TASK_SUCCEEDED] = "\"exit_code\":0,\"signal\":null",
                                                    [TASK_FAILED] = "\"exit_code\":126,\"signal\":null",
                                                    [TASK_STOPPED] = "\"exit_code\":null,\"signal\":15",
                                                    [TASK_LOST] = "\"exit_code\":null,\"signal\":null"};
    struct hive_buffer page = {0};
    uint64_t next;
    hive_buffer_append_text(&page, "{\"tasks\":[");
    for (int i = 1; i <= 40; i++) {
        int state = i % TASK_OTHER;
        hive_buffer_format(
            &page,
            "%s{\"id\":\"task-%d\",\"name\":\"%s\",\"text\":\"print number %d to the log\",\"state\":\"%s\","
            "\"drone\":%s,\"drone_name\":%s,\"attempt\":%d,\"detail\":\"%s\",\"submitted_at_ms\":%lld,"
            "\"assigned_at_ms\":%lld,\"finished_at_ms\":%lld,\"kind\":\"exec\",%s}",
            i > 1 ? "," : "", 10 * i, i % 9 ? "" : "report", i, task_state_names[state],
            state ? "\"127.0.0.1:5001\"" : "null", state ? "\"d1\"" : "null", state ? 1 + i % 3 : 0,
            state == TASK_FAILED ? "the drone is full" : "", (long long)FIXTURE_UNIX_MS - 1000 * (50 - i),
            state ? (long long)FIXTURE_UNIX_MS - 900 * (50 - i) : 0,
            state >= TASK_SUCCEEDED ? (long long)FIXTURE_UNIX_MS - 600 * (50 - i) : 0, results[state]);
    }
    hive_buffer_append_text(&page, "],\"next\":null}");
    begin(&tasks.list, true);
    assert_int_equal(task_list_take(&tasks.list, page.data, page.size, &next, NULL), 0);
    tasks.is_complete = true;
    tasks.listed_ms = FIXTURE_NOW_MS;
    snprintf(tasks.address, sizeof tasks.address, "127.0.0.1:8080");
    tasks_update(&tasks);
    hive_buffer_finish(&page);
}

static void sweep(struct scene *scene)
{
    for (int rows = 5; rows <= 60; rows++) {
        for (int columns = 20 + rows % 7; columns <= 200; columns += 7) {
            struct cells cells;
            render(&scene->model, &scene->ui, columns, rows, true, &cells);
            check_cells(&cells, columns, rows);
            cells_finish(&cells);
        }
    }
}

TEST(tasks_look_as_approved_in_every_size)
{
    calm_model(scene, 3, 1);
    tasks_init(&tasks, NULL, NULL, &scene->model);
    scene->ui.tasks = &tasks;
    show_screen(scene, &tasks_screen);
    sweep(scene); /* nothing was received yet */
    list_all_states();
    press(scene, "jj");
    compare_screens(scene, "tasks");
    sweep(scene);
    press(scene, "fff/full");
    compare_screens(scene, "tasks-wrong");
    sweep(scene);
    press(scene, "\r\r");
    compare_screen(scene, "tasks-details", 80, 24, false);
    compare_screen(scene, "tasks-details", 40, 10, false);
    sweep(scene);
    tasks.address[0] = '\0';
    press(scene, "\033");
    compare_screen(scene, "tasks-leaderless", 80, 24, false);
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS - 1000;
    assert_shows(scene, "Only the present tasks can be shown");
    tasks_finish(&tasks);
}

/* The client never runs, so requests stay unanswered, as those to a paused leader do. */
TEST(a_new_leader_is_asked_without_waiting_for_the_former_one)
{
    const struct source source = {0};
    struct model *model = &scene->model;
    struct hive_http_client *client = hive_http_client_create();
    tasks_init(&tasks, client, &source, model);
    show_screen(scene, &tasks_screen);
    tasks_turn(&tasks, &scene->ui);
    assert_true(tasks.is_under_way);

    model = troubled_model(scene);
    model_set_time(model, tasks.begun_ms + 1, model->unix_ms);
    tasks_turn(&tasks, &scene->ui);
    assert_string_equal(tasks.address, fixture_node(model, "q3")->address);
    assert_int_equal(tasks.begun_ms, model->now_ms);
    assert_int_equal(hive_http_client_pending(client), 1);
    hive_http_client_destroy(client);
    tasks_finish(&tasks);
}
