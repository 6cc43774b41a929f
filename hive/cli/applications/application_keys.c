/* Translates the keys of a service or job into a request. The program is checked as a queen would check it,
 * after each key, so that an error gets the line of the key that has caused it. */
#include <errno.h>

#include "base/cron.h"
#include "base/nearest.h"
#include "base/parse.h"
#include "cli/applications/application.h"
#include "cli/tasks/copies.h"
#include "cli/tasks/first_lines.h"
#include "cli/tasks/port_variables.h"
#include "description/exec_spec.h"
#include "drone/drivers.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "options/words.h"

#define REFUSE(...) hive_error_set(reader->error, -EINVAL, __VA_ARGS__)
#define CHECK       "check." /* the prefix of the only key that has others below it */

struct reader {
    const struct application *application;
    struct application_entry *entry;
    struct draft draft;
    const cJSON *at; /* the node that an error is about */
    struct hive_error *error;
};

static int need_scalar(struct reader *reader, const cJSON *node)
{
    reader->at = node;
    return cJSON_IsString(node) ? 0
                                : REFUSE("must be a single value: quote a text that YAML reads differently");
}

static int refuse_substitution(struct reader *reader, const char *text)
{
    if (!strstr(text, "${"))
        return 0;
    return REFUSE("Hive does not substitute ${...}: write the value itself, or for a variable, use "
                  "'env_file' with 'env_file_expand'. $PORT_NAME and $HIVE_DATA have no braces");
}

/* ---- keys by their type ---- */

static int read_scalar(struct reader *reader, const struct field *field, const cJSON *node)
{
    int64_t number;
    bool is_literal = field->traits & (FIELD_FOR_SHELL | FIELD_OF_CLIENT);
    if (need_scalar(reader, node) || (!is_literal && refuse_substitution(reader, node->valuestring)))
        return -EINVAL;
    /* A bare number is bytes for Compose, but megabytes for 'hive run'. */
    if (field->type == FIELD_MEGABYTES && !hive_parse_int(node->valuestring, 0, INT64_MAX, &number))
        return REFUSE("must be a size with its unit, such as 512M or 2G");
    return draft_set(&reader->draft, field, node->valuestring, reader->error);
}

static int read_list(struct reader *reader, const struct field *field, const cJSON *node)
{
    if (cJSON_IsObject(node))
        return REFUSE("must be a list");
    if (!cJSON_IsArray(node))
        return read_scalar(reader, field, node);
    for (const cJSON *item = node->child; item; item = item->next)
        if (read_scalar(reader, field, item))
            return -EINVAL;
    return 0;
}

/* ---- keys with forms of their own ---- */

static int split_command(struct reader *reader, const char *text, cJSON *argv)
{
    struct hive_strings words = {0};
    int result = words_split(text, &words, reader->error);
    for (size_t i = 0; i < words.count; i++) {
        const char *word = words.items[i];
        if (strpbrk(word, "|&;<>") && !word[strspn(word, "|&;<>12")])
            result = REFUSE("'%.9s' needs a shell: write [sh, -c, \"...\"]", word);
        cJSON_AddItemToArray(argv, cJSON_CreateString(word));
    }
    hive_strings_finish(&words);
    return result;
}

static int read_command(struct reader *reader, const struct field *field, const cJSON *node)
{
    cJSON *argv = cJSON_AddArrayToObject(reader->draft.program, field->name);
    if (cJSON_IsString(node))
        return split_command(reader, node->valuestring, argv);
    if (!cJSON_IsArray(node))
        return REFUSE("must be a list, such as [python3, web.py], or a text");
    return read_list(reader, field, node);
}

/* Sets a variable of the program to `written`. If that is NULL, the variable gets the value that it has in
 * this process, as in Compose. */
