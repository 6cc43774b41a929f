/* What the messages of a replica reveal about it. Their names and fields are the user's own, so this is a
 * guess, unless the replica sends its status. Pure. */
#ifndef REPLICAS_HINTS_H
#define REPLICAS_HINTS_H

#include "hive/api.h"
#include "replicas/protocol.h"

#define CLUE_TYPE_BYTES 48

/* What one message between replicas seems to be. */
struct clue {
    enum hive_message_kind kind;
    char type[CLUE_TYPE_BYTES];
    bool is_election, is_request;
    /* Of the sender; 0: unknown. */
    uint64_t term;
    /* The one that it names, or REPLICA_NONE. */
    int leader;
};

/* Starts as {.self = …, .leader = REPLICA_NONE}. Numbers are 0 while they are unknown. */
struct hints {
    int self, leader;
    enum hive_raft_state role;
    uint64_t term, last, commit, applied;
    /* These come from its status, and are no longer guessed. */
    bool has_role, has_term, has_leader;
    /* The type of vote requests: "vote" is the request in some programs, and the reply in others. */
    char vote_type[CLUE_TYPE_BYTES];
};

struct clue clue_of(const struct packet *packet, int from);
bool clue_is_append(const struct clue *clue);

/* Also corrects the kind of the clue. */
void hints_sent(struct hints *hints, struct clue *clue);
void hints_received(struct hints *hints, int from, const struct clue *clue);

/* 0, or -EINVAL and a message; then nothing has changed. */
int hints_take_status(struct hints *hints, const struct packet *packet, struct hive_error *error);

#endif
