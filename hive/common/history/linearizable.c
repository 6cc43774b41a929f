/* Searches for an order of the operations that explains all results, with the algorithm of Wing and Gong and
 * Lowe's set of visited states. The search goes through the start and end events of operations, ordered by
 * time. Each operation that started before the first end can be the next one in the order. Once it is chosen,
 * its events are removed, and the search continues from the first event. If it reaches the end of an
 * operation that was not chosen, the last choice was wrong.
 *
 * Two rules keep the search short. First, changes with a known index are ordered by index, so only one of
 * them can be next. Second, an operation with an unknown outcome is placed only directly before a certain one
 * that is impossible without it. This finds an order if there is one: take any valid order in which uncertain
 * operations are placed before a certain one that is possible without them. If the certain one changes the
 * key, they have no visible effect and can be left out. Otherwise they can be placed after it. At most two
 * uncertain operations in a row are needed: one creates or deletes the key, so that the condition of the
 * other is true. */
#include "hive/linearizable.h"

#include <inttypes.h>

#include "history/facts.h"
#include "hive/memory.h"
#include "hive/splitmix.h"

/* The state of the key after the operations chosen so far. */
struct key_state {
    /* The put whose value it has; FACT_NONE: it does not exist. */
    size_t current;
    /* Its modification index; 0: unknown. */
    uint64_t index;
    /* Number of chosen operations with a known index. */
    size_t index_count;
    /* The highest index so far; the next change has a higher one. */
    uint64_t min_index;
};

/* ---- the effect of one operation ---- */

/* Whether the key can have this index: it is known, or it is between those of the changes before and
 * after. */
static bool can_have_index(const struct facts *facts, const struct key_state *now, uint64_t index)
{
    if (now->current == FACT_NONE || now->index)
        return now->current != FACT_NONE && now->index == index;
    if (index <= now->min_index || facts_find_index(facts, index) != FACT_NONE)
        return false;
    return now->index_count == facts->index_count ||
           facts->facts[facts->by_index[now->index_count]].index > index;
}

/* Whether the condition can have been true (`holds`) or false. */
static bool can_hold(const struct facts *facts, const struct key_state *now, const struct hive_history_op *op,
                     bool holds)
{
    bool exists = now->current != FACT_NONE;

    switch (op->condition) {
    case HIVE_HISTORY_ALWAYS:
        return holds;
    case HIVE_HISTORY_IF_EXISTS:
        return exists == holds;
    case HIVE_HISTORY_IF_ABSENT:
        return exists != holds;
    case HIVE_HISTORY_IF_INDEX:
        if (holds || !exists || now->index)
            return can_have_index(facts, now, op->condition_index) == holds;
        return true; /* the index is unknown, and may be a different one */
    }
    return false;
}

/* A write that was answered, but changed nothing. */
static bool fits_without_effect(const struct facts *facts, const struct key_state *now,
                                const struct hive_history_op *op, struct key_state *after)
{
    if (op->status == HIVE_HISTORY_NOT_FOUND)
        return op->type == HIVE_HISTORY_DELETE && now->current == FACT_NONE && can_hold(facts, now, op, true);
    if (!can_hold(facts, now, op, false))
        return false;
    if (!op->index)
        return now->current == FACT_NONE;
    /* The result has the current index. */
    if (op->condition == HIVE_HISTORY_IF_INDEX && op->condition_index == op->index)
        return false;
    after->index = op->index;
    after->min_index = op->index > after->min_index ? op->index : after->min_index;
    return can_have_index(facts, now, op->index);
}

static bool can_be_next(const struct facts *facts, const struct key_state *now, size_t number,
                        struct key_state *after)
{
    const struct fact *fact = &facts->facts[number];
    const struct hive_history_op *op = fact->op;
    bool exists = now->current != FACT_NONE;

    *after = *now;
    if (op->type == HIVE_HISTORY_READ)
        return fact->seen == now->current;
    if (op->outcome == HIVE_HISTORY_DONE && op->status != HIVE_HISTORY_OK)
        return fits_without_effect(facts, now, op, after);
    if (fact->index) {
        if (facts->by_index[now->index_count] != number)
            return false;
        after->index_count++;
    }
    if (!can_hold(facts, now, op, true))
        return false;
    if (op->condition == HIVE_HISTORY_IF_INDEX && op->condition_index > after->min_index)
        after->min_index = op->condition_index;
    if (fact->index > after->min_index)
        after->min_index = fact->index;
    if (op->type == HIVE_HISTORY_PUT && op->outcome == HIVE_HISTORY_DONE && op->created == exists)
        return false;
    if (op->type == HIVE_HISTORY_DELETE && !exists)
        return false; /* it is uncertain, and would change nothing */
    after->current = op->type == HIVE_HISTORY_PUT ? number : FACT_NONE;
    after->index = op->type == HIVE_HISTORY_PUT ? fact->index : 0;
    return true;
}

