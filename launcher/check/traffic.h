/* Observes the messages between the replicas of a trial, and captures, duplicates and delivers copies of
 * them. The observations steer the scenarios, and show whether their situations arose. They rest on guesses,
 * so they can excuse a program, but never make it fail. The overview of the check is in check.c. */
#ifndef CHECK_TRAFFIC_H
#define CHECK_TRAFFIC_H

#include "replicas/network.h"

#define REPLICAS           5
#define MAJORITY           3
#define ALL                ((1U << REPLICAS) - 1)
#define ONLY(replica)      (1U << (replica))
#define COUNT_OF(replicas) __builtin_popcount(replicas)
#define FIRST_OF(replicas) __builtin_ctz(replicas)

struct trial;

/* The way of one put between the replicas. */
struct trace {
    /* For each sender: the replicas to which it has sent the put, and those that got the put before its
     * "ok". */
    unsigned sent[REPLICAS], got[REPLICAS];
    /* For each sender: when it first sent the put. */
    int64_t sent_us[REPLICAS];
    /* By sender and receiver: when the put first arrived, or 0. Unlike `got`, this leaves out a delayed
     * message whose link was cut, and includes a copy that a scenario has delivered. */
    int64_t arrived_us[REPLICAS][REPLICAS];
    /* The last replica that has sent the put to a majority, or REPLICA_NONE. */
    int spreader;
    /* The replicas whose appends with the put were duplicated. */
    unsigned repeated_appends;
    /* A message of another kind was duplicated, and it may have forwarded the put. */
    bool may_be_repeated;
};

struct captured {
    struct hive_buffer data;
    struct clue clue;
    /* The position in the order of the history at which the message was sent. */
    uint64_t order;
    /* The newest put in the message, or 0. */
    uint64_t newest_put;
    /* The sender was the presumed leader. */
    bool is_of_leader;
    /* The message may accept an append. */
    bool may_accept;
    /* The message has not arrived yet, so delivering it duplicates nothing. */
    bool is_lost;
};

/* Which message of each link is captured. */
enum capture {
    CAPTURE_NONE,
    CAPTURE_LAST,
    CAPTURE_NEWEST_PUT,  /* the longest of those that carry the newest put; of all, if none shows a put */
    CAPTURE_ELECTION,    /* the last one that seems to be no append */
    CAPTURE_NO_ELECTION, /* the last one that is not named like a vote or a request for one */
    CAPTURE_VOTE,        /* the last request for a real vote */
    CAPTURE_SNAPSHOT,    /* the last one that is named like a snapshot */
};

struct sender {
    /* The counts of the replica's appends, broadcasts and duplicated messages. A broadcast is complete once
     * the replica has sent to all others. Messages count even if they are lost. */
    int64_t appends, broadcasts, copies;
    unsigned addressed;
    /* The replicas to which this one has sent anything since traffic_mark. */
    unsigned answered;
    /* The count of the appends that have arrived at this replica, less that of its replies to them. */
    int64_t open_appends;
    /* By receiver: when this replica last sent a message that may accept an append, or 0. */
    int64_t accepted_us[REPLICAS];
    /* By candidate: the last terms in which this replica was seen to grant and to refuse it a vote, or 0. */
    uint64_t granted_terms[REPLICAS], refused_terms[REPLICAS];
    /* The term of each vote request of the replica, as an array of uint64_t. */
    struct hive_buffer candidate_terms;
    /* The highest term in an append of the replica, or 0. */
    uint64_t append_term;
    /* The highest term in a message of the replica, or 0. */
    uint64_t highest_term;
    /* The count of the messages that this replica got, and the term in the last one, or 0. */
    int64_t received;
    uint64_t received_term;
    /* The sender of the last message that this replica got. `partner_changed` is the count of all messages
     * when that sender last changed. */
    int partner;
    int64_t partner_changed;
    enum capture capture;
    struct captured captured[REPLICAS], kept[REPLICAS];
    int copies_left[REPLICAS];
};

/* The counts of the messages that got through, by their kind. */
struct tally {
    int64_t vote_requests, votes, refused_votes, appends, accepted, rejected, others, requests, replies;
    /* The last append, by sender and receiver. */
    struct clue last_appends[REPLICAS][REPLICAS];
    /* Two lines: the append before the last rejection, and that rejection. Empty if there was none. */
    char rejection[2 * (CLUE_TYPE_BYTES + CLUE_NUMBERS_BYTES + sizeof "r1>r2 ")];
};

#define REPAIR_PLACES 4096

