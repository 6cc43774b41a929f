/* hive drones and hive drain. */
#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/drones.h"
#include "cli/tasks/slow_stops.h"
#include "cli/tasks/task.h"
#include "client/survey.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

struct drones {
    struct cli cli;
    bool undo, wait, force;
    const char *forget;
    /* Without --timeout, only the time counts in which nothing moves. */
    bool has_timeout;
};

const struct hive_option cli_drones_options[] = {
    {"forget", 0, HIVE_OPTION_STRING, CLI_AT(drones, forget), .argument = "NAME",
     .help = "No longer report the lost or stopped drone with this name or address, as it will not return"},
    CLI_OPTIONS,
};
const struct hive_option cli_drain_options[] = {
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(drones, wait),
     .help = "Wait until the drones have no tasks and others run them. Exit status 9: not within --timeout "
             "or, without one, nothing has moved for 10 seconds"},
    {"force", 0, HIVE_OPTION_FLAG, CLI_AT(drones, force),
     .help = "Also stop instances and programs with --restart that cannot run elsewhere; they wait for room, "
             "or for --undo"},
    {"undo", 0, HIVE_OPTION_FLAG, CLI_AT(drones, undo), .help = "Let the drones get tasks again"},
    CLI_OPTIONS,
};

/* ---- the list ---- */

struct drone_row {
    char address[HIVE_ADDRESS_BYTES];
    char name[HIVE_NAME_BYTES], hostname[HIVE_NAME_BYTES];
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
    {"hostname", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_row, hostname)},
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
    cli_table_add(table, "%s", drone_label(row.name, row.hostname, row.address));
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
    return cli_get_pages(cli, "/drones?" CLI_PAGE, "drones", exit_status);
}

static void search_absent(const cJSON *entries, const char *word, char found[HIVE_ADDRESS_BYTES])
{
    char normal[HIVE_ADDRESS_BYTES];
    const cJSON *entry;
    cJSON_ArrayForEach(entry, entries) {
        const char *address = json_text(entry, "address");
        const char *name = json_text(entry, "name");
        if (strcmp(name, word) == 0 || strcmp(address, hive_address_normalize(word, normal)) == 0 ||
            (!*found && *word && strcasecmp(json_text(entry, "hostname"), word) == 0))
            snprintf(found, HIVE_ADDRESS_BYTES, "%s", address);
    }
}

/* Only the health of a queen lists the lost and the stopped drones. */
static enum hive_exit find_lost(const struct cli *cli, const char *word, char found[HIVE_ADDRESS_BYTES])
{
    struct survey survey;
    survey_discover(&cli->target, cli->timeout_ms, &survey);
    const struct survey_node *leader = survey_leader(&survey);
    cJSON *health = leader ? cJSON_Parse(leader->json) : NULL;
    survey_finish(&survey);
    found[0] = '\0';
    if (!health)
        return cli_fail(HIVE_EXIT_UNAVAILABLE, "no leader answers: see 'hive status'");
    search_absent(hive_json_find(health, "lost_drones"), word, found);
    if (!found[0])
        search_absent(hive_json_find(health, "stopped_drones"), word, found);
    cJSON_Delete(health);
    if (!found[0])
        return cli_fail(HIVE_EXIT_NOT_FOUND, "no lost drone is called '%s': 'hive status' lists them", word);
    return HIVE_EXIT_OK;
}

char *cli_list_data_of_drone(const struct cli *cli, const char *address, bool only_absent)
{
    struct hive_buffer names = {0};
    struct cli asker = *cli;
    asker.harmless_problem = "not-found"; /* queens of 1.0.0 have no data */
    cJSON *list = cli_get_pages(&asker, "/data?" CLI_PAGE, "directories", &(enum hive_exit){0});
    const cJSON *entry, *entries = hive_json_find(list, "directories");
    cJSON_ArrayForEach(entry, entries) {
        struct data_record data = {0};
        hive_json_read(entry, data_record_fields, &data, NULL);
        bool is_absent = strcmp(data.condition, "current") != 0 && !*data.heir;
        if (strcmp(data.site.drone, address) == 0 && (is_absent || !only_absent))
            hive_buffer_format(&names, "%s%s", names.size ? "," : "", data.name);
    }
    cJSON_Delete(list);
    return names.data;
}

