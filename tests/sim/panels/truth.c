/* The state of a queen is copied after each of its events, if it has changed. */
#include "sim/panels/truth.h"

#include "base/array.h"
#include "reports/load.h"
#include "sim/network.h"
#include "sim/shadow.h"
#include "state/command.h"

struct truth truth;

/* ---- recording ---- */

static int number_of(struct world *world, raft_id id)
{
    const struct node *node = id ? world_node_of(world, id) : NULL;
    return node ? (int)node->number : 0;
}

/* Looks for the user's writes among the entries that a leader has appended between two states. */
static void find_new_writes(const struct node *node, const struct raft *raft,
                            const struct truth_state *before, const struct truth_state *after)
{
    for (raft_index index = before->last + 1; index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        struct fsm_command command;
        char value[8] = "";
        if (!entry || entry->type != RAFT_ENTRY_COMMAND ||
            fsm_command_decode(entry->data, entry->bytes, &command, NULL) ||
            command.key.size != strlen(LOAD_FOLLOWED_KEY) ||
            memcmp(command.key.data, LOAD_FOLLOWED_KEY, command.key.size) != 0)
            continue;
        memcpy(value, command.value.data, command.value.size);
        struct truth_write *write = &truth.writes[strtoul(value, NULL, 10)];
        if (write->index)
            continue;
        write->index = index;
        write->term = entry->term;
        write->appended_us = truth.now_us;
        write->author = (int)node->number;
        bool precedes_change = index < raft_configuration(raft)->index;
        const struct truth_state *at_append = precedes_change ? before : after;
        write->voters = at_append->voters;
        write->members = at_append->members;
    }
}

/* The first queen whose commit index reaches a write is a leader, which still has the entry at that index. If
 * the entry is in a snapshot already, it is older than the write, which a replaced leader has appended. */
static void decide_write(struct truth_write *write, const struct raft *raft)
{
    if (write->committed_us != TRUTH_NEVER || write->overruled_us != TRUTH_NEVER ||
        raft_commit_index(raft) < write->index)
        return;
    const struct raft_entry *entry = raft_entry_at(raft, write->index);
    if (entry && entry->term == write->term)
        write->committed_us = truth.now_us;
    else
        write->overruled_us = truth.now_us;
}

/* A snapshot has the write if it is committed. */
static bool has_write(const struct shadow_log *log, const struct truth_write *write)
{
    if (write->index <= log->start)
        return write->committed_us != TRUTH_NEVER;
    return shadow_term(log, write->index) == write->term;
}

static void read_members(struct world *world, const struct raft *raft, struct truth_state *state)
{
    const struct raft_configuration *configuration = raft_configuration(raft);
    for (size_t i = 0; i < configuration->count; i++) {
        const struct raft_member *member = &configuration->members[i];
        uint64_t queen = TRUTH_BIT(world_node_of(world, member->id)->number);
        state->members |= queen;
        if (member->kind != RAFT_MEMBER_VOTER)
            continue;
        state->voters |= queen;
        if (!world_is_wiped(world, member->id))
            state->intact_voters |= queen;
    }
}

static void read_raft(struct node *node, struct truth_state *state)
{
    const struct raft *raft = replica_raft(node->replica);
    struct raft_peer_status peers[HIVE_QUEENS];
    state->role = raft_role(raft);
    state->term = raft_current_term(raft);
    state->vote = number_of(node->world, raft_voted_for(raft));
    state->leader = number_of(node->world, raft_leader(raft));
    state->last = raft_last_index(raft);
    state->commit = raft_commit_index(raft);
    read_members(node->world, raft, state);
    const struct truth_state *before = truth_at((int)node->number, truth.now_us);
    if (state->role != RAFT_LEADER && before->role != RAFT_LEADER) /* it may have stepped down in this step */
        return;
    for (size_t i = raft_peers(raft, peers, HIVE_QUEENS); i-- > 0;) {
        state->next[number_of(node->world, peers[i].id)] = peers[i].next;
        state->match[number_of(node->world, peers[i].id)] = peers[i].match;
    }
    find_new_writes(node, raft, before, state);
    for (struct truth_write *write = truth.writes; write < truth.writes + TRUTH_WRITES; write++)
        if (write->index)
            decide_write(write, raft);
}

static void read_disk(const struct shadow *shadow, struct truth_state *state)
{
    state->last_on_disk = shadow_last(&shadow->durable.log);
    for (int value = 1; value < TRUTH_WRITES; value++) {
        const struct truth_write *write = &truth.writes[value];
        if (write->index && has_write(&shadow->issued.log, write))
            state->in_log |= UINT64_C(1) << value;
        if (write->index && has_write(&shadow->durable.log, write))
            state->on_disk |= UINT64_C(1) << value;
    }
}

static void read_links(const struct world *world, unsigned queen, struct truth_state *state)
{
    EACH_QUEEN(other, UINT64_MAX) {
        if (world->cut[queen][other] && world->cut[other][queen])
            state->cuts |= TRUTH_BIT(other);
        else if (world->cut[queen][other] || world->cut[other][queen])
            state->losses |= TRUTH_BIT(other);
        if (world->lasting_delay_us[queen][other] || world->lasting_delay_us[other][queen])
            state->delays |= TRUTH_BIT(other);
    }
}

