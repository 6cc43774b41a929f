/* Leadership transfers (§3.10), and elections that need not wait for a timeout, as the leader's process has
 * ended. */
#include "unit/raft/fixture.h"

TEST(a_transfer_makes_the_target_leader_without_a_timeout)
{
    begin_cluster(5, 0);
    raft_term term = term_of(1);
    assert_int_equal(transfer(1, 4), RAFT_OK);
    settle();
    assert_int_equal(leader(), 4);
    assert_int_equal(term_of(4), term + 1);
    assert_int_equal(node(1)->transfers, 1);
    assert_int_equal(role_of(1), RAFT_FOLLOWER);
}

TEST(without_a_target_the_most_up_to_date_voter_is_chosen)
{
    begin_cluster(4, 3);
    assert_int_equal(change(1, ADD, 4, LEARNER), RAFT_OK);
    settle();
    raft_network_cut(network, 1, 2, true);
    propose(1);
    settle();
    assert_int_equal(transfer(1, 0), RAFT_OK);
    settle();
    assert_int_equal(leader(), 3);
}

TEST(impossible_transfers_are_refused)
{
    static const struct {
        raft_id at, to;
        enum raft_status status;
    } transfers[] = {{2, 3, RAFT_NOT_LEADER},     {1, 1, RAFT_NOT_VOTER},     {1, 4, RAFT_NOT_VOTER},
                     {1, 9, RAFT_UNKNOWN_MEMBER}, {1, 3, RAFT_NOT_CAUGHT_UP}, {1, 2, RAFT_OK},
                     {1, 2, RAFT_TRANSFERRING}};
    begin_cluster(4, 3);
    assert_int_equal(change(1, ADD, 4, LEARNER), RAFT_OK);
    settle();
    unreachable(1, 3);
    for (size_t i = 0; i < COUNT(transfers); i++)
        if (transfer(transfers[i].at, transfers[i].to) != transfers[i].status)
            fail_msg("transfer %zu", i);
    begin_cluster(1, 0);
    assert_int_equal(transfer(1, 0), RAFT_NOT_CAUGHT_UP); /* there is no other server */
}

TEST(the_target_first_gets_all_entries_and_proposals_are_refused_meanwhile)
{
    NETWORK(.nodes = 3);
    start_with(1, "1", 1);
    raft_term term = lead();
    matched(2, 2);
    raft_index last = propose(1);
    settle();
    assert_int_equal(transfer(1, 2), RAFT_OK);
    assert_int_equal(propose(1), 0);
    assert_int_equal(node(1)->status, RAFT_TRANSFERRING);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_TRANSFERRING);
    matched(2, last - 1);
    matched(3, last);
    assert_false(is_sent(RAFT_TIMEOUT_NOW, 2));
    assert_false(is_sent(RAFT_TIMEOUT_NOW, 3));
    matched(2, last);
    take(RAFT_TIMEOUT_NOW, 2);
    assert_false(is_sent(RAFT_TIMEOUT_NOW, 2)); /* it is repeated with the next heartbeat */
    pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    take(RAFT_TIMEOUT_NOW, 2);
    receive((struct raft_message){
        .type = RAFT_REQUEST_VOTE,
        .from = 2,
        .term = term + 1,
        .request_vote = {
            .last_log_index = last, .last_log_term = term, .transfer = true, .configuration_index = 1}});
    assert_true(node(1)->transfer_ended);
    assert_int_equal(node(1)->transfer_status, RAFT_OK);
    settle();
    assert_true(take_vote(2));
}

TEST(a_transfer_ends_after_an_election_timeout)
{
    NETWORK(.nodes = 3);
    start(1);
    lead();
    propose(1);
    assert_int_equal(transfer(1, 2), RAFT_OK);
    while (raft_is_transferring(node(1)->raft)) {
        matched(2, 0); /* it never gets the last entries */
        pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    }
    assert_int_equal(node(1)->transfer_status, RAFT_NOT_CAUGHT_UP);
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_not_equal(propose(1), 0);
}

TEST(after_a_transfer_has_failed_another_voter_is_chosen)
{
    NETWORK(.nodes = 4);
    start(1);
    lead();
    for (raft_id target = 2; target <= 4; target++) {
        for (raft_id id = 2; id <= 4; id++)
            matched(id, last_of(1));
        assert_int_equal(transfer(1, 0), RAFT_OK);
        assert_true(is_sent(RAFT_TIMEOUT_NOW, target));
        while (raft_is_transferring(node(1)->raft)) {
            matched(2, last_of(1));
            matched(3, last_of(1));
            pass(1, RAFT_NETWORK_HEARTBEAT_MS);
        }
    }
}

TEST(a_leader_that_loses_its_quorum_during_a_transfer_reports_that)
{
    NETWORK(.nodes = 3);
    start(1);
    lead();
    node(1)->clock_ms += RAFT_NETWORK_ELECTION_MAX_MS - 20;
    assert_int_equal(transfer(1, 2), RAFT_OK);
    pass(1, 20);
    assert_string_equal(node(1)->reason, "lost contact with the majority");
    assert_true(node(1)->transfer_ended);
    assert_int_equal(node(1)->transfer_status, RAFT_NOT_LEADER);
}

