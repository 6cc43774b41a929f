/* Replication: what followers accept (rules 2 and 3), what leaders conclude from replies (rule 6), when
 * entries count as durable (rules 9 and 10), what clients can know (rule 15), and how entries are sent. */
#include "unit/raft/fixture.h"

/* ---- followers: rules 2 and 3 ---- */

TEST(rule_02_an_append_never_shortens_a_log_that_matches)
{
    static const struct {
        raft_index prev;
        raft_term prev_term;
        const char *terms;
        raft_index match; /* only what was compared */
    } appends[] = {{0, 0, "", 0},    {1, 1, "", 1},  {3, 2, "", 3},  {0, 0, "1", 1},
                   {0, 0, "1 1", 2}, {1, 1, "1", 2}, {2, 1, "2", 3}, {0, 0, "1 1 2 2", 4}};
    for (size_t i = 0; i < COUNT(appends); i++) {
        NETWORK(.nodes = 3);
        start(1);
        append(2, 2, 0, 0, "1 1 2 2", 0);
        settle();
        drop_all();
        hold_disk(1);
        append(2, 2, appends[i].prev, appends[i].prev_term, appends[i].terms, 0);
        assert_log(1, "1 1 2 2");
        assert_int_equal(node(1)->disk.write_count, 0);
        struct raft_append_entries_reply reply = take_append_reply(2);
        if (!reply.success || reply.match_index != appends[i].match)
            fail_msg("append %zu: match %d", i, (int)reply.match_index);
    }
}

TEST(rule_02_only_conflicting_entries_and_those_after_them_are_removed)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1 2 2 2", 2);
    append(2, 4, 1, 1, "1 2 3", 0);
    assert_log(1, "1 1 2 3");
    assert_int_equal(node(1)->disk.writes[0].truncate_from, 4);
    assert_int_equal(node(1)->disk.writes[0].entry_count, 1);
    settle();
    assert_int_equal(take_append_reply(2).match_index, 4);
}

TEST(appends_after_a_missing_or_different_entry_are_refused)
{
    static const struct {
        raft_index prev;
        raft_term prev_term;
        raft_index conflict;
        raft_term conflict_term;
    } appends[] = {{7, 3, 6, 0}, {6, 2, 6, 0}, {5, 3, 3, 2}, {4, 3, 3, 2}, {3, 1, 3, 2}, {2, 2, 1, 1}};
    NETWORK(.nodes = 3);
    start_with(1, "1 1 2 2 2", 2);
    for (size_t i = 0; i < COUNT(appends); i++) {
        append(2, 3, appends[i].prev, appends[i].prev_term, "3", 9);
        settle();
        assert_log(1, "1 1 2 2 2");
        assert_int_equal(commit_of(1), 0);
        struct raft_append_entries_reply reply = take_append_reply(2);
        if (reply.success || reply.conflict_index != appends[i].conflict ||
            reply.conflict_term != appends[i].conflict_term)
            fail_msg("append %zu: conflict at %d, term %d", i, (int)reply.conflict_index,
                     (int)reply.conflict_term);
    }
}

TEST(a_deposed_leader_is_refused_and_steps_down)
{
    NETWORK(.nodes = 3);
    start_with(1, "1", 5);
    append(2, 4, 1, 1, "4", 1);
    assert_log(1, "1");
    assert_int_equal(leader_of(1), 0);
    struct raft_message reply = take(RAFT_APPEND_ENTRIES_REPLY, 2);
    assert_false(reply.append_entries_reply.success);
    assert_int_equal(reply.term, 5);
    lead();
    reply_append(2, 9, (struct raft_append_entries_reply){.success = false});
    assert_int_equal(role_of(1), RAFT_FOLLOWER);
    assert_int_equal(term_of(1), 9);
}