static int set_variable(struct reader *reader, const char *name, const char *written)
{
    const char *value = written ? written : getenv(name);
    if (!value)
        return REFUSE("the variable has no value, and is not set for this command; \"\" is an empty value");
    if (written && refuse_substitution(reader, written))
        return -EINVAL;
    int result = draft_set_item(&reader->draft, field_find("env"), name, value, reader->error);
    if (!written) /* a value from the environment may be a password */
        env_file_set_ports(reader->draft.references, name, env_file_ports_in_quotes(value));
    return result;
}

static int read_variable(struct reader *reader, const cJSON *item, bool has_key)
{
    reader->at = item;
    if (!(has_key && cJSON_IsNull(item)) && need_scalar(reader, item))
        return -EINVAL;
    const char *text = item->valuestring;
    if (has_key)
        return set_variable(reader, item->string, text);
    size_t bytes = strcspn(text, "=");
    char *name = hive_memdup(text, bytes);
    int result = set_variable(reader, name, text[bytes] ? text + bytes + 1 : NULL);
    free(name);
    return result;
}

static int read_environment(struct reader *reader, const struct field *field, const cJSON *node)
{
    (void)field;
    if (cJSON_IsString(node))
        return REFUSE("must have the form {NAME: VALUE} or [NAME=VALUE]");
    for (const cJSON *item = node->child; item; item = item->next)
        if (read_variable(reader, item, cJSON_IsObject(node)))
            return -EINVAL;
    return 0;
}

static int read_publish(struct reader *reader, const struct field *field, const cJSON *node)
{
    if (!cJSON_IsObject(node))
        return REFUSE("must have the form {http: 8000}");
    for (const cJSON *port = node->child; port; port = port->next)
        if (need_scalar(reader, port) ||
            draft_set_item(&reader->draft, field, port->string, port->valuestring, reader->error))
            return -EINVAL;
    reader->at = node;
    for (const struct application_entry *other = reader->application->entries; other < reader->entry; other++)
        if (application_share_port(reader->draft.request, other->request))
            return REFUSE("'%s' publishes the same port", other->name);
    return 0;
}

static int read_files(struct reader *reader, const struct field *field, const cJSON *node)
{
    struct hive_strings entries = {0};
    size_t culprit;
    (void)field;
    if (cJSON_IsObject(node))
        return REFUSE("must be a list");
    for (const cJSON *item = node->child; item; item = item->next)
        if (need_scalar(reader, item))
            return -EINVAL;
    for (const cJSON *item = node->child; item; item = item->next)
        hive_strings_append(&entries, item->valuestring, strlen(item->valuestring));
    if (cJSON_IsString(node))
        hive_strings_append(&entries, node->valuestring, strlen(node->valuestring));
    int result = cli_copies_add(NULL, reader->draft.program, reader->draft.directory, &entries, &culprit,
                                reader->error);
    const cJSON *item = cJSON_GetArrayItem(node, (int)culprit);
    reader->at = item ? item : node;
    hive_strings_finish(&entries);
    return result;
}

static int read_restart(struct reader *reader, const struct field *field, const cJSON *node)
{
    static const char *const of_services[] = {"always", "unless-stopped", NULL};
    static const char *const of_jobs[] = {"on-failure", "never", "no", NULL};
    bool is_service = reader->entry->is_service;
    if (need_scalar(reader, node))
        return -EINVAL;
    int choice = hive_parse_choice(node->valuestring, is_service ? of_services : of_jobs);
    if (choice < 0)
        return REFUSE("must be 'always' for a service, and 'no' or 'on-failure' for a job");
    return is_service || choice ? 0 : read_scalar(reader, field, node);
}

static int read_schedule(struct reader *reader, const struct field *field, const cJSON *node)
{
    const cJSON *request = reader->draft.request;
    if (draft_set(&reader->draft, field_find("timezone"), "UTC", reader->error) ||
        read_scalar(reader, field, node))
        return -EINVAL;
    const char *schedule = cJSON_GetStringValue(hive_json_find(request, "schedule"));
    if (!schedule)
        return REFUSE("needs a 'schedule'");
    return hive_cron_check(schedule, hive_json_find(request, "timezone")->valuestring, reader->error);
}

