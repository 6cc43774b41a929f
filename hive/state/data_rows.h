/* The rows of the table of data. Private to this folder. */
#ifndef STATE_DATA_ROWS_H
#define STATE_DATA_ROWS_H

#include "state/tables.h"

#define COPY_BYTES(array, bytes) snprintf(array, sizeof(array), "%.*s", (int)(bytes).size, (bytes).data)

/* True if the owner has a row, or one can be added. */
bool data_has_room(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Adds or replaces the row of its owner. `data` must not point into the table. */
void data_put(struct fsm *fsm, const struct fsm_data *data);
void data_remove(struct fsm *fsm, const struct fsm_data_owner *owner);

/* These also find rows that were given up: that of the owner, the first that is not less, and the next. */
const struct fsm_data *data_row_of(const struct fsm *fsm, const struct fsm_data_owner *owner);
const struct fsm_data *data_row_from(const struct fsm *fsm, const struct fsm_data_owner *owner);
const struct fsm_data *data_row_next(const struct fsm_data *data);

/* ---- data_heirs.c and names.c ---- */

/* These two are fsm_data_heir and fsm_data_resolve as commands of the log see them: they do not follow a copy
 * that another owner has adopted. All releases must apply a command alike, so these rules cannot change. */
const struct fsm_data *data_recorded_heir(const struct fsm *fsm, const struct fsm_data *data);
unsigned data_resolve_in_command(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner);

/* ---- data_doubts.c ---- */

/* At a restore: all drones that are registered. */
void data_await_drones(struct fsm *fsm);
/* For the drones with the name or address of this command; NULL: for all. */
void data_end_wait(struct fsm *fsm, const struct fsm_command *registration);
/* From now on, only awaited drones delay new data. */
void data_release(struct fsm *fsm);

#endif
