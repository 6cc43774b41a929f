/* Elections as diagrams: examples, stories that make no sense, and condensing. tests/sim/panels compares
 * diagrams with what queens really did. */
#include "diagram/election.h"

#include <stdio.h>
#include <string.h>

#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"
#include "story/story.h"

static struct hive_story story;

static void add_for(enum hive_reason reason, int ms, int node, enum hive_event_kind kind, int peer, int term)
{
    struct hive_event event = {.time_us = (1000 + ms) * INT64_C(1000),
                               .number = story.count + 1,
                               .kind = kind,
                               .term = (uint64_t)term,
                               .reason_code = (int)reason};
    snprintf(event.node, sizeof event.node, "q%d", node);
    if (peer)
        snprintf(event.peer, sizeof event.peer, "q%d", peer);
    hive_story_add(&story, &event);
}

#define ADD(ms, node, kind, peer, term) add_for(HIVE_REASON_NONE, ms, node, HIVE_EVENT_##kind, peer, term)

/* q1 leads term 1. */
static void begin(void)
{
    hive_story_finish(&story);
    ADD(-900, 1, LEADER, 0, 1);
}

static void find(struct election *election, int queens)
{
    while (hive_story_settle(&story))
        continue;
    for (int i = 1; i <= queens; i++) {
        char name[16];
        snprintf(name, sizeof name, "q%d", i);
        lanes_lane(&election->lanes, name);
    }
    election_find(election, &story, hive_story_election(&story, 0), INT64_MAX);
}

static void draw(struct election *election, int queens, int rows)
{
    find(election, queens);
    election_condense(election, rows);
    election_draw(election);
}

