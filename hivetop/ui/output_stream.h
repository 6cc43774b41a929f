/* Fetches standard output and error of one task, through all its attempts, for program_output.c. */
#ifndef UI_OUTPUT_STREAM_H
#define UI_OUTPUT_STREAM_H

#include "ui/program_output.h"

struct output_stream {
    struct output *output;
    struct output_stream *next;
    char task[HIVE_ID_BYTES];
    /* It is one of several: only whole lines are written, each after the task's id. */
    bool is_labelled;
    /* The drone that runs this attempt. */
    char drone[HIVE_ADDRESS_BYTES], drone_name[HIVE_NAME_BYTES], cluster[HIVE_CLUSTER_ID_BYTES];
    int64_t attempt;
    /* The first byte that was not written yet, of standard output and of standard error. */
    int64_t from[2];
    bool reads_errors;
    /* This look has found something. */
    bool has_read;
    /* The next attempt has begun, and the rest of this one was requested. */
    bool has_asked_for_rest;
    bool is_under_way;
    /* Monotonic: the end of the last look; 0: there was none. */
    int64_t looked_ms;
    /* As in struct output. */
    char state[16], problem[HIVE_ERROR_BYTES];
    bool is_ready, is_complete, is_drone_silent;
};

/* Begins a look. The stream is the context of its requests. */
void output_stream_look(struct output_stream *stream, const char *leader);

#endif
