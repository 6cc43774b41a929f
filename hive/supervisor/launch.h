/* Starts a task's program, or its health check, with the task's user, directory, environment and limits. */
#ifndef SUPERVISOR_LAUNCH_H
#define SUPERVISOR_LAUNCH_H

#include <sys/types.h>

#include "description/exec_spec.h"
#include "supervisor/task_directory.h"

/* What the new process gets. Nothing is owned. */
struct launch {
    const struct exec_spec *spec;
    const char *work;  /* the task's own working directory */
    const char *group; /* its control group, or NULL */
    const char *data;  /* its lasting directory, or empty */
    const char *ports; /* see ports.h */
    char *mark;        /* see supervisor_mark */
    bool is_container;
    bool is_guest; /* see launch_become_guest */
    mode_t mask;
};

/* What can fail before the program runs. */
enum start_step { STEP_RUN, STEP_INTERPRETER, STEP_CWD, STEP_USER, STEP_DATA, STEP_FILES };

/* Turns the new process into another program beside the task's own, whose files stay as they are. Returns the
 * step that has failed, with the reason in errno. In `streams`, -1 is an empty input, or errors that go to
 * the output. */
enum start_step launch_become_guest(const struct launch *launch, char **argv, const int streams[3]);

/* After STEP_INTERPRETER, in the same process: what is missing, to follow the text of the errno. */
#define LAUNCH_HINT_BYTES 256
void launch_explain_interpreter(const char *program, char hint[LAUNCH_HINT_BYTES]);

/* Starts the program, and closes its `streams`. Returns its pid. 0: it does not run, and the status says
 * why. */
pid_t launch_program(const struct launch *launch, const int streams[3], struct task_status *status);

/* Sets the status of a program that was not started: "cannot WHAT NAME: ERRNO HINT". */
void launch_fail(struct task_status *status, uint32_t exit_code, const char *what, const char *name, int code,
                 const char *hint);

/* Such as "ended by SIGKILL". */
void launch_describe_signal(int number, char *text, size_t bytes);

#endif
