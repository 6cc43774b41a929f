/* GET /snapshot: a backup of the whole replicated state, in the format of the queens' snapshots. It contains
 * every write that was acknowledged before the request: the leader first confirms that it is still leader.
 * Another queen requests the leader's index, and waits until it has applied that entry. So a backup never
 * passes through two queens. With ?consistency=stale, any queen sends its current state. */
#include <inttypes.h>

#include "api/answer.h"
#include "api/catch_up.h"
#include "api/routes.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "store/store.h"

/* Timeout for the leader's answer with its index. */
#define CONFIRM_MS 2000

/* A file that is being sent to a client. */
struct download {
    struct store_snapshot_reader *reader;
    uint64_t at;
    /* Never woken, because the file always has data. */
    struct hive_stream *stream;
};

/* The file was written or read a moment ago, so this only copies from the page cache. */
static ssize_t read_file(void *context, void *data, size_t bytes)
{
    struct download *download = context;
    struct hive_error error = {{0}};
    ssize_t count = store_snapshot_read_file(download->reader, download->at, data, bytes, &error);
    if (count > 0) {
        download->at += (uint64_t)count;
        return count;
    }
    hive_log_warning("the snapshot cannot be read completely", LOG_S("reason", error.message));
    return HIVE_STREAM_BROKEN;
}

static void close_file(void *context)
{
    struct download *download = context;
    store_snapshot_close(download->reader);
    free(download);
}

static void send_file(struct hive_request *request, struct store_snapshot_reader *reader)
{
    struct download *download = hive_calloc(1, sizeof *download);
    download->reader = reader;
    struct hive_stream_source source = {.read = read_file,
                                        .closed = close_file,
                                        .context = download,
                                        .bytes = store_snapshot_file_bytes(reader)};
    uint64_t index = store_snapshot_meta(reader)->index;
    char *name = hive_format("attachment; filename=\"hive-%" PRIu64 ".snapshot\"", index);
    hive_request_set_header(request, "Content-Disposition", name);
    hive_request_set_header(request, "Cache-Control", "no-store");
    free(name);
    hive_request_reply_stream(request, 200, "application/octet-stream", &source, &download->stream);
}

static void on_snapshot(enum queen_outcome outcome, struct store_snapshot_reader *reader, const char *message,
                        void *context)
{
    struct hive_request *request = context;
    struct queen_answer answer = {.outcome = outcome};
    if (reader)
        send_file(request, reader);
    else if (outcome == QUEEN_BUSY || outcome == QUEEN_STOPPING)
        answer_unless_done(request, &answer);
    else
        hive_request_reply_problem(request, 500, "no-snapshot", "cannot make a snapshot: %s",
                                   message && *message ? message : "see this queen's log");
}

/* Everything that was acknowledged before the request is applied here now, so a snapshot from now on contains
 * it. HEAD returns only the index, and needs no snapshot. */
static void make_backup(struct hive_request *request, uint64_t applied)
{
    const struct node *node = hive_request_context(request);
    if (strcmp(hive_request_method(request), "HEAD") != 0) {
        queen_snapshot(node->queen, on_snapshot, request);
        return;
    }
    answer_set_etag(request, applied);
    hive_request_reply(request, 200, "application/octet-stream", NULL, 0);
}

static void on_caught_up(struct hive_request *request, const struct catch_up_result *result)
{
    if (result->outcome == CATCH_UP_DONE) {
        make_backup(request, result->applied);
    } else if (result->outcome == CATCH_UP_OLD_LEADER) {
        redirect_to_leader(request);
    } else if (result->outcome == CATCH_UP_NO_INDEX) {
        answer_unless_done(request, &(struct queen_answer){.outcome = QUEEN_UNCONFIRMED});
    } else {
        answer_unavailable(request, "no-quorum",
                           "this queen is behind the leader and has not caught up in time: try again, "
                           "or use another queen");
    }
}

static const struct catch_up_query index_query = {
    .method = "HEAD", .target = "/snapshot?forward=0", .timeout_ms = CONFIRM_MS, .done = on_caught_up};

static void on_read(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    bool may_forward = true;
    if (!answer_flag(request, "forward", &may_forward))
        return;
    if (answer->outcome == QUEEN_NOT_LEADER && answer->leader && may_forward)
        catch_up(request, answer->leader, &index_query);
    else if (!answer_unless_done(request, answer))
        make_backup(request, answer->index);
}

void handle_get_snapshot(struct hive_request *request, void *context)
{
    struct node *node = context;
    bool stale;
    if (!answer_if_drone(request, node) && answer_reads_stale(request, &stale))
        queen_read(node->queen, stale, on_read, request);
}
