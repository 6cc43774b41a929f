/* A network of consensus cores for each test, with short names for what tests do with it.
 *
 * Nodes that were never started are scripted: the test sends messages in their name, and takes what was sent
 * to them. In such tests node 1 is the one under test, and the sender or receiver that a function does not
 * name. */
#ifndef UNIT_RAFT_FIXTURE_H
#define UNIT_RAFT_FIXTURE_H

#include "lib/raft_network.h"
#include "lib/unit.h"

#define ADD     RAFT_CHANGE_ADD
#define PROMOTE RAFT_CHANGE_PROMOTE
#define REMOVE  RAFT_CHANGE_REMOVE
#define VOTER   RAFT_MEMBER_VOTER
#define JOINING RAFT_MEMBER_JOINING
#define LEARNER RAFT_MEMBER_LEARNER

static struct raft_network *network; /* of the running test */

static inline void end_network(void)
{
    if (network)
        raft_network_destroy(network);
    network = NULL;
}

AFTER_EACH
{
    end_network();
}

static inline void begin_network(const struct raft_network_config *config)
{
    end_network();
    network = raft_network_create(config);
}

/* Begins a new network, with fields of struct raft_network_config: NETWORK(.nodes = 3). */
#define NETWORK(...) begin_network(&(struct raft_network_config){__VA_ARGS__})

/* ---- state ---- */

static inline struct raft_node *node(raft_id id)
{
    return &network->nodes[id];
}

static inline enum raft_role role_of(raft_id id)
{
    return raft_role(node(id)->raft);
}

static inline raft_term term_of(raft_id id)
{
    return raft_current_term(node(id)->raft);
}

static inline raft_index last_of(raft_id id)
{
    return raft_last_index(node(id)->raft);
}

static inline raft_index commit_of(raft_id id)
{
    return raft_commit_index(node(id)->raft);
}

static inline raft_index durable_of(raft_id id)
{
    return raft_durable_index(node(id)->raft);
}

static inline raft_id leader_of(raft_id id)
{
    return raft_leader(node(id)->raft);
}

static inline enum raft_membership_status status_of(raft_id id)
{
    return raft_membership_status(node(id)->raft);
}

static inline const struct raft_configuration *members_of(raft_id id)
{
    return raft_configuration(node(id)->raft);
}

/* The kind of `member` in the configuration of node `id`; 0: no member. */
static inline int kind_at(raft_id id, raft_id member)
{
    const struct raft_member *found = raft_configuration_find(members_of(id), member);
    return found ? (int)found->kind : 0;
}

static inline raft_id leader(void)
{
    return raft_network_leader(network);
}

/* What leader 1 knows of another member. */
static inline struct raft_peer_status peer(raft_id id)
{
    struct raft_peer_status peers[RAFT_NETWORK_NODES];
    size_t count = raft_peers(node(1)->raft, peers, RAFT_NETWORK_NODES), i = 0;
    while (i < count && peers[i].id != id)
        i++;
    assert_true(i < count);
    return peers[i];
}

static inline void assert_log(raft_id id, const char *terms)
{
    raft_network_assert_log(network, id, terms);
}

/* ---- nodes, disks and links ---- */

/* Writes a log to the disk of a node and starts it. */
static inline void start_with(raft_id id, const char *log, raft_term term)
{
    raft_network_write_disk(network, id, log, term, 0);
    raft_network_start(network, id);
}

static inline void start(raft_id id)
{
    raft_network_start(network, id);
}

static inline void crash(raft_id id)
{
    raft_network_crash(network, id, 0);
}

static inline void restart(raft_id id)
{
    if (node(id)->raft)
        crash(id);
    start(id);
}

/* Its writes become durable by complete() only. */
static inline void hold_disk(raft_id id)
{
    node(id)->disk_held = true;
}

static inline void release_disk(raft_id id)
{
    node(id)->disk_held = false;
}

