/* Public functions only queue their requests. Once per turn of the loop, run_turn passes them to the replica,
 * and carries out what the replica requests. */
#include "queen/queen.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/array.h"
#include "hive/clock.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "io/disk_thread.h"
#include "io/peers.h"
#include "queen/bootstrap.h"
#include "queen/recover.h"
#include "queen/trace.h"
#include "queen/watch.h"
#include "raft/configuration.h"

/* Size of the piece of a snapshot that is written in one turn of the loop. It takes
 * far less than a millisecond. */
#define DUMP_PIECE_BYTES ((size_t)128 * 1024)

/* Maximum size of the commands proposed in one turn: each byte is copied about ten times. */
#define PROPOSED_BYTES ((size_t)2 * 1024 * 1024)

/* The most turns for which requests wait for others; see is_collecting. */
#define COLLECTING_TURNS 4

/* Keys of ended leases that are deleted at a time, and the pause after a failure. */
#define EXPIRED_AT_ONCE 64
#define EXPIRE_RETRY_MS 200

/* Time for answering reads in one turn. The others wait for the next turn, because an answer may be a long
 * list, and heartbeats must not be delayed. */
#define READS_NS ((uint64_t)10 * 1000 * 1000)

/* Pauses between offers of the leadership. Each offer delays requests, and perhaps no queen accepts it. */
#define OFFER_MIN_MS 1000
#define OFFER_MAX_MS 60000

#define CLOCK_MAX_MS  (INT64_C(1) << 48) /* in about 7,000 years */
#define CLOCK_NEAR_MS 50                 /* smaller differences are caused by the network */
#define CLOCK_SURE_MS 1000               /* messages that were only late are all read within this time */

/* A difference between two clocks that does not come from the time between reading them. */
#define ASLEEP_MS 10

/* A write that was not proposed yet. */
struct proposal {
    /* Of its command, in `commands`. */
    size_t offset, bytes;
    queen_done *done;
    void *context;
};

/* A queue of writes. Those before `next` are done. */
struct proposals {
    struct hive_buffer commands;
    struct proposal *items;
    size_t next, count, capacity;
};

/* Other requests of clients. Callbacks of the replica may add requests, so these
 * wait for the next turn, too. */
struct order {
    enum { ORDER_READ, ORDER_CHANGE, ORDER_TRANSFER } type;
    struct raft_change *change; /* owned */
    raft_id to;
    queen_done *done;
    void *context;
};

/* A linearizable read. */
struct read {
    STAILQ_ENTRY(read) link;
    struct read *next; /* of those that share a read of the replica */
    struct queen *queen;
    bool is_last; /* of queen_read_last */
    queen_done *done;
    void *context;
};

/* A snapshot that must cover the entries up to `needed`. */
struct backup {
    TAILQ_ENTRY(backup) link;
    raft_index needed;
    snapshot_open_done *done;
    void *context;
};

/* Another queen's request that the replica is handling. */
struct rpc {
    queen_rpc_done *done;
    void *context;
    /* Of the request. */
    raft_term term;
};

/* The same for the last piece of a snapshot. */
struct installation {
    snapshot_piece_done *done;
    void *context;
    uint64_t file_bytes;
};

struct queen {
    struct queen_config config; /* without the lists */
    raft_id id;
    struct raft_configuration founders;
    struct raft_position saved_loss; /* see save_lost_entry */
    int64_t loss_retry_ms;           /* monotonic; 0: it has never failed */
    bool is_stopping;
    /* See queen_slow_down; 1: normal. */
    int64_t slowness;
    /* See queen_clock_offset_ms. */
    int64_t clock_offset_ms;
    /* The term of the leader whose clock that is, and since when its clock seems behind (monotonic), or 0. */
    raft_term clock_term;
    int64_t clock_behind_ms;
    /* For how long this machine has been suspended since it was booted. */
    int64_t asleep_ms;

    struct store *store;
    struct replica *replica;
    struct log_writer *log_writer;
    struct snapshots *snapshots;
    struct peers *peers;
    /* See queen_observe. */
    const struct queen_observer *observer;
    void *observer_context;
    struct watch_hub *watch_hub;
    struct bootstrap *bootstrap;

    /* The turn of the loop. */
    uv_prepare_t prepare;
    uv_idle_t again;
    uv_timer_t timer;
    int64_t timer_ms;
    unsigned open_handles;

    /* For the next turn. */
    /* `earlier` has what was left over from the last turn, and comes first. */
    struct proposals proposals, earlier;
    struct order *orders;
    size_t order_count, order_capacity;
    /* See is_collecting: what there was in the last turn, and for how many turns it has waited. */
    size_t collected, collecting_turns;
    TAILQ_HEAD(, backup) backups;
    /* Reads whose leadership check has succeeded. They may be answered at any time. */
    STAILQ_HEAD(reads, read) confirmed_reads[2]; /* the second: of queen_read_last */
    /* Time spent on answers to reads in this turn. */
    uint64_t reads_ns;

    /* The replica has more pieces of its snapshot; its snapshot is not durable yet. */
    bool is_dumping, is_snapshot_under_way;

    /* Proposals to delete what has ended with its lease that are not answered yet; and the earliest time for
     * new ones. */
    size_t expiring;
    int64_t expire_at_ms;

    /* The number of the member that gets the next offer; see queen_offer_leadership. */
    size_t offered;

    struct trace *trace;
    /* When the first of the writes arrived that were not proposed yet; 0: there are none. */
    int64_t received_us;
    uint64_t last_write;
    /* Monotonic: the time since which the disk has completed no sync, although writes are
     * pending; -1: none are pending. */
    int64_t unsynced_since_ms;
    bool is_disk_full;
    /* Monotonic: when the leadership may be offered again, and the pause before that. */
    int64_t offer_at_ms, offer_pause_ms;

    struct status_tracker status;
    /* The replica had applied entries by the last turn. */
    bool has_data;
    /* replica_changes at that time. */
    uint64_t seen_changes;
};

static void run_again(struct queen *queen);

/* ---- requests of clients ---- */

static void refuse(queen_done *done, void *context)
{
    struct queen_answer answer = {.outcome = QUEEN_STOPPING};
    done(&answer, context);
}

