/* The list of a drone's transfers, and their threads. */
#include "drone/transfers.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/file.h"
#include "drone/transfer.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "tarball/tar.h"

/* Ended transfers keep their places for the result, until new ones need them. */
#define PLACES  16
#define LOOK_MS 10
/* Each attempt at a clone reads all files, so the next attempt waits for this many times the duration of the
 * last. */
#define RETRY_FACTOR 10
#define RETRY_MS     3000

struct place {
    struct transfers *all;
    struct transfer transfer;
    pthread_t thread;
    bool is_used;
    atomic_bool is_running, is_replaced;
    /* The monotonic time from which a failed clone may be tried again. It is set when the transfer ends. */
    int64_t retry_ms;
};

struct transfers {
    const struct data_store *store;
    struct task_runner *task_runner;
    bool is_stopping;
    struct place places[PLACES];
};

struct transfers *transfers_create(const struct data_store *store, struct task_runner *task_runner)
{
    struct transfers *transfers = hive_calloc(1, sizeof *transfers);
    transfers->store = store;
    transfers->task_runner = task_runner;
    return transfers;
}

/* Cancels the transfer in `place`, waits for its thread, and makes the place free. */
static void vacate(struct place *place)
{
    if (!place->is_used)
        return;
    transfer_cancel(&place->transfer);
    pthread_join(place->thread, NULL);
    transfer_finish(&place->transfer);
    place->is_used = false;
}

void transfers_stop(struct transfers *transfers)
{
    if (!transfers)
        return;
    transfers->is_stopping = true;
    for (size_t i = 0; i < PLACES; i++)
        vacate(&transfers->places[i]);
}

void transfers_destroy(struct transfers *transfers)
{
    transfers_stop(transfers);
    free(transfers);
}

/* Waits until the transfers that newer ones have replaced have ended. Their files may occupy the room that
 * the transfer in `place` needs. */
static void await_replaced(const struct place *place)
{
    for (const struct place *other = place->all->places; other < place->all->places + PLACES; other++)
        while (other->is_running && other->is_replaced && !place->transfer.progress.is_cancelled)
            poll(NULL, 0, LOOK_MS);
}

static void *run(void *argument)
{
    struct place *place = argument;
    struct transfer *transfer = &place->transfer;
    const struct transfer_order *order = &transfer->order;
    struct hive_error error = {0};
    int64_t begin_ms = hive_clock_monotonic_ms();
    await_replaced(place);
    int result = tar_check(&error);
    if (!result)
        result = order->is_incoming ? transfer_receive(transfer, order->directory, &error)
                                    : transfer_send(transfer, &error);
    if (result && transfer->progress.is_cancelled)
        hive_error_set(&error, result, "%s",
                       place->is_replaced ? "another command has begun to copy the same data"
                                          : "the transfer was cancelled");
    /* With such a transfer, a client has only tested whether this drone can receive data. */
    bool was_trial = order->is_incoming && !*order->name && transfer->progress.is_cancelled;
    if (order->compared_generation)
        hive_log_info("data compared", LOG_S("name", order->clone),
                      LOG_S("result", result ? error.message : "unchanged"));
    else if (result && !was_trial)
        hive_log_warning("data was not transferred", LOG_S("name", order->directory),
                         LOG_S("reason", error.message));
    else if (!result)
        hive_log_info(order->is_incoming ? "data received" : "data sent", LOG_S("name", order->directory));
    transfer_end(transfer, result ? error.message : NULL);
    int64_t end_ms = hive_clock_monotonic_ms();
    place->retry_ms = end_ms + RETRY_MS + RETRY_FACTOR * (end_ms - begin_ms);
    place->is_running = false;
    return NULL;
}

static void replace_earlier(struct transfers *transfers, const struct transfer_order *order)
{
    for (struct place *place = transfers->places; place < transfers->places + PLACES; place++) {
        const struct transfer_order *other = &place->transfer.order;
        if (place->is_running && other->is_incoming == order->is_incoming &&
            strcmp(other->name, order->name) == 0) {
            place->is_replaced = true;
            transfer_cancel(&place->transfer);
        }
    }
}

static struct place *find_place(struct transfers *transfers)
{
    struct place *oldest = NULL;
    for (struct place *place = transfers->places; place < transfers->places + PLACES; place++)
        if (!place->is_running && (!oldest || place->transfer.requested_ms < oldest->transfer.requested_ms))
            oldest = place;
    return oldest;
}

int transfers_begin(struct transfers *transfers, const struct transfer_order *order, struct transfer **begun,
                    struct hive_error *error)
{
    struct place *place = find_place(transfers);
    if (!transfers->store->directory)
        return hive_error_set(error, -EIO, "this drone cannot open the data of its services: see its log");
    if (transfers->is_stopping)
        return hive_error_set(error, -ESHUTDOWN, "this drone is stopping");
    if (!place)
        return hive_error_set(error, -EBUSY, "this drone has %d transfers already: try again later", PLACES);
    if (*order->name)
        replace_earlier(transfers, order);
    vacate(place);
    place->all = transfers;
    place->transfer =
        (struct transfer){.order = *order, .store = transfers->store, .task_runner = transfers->task_runner};
    place->is_replaced = false;
    place->is_running = true;
    int result = transfer_init(&place->transfer, error);
    if (!result && pthread_create(&place->thread, NULL, run, place))
        result = hive_error_set(error, -EAGAIN, "this drone cannot start a thread: try again later");
    if (result) {
        transfer_finish(&place->transfer);
        place->is_running = false;
        return result;
    }
    place->is_used = true;
    *begun = &place->transfer;
    return 0;
}

struct transfer *transfers_find(struct transfers *transfers, const char *id)
{
    for (struct place *place = transfers->places; place < transfers->places + PLACES; place++) {
        if (place->is_used && strcmp(place->transfer.status.id, id) == 0) {
            place->transfer.requested_ms = hive_clock_monotonic_ms();
            return &place->transfer;
        }
    }
    return NULL;
}

int transfers_clone(struct transfers *transfers, const struct data_mark *mark, struct hive_error *error)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct transfer_order order = {.compared_generation = mark->is_comparison ? mark->copy.generation : 0};
    snprintf(order.directory, sizeof order.directory, "%s", mark->seen.directory);
    snprintf(order.clone, sizeof order.clone, "%s", mark->copy.directory);
    for (struct place *place = transfers->places; place < transfers->places + PLACES; place++) {
        struct transfer *transfer = &place->transfer;
        if (!place->is_used || strcmp(transfer->order.clone, order.clone) != 0 ||
            transfer->order.compared_generation != order.compared_generation)
            continue;
        transfer->requested_ms = now_ms;
        if (place->is_running)
            return -EBUSY;
        bool has_failed = transfer->status.state == TRANSFER_FAILED;
        if (has_failed && now_ms < place->retry_ms)
            return hive_error_set(error, -EIO, "%s", transfer->status.detail);
        vacate(place);
        if (mark->is_comparison && !has_failed)
            return 0;
    }
    bool exists = file_exists_in(transfers->store->directory, order.clone);
    if (exists && !mark->is_comparison)
        return 0;
    return transfers_begin(transfers, &order, &(struct transfer *){0}, error) == -EIO ? -EIO : -EBUSY;
}

int transfers_delete_copy(struct transfers *transfers, const char *directory, struct hive_error *error)
{
    if (task_runner_uses_data(transfers->task_runner, directory))
        return hive_error_set(error, -EBUSY, "a program uses %s", directory);
    return data_store_delete(transfers->store, directory, error);
}