static void record_state(struct node *node)
{
    struct truth_queen *queen = &truth.queens[node->number];
    struct truth_state state;
    truth.now_us = TRUTH_EPOCH_US + node->world->now_us;
    memset(&state, 0, sizeof state); /* it is compared with memcmp */
    state.is_up = node->state == NODE_UP && node->replica;
    state.is_paused = node->is_paused;
    state.is_stopping = node->world->stopping == node;
    read_links(node->world, node->number, &state);
    if (state.is_up)
        read_raft(node, &state);
    if (node->shadow)
        read_disk(node->shadow, &state);
    if (queen->count) {
        state.time_us = queen->states[queen->count - 1].time_us;
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): the padding of both is zeroed */
        if (memcmp(&state, &queen->states[queen->count - 1], sizeof state) == 0)
            return;
        state.time_us = truth.now_us;
    }
    ARRAY_RESERVE(queen->states, queen->count, queen->capacity);
    memcpy(&queen->states[queen->count++], &state, sizeof state);
}

static void record_request(const struct node *node, raft_term term)
{
    struct truth_queen *queen = &truth.queens[node->number];
    struct truth_state state = {0};
    read_members(node->world, replica_raft(node->replica), &state);
    ARRAY_RESERVE(queen->requests, queen->request_count, queen->request_capacity);
    queen->requests[queen->request_count++] = (struct truth_request){
        .time_us = TRUTH_EPOCH_US + node->world->now_us, .term = term, .voters = state.voters};
}

static void record_message(const struct world *world, const struct packet *packet, bool has_arrived)
{
    if (packet->message.type == RAFT_REQUEST_VOTE && !has_arrived)
        record_request(&world->nodes[packet->from], packet->message.term);
    struct truth_link *link = &truth.links[packet->from][packet->to];
    ARRAY_RESERVE(link->messages, link->count, link->capacity);
    link->messages[link->count++] = (struct truth_message){
        .time_us = TRUTH_EPOCH_US + world->now_us, .has_arrived = has_arrived, .content = packet->message};
}

void truth_record(struct world *world)
{
    EACH_QUEEN(queen, UINT64_MAX)
        record_state(&world->nodes[queen]);
}

void truth_begin(struct world *world, enum truth_release release)
{
    static const struct world_witness witness = {.stepped = record_state, .packet = record_message};
    truth = (struct truth){
        .seed = world->seed,
        .release = release,
        .election_timeout_us = world->config.raft.election_timeout_min_ms * MS,
    };
    for (int value = 0; value < TRUTH_WRITES; value++)
        truth.writes[value].committed_us = truth.writes[value].overruled_us = TRUTH_NEVER;
    world->witness = &witness;
    truth_record(world);
}

void truth_finish(void)
{
    EACH_QUEEN(queen, UINT64_MAX) {
        free(truth.queens[queen].states);
        free(truth.queens[queen].requests);
        EACH_QUEEN(other, UINT64_MAX)
            free(truth.links[queen][other].messages);
    }
}

/* ---- reading ---- */

const struct truth_state *truth_at(int queen, int64_t time_us)
{
    const struct truth_state *states = truth.queens[queen].states;
    size_t low = 1, high = truth.queens[queen].count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (states[middle].time_us <= time_us)
            low = middle + 1;
        else
            high = middle;
    }
    return &states[low - 1];
}

int truth_winner(raft_term term, int64_t *won_us)
{
    *won_us = TRUTH_NEVER;
    EACH_QUEEN(queen, UINT64_MAX)
        EACH_STATE(state, queen) {
            if (state->role == RAFT_LEADER && state->term == term) {
                *won_us = state->time_us;
                return queen;
            }
        }
    return 0;
}

uint64_t truth_voters(int candidate, raft_term term, int64_t time_us)
{
    uint64_t voters = 0;
    EACH_QUEEN(queen, UINT64_MAX)
        EACH_STATE(state, queen) {
            if (state->term == term && state->vote == candidate && state->time_us <= time_us)
                voters |= TRUTH_BIT(queen);
        }
    return voters;
}

uint64_t truth_candidates(raft_term term)
{
    uint64_t candidates = 0;
    EACH_QUEEN(queen, UINT64_MAX)
        EACH_STATE(state, queen) {
            if (state->term == term && state->vote == queen)
                candidates |= TRUTH_BIT(queen);
        }
    return candidates;
}

bool truth_has_run(int queen, int64_t time_us)
{
    EACH_STATE(state, queen) {
        if (state->is_up)
            return state->time_us <= time_us;
    }
    return false;
}

int truth_majority(uint64_t voters)
{
    return __builtin_popcountll(voters) / 2 + 1;
}

uint64_t truth_running(void)
{
    uint64_t running = 0;
    EACH_QUEEN(queen, UINT64_MAX) {
        const struct truth_state *state = truth_at(queen, truth.now_us);
        if (state->is_up && !state->is_paused)
            running |= TRUTH_BIT(queen);
    }
    return running;
}

int truth_largest_reach(uint64_t queens, uint64_t side)
{
    int largest = 0;
    EACH_QUEEN(queen, queens) {
        uint64_t own_side = side & TRUTH_BIT(queen) ? side : ~side;
        int reach = __builtin_popcountll(queens & own_side & ~truth_at(queen, truth.now_us)->cuts);
        if (reach > largest)
            largest = reach;
    }
    return largest;
}