TEST(rule_03_a_follower_commits_only_what_was_compared)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1 1 1", 1); /* the leader does not have entries 2 to 4 */
    static const struct {
        raft_index prev;
        raft_term prev_term;
        const char *terms;
        raft_index leader_commit, commit;
    } appends[] = {
        {0, 0, "", 4, 0}, {1, 1, "", 4, 1}, {1, 1, "2 2", 4, 3}, {3, 2, "2 3", 4, 4}, {1, 1, "2", 2, 4}};
    for (size_t i = 0; i < COUNT(appends); i++) {
        append(2, 3, appends[i].prev, appends[i].prev_term, appends[i].terms, appends[i].leader_commit);
        if (commit_of(1) != appends[i].commit)
            fail_msg("append %zu: commit %d", i, (int)commit_of(1));
    }
}

/* ---- leaders: rule 6 ---- */

TEST(rule_06_replies_of_an_older_term_are_dropped)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1 1", 4);
    assert_int_equal(lead(), 5);
    raft_index next = peer(2).next;
    reply_append(2, 4, (struct raft_append_entries_reply){.success = true, .match_index = 4});
    reply_append(2, 1, (struct raft_append_entries_reply){.conflict_index = 1});
    assert_int_equal(peer(2).match, 0);
    assert_int_equal(peer(2).next, next);
    assert_int_equal(peer(2).last_ack_ms, -1);
    assert_int_equal(commit_of(1), 0);
}

TEST(rule_06_match_never_decreases_and_next_comes_after_it)
{
    static const struct {
        struct raft_append_entries_reply reply;
        raft_index match;
    } cases[] = {
        {{.success = true, .match_index = 3}, 3},
        {{.success = true, .match_index = 1}, 3},
        {{.success = true, .match_index = 0}, 3},
        {{.conflict_index = 1}, 3},
        {{.conflict_index = 2, .conflict_term = 1}, 3},
        {{.conflict_index = 9}, 3},
        {{.conflict_index = 0}, 3},
        {{.conflict_index = UINT64_MAX}, 3},
        {{.success = true, .match_index = 4}, 4},
        {{.success = true, .match_index = 2}, 4},
        {{.success = true, .match_index = 99}, 4}, /* was never sent */
    };
    NETWORK(.nodes = 5);
    start_with(1, "1 1 1 1", 1);
    lead();
    for (size_t i = 0; i < COUNT(cases); i++) {
        reply_append(2, term_of(1), cases[i].reply);
        if (peer(2).match != cases[i].match || peer(2).next <= peer(2).match || peer(2).next > 6)
            fail_msg("reply %zu: match %d, next %d", i, (int)peer(2).match, (int)peer(2).next);
    }
}

/* ---- rule 9: acknowledged entries are durable ---- */

TEST(rule_09_a_cluster_of_one_commits_what_is_durable)
{
    NETWORK(.nodes = 1);
    start(1);
    hold_disk(1);
    time_out(1);
    assert_int_equal(role_of(1), RAFT_CANDIDATE); /* its vote is not durable */
    complete(1);
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(commit_of(1), 0);
    complete(1);
    assert_int_equal(commit_of(1), 2); /* no-op and members */
    assert_int_equal(propose(1), 3);
    assert_int_equal(propose(1), 4);
    assert_int_equal(commit_of(1), 2);
    raft_network_complete(network, 1, node(1)->disk.writes[0].number);
    assert_int_equal(commit_of(1), 3);
    complete(1);
    assert_int_equal(commit_of(1), 4);
}

TEST(rule_09_a_follower_acknowledges_only_durable_entries)
{
    NETWORK(.nodes = 3);
    start(1);
    append(2, 1, 0, 0, "", 0);
    settle();
    drop_all();
    hold_disk(1);
    append(2, 1, 0, 0, "1", 0);
    append(2, 1, 1, 1, "1 1", 0);
    append(2, 1, 0, 0, "1 1 1", 0); /* changes nothing on disk; the reply waits nevertheless */
    assert_int_equal(node(1)->disk.write_count, 2);
    assert_false(is_sent(RAFT_APPEND_ENTRIES_REPLY, 2));
    append(2, 1, 0, 0, "",
           0); /* acknowledges no entry, so it does not wait: a slow disk is not a dead server */
    assert_int_equal(take_append_reply(2).match_index, 0);
    raft_network_complete(network, 1, node(1)->disk.writes[0].number);
    assert_int_equal(take_append_reply(2).match_index, 1);
    assert_false(is_sent(RAFT_APPEND_ENTRIES_REPLY, 2));
    complete(1);
    assert_int_equal(take_append_reply(2).match_index, 3);
}

