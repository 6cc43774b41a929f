/* Warns of scripts whose first line names an interpreter in the folder that is sent, as those of a Python
 * virtual environment do. They would use the user's folder instead of the task's copy. Thread: main. */
#ifndef CLI_FIRST_LINES_H
#define CLI_FIRST_LINES_H

#include "hive/json.h"
#include "project/scan.h"

/* Remembers the scripts whose interpreter is inside `source`, for first_lines_warn(). Examines the entries of
 * the listing from `first` on, which must come from that source. */
void first_lines_read(const struct scan_source *source, const struct listing *listing, size_t first);

/* Prints a warning, only once, for each remembered script that the program's command names. */
void first_lines_warn(const cJSON *program);

#endif
