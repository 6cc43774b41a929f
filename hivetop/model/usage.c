/* The histories are part of the model, so the past and recordings have them, too. */
#include "model/usage.h"

#include "hive/memory.h"
#include "model/format.h"

#define EARLY_MS 100 /* answers do not arrive at exact times */

void usage_finish(struct usage *usage)
{
    hive_usage_finish(&usage->last);
    free(usage->programs);
    *usage = (struct usage){0};
}

bool usage_is_due(const struct usage *usage, int64_t now_ms)
{
    return !usage->last.has_cpu || now_ms - usage->taken_ms >= HIVE_USAGE_MS - EARLY_MS;
}

double usage_at(const struct usage_history *history, enum usage_figure figure, int age)
{
    return history && age >= 0 && age < history->count ? (double)history->samples[age][figure] : -1;
}

/* Returns the history `before`, shifted by `steps` samples, with `now` as its newest sample. If `steps` is 0,
 * the newest sample is replaced. `before` may be NULL. */
static struct usage_history advance(const struct usage_history *before, int steps,
                                    const struct hive_usage *now)
{
    int count = before && before->count ? before->count + steps : 1;
    struct usage_history history = {.count = count < USAGE_SAMPLES ? count : USAGE_SAMPLES};
    for (int age = 1; age < history.count; age++)
        for (enum usage_figure figure = 0; figure < USAGE_FIGURES; figure++)
            history.samples[age][figure] = (float)usage_at(before, figure, age - steps);
    history.samples[0][USAGE_CPU] = now->has_cpu ? (float)now->cpu_percent : -1;
    history.samples[0][USAGE_MEMORY] = now->has_memory ? (float)now->memory_bytes : -1;
    history.samples[0][USAGE_DATA] = now->has_data ? (float)now->data_bytes : -1;
    history.samples[0][USAGE_SYNC] = now->has_sync ? (float)now->sync_us : -1;
    return history;
}

void usage_take(struct usage *usage, struct hive_usage *report, int64_t now_ms)
{
    int64_t passed = (now_ms - usage->taken_ms + HIVE_USAGE_MS / 2) / HIVE_USAGE_MS;
    int steps = passed < 0 || passed > USAGE_SAMPLES ? USAGE_SAMPLES : (int)passed;
    struct hive_usage total = *report;
    struct usage next = {.last = *report, .taken_ms = steps ? now_ms : usage->taken_ms};
    if (report->program_count)
        next.programs = hive_calloc(report->program_count, sizeof *next.programs);
    for (size_t i = 0; i < report->program_count; i++) {
        struct hive_usage own = {0};
        hive_usage_add(&own, &report->programs[i]);
        hive_usage_add(&total, &report->programs[i]);
        next.programs[i] = advance(usage_of_program(usage, report->programs[i].id), steps, &own);
    }
    next.history = advance(&usage->history, steps, &total);
    usage_finish(usage);
    *usage = next;
    *report = (struct hive_usage){0};
}

const struct usage_history *usage_of_program(const struct usage *usage, const char *id)
{
    const struct hive_program_usage *program = hive_usage_find(&usage->last, id);
    return program ? &usage->programs[program - usage->last.programs] : NULL;
}

void usage_add(struct usage_history *sum, const struct usage_history *part)
{
    for (int age = 0; age < part->count; age++) {
        for (enum usage_figure figure = 0; figure < USAGE_FIGURES; figure++) {
            double before = usage_at(sum, figure, age), more = usage_at(part, figure, age);
            sum->samples[age][figure] = (float)(before < 0 ? more : more < 0 ? before : before + more);
        }
    }
    sum->count = part->count > sum->count ? part->count : sum->count;
}

void usage_format(enum usage_figure figure, double value, char text[HIVE_USAGE_TEXT_BYTES])
{
    if (value < 0 || value >= (double)INT64_MAX)
        snprintf(text, HIVE_USAGE_TEXT_BYTES, "-");
    else if (figure == USAGE_CPU)
        hive_usage_format_cpu(value, text);
    else if (figure == USAGE_SYNC)
        format_round_trip((int64_t)value, text);
    else
        hive_usage_format_bytes((int64_t)value, text);
}
