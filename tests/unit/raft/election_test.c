/* Elections: votes are durable first (rule 4), one per term and voter (rule 5); pre-votes, check-quorum and
 * stalled disks (rule 14). */
#include "unit/raft/fixture.h"

/* ---- rule 4: term and vote are durable before any message that depends on them ---- */

TEST(rule_04_a_vote_is_durable_before_the_reply)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    request_vote(2, 5, 0, 0, false);
    assert_int_equal(raft_voted_for(node(1)->raft), 2);
    assert_false(is_sent(RAFT_REQUEST_VOTE_REPLY, 2));
    complete(1);
    assert_int_equal(node(1)->disk.term, 5);
    assert_int_equal(node(1)->disk.voted_for, 2);
    assert_true(take_vote(2));
}

TEST(rule_04_a_new_term_is_durable_before_any_reply_with_it)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1", 1);
    hold_disk(1);
    request_vote(2, 5, 1, 1, false); /* refused, as the log is older */
    append(3, 6, 0, 0, "", 0);
    append(3, 6, 7, 6, "", 0); /* refused, as entries are missing */
    assert_false(is_sent(RAFT_REQUEST_VOTE_REPLY, 2));
    raft_network_complete(network, 1, 1); /* term 5 */
    assert_false(take_vote(2));
    assert_false(is_sent(RAFT_APPEND_ENTRIES_REPLY, 3));
    raft_network_complete(network, 1, 2); /* term 6 */
    assert_true(take_append_reply(3).success);
    assert_false(take_append_reply(3).success);
}

TEST(rule_04_a_candidate_counts_its_own_vote_once_it_is_durable)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    time_out(1);
    drop_all();
    reply_vote(2, 1, true, true);
    assert_int_equal(term_of(1), 1);
    assert_false(is_sent(RAFT_REQUEST_VOTE, 2));
    reply_vote(2, 1, true, false);
    assert_int_equal(role_of(1), RAFT_CANDIDATE);
    complete(1);
    assert_int_equal(node(1)->disk.voted_for, 1);
    assert_int_equal(role_of(1), RAFT_LEADER);
}

TEST(rule_04_stepping_down_within_a_term_keeps_the_vote)
{
    NETWORK(.nodes = 3);
    start(1);
    time_out(1);
    reply_vote(2, 1, true, true);
    settle();
    append(2, 1, 0, 0, "", 0); /* node 2 has won */
    assert_int_equal(role_of(1), RAFT_FOLLOWER);
    request_vote(3, 1, 9, 1, false);
    settle();
    assert_false(take_vote(3));
}

/* ---- rule 5: one vote per term and voter ---- */

TEST(rule_05_one_candidate_gets_the_vote_of_a_term_also_after_a_restart)
{
    static const struct {
        raft_id candidate;
        raft_term term;
        bool granted;
    } requests[] = {{2, 5, true}, {2, 5, true},  {3, 5, false}, {2, 5, true},
                    {3, 6, true}, {2, 6, false}, {2, 5, false}};
    for (int restarts = 0; restarts < 2; restarts++) {
        NETWORK(.nodes = 3);
        start(1);
        for (size_t i = 0; i < COUNT(requests); i++) {
            request_vote(requests[i].candidate, requests[i].term, 0, 0, false);
            settle();
            if (take_vote(requests[i].candidate) != requests[i].granted)
                fail_msg("request %zu", i);
            if (restarts)
                restart(1);
        }
    }
}

TEST(rule_05_a_candidate_counts_each_voter_once)
{
    NETWORK(.nodes = 5);
    start(1);
    time_out(1);
    for (int i = 0; i < 5; i++)
        reply_vote(2, 1, true, true);
    assert_int_equal(term_of(1), 0);
    reply_vote(3, 1, true, true);
    settle();
    assert_int_equal(term_of(1), 1);
    for (int i = 0; i < 5; i++)
        reply_vote(2, 1, true, false);
    reply_vote(4, 1, false, false);
    reply_vote(4, 1, true, false);
    assert_int_equal(role_of(1), RAFT_CANDIDATE);
    reply_vote(3, 1, true, false);
    assert_int_equal(role_of(1), RAFT_LEADER);
}

