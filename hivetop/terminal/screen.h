/* The terminal: shows cells, reads keys, and is restored whatever ends the program. The only user of
 * ncurses; one thread. */
#ifndef HIVETOP_SCREEN_H
#define HIVETOP_SCREEN_H

#include <stdbool.h>

#include "hive/error.h"
#include "terminal/cells.h"

/* Takes over the terminal. -ENOTTY or -ENOTSUP with a message if it cannot show a screen. */
int screen_open(struct hive_error *error);

/* Whether Ctrl-C is a key (KEYS_CONTROL_C) from now on, and not a signal. Call after screen_open. */
void screen_take_interrupt_key(bool is_key);

/* Receives clicks and the wheel, which the terminal cannot use for itself then. Call after screen_open. */
void screen_use_mouse(void);

/* Restores the terminal, if it is open. */
void screen_close(void);

void screen_size(int *columns, int *rows);

/* The encoding is UTF-8, and the font has the characters that are used. */
bool screen_is_unicode(void);

/* Draws the cells, of which screen_send sends what has changed. Does nothing in the background. */
void screen_show(const struct cells *cells);

/* Sends what was drawn, as far as the terminal takes it. False: not all of it (^S, a slow line). Then call
 * this again once the terminal takes output, and before the next frame. */
bool screen_send(void);

/* Applies another theme (palette.h). */
void screen_recolour(void);

/* Sends the whole screen with the next screen_show. */
void screen_repaint(void);

/* The next key (terminal/keyboard.h), or KEYS_NONE. Blocks for 25 ms at most, to tell Escape from function
 * keys. */
int screen_key(void);

/* After KEYS_PASTE: the text, in which each line end is \r. */
const char *screen_pasted(void);

/* Waits up to `timeout_ms` for a key. */
bool screen_has_input(int timeout_ms);

/* After KEYS_MOUSE: the place of a click (`*wheel` is 0) or of a turn of the wheel (1 is down). False:
 * neither. */
bool screen_mouse(int *column, int *row, int *wheel);

/* Copies the text to the terminal's clipboard, if it supports that (OSC 52). */
void screen_copy(const char *text);

#endif
