/* One direction of a pipe or socket that carries messages, on an event loop, with bounded memory. */
#ifndef REPLICAS_CHANNEL_H
#define REPLICAS_CHANNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

/* Of one message, and of all that wait to be written. A longer message arrives in pieces. */
#define CHANNEL_BYTES ((size_t)4 * 1024 * 1024)

/* Instead of a separator: a UDP socket. Its peer is the sender of the first datagram. For a datagram of
 * anyone else, `take` gets NULL. */
#define CHANNEL_DATAGRAMS (-1)

/* Gets a message without its separator, and may close the channel. */
typedef void channel_take(void *context, const char *data, size_t bytes);

/* Owns `file` from now on. Without `take`, it is only written to. */
struct channel *channel_open(uv_loop_t *loop, int file, int separator, channel_take *take, void *context);

/* Sets `*channel`, which may be NULL, to NULL. */
void channel_close(struct channel **channel);

/* False: the message was dropped, because too many are waiting. */
bool channel_write(struct channel *channel, const char *data, size_t bytes);

/* Takes what a sender that has ended has left. NULL is allowed. */
void channel_drain(struct channel *channel);

/* The other end was closed. */
bool channel_has_ended(const struct channel *channel);

#endif
