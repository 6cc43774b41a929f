/* Text for terminals: ages, and the bytes of strangers, which stay harmless. */
#include "hive/terminal.h"
#include "lib/unit.h"

TEST(control_characters_are_escaped)
{
    static const struct {
        const char *bytes;
        size_t count;
        const char *shown;
    } cases[] = {
        {"plain", 5, "plain"},
        {"\033[2J", 4, "\\x1b[2J"},
        {"a\nb\tc\r", 6, "a\\nb\\tc\\x0d"},
        {"a\0b", 3, "a\\x00b"},
        {"\x7f", 1, "\\x7f"},
        {"\xc2\x9b"
         "1m",
         4, "\\xc2\\x9b1m"}, /* U+009B: the 8-bit way to write ESC [ */
        {"\xc2\xa0", 2, "\xc2\xa0"},
        {"\xe2\x82\xac \xf0\x9f\x90\x9d", 8, "\xe2\x82\xac \xf0\x9f\x90\x9d"},
        {"a\xe2\x80\xae"
         "b",
         5, "a\\xe2\\x80\\xaeb"}, /* U+202E: what follows is written from right to left */
        {"\xe2\x82", 2, "\\xe2\\x82"},
        {"\xff\x80", 2, "\\xff\\x80"},
        {"\xc0\xaf", 2, "\\xc0\\xaf"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_buffer text = {0};
        hive_terminal_escape(&text, cases[i].bytes, cases[i].count);
        assert_string_equal(text.data, cases[i].shown);
        hive_buffer_finish(&text);
    }
}

TEST(json_gets_escapes_of_its_own)
{
    struct hive_buffer text = {0};
    hive_terminal_escape_json(&text, "[\"\x7f \xc2\x9b \xe2\x80\xae \xe2\x81\xa6 \xc2\xa0\xe2\x82\xac\"]");
    assert_string_equal(text.data, "[\"\\u007f \\u009b \\u202e \\u2066 \xc2\xa0\xe2\x82\xac\"]");
    hive_buffer_finish(&text);
}

TEST(json_with_a_file_name_that_is_not_utf8_becomes_valid)
{
    struct hive_buffer text = {0};
    hive_terminal_escape_json(&text, "[\"b\xc3(\xe2\x80\"]");
    assert_string_equal(text.data, "[\"b\\ufffd(\\ufffd\\ufffd\"]");
    hive_buffer_finish(&text);
}

TEST(an_age_has_two_units)
{
    static const struct {
        int64_t ms;
        const char *text;
    } cases[] = {
        {-5, "0.0s"},        {0, "0.0s"},
        {1234, "1.2s"},      {59999, "59.9s"},
        {60000, "1m00s"},    {3599000, "59m59s"},
        {3600000, "1h00m"},  {86399000, "23h59m"},
        {86400000, "1d00h"}, {INT64_C(100) * 86400000 + 3600000 * 5, "100d05h"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[HIVE_AGE_BYTES];
        hive_format_age(cases[i].ms, text);
        assert_string_equal(text, cases[i].text);
    }
}
