/* Writes do not wait for each other. They go to the node that has acknowledged the newest one. If
 * acknowledgements stop, they go to all nodes in turn, so a new leader is found without waiting for a
 * timeout. No write is repeated. */
#include "load/writer.h"

#include <assert.h>
#include <inttypes.h>

#include "hive/memory.h"
#include "systems/client_op.h"

#define KEYS       100
#define TIMEOUT_MS 2000
/* After WINDOW writes without an acknowledgement, only one write is sent in each PROBE_US. */
#define WINDOW   64
#define PROBE_US 40000
#define WRITES   256    /* the most writes that can be under way */
#define LATE_US  100000 /* writes that are overdue by more than this are left out */
/* If the system keeps old values, it is compacted so that between this many changes and twice as many
 * remain. */
#define KEPT_CHANGES 500000

static_assert(WRITES > 2 * WINDOW + TIMEOUT_MS * 1000 / PROBE_US, "lost writes must leave room for new ones");

struct write {
    struct client_op op;
    struct writer *writer; /* NULL if the slot is unused */
    struct hive_target target;
    int64_t began_us;
};

struct sample {
    int64_t at_us, acknowledged, total_us;
};

struct writer {
    struct writer_config config;
    struct load_figures figures;
    struct write writes[WRITES];
    uint64_t sent;
    int64_t sent_us, next_us;
    /* The time since which an acknowledgement is outstanding, or 0. */
    int64_t waiting_since_us;
    /* The number, term, index, start, latency and node of the newest write that was acknowledged. */
    uint64_t number, term, index;
    int64_t began_us, latency_us;
    char address[HIVE_ADDRESS_BYTES];
    /* The sum of all latencies, and the last two measurements. */
    int64_t total_us;
    struct sample older, newer;
};

struct writer *writer_create(const struct writer_config *config)
{
    struct writer *writer = hive_calloc(1, sizeof *writer);
    writer->config = *config;
    writer->next_us = writer->older.at_us = writer->newer.at_us = config->now_us();
    return writer;
}

void writer_destroy(struct writer *writer)
{
    for (size_t i = 0; writer && i < WRITES; i++) {
        if (writer->writes[i].writer) {
            client_op_cancel(&writer->writes[i].op);
            hive_target_finish(&writer->writes[i].target);
        }
    }
    free(writer);
}

static int64_t waiting_us(const struct writer *writer, int64_t now_us)
{
    return writer->waiting_since_us ? now_us - writer->waiting_since_us : 0;
}

/* Records `op` as the newest acknowledged write. Counts a failover if its term or its node is new, and
 * compacts the system's history when that is due. */
static void take_newest(struct writer *writer, const struct client_op *op, int64_t now_us)
{
    const struct writer_config *config = &writer->config;
    uint64_t index = op->answer.index;
    if (writer->number && (op->term ? op->term > writer->term : strcmp(op->from, writer->address) != 0)) {
        writer->figures.failovers++;
        /* The former leader may have failed at any time after its last acknowledged write was sent. */
        writer->figures.gap_ms = (now_us - writer->began_us + 999) / 1000;
    }
    if (config->sys->compact && writer->number && index / KEPT_CHANGES > writer->index / KEPT_CHANGES)
        config->sys->compact(config->session, op->from, index - KEPT_CHANGES);
    writer->number = op->request.number;
    writer->term = op->term > writer->term ? op->term : writer->term;
    writer->index = index;
    memcpy(writer->address, op->from, sizeof writer->address);
    writer->waiting_since_us = writer->number < writer->sent ? now_us : 0;
}

static void take_outcome(struct client_op *op)
{
    struct write *write = op->context;
    struct writer *writer = write->writer;
    int64_t now_us = writer->config.now_us();
    if (op->answer.outcome == HIVE_HISTORY_UNKNOWN) {
        writer->figures.unknown++;
    } else if (op->answer.outcome == HIVE_HISTORY_REFUSED || op->answer.status != HIVE_HISTORY_OK) {
        writer->figures.refused++;
    } else {
        writer->figures.acknowledged++;
        writer->total_us += now_us - write->began_us;
        if (op->request.number > writer->number) {
            writer->latency_us = now_us - write->began_us;
            take_newest(writer, op, now_us);
            writer->began_us = write->began_us;
        }
    }
    hive_target_finish(&write->target);
    write->writer = NULL;
}

