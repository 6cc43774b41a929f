/* Drones that were removed stay known as lost. */
#include "unit/state/fixture.h"

static void count(const struct fsm_drone *drone, void *total)
{
    (void)drone;
    ++*(int *)total;
}

static int count_lost(const struct fsm *machine)
{
    int total = 0;
    fsm_drone_each_lost(machine, count, &total);
    return total;
}

static void add(const char *address, const char *name)
{
    const struct fsm_command command = {
        .type = FSM_DRONE_REGISTER, .drone = bytes_of(address), .name = bytes_of(name), .capacity = 1};
    assert_true(apply(command).created);
}

TEST(a_drone_is_lost_until_its_address_or_its_name_returns)
{
    begin();
    fsm_set_format(fsm, 5);
    add("a:1", "a");
    add("b:1", "b");
    remove_drone("a:1");
    remove_drone("b:1");
    assert_int_equal(count_lost(copy_of(fsm)), 2);
    assert_int_equal(fsm_drone_count(fsm), 0);
    assert_int_equal(assign(submit("x").task, "a:1").status, FSM_NOT_FOUND);
    add("a:1", "c");
    assert_int_equal(count_lost(fsm), 1);
    add("b:2", "b");
    assert_int_equal(count_lost(fsm), 0);
}

static void arrive(const char *address, const char *name, const char *hostname, const char *former)
{
    const struct fsm_command command = {.type = FSM_DRONE_ARRIVE,
                                        .drone = bytes_of(address),
                                        .name = bytes_of(name),
                                        .hostname = bytes_of(hostname),
                                        .former = bytes_of(former),
                                        .capacity = 2};
    assert_int_equal(apply(command).status, FSM_OK);
}

TEST(only_a_drone_of_the_same_name_takes_tasks_to_a_new_address)
{
    struct fsm_task task;
    struct fsm_drone drone;
    begin();
    fsm_set_format(fsm, 6);
    add("a:1", "a");
    add("c:1", "c");
    uint64_t first = submit("x").task, second = submit("y").task;
    assign(first, "a:1");
    assign(second, "c:1");
    arrive("b:1", "b", "", "a:1");
    assert_true(fsm_task_get(fsm, first, &task));
    assert_string_equal(task.drone, "a:1");
    arrive("c:1", "a", "", "a:1"); /* that of c, which has moved, too */
    assert_false(fsm_drone_get(fsm, "a:1", &drone));
    assert_true(fsm_task_get(fsm, first, &task));
    assert_string_equal(task.drone, "c:1");
    assert_true(fsm_drone_get(fsm, "c:1", &drone));
    assert_int_equal(drone.task_count, 2);
    assert_int_equal(count_lost(fsm), 0);
    assert_int_equal(fsm_digest(copy_of(fsm)), fsm_digest(fsm));
}

TEST(a_host_name_stands_for_one_drone)
{
    begin();
    fsm_set_format(fsm, 6);
    arrive("a:1", "a", "m1", "");
    arrive("b:1", "b", "m1", "");
    arrive("c:1", "c", "a", "");
    remove_drone("a:1");
    assert_string_equal(fsm_drone_hostname(copy_of(fsm), "a:1"), "m1");
    assert_string_equal(fsm_drone_hostname(fsm, "b:1"), "");
    assert_string_equal(fsm_drone_hostname(fsm, "c:1"), "");
    arrive("b:1", "b", "m1", "");
    assert_string_equal(fsm_drone_hostname(fsm, "a:1"), "");
    assert_string_equal(fsm_drone_hostname(fsm, "b:1"), "m1");
}

TEST(a_drained_drone_is_not_lost)
{
    begin();
    fsm_set_format(fsm, 5);
    add("a:1", "a");
    apply((struct fsm_command){.type = FSM_DRONE_DRAIN, .drone = bytes_of("a:1"), .drain = FSM_DRAIN_BEGIN});
    remove_drone("a:1");
    assert_int_equal(count_lost(fsm), 0);
}

TEST(a_copy_forgets_the_same_drone_if_there_are_too_many)
{
    begin();
    fsm_set_format(fsm, 5);
    for (int i = 2 * FSM_LOST_DRONES; i > 0; i--) {
        char address[32];
        snprintf(address, sizeof address, "a:%d", i);
        add(address, address);
        remove_drone(address);
    }
    add("b:1", "b");
    struct fsm *copy = copy_of(fsm);
    const struct fsm_command removal = {.type = FSM_DRONE_REMOVE, .drone = bytes_of("b:1")};
    apply(removal);
    apply_to(copy, removal);
    assert_int_equal(count_lost(fsm), FSM_LOST_DRONES);
    assert_int_equal(fsm_digest(copy), fsm_digest(fsm));
}
