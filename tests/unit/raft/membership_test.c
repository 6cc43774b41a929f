/* Changes of the members: which are refused, from when on they count, how they are undone (rule 13), how
 * servers join (§4.2.1) and leave (§4.2.2, §4.2.3), and which format of commands a cluster uses. */
#include "unit/raft/fixture.h"

#include "raft/configuration.h"

static void bootstrap(raft_id id, const struct raft_configuration *configuration)
{
    raft_network_step(network, id,
                      (struct raft_event){.type = RAFT_EVENT_BOOTSTRAP, .bootstrap = configuration});
}

/* Changes the members, and waits until the change is committed and known everywhere. */
static void change_now(raft_id id, enum raft_change_type type, raft_id member, enum raft_member_kind kind)
{
    assert_int_equal(change(id, type, member, kind), RAFT_OK);
    settle();
    beat(id, 5);
}

/* ---- the first members ---- */

TEST(a_first_election_that_is_repeated_keeps_its_reason)
{
    NETWORK(.nodes = 3);
    struct raft_configuration founders = network->bootstrap;
    network->bootstrap.count = 0;
    start(1);
    bootstrap(1, &founders);
    time_out(1);
    reply_vote(2, 1, true, true);
    settle();
    assert_int_equal(term_of(1), 1);
    time_out(1); /* no votes have come */
    assert_string_equal(node(1)->reason, "new cluster");
}

TEST(a_server_without_members_starts_no_election)
{
    begin_cluster(4, 3);
    for (int i = 0; i < 5; i++)
        time_out(4);
    assert_int_equal(role_of(4), RAFT_FOLLOWER);
    assert_int_equal(term_of(4), 0);
    assert_int_equal(status_of(4), RAFT_STATUS_NONE);
}

TEST(a_cluster_is_bootstrapped_once)
{
    struct raft_configuration members = {.index = 3, .count = 3}, learners, other;
    for (raft_id id = 2; id <= 4; id++)
        members.members[id - 2] = (struct raft_member){.id = id, .kind = VOTER};
    learners = other = members;
    for (size_t i = 0; i < 3; i++)
        learners.members[i].kind = LEARNER;
    other.count = 2;
    for (int has_noop = 0; has_noop < 2; has_noop++) { /* of the first leader: it names no members */
        NETWORK(.nodes = 4, .founders = 1);
        start(4);
        if (has_noop) {
            struct raft_entry noop = {.index = 1, .term = 1, .type = RAFT_ENTRY_NOOP};
            struct raft_message append = {.type = RAFT_APPEND_ENTRIES, .from = 2, .to = 4, .term = 1};
            append.append_entries = (struct raft_append_entries){.entries = &noop, .entry_count = 1};
            receive(append);
        }
        bootstrap(4, &learners);
        assert_int_equal(members_of(4)->count, 0);
        bootstrap(4, &members);
        bootstrap(4, &other);
        assert_int_equal(members_of(4)->count, 3);
        assert_int_equal(members_of(4)->index, 0);
        assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
    }
}

TEST(the_first_leader_records_the_members_in_the_log)
{
    begin_cluster(3, 0);
    const struct raft_entry *entry = raft_entry_at(node(3)->raft, 2);
    struct raft_configuration configuration;
    assert_int_equal(entry->type, RAFT_ENTRY_CONFIGURATION);
    assert_true(raft_configuration_decode(entry->data, entry->bytes, 2, &configuration));
    assert_int_equal(configuration.count, 3);
    assert_string_equal(configuration.members[2].address, "node-3");
    crash(1);
    forget_leader();
    elect(2);
    assert_int_equal(last_of(2), 3); /* only a no-op is added */
    restart(3);
    assert_int_equal(members_of(3)->index, 2);
}

/* ---- refused changes ---- */

