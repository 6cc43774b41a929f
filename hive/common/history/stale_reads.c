/* Checks stale reads. They may return an old state, but not one that never existed, is from the future, or is
 * older than reported. */
#include "history/facts.h"
#include "hive/linearizable.h"

/* Ages are computed in whole milliseconds. */
#define ROUNDING_US 2000

/* Checks that its value was put before it ended. */
static bool check_value(const struct hive_history *history, const struct hive_history_op *read,
                        struct hive_buffer *why)
{
    if (read->status == HIVE_HISTORY_NOT_FOUND)
        return true;
    if (read->seen < 1 || read->seen > history->count)
        return facts_report(why, "a stale read returned a value that was never written", read, NULL);
    const struct hive_history_op *put = &history->ops[read->seen];
    bool is_without_effect = put->outcome == HIVE_HISTORY_REFUSED ||
                             (put->outcome == HIVE_HISTORY_DONE && put->status != HIVE_HISTORY_OK);
    if (put->key != read->key || put->type != HIVE_HISTORY_PUT || is_without_effect)
        return facts_report(why, "a stale read returned a value whose put failed", read, put);
    if (put->invoked > read->returned)
        return facts_report(why, "a stale read returned a value that was written later", read, put);
    if (put->outcome == HIVE_HISTORY_DONE && put->index != read->index)
        return facts_report(why, "a value has two indexes, so its put was applied twice", read, put);
    return true;
}

static bool is_change(const struct hive_history_op *op, unsigned key)
{
    return op->key == key && (op->type == HIVE_HISTORY_PUT || op->type == HIVE_HISTORY_DELETE) &&
           op->outcome == HIVE_HISTORY_DONE && op->status == HIVE_HISTORY_OK;
}

/* True if the key can have been deleted after the change `last` and before the end of the read. */
static bool can_be_gone(const struct hive_history *history, const struct hive_history_op *read,
                        const struct hive_history_op *last)
{
    if (last->type == HIVE_HISTORY_DELETE)
        return true;
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (op->key != read->key || op->type != HIVE_HISTORY_DELETE || op->invoked > read->returned)
            continue;
        if (op->outcome == HIVE_HISTORY_UNKNOWN || (is_change(op, read->key) && op->index > last->index))
            return true;
    }
    return false;
}

/* The read must include every change that was completed before its reported age. */
static bool check_age(const struct hive_history *history, const struct hive_history_op *read,
                      unsigned drift_per_mille, struct hive_buffer *why)
{
    int64_t age_us = read->age_ms * 1000 * 1000 / (1000 - (int64_t)drift_per_mille) + ROUNDING_US;
    const struct hive_history_op *last = NULL;

    if (read->age_ms < 0)
        return true;
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (is_change(op, read->key) && op->returned_us < read->invoked_us - age_us &&
            (!last || op->index > last->index))
            last = op;
    }
    if (!last)
        return true;
    if (read->status == HIVE_HISTORY_NOT_FOUND ? can_be_gone(history, read, last)
                                               : read->index >= last->index)
        return true;
    return facts_report(why, "a stale read is older than reported: it lacks this change", read, last);
}

bool hive_linearizable_check_stale(const struct hive_history *history, unsigned key, unsigned drift_per_mille,
                                   struct hive_buffer *why)
{
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *read = &history->ops[number];
        if (read->key == key && read->type == HIVE_HISTORY_STALE_READ && read->outcome == HIVE_HISTORY_DONE &&
            (!check_value(history, read, why) || !check_age(history, read, drift_per_mille, why)))
            return false;
    }
    return true;
}
