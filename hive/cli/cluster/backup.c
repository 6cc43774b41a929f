/* hive backup. It only adds to its folder, and deletes old backups once the new one is complete. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "backup/backup_folder.h"
#include "base/json.h"
#include "base/usage.h"
#include "cli/cluster/backup_sums.h"
#include "cli/cluster/snapshot.h"
#include "cli/seek.h"
#include "cli/tasks/data_hold.h"
#include "cli/tasks/data_transfers.h"
#include "cli/tasks/drones.h"
#include "cli/tasks/save_target.h"
#include "client/joined.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "security/token.h"

#define DELETE_S 3600 /* a slow disk may need that long to delete backups */

struct backup {
    struct cli cli;
    int64_t keep;
    struct hive_strings excluded;
    /* The destination folder, and the names of the backups that it had before, oldest first. */
    const char *folder;
    struct hive_strings older;
    /* The directory of the backup until it is complete, and the future contents.json. Both are owned. */
    char *directory;
    cJSON *contents;
    /* The number of instances that did not start again after their data was saved. */
    int failed_starts;
};

const struct hive_option cli_backup_options[] = {
    {"keep", 0, HIVE_OPTION_INT, CLI_AT(backup, keep), .argument = "N",
     .help = "Afterwards, delete all but the newest N backups of this cluster (default: keep all)", .min = 1,
     .max = INT32_MAX},
    {"exclude", 0, HIVE_OPTION_LIST, CLI_AT(backup, excluded), .argument = "NAME",
     .help = "Leave out this data, such as db.1. --keep spares the newest backup that has it"},
    CLI_OPTIONS,
};

static enum hive_exit write_file(const struct backup *backup, const char *name, const char *text)
{
    struct hive_error error;
    char *path = hive_format("%s/%s", backup->directory, name);
    save_target_watch(path, NULL, 0);
    int result = *text ? hive_file_write(path, text, strlen(text), 0600, &error)
                       : hive_error_set(&error, -EPROTO, "the cluster has sent nothing for %s", name);
    save_target_unwatch();
    free(path);
    return result ? cli_fail(HIVE_EXIT_FAILED, "%s", error.message) : HIVE_EXIT_OK;
}

static enum hive_exit make_directory(const char *path)
{
    save_target_watch(path, NULL, 0);
    int code = mkdir(path, 0700) < 0 ? errno : 0;
    save_target_unwatch();
    return code ? cli_fail(HIVE_EXIT_FAILED, "cannot create %s: %s", path, strerror(code)) : HIVE_EXIT_OK;
}

/* ---- the authority ---- */

/* Requests a certificate as a joining queen does, and returns the answer, which has the authority's key and
 * the cluster's token. In this way any client with the token can make a backup. Returns NULL on failure. */
static cJSON *request_secrets(const struct cli *cli, const struct hive_join_token *joining,
                              enum hive_exit *status)
{
    struct cli applicant = *cli;
    struct hive_buffer key = {0}, request = {0};
    memcpy(applicant.target.token, joining->key, sizeof joining->key);
    hive_key_create(&key);
    hive_certificate_request(key.data, &request, NULL);
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "request", request.data);
    cJSON_AddStringToObject(json, "host", "backup.invalid");
    cJSON_AddStringToObject(json, "name", "backup");
    char *body = hive_json_print_and_delete(json);
    cJSON *secrets =
        cli_call_json(&applicant, cli_post_without_key("/certificates", body, true), NULL, status);
    free(body);
    hive_buffer_finish(&request);
    hive_buffer_finish(&key);
    return secrets;
}

static enum hive_exit write_authority(const struct backup *backup, const cJSON *secrets)
{
    struct hive_answer answer;
    const struct hive_call call = {.method = "GET", .path = "/ca", .is_idempotent = true};
    char *directory = hive_format("%s/tls", backup->directory);
    enum hive_exit status = cli_call(&backup->cli, call, &answer);
    if (!status)
        status = make_directory(directory);
    if (!status)
        status = write_file(backup, "tls/ca.pem", answer.body.data ? answer.body.data : "");
    if (!status)
        status = write_file(backup, "tls/ca-key.pem", json_text(secrets, "authority_key"));
    if (!status)
        status = write_file(backup, "tls/token", json_text(secrets, "token"));
    hive_answer_finish(&answer);
    free(directory);
    return status;
}

