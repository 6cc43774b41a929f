/* Starting processes that cannot outlive the launcher, and waiting for them. Main thread only: the kernel
 * sends the parent-death signal when the thread that forked ends. */
#ifndef CHILDREN_H
#define CHILDREN_H

#include <signal.h>
#include <stdbool.h>

#include "hive/error.h"
#include "hive/process.h"

struct spawn {
    /* Ends with NULL; argv[0] is the path of the program. */
    char *const *argv;
    /* "NAME=VALUE", ends with NULL; or NULL: that of the launcher. */
    char *const *environment;
    /* Its output is appended to this file, and it has a process group of its own and no terminal. NULL: it
     * shares the launcher's terminal and process group. */
    const char *log_path;
    /* What it receives when the launcher dies. */
    int death_signal;
    /* A listening socket that it inherits as with systemd's socket activation; 0: none. Stays open here. */
    int listener;
    /* Descriptors that become its standard input, output and error output; 0: as above. Stay open here. */
    int streams[3];
};

/* Returns once the program runs. 0, or a negative errno and a message. */
int spawn_start(const struct spawn *spawn, struct hive_process *process, struct hive_error *error);

/* The path of the program NAME in the launcher's own directory; the caller owns it. */
char *spawn_path_beside(const char *name);

/* 0, or a negative errno and a message if `path` cannot be executed. `option` is the one that selects another
 * program ("--hive"), or NULL. */
int spawn_check(const char *path, const char *option, struct hive_error *error);

/* Waits for the end of any process. False: it still runs after the timeout. */
bool await_end(struct hive_process process, int timeout_ms);

/* Blocks SIGINT, SIGTERM, SIGCHLD and (unless it is ignored: nohup) SIGHUP, and returns a signalfd for them,
 * or a negative errno. `before` gets the previous mask, or is NULL. Must be called before any thread starts.
 * Also ignores SIGPIPE: nodes must not be left behind because a terminal or pipe was closed. */
int await_signals(sigset_t *before);

/* Forwards Ctrl-C and the like, which `signals` has received, to a launcher. A closed terminal (SIGHUP)
 * does not count as a second request to end. True if the terminal was closed. */
bool forward_signals(int signals, struct hive_process launcher, bool *is_ending);

#endif
