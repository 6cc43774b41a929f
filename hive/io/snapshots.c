/* Each job has a function for the thread pool and one for the loop afterwards. */
#include "io/snapshots.h"

#include <errno.h>
#include <sys/queue.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"

/* Maximum size of queued pieces: enough to keep the disk busy, with little memory. */
#define DUMP_BYTES ((size_t)4 * 1024 * 1024)
/* Maximum number of queued pieces from leaders. A correct leader sends one at a time. */
#define PIECES 8
/* Size of the part of a received snapshot that one job loads. */
#define SLICE_BYTES ((size_t)1024 * 1024)
/* A peer's file stays open for this time after it was last read, even if a newer one replaces it on disk.
 * Otherwise the peer would have to start again. */
#define IDLE_MS 60000
/* A failure to receive a snapshot is reported for this time. A leader that still needs to send
 * one retries much earlier. */
#define FAILED_MS 60000

struct job {
    TAILQ_ENTRY(job) link;
    /* Called on a thread of the pool. */
    void (*run)(struct snapshots *snapshots, struct job *job);
    /* Called on the loop's thread afterwards. If the snapshots are closed before the job has run, only this
     * is called, with is_refused. May be NULL. */
    void (*finish)(struct snapshots *snapshots, struct job *job);
    bool is_refused;
    int code;
    struct hive_error error;

    /* Arguments and results of the different jobs. */
    uint64_t dump, offset;
    size_t size;
    raft_id peer;
    raft_index index;
    struct raft_snapshot *snapshot; /* owned, or NULL: most jobs have none, and it is large */
    struct hive_buffer data;
    struct snapshot_piece piece;
    struct snapshot_piece_reply reply;
    enum queen_outcome outcome;
    /* The piece completes the snapshot. It is answered when the snapshot is installed. */
    bool is_last;
    struct store_snapshot_reader *reader;
    struct fsm *fsm;
    snapshot_piece_done *piece_done;
    snapshot_part_done *part_done;
    snapshot_open_done *open_done;
    void *context;
};

/* A state machine that is being freed. */
struct garbage {
    uv_work_t work;
    struct snapshots *snapshots;
    struct fsm *fsm;
};

/* A snapshot file that a peer is reading. */
struct peer_file {
    /* 0: this slot is free. */
    raft_id peer;
    struct store_snapshot_reader *reader;
    int64_t used_ms;
    bool was_read_to_end;
};

/* The leader's request that is answered when the snapshot is loaded. */
struct waiting_leader {
    struct snapshot_piece last;
    snapshot_piece_done *done;
    void *context;
};

struct snapshots {
    uv_loop_t *loop;
    struct store *store;
    const struct snapshots_owner *owner;
    void *context;
    uv_work_t work;
    uv_timer_t idle;
    TAILQ_HEAD(, job) jobs;
    struct job *running;
    bool is_closing, is_timer_closed;
    unsigned garbage_count;

    /* The snapshot that this queen is writing. Used only on the loop's thread. */
    uint64_t dump;
    bool is_dump_awaited;
    size_t dump_bytes;
    size_t piece_count;
    char dump_failure[HIVE_ERROR_BYTES], receive_failure[HIVE_ERROR_BYTES];
    int64_t receive_failed_ms;
    struct waiting_leader waiting;

    /* All following fields belong to the running job. If there is none, they belong to the loop's thread. */
    /* Of this queen's snapshot. NULL: there is none, or it has failed. */
    struct store_snapshot_writer *writer;
    raft_index writer_index;
    struct {
        struct store_incoming *file;
        raft_id sender;
        raft_index index;
        raft_term term;
        uint64_t file_bytes, offset;
        /* The highest term of a leader that has sent a piece. */
        raft_term leader_term;
        /* While the complete file is being loaded; otherwise NULL. */
        struct store_snapshot_reader *reader;
        struct fsm_loader *loader;
        struct raft_snapshot snapshot;
    } incoming;
    struct peer_file peer_files[HIVE_QUEENS];
};

/* ---- jobs ---- */

static void run_job(uv_work_t *work)
{
    struct snapshots *snapshots = work->data;
    snapshots->running->run(snapshots, snapshots->running);
}

static void free_job(struct job *job)
{
    hive_buffer_finish(&job->data);
    free(job->snapshot);
    free(job);
}

static void start_next(struct snapshots *snapshots);

