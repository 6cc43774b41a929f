/* Scripts whose first line names an interpreter in the folder that is sent, as those of a Python virtual
 * environment do. They would use that folder instead of their copy of it. Thread: main. */
#ifndef CLI_FIRST_LINES_H
#define CLI_FIRST_LINES_H

#include "hive/json.h"
#include "project/scan.h"

/* Remembers such scripts among the entries from `first` on, which come from this source. */
void first_lines_read(const struct scan_source *source, const struct listing *listing, size_t first);

/* Prints a warning for each one that the command of the program names, but only once. */
void first_lines_warn(const cJSON *program);

#endif