void queen_propose(struct queen *queen, const struct fsm_command *command, queen_done *done, void *context)
{
    if (queen->is_stopping) {
        refuse(done, context);
        return;
    }
    struct fsm_command stamped = *command;
    stamped.time_ms = hive_clock_monotonic_ms() + queen->clock_offset_ms;
    struct proposals *proposals = &queen->proposals;
    ARRAY_RESERVE(proposals->items, proposals->count, proposals->capacity);
    struct proposal *proposal = &proposals->items[proposals->count++];
    *proposal = (struct proposal){.offset = proposals->commands.size, .done = done, .context = context};
    if (queen->received_us == 0)
        queen->received_us = hive_clock_monotonic_us();
    fsm_command_encode(&stamped, &proposals->commands);
    proposal->bytes = proposals->commands.size - proposal->offset;
    run_again(queen);
}

static void add_order(struct queen *queen, const struct order *order)
{
    ARRAY_RESERVE(queen->orders, queen->order_count, queen->order_capacity);
    queen->orders[queen->order_count++] = *order;
    run_again(queen);
}

static struct read *take_confirmed_read(struct queen *queen)
{
    struct reads *reads = &queen->confirmed_reads[STAILQ_EMPTY(&queen->confirmed_reads[0])];
    struct read *read = STAILQ_FIRST(reads);
    if (read)
        STAILQ_REMOVE_HEAD(reads, link);
    return read;
}

static void finish_read(const struct queen_answer *answer, void *context)
{
    struct read *read = context;
    struct queen *queen = read->queen;
    uint64_t start_ns = uv_hrtime();
    read->done(answer, read->context);
    queen->reads_ns += uv_hrtime() - start_ns;
    free(read);
}

static void on_read(const struct queen_answer *answer, void *context)
{
    struct read *read = context;
    struct queen *queen = read->queen;
    if (answer->outcome != QUEEN_DONE ||
        (queen->reads_ns < READS_NS && STAILQ_EMPTY(&queen->confirmed_reads[0]) &&
         STAILQ_EMPTY(&queen->confirmed_reads[read->is_last]))) {
        finish_read(answer, read);
        return;
    }
    STAILQ_INSERT_TAIL(&queen->confirmed_reads[read->is_last], read, link);
    run_again(queen);
}

static void on_reads(const struct queen_answer *answer, void *first)
{
    for (struct read *read = first, *next; read; read = next) {
        next = read->next;
        on_read(answer, read);
    }
}

static void answer_confirmed_reads(struct queen *queen, int64_t now_ms)
{
    struct read *read;
    while (queen->reads_ns < READS_NS && (read = take_confirmed_read(queen)))
        replica_read(queen->replica, now_ms, true, finish_read, read);
    if (!STAILQ_EMPTY(&queen->confirmed_reads[0]) || !STAILQ_EMPTY(&queen->confirmed_reads[1]))
        run_again(queen);
}

/* For reads, which must not rely on what was true before the machine was suspended. */
static int64_t read_clock(struct queen *queen)
{
    int64_t now_ms = hive_clock_monotonic_ms(), asleep_ms = hive_clock_boot_ms() - now_ms;
    if (asleep_ms - queen->asleep_ms >= ASLEEP_MS)
        replica_slept(queen->replica);
    queen->asleep_ms = asleep_ms;
    return now_ms;
}

static void order_read(struct queen *queen, bool is_last, queen_done *done, void *context)
{
    if (queen->is_stopping) {
        refuse(done, context);
        return;
    }
    struct read *read = hive_malloc(sizeof *read);
    *read = (struct read){.queen = queen, .is_last = is_last, .done = done, .context = context};
    add_order(queen, &(struct order){.type = ORDER_READ, .done = on_reads, .context = read});
}

void queen_read(struct queen *queen, bool stale, queen_done *done, void *context)
{
    if (stale && !queen->is_stopping)
        replica_read(queen->replica, read_clock(queen), true, done, context);
    else
        order_read(queen, false, done, context);
}

void queen_read_last(struct queen *queen, queen_done *done, void *context)
{
    order_read(queen, true, done, context);
}

void queen_read_after(struct queen *queen, uint64_t index, queen_done *done, void *context)
{
    if (queen->is_stopping)
        refuse(done, context);
    else
        replica_read_after(queen->replica, read_clock(queen), index, done, context);
}

void queen_change(struct queen *queen, const struct raft_change *change, queen_done *done, void *context)
{
    if (queen->is_stopping) {
        refuse(done, context);
        return;
    }
    struct order order = {
        .type = ORDER_CHANGE, .change = hive_malloc(sizeof *change), .done = done, .context = context};
    *order.change = *change;
    add_order(queen, &order);
}

void queen_transfer(struct queen *queen, raft_id to, queen_done *done, void *context)
{
    if (queen->is_stopping)
        refuse(done, context);
    else
        add_order(queen, &(struct order){.type = ORDER_TRANSFER, .to = to, .done = done, .context = context});
}

void queen_snapshot(struct queen *queen, snapshot_open_done *done, void *context)
{
    if (queen->is_stopping) {
        done(QUEEN_STOPPING, NULL, "this queen is stopping", context);
        return;
    }
    struct backup *backup = hive_malloc(sizeof *backup);
    *backup = (struct backup){
        .needed = replica_applied(queen->replica),
        .done = done,
        .context = context,
    };
    TAILQ_INSERT_TAIL(&queen->backups, backup, link);
    run_again(queen);
}

/* ---- requests of other queens ---- */

/* Invalid times are ignored. Otherwise all queens would adopt them permanently. So is the clock of a former
 * leader that has missed its successor's election: if the successor adopted it, leases could end too
 * early. The same leader's clock is only followed backwards if it stays behind: after a pause, this queen
 * reads old messages first. */
static void follow_clock(struct queen *queen, const struct raft_message *request)
{
    int64_t leader_ms = request->append_entries.time_ms;
    if (request->term < raft_current_term(replica_raft(queen->replica)) || leader_ms <= 0 ||
        leader_ms >= CLOCK_MAX_MS)
        return;
    int64_t now_ms = hive_clock_monotonic_ms(), ahead_ms = leader_ms - now_ms - queen->clock_offset_ms;
    if (ahead_ms < -CLOCK_NEAR_MS && request->term == queen->clock_term) {
        if (!queen->clock_behind_ms)
            queen->clock_behind_ms = now_ms;
        if (now_ms - queen->clock_behind_ms < CLOCK_SURE_MS)
            return;
    }
    queen->clock_term = request->term;
    queen->clock_behind_ms = 0;
    if (llabs(ahead_ms) > CLOCK_NEAR_MS)
        queen->clock_offset_ms += ahead_ms;
}

static struct rpc *new_rpc(queen_rpc_done *done, void *context, raft_term term)
{
    struct rpc *rpc = hive_malloc(sizeof *rpc);
    *rpc = (struct rpc){.done = done, .context = context, .term = term};
    return rpc;
}

