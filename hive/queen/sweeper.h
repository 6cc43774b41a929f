/* While its queen leads, frees the projects that nothing needs (state/projects.h). Thread: the queen's. */
#ifndef QUEEN_SWEEPER_H
#define QUEEN_SWEEPER_H

#include "queen/queen.h"

struct sweeper;

/* A project is kept for `keep_ms` after the last step of its upload, and after the end of its last task. */
struct sweeper *sweeper_start(uv_loop_t *loop, struct queen *queen, uint32_t keep_ms);

/* The store is short of room, so unused projects are freed early. False: there are none. */
bool sweeper_make_room(struct sweeper *sweeper);

/* Call the first before queen_stop, and the second after it. NULL is allowed. */
void sweeper_stop(struct sweeper *sweeper);
void sweeper_destroy(struct sweeper *sweeper);

#endif
