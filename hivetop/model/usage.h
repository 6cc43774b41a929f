/* What a node and its programs use, now and in the last minute. Pure. */
#ifndef MODEL_USAGE_H
#define MODEL_USAGE_H

#include "base/usage.h"

#define USAGE_SAMPLES 30

enum usage_figure { USAGE_CPU, USAGE_MEMORY, USAGE_DATA, USAGE_SYNC, USAGE_FIGURES };

/* A sample for each HIVE_USAGE_MS, the newest first. A sample that is negative or beyond `count` is
 * unknown. */
struct usage_history {
    float samples[USAGE_SAMPLES][USAGE_FIGURES];
    int count;
};

struct usage {
    /* The last report, which is owned. */
    struct hive_usage last;
    /* The monotonic time of the newest sample. */
    int64_t taken_ms;
    /* The history of the node together with its programs. */
    struct usage_history history;
    /* A history for each of `last.programs`. The array is owned. */
    struct usage_history *programs;
};

void usage_finish(struct usage *usage);

/* Returns true if it is time for a new sample of the node's usage. Nodes are polled more often than they
 * measure. */
bool usage_is_due(const struct usage *usage, int64_t now_ms);

/* Adds the figures of `report` to the histories. Takes over the memory of the report, and zeroes it. */
void usage_take(struct usage *usage, struct hive_usage *report, int64_t now_ms);

/* Returns the history of the program with this task id, or NULL. */
const struct usage_history *usage_of_program(const struct usage *usage, const char *id);

/* Returns a figure as it was `age` samples ago, or a negative number if it is unknown. `history` may be
 * NULL. */
double usage_at(const struct usage_history *history, enum usage_figure figure, int age);

void usage_add(struct usage_history *sum, const struct usage_history *part);

/* Formats the value of a figure for people, with its unit. A negative value becomes "-". */
void usage_format(enum usage_figure figure, double value, char text[HIVE_USAGE_TEXT_BYTES]);

#endif
