/* Time zones from the system's database, in $TZDIR or /usr/share/zoneinfo. The C library has only one zone
 * for the whole process, and cannot change it while other threads run. Thread-safe. */
#ifndef INTERNAL_TIMEZONE_H
#define INTERNAL_TIMEZONE_H

#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

struct hive_timezone;

/* Reads a zone such as "Europe/Berlin", for the caller to free(). NULL, "" and "UTC" need no database.
 * Returns NULL and an error if it is unknown. */
struct hive_timezone *hive_timezone_load(const char *name, struct hive_error *error);

/* The same from the bytes of a TZif file. */
struct hive_timezone *hive_timezone_parse(const void *data, size_t bytes);

/* How far local time is ahead of UTC; less than a day in either direction. */
int hive_timezone_offset_s(const struct hive_timezone *zone, int64_t unix_s);

#endif
