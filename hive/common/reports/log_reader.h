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
    /* The Unix time, or 0 if the line has none, as in the output of a task. */
    int64_t time_ms;
    /* enum hive_log_level, or -1. */
    int level;
    bool is_json;
    /* Unless it is JSON: the length of the time, and where the text after time and level begins. */
    size_t time_bytes, text_at;
    /* The last three decimals of a time that has six. */
    int microseconds;
};

/* Parses the time and the level at the beginning of a log line. The line need not end with a NUL. Pure. */
struct hive_log_head hive_log_head_parse(const char *line, size_t bytes);

/* Converts a JSON log line to the form "event key=value …", and appends that to `text`. Returns false if the
 * line is not from a node. */
bool hive_log_json_to_text(const char *data, size_t bytes, struct hive_buffer *text);

struct hive_log_reader {
    char *path; /* owned */
    int fd;     /* -1: not open */
    dev_t device;
    ino_t inode;
    /* The size and the Unix modification time of the open file, as of the last open or check. */
    int64_t size, changed_ms;
};

/* Initializes a reader for the file at `path`, but does not open the file yet. */
void hive_log_reader_init(struct hive_log_reader *reader, const char *path);
void hive_log_reader_finish(struct hive_log_reader *reader);

/* Closes the reader's file, and opens the file that its path names now. Returns 0, -EINVAL if that is not a
 * regular file, or another negative errno. */
int hive_log_reader_open(struct hive_log_reader *reader);

enum hive_log_path {
    HIVE_LOG_PATH_SAME,
    HIVE_LOG_PATH_OTHER, /* read the rest of the open file, if any, and then open again */
    HIVE_LOG_PATH_MISSING,
};

/* Returns whether the reader's path still names the open file, another file, or none. Also updates `size`,
 * which is less than before after a truncation. */
enum hive_log_path hive_log_reader_check(struct hive_log_reader *reader);

/* Appends the bytes [from, to) of the file, or as many as can be read. Returns their number. */
size_t hive_log_reader_read(const struct hive_log_reader *reader, int64_t from, int64_t to,
                            struct hive_buffer *bytes);

/* Sets `offset` to where the last `lines` lines before `reader->size` begin. Returns the number of lines
 * found. */
size_t hive_log_reader_find_last(const struct hive_log_reader *reader, size_t lines, int64_t *offset);

/* Returns the last `lines` lines of a file, without the final line ends. Only text after `offset` and within
 * the last `bytes` of the file counts. The result is empty if there is no such text or the file cannot be
 * read. The caller frees it. */
char *hive_log_read_tail(const char *path, int64_t offset, size_t lines, size_t bytes);

#endif
