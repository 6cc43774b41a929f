/* Due times of schedules, and time zones, for which the C library is the reference. */
#include "base/cron.h"

#include <stdlib.h>
#include <time.h>

#include "base/timezone.h"
#include "hive/file.h"
#include "lib/unit.h"

static const char *const zones[] = {
    "Europe/Berlin",       "Europe/Dublin",     "America/New_York", "America/Santiago", "America/Nuuk",
    "Australia/Lord_Howe", "Africa/Casablanca", "Asia/Kathmandu",   "Pacific/Chatham",  "Etc/GMT+5"};

static unsigned seed = 1;

static int below(int limit)
{
    return rand_r(&seed) % limit;
}

TEST(due_times)
{
    static const char *const cases[][4] = {
        {"0 3 * * *", "UTC", "2027-01-01 03:00", "2027-01-02 03:00"},
        {" */20  9-17 * * Mon-FRI ", "UTC", "2027-01-01 17:40", "2027-01-04 09:00"},
        {"0 0 13 * fri", "UTC", "2027-01-08 00:00", "2027-01-13 00:00"},
        {"0 0 */2 * 5", "UTC", "2027-01-01 00:00", "2027-01-15 00:00"},
        {"0 0 * * sat-sun", "UTC", "2027-01-02 00:00", "2027-01-03 00:00"},
        {"0 0 29 feb *", "UTC", "2028-02-29 00:00", "2032-02-29 00:00"},
        {"@monthly", "Asia/Kathmandu", "2027-01-01 00:00", "2027-01-31 18:15"},
        /* 02:00 to 02:59 is skipped. */
        {"15,30 2 * * *", "Europe/Berlin", "2027-03-27 01:30", "2027-03-28 01:00"},
        {"15,30 2 * * *", "Europe/Berlin", "2027-03-28 01:00", "2027-03-29 00:15"},
        {"30 * * * *", "Europe/Berlin", "2027-03-28 00:30", "2027-03-28 01:30"},
        /* It is repeated. */
        {"30 2 * * *", "Europe/Berlin", "2027-10-30 00:30", "2027-10-31 00:30"},
        {"30 2 * * *", "Europe/Berlin", "2027-10-31 00:30", "2027-11-01 01:30"},
        {"30 2 * * *", "Europe/Berlin", "2027-10-31 01:10", "2027-11-01 01:30"},
        {"*/20 * * * *", "Europe/Berlin", "2027-10-31 00:20", "2027-10-31 00:40"},
        {"*/20 * * * *", "Europe/Berlin", "2027-10-31 00:40", "2027-10-31 01:00"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct tm date = {0};
        char next[32];
        assert_non_null(strptime(cases[i][2], "%F %R", &date));
        time_t next_s =
            hive_cron_next_ms(cases[i][0], cases[i][1], timegm(&date) * INT64_C(1000), NULL) / 1000;
        strftime(next, sizeof next, "%F %R", gmtime_r(&next_s, &date));
        assert_string_equal(next, cases[i][3]);
    }
}

TEST(mistakes_are_named)
{
    static const char *const cases[][3] = {
        {"", "", "five fields"},
        {"0 0 3 * * *", "", "five fields"},
        {"60 * * * *", "", "the minute"},
        {"*/0 * * * *", "", "the minute"},
        {"*/90 * * * *", "", "the minute"},
        {"* 5-3 * * *", "", "the hour"},
        {"* * 1, * *", "", "the day"},
        {"* * * mon *", "", "the month"},
        {"* * * * 1x", "", "the weekday"},
        {"0 0 30 2 *", "", "never due"},
        {"@daily", "Europe", "time zone"},
        {"@daily", "Europe/../UTC", "time zone"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct hive_error error;
        assert_true(hive_cron_check(cases[i][0], cases[i][1], &error) < 0);
        assert_non_null(strstr(error.message, cases[i][2]));
    }
}

TEST(random_schedules_agree_with_a_look_at_every_minute)
{
    for (int round = 0; round < 200; round++) {
        int step = 1 + below(59), first = below(24), last = first + below(24 - first), one = below(8),
            other = below(8);
        int64_t after_s = below(2000000000);
        time_t due_s = after_s - after_s % 60;
        struct tm date;
        char text[96];
        snprintf(text, sizeof text, "*/%d %d-%d * * %d,%d", step, first, last, one, other);
        do {
            due_s += 60;
            gmtime_r(&due_s, &date);
        } while (date.tm_min % step || date.tm_hour < first || date.tm_hour > last ||
                 (date.tm_wday != one % 7 && date.tm_wday != other % 7));
        assert_int_equal(hive_cron_next_ms(text, NULL, after_s * 1000, NULL) / 1000, due_s);
    }
}

/* The second year is beyond the listed transitions of most zones. */
TEST(offsets_agree_with_the_c_library)
{
    for (size_t i = 0; i < sizeof zones / sizeof *zones; i++) {
        struct hive_timezone *zone = hive_timezone_load(zones[i], NULL);
        assert_non_null(zone);
        setenv("TZ", zones[i], 1);
        tzset();
        for (int64_t start_s = 1800000000; start_s <= 2700000000; start_s += 900000000)
            for (int64_t hour = 0; hour < INT64_C(366) * 24; hour++) {
                time_t now_s = start_s + hour * 3600;
                assert_int_equal(hive_timezone_offset_s(zone, now_s),
                                 localtime_r(&now_s, &(struct tm){0})->tm_gmtoff);
            }
        free(zone);
    }
}

TEST(a_damaged_zone_is_rejected_or_stays_in_range)
{
    struct hive_buffer file = {0};
    char path[4096];
    snprintf(path, sizeof path, "%s/Europe/Berlin",
             getenv("TZDIR") ? getenv("TZDIR") : "/usr/share/zoneinfo");
    assert_int_equal(hive_file_read(path, 65536, &file, NULL), 0);
    for (size_t at = 0; at < file.size; at++) {
        char old = file.data[at];
        assert_null(hive_timezone_parse(file.data, at));
        file.data[at] = (char)below(256);
        struct hive_timezone *zone = hive_timezone_parse(file.data, file.size);
        assert_true(!zone || abs(hive_timezone_offset_s(zone, below(2000000000) * INT64_C(2))) < 86400);
        free(zone);
        file.data[at] = old;
    }
    hive_buffer_finish(&file);
}
