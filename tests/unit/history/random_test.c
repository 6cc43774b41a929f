/* Checking random histories: those of a correct register must be linearizable, and for short ones with
 * changed results, the verdict is compared with that of an exhaustive search. */
#include "hive/linearizable.h"

#include <inttypes.h>

#include "hive/memory.h"
#include "lib/unit.h"
#include "sim/random.h"

enum { CLIENTS = 8, PENDING_MAX = 64 };

/* ---- a register and its clients ---- */

struct pending {
    uint64_t number;
    bool is_applied, has_returned;
    struct hive_history_op answer;
};

struct generator {
    struct sim_random random;
    struct hive_history history;
    unsigned clients, unknown_per_mille;
    uint64_t log_index, current, modified_index; /* the register */
    uint64_t known_index;                        /* one that was returned */
    struct pending pending[PENDING_MAX];
    size_t pending_count;
    bool is_busy[CLIENTS];
};

static bool holds(const struct hive_history_op *op, uint64_t current, uint64_t modified_index)
{
    switch (op->condition) {
    case HIVE_HISTORY_IF_INDEX:
        return current && modified_index == op->condition_index;
    case HIVE_HISTORY_IF_ABSENT:
        return !current;
    case HIVE_HISTORY_IF_EXISTS:
        return current;
    case HIVE_HISTORY_ALWAYS:
        break;
    }
    return true;
}

static void apply(struct generator *generator, struct pending *pending)
{
    const struct hive_history_op *op = &generator->history.ops[pending->number];
    struct hive_history_op *answer = &pending->answer;

    pending->is_applied = true;
    generator->log_index += 10;
    *answer = (struct hive_history_op){
        .outcome = HIVE_HISTORY_DONE, .status = HIVE_HISTORY_OK, .index = generator->modified_index};
    if (op->type == HIVE_HISTORY_READ) {
        answer->status = generator->current ? HIVE_HISTORY_OK : HIVE_HISTORY_NOT_FOUND;
        answer->seen = generator->current;
    } else if (!holds(op, generator->current, generator->modified_index))
        answer->status = HIVE_HISTORY_CONFLICT;
    else if (op->type == HIVE_HISTORY_DELETE && !generator->current)
        answer->status = HIVE_HISTORY_NOT_FOUND;
    else {
        answer->created = op->type == HIVE_HISTORY_PUT && !generator->current;
        answer->index = generator->log_index;
        generator->current = op->type == HIVE_HISTORY_PUT ? op->number : 0;
        generator->modified_index = generator->current ? generator->log_index : 0;
    }
}

static void invoke(struct generator *generator, unsigned client)
{
    static const enum hive_history_type types[] = {HIVE_HISTORY_READ, HIVE_HISTORY_READ, HIVE_HISTORY_PUT,
                                                   HIVE_HISTORY_PUT, HIVE_HISTORY_DELETE};
    struct sim_random *random = &generator->random;
    struct hive_history_op op = {.client = client, .type = types[sim_random_below(random, 5)]};

    if (op.type != HIVE_HISTORY_READ && sim_random_below(random, 2))
        op.condition = (enum hive_history_condition)sim_random_below(random, 4);
    if (op.condition == HIVE_HISTORY_IF_INDEX)
        op.condition_index = sim_random_below(random, 4) ? generator->known_index : generator->modified_index;
    generator->pending[generator->pending_count++] = (struct pending){
        .number = hive_history_invoke(&generator->history, &op, (int64_t)generator->history.order)};
    generator->is_busy[client] = true;
}

/* Returns from the operation. If the outcome is unknown, it may still be applied later. True: it is over. */
static bool finish(struct generator *generator, struct pending *pending)
{
    struct hive_history_op result = pending->answer;
    bool is_lost = sim_random_chance(&generator->random, generator->unknown_per_mille);

    if (is_lost)
        result = (struct hive_history_op){.outcome = HIVE_HISTORY_UNKNOWN};
    else if (!pending->is_applied)
        result = (struct hive_history_op){.outcome = HIVE_HISTORY_REFUSED};
    else
        generator->known_index = result.index;
    generator->is_busy[generator->history.ops[pending->number].client] = false;
    hive_history_return(&generator->history, pending->number, &result, (int64_t)generator->history.order);
    pending->has_returned = true;
    return !is_lost || pending->is_applied;
}

