/* Compares the files of a task with those of a request. Thread: main. */
#ifndef CLI_FILE_DIFFERENCES_H
#define CLI_FILE_DIFFERENCES_H

#include "cli/cli.h"

/* Appends lines such as "~ file app.js" to the array. If the files count as equal,
 * the request gets them in the form of the task, so that it changes nothing. `old` is the task's program, or
 * NULL. For a job that runs once, only what git records counts: contents, links and the executable bit. */
void file_differences_list(const struct cli *cli, const cJSON *old, bool is_job, cJSON *request,
                           cJSON *lines);

#endif
