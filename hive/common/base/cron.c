/* Each field becomes a set of bits. The search visits matching local times, and converts them to Unix
 * times. */
#include "base/cron.h"

#include <ctype.h>
#include <errno.h>
#include <strings.h>
#include <time.h>

#include "base/text.h"
#include "base/timezone.h"

#define BLANKS " \t"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400, ALL_HOURS = (1 << 24) - 1 };

/* The 29th of February returns to a weekday within 40 years. */
#define SEARCH_S (INT64_C(40) * 366 * DAY_S)

enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS };

static const struct field {
    const char *name;
    int min, max;
    const char *words; /* three letters for each value */
} fields[FIELDS] = {
    {"minute", 0, 59, ""},
    {"hour", 0, 23, ""},
    {"day", 1, 31, ""},
    {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {"weekday", 0, 7, "sunmontuewedthufrisat"},
};

static const char *const shorthands[][2] = {
    {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},  {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
    {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"},
};

struct cron {
    uint64_t values[FIELDS];
    bool has_star[FIELDS];
};

/* ---- parsing ---- */

/* Reads a decimal number at `*at`, and advances `*at`. Returns the number, or -1 if there is none from `min`
 * to `max`. */
static int read_number(const char **at, int min, int max)
{
    char *end;
    if (!isdigit((unsigned char)**at))
        return -1;
    long number = strtol(*at, &end, 10);
    *at = end;
    return number >= min && number <= max ? (int)number : -1;
}

static int read_value(const char **at, const struct field *field)
{
    for (size_t i = 0; field->words[3 * i]; i++)
        if (strncasecmp(*at, field->words + 3 * i, 3) == 0) {
            *at += 3;
            return field->min + (int)i;
        }
    return read_number(at, field->min, field->max);
}

static bool read_range(const char **at, const struct field *field, uint64_t *values)
{
    int first = field->min, last = field->max;
    if (!text_skip(at, '*')) {
        first = read_value(at, field);
        if (**at != '/')
            last = text_skip(at, '-') ? read_value(at, field) : first;
    }
    if (field == &fields[WEEKDAY] && first > 0 && last == 0) /* sat-sun */
        last = 7;
    int step = text_skip(at, '/') ? read_number(at, 1, field->max + 1) : 1;
    if (first < 0 || last < first || step < 0)
        return false;
    for (int value = first; value <= last; value += step)
        *values |= UINT64_C(1) << value;
    return true;
}

static int read_field(const char *word, size_t bytes, const struct field *field, uint64_t *values,
                      struct hive_error *error)
{
    const char *at = word;
    while (read_range(&at, field, values)) {
        if (at == word + bytes)
            return 0;
        if (!text_skip(&at, ','))
            break;
    }
    return hive_error_set(
        error, -EINVAL,
        "the %s of the schedule must be from %d to %d, written like *, 2, 1-5, 1,3 or */2, not \"%.*s\"",
        field->name, field->min, field->max, (int)bytes, word);
}

static int parse(const char *text, struct cron *cron, struct hive_error *error)
{
    size_t count = 0;
    if (strlen(text) >= HIVE_CRON_BYTES)
        return hive_error_set(error, -EINVAL, "the schedule can have at most %d bytes", HIVE_CRON_BYTES - 1);
    for (size_t i = 0; i < sizeof shorthands / sizeof *shorthands; i++)
        if (strcmp(text, shorthands[i][0]) == 0)
            text = shorthands[i][1];
    const char *words[FIELDS];
    for (text += strspn(text, BLANKS); *text && count < FIELDS; text += strspn(text, BLANKS)) {
        words[count++] = text;
        text += strcspn(text, BLANKS);
    }
    if (*text || count < FIELDS)
        return hive_error_set(
            error, -EINVAL,
            "the schedule must have five fields, as in \"0 3 * * *\": minute, hour, day, month and weekday");
    for (size_t i = 0; i < FIELDS; i++) {
        cron->has_star[i] = *words[i] == '*';
        if (read_field(words[i], strcspn(words[i], BLANKS), &fields[i], &cron->values[i], error))
            return -EINVAL;
    }
    cron->values[WEEKDAY] |= cron->values[WEEKDAY] >> 7; /* Sunday has two numbers */
    return 0;
}

/* ---- searching ---- */

static bool has(const struct cron *cron, int field, int value)
{
    return cron->values[field] >> value & 1;
}

/* Returns true if the schedule matches the month and day of `date`. If both day and weekday are restricted,
 * either is enough. */
static bool has_date(const struct cron *cron, const struct tm *date)
{
    bool has_day = has(cron, DAY, date->tm_mday), has_weekday = has(cron, WEEKDAY, date->tm_wday);
    return has(cron, MONTH, date->tm_mon + 1) &&
           (cron->has_star[DAY] || cron->has_star[WEEKDAY] ? has_day && has_weekday : has_day || has_weekday);
}

/* Returns the first local time after `local_s` that matches the schedule, or INT64_MAX if there is none up to
 * `end_s`. */
static int64_t next_local_s(const struct cron *cron, int64_t local_s, int64_t end_s)
{
    struct tm date;
    for (int unit_s = MINUTE_S; unit_s;) {
        local_s += unit_s - local_s % unit_s;
        if (local_s > end_s || !gmtime_r(&(time_t){local_s}, &date))
            return INT64_MAX;
        unit_s = !has_date(cron, &date)            ? DAY_S
                 : !has(cron, HOUR, date.tm_hour)  ? HOUR_S
                 : !has(cron, MINUTE, date.tm_min) ? MINUTE_S
                                                   : 0;
    }
    return local_s;
}

/* Returns the Unix time at which the local time `local_s` is due, allowing for changes of the clocks. A
 * result of `after_s` or earlier means that it is not due. */
static int64_t due_s(const struct cron *cron, const struct hive_timezone *zone, int64_t local_s,
                     int64_t after_s)
{
    bool follows_clock = cron->values[HOUR] == ALL_HOURS;
    int old_s = hive_timezone_offset_s(zone, local_s - DAY_S),
        new_s = hive_timezone_offset_s(zone, local_s + DAY_S);
    int64_t by_old_s = local_s - old_s, by_new_s = local_s - new_s;
    if (hive_timezone_offset_s(zone, by_old_s) == old_s && (by_old_s > after_s || !follows_clock))
        return by_old_s;
    if (follows_clock)
        return hive_timezone_offset_s(zone, by_new_s) == new_s ? by_new_s : after_s;
    /* The clocks skip this time. */
    while (by_new_s < by_old_s && hive_timezone_offset_s(zone, by_new_s) != new_s)
        by_new_s += MINUTE_S;
    return by_new_s;
}

static int64_t next_s(const struct cron *cron, const struct hive_timezone *zone, int64_t after_s)
{
    /* Near a change of the clocks, local times are out of order by this much. */
    int change_s =
        abs(hive_timezone_offset_s(zone, after_s - DAY_S) - hive_timezone_offset_s(zone, after_s + DAY_S));
    int64_t local_s = after_s + hive_timezone_offset_s(zone, after_s) - change_s;
    int64_t end_s = local_s + SEARCH_S, best_s = 0;
    while ((local_s = next_local_s(cron, local_s, end_s)) <= end_s) {
        int64_t unix_s = due_s(cron, zone, local_s, after_s);
        if (unix_s > after_s && (!best_s || unix_s < best_s)) {
            best_s = unix_s;
            end_s = local_s + change_s;
        }
    }
    return best_s;
}

int64_t hive_cron_next_ms(const char *schedule, const char *zone, int64_t after_ms, struct hive_error *error)
{
    struct cron cron = {0};
    struct hive_timezone *loaded = parse(schedule, &cron, error) ? NULL : hive_timezone_load(zone, error);
    if (!loaded)
        return 0;
    int64_t unix_s = next_s(&cron, loaded, after_ms / 1000);
    free(loaded);
    if (!unix_s)
        hive_error_set(error, -EINVAL, "the schedule is never due: none of its months has such a day");
    return unix_s * 1000;
}

int hive_cron_check(const char *schedule, const char *zone, struct hive_error *error)
{
    return hive_cron_next_ms(schedule, zone, 0, error) ? 0 : -EINVAL;
}
