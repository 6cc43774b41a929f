/* Each input becomes an event for the Raft core. The update that the core returns is carried out in the order
 * that raft.h requires: records to the disk, messages to the network, committed commands to the state
 * machine, answers to clients. */
#include "replica/replica.h"

#include <assert.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/array.h"
#include "hive/buffer.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "raft/configuration.h"
#include "raft/raft.h"
#include "replica/answer.h"
#include "replica/compaction.h"
#include "replica/message_copy.h"
#include "state/keys.h"

/* The peer's request that the current step handles. */
struct replica_request {
    void *rpc;
    bool is_answered;
};

static const char *replica_leader_address(const struct replica *replica)
{
    if (replica->is_halted)
        return NULL; /* a halted replica is not informed of elections */
    const struct raft_member *leader =
        raft_configuration_find(raft_configuration(replica->raft), raft_leader(replica->raft));
    return leader ? leader->address : NULL;
}

static bool has_unapplied(const struct replica *replica)
{
    return !replica->is_halted && replica->applied < raft_commit_index(replica->raft);
}

bool replica_is_behind(const struct replica *replica)
{
    const struct raft *raft = replica->raft;
    if (raft_role(raft) == RAFT_LEADER)
        return replica->applied_term != raft_current_term(raft);
    return !raft_has_caught_up(raft) || raft_is_behind(raft) || has_unapplied(replica);
}

/* ---- outgoing messages ---- */

/* Messages that depend on a write are kept until that write is durable. Replies that wait too long are
 * dropped: the peer has timed out, and its connection is needed. */

/* The entries must stay for the program, and would take more and more memory. So this queen refuses others.
 * It also acknowledges no heartbeats: otherwise the leader would send the same entries again and again. */
static bool is_program_behind(const struct replica *replica)
{
    return raft_role(replica->raft) != RAFT_LEADER &&
           fsm_entries_bytes(replica->fsm) > HIVE_ENTRIES_MOST_BYTES;
}

static void send_now(struct replica *replica, const struct raft_message *message, void *rpc)
{
    if (!raft_message_is_reply(message))
        replica->io->send(replica->context, message);
    else if (message->type == RAFT_APPEND_ENTRIES_REPLY && is_program_behind(replica))
        replica->io->reply(replica->context, QUEEN_DISCARDED, NULL, rpc);
    else
        replica->io->reply(replica->context, QUEEN_DONE, message, rpc);
}

static void send_when_durable(struct replica *replica, const struct raft_message *message, void *rpc)
{
    ARRAY_RESERVE(replica->unsent, replica->unsent_count, replica->unsent_capacity);
    replica->unsent[replica->unsent_count++] = (struct unsent_message){
        .after_write = message->after_write,
        .expires_ms = replica->now_ms + replica->config.rpc_timeout_ms,
        .message = queen_message_copy(message),
        .is_reply = raft_message_is_reply(message),
        .rpc = rpc,
    };
}

static void messages_send(struct replica *replica, const struct raft_update *update,
                          struct replica_request *request)
{
    for (size_t i = 0; i < update->message_count; i++) {
        const struct raft_message *message = &update->messages[i];
        if (raft_message_is_reply(message)) {
            assert(request && !request->is_answered);
            request->is_answered = true;
        }
        void *rpc = request ? request->rpc : NULL;
        if (message->after_write <= replica->durable_write)
            send_now(replica, message, rpc);
        else
            send_when_durable(replica, message, rpc);
    }
}

static void messages_release(struct replica *replica)
{
    size_t kept = 0;
    for (size_t i = 0; i < replica->unsent_count; i++) {
        struct unsent_message *unsent = &replica->unsent[i];
        if (unsent->after_write > replica->durable_write) {
            replica->unsent[kept++] = *unsent;
            continue;
        }
        send_now(replica, unsent->message, unsent->rpc);
        queen_message_free(unsent->message);
    }
    replica->unsent_count = kept;
}

/* True if the message is dropped after rpc_timeout_ms. The reply to a snapshot waits for the disk, because
 * the leader would otherwise send the whole snapshot again, with the same result. */
static bool can_expire(const struct unsent_message *unsent)
{
    return unsent->is_reply && unsent->message->type != RAFT_INSTALL_SNAPSHOT_REPLY;
}

static void messages_expire(struct replica *replica)
{
    size_t kept = 0;
    for (size_t i = 0; i < replica->unsent_count; i++) {
        struct unsent_message *unsent = &replica->unsent[i];
        if (!can_expire(unsent) || replica->now_ms < unsent->expires_ms) {
            replica->unsent[kept++] = *unsent;
            continue;
        }
        replica->io->reply(replica->context, QUEEN_UNKNOWN, NULL, unsent->rpc);
        queen_message_free(unsent->message);
    }
    replica->unsent_count = kept;
}

static int64_t messages_deadline_ms(const struct replica *replica)
{
    for (size_t i = 0; i < replica->unsent_count; i++)
        if (can_expire(&replica->unsent[i]))
            return replica->unsent[i].expires_ms; /* the oldest one comes first */
    return INT64_MAX;
}

static void messages_stop(struct replica *replica)
{
    for (size_t i = 0; i < replica->unsent_count; i++) {
        if (replica->unsent[i].is_reply)
            replica->io->reply(replica->context, QUEEN_STOPPING, NULL, replica->unsent[i].rpc);
        queen_message_free(replica->unsent[i].message);
    }
    replica->unsent_count = 0;
}

/* ---- requests of clients ---- */

/* Proposals and changes wait until their entries are applied, reads until a quorum has confirmed the leader;
 * both no longer than the request timeout. If the outcome cannot be determined, the answer is UNKNOWN, never
 * "failed" (rule 15). */

static void refuse(const struct replica *replica, queen_done *done, void *context, enum queen_outcome outcome,
                   enum raft_status refusal)
{
    struct queen_answer answer = {
        .outcome = outcome,
        .leader = replica_leader_address(replica),
        .refusal = refusal,
        .store_bytes = fsm_store_bytes(replica->fsm),
        .store_bytes_max = replica->config.store_bytes,
    };
    done(&answer, context);
}

