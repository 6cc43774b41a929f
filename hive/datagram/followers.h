/* Decides which messages of the Raft core are sent, when, and how often, in a network that loses messages,
 * and where every message counts as a cost. Pure.
 *
 * The core sends new entries to all followers, and relies on a transport that reports failures. Here, a write
 * is sent to as many followers as a majority needs, and to the others with the next heartbeat. If a follower
 * does not reply in time, the write is sent to another one, and the pause before the next try becomes longer.
 * Each message has all entries that the follower lacks, so a lost one leaves no gap. */
#ifndef DATAGRAM_FOLLOWERS_H
#define DATAGRAM_FOLLOWERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"

#define FOLLOWERS_UNIT 65536

struct follower {
    /* The last request of the core to this server, without entries; `to` is its id. */
    struct raft_message request;
    /* The request must be sent now. */
    bool is_due;
    /* Requests without a reply. Those that were sent while a reply could still arrive in time count as
     * one. */
    unsigned tries;
    int64_t first_sent_ms, sent_ms;
    /* The least that a reply to one of them confirms. */
    raft_index awaited;
    /* How long the last reply took if it was for the first try. Only a further reply shows that it was. */
    int64_t slow_reply_ms;
    /* The last datagram had no room for all entries that the server lacks. */
    bool lacks_more;
};

struct followers {
    struct follower items[HIVE_QUEENS];
    size_t count;
    /* Moving averages, in parts of FOLLOWERS_UNIT: the milliseconds until a reply arrives, and the share of
     * requests without a reply in time. */
    int64_t reply_time, loss;
};

/* All members but `self`. */
void followers_init(struct followers *followers, const struct raft_configuration *members, raft_id self);

/* The core has sent this request. */
void followers_request(struct followers *followers, const struct raft_message *request);
/* This reply has arrived, and the core has processed it. */
void followers_reply(struct followers *followers, const struct raft_message *reply, int64_t now_ms);

/* Returns true and the next message to send now, which points into the log of `raft`. Call it after every
 * step, until it returns false. */
bool followers_next(struct followers *followers, const struct raft *raft, int64_t now_ms,
                    struct raft_message *message);

/* When to call followers_next again, after it has returned false, if nothing happens before. INT64_MAX:
 * never. */
int64_t followers_deadline_ms(const struct followers *followers, const struct raft *raft, int64_t now_ms);

#endif
