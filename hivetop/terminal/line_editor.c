/* The editing keys are those of a shell. The text is UTF-8, and is never cut within a character. */
#include "terminal/line_editor.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "terminal/cells.h"
#include "terminal/keyboard.h"

/* Returns true if the byte is a continuation byte of UTF-8. */
static bool is_inside_character(char byte)
{
    return ((unsigned char)byte & 0xc0) == 0x80;
}

static size_t character_before(const char *text, size_t at)
{
    while (at > 0 && is_inside_character(text[--at]))
        continue;
    return at;
}

static size_t character_after(const char *text, size_t at)
{
    at += text[at] != '\0';
    while (is_inside_character(text[at]))
        at++;
    return at;
}

static size_t word_before(const char *text, size_t at)
{
    while (at > 0 && text[at - 1] == ' ')
        at--;
    while (at > 0 && text[at - 1] != ' ')
        at--;
    return at;
}

static size_t word_after(const char *text, size_t at)
{
    while (text[at] == ' ')
        at++;
    while (text[at] && text[at] != ' ')
        at++;
    return at;
}

bool line_insert(char *text, size_t capacity, size_t behind, const char *more)
{
    size_t used = strlen(text), room = capacity - used - 1, bytes = strnlen(more, capacity);
    if (bytes > room) {
        bytes = room;
        while (bytes > 0 && is_inside_character(more[bytes]))
            bytes--;
    }
    memmove(text + used - behind + bytes, text + used - behind, behind + 1);
    memcpy(text + used - behind, more, bytes);
    return more[bytes] == '\0';
}

/* Encodes the code point `rune` as UTF-8, and inserts it at the cursor. */
static enum line_result insert_character(char *text, size_t capacity, size_t behind, wchar_t rune)
{
    char bytes[RUNE_TEXT_BYTES];
    rune_encode(rune, bytes);
    return line_insert(text, capacity, behind, bytes) ? LINE_EDITED : LINE_FULL;
}

enum line_result line_key(char *text, size_t capacity, size_t *behind, int key)
{
    size_t end = strlen(text), at = end - *behind;
    assert(*behind <= end);
    size_t from = at, to = at; /* the range that is erased; the cursor ends at `from` */
    switch (key) {
    case KEYS_LEFT:
    case KEYS_CONTROL_B:
        from = to = character_before(text, at);
        break;
    case KEYS_RIGHT:
    case KEYS_CONTROL_F:
        from = to = character_after(text, at);
        break;
    case KEYS_WORD_LEFT:
    case KEYS_ALT + 'b':
        from = to = word_before(text, at);
        break;
    case KEYS_WORD_RIGHT:
    case KEYS_ALT + 'f':
        from = to = word_after(text, at);
        break;
    case KEYS_HOME:
    case KEYS_CONTROL_A:
        from = to = 0;
        break;
    case KEYS_END:
    case KEYS_CONTROL_E:
        from = to = end;
        break;
    case KEYS_BACKSPACE:
        from = character_before(text, at);
        break;
    case KEYS_DELETE:
    case KEYS_CONTROL_D:
        to = character_after(text, at);
        break;
    case KEYS_CONTROL_W:
    case KEYS_ALT + KEYS_BACKSPACE:
        from = word_before(text, at);
        break;
    case KEYS_CONTROL_U:
        from = 0;
        break;
    case KEYS_CONTROL_K:
        to = end;
        break;
    default:
        if (key < ' ' || (key >= 0x80 && key < 0xa0) ||
            key >= KEYS_UP) /* control characters and other keys */
            return LINE_NOT_MINE;
        return insert_character(text, capacity, *behind, (wchar_t)key);
    }
    memmove(text + from, text + to, end - to + 1);
    *behind = end - to;
    return from == to ? LINE_MOVED : LINE_EDITED;
}
