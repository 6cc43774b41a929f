/* Loads the newest snapshot, and passes the log after it to the replica. */
#include "queen/recover.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "raft/raft.h"
#include "state/state_machine.h"

/* Maximum number of AppendEntries with entries that a follower has not answered yet. */
#define INFLIGHT_APPENDS 8

#define SLICE_BYTES ((size_t)1024 * 1024)

static int feed(struct store_snapshot_reader *reader, struct fsm_loader *loader, struct hive_error *error)
{
    void *slice = hive_malloc(SLICE_BYTES);
    ssize_t bytes;
    int code = 0;
    while (!code && (bytes = store_snapshot_read(reader, slice, SLICE_BYTES, error)) != 0)
        code = bytes < 0 ? (int)bytes : fsm_load_feed(loader, slice, (size_t)bytes, error);
    free(slice);
    return code;
}

int queen_load_machine(struct store *store, struct fsm **fsm, struct hive_error *error)
{
    struct store_snapshot_reader *reader;
    int code = store_snapshot_open(store, &reader, error);
    if (code)
        return code;
    struct fsm_loader *loader = fsm_load_begin(store_snapshot_meta(reader)->index);
    code = feed(reader, loader, error);
    store_snapshot_close(reader);
    if (!code)
        return fsm_load_end(loader, fsm, error);
    fsm_load_abort(loader);
    return code;
}

static int feed_slice(const void *slice, size_t bytes, void *loader, struct hive_error *error)
{
    return fsm_load_feed(loader, slice, bytes, error);
}

int queen_verify_backup(const char *path, struct raft_snapshot *snapshot, struct hive_error *error)
{
    int code = store_snapshot_verify(path, snapshot, error);
    if (code)
        return code;
    if (snapshot->term == 0 || snapshot->term >= RAFT_NUMBER_MAX - RAFT_TERM_STEP ||
        snapshot->index > RAFT_SNAPSHOT_INDEX_MAX)
        return hive_error_set(error, -EBADMSG, "%s is damaged: its term or index is out of range", path);
    struct fsm *fsm = NULL;
    struct fsm_loader *loader = fsm_load_begin(snapshot->index);
    code = store_snapshot_each_slice(path, feed_slice, loader, error);
    if (code)
        fsm_load_abort(loader);
    else
        code = fsm_load_end(loader, &fsm, error);
    fsm_destroy(fsm);
    return code ? hive_error_prefix(error, code, "cannot load %s", path) : 0;
}

/* Number of entries kept before a snapshot: no more than the number after which one is taken. */
static uint64_t trailing_entries(const struct queen_config *config)
{
    bool is_small = config->snapshot_entries > 0 && config->snapshot_entries < HIVE_TRAILING_ENTRIES;
    return is_small ? (uint64_t)config->snapshot_entries : HIVE_TRAILING_ENTRIES;
}

/* A file in the data directory with the index and term of raft_lost_entry, while there is one. */
#define LOST_ENTRY_FILE   "lost-entry"
#define LOST_ENTRY_FORMAT "%" PRIu64 " %" PRIu64 "\n"

static bool parse_lost_entry(const struct hive_buffer *text, struct raft_position *lost)
{
    char *end;
    if (!text->size)
        return false;
    lost->index = strtoull(text->data, &end, 10);
    lost->term = strtoull(end, NULL, 10);
    char *written = hive_format(LOST_ENTRY_FORMAT, lost->index, lost->term);
    bool is_valid = lost->index && strlen(written) == text->size && strcmp(written, text->data) == 0;
    free(written);
    return is_valid;
}

int queen_read_lost_entry(const char *directory, struct raft_position *lost, struct hive_error *error)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/" LOST_ENTRY_FILE, directory);
    *lost = (struct raft_position){0};
    int result = hive_file_read(path, 64, &text, error);
    if (result == -ENOENT)
        result = 0;
    else if (result == -EFBIG || (!result && !parse_lost_entry(&text, lost)))
        result =
            hive_error_set(error, -EBADMSG,
                           "%s is damaged, so it is unknown which entries this queen lacks: move %s away, "
                           "and start it again with --join or --queen-list. If it is the last queen, see "
                           "--force-new-cluster",
                           path, directory);
    hive_buffer_finish(&text);
    free(path);
    return result;
}

int queen_save_lost_entry(const char *directory, struct raft_position lost, struct hive_error *error)
{
    int result = 0;
    char *path = hive_format("%s/" LOST_ENTRY_FILE, directory);
    char *text = hive_format(LOST_ENTRY_FORMAT, lost.index, lost.term);
    if (!lost.index)
        unlink(path);
    else
        result = hive_file_write(path, text, strlen(text), 0600, error);
    free(text);
    free(path);
    return result;
}

