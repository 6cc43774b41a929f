/* The election on the main screen and in the picture of the cluster, in virtual time. */
#include "hivetop/ui/election_player.h"
#include "unit/hivetop/fixture.h"

#include "hivetop/model/last_election.h"

static void add(struct scene *scene, int ms, int node, enum hive_event_kind kind, int peer, int term)
{
    struct hive_event event = {
        .time_us = (FIXTURE_UNIX_MS + ms) * 1000, .kind = kind, .term = (uint64_t)term};
    snprintf(event.node, sizeof event.node, "q%d", node);
    if (peer)
        snprintf(event.peer, sizeof event.peer, "q%d", peer);
    hive_story_add(&scene->model.story, &event);
}

/* q2 is killed, and all others vote for q1. */
static void elect(struct scene *scene)
{
    add(scene, -9000, 2, HIVE_EVENT_LEADER, 0, 2);
    add(scene, 0, 2, HIVE_EVENT_KILLED, 0, 0);
    add(scene, 5, 1, HIVE_EVENT_CANDIDATE, 2, 3);
    for (int queen = 3; queen <= (int)scene->model.queen_count; queen++)
        add(scene, 7, queen, HIVE_EVENT_VOTED, 1, 3);
    add(scene, 9, 1, HIVE_EVENT_LEADER, 0, 3);
}

static void go_to(struct scene *scene, int ms)
{
    model_set_time(&scene->model, FIXTURE_NOW_MS + ms, FIXTURE_UNIX_MS + ms);
    scene->ui.moment.now_ms = FIXTURE_NOW_MS + ms;
}

static bool is_moving(struct scene *scene)
{
    struct cells cells;
    bool moves = render(&scene->model, &scene->ui, 80, 24, false, &cells);
    cells_finish(&cells);
    return moves;
}

static void assert_lacks(struct scene *scene, const char *text)
{
    assert_null(strstr(screen_text(scene, 80, 24, false), text));
}

TEST(an_election_unfolds_within_three_seconds_below_live_tables)
{
    elect(scene);
    scene->ui.moment.is_animated = true;
    go_to(scene, 100);
    assert_shows(scene, "q1 LEADER");
    assert_shows(scene, "q2, the leader, is killed");
    assert_lacks(scene, "votes for q1");
    go_to(scene, 2000);
    assert_shows(scene, "REPLAY");
    assert_shows(scene, "**o q3 votes for q1");
    assert_lacks(scene, "q1 wins");
    assert_true(is_moving(scene));
    go_to(scene, 3000);
    assert_shows(scene, "q1 wins and leads term 3");
    assert_lacks(scene, "REPLAY");
    assert_false(is_moving(scene));
}

TEST(a_long_election_shares_a_small_screen_with_a_later_move)
{
    struct decision move = {
        .index = 19, .kind = DECISION_MOVED, .task = 8, .name = "nap", .drone = "d3", .former = "d1"};
    move.time_us = (FIXTURE_UNIX_MS + 5000) * 1000;
    elect(scene);
    add(scene, 6, 4, HIVE_EVENT_CANDIDATE, 2, 3);
    add(scene, 6, 5, HIVE_EVENT_CANDIDATE, 2, 3);
    go_to(scene, 5000);
    model_take_decisions(&scene->model, scene->model.nodes[0], &move, 1);
    ui_set_status(&scene->ui, &scene->model, EVENT_INFO, "a notice takes a row");
    assert_shows(scene, "q1 wins and leads term 3");
    assert_shows(scene, "nap has moved");
    for (int i = 0; i < 3; i++)
        model_take_event(&scene->model, EVENT_INFO, "a newer line");
    go_to(scene, 40000); /* an old election leaves at least four lines */
    assert_shows(scene, "nap has moved");
}

