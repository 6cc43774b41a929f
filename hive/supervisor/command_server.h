/* The process that runs one command of 'hive exec' (commands.h). It serves POST / on a Unix socket, with the
 * bodies of POST /tasks/ID/commands/NAME in docs/api.md. */
#ifndef SUPERVISOR_COMMAND_SERVER_H
#define SUPERVISOR_COMMAND_SERVER_H

#include <signal.h>

#include "supervisor/launch.h"

/* The signal that the task is ending. The supervisor blocks it, so it cannot arrive before a server is
 * ready. */
#define COMMAND_SERVER_END SIGTERM

/* The longest time for which a request is held. */
#define COMMAND_SERVER_HOLD_MS 1000

/* Runs the command that was submitted in `folder`, serves its client, and exits. Call it in a child of the
 * supervisor. `folder` is relative to the task's directory. */
_Noreturn void command_server_main(const struct launch *launch, const char *folder);

#endif
