/* /transfers and /copies: a drone sends and receives lasting directories for `hive data`. */
#include "drone/transfers.h"

#include <errno.h>
#include <unistd.h>

#include "api/answer.h"
#include "api/drone_tasks.h"
#include "api/routes.h"
#include "base/json.h"
#include "base/parse.h"
#include "drone/copies.h"
#include "drone/drone.h"
#include "hive/memory.h"
#include "supervisor/terms.h"

#define PIPE_POLL_MS 2 /* the interval of checks for more output if tar is slower than the client */

/* Returns the set of this drone's transfers. Answers with an error and returns NULL if the node keeps no
 * data, or the request lacks the pass that it needs. */
static struct transfers *find_all(struct hive_request *request, const struct node *node)
{
    struct transfers *transfers = node->drone ? drone_transfers(node->drone) : NULL;
    if (!transfers)
        hive_request_reply_problem(request, 400, "wrong-mode",
                                   "only a drone that runs programs (--allow) keeps the data of services");
    return transfers && drone_tasks_check_pass(request, node) ? transfers : NULL;
}

/* Returns the transfer that the request's path names. Otherwise answers with an error and returns NULL. */
static struct transfer *find(struct hive_request *request, const struct node *node)
{
    struct transfers *transfers = find_all(request, node);
    struct transfer *transfer =
        transfers ? transfers_find(transfers, hive_request_segment(request, 0, NULL)) : NULL;
    if (transfers && !transfer)
        hive_request_reply_problem(request, 404, "not-found",
                                   "no such transfer: the drone may have been restarted");
    return transfer;
}

static void reply_status(struct transfer *transfer, void *request)
{
    struct transfer_status status;
    struct hive_buffer json = {0};
    transfer_describe(transfer, &status);
    json_append_struct(&json, transfer_status_fields, &status);
    hive_request_reply_json(request, 200, &json);
}

static void reply_conflict(struct hive_request *request, const struct hive_error *error)
{
    hive_request_reply_problem(request, 409, "conflict", "%s", error->message);
}

static bool check_directory(struct hive_request *request, const char *directory)
{
    bool is_valid = task_terms_is_data_name(directory);
    if (!is_valid)
        hive_request_reply_problem(request, 400, "bad-request",
                                   "the directory must be a name such as redis.1-12");
    return is_valid;
}

void handle_begin_transfer(struct hive_request *request, void *context)
{
    struct transfers *transfers = find_all(request, context);
    struct transfer_order order = {0};
    struct transfer *transfer = NULL;
    struct hive_error error;
    size_t bytes;
    if (!transfers)
        return;
    const char *body = hive_request_body(request, &bytes);
    if (hive_json_read_body(body, bytes, transfer_order_fields, &order, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        return;
    }
    if (!check_directory(request, order.directory))
        return;
    if (transfers_begin(transfers, &order, &transfer, &error))
        reply_conflict(request, &error);
    else
        reply_status(transfer, request);
}

void handle_get_transfer(struct hive_request *request, void *context)
{
    struct transfer *transfer = find(request, context);
    if (transfer)
        reply_status(transfer, request);
}

void handle_cancel_transfer(struct hive_request *request, void *context)
{
    struct transfer *transfer = find(request, context);
    if (!transfer)
        return;
    transfer_cancel(transfer);
    reply_status(transfer, request);
}

void handle_delete_copy(struct hive_request *request, void *context)
{
    const char *directory = hive_request_segment(request, 0, NULL);
    struct transfers *transfers = find_all(request, context);
    struct hive_error error;
    if (!transfers || !check_directory(request, directory))
        return;
    const struct node *node = context;
    const char *expected = hive_request_query(request, "generation");
    int64_t generation = 0;
    if (expected && hive_parse_int(expected, 0, INT64_MAX, &generation))
        hive_request_reply_problem(request, 400, "bad-request", "generation must be a whole number");
    else if (expected && copies_check(drone_copies(node->drone), directory, (uint64_t)generation))
        hive_request_reply_problem(request, 409, "conflict", "%s was used or adopted since it was listed",
                                   directory);
    else if (transfers_delete_copy(transfers, directory, &error))
        reply_conflict(request, &error);
    else
        answer_json(request, 200, "{\"result\":\"OK\"}");
}

/* ---- archives ---- */

struct download {
    int archive;
    struct hive_stream *stream;
};

static ssize_t read_archive(void *context, void *data, size_t bytes)
{
    const struct download *download = context;
    ssize_t count = read(download->archive, data, bytes);
    if (count < 0)
        return errno == EAGAIN ? HIVE_STREAM_WAIT : HIVE_STREAM_BROKEN;
    return count ? count : HIVE_STREAM_END;
}

static void close_archive(void *context)
{
    struct download *download = context;
    close(download->archive);
    free(download);
}

void handle_get_archive(struct hive_request *request, void *context)
{
    struct transfer *transfer = find(request, context);
    struct hive_error error;
    if (!transfer)
        return;
    int archive = transfer_take_archive(transfer, &error);
    if (archive < 0) {
        reply_conflict(request, &error);
        return;
    }
    struct download *download = hive_calloc(1, sizeof *download);
    download->archive = archive;
    const struct hive_stream_source source = {read_archive, close_archive, download, HIVE_STREAM_OPEN_ENDED,
                                              PIPE_POLL_MS};
    hive_request_reply_stream(request, 200, "application/octet-stream", &source, &download->stream);
}

/* Reads a part of an archive and its offset from the request, and decrypts the part if the request is signed.
 * Returns 0, or a negative errno and a message. */
static int read_part(const struct hive_request *request, struct transfer_part *part, struct hive_error *error)
{
    size_t bytes;
    int64_t offset = 0;
    const char *body = hive_request_body(request, &bytes), *from = hive_request_query(request, "from");
    if (from && hive_parse_int(from, 0, INT64_MAX, &offset))
        return hive_error_set(error, -EINVAL, "from must be a number from 0 on");
    part->offset = (uint64_t)offset;
    if (!hive_request_signature(request)) {
        hive_buffer_append(&part->data, body, bytes);
        return 0;
    }
    struct hive_cipher *cipher =
        transfer_cipher_create(hive_request_key(request), hive_request_target(request));
    hive_buffer_reserve(&part->data, bytes);
    bool is_whole =
        hive_cipher_decrypt(cipher, body, bytes, &part->data) == 0 && hive_cipher_has_ended(cipher);
    hive_cipher_destroy(cipher);
    return is_whole ? 0 : hive_error_set(error, -EBADMSG, "the part of a signed request must be encrypted");
}

void handle_put_archive(struct hive_request *request, void *context)
{
    struct transfer *transfer = find(request, context);
    struct transfer_part part = {.taken = reply_status, .context = request};
    struct hive_error error;
    if (!transfer)
        return;
    if (read_part(request, &part, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else if (transfer_offer(transfer, &part, &error))
        reply_conflict(request, &error);
    else
        return;
    hive_buffer_finish(&part.data);
}