static bool is_transfer_running(const struct replica *replica)
{
    return raft_is_transferring(replica->raft) || replica->new_leader_deadline_ms > 0;
}

static void defer(struct replica *replica, const struct deferred_request *request)
{
    struct deferred_request *copy = hive_malloc(sizeof *copy);
    *copy = *request;
    TAILQ_INSERT_TAIL(&replica->deferred, copy, link);
    replica->deferred_bytes += copy->command.size;
}

/* ---- proposals ---- */

static void answer_pending(const struct replica *replica, const struct pending_proposal *proposal,
                           enum queen_outcome outcome, const struct fsm_result *result)
{
    struct queen_answer answer = {
        .outcome = outcome,
        .leader = replica_leader_address(replica),
        .index = proposal->index,
        .result = result,
    };
    if (proposal->done)
        proposal->done(&answer, proposal->context);
}

/* For entries from `from` on, which were truncated here. Other queens may have and commit them. */
static void answer_unknown_from(struct replica *replica, raft_index from)
{
    const struct pending_proposal *proposal;
    while ((proposal = pending_newest(&replica->pending)) && proposal->index >= from) {
        struct pending_proposal popped = *proposal;
        pending_pop_newest(&replica->pending);
        answer_pending(replica, &popped, QUEEN_UNKNOWN, NULL);
    }
}

/* For entries up to `to`, which a snapshot covers: they are committed, but their results are unknown. */
static void answer_unknown_to(struct replica *replica, raft_index to)
{
    const struct pending_proposal *proposal;
    while ((proposal = pending_oldest(&replica->pending)) && proposal->index <= to) {
        struct pending_proposal popped = *proposal;
        pending_pop_oldest(&replica->pending);
        answer_pending(replica, &popped, QUEEN_UNKNOWN, NULL);
    }
}

static void clients_applied(struct replica *replica, const struct raft_entry *entry,
                            const struct fsm_result *result)
{
    const struct pending_proposal *proposal = pending_oldest(&replica->pending);
    if (!proposal || proposal->index != entry->index)
        return;
    struct pending_proposal popped = *proposal;
    pending_pop_oldest(&replica->pending);
    /* An entry of another leader can be at this index only after a truncation, which has answered the
     * client. */
    assert(popped.term == entry->term);
    answer_pending(replica, &popped, QUEEN_DONE, result);
}

static void add_pending(struct replica *replica, raft_index index, raft_term term,
                        const struct replica_proposal *proposal)
{
    pending_push(&replica->pending, &(struct pending_proposal){
                                        .index = index,
                                        .term = term,
                                        .bytes = proposal->bytes,
                                        .deadline_ms = proposal->deadline_ms,
                                        .done = proposal->done,
                                        .context = proposal->context,
                                    });
}

static void defer_proposal(struct replica *replica, const struct replica_proposal *proposal)
{
    struct deferred_request request = {
        .deadline_ms = proposal->deadline_ms, .done = proposal->done, .context = proposal->context};
    hive_buffer_append(&request.command, proposal->command, proposal->bytes);
    defer(replica, &request);
}

/* Passes all proposals to the Raft core as one batch. */
static void propose(struct replica *replica, const struct replica_proposal *proposals, size_t count)
{
    struct raft_command *commands = hive_calloc(count, sizeof *commands);
    for (size_t i = 0; i < count; i++)
        commands[i] = (struct raft_command){.data = proposals[i].command, .bytes = proposals[i].bytes};
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE};
    event.propose.commands = commands;
    event.propose.count = count;
    struct raft_update update;
    replica_step(replica, &event, NULL, &update);
    free(commands);
    for (size_t i = 0; i < count; i++) {
        if (update.status == RAFT_OK)
            add_pending(replica, update.proposed_first + i, update.term, &proposals[i]);
        else if (is_transfer_running(replica))
            defer_proposal(replica, &proposals[i]);
        else
            refuse(replica, proposals[i].done, proposals[i].context, QUEEN_NOT_LEADER, update.status);
    }
}

/* After this time, the members have reported to a new leader which formats they can read. */
#define FORMAT_MS 1000

/* Returns QUEEN_DONE (0) if the proposal is acceptable. `bytes` is the size of all that are pending. */
static enum queen_outcome reason_to_refuse(const struct replica *replica,
                                           const struct replica_proposal *proposal, size_t bytes)
{
    size_t most = replica->config.pending_bytes ? replica->config.pending_bytes : (size_t)HIVE_PENDING_BYTES;
    if (bytes + proposal->bytes > most)
        return QUEEN_BUSY;
    bool is_leader = raft_role(replica->raft) == RAFT_LEADER; /* other queens only redirect to the leader */
    if (is_leader &&
        fsm_command_format(proposal->command, proposal->bytes) > raft_configuration(replica->raft)->format)
        return replica->now_ms - replica->leader_since_ms < FORMAT_MS ? QUEEN_NOT_READY : QUEEN_TOO_OLD;
    if (is_leader && compaction_is_log_full(replica))
        return QUEEN_BUSY;
    struct fsm_bytes command = {proposal->command, proposal->bytes};
    if (is_leader && replica->is_disk_full && fsm_needs_space(replica->fsm, command))
        return replica_is_behind(replica) ? QUEEN_NOT_READY : QUEEN_DISK_FULL;
    /* The free space is measured after a write, so one write must not take all of it. */
    bool is_burst = replica->free_bytes >= 0 && bytes > (uint64_t)replica->free_bytes / 4;
    if (is_leader && is_burst && fsm_needs_space(replica->fsm, command))
        return QUEEN_BUSY;
    /* It may fit once the pending ones are applied, or be the repetition of one of them. */
    uint64_t store_bytes = replica->config.store_bytes;
    if (!is_leader || !fsm_exceeds_store(replica->fsm, store_bytes, command, bytes))
        return QUEEN_DONE;
    if (replica_is_behind(replica))
        return QUEEN_NOT_READY;
    return fsm_exceeds_store(replica->fsm, store_bytes, command, 0) ? QUEEN_FULL : QUEEN_BUSY;
}

