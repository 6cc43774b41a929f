/* The process of one command of 'hive exec', with its pipes or its terminal. The caller is a subreaper. */
#ifndef SUPERVISOR_COMMAND_PROCESS_H
#define SUPERVISOR_COMMAND_PROCESS_H

#include "supervisor/launch.h"
#include "supervisor/streams.h"

struct command_process {
    pid_t pid;
    /* This process's non-blocking ends of the command's standard streams, indexed by the command's
     * descriptors. A closed end is -1. With a terminal, errors go to the output. */
    int ends[STREAMS];
    bool has_terminal;
    /* In a container, the environment variable by which the command's processes are found; otherwise NULL. */
    char *mark;
};

/* Starts the command in the request's "argv", with a terminal if the request has "terminal". Call it in the
 * task's directory. Returns 0 or a negative errno. */
int command_process_start(struct command_process *process, const struct launch *launch, const cJSON *request);

/* Resizes the command's terminal to the "rows" and "columns" of the request, if the request has them. */
void command_process_resize(const struct command_process *process, const cJSON *request);

/* Sends the signal to the command and to all processes that the command has started. */
void command_process_signal(const struct command_process *process, int number);

#endif
