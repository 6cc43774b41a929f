/* While its queen leads, frees the projects that nothing needs (state/projects.h), and those of old
 * revisions if the store fills up. Thread: the queen's. */
#ifndef QUEEN_SWEEPER_H
#define QUEEN_SWEEPER_H

#include "queen/queen.h"

struct sweeper;

/* A project is kept for `keep_ms` after the end of its last task, but only while the store has at most half
 * of `max_store_bytes` (0: of the default). */
struct sweeper *sweeper_start(uv_loop_t *loop, struct queen *queen, uint32_t keep_ms,
                              uint64_t max_store_bytes);

/* Frees unused projects early, until the store has room for so many more bytes. False: there are none. */
bool sweeper_make_room(struct sweeper *sweeper, uint64_t bytes);

/* What the projects of old revisions could give up. */
uint64_t sweeper_spare_bytes(const struct sweeper *sweeper);

/* Frees an unused project early, or else that of the oldest revision. False: there is none. */
bool sweeper_free_one(struct sweeper *sweeper);

/* Call the first before queen_stop, and the second after it. NULL is allowed. */
void sweeper_stop(struct sweeper *sweeper);
void sweeper_destroy(struct sweeper *sweeper);

#endif
