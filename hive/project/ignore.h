/* The rules of .hiveignore files: see gitignore(5). Git takes blanks before a line, a tab after it and a
 * leading "./" as parts of a name. Such a line also matches without them, since it may be for a secret. */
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

/* Adds the rules in the bytes of a file. They apply to paths without their first `folder_bytes` bytes, which
 * name the folder of that file, with its slash. */
void ignore_add(struct ignore *ignore, const char *text, size_t bytes, size_t folder_bytes);

/* Keeps only the first `count` rules. With 0, everything is freed. */
void ignore_truncate(struct ignore *ignore, size_t count);

/* The last rule that matches decides. The path must be below the folders of all rules. */
bool ignore_matches(const struct ignore *ignore, const char *path, bool is_folder, bool as_git);

#endif
