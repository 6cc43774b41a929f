/* hive backup. It only adds to its folder, and deletes old backups once the new one is complete. */
#include <errno.h>
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "base/usage.h"
#include "cli/cluster/snapshot.h"
#include "cli/seek.h"
#include "cli/tasks/data_transfers.h"
#include "client/backup_folder.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "security/token.h"

struct backup {
    struct cli cli;
    int64_t keep;
    /* Owned: where it is written until it is complete, and what becomes contents.json. */
    char *directory;
    cJSON *contents;
    /* Instances that did not start again. */
    int failed_starts;
};

const struct hive_option cli_backup_options[] = {
    {.name = "keep",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct backup, keep),
     .argument = "N",
     .help = "Afterwards, delete all but the newest N backups of this cluster (default: keep all)",
     .min = 1,
     .max = INT32_MAX},
    CLI_OPTIONS,
};

static const char *text_of(const cJSON *object, const char *name)
{
    const char *text = "";
    hive_json_string(object, name, &text, NULL);
    return text;
}

static enum hive_exit write_file(const struct backup *backup, const char *name, const char *text)
{
    struct hive_error error;
    char *path = hive_format("%s/%s", backup->directory, name);
    int result = *text ? hive_file_write(path, text, strlen(text), 0600, &error)
                       : hive_error_set(&error, -EPROTO, "the cluster has sent nothing for %s", name);
    free(path);
    return result ? cli_fail(HIVE_EXIT_FAILED, "%s", error.message) : HIVE_EXIT_OK;
}

/* ---- the authority ---- */

static cJSON *post(const struct cli *cli, const char *path, const char *body, enum hive_exit *status)
{
    const struct hive_call call = {.method = "POST",
                                   .path = path,
                                   .content_type = "application/json",
                                   .body = body,
                                   .body_bytes = strlen(body),
                                   .is_idempotent = true};
    return cli_call_json(cli, call, NULL, status);
}

/* Requests what a joining queen gets, so that any client with the token can make a backup. */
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
    cJSON *secrets = post(&applicant, "/certificates", body, status);
    free(body);
    hive_buffer_finish(&request);
    hive_buffer_finish(&key);
    return secrets;
}

static enum hive_exit write_authority(const struct backup *backup, const cJSON *secrets)
{
    struct hive_answer answer;
    struct hive_error error;
    const struct hive_call call = {.method = "GET", .path = "/ca", .is_idempotent = true};
    char *directory = hive_format("%s/tls", backup->directory);
    enum hive_exit status = cli_call(&backup->cli, call, &answer);
    if (!status && hive_file_make_directories(directory, 0700, &error))
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    if (!status)
        status = write_file(backup, "tls/ca.pem", answer.body.data ? answer.body.data : "");
    if (!status)
        status = write_file(backup, "tls/ca-key.pem", text_of(secrets, "authority_key"));
    if (!status)
        status = write_file(backup, "tls/token", text_of(secrets, "token"));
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
    cJSON *tokens = hive_tls_files() ? post(&cli, "/join_tokens", "{}", &status) : NULL, *secrets = NULL;
    if (hive_join_token_parse(text_of(tokens, "queen"), &joining))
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

/* The entries of contents.json, or NULL after an error. */
static cJSON *list_data(const struct cli *cli, enum hive_exit *status)
{
    cJSON *list = cli_get_pages(cli, "/data?limit=1000", "directories", status);
    cJSON *entries = list ? cJSON_CreateArray() : NULL;
    const cJSON *data, *all = hive_json_find(list, "directories");
    cJSON_ArrayForEach(data, all) {
        if (cJSON_IsTrue(hive_json_find(data, "deleting")))
            continue;
        const char *label = text_of(data, "name");
        char *name = strchr(label, '/') ? hive_strdup(label)
                                        : hive_format("%s/%s", text_of(data, "application"), label);
        cJSON *entry = cJSON_CreateObject();
        cJSON_AddStringToObject(entry, "name", name);
        cJSON_AddItemToArray(entries, entry);
        free(name);
    }
    cJSON_Delete(list);
    return entries;
}

/* The snapshot comes first, so that no data is older than what it records, such as a finished migration. */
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
    cJSON_AddStringToObject(backup->contents, "cluster", cluster);
    cJSON_AddItemToObject(backup->contents, "data", after);
    if (!status && !backup->cli.json)
        puts("saved the keys and tasks");
    cJSON_Delete(before);
    free(path);
    return status;
}

