/* A client that writes to a cluster at a steady rate, and measures throughput and latency. It never blocks,
 * and may be used only on the thread of its session. */
#ifndef LOAD_WRITER_H
#define LOAD_WRITER_H

#include "reports/load.h"
#include "systems/system.h"

/* Everything that these members point to must outlive the writer. The nodes in `cluster_file` may change. */
struct writer_config {
    const struct hive_system *sys;
    struct hive_session *session;
    const struct hive_cluster_file *cluster_file;
    const char *token;
    int64_t (*now_us)(void);
};

struct writer *writer_create(const struct writer_config *config);
/* Cancels the open writes, and frees the writer. `writer` may be NULL. */
void writer_destroy(struct writer *writer);

/* Sends the writes that are due at `rate` writes per second, which must be positive. Returns the time at
 * which to call again, in milliseconds of the writer's clock. */
int64_t writer_turn(struct writer *writer, int64_t rate);

/* Returns the writer's current figures. Throughput and latency cover the time since the call before the
 * previous one. */
struct load_figures writer_measure(struct writer *writer);

#endif
