/* Keys, values and the output of tasks can come from anybody, so control characters are escaped: they could
 * move the cursor or imitate other lines. */
#include "hive/terminal.h"

#include <langinfo.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/user_locale.h"

bool hive_terminal_takes_utf8(void)
{
    static enum { UNKNOWN, NO, YES } known;
    if (known == UNKNOWN) {
        hive_use_user_locale();
        known = !isatty(STDOUT_FILENO) || strcmp(nl_langinfo(CODESET), "UTF-8") == 0 ? YES : NO;
    }
    return known == YES;
}

unsigned hive_terminal_control(const void *data, size_t bytes)
{
    const unsigned char *text = data;
    if (bytes >= 2 && text[0] == 0xc2 && text[1] >= 0x80 && text[1] < 0xa0)
        return text[1];
    bool is_deceptive = bytes >= 3 && text[0] == 0xe2 &&
                        ((text[1] == 0x80 && text[2] >= 0xa8 && text[2] <= 0xae) ||
                         (text[1] == 0x81 && text[2] >= 0xa6 && text[2] <= 0xa9));
    return is_deceptive ? 0x2000u | (text[1] & 0x3fu) << 6 | (text[2] & 0x3fu) : 0;
}

/* The length of the character at `text`, which is not printable ASCII, or 0 if it must be escaped. */
static size_t printable_bytes(const unsigned char *text, size_t bytes)
{
    if (*text < 0xc0 || !hive_terminal_takes_utf8() || hive_terminal_control(text, bytes))
        return 0;
    return hive_utf8_character((const char *)text, bytes);
}

static void escape(struct hive_buffer *text, const void *data, size_t bytes, bool keeps_lines)
{
    const unsigned char *at = data, *end = at + bytes;
    while (at < end) {
        const unsigned char *plain = at;
        while (plain < end && *plain >= 0x20 && *plain < 0x7f)
            plain++;
        hive_buffer_append(text, at, (size_t)(plain - at));
        if ((at = plain) == end)
            break;
        size_t length = printable_bytes(at, (size_t)(end - at));
        bool is_space = *at == '\n' || *at == '\t';
        if (length || (is_space && keeps_lines)) {
            hive_buffer_append(text, at, length ? length : 1);
            at += length ? length : 1;
        } else if (is_space) {
            hive_buffer_append_text(text, *at++ == '\n' ? "\\n" : "\\t");
        } else {
            hive_buffer_format(text, "\\x%02x", *at++);
        }
    }
}

void hive_terminal_escape(struct hive_buffer *text, const void *data, size_t bytes)
{
    escape(text, data, bytes, false);
}

void hive_terminal_escape_lines(struct hive_buffer *text, const void *data, size_t bytes)
{
    escape(text, data, bytes, true);
}

/* JSON has escapes for characters below a space already. The others can only occur in strings. */
void hive_terminal_escape_json(struct hive_buffer *text, const char *json)
{
    hive_buffer_append_text(text, "");
    for (const unsigned char *at = (const unsigned char *)json; *at; at++) {
        unsigned control = *at == 0x7f ? *at : hive_terminal_control(at, strnlen((const char *)at, 3));
        size_t bytes = hive_utf8_character((const char *)at, strnlen((const char *)at, 4));
        if (control || !bytes)
            hive_buffer_format(text, "\\u%04x", bytes ? control : 0xfffd);
        else
            hive_buffer_append(text, at, bytes);
        at += bytes ? bytes - 1 : 0;
    }
}

bool hive_terminal_has_colour(FILE *out)
{
    const char *no_color = getenv("NO_COLOR"), *term = getenv("TERM");
    return isatty(fileno(out)) && !(no_color && *no_color) && term && strcmp(term, "dumb") != 0;
}

void hive_format_age(int64_t ms, char text[HIVE_AGE_BYTES])
{
    ms = ms > 0 ? ms : 0;
    long long s = ms / 1000;
    if (s < 60)
        snprintf(text, HIVE_AGE_BYTES, "%lld.%llds", s, (long long)(ms % 1000 / 100));
    else if (s < 3600)
        snprintf(text, HIVE_AGE_BYTES, "%lldm%02llds", s / 60, s % 60);
    else if (s < 24 * 3600)
        snprintf(text, HIVE_AGE_BYTES, "%lldh%02lldm", s / 3600, s / 60 % 60);
    else
        snprintf(text, HIVE_AGE_BYTES, "%lldd%02lldh", s / (24 * 3600), s / 3600 % 24);
}
