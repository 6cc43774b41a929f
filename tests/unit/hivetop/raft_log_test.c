/* The picture of all Raft logs. */
#include "hivetop/ui/raft_log.h"
#include "reports/replication_events.h"
#include "unit/hivetop/fixture.h"

static struct raft_log raft_log;

/* Entry I of term T holds "kI=T". */
static struct hive_log entries_of(int number, uint64_t first, const char *terms)
{
    struct hive_log log = {.entries = hive_calloc(HIVE_LOG_ENTRIES, sizeof *log.entries)};
    fixture_address('q', number, log.address);
    for (; terms[log.count]; log.count++) {
        struct hive_log_entry *entry = &log.entries[log.count];
        *entry =
            (struct hive_log_entry){.index = first + log.count, .term = (uint64_t)(terms[log.count] - '0')};
        snprintf(entry->text, sizeof entry->text, "k%d=%c", (int)entry->index, terms[log.count]);
    }
    return log;
}

/* The queens from `first` to `last` report these terms, the newest first. */
static void report(struct scene *scene, int first, int last, const char *terms, uint64_t commit, uint64_t end)
{
    for (int number = first; number <= last; number++) {
        struct health_report *health = &scene->model.nodes[number - 1]->report;
        snprintf(health->log_terms, sizeof health->log_terms, "%s", terms);
        health->health.log_last_term = strtoull(terms, NULL, 10);
        health->health.log_commit = commit;
        health->health.log_last = end;
    }
}

/* Queen NUMBER has answered with its first entries. */
static void answer(int number, const char *terms)
{
    hive_json_finish(hive_log_fields, &raft_log.queens[number - 1].log);
    raft_log.queens[number - 1].log = entries_of(number, 1, terms);
}

/* The queen dropped entries of these terms a minute ago; if `is_fetched`, their texts are known. */
static void drop(struct scene *scene, int number, uint64_t from, const char *terms, bool is_fetched)
{
    struct hive_event event = {.time_us = (FIXTURE_UNIX_MS - 60000) * 1000 + (int64_t)from,
                               .number = from,
                               .kind = HIVE_EVENT_DROPPED,
                               .term = (uint64_t)(terms[strlen(terms) - 1] - '0'),
                               .from = from,
                               .to = from + strlen(terms) - 1};
    snprintf(event.node, sizeof event.node, "q%d", number);
    model_take_story(&scene->model, scene->model.nodes[number - 1], &event, 1);
    if (is_fetched)
        raft_log.repairs[raft_log.repair_count++] =
            (struct raft_log_repair){.time_us = event.time_us, .dropped = entries_of(number, from, terms)};
}

static void open_log(struct scene *scene)
{
    raft_log_init(&raft_log, NULL, NULL, &scene->model);
    scene->ui.raft_log = &raft_log;
    press(scene, "r");
}

TEST(logs_are_below_each_other_with_their_terms_and_the_commit_index)
{
    open_log(scene);
    report(scene, 1, 5, "2:3 1:1", 3, 4);
    report(scene, 2, 2, "2:3 1:1", 2, 3);
    answer(1, "1122");
    assert_shows(scene, "               1    2    3    4                                          COMMIT\n"
                        ">q1 LEADER     t1   t1   t2   t2?                                             3\n"
                        " q2 follower   t1   t1   t2?                                                  2\n");
    assert_shows(scene, "      3  t2   k3=2                            committed, on q1 q2 q3 q4 q5\n"
                        "      4  t2   k4=2                            not committed, on q1 q3 q4 q5\n");
    press(scene, "r");
    assert_false(ui_is_picture(&scene->ui));
    raft_log_finish(&raft_log);
}