static inline void complete(raft_id id)
{
    raft_network_complete_all(network, id);
}

static inline void isolate(raft_id id)
{
    raft_network_isolate(network, id, true);
}

static inline void reconnect(raft_id id)
{
    raft_network_isolate(network, id, false);
}

static inline void heal(void)
{
    raft_network_heal(network);
}

/* ---- time and events ---- */

static inline void settle(void)
{
    raft_network_settle(network);
}

static inline void drop_all(void)
{
    raft_network_drop_all(network);
}

static inline void run(int64_t ms)
{
    raft_network_run(network, ms);
}

/* The clock of one node advances, and the node looks at it. */
static inline void pass(raft_id id, int64_t ms)
{
    node(id)->clock_ms += ms;
    raft_network_tick(network, id);
}

/* The clocks of all nodes advance by an election timeout, without a tick: voters no longer protect the last
 * leader. */
static inline void forget_leader(void)
{
    for (raft_id id = 1; id <= network->node_count; id++)
        node(id)->clock_ms += RAFT_NETWORK_ELECTION_MIN_MS;
}

/* Heartbeats of a leader, with all that follows from them. After five, lost messages were noticed and sent
 * again. */
static inline void beat(raft_id id, int times)
{
    for (int i = 0; i < times; i++) {
        pass(id, RAFT_NETWORK_HEARTBEAT_MS);
        settle();
    }
}

static inline void time_out(raft_id id)
{
    raft_network_time_out(network, id);
}

static inline void elect(raft_id id)
{
    raft_network_elect(network, id);
}

static inline raft_index propose(raft_id id)
{
    return raft_network_propose(network, id, "x");
}

static inline void request_read(raft_id id, uint64_t context)
{
    raft_network_read(network, id, context);
}

static inline enum raft_status change(raft_id id, enum raft_change_type type, raft_id member,
                                      enum raft_member_kind kind)
{
    return raft_network_change(network, id, type, member, kind);
}

static inline enum raft_status transfer(raft_id id, raft_id to)
{
    return raft_network_transfer(network, id, to);
}

static inline void unreachable(raft_id id, raft_id lost)
{
    raft_network_step(network, id, (struct raft_event){.type = RAFT_EVENT_UNREACHABLE, .peer = lost});
}

/* A network whose node 1 leads. The nodes after the founders (0: all) are up, and no members. */
static inline void begin_cluster(size_t nodes, size_t founders)
{
    NETWORK(.nodes = nodes, .founders = founders);
    raft_network_start_all(network);
    elect(1);
    raft_network_tick(network, 1);
    settle();
}

/* ---- messages of scripted nodes to node 1 ---- */

static inline void receive(struct raft_message message)
{
    if (message.to == 0)
        message.to = 1;
    raft_network_receive(network, &message);
}

static inline void request_vote(raft_id from, raft_term term, raft_index last, raft_term last_term,
                                bool pre_vote)
{
    receive((struct raft_message){
        .type = RAFT_REQUEST_VOTE,
        .from = from,
        .term = term,
        .request_vote = {.last_log_index = last, .last_log_term = last_term, .pre_vote = pre_vote}});
}

static inline void reply_vote(raft_id from, raft_term term, bool granted, bool pre_vote)
{
    receive((struct raft_message){.type = RAFT_REQUEST_VOTE_REPLY,
                                  .from = from,
                                  .term = term,
                                  .request_vote_reply = {.vote_granted = granted, .pre_vote = pre_vote}});
}

