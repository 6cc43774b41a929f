/* Leadership transfer: clients wait, and are then redirected or served here. And the maximum age of stale
 * reads. */
#include "lib/unit.h"
#include "unit/replica/fixture.h"

static raft_term term_of(const struct test_replica *test)
{
    return raft_current_term(replica_raft(test->replica));
}

/* The candidate requests a vote, and gets it. */
static void receive_candidacy(struct test_replica *test, raft_id candidate)
{
    const struct raft *raft = replica_raft(test->replica);
    struct raft_message request = {
        .type = RAFT_REQUEST_VOTE, .from = candidate, .to = SELF, .term = term_of(test) + 1};
    request.request_vote = (struct raft_request_vote){
        .last_log_index = raft_last_index(raft),
        .last_log_term = raft_entry_at(raft, raft_last_index(raft))->term,
        .transfer = true,
    };
    test_receive(test, &request);
    assert_int_equal(raft_role(raft), RAFT_FOLLOWER);
}

static void receive_first_heartbeat(struct test_replica *test, raft_id leader)
{
    const struct raft *raft = replica_raft(test->replica);
    struct raft_message append = test_append(leader, term_of(test), raft_last_index(raft),
                                             raft_entry_at(raft, raft_last_index(raft))->term, 0, NULL, 0);
    test_receive(test, &append);
}

TEST(clients_wait_during_a_transfer_and_are_redirected_to_the_new_leader)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    test.are_peers_silent = true;
    test_forget_sent(&test);
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    const struct raft_message *now = test_find(&test, RAFT_TIMEOUT_NOW);
    assert_non_null(now);
    assert_int_equal(now->to, 3);
    raft_index last = raft_last_index(replica_raft(test.replica));
    test_put(&test, 2, 2, 10);
    test_read(&test, 6, false); /* no majority will confirm it */
    receive_candidacy(&test, 3);
    test_put(&test, 4, 1, 10); /* there is no new leader yet, so it waits */
    test_read(&test, 5, false);
    assert_int_equal(test.answer_count, 0);
    assert_int_equal(raft_last_index(replica_raft(test.replica)), last);
    receive_first_heartbeat(&test, 3);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_DONE);
    for (int tag = 1; tag <= 6; tag++)
        assert_string_equal(test_answer(&test, tag)->leader, "127.0.0.1:9003");
    for (int tag = 2; tag <= 6; tag++)
        assert_int_equal(test_answer(&test, tag)->outcome, QUEEN_NOT_LEADER);
    assert_false(replica_has_clients(test.replica));
    test_destroy(&test);
}

TEST(a_transfer_has_failed_if_another_queen_wins)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    test.are_peers_silent = true;
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    receive_candidacy(&test, 3);
    receive_first_heartbeat(&test, 2);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_REFUSED);
    test_destroy(&test);
}

TEST(after_a_failed_transfer_the_waiting_proposals_are_appended)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    replica_transfer(test.replica, test.now_ms, 0, test_done, test_client(&test, 1));
    raft_index last = raft_last_index(replica_raft(test.replica));
    test_put(&test, 2, 2, 10);
    test_advance(&test, TIMEOUT_MAX_MS - 1);
    assert_int_equal(test.answer_count, 0);
    assert_int_equal(raft_last_index(replica_raft(test.replica)), last);
    test_advance(&test, 1); /* there was no candidate */
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_REFUSED);
    assert_int_equal(test_answer(&test, 1)->refusal, RAFT_NOT_CAUGHT_UP);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_DONE);
    assert_int_equal(test_answer(&test, 3)->outcome, QUEEN_DONE);
    assert_int_equal(test_answer(&test, 2)->index, last + 1); /* in the order of the requests */
    assert_int_equal(test_answer(&test, 3)->index, last + 2);
    test_destroy(&test);
}

TEST(the_request_timeout_also_ends_the_wait_for_a_transfer)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.request_timeout_ms = 100;
    config.raft.heartbeat_ms = 140; /* nothing else is due earlier */
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 3);
    test_read(&test, 3, false);
    test_settle(&test);
    replica_transfer(test.replica, test.now_ms, 0, test_done, test_client(&test, 1));
    test_put(&test, 2, 1, 10);
    test.are_peers_silent = true;
    assert_true(replica_deadline_ms(test.replica) <= test.now_ms + 100);
    test_advance(&test, 99);
    assert_null(test_answer(&test, 2));
    test_advance(&test, 1);
    assert_int_equal(test_answer(&test, 2)->outcome,
                     QUEEN_BUSY); /* not UNKNOWN, as it was never in the log */
    test_advance(&test, TIMEOUT_MAX_MS);
    assert_int_equal(test.applied, 0);
    test_destroy(&test);
}

