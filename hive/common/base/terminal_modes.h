/* The modes of a user's terminal that a command's terminal must share: its encoding, flow control and special
 * keys. In JSON they have the names of stty(1), as their numbers differ between machines. Thread-safe. */
#ifndef BASE_TERMINAL_MODES_H
#define BASE_TERMINAL_MODES_H

#include <termios.h>

#include "hive/json.h"

/* Returns a JSON object with the shared flags and special keys of `modes`. The caller deletes it. */
cJSON *terminal_modes_describe(const struct termios *modes);

/* Sets the flags and special keys of the terminal from `json`, which may be NULL. Modes that the object lacks
 * stay as they are. */
void terminal_modes_apply(int terminal, const cJSON *json);

#endif