static enum hive_exit save_authority(const struct backup *backup)
{
    struct cli cli = backup->cli;
    struct hive_join_token joining;
    enum hive_exit status = HIVE_EXIT_OK;
    cli.harmless_problem = "no-authority";
    const struct hive_call call = cli_post_without_key("/join_tokens", "{}", true);
    cJSON *tokens = hive_tls_files() ? cli_call_json(&cli, call, NULL, &status) : NULL, *secrets = NULL;
    if (hive_join_token_parse(json_text(tokens, "queen"), &joining))
        secrets = request_secrets(&backup->cli, &joining, &status);
    if (secrets)
        status = write_authority(backup, secrets);
    cJSON_AddBoolToObject(backup->contents, "has_authority", secrets != NULL);
    if (!status && secrets && !cli.json)
        puts("saved the certificate authority and the token");
    cJSON_Delete(secrets);
    cJSON_Delete(tokens);
    return status;
}

/* ---- the state and the data ---- */

static char *full_name(const char *application, const char *label)
{
    return strchr(label, '/') ? hive_strdup(label) : hive_format("%s/%s", application, label);
}

/* Returns a JSON array with an entry for contents.json for each data directory of the cluster that is not
 * being deleted. Returns NULL after an error. */
static cJSON *list_data(const struct cli *cli, enum hive_exit *status)
{
    cJSON *list = cli_get_pages(cli, "/data?" CLI_PAGE, "directories", status);
    cJSON *entries = list ? cJSON_CreateArray() : NULL;
    const cJSON *data, *all = hive_json_find(list, "directories");
    cJSON_ArrayForEach(data, all) {
        if (cJSON_IsTrue(hive_json_find(data, "deleting")))
            continue;
        char *name = full_name(json_text(data, "application"), json_text(data, "name"));
        cJSON *entry = cJSON_CreateObject();
        cJSON_AddStringToObject(entry, "name", name);
        cJSON_AddItemToArray(entries, entry);
        free(name);
    }
    cJSON_Delete(list);
    return entries;
}

/* Returns true if the command saves a launcher's cluster, but would save the joined one if no launcher ran.
 * That is not so for a user who may not read the files of a queen's service. */
static bool may_mean_joined_cluster(const struct cli *cli)
{
    char *queens = cli->is_ambiguous ? joined_format_queens() : NULL;
    bool is_reachable = queens != NULL;
    free(queens);
    return is_reachable;
}

/* Fails if the folder has a backup of another cluster than the one with the id `cluster`. */
static enum hive_exit check_no_other_cluster(const struct backup *backup, const char *cluster)
{
    enum hive_exit status = HIVE_EXIT_OK;
    for (size_t i = backup->older.count; i > 0 && !status; i--) {
        char *directory = hive_format("%s/%s", backup->folder, backup->older.items[i - 1]);
        save_target_watch(backup->folder, NULL, 0);
        cJSON *contents = backup_folder_read(directory, NULL);
        save_target_unwatch();
        if (contents && strcmp(json_text(contents, "cluster"), cluster) != 0)
            status = cli_fail(HIVE_EXIT_CONFLICT,
                              "%s is a backup of another cluster than the launcher's: save the joined "
                              "cluster with --connect, or the launcher's in another folder",
                              directory);
        cJSON_Delete(contents);
        free(directory);
    }
    return status;
}

/* Saves a snapshot of the cluster into the backup, and lists the data directories to save. The snapshot is
 * taken first, so that no data is older than what the snapshot records, such as a finished migration. */
