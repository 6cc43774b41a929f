/* What the relay sees of the messages in a trial, and the copies that it makes. This directs the scenarios
 * and shows whether their situations arose. It can excuse a program, but never convicts one. */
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

/* The way of one put. */
struct trace {
    /* By sender: to whom it has sent the put, and who got it before its "ok". */
    unsigned sent[REPLICAS], got[REPLICAS];
    /* By sender: when it first sent the put, and when the put first got through. */
    int64_t sent_us[REPLICAS], got_us[REPLICAS];
    /* The last replica that has brought it to a majority; or REPLICA_NONE. */
    int spreader;
    /* Replicas whose appends with the put were repeated. */
    unsigned repeated_appends;
    /* Another message was repeated that may have forwarded it. */
    bool may_be_repeated;
};

struct captured {
    struct hive_buffer data;
    struct clue clue;
    /* Its place in the order of the history. */
    uint64_t order;
    /* Its sender led. */
    bool is_of_leader;
    /* It has not arrived yet, so delivering it repeats nothing. */
    bool is_lost;
};

/* Which message of each link is captured. */
enum capture {
    CAPTURE_NONE,
    CAPTURE_LAST,
    CAPTURE_LONGEST,
    CAPTURE_ELECTION, /* the last one that seems to be no append */
    CAPTURE_VOTE,     /* the last request for a real vote */
    CAPTURE_SNAPSHOT, /* the last one that is named like a snapshot */
};

struct sender {
    /* A broadcast ends once it has sent to all others. Messages count even if they are lost. */
    int64_t appends, broadcasts, copies;
    unsigned addressed;
    /* To whom it has sent anything since traffic_mark. */
    unsigned answered;
    /* The last term in which it requested votes; 0: unknown. */
    uint64_t candidate_term;
    /* The replica that it last got a message from, and when that changed, as a count of all messages. */
    int partner;
    int64_t partner_changed;
    enum capture capture;
    struct captured captured[REPLICAS], kept[REPLICAS];
    int copies_left[REPLICAS];
};

/* Messages that got through. */
struct tally {
    int64_t vote_requests, votes, refused_votes, appends, accepted, rejected, others, requests, replies;
    /* By sender and receiver: the last append. */
    struct clue last_appends[REPLICAS][REPLICAS];
    /* Two lines with the last rejection and the append that its sender got before it; or empty. */
    char rejection[2 * (CLUE_TYPE_BYTES + CLUE_NUMBERS_BYTES + sizeof "r1>r2 ")];
};

#define REPAIR_PLACES 4096

/* Signs that a leader gets on with the log of a follower: its appends begin further back, or with another of
 * the puts. Only what is older than the wait counts, since its own requests make the logs longer. */
struct repair {
    uint64_t last_old_put, last_old_index;
    int64_t steps;
    /* By sender and receiver: where the last append began, by its index and by its oldest put. */
    uint64_t indexes[REPLICAS][REPLICAS], puts[REPLICAS][REPLICAS];
    /* By receiver and place. An election may restart a repair, but one that goes in circles must run out. */
    uint8_t index_visits[REPLICAS][REPAIR_PLACES], put_visits[REPLICAS][REPAIR_PLACES];
};

struct traffic {
    struct sender senders[REPLICAS];
    int64_t messages;
    struct tally tally;
    struct repair repair;
    /* The highest at which an append began; 0: the messages do not show prevLogIndex. */
    uint64_t last_index;
    /* What the messages of this program reveal: appends, their terms, pre-votes, and the values of puts. */
    bool has_names, has_terms, has_pre_votes, has_values;
    /* The replicas that have broadcast since the last acknowledged put. */
    unsigned broadcasters;
    /* Messages of these replicas arrive several times. */
    unsigned duplicating;
    bool has_duplicated;
    /* Not 0: a link is cut once it has carried this put. */
    uint64_t last_put;
};

/* For network_config; the context is the trial. */
void traffic_on_sent(void *context, const struct transit *transit, bool is_lost);
void traffic_tick(struct traffic *traffic);
void traffic_finish(struct traffic *traffic);

/* Who has committed the put that was just acknowledged; REPLICA_NONE if no message shows it. */
int traffic_take_commit(struct trial *trial, uint64_t put);
/* The relay may have made the put take effect twice. */
bool traffic_may_have_repeated(const struct trace *trace);

void traffic_mark(struct trial *trial);
/* The replicas that have sent something to `to` since the mark. */
unsigned traffic_answered(const struct trial *trial, int to);

/* Forgets the captured messages of these replicas, and captures new ones. */
void traffic_capture(struct trial *trial, unsigned replicas, enum capture capture);
/* True if a message was captured from each of `replicas` to each other of `receivers`. */
bool traffic_has_captured(const struct trial *trial, unsigned replicas, unsigned receivers);
/* Ends the capture. Its messages replace those that were kept of these replicas. */
void traffic_keep(struct trial *trial, unsigned replicas);
/* Delivers the kept messages of `senders` to `receivers`, whatever the links are. */
void traffic_deliver(struct trial *trial, unsigned senders, unsigned receivers);

#endif
