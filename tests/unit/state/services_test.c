/* The rules of format 4: steps and revisions of services, data, and programs on lost drones. */
#include "state/services.h"

#include "unit/state/fixture.h"

#define APPLY(...) apply((struct fsm_command){.type = __VA_ARGS__})

static uint64_t service;

static uint64_t create(uint32_t replicas)
{
    return APPLY(FSM_TASK_CREATE, .name = bytes_of("db"), .kind = bytes_of("exec"), .spec = bytes_of("first"),
                 .replicas = replicas, .restart = replicas ? FSM_RESTART_ALWAYS : FSM_RESTART_NEVER)
        .task;
}

static void begin_with_service(unsigned format)
{
    begin();
    fsm_set_format(fsm, format);
    register_drone("a:1");
    register_drone("b:1");
    service = create(2);
}

static struct fsm_command step(enum fsm_step kind, uint64_t instance)
{
    struct fsm_task now = task_of(service);
    return (struct fsm_command){.type = FSM_SERVICE_STEP,
                                .task = service,
                                .step = kind,
                                .instance = instance,
                                .revision = now.revision,
                                .replicas = now.replicas,
                                .instances = now.instances,
                                .ready_instances = fsm_ready_instances(fsm, service)};
}

static uint64_t run(uint64_t task)
{
    assert_int_equal(update(task, "a:1", assign(task, "a:1").attempt, FSM_TASK_RUNNING).status, FSM_OK);
    return task;
}

static uint64_t add_instance(uint32_t slot)
{
    struct fsm_command start = step(FSM_STEP_START, 0);
    start.slot = slot;
    return apply(start).task;
}

static uint32_t change(const char *spec)
{
    return APPLY(FSM_TASK_CHANGE, .task = service, .kind = bytes_of("exec"), .spec = bytes_of(spec)).revision;
}

static void reload(void)
{
    struct fsm *copy = copy_of(fsm);
    assert_true(fsm_digest(copy) == fsm_digest(fsm));
    fsm = copy;
}

TEST(only_older_formats_stop_instances_when_the_goal_changes)
{
    for (unsigned format = 3; format <= 4; format++) {
        begin_with_service(format);
        uint64_t first = run(APPLY(FSM_TASK_SPAWN, .task = service).task);
        uint64_t second = run(APPLY(FSM_TASK_SPAWN, .task = service).task);
        APPLY(FSM_TASK_SCALE, .task = service, .replicas = 1);
        APPLY(FSM_DRONE_DRAIN, .drone = bytes_of("a:1"), .drain = FSM_DRAIN_BEGIN);
        assert_int_equal(task_of(first).is_moving, format == 3);
        assert_int_equal(task_of(second).is_stopping, format == 3);
    }
}

TEST(a_step_is_refused_if_the_service_has_changed_since_the_decision)
{
    begin_with_service(FSM_FORMAT);
    uint64_t first = add_instance(0), second = add_instance(0);
    struct fsm_command late = step(FSM_STEP_STOP, first);
    run(first);
    assert_int_equal(apply(late).status, FSM_CONFLICT);
    run(second);
    late = step(FSM_STEP_STOP, first);
    update(second, "a:1", 1, FSM_TASK_FAILED);
    assert_int_equal(apply(late).status, FSM_CONFLICT);
    late = step(FSM_STEP_START, 0);
    assert_int_equal(apply(late).status, FSM_OK);
    assert_int_equal(apply(late).status, FSM_CONFLICT);
}

TEST(a_service_from_an_older_format_keeps_its_instances_through_a_failed_update)
{
    begin_with_service(3);
    change("old");
    run(APPLY(FSM_TASK_SPAWN, .task = service).task);
    reload();
    fsm_set_format(fsm, FSM_FORMAT);
    assert_int_equal(change("broken"), 2);
    uint64_t broken = add_instance(0);
    reload();
    assert_int_equal(apply(step(FSM_STEP_FAIL, broken)).status, FSM_OK);
    assert_string_equal(task_of(service).spec.data, "old");
    apply(step(FSM_STEP_STOP, broken));
    assert_int_equal(task_of(service).outdated, 0);
    assert_int_equal(change("next"), 3);
}

