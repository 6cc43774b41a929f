/* Reads and writes structs as JSON, by tables of their fields. */
#include "base/json_table.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>

#include "base/json.h"
#include "hive/memory.h"

static int read_text(const cJSON *object, const struct hive_json_field *field, char *member,
                     struct hive_error *error)
{
    const char *text = "";
    int result = hive_json_string(object, field->name, &text, error);
    bool is_null = result == -ENOENT && cJSON_HasObjectItem(object, field->name);
    if (result && !is_null)
        return result;
    if (field->type == HIVE_JSON_STRING) {
        free(*(char **)member);
        *(char **)member = is_null ? NULL : hive_strdup(text);
        return result;
    }
    if (strlen(text) >= field->bytes)
        return hive_error_set(error, -EINVAL, "\"%s\" must be shorter than %zu bytes", field->name,
                              field->bytes);
    memcpy(member, text, strlen(text) + 1);
    return result;
}

static int read_number(const cJSON *object, const struct hive_json_field *field, void *member,
                       struct hive_error *error)
{
    bool is_int = field->type == HIVE_JSON_INT;
    int64_t number = 0, most = field->min || field->max ? field->max : is_int ? INT_MAX : LARGEST_NUMBER;
    int result = hive_json_int(object, field->name, field->min, most, &number, error);
    if (!result && is_int)
        *(int *)member = (int)number;
    else if (!result)
        *(int64_t *)member = number;
    return result;
}

static int read_choice(const cJSON *object, const struct hive_json_field *field, void *member,
                       struct hive_error *error)
{
    const char *text = "";
    bool is_open = !*field->names[0];
    int result = hive_json_string(object, field->name, &text, error), i = 0;
    if (result && !(is_open && cJSON_IsNull(cJSON_GetObjectItemCaseSensitive(object, field->name))))
        return result;
    while (field->names[i] && strcmp(field->names[i], text) != 0)
        i++;
    if (!field->names[i] && !is_open)
        return hive_error_set(error, -EINVAL, "\"%s\" is '%.40s', which this version of Hive does not know",
                              field->name, text);
    if (!field->names[i])
        i = 0;
    if (field->bytes == sizeof(bool))
        *(bool *)member = i;
    else
        *(int *)member = i;
    return 0;
}

static int read_object(const cJSON *object, const struct hive_json_field *field, void *member,
                       struct hive_error *error)
{
    const cJSON *inner;
    int result = hive_json_object(object, field->name, &inner, error);
    if (result)
        return result;
    result = hive_json_read(inner, field->fields, member, error);
    return result ? hive_error_prefix(error, result, "\"%s\"", field->name) : 0;
}

static void finish_items(const struct hive_json_field *field, char *target)
{
    char **items = (char **)(target + field->offset);
    size_t *count = (size_t *)(target + field->count);
    for (size_t i = 0; i < *count; i++)
        hive_json_finish(field->fields, *items + i * field->bytes);
    free(*items);
    *items = NULL;
    *count = 0;
}

static int read_item(const cJSON *item, const struct hive_json_field *field, char *target,
                     struct hive_error *error)
{
    const struct hive_json_field *fields = field->fields;
    if (!cJSON_IsObject(item))
        return hive_error_set(error, -EINVAL, "it must be an object");
    if (field->type == HIVE_JSON_MAP) {
        if (strlen(item->string) >= fields->bytes)
            return hive_error_set(error, -EINVAL, "its name must be shorter than %zu bytes", fields->bytes);
        memcpy(target + fields->offset, item->string, strlen(item->string) + 1);
        fields++;
    }
    return hive_json_read(item, fields, target, error);
}

static int read_items(const cJSON *object, const struct hive_json_field *field, char *target,
                      struct hive_error *error)
{
    const cJSON *list, *item;
    int result = field->type == HIVE_JSON_MAP ? hive_json_object(object, field->name, &list, error)
                                              : hive_json_array(object, field->name, &list, error);
    if (result)
        return result;
    finish_items(field, target);
    char *items = hive_calloc((size_t)cJSON_GetArraySize(list), field->bytes);
    size_t *count = (size_t *)(target + field->count);
    *(char **)(target + field->offset) = items;
    cJSON_ArrayForEach(item, list) {
        result = read_item(item, field, items + (*count)++ * field->bytes, error);
        if (result)
            return hive_error_prefix(error, result, "entry %zu of \"%s\"", *count, field->name);
    }
    return 0;
}

/* Reads one field of the object into its member of the struct `target`. Returns 0, -ENOENT if the field is
 * missing or null, or -EINVAL. */
