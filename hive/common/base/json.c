/* cJSON keeps texts as C strings and checks no encoding. So documents that contain NUL characters or are not
 * UTF-8 are refused before it parses them: a text is never truncated silently. */
#include "base/json.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>

#include "base/array.h"
#include "base/encoding.h"
#include "hive/encoding.h"
#include "hive/limits.h"
#include "hive/memory.h"

/* A string is written in pieces of PIECE_BYTES. An escape has up to 6 bytes, and a character that begins at
 * the end of a piece has up to 3 more. */
#define PIECE_BYTES  1024
#define ESCAPE_BYTES 6
#define UTF8_BYTES   3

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
                return json_refuse_at(
                    data, at, "\\u needs four hexadecimal digits; a backslash is written as \\\\", error);
        if (memcmp(at + 2, "0000", 4) == 0)
            return json_refuse_at(data, at,
                                  "NUL characters are not allowed; write such a key or value in base64, and "
                                  "set \"key_encoding\" or \"value_encoding\" to \"base64\"",
                                  error);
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
        size_t valid = 0;
        for (size_t more; (more = hive_utf8_character(data + valid, bytes - valid));)
            valid += more;
        json_refuse_at(data, data + valid, "the text is not UTF-8", error);
        return NULL;
    }
    if (memchr(data, '\0', bytes) ? refuse_nul(error) : check_escapes(data, bytes, error))
        return NULL;
    const char *end = data;
    cJSON *object = cJSON_ParseWithLengthOpts(data, bytes, &end, false);
    while (end < data + bytes && strchr(" \t\r\n", *end))
        end++;
    if (!object || end < data + bytes) {
        json_refuse_syntax(data, bytes, end, error);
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
        qsort(names, count, sizeof *names, array_compare_text_pointers);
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

const char *json_text(const cJSON *object, const char *name)
{
    const char *text = cJSON_GetStringValue(hive_json_find(object, name));
    return text ? text : "";
}

bool json_list_has(const cJSON *texts, const char *wanted)
{
    const cJSON *text;
    cJSON_ArrayForEach(text, texts) {
        if (strcmp(text->valuestring, wanted) == 0)
            return true;
    }
    return false;
}

bool hive_json_has(const cJSON *object, const char *name)
{
    return hive_json_find(object, name) != NULL;
}

int json_find_typed(const cJSON *object, const char *name, cJSON_bool (*is_type)(const cJSON *),
                    const char *type, const cJSON **item, struct hive_error *error)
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
    int result = json_find_typed(object, name, cJSON_IsString, "a string", &item, error);
    if (result == 0)
        *value = item->valuestring;
    return result;
}

int hive_json_int(const cJSON *object, const char *name, int64_t min, int64_t max, int64_t *value,
                  struct hive_error *error)
{
    static const int64_t exact = LARGEST_NUMBER;
    const cJSON *item;
    int result = json_find_typed(object, name, cJSON_IsNumber, "a whole number", &item, error);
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
    int result = json_find_typed(object, name, cJSON_IsBool, "true or false", &item, error);
    if (result == 0)
        *value = cJSON_IsTrue(item);
    return result;
}

int hive_json_object(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error)
{
    const cJSON *item;
    int result = json_find_typed(object, name, cJSON_IsObject, "an object", &item, error);
    if (result == 0)
        *value = item;
    return result;
}

int hive_json_array(const cJSON *object, const char *name, const cJSON **value, struct hive_error *error)
{
    const cJSON *item;
    int result = json_find_typed(object, name, cJSON_IsArray, "an array", &item, error);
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
    char *encoding_name = hive_malloc(strlen(name) + sizeof "_encoding");
    memcpy(mempcpy(encoding_name, name, strlen(name)), "_encoding", sizeof "_encoding");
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

/* True if these 8 bytes are ASCII that needs no escape. A byte below what is subtracted gets its high bit. */
static bool is_plain(const char *text)
{
    const uint64_t each = UINT64_C(0x0101010101010101);
    uint64_t word;
    memcpy(&word, text, sizeof word);
    uint64_t marks =
        word | (word - each * ' ') | ((word ^ each * '"') - each) | ((word ^ each * '\\') - each);
    return !(marks & each * 0x80);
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
        for (; stop - text >= 8 && is_plain(text); text += 8)
            at = mempcpy(at, text, 8);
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

void json_append_text(struct hive_buffer *json, const char *name, const char *text)
{
    hive_buffer_format(json, ",\"%s\":", name);
    hive_json_append_string(json, text, strlen(text));
}

void json_append_text_or_null(struct hive_buffer *json, const char *name, const char *text)
{
    if (text && *text)
        json_append_text(json, name, text);
    else
        hive_buffer_format(json, ",\"%s\":null", name);
}
