/* The ports that a supervisor chooses for its program. A list of them is a text: "http=40123 db=35001". */
#ifndef SUPERVISOR_PORTS_H
#define SUPERVISOR_PORTS_H

#include <cjson/cJSON.h>

#include "hive/limits.h"

struct port_range {
    int first, last;
};

/* The range that Linux uses for sockets without a port of their own, so no standard service is in it. */
#define PORTS_DEFAULT_RANGE "32768-60999"

/* Parses a range of ports, "FIRST-LAST". Returns 0 or -EINVAL. */
int ports_parse_range(const char *text, struct port_range *range);

/* Chooses a free port for each of the names, writes the list to `ports`, and reserves the ports until this
 * process ends. Returns 0, -EADDRINUSE if the range has too few, or another negative errno. */
int ports_choose(struct port_range range, const cJSON *names, char ports[HIVE_TASK_PORTS_BYTES]);

/* Reserves ports that an earlier supervisor has chosen. */
void ports_reserve(const char *ports);

/* Returns the number of the port with this name in the list `ports`, or 0 if there is none. */
int ports_find(const char *ports, const char *name);

#endif
