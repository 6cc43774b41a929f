/* Encodes and decodes commands, the data of log entries of type COMMAND. The format is on disks: a change
 * needs a new version number, and old versions stay readable.
 *
 * Numbers are little-endian and unsigned unless said otherwise. Every command starts with a head of 10 bytes:
 *
 *     offset  bytes
 *          0      1  version of this format: 1 without an idempotency key, 2 with one
 *          1      1  type, enum fsm_command_type
 *          2      8  time_ms, signed
 *
 * Version 2 continues with the idempotency key: its length, 1 to 64, in 1 byte, then printable ASCII
 * characters.
 *
 * Then the fields of its type, without gaps, and nothing after them:
 *
 *     KV_PUT          key value condition
 *     KV_DELETE       key condition
 *     DRONE_REGISTER  drone name version unused capacity
 *     DRONE_REMOVE    drone
 *     TASK_SUBMIT     name text
 *     TASK_ASSIGN     task drone
 *     TASK_UPDATE     task attempt drone state detail
 *     TASK_RELEASE    task
 *     TASK_CREATE     name kind restart replicas spec
 *     TASK_REPORT     task attempt drone state detail exit_code signal ports
 *     TASK_STOP       task
 *     TASK_SPAWN      task
 *     TASK_SCALE      task replicas
 *     DRONE_DRAIN     drone drain
 *     TASK_CHANGE     task kind spec
 *     TASK_RESTART    task
 *     ENTRY           external text
 *     LEASE_GRANT     ttl_ms
 *     LEASE_RENEW     lease
 *     LEASE_REVOKE    lease
 *     KV_PUT_LEASED   key value condition lease ttl_ms
 *     KV_EXPIRE       key lease
 *     TXN             compare success failure
 *     KV_COMPARE      key value condition
 *     KV_GET          key
 *     SERVICE_STEP    task step instance slot revision replicas instances ready_instances
 *     SERVICE_ROLLBACK task revision
 *     TASK_PROGRESS   task attempt drone is_ready restarts detail ports
 *     TASK_MOVE       task attempt
 *     TASK_GIVE_UP    task attempt
 *     DATA_ASSIGN     task drone store
 *     DATA_DELETE, DATA_DELETED, DATA_ABANDON  key
 *     SCHEDULE_CREATE name kind restart spec cron zone
 *     SCHEDULE_CHANGE task kind restart spec cron zone
 *     SCHEDULE_STEP   task step changed_index served_ms
 *     KV_DELETE_PREFIX key value
 *     PROJECT_OPEN    key value
 *     PROJECT_PIECE   key slot value
 *     PROJECTS_SWEEP  ttl_ms
 *     DATA_START      task drone store generation
 *     DATA_MARKED     key generation
 *     DATA_HOLD       key condition ttl_ms
 *     DATA_ADOPT      key condition drone store value generation
 *     DRONE_ARRIVE    drone name version capacity hostname former
 *     DATA_UNUSED     task attempt
 *     DATA_INHERIT    as DATA_ADOPT, then name
 *     DATA_REPLACE    as DATA_ADOPT, then sees_replaced_copy
 *
 *     key, value, text, spec 4 bytes: length; then the bytes
 *     drone, name, version, store, cron, zone,
 *     hostname, former,
 *     kind, detail, ports    the same, without NUL
 *     unused                 the same, written empty and ignored: the drone's secret, up to version 0.3
 *     condition              1 byte: enum fsm_condition; FSM_IF_INDEX alone is followed by 8: the index
 *     changed_index, served_ms, generation,
 *     task, lease, instance  8 bytes
 *     capacity, attempt,
 *     exit_code, signal,
 *     replicas, drain,
 *     step, slot, revision,
 *     instances, ready_instances,
 *     is_ready, restarts,
 *     sees_replaced_copy,
 *     external, ttl_ms       4 bytes
 *     compare, success,
 *     failure                4 bytes: length; then commands, each after its own length in 4 bytes
 *     state                  1 byte: enum fsm_task_state, but ASSIGNED
 *     restart                1 byte: enum fsm_restart
 *
 * The table below has the minimum and maximum lengths. */
#include "state/command.h"

