/* One connection between two queens. It begins as an HTTP request for /stream that is answered
 * with status 101, so it needs no port of its own. Then it carries messages in both directions.
 *
 * Messages are sent in frames of at most 64 KiB. Urgent messages (heartbeats, votes, replies)
 * are sent between the frames of a bulk message, so they never wait for a whole batch of
 * entries. The order within each lane is kept.
 *
 *     frame:  4 bytes little-endian: bits 0 to 29: length of the data; bit 30: bulk; bit 31: the message
 *             continues in another frame
 *             the data
 *
 * If the cluster has a token, everything after the answer is encrypted (hive/cipher.h).
 * Messages that were not received are lost when the connection closes.
 *
 * All functions run on the thread of the loop. Callbacks come from the loop, never from within
 * a function of this header. */
#ifndef QUEEN_STREAM_H
#define QUEEN_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "hive/server.h"

#define STREAM_PROTOCOL "hive-raft/1"

struct faults;
struct stream;

enum stream_lane { STREAM_URGENT, STREAM_BULK, STREAM_LANES };

struct stream_owner {
    /* A stream of stream_dial: the other end accepts messages. */
    void (*opened)(void *context);
    /* A message, valid during the call. Return false if it is invalid: then the stream is
     * closed. May call stream_close. */
    bool (*received)(void *context, const void *message, size_t bytes);
    /* The stream has closed, and is freed. `code` is a negative errno: -ECONNREFUSED if nothing listens at
     * the address. Not called after stream_close. */
    void (*closed)(void *context, int code, const char *why);
};

/* Where the name of a queen led when a connection with it was opened last. */
struct stream_place {
    struct sockaddr_storage address;
    socklen_t bytes; /* 0: not known */
    /* The name could not be looked up since then, so the next attempt tries this address. */
    bool is_needed;
};

struct stream_config {
    uv_loop_t *loop;
    const struct stream_owner *owner;
    void *context;
    /* Address of the other queen, as in the rules of `faults`. Copied. */
    const char *address;
    /* For stream_dial: the number of attempts that have failed. Each tries another address of the name. */
    unsigned attempt;
    /* For stream_dial: kept between the attempts. NULL, or must outlive the stream. */
    struct stream_place *place;
    /* The cluster's token, or NULL; must outlive the stream. */
    const char *token;
    /* NULL, or must outlive the stream. */
    struct faults *faults;
    /* The connection is closed if sent data is not acknowledged for this time. */
    int64_t timeout_ms;
    /* `*count` is above 0 as long as a stream uses the loop. It must outlive that. */
    unsigned *count;
};

/* Connects to `config->address` and requests `target` ("/stream?…"). `own_address` identifies this queen.
 * Messages can be queued at once. Never returns NULL. */
struct stream *stream_dial(const struct stream_config *config, const char *own_address, const char *target);

/* Takes over a connection from the HTTP server (hive_request_upgrade). `signature` is that of the request
 * (hive_request_signature), or NULL. Never returns NULL. */
struct stream *stream_accept(const struct stream_config *config, struct hive_upgrade *upgrade, int socket,
                             const char *signature);

/* Queues a copy of the message; stream_flush sends it. If too much is queued, the message is dropped. */
void stream_send(struct stream *stream, enum stream_lane lane, const void *message, size_t bytes);
void stream_flush(struct stream *stream);

/* Closes the connection. The memory is freed by the loop, so the loop must run again. */
void stream_close(struct stream *stream);

#endif
