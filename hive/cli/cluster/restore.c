/* hive restore: completes a cluster that was started from a backup. Data that the cluster already has is left
 * alone, so the command can be repeated, and a drone that has survived keeps its files. */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "backup/backup_folder.h"
#include "backup/checksums.h"
#include "base/json.h"
#include "cli/cluster/backup_sums.h"
#include "cli/cluster/restore_ports.h"
#include "cli/seek.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_jobs.h"
#include "cli/tasks/data_transfers.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "options/words.h"
#include "reports/data_copy.h"
#include "store/store.h"

/* A drone that is healthy now, or the one that had the data of an entry. */
struct holder {
    struct data_site site; /* its `directory` is unused */
    char labels[HIVE_LABELS_BYTES];
    bool allows_exec, allows_container;
    /* For a healthy drone, the number of former drones that it replaces. */
    int replaced;
};

struct entry {
    char name[TRANSFER_NAME_BYTES];
    int64_t archive_bytes;
    uint64_t least_generation;
    struct holder former;
    struct holder *target;
    /* The data as the restored cluster recorded it before this command. */
    struct data_record record;
};

struct restore {
    struct cli cli;
    char *directory;
    /* The id of the saved cluster and the list of its data, from contents.json. */
    char cluster[HIVE_CLUSTER_ID_BYTES];
    struct entry *entries;
    size_t count;

    /* The id of the restored cluster. */
    uint64_t group;
    /* True if that cluster is known to have been started from a newer backup than this one. */
    bool has_newer_origin;
    struct holder *drones;
    size_t drone_count;
    cJSON *report;
};

const struct hive_option cli_restore_options[] = {CLI_OPTIONS};

#define AT(member) HIVE_JSON_AT(struct entry, member)
static const struct hive_json_field entry_fields[] = {
    {"name", HIVE_JSON_TEXT, AT(name), .is_required = true},
    {"archive_bytes", HIVE_JSON_NUMBER, AT(archive_bytes), .is_required = true},
    {"least_generation", HIVE_JSON_NUMBER, AT(least_generation)},
    {"drone", HIVE_JSON_TEXT, AT(former.site.drone)},
    {"drone_name", HIVE_JSON_TEXT, AT(former.site.drone_name)},
    {"drone_hostname", HIVE_JSON_TEXT, AT(former.site.drone_hostname)},
    {"labels", HIVE_JSON_TEXT, AT(former.labels)},
    {"allows_exec", HIVE_JSON_FLAG, AT(former.allows_exec)},
    {"allows_container", HIVE_JSON_FLAG, AT(former.allows_container)},
    {0},
};

static const struct hive_json_field contents_fields[] = {
    {"cluster", HIVE_JSON_TEXT, HIVE_JSON_AT(struct restore, cluster), .is_required = true},
    {"data", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct restore, entries, count), .is_required = true,
     .fields = entry_fields},
    {0},
};

static const char *label_of(const struct entry *entry)
{
    return entry->name + (*entry->name == '/');
}

/* ---- checks before anything is changed ---- */

static int read_contents(struct restore *restore, struct hive_error *error)
{
    cJSON *contents = backup_folder_read(restore->directory, error);
    int result = contents ? hive_json_read(contents, contents_fields, restore, error) : -EINVAL;
    cJSON_AddItemToObject(restore->report, "left_out",
                          cJSON_DetachItemFromObjectCaseSensitive(contents, "left_out"));
    cJSON_Delete(contents);
    if (result)
        return hive_error_prefix(error, result, "cannot use %s/" BACKUP_CONTENTS, restore->directory);
    for (size_t i = 0; i < restore->count && !result; i++) {
        struct stat status;
        char *path = backup_folder_archive(restore->directory, restore->entries[i].name);
        if (stat(path, &status) < 0 || status.st_size != restore->entries[i].archive_bytes)
            result =
                hive_error_set(error, -EINVAL, "%s is missing or incomplete: copy the backup again", path);
        free(path);
    }
    return result;
}

