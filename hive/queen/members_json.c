/* Queens decide by these answers whether to form or join a group, so an answer is accepted only
 * if all of it is consistent. */
#include "queen/members_json.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>

#include "base/json.h"
#include "hive/address.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "raft/configuration.h"
#include "raft/raft.h"

/* The largest integer that a JSON number holds exactly. Ids are strings, but clients may convert them. */
#define ID_MAX ((INT64_C(1) << 53) - 1)

const char *const membership_status_names[] = {
    [RAFT_STATUS_NONE] = "none",
    [RAFT_STATUS_LEARNER] = "learner",
    [RAFT_STATUS_VOTER] = "voter",
    [RAFT_STATUS_REMOVED] = "removed",
    NULL,
};

/* ---- writing ---- */

static void append_member(struct hive_buffer *json, const struct raft_member *member)
{
    if (json->data[json->size - 1] == '}')
        hive_buffer_append_text(json, ",");
    hive_buffer_format(json, "{\"id\":\"%" PRIu64 "\"", member->id);
    json_append_text_or_null(json, "address", member->address);
    hive_buffer_format(json, ",\"kind\":\"%s\"", raft_member_kind_names[member->kind]);
}

/* The replication progress of a member. Only the leader knows it. */
static void append_progress(struct hive_buffer *json, const struct queen_status *status, raft_id id)
{
    if (id == status->id) {
        hive_buffer_format(json, ",\"match_index\":%" PRIu64, status->last);
        return;
    }
    for (size_t i = 0; i < status->peer_count; i++)
        if (status->peers[i].id == id)
            hive_buffer_format(json, ",\"match_index\":%" PRIu64 ",\"last_ack_ms\":%" PRId64,
                               status->peers[i].match, status->peers[i].last_ack_ms);
}

static void append_members(struct hive_buffer *json, const struct queen_status *status,
                           const struct raft_configuration *members)
{
    hive_buffer_append_text(json, "\"members\":[");
    for (size_t i = 0; i < members->count; i++) {
        const struct raft_member *member = &members->members[i];
        append_member(json, member);
        hive_buffer_format(json, ",\"leader\":%s",
                           strcmp(member->address, status->leader) == 0 ? "true" : "false");
        if (status->role == RAFT_LEADER)
            append_progress(json, status, member->id);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]");
}

void members_append_json(struct hive_buffer *json, const char *address, const struct queen_status *status,
                         const struct raft_configuration *members, const struct raft_configuration *bootstrap)
{
    hive_buffer_format(json, "{\"id\":\"%" PRIu64 "\"", status->id);
    json_append_text_or_null(json, "address", address);
    hive_buffer_format(json, ",\"standing\":\"%s\"", membership_status_names[status->standing]);
    json_append_text_or_null(json, "leader", status->leader);
    hive_buffer_format(json,
                       ",\"now_ms\":%" PRId64 ",\"last_index\":%" PRIu64 ",\"commit_index\":%" PRIu64
                       ",\"configuration\":{\"index\":%" PRIu64 ",",
                       status->now_ms, status->last, status->commit, members->index);
    append_members(json, status, members);
    hive_buffer_append_text(json, "},\"founding\":");
    if (bootstrap->count == 0) {
        hive_buffer_append_text(json, "null}");
        return;
    }
    hive_buffer_append_text(json, "{\"members\":[");
    for (size_t i = 0; i < bootstrap->count; i++) {
        append_member(json, &bootstrap->members[i]);
        hive_buffer_append_text(json, "}");
    }
    hive_buffer_append_text(json, "]}}");
}

/* ---- reading ---- */

raft_id members_parse_id(const char *text)
{
    char *end;
    errno = 0;
    unsigned long long id = *text >= '1' && *text <= '9' ? strtoull(text, &end, 10) : 0;
    return id && !errno && !*end && id <= ID_MAX ? id : 0;
}

static int name_index(const char *const *names, const char *name)
{
    for (int i = 0; names[i]; i++)
        if (strcmp(names[i], name) == 0)
            return i;
    return -1;
}

static int parse_identity(const cJSON *json, raft_id *id, char address[HIVE_ADDRESS_BYTES],
                          struct hive_error *error)
{
    const char *id_text, *address_text;
    struct hive_address parsed;
    if (hive_json_string(json, "id", &id_text, error) ||
        hive_json_string(json, "address", &address_text, error))
        return -EINVAL;
    *id = members_parse_id(id_text);
    if (!*id)
        return hive_error_set(error, -EINVAL, "\"id\" must be a decimal number of up to 53 bits, as a text");
    if (hive_address_parse(address_text, &parsed, error))
        return hive_error_prefix(error, -EINVAL, "\"address\"");
    if (parsed.port == 0 || strlen(address_text) >= HIVE_ADDRESS_BYTES)
        return hive_error_set(error, -EINVAL, "\"address\" is not an address to connect to");
    snprintf(address, HIVE_ADDRESS_BYTES, "%s", address_text);
    return 0;
}

