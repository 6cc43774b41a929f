/* Peers: the other members of the configuration in force, what the leader knows of each one's log, and
 * majorities. Everything that needs a majority comes here, so that a change of the members changes all of it
 * at once. */
#include "raft/peers.h"

#include <assert.h>
#include <stdlib.h>

#include "hive/memory.h"

/* ---- the configuration in force ---- */

const struct raft_configuration *raft_configuration(const struct raft *raft)
{
    return raft_configurations_newest(&raft->configurations);
}

const struct raft_configuration *raft_committed_configuration(const struct raft *raft)
{
    return raft_configurations_at(&raft->configurations, raft->commit);
}

bool raft_configuration_is_pending(const struct raft *raft)
{
    return raft_configuration(raft)->index > raft->commit;
}

void raft_peers_init(struct raft *raft, const struct raft_configuration *base)
{
    raft_configurations_init(&raft->configurations, base);
    raft_peers_update(raft);
}

void raft_peers_finish(struct raft *raft)
{
    raft_configurations_finish(&raft->configurations);
    free(raft->peers);
}

static void configuration_changed(struct raft *raft)
{
    raft->configuration_changed = true;
    raft->removal_hint = false; /* it was about an older configuration */
    raft_peers_update(raft);
}

void raft_configuration_appended(struct raft *raft, const struct raft_configuration *configuration)
{
    raft_configurations_push(&raft->configurations, configuration);
    configuration_changed(raft);
}

void raft_configuration_truncated(struct raft *raft, raft_index from)
{
    if (raft_configurations_truncate(&raft->configurations, from))
        configuration_changed(raft);
}

void raft_configuration_installed(struct raft *raft, const struct raft_snapshot *snapshot)
{
    if (!raft->install_keeps_log)
        raft_configurations_truncate(&raft->configurations, snapshot->index + 1);
    raft_configurations_rebase(&raft->configurations, &snapshot->configuration, snapshot->index);
    configuration_changed(raft);
}

/* The newest configuration that has this server decides, back to the committed one: a removal may still be
 * rolled back, and until it is committed, the removed server may be needed to commit it (Figure 4.6). */
enum raft_membership_status raft_membership_status(const struct raft *raft)
{
    if (raft->removal_hint)
        return RAFT_STATUS_REMOVED;
    if (raft->own_kind)
        return raft->own_kind == RAFT_MEMBER_VOTER ? RAFT_STATUS_VOTER : RAFT_STATUS_LEARNER;
    const struct raft_configuration *at = raft_configuration(raft),
                                    *oldest = raft_committed_configuration(raft);
    while (at > oldest) {
        const struct raft_member *self = raft_configuration_find(--at, raft->config.id);
        if (self)
            return self->kind == RAFT_MEMBER_VOTER ? RAFT_STATUS_VOTER : RAFT_STATUS_LEARNER;
    }
    return raft->was_member ? RAFT_STATUS_REMOVED : RAFT_STATUS_NONE;
}

/* ---- peers ---- */

struct raft_peer *raft_peers_find(const struct raft *raft, raft_id id)
{
    for (size_t i = 0; i < raft->peer_count; i++)
        if (raft->peers[i].id == id)
            return &raft->peers[i];
    return NULL;
}

/* A known peer keeps its state. For a new one, the search for the matching entry starts at the last entry. */
static struct raft_peer peer_for(const struct raft *raft, raft_id id, enum raft_member_kind kind)
{
    const struct raft_peer *known = raft_peers_find(raft, id);
    struct raft_peer peer = {.id = id};
    if (known)
        peer = *known;
    else
        raft_progress_reset(&peer.progress, raft_log_last(&raft->log), raft->now_ms);
    if (!known || known->kind != kind)
        raft_catch_up_restart(raft, &peer);
    peer.kind = kind;
    return peer;
}

