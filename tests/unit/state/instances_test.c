/* The counts and the index of instances must always agree with a walk over the instances. Seeded commands
 * change a few services in all ways, and the state is dumped, upgraded and restored in between. */
#include "state/bytes.h"
#include "unit/state/random.h"

enum { SERVICES = 3, DRONES = 4, MOST_INSTANCES = 16, SEEDS = 30, COMMANDS = 2000 };

static const char *const addresses[DRONES] = {"a:1", "b:1", "c:1", "d:1"};
static struct stream stream;
static uint64_t services[SERVICES];
/* How often each answer of the index was positive. */
static struct seen {
    unsigned settled, left, spares;
} seen;

struct instances {
    struct fsm_task items[COMMANDS];
    size_t count;
};

static bool collect(const struct fsm_task *task, void *context)
{
    struct instances *instances = context;
    instances->items[instances->count++] = *task;
    return true;
}

/* The result is valid until the next call. */
static const struct instances *instances_of(uint64_t service)
{
    static struct instances instances;
    instances.count = 0;
    fsm_task_each_instance(fsm, service, collect, &instances);
    return &instances;
}

/* ---- the truth ---- */

static void check_counts(uint64_t service, const struct instances *all)
{
    uint32_t ready = 0;
    for (size_t i = 0; i < all->count; i++)
        ready += fsm_task_is_ready(&all->items[i]);
    assert_int_equal(fsm_ready_instances(fsm, service), ready);
    assert_int_equal(fsm_has_unready_instance(fsm, service, FSM_ANY_DRONE), ready < all->count);
    seen.settled += ready && ready == all->count;
}

static void check_former(uint64_t service, const struct instances *all, struct fsm_bytes drone)
{
    bool has_left = false;
    for (const struct fsm_task *task = all->items; task < all->items + all->count; task++)
        has_left |=
            task->state != FSM_TASK_RUNNING && fsm_bytes_compare(fsm_task_runs(task).former, drone) == 0;
    assert_int_equal(fsm_has_unready_instance(fsm, service, drone), has_left);
    seen.left += has_left;
}

static void check_spare(const struct instances *all, const struct fsm_task *old)
{
    uint64_t oldest = 0;
    for (const struct fsm_task *task = all->items; task < all->items + all->count && !oldest; task++)
        if (task->replaces == old->number && task->changed_index == old->changed_index &&
            fsm_task_is_ready(task))
            oldest = task->number;
    const struct fsm_task *spare = fsm_ready_spare(fsm, old);
    assert_int_equal(spare ? spare->number : 0, oldest);
    seen.spares += oldest != 0;
}

static void check_services(void)
{
    for (size_t i = 0; i < SERVICES; i++) {
        const struct instances *all = instances_of(services[i]);
        struct fsm_task old;
        check_counts(services[i], all);
        for (size_t j = 0; j < DRONES; j++)
            check_former(services[i], all, bytes_of(addresses[j]));
        for (size_t j = 0; j < all->count; j++) {
            check_spare(all, &all->items[j]);
            if (fsm_task_get(fsm, all->items[j].replaces, &old))
                check_spare(all, &old);
        }
    }
}

/* ---- commands ---- */

static uint32_t below(size_t limit)
{
    return (uint32_t)stream_below(&stream, limit);
}

static struct fsm_bytes any_address(void)
{
    return bytes_of(addresses[below(DRONES)]);
}

static uint64_t create_service(uint32_t replicas, struct fsm_bytes spec)
{
    return apply((struct fsm_command){.type = FSM_TASK_CREATE,
                                      .kind = bytes_of("exec"),
                                      .spec = spec,
                                      .restart = FSM_RESTART_ALWAYS,
                                      .replicas = replicas})
        .task;
}

static struct fsm_command about_drone(void)
{
    static const enum fsm_command_type types[] = {FSM_DRONE_REGISTER, FSM_DRONE_REGISTER, FSM_DRONE_ARRIVE,
                                                  FSM_DRONE_REMOVE, FSM_DRONE_DRAIN};
    return (struct fsm_command){.type = types[below(COUNT(types))],
                                .drone = any_address(),
                                .former = any_address(),
                                .name = bytes_of("drone"),
                                .capacity = MOST_INSTANCES,
                                .drain = below(3) == 0};
}

static struct fsm_command about_service(const struct fsm_task *service, uint64_t instance)
{
    static const enum fsm_command_type types[] = {FSM_TASK_SCALE, FSM_TASK_RESTART, FSM_SERVICE_ROLLBACK,
                                                  FSM_TASK_STOP};
    struct fsm_command command = {.type = FSM_SERVICE_STEP,
                                  .task = service->number,
                                  .step = FSM_STEP_START + below(FSM_STEP_FAIL),
                                  .instance = instance,
                                  .revision = service->revision,
                                  .replicas = service->replicas,
                                  .instances = service->instances,
                                  .ready_instances = below(2)};
    if (below(6) == 0)
        return (struct fsm_command){
            .type = types[below(COUNT(types))], .task = service->number, .replicas = below(5)};
    if (service->instances <= service->replicas)
        command.step = FSM_STEP_START;
    if (fsm_format(fsm) < 4)
        command.type = FSM_TASK_SPAWN;
    return command;
}

