/* The picture of all Raft logs. */
#include "hivetop/ui/raft_log.h"
#include "unit/hivetop/fixture.h"

static struct raft_log raft_log;

/* Queen NUMBER has entries of these terms, of which `commit` are committed. */
static void answer(struct scene *scene, int number, const char *terms, uint64_t commit)
{
    struct hive_log log = {.commit = commit, .entries = hive_calloc(HIVE_LOG_ENTRIES, sizeof *log.entries)};
    fixture_address('q', number, log.address);
    for (; terms[log.count]; log.count++)
        log.entries[log.count] = (struct hive_log_entry){
            .index = log.count + 1, .term = (uint64_t)(terms[log.count] - '0'), .text = "x=1"};
    raft_log_take(&raft_log.queens[number - 1], &log, scene->model.now_ms);
    hive_json_finish(hive_log_fields, &log);
}

static void open_log(struct scene *scene)
{
    raft_log_init(&raft_log, NULL, NULL, &scene->model);
    scene->ui.raft_log = &raft_log;
    press(scene, "r");
}

TEST(logs_are_below_each_other_with_their_terms)
{
    open_log(scene);
    answer(scene, 1, "112", 2);
    answer(scene, 2, "1133", 4);
    assert_shows(scene, "index         1               2               3               4");
    assert_shows(scene, "q1            t1              t1              t2?");
    assert_shows(scene, "q2            t1              t1              t3              t3");
    press(scene, "r");
    assert_false(ui_is_picture(&scene->ui));
    raft_log_finish(&raft_log);
}

TEST(replaced_entries_are_marked_for_a_while)
{
    open_log(scene);
    answer(scene, 1, "1122", 2);
    answer(scene, 1, "11333", 5);
    assert_shows(scene, " x=1          x=1         !was t2      !was t2       x=1");
    model_set_time(&scene->model, scene->model.now_ms + RAFT_LOG_REPLACED_MS, FIXTURE_UNIX_MS);
    assert_shows(scene, " x=1          x=1          x=1          x=1          x=1");
    raft_log_finish(&raft_log);
}

TEST(entries_get_room_for_their_texts_and_lose_only_whole_parts_of_a_key)
{
    static const char *const texts[] = {"launcher-load/52=452", "user/2=alice", "greeting=hello",
                                        "a-key-that-fills-its-column=1"};
    open_log(scene);
    answer(scene, 1, "1111", 4);
    for (size_t i = 0; i < LENGTH(texts); i++) {
        struct hive_log_entry *entry = &raft_log.queens[0].log.entries[i];
        snprintf(entry->text, sizeof entry->text, "%s", texts[i]);
    }
    assert_shows(scene, "../52=452       user/2=alice    greeting=hello  a-key-that-fi>");
    raft_log_finish(&raft_log);
}

TEST(the_place_where_logs_differ_is_shown)
{
    open_log(scene);
    answer(scene, 1, "1111111111111111", 16);
    assert_shows(scene, "index         11        12        13        14        15        16");
    answer(scene, 2, "11111222", 5);
    assert_shows(scene, "index         5         6         7         8         9         10");
    raft_log_finish(&raft_log);
}

static void set_end(struct scene *scene, int number, uint64_t commit, uint64_t last, uint64_t term)
{
    struct hive_health *health = &scene->model.nodes[number - 1]->health;
    health->log_first = 1;
    health->log_commit = commit;
    health->log_last = last;
    health->log_last_term = term;
}

TEST(the_focus_moves_to_the_first_different_entry_and_stays_for_the_repair)
{
    open_log(scene);
    for (int i = 2; i <= 5; i++)
        set_end(scene, i, 900, 900, 2);
    set_end(scene, 1, 2, 8, 1);
    answer(scene, 1, "11111111", 2);
    answer(scene, 2, "1111122222222222", 900);
    raft_log_focus(&raft_log);
    assert_int_equal(raft_log.focus, 6);
    assert_shows(scene, "its log ends at 900 with t2");

    answer(scene, 2, "", 900); /* after a snapshot */
    assert_shows(scene, "q2            t1        t2 ");

    set_end(scene, 1, 900, 900, 2);
    answer(scene, 1, "1111122222222222", 900);
    for (int half = 1; half <= 2; half++) {
        model_set_time(&scene->model, scene->model.now_ms + RAFT_LOG_REPLACED_MS / 2, FIXTURE_UNIX_MS);
        raft_log_focus(&raft_log);
        assert_int_equal(raft_log.focus, half == 1 ? 6 : 0);
    }

    set_end(scene, 1, 2, 4, 1); /* it is only behind */
    answer(scene, 1, "1111", 2);
    raft_log_focus(&raft_log);
    assert_int_equal(raft_log.focus, 0);
    raft_log_finish(&raft_log);
}

/* The picture once took a step for each index between them. */
TEST(a_queen_that_was_lost_long_ago_does_not_stop_the_screen)
{
    open_log(scene);
    answer(scene, 1, "111", 3);
    answer(scene, 2, "1111", 4);
    for (int i = 0; i < 4; i++)
        raft_log.queens[1].log.entries[i].index += UINT64_C(1) << 50;
    assert_shows(scene, "q2                                t1?       t1?       t1?       t1?");
    raft_log_finish(&raft_log);
}

TEST(the_filter_hides_no_logs)
{
    press(scene, "f");
    assert_null(strstr(screen_text(scene, 80, 24, false), "q5"));
    open_log(scene);
    assert_shows(scene, "q5");
    press(scene, "f");
    assert_shows(scene, "this picture always has all queens");
    raft_log_finish(&raft_log);
}

