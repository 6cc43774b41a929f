/* Network and shared folders may lack locks, sockets, owners or room. */
#ifndef BASE_STATE_PLACE_H
#define BASE_STATE_PLACE_H

#include "hive/error.h"

#define STATE_PLACE_VARIABLE "XDG_STATE_HOME"

/* For an error from a file of the state. If another place may help, the message advises to choose one with
 * `setting`. Returns `code`, which may also be 0 or a descriptor. */
int state_place_advise(struct hive_error *error, int code, const char *setting);

#endif
