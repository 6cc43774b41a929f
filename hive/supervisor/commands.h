/* The commands of 'hive exec', which run beside a task's program. For each, the supervisor forks a server
 * (command_server.h), to which the drone passes the client's requests. So a command survives a restart of the
 * drone, and ends with the task. In the task's directory:
 *
 *     commands/                exists if the supervisor takes commands
 *     commands/NAME/           stays for a while after the end, so that a repeated request starts nothing
 *     commands/NAME/request    from the drone, which then sends COMMANDS_SIGNAL
 *     commands/NAME/taken      the same file, while its server runs
 *     commands/NAME/socket     of that server
 *
 * If the disk is full, commands/NAME is a link to a folder in memory, which its server removes. */
#ifndef SUPERVISOR_COMMANDS_H
#define SUPERVISOR_COMMANDS_H

#include <signal.h>

#include "supervisor/launch.h"

#define COMMANDS_SIGNAL SIGUSR1
#define COMMANDS_TAKEN  "taken"
#define COMMANDS_SOCKET "socket"

/* ---- the drone ---- */

/* Submits a command to the supervisor of the task in `directory`, unless a command with this name was
 * submitted before. Returns 0, -ESRCH if the program does not run, -ENOTSUP if its supervisor is too old, or
 * another negative errno. */
int commands_submit(const char *directory, const char *name, const cJSON *request);

/* Opens the folder of the command `name`, and returns its descriptor. Returns -ESRCH if the command has
 * ended, or another negative errno. */
int commands_open(const char *directory, const char *name);

/* ---- the supervisor, in the task's directory ---- */

struct commands {
    struct hive_process *servers;
    size_t count;
};

void commands_init(struct commands *commands);

/* Forks a server for each command that was submitted and has not been started yet. */
void commands_start(struct commands *commands, const struct launch *launch);

/* Signals the servers of all commands to end, which they do within a second, and frees the list. */
void commands_end(struct commands *commands);

#endif
