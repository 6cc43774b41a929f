/* Files that fit into a description (files.h) can also be sent as a project. Only a project has links, empty
 * folders and modes, but only the description works with nodes of version 1.1.0. Thread: main. */
#ifndef CLI_SMALL_FILES_H
#define CLI_SMALL_FILES_H

#include "hive/json.h"
#include "project/listing.h"

/* All listings are sorted. */

/* True if the description would lose something, and a project would not: it has no copy of what a link names
 * outside. */
bool small_files_need_project(const struct listing *listing);

/* Prints the first thing that the description loses, if any, and then the reason. */
void small_files_warn(const struct listing *listing, const char *reason);

/* Compares two arrays "files". In `old`, it ignores the mark, and the files of .git, which version 1.1.0 has
 * sent. False for NULL. */
bool small_files_are_equal(const cJSON *old, const cJSON *wanted);

/* Marks an array "files" as made by a client that would have sent a project for a link, an empty folder or a
 * mode. The mark is an explicit "executable": false, which version 1.1.0 accepts but never writes. So there
 * is none if all files are executable. Both take NULL. */
void small_files_mark(cJSON *files);
bool small_files_are_marked(const cJSON *files);

/* A copy of one element of the array, which the caller deletes. */
cJSON *small_files_without_mark(const cJSON *file);

/* Gives the program a copy of this array instead of its files or its project. */
void small_files_set(cJSON *program, const cJSON *files);

#endif
