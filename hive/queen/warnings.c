/* The warnings of a queen: problems with its disk and its peers that do not stop it. */
#include "hive/address.h"
#include "hive/tls.h"
#include "queen/status.h"
#include "state/keys.h"

#define SLOW_WRITE_MS      250 /* an election timeout is of the same size */
#define SPARE_BYTES        (INT64_C(256) * 1024 * 1024)
#define BEHIND_MS          5000
#define CHECK_FOLLOWERS_MS 250

/* Returns the address of a member that is not on loopback, if the queen with this id has a loopback address.
 * Otherwise returns NULL. */
static const char *find_remote_member(const struct raft_configuration *members, raft_id id)
{
    const struct raft_member *own = raft_configuration_find(members, id);
    if (!own || !hive_address_text_is_loopback(own->address))
        return NULL;
    for (size_t i = 0; i < members->count; i++)
        if (!hive_address_text_is_loopback(members->members[i].address))
            return members->members[i].address;
    return NULL;
}

void status_check_followers(struct status_tracker *tracker, int64_t now_ms, int64_t slowness)
{
    if (now_ms < tracker->check_followers_ms)
        return;
    const struct raft *raft = replica_raft(tracker->replica);
    struct lag_sample sample = {
        .now_ms = now_ms, .limit_ms = BEHIND_MS * slowness, .commit = raft_commit_index(raft)};
    if (raft_role(raft) == RAFT_LEADER)
        sample.peer_count = raft_peers(raft, sample.peers, HIVE_QUEENS);
    lag_update(&tracker->lag, &sample);
    tracker->check_followers_ms = now_ms + CHECK_FOLLOWERS_MS;
}

static void warn_of_followers(const struct lag *lag, struct queen_status *status)
{
    const char *address = NULL;
    size_t count = 0;
    for (size_t i = 0; status->role == RAFT_LEADER && i < status->peer_count; i++) {
        if (lag_is_behind(lag, status->peers[i].id) && count++ == 0)
            address = status->peers[i].address;
    }
    if (count > 1)
        status_warn(status, "slow-follower", "%zu queens do not keep up, such as %s", count, address);
    else if (count)
        status_warn(status, "slow-follower", "%s does not keep up", address);
}

void status_add_warnings(struct status_tracker *tracker, struct disk_state disk, const char *with_other_token,
                         struct queen_status *status)
{
    /* A snapshot needs as much room as the state, while the last one is still there. */
    int64_t needed_bytes = SPARE_BYTES + 2 * (int64_t)fsm_store_bytes(replica_machine(tracker->replica));
    size_t entries_bytes = fsm_entries_bytes(replica_machine(tracker->replica));
    struct hive_error expiry;
    if (disk.write_ms >= SLOW_WRITE_MS)
        status_warn(status, "slow-disk", "a write to the log takes %lld ms", (long long)disk.write_ms);
    if (disk.free_bytes >= 0 && disk.free_bytes < needed_bytes)
        status_warn(status, "low-space", "%lld MB are free on the disk, and %lld MB are needed",
                    (long long)(disk.free_bytes >> 20), (long long)(needed_bytes >> 20));
    uint64_t store_bytes = fsm_store_bytes(replica_machine(tracker->replica)),
             most_bytes = tracker->replica->config.store_bytes;
    if (most_bytes && store_bytes > most_bytes - most_bytes / 5)
        status_warn(status, "quota", "the store is nearly full; delete keys, or raise --max-store-bytes");
    if (entries_bytes > HIVE_ENTRIES_BYTES)
        status_warn(status, "state-machine",
                    "%zu MB of entries wait for the state machine program, or until it saves its state",
                    entries_bytes >> 20);
    warn_of_followers(&tracker->lag, status);
    if (with_other_token)
        status_warn(status, "wrong-token", "%s has another token than this queen", with_other_token);
    const char *remote = find_remote_member(raft_configuration(replica_raft(tracker->replica)), status->id);
    if (remote)
        status_warn(status, "loopback", "this queen has a loopback address, so %s may not reach it", remote);
    if (hive_tls_expires_soon(&expiry))
        status_warn(status, "certificate", "%s", expiry.message);
}