static void finish_job(uv_work_t *work, int status)
{
    struct snapshots *snapshots = work->data;
    struct job *job = snapshots->running;
    (void)status;
    snapshots->running = NULL;
    if (job->finish)
        job->finish(snapshots, job);
    free_job(job);
    start_next(snapshots);
}

static void start_next(struct snapshots *snapshots)
{
    struct job *job = TAILQ_FIRST(&snapshots->jobs);
    if (snapshots->running || snapshots->is_closing || !job)
        return;
    TAILQ_REMOVE(&snapshots->jobs, job, link);
    snapshots->running = job;
    if (uv_queue_work(snapshots->loop, &snapshots->work, run_job, finish_job))
        abort(); /* only without a function to call */
}

static struct job *new_job(void (*run)(struct snapshots *, struct job *),
                           void (*finish)(struct snapshots *, struct job *))
{
    struct job *job = hive_calloc(1, sizeof *job);
    job->run = run;
    job->finish = finish;
    return job;
}

static void add_job(struct snapshots *snapshots, struct job *job)
{
    if (snapshots->is_closing) {
        job->is_refused = true;
        if (job->finish)
            job->finish(snapshots, job);
        free_job(job);
        return;
    }
    TAILQ_INSERT_TAIL(&snapshots->jobs, job, link);
    start_next(snapshots);
}

/* ---- the own dump ---- */

static void run_begin(struct snapshots *snapshots, struct job *job)
{
    snapshots->writer_index = job->snapshot->index;
    job->code = store_snapshot_begin(snapshots->store, job->snapshot, &snapshots->writer, &job->error);
    if (job->code)
        snapshots->writer = NULL;
}

static void run_append(struct snapshots *snapshots, struct job *job)
{
    if (!snapshots->writer)
        return; /* an earlier job has failed */
    job->code = store_snapshot_append(snapshots->writer, job->data.data, job->data.size, &job->error);
    if (!job->code)
        return;
    store_snapshot_abort(snapshots->writer);
    snapshots->writer = NULL;
}

static void suspend_file(struct snapshots *snapshots);

static void run_commit(struct snapshots *snapshots, struct job *job)
{
    if (!snapshots->writer)
        return;
    job->code = store_snapshot_commit(snapshots->writer, &job->error);
    snapshots->writer = NULL;
    /* The queen may have caught up without a snapshot that it was receiving. */
    if (!job->code && snapshots->incoming.index <= snapshots->writer_index) {
        suspend_file(snapshots);
        store_incoming_remove(snapshots->store, snapshots->writer_index);
    }
}

static void run_give_up(struct snapshots *snapshots, struct job *job)
{
    (void)job;
    store_snapshot_abort(snapshots->writer);
    snapshots->writer = NULL;
}

static void report_dump(struct snapshots *snapshots, struct job *job)
{
    bool had_failed = snapshots->dump_failure[0] != '\0';
    if (job->dump != snapshots->dump || !snapshots->is_dump_awaited || job->is_refused)
        return;
    snapshots->is_dump_awaited = false;
    snapshots->dump_failure[0] = '\0';
    if (job->code)
        snprintf(snapshots->dump_failure, sizeof snapshots->dump_failure, "cannot write a snapshot: %.400s",
                 job->error.message);
    if (job->code && !had_failed)
        hive_log_error("cannot write a snapshot; the log grows until one is written",
                       LOG_S("error", job->error.message));
    else if (!job->code && had_failed)
        hive_log_info("snapshots can be written again");
    snapshots->owner->written(snapshots->context, job->code);
}

static void finish_part(struct snapshots *snapshots, struct job *job)
{
    snapshots->dump_bytes -= job->data.size;
    if (job->code)
        report_dump(snapshots, job);
}

void snapshots_begin(struct snapshots *snapshots, const struct raft_snapshot *snapshot)
{
    struct job *job = new_job(run_begin, finish_part);
    job->dump = ++snapshots->dump;
    job->snapshot = (struct raft_snapshot *)hive_memdup(snapshot, sizeof *snapshot);
    snapshots->is_dump_awaited = true;
    add_job(snapshots, job);
}

void snapshots_append(struct snapshots *snapshots, const void *data, size_t bytes)
{
    struct job *job = new_job(run_append, finish_part);
    job->dump = snapshots->dump;
    hive_buffer_append(&job->data, data, bytes);
    snapshots->dump_bytes += bytes;
    add_job(snapshots, job);
}

