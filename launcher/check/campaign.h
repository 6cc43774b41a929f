/* Chooses who may win an election. The voters are connected to the candidate alone, so no other replica can
 * get a majority. Like all faults, this is something that a network or a slow machine can do. */
#ifndef CHECK_CAMPAIGN_H
#define CHECK_CAMPAIGN_H

#include "check/trial.h"

enum campaign_goal {
    GOAL_COMMIT,  /* it commits a put */
    GOAL_SILENCE, /* it leads, and is cut off before any of its appends reaches a voter */
    GOAL_SPREAD,  /* it brings `put`, which is in its log, to the voters, and nothing after that */
};

struct campaign {
    int candidate;
    /* Those that are dead start once the request is there. */
    unsigned voters;
    enum campaign_goal goal;
    uint64_t put;
    /* For GOAL_SILENCE: a set of one replica that may get the appends, as evidence of the election. */
    unsigned witness;
    /* Correct voters may refuse, so it is enough that they were free to vote. */
    bool may_lose;
    /* Only its next term counts. The caller judges whether that has tested anything. */
    bool is_single;
    /* The result: the term of its last request, and the highest one of a voter before that; 0: unknown. */
    uint64_t term, voter_term;
    /* Another election had begun when the voters answered, so their votes show nothing. */
    bool was_overtaken;
};

/* True if the candidate has won. If neither that nor a refusal was seen, the situation has not arisen. */
bool campaign_run(struct trial *trial, struct campaign *campaign);

/* Lets a replica that was cut off see the term of the voters, so that it steps down and keeps its log. */
void campaign_introduce(struct trial *trial, int replica, unsigned voters);

/* Cuts off each of the followers, and keeps its next request for real votes. False if one has sent none. */
bool campaign_keep_requests(struct trial *trial, unsigned candidates, unsigned voters);

/* Waits until each of `senders` has sent something to `to` since traffic_mark. False if one has not. */
bool campaign_await_replies(struct trial *trial, unsigned senders, int to, int64_t ms);

#endif
