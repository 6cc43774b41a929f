/* The reader of logs: heads of lines, the last lines, and files that change while they are read. */

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "hive/log.h"
#include "hive/memory.h"
#include "hive/splitmix.h"
#include "lib/unit.h"
#include "reports/log_reader.h"

#define AT    "2026-01-31T12:00:00.123Z"
#define AT_MS 1769860800123

TEST(a_line_begins_with_its_time_and_level)
{
    static const struct {
        const char *line;
        size_t text_at;
        int64_t time_ms;
        int level;
    } cases[] = {
        {AT " warning peer does not answer peer=x", 33, AT_MS, HIVE_LOG_WARNING},
        {AT " debug", 30, AT_MS, HIVE_LOG_DEBUG},
        {AT " errors are many", 25, AT_MS, -1},
        {"{\"time\":\"" AT "\",\"level\":\"error\",\"event\":\"stopped\"}", 0, AT_MS, HIVE_LOG_ERROR},
        {"{\"level\":\"warn\",\"ts\":\"" AT "\"}", 0, AT_MS, HIVE_LOG_WARNING},
        {"{\"level\":\"fatal\",\"ts\":\"2026-01-31T08:30:00.123456-0330\"}", 0, AT_MS, HIVE_LOG_ERROR},
        {"{\"level\":\"info\",\"ts\":\"2026-01-31T23:45:00.123+1145\"}", 0, AT_MS, HIVE_LOG_INFO},
        /* Other formats, and the output of tasks. */
        {"", 0, 0, -1},
        {"2026-01-31T12:00:00.123", 0, 0, -1},
        {AT "warning no space after it", 0, 0, -1},
        {"2026-01-31 12:00:00.123Z info another format", 0, 0, -1},
        {"    at " AT, 0, 0, -1},
        {"2026-01-31T12:00:00.12Z  info too short", 0, 0, -1},
        {"{\"level\":\"info\",\"time\":\"" AT "\"}", 0, 0, -1},
        {"{\"time\":\"\"}", 0, 0, -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        size_t bytes = strlen(cases[i].line);
        struct hive_log_head head = hive_log_head_parse(cases[i].line, bytes);
        assert_int_equal(head.text_at, cases[i].text_at);
        assert_int_equal(head.time_ms, cases[i].time_ms);
        assert_int_equal(head.level, cases[i].level);
        while (bytes-- > 0)
            assert_true(hive_log_head_parse(cases[i].line, bytes).text_at <= bytes);
    }
}

TEST(the_last_lines_are_found_whatever_their_lengths)
{
    char path[] = "/tmp/hive-log-reader-test-XXXXXX";
    int file = mkstemp(path);
    struct hive_log_reader reader;
    hive_log_reader_init(&reader, path);
    assert_int_equal(hive_log_reader_open(&reader), 0);
    unlink(path);
    int64_t starts[41] = {0}, offset;
    uint64_t seed = 1;
    for (size_t count = 0; count < 40; count++) {
        assert_int_equal(hive_log_reader_check(&reader), HIVE_LOG_PATH_MISSING);
        for (size_t lines = 0; lines < 5; lines++) {
            size_t found = hive_log_reader_find_last(&reader, lines, &offset);
            assert_int_equal(found, lines < count ? lines : count);
            assert_int_equal(offset, starts[count - found]);
        }
        int length = (int)(hive_mix_next(&seed) % (count % 3 ? 3 : 40000));
        starts[count + 1] = starts[count] + dprintf(file, "%*s\n", length, "");
    }
    close(file);
    hive_log_reader_finish(&reader);
}

TEST(a_replaced_file_is_read_to_its_end)
{
    char path[] = "/tmp/hive-log-reader-test-XXXXXX", other[] = "/tmp/hive-log-reader-test-XXXXXX";
    int old = mkstemp(path), new = mkstemp(other);
    struct hive_log_reader reader;
    struct hive_buffer text = {0};
    hive_log_reader_init(&reader, path);
    assert_int_equal(hive_log_reader_open(&reader), 0);
    assert_int_equal(hive_log_reader_check(&reader), HIVE_LOG_PATH_SAME);
    dprintf(old, "old\n");
    dprintf(new, "new\n");
    assert_int_equal(rename(other, path), 0);
    assert_int_equal(hive_log_reader_check(&reader), HIVE_LOG_PATH_OTHER);
    hive_log_reader_read(&reader, 0, reader.size, &text);
    assert_int_equal(hive_log_reader_open(&reader), 0);
    hive_log_reader_read(&reader, 0, 100, &text);
    assert_string_equal(text.data, "old\nnew\n");
    unlink(path);
    assert_int_equal(hive_log_reader_open(&reader), -ENOENT);
    close(old);
    close(new);
    hive_buffer_finish(&text);
    hive_log_reader_finish(&reader);
}
