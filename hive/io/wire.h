/* The messages that queens send each other over their streams (stream.h), as bytes. Sender and receiver are
 * those of the stream, so they are not in the message.
 *
 *     1 byte   type (enum raft_message_type, or WIRE_REFUSED)
 *     1 byte   flags: the message's booleans, in the order of wire.c's table
 *     1 byte   format (of an AppendEntries reply)
 *     1 byte   0
 *     8 bytes  term
 *     8 bytes  context
 *     …        the message's numbers, 8 bytes each, in the order of wire.c's table
 *     …        AppendEntries: for each entry 8 bytes term, 4 bytes length, 1 byte type, the data;
 *              a piece of a snapshot: its data
 *
 * All numbers are little-endian. Pure; any thread. */
#ifndef QUEEN_WIRE_H
#define QUEEN_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "io/snapshots.h"
#include "raft/raft.h"

/* The answer to a request that the receiver cannot or will not take now. It has only the request's
 * context. */
#define WIRE_REFUSED 255

struct wire_message {
    bool is_refused;
    /* The whole message, except for snapshots: they are sent in pieces, and have only type, term and context
     * here. */
    struct raft_message raft;
    struct snapshot_piece piece;             /* RAFT_INSTALL_SNAPSHOT */
    struct snapshot_piece_reply piece_reply; /* RAFT_INSTALL_SNAPSHOT_REPLY */
    /* Owned: the entries of `raft`. The memory is used again for the next message. */
    struct raft_entry *entries;
    size_t entry_capacity;
};

void wire_encode(const struct raft_message *message, struct hive_buffer *bytes);
void wire_encode_piece(const struct snapshot_piece *piece, uint64_t context, struct hive_buffer *bytes);
void wire_encode_piece_reply(const struct snapshot_piece_reply *reply, uint64_t context,
                             struct hive_buffer *bytes);
void wire_encode_refusal(uint64_t context, struct hive_buffer *bytes);

/* Reads a message, whose data points into `bytes`. Returns 0 or -EBADMSG. */
int wire_decode(const void *bytes, size_t size, struct wire_message *message);
void wire_finish(struct wire_message *message);

#endif