TEST(the_wait_for_a_new_leader_is_limited)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    test.are_peers_silent = true;
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    receive_candidacy(&test, 3);
    test_put(&test, 2, 1, 10);
    test_advance(&test, TIMEOUT_MAX_MS - 1);
    assert_null(test_answer(&test, 2));
    test_advance(&test, 1);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_UNKNOWN);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_NOT_LEADER);
    assert_string_equal(test_answer(&test, 2)->leader, "");
    test_destroy(&test);
}

/* A proposal that waits is not checked by a queen that does not lead. */
TEST(waiting_proposals_are_checked_if_this_queen_leads_again)
{
    struct test_replica test = {0};
    struct hive_buffer command = {0};
    struct replica_config config = test_config(&test);
    config.raft.format = FSM_FORMAT;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 3); /* the peers report no format, like version 0.3.0 */
    test.are_peers_silent = true;
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    receive_candidacy(&test, 3);
    fsm_command_encode(&(struct fsm_command){.type = FSM_TXN}, &command);
    replica_propose(test.replica, test.now_ms,
                    &(struct replica_proposal){.command = command.data,
                                               .bytes = command.size,
                                               .done = test_done,
                                               .context = test_client(&test, 2)},
                    1);
    test_put(&test, 3, 1, 10);
    assert_int_equal(test.answer_count, 0);
    test.are_peers_silent = false;
    while (raft_role(replica_raft(test.replica)) != RAFT_LEADER)
        test_advance(&test, 1);
    test_settle(&test);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_NOT_READY);
    assert_int_equal(test_answer(&test, 3)->outcome, QUEEN_DONE);
    hive_buffer_finish(&command);
    test_destroy(&test);
}

/* Entries that it has yet to apply can have the keys to delete, or the first answer to a repeated write. */
TEST(a_new_leader_with_a_full_disk_refuses_for_good_only_once_it_has_applied_its_log)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    test.are_peers_silent = true;
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    receive_candidacy(&test, 3);
    test_put(&test, 2, 1, 10);
    test.are_peers_silent = false;
    while (raft_role(replica_raft(test.replica)) != RAFT_LEADER)
        test_advance(&test, 1);
    test_settle(&test);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_NOT_READY);
    test_put(&test, 3, 1, 10);
    assert_int_equal(test_answer(&test, 3)->outcome, QUEEN_DISK_FULL);
    test_destroy(&test);
}

TEST(a_second_transfer_is_refused)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    test.are_peers_silent = true;
    replica_transfer(test.replica, test.now_ms, 3, test_done, test_client(&test, 1));
    replica_transfer(test.replica, test.now_ms, 2, test_done, test_client(&test, 2));
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_REFUSED);
    assert_int_equal(test_answer(&test, 2)->refusal, RAFT_TRANSFERRING);
    receive_candidacy(&test, 3);
    receive_first_heartbeat(&test, 3);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_DONE);
    test_destroy(&test);
}

TEST(a_proposal_from_before_the_transfer_is_answered_when_it_is_committed)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    test.are_peers_silent = true;
    test_put(&test, 1, 1, 10);
    raft_index index = raft_last_index(replica_raft(test.replica));
    receive_candidacy(&test, 3);
    receive_first_heartbeat(&test, 3);
    assert_int_equal(test.answer_count, 0);
    struct raft_entry noop = {.index = index + 1, .term = term_of(&test), .type = RAFT_ENTRY_NOOP};
    struct raft_message append =
        test_append(3, term_of(&test), index, term_of(&test) - 1, index + 1, &noop, 1);
    test_receive(&test, &append);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_DONE);
    test_destroy(&test);
}

static int64_t age_of(struct test_replica *test)
{
    test->answer_count = 0;
    test_read(test, 1, true);
    return test_answer(test, 1)->age_ms;
}

/* When the leader sent this, `echo_ms` was the last reading of the follower's clock that it had received. */
static void receive_with_echo(struct test_replica *test, struct raft_message *append, int64_t echo_ms)
{
    append->append_entries.echo_ms = echo_ms;
    test_receive(test, append);
}

