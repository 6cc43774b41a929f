/* The lists have a few queens, so searches are linear. */
#include "client/address_list.h"

#include <errno.h>

#include "base/parse.h"
#include "hive/address.h"
#include "hive/memory.h"

static bool has(const struct hive_strings *list, const char *address)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i], address) == 0)
            return true;
    return false;
}

void address_list_add(struct hive_strings *list, const char *address)
{
    struct hive_address parsed;
    if (!has(list, address) && hive_address_parse(address, &parsed, NULL) == 0)
        hive_strings_append(list, address, strlen(address));
}

void address_list_merge(struct hive_strings *list, const struct hive_strings *more)
{
    for (size_t i = 0; i < more->count; i++)
        address_list_add(list, more->items[i]);
}

size_t address_list_common(const struct hive_strings *a, const struct hive_strings *b)
{
    size_t count = 0;
    for (size_t i = 0; i < a->count; i++)
        count += has(b, a->items[i]);
    return count;
}

void address_list_read(const cJSON *object, const char *name, struct hive_strings *list)
{
    const cJSON *item, *array = cJSON_GetObjectItemCaseSensitive(object, name);
    cJSON_ArrayForEach(item, array) {
        if (cJSON_IsString(item))
            address_list_add(list, item->valuestring);
    }
}

void address_list_append_json(struct hive_buffer *json, const char *name, const struct hive_strings *list)
{
    hive_buffer_format(json, ",\"%s\":[", name);
    for (size_t i = 0; i < list->count; i++) {
        if (i > 0)
            hive_buffer_append_text(json, ",");
        hive_json_append_string(json, list->items[i], strlen(list->items[i]));
    }
    hive_buffer_append_text(json, "]");
}

void address_list_extend_target(const struct hive_strings *list, struct hive_target *target)
{
    for (size_t i = 0; i < list->count; i++) {
        size_t place = 0;
        while (place < target->count && strcmp(target->addresses[place], list->items[i]) != 0)
            place++;
        if (place < target->count)
            continue;
        target->addresses = hive_realloc(target->addresses, ++target->count, sizeof *target->addresses);
        snprintf(target->addresses[place], sizeof *target->addresses, "%s", list->items[i]);
    }
}

int address_list_parse_one(struct hive_target *target, const char *source, const char *text,
                           struct hive_error *error)
{
    struct hive_address address;
    int result = hive_parse_address(text, &address, error);
    if (!result && !address.port)
        result = hive_error_set(error, -EINVAL, "'%.200s' has no port to connect to", text);
    if (result)
        return hive_error_prefix(error, result, "%s", source);
    target->addresses = hive_realloc(target->addresses, target->count + 1, sizeof *target->addresses);
    hive_address_format(&address, target->addresses[target->count++]);
    return 0;
}

int address_list_parse(struct hive_target *target, const char *source, const char *list,
                       struct hive_error *error)
{
    int result = 0;
    for (char *text; !result && (text = hive_parse_item(&list)); free(text))
        result = address_list_parse_one(target, source, text, error);
    if (!result && !target->count)
        result =
            hive_error_set(error, -EINVAL, "%s contains no address: write HOST:PORT, or unset it", source);
    return result;
}
