/* Access to the rows of the table of data; see data.c for the overview. Private to this folder. */
#ifndef STATE_DATA_ROWS_H
#define STATE_DATA_ROWS_H

#include "state/tables.h"

#define COPY_BYTES(array, bytes) snprintf(array, sizeof(array), "%.*s", (int)(bytes).size, (bytes).data)

/* Returns true if the owner has a row in the table of data, or a row can be added for it. */
bool data_has_room(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Stores a copy of `data` as the row of its owner, replacing any earlier row. `data` must not point into the
 * table, and the table must have room (data_has_room). */
void data_put(struct fsm *fsm, const struct fsm_data *data);
void data_remove(struct fsm *fsm, const struct fsm_data_owner *owner);

/* Returns the owner's row, even if its data was given up, or NULL if there is none. */
const struct fsm_data *data_row_of(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Returns the first row, given up or not, whose owner is `owner` or sorts after it, or NULL. */
const struct fsm_data *data_row_from(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Returns the row after `data`, given up or not, or NULL. `data` must point into the table. */
const struct fsm_data *data_row_next(const struct fsm_data *data);

/* ---- data_heirs.c and names.c ---- */

/* Returns the row that is recorded as the heir of `data`, or NULL. Unlike fsm_data_heir, it does not follow a
 * copy that another owner has adopted. Commands of the log use it, and all releases must apply a command
 * alike, so this rule cannot change. */
const struct fsm_data *data_recorded_heir(const struct fsm *fsm, const struct fsm_data *data);
/* Finds the owner that `word` means in a command of the log, and returns the number of candidates: 0, 1, or 2
 * for more. It works like fsm_data_resolve, but finds heirs with data_recorded_heir, so it cannot change. */
unsigned data_resolve_in_command(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner);

/* ---- data_doubts.c ---- */

/* Records at a restore that new data must wait for the return of every registered drone. */
void data_await_drones(struct fsm *fsm);
/* Ends a restored cluster's wait for the drones that have the name or the address in `registration`. If
 * `registration` is NULL, ends the wait for all drones. */
void data_end_wait(struct fsm *fsm, const struct fsm_command *registration);
/* Records that a restored cluster may create new data as soon as no drone is awaited any more. */
void data_release(struct fsm *fsm);

#endif
