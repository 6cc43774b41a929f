/* What --copy and the key "files" do. Small files stay in the description unless they would lose something
 * there (small_files.h). All others, and folders with a .hiveignore, become a project (projects.h). Thread:
 * main. */
#ifndef CLI_COPIES_H
#define CLI_COPIES_H

#include "cli/cli.h"

/* Both change the files that `program` has, and return 0 or a negative errno. `cli` may be NULL unless it has
 * a project already. */

/* `base` and each entry are as for cli_files_add. After an error, `*culprit` is the number of the entry that
 * has caused it, or their count if all have. */
int cli_copies_add(const struct cli *cli, cJSON *program, const char *base,
                   const struct hive_strings *entries, size_t *culprit, struct hive_error *error);

/* Removes a file or folder from its project. */
int cli_copies_remove(const struct cli *cli, cJSON *program, const char *path, struct hive_error *error);

/* If `old`, which may be NULL, has the small files of the request in the form of version 1.1.0, gives the
 * request that form, so that an upgrade alone replaces nothing. Otherwise, marks its small files as newer. */
void cli_copies_keep_form(const struct cli *cli, const cJSON *old, cJSON *request);

/* If two programs have different projects, or only one has any, appends lines such as "~ file app.js" to the
 * array: at least one. `old` may be NULL. */
void cli_copies_compare(const struct cli *cli, const cJSON *old, const cJSON *wanted, cJSON *lines);

#endif