TEST(impossible_changes_are_refused)
{
    static const struct {
        size_t voters;
        raft_id at;
        enum raft_change_type type;
        raft_id member;
        enum raft_status status;
    } changes[] = {
        {3, 2, ADD, 4, RAFT_NOT_LEADER},         {3, 1, ADD, 0, RAFT_UNKNOWN_MEMBER},
        {3, 1, ADD, 2, RAFT_ALREADY_MEMBER},     {3, 1, ADD, 1, RAFT_ALREADY_MEMBER},
        {3, 1, REMOVE, 4, RAFT_UNKNOWN_MEMBER},  {3, 1, PROMOTE, 4, RAFT_UNKNOWN_MEMBER},
        {3, 1, PROMOTE, 2, RAFT_ALREADY_MEMBER}, {3, 1, PROMOTE, 1, RAFT_ALREADY_MEMBER},
        {1, 1, REMOVE, 1, RAFT_LAST_VOTER},
    };
    for (size_t i = 0; i < COUNT(changes); i++) {
        begin_cluster(5, changes[i].voters);
        if (changes[i].voters == 1)
            change_now(1, ADD, 5, LEARNER);
        raft_index last = last_of(1);
        if (change(changes[i].at, changes[i].type, changes[i].member, LEARNER) != changes[i].status ||
            last_of(1) != last)
            fail_msg("case %zu: status %d", i, (int)node(changes[i].at)->status);
    }
}

TEST(no_removal_leaves_a_group_whose_majority_is_down)
{
    begin_cluster(3, 0);
    assert_int_equal(leader(), 1);
    crash(3);
    run(5000);
    raft_index last = last_of(1);
    assert_int_equal(change(1, REMOVE, 2, VOTER), RAFT_NO_MAJORITY);
    assert_int_equal(change(1, REMOVE, 1, VOTER), RAFT_NO_MAJORITY);
    assert_int_equal(last_of(1), last);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK); /* the other order */
    settle();
    assert_int_equal(change(1, REMOVE, 2, VOTER), RAFT_OK);
}

TEST(no_removal_relies_on_a_voter_whose_disk_has_stalled)
{
    begin_cluster(3, 0);
    assert_int_equal(leader(), 1);
    hold_disk(2);
    struct raft_change remove = {.type = REMOVE, .member.id = 3, .stored_index = last_of(1) + 1};
    for (int i = 0; i < 3; i++) {
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &remove});
        assert_int_equal(node(1)->status, RAFT_TOO_EARLY);
        assert_int_equal(last_of(1), remove.stored_index); /* one no-op */
        run(50);
    }
    remove.member.id = 2;
    raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &remove});
    assert_int_equal(node(1)->status, RAFT_OK);
}

TEST(no_removal_relies_on_a_leader_whose_disk_has_stalled)
{
    begin_cluster(3, 0);
    assert_int_equal(leader(), 1);
    hold_disk(1);
    struct raft_change remove = {.type = REMOVE, .member.id = 3, .stored_index = last_of(1) + 1};
    for (int i = 0; i < 3; i++) {
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &remove});
        assert_int_equal(node(1)->status, RAFT_TOO_EARLY);
        run(50);
    }
}

TEST(no_voter_is_replaced_if_the_others_have_no_majority)
{
    begin_cluster(3, 0);
    assert_int_equal(leader(), 1);
    crash(3);
    run(5000);
    struct raft_change add = {.type = ADD, .member = {.id = 9, .address = "node-2"}};
    raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &add});
    assert_int_equal(node(1)->status, RAFT_NO_MAJORITY);
}

TEST(a_new_leader_removes_nobody_before_it_knows_who_is_down)
{
    begin_cluster(3, 0);
    crash(3);
    assert_int_equal(transfer(1, 2), RAFT_OK);
    settle();
    assert_int_equal(leader(), 2);
    assert_int_equal(change(2, REMOVE, 1, VOTER), RAFT_TOO_EARLY);
    run(5000);
    assert_int_equal(change(2, REMOVE, 1, VOTER), RAFT_NO_MAJORITY);
}

static enum raft_status move(raft_id id, const char *address)
{
    struct raft_change change = {.type = RAFT_CHANGE_MOVE, .member = {.id = id, .kind = LEARNER}};
    snprintf(change.member.address, sizeof change.member.address, "%s", address);
    raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &change});
    enum raft_status status = node(1)->status;
    settle();
    return status;
}

TEST(a_member_keeps_its_vote_at_a_new_address_and_no_address_is_listed_twice)
{
    begin_cluster(3, 0);
    assert_int_equal(move(2, "a:1"), RAFT_OK);
    assert_int_equal(move(3, "b:1"), RAFT_OK);
    assert_int_equal(move(2, "b:1"), RAFT_OK);
    assert_int_equal(move(7, "c:1"), RAFT_UNKNOWN_MEMBER);
    const struct raft_configuration *members = raft_configuration(node(3)->raft);
    assert_int_equal(members->count, 3);
    for (raft_id id = 2; id <= 3; id++) {
        assert_string_equal(raft_configuration_find(members, id)->address, id == 2 ? "b:1" : "a:1");
        assert_int_equal(raft_configuration_find(members, id)->kind, VOTER);
    }
}