static void step(struct generator *generator)
{
    unsigned client = (unsigned)sim_random_below(&generator->random, generator->clients);
    if (!generator->is_busy[client] && generator->pending_count < PENDING_MAX) {
        invoke(generator, client);
        return;
    }
    if (!generator->pending_count)
        return;
    size_t at = sim_random_below(&generator->random, generator->pending_count);
    struct pending *pending = &generator->pending[at];
    bool is_over;
    if (pending->has_returned) { /* with an unknown outcome: it is applied now, or never */
        is_over = true;
        if (sim_random_below(&generator->random, 2))
            apply(generator, pending);
    } else if (!pending->is_applied && sim_random_below(&generator->random, 20)) {
        apply(generator, pending);
        is_over = false;
    } else
        is_over = finish(generator, pending);
    if (is_over)
        *pending = generator->pending[--generator->pending_count];
}

static void make(struct generator *generator, uint64_t seed, unsigned clients, size_t ops)
{
    *generator = (struct generator){.random = sim_random_stream(seed, 3), .clients = clients};
    generator->unknown_per_mille = (unsigned)sim_random_below(&generator->random, 300);
    while (generator->history.count < ops)
        step(generator);
}

TEST(the_histories_of_a_correct_register_are_linearizable)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct generator generator;
        struct hive_buffer why = {0};
        make(&generator, seed, CLIENTS, 400);
        if (hive_linearizable_check(&generator.history, 0, &why) != HIVE_LINEARIZABLE_YES)
            fail_msg("seed %" PRIu64 ": %s", seed, why.data);
        hive_buffer_finish(&why);
        hive_history_finish(&generator.history);
    }
}

/* ---- an exhaustive search ---- */

struct state {
    const struct hive_history *history;
    bool chosen[16];
    uint64_t current, index, floor; /* the register, and the index of its last change */
};

static bool is_mentioned(const struct hive_history *history, uint64_t index)
{
    for (uint64_t n = 1; n <= history->count; n++)
        if ((history->ops[n].outcome == HIVE_HISTORY_DONE && history->ops[n].index == index) ||
            history->ops[n].condition_index == index)
            return true;
    return false;
}

static bool search(struct state *state);

/* The change is applied now, with this index. */
static bool search_change(struct state *state, const struct hive_history_op *op, uint64_t index)
{
    struct state next = *state;

    if (index <= state->floor)
        return false;
    next.floor = index;
    next.current = op->type == HIVE_HISTORY_PUT ? op->number : 0;
    next.index = op->type == HIVE_HISTORY_PUT ? index : 0;
    return search(&next);
}

static bool search_try_unknown(struct state *state, const struct hive_history_op *op)
{
    const struct hive_history *history = state->history;
    uint64_t free_index = state->floor + 1;

    if (op->type == HIVE_HISTORY_READ || !holds(op, state->current, state->index) ||
        (op->type == HIVE_HISTORY_DELETE && !state->current))
        return search(state);
    /* With any index in the history, or the next one that is not in it. */
    while (is_mentioned(history, free_index))
        free_index++;
    if (search_change(state, op, free_index))
        return true;
    for (uint64_t n = 1; n <= history->count; n++)
        if ((history->ops[n].outcome == HIVE_HISTORY_DONE &&
             search_change(state, op, history->ops[n].index)) ||
            search_change(state, op, history->ops[n].condition_index))
            return true;
    return false;
}

static bool search_try(struct state *state, const struct hive_history_op *op)
{
    if (op->outcome == HIVE_HISTORY_UNKNOWN)
        return search_try_unknown(state, op);
    if (op->type == HIVE_HISTORY_READ)
        return op->seen == state->current && op->index == state->index && search(state);
    if (!holds(op, state->current, state->index))
        return op->status == HIVE_HISTORY_CONFLICT && op->index == state->index && search(state);
    if (op->type == HIVE_HISTORY_DELETE && !state->current)
        return op->status == HIVE_HISTORY_NOT_FOUND && !op->index && search(state);
    return op->status == HIVE_HISTORY_OK &&
           (op->type == HIVE_HISTORY_DELETE || op->created == !state->current) &&
           search_change(state, op, op->index);
}

/* True if there is an order for the remaining operations. Those with an unknown outcome may be left out. */
static bool search(struct state *state)
{
    const struct hive_history *history = state->history;
    uint64_t first_end = HIVE_HISTORY_NEVER;
    bool is_done = true;

    for (uint64_t n = 1; n <= history->count; n++)
        if (!state->chosen[n] && history->ops[n].outcome == HIVE_HISTORY_DONE) {
            is_done = false;
            if (history->ops[n].returned < first_end)
                first_end = history->ops[n].returned;
        }
    if (is_done)
        return true;
    for (uint64_t n = 1; n <= history->count; n++) {
        const struct hive_history_op *op = &history->ops[n];
        if (state->chosen[n] || op->outcome == HIVE_HISTORY_REFUSED || op->invoked > first_end)
            continue;
        struct state next = *state;
        next.chosen[n] = true;
        if (search_try(&next, op))
            return true;
    }
    return false;
}