static void expect(int rows, const char *expected)
{
    struct election election = {0};
    struct hive_buffer text = {0};
    char title[LANES_TEXT_BYTES];
    draw(&election, 3, rows);
    election_title(&election, title, sizeof title);
    hive_buffer_format(&text, "%s\n", title);
    lanes_print(&election.lanes, 64, false, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
    election_finish(&election);
}

TEST(a_vote_is_never_above_its_request_whatever_the_clocks_are)
{
    begin();
    ADD(0, 1, KILLED, 0, 0);
    ADD(7, 2, CANDIDATE, 1, 2);
    ADD(-20, 3, VOTED, 2, 2);
    ADD(9, 2, LEADER, 0, 2);
    expect(9, "of term 2: q2 won in 9.0 ms\n"
              "         q1  q2  q3\n"
              " 0.0 ms  x   |   |     q1, the leader, is killed\n"
              " 7.0 ms      C-->|  *o q2 runs in term 2, votes for itself\n"
              " 7.0 ms      |<--Y  ** q3 votes for q2\n"
              " 9.0 ms      #   |     q2 wins and leads term 2\n");
}

TEST(an_election_says_why_it_began)
{
    static const struct {
        enum hive_reason reason;
        const char *text;
    } triggers[] = {{HIVE_REASON_ELECTION_TIMEOUT, "q2's timeout runs out: no heartbeat"},
                    {HIVE_REASON_LEADER_ENDED, "q2 sees the leader's connection close"}};
    for (size_t i = 0; i < 2; i++) {
        struct election election = {0};
        begin();
        ADD(0, 1, KILLED, 0, 0);
        add_for(triggers[i].reason, 1, 3, HIVE_EVENT_PRE_VOTE, 1, 2); /* which leads to nothing */
        add_for(triggers[i].reason, 2, 2, HIVE_EVENT_PRE_VOTE, 1, 2);
        ADD(3, 2, CANDIDATE, 0, 2);
        ADD(4, 3, VOTED, 2, 2);
        ADD(5, 2, LEADER, 0, 2);
        draw(&election, 3, 5);
        assert_string_equal(election.lanes.rows[1].text, triggers[i].text);
        assert_int_equal(election.steps[2].kind, ELECTION_CANDIDATE);
        election_finish(&election);
    }
}

TEST(a_refusal_of_an_old_log_is_drawn_in_few_rows_even_if_the_candidate_has_asked_for_long)
{
    begin();
    ADD(-500, 3, PRE_VOTE, 1, 2);
    ADD(0, 1, KILLED, 0, 0);
    ADD(1, 2, PRE_VOTE, 1, 2);
    add_for(HIVE_REASON_OLDER_LOG, 2, 2, HIVE_EVENT_REFUSED, 3, 2);
    ADD(3, 3, WOULD_VOTE, 2, 2);
    ADD(4, 2, CANDIDATE, 0, 2);
    ADD(5, 3, VOTED, 2, 2);
    ADD(6, 2, LEADER, 0, 2);
    expect(5, "of term 2: q2 won in 6.0 ms\n"
              "         q1  q2  q3\n"
              " 0.0 ms  x   |   |     q1, the leader, is killed\n"
              " 2.0 ms      N-->|     q2 refuses q3: outdated log\n"
              " 4.0 ms      C-->|  *o q2 runs in term 2, votes for itself\n"
              " 5.0 ms      |<--Y  ** q3 votes for q2\n"
              " 6.0 ms      #   |     q2 wins and leads term 2\n");
}

TEST(a_split_vote_keeps_its_reason_in_few_rows)
{
    begin();
    ADD(0, 1, PAUSED, 0, 0);
    for (int queen = 2; queen <= 3; queen++) {
        ADD(1, queen, CANDIDATE, 1, 2);
        add_for(HIVE_REASON_ALREADY_VOTED, 2, queen, HIVE_EVENT_REFUSED, 5 - queen, 2);
        ADD(3, queen, FOLLOWER, 0, 2);
    }
    ADD(4, 3, PRE_VOTE, 0, 3);
    ADD(5, 3, CANDIDATE, 0, 3);
    ADD(6, 2, VOTED, 3, 3);
    ADD(7, 3, LEADER, 0, 3);
    ADD(8, 2, FOLLOWS, 3, 3);
    expect(8, "of term 3: q3 won in 7.0 ms, after 2 rounds\n"
              "         q1  q2  q3\n"
              " 0.0 ms  z   |   |     q1, the leader, is paused\n"
              " 1.0 ms  :   C   C  *o q2, q3 vote for themselves\n"
              " 2.0 ms  :   N-->|  *o q2 refuses q3: already voted\n"
              " 2.0 ms  :   |<--N  *o q3 refuses q2: already voted\n"
              " 3.0 ms  :   |   |     split vote in term 2: nobody got 2 votes\n"
              " 5.0 ms  :   |<--C  *o q3 runs in term 3, votes for itself\n"
              " 6.0 ms  :   Y-->|  ** q2 votes for q3\n"
              " 7.0 ms  :   |<--#     q3 wins and leads term 3\n");
    expect(7, "of term 3: q3 won in 7.0 ms, after 2 rounds\n"
              "         q1  q2  q3\n"
              " 0.0 ms  z   |   |     q1, the leader, is paused\n"
              " 1.0 ms  :   C   C  *o q2, q3 vote for themselves\n"
              " 2.0 ms  :   N   N     q2, q3 refuse: already voted\n"
              " 3.0 ms  :   |   |     split vote in term 2: nobody got 2 votes\n"
              " 5.0 ms  :   |<--C  *o q3 runs in term 3, votes for itself\n"
              " 6.0 ms  :   Y-->|  ** q2 votes for q3\n"
              " 7.0 ms  :   |<--#     q3 wins and leads term 3\n");
}

TEST(the_vote_of_a_resumed_queen_follows_the_win)
{
    begin();
    ADD(0, 1, PAUSED, 0, 0);
    ADD(1, 2, CANDIDATE, 1, 2);
    ADD(2, 3, VOTED, 2, 2);
    ADD(3, 2, LEADER, 0, 2);
    ADD(8, 1, RESUMED, 0, 0);
    ADD(9, 1, VOTED, 2, 2);
#define UNTIL_THE_WIN                                                                                        \
    "of term 2: q2 won in 3.0 ms\n"                                                                          \
    "         q1  q2  q3\n"                                                                                  \
    " 0.0 ms  z   |   |     q1, the leader, is paused\n"                                                     \
    " 1.0 ms  :   C-->|  *o q2 runs in term 2, votes for itself\n"                                           \
    " 2.0 ms  :   |<--Y  ** q3 votes for q2\n"                                                               \
    " 3.0 ms  :   #   |     q2 wins and leads term 2\n"
    expect(5, UNTIL_THE_WIN " 9.0 ms  Y-->|   |  ** q1 is back and votes for q2\n");
    expect(4, UNTIL_THE_WIN);
}

TEST(nobody_seems_to_vote_twice_in_a_term)
{
    struct election election = {0};
    begin();
    ADD(0, 2, CANDIDATE, 1, 2);
    ADD(1, 3, CANDIDATE, 1, 3);
    ADD(2, 1, VOTED, 2, 2);
    ADD(3, 1, VOTED, 3, 3);
    ADD(4, 3, LEADER, 0, 3);
    draw(&election, 3, 9);
    int named = 0;
    for (int i = 0; i < election.count; i++)
        named += strcmp(election.lanes.rows[i].text, "q1 votes for q2, still in term 2") == 0;
    assert_int_equal(named, 1);
    election_finish(&election);
}

TEST(a_leader_that_votes_in_a_shared_row_leads_no_more)
{
    struct election election = {0};
    begin();
    add_for(HIVE_REASON_TRANSFER, 0, 2, HIVE_EVENT_CANDIDATE, 1, 2);
    ADD(1, 3, VOTED, 2, 2);
    ADD(2, 1, VOTED, 2, 2);
    ADD(3, 2, LEADER, 0, 2);
    draw(&election, 3, 4);
    assert_string_equal(election.lanes.rows[2].text, "q1, q3 vote for q2");
    assert_int_equal(election.lanes.rows[2].lines[0], LANES_LINE_UP);
    election_finish(&election);
}

TEST(a_minority_gets_no_arrowheads_and_is_forgotten_in_the_next_election)
{
    begin();
    hive_story_add(&story, &(struct hive_event){
                               .time_us = 1000000, .kind = HIVE_EVENT_CUT, .node = "q3", .peer = "q1, q2"});
    ADD(200, 3, PRE_VOTE, 1, 2);
    expect(9, "for term 2: a minority tries in vain\n"
              "         q1  q2  q3\n"
              " 0.0 ms  |   |   /     q3 is cut off\n"
              " 200 ms  ?...?...p  *o q3 asks whether it could win (pre-vote)\n"
              "         |   |   :  *o q3 tries in vain: 1 of 2 needed votes\n");
    hive_story_add(&story, &(struct hive_event){.time_us = 2000000, .kind = HIVE_EVENT_HEALED});
    ADD(1001, 3, FOLLOWS, 1, 1);
    add_for(HIVE_REASON_TRANSFER, 5000, 2, HIVE_EVENT_CANDIDATE, 1, 2);
    ADD(5001, 2, GOT_VOTE, 1, 2);
    ADD(5002, 2, LEADER, 0, 2);
    expect(9, "of term 2: q2 won in 2.0 ms\n"
              "         q1  q2  q3\n"
              " 0.0 ms  #-->|   |     q1 hands the leadership to q2\n"
              " 0.0 ms  |<--C   |  *o q2 runs in term 2, votes for itself\n"
              " 1.0 ms  Y-->|   |  ** q1 votes for q2\n"
              " 2.0 ms  |   #   |     q2 wins and leads term 2\n");
}

TEST(votes_that_arrive_after_the_timeout_are_no_split_vote)
{
    begin();
    ADD(0, 2, CANDIDATE, 0, 2);
    ADD(1, 3, VOTED, 2, 2);
    ADD(2, 2, FOLLOWER, 0, 2);
    expect(9, "of term 2: nobody won\n"
              "         q1  q2  q3\n"
              " 0.0 ms  |   C-->|  *o q2 runs in term 2, votes for itself\n"
              " 1.0 ms  |   |<--Y  ** q3 votes for q2\n"
              " 2.0 ms  |   |   |     no winner in term 2: votes came too late\n");
}

TEST(a_slow_vote_has_a_row_of_its_own_and_keeps_it)
{
    begin();
    add_for(HIVE_REASON_TRANSFER, 0, 2, HIVE_EVENT_CANDIDATE, 1, 2);
    ADD(1, 3, VOTED, 2, 2);
    ADD(2, 4, VOTED, 2, 2);
    ADD(3, 2, LEADER, 0, 2);
    ADD(4, 5, VOTED, 2, 2);
    ADD(300, 1, VOTED, 2, 2);
    for (int rows = 5; rows <= 8; rows++) {
        struct election election = {0};
        draw(&election, 5, rows);
        assert_string_equal(election.lanes.rows[election.count - 1].text, "q1 votes for q2, which has won");
        election_finish(&election);
    }
}

TEST(a_pre_vote_counts_only_the_last_answer_of_each_voter)
{
    struct election election = {0};
    begin();
    ADD(0, 2, PRE_VOTE, 1, 2);
    ADD(1, 3, WOULD_VOTE, 2, 2);
    ADD(300, 4, WOULD_VOTE, 2, 2);
    add_for(HIVE_REASON_HAS_LEADER, 301, 3, HIVE_EVENT_REFUSED, 2, 2);
    draw(&election, 5, 20);
    for (int i = 0; i < election.count; i++)
        assert_in_range(election.lanes.rows[i].votes, 1, 2);
    assert_true(election.has_failed);
    election_finish(&election);
    ADD(600, 3, WOULD_VOTE, 2, 2);
    draw(&election, 5, 20);
    assert_int_equal(election.lanes.rows[election.count - 1].votes, 3);
    election_finish(&election);
}

TEST(a_title_does_not_name_the_term_that_a_pre_vote_asks_for)
{
    struct election election = {0};
    char title[LANES_TEXT_BYTES];
    begin();
    add_for(HIVE_REASON_TIMED_OUT_BY_USER, 0, 2, HIVE_EVENT_CANDIDATE, 0, 2);
    ADD(200, 2, PRE_VOTE, 0, 3);
    draw(&election, 3, 20);
    election_title(&election, title, sizeof title);
    assert_string_equal(title, "of term 2: nobody won");
    election_finish(&election);
}

#define ANY(most) (1 + (int)(hive_mix_next(&seed) % (unsigned)(most)))

/* A recording can have any events. */
TEST(a_random_story_is_drawn_in_the_order_of_time_and_fits)
{
    uint64_t seed = 1;
    for (int run = 0; run < 2000; run++) {
        struct election election = {0};
        struct hive_buffer text = {0};
        int queens = run % 50 ? ANY(5) : LANES_MAX, rows = ANY(20) - 1;
        begin();
        for (int left = ANY(80); left > 0; left--) {
            int kind = ANY(run % 2 ? HIVE_EVENT_KINDS : HIVE_EVENT_LEADER) - 1, ms = ANY(300),
                node = ANY(queens + 1), peer = ANY(queens + 1) - 1;
            add_for(HIVE_REASON_NONE, ms, node, (enum hive_event_kind)kind, peer, 1 + ANY(2));
        }
        if (run % 3)
            ADD(250, 1, LEADER, 0, 3);
        draw(&election, queens, rows);
        assert_in_range(election.lanes.row_count, 0, rows);
        for (int i = 1; i < election.count; i++)
            assert_true(election.steps[i - 1].time_us <= election.steps[i].time_us);
        lanes_print(&election.lanes, ANY(900), run % 2, &text);
        hive_buffer_finish(&text);
        election_finish(&election);
    }
}

/* ---- condensing ---- */

/* q1 is lost. In each term, a few queens run, and the others answer at any time, also after the win. */
static void add_random_election(uint64_t seed, int queens)
{
    int last_term = 1 + ANY(3), ms = 0;
    begin();
    add_for(HIVE_REASON_NONE, 0, 1, ANY(2) == 1 ? HIVE_EVENT_KILLED : HIVE_EVENT_PAUSED, 0, 0);
    for (int term = 2; term <= last_term; term++, ms += 40) {
        int candidates = ANY(3);
        for (int candidate = 2; candidate < 2 + candidates; candidate++) {
            ADD(ms + ANY(3), candidate, PRE_VOTE, 1, term);
            ADD(ms + 5 + ANY(10), candidate, CANDIDATE, 1, term);
            if (term < last_term)
                ADD(ms + 38, candidate, FOLLOWER, 0, term);
        }
        for (int voter = 2; voter <= queens; voter++) {
            int chosen = voter < 2 + candidates ? voter : 1 + ANY(candidates), at_ms = ms + 6 + ANY(30);
            for (int candidate = 2; candidate < 2 + candidates; candidate++) {
                ADD(ms + 3 + ANY(20), voter, WOULD_VOTE, candidate, term);
                if (candidate == chosen)
                    ADD(at_ms, voter, VOTED, candidate, term);
                else
                    add_for(HIVE_REASON_ALREADY_VOTED, at_ms + ANY(9), voter, HIVE_EVENT_REFUSED, candidate,
                            term);
            }
        }
        if (term == last_term)
            ADD(ms + 16 + ANY(20), 2, LEADER, 0, term);
    }
}

/* The index of the step of `whole` in which that queen does what `row` says of it. It ends with the row. */
static int find_original(const struct election *whole, const struct election_step *row, int lane, int end)
{
    bool names_candidate = election_is_answer(row) && row->reached;
    for (int i = end; i >= 0; i--) {
        const struct election_step *step = &whole->steps[i];
        if (step->kind == row->kind && step->term == row->term && step->actors & LANES_BIT(lane) &&
            (!names_candidate || step->candidate == row->candidate))
            return i;
    }
    fail_msg("q%d is drawn in a step that it had not taken by then", lane + 1);
    return -1;
}

static int find_place(const struct election *whole, const struct election_step *row)
{
    int at = 0;
    while (at < whole->count && (whole->steps[at].event != row->event || whole->steps[at].kind != row->kind))
        at++;
    assert_true(at < whole->count);
    return at;
}

/* Returns the number of rows that are shared. */
static int check_condensed(const struct election *whole, const struct election *condensed)
{
    int win = 0, shared = 0, last_place = -1;
    while (whole->steps[win].kind != ELECTION_LEADER)
        win++;
    for (int i = 0; i < condensed->count; i++) {
        const struct election_step *row = &condensed->steps[i];
        int place = find_place(whole, row);
        assert_true(place > last_place);
        last_place = place;
        assert_int_equal(row->time_us, whole->steps[place].time_us);
        assert_true(!row->votes || row->votes == whole->steps[place].votes);
        shared += row->actors != whole->steps[place].actors;
        for (int lane = 0; lane < whole->lanes.count; lane++) {
            if (!(row->actors & LANES_BIT(lane)))
                continue;
            int original = find_original(whole, row, lane, place);
            assert_int_equal(original < win, place < win);
            for (int j = 0; j < i && row->kind == ELECTION_VOTE; j++) /* no count includes a vote below it */
                assert_false(condensed->steps[j].kind == ELECTION_REFUSAL && condensed->steps[j].votes &&
                             condensed->steps[j].candidate == row->candidate &&
                             condensed->steps[j].term == row->term &&
                             find_place(whole, &condensed->steps[j]) > original);
        }
    }
    return shared;
}

TEST(at_no_height_does_condensing_change_who_acted_the_side_of_the_win_or_a_count)
{
    int shared = 0;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct election whole = {0};
        int queens = 4 + (int)(seed % 4);
        add_random_election(hive_mix(seed), queens);
        find(&whole, queens);
        for (int rows = 1; rows <= whole.count; rows++) {
            struct election condensed = whole;
            condensed.steps = (void *)hive_memdup(whole.steps, (size_t)whole.count * sizeof *whole.steps);
            election_condense(&condensed, rows);
            assert_in_range(condensed.count, 1, rows);
            shared += check_condensed(&whole, &condensed);
            free(condensed.steps);
        }
        election_finish(&whole);
    }
    assert_true(shared > 1000);
}

