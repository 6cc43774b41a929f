/* Fuzzes what the state reads from the description of a task. */
#include <stdlib.h>
#include <string.h>

#include "state/task_rows.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct fsm_bytes spec = {(const char *)data, size};
    const struct fsm_bytes application = description_application(spec);
    if (application.size >= HIVE_NAME_BYTES || memchr(application.data, '/', application.size))
        abort();
    if (description_has_data(spec) && !memmem(data, size, "true", 4))
        abort();
    return 0;
}
