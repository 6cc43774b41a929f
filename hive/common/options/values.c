/* Converts the value of an option to its type, and explains what is wrong with it. */
#include <errno.h>
#include <math.h>
#include <sys/stat.h>

#include "base/nearest.h"
#include "base/parse.h"
#include "base/text.h"
#include "hive/memory.h"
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

/* Returns true if `value` is within the option's bounds. An option without bounds takes any number that is
 * not negative. */
static bool is_in_range(const struct hive_option *option, int64_t value)
{
    bool has_range = option->min || option->max;
    return has_range ? value >= option->min && value <= option->max : value >= 0;
}

static bool parse_whole_ms(const char *text, double *unit_ms, int64_t *whole_ms)
{
    double ms;
    if (hive_parse_time(text, unit_ms, &ms) || ms != floor(ms))
        return false;
    *whole_ms = (int64_t)ms;
    return true;
}

int hive_parse_duration(const char *text, int64_t *ms)
{
    double unit_ms = 1000;
    return parse_whole_ms(text, &unit_ms, ms) ? 0 : -EINVAL;
}

/* Parses a range of durations, and returns false if it is invalid. In "1-2s", the second unit counts for both
 * numbers. Without any unit, they are milliseconds. */
static bool parse_range(const char *text, int64_t *min_ms, int64_t *max_ms)
{
    static const char *const dashes[] = {"-", "–", ".."};
    char *first = hive_strdup(text), *last = first;
    for (size_t i = 0; i < sizeof dashes / sizeof *dashes && last == first; i++) {
        char *dash = strstr(first, dashes[i]);
        if (dash) {
            *dash = '\0';
            last = dash + strlen(dashes[i]);
        }
    }
    double unit_ms = 1;
    bool is_valid = parse_whole_ms(last, &unit_ms, max_ms) && parse_whole_ms(first, &unit_ms, min_ms);
    free(first);
    return is_valid;
}

/* Writes a duration in the largest of three units that divides it: "24h", "60s" or "100ms". */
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
    int64_t min_ms = 0, max_ms = 0;
    bool is_valid = is_range ? parse_range(text, &min_ms, &max_ms) : !hive_parse_duration(text, &min_ms);
    if (!is_range)
        max_ms = min_ms;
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

static bool has_unit(const struct hive_option *option, const char *unit)
{
    return option->unit && strcmp(option->unit, unit) == 0;
}

/* Returns the size in bytes of the option's unit if the option is a size, and otherwise 0. */
static int64_t unit_bytes(const struct hive_option *option)
{
    return has_unit(option, "megabytes") ? HIVE_MEGABYTE : has_unit(option, "bytes");
}

static bool parse_count(const struct hive_option *option, const char *text, int64_t *count)
{
    double number;
    if (strchr(text, '+')) /* to tail(1), "+5" means from the fifth line on */
        return false;
    if (unit_bytes(option) && hive_parse_size(text, unit_bytes(option), count) == 0)
        return true;
    if ((has_unit(option, "percent") && hive_parse_percent(text, &number) == 0) ||
        (has_unit(option, "times") && hive_parse_factor(text, &number) == 0)) {
        *count = (int64_t)number;
        return number == floor(number);
    }
    return hive_parse_int(text, INT64_MIN, INT64_MAX, count) == 0;
}

static int set_int(const struct hive_option *option, const char *text, int64_t *field,
                   struct hive_error *error)
{
    char range[64] = "";
    int64_t value;
    if (parse_count(option, text, &value) && is_in_range(option, value)) {
        *field = value;
        return 0;
    }
    if (option->min || option->max)
        snprintf(range, sizeof range, " from %lld to %lld", (long long)option->min, (long long)option->max);
    return hive_error_set(error, -EINVAL, "--%s must be %sa whole number%s%s%s, not '%s'", option->name,
                          unit_bytes(option) ? "a size (512M, 1.5Gi) or " : "", option->unit ? " of " : "",
                          option->unit ? option->unit : "", range, text);
}

static int set_choice(const struct hive_option *option, const char *text, int *field,
                      struct hive_error *error)
{
    struct hive_nearest nearest = {.typed = text};
    int index = hive_parse_choice(text, option->choices);
    if (index >= 0) {
        *field = index;
        return 0;
    }
    for (int i = 0; option->choices[i]; i++)
        hive_nearest_consider(&nearest, option->choices[i]);
    return hive_error_set(error, -EINVAL,
                          nearest.name ? "--%s must be one of %s, not '%s': did you mean '%s'?"
                                       : "--%s must be one of %s, not '%s'",
                          option->name, options_join_choices(option, ", "), text, nearest.name);
}

/* Returns true if the list `option` can be given in a file, and `text` names a file. The blanks and commas in
 * such a name separate nothing. */
static bool is_file(const struct hive_option *option, const char *text)
{
    struct stat status;
    return option->completion && strcmp(option->completion, "file") == 0 &&
           (stat(text, &status) == 0 ? !S_ISDIR(status.st_mode) : hive_text_is_path(text));
}

static int add_items(const struct hive_option *option, const char *text, struct hive_strings *list,
                     struct hive_error *error)
{
    size_t before = list->count;
    if (is_file(option, text))
        hive_strings_append(list, text, strlen(text));
    else
        for (char *item; (item = hive_parse_item(&text)); free(item))
            hive_strings_append(list, item, strlen(item));
    if (list->count > before)
        return 0;
    /* For example, "--join" would have no effect, and the queen would form a new cluster. */
    return hive_error_set(error, -EINVAL, "--%s is empty, perhaps a variable that is not set", option->name);
}

int options_set_value(const struct hive_option *option, const char *text, void *field,
                      struct hive_error *error)
{
    struct hive_range_ms range = {0};
    int result = 0;
    switch (option->type) {
    case HIVE_OPTION_FLAG:
        if (hive_parse_bool(text ? text : "true", field))
            return hive_error_set(error, -EINVAL, "--%s takes no value, or true or false, not '%s'",
                                  option->name, text);
        break;
    case HIVE_OPTION_STRING:
        *(const char **)field = text;
        break;
    case HIVE_OPTION_LIST:
    case HIVE_OPTION_WORDS:
        return add_items(option, text, field, error);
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