/* ---- changes of the members ---- */

/* Adds a candidacy for term 2, as a queen with that many voters reports it. `names` is NULL for an older
 * release. */
static void add_candidacy(int node, int voters, const char *names)
{
    ADD(7, node, CANDIDATE, 0, 2);
    story.items[story.count - 1].voters = voters;
    if (!names)
        return;
    ADD(7, node, VOTERS, 0, 2);
    snprintf(story.items[story.count - 1].peer, HIVE_EVENT_NODES_BYTES, "%s", names);
}

TEST(a_queen_that_has_joined_since_has_no_lane)
{
    begin();
    add_candidacy(2, 2, "q1,q2");
    ADD(8, 1, VOTED, 2, 2);
    ADD(9, 2, LEADER, 0, 2);
    ADD(10, 1, FOLLOWS, 2, 2);
    ADD(900, 3, FOLLOWS, 2, 2);
    expect(9, "of term 2: q2 won\n"
              "         q1       q2\n"
              " 0.0 ms  |<-------C  *o q2 runs in term 2, votes for itself\n"
              " 1.0 ms  Y------->|  ** q1 votes for q2\n"
              " 2.0 ms  |<-------#     q2 wins and leads term 2\n");
}

TEST(a_vote_whose_voter_an_older_release_does_not_name_is_still_counted)
{
    begin();
    add_candidacy(2, 4, NULL);
    ADD(8, 3, VOTED, 2, 2);
    ADD(8, 2, GOT_VOTE, 0, 2);
    ADD(9, 2, LEADER, 0, 2);
    expect(9, "of term 2: q2 won\n"
              "         q1  q2  q3 and 1 more\n"
              " 0.0 ms  |   C-->|  *oo q2 runs in term 2, votes for itself\n"
              " 1.0 ms  |   |<--Y  **o q3 votes for q2\n"
              "         |   |   |  *** q2 gets the rest from unknown voters\n"
              " 2.0 ms  |   #   |      q2 wins and leads term 2\n");
}

