/* A value as rows of text that cannot control a terminal. Pure. */
#ifndef STORE_VALUE_H
#define STORE_VALUE_H

#include <stdbool.h>

#include "hive/buffer.h"

enum value_form { VALUE_TEXT, VALUE_JSON, VALUE_HEX, VALUE_FORMS };
extern const char *const value_form_names[VALUE_FORMS];

/* The form that suits the value. */
enum value_form value_form_of(const struct hive_buffer *value);

/* Replaces `rows` by those of the value, each with a NUL at its end. Returns their number. */
int value_rows(const struct hive_buffer *value, enum value_form form, int columns, struct hive_buffer *rows);

/* Writes a key or a value as one line. If it is wider than `columns`, dots replace its middle. */
void value_line(const struct hive_buffer *value, int columns, char *text, size_t bytes);

#endif
