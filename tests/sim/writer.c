/* The thread that writes the log (io/disk_thread.h): everything that arrives during a write is written
 * with the next one. The store gets the data at the end of the write. If the process crashes before, a part
 * of them may be on the disk. */
#include "io/disk_thread.h"

#include "hive/memory.h"
#include "sim/checks.h"
#include "sim/faults.h"

struct log_writer {
    struct node *node;
    struct store *store;
    log_writer_durable *durable;
    void *context;
    struct hive_buffer gathered, writing;
    /* Number of the last write in each buffer; 0: the buffer is empty. */
    uint64_t gathered_write, writing_write;
    /* Number of the last write that was reported as durable. */
    uint64_t durable_write;
    bool is_closing;
};

struct log_writer *log_writer_open(uv_loop_t *loop, struct store *store, log_writer_durable *durable,
                                   void *context)
{
    struct log_writer *writer = hive_calloc(1, sizeof *writer);
    *writer = (struct log_writer){.node = loop->data, .store = store, .durable = durable, .context = context};
    return writer->node->writer = writer;
}

void log_writer_on_failure(struct log_writer *writer, log_writer_failed *failed, void *context)
{
    (void)writer;
    (void)failed;
    (void)context;
    abort(); /* no simulated queen is embedded */
}

struct hive_buffer *log_writer_records(struct log_writer *writer)
{
    return &writer->gathered;
}

void log_writer_add(struct log_writer *writer, uint64_t write)
{
    writer->gathered_write = write;
}

static sim_run done;

static void add_event(struct log_writer *writer, int64_t at_us)
{
    struct sim_event event = {
        .at_us = at_us, .run = done, .process = writer->node->process, .node = writer->node->number};
    sim_events_add(&writer->node->world->events, &event);
}

static void done(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    struct node *node = &world->nodes[number];
    struct log_writer *writer = node->writer;
    uint64_t write = writer->writing_write;
    (void)unused;
    (void)argument;
    if (world->now_us < node->stalled_until_us) {
        add_event(writer, node->stalled_until_us);
        return;
    }
    bool settles = sim_random_chance(&world->disk_random, 100); /* the real writer does this once a second */
    writer->writing_write = 0;                                  /* its data may be on the disk */
    if (store_write(writer->store, writer->writing.data, writer->writing.size, NULL) < 0 ||
        (settles && store_settle(writer->store, NULL) < 0)) {
        /* A failed write is never repeated: the process ends (raft.h, rule 7). */
        if (node_is_alive(node)) {
            world->coverage.counts[COVER_DISK_ERRORS]++;
            sim_faults_crashed(node, CRASH_PROCESS);
        }
        return;
    }
    hive_buffer_clear(&writer->writing);
    if (settles && !writer->is_closing) /* this report of progress must make nothing durable */
        writer->durable(writer->context, writer->durable_write);
    writer->durable_write = write;
    checks_durable(node, write);
    if (!writer->is_closing)
        writer->durable(writer->context, write);
    log_writer_flush(writer);
    loop_continue(node);
}

void log_writer_flush(struct log_writer *writer)
{
    if (writer->writing_write || !writer->gathered_write)
        return;
    struct hive_buffer batch = writer->gathered;
    writer->gathered = writer->writing;
    writer->writing = batch;
    writer->writing_write = writer->gathered_write;
    writer->gathered_write = 0;
    add_event(writer, writer->node->world->now_us + node_disk_delay_us(writer->node));
}

void writer_crash(struct node *node)
{
    struct world *world = node->world;
    const struct log_writer *writer = node->writer;
    if (!writer || !writer->writing_write || node->disk->is_dead ||
        !sim_random_chance(&world->disk_random, 700))
        return;
    /* The crash happened during the write. */
    sim_disk_crash_after(node->disk, 1 + sim_random_below(&world->disk_random, 4));
    store_write(writer->store, writer->writing.data, writer->writing.size, NULL);
    world->coverage.counts[COVER_CRASHES_IN_DISK]++;
}

const struct sync_times *log_writer_times(const struct log_writer *writer)
{
    static const struct sync_times none;
    (void)writer;
    return &none;
}

struct disk_state log_writer_disk(const struct log_writer *writer)
{
    (void)writer;
    return (struct disk_state){.free_bytes = -1};
}

void log_writer_close(struct log_writer *writer)
{
    writer->is_closing = true;
    log_writer_flush(writer);
    while (writer->writing_write && !writer->node->is_crashing)
        uv_run(&writer->node->loop.uv, UV_RUN_ONCE);
    writer->node->writer = NULL;
    hive_buffer_finish(&writer->gathered);
    hive_buffer_finish(&writer->writing);
    free(writer);
}
