/* Snapshots of a replica: when they are taken, what they contain, how much of the log stays, and how a
 * leader's snapshot is installed. */
#include "lib/unit.h"
#include "unit/replica/fixture.h"

enum { PIECE_BYTES = 1000 };

static void dump_all(struct test_replica *test)
{
    while (replica_snapshot_more(test->replica, test->now_ms, PIECE_BYTES))
        ;
}

static void put_one(struct test_replica *test, int tag, size_t bytes)
{
    test->answer_count = 0;
    test_put(test, tag, 1, bytes);
    test_settle(test);
    assert_int_equal(test_answer(test, tag)->outcome, QUEEN_DONE);
}

static void put_many(struct test_replica *test, int count, size_t bytes)
{
    for (int i = 0; i < count; i++)
        put_one(test, i, bytes);
}

static struct fsm *load(const struct hive_buffer *dump)
{
    struct fsm *fsm = NULL;
    struct fsm_loader *loader = fsm_load_begin(UINT64_MAX);
    assert_int_equal(fsm_load_feed(loader, dump->data, dump->size, NULL), 0);
    assert_int_equal(fsm_load_end(loader, &fsm, NULL), 0);
    return fsm;
}

TEST(a_snapshot_is_taken_after_a_number_of_entries_and_shortens_the_log)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = 20;
    config.trailing_entries = 5;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    while (replica_applied(test.replica) < 19)
        put_one(&test, 1, 10);
    assert_int_equal(test.begins, 0);
    put_one(&test, 1, 10);
    assert_int_equal(test.begun, 20);
    dump_all(&test);
    assert_int_equal(test.ends, 1);
    assert_false(replica_snapshot_more(test.replica, test.now_ms, PIECE_BYTES));
    put_many(&test, 25, 10);
    assert_int_equal(test.begins, 1); /* one at a time */
    assert_int_equal(raft_first_index(replica_raft(test.replica)), 1);
    assert_int_equal(replica_snapshot_index(test.replica), 0); /* it is not durable yet */
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_int_equal(replica_snapshot_index(test.replica), 20);
    assert_int_equal(raft_first_index(replica_raft(test.replica)), 16); /* five entries before it stay */
    assert_int_equal(test.dropped_before, 16);
    assert_int_equal(test.begun, 45); /* the next one was due already */
    test_destroy(&test);
}

/* Entries can be large, so a limit on their number is not enough. */
TEST(the_log_kept_before_a_snapshot_is_limited_in_bytes)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_bytes = 2 * HIVE_TRAILING_BYTES;
    config.trailing_entries = HIVE_TRAILING_ENTRIES;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    while (test.begins == 0)
        put_one(&test, 1, HIVE_VALUE_BYTES);
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    raft_index kept = replica_snapshot_index(test.replica) + 1 - raft_first_index(replica_raft(test.replica));
    assert_in_range(kept, HIVE_TRAILING_BYTES / HIVE_VALUE_BYTES - 1, HIVE_TRAILING_BYTES / HIVE_VALUE_BYTES);
    test_destroy(&test);
}

/* Everybody else replies. */
static void settle_without(struct test_replica *test, raft_id silent)
{
    uint64_t durable = 0;
    while (durable < test->write || test->sent_count > 0) {
        if (durable < test->write)
            replica_durable(test->replica, test->now_ms, durable = test->write);
        if (test->sent_count > 0 && test->sent[0]->to == silent) {
            queen_message_free(test->sent[0]);
            memmove(test->sent, test->sent + 1, --test->sent_count * sizeof test->sent[0]);
        } else if (test->sent_count > 0) {
            test_answer_next(test);
        }
    }
}

static void pass_without(struct test_replica *test, raft_id silent, int64_t ms)
{
    for (int64_t end_ms = test->now_ms + ms; test->now_ms < end_ms;) {
        test->now_ms += 50;
        replica_tick(test->replica, test->now_ms);
        settle_without(test, silent);
    }
}

/* Writes until a snapshot is durable, and returns its index. */
static raft_index put_until_snapshot(struct test_replica *test, raft_id silent)
{
    for (size_t begins = test->begins; test->begins == begins; test->answer_count = 0) {
        test_put(test, 1, 1, 10);
        settle_without(test, silent);
        replica_tick(test->replica, test->now_ms);
    }
    dump_all(test);
    replica_snapshot_durable(test->replica, test->now_ms);
    return replica_snapshot_index(test->replica);
}

