/* What the two fuzzers of the state share. */
#ifndef FUZZ_STATE_H
#define FUZZ_STATE_H

#include <assert.h>
#include <stdio.h>

#include "state/keys.h"
#include "state/tasks.h"

/* NULL: the dump is refused. */
static inline struct fsm *load(const void *dump, size_t bytes, struct hive_error *error)
{
    struct fsm *fsm;
    struct fsm_loader *loader = fsm_load_begin(INT64_MAX);
    fsm_load_feed(loader, dump, bytes, error);
    fsm_load_end(loader, &fsm, error);
    return fsm;
}

/* A queen must be able to start from its own snapshot. */
static inline void check_reload(struct fsm *fsm)
{
    struct hive_buffer dump = {0};
    struct hive_error error;
    fsm_dump_begin(fsm);
    while (fsm_dump_next(fsm, &dump, BUFSIZ))
        continue;
    struct fsm *copy = load(dump.data, dump.size, &error);
    if (!copy)
        fprintf(stderr, "%s\n", error.message);
    assert(copy && fsm_digest(copy) == fsm_digest(fsm));
    fsm_destroy(copy);
    hive_buffer_finish(&dump);
}

#endif