/* The winner and one of its voters were removed later, and their events have gone with them. */
TEST(a_win_among_an_unknown_number_of_voters_says_that_votes_may_be_missing)
{
    struct election election = {0};
    begin();
    ADD(8, 2, VOTED, 4, 2);
    ADD(9, 2, FOLLOWS, 4, 2);
    ADD(900, 4, TERMINATED, 0, 0);
    draw(&election, 3, 9);
    assert_int_equal(election.members.count, 0);
    assert_non_null(strstr(election.lanes.rows[election.lanes.row_count - 1].text, "may be unreported"));
    election_finish(&election);
}

TEST(the_removal_of_a_leader_is_the_cause_of_its_handover_even_if_it_is_stopped_first)
{
    begin();
    ADD(0, 1, TERMINATED, 0, 0);
    add_candidacy(2, 2, "q2,q3");
    struct hive_event *candidacy = &story.items[story.count - 2];
    candidacy->reason_code = HIVE_REASON_TRANSFER;
    snprintf(candidacy->peer, sizeof candidacy->peer, "q1");
    EVENT_LEADER_IS_REMOVED(candidacy) = 1;
    ADD(8, 3, VOTED, 2, 2);
    ADD(9, 2, LEADER, 0, 2);
    expect(9, "of term 2: q2 won in 2.0 ms\n"
              "         q1  q2  q3\n"
              " 0.0 ms  #-->|   |     q1 was removed, and hands over to q2\n"
              " 0.0 ms      C-->|  *o q2 runs in term 2, votes for itself\n"
              " 1.0 ms      |<--Y  ** q3 votes for q2\n"
              " 2.0 ms      #   |     q2 wins and leads term 2\n");
}

