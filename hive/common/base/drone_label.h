/* The name under which a drone is shown to people. */
#ifndef INTERNAL_DRONE_LABEL_H
#define INTERNAL_DRONE_LABEL_H

#include "hive/encoding.h"

/* Returns the name that the user has given a drone, or else its host name, or else its address. Commands
 * accept all three. */
static inline const char *drone_label(const char *name, const char *hostname, const char *address)
{
    const char *label = hive_drone_label(name, address);
    return label == address && hive_is_name(hostname) ? hostname : label;
}

#endif
