/* UTF-8, for the files of this folder that check untrusted text. Pure. */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include <stddef.h>

/* The length in bytes (1–4) of the character that `text` starts with, or 0 if the bytes are not valid
 * UTF-8. Overlong forms, surrogates and characters above U+10FFFF are invalid. `bytes` > 0. */
size_t hive_utf8_character(const char *text, size_t bytes);

#endif
