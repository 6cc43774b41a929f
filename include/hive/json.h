/* JSON documents, over cJSON: read field by field, or read and written by a table that ties them to a struct.
 * Reading checks presence, type and range; an error names the field and what it must be. One thread at a time
 * for each document. */
#ifndef HIVE_JSON_H
#define HIVE_JSON_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* Parses `data` (not NUL-terminated), which must be exactly one JSON object. cJSON limits the nesting.
 * Returns NULL and an error if it is invalid. The caller releases the document with cJSON_Delete(). */
cJSON *hive_json_parse_object(const char *data, size_t bytes, struct hive_error *error);

/* The same for the body of a request, which may have up to HIVE_BODY_VALUES values. */
cJSON *hive_json_parse_body(const char *data, size_t bytes, struct hive_error *error);

/* 0 if the text has up to `most` values, or -EINVAL. This takes much less time than parsing it. */
int hive_json_check_values(const char *data, size_t bytes, int most, struct hive_error *error);

/* The document with the fields of each object sorted by name, so that equal documents have equal texts. The
 * caller owns the string. */
char *hive_json_print_sorted(const cJSON *json);

/* Field NAME of `object`. 0; -ENOENT if it is missing or null; -EINVAL if it has another type or is out of
 * range. An error does not change `*value`, which can hold a default: if (hive_json_int(o, "limit", 1, 1000,
 * &limit, &error) == -EINVAL) … The document owns the strings. Integers are within ±2^53. */
int hive_json_string(const cJSON *object, const char *name, const char **value, struct hive_error *error);
int hive_json_int(const cJSON *object, const char *name, int64_t min, int64_t max, int64_t *value,
                  struct hive_error *error);
int hive_json_bool(const cJSON *object, const char *name, bool *value, struct hive_error *error);
/* The field, of any type; NULL if it is missing or null. The document owns it. */
const cJSON *hive_json_find(const cJSON *object, const char *name);
/* True unless it is missing or null. Unlike cJSON_HasObjectItem, this does not ignore case. */
bool hive_json_has(const cJSON *object, const char *name);
int hive_json_object(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error);
int hive_json_array(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error);

/* Appends the bytes of field NAME. Decodes them if NAME_encoding is "base64". `bytes->data` is never NULL
 * afterwards. */
int hive_json_bytes(const cJSON *object, const char *name, struct hive_buffer *bytes,
                    struct hive_error *error);

/* -EINVAL and a message if `object`, which the message calls NAME, has a field twice, or one that is not in
 * `known`, which ends with NULL. */
int hive_json_check_names(const cJSON *object, const char *name, const char *const *known,
                          struct hive_error *error);

/* Appends `text` as a JSON string. Bytes that are not UTF-8 become U+FFFD. */
void hive_json_append_string(struct hive_buffer *buffer, const char *text, size_t bytes);

/* `json` printed without white space and deleted; the caller owns the string. */
char *hive_json_print_and_delete(cJSON *json);

/* ---- tables ---- */

/* What a field is in JSON, and the type of its member in the struct. */
enum hive_json_type {
    HIVE_JSON_TEXT,   /* string; char[]. null is the empty text */
    HIVE_JSON_STRING, /* string; char *, owned by the struct. null is NULL */
    HIVE_JSON_FLAG,   /* boolean; bool */
    HIVE_JSON_INT,    /* whole number; int or pid_t */
    HIVE_JSON_NUMBER, /* whole number; int64_t or uint64_t */
    HIVE_JSON_REAL,   /* number; double */
    HIVE_JSON_CHOICE, /* string from `names`; its index as an enum or bool */
    HIVE_JSON_OBJECT, /* object; a struct, or (with offset 0) further members of the same struct */
    HIVE_JSON_LIST,   /* array of objects; a pointer to structs, owned by the struct, and their number */
    HIVE_JSON_MAP,    /* the same, but an object of objects. Its names are the first field of their table */
};

/* A row of a table, which ends with a zeroed one. */
struct hive_json_field {
    const char *name;
    enum hive_json_type type;
    /* The member, by HIVE_JSON_AT or HIVE_JSON_LIST_AT. */
    size_t offset, bytes, count;
    /* A field that is not required leaves its member as it is if it is missing. */
    bool is_required;
    /* The range of an INT or NUMBER. Both 0: everything from 0 that the member can hold. */
    int64_t min, max;
    /* Of a CHOICE, in the order of the enum, ending with NULL. An empty first name is null or unknown. */
    const char *const *names;
    /* Of an OBJECT, or of each element of a LIST or MAP. */
    const struct hive_json_field *fields;
    /* If not 0: the offset of a bool that is set when the field is read. While it is false,
     * the field is not written. */
    size_t present;
};

#define HIVE_JSON_AT(type, member) .offset = offsetof(type, member), .bytes = sizeof(((type *)0)->member)
#define HIVE_JSON_LIST_AT(type, list, number)                                                                \
    .offset = offsetof(type, list), .bytes = sizeof(*((type *)0)->list), .count = offsetof(type, number)

/* Reads the fields of `object` into the struct at `target`, whose strings and lists are replaced; unknown
 * fields are ignored. 0, or -EINVAL. In both cases, hive_json_finish releases what was read. */
int hive_json_read(const cJSON *object, const struct hive_json_field *fields, void *target,
                   struct hive_error *error);

/* The same from the text of a document. */
int hive_json_parse(const char *data, size_t bytes, const struct hive_json_field *fields, void *target,
                    struct hive_error *error);

/* The same from the body of a request, with the checks of hive_json_parse_body. */
int hive_json_read_body(const char *data, size_t bytes, const struct hive_json_field *fields, void *target,
                        struct hive_error *error);

/* Frees the strings and lists of the struct. */
void hive_json_finish(const struct hive_json_field *fields, void *target);

/* Appends the fields of the struct at `source` to the object at the end of `json`, without the closing brace.
 * Empty strings are written as null unless they are required. With `before`, another struct of the same type,
 * only required fields and changed ones are written: hive_json_read applies them to a copy of `before`. */
void hive_json_append_fields(struct hive_buffer *json, const struct hive_json_field *fields,
                             const void *before, const void *source);

#endif