TEST(the_number_of_members_is_limited)
{
    begin_cluster(1, 0);
    for (raft_id id = 100; id < 100 + HIVE_QUEENS - 1; id++) {
        struct raft_change add = {.type = ADD, .member = {.id = id, .kind = LEARNER}};
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &add});
        assert_int_equal(node(1)->status, RAFT_OK);
        drop_all();
        complete(1);
    }
    assert_int_equal(change(1, ADD, 99, LEARNER), RAFT_GROUP_FULL);
}

TEST(rule_13_no_change_before_an_entry_of_the_own_term_is_committed)
{
    NETWORK(.nodes = 3);
    start_with(1, "1 1", 1);
    lead();
    assert_int_equal(change(1, ADD, 7, JOINING), RAFT_TOO_EARLY);
    matched(2, 2); /* all entries of earlier terms */
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_TOO_EARLY);
    matched(2, 3);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
}

/* ---- from when on a change counts ---- */

TEST(a_change_is_in_force_as_soon_as_it_is_appended)
{
    begin_cluster(4, 3);
    for (raft_id id = 2; id <= 4; id++)
        isolate(id);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
    settle();
    assert_int_equal(kind_at(1, 3), 0);
    assert_int_equal(commit_of(1), 2);
    reconnect(2); /* nodes 1 and 2 are a majority of two */
    beat(1, 5);
    assert_int_equal(commit_of(1), 3);
    assert_int_equal(kind_at(2, 3), 0);
}

TEST(learners_do_not_count)
{
    begin_cluster(5, 3);
    change_now(1, ADD, 4, LEARNER);
    change_now(1, ADD, 5, LEARNER);
    assert_int_equal(commit_of(5), last_of(1));
    assert_int_equal(kind_at(1, 4), LEARNER); /* it is promoted only on request */
    isolate(2);
    isolate(3);
    raft_index index = propose(1);
    request_read(1, 1);
    settle();
    assert_int_equal(peer(5).match, index);
    assert_true(commit_of(1) < index);
    assert_int_equal(node(1)->read_count, 0);
    run(RAFT_NETWORK_ELECTION_MAX_MS + RAFT_NETWORK_HEARTBEAT_MS);
    assert_string_equal(node(1)->reason, "lost contact with the majority");
    run(3000);
    assert_int_equal(leader(), 0);
}

TEST(replies_of_non_voters_and_strangers_do_not_count)
{
    NETWORK(.nodes = 5, .founders = 3);
    start(1);
    time_out(1);
    reply_vote(4, 1, true, true);
    reply_vote(5, 1, true, true);
    assert_int_equal(term_of(1), 0);
    assert_false(is_sent(RAFT_REQUEST_VOTE, 4));
    reply_vote(2, 1, true, true);
    settle();
    reply_vote(4, 1, true, false);
    reply_vote(5, 9, false, false);
    assert_int_equal(role_of(1), RAFT_CANDIDATE);
    assert_int_equal(term_of(1), 1);
    reply_vote(3, 1, true, false);
    matched(4, 2);
    reply_append(5, 7, (struct raft_append_entries_reply){.conflict_index = 1});
    receive((struct raft_message){.type = RAFT_INSTALL_SNAPSHOT_REPLY, .from = 5, .term = 8});
    receive((struct raft_message){.type = RAFT_TIMEOUT_NOW_REPLY, .from = 5, .term = 8});
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(commit_of(1), 0);
}

/* §4.1: the receiver may not know the newest members, so requests of strangers are answered. */
TEST(requests_of_unknown_servers_are_answered)
{
    NETWORK(.nodes = 5, .founders = 3);
    start(1);
    request_vote(4, 1, 5, 1, false);
    settle();
    assert_true(take_vote(4));
    append(4, 1, 0, 0, "1", 0);
    settle();
    assert_true(take_append_reply(4).success);
    assert_int_equal(leader_of(1), 4);
}

/* ---- rule 13: a truncated change is undone ---- */

