/* The list of decisions, and its form in JSON. */
#include "story/decisions.h"

#include <string.h>

#include "hive/memory.h"

/* A decision can be older than the machine's last boot, and then has a negative time on its clock. */
#define TIME_MOST_US (INT64_C(1) << 53)

/* Scripts expect a name and a drone in each decision whose kind begins with "program-". */
const char *const decision_names[] = {
    [DECISION_UNKNOWN] = "",
    [DECISION_OTHER] = "other",
    [DECISION_DRONE_AVAILABLE] = "drone-available",
    [DECISION_DRONE_LOST] = "drone-lost",
    [DECISION_DRONE_STOPPED] = "drone-stopped",
    [DECISION_DRONE_DRAINED] = "drone-drained",
    [DECISION_STARTED] = "program-started",
    [DECISION_REASSIGNED] = "program-reassigned",
    [DECISION_MOVED] = "program-moved",
    [DECISION_FAILED] = "program-failed",
    [DECISION_EXITED] = "program-exited",
    [DECISION_WAITING] = "program-waiting",
    [DECISION_RUNNING] = "program-running",
    [DECISION_SETTLED] = "service-settled",
    [DECISION_STOPPED] = "task-stopped",
    [DECISION_LOST] = "program-lost",
    [DECISION_SUCCEEDED] = "program-succeeded",
    NULL,
};

/* In the order of enum failure_cause. */
static const char *const cause_names[] = {"", "timeout", "check", "memory", "input", NULL};

#define DECISION(member) HIVE_JSON_AT(struct decision, member)
#define ANSWER(member)   HIVE_JSON_AT(struct decisions_answer, member)

/* clang-format off */
const struct hive_json_field decision_fields[] = {
    {"index",     HIVE_JSON_NUMBER, DECISION(index),   .is_required = true},
    {"term",      HIVE_JSON_NUMBER, DECISION(term),    .is_required = true},
    {"time_us",   HIVE_JSON_NUMBER, DECISION(time_us), .is_required = true,
                                    .min = -TIME_MOST_US, .max = TIME_MOST_US},
    {"event",     HIVE_JSON_CHOICE, DECISION(kind),    .names = decision_names},
    {"task_number", HIVE_JSON_NUMBER, DECISION(task)},
    {"service_number", HIVE_JSON_NUMBER, DECISION(service)},
    {"name",      HIVE_JSON_TEXT,   DECISION(name)},
    {"drone",     HIVE_JSON_TEXT,   DECISION(drone)},
    {"former",    HIVE_JSON_TEXT,   DECISION(former)},
    {"partial",   HIVE_JSON_FLAG,   DECISION(is_partial)},
    {"exit_code", HIVE_JSON_INT,    DECISION(exit_code)},
    {"signal",    HIVE_JSON_INT,    DECISION(signal)},
    {"cause",     HIVE_JSON_CHOICE, DECISION(cause),   .names = cause_names},
    {"unsettled", HIVE_JSON_FLAG,   DECISION(is_unsettled)},
    {"address",   HIVE_JSON_TEXT,   DECISION(address)},
    {"task_count", HIVE_JSON_INT,   DECISION(task_count)},
    {"text",      HIVE_JSON_TEXT,   DECISION(text)},
    {0},
};

const struct hive_json_field decisions_answer_fields[] = {
    {"address",   HIVE_JSON_TEXT,   ANSWER(address), .is_required = true},
    {"clock",     HIVE_JSON_TEXT,   ANSWER(clock),   .is_required = true},
    {"now_us",    HIVE_JSON_NUMBER, ANSWER(now_us),  .is_required = true},
    {"decisions", HIVE_JSON_LIST,   HIVE_JSON_LIST_AT(struct decisions_answer, items, count),
                                    .is_required = true, .fields = decision_fields},
    {0},
};
/* clang-format on */

void decisions_finish(struct decisions *decisions)
{
    free(decisions->items);
    *decisions = (struct decisions){0};
}

/* Returns the place of the first decision whose index is at least `index`. */
static size_t place_of(const struct decisions *decisions, uint64_t index)
{
    size_t low = 0, high = decisions->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (decisions->items[middle].index < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct decision *decisions_add(struct decisions *decisions, const struct decision *decision)
{
    size_t at = place_of(decisions, decision->index);
    if (at < decisions->count && decisions->items[at].index == decision->index) {
        if (decision->time_us < decisions->items[at].time_us)
            decisions->items[at].time_us = decision->time_us;
        return NULL;
    }
    if (!decisions->items)
        decisions->items = hive_calloc(DECISIONS_KEPT, sizeof *decisions->items);
    struct decision *items = decisions->items;
    if (decisions->count == DECISIONS_KEPT) {
        size_t dropped = DECISIONS_KEPT / 4;
        if (at < dropped)
            return NULL; /* it would be among the dropped ones */
        decisions->count -= dropped;
        at -= dropped;
        memmove(items, items + dropped, decisions->count * sizeof *items);
    }
    memmove(items + at + 1, items + at, (decisions->count - at) * sizeof *items);
    decisions->count++;
    items[at] = *decision;
    return &items[at];
}

const struct decision *decisions_find(const struct decisions *decisions, uint64_t index)
{
    size_t at = place_of(decisions, index);
    if (at == decisions->count || decisions->items[at].index != index)
        return NULL;
    return &decisions->items[at];
}

const struct decision *decisions_last(const struct decisions *decisions, enum decision_kind kind)
{
    for (size_t i = decisions->count; i-- > 0;) {
        if (decisions->items[i].kind == kind)
            return &decisions->items[i];
    }
    return NULL;
}
