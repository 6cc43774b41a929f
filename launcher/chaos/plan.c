/* The plan depends only on the settings, and not on what happens, so that a seed repeats it. faults.c checks
 * each fault again at its time.
 *
 * Users keep seeds in their scripts, so the faults that draw_faults gives a seed must stay the same in every
 * release. A further fault, such as the loss of the majority, is drawn after them. */
#include "chaos/plan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/splitmix.h"

#define SHORTEST_MS   200
#define LONGEST_MS    15000
#define WIPE_MS       5000 /* roughly what a queen needs to receive the state and become a voter again */
#define DRAWS         16   /* attempts to find a possible fault */
#define LEADER_CHANCE 40   /* percent of the faults for one queen that are for the leader */

#define MAJORITY_LOSS_MS 6000 /* longer than the queens' default timeout for a request */
#define MAJORITY_LATE_MS 3000 /* from the first fault to the outage of the majority, after a calm start */
#define MAJORITY_KINDS   (1U << CHAOS_KILL | 1U << CHAOS_PAUSE | 1U << CHAOS_STOP | 1U << CHAOS_CUT)

#define FAULTS_PER_LEADER_CUT 6
#define LEADER_CUTS           3 /* enough for any length; the short time for a stale read can be missed */

const char *const chaos_kind_names[CHAOS_KINDS] = {
    [CHAOS_KILL] = "kill", [CHAOS_PAUSE] = "pause", [CHAOS_STOP] = "stop", [CHAOS_WIPE] = "wipe",
    [CHAOS_CUT] = "cut",   [CHAOS_DELAY] = "delay", [CHAOS_LOSE] = "lose", [CHAOS_TRANSFER] = "transfer",
};

struct drawing {
    const struct chaos_settings *settings;
    struct chaos_plan *plan;
    uint64_t random;
};

/* The first fault of the plan that may still last at this time. They are in the order of their beginning. */
static size_t first_at(const struct chaos_plan *plan, int64_t at_ms)
{
    size_t first = plan->count;
    while (first > 0 && plan->faults[first - 1].at_ms + LONGEST_MS > at_ms)
        first--;
    return first;
}

static int64_t draw(struct drawing *drawing, int64_t least, int64_t most)
{
    return least + (int64_t)(hive_mix_next(&drawing->random) % (uint64_t)(most - least + 1));
}

static size_t count_bits(uint64_t bits)
{
    return (size_t)__builtin_popcountll(bits);
}

size_t chaos_plan_spare(const struct chaos_settings *settings)
{
    return settings->is_harsh ? settings->queens : (settings->queens - 1) / 2;
}

/* The queens are not available while the fault lasts. */
static bool is_outage(enum chaos_kind kind)
{
    return kind <= CHAOS_CUT;
}

size_t chaos_fault_cost(const struct chaos_fault *fault)
{
    if (!is_outage(fault->kind))
        return 0;
    return fault->is_leader ? 1 : count_bits(fault->victims);
}

bool chaos_fault_blocks(const struct chaos_fault *fault, size_t from, size_t to)
{
    bool is_from = fault->victims >> from & 1, is_to = fault->victims >> to & 1;
    if (fault->kind != CHAOS_CUT)
        return is_outage(fault->kind) && (is_from || is_to);
    switch (fault->way) {
    case CHAOS_BOTH_WAYS:
        return is_from != is_to;
    case CHAOS_OUTWARD:
        return is_from && !is_to;
    case CHAOS_INWARD:
        return !is_from && is_to;
    case CHAOS_ALL_WAYS:
        return from != to && (is_from || is_to);
    }
    return false;
}

bool chaos_fault_lasts(const struct chaos_fault *fault)
{
    return fault->kind != CHAOS_WIPE && fault->kind != CHAOS_TRANSFER;
}

/* The majority stays up at every moment of the fault. It is not known which queen will be leader, so each
 * fault for the leader counts as one more queen. */
static bool is_possible(const struct drawing *drawing, const struct chaos_fault *fault)
{
    uint64_t away = drawing->settings->down, named = fault->is_leader ? 0 : fault->victims;
    size_t leaders = 0;
    if (!is_outage(fault->kind))
        return true;
    for (size_t i = first_at(drawing->plan, fault->at_ms); i < drawing->plan->count; i++) {
        const struct chaos_fault *other = &drawing->plan->faults[i];
        if (!is_outage(other->kind) || other->until_ms <= fault->at_ms || other->at_ms >= fault->until_ms)
            continue;
        if (fault->kind == CHAOS_WIPE && other->kind == CHAOS_WIPE)
            return false;
        leaders += other->is_leader;
        away |= other->is_leader ? 0 : other->victims;
    }
    if (away & named)
        return false; /* one fault at a time for each queen */
    return count_bits(away) + leaders + chaos_fault_cost(fault) <= chaos_plan_spare(drawing->settings);
}