TEST(rule_05_votes_of_an_older_election_do_not_count)
{
    NETWORK(.nodes = 3);
    start(1);
    for (raft_term term = 1; term <= 2; term++) {
        time_out(1);
        reply_vote(2, term, true, true);
        settle();
        assert_int_equal(term_of(1), term);
    }
    reply_vote(2, 1, true, false);
    reply_vote(2, 3, true, true); /* a pre-vote is no vote */
    reply_vote(2, 2, true, true);
    assert_int_equal(role_of(1), RAFT_CANDIDATE);
    reply_vote(2, 2, true, false);
    assert_int_equal(role_of(1), RAFT_LEADER);
}

TEST(rule_05_a_candidate_with_an_older_log_gets_no_vote)
{
    static const struct {
        raft_index last;
        raft_term term;
        bool granted;
    } logs[] = {{3, 2, true}, {4, 2, true}, {2, 2, false}, {1, 3, true}, {9, 1, false}, {0, 0, false}};
    for (size_t i = 0; i < COUNT(logs); i++)
        for (int pre_vote = 0; pre_vote < 2; pre_vote++) {
            NETWORK(.nodes = 3);
            start_with(1, "1 2 2", 2);
            request_vote(2, 4, logs[i].last, logs[i].term, pre_vote);
            settle();
            if (take_vote(2) != logs[i].granted)
                fail_msg("log %zu, pre-vote %d", i, pre_vote);
        }
}

/* ---- rule 14: elections end, and are rare ---- */

TEST(rule_14_the_reply_to_a_pre_vote_of_a_lower_term_has_the_higher_one)
{
    NETWORK(.nodes = 3);
    start_with(1, "", 5);
    request_vote(2, 4, 0, 0, true);
    struct raft_message reply = take(RAFT_REQUEST_VOTE_REPLY, 2);
    assert_false(reply.request_vote_reply.vote_granted);
    assert_int_equal(reply.term, 5);
    time_out(1);
    reply_vote(2, 9, false, true); /* the candidate catches up */
    assert_int_equal(term_of(1), 9);
    assert_int_equal(role_of(1), RAFT_FOLLOWER);
}

TEST(rule_14_a_pre_vote_changes_no_term)
{
    NETWORK(.nodes = 3);
    start(1);
    for (int i = 0; i < 20; i++)
        time_out(1);
    request_vote(2, 7, 0, 0, true);
    assert_int_equal(term_of(1), 0);
    assert_int_equal(node(1)->disk.write_count, 0);
    struct raft_message reply = take(RAFT_REQUEST_VOTE_REPLY, 2);
    assert_true(reply.request_vote_reply.vote_granted);
    assert_int_equal(reply.term, 7);
}

TEST(rule_14_a_follower_with_a_leader_supports_no_other_candidate)
{
    NETWORK(.nodes = 3);
    start(1);
    append(2, 1, 0, 0, "", 0);
    settle();
    node(1)->clock_ms += RAFT_NETWORK_ELECTION_MIN_MS - 1;
    for (int pre_vote = 0; pre_vote < 2; pre_vote++) {
        request_vote(3, 2, 9, 9, pre_vote);
        assert_false(take_vote(3));
    }
    assert_int_equal(term_of(1), 1);
    node(1)->clock_ms += 1;
    request_vote(3, 2, 9, 9, true);
    assert_true(take_vote(3));
}

TEST(rule_14_a_leader_with_a_quorum_ignores_candidates)
{
    NETWORK(.nodes = 3);
    start(1);
    raft_term term = lead();
    for (int pre_vote = 0; pre_vote < 2; pre_vote++) {
        request_vote(3, term + 5, 99, term + 4, pre_vote);
        assert_false(take_vote(3));
        assert_int_equal(role_of(1), RAFT_LEADER);
        assert_int_equal(term_of(1), term);
    }
}