static enum hive_exit forget(struct cli *cli, const char *word)
{
    char address[HIVE_ADDRESS_BYTES];
    enum hive_exit exit_status = find_lost(cli, word, address);
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    char *path = cli_path("/drones/", address, "/loss");
    struct hive_call call = {.method = "DELETE", .path = path, .is_keyed = true};
    cli->check_with = "hive status";
    cJSON_Delete(cli_call_json(cli, call, NULL, &exit_status));
    free(path);
    char *names = exit_status == HIVE_EXIT_OK ? cli_list_data_of_drone(cli, address, true) : NULL;
    if (names)
        cli_notice(
            "warning: this leaves data without a drone: %s. Until %s returns, or 'hive data restore' puts a "
            "backup on another drone, nothing can start on it, and 'hive backup' needs --exclude %s",
            names, word, names);
    free(names);
    if (exit_status == HIVE_EXIT_OK && cli->json)
        printf("{\"result\":\"OK\"}\n");
    return exit_status;
}

static enum hive_exit run_drones(struct drones *drones)
{
    if (drones->forget)
        return forget(&drones->cli, drones->forget);
    enum hive_exit exit_status;
    cJSON *json = get_drones(&drones->cli, &exit_status);
    return json ? cli_print(&drones->cli, json, print_drone_list) : exit_status;
}

CLI_DEFINE(drones, struct drones, run_drones, .cli.timeout_ms = CLI_TIMEOUT_MS);

/* ---- drain ---- */

/* Finds the drone with this address, the only one with this name, or else that with this host name.
 * NOT_FOUND has no message. */
static enum hive_exit find_drone(const struct cli *cli, const char *word, struct drone_row *found)
{
    enum hive_exit exit_status;
    cJSON *json = get_drones(cli, &exit_status);
    const cJSON *entry, *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "drones") : NULL;
    struct hive_buffer addresses = {0};
    char address[HIVE_ADDRESS_BYTES];
    size_t count = 0;
    word = hive_address_normalize(word, address);
    int (*compare)(const char *, const char *) = strcasecmp; /* unless a name is spelled just so */
    cJSON_ArrayForEach(entry, entries) {
        struct drone_row row = {0};
        if (hive_json_read(entry, row_fields, &row, NULL) == 0 && strcmp(row.name, word) == 0)
            compare = strcmp;
    }
    cJSON_ArrayForEach(entry, entries) {
        struct drone_row row = {0};
        if (hive_json_read(entry, row_fields, &row, NULL) != 0)
            continue;
        bool is_address = strcmp(row.address, word) == 0;
        if (!is_address && compare(row.name, word) != 0)
            continue;
        *found = row;
        count = is_address ? 1 : count + 1;
        if (is_address)
            break;
        hive_buffer_format(&addresses, "%s%s", count > 1 ? ", " : "", row.address);
    }
    cJSON_ArrayForEach(entry, entries) {
        struct drone_row row = {0};
        if (!count && *word && !hive_json_read(entry, row_fields, &row, NULL) &&
            !strcasecmp(row.hostname, word)) {
            *found = row;
            count = 1;
        }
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

enum hive_exit cli_find_open_drone(const struct cli *cli, const char *word, struct data_site *site)
{
    struct drone_row drone = {0};
    enum hive_exit exit_status = require_drone(cli, word, &drone);
    if (exit_status == HIVE_EXIT_OK && drone.is_draining)
        return cli_fail(HIVE_EXIT_CONFLICT,
                        "%s is drained: choose another drone, or run 'hive drain --undo %s'", word, word);
    memcpy(site->drone, drone.address, sizeof drone.address);
    memcpy(site->drone_name, drone.name, sizeof drone.name);
    memcpy(site->drone_hostname, drone.hostname, sizeof drone.hostname);
    return exit_status;
}

/* GET /drones/ADDRESS/drain. */
struct drain {
    bool is_registered, is_draining;
    int left;
    char state[16], progress[2 * HIVE_ERROR_BYTES];
};

static const struct hive_json_field drain_fields[] = {
    {"registered", HIVE_JSON_FLAG, HIVE_JSON_AT(struct drain, is_registered), .is_required = true},
    {"draining", HIVE_JSON_FLAG, HIVE_JSON_AT(struct drain, is_draining)},
    {"left", HIVE_JSON_INT, HIVE_JSON_AT(struct drain, left)},
    {"state", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drain, state)},
    {"progress", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drain, progress)},
    {0},
};

