/* Reads and writes views as JSON, by tables of their fields. A view is a struct that does not own its texts
 * and objects: they belong to the document that was read, or to the writer. A row contains the installed
 * struct hive_json_field, whose layout is fixed, and is handled by the same code. */
#ifndef BASE_JSON_TABLE_H
#define BASE_JSON_TABLE_H

#include "hive/json.h"

/* One field of a view. A table of them ends with a zeroed row. */
struct json_view_field {
    /* A STRING is a `const char *`, which is never NULL after reading. An OBJECT is a `const cJSON *`. The
     * name needs no escapes in JSON. */
    struct hive_json_field field;
    /* The description and the type for OpenAPI. `schema` is a TYPE of struct api_document; with NULL, it
     * follows from the field's type. */
    const char *meaning, *schema;
    /* An empty text, or an INT that is `none`, is written as null. */
    bool is_nullable;
    /* The value of an INT that is null or missing. */
    int none;
};

/* Reads the fields in `rows` from `object`, which may be NULL, into the struct `target`. Returns 0, or
 * -EINVAL with a message about the first wrong field. All other fields are read even then. */
int json_view_read(const cJSON *object, const struct json_view_field *rows, void *target,
                   struct hive_error *error);

/* Appends the fields of the struct `source` to the open object at the end of `json`, and does not close that
 * object. */
void json_view_append(struct hive_buffer *json, const struct json_view_field *rows, const void *source);

#endif
