/* Starts programs and waits for them. Any thread may call these functions, but the kernel sends the death
 * signal when the calling thread ends. */
#ifndef BASE_SPAWN_H
#define BASE_SPAWN_H

#include <stdbool.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/process.h"

/* Exit statuses, as in a shell. */
#define SPAWN_CANNOT_RUN 126
#define SPAWN_NOT_FOUND  127

/* Values of `streams` besides descriptors. */
#define SPAWN_NULL    (-1) /* /dev/null */
#define SPAWN_CAPTURE (-2) /* the output of spawn_run */

struct spawn {
    /* The arguments, ending with NULL. argv[0] is the path of the program, or with `searches_path` its
     * name. */
    char *const *argv;
    bool searches_path;
    /* The variables as "NAME=VALUE", ending with NULL. With NULL, the program inherits those of this
     * process. */
    char *const *environment;
    /* The program's working directory, or NULL for that of this process. */
    const char *directory;
    /* If this is set, the program's output is appended to this file, and it has its own process group and no
     * terminal. With NULL, it shares the terminal and, unless `has_own_group`, the process group. */
    const char *log_path;
    bool has_own_group;
    /* The signal that the program receives when this process dies, or 0 for none. */
    int death_signal;
    /* A listening socket that the program inherits as with systemd's socket activation, or 0 for none. It
     * stays open in this process. */
    int listener;
    /* Descriptors that become the program's standard input, output and error. With 0, a stream is inherited,
     * or follows `log_path`. They stay open in this process. */
    int streams[3];
};

/* Starts the program that `spawn` describes, and returns once it runs. The program inherits no other
 * descriptors, and ignores no signal. Returns 0, or a negative errno and a message. */
int spawn_start(const struct spawn *spawn, struct hive_process *process, struct hive_error *error);

/* Starts a user's command as a shell would: it is searched in $PATH, and inherits open files and ignored
 * signals other than SIGPIPE. Does not wait for exec. If that fails, the child prints `prefix` and the
 * reason, and exits with SPAWN_CANNOT_RUN or SPAWN_NOT_FOUND. */
int spawn_start_command(const struct spawn *spawn, const char *prefix, struct hive_process *process,
                        struct hive_error *error);

/* Waits for the end of a child. Returns its status as of waitpid. */
int spawn_wait(pid_t pid);

/* Waits for the end of a child, and returns its status as of waitpid. Kills the child after the timeout, or
 * once the descriptor `cancel`, which may be -1, is readable. */
int spawn_wait_at_most(pid_t pid, int timeout_ms, int cancel);

/* Runs a program to its end, and appends the streams with SPAWN_CAPTURE to `output` (or NULL). Returns its
 * status as of waitpid, or a negative errno and a message if it could not be started. */
int spawn_run(const struct spawn *spawn, struct hive_buffer *output, struct hive_error *error);

/* Returns what a shell reports for a status of waitpid: the exit status, or 128 + the signal. */
int spawn_shell_status(int status);

#endif
