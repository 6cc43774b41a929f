/* Prints the launcher's lines about the events of its nodes. */
#ifndef PROCESS_REPORT_H
#define PROCESS_REPORT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "hive/buffer.h"

/* The launcher's log, in the cluster's directory. */
#define REPORT_LOG "logs/launcher.log"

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
    /* The number of lines that were left out because the output was not being read, or too many were held. */
    unsigned unread;
    /* Returns true while another program has the terminal, so that lines must be held for later. It may be
     * NULL if that never happens. */
    bool (*must_hold)(const void *context);
    const void *context;
    struct hive_buffer held;
};

void report_open(struct report *report, FILE *out);

/* Prints the lines that were held back while another program had the terminal. Does nothing if that program
 * still has it. */
void report_release(struct report *report);

/* Drops the lines that were held back, and holds back no further ones. */
void report_stop_holding(struct report *report);

/* Prints one formatted line with the time, in the colour or log level of `tone`. `subject` is a node's name,
 * or "cluster". */
void report_event(struct report *report, enum report_tone tone, const char *subject, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Prints the last lines of the log at `path` to the report. Only lines after `offset` count, which is where
 * the current run of the node begins. */
void log_tail_report(const char *path, int64_t offset, struct report *report);

#endif
