/* A journal is a log file of bounded size. Once it is full, it is renamed to PATH.old, and a new file begins.
 * Lines that cannot be written are lost. */
#ifndef REPLICAS_JOURNAL_H
#define REPLICAS_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

#define JOURNAL_BYTES      ((size_t)2 * 1024 * 1024)
#define JOURNAL_LINE_BYTES 4000

/* A zeroed journal is not open. */
struct journal {
    char *path;
    int file;
    size_t bytes;
    struct hive_buffer pending;
    /* Times have microseconds, so that a reply is listed after its request. */
    bool is_precise;
    /* If not 0, this is added to the time of each line, and a line that begins with a time gets one, too. */
    int64_t shift_ms;
};

/* Opens the file at `path` for appending, and creates it if necessary. The journal owns `path` from now on.
 * Returns 0, or a negative errno and a message. */
int journal_open(struct journal *journal, char *path, struct hive_error *error);
void journal_close(struct journal *journal);

/* Adds `text` to the journal as one line, after the current time unless it begins with a time. `level` is an
 * enum hive_log_level, or -1 for none. The line may stay in memory until journal_flush. */
void journal_add(struct journal *journal, int level, const char *text, size_t bytes);
void journal_flush(struct journal *journal);

/* Appends all lines that the journal still has, from the old file and the current one, to `lines`. */
void journal_read(struct journal *journal, struct hive_buffer *lines);

#endif
