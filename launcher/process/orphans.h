/* Ends orphans, which are programs whose drone was killed. They wait for the drone to return, and those with
 * data wait for ever. */
#ifndef PROCESS_ORPHANS_H
#define PROCESS_ORPHANS_H

/* Makes the orphaned programs of the cluster in `directory` stop waiting for their drones. They then end
 * within HIVE_TASK_ORPHAN_MS, unless the cluster is started again. Call it once all nodes have ended. */
void orphans_dismiss(const char *directory);

#endif
