/* Time zones from the system's database, in $TZDIR or /usr/share/zoneinfo. The C library has only one zone
 * for the whole process, and cannot change it while other threads run. Thread-safe. */
#ifndef INTERNAL_TIMEZONE_H
#define INTERNAL_TIMEZONE_H

#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

struct hive_timezone;

/* Loads a time zone such as "Europe/Berlin", which the caller releases with free(). NULL, "" and "UTC" need
 * no database. Returns NULL and a message if the zone is unknown. */
struct hive_timezone *hive_timezone_load(const char *name, struct hive_error *error);

/* Parses the bytes of a TZif file into a time zone, which the caller releases with free(). Returns NULL if
 * they are invalid. */
struct hive_timezone *hive_timezone_parse(const void *data, size_t bytes);

/* Returns how many seconds the zone's local time is ahead of UTC at `unix_s`. That is less than a day in
 * either direction. */
int hive_timezone_offset_s(const struct hive_timezone *zone, int64_t unix_s);

#endif