/* Fails if an archive or the snapshot is not the one that was saved. The checks within such a file cannot
 * notice that it is a whole file of another backup. */
static enum hive_exit check_sums(const struct restore *restore)
{
    cJSON *contents = backup_folder_read(restore->directory, NULL);
    enum hive_exit status = backup_sums_check_archives(restore->directory, contents);
    cJSON_Delete(contents);
    if (status)
        return cli_fail(HIVE_EXIT_FAILED, "nothing was restored: " CHECKSUMS_ADVICE, restore->directory);

    struct hive_error error;
    char *warning;
    if (checksums_check_snapshot(restore->directory, &warning, &error))
        return cli_fail(HIVE_EXIT_FAILED, "nothing was restored: %s", error.message);
    if (warning)
        cli_notice("warning: %s", warning);
    free(warning);
    return HIVE_EXIT_OK;
}

/* Waits for a leader, and fails if the cluster is the one that was saved. In that cluster, a drone that is
 * merely away would get its old data back. */
static enum hive_exit check_cluster(struct restore *restore)
{
    struct cli_seek seek;
    char address[HIVE_ADDRESS_BYTES];
    int64_t until_ms = hive_clock_monotonic_ms() + restore->cli.timeout_ms;
    enum hive_exit status = HIVE_EXIT_OK;
    cli_seek_begin(&seek, &restore->cli);
    while (!status && !cli_seek_round(&seek, CLI_WANTED_LEADER, until_ms, address)) {
        cli_pause(cli_longer_pause(100));
        if (hive_clock_monotonic_ms() >= until_ms)
            status = cli_fail(HIVE_EXIT_UNAVAILABLE, "%s; see 'hive status'", seek.reason);
    }
    if (!status && seek.group == strtoull(restore->cluster, NULL, 16))
        status = cli_fail(HIVE_EXIT_CONFLICT,
                          "this is the cluster that was saved. Start a new one with --restore first, or put "
                          "back the data of one service with 'hive data restore NAME %s/FILE.tar'",
                          restore->directory);
    restore->group = seek.group;
    cli_seek_finish(&seek);
    return status;
}

/* Warns if the cluster was started from another backup. Only the queen that was given --restore knows the
 * backup, so there is no warning if that queen is away, or is too old to report it. */
static void compare_origin(struct restore *restore)
{
    struct survey queens;
    uint64_t origin = 0;
    survey_discover(&restore->cli.target, MIN(restore->cli.timeout_ms, CLI_TIMEOUT_MS), &queens);
    for (size_t i = 0; i < queens.count && !origin; i++)
        if (strtoull(queens.nodes[i]->health.log_group, NULL, 16) == restore->group)
            origin = queens.nodes[i]->report.backup_index;
    survey_finish(&queens);

    struct raft_snapshot *given = hive_calloc(1, sizeof *given);
    char *path = hive_format("%s/" BACKUP_SNAPSHOT, restore->directory);
    if (origin && !store_snapshot_verify(path, given, NULL) && given->index != origin) {
        restore->has_newer_origin = origin > given->index;
        cli_notice(
            "warning: this cluster was started from %s backup than %s, so its keys and programs may not "
            "fit that data. To get both from one backup, start a new cluster from it",
            restore->has_newer_origin ? "a newer" : "an older", restore->directory);
    }
    free(path);
    free(given);
}

/* ---- drones ---- */