#define REPEATED_BYTES ((size_t)1024 * 1024)

/* A write that is repeated with its idempotency key gets its first answer, also if there is no space for it.
 * That answer is committed, so it needs no log entry. `read_bytes` counts the values in such answers during
 * one turn of the loop. */
static bool answer_repetition(const struct replica *replica, const struct replica_proposal *proposal,
                              size_t *read_bytes)
{
    struct fsm_result result;
    if (!fsm_find_result(replica->fsm, proposal->command, proposal->bytes, &result))
        return false;
    if (*read_bytes >= REPEATED_BYTES) {
        refuse(replica, proposal->done, proposal->context, QUEEN_BUSY, RAFT_OK);
        return true;
    }
    *read_bytes += result.details.size;
    struct pending_proposal answered = {
        .index = replica->applied, .done = proposal->done, .context = proposal->context};
    answer_pending(replica, &answered, QUEEN_DONE, &result);
    return true;
}

/* Proposes those that are acceptable. `bytes` is the size of all that are pending. */
static void check_and_propose(struct replica *replica, struct replica_proposal *proposals, size_t count,
                              size_t bytes)
{
    size_t accepted = 0, read_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        enum queen_outcome refusal = reason_to_refuse(replica, &proposals[i], bytes);
        if ((refusal == QUEEN_FULL || refusal == QUEEN_DISK_FULL) &&
            answer_repetition(replica, &proposals[i], &read_bytes))
            continue;
        if (refusal) {
            refuse(replica, proposals[i].done, proposals[i].context, refusal, RAFT_OK);
            continue;
        }
        bytes += proposals[i].bytes;
        proposals[accepted++] = proposals[i];
    }
    if (is_transfer_running(replica))
        for (size_t i = 0; i < accepted; i++)
            defer_proposal(replica, &proposals[i]);
    else if (accepted > 0)
        propose(replica, proposals, accepted);
}

void replica_propose(struct replica *replica, int64_t now_ms, const struct replica_proposal *proposals,
                     size_t count)
{
    replica->now_ms = now_ms;
    struct replica_proposal *copies = hive_calloc(count, sizeof *copies);
    for (size_t i = 0; i < count; i++) {
        copies[i] = proposals[i];
        copies[i].deadline_ms = now_ms + replica->config.request_timeout_ms;
    }
    check_and_propose(replica, copies, count, replica->pending.bytes + replica->deferred_bytes);
    free(copies);
}

/* Passes the waiting change to the core. It keeps waiting if it is too early. If that lasts until its
 * deadline, too few of the voters work. */
static void try_change(struct replica *replica)
{
    struct change_client client = replica->change_client;
    struct raft_update update;
    if (!client.done)
        return;
    replica->change_client.done = NULL;
    replica_step(replica, &(struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &replica->change}, NULL,
                 &update);
    if (update.status == RAFT_OK)
        add_pending(replica, update.proposed_first, update.term,
                    &(struct replica_proposal){
                        .deadline_ms = client.deadline_ms, .done = client.done, .context = client.context});
    else if (update.status == RAFT_TOO_EARLY && replica->now_ms < client.deadline_ms)
        replica->change_client = client;
    else if (update.status == RAFT_TOO_EARLY)
        refuse(replica, client.done, client.context, QUEEN_REFUSED, RAFT_NO_MAJORITY);
    else
        refuse(replica, client.done, client.context,
               update.status == RAFT_NOT_LEADER ? QUEEN_NOT_LEADER : QUEEN_REFUSED, update.status);
}

void replica_change(struct replica *replica, int64_t now_ms, const struct raft_change *change,
                    queen_done *done, void *context)
{
    replica->now_ms = now_ms;
    if (replica->change_client.done) {
        refuse(replica, done, context, QUEEN_REFUSED, RAFT_CHANGE_PENDING);
        return;
    }
    replica->change = *change;
    replica->change.stored_index = raft_last_index(replica->raft) + 1;
    replica->change_client = (struct change_client){
        .deadline_ms = now_ms + replica->config.request_timeout_ms, .done = done, .context = context};
    try_change(replica);
}

/* ---- reads ---- */

static void finish_read(struct replica *replica, struct pending_read *read, const struct queen_answer *answer)
{
    if (read->done)
        read->done(answer, read->context);
    TAILQ_REMOVE(&replica->reads, read, link);
    free(read);
}

static struct pending_read *find_read(struct replica *replica, uint64_t id)
{
    struct pending_read *read;
    TAILQ_FOREACH(read, &replica->reads, link) {
        if (read->id == id)
            break;
    }
    return read;
}

static void defer_read(struct replica *replica, struct pending_read *read)
{
    struct deferred_request request = {
        .is_read = true, .deadline_ms = read->deadline_ms, .done = read->done, .context = read->context};
    read->done = NULL;
    defer(replica, &request);
}

static void answer_read(struct replica *replica, struct pending_read *read, bool is_ok)
{
    struct queen_answer answer = {
        .outcome = is_ok ? QUEEN_DONE : QUEEN_NOT_LEADER,
        .leader = replica_leader_address(replica),
        .index = replica->applied,
        .fsm = is_ok ? replica->fsm : NULL,
    };
    finish_read(replica, read, &answer);
}

static void clients_finish_reads(struct replica *replica, const struct raft_update *update)
{
    for (size_t i = 0; i < update->read_count; i++) {
        struct pending_read *read = find_read(replica, update->reads[i].context);
        assert(read);
        bool is_ok = update->reads[i].status == RAFT_OK;
        if (is_ok && update->reads[i].index > replica->applied) {
            read->index = update->reads[i].index;
            replica->late_reads++;
            continue;
        }
        if (!is_ok && read->done && is_transfer_running(replica))
            defer_read(replica, read);
        answer_read(replica, read, is_ok);
    }
}

