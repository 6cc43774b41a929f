/* Keys: their codes, and how they are recognized in what the terminal sends.
 * ncurses knows the sequences of the terminal's own keys. Everything else that begins with Escape
 * (reports of the focus or the cursor, keys of other terminals) arrives as single characters, which must
 * not count as pressed letters. Pure. */
#ifndef UI_KEYBOARD_H
#define UI_KEYBOARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A key is its Unicode character or one of these. */
enum key_code {
    KEYS_NONE = -1,
    KEYS_CONTROL_A = 0x01,
    KEYS_CONTROL_B = 0x02,
    KEYS_CONTROL_C = 0x03,
    KEYS_CONTROL_D = 0x04,
    KEYS_CONTROL_E = 0x05,
    KEYS_CONTROL_F = 0x06,
    KEYS_TAB = '\t',
    KEYS_CONTROL_K = 0x0b,
    KEYS_CONTROL_L = 0x0c,
    KEYS_CONTROL_U = 0x15,
    KEYS_CONTROL_W = 0x17,
    KEYS_ENTER = '\r',
    KEYS_ESCAPE = 0x1b,
    KEYS_BACKSPACE = 0x7f,
    KEYS_INVALID = 0xfffd, /* the replacement character, for bytes that cannot be decoded */
    KEYS_UP = 0x110000,    /* above all characters */
    KEYS_DOWN,
    KEYS_LEFT,
    KEYS_RIGHT,
    KEYS_PAGE_UP,
    KEYS_PAGE_DOWN,
    KEYS_HOME,
    KEYS_END,
    KEYS_WORD_LEFT,
    KEYS_WORD_RIGHT,
    KEYS_DELETE,
    KEYS_BACK_TAB,
    KEYS_F1, /* the others follow */
    KEYS_F10 = KEYS_F1 + 9,
    KEYS_RESIZE,
    KEYS_MOUSE,          /* see screen_mouse */
    KEYS_PASTE,          /* see screen_pasted */
    KEYS_EDITED,         /* not a key: the text in the open field has changed */
    KEYS_BACKGROUND,     /* not a key: the terminal has reported `is_light` */
    KEYS_OTHER,          /* a key without a meaning here */
    KEYS_ALT = 0x200000, /* and a character: Alt, or Escape in quick succession */
};

#define KEYBOARD_PASTE_ON  "\033[?2004h"
#define KEYBOARD_PASTE_OFF "\033[?2004l"
/* Mouse reports in the SGR encoding, which has no last column. */
#define KEYBOARD_SGR_MOUSE_ON "\033[?1006h"
/* Asks the terminal for its background (OSC 11). */
#define KEYBOARD_BACKGROUND  "\033]11;?\033\\"
#define KEYBOARD_PASTE_BYTES 8192 /* more than any field holds; the rest of a longer text is dropped */

enum keyboard_state {
    KEYBOARD_KEYS,
    KEYBOARD_ESCAPE,        /* after ESC: the Escape key, or the beginning of a sequence */
    KEYBOARD_SEQUENCE,      /* after ESC [ */
    KEYBOARD_SHORT,         /* after ESC O */
    KEYBOARD_STRING,        /* after ESC ] and others: up to BEL or ESC \ */
    KEYBOARD_STRING_ESCAPE, /* after ESC within a string */
    KEYBOARD_SKIP,          /* characters that belong to the sequence before them */
};

struct keyboard {
    enum keyboard_state state;
    /* The character after ESC, the first number of the sequence, and the characters since. */
    int introducer, parameter, length;
    /* In KEYBOARD_SKIP: how many characters. */
    int skip;
    /* Monotonic: when the last character was read. */
    int64_t at_ms;
    /* The last character was a single ESC, so the rest of a sequence may arrive late ... */
    bool is_after_escape;
    /* ... and this may be that rest, or the key [ or O. */
    bool is_guess;
    /* The beginning of a string or sequence. */
    char string[32];
    /* With KEYS_BACKGROUND: the terminal's background is light. */
    bool is_light;
    /* With KEYS_MOUSE, unless ncurses has read the report: the place, from 0, and -1 or 1 for the wheel. */
    struct keyboard_mouse {
        bool is_reported;
        int column, row, wheel;
    } mouse;
    bool is_pasting;
    /* After KEYS_PASTE: the text, with its control characters. */
    char paste[KEYBOARD_PASTE_BYTES];
    /* Keys that were recognized, the next one first. */
    int keys[4], key_count;
};

/* Takes a character or key code as ncurses reads it, or KEYS_NONE if there is nothing to read at present. */
void keyboard_take(struct keyboard *keyboard, int code, int64_t now_ms);

/* The next key, or KEYS_NONE. */
int keyboard_next(struct keyboard *keyboard);

#endif
