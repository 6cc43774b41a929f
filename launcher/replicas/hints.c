/* The patterns for types and fields match the names that published implementations of Raft use. */
#include "replicas/hints.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NUMBER_MAX    (INT64_C(1) << 53)
#define WRAPPER_DEPTH 3
#define LEADER_ROUNDS 3    /* a candidate may have one round for pre-votes, and one for votes */
#define CATCH_UP_MS   1500 /* how long a leader may deal with only one follower */
#define PATTERNS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool matches(const char *text, const char *const *patterns)
{
    while (*patterns && fnmatch(*patterns, text, FNM_CASEFOLD) != 0)
        patterns++;
    return *patterns != NULL;
}

static const cJSON *find_field(const struct packet *packet, const char *const *patterns)
{
    const cJSON *field = packet->body->child;
    while (field && !matches(field->string, patterns))
        field = field->next;
    return field;
}

static bool has_entries(const struct packet *packet)
{
    const cJSON *entries = find_field(packet, PATTERNS("*entries", "entry", "log", "logs"));
    return entries && (entries->child || (cJSON_IsString(entries) && *entries->valuestring));
}

/* Returns the field that says yes or no, or NULL. A program with one struct for all replies sends both the
 * field for votes and the field for appends, and leaves the unused one false. */
static const cJSON *find_verdict(const struct packet *packet, bool is_election)
{
    const cJSON *granted = find_field(packet, PATTERNS("*granted"));
    const cJSON *success = find_field(packet, PATTERNS("success*", "accept*", "ok"));
    if (cJSON_IsTrue(granted) || !cJSON_IsBool(success))
        return granted;
    return is_election && cJSON_IsBool(granted) ? granted : success;
}

static enum hive_message_kind kind_of(const struct packet *packet, const struct clue *clue, int from)
{
    const cJSON *verdict = find_verdict(packet, clue->is_election);
    const char *type = clue->type;
    if (clue->is_request || matches(type, PATTERNS("read_ok", "write_ok", "cas_ok")))
        return HIVE_MESSAGE_OTHER; /* a request or reply that is passed on for a client */
    if (matches(type, PATTERNS("no*vote", "*no", "*nack", "*reject*", "*fail*", "*den[iy]*", "error")))
        return HIVE_MESSAGE_NO;
    if (cJSON_IsBool(verdict) || hive_json_has(packet->body, "in_reply_to") ||
        matches(type, PATTERNS("*resp*", "*reply*", "*res", "*result", "*ack", "*ok", "*yes*", "*rpcr")))
        return cJSON_IsFalse(verdict) ? HIVE_MESSAGE_NO : HIVE_MESSAGE_YES;
    if (clue->is_election)
        return HIVE_MESSAGE_VOTE;
    if (matches(type, PATTERNS("*install*snap*")))
        return HIVE_MESSAGE_ENTRIES;
    bool is_append = clue->leader != REPLICA_NONE
                         ? clue->leader == from
                         : matches(type, PATTERNS("*append*", "*heartbeat*", "ae*", "replicate*"));
    if (!is_append)
        return HIVE_MESSAGE_OTHER;
    return has_entries(packet) ? HIVE_MESSAGE_ENTRIES : HIVE_MESSAGE_HEARTBEAT;
}

/* Appends the numeric fields of the message to `text`, as " name=value". A field for which there is no room
 * is left out whole. */
static void list_numbers(const struct packet *packet, char text[CLUE_NUMBERS_BYTES])
{
    for (const cJSON *field = packet->body->child; field; field = field->next) {
        size_t used = strlen(text), room = CLUE_NUMBERS_BYTES - used;
        if (cJSON_IsNumber(field) &&
            snprintf(text + used, room, " %s=%.16g", field->string, field->valuedouble) >= (int)room)
            text[used] = '\0';
    }
}

