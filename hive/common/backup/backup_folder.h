/* The folder of `hive backup`. It has one directory for each backup, such as 000007_2026-12-29_0130, whose
 * number gives the order even if a clock was wrong. A backup gets that name once it is complete. Thread-safe.
 *
 *     contents.json   the entries of GET /data, and the drones that had them
 *     snapshot        as `hive snapshot save` writes it
 *     NAME.tar        as `hive data save` writes it, with '+' after the application
 *     tls/            ca.pem, ca-key.pem and token, if the cluster makes its own certificates
 *     SHA256SUMS      the checksums of all these files; missing in backups from before 1.6.0 */
#ifndef CLIENT_BACKUP_FOLDER_H
#define CLIENT_BACKUP_FOLDER_H

#include "hive/json.h"
#include "hive/options.h"

#define BACKUP_CONTENTS "contents.json"
#define BACKUP_SNAPSHOT "snapshot"
#define BACKUP_SUMS     "SHA256SUMS"

/* Appends the names of the backups in the folder, oldest first. Returns the number of the newest, or 0. */
long backup_folder_list(const char *folder, struct hive_strings *names);

/* Returns the directory of one backup: `path` itself, or the newest backup in the folder `path`. The caller
 * frees the result. Returns NULL and sets `error` if there is no complete backup. */
char *backup_folder_find(const char *path, struct hive_error *error);

/* Returns the path of the snapshot that `--restore path` means: `path` itself unless that is a directory, or
 * else the snapshot of the backup that backup_folder_find chooses. The caller frees the result. Returns NULL
 * on an error. */
char *backup_folder_snapshot(const char *path, struct hive_error *error);

/* Returns the directory of the backup whose snapshot this file is, or NULL if it belongs to none. The caller
 * frees the result. */
char *backup_folder_of_snapshot(const char *snapshot);

/* Returns the `hive restore` command that completes a restore from this snapshot, or NULL if the snapshot is
 * not in a backup's directory. The caller frees the result. */
char *backup_folder_next_command(const char *snapshot);

/* Looks beside the backup that backup_folder_find chooses for the newest one of another cluster with data
 * that the chosen one lacks. That finds the real backups behind one of a cluster that was started empty by
 * mistake. If `backup` is a folder of backups, also looks for one with a later date than the chosen one.
 * Returns a sentence that names the other backup, or NULL. The caller frees it. */
char *backup_folder_describe_other_choice(const char *backup);

/* Returns the entry of a backup's contents.json for the data with this full name, or NULL. */
const cJSON *backup_folder_find_entry(const cJSON *contents, const char *name);

/* Reads and parses the contents.json of one backup. The caller deletes the result. Returns NULL on an
 * error. */
cJSON *backup_folder_read(const char *directory, struct hive_error *error);

/* Returns the path of the archive that holds the data with this full name in a backup. The caller frees
 * it. */
char *backup_folder_archive(const char *directory, const char *name);

#endif
