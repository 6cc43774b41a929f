/* One transfer of a lasting directory (transfers.h), as its own thread sees it. Functions with an int result
 * return 0, or a negative errno and a message. */
#ifndef DRONE_TRANSFER_H
#define DRONE_TRANSFER_H

#include <pthread.h>

#include "drone/transfers.h"
#include "tarball/inventory.h"

struct transfer {
    struct transfer_order order;
    const struct data_store *store;
    struct task_runner *task_runner;
    struct inventory_progress progress;
    /* Event descriptors. `cancel` is readable once the transfer is cancelled, and `wake` after a change of
     * `archive` or `part`. */
    int cancel, wake;
    _Atomic int64_t requested_ms; /* the monotonic time of the client's last request */
    /* For a clone, the pipe from which the parts of the archive are read. */
    int source;

    pthread_mutex_t lock; /* guards the members below */
    struct transfer_status status;
    /* For an outgoing transfer, the pipe with the archive until the client takes it; otherwise -1. */
    int archive;
    /* For an incoming transfer, the part that waits for the thread (if its `taken` is set), and the offset of
     * the next part. */
    struct transfer_part part;
    uint64_t offset;
};

/* Gives the transfer an id, a lock and its event descriptors. The caller must call transfer_finish, also
 * after a failure. */
int transfer_init(struct transfer *transfer, struct hive_error *error);
void transfer_finish(struct transfer *transfer);

/* Sets the state that the transfer's status reports. */
void transfer_enter(struct transfer *transfer, enum transfer_state state);
/* Records in the transfer's status the total size of the data, and that the data has a checksum. */
void transfer_announce(struct transfer *transfer, const struct inventory *inventory);
/* Marks the transfer as failed with the message `failure`, or as done if that is NULL. Discards a part that
 * still waits. */
void transfer_end(struct transfer *transfer, const char *failure);

/* Offers the pipe `archive` to the client, and waits until the client has taken it. Takes ownership of the
 * descriptor. */
int transfer_hand_over(struct transfer *transfer, int archive, struct hive_error *error);
/* Waits for the next part of the archive, from the client or from the source of a clone, and replaces `data`
 * with it. An empty part is the end. */
int transfer_next_part(struct transfer *transfer, struct hive_buffer *data, struct hive_error *error);

/* Runs an outgoing transfer: packs the order's directory for the client or into a clone, or compares it with
 * its clone. Fails if a program uses the directory. */
int transfer_send(struct transfer *transfer, struct hive_error *error);
/* Receives an archive, and unpacks it as the lasting directory `directory`. The directory gets its name only
 * after it is verified and synced. */
int transfer_receive(struct transfer *transfer, const char *directory, struct hive_error *error);

#endif
