/* Implements --copy and the key "files". Files become a project (projects.h), unless the description of the
 * task can carry them just as well (files.h). Thread: main. */
#ifndef CLI_COPIES_H
#define CLI_COPIES_H

#include "cli/cli.h"
#include "project/project.h"

/* Adds the local files that `entries` name to the files of `program`. `base` and each entry are as for
 * cli_files_add(). `cli` may be NULL unless the program already has a project. Returns 0 or a negative errno.
 * After an error, `*culprit` is the number of the entry that caused it, or the count of entries if they
 * caused it together. */
int cli_copies_add(const struct cli *cli, cJSON *program, const char *base,
                   const struct hive_strings *entries, size_t *culprit, struct hive_error *error);

/* Removes the file or folder `path` from the project of `program`. Returns 0 or a negative errno. */
int cli_copies_remove(const struct cli *cli, cJSON *program, const char *path, struct hive_error *error);

/* Returns the id of the program's project, or "" if it has none. `program` may be NULL. */
const char *cli_copies_project_of(const cJSON *program);

/* Fills `loaded` with the listing of the program's files. If they are a project in the cluster, `loaded` also
 * gets its id. The contents of files that the description itself carries are put into the stream. The caller
 * finishes `loaded`, also after a failure. Returns 0 or a negative errno. */
int cli_copies_load(const struct cli *cli, const cJSON *program, struct project *loaded,
                    struct hive_error *error);

/* Returns the first entry of a sorted listing that a task's description cannot carry, or NULL if it can carry
 * all. A description has no links, empty folders or modes. */
const struct project_entry *cli_copies_find_loss(const struct listing *listing);

#endif