void snapshots_end(struct snapshots *snapshots)
{
    struct job *job = new_job(run_commit, report_dump);
    job->dump = snapshots->dump;
    add_job(snapshots, job);
}

void snapshots_give_up(struct snapshots *snapshots)
{
    snapshots->is_dump_awaited = false;
    add_job(snapshots, new_job(run_give_up, NULL));
}

bool snapshots_have_room(const struct snapshots *snapshots)
{
    return snapshots->dump_bytes < DUMP_BYTES;
}

/* ---- what is removed ---- */

static void run_drop(struct snapshots *snapshots, struct job *job)
{
    if (store_drop_before(snapshots->store, job->index, &job->error))
        hive_log_warning("cannot remove old segments of the log", LOG_S("error", job->error.message));
}

void snapshots_drop_log_before(struct snapshots *snapshots, raft_index first)
{
    struct job *job = new_job(run_drop, NULL);
    job->index = first;
    add_job(snapshots, job);
}

static void run_free(uv_work_t *work)
{
    struct garbage *garbage = work->data;
    fsm_destroy(garbage->fsm);
}

static void finish_free(uv_work_t *work, int status)
{
    struct garbage *garbage = work->data;
    (void)status;
    garbage->snapshots->garbage_count--;
    free(garbage);
}

void snapshots_free_machine(struct snapshots *snapshots, struct fsm *fsm)
{
    struct garbage *garbage = hive_calloc(1, sizeof *garbage);
    *garbage = (struct garbage){.snapshots = snapshots, .fsm = fsm};
    garbage->work.data = garbage;
    snapshots->garbage_count++;
    if (uv_queue_work(snapshots->loop, &garbage->work, run_free, finish_free))
        abort(); /* only without a function to call */
}

/* ---- from a leader ---- */

/* Pieces of any leader are accepted, because a snapshot contains only committed entries. The Raft core checks
 * the term when the snapshot is complete. */

static bool is_same(const struct snapshots *snapshots, const struct snapshot_piece *piece)
{
    return piece->last_included_index == snapshots->incoming.index &&
           piece->last_included_term == snapshots->incoming.term &&
           piece->file_bytes == snapshots->incoming.file_bytes;
}

static void suspend_file(struct snapshots *snapshots)
{
    store_incoming_suspend(snapshots->incoming.file);
    snapshots->incoming.file = NULL;
}

static int open_file(struct snapshots *snapshots, const struct snapshot_piece *piece,
                     struct hive_error *error)
{
    if (snapshots->incoming.file && is_same(snapshots, piece) && piece->from == snapshots->incoming.sender)
        return 0;
    suspend_file(snapshots);
    snapshots->incoming.sender = piece->from;
    snapshots->incoming.index = piece->last_included_index;
    snapshots->incoming.term = piece->last_included_term;
    snapshots->incoming.file_bytes = piece->file_bytes;
    int code = store_incoming_begin(snapshots->store, piece->from, piece->last_included_index,
                                    piece->last_included_term, piece->file_bytes, &snapshots->incoming.file,
                                    &snapshots->incoming.offset, error);
    if (code)
        snapshots->incoming.file = NULL;
    return code;
}

/* The file is complete: checks it, and prepares to load it. */
static int complete_file(struct snapshots *snapshots, struct hive_error *error)
{
    struct store_incoming *file = snapshots->incoming.file;
    snapshots->incoming.file = NULL;
    int code = store_incoming_commit(file, &snapshots->incoming.snapshot, error);
    if (!code)
        code = store_snapshot_open(snapshots->store, &snapshots->incoming.reader, error);
    if (code)
        return code;
    /* The newest snapshot may be a different one: this queen's own, or one from a leader whose term was over.
     * That is fine, because its content is committed, and the leader's log has all of it. */
    snapshots->incoming.snapshot = *store_snapshot_meta(snapshots->incoming.reader);
    snapshots->incoming.loader = fsm_load_begin(snapshots->incoming.snapshot.index);
    return 0;
}