#include <assert.h>
#include <errno.h>

#include "state/bytes.h"
#include "state/projects.h"
#include "state/services.h"

enum { VERSION_PLAIN = 1, VERSION_KEYED = 2 };

#define FIELDS_MAX 8
#define LIST_BYTES (2 * HIVE_BODY_BYTES) /* more than any request can have */

enum kind {
    KIND_NONE,
    KIND_BYTES,
    KIND_TEXT,
    KIND_U32,
    KIND_U64,
    KIND_CONDITION,
    KIND_STATE,
    KIND_RESTART,
    KIND_UNUSED,
    KIND_COMPARISONS,
    KIND_OPERATIONS,
};

struct field {
    enum kind kind;
    const char *name;
    /* The offset in struct fsm_command, for KIND_BYTES to KIND_U64, and lists. */
    size_t offset;
    /* Length; of KIND_BYTES, KIND_TEXT, and lists. */
    size_t min, max;
};

#define FIELD(kind, member) kind, #member, offsetof(struct fsm_command, member)
#define ADOPTION_FIELDS                                                                                      \
    {FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1}, {.kind = KIND_CONDITION, .name = "condition"},      \
        {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},                                                \
        {FIELD(KIND_TEXT, store), 1, FSM_STORE_BYTES - 1},                                                   \
        {FIELD(KIND_TEXT, value), 1, FSM_DIRECTORY_BYTES - 1},                                               \
    {                                                                                                        \
        FIELD(KIND_U64, generation), 0, 0                                                                    \
    }