/* Mostly returns the command that brings the instance one step further. */
static struct fsm_command about_instance(const struct fsm_task *task)
{
    static const enum fsm_command_type types[] = {FSM_TASK_REPORT, FSM_TASK_PROGRESS, FSM_TASK_RESTART,
                                                  FSM_TASK_MOVE, FSM_TASK_STOP};
    struct fsm_command command = {.type = FSM_TASK_REPORT,
                                  .task = task->number,
                                  .drone = *task->drone ? bytes_of(task->drone) : any_address(),
                                  .attempt = task->attempt,
                                  .state = FSM_TASK_RUNNING};
    if (below(5) == 0) {
        command.type = types[below(COUNT(types))];
        command.state = below(4) ? FSM_TASK_SUCCEEDED + below(4) : FSM_TASK_PENDING;
        command.restarts = task->local_restarts + below(2);
        command.is_ready = below(2);
    } else if (task->state == FSM_TASK_HELD) {
        command.type = FSM_TASK_RELEASE;
    } else if (task->state == FSM_TASK_PENDING) {
        command.type = FSM_TASK_ASSIGN;
        command.drone = any_address();
    } else if (task->is_unreachable) {
        command.type = FSM_TASK_GIVE_UP;
    } else if (task->is_stopping || task->is_moving) {
        command.state = FSM_TASK_STOPPED;
    }
    return command;
}

static struct fsm_command next_command(void)
{
    uint64_t *number = &services[below(SERVICES)];
    const struct instances *all = instances_of(*number);
    if (!all->count && (!*number || fsm_task_is_finished(task_of(*number).state)))
        *number = create_service(1 + below(4), bytes_of("{}"));
    const struct fsm_task service = task_of(*number);
    const struct fsm_task *instance = all->count ? &all->items[below(all->count)] : NULL;
    if (below(12) == 0)
        return about_drone();
    if (service.state == FSM_TASK_HELD)
        return (struct fsm_command){.type = FSM_TASK_RELEASE};
    if (!instance || (below(8) == 0 && all->count < MOST_INSTANCES))
        return about_service(&service, instance ? instance->number : 0);
    return about_instance(instance);
}

static void reload(void)
{
    struct hive_buffer dump = {0};
    fsm_dump_begin(fsm);
    dump_rest(fsm, &dump);
    end();
    fsm = load(&dump);
}

/* Sometimes changes the state without a command. */
static void disturb(void)
{
    uint32_t choice = below(600);
    if (choice == 0)
        fsm_begin_at(fsm, fsm_applied_index(fsm) + 1, fsm_format(fsm));
    else if (choice < 3)
        fsm_set_format(fsm, fsm_format(fsm) < 4 ? 4 : FSM_FORMAT);
    else if (choice < 9)
        reload();
}

/* Returns true if a cluster of the present format can have the command in its log. */
static bool fits_format(const struct fsm_command *command)
{
    if (command->type == FSM_DRONE_ARRIVE)
        return fsm_format(fsm) >= 6;
    return command->type < FSM_SERVICE_STEP || fsm_format(fsm) >= 4;
}

TEST(counts_and_index_agree_with_the_instances_after_each_change)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin();
        fsm_set_format(fsm, seed % 3 ? FSM_FORMAT : 3);
        stream_start(&stream, seed);
        memset(services, 0, sizeof services);
        for (int i = 0; i < COMMANDS; i++) {
            struct fsm_command command = next_command();
            command.time_ms = stream.time_ms += 500;
            if (fits_format(&command))
                apply(command);
            disturb();
            check_services();
        }
    }
    assert_true(seen.settled > 1000 && seen.left > 1000 && seen.spares > 1000);
}

TEST(a_stop_can_finish_more_instances_than_are_kept)
{
    static char spec[HIVE_TASK_TEXT_BYTES];
    memset(spec, 'x', sizeof spec);
    begin();
    fsm_set_format(fsm, FSM_FORMAT);
    uint32_t replicas = HIVE_TASKS_FINISHED_BYTES / sizeof spec + 1;
    uint64_t service = create_service(replicas, (struct fsm_bytes){spec, sizeof spec}), newest = 0;
    for (uint32_t i = 0; i < replicas; i++)
        newest = apply((struct fsm_command){.type = FSM_TASK_SPAWN, .task = service}).task;
    assert_true(fsm_has_unready_instance(fsm, service, FSM_ANY_DRONE));
    apply((struct fsm_command){.type = FSM_TASK_STOP, .task = service});
    assert_false(fsm_task_get(fsm, newest, &(struct fsm_task){0}));
    assert_false(fsm_has_unready_instance(fsm, service, FSM_ANY_DRONE));
}
