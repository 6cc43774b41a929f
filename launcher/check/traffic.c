/* The names of messages are used if they are recognized. Otherwise, the pattern of senders and receivers is
 * used, which works for all programs. */
#include "check/traffic.h"

#include <stdio.h>
#include <string.h>

#include "check/trial.h"
#include "check/values.h"
#include "hive/splitmix.h"

/* The limit for each link. Without it, replicas that answer every message would multiply the copies. */
#define COPIES_PER_TICK 4
#define REPAIR_VISITS   4

struct sighting {
    struct trial *trial;
    const struct transit *transit;
    bool is_lost, is_append;
    uint64_t oldest_put, newest_put;
};

static struct trace *trace_of(struct trial *trial, uint64_t number)
{
    bool is_put = number <= trial->history.count && trial->history.ops[number].type == HIVE_HISTORY_PUT;
    return is_put ? &trial->requests[number].trace : NULL;
}

static bool is_reply(const struct clue *clue)
{
    return clue->kind == HIVE_MESSAGE_YES || clue->kind == HIVE_MESSAGE_NO;
}

/* Returns true if the message may accept an append. An unused field can make any reply look like a rejection,
 * so only the signs of an election speak against a message. */
static bool may_accept(const struct traffic *traffic, const struct transit *transit)
{
    const struct clue *clue = &transit->clue;
    if (clue->is_election)
        return false;
    if (clue->kind == HIVE_MESSAGE_YES)
        return true;
    if (traffic->has_terms && clue->term > traffic->senders[transit->to].highest_term)
        return false;
    bool has_begun_broadcast = traffic->senders[transit->from].addressed & ~ONLY(transit->to);
    return !has_begun_broadcast && !(traffic->broadcasters & ONLY(transit->from));
}

/* ---- copies ---- */

static void on_repeated_value(void *context, uint64_t number)
{
    const struct sighting *sighting = context;
    struct trace *trace = trace_of(sighting->trial, number);
    if (trace && sighting->is_append)
        trace->repeated_appends |= ONLY(sighting->transit->from);
    else if (trace)
        trace->may_be_repeated = true;
}

/* Delivers a duplicate of a message, and marks the puts that may take effect twice because of it. A message
 * of unknown kind can forward, in any encoding, any put that was open at the position `order` of the
 * history. */
static void repeat(struct trial *trial, const struct transit *transit, uint64_t order, bool is_of_leader)
{
    bool is_append = trial->traffic.has_names ? clue_is_append(&transit->clue) : is_of_leader;
    bool is_unknown = (transit->clue.kind == HIVE_MESSAGE_OTHER && !is_append) || !trial->traffic.has_values;
    for (size_t number = 1; number <= trial->history.count && is_unknown; number++) {
        const struct hive_history_op *op = &trial->history.ops[number];
        trial->requests[number].trace.may_be_repeated |= op->invoked <= order && op->returned >= order;
    }
    values_find(trial->value_base, transit->data, transit->bytes, on_repeated_value,
                &(struct sighting){trial, transit, .is_append = is_append});
    trial->traffic.has_duplicated = true;
    trial->traffic.senders[transit->from].copies++;
    network_inject(trial->network, transit->from, transit->to, transit->data, transit->bytes);
}

bool traffic_may_have_repeated(const struct trace *trace)
{
    /* What looked like an append may have been a forwarded put, unless its sender has replicated the put. */
    unsigned spreader = trace->spreader == REPLICA_NONE ? 0 : ONLY(trace->spreader);
    return trace->may_be_repeated || trace->repeated_appends & ~spreader;
}

/* Delivers a captured message, if there is one. It counts as a duplicate unless the original was lost. */
static void repeat_captured(struct trial *trial, int from, int to, struct captured *captured)
{
    const struct transit transit = {from, to, captured->clue, captured->data.data, captured->data.size};
    if (transit.bytes && captured->is_lost)
        network_inject(trial->network, from, to, transit.data, transit.bytes);
    else if (transit.bytes)
        repeat(trial, &transit, captured->order, captured->is_of_leader);
    captured->is_lost = false;
}

