/* Decides when a restored cluster may create new data; see data.c for the overview.
 *
 * A restored cluster lacks the records of data that began after its backup, so a service could start empty
 * although a drone has its files. The cluster therefore creates new data only after a user has confirmed
 * that, or after a user has released all tasks and the drones of the backup are back.
 *
 * Both facts are stored as rows that were given up: the row FSM_UNRECORDED_DATA for the confirmation or
 * release, and one row for each drone that is still awaited, named like the drone with a leading '?'. */
#include "state/data_rows.h"

static struct fsm_data_owner unrecorded(void)
{
    return fsm_data_owner_parse(fsm_bytes_of(FSM_UNRECORDED_DATA));
}

/* Returns the row of the awaited drone after `row`, or of the first one if `row` is NULL. Returns NULL after
 * the last one. */
static const struct fsm_data *next_awaited(const struct fsm *fsm, const struct fsm_data *row)
{
    row = row ? data_row_next(row) : data_row_from(fsm, &(struct fsm_data_owner){.name = "?\x01"});
    return row && *row->owner.name == '?' ? row : NULL;
}

/* Returns true if a user has released all tasks or confirmed new data since the restore. */
static bool is_released(const struct fsm *fsm)
{
    const struct fsm_data_owner owner = unrecorded();
    return fsm_data_was_given_up(fsm, &owner);
}

bool fsm_data_is_complete(const struct fsm *fsm)
{
    return !fsm_is_restored(fsm) || (is_released(fsm) && !next_awaited(fsm, NULL));
}

const char *fsm_data_awaited_drone(const struct fsm *fsm, const char **address)
{
    const struct fsm_data *row = is_released(fsm) ? next_awaited(fsm, NULL) : NULL;
    if (!row)
        return NULL;
    *address = row->drone;
    return row->owner.name + 1;
}

/* Adds the row that records that the restored cluster waits for this drone. Always returns true. */
static bool await_drone(const struct fsm_drone *drone, void *fsm)
{
    struct fsm_data row = {.owner = unrecorded(), .phase = FSM_DATA_IS_GIVEN_UP};
    snprintf(row.owner.name, sizeof row.owner.name, "?%s", drone->name);
    snprintf(row.drone, sizeof row.drone, "%s", drone->address);
    if (data_has_room(fsm, &row.owner))
        data_put(fsm, &row);
    return true;
}

void data_await_drones(struct fsm *fsm)
{
    if (fsm->format >= 6)
        fsm_drone_each(fsm, "", await_drone, fsm);
}

void data_end_wait(struct fsm *fsm, const struct fsm_command *registration)
{
    for (const struct fsm_data *row = next_awaited(fsm, NULL), *next; row; row = next) {
        const struct fsm_data_owner owner = row->owner;
        next = next_awaited(fsm, row);
        if (!registration || fsm_bytes_compare(registration->name, fsm_bytes_of(owner.name + 1)) == 0 ||
            fsm_bytes_compare(registration->drone, fsm_bytes_of(row->drone)) == 0)
            data_remove(fsm, &owner);
    }
}

void data_release(struct fsm *fsm)
{
    const struct fsm_data row = {.owner = unrecorded(), .phase = FSM_DATA_IS_GIVEN_UP};
    if (!fsm_data_is_complete(fsm) && data_has_room(fsm, &row.owner))
        data_put(fsm, &row);
}
