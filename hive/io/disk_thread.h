/* Writes the log on a thread of its own. All records that are added while a write is running form the next
 * write (group commit). A failed write ends the process, because a failed sync cannot be repeated (rule 9).
 *
 * All functions and callbacks run on the thread of the loop. */
#ifndef QUEEN_DISK_THREAD_H
#define QUEEN_DISK_THREAD_H

#include <stdint.h>
#include <uv.h>

#include "hive/buffer.h"
#include "store/store.h"

struct log_writer;

/* How long the writes took, each with its sync: their number and sum, and how many took at most each
 * bound. */
#define SYNC_BOUNDS 10
extern const double sync_bounds_s[SYNC_BOUNDS];
struct sync_times {
    uint64_t count, below[SYNC_BOUNDS];
    double sum_s;
};

/* All writes up to number `write` of the Raft core are durable. If the next write has had to wait for
 * another sync, the end of that sync repeats the last number, to show that the disk works. */
typedef void log_writer_durable(void *context, uint64_t write);

/* Never returns NULL. `store` must outlive the writer. */
struct log_writer *log_writer_open(uv_loop_t *loop, struct store *store, log_writer_durable *durable,
                                   void *context);

/* From now on, a failed write calls `failed` once, instead of ending the process. Later records are discarded
 * and never reported as durable, as with a disk that has stalled. */
typedef void log_writer_failed(const char *message, void *context);
void log_writer_on_failure(struct log_writer *writer, log_writer_failed *failed, void *context);

/* The buffer to which the records of the next write are appended (store_encode_…). */
struct hive_buffer *log_writer_records(struct log_writer *writer);

/* The records appended so far are write number `write`. log_writer_flush writes them. */
void log_writer_add(struct log_writer *writer, uint64_t write);

/* Starts the next write if there are records and no write is running. Otherwise it
 * starts when that one ends. */
void log_writer_flush(struct log_writer *writer);

const struct sync_times *log_writer_times(const struct log_writer *writer);

/* How the disk is at present: how long a write takes with its sync, averaged over the last few, and the space
 * that is left, as of the last write; -1: not known yet. For `is_nearly_full`, see store_free_bytes. */
struct disk_state {
    int64_t write_ms, free_bytes;
    bool is_nearly_full;
};
struct disk_state log_writer_disk(const struct log_writer *writer);

/* Writes all records that were added, and runs the loop until then. `durable` is not
 * called again. NULL is allowed. */
void log_writer_close(struct log_writer *writer);

#endif
