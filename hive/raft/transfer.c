/* Leadership transfer (§3.10): the leader accepts no new requests, brings the target's log up to its own, and
 * sends it a TimeoutNow, which starts an election at once. Voters do not treat this election as a disturbance
 * (§4.2.3); otherwise it is a normal one, so safety is not affected. Only leases for reads end with the first
 * TimeoutNow (§6.4.1). */
#include "raft/transfer.h"

#include "raft/messages.h"
#include "raft/peers.h"

/* A voter that has replied within an election timeout. */
static bool can_take_over(const struct raft *raft, const struct raft_peer *peer)
{
    const struct raft_progress *progress = &peer->progress;
    return peer->kind == RAFT_MEMBER_VOTER && !progress->silent &&
           progress->state != RAFT_PROGRESS_SNAPSHOT &&
           raft->now_ms - progress->last_ack_ms < raft->config.election_timeout_max_ms;
}

/* A voter can be up to date and still refuse to lead, so another one is tried after a failure. */
static bool is_better(const struct raft_peer *peer, const struct raft_peer *other)
{
    if (peer->failed_transfer_ms != other->failed_transfer_ms)
        return peer->failed_transfer_ms < other->failed_transfer_ms;
    return peer->progress.match > other->progress.match;
}

static struct raft_peer *best_peer(const struct raft *raft)
{
    struct raft_peer *best = NULL;
    for (size_t i = 0; i < raft->peer_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (can_take_over(raft, peer) && (!best || is_better(peer, best)))
            best = peer;
    }
    return best;
}

static void begin(struct raft *raft, const struct raft_peer *peer)
{
    raft->transfer = (struct raft_transfer){
        .to = peer->id,
        .deadline_ms = raft->now_ms + raft->config.election_timeout_max_ms,
        .sent_ms = -1,
    };
}

static enum raft_status check(const struct raft *raft, raft_id to, const struct raft_peer *peer)
{
    if (raft->role != RAFT_LEADER)
        return RAFT_NOT_LEADER;
    if (raft->transfer.to)
        return RAFT_TRANSFERRING;
    if (to == raft->config.id)
        return RAFT_NOT_VOTER;
    if (to && (!peer || !peer->kind))
        return RAFT_UNKNOWN_MEMBER;
    if (to && peer->kind != RAFT_MEMBER_VOTER)
        return RAFT_NOT_VOTER;
    return peer && can_take_over(raft, peer) ? RAFT_OK : RAFT_NOT_CAUGHT_UP;
}

void raft_transfer_begin(struct raft *raft, raft_id to)
{
    const struct raft_peer *peer = to ? raft_peers_find(raft, to) : best_peer(raft);
    raft->update->status = check(raft, to, peer);
    if (raft->update->status == RAFT_OK)
        begin(raft, peer);
}

bool raft_transfer_before_leaving(struct raft *raft)
{
    const struct raft_peer *peer = best_peer(raft);
    if (!raft->transfer.to && peer)
        begin(raft, peer);
    return raft->transfer.to && raft->now_ms < raft->transfer.deadline_ms;
}

void raft_transfer_end(struct raft *raft, enum raft_status status)
{
    if (!raft->transfer.to)
        return;
    raft->transfer = (struct raft_transfer){0};
    raft->update->transfer_ended = true;
    raft->update->transfer_status = status;
}

void raft_transfer_tick(struct raft *raft)
{
    struct raft_transfer *transfer = &raft->transfer;
    if (!transfer->to)
        return;
    struct raft_peer *peer = raft_peers_find(raft, transfer->to);
    if (raft->now_ms >= transfer->deadline_ms) {
        if (peer)
            peer->failed_transfer_ms = raft->now_ms;
        raft_transfer_end(raft, RAFT_NOT_CAUGHT_UP);
        return;
    }
    bool is_due = transfer->sent_ms < 0 || raft->now_ms - transfer->sent_ms >= raft->config.heartbeat_ms;
    if (!peer || !is_due || peer->progress.match < raft_log_last(&raft->log))
        return;
    /* From now on the target may start an election at any time, also if the message is delayed, and voters
     * will not wait for the end of a lease. */
    raft->lease_is_void = true;
    transfer->sent_ms = raft->now_ms;
    raft_message_out(raft, RAFT_TIMEOUT_NOW, peer->id);
}