static struct clue read_clue(const struct packet *packet, int from)
{
    struct clue clue = {.leader = packet->reply.leader};
    snprintf(clue.type, sizeof clue.type, "%s", packet->type);
    list_numbers(packet, clue.numbers);
    clue.is_election = matches(clue.type, PATTERNS("*vote*", "*elect*", "rv*"));
    clue.is_request =
        matches(clue.type, PATTERNS("get", "put", "read", "write", "cas", "*forward*", "*proxy*"));
    clue.kind = kind_of(packet, &clue, from);
    clue.is_granted = cJSON_IsTrue(find_field(packet, PATTERNS("*granted")));
    const cJSON *term =
        find_field(packet, PATTERNS("term", "term*num*", "cur*term", "leaderterm", "candidateterm"));
    bool is_pre_vote =
        matches(clue.type, PATTERNS("*pre*vote*")) || cJSON_IsTrue(find_field(packet, PATTERNS("*pre*vote")));
    if (is_pre_vote && clue.kind == HIVE_MESSAGE_VOTE)
        clue.kind = HIVE_MESSAGE_PRE_VOTE;
    if (!is_pre_vote && cJSON_IsNumber(term) && term->valuedouble > 0 && term->valuedouble < NUMBER_MAX)
        clue.term = (uint64_t)term->valuedouble;
    const cJSON *previous = find_field(packet, PATTERNS("pre*ind*", "pre*idx*"));
    if (cJSON_IsNumber(previous) && previous->valuedouble >= 0 && previous->valuedouble < NUMBER_MAX)
        clue.next_index = (uint64_t)previous->valuedouble + 1;
    return clue;
}

static bool is_raft_name(const char *text)
{
    return text && strlen(text) < CLUE_TYPE_BYTES &&
           matches(text, PATTERNS("*append*", "*heartbeat*", "*vote*"));
}

/* Searches `object` and its members for a wrapped message of Raft, as in
 * {"type":"raft","msg":{"type":"vote"}} and {"Vote":{}}. Returns true and sets `*clue` if it finds one. */
static bool unwrap(const struct packet *packet, const cJSON *object, int depth, int from, struct clue *clue)
{
    struct packet inner = *packet;
    const cJSON *field;
    if (!cJSON_IsObject(object) || depth > WRAPPER_DEPTH)
        return false;
    inner.body = object;
    inner.type = object->prev == object ? object->string : NULL; /* the name of an only child is its type */
    cJSON_ArrayForEach(field, object)
        if (!is_raft_name(inner.type) && matches(field->string, PATTERNS("*type", "kind", "rpc", "method")))
            inner.type = cJSON_GetStringValue(field);
    bool is_found = is_raft_name(inner.type);
    if (is_found)
        *clue = read_clue(&inner, from);
    for (field = object->child; field && !is_found; field = field->next) {
        bool is_json = cJSON_IsString(field) && *field->valuestring == '{';
        cJSON *parsed = is_json ? cJSON_Parse(field->valuestring) : NULL;
        is_found = unwrap(packet, parsed ? parsed : field, depth + 1, from, clue);
        cJSON_Delete(parsed);
    }
    return is_found;
}

struct clue clue_of(const struct packet *packet, int from)
{
    struct clue clue = read_clue(packet, from);
    if (!clue.is_request && !is_raft_name(packet->type))
        unwrap(packet, packet->body, 0, from, &clue);
    return clue;
}

bool clue_is_append(const struct clue *clue)
{
    return clue->kind == HIVE_MESSAGE_HEARTBEAT || clue->kind == HIVE_MESSAGE_ENTRIES;
}

/* Sets the role, the leader and the term, except those that the replica reports in its status. A term of 0
 * leaves the term unchanged. */
static void guess(struct hints *hints, enum hive_raft_state role, int leader, uint64_t term)
{
    if (!hints->has_role)
        hints->role = role;
    if (!hints->has_leader)
        hints->leader = leader;
    if (!hints->has_term && term)
        hints->term = term;
}

/* Records what a message shows about the program's names: that its appends are recognized, and the type of
 * its vote requests. The first type that looks like a vote is the request, since it comes before any
 * reply. */
static void learn_names(struct hints *hints, const struct clue *clue)
{
    hints->has_names |= clue_is_append(clue);
    if (clue->is_election || clue->term > hints->term)
        hints->pattern.answered_rounds = 0;
    if (clue->kind == HIVE_MESSAGE_VOTE && !*hints->vote_type)
        memcpy(hints->vote_type, clue->type, sizeof hints->vote_type);
}

void hints_sent(struct hints *hints, struct clue *clue)
{
    learn_names(hints, clue);
    if (clue->kind == HIVE_MESSAGE_VOTE && strcmp(clue->type, hints->vote_type) != 0)
        clue->kind = HIVE_MESSAGE_YES;
    if (clue_is_append(clue))
        guess(hints, HIVE_RAFT_LEADER, hints->self, clue->term);
    else if (clue->kind == HIVE_MESSAGE_VOTE)
        guess(hints, HIVE_RAFT_CANDIDATE, REPLICA_NONE, clue->term);
    else if (!clue->is_election && clue->leader != REPLICA_NONE && clue->leader != hints->self)
        guess(hints, HIVE_RAFT_FOLLOWER, clue->leader, clue->term);
    else if (clue->kind == HIVE_MESSAGE_PRE_VOTE || clue->term > hints->term)
        guess(hints, HIVE_RAFT_FOLLOWER, REPLICA_NONE, clue->term);
}

