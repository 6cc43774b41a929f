/* raft_step: passes each event to the part that handles it, and collects the update. Below it, each file uses
 * only those after it: election.c and membership.c; replication.c and snapshot.c; role.c; read_index.c and
 * transfer.c; peers.c; messages.c; log.c and configuration.c. */
#include "raft/raft.h"

#include <assert.h>
#include <stdlib.h>

#include "hive/memory.h"
#include "raft/election.h"
#include "raft/membership.h"
#include "raft/messages.h"
#include "raft/peers.h"
#include "raft/read_index.h"
#include "raft/replication.h"
#include "raft/role.h"
#include "raft/snapshot.h"
#include "raft/transfer.h"

/* Compacted entries that one step frees. */
enum { SWEEP_ENTRIES = 4000 };

/* ---- one step ---- */

static void on_message(struct raft *raft, const struct raft_message *message)
{
    if (!raft_message_is_valid(raft, message) || raft_election_refuses_term(raft, message)) {
        raft->dropped_messages++;
        return;
    }
    switch (message->type) {
    case RAFT_REQUEST_VOTE:
        raft_election_on_request(raft, message);
        break;
    case RAFT_REQUEST_VOTE_REPLY:
        raft_election_on_reply(raft, message);
        break;
    case RAFT_APPEND_ENTRIES:
        raft_replication_on_append(raft, message);
        break;
    case RAFT_APPEND_ENTRIES_REPLY:
        raft_replication_on_reply(raft, message);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        raft_snapshot_on_request(raft, message);
        break;
    case RAFT_INSTALL_SNAPSHOT_REPLY:
        raft_replication_on_match(raft, message, message->install_snapshot_reply.match_index);
        break;
    case RAFT_TIMEOUT_NOW:
        raft_election_on_timeout_now(raft, message);
        break;
    case RAFT_TIMEOUT_NOW_REPLY:
        raft_election_on_timeout_now_reply(raft, message);
        break;
    }
}

static void on_propose(struct raft *raft, const struct raft_command *commands, size_t count)
{
    if (raft->role != RAFT_LEADER || raft->transfer.to) {
        raft->update->status = raft->role != RAFT_LEADER ? RAFT_NOT_LEADER : RAFT_TRANSFERRING;
        return;
    }
    raft->update->proposed_first = raft_log_last(&raft->log) + 1;
    for (size_t i = 0; i < count; i++)
        raft_append(raft, raft->term, RAFT_ENTRY_COMMAND, commands[i].data, commands[i].bytes);
}

static void on_durable(struct raft *raft, uint64_t write)
{
    assert(write <= raft->last_write);
    uint64_t durable_before = raft->durable_write;
    raft->disk_waiting_since_ms = raft->now_ms; /* each finished sync shows that the disk works */
    if (write <= durable_before)
        return;
    raft->durable_write = write;
    raft_log_set_durable(&raft->log, write);
    if (raft->role == RAFT_LEADER)
        raft_replication_commit(raft);
    else
        raft_election_on_durable(raft, durable_before);
}

/* The longer ones of the old and the new timeouts apply until the next heartbeat, whose interval changes,
 * too. */
static void on_timing(struct raft *raft, const struct raft_timing *timing)
{
    struct raft_config *config = &raft->config;
    bool is_longer = timing->election_timeout_max_ms > config->election_timeout_max_ms;
    assert(!config->read_lease && 0 < timing->heartbeat_ms &&
           timing->heartbeat_ms < timing->election_timeout_min_ms &&
           timing->election_timeout_min_ms <= timing->election_timeout_max_ms);
    raft->is_next_timeout_equal = timing->is_next_equal;
    raft->patient_until_ms = raft->now_ms + config->election_timeout_max_ms;
    if (!is_longer)
        raft_restart_election_timer(raft);
    config->election_timeout_min_ms = timing->election_timeout_min_ms;
    config->election_timeout_max_ms = timing->election_timeout_max_ms;
    config->heartbeat_ms = timing->heartbeat_ms;
    if (is_longer)
        raft_restart_election_timer(raft);
    if (raft->role == RAFT_LEADER)
        raft->heartbeat_due_ms = raft->now_ms;
}