void queen_rpc(struct queen *queen, const struct raft_message *request, queen_rpc_done *done, void *context)
{
    if (queen->is_stopping) {
        done(QUEEN_STOPPING, NULL, context);
        return;
    }
    if (request->type == RAFT_TIMEOUT_NOW && (queen->is_disk_full || *snapshots_problem(queen->snapshots))) {
        done(QUEEN_DISCARDED, NULL, context); /* see queen_offer_leadership */
        return;
    }
    if (request->type == RAFT_APPEND_ENTRIES)
        follow_clock(queen, request);
    replica_message(queen->replica, hive_clock_monotonic_ms(), request,
                    new_rpc(done, context, request->term));
}

static void on_installed(enum queen_outcome outcome, const struct raft_message *reply, void *context)
{
    struct installation *installation = context;
    struct snapshot_piece_reply answer = {.next_offset = installation->file_bytes};
    if (outcome == QUEEN_DONE) {
        answer.term = reply->term;
        answer.match_index = reply->install_snapshot_reply.match_index;
    }
    installation->done(outcome, &answer, installation->context);
    free(installation);
}

/* Passes a leader's snapshot to the replica. `fsm` is NULL if all its entries are applied here already. */
static void install(struct queen *queen, const struct snapshot_piece *last,
                    const struct raft_snapshot *snapshot, struct fsm *fsm, snapshot_piece_done *done,
                    void *context)
{
    const struct raft *raft = replica_raft(queen->replica);
    struct raft_message message = {
        .type = RAFT_INSTALL_SNAPSHOT, .from = last->from, .to = last->to, .term = last->term};
    message.install_snapshot.snapshot = snapshot;
    struct installation *installation = hive_malloc(sizeof *installation);
    *installation = (struct installation){.done = done, .context = context, .file_bytes = last->file_bytes};
    if (fsm && (snapshot->index <= raft_commit_index(raft) || last->term < raft_current_term(raft))) {
        /* Newer entries were applied, or the term has ended, while the snapshot was loaded. */
        snapshots_free_machine(queen->snapshots, fsm);
        fsm = NULL;
    }
    replica_install(queen->replica, hive_clock_monotonic_ms(), &message, fsm,
                    new_rpc(on_installed, installation, last->term));
}

void queen_install_snapshot(struct queen *queen, const struct snapshot_piece *piece,
                            snapshot_piece_done *done, void *context)
{
    const struct raft *raft = replica_raft(queen->replica);
    /* The Raft core checks the same when the file is complete. */
    bool is_in_range = piece->last_included_index > 0 &&
                       piece->last_included_index <= RAFT_SNAPSHOT_INDEX_MAX &&
                       piece->term <= raft_current_term(raft) + RAFT_TERM_STEP;
    if (queen->is_stopping) {
        done(QUEEN_STOPPING, NULL, context);
    } else if (piece->to != queen->id || !is_in_range) {
        done(QUEEN_DISCARDED, NULL, context);
    } else if (piece->last_included_index <= replica_applied(queen->replica)) {
        /* All entries of the snapshot are applied here, but the leader does not know this yet. Nothing is
         * installed, so the members do not matter, but a snapshot without any is invalid. */
        struct raft_snapshot *snapshot = hive_calloc(1, sizeof *snapshot);
        snapshot->configuration = *raft_configuration(raft);
        snapshot->configuration.index = 0;
        snapshot->index = piece->last_included_index;
        snapshot->term = piece->last_included_term;
        install(queen, piece, snapshot, NULL, done, context);
        free(snapshot);
    } else {
        snapshots_take_piece(queen->snapshots, piece, done, context);
    }
}

void queen_accept_stream(struct queen *queen, struct hive_request *request)
{
    if (queen->is_stopping)
        hive_request_reply_problem(request, 503, "stopping", "this queen is stopping: use another one");
    else
        peers_accept(queen->peers, request);
}

/* ---- callbacks of the peers, the disk and the snapshots ---- */

static void on_request(void *context, const struct raft_message *request, peers_reply_done *done,
                       void *done_context)
{
    queen_rpc(context, request, done, done_context);
}

static void on_piece(void *context, const struct snapshot_piece *piece, snapshot_piece_done *done,
                     void *done_context)
{
    queen_install_snapshot(context, piece, done, done_context);
}

static void on_reply(void *context, const struct raft_message *reply)
{
    struct queen *queen = context;
    trace_reply(queen->trace, replica_raft(queen->replica), reply);
    if (!queen->is_stopping)
        replica_message(queen->replica, hive_clock_monotonic_ms(), reply, NULL);
}

static void on_unreachable(void *context, raft_id peer)
{
    struct queen *queen = context;
    if (!queen->is_stopping)
        replica_unreachable(queen->replica, hive_clock_monotonic_ms(), peer);
}

static void on_leader_ended(void *context, raft_id leader)
{
    struct queen *queen = context;
    if (!queen->is_stopping && queen->slowness == 1) /* in slow motion, the timeout is to be seen */
        replica_leader_gone(queen->replica, hive_clock_monotonic_ms(), leader);
}

static uint64_t get_group(void *context, bool must_be_certain)
{
    const struct queen *queen = context;
    return must_be_certain ? replica_group(queen->replica) : replica_likely_group(queen->replica);
}

static bool has_founders_of(void *context, uint64_t group)
{
    const struct queen *queen = context;
    return replica_has_founders_of(queen->replica, group);
}

static const struct peers_owner peers_owner = {
    .request = on_request,
    .piece = on_piece,
    .reply = on_reply,
    .unreachable = on_unreachable,
    .leader_ended = on_leader_ended,
    .group = get_group,
    .has_founders_of = has_founders_of,
};

static void on_durable(void *context, uint64_t write)
{
    struct queen *queen = context;
    int64_t now_ms = hive_clock_monotonic_ms();
    int64_t now_us = hive_clock_monotonic_us();
    queen->unsynced_since_ms = write < queen->last_write ? now_ms : -1;
    if (queen->is_stopping)
        return;
    replica_durable(queen->replica, now_ms, write);
    trace_synced(queen->trace, replica_raft(queen->replica), now_us);
}

