/* Lesson files: finds, parses and checks them. share/lessons/README describes the format. */
#ifndef LESSONS_LESSON_FILE_H
#define LESSONS_LESSON_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"
#include "hive/options.h"

enum lesson_word {
    LESSON_TITLE,
    LESSON_ABOUT,
    LESSON_PLACE,
    LESSON_QUEENS,
    LESSON_DRONES,
    LESSON_OPTIONS,
    LESSON_SAY,
    LESSON_PAUSE,
    LESSON_LET,
    LESSON_DO,
    LESSON_HIVE,
    LESSON_PUT,
    LESSON_LOOK,
    LESSON_ASK,
    LESSON_RIGHT,
    LESSON_WRONG,
    LESSON_AWAIT,
    LESSON_CLAIM,
    LESSON_NEVER,
    LESSON_WORDS
};

enum lesson_operator {
    LESSON_IS,
    LESSON_IS_NOT,
    LESSON_HAS,
    LESSON_LESS,
    LESSON_LESS_OR_EQUAL,
    LESSON_MORE,
    LESSON_MORE_OR_EQUAL,
    LESSON_NO_OPERATOR /* the condition is one word */
};

/* Owns its strings. */
struct lesson_step {
    enum lesson_word word;
    int line;
    /* One, if the instruction takes a text. */
    struct hive_strings words;
    /* The text after " -- "; or NULL. */
    char *reason;
    /* Of await, claim and never: what compares the first word with the third, and for how long. */
    enum lesson_operator comparison;
    int64_t within_ms;
};

/* Owns its strings and steps. */
struct lesson {
    char *path, *title, *about;
    /* How many of each it needs. */
    int64_t queens, drones;
    /* In the list of lessons; INT64_MAX: at its end. */
    int64_t place;
    /* For the launcher, if it starts a cluster for the lesson. */
    struct hive_strings options;
    struct lesson_step *steps;
    size_t count;
};

/* 0, or a negative errno with a message that has the file, the line and what was expected. */
int lesson_load(const char *path, struct lesson *lesson, struct hive_error *error);
int lesson_parse(const char *path, const char *text, struct lesson *lesson, struct hive_error *error);
void lesson_finish(struct lesson *lesson);

/* The length of the name of a variable at the start of `text`: letters, digits and '_'. */
size_t lesson_name_bytes(const char *text);

/* The step is an answer to the question before it. */
bool lesson_is_answer(const struct lesson *lesson, size_t step);

/* The path of the lesson as a new string. A name with a slash is a path already. 0, or -ENOENT and a
 * message. */

int lesson_find(const char *name, char **path, struct hive_error *error);

/* The names of all lessons, sorted by name. */
void lesson_names(struct hive_strings *names);

#endif
