/* Transactions: if all comparisons hold, the operations of one list are applied, and otherwise those of the
 * other list. All of this is one log entry, so no other command can come in between.
 *
 * All keys are looked up before the first change. If one operation cannot be applied, none is. So a
 * transaction reads the state before it. Since it changes a key at most once, this lookup also gives the
 * result of each operation: a key without an index is created.
 *
 * The details of the result begin with the comparison that did not hold, if there is one. Then each operation
 * follows. Each of them has an index in 8 bytes (0: no such key), and for KV_GET the length of the value in 4
 * bytes and the value. */
#include <assert.h>

#include "hive/bytes.h"
#include "state/tables.h"

/* ---- lists ---- */

void fsm_list_add(struct hive_buffer *list, const struct fsm_command *command)
{
    size_t at = list->size;
    assert(command->time_ms == 0 &&
           command->idempotency_key.size == 0); /* so that a repetition has the same bytes */
    bytes_put_number(list, 0, 4);
    fsm_command_encode(command, list);
    put_u32((uint8_t *)list->data + at, (uint32_t)(list->size - at - 4));
}

bool fsm_list_next(struct fsm_bytes *list, struct fsm_command *command)
{
    struct bytes_reader reader = {.data = (const unsigned char *)list->data, .left = list->size};
    struct fsm_bytes bytes;
    /* No transactions within transactions: decoding would be recursive. */
    if (!bytes_get_string(&reader, 2, SIZE_MAX, &bytes) || bytes.data[1] == FSM_TXN ||
        fsm_command_decode(bytes.data, bytes.size, command, NULL))
        return false;
    *list = (struct fsm_bytes){(const char *)reader.data, reader.left};
    return true;
}

static bool is_change(const struct fsm_command *step)
{
    return step->type == FSM_KV_PUT || step->type == FSM_KV_PUT_LEASED || step->type == FSM_KV_DELETE;
}

bool fsm_list_is_valid(struct fsm_bytes list, bool is_comparison)
{
    struct fsm_bytes changed[HIVE_TXN_STEPS];
    struct fsm_command step;
    size_t change_count = 0;
    for (size_t count = 0; list.size > 0; count++) {
        if (count == HIVE_TXN_STEPS || !fsm_list_next(&list, &step) || step.time_ms != 0 ||
            step.idempotency_key.size > 0)
            return false;
        if (is_comparison ? step.type != FSM_KV_COMPARE
                          : step.condition != FSM_ALWAYS || !(is_change(&step) || step.type == FSM_KV_GET))
            return false;
        for (size_t i = 0; is_change(&step) && i < change_count; i++)
            if (fsm_bytes_compare(changed[i], step.key) == 0)
                return false;
        if (is_change(&step))
            changed[change_count++] = step.key;
    }
    return true;
}

/* ---- applying ---- */

static void add_detail(struct fsm *fsm, const struct fsm_command *step)
{
    struct fsm_kv entry = {0};
    fsm_kv_get(fsm, step->key, &entry);
    bytes_put_number(&fsm->txn_details, entry.modified_index, 8);
    if (step->type == FSM_KV_GET)
        bytes_put_string(&fsm->txn_details, entry.value);
}

/* The number of the first comparison that does not hold, from 1; 0: all do. */
static uint32_t find_unmet(struct fsm *fsm, uint64_t index, struct fsm_bytes comparisons)
{
    struct fsm_command step;
    for (uint32_t number = 1; fsm_list_next(&comparisons, &step); number++) {
        struct fsm_result found = {0};
        kv_look(fsm, index, &step, &found);
        if (found.status == FSM_CONFLICT) {
            add_detail(fsm, &step);
            return number;
        }
    }
    return 0;
}

/* Looks up all keys. If the result is not OK, the operations cannot be applied, and nothing was changed. */
static enum fsm_status prepare(struct fsm *fsm, uint64_t index, struct fsm_bytes operations)
{
    bool needs_lease = false;
    uint32_t ttl_ms = 0;
    struct fsm_command step;
    struct fsm_lease lease;
    while (fsm_list_next(&operations, &step)) {
        add_detail(fsm, &step);
        if (fsm->txn_details.size > HIVE_TXN_RESULT_BYTES)
            return FSM_FULL;
        if (step.type != FSM_KV_PUT_LEASED)
            continue;
        if (step.lease && (!fsm_lease_get(fsm, step.lease, &lease) || lease.left_ms == 0))
            return FSM_NOT_FOUND;
        if (step.lease == 0)
            ttl_ms = step.ttl_ms;
        needs_lease |= step.lease == 0;
    }
    /* All new keys share it. */
    return needs_lease && !leases_add(fsm, index, ttl_ms) ? FSM_FULL : FSM_OK;
}

void txn_apply(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct fsm_command step;
    result->unmet = find_unmet(fsm, index, command->compare);
    struct fsm_bytes operations = result->unmet ? command->failure : command->success;
    result->status = prepare(fsm, index, operations);
    if (result->status != FSM_OK)
        return;
    while (fsm_list_next(&operations, &step)) {
        struct fsm_result done = {0};
        if (is_change(&step))
            (step.type == FSM_KV_DELETE ? kv_delete : kv_put)(fsm, index, &step, &done);
        assert(done.status == FSM_OK || step.type == FSM_KV_DELETE);
    }
    result->index = index;
    result->details = (struct fsm_bytes){fsm->txn_details.data, fsm->txn_details.size};
}

/* ---- reading ---- */

bool fsm_txn_each(const struct fsm_command *txn, const struct fsm_result *result,
                  void (*visit)(const struct fsm_txn_step *step, void *context), void *context)
{
    struct bytes_reader details = {.data = (const unsigned char *)result->details.data,
                                   .left = result->details.size};
    struct fsm_bytes comparisons = txn->compare, operations = result->unmet ? txn->failure : txn->success;
    struct fsm_txn_step step = {0};
    for (uint32_t i = 0; i < result->unmet; i++)
        if (!fsm_list_next(&comparisons, &step.command))
            return false;
    bool has_step = result->unmet > 0 || fsm_list_next(&operations, &step.command);
    while (has_step) {
        step.index = bytes_get_number(&details, 8);
        step.value = (struct fsm_bytes){0};
        if (step.command.type == FSM_KV_GET)
            bytes_get_string(&details, 0, SIZE_MAX, &step.value);
        if (details.is_short)
            return false;
        visit(&step, context);
        has_step = fsm_list_next(&operations, &step.command);
    }
    return details.left == 0;
}