static void answer_backups(struct queen *queen, raft_index up_to, enum queen_outcome outcome,
                           const char *failure)
{
    struct backup *backup, *next;
    for (backup = TAILQ_FIRST(&queen->backups); backup; backup = next) {
        next = TAILQ_NEXT(backup, link);
        if (backup->needed > up_to)
            continue;
        TAILQ_REMOVE(&queen->backups, backup, link);
        if (failure)
            backup->done(outcome, NULL, failure, backup->context);
        else if (up_to == 0)
            backup->done(QUEEN_UNKNOWN, NULL, "nothing was written yet", backup->context);
        else
            snapshots_open_newest(queen->snapshots, backup->done, backup->context);
        free(backup);
    }
}

void queen_ignore_answer(const struct queen_answer *answer, void *context)
{
    (void)answer, (void)context;
}

/* A queen that cannot write snapshots, or has a full disk, refuses (queen_rpc). */
void queen_offer_leadership(struct queen *queen)
{
    const struct raft *raft = replica_raft(queen->replica);
    const struct raft_configuration *members = raft_configuration(raft);
    int64_t now_ms = hive_clock_monotonic_ms(), late_ms = now_ms - queen->offer_at_ms;
    if (raft_role(raft) != RAFT_LEADER || late_ms < 0)
        return;
    queen->offer_pause_ms = late_ms < queen->offer_pause_ms ? 2 * queen->offer_pause_ms : OFFER_MIN_MS;
    if (queen->offer_pause_ms > OFFER_MAX_MS)
        queen->offer_pause_ms = OFFER_MAX_MS;
    queen->offer_at_ms = now_ms + queen->offer_pause_ms;
    for (size_t i = 0; i < members->count; i++) {
        const struct raft_member *member = &members->members[queen->offered++ % members->count];
        if (member->kind == RAFT_MEMBER_VOTER && member->id != queen->id) {
            hive_log_warning("offering the leadership to another queen", LOG_S("to", member->address));
            queen_transfer(queen, member->id, queen_ignore_answer, NULL);
            return;
        }
    }
}

static void on_snapshot_written(void *context, int code)
{
    struct queen *queen = context;
    int64_t now_ms = hive_clock_monotonic_ms();
    queen->is_snapshot_under_way = queen->is_dumping = false;
    if (queen->is_stopping)
        return;
    if (code) {
        replica_snapshot_failed(queen->replica, now_ms);
        queen_offer_leadership(queen); /* this one can neither shorten its log nor make backups */
        answer_backups(queen, UINT64_MAX, QUEEN_UNKNOWN,
                       code == -ENOSPC || code == -EDQUOT
                           ? "the queen's disk is full; free some space, or stop the queen and use --data-dir"
                           : "the snapshot could not be written; see the log of the queen");
        return;
    }
    replica_snapshot_durable(queen->replica, now_ms);
    hive_log_info("snapshot taken", LOG_N("index", replica_snapshot_index(queen->replica)));
}

static void on_snapshot_lost(void *context)
{
    struct queen *queen = context;
    if (!queen->is_stopping)
        replica_snapshot_lost(queen->replica, hive_clock_monotonic_ms());
}

static void on_snapshot_received(void *context, const struct snapshot_piece *last,
                                 const struct raft_snapshot *snapshot, struct fsm *fsm,
                                 snapshot_piece_done *done, void *done_context)
{
    struct queen *queen = context;
    if (!queen->is_stopping) {
        install(queen, last, snapshot, fsm, done, done_context);
        return;
    }
    fsm_destroy(fsm);
    done(QUEEN_STOPPING, NULL, done_context);
}

static const struct snapshots_owner snapshots_owner = {
    .written = on_snapshot_written,
    .lost = on_snapshot_lost,
    .received = on_snapshot_received,
};

/* ---- callbacks of the replica ---- */

static void persist(void *context, const struct raft_update *update)
{
    struct queen *queen = context;
    struct hive_buffer *records = log_writer_records(queen->log_writer);
    if (update->install && !update->install_keeps_log) /* if it matches the log, the file is enough */
        store_encode_install(records, update->install->index, update->install->term);
    if (update->truncate_from > 0)
        store_encode_truncate(records, update->truncate_from);
    for (size_t i = 0; i < update->entry_count; i++)
        store_encode_entry(records, &update->entries[i]);
    if (update->hard_state_changed)
        store_encode_hard_state(records, update->term, update->voted_for);
    trace_write(queen->trace, replica_raft(queen->replica), update);
    log_writer_add(queen->log_writer, update->write);
    queen->last_write = update->write;
    if (queen->unsynced_since_ms < 0)
        queen->unsynced_since_ms = hive_clock_monotonic_ms();
}

static void send_message(void *context, const struct raft_message *message)
{
    struct queen *queen = context;
    struct raft_message stamped = *message;
    if (stamped.type == RAFT_APPEND_ENTRIES)
        stamped.append_entries.time_ms = hive_clock_monotonic_ms() + queen->clock_offset_ms;
    trace_request(queen->trace, message);
    peers_send(queen->peers, &stamped);
}

static void reply(void *context, enum queen_outcome outcome, const struct raft_message *message, void *rpc)
{
    struct rpc call = *(struct rpc *)rpc;
    free(rpc);
    if (outcome == QUEEN_DONE)
        trace_answer(((struct queen *)context)->trace, message, call.term);
    call.done(outcome, message, call.context);
}

static void publish_change(struct queen *queen, uint64_t index, const struct fsm_command *command,
                           bool is_created)
{
    struct fsm_command change = *command;
    enum fsm_verb verb = fsm_changed_key(&change);
    if (verb != FSM_VERB_PUT && verb != FSM_VERB_DELETE)
        return;
    struct watch_event event = {
        .type = verb == FSM_VERB_PUT ? WATCH_PUT : WATCH_DELETE,
        .index = index,
        .key = change.key,
        .created = is_created,
    };
    if (verb == FSM_VERB_PUT)
        event.value = change.value;
    watch_hub_publish(queen->watch_hub, &event);
}

struct publication {
    struct queen *queen;
    uint64_t index;
};

static void publish_step(const struct fsm_txn_step *step, void *context)
{
    const struct publication *publication = context;
    if (step->index || step->command.type != FSM_KV_DELETE) /* else there was nothing to delete */
        publish_change(publication->queen, publication->index, &step->command, step->index == 0);
}

static void publish_deletions(struct queen *queen, uint64_t index, struct fsm_bytes keys)
{
    struct watch_event event = {.type = WATCH_DELETE, .index = index};
    while (fsm_keys_next(&keys, &event.key))
        watch_hub_publish(queen->watch_hub, &event);
}

static void observe_command(struct queen *queen, const struct fsm_command *command,
                            const struct fsm_result *result)
{
    if (queen->observer)
        queen->observer->applied(queen->observer_context, queen_state(queen), command, result);
}

