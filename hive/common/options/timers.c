/* The table does not grow: in newer options, a bare number is always seconds. */
#include "options/timers.h"

#include "hive/memory.h"
#include "options/command.h"

/* If the longer time is left to the nodes, as in the launcher, it is assumed to be below this. */
#define UNKNOWN_MS 10000

static const struct {
    const char *name;
    bool is_shorter_than_next;
} known[OPTIONS_TIMERS] = {
    {"heartbeat", true},
    {"election-timeout", false},
    {"drone-heartbeat", true},
    {"drone-suspect", true},
    {"drone-lost", false},
    {"request-timeout", false},
    {"register-interval", false},
    {"timeout", false},
    {"for", false},
    {"every", false},
};

/* Returns the command's option for a row of the table `known`, or NULL. A verb that runs a program has none,
 * since 0.3.0 had no such verb. */
static const struct hive_option *option_of(const struct options_timers *timers, size_t row)
{
    const struct hive_option *option = timers->command->program_argument ? NULL : timers->command->options;
    for (; option && option->name; option++)
        if (strcmp(option->name, known[row].name) == 0)
            return option->type == HIVE_OPTION_MS || option->type == HIVE_OPTION_RANGE_MS ? option : NULL;
    return NULL;
}

/* Returns the current value of the option for a row of the table, or its minimum if it is a range. Returns 0
 * if the command has no such option. */
static int64_t value_ms(const struct options_timers *timers, size_t row)
{
    const struct hive_option *option = option_of(timers, row);
    return option ? *(const int64_t *)((const char *)timers->target + option->offset) : 0;
}

/* Returns true if the launcher's --queen-args seem to contain the option for this row, perhaps abbreviated.
 * Then only the nodes know its value. */
static bool is_passed_on(const struct options_timers *timers, size_t row)
{
    char start[sizeof "--xx"];
    snprintf(start, sizeof start, "--%.2s", known[row].name);
    for (const struct hive_option *option = timers->command->options; option->name; option++) {
        if (option->type != HIVE_OPTION_TEXTS || strcmp(option->name, "queen-args") != 0)
            continue;
        const struct hive_strings *texts = (const void *)((const char *)timers->target + option->offset);
        for (size_t i = 0; i < texts->count; i++)
            if (strstr(texts->items[i], start))
                return true;
    }
    return false;
}

/* Returns true if each time that must be shorter than another is so, as the heartbeat and the election
 * timeout. */
static bool are_in_order(const struct options_timers *timers)
{
    for (size_t row = 0; row < OPTIONS_TIMERS; row++) {
        if (!known[row].is_shorter_than_next || !option_of(timers, row + 1) || is_passed_on(timers, row + 1))
            continue;
        int64_t next_ms = value_ms(timers, row + 1);
        if (value_ms(timers, row) >= (next_ms ? next_ms : UNKNOWN_MS))
            return false;
    }
    return true;
}

static int set_all(const struct options_timers *timers, const char *unit, struct hive_error *error)
{
    int result = 0;
    for (size_t row = 0; row < OPTIONS_TIMERS && !result; row++) {
        const struct hive_option *option = timers->bare[row] ? option_of(timers, row) : NULL;
        if (!option)
            continue;
        char *text = hive_format("%s%s", timers->bare[row], unit);
        result = options_set_value(option, text, (char *)timers->target + option->offset, error);
        free(text);
    }
    return result;
}

static bool is_bare(const struct options_timers *timers, size_t row, enum hive_option_type type)
{
    const struct hive_option *option = timers->bare[row] ? option_of(timers, row) : NULL;
    return option && option->type == type;
}

bool options_timers_defer(struct options_timers *timers, const struct hive_option *option, const char *text)
{
    for (size_t row = 0; row < OPTIONS_TIMERS; row++) {
        if (option_of(timers, row) == option) {
            timers->bare[row] = text[strspn(text, "0123456789-")] ? NULL : text;
            return timers->bare[row];
        }
    }
    return false;
}

int options_timers_set(const struct options_timers *timers, struct hive_error *error)
{
    bool was_refused = set_all(timers, "", NULL) || !are_in_order(timers);
    for (size_t row = 0; row < OPTIONS_TIMERS; row++)
        was_refused |= is_bare(timers, row, HIVE_OPTION_RANGE_MS);
    if (!was_refused || set_all(timers, "ms", NULL) || !are_in_order(timers))
        return set_all(timers, "", error);
    for (size_t row = 0; row < OPTIONS_TIMERS; row++)
        if (is_bare(timers, row, HIVE_OPTION_MS))
            fprintf(stderr, "%s: --%s %s is taken as %sms\n", options_program->name, known[row].name,
                    timers->bare[row], timers->bare[row]);
    return 0;
}
