/* Message diagrams as text. */
#include "diagram/lanes.h"

#include <stdio.h>
#include <string.h>

#include "lib/unit.h"

static void add_lanes(struct lanes *lanes, int count)
{
    for (int i = 0; i < count; i++) {
        char name[16];
        snprintf(name, sizeof name, "n%d", i + 1);
        assert_int_equal(lanes_lane(lanes, name), i);
    }
}

static void expect_text(struct lanes *lanes, int columns, const char *expected)
{
    struct hive_buffer text = {0};
    lanes_print(lanes, columns, false, &text);
    assert_string_equal(text.data, expected);
    hive_buffer_finish(&text);
    lanes_finish(lanes);
}

TEST(only_receivers_get_an_arrowhead)
{
    struct lanes lanes = {0};
    add_lanes(&lanes, 5);
    struct lanes_row *row = lanes_add(&lanes, 0, LANES_ASKING, "put");
    row->senders = LANES_BIT(1);
    row->receivers = LANES_BIT(0) | LANES_BIT(3);
    row->signs[4] = LANES_SIGN_SILENT;
    row->lines[4] = LANES_LINE_DOWN;
    row = lanes_add(&lanes, 1500000, LANES_GOOD, "ok");
    row->senders = LANES_BIT(3);
    row->receivers = LANES_BIT(1);
    row->signs[3] = LANES_SIGN_YES;
    row->votes = 2;
    row->needed = 3;
    lanes_add(&lanes, LANES_NO_TIME, LANES_PLAIN, "a note")->is_note = true;
    expect_text(&lanes, 72,
                "         n1  n2  n3  n4  n5\n"
                " 0.0 ms  |<--o------>|...?      put\n"
                " 1.50 s  |   |<------Y      **o ok\n"
                "         a note\n");
}

TEST(of_too_many_lanes_those_that_take_part_are_shown)
{
    struct lanes lanes = {0};
    add_lanes(&lanes, LANES_MAX);
    assert_int_equal(lanes_lane(&lanes, "another"), LANES_NONE);
    struct lanes_row *row = lanes_add(&lanes, 0, LANES_ASKING, "put");
    row->senders = LANES_BIT(63);
    row->receivers = LANES_BIT(30);
    expect_text(&lanes, 40,
                "         n1 31 64 and 61 more\n"
                " 0.0 ms  |  |<-o  put\n");
}
