/* Hosts files: every layout gives the same hosts, or the line and the cause. */
#include <errno.h>

#include "hive/buffer.h"
#include "hive/splitmix.h"
#include "launcher/hosts/host_names.h"
#include "lib/unit.h"

TEST(the_layout_makes_no_difference)
{
    static const char *const hosts[][3] = {{"a", "a", ""},
                                           {"\"me@b\"", "me@b", ""},
                                           {"c \t10.0.0.3", "c", "10.0.0.3"},
                                           {"ssh://d:2222\u00a0d-data", "ssh://d:2222", "d-data"},
                                           {"fd00::1", "fd00::1", ""}};
    static const char *const gaps[] = {"\n", " \n\n\t", ",", " , ", ";", ",,\n", "# x, y\n", "\n# B\xfcro\n"};
    uint64_t seed = 1;
    for (int round = 0; round < 1000; round++) {
        struct hive_buffer text = {0};
        struct host_names names = {0};
        const char *const *chosen[6];
        for (size_t i = 0; i < COUNT(chosen); i++) {
            chosen[i] = hosts[hive_mix_next(&seed) % COUNT(hosts)];
            hive_buffer_format(&text, "%s%s", chosen[i][0], gaps[hive_mix_next(&seed) % COUNT(gaps)]);
        }
        assert_int_equal(host_names_parse(&names, "f", text.data, NULL), 0);
        assert_int_equal(names.destinations.count, COUNT(chosen));
        for (size_t i = 0; i < COUNT(chosen); i++) {
            assert_string_equal(names.destinations.items[i], chosen[i][1]);
            assert_string_equal(names.addresses.items[i], chosen[i][2]);
        }
        host_names_finish(&names);
        hive_buffer_finish(&text);
    }
}

TEST(nothing_is_ignored)
{
    static const char *const cases[][2] = {{"a\n\na b c", "f:3: 'a b c' is more than a host"},
                                           {"[web]\na", "f:1: '[web]' is not a host"},
                                           {"a slots=4", "f:1: 'slots=4' is not a host"},
                                           {"- a", "f:1: '-' is not a host"},
                                           {"a:22", "f:1: 'a:22' has a port"},
                                           {"a\n;b", "f:2: a comment begins"},
                                           {"# a\n", "f names no host"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct host_names names = {0};
        struct hive_error error;
        assert_int_equal(host_names_parse(&names, "f", cases[i][0], &error), -EINVAL);
        if (!strstr(error.message, cases[i][1]))
            fail_msg("%s", error.message);
        host_names_finish(&names);
    }
}