TEST(the_log_kept_for_a_follower_is_released_without_another_snapshot)
{
    for (raft_id silent = 0; silent <= 3; silent += 3) { /* it catches up, or stays down */
        struct test_replica test = {0};
        struct replica_config config = test_config(&test);
        config.snapshot_entries = 20;
        test_create(&test, &config, NULL, NULL);
        test_lead(&test, 3);
        raft_index index = put_until_snapshot(&test, 3);
        pass_without(&test, 3, 10000);
        assert_true(raft_first_index(replica_raft(test.replica)) < index);
        pass_without(&test, silent, 11000);
        assert_int_equal(raft_first_index(replica_raft(test.replica)), index + 1);
        assert_int_equal(test.begins, 1);
        test_destroy(&test);
    }
}

TEST(a_quiet_replica_replaces_a_large_log_by_a_snapshot)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_bytes = 64 * HIVE_VALUE_BYTES;
    config.trailing_entries = HIVE_TRAILING_ENTRIES;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    for (int i = 0; i < 10; i++) {
        put_one(&test, 1, HIVE_VALUE_BYTES);
        pass_without(&test, 0, 5000);
    }
    assert_int_equal(test.begins, 0);
    pass_without(&test, 0, 20000);
    assert_int_equal(test.begins, 1);
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    put_one(&test, 1, 10);
    pass_without(&test, 0, 60000);
    assert_int_equal(raft_first_index(replica_raft(test.replica)), replica_applied(test.replica) - 3);
    assert_int_equal(test.begins, 1);
    test_destroy(&test);
}

/* Otherwise it would need the next one as soon as it has this one, again and again. */
TEST(the_log_stays_while_a_follower_gets_a_snapshot)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = 20;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 3);
    pass_without(&test, 3, 2 * TIMEOUT_MAX_MS); /* follower 3 is down */
    raft_index sent = put_until_snapshot(&test, 3);
    const struct raft *raft = replica_raft(test.replica);
    assert_int_equal(raft_first_index(raft), sent + 1);
    struct raft_message reply = {
        .type = RAFT_APPEND_ENTRIES_REPLY, .from = 3, .to = SELF, .term = raft_current_term(raft)};
    reply.append_entries_reply.success = true;
    pass_without(&test, 3, 2 * TIMEOUT_MIN_MS);
    replica_message(test.replica, test.now_ms, &reply, NULL); /* it is back */
    assert_non_null(test_find(&test, RAFT_INSTALL_SNAPSHOT));
    assert_true(put_until_snapshot(&test, 3) > sent);
    assert_int_equal(raft_first_index(raft), sent + 1);
    /* It has the snapshot, and gets the entries after it. */
    reply.append_entries_reply.match_index = sent + 5;
    replica_message(test.replica, test.now_ms, &reply, NULL);
    put_until_snapshot(&test, 3);
    assert_int_equal(raft_first_index(raft), sent + 6);
    /* A full disk needs the room. */
    test_put(&test, 1, 1, 10);
    test_settle(&test);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_int_equal(raft_first_index(raft), replica_applied(test.replica) + 1);
    replica_set_disk(test.replica, test.now_ms, -1, false);
    pass_without(&test, 3, 2 * TIMEOUT_MAX_MS); /* it is down again */
    sent = put_until_snapshot(&test, 3);
    assert_int_equal(raft_first_index(raft), sent + 1);
    test_destroy(&test);
}

/* The linker replaces raft_entry_at by this function, to count the entries that are read. */
static size_t entries_read;
const struct raft_entry *__real_raft_entry_at(const struct raft *raft, raft_index index);
const struct raft_entry *__wrap_raft_entry_at(const struct raft *raft, raft_index index);
const struct raft_entry *__wrap_raft_entry_at(const struct raft *raft, raft_index index)
{
    entries_read++;
    return __real_raft_entry_at(raft, index);
}