TEST(rule_09_a_leader_counts_itself_once_its_own_disk_is_done)
{
    for (int others = 1; others <= 2; others++) { /* that have the entry, of two */
        begin_cluster(3, 0);
        if (others == 1)
            crash(3);
        hold_disk(1);
        raft_index index = propose(1);
        settle();
        assert_int_equal(peer(2).match, index);
        assert_int_equal(commit_of(1), others == 1 ? index - 1 : index);
        complete(1);
        assert_int_equal(commit_of(1), index);
    }
}

TEST(committed_entries_survive_the_loss_of_all_unsynced_writes)
{
    begin_cluster(5, 0);
    for (int i = 0; i < 20; i++) {
        hold_disk(1 + (raft_id)i % 5);
        propose(1);
        settle();
        release_disk(1 + (raft_id)(i + 3) % 5);
    }
    raft_index committed = commit_of(1);
    assert_true(committed > 5);
    for (raft_id id = 1; id <= 5; id++) {
        crash(id);
        release_disk(id);
    }
    drop_all();
    raft_network_start_all(network);
    for (raft_id id = 1; leader() == 0; id = id % 5 + 1)
        time_out(id);
    assert_true(commit_of(leader()) >= committed);
}

/* After a crash, any part of a write from its beginning may be on disk (raft.h). */
TEST(recovery_works_from_any_part_of_a_write)
{
    for (size_t records = 0; records <= 5; records++) {
        NETWORK(.nodes = 3);
        start_with(1, "1 1 1", 1);
        start_with(2, "1 2 2 2", 2);
        start_with(3, "1 2 2 2", 2);
        hold_disk(1);
        append(2, 2, 1, 1, "2 2 2", 0); /* truncation, three entries, term 2 */
        raft_network_crash(network, 1, records);
        release_disk(1);
        start(1);
        elect(2);
        assert_log(1, "1 2 2 2 3");
    }
}

/* ---- rule 10: the completion of an overwritten write ---- */

TEST(rule_10_the_completion_of_an_overwritten_write_is_ignored)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    append(2, 1, 0, 0, "1 1 1", 0); /* write 1 */
    append(3, 2, 0, 0, "2 2 2", 0); /* write 2 replaces all three */
    raft_network_complete(network, 1, 1);
    assert_int_equal(durable_of(1), 0);
    assert_false(is_sent(RAFT_APPEND_ENTRIES_REPLY, 3));
    raft_network_complete(network, 1, 2);
    assert_int_equal(durable_of(1), 3);
    assert_int_equal(take_append_reply(3).match_index, 3);
}

TEST(rule_10_a_truncation_lowers_the_durable_index)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1 1", 1);
    hold_disk(1);
    assert_int_equal(durable_of(1), 3);
    append(2, 2, 1, 1, "2 2", 0);
    assert_int_equal(durable_of(1), 1);
    complete(1);
    assert_int_equal(durable_of(1), 3);
}

/* Otherwise the leader would count entries that are on one disk only. */
TEST(rule_10_a_leader_does_not_count_an_overwritten_write)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    append(2, 1, 0, 0, "1 1 1 1 1 1", 0); /* write 1: entries 1 to 6 */
    append(3, 2, 0, 0, "2", 0);           /* write 2: only entry 1 */
    time_out(1);
    reply_vote(2, 3, true, true); /* write 3: its vote */
    raft_network_complete(network, 1, 3);
    reply_vote(2, 3, true, false);
    assert_int_equal(propose(1), 3);
    assert_int_equal(durable_of(1), 1);
    matched(2, 3);
    assert_int_equal(commit_of(1), 0);
    complete(1);
    assert_int_equal(commit_of(1), 3);
}