static int save_state(struct backup *backup)
{
    enum hive_exit listed;
    uint64_t group = 0;
    char *path = hive_format("%s/" BACKUP_SNAPSHOT, backup->directory), cluster[HIVE_CLUSTER_ID_BYTES];
    cJSON *before = list_data(&backup->cli, &listed), *after = NULL;
    int status = before ? cli_snapshot_save(&backup->cli, path, &group) : (int)listed;
    if (!status && !(after = list_data(&backup->cli, &listed)))
        status = listed;
    if (!status && !cJSON_Compare(before, after, true))
        status = cli_fail(HIVE_EXIT_CONFLICT, "data was created or deleted meanwhile: repeat the command");
    snprintf(cluster, sizeof cluster, "%016" PRIx64, group);
    /* A restore takes the newest backup, so one of a forgotten drill would hide those of the real cluster. */
    if (!status && may_mean_joined_cluster(&backup->cli))
        status = check_no_other_cluster(backup, cluster);
    cJSON_AddStringToObject(backup->contents, "cluster", cluster);
    cJSON_AddItemToObject(backup->contents, "data", after);
    if (!status && !backup->cli.json)
        puts("saved the keys and tasks");
    cJSON_Delete(before);
    free(path);
    return status;
}

/* Returns true if the backup in `directory` was made of the cluster that is being saved. A cluster that was
 * started empty by mistake must not displace the backups of the real one. */
static bool is_of_this_cluster(const struct backup *backup, const char *directory)
{
    cJSON *contents = backup_folder_read(directory, NULL);
    bool is_own = strcmp(json_text(contents, "cluster"), json_text(backup->contents, "cluster")) == 0;
    cJSON_Delete(contents);
    return is_own;
}

/* Returns the name of this cluster's newest earlier backup that has the data `name`, or "" if none has. */
static const char *find_last_backup(const struct backup *backup, const char *name)
{
    const char *found = "";
    for (size_t i = backup->older.count; i > 0 && !*found; i--) {
        char *directory = hive_format("%s/%s", backup->folder, backup->older.items[i - 1]);
        char *archive = backup_folder_archive(directory, name);
        save_target_watch(backup->folder, NULL, 0);
        if (access(archive, F_OK) == 0 && is_of_this_cluster(backup, directory))
            found = backup->older.items[i - 1];
        save_target_unwatch();
        free(archive);
        free(directory);
    }
    return found;
}

/* Moves an entry of contents.json from "data" to "left_out", and reports that. `word` is the name of the data
 * in the message. */
static void leave_out(struct backup *backup, cJSON *entries, cJSON *entry, const char *word)
{
    cJSON *left_out = cJSON_GetObjectItemCaseSensitive(backup->contents, "left_out");
    const char *last = find_last_backup(backup, json_text(entry, "name"));
    cJSON_AddStringToObject(entry, "last_backup", last);
    if (!left_out)
        left_out = cJSON_AddArrayToObject(backup->contents, "left_out");
    cJSON_AddItemToArray(left_out, cJSON_DetachItemViaPointer(entries, entry));
    if (!backup->cli.json)
        printf("left out %s, which %s%s\n", word,
               *last ? "was last saved in " : "no backup in this folder has", last);
}

/* Leaves out the data that --exclude names with `word`. The leader resolves a name without application. */
static void exclude(struct backup *backup, cJSON *entries, const char *word)
{
    cJSON *entry, *found = NULL;
    struct data_hold data = {.cli = &backup->cli, .name = word};
    data_hold_look_up(&data);
    char *wanted = full_name(data.record.application, data.record.name);
    cJSON_ArrayForEach(entry, entries)
        if (strcmp(json_text(entry, "name"), wanted) == 0)
            found = entry;
    free(wanted);
    if (found)
        leave_out(backup, entries, found, word);
    else
        cli_notice("warning: --exclude %s has no effect: %s", word,
                   *data.error.message ? data.error.message : "it is left out anyway");
}

/* Records in the entry the heir for which its data was copied (see state/data.c), or "" if there is none.
 * Returns false if the data is such an original and cannot be saved now. That does not fail the backup,
 * because the service has continued with the heir's copy. */
static bool check_original(const struct backup *backup, cJSON *entry)
{
    struct hive_health drone = {0};
    struct data_hold data = {.cli = &backup->cli, .name = json_text(entry, "name")};
    if (data_hold_look_up(&data))
        return true;
    cJSON_AddStringToObject(entry, "copied_for", data.record.heir);
    if (!*data.record.heir)
        return true;
    if (strcmp(data.record.condition, "current") == 0) /* the leader may be unaware of a failure */
        cli_get_health(data.record.site.drone, backup->cli.timeout_ms, &drone);
    bool is_there = *drone.id;
    hive_health_finish(&drone);
    if (!is_there)
        cli_notice("warning: %s, of which %s has got a copy, is away", data.name, data.record.heir);
    return is_there;
}

