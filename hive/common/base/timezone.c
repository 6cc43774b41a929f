/* Reads TZif files of version 2 and later (RFC 9636): a list of transitions, and a rule such as
 * "CET-1CEST,M3.5.0,M10.5.0/3" for the time after the last one. Leap seconds and rules with days of the year
 * are rejected. */
#include "base/timezone.h"

#include <ctype.h>
#include <errno.h>
#include <time.h>

#include "base/text.h"
#include "hive/file.h"
#include "hive/limits.h"
#include "hive/memory.h"

enum { HOUR_S = 3600, DAY_S = 86400, HEAD_BYTES = 44, TYPE_BYTES = 6, FILE_BYTES = 65536 };

/* A change of the clocks on the `week`th such weekday of the month. A `week` of 5 means the last one. */
struct yearly_change {
    int month, week, weekday, time_s;
};

struct hive_timezone {
    bool has_rule, has_daylight;
    int first_s, standard_s, daylight_s;
    struct yearly_change start, end;
    size_t count;
    struct {
        int64_t unix_s;
        int offset_s;
    } transitions[];
};

/* ---- the rule ---- */

static bool read_number(const char **at, int min, int max, int *number)
{
    const char *start = *at;
    for (*number = 0; isdigit((unsigned char)**at) && *number <= max; ++*at)
        *number = *number * 10 + **at - '0';
    return *at > start && *number >= min && *number <= max;
}

static bool read_time(const char **at, int sign, int *time_s)
{
    int hours, minutes = 0, seconds = 0;
    if (!text_skip(at, '+') && text_skip(at, '-'))
        sign = -sign;
    if (!read_number(at, 0, 167, &hours) || (text_skip(at, ':') && !read_number(at, 0, 59, &minutes)) ||
        (text_skip(at, ':') && !read_number(at, 0, 59, &seconds)))
        return false;
    *time_s = sign * (hours * HOUR_S + minutes * 60 + seconds);
    return true;
}

static void skip_abbreviation(const char **at)
{
    *at += strcspn(*at, **at == '<' ? ">" : "0123456789+-,");
    text_skip(at, '>');
}

static bool read_change(const char **at, struct yearly_change *change)
{
    change->time_s = 2 * HOUR_S;
    return text_skip(at, ',') && text_skip(at, 'M') && read_number(at, 1, 12, &change->month) &&
           text_skip(at, '.') && read_number(at, 1, 5, &change->week) && text_skip(at, '.') &&
           read_number(at, 0, 6, &change->weekday) &&
           (!text_skip(at, '/') || read_time(at, 1, &change->time_s));
}

/* Parses the rule at the end of a TZif file into `zone`, and returns false if it is invalid. The rule stands
 * between two newlines, and its offsets count westwards. */
static bool read_rule(const char *at, struct hive_timezone *zone)
{
    if (!text_skip(&at, '\n'))
        return false;
    zone->has_rule = *at != '\n';
    if (!zone->has_rule)
        return true;
    skip_abbreviation(&at);
    if (!read_time(&at, -1, &zone->standard_s) || abs(zone->standard_s) >= DAY_S)
        return false;
    zone->has_daylight = *at != '\n';
    if (!zone->has_daylight)
        return true;
    skip_abbreviation(&at);
    zone->daylight_s = zone->standard_s + HOUR_S;
    return (*at == ',' || read_time(&at, -1, &zone->daylight_s)) && abs(zone->daylight_s) < DAY_S &&
           read_change(&at, &zone->start) && read_change(&at, &zone->end) && *at == '\n';
}

static int64_t local_time_of(const struct yearly_change *change, int tm_year)
{
    bool is_last = change->week == 5; /* in the seven days before the next month */
    struct tm week = {.tm_year = tm_year,
                      .tm_mon = change->month - !is_last,
                      .tm_mday = is_last ? -6 : change->week * 7 - 6};
    int64_t week_s = timegm(&week);
    return week_s + (int64_t)((change->weekday - week.tm_wday + 7) % 7) * DAY_S + change->time_s;
}

static bool is_daylight(const struct hive_timezone *zone, int64_t unix_s)
{
    struct tm date;
    if (!zone->has_daylight || !gmtime_r(&(time_t){unix_s + zone->standard_s}, &date))
        return false;
    int64_t start_s = local_time_of(&zone->start, date.tm_year) - zone->standard_s;
    int64_t end_s = local_time_of(&zone->end, date.tm_year) - zone->daylight_s;
    return start_s < end_s ? unix_s >= start_s && unix_s < end_s : unix_s >= start_s || unix_s < end_s;
}