static uint64_t draw_victims(struct drawing *drawing, size_t count)
{
    uint64_t victims = 0;
    while (count_bits(victims) < count)
        victims |= UINT64_C(1) << draw(drawing, 0, (int64_t)drawing->settings->queens - 1);
    return victims;
}

static void draw_cut(struct drawing *drawing, struct chaos_fault *fault)
{
    size_t minority = (drawing->settings->queens - 1) / 2;
    int64_t form = draw(drawing, 0, 2);
    fault->is_leader = form == 0;
    if (form == 1 && minority > 0)
        fault->victims = draw_victims(drawing, (size_t)draw(drawing, 1, (int64_t)minority));
    else if (form != 0)
        fault->victims = draw_victims(drawing, 1);
    if (form == 2)
        fault->way = draw(drawing, 0, 1) ? CHAOS_OUTWARD : CHAOS_INWARD;
}

static void draw_details(struct drawing *drawing, struct chaos_fault *fault)
{
    int64_t every_ms = drawing->settings->every_ms, least = every_ms / 3, most = every_ms * 2;
    least = least < SHORTEST_MS ? SHORTEST_MS : least > LONGEST_MS / 3 ? LONGEST_MS / 3 : least;
    most = most > LONGEST_MS ? LONGEST_MS : most < least ? least : most;
    int64_t lasts_ms = draw(drawing, least, most);
    switch (fault->kind) {
    case CHAOS_KILL:
    case CHAOS_PAUSE:
    case CHAOS_STOP:
    case CHAOS_WIPE:
        fault->is_leader = draw(drawing, 0, 99) < LEADER_CHANCE;
        if (!fault->is_leader)
            fault->victims = draw_victims(drawing, 1);
        if (fault->kind == CHAOS_WIPE && lasts_ms < WIPE_MS)
            lasts_ms = WIPE_MS;
        break;
    case CHAOS_CUT:
        draw_cut(drawing, fault);
        break;
    case CHAOS_DELAY:
        fault->delay_ms = draw(drawing, 2, 60);
        fault->jitter_ms = draw(drawing, 0, fault->delay_ms / 2);
        break;
    case CHAOS_LOSE:
        fault->percent = (int)draw(drawing, 1, 10);
        break;
    case CHAOS_TRANSFER:
        lasts_ms = 0;
        break;
    }
    fault->until_ms = fault->at_ms + lasts_ms;
    if (fault->until_ms > drawing->settings->for_ms)
        fault->until_ms = drawing->settings->for_ms;
}

static enum chaos_kind draw_kind(struct drawing *drawing, unsigned kinds)
{
    int64_t number = draw(drawing, 0, __builtin_popcount(kinds) - 1);
    for (int kind = 0; kind < CHAOS_KINDS; kind++)
        if (kinds & 1U << kind && number-- == 0)
            return (enum chaos_kind)kind;
    return CHAOS_TRANSFER;
}

/* Delays and losses are for all links, so that the end of one would also end another of that kind. */
static bool is_duplicate(const struct chaos_plan *plan, const struct chaos_fault *fault)
{
    if (fault->kind != CHAOS_DELAY && fault->kind != CHAOS_LOSE)
        return false;
    for (size_t i = first_at(plan, fault->at_ms); i < plan->count; i++)
        if (plan->faults[i].kind == fault->kind && plan->faults[i].until_ms > fault->at_ms)
            return true;
    return false;
}

/* Draws a fault for each period of `every_ms` but the first. */
static void draw_faults(struct drawing *drawing)
{
    const struct chaos_settings *settings = drawing->settings;
    struct chaos_plan *plan = drawing->plan;
    for (int64_t slot_ms = settings->every_ms; slot_ms < settings->for_ms; slot_ms += settings->every_ms) {
        int64_t at_ms = slot_ms + draw(drawing, -settings->every_ms / 3, settings->every_ms / 3);
        for (int i = 0; i < DRAWS && settings->kinds; i++) {
            struct chaos_fault fault = {.at_ms = at_ms, .kind = draw_kind(drawing, settings->kinds)};
            draw_details(drawing, &fault);
            if (fault.at_ms >= settings->for_ms || !is_possible(drawing, &fault) ||
                is_duplicate(plan, &fault))
                continue;
            plan->faults[plan->count++] = fault;
            break;
        }
    }
}

