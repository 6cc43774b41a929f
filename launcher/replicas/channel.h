/* A channel is one direction of a pipe or stream socket, or a UDP socket, that carries messages. It runs on
 * an event loop, and its memory is bounded. */
#ifndef REPLICAS_CHANNEL_H
#define REPLICAS_CHANNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

/* The size limit of one message, and of all messages that wait to be written. A longer incoming message
 * arrives in pieces. */
#define CHANNEL_BYTES ((size_t)4 * 1024 * 1024)

/* Pass this instead of a separator if the file is a UDP socket. The channel's peer is the sender of the first
 * datagram. For a datagram from any other sender, `take` gets NULL. */
#define CHANNEL_DATAGRAMS (-1)

/* A callback that gets one message, without its separator. It may close the channel. */
typedef void channel_take(void *context, const char *data, size_t bytes);

/* Returns a new channel on the descriptor `file`, which the channel then owns. Each message ends with the
 * byte `separator`. `take` gets the incoming messages; if it is NULL, the channel is only written to. */
struct channel *channel_open(uv_loop_t *loop, int file, int separator, channel_take *take, void *context);

/* Closes and frees `*channel`, and sets it to NULL. Does nothing if it is already NULL. */
void channel_close(struct channel **channel);

/* Sends a message, or queues it, without blocking. Returns false if the message was dropped because too many
 * are waiting, or because the datagram could not be sent. */
bool channel_write(struct channel *channel, const char *data, size_t bytes);

/* Passes the messages that can be read now to the channel's callback, such as the last ones of a sender that
 * has ended. Does nothing if `channel` is NULL. */
void channel_drain(struct channel *channel);

/* Returns true if the other end of the channel was closed, or the channel has failed. */
bool channel_has_ended(const struct channel *channel);

#endif
