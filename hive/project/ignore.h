/* Matches paths against the rules of .hiveignore files, which have the syntax of gitignore(5).
 *
 * There is one difference. Git takes blanks before a line, a tab after it and a leading "./" as parts of a
 * name. Here, such a line also matches without them, since it may be meant to keep a secret out. */
#ifndef PROJECT_IGNORE_H
#define PROJECT_IGNORE_H

#include <stdbool.h>
#include <stddef.h>

#define IGNORE_FILE ".hiveignore"

/* A zeroed struct has no rules. */
struct ignore {
    struct ignore_rule *rules;
    size_t count;
};

/* Adds the rules in `text`, the content of one .hiveignore file. The rules will be matched against paths
 * without their first `folder_bytes` bytes, which name the folder of that file, including the slash. */
void ignore_add(struct ignore *ignore, const char *text, size_t bytes, size_t folder_bytes);

/* Removes all rules but the first `count`. A count of 0 frees all memory. */
void ignore_truncate(struct ignore *ignore, size_t count);

/* Returns true if the rules exclude the path. The last rule that matches decides. With `as_git`, lines are
 * read strictly as git reads them. The path must be below the folders of all rules. */
bool ignore_matches(const struct ignore *ignore, const char *path, bool is_folder, bool as_git);

#endif
