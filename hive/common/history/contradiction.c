/* Every put has its own value, so no search is needed (Gibbons and Korach, "Testing shared memories"). In a
 * valid order, a put and the reads of its value form a group with nothing between them. A group must come
 * before another if one of its operations ended before one of the other began. There is an order unless a
 * read precedes its put, or two groups must each come before the other. */
#include "history/contradiction.h"

#include <assert.h>
#include <stdlib.h>

#include "hive/memory.h"

/* A put together with the reads of its value. Operation 0 stands for the put of "no value", which ended
 * before all others began. */
struct group {
    const struct hive_history_op *put, *first_ended;
    uint64_t last_invoked;
};

static bool is_relevant(const struct hive_history_op *op, unsigned key)
{
    assert(op->type == HIVE_HISTORY_READ ||
           (op->type == HIVE_HISTORY_PUT && op->condition == HIVE_HISTORY_ALWAYS));
    return op->key == key && (op->type == HIVE_HISTORY_PUT ? op->outcome != HIVE_HISTORY_REFUSED
                                                           : op->outcome == HIVE_HISTORY_DONE);
}

static uint64_t value_of(const struct hive_history_op *op)
{
    return op->type == HIVE_HISTORY_PUT ? op->number : op->seen;
}

static void add(struct contradiction *found, uint64_t number)
{
    for (size_t i = 0; i < found->count; i++)
        if (found->ops[i] == number)
            return;
    if (number)
        found->ops[found->count++] = number;
}

static struct contradiction find_unwritten(const struct hive_history *history, unsigned key)
{
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *read = &history->ops[number];
        if (!is_relevant(read, key) || read->type != HIVE_HISTORY_READ || !read->seen)
            continue;
        const struct hive_history_op *put = &history->ops[read->seen <= history->count ? read->seen : 0];
        bool is_put = put->type == HIVE_HISTORY_PUT;
        if (!is_put || !is_relevant(put, key) || put->invoked > read->returned)
            return (struct contradiction){
                CONTRADICTION_UNWRITTEN, {number, put->number}, number, is_put ? 2 : 1};
    }
    return (struct contradiction){0};
}

/* Adds to `found` the operations which prove that the group `before` precedes the group `after`. Returns the
 * number of the one that belongs to `after`. */
static uint64_t add_order(struct contradiction *found, const struct hive_history *history, unsigned key,
                          const struct group *before, const struct group *after)
{
    assert(before->first_ended->returned < after->last_invoked);
    const struct hive_history_op *op = &history->ops[1];
    while (!is_relevant(op, key) || value_of(op) != after->put->number ||
           op->invoked < before->first_ended->returned)
        op++;
    add(found, before->put->number);
    add(found, before->first_ended->number);
    add(found, op->number);
    return op->number;
}

static int by_first_end(const void *one, const void *other)
{
    uint64_t a = ((const struct group *)one)->first_ended->returned;
    uint64_t b = ((const struct group *)other)->first_ended->returned;
    return (a > b) - (a < b);
}

/* Fills `groups` with a group for each value of the key, sorted by the time at which their first operation
 * ended. Returns the number of groups. */
static size_t make_groups(const struct hive_history *history, unsigned key, struct group *groups)
{
    size_t count = 1;
    for (uint64_t number = 0; number <= history->count; number++)
        groups[number] = (struct group){&history->ops[number], &history->ops[number], 0};
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (!is_relevant(op, key))
            continue;
        struct group *group = &groups[value_of(op)];
        group->last_invoked = op->invoked;
        if (op->returned < group->first_ended->returned)
            group->first_ended = op;
    }
    for (uint64_t number = 1; number <= history->count; number++)
        if (groups[number].last_invoked)
            groups[count++] = groups[number];
    qsort(groups, count, sizeof *groups, by_first_end);
    return count;
}

struct contradiction contradiction_find(const struct hive_history *history, unsigned key)
{
    struct contradiction found = find_unwritten(history, key);
    if (found.kind || !history->count)
        return found;
    struct group *groups = hive_calloc(history->count + 1, sizeof *groups);
    size_t count = make_groups(history, key, groups);
    /* Only the earlier group that lasts longest matters: two that outlast `next` would conflict. */
    for (const struct group *old = groups, *next = groups + 1; next < groups + count && !found.kind; next++) {
        if (old->first_ended->returned < next->last_invoked &&
            next->first_ended->returned < old->last_invoked) {
            found.kind = CONTRADICTION_STALE;
            add_order(&found, history, key, old, next);
            found.read = add_order(&found, history, key, next, old);
        } else if (next->last_invoked > old->last_invoked) {
            old = next;
        }
    }
    free(groups);
    return found;
}
