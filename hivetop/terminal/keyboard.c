/* A state machine that finds the ends of the sequences of ECMA-48 and xterm. */
#include "terminal/keyboard.h"

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "terminal/cells.h"
#include "terminal/line_editor.h"

#define REST_MS  500  /* even on a slow line, the rest of a sequence arrives within this time */
#define PASTE_MS 1000 /* after a longer pause, the end of the pasted text was lost */
#define BEL      0x07
#define ESC      0x1b

static void add_key(struct keyboard *keyboard, int key)
{
    if (keyboard->key_count < (int)(sizeof keyboard->keys / sizeof *keyboard->keys))
        keyboard->keys[keyboard->key_count++] = key;
}

int keyboard_next(struct keyboard *keyboard)
{
    if (keyboard->key_count == 0)
        return KEYS_NONE;
    int key = keyboard->keys[0];
    memmove(keyboard->keys, keyboard->keys + 1, (size_t)--keyboard->key_count * sizeof *keyboard->keys);
    return key;
}

/* ---- pasted text ---- */

static void begin_paste(struct keyboard *keyboard)
{
    keyboard->is_pasting = true;
    keyboard->paste[0] = '\0';
}

static void end_paste(struct keyboard *keyboard)
{
    keyboard->is_pasting = false;
    add_key(keyboard, KEYS_PASTE);
}

/* Appends a character to the pasted text. ESC stands for what the text cannot hold: a zero byte, or an escape
 * sequence. */
static void paste_character(struct keyboard *keyboard, int code)
{
    char bytes[RUNE_TEXT_BYTES];
    rune_encode(code == 0 || code >= KEYS_UP ? ESC : (wchar_t)code, bytes);
    line_insert(keyboard->paste, sizeof keyboard->paste, 0, bytes);
}

/* ---- sequences ---- */

static void begin(struct keyboard *keyboard, enum keyboard_state state, int introducer)
{
    keyboard->state = state;
    keyboard->introducer = introducer;
    keyboard->parameter = keyboard->length = 0;
    keyboard->is_guess = false;
    memset(keyboard->string, 0, sizeof keyboard->string);
}

static void pass(struct keyboard *keyboard, int key)
{
    if (keyboard->is_pasting)
        paste_character(keyboard, key);
    else
        add_key(keyboard, key);
}

/* Reads "<BUTTON;COLUMN;ROWM", a press in the SGR encoding. ncurses does so only if terminfo announces that
 * encoding, which it does not for tmux and screen. */
static void end_mouse_report(struct keyboard *keyboard)
{
    enum { LEFT = 0, MODIFIERS = 4 | 8 | 16, WHEEL_UP = 64, WHEEL_DOWN = 65 };
    int button, column, row;
    char final;
    if (sscanf(keyboard->string, "<%3d;%5d;%5d%c", &button, &column, &row, &final) != 4 || final != 'M' ||
        column < 1 || row < 1)
        return;
    button &= ~MODIFIERS;
    int wheel = (button == WHEEL_DOWN) - (button == WHEEL_UP);
    if (button != LEFT && !wheel)
        return;
    keyboard->mouse = (struct keyboard_mouse){true, column - 1, row - 1, wheel};
    pass(keyboard, KEYS_MOUSE);
}

static void end_sequence(struct keyboard *keyboard, int final)
{
    keyboard->state = KEYBOARD_KEYS;
    if (final == '~' && keyboard->parameter == 200) {
        begin_paste(keyboard);
    } else if (final == '~' && keyboard->parameter == 201 && keyboard->is_pasting) {
        end_paste(keyboard);
    } else if (keyboard->is_pasting) {
        paste_character(keyboard, ESC);
    } else if (keyboard->string[0] == '<') {
        end_mouse_report(keyboard);
    } else if (keyboard->length == 1 && (final == 'M' || final == '[')) {
        /* Skips a click as old terminals report it (button, column, row), or a function key of the Linux
         * console. */
        keyboard->skip = final == 'M' ? 3 : 1;
        keyboard->state = KEYBOARD_SKIP;
    }
}

/* Reads "11;rgb:RRRR/GGGG/BBBB", with one to four digits each: the answer to KEYBOARD_BACKGROUND. */
static void end_string(struct keyboard *keyboard)
{
    static const double weights[] = {0.3, 0.6, 0.1};
    const char prefix[] = "11;rgb:", *text = keyboard->string + sizeof prefix - 1;
    double light = 0;
    keyboard->state = KEYBOARD_KEYS;
    if (keyboard->introducer != ']' || strncmp(keyboard->string, prefix, sizeof prefix - 1) != 0)
        return;
    for (int i = 0; i < 3; i++) {
        char *end;
        unsigned long part = strtoul(text, &end, 16);
        if (end == text || end > text + 4)
            return;
        light += weights[i] * (double)part / (double)((1 << 4 * (end - text)) - 1);
        text = end + 1;
    }
    keyboard->is_light = light > 0.5;
    add_key(keyboard, KEYS_BACKGROUND);
}

