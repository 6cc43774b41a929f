/* What the leader reports to people about data. No command that these texts suggest deletes a write. */
#ifndef SCHEDULER_DATA_ADVICE_H
#define SCHEDULER_DATA_ADVICE_H

#include "scheduler/data_places.h"

/* Describes data that has vanished from its drone; its program may still run. An original that has
 * an heir does not count. Returns false if no data has vanished. */
bool data_describe_loss(const struct scheduler *scheduler, char *text, size_t bytes);
/* Describes a copy that could be mistaken for the current one, unless a user has knowingly replaced it.
 * Returns false if the drones report no such copy. */
bool data_describe_stray(const struct scheduler *scheduler, char *text, size_t bytes);

/* What the user can do with such a copy. False: it is none. */
bool data_advise_stray(const struct scheduler *scheduler, const struct live_drone *drone,
                       const struct data_copy *copy, char text[HIVE_ERROR_BYTES]);
/* Why a task cannot start there, and what the user can do. `copy_failure`: see struct scheduler_item. */
void data_advise_waiting(const struct fsm *fsm, const struct fsm_data_owner *owner,
                         const struct data_place *place, const char *copy_failure,
                         char text[HIVE_ERROR_BYTES]);

#endif
