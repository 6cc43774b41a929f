/* Two buffers alternate: the loop fills one while the thread writes the other.
 *
 * This is not a thread of libuv's pool, because the log must never wait for a snapshot or a DNS lookup. It
 * also halves the number of context switches. */
#include "io/disk_thread.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <unistd.h>

#include "hive/log.h"
#include "hive/memory.h"
#include "hive/options.h"

/* The record of the log's durable end is synced at most this long after a write (store_settle). */
#define SETTLE_MS 1000
/* Without writes, the free space is looked up this often: others can fill the disk, too. */
#define IDLE_LOOK_MS 10000
/* A buffer that has become larger than this is freed after its write. */
#define KEPT_BYTES    ((size_t)4 * 1024 * 1024)
#define RECENT_WRITES 8 /* of log_writer_disk */
/* After writes, the free space is looked up once in this time, or when they have used this fraction of it. */
#define LOOK_NS       UINT64_C(50000000)
#define LOOK_FRACTION 64

const double sync_bounds_s[SYNC_BOUNDS] = {0.0005, 0.001, 0.002, 0.004, 0.008,
                                           0.016,  0.032, 0.128, 0.512, 2.048};

struct log_writer {
    uv_loop_t *loop;
    struct store *store;
    log_writer_durable *durable;
    void *context;
    log_writer_failed *_Atomic failed;
    void *failed_context;
    uv_timer_t settle;
    /* Records of the next write, and its number. */
    struct hive_buffer records;
    uint64_t write;
    bool has_records, must_settle;
    uv_thread_t thread;
    uv_sem_t start;
    uv_async_t finished;
    atomic_bool is_finished;
    /* The running job, which either writes or settles. These fields belong to the thread meanwhile. */
    struct hive_buffer written;
    uint64_t written_write, written_ns;
    bool is_running, is_writing, has_failed;
    struct hive_error error;
    bool is_closing;
    /* Set to end the thread. */
    bool must_end;
    unsigned open_handles;
    struct sync_times times;
    double recent_s;
    /* Written since the free space was looked up. It belongs to the thread. */
    int64_t used_bytes;
    atomic_llong free_bytes;
    atomic_bool is_nearly_full;
};

/* Called on the thread. Nothing may be sent that relies on data that is not durable. */
static void check(struct log_writer *writer, int code)
{
    if (!code)
        return;
    hive_log_error("stopping: the log cannot be written", LOG_S("error", writer->error.message));
    if (!writer->failed)
        _exit(HIVE_EXIT_FAILED);
    writer->has_failed = true;
}

static void look_up_space(struct log_writer *writer)
{
    bool is_nearly_full;
    atomic_store(&writer->free_bytes, store_free_bytes(writer->store, &is_nearly_full));
    atomic_store(&writer->is_nearly_full, is_nearly_full);
    writer->used_bytes = 0;
}

/* Fast writes can use up the reserve in less than LOOK_NS. */
static bool is_space_outdated(const struct log_writer *writer)
{
    int64_t free_bytes = atomic_load(&writer->free_bytes);
    return free_bytes >= 0 && writer->used_bytes > free_bytes / LOOK_FRACTION;
}

static void run(void *context)
{
    struct log_writer *writer = context;
    uint64_t looked_ns = 0;
    for (;;) {
        uv_sem_wait(&writer->start);
        if (writer->must_end)
            return;
        uint64_t began_ns = uv_hrtime();
        bool must_look = writer->is_writing && began_ns - looked_ns >= LOOK_NS;
        if (writer->is_writing)
            check(writer,
                  store_write(writer->store, writer->written.data, writer->written.size, &writer->error));
        writer->written_ns = uv_hrtime() - began_ns;
        writer->used_bytes += (int64_t)writer->written.size;
        if (!writer->is_writing) {
            check(writer, store_settle(writer->store, &writer->error));
            look_up_space(writer); /* finish_write must know whether to look again later */
        } else if (is_space_outdated(writer)) {
            look_up_space(writer); /* before the loop accepts more */
        }
        atomic_store(&writer->is_finished, true);
        uv_async_send(&writer->finished);
        if (must_look) {
            looked_ns = began_ns;
            look_up_space(writer); /* while the loop already acknowledges the write */
        }
    }
}

static void settle_soon(uv_timer_t *timer)
{
    struct log_writer *writer = timer->data;
    writer->must_settle = true;
    log_writer_flush(writer);
}

static void settle_within(struct log_writer *writer, uint64_t most_ms)
{
    if (!uv_is_active((uv_handle_t *)&writer->settle) || uv_timer_get_due_in(&writer->settle) > most_ms)
        uv_timer_start(&writer->settle, settle_soon, most_ms, 0);
}

