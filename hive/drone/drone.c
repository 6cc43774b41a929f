/* The drone: its registration and its tasks. */
#include "drone/drone.h"

#include <errno.h>

#include "base/json.h"
#include "drone/copies.h"
#include "drone/exec.h"
#include "drone/hollow.h"
#include "drone/programs.h"
#include "drone/registration.h"
#include "drone/transfers.h"
#include "hive/encoding.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "hive/tls.h"

/* Finished tasks that a hollow drone remembers: fewer than HIVE_DRONE_OUTCOMES, for there are thousands of
 * them. */
#define HOLLOW_OUTCOMES 64
/* Threads that register hollow drones. Each waits for the queens most of the time. */
#define HOLLOW_THREADS 64

struct drone {
    struct drone_config config;
    char name[HIVE_NAME_BYTES];
    struct registration *registration;
    struct task_runner *task_runner;
    bool is_stopping;
    struct exec *exec;           /* NULL: it runs no programs, or was not started */
    struct hollow *hollow;       /* or NULL */
    struct transfers *transfers; /* NULL without `exec` */
    char hollow_store[HIVE_DIGEST_BYTES];
    struct published *published; /* NULL: it takes no programs, or does not run */
};

static void give_up_programs(void *context, int64_t refused_ms, int64_t lost_ms)
{
    struct drone *drone = context;
    if (drone->exec && programs_give_up(exec_programs(drone->exec), refused_ms, lost_ms))
        hive_log_warning(
            "the programs of this drone are stopped: the queens refuse it, and may have given them "
            "to others");
}

static void on_joined(void *context, const char *cluster)
{
    struct drone *drone = context;
    if (drone->exec)
        task_runner_stop_other_clusters(drone->task_runner, cluster);
}

static bool has_programs(void *context)
{
    const struct drone *drone = context;
    return drone->exec && task_runner_is_busy(drone->task_runner);
}

static void on_task_changed(void *context, const char *id)
{
    const struct drone *drone = context;
    registration_report_change(drone->registration, id);
}

struct drone *drone_create(const struct drone_config *config)
{
    struct drone *drone = hive_calloc(1, sizeof *drone);
    snprintf(drone->name, sizeof drone->name, "%s", config->name);
    drone->config = *config;
    drone->config.name = drone->name;
    drone->task_runner =
        task_runner_create(config->capacity, config->hollow ? HOLLOW_OUTCOMES : HIVE_DRONE_OUTCOMES);
    drone->hollow = config->hollow ? hollow_create(config->hollow) : NULL;
    drone->published = config->hollow ? published_create(NULL) : NULL;
    drone->registration = registration_create(&(struct registration_config){
        .address = config->address,
        .name = drone->name,
        .queens = config->queens,
        .directory = config->record_directory,
        .capacity = config->capacity,
        .key = config->key,
        .register_ms = config->register_ms,
        .faults = config->faults,
        .refused = give_up_programs,
        .joined = on_joined,
        .has_programs = has_programs,
        .context = drone,
    });
    if (drone->hollow)
        hive_digest(drone->name, strlen(drone->name), drone->hollow_store);
    else
        task_runner_observe(drone->task_runner, on_task_changed, drone);
    return drone;
}

int drone_start(struct drone *drone, struct hive_error *error)
{
    int code = 0;
    if (drone->config.program_directory)
        code = exec_start(&drone->config, drone->task_runner, drone->registration, &drone->exec, error);
    if (drone->exec) {
        drone->published = published_create(drone->config.program_directory);
        drone->transfers = transfers_create(exec_data(drone->exec), drone->task_runner);
    }
    if (!code)
        code = task_runner_start(drone->task_runner, error);
    return code ? code : registration_start(drone->registration, error);
}

int drones_start_hollow(struct drone *const *drones, size_t count, struct hive_error *error)
{
    struct registration **registrations = hive_calloc(count, sizeof *registrations);
    size_t part = (count + HOLLOW_THREADS - 1) / HOLLOW_THREADS;
    int code = 0;
    for (size_t i = 0; i < count; i++) {
        task_runner_start_here(drones[i]->task_runner);
        registrations[i] = drones[i]->registration;
    }
    for (size_t i = 0; i < count && !code; i += part)
        code = registrations_start(registrations + i, count - i < part ? count - i : part, error);
    free(registrations);
    return code;
}

bool drone_end_programs(struct drone *drone)
{
    if (!drone->is_stopping)
        task_runner_stop(drone->task_runner);
    drone->is_stopping = true;
    bool can_report = drone->exec && !drone->config.keep_programs && drone_is_ready(drone);
    copies_close(drone_copies(drone));
    return exec_end_programs(drone->exec) || (can_report && task_runner_has_news(drone->task_runner));
}

void drone_leave(struct drone *drone)
{
    registration_leave(drone->registration, !drone->config.keep_programs && !drone_end_programs(drone));
}

