/* Writes as diagrams: examples, and stories that make no sense. tests/sim/panels compares diagrams with what
 * queens really did. */
#include "diagram/write.h"

#include <stdio.h>
#include <string.h>

#include "hive/splitmix.h"
#include "lib/unit.h"

static struct hive_story story;

static void add(int ms, int node, int peer, struct hive_event event)
{
    event.time_us = (1000 + ms) * INT64_C(1000);
    event.number = story.count + 1;
    if (node)
        snprintf(event.node, sizeof event.node, "q%d", node);
    if (peer)
        snprintf(event.peer, sizeof event.peer, "q%d", peer);
    hive_story_add(&story, &event);
}

#define ADD(ms, node, name, peer, ...)                                                                       \
    add(ms, node, peer, (struct hive_event){.kind = HIVE_EVENT_##name, __VA_ARGS__})
#define ENTRY .term = 1, .to = 7

/* q1 leads term 1. */
static void begin(void)
{
    hive_story_finish(&story);
    ADD(-900, 1, LEADER, 0, .term = 1);
}

static void draw(struct write_diagram *write, int queens, int rows)
{
    const struct hive_event *request = story.items;
    while (request->kind != HIVE_EVENT_WRITE_SENT)
        request++;
    for (int i = 1; i <= queens; i++) {
        char name[16];
        snprintf(name, sizeof name, "q%d", i);
        lanes_lane(&write->lanes, name);
    }
    write_find(write, &story, request, INT64_MAX);
    write_condense(write, rows);
    write_draw(write);
}

static void expect(int rows, const char *expected)
{
    struct write_diagram write = {0};
    struct hive_buffer text = {0};
    draw(&write, 3, rows);
    hive_buffer_format(&text, "%s\n", write.title);
    lanes_print(&write.lanes, 69, false, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
    write_finish(&write);
}

/* q1 appends x=1, and sends it to q2. */
static void append_at_q1(int ms)
{
    ADD(ms, 1, WRITE_SENT, 0, .from = 1);
    ADD(ms + 1, 1, APPENDED, 0, ENTRY, .from = 1, .voters = 3);
    ADD(ms + 1, 1, SENT, 2, ENTRY);
}

static void sync_at_q1(int ms)
{
    ADD(ms, 1, STORED, 1, ENTRY, .voters = 1);
}

static void commit_with_q2(int ms)
{
    ADD(ms, 2, APPENDED, 1, ENTRY, .from = 1, .voters = 3);
    ADD(ms + 1, 1, STORED, 2, ENTRY, .voters = 1);
    ADD(ms + 2, 1, COMMITTED, 0, ENTRY);
    ADD(ms + 1, 1, WRITE_DONE, 0, .from = 1, .to = 7); /* by a clock that is behind */
    ADD(ms + 50, 2, COMMITTED, 1, ENTRY);
}

TEST(a_write_goes_from_a_follower_to_its_commit)
{
    begin();
    ADD(0, 3, WRITE_SENT, 0, .from = 1);
    ADD(1, 3, WRITE_REDIRECTED, 0, .from = 1, .to = 307);
    append_at_q1(2);
    ADD(3, 1, SENT, 3, ENTRY);
    sync_at_q1(4);
    commit_with_q2(4);
    ADD(9, 1, STORED, 3, ENTRY, .voters = 1);
    ADD(55, 3, COMMITTED, 1, ENTRY);
    expect(20, "x=1: committed in 6.0 ms\n"
               "         q1  q2  q3  client\n"
               " 0.0 ms  |   |   |<--o     the client sends x=1 to q3\n"
               " 1.0 ms  |   |   o-->|     q3 does not lead, and redirects it\n"
               " 2.0 ms  |<----------o     the client sends x=1 to q1\n"
               " 3.0 ms  +   |   |   |     q1 appends it to its log as entry 7\n"
               " 3.0 ms  o-->+-->|   |     q1 sends copies to q2, q3\n"
               " 4.0 ms  Y   |   |   |  *o q1 has it on disk: 1 of 3\n"
               " 5.0 ms  |<--Y   |   |  ** q2 has it on disk: 2 of 3\n"
               " 6.0 ms  #   |   |   |  ** 2 of 3: committed, as a majority has it\n"
               " 6.0 ms  Y---------->|     q1 answers the client: success\n"
               " 9.0 ms  |<------Y   |  ** q3 has it on disk: 3 of 3\n"
               "55.0 ms  o-->+-->|   |     q1's next message says: 7 is committed\n");
}

TEST(the_copy_of_the_leader_counts_only_once_it_is_on_disk)
{
    begin();
    append_at_q1(0);
    ADD(2, 1, STORED, 2, ENTRY, .voters = 1);
    sync_at_q1(5);
    ADD(5, 1, COMMITTED, 0, ENTRY);
    expect(20, "x=1: committed in 5.0 ms\n"
               "         q1  q2  q3  client\n"
               " 0.0 ms  |<----------o     the client sends x=1 to q1\n"
               " 1.0 ms  +   |   |   |     q1 appends it to its log as entry 7\n"
               " 1.0 ms  o-->|   |   |     q1 sends a copy to q2\n"
               " 2.0 ms  |<--Y   |   |  *o q2 has it on disk: 1 of 3\n"
               " 5.0 ms  Y   |   |   |  ** q1 has it on disk: 2 of 3\n"
               " 5.0 ms  #   |   |   |  ** 2 of 3: committed, as a majority has it\n");
}

/* As in release 1.4.0. */
TEST(copies_are_not_counted_if_the_leader_does_not_report_its_own)
{
    begin();
    append_at_q1(0);
    commit_with_q2(2);
    expect(20, "x=1: committed in 4.0 ms\n"
               "         q1   q2   q3   client\n"
               " 0.0 ms  |<-------------o  the client sends x=1 to q1\n"
               " 1.0 ms  +    |    |    |  q1 appends it to its log as entry 7\n"
               " 1.0 ms  o--->|    |    |  q1 sends a copy to q2\n"
               " 3.0 ms  |<---Y    |    |  q2 has entry 7 on disk\n"
               " 4.0 ms  #    |    |    |  q1, as the leader, commits entry 7\n"
               " 4.0 ms  Y------------->|  q1 answers the client: success\n"
               "52.0 ms  o--->|    |    |  q1's next message says: 7 is committed\n");
}

TEST(a_write_at_a_leader_that_is_cut_off_waits_and_is_replaced)
{
    begin();
    hive_story_add(&story, &(struct hive_event){
                               .time_us = 990000, .kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q3"});
    append_at_q1(0);
    ADD(1, 1, SENT, 3, ENTRY);
    sync_at_q1(2);
#define UNTIL_THE_ELECTION                                                                                   \
    "         q1  q2  q3  client\n"                                                                          \
    "         /   |   |   |     q1, the leader, is cut off\n"                                                \
    " 0.0 ms  :<----------o     the client sends x=1 to q1\n"                                                \
    " 1.0 ms  +   |   |   |     q1 appends it to its log as entry 7\n"                                       \
    " 1.0 ms  o...?...?   |     q1 sends it, but no copy is confirmed\n"                                     \
    " 2.0 ms  Y   |   |   |  *o q1 has it on disk: 1 of 3\n"
    expect(20, "x=1: waits at 1 of 3 copies\n" UNTIL_THE_ELECTION);
    ADD(200, 2, LEADER, 0, .term = 2);
    ADD(5000, 1, WRITE_UNKNOWN, 0, .from = 1, .to = 504);
#define UNTIL_THE_HEALING                                                                                    \
    UNTIL_THE_ELECTION                                                                                       \
    " 200 ms  :   #   |   |     q2 is elected for term 2\n"                                                  \
    " 5.00 s  o---------->|     q1 answers \"unknown\", not \"success\"\n"
    expect(20, "x=1: outcome unknown\n" UNTIL_THE_HEALING);
    ADD(9000, 0, HEALED, 0, .term = 0);
    ADD(9010, 1, FOLLOWS, 2, .term = 2);
    ADD(9020, 2, BEHIND, 1, .term = 2, .from = 7);
    ADD(9030, 1, DROPPED, 0, .term = 1, .from = 7, .to = 7);
    ADD(9040, 2, CAUGHT_UP, 1, .term = 2, .to = 7);
    ADD(9900, 2, KILLED, 0, .term = 0); /* which no longer concerns the write */
    expect(20, "x=1: replaced, never committed\n" UNTIL_THE_HEALING
               " 9.00 s  |   |   |   |     links are healed\n"
               " 9.02 s  o-->|   |   |     q1 answers; q2 guesses next index 7\n"
               " 9.03 s  N<--o   |   |     q1 replaces x=1 with the leader's entries\n"
               " 9.04 s  Y-->|   |   |     q1 has caught up: match index 7\n"
               "         Nobody was lied to: without a majority, x=1 got no success.\n");
}

/* The leader of the term sends the entry to a queen that lacks it. */
static void catch_up(int ms, int leader, int queen, uint64_t term)
{
    ADD(ms, leader, BEHIND, queen, .term = term, .from = 7, .to = 0);
    ADD(ms + 10, leader, MISMATCH, queen, .term = term, .from = 5);
    ADD(ms + 10, leader, SENT, queen, ENTRY);
    ADD(ms + 15, queen, APPENDED, leader, ENTRY, .from = 1, .voters = 3);
    ADD(ms + 20, leader, STORED, queen, ENTRY, .voters = 1);
    ADD(ms + 20, leader, CAUGHT_UP, queen, .term = term, .to = 7);
}

TEST(a_queen_that_was_down_catches_up_and_completes_the_majority)
{
    begin();
    ADD(-600, 2, KILLED, 0, .term = 0);
    ADD(-50, 3, KILLED, 0, .term = 0);
    append_at_q1(0);
    ADD(100, 3, RUN, 0, .term = 0);
    catch_up(110, 1, 3, 1);
    ADD(131, 1, COMMITTED, 0, ENTRY);
    struct write_diagram write = {0};
    draw(&write, 3, 20);
    assert_non_null(write_step(&write, WRITE_BEHIND));
    assert_non_null(write_step(&write, WRITE_MISMATCH));
    assert_non_null(write_step(&write, WRITE_CAUGHT_UP));
    assert_int_equal(write.steps[write.count - 1].kind, WRITE_COMMIT);
    write_finish(&write);
}

static int64_t last_step_us(void)
{
    struct write_diagram write = {0};
    draw(&write, 3, 40);
    int64_t time_us = write.steps[write.count - 1].time_us;
    write_finish(&write);
    return time_us;
}

TEST(a_committed_write_takes_more_steps_only_for_a_queen_that_was_never_away)
{
    enum { RESTARTED, RESUMED, SLOW, WAITING_IN_LINE, WIPED_FOLLOWER, WIPED_LEADER, REASONS };
    for (int reason = 0; reason < REASONS; reason++) {
        begin();
        if (reason == RESTARTED)
            ADD(-500, 3, KILLED, 0, .term = 0);
        if (reason == RESUMED)
            ADD(-500, 3, PAUSED, 0, .term = 0);
        append_at_q1(0);
        sync_at_q1(2);
        commit_with_q2(2);
        int64_t end_us = last_step_us();
        int leader = reason == WIPED_LEADER ? 2 : 1, queen = 3;
        if (reason == WIPED_FOLLOWER || reason == WIPED_LEADER) {
            queen = 3 - leader;
            ADD(2900, queen, TERMINATED, 0, .term = 0);
        }
        if (reason == WIPED_LEADER)
            ADD(2910, 2, LEADER, 0, .term = 2);
        if (reason == RESUMED) { /* the copy has waited in its socket */
            ADD(3000, 3, RESUMED, 0, .term = 0);
            ADD(3010, 1, STORED, 3, ENTRY, .voters = 1);
        } else if (reason == WAITING_IN_LINE) {
            ADD(3000, 1, SENT, 3, ENTRY);
            ADD(3010, 1, STORED, 3, ENTRY, .voters = 1);
        } else {
            if (reason != SLOW)
                ADD(3000, queen, RUN, 0, .term = 0);
            catch_up(3010, leader, queen, (uint64_t)leader);
        }
        ADD(3050, queen, COMMITTED, leader, ENTRY);
        if (reason == SLOW || reason == WAITING_IN_LINE)
            end_us = story.items[story.count - 1].time_us;
        assert_int_equal(last_step_us(), end_us);
    }
}

TEST(a_slow_queen_has_a_row_of_its_own_and_keeps_it)
{
    begin();
    append_at_q1(0);
    ADD(1, 1, SENT, 3, ENTRY);
    sync_at_q1(2);
    commit_with_q2(2);
    ADD(2050, 3, COMMITTED, 1, ENTRY);
    ADD(2100, 1, BEHIND, 3, .term = 1, .from = 7);
    ADD(4000, 1, STORED, 3, ENTRY, .voters = 1);
    for (int rows = 4; rows <= 12; rows++) {
        struct write_diagram write = {0};
        draw(&write, 3, rows);
        assert_string_equal(write.lanes.rows[write.count - 1].text, "q3 has it on disk: 3 of 3");
        assert_null(write_step(&write, WRITE_BEHIND));
        if (rows >= 8)
            assert_int_equal(write_step(&write, WRITE_LEARN)->actors, LANES_BIT(1));
        write_finish(&write);
    }
}

/* The leader's events were lost with its process. */
TEST(a_write_that_the_client_knows_to_be_committed_takes_no_more_steps)
{
    begin();
    ADD(0, 1, WRITE_SENT, 0, .from = 1);
    ADD(1, 2, APPENDED, 1, ENTRY, .from = 1, .voters = 3);
    ADD(2, 1, WRITE_DONE, 0, .from = 1, .to = 7);
    int64_t end_us = last_step_us();
    ADD(10, 1, KILLED, 0, .term = 0);
    ADD(20, 2, LEADER, 0, .term = 2);
    ADD(25, 2, COMMITTED, 0, ENTRY);
    assert_int_equal(last_step_us(), end_us);
}

/* As in figure 8 of the Raft paper. */
TEST(an_entry_that_one_queen_has_dropped_can_still_be_committed)
{
    struct write_diagram write = {0};
    begin();
    append_at_q1(0);
    ADD(2, 2, APPENDED, 1, ENTRY, .from = 1);
    ADD(500, 1, DROPPED, 0, .term = 1, .from = 7, .to = 7);
    draw(&write, 3, 20);
    assert_non_null(write_step(&write, WRITE_REPLACE));
    assert_null(write_step(&write, WRITE_LOST));
    write_finish(&write);
    ADD(800, 2, LEADER, 0, .term = 3);
    ADD(850, 2, STORED, 3, ENTRY, .voters = 1);
    ADD(900, 2, COMMITTED, 0, ENTRY);
    draw(&write, 3, 20);
    assert_string_equal(write.lanes.rows[write.count - 1].text, "q2 commits its own entry, and 7 with it");
    assert_null(write_step(&write, WRITE_COPY));
    write_finish(&write);
}

TEST(a_write_does_not_wait_for_copies_at_a_leader_that_was_replaced_before)
{
    struct write_diagram write = {0};
    begin();
    ADD(-100, 2, LEADER, 0, .term = 2);
    append_at_q1(0);
    sync_at_q1(2);
    draw(&write, 3, 20);
    assert_string_equal(write.title, "x=1: no answer yet");
    write_finish(&write);
}

/* An older release does not name its voters, so the lane of q4 cannot be marked as one without a vote. */
TEST(a_later_leader_is_not_drawn_as_running_before_its_first_start)
{
    struct write_diagram write = {0};
    begin();
    append_at_q1(0);
    ADD(100, 4, RUN, 0, .term = 0);
    ADD(900, 4, LEADER, 0, .term = 2);
    draw(&write, 4, 20);
    int lane = lanes_first(scene_lane(&write.lanes, "q4"));
    assert_int_equal(write.lanes.rows[0].lines[lane], LANES_LINE_DOWN);
    assert_int_equal(write.lanes.rows[write.count - 1].lines[lane], LANES_LINE_LEADER);
    write_finish(&write);
}

/* An older release does not name its voters, so q2 has no lane, although it has confirmed a copy. */
TEST(a_lost_copy_says_nothing_about_voters_without_a_lane)
{
    struct write_diagram write = {0};
    begin();
    ADD(0, 1, WRITE_SENT, 0, .from = 1);
    ADD(1, 1, APPENDED, 0, ENTRY, .from = 1, .voters = 7);
    ADD(200, 1, SENT, 2, ENTRY);
    ADD(400, 1, STORED, 2, ENTRY, .voters = 1);
    ADD(900, 1, SENT, 4, ENTRY);
    ADD(2000, 4, LEADER, 0, .term = 2);
    draw(&write, 8, 20);
    assert_string_equal(write.lanes.rows[2].text, "q1 sends a copy to q4");
    write_finish(&write);
}

/* The old leader gets its confirmations late, and does not know yet that it was replaced. */
TEST(the_time_of_a_commit_is_not_that_of_a_second_one)
{
    struct write_diagram write = {0};
    begin();
    append_at_q1(0);
    ADD(100, 2, LEADER, 0, .term = 2);
    ADD(110, 2, COMMITTED, 0, ENTRY);
    ADD(200, 1, COMMITTED, 0, ENTRY);
    draw(&write, 3, 20);
    assert_string_equal(write.title, "x=1: committed");
    write_finish(&write);
}

/* The leader's own events were lost with its process, and its copies arrive only after its next start. */
TEST(a_leader_that_was_started_again_does_not_step_down_when_it_loses_a_pre_vote)
{
    for (int has_start = 0; has_start < 2; has_start++) {
        struct write_diagram write = {0};
        begin();
        ADD(0, 1, WRITE_SENT, 0, .from = 1);
        ADD(40, 1, DIED, 0, .term = 0);
        ADD(70, 1, RUN, 0, .term = 0);
        if (has_start) /* a full trace drops its oldest events */
            ADD(70, 1, STARTED, 0, .term = 1);
        ADD(200, 2, APPENDED, 1, ENTRY, .from = 1, .voters = 3);
        ADD(220, 1, PRE_VOTE, 0, .term = 2, .voters = 3);
        ADD(240, 1, FOLLOWER, 0, .term = 1);
        draw(&write, 3, 20);
        assert_int_equal(write.index, 7);
        assert_null(write_step(&write, WRITE_STEP_DOWN));
        write_finish(&write);
    }
}

/* A full story has dropped the event of the pause. */
TEST(a_queen_was_paused_until_it_is_resumed)
{
    struct write_diagram write = {0};
    begin();
    append_at_q1(0);
    ADD(900, 3, RESUMED, 0, .term = 0);
    draw(&write, 3, 20);
    assert_int_equal(write.lanes.rows[0].lines[2], LANES_LINE_PAUSED);
    write_finish(&write);
}

/* An older release does not name its voters. */
TEST(a_queen_that_joins_right_after_the_commit_has_no_lane)
{
    struct write_diagram write = {0};
    begin();
    ADD(0, 1, WRITE_SENT, 0, .from = 1);
    ADD(1, 1, APPENDED, 0, ENTRY, .from = 1, .voters = 1);
    ADD(2, 1, COMMITTED, 0, ENTRY);
    ADD(4, 1, SENT, 2, ENTRY);
    draw(&write, 2, 20);
    assert_false(scene_lane(&write.lanes, "q2"));
    write_finish(&write);
}

TEST(queens_that_report_no_steps_get_none_drawn)
{
    begin();
    ADD(0, 1, WRITE_SENT, 0, .from = 1);
    ADD(2, 1, WRITE_DONE, 0, .from = 1, .to = 7);
    ADD(900, 2, KILLED, 0, .term = 0);
    expect(20, "x=1: committed\n"
               "         q1   q2   q3   client\n"
               " 0.0 ms  |<-------------o  the client sends x=1 to q1\n"
               " 2.0 ms  Y------------->|  q1 answers the client: success\n");
}

TEST(the_same_number_from_another_dashboard_is_another_write)
{
    static const struct {
        enum hive_event_kind answer;
        int queen;
        uint64_t to;
        const char *title;
    } cases[] = {
        {HIVE_EVENT_WRITE_REFUSED, 1, 503, "x=1: refused, nothing was changed"},
        {HIVE_EVENT_WRITE_UNKNOWN, 3, 0, "x=1: outcome unknown"},
        {HIVE_EVENT_WRITE_DONE, 1, 8, "x=1: committed"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct write_diagram write = {0};
        begin();
        ADD(0, cases[i].queen, WRITE_SENT, 0, .from = 1);
        ADD(1, 1, APPENDED, 0, ENTRY, .from = 1, .voters = 3);
        ADD(2, 1, COMMITTED, 0, ENTRY);
        add(3, cases[i].queen, 0, (struct hive_event){.kind = cases[i].answer, .from = 1, .to = cases[i].to});
        draw(&write, 3, 20);
        assert_string_equal(write.title, cases[i].title);
        write_finish(&write);
    }
}

/* ---- any story ---- */

#define ANY(most) (1 + (int)(hive_mix_next(&seed) % (unsigned)(most)))

/* A recording can have any events. */
TEST(a_random_story_is_drawn_in_the_order_of_time_and_fits)
{
    uint64_t seed = 1;
    int lost = 0;
    for (int run = 0; run < 12000; run++) {
        struct write_diagram write = {0};
        struct hive_buffer text = {0};
        int queens = run % 200 ? ANY(5) : LANES_MAX, rows = ANY(20) - 1;
        begin();
        ADD(ANY(100), ANY(queens + 1), WRITE_SENT, 0, .from = 1);
        for (int left = ANY(60); left > 0; left--) {
            int kind = ANY(3) == 1 ? ANY(EVENT_ALL_KINDS) - 1 : EVENT_ALL_KINDS - ANY(12);
            struct hive_event event = {.kind = ANY(8) == 1 ? HIVE_EVENT_DROPPED : (enum hive_event_kind)kind};
            event.term = ANY(4) == 1 ? 2 : 1;
            event.from = ANY(4) == 1 ? 2 : 1;
            event.to = ANY(4) == 1 ? 0 : 7;
            event.voters = ANY(3) - 1;
            int ms = ANY(400), node = ANY(queens + 1), peer = ANY(queens + 1) - 1;
            add(ms, node, peer, event);
        }
        draw(&write, queens, rows);
        assert_in_range(write.lanes.row_count, 0, rows);
        for (int i = 1; i < write.count; i++)
            assert_true(write.steps[i - 1].time_us <= write.steps[i].time_us);
        lost += write_step(&write, WRITE_LOST) != NULL;
        lanes_print(&write.lanes, ANY(900), run % 2, &text);
        hive_buffer_finish(&text);
        write_finish(&write);
    }
    assert_true(lost > 20);
}
