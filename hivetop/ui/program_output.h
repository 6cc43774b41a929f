/* The output of a program or a service, which is fetched from the drones into a file in memory. The screen
 * with the messages shows that file like a log. Never blocks; one thread. */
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
    /* For a service, set after output_open: a list that is kept up to date. Not owned. */
    const struct task_list *instances;

    /* The task whose output is in the file; and its state, empty: unknown. */
    char opened[HIVE_ID_BYTES];
    char state[16];
    /* -1: there is no file. */
    int fd;
    char path[32];
    int64_t size;
    /* The last line of the file has no newline yet. */
    bool is_line_open;
    const void *writer;
    /* What the program wrote before the first look is in the file, so that later lines have a time. */
    bool is_ready;
    /* Owned. Tasks up to the number `newest` were considered for one. */
    struct output_stream *streams;
    uint64_t newest;
    bool is_complete;
    /* The last look failed because the drone did not answer, or is no longer in the cluster. */
    bool is_drone_silent;
    /* Why there is no output; or empty. */
    char problem[HIVE_ERROR_BYTES];
};

void output_init(struct output *output, struct hive_http_client *client, const struct source *source,
                 const struct model *model);

/* Call before the HTTP client is destroyed. */
void output_finish(struct output *output);

/* Shows this task on the screen with the messages, as soon as that is open; "" shows the nodes again. */
void output_open(struct output *output, const char *task, const char *name);

/* For the streams. An open line is continued only by the same `writer`, and never by NULL. */
void output_append(struct output *output, const void *writer, const struct hive_buffer *text);

/* Fetches what is due. Without `is_shown` (the screen with the messages is closed), forgets the task. Returns
 * when to call again, in milliseconds; -1: after the next answer, or not at all. */
int output_turn(struct output *output, bool is_shown);

#endif
