/* Values as people write them: ordinary forms give the same result, and ambiguous ones are refused. */
#include <ctype.h>
#include <errno.h>

#include "base/parse.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/splitmix.h"
#include "lib/unit.h"

#define REFUSED (-1)

static double duration(const char *text)
{
    int64_t ms;
    return hive_parse_duration(text, &ms) ? REFUSED : (double)ms;
}

static double megabytes(const char *text)
{
    int64_t count;
    return hive_parse_size(text, HIVE_MEGABYTE, &count) ? REFUSED : (double)count;
}

static double port(const char *text)
{
    int64_t number;
    return hive_parse_int(text, 1, UINT16_MAX, &number) ? REFUSED : (double)number;
}

static double cpus(const char *text)
{
    double value;
    return hive_parse_cpus(text, &value) ? REFUSED : value;
}

static double percent(const char *text)
{
    double value;
    return hive_parse_percent(text, &value) ? REFUSED : value;
}

static double flag(const char *text)
{
    bool value;
    return hive_parse_bool(text, &value) ? REFUSED : value;
}

TEST(forms_of_one_value_agree)
{
    /* clang-format off */
    static const struct {
        double (*parse)(const char *text);
        double value;
        const char *forms[16];
    } cases[] = {
        {duration,  90000,   {"90", "90s", " 90 S\r", "1.5m", "1,5 min", "1m30s", "1 Minute 30 seconds"}},
        {duration,  125,     {"0,125", ".125s", "125MS", "125\u00a0ms", "0x7dms", "0x.2s"}},
        {duration,  REFUSED, {"infs", "nans", "-0x1s"}},
        {duration,  REFUSED, {"", "1,500", "1 500ms", "1M", "1:30", "1h30", "0x1d", "inf", "-1", "1e99", "1y"}},
        {megabytes, 512,     {"512", "512M", "512m", "512 MB", "512Mi", "0.5G", "0,5 GiB", "536870912b"}},
        {megabytes, 103,     {"0.1G"}},
        {megabytes, REFUSED, {"", "M", "0.5", "512K", "1,024M", "1G512M", "-1G", "1Gbit", "9999999999T"}},
        {port,      8080,    {"8080", " 8080\n", "08080"}},
        {port,      REFUSED, {"", " ", "0", "65536", "8,080", "8.080", "80 80", "0x50"}},
        {cpus,      0.7,     {"0.7", ".7", "0,7", "700m", "7e-1"}},
        {cpus,      0.5,     {"+0.5", "0x.8", "0X1p-1", "0.50000000000000000000000000000000000000000000"}},
        {cpus,      REFUSED, {"", "nan", "inf", "0x", "-1", "70%", "1,"}},
        {percent,   2.5,     {"2.5", "2.5%", "2,5\u202f%"}},
        {percent,   REFUSED, {"%", "101", "5%%"}},
        {flag,      true,    {"on", "True", "YES", "y", " 1 "}},
        {flag,      false,   {"Off", "false", "no", "N", "0"}},
        {flag,      REFUSED, {"", "2", "o", "maybe"}},
    };
    /* clang-format on */
    for (size_t i = 0; i < COUNT(cases); i++)
        for (const char *const *form = cases[i].forms; *form; form++)
            if (cases[i].parse(*form) != cases[i].value)
                fail_msg("'%s' is %g, not %g", *form, cases[i].parse(*form), cases[i].value);
}

TEST(a_url_is_an_address_for_people_but_not_in_protocols)
{
    const char *list = " 127.0.0.1:80,, http://127.0.0.1:80/;HTTPS://LocalHost:80\r\n";
    struct hive_address address;
    int count = 0;
    for (char *item; (item = hive_parse_item(&list)); free(item), count++) {
        assert_int_equal(hive_parse_address(item, &address, NULL), 0);
        assert_string_equal(address.host, "127.0.0.1");
        assert_int_equal(address.port, 80);
    }
    assert_int_equal(count, 3);
    assert_int_equal(hive_parse_address("http://[::1]:80", &address, NULL), 0);
    assert_string_equal(address.host, "::1");
    static const char *const wrong[] = {"http://", "http://a", "http://a:1/kv", "ftp://a:1", "http://me@a:1"};
    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_int_equal(hive_parse_address(wrong[i], &address, NULL), -EINVAL);
    assert_int_equal(hive_address_parse("http://a:1", &address, NULL), -EINVAL);
}

/* The expected values are computed with integers, so that an error of rounding shows. */
TEST(random_spellings_are_exact)
{
    static const struct {
        double (*parse)(const char *text);
        const char *name;
        int64_t size;
    } units[] = {{duration, "s", 1000},     {duration, "min", 60000}, {duration, "hours", 3600000},
                 {duration, "d", 86400000}, {megabytes, "mb", 1},     {megabytes, "gi", 1024}};
    static const char *const blanks[] = {"", "", " ", "\t", "\u00a0", "\r\n"};
    uint64_t seed = 1;
    for (int round = 0; round < 20000; round++) {
        uint64_t unit = hive_mix_next(&seed) % COUNT(units), form = hive_mix_next(&seed);
        int thousandths = 1000 + (int)(hive_mix_next(&seed) % 100000000);
        char *text = hive_format(form & 64 ? "%s%d.%03d%s%s%s" : "%s%d,%03d0%s%s%s", blanks[form % 6],
                                 thousandths / 1000, thousandths % 1000, blanks[form / 6 % 6],
                                 units[unit].name, blanks[form / 36 % 6]);
        for (char *at = text; *at; at++)
            if (hive_mix_next(&seed) % 2)
                *at = (char)toupper((unsigned char)*at);
        int64_t expected = (thousandths * units[unit].size + 999) / 1000;
        if (units[unit].parse(text) != (double)expected)
            fail_msg("'%s' is %f", text, units[unit].parse(text));
        free(text);
    }
}
