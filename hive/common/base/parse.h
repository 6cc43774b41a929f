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

/* A whole decimal number from `min` to `max`. */
int hive_parse_int(const char *text, int64_t min, int64_t max, int64_t *value);

/* Numbers that are not negative: "0.5" or "500m"; "2" or "2x"; "10" or "10%", up to 100. */
int hive_parse_cpus(const char *text, double *cpus);
int hive_parse_factor(const char *text, double *factor);
int hive_parse_percent(const char *text, double *percent);

/* "512M", "1.5 GB" or "1Gi", all in powers of 1024, as a count of `unit_bytes`, rounded up. A bare number is
 * that count, and must be whole. A size between 0 and one unit is refused. */
int hive_parse_size(const char *text, int64_t unit_bytes, int64_t *count);

/* "250ms", "2 min" or "1h 30m". A bare number has `*unit_ms`, which is set to the last unit in the text.
 * `*ms` can have a fraction, and fits into an int64_t. */
int hive_parse_time(const char *text, double *unit_ms, double *ms);

/* on, true, yes, y or 1; off, false, no, n or 0. */
int hive_parse_bool(const char *text, bool *value);

/* The index of the word in `choices`, which ends with NULL; or -EINVAL. '_' is the same as '-'. */
int hive_parse_choice(const char *text, const char *const *choices);

/* The next item of a list with commas, semicolons or blanks between; or NULL at its end. Advances `*list`.
 * The caller frees the item. */
char *hive_parse_item(const char **list);

/* HOST:PORT, or the URL of a node. "localhost" becomes 127.0.0.1. Returns 0, or -EINVAL with a message. */
int hive_parse_address(const char *text, struct hive_address *address, struct hive_error *error);

#endif
