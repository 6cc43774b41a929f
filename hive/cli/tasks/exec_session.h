/* Connects the standard streams of this process to a command on a drone. Thread: main. */
#ifndef CLI_EXEC_SESSION_H
#define CLI_EXEC_SESSION_H

#include "cli/cli.h"

struct exec_target {
    /* The command's URL, the key of its drone, and the task for messages. */
    const char *url, *key, *label;
    const char *const *headers;
    const cJSON *argv;
    bool has_terminal, has_input;
    /* Older drones refuse a request with the modes of the terminal. */
    bool takes_modes;
    /* How long requests may fail. */
    int64_t timeout_ms;
};

/* Returns the exit status of the command, or CLI_NO_RESULT after a message. */
int exec_session_run(const struct exec_target *target);

#endif