TEST(rule_13_a_truncated_removal_is_undone)
{
    begin_cluster(3, 0);
    isolate(1);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
    propose(1);
    settle();
    forget_leader();
    elect(2);
    heal();
    beat(2, 5);
    assert_int_equal(node(1)->rollbacks, 1);
    assert_int_equal(members_of(1)->count, 3);
    crash(2); /* node 3 counts again */
    forget_leader();
    elect(1);
    raft_index index = propose(1);
    settle();
    assert_int_equal(commit_of(1), index);
}

TEST(rule_13_a_truncated_promotion_is_undone)
{
    begin_cluster(4, 3);
    change_now(1, ADD, 4, LEARNER);
    isolate(1);
    isolate(4);
    raft_network_cut(network, 1, 4, false);
    assert_int_equal(change(1, PROMOTE, 4, VOTER), RAFT_OK);
    settle();
    assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
    assert_int_equal(commit_of(1), 3); /* two of four */
    forget_leader();
    elect(2);
    heal();
    beat(2, 5);
    assert_int_equal(status_of(4), RAFT_STATUS_LEARNER);
    assert_int_equal(kind_at(1, 4), LEARNER);
}

static void cut_once_2_leads(struct raft_network *of, raft_id id, const struct raft_event *event,
                             const struct raft_update *update, void *context)
{
    (void)event, (void)update, (void)context;
    if (id == 2 && role_of(2) == RAFT_LEADER)
        raft_network_cut(of, 2, 3, true);
}

TEST(a_learner_that_has_the_newest_log_alone_helps_out)
{
    begin_cluster(4, 3);
    change_now(1, ADD, 4, LEARNER);
    isolate(1);
    assert_int_equal(change(1, PROMOTE, 4, VOTER),
                     RAFT_OK); /* from here on, node 1 needs the vote of node 4 */
    settle();
    forget_leader();
    network->observe = cut_once_2_leads; /* its entries reach only node 4 */
    elect(2);
    settle();
    network->observe = NULL;
    assert_true(last_of(1) > last_of(3) && last_of(4) > last_of(3));
    crash(2);
    heal();
    raft_network_run(network, 60000);
    assert_true(leader() == 1 || leader() == 3);
    assert_true(commit_of(leader()) >= last_of(4));
}

/* ---- joining ---- */

TEST(a_joining_server_becomes_a_voter_once_it_has_caught_up)
{
    begin_cluster(4, 3);
    for (int i = 0; i < 20; i++)
        propose(1);
    raft_network_cut(network, 1, 4, true);
    change_now(1, ADD, 4, JOINING);
    assert_int_equal(kind_at(2, 4), JOINING);
    heal();
    beat(1, 5);
    assert_int_equal(kind_at(2, 4), VOTER);
    assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
    isolate(2);
    isolate(3);
    raft_index index = propose(1);
    settle();
    assert_true(commit_of(1) < index); /* two of four */
    reconnect(3);
    beat(1, 5);
    assert_true(commit_of(1) >= index);
}

/* Node 2 replies to all appends: it has the entries up to `match`. */
static void beat_with_replies(raft_index match)
{
    pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    while (is_sent(RAFT_APPEND_ENTRIES, 2))
        receive((struct raft_message){.type = RAFT_APPEND_ENTRIES_REPLY,
                                      .from = 2,
                                      .term = term_of(1),
                                      .context = take(RAFT_APPEND_ENTRIES, 2).context,
                                      .append_entries_reply = {.success = true, .match_index = match}});
}

TEST(a_server_that_catches_up_too_slowly_is_not_promoted)
{
    NETWORK(.nodes = 2, .founders = 1);
    start_with(1, "1", 1);
    elect(1);
    assert_int_equal(change(1, ADD, 2, JOINING), RAFT_OK);
    complete(1);
    for (int round = 0; round < 5; round++) {
        raft_index target = last_of(1);
        propose(1);
        complete(1);
        for (int i = 0; i < 6;
             i++) /* for longer than an election timeout, it lacks the last entry of the round */
            beat_with_replies(target - 1);
        beat_with_replies(target);
        assert_int_equal(kind_at(1, 2), JOINING);
        assert_int_equal(change(1, PROMOTE, 2, VOTER), RAFT_NOT_CAUGHT_UP);
    }
    beat_with_replies(last_of(1)); /* a quick round */
    assert_int_equal(kind_at(1, 2), VOTER);
}