void raft_peers_update(struct raft *raft)
{
    const struct raft_configuration *now = raft_configuration(raft);
    const struct raft_configuration *before = raft->configurations.count > 1 ? now - 1 : NULL;
    struct raft_peer *peers = hive_calloc(now->count + (before ? before->count : 0), sizeof *peers);
    size_t count = 0;

    raft->own_kind = (enum raft_member_kind)0;
    for (size_t i = 0; i < now->count; i++) {
        if (now->members[i].id != raft->config.id)
            peers[count++] = peer_for(raft, now->members[i].id, now->members[i].kind);
        else
            raft->own_kind = now->members[i].kind;
    }
    /* §4.2.3: a server that is being removed still gets the log, which has its removal. But if another
     * member, perhaps this one, has its address now, it has lost its disk and no longer exists. */
    for (size_t i = 0; before && raft_configuration_is_pending(raft) && i < before->count; i++) {
        const struct raft_member *removed = &before->members[i];
        if (removed->id != raft->config.id && !raft_configuration_find(now, removed->id) &&
            !raft_configuration_find_address(now, removed->address))
            peers[count++] = peer_for(raft, removed->id, (enum raft_member_kind)0);
    }
    free(raft->peers);
    raft->peers = peers;
    raft->peer_count = count;
}

/* ---- majorities ---- */

size_t raft_quorum(size_t voters)
{
    return voters / 2 + 1;
}

bool raft_is_voter(const struct raft *raft)
{
    return raft->own_kind == RAFT_MEMBER_VOTER;
}

/* Sorts `values`, greatest first, and takes the last one of the quorum. */
static uint64_t value_of_quorum(uint64_t *values, size_t count)
{
    assert(count > 0);
    for (size_t i = 1; i < count; i++) { /* insertion sort: clusters are small */
        uint64_t value = values[i];
        size_t at = i;
        for (; at > 0 && values[at - 1] < value; at--)
            values[at] = values[at - 1];
        values[at] = value;
    }
    return values[raft_quorum(count) - 1];
}

bool raft_quorum_was_heard(const struct raft *raft, int64_t after_ms)
{
    size_t voters = raft_is_voter(raft), heard = voters;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        voters += peer->kind == RAFT_MEMBER_VOTER;
        heard += peer->kind == RAFT_MEMBER_VOTER && peer->progress.last_ack_ms > after_ms;
    }
    return heard >= raft_quorum(voters);
}

uint64_t raft_quorum_value(const struct raft *raft, uint64_t own,
                           uint64_t (*value)(const struct raft_peer *peer))
{
    uint64_t values[HIVE_QUEENS];
    size_t count = 0;
    if (raft_is_voter(raft))
        values[count++] = own;
    for (size_t i = 0; i < raft->peer_count; i++)
        if (raft->peers[i].kind == RAFT_MEMBER_VOTER)
            values[count++] = value(&raft->peers[i]);
    return value_of_quorum(values, count);
}

/* ---- progress ---- */

void raft_progress_reset(struct raft_progress *progress, raft_index next, int64_t now_ms)
{
    /* The numbers of messages continue, so that a reply to a message of an earlier leadership never
     * counts. */
    *progress = (struct raft_progress){
        .next = next,
        .state = RAFT_PROGRESS_PROBE,
        .sent = progress->sent,
        .answered = progress->sent,
        .forgotten = progress->sent,
        .last_ack_ms = now_ms,
    };
}

static uint64_t count_inflight(const struct raft_progress *progress)
{
    assert(progress->answered <= progress->sent);
    return progress->sent - progress->answered;
}

bool raft_progress_can_send(const struct raft_progress *progress, size_t inflight_max)
{
    if (progress->silent)
        return false;
    switch (progress->state) {
    case RAFT_PROGRESS_PROBE:
        return count_inflight(progress) == 0;
    case RAFT_PROGRESS_REPLICATE:
        return count_inflight(progress) < inflight_max;
    case RAFT_PROGRESS_SNAPSHOT:
        return false;
    }
    return false;
}

uint64_t raft_progress_sent(struct raft_progress *progress, size_t count, int64_t now_ms)
{
    assert(count > 0);
    if (progress->state == RAFT_PROGRESS_REPLICATE)
        progress->next += count;
    progress->sent_ms = now_ms;
    return ++progress->sent;
}

