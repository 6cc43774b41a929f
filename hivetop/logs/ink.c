/* Select Graphic Rendition of ECMA-48, with the 256 and the direct colours of xterm. */
#include "logs/ink.h"

#include <stdbool.h>

#define NUMBERS    32 /* further parameters are ignored */
#define NUMBER_MAX 999

enum { RESET = 0, BOLD = 1, NOT_BOLD = 22, FRONT = 30, BACK = 40, UNDERLINE = 50, BRIGHT = 60 };
enum { WHITE = 7, EXTENDED = 8 }; /* added to FRONT or BACK */
enum { DIRECT = 2, INDEXED = 5 }; /* after EXTENDED */
enum { CUBE_FIRST = 16, CUBE_END = 232, CUBE_SIDE = 6 };

static int hue_of_channels(int red, int green, int blue)
{
    int most = red > green ? red : green;
    most = blue > most ? blue : most;
    int least = most * 2 / 3;
    return (red > least) | (green > least) << 1 | (blue > least) << 2;
}

static int hue_of_index(int index)
{
    if (index < CUBE_FIRST)
        return index & WHITE;
    if (index >= CUBE_END)
        return 0;
    index -= CUBE_FIRST;
    return hue_of_channels(index / CUBE_SIDE / CUBE_SIDE, index / CUBE_SIDE % CUBE_SIDE, index % CUBE_SIDE);
}

/* Applies the first of `count` numeric parameters to `ink`. Returns how many numbers that parameter has used
 * up. */
static size_t apply(struct ink *ink, const int *numbers, size_t count)
{
    int number = numbers[0] >= FRONT + BRIGHT ? numbers[0] - BRIGHT : numbers[0];
    int hue = number % 10, kind = number - hue;
    size_t used = 1;
    if (hue == EXTENDED && kind >= FRONT && kind <= UNDERLINE) {
        if (count >= 3 && numbers[1] == INDEXED) {
            hue = hue_of_index(numbers[2]);
            used = 3;
        } else if (count >= 5 && numbers[1] == DIRECT) {
            hue = hue_of_channels(numbers[2], numbers[3], numbers[4]);
            used = 5;
        } else {
            return count;
        }
    }
    if (hue >= WHITE)
        hue = 0;
    if (number == RESET)
        *ink = (struct ink){0};
    else if (number == BOLD || number == NOT_BOLD)
        ink->is_bold = number == BOLD;
    else if (kind == FRONT)
        ink->front = hue;
    else if (kind == BACK)
        ink->back = hue;
    return used;
}

void ink_change(struct ink *ink, const char *parameters, size_t bytes)
{
    int numbers[NUMBERS] = {0};
    size_t count = 1;
    for (size_t i = 0; i < bytes && count < NUMBERS; i++) {
        char byte = parameters[i];
        if (byte == ':' && i > 0 && parameters[i - 1] == ':')
            continue; /* the colour space of "38:2::R:G:B" */
        if (byte == ';' || byte == ':')
            count++;
        else if (byte < '0' || byte > '9')
            return; /* a private sequence */
        else if (numbers[count - 1] <= NUMBER_MAX)
            numbers[count - 1] = numbers[count - 1] * 10 + byte - '0';
    }
    for (size_t at = 0; at < count;)
        at += apply(ink, numbers + at, count - at);
}
