/* Passes the status, the archive and its parts between the server's thread and the thread of a transfer. */
#include "drone/transfer.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/random.h"

#define ID_DIGITS         16
#define SOURCE_PART_BYTES (64 * 1024)

int transfer_init(struct transfer *transfer, struct hive_error *error)
{
    pthread_mutex_init(&transfer->lock, NULL);
    hive_random_hex(transfer->status.id, ID_DIGITS);
    transfer->requested_ms = hive_clock_monotonic_ms();
    transfer->archive = -1;
    transfer->cancel = eventfd(0, EFD_CLOEXEC);
    transfer->wake = eventfd(0, EFD_CLOEXEC);
    if (transfer->cancel < 0 || transfer->wake < 0)
        return hive_error_set(error, -errno, "cannot begin a transfer: %s", strerror(errno));
    return 0;
}

void transfer_finish(struct transfer *transfer)
{
    if (transfer->cancel >= 0)
        close(transfer->cancel);
    if (transfer->wake >= 0)
        close(transfer->wake);
    pthread_mutex_destroy(&transfer->lock);
}

/* ---- the server's thread ---- */

void transfer_describe(struct transfer *transfer, struct transfer_status *status)
{
    pthread_mutex_lock(&transfer->lock);
    *status = transfer->status;
    pthread_mutex_unlock(&transfer->lock);
    status->checked_bytes = (int64_t)transfer->progress.bytes;
}

void transfer_cancel(struct transfer *transfer)
{
    transfer->progress.is_cancelled = true;
    eventfd_write(transfer->cancel, 1);
}

int transfer_take_archive(struct transfer *transfer, struct hive_error *error)
{
    pthread_mutex_lock(&transfer->lock);
    int archive = transfer->archive;
    transfer->archive = -1;
    pthread_mutex_unlock(&transfer->lock);
    if (archive < 0)
        return hive_error_set(error, -EBUSY, "an outgoing archive can be read once, in the state copying");
    eventfd_write(transfer->wake, 1);
    return archive;
}

int transfer_offer(struct transfer *transfer, const struct transfer_part *part, struct hive_error *error)
{
    int result = 0;
    pthread_mutex_lock(&transfer->lock);
    if (transfer->status.state == TRANSFER_FAILED) {
        result = hive_error_set(error, -EIO, "%s", transfer->status.detail);
    } else if (!transfer->order.is_incoming || transfer->status.state > TRANSFER_COPYING ||
               transfer->part.taken) {
        result = hive_error_set(error, -EBUSY, "this transfer takes no part now");
    } else if (part->offset != transfer->offset) {
        result = hive_error_set(error, -ESPIPE, "the next part begins at %" PRIu64, transfer->offset);
    } else {
        transfer->part = *part;
        transfer->offset += part->data.size;
        eventfd_write(transfer->wake, 1);
    }
    pthread_mutex_unlock(&transfer->lock);
    return result;
}

/* ---- the transfer's own thread ---- */

void transfer_enter(struct transfer *transfer, enum transfer_state state)
{
    pthread_mutex_lock(&transfer->lock);
    transfer->status.state = state;
    pthread_mutex_unlock(&transfer->lock);
}

void transfer_announce(struct transfer *transfer, const struct inventory *inventory)
{
    pthread_mutex_lock(&transfer->lock);
    transfer->status.total_bytes = (int64_t)inventory->bytes;
    transfer->status.has_checksum = true;
    pthread_mutex_unlock(&transfer->lock);
}

static struct hive_buffer take_part(struct transfer *transfer)
{
    pthread_mutex_lock(&transfer->lock);
    const struct transfer_part part = transfer->part;
    transfer->part = (struct transfer_part){0};
    pthread_mutex_unlock(&transfer->lock);
    if (part.taken)
        part.taken(transfer, part.context);
    return part.data;
}

void transfer_end(struct transfer *transfer, const char *failure)
{
    pthread_mutex_lock(&transfer->lock);
    transfer->status.state = failure ? TRANSFER_FAILED : TRANSFER_DONE;
    snprintf(transfer->status.detail, sizeof transfer->status.detail, "%s", failure ? failure : "");
    pthread_mutex_unlock(&transfer->lock);
    struct hive_buffer unused = take_part(transfer);
    hive_buffer_finish(&unused);
}

/* Waits until the descriptor `input` is readable. Returns 0, -ECANCELED if the transfer is cancelled, or
 * -ETIMEDOUT if the client has sent no request for TRANSFER_IDLE_MS. */
static int await_input(struct transfer *transfer, int input, struct hive_error *error)
{
    struct pollfd events[] = {{.fd = input, .events = POLLIN}, {.fd = transfer->cancel, .events = POLLIN}};
    for (int64_t left_ms = 1; left_ms > 0;) {
        poll(events, 2, (int)left_ms);
        if (transfer->progress.is_cancelled)
            return -ECANCELED;
        if (events[0].revents)
            return 0;
        left_ms = transfer->requested_ms + TRANSFER_IDLE_MS - hive_clock_monotonic_ms();
    }
    return hive_error_set(error, -ETIMEDOUT, "the client has sent nothing for %d s", TRANSFER_IDLE_MS / 1000);
}

static int await_client(struct transfer *transfer, struct hive_error *error)
{
    int result = await_input(transfer, transfer->wake, error);
    return result ? result : eventfd_read(transfer->wake, &(eventfd_t){0});
}

static int read_source(struct transfer *transfer, struct hive_buffer *data, struct hive_error *error)
{
    char part[SOURCE_PART_BYTES];
    int result = await_input(transfer, transfer->source, error);
    if (result)
        return result;
    ssize_t bytes = read(transfer->source, part, sizeof part);
    if (bytes < 0)
        return hive_error_set(error, -errno, "cannot read from tar: %s", strerror(errno));
    hive_buffer_append(data, part, (size_t)bytes);
    return 0;
}

int transfer_hand_over(struct transfer *transfer, int archive, struct hive_error *error)
{
    pthread_mutex_lock(&transfer->lock);
    transfer->archive = archive;
    transfer->status.state = TRANSFER_COPYING;
    pthread_mutex_unlock(&transfer->lock);
    int result = await_client(transfer, error), unused = transfer_take_archive(transfer, NULL);
    if (unused >= 0)
        close(unused);
    return result;
}

int transfer_next_part(struct transfer *transfer, struct hive_buffer *data, struct hive_error *error)
{
    hive_buffer_finish(data);
    if (*transfer->order.clone)
        return read_source(transfer, data, error);
    int result = await_client(transfer, error);
    if (!result)
        *data = take_part(transfer);
    return result;
}
