/* Edits a line of text. Pure. */
#ifndef TERMINAL_LINE_EDITOR_H
#define TERMINAL_LINE_EDITOR_H

#include <stddef.h>

/* The place of the cursor is given by the bytes behind it, so that 0 is right for each new text. */

enum line_result {
    LINE_NOT_MINE, /* the key has no meaning in a line of text */
    LINE_MOVED,
    LINE_EDITED,
};

/* Inserts the character at the cursor, or does what the key does in a shell, in a field of `capacity`
 * bytes. */
enum line_result line_key(char *text, size_t capacity, size_t *behind, int key);

/* Inserts as many whole characters of `more` as there is room for. */
void line_insert(char *text, size_t capacity, size_t behind, const char *more);

#endif
