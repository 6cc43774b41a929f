/* The processes are found by what the supervisor has recorded at their start. */
#include "drone/leftovers.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "supervisor/cgroup.h"
#include "supervisor/supervisor.h"

void leftovers_kill_group(const char *directory)
{
    char *group = task_directory_read(directory, SUPERVISOR_GROUP_FILE);
    if (*group == '/') {
        cgroup_kill(group);
        cgroup_remove(group);
    }
    free(group);
}

size_t leftovers_kill_session(const char *directory)
{
    char *session = task_directory_read(directory, SUPERVISOR_SESSION_FILE);
    size_t count = hive_process_signal_session(session, SIGKILL);
    free(session);
    return count;
}

void leftovers_write_lost(const char *directory, struct task_status *status, const char *why)
{
    *status = (struct task_status){
        .state = FSM_TASK_LOST, .restarts = status->restarts, .exit_code = FSM_NO_EXIT_CODE};
    snprintf(status->detail, sizeof status->detail, "%s", why);
    task_status_write(directory, status);
}