static void timeout_now(raft_id from, raft_id to, raft_term term)
{
    receive((struct raft_message){.type = RAFT_TIMEOUT_NOW, .from = from, .to = to, .term = term});
}

TEST(only_voters_start_an_election_on_request_of_the_current_leader)
{
    NETWORK(.nodes = 4, .founders = 3);
    start(1);
    start(4);
    append(2, 5, 0, 0, "1", 1);
    settle();
    drop_all();
    timeout_now(3, 1, 4); /* of an earlier leader */
    settle();
    assert_int_equal(take(RAFT_TIMEOUT_NOW_REPLY, 3).term, 5);
    timeout_now(2, 4, 5); /* to a non-voter */
    assert_int_equal(role_of(4), RAFT_FOLLOWER);
    hold_disk(1);
    timeout_now(2, 1, 5);
    assert_int_equal(role_of(1), RAFT_CANDIDATE);
    assert_int_equal(term_of(1), 6);
    assert_false(is_sent(RAFT_REQUEST_VOTE, 2)); /* the own vote is not durable */
    assert_false(is_sent(RAFT_TIMEOUT_NOW_REPLY, 2));
    complete(1);
    struct raft_message request = take(RAFT_REQUEST_VOTE, 3);
    assert_true(request.request_vote.transfer);
    assert_false(request.request_vote.pre_vote);
    assert_int_equal(take(RAFT_TIMEOUT_NOW_REPLY, 2).term, 6);
    /* Later elections are not part of the transfer. */
    release_disk(1);
    drop_all();
    time_out(1);
    assert_false(take(RAFT_REQUEST_VOTE, 3).request_vote.transfer);
    reply_vote(3, 7, true, true);
    settle();
    assert_false(take(RAFT_REQUEST_VOTE, 3).request_vote.transfer);
}

/* ---- the end of the leader's process ---- */

TEST(followers_replace_a_leader_whose_process_has_ended_without_waiting)
{
    for (size_t nodes = 3; nodes <= 7; nodes += 2)
        for (uint64_t seed = 1; seed <= 20; seed++) {
            NETWORK(.nodes = nodes, .seed = seed);
            raft_network_start_all(network);
            run(2000);
            raft_id old = leader();
            crash(old);
            int64_t ended_ms = network->now_ms;
            for (raft_id id = 1; id <= nodes; id++)
                if (id != old) {
                    raft_network_leader_gone(network, id, old);
                    run((int64_t)(seed % 3)); /* some notice it later */
                }
            while (!leader() && network->now_ms < ended_ms + 10000)
                run(1);
            if (network->now_ms - ended_ms > 60)
                raft_network_fail(network, "it took %d ms", (int)(network->now_ms - ended_ms));
        }
}

/* They take turns of 4 ms, and the ended leader has none. */
TEST(the_first_follower_replaces_an_ended_leader_at_once)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        NETWORK(.nodes = 5, .seed = seed);
        raft_network_start_all(network);
        run(2000);
        raft_id old = leader(), first = old == 1 ? 2 : 1;
        crash(old);
        for (raft_id id = 1; id <= 5; id++)
            if (id != old)
                raft_network_leader_gone(network, id, old);
        run(4);
        assert_int_not_equal(role_of(first), RAFT_FOLLOWER);
    }
}

TEST(followers_that_wrongly_report_the_leaders_end_do_not_depose_it)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        NETWORK(.nodes = 5, .seed = seed);
        raft_network_start_all(network);
        run(2000);
        raft_id old = leader();
        raft_term term = term_of(old);
        for (int i = 0; i < 20; i++) {
            raft_network_leader_gone(network, old % 5 + 1, old);
            raft_network_leader_gone(network, (old + 1) % 5 + 1, old);
            run(100);
        }
        assert_int_equal(leader(), old);
        assert_int_equal(term_of(old), term);
    }
}

TEST(only_the_end_of_the_current_leader_matters)
{
    begin_cluster(3, 0);
    int64_t deadline_ms = node(3)->deadline_ms;
    raft_network_leader_gone(network, 3, 2);
    assert_int_equal(leader_of(3), 1);
    assert_int_equal(node(3)->deadline_ms, deadline_ms);
    raft_network_leader_gone(network, 1, 1);
    assert_int_equal(role_of(1), RAFT_LEADER);
    raft_network_leader_gone(network, 3, 1);
    assert_int_equal(leader_of(3), 0);
    assert_true(node(3)->deadline_ms < network->now_ms + node(3)->clock_ms + 16);
    raft_network_tick(network, 1);
    beat(1, 1); /* it was a mistake */
    assert_int_equal(leader_of(3), 1);
    assert_true(node(3)->deadline_ms >= network->now_ms + node(3)->clock_ms + RAFT_NETWORK_ELECTION_MIN_MS);
}

TEST(a_leader_that_is_cut_off_does_not_report_the_end_of_an_earlier_one)
{
    begin_cluster(3, 0);
    crash(1);
    raft_network_leader_gone(network, 2, 1);
    raft_network_leader_gone(network, 3, 1);
    while (!leader())
        run(1);
    raft_id cut_off = leader();
    isolate(cut_off);
    while (role_of(cut_off) != RAFT_CANDIDATE)
        run(1);
    assert_string_equal(node(cut_off)->reason, "election timeout");
}
