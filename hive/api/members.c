/* The members of the group. Only the leader changes them; other queens redirect to it. A change is
 * answered once it is committed. */
#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "faults/faults.h"
#include "hive/address.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "queen/members_json.h"
#include "raft/configuration.h"

/* An id that no member has. */
#define UNKNOWN_ID UINT64_MAX
/* Instead of an id: the most up-to-date voter. */
#define BEST "best"
/* A queen that has answered the leader within this time, or within an election timeout, counts as alive. */
#define ALIVE_MS 1000

/* A membership change that is being made. */
struct change {
    struct hive_request *request;
    raft_id member;
};

/* Answers if the change failed, and returns true. */
static bool answer_unless_changed(struct hive_request *request, const struct queen_answer *answer)
{
    if (answer->outcome != QUEEN_REFUSED || answer->refusal != RAFT_UNKNOWN_MEMBER)
        return answer_unless_done(request, answer);
    hive_request_reply_problem(request, 404, "not-found",
                               "no member has this id or address: 'hive members' (GET /members) lists them");
    return true;
}

static void on_changed(const struct queen_answer *answer, void *context)
{
    struct change *change = context;
    if (!answer_unless_changed(change->request, answer)) {
        answer_json(change->request, 200, "{\"result\":\"OK\",\"id\":\"%" PRIu64 "\",\"index\":%" PRIu64 "}",
                    change->member, answer->index);
    }
    free(change);
}

static void start(struct hive_request *request, const struct node *node, const struct raft_change *wanted)
{
    struct change *change = hive_malloc(sizeof *change);
    *change = (struct change){.request = request, .member = wanted->member.id};
    queen_change(node->queen, wanted, on_changed, change);
}

/* The member in the path, by id or address. UNKNOWN_ID if this queen does not know it: the leader decides. */
static raft_id find_member(struct hive_request *request, const struct node *node)
{
    const char *name = hive_request_segment(request, 0, NULL);
    raft_id id = members_parse_id(name);
    if (id)
        return id;
    struct raft_configuration members;
    queen_members(node->queen, &members, NULL);
    const struct raft_member *member = raft_configuration_find_address(&members, name);
    return member ? member->id : UNKNOWN_ID;
}

/* ---- GET /members ---- */

void handle_list_members(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (answer_if_drone(request, node))
        return;
    struct raft_configuration members, bootstrap;
    struct queen_status status;
    struct hive_buffer json = {0};
    queen_members(node->queen, &members, &bootstrap);
    queen_status(node->queen, &status);
    members_append_json(&json, node->address, &status, &members, &bootstrap);
    hive_request_reply_json(request, 200, &json);
}

/* ---- POST /members ---- */

static int parse_addition(const cJSON *json, struct raft_member *member, struct hive_error *error)
{
    const char *id, *address, *kind = raft_member_kind_names[RAFT_MEMBER_JOINING];
    struct hive_address parsed;
    if (hive_json_string(json, "id", &id, error) || hive_json_string(json, "address", &address, error) ||
        hive_json_string(json, "kind", &kind, error) == -EINVAL)
        return -EINVAL;
    member->id = members_parse_id(id);
    if (!member->id)
        return hive_error_set(
            error, -EINVAL,
            "\"id\" must be the queen's own id, as in its GET /members: a decimal number in a string");
    if (hive_address_parse(address, &parsed, error))
        return hive_error_prefix(error, -EINVAL, "\"address\"");
    if (parsed.port == 0)
        return hive_error_set(error, -EINVAL,
                              "\"address\" must have the port that the queen listens on, not 0");
    hive_address_format(&parsed, member->address);
    for (int i = RAFT_MEMBER_JOINING; i <= RAFT_MEMBER_LEARNER; i++)
        if (strcmp(kind, raft_member_kind_names[i]) == 0)
            member->kind = (enum raft_member_kind)i;
    if (!member->kind)
        return hive_error_set(error, -EINVAL,
                              "\"kind\" must be \"joining\" (becomes a voter once it has caught up) or "
                              "\"learner\" (stays a non-voter until it is promoted)");
    return 0;
}

enum address_use { ADDRESS_FREE, ADDRESS_TAKEN, ADDRESS_UNKNOWN };

/* TAKEN: another live member has the address of the new one, so one of them is misconfigured. Only the leader
 * can check this, and a new one only after the member had time to reply. */
static enum address_use check_address(const struct node *node, const struct raft_member *member)
{
    if (strcmp(member->address, node->address) == 0)
        return member->id != queen_id(node->queen) ? ADDRESS_TAKEN : ADDRESS_FREE;
    struct queen_status status;
    queen_status(node->queen, &status);
    int64_t alive_ms = status.election_timeout_ms > ALIVE_MS ? status.election_timeout_ms : ALIVE_MS;
    int64_t elected_ms = status.transitions[status.transition_count - 1].time_ms;
    enum address_use use = ADDRESS_FREE;
    for (size_t i = 0; i < status.peer_count && status.role == RAFT_LEADER; i++) {
        const struct queen_peer *peer = &status.peers[i];
        if (peer->id == member->id || strcmp(peer->address, member->address) != 0)
            continue;
        if (status.now_ms - peer->last_ack_ms < alive_ms)
            use = ADDRESS_TAKEN;
        else if (status.now_ms - elected_ms < alive_ms)
            use = ADDRESS_UNKNOWN;
    }
    return use;
}

