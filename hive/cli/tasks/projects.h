/* Uploads and fetches projects, which project/project.h explains. A description has only the id of its
 * project, so projects that were read from local files are kept here until the process ends. Thread: main. */
#ifndef CLI_PROJECTS_H
#define CLI_PROJECTS_H

#include "cli/cli.h"
#include "project/project.h"

/* Keeps a built project until the process ends, and returns the kept one, which takes over the members of
 * `project`. `recipe` is a text that stands for the project's sources, so that they need not be read twice.
 * `small` is the same files as an array for a description, or NULL. Both are copied. */
const struct project *cli_projects_keep(struct project *project, const char *recipe, const cJSON *small);

/* Returns the kept project whose id or recipe is `name`, or NULL. */
const struct project *cli_projects_find(const char *name);

/* Returns the array `small` that cli_projects_keep() got with project `id`, or NULL. */
const cJSON *cli_projects_small_files(const char *id);

/* Replaces the program's files or project with a copy of the array `files`. */
void cli_projects_set_small_files(cJSON *program, const cJSON *files);

/* Returns the member "exec" or "container" of a request, or NULL if it has neither. */
cJSON *cli_projects_program_of(cJSON *request);

/* If the request for a task has a kept project, uploads what the cluster lacks of it. If a node is too old
 * for projects, small files are put into the request instead. Errors are printed. */
enum hive_exit cli_projects_send(const struct cli *cli, cJSON *request);

/* Does what cli_projects_send() does for a request in JSON text. `*request` may be freed and replaced. */
enum hive_exit cli_projects_send_text(const struct cli *cli, char **request);

/* Fetches the index and the listing of project `id` from the cluster. The caller finishes `project`, also
 * after a failure. Returns 0 or a negative errno. */
int cli_projects_fetch_listing(const struct cli *cli, const char *id, struct project *project,
                               struct hive_error *error);

/* Fetches into the project's stream the contents of those `entries` that have no local source. Call
 * cli_projects_fetch_listing() first. Returns 0 or a negative errno. */
int cli_projects_fetch_contents(const struct cli *cli, struct project *project, const struct listing *entries,
                                struct hive_error *error);

#endif
