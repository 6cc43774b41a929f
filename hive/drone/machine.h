/* What a drone that runs programs has to know about its machine: whether the disk has room, and which
 * container engine works. A thread looks every few seconds, since both can change, and since neither must
 * delay anything else.
 *
 * Threads: created and destroyed by the drone's owner; everything else by any. */
#ifndef DRONE_MACHINE_H
#define DRONE_MACHINE_H

#include <stdbool.h>

#include "hive/error.h"

struct machine;

/* `directory` is that of the tasks. `engine` is the user's choice (container.h), or NULL. Without
 * `needs_engine`, there is none. Both strings must outlive the machine. Returns 0 or a negative errno; in
 * both cases, the caller destroys `*machine`. */
int machine_start(const char *directory, bool needs_engine, const char *engine, struct machine **machine,
                  struct hive_error *error);
/* NULL is allowed. */
void machine_destroy(struct machine *machine);

/* The container engine, as words for a shell, until machine_destroy; NULL: none works yet. */
const char *machine_engine(struct machine *machine);

/* Why programs cannot run as they should; empty: they can. */
struct machine_problems {
    struct hive_error disk, engine;
};
void machine_problems(struct machine *machine, struct machine_problems *problems);

#endif