/* The log can have millions of entries, and heartbeats wait while they are read. */
TEST(the_log_kept_for_a_follower_is_limited_and_its_entries_are_not_read)
{
    enum { MEGABYTE = 1024 * 1024, ENTRIES = 1000 };
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = ENTRIES;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 3);
    while (test.begins == 0) { /* follower 3 replies, but has nothing yet */
        test_put(&test, 1, 1, 10);
        test.replica->snapshot.bytes += MEGABYTE; /* as if the entry were that large */
        test.answer_count = 0;
        struct raft_message reply = {
            .type = RAFT_APPEND_ENTRIES_REPLY,
            .from = 3,
            .to = SELF,
        };
        reply.term = raft_current_term(replica_raft(test.replica));
        reply.append_entries_reply.success = true;
        replica_message(test.replica, test.now_ms, &reply, NULL);
        settle_without(&test, 3);
    }
    dump_all(&test);
    entries_read = 0;
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_in_range(entries_read, 0, 10);
    raft_index kept = test.begun + 1 - raft_first_index(replica_raft(test.replica));
    assert_in_range(kept * MEGABYTE, HIVE_CATCH_UP_BYTES * 3 / 4, HIVE_CATCH_UP_BYTES);
    test_destroy(&test);
}

static void put_and_expect(struct test_replica *test, int tag, size_t bytes, enum queen_outcome outcome)
{
    test->answer_count = 0;
    test_put(test, tag, 1, bytes);
    test_settle(test);
    assert_int_equal(test_answer(test, tag)->outcome, outcome);
}

static void propose_and_expect(struct test_replica *test, const struct fsm_command *command,
                               enum queen_outcome outcome)
{
    struct hive_buffer bytes = {0};
    test->answer_count = 0;
    fsm_command_encode(command, &bytes);
    replica_propose(
        test->replica, test->now_ms,
        &(struct replica_proposal){
            .command = bytes.data, .bytes = bytes.size, .done = test_done, .context = test_client(test, 9)},
        1);
    test_settle(test);
    assert_int_equal(test_answer(test, 9)->outcome, outcome);
    hive_buffer_finish(&bytes);
}

TEST(a_full_store_accepts_only_writes_that_do_not_enlarge_it)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.store_bytes = 1000;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_and_expect(&test, 1, 500, QUEEN_DONE);
    put_and_expect(&test, 2, 492, QUEEN_DONE); /* full, with the two keys of 4 bytes each */
    put_and_expect(&test, 3, 0, QUEEN_FULL);
    put_and_expect(&test, 2, 493, QUEEN_FULL);
    put_and_expect(&test, 2, 492, QUEEN_DONE);
    struct fsm_command del = {.type = FSM_KV_DELETE, .key = {"key1", 4}};
    propose_and_expect(&test, &del, QUEEN_DONE);
    put_and_expect(&test, 3, 250, QUEEN_DONE);
    /* Proposals that are not applied yet count, too. This one could be the repetition of such a one. */
    test.is_disk_slow = true;
    test.answer_count = 0;
    test_put(&test, 4, 2, 150);
    assert_null(test_answer(&test, 4));
    assert_int_equal(test_answer(&test, 5)->outcome, QUEEN_BUSY);
    test_destroy(&test);
}

/* Each would fit alone, since it deletes the same large key. */
TEST(pending_transactions_do_not_share_the_space_of_one_deleted_key)
{
    static const char value[800];
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.store_bytes = 1000;
    config.raft.format = test.peer_format = FSM_FORMAT;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_and_expect(&test, 1, 900, QUEEN_DONE);
    test.is_disk_slow = true;
    test.answer_count = 0;
    for (int i = 0; i < 3; i++) {
        struct hive_buffer list = {0}, bytes = {0};
        fsm_list_add(&list, &(struct fsm_command){.type = FSM_KV_DELETE, .key = {"key1", 4}});
        if (i < 2)
            fsm_list_add(&list, &(struct fsm_command){.type = FSM_KV_PUT,
                                                      .key = {i ? "b" : "a", 1},
                                                      .value = {value, sizeof value}});
        fsm_command_encode(&(struct fsm_command){.type = FSM_TXN, .success = {list.data, list.size}}, &bytes);
        struct replica_proposal proposal = {
            .command = bytes.data, .bytes = bytes.size, .done = test_done, .context = test_client(&test, i)};
        replica_propose(test.replica, test.now_ms, &proposal, 1);
        hive_buffer_finish(&list);
        hive_buffer_finish(&bytes);
    }
    assert_null(test_answer(&test, 0));
    assert_non_null(test_answer(&test, 1));
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_BUSY);
    assert_null(test_answer(&test, 2)); /* it only deletes */
    test.answer_count = 0;
    test_put(&test, 1, 1, 890);
    assert_null(test_answer(&test, 1)); /* a smaller value does not have to wait */
    test_destroy(&test);
}

