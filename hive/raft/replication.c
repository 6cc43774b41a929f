/* Log replication. The leader sends entries, or a snapshot, counts acknowledgements and commits. The follower
 * checks consistency, removes entries that conflict, and appends. */
#include "raft/replication.h"

#include <assert.h>

#include "raft/messages.h"
#include "raft/peers.h"
#include "raft/read_index.h"
#include "raft/role.h"

/* ---- the leader: start, heartbeats, checks ---- */

void raft_replication_become_leader(struct raft *raft)
{
    raft_set_role(raft, RAFT_LEADER, HIVE_REASON_ELECTION_WON);
    raft->leader = raft->config.id;
    raft->has_caught_up = true;
    raft->lease_is_void = false;
    raft->fast_election = 0; /* the next election has another cause */
    raft_peers_update(raft);
    for (size_t i = 0; i < raft->peer_count; i++) {
        raft_progress_reset(&raft->peers[i].progress, raft_log_last(&raft->log) + 1, raft->now_ms);
        raft->peers[i].echo_ms = 0; /* readings for an earlier leader do not count */
        raft->peers[i].format = 0;
    }
    /* §6.4: a no-op of the own term; once it is committed, the leader knows which entries are. */
    raft_append(raft, raft->term, RAFT_ENTRY_NOOP, NULL, 0);
    if (raft_configuration(raft)->index == 0) { /* every log holds the members that the cluster began with */
        struct raft_configuration first = *raft_configuration(raft);
        raft_append_configuration(raft, &first);
    }
    for (size_t i = 0; i < raft->peer_count; i++)
        raft_catch_up_restart(raft, &raft->peers[i]);
    raft->heartbeat_due_ms = raft->now_ms; /* Fig. 2: upon election, to prevent election timeouts */
}

/* §6.2: a leader steps down if an election timeout elapses without a round of heartbeats to a majority. */
static bool has_quorum_contact(const struct raft *raft)
{
    return raft->now_ms < raft->patient_until_ms ||
           raft_quorum_was_heard(raft, raft->now_ms - raft->config.election_timeout_max_ms);
}

/* An AppendEntries to the peer, without entries yet. */
static struct raft_message *append_out(struct raft *raft, const struct raft_peer *peer, raft_index prev,
                                       raft_term prev_term)
{
    struct raft_message *message = raft_message_out(raft, RAFT_APPEND_ENTRIES, peer->id);
    message->append_entries = (struct raft_append_entries){
        .prev_log_index = prev,
        .prev_log_term = prev_term,
        .leader_commit = raft->commit,
        .round = raft->round,
    };
    raft_staleness_on_send(raft, peer, &message->append_entries);
    return message;
}

void raft_replication_heartbeat(struct raft *raft)
{
    for (size_t i = 0; i < raft->peer_count; i++) {
        /* A heartbeat claims only what is known to match, so it never fails, whatever entries are in flight.
         * If the log no longer has the term of that entry, it claims nothing. */
        const struct raft_peer *peer = &raft->peers[i];
        raft_index prev = peer->progress.match;
        raft_term prev_term = 0;
        if (!raft_log_term(&raft->log, prev, &prev_term))
            prev = 0;
        append_out(raft, peer, prev, prev_term);
    }
    raft->round_sent = raft->round;
    raft->heartbeat_due_ms = raft->now_ms + raft->config.heartbeat_ms;
}

/* Entries are not acknowledged for long. If the peer replies to heartbeats, its connection or disk is
 * probably slow, and copies of the entries would delay it further. So it only gets the question whether it
 * has the entries. It gets this question after the entries, and refuses it if they were lost. */
static void check_arrival(struct raft *raft, struct raft_peer *peer)
{
    struct raft_progress *progress = &peer->progress;
    raft_term prev_term = 0;
    bool is_silent = progress->last_ack_ms <= progress->sent_ms;
    if (!is_silent)
        raft_progress_check(progress, raft->log.first, raft->now_ms);
    if (is_silent || !raft_log_term(&raft->log, progress->checked_index, &prev_term)) {
        raft_progress_lost(progress);
        return;
    }
    append_out(raft, peer, progress->checked_index, prev_term)->context = progress->checked;
}

