/* Which followers get a datagram, and when: node 1 leads four scripted followers. */
#include "datagram/followers.h"

#include <string.h>

#include "unit/raft/fixture.h"

static struct followers followers;
/* The last message to each server, without its entries. */
static struct raft_message sent[RAFT_NETWORK_NODES + 1];

/* Time that has passed without the core, which would send heartbeats. */
static int64_t extra_ms;

/* Passes on what the core sends, and returns the ids of those who get a datagram: "23". */
static const char *datagrams(void)
{
    static char ids[64];
    size_t count = 0;
    struct raft_message message;
    complete(1);
    for (raft_id id = 2; id <= 5; id++)
        for (int type = RAFT_REQUEST_VOTE; type <= RAFT_APPEND_ENTRIES; type++)
            while (is_sent((enum raft_message_type)type, id)) {
                message = take((enum raft_message_type)type, id);
                followers_request(&followers, &message);
            }
    while (followers_next(&followers, node(1)->raft, node(1)->clock_ms + extra_ms, &message)) {
        assert_true(count + 1 < sizeof ids);
        ids[count++] = (char)('0' + message.to);
        sent[message.to] = message;
    }
    ids[count] = '\0';
    return ids;
}

static raft_index last_sent(raft_id id)
{
    return sent[id].append_entries.prev_log_index + sent[id].append_entries.entry_count;
}

static void reply_up_to(raft_id id, raft_index index)
{
    matched(id, index);
    followers_reply(&followers,
                    &(struct raft_message){.type = RAFT_APPEND_ENTRIES_REPLY,
                                           .from = id,
                                           .append_entries_reply = {.success = true, .match_index = index}},
                    node(1)->clock_ms + extra_ms);
}

/* The server has all that was sent to it. */
static void reply(raft_id id)
{
    reply_up_to(id, last_sent(id));
}

static void heartbeat(void)
{
    pass(1, RAFT_NETWORK_HEARTBEAT_MS);
    assert_string_equal(datagrams(), "2345");
}

/* Time passes until a reply is overdue. */
static void wait_for_replies(void)
{
    int64_t due_ms = followers_deadline_ms(&followers, node(1)->raft, node(1)->clock_ms);
    assert_true(due_ms > node(1)->clock_ms && due_ms < node(1)->clock_ms + 1000);
    node(1)->clock_ms = due_ms;
}

static void begin_leader(void)
{
    NETWORK(.nodes = 5);
    start(1);
    lead();
    followers_init(&followers, members_of(1), 1);
    heartbeat();
    for (raft_id id = 2; id <= 5; id++)
        reply(id);
    assert_string_equal(datagrams(), "");
    assert_int_equal(commit_of(1), last_of(1));
}

TEST(a_write_goes_to_as_many_followers_as_a_majority_needs)
{
    begin_leader();
    raft_index index = propose(1);
    assert_string_equal(datagrams(), "23");
    reply(2);
    reply(3);
    assert_int_equal(commit_of(1), index);
    assert_string_equal(datagrams(), "");
    assert_int_equal(followers_deadline_ms(&followers, node(1)->raft, node(1)->clock_ms), INT64_MAX);

    heartbeat(); /* the others get it now */
    assert_int_equal(sent[2].append_entries.entry_count, 0);
    assert_int_equal(sent[5].append_entries.entry_count, 1);
    assert_int_equal(sent[5].append_entries.leader_commit, index);
}

TEST(later_writes_wait_for_the_replies_and_go_together)
{
    begin_leader();
    propose(1);
    assert_string_equal(datagrams(), "23");
    propose(1);
    propose(1);
    assert_string_equal(datagrams(), "");
    reply(2);
    assert_string_equal(datagrams(), "2");
    assert_int_equal(sent[2].append_entries.entry_count, 2);
}

TEST(whoever_does_not_reply_is_replaced)
{
    begin_leader();
    raft_index index = propose(1);
    assert_string_equal(datagrams(), "23");
    reply(2);
    assert_string_equal(datagrams(), "");
    wait_for_replies();
    assert_string_equal(datagrams(), "4");
    reply(4);
    assert_int_equal(commit_of(1), index);
    propose(1);
    assert_string_equal(datagrams(), "24");
}

