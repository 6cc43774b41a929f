/* The colours that a program has chosen for its output, reduced to the six hues that every colour terminal
 * has. Black, white and grey become the terminal's own colours, so no text is invisible. Pure. */
#ifndef LOGS_INK_H
#define LOGS_INK_H

#include <stddef.h>
#include <stdint.h>

/* A hue is 1 (red) to 6 (cyan), as in ECMA-48; 0: none. */
struct ink {
    uint8_t front : 3, back : 3, is_bold : 1;
};

/* Applies the parameters of "ESC [ PARAMETERS m". */
void ink_change(struct ink *ink, const char *parameters, size_t bytes);

#endif
