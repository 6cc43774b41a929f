/* Compaction and the boundary that it leaves (rule 11), and the installation of a leader's snapshot (rule
 * 12). */
#include "unit/raft/fixture.h"

/* Node 1 follows node 2 in term 5, with this log, committed up to `commit`. */
static void follow_2(const char *log, raft_index commit)
{
    NETWORK(.nodes = 3);
    start(1);
    append(2, 5, 0, 0, log, commit);
    settle();
    drop_all();
    assert_int_equal(commit_of(1), commit);
}

static void compact(raft_id id, raft_index index, raft_index keep_from)
{
    assert_true(raft_network_snapshot(network, id, index, keep_from));
}

/* ---- compaction ---- */

TEST(a_snapshot_shortens_the_log_as_far_as_allowed)
{
    static const struct {
        raft_index snapshot, keep_from, first;
    } cases[] = {{3, 9, 4}, {3, 4, 4}, {3, 2, 2}, {3, 1, 1}, {3, 0, 1}, {4, 5, 5}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        follow_2("1 1 2 2 5 5", 4);
        compact(1, cases[i].snapshot, cases[i].keep_from);
        if (raft_first_index(node(1)->raft) != cases[i].first || node(1)->log_first != cases[i].first)
            fail_msg("case %zu: the log begins at %d", i, (int)raft_first_index(node(1)->raft));
        assert_int_equal(durable_of(1), 6);
        assert_int_equal(commit_of(1), 4);
    }
}

TEST(snapshots_are_possible_at_committed_and_known_entries)
{
    struct raft_snapshot snapshot;
    follow_2("1 1 2 2 5 5", 4);
    assert_false(raft_snapshot_at(node(1)->raft, 0, &snapshot));
    assert_false(raft_snapshot_at(node(1)->raft, 5, &snapshot));
    compact(1, 3, 4);
    assert_false(raft_snapshot_at(node(1)->raft, 2, &snapshot));
    assert_true(raft_snapshot_at(node(1)->raft, 3, &snapshot));
    assert_int_equal(snapshot.term, 2);
    assert_int_equal(snapshot.configuration.count, 3);
    snapshot.index = 2; /* an older one changes nothing */
    raft_network_step(network, 1,
                      (struct raft_event){.type = RAFT_EVENT_SNAPSHOT, .compact = {&snapshot, 3}});
    assert_int_equal(raft_first_index(node(1)->raft), 4);

    /* Not before the members are known. */
    NETWORK(.nodes = 3, .founders = 2);
    start(3);
    struct raft_entry noop = {.index = 1, .term = 1, .type = RAFT_ENTRY_NOOP};
    receive(
        (struct raft_message){.type = RAFT_APPEND_ENTRIES,
                              .from = 2,
                              .to = 3,
                              .term = 1,
                              .append_entries = {.entries = &noop, .entry_count = 1, .leader_commit = 1}});
    assert_int_equal(commit_of(3), 1);
    assert_false(raft_snapshot_at(node(3)->raft, 1, &snapshot));
}

TEST(rule_11_a_snapshot_has_the_members_in_force_at_its_index)
{
    static const struct {
        raft_index index, configuration;
        size_t count;
    } at[] = {{1, 0, 3}, {2, 2, 3}, {3, 3, 4}, {4, 3, 4}, {5, 5, 5}, {6, 5, 5}};
    struct raft_snapshot snapshot;
    begin_cluster(5, 3);
    for (raft_id id = 4; id <= 5; id++) { /* entries 3 and 5 */
        assert_int_equal(change(1, ADD, id, LEARNER), RAFT_OK);
        propose(1);
        settle();
    }
    beat(1, 1);
    for (size_t i = 0; i < COUNT(at); i++) {
        assert_true(raft_snapshot_at(node(1)->raft, at[i].index, &snapshot));
        assert_int_equal(snapshot.configuration.index, at[i].configuration);
        assert_int_equal(snapshot.configuration.count, at[i].count);
    }
    compact(1, 4, 5); /* the log still has the newest members, the other log does not */
    compact(2, 5, 6);
    for (raft_id id = 1; id <= 2; id++) {
        restart(id);
        assert_int_equal(members_of(id)->index, 5);
        assert_int_equal(members_of(id)->count, 5);
        assert_int_equal(commit_of(id), 3 + id);
    }
}

