/* The warnings about tasks and their data. */
#include "scheduler/control.h"
#include "scheduler/data_places.h"

static void warn_of_crowding(const struct scheduler *scheduler, struct queen_status *status)
{
    const struct scheduler_item *item = LIST_FIRST(&scheduler->crowded);
    struct fsm_task service;
    char id[HIVE_ID_BYTES];
    if (!item || !fsm_task_get(scheduler->fsm, item->task, &service))
        return;
    fsm_task_id(service.number, id);
    status_warn(status, "tasks-crowded", "instances of %s share a drone while another has none: %s",
                *service.name ? service.name : id,
                item->policy.needs.data ? "see 'hive data'" : "'hive restart' spreads them");
}

const struct shortfalls *controller_add_warnings(struct controller *controller, struct queen_status *status)
{
    const struct shortfalls *all = shortfall_survey(controller);
    char text[sizeof status->warnings->detail];
    /* The worst first: a narrow screen shows only one. */
    for (enum shortfall_kind kind = shortfall_worst(all->kinds); shortfall_terms[kind].warning; kind--) {
        shortfall_describe(controller, all, kind, text, sizeof text);
        if (*text)
            status_warn(status, shortfall_terms[kind].warning, "%s", text);
    }
    warn_of_crowding(&controller->scheduler, status);
    if (controller->is_leading && data_place_describe_loss(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-missing", "%s", text);
    if (controller->is_leading && data_place_describe_stray(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-copy", "%s", text);
    return all;
}