/* Prints the --exclude options for all data on an absent drone, so that one more attempt is enough. */
static void advise_exclusion(const struct backup *backup, const char *drone)
{
    char *names = cli_list_data_of_drone(&backup->cli, drone, true);
    if (names)
        cli_notice("to save everything else, add --exclude %s", names);
    free(names);
}

static int save_data(struct backup *backup, cJSON *entry)
{
    char size[HIVE_USAGE_TEXT_BYTES];
    struct hive_health drone;
    char *path = backup_folder_archive(backup->directory, json_text(entry, "name"));
    struct data_archive archive = {.name = json_text(entry, "name"), .path = path, .is_silent = true};
    fflush(stdout);
    int status = data_archive_save(&backup->cli, &archive, false);
    free(path);
    backup->failed_starts += status == HIVE_EXIT_INCOMPLETE;
    if (archive.is_absent)
        advise_exclusion(backup, archive.site.drone);
    if (status && status != HIVE_EXIT_INCOMPLETE)
        return status;
    cli_get_health(archive.site.drone, backup->cli.timeout_ms, &drone);
    cJSON_AddNumberToObject(entry, "archive_bytes", (double)archive.bytes);
    cJSON_AddNumberToObject(entry, "least_generation", (double)archive.least_generation);
    cJSON_AddStringToObject(entry, "drone", archive.site.drone);
    cJSON_AddStringToObject(entry, "drone_name", archive.site.drone_name);
    cJSON_AddStringToObject(entry, "drone_hostname", archive.site.drone_hostname);
    cJSON_AddStringToObject(entry, "labels", drone.labels);
    cJSON_AddBoolToObject(entry, "allows_exec", drone.allows_exec);
    cJSON_AddBoolToObject(entry, "allows_container", drone.allows_container);
    hive_health_finish(&drone);
    hive_usage_format_bytes((int64_t)archive.bytes, size);
    if (!backup->cli.json)
        printf("saved %s (%s)\n", archive.name + (*archive.name == '/'), size);
    return HIVE_EXIT_OK;
}

/* Writes the checksums of the finished backup. All instances run again by now, so the reading costs them no
 * time. */
static enum hive_exit write_sums(const struct backup *backup)
{
    struct hive_buffer sums = {0};
    enum hive_exit status = backup_sums_compute(backup->directory, backup->contents, &sums);
    if (!status)
        status = write_file(backup, BACKUP_SUMS, sums.data);
    hive_buffer_finish(&sums);
    return status;
}

static int save_all(struct backup *backup)
{
    int status = make_directory(backup->directory);
    if (!status)
        status = save_authority(backup);
    if (!status)
        status = save_state(backup);
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(backup->contents, "data");
    for (size_t i = 0; i < backup->excluded.count && !status; i++)
        exclude(backup, entries, backup->excluded.items[i]);
    for (cJSON *entry = entries ? entries->child : NULL, *next; entry && !status; entry = next) {
        next = entry->next;
        if (check_original(backup, entry))
            status = save_data(backup, entry);
        else
            leave_out(backup, entries, entry, json_text(entry, "name"));
    }
    char *text = cJSON_Print(backup->contents);
    if (!status)
        status = write_file(backup, BACKUP_CONTENTS, text);
    cJSON_free(text);
    return status ? status : (int)write_sums(backup);
}

/* ---- the folder ---- */

/* Returns true if --keep must spare the backup `name`, because it is the newest one with data that the new
 * backup leaves out. */
static bool is_spared(const struct backup *backup, const char *name)
{
    const cJSON *entry, *entries = hive_json_find(backup->contents, "left_out");
    cJSON_ArrayForEach(entry, entries)
        if (strcmp(json_text(entry, "last_backup"), name) == 0)
            return true;
    return false;
}

/* Deletes this cluster's backups beyond the number that --keep allows. Each is renamed first, so that a
 * partly deleted backup is never taken for a whole one. */
