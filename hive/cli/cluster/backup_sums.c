/* The file of checksums has the format of sha256sum, so a backup can also be checked without Hive. The list
 * of files always comes from contents.json, so that a line that is lost from the checksums hides nothing. */
#include "cli/cluster/backup_sums.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json.h"
#include "cli/tasks/save_target.h"
#include "client/backup_folder.h"
#include "hive/file.h"

#define READ_BYTES   ((size_t)1024 * 1024)
#define SUMS_BYTES   ((size_t)64 * 1024 * 1024)
#define SHA256_BYTES 32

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

/* Computes the SHA-256 digest of a file. If `target` is not NULL, the program ends with an error that names
 * `target` if the reading hangs. Returns 0 or a negative errno. */
static int digest_file(const char *path, const char *target, uint8_t digest[SHA256_BYTES])
{
    gnutls_hash_hd_t hash;
    char *piece = hive_malloc(READ_BYTES);
    if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA256))
        abort(); /* out of memory */
    save_target_watch(target, NULL, 0);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t bytes = -1;
    while (file >= 0 && (bytes = read(file, piece, READ_BYTES)) > 0) {
        gnutls_hash(hash, piece, (size_t)bytes);
        save_target_watch(target, NULL, 0);
    }
    int result = bytes < 0 ? -errno : 0;
    if (file >= 0)
        close(file);
    save_target_unwatch();
    gnutls_hash_deinit(hash, digest);
    free(piece);
    return result;
}

/* Appends the line with the checksum of the file `name` to `sums`. `target` is as for digest_file. */
static enum hive_exit append_sum(const char *directory, const char *name, const char *target,
                                 struct hive_buffer *sums)
{
    uint8_t digest[SHA256_BYTES];
    enum hive_exit status = HIVE_EXIT_OK;
    char *path = hive_format("%s/%s", directory, name);
    int result = digest_file(path, target, digest);
    if (result)
        status = cli_fail(HIVE_EXIT_FAILED, "cannot read %s: %s", path, strerror(-result));
    for (size_t i = 0; i < sizeof digest; i++)
        hive_buffer_format(sums, "%02x", digest[i]);
    hive_buffer_format(sums, "  %s\n", name);
    free(path);
    return status;
}

enum hive_exit backup_sums_compute(const char *directory, const cJSON *contents, struct hive_buffer *sums)
{
    enum hive_exit status = HIVE_EXIT_OK;
    cJSON *files = list_files(contents);
    for (const cJSON *file = files->child; file && !status; file = file->next)
        status = append_sum(directory, file->string, directory, sums);
    cJSON_Delete(files);
    return status;
}

/* Checks one entry of list_files. `sums` is the text of the backup's checksums, or NULL if it has none. */
static enum hive_exit check_file(const char *directory, const cJSON *file, const char *sums)
{
    struct hive_buffer line = {0};
    struct stat found = {0};
    char *path = hive_format("%s/%s", directory, file->string);
    enum hive_exit status = append_sum(directory, file->string, NULL, &line);
    stat(path, &found);
    if (!status && cJSON_IsNumber(file) && (double)found.st_size != file->valuedouble)
        status = cli_fail(HIVE_EXIT_FAILED, "%s has %jd bytes instead of %.0f", path, (intmax_t)found.st_size,
                          file->valuedouble);
    else if (!status && sums && !strstr(sums, line.data))
        status = cli_fail(HIVE_EXIT_FAILED, "%s does not match its checksum in " BACKUP_SUMS, path);
    hive_buffer_finish(&line);
    free(path);
    return status;
}

/* Checks the entries of `files`, as backup_sums_check describes. Takes ownership of `files`. */
static enum hive_exit check_files(const char *directory, cJSON *files)
{
    struct hive_buffer sums = {0};
    struct hive_error error;
    enum hive_exit status = HIVE_EXIT_OK;
    char *path = hive_format("%s/" BACKUP_SUMS, directory);
    int result = hive_file_read(path, SUMS_BYTES, &sums, &error);
    if (result && result != -ENOENT)
        status = cli_fail(HIVE_EXIT_FAILED, "%s", error.message);
    const char *text = sums.data ? sums.data : "";
    for (const cJSON *file = files->child; file; file = file->next)
        if (check_file(directory, file, result ? NULL : text))
            status = HIVE_EXIT_FAILED;
    cJSON_Delete(files);
    hive_buffer_finish(&sums);
    free(path);
    return !status && result ? HIVE_EXIT_INCOMPLETE : status;
}

enum hive_exit backup_sums_check(const char *directory, const cJSON *contents)
{
    return check_files(directory, list_files(contents));
}

enum hive_exit backup_sums_check_archives(const char *directory, const cJSON *contents)
{
    if (!file_exists_in(directory, BACKUP_SUMS))
        return HIVE_EXIT_OK;
    return check_files(directory, list_archives(contents));
}
