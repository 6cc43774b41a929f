/* The timeline: reported roles and observed processes together, whatever was between two polls. */
#include "unit/hivetop/fixture.h"

#define Q1    "127.0.0.1:8080"
#define Q2    "127.0.0.1:8081"
#define START INT64_C(1790000000000)

#define TRANSITIONS(...)                                                                                     \
    (struct hive_transition[]){__VA_ARGS__}, LENGTH(((struct hive_transition[]){__VA_ARGS__}))

/* A queen answers; times are relative to START. */
static void answer(struct timeline *timeline, const char *address, int64_t at_ms, int64_t pid,
                   int64_t uptime_ms, struct hive_transition *transitions, size_t count)
{
    for (size_t i = 0; i < count; i++)
        transitions[i].time_ms += START;
    struct hive_health health = {
        .pid = pid, .uptime_ms = uptime_ms, .transitions = transitions, .transition_count = count};
    timeline_take_health(timeline, address, &health, 0, START + at_ms);
}

/* The cells up to that time, as letters. */
static void check(const struct timeline *timeline, const char *address, int64_t until_ms, int64_t cell_ms,
                  const char *wanted)
{
    enum timeline_state cells[64];
    char text[65] = "";
    int count = (int)strlen(wanted);
    timeline_cells(timeline, address, START + until_ms, cell_ms, cells, count);
    for (int i = 0; i < count; i++)
        text[i] = " -#?zxpC"[cells[i]];
    assert_string_equal(text, wanted);
}

TEST(roles_are_known_from_before_the_first_poll)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 0, 7, 9000,
           TRANSITIONS({-9000, 0, HIVE_RAFT_FOLLOWER, "", 0}, {-5500, 1, HIVE_RAFT_CANDIDATE, "", 0},
                       {-5400, 1, HIVE_RAFT_LEADER, "", 0}));
    check(&timeline, Q1, 0, 1000, "   ---C######");
    check(&timeline, Q1, -5000, 1000, "  ---C#"); /* the past, as it was */
    check(&timeline, Q1, 0, 5000, " C##");
    check(&timeline, Q2, 0, 1000, "   ");
    timeline_finish(&timeline);
}

TEST(an_election_between_two_polls_shows)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 0, 7, 0, TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0}));
    answer(&timeline, Q1, 5000, 7, 0,
           TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0}, {2300, 3, HIVE_RAFT_FOLLOWER, "", 0},
                       {2400, 4, HIVE_RAFT_CANDIDATE, "", 0}, {2400, 4, HIVE_RAFT_LEADER, "", 0}));
    check(&timeline, Q1, 5000, 1000, "##C###");
    timeline_finish(&timeline);
}

TEST(a_pre_vote_is_no_election)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 5000, 7, 5000,
           TRANSITIONS({0, 3, HIVE_RAFT_FOLLOWER, "", 0}, {2300, 3, HIVE_RAFT_CANDIDATE, "", 0},
                       {3300, 4, HIVE_RAFT_CANDIDATE, "", 0}, {3400, 4, HIVE_RAFT_LEADER, "", 0}));
    check(&timeline, Q1, 5000, 1000, "--pC##");
    timeline_finish(&timeline);
}

/* A queen reports only its newest transitions. */
TEST(a_pre_vote_stays_one_when_the_term_before_it_is_no_longer_reported)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 3000, 7, 5000,
           TRANSITIONS({300, 3, HIVE_RAFT_CANDIDATE, "election timeout", 0},
                       {400, 3, HIVE_RAFT_FOLLOWER, "", 0}));
    check(&timeline, Q1, 3000, 1000, "p---");
    answer(&timeline, Q2, 3000, 7, 5000,
           TRANSITIONS({300, 3, HIVE_RAFT_CANDIDATE, "won the pre-vote", 0},
                       {400, 3, HIVE_RAFT_FOLLOWER, "", 0}));
    check(&timeline, Q2, 3000, 1000, "C---");
    timeline_finish(&timeline);
}

TEST(a_process_that_does_not_answer_has_no_role)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 0, 7, 0, TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0}));
    timeline_take_presence(&timeline, Q1, TIMELINE_PAUSED, START + 2000);
    answer(&timeline, Q1, 4000, 7, 0, TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0}));
    timeline_take_presence(&timeline, Q1, TIMELINE_SILENT, START + 6000);
    check(&timeline, Q1, 7000, 1000, "##zz##??");
    answer(&timeline, Q1, 8000, 7, 0,
           TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0})); /* but did not lead, perhaps */
    timeline_take_presence(&timeline, Q1, TIMELINE_DOWN, START + 9000);
    check(&timeline, Q1, 10000, 1000, "##zz##??#xx");
    timeline_finish(&timeline);
}

