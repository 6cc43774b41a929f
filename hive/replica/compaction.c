/* Log compaction (§5.1). Snapshots are written in pieces, as fast as the disk can take them, while further
 * commands are applied. Once the snapshot is durable, the core drops the log entries that it covers. */
#include "replica/compaction.h"

/* After a failure, the next attempt is delayed. The delay doubles each time. */
#define RETRY_DELAY_MIN_MS 1000
#define RETRY_DELAY_MAX_MS 64000

/* With little space on the disk, a snapshot is taken after this many bytes of commands. */
#define LOW_SPACE_BYTES (8L * 1024 * 1024)

/* The size of an entry in the log, without its command. */
#define ENTRY_BYTES 32

/* At the interval RELEASE_MS, a queen drops log entries that are no longer needed. It counts as quiet if the
 * log has grown by less than QUIET_BYTES meanwhile, and then keeps little more than QUIET_LOG_BYTES. */
#define RELEASE_MS      10000
#define QUIET_BYTES     (256L * 1024)
#define QUIET_LOG_BYTES (4L * 1024 * 1024)

#define PART_BYTES (HIVE_CATCH_UP_BYTES / REPLICA_PARTS)

/* ---- when a snapshot is due ---- */

/* Returns true if the disk has room for `bytes` besides its reserve, or its free space is unknown. */
static bool has_room(const struct compaction_facts *facts, uint64_t bytes)
{
    return facts->free_bytes < 0 || (uint64_t)facts->free_bytes >= bytes + HIVE_DISK_RESERVE_BYTES;
}

/* Returns the limit on the log that is reached, or COMPACTION_NOT_DUE. `is_low` means that disk space is
 * short. */
static enum compaction_reason reached_limit(const struct replica_config *config,
                                            const struct compaction_facts *facts, bool is_low)
{
    if (config->snapshot_entries > 0 && facts->entries >= config->snapshot_entries)
        return COMPACTION_MANY_ENTRIES;
    if (config->snapshot_bytes > 0 && facts->log_bytes >= config->snapshot_bytes)
        return COMPACTION_MANY_BYTES;
    if (config->snapshot_bytes > 0 && is_low && facts->log_bytes >= LOW_SPACE_BYTES)
        return COMPACTION_LOW_SPACE;
    bool is_old = config->snapshot_interval_ms > 0 && facts->age_ms >= config->snapshot_interval_ms;
    return is_old && facts->entries > 0 ? COMPACTION_OLD : COMPACTION_NOT_DUE;
}

enum compaction_reason compaction_reason(const struct replica_config *config,
                                         const struct compaction_facts *facts)
{
    if (facts->has_failed) /* a failure is reported until a snapshot succeeds */
        return COMPACTION_RETRY;
    /* Deletions are small entries, but they make the next snapshot smaller. */
    bool has_deleted_much = facts->deleted_bytes >= LOW_SPACE_BYTES;
    if (facts->is_disk_full && (facts->log_bytes >= LOW_SPACE_BYTES || has_deleted_much))
        return COMPACTION_FULL_DISK;

    /* The log must get shorter while there is still room for a snapshot. */
    bool is_low = !has_room(facts, facts->snapshot_bytes + facts->log_bytes);
    /* A snapshot that can wait must not take the room that writes need. */
    bool fits = has_room(facts, facts->kv_bytes);
    bool is_halved = fits && has_deleted_much && facts->deleted_bytes >= facts->kv_bytes;
    if (is_low && is_halved)
        return COMPACTION_LOW_SPACE;

    /* A few small changes must not rewrite a large state. */
    uint64_t least_bytes = facts->snapshot_bytes / 4;
    if (least_bytes > HIVE_LOG_BYTES / 4)
        least_bytes = HIVE_LOG_BYTES / 4;
    bool has_much_log = facts->log_bytes >= QUIET_LOG_BYTES && facts->log_bytes >= least_bytes / 4;
    if (facts->is_quiet && fits && (is_halved || has_much_log) && config->snapshot_bytes > 0)
        return COMPACTION_QUIET;
    if (facts->log_bytes < least_bytes && !is_halved)
        return COMPACTION_NOT_DUE;
    return reached_limit(config, facts, is_low);
}

/* ---- taking it ---- */

void compaction_count(struct replica *replica, const struct raft_entry *entry)
{
    replica->snapshot.entries++;
    replica->snapshot.bytes += entry->bytes + ENTRY_BYTES;
    replica->snapshot.parts[replica->snapshot.bytes / PART_BYTES % REPLICA_PARTS] = entry->index;
}

static void retry_later(struct replica *replica)
{
    int64_t delay_ms = replica->snapshot.retry_delay_ms * 2;
    if (delay_ms == 0)
        delay_ms = RETRY_DELAY_MIN_MS;
    if (delay_ms > RETRY_DELAY_MAX_MS)
        delay_ms = RETRY_DELAY_MAX_MS;
    replica->snapshot.retry_delay_ms = delay_ms;
    replica->snapshot.retry_ms = replica->now_ms + delay_ms;
}

