/* Every queen looks up all host names in advance, since it may have to forward requests, or lead, while no
 * name server answers. */
#include "node/name_keeper.h"

#include "base/handle.h"
#include "hive/memory.h"
#include "http/names.h"
#include "queen/queen.h"
#include "state/tasks.h"

#define INTERVAL_MS 1000

struct name_keeper {
    uv_timer_t timer;
    struct queen *queen;
};

static bool keep_drone(const struct fsm_drone *drone, void *context)
{
    (void)context;
    names_keep(drone->address);
    return true;
}

static void keep_all(uv_timer_t *timer)
{
    const struct name_keeper *keeper = timer->data;
    struct raft_configuration members;
    fsm_drone_each(queen_state(keeper->queen), "", keep_drone, NULL);
    queen_members(keeper->queen, &members, NULL);
    for (size_t i = 0; i < members.count; i++)
        names_keep(members.members[i].address);
    names_expire();
}

struct name_keeper *name_keeper_start(uv_loop_t *loop, struct queen *queen)
{
    struct name_keeper *keeper = hive_calloc(1, sizeof *keeper);
    keeper->queen = queen;
    keeper->timer.data = keeper;
    uv_timer_init(loop, &keeper->timer);
    uv_timer_start(&keeper->timer, keep_all, 0, INTERVAL_MS);
    return keeper;
}

void name_keeper_stop(struct name_keeper *keeper)
{
    if (keeper)
        uv_close((uv_handle_t *)&keeper->timer, handle_free_owner);
}