static bool is_wanted(const struct sender *sender, const struct transit *transit, uint64_t newest_put)
{
    const struct captured *captured = &sender->captured[transit->to];
    switch (sender->capture) {
    case CAPTURE_NEWEST_PUT:
        if (captured->data.size && newest_put != captured->newest_put)
            return newest_put > captured->newest_put;
        return transit->bytes > captured->data.size;
    case CAPTURE_ELECTION:
        return !clue_is_append(&transit->clue);
    case CAPTURE_NO_ELECTION:
        return !transit->clue.is_election;
    case CAPTURE_VOTE:
        return transit->clue.kind == HIVE_MESSAGE_VOTE;
    case CAPTURE_SNAPSHOT:
        return strcasestr(transit->clue.type, "snap") != NULL;
    default:
        return sender->capture == CAPTURE_LAST;
    }
}

/* Duplicates a message if its sender's messages are being duplicated, and captures it if that is wanted.
 * `newest_put` is the newest put in the message, or 0. */
static void copy(struct trial *trial, const struct transit *transit, bool is_lost, uint64_t newest_put)
{
    struct sender *sender = &trial->traffic.senders[transit->from];
    struct captured *captured = &sender->captured[transit->to];
    bool is_captured = is_wanted(sender, transit, newest_put);
    if (trial->traffic.duplicating & ONLY(transit->from) && !is_lost &&
        sender->copies_left[transit->to]-- > 0) {
        repeat(trial, transit, trial->history.order, transit->from == trial->leader);
        if (hive_mix_next(&trial->random) % 4 == 0) { /* an earlier message arrives once more */
            repeat_captured(trial, transit->from, transit->to, captured);
            is_captured = true;
        }
    }
    if (is_captured) {
        hive_buffer_clear(&captured->data);
        hive_buffer_append(&captured->data, transit->data, transit->bytes);
        captured->clue = transit->clue;
        captured->newest_put = newest_put;
        captured->is_lost = is_lost;
        captured->may_accept = may_accept(&trial->traffic, transit);
        captured->is_of_leader = transit->from == trial->leader;
        captured->order = trial->history.order;
    }
}

void traffic_capture(struct trial *trial, unsigned replicas, enum capture capture)
{
    for (; replicas; replicas &= replicas - 1) {
        struct sender *sender = &trial->traffic.senders[FIRST_OF(replicas)];
        sender->capture = capture;
        for (int to = 0; to < REPLICAS; to++)
            hive_buffer_clear(&sender->captured[to].data);
    }
}

bool traffic_has_captured(const struct trial *trial, unsigned replicas, unsigned receivers)
{
    for (int from = 0; from < REPLICAS; from++)
        for (int to = 0; to < REPLICAS && replicas & ONLY(from); to++)
            if (from != to && receivers & ONLY(to) && !trial->traffic.senders[from].captured[to].data.size)
                return false;
    return true;
}

void traffic_keep(struct trial *trial, unsigned replicas)
{
    for (; replicas; replicas &= replicas - 1) {
        struct sender *sender = &trial->traffic.senders[FIRST_OF(replicas)];
        sender->capture = CAPTURE_NONE;
        for (int to = 0; to < REPLICAS; to++) {
            hive_buffer_finish(&sender->kept[to].data);
            sender->kept[to] = sender->captured[to];
            sender->captured[to] = (struct captured){0};
            if (sender->kept[to].data.size && sender->kept[to].is_lost && is_reply(&sender->kept[to].clue))
                contract_order(trial, ONLY(to), "await-late", sender->kept[to].data.data);
        }
    }
}

void traffic_deliver(struct trial *trial, unsigned senders, unsigned receivers)
{
    receivers &= trial->alive;
    trial_extend_reach(trial, senders, receivers);
    for (int from = 0; from < REPLICAS && !trial_is_over(trial); from++)
        for (int to = 0; to < REPLICAS; to++)
            if (senders & ONLY(from) && receivers & ONLY(to))
                repeat_captured(trial, from, to, &trial->traffic.senders[from].kept[to]);
}

/* ---- observations ---- */

