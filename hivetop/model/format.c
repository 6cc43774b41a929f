/* Ages take four characters, and round trips five. */
#include "model/format.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include "hive/error.h"
#include "hive/options.h"

/* Seconds ("2", "0.5"), or a number with a unit ("500ms", "2s", "1m"). -EINVAL if it is outside of these
 * limits. */
#define INTERVAL_MIN_MS 100
#define INTERVAL_MAX_MS 60000

void format_append(char *text, size_t bytes, const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text + used, bytes - used, format, arguments);
    va_end(arguments);
}

void format_age(int64_t ms, char text[FORMAT_BYTES])
{
    static const struct {
        int64_t below_ms, unit_ms;
        char letter;
    } steps[] = {
        {60000, 1000, 's'}, {3600000, 60000, 'm'}, {172800000, 3600000, 'h'}, {INT64_MAX, 86400000, 'd'}};
    if (ms < 0) {
        snprintf(text, FORMAT_BYTES, "-");
        return;
    }
    size_t i = 0;
    while (ms >= steps[i].below_ms)
        i++;
    snprintf(text, FORMAT_BYTES, "%" PRId64 "%c", ms / steps[i].unit_ms, steps[i].letter);
}

void format_round_trip(int64_t us, char text[FORMAT_BYTES])
{
    if (us < 9950)
        snprintf(text, FORMAT_BYTES, "%.1fms", (double)us / 1000);
    else if (us < 999500)
        snprintf(text, FORMAT_BYTES, "%.0fms", (double)us / 1000);
    else
        snprintf(text, FORMAT_BYTES, "%.1fs", (double)us / 1000000);
}

void format_count(uint64_t count, const char *prefix, int width, char text[FORMAT_BYTES])
{
    static const char units[] = "kMGTPE";
    int bytes = snprintf(text, FORMAT_BYTES, "%s%" PRIu64, prefix, count);
    for (size_t i = 0; bytes > width && units[i]; i++) {
        count /= 1000;
        bytes = snprintf(text, FORMAT_BYTES, "%s%" PRIu64 "%c", prefix, count, units[i]);
    }
}

void format_interval(int64_t ms, char text[FORMAT_BYTES])
{
    if (ms < 1000)
        snprintf(text, FORMAT_BYTES, "%" PRId64 "ms", ms);
    else if (ms % 1000)
        snprintf(text, FORMAT_BYTES, "%.1fs", (double)ms / 1000);
    else
        snprintf(text, FORMAT_BYTES, "%" PRId64 "s", ms / 1000);
}

int interval_parse(const char *text, int64_t *ms, struct hive_error *error)
{
    int64_t value_ms;
    if (hive_parse_duration(text, &value_ms) == 0 && value_ms >= INTERVAL_MIN_MS &&
        value_ms <= INTERVAL_MAX_MS) {
        *ms = value_ms;
        return 0;
    }
    return hive_error_set(
        error, -EINVAL,
        "--interval takes seconds from 0.1 to 60 (\"2\", \"0.5\") or a number with a unit (\"500ms\"), "
        "not \"%s\"",
        text);
}

static const int64_t interval_steps_ms[] = {INTERVAL_MIN_MS, 200, 500, 1000, 2000, 5000, 10000,
                                            INTERVAL_MAX_MS};
#define INTERVAL_STEPS (sizeof interval_steps_ms / sizeof *interval_steps_ms)

int64_t interval_shorter(int64_t ms)
{
    for (size_t i = INTERVAL_STEPS; i-- > 0;) {
        if (interval_steps_ms[i] < ms)
            return interval_steps_ms[i];
    }
    return ms;
}

int64_t interval_longer(int64_t ms)
{
    for (size_t i = 0; i < INTERVAL_STEPS; i++) {
        if (interval_steps_ms[i] > ms)
            return interval_steps_ms[i];
    }
    return ms;
}