TEST(ten_revisions_are_kept_with_the_last_good_one)
{
    struct fsm_revisions revisions;
    begin_with_service(FSM_FORMAT);
    apply(step(FSM_STEP_COMPLETE, 0));
    for (char spec[] = "a"; *spec < 'u'; ++*spec)
        change(spec);
    reload();
    struct fsm_task task = task_of(service);
    fsm_revisions_of(&task, &revisions);
    assert_int_equal(revisions.count, 10);
    assert_int_equal(revisions.items[1].number, 13);
    assert_int_equal(APPLY(FSM_SERVICE_ROLLBACK, .task = service, .revision = 12).status, FSM_CONFLICT);
    assert_int_equal(APPLY(FSM_SERVICE_ROLLBACK, .task = service).revision, 1);
    assert_int_equal(APPLY(FSM_SERVICE_ROLLBACK, .task = service, .revision = 13).status, FSM_OK);
    assert_string_equal(task_of(service).spec.data, "l");
}

TEST(restarts_do_not_hide_the_previous_description_from_a_rollback)
{
    begin_with_service(FSM_FORMAT);
    apply(step(FSM_STEP_COMPLETE, 0));
    change("second");
    for (int i = 0; i < 20; i++) {
        APPLY(FSM_TASK_RESTART, .task = service);
        apply(step(FSM_STEP_COMPLETE, 0));
    }
    APPLY(FSM_SERVICE_ROLLBACK, .task = service);
    assert_string_equal(task_of(service).spec.data, "first");
    assert_int_equal(APPLY(FSM_SERVICE_ROLLBACK, .task = service).status, FSM_CONFLICT);
}

TEST(a_started_program_outlives_the_loss_of_its_drone_until_it_is_given_up)
{
    begin_with_service(FSM_FORMAT);
    uint64_t running = run(create(0)), unready = create(0);
    assign(unready, "a:1");
    APPLY(FSM_TASK_PROGRESS, .task = unready, .attempt = 1, .drone = bytes_of("a:1"));
    assert_int_equal(update(unready, "a:1", 1, FSM_TASK_PENDING).status, FSM_CONFLICT);
    remove_drone("a:1");
    reload();
    assert_true(task_of(running).is_unreachable && task_of(unready).is_unreachable);
    APPLY(FSM_TASK_GIVE_UP, .task = unready, .attempt = 1);
    assert_int_equal(task_of(unready).state, FSM_TASK_LOST);
    register_drone("a:1");
    assert_int_equal(drone_of("a:1").task_count, 1);
    assert_int_equal(APPLY(FSM_TASK_GIVE_UP, .task = running, .attempt = 1).status, FSM_CONFLICT);
    assert_int_equal(update(running, "a:1", 1, FSM_TASK_SUCCEEDED).status, FSM_OK);
}

static enum fsm_status assign_data(uint64_t task, const char *drone, const char *store)
{
    return APPLY(FSM_DATA_ASSIGN, .task = task, .drone = bytes_of(drone), .store = bytes_of(store)).status;
}

TEST(data_outlives_its_service_and_has_one_instance_and_one_store)
{
    begin_with_service(FSM_FORMAT);
    uint64_t first = add_instance(1);
    assert_int_equal(assign_data(first, "a:1", "disk"), FSM_OK);
    APPLY(FSM_TASK_STOP, .task = service);
    service = create(1);
    uint64_t second = add_instance(1);
    reload();
    assert_int_equal(assign_data(second, "a:1", "disk"), FSM_CONFLICT);
    update(first, "a:1", 1, FSM_TASK_STOPPED);
    assert_int_equal(assign_data(second, "a:1", "empty"), FSM_CONFLICT);
    assert_int_equal(assign_data(second, "b:1", "disk"), FSM_OK);
    assert_int_equal(APPLY(FSM_DATA_DELETE, .key = bytes_of("db.1")).status, FSM_CONFLICT);
    assert_int_equal(APPLY(FSM_DATA_DELETED, .key = bytes_of("db.1")).status, FSM_CONFLICT);

    const struct fsm_data old = *fsm_data_find(fsm, &(struct fsm_data_owner){.name = "db.1"});
    APPLY(FSM_DATA_ABANDON, .key = bytes_of("db.1"));
    assert_true(task_of(second).is_stopping);
    assert_int_equal(assign_data(add_instance(1), "a:1", "empty"), FSM_OK);
    assert_string_not_equal(fsm_data_find(fsm, &(struct fsm_data_owner){.name = "db.1"})->directory,
                            old.directory);
}
