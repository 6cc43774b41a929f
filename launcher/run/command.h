/* Runs the user's command as a child that shares the terminal and the open files. Use it on the main thread
 * only. */
#ifndef RUN_COMMAND_H
#define RUN_COMMAND_H

#include "base/child.h"
#include "hive/api.h"
#include "hive/cluster_file.h"

struct command {
    struct child child;
    int signals; /* signalfd */
};

/* Sets the environment variables by which programs find the cluster, in this process. */
void command_set_environment(const struct hive_cluster_file *cluster_file, const struct hive_target *target);

/* Keeps the signals that would end this process for the command, so call it before threads start. Returns 0,
 * or a negative errno and a message. */
int command_init(struct command *command, struct hive_error *error);

/* Starts the command `words`. A program that cannot be run ends with status 126 or 127. */
void command_start(struct command *command, const struct hive_strings *words);

/* Passes the pending signals on to the command, and records if the command has ended. Call it when `signals`
 * is readable. */
void command_take_signals(struct command *command);

/* Ends the processes that the command has left, and closes `signals`. Does nothing if `command` is zeroed. */
void command_finish(struct command *command);

#endif
