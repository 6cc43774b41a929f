/* Changes of the members, one at a time: any majority before the change overlaps any majority after it, so no
 * joint configuration is needed (§4.1). A change is in force as soon as it is appended, and undone if the
 * entry is truncated (peers.c). */
#include "raft/membership.h"

#include "raft/peers.h"
#include "raft/read_index.h"
#include "raft/replication.h"
#include "raft/role.h"
#include "raft/transfer.h"

/* A member counts as up if it has replied to the leader within this number of election timeouts. */
#define ALIVE_TIMEOUTS 4

static void append_configuration(struct raft *raft, const struct raft_configuration *configuration)
{
    raft_append_configuration(raft, configuration);
    raft_replication_commit(raft); /* the majority may be smaller now */
}

void raft_membership_bootstrap(struct raft *raft, const struct raft_configuration *members)
{
    struct raft_configuration bootstrap = *members;
    bootstrap.index = 0;
    /* There may be a log, as long as it has no members. */
    if (raft_configuration(raft)->count > 0 || raft_configuration_voters(&bootstrap) == 0 ||
        !raft_configuration_is_valid(&bootstrap))
        return;
    raft_configuration_installed(raft, &(struct raft_snapshot){.configuration = bootstrap});
}

void raft_membership_hint_removal(struct raft *raft)
{
    if (raft_membership_status(raft) != RAFT_STATUS_VOTER)
        raft->removal_hint = true;
}

/* ---- requests ---- */

/* With two changes in progress, majorities might not overlap. And a leader that has committed nothing in its
 * term may not know of a change that its predecessor committed (the bug of single-server changes that Ongaro
 * reported in 2015). */
static enum raft_status may_change(const struct raft *raft)
{
    if (raft->role != RAFT_LEADER)
        return RAFT_NOT_LEADER;
    if (raft->transfer.to)
        return RAFT_TRANSFERRING;
    if (!raft_knows_commit(raft))
        return RAFT_TOO_EARLY;
    return raft_configuration_is_pending(raft) ? RAFT_CHANGE_PENDING : RAFT_OK;
}

static enum raft_status add(const struct raft *raft, struct raft_configuration *configuration,
                            struct raft_member member)
{
    member.address[sizeof member.address - 1] = '\0';
    if (member.kind != RAFT_MEMBER_LEARNER)
        member.kind = RAFT_MEMBER_JOINING;
    if (member.id == 0)
        return RAFT_UNKNOWN_MEMBER;
    const struct raft_member *replaced = raft_configuration_find_address(configuration, member.address);
    if (raft_configuration_find(configuration, member.id) || (replaced && replaced->id == raft->config.id))
        return RAFT_ALREADY_MEMBER;
    if (replaced)
        raft_configuration_remove(configuration, replaced->id);
    return raft_configuration_put(configuration, &member) ? RAFT_OK : RAFT_GROUP_FULL;
}

static enum raft_status promote(const struct raft *raft, struct raft_configuration *configuration, raft_id id)
{
    const struct raft_member *member = raft_configuration_find(configuration, id);
    if (!member)
        return RAFT_UNKNOWN_MEMBER;
    if (member->kind == RAFT_MEMBER_VOTER)
        return RAFT_ALREADY_MEMBER;
    const struct raft_peer *peer = raft_peers_find(raft, id);
    if (!peer || !raft_catch_up_is_done(raft, peer)) /* a leader without a vote is not its own peer */
        return RAFT_NOT_CAUGHT_UP;
    struct raft_member voter = *member;
    voter.kind = RAFT_MEMBER_VOTER;
    raft_configuration_put(configuration, &voter);
    return RAFT_OK;
}

/* RAFT_OK if a majority of these members replies, so that the change can be committed. Otherwise nothing
 * could be committed any more, not even the way back. A new leader does not know at once who replies. And
 * replies are not enough: a member may just have died, and one whose disk has stalled still answers
 * heartbeats. */
static enum raft_status check_majority(const struct raft *raft,
                                       const struct raft_configuration *configuration,
                                       raft_index stored_index)
{
    int64_t since_ms = raft->now_ms - ALIVE_TIMEOUTS * raft->config.election_timeout_max_ms;
    size_t quorum = raft_quorum(raft_configuration_voters(configuration)), live = 0, unknown = 0;
    for (size_t i = 0; i < configuration->count; i++) {
        const struct raft_peer *peer = raft_peers_find(raft, configuration->members[i].id);
        if (configuration->members[i].kind != RAFT_MEMBER_VOTER ||
            (peer && peer->progress.last_ack_ms <= since_ms))
            continue;
        raft_index stored = peer ? peer->progress.match : raft->log.durable;
        if ((!peer || peer->progress.acknowledged) && stored >= stored_index)
            live++;
        else
            unknown++;
    }
    return live >= quorum ? RAFT_OK : live + unknown >= quorum ? RAFT_TOO_EARLY : RAFT_NO_MAJORITY;
}

static enum raft_status remove_member(struct raft_configuration *configuration, raft_id id)
{
    if (!raft_configuration_remove(configuration, id))
        return RAFT_UNKNOWN_MEMBER;
    return raft_configuration_voters(configuration) == 0 ? RAFT_LAST_VOTER : RAFT_OK;
}