void raft_replication_tick(struct raft *raft)
{
    if (raft->config.check_quorum && !has_quorum_contact(raft)) {
        raft_become_follower(raft, raft->term, 0, HIVE_REASON_MAJORITY_LOST);
        return;
    }
    if (raft_disk_is_stalled(raft)) {
        raft_become_follower(raft, raft->term, 0, HIVE_REASON_DISK_STALLED);
        return;
    }
    /* In every step, and not only with the heartbeats, which reads postpone. */
    int64_t overdue_ms = raft->now_ms - raft->config.election_timeout_min_ms;
    for (size_t i = 0; i < raft->peer_count; i++)
        if (raft_progress_is_overdue(&raft->peers[i].progress, overdue_ms))
            check_arrival(raft, &raft->peers[i]);
    if (raft->now_ms >= raft->heartbeat_due_ms)
        raft_read_index_new_round(raft);
}

/* ---- the leader: entries and snapshots ---- */

static void send_entries(struct raft *raft, struct raft_peer *peer)
{
    struct raft_progress *progress = &peer->progress;
    const struct raft_entry *first = raft_log_at(&raft->log, progress->next);
    raft_term prev_term = 0;
    bool known = raft_log_term(&raft->log, progress->next - 1, &prev_term);
    assert(first && known);

    size_t count = 0, bytes = 0, available = (size_t)(raft_log_last(&raft->log) - progress->next + 1);
    while (count < available && count < raft->config.batch_entries &&
           (count == 0 || bytes + first[count].bytes <= raft->config.batch_bytes))
        bytes += first[count++].bytes;

    struct raft_message *message = append_out(raft, peer, progress->next - 1, prev_term);
    message->append_entries.entries = first;
    message->append_entries.entry_count = count;
    message->context = raft_progress_sent(progress, count, raft->now_ms);
}

/* True if the log no longer has what the peer lacks, or the term of the entry before it. */
static bool needs_snapshot(const struct raft *raft, const struct raft_peer *peer)
{
    raft_term term;
    return !raft_log_term(&raft->log, peer->progress.next - 1, &term);
}

static void send_snapshot(struct raft *raft, struct raft_peer *peer)
{
    assert(raft->snapshot.index + 1 >= raft->log.first && raft->snapshot.index > 0);
    raft_progress_needs_snapshot(&peer->progress, raft->now_ms);
    raft_message_out(raft, RAFT_INSTALL_SNAPSHOT, peer->id)->install_snapshot.snapshot = &raft->snapshot;
}

/* True if the peer may get one more message although its window is full. A follower whose disk is slow or
 * hangs still applies committed entries for its watches. So each check allows a message with new entries, as
 * long as all unacknowledged entries would fit into a window of full messages. */
static bool may_exceed_window(const struct raft *raft, const struct raft_progress *progress)
{
    if (!progress->is_after_check || progress->state != RAFT_PROGRESS_REPLICATE)
        return false;
    size_t batches = raft->config.inflight_appends - 1, bytes = 0;
    size_t count = (size_t)(progress->next - progress->match - 1);
    const struct raft_entry *first = raft_log_at(&raft->log, progress->match + 1);
    if (!first || count > batches * raft->config.batch_entries)
        return false;
    for (size_t i = 0; i < count; i++)
        bytes += first[i].bytes;
    return bytes <= batches * raft->config.batch_bytes;
}

static void send_to(struct raft *raft, struct raft_peer *peer)
{
    /* Without a result for an election timeout, the transfer may have been lost. */
    if (peer->progress.state == RAFT_PROGRESS_SNAPSHOT &&
        raft->now_ms - peer->progress.sent_ms >= raft->config.election_timeout_max_ms)
        send_snapshot(raft, peer);
    while (peer->progress.next <= raft_log_last(&raft->log) &&
           raft_progress_can_send(&peer->progress, raft->config.inflight_appends))
        if (needs_snapshot(raft, peer))
            send_snapshot(raft, peer);
        else
            send_entries(raft, peer);
    if (peer->progress.next <= raft_log_last(&raft->log) && may_exceed_window(raft, &peer->progress))
        send_entries(raft, peer);
    peer->progress.is_after_check = false;
}

void raft_replication_send(struct raft *raft)
{
    if (raft->round_sent < raft->round)
        raft_replication_heartbeat(raft);
    for (size_t i = 0; i < raft->peer_count; i++)
        send_to(raft, &raft->peers[i]);
}

