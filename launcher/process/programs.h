/* Follows the stops of a drone's programs, in the files that their supervisors write. That needs neither the
 * drone nor a leader, but must run on the drone's machine. */
#ifndef PROCESS_PROGRAMS_H
#define PROCESS_PROGRAMS_H

#include <stddef.h>

#include "hive/buffer.h"

/* What programs_visit does with each program that has not ended. */
enum programs_action {
    PROGRAMS_COUNT,
    PROGRAMS_STOP,    /* gives the program its stop signal and its grace period, unless it has them already */
    PROGRAMS_GIVE_UP, /* warns that the program may still run */
};

struct programs_count {
    /* The programs whose end is not recorded, and those of them that have a supervisor. */
    size_t unfinished, supervised;
    /* Those of the supervised programs that were not killed yet. */
    size_t in_grace;
};

/* Visits the programs of the drone whose data is in `data_directory`. Marks those that have not ended, and
 * takes the `action` on them. For each marked program that has ended with a slow stop since, one line is
 * appended to `warnings`, once. So call this when a stop begins, and again when it is over. The lines have
 * the form of warnings.h. */
struct programs_count programs_visit(const char *data_directory, enum programs_action action,
                                     struct hive_buffer *warnings);

/* Calls programs_visit, and prints the warnings to standard error. */
struct programs_count programs_visit_and_print(const char *data_directory, enum programs_action action);

#endif
