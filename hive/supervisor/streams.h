/* The standard streams of a program, at its supervisor. Output is copied into the task's directory. It is
 * left in its pipe, which blocks the program, while copying would drop what an attached client has not
 * received (attachment.h). Times are monotonic. */
#ifndef SUPERVISOR_STREAMS_H
#define SUPERVISOR_STREAMS_H

#include <poll.h>

#include "description/exec_spec.h"
#include "supervisor/task_directory.h"

#define STREAMS 3

struct streams {
    const char *directory;
    char *errors_directory; /* the directory for standard error; owned by the struct */
    /* The supervisor's ends of the streams, and the files of the output, both indexed by the program's
     * descriptor. An end is -1 if it is closed or not used. */
    int ends[STREAMS];
    struct task_output outputs[STREAMS];
    struct hive_buffer input; /* input that was taken from the client and is not written yet */
    int64_t first_client_ms;  /* the time until which a first client is expected */
    bool is_held;             /* true if the last streams_prepare has left output in its pipe */
    int error;                /* a negative errno if output was lost, or 0 */
};

void streams_init(struct streams *streams, const char *directory);

/* Makes new output continue the files that an earlier supervisor of the task has written. */
void streams_resume(struct streams *streams);

/* Creates the pipes or the terminal for the program's standard streams, and stores the program's ends in
 * `program`, for launch_program. Returns 0 or a negative errno. */
int streams_open(struct streams *streams, const struct exec_spec *spec, bool is_container,
                 int program[STREAMS]);

/* Takes new input from the client, and fills `events` for poll(). With `may_hold`, output is not polled while
 * copying it would drop what the client has not received. Returns the time by which it must be called
 * again. */
int64_t streams_prepare(struct streams *streams, bool may_hold, struct pollfd events[STREAMS]);
/* Writes pending input to the program and copies its output to the task's directory, as far as the `events`
 * from poll() allow. */
void streams_copy(struct streams *streams, const struct pollfd events[STREAMS]);

/* Returns true if the client is gone before it has sent the end of the input. */
bool streams_is_input_cut(const struct streams *streams);

/* Copies the rest of the output, after the end of the program. */
void streams_drain(struct streams *streams);

void streams_finish(struct streams *streams);

#endif