TEST(a_new_process_reports_when_it_was_started)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 0, 7, 0, TRANSITIONS({0, 3, HIVE_RAFT_LEADER, "", 0}));
    timeline_take_presence(&timeline, Q1, TIMELINE_DOWN, START + 2000);
    timeline_take_presence(&timeline, Q1, TIMELINE_SILENT, START + 5000);
    answer(&timeline, Q1, 7000, 8, 3000,
           TRANSITIONS({5100, 3, HIVE_RAFT_FOLLOWER, "", 0})); /* read its log */
    check(&timeline, Q1, 7000, 1000, "##xx----");
    answer(&timeline, Q1, 10000, 9, 500,
           TRANSITIONS({9500, 3, HIVE_RAFT_FOLLOWER, "", 0})); /* no poll failed */
    check(&timeline, Q1, 10000, 1000, "##xx-----x-");
    timeline_finish(&timeline);
}

static void check_terms(const struct timeline *timeline, int64_t until_ms, size_t capacity,
                        const char *wanted)
{
    struct term_start terms[4];
    char text[128] = "";
    size_t count = timeline_terms(timeline, START + until_ms, terms, capacity);
    for (size_t i = 0; i < count; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "t%d:%d ", (int)terms[i].term,
                 (int)(terms[i].from_ms - START));
    assert_string_equal(text, wanted);
}

TEST(terms_begin_with_the_first_queen_in_them)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 1000, 7, 9000,
           TRANSITIONS({-9000, 1, HIVE_RAFT_LEADER, "", 0}, {300, 3, HIVE_RAFT_FOLLOWER, "", 0}));
    answer(&timeline, Q2, 1000, 8, 9000,
           TRANSITIONS({-8000, 1, HIVE_RAFT_FOLLOWER, "", 0}, {-10, 2, HIVE_RAFT_CANDIDATE, "", 0},
                       {200, 3, HIVE_RAFT_CANDIDATE, "", 0}, {260, 3, HIVE_RAFT_LEADER, "", 0}));
    check_terms(&timeline, 1000, 4, "t1:-9000 t2:-10 t3:200 ");
    check_terms(&timeline, 0, 4, "t1:-9000 t2:-10 ");
    check_terms(&timeline, 1000, 2, "t2:-10 t3:200 ");
    timeline_finish(&timeline);
}

TEST(candidates_in_a_row_are_one_election)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 10000, 7, 10000,
           TRANSITIONS({0, 0, HIVE_RAFT_FOLLOWER, "", 0}, {1000, 1, HIVE_RAFT_CANDIDATE, "", 0},
                       {1300, 2, HIVE_RAFT_CANDIDATE, "", 0}, {1700, 3, HIVE_RAFT_CANDIDATE, "", 0},
                       {1800, 3, HIVE_RAFT_LEADER, "", 0}, {9000, 4, HIVE_RAFT_CANDIDATE, "", 0}));
    assert_true(timeline_election_before(&timeline, START + 10000) == START + 9000);
    assert_true(timeline_election_before(&timeline, START + 9000) == START + 1000);
    assert_true(timeline_election_before(&timeline, START + 1000) == 0);
    assert_true(timeline_election_after(&timeline, START) == START + 1000);
    assert_true(timeline_election_after(&timeline, START + 1000) == START + 9000);
    assert_true(timeline_election_after(&timeline, START + 9000) == 0);
    timeline_finish(&timeline);
}

TEST(a_win_ends_an_election)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 10000, 7, 10000,
           TRANSITIONS({1000, 1, HIVE_RAFT_CANDIDATE, "", 0}, {1000, 1, HIVE_RAFT_LEADER, "", 0},
                       {1400, 1, HIVE_RAFT_FOLLOWER, "", 0}, {2200, 4, HIVE_RAFT_CANDIDATE, "", 0}));
    answer(&timeline, Q2, 10000, 8, 10000,
           TRANSITIONS({0, 1, HIVE_RAFT_FOLLOWER, "", 0}, {1500, 2, HIVE_RAFT_CANDIDATE, "", 0},
                       {1700, 3, HIVE_RAFT_CANDIDATE, "", 0}, {1700, 3, HIVE_RAFT_LEADER, "", 0}));
    assert_int_equal(timeline_election_before(&timeline, START + 10000), START + 2200);
    assert_int_equal(timeline_election_before(&timeline, START + 2200), START + 1500);
    assert_int_equal(timeline_election_before(&timeline, START + 1500), START + 1000);
    assert_int_equal(timeline_election_after(&timeline, START + 1000), START + 1500);
    assert_int_equal(timeline_election_after(&timeline, START + 1500), START + 2200);
    timeline_finish(&timeline);
}

