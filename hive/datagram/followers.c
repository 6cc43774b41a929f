/* Chooses the followers for each write, and repeats messages that were not answered. */
#include "datagram/followers.h"

#include "datagram/message.h"

/* A reply is overdue after PATIENCE_MS and three times the average. This time is doubled with each try, up to
 * PATIENCE_TRIES. */
#define PATIENCE_MS    3
#define PATIENCE_TRIES 8
/* A slower reply counts as this, so that a paused server does not spoil the average. */
#define SLOW_REPLY_MS 300
/* A vote request is sent this many times at most. After that, the next election is near. */
#define VOTE_TRIES 5
/* The same for a heartbeat. */
#define HEARTBEAT_TRIES 3
/* After this many requests without a reply, a server gets only heartbeats until it replies. */
#define SILENT_TRIES 6

/* Maximum size of the entries in one datagram, as JSON. A single entry may be larger. */
#define BATCH_BYTES ((size_t)DATAGRAM_BYTES / 2)
/* Size of an entry without its data, as JSON. */
#define ENTRY_BYTES 64

void followers_init(struct followers *followers, const struct raft_configuration *members, raft_id self)
{
    *followers = (struct followers){0};
    for (size_t i = 0; i < members->count; i++)
        if (members->members[i].id != self)
            followers->items[followers->count++] =
                (struct follower){.request = {.to = members->members[i].id}};
}

static struct follower *find(struct followers *followers, raft_id id)
{
    for (size_t i = 0; i < followers->count; i++)
        if (followers->items[i].request.to == id)
            return &followers->items[i];
    return NULL;
}

void followers_request(struct followers *followers, const struct raft_message *request)
{
    struct follower *follower = find(followers, request->to);
    if (!follower)
        return;
    follower->request = *request;
    if (request->type == RAFT_APPEND_ENTRIES) {
        follower->request.append_entries.entries = NULL;
        follower->request.append_entries.entry_count = 0;
    }
    /* Entries wait until a majority needs this follower, or for the next heartbeat. */
    follower->is_due |= request->type != RAFT_APPEND_ENTRIES || request->append_entries.entry_count == 0;
}

static void add_to_average(int64_t *average, int64_t value)
{
    *average += (value * FOLLOWERS_UNIT - *average) / 32;
}

void followers_reply(struct followers *followers, const struct raft_message *reply, int64_t now_ms)
{
    struct follower *follower = find(followers, reply->from);
    if (!follower)
        return;
    /* A reply to a needless repetition must not release the next request: each would cause another. */
    if (reply->type == RAFT_APPEND_ENTRIES_REPLY && reply->append_entries_reply.success &&
        (follower->tries == 0 || reply->append_entries_reply.match_index < follower->awaited)) {
        add_to_average(&followers->reply_time, follower->slow_reply_ms);
        return;
    }
    int64_t waited_ms = now_ms - follower->first_sent_ms;
    follower->slow_reply_ms = waited_ms < SLOW_REPLY_MS ? waited_ms : SLOW_REPLY_MS;
    if (follower->tries == 1) {
        add_to_average(&followers->reply_time, now_ms - follower->sent_ms);
        add_to_average(&followers->loss, 0);
    }
    follower->tries = 0;
    /* After a refusal, the core tries an earlier entry, which need not wait. */
    if (reply->type == RAFT_APPEND_ENTRIES_REPLY &&
        (follower->lacks_more || !reply->append_entries_reply.success))
        follower->is_due = true;
    follower->lacks_more = false;
}

/* When a reply to the last request is overdue. */
static int64_t overdue_ms(const struct followers *followers, const struct follower *follower)
{
    unsigned doublings = follower->tries < PATIENCE_TRIES ? follower->tries : PATIENCE_TRIES;
    return follower->sent_ms + ((PATIENCE_MS + followers->reply_time * 3 / FOLLOWERS_UNIT) << doublings) / 2;
}

static bool is_waiting(const struct followers *followers, const struct follower *follower, int64_t now_ms)
{
    return follower->tries > 0 && now_ms < overdue_ms(followers, follower);
}

static void sent(struct followers *followers, struct follower *follower, int64_t now_ms)
{
    if (follower->tries == 0)
        follower->first_sent_ms = now_ms;
    if (!is_waiting(followers, follower, now_ms)) {
        if (follower->tries == 1)
            add_to_average(&followers->loss, 1);
        follower->tries++;
    }
    follower->is_due = false;
    follower->sent_ms = now_ms;
}

/* ---- the candidate ---- */

static bool next_vote(struct followers *followers, int64_t now_ms, struct raft_message *message)
{
    for (size_t i = 0; i < followers->count; i++) {
        struct follower *follower = &followers->items[i];
        bool is_lost =
            follower->tries > 0 && follower->tries < VOTE_TRIES && !is_waiting(followers, follower, now_ms);
        if (follower->request.type != RAFT_REQUEST_VOTE || (!follower->is_due && !is_lost))
            continue;
        if (follower->is_due) /* a new election */
            follower->tries = 0;
        sent(followers, follower, now_ms);
        *message = follower->request;
        return true;
    }
    return false;
}

/* ---- the leader ---- */

/* The core's data about the follower, which always exists, because the members never change. */
static struct raft_peer_status status_of(const struct raft *raft, const struct follower *follower)
{
    struct raft_peer_status peers[HIVE_QUEENS];
    size_t count = raft_peers(raft, peers, HIVE_QUEENS), i = 0;
    while (i + 1 < count && peers[i].id != follower->request.to)
        i++;
    return peers[i];
}

