/* cJSON keeps texts as C strings and checks no encoding. So documents that contain NUL characters or are not
 * UTF-8 are refused before it parses them: a text is never truncated silently. */
#include "hive/json.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>

#include "base/encoding.h"
#include "hive/encoding.h"
#include "hive/limits.h"
#include "hive/memory.h"

/* A string is written in pieces of PIECE_BYTES. An escape has up to 6 bytes, and a character that begins at
 * the end of a piece has up to 3 more. */
#define PIECE_BYTES  1024
#define ESCAPE_BYTES 6
#define UTF8_BYTES   3

#define LARGEST_NUMBER ((INT64_C(1) << 53) - 1) /* above it, two whole numbers can be the same double */

static int refuse_nul(struct hive_error *error)
{
    return hive_error_set(error, -EINVAL, "NUL characters are not allowed in JSON");
}

/* Refuses the escapes that cJSON reads as NUL: \u0000, and \u without four hexadecimal digits. */
static int check_escapes(const char *data, size_t bytes, struct hive_error *error)
{
    const char *end = data + bytes;
    /* Each step skips the escaped character, which may be a backslash. */
    for (const char *at = data; (at = memchr(at, '\\', (size_t)(end - at))) && end - at >= 2; at += 2) {
        if (at[1] != 'u')
            continue;
        for (int i = 2; i < ESCAPE_BYTES; i++)
            if (i >= end - at || !isxdigit((unsigned char)at[i]))
                return hive_error_set(
                    error, -EINVAL,
                    "not JSON: \\u at byte %zu needs four hexadecimal digits; a backslash is written as \\\\",
                    (size_t)(at - data) + 1);
        if (memcmp(at + 2, "0000", 4) == 0)
            return refuse_nul(error);
    }
    return 0;
}

cJSON *hive_json_parse_object(const char *data, size_t bytes, struct hive_error *error)
{
    if (bytes == 0) {
        hive_error_set(error, -EINVAL, "empty, but a JSON object was expected");
        return NULL;
    }
    if (!hive_is_utf8(data, bytes)) {
        hive_error_set(error, -EINVAL, "not JSON: the text is not UTF-8");
        return NULL;
    }
    if (memchr(data, '\0', bytes) ? refuse_nul(error) : check_escapes(data, bytes, error))
        return NULL;
    const char *end = NULL;
    cJSON *object = cJSON_ParseWithLengthOpts(data, bytes, &end, false);
    if (!object) {
        hive_error_set(error, -EINVAL, "not JSON: byte %zu is unexpected",
                       end ? (size_t)(end - data) + 1 : 1);
        return NULL;
    }
    while (end < data + bytes && strchr(" \t\r\n", *end))
        end++;
    if (end < data + bytes) {
        hive_error_set(error, -EINVAL, "not JSON: unexpected text after the end, at byte %zu",
                       (size_t)(end - data) + 1);
    } else if (!cJSON_IsObject(object)) {
        hive_error_set(error, -EINVAL, "a JSON object {…} was expected");
    } else {
        return object;
    }
    cJSON_Delete(object);
    return NULL;
}

/* The end of a string that begins at `at`, behind the quote. */
static const char *string_end(const char *at, const char *end)
{
    const char *start = at, *quote;
    while ((quote = memchr(at, '"', (size_t)(end - at)))) {
        const char *escape = quote;
        while (escape > start && escape[-1] == '\\')
            escape--;
        at = quote + 1;
        if ((quote - escape) % 2 == 0)
            return at;
    }
    return end;
}

