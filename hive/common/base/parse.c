/* Every quantity is a number and a unit from a table. */
#include "base/parse.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/c_locale.h"
#include "base/text.h"
#include "hive/memory.h"

#define DIGITS          "0123456789"
#define UNIT_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ%"
#define SEPARATORS      ",;"
#define NUMBER_BYTES    40
#define LARGEST         9.2e18 /* fits into an int64_t */

/* A unit of measurement. A table of units ends with a zeroed row. */
struct unit {
    const char *names; /* separated by blanks */
    double size;
};

/* clang-format off */
static const struct unit time_units[] = {
    {"ms msec msecs millis millisecond milliseconds", 1},
    {"s sec secs second seconds",                     1e3},
    {"m min mins minute minutes",                     60e3},
    {"h hr hrs hour hours",                           3600e3},
    {"d day days",                                    24 * 3600e3},
    {"w week weeks",                                  7 * 24 * 3600e3},
    {0},
};

static const struct unit size_units[] = {
    {"b byte bytes", 1},
    {"k kb ki kib",  0x1p10},
    {"m mb mi mib",  0x1p20},
    {"g gb gi gib",  0x1p30},
    {"t tb ti tib",  0x1p40},
    {0},
};
/* clang-format on */

/* Returns the size of the unit that the first `bytes` bytes of `name` spell, or 0 if `units` has no such
 * unit. */
static double size_of_unit(const struct unit *units, const char *name, size_t bytes)
{
    for (; units->names; units++) {
        for (const char *known = units->names; *known; known += strspn(known, " ")) {
            size_t known_bytes = strcspn(known, " ");
            if (known_bytes == bytes && strncasecmp(known, name, bytes) == 0)
                return units->size;
            known += known_bytes;
        }
    }
    return 0;
}

/* Reads the number at the start of `text` into `*number`, and returns its length, or 0 if there is none.
 * Before a final "s" or "ms", the number can have any form of C, as in the lessons of 1.0.0. Otherwise only a
 * copy of its decimal part goes to strtod, which would accept "0x1d" and "inf". */
static size_t scan_number(const char *text, double *number)
{
    char copy[NUMBER_BYTES + 1] = "", *end;
    *number = strtod_l(text, &end, hive_c_locale());
    if (*number > 0 && (strcmp(end, "s") == 0 || strcmp(end, "ms") == 0))
        return (size_t)(end - text);
    size_t bytes = strspn(text, DIGITS ".,eE+-"), whole = strspn(text, DIGITS);
    if (bytes > NUMBER_BYTES || *text == '-')
        return 0;
    memcpy(copy, text, bytes);
    size_t decimals = whole && copy[whole] == ',' ? strspn(copy + whole + 1, DIGITS) : 0;
    if (decimals && (decimals != 3 || *copy == '0')) /* "1,500" has two meanings */
        copy[whole] = '.';
    *number = strtod_l(copy, &end, hive_c_locale());
    return (size_t)(end - copy);
}

/* Reads a number and its unit, and sets `*amount` to their product. Returns the rest of the text, or NULL if
 * they are invalid. If the text ends without a unit, `*unit` applies; otherwise `*unit` is set. */
static const char *scan_amount(const char *text, const struct unit *units, double *unit, double *amount)
{
    double number = 0;
    text += hive_text_blanks(text);
    size_t bytes = scan_number(text, &number);
    if (!bytes)
        return NULL;
    text += bytes + hive_text_blanks(text + bytes);
    bytes = strspn(text, UNIT_CHARACTERS);
    if (*text)
        *unit = size_of_unit(units, text, bytes);
    *amount = number * *unit;
    return *unit > 0 && *amount <= LARGEST ? text + bytes + hive_text_blanks(text + bytes) : NULL;
}

/* Parses a text that is one number with a unit, up to `max`. `unit` is the unit of a bare number, or 0 if the
 * text must have one. Returns 0 or -EINVAL. */
static int parse_amount(const char *text, const struct unit *units, double unit, double max, double *value)
{
    double amount = 0;
    text = scan_amount(text, units, &unit, &amount);
    if (!text || *text || amount > max)
        return -EINVAL;
    *value = amount;
    return 0;
}

/* Parses a number with an optional unit. Returns 0 or -EINVAL. A bare number can have any form of C, as in
 * 1.0.0, so no unit may be a hexadecimal digit. */
