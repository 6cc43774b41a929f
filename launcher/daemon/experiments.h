/* Experiments: a lesson, chaos or a split vote changes a running cluster for a while. When it ends, even by
 * SIGKILL, the nodes and links return to what they were when it began. The event loop's thread only. */
#ifndef EXPERIMENTS_H
#define EXPERIMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "control/network_faults.h"
#include "daemon/nodes.h"
#include "hive/limits.h"
#include "hive/process.h"

struct experiment {
    /* Identifies the experiment, which ends with this process at the latest. */
    struct hive_process process;
    /* As they were at the beginning. Owned. */
    struct links links;
    char (*running)[HIVE_NAME_BYTES];
    size_t running_count;
    struct experiment *next;
};

/* Keeps the present state of nodes and links, instead of an earlier one for that process. */
void experiments_begin(struct experiment **experiments, const struct nodes *nodes,
                       struct hive_process process);

/* NULL: there is none of that process. */
const struct experiment *experiments_find(const struct experiment *experiments, struct hive_process process);

/* Restores the links, and starts or resumes the nodes that ran at the beginning. Other nodes stay as they
 * are. False: nothing was done, because a node is just being paused or resumed. Call it again when that is
 * done. */
bool experiment_undo(const struct experiment *experiment, struct nodes *nodes);

/* Forgets it. */
void experiments_remove(struct experiment **experiments, struct hive_process process);

/* Undoes and forgets the experiments whose processes have ended. */
void experiments_undo_abandoned(struct experiment **experiments, struct nodes *nodes);

#endif
