/* The checksums of the files of one backup, which show later whether it is still whole. Functions print their
 * errors. Thread: main. */
#ifndef CLI_CLUSTER_BACKUP_SUMS_H
#define CLI_CLUSTER_BACKUP_SUMS_H

#include "cli/cli.h"

/* Reads all files of the backup in `directory`, whose contents.json is `contents`, and appends the text of
 * its file BACKUP_SUMS to `sums`. */
enum hive_exit backup_sums_compute(const char *directory, const cJSON *contents, struct hive_buffer *sums);

/* Checks that the backup has all its files, and that none has changed. Names each one that has. Returns
 * HIVE_EXIT_INCOMPLETE if no fault was found, but the backup has no checksums. */
enum hive_exit backup_sums_check(const char *directory, const cJSON *contents);

/* Checks only that no archive of the backup has changed. Succeeds if the backup has no checksums. */
enum hive_exit backup_sums_check_archives(const char *directory, const cJSON *contents);

#endif
