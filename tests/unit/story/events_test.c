/* The events of a cluster: merged in the order of time, with their causes. */
#include <stdio.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/events.h"
#include "lib/unit.h"
#include "reports/replication_events.h"

static struct hive_story story;

AFTER_EACH
{
    hive_story_finish(&story);
}

#define ADD(...) add(&(struct hive_event){__VA_ARGS__})

static void add(const struct hive_event *event)
{
    assert_non_null(hive_story_add(&story, event));
}

/* "VOTED q3 q2 4" at that time. */
static void voted(int64_t time_us, const char *voter, const char *candidate, uint64_t term)
{
    struct hive_event event = {.time_us = time_us, .kind = HIVE_EVENT_VOTED, .term = term};
    snprintf(event.node, sizeof event.node, "%s", voter);
    snprintf(event.peer, sizeof event.peer, "%s", candidate);
    add(&event);
    event.kind = HIVE_EVENT_GOT_VOTE;
    event.time_us++;
    snprintf(event.node, sizeof event.node, "%s", candidate);
    snprintf(event.peer, sizeof event.peer, "%s", voter);
    add(&event);
}

static void assert_chain(const struct hive_event *event, const char *expected)
{
    const struct hive_event *chain[HIVE_STORY_EVENTS];
    char all[4096] = "", text[256];
    size_t count = hive_story_why(&story, event, chain, HIVE_STORY_EVENTS);
    for (size_t i = 0; i < count; i++) {
        hive_story_describe(&story, chain[i], text, sizeof text);
        snprintf(all + strlen(all), sizeof all - strlen(all), "%s\n", text);
    }
    assert_string_equal(all, expected);
}

/* q1 leads, and is killed; q2 and q3 ask for votes. The events of each node arrive together. */
static void add_election(void)
{
    ADD(.time_us = 22, .kind = HIVE_EVENT_PRE_VOTE, .node = "q3", .peer = "q1", .term = 4, .voters = 5,
        .reason = "leader process ended");
    ADD(.time_us = 31, .kind = HIVE_EVENT_CANDIDATE, .node = "q3", .term = 4, .voters = 5);
    ADD(.time_us = 5, .kind = HIVE_EVENT_CUT, .node = "q4", .peer = "q5");
    ADD(.time_us = 10, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 20, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 4, .voters = 5,
        .reason = "election timeout");
    ADD(.time_us = 30, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 4, .voters = 5);
}

TEST(the_installed_parser_returns_no_kind_beyond_those_of_its_header)
{
    static const char json[] = "{\"address\":\"a:1\",\"now_us\":5,\"events\":["
                               "{\"number\":1,\"time_us\":2,\"event\":\"caught-up\"}]}";
    struct hive_event_list list;
    assert_int_equal(hive_event_list_parse(json, strlen(json), &list, NULL), 0);
    assert_int_equal(list.count, 0);
    hive_event_list_finish(&list);
    assert_int_equal(event_list_parse_all(json, strlen(json), &list, NULL), 0);
    assert_int_equal(list.items[0].kind, HIVE_EVENT_CAUGHT_UP);
    hive_event_list_finish(&list);
}

TEST(times_of_another_machine_are_converted_to_the_own_clock)
{
    char own[HIVE_EVENT_CLOCK_BYTES];
    int64_t now_us = hive_clock_monotonic_us();
    hive_event_clock(own);
    assert_int_equal(hive_event_offset_us(own, now_us - 5, 1000), 0);
    int64_t offset_us = hive_event_offset_us("another", now_us + 3600000000, 1000);
    assert_in_range(offset_us + 3600000000 + 500, 0, 1000000);
}

TEST(an_election_is_traced_to_what_was_done_to_the_leader_and_includes_rivals)
{
    add_election();
    voted(50, "q5", "q2", 4);
    voted(40, "q4", "q2", 4);
    ADD(.time_us = 60, .kind = HIVE_EVENT_LEADER, .node = "q2", .term = 4);
    const struct hive_event *leader = hive_story_election(&story, 0);
    assert_ptr_equal(leader, hive_story_election(&story, 4));
    assert_null(hive_story_election(&story, 3));
    assert_chain(leader, "q1 was killed\n"
                         "q2 starts a pre-vote for term 4: no heartbeat from its leader q1\n"
                         "q3 starts a pre-vote for term 4: the process of its leader q1 has ended\n"
                         "q2 is a candidate in term 4, and votes for itself\n"
                         "q3 is a candidate in term 4, and votes for itself\n"
                         "q4 votes for q2 in term 4\n"
                         "q2 has 2 of 3 needed votes\n"
                         "q5 votes for q2 in term 4\n"
                         "q2 has 3 of 3 needed votes\n"
                         "q2 became leader of term 4\n");
}