/* Signs that a leader advances in the repair of a follower's log: its appends begin at another index or
 * with another put, or a lab's peer applies an entry. Only entries that are older than the current wait
 * count, since the requests of the wait make the logs longer. */
struct repair {
    uint64_t last_old_put, last_old_index;
    int64_t steps;
    /* By sender and receiver: where the last append began, by its index and by its oldest put. */
    uint64_t indexes[REPLICAS][REPLICAS], puts[REPLICAS][REPLICAS];
    /* By sender and receiver: the term of the last append, the index at which the first append of that term
     * began, and whether the last reply was a rejection. */
    uint64_t terms[REPLICAS][REPLICAS], first_indexes[REPLICAS][REPLICAS];
    bool is_rejected[REPLICAS][REPLICAS];
    /* How often an append began at each index or put, by receiver. An election may restart a repair, but a
     * repair that goes in circles must run out of visits. */
    uint8_t index_visits[REPLICAS][REPAIR_PLACES], put_visits[REPLICAS][REPAIR_PLACES];
    /* For a lab: the first index that no peer had applied before the wait, and the highest old index that
     * each peer has applied since. */
    uint64_t first_new_index, applied[REPLICAS];
};

struct traffic {
    struct sender senders[REPLICAS];
    int64_t messages;
    struct tally tally;
    struct repair repair;
    /* The highest index at which an append began, or 0 if the messages do not show prevLogIndex. */
    uint64_t last_index;
    /* What the messages of this program reveal: appends, their terms, granted votes, pre-votes, and the
     * values of puts. */
    bool has_names, has_terms, has_votes, has_pre_votes, has_values;
    /* A replica was seen to vote for two candidates in one term, one of which may be itself. */
    bool has_double_vote;
    /* The replicas that have broadcast since the last acknowledged put. */
    unsigned broadcasters;
    /* The replicas whose messages arrive several times. */
    unsigned duplicating;
    bool has_duplicated;
    /* If not 0, the number of a put: each link is cut once it has carried this put. */
    uint64_t last_put;
};

/* Observes a message between replicas, and captures or duplicates it if the scenario has asked for that. This
 * is the `sent` callback of network_config, and `context` is the trial. */
void traffic_on_sent(void *context, const struct transit *transit, bool is_lost);
/* Records the arrival of the puts in a message. This is the `delivered` callback of network_config. */
void traffic_on_delivered(void *context, const struct transit *transit);
/* Counts a step of a repair if the peer of a lab catches up by applying `index`. */
void traffic_count_applied(struct traffic *traffic, int peer, uint64_t index);
/* Renews the number of duplicates that each link may carry. The trial calls it at each tick. */
void traffic_tick(struct traffic *traffic);
void traffic_finish(struct traffic *traffic);

/* Returns the replica that has committed the put that was just acknowledged, or REPLICA_NONE if no message
 * shows it. Also clears `broadcasters`. */
int traffic_take_commit(struct trial *trial, uint64_t put);
/* Returns true if a duplicated message may have made the traced put take effect twice. */
bool traffic_may_have_repeated(const struct trace *trace);

/* Returns the set of replicas that have ever requested votes in `term`, and so have voted for themselves in
 * that term. The set is empty for the unknown term 0. */
unsigned traffic_candidates(const struct traffic *traffic, uint64_t term);
/* Returns the set of replicas whose last vote for `candidate` was granted in `term`. The set is empty for the
 * unknown term 0. */
unsigned traffic_voters(const struct traffic *traffic, int candidate, uint64_t term);

/* Forgets to whom the replicas have sent so far, so that traffic_answered reports only later messages. */
void traffic_mark(struct trial *trial);
/* Returns the set of replicas that have sent a message to `to` since traffic_mark. */
unsigned traffic_answered(const struct trial *trial, int to);

/* Drops the captured messages of `replicas`, and begins to capture one message on each of their links, as
 * `capture` selects. */
void traffic_capture(struct trial *trial, unsigned replicas, enum capture capture);
/* Returns true if a message was captured from each of `replicas` to each of `receivers` other than itself. */
bool traffic_has_captured(const struct trial *trial, unsigned replicas, unsigned receivers);
/* Stops capturing the messages of `replicas`, and keeps the captured ones for traffic_deliver. They replace
 * the messages that were kept of these replicas before. */
void traffic_keep(struct trial *trial, unsigned replicas);
/* Delivers the kept messages of `senders` to `receivers`, even if the links are cut. */
void traffic_deliver(struct trial *trial, unsigned senders, unsigned receivers);

#endif