TEST(rule_12_the_disk_keeps_entries_until_their_replacement_is_durable)
{
    NETWORK(.nodes = 3);
    start(1);
    hold_disk(1);
    append(2, 1, 0, 0, "1 1 1", 3); /* committed by the others */
    compact(1, 3, 4);
    assert_int_equal(raft_first_index(node(1)->raft), 4);
    assert_int_equal(node(1)->log_first, 1);
    complete(1);
    assert_int_equal(node(1)->log_first, 4);
}

TEST(a_long_log_is_freed_in_small_steps)
{
    struct raft_command commands[1000];
    for (size_t i = 0; i < COUNT(commands); i++)
        commands[i] = (struct raft_command){.data = "0123456789", .bytes = 10};
    begin_cluster(1, 0);
    for (int round = 0; round < 20; round++) {
        for (int i = 0; i < 5; i++) {
            raft_network_step(
                network, 1,
                (struct raft_event){.type = RAFT_EVENT_PROPOSE, .propose = {commands, COUNT(commands)}});
            complete(1);
        }
        raft_index commit = commit_of(1);
        compact(1, commit, commit - 99);
        for (raft_index i = commit - 99; i <= commit; i++)
            assert_int_equal(raft_entry_at(node(1)->raft, i)->index, i);
        assert_null(raft_entry_at(node(1)->raft, commit - 100));
    }
}

/* ---- rule 11: a follower at the boundary ---- */

TEST(rule_11_appends_below_the_boundary_are_skipped)
{
    static const struct {
        raft_index prev;
        raft_term prev_term;
        const char *terms, *log;
        raft_index match;
    } cases[] = {
        {0, 0, "", "5 5", 0},        {0, 0, "1 1", "5 5", 2},         {1, 1, "1 2 2 5", "5 5", 5},
        {1, 1, "1 2", "5 5", 3},     {2, 1, "2 2 5 5 5", "5 5 5", 7}, {4, 2, "5", "5 5", 5},
        {4, 2, "5 5 5", "5 5 5", 7},
    };
    for (int restarted = 0; restarted < 2; restarted++)
        for (size_t i = 0; i < COUNT(cases); i++) {
            follow_2("1 1 2 2 5 5", 4);
            compact(1, 4, 5);
            if (restarted)
                restart(1);
            append(2, 5, cases[i].prev, cases[i].prev_term, cases[i].terms, 3);
            settle();
            assert_log(1, cases[i].log);
            struct raft_append_entries_reply reply = take_append_reply(2);
            if (!reply.success || reply.match_index != cases[i].match)
                fail_msg("case %zu: match %d", i, (int)reply.match_index);
        }
}

TEST(rule_11_entries_next_to_the_boundary_are_compared)
{
    follow_2("1 1 2 2 2 2", 4);
    compact(1, 4, 5);
    append(2, 5, 4, 3, "5", 4); /* contradicts what is committed */
    assert_int_equal(raft_dropped_messages(node(1)->raft), 1);
    assert_log(1, "2 2");
    append(3, 6, 6, 4, "6", 4);
    settle();
    struct raft_append_entries_reply reply = take_append_reply(3);
    assert_false(reply.success);
    assert_int_equal(reply.conflict_index, 5); /* not before the boundary */
    assert_int_equal(reply.conflict_term, 2);
    append(3, 6, 4, 2, "4 4 6", 4);
    assert_log(1, "4 4 6");
}

/* ---- rule 11: a leader at the boundary ---- */

/* Node 1 leads term 6 with the log "1 1 2 2 5 5 6" and a snapshot up to entry 4. */
static void lead_after_snapshot(bool restarted, raft_index keep_from)
{
    follow_2("1 1 2 2 5 5", 4);
    compact(1, 4, keep_from);
    if (restarted)
        restart(1);
    forget_leader();
    assert_int_equal(lead(), 6);
}