/* They need more memory than their few bytes. */
TEST(short_keys_fill_a_store)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.store_bytes = 3 * HIVE_KEY_LEAST_BYTES;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    for (int key = 1; key <= 3; key++)
        put_and_expect(&test, key, 0, QUEEN_DONE);
    put_and_expect(&test, 4, 0, QUEEN_FULL);
    put_and_expect(&test, 3, HIVE_KEY_LEAST_BYTES - 4, QUEEN_DONE);
    put_and_expect(&test, 3, HIVE_KEY_LEAST_BYTES - 3, QUEEN_FULL);
    test_destroy(&test);
}

/* Without new data, the queen can go on. A snapshot makes room, since the log before it is removed. */
TEST(with_a_full_disk_only_deletes_are_accepted_and_a_snapshot_is_taken)
{
    const struct fsm_command del = {.type = FSM_KV_DELETE, .key = {"key1", 4}};
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    put_and_expect(&test, 1, 10, QUEEN_DONE);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    assert_int_equal(test.begins, 1);
    put_and_expect(&test, 1, 10, QUEEN_DISK_FULL);
    propose_and_expect(&test, &del, QUEEN_DONE);
    const struct fsm_command tokens = {.type = FSM_KV_PUT,
                                       .key = {FSM_JOIN_TOKENS_KEY, sizeof FSM_JOIN_TOKENS_KEY - 1}};
    propose_and_expect(&test, &tokens, QUEEN_DONE); /* for a queen with a larger disk */
    replica_set_disk(test.replica, test.now_ms, -1, false);
    put_and_expect(&test, 1, 10, QUEEN_DONE);
    test_destroy(&test);
}

/* The queen reports the failure until a snapshot succeeds. */
TEST(a_burst_of_writes_cannot_fill_the_disk_before_its_space_is_known_again)
{
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    replica_set_disk(test.replica, test.now_ms, 1000000, false);
    test.answer_count = 0;
    test_put(&test, 1, 4, 100000);
    test_settle(&test);
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_DONE);
    assert_int_equal(test_answer(&test, 4)->outcome, QUEEN_BUSY);
    put_and_expect(&test, 4, 100000, QUEEN_DONE);
    test_destroy(&test);
}

TEST(a_failed_snapshot_is_repeated_once_there_is_room)
{
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    put_and_expect(&test, 1, 10, QUEEN_DONE);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    replica_snapshot_failed(test.replica, test.now_ms);
    assert_int_equal(test.begins, 1);
    replica_set_disk(test.replica, test.now_ms, HIVE_DISK_RESERVE_BYTES, false);
    assert_int_equal(test.begins, 2);
    replica_snapshot_failed(test.replica, test.now_ms);
    pass_without(&test, 0, 10 * 1000);
    assert_int_equal(test.begins, 3);
    test_destroy(&test);
}

/* It fills the disk, and removing it makes room again. If that started the next one, the disk would be full
 * most of the time. */
TEST(a_snapshot_that_does_not_fit_is_repeated_only_after_its_delay)
{
    const int64_t free_bytes = 110L * 1024 * 1024;
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    put_and_expect(&test, 1, 10, QUEEN_DONE);
    replica_set_disk(test.replica, test.now_ms, free_bytes, false);
    replica_snapshot(test.replica, test.now_ms);
    replica_snapshot_failed(test.replica, test.now_ms);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    replica_set_disk(test.replica, test.now_ms, free_bytes, false);
    assert_int_equal(test.begins, 1);
    test_advance(&test, 1100);
    assert_int_equal(test.begins, 2);
    test_destroy(&test);
}

TEST(with_little_disk_space_snapshots_are_taken_earlier)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_bytes = 64L * 1024 * 1024;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    replica_set_disk(test.replica, test.now_ms, 1000L * 1024 * 1024, false);
    put_many(&test, 10, 1000 * 1000);
    assert_int_equal(test.begins, 0);
    replica_set_disk(test.replica, test.now_ms, 70L * 1024 * 1024, false);
    put_one(&test, 1, 10);
    assert_int_equal(test.begins, 1);
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    put_many(&test, 5, 1000 * 1000);
    assert_int_equal(test.begins, 1);
    put_many(&test, 4, 1000 * 1000);
    assert_int_equal(test.begins, 2);
    test_destroy(&test);
}

