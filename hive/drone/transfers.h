/* Lasting directories on their way from or to this drone, as tar archives. A received one gets its name only
 * once it is verified and synced. Which copy an instance uses is up to the leader.
 *
 * Thread: that of the server. Functions return 0, or a negative errno and a message. */
#ifndef DRONE_TRANSFERS_H
#define DRONE_TRANSFERS_H

#include "client/data_copy.h"
#include "client/transfer.h"
#include "drone/data.h"
#include "drone/task_runner.h"

struct transfers;
/* Valid until the next call of transfers_begin. */
struct transfer;

/* Both must outlive it. */
struct transfers *transfers_create(const struct data_store *store, struct task_runner *task_runner);
/* Cancels all transfers, waits for their threads, and refuses new ones. Both allow NULL. */
void transfers_stop(struct transfers *transfers);
void transfers_destroy(struct transfers *transfers);

int transfers_begin(struct transfers *transfers, const struct transfer_order *order, struct transfer **begun,
                    struct hive_error *error);
/* Or NULL. It counts as a sign of life from the client. */
struct transfer *transfers_find(struct transfers *transfers, const char *id);

/* Copies the files of `mark->seen` into the new directory `mark->copy`, or with `mark->is_comparison`, checks
 * that both still have the same files. Call it again as long as it returns -EBUSY. It returns -EIO after a
 * failure or a difference, and a later call tries again. */
int transfers_clone(struct transfers *transfers, const struct data_mark *mark, struct hive_error *error);

/* Deletes a copy that a transfer has made needless, unless a program uses it. */
int transfers_delete_copy(struct transfers *transfers, const char *directory, struct hive_error *error);

void transfer_describe(struct transfer *transfer, struct transfer_status *status);
void transfer_cancel(struct transfer *transfer);

/* Returns a non-blocking pipe with the outgoing archive, once. The caller closes it. Only the state
 * TRANSFER_DONE shows that the archive was complete. */
int transfer_take_archive(struct transfer *transfer, struct hive_error *error);

/* A part of an incoming archive. The first one has at least its label, and an empty one ends it. */
struct transfer_part {
    struct hive_buffer data;
    uint64_t offset;
    /* Called on any thread, when there is room for the next part or the transfer has failed. */
    void (*taken)(struct transfer *transfer, void *context);
    void *context;
};

/* If it returns 0, it owns the data, and calls `taken` once. */
int transfer_offer(struct transfer *transfer, const struct transfer_part *part, struct hive_error *error);

#endif
