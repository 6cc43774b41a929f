/* Files of "NAME = VALUE" lines: settings, and environment variables. Thread-safe.
 *
 * A line may begin with "export", and have ':' instead of '='. A '#' after a blank begins a comment, and so
 * does a ';' at the start of a line. A value in quotes may have several lines. In double quotes, \n, \r, \t,
 * \", \$ and \\ are escapes. Variables are not expanded. */
#ifndef INTERNAL_ASSIGNMENTS_H
#define INTERNAL_ASSIGNMENTS_H

#include "base/text.h"

struct hive_assignment {
    /* Valid until the next line is read. */
    const char *name, *value;
    /* The value as it is written in the text, with its quotes. */
    const char *start, *end;
    /* The number of the last line that was skipped for its ';', or 0. It is also set at the end. */
    int semicolon_line;
};

/* Returns 1; 0 at the end; or -EINVAL with file, line and cause, after which the next line can be read. */
int hive_assignments_next(struct hive_lines *lines, struct hive_assignment *assignment,
                          struct hive_error *error);

/* What a backslash and this letter stand for in double quotes; 0: they are no escape. */
char hive_assignment_escape(char letter);

#endif