TEST(a_queen_that_has_handed_over_is_not_called_the_leader_in_any_number_of_rows)
{
    int stops = 0;
    begin();
    add_for(HIVE_REASON_TRANSFER, 0, 2, HIVE_EVENT_CANDIDATE, 1, 2);
    ADD(1, 1, FOLLOWER, 0, 2);
    ADD(500, 1, TERMINATED, 0, 0);
    ADD(600, 2, CANDIDATE, 0, 3);
    ADD(601, 3, VOTED, 2, 3);
    ADD(602, 2, LEADER, 0, 3);
    for (int rows = 1; rows < 10; rows++) {
        struct election election = {0};
        draw(&election, 3, rows);
        for (int i = 0; i < election.lanes.row_count; i++) {
            assert_null(strstr(election.lanes.rows[i].text, "the leader,"));
            stops += i == 0 && strstr(election.lanes.rows[i].text, "is stopped");
        }
        election_finish(&election);
    }
    assert_true(stops > 0);
}

/* q2 may have won term 2, and the events of that process were lost. */
TEST(rounds_are_not_counted_if_the_outcome_of_one_is_unknown)
{
    struct election election = {0};
    char title[LANES_TEXT_BYTES];
    begin();
    ADD(0, 1, KILLED, 0, 0);
    ADD(5, 3, VOTED, 2, 2);
    ADD(500, 2, CANDIDATE, 0, 3);
    ADD(501, 3, VOTED, 2, 3);
    ADD(502, 2, LEADER, 0, 3);
    find(&election, 3);
    election_title(&election, title, sizeof title);
    assert_string_equal(title, "of term 3: q2 won");
    election_finish(&election);
}