static void on_event(struct raft *raft, const struct raft_event *event)
{
    switch (event->type) {
    case RAFT_EVENT_TICK:
        break; /* every event carries the time */
    case RAFT_EVENT_MESSAGE:
        on_message(raft, event->message);
        break;
    case RAFT_EVENT_PROPOSE:
        on_propose(raft, event->propose.commands, event->propose.count);
        break;
    case RAFT_EVENT_READ:
        raft_read_index_request(raft, event->read_context);
        break;
    case RAFT_EVENT_DURABLE:
        on_durable(raft, event->write);
        break;
    case RAFT_EVENT_UNREACHABLE:
        raft_replication_on_unreachable(raft, event->peer);
        break;
    case RAFT_EVENT_BOOTSTRAP:
        raft_membership_bootstrap(raft, event->bootstrap);
        raft_election_first(raft);
        break;
    case RAFT_EVENT_CHANGE:
        raft_membership_change(raft, event->change);
        break;
    case RAFT_EVENT_TRANSFER:
        raft_transfer_begin(raft, event->peer);
        break;
    case RAFT_EVENT_SNAPSHOT:
        raft_snapshot_on_taken(raft, event->compact.snapshot, event->compact.keep_from);
        break;
    case RAFT_EVENT_COMPACT:
        raft_snapshot_compact(raft, event->compact.keep_from);
        break;
    case RAFT_EVENT_LEADER_GONE:
        raft_election_leader_gone(raft, event->peer);
        break;
    case RAFT_EVENT_REMOVED:
        raft_membership_hint_removal(raft);
        break;
    case RAFT_EVENT_TIMING:
        on_timing(raft, event->timing);
        break;
    case RAFT_EVENT_TIME_OUT:
        raft_election_on_user_time_out(raft);
        break;
    }
}

static void on_time(struct raft *raft)
{
    if (raft->role == RAFT_LEADER)
        raft_replication_tick(raft);
    else if (raft->now_ms >= raft->election_deadline_ms)
        raft_election_timeout(raft);
}

int64_t raft_deadline_ms(const struct raft *raft)
{
    if (raft->role != RAFT_LEADER)
        return raft->election_deadline_ms;
    bool ends_first = raft->transfer.to && raft->transfer.deadline_ms < raft->heartbeat_due_ms;
    return ends_first ? raft->transfer.deadline_ms : raft->heartbeat_due_ms;
}

static void begin(struct raft *raft, const struct raft_event *event, struct raft_update *update)
{
    *update = (struct raft_update){.status = RAFT_OK};
    raft->update = update;
    raft->now_ms = event->now_ms;
    raft->random = event->random;
    raft->hard_state_dirty = false;
    raft->truncated_from = raft->truncated_to = raft->appended_from = 0;
    raft->truncated_term = 0;
    raft->installed = raft->install_keeps_log = raft->configuration_changed = false;
    raft->message_count = raft->answer_count = raft->transition_count = 0;
    if (event->was_asleep)
        raft_staleness_on_sleep(raft);
}

static void finish_write(struct raft *raft, struct raft_update *update)
{
    if (!raft->installed && !raft->hard_state_dirty && raft->truncated_from == 0 && raft->appended_from == 0)
        return;
    if (raft->last_write == raft->durable_write)
        raft->disk_waiting_since_ms = raft->now_ms;
    update->write = ++raft->last_write;
    update->install = raft->installed ? &raft->snapshot : NULL;
    update->install_keeps_log = raft->install_keeps_log;
    update->truncate_from = raft->truncated_from;
    update->truncate_to = raft->truncated_to;
    update->truncated_term = raft->truncated_term;
    if (raft->appended_from > 0) {
        update->entries = raft_log_at(&raft->log, raft->appended_from);
        update->entry_count = (size_t)(raft_log_last(&raft->log) - raft->appended_from + 1);
    }
    update->hard_state_changed = raft->hard_state_dirty;
}

