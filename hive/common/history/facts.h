/* What is known about the operations on a key before linearizable.c searches for their order. Each put has a
 * unique value, and each change the index of its log entry. So a read identifies the put that it saw, and its
 * index, which the client of that put may not have received. */
#ifndef HISTORY_FACTS_H
#define HISTORY_FACTS_H

#include "hive/history.h"

#define FACT_NONE SIZE_MAX

/* An operation that can have a place in the order. */
struct fact {
    const struct hive_history_op *op;
    /* Log index of its change; 0: it changed nothing, or the index is unknown. */
    uint64_t index;
    /* It happened: it has a result, or a read saw its value. */
    bool is_certain;
    /* For a read, the fact of the put whose value it returned. */
    size_t seen;
    /* Uncertain: an earlier operation with the same effect, or FACT_NONE. */
    size_t same_as;
    /* Random, for the hash of the chosen facts. */
    uint64_t hash[2];
};

struct facts {
    /* Ordered by their start. */
    struct fact *facts;
    size_t count;
    size_t certain_count;
    /* Numbers of the facts with an index, ordered by index. */
    size_t *by_index;
    size_t index_count;
};

/* Returns false if there is a contradiction even without a search, and describes it in `why`. Always call
 * facts_finish afterwards. */
bool facts_collect(struct facts *facts, const struct hive_history *history, unsigned key,
                   struct hive_buffer *why);
void facts_finish(struct facts *facts);

/* The number of the fact with this index, or FACT_NONE. */
size_t facts_find_index(const struct facts *facts, uint64_t index);

/* Appends `what` and one or two operations to `why`. Returns false. */
bool facts_report(struct hive_buffer *why, const char *what, const struct hive_history_op *op,
                  const struct hive_history_op *other);

#endif
