/* Files that fit into a description (files.h) stay there if it delivers them as a project would: it has no
 * links, empty folders or modes. Earlier releases have also stored descriptions that lost those. Thread:
 * main. */
#ifndef CLI_SMALL_FILES_H
#define CLI_SMALL_FILES_H

#include "hive/json.h"
#include "project/listing.h"

/* The first entry of a sorted listing that a description cannot hold, or NULL. */
const struct project_entry *small_files_find_loss(const struct listing *listing);

/* Compares two arrays "files". In `old`, it ignores the mark, and the files of .git, which version 1.1.0 has
 * sent. False for NULL. */
bool small_files_are_equal(const cJSON *old, const cJSON *wanted);

/* Marks an array "files" as one that has lost nothing. A mark is an explicit "executable": false, so there is
 * none if all files are executable. Version 1.1.0 wrote none, and 1.2.0 one; this writes up to two. */
void small_files_mark(cJSON *files);

/* True if the marks show that the array lost nothing when it was made. `listing` has the same files. */
bool small_files_are_exact(const cJSON *files, const struct listing *listing);

/* Gives the program a copy of this array instead of its files or its project. */
void small_files_set(cJSON *program, const cJSON *files);

#endif
