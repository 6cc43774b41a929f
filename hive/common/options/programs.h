/* The verbs of hive and launcher by purpose. Each program lists its own in --help, and points to those of the
 * other one in errors. Main thread only. */
#ifndef OPTIONS_PROGRAMS_H
#define OPTIONS_PROGRAMS_H

#include "hive/error.h"
#include "options/overview.h"

struct options_verbs {
    const char *program;
    /* What tells its verbs from the other program's verbs of the same name: they act on "tasks". */
    const char *subjects;
    /* A purpose, and its verbs with spaces between them. */
    const struct overview_row *groups;
};

/* NULL if it is neither of the two. */
const struct options_verbs *options_verbs_of(const char *program);

/* The other program, if it has this verb; or NULL. */
const struct options_verbs *options_other_with_verb(const char *program, const char *verb);

/* For a program without verbs: -EINVAL and a pointer if the word is a verb of either; otherwise 0. */
int options_refuse_verb(const char *word, struct hive_error *error);

/* The end of a message about an unknown task or node, if the running verb takes a name in both programs:
 * ". For nodes and local clusters, use 'launcher restart'". Otherwise "". Valid until the next call. */
const char *options_other_verb_hint(void);

#endif
