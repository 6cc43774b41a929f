/* Different versions in one cluster: a queen never acknowledges an entry that it cannot read and never skips
 * a committed one, and new commands are not used before all members know them. */
#include "lib/unit.h"
#include "unit/replica/fixture.h"

#include "raft/configuration.h"

/* A command of a type that does not exist yet. */
static const char future[] = "\1\177\0\0\0\0\0\0\0\0";

static struct raft_entry command_entry(raft_index index, raft_term term, const void *data, size_t bytes)
{
    return (struct raft_entry){
        .index = index, .term = term, .type = RAFT_ENTRY_COMMAND, .data = data, .bytes = bytes};
}

TEST(an_entry_of_an_unknown_format_is_not_acknowledged)
{
    struct test_replica test = {0};
    struct hive_buffer put = {0};
    test_start(&test);
    test_bootstrap(&test, 3);
    test_encode_put(&put, "k", 1);
    const struct raft_entry entries[] = {command_entry(1, 1, put.data, put.size),
                                         command_entry(2, 1, future, sizeof future - 1)};
    struct raft_message append = test_append(2, 1, 0, 0, 2, entries, 2);
    test_receive(&test, &append);
    test_settle(&test);
    assert_int_equal(test.reply_outcome, QUEEN_DISCARDED);
    assert_int_equal(raft_last_index(replica_raft(test.replica)), 0);
    assert_non_null(strstr(replica_problem(test.replica), "entry 2 of the log"));
    assert_non_null(strstr(replica_problem(test.replica), "Upgrade"));
    assert_false(replica_is_halted(test.replica));
    append.append_entries.entry_count = 1;
    test_receive(&test, &append);
    test_settle(&test);
    assert_int_equal(test.reply_outcome, QUEEN_DONE);
    assert_string_equal(replica_problem(test.replica), "");
    hive_buffer_finish(&put);
    test_destroy(&test);
}

/* The snapshot was taken just before, and its file is complete only now. */
TEST(a_queen_that_has_stopped_at_an_entry_finishes_its_snapshot)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    struct hive_buffer put = {0};
    test_encode_put(&put, "k", 1);
    const struct raft_entry entries[] = {command_entry(1, 1, put.data, put.size),
                                         command_entry(2, 1, future, sizeof future - 1)};
    struct raft_configuration group = make_members(1);
    struct raft_recovered recovered = {.term = 1, .bootstrap = &group, .entries = entries, .entry_count = 2};
    config.apply_bytes = 1; /* one entry at a time */
    config.snapshot_entries = 1;
    test_create(&test, &config, &recovered, NULL);
    while (test.begins == 0)
        test_advance(&test, 1);
    while (replica_snapshot_more(test.replica, test.now_ms, 1000))
        ;
    assert_int_equal(test.ends, 1);
    test_advance(&test, 1);
    assert_true(replica_is_halted(test.replica));
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_int_equal(replica_applied(test.replica), 1);
    hive_buffer_finish(&put);
    test_destroy(&test);
}

/* The entry is on disk already, because a newer version has run here before. */
TEST(a_queen_stops_at_a_committed_entry_of_an_unknown_format)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    struct hive_buffer put = {0};
    test_encode_put(&put, "k", 1);
    const struct raft_entry entries[] = {command_entry(1, 1, put.data, put.size),
                                         command_entry(2, 1, future, sizeof future - 1),
                                         command_entry(3, 1, put.data, put.size)};
    struct raft_configuration group = make_members(1);
    struct raft_recovered recovered = {.term = 1, .bootstrap = &group, .entries = entries, .entry_count = 3};
    test_create(&test, &config, &recovered, NULL);
    for (int i = 0; i < 20 && !replica_is_halted(test.replica); i++)
        test_advance(&test, 100); /* it elects itself and commits all entries */
    assert_true(replica_is_halted(test.replica));
    assert_int_equal(replica_applied(test.replica), 1);
    assert_int_equal(test.applied, 1);
    assert_non_null(strstr(replica_problem(test.replica), "stopped at entry 2 of the log"));

    /* From now on it refuses all requests, writes nothing and sends nothing. */
    size_t writes = test.writes;
    test_put(&test, 1, 1, 1);
    test_read(&test, 2, false);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_NOT_LEADER);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_NOT_LEADER);
    struct raft_message vote = {.type = RAFT_REQUEST_VOTE, .from = 2, .to = SELF, .term = 99};
    vote.request_vote = (struct raft_request_vote){.last_log_index = 9, .last_log_term = 98};
    test_receive(&test, &vote);
    assert_int_equal(test.reply_outcome, QUEEN_DISCARDED);
    assert_int_equal(replica_time_out(test.replica, test.now_ms), RAFT_STOPPED);
    test_advance(&test, 5000);
    replica_snapshot(test.replica, test.now_ms);
    assert_int_equal(test.writes, writes);
    assert_int_equal(test.begins, 0);
    hive_buffer_finish(&put);
    test_destroy(&test);
}

static void propose_release(struct test_replica *test, int tag)
{
    struct hive_buffer command = {0};
    fsm_command_encode(&(struct fsm_command){.type = FSM_TASK_RELEASE, .time_ms = 1000}, &command);
    const struct replica_proposal proposal = {
        .command = command.data, .bytes = command.size, .done = test_done, .context = test_client(test, tag)};
    replica_propose(test->replica, test->now_ms, &proposal, 1);
    hive_buffer_finish(&command);
    test_settle(test);
}

TEST(a_command_of_a_new_format_is_refused_until_all_members_know_it)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.raft.format = FSM_FORMAT;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 3); /* the peers report no format, like version 0.3.0 */
    propose_release(&test, 0);
    assert_int_equal(test_answer(&test, 0)->outcome, QUEEN_NOT_READY);
    test_advance(&test, 1000);
    propose_release(&test, 1);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_TOO_OLD);
    assert_int_equal(fsm_format(replica_machine(test.replica)), 0);
    test.peer_format = FSM_FORMAT;
    test_advance(&test, 200);
    assert_int_equal(fsm_format(replica_machine(test.replica)), FSM_FORMAT);
    propose_release(&test, 2);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_DONE);
    test_destroy(&test);
}

TEST(a_configuration_of_a_newer_format_is_refused)
{
    struct test_replica test = {0};
    struct hive_buffer members = {0};
    struct raft_configuration group = make_members(3);
    test_start(&test);
    test_bootstrap(&test, 3);
    group.format = 7;
    raft_configuration_encode(&members, &group);
    struct raft_entry entry = command_entry(1, 1, members.data, members.size);
    entry.type = RAFT_ENTRY_CONFIGURATION;
    struct raft_message append = test_append(2, 1, 0, 0, 1, &entry, 1);
    test_receive(&test, &append);
    assert_int_equal(test.reply_outcome, QUEEN_DISCARDED);
    assert_non_null(strstr(replica_problem(test.replica), "state format 7"));
    hive_buffer_finish(&members);
    test_destroy(&test);
}
