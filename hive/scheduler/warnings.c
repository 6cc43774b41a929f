/* The warnings about tasks and their data. */
#include "hive/encoding.h"
#include "scheduler/control.h"
#include "scheduler/data_advice.h"

struct search {
    const struct fsm *fsm;
    bool needs_new_data;
};

/* Records in the search whether the task waits for its first data, and ends the visit if it does. */
static bool check_data(const struct fsm_task *task, void *context)
{
    struct search *search = context;
    search->needs_new_data = task->state == FSM_TASK_PENDING && task->slot && !fsm_data_of(search->fsm, task);
    return !search->needs_new_data;
}

/* Adds a warning if a restored cluster waits for a drone or for 'hive data confirm' before it creates new
 * data. A cluster in which no task waits for new data, such as one with only keys, needs no confirmation. */
static void warn_of_restore(const struct fsm *fsm, bool has_pending, struct queen_status *status)
{
    struct search search = {.fsm = fsm};
    const char *address, *drone = fsm_data_awaited_drone(fsm, &address);
    if (!drone && has_pending && !fsm_data_is_complete(fsm))
        fsm_task_each_unfinished(fsm, check_data, &search);
    if (drone)
        status_warn(status, "tasks-data-unconfirmed",
                    "new data waits for 'hive data confirm', or for %s to return",
                    hive_drone_label(drone, address));
    else if (search.needs_new_data)
        status_warn(status, "tasks-data-unconfirmed",
                    "since the restore, new data waits for 'hive data confirm'");
}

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
    warn_of_restore(queen_state(controller->config.queen), all->waiting_ms > 0, status);
    warn_of_crowding(&controller->scheduler, status);
    if (controller->is_leading && data_describe_loss(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-missing", "%s", text);
    if (controller->is_leading && data_describe_stray(&controller->scheduler, text, sizeof text))
        status_warn(status, "tasks-data-copy", "%s", text);
    return all;
}