static void run_take(struct snapshots *snapshots, struct job *job)
{
    const struct snapshot_piece *piece = &job->piece;
    job->reply.term = piece->term;
    job->outcome = QUEEN_DONE;
    if (snapshots->incoming.loader) {
        /* The leader repeats the last piece, because it has lost its connection. */
        job->outcome = is_same(snapshots, piece) ? QUEEN_DONE : QUEEN_BUSY;
        job->is_last = piece->offset + piece->bytes == piece->file_bytes;
        job->reply.next_offset = piece->file_bytes;
        return;
    }
    if (piece->term < snapshots->incoming.leader_term) {
        /* The sender is a former leader. If it were accepted, it and the new leader would each
         * delete what the other has sent. */
        job->reply.term = snapshots->incoming.leader_term;
        return;
    }
    snapshots->incoming.leader_term = piece->term;
    job->code = open_file(snapshots, piece, &job->error);
    if (!job->code && piece->offset == snapshots->incoming.offset && piece->bytes > 0) {
        job->code = store_incoming_append(snapshots->incoming.file, piece->data, piece->bytes, &job->error);
        snapshots->incoming.offset += piece->bytes;
    }
    job->reply.next_offset = snapshots->incoming.offset;
    if (job->code)
        suspend_file(snapshots);
    job->is_last = !job->code && snapshots->incoming.offset == piece->file_bytes;
    if (job->is_last)
        job->code = complete_file(snapshots, &job->error);
}

static void note_receive_failure(struct snapshots *snapshots, const struct hive_error *error)
{
    static const char what[] = "cannot install the leader's snapshot";
    bool had_failed = snapshots->receive_failure[0] != '\0';
    snapshots->receive_failure[0] = '\0';
    snapshots->receive_failed_ms = hive_clock_monotonic_ms();
    if (!error)
        return;
    snprintf(snapshots->receive_failure, sizeof snapshots->receive_failure, "%s: %.400s", what,
             error->message);
    if (!had_failed)
        hive_log_error(what, LOG_S("error", error->message));
}

static void answer_waiting(struct snapshots *snapshots, enum queen_outcome outcome)
{
    struct waiting_leader waiting = snapshots->waiting;
    snapshots->waiting = (struct waiting_leader){0};
    if (waiting.done)
        waiting.done(outcome, NULL, waiting.context);
}

static void load_more(struct snapshots *snapshots);

static void finish_take(struct snapshots *snapshots, struct job *job)
{
    snapshots->piece_count--;
    if (job->is_refused) {
        job->piece_done(QUEEN_STOPPING, NULL, job->context);
        return;
    }
    if (job->code) {
        note_receive_failure(snapshots, &job->error);
        job->piece_done(QUEEN_UNKNOWN, NULL, job->context);
        return;
    }
    if (job->outcome != QUEEN_DONE || !job->is_last) {
        job->piece_done(job->outcome, &job->reply, job->context);
        return;
    }
    /* The answer follows when the snapshot is installed. */
    bool is_loading = snapshots->waiting.done != NULL;
    answer_waiting(snapshots, QUEEN_UNKNOWN);
    snapshots->waiting =
        (struct waiting_leader){.last = job->piece, .done = job->piece_done, .context = job->context};
    snapshots->waiting.last.data = NULL;
    if (!is_loading)
        load_more(snapshots);
}

static void end_loading(struct snapshots *snapshots)
{
    store_snapshot_close(snapshots->incoming.reader);
    snapshots->incoming.reader = NULL;
    snapshots->incoming.loader = NULL;
}

/* Loads a slice. After the last one, job->size is 0, and job->fsm the state machine. */
static void run_load(struct snapshots *snapshots, struct job *job)
{
    ssize_t bytes = store_snapshot_read(
        snapshots->incoming.reader, hive_buffer_reserve(&job->data, SLICE_BYTES), SLICE_BYTES, &job->error);
    job->code = bytes < 0 ? (int)bytes : 0;
    job->size = bytes > 0 ? (size_t)bytes : 0;
    if (job->size > 0)
        job->code = fsm_load_feed(snapshots->incoming.loader, job->data.data, job->size, &job->error);
    if (job->code || job->size > 0)
        return;
    job->code = fsm_load_end(snapshots->incoming.loader, &job->fsm, &job->error);
    snapshots->incoming.loader = NULL; /* it is freed */
}

