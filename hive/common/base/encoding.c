/* Base64, hashes and UTF-8. Base64 is written for speed, since log entries are sent in it. */
#include "base/encoding.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/encoding.h"

#define SHA1_BYTES 20

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void hive_base64_append(struct hive_buffer *buffer, const void *data, size_t bytes)
{
    const uint8_t *in = data;
    char *start = hive_buffer_reserve(buffer, (bytes + 2) / 3 * 4), *out = start;
    for (; bytes >= 3; bytes -= 3, in += 3) {
        uint32_t group = (uint32_t)in[0] << 16 | (uint32_t)in[1] << 8 | in[2];
        *out++ = alphabet[group >> 18];
        *out++ = alphabet[group >> 12 & 63];
        *out++ = alphabet[group >> 6 & 63];
        *out++ = alphabet[group & 63];
    }
    if (bytes) {
        uint32_t group = (uint32_t)in[0] << 16 | (bytes == 2 ? (uint32_t)in[1] << 8 : 0);
        *out++ = alphabet[group >> 18];
        *out++ = alphabet[group >> 12 & 63];
        *out++ = bytes == 2 ? alphabet[group >> 6 & 63] : '=';
        *out++ = '=';
    }
    *out = '\0';
    buffer->size += (size_t)(out - start);
}

/* The six bits of a digit, or 64 if it is not a digit. */
static uint32_t digit_value(char digit)
{
    static const uint8_t values['z' - '+' + 1] = {
        62, 64, 64, 64, 63, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, 64, 64, 64, 64, 64,
        64, 64, 0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13, 14, 15, 16, 17,
        18, 19, 20, 21, 22, 23, 24, 25, 64, 64, 64, 64, 64, 64, 26, 27, 28, 29, 30, 31,
        32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51};
    unsigned place = (unsigned)(unsigned char)digit - '+';
    return place < sizeof values ? values[place] : 64;
}

int hive_base64_decode(struct hive_buffer *buffer, const char *text, size_t bytes)
{
    if (bytes % 4 != 0)
        return -EINVAL;
    if (bytes == 0)
        return 0;
    uint8_t *start = hive_buffer_reserve(buffer, bytes / 4 * 3), *out = start;
    size_t padding = text[bytes - 1] != '=' ? 0 : text[bytes - 2] != '=' ? 1 : 2;
    uint32_t bad = 0;
    for (size_t i = 0; i < bytes; i += 4) {
        size_t digits = i + 4 < bytes ? 4 : 4 - padding;
        uint32_t group = 0;
        for (size_t j = 0; j < 4; j++) {
            uint32_t value = j < digits ? digit_value(text[i + j]) : 0;
            bad |= value & 64;
            group = group << 6 | (value & 63);
        }
        if (digits < 4)
            bad |= group & (digits == 3 ? 0xff : 0xffff); /* bits that no byte uses must be zero */
        *out++ = (uint8_t)(group >> 16);
        *out++ = (uint8_t)(group >> 8);
        *out++ = (uint8_t)group;
    }
    size_t decoded = bad ? 0 : (size_t)(out - start) - padding;
    buffer->size += decoded;
    buffer->data[buffer->size] = '\0';
    return bad ? -EINVAL : 0;
}

void hive_drone_name(const char *address, char name[HIVE_NAME_BYTES])
{
    uint8_t digest[SHA1_BYTES];
    if (gnutls_hash_fast(GNUTLS_DIG_SHA1, address, strlen(address), digest))
        abort(); /* out of memory */
    int used = snprintf(name, HIVE_NAME_BYTES, "drone-");
    for (size_t i = 0; i < sizeof digest; i++)
        used += snprintf(name + used, HIVE_NAME_BYTES - (size_t)used, "%02x", digest[i]);
}

/* Also that of an earlier address, which the drone's certificate keeps. */
static bool is_default_name(const char *name)
{
    size_t digits = (size_t)2 * SHA1_BYTES;
    return strncmp(name, "drone-", 6) == 0 && strspn(name + 6, "0123456789abcdef") == digits &&
           !name[6 + digits];
}

const char *hive_drone_label(const char *name, const char *address)
{
    return hive_is_name(name) && !(*address && is_default_name(name)) ? name : address;
}

/* True if the eight bytes at `text` are ASCII. */
static bool is_ascii(const char *text)
{
    uint64_t eight;
    memcpy(&eight, text, sizeof eight);
    return (eight & UINT64_C(0x8080808080808080)) == 0;
}

bool hive_is_utf8(const char *text, size_t bytes)
{
    while (bytes) {
        if (bytes >= 8 && is_ascii(text)) { /* most text is, and is checked eight times as fast */
            text += 8;
            bytes -= 8;
            continue;
        }
        size_t length = hive_utf8_character(text, bytes);
        if (!length)
            return false;
        text += length;
        bytes -= length;
    }
    return true;
}

bool hive_is_name(const char *text)
{
    size_t bytes = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");
    return bytes > 0 && bytes < HIVE_NAME_BYTES && text[bytes] == '\0' && text[0] != '.' && text[0] != '-';
}

bool hive_equal_constant_time(const char *a, const char *b)
{
    size_t a_bytes = strlen(a), b_bytes = strlen(b);
    volatile size_t difference = a_bytes ^ b_bytes;
    for (size_t i = 0; i < a_bytes; i++)
        difference |= (size_t)((unsigned char)a[i] ^ (unsigned char)b[i < b_bytes ? i : b_bytes]);
    return difference == 0;
}

/* ---- utf8 ---- */

/* JSON, logs and the check of names must agree on what is valid, so this is the only decoder. */

size_t hive_utf8_character(const char *text, size_t bytes)
{
    const uint8_t *at = (const uint8_t *)text;
    if (at[0] < 0x80)
        return 1;
    size_t length = at[0] >= 0xf0 ? 4 : at[0] >= 0xe0 ? 3 : 2;
    if (at[0] < 0xc2 || at[0] > 0xf4 || bytes < length)
        return 0;
    /* The second byte shows overlong forms, surrogates and characters that are too large. */
    uint8_t low = at[0] == 0xe0 ? 0xa0 : at[0] == 0xf0 ? 0x90 : 0x80;
    uint8_t high = at[0] == 0xed ? 0x9f : at[0] == 0xf4 ? 0x8f : 0xbf;
    if (at[1] < low || at[1] > high)
        return 0;
    for (size_t i = 2; i < length; i++)
        if ((at[i] & 0xc0) != 0x80)
            return 0;
    return length;
}
