/* When a cluster has ended, so have its programs, and the user knows of each save that was cut off.
 *
 * A drone that stops waits for its programs, but one that was killed leaves them behind. So at the end of the
 * cluster, a stopper (process/orphans.h) takes the place of a drone that is down, on that drone's machine.
 * The stopper counts as the node's process. Thus the launcher and 'launcher stop' wait for it as for a
 * drone, and a second request kills it. Another stopper then kills the programs. */
#ifndef DAEMON_STOPPER_H
#define DAEMON_STOPPER_H

#include "daemon/nodes.h"

/* Warns of the slow stops on node `i` since the last call. Call it before the node gets SIGTERM or SIGKILL.
 * Does nothing for a node on another host, whose agent does the same. Returns the number of programs that
 * have not ended. */
size_t stopper_check(struct nodes *nodes, size_t i);

/* Returns true if the drone `i` uses the launcher's data directory. Only then can its programs be found. */
bool stopper_knows_directory(const struct nodes *nodes, size_t i);

/* Starts a stopper for node `i`, which must be down, if the cluster is ending and the node may have left
 * programs behind. Warns if that is not possible. */
void stopper_start(struct nodes *nodes, size_t i);

/* Reports the warnings that the stopper or the agent of node `i` has written to the node's log. */
void stopper_copy_warnings(struct nodes *nodes, size_t i);

/* Handles the end of the stopper of node `i`. `status` is as of waitpid. */
void stopper_take_end(struct nodes *nodes, size_t i, int status);

#endif
