/* hive drones and hive drain. */
#include <errno.h>

#include "cli/task.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

struct drones {
    struct cli cli;
    bool undo, wait;
    /* Owned. Maps the id of each task that must move to the id of its service, or to "". */
    cJSON *moved;
    /* Owned. The ids of those that were confirmed as up there, or have succeeded. */
    cJSON *confirmed;
};

const struct hive_option cli_drones_options[] = {CLI_OPTIONS};
const struct hive_option cli_drain_options[] = {
    {.name = "wait",
     .letter = 'w',
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct drones, wait),
     .help = "Wait until the drones have no tasks and others run them, at most --timeout; exit status 9: not "
             "yet"},
    {.name = "undo",
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct drones, undo),
     .help = "Let the drones get tasks again"},
    CLI_OPTIONS,
};

/* ---- the list ---- */

struct drone_row {
    char address[HIVE_ADDRESS_BYTES];
    char name[HIVE_NAME_BYTES];
    char state[16];
    char version[32];
    int64_t last_seen_ms, registered_at_ms; /* unix */
    int running, capacity;
    int assigned; /* tasks that it has according to the replicated state, running or not */
    bool is_draining;
};

static const struct hive_json_field row_fields[] = {
    {"draining", HIVE_JSON_FLAG, HIVE_JSON_AT(struct drone_row, is_draining)},
    {"address", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_row, address), .is_required = true},
    {"name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_row, name)},
    {"state", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_row, state), .is_required = true},
    {"version", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_row, version)},
    {"last_seen_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct drone_row, last_seen_ms)},
    {"registered_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct drone_row, registered_at_ms)},
    {"running", HIVE_JSON_INT, HIVE_JSON_AT(struct drone_row, running)},
    {"assigned", HIVE_JSON_INT, HIVE_JSON_AT(struct drone_row, assigned)},
    {"capacity", HIVE_JSON_INT, HIVE_JSON_AT(struct drone_row, capacity)},
    {0},
};

static const struct cli_table_column columns[] = {
    {"DRONE", false}, {"STATE", false},   {"SEEN", true},  {"RUNNING", true}, {"CAPACITY", true},
    {"AGE", true},    {"VERSION", false}, {"NAME", false}, {"NOTE", false},
};

const char *cli_drone_state(const char *state, bool is_draining)
{
    return is_draining && strcmp(state, "healthy") == 0 ? "draining" : state;
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct drone_row row = {0};
    int64_t now_ms = cli_now_ms(json);
    int result = hive_json_read(entry, row_fields, &row, error);
    cli_table_add(table, "%s", row.address);
    cli_table_add(table, "%s", cli_drone_state(row.state, row.is_draining));
    cli_table_add_age(table, cli_table_age_ms(now_ms, row.last_seen_ms));
    cli_table_add(table, "%d", row.running);
    cli_table_add(table, "%d", row.capacity);
    cli_table_add_age(table, cli_table_age_ms(now_ms, row.registered_at_ms));
    cli_table_add(table, "%s", *row.version ? row.version : "-");
    cli_table_add(table, "%s", hive_drone_label(row.name, row.address));
    cli_add_drone_note(table, entry);
    return result;
}

static enum hive_exit print_drone_list(const cJSON *json)
{
    return cli_print_rows("drones", CLI_TABLE_WITH_REASONS(columns), json,
                          cJSON_GetObjectItemCaseSensitive(json, "drones"), add_row);
}

static cJSON *get_drones(const struct cli *cli, enum hive_exit *exit_status)
{
    char path[32];
    snprintf(path, sizeof path, "/drones?limit=%d", HIVE_LIST_ENTRIES);
    return cli_get_pages(cli, path, "drones", exit_status);
}

int cli_drones(const struct hive_command *command, int argc, char **argv)
{
    struct cli cli = {.timeout_ms = CLI_TIMEOUT_MS};
    int status;
    if (!cli_begin(&cli, command, argc, argv, &status))
        return status;
    enum hive_exit exit_status;
    cJSON *json = get_drones(&cli, &exit_status);
    if (json)
        exit_status = cli_print(&cli, json, print_drone_list);
    cli_end(&cli);
    return (int)exit_status;
}

/* ---- drain ---- */

/* Finds the drone with this address, or the only one with this name. NOT_FOUND has no message. */
static enum hive_exit find_drone(const struct cli *cli, const char *word, struct drone_row *found)
{
    enum hive_exit exit_status;
    cJSON *json = get_drones(cli, &exit_status);
    const cJSON *entry, *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "drones") : NULL;
    struct hive_buffer addresses = {0};
    char address[HIVE_ADDRESS_BYTES];
    size_t count = 0;
    word = hive_address_normalize(word, address);
    cJSON_ArrayForEach(entry, entries) {
        struct drone_row row = {0};
        if (hive_json_read(entry, row_fields, &row, NULL) != 0)
            continue;
        bool is_address = strcmp(row.address, word) == 0;
        if (!is_address && strcmp(row.name, word) != 0)
            continue;
        *found = row;
        count = is_address ? 1 : count + 1;
        if (is_address)
            break;
        hive_buffer_format(&addresses, "%s%s", count > 1 ? ", " : "", row.address);
    }
    if (json && count == 0)
        exit_status = HIVE_EXIT_NOT_FOUND;
    else if (count > 1)
        exit_status =
            cli_fail(HIVE_EXIT_USAGE, "%zu drones are called '%s': choose one by its address (%.300s)", count,
                     word, addresses.data);
    hive_buffer_finish(&addresses);
    cJSON_Delete(json);
    return exit_status;
}

