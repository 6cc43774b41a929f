/* The messages of one log file: its end is followed, and earlier parts are read on demand. One thread. */
#ifndef LOGS_MESSAGE_FILE_H
#define LOGS_MESSAGE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/limits.h"
#include "logs/message.h"
#include "reports/log_reader.h"

#define MESSAGE_FILE_CHUNK_BYTES (256 * 1024)
#define MESSAGE_FILE_LINE_BYTES  (2 * 1024 * 1024) /* a longer line continues in the next message */
#define MESSAGE_FILE_BURST_BYTES (4 * 1024 * 1024) /* if a file has grown by more, only its end is read */

struct message_file {
    /* The name of the node, and its index in the model. */
    char name[HIVE_ADDRESS_BYTES];
    int place;
    struct hive_log_reader reader;
    /* The file is the output of a program, whose lines are shown as they are. Set this before the first
     * read. */
    bool is_plain;
    /* The names that replace addresses in the lines, or NULL. Not owned. */
    const struct log_names *names;
    /* The part of the file that was read. `begin` is 0 if nothing earlier can be read. */
    int64_t begin, end;

    /* The messages [first, last), in the order of the file. The array and the messages are owned. */
    struct message **lines;
    size_t first, last, capacity;
    size_t bytes, max_bytes;
    /* Old lines were dropped to stay within `max_bytes`. */
    bool has_dropped;
    /* A line that was appended had a time. */
    bool has_times;
    int64_t next_serial, first_serial;
    /* The last line of the file, while its line end is missing. */
    struct hive_buffer partial;
    /* The Unix time at which the partial line last grew, or 0 if it was there already. */
    int64_t partial_ms;
    /* The partial line is the last of `lines`. */
    bool is_partial_shown;
    /* The Unix time while new lines are read, or 0 while older lines are read. */
    int64_t now_ms;
    /* Why the file cannot be read, or NULL if it can. */
    const char *problem;

    /* For the owner of the file: the first line that was not processed yet, and two flags. */
    int64_t taken_serial;
    bool is_kept, has_grown;
};

/* Flags for what a read has done to the lines. */
enum message_file_change {
    MESSAGE_FILE_SAME = 0,
    MESSAGE_FILE_GREW = 1,    /* lines were added at the end */
    MESSAGE_FILE_CHANGED = 2, /* lines were removed, or added at the beginning */
};

void message_file_init(struct message_file *file, const char *name, const char *path, int place,
                       size_t max_bytes);
void message_file_finish(struct message_file *file);

/* Reads what was added to the file since the last call. Returns flags of enum message_file_change. After
 * MESSAGE_FILE_CHANGED, pointers to messages are invalid. */
unsigned message_file_read(struct message_file *file);

/* Returns true if the file has earlier lines that were not read yet, and there is room for them. */
bool message_file_has_older(const struct message_file *file);
/* Returns true if the file has earlier lines for which there is no room. */
bool message_file_is_cut(const struct message_file *file);
/* Reads some of the earlier lines, if there is room. Returns flags of enum message_file_change. */
unsigned message_file_read_older(struct message_file *file);

#endif