TEST(the_pre_vote_of_a_deposed_leader_is_no_further_election)
{
    struct timeline timeline = {0};
    answer(&timeline, Q1, 10000, 7, 10000,
           TRANSITIONS({0, 1, HIVE_RAFT_LEADER, "", 0}, {3300, 1, HIVE_RAFT_FOLLOWER, "", 0},
                       {3500, 1, HIVE_RAFT_CANDIDATE, "election timeout", 0}));
    answer(&timeline, Q2, 10000, 8, 10000,
           TRANSITIONS({0, 1, HIVE_RAFT_FOLLOWER, "", 0}, {3200, 2, HIVE_RAFT_CANDIDATE, "", 0},
                       {3210, 2, HIVE_RAFT_LEADER, "", 0}));
    assert_int_equal(timeline_election_before(&timeline, START + 10000), START + 3200);
    assert_int_equal(timeline_election_after(&timeline, START + 3200), 0);
    timeline_finish(&timeline);
}

TEST(the_commit_rate_is_known_for_every_moment)
{
    struct timeline timeline = {0};
    struct hive_health health = {.pid = 7, .raft_state = HIVE_RAFT_LEADER, .term = 1};
    double rates[8];
    for (int i = 0; i <= 8; i++) { /* 100 per second, and none after two seconds */
        health.log_commit = 1000 + (i < 4 ? (uint64_t)i * 50 : 200);
        timeline_take_health(&timeline, Q1, &health, 0, START + 500 * i);
    }
    timeline_rates(&timeline, START + 3999, 1000, rates, 5);
    assert_true(rates[0] < 0); /* before the first poll */
    for (int i = 1; i < 5; i++)
        assert_float_equal(rates[i], i < 3 ? 100 : 0, 0.01);
    timeline_rates(&timeline, START + 1750, 1000, rates, 2);
    assert_float_equal(rates[1], 100, 0.01);
    health.raft_state = HIVE_RAFT_FOLLOWER;
    health.log_commit = 1000; /* behind the leader */
    timeline_take_health(&timeline, Q2, &health, 0, START + 4500);
    timeline_rates(&timeline, START + 4499, 500, rates, 1);
    assert_float_equal(rates[0], 0, 0.01);
    timeline_take_health(&timeline, Q1, &health, 0, START + 60000); /* after a long pause */
    timeline_rates(&timeline, START + 59000, 1000, rates, 1);
    assert_true(rates[0] < 0);
    timeline_finish(&timeline);
}

/* For a moment, a leader that was cut off still leads, with an older commit index. */
TEST(only_another_cluster_ends_the_commit_rate)
{
    struct timeline timeline = {0};
    struct hive_health health = {.pid = 7, .raft_state = HIVE_RAFT_LEADER, .log_group = "0123456789abcdef"};
    for (int i = 0; i < 5; i++) {
        health.log_commit = 1000 + (uint64_t)i;
        timeline_take_health(&timeline, Q1, &health, 0, START + 500 * i);
    }
    health.log_commit = 1001;
    timeline_take_health(&timeline, Q2, &health, 0, START + 2500);
    assert_int_equal(timeline.commit_count, 6);
    assert_int_equal(timeline.commits[5].commit, 1004);
    health.log_group[0] = 'f';
    timeline_take_health(&timeline, Q2, &health, 0, START + 3000);
    assert_int_equal(timeline.commit_count, 1);
    assert_int_equal(timeline.commits[0].commit, 1001);
    timeline_finish(&timeline);
}

TEST(the_timeline_is_limited_in_time_and_number)
{
    struct timeline timeline = {0};
    int64_t at_ms = 0;
    uint64_t term = 1;
    char address[HIVE_ADDRESS_BYTES];
    for (; at_ms < 900 * TIMELINE_COMMITS; at_ms += 300)
        answer(&timeline, Q1, at_ms, 7, 0, TRANSITIONS({at_ms, term++, HIVE_RAFT_LEADER, "", 0}));
    assert_int_equal(timeline.rows[0].roles.count, TIMELINE_SPANS);
    assert_in_range(timeline.commit_count, 1, TIMELINE_COMMITS);
    at_ms += 2 * TIMELINE_KEPT_MS;
    answer(&timeline, Q1, at_ms, 7, 0, TRANSITIONS({at_ms, term, HIVE_RAFT_LEADER, "", 0}));
    assert_int_equal(timeline.rows[0].roles.count, 2);
    for (int i = 0; i < 2 * TIMELINE_ROWS; i++) {
        snprintf(address, sizeof address, "127.0.0.1:%d", 9000 + i);
        answer(&timeline, address, at_ms + i, 7, 0, TRANSITIONS({at_ms, term, HIVE_RAFT_LEADER, "", 0}));
    }
    assert_int_equal(timeline.count, TIMELINE_ROWS);
    check(&timeline, address, at_ms + 2 * TIMELINE_ROWS, 1000, "#");
    check(&timeline, Q1, at_ms + 2 * TIMELINE_ROWS, 1000, " ");
    timeline_finish(&timeline);
}