/* Begins a snapshot at the applied index. If its file cannot be begun, schedules another attempt. */
static void begin(struct replica *replica)
{
    struct raft_snapshot *current = &replica->snapshot.current;
    if (!raft_snapshot_at(replica->raft, replica->applied, current))
        return;
    if (!replica->io->snapshot_begin(replica->context, current)) {
        retry_later(replica);
        return;
    }
    fsm_dump_begin(replica->fsm);
    replica->snapshot.state = REPLICA_DUMPING;
    replica->snapshot.current_entries = replica->snapshot.entries;
    replica->snapshot.current_bytes = replica->snapshot.bytes;
    replica->snapshot.current_size = 0;
    replica->snapshot.most_kv_bytes = fsm_store_bytes(replica->fsm);
    replica->snapshot.free_bytes = replica->free_bytes;
    replica->snapshot.dispensable =
        replica->snapshot.parts[(replica->snapshot.bytes / PART_BYTES + 1) % REPLICA_PARTS];
}

static bool can_begin(const struct replica *replica)
{
    return !replica->is_halted && replica->snapshot.state == REPLICA_NO_SNAPSHOT &&
           replica->applied > replica->snapshot.durable_index;
}

bool compaction_is_log_full(const struct replica *replica)
{
    bool is_shortened = replica->config.snapshot_entries > 0 || replica->config.snapshot_bytes > 0;
    return is_shortened && replica->snapshot.bytes - replica->snapshot.durable_bytes > HIVE_LOG_BYTES;
}

void compaction_start_if_due(struct replica *replica, bool is_quiet)
{
    uint64_t kv_bytes = fsm_store_bytes(replica->fsm);
    if (kv_bytes > replica->snapshot.most_kv_bytes)
        replica->snapshot.most_kv_bytes = kv_bytes;
    if (!can_begin(replica) || replica->now_ms < replica->snapshot.retry_ms)
        return;
    const struct compaction_facts facts = {
        .entries = replica->snapshot.entries - replica->snapshot.durable_entries,
        .log_bytes = replica->snapshot.bytes - replica->snapshot.durable_bytes,
        .deleted_bytes = replica->snapshot.most_kv_bytes - kv_bytes,
        .age_ms = replica->now_ms - replica->snapshot.durable_ms,
        .snapshot_bytes = replica->snapshot.last_size,
        .kv_bytes = kv_bytes,
        .free_bytes = replica->free_bytes,
        .is_disk_full = replica->is_disk_full,
        .has_failed = replica->snapshot.retry_ms > 0,
        .is_quiet = is_quiet,
    };
    if (compaction_reason(&replica->config, &facts) != COMPACTION_NOT_DUE)
        begin(replica);
}

void replica_snapshot(struct replica *replica, int64_t now_ms)
{
    replica->now_ms = now_ms;
    if (can_begin(replica))
        begin(replica);
}

void replica_snapshot_lost(struct replica *replica, int64_t now_ms)
{
    replica->snapshot.durable_index = 0; /* so that can_begin allows one with the same index */
    replica_snapshot(replica, now_ms);
}

bool replica_snapshot_more(struct replica *replica, int64_t now_ms, size_t bytes)
{
    if (replica->snapshot.state != REPLICA_DUMPING)
        return false;
    replica->now_ms = now_ms;
    struct hive_buffer *piece = &replica->snapshot.piece;
    hive_buffer_clear(piece);
    bool has_more = fsm_dump_next(replica->fsm, piece, bytes);
    replica->snapshot.current_size += piece->size;
    if (piece->size > 0)
        replica->io->snapshot_piece(replica->context, piece->data, piece->size);
    if (!has_more) {
        hive_buffer_finish(piece);
        replica->snapshot.state = REPLICA_WRITING;
        replica->io->snapshot_end(replica->context, true);
    }
    return has_more;
}

/* Returns the index of the last entry that all followers have. Followers that have not replied for `grace_ms`
 * longer than an election timeout are left out. If this queen does not lead, returns its own last index. */
static raft_index lowest_match(const struct replica *replica, int64_t grace_ms)
{
    struct raft_peer_status peers[HIVE_QUEENS];
    bool is_leader = raft_role(replica->raft) == RAFT_LEADER;
    size_t count = is_leader ? raft_peers(replica->raft, peers, HIVE_QUEENS) : 0;
    int64_t since_ms = replica->now_ms - replica->config.raft.election_timeout_max_ms - grace_ms;
    raft_index lowest = raft_last_index(replica->raft);
    for (size_t i = 0; i < count; i++)
        if ((grace_ms > 0 || !peers[i].is_silent) && peers[i].last_ack_ms > since_ms &&
            peers[i].match < lowest)
            lowest = peers[i].match;
    return lowest;
}

/* Returns the first log entry to keep behind a snapshot at `index`, for followers that are a little behind.
 * More entries stay for a follower that is catching up or is receiving an older snapshot. Otherwise it would
 * need the next snapshot as soon as it has this one, and with many writes it would never catch up. */