static int save_data(struct backup *backup, cJSON *entry)
{
    char size[HIVE_USAGE_TEXT_BYTES];
    struct hive_health drone;
    char *path = backup_folder_archive(backup->directory, text_of(entry, "name"));
    struct data_archive archive = {.name = text_of(entry, "name"), .path = path, .is_silent = true};
    fflush(stdout);
    int status = data_archive_save(&backup->cli, &archive, false);
    free(path);
    backup->failed_starts += status == HIVE_EXIT_INCOMPLETE;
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

static int save_all(struct backup *backup)
{
    int status = save_authority(backup);
    if (!status)
        status = save_state(backup);
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(backup->contents, "data");
    for (cJSON *entry = entries ? entries->child : NULL; entry && !status; entry = entry->next)
        status = save_data(backup, entry);
    char *text = cJSON_Print(backup->contents);
    if (!status)
        status = write_file(backup, BACKUP_CONTENTS, text);
    cJSON_free(text);
    return status;
}

/* ---- the folder ---- */

/* A cluster that was started empty by mistake must not displace the backups of the real one. */
static bool is_of_this_cluster(const struct backup *backup, const char *directory)
{
    cJSON *contents = backup_folder_read(directory, NULL);
    bool is_own = strcmp(text_of(contents, "cluster"), text_of(backup->contents, "cluster")) == 0;
    cJSON_Delete(contents);
    return is_own;
}

/* A backup is renamed before it is deleted, so that what is left of it is never taken for a whole one. */
static int delete_old(const struct backup *backup, const char *folder, const struct hive_strings *older,
                      struct hive_error *error)
{
    int result = 0;
    int64_t count = 1;
    for (size_t i = older->count; backup->keep && i > 0 && !result; i--) {
        char *path = hive_format("%s/%s", folder, older->items[i - 1]);
        if (is_of_this_cluster(backup, path) && ++count > backup->keep)
            result = rename(path, backup->directory) < 0
                         ? hive_error_set(error, -errno, "cannot delete %s: %s", path, strerror(errno))
                         : hive_file_remove_tree(backup->directory, error);
        free(path);
    }
    return result;
}

static int complete(struct backup *backup, const char *folder)
{
    struct hive_strings older = {0};
    struct hive_error error;
    struct tm now;
    char date[32];
    strftime(date, sizeof date, "%Y-%m-%d_%H%M", localtime_r(&(time_t){hive_clock_unix_ms() / 1000}, &now));
    char *path = hive_format("%s/%06ld_%s", folder, backup_folder_list(folder, &older) + 1, date);
    int status = HIVE_EXIT_OK;
    if (rename(backup->directory, path) < 0)
        status = cli_fail(HIVE_EXIT_FAILED, "cannot create %s: %s", path, strerror(errno));
    else if (hive_file_sync_directory(folder, &error))
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    else if (delete_old(backup, folder, &older, &error))
        status = cli_fail(HIVE_EXIT_INCOMPLETE, "%s", error.message);
    else if (backup->failed_starts)
        status = HIVE_EXIT_INCOMPLETE;
    cJSON_AddStringToObject(backup->contents, "directory", path);
    if (status != HIVE_EXIT_FAILED && backup->cli.json)
        cli_print_json(cJSON_Duplicate(backup->contents, true));
    else if (status != HIVE_EXIT_FAILED)
        printf("the backup is complete: %s\n", path);
    hive_strings_finish(&older);
    free(path);
    return status;
}

static int save_into(struct backup *backup, const char *folder)
{
    struct hive_error error;
    /* A command that was killed has left it. */
    if (hive_file_remove_tree(backup->directory, &error) ||
        hive_file_make_directories(backup->directory, 0700, &error))
        return cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    int signals = cli_open_signals(), status = cli_end_by_signal(signals, save_all(backup));
    close(signals);
    if (!status)
        return complete(backup, folder);
    hive_file_remove_tree(backup->directory, NULL);
    cli_fail(HIVE_EXIT_OK, "no backup was added to %s", folder);
    return status;
}

int cli_backup(const struct hive_command *command, int argc, char **argv)
{
    struct backup backup = {.cli.timeout_ms = CLI_TIMEOUT_MS};
    struct hive_error error;
    int status;
    if (!cli_begin(&backup.cli, command, argc, argv, &status))
        return status;
    const char *folder = backup.cli.arguments.items[0];
    char *lock_path = hive_format("%s/.backup-lock", folder);
    backup.directory = hive_format("%s/.incomplete-backup", folder);
    backup.contents = cJSON_CreateObject();
    int lock = hive_file_make_directories(folder, 0700, &error) ? -1 : hive_file_lock(lock_path, &error);
    if (lock < 0) {
        status = cli_fail(lock == -EWOULDBLOCK ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED, "%s", error.message);
    } else {
        status = save_into(&backup, folder);
        close(lock);
    }
    cJSON_Delete(backup.contents);
    free(backup.directory);
    free(lock_path);
    cli_end(&backup.cli);
    return status;
}
