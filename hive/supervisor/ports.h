/* The ports that a supervisor chooses for its program. A list of them is a text: "http=40123 db=35001". */
#ifndef SUPERVISOR_PORTS_H
#define SUPERVISOR_PORTS_H

#include <cjson/cJSON.h>

#include "hive/limits.h"

struct port_range {
    int first, last;
};

/* What Linux uses for sockets without a port of their own, so no standard service is among them. */
#define PORTS_DEFAULT_RANGE "32768-60999"

/* Reads "FIRST-LAST". 0 or -EINVAL. */
int ports_parse_range(const char *text, struct port_range *range);

/* Chooses a free port for each of the names, and reserves it until this process ends. 0; -EADDRINUSE if the
 * range has too few; or another negative errno. */
int ports_choose(struct port_range range, const cJSON *names, char ports[HIVE_TASK_PORTS_BYTES]);

/* Reserves ports that an earlier supervisor has chosen. */
void ports_reserve(const char *ports);

/* The number of the port with this name; 0: there is none. */
int ports_find(const char *ports, const char *name);

#endif