static enum hive_exit require_drone(const struct cli *cli, const char *word, struct drone_row *found)
{
    enum hive_exit exit_status = find_drone(cli, word, found);
    if (exit_status == HIVE_EXIT_NOT_FOUND)
        return cli_fail(exit_status, "no drone is called '%s': 'hive drones' lists them", word);
    return exit_status;
}

static enum hive_exit fail_undone(const struct drone_row *drone)
{
    return cli_fail(HIVE_EXIT_CONFLICT, "%s is no longer draining: it gets tasks again",
                    hive_drone_label(drone->name, drone->address));
}

/* Prints how many tasks are left, whenever that changes. NOT_FOUND: the drone has left or was lost. */
static enum hive_exit wait_until_empty(const struct cli *cli, const char *address)
{
    struct drone_row drone;
    enum hive_exit exit_status;
    for (int printed = -1, pause_ms = 0; (exit_status = find_drone(cli, address, &drone)) == HIVE_EXIT_OK;) {
        if (!drone.is_draining)
            return fail_undone(&drone);
        if (drone.assigned != printed && !cli->json)
            printf("%d task%s left on %s\n", drone.assigned, drone.assigned == 1 ? "" : "s",
                   hive_drone_label(drone.name, drone.address));
        fflush(stdout);
        printed = drone.assigned;
        if (drone.assigned == 0)
            break;
        if (hive_clock_monotonic_ms() >= cli->deadline_ms)
            return cli_fail(
                HIVE_EXIT_PENDING,
                "%s still has %d task%s after %g s: 'hive tasks' shows which, and 'hive restart ID' "
                "begins one again on another drone; to keep waiting, repeat the command",
                hive_drone_label(drone.name, drone.address), drone.assigned, drone.assigned == 1 ? "" : "s",
                (double)cli->timeout_ms / 1000);
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
    }
    return exit_status;
}

/* What has become of the tasks that have left the drones, from good to bad. */
enum move { MOVE_ENDED, MOVE_RUNNING, MOVE_UNCONFIRMED, MOVE_WAITING, MOVE_FAILING };

static enum move move_of(const struct hive_task *task)
{
    if (task->restart_at_ms)
        return cli_task_is_due_again(task) ? MOVE_RUNNING : MOVE_FAILING;
    return strcmp(task->state, "assigned") == 0 || strcmp(task->state, "pending") == 0 ? MOVE_WAITING
                                                                                       : MOVE_RUNNING;
}

