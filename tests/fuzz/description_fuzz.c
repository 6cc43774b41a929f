/* Fuzzes the description of a task: the state must read from an accepted one what the drone reads. */
#include <assert.h>

#include "api/projects.h"
#include "description/exec_spec.h"
#include "drone/container.h"
#include "scheduler/policy.h"
#include "state/projects.h"
#include "state/task_rows.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_stored(const cJSON *json, const struct exec_spec *spec)
{
    char *text = projects_print_spec(json);
    const struct fsm_task task = {.kind = "exec", .spec = fsm_bytes_of(text)};
    struct hive_buffer line = {0};
    struct policy policy;
    policy_read(&task, &policy);
    assert(policy.needs.data == spec->has_data && description_has_data(task.spec) == spec->has_data);
    assert(fsm_bytes_compare(fsm_project_of(task.spec), fsm_bytes_of(spec->project ? spec->project : "")) ==
           0);
    exec_spec_command_line(text, strlen(text), &line);
    free(exec_spec_expand(text, "PORT_http", "1"));
    hive_buffer_finish(&line);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_error error;
    struct exec_spec spec;
    cJSON *json = hive_json_parse_body((const char *)data, size, &error);
    if (!json)
        return 0;
    container_check(json, &error);
    if (exec_spec_read(json, &spec, &error) == 0)
        check_stored(json, &spec);
    exec_spec_finish(&spec);
    cJSON_Delete(json);
    return 0;
}