/* Adds the healthy, undrained drones that run programs or containers from a page of GET /drones. */
static enum hive_exit add_drones(cJSON *page, void *context)
{
    struct restore *restore = context;
    const cJSON *row, *rows = hive_json_find(page, "drones");
    cJSON_ArrayForEach(row, rows) {
        struct hive_health health = {0};
        const char *address = json_text(row, "address");
        const char *hostname = json_text(row, "hostname");
        if (strcmp(json_text(row, "state"), "healthy") == 0 && !cJSON_IsTrue(hive_json_find(row, "draining")))
            cli_get_health(address, restore->cli.timeout_ms, &health);
        if (health.allows_exec || health.allows_container) {
            restore->drones =
                hive_realloc(restore->drones, restore->drone_count + 1, sizeof *restore->drones);
            struct holder *drone = &restore->drones[restore->drone_count++];
            *drone = (struct holder){.allows_exec = health.allows_exec,
                                     .allows_container = health.allows_container};
            snprintf(drone->site.drone, sizeof drone->site.drone, "%s", address);
            snprintf(drone->site.drone_hostname, sizeof drone->site.drone_hostname, "%s", hostname);
            memcpy(drone->site.drone_name, health.id, sizeof drone->site.drone_name);
            memcpy(drone->labels, health.labels, sizeof drone->labels);
        }
        hive_health_finish(&health);
    }
    return HIVE_EXIT_OK;
}

/* Returns a score for how well `drone` can replace `former`; higher is better. It counts most that the drone
 * allows what the former one allowed, then that it has its labels, and then its name or address. */
static int likeness(const struct holder *drone, const struct holder *former)
{
    bool allows_as_much =
        drone->allows_exec >= former->allows_exec && drone->allows_container >= former->allows_container;
    bool has_labels = !*former->labels || strcmp(drone->labels, former->labels) == 0;
    bool is_namesake = strcmp(data_site_label(&drone->site), data_site_label(&former->site)) == 0 ||
                       strcmp(drone->site.drone, former->site.drone) == 0;
    return 4 * allows_as_much + 2 * has_labels + is_namesake;
}

/* Chooses a target drone for each entry that has none yet, if the best drone reaches `least_likeness`. Data
 * that shared a drone does so again, and other data is spread over equally good drones. */
static void assign(struct restore *restore, int least_likeness)
{
    for (struct entry *entry = restore->entries; entry < restore->entries + restore->count; entry++) {
        struct holder *best = restore->drones;
        for (struct holder *drone = best; drone < restore->drones + restore->drone_count; drone++) {
            int gain = likeness(drone, &entry->former) - likeness(best, &entry->former);
            if (gain > 0 || (gain == 0 && drone->replaced < best->replaced))
                best = drone;
        }
        if (entry->target || likeness(best, &entry->former) < least_likeness)
            continue;
        best->replaced++;
        for (struct entry *other = entry; other < restore->entries + restore->count; other++)
            if (strcmp(other->former.site.drone, entry->former.site.drone) == 0)
                other->target = best;
    }
}

static enum hive_exit choose_drones(struct restore *restore)
{
    const struct holder any = {0};
    enum hive_exit status = cli_each_page(&restore->cli, "/drones?" CLI_PAGE, add_drones, restore);
    if (status || !restore->count)
        return status;
    if (!restore->drone_count)
        return cli_fail(HIVE_EXIT_CONFLICT, "no drone that runs programs has joined yet: 'hive token' prints "
                                            "the command, which needs --allow");
    assign(restore, likeness(&any, &any));
    assign(restore, 0);
    return HIVE_EXIT_OK;
}

/* ---- data ---- */

static bool is_healthy(const struct restore *restore, const char *address)
{
    for (size_t i = 0; i < restore->drone_count; i++)
        if (strcmp(restore->drones[i].site.drone, address) == 0)
            return true;
    return false;
}

/* Gets the cluster's record of the entry's data. If the data's drone is healthy but has not yet reported its
 * directories to the leader, waits for that report. Prints any error. */