/* Updates the trace of the put `number`, whose value was found in the message of the sighting `context`. */
static void on_value(void *context, uint64_t number)
{
    struct sighting *sighting = context;
    struct trial *trial = sighting->trial;
    struct trace *trace = trace_of(trial, number);
    int from = sighting->transit->from, to = sighting->transit->to;
    if (!trace)
        return;
    if (!sighting->oldest_put || number < sighting->oldest_put)
        sighting->oldest_put = number;
    if (number > sighting->newest_put)
        sighting->newest_put = number;
    if (!trace->sent[from])
        trace->sent_us[from] = trial_now_us(trial);
    trace->sent[from] |= ONLY(to);
    if (!sighting->is_lost && number == trial->traffic.last_put)
        trial_set_links(trial, ONLY(from), trial->links[from] & ~ONLY(to));
    if (sighting->is_lost || trial->history.ops[number].outcome == HIVE_HISTORY_DONE)
        return;
    trace->got[from] |= ONLY(to);
    if (COUNT_OF(trace->got[from]) >= MAJORITY - 1 && !is_reply(&sighting->transit->clue)) {
        trace->spreader = from;
        trial->traffic.has_values = true;
    }
}

static int64_t *counter_of(struct tally *tally, const struct clue *clue)
{
    switch (clue->kind) {
    case HIVE_MESSAGE_PRE_VOTE:
    case HIVE_MESSAGE_VOTE:
        return &tally->vote_requests;
    case HIVE_MESSAGE_YES:
        return clue->is_election ? &tally->votes : &tally->accepted;
    case HIVE_MESSAGE_NO:
        return clue->is_election ? &tally->refused_votes : &tally->rejected;
    default:
        return clue_is_append(clue) ? &tally->appends : &tally->others;
    }
}

/* Counts a message that got through, and keeps an example of a rejected append. */
static void add_to_tally(struct tally *tally, const struct transit *transit)
{
    const struct clue *clue = &transit->clue, *append = &tally->last_appends[transit->to][transit->from];
    int64_t *counter = counter_of(tally, clue);
    ++*counter;
    if (counter == &tally->appends)
        tally->last_appends[transit->from][transit->to] = *clue;
    if (counter == &tally->rejected && clue_is_append(append))
        snprintf(tally->rejection, sizeof tally->rejection, "r%d>r%d %s%s\nr%d>r%d %s%s", transit->to + 1,
                 transit->from + 1, append->type, append->numbers, transit->from + 1, transit->to + 1,
                 clue->type, clue->numbers);
}

unsigned traffic_candidates(const struct traffic *traffic, uint64_t term)
{
    unsigned candidates = 0;
    for (int replica = 0; replica < REPLICAS; replica++) {
        const struct hive_buffer *terms = &traffic->senders[replica].candidate_terms;
        for (size_t at = 0; at < terms->size; at += sizeof term)
            if (memcmp(terms->data + at, &term, sizeof term) == 0)
                candidates |= ONLY(replica);
    }
    return candidates;
}

unsigned traffic_voters(const struct traffic *traffic, int candidate, uint64_t term)
{
    unsigned voters = 0;
    for (int replica = 0; replica < REPLICAS && term; replica++)
        if (traffic->senders[replica].granted_terms[candidate] == term)
            voters |= ONLY(replica);
    return voters;
}

/* Records the reply to a vote request. A reply's term may be outdated, so a granted vote counts only if its
 * receiver was a candidate in that term. Refusals count only once a vote has counted, because an unused
 * field can make every vote request look like a refusal. */
static void record_vote(struct trial *trial, const struct transit *reply)
{
    struct traffic *traffic = &trial->traffic;
    struct sender *voter = &traffic->senders[reply->from];
    uint64_t term =
        trial->settings->is_lab ? network_replica(trial->network, reply->from).term : reply->clue.term;
    unsigned candidates = traffic_candidates(traffic, term);
    if (traffic->has_votes && reply->clue.kind == HIVE_MESSAGE_NO)
        voter->refused_terms[reply->to] = term;
    if (!reply->clue.is_granted || !(candidates & ONLY(reply->to)))
        return;
    traffic->has_votes = true;
    traffic->has_double_vote |= candidates & ONLY(reply->from);
    for (int rival = 0; rival < REPLICAS; rival++)
        traffic->has_double_vote |= rival != reply->to && voter->granted_terms[rival] == term;
    voter->granted_terms[reply->to] = term;
}

