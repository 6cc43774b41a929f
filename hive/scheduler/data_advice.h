/* What the leader reports to people about data; see state/data.c for the terms. No command that these texts
 * suggest loses a write. */
#ifndef SCHEDULER_DATA_ADVICE_H
#define SCHEDULER_DATA_ADVICE_H

#include "scheduler/data_places.h"

/* Writes a warning about the first data that has vanished from its drone to `text`. The data's program may
 * still run. An original that has an heir does not count. Returns false if no data has vanished. */
bool data_describe_loss(const struct scheduler *scheduler, char *text, size_t bytes);
/* Writes a warning about the first stray copy to `text`: a copy that could be mistaken for the current one,
 * and that no user has knowingly replaced. Returns false if the drones report no such copy. */
bool data_describe_stray(const struct scheduler *scheduler, char *text, size_t bytes);

/* Writes to `text` what the user can do with a stray copy, which is one that could be mistaken for the
 * current copy. Returns false if `copy` is no stray. */
bool data_advise_stray(const struct scheduler *scheduler, const struct live_drone *drone,
                       const struct data_copy *copy, char text[HIVE_ERROR_BYTES]);
/* Writes to `text` why a task of this owner cannot start on its data, and what the user can do.
 * `copy_failure` is the drone's reason why it could not copy or compare the data, or NULL. */
void data_advise_waiting(const struct fsm *fsm, const struct fsm_data_owner *owner,
                         const struct data_place *place, const char *copy_failure,
                         char text[HIVE_ERROR_BYTES]);

#endif
