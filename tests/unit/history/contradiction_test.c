/* The checker without indexes, compared with a search through all orders. */
#include "history/contradiction.h"

#include "hive/splitmix.h"
#include "lib/unit.h"

enum { OPS = 9 };

static struct hive_history history;

AFTER_EACH
{
    hive_history_finish(&history);
}

static uint64_t begin(enum hive_history_type type, unsigned key)
{
    return hive_history_invoke(&history, &(struct hive_history_op){.type = type, .key = key}, 0);
}

static void end(uint64_t number, enum hive_history_outcome outcome, uint64_t seen)
{
    hive_history_return(&history, number, &(struct hive_history_op){.outcome = outcome, .seen = seen}, 0);
}

/* Whether the operations on key 0 in the set `left` have a valid order that starts with this value. */
static bool has_order(unsigned left, uint64_t value) /* NOLINT(misc-no-recursion) */
{
    uint64_t first_end = HIVE_HISTORY_NEVER;
    for (unsigned i = 1; i <= history.count; i++) {
        const struct hive_history_op *op = &history.ops[i];
        if (op->key || op->outcome == HIVE_HISTORY_REFUSED)
            left &= ~(1U << i);
        if (left >> i & 1 && op->returned < first_end)
            first_end = op->returned;
    }
    for (unsigned i = 1; i <= history.count; i++) {
        const struct hive_history_op *op = &history.ops[i];
        bool is_put = op->type == HIVE_HISTORY_PUT;
        if (left >> i & 1 && op->invoked < first_end && (is_put || op->seen == value) &&
            has_order(left & ~(1U << i), is_put ? i : value))
            return true;
    }
    return first_end == HIVE_HISTORY_NEVER;
}

static void generate(uint64_t seed)
{
    hive_history_finish(&history);
    for (int step = 0; step < 5 * OPS; step++) {
        uint64_t number = 1 + hive_mix_next(&seed) % (history.count + 1),
                 seen = hive_mix_next(&seed) % (OPS + 2);
        bool is_rare = hive_mix_next(&seed) % 12 == 0;
        if (number > history.count && number <= OPS)
            begin(seen % 2 ? HIVE_HISTORY_PUT : HIVE_HISTORY_READ, is_rare);
        else if (number <= history.count && history.ops[number].outcome == HIVE_HISTORY_UNKNOWN) {
            while (!is_rare && seen && (seen > history.count || history.ops[seen].type != HIVE_HISTORY_PUT))
                seen--;
            end(number, hive_mix_next(&seed) % 12 ? HIVE_HISTORY_DONE : HIVE_HISTORY_REFUSED, seen);
        }
    }
}

TEST(the_verdict_is_that_of_a_full_search_and_the_named_operations_prove_it)
{
    int verdicts[CONTRADICTION_STALE + 1] = {0};
    for (uint64_t seed = 0; seed < 50000; seed++) {
        generate(seed);
        struct contradiction found = contradiction_find(&history, 0);
        verdicts[found.kind]++;
        if (has_order(~0U, 0) != !found.kind)
            fail_msg("seed %d", (int)seed);
        if (!found.kind)
            continue;
        unsigned named = 0;
        for (size_t i = 0; i < found.count; i++)
            named |= 1U << found.ops[i];
        assert_false(has_order(named, 0));
        assert_true(named >> found.read & 1);
        assert_int_equal(history.ops[found.read].type, HIVE_HISTORY_READ);
        for (size_t i = 0; i < found.count && found.kind == CONTRADICTION_STALE; i++) {
            const struct hive_history_op *op = &history.ops[found.ops[i]];
            assert_true(op->type == HIVE_HISTORY_PUT || !op->seen || named >> op->seen & 1);
        }
    }
    for (size_t i = 0; i < COUNT(verdicts); i++)
        assert_true(verdicts[i] > 2000);
}

TEST(a_stale_read_is_found_among_many_unknown_outcomes)
{
    const uint64_t puts = 50000;
    assert_int_equal(contradiction_find(&history, 0).kind, CONTRADICTION_NONE);
    for (uint64_t i = 0; i < puts; i++)
        begin(HIVE_HISTORY_PUT, 0);
    for (uint64_t value = puts; value; value--)
        end(begin(HIVE_HISTORY_READ, 0), HIVE_HISTORY_DONE, value);
    assert_int_equal(contradiction_find(&history, 0).kind, CONTRADICTION_NONE);
    end(begin(HIVE_HISTORY_READ, 0), HIVE_HISTORY_DONE, 2);
    assert_int_equal(contradiction_find(&history, 0).read, history.count);
}