static void finish(struct raft *raft, struct raft_update *update)
{
    finish_write(raft, update);
    /* Entries may be deleted once what replaces them is durable. */
    if (raft->log.boundary_write <= raft->durable_write)
        raft->log_first = raft->log.first;
    update->log_first = raft->log_first;
    update->configuration = raft->configuration_changed ? raft_configuration(raft) : NULL;
    update->term = raft->term;
    update->voted_for = raft->voted_for;
    update->messages = raft->messages;
    update->message_count = raft->message_count;
    update->commit_index = raft->commit;
    update->reads = raft->answers;
    update->read_count = raft->answer_count;
    update->transitions = raft->transitions;
    update->transition_count = raft->transition_count;
    update->deadline_ms = raft_deadline_ms(raft);
    raft->update = NULL;
}

/* Aborts if an invariant is broken: continuing could only spread the damage. `term` and `commit` are from
 * before the step. */
static void check_invariants(const struct raft *raft, raft_term term, raft_index commit)
{
    assert(raft->term >= term);
    assert(raft->commit >= commit);
    assert(raft->commit <= raft_log_last(&raft->log));
    assert(raft->commit + 1 >= raft->log.first);
    assert(raft->log.durable <= raft_log_last(&raft->log));
    assert(raft->log.first <= raft->snapshot.index + 1); /* a snapshot covers what the log lacks */
    assert(raft->snapshot.index <= raft->commit);
    assert(raft->configurations.items[0].index <= raft->commit);
    assert(raft_configuration(raft)->index <= raft_log_last(&raft->log));
    assert(raft->durable_write <= raft->last_write);
    assert(raft_log_last_term(&raft->log) <= raft->term);
    if (raft->role != RAFT_LEADER) {
        assert(raft->read_count == 0 && raft->transfer.to == 0);
        return;
    }
    assert(raft->voted_for == raft->config.id);
    assert(raft->hard_state_write <= raft->durable_write);
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_progress *progress = &raft->peers[i].progress;
        assert(raft->peers[i].id != raft->config.id);
        assert(progress->next > progress->match);
        assert(progress->match <= raft_log_last(&raft->log));
    }
}

void raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *update)
{
    raft_term term = raft->term;
    raft_index commit = raft->commit;
    raft_log_shrink(&raft->log); /* not later, since the update points to entries */
    begin(raft, event, update);
    on_event(raft, event);
    on_time(raft); /* after the message, which may have arrived in time although it is processed late */
    raft_staleness_on_commit(raft);
    raft_membership_settle(raft, commit);
    if (raft->role == RAFT_LEADER) {
        raft_transfer_tick(raft);
        raft_replication_send(raft);
    }
    finish(raft, update);
    raft_log_sweep(&raft->log, SWEEP_ENTRIES);
    check_invariants(raft, term, commit);
}

/* ---- create and destroy ---- */

static void recover(struct raft *raft, const struct raft_recovered *recovered)
{
    if (recovered->snapshot)
        raft->snapshot = *recovered->snapshot;
    raft->commit = raft->snapshot.index;
    raft_index before = recovered->entry_count > 0 ? recovered->entries[0].index - 1 : raft->snapshot.index;
    raft_log_init(&raft->log, before, before == raft->snapshot.index ? raft->snapshot.term : 0);
    raft_peers_init(raft, recovered->snapshot ? &raft->snapshot.configuration : recovered->bootstrap);
    raft->was_member = recovered->bootstrap && raft_configuration_find(recovered->bootstrap, raft->config.id);
    for (size_t i = 0; i < recovered->entry_count; i++) {
        const struct raft_entry *entry = &recovered->entries[i];
        raft_log_append(&raft->log, entry->term, entry->type, entry->data, entry->bytes, 0);
        struct raft_configuration configuration;
        if (entry->type == RAFT_ENTRY_CONFIGURATION && entry->index > raft->snapshot.index &&
            raft_configuration_decode(entry->data, entry->bytes, entry->index, &configuration))
            raft_configuration_appended(raft, &configuration);
    }
    assert(raft->log.first <= raft->snapshot.index + 1 && raft_log_last(&raft->log) >= raft->snapshot.index);
    /* A write can have reached the disk in part: entries without their term. Then no vote was given in that
     * term, since votes wait for the whole write. */
    bool has_term = recovered->term >= raft_log_last_term(&raft->log);
    raft->term = has_term ? recovered->term : raft_log_last_term(&raft->log);
    raft->voted_for = has_term ? recovered->voted_for : 0;
}

