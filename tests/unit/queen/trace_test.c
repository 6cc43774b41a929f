/* The events of elections that a queen remembers. */
#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "queen/trace.h"
#include "reports/load.h"
#include "reports/replication_events.h"
#include "state/command.h"
#include "story/story.h"
#include "unit/raft/fixture.h"

static struct trace trace;

static void add(enum hive_event_kind kind, raft_term term, raft_id peer)
{
    trace_add_event(&trace, &(struct trace_event){.kind = kind, .term = term, .peer = peer});
}

TEST(events_are_read_from_a_number_on)
{
    uint64_t number = 0;
    memset(&trace, 0, sizeof trace);
    assert_null(trace_next_event(&trace, 0, &number));
    for (raft_term term = 1; term <= TRACE_EVENTS + 2; term++)
        add(HIVE_EVENT_LEADER, term, 0);
    assert_int_equal(trace_next_event(&trace, 0, &number)->term, 3); /* the older ones were overwritten */
    assert_int_equal(number, 3);
    assert_int_equal(trace_next_event(&trace, TRACE_EVENTS + 1, &number)->term, TRACE_EVENTS + 2);
    assert_null(trace_next_event(&trace, TRACE_EVENTS + 2, &number));
}

TEST(an_event_that_is_repeated_is_recorded_once)
{
    memset(&trace, 0, sizeof trace);
    for (int i = 0; i < 10; i++) {
        add(HIVE_EVENT_WOULD_VOTE, 5, 1);
        add(HIVE_EVENT_WOULD_VOTE, 5, 2);
    }
    assert_int_equal(trace.event_count, 2);
    add(HIVE_EVENT_VOTED, 5, 1);
    add(HIVE_EVENT_WOULD_VOTE, 6, 1);
    assert_int_equal(trace.event_count, 4);
}

TEST(each_change_of_the_answer_to_a_pre_vote_is_recorded)
{
    memset(&trace, 0, sizeof trace);
    struct trace_event answer = {.term = 5, .peer = 1, .is_of_pre_vote = true};
    for (int i = 0; i < 4; i++) {
        answer.kind = i % 2 ? HIVE_EVENT_REFUSED : HIVE_EVENT_WOULD_VOTE;
        assert_true(trace_add_event(&trace, &answer));
        assert_false(trace_add_event(&trace, &answer));
    }
}

TEST(losing_a_leader_again_is_no_repetition)
{
    memset(&trace, 0, sizeof trace);
    add(HIVE_EVENT_PRE_VOTE, 5, 1);
    add(HIVE_EVENT_PRE_VOTE, 5, 0);
    add(HIVE_EVENT_PRE_VOTE, 5, 0); /* it still has none */
    add(HIVE_EVENT_PRE_VOTE, 5, 1);
    assert_int_equal(trace.event_count, 3);
}

/* Fills the configuration with as many voters as a cluster can have, whose ids begin at `first`. */
static void fill(struct raft_configuration *configuration, raft_id first)
{
    configuration->count = HIVE_QUEENS;
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        struct raft_member *member = &configuration->members[i];
        *member = (struct raft_member){.id = first + i, .kind = RAFT_MEMBER_VOTER};
        snprintf(member->address, sizeof member->address, "10.0.0.1:%d", (int)member->id);
    }
}

TEST(the_addresses_of_the_latest_former_members_are_kept)
{
    static struct raft_configuration configuration;
    memset(&trace, 0, sizeof trace);
    for (raft_id first = 1; first <= 200; first++) {
        fill(&configuration, first);
        trace_members(&trace, &configuration);
    }
    assert_string_equal(trace_address_of(&trace, 263), "10.0.0.1:263");
    assert_string_equal(trace_address_of(&trace, 200 - HIVE_QUEENS), "10.0.0.1:136");
    assert_string_equal(trace_address_of(&trace, 1), "");
}

TEST(a_long_list_of_voters_takes_several_events_and_splits_no_address)
{
    static struct raft_configuration configuration;
    const struct trace_event *event;
    uint64_t number = 0;
    size_t count = 0;
    memset(&trace, 0, sizeof trace);
    fill(&configuration, 1);
    configuration.members[HIVE_QUEENS - 1].kind = RAFT_MEMBER_LEARNER;
    trace_add_voters(&trace, &configuration, 2, 0);
    while ((event = trace_next_event(&trace, number, &number))) {
        char address[HIVE_EVENT_NODES_BYTES];
        for (const char *rest = event->addresses; (rest = story_next_name(rest, address));)
            assert_string_equal(address, configuration.members[count++].address);
    }
    assert_int_equal(count, HIVE_QUEENS - 1);
}

TEST(a_leader_that_steps_down_in_the_step_of_its_append_still_lists_its_voters)
{
    struct fsm_command put = {.type = FSM_KV_PUT,
                              .key = {.data = LOAD_FOLLOWED_KEY, .size = strlen(LOAD_FOLLOWED_KEY)},
                              .value = {.data = "1", .size = 1}};
    struct hive_buffer command = {0};
    uint64_t number = 0;
    fsm_command_encode(&put, &command);
    begin_cluster(3, 3);
    isolate(1);
    run(10 * RAFT_NETWORK_ELECTION_MAX_MS);
    assert_int_equal(leader_of(1), 0);
    struct raft_entry entry = {.type = RAFT_ENTRY_COMMAND,
                               .index = 9,
                               .term = term_of(1),
                               .data = command.data,
                               .bytes = command.size};
    memset(&trace, 0, sizeof trace);
    trace.self = 1;
    trace_replication_write(&trace, node(1)->raft,
                            &(struct raft_update){.entries = &entry, .entry_count = 1});
    assert_int_equal(trace_next_event(&trace, number, &number)->kind, HIVE_EVENT_APPENDED);
    const struct trace_event *voters = trace_next_event(&trace, number, &number);
    assert_true(voters && voters->kind == HIVE_EVENT_VOTERS && voters->voters == 3);
    hive_buffer_finish(&command);
}
