/* Commands often follow an answer at once, as E or v follows y. So keys are ignored only if they spell a
 * usual answer. A letter that may belong to one is held: it is dropped when the answer is complete, and it
 * acts if another key or a pause comes first. A pause does not end the word, so that the s of a slow "yes"
 * saves no file. */
#include "ui/word.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "terminal/keyboard.h"

/* Enter may follow each answer, and also a single y or n. */
static const char *const usual_answers[] = {
    "y\r", "yes", "yes please", "yeah", "yep", "yup", "n\r", "no", "no thanks", "nope", "nah", "quit",
};

bool word_is_character(int key)
{
    return key >= ' ' && key < KEYS_UP && key != KEYS_BACKSPACE;
}

/* Returns true if a usual answer begins with the first `bytes` of the text, which may include its NUL. */
static bool matches_answer(const char *text, size_t bytes)
{
    for (size_t i = 0; i < sizeof usual_answers / sizeof *usual_answers; i++) {
        if (strncasecmp(usual_answers[i], text, bytes) == 0)
            return true;
    }
    return false;
}

void word_begin(struct word *word, int key, bool was_asked)
{
    bool may_begin_answer = was_asked ? isascii(key) : key == 'q' || key == 'Q';
    if (!may_begin_answer)
        return;
    word->state = WORD_ANSWER;
    memset(word->typed, 0, sizeof word->typed);
    word->typed[0] = (char)key;
    word->length = word->held_from = 1;
}

/* Adds the key to the answer. Returns false if the key is no part of a usual answer. */
static bool extend_answer(struct word *word, int key, bool is_after_pause)
{
    bool is_complete = matches_answer(word->typed, word->length + 1);
    if (is_complete && (key == KEYS_ENTER || is_after_pause))
        return key == KEYS_ENTER;
    if (!isascii(key))
        return false;
    /* A capital belongs to a word only if the whole word is typed in capitals, without a pause. */
    if (isupper(key) && (is_after_pause || strpbrk(word->typed, "abcdefghijklmnopqrstuvwxyz")))
        return false;
    assert(word->length + 1 < sizeof word->typed);
    word->typed[word->length] = (char)key;
    if (!matches_answer(word->typed, word->length + 1))
        return false;
    word->length++;
    if (matches_answer(word->typed, word->length + 1))
        word->held_from = word->length;
    return true;
}

bool word_take_key(struct word *word, int key, int64_t now_ms)
{
    if (key == KEYS_RESIZE)
        return false;
    int64_t pause_ms = now_ms - word->key_ms;
    bool ends_word = key == KEYS_ENTER || key == KEYS_BACKSPACE;
    bool is_typing = word_is_character(key) || ends_word;
    bool is_taken = word->state != WORD_NONE && is_typing && pause_ms < WORD_PAUSE_MS;
    if (is_taken && word->state == WORD_ANSWER)
        is_taken = extend_answer(word, key, pause_ms >= WORD_HOLD_MS);
    else if (is_taken && key == word->key)
        return true; /* a user who tries a key again must not prolong the wait */
    if (!is_taken || ends_word)
        word->state = WORD_NONE;
    word->key = key;
    word->key_ms = now_ms;
    return is_taken;
}

bool word_has_held_key(const struct word *word)
{
    return word->held_from < word->length;
}

int word_release(struct word *word, int64_t now_ms)
{
    bool may_continue = word->state == WORD_ANSWER && now_ms - word->key_ms < WORD_HOLD_MS;
    if (may_continue || !word_has_held_key(word))
        return KEYS_NONE;
    return word->typed[word->held_from++];
}
