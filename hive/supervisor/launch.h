/* Starts a task's program, or its health check, with the task's user, directory, environment and limits. */
#ifndef SUPERVISOR_LAUNCH_H
#define SUPERVISOR_LAUNCH_H

#include <sys/types.h>

#include "description/exec_spec.h"
#include "supervisor/task_directory.h"

/* The settings of a new process. The struct owns nothing that it points to. */
struct launch {
    const struct exec_spec *spec;
    const char *work;  /* the task's own working directory */
    const char *group; /* the task's control group, or NULL */
    const char *data;  /* the task's lasting directory, or empty */
    const char *ports; /* see ports.h */
    char *mark;        /* see supervisor_mark */
    bool is_container;
    bool is_guest; /* see launch_become_guest */
    mode_t mask;
};

/* What can fail before the program runs. */
enum start_step { STEP_RUN, STEP_INTERPRETER, STEP_CWD, STEP_USER, STEP_DATA, STEP_FILES };

/* Executes `argv` in this child process as a guest: a program that runs beside the task's own, with its
 * settings, but does not write the task's files again. Returns only after a failure, with the step that has
 * failed and the reason in errno. In `streams`, -1 means an empty input, or errors that go to the output. */
enum start_step launch_become_guest(const struct launch *launch, char **argv, const int streams[3]);

#define LAUNCH_HINT_BYTES 256
/* Writes to `hint` why a program whose file exists cannot be run, such as a missing interpreter. The hint is
 * meant to follow the text of the errno. Call it after STEP_INTERPRETER, in the same process. */
void launch_explain_interpreter(const char *program, char hint[LAUNCH_HINT_BYTES]);

/* Starts the task's program, closes its `streams` in this process, and returns its pid. Returns 0 if the
 * program does not run, with the reason in `status`. */
pid_t launch_program(const struct launch *launch, const int streams[3], struct task_status *status);

/* Sets the status of a program that was not started: "cannot WHAT NAME: ERRNO HINT". */
void launch_fail(struct task_status *status, uint32_t exit_code, const char *what, const char *name, int code,
                 const char *hint);

/* Writes a text such as "ended by SIGKILL" for the signal `number`. */
void launch_describe_signal(int number, char *text, size_t bytes);

#endif
