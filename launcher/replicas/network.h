/* Copies of a user's program, and the network between them: starts them, relays their messages with faults,
 * and sends them the requests of clients. The overview is in network.c.
 *
 * A network stays on one thread. Callbacks come from the event loop, and may call every function except
 * network_destroy. */
#ifndef REPLICAS_NETWORK_H
#define REPLICAS_NETWORK_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/api.h"
#include "hive/events.h"
#include "replicas/hints.h"

#define NETWORK_QUOTE_BYTES 200

/* The faults of a link between two replicas, in one direction. A zeroed link has none. The messages of
 * clients are never affected. */
struct network_link {
    /* The link drops all messages, also those that are under way. */
    bool is_cut;
    /* Each message takes `delay_ms` ± `jitter_ms`, so that it can overtake others. */
    int64_t delay_ms, jitter_ms;
    double loss_percent;
    /* The link drops all messages except those that seem to be requests for pre-votes. */
    bool has_only_pre_votes;
};

/* A message on its way to a replica. */
struct transit {
    int from, to;
    struct clue clue;
    const char *data;
    size_t bytes;
};

struct network_config {
    const struct protocol *protocol;
    /* The program's command line, and the directory in which it was typed, or NULL for the current
     * directory. */
    const char *command, *origin;
    int count;
    /* The directory for the replicas' files. r1 runs in data/r1/, its output goes to logs/r1.log, and its
     * messages are listed in logs/r1.messages. */
    const char *directory;
    uint64_t seed;
    /* The addresses of the replicas, for network_health. If it is NULL, their names are used. */
    char *const *addresses;
    /* The network is recorded for network_save_recording. Its time of day then begins at midnight, at the
     * call of network_create. */
    bool is_recorded;

    /* The first argument of the callbacks below. Each callback may be NULL. */
    void *context;
    /* Is called for every reply to a client, also for a repeated one. */
    void (*replied)(void *context, int from, const struct replica_reply *reply);
    /* Is called for every message between replicas, after its link has taken or dropped it. */
    void (*sent)(void *context, const struct transit *transit, bool is_lost);
    /* Is called for every message between replicas that is handed to its receiver, also for a copy. */
    void (*delivered)(void *context, const struct transit *transit);
    /* Is called with the body of every valid status message, once network_replica reflects it. */
    void (*reported)(void *context, int from, const cJSON *status);
    /* Is called when a program has ended, unless network_kill ended it. `status` is that of waitpid. */
    void (*exited)(void *context, int replica, int status);
    /* Is called with each message for a replica that was never started in this process, or for a client of
     * that replica. The process of that replica passes the message to network_take. */
    void (*forward)(void *context, int to, const char *data, size_t bytes);
};

/* What is known about a replica. */
struct network_replica {
    /* Whether the replica was started and has not ended, and whether it has also sent its hello. */
    bool is_running, is_ready;
    /* The replica has sent its hello, even if it has ended since. */
    bool was_ready;
    /* The role, term and leader are guessed from the replica's messages, unless it sends its status. The term
     * is 0 if it is unknown. */
    enum hive_raft_state role;
    uint64_t term;
    int leader;
    /* The last applied index according to the replica's status, or 0. */
    uint64_t applied;
    /* The counts of its messages to replicas, of its invalid messages, and of messages that were dropped for
     * lack of room. */
    int64_t sent, invalid, overflowed;
    /* What was wrong with the last invalid message, and the beginning of that message; or empty. Other text
     * does not replace a message that looks like JSON. */
    const char *problem, *quote;
    /* The beginning of the replica's first message that was not a JSON object, or empty. */
    const char *stray;
    /* The last lines of the replica's output. */
    const char *output;
};

struct network;

/* Creates a network on `loop`, but starts no replica yet. What `config` points to must outlive the network.
 * Returns 0, or a negative errno and a message if the command cannot be run. */
int network_create(uv_loop_t *loop, const struct network_config *config, struct network **network,
                   struct hive_error *error);

/* Returns the time of the monotonic clock from which the recording and its logs count. */
int64_t network_created_ms(const struct network *network);

/* Kills all programs and waits for their end. The loop must run once more to free the memory. */
void network_destroy(struct network *network);

/* Starts a replica, which must not be running. It keeps the files of its earlier runs. Returns 0, or a
 * negative errno and a message. */
int network_start(struct network *network, int replica, struct hive_error *error);

/* Kills the replica, if it runs. No further message of it is relayed, not even one that it has sent
 * already. */
void network_kill(struct network *network, int replica);

/* Sends the signal `number`, which is SIGSTOP, SIGCONT or SIGTERM, to all processes of the replica. */
void network_signal(struct network *network, int replica, int number);

/* Closes the standard input of the replica, if the protocol sends messages there. */
void network_close_input(struct network *network, int replica);

void network_set_link(struct network *network, int from, int to, const struct network_link *link);

/* Sends a client's request to the replica. Returns false if it was not sent, for example because the replica
 * is not ready. */
bool network_request(struct network *network, int replica, const struct replica_request *request);

/* Delivers a copy of a message from the replica `from` to the replica `to` now, regardless of the link's
 * faults, and even if `from` has ended. */
void network_inject(struct network *network, int from, int to, const char *data, size_t bytes);

/* Delivers a message to the replica `to`, or to its client, that the `forward` callback got in the process of
 * the replica `from`. */
void network_take(struct network *network, int from, int to, const char *data, size_t bytes);

/* Returns what is known about the replica. The texts in the result are valid until the event loop
 * continues. */
struct network_replica network_replica(const struct network *network, int replica);

/* Records that the replica follows `leader`, or is that leader. This counts only if the names of the
 * replica's messages do not show its role. */
void network_take_leader(struct network *network, int replica, int leader);

/* Returns a term in which two replicas seemed to lead, and writes these two to `leaders`. Returns 0 if there
 * was no such term. Roles may be guessed, so this is only a hint. */
uint64_t network_two_leaders(const struct network *network, int leaders[2]);

/* Describes the replica in `health` as if it were a queen. Release the result with hive_health_finish. */
void network_health(const struct network *network, int replica, struct hive_health *health);

/* Lists the last messages that the replica has sent in `motion`. The caller frees `motion->messages`. */
void network_motion(const struct network *network, int replica, struct hive_motion *motion);

/* Adds a line to the events of the recording. Kills, pauses and faults on links are recorded anyway. */
void network_note(struct network *network, const char *text);
/* Adds a note to the recording at the earlier time `time_ms`, counted from network_create. If that time has
 * not come yet, the present is used. Returns the time of the note. */
int64_t network_note_at(struct network *network, int64_t time_ms, const char *text, bool is_violation);
/* Records the roles and links now, instead of with the next tick. */
void network_record(struct network *network);

/* Writes a recording for hivetop to `path`. It begins at network_create, and includes the messages and the
 * output of the replicas. Returns 0, or a negative errno and a message. */
int network_save_recording(struct network *network, const char *path, struct hive_error *error);

#endif