TEST(a_follower_that_needs_compacted_entries_gets_a_snapshot)
{
    static const struct {
        bool restarted;
        raft_index keep_from, conflict;
        raft_term conflict_term;
        bool needs_snapshot;
    } cases[] = {
        {false, 5, 5, 0, false}, /* the term of entry 4 is known */
        {true, 5, 5, 0, false},  /* from the snapshot */
        {false, 5, 4, 0, true},  {false, 5, 1, 0, true},
        {false, 3, 3, 0, false}, {true, 3, 3, 0, true},   /* the term of entry 2 is not known any more */
        {true, 3, 4, 0, false},  {false, 5, 3, 2, false}, /* entry 4 is the leader's last one of term 2 */
        {false, 5, 2, 1, true},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        lead_after_snapshot(cases[i].restarted, cases[i].keep_from);
        conflicted(2, cases[i].conflict, cases[i].conflict_term);
        if (is_sent(RAFT_INSTALL_SNAPSHOT, 2) != cases[i].needs_snapshot ||
            (peer(2).state == RAFT_PROGRESS_SNAPSHOT) != cases[i].needs_snapshot)
            fail_msg("case %zu", i);
    }
}

TEST(a_follower_gets_only_heartbeats_while_it_receives_a_snapshot)
{
    lead_after_snapshot(false, 5);
    matched(3, 2);
    conflicted(2, 1, 0);
    drop_all();
    propose(1);
    assert_false(is_sent(RAFT_APPEND_ENTRIES, 2));
    conflicted(2, 1, 0); /* of an earlier message */
    assert_int_equal(peer(2).state, RAFT_PROGRESS_SNAPSHOT);
    pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    for (raft_id id = 2; id <= 3; id++) { /* the term of the entry at which node 3 matches is not known */
        struct raft_append_entries beat = take(RAFT_APPEND_ENTRIES, id).append_entries;
        assert_int_equal(beat.prev_log_index, 0);
        assert_int_equal(beat.entry_count, 0);
    }
    assert_false(is_sent(RAFT_INSTALL_SNAPSHOT, 2));
    receive((struct raft_message){.type = RAFT_INSTALL_SNAPSHOT_REPLY,
                                  .from = 2,
                                  .term = 6,
                                  .install_snapshot_reply = {.match_index = 4}});
    assert_int_equal(peer(2).state, RAFT_PROGRESS_REPLICATE);
    assert_int_equal(take(RAFT_APPEND_ENTRIES, 2).append_entries.entry_count, 4);
}

TEST(an_interrupted_snapshot_is_sent_again)
{
    lead_after_snapshot(false, 5);
    conflicted(2, 1, 0);
    drop_all();
    unreachable(1, 2);
    propose(1);
    assert_false(is_sent(RAFT_INSTALL_SNAPSHOT, 2));
    matched(2, 0); /* it is back */
    assert_true(is_sent(RAFT_INSTALL_SNAPSHOT, 2));
    /* If nobody reports an error, it is repeated once per election timeout. */
    drop_all();
    for (int i = 0; i < 2 * RAFT_NETWORK_ELECTION_MAX_MS / RAFT_NETWORK_HEARTBEAT_MS; i++) {
        node(1)->clock_ms += RAFT_NETWORK_HEARTBEAT_MS;
        matched(2, 0);
    }
    take(RAFT_INSTALL_SNAPSHOT, 2);
    take(RAFT_INSTALL_SNAPSHOT, 2);
    assert_false(is_sent(RAFT_INSTALL_SNAPSHOT, 2));
}

/* ---- installation ---- */

TEST(rule_12_a_snapshot_replaces_a_log_without_its_entry)
{
    static const struct {
        const char *log;
        raft_index commit;
    } cases[] = {{"", 0}, {"1", 1}, {"1 1 2", 2}, {"1 1 2 2 2 2 2 2 2", 2}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        follow_2(cases[i].log, cases[i].commit);
        struct raft_snapshot snapshot = snapshot_of(6, 4);
        hold_disk(1);
        install(2, 5, &snapshot);
        assert_true(node(1)->configuration_changed);
        assert_int_equal(raft_first_index(node(1)->raft), 7);
        assert_int_equal(last_of(1), 6);
        assert_int_equal(commit_of(1), 6);
        assert_true(durable_of(1) <= cases[i].commit);
        append(2, 5, 6, 4, "5", 6);
        assert_int_equal(node(1)->log_first, 1);
        assert_false(is_sent(RAFT_INSTALL_SNAPSHOT_REPLY, 2));
        assert_false(is_sent(RAFT_APPEND_ENTRIES_REPLY, 2));
        complete(1);
        assert_int_equal(take(RAFT_INSTALL_SNAPSHOT_REPLY, 2).install_snapshot_reply.match_index, 6);
        assert_int_equal(take_append_reply(2).match_index, 7);
        assert_int_equal(node(1)->log_first, 7);
        assert_log(1, "5");
    }
}

