/* The faults become a part of the member's health, so they are shown and recorded like those that a queen
 * reports. */
#include "source/relayed_links.h"

#include "hive/file.h"
#include "hive/json.h"

#define FAULT(member) HIVE_JSON_AT(struct hive_fault, member)

static const struct hive_json_field rule_fields[] = {
    {"to", HIVE_JSON_TEXT, FAULT(to), .is_required = true}, {"cut", HIVE_JSON_FLAG, FAULT(cut)},
    {"delay_ms", HIVE_JSON_NUMBER, FAULT(delay_ms)},        {"jitter_ms", HIVE_JSON_NUMBER, FAULT(jitter_ms)},
    {"loss_percent", HIVE_JSON_REAL, FAULT(loss_percent)},  {0},
};

static const struct hive_json_field member_fields[] = {
    {"rules", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct hive_health, faults, fault_count),
     .fields = rule_fields},
    {0},
};

void relayed_links_add(const char *path, const char *name, struct hive_health *health)
{
    struct hive_buffer text = {0};
    if (!hive_file_read(path, HIVE_HEALTH_BYTES, &text, NULL) && text.size) {
        cJSON *json = hive_json_parse_object(text.data, text.size, NULL);
        const cJSON *member = hive_json_find(json, name);
        health->can_fault = true;
        if (member)
            hive_json_read(member, member_fields, health, NULL);
        cJSON_Delete(json);
    }
    hive_buffer_finish(&text);
}