TEST(a_follower_knows_the_maximum_age_of_its_data)
{
    struct test_replica test = {.now_ms = 1000, .are_peers_silent = true};
    test_start(&test);
    test_bootstrap(&test, 3);
    assert_int_equal(age_of(&test), -1);
    struct raft_message heartbeat = test_append(2, 1, 0, 0, 0, NULL, 0);
    test_receive(&test, &heartbeat); /* its delay is unknown */
    assert_int_equal(age_of(&test), -1);
    receive_with_echo(&test, &heartbeat, test.now_ms);
    assert_int_equal(age_of(&test), 0);
    test_advance(&test, 30);
    assert_int_equal(age_of(&test), 30);
    /* The leader has committed entries that are missing here, so the age continues to rise. */
    heartbeat = test_append(2, 1, 0, 0, 2, NULL, 0);
    receive_with_echo(&test, &heartbeat, test.now_ms);
    test_advance(&test, 10);
    assert_int_equal(age_of(&test), 40);
    heartbeat = test_append(2, 1, 0, 0, 3, NULL, 0);
    test_receive(&test, &heartbeat);
    /* Once they are applied, the age counts from that heartbeat. */
    struct raft_entry entries[] = {{.index = 1, .term = 1, .type = RAFT_ENTRY_NOOP},
                                   {.index = 2, .term = 1, .type = RAFT_ENTRY_NOOP},
                                   {.index = 3, .term = 1, .type = RAFT_ENTRY_NOOP}};
    struct raft_message append = test_append(2, 1, 0, 0, 3, entries, 2);
    receive_with_echo(&test, &append, test.now_ms);
    assert_int_equal(replica_applied(test.replica), 2);
    assert_int_equal(age_of(&test), 10);
    test_advance(&test, 10); /* there is always an entry that is not applied yet */
    assert_int_equal(age_of(&test), 20);
    append = test_append(2, 1, 2, 1, 4, entries + 2, 1);
    test_receive(&test, &append);
    assert_int_equal(age_of(&test), 10);
    append.to = SELF + 1; /* for another queen */
    append.append_entries = (struct raft_append_entries){0};
    receive_with_echo(&test, &append, test.now_ms);
    assert_int_equal(age_of(&test), 10);
    test_destroy(&test);
}

TEST(messages_of_a_deposed_leader_do_not_lower_the_age)
{
    struct test_replica test = {.now_ms = 1000, .are_peers_silent = true};
    test_start(&test);
    test_bootstrap(&test, 3);
    struct raft_message heartbeat = test_append(2, 4, 0, 0, 0, NULL, 0);
    receive_with_echo(&test, &heartbeat, test.now_ms);
    test_advance(&test, 20);
    heartbeat = test_append(3, 3, 0, 0, 0, NULL, 0);
    receive_with_echo(&test, &heartbeat, test.now_ms);
    assert_int_equal(age_of(&test), 20);
    test_destroy(&test);
}

TEST(the_age_includes_the_delay_of_the_message_and_the_age_of_the_leaders_data)
{
    struct test_replica test = {.now_ms = 1000, .are_peers_silent = true};
    test_start(&test);
    test_bootstrap(&test, 3);
    struct raft_message heartbeat = test_append(2, 1, 0, 0, 0, NULL, 0);
    test_receive(&test, &heartbeat);
    int64_t seen_ms = test.now_ms;
    test_advance(&test, 40); /* the delay of the message */
    heartbeat.append_entries.age_ms = 7;
    receive_with_echo(&test, &heartbeat, seen_ms);
    assert_int_equal(age_of(&test), 47);
    receive_with_echo(&test, &heartbeat, test.now_ms + 1); /* not a reading of this clock */
    assert_int_equal(age_of(&test), 47);
    test_destroy(&test);
}

TEST(the_age_of_a_leaders_data_is_the_time_since_a_majority_answered)
{
    struct test_replica test = {.now_ms = 1000};
    test_start_leader(&test, 3);
    test_read(&test, 9, false); /* starts a round */
    test_settle(&test);
    assert_int_equal(age_of(&test), 0);
    test.are_peers_silent = true;
    test_advance(&test, 70);
    assert_int_equal(age_of(&test), 70);
    test_destroy(&test);
}

TEST(before_its_first_commit_a_leader_does_not_know_the_age)
{
    struct test_replica test = {.now_ms = 1000};
    test_start(&test);
    test_bootstrap(&test, 3);
    test.is_disk_slow = true;
    for (int i = 0; i < 2000 && raft_role(replica_raft(test.replica)) != RAFT_LEADER; i++) {
        test_advance(&test, 1);
        if (raft_role(replica_raft(test.replica)) == RAFT_CANDIDATE) {
            replica_durable(test.replica, test.now_ms, test.write);
            test.are_peers_silent = raft_current_term(replica_raft(test.replica)) > 0;
            while (test.sent_count > 0 && raft_role(replica_raft(test.replica)) == RAFT_CANDIDATE)
                test_answer_next(&test);
        }
    }
    assert_int_equal(raft_role(replica_raft(test.replica)), RAFT_LEADER);
    assert_int_equal(raft_commit_index(replica_raft(test.replica)), 0);
    assert_int_equal(age_of(&test), -1);
    /* Nor does it if a majority answers, but lacks the entry of this term. */
    struct raft_message *entries = queen_message_copy(test_find(&test, RAFT_APPEND_ENTRIES));
    test_forget_sent(&test);
    test.are_peers_silent = true;
    test_advance(&test, 60);
    for (size_t i = 0; i < test.sent_count; i++)
        assert_int_equal(test.sent[i]->append_entries.entry_count, 0);
    while (test.sent_count > 0)
        test_answer_next(&test);
    assert_int_equal(age_of(&test), -1);
    test.sent[test.sent_count++] = entries;
    test.is_disk_slow = test.are_peers_silent = false;
    test_advance(&test, 60);
    assert_true(raft_commit_index(replica_raft(test.replica)) > 0);
    assert_true(age_of(&test) >= 0);
    test_destroy(&test);
}