/* q1 has sent a heartbeat to each of the others, half of their way ago. */
TEST(messages_travel_between_the_queens)
{
    static const char *const timers[] = {"q1 LEADER", "timeout #....", "q3 follower"};
    open_log(scene);
    press(scene, "v");
    assert_ptr_equal(ui_screen(&scene->ui), &election_screen);
    assert_shows(scene, "W shows messages in slow motion");
    scene->model.slow = 20;
    for (int i = 1; i <= 5; i++)
        answer(scene, i, "1", 1);
    struct raft_log_queen *leader = &raft_log.queens[0];
    leader->motion.messages = hive_calloc(5, sizeof *leader->motion.messages);
    raft_log.queens[1].timer_end_ms = scene->model.now_ms + 1000;
    for (int i = 2; i <= 5; i++) {
        struct hive_sent_message *message = &leader->motion.messages[leader->motion.count++];
        fixture_address('q', i, message->to);
        message->time_us = (scene->model.now_ms - MOTION_LATE_MS - 10 * HIVE_SLOW_MESSAGE_MS) * 1000;
    }
    for (size_t i = 0; i < LENGTH(timers); i++)
        assert_shows(scene, timers[i]);
    assert_shows(scene, "heartbeat");
    scene->model.slow = 10; /* they have arrived */
    const char *screen = screen_text(scene, 80, 24, false);
    assert_null(strstr(screen, "heartbeat"));
    raft_log_finish(&raft_log);
}

TEST(timers_are_frozen_with_the_picture_and_unknown_further_back)
{
    open_log(scene);
    press(scene, "v");
    answer(scene, 1, "1", 1);
    answer(scene, 2, "1", 1);
    raft_log.queens[0].timer_end_ms = scene->model.now_ms + 1000; /* the leader's is its next heartbeat */
    assert_null(strstr(screen_text(scene, 80, 24, false), "timeout"));
    raft_log.queens[1].timer_end_ms = scene->model.now_ms + 1000;
    raft_log.drawn_ms = scene->model.now_ms;
    scene->ui.moment.is_frozen = true;
    scene->ui.moment.shown_ms = FIXTURE_UNIX_MS;
    assert_int_equal(raft_log_turn(&raft_log, &scene->ui), -1);
    assert_shows(scene, "timeout ######");
    model_set_time(&scene->model, scene->model.now_ms - 2000, FIXTURE_UNIX_MS - 2000);
    assert_shows(scene, "the past has no timers");
    assert_null(strstr(screen_text(scene, 80, 24, false), "timeout"));
    raft_log_finish(&raft_log);
}

/* No key changes only what is covered. */
TEST(enter_and_e_leave_a_picture_and_escape_closes_what_is_seen)
{
    static const char *const steps[][2] = {
        {"", "RAFT LOG"},       {"\r", "DETAILS q1"},   {"r", "RAFT LOG"},
        {"\033", "DETAILS q1"}, {"re", "= WHAT HAPP"},  {"\033", "DETAILS q1"},
        {"e", "= WHAT HAPP"},   {"\033", "DETAILS q1"}, {"\033", "DRONES"}};
    open_log(scene);
    for (size_t i = 0; i < LENGTH(steps); i++) {
        press(scene, steps[i][0]);
        assert_shows(scene, steps[i][1]);
    }
    assert_int_equal(scene->ui.selection.panel, UI_PANEL_QUEENS);
    raft_log_finish(&raft_log);
}

/* Otherwise, K would kill a drone that is not on the screen. */
TEST(keys_select_only_the_queens_that_are_in_the_picture)
{
    expect_selected(scene, "G", "d3");
    open_log(scene);
    expect_selected(scene, "", "q1"); /* the leader */
    expect_selected(scene, "jjjjjjjjjj", "q5");
    expect_selected(scene, "\t", "q5");
    press_key(scene, KEYS_BACK_TAB);
    expect_selected(scene, "", "q4");
    expect_selected(scene, "r\t", "d3"); /* as before */
    expect_selected(scene, "v", "q4");
    expect_selected(scene, "/d2\r", "q4");
    expect_selected(scene, "\033:d2\r", "d2"); /* which closes the picture */
    assert_false(ui_is_picture(&scene->ui));
    raft_log_finish(&raft_log);
}

TEST(the_selection_goes_round_the_ring_whose_order_is_fixed)
{
    open_log(scene);
    press(scene, "Iv"); /* the order of the table is reversed */
    expect_selected(scene, "g", "q1");
    press_key(scene, KEYS_LEFT);
    expect_selected(scene, "", "q5");
    expect_selected(scene, "j", "q1");
    expect_selected(scene, "GG", "q5");
    raft_log_finish(&raft_log);
}

TEST(a_drone_is_selected_again_after_a_picture)
{
    static const char *const there_and_back[] = {"rr", "vv", "v\033", "rq", "vrr", "re\033"};
    open_log(scene);
    expect_selected(scene, "rGk", "d2");
    for (size_t i = 0; i < LENGTH(there_and_back); i++) {
        expect_selected(scene, there_and_back[i], "d2");
        assert_int_equal(scene->ui.selection.panel, UI_PANEL_DRONES);
    }
    expect_selected(scene, "r\r", "q1"); /* the details are those of the queen */
    expect_selected(scene, "rr", "q1");
    expect_selected(scene, "Grjr", "q2"); /* the user has selected it */
    raft_log_finish(&raft_log);
}

TEST(the_footer_of_a_picture_has_the_help)
{
    open_log(scene);
    assert_shows(scene, "? help  q back");
    assert_shows_at(scene, 60, 15, "? help  q back");
    raft_log_finish(&raft_log);
}
