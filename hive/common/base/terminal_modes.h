/* The modes of a user's terminal that a command's terminal must share: its encoding, flow control and special
 * keys. In JSON they have the names of stty(1), as their numbers differ between machines. Thread-safe. */
#ifndef BASE_TERMINAL_MODES_H
#define BASE_TERMINAL_MODES_H

#include <termios.h>

#include "hive/json.h"

/* Owned by the caller. */
cJSON *terminal_modes_describe(const struct termios *modes);

/* Leaves those as they are that `json`, which may be NULL, does not have. */
void terminal_modes_apply(int terminal, const cJSON *json);

#endif