/* Moves all faults by the same time, so that the first one begins at `at_ms`. */
static void move_faults(struct chaos_plan *plan, int64_t at_ms)
{
    int64_t by_ms = plan->count ? at_ms - plan->faults[0].at_ms : 0;
    for (size_t i = 0; i < plan->count; i++) {
        plan->faults[i].at_ms += by_ms;
        plan->faults[i].until_ms += by_ms;
    }
}

/* Draws just enough running queens that the others are no majority. A queen can have only one fault at a
 * time, so those that the plan names before `until_ms` are taken last. */
static uint64_t draw_majority(struct drawing *drawing, int64_t until_ms)
{
    const struct chaos_settings *settings = drawing->settings;
    const struct chaos_plan *plan = drawing->plan;
    uint64_t away = settings->down, named = 0;
    for (size_t i = 0; i < plan->count && plan->faults[i].at_ms < until_ms; i++)
        named |= plan->faults[i].victims;
    while (settings->queens - count_bits(away) > settings->queens / 2) {
        uint64_t victim = draw_victims(drawing, 1);
        bool are_others_left = count_bits(away | named) < settings->queens;
        if (!(victim & named) || !are_others_left)
            away |= victim;
    }
    return away & ~settings->down;
}

/* Returns the time at which the outage of the majority begins. */
static int64_t majority_loss_at_ms(const struct chaos_plan *plan, const struct chaos_settings *settings)
{
    if (settings->start == CHAOS_START_CHOSEN)
        return settings->first_fault_ms;
    if (settings->start == CHAOS_START_CALM)
        return (plan->count ? plan->faults[0].at_ms : 0) + MAJORITY_LATE_MS;
    return MIN(settings->every_ms, settings->for_ms) / 3;
}

/* Inserts the outage `loss` at its time. A queen can have only one fault at a time, so the earlier faults
 * that may be for one of its victims end when the outage begins. */
static void insert_majority_loss(struct chaos_plan *plan, const struct chaos_fault *loss)
{
    size_t place = 0;
    for (; place < plan->count && plan->faults[place].at_ms < loss->at_ms; place++) {
        struct chaos_fault *earlier = &plan->faults[place];
        if (earlier->is_leader || earlier->victims & loss->victims)
            earlier->until_ms = MIN(earlier->until_ms, loss->at_ms);
    }
    memmove(plan->faults + place + 1, plan->faults + place, (plan->count - place) * sizeof *plan->faults);
    plan->faults[place] = *loss;
    plan->count++;
}

/* Adds an outage of the majority. The outage lasts at most a third of the run, since a run without
 * acknowledged writes has no verdict. */
static void add_majority_loss(struct drawing *drawing)
{
    const struct chaos_settings *settings = drawing->settings;
    struct chaos_plan *plan = drawing->plan;
    struct chaos_fault loss = {.at_ms = majority_loss_at_ms(plan, settings),
                               .kind = draw_kind(drawing, settings->kinds & MAJORITY_KINDS),
                               .takes_majority = true};
    if (loss.kind == CHAOS_CUT)
        loss.way = CHAOS_ALL_WAYS; /* or the victims would be a majority themselves */
    loss.until_ms = loss.at_ms + MIN(MAJORITY_LOSS_MS, settings->for_ms / 3);
    if (settings->start == CHAOS_START_CHOSEN)
        move_faults(plan, loss.until_ms + settings->every_ms);
    loss.victims = draw_majority(drawing, loss.until_ms);
    insert_majority_loss(plan, &loss);
}

void chaos_plan_make(struct chaos_plan *plan, const struct chaos_settings *settings)
{
    struct drawing drawing = {.settings = settings, .plan = plan, .random = hive_mix(settings->seed + 1)};
    size_t capacity = (size_t)(settings->for_ms / settings->every_ms) + 1;
    *plan = (struct chaos_plan){.faults = hive_calloc(capacity, sizeof *plan->faults)};
    draw_faults(&drawing);
    bool has_majority = settings->queens - count_bits(settings->down) > settings->queens / 2;
    if (settings->is_harsh && has_majority && settings->kinds & MAJORITY_KINDS)
        add_majority_loss(&drawing);
    else if (settings->start == CHAOS_START_CHOSEN)
        move_faults(plan, settings->first_fault_ms);
}

