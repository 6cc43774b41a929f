/* Copies of Raft messages. Those of the core are valid only until its next step. */
#ifndef QUEEN_MESSAGE_COPY_H
#define QUEEN_MESSAGE_COPY_H

#include "raft/raft.h"

/* A deep copy: with the entries and their data, or the description of the snapshot. The caller owns it. */
struct raft_message *queen_message_copy(const struct raft_message *message);
/* NULL is allowed. */
void queen_message_free(struct raft_message *message);

#endif
