/* A queen embedded in another program: a member of a Hive cluster on the program's own event loop (libuv).
 * All queens replicate the same keys and values. The other queens can be embedded, too, or run as `hive
 * --queen`, and all commands of Hive work with the cluster.
 *
 * All functions and callbacks run on the thread of the loop. Callbacks must not block. Link with
 * `pkg-config --libs hive`; share/examples/embedded.c is a complete program. */
#ifndef HIVE_QUEEN_H
#define HIVE_QUEEN_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "hive/error.h"
#include "hive/options.h"

struct hive_queen;

/* Starts a queen. `options` are those of `hive --queen`, ending with NULL: {"--port", "8081", "--queen-list",
 * …}. Returns 0, or a negative errno and a message. Recovering a large log can take long, and so can joining
 * a cluster with --token. With --state-machine, the process ignores SIGPIPE from then on, unless it handles
 * it. With --log-file, everything that the program writes to standard output and standard error goes there,
 * too. */
int hive_queen_start(uv_loop_t *loop, const char *const *options, struct hive_queen **queen,
                     struct hive_error *error);

/* Transfers the leadership if the queen has it, answers all requests, and frees the queen. Requests that the
 * callbacks make meanwhile are ignored. Runs the loop until nothing of the queen uses it any more, so it must
 * not be called from a callback. NULL is allowed. */
void hive_queen_stop(struct hive_queen *queen);

/* Calls `failed` (not NULL) once if the queen can no longer write its log. It then acknowledges no more
 * writes, and the program should call hive_queen_stop after the callback has returned. Call this before the
 * loop runs: without it, such a failure ends the whole process with the status 1. */
typedef void hive_queen_failed(const char *message, void *context);
void hive_queen_on_failure(struct hive_queen *queen, hive_queen_failed *failed, void *context);

/* HOST:PORT at which other queens and commands reach this queen. */
const char *hive_queen_address(const struct hive_queen *queen);

/* The answer to a request, valid during the callback. */
struct hive_queen_answer {
    /* OK; NOT_FOUND (no such key); CONFLICT (the condition did not hold); UNKNOWN (the write may or may not
     * be applied); UNAVAILABLE (no leader was found in time, and nothing was changed); or FAILED. */
    enum hive_exit status;
    /* The result of hive_queen_get, with a NUL at its end. NULL if the status is not OK. */
    const char *value;
    size_t value_bytes;
    /* The modification index of the key. Pass it to hive_queen_put to write only if the
     * key has not changed since. */
    uint64_t index;
    /* The reason if the status is not OK; otherwise "". */
    const char *message;
};
typedef void hive_queen_done(const struct hive_queen_answer *answer, void *context);

/* `if_index` of hive_queen_put. */
#define HIVE_ANY_INDEX UINT64_MAX /* write unconditionally */
#define HIVE_NO_INDEX  0          /* write only if the key does not exist */

/* hive_queen_put writes a key (text): `done` is called when the write is durable on a majority.
 * hive_queen_get reads it: the value is at least as new as the last write that was answered before the call,
 * on any queen. Both work on every queen, whichever leads. Requests of one queen for the same key keep their
 * order. Key and value are copied. */
void hive_queen_put(struct hive_queen *queen, const char *key, const void *value, size_t bytes,
                    uint64_t if_index, hive_queen_done *done, void *context);
void hive_queen_get(struct hive_queen *queen, const char *key, hive_queen_done *done, void *context);

/* Calls `changed` for each change of a key that starts with `prefix`, from now on, in the same order on all
 * queens. `value` is NULL if the key was deleted. If this queen has received a snapshot because it was far
 * behind, `changed` is called once for each existing key, and not for those that were deleted meanwhile.
 *
 * To get all existing keys, call this after hive_queen_start and before the loop runs. The queen then reports
 * the keys of its own snapshot, and the changes while it applies its log again and catches up. To find out
 * when it is up to date, put a unique value into a key with the prefix, and wait for that change. */
typedef void hive_queen_changed(const char *key, const char *value, size_t bytes, void *context);
int hive_queen_watch(struct hive_queen *queen, const char *prefix, hive_queen_changed *changed, void *context,
                     struct hive_error *error);

#endif