static enum hive_exit look_up(const struct restore *restore, const struct entry *entry,
                              struct data_record *record)
{
    struct data_hold hold = {.cli = &restore->cli, .name = entry->name};
    int64_t until_ms = hive_clock_monotonic_ms() + restore->cli.timeout_ms;
    enum hive_exit status;
    while (!(status = data_hold_look_up(&hold)) && strcmp(hold.record.condition, "unknown") == 0 &&
           is_healthy(restore, hold.record.site.drone)) {
        if (hive_clock_monotonic_ms() >= until_ms)
            return cli_fail(HIVE_EXIT_UNAVAILABLE, "%s has not reported which data it has: see its log",
                            data_site_label(&hold.record.site));
        cli_pause(cli_longer_pause(0));
    }
    *record = hold.record;
    if (status == HIVE_EXIT_NOT_FOUND)
        return cli_fail(HIVE_EXIT_CONFLICT,
                        "this cluster has no record of %s: was it started with --restore %s?",
                        label_of(entry), restore->directory);
    return status ? cli_fail(status, "%s", hold.error.message) : HIVE_EXIT_OK;
}

/* What `refuse_other_copy` needs: the data as the cluster records it, and the command that puts it back. */
struct choice {
    const struct data_record *record;
    char *command;
};

/* Fails if a page of GET /data shows a copy of the data that another cluster has used. That may be the saved
 * cluster, which has moved the data after the backup, or one that was restored from an older backup.
 * Generations cannot tell which, so the message names both choices. */
static enum hive_exit refuse_other_copy(cJSON *page, void *context)
{
    const struct choice *choice = context;
    const cJSON *row, *rows = hive_json_find(page, "copies");
    cJSON_ArrayForEach(row, rows) {
        struct data_record copy = {0};
        hive_json_read(row, data_record_fields, &copy, NULL);
        const char *drone = data_site_label(&copy.site);
        if (strcmp(copy.condition, "newer") == 0 && strcmp(copy.name, choice->record->name) == 0)
            return cli_fail(HIVE_EXIT_CONFLICT,
                            "a copy of %s on %s is %s, and may have earlier or later files than the backup. "
                            "'hive data adopt %s %s %s' takes that copy, and '%s' takes the backup. Neither "
                            "deletes files. Then repeat this command",
                            copy.name, drone, data_condition_words(copy.condition, copy.used_at_ms).text,
                            copy.name, drone, copy.site.directory, choice->command);
    }
    return HIVE_EXIT_OK;
}

/* Restores the data of one entry from its archive, unless a drone still has a copy that is recent enough. */
static int put_back(struct restore *restore, struct entry *entry)
{
    const struct data_record *record = &entry->record;
    struct hive_buffer command = {0};
    char *path = backup_folder_archive(restore->directory, entry->name);
    int status = look_up(restore, entry, &entry->record);
    /* A copy that the user has just adopted is still unmarked. */
    bool is_current = strcmp(record->condition, "current") == 0 || strcmp(record->condition, "unmarked") == 0;
    /* A machine that was brought back from an image has a current copy, too, but an older one. */
    bool is_there = is_current && record->copy_generation >= MAX(entry->least_generation, 1);
    const struct data_archive archive = {.name = entry->name,
                                         .path = path,
                                         .is_silent = true,
                                         .site = is_there ? record->site : entry->target->site};
    hive_buffer_format(&command, "hive data restore %s", entry->name);
    words_append_quoted(&command, path);
    words_append_quoted(&command, data_site_label(&archive.site));
    struct choice choice = {.record = record, .command = command.data};
    if (!status && !is_there)
        status = cli_each_page(&restore->cli, "/data?" CLI_PAGE, refuse_other_copy, &choice);
    if (!status && !is_there)
        status = data_archive_restore(&restore->cli, &archive);
    cJSON *done = cJSON_GetObjectItemCaseSensitive(restore->report, is_there ? "kept" : "restored");
    cJSON_AddItemToArray(done, cJSON_CreateString(entry->name));
    if (!status && !restore->cli.json && is_there)
        printf("kept %s on %s, which is %s; '%s' takes the backup instead\n", label_of(entry),
               data_site_label(&archive.site),
               data_condition_words(record->condition, record->used_at_ms).text, command.data);
    else if (!status && !restore->cli.json)
        printf("restored %s on %s\n", label_of(entry), data_site_label(&archive.site));
    fflush(stdout);
    hive_buffer_finish(&command);
    free(path);
    return status;
}

