/* Reads the fields of a specification that decide where and in which order programs run. */
#include "scheduler/policy.h"

#include "description/exec_spec.h"
#include "description/fields.h"
#include "reports/drone_features.h"

/* The protocol that the drones of each release report, and the state format that its queens report. */
static const struct {
    int protocol;
    uint32_t format;
} releases[RELEASE_NEWEST + 1] = {
    [RELEASE_1_1] = {DRONE_PROTOCOL_1_1, 4},
    [RELEASE_1_2] = {DRONE_PROTOCOL_1_2, 5},
    [RELEASE_1_3] = {DRONE_PROTOCOL_1_3, 6},
};

static void read_labels(const cJSON *labels, struct resources *needs)
{
    const cJSON *label;
    size_t used = 0;
    cJSON_ArrayForEach(label, labels) {
        if (cJSON_IsString(label) && used < sizeof needs->labels)
            used += (size_t)snprintf(needs->labels + used, sizeof needs->labels - used, "%s%s",
                                     used ? "," : "", label->valuestring);
    }
}

void policy_read(const struct fsm_task *task, struct policy *policy)
{
    cJSON *json = hive_json_parse_object(task->spec.data, task->spec.size, NULL);
    bool is_container = strcmp(task->kind, "container") == 0;
    enum release release = fields_release(json);
    struct exec_spec spec;
    fields_read(json, &spec, NULL);
    policy->needs = (struct resources){
        .exec = json && !is_container,
        .container = is_container,
        .cpus_milli = spec.cpus_milli,
        .memory_mb = spec.memory_mb,
        .binpack = spec.placement == EXEC_BINPACK,
        .protocol = releases[release].protocol,
        .data = spec.has_data,
    };
    read_labels(spec.labels, &policy->needs);
    /* Other programs may hold a fixed port or their files. */
    bool can_run_twice = cJSON_GetArraySize(spec.ports) && !cJSON_GetArraySize(spec.mounts);
    policy->is_start_first =
        !spec.has_data && spec.order != EXEC_STOP_FIRST && (can_run_twice || spec.order == EXEC_START_FIRST);
    policy->lost_after_ms = spec.lost_after_ms;
    policy->grace_ms = spec.grace_ms;
    policy->format = releases[release].format;
    cJSON_Delete(json);
}
