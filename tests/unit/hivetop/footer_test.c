/* The keys in the last row, and the notices above them. The approved screens leave the keys out, so a changed
 * key changes only this file. */
#include "hivetop/ui/messages.h"
#include "hivetop/ui/task_poller.h"
#include "unit/hivetop/fixture.h"

#define KEYS_AT_80 "\nK kill  R restart  E write  P pause  | partition  v picture       ? help  q quit\n"

TEST(kill_restart_help_and_quit_are_there_at_every_width)
{
    calm_model(scene, 3, 1);
    assert_shows(scene, KEYS_AT_80);
    for (int columns = UI_PANELS_COLUMNS_MIN; columns <= 200; columns++) {
        assert_shows_at(scene, columns, 10, "\nK kill  R restart ");
        assert_shows_at(scene, columns, 10, " ? help  q quit\n");
    }
    press(scene, "e");
    assert_shows(scene, " ? help  q back\n");
    assert_shows(scene, "\nK kill  R restart  Enter why");
    press(scene, "e");
    scene->ui.moment.is_frozen = true;
    assert_shows(scene, "\nK kill  R restart  0 now  [ ] step  { } election  z go on");
}

TEST(a_notice_is_whole_and_leaves_the_keys)
{
    calm_model(scene, 3, 1);
    ui_set_status(&scene->ui, &scene->model, EVENT_INFO, "%070d and then the advice", 1);
    assert_shows(scene, "01 and then\n the advice" KEYS_AT_80);
}

TEST(a_failure_stays_until_a_key_is_pressed)
{
    calm_model(scene, 3, 1);
    ui_set_status(&scene->ui, &scene->model, EVENT_BAD, "q1 was not killed");
    scene->model.now_ms += UI_STATUS_SHOW_MS + 1;
    assert_shows(scene, "q1 was not killed");
    press(scene, "j");
    assert_false(ui_has_status(&scene->ui, &scene->model));
}

/* "[ ]" counts as two. */
static int count_keys(struct scene *scene, int columns)
{
    struct cells cells;
    int count = 0;
    render(&scene->model, &scene->ui, columns, 24, false, &cells);
    const struct cell *row = cells_at(&cells, 0, 23);
    for (int i = 0; i < columns; i++) {
        bool is_name = row[i].style == STYLE_KEY || row[i].style == STYLE_DIM;
        count += is_name && row[i].rune != L' ' && (i == 0 || row[i - 1].tag != row[i].tag);
    }
    cells_finish(&cells);
    return count;
}

TEST(no_footer_has_more_than_ten_keys)
{
    static struct messages messages;
    static struct tasks tasks;
    static const struct screen *const screens[] = {&overview_screen, &details_screen, &events_screen,
                                                   &election_screen, &logs_screen,    &tasks_screen};
    messages_init(&messages, false);
    tasks_init(&tasks, NULL, NULL, &scene->model);
    scene->ui.messages = &messages;
    scene->ui.tasks = &tasks;
    assert_int_equal(count_keys(scene, 400), 10);
    for (int moment = 0; moment < 3; moment++) {
        scene->ui.moment.is_frozen = moment == 1;
        scene->ui.moment.replay[0] = moment == 2 ? 'x' : '\0';
        for (size_t i = 0; i < LENGTH(screens); i++) {
            show_screen(scene, screens[i]);
            assert_in_range(count_keys(scene, 400), 2, 10);
        }
    }
}

TEST(the_first_page_of_the_help_ends_with_the_signs)
{
    press(scene, "?");
    assert_shows(scene, "then quit\n Signs\n");
    assert_shows(scene, "?  no answer\nPgDn shows more");
}

static bool has_tip(struct scene *scene)
{
    return strstr(screen_text(scene, 80, 24, false), "Try it") != NULL;
}

static struct model *idle_model(struct scene *scene, int queens)
{
    fixture_answer_drone(calm_model(scene, queens, 1), 1, 0, 0, 0);
    return &scene->model;
}

TEST(the_tip_appears_only_where_it_can_be_followed)
{
    static const char *const elsewhere[] = {"e", "v", "\r", "K", "/", "\t\t"};
    idle_model(scene, 3);
    for (size_t i = 0; i < LENGTH(elsewhere); i++) {
        assert_true(has_tip(scene));
        press(scene, elsewhere[i]);
        assert_false(has_tip(scene));
        press(scene, "\033g");
    }
    scene->model.is_kept = true;
    assert_false(has_tip(scene));
    idle_model(scene, 2); /* which would lose its majority */
    assert_false(has_tip(scene));
    calm_model(scene, 3, 1); /* which runs a program */
    assert_false(has_tip(scene));
    fixture_fail(idle_model(scene, 5), "q4", -ECONNREFUSED);
    assert_false(has_tip(scene));
}