/* ---- rule 15: what a client can know ---- */

TEST(rule_15_a_refused_proposal_is_in_no_log)
{
    begin_cluster(3, 0);
    raft_index last = last_of(1);
    assert_int_equal(propose(2), 0);
    assert_int_equal(node(2)->status, RAFT_NOT_LEADER);
    settle();
    for (raft_id id = 1; id <= 3; id++)
        assert_int_equal(last_of(id), last);
}

TEST(rule_15_an_accepted_proposal_is_undecided_until_its_index_is_committed)
{
    for (int survives = 0; survives < 2; survives++) {
        begin_cluster(3, 0);
        raft_term term = term_of(1);
        raft_index index = propose(1);
        if (survives) {
            raft_network_deliver(network, raft_network_find(network, RAFT_APPEND_ENTRIES, 1, 2));
            complete(2);
        }
        crash(1);
        drop_all();
        forget_leader();
        elect(2);
        assert_true(commit_of(2) >= index);
        assert_int_equal(raft_entry_at(node(2)->raft, index)->term == term, survives);
    }
}

/* ---- sending ---- */

struct appends {
    size_t count, entries, max_entries, max_bytes;
};

/* The AppendEntries with entries on their way to scripted node 2. */
static struct appends appends(void)
{
    struct appends sum = {0};
    for (struct raft_packet *packet = network->packets; packet; packet = packet->next) {
        const struct raft_append_entries *append = &packet->message.append_entries;
        size_t bytes = 0;
        if (packet->message.type != RAFT_APPEND_ENTRIES || packet->message.to != 2 ||
            append->entry_count == 0)
            continue;
        for (size_t i = 0; i < append->entry_count; i++)
            bytes += append->entries[i].bytes;
        sum.count++;
        sum.entries += append->entry_count;
        if (append->entry_count > sum.max_entries)
            sum.max_entries = append->entry_count;
        if (append->entry_count > 1 && bytes > sum.max_bytes)
            sum.max_bytes = bytes;
    }
    return sum;
}

/* Node 2 replies to the message with this context. */
static void acknowledge(uint64_t context, raft_index match)
{
    receive((struct raft_message){.type = RAFT_APPEND_ENTRIES_REPLY,
                                  .from = 2,
                                  .term = term_of(1),
                                  .context = context,
                                  .append_entries_reply = {.success = true, .match_index = match}});
}

/* Node 1 leads, and node 2 has replied, so that entries are sent without waiting. */
static void lead_with_follower(void)
{
    start_with(1, "1", 1);
    lead();
    acknowledge(1, 2);
    assert_int_equal(peer(2).state, RAFT_PROGRESS_REPLICATE);
    settle();
    drop_all();
}

static void propose_many(size_t count, size_t bytes)
{
    static const char data[5000];
    struct raft_command commands[100];
    for (size_t i = 0; i < count; i++)
        commands[i] = (struct raft_command){.data = data, .bytes = bytes};
    raft_network_step(network, 1,
                      (struct raft_event){.type = RAFT_EVENT_PROPOSE, .propose = {commands, count}});
}

TEST(a_batch_of_proposals_takes_one_write_and_one_message)
{
    NETWORK(.nodes = 3);
    lead_with_follower();
    hold_disk(1);
    propose_many(100, 10);
    assert_int_equal(node(1)->disk.write_count, 1);
    assert_int_equal(node(1)->disk.writes[0].entry_count, 100);
    assert_int_equal(appends().count, 1);
    assert_int_equal(appends().entries, 100);
}

TEST(messages_keep_to_the_limits_of_entries_and_bytes)
{
    NETWORK(.nodes = 3, .batch_entries = 7);
    lead_with_follower();
    propose_many(100, 10);
    assert_int_equal(appends().entries, 100);
    assert_int_equal(appends().max_entries, 7);
    assert_int_equal(appends().count, 15);

    NETWORK(.nodes = 3, .batch_bytes = 100);
    lead_with_follower();
    propose_many(20, 30);
    propose_many(1, 5000); /* a single entry is always sent */
    assert_int_equal(appends().entries, 21);
    assert_int_equal(appends().max_bytes, 90);
}

