/* The colours that a program has chosen for its output, reduced to the six hues that every colour terminal
 * has. Black, white and grey become the terminal's own colours, so no text is invisible. Pure. */
#ifndef LOGS_INK_H
#define LOGS_INK_H

#include <stddef.h>
#include <stdint.h>

/* A colour. A hue is 1 (red) to 6 (cyan) as in ECMA-48, or 0 for the terminal's own colour. */
struct ink {
    uint8_t front : 3, back : 3, is_bold : 1;
};

/* Changes `ink` as the escape sequence "ESC [ PARAMETERS m" would change the colours of a terminal. */
void ink_change(struct ink *ink, const char *parameters, size_t bytes);

#endif