static void clients_finish_late_reads(struct replica *replica)
{
    struct pending_read *read, *next;
    for (read = TAILQ_FIRST(&replica->reads); read && replica->late_reads > 0; read = next) {
        next = TAILQ_NEXT(read, link);
        if (read->index == 0 || read->index > replica->applied)
            continue;
        replica->late_reads--;
        answer_read(replica, read, true);
    }
}

static void start_read(struct replica *replica, int64_t deadline_ms, queen_done *done, void *context)
{
    struct pending_read *read = hive_malloc(sizeof *read);
    *read = (struct pending_read){
        .id = ++replica->last_read, .deadline_ms = deadline_ms, .done = done, .context = context};
    TAILQ_INSERT_TAIL(&replica->reads, read, link);
    struct raft_event event = {.type = RAFT_EVENT_READ, .read_context = read->id};
    struct raft_update update;
    replica_step(replica, &event, NULL, &update);
}

/* Age of the applied state; -1 if that is unknown, as while committed entries are not applied. */
static int64_t age_ms(const struct replica *replica)
{
    int64_t fresh_ms = has_unapplied(replica) || replica->was_asleep ? -1 : raft_fresh_ms(replica->raft);
    return fresh_ms < 0 ? -1 : replica->now_ms - fresh_ms;
}

void replica_read(struct replica *replica, int64_t now_ms, bool stale, queen_done *done, void *context)
{
    replica->now_ms = now_ms;
    int64_t deadline_ms = now_ms + replica->config.request_timeout_ms;
    if (stale) {
        struct queen_answer answer = {
            /* Without applied entries (no cluster, or restarted and no leader yet), "no
             * such key" would be wrong. */
            .outcome = replica->has_data ? QUEEN_DONE : QUEEN_NO_DATA,
            .leader = replica_leader_address(replica),
            .index = replica->applied,
            .fsm = replica->fsm,
            .age_ms = age_ms(replica),
        };
        done(&answer, context);
    } else if (replica->is_halted) {
        refuse(replica, done, context, QUEEN_NOT_LEADER, RAFT_OK);
    } else {
        start_read(replica, deadline_ms, done, context);
    }
}

void replica_read_after(struct replica *replica, int64_t now_ms, raft_index index, queen_done *done,
                        void *context)
{
    if (index <= replica->applied) {
        replica_read(replica, now_ms, true, done, context);
        return;
    }
    struct pending_read *read = hive_malloc(sizeof *read);
    *read = (struct pending_read){.id = ++replica->last_read,
                                  .index = index,
                                  .deadline_ms = now_ms + replica->config.request_timeout_ms,
                                  .done = done,
                                  .context = context};
    TAILQ_INSERT_TAIL(&replica->reads, read, link);
    replica->late_reads++;
}

/* ---- timeouts and shutdown of requests ---- */

static void clients_expire(struct replica *replica)
{
    const struct pending_proposal *proposal;
    while ((proposal = pending_first_waiting(&replica->pending)) &&
           replica->now_ms >= proposal->deadline_ms) {
        struct pending_proposal late = *proposal;
        pending_set_timed_out(&replica->pending);
        answer_pending(replica, &late, QUEEN_UNKNOWN, NULL);
    }
    struct pending_read *read;
    TAILQ_FOREACH(read, &replica->reads, link) {
        if (replica->now_ms < read->deadline_ms)
            break;
        if (read->done)
            refuse(replica, read->done, read->context, QUEEN_UNCONFIRMED, RAFT_OK);
        read->done = NULL; /* it is still in the core, or waits for its entry */
    }
}

static int64_t clients_deadline_ms(const struct replica *replica)
{
    const struct pending_proposal *proposal = pending_first_waiting(&replica->pending);
    int64_t deadline_ms = proposal ? proposal->deadline_ms : INT64_MAX;
    if (replica->change_client.done && replica->change_client.deadline_ms < deadline_ms)
        deadline_ms = replica->change_client.deadline_ms;
    const struct pending_read *read;
    TAILQ_FOREACH(read, &replica->reads, link) {
        if (!read->done)
            continue;
        return read->deadline_ms < deadline_ms ? read->deadline_ms : deadline_ms;
    }
    return deadline_ms;
}

static void clients_stop(struct replica *replica)
{
    answer_unknown_from(replica, 0);
    struct queen_answer answer = {.outcome = QUEEN_STOPPING};
    struct change_client client = replica->change_client;
    replica->change_client.done = NULL;
    if (client.done)
        client.done(&answer, client.context);
    struct pending_read *read;
    while ((read = TAILQ_FIRST(&replica->reads)))
        finish_read(replica, read, &answer);
    replica->late_reads = 0;
}

/* ---- leadership transfer ---- */

/* Leadership transfer (§3.10). The leader appends nothing during a transfer, so requests of clients are
 * deferred. If the transfer fails, they go to the Raft core. If it succeeds, the clients are redirected as
 * soon as the new leader is known. Clients thus see a short delay and no error. */

static void remove_deferred(struct replica *replica, struct deferred_request *request)
{
    replica->deferred_bytes -= request->command.size;
    hive_buffer_finish(&request->command);
    free(request);
}

static void answer_deferred(struct replica *replica, struct deferred_request *request,
                            enum queen_outcome outcome)
{
    struct queen_answer answer = {.outcome = outcome, .leader = replica_leader_address(replica)};
    request->done(&answer, request->context);
    remove_deferred(replica, request);
}

static void answer_transfer(struct replica *replica, enum queen_outcome outcome,
                            enum transfer_failure failure)
{
    queen_done *done = replica->transfer_done;
    replica->transfer_done = NULL;
    struct queen_answer answer = {
        .outcome = outcome,
        .leader = replica_leader_address(replica),
        .refusal = outcome == QUEEN_REFUSED ? RAFT_NOT_CAUGHT_UP : RAFT_OK,
        .transfer_failure = failure,
    };
    if (done)
        done(&answer, replica->transfer_context);
}