/* True if an earlier attempt of the task was on this drone, or if it has failed so often in a row that its
 * history no longer shows where it ran before. */
static bool may_have_been_on(const struct cli *cli, const struct hive_task *task, const char *address)
{
    enum hive_exit exit_status;
    char *path = cli_path("/tasks/", task->id, "");
    cJSON *json = cli_get_json(cli, path, &exit_status);
    const cJSON *event, *events = json ? cJSON_GetObjectItemCaseSensitive(json, "events") : NULL;
    bool is_found = task->restarts > 0 && cJSON_GetArraySize(events) >= HIVE_TASK_EVENTS;
    cJSON_ArrayForEach(event, events) {
        const char *drone = "";
        hive_json_string(event, "drone", &drone, NULL);
        is_found = is_found || strcmp(drone, address) == 0;
    }
    cJSON_Delete(json);
    free(path);
    return is_found;
}

/* Records the tasks that leave the drone, which is being drained. One that waits for another drone still has
 * the address of this one. If the command is repeated, others have left already, and are not up yet. A held
 * task has the address of its drone in the cluster from which it was restored. */
static enum hive_exit record_moved(const struct drones *drones, const char *address)
{
    enum hive_exit exit_status;
    cJSON *json = cli_task_unfinished(&drones->cli, &exit_status);
    const cJSON *entry, *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "tasks") : NULL;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task;
        bool is_valid = hive_task_read(entry, &task, NULL) == 0 && strcmp(task.state, "held") != 0;
        bool is_up = move_of(&task) == MOVE_RUNNING && (task.restart_at_ms || task.is_up);
        if (is_valid && (strcmp(task.drone, address) == 0 ||
                         (task.attempt > 1 && !is_up && may_have_been_on(&drones->cli, &task, address))))
            cJSON_AddStringToObject(drones->moved, task.id, task.service);
    }
    cJSON_Delete(json);
    return exit_status;
}

/* The ids of the services that have lost a moved instance, as in an update. The caller owns them. */
static cJSON *find_changed_services(const struct drones *drones, const cJSON *entries)
{
    cJSON *gone = cJSON_Duplicate(drones->moved, true), *services = cJSON_CreateObject();
    const cJSON *entry;
    cJSON_ArrayForEach(entry, entries) {
        const char *id = "";
        hive_json_string(entry, "id", &id, NULL);
        cJSON_DeleteItemFromObjectCaseSensitive(gone, id);
    }
    cJSON_ArrayForEach(entry, gone) {
        if (*entry->valuestring)
            cJSON_AddTrueToObject(services, entry->valuestring);
    }
    cJSON_Delete(gone);
    return services;
}

/* A task is still listed as running for a while after its drone has died. */
static enum move confirmed_move_of(const struct drones *drones, const struct hive_task *task)
{
    enum move move = move_of(task);
    if (move != MOVE_RUNNING || hive_json_has(drones->confirmed, task->id))
        return move;
    if (!task->is_up && !task->restart_at_ms)
        return MOVE_UNCONFIRMED;
    cJSON_AddTrueToObject(drones->confirmed, task->id);
    return MOVE_RUNNING;
}

/* Finds the moved task in the worst state. If an instance was replaced, its whole service counts. */
static enum hive_exit find_moved(const struct drones *drones, char id[HIVE_ID_BYTES], enum move *worst)
{
    enum hive_exit exit_status;
    cJSON *json = cli_task_unfinished(&drones->cli, &exit_status);
    const cJSON *entry, *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "tasks") : NULL;
    cJSON *services = find_changed_services(drones, entries);
    *worst = MOVE_ENDED;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task;
        enum move move = MOVE_ENDED;
        bool is_valid = hive_task_read(entry, &task, NULL) == 0;
        if (is_valid && hive_json_has(services, task.id))
            move = cli_task_instances(json, task.id) < task.replicas ? MOVE_WAITING : MOVE_ENDED;
        else if (is_valid && (hive_json_has(drones->moved, task.id) || hive_json_has(services, task.service)))
            move = confirmed_move_of(drones, &task);
        if (move > *worst) {
            snprintf(id, HIVE_ID_BYTES, "%s", task.id);
            *worst = move;
        }
    }
    cJSON_Delete(services);
    cJSON_Delete(json);
    return exit_status;
}

