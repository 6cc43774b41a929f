/* The helpers for files that are not installed. Thread-safe. */
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include <stdbool.h>

/* Returns true if `directory` has a file or folder at the relative path `name`. Follows symbolic links. */
bool file_exists_in(const char *directory, const char *name);

#endif
