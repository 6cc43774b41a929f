/* What a log entry about tasks costs a follower, in a cluster and in one that is ten times as large. The
 * ratio shows whether applying an entry visits tasks or drones that the entry does not change.
 *
 * The program plays the leader and the drones. Each entry is encoded, decoded, applied, and searched for a
 * decision, as on a queen, but there is no disk and no network. Times are those of the processor. */
#include <time.h>

#include "hive/memory.h"
#include "scheduler/decision_log.h"
#include "state/bytes.h"

#define SMALL               400 /* instances */
#define FACTOR              10
#define INSTANCES_PER_DRONE 4
#define JOBS_PER_INSTANCE   2
#define ROUNDS              7

struct cluster {
    struct fsm *fsm;
    struct decisions decisions;
    uint32_t size, drones;
    uint64_t service, instances[SMALL * FACTOR];
};

static int64_t processor_ns(void)
{
    struct timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

/* Applies the command, and returns the task in its result. */
static uint64_t apply(struct cluster *cluster, struct fsm_command command)
{
    static struct hive_buffer bytes;
    struct fsm_result result;
    struct decision decision;
    uint64_t index = fsm_applied_index(cluster->fsm) + 1;
    command.time_ms = (int64_t)index;
    hive_buffer_clear(&bytes);
    fsm_command_encode(&command, &bytes);
    fsm_apply(cluster->fsm, index, bytes.data, bytes.size, &result);
    if (result.status != FSM_OK) {
        fprintf(stderr, "entry_cost: a command of type %d has the status %d\n", command.type, result.status);
        exit(1);
    }
    if (decision_of_command(cluster->fsm, &command, &result, &cluster->decisions, &decision))
        decisions_add(&cluster->decisions, &decision);
    return result.task;
}

/* The result is valid until the next call. */
static struct fsm_bytes address_of(uint32_t drone)
{
    static char address[HIVE_ADDRESS_BYTES];
    snprintf(address, sizeof address, "10.0.%u.%u:8080", drone / 256, drone % 256);
    return fsm_bytes_of(address);
}

static uint64_t create(struct cluster *cluster, const char *name, uint32_t replicas)
{
    return apply(cluster, (struct fsm_command){.type = FSM_TASK_CREATE,
                                               .name = fsm_bytes_of(name),
                                               .kind = fsm_bytes_of("exec"),
                                               .spec = fsm_bytes_of("{\"argv\":[\"true\"]}"),
                                               .restart = replicas ? FSM_RESTART_ALWAYS : FSM_RESTART_NEVER,
                                               .replicas = replicas});
}

static uint64_t step(struct cluster *cluster, uint64_t number, enum fsm_step kind, uint64_t instance)
{
    struct fsm_task service;
    fsm_task_get(cluster->fsm, number, &service);
    return apply(cluster, (struct fsm_command){.type = FSM_SERVICE_STEP,
                                               .task = number,
                                               .step = kind,
                                               .instance = instance,
                                               .revision = service.revision,
                                               .replicas = service.replicas,
                                               .instances = service.instances,
                                               .ready_instances = instance ? service.instances : 0});
}

static void report(struct cluster *cluster, uint64_t number, enum fsm_task_state state)
{
    char drone[HIVE_ADDRESS_BYTES];
    struct fsm_task task;
    fsm_task_get(cluster->fsm, number, &task);
    snprintf(drone, sizeof drone, "%s", task.drone);
    apply(cluster, (struct fsm_command){.type = FSM_TASK_REPORT,
                                        .task = number,
                                        .drone = fsm_bytes_of(drone),
                                        .attempt = task.attempt,
                                        .state = state});
}

static uint64_t run_on(struct cluster *cluster, uint64_t task, uint32_t drone)
{
    apply(cluster, (struct fsm_command){.type = FSM_TASK_ASSIGN, .task = task, .drone = address_of(drone)});
    report(cluster, task, FSM_TASK_RUNNING);
    return task;
}

/* Starts a spare on the drone, and then stops the instance at this place in the list. */
static void replace(struct cluster *cluster, uint32_t place, uint32_t drone)
{
    uint64_t old = cluster->instances[place];
    cluster->instances[place] = run_on(cluster, step(cluster, cluster->service, FSM_STEP_START, old), drone);
    step(cluster, cluster->service, FSM_STEP_STOP, old);
    report(cluster, old, FSM_TASK_STOPPED);
}

/* ---- phases, in the order in which they run ---- */

static void register_drones(struct cluster *cluster)
{
    for (uint32_t drone = 0; drone < cluster->drones; drone++) {
        struct fsm_bytes address = address_of(drone);
        apply(cluster, (struct fsm_command){.type = FSM_DRONE_ARRIVE,
                                            .drone = address,
                                            .name = address,
                                            .hostname = {address.data, strcspn(address.data, ":")},
                                            .capacity = 8 * INSTANCES_PER_DRONE});
    }
}

static void run_jobs(struct cluster *cluster)
{
    for (uint32_t i = 0; i < JOBS_PER_INSTANCE * cluster->size; i++)
        report(cluster, run_on(cluster, create(cluster, "job", 0), i % cluster->drones), FSM_TASK_SUCCEEDED);
}

static void start(struct cluster *cluster)
{
    cluster->service = create(cluster, "web", cluster->size);
    for (uint32_t i = 0; i < cluster->size; i++)
        cluster->instances[i] =
            run_on(cluster, step(cluster, cluster->service, FSM_STEP_START, 0), i % cluster->drones);
    step(cluster, cluster->service, FSM_STEP_COMPLETE, 0);
}

static void update(struct cluster *cluster)
{
    apply(cluster, (struct fsm_command){.type = FSM_TASK_RESTART, .task = cluster->service});
    for (uint32_t i = 0; i < cluster->size; i++)
        replace(cluster, i, i % cluster->drones);
    step(cluster, cluster->service, FSM_STEP_COMPLETE, 0);
}

/* Drains the first quarter of the drones. Their instances move to the last quarter. */
static void drain(struct cluster *cluster)
{
    for (uint32_t drone = 0; drone < cluster->drones / 4; drone++) {
        apply(cluster, (struct fsm_command){
                           .type = FSM_DRONE_DRAIN, .drone = address_of(drone), .drain = FSM_DRAIN_BEGIN});
        for (uint32_t i = drone; i < cluster->size; i += cluster->drones)
            replace(cluster, i, cluster->drones - 1 - drone);
    }
}

/* Loses the second quarter of the drones. Their instances move to the last half. */
static void lose_drones(struct cluster *cluster)
{
    for (uint32_t drone = cluster->drones / 4; drone < cluster->drones / 2; drone++) {
        apply(cluster, (struct fsm_command){.type = FSM_DRONE_REMOVE, .drone = address_of(drone)});
        for (uint32_t i = drone; i < cluster->size; i += cluster->drones) {
            apply(cluster, (struct fsm_command){
                               .type = FSM_TASK_GIVE_UP, .task = cluster->instances[i], .attempt = 1});
            run_on(cluster, cluster->instances[i], cluster->drones - 1 - drone);
        }
    }
}

static void run_small_services(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->drones; i++) {
        uint64_t service = create(cluster, "small", 1);
        uint64_t instance = run_on(cluster, step(cluster, service, FSM_STEP_START, 0), cluster->drones - 1);
        apply(cluster, (struct fsm_command){.type = FSM_TASK_STOP, .task = service});
        report(cluster, instance, FSM_TASK_STOPPED);
    }
}

