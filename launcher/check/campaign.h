/* A campaign is an election in which the scenario chooses who may win. The voters are connected to the
 * candidate alone, so no other replica can get a majority. Like all faults, this is something that a network
 * or a slow machine can do. The overview of the check is in check.c. */
#ifndef CHECK_CAMPAIGN_H
#define CHECK_CAMPAIGN_H

#include "check/trial.h"

enum campaign_goal {
    GOAL_COMMIT,  /* the candidate commits a put */
    GOAL_SILENCE, /* the candidate leads, and is cut off before any of its appends reaches a voter */
    GOAL_SPREAD,  /* the candidate sends `put`, which is in its log, to the voters, and nothing after that */
};

struct campaign {
    int candidate;
    /* The set of voters. A voter that is down is started once the candidate has sent its vote request. */
    unsigned voters;
    enum campaign_goal goal;
    uint64_t put;
    /* For GOAL_SILENCE: a set of one replica that may get the appends, as evidence of the election. */
    unsigned witness;
    /* Correct voters may refuse the candidate, so it is enough that they were free to vote for it. */
    bool may_lose;
    /* The candidate gets only one round. The caller judges whether that round has tested anything. */
    bool is_single;
    /* Results: the term of the candidate's last vote request, and the highest term of a voter before that
     * request. A term is 0 if it is unknown. */
    uint64_t term, voter_term;
    /* Result: another election had begun when the voters answered, so their votes show nothing. */
    bool was_overtaken;
};

/* Lets the campaign's candidate ask its voters for votes, in up to a few rounds, and returns true if the
 * candidate has won. If it neither wins nor is refused as `may_lose` allows, the scenario counts as not
 * tested. With `is_single`, the caller judges a lost round. */
bool campaign_run(struct trial *trial, struct campaign *campaign);

/* Connects a replica that was cut off to the voters, and waits for their messages. The replica then sees
 * their term, so it steps down, but keeps its log. All other links are cut. */
void campaign_introduce(struct trial *trial, int replica, unsigned voters);

/* Cuts off each of the one or two `candidates`, and keeps its next vote request for later delivery. Pre-votes
 * are exchanged with `voters` first. Returns false if a candidate has sent no request. */
bool campaign_keep_requests(struct trial *trial, unsigned candidates, unsigned voters);

/* Marks the scenario as not tested if one of `voters` has only refused the candidate in `term` and later, as
 * it does if the candidate's log lags, or if it has timed out first. Does nothing for the unknown term 0. */
void campaign_expect_votes(struct trial *trial, int candidate, unsigned voters, uint64_t term);

/* Followers that stay connected to a leader, and the sum of their broadcasts at the start of a scenario's
 * decisive steps. */
struct bystanders {
    unsigned replicas;
    int64_t broadcasts;
};

/* Returns all replicas other than the leader and the `candidates`. */
struct bystanders campaign_bystanders(const struct trial *trial, unsigned candidates);

/* Marks the scenario as not tested if a bystander has begun an election since campaign_bystanders. This
 * applies only to messages without recognized names, which do not show whether the election has cost a
 * candidate its votes or its term. */
void campaign_expect_no_election(struct trial *trial, struct bystanders bystanders);

/* Waits up to `ms` until each of `senders` has sent a message to `to` since traffic_mark. Returns false if
 * one of them has not. */
bool campaign_await_replies(struct trial *trial, unsigned senders, int to, int64_t ms);

#endif
