/* A dialog reacts to the first letter of "yes" or "no". This module recognizes the rest of such an answer, so
 * that the screen below does not take its letters as commands. Pure; one thread. */
#ifndef UI_WORD_H
#define UI_WORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORD_PAUSE_MS 2000 /* a pause of this length ends every word */
#define WORD_HOLD_MS  800  /* a held letter that no key follows for this time was a command */

enum word_state {
    WORD_NONE,
    WORD_ANSWER,  /* a dialog has closed, and the keys since then are the beginning of a usual answer */
    WORD_REFUSED, /* every character is ignored, so that none answers a dialog that is still open */
};

struct word {
    enum word_state state;
    /* The keys of the answer so far. Those from the index `held_from` on may still be commands. */
    char typed[16];
    size_t length, held_from;
    /* The last key from the terminal, and its monotonic time. */
    int key;
    int64_t key_ms;
};

/* Begins a word with the key that has closed a dialog. If the dialog has asked nothing, the word can only be
 * "quit". */
void word_begin(struct word *word, int key, bool was_asked);

/* Returns true if the key continues the word, and so must not act now. Call this for every key from the
 * terminal. If the result is false, the keys of word_release must act before this key. */
bool word_take_key(struct word *word, int key, int64_t now_ms);

/* Returns the next held key that has turned out to be a command, or KEYS_NONE. */
int word_release(struct word *word, int64_t now_ms);

/* Returns true if a key is held, so that word_release must be called again soon. */
bool word_has_held_key(const struct word *word);

/* Returns true if the key types a character. */
bool word_is_character(int key);

#endif
