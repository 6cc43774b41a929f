/* The rule for services, and what a description means for it. tests/sim/services runs it under faults. */
#include "scheduler/plan.h"

#include "lib/unit.h"
#include "scheduler/policy.h"

/* The service: its replicas, and the letters f (start-first), d (data), t (on trial), b (it can roll back), r
 * (room), e (an empty drone).
 *
 * Instances are numbered from 1. Each has its health: X (stopping), H, D, S, N (not reachable), R or U; then
 * its slot, and o (outdated), d (draining), ! (forced), f (frees room), n (a neighbour), b (broken), s (a
 * spare for the first one). */
struct example {
    const char *service, *instances[5], *expected;
};

static struct plan_instance instance_of(const char *word, uint64_t number)
{
    return (struct plan_instance){
        .number = number,
        .health = (enum plan_health)strcspn("XHDSNRU", (char[]){*word, 0}),
        .slot = (uint32_t)strtoul(word + 1, NULL, 10),
        .is_outdated = strchr(word, 'o'),
        .is_draining = strchr(word, 'd'),
        .is_forced = strchr(word, '!'),
        .frees_room = strchr(word, 'f'),
        .neighbours = strchr(word, 'n') != NULL,
        .has_failed = strchr(word, 'b'),
        .is_broken = strchr(word, 'b'),
        .replaces = strchr(word, 's') != NULL,
    };
}

static void check(const struct example *example)
{
    static const char *const steps[] = {"", "start", "stop", "make room", "move", "complete", "fail"};
    static const char *const waits[] = {"wait", "no room", "silent", "tied", "failing"};
    struct plan_instance instances[COUNT(example->instances)];
    struct plan_service service = {
        .replicas = (uint32_t)strtoul(example->service, NULL, 10),
        .is_start_first = strchr(example->service, 'f'),
        .has_data = strchr(example->service, 'd'),
        .is_on_trial = strchr(example->service, 't'),
        .can_roll_back = strchr(example->service, 'b'),
        .has_room = strchr(example->service, 'r'),
        .has_empty_drone = strchr(example->service, 'e'),
        .instances = instances,
    };
    char found[64];
    for (; example->instances[service.count]; service.count++)
        instances[service.count] = instance_of(example->instances[service.count], service.count + 1);
    struct plan plan = plan_next(&service);
    snprintf(found, sizeof found, "%s %u", plan.step ? steps[plan.step] : waits[plan.obstacle],
             plan.instance ? (unsigned)plan.instance->number : plan.slot);
    if (strcmp(found, example->expected) != 0)
        fail_msg("%s, %s …: '%s' instead of '%s'", example->service, *example->instances, found,
                 example->expected);
}

#define EXPECT(expected, service, ...) check(&(struct example){service, {__VA_ARGS__}, expected})

TEST(start_first_stops_an_instance_once_its_spare_is_up)
{
    EXPECT("start 1", "1ftr", "Uo");
    EXPECT("wait 2", "1ftr", "Uo", "S");
    EXPECT("wait 2", "1ftr", "Uo", "R");
    EXPECT("silent 2", "1ftr", "Uo", "N");
    EXPECT("stop 1", "1ftr", "Uo", "U");
    EXPECT("complete 0", "1ftr", "Xo", "U");
    EXPECT("wait 2", "2ftr", "Uo", "D", "U");
}

TEST(stop_first_replaces_one_at_a_time_without_overlap)
{
    EXPECT("stop 1", "2tr", "No", "Uo");
    EXPECT("wait 1", "2tr", "Xo", "Uo");
    EXPECT("start 0", "2tr", "Uo");
    EXPECT("wait 2", "2tr", "Uo", "R");
    EXPECT("stop 1", "2tr", "Uo", "U");
}

TEST(without_room_an_update_stops_only_what_makes_room)
{
    EXPECT("make room 1", "2ft", "Uof", "Uo");
    EXPECT("make room 1", "1ft", "Uof", "H");
    EXPECT("wait 1", "2ft", "Xo", "Uof", "U");
    EXPECT("no room 1", "1ft", "Uo");
    EXPECT("no room 1", "1t", "Uo");
    EXPECT("stop 1", "2t", "Uof", "H");
}