/* ---- search ---- */

#define MAX_STATES ((size_t)1 << 20) /* with more visited states, the result is undecided */

#define MAX_UNCERTAIN_RUN 2 /* uncertain operations in a row */

/* The state after the operations chosen so far. */
struct state {
    struct key_state now;
    /* The state before the uncertain operations at the end of the order, and their number. */
    struct key_state before;
    unsigned uncertain_run;
};

/* The start (at 2 * fact + 1) or the end (at 2 * fact + 2) of a certain operation, in a linked list of the
 * remaining events. Its head is at 0. */
struct event {
    uint64_t order;
    size_t before, after;
};

struct choice {
    size_t fact;
    /* The state before it was chosen. */
    struct state state;
    /* The event where it was chosen; 0: it is uncertain. */
    size_t event;
};

struct search {
    const struct facts *facts;
    struct event *events;
    /* By number of the fact. */
    bool *is_chosen;
    /* Numbers of the facts that are not certain. */
    size_t *uncertain;
    size_t uncertain_count;
    struct choice *choices;
    size_t depth, certain_left;
    struct state state;
    /* Hash of the set of chosen facts. */
    uint64_t hash[2];

    /* Hashes of the visited states, in a hash table with open addressing; {0, 0}: free. */
    uint64_t (*visited)[2];
    size_t visited_count, visited_capacity;

    /* The state with the fewest remaining operations, for the explanation. */
    size_t min_left;
    struct key_state furthest;
    /* The fact that could not be placed there, or FACT_NONE. */
    size_t stuck;
};

/* ---- visited states ---- */

static void add_visited(struct search *search, const uint64_t key[2])
{
    size_t at = key[0] & (search->visited_capacity - 1);
    while (search->visited[at][0] || search->visited[at][1])
        at = (at + 1) & (search->visited_capacity - 1);
    search->visited[at][0] = key[0];
    search->visited[at][1] = key[1];
}

static void grow_visited(struct search *search)
{
    uint64_t(*old)[2] = search->visited;
    size_t capacity = search->visited_capacity;

    search->visited_capacity = capacity ? 2 * capacity : 1024;
    search->visited = hive_calloc(search->visited_capacity, sizeof *search->visited);
    for (size_t i = 0; i < capacity; i++)
        if (old[i][0] || old[i][1])
            add_visited(search, old[i]);
    free(old);
}

/* Without index_count, which follows from the chosen facts. */
static uint64_t hash_key_state(uint64_t hash, const struct key_state *state)
{
    hash = hive_mix_number(hash, state->current);
    hash = hive_mix_number(hash, state->index);
    return hive_mix_number(hash, state->min_index);
}

/* False if this state was visited before: the same operations were chosen, in any order, with the same
 * result. */
static bool is_new(struct search *search, const struct fact *fact, const struct state *after)
{
    uint64_t key[2];

    for (int i = 0; i < 2; i++) {
        key[i] = hash_key_state(search->hash[i] ^ fact->hash[i], &after->now);
        if (after->uncertain_run)
            key[i] = hash_key_state(key[i] + after->uncertain_run, &after->before);
    }
    if (2 * search->visited_count >= search->visited_capacity)
        grow_visited(search);
    for (size_t at = key[0] & (search->visited_capacity - 1);
         search->visited[at][0] || search->visited[at][1]; at = (at + 1) & (search->visited_capacity - 1))
        if (search->visited[at][0] == key[0] && search->visited[at][1] == key[1])
            return false;
    add_visited(search, key);
    search->visited_count++;
    return true;
}

static void remove_event(struct search *search, size_t event)
{
    const struct event *removed = &search->events[event];
    search->events[removed->before].after = removed->after;
    search->events[removed->after].before = removed->before;
}

static void restore_event(struct search *search, size_t event)
{
    const struct event *removed = &search->events[event];
    search->events[removed->before].after = event;
    search->events[removed->after].before = event;
}

static size_t start_of(size_t fact)
{
    return 2 * fact + 1;
}

static size_t end_of(size_t fact)
{
    return 2 * fact + 2;
}

static size_t fact_at(size_t event)
{
    return (event - 1) / 2;
}

static bool is_end(size_t event)
{
    return event % 2 == 0;
}

static bool has_end(const struct fact *fact)
{
    return fact->op->returned != HIVE_HISTORY_NEVER;
}