TEST(the_votes_for_a_rival_are_part_of_an_election)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_CANDIDATE, .node = "q4", .term = 3, .voters = 5);
    ADD(.time_us = 10, .kind = HIVE_EVENT_CANDIDATE, .node = "q1", .term = 4, .voters = 5);
    ADD(.time_us = 11, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 4, .voters = 5);
    voted(20, "q3", "q1", 4);
    voted(30, "q4", "q2", 4);
    voted(40, "q5", "q2", 4);
    ADD(.time_us = 50, .kind = HIVE_EVENT_LEADER, .node = "q2", .term = 4);
    assert_chain(hive_story_election(&story, 4), "q1 is a candidate in term 4, and votes for itself\n"
                                                 "q2 is a candidate in term 4, and votes for itself\n"
                                                 "q3 votes for q1 in term 4\n"
                                                 "q1 has 2 of 3 needed votes\n"
                                                 "q4 votes for q2 in term 4\n"
                                                 "q2 has 2 of 3 needed votes\n"
                                                 "q5 votes for q2 in term 4\n"
                                                 "q2 has 3 of 3 needed votes\n"
                                                 "q2 became leader of term 4\n");
}

TEST(nobody_has_won_once_all_candidates_have_given_up)
{
    add_election();
    voted(40, "q4", "q2", 4);
    voted(41, "q5", "q3", 4);
    assert_null(hive_story_settle(&story));
    ADD(.time_us = 70, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 4, .reason = "lost the election");
    assert_null(hive_story_settle(&story));
    ADD(.time_us = 80, .kind = HIVE_EVENT_PRE_VOTE, .node = "q3", .term = 5);
    assert_non_null(hive_story_settle(&story));
    assert_null(hive_story_settle(&story)); /* only once */
    assert_chain(hive_story_election(&story, 4),
                 "q1 was killed\n"
                 "q2 starts a pre-vote for term 4: no heartbeat from its leader q1\n"
                 "q3 starts a pre-vote for term 4: the process of its leader q1 has ended\n"
                 "q2 is a candidate in term 4, and votes for itself\n"
                 "q3 is a candidate in term 4, and votes for itself\n"
                 "q4 votes for q2 in term 4\n"
                 "q2 has 2 of 3 needed votes\n"
                 "q5 votes for q3 in term 4\n"
                 "q3 has 2 of 3 needed votes\n"
                 "term 4: split vote, nobody won\n");
    const struct hive_event *next = hive_story_election(&story, 5), *chain[HIVE_STORY_EVENTS];
    size_t count = hive_story_why(&story, next, chain, HIVE_STORY_EVENTS);
    assert_int_equal(chain[count - 2]->kind, HIVE_EVENT_NOBODY_WON); /* it causes the next election */
}

TEST(a_split_vote_causes_an_attempt_before_the_last_candidate_gives_up)
{
    ADD(.time_us = 10, .kind = HIVE_EVENT_CANDIDATE, .node = "q1", .term = 4);
    ADD(.time_us = 11, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 4);
    ADD(.time_us = 30, .kind = HIVE_EVENT_PRE_VOTE, .node = "q1", .term = 5);
    ADD(.time_us = 40, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 4);
    assert_non_null(hive_story_settle(&story));
    assert_chain(hive_story_election(&story, 5), "q1 is a candidate in term 4, and votes for itself\n"
                                                 "q2 is a candidate in term 4, and votes for itself\n"
                                                 "term 4: split vote, nobody won\n"
                                                 "q1 starts a pre-vote for term 5\n");
}

TEST(an_election_that_somebody_won_is_not_a_split_vote)
{
    add_election();
    ADD(.time_us = 70, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 4);
    ADD(.time_us = 70, .kind = HIVE_EVENT_FOLLOWER, .node = "q3", .term = 4);
    ADD(.time_us = 75, .kind = HIVE_EVENT_FOLLOWS, .node = "q3", .peer = "q5", .term = 4);
    assert_null(hive_story_settle(&story));
}