TEST(a_tip_names_the_node_that_has_to_be_selected_first)
{
    idle_model(scene, 5);
    scene->ui.has_tried[ACTION_KILL] = true;
    assert_shows(scene, " Try it: press E to send a write");
    press(scene, "j");
    assert_shows(scene, " Try it: select q1 with the arrow keys, then press E");
    fixture_fail(&scene->model, "q4", -ECONNREFUSED);
    assert_shows(scene, " Try it: select q4 with the arrow keys, then press R");
    press(scene, "jj");
    assert_shows(scene, " Try it: press R");
}

TEST(a_tip_replaces_only_a_result_that_repeats_an_event)
{
    idle_model(scene, 5);
    ui_set_status(&scene->ui, &scene->model, EVENT_GOOD, "q1 restarted");
    scene->ui.status.repeats_event = true;
    assert_true(has_tip(scene));
    scene->model.is_kept = true;
    assert_shows(scene, "q1 restarted");
    scene->model.is_kept = false;
    for (enum event_level level = EVENT_INFO; level <= EVENT_BAD; level++) {
        ui_set_status(&scene->ui, &scene->model, level, "something else");
        assert_false(has_tip(scene));
        assert_shows(scene, "something else");
    }
}

TEST(no_tip_appears_between_a_kill_and_its_effect)
{
    struct model *model = idle_model(scene, 5);
    struct action kill = {.kind = ACTION_KILL, .node = "q4"};
    scene->ui.has_tried[ACTION_KILL] = true;
    model_take_action(model, &kill);
    assert_false(has_tip(scene));
    model_take_action_done(model, &kill);
    assert_false(has_tip(scene));
    fixture_fail(model, "q4", -ECONNREFUSED);
    assert_shows(scene, "press R to restart");
}

TEST(the_tip_to_heal_waits_until_the_leader_that_was_cut_off_is_replaced)
{
    struct model *model = idle_model(scene, 5);
    struct fixture_queen winner = {.state = HIVE_RAFT_LEADER, .term = 4}, voter = {.term = 4};
    scene->ui.has_tried[ACTION_KILL] = scene->ui.has_tried[ACTION_PARTITION] = true;
    for (int queen = 2; queen <= 5; queen++)
        fixture_cut_link(model->nodes[0], queen);
    assert_false(has_tip(scene));
    for (int queen = 2; queen <= 5; queen++)
        fixture_answer_queen(model, queen, 5, 1, queen == 2 ? &winner : &voter);
    assert_shows(scene, "press X to heal");
}

TEST(the_tour_ends_with_slow_motion_and_the_lessons)
{
    struct hive_event drop = {.kind = HIVE_EVENT_DROPPED, .node = "q2", .term = 2, .from = 5, .to = 5};
    idle_model(scene, 5);
    scene->ui.has_tried[ACTION_KILL] = scene->ui.has_tried[ACTION_WRITE] = true;
    assert_shows(scene, "Try it: press | and E");
    model_take_story(&scene->model, fixture_node(&scene->model, "q2"), &drop, 1);
    assert_shows(scene, "Try it: press W, v and E to watch a write in slow motion; W and v end that.");
    scene->ui.has_tried[ACTION_SLOW_DOWN] = true;
    scene->model.slow = 20;
    assert_shows(scene, "Try it: press v and E");
    scene->model.slow = 0;
    assert_shows(scene, "Try it: in a shell, run 'launcher lesson' for the lessons.");
    scene->ui.returns_to_launcher = true;
    assert_shows(scene, "Try it: press q and Ctrl-C to end the cluster, then run 'launcher lesson'");
    snprintf(scene->ui.rights.own_cluster, sizeof scene->ui.rights.own_cluster, "hive-a");
    scene->ui.is_in_sources = true;
    assert_shows(scene, "Try it: press q to quit, then run 'build/bin/launcher lesson' for the lessons.");
}

TEST(the_second_line_offers_no_key_that_an_overlay_would_take)
{
    fixture_fail(&scene->model, "q1", -ECONNREFUSED);
    assert_shows(scene, "R restart q1");
    press(scene, ":");
    assert_null(strstr(screen_text(scene, 80, 24, false), "R restart q1"));
}
