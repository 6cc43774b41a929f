/* Base64 is decoded leniently: with either alphabet, without padding, and with the escapes of JSON. */
#include "check/values.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"

#define VALUE_DIGITS 7
#define VALUE_COUNT  1000000
#define ENCODINGS    2 /* inside each other: of a command, and of the whole message */

struct search {
    value_found *found;
    void *context;
};

/* Of the VALUE_DIGITS characters; 0 if they are no value. */
static uint64_t number_at(const char *text)
{
    uint64_t value = 0;
    for (int i = 0; i < VALUE_DIGITS; i++) {
        if (!isdigit((unsigned char)text[i]))
            return 0;
        value = 10 * value + (uint64_t)(text[i] - '0');
    }
    return value > VALUE_BASE && value < VALUE_BASE + VALUE_COUNT ? value - VALUE_BASE : 0;
}

uint64_t value_parse(const char *text)
{
    uint64_t number = strlen(text) == VALUE_DIGITS ? number_at(text) : 0;
    return number || !*text ? number : UINT64_MAX;
}

/* In text, a value is no part of a longer number. In decoded bytes, it may follow its key directly. */
static void find_digits(const struct search *search, const char *data, size_t bytes, bool is_text)
{
    for (size_t at = 0, end = VALUE_DIGITS; end <= bytes; at++, end++) {
        uint64_t number = number_at(data + at);
        if (!number)
            continue;
        bool is_part = (at > 0 && isdigit((unsigned char)data[at - 1])) ||
                       (end < bytes && isdigit((unsigned char)data[end]));
        if (!is_text || !is_part)
            search->found(search->context, number);
    }
}

static int base64_digit(char letter)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_";
    const char *place = memchr(letters, letter, sizeof letters - 1);
    int digit = place ? (int)(place - letters) : -1;
    return digit < 64 ? digit : digit - 2;
}

/* Decodes each word in place, and returns the new size. */
static size_t decode_words(char *data, size_t bytes)
{
    size_t size = 0;
    unsigned bits = 0, bit_count = 0;
    for (size_t at = 0; at < bytes; at++) {
        int digit = base64_digit(data[at]);
        if (digit >= 0) {
            bits = bits << 6 | (unsigned)digit;
            bit_count += 6;
        } else if (data[at] != '\\') {
            bit_count = 0;
            data[size++] = ' ';
        }
        if (bit_count >= 8) {
            bit_count -= 8;
            data[size++] = (char)(bits >> bit_count);
        }
    }
    return size;
}

void values_find(const char *data, size_t bytes, value_found *found, void *context)
{
    const struct search search = {found, context};
    char *decoded = hive_memdup(data, bytes);
    find_digits(&search, data, bytes, true);
    for (int i = 0; i < ENCODINGS; i++) {
        bytes = decode_words(decoded, bytes);
        find_digits(&search, decoded, bytes, false);
    }
    free(decoded);
}