TEST(a_learner_is_promoted_on_request_if_it_is_up_to_date)
{
    begin_cluster(4, 3);
    for (int i = 0; i < 2; i++) { /* it never replied; it has not replied for some time */
        raft_network_cut(network, 1, 4, true);
        if (i == 0)
            change_now(1, ADD, 4, LEARNER);
        beat(1, 10);
        assert_int_equal(change(1, PROMOTE, 4, VOTER), RAFT_NOT_CAUGHT_UP);
        heal();
        beat(1, 5);
    }
    change_now(1, PROMOTE, 4, VOTER);
    assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
}

/* Its disk was lost, so it has a new id. */
TEST(a_server_that_joins_with_the_address_of_a_member_replaces_it)
{
    for (size_t voters = 2; voters <= 3; voters++) {
        raft_id new = voters + 1;
        struct raft_change add = {.type = ADD, .member = {.id = new, .kind = JOINING, .address = "node-1"}};
        begin_cluster(new, voters);
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &add});
        assert_int_equal(node(1)->status, RAFT_ALREADY_MEMBER); /* the leader itself */
        add.member.address[5] = '2';
        raft_network_step(network, 1, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &add});
        assert_int_equal(node(1)->status, RAFT_OK);
        assert_int_equal(members_of(1)->count, voters);
        settle();
        beat(1, 5);
        assert_int_equal(kind_at(1, 2), 0);
        assert_int_equal(kind_at(1, new), VOTER);
        assert_int_equal(status_of(2), RAFT_STATUS_VOTER); /* it no longer exists, so nothing is sent to it */
    }
}

/* ---- removed servers ---- */

TEST(a_removed_server_stays_quiet_and_can_be_added_again)
{
    begin_cluster(4, 0);
    assert_int_equal(change(1, REMOVE, 4, VOTER), RAFT_OK);
    settle();
    assert_int_equal(status_of(4), RAFT_STATUS_REMOVED);
    drop_all();
    for (int i = 0; i < 5; i++)
        pass(4, RAFT_NETWORK_ELECTION_MAX_MS);
    assert_null(network->packets);
    assert_int_equal(leader_of(4), 0);
    change_now(1, ADD, 4, JOINING);
    assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
}

TEST(a_server_that_missed_its_removal_learns_of_it_from_the_voters)
{
    begin_cluster(4, 0);
    isolate(4);
    change_now(1, REMOVE, 4, VOTER);
    heal();
    for (int i = 0; i < 2; i++) { /* and once more after a restart */
        assert_int_equal(status_of(4), RAFT_STATUS_VOTER);
        time_out(4);
        assert_int_equal(status_of(4), RAFT_STATUS_REMOVED);
        time_out(4);
        assert_int_equal(leader(), 1);
        restart(4);
    }
}

TEST(only_committed_removals_are_reported_and_not_to_candidates_with_a_later_change)
{
    begin_cluster(4, 0);
    for (raft_id id = 2; id <= 4; id++)
        hold_disk(id);
    assert_int_equal(change(1, REMOVE, 4, VOTER), RAFT_OK); /* entry 3 */
    settle();
    assert_int_equal(kind_at(2, 4), 0);
    assert_int_equal(status_of(4), RAFT_STATUS_VOTER); /* its vote may be needed for the commit */
    for (raft_index known = 1; known <= 4; known++) {
        receive((struct raft_message){
            .type = RAFT_REQUEST_VOTE,
            .from = 4,
            .to = 2,
            .term = 9,
            .request_vote = {
                .last_log_index = 9, .last_log_term = 9, .pre_vote = true, .configuration_index = known}});
        struct raft_request_vote_reply reply = take_from(RAFT_REQUEST_VOTE_REPLY, 2, 4).request_vote_reply;
        assert_int_equal(reply.removed, known == 2 || known == 3);
        assert_int_equal(reply.vote_granted, known == 4);
        if (known > 1)
            continue;
        for (raft_id id = 2; id <= 4; id++)
            release_disk(id);
        settle();
        beat(1, 1);
        forget_leader();
    }
}