static void count_time(struct sync_times *times, double seconds)
{
    times->count++;
    times->sum_s += seconds;
    for (size_t i = 0; i < SYNC_BOUNDS; i++)
        times->below[i] += seconds <= sync_bounds_s[i];
}

struct disk_state log_writer_disk(const struct log_writer *writer)
{
    return (struct disk_state){.write_ms = (int64_t)(writer->recent_s * 1000),
                               .free_bytes = atomic_load(&writer->free_bytes),
                               .is_nearly_full = atomic_load(&writer->is_nearly_full)};
}

const struct sync_times *log_writer_times(const struct log_writer *writer)
{
    return &writer->times;
}

static void finish_write(uv_async_t *finished)
{
    struct log_writer *writer = finished->data;
    if (!atomic_exchange(&writer->is_finished, false))
        return;
    bool was_write = writer->is_writing;
    writer->is_running = false;
    if (writer->has_failed) {
        if (!writer->is_closing)
            writer->failed(writer->error.message, writer->failed_context);
        return;
    }
    if (was_write) {
        double seconds = (double)writer->written_ns / 1e9;
        count_time(&writer->times, seconds);
        writer->recent_s += (seconds - writer->recent_s) / RECENT_WRITES;
    } else {
        writer->must_settle = false; /* also if the timer has expired again, or writes could wait forever */
    }
    hive_buffer_clear(&writer->written);
    if (writer->written.capacity > KEPT_BYTES)
        hive_buffer_finish(&writer->written);
    if (!writer->is_closing)
        settle_within(writer, was_write || writer->is_nearly_full ? SETTLE_MS : IDLE_LOOK_MS);
    if ((was_write || writer->has_records) && !writer->is_closing)
        writer->durable(writer->context, writer->written_write);
    log_writer_flush(writer);
}

struct log_writer *log_writer_open(uv_loop_t *loop, struct store *store, log_writer_durable *durable,
                                   void *context)
{
    struct log_writer *writer = hive_calloc(1, sizeof *writer);
    writer->loop = loop;
    writer->store = store;
    writer->durable = durable;
    writer->context = context;
    writer->finished.data = writer->settle.data = writer;
    writer->open_handles = 2;
    writer->free_bytes = -1;
    uv_timer_init(loop, &writer->settle);
    if (uv_async_init(loop, &writer->finished, finish_write) || uv_sem_init(&writer->start, 0) ||
        uv_thread_create(&writer->thread, run, writer))
        abort(); /* only if there is no memory or file descriptor left */
    settle_within(writer, IDLE_LOOK_MS);
    return writer;
}

void log_writer_on_failure(struct log_writer *writer, log_writer_failed *failed, void *context)
{
    assert(failed);
    writer->failed_context = context;
    writer->failed = failed;
}

struct hive_buffer *log_writer_records(struct log_writer *writer)
{
    return &writer->records;
}

void log_writer_add(struct log_writer *writer, uint64_t write)
{
    writer->write = write;
    writer->has_records = true;
}

void log_writer_flush(struct log_writer *writer)
{
    if (writer->is_running || (!writer->has_records && !writer->must_settle))
        return;
    if (writer->has_failed) {
        hive_buffer_clear(&writer->records);
        return;
    }
    /* Settling takes a sync of its own. It runs alone, so that the end of each sync is reported. */
    writer->is_writing = !writer->must_settle;
    if (writer->is_writing) {
        struct hive_buffer records = writer->records;
        writer->records = writer->written; /* reuses its memory */
        writer->written = records;
        writer->written_write = writer->write;
        writer->has_records = false;
    }
    writer->is_running = true;
    uv_sem_post(&writer->start);
}

static void on_closed(uv_handle_t *handle)
{
    struct log_writer *writer = handle->data;
    writer->open_handles--;
}

void log_writer_close(struct log_writer *writer)
{
    if (!writer)
        return;
    writer->is_closing = true;
    log_writer_flush(writer);
    while (writer->is_running)
        uv_run(writer->loop, UV_RUN_ONCE);
    writer->must_end = true;
    uv_sem_post(&writer->start);
    uv_thread_join(&writer->thread);
    uv_close((uv_handle_t *)&writer->settle, on_closed);
    uv_close((uv_handle_t *)&writer->finished, on_closed);
    while (writer->open_handles > 0)
        uv_run(writer->loop, UV_RUN_ONCE);
    uv_sem_destroy(&writer->start);
    hive_buffer_finish(&writer->records);
    hive_buffer_finish(&writer->written);
    free(writer);
}
