/* hivetop without a terminal, which watches the simulated cluster. What it shows is compared with the
 * truth. */
#ifndef SIM_PANELS_DASHBOARD_H
#define SIM_PANELS_DASHBOARD_H

#include "hive/events.h"

void dashboard_begin(void);

/* Checks the list of events and the stops of the key {, and frees everything. */
void dashboard_finish(void);

/* Polls the queens, and checks the panel of the election or the write, and the diagram of `launcher why`.
 * If the cluster `is_settled`, because its last fault is long ago, the header and the questions are
 * checked as well. */
void dashboard_poll(bool is_settled);

/* Adds an event of the dashboard's own write. */
void dashboard_add_event(int queen, enum hive_event_kind kind, uint64_t value, uint64_t to);

#endif
