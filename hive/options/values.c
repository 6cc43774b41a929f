/* Converts the value of an option to its type, and explains what is wrong with it. */
#include <ctype.h>
#include <errno.h>

#include "hive/memory.h"
#include "internal/nearest.h"
#include "options/command.h"

void hive_strings_append(struct hive_strings *strings, const char *text, size_t bytes)
{
    strings->items = hive_realloc(strings->items, strings->count + 1, sizeof *strings->items);
    strings->items[strings->count++] = hive_memdup(text, bytes);
}

void hive_strings_finish(struct hive_strings *strings)
{
    for (size_t i = 0; i < strings->count; i++)
        free((void *)(uintptr_t)strings->items[i]);
    free(strings->items);
    *strings = (struct hive_strings){0};
}

/* An option without bounds takes any number that is not negative. */
static bool is_in_range(const struct hive_option *option, int64_t value)
{
    bool has_range = option->min || option->max;
    return has_range ? value >= option->min && value <= option->max : value >= 0;
}

/* Parses "1.5s" by hand, since strtod accepts hexadecimal numbers and depends on the locale. A number without
 * a unit has *unit_ms (0: none is known, and only 0 needs none), which is set to the unit that was used. */
static bool parse_amount(const char *text, size_t bytes, int64_t *unit_ms, int64_t *value_ms)
{
    static const struct {
        const char *suffix;
        int64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"h", 3600 * 1000}, {"d", 24 * 3600 * 1000}};
    int64_t number = 0, scale = 1;
    size_t at = 0, digits = 0, i = 0;
    bool has_point = false;
    for (; at < bytes && (isdigit((unsigned char)text[at]) || (text[at] == '.' && !has_point)); at++) {
        if (text[at] == '.') {
            has_point = true;
            continue;
        }
        if (++digits > 11) /* so that the number of milliseconds always fits */
            return false;
        number = number * 10 + (text[at] - '0');
        scale *= has_point ? 10 : 1;
    }
    if (at < bytes) {
        while (i < sizeof units / sizeof *units &&
               (strlen(units[i].suffix) != bytes - at || memcmp(units[i].suffix, text + at, bytes - at) != 0))
            i++;
        if (i == sizeof units / sizeof *units)
            return false;
        *unit_ms = units[i].ms;
    }
    *value_ms = number * *unit_ms / scale;
    return digits > 0 && number * *unit_ms % scale == 0 && (*unit_ms || number == 0);
}

/* One amount, or several with smaller and smaller units, as in "1h30m". */
static bool parse_duration(const char *text, size_t bytes, int64_t *unit_ms, int64_t *value_ms)
{
    int64_t larger_unit_ms = INT64_MAX;
    size_t at = 0;
    *value_ms = 0;
    do {
        size_t end = at;
        int64_t amount_ms;
        while (end < bytes && !isalpha((unsigned char)text[end]))
            end++;
        while (end < bytes && isalpha((unsigned char)text[end]))
            end++;
        if (!parse_amount(text + at, end - at, unit_ms, &amount_ms) || *unit_ms >= larger_unit_ms)
            return false;
        *value_ms += amount_ms;
        larger_unit_ms = *unit_ms;
        at = end;
    } while (at < bytes);
    return true;
}

int hive_parse_duration(const char *text, int64_t *ms)
{
    int64_t unit_ms = 1000;
    return parse_duration(text, strlen(text), &unit_ms, ms) ? 0 : -EINVAL;
}

/* "24h", "60s" or "100ms". */
static void print_duration(int64_t ms, char text[24])
{
    bool is_hours = ms && ms % (3600 * 1000) == 0, is_seconds = ms && ms % 1000 == 0;
    snprintf(text, 24, "%lld%s",
             (long long)(ms / (is_hours     ? 3600 * 1000
                               : is_seconds ? 1000
                                            : 1)),
             is_hours     ? "h"
             : is_seconds ? "s"
                          : "ms");
}

static int set_duration(const struct hive_option *option, const char *text, struct hive_range_ms *value,
                        struct hive_error *error)
{
    bool is_range = option->type == HIVE_OPTION_RANGE_MS;
    const char *dash = is_range ? strchr(text, '-') : NULL, *last = dash ? dash + 1 : text;
    int64_t unit_ms = is_range ? 0 : 1000, min_ms = 0, max_ms = 0;
    bool is_valid = parse_duration(last, strlen(last), &unit_ms, &max_ms);
    if (dash) /* "1-2s": the second unit counts for both */
        is_valid = is_valid && parse_duration(text, (size_t)(dash - text), &unit_ms, &min_ms);
    else
        min_ms = max_ms;