/* True if the queen that requests membership cannot read the group's format. A request without a
 * format is from version 0.3.0 or older, or from a person, who need not know it. A queen that is
 * too old then gets no vote. */
static bool is_too_old(struct hive_request *request, const struct node *node, const cJSON *json)
{
    struct raft_configuration members;
    bool is_forwarded = hive_request_query(request, "forward"), /* by another queen, maybe for a person */
        is_queen = hive_request_header(request, FAULTS_NODE_HEADER) && !is_forwarded;
    int64_t format = is_queen ? 0 : INT64_MAX;
    hive_json_int(json, "format", 0, INT64_MAX, &format, NULL);
    queen_members(node->queen, &members, NULL);
    return format < members.format;
}

void handle_add_member(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_error error;
    if (answer_if_drone(request, node))
        return;
    struct raft_change change = {.type = RAFT_CHANGE_ADD};
    struct raft_member *member = &change.member;
    cJSON *json = answer_parse_body(request, &error);
    int code = json ? parse_addition(json, member, &error) : -EINVAL;
    bool too_old = code == 0 && is_too_old(request, node, json);
    enum address_use use = code ? ADDRESS_FREE : check_address(node, member);
    cJSON_Delete(json);
    if (code) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (too_old) {
        hive_request_reply_problem(request, 409, "too-old",
                                   "this queen's version cannot read the group's log, which newer versions "
                                   "have written: upgrade it, then start it again");
    } else if (use == ADDRESS_UNKNOWN) {
        answer_unless_done(request,
                           &(struct queen_answer){.outcome = QUEEN_REFUSED, .refusal = RAFT_TOO_EARLY});
    } else if (use == ADDRESS_TAKEN) {
        /* Otherwise the new member would replace the other one. */
        hive_request_reply_problem(
            request, 409, "address-taken",
            "another running queen has the address %s: give the new one its own (--listen or --advertise)",
            member->address);
    } else {
        start(request, node, &change);
    }
}

/* ---- POST /init ---- */

void handle_init_members(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_buffer json = {0};
    if (answer_if_drone(request, node))
        return;
    struct queen_status status;
    queen_status(node->queen, &status);
    if (status.standing != RAFT_STATUS_NONE) {
        answer_json(request, 200, "{\"formed\":true,\"reason\":null}");
    } else if (queen_allow_forming(node->queen)) {
        hive_buffer_append_text(&json, "{\"formed\":false,\"reason\":");
        hive_json_append_string(&json, status.reason, strlen(status.reason));
        hive_buffer_append_text(&json, "}");
        hive_request_reply_json(request, 200, &json);
    } else {
        hive_request_reply_problem(request, 409, "must-join",
                                   "this queen waits for an existing cluster, as it has --standby or that "
                                   "cluster's certificates: it forms no new one");
    }
}

/* ---- POST /members/ID/promote, DELETE /members/ID ---- */

static void change_named(struct hive_request *request, struct node *node, enum raft_change_type type)
{
    if (answer_if_drone(request, node))
        return;
    start(request, node, &(struct raft_change){.type = type, .member.id = find_member(request, node)});
}

void handle_promote_member(struct hive_request *request, void *context)
{
    change_named(request, context, RAFT_CHANGE_PROMOTE);
}

void handle_remove_member(struct hive_request *request, void *context)
{
    change_named(request, context, RAFT_CHANGE_REMOVE);
}

/* ---- POST /members/ID/transfer ---- */

static void on_transferred(const struct queen_answer *answer, void *context)
{
    static const char *const failures[] = {
        [TRANSFER_TIMED_OUT] = "timed out; it may still cause an election",
        [TRANSFER_LOST_ELECTION] = "another queen won the election",
    };
    struct hive_request *request = context;
    if (answer->transfer_failure) { /* clients know the type from a transfer that cannot begin */
        hive_request_reply_problem(request, 409, "not-caught-up", "the handover began, but %s",
                                   failures[answer->transfer_failure]);
        return;
    }
    if (answer_unless_changed(request, answer))
        return;
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"result\":\"OK\",\"leader\":");
    if (answer->leader)
        hive_json_append_string(&json, answer->leader, strlen(answer->leader));
    else
        hive_buffer_append_text(&json, "null");
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

void handle_transfer_leadership(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (answer_if_drone(request, node))
        return;
    bool is_best = strcmp(hive_request_segment(request, 0, NULL), BEST) == 0;
    raft_id to = is_best ? 0 : find_member(request, node);
    /* This succeeds if the queen is already leader, so that the request can be repeated. */
    if (to == queen_id(node->queen))
        queen_read(node->queen, false, on_transferred, request);
    else
        queen_transfer(node->queen, to, on_transferred, request);
}