static int read_field(const cJSON *object, const struct hive_json_field *field, char *target,
                      struct hive_error *error)
{
    char *member = target + field->offset;
    const cJSON *number;
    int result = 0;
    switch (field->type) {
    case HIVE_JSON_TEXT:
    case HIVE_JSON_STRING:
        return read_text(object, field, member, error);
    case HIVE_JSON_FLAG:
        return hive_json_bool(object, field->name, (bool *)member, error);
    case HIVE_JSON_INT:
    case HIVE_JSON_NUMBER:
        return read_number(object, field, member, error);
    case HIVE_JSON_REAL:
        result = json_find_typed(object, field->name, cJSON_IsNumber, "a number", &number, error);
        if (!result)
            *(double *)(void *)member = number->valuedouble;
        return result;
    case HIVE_JSON_CHOICE:
        return read_choice(object, field, member, error);
    case HIVE_JSON_OBJECT:
        return read_object(object, field, member, error);
    case HIVE_JSON_LIST:
    case HIVE_JSON_MAP:
        return read_items(object, field, target, error);
    }
    return result;
}

/* Returns true if `result`, from reading the field, is acceptable: a success, or a missing field that is
 * optional. After a success, it sets the field's flag of presence in `target`. */
static bool accept_field(const struct hive_json_field *field, int result, void *target)
{
    if (!result && field->present)
        *((bool *)target + field->present) = true;
    return !result || (result == -ENOENT && !field->is_required);
}

static bool is_absent(const struct hive_json_field *field, const void *source)
{
    return field->present && !*((const bool *)source + field->present);
}

int hive_json_read(const cJSON *object, const struct hive_json_field *fields, void *target,
                   struct hive_error *error)
{
    for (const struct hive_json_field *field = fields; field->name; field++) {
        if (!accept_field(field, read_field(object, field, target, error), target))
            return -EINVAL;
    }
    return 0;
}

int hive_json_parse(const char *data, size_t bytes, const struct hive_json_field *fields, void *target,
                    struct hive_error *error)
{
    cJSON *object = hive_json_parse_object(data, bytes, error);
    int result = object ? hive_json_read(object, fields, target, error) : -EINVAL;
    cJSON_Delete(object);
    return result;
}

int hive_json_read_body(const char *data, size_t bytes, const struct hive_json_field *fields, void *target,
                        struct hive_error *error)
{
    cJSON *object = hive_json_parse_body(data, bytes, error);
    int result = object ? hive_json_read(object, fields, target, error) : -EINVAL;
    cJSON_Delete(object);
    return result;
}

void hive_json_finish(const struct hive_json_field *fields, void *target)
{
    for (const struct hive_json_field *field = fields; field->name; field++) {
        char *member = (char *)target + field->offset;
        if (field->type == HIVE_JSON_STRING) {
            free(*(char **)member);
            *(char **)member = NULL;
        } else if (field->type == HIVE_JSON_OBJECT) {
            hive_json_finish(field->fields, member);
        } else if (field->type == HIVE_JSON_LIST || field->type == HIVE_JSON_MAP) {
            finish_items(field, target);
        }
    }
}

static bool is_list(const struct hive_json_field *field)
{
    return field->type == HIVE_JSON_LIST || field->type == HIVE_JSON_MAP;
}

/* Returns true if the field may differ between the structs `before` and `now`. Lists are compared as bytes,
 * so a list with strings always differs, and so does an object. */
static bool differs(const struct hive_json_field *field, const char *before, const char *now)
{
    const char *left = before + field->offset, *right = now + field->offset;
    if (field->present && !before[field->present])
        return true;
    if (field->type == HIVE_JSON_TEXT)
        return strcmp(left, right) != 0;
    if (field->type == HIVE_JSON_STRING) {
        const char *old = *(char *const *)left, *new = *(char *const *)right;
        return old && new ? strcmp(old, new) != 0 : old != new;
    }
    if (!is_list(field))
        return field->type == HIVE_JSON_OBJECT || memcmp(left, right, field->bytes) != 0;
    size_t old_count = *(const size_t *)(before + field->count),
           count = *(const size_t *)(now + field->count);
    return old_count != count ||
           (count && memcmp(*(char *const *)left, *(char *const *)right, count * field->bytes) != 0);
}

static void append_name(struct hive_buffer *json, const char *name)
{
    if (!strchr("{[", json->data[json->size - 1]))
        hive_buffer_append(json, ",", 1);
    hive_json_append_string(json, name, strlen(name));
    hive_buffer_append(json, ":", 1);
}

static void append_text(struct hive_buffer *json, const char *text)
{
    if (text)
        hive_json_append_string(json, text, strlen(text));
    else
        hive_buffer_append_text(json, "null");
}

static const char *name_of_choice(const struct hive_json_field *field, const char *member)
{
    int choice = field->bytes == sizeof(bool) ? *(const bool *)member : *(const int *)member;
    for (int i = 0; field->names[i]; i++)
        if (i == choice && *field->names[i])
            return field->names[i];
    return NULL;
}

static void append_items(struct hive_buffer *json, const struct hive_json_field *field, const char *source)
{
    const char *items = *(char *const *)(source + field->offset);
    size_t count = *(const size_t *)(source + field->count);
    bool is_map = field->type == HIVE_JSON_MAP;
    hive_buffer_append(json, is_map ? "{" : "[", 1);
    for (size_t i = 0; i < count; i++, items += field->bytes) {
        if (is_map)
            append_name(json, items + field->fields->offset);
        else if (i)
            hive_buffer_append(json, ",", 1);
        json_append_struct(json, field->fields + is_map, items);
    }
    hive_buffer_append(json, is_map ? "}" : "]", 1);
}

