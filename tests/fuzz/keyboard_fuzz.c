/* Fuzzes what a terminal sends: a click has a valid place, and is never taken from pasted text. */
#include <assert.h>
#include <stdlib.h>

#include "hivetop/terminal/keyboard.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct keyboard keyboard = {0};
    for (size_t i = 0; i < size; i++) {
        keyboard_take(&keyboard, data[i] ? data[i] : KEYS_NONE, (int64_t)i);
        for (int key; (key = keyboard_next(&keyboard)) != KEYS_NONE;) {
            if (key != KEYS_MOUSE)
                continue;
            assert(keyboard.mouse.is_reported && !keyboard.is_pasting);
            assert(keyboard.mouse.column >= 0 && keyboard.mouse.row >= 0 && abs(keyboard.mouse.wheel) <= 1);
        }
    }
    return 0;
}