/* A cluster that has elected a leader. Messages take a millisecond, and timeouts depend on the seed. */
static void begin_timed(size_t nodes, uint64_t seed, int64_t disk_stall_ms)
{
    NETWORK(.nodes = nodes, .seed = seed, .disk_stall_ms = disk_stall_ms);
    raft_network_start_all(network);
    run(3000);
    assert_int_not_equal(leader(), 0);
}

TEST(clusters_of_one_to_seven_elect_one_leader)
{
    for (size_t nodes = 1; nodes <= 7; nodes++) {
        begin_timed(nodes, nodes, 0);
        for (raft_id id = 1; id <= nodes; id++) {
            assert_int_equal(leader_of(id), leader());
            assert_int_equal(role_of(id), id == leader() ? RAFT_LEADER : RAFT_FOLLOWER);
        }
    }
}

TEST(rule_14_a_leader_that_reaches_two_of_five_steps_down)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        begin_timed(5, seed, 0);
        raft_id old = leader(), other = old % 5 + 1;
        isolate(old);
        isolate(other);
        raft_network_cut(network, old, other, false);
        run(RAFT_NETWORK_ELECTION_MAX_MS - 2 * RAFT_NETWORK_HEARTBEAT_MS);
        assert_int_equal(role_of(old), RAFT_LEADER);
        run(4 * RAFT_NETWORK_HEARTBEAT_MS);
        assert_int_not_equal(role_of(old), RAFT_LEADER);
        run(2000);
        assert_true(leader() != 0 && leader() != old && leader() != other);
    }
}

TEST(rule_14_a_server_with_a_higher_term_finds_its_way_back)
{
    NETWORK(.nodes = 3, .seed = 3);
    raft_network_write_disk(network, 3, "", 40, 3);
    start(1);
    start(2);
    run(2000);
    start(3);
    run(2000);
    assert_true(term_of(leader()) > 40);
    for (raft_id id = 1; id <= 3; id++)
        assert_int_equal(leader_of(id), leader());
}

/* ---- slow and stalled disks ---- */

TEST(rule_14_a_leader_whose_disk_has_stalled_steps_down)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        begin_timed(3, seed, 400);
        raft_id old = leader();
        hold_disk(old);
        run(1000);
        assert_int_equal(leader(), old); /* nothing was written, so nothing has stalled */
        propose(old);
        run(300);
        assert_int_equal(role_of(old), RAFT_LEADER);
        run(200);
        assert_int_not_equal(role_of(old), RAFT_LEADER);
        run(5000);
        assert_true(leader() != 0 && leader() != old);
        isolate(old); /* without a disk it is no candidate */
        run(3000);
        assert_int_equal(role_of(old), RAFT_FOLLOWER);
        release_disk(old);
        heal();
        run(2000);
        assert_int_equal(durable_of(old), last_of(leader()));
    }
}

TEST(a_slow_disk_has_not_stalled)
{
    begin_timed(3, 6, 400);
    raft_id slow = leader();
    hold_disk(slow);
    for (int i = 0; i < 20; i++) {
        propose(slow);
        propose(slow);
        run(300);
        raft_network_complete(network, slow,
                              node(slow)->disk.writes[0].number); /* others are still waiting */
    }
    assert_int_equal(leader(), slow);
}

TEST(rule_14_a_sync_that_completes_no_write_shows_that_the_disk_works)
{
    for (int sync_ms = 100; sync_ms < 1500; sync_ms += 100) {
        begin_timed(3, (uint64_t)sync_ms, 1500);
        raft_id slow = leader();
        run(100);
        hold_disk(slow);
        propose(slow);
        run(sync_ms);
        struct raft_event synced = {.type = RAFT_EVENT_DURABLE, .write = node(slow)->disk.durable_write};
        raft_network_step(network, slow, synced);
        run(1450);
        assert_int_equal(role_of(slow), RAFT_LEADER);
        assert_true(durable_of(slow) < last_of(slow));
        run(150);
        assert_int_not_equal(role_of(slow), RAFT_LEADER);
    }
}

