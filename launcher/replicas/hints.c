/* The patterns are those of published replicas. */
#include "replicas/hints.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NUMBER_MAX    (INT64_C(1) << 53)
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

static enum hive_message_kind kind_of(const struct packet *packet, const struct clue *clue, int from)
{
    const cJSON *verdict = find_field(packet, PATTERNS("*granted", "success*", "accept*", "ok"));
    const char *type = clue->type;
    if (clue->is_request || matches(type, PATTERNS("read_ok", "write_ok", "cas_ok")))
        return HIVE_MESSAGE_OTHER; /* on behalf of a client */
    if (matches(type, PATTERNS("no*vote", "*no", "*nack", "*reject*", "*fail*", "*den[iy]*", "error")))
        return HIVE_MESSAGE_NO;
    if (cJSON_IsBool(verdict) || hive_json_has(packet->body, "in_reply_to") ||
        matches(type, PATTERNS("*resp*", "*reply*", "*res", "*result", "*ack", "*ok", "*yes*", "*rpcr")))
        return cJSON_IsFalse(verdict) ? HIVE_MESSAGE_NO : HIVE_MESSAGE_YES;
    if (clue->is_election)
        return HIVE_MESSAGE_VOTE;
    bool is_append = clue->leader != REPLICA_NONE
                         ? clue->leader == from
                         : matches(type, PATTERNS("*append*", "*heartbeat*", "ae*", "replicate*"));
    if (!is_append)
        return HIVE_MESSAGE_OTHER;
    return has_entries(packet) ? HIVE_MESSAGE_ENTRIES : HIVE_MESSAGE_HEARTBEAT;
}

struct clue clue_of(const struct packet *packet, int from)
{
    struct clue clue = {.leader = packet->reply.leader};
    snprintf(clue.type, sizeof clue.type, "%s", packet->type);
    clue.is_election = matches(clue.type, PATTERNS("*vote*", "*elect*", "rv*"));
    clue.is_request =
        matches(clue.type, PATTERNS("get", "put", "read", "write", "cas", "*forward*", "*proxy*"));
    clue.kind = kind_of(packet, &clue, from);
    const cJSON *term = find_field(packet, PATTERNS("term", "term*num*", "cur*term"));
    bool is_pre_vote =
        matches(clue.type, PATTERNS("*pre*vote*")) || cJSON_IsTrue(find_field(packet, PATTERNS("*pre*vote")));
    if (is_pre_vote && clue.kind == HIVE_MESSAGE_VOTE)
        clue.kind = HIVE_MESSAGE_PRE_VOTE;
    if (!is_pre_vote && cJSON_IsNumber(term) && term->valuedouble > 0 && term->valuedouble < NUMBER_MAX)
        clue.term = (uint64_t)term->valuedouble;
    return clue;
}

bool clue_is_append(const struct clue *clue)
{
    return clue->kind == HIVE_MESSAGE_HEARTBEAT || clue->kind == HIVE_MESSAGE_ENTRIES;
}

static void guess(struct hints *hints, enum hive_raft_state role, int leader, uint64_t term)
{
    if (!hints->has_role)
        hints->role = role;
    if (!hints->has_leader)
        hints->leader = leader;
    if (!hints->has_term && term)
        hints->term = term;
}

/* A request comes before any reply. */
static void learn_vote_type(struct hints *hints, const struct clue *clue)
{
    if (clue->kind == HIVE_MESSAGE_VOTE && !*hints->vote_type)
        memcpy(hints->vote_type, clue->type, sizeof hints->vote_type);
}

void hints_sent(struct hints *hints, struct clue *clue)
{
    learn_vote_type(hints, clue);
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

/* Some followers never answer a heartbeat. */
void hints_received(struct hints *hints, int from, const struct clue *clue)
{
    learn_vote_type(hints, clue);
    bool is_current = hints->role != HIVE_RAFT_LEADER && (!clue->term || clue->term == hints->term);
    if (clue_is_append(clue) && from != hints->self && (is_current || clue->term > hints->term))
        guess(hints, HIVE_RAFT_FOLLOWER, from, clue->term);
}

/* A log whose indexes begin with 0 has -1 for "none". */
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
