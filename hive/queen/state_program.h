/* The users' own state machine: a program beside each queen (--state-machine) that gets every entry of
 * POST /entries, in order, as a line of JSON, and answers each with a line. docs/state-machine.md describes
 * the protocol.
 *
 * A slow program delays answers, but neither the queen nor the log. If it ends, it is started again and
 * continues after the last entry that it knows. Everything runs on the thread of the loop. */
#ifndef QUEEN_STATE_PROGRAM_H
#define QUEEN_STATE_PROGRAM_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/error.h"

struct queen;
struct state_program;

struct state_program_config {
    uv_loop_t *loop;
    /* Must outlive the program. */
    struct queen *queen;
    /* For /bin/sh. Copied, like the paths. */
    const char *command;
    /* Where it runs. Created if necessary. */
    const char *directory;
    /* A file that is locked while any process of the program runs. Created if necessary. */
    const char *lock_path;
    /* How long to wait for an answer. */
    int64_t timeout_ms;
};

/* Returns 0, or a negative errno if the directory cannot be created. */
int state_program_start(const struct state_program_config *config, struct state_program **program,
                        struct hive_error *error);

/* Ends the program: closes its input, and kills it if that does not help. Runs the loop meanwhile. Later
 * calls of state_program_await are answered with NULL. */
void state_program_stop(struct state_program *program);

/* Call state_program_stop first. NULL is allowed. */
void state_program_destroy(struct state_program *program);

/* `answer` is `"result":VALUE` or `"error":"TEXT"`, as JSON, valid during the call. NULL: there is none, and
 * `is_late` is true if it may still come. The entry is applied in any case, now or later. */
typedef void state_program_done(const char *answer, bool is_late, void *context);

/* Calls back once with the program's answer to entry `index`, which this queen has applied; possibly before
 * this function returns. The newest answers are kept, so that a request can be repeated. */
void state_program_await(struct state_program *program, uint64_t index, state_program_done *done,
                         void *context);

/* Offers the leadership to another queen if the program does not run: the one beside that queen may work.
 * NULL is allowed. */
void state_program_let_others_lead(struct state_program *program);

#endif
