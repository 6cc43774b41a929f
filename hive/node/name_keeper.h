/* Keeps the host names of all members and drones resolved in the cache of http/names.h. It runs on the
 * thread of the loop. */
#ifndef NODE_NAME_KEEPER_H
#define NODE_NAME_KEEPER_H

#include <uv.h>

struct name_keeper;
struct queen;

struct name_keeper *name_keeper_start(uv_loop_t *loop, struct queen *queen);

/* Stops the keeper, which is freed when the loop has run again. `keeper` may be NULL. */
void name_keeper_stop(struct name_keeper *keeper);

#endif