TEST(a_candidate_that_was_killed_with_enough_votes_may_have_won)
{
    ADD(.time_us = 10, .kind = HIVE_EVENT_CANDIDATE, .node = "q1", .term = 4, .voters = 3);
    ADD(.time_us = 11, .kind = HIVE_EVENT_VOTED, .node = "q2", .peer = "q1", .term = 4);
    ADD(.time_us = 20, .kind = HIVE_EVENT_STARTED, .node = "q1", .term = 4);
    assert_null(hive_story_settle(&story));
    ADD(.time_us = 30, .kind = HIVE_EVENT_CANDIDATE, .node = "q1", .term = 5, .voters = 3);
    ADD(.time_us = 40, .kind = HIVE_EVENT_STARTED, .node = "q1", .term = 5);
    assert_int_equal(hive_story_settle(&story)->term, 5);
}

TEST(a_side_with_all_nodes_is_named)
{
    char text[256];
    ADD(.time_us = 3, .kind = HIVE_EVENT_CUT, .node = "q2, q4");
    ADD(.time_us = 4, .kind = HIVE_EVENT_CUT, .peer = "q1");
    hive_story_describe(&story, &story.items[0], text, sizeof text);
    assert_string_equal(text, "all links of q2, q4 were cut");
    hive_story_describe(&story, &story.items[1], text, sizeof text);
    assert_string_equal(text, "all links of q1 were cut");
}

TEST(links_among_the_same_nodes_name_them_once)
{
    char text[256];
    ADD(.time_us = 3, .kind = HIVE_EVENT_DELAYED, .node = "q1, q2, q3", .peer = "q1, q2, q3");
    hive_story_describe(&story, &story.items[0], text, sizeof text);
    assert_string_equal(text, "links were delayed between q1, q2, q3");
}

TEST(the_verb_comes_before_long_lists_of_nodes)
{
    char text[256];
    ADD(.time_us = 3, .kind = HIVE_EVENT_LOSSY, .node = "d1, d2", .peer = "q1, q2, q3");
    ADD(.time_us = 4, .kind = HIVE_EVENT_CUT, .node = "d1, d2, d3, d4, d5", .peer = "q1");
    hive_story_describe(&story, &story.items[0], text, sizeof text);
    assert_string_equal(text, "links were made lossy between d1, d2 and q1, q2, q3");
    hive_story_describe(&story, &story.items[1], text, sizeof text);
    assert_string_equal(text, "links were cut between d1, d2, d3, d4, d5 and q1");
}

TEST(a_queen_that_is_cut_off_does_not_become_a_candidate)
{
    ADD(.time_us = 3, .kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q13");
    ADD(.time_us = 5, .kind = HIVE_EVENT_CUT, .node = "q3", .peer = "q1, q2");
    ADD(.time_us = 6, .kind = HIVE_EVENT_HEALED, .node = "q1", .peer = "q2");
    ADD(.time_us = 9, .kind = HIVE_EVENT_PRE_VOTE, .node = "q3", .peer = "q1", .term = 8, .voters = 5);
    ADD(.time_us = 10, .kind = HIVE_EVENT_WOULD_VOTE, .node = "q4", .peer = "q3", .term = 8);
    ADD(.time_us = 11, .kind = HIVE_EVENT_REFUSED, .node = "q5", .peer = "q3", .term = 8,
        .reason = "its log is older");
    const struct hive_event *attempt = hive_story_election(&story, 0);
    assert_chain(attempt, "q3 was cut off from q1, q2\n"
                          "q3 starts a pre-vote for term 8: no heartbeat from its leader q1\n"
                          "q4 would vote for q3 in term 8\n"
                          "q5 refuses q3: its log is older\n");
    char text[256];
    hive_story_conclude(&story, attempt, text, sizeof text);
    assert_string_equal(text, "q3 would get 2 of 3 needed votes: it does not become a candidate");
}

TEST(a_repeated_attempt_has_the_cause_of_the_first_one)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 6, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    ADD(.time_us = 7, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 7, .reason = "lost the pre-vote");
    ADD(.time_us = 9, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .term = 8, .reason = "election timeout");
    assert_chain(&story.items[3], "q1 was killed\n"
                                  "q2 starts a pre-vote for term 8: no heartbeat from its leader q1\n"
                                  "q2 starts a pre-vote for term 8: election timeout\n");
}

