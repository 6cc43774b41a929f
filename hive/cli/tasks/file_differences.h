/* Compares the files of a task with those of a request. Thread: main. */
#ifndef CLI_FILE_DIFFERENCES_H
#define CLI_FILE_DIFFERENCES_H

#include "cli/cli.h"
#include "project/listing.h"

enum files_relation {
    FILES_SAME,
    FILES_IN_EARLIER_FORM, /* the same files, but now as a project: see released_forms.h */
    FILES_TO_COMPARE,      /* the files must be compared entry by entry */
};

/* Determines, without I/O, whether the files of `program` are those of `old` or need a closer comparison. If
 * `program` has a project, `listing` is the project's listing, and `small` is the same files as an array for
 * a description, or NULL. */
enum files_relation file_differences_relate(const cJSON *old, const cJSON *program, const cJSON *small,
                                            const struct listing *listing);

/* Compares the files of a request with those of `old`, the task's program or NULL, and appends a line such as
 * "~ file app.js" to `lines` for each difference. If the files count as equal, the request gets them in the
 * form that the task has, so that it changes nothing. For a job that runs once, only what git records counts:
 * contents, links and the executable bit. */
void file_differences_list(const struct cli *cli, const cJSON *old, bool is_job, cJSON *request,
                           cJSON *lines);

#endif
