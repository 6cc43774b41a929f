/* The file of checksums has the format of sha256sum, so a backup can also be checked without Hive. The list
 * of files always comes from contents.json, so that a line that is lost from the checksums hides nothing. */
#include "cli/cluster/backup_sums.h"

#include <errno.h>
#include <sys/stat.h>

#include "backup/checksums.h"
#include "base/file.h"
#include "base/json.h"
#include "cli/tasks/save_target.h"
#include "hive/memory.h"

/* Returns an object with the name of each archive that the backup must have. The value is the size that
 * contents.json records for the archive. */
static cJSON *list_archives(const cJSON *contents)
{
    cJSON *files = cJSON_CreateObject();
    const cJSON *entry, *entries = hive_json_find(contents, "data");
    cJSON_ArrayForEach(entry, entries) {
        char *path = backup_folder_archive(".", json_text(entry, "name"));
        cJSON_AddNumberToObject(files, path + strlen("./"), (double)cli_number(entry, "archive_bytes"));
        free(path);
    }
    return files;
}

/* Returns an object with the name of each file that the backup must have. The value is the recorded size of
 * an archive, and null for other files. */
static cJSON *list_files(const cJSON *contents)
{
    static const char *const authority[] = {"tls/ca.pem", "tls/ca-key.pem", "tls/token"};
    cJSON *files = list_archives(contents);
    cJSON_AddNullToObject(files, BACKUP_CONTENTS);
    cJSON_AddNullToObject(files, BACKUP_SNAPSHOT);
    if (cJSON_IsTrue(hive_json_find(contents, "has_authority")))
        for (size_t i = 0; i < sizeof authority / sizeof *authority; i++)
            cJSON_AddNullToObject(files, authority[i]);
    return files;
}

/* Restarts the watchdog that ends the program if the reading of the backup in `directory` hangs. */
static void watch_backup(const void *directory)
{
    save_target_watch(directory, NULL, 0);
}

enum hive_exit backup_sums_compute(const char *directory, const cJSON *contents, struct hive_buffer *sums)
{
    struct hive_error error;
    int result = 0;
    cJSON *files = list_files(contents);
    for (const cJSON *file = files->child; file && !result; file = file->next) {
        char digest[CHECKSUM_BYTES], *path = hive_format("%s/%s", directory, file->string);
        watch_backup(directory);
        result = checksums_digest_file(path, watch_backup, directory, digest, &error);
        hive_buffer_format(sums, "%s  %s\n", digest, file->string);
        free(path);
    }
    save_target_unwatch();
    cJSON_Delete(files);
    return result ? cli_fail(HIVE_EXIT_FAILED, "%s", error.message) : HIVE_EXIT_OK;
}

/* Checks one entry of list_files. `sums` is NULL if the backup has no usable checksums. Returns 0, or a
 * negative errno and a message. */
static int check_file(const char *directory, const cJSON *file, const struct checksums *sums,
                      struct hive_error *error)
{
    struct stat found = {0};
    char digest[CHECKSUM_BYTES], *path = hive_format("%s/%s", directory, file->string);
    int result = checksums_digest_file(path, NULL, NULL, digest, error);
    stat(path, &found);
    if (!result && cJSON_IsNumber(file) && (double)found.st_size != file->valuedouble)
        result = hive_error_set(error, -EBADMSG, "%s has %jd bytes instead of %.0f", path,
                                (intmax_t)found.st_size, file->valuedouble);
    if (!result && sums)
        result = checksums_compare(sums, file->string, digest, error);
    free(path);
    return result;
}

/* Checks the entries of `files`, as backup_sums_check describes. Takes ownership of `files`. */
static enum hive_exit check_files(const char *directory, cJSON *files)
{
    struct checksums sums;
    struct hive_error error;
    enum hive_exit status = HIVE_EXIT_OK;
    int result = checksums_load(&sums, directory, &error);
    if (result && result != -ENOENT)
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    for (const cJSON *file = files->child; file; file = file->next)
        if (check_file(directory, file, result ? NULL : &sums, &error))
            status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    cJSON_Delete(files);
    checksums_finish(&sums);
    return !status && result ? HIVE_EXIT_INCOMPLETE : status;
}

enum hive_exit backup_sums_check(const char *directory, const cJSON *contents)
{
    return check_files(directory, list_files(contents));
}

enum hive_exit backup_sums_check_archives(const char *directory, const cJSON *contents)
{
    bool has_archives = cJSON_GetArraySize(hive_json_find(contents, "data")) > 0;
    if (!has_archives || !file_exists_in(directory, BACKUP_SUMS))
        return HIVE_EXIT_OK;
    return check_files(directory, list_archives(contents));
}