/* Changes a result: to that of another operation, or to an impossible one. */
static void change_result(struct generator *generator)
{
    struct sim_random *random = &generator->random;
    struct hive_history *history = &generator->history;
    struct hive_history_op *op = &history->ops[1 + sim_random_below(random, history->count)];
    const struct hive_history_op *other = &history->ops[1 + sim_random_below(random, history->count)];

    switch (sim_random_below(random, 6)) {
    case 0:
        op->index = other->index;
        break;
    case 1:
        op->index += 5; /* between two indexes, as that of an operation with an unknown outcome */
        break;
    case 2:
        if (op->type == HIVE_HISTORY_READ && other->type == HIVE_HISTORY_PUT) {
            op->status = HIVE_HISTORY_OK;
            op->seen = other->number;
            op->index = other->index;
        }
        break;
    case 3:
        if (op->type == HIVE_HISTORY_READ) {
            op->status = HIVE_HISTORY_NOT_FOUND;
            op->seen = op->index = 0;
        } else if (op->type == HIVE_HISTORY_PUT && op->outcome == HIVE_HISTORY_DONE)
            op->created = op->status == HIVE_HISTORY_OK && !op->created;
        break;
    case 4:
        if (op->outcome == HIVE_HISTORY_UNKNOWN)
            op->outcome = HIVE_HISTORY_REFUSED;
        break;
    default:
        if (op->outcome == HIVE_HISTORY_DONE && op->type != HIVE_HISTORY_READ &&
            op->condition != HIVE_HISTORY_ALWAYS) {
            op->status = op->status == HIVE_HISTORY_OK ? HIVE_HISTORY_CONFLICT : HIVE_HISTORY_OK;
            op->created = op->status == HIVE_HISTORY_OK && sim_random_below(random, 2);
        }
    }
}

TEST(the_verdict_agrees_with_an_exhaustive_search)
{
    unsigned verdicts[2] = {0}, unknown[2] = {0};

    for (uint64_t seed = 1; seed <= 60000; seed++) {
        struct generator generator;
        struct hive_buffer why = {0};
        make(&generator, seed, 1 + (unsigned)(seed % 4), 3 + seed % 6);
        for (uint64_t changes = sim_random_below(&generator.random, 3); changes > 0; changes--)
            change_result(&generator);
        bool has_unknown = false;
        for (uint64_t n = 1; n <= generator.history.count; n++)
            has_unknown |= generator.history.ops[n].outcome == HIVE_HISTORY_UNKNOWN &&
                           generator.history.ops[n].type != HIVE_HISTORY_READ;
        bool is_linearizable = search(&(struct state){.history = &generator.history});
        enum hive_linearizable_verdict verdict = hive_linearizable_check(&generator.history, 0, &why);
        if (verdict != (is_linearizable ? HIVE_LINEARIZABLE_YES : HIVE_LINEARIZABLE_NO)) {
            hive_buffer_append_text(&why, "the history is:\n");
            for (uint64_t n = 1; n <= generator.history.count; n++) {
                hive_history_describe(&generator.history.ops[n], &why);
                hive_buffer_append_text(&why, "\n");
            }
            fail_msg("seed %" PRIu64 ", linearizable: %d:\n%s", seed, is_linearizable, why.data);
        }
        verdicts[is_linearizable]++;
        unknown[is_linearizable] += has_unknown;
        hive_buffer_finish(&why);
        hive_history_finish(&generator.history);
    }
    assert_true(verdicts[0] > 5000 && verdicts[1] > 5000 && unknown[0] > 5000 && unknown[1] > 5000);
}

/* And quickly, without trying all orders. */
TEST(one_wrong_read_among_hundreds_is_detected)
{
    unsigned found = 0;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct generator generator;
        struct hive_buffer why = {0};
        make(&generator, seed, CLIENTS, 400);
        struct hive_history_op *ops = generator.history.ops;
        uint64_t read = 300, put = 100;
        while (ops[read].type != HIVE_HISTORY_READ || ops[read].outcome != HIVE_HISTORY_DONE)
            read++;
        while (ops[put].type != HIVE_HISTORY_PUT || ops[put].outcome != HIVE_HISTORY_DONE ||
               ops[put].status != HIVE_HISTORY_OK)
            put++;
        ops[read].status = HIVE_HISTORY_OK;
        ops[read].seen = put;
        ops[read].index = ops[put].index;
        found += hive_linearizable_check(&generator.history, 0, &why) == HIVE_LINEARIZABLE_NO;
        hive_buffer_finish(&why);
        hive_history_finish(&generator.history);
    }
    assert_int_equal(found, 200);
}