TEST(a_log_with_the_entry_of_the_snapshot_keeps_what_follows)
{
    follow_2("1 1 2 2 5 5", 2);
    struct raft_snapshot snapshot = snapshot_of(4, 2);
    install(2, 5, &snapshot);
    assert_false(node(1)->disk.writes[0].installs);
    settle();
    assert_log(1, "5 5");
    assert_int_equal(commit_of(1), 4);
    assert_int_equal(durable_of(1), 6);
    assert_int_equal(take(RAFT_INSTALL_SNAPSHOT_REPLY, 2).install_snapshot_reply.match_index, 4);
}

TEST(rule_10_an_earlier_write_does_not_make_an_installation_durable)
{
    for (int keeps_log = 0; keeps_log < 2; keeps_log++) {
        NETWORK(.nodes = 3);
        start(1);
        hold_disk(1);
        append(2, 2, 0, 0, "1 1 1 1", 0); /* write 1 */
        struct raft_snapshot snapshot = snapshot_of(keeps_log ? 2 : 6, keeps_log ? 1 : 2);
        install(2, 2, &snapshot); /* write 2 */
        assert_int_equal(durable_of(1), 0);
        raft_network_complete(network, 1, 1);
        assert_int_equal(durable_of(1), 0);
        assert_int_equal(node(1)->log_first, 1);
        assert_false(is_sent(RAFT_INSTALL_SNAPSHOT_REPLY, 2));
        raft_network_complete(network, 1, 2);
        assert_int_equal(durable_of(1), keeps_log ? 4 : 6);
        assert_int_equal(node(1)->log_first, keeps_log ? 3 : 7);
    }
}

TEST(rule_11_a_stale_snapshot_changes_nothing)
{
    follow_2("1 1 2 2 5 5", 4);
    hold_disk(1);
    for (raft_index index = 2; index <= 4; index += 2) {
        struct raft_snapshot snapshot = snapshot_of(index, index == 2 ? 1 : 2);
        install(2, 5, &snapshot);
        assert_int_equal(node(1)->disk.write_count, 0);
        assert_int_equal(raft_first_index(node(1)->raft), 1);
        /* The leader continues with entries. */
        assert_int_equal(take(RAFT_INSTALL_SNAPSHOT_REPLY, 2).install_snapshot_reply.match_index, 4);
    }
    struct raft_snapshot snapshot = snapshot_of(9, 3);
    install(2, 4, &snapshot); /* of a deposed leader */
    struct raft_message reply = take(RAFT_INSTALL_SNAPSHOT_REPLY, 2);
    assert_int_equal(reply.term, 5);
    assert_int_equal(reply.install_snapshot_reply.match_index, 0);
    assert_int_equal(node(1)->installs, 0);
}

TEST(invalid_snapshots_are_dropped)
{
    for (int i = 0; i < 8; i++) {
        follow_2("1 1 2 2", 4);
        struct raft_snapshot snapshot = snapshot_of(9, 5);
        struct raft_configuration *members = &snapshot.configuration;
        snapshot.index = i == 0 ? 0 : i == 1 ? UINT64_MAX : 9;
        /* none; after the leader's; before that of committed entries */
        snapshot.term = i == 2 ? 0 : i == 3 ? 6 : i == 4 ? 1 : 5;
        members->count = i == 5 ? 0 : 3;
        members->index = i == 6 ? 10 : 1;
        members->members[0].id = i == 7 ? 2 : 1;
        struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .from = 2, .to = 1, .term = 5};
        message.install_snapshot.snapshot = &snapshot;
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_MESSAGE, .message = &message});
        if (raft_dropped_messages(node(1)->raft) != 1 || node(1)->installs != 0)
            fail_msg("case %d was not dropped", i);
    }
}

