/* Offers keys, tasks, drones and members of the running cluster to a shell's completion. */
#include <ctype.h>

#include "cli/cli.h"
#include "hive/cluster_file.h"

#define OFFER_TIMEOUT_MS 500 /* short, because a person waits for the completion */
#define UNFINISHED       "/tasks?unfinished=1&limit=1000"

/* Returns true if the object has a non-null field `name`, whose value is `text` unless `text` is NULL. */
static bool has_field(const cJSON *object, const char *name, const char *text)
{
    const cJSON *field = cJSON_GetObjectItemCaseSensitive(object, name);
    return field && !cJSON_IsNull(field) &&
           (!text || (cJSON_IsString(field) && strcmp(field->valuestring, text) == 0));
}

/* Returns true if the text is safe to offer as a completion. Keys and names come from others, and bash
 * inserts an offer without quotes: with "$(…)" in it, the next Enter would run a command. A leading '-' would
 * make an option, and the completion scripts interpret a leading ':'. Most letters of other languages are
 * allowed, but no control characters (which begin with 0xc2). */
static bool is_plain_word(const char *text)
{
    const char *at = text;
    for (unsigned char byte; (byte = (unsigned char)*at); at++)
        if (byte < 0x80 ? !isalnum(byte) && !strchr("._-/:@%+,=", byte) : byte == 0xc2)
            return false;
    return *text && *text != '-' && *text != ':';
}

bool cli_offer(const char *kind, const char *prefix)
{
    static const struct {
        const char *kind, *path, *array, *fields[3];
        /* Offers only entries with this field, and with this text in it unless that is NULL. */
        const char *needed, *text;
    } lists[] = {
        {.kind = "key", .path = "/kv?values=0&limit=1000", .array = "entries", .fields = {"key"}},
        {.kind = "task", .path = "/tasks?limit=1000", .array = "tasks", .fields = {"id", "name", "label"}},
        {.kind = "unfinished", .path = UNFINISHED, .array = "tasks", .fields = {"id", "name", "label"}},
        {.kind = "service",
         .path = UNFINISHED,
         .array = "tasks",
         .fields = {"id", "name", "label"},
         .needed = "replicas"},
        {.kind = "held",
         .path = UNFINISHED,
         .array = "tasks",
         .fields = {"id"},
         .needed = "state",
         .text = "held"},
        {.kind = "drone", .path = "/drones?limit=1000", .array = "drones", .fields = {"name", "address"}},
        {.kind = "member", .path = "/members", .array = "members", .fields = {"address"}},
        {.kind = "lease", .path = "/leases?limit=1000", .array = "leases", .fields = {"lease"}}};
    size_t i = 0, count = sizeof lists / sizeof *lists;
    while (i < count && strcmp(lists[i].kind, kind) != 0)
        i++;
    if (i == count)
        return hive_cluster_file_offer(kind, prefix);
    struct cli cli = {.timeout_ms = OFFER_TIMEOUT_MS};
    enum hive_exit exit_status;
    cJSON *json = hive_target_find(NULL, NULL, &cli.target, NULL)
                      ? NULL
                      : cli_get_json(&cli, lists[i].path, &exit_status);
    const cJSON *members = cJSON_GetObjectItemCaseSensitive(json, "configuration"), *entry,
                *entries = cJSON_GetObjectItemCaseSensitive(members ? members : json, lists[i].array);
    cJSON_ArrayForEach(entry, entries) {
        for (int j = 0; j < 3 && lists[i].fields[j]; j++) {
            if (lists[i].needed && !has_field(entry, lists[i].needed, lists[i].text))
                break;
            const cJSON *field = cJSON_GetObjectItemCaseSensitive(entry, lists[i].fields[j]);
            const char *text = cJSON_IsString(field) ? field->valuestring : "";
            if (cJSON_IsNumber(field))
                printf("%s%.0f\t\n", prefix, field->valuedouble);
            else if (is_plain_word(text) && !cJSON_HasObjectItem(entry, "key_encoding"))
                printf("%s%s\t\n", prefix, text);
        }
    }
    cJSON_Delete(json);
    cli_end(&cli);
    return true;
}