bool chaos_plan_tests_reads(const struct chaos_plan *plan, const struct chaos_settings *settings)
{
    size_t cuts = 0;
    if (!(settings->kinds & 1U << CHAOS_CUT))
        return true;
    for (size_t i = 0; i < plan->count; i++)
        cuts += plan->faults[i].kind == CHAOS_CUT && plan->faults[i].is_leader;
    return cuts >= LEADER_CUTS || cuts >= plan->count / FAULTS_PER_LEADER_CUT;
}

void chaos_plan_finish(struct chaos_plan *plan)
{
    free(plan->faults);
    *plan = (struct chaos_plan){0};
}

int chaos_kinds_parse(const struct hive_strings *words, unsigned *kinds, struct hive_error *error)
{
    *kinds = 0;
    for (size_t i = 0; i < words->count; i++) {
        int kind = 0;
        while (kind < CHAOS_KINDS && strcasecmp(chaos_kind_names[kind], words->items[i]) != 0)
            kind++;
        if (kind == CHAOS_KINDS)
            return hive_error_set(
                error, -EINVAL,
                "unknown kind of fault '%.40s': use kill, pause, stop, wipe, cut, delay, lose or transfer",
                words->items[i]);
        *kinds |= 1U << kind;
    }
    return 0;
}

static void append_names(uint64_t chosen, char (*names)[HIVE_NAME_BYTES], size_t queens,
                         struct hive_buffer *text)
{
    for (size_t i = 0, count = 0; i < queens; i++)
        if (chosen >> i & 1)
            hive_buffer_format(text, "%s%s", count++ ? "," : "", names[i]);
}

void chaos_cut_sides(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES], size_t queens,
                     struct hive_buffer *from, struct hive_buffer *to)
{
    uint64_t senders = fault->way == CHAOS_INWARD ? ~fault->victims : fault->victims;
    append_names(senders, names, queens, from);
    if (fault->way == CHAOS_ALL_WAYS)
        hive_buffer_append_text(to, "queens");
    else
        append_names(~senders, names, queens, to);
}

void chaos_fault_command(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES], size_t queens,
                         struct hive_buffer *text)
{
    hive_buffer_format(text, "%s%s", chaos_kind_names[fault->kind], fault->victims ? " " : "");
    if (fault->kind == CHAOS_CUT) {
        struct hive_buffer to = {0};
        chaos_cut_sides(fault, names, queens, text, &to);
        hive_buffer_format(text, " %s", to.data);
        hive_buffer_finish(&to);
    } else {
        append_names(fault->victims, names, queens, text);
    }
    if (fault->way == CHAOS_OUTWARD || fault->way == CHAOS_INWARD)
        hive_buffer_append_text(text, " --one-way");
    if (fault->kind == CHAOS_DELAY)
        hive_buffer_format(text, " queens queens %" PRId64 "ms±%" PRId64, fault->delay_ms, fault->jitter_ms);
    if (fault->kind == CHAOS_LOSE)
        hive_buffer_format(text, " queens queens %d%%", fault->percent);
}

void chaos_fault_describe(const struct chaos_fault *fault, char (*names)[HIVE_NAME_BYTES],
                          struct hive_buffer *text)
{
    hive_buffer_append_text(text, chaos_kind_names[fault->kind]);
    if (fault->kind == CHAOS_DELAY)
        hive_buffer_format(text, " all %" PRId64 " ms ± %" PRId64, fault->delay_ms, fault->jitter_ms);
    if (fault->kind == CHAOS_LOSE)
        hive_buffer_format(text, " all %d %%", fault->percent);
    if (fault->is_leader)
        hive_buffer_append_text(text, " leader");
    for (size_t i = 0; i < 64; i++)
        if (!fault->is_leader && fault->victims >> i & 1)
            hive_buffer_format(text, " %s", names[i]);
    if (fault->way == CHAOS_ALL_WAYS)
        hive_buffer_append_text(text, " (also from each other)");
    else if (fault->way != CHAOS_BOTH_WAYS)
        hive_buffer_format(text, " (one way, %s)", fault->way == CHAOS_OUTWARD ? "out" : "in");
}
