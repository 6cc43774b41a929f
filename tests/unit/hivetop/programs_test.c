/* Programs on the screen: the lines about them, their entries in the logs, the drones in the picture, and the
 * tour's chapter on drones. */
#include "hivetop/model/submission.h"
#include "hivetop/recording/packed_model.h"
#include "hivetop/ui/task_poller.h"
#include "unit/hivetop/fixture.h"

/* The leader reports a decision about nap, at the present time. */
static void decide(struct model *model, uint64_t index, enum decision_kind kind, const char *drone,
                   const char *text)
{
    struct decision decision = {.index = index,
                                .term = 3,
                                .time_us = model->unix_ms * 1000 + (int64_t)index,
                                .kind = kind,
                                .task = 8,
                                .service = 7,
                                .name = "nap"};
    snprintf(decision.drone, sizeof decision.drone, "%s", drone);
    snprintf(decision.text, sizeof decision.text, "%s", text);
    if (kind == DECISION_REASSIGNED || kind == DECISION_MOVED)
        snprintf(decision.former, sizeof decision.former, "d1");
    model->nodes[0]->report.last_decision = index;
    model_take_decisions(model, model->nodes[0], &decision, 1);
}

/* The logs end with the move of nap from d1 to d3. */
static void move_nap(struct model *model)
{
    for (size_t i = 0; i < model->queen_count; i++) {
        snprintf(model->nodes[i]->report.log_terms, sizeof model->nodes[i]->report.log_terms, "3:1");
        model->nodes[i]->health.log_last_term = 3;
    }
    decide(model, 17, DECISION_DRONE_LOST, "d1", "d1 is lost");
    decide(model, 19, DECISION_REASSIGNED, "d3", "nap goes to d3");
    decide(model, 20, DECISION_MOVED, "d3", "nap runs on d3");
}

TEST(a_decision_that_continues_a_line_replaces_it)
{
    decide(&scene->model, 11, DECISION_STARTED, "d2", "");
    decide(&scene->model, 12, DECISION_STARTED, "d1", "");
    decide(&scene->model, 12, DECISION_STARTED, "d1", ""); /* as from another queen */
    assert_int_equal(count_events(&scene->model, "nap"), 1);
    assert_shows(scene, "nap has started on d1 and d2");
}

TEST(a_crash_loop_keeps_the_same_line_until_an_attempt_lasts)
{
    struct model *model = &scene->model;
    decide(model, 9, DECISION_FAILED, "d1", "");
    decide(model, 10, DECISION_RUNNING, "d2", "");
    assert_shows(scene, "nap runs again on d2");
    for (uint64_t index = 11; index < 20; index += 2) {
        decide(model, index, DECISION_FAILED, "d1", "");
        decide(model, index + 1, DECISION_RUNNING, "d3", "");
        model_set_time(model, model->now_ms + 9000, model->unix_ms + 9000);
        assert_int_equal(count_events(model, "nap"), 1);
        assert_int_equal(count_events(model, "nap has failed several times"), 1);
    }
    model_set_time(model, model->now_ms + 2000, model->unix_ms + 2000);
    assert_string_equal(model->events.items[model->events.count - 1].text, "nap runs again on d3");
}

TEST(the_decisions_of_another_cluster_at_the_same_addresses_begin_anew)
{
    struct node *leader = scene->model.nodes[0];
    decide(&scene->model, 19, DECISION_STARTED, "d2", "");
    assert_int_equal(model_decisions_taken(&scene->model, leader), 19);
    snprintf(leader->health.log_group, sizeof leader->health.log_group, "00000000000000aa");
    assert_int_equal(model_decisions_taken(&scene->model, leader), 0);
    decide(&scene->model, 5, DECISION_STARTED, "d3", "");
    assert_int_equal(model_decisions_taken(&scene->model, leader), 5);
    assert_shows(scene, "nap has started on d3");
}

TEST(a_follower_is_asked_for_decisions_if_the_leader_reports_none)
{
    assert_null(model_decision_source(&scene->model));
    scene->model.nodes[2]->report.last_decision = 9;
    assert_ptr_equal(model_decision_source(&scene->model), scene->model.nodes[2]);
    scene->model.nodes[0]->report.last_decision = 8;
    assert_ptr_equal(model_decision_source(&scene->model), scene->model.nodes[0]);
}