static void observe_replacement(struct queen *queen)
{
    if (queen->observer)
        queen->observer->replaced(queen->observer_context, queen_state(queen));
}

static void applied(void *context, const struct raft_entry *entry, const struct fsm_command *command,
                    const struct fsm_result *result)
{
    struct queen *queen = context;
    if (result->replayed)
        return; /* the result of an earlier command: this one has changed nothing */
    if (fsm_is_for_scheduler(result->type))
        observe_command(queen, command, result);
    else if (result->status == FSM_OK && result->type == FSM_TXN)
        fsm_txn_each(command, result, publish_step, &(struct publication){queen, entry->index});
    else if (result->type == FSM_KV_DELETE_PREFIX)
        publish_deletions(queen, entry->index, result->deleted_keys);
    else if (result->status == FSM_OK)
        publish_change(queen, entry->index, command, result->created);
}

static void installed(void *context, const struct raft_snapshot *snapshot, struct fsm *old)
{
    struct queen *queen = context;
    hive_log_info("snapshot installed", LOG_N("index", snapshot->index), LOG_N("term", snapshot->term));
    watch_hub_reset(queen->watch_hub, snapshot->index);
    snapshots_free_machine(queen->snapshots, old);
    observe_replacement(queen);
}

static void transition(void *context, const struct raft_transition *change)
{
    struct queen *queen = context;
    status_add_transition(&queen->status, change);
    if (queen->observer)
        queen->observer->role_changed(queen->observer_context);
    trace_role(queen->trace, replica_raft(queen->replica), change);
}

static void configuration(void *context, const struct raft_configuration *members)
{
    struct queen *queen = context;
    hive_log_info("members changed", LOG_N("index", members->index), LOG_N("members", members->count));
    peers_set_members(queen->peers, members);
    trace_members(queen->trace, members);
}

static bool snapshot_begin(void *context, const struct raft_snapshot *snapshot)
{
    struct queen *queen = context;
    snapshots_begin(queen->snapshots, snapshot);
    queen->is_dumping = queen->is_snapshot_under_way = true;
    return true;
}

static void snapshot_piece(void *context, const void *data, size_t bytes)
{
    struct queen *queen = context;
    snapshots_append(queen->snapshots, data, bytes);
}

static void snapshot_end(void *context, bool is_complete)
{
    struct queen *queen = context;
    queen->is_dumping = false;
    queen->is_snapshot_under_way = is_complete;
    if (is_complete)
        snapshots_end(queen->snapshots);
    else
        snapshots_give_up(queen->snapshots);
}

static void drop_before(void *context, raft_index first)
{
    struct queen *queen = context;
    snapshots_drop_log_before(queen->snapshots, first);
}

static const struct replica_io replica_io = {
    .persist = persist,
    .send = send_message,
    .reply = reply,
    .applied = applied,
    .installed = installed,
    .transition = transition,
    .configuration = configuration,
    .snapshot_begin = snapshot_begin,
    .snapshot_piece = snapshot_piece,
    .snapshot_end = snapshot_end,
    .drop_before = drop_before,
};

/* ---- the turn of the loop ---- */

static void do_nothing(uv_idle_t *again)
{
    (void)again; /* an active idle handle prevents the loop from blocking */
}

static void run_again(struct queen *queen)
{
    uv_idle_start(&queen->again, do_nothing);
}

static void on_timer(uv_timer_t *timer)
{
    struct queen *queen = timer->data;
    queen->timer_ms = INT64_MAX; /* the timer has woken the loop; a turn follows */
}

/* ---- leases ---- */

static void on_expired(const struct queen_answer *answer, void *context)
{
    struct queen *queen = context;
    queen->expiring--;
    if (answer->outcome != QUEEN_DONE)
        queen->expire_at_ms = hive_clock_monotonic_ms() + EXPIRE_RETRY_MS;
}

static bool propose_expiry(uint64_t lease, const struct fsm_bytes *key, void *context)
{
    struct queen *queen = context;
    struct fsm_command command = {.type = key ? FSM_KV_EXPIRE : FSM_LEASE_REVOKE, .lease = lease};
    if (key)
        command.key = *key;
    queen->expiring++;
    queen_propose(queen, &command, on_expired, queen);
    return queen->expiring < EXPIRED_AT_ONCE;
}

/* When the next command about leases is due, by this queen's clock; INT64_MAX: never, or another queen
 * leads. */
static int64_t lease_deadline_ms(const struct queen *queen, int64_t now_ms)
{
    const struct raft *raft = replica_raft(queen->replica);
    if (raft_role(raft) != RAFT_LEADER || queen->expiring > 0)
        return INT64_MAX;
    int64_t left_ms = fsm_lease_due_ms(replica_machine(queen->replica), now_ms + queen->clock_offset_ms,
                                       raft_current_term(raft));
    if (left_ms == INT64_MAX)
        return INT64_MAX;
    return now_ms + left_ms > queen->expire_at_ms ? now_ms + left_ms : queen->expire_at_ms;
}

static void expire_leases(struct queen *queen, int64_t now_ms)
{
    fsm_lease_each_ended(replica_machine(queen->replica), now_ms + queen->clock_offset_ms,
                         raft_current_term(replica_raft(queen->replica)), propose_expiry, queen);
    if (queen->expiring == 0)
        propose_expiry(0, NULL, queen); /* there is no such lease: this only moves their clock */
}

static void set_timer(struct queen *queen, int64_t now_ms, int64_t lease_ms)
{
    int64_t deadline_ms = replica_deadline_ms(queen->replica);
    if (lease_ms < deadline_ms)
        deadline_ms = lease_ms;
    if (deadline_ms == queen->timer_ms)
        return;
    queen->timer_ms = deadline_ms;
    uv_timer_start(&queen->timer, on_timer, deadline_ms > now_ms ? (uint64_t)(deadline_ms - now_ms) : 0, 0);
}

static void follow_orders(struct queen *queen, int64_t now_ms)
{
    struct order *orders = queen->orders;
    size_t count = queen->order_count;
    /* Callbacks may add others. */
    queen->orders = NULL;
    queen->order_count = queen->order_capacity = 0;
    for (size_t i = 0; i < count; i++) {
        struct order *order = &orders[i];
        /* If reads were passed on one by one, all but the first would have to wait for a second round. */
        for (; order->type == ORDER_READ && i + 1 < count && orders[i + 1].type == ORDER_READ; i++)
            ((struct read *)orders[i].context)->next = orders[i + 1].context;
        if (order->type == ORDER_READ)
            replica_read(queen->replica, now_ms, false, order->done, order->context);
        else if (order->type == ORDER_CHANGE)
            replica_change(queen->replica, now_ms, order->change, order->done, order->context);
        else
            replica_transfer(queen->replica, now_ms, order->to, order->done, order->context);
        free(order->change);
    }
    free(orders);
}