/* Fills `target` with the addresses of the queens, in the order in which the next write tries them. */
static void choose_order(const struct writer *writer, int64_t now_us, struct hive_target *target)
{
    const struct hive_cluster_file *file = writer->config.cluster_file;
    size_t count = 0, first = writer->sent;
    bool is_answering = waiting_us(writer, now_us) < PROBE_US + 2 * writer->latency_us;
    for (; count < file->node_count && file->nodes[count].role == HIVE_ROLE_QUEEN; count++)
        if (is_answering && strcmp(file->nodes[count].address, writer->address) == 0)
            first = count;
    /* Paused nodes are skipped, because a slow moment would otherwise look as if a paused follower lost
     * writes. */
    for (size_t i = 0; !is_answering && i < count && file->nodes[first % count].state == HIVE_NODE_PAUSED;
         i++)
        first++;
    *target =
        (struct hive_target){.addresses = hive_calloc(count, sizeof *target->addresses), .count = count};
    snprintf(target->token, sizeof target->token, "%s", writer->config.token);
    for (size_t i = 0; i < count; i++)
        memcpy(target->addresses[i], file->nodes[(first + i) % count].address, HIVE_ADDRESS_BYTES);
}

static void send_write(struct writer *writer, int64_t now_us)
{
    const struct hive_cluster_file *file = writer->config.cluster_file;
    struct write *write = writer->writes;
    while (write < writer->writes + WRITES && write->writer)
        write++;
    if (write == writer->writes + WRITES || !file->node_count || file->nodes[0].role != HIVE_ROLE_QUEEN)
        return;
    *write = (struct write){.writer = writer, .began_us = now_us};
    choose_order(writer, now_us, &write->target);
    write->op = (struct client_op){.session = writer->config.session,
                                   .target = &write->target,
                                   .request = {.type = HIVE_HISTORY_PUT, .number = ++writer->sent},
                                   .attempt_ms = TIMEOUT_MS + (int64_t)file->slow * HIVE_SLOW_MESSAGE_MS * 4,
                                   .names_leader = true,
                                   .done = take_outcome,
                                   .context = write};
    snprintf(write->op.key, sizeof write->op.key, "launcher-load/%02" PRIu64, writer->sent % KEYS);
    writer->sent_us = now_us;
    if (!writer->waiting_since_us)
        writer->waiting_since_us = now_us;
    writer->config.sys->operate(&write->op);
}

int64_t writer_turn(struct writer *writer, int64_t rate)
{
    assert(rate > 0 && rate <= LOAD_MAX);
    int64_t now_us = writer->config.now_us(), slow = writer->config.cluster_file->slow;
    if (writer->next_us < now_us - LATE_US || rate != writer->figures.rate)
        writer->next_us = now_us;
    writer->figures.rate = rate;
    /* In slow motion, single messages must stay visible. */
    for (; writer->next_us <= now_us; writer->next_us += 1000000 * (slow ? slow : 1) / rate)
        if (writer->sent - writer->number < WINDOW || now_us - writer->sent_us >= PROBE_US)
            send_write(writer, now_us);
    return (writer->next_us + 999) / 1000;
}

struct load_figures writer_measure(struct writer *writer)
{
    struct load_figures figures = writer->figures;
    const struct sample now = {writer->config.now_us(), figures.acknowledged, writer->total_us};
    int64_t count = now.acknowledged - writer->older.acknowledged, span_us = now.at_us - writer->older.at_us;
    if (count && span_us) {
        figures.writes_per_s = (count * 1000000 + span_us / 2) / span_us;
        figures.latency_us = (now.total_us - writer->older.total_us) / count;
    }
    figures.waiting_ms = waiting_us(writer, now.at_us) / 1000;
    writer->older = writer->newer;
    writer->newer = now;
    return figures;
}
