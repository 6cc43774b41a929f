/* What a node and its programs use, now and in the last minute. Pure. */
#ifndef MODEL_USAGE_H
#define MODEL_USAGE_H

#include "base/usage.h"

#define USAGE_SAMPLES 30

enum usage_figure { USAGE_CPU, USAGE_MEMORY, USAGE_DATA, USAGE_SYNC, USAGE_FIGURES };

/* A sample for each HIVE_USAGE_MS, the newest first. Negative, or beyond `count`: not known. */
struct usage_history {
    float samples[USAGE_SAMPLES][USAGE_FIGURES];
    int count;
};

struct usage {
    /* As reported; owned. */
    struct hive_usage last;
    /* Monotonic. */
    int64_t taken_ms;
    /* Of the node together with its programs. */
    struct usage_history history;
    /* Owned; one for each of `last.programs`. */
    struct usage_history *programs;
};

void usage_finish(struct usage *usage);

/* Nodes are polled more often than they measure. */
bool usage_is_due(const struct usage *usage, int64_t now_ms);

/* Takes the memory of `report`, which was read. */
void usage_take(struct usage *usage, struct hive_usage *report, int64_t now_ms);

/* The history of a program, or NULL. */
const struct usage_history *usage_of_program(const struct usage *usage, const char *id);

/* The figure of `age` samples ago; negative: not known. `history` may be NULL. */
double usage_at(const struct usage_history *history, enum usage_figure figure, int age);

void usage_add(struct usage_history *sum, const struct usage_history *part);

/* "-" if it is negative. */
void usage_format(enum usage_figure figure, double value, char text[HIVE_USAGE_TEXT_BYTES]);

#endif
