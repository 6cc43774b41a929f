/* Polls the health of all nodes in rounds, in parallel, and passes the answers to the model. A node is
 * polled again only after it has answered or timed out. One thread. */
#ifndef POLLER_H
#define POLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/http_client.h"
#include "model/model.h"
#include "source/source.h"

/* Drones per round. If there are more, healthy ones take turns, since the leader reports on all of them. */
#define POLLER_DRONES 500

/* After an action or the loss of the leader, rounds are short for a while. */
#define POLLER_QUICK_MS      3000
#define POLLER_QUICK_STEP_MS 100

/* Right after an action they are shorter still, as an election takes only milliseconds. */
#define POLLER_EAGER_MS      80
#define POLLER_EAGER_STEP_MS 10

struct poll;

struct poller {
    /* Not owned. */
    struct hive_http_client *client;
    struct source *source;
    struct model *model;
    /* For all requests through the table of systems. */
    struct hive_session session;
    /* Owned; as many as there were requests at the same time. */
    struct poll *polls;
    int64_t interval_ms;
    /* Monotonic, as all times here. */
    int64_t next_round_ms;
    int64_t quick_until_ms, eager_until_ms;
    /* 0: there is a leader. */
    int64_t leaderless_since_ms;
    int64_t rounds;
    /* The start of this round. */
    int64_t began_ms;
    size_t under_way;
    /* The nodes before this index were polled in this round. */
    size_t first_due;
    /* The number of nodes at that time. */
    size_t node_count;
    /* The model has changed; cleared when it was drawn. */
    bool has_news;
};

void poller_init(struct poller *poller, struct hive_http_client *client, struct source *source,
                 struct model *model, int64_t interval_ms);

/* Call after the session was finished and the HTTP client destroyed. */
void poller_finish(struct poller *poller);

/* Blocks for up to `most_ms` to find the model's system, so that the first frame has the right words. If
 * that fails, the rounds find it. */
void poller_recognize(struct source *source, struct model *model, int64_t most_ms);

/* Starts a round if it is time, and polls the nodes that are due. */
void poller_turn(struct poller *poller, int64_t now_ms);

/* The node with index `at` is polled in this round. Pure. */
bool poller_is_due(const struct node *node, size_t at, size_t drones, int64_t round);

/* How long the next poll of the node waits for the answer. Pure. */
int64_t poller_timeout_ms(const struct node *node, int64_t interval_ms);

/* Takes a measurement of `events_offset_us`: the one with the shortest round trip counts, until a clock has
 * jumped. Pure. */
void poller_take_offset(struct node *node, int64_t offset_us, int64_t trip_us);

/* Milliseconds until the next round. */
int poller_wait_ms(const struct poller *poller, int64_t now_ms);

/* Starts a round now, and polls more often for a while. */
void poller_speed_up(struct poller *poller, int64_t now_ms);

/* That was only a moment ago. */
bool poller_is_eager(const struct poller *poller, int64_t now_ms);

/* Changes the interval. */
void poller_set_interval(struct poller *poller, int64_t interval_ms, int64_t now_ms);

#endif
