/* Connects the standard streams of this process to a command on a drone. Thread: main. */
#ifndef CLI_EXEC_SESSION_H
#define CLI_EXEC_SESSION_H

#include "cli/cli.h"

struct exec_target {
    /* The command's URL, the key of its drone, and the name of the task for messages. */
    const char *url, *key, *label;
    const char *const *headers;
    const cJSON *argv;
    bool has_terminal, has_input;
    /* True if the drone accepts the modes of the terminal. Older drones refuse a request that has them. */
    bool takes_modes;
    /* How long requests may keep failing before the session gives up. */
    int64_t timeout_ms;
};

/* Runs the command on the drone, and relays its input, output and signals until it ends. Returns the exit
 * status of the command, or CLI_NO_RESULT after printing an error. */
int exec_session_run(const struct exec_target *target);

#endif
