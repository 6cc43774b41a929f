/* The directories of programs that have ended, with their results and output. Thread-safe. */
#ifndef DRONE_ARCHIVE_H
#define DRONE_ARCHIVE_H

#include <stdbool.h>

struct archive;

/* `directory` has the tasks, and must outlive the archive. The last `capacity` results are never deleted. */
struct archive *archive_create(const char *directory, int capacity);
/* The directories stay. NULL is allowed. */
void archive_destroy(struct archive *archive);

/* Adds the directory of a task that has ended, and takes the text. */
void archive_add(struct archive *archive, char *directory);

/* The directory is no longer part of the archive. Returns false if it was not. */
bool archive_take(struct archive *archive, const char *directory);

/* Deletes as much as a new task needs. False: the disk is too full nevertheless. */
bool archive_make_room(struct archive *archive);

/* Deletes the directory if it is that of another cluster's task, which has ended. Returns whether it was. */
bool archive_forget_other_cluster(struct archive *archive, const char *directory, const char *cluster);

#endif
