/* Finding the launcher's programs, and waiting for processes and signals. Main thread only. */
#ifndef CHILDREN_H
#define CHILDREN_H

#include <signal.h>
#include <stdbool.h>

#include "base/spawn.h"
#include "hive/error.h"
#include "hive/process.h"
#include "process/signal_queue.h"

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

/* Records a signal that this process has received. Returns true if the signal is the user's second request
 * to stop (see base/stop_signal.h). `is_ending`: the stop has already begun. */
bool record_end_signal(const struct queued_signal *taken, bool is_ending);

/* Forwards Ctrl-C and the like, which `signals` has received, to a launcher. A closed terminal (SIGHUP)
 * does not count as a second request to end. True if the terminal was closed. */
bool forward_signals(struct signal_queue *signals, struct hive_process launcher, bool *is_ending);

#endif