/* A disk should be faster than the election timeout. If it is not, this must only delay the election. */
TEST(a_candidate_waits_for_its_disk_instead_of_starting_over)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    time_out(1);
    reply_vote(2, 1, true, true);
    drop_all();
    for (int i = 0; i < 100; i++)
        pass(1, 10);
    assert_int_equal(node(1)->disk.write_count, 1);
    assert_null(network->packets);
    complete(1);
    pass(1, RAFT_NETWORK_ELECTION_MIN_MS - 1); /* voters have an election timeout to reply */
    reply_vote(2, 1, true, false);
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(term_of(1), 1);
}

/* The votes then need longer than an election timeout. */
TEST(slow_disks_delay_an_election_but_do_not_prevent_it)
{
    for (raft_id first_slow = 1; first_slow <= 2; first_slow++) { /* all disks, or those of two voters */
        for (uint64_t seed = 1; seed <= 10; seed++) {
            NETWORK(.nodes = 3, .seed = seed, .disk_stall_ms = 1500);
            raft_network_start_all(network);
            for (raft_id id = first_slow; id <= 3; id++)
                hold_disk(id);
            for (int i = 0; i < 10 && !leader(); i++) {
                run(1000);
                for (raft_id id = first_slow; id <= 3; id++)
                    complete(id);
            }
            assert_int_not_equal(leader(), 0);
        }
    }
}

/* Such a candidate would depose the leader, but could not store its own vote. */
TEST(the_user_cannot_time_out_a_follower_while_its_disk_is_stalled)
{
    const struct raft_event by_user = {.type = RAFT_EVENT_TIME_OUT};
    begin_timed(3, 1, 1500);
    raft_id follower = leader() % 3 + 1;
    raft_term term = term_of(follower);
    hold_disk(follower);
    propose(leader());
    run(2000);
    raft_network_step(network, follower, by_user);
    assert_int_equal(node(follower)->status, RAFT_DISK_STALLED);
    assert_int_equal(term_of(follower), term);

    release_disk(follower);
    settle();
    raft_network_step(network, follower, by_user);
    assert_int_equal(node(follower)->status, RAFT_OK);
    assert_int_equal(term_of(follower), term + 1);
}

TEST(election_timeouts_are_drawn_anew_within_their_range)
{
    int64_t least_ms = INT64_MAX, most_ms = 0;
    NETWORK(.nodes = 3, .seed = 8);
    start(1);
    for (int i = 0; i < 2000; i++) {
        time_out(1);
        drop_all();
        int64_t drawn_ms = node(1)->deadline_ms - (network->now_ms + node(1)->clock_ms);
        least_ms = drawn_ms < least_ms ? drawn_ms : least_ms;
        most_ms = drawn_ms > most_ms ? drawn_ms : most_ms;
    }
    assert_int_equal(least_ms, RAFT_NETWORK_ELECTION_MIN_MS);
    assert_int_equal(most_ms, RAFT_NETWORK_ELECTION_MAX_MS);
}

/* ---- slow motion ---- */

static void set_timing(const struct raft_timing *timing)
{
    for (raft_id id = 1; id <= 5; id++)
        raft_network_step(network, id, (struct raft_event){.type = RAFT_EVENT_TIMING, .timing = timing});
}

TEST(new_timeouts_cause_no_election)
{
    static const struct raft_timing normal = {150, 300, 50, false}, slow = {3000, 6000, 1000, false};
    begin_cluster(5, 5);
    for (int i = 0; i < 5; i++) {
        set_timing(&slow);
        run(5000);
        set_timing(&normal);
        run(2000);
    }
    assert_int_equal(term_of(leader()), 1);
}

TEST(timeouts_are_equal_until_the_next_election)
{
    static const struct raft_timing tied = {1500, 3000, 500, true};
    NETWORK(.nodes = 5, .seed = 1);
    raft_network_start_all(network);
    set_timing(&tied);
    for (raft_id id = 2; id <= 5; id++)
        assert_int_equal(raft_deadline_ms(node(id)->raft), raft_deadline_ms(node(1)->raft));
    time_out(1);
    settle();
    assert_int_equal(term_of(1), 1); /* without a pre-vote */
    assert_int_not_equal(raft_deadline_ms(node(1)->raft), network->now_ms + 1500);
}