static enum hive_exit fail_unmoved(const struct drones *drones, const char *id, enum move move)
{
    double timeout_s = (double)drones->cli.timeout_ms / 1000;
    if (move == MOVE_FAILING)
        return cli_fail(HIVE_EXIT_FAILED,
                        "%s fails on other drones: 'hive tasks %s' shows why. It may have come from the "
                        "drained drone: check that before you drain the next one",
                        id, id);
    if (move < MOVE_WAITING)
        return cli_fail(HIVE_EXIT_PENDING,
                        "%s has started on another drone, but is not confirmed as up after %g s: 'hive tasks "
                        "%s' shows whether it keeps running",
                        id, timeout_s, id);
    return cli_fail(HIVE_EXIT_PENDING,
                    "no other drone runs %s after %g s: 'hive tasks %s' shows why; to keep waiting, "
                    "repeat the command; to give up, use --undo",
                    id, timeout_s, id);
}

/* After --undo, the moved tasks may run on their old drone again. */
static enum hive_exit check_still_draining(const struct cli *cli)
{
    enum hive_exit exit_status = HIVE_EXIT_OK;
    for (size_t i = 0; i < cli->arguments.count && exit_status == HIVE_EXIT_OK; i++) {
        struct drone_row drone;
        exit_status = find_drone(cli, cli->arguments.items[i], &drone);
        if (exit_status == HIVE_EXIT_NOT_FOUND)
            exit_status = HIVE_EXIT_OK;
        else if (exit_status == HIVE_EXIT_OK && !drone.is_draining)
            exit_status = fail_undone(&drone);
    }
    return exit_status;
}

/* Until others have run what the drones have run, for as long as in an update. Otherwise a script that
 * restarts one machine after the other could stop all instances of a service. */
static enum hive_exit wait_until_moved(const struct drones *drones)
{
    char id[HIVE_ID_BYTES], failed[HIVE_ID_BYTES] = "";
    enum move move;
    enum hive_exit exit_status;
    int64_t up_since_ms = 0;
    for (int pause_ms = 0;; cli_pause(pause_ms = cli_longer_pause(pause_ms))) {
        exit_status = find_moved(drones, id, &move);
        if (exit_status == HIVE_EXIT_OK)
            exit_status = check_still_draining(&drones->cli);
        if (exit_status != HIVE_EXIT_OK || move == MOVE_ENDED)
            return exit_status;
        int64_t now_ms = hive_clock_monotonic_ms();
        up_since_ms = move >= MOVE_WAITING ? 0 : up_since_ms ? up_since_ms : now_ms;
        if (move == MOVE_RUNNING && now_ms - up_since_ms >= HIVE_UPDATE_UP_MS)
            return HIVE_EXIT_OK;
        if (move == MOVE_FAILING)
            memcpy(failed, id, sizeof failed);
        if (now_ms >= drones->cli.deadline_ms)
            return *failed ? fail_unmoved(drones, failed, MOVE_FAILING) : fail_unmoved(drones, id, move);
    }
}

/* Drains a drone, or ends that. */
static enum hive_exit drain(const struct drones *drones, const char *word)
{
    struct drone_row drone;
    enum hive_exit exit_status = require_drone(&drones->cli, word, &drone);
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    char *path = cli_path("/drones/", drone.address, "/drain");
    struct hive_call call = {.method = drones->undo ? "DELETE" : "POST", .path = path, .is_keyed = true};
    cJSON_Delete(cli_call_json(&drones->cli, call, NULL, &exit_status));
    free(path);
    if (exit_status == HIVE_EXIT_OK && drones->wait)
        exit_status = record_moved(drones, drone.address);
    return exit_status;
}

