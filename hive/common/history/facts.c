/* Collects what is known about each operation, and finds contradictions that need no search. */
#include "history/facts.h"

#include "hive/memory.h"
#include "hive/splitmix.h"

bool facts_report(struct hive_buffer *why, const char *what, const struct hive_history_op *op,
                  const struct hive_history_op *other)
{
    hive_buffer_format(why, "key %u: %s:\n  ", op->key, what);
    hive_history_describe(op, why);
    if (other) {
        hive_buffer_append_text(why, "\n  ");
        hive_history_describe(other, why);
    }
    hive_buffer_append_text(why, "\n");
    return false;
}

static bool is_write(const struct hive_history_op *op)
{
    return op->type == HIVE_HISTORY_PUT || op->type == HIVE_HISTORY_DELETE;
}

/* False for reads without an answer and for refused operations, which need no place in the order. */
static bool is_relevant(const struct hive_history_op *op)
{
    if (op->type == HIVE_HISTORY_STALE_READ || op->outcome == HIVE_HISTORY_REFUSED)
        return false;
    if (op->outcome == HIVE_HISTORY_UNKNOWN)
        return is_write(op);
    return op->status == HIVE_HISTORY_OK || op->status == HIVE_HISTORY_NOT_FOUND ||
           op->status == HIVE_HISTORY_CONFLICT;
}