static const struct field fields[][FIELDS_MAX] = {
    [FSM_KV_PUT] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES},
                    {FIELD(KIND_BYTES, value), 0, HIVE_VALUE_BYTES},
                    {.kind = KIND_CONDITION, .name = "condition"}},
    [FSM_KV_DELETE] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES},
                       {.kind = KIND_CONDITION, .name = "condition"}},
    [FSM_DRONE_REGISTER] = {{FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                            {FIELD(KIND_TEXT, name), 1, HIVE_NAME_BYTES - 1},
                            {FIELD(KIND_TEXT, version), 0, HIVE_NAME_BYTES - 1},
                            {.kind = KIND_UNUSED, .name = "unused", .max = HIVE_TOKEN_BYTES - 1},
                            {FIELD(KIND_U32, capacity), 0, 0}},
    [FSM_DRONE_REMOVE] = {{FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1}},
    [FSM_TASK_SUBMIT] = {{FIELD(KIND_TEXT, name), 0, HIVE_NAME_BYTES - 1},
                         {FIELD(KIND_BYTES, text), 0, HIVE_TASK_TEXT_BYTES}},
    [FSM_TASK_ASSIGN] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1}},
    [FSM_TASK_UPDATE] = {{FIELD(KIND_U64, task), 0, 0},
                         {FIELD(KIND_U32, attempt), 0, 0},
                         {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                         {.kind = KIND_STATE, .name = "state"},
                         {FIELD(KIND_TEXT, detail), 0, HIVE_ERROR_BYTES - 1}},
    [FSM_TASK_RELEASE] = {{FIELD(KIND_U64, task), 0, 0}},
    [FSM_TASK_CREATE] = {{FIELD(KIND_TEXT, name), 0, HIVE_NAME_BYTES - 1},
                         {FIELD(KIND_TEXT, kind), 1, HIVE_TASK_KIND_BYTES - 1},
                         {.kind = KIND_RESTART, .name = "restart"},
                         {FIELD(KIND_U32, replicas), 0, 0},
                         {FIELD(KIND_BYTES, spec), 1, HIVE_TASK_TEXT_BYTES}},
    [FSM_TASK_REPORT] = {{FIELD(KIND_U64, task), 0, 0},
                         {FIELD(KIND_U32, attempt), 0, 0},
                         {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                         {.kind = KIND_STATE, .name = "state"},
                         {FIELD(KIND_TEXT, detail), 0, HIVE_ERROR_BYTES - 1},
                         {FIELD(KIND_U32, exit_code), 0, 0},
                         {FIELD(KIND_U32, signal), 0, 0},
                         {FIELD(KIND_TEXT, ports), 0, HIVE_TASK_PORTS_BYTES - 1}},
    [FSM_TASK_STOP] = {{FIELD(KIND_U64, task), 0, 0}},
    [FSM_TASK_SPAWN] = {{FIELD(KIND_U64, task), 0, 0}},
    [FSM_TASK_SCALE] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_U32, replicas), 0, 0}},
    [FSM_TASK_CHANGE] = {{FIELD(KIND_U64, task), 0, 0},
                         {FIELD(KIND_TEXT, kind), 1, HIVE_TASK_KIND_BYTES - 1},
                         {FIELD(KIND_BYTES, spec), 1, HIVE_TASK_TEXT_BYTES}},
    [FSM_DRONE_DRAIN] = {{FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                         {FIELD(KIND_U32, drain), 0, 0}},
    [FSM_TASK_RESTART] = {{FIELD(KIND_U64, task), 0, 0}},
    [FSM_ENTRY] = {{FIELD(KIND_U32, external), 0, 0}, {FIELD(KIND_BYTES, text), 0, HIVE_VALUE_BYTES}},
    [FSM_LEASE_GRANT] = {{FIELD(KIND_U32, ttl_ms), 0, 0}},
    [FSM_LEASE_RENEW] = {{FIELD(KIND_U64, lease), 0, 0}},
    [FSM_LEASE_REVOKE] = {{FIELD(KIND_U64, lease), 0, 0}},
    [FSM_KV_PUT_LEASED] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES},
                           {FIELD(KIND_BYTES, value), 0, HIVE_VALUE_BYTES},
                           {.kind = KIND_CONDITION, .name = "condition"},
                           {FIELD(KIND_U64, lease), 0, 0},
                           {FIELD(KIND_U32, ttl_ms), 0, 0}},
    [FSM_KV_EXPIRE] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES}, {FIELD(KIND_U64, lease), 0, 0}},
    [FSM_TXN] = {{FIELD(KIND_COMPARISONS, compare), 0, LIST_BYTES},
                 {FIELD(KIND_OPERATIONS, success), 0, LIST_BYTES},
                 {FIELD(KIND_OPERATIONS, failure), 0, LIST_BYTES}},
    [FSM_KV_COMPARE] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES},
                        {FIELD(KIND_BYTES, value), 0, HIVE_VALUE_BYTES},
                        {.kind = KIND_CONDITION, .name = "condition"}},
    [FSM_KV_GET] = {{FIELD(KIND_BYTES, key), 1, HIVE_KEY_BYTES}},
    [FSM_SERVICE_STEP] = {{FIELD(KIND_U64, task), 0, 0},
                          {FIELD(KIND_U32, step), 0, 0},
                          {FIELD(KIND_U64, instance), 0, 0},
                          {FIELD(KIND_U32, slot), 0, 0},
                          {FIELD(KIND_U32, revision), 0, 0},
                          {FIELD(KIND_U32, replicas), 0, 0},
                          {FIELD(KIND_U32, instances), 0, 0},
                          {FIELD(KIND_U32, ready_instances), 0, 0}},
    [FSM_SERVICE_ROLLBACK] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_U32, revision), 0, 0}},
    [FSM_TASK_PROGRESS] = {{FIELD(KIND_U64, task), 0, 0},
                           {FIELD(KIND_U32, attempt), 0, 0},
                           {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                           {FIELD(KIND_U32, is_ready), 0, 0},
                           {FIELD(KIND_U32, restarts), 0, 0},
                           {FIELD(KIND_TEXT, detail), 0, HIVE_ERROR_BYTES - 1},
                           {FIELD(KIND_TEXT, ports), 0, HIVE_TASK_PORTS_BYTES - 1}},
    [FSM_TASK_MOVE] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_U32, attempt), 0, 0}},
    [FSM_TASK_GIVE_UP] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_U32, attempt), 0, 0}},
    [FSM_DATA_ASSIGN] = {{FIELD(KIND_U64, task), 0, 0},
                         {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                         {FIELD(KIND_TEXT, store), 1, FSM_STORE_BYTES - 1}},
    [FSM_DATA_DELETE] = {{FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1}},
    [FSM_DATA_DELETED] = {{FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1}},
    [FSM_DATA_ABANDON] = {{FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1}},
    [FSM_SCHEDULE_CREATE] = {{FIELD(KIND_TEXT, name), 0, HIVE_NAME_BYTES - 1},
                             {FIELD(KIND_TEXT, kind), 1, HIVE_TASK_KIND_BYTES - 1},
                             {.kind = KIND_RESTART, .name = "restart"},
                             {FIELD(KIND_BYTES, spec), 1, HIVE_TASK_TEXT_BYTES},
                             {FIELD(KIND_TEXT, cron), 1, FSM_CRON_BYTES - 1},
                             {FIELD(KIND_TEXT, zone), 0, HIVE_NAME_BYTES - 1}},
    [FSM_SCHEDULE_CHANGE] = {{FIELD(KIND_U64, task), 0, 0},
                             {FIELD(KIND_TEXT, kind), 1, HIVE_TASK_KIND_BYTES - 1},
                             {.kind = KIND_RESTART, .name = "restart"},
                             {FIELD(KIND_BYTES, spec), 1, HIVE_TASK_TEXT_BYTES},
                             {FIELD(KIND_TEXT, cron), 1, FSM_CRON_BYTES - 1},
                             {FIELD(KIND_TEXT, zone), 0, HIVE_NAME_BYTES - 1}},
    [FSM_SCHEDULE_STEP] = {{FIELD(KIND_U64, task), 0, 0},
                           {FIELD(KIND_U32, step), 0, 0},
                           {FIELD(KIND_U64, changed_index), 0, 0},
                           {FIELD(KIND_U64, served_ms), 0, 0}},
    [FSM_KV_DELETE_PREFIX] = {{FIELD(KIND_BYTES, key), 0, HIVE_KEY_BYTES},
                              {FIELD(KIND_BYTES, value), 0, HIVE_KEY_BYTES}},
    [FSM_PROJECT_OPEN] = {{FIELD(KIND_TEXT, key), PROJECT_ID_DIGITS, PROJECT_ID_DIGITS},
                          {FIELD(KIND_BYTES, value), PROJECT_INDEX_HEAD_BYTES, PROJECT_INDEX_BYTES}},
    [FSM_PROJECT_PIECE] = {{FIELD(KIND_TEXT, key), PROJECT_ID_DIGITS, PROJECT_ID_DIGITS},
                           {FIELD(KIND_U32, slot), 0, 0},
                           {FIELD(KIND_BYTES, value), 1, PROJECT_PACKED_BYTES}},
    [FSM_PROJECTS_SWEEP] = {{FIELD(KIND_U32, ttl_ms), 0, 0}},
    [FSM_DATA_START] = {{FIELD(KIND_U64, task), 0, 0},
                        {FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                        {FIELD(KIND_TEXT, store), 1, FSM_STORE_BYTES - 1},
                        {FIELD(KIND_U64, generation), 0, 0}},
    [FSM_DATA_MARKED] = {{FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1},
                         {FIELD(KIND_U64, generation), 0, 0}},
    [FSM_DATA_HOLD] = {{FIELD(KIND_TEXT, key), 1, FSM_FULL_NAME_BYTES - 1},
                       {.kind = KIND_CONDITION, .name = "condition"},
                       {FIELD(KIND_U32, ttl_ms), 0, 0}},
    [FSM_DATA_ADOPT] = {ADOPTION_FIELDS},
    [FSM_DRONE_ARRIVE] = {{FIELD(KIND_TEXT, drone), 1, HIVE_ADDRESS_BYTES - 1},
                          {FIELD(KIND_TEXT, name), 1, HIVE_NAME_BYTES - 1},
                          {FIELD(KIND_TEXT, version), 0, HIVE_NAME_BYTES - 1},
                          {FIELD(KIND_U32, capacity), 0, 0},
                          {FIELD(KIND_TEXT, hostname), 0, HIVE_NAME_BYTES - 1},
                          {FIELD(KIND_TEXT, former), 0, HIVE_ADDRESS_BYTES - 1}},
    [FSM_DATA_UNUSED] = {{FIELD(KIND_U64, task), 0, 0}, {FIELD(KIND_U32, attempt), 0, 0}},
    [FSM_DATA_INHERIT] = {ADOPTION_FIELDS, {FIELD(KIND_TEXT, name), 0, HIVE_NAME_BYTES - 1}},
    [FSM_DATA_REPLACE] = {ADOPTION_FIELDS, {FIELD(KIND_U32, sees_replaced_copy), 0, 0}},
};

#define TYPE_COUNT (sizeof fields / sizeof *fields)

static void put_field(struct hive_buffer *buffer, const struct field *field,
                      const struct fsm_command *command)
{
    const void *member = (const char *)command + field->offset;
    const struct fsm_bytes *bytes = member;

    switch (field->kind) {
    case KIND_NONE:
        break;
    case KIND_BYTES:
    case KIND_TEXT:
    case KIND_COMPARISONS:
    case KIND_OPERATIONS:
        bytes_put_string(buffer, *bytes);
        break;
    case KIND_U32:
        bytes_put_number(buffer, *(const uint32_t *)member, 4);
        break;
    case KIND_U64:
        bytes_put_number(buffer, *(const uint64_t *)member, 8);
        break;
    case KIND_CONDITION:
        bytes_put_number(buffer, command->condition, 1);
        if (command->condition == FSM_IF_INDEX)
            bytes_put_number(buffer, command->condition_index, 8);
        break;
    case KIND_STATE:
        bytes_put_number(buffer, command->state, 1);
        break;
    case KIND_RESTART:
        bytes_put_number(buffer, command->restart, 1);
        break;
    case KIND_UNUSED:
        bytes_put_string(buffer, (struct fsm_bytes){0});
        break;
    }
}

bool fsm_is_idempotency_key(struct fsm_bytes key)
{
    if (key.size < 1 || key.size > HIVE_IDEMPOTENCY_KEY_BYTES)
        return false;
    for (size_t i = 0; i < key.size; i++)
        if (key.data[i] < ' ' || key.data[i] > '~')
            return false;
    return true;
}

void fsm_command_encode(const struct fsm_command *command, struct hive_buffer *buffer)
{
    const struct fsm_bytes *key = &command->idempotency_key;

    assert(command->type > 0 && command->type < TYPE_COUNT);
    assert(key->size <= HIVE_IDEMPOTENCY_KEY_BYTES);
    bytes_put_number(buffer, key->size ? VERSION_KEYED : VERSION_PLAIN, 1);
    bytes_put_number(buffer, command->type, 1);
    bytes_put_number(buffer, (uint64_t)command->time_ms, 8);
    if (key->size) {
        bytes_put_number(buffer, key->size, 1);
        hive_buffer_append(buffer, key->data, key->size);
    }
    for (size_t i = 0; i < FIELDS_MAX && fields[command->type][i].kind; i++)
        put_field(buffer, &fields[command->type][i], command);
}

/* False if the field is incomplete or has an invalid value. */
static bool get_field(struct bytes_reader *reader, const struct field *field, struct fsm_command *command)
{
    void *member = (char *)command + field->offset;
    struct fsm_bytes unused;

    switch (field->kind) {
    case KIND_NONE:
        break;
    case KIND_BYTES:
        return bytes_get_string(reader, field->min, field->max, member);
    case KIND_TEXT:
        return bytes_get_text(reader, field->min, field->max, member);
    case KIND_U32:
        *(uint32_t *)member = (uint32_t)bytes_get_number(reader, 4);
        break;
    case KIND_U64:
        *(uint64_t *)member = bytes_get_number(reader, 8);
        break;
    case KIND_CONDITION:
        command->condition = (enum fsm_condition)bytes_get_number(reader, 1);
        if (command->condition == FSM_IF_INDEX)
            command->condition_index = bytes_get_number(reader, 8);
        return !reader->is_short &&
               command->condition <= (command->type == FSM_KV_COMPARE ? FSM_IF_VALUE : FSM_IF_EXISTS);
    case KIND_STATE:
        command->state = (enum fsm_task_state)bytes_get_number(reader, 1);
        return command->state >= FSM_TASK_PENDING && command->state <= FSM_TASK_LOST &&
               command->state != FSM_TASK_ASSIGNED;
    case KIND_RESTART:
        command->restart = (enum fsm_restart)bytes_get_number(reader, 1);
        return !reader->is_short && command->restart <= FSM_RESTART_ALWAYS;
    case KIND_UNUSED:
        return bytes_get_text(reader, field->min, field->max, &unused);
    case KIND_COMPARISONS:
    case KIND_OPERATIONS:
        return bytes_get_string(reader, field->min, field->max, member) &&
               fsm_list_is_valid(*(struct fsm_bytes *)member, field->kind == KIND_COMPARISONS);
    }
    return !reader->is_short;
}

static bool get_idempotency_key(struct bytes_reader *reader, struct fsm_bytes *key)
{
    key->size = bytes_get_number(reader, 1);
    key->data = (const char *)bytes_get(reader, key->size);
    return !reader->is_short && fsm_is_idempotency_key(*key);
}

int fsm_command_decode(const void *data, size_t bytes, struct fsm_command *command, struct hive_error *error)
{
    struct bytes_reader reader = {.data = data, .left = bytes};

    *command = (struct fsm_command){0};
    uint64_t version = bytes_get_number(&reader, 1);
    uint64_t type = bytes_get_number(&reader, 1);
    command->time_ms = (int64_t)bytes_get_number(&reader, 8);
    if (reader.is_short)
        return hive_error_set(error, -EINVAL, "a command of %zu bytes is too short", bytes);
    if (version != VERSION_PLAIN && version != VERSION_KEYED)
        return hive_error_set(error, -EINVAL, "a command of format %u: this version knows formats up to %u",
                              (unsigned)version, VERSION_KEYED);
    if (type == 0 || type >= TYPE_COUNT)
        return hive_error_set(error, -EINVAL, "no command has type %u", (unsigned)type);
    command->type = (enum fsm_command_type)type;
    if (version == VERSION_KEYED && !get_idempotency_key(&reader, &command->idempotency_key))
        return hive_error_set(error, -EINVAL, "a command of type %u has an invalid idempotency key",
                              (unsigned)type);
    for (size_t i = 0; i < FIELDS_MAX && fields[type][i].kind; i++)
        if (!get_field(&reader, &fields[type][i], command))
            return hive_error_set(error, -EINVAL, "a command of type %u is cut short or out of range in '%s'",
                                  (unsigned)type, fields[type][i].name);
    if (reader.left)
        return hive_error_set(error, -EINVAL, "a command of type %u has %zu bytes too many", (unsigned)type,
                              reader.left);
    return 0;
}

unsigned fsm_command_format(const void *data, size_t bytes)
{
    unsigned type = bytes > 1 ? ((const unsigned char *)data)[1] : 0;
    if (type > FSM_DATA_UNUSED)
        return 7;
    if (type > FSM_DATA_ADOPT)
        return 6;
    if (type > FSM_KV_DELETE_PREFIX)
        return 5;
    return type >= FSM_SERVICE_STEP   ? 4
           : type >= FSM_TXN          ? 3
           : type >= FSM_TASK_CREATE  ? 2
           : type >= FSM_TASK_RELEASE ? 1
                                      : 0;
}

bool fsm_is_for_scheduler(enum fsm_command_type type)
{
    return (type >= FSM_DRONE_REGISTER && type <= FSM_TASK_RESTART) ||
           (type >= FSM_SERVICE_STEP && type <= FSM_SCHEDULE_STEP) ||
           (type >= FSM_DATA_START && type <= FSM_DATA_REPLACE);
}

uint64_t fsm_command_fingerprint(const void *data, size_t bytes)
{
    struct bytes_reader reader = {.data = data, .left = bytes};

    uint64_t version = bytes_get_number(&reader, 1);
    uint64_t type = bytes_get_number(&reader, 1);
    bytes_get(&reader, 8);
    if (version == VERSION_KEYED)
        bytes_get(&reader, bytes_get_number(&reader, 1));
    assert(!reader.is_short);
    /* Each argument has exactly one encoding, so equal arguments have equal bytes. */
    return bytes_hash(type, reader.data, reader.left);
}
