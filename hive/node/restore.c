/* A restored directory records its origin in a file: a line with the index, term and checksum of the backup,
 * then the backup's path. */
#include "node/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "backup/backup_folder.h"
#include "backup/checksums.h"
#include "base/file.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "queen/recover.h"
#include "security/authority.h"
#include "store/crc32c.h"
#include "store/directory.h"
#include "store/store.h"

#define ORIGIN_FILE  "restored-from"
#define ORIGIN_BYTES 8192

static int add_to_checksum(const void *slice, size_t bytes, void *context, struct hive_error *error)
{
    uint32_t *checksum = context;
    (void)error;
    *checksum = crc32c(*checksum, slice, bytes);
    return 0;
}

/* Verifies the backup, and appends a line with its index, term and checksum to `line`. Returns 0, or a
 * negative errno and a message. */
static int identify(const char *backup, struct hive_buffer *line, struct hive_error *error)
{
    struct raft_snapshot *content = hive_calloc(1, sizeof *content);
    uint32_t checksum = 0;
    int code = hive_file_check_owner(backup, error); /* a backup contains programs */
    if (!code)
        code = queen_verify_backup(backup, content, error);
    if (!code)
        code = store_snapshot_each_slice(backup, add_to_checksum, &checksum, error);
    if (!code)
        hive_buffer_format(line, "%" PRIu64 " %" PRIu64 " %08" PRIx32 "\n", content->index, content->term,
                           checksum);
    free(content);
    return code;
}

/* Returns true if the file at `origin_path` records that the directory was restored from this backup. `line`
 * identifies the backup, and is empty if the backup cannot be read. A deleted backup is recognised by its
 * path, and so is a folder, which may have got newer backups since. */
static bool is_origin(const char *origin_path, const char *backup, const struct hive_buffer *line)
{
    struct hive_buffer origin = {0};
    struct stat status;
    bool is_same = false, is_file = stat(backup, &status) == 0 && !S_ISDIR(status.st_mode);
    if (hive_file_read(origin_path, ORIGIN_BYTES, &origin, NULL) == 0 && origin.size) {
        const char *end = strchr(origin.data, '\n');
        is_same = (line->size && strncmp(origin.data, line->data, line->size) == 0) ||
                  (!is_file && end && strcmp(end + 1, backup) == 0);
    }
    hive_buffer_finish(&origin);
    return is_same;
}

static bool has_queen(const char *directory)
{
    return file_exists_in(directory, DIRECTORY_IDENTITY_NAME);
}

static int copy_file(const char *from, const char *to, const char *name, struct hive_error *error)
{
    char *source = hive_format("%s/%s", from, name), *target = hive_format("%s/%s", to, name), *text;
    int code = identity_load(source, &text, error);
    if (!code)
        code = identity_save(target, text, error);
    free(text);
    free(target);
    free(source);
    return code;
}

int node_restore_check(const char *directory, const char *backup, struct hive_error *error)
{
    char *warning = NULL;
    int code = has_queen(directory) ? 0 : checksums_check_snapshot(backup, &warning, error);
    if (warning)
        hive_log_warning("cannot compare the snapshot with its checksum", LOG_S("detail", warning));
    free(warning);
    return code ? hive_error_prefix(error, code, "cannot restore") : 0;
}

int node_restore_authority(const char *directory, const char *backup, struct hive_error *error)
{
    static const char *const names[] = {"token", "ca-key.pem", "ca.pem",
                                        NULL}; /* the last one marks the end */
    struct stat status;
    if (has_queen(directory) || stat(backup, &status) < 0 || !S_ISDIR(status.st_mode))
        return 0;
    char *found = backup_folder_find(backup, error);
    if (!found)
        return hive_error_prefix(error, -ENOENT, "cannot restore");
    char *from = hive_format("%s/tls", found), *to = hive_format("%s/tls", directory);
    char *present = hive_format("%s/ca.pem", to);
    int code = 0;
    if (access(from, F_OK) == 0 && access(present, F_OK) != 0) {
        code = hive_file_make_directories(to, 0700, error);
        for (const char *const *name = names; *name && !code; name++)
            code = copy_file(from, to, *name, error);
    }
    free(present);
    free(to);
    free(from);
    free(found);
    return code ? hive_error_prefix(error, code, "cannot restore") : 0;
}

int node_restore(const char *directory, const char *backup, const char *address, struct hive_error *error)
{
    struct hive_buffer origin = {0};
    char *origin_path = hive_format("%s/" ORIGIN_FILE, directory);
    char *snapshot = backup_folder_snapshot(backup, error);
    int code = snapshot ? identify(snapshot, &origin, error) : -ENOENT;
    if (has_queen(directory) && is_origin(origin_path, backup, &origin)) {
        hive_log_info("restored before: continuing with the existing data", LOG_S("from", backup),
                      LOG_S("advice", "to return to the backup, start with an empty --data-dir"));
        code = 0;
    } else if (!code) {
        hive_buffer_append_text(&origin, backup);
        code = store_restore(directory, snapshot, address, FSM_FORMAT, error);
        if (!code)
            code = hive_file_write(origin_path, origin.data, origin.size, 0600, error);
        if (!code)
            hive_log_info("restored", LOG_S("from", snapshot), LOG_S("to", directory));
        char *command = code ? NULL : backup_folder_next_command(snapshot);
        if (command)
            hive_log_info("once the machines have joined, put the data back and start the tasks",
                          LOG_S("command", command));
        free(command);
        char *other = code ? NULL : backup_folder_describe_other_choice(backup);
        if (other)
            hive_log_warning("the folder has other data", LOG_S("detail", other));
        free(other);
    }
    if (!code)
        hive_log_warning("remove --restore from this queen's options before its next start",
                         LOG_S("reason", "if the data directory is ever lost, the option starts a second "
                                         "cluster with the same secrets, and clients write to it"));
    free(snapshot);
    hive_buffer_finish(&origin);
    free(origin_path);
    if (code)
        hive_error_prefix(error, code, "cannot restore%s",
                          code == -EEXIST ? " (leave out --restore to continue with the existing data)" : "");
    return code;
}

uint64_t node_restore_backup_index(const char *directory)
{
    struct hive_buffer origin = {0};
    char *path = hive_format("%s/" ORIGIN_FILE, directory);
    bool is_read = hive_file_read(path, ORIGIN_BYTES, &origin, NULL) == 0 && origin.size;
    uint64_t index = is_read ? strtoull(origin.data, NULL, 10) : 0;
    hive_buffer_finish(&origin);
    free(path);
    return index;
}
