/* Polls the health of all nodes in rounds, in parallel, and passes the answers to the model. A node is
 * polled again only after it has answered or timed out. The source is the list of nodes. Never blocks; one
 * thread. */
#ifndef POLLER_H
#define POLLER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/options.h"
#include "model/model.h"

/* Drones per round. If there are more, healthy ones take turns, since the leader reports on all of them. */
#define POLLER_DRONES 500

/* After an action or the loss of the leader, rounds are short for a while. */
#define POLLER_QUICK_MS      3000
#define POLLER_QUICK_STEP_MS 100

struct poll;

struct source {
    /* Empty if the nodes were given by address. */
    char cluster[HIVE_NAME_BYTES];
    /* Owned. */
    char *cluster_file_path;
    /* Owned; NULL: there is no launcher. */
    char *control_socket, *highlight_path;
    /* Of the cluster state file, when it was read. */
    struct stat last;
    struct hive_process launcher;
    /* Empty: none. */
    char token[HIVE_TOKEN_BYTES];
    /* Another cluster has the name now: its token differs. */
    bool is_replaced;
    struct source_log {
        char node[HIVE_NAME_BYTES];
        /* Owned. */
        char *path;
        /* Owned; the log files of the nodes. */
    } * logs;
    size_t log_count;
};

struct poller {
    /* Not owned. */
    struct hive_http_client *client;
    struct source *source;
    struct model *model;
    /* Owned; as many as there were requests at the same time. */
    struct poll *polls;
    int64_t interval_ms;
    /* Monotonic, as all times here. */
    int64_t next_round_ms;
    int64_t quick_until_ms;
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

/* Call after the HTTP client was destroyed. */
void poller_finish(struct poller *poller);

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

/* Changes the interval. */
void poller_set_interval(struct poller *poller, int64_t interval_ms, int64_t now_ms);

/* Finds the cluster and adds its nodes to the model. `connect` may be empty, and `cluster` NULL. -ENOENT
 * or another error, with a message that says what to do. */
int source_open(struct source *source, const struct hive_strings *connect, const char *cluster,
                struct model *model, struct hive_error *error);
void source_finish(struct source *source);

/* The names of the clusters that run on this machine, up to `capacity`. Returns their number. */
size_t source_clusters(char (*names)[HIVE_NAME_BYTES], size_t capacity);

/* The log file of the node, or NULL. */
const char *source_log_path(const struct source *source, const char *node);

/* Why actions on nodes are not possible from here, or NULL. */
const char *source_no_actions(const struct source *source, const struct model *model);

#endif