void replica_transfer(struct replica *replica, int64_t now_ms, raft_id to, queen_done *done, void *context)
{
    replica->now_ms = now_ms;
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = to};
    struct raft_update update;
    replica_step(replica, &event, NULL, &update);
    if (update.status != RAFT_OK) {
        struct queen_answer answer = {
            .outcome = update.status == RAFT_NOT_LEADER ? QUEEN_NOT_LEADER : QUEEN_REFUSED,
            .leader = replica_leader_address(replica),
            .refusal = update.status,
        };
        done(&answer, context);
        return;
    }
    answer_transfer(replica, QUEEN_UNKNOWN, TRANSFER_NO_FAILURE); /* this one replaces an earlier one */
    replica->transfer_done = done;
    replica->transfer_context = context;
    replica->transfer_to = to;
}

static void transfer_ended(struct replica *replica, enum raft_status status)
{
    if (status == RAFT_OK || status == RAFT_NOT_LEADER) /* either way, another queen becomes leader */
        replica->new_leader_deadline_ms = replica->now_ms + replica->config.raft.election_timeout_max_ms;
    else
        answer_transfer(replica, QUEEN_REFUSED, TRANSFER_TIMED_OUT);
}

/* True if there is a leader (another queen, or this one again), or if the wait for it timed out. */
static bool is_transfer_over(const struct replica *replica)
{
    return raft_leader(replica->raft) != 0 || replica->now_ms >= replica->new_leader_deadline_ms;
}

/* Passes all deferred requests to the core; the proposals as one batch, with their old deadlines. They are
 * checked again, because this queen may have become leader only after they arrived. */
static void resume(struct replica *replica, struct deferred_queue *queue, size_t count)
{
    struct replica_proposal *proposals = hive_calloc(count, sizeof *proposals);
    struct deferred_request *request;
    size_t proposal_count = 0;
    TAILQ_FOREACH(request, queue, link) {
        if (request->is_read)
            start_read(replica, request->deadline_ms, request->done, request->context);
        else
            proposals[proposal_count++] = (struct replica_proposal){
                .command = request->command.data,
                .bytes = request->command.size,
                .deadline_ms = request->deadline_ms,
                .done = request->done,
                .context = request->context,
            };
    }
    check_and_propose(replica, proposals, proposal_count, replica->pending.bytes);
    while ((request = TAILQ_FIRST(queue))) {
        TAILQ_REMOVE(queue, request, link);
        remove_deferred(replica, request);
    }
    free(proposals);
}

static void transfer_finish(struct replica *replica)
{
    if (replica->new_leader_deadline_ms > 0 && is_transfer_over(replica)) {
        raft_id leader = raft_leader(replica->raft), to = replica->transfer_to;
        replica->new_leader_deadline_ms = 0;
        if (!leader)
            answer_transfer(replica, QUEEN_UNKNOWN, TRANSFER_NO_FAILURE);
        else if (to ? leader == to : raft_role(replica->raft) != RAFT_LEADER)
            answer_transfer(replica, QUEEN_DONE, TRANSFER_NO_FAILURE);
        else
            answer_transfer(replica, QUEEN_REFUSED, TRANSFER_LOST_ELECTION);
    }
    if (TAILQ_EMPTY(&replica->deferred) || is_transfer_running(replica))
        return;
    struct deferred_queue queue = TAILQ_HEAD_INITIALIZER(queue);
    TAILQ_CONCAT(&queue, &replica->deferred, link);
    struct deferred_request *request;
    size_t count = 0;
    TAILQ_FOREACH(request, &queue, link)
        count++;
    if (raft_role(replica->raft) == RAFT_LEADER) {
        resume(replica, &queue, count);
        return;
    }
    while ((request = TAILQ_FIRST(&queue))) {
        TAILQ_REMOVE(&queue, request, link);
        answer_deferred(replica, request, QUEEN_NOT_LEADER);
    }
}

static void transfer_expire(struct replica *replica)
{
    struct deferred_request *request, *next;
    for (request = TAILQ_FIRST(&replica->deferred); request; request = next) {
        next = TAILQ_NEXT(request, link);
        if (replica->now_ms < request->deadline_ms)
            continue;
        TAILQ_REMOVE(&replica->deferred, request, link);
        /* It was never in the log, so it cannot have been applied. */
        answer_deferred(replica, request, request->is_read ? QUEEN_UNCONFIRMED : QUEEN_BUSY);
    }
}

static int64_t transfer_deadline_ms(const struct replica *replica)
{
    int64_t earliest = replica->new_leader_deadline_ms > 0 ? replica->new_leader_deadline_ms : INT64_MAX;
    const struct deferred_request *request;
    TAILQ_FOREACH(request, &replica->deferred, link) {
        if (request->deadline_ms < earliest)
            earliest = request->deadline_ms;
    }
    return earliest;
}

static void transfer_stop(struct replica *replica)
{
    struct deferred_request *request;
    while ((request = TAILQ_FIRST(&replica->deferred))) {
        TAILQ_REMOVE(&replica->deferred, request, link);
        answer_deferred(replica, request, QUEEN_STOPPING);
    }
    answer_transfer(replica, QUEEN_UNKNOWN, TRANSFER_NO_FAILURE);
}

/* ---- steps of the Raft core ---- */

/* Limit of the entries applied in one call, and of the values that they read, so that heartbeats are not
 * delayed: after a restart, the whole log may be committed with one message. replica_tick, which is then due
 * immediately, applies the rest. Each entry, and each step of a transaction, counts as this many additional
 * bytes. */
#define APPLY_BYTES       ((size_t)2 * 1024 * 1024)
#define APPLY_ENTRY_BYTES 2048

