/* Linearizable reads without a write to the log. A new leader first commits an entry of its own term (rule
 * 7), and each read needs a round of messages that began after it (rule 8), unless a lease is valid
 * (§6.4.1). */
#include "unit/raft/fixture.h"

/* Node 1 leads and has committed its no-op. */
static void lead_and_commit(void)
{
    start_with(1, "1", 1);
    lead();
    for (raft_id id = 2; id <= network->node_count / 2 + 1; id++)
        matched(id, 2);
    assert_int_equal(commit_of(1), 2);
    drop_all();
}

/* The round of the last message to node 2. */
static uint64_t round_sent(void)
{
    uint64_t round = 0;
    for (struct raft_packet *packet = network->packets; packet; packet = packet->next)
        if (packet->message.type == RAFT_APPEND_ENTRIES && packet->message.to == 2)
            round = packet->message.append_entries.round;
    return round;
}

/* Sends heartbeats and returns their round. */
static uint64_t begin_round(void)
{
    drop_all();
    pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    return round_sent();
}

TEST(rule_07_a_new_leader_appends_a_no_op)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1 3", 3);
    lead();
    assert_log(1, "1 1 3 4");
    assert_int_equal(raft_entry_at(node(1)->raft, 4)->type, RAFT_ENTRY_NOOP);
}

TEST(rule_07_no_read_before_an_entry_of_the_own_term_is_committed)
{
    for (int lease = 0; lease < 2; lease++) {
        NETWORK(.nodes = 3, .read_lease = lease);
        start_with(1, "1 1 3", 3);
        lead();
        request_read(1, 7);
        for (uint64_t round = 0; round < 5; round++) {
            confirm(2, round);
            confirm(3, round);
            pass(1, RAFT_NETWORK_HEARTBEAT_MS);
        }
        matched(2, 3); /* all that an earlier leader may have committed */
        assert_int_equal(node(1)->read_count, 0);
        drop_all();
        matched(2, 4);
        confirm(3, round_sent());
        assert_int_equal(node(1)->read_count, 1);
        assert_int_equal(node(1)->reads[0].context, 7);
        assert_int_equal(node(1)->reads[0].status, RAFT_OK);
        assert_int_equal(node(1)->reads[0].index, 4);
    }
}

TEST(rule_08_earlier_acknowledgements_confirm_nothing)
{
    NETWORK(.nodes = 3);
    lead_and_commit();
    uint64_t earlier = begin_round();
    request_read(1, 1);
    uint64_t round = round_sent();
    assert_true(round > earlier);
    confirm(2, earlier);
    confirm(3, earlier);
    confirm(2, round + 1); /* was never sent */
    confirm(3, UINT64_MAX);
    assert_int_equal(node(1)->read_count, 0);
    confirm(3, round);
    assert_int_equal(node(1)->read_count, 1);
}

TEST(rule_08_replies_to_a_leader_of_an_older_term_confirm_nothing)
{
    NETWORK(.nodes = 3);
    start_with(1, "1", 3);
    struct raft_message late = {.type = RAFT_APPEND_ENTRIES, .from = 2, .to = 1, .term = 2};
    late.append_entries.round = 7;
    receive(late);
    struct raft_message reply = take(RAFT_APPEND_ENTRIES_REPLY, 2);
    assert_int_equal(reply.term, 3); /* node 2 may lead again, in this term */
    assert_int_equal(reply.append_entries_reply.round, 0);
}

TEST(rule_08_reads_that_arrive_during_a_round_share_the_next_one)
{
    NETWORK(.nodes = 3);
    lead_and_commit();
    for (uint64_t context = 1; context <= 3; context++)
        request_read(1, context);
    uint64_t first = round_sent();
    confirm(2, first);
    assert_int_equal(node(1)->read_count, 1);
    assert_int_equal(node(1)->reads[0].context, 1);
    uint64_t second = round_sent();
    assert_true(second > first);
    confirm(3, first);
    assert_int_equal(node(1)->read_count, 1);
    confirm(3, second);
    assert_int_equal(node(1)->read_count, 3);
}