/* q1 may be a learner, since no vote is known. */
TEST(a_win_that_only_followers_report_claims_nothing_about_the_voters)
{
    struct election election = {0};
    hive_story_finish(&story);
    ADD(0, 2, TERMINATED, 0, 0);
    ADD(60, 1, FOLLOWS, 3, 3);
    assert_non_null(hive_story_add_lost_leader(&story, true));
    draw(&election, 3, 9);
    assert_true(election.is_won);
    assert_int_equal(election.members.count, 0);
    election_finish(&election);
}

static bool has_duration(int queens)
{
    struct election election = {0};
    find(&election, queens);
    bool result = election.has_duration;
    election_finish(&election);
    return result;
}

TEST(the_stop_of_a_removed_leader_is_not_known_to_be_the_beginning)
{
    begin();
    ADD(0, 1, TERMINATED, 0, 0);
    ADD(4, 2, PRE_VOTE, 1, 2);
    struct hive_event *pre_vote = &story.items[story.count - 1];
    ADD(7, 2, CANDIDATE, 0, 2);
    ADD(8, 3, VOTED, 2, 2);
    ADD(9, 2, LEADER, 0, 2);
    assert_true(has_duration(3));
    EVENT_LEADER_IS_REMOVED(pre_vote) = 1;
    assert_false(has_duration(3));
}