TEST(the_replay_can_be_held_and_stepped_and_ends_in_the_present)
{
    elect(scene);
    go_to(scene, 0);
    press(scene, "v");
    assert_shows(scene, "q2 DOWN");
    go_to(scene, PLAYER_STEP_MS + 100);
    press(scene, " ");
    go_to(scene, 60000);
    assert_shows(scene, "REPLAY step 2 of 6");
    press(scene, ".");
    assert_shows(scene, "**o 2 votes");
    assert_shows(scene, "yes");
    press(scene, ",");
    assert_shows(scene, "vote?");
    assert_lacks(scene, "voted for q1");
    press(scene, " ");
    go_to(scene, 120000);
    assert_lacks(scene, "REPLAY");
    assert_shows(scene, "q2 follower");
}

static void add_of_write(struct scene *scene, int ms, int node, enum hive_event_kind kind, int peer,
                         int value)
{
    struct hive_event event = {
        .time_us = (FIXTURE_UNIX_MS + ms) * 1000, .kind = kind, .term = 3, .voters = 5};
    event.from = (uint64_t)value;
    event.to = 20 + (uint64_t)value;
    snprintf(event.node, sizeof event.node, "q%d", node);
    if (peer)
        snprintf(event.peer, sizeof event.peer, "q%d", peer);
    model_take_story(&scene->model, scene->model.nodes[0], &event, 1);
}

/* q1 commits it with the copies of q2 and q3. */
static void write_at(struct scene *scene, int ms, int value)
{
    add_of_write(scene, ms, 1, HIVE_EVENT_WRITE_SENT, 0, value);
    add_of_write(scene, ms + 1, 1, HIVE_EVENT_APPENDED, 0, value);
    for (int queen = 2; queen <= 3; queen++) {
        add_of_write(scene, ms + 2, 1, HIVE_EVENT_SENT, queen, value);
        add_of_write(scene, ms + 3 + queen, 1, HIVE_EVENT_STORED, queen, value);
    }
    add_of_write(scene, ms + 8, 1, HIVE_EVENT_COMMITTED, 0, value);
    add_of_write(scene, ms + 9, 1, HIVE_EVENT_WRITE_DONE, 0, value);
}

TEST(a_write_takes_the_panel_and_the_replay_keys_until_the_next_election)
{
    write_at(scene, -5000, 1);
    assert_shows(scene, "WRITE x=1: committed in 8.0 ms");
    press(scene, "v");
    assert_shows(scene, "REPLAY step 1 of ");
    press(scene, "...");
    assert_shows(scene, "REPLAY step 3 of ");
    assert_shows(scene, "x=1 in the log");
    assert_lacks(scene, "x=1 committed");
    press(scene, "...");
    assert_shows(scene, "x=1 committed");
    press(scene, "v");
    elect(scene);
    assert_shows(scene, "ELECTION of term 3");
}

TEST(a_pre_vote_displaces_the_result_of_an_action_only_after_the_next_fault)
{
    elect(scene);
    fixture_node(&scene->model, "q3")->health.leader[0] = '\0';
    add(scene, 300, 3, HIVE_EVENT_PRE_VOTE, 1, 4);
    go_to(scene, 5000);
    assert_shows(scene, "ELECTION of term 3: q1 won");
    write_at(scene, 1000, 1);
    add(scene, 1300, 3, HIVE_EVENT_PRE_VOTE, 1, 4);
    assert_shows(scene, "WRITE x=1");
    add(scene, 2000, 3, HIVE_EVENT_CUT, 1, 0);
    add(scene, 2300, 3, HIVE_EVENT_PRE_VOTE, 1, 4);
    assert_shows(scene, "PRE-VOTE for term 4");
}

TEST(the_answer_of_a_queen_that_was_removed_meanwhile_is_shown)
{
    struct hive_event event = {
        .time_us = FIXTURE_UNIX_MS * 1000, .kind = HIVE_EVENT_WRITE_SENT, .node = "q9"};
    EVENT_VALUE(&event) = 1;
    model_take_write_event(&scene->model, &event);
    assert_shows(scene, "x=1: no answer yet");
    event.kind = HIVE_EVENT_WRITE_DONE;
    event.time_us++;
    EVENT_ENTRY_INDEX(&event) = 21;
    model_take_write_event(&scene->model, &event);
    assert_shows(scene, "x=1: committed");
}

