/* What the messages of a replica reveal about it. Their names and fields are the user's own, so this is a
 * guess, unless the replica sends its status. Pure. */
#ifndef REPLICAS_HINTS_H
#define REPLICAS_HINTS_H

#include "hive/api.h"
#include "replicas/protocol.h"

#define CLUE_TYPE_BYTES    48
#define CLUE_NUMBERS_BYTES 160

/* What one message between replicas seems to be. */
struct clue {
    enum hive_message_kind kind;
    char type[CLUE_TYPE_BYTES];
    /* Its numbers under their own names, each after a space, as in " term=3 prev_index=5". */
    char numbers[CLUE_NUMBERS_BYTES];
    bool is_election, is_request;
    /* Of the sender; 0: unknown. */
    uint64_t term;
    /* One more than its prevLogIndex; 0: unknown. */
    uint64_t next_index;
    /* The one that it names, or REPLICA_NONE. */
    int leader;
};

/* Whom a replica has exchanged messages with. Sets have a bit for each replica. */
struct pattern {
    /* A round ends once it has sent to all others. `answered_rounds` counts those in a row with replies. */
    uint64_t addressed, answered_by;
    int answered_rounds;
    /* The only one since `partner_ms`, and how many messages came from it. */
    int partner, from_partner;
    int64_t partner_ms;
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
    /* An append was recognized, so `pattern` is not needed. */
    bool has_names;
    struct pattern pattern;
};

struct clue clue_of(const struct packet *packet, int from);
bool clue_is_append(const struct clue *clue);

/* Also corrects the kind of the clue. */
void hints_sent(struct hints *hints, struct clue *clue);
void hints_received(struct hints *hints, int from, const struct clue *clue);

/* For messages whose names reveal nothing: a leader keeps sending to all `count` replicas and gets replies,
 * while a follower has only one partner. */
void hints_exchanged(struct hints *hints, int peer, bool is_sent, int count, int64_t now_ms);
/* Likewise, if the traffic of all replicas has shown its leader. */
void hints_take_leader(struct hints *hints, int leader);

/* 0, or -EINVAL and a message; then nothing has changed. */
int hints_take_status(struct hints *hints, const struct packet *packet, struct hive_error *error);

#endif