TEST(on_a_full_disk_a_failed_snapshot_is_repeated_without_new_entries)
{
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    put_and_expect(&test, 1, 10, QUEEN_DONE);
    replica_set_disk(test.replica, test.now_ms, 0, true);
    assert_int_equal(test.begins, 1);
    replica_snapshot_failed(test.replica, test.now_ms);
    test_advance(&test, 1100);
    assert_int_equal(test.begins, 2);
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    test_advance(&test, 70000);
    assert_int_equal(test.begins, 2);
    test_destroy(&test);
}

/* Each answer is encoded on the event loop. */
TEST(a_full_store_answers_few_repetitions_with_large_values_at_once)
{
    const struct fsm_command get = {.type = FSM_KV_GET, .key = {"key1", 4}},
                             put = {.type = FSM_KV_PUT, .key = {"new", 3}};
    struct hive_buffer success = {0}, failure = {0}, bytes = {0};
    struct replica_proposal proposals[3];
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.store_bytes = 700000;
    config.raft.format = test.peer_format = FSM_FORMAT;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_and_expect(&test, 1, 600000, QUEEN_DONE);
    fsm_list_add(&success, &get);
    fsm_list_add(&failure, &put);
    const struct fsm_command txn = {.type = FSM_TXN,
                                    .idempotency_key = {"once", 4},
                                    .success = {success.data, success.size},
                                    .failure = {failure.data, failure.size}};
    propose_and_expect(&test, &txn, QUEEN_DONE);
    put_and_expect(&test, 2, 100000 - 8, QUEEN_DONE);
    fsm_command_encode(&txn, &bytes);
    test.answer_count = 0;
    for (int i = 0; i < 3; i++)
        proposals[i] = (struct replica_proposal){
            .command = bytes.data, .bytes = bytes.size, .done = test_done, .context = test_client(&test, i)};
    replica_propose(test.replica, test.now_ms, proposals, 3);
    for (int i = 0; i < 3; i++)
        assert_int_equal(test_answer(&test, i)->outcome, i < 2 ? QUEEN_DONE : QUEEN_BUSY);
    hive_buffer_finish(&success);
    hive_buffer_finish(&failure);
    hive_buffer_finish(&bytes);
    test_destroy(&test);
}

TEST(a_transaction_may_exchange_values_in_a_full_store)
{
    static const char value[500];
    const struct fsm_command put = {.type = FSM_KV_PUT, .key = {"key3", 4}, .value = {value, 496}},
                             del = {.type = FSM_KV_DELETE, .key = {"key1", 4}};
    struct hive_buffer both = {0}, one = {0};
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.store_bytes = 1000;
    config.raft.format = test.peer_format = FSM_FORMAT;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_and_expect(&test, 1, 496, QUEEN_DONE);
    put_and_expect(&test, 2, 496, QUEEN_DONE);
    fsm_list_add(&both, &del);
    fsm_list_add(&both, &put);
    fsm_list_add(&one, &put);
    struct fsm_command txn = {
        .type = FSM_TXN, .success = {both.data, both.size}, .failure = {one.data, one.size}};
    propose_and_expect(&test, &txn, QUEEN_FULL); /* either list may be applied */
    txn.failure = txn.success;
    propose_and_expect(&test, &txn, QUEEN_DONE);
    hive_buffer_finish(&both);
    hive_buffer_finish(&one);
    test_destroy(&test);
}

TEST(a_snapshot_is_taken_after_a_number_of_bytes)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_bytes = 10000;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_many(&test, 9, 1000);
    assert_int_equal(test.begins, 0);
    put_many(&test, 1, 1000);
    assert_int_equal(test.begins, 1);
    test_destroy(&test);
}

