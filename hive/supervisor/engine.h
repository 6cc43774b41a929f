/* What a supervisor needs of a container engine besides its client. All functions take the task's
 * directory. */
#ifndef SUPERVISOR_ENGINE_H
#define SUPERVISOR_ENGINE_H

#include "description/exec_spec.h"

/* Returns true if the engine has created the task's container. Once the container has ended, podman 5 removes
 * the evidence. */
bool engine_has_container(const char *directory);

/* Begins to remove the task's container. Returns a descriptor that is readable once the engine has done that,
 * or -1 if there is no container. The caller closes it. */
int engine_begin_removal(const char *directory);

/* Begins to send the container the stop signal of its image. Returns a descriptor for engine_end_stop, which
 * is readable once the engine has finished, or -1 if there is no container. */
int engine_begin_stop(const char *directory);

/* Reads the result from a descriptor of engine_begin_stop, and closes the descriptor. Returns false if no
 * signal was sent. */
bool engine_end_stop(int descriptor);

/* Where a container finds its lasting directory. */
#define ENGINE_DATA_MOUNT "/hive-data"

/* Replaces each $PORT_NAME in the container's file of variables with the port's number; see ports.h. Returns
 * 0 or a negative errno. */
int engine_pass_ports(const char *directory, const struct exec_spec *spec, const char *ports);

#endif
