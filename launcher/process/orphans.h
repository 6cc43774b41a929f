/* Ends orphans, which are programs whose drone was killed. They wait for the drone to return, and those with
 * data wait for ever. */
#ifndef PROCESS_ORPHANS_H
#define PROCESS_ORPHANS_H

/* Makes the orphaned programs of the cluster in `directory` stop waiting for their drones. They then end
 * within HIVE_TASK_ORPHAN_MS, unless the cluster is started again. Call it once all nodes have ended. */
void orphans_dismiss(const char *directory);

/* Records in a node's data directory that Hive kills the node by itself, and not at the user's request.
 * Programs that the node was stopping then keep their grace period after orphans_dismiss. Does nothing for a
 * queen. */
void orphans_spare(const char *data_directory);

#endif
