/* Few requests are under way at once, so that the writes of other clients never wait behind many pieces. */
#include "project/transfer.h"

#include "hive/memory.h"
#include "project/pieces.h"

enum { SLOTS = 4, WAIT_MS = 100 };

struct progress {
    const struct transfer *transfer;
    enum hive_exit result;
    struct hive_error *error;
};

struct slot {
    struct progress *progress;
    struct hive_pending_call *call; /* NULL if the slot is free */
    size_t number;
};

static void on_answer(enum hive_exit result, struct hive_answer *answer, const struct hive_error *error,
                      void *context)
{
    struct slot *slot = context;
    struct progress *progress = slot->progress;
    const struct transfer *transfer = progress->transfer;
    struct hive_error failure = *error;
    if (!result && transfer->take(transfer->context, slot->number, pieces_view(&answer->body), &failure))
        result = HIVE_EXIT_FAILED;
    if (!result) {
        transfer->is_wanted[slot->number] = false;
        hive_target_prefer(transfer->target, answer->from);
    } else if (!progress->result) {
        progress->result = result;
        *progress->error = failure;
    }
    hive_call_finish(slot->call);
    slot->call = NULL;
}

static void begin(struct progress *progress, struct slot *slot, size_t number)
{
    const struct transfer *transfer = progress->transfer;
    struct hive_buffer body = {0};
    char *path = hive_format("/projects/%s/pieces/%zu%s", transfer->id, number, transfer->query);
    struct hive_call call = {.method = "GET",
                             .path = path,
                             .timeout_ms = transfer->timeout_ms,
                             .attempt_ms = TRANSFER_ATTEMPT_MS,
                             .is_idempotent = true};
    if (transfer->provide) {
        transfer->provide(transfer->context, number, &body);
        call.method = "PUT";
        call.content_type = "application/octet-stream";
        call.body = body.data;
        call.body_bytes = body.size;
    }
    *slot = (struct slot){.progress = progress, .number = number};
    slot->call = hive_call_start(transfer->client, transfer->target, &call, on_answer, slot);
    hive_buffer_finish(&body);
    free(path);
}

enum hive_exit transfer_run(const struct transfer *transfer, struct hive_error *error)
{
    struct progress progress = {.transfer = transfer, .error = error};
    struct slot slots[SLOTS] = {{0}};
    for (size_t next = 0; !progress.result;) {
        bool is_busy = false;
        for (struct slot *slot = slots; slot < slots + SLOTS; slot++) {
            for (; !slot->call && next < transfer->count; next++)
                if (transfer->is_wanted[next])
                    begin(&progress, slot, next);
            is_busy |= slot->call != NULL;
        }
        if (!is_busy)
            break;
        hive_http_client_wait(transfer->client, NULL, 0, WAIT_MS);
        if (transfer->is_stopping && *transfer->is_stopping) {
            hive_error_set(error, 0, "interrupted");
            progress.result = HIVE_EXIT_UNAVAILABLE;
        }
    }
    for (size_t i = 0; i < SLOTS; i++)
        hive_call_finish(slots[i].call);
    return progress.result;
}
