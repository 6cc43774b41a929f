/* One line of a log or of the output of a program, as it is shown. Pure. */
#ifndef LOGS_MESSAGE_H
#define LOGS_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "logs/ink.h"
#include "reports/log_names.h"

struct message {
    /* The file that the line is from. Not owned. */
    struct message_file *file;
    /* The line's place in the order of the file. A number is never reused. */
    int64_t serial;
    /* The Unix time. A line without a time has the time at which it was read, or 0 if it was there
     * already. */
    int64_t time_ms;
    /* The time by which lines are sorted; never decreases within a file. */
    int64_t order_ms;
    int microseconds;
    /* enum hive_log_level, or -1 if the line has none. */
    int level;
    /* The serial of the filter that `is_match` is the result of. */
    unsigned filtered;
    bool is_match;
    /* The number of rows that the line takes if it is wrapped at `wrap_columns`, which is 0 until they are
     * counted. */
    int wrap_rows, wrap_columns;
    /* The colour of each byte of `text`, stored behind it, or NULL without colours; and the colour at its
     * end. */
    const struct ink *inks;
    struct ink last_ink;
    /* The line without time, level and control characters. */
    char text[];
};

struct message_origin {
    /* Whether the line is the output of a program, and the colour at the beginning of the line. */
    bool is_plain;
    struct ink ink;
    /* For a log: the node that has written it, and the names of the other nodes (or NULL). */
    const char *node;
    const struct log_names *names;
};

/* Parses one line, without its line end, into a new message. The caller frees the message. */
struct message *message_parse(const char *data, size_t bytes, const struct message_origin *origin);

#endif
