/* The same values must always give the same JSON, also in later releases: any difference is an update. */
#include "cli/tasks/draft.h"

#include <errno.h>
#include <inttypes.h>

#include "base/json.h"
#include "base/parse.h"
#include "base/task_files.h"
#include "cli/cli.h"
#include "description/exec_spec.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "relay/relay.h"

#define REMEMBERED_WARNINGS 256

#define DIGITS          "0123456789"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS
#define REFUSE(...)     hive_error_set(error, -EINVAL, __VA_ARGS__)

static bool is(const struct field *field, const char *name)
{
    return strcmp(field->name, name) == 0;
}

static cJSON *parent_of(const struct draft *draft, const struct field *field)
{
    return field->traits & FIELD_OF_REQUEST ? draft->request : draft->program;
}

static int put(cJSON *object, const char *name, cJSON *value)
{
    cJSON_DeleteItemFromObjectCaseSensitive(object, name);
    cJSON_AddItemToObject(object, name, value);
    return 0;
}

static cJSON *items_of(const struct draft *draft, const char *name, cJSON *(*create)(void))
{
    if (!hive_json_has(draft->program, name))
        put(draft->program, name, create());
    return cJSON_GetObjectItemCaseSensitive(draft->program, name);
}

void draft_init(struct draft *draft, bool is_container, const cJSON *program, const char *directory)
{
    *draft = (struct draft){.request = cJSON_CreateObject(),
                            .program = program ? cJSON_Duplicate(program, true) : cJSON_CreateObject(),
                            .references = cJSON_CreateObject(),
                            .directory = directory};
    cJSON_AddItemToObject(draft->request, is_container ? "container" : "exec", draft->program);
    draft->env = items_of(draft, "env", cJSON_CreateObject);
}

void draft_clear(struct draft *draft, const struct field *field)
{
    cJSON_DeleteItemFromObjectCaseSensitive(parent_of(draft, field), field->name);
    if (field->type == FIELD_FILES)
        cJSON_DeleteItemFromObjectCaseSensitive(draft->program, "project");
    draft->env = items_of(draft, "env", cJSON_CreateObject);
}

static const char *name_of(const struct field *field, const cJSON *item)
{
    if (field->type == FIELD_FILES)
        return hive_task_file_path(item);
    return field->type == FIELD_MAP ? item->string : item->valuestring;
}

bool draft_clear_item(struct draft *draft, const struct field *field, const char *name)
{
    cJSON *item, *items = cJSON_GetObjectItemCaseSensitive(draft->program, field->name);
    cJSON_ArrayForEach(item, items) {
        if (strcmp(name_of(field, item), name) != 0)
            continue;
        cJSON_Delete(cJSON_DetachItemViaPointer(items, item));
        if (!items->child)
            draft_clear(draft, field);
        return true;
    }
    return false;
}

void draft_copy_field(const cJSON *from, cJSON *to, const char *name)
{
    cJSON_DeleteItemFromObjectCaseSensitive(to, name);
    if (hive_json_has(from, name))
        cJSON_AddItemToObject(to, name, cJSON_Duplicate(hive_json_find(from, name), true));
}

/* ---- fields with items ---- */

static int add_to_set(struct draft *draft, const struct field *field, const char *word)
{
    draft_clear_item(draft, field, word);
    cJSON *list = items_of(draft, field->name, cJSON_CreateArray), *sorted = cJSON_CreateArray();
    while (list->child && strcmp(list->child->valuestring, word) < 0)
        cJSON_AddItemToArray(sorted, cJSON_DetachItemFromArray(list, 0));
    cJSON_AddItemToArray(sorted, cJSON_CreateString(word));
    while (list->child)
        cJSON_AddItemToArray(sorted, cJSON_DetachItemFromArray(list, 0));
    return put(draft->program, field->name, sorted);
}

static int add_port(struct draft *draft, const char *name, struct hive_error *error)
{
    if (!name[strspn(name, DIGITS)] || name[strspn(name, NAME_CHARACTERS)])
        return REFUSE("takes a name, such as 'http': the drone chooses the number, and passes it in "
                      "$PORT_http. For a fixed one, write --publish http=8000, or 'publish: {http: 8000}'");
    return add_to_set(draft, field_find("ports"), name);
}

void draft_add_used_ports(struct draft *draft, const char *text, bool may_add)
{
    for (const char *at = text; (at = strstr(at, "$PORT_")); at++) {
        char *variable = hive_memdup(at + 1, strspn(at + 1, NAME_CHARACTERS));
        const char *name = variable + strlen("PORT_");
        bool is_new = *name && !hive_json_has(draft->env, variable) &&
                      !json_list_has(hive_json_find(draft->program, "ports"), name);
        if (is_new && may_add)
            add_to_set(draft, field_find("ports"), name);
        else if (is_new)
            cli_notice("warning: $%s in a variable stays as it is, since the program has no such port: "
                       "to get one, add '%s' to 'ports', or use --port",
                       variable, name);
        free(variable);
    }
}

int draft_set_item(struct draft *draft, const struct field *field, const char *name, const char *text,
                   struct hive_error *error)
{
    cJSON *map = items_of(draft, field->name, cJSON_CreateObject);
    char listen[HIVE_ADDRESS_BYTES];
    if (!is(field, "publish")) {
        cJSON_DeleteItemFromObjectCaseSensitive(draft->references, name);
        return put(map, name, cJSON_CreateString(text));
    }
    if (relay_parse_listen(text, listen))
        return REFUSE("must have PORT or IP:PORT for '%.40s', such as 8000 or 0.0.0.0:8000", name);
    if (hive_json_has(map, name))
        return REFUSE("cannot have a name twice");
    cJSON_AddStringToObject(map, name, text);
    return add_port(draft, name, error);
}