/* After loading a snapshot: the log hash continues from its last entry. */
static void restart_log_hash(struct replica *replica, const struct raft_snapshot *snapshot)
{
    fsm_begin_at(replica->fsm, snapshot->index, snapshot->configuration.format);
    replica->digests = (struct digests){0};
    digests_add(&replica->digests, snapshot->index, snapshot->term, fsm_log_hash(replica->fsm).hash);
}

/* Replaces the state machine by that of the snapshot. Proposals whose entries it covers are answered UNKNOWN,
 * because the results of single commands are not in it. */
static void install(struct replica *replica, const struct raft_update *update)
{
    const struct raft_snapshot *snapshot = update->install;
    assert(replica->received_fsm && snapshot->index > replica->applied);
    compaction_abort(replica);
    struct fsm *old = replica->fsm;
    replica->fsm = replica->received_fsm;
    replica->received_fsm = NULL;
    replica->applied = snapshot->index;
    replica->applied_term = snapshot->term;
    replica->has_data = true;
    restart_log_hash(replica, snapshot);
    if (update->install_keeps_log)
        answer_unknown_to(replica, snapshot->index);
    else
        answer_unknown_from(replica, 0);
    compaction_installed(replica, snapshot->index);
    replica->io->installed(replica->context, snapshot, old);
}

void replica_hash_entry(struct fsm *fsm, const struct raft_entry *entry)
{
    const struct fsm_entry link = {
        .index = entry->index,
        .term = entry->term,
        .data = entry->data,
        .bytes = entry->bytes,
        .type = entry->type,
        .is_configuration = entry->type == RAFT_ENTRY_CONFIGURATION,
    };
    fsm_log_hash_take(fsm, &link);
}

static void hash(struct replica *replica, const struct raft_entry *entry)
{
    replica_hash_entry(replica->fsm, entry);
    digests_add(&replica->digests, entry->index, entry->term, fsm_log_hash(replica->fsm).hash);
}

/* A decoded entry. */
struct content {
    struct fsm_command command;
    struct raft_configuration members;
};

/* False if this version cannot apply the entry. Then `why`, of HIVE_ERROR_BYTES, gets the reason. */
static bool decode(const struct replica *replica, const struct raft_entry *entry, struct content *content,
                   char *why)
{
    struct hive_error error;
    if (entry->type == RAFT_ENTRY_COMMAND) {
        if (!fsm_command_decode(entry->data, entry->bytes, &content->command, &error))
            return true;
    } else if (entry->type == RAFT_ENTRY_CONFIGURATION) {
        const struct raft_configuration *members = &content->members;
        bool is_valid = raft_configuration_decode(entry->data, entry->bytes, entry->index, &content->members);
        if (is_valid && members->format <= replica->config.raft.format)
            return true;
        if (is_valid)
            hive_error_set(&error, 0,
                           "the group uses state format %u, and this version reads formats up to %u",
                           members->format, replica->config.raft.format);
        else
            hive_error_set(&error, 0, "a configuration that this version does not know");
    } else {
        return true;
    }
    snprintf(why, HIVE_ERROR_BYTES, "%.300s", error.message);
    return false;
}

static void halt(struct replica *replica, raft_index index, const char *why)
{
    replica->is_halted = true;
    snprintf(replica->problem, sizeof replica->problem,
             "stopped at entry %" PRIu64
             " of the log, which is committed and cannot be read: %.300s. Upgrade this queen: "
             "nothing is lost",
             index, why);
}

static void apply(struct replica *replica)
{
    size_t most = replica->config.apply_bytes ? replica->config.apply_bytes : APPLY_BYTES, bytes = 0;
    replica->changes++;
    while (has_unapplied(replica) && bytes < most) {
        const struct raft_entry *entry = raft_entry_at(replica->raft, replica->applied + 1);
        struct fsm_result result = {0};
        struct content content;
        char why[HIVE_ERROR_BYTES];
        if (!decode(replica, entry, &content, why)) {
            halt(replica, entry->index, why);
            return;
        }
        replica->applied = entry->index;
        replica->applied_term = entry->term;
        hash(replica, entry);
        if (entry->type == RAFT_ENTRY_COMMAND) {
            fsm_apply_decoded(replica->fsm, entry->index, &content.command,
                              (struct fsm_bytes){entry->data, entry->bytes}, &result);
            replica->io->applied(replica->context, entry, &content.command, &result);
        } else if (entry->type == RAFT_ENTRY_CONFIGURATION) {
            fsm_set_format(replica->fsm, content.members.format);
        }
        bytes += entry->bytes + result.read_bytes + (1 + result.steps) * APPLY_ENTRY_BYTES;
        compaction_count(replica, entry);
        clients_applied(replica, entry, &result);
    }
    replica->has_data |= replica->applied > 0 && !has_unapplied(replica);
    replica->has_caught_up |=
        raft_has_caught_up(replica->raft) &&
        (raft_role(replica->raft) == RAFT_LEADER ? !replica_is_behind(replica) : !has_unapplied(replica));
    clients_finish_late_reads(replica);
}

static void report(struct replica *replica, const struct raft_update *update)
{
    for (size_t i = 0; i < update->transition_count; i++) {
        if (update->transitions[i].role == RAFT_LEADER)
            replica->leader_since_ms = replica->now_ms;
        replica->io->transition(replica->context, &update->transitions[i]);
    }
    if (update->log_first > replica->dropped_before) {
        replica->dropped_before = update->log_first;
        replica->io->drop_before(replica->context, update->log_first);
    }
}

