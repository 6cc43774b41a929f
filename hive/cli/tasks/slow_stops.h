/* Warns if a task with data was killed at the end of its grace period, or has used more than half of that
 * period. A warning does not change the exit status of a verb. Thread: main. */
#ifndef CLI_TASKS_SLOW_STOPS_H
#define CLI_TASKS_SLOW_STOPS_H

#include "cli/tasks/task.h"

/* Remembers the unfinished attempts of a task with data, or those of its instances or runs. `task` is the
 * answer to GET /tasks/ID, or NULL. Call it before a change that can stop them, and again during the wait to
 * include new instances. */
void cli_slow_stops_watch(const struct cli *cli, const cJSON *task);
/* Requests the task `id`, and passes it to cli_slow_stops_watch. Prints errors. */
enum hive_exit cli_slow_stops_watch_id(const struct cli *cli, const char *id);
/* Remembers the unfinished attempts with data on the drone at `address`. */
void cli_slow_stops_watch_drone(const struct cli *cli, const char *address);

/* Prints one warning for each remembered task that has had a slow stop since, and forgets all tasks. */
void cli_slow_stops_warn(const struct cli *cli);
/* Prints a warning if the last attempt of the task `id` has ended with a slow stop. */
void cli_slow_stops_warn_of(const struct cli *cli, const char *id);

#endif
