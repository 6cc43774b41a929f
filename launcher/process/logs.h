/* The logs of the nodes, read as one stream while other processes write them. */
#ifndef LOGS_H
#define LOGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>
#include <time.h>

#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/options.h"
#include "hive/process.h"
#include "reports/log_reader.h"

/* ---- the logs of a cluster ---- */

struct log_file {
    char name[HIVE_NAME_BYTES]; /* of the node */
    struct hive_log_reader reader;
    int64_t offset; /* of what is read next */
    /* Bytes that were read, but not taken; the first `searched` of them contain no end of a line. */
    struct hive_buffer bytes;
    size_t searched;
    /* The last line that was taken. */
    struct hive_buffer taken;
    /* The next line: its length (0: it is not complete), and what it contains. */
    size_t line_bytes;
    struct hive_log_head line;
    /* A line without a time has the time of the one before. */
    int64_t time_ms;
    /* All of it was taken, and it is not read again until the next refresh. */
    bool is_finished;
};

struct log_set {
    char cluster[HIVE_NAME_BYTES];
    char *directory; /* owned */
    /* Names of nodes; empty: all, and the launcher. */
    const struct hive_strings *wanted;
    struct log_file *files; /* owned */
    size_t count;
};

void log_set_init(struct log_set *set, const struct hive_cluster_file *cluster_file,
                  const struct hive_strings *wanted);
void log_set_finish(struct log_set *set);

/* Opens new logs, and closes those that were removed. */
void log_set_refresh(struct log_set *set);

/* Continues with the last `lines` lines of all logs together. */
void log_set_seek_end(struct log_set *set, size_t lines);

/* The file with the oldest line; NULL: there is no complete line now. */
struct log_file *log_set_next(struct log_set *set, bool is_final);

/* Removes the line that log_set_next has found, and returns its text, which is valid until the next call. */
char *log_file_take(struct log_file *file);

/* ---- printing ---- */

struct log_print {
    bool has_colour;
    /* Each line begins with the node's name, in a column of this width. */
    bool has_names;
    int width;
    /* Unix time; older lines are skipped. */
    int64_t since_ms;
    /* Unix time; 0: standard output is no terminal. */
    int64_t now_ms;
};

void log_print_init(struct log_print *print, bool has_names, int64_t since_ms);

/* Prints the lines that are there to standard output, sorted by time. `is_final`: nothing will be
 * appended. */
void log_print_all(struct log_print *print, struct log_set *set, bool is_final);

/* ---- changes ---- */

struct log_follow {
    struct hive_process launcher;
    char *cluster_file; /* owned; its path */
    /* Of the last version that was seen. */
    ino_t cluster_file_inode;
    struct timespec cluster_file_time;
    /* inotify; -1: not available. */
    int changes;
    /* Readable when the launcher has ended; negative: it has. */
    int end;
};

void log_follow_begin(struct log_follow *follow, const struct hive_cluster_file *cluster_file);
void log_follow_end(struct log_follow *follow);

/* Returns if a log or the cluster file may have changed, or one of the descriptors (-1: none) is readable.
 * False: the launcher has ended, or nobody reads standard output any more. */
bool log_follow_wait(struct log_follow *follow, int signals, int keyboard);

/* True if the cluster file was written since the last call, and at the first call. */
bool log_follow_has_new_cluster_file(struct log_follow *follow);

#endif