/* A leader of 1.0.0 reports no progress. So any task that was restarted and is not up counts. */
static enum hive_exit guess_drain(const struct cli *cli, const char *address, struct drain *drain)
{
    struct drone_row drone = {0};
    enum hive_exit exit_status = require_drone(cli, address, &drone);
    cJSON *json = exit_status == HIVE_EXIT_OK ? cli_task_unfinished(cli, &exit_status) : NULL;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    *drain = (struct drain){.is_registered = true, .is_draining = drone.is_draining, .left = drone.assigned};
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (!hive_task_is(&task, "held") && !cli_task_is_due_again(&task) &&
            (strcmp(task.drone, address) == 0 || (task.attempt > 1 && !task.is_up)))
            snprintf(drain->progress, sizeof drain->progress, "%s is not up on another drone yet", task.id);
    }
    snprintf(drain->state, sizeof drain->state, "%s", *drain->progress ? "waiting" : "done");
    cJSON_Delete(json);
    return exit_status;
}

static enum hive_exit get_drain(struct cli *cli, const char *address, struct drain *drain)
{
    enum hive_exit exit_status;
    struct hive_error error;
    int http_status;
    char *path = cli_path("/drones/", address, "/drain");
    cli->harmless_problem = "method-not-allowed";
    cJSON *json = cli_call_json(cli, (struct hive_call){.method = "GET", .path = path, .is_idempotent = true},
                                &http_status, &exit_status);
    *drain = (struct drain){0};
    if (http_status == 405)
        exit_status = guess_drain(cli, address, drain);
    else if (json && hive_json_read(json, drain_fields, drain, &error))
        exit_status = cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid drain: %s", error.message);
    cJSON_Delete(json);
    free(path);
    return exit_status;
}

static void print_changes(const struct cli *cli, const char *label, const struct drain *before,
                          const struct drain *now)
{
    if (before->is_registered && !now->is_registered)
        cli_notice("%s has left the cluster or was lost in the meantime", label);
    if (now->is_registered && now->left != before->left && !cli->json)
        printf("%d task%s left on %s\n", now->left, now->left == 1 ? "" : "s", label);
    fflush(stdout);
    bool is_wanted = strcmp(now->state, "moving") != 0 || isatty(STDERR_FILENO);
    if (is_wanted && !cli->quiet && *now->progress && strcmp(now->progress, before->progress) != 0)
        cli_notice("%s", now->progress);
}

/* Until others have run what the drone has run, for as long as in an update. Otherwise a script that restarts
 * one machine after the other could stop all instances of a service. */
