/* Reads the network faults that the launcher's relay applies between members, which do not know of them. */
#ifndef SOURCE_RELAYED_LINKS_H
#define SOURCE_RELAYED_LINKS_H

#include "hive/api.h"

/* Adds the faults on the links of the member `name` to its health. `path` is the launcher's
 * CONTROL_LINKS_FILE. Does nothing if that file cannot be read. */
void relayed_links_add(const char *path, const char *name, struct hive_health *health);

#endif