int hive_timezone_offset_s(const struct hive_timezone *zone, int64_t unix_s)
{
    size_t passed = zone->count;
    while (passed && zone->transitions[passed - 1].unix_s > unix_s)
        passed--;
    if (passed == zone->count && zone->has_rule)
        return is_daylight(zone, unix_s) ? zone->daylight_s : zone->standard_s;
    return passed ? zone->transitions[passed - 1].offset_s : zone->first_s;
}

/* ---- the file ---- */

static uint64_t big_endian(const unsigned char *at, size_t bytes)
{
    uint64_t number = 0;
    while (bytes--)
        number = number << 8 | *at++;
    return number;
}

enum count { UTC_FLAGS, STANDARD_FLAGS, LEAP_SECONDS, TRANSITIONS, TYPES, CHARACTERS };

static uint64_t count_of(const unsigned char *head, enum count count)
{
    return big_endian(head + 20 + sizeof(uint32_t) * count, sizeof(uint32_t));
}

/* Returns the size of a TZif header together with its data, or 0 if it is invalid or longer than `left`. */
static size_t measure_block(const unsigned char *head, size_t left, size_t time_bytes)
{
    if (left < HEAD_BYTES || memcmp(head, "TZif", 4) != 0 || count_of(head, LEAP_SECONDS))
        return 0;
    uint64_t bytes = HEAD_BYTES + count_of(head, TRANSITIONS) * (time_bytes + 1) +
                     count_of(head, TYPES) * TYPE_BYTES + count_of(head, CHARACTERS) +
                     count_of(head, STANDARD_FLAGS) + count_of(head, UTC_FLAGS);
    return bytes <= left ? (size_t)bytes : 0;
}

static bool read_offset(const unsigned char *head, const unsigned char *types, size_t type, int *offset_s)
{
    if (type >= count_of(head, TYPES))
        return false;
    *offset_s = (int32_t)big_endian(types + type * TYPE_BYTES, 4);
    return *offset_s > -DAY_S && *offset_s < DAY_S;
}

struct hive_timezone *hive_timezone_parse(const void *data, size_t bytes)
{
    size_t old_bytes = measure_block(data, bytes, 4); /* the block for readers of version 1 */
    if (!old_bytes)
        return NULL;
    const unsigned char *head = (const unsigned char *)data + old_bytes;
    size_t block_bytes = measure_block(head, bytes - old_bytes, 8);
    if (!block_bytes)
        return NULL;
    size_t count = (size_t)count_of(head, TRANSITIONS);
    const unsigned char *times = head + HEAD_BYTES, *indexes = times + 8 * count, *types = indexes + count;
    struct hive_timezone *zone = hive_calloc(1, sizeof *zone + count * sizeof *zone->transitions);
    char *rule = hive_memdup(head + block_bytes, bytes - old_bytes - block_bytes);
    bool is_valid = read_rule(rule, zone) && read_offset(head, types, 0, &zone->first_s);
    free(rule);
    zone->count = count;
    for (size_t i = 0; i < count && is_valid; i++) {
        zone->transitions[i].unix_s = (int64_t)big_endian(times + 8 * i, 8);
        is_valid = read_offset(head, types, indexes[i], &zone->transitions[i].offset_s);
    }
    if (is_valid)
        return zone;
    free(zone);
    return NULL;
}

struct hive_timezone *hive_timezone_load(const char *name, struct hive_error *error)
{
    struct hive_timezone *zone = NULL;
    struct hive_buffer content = {0};
    if (!name || !*name || strcmp(name, "UTC") == 0)
        return hive_calloc(1, sizeof *zone);
    const char *directory = getenv("TZDIR");
    char *path = hive_format("%s/%s", directory && *directory ? directory : "/usr/share/zoneinfo", name);
    /* The capital excludes "localtime", which differs between machines. */
    bool is_name = *name >= 'A' && *name <= 'Z' && !strchr(name, '.') && strlen(name) < HIVE_NAME_BYTES;
    if (is_name && hive_file_read(path, FILE_BYTES, &content, NULL) == 0)
        zone = hive_timezone_parse(content.data, content.size);
    if (!zone)
        hive_error_set(error, -EINVAL,
                       "the time zone \"%.64s\" is unknown: use a name such as Europe/Berlin, and check that "
                       "tzdata is installed",
                       name);
    hive_buffer_finish(&content);
    free(path);
    return zone;
}
