/* Base64 is decoded leniently: with either alphabet, without padding, and with the escapes of JSON. */
#include "check/values.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"

#define VALUE_DIGITS 9
#define VALUE_MIN    UINT64_C(700000000)
#define ENCODINGS    2 /* nested layers of base64: around a command, and around the whole message */

struct search {
    uint64_t base;
    value_found *found;
    void *context;
};

uint64_t value_base(uint64_t series)
{
    return VALUE_MIN + series % VALUE_SERIES * VALUE_COUNT;
}

/* Reads VALUE_DIGITS characters of `text` as a number, and returns its distance from `base`. Returns 0 if
 * they are not all digits, or if the number is not strictly between `base` and `base + count`. */
static uint64_t number_at(const char *text, uint64_t base, uint64_t count)
{
    uint64_t value = 0;
    for (int i = 0; i < VALUE_DIGITS; i++) {
        if (!isdigit((unsigned char)text[i]))
            return 0;
        value = 10 * value + (uint64_t)(text[i] - '0');
    }
    return value > base && value < base + count ? value - base : 0;
}

uint64_t value_parse(uint64_t base, const char *text)
{
    uint64_t number = strlen(text) == VALUE_DIGITS ? number_at(text, base, VALUE_COUNT) : 0;
    return number || !*text ? number : UINT64_MAX;
}

bool value_is_foreign(uint64_t base, const char *text)
{
    return strlen(text) == VALUE_DIGITS && !number_at(text, base, VALUE_COUNT) &&
           number_at(text, VALUE_MIN, (uint64_t)VALUE_SERIES * VALUE_COUNT);
}

/* Reports each value of a put that `data` has as digits. If `is_text`, digits within a longer number do not
 * count. In decoded bytes they do, because a value may follow its key directly. */
static void find_digits(const struct search *search, const char *data, size_t bytes, bool is_text)
{
    for (size_t at = 0, end = VALUE_DIGITS; end <= bytes; at++, end++) {
        uint64_t number = number_at(data + at, search->base, VALUE_COUNT);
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
    if (letter >= 'a' && letter <= 'z')
        return 26 + letter - 'a';
    if (letter >= 'A' && letter <= 'Z')
        return letter - 'A';
    if (letter >= '0' && letter <= '9')
        return 52 + letter - '0';
    if (letter == '+' || letter == '-')
        return 62;
    return letter == '/' || letter == '_' ? 63 : -1;
}

/* Decodes each run of base64 characters in `data` in place, and returns the new size. */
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

void values_find(uint64_t base, const char *data, size_t bytes, value_found *found, void *context)
{
    const struct search search = {base, found, context};
    char *decoded = hive_memdup(data, bytes);
    find_digits(&search, data, bytes, true);
    for (int i = 0; i < ENCODINGS; i++) {
        bytes = decode_words(decoded, bytes);
        find_digits(&search, decoded, bytes, false);
    }
    free(decoded);
}
