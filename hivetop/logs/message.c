/* Nodes write "2026-01-31T23:59:59.123Z level event key=value ..." or the same as JSON, which is shown in
 * the same way. Other output, such as a failed assertion, has neither time nor level. */
#include "logs/message.h"

#include <assert.h>
#include <limits.h>
#include <string.h>
#include <wchar.h>

#include "hive/buffer.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/log_reader.h"

/* Returns true if the line begins like "task-12: ...", which is how drones print the output of tasks. */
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

/* Returns the position of the last character of the escape sequence that begins at `at`. The sequence is a
 * colour, a title, or anything else that is meant for a terminal (ECMA-48). */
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

/* Removes escape sequences and control characters from `text`, and leaves what a terminal would show: of a
 * progress bar, only its last state. `ink` follows the changes of colour. `inks` is empty, or has room for
 * the colour of each byte and receives it. */
static void drop_control(struct hive_buffer *text, struct hive_buffer *inks, struct ink *ink)
{
    static_assert(sizeof *ink == 1, "both buffers have the same indexes");
    size_t kept = 0, column = 0;
    for (size_t i = 0; i < text->size; i++) {
        unsigned char byte = (unsigned char)text->data[i];
        if (byte == '\033') {
            size_t end = end_of_sequence(text, i);
            if (end < text->size && text->data[i + 1] == '[' && text->data[end] == 'm')
                ink_change(ink, text->data + i + 2, end - i - 2);
            i = end;
        } else if (byte == '\r') {
            column = 0; /* the text stays until something replaces it */
        } else {
            if (inks->size)
                memcpy(inks->data + column, ink, 1);
            text->data[column++] = (char)((byte < ' ' && byte != '\t') || byte == 0x7f ? '?' : byte);
            kept = column;
        }
    }
    text->size = kept;
    inks->size = inks->size ? kept : 0;
    if (text->data)
        text->data[kept] = '\0';
}

#define TAB_COLUMNS 8

static void expand_tabs(struct hive_buffer *text, struct hive_buffer *inks)
{
    if (!text->size || !memchr(text->data, '\t', text->size))
        return;
    struct hive_buffer expanded = {0}, expanded_inks = {0};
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
        while (inks->size && expanded_inks.size < expanded.size)
            hive_buffer_append(&expanded_inks, inks->data + i, 1);
        column += width < 0 ? 1 : (size_t)width;
    }
    hive_buffer_finish(text);
    hive_buffer_finish(inks);
    *text = expanded;
    *inks = expanded_inks;
}

struct message *message_parse(const char *data, size_t bytes, const struct message_origin *origin)
{
    bool is_plain = origin->is_plain;
    struct ink ink = origin->ink;
    struct hive_log_head head = {.level = -1};
    struct hive_buffer text = {0}, inks = {0};
    if (bytes > 0 && data[bytes - 1] == '\r')
        bytes--;
    if (!is_plain)
        head = hive_log_head_parse(data, bytes);
    if (!is_plain && is_output(data, bytes))
        head.level = HIVE_LOG_INFO;
    if (!head.is_json || !hive_log_json_to_text(data, bytes, &text))
        hive_buffer_append(&text, data + head.text_at, bytes - head.text_at);
    if (!is_plain && origin->names && !is_output(data, bytes))
        log_names_apply(origin->names, origin->node, &text);
    if (text.size && (ink.front || ink.back || ink.is_bold || memchr(text.data, '\033', text.size)))
        hive_buffer_append(&inks, text.data, text.size);
    drop_control(&text, &inks, &ink);
    expand_tabs(&text, &inks);
    struct message *line = hive_malloc(sizeof *line + text.size + 1 + inks.size);
    *line = (struct message){.time_ms = head.time_ms, .microseconds = head.microseconds, .level = head.level};
    memcpy(line->text, text.data ? text.data : "", text.size + 1);
    if (inks.size)
        line->inks = memcpy(line->text + text.size + 1, inks.data, inks.size);
    line->last_ink = ink;
    hive_buffer_finish(&inks);
    hive_buffer_finish(&text);
    return line;
}