TEST(a_round_needs_a_quorum)
{
    NETWORK(.nodes = 5);
    lead_and_commit();
    request_read(1, 1);
    uint64_t round = round_sent();
    confirm(4, round);
    confirm(4, round);
    assert_int_equal(node(1)->read_count, 0);
    /* A refusal of entries confirms the leader, too. */
    reply_append(5, term_of(1), (struct raft_append_entries_reply){.conflict_index = 1, .round = round});
    assert_int_equal(node(1)->read_count, 1);
}

TEST(clusters_of_one_answer_at_once_and_followers_refuse)
{
    begin_cluster(1, 0);
    request_read(1, 5);
    assert_int_equal(node(1)->reads[0].status, RAFT_OK);
    begin_cluster(3, 0);
    request_read(2, 5);
    assert_int_equal(node(2)->reads[0].context, 5);
    assert_int_equal(node(2)->reads[0].status, RAFT_NOT_LEADER);
}

TEST(a_deposed_leader_refuses_pending_reads)
{
    begin_cluster(3, 0);
    isolate(1);
    request_read(1, 1);
    request_read(1, 2);
    settle();
    forget_leader();
    elect(2);
    propose(2);
    settle();
    assert_int_equal(node(1)->read_count, 0);
    heal();
    beat(2, 1);
    assert_int_equal(node(1)->read_count, 2);
    assert_int_equal(node(1)->reads[0].status, RAFT_NOT_LEADER);
    assert_int_equal(node(1)->reads[1].status, RAFT_NOT_LEADER);
}

TEST(a_lost_round_is_repeated_with_the_next_heartbeat)
{
    begin_cluster(3, 0);
    request_read(1, 1);
    drop_all();
    run(RAFT_NETWORK_HEARTBEAT_MS + 10);
    assert_int_equal(node(1)->read_count, 1);
    assert_int_equal(node(1)->reads[0].status, RAFT_OK);
}

/* ---- leases ---- */

enum { DRIFT_PERCENT = 10, LEASE_MS = RAFT_NETWORK_ELECTION_MIN_MS * (100 - DRIFT_PERCENT) / 100 };

static void lead_with_lease(size_t nodes)
{
    NETWORK(.nodes = nodes, .read_lease = true, .clock_drift_percent = DRIFT_PERCENT);
    lead_and_commit();
}

/* True if node 1 answers a read without any reply. */
static bool has_lease(void)
{
    size_t before = node(1)->read_count;
    request_read(1, 100 + network->steps);
    return node(1)->read_count > before && node(1)->reads[node(1)->read_count - 1].context > 100;
}

TEST(rule_08_a_lease_begins_when_its_round_was_sent)
{
    lead_with_lease(3);
    uint64_t round = begin_round();
    int64_t sent_ms = node(1)->clock_ms;
    node(1)->clock_ms += 40; /* until the reply */
    confirm(2, round);
    assert_true(has_lease());
    node(1)->clock_ms = sent_ms + LEASE_MS - 1;
    assert_true(has_lease());
    node(1)->clock_ms = sent_ms + LEASE_MS;
    assert_false(has_lease());
}

TEST(a_lease_needs_a_quorum_and_new_rounds)
{
    lead_with_lease(5);
    uint64_t round = begin_round();
    confirm(2, round);
    assert_false(has_lease());
    for (int i = 0; i < 200; i++) {
        round = begin_round();
        confirm(2, round);
        confirm(3, round);
        assert_true(has_lease());
    }
    for (int i = 0; i < 4; i++) {
        begin_round();
        confirm(2, round);
        confirm(3, round);
    }
    assert_false(has_lease());
}

/* Its clock has not moved, but there may be another leader. */
TEST(rule_08_there_is_no_lease_after_the_machine_was_suspended)
{
    lead_with_lease(3);
    uint64_t round = begin_round();
    confirm(2, round);
    assert_true(has_lease());
    raft_network_step(network, 1, (struct raft_event){.was_asleep = true});
    assert_false(has_lease());
    confirm(3, round);
    assert_false(has_lease());
    confirm(2, begin_round());
    assert_true(has_lease());
}