TEST(without_limits_a_snapshot_is_taken_only_on_request)
{
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    put_many(&test, 50, 1000);
    assert_int_equal(test.begins, 0);
    replica_snapshot(test.replica, test.now_ms); /* on request */
    assert_int_equal(test.begun, replica_applied(test.replica));
    dump_all(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    replica_snapshot(test.replica, test.now_ms); /* nothing has changed since */
    assert_int_equal(test.begins, 1);
    test_destroy(&test);
}

TEST(a_large_state_is_not_written_again_after_a_few_small_changes)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = 10;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    for (int i = 0; test.begins == 0; i++)
        put_one(&test, i, 4000);
    dump_all(&test);
    assert_true(test.dump.size > 28000);
    replica_snapshot_durable(test.replica, test.now_ms);
    size_t begins = test.begins;
    put_many(&test, 20, 10);
    assert_int_equal(test.begins, begins);
    for (int i = 0; i < 3; i++) /* more than a quarter of the last snapshot */
        put_one(&test, i, 4000);
    assert_int_equal(test.begins, begins + 1);
    test_destroy(&test);
}

TEST(a_snapshot_is_taken_after_some_time_if_anything_was_written)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_interval_ms = 60000;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_one(&test, 1, 10);
    assert_int_equal(test.begins, 0);
    for (int i = 0; i < 3; i++) {
        test.now_ms += config.snapshot_interval_ms;
        replica_tick(test.replica, test.now_ms);
        if (i == 0)
            dump_all(&test);
        if (i == 0)
            replica_snapshot_durable(test.replica, test.now_ms);
        assert_int_equal(test.begins, 1); /* nothing was written since the first */
    }
    test_destroy(&test);
}

TEST(a_dump_has_the_state_at_its_beginning)
{
    struct test_replica test = {0};
    test_start_leader(&test, 1);
    for (int i = 0; i < 200; i++)
        put_one(&test, i, 50);
    uint64_t digest = fsm_digest(replica_machine(test.replica));
    raft_index index = replica_applied(test.replica);
    replica_snapshot(test.replica, test.now_ms);
    assert_int_equal(test.begun, index);
    for (int i = 199; replica_snapshot_more(test.replica, test.now_ms, PIECE_BYTES); i--) {
        put_one(&test, i, 70);       /* changes a key */
        put_one(&test, 1000 + i, 5); /* adds one */
    }
    assert_int_not_equal(fsm_digest(replica_machine(test.replica)), digest);
    struct fsm *loaded = load(&test.dump);
    assert_int_equal(fsm_digest(loaded), digest);
    fsm_destroy(loaded);
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_int_equal(replica_snapshot_index(test.replica), index);
    test_destroy(&test);
}

TEST(a_failed_snapshot_is_repeated_with_growing_pauses)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = 5;
    test_create(&test, &config, NULL, NULL);
    test_lead(&test, 1);
    put_many(&test, 5, 10);
    assert_int_equal(test.begins, 1);
    replica_snapshot_more(test.replica, test.now_ms, 1);
    replica_snapshot_failed(test.replica, test.now_ms);
    replica_snapshot_failed(test.replica, test.now_ms); /* a second report is ignored */
    assert_false(replica_snapshot_more(test.replica, test.now_ms, PIECE_BYTES));
    put_many(&test, 5, 10);
    test_advance(&test, 999);
    assert_int_equal(test.begins, 1);
    test_advance(&test, 60);
    assert_int_equal(test.begins, 2);
    replica_snapshot_failed(test.replica, test.now_ms);
    test_advance(&test, 1990);
    assert_int_equal(test.begins, 2); /* twice as long */
    test.is_snapshot_refused = true;
    test_advance(&test, 100);
    assert_int_equal(test.begins, 3);
    test.is_snapshot_refused = false;
    test_advance(&test, 3900);
    assert_int_equal(test.begins, 3);
    test_advance(&test, 200);
    assert_int_equal(test.begins, 4);
    dump_all(&test);
    struct fsm *loaded = load(&test.dump); /* contains nothing of the failed ones */
    assert_int_equal(fsm_digest(loaded), fsm_digest(replica_machine(test.replica)));
    fsm_destroy(loaded);
    test_destroy(&test);
}

/* ---- from the leader ---- */

static struct raft_snapshot snapshot_at(raft_index index, raft_term term)
{
    return (struct raft_snapshot){.index = index, .term = term, .configuration = make_members(3)};
}

static void install(struct test_replica *test, raft_id leader, raft_term term,
                    const struct raft_snapshot *snapshot, struct fsm *fsm)
{
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .from = leader, .to = SELF, .term = term};
    message.install_snapshot.snapshot = snapshot;
    replica_install(test->replica, test->now_ms, &message, fsm, test);
}

