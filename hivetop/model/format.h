/* Short numbers, ages and times for narrow columns. Pure. */
#ifndef FORMAT_H
#define FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

#define FORMAT_BYTES 32

/* Appends to a text in a field of `bytes`, as far as it fits. */
void format_append(char *text, size_t bytes, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* "0s", "41s", "12m", "3h", "2d"; "-" if negative. */
void format_age(int64_t ms, char text[FORMAT_BYTES]);

/* "0.4ms", "12ms", "1.2s". */
void format_round_trip(int64_t us, char text[FORMAT_BYTES]);

/* The number after `prefix`, shortened ("12k", "3M") if it does not fit into `width` columns. */
void format_count(uint64_t count, const char *prefix, int width, char text[FORMAT_BYTES]);

/* "100ms", "2s", "1.5s". */
void format_interval(int64_t ms, char text[FORMAT_BYTES]);
#define INTERVAL_DEFAULT_MS 500
int interval_parse(const char *text, int64_t *ms, struct hive_error *error);

/* The next shorter or longer interval that the keys offer, or the same at the end. */
int64_t interval_shorter(int64_t ms);
int64_t interval_longer(int64_t ms);

#endif
