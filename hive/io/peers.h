/* Connections to the other queens. A queen connects to the peers that it sends requests to, and keeps
 * the connection. The peer replies on the same connection. So there is normally one connection from
 * the leader to each follower.
 *
 * A follower also detects here that the leader's process has ended: the leader's connection closes, and a
 * new connection to its address is refused. All other failures (timeout, no route) prove nothing; then
 * the election timeout decides.
 *
 * Messages may be lost: the Raft core repeats them. All functions and callbacks run
 * on the thread of the loop. */
#ifndef QUEEN_PEERS_H
#define QUEEN_PEERS_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/server.h"
#include "io/snapshots.h"
#include "raft/raft.h"

/* Timeouts for the reply to a piece of a snapshot. The longer one is for a piece that may be the last, as the
 * first one of a continued transfer may be. */
#define PEERS_PIECE_TIMEOUT_MS 10000
#define PEERS_LAST_TIMEOUT_MS  30000

struct faults;
struct peers;

/* The reply to a peer's request. NULL if there is none; `outcome` is the reason. */
typedef void peers_reply_done(enum queen_outcome outcome, const struct raft_message *reply, void *context);

/* Callbacks come from the loop, never from within a function of this header. */
struct peers_owner {
    /* A request of a peer, valid during the call. `done` must be called exactly once, now or later. */
    void (*request)(void *context, const struct raft_message *request, peers_reply_done *done,
                    void *done_context);
    void (*piece)(void *context, const struct snapshot_piece *piece, snapshot_piece_done *done,
                  void *done_context);
    /* The reply to a request of this queen, valid during the call. */
    void (*reply)(void *context, const struct raft_message *reply);
    /* Messages to the peer were lost, or the transfer of a snapshot has failed. */
    void (*unreachable)(void *context, raft_id peer);
    void (*leader_ended)(void *context, raft_id leader);
    /* Returns replica_group or replica_likely_group. Unlike the others, it may be called at any time. */
    uint64_t (*group)(void *context, bool must_be_certain);
    /* Returns replica_has_founders_of, at any time after `group` has returned another one than 0. */
    bool (*has_founders_of)(void *context, uint64_t group);
};

struct peers_config {
    uv_loop_t *loop;
    raft_id id;
    /* All of these must outlive the peers. */
    const char *address;
    const char *token;     /* or NULL */
    struct faults *faults; /* or NULL */
    struct snapshots *snapshots;
    const struct peers_owner *owner;
    void *context;
    /* A connection is closed if sent data is not acknowledged for this time. */
    int64_t timeout_ms;
    bool detects_leader_end;
};

/* Never returns NULL. */
struct peers *peers_open(const struct peers_config *config);

/* Former members stay reachable, because the leader notifies them of their removal. */
void peers_set_members(struct peers *peers, const struct raft_configuration *members);

/* The queen with this id has reported that address as its own, as it also does whenever it connects. The
 * address is tried only after the one in the list of members has failed. So a copy of a data directory does
 * not take the place of a queen that still answers. */
void peers_locate(struct peers *peers, raft_id id, const char *address);

/* The address of the open connection to this peer, or NULL. Valid until the loop runs. */
const char *peers_reached_at(const struct peers *peers, raft_id id);

/* Connects to all members, which thereby get this queen's address. */
void peers_connect(struct peers *peers);

/* The address of a member that has another token than this queen, or NULL. */
const char *peers_with_other_token(const struct peers *peers);

/* The current leader. 0: it is unknown, or this queen. */
void peers_set_leader(struct peers *peers, raft_id leader);

/* Queues a request; peers_flush sends it. RAFT_INSTALL_SNAPSHOT sends the newest snapshot, unless one
 * is being sent to this peer. */
void peers_send(struct peers *peers, const struct raft_message *message);
void peers_flush(struct peers *peers);

/* Answers GET /stream, by which another queen connects to this one. */
void peers_accept(struct peers *peers, struct hive_request *request);

/* Closes all connections, and runs the loop until that is done. Until then, the owner may still answer
 * requests. Close the snapshots first. NULL is allowed. */
void peers_close(struct peers *peers);

#endif
