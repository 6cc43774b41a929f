/* Derives the role, term and leader of a replica from its messages. A clue is what one message seems to be,
 * and the hints are what all messages of a replica suggest. The names and fields of messages are the user's
 * own, so these are guesses, unless the replica sends its status. The functions do no I/O. */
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
    /* The message's numeric fields under their own names, each after a space, as in " term=3
     * prev_index=5". */
    char numbers[CLUE_NUMBERS_BYTES];
    bool is_election, is_request;
    /* A field shows that a vote is granted. HIVE_MESSAGE_YES only means that no refusal was recognized. */
    bool is_granted;
    /* The term of the sender, or 0 if it is unknown. */
    uint64_t term;
    /* One more than the message's prevLogIndex, or 0 if that is unknown. */
    uint64_t next_index;
    /* The leader that the message names, or REPLICA_NONE. */
    int leader;
};

/* With which other replicas a replica has exchanged messages. Sets have a bit for each replica. */
struct pattern {
    /* The receivers and the senders of the current round, which ends once the replica has sent to all others.
     * `answered_rounds` counts the consecutive rounds in which enough replicas for a majority have
     * replied. */
    uint64_t addressed, answered_by;
    int answered_rounds;
    /* The only replica with which messages were exchanged since `partner_ms`, and how many came from it. */
    int partner, from_partner;
    int64_t partner_ms;
};

/* What is known or guessed about one replica. Initialize it as {.self = …, .leader = REPLICA_NONE}. Numbers
 * are 0 while they are unknown. */
struct hints {
    int self, leader;
    enum hive_raft_state role;
    uint64_t term, last, commit, applied;
    /* Whether the role, the term and the leader come from the replica's status, and so are no longer
     * guessed. */
    bool has_role, has_term, has_leader;
    /* The type of vote requests: "vote" is the request in some programs, and the reply in others. */
    char vote_type[CLUE_TYPE_BYTES];
    /* An append was recognized, so `pattern` is not needed. */
    bool has_names;
    struct pattern pattern;
};

/* Returns what a message of the replica `from` seems to be, judged by its type and fields. */
struct clue clue_of(const struct packet *packet, int from);
bool clue_is_append(const struct clue *clue);

/* Updates the hints with a message that the replica has sent. Also corrects the clue if it took a vote for a
 * vote request. */
void hints_sent(struct hints *hints, struct clue *clue);
void hints_received(struct hints *hints, int from, const struct clue *clue);

/* Updates the guessed role after the replica has sent a message to `peer`, or received one from it. This is
 * for programs whose message names reveal nothing: a leader keeps sending to all `count` replicas and gets
 * replies, while a follower has only one partner. */
void hints_exchanged(struct hints *hints, int peer, bool is_sent, int count, int64_t now_ms);
/* Records that the replica follows `leader`, or is that leader, as the traffic of all replicas has shown.
 * Does nothing if the names of the replica's messages are recognized. */
void hints_take_leader(struct hints *hints, int leader);

/* Updates the hints from a status message of the replica. Returns 0, or -EINVAL and a message if the status
 * is invalid. The hints are then unchanged. */
int hints_take_status(struct hints *hints, const struct packet *packet, struct hive_error *error);

#endif
