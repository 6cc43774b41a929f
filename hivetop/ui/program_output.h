/* The output of a task's program, which is fetched from its drone into a file in memory. The screen with the
 * messages shows that file like a log. Never blocks; one thread. */
#ifndef UI_PROGRAM_OUTPUT_H
#define UI_PROGRAM_OUTPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/limits.h"
#include "source/source.h"

struct output {
    /* Not owned; without a client, nothing is fetched. */
    struct hive_http_client *client;
    const struct source *source;
    const struct model *model;

    /* The task that the user wants to see, set by output_open; empty: none. */
    char task[HIVE_ID_BYTES];
    char name[HIVE_NAME_BYTES];

    /* The task whose output is in the file; and its state, empty: unknown. */
    char opened[HIVE_ID_BYTES];
    char state[16];
    /* -1: there is no file. */
    int fd;
    char path[32];
    int64_t size;
    /* The last line of the file has no newline yet. */
    bool is_line_open;
    /* What the program wrote before the first look is in the file, so that later lines have a time. */
    bool is_ready;
    /* The drone that runs this attempt, and the first byte of its output that was not fetched yet. */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES], cluster[HIVE_CLUSTER_ID_BYTES];
    int64_t attempt, from;
    /* The next attempt has begun, and the rest of this one was requested. */
    bool has_asked_for_rest;
    bool is_under_way, is_complete;
    /* The last look failed because the drone did not answer, or is no longer in the cluster. */
    bool is_drone_silent;
    /* Monotonic. */
    int64_t next_ms;
    /* Why there is no output; or empty. */
    char problem[HIVE_ERROR_BYTES];
};

void output_init(struct output *output, struct hive_http_client *client, const struct source *source,
                 const struct model *model);

/* Call before the HTTP client is destroyed. */
void output_finish(struct output *output);

/* Shows this task on the screen with the messages, as soon as that is open; "" shows the nodes again. */
void output_open(struct output *output, const char *task, const char *name);

/* Fetches what is due. Without `is_shown` (the screen with the messages is closed), forgets the task. Returns
 * when to call again, in milliseconds; -1: after the next answer, or not at all. */
int output_turn(struct output *output, bool is_shown);

#endif
