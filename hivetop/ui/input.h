/* Passes keys, pasted text and clicks on to the top of the stack. Pure; one thread. */
#ifndef UI_INPUT_H
#define UI_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "ui/ui.h"

#define INPUT_WHEEL_ROWS 3
#define INPUT_TOO_FAST   "too many keys at once: press the last one again"

/* Takes a key that was pressed on purpose. Returns reactions. */
unsigned input_key(struct ui *ui, const struct model *model, int key);

/* Returns true if the meaning of the key depends on whether more input follows it at once. */
bool input_needs_pace(const struct ui *ui, int key);

/* Takes a key from the terminal, which may be part of a paste that the terminal has not marked. `is_followed`
 * is true if input_needs_pace is, and more input has followed the key at once. Returns reactions. */
unsigned input_paced_key(struct ui *ui, const struct model *model, int key, bool is_followed);

/* Takes pasted text, which is dropped if no text field is open. Returns reactions. */
unsigned input_paste(struct ui *ui, const struct model *model, const char *text);

/* Takes a click (`wheel` 0) or a turn of the wheel (1 is down) on a cell with that tag. If the screen has no
 * use for the wheel, it gets arrow keys. Returns reactions. */
unsigned input_mouse(struct ui *ui, const struct model *model, uint32_t tag, int wheel);

/* The key would change something in the cluster, as the answer to an open question. It must only count if
 * the user has pressed it on purpose, after the question was shown. */
bool input_is_answer(const struct ui *ui, int key);

/* True if Ctrl-C is a key instead of a signal: it then cancels the open prompt, or opens the quit menu. */
bool input_wants_interrupt_key(const struct ui *ui);

#endif