int hive_json_check_values(const char *data, size_t bytes, int most, struct hive_error *error)
{
    size_t values = 1;
    const char *end = data + bytes;
    for (const char *at = data; at < end;) {
        char next = *at++;
        values += next == ',' || next == '[' || next == '{';
        if (next == '"')
            at = string_end(at, end);
    }
    return values <= (size_t)most
               ? 0
               : hive_error_set(error, -EINVAL, "too many values: a request may have %d", most);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A name that an object in `json` has twice, or NULL. cJSON would use the first value, while most other
 * parsers use the last. The depth is limited by cJSON. */
static const char *find_repeated_name(const cJSON *json)
{
    const char *repeated = NULL;
    if (cJSON_IsObject(json) && json->child && json->child->next) {
        const char **names = hive_calloc((size_t)cJSON_GetArraySize(json), sizeof *names);
        size_t count = 0;
        for (const cJSON *field = json->child; field; field = field->next)
            names[count++] = field->string;
        qsort(names, count, sizeof *names, compare_names);
        for (size_t i = 1; i < count && !repeated; i++)
            repeated = strcmp(names[i - 1], names[i]) == 0 ? names[i] : NULL;
        free(names);
    }
    for (const cJSON *child = json->child; child && !repeated; child = child->next)
        repeated = find_repeated_name(child);
    return repeated;
}

static int compare_fields(const void *a, const void *b)
{
    return strcmp((*(cJSON *const *)a)->string, (*(cJSON *const *)b)->string);
}

static void sort_fields(cJSON *json)
{
    for (cJSON *item = json->child; item; item = item->next)
        sort_fields(item);
    if (!cJSON_IsObject(json))
        return;
    size_t count = (size_t)cJSON_GetArraySize(json);
    cJSON **fields = hive_calloc(count + 1, sizeof(cJSON *));
    for (size_t i = 0; i < count; i++)
        fields[i] = cJSON_DetachItemViaPointer(json, json->child);
    qsort(fields, count, sizeof(cJSON *), compare_fields);
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(json, fields[i]); /* it keeps its name */
    free(fields);
}

char *hive_json_print_sorted(const cJSON *json)
{
    cJSON *copy = cJSON_Duplicate(json, true);
    sort_fields(copy);
    return hive_json_print_and_delete(copy);
}

cJSON *hive_json_parse_body(const char *data, size_t bytes, struct hive_error *error)
{
    cJSON *body = hive_json_check_values(data, bytes, HIVE_BODY_VALUES, error)
                      ? NULL
                      : hive_json_parse_object(data, bytes, error);
    const char *repeated = body ? find_repeated_name(body) : NULL;
    if (!repeated)
        return body;
    hive_error_set(error, -EINVAL, "the field \"%.40s\" appears twice", repeated);
    cJSON_Delete(body);
    return NULL;
}

static const char *type_name(const cJSON *item)
{
    return cJSON_IsBool(item)     ? "a boolean"
           : cJSON_IsNumber(item) ? "a number"
           : cJSON_IsString(item) ? "a string"
           : cJSON_IsArray(item)  ? "an array"
                                  : "an object";
}

const cJSON *hive_json_find(const cJSON *object, const char *name)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(object, name);
    return cJSON_IsNull(item) ? NULL : item;
}

bool hive_json_has(const cJSON *object, const char *name)
{
    return hive_json_find(object, name) != NULL;
}

/* Finds a field that is of the type which `is_type` checks. */
static int find(const cJSON *object, const char *name, cJSON_bool (*is_type)(const cJSON *), const char *type,
                const cJSON **item, struct hive_error *error)
{
    *item = hive_json_find(object, name);
    if (!*item)
        return hive_error_set(error, -ENOENT, "\"%s\" is missing: it must be %s", name, type);
    if (!is_type(*item))
        return hive_error_set(error, -EINVAL, "\"%s\" must be %s, not %s", name, type, type_name(*item));
    return 0;
}

int hive_json_string(const cJSON *object, const char *name, const char **value, struct hive_error *error)
{
    const cJSON *item;
    int result = find(object, name, cJSON_IsString, "a string", &item, error);
    if (result == 0)
        *value = item->valuestring;
    return result;
}

int hive_json_int(const cJSON *object, const char *name, int64_t min, int64_t max, int64_t *value,
                  struct hive_error *error)
{
    static const int64_t exact = LARGEST_NUMBER;
    const cJSON *item;
    int result = find(object, name, cJSON_IsNumber, "a whole number", &item, error);
    if (result < 0)
        return result;
    double number = item->valuedouble;
    if (number != floor(number) || number < (double)-exact || number > (double)exact ||
        (int64_t)number < min || (int64_t)number > max)
        return hive_error_set(error, -EINVAL, "\"%s\" must be a whole number from %lld to %lld, not %.17g",
                              name, (long long)(min > -exact ? min : -exact),
                              (long long)(max < exact ? max : exact), number);
    *value = (int64_t)number;
    return 0;
}

int hive_json_bool(const cJSON *object, const char *name, bool *value, struct hive_error *error)
{
    const cJSON *item;
    int result = find(object, name, cJSON_IsBool, "true or false", &item, error);
    if (result == 0)
        *value = cJSON_IsTrue(item);
    return result;
}

int hive_json_object(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error)
{
    const cJSON *item;
    int result = find(object, name, cJSON_IsObject, "an object", &item, error);
    if (result == 0)
        *value = item;
    return result;
}

int hive_json_array(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error)
{
    const cJSON *item;
    int result = find(object, name, cJSON_IsArray, "an array", &item, error);
    if (result == 0)
        *value = item;
    return result;
}

int hive_json_bytes(const cJSON *object, const char *name, struct hive_buffer *bytes,
                    struct hive_error *error)
{
    const char *text, *encoding = "";
    int result = hive_json_string(object, name, &text, error);
    hive_buffer_append_text(bytes, "");
    if (result)
        return result;
    char *encoding_name = hive_format("%s_encoding", name);
    result = hive_json_string(object, encoding_name, &encoding, error);
    if (result != -EINVAL)
        result = 0;
    if (!result && *encoding && strcmp(encoding, "base64") != 0)
        result = hive_error_set(error, -EINVAL, "\"%s\" must be \"base64\"", encoding_name);
    free(encoding_name);
    if (!result && !*encoding)
        hive_buffer_append_text(bytes, text);
    else if (!result && hive_base64_decode(bytes, text, strlen(text)) != 0)
        result = hive_error_set(error, -EINVAL, "\"%s\" is not base64", name);
    return result;
}

