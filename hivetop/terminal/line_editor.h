/* Edits a line of text in a buffer of the caller, without any input or output.
 *
 * The position of the cursor is `behind`: the number of bytes between the cursor and the end of the text. So
 * 0 puts the cursor at the end of any text. */
#ifndef TERMINAL_LINE_EDITOR_H
#define TERMINAL_LINE_EDITOR_H

#include <stdbool.h>
#include <stddef.h>

/* What a key has done to the line. */

enum line_result {
    LINE_NOT_MINE, /* the key has no meaning in a line of text */
    LINE_MOVED,
    LINE_EDITED,
    LINE_FULL, /* there was no room for the character */
};

/* Applies a key to `text`, a buffer of `capacity` bytes, and updates the cursor. A printable character is
 * inserted at the cursor. An editing key moves the cursor or erases text, as it does in a shell. */
enum line_result line_key(char *text, size_t capacity, size_t *behind, int key);

/* Inserts `more` into `text` at the cursor. If the buffer is too small, only the whole characters that fit
 * are inserted, and the result is false. */
bool line_insert(char *text, size_t capacity, size_t behind, const char *more);

#endif