static raft_index first_to_keep(const struct replica *replica, raft_index index, uint64_t trailing_bytes,
                                int64_t grace_ms)
{
    const struct raft_entry *entry;
    raft_index first = index + 1, missing = lowest_match(replica, grace_ms) + 1;
    for (uint64_t bytes = 0; index + 1 - first < replica->config.trailing_entries; first--) {
        entry = raft_entry_at(replica->raft, first - 1);
        if (!entry || (bytes += entry->bytes + ENTRY_BYTES) > trailing_bytes)
            break;
    }
    if (missing <= replica->snapshot.dispensable)
        missing = replica->snapshot.dispensable + 1;
    return missing < first && !replica->is_disk_full ? missing : first;
}

void replica_snapshot_durable(struct replica *replica, int64_t now_ms)
{
    if (replica->snapshot.state != REPLICA_WRITING)
        return; /* the replica has halted, and its log stays as it is */
    replica->now_ms = now_ms;
    replica->snapshot.state = REPLICA_NO_SNAPSHOT;
    replica->snapshot.retry_delay_ms = replica->snapshot.retry_ms = 0;
    const struct raft_snapshot *snapshot = &replica->snapshot.current;
    if (snapshot->index <= replica->snapshot.durable_index)
        return; /* a newer one was installed in the meantime */
    replica->snapshot.durable_index = snapshot->index;
    replica->snapshot.durable_entries = replica->snapshot.current_entries;
    replica->snapshot.durable_bytes = replica->snapshot.current_bytes;
    replica->snapshot.last_size = replica->snapshot.current_size;
    replica->snapshot.durable_ms = now_ms;
    struct raft_event event = {.type = RAFT_EVENT_SNAPSHOT};
    event.compact.snapshot = snapshot;
    event.compact.keep_from = first_to_keep(replica, snapshot->index, HIVE_TRAILING_BYTES, 0);
    replica_step(replica, &event, NULL, &(struct raft_update){0});
    compaction_start_if_due(replica, false);
}

void compaction_release_log(struct replica *replica)
{
    if (replica->now_ms - replica->snapshot.released_ms < RELEASE_MS ||
        replica->snapshot.state != REPLICA_NO_SNAPSHOT)
        return;
    bool is_quiet = replica->snapshot.bytes - replica->snapshot.released_bytes < QUIET_BYTES;
    replica->snapshot.released_ms = replica->now_ms;
    replica->snapshot.released_bytes = replica->snapshot.bytes;
    struct raft_event event = {.type = RAFT_EVENT_COMPACT};
    event.compact.keep_from = first_to_keep(replica, replica->snapshot.durable_index,
                                            is_quiet ? QUIET_LOG_BYTES : HIVE_TRAILING_BYTES, RELEASE_MS);
    if (event.compact.keep_from > raft_first_index(replica->raft))
        replica_step(replica, &event, NULL, &(struct raft_update){0});
    compaction_start_if_due(replica, is_quiet);
}

void replica_snapshot_failed(struct replica *replica, int64_t now_ms)
{
    if (replica->snapshot.state == REPLICA_NO_SNAPSHOT)
        return;
    replica->now_ms = now_ms;
    if (replica->snapshot.state == REPLICA_DUMPING)
        fsm_dump_abort(replica->fsm);
    replica->snapshot.state = REPLICA_NO_SNAPSHOT;
    retry_later(replica);
}

void compaction_abort(struct replica *replica)
{
    if (replica->snapshot.state != REPLICA_DUMPING)
        return;
    fsm_dump_abort(replica->fsm);
    hive_buffer_finish(&replica->snapshot.piece);
    replica->snapshot.state = REPLICA_NO_SNAPSHOT;
    replica->io->snapshot_end(replica->context, false);
}

void compaction_installed(struct replica *replica, raft_index index)
{
    replica->snapshot.durable_index = index;
    replica->snapshot.durable_entries = replica->snapshot.entries;
    replica->snapshot.durable_bytes = replica->snapshot.bytes;
}

void compaction_stop(struct replica *replica)
{
    compaction_abort(replica);
    replica->snapshot.state = REPLICA_NO_SNAPSHOT;
}

raft_index replica_snapshot_index(const struct replica *replica)
{
    return replica->snapshot.durable_index;
}

void replica_set_disk(struct replica *replica, int64_t now_ms, int64_t free_bytes, bool is_full)
{
    bool has_become_full = is_full && !replica->is_disk_full;
    bool has_room_again = !is_full && replica->is_disk_full;
    replica->is_disk_full = is_full;
    replica->free_bytes = free_bytes;
    /* When the disk becomes full, a snapshot lets the log before it be removed. When there is room again, a
     * snapshot replaces one that has failed. But the failed one may have filled the disk itself, and made
     * room again when it was removed; then its delay applies. */
    bool has_more_room = has_room_again && free_bytes > replica->snapshot.free_bytes + LOW_SPACE_BYTES;
    if (replica->snapshot.retry_ms > 0 ? has_more_room : has_become_full)
        replica_snapshot(replica, now_ms);
}