static void stop(struct cluster *cluster)
{
    apply(cluster, (struct fsm_command){.type = FSM_TASK_STOP, .task = cluster->service});
    for (uint32_t i = 0; i < cluster->size; i++)
        report(cluster, cluster->instances[i], FSM_TASK_STOPPED);
}

static const struct {
    const char *name;
    void (*run)(struct cluster *cluster);
} phases[] = {
    {"drones register", register_drones},
    {"jobs run", run_jobs},
    {"start", start},
    {"update", update},
    {"drain", drain},
    {"loss of drones", lose_drones},
    {"small services", run_small_services},
    {"stop", stop},
};
enum { PHASES = sizeof phases / sizeof phases[0] };

/* Runs all phases on a new cluster. Lowers each of `best_us` to the phase's mean time for an entry. */
static void measure(uint32_t size, double best_us[PHASES])
{
    struct cluster cluster = {.fsm = fsm_create(), .size = size, .drones = size / INSTANCES_PER_DRONE};
    fsm_set_format(cluster.fsm, FSM_FORMAT);
    for (size_t i = 0; i < PHASES; i++) {
        uint64_t before = fsm_applied_index(cluster.fsm);
        int64_t started_ns = processor_ns();
        phases[i].run(&cluster);
        double us =
            (double)(processor_ns() - started_ns) / 1000 / (double)(fsm_applied_index(cluster.fsm) - before);
        if (best_us[i] == 0 || us < best_us[i])
            best_us[i] = us;
    }
    decisions_finish(&cluster.decisions);
    fsm_destroy(cluster.fsm);
}

int main(void)
{
    double small_us[PHASES] = {0}, large_us[PHASES] = {0};
    for (int round = 0; round < ROUNDS; round++) {
        measure(SMALL, small_us);
        measure(SMALL * FACTOR, large_us);
    }
    printf("microseconds for an entry, best of %d rounds\n", ROUNDS);
    printf("%-16s %8d %8d %8s\n", "instances", SMALL, SMALL * FACTOR, "ratio");
    for (size_t i = 0; i < PHASES; i++)
        printf("%-16s %8.1f %8.1f %8.1f\n", phases[i].name, small_us[i], large_us[i],
               large_us[i] / small_us[i]);
    return 0;
}