/* The leader of term 2 may have been lost much later than q1. */
TEST(an_election_has_no_duration_if_a_term_before_it_may_have_had_a_leader)
{
    for (int is_known = 0; is_known < 2; is_known++) {
        begin();
        ADD(0, 1, KILLED, 0, 0);
        if (is_known)
            ADD(5, 2, CANDIDATE, 1, 2);
        ADD(500, 2, CANDIDATE, 1, 3);
        ADD(501, 3, VOTED, 2, 3);
        ADD(502, 2, LEADER, 0, 3);
        assert_int_equal(has_duration(3), is_known);
    }
}

/* An older release does not name its voters, and one of the five has been removed since. */
TEST(an_election_has_no_duration_if_an_earlier_cut_may_have_taken_the_majority_from_the_leader)
{
    for (int is_cut = 0; is_cut < 2; is_cut++) {
        struct hive_event cut = {
            .time_us = 900000, .kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q3, q4, q5"};
        begin();
        if (is_cut)
            hive_story_add(&story, &cut);
        ADD(0, 1, KILLED, 0, 0);
        add_candidacy(2, 5, NULL);
        snprintf(story.items[story.count - 1].peer, HIVE_EVENT_NODES_BYTES, "q1");
        ADD(9, 2, LEADER, 0, 2);
        assert_int_equal(has_duration(4), !is_cut);
    }
}

/* q2 has looked for a leader since the first fault, but q1 has led until its end. */
TEST(an_election_has_no_duration_from_a_fault_that_the_leader_has_outlasted)
{
    static const enum hive_event_kind faults[][2] = {{HIVE_EVENT_PAUSED, HIVE_EVENT_RESUMED},
                                                     {HIVE_EVENT_CUT, HIVE_EVENT_HEALED}};
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        begin();
        add_for(HIVE_REASON_NONE, 0, 1, faults[i][0], faults[i][0] == HIVE_EVENT_CUT ? 2 : 0, 0);
        ADD(200, 2, PRE_VOTE, 1, 2);
        add_for(HIVE_REASON_NONE, 210, 1, faults[i][1], 0, 0);
        ADD(220, 1, KILLED, 0, 0);
        ADD(230, 2, CANDIDATE, 0, 2);
        ADD(231, 3, VOTED, 2, 2);
        ADD(232, 2, LEADER, 0, 2);
        assert_false(has_duration(3));
    }
}

