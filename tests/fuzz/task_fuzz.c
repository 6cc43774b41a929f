/* Fuzzes the task document: whatever was read can be written as JSON. */
#include <stdlib.h>

#include "reports/task.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cJSON *json = hive_json_parse_object((const char *)data, size, NULL);
    struct hive_task task = hive_task_of(json);
    struct hive_buffer text = {0};
    hive_buffer_append_text(&text, "{");
    hive_task_append(&text, &task);
    hive_buffer_append_text(&text, "}");
    cJSON *copy = cJSON_Parse(text.data);
    if (!copy || hive_task_of(copy).attempt != task.attempt)
        abort();
    cJSON_Delete(copy);
    cJSON_Delete(json);
    hive_buffer_finish(&text);
    return 0;
}