/* Guesses that the replica follows `from` if it has received an append of its current term or a later one.
 * What the replica sends is not enough, because some followers never answer a heartbeat. */
void hints_received(struct hints *hints, int from, const struct clue *clue)
{
    learn_names(hints, clue);
    bool is_current = hints->role != HIVE_RAFT_LEADER && (!clue->term || clue->term == hints->term);
    if (clue_is_append(clue) && from != hints->self && (is_current || clue->term > hints->term))
        guess(hints, HIVE_RAFT_FOLLOWER, from, clue->term);
}

static void end_round(struct hints *hints, int count)
{
    struct pattern *pattern = &hints->pattern;
    bool is_answered = __builtin_popcountll(pattern->answered_by) >= count / 2;
    pattern->answered_rounds = is_answered ? pattern->answered_rounds + 1 : 0;
    pattern->addressed = pattern->answered_by = 0;
    if (pattern->answered_rounds >= LEADER_ROUNDS)
        guess(hints, HIVE_RAFT_LEADER, hints->self, 0);
    else if (hints->role != HIVE_RAFT_LEADER)
        guess(hints, hints->role, REPLICA_NONE, 0);
}

void hints_take_leader(struct hints *hints, int leader)
{
    if (!hints->has_names)
        guess(hints, leader == hints->self ? HIVE_RAFT_LEADER : HIVE_RAFT_FOLLOWER, leader, 0);
}

void hints_exchanged(struct hints *hints, int peer, bool is_sent, int count, int64_t now_ms)
{
    struct pattern *pattern = &hints->pattern;
    if (hints->has_names || peer == hints->self || count < 3) /* of two replicas, each has one partner */
        return;
    if (peer != pattern->partner) {
        pattern->partner = peer;
        pattern->partner_ms = now_ms;
        pattern->from_partner = 0;
    }
    if (is_sent) {
        pattern->addressed |= UINT64_C(1) << peer;
        if (__builtin_popcountll(pattern->addressed) == count - 1)
            end_round(hints, count);
        return;
    }
    pattern->answered_by |= UINT64_C(1) << peer;
    bool may_lead = hints->role == HIVE_RAFT_LEADER && now_ms - pattern->partner_ms < CATCH_UP_MS;
    if (++pattern->from_partner >= LEADER_ROUNDS && !may_lead) {
        *pattern = (struct pattern){.partner = peer, .partner_ms = now_ms};
        guess(hints, HIVE_RAFT_FOLLOWER, peer, 0);
    }
}

/* Reads the field `name` of a status into `*number`, which stays unchanged if the field is missing. Returns
 * false and a message if the field is invalid. The value -1 becomes 0: a log whose indexes begin with 0 uses
 * it for "none". */
static bool read_number(const struct packet *packet, const char *name, uint64_t *number,
                        struct hive_error *error)
{
    int64_t value = (int64_t)*number;
    int result = hive_json_int(packet->body, name, -1, NUMBER_MAX - 1, &value, error);
    *number = value < 0 ? 0 : (uint64_t)value;
    return result != -EINVAL;
}

int hints_take_status(struct hints *hints, const struct packet *packet, struct hive_error *error)
{
    struct hints taken = *hints;
    const char *role = NULL;
    if (!read_number(packet, "term", &taken.term, error) ||
        !read_number(packet, "last", &taken.last, error) ||
        !read_number(packet, "commit", &taken.commit, error) ||
        !read_number(packet, "applied", &taken.applied, error) ||
        hive_json_string(packet->body, "role", &role, error) == -EINVAL)
        return -EINVAL;
    taken.has_term |= hive_json_has(packet->body, "term");
    taken.has_leader |= packet->reply.leader != REPLICA_NONE;
    if (taken.has_leader)
        taken.leader = packet->reply.leader;
    if (role) {
        int state = HIVE_RAFT_FOLLOWER;
        while (state <= HIVE_RAFT_LEADER && strcasecmp(hive_raft_state_names[state], role) != 0)
            state++;
        if (state > HIVE_RAFT_LEADER)
            return hive_error_set(error, -EINVAL, "\"role\" must be follower, candidate or leader");
        taken.role = (enum hive_raft_state)state;
        taken.has_role = true;
        if (state == HIVE_RAFT_LEADER || taken.leader == taken.self)
            taken.leader = state == HIVE_RAFT_LEADER ? taken.self : REPLICA_NONE;
    }
    *hints = taken;
    return 0;
}
