/* Whether a command fits into the store, or onto a full disk. The leader checks this before it proposes. The
 * state machine must not: queens may have different limits, but must apply the same log with the same
 * results. An invalid command needs no space. */
#ifndef QUEEN_SPACE_H
#define QUEEN_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "state/state_machine.h"

/* True if all keys and values could exceed `most` bytes (0: unlimited) with this command and with
 * `pending_bytes` of commands before it. */
bool space_is_exceeded(const struct fsm *fsm, uint64_t most, struct fsm_bytes encoded, size_t pending_bytes);

/* True for what clients add, which a leader with a full disk refuses. The other commands are small or make
 * room, and the cluster needs them. */
bool space_is_needed(const struct fsm *fsm, struct fsm_bytes encoded);

#endif