struct raft *raft_create(const struct raft_config *config, const struct raft_recovered *recovered,
                         int64_t now_ms, uint64_t random)
{
    struct raft *raft = hive_calloc(1, sizeof *raft);
    assert(config->id != 0);
    raft->config = *config;
    raft->leader_contact_ms = raft->fresh_ms = raft->awake_ms = -1;
    raft->now_ms = now_ms;
    raft->random = random;
    recover(raft, recovered ? recovered : &(struct raft_recovered){0});
    raft->log_first = raft->log.first;
    if (recovered) {
        raft->acknowledged_index = recovered->lost.index;
        raft->acknowledged_term = recovered->lost.term;
    }
    /* Before this start it may have acknowledged a round that gives the leader a lease. */
    raft->no_vote_until_ms = config->read_lease ? now_ms + config->election_timeout_min_ms : now_ms;
    raft_restart_election_timer(raft);
    return raft;
}

void raft_destroy(struct raft *raft)
{
    if (!raft)
        return;
    raft_log_finish(&raft->log);
    raft_peers_finish(raft);
    free(raft->reads);
    free(raft->messages);
    free(raft->answers);
    free(raft->transitions);
    free(raft);
}

/* ---- status ---- */

enum raft_role raft_role(const struct raft *raft)
{
    return raft->role;
}

raft_term raft_current_term(const struct raft *raft)
{
    return raft->term;
}

raft_id raft_voted_for(const struct raft *raft)
{
    return raft->voted_for;
}

raft_id raft_leader(const struct raft *raft)
{
    return raft->leader;
}

bool raft_is_transferring(const struct raft *raft)
{
    return raft->transfer.to != 0;
}

bool raft_term_is_durable(const struct raft *raft)
{
    return raft->hard_state_write <= raft->durable_write;
}

raft_index raft_commit_index(const struct raft *raft)
{
    return raft->commit;
}

raft_index raft_first_index(const struct raft *raft)
{
    return raft->log.first;
}

raft_term raft_last_term(const struct raft *raft)
{
    return raft_log_last_term(&raft->log);
}

raft_index raft_last_index(const struct raft *raft)
{
    return raft_log_last(&raft->log);
}

raft_index raft_durable_index(const struct raft *raft)
{
    return raft->log.durable;
}

int64_t raft_last_leader_contact_ms(const struct raft *raft)
{
    return raft->role == RAFT_LEADER ? raft->now_ms : raft->leader_contact_ms;
}

uint64_t raft_dropped_messages(const struct raft *raft)
{
    return raft->dropped_messages;
}

const struct raft_entry *raft_dropped_entry(const struct raft *raft, size_t number)
{
    return number < raft->log.dropped_count ? &raft->log.dropped[number] : NULL;
}

const struct raft_entry *raft_entry_at(const struct raft *raft, raft_index index)
{
    return raft_log_at(&raft->log, index);
}

size_t raft_peers(const struct raft *raft, struct raft_peer_status *peers, size_t max)
{
    size_t count = 0;
    for (size_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (!peer->kind)
            continue; /* removed */
        if (count < max)
            peers[count] = (struct raft_peer_status){
                .id = peer->id,
                .kind = peer->kind,
                .match = peer->progress.match,
                .next = peer->progress.next,
                .state = peer->progress.state,
                .last_ack_ms = peer->progress.acknowledged ? peer->progress.last_ack_ms : -1,
                .is_silent = peer->progress.silent,
            };
        count++;
    }
    return count;
}