TEST(a_leader_of_an_older_term_accepts_a_snapshot)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1", 1);
    raft_term term = lead();
    propose(1);
    request_read(1, 7);
    struct raft_snapshot snapshot = snapshot_of(8, term + 1);
    install(2, term + 1, &snapshot);
    assert_int_equal(role_of(1), RAFT_FOLLOWER);
    assert_int_equal(leader_of(1), 2);
    assert_int_equal(last_of(1), 8);
    assert_int_equal(node(1)->reads[0].status, RAFT_NOT_LEADER);
}

TEST(members_after_an_installation)
{
    for (int keeps_log = 0; keeps_log < 2; keeps_log++) {
        struct raft_snapshot snapshot;
        begin_cluster(5, 3);
        raft_network_cut(network, 1, 3, true);
        assert_int_equal(change(1, ADD, 4, LEARNER), RAFT_OK); /* entry 3 */
        settle();
        assert_true(raft_snapshot_at(node(1)->raft, 3, &snapshot));
        /* Node 3 has entries 3 to 5, of which 5 adds another member, but does not know the commit index. */
        if (keeps_log) {
            propose(1);
            settle();
            assert_int_equal(change(1, ADD, 5, LEARNER), RAFT_OK);
            receive((struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                          .from = 1,
                                          .to = 3,
                                          .term = term_of(1),
                                          .append_entries = {.prev_log_index = 2,
                                                             .prev_log_term = term_of(1),
                                                             .entries = raft_entry_at(node(1)->raft, 3),
                                                             .entry_count = 3}});
            settle();
        }
        receive((struct raft_message){.type = RAFT_INSTALL_SNAPSHOT,
                                      .from = 1,
                                      .to = 3,
                                      .term = term_of(1),
                                      .install_snapshot = {&snapshot}});
        settle();
        assert_int_equal(node(3)->installs, 1);
        assert_int_equal(kind_at(3, 4), LEARNER);
        assert_int_equal(kind_at(3, 5), keeps_log ? LEARNER : 0);
    }
}

TEST(an_uncommitted_change_of_members_ends_with_the_log_that_a_snapshot_replaces)
{
    begin_cluster(3, 0);
    isolate(1);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
    complete(1);
    forget_leader();
    elect(2);
    for (int i = 0; i < 5; i++)
        propose(2);
    settle();
    compact(2, commit_of(2), commit_of(2) + 1);
    heal();
    beat(2, 5);
    assert_int_equal(node(1)->installs, 1);
    assert_int_equal(kind_at(1, 3), VOTER);
    assert_int_equal(commit_of(1), last_of(2));
}

/* The cluster's log is "1 2 3 3 3 3", and a snapshot covers five entries. Node 1 crashes with three writes
 * under way: an append, the installation with a new term, and the next append. */
TEST(rule_12_a_crash_during_an_installation_leaves_the_old_state_or_the_new_one)
{
    static const char *const logs[] = {"", "1", "1 1 1", "1 1 1 1 1 1 1 1", "1 2 3 3 3 3"};
    for (size_t i = 0; i < COUNT(logs); i++)
        for (size_t records = 0; records <= 7; records++)
            for (int has_file = 0; has_file < 2; has_file++) {
                NETWORK(.nodes = 3);
                struct raft_snapshot snapshot = snapshot_of(5, 3);
                start_with(1, logs[i], 3);
                hold_disk(1);
                append(2, 3, 0, 0, "1", 0);
                if (has_file) {
                    install(2, 4, &snapshot);
                    append(2, 4, 5, 3, "3", 5);
                }
                raft_network_crash(network, 1, records);
                release_disk(1);
                start(1);
                if (commit_of(1) !=
                    (has_file ? 5 : 0)) /* a complete file counts, with or without its record */
                    fail_msg("log %zu, %zu records: commit %d", i, records, (int)commit_of(1));
                start_with(2, "1 2 3 3 3 3", 3);
                start_with(3, "1 2 3 3 3 3", 3);
                drop_all();
                elect(2);
                beat(2, 5);
                assert_int_equal(commit_of(1), last_of(2));
            }
}
