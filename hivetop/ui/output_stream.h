/* Fetches standard output and error of one task, through all its attempts, for program_output.c. */
#ifndef UI_OUTPUT_STREAM_H
#define UI_OUTPUT_STREAM_H

#include "ui/program_output.h"

struct output_stream {
    struct output *output;
    struct output_stream *next;
    char task[HIVE_ID_BYTES];
    /* True if several tasks share the output. Then only whole lines are written, after the task's id. */
    bool is_labelled;
    /* The address and name of the drone that runs this attempt, and the id of the cluster. */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES], cluster[HIVE_CLUSTER_ID_BYTES];
    int64_t attempt;
    /* The offsets of the next bytes to fetch, of standard output and of standard error. */
    int64_t from[2];
    bool reads_errors;
    /* True if the current look has received any output. */
    bool has_read;
    /* True if the next attempt has begun, and the rest of this attempt's output was requested. */
    bool has_asked_for_rest;
    bool is_under_way;
    /* The monotonic time at which the last look ended, or 0 before the first look. */
    int64_t looked_ms;
    /* These members mean the same as those of struct output, for this task alone. */
    char state[16], problem[HIVE_ERROR_BYTES];
    bool is_ready, is_complete, is_drone_silent;
};

/* Begins one poll, called a look: asks the queen at `leader` where the task runs, and then appends the task's
 * new output to `stream->output`. Returns at once. The stream must stay valid until its requests have
 * ended. */
void output_stream_look(struct output_stream *stream, const char *leader);

#endif