/* A state machine with one key, at `index`. */
static struct fsm *other_machine(raft_index index)
{
    struct fsm *fsm = fsm_create();
    struct hive_buffer command = {0};
    struct fsm_result result;
    test_encode_put(&command, "other", 3);
    fsm_apply(fsm, index, command.data, command.size, &result);
    hive_buffer_finish(&command);
    return fsm;
}

TEST(an_installed_snapshot_replaces_state_and_log)
{
    struct test_replica test = {0};
    test_start(&test);
    const struct fsm *before = replica_machine(test.replica);
    struct fsm *fsm = other_machine(100);
    struct raft_snapshot snapshot = snapshot_at(100, 4);
    install(&test, 2, 5, &snapshot, fsm);
    assert_int_equal(test.replies, 0); /* not before it is durable */
    assert_int_equal(test.installed, 100);
    assert_ptr_equal(test.old, before);
    assert_ptr_equal(replica_machine(test.replica), fsm);
    assert_int_equal(replica_applied(test.replica), 100);
    assert_int_equal(replica_snapshot_index(test.replica), 100);
    assert_int_equal(test.members.count, 3);
    test_settle(&test);
    assert_int_equal(test.replies, 1);
    assert_int_equal(test.reply.install_snapshot_reply.match_index, 100);
    assert_int_equal(test.dropped_before, 101);
    /* The log continues after it. */
    struct hive_buffer command = {0};
    test_encode_put(&command, "next", 3);
    struct raft_entry entry = {
        .index = 101, .term = 5, .type = RAFT_ENTRY_COMMAND, .data = command.data, .bytes = command.size};
    struct raft_message append = test_append(2, 5, 100, 4, 101, &entry, 1);
    test_receive(&test, &append);
    hive_buffer_finish(&command);
    assert_int_equal(fsm_kv_count(replica_machine(test.replica)), 2);
    assert_int_equal(test.applied, 1);
    test_destroy(&test);
}

TEST(an_old_snapshot_is_answered_and_changes_nothing)
{
    struct test_replica test = {0};
    test_start(&test);
    struct raft_snapshot snapshot = snapshot_at(100, 4);
    struct fsm *fsm = other_machine(100);
    install(&test, 2, 5, &snapshot, fsm);
    test_settle(&test);
    snapshot = snapshot_at(90, 4);
    install(&test, 2, 5, &snapshot, other_machine(90)); /* was loaded, but is not used */
    install(&test, 2, 5, &snapshot, NULL);              /* was not even loaded */
    assert_int_equal(test.replies, 3);
    assert_int_equal(test.reply.install_snapshot_reply.match_index, 100);
    assert_ptr_equal(replica_machine(test.replica), fsm);
    assert_int_equal(test.installed, 100);
    test_destroy(&test);
}

TEST(the_reply_to_a_snapshot_waits_for_a_slow_disk)
{
    struct test_replica test = {.is_disk_slow = true};
    test_start(&test);
    struct raft_snapshot snapshot = snapshot_at(100, 4);
    install(&test, 2, 5, &snapshot, other_machine(100));
    test_advance(&test, 10 * test_config(&test).rpc_timeout_ms);
    assert_int_equal(test.replies, 0);
    replica_durable(test.replica, test.now_ms, test.write);
    assert_int_equal(test.replies, 1);
    assert_int_equal(test.reply.install_snapshot_reply.match_index, 100);
    test_destroy(&test);
}

TEST(an_installed_snapshot_answers_the_proposals_that_it_covers)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    const struct raft *raft = replica_raft(test.replica);
    raft_term term = raft_current_term(raft);
    test.are_peers_silent = true;
    test_put(&test, 1, 3, 10);
    test_settle(&test);
    raft_index last = raft_last_index(raft);
    /* The log agrees with the snapshot, so the third entry stays. */
    struct raft_snapshot snapshot = snapshot_at(last - 1, term);
    install(&test, 2, term + 1, &snapshot, other_machine(last - 1));
    assert_int_equal(test_answer(&test, 1)->outcome, QUEEN_UNKNOWN);
    assert_int_equal(test_answer(&test, 2)->outcome, QUEEN_UNKNOWN);
    assert_null(test_answer(&test, 3));
    assert_int_equal(raft_last_index(raft), last);
    struct raft_message append = test_append(2, term + 1, last, term, last, NULL, 0);
    test_receive(&test, &append);
    assert_int_equal(test_answer(&test, 3)->outcome, QUEEN_DONE);
    test_destroy(&test);
}