    size_t bytes = strspn(text, "0123456789.-");
    if (!is_valid && is_range && isdigit((unsigned char)text[0]) && !text[bytes] &&
        isdigit((unsigned char)text[bytes - 1]))
        return hive_error_set(error, -EINVAL, "--%s needs a unit: '%sms' or '%ss', not '%s'", option->name,
                              text, text, text);
    if (!is_valid || !is_in_range(option, min_ms) || !is_in_range(option, max_ms)) {
        char range[64] = "", min[24], max[24];
        print_duration(option->min, min);
        print_duration(option->max, max);
        if (option->max)
            snprintf(range, sizeof range, " from %s to %s", min, max);
        return hive_error_set(error, -EINVAL, "--%s must be %s%s, not '%s'", option->name,
                              is_range ? "a range of durations (150-300ms, 1s-2s)"
                                       : "a duration (5 for seconds, 250ms, 2m)",
                              range, text);
    }
    if (min_ms > max_ms)
        return hive_error_set(error, -EINVAL, "--%s must start with the smaller value, unlike '%s'",
                              option->name, text);
    *value = (struct hive_range_ms){min_ms, max_ms};
    return 0;
}

static int set_int(const struct hive_option *option, const char *text, int64_t *field,
                   struct hive_error *error)
{
    char *end, range[64] = "";
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (end != text && !*end && !errno && !isspace((unsigned char)*text) && *text != '+' &&
        is_in_range(option, value)) {
        *field = value;
        return 0;
    }
    if (option->min || option->max)
        snprintf(range, sizeof range, " from %lld to %lld", (long long)option->min, (long long)option->max);
    return hive_error_set(error, -EINVAL, "--%s must be a whole number%s%s%s, not '%s'", option->name,
                          option->unit ? " of " : "", option->unit ? option->unit : "", range, text);
}

static int set_choice(const struct hive_option *option, const char *text, int *field,
                      struct hive_error *error)
{
    struct hive_nearest nearest = {.typed = text};
    for (int i = 0; option->choices[i]; i++) {
        if (strcmp(option->choices[i], text) == 0) {
            *field = i;
            return 0;
        }
        hive_nearest_consider(&nearest, option->choices[i]);
    }
    return hive_error_set(error, -EINVAL,
                          nearest.name ? "--%s must be one of %s, not '%s': did you mean '%s'?"
                                       : "--%s must be one of %s, not '%s'",
                          option->name, options_join_choices(option, ", "), text, nearest.name);
}

/* Between the items of a list. */
#define SEPARATORS ", \t\n"

int options_set_value(const struct hive_option *option, const char *text, void *field,
                      struct hive_error *error)
{
    struct hive_range_ms range = {0};
    int result = 0;
    switch (option->type) {
    case HIVE_OPTION_FLAG:
        *(bool *)field = true;
        break;
    case HIVE_OPTION_STRING:
        *(const char **)field = text;
        break;
    case HIVE_OPTION_LIST:
    case HIVE_OPTION_WORDS:
        text += strspn(text, SEPARATORS);
        if (!*text) /* for example, "--join" would have no effect, and the queen would form a new cluster */
            return hive_error_set(error, -EINVAL, "--%s is empty, perhaps a variable that is not set",
                                  option->name);
        while (*text) {
            size_t bytes = strcspn(text, SEPARATORS);
            hive_strings_append(field, text, bytes);
            text += bytes + strspn(text + bytes, SEPARATORS);
        }
        break;
    case HIVE_OPTION_TEXTS:
        hive_strings_append(field, text, strlen(text));
        break;
    case HIVE_OPTION_INT:
        return set_int(option, text, field, error);
    case HIVE_OPTION_MS:
        result = set_duration(option, text, &range, error);
        if (result == 0)
            *(int64_t *)field = range.min_ms;
        break;
    case HIVE_OPTION_RANGE_MS:
        return set_duration(option, text, field, error);
    case HIVE_OPTION_CHOICE:
        return set_choice(option, text, field, error);
    }
    return result;
}