static struct replica *create_replica(const struct queen_config *config, const struct replica_io *io,
                                      void *context, const struct store_recovery *recovery,
                                      struct raft_position lost, struct fsm *fsm)
{
    struct replica_config replica = {
        .raft =
            {
                .id = recovery->id,
                .format = FSM_FORMAT,
                .election_timeout_min_ms = config->election_timeout.min_ms,
                .election_timeout_max_ms = config->election_timeout.max_ms,
                .heartbeat_ms = config->heartbeat_ms,
                .batch_entries = HIVE_BATCH_ENTRIES,
                .batch_bytes = HIVE_BATCH_BYTES,
                .inflight_appends = INFLIGHT_APPENDS,
                .disk_stall_ms = QUEEN_DISK_STALL_MS,
                .pre_vote = true,
                .check_quorum = true,
                .read_lease = config->read_lease,
                .lease_max_ms = HIVE_READ_LEASE_MS,
                .clock_drift_percent = (unsigned)config->clock_drift_percent,
            },
        .io = io,
        .context = context,
        .request_timeout_ms = config->request_timeout_ms,
        .rpc_timeout_ms = QUEEN_RPC_TIMEOUT_MS,
        .snapshot_entries = (uint64_t)config->snapshot_entries,
        .snapshot_bytes = (uint64_t)config->snapshot_bytes,
        .snapshot_interval_ms = config->snapshot_interval_ms,
        .store_bytes = (uint64_t)config->max_store_bytes,
        .trailing_entries = trailing_entries(config),
        .seed = hive_random(),
    };
    struct raft_recovered recovered = {
        .lost = lost,
        .term = recovery->term,
        .voted_for = recovery->voted_for,
        .bootstrap = recovery->bootstrap,
        .snapshot = recovery->snapshot,
        .entries = recovery->entries,
        .entry_count = recovery->entry_count,
    };
    return replica_create(&replica, &recovered, fsm, hive_clock_monotonic_ms());
}

/* Terms and indexes rise in bounded steps (raft.h), so they cannot get near the end of their range. If one
 * has, the log was written by version 0.3.0 or older, which accepted any term from other processes. */
static int check_numbers(const struct queen_config *config, const struct store_recovery *recovery,
                         struct hive_error *error)
{
    raft_index last = recovery->entry_count ? recovery->entries[recovery->entry_count - 1].index : 0;
    if (recovery->term < RAFT_NUMBER_MAX - RAFT_TERM_STEP && last < RAFT_NUMBER_MAX - RAFT_TERM_STEP)
        return 0;
    return hive_error_set(
        error, -ERANGE,
        "the log in %s has reached %s %" PRIu64
        ", the end of the range, so its group can no longer elect a leader. The cause must be a forged "
        "message. Start one queen with --force-new-cluster: it keeps everything in its log",
        config->data_directory, last < RAFT_NUMBER_MAX - RAFT_TERM_STEP ? "term" : "index",
        last < RAFT_NUMBER_MAX - RAFT_TERM_STEP ? recovery->term : last);
}

int queen_recover(const struct queen_config *config, const struct replica_io *io, void *context,
                  struct recovered *recovered, struct hive_error *error)
{
    struct store_config store = {.directory = config->data_directory};
    struct store_recovery recovery = {0};
    struct raft_position lost = {0};
    struct fsm *fsm = NULL;
    *recovered = (struct recovered){0};
    int code = store_open(&store, &recovered->store, &recovery, error);
    if (code)
        return code;
    code = check_numbers(config, &recovery, error);
    if (!code)
        code = queen_read_lost_entry(config->data_directory, &lost, error);
    if (!code && recovery.snapshot)
        code = queen_load_machine(recovered->store, &fsm, error);
    else if (!code)
        fsm = fsm_create();
    if (!code) {
        hive_log_info("log recovered", LOG_N("id", recovery.id), LOG_N("entries", recovery.entry_count),
                      LOG_N("term", recovery.term),
                      LOG_N("snapshot", recovery.snapshot ? recovery.snapshot->index : 0),
                      LOG_N("torn_bytes", recovery.truncated_bytes));
        recovered->id = recovery.id;
        recovered->joined = recovery.joined;
        if (recovery.bootstrap)
            recovered->bootstrap = *recovery.bootstrap;
        recovered->replica = create_replica(config, io, context, &recovery, lost, fsm);
    }
    store_recovery_finish(&recovery);
    if (code)
        store_close(recovered->store);
    return code;
}
