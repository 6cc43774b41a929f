/* Processes: the standard streams of this one, and others, each identified by its pid and start time (pids
 * are reused, the pair is not). Thread-safe, except where noted. */
#ifndef HIVE_PROCESS_H
#define HIVE_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/error.h"

struct hive_process {
    pid_t pid;           /* 0: none */
    uint64_t started_at; /* clock ticks after boot, field 22 of /proc/PID/stat */
};

/* First call in main of every program: repairs what the caller may have left behind.
 * - Opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise the next file that is opened
 *   becomes a standard stream, and messages are written into it. Reading from or writing to such a stream
 *   still fails with EBADF, so lost input and output are reported. Exits if /dev/null cannot be opened.
 * - No signal is blocked, and SIGCHLD is not ignored: otherwise children have no exit status, or never seem
 *   to end. */
void hive_process_begin(void);

/* Process 1 of a container inherits all orphans, and ignores signals for which it has no handler. So if this
 * is process 1, the caller continues in a child, while the parent reaps orphans, passes signals on, and exits
 * like the child (after a signal: with 128 + its number). Call it before there are threads. If there can be
 * no child, the caller continues as process 1. */
void hive_process_fork_if_init(void);

/* Ends this program by SIGINT. After Ctrl-C, a shell ends its loops only if the signal has ended the program.
 * Exit status 130 is not enough. */
void hive_process_end_by_interrupt(void);

/* What SIGHUP means to this process. */
enum hive_hangup {
    HIVE_HANGUP_IGNORED, /* started by nohup */
    HIVE_HANGUP_ENDS,    /* its terminal was closed */
    HIVE_HANGUP_REOPENS, /* it has no terminal, so this is the request to reopen its log files */
};
enum hive_hangup hive_process_hangup(void);

/* True if this program is one of `make static`: then /proc/self/exe is the loader in lib/hive/, and `path`
 * (PATH_MAX bytes) becomes the file in bin/ that starts the program. */
bool hive_process_is_packed(char *path);

/* Raises the soft limit of open descriptors to the hard one. */
void hive_process_raise_descriptor_limit(void);

/* The listening TCP socket that this process was started with, as by systemd's socket activation. Returns a
 * descriptor (close-on-exec), -ENOENT if there is none, or -EINVAL and a message. Removes the variables that
 * announce it, so call it before any thread starts. */
int hive_process_take_listener(struct hive_error *error);

/* Like `execvp`, but returns the errno. `*lacks_interpreter`: the program exists, and what is missing is its
 * interpreter. Then the message of strerror misleads, and this text should follow it. */
int hive_process_exec(char **argv, bool *lacks_interpreter);
#define HIVE_NO_INTERPRETER                                                                                  \
    " (the file exists, but the interpreter that it names does not; "                                        \
    "perhaps its lines end with CR LF, as on Windows)"

/* The running process with this pid. `started_at` is 0 if there is none, or only a zombie. */
struct hive_process hive_process_of(pid_t pid);

/* True if this process still runs. Without a free descriptor: if any process has its pid. */
bool hive_process_is_alive(struct hive_process process);

/* True if it is stopped (SIGSTOP). */
bool hive_process_is_stopped(struct hive_process process);

/* Sends `signal_number` to this process only: 0 or -ESRCH (or another negative errno). Race-free (pidfd):
 * another process that got the same pid meanwhile is not affected. Without two free descriptors, only
 * children of this process can be signalled. */
int hive_process_signal(struct hive_process process, int signal_number);

/* Sends the signal to all processes that this one has started at `since` or later (see started_at), and to
 * their descendants, and returns how many there are. If this process is a subreaper (prctl), also to those
 * whose parent has ended. Those that have ended count until they are reaped: the search is not atomic, and
 * can miss their children. So for a subreaper, 0 proves that none is left. */
size_t hive_process_signal_descendants(uint64_t since, int signal_number);

/* Sends SIGCONT to those of them that are stopped: only then do they receive other signals. */
void hive_process_continue_descendants(uint64_t since);

/* Stops them, and waits until none that it may signal is running, or for three seconds. */
void hive_process_stop_descendants(uint64_t since);

/* Kills the children of this process that belong to the session, each with its process group. Returns false
 * if there is none. A subreaper that repeats this whenever a child has ended kills the whole session. */
bool hive_process_kill_children(pid_t session);

/* Sends the signal to all processes that were started with this environment variable ("NAME=VALUE"), and
 * returns how many there are. Not found are those whose environment this process may not read. If
 * descriptors are lacking for the search, the result is at least 1. */
size_t hive_process_signal_marked(const char *variable, int signal_number);

/* A name for the session of this process that no other session gets, even if its id is reused or the machine
 * is restarted. Owned by the caller. NULL if the process is gone, or the kernel has no autogroups. */
char *hive_process_session_name(pid_t pid);

/* Sends the signal to all processes of the session with this name, and returns how many there are. */
size_t hive_process_signal_session(const char *name, int signal_number);

#endif