static enum hive_exit wait_until_drained(struct drones *drones, const struct drone_row *drone)
{
    struct cli *cli = &drones->cli;
    const char *label = drone_label(drone->name, drone->hostname, drone->address);
    struct drain now, before = {.is_registered = true, .left = -1}, failure = {0};
    for (int pause_ms = 0;; cli_pause(pause_ms = cli_longer_pause(pause_ms)), before = now) {
        enum hive_exit exit_status = get_drain(cli, drone->address, &now);
        if (exit_status == HIVE_EXIT_UNAVAILABLE) /* no exit status may suggest that it is not draining */
            return cli_fail(
                HIVE_EXIT_PENDING,
                "draining has begun, but may not be complete after %g s: to keep waiting, repeat the command",
                (double)cli->timeout_ms / 1000);
        if (exit_status != HIVE_EXIT_OK)
            return exit_status;
        if (now.is_registered && !now.is_draining)
            return cli_fail(HIVE_EXIT_CONFLICT, "%s is no longer draining: it gets tasks again", label);
        if (strcmp(now.state, "lost") == 0)
            return cli_fail(HIVE_EXIT_FAILED, "%s", now.progress);
        print_changes(cli, label, &before, &now);
        if (strcmp(now.state, "done") == 0)
            return HIVE_EXIT_OK;
        if (strcmp(now.state, "failing") == 0)
            failure = now;
        if (strcmp(now.state, "moving") == 0 && !drones->has_timeout && !*failure.state)
            cli->deadline_ms = hive_clock_monotonic_ms() + cli->timeout_ms;
        if (hive_clock_monotonic_ms() >= cli->deadline_ms)
            break;
    }
    if (*failure.state)
        return cli_fail(HIVE_EXIT_FAILED, "%s; check that before you drain the next drone", failure.progress);
    return cli_fail(HIVE_EXIT_PENDING,
                    "%s is not drained after %g s: %s; to keep waiting, repeat the command; --force stops "
                    "what can be restarted, and --undo gives up",
                    label, (double)cli->timeout_ms / 1000, now.progress);
}

/* Drains a drone and names the data that stays on it, or ends a drain. */
static enum hive_exit drain(const struct drones *drones, const struct drone_row *drone)
{
    enum hive_exit exit_status;
    bool is_silent = drones->undo || drones->cli.quiet;
    char *names = is_silent ? NULL : cli_list_data_of_drone(&drones->cli, drone->address, false);
    if (names)
        cli_notice("this data stays on %s: %s. If the machine will not return, first use 'hive data move'",
                   drone_label(drone->name, drone->hostname, drone->address), names);
    free(names);
    if (drones->wait)
        cli_slow_stops_watch_drone(&drones->cli, drone->address);
    char *path = cli_path("/drones/", drone->address, drones->force ? "/drain?force=1" : "/drain");
    struct hive_call call = {.method = drones->undo ? "DELETE" : "POST", .path = path, .is_keyed = true};
    cJSON_Delete(cli_call_json(&drones->cli, call, NULL, &exit_status));
    free(path);
    return exit_status;
}

/* Waiting begins after all drones are marked as draining. Otherwise tasks could move from one of them to the
 * next. */
static enum hive_exit drain_all(struct drones *drones)
{
    const char *const *words = drones->cli.arguments.items;
    size_t count = drones->cli.arguments.count;
    if ((drones->wait || drones->force) && drones->undo)
        return cli_fail(HIVE_EXIT_USAGE, "--%s and --undo cannot be combined",
                        drones->wait ? "wait" : "force");
    drones->has_timeout = drones->cli.timeout_ms > 0;
    if (!drones->has_timeout)
        drones->cli.timeout_ms = CLI_TIMEOUT_MS;
    enum hive_exit exit_status = HIVE_EXIT_OK;
    int64_t deadline_ms = hive_clock_monotonic_ms() + drones->cli.timeout_ms;
    struct drone_row *rows = hive_calloc(count, sizeof *rows);
    for (size_t i = 0; i < count && exit_status == HIVE_EXIT_OK; i++)
        exit_status = require_drone(&drones->cli, words[i], &rows[i]); /* a wrong name changes nothing */
    for (size_t i = 0; i < count && exit_status == HIVE_EXIT_OK; i++)
        exit_status = drain(drones, &rows[i]);
    drones->cli.deadline_ms = deadline_ms;
    drones->cli.reports_outage = true;
    for (size_t i = 0; i < count && exit_status == HIVE_EXIT_OK && drones->wait; i++)
        exit_status = wait_until_drained(drones, &rows[i]);
    if (exit_status == HIVE_EXIT_OK && drones->cli.json)
        printf("{\"result\":\"OK\"}\n");
    free(rows);
    return exit_status;
}

CLI_DEFINE(drain, struct drones, drain_all, .cli.check_with = "hive drones");
