/* Text for people, mostly on terminals. */
#ifndef HIVE_TERMINAL_H
#define HIVE_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "hive/buffer.h"

/* Appends untrusted bytes so that they cannot control a terminal, or look like another text: as one line, or
 * with their newlines and tabs. */
void hive_terminal_escape(struct hive_buffer *text, const void *data, size_t bytes);
void hive_terminal_escape_lines(struct hive_buffer *text, const void *data, size_t bytes);

/* The same for a JSON document, whose value stays the same, except that bytes that are not UTF-8 become
 * U+FFFD. Appends it with a NUL at its end. */
void hive_terminal_escape_json(struct hive_buffer *text, const char *json);

/* The code point at the start of `data`, if it is beyond ASCII and must be escaped; otherwise 0. These are
 * U+0080 to U+009F (controls), U+2028 and U+2029 (line separators), and U+202A to U+202E and U+2066 to U+2069
 * (writing direction). */
unsigned hive_terminal_control(const void *data, size_t bytes);

/* False if standard output is a terminal that does not expect UTF-8: there, bytes above 0x7f can be control
 * characters. */
bool hive_terminal_takes_utf8(void);

/* `out` is a terminal with colours, and $NO_COLOR is not set. */
bool hive_terminal_has_colour(FILE *out);

/* "1.2s", "3m05s", "2h10m", "4d02h". A negative age is 0. */
#define HIVE_AGE_BYTES 32
void hive_format_age(int64_t ms, char text[HIVE_AGE_BYTES]);

#endif
