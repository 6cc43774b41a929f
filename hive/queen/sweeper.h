/* While its queen leads, frees the projects that nothing needs (state/projects.h), and those of old
 * revisions if the store fills up. Thread: the queen's. */
#ifndef QUEEN_SWEEPER_H
#define QUEEN_SWEEPER_H

#include "queen/queen.h"

struct sweeper;

/* Starts to free unneeded projects at regular intervals. A project is kept for `keep_ms` after the end of its
 * last task, but only while the store has at most half of `max_store_bytes`. If that is 0, the default size
 * of the store is used. */
struct sweeper *sweeper_start(uv_loop_t *loop, struct queen *queen, uint32_t keep_ms,
                              uint64_t max_store_bytes);

/* Starts to free unused projects early, until the store has room for `bytes` more. Returns false if there is
 * nothing to free. */
bool sweeper_make_room(struct sweeper *sweeper, uint64_t bytes);

/* Returns the bytes that freeing the projects of old revisions could gain. */
uint64_t sweeper_spare_bytes(const struct sweeper *sweeper);

/* Starts to free an unused project early, or else the project of the oldest spare revision. Returns false if
 * there is nothing to free. */
bool sweeper_free_one(struct sweeper *sweeper);

/* Stops the sweeper from proposing sweeps. It must be called before queen_stop. `sweeper` may be NULL. */
void sweeper_stop(struct sweeper *sweeper);
/* Frees the sweeper. It must be called after queen_stop. `sweeper` may be NULL. */
void sweeper_destroy(struct sweeper *sweeper);

#endif