TEST(of_two_instances_with_one_slot_of_data_the_one_that_waits_is_replaced)
{
    EXPECT("stop 2", "2d", "U1", "S1");
    EXPECT("stop 1", "2d", "S2", "U2");
    EXPECT("stop 2", "2d", "S1", "S1");
    EXPECT("wait 2", "2d", "U1", "X1");
    EXPECT("wait 2", "2d", "X1", "S1");
    EXPECT("start 2", "2d", "U1");
}

TEST(a_broken_update_is_rolled_back_if_there_is_a_good_revision)
{
    EXPECT("fail 2", "1ftbr", "Uo", "Db");
    EXPECT("stop 2", "1ftr", "U", "Dob");
    EXPECT("failing 2", "1ftr", "Uo", "Db");
    EXPECT("failing 1", "1fr", "Db");
}

TEST(a_revision_is_not_good_while_an_instance_is_awaited)
{
    EXPECT("wait 2", "2tr", "U", "S");
    EXPECT("wait 2", "2ftr", "U", "D");
    EXPECT("complete 0", "2tr", "U", "U");
}

TEST(only_a_revision_on_trial_is_rolled_back)
{
    EXPECT("fail 1", "1tbr", "Db");
    EXPECT("failing 1", "1br", "Db");
}

TEST(scaling_down_removes_what_is_needed_least)
{
    EXPECT("stop 2", "2fr", "N", "S", "U");
    EXPECT("stop 1", "2fr", "N", "Un", "Un");
    EXPECT("stop 2", "2fr", "Un", "Un", "U");
    EXPECT("stop 2", "1ftr", "Uo", "Uo", "S");
}

TEST(a_drain_needs_room_or_force)
{
    EXPECT("start 1", "1fr", "Ud!");
    EXPECT("move 1", "1r", "Ud");
    EXPECT("wait 1", "2r", "D", "Ud");
    EXPECT("no room 1", "1f", "Ud");
    EXPECT("move 1", "1f", "Ud!");
    EXPECT("move 1", "1fr", "Ud!", "Db");
}

TEST(only_start_first_services_spread)
{
    EXPECT("start 2", "2fre", "Un", "Un");
    EXPECT("wait 3", "2fr", "Un", "Un", "Rs");
    EXPECT("stop 2", "2fr", "Un", "Un", "Us");
    EXPECT("stop 3", "2fr", "Un", "Un", "Dsb");
    EXPECT("wait 0", "2re", "Un", "Un");
}

TEST(an_instance_stays_with_its_data)
{
    EXPECT("start 2", "3dr", "U1", "X3");
    EXPECT("wait 1", "1dtr", "X1o");
    EXPECT("silent 1", "2dtr", "N1o", "U2of");
    EXPECT("tied 1", "1dr", "U1d");
    EXPECT("no room 1", "1dr", "H1b");
    EXPECT("move 1", "1dr", "U1d!");
    EXPECT("stop 1", "1dr", "U2", "N1");
}

static bool is_start_first(const char *spec)
{
    struct policy policy;
    policy_read(&(struct fsm_task){.kind = "container", .spec = {spec, strlen(spec)}}, &policy);
    return policy.is_start_first;
}

TEST(start_first_is_the_default_with_chosen_ports_and_nothing_stored)
{
    assert_true(is_start_first("{\"ports\":[\"a\"],\"data\":false}"));
    assert_true(is_start_first("{\"order\":\"start-first\"}"));
    assert_false(is_start_first("{\"ports\":[]}"));
    assert_false(is_start_first("{\"ports\":[\"a\"],\"order\":\"stop-first\"}"));
    assert_false(is_start_first("{\"ports\":[\"a\"],\"data\":true}"));
    assert_false(is_start_first("{\"ports\":[\"a\"],\"mounts\":[\"/a:/a\"]}"));
}
