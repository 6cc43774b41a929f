/* Snapshots and the log. The core decides which part of the log a snapshot replaces, and when. The files are
 * written by store/snapshot.c and sent by io/snapshots.c. */
#include "raft/snapshot.h"

#include <assert.h>

#include "raft/messages.h"
#include "raft/peers.h"
#include "raft/role.h"

bool raft_snapshot_at(const struct raft *raft, raft_index index, struct raft_snapshot *snapshot)
{
    const struct raft_configuration *configuration = raft_configurations_at(&raft->configurations, index);
    raft_term term;
    if (index == 0 || index > raft->commit || !raft_log_term(&raft->log, index, &term) || !configuration ||
        configuration->count == 0)
        return false;
    snapshot->index = index;
    snapshot->term = term;
    raft_configuration_copy(&snapshot->configuration, configuration);
    return true;
}

void raft_snapshot_on_taken(struct raft *raft, const struct raft_snapshot *snapshot, raft_index keep_from)
{
    if (snapshot->index <= raft->snapshot.index || snapshot->index > raft->commit)
        return; /* a newer one has come from the leader */
    raft->snapshot = *snapshot;
    raft_snapshot_compact(raft, keep_from);
}

void raft_snapshot_compact(struct raft *raft, raft_index keep_from)
{
    const struct raft_snapshot *snapshot = &raft->snapshot;
    raft_log_compact(&raft->log, keep_from <= snapshot->index ? keep_from : snapshot->index + 1);
    raft_configurations_compact(&raft->configurations, raft->log.first - 1);
}

/* Replaces the log up to the index of the snapshot. Later entries stay if the log agrees with it there. */
static void install(struct raft *raft, const struct raft_snapshot *snapshot)
{
    raft->installed = true;
    raft->install_keeps_log = raft_log_matches(&raft->log, snapshot->index, snapshot->term);
    raft_log_install(&raft->log, snapshot->index, snapshot->term, raft->commit, raft_this_write(raft));
    raft->snapshot = *snapshot;
    raft->commit = snapshot->index;
    raft_configuration_installed(raft, snapshot);
}

void raft_snapshot_on_request(struct raft *raft, const struct raft_message *message)
{
    const struct raft_snapshot *snapshot = message->install_snapshot.snapshot;
    if (message->term < raft->term) {
        /* From a deposed leader, which gets the own term with the reply. */
        raft_reply_out(raft, RAFT_INSTALL_SNAPSHOT_REPLY, message);
        return;
    }
    raft_follow(raft, message);
    raft_term committed_term;
    bool known = raft_log_term(&raft->log, raft->commit, &committed_term);
    assert(known);
    if (snapshot->index > raft->commit && snapshot->term < committed_term) {
        raft->dropped_messages++; /* contradicts what is committed */
        return;
    }
    if (snapshot->index > raft->commit)
        install(raft, snapshot);
    /* The leader has everything that is committed here, also if the snapshot was older. */
    struct raft_message *reply = raft_reply_out(raft, RAFT_INSTALL_SNAPSHOT_REPLY, message);
    reply->install_snapshot_reply.match_index = raft->commit;
    raft_message_wait(raft, reply, raft_log_write_of(&raft->log, raft->commit));
}