void replica_step(struct replica *replica, struct raft_event *event, struct replica_request *request,
                  struct raft_update *update)
{
    event->now_ms = replica->now_ms;
    event->random = hive_mix_next(&replica->random_state);
    replica->changes++;
    if (replica->is_halted) {
        *update = (struct raft_update){.status = RAFT_NOT_LEADER};
        return;
    }
    event->was_asleep = replica->was_asleep;
    replica->was_asleep = false;
    bool was_behind = has_unapplied(replica);
    raft_step(replica->raft, event, update);
    replica->raft_deadline_ms = update->deadline_ms;
    if (update->write > 0)
        replica->io->persist(replica->context, update);
    if (update->configuration) /* before its entry is acknowledged */
        replica->io->configuration(replica->context, update->configuration);
    messages_send(replica, update, request);
    if (update->install)
        install(replica, update);
    if (update->truncate_from > 0)
        answer_unknown_from(replica, update->truncate_from);
    if (!was_behind || update->install) /* else replica_tick goes on: one turn can have many events */
        apply(replica);
    if (replica->is_halted)
        return; /* after_step answers the clients */
    if (update->transfer_ended)
        transfer_ended(replica, update->transfer_status);
    clients_finish_reads(replica, update);
    report(replica, update);
}

/* Work that needs another step of the core. Called after every event. */
static void after_step(struct replica *replica)
{
    if (replica->is_halted) {
        replica_stop(replica);
        return;
    }
    transfer_finish(replica);
    compaction_start_if_due(replica, false);
}

static void handle_event(struct replica *replica, int64_t now_ms, struct raft_event *event)
{
    struct raft_update update;
    replica->now_ms = now_ms;
    replica_step(replica, event, NULL, &update);
    after_step(replica);
}

/* ---- input ---- */

/* How often replica_tick is called after the replica has halted. It has nothing to do then. */
#define HALTED_TICK_MS 1000

int64_t replica_deadline_ms(const struct replica *replica)
{
    int64_t deadlines[] = {messages_deadline_ms(replica), clients_deadline_ms(replica),
                           transfer_deadline_ms(replica)};
    int64_t earliest = replica->raft_deadline_ms;
    if (replica->is_halted)
        return replica->now_ms + HALTED_TICK_MS;
    if (has_unapplied(replica))
        return replica->now_ms;
    for (size_t i = 0; i < sizeof deadlines / sizeof deadlines[0]; i++)
        if (deadlines[i] < earliest)
            earliest = deadlines[i];
    return earliest;
}

void replica_tick(struct replica *replica, int64_t now_ms)
{
    replica->now_ms = now_ms;
    if (has_unapplied(replica))
        apply(replica);
    if (now_ms >= replica->raft_deadline_ms && !replica->is_halted)
        handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_TICK});
    try_change(replica);
    messages_expire(replica);
    clients_expire(replica);
    transfer_expire(replica);
    compaction_release_log(replica);
    after_step(replica);
}

void replica_durable(struct replica *replica, int64_t now_ms, uint64_t write)
{
    if (write < replica->durable_write)
        return;
    replica->now_ms = now_ms;
    replica->durable_write = write;
    messages_release(replica);
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_DURABLE, .write = write});
}

static void handle_message(struct replica *replica, int64_t now_ms, const struct raft_message *message,
                           void *rpc)
{
    struct replica_request request = {.rpc = rpc};
    struct raft_event event = {.type = RAFT_EVENT_MESSAGE, .message = message};
    struct raft_update update;
    replica->now_ms = now_ms;
    bool is_request = !raft_message_is_reply(message);
    replica_step(replica, &event, is_request ? &request : NULL, &update);
    if (is_request && !request.is_answered)
        replica->io->reply(replica->context, QUEEN_DISCARDED, NULL, rpc);
    after_step(replica);
}

/* Entries that this version cannot apply are never acknowledged. */
static bool can_accept(struct replica *replica, const struct raft_message *message)
{
    if (message->type != RAFT_APPEND_ENTRIES || message->append_entries.entry_count == 0)
        return true;
    if (is_program_behind(replica))
        return false;
    for (size_t i = 0; i < message->append_entries.entry_count; i++) {
        const struct raft_entry *entry = &message->append_entries.entries[i];
        struct content content;
        char why[HIVE_ERROR_BYTES];
        if (decode(replica, entry, &content, why))
            continue;
        snprintf(replica->problem, sizeof replica->problem,
                 "the leader sends entry %" PRIu64
                 " of the log, which cannot be read: %.300s. Upgrade this queen",
                 entry->index, why);
        replica->changes++;
        return false;
    }
    replica->problem[0] = '\0';
    return true;
}

void replica_message(struct replica *replica, int64_t now_ms, const struct raft_message *message, void *rpc)
{
    assert(message->type != RAFT_INSTALL_SNAPSHOT);
    if (replica->is_halted || !can_accept(replica, message)) {
        if (!raft_message_is_reply(message))
            replica->io->reply(replica->context, QUEEN_DISCARDED, NULL, rpc);
        return;
    }
    handle_message(replica, now_ms, message, rpc);
}

void replica_install(struct replica *replica, int64_t now_ms, const struct raft_message *message,
                     struct fsm *fsm, void *rpc)
{
    assert(message->type == RAFT_INSTALL_SNAPSHOT);
    replica->received_fsm = fsm;
    handle_message(replica, now_ms, message, rpc);
    fsm_destroy(replica->received_fsm); /* if it was not installed */
    replica->received_fsm = NULL;
}

void replica_unreachable(struct replica *replica, int64_t now_ms, raft_id peer)
{
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_UNREACHABLE, .peer = peer});
}

void replica_leader_gone(struct replica *replica, int64_t now_ms, raft_id leader)
{
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_LEADER_GONE, .peer = leader});
}

void replica_removed(struct replica *replica, int64_t now_ms)
{
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_REMOVED});
}

void replica_slept(struct replica *replica)
{
    replica->was_asleep = true;
}

void replica_set_timing(struct replica *replica, int64_t now_ms, const struct raft_timing *timing)
{
    replica->config.raft.election_timeout_max_ms = timing->election_timeout_max_ms;
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_TIMING, .timing = timing});
}

