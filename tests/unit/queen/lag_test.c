/* Which followers count as behind, in virtual time. The leader commits 100 entries in each millisecond. */
#include "lib/unit.h"
#include "queen/lag.h"

#define LIMIT_MS 5000
#define STEP_MS  250
#define RATE     100
#define FOLLOWER 7
#define SILENT   (-1)

struct leader {
    struct lag lag;
    struct lag_sample sample;
};

static struct leader elect(void)
{
    return (struct leader){.sample = {.now_ms = 1000000,
                                      .limit_ms = LIMIT_MS,
                                      .peers = {{.id = FOLLOWER, .last_ack_ms = -1}},
                                      .peer_count = 1}};
}

/* The follower acknowledges what was committed `delay_ms` ago. Returns for how long it counted as behind. */
static int64_t run(struct leader *leader, int64_t duration_ms, int64_t delay_ms)
{
    struct lag_sample *sample = &leader->sample;
    int64_t behind_ms = 0;
    for (int64_t passed_ms = 0; passed_ms < duration_ms; passed_ms += STEP_MS) {
        sample->now_ms += STEP_MS;
        sample->commit = (raft_index)sample->now_ms * RATE;
        if (delay_ms != SILENT) {
            sample->peers[0].match = (raft_index)(sample->now_ms - delay_ms) * RATE;
            sample->peers[0].last_ack_ms = sample->now_ms;
        }
        lag_update(&leader->lag, sample);
        if (lag_is_behind(&leader->lag, FOLLOWER))
            behind_ms += STEP_MS;
    }
    return behind_ms;
}

TEST(many_missing_entries_are_no_lag_if_they_arrive_in_time)
{
    struct leader leader = elect();
    assert_int_equal(run(&leader, 60000, LIMIT_MS), 0);
}

TEST(a_slow_follower_is_behind_without_a_break_until_it_keeps_up)
{
    struct leader leader = elect();
    assert_int_equal(run(&leader, LIMIT_MS, 8000), 0);
    run(&leader, 1000, 8000);
    assert_int_equal(run(&leader, 60000, 8000), 60000);
    assert_in_range(run(&leader, 60000, 100), 0, 1000);
}

TEST(a_follower_that_was_down_has_time_to_catch_up)
{
    struct leader leader = elect();
    run(&leader, 1000, 100);
    assert_int_equal(run(&leader, 60000, SILENT), 0);
    assert_int_equal(run(&leader, LIMIT_MS, 60000), 0);
    assert_int_equal(run(&leader, 1000, 60000), 1000);
}

TEST(a_former_leader_forgets_its_followers)
{
    struct leader leader = elect();
    assert_true(run(&leader, 10000, 60000) > 0);
    leader.sample.peer_count = 0;
    assert_int_equal(run(&leader, 1000, 60000), 0);
}