static void count_sent(struct traffic *traffic, const struct transit *transit)
{
    struct sender *sender = &traffic->senders[transit->from];
    const struct clue *clue = &transit->clue;
    traffic->has_names |= clue_is_append(clue);
    traffic->has_terms |= clue_is_append(clue) && clue->term;
    traffic->has_pre_votes |= clue->kind == HIVE_MESSAGE_PRE_VOTE;
    sender->appends += clue_is_append(clue);
    sender->open_appends -= is_reply(clue) && !clue->is_election;
    sender->answered |= ONLY(transit->to);
    if (clue->term > sender->highest_term)
        sender->highest_term = clue->term;
    if (clue_is_append(clue) && clue->term > sender->append_term)
        sender->append_term = clue->term;
    if (clue->kind == HIVE_MESSAGE_VOTE && clue->term)
        hive_buffer_append(&sender->candidate_terms, &clue->term, sizeof clue->term);
    if (!is_reply(clue) || !traffic->has_names)
        sender->addressed |= ONLY(transit->to);
    if (COUNT_OF(sender->addressed) == REPLICAS - 1) {
        sender->addressed = 0;
        sender->broadcasts++;
        traffic->broadcasters |= ONLY(transit->from);
    }
}

static void visit(struct repair *repair, uint8_t *visits, uint64_t place)
{
    if (visits[place % REPAIR_PLACES] < REPAIR_VISITS) {
        visits[place % REPAIR_PLACES]++;
        repair->steps++;
    }
}

/* Returns true if an append begins at a later index than its leader's first one to that follower, although
 * the follower rejects them. A repair goes back until an append is accepted, so only the requests of the
 * current wait can have moved this append forward. Their indexes look old if the leader lacks committed
 * entries. */
static bool only_follows_requests(struct repair *repair, const struct transit *append)
{
    int from = append->from, to = append->to;
    if (append->clue.term != repair->terms[from][to]) {
        repair->terms[from][to] = append->clue.term;
        repair->first_indexes[from][to] = append->clue.next_index;
    }
    return append->clue.term && repair->is_rejected[from][to] &&
           append->clue.next_index > repair->first_indexes[from][to];
}

/* Counts a step of a log repair if the message begins at another old index than the last append on its link,
 * or with another old put. `oldest_put` is the oldest put in the message, or 0. */
static void follow_repair(struct traffic *traffic, const struct transit *transit, uint64_t oldest_put)
{
    struct repair *repair = &traffic->repair;
    int from = transit->from, to = transit->to;
    uint64_t index = clue_is_append(&transit->clue) ? transit->clue.next_index : 0;
    if (is_reply(&transit->clue) && !transit->clue.is_election)
        repair->is_rejected[to][from] = transit->clue.kind == HIVE_MESSAGE_NO;
    if (index) {
        if (index > traffic->last_index)
            traffic->last_index = index;
        uint64_t before = repair->indexes[from][to];
        bool is_old = !only_follows_requests(repair, transit) && index <= repair->last_old_index;
        if (before && index != before && is_old)
            visit(repair, repair->index_visits[to], index);
        repair->indexes[from][to] = index;
    }
    if (oldest_put && oldest_put <= repair->last_old_put && oldest_put != repair->puts[from][to]) {
        if (repair->puts[from][to]) /* one message is no step: each snapshot has the same old put */
            visit(repair, repair->put_visits[to], oldest_put);
        repair->puts[from][to] = oldest_put;
    }
}

void traffic_count_applied(struct traffic *traffic, int peer, uint64_t index)
{
    struct repair *repair = &traffic->repair;
    if (index > repair->applied[peer] && index < repair->first_new_index) {
        repair->applied[peer] = index;
        repair->steps++;
    }
}