TEST(a_removed_server_gets_no_vote_and_changes_no_term)
{
    begin_cluster(5, 4);
    change_now(1, ADD, 5, LEARNER);
    change_now(1, REMOVE, 4, VOTER);
    forget_leader();
    raft_term term = term_of(2);
    for (raft_id voter = 2; voter <= 5; voter += 3) { /* node 5 has not voted in this term */
        receive((struct raft_message){.type = RAFT_REQUEST_VOTE,
                                      .from = 4,
                                      .to = voter,
                                      .term = voter == 2 ? term + 5 : term,
                                      .request_vote = {.last_log_index = 99, .last_log_term = term}});
        struct raft_request_vote_reply reply =
            take_from(RAFT_REQUEST_VOTE_REPLY, voter, 4).request_vote_reply;
        assert_false(reply.vote_granted);
        assert_true(reply.removed);
        assert_int_equal(term_of(voter), term);
    }
}

TEST(a_removed_server_gets_the_log_until_its_removal_is_committed)
{
    begin_cluster(3, 0);
    isolate(2);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
    settle();
    raft_index index = propose(1);
    settle();
    assert_int_equal(last_of(3), index);
    assert_true(commit_of(1) < index); /* node 3 does not count */
    reconnect(2);
    beat(1, 5);
    assert_int_equal(commit_of(1), index);
    assert_int_equal(status_of(3), RAFT_STATUS_REMOVED);
    propose(1);
    assert_false(is_sent(RAFT_APPEND_ENTRIES, 3));
}

struct removal {
    raft_index index;
    unsigned steps; /* of the leader since it is committed */
};

static void observe_removal(struct raft_network *observed, raft_id id, const struct raft_event *event,
                            const struct raft_update *update, void *observer)
{
    struct removal *removal = observer;
    (void)event;
    (void)observed;
    if (id != 1 || update->commit_index < removal->index || removal->steps++ > 0)
        return;
    assert_int_equal(kind_at(1, 4), JOINING);
    assert_int_equal(update->entry_count, 0);
    assert_true(update->message_count > 0);
}

/* The last message to a removed server points into the log, and another entry could move the log. */
TEST(no_server_is_promoted_in_the_step_that_commits_a_removal)
{
    struct removal removal = {0};
    begin_cluster(4, 3);
    isolate(4);
    assert_int_equal(change(1, ADD, 4, JOINING), RAFT_OK);
    settle();
    isolate(2);
    assert_int_equal(change(1, REMOVE, 3, VOTER), RAFT_OK);
    removal.index = last_of(1);
    reconnect(4);
    beat(1, 3);
    assert_int_equal(peer(4).match, removal.index);
    reconnect(2);
    network->observe = observe_removal;
    network->observer = &removal;
    beat(1, 5);
    assert_true(removal.steps > 1);
    assert_int_equal(kind_at(1, 4), VOTER);
}

TEST(a_reported_removal_counts_for_non_voters_until_a_leader_contacts_them)
{
    struct raft_event removed = {.type = RAFT_EVENT_REMOVED};
    begin_cluster(4, 3);
    for (int i = 0; i < 2; i++) {
        raft_network_step(network, 4, removed);
        assert_int_equal(status_of(4), RAFT_STATUS_REMOVED);
        if (i == 0)
            change_now(1, ADD, 4, LEARNER);
        beat(1, 1);
        assert_int_equal(status_of(4), RAFT_STATUS_LEARNER);
    }
    for (raft_id id = 1; id <= 2; id++) {
        raft_network_step(network, id, removed);
        assert_int_equal(status_of(id), RAFT_STATUS_VOTER);
    }
}

/* ---- a leader that removes itself (§4.2.2) ---- */

TEST(a_leader_that_removes_itself_leads_until_that_is_committed_without_counting_itself)
{
    begin_cluster(3, 0);
    raft_term term = term_of(1);
    isolate(3);
    assert_int_equal(change(1, REMOVE, 1, VOTER), RAFT_OK);
    settle();
    assert_int_not_equal(propose(1), 0);
    settle();
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(commit_of(1), 2); /* one of the two that count */
    reconnect(3);
    while (role_of(1) == RAFT_LEADER)
        beat(1, 1);
    assert_int_equal(status_of(1), RAFT_STATUS_REMOVED);
    assert_true(leader() > 1); /* it has transferred the leadership */
    assert_int_equal(term_of(leader()), term + 1);
}

