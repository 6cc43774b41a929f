/* UTF-16, which PowerShell writes, is converted here: iconv would load a module for it, which the packed
 * programs do not have. */
#include "base/text.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "hive/file.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define DOS_END_OF_FILE '\x1a'

static void append_utf8(struct hive_buffer *text, uint32_t character)
{
    static const uint8_t first_bits[] = {0, 0xc0, 0xe0, 0xf0};
    size_t more = (size_t)(character >= 0x80) + (character >= 0x800) + (character >= 0x10000);
    uint8_t bytes[4];
    for (size_t i = more; i > 0; i--, character >>= 6)
        bytes[i] = (uint8_t)(0x80 | (character & 0x3f));
    bytes[0] = (uint8_t)(first_bits[more] | character);
    hive_buffer_append(text, bytes, more + 1);
}

/* Returns true if the text begins as UTF-16 in this byte order does: with a byte order mark, or with two
 * characters of ASCII. */
static bool is_utf16(const struct hive_buffer *text, bool is_big_endian)
{
    const uint8_t *low = (const uint8_t *)text->data + is_big_endian;
    const uint8_t *high = (const uint8_t *)text->data + !is_big_endian;
    return (text->size >= 2 && *high == 0xfe && *low == 0xff) ||
           (text->size >= 4 && low[0] && !high[0] && low[2] && !high[2]);
}

/* Returns true if a little-endian UTF-16 text seems to end with a line in UTF-8, as after "echo >>" on a file
 * of PowerShell. In UTF-16, the byte of LF would be half a letter of Gurmukhi or Gujarati, and follow another
 * such letter, or a character of ASCII in the same line. */
static bool ends_with_utf8_line(const struct hive_buffer *text)
{
    if (text->size < 4)
        return false;
    const char *last = text->data + text->size - 4;
    bool follows_ascii = last[1] == '\0' && last[0] != '\n';
    return last[3] == '\n' && last[1] != '\n' && !follows_ascii;
}

/* Converts `text` from UTF-16 to UTF-8 in place. Returns false if a character is incomplete, or a line in
 * UTF-8 was appended. */
static bool convert_utf16(struct hive_buffer *text, bool is_big_endian)
{
    struct hive_buffer converted = {0};
    const uint8_t *bytes = (const uint8_t *)text->data;
    uint32_t first = 0; /* the first half of a surrogate pair */
    bool is_valid = text->size % 2 == 0 && (is_big_endian || !ends_with_utf8_line(text));
    hive_buffer_append_text(&converted, "");
    for (size_t at = 0; at < text->size && is_valid; at += 2) {
        uint32_t unit = (uint32_t)bytes[at + !is_big_endian] << 8 | bytes[at + is_big_endian];
        bool is_first = (unit & 0xfc00) == 0xd800, is_second = (unit & 0xfc00) == 0xdc00;
        is_valid = is_second == (first != 0);
        if (!is_first)
            append_utf8(&converted, is_second ? 0x10000 + ((first & 0x3ff) << 10 | (unit & 0x3ff)) : unit);
        first = is_first ? unit : 0;
    }
    explicit_bzero(text->data, text->size); /* the text may be a secret key */
    hive_buffer_finish(text);
    *text = converted;
    return is_valid && !first;
}

int hive_text_decode(const char *name, struct hive_buffer *text, struct hive_error *error)
{
    hive_buffer_append_text(text, "");
    bool is_big_endian = is_utf16(text, true);
    if ((is_big_endian || is_utf16(text, false)) && !convert_utf16(text, is_big_endian))
        return hive_error_set(error, -EINVAL, "%s is damaged UTF-16: save it as UTF-8", name);

    char *data = text->data;
    size_t at = 0, end = text->size, kept = 0, line = 1;
    while (strncmp(data + at, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
        at += strlen(BYTE_ORDER_MARK);
    while (end > at && (data[end - 1] == DOS_END_OF_FILE || !data[end - 1]))
        end--;
    for (; at < end; at++) {
        if (!data[at])
            return hive_error_set(error, -EINVAL, "%s:%zu: a NUL character: save the file as text, in UTF-8",
                                  name, line);
        if (data[at] == '\r' && data[at + 1] == '\n')
            continue;
        data[kept] = data[at] == '\r' ? '\n' : data[at];
        line += data[kept++] == '\n';
    }
    memset(data + kept, 0, text->size - kept);
    text->size = kept;
    return 0;
}

int hive_text_read(const char *path, size_t max_bytes, struct hive_buffer *text, struct hive_error *error)
{
    int result = hive_file_read(path, max_bytes, text, error);
    return result ? result : hive_text_decode(path, text, error);
}

/* Returns the length in bytes of the blank character at the start of `text`, or 0 if there is none. */
static size_t blank_bytes(const char *text)
{
    static const char *const wide[] = {"\u00a0", "\u2009", "\u200b", "\u202f", "\u3000", BYTE_ORDER_MARK};
    if (!(*text & 0x80))
        return *text == ' ' || (*text >= '\t' && *text <= '\r');
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++)
        if (strncmp(text, wide[i], strlen(wide[i])) == 0)
            return strlen(wide[i]);
    return 0;
}

size_t hive_text_blanks(const char *text)
{
    size_t bytes = 0;
    for (size_t more; (more = blank_bytes(text + bytes));)
        bytes += more;
    return bytes;
}

size_t hive_text_word(const char *text, const char *ends)
{
    size_t bytes = 0;
    while (text[bytes] && !strchr(ends, text[bytes]) && !blank_bytes(text + bytes))
        bytes++;
    return bytes;
}

char *hive_text_trim(char *text)
{
    char *start = text + hive_text_blanks(text), *end = start;
    for (char *word = start; *word; word = end + hive_text_blanks(end))
        end = word + hive_text_word(word, "");
    *end = '\0';
    return start;
}

bool hive_text_is_path(const char *text)
{
    static const char *const suffixes[] = {".txt", ".csv", ".list", ".conf", ".cfg", ".ini"};
    const char *dot = strrchr(text, '.');
    for (size_t i = 0; dot && i < sizeof suffixes / sizeof *suffixes; i++)
        if (strcasecmp(dot, suffixes[i]) == 0)
            return true;
    return strchr(text, '/') && !strstr(text, "://");
}

char *hive_lines_next(struct hive_lines *lines)
{
    while (*lines->rest) {
        size_t bytes = strcspn(lines->rest, "\n");
        hive_buffer_clear(&lines->line);
        hive_buffer_append(&lines->line, lines->rest, bytes);
        char *line = hive_text_trim(lines->line.data);
        lines->start = lines->rest + (line - lines->line.data);
        lines->rest += bytes + (lines->rest[bytes] == '\n');
        lines->number++;
        if (*line && *line != '#')
            return line;
    }
    return NULL;
}

int hive_lines_locate(const struct hive_lines *lines, int code, struct hive_error *error)
{
    return hive_error_prefix(error, code, "%s:%d", lines->name, lines->number);
}

void hive_lines_finish(struct hive_lines *lines)
{
    hive_buffer_finish(&lines->line);
}