static bool has_proposals(const struct queen *queen)
{
    return queen->earlier.next < queen->earlier.count || queen->proposals.count > 0;
}

static void clear_proposals(struct proposals *proposals)
{
    proposals->next = proposals->count = 0;
    hive_buffer_clear(&proposals->commands);
    if (proposals->commands.capacity > PROPOSED_BYTES)
        hive_buffer_finish(&proposals->commands);
}

/* Proposes all writes of a turn as one batch: one write to the log, and one AppendEntries per peer. */
static void propose(struct queen *queen, int64_t now_ms)
{
    struct proposals *from = &queen->earlier;
    if (from->next == from->count) {
        struct proposals newer = queen->proposals;
        queen->proposals = *from;
        *from = newer;
    }
    size_t count = 0, bytes = 0, left = from->count - from->next;
    const struct proposal *first = &from->items[from->next];
    struct replica_proposal *proposals = hive_calloc(left, sizeof *proposals);
    for (; count < left && bytes < PROPOSED_BYTES; bytes += first[count++].bytes)
        proposals[count] = (struct replica_proposal){
            .command = from->commands.data + first[count].offset,
            .bytes = first[count].bytes,
            .done = first[count].done,
            .context = first[count].context,
        };
    from->next += count;
    raft_index before = raft_last_index(replica_raft(queen->replica));
    int64_t received_us = queen->received_us;
    queen->received_us = 0;
    replica_propose(queen->replica, now_ms, proposals, count); /* callbacks may add to queen->proposals */
    trace_add(queen->trace, received_us, TRACE_RECEIVED, before + 1,
              raft_last_index(replica_raft(queen->replica)), 0);
    free(proposals);
    if (from->next == from->count)
        clear_proposals(from);
    if (has_proposals(queen))
        run_again(queen);
}

/* If a snapshot was started before a backup was requested, it may lack entries. Then another one follows. */
static void take_backups(struct queen *queen, int64_t now_ms)
{
    answer_backups(queen, replica_snapshot_index(queen->replica), QUEEN_DONE, NULL);
    if (TAILQ_EMPTY(&queen->backups) || queen->is_snapshot_under_way)
        return;
    replica_snapshot(queen->replica, now_ms);
    if (!queen->is_snapshot_under_way)
        answer_backups(queen, UINT64_MAX, QUEEN_UNKNOWN,
                       "this queen is no member of a group, or has stopped: see /healthz");
}

/* If the disk is nearly full, another queen should lead, as long as one has room. */
static void check_space(struct queen *queen, int64_t now_ms)
{
    struct disk_state disk = log_writer_disk(queen->log_writer);
    bool is_full = disk.is_nearly_full, was_full = queen->is_disk_full;
    queen->is_disk_full = is_full;
    if (is_full)
        queen_offer_leadership(queen);
    replica_set_disk(queen->replica, now_ms, disk.free_bytes, is_full);
    if (is_full == was_full)
        return;
    if (is_full)
        hive_log_error(
            "the disk is nearly full: free some space. Until then, this queen refuses new data if it leads");
    else
        hive_log_info("there is room on the disk again");
}

#define LOSS_RETRY_MS 1000

/* Otherwise, a restart would let this queen vote as if its log were complete. */
static void save_lost_entry(struct queen *queen)
{
    struct raft_position lost = raft_lost_entry(replica_raft(queen->replica));
    if (lost.index == queen->saved_loss.index && lost.term == queen->saved_loss.term)
        return;
    struct hive_error error;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (now_ms < queen->loss_retry_ms)
        return;
    if (queen_save_lost_entry(queen->config.data_directory, lost, &error) == 0) {
        queen->saved_loss = lost;
        return;
    }
    if (!queen->loss_retry_ms)
        hive_log_error("do not restart this queen while its log lacks entries",
                       LOG_S("reason", error.message));
    queen->loss_retry_ms = now_ms + LOSS_RETRY_MS;
}

static void follow_replica(struct queen *queen)
{
    save_lost_entry(queen);
    queen->seen_changes = replica_changes(queen->replica);
    trace_progress(queen->trace, replica_raft(queen->replica), replica_applied(queen->replica));
    watch_hub_advance(queen->watch_hub, replica_applied(queen->replica));
    peers_set_leader(queen->peers, raft_leader(replica_raft(queen->replica)));
    status_follow_replica(&queen->status);
}

/* Clients that were answered together send their next requests together. So a batch of them begins only after
 * a turn that has brought no more: fewer, larger batches need fewer syncs and messages. */
static bool is_collecting(struct queen *queen)
{
    size_t count = queen->proposals.count + queen->order_count;
    bool has_more = count > queen->collected && queen->collecting_turns < COLLECTING_TURNS;
    queen->collected = has_more ? count : 0;
    queen->collecting_turns = has_more ? queen->collecting_turns + 1 : 0;
    if (has_more)
        run_again(queen);
    return has_more;
}

static void run_turn(uv_prepare_t *prepare)
{
    struct queen *queen = prepare->data;
    struct replica *replica = queen->replica;
    int64_t now_ms = read_clock(queen);
    if (queen->is_stopping)
        return;
    uv_idle_stop(&queen->again);
    queen->reads_ns = 0;
    check_space(queen, now_ms);
    if (!is_collecting(queen)) {
        if (queen->order_count > 0)
            follow_orders(queen, now_ms);
        if (has_proposals(queen))
            propose(queen, now_ms);
    }
    replica_tick(replica, now_ms);
    if (!TAILQ_EMPTY(&queen->backups))
        take_backups(queen, now_ms);
    if (queen->is_dumping && snapshots_have_room(queen->snapshots)) {
        replica_snapshot_more(replica, now_ms, DUMP_PIECE_BYTES);
        run_again(queen);
    }
    if (!queen->has_data && replica_has_data(replica)) {
        queen->has_data = true;
        observe_replacement(queen);
    }
    if (queen->seen_changes != replica_changes(replica))
        follow_replica(queen);
    status_check_followers(&queen->status, now_ms, queen->slowness);
    int64_t lease_ms = lease_deadline_ms(queen, now_ms);
    if (lease_ms <= now_ms) {
        expire_leases(queen, now_ms);
        lease_ms = INT64_MAX; /* their commands come first */
    }
    log_writer_flush(queen->log_writer);
    peers_flush(queen->peers);
    answer_confirmed_reads(queen, now_ms);
    set_timer(queen, now_ms, lease_ms);
}

