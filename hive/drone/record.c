/* The file is a JSON object with the members of struct drone_record. */
#include "drone/record.h"

#include "client/address_list.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "security/authority.h"

static const struct hive_json_field text_fields[] = {
    {"name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_record, name), .is_required = true},
    {"address", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_record, address), .is_required = true},
    {"cluster", HIVE_JSON_TEXT, HIVE_JSON_AT(struct drone_record, cluster)},
    {0},
};

static cJSON *read_file(const char *directory)
{
    char *text, *path = hive_format("%s/" DRONE_RECORD_FILE, directory);
    cJSON *json = identity_load(path, &text, NULL) ? NULL : hive_json_parse_object(text, strlen(text), NULL);
    free(text);
    free(path);
    return json;
}

void drone_record_load(const char *directory, const struct hive_strings *given, struct drone_record *record)
{
    *record = (struct drone_record){0};
    cJSON *json = directory ? read_file(directory) : NULL;
    if (json && !hive_json_read(json, text_fields, record, NULL) && hive_is_name(record->name)) {
        address_list_read(json, "members", &record->members);
        address_list_read(json, "given", &record->given);
    } else {
        *record = (struct drone_record){0};
    }
    cJSON_Delete(json);
    if (!address_list_common(given, &record->members) && !address_list_common(given, &record->given)) {
        hive_strings_finish(&record->members);
        record->cluster[0] = '\0';
    }
    hive_strings_finish(&record->given);
    address_list_merge(&record->given, given);
}

int drone_record_save(const char *directory, const struct drone_record *record, struct hive_error *error)
{
    struct hive_buffer json = {0};
    char *path = hive_format("%s/" DRONE_RECORD_FILE, directory);
    hive_buffer_append_text(&json, "{");
    hive_json_append_fields(&json, text_fields, NULL, record);
    address_list_append_json(&json, "members", &record->members);
    address_list_append_json(&json, "given", &record->given);
    hive_buffer_append_text(&json, "}\n");
    int result = identity_save(path, json.data, error);
    hive_buffer_finish(&json);
    free(path);
    return result;
}

void drone_record_list_queens(const struct drone_record *record, struct hive_strings *queens)
{
    address_list_merge(queens, &record->members);
    address_list_merge(queens, &record->given);
}

void drone_record_finish(struct drone_record *record)
{
    hive_strings_finish(&record->members);
    hive_strings_finish(&record->given);
}
