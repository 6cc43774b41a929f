/* What a supervisor needs of a container engine besides its client. All functions take the task's
 * directory. */
#ifndef SUPERVISOR_ENGINE_H
#define SUPERVISOR_ENGINE_H

#include <stdbool.h>

/* True if the engine has made the container. */
bool engine_has_container(const char *directory);

/* Begins to remove the task's container. Returns a descriptor that is readable once the engine has done that,
 * or -1 if there is no container. The caller closes it. */
int engine_begin_removal(const char *directory);

#endif