/* AppendEntries with entries of these terms, as in "1 1 2". */
static inline void append(raft_id from, raft_term term, raft_index prev, raft_term prev_term,
                          const char *terms, raft_index commit)
{
    struct raft_entry entries[16];
    struct hive_buffer data[16] = {{0}};
    char *end;
    size_t count = 0;

    for (raft_term t = strtoull(terms, &end, 10); end != terms; terms = end, t = strtoull(terms, &end, 10)) {
        assert_true(count < COUNT(entries));
        entries[count] = raft_network_entry(network, prev + count + 1, t, &data[count]);
        count++;
    }
    receive((struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                  .from = from,
                                  .term = term,
                                  .context = 1,
                                  .append_entries = {.prev_log_index = prev,
                                                     .prev_log_term = prev_term,
                                                     .leader_commit = commit,
                                                     .entries = entries,
                                                     .entry_count = count}});
    for (size_t i = 0; i < count; i++)
        hive_buffer_finish(&data[i]);
}

static inline void reply_append(raft_id from, raft_term term, struct raft_append_entries_reply reply)
{
    receive((struct raft_message){
        .type = RAFT_APPEND_ENTRIES_REPLY, .from = from, .term = term, .append_entries_reply = reply});
}

/* Replies in the current term of node 1: the logs match up to `match`; they conflict there; a read round is
 * confirmed. */
static inline void matched(raft_id from, raft_index match)
{
    reply_append(from, term_of(1), (struct raft_append_entries_reply){.success = true, .match_index = match});
}

static inline void conflicted(raft_id from, raft_index index, raft_term term)
{
    reply_append(from, term_of(1),
                 (struct raft_append_entries_reply){.conflict_index = index, .conflict_term = term});
}

static inline void confirm(raft_id from, uint64_t round)
{
    reply_append(from, term_of(1), (struct raft_append_entries_reply){.success = true, .round = round});
}

/* A snapshot with the founders as members. */
static inline struct raft_snapshot snapshot_of(raft_index index, raft_term term)
{
    struct raft_snapshot snapshot = {.index = index, .term = term, .configuration = network->bootstrap};
    snapshot.configuration.index = 1; /* as in every log that a test writes */
    return snapshot;
}

static inline void install(raft_id from, raft_term term, const struct raft_snapshot *snapshot)
{
    receive((struct raft_message){
        .type = RAFT_INSTALL_SNAPSHOT, .from = from, .term = term, .install_snapshot = {snapshot}});
}

/* ---- messages of node 1 to scripted nodes ---- */

static inline bool is_sent(enum raft_message_type type, raft_id to)
{
    return raft_network_find(network, type, 1, to) != NULL;
}

/* Removes the oldest message of this type and returns it, without what it points to. */
static inline struct raft_message take_from(enum raft_message_type type, raft_id from, raft_id to)
{
    struct raft_packet *packet = raft_network_find(network, type, from, to);
    if (!packet)
        raft_network_fail(network, "node %d sent no such message to %d", (int)from, (int)to);
    struct raft_message message = packet->message;
    if (type == RAFT_APPEND_ENTRIES)
        message.append_entries.entries = NULL;
    if (type == RAFT_INSTALL_SNAPSHOT)
        message.install_snapshot.snapshot = NULL;
    raft_network_drop(network, packet);
    return message;
}

static inline struct raft_message take(enum raft_message_type type, raft_id to)
{
    return take_from(type, 1, to);
}

static inline bool take_vote(raft_id to)
{
    return take(RAFT_REQUEST_VOTE_REPLY, to).request_vote_reply.vote_granted;
}

static inline struct raft_append_entries_reply take_append_reply(raft_id to)
{
    return take(RAFT_APPEND_ENTRIES_REPLY, to).append_entries_reply;
}

/* Makes node 1 the leader with votes of scripted nodes, drops what it sends, and returns its term. */
static inline raft_term lead(void)
{
    time_out(1);
    raft_term term = term_of(1) + 1;
    for (int pre_vote = 1; pre_vote >= 0; pre_vote--) {
        for (raft_id id = 2; id <= network->node_count / 2 + 1; id++)
            reply_vote(id, term, true, pre_vote);
        settle();
    }
    assert_int_equal(role_of(1), RAFT_LEADER);
    assert_int_equal(term_of(1), term);
    drop_all();
    return term;
}

#endif
