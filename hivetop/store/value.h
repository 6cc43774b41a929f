/* Formats a value as rows of text that cannot control a terminal. This module does no input or output. */
#ifndef STORE_VALUE_H
#define STORE_VALUE_H

#include <stdbool.h>

#include "hive/buffer.h"

enum value_form { VALUE_TEXT, VALUE_JSON, VALUE_HEX, VALUE_FORMS };
extern const char *const value_form_names[VALUE_FORMS];

/* Returns the format that suits the value: JSON for an object or array, hex for binary data, and otherwise
 * text. */
enum value_form value_form_of(const struct hive_buffer *value);

/* Formats the value, wraps it to `columns`, and replaces the content of `rows` by the resulting rows, each of
 * which ends with a NUL. Returns the number of rows. */
int value_rows(const struct hive_buffer *value, enum value_form form, int columns, struct hive_buffer *rows);

/* Writes a key or a value to `text` as one escaped line. If it is wider than `columns`, dots replace its
 * middle. */
void value_line(const struct hive_buffer *value, int columns, char *text, size_t bytes);

#endif