void raft_replication_notify_removed(struct raft *raft, struct raft_peer *peer)
{
    peer->progress.next = peer->progress.match + 1;
    if (peer->progress.next > raft_log_last(&raft->log))
        raft_replication_heartbeat(raft);
    else if (!needs_snapshot(raft, peer))
        send_entries(raft, peer);
}

/* ---- the leader: acknowledgements ---- */

static uint64_t match_of(const struct raft_peer *peer)
{
    return peer->progress.match;
}

void raft_replication_commit(struct raft *raft)
{
    raft_index index = raft_quorum_value(raft, raft->log.durable, match_of);
    /* §3.6.2, Figure 8: only entries of the current term are committed by counting copies; earlier ones are
     * committed with them. */
    if (index > raft->commit && raft_log_matches(&raft->log, index, raft->term)) {
        raft->commit = index;
        raft_read_index_progress(raft); /* reads may have waited for the first commit of this term */
    }
}

/* The peer that sent this reply, or NULL if the reply does not count in this term. */
static struct raft_peer *answering_peer(struct raft *raft, const struct raft_message *message,
                                        raft_index match)
{
    struct raft_peer *peer = raft_peers_find(raft, message->from);
    if (!peer)
        return NULL;
    if (message->term > raft->term) {
        raft_become_follower(raft, message->term, 0, HIVE_REASON_HIGHER_TERM);
        return NULL;
    }
    if (message->term < raft->term || raft->role != RAFT_LEADER)
        return NULL;
    if (match > raft_log_last(&raft->log)) {
        raft->dropped_messages++; /* claims entries that this leader never had */
        return NULL;
    }
    raft_progress_answered(&peer->progress, message->context, raft->now_ms);
    return peer;
}

void raft_replication_on_match(struct raft *raft, const struct raft_message *message, raft_index match)
{
    struct raft_peer *peer = answering_peer(raft, message, match);
    if (!peer)
        return;
    struct raft_progress *progress = &peer->progress;
    raft_progress_matched(progress, match);
    if (progress->state == RAFT_PROGRESS_SNAPSHOT && !needs_snapshot(raft, peer))
        progress->state = RAFT_PROGRESS_PROBE; /* it has the snapshot, or the entries from another leader */
    /* The search for the matching entry is over once `next` follows `match`. */
    if (progress->state == RAFT_PROGRESS_PROBE && progress->match + 1 == progress->next)
        progress->state = RAFT_PROGRESS_REPLICATE;
    raft_catch_up_on_match(raft, peer);
    if (progress->match > raft->commit)
        raft_replication_commit(raft);
}

static void on_refusal(struct raft *raft, const struct raft_message *message)
{
    const struct raft_append_entries_reply *reply = &message->append_entries_reply;
    struct raft_peer *peer = answering_peer(raft, message, 0);
    if (!peer || peer->progress.state == RAFT_PROGRESS_SNAPSHOT)
        return;
    /* Only the first refusal of a window counts: starting over for each of them would send the whole window
     * again each time. */
    if (raft_progress_is_forgotten(&peer->progress, message->context))
        return;
    /* §5.3 of the paper: skip a whole conflicting term at a time. If the own log has entries of that term,
     * the follower may match up to the last of them. */
    raft_index next = reply->conflict_index, ours = raft_log_last_of_term(&raft->log, reply->conflict_term);
    if (reply->conflict_term > 0 && ours + 1 > next && ours + 1 < peer->progress.next)
        next = ours + 1;
    raft_progress_refused(&peer->progress, next);
}

void raft_replication_on_reply(struct raft *raft, const struct raft_message *message)
{
    const struct raft_append_entries_reply *reply = &message->append_entries_reply;
    struct raft_peer *peer = raft_peers_find(raft, message->from);
    if (peer) {
        raft_staleness_on_reply(peer, reply);
        peer->format = reply->format;
    }
    if (reply->success)
        raft_replication_on_match(raft, message, reply->match_index);
    else
        on_refusal(raft, message);
    raft_read_index_on_round(raft, message);
}

void raft_replication_on_unreachable(struct raft *raft, raft_id id)
{
    struct raft_peer *peer = raft_peers_find(raft, id);
    if (raft->role == RAFT_LEADER && peer)
        raft_progress_lost(&peer->progress);
}

/* ---- the follower ---- */

/* Replies with the index to try next (§5.3 of the paper): after the last entry, or the first entry of the
 * conflicting term. */