/* The leader commits the write while it stops, and the client never gets the answer. */
TEST(a_decided_write_does_not_displace_a_later_win)
{
    add_of_write(scene, -3, 2, HIVE_EVENT_WRITE_SENT, 0, 1);
    add_of_write(scene, -2, 2, HIVE_EVENT_APPENDED, 0, 1);
    add_of_write(scene, 2, 2, HIVE_EVENT_COMMITTED, 0, 1);
    elect(scene);
    add_of_write(scene, 5000, 2, HIVE_EVENT_WRITE_UNKNOWN, 0, 1);
    go_to(scene, 6000);
    assert_shows(scene, "ELECTION of term 3");
}

/* The diagram has no steps for such a queen. */
TEST(the_picture_takes_the_commit_of_a_queen_that_catches_up_from_its_commit_index)
{
    write_at(scene, -5000, 1);
    add_of_write(scene, -4990, 3, HIVE_EVENT_COMMITTED, 1, 1);
    go_to(scene, 0);
    press(scene, "v");
    assert_shows(scene, "REPLAY");
    go_to(scene, 60000);
    scene->model.nodes[1]->health.log_commit = 20;
    assert_shows(scene, "x=1 in the log");
    for (size_t i = 0; i < scene->model.queen_count; i++)
        scene->model.nodes[i]->health.log_commit = 21;
    assert_lacks(scene, "x=1 in the log");
    int labels = 0; /* q4 and q5 have no steps at all */
    for (const char *at = screen_text(scene, 120, 40, false); (at = strstr(at, "x=1 committed")); at++)
        labels++;
    assert_int_equal(labels, 5);
}

TEST(many_writes_do_not_displace_an_election_from_the_story)
{
    elect(scene);
    for (int value = 1; value <= HIVE_STORY_EVENTS; value++)
        write_at(scene, 100 * value, value);
    assert_non_null(hive_story_election(&scene->model.story, 3));
    assert_shows(scene, "WRITE x=1024: committed");
}

TEST(a_system_that_reports_no_steps_is_offered_no_write)
{
    scene->model.nodes[0]->health.can_fault = true;
    press(scene, "|");
    assert_shows(scene, "then write to it (E)");
    press(scene, "n");
    scene->model.sys = hive_system_find("etcd");
    assert_lacks(scene, "E write");
    assert_int_equal(press_key(scene, 'E'), REACTION_NONE);
    press(scene, "|");
    assert_shows(scene, "Cut off q1?");
    assert_lacks(scene, "(E)");
    assert_int_equal(press_key(scene, 'E'), REACTION_NONE);
}

TEST(a_long_list_of_queens_makes_room_only_for_a_new_election)
{
    calm_model(scene, 15, 3);
    elect(scene);
    assert_shows(scene, "13 nodes vote for q1");
    go_to(scene, 60000);
    assert_lacks(scene, "ELECTION");
}

static void cut(struct model *model, const char *from, int first, int last)
{
    struct hive_health *health = &fixture_node(model, from)->health;
    health->faults = hive_calloc(HIVE_QUEENS, sizeof *health->faults);
    for (int queen = first; queen <= last; queen++) {
        health->faults[health->fault_count].cut = true;
        fixture_address('q', queen, health->faults[health->fault_count++].to);
    }
}

TEST(a_partition_has_two_sides_and_a_single_cut_link_has_none)
{
    struct model *model = calm_model(scene, 5, 0);
    show_screen(scene, &election_screen);
    cut(model, "q1", 3, 5);
    assert_lacks(scene, "of 5: ");
    cut(model, "q2", 3, 5);
    assert_shows(scene, "2 of 5: no majority");
    assert_shows(scene, "3 of 5: the majority");
    fixture_fail(model, "q5", -ECONNREFUSED);
    assert_lacks(scene, "the majority");
    for (int frame = 0; frame < 200; frame++) {
        struct cells cells;
        int columns = 40 + frame * 37 % 190, rows = 8 + frame * 11 % 53;
        render(model, &scene->ui, columns, rows, false, &cells);
        check_cells(&cells, columns, rows);
        cells_finish(&cells);
    }
}