TEST(an_attempt_that_had_failed_before_is_no_cause)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2");
    ADD(.time_us = 6, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    ADD(.time_us = 7, .kind = HIVE_EVENT_HEALED);
    ADD(.time_us = 8, .kind = HIVE_EVENT_FOLLOWS, .node = "q2", .peer = "q1", .term = 7);
    ADD(.time_us = 90, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 91, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    ADD(.time_us = 92, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 8);
    assert_chain(&story.items[6], "q1 was killed\n"
                                  "q2 starts a pre-vote for term 8: no heartbeat from its leader q1\n"
                                  "q2 is a candidate in term 8, and votes for itself\n");
}

TEST(a_queen_that_returns_makes_an_election_possible)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 6, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    ADD(.time_us = 4000, .kind = HIVE_EVENT_RUN, .node = "q3");
    ADD(.time_us = 4001, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 8);
    assert_chain(&story.items[3], "q1 was killed\n"
                                  "q2 starts a pre-vote for term 8: no heartbeat from its leader q1\n"
                                  "q3 was started\n"
                                  "q2 is a candidate in term 8, and votes for itself\n");
}

TEST(a_leader_that_was_removed_hands_over)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 8, .reason = "leadership transfer");
    assert_chain(&story.items[0], "q2 is a candidate in term 8, and votes for itself: "
                                  "the leadership is handed over by a removed or wiped queen\n");
}

TEST(a_pre_vote_after_which_the_queen_followed_again_is_no_cause)
{
    ADD(.time_us = 1, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8, .voters = 3);
    ADD(.time_us = 2, .kind = HIVE_EVENT_HEALED);
    ADD(.time_us = 3, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 7,
        .reason = "following the leader of this term");
    ADD(.time_us = 5, .kind = HIVE_EVENT_CANDIDATE, .node = "q2", .term = 8, .reason = "leadership transfer");
    const struct hive_event *chain[HIVE_STORY_EVENTS];
    assert_int_equal(hive_story_why(&story, &story.items[3], chain, HIVE_STORY_EVENTS), 1);
}

TEST(a_leader_does_not_lose_its_majority_because_it_was_elected)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_CANDIDATE, .node = "q1", .term = 1);
    ADD(.time_us = 6, .kind = HIVE_EVENT_LEADER, .node = "q1", .term = 1);
    ADD(.time_us = 7, .kind = HIVE_EVENT_KILLED, .node = "q2");
    ADD(.time_us = 8, .kind = HIVE_EVENT_FOLLOWER, .node = "q1", .term = 1,
        .reason = "lost contact with the majority");
    assert_chain(&story.items[3], "q2 was killed\n"
                                  "q1 lost the majority and stepped down\n");
}

TEST(a_leader_that_steps_down_says_why)
{
    char text[256];
    ADD(.time_us = 5, .kind = HIVE_EVENT_LEADER, .node = "q1", .term = 1);
    ADD(.time_us = 6, .kind = HIVE_EVENT_FOLLOWER, .node = "q1", .term = 1, .reason = "disk stalled");
    ADD(.time_us = 7, .kind = HIVE_EVENT_LEADER, .node = "q2", .term = 2);
    ADD(.time_us = 8, .kind = HIVE_EVENT_FOLLOWER, .node = "q2", .term = 3);
    hive_story_describe(&story, &story.items[1], text, sizeof text);
    assert_string_equal(text, "q1 stepped down in term 1: disk stalled");
    hive_story_describe(&story, &story.items[3], text, sizeof text);
    assert_string_equal(text, "q2 stepped down in term 3");
}

TEST(a_fault_that_is_over_is_no_cause)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_PAUSED, .node = "q1");
    ADD(.time_us = 6, .kind = HIVE_EVENT_RESUMED, .node = "q1");
    ADD(.time_us = 9, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    assert_chain(&story.items[2], "q2 starts a pre-vote for term 8: no heartbeat from its leader q1\n");
}

