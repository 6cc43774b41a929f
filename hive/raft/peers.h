/* The members in force as this server sees them: itself, its peers, what the leader knows of each peer's log,
 * and majorities of the voters. */
#ifndef RAFT_PEERS_H
#define RAFT_PEERS_H

#include "raft/state.h"

/* ---- the configuration in force ---- */

/* `base`: the configuration at the beginning of the log; NULL: not known. */
void raft_peers_init(struct raft *raft, const struct raft_configuration *base);
void raft_peers_finish(struct raft *raft);

/* The newest configuration that is committed, as far as this server knows; never NULL. */
const struct raft_configuration *raft_committed_configuration(const struct raft *raft);

/* True if the configuration in force is not committed yet. */
bool raft_configuration_is_pending(const struct raft *raft);

/* Another configuration is in force: an entry was appended or truncated, or a snapshot replaced the log. */
void raft_configuration_appended(struct raft *raft, const struct raft_configuration *configuration);
void raft_configuration_truncated(struct raft *raft, raft_index from);
void raft_configuration_installed(struct raft *raft, const struct raft_snapshot *snapshot);

/* Adapts the peers to the configuration in force. */
void raft_peers_update(struct raft *raft);

/* The peer with that id, or NULL. */
struct raft_peer *raft_peers_find(const struct raft *raft, raft_id id);

/* ---- majorities ---- */

/* Number of servers in a majority of `voters`. */
size_t raft_quorum(size_t voters);

/* True if this server is a voter, and so counts itself. */
bool raft_is_voter(const struct raft *raft);

/* For a leader: true if a majority, with this server, has answered after this time. */
bool raft_quorum_was_heard(const struct raft *raft, int64_t after_ms);

/* The greatest value that a majority of the voters has reached; `own` is that of this server. */
uint64_t raft_quorum_value(const struct raft *raft, uint64_t own,
                           uint64_t (*value)(const struct raft_peer *peer));

/* ---- progress: what the leader knows of a peer's log ---- */

/* At the start of a leadership nothing is known. `next`: the first entry to try. */
void raft_progress_reset(struct raft_progress *progress, raft_index next, int64_t now_ms);

/* True if entries may be sent now. */
bool raft_progress_can_send(const struct raft_progress *progress, size_t inflight_max);

/* `count` entries from `next` on are being sent. Returns the number of the message, for its context. */
uint64_t raft_progress_sent(struct raft_progress *progress, size_t count, int64_t now_ms);

/* Records that an empty append checks whether entries have arrived, and chooses them: `checked` is its
 * context, and `checked_index` its previous entry. The choice stays until the peer acknowledges it or the
 * log begins after it, since a slow disk under load never has the newest entry. The check itself is not in
 * flight: on a slow link, checks would become overdue themselves, and fill the window. */
void raft_progress_check(struct raft_progress *progress, raft_index log_first, int64_t now_ms);

/* True if the leader has started over since it sent the request with this context. False for a heartbeat. */
bool raft_progress_is_forgotten(const struct raft_progress *progress, uint64_t context);

/* A reply of the current term arrived; `context` is that of the request. */
void raft_progress_answered(struct raft_progress *progress, uint64_t context, int64_t now_ms);

/* The peer's log matches up to `match`. */
void raft_progress_matched(struct raft_progress *progress, raft_index match);

/* The peer refused the entries: search for the match from `next` on. */
void raft_progress_refused(struct raft_progress *progress, raft_index next);

/* The log no longer has what the peer needs: it gets a snapshot. */
void raft_progress_needs_snapshot(struct raft_progress *progress, int64_t now_ms);

/* True if entries that were sent at `since_ms` or before are still not acknowledged. */
bool raft_progress_is_overdue(const struct raft_progress *progress, int64_t since_ms);

/* What was in flight is lost. */
void raft_progress_lost(struct raft_progress *progress);

/* ---- catching up (§4.2.1) ---- */

/* New members catch up in rounds: each one ends when the peer has what the leader's log had at its start. */
void raft_catch_up_restart(const struct raft *raft, struct raft_peer *peer);
void raft_catch_up_on_match(const struct raft *raft, struct raft_peer *peer);

/* True if the last round took less than an election timeout: what the peer still lacks delays no commit. */
bool raft_catch_up_is_done(const struct raft *raft, const struct raft_peer *peer);

#endif