static int parse_real(const char *text, const struct unit *units, double *value)
{
    char *end;
    double number = strtod_l(text, &end, hive_c_locale());
    if (*end || !(number > 0 && number <= LARGEST))
        return parse_amount(text, units, 1, LARGEST, value);
    *value = number;
    return 0;
}

int hive_parse_int(const char *text, int64_t min, int64_t max, int64_t *value)
{
    char *end;
    text += hive_text_blanks(text);
    errno = 0;
    long long number = strtoll(text, &end, 10);
    if (errno || end == text || end[hive_text_blanks(end)] || number < min || number > max)
        return -EINVAL;
    *value = number;
    return 0;
}

int hive_parse_cpus(const char *text, double *cpus)
{
    double thousandths;
    if (parse_amount(text, (const struct unit[]){{"m", 1}, {0}}, 0, LARGEST, &thousandths))
        return parse_real(text, (const struct unit[]){{0}}, cpus);
    *cpus = thousandths / 1000; /* a product with 0.001 could differ from the decimal fraction */
    return 0;
}

int hive_parse_factor(const char *text, double *factor)
{
    return parse_real(text, (const struct unit[]){{"x", 1}, {0}}, factor);
}

int hive_parse_percent(const char *text, double *percent)
{
    return parse_amount(text, (const struct unit[]){{"%", 1}, {0}}, 1, 100, percent);
}

int hive_parse_size(const char *text, int64_t unit_bytes, int64_t *count)
{
    double bytes;
    if (parse_amount(text, size_units, 0, LARGEST, &bytes))
        return hive_parse_int(text, 0, INT64_MAX, count);
    if (bytes > 0 && bytes < (double)unit_bytes)
        return -EINVAL;
    *count = (int64_t)ceil(bytes / (double)unit_bytes);
    return 0;
}

int hive_parse_time(const char *text, double *unit_ms, double *ms)
{
    double unit = *unit_ms, larger = INFINITY, sum = 0, amount = 0;
    const char *capital = strchr(text, 'M');
    if (capital && !strspn(capital + 1, UNIT_CHARACTERS)) /* to systemd, "1M" is a month */
        return -EINVAL;
    do {
        text = scan_amount(text, time_units, &unit, &amount);
        sum += amount;
        if (!text || unit >= larger || sum > LARGEST)
            return -EINVAL;
        larger = unit;
    } while (*text);
    *unit_ms = unit;
    *ms = fabs(sum - round(sum)) <= sum * 1e-15 ? round(sum) : sum; /* 1.001 has no exact binary form */
    return 0;
}

int hive_parse_choice(const char *text, const char *const *choices)
{
    char *copy = hive_strdup(text), *word = hive_text_trim(copy);
    int found = -EINVAL;
    for (char *at = word; (at = strchr(at, '_'));)
        *at = '-';
    for (int i = 0; choices[i]; i++)
        if (strcmp(choices[i], text) == 0 || (found < 0 && strcasecmp(choices[i], word) == 0))
            found = i;
    free(copy);
    return found;
}

int hive_parse_bool(const char *text, bool *value)
{
    static const char *const words[] = {"off", "on", "false", "true", "no", "yes", "n", "y", "0", "1", NULL};
    int index = hive_parse_choice(text, words);
    if (index < 0)
        return index;
    *value = index % 2;
    return 0;
}

char *hive_parse_item(const char **list)
{
    const char *item = *list;
    for (size_t gap; (gap = hive_text_blanks(item) + strspn(item, SEPARATORS));)
        item += gap;
    size_t bytes = hive_text_word(item, SEPARATORS);
    *list = item + bytes;
    return bytes ? hive_memdup(item, bytes) : NULL;
}

int hive_parse_address(const char *text, struct hive_address *address, struct hive_error *error)
{
    char *copy = hive_strdup(text), *start = hive_text_trim(copy);
    if (strncasecmp(start, "http://", 7) == 0 || strncasecmp(start, "https://", 8) == 0)
        start = strchr(start, '/') + 2;
    char *path = strstr(start, "://") ? NULL : strchr(start, '/');
    if (path)
        *path++ = '\0';
    int result = path && *path
                     ? hive_error_set(error, -EINVAL, "'%.300s' has a path: write only HOST:PORT", text)
                     : hive_address_parse(start, address, error);
    /* All nodes must spell an address alike. Also, some versions of curl try ::1 first, where another user
     * can listen, and pass on requests that were signed for "localhost". */
    if (!result && strcasecmp(address->host, "localhost") == 0)
        snprintf(address->host, sizeof address->host, "127.0.0.1");
    free(copy);
    return result;
}
