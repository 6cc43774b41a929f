/* The events of elections that a queen remembers. */
#include <string.h>

#include "lib/unit.h"
#include "queen/trace.h"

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

TEST(losing_a_leader_again_is_no_repetition)
{
    memset(&trace, 0, sizeof trace);
    add(HIVE_EVENT_PRE_VOTE, 5, 1);
    add(HIVE_EVENT_PRE_VOTE, 5, 0);
    add(HIVE_EVENT_PRE_VOTE, 5, 0); /* it still has none */
    add(HIVE_EVENT_PRE_VOTE, 5, 1);
    assert_int_equal(trace.event_count, 3);
}