static const struct {
    const char *key;
    int (*read)(struct reader *reader, const struct field *field, const cJSON *node);
} own_forms[] = {
    {"command", read_command}, {"environment", read_environment}, {"publish", read_publish},
    {"restart", read_restart}, {"schedule", read_schedule},       {"timezone", read_schedule},
    {"files", read_files},
};

/* ---- an entry ---- */

static bool is_of_check(const struct field *field)
{
    return field->key && strncmp(field->key, CHECK, strlen(CHECK)) == 0;
}

/* Returns the key under which the field is written in an entry or, with `is_in_check`, in the entry's
 * "check". Returns NULL if the field has no key there. */
static const char *key_of(const struct field *field, bool is_in_check)
{
    if (is_in_check)
        return is_of_check(field) ? field->key + strlen(CHECK) : NULL;
    return is_of_check(field) ? "check" : field->key;
}

static bool matches(struct hive_nearest *nearest, const char *key)
{
    if (key)
        hive_nearest_consider(nearest, key);
    return key && strcmp(key, nearest->typed) == 0;
}

static int check_names(struct reader *reader, const cJSON *mapping, bool is_check)
{
    for (const cJSON *node = mapping->child; node; node = node->next) {
        struct hive_nearest nearest = {.typed = node->string};
        bool is_known = !is_check && matches(&nearest, "depends_on");
        for (const struct field *field = field_table; field->name && !is_known; field++)
            is_known = matches(&nearest, key_of(field, is_check));
        reader->at = node;
        if (!is_known && strncmp(node->string, "x-", 2) != 0)
            return application_refuse_key(node->string, nearest.name, reader->error);
        if (is_known && cJSON_IsNull(node))
            return REFUSE("has no value");
    }
    return 0;
}

static int check_outline(struct reader *reader)
{
    const cJSON *mapping = reader->entry->node, *check = hive_json_find(mapping, "check");
    if (check_names(reader, mapping, false))
        return -EINVAL;
    reader->at = mapping;
    if (!hive_json_has(mapping, "command") && !hive_json_has(mapping, "image"))
        return REFUSE("needs a 'command' or an 'image'");
    if (!check)
        return 0;
    reader->at = check;
    if (!cJSON_IsObject(check))
        return REFUSE("must have the form {http: /health}, {tcp: true} or {command: ...}");
    return check_names(reader, check, true);
}

static int read_key(struct reader *reader, const struct field *field, const cJSON *node)
{
    bool is_service = reader->entry->is_service;
    reader->at = node;
    if (field->traits & (is_service ? FIELD_OF_JOBS : FIELD_OF_SERVICES))
        return REFUSE("is only for %s", is_service ? "jobs" : "services");
    if ((field->traits & FIELD_OF_CONTAINERS) && !hive_json_has(reader->draft.request, "container"))
        return REFUSE("is only for containers: add 'image'");
    for (size_t i = 0; i < sizeof own_forms / sizeof *own_forms; i++)
        if (strcmp(own_forms[i].key, field->key) == 0)
            return own_forms[i].read(reader, field, node);
    bool is_list = field->type == FIELD_LIST || field->type == FIELD_SET;
    return is_list ? read_list(reader, field, node) : read_scalar(reader, field, node);
}