/* ---- start and stop ---- */

static void open_handles(struct queen *queen)
{
    uv_loop_t *loop = queen->config.loop;
    uv_prepare_init(loop, &queen->prepare);
    uv_idle_init(loop, &queen->again);
    uv_timer_init(loop, &queen->timer);
    queen->prepare.data = queen->again.data = queen->timer.data = queen;
    queen->open_handles = 3;
    uv_prepare_start(&queen->prepare, run_turn);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct queen *queen = handle->data;
    queen->open_handles--;
}

static void close_handles(struct queen *queen)
{
    uv_close((uv_handle_t *)&queen->prepare, on_handle_closed);
    uv_close((uv_handle_t *)&queen->again, on_handle_closed);
    uv_close((uv_handle_t *)&queen->timer, on_handle_closed);
    while (queen->open_handles > 0)
        uv_run(queen->config.loop, UV_RUN_ONCE);
}

static struct peers *open_peers(struct queen *queen)
{
    int64_t election_ms = queen->config.election_timeout.max_ms;
    struct peers_config peers = {
        .loop = queen->config.loop,
        .id = queen->id,
        .address = queen->config.address,
        .token = queen->config.token,
        .faults = queen->config.faults,
        .snapshots = queen->snapshots,
        .owner = &peers_owner,
        .context = queen,
        .timeout_ms = 4 * election_ms > 1000 ? 4 * election_ms : 1000,
        /* A lease relies on elections that wait for their timeout. */
        .detects_leader_end = !queen->config.read_lease,
    };
    return peers_open(&peers);
}

static struct bootstrap *start_bootstrap(struct queen *queen, const struct queen_config *config,
                                         raft_index joined)
{
    struct bootstrap_config bootstrap = {
        .queen = queen,
        .loop = config->loop,
        .id = queen->id,
        .address = queen->config.address,
        .queens = config->queens,
        .join = config->join,
        .standby = config->standby,
        .must_join = config->must_join,
        .joined = joined,
        .election_timeout_ms = config->election_timeout.max_ms,
        .token = config->token,
        .faults = config->faults,
    };
    return bootstrap_start(&bootstrap);
}

int queen_start(const struct queen_config *config, struct queen **started, struct hive_error *error)
{
    struct recovered recovered;
    struct queen *queen = hive_calloc(1, sizeof *queen);
    queen->config = *config;
    queen->config.queens = queen->config.join = NULL; /* owned by the caller, and not needed any more */
    int code = queen_recover(&queen->config, &replica_io, queen, &recovered, error);
    if (code) {
        free(queen);
        return code;
    }
    const struct raft *raft = replica_raft(recovered.replica);
    queen->id = recovered.id;
    queen->saved_loss = raft_lost_entry(raft);
    queen->founders = recovered.bootstrap;
    queen->store = recovered.store;
    queen->replica = recovered.replica;
    queen->clock_offset_ms = hive_clock_offset_ms();
    queen->unsynced_since_ms = -1;
    queen->timer_ms = INT64_MAX;
    queen->slowness = 1;
    queen->trace = trace_create(queen->id);
    TAILQ_INIT(&queen->backups);
    STAILQ_INIT(&queen->confirmed_reads[0]);
    STAILQ_INIT(&queen->confirmed_reads[1]);
    open_handles(queen);
    queen->watch_hub = watch_hub_create(replica_applied(queen->replica));
    queen->log_writer = log_writer_open(config->loop, queen->store, on_durable, queen);
    queen->snapshots = snapshots_open(config->loop, queen->store, &snapshots_owner, queen);
    queen->peers = open_peers(queen);
    peers_set_members(queen->peers, raft_configuration(raft));
    trace_members(queen->trace, raft_configuration(raft));
    trace_add_event(queen->trace,
                    &(struct trace_event){.kind = HIVE_EVENT_STARTED, .term = raft_current_term(raft)});
    status_init(&queen->status, queen->replica);
    queen->bootstrap = start_bootstrap(queen, config, recovered.joined);
    *started = queen;
    return 0;
}

/* Before a leader stops, it transfers its leadership, so that no election timeout is needed, and waits until
 * pending writes are answered. The time for this is limited. */
struct hand_over {
    bool is_over, has_successor;
};

static void on_handed_over(const struct queen_answer *answer, void *context)
{
    struct hand_over *hand_over = context;
    hand_over->is_over = true;
    hand_over->has_successor = answer->outcome == QUEEN_DONE;
}

static void hand_over(struct queen *queen)
{
    const struct raft *raft = replica_raft(queen->replica);
    struct hand_over hand_over = {0};
    int64_t election_ms = queen->config.election_timeout.max_ms;
    if (raft_role(raft) != RAFT_LEADER || raft_configuration_voters(raft_configuration(raft)) < 2)
        return;
    queen_transfer(queen, 0, on_handed_over, &hand_over);
    /* The replica always answers: after the transfer and a message of the new leader, or after a timeout. */
    while (!hand_over.is_over)
        uv_run(queen->config.loop, UV_RUN_ONCE);
    if (!hand_over.has_successor)
        return;
    /* Pending entries are committed with the new leader's first entry. */
    int64_t end_ms = hive_clock_monotonic_ms() + election_ms;
    while (replica_has_clients(queen->replica) && hive_clock_monotonic_ms() < end_ms)
        uv_run(queen->config.loop, UV_RUN_ONCE);
    hive_log_info("leadership handed over");
}

static void refuse_proposals(struct proposals *proposals)
{
    for (size_t i = proposals->next; i < proposals->count; i++)
        refuse(proposals->items[i].done, proposals->items[i].context);
    clear_proposals(proposals);
}

/* Answers requests that arrived after the last turn, or waited for the next one. */
static void refuse_rest(struct queen *queen)
{
    struct read *read;
    while ((read = take_confirmed_read(queen)))
        refuse(finish_read, read);
    refuse_proposals(&queen->earlier);
    refuse_proposals(&queen->proposals);
    for (size_t i = 0; i < queen->order_count; i++) {
        refuse(queen->orders[i].done, queen->orders[i].context);
        free(queen->orders[i].change);
    }
    queen->order_count = 0;
    answer_backups(queen, UINT64_MAX, QUEEN_STOPPING, "this queen is stopping");
}

