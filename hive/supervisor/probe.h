/* The health checks that need no other program: a TCP connection, or an HTTP request, to this machine. */
#ifndef SUPERVISOR_PROBE_H
#define SUPERVISOR_PROBE_H

#include "description/exec_spec.h"

/* Checks once, which may block. `ports` are those of the task (ports.h). 0, or a negative errno and the
 * reason. */
int probe_run(const struct check_spec *check, const char *ports, struct hive_error *error);

#endif
