/* The user's command, as a child that shares the terminal and the open files. Main thread only. */
#ifndef RUN_COMMAND_H
#define RUN_COMMAND_H

#include "base/child.h"
#include "hive/api.h"
#include "hive/cluster_file.h"

struct command {
    struct child child;
    int signals; /* signalfd */
};

/* Sets the variables by which programs find the cluster, in this process. */
void command_set_environment(const struct hive_cluster_file *cluster_file, const struct hive_target *target);

/* Call it before threads start. From here on, the signals that would end this process go to the command.
 * 0, or a negative errno and a message. A program that cannot be run ends with status 126 or 127. */
int command_start(struct command *command, const struct hive_strings *words, struct hive_error *error);

/* Call it when `signals` is readable. */
void command_take_signals(struct command *command);

/* Ends what the command has left. Does nothing if it is zeroed. */
void command_finish(struct command *command);

#endif
