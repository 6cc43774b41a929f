/* The menu that spoils links, and the key that times queens out. */
#include <errno.h>

#include "hivetop/model/link_faults.h"
#include "unit/hivetop/fixture.h"

static void enable_faults(struct scene *scene, int election_timeout_ms)
{
    for (size_t i = 0; i < scene->model.node_count; i++) {
        scene->model.nodes[i]->health.can_fault = true;
        scene->model.nodes[i]->report.election_timeout_min_ms = election_timeout_ms;
    }
}

/* Presses the keys, and returns the only request that the launcher then gets. */
static struct control_request request_after(struct scene *scene, const char *keys)
{
    size_t count;
    assert_int_equal(press(scene, keys), REACTION_ACT);
    const struct action *action = question_actions(&scene->ui, &count);
    assert_int_equal(count, 1);
    return action_control(action);
}

/* ---- links ---- */

TEST(the_menu_offers_a_delay_and_then_a_loss)
{
    enable_faults(scene, 150);
    press(scene, "jF");
    assert_shows(scene, "Spoil the links of q2");
    assert_shows(scene, "300ms");
    assert_shows(scene, "30%");
    press(scene, "\r");
    assert_shows(scene, "Delay the packets of q2 by 300 ms?");
    struct control_request request = request_after(scene, "y");
    assert_int_equal(request.verb, CONTROL_LINK);
    assert_string_equal(request.from, "q2");
    assert_string_equal(request.to, "others");
    assert_int_equal(request.change.kind, LINK_DELAY);
    assert_int_equal(request.change.delay_ms, 300);
    request = request_after(scene, "Fj\ry");
    assert_int_equal(request.change.kind, LINK_LOSE);
    assert_int_equal(request.change.loss_percent, 30);
    assert_int_equal(request_after(scene, "|y").change.kind, LINK_CUT);
}

TEST(a_typed_value_replaces_that_of_the_selected_line)
{
    enable_faults(scene, 150);
    struct control_request request = request_after(scene, "F1.5s+-10%\ry");
    assert_int_equal(request.change.delay_ms, 1500);
    assert_int_equal(request.change.jitter_ms, 150);
    assert_int_equal(request_after(scene, "Fj5\ry").change.loss_percent, 5);
    assert_int_equal(request_after(scene, "F5\x15\ry").change.delay_ms, 300); /* Ctrl-U erases the value */
}

TEST(an_invalid_value_leaves_the_menu_open)
{
    enable_faults(scene, 150);
    expect_status(scene, "F50%\r", "invalid delay '50%'");
    press_key(scene, KEYS_DOWN);
    struct control_request request = request_after(scene, "\ry");
    assert_int_equal(request.change.loss_percent, 50);
    assert_int_equal(request.change.delay_ms, 0);
    expect_status(scene, "Fj101\r", "invalid percentage '101'");
    expect_mode(scene, "\033", NO_OVERLAY);
    expect_mode(scene, "Fq", NO_OVERLAY);
}

TEST(the_links_of_marked_nodes_are_spoiled_in_one_step_that_removes_the_marks)
{
    enable_faults(scene, 150);
    assert_string_equal(request_after(scene, "j  F\ry").from, "q2,q3");
    expect_status(scene, "X", "(0 marked)");
}

TEST(links_are_not_spoiled_without_faults_or_permission)
{
    expect_status(scene, "F", "it was started without --enable-faults");
    enable_faults(scene, 150);
    scene->ui.rights.is_readonly = true;
    expect_status(scene, "F", "this dashboard is read-only");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
}

TEST(the_suggested_faults_outlast_the_election_timeout_at_any_speed)
{
    for (int timeout_ms = 20; timeout_ms <= 1500; timeout_ms += 37) {
        for (int slow = 0; slow <= SLOW_DEFAULT; slow++) {
            enable_faults(scene, timeout_ms);
            scene->model.slow = slow;
            int64_t longest_ms = 2 * (int64_t)timeout_ms * (slow ? slow : 1);
            assert_in_range(link_faults_delay_ms(&scene->model), longest_ms, LINK_DELAY_MAX_MS);
            int percent = link_faults_loss_percent(&scene->model);
            double stalled_share = 1;
            for (int64_t waited_ms = 0, next_ms = 200; waited_ms < longest_ms; next_ms *= 2) {
                waited_ms += next_ms;
                stalled_share *= percent / 100.0;
            }
            assert_true(stalled_share > 0.04 && stalled_share < 0.2);
        }
    }
    enable_faults(scene, 0); /* as with etcd */
    scene->model.slow = 0;
    assert_int_equal(link_faults_delay_ms(&scene->model), 2000);
}

