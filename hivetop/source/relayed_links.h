/* Faults that the launcher applies between members, which know nothing of them. */
#ifndef SOURCE_RELAYED_LINKS_H
#define SOURCE_RELAYED_LINKS_H

#include "hive/api.h"

/* Adds those of the member `name` to its health, from CONTROL_LINKS_FILE at `path`. */
void relayed_links_add(const char *path, const char *name, struct hive_health *health);

#endif
