/* Estimates the growth of the store from a decoded command and the values that it would replace. */
#include "state/keys.h"
#include "state/projects.h"

/* The number of bytes by which this command would enlarge the store. Without `counts_old`, the value that it
 * replaces does not count: pending commands may have used its space already. */
static int64_t growth_of(const struct fsm *fsm, struct fsm_command *command, bool counts_old)
{
    struct fsm_kv old;
    enum fsm_verb verb = fsm_changed_key(command);
    if (verb != FSM_VERB_PUT && verb != FSM_VERB_DELETE)
        return (int64_t)fsm_projects_growth(fsm, command);
    int64_t after = verb == FSM_VERB_PUT ? (int64_t)fsm_kv_size(command->key, command->value) : 0;
    return counts_old && fsm_kv_get(fsm, command->key, &old)
               ? after - (int64_t)fsm_kv_size(old.key, old.value)
               : after;
}

static int64_t growth_of_all(const struct fsm *fsm, struct fsm_bytes operations, bool counts_old)
{
    struct fsm_command operation;
    int64_t growth = 0;
    while (fsm_list_next(&operations, &operation))
        growth += growth_of(fsm, &operation, counts_old);
    return growth;
}

bool fsm_exceeds_store(const struct fsm *fsm, uint64_t most, struct fsm_bytes encoded, size_t pending_bytes)
{
    uint64_t used = fsm_store_bytes(fsm) + pending_bytes;
    /* No command enlarges the store by more than this. */
    size_t growth_most = encoded.size * FSM_INDEX_GROWTH + (size_t)HIVE_TXN_STEPS * HIVE_KEY_LEAST_BYTES;
    struct fsm_command command;
    if (most == 0 || used + growth_most <= most ||
        fsm_command_decode(encoded.data, encoded.size, &command, NULL))
        return false;
    /* A single put gains nothing if its old value is gone by then, unless a transaction has taken that space.
     * So the store can exceed its size by one transaction, but not again. */
    int64_t growth = growth_of(fsm, &command, pending_bytes == 0 || fsm_store_bytes(fsm) <= most);
    if (command.type == FSM_TXN) { /* either list may be applied */
        int64_t success = growth_of_all(fsm, command.success, pending_bytes == 0),
                failure = growth_of_all(fsm, command.failure, pending_bytes == 0);
        growth = success > failure ? success : failure;
    }
    return growth > 0 && used + (uint64_t)growth > most;
}

static bool has_put(struct fsm_bytes operations)
{
    struct fsm_command operation;
    while (fsm_list_next(&operations, &operation))
        if (fsm_changed_key(&operation) == FSM_VERB_PUT)
            return true;
    return false;
}

#define SMALL_TXN_BYTES 4096
#define OPERATION_BYTES 32 /* beside its key */

/* The size up to which a transaction is worth its space in the log: that of a delete and a comparison for
 * each existing key that it deletes. */
static size_t useful_bytes(const struct fsm *fsm, const struct fsm_command *txn)
{
    struct fsm_command operation;
    size_t bytes = SMALL_TXN_BYTES;
    for (struct fsm_bytes operations = txn->success; fsm_list_next(&operations, &operation);)
        if (growth_of(fsm, &operation, true) < 0)
            bytes += 2 * (operation.key.size + OPERATION_BYTES);
    return bytes;
}

bool fsm_needs_space(const struct fsm *fsm, struct fsm_bytes encoded)
{
    struct fsm_command command;
    if (fsm_command_decode(encoded.data, encoded.size, &command, NULL))
        return false;
    switch (command.type) {
    case FSM_KV_PUT: /* a token to join is needed for a queen with a larger disk */
        return command.key.size != strlen(FSM_JOIN_TOKENS_KEY) ||
               memcmp(command.key.data, FSM_JOIN_TOKENS_KEY, command.key.size) != 0;
    case FSM_KV_PUT_LEASED:
    case FSM_ENTRY:
    case FSM_TASK_SUBMIT:
    case FSM_TASK_CREATE:
    case FSM_PROJECT_PIECE:
        return true;
    case FSM_TXN:
        return has_put(command.success) || has_put(command.failure) ||
               encoded.size > useful_bytes(fsm, &command);
    default:
        return false;
    }
}
