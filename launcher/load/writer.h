/* A client that writes to a cluster at a steady rate, and measures what it sees. Never blocks; only for the
 * thread of its session. */
#ifndef LOAD_WRITER_H
#define LOAD_WRITER_H

#include "client/load.h"
#include "systems/system.h"

/* All of it must outlive the writer. The nodes may change. */
struct writer_config {
    const struct hive_system *sys;
    struct hive_session *session;
    const struct hive_cluster_file *cluster_file;
    const char *token;
    int64_t (*now_us)(void);
};

struct writer *writer_create(const struct writer_config *config);
/* NULL is allowed. */
void writer_destroy(struct writer *writer);

/* Sends what is due at this rate, which is > 0. Returns when to call again, in milliseconds of its clock. */
int64_t writer_turn(struct writer *writer, int64_t rate);

/* Throughput and latency are those since the call before the last one. */
struct load_figures writer_measure(struct writer *writer);

#endif
