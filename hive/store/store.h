/* A queen's data directory: its identity, its write-ahead log (entries, truncations, term and vote in one
 * sequence, so that one sync covers a whole step) and its snapshots. wal_format.c and snapshot_file.c
 * describe the formats.
 *
 * wal.c opens the directory and writes the log, snapshot.c has the snapshots, restore.c the backups.
 *
 * Threads: store_open and store_close on the thread that owns the node; store_write on one thread (the disk
 * thread) at a time; everything about snapshots, and store_drop_before, on one other thread at a time, also
 * during store_write. After a failed write or sync of the log, every later store_write fails, and the node
 * must stop: a failed sync cannot be repeated, as the kernel may have dropped the pages. A snapshot that
 * cannot be written is aborted, and does no harm. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "raft/raft.h"
#include "store/disk.h"
#include "store/log_end.h"
#include "store/recovery.h"
#include "store/wal_format.h"

/* A complete snapshot on disk. It exists until it is removed and its last reader has finished. */
struct retained_snapshot {
    raft_index index;
    raft_term term;
    char *path;
    /* Readers, and the list of retained snapshots. */
    atomic_int users;
    /* It cannot be read; under the mutex. */
    bool is_bad;
    /* Open once it is removed, so that the last user can free its space; else -1. */
    int file;
};

struct store {
    const struct disk *disk;
    char *directory;
    raft_id id;
    size_t segment_bytes;
    int lock;
    bool has_bootstrap;

    /* Used by the writing thread only. */
    struct segment active;
    /* The offset of the next frame in the active segment. */
    size_t offset;
    uint64_t write_number;
    /* The state after the last frame. */
    struct wal_state state;
    struct log_end_file end_file;
    /* The error after which nothing is written any more; 0: none. */
    int failure;
    struct hive_error reason;

    /* The next segment. While `is_preparing`, it belongs to the task `preparer`. */
    struct segment spare;
    void *preparer;
    bool is_preparing;

    /* Shared by the writing thread and the snapshot thread, under the mutex. */
    pthread_mutex_t mutex;
    /* The first segment on disk. */
    uint64_t first_sequence;
    /* For each segment before the active one, in order; see recovery.h. */
    raft_index *closed;
    size_t closed_count, closed_capacity;
    /* The segment whose removal has failed, and is repeated before any other; 0: none. Snapshot thread
     * only. */
    uint64_t undropped;
    /* Snapshots on disk, newest first. */
    struct retained_snapshot *retained[HIVE_SNAPSHOTS + 1];
    size_t retained_count;

    /* Used by the snapshot thread only. */
    bool has_writer, has_incoming;
    /* This process wrote the existing part of the incoming file. */
    bool is_incoming_own;
};

struct store_config {
    /* Created if missing. */
    const char *directory;
    /* Size of preallocated segments; 0: the default. A larger batch gets a segment of its own size. */
    size_t segment_bytes;
    /* NULL: the system's. Must outlive the store. */
    const struct disk *disk;
    /* The caller only reads, so `identity` and `log-end` may be missing. No file is created, but an
     * incomplete last write and superfluous files are removed as usual. */
    bool is_rescue;
};

/* Locks the directory, reads log and snapshot, removes an incomplete last write and unfinished files, and
 * prepares for writing. -EWOULDBLOCK: another process has the lock; the message has its pid. -EBADMSG: a
 * damaged record, a missing segment, a log that ends before a durable write, or no valid snapshot for a log
 * that does not begin at 1; the message has file, offset and what to do. Other errors: the errno of what
 * failed. */
int store_open(const struct store_config *config, struct store **store, struct store_recovery *recovery,
               struct hive_error *error);

/* Includes store_settle, and releases the lock. */
void store_close(struct store *store);

/* Stores the first members of a new cluster, durably. Only once, and only in a directory without
 * snapshots. */
int store_set_bootstrap(struct store *store, const struct raft_configuration *bootstrap,
                        struct hive_error *error);

/* Records durably that entry `index` (> 0) added this queen to a cluster. One thread at a time; others may
 * write to the log meanwhile. */
int store_set_joined(struct store *store, raft_index index, struct hive_error *error);

/* Writes the records and syncs; 0 means durable. */
int store_write(struct store *store, const void *batch, size_t bytes, struct hive_error *error);

/* Syncs the record of the log's end (log_end.h). Must be called at most a second after a write, by the same
 * thread. Returns -ENOENT if somebody has removed the file that is being written. Errors have the same
 * consequences as those of store_write. */
int store_settle(struct store *store, struct hive_error *error);

/* The space that is left for this process on the file system of the directory; 0 also if it has no free
 * inodes; -1: not known. `*is_nearly_full`: it is less than the reserve (HIVE_DISK_RESERVE_BYTES). */
int64_t store_free_bytes(const struct store *store, bool *is_nearly_full);