TEST(the_number_of_messages_without_a_reply_is_limited)
{
    NETWORK(.nodes = 3, .batch_entries = 1, .inflight_appends = 3);
    lead_with_follower();
    propose_many(10, 1);
    assert_int_equal(appends().count, 3);
    acknowledge(take(RAFT_APPEND_ENTRIES, 2).context, 3);
    assert_int_equal(appends().count, 3); /* one was taken, the next was sent */
    acknowledge(0, 3);                    /* the reply to a heartbeat */
    assert_int_equal(appends().count, 3);
}

TEST(a_follower_whose_log_is_not_known_gets_one_message_at_a_time)
{
    NETWORK(.nodes = 3, .batch_entries = 1);
    start(1);
    time_out(1);
    reply_vote(2, 1, true, true);
    settle();
    reply_vote(2, 1, true, false);
    propose_many(10, 1);
    propose_many(10, 1);
    assert_int_equal(appends().count, 1);
}

TEST(an_unreachable_follower_gets_only_heartbeats_until_it_replies)
{
    NETWORK(.nodes = 3);
    lead_with_follower();
    unreachable(1, 2);
    for (int i = 0; i < 4; i++) {
        propose_many(10, 1);
        pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    }
    assert_int_equal(appends().count, 0);
    assert_true(is_sent(RAFT_APPEND_ENTRIES, 2));
    drop_all();
    acknowledge(0, 2);
    assert_int_equal(appends().entries, 40);
}

TEST(a_window_that_fails_in_part_is_sent_again_once)
{
    NETWORK(.nodes = 3, .batch_entries = 1);
    lead_with_follower();
    propose_many(10, 1);
    uint64_t first = take(RAFT_APPEND_ENTRIES, 2).context;
    drop_all();
    for (uint64_t i = 0; i < 4; i++) {
        unreachable(1, 2);
        acknowledge(first + i, 3 + i);
    }
    acknowledge(0, 6); /* the reply to a heartbeat */
    assert_int_equal(appends().entries, 6);
}

/* Its refusals would otherwise cause an endless exchange: each one the next message, at once. */
TEST(a_follower_that_lost_acknowledged_entries_gets_only_heartbeats)
{
    NETWORK(.nodes = 3);
    lead_with_follower();
    propose(1);
    drop_all();
    for (int i = 0; i < 100; i++)
        conflicted(2, 1, 0);
    assert_int_equal(appends().count, 0);
}

/* ---- lost messages are sent again ---- */

TEST(a_lost_append_is_sent_again)
{
    enum { BY_TIMEOUT, WHILE_READS_SEND_HEARTBEATS, AFTER_AN_ERROR, AFTER_A_DUPLICATE, CASES };
    for (int i = 0; i < CASES; i++) {
        begin_cluster(3, 0);
        crash(3);
        if (i == AFTER_A_DUPLICATE) { /* two replies must not count as those to both messages */
            propose(1);
            raft_network_duplicate(network, raft_network_find(network, RAFT_APPEND_ENTRIES, 1, 2));
            while (raft_network_find(network, RAFT_APPEND_ENTRIES, 1, 3))
                take(RAFT_APPEND_ENTRIES, 3);
        }
        raft_index index = propose(1);
        struct raft_packet *lost = raft_network_find(network, RAFT_APPEND_ENTRIES, 1, 2);
        while (lost->message.to != 2 || lost->message.append_entries.entries[0].index != index)
            lost = lost->next;
        raft_network_drop(network, lost);
        if (i == AFTER_AN_ERROR)
            unreachable(1, 2);
        for (uint64_t context = 1; context < 200; context++) {
            if (i == WHILE_READS_SEND_HEARTBEATS)
                request_read(1, context);
            run(10);
            if (i == AFTER_AN_ERROR && context == 6) /* with the next heartbeat */
                assert_int_equal(commit_of(1), index);
        }
        assert_int_equal(commit_of(1), index);
        assert_int_equal(role_of(1), RAFT_LEADER);
    }
}

