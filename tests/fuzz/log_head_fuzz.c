/* Fuzzes the head of a line of a log: its parts lie within the line. */
#include <stdlib.h>

#include "hive/log.h"
#include "reports/log_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_log_head head = hive_log_head_parse((const char *)data, size);
    if (head.time_bytes > head.text_at || head.text_at > size || head.level > HIVE_LOG_ERROR ||
        (head.level >= 0 && !head.time_ms))
        abort();
    return 0;
}
