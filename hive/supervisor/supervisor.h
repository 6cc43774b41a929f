/* The process that runs the program of one task: 'hive supervise DIRECTORY', started by the drone. It
 * outlives the drone, so that a new one finds the task again, and keeps the program's output and result in
 * the directory (task_directory.h).
 *
 *     SIGTERM    stop the task. The value of a queued signal is the least grace period, in ms
 *     SIGUSR1    look for new commands (commands.h)
 *     SIGUSR2    the drone or its cluster is stopping: stop the task soon, and report it as lost
 *
 * The signals that mean something else to a node do no harm, since 'killall' sends them to both.
 *
 * Standard output must be a pipe: it gets a NUL once the program is ready, and is closed. If that takes time,
 * and the terms of the task allow it, SUPERVISOR_STARTED comes before. */
#ifndef DRONE_SUPERVISOR_H
#define DRONE_SUPERVISOR_H

#include "hive/process.h"

#define SUPERVISOR_VERB    "supervise"
#define SUPERVISOR_STARTED 's'

/* In the parent of the task's directory: pid and start time of the drone, the longest grace period (in ms)
 * that programs get when it stops, and its range of ports. The launcher removes it if no drone is
 * expected back. */
#define SUPERVISOR_DRONE_FILE "drone"

/* There, too: exists if programs that are stopping keep their grace period when that file is removed. */
#define SUPERVISOR_SPARED_FILE "spared"

/* There, too: exists if the last drone had --on-exit keep. The launcher then does not stop the programs. */
#define SUPERVISOR_KEPT_FILE "kept"

/* In the task's directory, if the program is the client of a container engine: the command that removes the
 * container, as in exec_spec.h. */
#define SUPERVISOR_REMOVAL_FILE "removal"

/* There, too: the command that sends the container its image's stop signal. It fails if the client should get
 * SIGTERM instead. */
#define SUPERVISOR_STOP_FILE "stop"

/* There, too: the command that runs another one in the container, whose name is its last word. */
#define SUPERVISOR_ENTRY_FILE "entry"

/* There, too: the container's variables. */
#define SUPERVISOR_ENV_FILE "env"

/* There, too: the engine writes the container's id into it. Before that, it may pull the image. */
#define SUPERVISOR_CONTAINER_FILE "container"

/* In the task's directory, unless it is a container: the path of its control group, or why it has none. */
#define SUPERVISOR_GROUP_FILE "cgroup"

/* In the task's directory: hive_process_session_name() of the program, if it has one. */
#define SUPERVISOR_SESSION_FILE "session"

/* In the task's directory, while the program runs: its working directory by default. */
#define SUPERVISOR_WORK_DIRECTORY "work"

/* An environment variable of the program, and so of all that it starts, by which they are found if their
 * supervisor was killed: "NAME=VALUE", owned by the caller. */
char *supervisor_mark(struct hive_process supervisor);

/* Removes the SUPERVISOR_WORK_DIRECTORY that has this path, which can take long. */
void supervisor_remove_work(const char *work);

/* Runs the task to its end. Returns the exit status of this process, which has no other threads: above
 * EXIT_FAILURE, it is the errno because of which the program was not started. */
int supervisor_main(const char *directory);

/* True if this supervisor is alive, and its task's directory is known to be another one than `directory`. */
bool supervisor_runs_elsewhere(struct hive_process supervisor, const char *directory);

#endif