static int parse_member(const cJSON *json, struct raft_configuration *configuration, struct hive_error *error)
{
    struct raft_member *member = &configuration->members[configuration->count];
    const char *kind;
    raft_id id;
    char address[HIVE_ADDRESS_BYTES];
    if (configuration->count == HIVE_QUEENS)
        return hive_error_set(error, -EINVAL, "\"members\" has more than %d entries", HIVE_QUEENS);
    if (parse_identity(json, &id, address, error) || hive_json_string(json, "kind", &kind, error))
        return -EINVAL;
    int known = name_index(raft_member_kind_names + RAFT_MEMBER_VOTER, kind);
    if (known < 0)
        return hive_error_set(error, -EINVAL, "\"kind\" must be voter, joining or learner");
    if (raft_configuration_find(configuration, id) || raft_configuration_find_address(configuration, address))
        return hive_error_set(error, -EINVAL, "\"members\" has id %" PRIu64 " or address %s twice", id,
                              address);
    member->id = id;
    member->kind = (enum raft_member_kind)(RAFT_MEMBER_VOTER + known);
    memcpy(member->address, address, sizeof address);
    configuration->count++;
    return 0;
}

static int parse_members(const cJSON *json, struct raft_configuration *configuration,
                         struct hive_error *error)
{
    const cJSON *members, *member;
    if (hive_json_array(json, "members", &members, error))
        return -EINVAL;
    cJSON_ArrayForEach(member, members) {
        if (!cJSON_IsObject(member))
            return hive_error_set(error, -EINVAL, "\"members\" must be objects");
        if (parse_member(member, configuration, error))
            return -EINVAL;
    }
    return 0;
}

static int parse(const cJSON *json, struct members_answer *answer, struct hive_error *error)
{
    const char *standing;
    const cJSON *configuration, *bootstrap = NULL;
    int64_t index, commit = 0;
    if (parse_identity(json, &answer->id, answer->address, error) ||
        hive_json_string(json, "standing", &standing, error) ||
        hive_json_object(json, "configuration", &configuration, error) ||
        hive_json_int(configuration, "index", 0, INT64_MAX, &index, error) ||
        hive_json_int(json, "commit_index", 0, INT64_MAX, &commit, error) == -EINVAL)
        return -EINVAL;
    int known = name_index(membership_status_names, standing);
    if (known < 0)
        return hive_error_set(error, -EINVAL, "\"standing\" has an unknown value");
    answer->standing = (enum raft_membership_status)known;
    answer->configuration.index = (raft_index)index;
    answer->commit = (raft_index)commit;
    if (parse_members(configuration, &answer->configuration, error))
        return hive_error_prefix(error, -EINVAL, "\"configuration\"");
    if (hive_json_object(json, "founding", &bootstrap, error) == -EINVAL)
        return -EINVAL;
    if (bootstrap && parse_members(bootstrap, &answer->bootstrap, error))
        return hive_error_prefix(error, -EINVAL, "\"founding\"");
    if (bootstrap && answer->bootstrap.count == 0)
        return hive_error_set(error, -EINVAL, "\"founding\" lists no queens");
    return 0;
}

int members_parse(const char *text, size_t bytes, struct members_answer *answer, struct hive_error *error)
{
    *answer = (struct members_answer){0};
    cJSON *json = hive_json_parse_object(text, bytes, error);
    int result = json ? parse(json, answer, error) : -EINVAL;
    cJSON_Delete(json);
    return result;
}

/* ---- comparing ---- */

bool members_are_equal(const struct raft_configuration *a, const struct raft_configuration *b)
{
    if (a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++) {
        const struct raft_member *member = &a->members[i], *other = raft_configuration_find(b, member->id);
        if (!other || other->kind != member->kind || strcmp(other->address, member->address) != 0)
            return false;
    }
    return true;
}

static bool knows(const struct members_answer *answer, raft_id id)
{
    return raft_configuration_find(&answer->configuration, id) ||
           raft_configuration_find(&answer->bootstrap, id);
}

bool members_share_group(const struct members_answer *a, const struct members_answer *b)
{
    if (knows(a, b->id) || knows(b, a->id))
        return true;
    for (size_t i = 0; i < a->configuration.count; i++)
        if (knows(b, a->configuration.members[i].id))
            return true;
    for (size_t i = 0; i < a->bootstrap.count; i++)
        if (knows(b, a->bootstrap.members[i].id))
            return true;
    return false;
}