void raft_progress_check(struct raft_progress *progress, raft_index log_first, int64_t now_ms)
{
    bool is_open = progress->checked > progress->answered && progress->checked_index > progress->match;
    if (!is_open || progress->checked_index < log_first) {
        progress->checked = progress->sent;
        progress->checked_index = progress->next - 1;
    }
    assert(progress->checked > progress->forgotten); /* so a refusal counts */
    progress->sent_ms = now_ms;
    progress->is_after_check = true;
}

bool raft_progress_is_forgotten(const struct raft_progress *progress, uint64_t context)
{
    return context > 0 && context <= progress->forgotten;
}

void raft_progress_answered(struct raft_progress *progress, uint64_t context, int64_t now_ms)
{
    progress->last_ack_ms = now_ms;
    progress->acknowledged = true;
    /* A window of which some messages fail and some are answered must not be sent again for each reply. */
    if (!raft_progress_is_forgotten(progress, context))
        progress->silent = false;
    /* A reply also stands for the messages before its request, whose replies may be lost. */
    if (context > progress->answered && context <= progress->sent)
        progress->answered = context;
}

void raft_progress_matched(struct raft_progress *progress, raft_index match)
{
    if (match > progress->match)
        progress->match = match;
    if (progress->next <= progress->match)
        progress->next = progress->match + 1;
    /* The peer has all that was sent. This also holds if replies have no context, as in datagrams. */
    if (progress->state == RAFT_PROGRESS_REPLICATE && progress->next == progress->match + 1)
        progress->answered = progress->sent;
}

/* Nothing that is in flight counts any more. */
static void forget_inflight(struct raft_progress *progress)
{
    progress->answered = progress->sent;
    progress->forgotten = progress->sent;
}

void raft_progress_refused(struct raft_progress *progress, raft_index next)
{
    /* A refusal never raises `next`, nor lowers it below what is known to match. A peer that refuses what it
     * had acknowledged sent this refusal long ago, or has lost its disk. It gets only heartbeats until it
     * replies again, or the two would repeat this at full speed. */
    progress->silent = next <= progress->match;
    if (next <= progress->match)
        next = progress->match + 1;
    if (next < progress->next)
        progress->next = next;
    progress->state = RAFT_PROGRESS_PROBE;
    forget_inflight(progress);
}

void raft_progress_needs_snapshot(struct raft_progress *progress, int64_t now_ms)
{
    progress->state = RAFT_PROGRESS_SNAPSHOT;
    progress->sent_ms = now_ms;
    forget_inflight(progress);
}

bool raft_progress_is_overdue(const struct raft_progress *progress, int64_t since_ms)
{
    /* The numbers alone are not enough: they begin again for a member that is removed and added, so a late
     * reply can have the number of a new message. */
    bool is_waiting = count_inflight(progress) > 0 ||
                      (progress->state == RAFT_PROGRESS_REPLICATE && progress->next > progress->match + 1);
    return is_waiting && progress->sent_ms <= since_ms;
}

void raft_progress_lost(struct raft_progress *progress)
{
    /* The `next` of a probe is a guess, and stays as good as it was. */
    if (progress->state == RAFT_PROGRESS_REPLICATE)
        progress->next = progress->match + 1;
    progress->state = RAFT_PROGRESS_PROBE;
    progress->silent = true;
    forget_inflight(progress);
}

/* ---- catching up ---- */

void raft_catch_up_restart(const struct raft *raft, struct raft_peer *peer)
{
    peer->catch_up = (struct raft_catch_up){.target = raft_log_last(&raft->log), .since_ms = raft->now_ms};
}

void raft_catch_up_on_match(const struct raft *raft, struct raft_peer *peer)
{
    if (peer->progress.match < peer->catch_up.target)
        return;
    bool was_quick = raft->now_ms - peer->catch_up.since_ms < raft->config.election_timeout_max_ms;
    raft_catch_up_restart(raft, peer);
    peer->catch_up.was_quick = was_quick;
}

bool raft_catch_up_is_done(const struct raft *raft, const struct raft_peer *peer)
{
    return peer->progress.state == RAFT_PROGRESS_REPLICATE && peer->catch_up.was_quick &&
           raft->now_ms - peer->catch_up.since_ms < raft->config.election_timeout_max_ms;
}
