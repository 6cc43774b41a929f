/* The directory of one attempt of a task that runs a program. Its supervisor (supervisor.h) writes it, and
 * the drone reads it, also one that was started later. It is not synced to disk: after a crash of the
 * machine, no program runs.
 *
 *     spec          what to run, as the queen sent it
 *     cluster       to which it belongs, as in the queen's order; missing if an older version has started it
 *     terms         the rest of that order (terms.h); missing if an older version has started it
 *     restarts      see terms.h; missing if there were none
 *     data          the path of its lasting directory, if it has one
 *     project       the id of its project, if it has one, which the cache then keeps (project/cache.h)
 *     cgroup        its control group, or why it has none
 *     claimed       exists once a supervisor has begun
 *     session       the name of the program's session
 *     status        how far it has come: struct task_status
 *     logged        exists once a drone has logged that its stop was slow
 *     awaited       exists from a stop by the launcher until it has read the result, or a drone starts
 *     output-N      standard output and error, from byte N on; the last two of these files are kept
 *     errors/       with "pipe": the output-N of standard error; see also attachment.h
 *     commands/     see commands.h
 *     work/         the program's working directory, unless it has another one. Removed at its end
 *
 * Thread-safe, as long as each directory has one writer. */
#ifndef DRONE_TASK_DIRECTORY_H
#define DRONE_TASK_DIRECTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/process.h"
#include "state/tasks.h"

#define TASK_AWAITED_FILE "awaited"
#define TASK_CLUSTER_FILE "cluster"
#define TASK_DATA_FILE    "data"
#define TASK_LOGGED_FILE  "logged"
#define TASK_PROJECT_FILE "project"

struct task_status {
    enum fsm_task_state state;
    /* It runs, but its health check has not succeeded yet. */
    bool is_starting;
    /* The program has ended or is unhealthy, and what is left of it is being stopped. */
    bool is_ending;
    /* The supervisor waits for SIGKILL or the removal of the container to take effect. */
    bool is_killing;
    /* It was ready, but its last health check has failed or is overdue. */
    bool is_unhealthy;
    /* It has failed, and its folder of lasting data is empty. */
    bool has_empty_data;
    /* See struct task_restarts. */
    int restarts;
    /* Unless it has ended. */
    struct hive_process supervisor;
    /* See struct fsm_command. */
    uint32_t exit_code, signal;
    char detail[HIVE_ERROR_BYTES];
    char ports[HIVE_TASK_PORTS_BYTES];
};

/* Returns PARENT/ID.ATTEMPT, owned by the caller. The second function reads such a name (without the parent),
 * and returns false if it has another form. */
char *task_directory_path(const char *parent, const char *id, uint32_t attempt);
bool task_directory_parse(const char *name, char id[HIVE_ID_BYTES], uint32_t *attempt);

/* Replaces a file of the directory; on a full disk in place, so that the end of a program is still reported,
 * and a drone can still start. 0 or a negative errno. */
int task_directory_write(const char *directory, const char *name, const void *data, size_t bytes);

/* The text in a file of the directory, owned by the caller; empty if it is missing. */
char *task_directory_read(const char *directory, const char *name);

/* Both for a struct and the table of its fields. 0 or a negative errno. */
int task_directory_write_json(const char *directory, const char *name, const struct hive_json_field *fields,
                              const void *source);
int task_directory_read_json(const char *directory, const char *name, const struct hive_json_field *fields,
                             void *target, struct hive_error *error);

int task_status_write(const char *directory, const struct task_status *status);
/* -ENOENT if there is none yet. */
int task_status_read(const char *directory, struct task_status *status, struct hive_error *error);
/* When the task has ended, in nanoseconds since 1970, according to its status file. INT64_MAX: not yet. */
int64_t task_status_end_ns(const char *directory);

/* 0 for the first caller only: a supervisor that may run the program, or a drone that prevents that. -EEXIST
 * for later ones, or another negative errno. */
int task_directory_claim(const char *directory);

/* Removes what an ended supervisor has recorded, except for the output, so that another one can begin. */
void task_directory_reset(const char *directory);

/* The directory whose output is the standard error, if that is kept apart. Owned by the caller. */
char *task_errors_directory(const char *directory);

/* Appends to the output. Starts a new file after `most` bytes, and removes the last but one. */
struct task_output {
    const char *directory;
    uint64_t most;
    /* Bytes so far, and how many of them came before the current and before the previous file. */
    uint64_t bytes, start, previous;
    int file; /* -1: none */
};
/* Call before the first write to continue the output of an earlier supervisor. */
void task_output_resume(struct task_output *output);
/* 0, or a negative errno: then a part of the data is lost, and not counted in `bytes`. */
int task_output_write(struct task_output *output, const void *data, size_t bytes);
/* Call after the last write, so that readers notice if the file was removed or truncated since. */
void task_output_end(struct task_output *output);

/* Appends up to `most` bytes of the output, starting at *offset. If these were removed already, starts at the
 * first byte that is still there, and sets *offset to it. Appends nothing at the end of the output, which is
 * *end so far. */
int task_output_read(const char *directory, uint64_t *offset, size_t most, struct hive_buffer *data,
                     uint64_t *end);

/* Removes the output of a task that has ended, as far as that is possible. */
void task_output_drop(const char *directory);

/* The space that the output takes. */
uint64_t task_output_size(const char *directory);

#endif
