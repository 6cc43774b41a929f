/* The cluster of a lesson: its state, the variables, and the conditions on them. Main thread only. */
#ifndef LESSONS_LESSON_CLUSTER_H
#define LESSONS_LESSON_CLUSTER_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>

#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "lessons/lesson_file.h"

/* $answer after a write that got no answer. */
#define LESSON_NO_ANSWER "none"

struct lesson_variable {
    char *name, *value; /* owned */
};

struct lesson_cluster {
    char name[HIVE_NAME_BYTES];
    /* As of the last refresh: the cluster file, and /healthz of each node (owned; NULL: no answer). */
    struct hive_cluster_file file;
    cJSON **healths;
    char leader[HIVE_NAME_BYTES];      /* or empty */
    struct lesson_variable *variables; /* owned */
    size_t variable_count;
    char *record; /* the path of the file in lessons/record.h, which is removed at the end; owned */
    /* Monotonic. Earlier events of the queens do not count. */
    int64_t opened_us;
};

/* The cluster must be running. 0, or a negative errno and a message. */
int lesson_cluster_open(struct lesson_cluster *cluster, const char *name, struct hive_error *error);
void lesson_cluster_close(struct lesson_cluster *cluster);

/* Takes half a second at most, even if nodes do not answer. False: the cluster has ended. */
bool lesson_cluster_refresh(struct lesson_cluster *cluster);

/* Sets $NAME. */
void lesson_cluster_set(struct lesson_cluster *cluster, const char *name, const char *value);

/* Appends the text, with the values of the variables in it. */
void lesson_cluster_expand(const struct lesson_cluster *cluster, const char *text, struct hive_buffer *out);

/* hivetop highlights this text, if it is not empty, and gives no tips. NULL: the lesson has ended. */
void lesson_cluster_highlight(const struct lesson_cluster *cluster, const char *text);

/* The value of a word as of the last refresh; share/lessons/README lists the words. Empty: no answer, or no
 * such field or key. */
void lesson_cluster_value(struct lesson_cluster *cluster, const char *word, struct hive_buffer *value);

/* True if the condition of the step holds, as of the last refresh. `explanation` gets the values, for
 * people. */
bool lesson_cluster_check(struct lesson_cluster *cluster, const struct lesson_step *step,
                          struct hive_buffer *explanation);

/* Writes a key through the leader, or to `node` only, and sets $answer to the HTTP status. */
void lesson_cluster_put(struct lesson_cluster *cluster, const char *key, const char *value, const char *node);

#endif
