/* The verbs of hive and launcher, grouped by purpose. Each program lists its own verbs in --help, and points
 * to those of the other program in errors. Main thread only. */
#ifndef OPTIONS_PROGRAMS_H
#define OPTIONS_PROGRAMS_H

#include "hive/error.h"
#include "options/overview.h"

struct options_verbs {
    const char *program;
    /* What the program's verbs act on, such as "tasks". That tells them from the other program's verbs of the
     * same name. */
    const char *subjects;
    /* Each row has a purpose, and its verbs with spaces between them. */
    const struct overview_row *groups;
};

/* Returns the verbs of the program "hive" or "launcher", or NULL for any other name. */
const struct options_verbs *options_verbs_of(const char *program);

/* Returns the verbs of the other program (launcher for hive, and hive for launcher) if they include `verb`.
 * Otherwise returns NULL. */
const struct options_verbs *options_other_with_verb(const char *program, const char *verb);

/* Refuses a word that is a verb of hive or launcher, in a program without verbs. Returns -EINVAL with a
 * message that names the right program, or 0 if the word is no such verb. */
int options_refuse_verb(const char *word, struct hive_error *error);

/* Returns a hint for the end of a message about an unknown task or node, such as ". For nodes and local
 * clusters, use 'launcher restart'". Returns "" unless the running verb takes a name in both programs. The
 * text is valid until the next call. */
const char *options_other_verb_hint(void);

#endif