int hive_json_check_names(const cJSON *object, const char *name, const char *const *known,
                          struct hive_error *error)
{
    for (const cJSON *field = object->child; field; field = field->next) {
        size_t i = 0;
        while (known[i] && strcmp(field->string, known[i]) != 0)
            i++;
        if (known[i] && cJSON_GetObjectItemCaseSensitive(object, known[i]) != field)
            return hive_error_set(error, -EINVAL, "%s has the field \"%s\" twice", name, known[i]);
        if (known[i])
            continue;
        char names[HIVE_ERROR_BYTES / 2] = "";
        for (size_t used = i = 0; known[i] && used < sizeof names; i++)
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s", i ? ", " : "", known[i]);
        return hive_error_set(error, -EINVAL, "%s has the unknown field \"%.40s\"; it can have: %s", name,
                              field->string, names);
    }
    return 0;
}

/* Writes the escape of a character; returns the place behind it. */
static char *put_escape(char *at, unsigned char character)
{
    static const char digits[] = "0123456789abcdef";
    static const char short_forms[] = {
        ['"'] = '"', ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'};
    *at++ = '\\';
    if (character < sizeof short_forms && short_forms[character]) {
        *at++ = short_forms[character];
        return at;
    }
    at[0] = 'u';
    at[1] = at[2] = '0';
    at[3] = digits[character >> 4];
    at[4] = digits[character & 15];
    return at + 5;
}

/* Values can have a megabyte that is nothing but escapes, so each character must cost little. */
void hive_json_append_string(struct hive_buffer *buffer, const char *text, size_t bytes)
{
    static const char replacement[UTF8_BYTES] = {'\xef', '\xbf', '\xbd'}; /* U+FFFD */
    const char *end = text + bytes;
    hive_buffer_append(buffer, "\"", 1);
    while (text < end) {
        const char *stop = end - text > PIECE_BYTES ? text + PIECE_BYTES : end;
        char *start = hive_buffer_reserve(buffer, (size_t)(stop - text) * ESCAPE_BYTES + UTF8_BYTES),
             *at = start;
        while (text < stop) {
            unsigned char next = (unsigned char)*text;
            size_t length = next < 0x80 ? 1 : hive_utf8_character(text, (size_t)(end - text));
            if (length == 0) {
                memcpy(at, replacement, UTF8_BYTES); /* not UTF-8 */
                at += 3;
                text++;
            } else if (next < 0x20 || next == '"' || next == '\\') {
                at = put_escape(at, next);
                text++;
            } else {
                do
                    *at++ = *text++;
                while (--length > 0);
            }
        }
        buffer->size += (size_t)(at - start);
    }
    hive_buffer_append(buffer, "\"", 1);
}

char *hive_json_print_and_delete(cJSON *json)
{
    char *text = cJSON_PrintUnformatted(json);
    cJSON_Delete(json);
    if (!text) {
        fprintf(stderr, "hive: out of memory (printing JSON): aborting\n");
        abort();
    }
    return text;
}

/* ---- tables ---- */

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
    const char *text;
    int result = hive_json_string(object, field->name, &text, error), i = 0;
    if (result)
        return result;
    while (field->names[i] && strcmp(field->names[i], text) != 0)
        i++;
    if (!field->names[i])
        return hive_error_set(error, -EINVAL, "\"%s\" is '%.40s', which this version of Hive does not know",
                              field->name, text);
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

/* -ENOENT: missing or null. */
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
        result = find(object, field->name, cJSON_IsNumber, "a number", &number, error);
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

int hive_json_read(const cJSON *object, const struct hive_json_field *fields, void *target,
                   struct hive_error *error)
{
    for (const struct hive_json_field *field = fields; field->name; field++) {
        int result = read_field(object, field, target, error);
        if (result && (result != -ENOENT || field->is_required))
            return -EINVAL;
        if (!result && field->present)
            *((bool *)target + field->present) = true;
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

/* Lists are compared as bytes, so a list with strings always differs. */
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
        hive_buffer_append(json, "{", 1);
        hive_json_append_fields(json, field->fields + is_map, NULL, items);
        hive_buffer_append(json, "}", 1);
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
    case HIVE_JSON_REAL: /* 15 digits: a decimal number that was read is written as it was */
        hive_buffer_format(json, "%.15g", *(const double *)(const void *)member);
        break;
    case HIVE_JSON_CHOICE:
        append_text(
            json, field->names[field->bytes == sizeof(bool) ? *(const bool *)member : *(const int *)member]);
        break;
    case HIVE_JSON_LIST:
    case HIVE_JSON_MAP:
        append_items(json, field, source);
        break;
    case HIVE_JSON_OBJECT:
        break;
    }
}

/* An object without changes is left out. */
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
        if (field->present && !*((const bool *)source + field->present))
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
