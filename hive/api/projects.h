/* What the handlers of tasks need to know about projects. */
#ifndef API_PROJECTS_H
#define API_PROJECTS_H

#include "hive/json.h"
#include "state/tasks.h"

/* How far drones have come with fetching, as seen from their requests. Tasks can displace each other. */
struct project_fetches {
    struct project_fetch {
        uint64_t task;
        uint32_t attempt, requests, percent;
    } recent[64];
    char explanation[64];
};

/* Why a task, or an instance of this service, has not started, if that is because of its project; or NULL.
 * Valid until the next call. */
const char *projects_explain_wait(struct project_fetches *fetches, const struct fsm *fsm,
                                  const struct fsm_task *task);

/* The text of a checked specification, as the state needs it (FSM_PROJECT_PREFIX). Equal documents have equal
 * texts. Owned by the caller. */
char *projects_print_spec(const cJSON *spec);

#endif