static void take_escape(struct keyboard *keyboard, int code)
{
    if (keyboard->is_pasting && code != '[') /* only ESC [ can begin the mark that ends the paste */
        paste_character(keyboard, ESC);
    switch (code) {
    case '[':
        begin(keyboard, KEYBOARD_SEQUENCE, code);
        break;
    case 'O':
        begin(keyboard, KEYBOARD_SHORT, code);
        break;
    case ']':
    case 'P':
    case 'X':
    case '^':
    case '_':
        begin(keyboard, KEYBOARD_STRING, code);
        break;
    case ESC:
        pass(keyboard, KEYS_ESCAPE);
        break;
    default:
        keyboard->state = KEYBOARD_KEYS;
        if (code < KEYS_UP && !keyboard->is_pasting) {
            add_key(keyboard, KEYS_ALT + code);
            break;
        }
        pass(keyboard, KEYS_ESCAPE);
        pass(keyboard, code);
        break;
    }
}

static void take_key(struct keyboard *keyboard, int code, bool is_late)
{
    bool may_be_rest = keyboard->is_after_escape && !is_late;
    keyboard->is_after_escape = false;
    if (code == ESC)
        keyboard->state = KEYBOARD_ESCAPE;
    else if (may_be_rest && (code == '[' || code == 'O')) {
        begin(keyboard, code == '[' ? KEYBOARD_SEQUENCE : KEYBOARD_SHORT, code);
        keyboard->is_guess = true;
    } else
        pass(keyboard, code);
}

static void keep_character(struct keyboard *keyboard, int code)
{
    if (keyboard->length < (int)sizeof keyboard->string)
        keyboard->string[keyboard->length - 1] = (char)code;
}

static void take_character(struct keyboard *keyboard, int code, bool is_late)
{
    keyboard->length++;
    switch (keyboard->state) {
    case KEYBOARD_KEYS:
        take_key(keyboard, code, is_late);
        break;
    case KEYBOARD_ESCAPE:
        take_escape(keyboard, code);
        break;
    case KEYBOARD_SEQUENCE:
        keep_character(keyboard, code);
        if (code >= '0' && code <= '9' && keyboard->parameter < 1000)
            keyboard->parameter = 10 * keyboard->parameter + code - '0';
        else if (code == ';' || code == ':') /* there are further numbers: no mark of pasted text */
            keyboard->parameter += 1000;
        else if (code >= 0x40 && code < 0x7f)
            end_sequence(keyboard, code);
        else if (code < ' ' || code >= 0x7f) { /* not a sequence */
            keyboard->state = KEYBOARD_KEYS;
            take_key(keyboard, code, false);
        }
        break;
    case KEYBOARD_SHORT:
        if (!(code >= '0' && code <= ';'))
            keyboard->state = KEYBOARD_KEYS;
        break;
    case KEYBOARD_STRING:
        if (code == BEL)
            end_string(keyboard);
        else if (code == ESC)
            keyboard->state = KEYBOARD_STRING_ESCAPE;
        else
            keep_character(keyboard, code);
        break;
    case KEYBOARD_STRING_ESCAPE:
        if (code == '\\')
            end_string(keyboard);
        else
            take_escape(keyboard, code);
        break;
    case KEYBOARD_SKIP:
        if (--keyboard->skip == 0)
            keyboard->state = KEYBOARD_KEYS;
        break;
    }
}

/* There is nothing more to read at present: decides what the characters so far mean. */
static void settle(struct keyboard *keyboard)
{
    bool is_alone = keyboard->length == 0; /* nothing came after the introducer */
    if (keyboard->is_pasting)              /* at least the mark of its end is still to come */
        return;
    if (keyboard->state == KEYBOARD_ESCAPE) {
        keyboard->state = KEYBOARD_KEYS;
        keyboard->is_after_escape = true;
        pass(keyboard, KEYS_ESCAPE);
    } else if (keyboard->state == KEYBOARD_STRING && is_alone) { /* Alt and a key */
        keyboard->state = KEYBOARD_KEYS;
        pass(keyboard, KEYS_ESCAPE);
        pass(keyboard, keyboard->introducer);
    } else if ((keyboard->state == KEYBOARD_SEQUENCE || keyboard->state == KEYBOARD_SHORT) && is_alone &&
               keyboard->is_guess) {
        keyboard->state = KEYBOARD_KEYS;
        pass(keyboard, keyboard->introducer);
    }
}

void keyboard_take(struct keyboard *keyboard, int code, int64_t now_ms)
{
    int64_t pause_ms = now_ms - keyboard->at_ms;
    if (code == KEYS_RESIZE) { /* not from the keyboard */
        add_key(keyboard, code);
        return;
    }
    if (keyboard->is_pasting && pause_ms > PASTE_MS)
        end_paste(keyboard);
    if (keyboard->state != KEYBOARD_KEYS && pause_ms > REST_MS)
        keyboard->state = KEYBOARD_KEYS;
    if (code == KEYS_NONE) {
        settle(keyboard);
        return;
    }
    keyboard->at_ms = now_ms;
    keyboard->mouse.is_reported = false;
    take_character(keyboard, code, pause_ms > REST_MS);
}
