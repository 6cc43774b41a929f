/* What the handlers of tasks need to know about projects. */
#ifndef API_PROJECTS_H
#define API_PROJECTS_H

#include "hive/json.h"
#include "state/tasks.h"

/* How far drones have come with fetching the files of tasks, as seen from their requests. The table is small,
 * so the record of one task can displace that of another. */
struct project_fetches {
    struct project_fetch {
        uint64_t task;
        uint32_t attempt, requests, percent;
    } recent[64];
    char explanation[64];
};

/* Returns a text that says that the task, or an instance of this service, waits for the files of its project.
 * Returns NULL if it does not. The text is valid until the next call. */
const char *projects_explain_wait(struct project_fetches *fetches, const struct fsm *fsm,
                                  const struct fsm_task *task);

/* Returns a checked description as the JSON text that the state stores: with its project first
 * (FSM_PROJECT_PREFIX), and the other members sorted, so that equal documents have equal texts. The caller
 * frees the text. */
char *projects_print_spec(const cJSON *spec);

#endif
