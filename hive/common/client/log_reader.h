/* Reads a log that another process appends to, truncates, replaces or removes meanwhile. Only regular files
 * are opened, so reading never blocks. One thread for each reader. */
#ifndef INTERNAL_LOG_READER_H
#define INTERNAL_LOG_READER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/buffer.h"

/* How a line begins: "TIME LEVEL " or {"time":"TIME","level":"LEVEL", as hive/log.h writes it; or as the
 * Go library zap does. */
struct hive_log_head {
    /* Unix time; 0: the line has none, for example the output of a task. */
    int64_t time_ms;
    /* enum hive_log_level, or -1. */
    int level;
    bool is_json;
    /* Unless it is JSON: the length of the time, and where the text after time and level begins. */
    size_t time_bytes, text_at;
    /* The last three decimals of a time that has six. */
    int microseconds;
};

/* The line needs no NUL. Pure. */
struct hive_log_head hive_log_head_parse(const char *line, size_t bytes);

/* Appends "event key=value …" of a JSON line. False if the line is not from a node. */
bool hive_log_json_to_text(const char *data, size_t bytes, struct hive_buffer *text);

struct hive_log_reader {
    char *path; /* owned */
    int fd;     /* -1: not open */
    dev_t device;
    ino_t inode;
    /* Of the open file, at the last open or check. `changed_ms` is a Unix time. */
    int64_t size, changed_ms;
};

/* Does not open the file yet. */
void hive_log_reader_init(struct hive_log_reader *reader, const char *path);
void hive_log_reader_finish(struct hive_log_reader *reader);

/* Closes the file, and opens the one that has the path now. 0, -EINVAL if that is no regular file, or another
 * negative errno. */
int hive_log_reader_open(struct hive_log_reader *reader);

enum hive_log_path {
    HIVE_LOG_PATH_SAME,
    HIVE_LOG_PATH_OTHER, /* read the rest of the open file, if any, and then open again */
    HIVE_LOG_PATH_MISSING,
};

/* Updates `size`, which is less than before after a truncation. Returns what the path names now. */
enum hive_log_path hive_log_reader_check(struct hive_log_reader *reader);

/* Appends the bytes [from, to) of the file, or as many as can be read. Returns their number. */
size_t hive_log_reader_read(const struct hive_log_reader *reader, int64_t from, int64_t to,
                            struct hive_buffer *bytes);

/* Finds where the last `lines` lines before `size` begin. Returns how many there are. */
size_t hive_log_reader_find_last(const struct hive_log_reader *reader, size_t lines, int64_t *offset);

/* The last `lines` lines of a file after `offset`, within its last `bytes`, and without the final line ends.
 * Empty if there are none, or it cannot be read. The caller frees the text. */
char *hive_log_read_tail(const char *path, int64_t offset, size_t lines, size_t bytes);

#endif
