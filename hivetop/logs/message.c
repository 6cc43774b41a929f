/* Nodes write "2026-01-31T23:59:59.123Z level event key=value ..." or the same as JSON, which is shown in
 * the same way. Other output, such as a failed assertion, has neither time nor level. */
#include "logs/message.h"

#include <limits.h>
#include <string.h>
#include <wchar.h>

#include "client/log_reader.h"
#include "hive/buffer.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"

/* "task-12: ...", as drones print the output of tasks. */
static bool is_output(const char *data, size_t bytes)
{
    static const char prefix[] = "task-";
    size_t at = sizeof prefix - 1;
    if (bytes <= at || memcmp(data, prefix, at) != 0)
        return false;
    while (at < bytes && data[at] >= '0' && data[at] <= '9')
        at++;
    return at < bytes && data[at] == ':';
}

/* The last character of the sequence that begins with the escape character at `at`: a colour, a title, or
 * what else is meant for a terminal (ECMA-48). */
static size_t end_of_sequence(const struct hive_buffer *text, size_t at)
{
    size_t end = at + 1;
    bool is_string = end < text->size && strchr("]PX^_", text->data[end]);
    if (is_string) {
        while (end < text->size && text->data[end] != '\a' && text->data[end] != '\033')
            end++;
        return end < text->size && text->data[end] == '\033' ? end + 1 : end;
    }
    /* Only sequences with '[' have parameters. In others, such as ESC 7, a digit is the last character. */
    bool has_parameters = end < text->size && text->data[end] == '[';
    end += has_parameters;
    while (end < text->size && text->data[end] >= ' ' && text->data[end] <= (has_parameters ? '?' : '/'))
        end++;
    return end;
}

/* Leaves what a terminal would show: no colours, and of a progress bar only its last state. */
static void drop_control(struct hive_buffer *text)
{
    size_t kept = 0, column = 0;
    for (size_t i = 0; i < text->size; i++) {
        unsigned char byte = (unsigned char)text->data[i];
        if (byte == '\033') {
            i = end_of_sequence(text, i);
        } else if (byte == '\r') {
            column = 0; /* the text stays until something replaces it */
        } else {
            text->data[column++] = (char)((byte < ' ' && byte != '\t') || byte == 0x7f ? '?' : byte);
            kept = column;
        }
    }
    text->size = kept;
    if (text->data)
        text->data[kept] = '\0';
}

#define TAB_COLUMNS 8

static void expand_tabs(struct hive_buffer *text)
{
    if (!text->size || !memchr(text->data, '\t', text->size))
        return;
    struct hive_buffer expanded = {0};
    size_t bytes;
    for (size_t i = 0, column = 0; i < text->size; i += bytes) {
        wchar_t rune = L'?';
        bytes = mbrtowc(&rune, text->data + i, text->size - i, &(mbstate_t){0});
        if (bytes == 0 || bytes > MB_LEN_MAX) /* not valid */
            bytes = 1;
        int width = rune == L'\t' ? TAB_COLUMNS - (int)(column % TAB_COLUMNS) : wcwidth(rune);
        if (rune == L'\t')
            hive_buffer_format(&expanded, "%*s", width, "");
        else
            hive_buffer_append(&expanded, text->data + i, bytes);
        column += width < 0 ? 1 : (size_t)width;
    }
    hive_buffer_finish(text);
    *text = expanded;
}

struct message *message_parse(const char *data, size_t bytes, bool is_plain)
{
    struct hive_log_head head = {.level = -1};
    struct hive_buffer text = {0};
    if (bytes > 0 && data[bytes - 1] == '\r')
        bytes--;
    if (!is_plain)
        head = hive_log_head_parse(data, bytes);
    if (!is_plain && is_output(data, bytes))
        head.level = HIVE_LOG_INFO;
    if (!head.is_json || !hive_log_json_to_text(data, bytes, &text))
        hive_buffer_append(&text, data + head.text_at, bytes - head.text_at);
    drop_control(&text);
    expand_tabs(&text);
    struct message *line = hive_malloc(sizeof *line + text.size + 1);
    *line = (struct message){.time_ms = head.time_ms, .microseconds = head.microseconds, .level = head.level};
    memcpy(line->text, text.data ? text.data : "", text.size + 1);
    hive_buffer_finish(&text);
    return line;
}
