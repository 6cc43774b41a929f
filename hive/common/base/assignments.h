/* Reads files of "NAME = VALUE" lines: settings, and environment variables. Thread-safe.
 *
 * A line may begin with "export", and have ':' instead of '='. A '#' after a blank begins a comment, and so
 * does a ';' at the start of a line. A value in quotes may have several lines. In double quotes, \n, \r, \t,
 * \", \$ and \\ are escapes. Variables are not expanded. */
#ifndef INTERNAL_ASSIGNMENTS_H
#define INTERNAL_ASSIGNMENTS_H

#include "base/text.h"

struct hive_assignment {
    /* The name and the unquoted value, which are valid until the next line is read. */
    const char *name, *value;
    /* The value as it is written in the text, with its quotes. */
    const char *start, *end;
    /* The number of the last line that was skipped because it begins with ';', or 0. It is also set at the
     * end of the file. */
    int semicolon_line;
};

/* Reads the next assignment from `lines`. Returns 1 if there is one, and 0 at the end. For a malformed line,
 * it returns -EINVAL with file, line and cause, after which the next line can be read. */
int hive_assignments_next(struct hive_lines *lines, struct hive_assignment *assignment,
                          struct hive_error *error);

/* Returns the character for which a backslash and `letter` stand in double quotes, or 0 if they are no
 * escape. */
char hive_assignment_escape(char letter);

#endif
