/* Ends orphans, which are programs whose drone was killed. They wait for the drone to return, and those with
 * data wait for ever. */
#ifndef PROCESS_ORPHANS_H
#define PROCESS_ORPHANS_H

#include <stdbool.h>

/* The hidden verb of a stopper: 'launcher stop-orphans stop|kill DATA_DIRECTORY'. */
#define ORPHANS_STOPPER "stop-orphans"

/* How long a stopper waits for programs that were killed. The removal of a container takes less. */
#define ORPHANS_KILL_MS 10000

/* Runs a stopper, and returns the exit status of its process. It stops the orphans of the drone whose data is
 * in `data_directory`, and waits for their end. They get their grace period, unless `must_kill`. Prints
 * warnings about slow stops, and about programs that may still run. */
int orphans_stop_main(const char *data_directory, bool must_kill);

/* Makes the orphaned programs of the cluster in `directory` stop waiting for their drones. They then end
 * within HIVE_TASK_ORPHAN_MS, unless the cluster is started again. Call it once all nodes have ended. It is
 * for the orphans that no stopper has stopped, as after a crash of the launcher. */
void orphans_dismiss(const char *directory);

/* Records in a node's data directory that the user has not asked to kill its programs. Programs that are
 * stopping then keep their grace period after orphans_dismiss. Does nothing for a queen. */
void orphans_spare(const char *data_directory);

#endif