static int add_assignment(struct draft *draft, const struct field *field, const char *text,
                          struct hive_error *error)
{
    size_t bytes = strcspn(text, "=");
    char listen[HIVE_ADDRESS_BYTES];
    if (is(field, "publish") && (!bytes || !text[bytes] || relay_parse_listen(text + bytes + 1, listen)))
        return REFUSE("must be NAME=PORT or NAME=IP:PORT, such as http=8000 for a program that listens on "
                      "$PORT_http");
    if (!bytes || !text[bytes])
        return REFUSE("must be %s", field->argument);
    char *name = hive_memdup(text, bytes);
    int result = draft_set_item(draft, field, name, text + bytes + 1, error);
    free(name);
    return result;
}

/* Prints a warning unless it was printed before. The services of an application often share an env file. */
static void warn(const char *message)
{
    static struct hive_strings printed;
    for (size_t i = 0; i < printed.count; i++)
        if (strcmp(printed.items[i], message) == 0)
            return;
    if (printed.count < REMEMBERED_WARNINGS)
        hive_strings_append(&printed, message, strlen(message));
    cli_notice("warning: %s", message);
}

static int add_env_file(struct draft *draft, const char *name, struct hive_error *error)
{
    bool is_relative = draft->directory && *name != '/';
    char *path = is_relative ? hive_format("%s/%s", draft->directory, name) : hive_strdup(name);
    int result =
        env_file_read(&(struct env_file){path, draft->expansion, draft->env, warn, draft->references}, error);
    for (const cJSON *read = draft->references->child; read; read = read->next)
        if (*env_file_ports(draft->references, read)
                 .plain) /* an earlier version of the file may have had quotes */
            draft_clear_item(draft, field_find("env_without_ports"), read->string);
    free(path);
    return result;
}

/* ---- single values ---- */

static int set_flag(struct draft *draft, const struct field *field, const char *text,
                    struct hive_error *error)
{
    bool is_set;
    if (hive_parse_bool(text, &is_set))
        return REFUSE("must be true or false");
    if (is(field, "env_file_expand")) {
        draft->expansion = is_set ? ENV_EXPANDED : ENV_LITERAL;
        return 0;
    }
    draft_clear(draft, field);
    return is_set ? put(parent_of(draft, field), field->name, cJSON_CreateTrue()) : 0;
}

/* Sets a field of text or choices, and refuses an empty text. An unknown choice is stored as it is, since the
 * check of the whole program reports it with the valid choices. */
static int set_text(struct draft *draft, const struct field *field, const char *text,
                    struct hive_error *error)
{
    int choice = field->choices ? hive_parse_choice(text, field->choices) : -1;
    if (!*text)
        return REFUSE("is empty, perhaps a variable that is not set");
    return put(parent_of(draft, field), field->name,
               cJSON_CreateString(choice < 0 ? text : field->choices[choice]));
}

static int set_number(struct draft *draft, const struct field *field, const char *text,
                      struct hive_error *error)
{
    double number, unit_ms = 1000;
    int64_t whole;
    if (field->type == FIELD_TIME) {
        if (hive_parse_time(text, &unit_ms, &number))
            return REFUSE("must be a time, such as 30s or 1m30s");
        number /= 1000;
    } else if (field->type == FIELD_CPUS) {
        if (hive_parse_cpus(text, &number) || number * 1000 > (double)field->max)
            return REFUSE("must be a number, such as 2, 0.5 or 500m");
    } else if (field->type == FIELD_MEGABYTES) {
        if (hive_parse_size(text, HIVE_MEGABYTE, &whole))
            return REFUSE("must be a size of at least 1M, such as 512M or 2G");
        number = (double)whole;
    } else {
        if (hive_parse_int(text, field->min, field->max, &whole))
            return REFUSE("must be a number from %" PRId64 " to %" PRId64, field->min, field->max);
        number = (double)whole;
    }
    return put(parent_of(draft, field), field->name, cJSON_CreateNumber(number));
}

int draft_set(struct draft *draft, const struct field *field, const char *text, struct hive_error *error)
{
    int64_t port;
    if (is(field, "env_file"))
        return add_env_file(draft, text, error);
    if (field->type != FIELD_FILES && !hive_is_utf8(text, strlen(text)))
        return REFUSE("must be UTF-8");
    switch (field->type) {
    case FIELD_FLAG:
        return set_flag(draft, field, text, error);
    case FIELD_TEXT:
    case FIELD_CHOICE:
        return set_text(draft, field, text, error);
    case FIELD_COUNT:
    case FIELD_MEGABYTES:
    case FIELD_TIME:
    case FIELD_CPUS:
        return set_number(draft, field, text, error);
    case FIELD_PORT:
        if (hive_parse_int(text, 0, INT64_MAX, &port))
            return set_text(draft, field, text, error);
        return set_number(draft, field, text, error);
    case FIELD_LIST:
        cJSON_AddItemToArray(items_of(draft, field->name, cJSON_CreateArray), cJSON_CreateString(text));
        return 0;
    case FIELD_SET:
        return is(field, "ports") ? add_port(draft, text, error) : add_to_set(draft, field, text);
    case FIELD_MAP:
        return add_assignment(draft, field, text, error);
    case FIELD_FILES:
        break;
    }
    abort();
}