static void choose(struct search *search, size_t fact, const struct state *after, size_t event)
{
    const struct fact *chosen = &search->facts->facts[fact];

    search->choices[search->depth++] = (struct choice){fact, search->state, event};
    search->state = *after;
    search->is_chosen[fact] = true;
    for (int i = 0; i < 2; i++)
        search->hash[i] ^= chosen->hash[i];
    if (!chosen->is_certain)
        return;
    remove_event(search, start_of(fact));
    if (has_end(chosen))
        remove_event(search, end_of(fact));
    search->certain_left--;
}

static struct choice undo(struct search *search)
{
    struct choice choice = search->choices[--search->depth];
    const struct fact *chosen = &search->facts->facts[choice.fact];

    search->state = choice.state;
    search->is_chosen[choice.fact] = false;
    for (int i = 0; i < 2; i++)
        search->hash[i] ^= chosen->hash[i];
    if (chosen->is_certain) {
        if (has_end(chosen))
            restore_event(search, end_of(choice.fact));
        restore_event(search, start_of(choice.fact));
        search->certain_left++;
    }
    return choice;
}

static bool try_fact(struct search *search, size_t fact, size_t event)
{
    const struct state *state = &search->state;
    struct state after = {.uncertain_run = event ? 0 : state->uncertain_run + 1,
                          .before = state->uncertain_run ? state->before : state->now};
    struct key_state without;

    if (!can_be_next(search->facts, &state->now, fact, &after.now))
        return false;
    if (event && state->uncertain_run && can_be_next(search->facts, &state->before, fact, &without))
        return false;
    if (!is_new(search, &search->facts->facts[fact], &after))
        return false;
    choose(search, fact, &after, event);
    return true;
}

/* How restrictive the condition of an uncertain operation is. Of several that would do the same now, the most
 * restrictive one is enough, as the others can replace it later. 0: its condition is an index that no other
 * fact has, so it is always tried. */
static unsigned strictness_of(const struct search *search, const struct hive_history_op *op)
{
    switch (op->condition) {
    case HIVE_HISTORY_IF_INDEX:
        return facts_find_index(search->facts, op->condition_index) == FACT_NONE ? 0 : 3;
    case HIVE_HISTORY_IF_ABSENT:
    case HIVE_HISTORY_IF_EXISTS:
        return 2;
    case HIVE_HISTORY_ALWAYS:
        break;
    }
    return 1;
}

static bool is_possible(const struct search *search, size_t number)
{
    const struct fact *fact = &search->facts->facts[number];
    struct key_state after;

    return !search->is_chosen[number] && (fact->same_as == FACT_NONE || search->is_chosen[fact->same_as]) &&
           can_be_next(search->facts, &search->state.now, number, &after);
}

/* Chooses an uncertain operation, from fact `from` on, that began before `limit`. */
static bool try_uncertain(struct search *search, size_t from, uint64_t limit)
{
    const struct fact *facts = search->facts->facts;
    unsigned strictest[HIVE_HISTORY_DELETE + 1] = {0};
    size_t count = 0;

    if (search->state.uncertain_run == MAX_UNCERTAIN_RUN)
        return false;
    for (; count < search->uncertain_count && facts[search->uncertain[count]].op->invoked < limit; count++) {
        const struct hive_history_op *op = facts[search->uncertain[count]].op;
        unsigned strictness = strictness_of(search, op);
        if (strictness > strictest[op->type] && is_possible(search, search->uncertain[count]))
            strictest[op->type] = strictness;
    }
    for (size_t i = 0; i < count; i++) {
        size_t number = search->uncertain[i];
        unsigned strictness = strictness_of(search, facts[number].op);
        if (number >= from && (strictness == strictest[facts[number].op->type] || !strictness) &&
            is_possible(search, number) && try_fact(search, number, 0))
            return true;
    }
    return false;
}

/* Chooses the next operation: one that starts at `event` or later, or, if that is 0, an uncertain one from
 * fact `from` on. False: there is none. */
static bool try_from(struct search *search, size_t event, size_t from)
{
    uint64_t limit = HIVE_HISTORY_NEVER;
    size_t at = event ? event : search->events[0].after;

    for (; at; at = search->events[at].after) {
        if (is_end(at)) {
            limit = search->events[at].order;
            if (search->certain_left < search->min_left) {
                search->min_left = search->certain_left;
                search->furthest = search->state.now;
                search->stuck = fact_at(at);
            }
            break;
        }
        if (event && try_fact(search, fact_at(at), at))
            return true;
    }
    return try_uncertain(search, from, limit);
}

static enum hive_linearizable_verdict run(struct search *search)
{
    size_t event = search->events[0].after, from = 0;