TEST(a_snapshot_that_contradicts_the_log_answers_all_proposals)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    const struct raft *raft = replica_raft(test.replica);
    raft_term term = raft_current_term(raft);
    test.are_peers_silent = true;
    test_put(&test, 1, 3, 10);
    test_settle(&test);
    raft_index last = raft_last_index(raft);
    struct raft_snapshot snapshot = snapshot_at(last - 1, term + 1);
    install(&test, 2, term + 2, &snapshot, other_machine(last - 1));
    for (int tag = 1; tag <= 3; tag++)
        assert_int_equal(test_answer(&test, tag)->outcome, QUEEN_UNKNOWN);
    assert_int_equal(raft_last_index(raft), last - 1);
    assert_false(replica_has_clients(test.replica));
    test_destroy(&test);
}

TEST(an_installed_snapshot_aborts_the_own_dump)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    put_many(&test, 50, 100);
    replica_snapshot(test.replica, test.now_ms);
    assert_true(replica_snapshot_more(test.replica, test.now_ms, 1));
    const struct raft *raft = replica_raft(test.replica);
    raft_term term = raft_current_term(raft);
    test.are_peers_silent = true;
    struct raft_snapshot snapshot = snapshot_at(1000, term);
    install(&test, 2, term + 1, &snapshot, other_machine(1000));
    assert_int_equal(test.abandoned, 1);
    assert_false(fsm_is_dumping(test.old));
    assert_false(replica_snapshot_more(test.replica, test.now_ms, PIECE_BYTES));
    replica_snapshot(test.replica, test.now_ms);
    assert_int_equal(test.begins, 1); /* the installed one is the newest */
    test_destroy(&test);
}

TEST(an_own_snapshot_that_becomes_durable_after_an_install_changes_nothing)
{
    struct test_replica test = {0};
    test_start_leader(&test, 3);
    put_many(&test, 5, 100);
    replica_snapshot(test.replica, test.now_ms);
    dump_all(&test);
    raft_term term = raft_current_term(replica_raft(test.replica));
    test.are_peers_silent = true;
    struct raft_snapshot snapshot = snapshot_at(1000, term);
    install(&test, 2, term + 1, &snapshot, other_machine(1000));
    test_settle(&test);
    replica_snapshot_durable(test.replica, test.now_ms);
    assert_int_equal(replica_snapshot_index(test.replica), 1000);
    assert_int_equal(raft_first_index(replica_raft(test.replica)), 1001);
    test_destroy(&test);
}

TEST(a_replica_starts_with_a_snapshot_and_the_log_after_it)
{
    struct test_replica test = {0};
    struct replica_config config = test_config(&test);
    config.snapshot_entries = 3;
    struct raft_snapshot snapshot = snapshot_at(100, 4);
    snapshot.configuration = make_members(1);
    snapshot.configuration.index = 2;
    struct hive_buffer command = {0};
    test_encode_put(&command, "behind", 3);
    struct raft_entry entries[] = {
        {.index = 99, .term = 4, .type = RAFT_ENTRY_NOOP},
        {.index = 100, .term = 4, .type = RAFT_ENTRY_NOOP},
        {.index = 101, .term = 4, .type = RAFT_ENTRY_COMMAND, .data = command.data, .bytes = command.size},
    };
    struct raft_recovered recovered = {
        .term = 4, .snapshot = &snapshot, .entries = entries, .entry_count = 3};
    test_create(&test, &config, &recovered, other_machine(100));
    hive_buffer_finish(&command);
    assert_int_equal(replica_applied(test.replica), 100);
    assert_int_equal(replica_snapshot_index(test.replica), 100);
    test_advance(&test, 1000);
    assert_int_equal(raft_role(replica_raft(test.replica)), RAFT_LEADER);
    assert_int_equal(test.applied, 1); /* without those that the snapshot covers */
    assert_int_equal(fsm_kv_count(replica_machine(test.replica)), 2);
    assert_int_equal(test.begins, 0); /* there are only two new entries */
    put_one(&test, 1, 10);
    assert_int_equal(test.begins, 1);
    test_destroy(&test);
}
