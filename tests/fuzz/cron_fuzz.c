/* Fuzzes schedules and the files of time zones. */
#include <stdlib.h>

#include "base/cron.h"
#include "base/timezone.h"
#include "hive/memory.h"

#define NOW_S INT64_C(1800000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = hive_memdup(data, size);
    struct hive_timezone *zone = hive_timezone_parse(data, size);
    if (hive_cron_check(text, NULL, NULL) == 0 &&
        hive_cron_next_ms(text, NULL, NOW_S * 1000, NULL) <= NOW_S * 1000)
        abort();
    if (zone && abs(hive_timezone_offset_s(zone, NOW_S)) >= 24 * 3600)
        abort();
    free(zone);
    free(text);
    return 0;
}
