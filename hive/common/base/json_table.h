/* Tables for views: structs whose texts and objects belong to the document that was read, or to the writer.
 * A row contains the installed struct hive_json_field, whose layout is fixed, and has the same engine. */
#ifndef BASE_JSON_TABLE_H
#define BASE_JSON_TABLE_H

#include "hive/json.h"

/* A table ends with a zeroed row. */
struct json_view_field {
    /* A STRING is a `const char *`, which is never NULL after reading. An OBJECT is a `const cJSON *`. The
     * name needs no escapes in JSON. */
    struct hive_json_field field;
    /* For OpenAPI. `schema` is a TYPE of struct api_document; NULL: that of the field's type. */
    const char *meaning, *schema;
    /* An empty text, or an INT that is `none`, is written as null. */
    bool is_nullable;
    /* The value of an INT that is null or missing. */
    int none;
};

/* Returns 0, or -EINVAL naming the first wrong field; all others are read even then. `object` may be NULL. */
int json_view_read(const cJSON *object, const struct json_view_field *rows, void *target,
                   struct hive_error *error);

/* Appends the fields to the object at the end of `json`, without the closing brace. */
void json_view_append(struct hive_buffer *json, const struct json_view_field *rows, const void *source);

#endif