static enum raft_status move(struct raft_configuration *configuration, struct raft_member moved)
{
    moved.address[sizeof moved.address - 1] = '\0';
    const struct raft_member *member = raft_configuration_find(configuration, moved.id),
                             *former = raft_configuration_find_address(configuration, moved.address);
    if (!member)
        return RAFT_UNKNOWN_MEMBER;
    moved.kind = member->kind;
    if (former) {
        struct raft_member displaced = *member;
        displaced.id = former->id;
        displaced.kind = former->kind;
        raft_configuration_put(configuration, &displaced);
    }
    raft_configuration_put(configuration, &moved);
    return RAFT_OK;
}

static enum raft_status change_of(const struct raft *raft, const struct raft_change *change,
                                  struct raft_configuration *configuration)
{
    switch (change->type) {
    case RAFT_CHANGE_ADD:
        return add(raft, configuration, change->member);
    case RAFT_CHANGE_PROMOTE:
        return promote(raft, configuration, change->member.id);
    case RAFT_CHANGE_REMOVE:
        return remove_member(configuration, change->member.id);
    case RAFT_CHANGE_MOVE:
        return move(configuration, change->member);
    }
    return RAFT_UNKNOWN_MEMBER;
}

void raft_membership_change(struct raft *raft, const struct raft_change *change)
{
    struct raft_configuration configuration = *raft_configuration(raft);
    enum raft_status status = may_change(raft);
    if (status == RAFT_OK)
        status = change_of(raft, change, &configuration);
    /* Also for an ADD that replaces a voter: the new member has no vote yet. */
    if (status == RAFT_OK &&
        raft_configuration_voters(&configuration) != raft_configuration_voters(raft_configuration(raft))) {
        status = check_majority(raft, &configuration, change->stored_index);
        if (status == RAFT_TOO_EARLY && change->stored_index > raft_log_last(&raft->log))
            raft_append(raft, raft->term, RAFT_ENTRY_NOOP, NULL, 0);
    }
    raft->update->status = status;
    if (status != RAFT_OK)
        return;
    raft->update->proposed_first = raft_log_last(&raft->log) + 1;
    append_configuration(raft, &configuration);
}

/* ---- changes that the leader makes by itself ---- */

/* Joining members become voters once they have caught up (§4.2.1). */
static void promote_joining(struct raft *raft)
{
    if (may_change(raft) != RAFT_OK)
        return;
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].kind != RAFT_MEMBER_JOINING || !raft_catch_up_is_done(raft, &raft->peers[i]))
            continue;
        struct raft_configuration configuration = *raft_configuration(raft);
        if (promote(raft, &configuration, raft->peers[i].id) == RAFT_OK) {
            append_configuration(raft, &configuration);
            return;
        }
    }
}

/* Raises the format of commands and snapshots once every member, with or without a vote, has reported that it
 * can read a newer one. Entries of the new format come after this configuration in every log, and a server
 * that cannot read the format refuses the configuration. So no server acknowledges an entry that it cannot
 * apply. */
static void raise_format(struct raft *raft)
{
    unsigned format = raft->config.format;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (raft->now_ms - peer->progress.last_ack_ms > raft->config.election_timeout_max_ms)
            return; /* it may run an older version again, which does not reply */
        if (peer->format < format)
            format = peer->format;
    }
    if (format <= raft_configuration(raft)->format || may_change(raft) != RAFT_OK)
        return;
    struct raft_configuration configuration = *raft_configuration(raft);
    configuration.format = format;
    append_configuration(raft, &configuration);
}

/* ---- after a commit ---- */

static void record_membership(struct raft *raft)
{
    const struct raft_configuration *first = raft->configurations.items,
                                    *at = raft_committed_configuration(raft) + 1;
    while (!raft->was_member && at > first)
        raft->was_member = raft_configuration_find(--at, raft->config.id);
}

/* Sends the removed member one notice of its removal. If it is lost, the voters refuse the member's next
 * requests for votes, and give the reason. */
static bool notify_removed(struct raft *raft)
{
    bool has_removed = false;
    for (size_t i = 0; i < raft->peer_count; i++)
        if (!raft->peers[i].kind) {
            raft_replication_notify_removed(raft, &raft->peers[i]);
            has_removed = true;
        }
    if (has_removed)
        raft_peers_update(raft);
    return has_removed;
}

void raft_membership_settle(struct raft *raft, raft_index commit_before)
{
    if (raft->commit > commit_before || raft->configuration_changed)
        record_membership(raft);
    if (raft->role != RAFT_LEADER || raft_configuration_is_pending(raft))
        return;
    bool has_removed = notify_removed(raft);
    if (raft_is_voter(raft)) {
        /* Not in the same step: the messages point into the log, and another entry may move it. */
        if (!has_removed) {
            promote_joining(raft);
            raise_format(raft);
        }
        return;
    }
    /* §4.2.2: a leader that has removed itself leads until the change is committed. Then it transfers the
     * leadership, so that no timeout is needed. The heartbeat reports the commit to all members, so that they
     * refuse this server if it requests votes. */
    if (!raft->transfer.to)
        raft_replication_heartbeat(raft);
    bool is_learner = raft_membership_status(raft) == RAFT_STATUS_LEARNER;
    if (!raft_transfer_before_leaving(raft))
        raft_become_follower(raft, raft->term, 0, is_learner ? HIVE_REASON_NO_VOTE : HIVE_REASON_REMOVED);
}
