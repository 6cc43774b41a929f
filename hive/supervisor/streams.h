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
    char *errors_directory; /* owned */
    /* Both are indexed by the program's descriptor. -1: closed, or not used. */
    int ends[STREAMS];
    struct task_output outputs[STREAMS];
    struct hive_buffer input; /* taken, and not written yet */
    int64_t first_client_ms;  /* until then, a client is expected */
    bool is_held;             /* the last streams_prepare has left output in its pipe */
    int error;                /* a negative errno: output was lost */
};

void streams_init(struct streams *streams, const char *directory);

/* Continues the output of an earlier supervisor. */
void streams_resume(struct streams *streams);

/* Makes the program's descriptors, for launch_program. 0 or a negative errno. */
int streams_open(struct streams *streams, const struct exec_spec *spec, bool is_container,
                 int program[STREAMS]);

/* Before and after poll(). The first returns when it must be called again at the latest. */
int64_t streams_prepare(struct streams *streams, bool may_hold, struct pollfd events[STREAMS]);
void streams_copy(struct streams *streams, const struct pollfd events[STREAMS]);

/* True if the client is gone before the end of the input. */
bool streams_is_input_cut(const struct streams *streams);

/* Copies the rest of the output, after the end of the program. */
void streams_drain(struct streams *streams);

void streams_finish(struct streams *streams);

#endif
