/* The sealed program of a request, and the result and ports of an answer. */
#include "api/task_fields.h"

#include <errno.h>
#include <inttypes.h>

#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "state/tasks.h"

int task_fields_unseal(const struct hive_request *request, cJSON *json, struct hive_error *error)
{
    const char *sealed, *key = hive_request_key(request);
    struct hive_buffer text = {0};
    int code = hive_json_string(json, "sealed", &sealed, error);
    if (code)
        return code == -ENOENT ? 0 : code;
    if (hive_unseal(key ? key : "", sealed, &text)) {
        hive_buffer_finish(&text);
        return hive_error_set(error, -EINVAL, "\"sealed\" was made with another key");
    }
    cJSON *program = hive_json_parse_body(text.data, text.size, error), *part;
    hive_buffer_finish(&text);
    if (!program)
        return -EINVAL;
    while ((part = cJSON_DetachItemFromArray(program, 0)))
        cJSON_AddItemToObject(json, part->string, part);
    cJSON_DeleteItemFromObjectCaseSensitive(json, "sealed");
    cJSON_Delete(program);
    return 0;
}

void task_fields_append_exit(struct hive_buffer *json, uint32_t exit_code, uint32_t signal_number)
{
    if (exit_code == FSM_NO_EXIT_CODE)
        hive_buffer_append_text(json, ",\"exit_code\":null");
    else
        hive_buffer_format(json, ",\"exit_code\":%" PRIu32, exit_code);
    if (signal_number)
        hive_buffer_format(json, ",\"signal\":%" PRIu32, signal_number);
    else
        hive_buffer_append_text(json, ",\"signal\":null");
}

cJSON *task_fields_ports(const char *ports)
{
    cJSON *object = cJSON_CreateObject();
    for (const char *at = ports; *at; at += strspn(at, " ")) {
        size_t bytes = strcspn(at, "="), whole = strcspn(at, " ");
        if (bytes >= whole)
            break; /* a queen of an older version has taken it from a drone without a check */
        char *name = hive_memdup(at, bytes);
        cJSON_AddNumberToObject(object, name, (double)strtol(at + bytes + 1, NULL, 10));
        free(name);
        at += whole;
    }
    return object;
}

void task_fields_append_ports(struct hive_buffer *json, const char *ports)
{
    char *text = hive_json_print_and_delete(task_fields_ports(ports));
    hive_buffer_format(json, ",\"ports\":%s", text);
    free(text);
}