enum raft_status replica_time_out(struct replica *replica, int64_t now_ms)
{
    if (replica->is_halted)
        return RAFT_STOPPED;
    struct raft_update update;
    replica->now_ms = now_ms;
    replica_step(replica, &(struct raft_event){.type = RAFT_EVENT_TIME_OUT}, NULL, &update);
    after_step(replica);
    return update.status;
}

void replica_bootstrap(struct replica *replica, int64_t now_ms, const struct raft_configuration *bootstrap)
{
    handle_event(replica, now_ms, &(struct raft_event){.type = RAFT_EVENT_BOOTSTRAP, .bootstrap = bootstrap});
}

/* ---- create, destroy, stop ---- */

/* The cluster according to the first configuration in the log, which is not applied yet; 0: there is none. It
 * is committed if another one follows it (§4.1). */
static uint64_t find_group_in_log(const struct raft *raft, bool must_be_committed)
{
    struct fsm *scratch = fsm_create();
    uint64_t group = 0;
    for (raft_index index = 1; raft_first_index(raft) == 1 && index <= raft_last_index(raft) && !group;
         index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        bool has_first = fsm_log_hash(scratch).group;
        if (!has_first)
            replica_hash_entry(scratch, entry);
        if (entry->type == RAFT_ENTRY_CONFIGURATION && (has_first || !must_be_committed))
            group = fsm_log_hash(scratch).group;
    }
    fsm_destroy(scratch);
    return group;
}

struct replica *replica_create(const struct replica_config *config, const struct raft_recovered *recovered,
                               struct fsm *fsm, int64_t now_ms)
{
    struct replica *replica = hive_calloc(1, sizeof *replica);
    replica->config = *config;
    replica->io = config->io;
    replica->context = config->context;
    replica->fsm = fsm;
    replica->random_state = config->seed;
    replica->now_ms = now_ms;
    replica->dropped_before = 1;
    replica->free_bytes = -1;
    replica->snapshot.durable_ms = replica->snapshot.released_ms = now_ms;
    TAILQ_INIT(&replica->reads);
    TAILQ_INIT(&replica->deferred);
    if (recovered && recovered->snapshot) {
        replica->applied = replica->snapshot.durable_index = recovered->snapshot->index;
        replica->has_data = true;
        restart_log_hash(replica, recovered->snapshot);
    }
    replica->raft = raft_create(&config->raft, recovered, now_ms, config->seed);
    replica->raft_deadline_ms = raft_deadline_ms(replica->raft);
    if (!replica->applied)
        replica->recovered_group = find_group_in_log(replica->raft, true);
    return replica;
}

void replica_destroy(struct replica *replica)
{
    if (!replica)
        return;
    raft_destroy(replica->raft);
    fsm_destroy(replica->fsm);
    pending_finish(&replica->pending);
    hive_buffer_finish(&replica->snapshot.piece);
    free(replica->unsent);
    free(replica);
}

void replica_stop(struct replica *replica)
{
    compaction_stop(replica);
    transfer_stop(replica);
    clients_stop(replica);
    messages_stop(replica);
}

/* ---- for status pages and checks ---- */

const char *replica_problem(const struct replica *replica)
{
    if (!is_program_behind(replica))
        return replica->problem;
    return "too many entries wait for the state machine program: this queen takes no more until it works";
}

bool replica_is_halted(const struct replica *replica)
{
    return replica->is_halted;
}

uint64_t replica_changes(const struct replica *replica)
{
    return replica->changes;
}

bool replica_has_clients(const struct replica *replica)
{
    return pending_first_waiting(&replica->pending) || !TAILQ_EMPTY(&replica->reads) ||
           !TAILQ_EMPTY(&replica->deferred) || replica->transfer_done || replica->change_client.done;
}

const struct raft *replica_raft(const struct replica *replica)
{
    return replica->raft;
}

struct fsm *replica_machine(const struct replica *replica)
{
    return replica->fsm;
}

uint64_t replica_group(const struct replica *replica)
{
    uint64_t group = fsm_log_hash(replica->fsm).group;
    return group ? group : replica->recovered_group;
}

uint64_t replica_likely_group(const struct replica *replica)
{
    uint64_t group = replica_group(replica);
    return group ? group : find_group_in_log(replica->raft, false);
}

/* The cluster that results if the leader of `term` appends `members` after `kept` entries of this log. */
static uint64_t group_if_formed_in(const struct raft *raft, raft_index kept, raft_term term,
                                   struct raft_entry members)
{
    struct fsm *scratch = fsm_create();
    for (raft_index index = 1; index <= kept; index++)
        replica_hash_entry(scratch, raft_entry_at(raft, index));
    replica_hash_entry(scratch,
                       &(struct raft_entry){.index = kept + 1, .term = term, .type = RAFT_ENTRY_NOOP});
    members.index = kept + 2;
    members.term = term;
    replica_hash_entry(scratch, &members);
    uint64_t group = fsm_log_hash(scratch).group;
    fsm_destroy(scratch);
    return group;
}

bool replica_has_founders_of(const struct replica *replica, uint64_t group)
{
    /* With pre-votes, only elections that a majority has agreed to use up a term. */
    const raft_term elections = 256;
    const struct raft *raft = replica->raft;
    raft_index index = raft_configuration(raft)->index;
    if (replica_group(replica) || index == 0 || raft_first_index(raft) != 1 || find_group_in_log(raft, true))
        return false;
    const struct raft_entry *members = raft_entry_at(raft, index);
    raft_term first = members->term > elections ? members->term - elections : 1;
    for (raft_index kept = 0; kept < index; kept++)
        for (raft_term term = first; term <= members->term + elections; term++)
            if (group_if_formed_in(raft, kept, term, *members) == group)
                return true;
    return false;
}

bool replica_has_caught_up(const struct replica *replica)
{
    return replica->has_caught_up;
}

bool replica_has_data(const struct replica *replica)
{
    return replica->has_data;
}

raft_index replica_applied(const struct replica *replica)
{
    return replica->applied;
}

const struct digests *replica_digests(const struct replica *replica)
{
    return &replica->digests;
}