/* ---- timeouts ---- */

TEST(a_follower_is_timed_out_after_a_question)
{
    enable_faults(scene, 150);
    expect_mode(scene, "jV", IN_QUESTION);
    assert_shows(scene, "Time out q2?");
    expect_status(scene, "n", "canceled");
    struct control_request request = request_after(scene, "Vy");
    assert_int_equal(request.verb, CONTROL_TIME_OUT);
    assert_string_equal(request.node, "q2");
}

TEST(the_marked_queens_that_can_time_out_share_one_request)
{
    enable_faults(scene, 150);
    for (size_t i = 0; i < scene->model.node_count; i++)
        ui_mark(&scene->ui, scene->model.nodes[i]);
    fixture_node(&scene->model, "q3")->condition = CONDITION_PAUSED;
    struct control_request request = request_after(scene, "Vy");
    assert_string_equal(request.node, "q2,q4,q5");
    assert_int_equal(request.process.pid, 0);
}

TEST(a_refusal_to_time_out_names_its_reason)
{
    expect_status(scene, "jV", "q2 cannot be timed out: it was started without --enable-faults");
    enable_faults(scene, 150);
    expect_status(scene, "kV", "q1 cannot be timed out: it is the leader");
    fixture_node(&scene->model, "q2")->condition = CONDITION_PAUSED;
    expect_status(scene, "jV", "q2 cannot be timed out: it is paused");
    fixture_node(&scene->model, "q3")->condition = CONDITION_DOWN;
    expect_status(scene, "jV", "q3 cannot be timed out: it is down");
    expect_status(scene, "GV", "cannot be timed out: it is a drone");
    model_take_system(&scene->model, hive_system_find("etcd"));
    expect_status(scene, "gjjjV", "Time out: not available for etcd");
    assert_int_equal(mode_of(scene), NO_OVERLAY);
}

TEST(both_keys_work_in_the_picture_and_from_the_palette)
{
    enable_faults(scene, 150);
    assert_int_equal(request_after(scene, "j:time out\ry").verb, CONTROL_TIME_OUT);
    assert_int_equal(request_after(scene, ":delay\r\ry").change.kind, LINK_DELAY);
    assert_string_equal(request_after(scene, "v\tVy").node, "q3");
    assert_string_equal(request_after(scene, "F\ry").from, "q3");
}

/* ---- the first two lines ---- */

TEST(a_total_loss_needs_the_name_if_it_leaves_no_majority)
{
    enable_faults(scene, 150);
    for (unsigned marks = 1; marks < 32; marks++) {
        reset_ui(scene, 500);
        for (int i = 0; i < 5; i++)
            press(scene, marks >> i & 1 ? " " : "j");
        expect_mode(scene, "Fj100\r", IN_QUESTION);
        assert_int_equal(needs_name(scene), __builtin_popcount(marks) >= 3);
    }
}

TEST(followers_that_were_timed_out_are_in_an_election_and_not_out_of_contact)
{
    const struct fixture_queen candidate = {.state = HIVE_RAFT_CANDIDATE, .term = 4};
    struct fixture_queen leader = {
        .state = HIVE_RAFT_LEADER, .term = 3, .transitions = {{9000, 3, HIVE_RAFT_LEADER}}};
    fixture_answer_queen(&scene->model, 1, 5, 3, &leader);
    for (int queen = 2; queen <= 5; queen++) {
        fixture_answer_queen(&scene->model, queen, 5, 0, &candidate);
        assert_shows(scene, queen < 4 ? "q2 has started an election" : "the queens are electing one");
    }
    assert_shows(scene, "queens 5/5");
}

TEST(a_drone_that_the_leader_has_given_up_is_not_counted)
{
    struct node *leader = fixture_node(&scene->model, "q1");
    leader->health.drones[2].state = HIVE_DRONE_LOST;
    assert_shows(scene, "DRONES 2/3");
    leader->health.drone_count--;
    leader->report.lost_drone_count++;
    fixture_node(&scene->model, "d3")->health.ready = false;
    assert_shows(scene, "DRONES 2/3");
}
