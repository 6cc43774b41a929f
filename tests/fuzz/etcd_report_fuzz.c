/* Fuzzes the translation of etcd's answers. The input has them as "status", "raft" and "members". */
#include "reports/health.h"
#include "systems/etcd/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cJSON *json = hive_json_parse_object((const char *)data, size, NULL);
    if (!json)
        return 0;
    struct etcd_endpoint endpoint = {.address = "member:2379",
                                     .id = 1,
                                     .status = cJSON_GetObjectItem(json, "status"),
                                     .raft = cJSON_GetObjectItem(json, "raft"),
                                     .members = cJSON_GetObjectItem(json, "members")};
    struct etcd_state state = {.endpoints = &endpoint};
    struct health_report report = {0};
    char *text = etcd_report(&(struct hive_session){.state = &state}, &endpoint);
    if (health_report_parse(text, strlen(text), &report, NULL) == 0)
        hive_health_finish(&report.health);
    free(text);
    cJSON_Delete(json);
    return 0;
}