    while (search->certain_left) {
        if (search->visited_count > MAX_STATES)
            return HIVE_LINEARIZABLE_UNDECIDED;
        if (try_from(search, event, from)) {
            event = search->events[0].after;
            from = 0;
            continue;
        }
        if (!search->depth)
            return HIVE_LINEARIZABLE_NO;
        struct choice choice = undo(search);
        event = choice.event ? search->events[choice.event].after : 0;
        from = choice.event ? 0 : choice.fact + 1;
    }
    return HIVE_LINEARIZABLE_YES;
}

/* ---- setup and explanation ---- */

static int compare_events(const void *a, const void *b, void *context)
{
    const struct event *events = context;
    uint64_t one = events[*(const size_t *)a].order, other = events[*(const size_t *)b].order;
    return (one > other) - (one < other);
}

static void begin(struct search *search, const struct facts *facts)
{
    size_t *order = hive_calloc(2 * facts->count, sizeof *order), count = 0;

    *search = (struct search){.facts = facts,
                              .certain_left = facts->certain_count,
                              .state = {.now = {.current = FACT_NONE}},
                              .min_left = SIZE_MAX,
                              .stuck = FACT_NONE};
    search->events = hive_calloc(2 * facts->count + 1, sizeof *search->events);
    search->is_chosen = hive_calloc(facts->count, sizeof *search->is_chosen);
    search->uncertain = hive_calloc(facts->count, sizeof *search->uncertain);
    search->choices = hive_calloc(facts->count, sizeof *search->choices);
    for (size_t i = 0; i < facts->count; i++) {
        const struct fact *fact = &facts->facts[i];
        if (!fact->is_certain) {
            search->uncertain[search->uncertain_count++] = i;
            continue;
        }
        search->events[start_of(i)].order = fact->op->invoked;
        order[count++] = start_of(i);
        search->events[end_of(i)].order = fact->op->returned;
        if (has_end(fact))
            order[count++] = end_of(i);
    }
    qsort_r(order, count, sizeof *order, compare_events, search->events);
    for (size_t i = 0; i < count; i++) {
        search->events[order[i]].before = i ? order[i - 1] : 0;
        search->events[i ? order[i - 1] : 0].after = order[i];
    }
    if (count)
        search->events[0].before = order[count - 1];
    free(order);
}

static void finish(struct search *search)
{
    free(search->events);
    free(search->is_chosen);
    free(search->uncertain);
    free(search->choices);
    free(search->visited);
}

/* Describes where the search failed, with the operations around it. */
static void explain(const struct search *search, enum hive_linearizable_verdict verdict,
                    struct hive_buffer *why)
{
    const struct facts *facts = search->facts;
    const struct key_state *furthest = &search->furthest;

    hive_buffer_format(
        why, "key %u: %s; the longest valid order has %zu of %zu operations, ", facts->facts[0].op->key,
        verdict == HIVE_LINEARIZABLE_NO ? "not linearizable" : "undecided after too many states",
        facts->certain_count - search->min_left, facts->certain_count);
    if (furthest->current == FACT_NONE)
        hive_buffer_append_text(why, "after which it is absent");
    else
        hive_buffer_format(why, "after which it is v%" PRIu64 " at index %" PRIu64,
                           facts->facts[furthest->current].op->number, furthest->index);
    const struct hive_history_op *stuck = search->stuck == FACT_NONE ? NULL : facts->facts[search->stuck].op;
    hive_buffer_append_text(why, stuck ? ", and this one cannot be next:\n  " : "\n");
    if (!stuck)
        return;
    hive_history_describe(stuck, why);
    hive_buffer_append_text(why, "\noperations around it:\n");
    for (size_t i = 0; i < facts->count; i++) {
        const struct hive_history_op *op = facts->facts[i].op;
        bool is_near = i + 6 >= search->stuck && i <= search->stuck + 6;
        bool overlaps = op->invoked < stuck->returned && op->returned > stuck->invoked;
        if (!is_near && !overlaps)
            continue;
        hive_buffer_append_text(why, "  ");
        hive_history_describe(op, why);
        hive_buffer_append_text(why, "\n");
    }
}

enum hive_linearizable_verdict hive_linearizable_check(const struct hive_history *history, unsigned key,
                                                       struct hive_buffer *why)
{
    enum hive_linearizable_verdict verdict = HIVE_LINEARIZABLE_NO;
    struct facts facts;
    struct search search;

    if (facts_collect(&facts, history, key, why)) {
        begin(&search, &facts);
        verdict = run(&search);
        if (verdict != HIVE_LINEARIZABLE_YES)
            explain(&search, verdict, why);
        finish(&search);
    }
    facts_finish(&facts);

    return verdict;
}