static void refuse(struct raft *raft, const struct raft_message *message)
{
    raft_index prev = message->append_entries.prev_log_index;
    /* A heartbeat, which has no context, names the last entry that this server has acknowledged to this
     * leader (raft_replication_heartbeat). */
    bool is_heartbeat =
        message->term == raft->term && message->append_entries.entry_count == 0 && message->context == 0;
    if (is_heartbeat && prev > raft_log_last(&raft->log)) {
        raft->acknowledged_index = prev;
        raft->acknowledged_term = message->append_entries.prev_log_term;
    }
    const struct raft_entry *entry = raft_log_at(&raft->log, prev);
    struct raft_message *reply = raft_reply_out(raft, RAFT_APPEND_ENTRIES_REPLY, message);
    reply->append_entries_reply = (struct raft_append_entries_reply){
        .conflict_index = entry ? raft_log_first_of_term(&raft->log, prev) : raft_log_last(&raft->log) + 1,
        .conflict_term = entry ? entry->term : 0,
        /* The reply has the newer term. So it must not confirm a round of an older one (read_index.c). */
        .round = message->term == raft->term ? message->append_entries.round : 0,
        .clock_ms = raft->now_ms,
        .format = raft->config.format,
    };
}

/* Appends the entries that are missing. False: the message contradicts what is committed. */
static bool append_missing(struct raft *raft, const struct raft_append_entries *append)
{
    for (size_t i = 0; i < append->entry_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        if (entry->index < raft->log.first || raft_log_matches(&raft->log, entry->index, entry->term))
            continue; /* covered by the snapshot, or already there */
        if (entry->index <= raft_log_last(&raft->log)) {
            if (entry->index <= raft->commit)
                return false;
            /* Fig. 2: if an existing entry conflicts, delete it and all that follow it. */
            raft_truncate(raft, entry->index);
        }
        raft_append(raft, entry->term, entry->type, entry->data, entry->bytes);
    }
    return true;
}

void raft_replication_on_append(struct raft *raft, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->term < raft->term) {
        /* Fig. 2: reply false. The reply carries the own term, which makes a deposed leader step down. */
        refuse(raft, message);
        return;
    }
    raft_follow(raft, message);
    if (!raft->first_leader_commit)
        raft->first_leader_commit = append->leader_commit;
    if (append->leader_commit > raft->leader_commit)
        raft->leader_commit = append->leader_commit;

    /* Compacted entries are committed, so they match, although their terms are no longer known. */
    raft_term own;
    bool prev_is_compacted =
        append->prev_log_index < raft->log.first && !raft_log_term(&raft->log, append->prev_log_index, &own);
    if (!prev_is_compacted && !raft_log_matches(&raft->log, append->prev_log_index, append->prev_log_term)) {
        if (append->prev_log_index <= raft->commit)
            raft->dropped_messages++; /* contradicts what is committed */
        else
            refuse(raft, message);
        return;
    }
    if (!append_missing(raft, append)) {
        raft->dropped_messages++;
        return;
    }
    /* Fig. 2: min(leaderCommit, index of last new entry). Later entries were not compared with the
     * leader's. */
    raft_index match = append->prev_log_index + append->entry_count;
    raft_index commit = append->leader_commit < match ? append->leader_commit : match;
    if (commit > raft->commit) {
        assert(commit <= raft_log_last(&raft->log));
        raft->commit = commit;
    }
    /* A new leader's commit index is too low until it has committed an entry of its own term (§8). */
    raft->has_caught_up |=
        raft->commit >= raft->first_leader_commit && raft_log_matches(&raft->log, raft->commit, raft->term);
    raft_staleness_on_append(raft, append);
    struct raft_message *reply = raft_reply_out(raft, RAFT_APPEND_ENTRIES_REPLY, message);
    reply->append_entries_reply = (struct raft_append_entries_reply){
        .success = true,
        .match_index = match,
        .round = append->round,
        .clock_ms = raft->now_ms,
        .format = raft->config.format,
    };
    raft_message_wait(raft, reply, raft_log_write_of(&raft->log, match));
}

bool raft_is_behind(const struct raft *raft)
{
    return raft->role != RAFT_LEADER && raft->commit < raft->leader_commit;
}

bool raft_has_caught_up(const struct raft *raft)
{
    return raft->has_caught_up;
}