TEST(drones_share_a_line_until_they_have_had_a_task)
{
    struct model *model = calm_model(scene, 5, 100);
    for (int drone = 1; drone <= 100; drone++)
        fixture_answer_drone(model, drone, drone == 70, 0, 0);
    assert_shows_at(scene, 200, 55, "CLUSTER");
    assert_shows_at(scene, 200, 55, "d70 busy");
    assert_shows_at(scene, 200, 55, "99 idle, waiting for programs: d1 d2 d3 ");
    press(scene, "\t");
    assert_null(strstr(screen_text(scene, 200, 55, false), "99 idle"));
    reset_ui(scene, 500);
    calm_model(scene, 5, 8);
    assert_shows_at(scene, 200, 55, "d2 idle       ....");
}

TEST(empty_panels_take_no_room)
{
    static const char *const titles[] = {"DRONES 0", "COMMITS", "TASKS", "ELECTION", "DETAILS"};
    calm_model(scene, 5, 0);
    assert_shows_at(scene, 200, 55, "CLUSTER");
    for (size_t i = 0; i < LENGTH(titles); i++)
        assert_null(strstr(screen_text(scene, 200, 55, false), titles[i]));
}

TEST(nothing_overlaps_at_any_size_and_moment)
{
    static const int counts[] = {1, 2, 3, 5, 8, 15, HIVE_QUEENS};
    setlocale(LC_CTYPE, "C.UTF-8");
    scene->ui.moment.is_animated = true;
    for (size_t i = 0; i < LENGTH(counts); i++) {
        calm_model(scene, counts[i], 3);
        elect(scene);
        for (int frame = 0; frame < 120; frame++) {
            struct cells cells;
            int columns = 40 + frame * 37 % 190, rows = 8 + frame * 11 % 53;
            if (frame % 40 == 0 && frame < 80)
                show_screen(scene, frame ? &election_screen : &overview_screen);
            if (frame % 40 == 20)
                write_at(scene, frame * 130, frame);
            go_to(scene, frame * 130);
            render(&scene->model, &scene->ui, columns, rows, frame % 2, &cells);
            check_cells(&cells, columns, rows);
            cells_finish(&cells);
        }
    }
}

static void see_role(struct model *model, int queen, enum hive_raft_state state, uint64_t term)
{
    model_set_time(model, model->now_ms + 1000, model->unix_ms + 1000);
    struct hive_health health = {.ready = true, .mode = HIVE_MODE_QUEEN, .raft_state = state, .term = term};
    fixture_answer(model, model_node(model, fixture_address('q', queen, health.address)), &health, 800);
}

TEST(the_title_names_a_leader_that_the_candidate_does_not_reach)
{
    struct model *model = calm_model(scene, 3, 0);
    see_role(model, 1, HIVE_RAFT_LEADER, 4);
    see_role(model, 2, HIVE_RAFT_CANDIDATE, 5);
    see_role(model, 1, HIVE_RAFT_LEADER, 4);
    assert_shows(scene, "ELECTION of term 5: q1 still leads term 4");
    see_role(model, 1, HIVE_RAFT_FOLLOWER, 5);
    assert_shows(scene, "ELECTION of term 5: no winner yet");
}

TEST(a_long_election_is_not_blamed_on_the_leader_before_last)
{
    struct model *model = calm_model(scene, 3, 0);
    see_role(model, 1, HIVE_RAFT_LEADER, 4);
    see_role(model, 2, HIVE_RAFT_FOLLOWER, 4);
    fixture_fail(model, "q1", -ECONNREFUSED);
    see_role(model, 2, HIVE_RAFT_LEADER, 5);
    fixture_fail(model, "q3", -ECONNREFUSED);
    for (uint64_t term = 6; term < 40; term++) {
        struct last_election last;
        see_role(model, 2, HIVE_RAFT_CANDIDATE, term);
        last_election_init(&last, model);
        assert_int_equal(last.election.term, term);
        assert_int_equal(last.election.term_before, 5);
        assert_false(last.election.steps[0].actors & LANES_BIT(0));
        last_election_finish(&last);
    }
}