static int check_program(struct reader *reader, const cJSON *node)
{
    char *text = cJSON_PrintUnformatted(reader->draft.program);
    size_t bytes = strlen(text);
    bool is_utf8 = hive_is_utf8(text, bytes);
    cJSON_free(text);
    reader->at = node;
    if (!is_utf8)
        return REFUSE("has a text that is not UTF-8");
    if (strcmp(hive_json_find(reader->draft.env, APPLICATION_VARIABLE)->valuestring,
               reader->application->name) != 0)
        return REFUSE(APPLICATION_VARIABLE " is the name of the application, and cannot be set");
    if (bytes > HIVE_TASK_TEXT_BYTES)
        return REFUSE("with this, '%s' has %zu bytes as JSON; the limit is %d", reader->entry->name, bytes,
                      HIVE_TASK_TEXT_BYTES);
    return driver_find_program(reader->draft.request)->check(reader->draft.program, reader->error);
}

static void add_used_ports(struct draft *draft, const cJSON *texts)
{
    const cJSON *text;
    cJSON_ArrayForEach(text, texts) {
        if (cJSON_IsString(text))
            draft_add_used_ports(draft, text->valuestring, true);
    }
}

static int read_keys(struct reader *reader)
{
    const cJSON *mapping = reader->entry->node, *program = reader->draft.program;
    for (const struct field *field = field_table; field->name; field++) {
        if (strcmp(field->name, "ports") == 0) /* the variables are known by now */
            add_used_ports(&reader->draft, hive_json_find(program, "argv"));
        if (strcmp(field->name, "check") == 0) { /* and so are the ports */
            reader->entry->port_origins.has_other_ports = hive_json_has(program, "ports");
            port_variables_settle(&reader->draft, NULL);
        }
        const cJSON *outer = field->key ? hive_json_find(mapping, key_of(field, false)) : NULL;
        const cJSON *node = is_of_check(field) ? hive_json_find(outer, key_of(field, true)) : outer;
        if (node && read_key(reader, field, node))
            return -EINVAL;
        bool is_runnable = hive_json_has(program, "argv") || hive_json_has(program, "image");
        bool is_whole = !is_of_check(field) || !is_of_check(field + 1);
        if (outer && is_runnable && is_whole && check_program(reader, outer))
            return -EINVAL;
    }
    return check_program(reader, mapping);
}

/* Adds the number of ports that the entry publishes to `*total`, and fails if that exceeds the limit. A
 * service without instances is not created, so its ports do not count. */
static int count_ports(struct reader *reader, int *total)
{
    const cJSON *request = reader->entry->request;
    if (cJSON_GetNumberValue(hive_json_find(request, "replicas")) > 0)
        *total += application_count_ports(request);
    if (*total <= PUBLISHED_PORTS)
        return 0;
    reader->at = hive_json_find(reader->entry->node, "publish");
    return REFUSE("publish: with this, %d ports are published, and the limit is %d", *total, PUBLISHED_PORTS);
}

int application_translate(struct application *application, struct hive_error *error)
{
    int ports = 0;
    for (size_t i = 0; i < application->count; i++) {
        struct application_entry *entry = &application->entries[i];
        bool is_container = hive_json_has(entry->node, "image") || hive_json_has(entry->node, "rootfs");
        struct reader reader = {.application = application, .entry = entry, .error = error};
        draft_init(&reader.draft, is_container, NULL, application->directory);
        entry->request = reader.draft.request;
        cJSON_AddStringToObject(reader.draft.env, APPLICATION_VARIABLE, application->name);
        cJSON_AddStringToObject(entry->request, "name", entry->name);
        if (entry->is_service)
            cJSON_AddNumberToObject(entry->request, "replicas", 1);
        else
            cJSON_AddStringToObject(entry->request, "restart", "never");
        entry->port_origins.has_list = hive_json_has(entry->node, "env_without_ports");
        entry->port_origins.references = reader.draft.references;
        if (check_outline(&reader) || read_keys(&reader) || count_ports(&reader, &ports))
            return application_locate(application, reader.at, error);
        first_lines_warn(reader.draft.program);
    }
    return 0;
}

const char *application_key_of(const char *name)
{
    const struct field *field = field_find(name);
    return field && field->key && !is_of_check(field) ? field->key : name;
}
