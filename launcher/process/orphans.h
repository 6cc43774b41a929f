/* Programs whose drone was killed. They wait for its return, those with data for ever. */
#ifndef PROCESS_ORPHANS_H
#define PROCESS_ORPHANS_H

/* Call once all nodes of the cluster in this directory have ended. Their programs then end within
 * HIVE_TASK_ORPHAN_MS, unless the cluster is started again. */
void orphans_dismiss(const char *directory);

#endif
