/* One line of a log or of the output of a program, as it is shown. Pure. */
#ifndef LOGS_MESSAGE_H
#define LOGS_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/log_names.h"
#include "logs/ink.h"

struct message {
    /* Not owned. */
    struct message_file *file;
    /* The place in the file; never reused. */
    int64_t serial;
    /* Unix time. A line without one has the time at which it was read, or 0 if it was there already. */
    int64_t time_ms;
    /* The time by which lines are sorted; never decreases within a file. */
    int64_t order_ms;
    int microseconds;
    /* enum hive_log_level, or -1 if the line has none. */
    int level;
    /* The serial of the filter that `is_match` is the result of. */
    unsigned filtered;
    bool is_match;
    /* The rows that it takes if it is wrapped at `wrap_columns`, which is 0 until they are counted. */
    int wrap_rows, wrap_columns;
    /* The colour of each byte of `text`, stored behind it; NULL: it has none. And the colour at its end. */
    const struct ink *inks;
    struct ink last_ink;
    /* The line without time, level and control characters. */
    char text[];
};

struct message_origin {
    /* The output of a program, and its colour at the beginning of the line. */
    bool is_plain;
    struct ink ink;
    /* Otherwise the log of this node, and the names of the others (or NULL). */
    const char *node;
    const struct log_names *names;
};

/* Makes a message of a line without its end. The caller frees it. */
struct message *message_parse(const char *data, size_t bytes, const struct message_origin *origin);

#endif