/* Fails if one of the tasks was lost with its drone, instead of being moved. */
static enum hive_exit check_for_lost(const struct drones *drones)
{
    enum hive_exit exit_status;
    cJSON *json = cli_get_pages(&drones->cli, "/tasks?state=lost", "tasks", &exit_status);
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        const char *id = "", *detail = "";
        hive_json_string(entry, "id", &id, NULL);
        hive_json_string(entry, "detail", &detail, NULL);
        if (hive_json_has(drones->moved, id))
            exit_status =
                cli_fail(HIVE_EXIT_FAILED, "%s is lost, so its program may still run: %s", id, detail);
    }
    cJSON_Delete(json);
    return exit_status;
}

/* The drones are draining, so no exit status may suggest that they are not. */
static enum hive_exit wait_until_drained(const struct drones *drones)
{
    const struct cli *cli = &drones->cli;
    enum hive_exit exit_status = HIVE_EXIT_OK;
    for (size_t i = 0; i < cli->arguments.count && exit_status == HIVE_EXIT_OK; i++) {
        exit_status = wait_until_empty(cli, cli->arguments.items[i]);
        if (exit_status == HIVE_EXIT_NOT_FOUND)
            exit_status = cli_fail(HIVE_EXIT_OK, "%s has left the cluster or was lost in the meantime",
                                   cli->arguments.items[i]);
    }
    if (exit_status == HIVE_EXIT_OK)
        exit_status = check_for_lost(drones);
    if (exit_status == HIVE_EXIT_OK)
        exit_status = wait_until_moved(drones);
    if (exit_status == HIVE_EXIT_UNAVAILABLE)
        return cli_fail(
            HIVE_EXIT_PENDING,
            "draining has begun, but may not be complete after %g s: to keep waiting, repeat the command",
            (double)cli->timeout_ms / 1000);
    return exit_status;
}

/* Waiting begins after all drones are marked as draining. Otherwise tasks could move from one of them to the
 * next. */
static enum hive_exit drain_all(struct drones *drones)
{
    const char *const *words = drones->cli.arguments.items;
    size_t count = drones->cli.arguments.count;
    if (drones->wait && drones->undo)
        return cli_fail(HIVE_EXIT_USAGE, "--wait and --undo cannot be combined");
    enum hive_exit exit_status = HIVE_EXIT_OK;
    int64_t deadline_ms = hive_clock_monotonic_ms() + drones->cli.timeout_ms;
    drones->moved = cJSON_CreateObject();
    drones->confirmed = cJSON_CreateObject();
    struct drone_row drone;
    for (size_t i = 0; i < count && exit_status == HIVE_EXIT_OK; i++)
        exit_status = require_drone(&drones->cli, words[i], &drone); /* a wrong name changes nothing */
    for (size_t i = 0; i < count && exit_status == HIVE_EXIT_OK; i++)
        exit_status = drain(drones, words[i]);
    drones->cli.deadline_ms = deadline_ms;
    drones->cli.reports_outage = true;
    if (exit_status == HIVE_EXIT_OK && drones->wait)
        exit_status = wait_until_drained(drones);
    if (exit_status == HIVE_EXIT_OK && drones->cli.json)
        printf("{\"result\":\"OK\"}\n");
    cJSON_Delete(drones->moved);
    cJSON_Delete(drones->confirmed);
    return exit_status;
}

int cli_drain(const struct hive_command *command, int argc, char **argv)
{
    struct drones drones = {.cli.timeout_ms = CLI_TIMEOUT_MS, .cli.check_with = "hive drones"};
    int exit_status;
    if (!cli_begin(&drones.cli, command, argc, argv, &exit_status))
        return exit_status;
    exit_status = (int)drain_all(&drones);
    cli_end(&drones.cli);
    return exit_status;
}