static int delete_old(const struct backup *backup, struct hive_error *error)
{
    const struct hive_strings *older = &backup->older;
    int result = 0;
    int64_t count = 1;
    for (size_t i = older->count; backup->keep && i > 0 && !result; i--) {
        char *path = hive_format("%s/%s", backup->folder, older->items[i - 1]);
        if (is_of_this_cluster(backup, path) && ++count > backup->keep &&
            !is_spared(backup, older->items[i - 1]))
            result = rename(path, backup->directory) < 0
                         ? hive_error_set(error, -errno, "cannot delete %s: %s", path, strerror(errno))
                         : hive_file_remove_tree(backup->directory, error);
        free(path);
    }
    return result;
}

/* Gives the finished backup its final name, deletes old backups, and prints the result. */
static int complete(struct backup *backup, long number)
{
    const char *folder = backup->folder;
    struct hive_error error;
    struct tm now;
    char date[32];
    strftime(date, sizeof date, "%Y-%m-%d_%H%M", localtime_r(&(time_t){hive_clock_unix_ms() / 1000}, &now));
    char *path = hive_format("%s/%06ld_%s", folder, number, date);
    int status = HIVE_EXIT_OK;
    if (rename(backup->directory, path) < 0)
        status = cli_fail(HIVE_EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
    else if (hive_file_sync_directory(folder, &error))
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    else if (delete_old(backup, &error))
        status = cli_fail(HIVE_EXIT_INCOMPLETE, "%s", error.message);
    else if (backup->failed_starts)
        status = HIVE_EXIT_INCOMPLETE;
    cJSON_AddStringToObject(backup->contents, "directory", path);
    if (status != HIVE_EXIT_FAILED && backup->cli.json)
        cli_print_json(cJSON_Duplicate(backup->contents, true));
    else if (status != HIVE_EXIT_FAILED)
        printf("the backup is complete: %s\n", path);
    free(path);
    return status;
}

static int save_into(struct backup *backup)
{
    struct hive_error error;
    long number = backup_folder_list(backup->folder, &backup->older) + 1;
    save_target_watch(backup->folder, NULL, DELETE_S);
    /* A command that was killed may have left an incomplete backup. */
    if (hive_file_remove_tree(backup->directory, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    int signals = cli_open_signals(), status = cli_end_by_signal(signals, save_all(backup));
    close(signals);
    save_target_watch(backup->folder, NULL, DELETE_S);
    if (!status)
        return complete(backup, number);
    hive_file_remove_tree(backup->directory, NULL);
    cli_notice("no backup was added to %s", backup->folder);
    return status;
}

/* Creates the destination folder if necessary, and checks that it is safe to use. A folder that everybody can
 * write to is refused, unless its file system cannot restrict access. */
static int open_folder(const struct backup *backup, struct hive_error *error)
{
    int result = hive_file_make_directories(backup->folder, 0700, error);
    if (result && (result != -EPERM || hive_file_check_owner(backup->folder, NULL)))
        return result;
    char *path = hive_format("%s/.probe-XXXXXX", backup->folder);
    int probe = mkostemp(path, O_CLOEXEC);
    if (probe >= 0) {
        if (save_target_is_open(&backup->cli, probe, backup->folder))
            result = 0;
        close(probe);
        unlink(path);
    }
    free(path);
    return result;
}

static int run_backup(struct backup *backup)
{
    struct hive_error error;
    int status;
    const char *folder = backup->folder = backup->cli.arguments.items[0];
    char *lock_path = hive_format("%s/.backup-lock", folder);
    backup->directory = hive_format("%s/.incomplete-backup", folder);
    backup->contents = cJSON_CreateObject();
    save_target_watch(folder, NULL, 0);
    int lock = open_folder(backup, &error) ? -1 : hive_file_lock(lock_path, &error);
    if (lock < 0) {
        status = cli_fail(lock == -EWOULDBLOCK ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED, "%s", error.message);
    } else {
        status = save_into(backup);
        close(lock);
    }
    save_target_unwatch();
    hive_strings_finish(&backup->older);
    hive_strings_finish(&backup->excluded);
    cJSON_Delete(backup->contents);
    free(backup->directory);
    free(lock_path);
    return status;
}

CLI_DEFINE(backup, struct backup, run_backup, .cli.timeout_ms = CLI_TIMEOUT_MS);
