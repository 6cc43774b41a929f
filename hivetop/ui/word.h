/* A dialog reacts to the first letter of "yes" or "no". This module recognizes the rest of such a word, up to
 * Enter or a pause, so that the screen below does not take its letters as commands. Pure; one thread. */
#ifndef UI_WORD_H
#define UI_WORD_H

#include <stdbool.h>
#include <stdint.h>

#define WORD_PAUSE_MS 2000
#define WORD_HOLD_MS  800 /* a second letter that stays alone for this time was a command */

enum word_state {
    WORD_NONE,
    WORD_POSSIBLE, /* a letter has closed a dialog, and the next key may be a command */
    WORD_HELD,     /* a second letter has followed, which may still be a command */
    WORD_RELEASED, /* that letter was passed on, so only the end of a slow "yes" is still ignored */
    WORD_BEGUN,    /* the letters are certain to be a word */
    WORD_REFUSED,  /* the dialog is still open, and no later letter may answer it */
};

struct word {
    enum word_state state;
    /* The last key from the terminal, and its monotonic time. */
    int key;
    int64_t key_ms;
};

/* Returns true if the key continues the word, and so must be ignored. Call this for every key from the
 * terminal. A dialog begins a word by setting `state` while it handles that key. */
bool word_take_key(struct word *word, int key, int64_t now_ms);

/* Returns the key that was ignored as a second letter, once it has turned out to be a command. Otherwise,
 * returns KEYS_NONE. Call this only while no key from the terminal is waiting. */
int word_release(struct word *word, int64_t now_ms);

/* Returns true if the key types a character. */
bool word_is_character(int key);

#endif
