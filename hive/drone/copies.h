/* What identifies the directories in a drone's store (data.h). Beside NAME/files, there are:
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

#include "client/data_copy.h"
#include "drone/data.h"

struct copies;

/* Starts a thread that looks for changes and measures sizes. `store` is not copied. NULL: there is no
 * thread. */
struct copies *copies_start(const struct data_store *store);
/* The drone is stopping: marks get -ESHUTDOWN, so that it leaves nothing marked as in use. NULL is
 * allowed. */
void copies_close(struct copies *copies);
/* NULL is allowed. */
void copies_destroy(struct copies *copies);

/* Of the last list. Does not wait for the disk. */
void copies_digest(struct copies *copies, char digest[DATA_COPIES_DIGEST_BYTES]);

/* The following return 0 or a negative errno; -ESTALE: the directory is not as the leader expects. */

/* Appends the page of the list that follows the directory `after`, as it is now. */
int copies_append(struct copies *copies, const char *after, struct hive_buffer *json);
int copies_mark(struct copies *copies, const struct data_mark *mark, struct hive_error *error);
/* Before a deletion. A directory that is missing passes. */
int copies_check(struct copies *copies, const char *name, uint64_t generation);
/* Before a clone, which would hide a flaw of its source that the leader has not seen. */
bool copies_is_as_seen(struct copies *copies, const struct data_copy *seen);
/* Before each start of a program. Without a generation, as in orders of format 4, it checks nothing. */
int copies_enter(struct copies *copies, const char *name, uint64_t generation);

/* After the program has ended for good. In this function and the last two, `copies` may be NULL. */
void copies_leave(struct copies *copies, const char *name);

#endif