TEST(a_restart_does_not_undo_the_loss_of_a_leader)
{
    ADD(.time_us = 4, .kind = HIVE_EVENT_FOLLOWS, .node = "q2", .peer = "q1", .term = 7);
    ADD(.time_us = 5, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 6, .kind = HIVE_EVENT_RUN, .node = "q1");
    ADD(.time_us = 9, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 8);
    ADD(.time_us = 20, .kind = HIVE_EVENT_FOLLOWS, .node = "q2", .peer = "q1", .term = 8); /* elected again */
    ADD(.time_us = 90, .kind = HIVE_EVENT_PRE_VOTE, .node = "q2", .peer = "q1", .term = 9);
    assert_chain(&story.items[3], "q1 was killed\n"
                                  "q2 starts a pre-vote for term 8: no heartbeat from its leader q1\n");
    assert_chain(&story.items[5], "q2 starts a pre-vote for term 9: no heartbeat from its leader q1\n");
}

TEST(a_replaced_entry_is_traced_to_the_new_leader)
{
    ADD(.time_us = 5, .kind = HIVE_EVENT_LEADER, .node = "q2", .term = 13);
    ADD(.time_us = 9, .kind = HIVE_EVENT_FOLLOWS, .node = "q1", .peer = "q2", .term = 13);
    ADD(.time_us = 10, .kind = HIVE_EVENT_DROPPED, .node = "q1", .from = 56, .to = 56, .term = 12);
    assert_chain(&story.items[2], "q2 became leader of term 13\n"
                                  "q1 follows q2 in term 13\n"
                                  "q1 drops entry 56 of term 12, never committed\n");
}

TEST(events_are_added_once_and_the_oldest_are_dropped)
{
    struct hive_event event = {.time_us = 100, .number = 1, .node = "q1"};
    assert_non_null(hive_story_add(&story, &event));
    assert_null(hive_story_add(&story, &event));
    for (int i = 1; i <= HIVE_STORY_EVENTS; i++)
        ADD(.time_us = 100 + i, .number = (uint64_t)i + 1, .node = "q1");
    assert_int_equal(story.count, HIVE_STORY_EVENTS);
    assert_int_equal(story.items[0].time_us, 101);
    assert_null(hive_story_add(&story, &event));
}

TEST(a_full_story_keeps_a_fault_as_long_as_it_has_events_from_the_time_of_that_fault)
{
    ADD(.time_us = 1, .kind = HIVE_EVENT_KILLED, .node = "q1");
    ADD(.time_us = 2, .kind = HIVE_EVENT_PAUSED, .node = "q2");
    ADD(.time_us = 3, .kind = HIVE_EVENT_CUT, .node = "q3", .peer = "q4");
    for (int i = 0; i < 2 * HIVE_STORY_EVENTS; i++)
        ADD(.time_us = 100 + i, .kind = HIVE_EVENT_MISMATCH, .node = "q4");
    assert_int_equal(story.items[0].kind, HIVE_EVENT_KILLED);
    assert_int_equal(story.items[1].kind, HIVE_EVENT_PAUSED);
    assert_int_equal(story.items[2].kind, HIVE_EVENT_CUT);
    assert_int_equal(story.items[3].time_us, 100 + HIVE_STORY_EVENTS + 3);
    assert_null(hive_story_add(&story, &(struct hive_event){.time_us = 50, .node = "q4"}));
    ADD(.time_us = 5000, .kind = HIVE_EVENT_RUN, .node = "q1");
    ADD(.time_us = 5001, .kind = HIVE_EVENT_HEALED);
    ADD(.time_us = 5002, .kind = HIVE_EVENT_MISMATCH, .node = "q4");
    assert_int_equal(story.items[0].kind, HIVE_EVENT_KILLED);
    for (int i = 0; i < HIVE_STORY_EVENTS; i++)
        ADD(.time_us = 6000 + i, .kind = HIVE_EVENT_MISMATCH, .node = "q4");
    assert_int_equal(story.items[0].kind, HIVE_EVENT_PAUSED);
    assert_int_equal(story.items[1].kind, HIVE_EVENT_MISMATCH);
}