static void finish_load(struct snapshots *snapshots, struct job *job)
{
    if (job->is_refused)
        return; /* snapshots_close answers */
    if (!job->code && job->size > 0) {
        load_more(snapshots);
        return;
    }
    fsm_load_abort(snapshots->incoming.loader);
    end_loading(snapshots);
    note_receive_failure(snapshots, job->code ? &job->error : NULL);
    if (job->code) {
        answer_waiting(snapshots, QUEEN_UNKNOWN);
        return;
    }
    struct waiting_leader waiting = snapshots->waiting;
    snapshots->waiting = (struct waiting_leader){0};
    snapshots->dump_failure[0] = '\0'; /* without new entries, no further attempt would end it */
    hive_log_info("snapshot received", LOG_N("index", snapshots->incoming.snapshot.index),
                  LOG_N("bytes", snapshots->incoming.file_bytes));
    snapshots->owner->received(snapshots->context, &waiting.last, &snapshots->incoming.snapshot, job->fsm,
                               waiting.done, waiting.context);
}

static void load_more(struct snapshots *snapshots)
{
    add_job(snapshots, new_job(run_load, finish_load));
}

void snapshots_take_piece(struct snapshots *snapshots, const struct snapshot_piece *piece,
                          snapshot_piece_done *done, void *context)
{
    if (snapshots->piece_count >= PIECES) {
        done(QUEEN_BUSY, NULL, context);
        return;
    }
    struct job *job = new_job(run_take, finish_take);
    hive_buffer_append(&job->data, piece->data, piece->bytes);
    job->piece = *piece;
    job->piece.data = job->data.data;
    job->piece_done = done;
    job->context = context;
    snapshots->piece_count++;
    add_job(snapshots, job);
}

/* ---- to other queens, and backups ---- */

static void close_peer_file(struct peer_file *file)
{
    store_snapshot_close(file->reader);
    *file = (struct peer_file){0};
}

/* Returns the peer's slot, or a free one, or the least recently used one. */
static struct peer_file *find_peer_file(struct snapshots *snapshots, raft_id peer)
{
    struct peer_file *best = &snapshots->peer_files[0];
    for (size_t i = 0; i < HIVE_QUEENS; i++) {
        struct peer_file *file = &snapshots->peer_files[i];
        if (file->peer == peer)
            return file;
        if (file->used_ms < best->used_ms)
            best = file;
    }
    close_peer_file(best);
    return best;
}

static void run_read(struct snapshots *snapshots, struct job *job)
{
    struct peer_file *file = find_peer_file(snapshots, job->peer);
    /* If the peer begins again after the last piece, it may have found damage: opening checks the file. */
    bool is_repeated = file->was_read_to_end && job->offset == 0 && job->size == 0;
    if (file->reader && (is_repeated || store_snapshot_meta(file->reader)->index < job->index))
        close_peer_file(file);
    file->peer = job->peer;
    file->used_ms = hive_clock_monotonic_ms();
    if (!file->reader)
        job->code = store_snapshot_open_checked(snapshots->store, &file->reader, &job->error);
    if (!job->code && job->size > 0) {
        ssize_t count = store_snapshot_read_file(
            file->reader, job->offset, hive_buffer_reserve(&job->data, job->size), job->size, &job->error);
        job->code = count < 0 ? (int)count : 0;
        job->data.size = count > 0 ? (size_t)count : 0;
        if (count < 0)
            store_snapshot_reject(snapshots->store, file->reader);
    }
    if (job->code) {
        close_peer_file(file);
        return;
    }
    job->snapshot =
        (struct raft_snapshot *)hive_memdup(store_snapshot_meta(file->reader), sizeof *job->snapshot);
    job->size = store_snapshot_file_bytes(file->reader);
    file->was_read_to_end |= job->offset + job->data.size == job->size;
}

/* The newest snapshot replaces the log before it, and the next regular one may be hours away. So
 * another one is taken now. */
static void report_lost(struct snapshots *snapshots, const char *what, const struct hive_error *error)
{
    hive_log_warning(what, LOG_S("error", error->message), LOG_S("advice", "a new snapshot is being taken"));
    snapshots->owner->lost(snapshots->context);
}

static void run_close_idle(struct snapshots *snapshots, struct job *job)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    (void)job;
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        if (snapshots->peer_files[i].reader && now_ms - snapshots->peer_files[i].used_ms >= IDLE_MS)
            close_peer_file(&snapshots->peer_files[i]);
}

static void close_idle(uv_timer_t *timer);