void traffic_on_sent(void *context, const struct transit *transit, bool is_lost)
{
    struct trial *trial = context;
    struct traffic *traffic = &trial->traffic;
    struct sender *receiver = &traffic->senders[transit->to];
    if (transit->clue.is_request || transit->from == transit->to)
        return; /* neither protocol requires that a repeated request is recognized */
    is_lost |= !(trial->alive & ONLY(transit->to));
    count_sent(traffic, transit);
    if (transit->clue.is_election && is_reply(&transit->clue))
        record_vote(trial, transit);
    if (may_accept(traffic, transit))
        traffic->senders[transit->from].accepted_us[transit->to] = trial_now_us(trial);
    struct sighting sighting = {trial, transit, .is_lost = is_lost};
    values_find(trial->value_base, transit->data, transit->bytes, on_value, &sighting);
    copy(trial, transit, is_lost, sighting.newest_put);
    if (is_lost)
        return;
    follow_repair(traffic, transit, sighting.oldest_put);
    add_to_tally(&traffic->tally, transit);
    traffic->messages++;
    receiver->received++;
    receiver->received_term = transit->clue.term;
    if (receiver->partner != transit->from)
        receiver->partner_changed = traffic->messages;
    receiver->partner = transit->from;
}

static void on_arrived_value(void *context, uint64_t number)
{
    const struct sighting *sighting = context;
    struct trace *trace = trace_of(sighting->trial, number);
    int from = sighting->transit->from, to = sighting->transit->to;
    if (trace && !trace->arrived_us[from][to])
        trace->arrived_us[from][to] = trial_now_us(sighting->trial);
}

void traffic_on_delivered(void *context, const struct transit *transit)
{
    struct trial *trial = context;
    if (transit->clue.is_request || transit->from == transit->to)
        return;
    trial->traffic.senders[transit->to].open_appends += clue_is_append(&transit->clue);
    values_find(trial->value_base, transit->data, transit->bytes, on_arrived_value,
                &(struct sighting){.trial = trial, .transit = transit});
}

/* Returns the one of `replicas` that seems to have led the last commit, or REPLICA_NONE. That is the replica
 * whose incoming messages last changed their sender: a commit follows replies from several replicas, while a
 * follower receives from only one. */
static int find_hub(const struct trial *trial, unsigned replicas)
{
    int hub = REPLICA_NONE;
    int64_t latest = 0;
    for (int i = 0; i < REPLICAS; i++) {
        bool may_lead =
            !trial->traffic.has_names || network_replica(trial->network, i).role == HIVE_RAFT_LEADER;
        if (replicas & ONLY(i) && may_lead && trial->traffic.senders[i].partner_changed > latest) {
            latest = trial->traffic.senders[i].partner_changed;
            hub = i;
        }
    }
    return hub;
}

int traffic_take_commit(struct trial *trial, uint64_t put)
{
    const struct trial_request *request = &trial->requests[put];
    unsigned near = trial_reach(trial, ONLY(request->from));
    int leader = request->trace.spreader;
    if (leader == REPLICA_NONE || !(near & ONLY(leader)))
        leader = find_hub(trial, near);
    trial->traffic.broadcasters = 0;
    for (int i = 0; i < REPLICAS; i++)
        if (i != leader)
            trial->traffic.senders[i].addressed = 0;
    return leader;
}

void traffic_mark(struct trial *trial)
{
    for (int i = 0; i < REPLICAS; i++)
        trial->traffic.senders[i].answered = 0;
}

unsigned traffic_answered(const struct trial *trial, int to)
{
    unsigned replicas = 0;
    for (int from = 0; from < REPLICAS; from++)
        if (trial->traffic.senders[from].answered & ONLY(to))
            replicas |= ONLY(from);
    return replicas;
}

void traffic_tick(struct traffic *traffic)
{
    for (int from = 0; from < REPLICAS; from++)
        for (int to = 0; to < REPLICAS; to++)
            traffic->senders[from].copies_left[to] = COPIES_PER_TICK;
}

void traffic_finish(struct traffic *traffic)
{
    for (int from = 0; from < REPLICAS; from++) {
        hive_buffer_finish(&traffic->senders[from].candidate_terms);
        for (int to = 0; to < REPLICAS; to++) {
            hive_buffer_finish(&traffic->senders[from].captured[to].data);
            hive_buffer_finish(&traffic->senders[from].kept[to].data);
        }
    }
}
