/* A file that records up to where the log is durable: otherwise a log that has lost its end would look like a
 * shorter one. log_end.c describes when it is written, and what it cannot detect. */
#ifndef STORE_LOG_END_H
#define STORE_LOG_END_H

#include <stdbool.h>

#include "hive/error.h"
#include "raft/raft.h"
#include "store/disk.h"

/* The end of the last write that is known to be durable. */
struct log_end {
    /* The number of the write; 0: nothing was written yet. */
    uint64_t number;
    /* The sequence number of its segment. */
    uint64_t sequence;
    /* The offset of the first byte after it. */
    uint64_t offset;
    /* Index of the log's last entry. */
    raft_index last;
};

/* The open file. */
struct log_end_file {
    int file;
    /* The sector to write next. */
    int sector;
    /* Written since the last log_end_sync. */
    bool is_unsynced;
};
#define LOG_END_CLOSED ((struct log_end_file){.file = -1})

/* Reads the record. -ENOENT, without a message: there is none. -EBADMSG: damaged. -EINVAL: it belongs to
 * another queen. */
int log_end_read(const struct disk *disk, const char *directory, raft_id id, struct log_end *end,
                 struct hive_error *error);

/* Creates the file with that record, durably, and opens it. */
int log_end_open(const struct disk *disk, const char *directory, raft_id id, const struct log_end *end,
                 struct log_end_file *file, struct hive_error *error);

/* Replaces the record, without a sync: 0, or a negative errno. Only for a write that is durable already. */
int log_end_write(const struct disk *disk, struct log_end_file *file, raft_id id, const struct log_end *end);

/* Syncs what was written since the last time, if anything. */
int log_end_sync(const struct disk *disk, struct log_end_file *file);

void log_end_close(const struct disk *disk, struct log_end_file *file);

#endif