void drone_stop(struct drone *drone)
{
    published_destroy(drone->published);
    drone->published = NULL;
    transfers_stop(drone->transfers);
    registration_stop(drone->registration);
    task_runner_stop(drone->task_runner);
    exec_stop(drone->exec);
    task_runner_answer_rest(drone->task_runner);
}

void drone_destroy(struct drone *drone)
{
    if (!drone)
        return;
    /* The threads of each of them use the others. */
    drone_stop(drone);
    transfers_destroy(drone->transfers);
    exec_destroy(drone->exec);
    registration_destroy(drone->registration);
    hollow_destroy(drone->hollow);
    task_runner_destroy(drone->task_runner);
    free(drone);
}

const char *drone_name(const struct drone *drone)
{
    return drone->name;
}

bool drone_queen(struct drone *drone, char queen[HIVE_ADDRESS_BYTES])
{
    return registration_queen(drone->registration, queen);
}

bool drone_is_ready(struct drone *drone)
{
    char queen[HIVE_ADDRESS_BYTES];
    return drone_queen(drone, queen);
}

size_t drone_warnings(struct drone *drone, struct hive_warning warnings[DRONE_WARNINGS])
{
    struct machine_problems problems = {0};
    struct hive_error expiry = {{0}}, ports = {{0}}, stuck = {{0}};
    char failure[HIVE_ERROR_BYTES];
    const char *failure_type = registration_failure(drone->registration, failure);
    bool is_stalled = task_runner_is_stalled(drone->task_runner);
    if (drone->exec) {
        exec_problems(drone->exec, &problems);
        programs_find_stuck(exec_programs(drone->exec), &stuck);
    }
    if (drone->published)
        published_problem(drone->published, &ports);
    hive_tls_expires_soon(&expiry);
    const struct {
        const char *type, *detail;
    } all[DRONE_WARNINGS] = {{"stalled", is_stalled ? "a task has been starting for seconds" : ""},
                             {failure_type, failure},
                             {"low-space", problems.disk.message},
                             {"no-containers", problems.engine.message},
                             {"unkillable", stuck.message},
                             {"unpublished", ports.message},
                             {"certificate", expiry.message}};
    size_t count = 0;
    for (size_t i = 0; i < DRONE_WARNINGS; i++) {
        if (!*all[i].detail)
            continue;
        struct hive_warning *warning = &warnings[count++];
        snprintf(warning->type, sizeof warning->type, "%s", all[i].type);
        snprintf(warning->detail, sizeof warning->detail, "%s", all[i].detail);
    }
    return count;
}

void drone_usage(struct drone *drone, struct hive_usage *usage)
{
    if (drone->exec)
        programs_usage(exec_programs(drone->exec), usage);
}

void drone_health_json(struct drone *drone, struct hive_buffer *json)
{
    bool can_begin = !drone->is_stopping && !task_runner_is_stalled(drone->task_runner);
    char queen[HIVE_ADDRESS_BYTES];
    registration_queen(drone->registration, queen);
    json_append_text_or_null(json, "queen", queen);
    registration_append(drone->registration, json);
    bool allows_exec = drone->hollow || (drone->exec && drone->config.allow_exec && can_begin);
    hive_buffer_format(json, ",\"capacity\":%d,\"allow\":{\"exec\":%s", drone->config.capacity,
                       allows_exec ? "true" : "false");
    if (drone->hollow)
        hive_buffer_append_text(json, ",\"container\":true");
    if (drone->exec && drone->config.allow_container) {
        struct machine_problems problems;
        exec_problems(drone->exec, &problems);
        bool has_engine = exec_driver(drone->exec, &driver_container);
        hive_buffer_format(json, ",\"container\":%s", has_engine && can_begin ? "true" : "false");
        json_append_text(json, "container_problem", problems.engine.message);
    }
    if (drone->config.program_directory || drone->hollow)
        hive_buffer_format(json, ",\"cpus\":%d,\"memory_mb\":%lld,\"labels\":\"%s\"", drone->config.cpus,
                           (long long)drone->config.memory_mb, drone->config.labels);
    const char *store = drone->exec ? exec_data(drone->exec)->id : drone->hollow_store;
    if (drone->exec || drone->hollow)
        hive_buffer_format(json, ",\"protocol\":%d", DRONE_PROTOCOL);
    if (drone->published)
        published_append(drone->published, json);
    if (*store)
        hive_buffer_format(json, ",\"store\":\"%.*s\"", DRONE_STORE_BYTES - 1, store);
    if (drone_copies(drone)) {
        char digest[DATA_COPIES_DIGEST_BYTES];
        copies_digest(drone_copies(drone), digest);
        hive_buffer_format(json, ",\"store_digest\":\"%s\"", digest);
    }
    hive_buffer_append_text(json, "},\"warnings\":");
    struct hive_warning warnings[DRONE_WARNINGS];
    hive_warnings_append(json, warnings, drone_warnings(drone, warnings));
    task_runner_health_json(drone->task_runner, json);
}

