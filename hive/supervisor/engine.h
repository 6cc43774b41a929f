/* What a supervisor needs of a container engine besides its client. All functions take the task's
 * directory. */
#ifndef SUPERVISOR_ENGINE_H
#define SUPERVISOR_ENGINE_H

#include "description/exec_spec.h"

/* True if the engine has made the container. Once that has ended, podman 5 removes the evidence. */
bool engine_has_container(const char *directory);

/* Begins to remove the task's container. Returns a descriptor that is readable once the engine has done that,
 * or -1 if there is no container. The caller closes it. */
int engine_begin_removal(const char *directory);

/* Begins to send the container the stop signal of its image. Returns a descriptor as above. */
int engine_begin_stop(const char *directory);

/* Reads and closes that descriptor. False: no signal was sent. */
bool engine_end_stop(int descriptor);

/* Where a container finds its lasting directory. */
#define ENGINE_DATA_MOUNT "/hive-data"

/* Replaces each $PORT_NAME in the container's variables; see ports.h. 0 or a negative errno. */
int engine_pass_ports(const char *directory, const struct exec_spec *spec, const char *ports);

#endif
