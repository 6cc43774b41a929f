/* The process of one command of 'hive exec', with its pipes or its terminal. The caller is a subreaper. */
#ifndef SUPERVISOR_COMMAND_PROCESS_H
#define SUPERVISOR_COMMAND_PROCESS_H

#include "supervisor/launch.h"
#include "supervisor/streams.h"

struct command_process {
    pid_t pid;
    /* Indexed by its descriptors, and not blocking; -1: closed. With a terminal, errors go to the output. */
    int ends[STREAMS];
    bool has_terminal;
    /* In a container: a variable by which its processes are found; else NULL. */
    char *mark;
};

/* Starts "argv" of the request, with a terminal if that has "terminal". Call it in the task's directory.
 * 0 or a negative errno. */
int command_process_start(struct command_process *process, const struct launch *launch, const cJSON *request);

/* Gives its terminal the "rows" and "columns" of the request, if there are any. */
void command_process_resize(const struct command_process *process, const cJSON *request);

/* Also to all that it has started. */
void command_process_signal(const struct command_process *process, int number);

#endif