TEST(the_panel_of_logs_keeps_eight_entries_after_a_move)
{
    move_nap(&scene->model);
    assert_shows_at(scene, 120, 35, "13   14   15   16   17   18   19   20");
}

TEST(the_list_of_entries_has_each_decision_whole)
{
    move_nap(&scene->model);
    press(scene, "r");
    assert_shows(scene, "19  t3   nap goes to d3                  committed, on q1 q2 q3 q4 q5");
    decide(&scene->model, 18, DECISION_REASSIGNED, "d2", "thumbnail-render-worker goes to d2");
    assert_shows(scene, "thumbnail-render-worker goes to d2 committed, on q1 q2 q3 q4 q5");
}

TEST(enter_on_a_line_shows_its_entry_however_old_it_is)
{
    move_nap(&scene->model);
    for (size_t i = 0; i < scene->model.queen_count; i++)
        scene->model.nodes[i]->health.log_last = scene->model.nodes[i]->health.log_commit = 5000;
    press(scene, "e\r");
    assert_shows(scene, "19  t3   nap goes to d3");
}

TEST(the_picture_has_each_drone_with_what_it_reports)
{
    struct model *model = &scene->model;
    fixture_answer_drone(model, 3, 3, 0, 0);
    fixture_node(model, "d3")->report.starting = 1;
    model_take_task_names(model, (struct task_name[]){{300, "nap"}, {100, "web"}, {301, "nap"}, {302, "db"}},
                          4);
    press(scene, "v");
    assert_shows(scene, "| web                   | | no program            | | 2 x nap, db starting  |");
    assert_shows_at(scene, 50, 24, "3 programs");
    fixture_fail(model, "d1", -ETIMEDOUT);
    assert_shows(scene, "+ d1 SILENT ---");
    assert_shows(scene, "| unknown: web ");
}

TEST(the_drones_cost_no_queen_its_frame)
{
    for (int queens = 3; queens <= 9; queens += 2) {
        for (int rows = 14; rows <= 30; rows++) {
            bool has_votes[2];
            for (int drones = 0; drones < 2; drones++) {
                calm_model(scene, queens, drones);
                press(scene, "v");
                has_votes[drones] = strstr(screen_text(scene, 45, rows, false), "voted") != NULL;
                press(scene, "v");
            }
            assert_int_equal(has_votes[1], has_votes[0]);
        }
    }
}

#define LONG_DECISION "leader q3 decided: thumbnail-render-worker goes to d2 (log entry 1234, on a majority)"

/* Returns the row and column of the heading TASKS as one number, or -1 if the screen lacks that panel. */
static int find_tasks(struct scene *scene, int columns, int rows)
{
    const char *text = screen_text(scene, columns, rows, false), *heading = strstr(text, "TASKS");
    int place = 0;
    if (!heading)
        return -1;
    for (; text < heading; text++)
        place += *text == '\n' ? 1000 - place % 1000 : 1;
    return place;
}

TEST(the_tasks_keep_their_place_until_a_move_needs_the_room)
{
    struct tasks tasks = {.model = &scene->model, .is_tail = true, .is_shown = true};
    for (int columns = 120; columns <= 200; columns += 5) {
        calm_model(scene, 5, 3);
        scene->ui.newest = &tasks;
        int place = find_tasks(scene, columns, 26);
        assert_in_range(place % 1000, columns / 2, columns / 2 + 4);
        model_take_event(&scene->model, EVENT_INFO, "%0110d", 0);
        assert_int_equal(find_tasks(scene, columns, 26), place);
        move_nap(&scene->model);
        assert_in_range(find_tasks(scene, columns, 26) % 1000, MAX(columns / 2, 77), columns - 39);
        assert_shows_at(scene, columns, 26, "majority)");
        scene->ui.newest = NULL;
    }
}

TEST(a_long_line_is_cut_only_at_the_edge_of_the_panel)
{
    model_take_event(&scene->model, EVENT_INFO, "slow now; earlier it took %060d", 0);
    assert_shows(scene, "slow now; earlier it took");
}

