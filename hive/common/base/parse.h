/* Values as people write them in options, arguments, variables and files: one parser for each kind. Blanks
 * around a value and before its unit do not count, nor does the case of letters. A fraction has a point, or a
 * comma if that cannot separate thousands. Protocols keep their strict parsers. Thread-safe.
 *
 * Unless stated otherwise, a function returns 0, or -EINVAL with its result unchanged. The caller writes the
 * message, since it knows the range and the source. For durations, see also hive_parse_duration. */
#ifndef INTERNAL_PARSE_H
#define INTERNAL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/address.h"

#define HIVE_MEGABYTE (INT64_C(1) << 20)

/* Parses a whole decimal number from `min` to `max`. */
int hive_parse_int(const char *text, int64_t min, int64_t max, int64_t *value);

/* Parses a number of processors that is not negative, such as "0.5" or "500m". */
int hive_parse_cpus(const char *text, double *cpus);
/* Parses a factor that is not negative, such as "2" or "2x". */
int hive_parse_factor(const char *text, double *factor);
/* Parses a percentage from 0 to 100, such as "10" or "10%". */
int hive_parse_percent(const char *text, double *percent);

/* Parses a size such as "512M", "1.5 GB" or "1Gi", all in powers of 1024, into a count of `unit_bytes`,
 * rounded up. A bare number is that count, and must be whole. A size between 0 and one unit is refused. */
int hive_parse_size(const char *text, int64_t unit_bytes, int64_t *count);

/* Parses a duration such as "250ms", "2 min" or "1h 30m" into milliseconds. A bare number has the unit
 * `*unit_ms`, which is then set to the last unit in the text. `*ms` can have a fraction, and fits into an
 * int64_t. */
int hive_parse_time(const char *text, double *unit_ms, double *ms);

/* Parses a truth value: on, true, yes, y or 1; off, false, no, n or 0. */
int hive_parse_bool(const char *text, bool *value);

/* Returns the index of the word `text` in `choices`, which ends with NULL, or -EINVAL. '_' is the same as
 * '-'. */
int hive_parse_choice(const char *text, const char *const *choices);

/* Returns the next item of a list that is separated by commas, semicolons or blanks, and advances `*list`.
 * Returns NULL at the end. The caller frees the item. */
char *hive_parse_item(const char **list);

/* Parses an address that is written as HOST:PORT, or as the URL of a node. "localhost" becomes 127.0.0.1.
 * Returns 0, or -EINVAL with a message. */
int hive_parse_address(const char *text, struct hive_address *address, struct hive_error *error);

#endif