static size_t find(const struct facts *facts, uint64_t number)
{
    size_t low = 0, high = facts->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (facts->facts[middle].op->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low < facts->count && facts->facts[low].op->number == number ? low : FACT_NONE;
}

/* Finds the put whose value was read, and records its index. */
static bool collect_read(struct facts *facts, struct fact *read, struct hive_buffer *why)
{
    const struct hive_history_op *op = read->op;

    if (op->status == HIVE_HISTORY_NOT_FOUND)
        return true;
    read->seen = find(facts, op->seen);
    if (read->seen == FACT_NONE)
        return facts_report(why, "a read returned a value that was never written", op, NULL);
    struct fact *put = &facts->facts[read->seen];
    if (put->op->type != HIVE_HISTORY_PUT ||
        (put->op->outcome == HIVE_HISTORY_DONE && put->op->status != HIVE_HISTORY_OK))
        return facts_report(why, "a read returned a value whose put failed", op, put->op);
    if (put->index && put->index != op->index)
        return facts_report(why, "a value has two indexes, so its put was applied twice", op, put->op);
    if (!op->index)
        return facts_report(why, "a read returned a value without an index", op, NULL);
    put->index = op->index;
    return true;
}

static int compare_indexes(const void *a, const void *b, void *context)
{
    const struct facts *facts = context;
    uint64_t one = facts->facts[*(const size_t *)a].index, other = facts->facts[*(const size_t *)b].index;
    return (one > other) - (one < other);
}

static bool sort_by_index(struct facts *facts, struct hive_buffer *why)
{
    facts->by_index = hive_calloc(facts->count, sizeof *facts->by_index);
    for (size_t i = 0; i < facts->count; i++)
        if (facts->facts[i].index)
            facts->by_index[facts->index_count++] = i;
    qsort_r(facts->by_index, facts->index_count, sizeof *facts->by_index, compare_indexes, facts);
    for (size_t i = 1; i < facts->index_count; i++) {
        const struct fact *one = &facts->facts[facts->by_index[i - 1]];
        const struct fact *other = &facts->facts[facts->by_index[i]];
        if (one->index == other->index)
            return facts_report(why, "two changes have the same index", one->op, other->op);
    }
    return true;
}

struct index_event {
    uint64_t order;
    const struct hive_history_op *op;
    bool is_end;
};

static int compare_events(const void *a, const void *b)
{
    uint64_t one = ((const struct index_event *)a)->order, other = ((const struct index_event *)b)->order;
    return (one > other) - (one < other);
}

/* Indexes rise, so no operation can return a lower index than one that was returned before it began. This
 * needs no search, and finds most errors. */
static bool check_indexes(const struct facts *facts, struct hive_buffer *why)
{
    struct index_event *events = hive_calloc(2 * facts->count, sizeof *events);
    uint64_t *floors = hive_calloc(facts->count, sizeof *floors); /* highest index returned before it began */
    const struct hive_history_op *highest = NULL;
    size_t count = 0;
    bool is_right = true;

    for (size_t i = 0; i < facts->count; i++) {
        const struct hive_history_op *op = facts->facts[i].op;
        events[count++] = (struct index_event){op->invoked, op, false};
        if (op->outcome == HIVE_HISTORY_DONE && op->index)
            events[count++] = (struct index_event){op->returned, op, true};
    }
    qsort(events, count, sizeof *events, compare_events);
    for (size_t i = 0; i < count && is_right; i++) {
        const struct hive_history_op *op = events[i].op;
        size_t fact = find(facts, op->number);
        if (!events[i].is_end) {
            floors[fact] = highest ? highest->index : 0;
            continue;
        }
        bool is_change = is_write(op) && op->status == HIVE_HISTORY_OK;
        if (op->index < floors[fact] || (is_change && op->index == floors[fact]))
            is_right =
                facts_report(why, "an index is lower than one that was returned before the operation started",
                             op, highest);
        if (!highest || op->index > highest->index)
            highest = op;
    }
    free(events);
    free(floors);
    return is_right;
}

/* Of uncertain operations that do the same, only the one that began first must be tried. */
static void find_equal_operations(struct facts *facts)
{
    for (size_t i = 0; i < facts->count; i++) {
        const struct hive_history_op *op = facts->facts[i].op;
        facts->facts[i].same_as = FACT_NONE;
        for (size_t j = i; !facts->facts[i].is_certain && j-- > 0;) {
            const struct hive_history_op *other = facts->facts[j].op;
            if (!facts->facts[j].is_certain && other->type == op->type && other->condition == op->condition &&
                other->condition_index == op->condition_index) {
                facts->facts[i].same_as = j;
                break;
            }
        }
    }
}

bool facts_collect(struct facts *facts, const struct hive_history *history, unsigned key,
                   struct hive_buffer *why)
{
    uint64_t random = 1;

    *facts = (struct facts){.facts = hive_calloc(history->count, sizeof *facts->facts)};
    for (uint64_t number = 1; number <= history->count; number++) {
        const struct hive_history_op *op = &history->ops[number];
        if (op->key != key || !is_relevant(op))
            continue;
        struct fact *fact = &facts->facts[facts->count++];
        *fact = (struct fact){.op = op, .seen = FACT_NONE};
        fact->hash[0] = hive_mix_next(&random);
        fact->hash[1] = hive_mix_next(&random);
        if (op->outcome == HIVE_HISTORY_DONE && op->status == HIVE_HISTORY_NOT_FOUND && op->index)
            return facts_report(why, "a missing key has an index", op, NULL);
        if (is_write(op) && op->outcome == HIVE_HISTORY_DONE && op->status == HIVE_HISTORY_OK) {
            fact->index = op->index;
            if (!op->index)
                return facts_report(why, "a successful write has no index", op, NULL);
        }
    }
    for (size_t i = 0; i < facts->count; i++)
        if (facts->facts[i].op->type == HIVE_HISTORY_READ && !collect_read(facts, &facts->facts[i], why))
            return false;
    for (size_t i = 0; i < facts->count; i++) {
        struct fact *fact = &facts->facts[i];
        fact->is_certain = fact->op->outcome == HIVE_HISTORY_DONE || fact->index;
        facts->certain_count += fact->is_certain;
    }
    find_equal_operations(facts);
    return sort_by_index(facts, why) && check_indexes(facts, why);
}

void facts_finish(struct facts *facts)
{
    free(facts->facts);
    free(facts->by_index);
    *facts = (struct facts){0};
}

size_t facts_find_index(const struct facts *facts, uint64_t index)
{
    size_t low = 0, high = facts->index_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (facts->facts[facts->by_index[middle]].index < index)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == facts->index_count || facts->facts[facts->by_index[low]].index != index)
        return FACT_NONE;
    return facts->by_index[low];
}
