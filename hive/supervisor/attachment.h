/* What a drone and a supervisor exchange about the client that waits for a program ("hive run --wait"). These
 * are files in the task's directory, so a restart of the drone loses nothing:
 *
 *     attached      the monotonic time of the client's last request
 *     delivered     how much of the output in the same directory the client has received
 *     input-N       the part of standard input that begins at byte N; an empty one is the end
 *     taken         how much of the input the supervisor has taken
 *
 * Thread-safe, as long as each directory has one client. */
#ifndef SUPERVISOR_ATTACHMENT_H
#define SUPERVISOR_ATTACHMENT_H

#include <stdbool.h>

#include "hive/buffer.h"

/* ---- the drone ---- */

/* Records that the client has just sent a request. Returns 0 or a negative errno. */
int attachment_renew(const char *directory);

/* Records how many bytes of the output in `directory` the client has received. */
void attachment_set_delivered(const char *directory, uint64_t bytes);

/* Stores the part of standard input that begins at byte `from`, for the supervisor to take. The same part can
 * be offered again. Returns 0, -EAGAIN if the previous part has not been taken yet, or another negative
 * errno. */
int attachment_offer_input(const char *directory, uint64_t from, const struct hive_buffer *part);

/* ---- the supervisor ---- */

/* Returns the monotonic time of the client's last request, or 0 if no client has attached. */
int64_t attachment_renewed_ms(const char *directory);

/* Returns how many bytes of the output in `directory` the client has received. */
uint64_t attachment_delivered(const char *directory);

/* Moves the next part of standard input into the empty buffer `part`. Returns false if there is no part
 * yet. */
bool attachment_take_input(const char *directory, struct hive_buffer *part);

#endif
