/* Clocks. No other file reads the system's clocks. */
#include "hive/clock.h"

#include <stdatomic.h>
#include <stdbool.h>

#include "base/cpu_time.h"

#include "base/precise_clock.h"

#define JUMP_MS 1000 /* smaller changes of the wall clock are corrections by NTP */

static int64_t read_us(clockid_t id)
{
    struct timespec now;
    clock_gettime(id, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int64_t hive_clock_monotonic_us(void)
{
    return read_us(CLOCK_MONOTONIC);
}

int64_t hive_clock_monotonic_ms(void)
{
    return read_us(CLOCK_MONOTONIC) / 1000;
}

int64_t hive_clock_boot_ms(void)
{
    return read_us(CLOCK_BOOTTIME) / 1000;
}

int64_t hive_clock_unix_us(void)
{
    return read_us(CLOCK_REALTIME);
}

int64_t hive_clock_unix_ms(void)
{
    return read_us(CLOCK_REALTIME) / 1000;
}

int64_t hive_clock_process_us(void)
{
    return read_us(CLOCK_PROCESS_CPUTIME_ID);
}

int64_t hive_clock_thread_us(void)
{
    return read_us(CLOCK_THREAD_CPUTIME_ID);
}

int64_t hive_clock_offset_ms(void)
{
    static _Atomic int64_t kept_ms;
    int64_t kept = atomic_load(&kept_ms), offset = hive_clock_unix_ms() - hive_clock_monotonic_ms();
    if (offset > kept - JUMP_MS && offset < kept + JUMP_MS)
        return kept;
    atomic_store(&kept_ms, offset);
    return offset;
}

void hive_clock_format(int64_t unix_ms, char text[HIVE_CLOCK_TEXT_BYTES])
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm utc;
    gmtime_r(&seconds, &utc);
    size_t used = strftime(text, HIVE_CLOCK_TEXT_BYTES, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(text + used, HIVE_CLOCK_TEXT_BYTES - used, ".%03dZ", (int)(unix_ms % 1000));
}

int64_t hive_clock_parse(const char *text, size_t bytes)
{
    static const char shape[] = "0000-00-00T00:00:00.000Z";
    int numbers[7] = {0}, count = 0;
    if (bytes < HIVE_CLOCK_TEXT_LENGTH)
        return 0;
    for (int i = 0; i < HIVE_CLOCK_TEXT_LENGTH; i++) {
        bool is_digit = text[i] >= '0' && text[i] <= '9';
        if (shape[i] == '0' ? !is_digit : text[i] != shape[i])
            return 0;
        if (is_digit)
            numbers[count] = 10 * numbers[count] + text[i] - '0';
        else
            count++;
    }
    struct tm utc = {.tm_year = numbers[0] - 1900,
                     .tm_mon = numbers[1] - 1,
                     .tm_mday = numbers[2],
                     .tm_hour = numbers[3],
                     .tm_min = numbers[4],
                     .tm_sec = numbers[5]};
    return (int64_t)timegm(&utc) * 1000 + numbers[6];
}

void hive_clock_format_local(int64_t unix_ms, char text[HIVE_CLOCK_TEXT_BYTES])
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm local;
    localtime_r(&seconds, &local);
    size_t used = strftime(text, HIVE_CLOCK_TEXT_BYTES, "%H:%M:%S", &local);
    snprintf(text + used, HIVE_CLOCK_TEXT_BYTES - used, ".%03d", (int)(unix_ms % 1000));
}
