/* Commands often follow an answer at once, as E or v follows y. So a key counts as a second letter only if a
 * usual answer begins with those two letters. If no third letter follows, as in y and e, that key acts
 * after a short wait. */
#include "ui/word.h"

#include <ctype.h>
#include <string.h>

#include "terminal/keyboard.h"

bool word_is_character(int key)
{
    return key >= ' ' && key < KEYS_UP && key != KEYS_BACKSPACE;
}

static bool is_letter(int key)
{
    return isascii(key) && isalpha(key);
}

static bool begins_word(int first, int second)
{
    if (!is_letter(first) || !(is_letter(second) || second == KEYS_ENTER))
        return false;
    switch (tolower(first)) {
    case 'y':
        return strchr("aeu\r", tolower(second));
    case 'n':
        return strchr("aeo\r", tolower(second));
    case 'q':
        return tolower(second) == 'u';
    default: /* any key closes a page; the user may then press it again, move or quit */
        return second != first && !strchr("jkq", second);
    }
}

static bool continues_word(const struct word *word, int key)
{
    bool is_typing = word_is_character(key) || key == KEYS_ENTER || key == KEYS_BACKSPACE;
    if (word->state == WORD_NONE || !is_typing)
        return false;
    if (word->state == WORD_REFUSED)
        return true;
    if (word->state == WORD_RELEASED)
        return word->key == 'e' && key == 's';
    bool is_sudden_capital = is_letter(word->key) && islower(word->key) && is_letter(key) && isupper(key);
    return !is_sudden_capital && (word->state != WORD_POSSIBLE || begins_word(word->key, key));
}

bool word_take_key(struct word *word, int key, int64_t now_ms)
{
    if (key == KEYS_RESIZE)
        return false;
    bool is_taken = now_ms - word->key_ms < WORD_PAUSE_MS && continues_word(word, key);
    if (is_taken && key == word->key)
        return true; /* a user who tries a key again must not prolong the wait */
    bool may_be_command = is_letter(key) && islower(key) && key != 'o'; /* "no" has no third letter */
    bool is_erased = word->state == WORD_REFUSED && key == KEYS_BACKSPACE;
    if (!is_taken || is_erased || key == KEYS_ENTER)
        word->state = WORD_NONE;
    else if (word->state == WORD_POSSIBLE && may_be_command)
        word->state = WORD_HELD;
    else if (word->state != WORD_REFUSED)
        word->state = WORD_BEGUN;
    word->key = key;
    word->key_ms = now_ms;
    return is_taken;
}

int word_release(struct word *word, int64_t now_ms)
{
    if (word->state != WORD_HELD || now_ms - word->key_ms < WORD_HOLD_MS)
        return KEYS_NONE;
    word->state = WORD_RELEASED;
    return word->key;
}
