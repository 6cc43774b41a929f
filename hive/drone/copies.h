/* Records and reports the identity of each copy of a service's data in a drone's store (data.h).
 * hive/state/data.c defines the terms, such as copy, generation, mark and torn. Beside NAME/files, a copy has
 * these files:
 *
 *     identity   owner and generation as JSON; written durably on the leader's request, before each start.
 *                Its modification time is that of the last start, or 0
 *     in-use     exists while a program may write. It has the inode and the birth time of NAME/, so it does
 *                not match a copy that was made meanwhile
 *     filled     NAME/files had files when it was last marked or left. It does not count beside `in-use`,
 *                as a program may remove its own files
 *     dismissed  a user has knowingly replaced this copy, so it raises no warning. The next mark removes it
 *
 * Thread-safe. */
#ifndef DRONE_COPIES_H
#define DRONE_COPIES_H

#include "drone/data.h"
#include "reports/data_copy.h"

struct copies;

/* Starts a thread that watches the copies in `store` for changes and measures their sizes. `store` must
 * outlive the result. Returns NULL if the thread cannot be started. */
struct copies *copies_start(const struct data_store *store);
/* Makes all later calls of copies_mark fail with -ESHUTDOWN, so that a drone that is stopping leaves nothing
 * marked as in use. NULL is allowed. */
void copies_close(struct copies *copies);
/* Stops the watching thread, and frees `copies`. NULL is allowed. */
void copies_destroy(struct copies *copies);

/* Writes the digest of the list of copies, as it was last read, to `digest`. Does not wait for the disk. */
void copies_digest(struct copies *copies, char digest[DATA_COPIES_DIGEST_BYTES]);

/* The functions below that return an int return 0 or a negative errno. -ESTALE means that the directory is
 * not as the leader expects. */

/* Reads the list of copies from the disk, and appends the page of it that follows the directory `after` to
 * `json`. */
int copies_append(struct copies *copies, const char *after, struct hive_buffer *json);
/* Writes the leader's mark to a copy: its owner and generation, or that it is dismissed. Creates the
 * directory if the mark is for a new copy. */
int copies_mark(struct copies *copies, const struct data_mark *mark, struct hive_error *error);
/* Checks that the copy `name` has this generation, before it is deleted. A missing directory passes the
 * check. Returns -EIO if `copies` is NULL. */
int copies_check(struct copies *copies, const char *name, uint64_t generation);
/* Returns true if the copy on the disk is still as the leader has seen it. Call it before a clone, which
 * would hide a flaw of its source that the leader has not seen. */
bool copies_is_as_seen(struct copies *copies, const struct data_copy *seen);
/* Checks that a program that expects `generation` may use the copy `name`, and marks the copy as in use. Call
 * it before each start of a program. If `generation` is 0, as in orders of format 4, it does nothing.
 * Otherwise it returns -EIO if `copies` is NULL. */
int copies_enter(struct copies *copies, const char *name, uint64_t generation);

/* Records that the copy `name` is no longer in use, unless the copy has a flaw. Call it after the program has
 * ended for good. `copies` may be NULL. */
void copies_leave(struct copies *copies, const char *name);

#endif
