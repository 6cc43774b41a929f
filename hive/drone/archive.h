/* The archive keeps the directories of programs that have ended, with their results and output, until their
 * space is needed. Thread-safe. */
#ifndef DRONE_ARCHIVE_H
#define DRONE_ARCHIVE_H

#include <stdbool.h>

struct archive;

/* Creates an empty archive for the tasks in `directory`, a path that must outlive the archive. The last
 * `capacity` results are never deleted. */
struct archive *archive_create(const char *directory, int capacity);
/* Frees the archive, but leaves its directories on the disk. NULL is allowed. */
void archive_destroy(struct archive *archive);

/* Adds the directory of a task that has ended, and deletes the oldest directories if there are too many.
 * Takes ownership of the string `directory`. */
void archive_add(struct archive *archive, char *directory);

/* Removes the directory from the archive without deleting its files. Returns false if the archive did not
 * have it. */
bool archive_take(struct archive *archive, const char *directory);

/* Deletes old directories and outputs until a new task has room to start. Returns false if the disk is still
 * too full. */
bool archive_make_room(struct archive *archive);

/* Deletes `directory` if it belongs to an ended task of another cluster than `cluster`. Returns true if it
 * was deleted. */
bool archive_forget_other_cluster(struct archive *archive, const char *directory, const char *cluster);

#endif
