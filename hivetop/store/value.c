/* JSON is indented as text, since printing a parsed document would round large numbers. */
#include "store/value.h"

#include <cjson/cJSON.h>
#include <stdio.h>
#include <string.h>

#include "hive/encoding.h"
#include "hive/terminal.h"
#include "terminal/cells.h"

#define DEPTH_MOST 16
#define DOTS       ".."

const char *const value_form_names[VALUE_FORMS] = {"text", "JSON", "hex"};

enum value_form value_form_of(const struct hive_buffer *value)
{
    if (value->size == 0)
        return VALUE_TEXT;
    if (!hive_is_utf8(value->data, value->size) || strlen(value->data) < value->size)
        return VALUE_HEX;
    cJSON *json = cJSON_ParseWithOpts(value->data, NULL, true);
    bool is_json = cJSON_IsObject(json) || cJSON_IsArray(json);
    cJSON_Delete(json);
    return is_json ? VALUE_JSON : VALUE_TEXT;
}

static void append_indented(struct hive_buffer *text, const struct hive_buffer *json)
{
    int depth = 0;
    char last = 0;
    for (size_t at = 0, bytes; at < json->size; at += bytes) {
        const char *token = json->data + at;
        bool closes = *token == '}' || *token == ']', has_opened = last == '{' || last == '[';
        bytes = 1;
        if ((unsigned char)*token <= ' ')
            continue;
        for (bool is_escaped = false; *token == '"' && at + bytes < json->size;) {
            char byte = token[bytes++];
            if (byte == '"' && !is_escaped)
                break;
            is_escaped = byte == '\\' && !is_escaped;
        }
        depth += has_opened;
        depth -= closes && depth > 0;
        if (last == ',' || has_opened != closes)
            hive_buffer_format(text, "\n%*s", 2 * (depth < DEPTH_MOST ? depth : DEPTH_MOST), "");
        hive_buffer_append_text(text, last == ':' ? " " : "");
        hive_terminal_escape(text, token, bytes);
        last = *token;
    }
}

/* Appends a hex dump of `value`, with as many bytes in each line as suit a width of `columns`. */
static void append_hex(struct hive_buffer *text, const struct hive_buffer *value, int columns)
{
    static const char digits[] = "0123456789abcdef";
    const unsigned char *data = (unsigned char *)value->data;
    size_t step = columns >= 76 ? 16 : columns >= 42 ? 8 : 4;
    for (size_t at = 0; at < value->size; at += step) {
        hive_buffer_format(text, "%06zx", at);
        for (size_t i = at; i < at + step; i++) {
            char pair[] = "    ";
            if (i < value->size) {
                pair[2] = digits[data[i] >> 4];
                pair[3] = digits[data[i] & 15];
            }
            hive_buffer_append_text(text, pair + ((i - at) % 8 != 0));
        }
        hive_buffer_append_text(text, "  ");
        for (size_t i = at; i < at + step && i < value->size; i++)
            hive_buffer_append(text, data[i] >= ' ' && data[i] <= '~' ? value->data + i : ".", 1);
        hive_buffer_append_text(text, "\n");
    }
}

int value_rows(const struct hive_buffer *value, enum value_form form, int columns, struct hive_buffer *rows)
{
    struct hive_buffer text = {0};
    int count = 0;
    if (form == VALUE_HEX)
        append_hex(&text, value, columns);
    else if (form == VALUE_JSON)
        append_indented(&text, value);
    else if (value->size)
        hive_terminal_escape_lines(&text, value->data, value->size);
    hive_buffer_clear(rows);
    for (char *rest = text.data; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        do {
            size_t bytes = cells_fit(line, columns);
            hive_buffer_append(rows, line, bytes);
            hive_buffer_append(rows, "", 1);
            line += bytes;
            count++;
        } while (*line);
    }
    hive_buffer_finish(&text);
    return count;
}

void value_line(const struct hive_buffer *value, int columns, char *text, size_t bytes)
{
    struct hive_buffer line = {0};
    hive_buffer_append_text(&line, "");
    if (value->size)
        hive_terminal_escape(&line, value->data, value->size);
    int over = cells_width(line.data) - columns, head = columns / 3;
    if (over > 0)
        snprintf(text, bytes, "%.*s" DOTS "%s", (int)cells_fit(line.data, head), line.data,
                 line.data + cells_fit(line.data, head + over + (int)strlen(DOTS)));
    else
        snprintf(text, bytes, "%s", line.data);
    hive_buffer_finish(&line);
}