/* If a message is sent to all followers, this many replies are lost on average. */
static size_t expected_losses(const struct followers *followers)
{
    return (size_t)followers->loss * followers->count / FOLLOWERS_UNIT;
}

/* If much is lost, heartbeats are repeated, too: otherwise some followers would soon start an election. */
static struct follower *lost_heartbeat(struct followers *followers, int64_t now_ms)
{
    for (size_t i = 0; i < followers->count && expected_losses(followers) > 0; i++) {
        struct follower *follower = &followers->items[i];
        if (follower->tries > 0 && follower->tries < HEARTBEAT_TRIES &&
            !is_waiting(followers, follower, now_ms))
            return follower;
    }
    return NULL;
}

/* Returns the follower that gets the newest entries next. NULL: enough followers have them, or can still
 * confirm them in time. Enough is a majority together with the leader, plus as many as usually do not
 * reply. */
static struct follower *choose(struct followers *followers, const struct raft *raft, int64_t now_ms)
{
    size_t others = (followers->count + 1) / 2 + expected_losses(followers);
    raft_index last = raft_last_index(raft), best_match = 0;
    struct follower *best = NULL;
    if (raft_commit_index(raft) == last)
        return lost_heartbeat(followers, now_ms);
    for (size_t i = 0; i < followers->count; i++) {
        struct follower *follower = &followers->items[i];
        raft_index match = status_of(raft, follower).match;
        bool waits = is_waiting(followers, follower, now_ms);
        /* A server that did not reply to the previous request does not count. */
        if (match >= last || (waits && follower->tries == 1))
            others -= others > 0;
        if (match >= last || waits)
            continue;
        /* Prefers followers that reply, and among these the one that lacks the least, so it is usually the
         * same. */
        if (!best || follower->tries < best->tries ||
            (follower->tries == best->tries && match > best_match)) {
            best = follower;
            best_match = match;
        }
    }
    return others > 0 ? best : NULL;
}

/* Writes the message with all entries that the follower lacks, if they fit. */
static void fill(struct follower *follower, const struct raft *raft, struct raft_message *message)
{
    struct raft_peer_status peer = status_of(raft, follower);
    struct raft_append_entries *append = &message->append_entries;
    /* While the core searches for the last common entry, `next` is its guess. A heartbeat must not guess: the
     * follower would believe that it has lost entries (raft/replication.c, refuse). */
    bool is_heartbeat = follower->tries >= SILENT_TRIES;
    raft_index prev = peer.state == RAFT_PROGRESS_PROBE && !is_heartbeat ? peer.next - 1 : peer.match;
    raft_index last = raft_last_index(raft);
    size_t bytes = 0;
    *message = follower->request;
    append->prev_log_index = prev;
    append->prev_log_term = prev > 0 ? raft_entry_at(raft, prev)->term : 0;
    append->leader_commit = raft_commit_index(raft);
    append->entries = raft_entry_at(raft, prev + 1);
    while (prev + append->entry_count < last && !is_heartbeat) {
        bytes += append->entries[append->entry_count].bytes * 4 / 3 + ENTRY_BYTES;
        if (append->entry_count > 0 && bytes > BATCH_BYTES)
            break;
        append->entry_count++;
    }
    follower->lacks_more = prev + append->entry_count < last;
    if (follower->tries == 0 || prev + append->entry_count < follower->awaited)
        follower->awaited = prev + append->entry_count;
}

static bool next_append(struct followers *followers, const struct raft *raft, int64_t now_ms,
                        struct raft_message *message)
{
    struct follower *follower = NULL;
    for (size_t i = 0; i < followers->count && !follower; i++)
        if (followers->items[i].is_due)
            follower = &followers->items[i];
    if (!follower)
        follower = choose(followers, raft, now_ms);
    /* A new leader begins with heartbeats. Until then, the requests are those of an earlier role. */
    if (!follower || follower->request.type != RAFT_APPEND_ENTRIES ||
        follower->request.term != raft_current_term(raft))
        return false;
    fill(follower, raft, message);
    sent(followers, follower, now_ms);
    return true;
}

bool followers_next(struct followers *followers, const struct raft *raft, int64_t now_ms,
                    struct raft_message *message)
{
    switch (raft_role(raft)) {
    case RAFT_FOLLOWER:
        return false;
    case RAFT_CANDIDATE:
        return next_vote(followers, now_ms, message);
    case RAFT_LEADER:
        return next_append(followers, raft, now_ms, message);
    }
    return false;
}

int64_t followers_deadline_ms(const struct followers *followers, const struct raft *raft, int64_t now_ms)
{
    bool is_idle = raft_role(raft) == RAFT_LEADER && raft_commit_index(raft) == raft_last_index(raft);
    int64_t earliest = INT64_MAX;
    if (raft_role(raft) == RAFT_FOLLOWER || (is_idle && expected_losses(followers) == 0))
        return earliest;
    for (size_t i = 0; i < followers->count; i++) {
        const struct follower *follower = &followers->items[i];
        int64_t due_ms = overdue_ms(followers, follower);
        if (is_waiting(followers, follower, now_ms) && due_ms < earliest)
            earliest = due_ms;
    }
    return earliest;
}