/* An older launcher has reported the end of that queen by its name, and not by its address. */
TEST(a_former_leader_that_is_known_only_by_its_address_is_not_drawn_as_running)
{
    struct election election = {0};
    hive_story_finish(&story);
    hive_story_add(&story, &(struct hive_event){.kind = HIVE_EVENT_LEADER, .term = 1, .node = "host:4"});
    ADD(0, 4, TERMINATED, 0, 0);
    add_candidacy(2, 3, "q1,q2,q3");
    ADD(9, 2, LEADER, 0, 2);
    draw(&election, 3, 9);
    for (int lane = 0; lane < election.lanes.count; lane++) {
        bool is_former = strcmp(election.lanes.names[lane], "host:4") == 0;
        assert_int_equal(election.lanes.rows[0].lines[lane], is_former ? LANES_LINE_UNKNOWN : LANES_LINE_UP);
    }
    assert_int_equal(election.lanes.count, 4);
    election_finish(&election);
}

static const char *name_now(const void *context, const char *address)
{
    (void)context;
    return strcmp(address, "host:2") == 0 ? "q4" : address;
}

TEST(an_address_has_the_name_of_its_time)
{
    static const struct hive_event of_launcher[] = {
        {.time_us = 20, .kind = HIVE_EVENT_TERMINATED, .node = "q2", .peer = "host:2"},
        {.time_us = 40, .kind = HIVE_EVENT_RUN, .node = "q4", .peer = "host:2"},
    };
    hive_story_finish(&story);
    hive_story_add(&story, &of_launcher[0]);
    hive_story_add(&story, &of_launcher[1]);
    for (int64_t time_us = 10; time_us <= 50; time_us += 20) {
        struct hive_event event = {.time_us = time_us, .kind = HIVE_EVENT_VOTERS, .peer = "host:1,host:2"};
        story_use_names(&story, &event, name_now, NULL);
        assert_string_equal(event.peer, time_us < 40 ? "host:1,q2" : "host:1,q4");
    }
}

TEST(a_late_refusal_does_not_show_a_winner_that_has_stepped_down_as_a_leader)
{
    struct election election = {0};
    begin();
    ADD(0, 2, CANDIDATE, 0, 2);
    ADD(1, 3, VOTED, 2, 2);
    ADD(2, 2, LEADER, 0, 2);
    ADD(3, 2, FOLLOWER, 0, 3);
    add_for(HIVE_REASON_OLD_TERM, 4, 1, HIVE_EVENT_REFUSED, 2, 2);
    find(&election, 3);
    const struct election_step *last = &election.steps[election.count - 1];
    assert_int_equal(last->kind, ELECTION_REFUSAL);
    assert_false(last->scene.leaders & LANES_BIT(1));
    election_finish(&election);
}
