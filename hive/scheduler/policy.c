/* Reads the fields of a specification that decide where and in which order programs run. */
#include "scheduler/policy.h"

#include "hive/json.h"

/* Drones without a protocol refuse all others. */
static const char *const first_fields[] = {"argv",  "env",    "cwd",    "user",      "timeout_s", "grace_s",
                                           "ports", "check",  "cpus",   "memory_mb", "labels",    "placement",
                                           "image", "rootfs", "mounts", "network",   NULL};

static bool has_text(const cJSON *spec, const char *name, const char *wanted)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(spec, name));
    return text && strcmp(text, wanted) == 0;
}

static int64_t scaled(const cJSON *spec, const char *name, double factor, int64_t otherwise)
{
    const cJSON *number = cJSON_GetObjectItemCaseSensitive(spec, name);
    return number && cJSON_IsNumber(number) ? (int64_t)(number->valuedouble * factor) : otherwise;
}

static bool has_any(const cJSON *spec, const char *name)
{
    return cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(spec, name)) > 0;
}

static void read_labels(const cJSON *spec, struct resources *needs)
{
    const cJSON *label, *labels = cJSON_GetObjectItemCaseSensitive(spec, "labels");
    size_t used = 0;
    cJSON_ArrayForEach(label, labels) {
        if (cJSON_IsString(label) && used < sizeof needs->labels)
            used += (size_t)snprintf(needs->labels + used, sizeof needs->labels - used, "%s%s",
                                     used ? "," : "", label->valuestring);
    }
}

void policy_read(const struct fsm_task *task, struct policy *policy)
{
    cJSON *spec = hive_json_parse_object(task->spec.data, task->spec.size, NULL);
    bool is_container = strcmp(task->kind, "container") == 0;
    policy->needs = (struct resources){
        .exec = spec && !is_container,
        .container = is_container,
        .cpus_milli = scaled(spec, "cpus", 1000, 0),
        .memory_mb = scaled(spec, "memory_mb", 1, 0),
        .binpack = has_text(spec, "placement", "binpack"),
        .protocol = spec && hive_json_check_names(spec, "", first_fields, NULL) ? POLICY_PROTOCOL : 0,
        .data = cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(spec, "data")),
    };
    read_labels(spec, &policy->needs);
    /* Other programs may hold a fixed port or their files. */
    bool can_run_twice = has_any(spec, "ports") && !has_any(spec, "mounts");
    policy->is_start_first = !policy->needs.data && !has_text(spec, "order", "stop-first") &&
                             (can_run_twice || has_text(spec, "order", "start-first"));
    policy->lost_after_ms = scaled(spec, "lost_after_s", 1000, -1);
    cJSON_Delete(spec);
}