TEST(faults_that_last_do_not_fill_a_story)
{
    for (int i = 0; i < HIVE_STORY_EVENTS; i++) {
        struct hive_event event = {.time_us = i, .kind = HIVE_EVENT_KILLED};
        snprintf(event.node, sizeof event.node, "d%d", i);
        add(&event);
    }
    for (int i = 0; i < HIVE_STORY_EVENTS; i++)
        ADD(.time_us = 5000 + i, .kind = HIVE_EVENT_MISMATCH, .node = "q4");
    assert_int_equal(story.items[HIVE_STORY_EVENTS / 4].kind, HIVE_EVENT_MISMATCH);
}

TEST(events_of_newer_versions_are_left_out)
{
    static const char json[] =
        "{\"address\":\"127.0.0.1:8080\",\"clock\":\"c\",\"now_us\":9,\"events\":["
        "{\"number\":1,\"time_us\":5,\"event\":\"invented\"},"
        "{\"number\":2,\"time_us\":6,\"event\":\"voted\",\"peer\":\"127.0.0.1:8081\",\"term\":4}]}";
    struct hive_event_list list;
    assert_int_equal(hive_event_list_parse(json, strlen(json), &list, NULL), 0);
    assert_int_equal(list.count, 1);
    assert_int_equal(list.items[0].kind, HIVE_EVENT_VOTED);
    assert_string_equal(list.items[0].node, "127.0.0.1:8080");
    hive_event_list_finish(&list);
    assert_int_not_equal(hive_event_list_parse("{\"now_us\":9}", 12, &list, NULL), 0);
    hive_event_list_finish(&list);
}

TEST(a_leader_whose_own_events_are_lost_is_known_from_its_followers)
{
    ADD(.time_us = 10, .kind = HIVE_EVENT_PRE_VOTE, .node = "q3", .term = 2, .voters = 3,
        .reason = "election timeout");
    ADD(.time_us = 20, .kind = HIVE_EVENT_VOTED, .node = "q1", .peer = "q2", .term = 2);
    ADD(.time_us = 30, .kind = HIVE_EVENT_FOLLOWS, .node = "q1", .peer = "q2", .term = 2);
    ADD(.time_us = 31, .kind = HIVE_EVENT_FOLLOWS, .node = "q3", .peer = "q2", .term = 2);
    assert_null(hive_story_add_lost_leader(&story, false)); /* it may still report its events */
    assert_non_null(hive_story_add_lost_leader(&story, true));
    assert_null(hive_story_add_lost_leader(&story, true));
    assert_int_equal(story.count, 5);
    assert_false(hive_story_is_open(&story, 0));
    assert_chain(hive_story_election(&story, 2), "q1 votes for q2 in term 2\nq2 became leader of term 2\n");
    ADD(.time_us = 40, .kind = HIVE_EVENT_KILLED, .node = "q3");
    assert_false(hive_story_is_open(&story, 0));
    ADD(.time_us = 41, .kind = HIVE_EVENT_KILLED, .node = "q2");
    assert_true(hive_story_is_open(&story, 0));
    assert_false(hive_story_is_open(&story, 42));
    ADD(.time_us = 50, .kind = HIVE_EVENT_LEADER, .node = "q1", .term = 3);
    assert_false(hive_story_is_open(&story, 0));
    ADD(.time_us = 60, .kind = HIVE_EVENT_CUT, .node = "q1", .peer = "q2, q3");
    assert_true(hive_story_is_open(&story, 0));
}

TEST(a_vote_that_follows_the_first_heartbeat_shows_the_election_too)
{
    char text[256];
    ADD(.time_us = 10, .kind = HIVE_EVENT_FOLLOWS, .node = "q3", .peer = "q2", .term = 1);
    ADD(.time_us = 20, .kind = HIVE_EVENT_VOTED, .node = "q3", .peer = "q2", .term = 1);
    hive_story_describe(&story, hive_story_add_lost_leader(&story, true), text, sizeof text);
    assert_string_equal(text, "q2 became leader of term 1");
}

TEST(former_members_have_no_address_and_are_called_removed)
{
    char text[256];
    ADD(.time_us = 10, .kind = HIVE_EVENT_FOLLOWS, .node = "q1", .term = 2);
    hive_story_add_lost_leader(&story, true);
    hive_story_describe(&story, &story.items[0], text, sizeof text);
    assert_string_equal(
        text, "a removed or wiped queen already leads term 2; no queen that answers remembers the election");
    hive_story_describe(&story, &story.items[1], text, sizeof text);
    assert_string_equal(text, "q1 follows a removed or wiped queen in term 2");
}