TEST(a_leader_that_removed_itself_steps_down_after_an_election_timeout_at_the_latest)
{
    NETWORK(.nodes = 3);
    start_with(1, "1", 1);
    lead();
    matched(2, 2);
    matched(3, 2);
    assert_int_equal(change(1, REMOVE, 1, VOTER), RAFT_OK);
    matched(2, 3);
    propose(1); /* the others will never have it */
    matched(3, 3);
    assert_int_equal(propose(1), 0);
    assert_int_equal(node(1)->status, RAFT_TRANSFERRING);
    for (int i = 0; role_of(1) == RAFT_LEADER; i++) {
        assert_true(i < 6);
        matched(2, 3);
        matched(3, 3);
        pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    }
    assert_string_equal(node(1)->reason, "removed from the cluster");
    assert_int_equal(node(1)->transfer_status, RAFT_NOT_LEADER);
}

/* Figure 4.6: node 1 removes itself and crashes before another server has the entry. With two servers, node 2
 * cannot win without node 1, whose log is longer. So node 1 must become a candidate, although its newest
 * configuration does not have it. Its own vote does not count. */
TEST(figure_4_6_a_removed_server_may_be_needed_for_the_commit)
{
    for (size_t nodes = 2; nodes <= 3; nodes++) {
        begin_cluster(nodes, 0);
        assert_int_equal(change(1, REMOVE, 1, VOTER), RAFT_OK);
        complete(1);
        restart(1);
        drop_all();
        forget_leader();
        for (int i = 0; i < 3 && nodes == 2; i++) {
            time_out(2);
            assert_int_not_equal(role_of(2), RAFT_LEADER);
        }
        isolate(nodes == 2 ? 1 : 3); /* node 1 and one of two others are no majority */
        for (int i = 0; i < 5; i++) {
            time_out(1);
            assert_int_not_equal(role_of(1), RAFT_LEADER);
        }
        heal();
        for (int i = 0; i < 5 && status_of(1) == RAFT_STATUS_VOTER; i++) {
            time_out(1);
            beat(1, 5);
        }
        assert_int_equal(status_of(1), RAFT_STATUS_REMOVED);
        elect(2);
        assert_int_equal(commit_of(2), last_of(2));
    }
}

/* ---- formats ---- */

static void begin_with_formats(const unsigned *formats, size_t nodes, size_t founders)
{
    NETWORK(.nodes = nodes, .founders = founders);
    for (raft_id id = 1; id <= nodes; id++) {
        node(id)->config.format = formats[id - 1];
        start(id);
    }
    elect(1);
    settle();
    beat(1, 3);
}

static void upgrade(raft_id id, unsigned format)
{
    node(id)->config.format = format;
    restart(id);
}

TEST(a_format_is_used_once_all_members_can_read_it)
{
    begin_with_formats((const unsigned[]){3, 2, 1, 0}, 4, 3);
    for (raft_id id = 1; id <= 3; id++)
        assert_int_equal(members_of(id)->format, 1);
    upgrade(3, 3);
    beat(1, 5);
    for (raft_id id = 1; id <= 3; id++)
        assert_int_equal(members_of(id)->format, 2);
}

TEST(a_silent_member_may_have_gone_back_to_an_older_format)
{
    begin_with_formats((const unsigned[]){2, 2, 2, 2, 1}, 5, 5);
    isolate(2);
    beat(1, 30);
    upgrade(5, 2);
    beat(1, 5);
    assert_int_equal(members_of(1)->format, 1);
    reconnect(2);
    beat(1, 30);
    assert_int_equal(members_of(1)->format, 2);
}

TEST(learners_must_be_able_to_read_the_format_too)
{
    begin_with_formats((const unsigned[]){0, 0, 0}, 3, 2);
    change_now(1, ADD, 3, LEARNER);
    upgrade(1, 1);
    upgrade(2, 1);
    elect(1);
    beat(1, 5);
    assert_int_equal(members_of(1)->format, 0);
    change_now(1, REMOVE, 3, 0);
    assert_int_equal(members_of(1)->format, 1);
}

TEST(a_server_acknowledges_no_entry_in_a_format_that_it_cannot_read)
{
    begin_with_formats((const unsigned[]){2, 2, 1}, 3, 2);
    raft_index first = members_of(1)->index;
    change_now(1, ADD, 3, JOINING);
    assert_int_equal(kind_at(1, 3), JOINING);
    assert_true(last_of(3) < first);
    upgrade(3, 2);
    beat(1, 10);
    assert_int_equal(kind_at(1, 3), VOTER);
}