/* The target may start an election whenever the message reaches it, and voters do not wait then. */
TEST(rule_08_a_transfer_ends_the_leases_of_the_term)
{
    lead_with_lease(3);
    settle();
    confirm(2, begin_round());
    assert_true(has_lease());
    assert_int_equal(transfer(1, 2), RAFT_OK);
    assert_true(is_sent(RAFT_TIMEOUT_NOW, 2));
    while (raft_is_transferring(node(1)->raft)) {
        assert_false(has_lease());
        confirm(2, begin_round());
    }
    confirm(2, begin_round());
    assert_false(has_lease());
}

TEST(there_is_no_lease_while_a_transfer_waits_for_its_target)
{
    lead_with_lease(3);
    propose(1);
    settle();
    confirm(2, begin_round());
    assert_int_equal(transfer(1, 2), RAFT_OK);
    assert_false(is_sent(RAFT_TIMEOUT_NOW, 2));
    assert_false(has_lease());
    while (raft_is_transferring(node(1)->raft))
        confirm(2, begin_round());
    confirm(2, begin_round());
    assert_true(has_lease()); /* no election was requested */
}

TEST(a_restarted_server_gives_no_vote_while_a_lease_may_be_valid)
{
    for (int lease = 0; lease < 2; lease++) {
        NETWORK(.nodes = 3, .read_lease = lease);
        start(1);
        for (int pre_vote = 1; pre_vote >= 0; pre_vote--) {
            request_vote(2, 5, 9, 4, pre_vote);
            settle();
            assert_int_equal(take_vote(2), !lease);
        }
        node(1)->clock_ms += RAFT_NETWORK_ELECTION_MIN_MS;
        request_vote(2, 5, 9, 4, false);
        settle();
        assert_true(take_vote(2));
    }
}

/* The leader may not know yet that there is a higher term, and then answers reads until its lease ends. */
TEST(rule_08_a_higher_term_does_not_end_the_promise_that_a_lease_relies_on)
{
    for (int has_restarted = 0; has_restarted < 2; has_restarted++) {
        NETWORK(.nodes = 3, .read_lease = true);
        start(1);
        node(1)->clock_ms += RAFT_NETWORK_ELECTION_MIN_MS;
        append(2, 5, 0, 0, "", 0);
        reply_vote(3, 6, false, true); /* late: the request was sent before there was a leader */
        settle();
        assert_int_equal(term_of(1), 6);
        if (has_restarted)
            restart(1);
        for (int pre_vote = 1; pre_vote >= 0; pre_vote--) {
            request_vote(3, 6 + (raft_term)pre_vote, 9, 5, pre_vote);
            settle();
            assert_false(take_vote(3));
        }
        node(1)->clock_ms += RAFT_NETWORK_ELECTION_MIN_MS;
        request_vote(3, 6, 9, 5, false);
        settle();
        assert_true(take_vote(3));
    }
}

TEST(with_leases_the_end_of_the_leaders_process_does_not_speed_up_elections)
{
    NETWORK(.nodes = 3, .read_lease = true);
    raft_network_start_all(network);
    forget_leader();
    elect(1);
    beat(1, 1);
    int64_t deadline_ms = node(2)->deadline_ms;
    raft_network_leader_gone(network, 2, 1);
    assert_int_equal(leader_of(2), 1);
    assert_int_equal(node(2)->deadline_ms, deadline_ms);
}

TEST(a_leader_knows_when_its_quorum_was_last_confirmed)
{
    lead_with_lease(5);
    const struct raft *raft = node(1)->raft;
    uint64_t round = begin_round();
    int64_t sent_ms = network->now_ms + node(1)->clock_ms;
    confirm(2, round);
    assert_true(raft_quorum_contact_ms(raft) < sent_ms);
    confirm(3, round);
    assert_int_equal(raft_quorum_contact_ms(raft), sent_ms);
    uint64_t later = begin_round();
    confirm(2, later);
    confirm(3, round);
    assert_int_equal(raft_quorum_contact_ms(raft), sent_ms);
    confirm(4, later);
    assert_int_equal(raft_quorum_contact_ms(raft), sent_ms + RAFT_NETWORK_HEARTBEAT_MS);

    begin_cluster(1, 0);
    pass(1, 5000);
    assert_int_equal(raft_quorum_contact_ms(node(1)->raft), network->now_ms + node(1)->clock_ms);
    begin_cluster(3, 0);
    assert_int_equal(raft_quorum_contact_ms(node(2)->raft), -1);
}
