/* The "files" of a program, which travel in its description:
 *
 *     [{"path": "conf/app.ini", "content": "…", "content_encoding": "base64", "executable": true}…]
 *
 * The last two fields are optional. Thread-safe. */
#ifndef INTERNAL_TASK_FILES_H
#define INTERNAL_TASK_FILES_H

#include "hive/json.h"

#define HIVE_TASK_FILES 64
/* The limit of all contents together; in base64, they still fit into a description. */
#define HIVE_TASK_FILES_BYTES (40 * 1024)

/* Checks the array `files`, which may be NULL. Returns 0, or -EINVAL if the array is malformed, exceeds a
 * limit, or has a path that could leave the directory. */
int hive_task_files_check(const cJSON *files, struct hive_error *error);

/* Returns the "path" of an element of an array that hive_task_files_check has accepted. */
const char *hive_task_file_path(const cJSON *file);

/* Creates the files of a checked array in the current directory, readable by all who can enter it. Their
 * folders get `folder_mode`. Returns 0 or a negative errno. */
int hive_task_files_write(const cJSON *files, unsigned folder_mode);

#endif