void queen_stop(struct queen *queen)
{
    bootstrap_stop(queen->bootstrap);
    if (queen->slowness > 1)
        queen_slow_down(queen, 1, false);
    hand_over(queen);
    queen->is_stopping = true;
    refuse_rest(queen);
    replica_stop(queen->replica);
    snapshots_close(queen->snapshots);
    queen->snapshots = NULL; /* the status is still asked for while the others are closed */
    peers_close(queen->peers);
    log_writer_close(queen->log_writer);
    queen->log_writer = NULL;
    close_handles(queen);
    store_close(queen->store);
}

void queen_destroy(struct queen *queen)
{
    if (!queen)
        return;
    bootstrap_destroy(queen->bootstrap);
    replica_destroy(queen->replica);
    watch_hub_destroy(queen->watch_hub);
    free(queen->trace);
    hive_buffer_finish(&queen->earlier.commands);
    hive_buffer_finish(&queen->proposals.commands);
    free(queen->earlier.items);
    free(queen->proposals.items);
    free(queen->orders);
    free(queen);
}

void queen_on_failure(struct queen *queen, log_writer_failed *failed, void *context)
{
    log_writer_on_failure(queen->log_writer, failed, context);
}

/* ---- the group ---- */

bool queen_allow_forming(struct queen *queen)
{
    return bootstrap_allow_forming(queen->bootstrap);
}

int queen_found(struct queen *queen, const struct raft_configuration *bootstrap, struct hive_error *error)
{
    int code = store_set_bootstrap(queen->store, bootstrap, error);
    if (code)
        return code;
    queen->founders = *bootstrap;
    replica_bootstrap(queen->replica, hive_clock_monotonic_ms(), bootstrap);
    return 0;
}

int queen_joined(struct queen *queen, raft_index index, struct hive_error *error)
{
    return store_set_joined(queen->store, index, error);
}

void queen_removed(struct queen *queen)
{
    replica_removed(queen->replica, hive_clock_monotonic_ms());
}

void queen_members(struct queen *queen, struct raft_configuration *members,
                   struct raft_configuration *bootstrap)
{
    if (members)
        *members = *raft_configuration(replica_raft(queen->replica));
    if (bootstrap)
        *bootstrap = queen->founders;
}

bool queen_slow_down(struct queen *queen, int64_t factor, bool is_tied)
{
    const struct queen_config *config = &queen->config;
    const struct raft_timing timing = {
        .election_timeout_min_ms = config->election_timeout.min_ms * factor,
        .election_timeout_max_ms = config->election_timeout.max_ms * factor,
        .heartbeat_ms = config->heartbeat_ms * factor,
        .is_next_equal = is_tied,
    };
    if (config->read_lease)
        return factor == 1;
    if (queen->is_stopping || (factor == queen->slowness && !is_tied))
        return true;
    queen->slowness = factor;
    hive_log_info("timeouts changed", LOG_N("factor", factor));
    replica_set_timing(queen->replica, hive_clock_monotonic_ms(), &timing);
    return true;
}

enum raft_status queen_time_out(struct queen *queen, raft_term *term)
{
    if (queen->is_stopping)
        return RAFT_STOPPED;
    enum raft_status status = replica_time_out(queen->replica, hive_clock_monotonic_ms());
    *term = raft_current_term(replica_raft(queen->replica));
    run_again(queen);
    return status;
}

/* ---- status ---- */

void queen_status(struct queen *queen, struct queen_status *status)
{
    int64_t unsynced_ms = hive_clock_monotonic_ms() - queen->unsynced_since_ms;
    struct status_input input = {
        .id = queen->id,
        .election_timeout_ms = queen->config.election_timeout.max_ms * queen->slowness,
        .is_disk_stalled = queen->unsynced_since_ms >= 0 && unsynced_ms >= QUEEN_DISK_STALL_MS,
        .bootstrap_reason = bootstrap_reason(queen->bootstrap),
        .snapshots_problem = queen->snapshots ? snapshots_problem(queen->snapshots) : "",
    };
    status_fill(&queen->status, &input, status);
    if (!queen->is_stopping)
        status_add_warnings(&queen->status, log_writer_disk(queen->log_writer),
                            peers_with_other_token(queen->peers), status);
}

const struct sync_times *queen_sync_times(const struct queen *queen)
{
    static const struct sync_times none;
    return queen->log_writer ? log_writer_times(queen->log_writer)
                             : &none; /* it is closed while a queen stops */
}

void queen_observe(struct queen *queen, const struct queen_observer *observer, void *context)
{
    queen->observer = observer;
    queen->observer_context = context;
}

uint64_t queen_leader_changes(const struct queen *queen)
{
    return queen->trace->leader_changes;
}

bool queen_has_leader(const struct queen *queen)
{
    return raft_leader(replica_raft(queen->replica)) != 0 && !replica_is_halted(queen->replica);
}

bool queen_is_behind(const struct queen *queen)
{
    return replica_is_behind(queen->replica);
}

bool queen_is_leader(const struct queen *queen, raft_term *term)
{
    const struct raft *raft = replica_raft(queen->replica);
    *term = raft_current_term(raft);
    return raft_role(raft) == RAFT_LEADER && !replica_is_halted(queen->replica);
}

bool queen_was_removed(const struct queen *queen)
{
    return raft_membership_status(replica_raft(queen->replica)) == RAFT_STATUS_REMOVED;
}

int64_t queen_clock_offset_ms(struct queen *queen)
{
    return queen->clock_offset_ms;
}

int64_t queen_timer_ms(const struct queen *queen)
{
    int64_t left_ms = raft_deadline_ms(replica_raft(queen->replica)) - hive_clock_monotonic_ms();
    return left_ms > 0 ? left_ms : 0;
}

const struct raft_entry *queen_dropped_entry(const struct queen *queen, size_t number)
{
    return raft_dropped_entry(replica_raft(queen->replica), number);
}

const struct raft_entry *queen_entry(const struct queen *queen, raft_index index)
{
    return raft_entry_at(replica_raft(queen->replica), index);
}

const struct trace *queen_trace(const struct queen *queen)
{
    return queen->trace;
}

struct fsm *queen_state(const struct queen *queen)
{
    return replica_machine(queen->replica);
}

raft_id queen_id(const struct queen *queen)
{
    return queen->id;
}

struct peers *queen_peers(struct queen *queen)
{
    return queen->peers;
}

struct watch_hub *queen_watch_hub(struct queen *queen)
{
    return queen->watch_hub;
}