TEST(the_place_where_logs_diverge_is_shown_beside_their_ends)
{
    open_log(scene);
    report(scene, 1, 4, "3:86 1:1", 900, 900);
    report(scene, 5, 5, "1:1", 80, 87);
    assert_int_equal(raft_log_divergence(&scene->ui, &scene->model), 86);
    assert_shows(scene, "where the logs diverge");
    assert_shows(scene, " q4 follower   t1   t3   t3   t3   t3   t3   ...  t3   t3   t3   t3         900\n"
                        " q5 follower   t1?  t1?  t1?                                                 80\n");
    assert_int_equal(raft_log.first, 86);
    report(scene, 5, 5, "1:1", 80, 85); /* it is only behind */
    assert_int_equal(raft_log_divergence(&scene->ui, &scene->model), 0);
    raft_log_finish(&raft_log);
}

TEST(a_repair_is_shown_later_and_in_the_past_with_what_was_dropped)
{
    open_log(scene);
    press(scene, "r");
    report(scene, 1, 5, "3:85 1:1", 900, 900);
    drop(scene, 5, 85, "122", true);
    for (int is_past = 0; is_past < 2; is_past++) {
        scene->ui.moment.shown_ms = is_past ? FIXTURE_UNIX_MS : 0;
        press(scene, "r");
        assert_shows(scene, "RAFT LOG, repair of q5 1m ago");
        assert_shows(scene, " q5 dropped         t1?  t2?  t2?\n");
        assert_shows(scene, "     85  t1   k85=1                           dropped by q5, never committed\n"
                            "     86  t2   k86=2                           dropped by q5, never committed\n");
        press(scene, "r");
    }
    raft_log_finish(&raft_log);
}

TEST(the_arrows_go_through_the_repairs_to_the_newest_entries)
{
    open_log(scene);
    report(scene, 1, 5, "4:300 3:85 1:1", 900, 900);
    drop(scene, 5, 85, "11", false);
    drop(scene, 2, 300, "33333333333333333333", true);
    assert_shows(scene, "repair of q2");
    assert_shows(scene, "dropped, like 12 more");
    press_key(scene, KEYS_LEFT);
    assert_shows(scene, "     85  t1   not known                       dropped by q5");
    press_key(scene, KEYS_LEFT);
    expect_status(scene, "", "no earlier repair");
    press_key(scene, KEYS_RIGHT);
    press_key(scene, KEYS_RIGHT);
    assert_shows(scene, "    900  t4 ");
    drop(scene, 3, 899, "3", false);
    assert_shows(scene, "repair of q3");
    raft_log_finish(&raft_log);
}

TEST(the_terms_of_older_queens_are_those_of_their_answers)
{
    open_log(scene);
    report(scene, 1, 5, "2", 3, 4);
    answer(1, "1122");
    assert_shows(scene, ">q1 LEADER     t1   t1   t2   t2? ");
    assert_shows(scene, " q2 follower   -    -    -    t2? ");
    raft_log_finish(&raft_log);
}

/* The picture once took a step for each index between them. */
TEST(a_queen_that_was_lost_long_ago_does_not_stop_the_screen)
{
    open_log(scene);
    report(scene, 1, 4, "2:5 1:1", 3, UINT64_C(1) << 50);
    report(scene, 5, 5, "1:1", 3, UINT64_C(1) << 49);
    assert_shows(scene, "      5  t1   not known                       not committed, on q5");
    raft_log_finish(&raft_log);
}

TEST(the_main_screen_has_the_ends_of_the_logs_if_there_is_room)
{
    report(scene, 1, 5, "3:18 1:1", 19, 20);
    report(scene, 5, 5, "1:1", 4, 4);
    for (int i = 1; i <= 3; i++)
        fixture_answer_drone(&scene->model, i, 0, 0, 0);
    scene->model.load.rate = LOAD_LIGHT;
    compare_screen(scene, "log", 120, 35, false);
    compare_screen(scene, "log", 200, 55, false);
    assert_shows_at(scene, 80, 40, "RAFT LOG");
    assert_null(strstr(screen_text(scene, 80, 24, false), "RAFT LOG"));
}