TEST(the_programs_of_lost_drones_are_unreachable_until_the_last_one_is_given_up)
{
    struct model *model = &scene->model;
    struct decision losses[] = {{.index = 1, .kind = DECISION_DRONE_LOST, .drone = "d1", .task_count = 2},
                                {.index = 2, .kind = DECISION_DRONE_LOST, .drone = "d2", .task_count = 2}};
    model_take_decisions(model, model->nodes[0], losses, LENGTH(losses));
    for (uint64_t i = 0; i < 4; i++) {
        assert_int_equal(count_events(model, "every program on d1 and d2 is unreachable"), 1);
        decide(model, 3 + i, DECISION_WAITING, i < 2 ? "d2" : "d1", "");
    }
    assert_int_equal(count_events(model, "unreachable"), 0);
}

TEST(a_line_beside_the_picture_keeps_its_end)
{
    model_take_event(&scene->model, EVENT_INFO, LONG_DECISION);
    assert_shows_at(scene, 120, 35, "CLUSTER");
    assert_shows_at(scene, 120, 35, "on a majority)");
}

TEST(of_many_drones_the_picture_shows_those_that_work)
{
    struct model *model = calm_model(scene, 3, 40);
    for (int drone = 1; drone <= 40; drone++)
        fixture_answer_drone(model, drone, drone == 33, 0, 0);
    press(scene, "v");
    assert_shows(scene, "task-3300");
    assert_shows(scene, "36 more");
}

TEST(the_past_has_decisions_and_the_names_of_tasks)
{
    struct hive_buffer snapshot = {0};
    move_nap(&scene->model);
    model_take_task_names(&scene->model, &(struct task_name){100, "web"}, 1);
    snapshot_save(&scene->model, &snapshot);
    model_finish(&scene->model);
    snapshot_load(&snapshot, &scene->model);
    hive_buffer_finish(&snapshot);
    assert_string_equal(model_task_name(&scene->model, 100), "web");
    press(scene, "r");
    assert_shows(scene, "19  t3   nap goes to d3");
}

TEST(the_names_of_tasks_that_have_ended_are_dropped)
{
    model_take_task_names(&scene->model, &(struct task_name){100, "web"}, 1);
    for (uint64_t number = 1000; number < 5000; number++)
        model_take_task_names(&scene->model, &(struct task_name){number, "job"}, 1);
    assert_in_range(scene->model.task_name_count, 1, 300);
    assert_string_equal(model_task_name(&scene->model, 100), "web");
}

/* Lists the task that d1 runs, with this name and the command of the example or another one. */
static void list_task(struct tasks *tasks, const char *name, const char *text)
{
    uint64_t next, after;
    char *page = hive_format("{\"tasks\":[{\"id\":\"task-100\",\"state\":\"running\",\"kind\":\"exec\","
                             "\"name\":\"%s\",\"text\":\"%s\"}]}",
                             name, text);
    task_list_finish(&tasks->list);
    task_list_begin(&tasks->list, true, &after);
    assert_int_equal(task_list_take(&tasks->list, page, strlen(page), &next, NULL), 0);
    free(page);
}

TEST(only_the_example_itself_leaves_the_tips_on)
{
    struct tasks tasks = {.model = &scene->model};
    fixture_answer_drone(&scene->model, 3, 0, 0, 0);
    scene->ui.unfinished = &tasks;
    list_task(&tasks, EXAMPLE_NAME, "echo process $$ has run for $s s");
    assert_shows(scene, "Try it");
    list_task(&tasks, EXAMPLE_NAME, "sleep 600");
    assert_null(strstr(screen_text(scene, 80, 24, false), "Try it"));
    tasks_finish(&tasks);
}

TEST(a_typed_command_is_named_after_its_program)
{
    static const char *const cases[][2] = {{"sleep 60", "sleep"}, {" /bin/date -u", "date"},
                                           {"cd /tmp; ls", "sh"}, {"KEY=a/secret env", "sh"},
                                           {"\"a b\" c", "sh"},   {"yes | head", "sh"}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        char name[HIVE_NAME_BYTES];
        struct hive_buffer body = {0};
        command_request(cases[i][0], name, &body);
        assert_string_equal(name, cases[i][1]);
        cJSON *json = cJSON_Parse(body.data);
        const cJSON *words = cJSON_GetObjectItem(cJSON_GetObjectItem(json, "exec"), "argv");
        assert_string_equal(cJSON_GetArrayItem(words, 2)->valuestring, cases[i][0]);
        cJSON_Delete(json);
        hive_buffer_finish(&body);
    }
}
