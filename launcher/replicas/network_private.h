/* The state of a network, shared by the files that implement network.h. */
#ifndef REPLICAS_NETWORK_PRIVATE_H
#define REPLICAS_NETWORK_PRIVATE_H

#include <sys/queue.h>

#include "hive/cluster_file.h"
#include "options/words.h"
#include "replicas/channel.h"
#include "replicas/hints.h"
#include "replicas/journal.h"
#include "replicas/network.h"

#define LEADER_TERMS 64

/* One replica, which is a copy of the user's program. */
struct copy {
    struct network *network;
    int number;
    char name[REPLICA_ID_BYTES];
    /* The links from this replica to each replica. */
    struct network_link *links;

    /* The guard process of the program. It is set until the guard is reaped, which can be after
     * network_kill. */
    struct hive_process guard;
    bool was_started, is_running, is_ready, was_ready;
    enum hive_node_state state;
    int exit_status;
    int64_t started_ms, changed_ms; /* Unix time */
    /* If there is no `input`, `messages` carries both directions. */
    struct channel *messages, *input, *output;

    struct journal output_log, message_log;
    struct hive_buffer tail;
    /* The current second of the loop's time, and the count of this replica's messages in it, which limits the
     * log. */
    uint64_t second;
    int64_t in_second;
    int64_t sent, invalid, overflowed;
    struct hive_error problem;
    char quote[NETWORK_QUOTE_BYTES], stray[NETWORK_QUOTE_BYTES];

    struct hints hints;
    int64_t heartbeat_ms; /* Unix time */
    struct hive_transition transitions[HIVE_TRANSITIONS];
    size_t transition_count;
    /* The last messages that the replica has sent, as a ring that is indexed by `sent`. */
    struct hive_sent_message motion[HIVE_MOTION_MESSAGES];
    struct hive_health recorded;
};

struct network {
    uv_loop_t *loop;
    struct network_config config;
    char *origin;
    struct words command;
    struct copy *copies;
    uv_signal_t child_signal;
    uv_timer_t tick;
    int open_handles;

    uint64_t random;
    LIST_HEAD(, delivery) delayed;
    size_t delayed_bytes;

    /* The leaders of recent terms, by term. */
    struct {
        uint64_t term;
        int leader;
    } leaders[LEADER_TERMS];
    uint64_t shared_term;
    int shared_by[2];

    struct hive_buffer recording;
    int64_t created_ms; /* on the monotonic clock */
    /* The offset that is added to Unix times, so that a recording begins at midnight. */
    int64_t shift_ms;
};

/* ---- routing.c ---- */

/* Parses a message that the copy `context` has sent, and relays, reports or rejects it. This is the
 * channel_take of the copy's messages. */
void routing_take(void *context, const char *data, size_t bytes);
/* Drops all delayed messages that are still under way. */
void routing_finish(struct network *network);

/* ---- observation.c ---- */

int64_t network_unix_ms(const struct network *network);
const char *copy_address(const struct copy *copy);

/* Records the copy's role and term if they have changed. Call it whenever the copy's hints may have
 * changed. */
void observe_role(struct copy *copy);
void observe_sent(struct copy *copy, int to, const struct clue *clue);

/* ---- recording.c; they do nothing unless the network is recorded ---- */

void record_header(struct network *network);
void record_processes(struct network *network);
void record_health(struct copy *copy);

#endif
