/* What the launcher reports about its nodes. */
#ifndef PROCESS_REPORT_H
#define PROCESS_REPORT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "hive/buffer.h"

enum report_tone {
    REPORT_PLAIN,
    REPORT_GOOD, /* up, ready */
    REPORT_WAIT, /* paused, being waited for */
    REPORT_BAD,  /* died, killed */
};

struct report {
    FILE *out;
    bool has_colour;
    /* `out` is a log, and lines have the format of the nodes' logs. */
    bool is_log;
    /* Lines left out since nobody reads the output. */
    unsigned unread;
    /* Another program has the terminal, so lines are kept for later. NULL: that is never the case. */
    bool (*must_hold)(const void *context);
    const void *context;
    struct hive_buffer held;
};

void report_open(struct report *report, FILE *out);

/* Prints the lines that were kept, unless they must still be. */
void report_release(struct report *report);

/* Drops those lines, and prints all further ones. */
void report_stop_holding(struct report *report);

/* Prints one line. `subject` is a node's name, or "cluster". */
void report_event(struct report *report, enum report_tone tone, const char *subject, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Prints the last lines of a log after `offset`, which is where the current run of the node begins. */
void log_tail_report(const char *path, int64_t offset, struct report *report);

#endif
