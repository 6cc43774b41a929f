/* What a drone and a supervisor exchange about the client that waits for a program ("hive run --wait").
 * These are files in the task's directory, so a restart of the drone loses nothing:
 *
 *     attached      when the client has last sent a request (monotonic)
 *     delivered     how much of the output in the same directory it has received
 *     input-N       the part of standard input that begins at byte N; an empty one is the end
 *     taken         how much of the input the supervisor has taken
 *
 * Thread-safe, as long as each directory has one client. */
#ifndef SUPERVISOR_ATTACHMENT_H
#define SUPERVISOR_ATTACHMENT_H

#include <stdbool.h>

#include "hive/buffer.h"

/* ---- the drone ---- */

/* 0 or a negative errno. */
int attachment_renew(const char *directory);

void attachment_set_delivered(const char *directory, uint64_t bytes);

/* The same part can be offered again. 0, -EAGAIN if the one before still waits, or another negative errno. */
int attachment_offer_input(const char *directory, uint64_t from, const struct hive_buffer *part);

/* ---- the supervisor ---- */

/* 0: never. */
int64_t attachment_renewed_ms(const char *directory);

uint64_t attachment_delivered(const char *directory);

/* Moves the next part into the empty buffer. False: there is none yet. */
bool attachment_take_input(const char *directory, struct hive_buffer *part);

#endif