static void append_value(struct hive_buffer *json, const struct hive_json_field *field, const char *source)
{
    const char *member = source + field->offset;
    switch (field->type) {
    case HIVE_JSON_TEXT:
        append_text(json, *member || field->is_required ? member : NULL);
        break;
    case HIVE_JSON_STRING:
        append_text(json, *(char *const *)member);
        break;
    case HIVE_JSON_FLAG:
        hive_buffer_append_text(json, *(const bool *)member ? "true" : "false");
        break;
    case HIVE_JSON_INT:
        hive_buffer_format(json, "%d", *(const int *)member);
        break;
    case HIVE_JSON_NUMBER:
        hive_buffer_format(json, "%" PRId64, *(const int64_t *)member);
        break;
    case HIVE_JSON_REAL: /* with 15 digits, a number that was read is written unchanged */
        hive_buffer_format(json, "%.15g", *(const double *)(const void *)member);
        break;
    case HIVE_JSON_CHOICE:
        append_text(json, name_of_choice(field, member));
        break;
    case HIVE_JSON_LIST:
    case HIVE_JSON_MAP:
        append_items(json, field, source);
        break;
    case HIVE_JSON_OBJECT:
        break;
    }
}

/* Appends a field that is a nested object. With `before`, it has only the members that have changed and the
 * required ones, and is left out if it would be empty. */
static void append_object(struct hive_buffer *json, const struct hive_json_field *field, const char *before,
                          const char *source)
{
    size_t start = json->size;
    append_name(json, field->name);
    hive_buffer_append(json, "{", 1);
    size_t empty = json->size;
    hive_json_append_fields(json, field->fields, before ? before + field->offset : NULL,
                            source + field->offset);
    if (before && json->size == empty)
        json->data[json->size = start] = '\0';
    else
        hive_buffer_append(json, "}", 1);
}

void hive_json_append_fields(struct hive_buffer *json, const struct hive_json_field *fields,
                             const void *before, const void *source)
{
    for (const struct hive_json_field *field = fields; field->name; field++) {
        if (is_absent(field, source))
            continue;
        if (before && !field->is_required && !differs(field, before, source))
            continue;
        if (field->type == HIVE_JSON_OBJECT) {
            append_object(json, field, before, source);
            continue;
        }
        append_name(json, field->name);
        append_value(json, field, source);
    }
}

void json_append_struct(struct hive_buffer *json, const struct hive_json_field *fields, const void *source)
{
    hive_buffer_append(json, "{", 1);
    hive_json_append_fields(json, fields, NULL, source);
    hive_buffer_append(json, "}", 1);
}

/* ---- views ---- */

static int read_view_field(const cJSON *object, const struct json_view_field *row, char *target,
                           struct hive_error *error)
{
    const struct hive_json_field *field = &row->field;
    void *member = target + field->offset;
    if (field->type == HIVE_JSON_STRING) {
        *(const char **)member = "";
        return hive_json_string(object, field->name, member, error);
    }
    if (field->type == HIVE_JSON_OBJECT)
        return hive_json_object(object, field->name, member, error);
    if (field->type == HIVE_JSON_INT)
        *(int *)member = row->none;
    return read_field(object, field, target, error);
}

int json_view_read(const cJSON *object, const struct json_view_field *rows, void *target,
                   struct hive_error *error)
{
    bool is_valid = true;
    for (const struct json_view_field *row = rows; row->field.name; row++)
        is_valid &=
            accept_field(&row->field, read_view_field(object, row, target, is_valid ? error : NULL), target);
    return is_valid ? 0 : -EINVAL;
}

static void append_view_value(struct hive_buffer *json, const struct json_view_field *row, const char *source)
{
    const struct hive_json_field *field = &row->field;
    const void *member = source + field->offset;
    const char *const *text = member;
    if (field->type == HIVE_JSON_OBJECT) {
        char *printed = cJSON_PrintUnformatted(*(const cJSON *const *)member);
        hive_buffer_append_text(json, printed ? printed : "{}");
        cJSON_free(printed);
    } else if (field->type == HIVE_JSON_STRING && (!*text || !**text)) {
        hive_buffer_append_text(json, row->is_nullable ? "null" : "\"\"");
    } else if (field->type == HIVE_JSON_INT && row->is_nullable && *(const int *)member == row->none) {
        hive_buffer_append_text(json, "null");
    } else {
        append_value(json, field, source);
    }
}

void json_view_append(struct hive_buffer *json, const struct json_view_field *rows, const void *source)
{
    for (const struct json_view_field *row = rows; row->field.name; row++) {
        if (is_absent(&row->field, source))
            continue;
        hive_buffer_append_text(json, json->data[json->size - 1] == '{' ? "\"" : ",\"");
        hive_buffer_append_text(json, row->field.name);
        hive_buffer_append_text(json, "\":");
        append_view_value(json, row, source);
    }
}
