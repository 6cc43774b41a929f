/* Transfers lasting directories (data.h) from and to this drone, as tar archives. A received directory gets
 * its name only once it is verified and synced. The leader decides which copy an instance uses. Call these
 * functions on the server's thread. They return 0, or a negative errno and a message. */
#ifndef DRONE_TRANSFERS_H
#define DRONE_TRANSFERS_H

#include "drone/data.h"
#include "drone/task_runner.h"
#include "reports/data_copy.h"
#include "reports/transfer.h"

struct transfers;
/* One transfer. A pointer to it is valid until the next call of transfers_begin. */
struct transfer;

/* Creates an empty list of transfers. `store` and `task_runner` must outlive it. */
struct transfers *transfers_create(const struct data_store *store, struct task_runner *task_runner);
/* Cancels all transfers, waits for their threads, and refuses new transfers. NULL is allowed. */
void transfers_stop(struct transfers *transfers);
/* Stops all transfers, and frees the list. NULL is allowed. */
void transfers_destroy(struct transfers *transfers);

/* Starts a thread for the transfer that `order` describes, and sets `*begun`. Cancels a running transfer of
 * the same data in the same direction. */
int transfers_begin(struct transfers *transfers, const struct transfer_order *order, struct transfer **begun,
                    struct hive_error *error);
/* Returns the transfer with this id, or NULL. The call counts as a request of the client, and so postpones
 * the transfer's timeout. */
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

/* A part of an incoming archive. The first part contains at least the archive's label, and an empty part ends
 * the archive. */
struct transfer_part {
    struct hive_buffer data;
    uint64_t offset;
    /* Called on any thread, when there is room for the next part or the transfer has failed. */
    void (*taken)(struct transfer *transfer, void *context);
    void *context;
};

/* Hands the next part of an incoming archive to the transfer's thread. If it returns 0, the transfer owns the
 * part's data, and calls `taken` once. */
int transfer_offer(struct transfer *transfer, const struct transfer_part *part, struct hive_error *error);

#endif