/* Copies would delay a slow follower further, until nothing new reaches it. */
TEST(a_slow_follower_gets_no_copies)
{
    NETWORK(.nodes = 3);
    lead_with_follower();
    propose_many(100, 10);
    for (int i = 0; i < 100; i++) {
        matched(3, last_of(1)); /* else the leader steps down */
        acknowledge(0, 2);      /* heartbeats are answered in time */
        pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    }
    assert_int_equal(appends().entries, 100);
}

TEST(a_follower_with_a_hung_disk_gets_new_entries_up_to_a_window_of_full_messages)
{
    for (size_t window = 1; window <= 8; window++) {
        for (size_t bytes = 5; bytes <= 100; bytes += 5) {
            NETWORK(.nodes = 3, .batch_entries = 10, .batch_bytes = 200, .inflight_appends = window);
            lead_with_follower();
            for (int i = 0; i < 200; i++) {
                propose_many(1, bytes);
                matched(3, last_of(1));
                acknowledge(0, 2);
                pass(1, RAFT_NETWORK_HEARTBEAT_MS);
            }
            size_t entries = appends().entries;
            assert_true(entries <= window * 10 && entries * bytes <= window * 200);
            assert_true(entries > (window - 1) * 10 || entries * bytes > (window - 1) * 200);
        }
    }
}

/* The leader checks with an empty AppendEntries whether entry 3 has arrived. Unlike a heartbeat, this does
 * not mean that the server has acknowledged it. */
TEST(a_check_for_lost_entries_is_no_sign_of_a_lost_log)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1", 1);
    receive((struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                  .from = 2,
                                  .term = 1,
                                  .context = 7,
                                  .append_entries = {.prev_log_index = 3, .prev_log_term = 1}});
    assert_int_equal(take_append_reply(2).conflict_index, 3);
    assert_false(raft_lacks_acknowledged(node(1)->raft));
}

/* A new leader knows of no match at first, so its heartbeats claim little. */
TEST(a_lost_log_is_remembered_until_it_is_repaired)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1", 1);
    struct raft_message heartbeat = {.type = RAFT_APPEND_ENTRIES,
                                     .from = 2,
                                     .term = 1,
                                     .append_entries = {.prev_log_index = 5, .prev_log_term = 1}};
    receive(heartbeat);
    assert_int_equal(raft_lost_entry(node(1)->raft).index, 5);
    heartbeat.term = 2;
    heartbeat.append_entries.prev_log_index = 2;
    receive(heartbeat);
    assert_int_equal(raft_lost_entry(node(1)->raft).index, 5);
    append(2, 2, 2, 1, "1 1 1", 0);
    assert_false(raft_lacks_acknowledged(node(1)->raft));
}

TEST(a_follower_that_lost_unsynced_entries_gets_them_again)
{
    begin_cluster(3, 0);
    hold_disk(2);
    propose(1);
    propose(1);
    run(20);
    raft_network_crash(network, 2, 1); /* one of the two reaches the disk */
    release_disk(2);
    start(2);
    run(1000);
    assert_int_equal(commit_of(2), last_of(1));
}

/* After a restart of all servers, a new leader does not know yet what was committed. */
TEST(a_follower_has_caught_up_only_with_a_committed_entry_of_the_leaders_term)
{
    NETWORK(.nodes = 3);
    start_with(1, "1", 1);
    append(2, 2, 0, 0, "", 0);
    assert_false(raft_has_caught_up(node(1)->raft));
    append(2, 2, 1, 1, "1", 4);
    assert_false(raft_has_caught_up(node(1)->raft));
    append(2, 2, 2, 1, "1 2", 9);
    assert_true(raft_has_caught_up(node(1)->raft));
    append(3, 3, 4, 2, "", 20);
    assert_true(raft_has_caught_up(node(1)->raft));
}
