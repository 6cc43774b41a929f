/* Advice for errors in the folder for the state. Network and shared folders may lack locks, sockets, owners
 * or room. */
#ifndef BASE_STATE_PLACE_H
#define BASE_STATE_PLACE_H

#include "hive/error.h"

#define STATE_PLACE_VARIABLE "XDG_STATE_HOME"

/* Appends advice to the message of an error from a file of the state, if another directory may help: to
 * choose one on a local disk with `setting`. Returns `code`, which may also be 0 or a descriptor. */
int state_place_advise(struct hive_error *error, int code, const char *setting);

#endif