/* Queen NUMBER reports that it has appended the user's write x=VALUE. */
static void append_write(struct scene *scene, int number, uint64_t value, uint64_t index, uint64_t term)
{
    struct hive_event event = {.time_us = FIXTURE_UNIX_MS * 1000 + 2 * (int64_t)value + 1,
                               .number = value,
                               .kind = HIVE_EVENT_APPENDED,
                               .term = term,
                               .from = value,
                               .to = index};
    snprintf(event.node, sizeof event.node, "q%d", number);
    model_take_story(&scene->model, scene->model.nodes[number - 1], &event, 1);
}

/* Counts the entries that have the colour of a term, on the main screen. */
static int count_coloured_entries(struct scene *scene)
{
    struct cells cells;
    int count = 0;
    render(&scene->model, &scene->ui, 120, 35, false, &cells);
    for (int i = 0; i < cells.columns * cells.rows; i++)
        count += cells.grid[i].style >= STYLE_TERM_1 && cells.grid[i].rune == L't';
    cells_finish(&cells);
    return count;
}

TEST(only_entries_that_some_queen_lacks_have_a_colour)
{
    report(scene, 1, 5, "3:4 1:1", 5, 5);
    assert_shows_at(scene, 120, 35, " q5  t1   t1   t1   t3   t3\n");
    assert_int_equal(count_coloured_entries(scene), 0);
    report(scene, 5, 5, "3:4 1:1", 4, 4); /* it lacks the last entry */
    assert_int_equal(count_coloured_entries(scene), 4);
    report(scene, 5, 5, "1:1", 3, 4); /* it also has another one at index 4 */
    assert_int_equal(count_coloured_entries(scene), 9);
}

TEST(the_writes_of_the_user_are_named_in_the_logs_that_have_them)
{
    report(scene, 1, 4, "3:4 1:1", 4, 4);
    report(scene, 5, 5, "1:1", 3, 4);
    assert_null(strstr(screen_text(scene, 120, 35, false), LOAD_FOLLOWED_KEY));
    append_write(scene, 5, 9, 3, 1);
    append_write(scene, 5, 10, 4, 1);
    assert_shows_at(scene, 120, 35, " q4  t1   t1   t1 x=9   t3\n");
    assert_shows_at(scene, 120, 35, " q5  t1   t1   t1 x=9   t1 x=10?");
    assert_shows_at(scene, 120, 35, "x is " LOAD_FOLLOWED_KEY);
}

TEST(a_write_keeps_its_name_while_it_is_on_the_screen)
{
    for (uint64_t value = 1; value <= 40; value++) {
        struct hive_event request = {.time_us = FIXTURE_UNIX_MS * 1000 + 2 * (int64_t)value,
                                     .kind = HIVE_EVENT_WRITE_SENT,
                                     .node = "q1",
                                     .from = value};
        model_take_story(&scene->model, scene->model.nodes[0], &request, 1);
        append_write(scene, 1, value, value, 3);
    }
    report(scene, 1, 5, "3:1", 40, 40);
    open_log(scene);
    assert_shows_at(scene, 200, 55, " q5 follower   t3 x=24   t3 x=25 ");
    raft_log_finish(&raft_log);
}

TEST(the_logs_are_drawn_at_every_size_and_never_displace_the_picture)
{
    open_log(scene);
    drop(scene, 5, 85, "122", true);
    append_write(scene, 1, 12, 899, 3);
    for (int screen = 0; screen < 2; screen++, press(scene, "r")) {
        for (int size = 0; size < 21 * 30; size++) {
            int columns = 1 + size % 21 * 10, rows = 1 + size / 21 * 2;
            struct cells cells;
            report(scene, 1, 5, "", 900, 900);
            bool had_picture = strstr(screen_text(scene, columns, rows, false), "- CLUSTER -");
            report(scene, 1, 5, "3:85 1:1", 900, 900);
            render(&scene->model, &scene->ui, columns, rows, false, &cells);
            check_cells(&cells, columns, rows);
            cells_finish(&cells);
            if (had_picture)
                assert_shows_at(scene, columns, rows, "- CLUSTER -");
        }
    }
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
        answer(i, "1");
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
    answer(1, "1");
    answer(2, "1");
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
