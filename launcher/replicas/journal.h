/* A log file of bounded size: once it is full, it becomes PATH.old. Lines that cannot be written are lost. */
#ifndef REPLICAS_JOURNAL_H
#define REPLICAS_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

#define JOURNAL_BYTES      ((size_t)2 * 1024 * 1024)
#define JOURNAL_LINE_BYTES 4000

/* Zeroed: not open. */
struct journal {
    char *path;
    int file;
    size_t bytes;
    struct hive_buffer pending;
    /* Times have microseconds, so that a reply is listed after its request. */
    bool is_precise;
    /* Not 0: it is added to the time, and lines that have a time get this one, too. */
    int64_t shift_ms;
};

/* Owns `path` from now on. 0, or a negative errno and a message. */
int journal_open(struct journal *journal, char *path, struct hive_error *error);
void journal_close(struct journal *journal);

/* Adds a line, with the time unless it begins with one. `level`: enum hive_log_level, or -1. */
void journal_add(struct journal *journal, int level, const char *text, size_t bytes);
void journal_flush(struct journal *journal);

/* Appends all lines that are kept. */
void journal_read(struct journal *journal, struct hive_buffer *lines);

#endif