static void warn_of_left_out(const struct restore *restore)
{
    const cJSON *entry, *entries = hive_json_find(restore->report, "left_out");
    cJSON_ArrayForEach(entry, entries) {
        const char *name = json_text(entry, "name");
        const char *last = json_text(entry, "last_backup");
        /* The command has the full name, since the name alone may mean an heir of this data. */
        cli_notice("warning: this backup has left out %s, so it needs its old drone, or 'hive data restore "
                   "%s FILE'%s%s",
                   name, name, *last ? " with its file in " : "", last);
    }
}

/* Prints the warnings of 'hive data'. An old drone that has joined after the backup was put back may have
 * later files. A request that fails is reported, but changes no exit status. */
static void warn_of_copies(const struct restore *restore)
{
    enum hive_exit ignored;
    cJSON *list = cli_get_pages(&restore->cli, "/data?" CLI_PAGE, "copies", &ignored);
    cli_data_warn_of_copies(list);
    cJSON_Delete(list);
}

/* Lets the restored cluster create new data, releases all held tasks, and prints the result. New data is
 * confirmed even if the tasks stay held, so that `hive tasks release --all` completes the restore. */
static enum hive_exit release(struct restore *restore)
{
    const struct hive_call confirmation = {.method = "POST", .path = "/data/confirm", .is_idempotent = true};
    const struct hive_call call = {.method = "POST", .path = "/tasks/all/release", .is_keyed = true};
    enum hive_exit status;
    cJSON_Delete(cli_call_json(&restore->cli, confirmation, NULL, &status));
    if (!status)
        status = restore_ports_check(&restore->cli, restore->group);
    if (!status) /* This follows the check of the ports, which waits for an old drone to join. */
        warn_of_copies(restore);
    cJSON *json = status ? NULL : cli_call_json(&restore->cli, call, NULL, &status);
    int64_t count = cli_number(json, "released");
    cJSON_Delete(json);
    cJSON_AddNumberToObject(restore->report, "released", (double)count);
    if (!status && restore->cli.json)
        cli_print_json(cJSON_Duplicate(restore->report, true));
    else if (!status)
        printf("%" PRId64 " task%s released\n", count, count == 1 ? "" : "s");
    /* A job that is restarted is not held, so in a refused drill it would reach the real services. Data that
     * was kept counts, too, since an earlier run of this command may have restored it. */
    for (size_t i = 0; i < restore->count && !status && restore->has_newer_origin; i++)
        data_jobs_advise(&restore->cli, &restore->entries[i].record);
    return status;
}

static int restore_all(struct restore *restore)
{
    struct hive_error error;
    restore->directory = backup_folder_find(restore->cli.arguments.items[0], &error);
    if (!restore->directory || read_contents(restore, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    cJSON_AddStringToObject(restore->report, "backup", restore->directory);
    if (!restore->cli.json && !restore->cli.quiet)
        cli_notice("using the backup %s", restore->directory);
    char *other = backup_folder_describe_other_choice(restore->cli.arguments.items[0]);
    if (other)
        cli_notice("warning: %s", other);
    free(other);
    int status = check_cluster(restore);
    if (!status)
        status = choose_drones(restore);
    if (!status)
        status = check_sums(restore);
    if (!status)
        compare_origin(restore);
    for (size_t i = 0; i < restore->count && !status; i++)
        status = put_back(restore, &restore->entries[i]);
    if (!status)
        warn_of_left_out(restore);
    return status ? status : (int)release(restore);
}

static int run_restore(struct restore *restore)
{
    restore->report = cJSON_Parse("{\"restored\":[],\"kept\":[]}");
    int status = restore_all(restore);
    cJSON_Delete(restore->report);
    hive_json_finish(contents_fields, restore);
    free(restore->drones);
    free(restore->directory);
    return status;
}

CLI_DEFINE(restore, struct restore, run_restore,
           .cli = {.timeout_ms = CLI_TIMEOUT_MS, .check_with = "hive tasks"});