/* Removes the segments that only have entries before `first`, which a snapshot on disk covers. */
int store_drop_before(struct store *store, raft_index first, struct hive_error *error);

/* ---- snapshots ---- */

/* Writes a snapshot of the own state machine (the bytes of its dump), under a temporary name. Synced in small
 * pieces, so that syncs of the log are not delayed. One at a time. */
struct store_snapshot_writer;
int store_snapshot_begin(struct store *store, const struct raft_snapshot *snapshot,
                         struct store_snapshot_writer **writer, struct hive_error *error);
int store_snapshot_append(struct store_snapshot_writer *writer, const void *data, size_t bytes,
                          struct hive_error *error);
/* Makes it durable, gives it its name, and removes the oldest beyond HIVE_SNAPSHOTS, or all older ones if the
 * disk is nearly full. Always frees the writer. */
int store_snapshot_commit(struct store_snapshot_writer *writer, struct hive_error *error);
void store_snapshot_abort(struct store_snapshot_writer *writer); /* NULL is allowed */

/* Reads the newest snapshot, which stays readable if it is removed meanwhile. */
struct store_snapshot_reader;
int store_snapshot_open(struct store *store, struct store_snapshot_reader **reader,
                        struct hive_error *error); /* -ENOENT: none */
/* The same, after checking the whole file. -EBADMSG: it is damaged, and is not opened again until it is
 * replaced by one of the same index. */
int store_snapshot_open_checked(struct store *store, struct store_snapshot_reader **reader,
                                struct hive_error *error);
/* Marks the file as damaged, as above. */
void store_snapshot_reject(struct store *store, struct store_snapshot_reader *reader);
const struct raft_snapshot *store_snapshot_meta(const struct store_snapshot_reader *reader);
uint64_t store_snapshot_file_bytes(const struct store_snapshot_reader *reader);
/* Reads bytes of the file, for a peer or a backup. Returns their number (0 at the end), or a negative
 * errno. */
ssize_t store_snapshot_read_file(struct store_snapshot_reader *reader, uint64_t offset, void *bytes,
                                 size_t size, struct hive_error *error);
/* Reads the next bytes of the dump, and checks them. Returns their number (0 at the end), or -EBADMSG. */
ssize_t store_snapshot_read(struct store_snapshot_reader *reader, void *bytes, size_t size,
                            struct hive_error *error);
void store_snapshot_close(struct store_snapshot_reader *reader); /* NULL is allowed */

/* Receives a snapshot from a peer, in order. It can continue after an interruption, also after a restart: the
 * temporary name has index, term, size and sender. Only that sender can continue, because two queens may
 * write the same state in different orders. One at a time; parts of other snapshots are removed. */
struct store_incoming;
int store_incoming_begin(struct store *store, raft_id sender, raft_index index, raft_term term,
                         uint64_t file_bytes, struct store_incoming **incoming, uint64_t *offset,
                         struct hive_error *error);
int store_incoming_append(struct store_incoming *incoming, const void *data, size_t bytes,
                          struct hive_error *error);
/* Called when all bytes have arrived: checks them, makes them durable, and returns index, term and members of
 * the snapshot. -EBADMSG: it was damaged, and is removed. Always frees `incoming`. */
int store_incoming_commit(struct store_incoming *incoming, struct raft_snapshot *snapshot,
                          struct hive_error *error);
void store_incoming_suspend(struct store_incoming *incoming); /* keeps the bytes; NULL is allowed */

/* Removes the bytes of suspended transfers, if their snapshots end at `index` or earlier. */
void store_incoming_remove(struct store *store, raft_index index);

/* ---- backups ---- */

/* Checks a whole snapshot file, and returns its index, term and members. */
int store_snapshot_verify(const char *path, struct raft_snapshot *snapshot, struct hive_error *error);

/* Passes the dump in a snapshot file to `take`, until that returns an error, which is then the result. */
typedef int store_take_slice(const void *slice, size_t bytes, void *context, struct hive_error *error);
int store_snapshot_each_slice(const char *path, store_take_slice *take, void *context,
                              struct hive_error *error);

/* Creates a directory from a backup: a queen with a new id, alone in a new cluster, at `address`, with the
 * state of `path`, and a log whose indexes the original cluster has never used. -EEXIST: the directory is not
 * empty. */
int store_restore(const char *directory, const char *path, const char *address, unsigned format,
                  struct hive_error *error);

/* ---- retained snapshots: used by wal.c ---- */

/* Adds one that recovery found, and removes superfluous ones like store_snapshot_commit. */
void retained_add(struct store *store, raft_index index, raft_term term);

/* The index of the oldest one: the log after it must stay. 0: none. The caller has the mutex. */
raft_index retained_floor(struct store *store);

void retained_finish(struct store *store);

#endif