/* Sets the timer for the file that was used least recently. */
static void await_idle(struct snapshots *snapshots, struct job *job)
{
    int64_t used_ms = INT64_MAX;
    if (job->is_refused || snapshots->is_closing)
        return;
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        if (snapshots->peer_files[i].reader && snapshots->peer_files[i].used_ms < used_ms)
            used_ms = snapshots->peer_files[i].used_ms;
    if (used_ms == INT64_MAX)
        return;
    int64_t left_ms = IDLE_MS - (hive_clock_monotonic_ms() - used_ms);
    uv_timer_start(&snapshots->idle, close_idle, left_ms > 0 ? (uint64_t)left_ms + 1 : 0, 0);
}

static void close_idle(uv_timer_t *timer)
{
    add_job(timer->data, new_job(run_close_idle, await_idle));
}

static void finish_read(struct snapshots *snapshots, struct job *job)
{
    struct snapshot_part part = {0};
    if (!job->is_refused && job->code) {
        report_lost(snapshots, "cannot send a snapshot", &job->error);
    } else if (!job->is_refused) {
        part = (struct snapshot_part){.snapshot = job->snapshot,
                                      .file_bytes = job->size,
                                      .data = job->data.data,
                                      .bytes = job->data.size};
        await_idle(snapshots, job);
    }
    job->part_done(&part, job->context);
}

void snapshots_read_part(struct snapshots *snapshots, raft_id peer, raft_index needed, uint64_t offset,
                         size_t size, snapshot_part_done *done, void *context)
{
    struct job *job = new_job(run_read, finish_read);
    job->peer = peer;
    job->index = needed;
    job->offset = offset;
    job->size = size;
    job->part_done = done;
    job->context = context;
    add_job(snapshots, job);
}

static void run_open(struct snapshots *snapshots, struct job *job)
{
    job->code = store_snapshot_open_checked(snapshots->store, &job->reader, &job->error);
}

static void finish_open(struct snapshots *snapshots, struct job *job)
{
    if (job->is_refused) {
        job->open_done(QUEEN_STOPPING, NULL, "this queen is stopping", job->context);
    } else if (job->code) {
        report_lost(snapshots, "cannot send a backup", &job->error);
        job->open_done(QUEEN_BUSY, NULL, job->error.message, job->context); /* the client retries */
    } else {
        job->open_done(QUEEN_DONE, job->reader, NULL, job->context);
    }
}

void snapshots_open_newest(struct snapshots *snapshots, snapshot_open_done *done, void *context)
{
    struct job *job = new_job(run_open, finish_open);
    job->open_done = done;
    job->context = context;
    add_job(snapshots, job);
}

const char *snapshots_problem(const struct snapshots *snapshots)
{
    bool is_recent = hive_clock_monotonic_ms() - snapshots->receive_failed_ms < FAILED_MS;
    return snapshots->receive_failure[0] && is_recent ? snapshots->receive_failure : snapshots->dump_failure;
}

/* ---- start and stop ---- */

struct snapshots *snapshots_open(uv_loop_t *loop, struct store *store, const struct snapshots_owner *owner,
                                 void *context)
{
    struct snapshots *snapshots = hive_calloc(1, sizeof *snapshots);
    snapshots->loop = loop;
    snapshots->store = store;
    snapshots->owner = owner;
    snapshots->context = context;
    TAILQ_INIT(&snapshots->jobs);
    uv_timer_init(loop, &snapshots->idle);
    snapshots->work.data = snapshots->idle.data = snapshots;
    return snapshots;
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct snapshots *snapshots = timer->data;
    snapshots->is_timer_closed = true;
}

void snapshots_close(struct snapshots *snapshots)
{
    struct job *job;
    if (!snapshots)
        return;
    snapshots->is_closing = true;
    uv_close((uv_handle_t *)&snapshots->idle, on_timer_closed);
    while (snapshots->running || snapshots->garbage_count > 0 || !snapshots->is_timer_closed)
        uv_run(snapshots->loop, UV_RUN_ONCE);
    while ((job = TAILQ_FIRST(&snapshots->jobs))) {
        TAILQ_REMOVE(&snapshots->jobs, job, link);
        job->is_refused = true;
        if (job->finish)
            job->finish(snapshots, job);
        free_job(job);
    }
    answer_waiting(snapshots, QUEEN_STOPPING);
    if (snapshots->incoming.loader) {
        fsm_load_abort(snapshots->incoming.loader);
        end_loading(snapshots);
    }
    suspend_file(snapshots);
    store_snapshot_abort(snapshots->writer);
    for (size_t i = 0; i < HIVE_QUEENS; i++)
        close_peer_file(&snapshots->peer_files[i]);
    free(snapshots);
}