TEST(a_silent_server_costs_little)
{
    begin_leader();
    for (int i = 0; i < 20; i++) {
        propose(1);
        const char *ids = datagrams();
        if (i > 1) /* nobody relies on its reply any more */
            assert_string_equal(ids, "23");
        reply(2);
        reply(3);
        heartbeat();
        for (raft_id id = 2; id <= 4; id++)
            reply(id);
    }
    assert_int_equal(sent[5].append_entries.entry_count, 0);
    reply(5); /* it is back, and gets everything at once */
    assert_string_equal(datagrams(), "5");
    assert_true(sent[5].append_entries.entry_count > 10);
}

/* It would believe that it has lost the entries that the leader guesses. */
TEST(a_server_that_never_replied_gets_heartbeats_that_claim_nothing)
{
    NETWORK(.nodes = 5);
    start_with(1, "1 1 1", 1);
    lead();
    followers_init(&followers, members_of(1), 1);
    do {
        heartbeat();
        for (raft_id id = 2; id <= 4; id++)
            reply(id);
    } while (sent[5].append_entries.entry_count > 0);
    assert_int_equal(sent[5].append_entries.prev_log_index, 0);
    reply(5); /* now it gets entries */
    assert_string_equal(datagrams(), "5");
    assert_true(sent[5].append_entries.entry_count > 0);
}

TEST(if_much_is_lost_more_followers_get_a_write_and_heartbeats_are_repeated)
{
    begin_leader();
    heartbeat();
    reply(2);
    assert_int_equal(followers_deadline_ms(&followers, node(1)->raft, node(1)->clock_ms), INT64_MAX);
    for (int i = 0; i < 40; i++) {
        for (raft_id id = 2; id <= 5; id++)
            if (i % 2)
                reply(id);
        heartbeat();
    }
    reply(2);
    reply(3);
    wait_for_replies();
    assert_string_equal(datagrams(), "45");
    reply(4);
    reply(5);
    propose(1);
    assert_true(strlen(datagrams()) > 2);
}

TEST(vote_requests_are_repeated_a_few_times_in_each_election)
{
    NETWORK(.nodes = 5);
    start(1);
    followers_init(&followers, members_of(1), 1);
    for (int election = 0; election < 3; election++) {
        int repeated = 0;
        time_out(1);
        assert_string_equal(datagrams(), "2345");
        followers_reply(&followers, &(struct raft_message){.type = RAFT_REQUEST_VOTE_REPLY, .from = 2},
                        node(1)->clock_ms);
        while (followers_deadline_ms(&followers, node(1)->raft, node(1)->clock_ms) != INT64_MAX) {
            wait_for_replies();
            const char *ids = datagrams();
            assert_true(!*ids || strcmp(ids, "345") == 0);
            repeated += *ids != '\0';
        }
        assert_in_range(repeated, 2, 8);
    }
}

TEST(slow_replies_do_not_multiply_the_messages)
{
    enum { TRIP_MS = 100, TRIPS = 20, COUNTED_TRIPS = 5 };
    raft_index under_way[TRIP_MS][6] = {0};
    int count = 0;
    begin_leader();
    for (int ms = 0; ms < TRIPS * TRIP_MS; ms++, extra_ms++) {
        raft_index *replies = under_way[ms % TRIP_MS];
        for (raft_id id = 2; id <= 5; replies[id++] = 0)
            if (replies[id])
                reply_up_to(id, replies[id]);
        if (ms % (TRIP_MS / 5) == 0)
            propose(1);
        for (const char *id = datagrams(); *id; id++) {
            replies[*id - '0'] = last_sent((raft_id)(*id - '0'));
            count += ms >= (TRIPS - COUNTED_TRIPS) * TRIP_MS;
        }
    }
    extra_ms = 0;
    assert_in_range(count, 2 * COUNTED_TRIPS, 4 * COUNTED_TRIPS);
    assert_true(commit_of(1) + 10 >= last_of(1));
}
