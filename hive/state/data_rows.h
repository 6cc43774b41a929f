/* The rows of the table of data. Private to data.c and data_changes.c. */
#ifndef STATE_DATA_ROWS_H
#define STATE_DATA_ROWS_H

#include "state/tables.h"

#define COPY_BYTES(array, bytes) snprintf(array, sizeof(array), "%.*s", (int)(bytes).size, (bytes).data)

/* True if the owner has a row, or one can be added. */
bool data_has_room(const struct fsm *fsm, const struct fsm_data_owner *owner);
/* Adds or replaces the row of its owner. `data` must not point into the table. */
void data_put(struct fsm *fsm, const struct fsm_data *data);
void data_remove(struct fsm *fsm, const struct fsm_data_owner *owner);

#endif
