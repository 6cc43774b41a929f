/* CRC32C, with instructions of the processor and without. */
#include "store/crc32c.h"

#include <string.h>

#include "lib/unit.h"

/* RFC 3720, appendix B.4, and the usual check value. */
TEST(known_values)
{
    uint32_t (*const functions[])(uint32_t, const void *, size_t) = {crc32c, crc32c_portable};
    for (size_t i = 0; i < COUNT(functions); i++) {
        uint8_t zeros[32] = {0}, ones[32], up[32], down[32];
        memset(ones, 0xff, sizeof ones);
        for (uint8_t n = 0; n < 32; n++) {
            up[n] = n;
            down[n] = 31 - n;
        }
        assert_int_equal(functions[i](0, zeros, sizeof zeros), 0x8a9136aa);
        assert_int_equal(functions[i](0, ones, sizeof ones), 0x62a8ab43);
        assert_int_equal(functions[i](0, up, sizeof up), 0x46dd794e);
        assert_int_equal(functions[i](0, down, sizeof down), 0x113fdb5c);
        assert_int_equal(functions[i](0, "123456789", 9), 0xe3069283);
        assert_int_equal(functions[i](0, NULL, 0), 0);
    }
}

TEST(both_agree_at_every_length_and_alignment_and_in_parts)
{
    uint8_t bytes[96];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(i * i * 31 + 7);
    for (size_t start = 0; start < 16; start++)
        for (size_t length = 0; start + length <= sizeof bytes; length++) {
            uint32_t crc = crc32c_portable(7, bytes + start, length);
            assert_int_equal(crc32c(7, bytes + start, length), crc);
            assert_int_equal(
                crc32c(crc32c(7, bytes + start, length / 3), bytes + start + length / 3, length - length / 3),
                crc);
        }
}