/* Refuses orders of a queen that no longer leads. Only a text is harmless enough to be run without knowing
 * that. */
static int check_order(struct drone *drone, const struct task_order *order)
{
    bool is_harmless = order->driver == &driver_text;
    if (is_harmless && !*order->cluster)
        return 0;
    int result = registration_check_order(drone->registration, order->cluster, order->term);
    return result == -EAGAIN && is_harmless ? 0 : result;
}

static void refuse(int code, task_reply *reply, void *context)
{
    reply(&(struct task_answer){.code = code, .detail = ""}, context);
}

void drone_do_task(struct drone *drone, struct task_order *order, task_reply *reply, void *context)
{
    bool is_program = order->driver == &driver_exec || order->driver == &driver_container;
    const struct driver *driver = drone->hollow ? hollow_driver(drone->hollow, order->driver)
                                  : !is_program ? order->driver
                                  : drone->exec ? exec_driver(drone->exec, order->driver)
                                                : NULL;
    int code = driver ? check_order(drone, order) : -EACCES;
    if (code) {
        cJSON_Delete(order->spec);
        order->spec = NULL;
        refuse(code, reply, context);
        return;
    }
    order->driver = driver;
    task_runner_submit(drone->task_runner, order, reply, context);
}

void drone_stop_task(struct drone *drone, const struct task_order *order, task_reply *reply, void *context)
{
    int code = check_order(drone, order);
    if (code)
        refuse(code, reply, context);
    else
        task_runner_stop_task(drone->task_runner, order, reply, context);
}

int drone_delete_data(struct drone *drone, const struct task_order *order, const char *name,
                      struct hive_error *error)
{
    int code = drone->exec || drone->hollow ? check_order(drone, order) : -EACCES;
    if (code)
        return code;
    if (task_runner_uses_data(drone->task_runner, name))
        return -EBUSY;
    return drone->exec && data_store_delete(exec_data(drone->exec), name, error) ? -EIO : 0;
}

int drone_check_pass(struct drone *drone, const char *pass)
{
    return registration_check_pass(drone->registration, pass);
}

struct copies *drone_copies(const struct drone *drone)
{
    return drone->exec ? exec_copies(drone->exec) : NULL;
}

int drone_mark_data(struct drone *drone, const struct task_order *order, struct data_mark *mark,
                    struct hive_error *error)
{
    int code = drone_copies(drone) ? check_order(drone, order) : -EACCES;
    if (code)
        return code;
    if (*mark->store && strcmp(mark->store, exec_data(drone->exec)->id) != 0)
        return -ESTALE;
    if (mark->is_clone) {
        bool is_as_seen =
            copies_is_as_seen(drone_copies(drone), &mark->seen) &&
            (mark->is_comparison || !copies_check(drone_copies(drone), mark->copy.directory, 0));
        return is_as_seen ? transfers_clone(drone->transfers, mark, error) : -ESTALE;
    }
    mark->is_starting |= task_runner_uses_data(drone->task_runner, mark->copy.directory);
    code = copies_mark(drone_copies(drone), mark, error);
    return code && code != -ESTALE && code != -ESHUTDOWN ? -EIO : code;
}

struct transfers *drone_transfers(const struct drone *drone)
{
    return drone->transfers;
}

int drone_publish(struct drone *drone, const struct task_order *order, const cJSON *table,
                  published_reply *reply, void *context, struct hive_error *error)
{
    int code = drone->published ? check_order(drone, order) : -EACCES;
    return code ? code : published_set(drone->published, table, reply, context, error);
}

struct fetcher *drone_fetcher(const struct drone *drone)
{
    return drone->exec ? exec_fetcher(drone->exec) : NULL;
}

void drone_find_task(struct drone *drone, const char *cluster, const char *id, uint32_t attempt,
                     bool is_queen, task_reply *reply, void *context)
{
    task_runner_find(drone->task_runner, cluster, id, attempt, is_queen, reply, context);
}

enum fsm_task_state drone_task_state(struct drone *drone, const char *id, uint32_t attempt)
{
    enum fsm_task_state state = task_runner_state(drone->task_runner, id, attempt);
    return state || !drone->exec || !hive_is_name(id) ? state : exec_read_end(drone->exec, id, attempt);
}

char *drone_task_directory(struct drone *drone, const char *cluster, const char *id, uint32_t attempt)
{
    if (!drone->exec || !hive_is_name(id))
        return NULL;
    /* The drone may not have received the task yet, and have one with the same id from an earlier cluster. */
    char *directory = exec_task_directory(drone->exec, id, attempt);
    char *owner = task_directory_read(directory, TASK_CLUSTER_FILE);
    bool is_other = *cluster ? *owner && strcmp(owner, cluster) != 0
                             : registration_is_other_cluster(drone->registration, owner);
    free(owner);
    if (!is_other)
        return directory;
    free(directory);
    return NULL;
}
