/* The helpers for JSON that are not installed. */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include "hive/json.h"

#define LARGEST_NUMBER ((INT64_C(1) << 53) - 1) /* above it, two whole numbers can be the same double */

/* Returns the field `name` of the object if it is a string, or else "". The document owns the text. */
const char *json_text(const cJSON *object, const char *name);

/* Returns true if `texts`, an array of strings or NULL, contains the string `wanted`. */
bool json_list_has(const cJSON *texts, const char *wanted);

/* Appends a comma and the field "NAME":"TEXT". */
void json_append_text(struct hive_buffer *json, const char *name, const char *text);

/* Appends a comma and the field "NAME":"TEXT". A text that is NULL or empty is written as null. */
void json_append_text_or_null(struct hive_buffer *json, const char *name, const char *text);

/* Appends the struct at `source` as a whole object: the result of hive_json_append_fields in braces. */
void json_append_struct(struct hive_buffer *json, const struct hive_json_field *fields, const void *source);

/* Sets `*item` to the field `name` of the object, and checks its type with `is_type`. Returns 0, -ENOENT if
 * the field is missing or null, or -EINVAL if it has another type. `type` names the expected type in the
 * message. */
int json_find_typed(const cJSON *object, const char *name, cJSON_bool (*is_type)(const cJSON *),
                    const char *type, const cJSON **item, struct hive_error *error);

/* Sets a message that the text `data` is not JSON, with `cause` and the line and column of `place`. Returns
 * -EINVAL. */
int json_refuse_at(const char *data, const char *place, const char *cause, struct hive_error *error);

/* Finds the first mistake in a text that cJSON has refused, and sets a message with its line, column and
 * cause. cJSON has read the text up to `stop`, and the text has no NULs. Returns -EINVAL. */
int json_refuse_syntax(const char *data, size_t bytes, const char *stop, struct hive_error *error);

#endif
