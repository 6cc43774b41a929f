/* Reads small local files into the description of a program (base/task_files.h). Thread: main. */
#ifndef CLI_FILES_H
#define CLI_FILES_H

#include "hive/json.h"
#include "project/scan.h"

/* Adds a file, or all files below a directory but .git, to "files" of `spec`, which stay sorted by path. A
 * file with the same path is replaced. `entry` is SOURCE[:PATH]. SOURCE is relative to `base` (NULL: the
 * current directory). PATH defaults to SOURCE, or to its last part if it is outside `base`. Returns 0 or a
 * negative errno. */
int cli_files_add(cJSON *spec, const char *base, const char *entry, struct hive_error *error);

/* Parses an entry SOURCE[:PATH], as cli_files_add() takes it, into `source`. Returns 0 or -EINVAL. The caller
 * finishes `source` in both cases. */
int cli_files_parse(const char *base, const char *entry, struct scan_source *source,
                    struct hive_error *error);

/* Returns a copy of the path without empty and "." components. A leading slash stays. The caller frees it. */
char *cli_files_normalize(const char *path);

#endif
