/* Keeps the names of all members and drones in client/names.h. On the thread of the loop. */
#ifndef NODE_NAME_KEEPER_H
#define NODE_NAME_KEEPER_H

#include <uv.h>

struct name_keeper;
struct queen;

struct name_keeper *name_keeper_start(uv_loop_t *loop, struct queen *queen);

/* It is freed when the loop has run again. NULL is allowed. */
void name_keeper_stop(struct name_keeper *keeper);

#endif
