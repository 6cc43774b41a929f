/* Reads the delay or the loss of a link as people write it, for the launcher and hivetop. Any thread. */
#ifndef INTERNAL_LINK_VALUES_H
#define INTERNAL_LINK_VALUES_H

#include "client/control.h"
#include "hive/error.h"

/* Parses "50ms", "1.5s", and with a variation "50ms±10ms", "50ms+-10", "50ms~10" or "50ms±20%". 0 or
 * -EINVAL. */
int link_parse_delay(const char *text, struct link_change *change, struct hive_error *error);

/* Parses "10%", "10" or "0.5%". 0 or -EINVAL. */
int link_parse_loss(const char *text, struct link_change *change, struct hive_error *error);

#endif
