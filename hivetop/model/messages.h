/* The messages of nodes, read from their log files: the end of each file is followed, and earlier parts
 * are read on demand. Files may be truncated, replaced, removed or missing. Only regular files are read,
 * so that reading never blocks. One thread. */
#ifndef MODEL_MESSAGES_H
#define MODEL_MESSAGES_H

#include <regex.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/buffer.h"
#include "hive/limits.h"

#define MESSAGE_TEXT_BYTES       4096 /* of a line that are kept; the others are only counted */
#define MESSAGE_FILE_CHUNK_BYTES (256 * 1024)
#define MESSAGE_FILE_BURST_BYTES (4 * 1024 * 1024) /* if a file has grown by more, only its end is read */

struct message {
    /* Not owned. */
    struct message_file *file;
    /* The place in the file; never reused. */
    int64_t serial;
    /* Unix time. A line without one has the time at which it was read, or 0 if it was there already. */
    int64_t time_ms;
    /* The time by which lines are sorted; never decreases within a file. */
    int64_t order_ms;
    /* enum hive_log_level, or -1 if the line has none. */
    int level;
    /* The serial of the filter that `is_match` is the result of. */
    unsigned filtered;
    bool is_match;
    /* The line without time, level and control characters. */
    char text[];
};

/* ---- one file ---- */

struct message_file {
    /* Of the node, and its index in the model. */
    char name[HIVE_ADDRESS_BYTES];
    int place;
    /* Owned. */
    char *path;
    /* It is the output of a program, whose lines are shown as they are. Set it before the first read. */
    bool is_plain;
    /* -1: not open. */
    int fd;
    dev_t device;
    ino_t inode;
    /* The part of the file that was read. `begin` is 0 if nothing earlier can be read. */
    int64_t begin, end;

    /* Owned, with the messages: [first, last) in the order of the file. */
    struct message **lines;
    size_t first, last, capacity;
    size_t bytes, max_bytes;
    /* Old lines were dropped to stay within `max_bytes`. */
    bool has_dropped;
    /* A line had more than MESSAGE_TEXT_BYTES. */
    bool has_long_line;
    /* A line that was appended had a time. */
    bool has_times;
    int64_t next_serial, first_serial;
    /* A line without its end yet, and how many bytes of it were dropped. */
    struct hive_buffer partial;
    uint64_t partial_more;
    /* Unix time at which its last text was read; 0: it was there already. */
    int64_t partial_ms;
    /* The partial line is the last of `lines`. */
    bool is_partial_shown;
    /* Unix time of the last change. */
    int64_t changed_ms;
    /* Unix time, while new lines are read; 0: older ones are. */
    int64_t now_ms;
    /* Why nothing can be read; NULL: it can. */
    const char *problem;

    /* For the owner of the file: the first line that was not processed yet, and two flags. */
    int64_t taken_serial;
    bool is_kept, has_grown;
};

/* What has happened to the lines; flags. */
enum message_file_change {
    MESSAGE_FILE_SAME = 0,
    MESSAGE_FILE_GREW = 1,    /* lines were added at the end */
    MESSAGE_FILE_CHANGED = 2, /* lines were removed, or added at the beginning */
};

void message_file_init(struct message_file *file, const char *name, const char *path, int place,
                       size_t max_bytes);
void message_file_finish(struct message_file *file);

/* Reads what is new. After MESSAGE_FILE_CHANGED, pointers to messages are invalid. */
unsigned message_file_read(struct message_file *file);

/* Earlier lines exist, and there is room for them. Reads some of them. */
bool message_file_has_older(const struct message_file *file);
/* True if the file has older lines for which there is no room. */
bool message_file_is_cut(const struct message_file *file);
unsigned message_file_read_older(struct message_file *file);

/* ---- search patterns ---- */

#define PATTERN_BYTES 128

/* Text in any case; "~" starts a regular expression, "!" inverts the match. */
struct pattern {
    /* As typed; empty: everything matches. */
    char source[PATTERN_BYTES];
    /* Without the prefixes. */
    const char *text;
    bool is_inverted, is_expression;
    /* Why nothing can match; NULL: the pattern is valid. */
    const char *problem;
    bool is_compiled;
    regex_t compiled;
};

/* Call after each change of `source`. */
void pattern_compile(struct pattern *pattern);
void pattern_finish(struct pattern *pattern);

bool pattern_matches(const struct pattern *pattern, const char *text);

/* The first match from `from` on, as byte offsets; inversion is ignored. False: there is none. */
bool pattern_find(const struct pattern *pattern, const char *text, size_t from, size_t *start, size_t *end);

/* ---- the lines of several files ---- */

struct message_filter {
    const struct pattern *pattern;
    /* The lowest level. Lines without a level always match: they can show how a process died. What tasks
     * print counts as information. */
    int level;
    /* Unique for each filter, from 1. */
    unsigned serial;
};

struct message_list {
    /* Owned, without the messages; sorted by time, then file, then place in the file. */
    struct message **all;
    size_t all_count, all_capacity;
    /* all[0, unfiltered) must still be filtered. */
    size_t unfiltered;
    /* Owned: [first, last) are the matches, in the same order. */
    struct message **shown;
    size_t first, last, capacity;
};

void message_list_finish(struct message_list *list);

/* Takes all lines of these files, unfiltered. */
void message_list_rebuild(struct message_list *list, struct message_file *const *files, size_t count);

/* Starts filtering again, from the newest line. */
void message_list_restart(struct message_list *list);

void message_list_add(struct message_list *list, struct message *line, const struct message_filter *filter);

/* Filters up to `lines` lines. False: all lines are filtered. */
bool message_list_filter(struct message_list *list, const struct message_filter *filter, size_t lines);

/* The index of the first match at this time or later. */
size_t message_list_at(const struct message_list *list, int64_t order_ms);

#endif
