/* Translates the keys of a service or job into a request. The program is checked as a queen would check it,
 * after each key, so that an error gets the line of the key that has caused it. */
#include <errno.h>

#include "base/assignments.h"
#include "base/cron.h"
#include "base/nearest.h"
#include "base/parse.h"
#include "cli/applications/application.h"
#include "cli/tasks/files.h"
#include "drone/drivers.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "options/words.h"

#define DIGITS          "0123456789"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS
#define REFUSE(...)     hive_error_set(draft->error, -EINVAL, __VA_ARGS__)

struct draft {
    const struct application *application;
    const struct application_entry *entry;
    cJSON *request, *program, *env;
    const cJSON *at; /* the node that an error is about */
    struct hive_error *error;
};

struct key {
    const char *name, *field;
    /* Gets the scalar, each scalar of the list, or with ANY, the node as it is. NULL: read elsewhere. */
    int (*read)(struct draft *draft, const char *field, const cJSON *node);
    enum { SCALAR, LIST, ANY } shape;
    enum { ALL, SERVICES, JOBS, CONTAINERS } only;
};

static int set(cJSON *object, const char *field, cJSON *value)
{
    cJSON_DeleteItemFromObjectCaseSensitive(object, field);
    cJSON_AddItemToObject(object, field, value);
    return 0;
}

static cJSON *list_of(const struct draft *draft, const char *field)
{
    cJSON *list = cJSON_GetObjectItemCaseSensitive(draft->program, field);
    return list ? list : cJSON_AddArrayToObject(draft->program, field);
}

/* A set is sorted, so that another order in the file is no update. */
static int add_to_set(const struct draft *draft, const char *field, const char *word)
{
    cJSON *list = list_of(draft, field), *sorted = cJSON_CreateArray();
    while (list->child && strcmp(list->child->valuestring, word) < 0)
        cJSON_AddItemToArray(sorted, cJSON_DetachItemFromArray(list, 0));
    if (!list->child || strcmp(list->child->valuestring, word) != 0)
        cJSON_AddItemToArray(sorted, cJSON_CreateString(word));
    while (list->child)
        cJSON_AddItemToArray(sorted, cJSON_DetachItemFromArray(list, 0));
    return set(draft->program, field, sorted);
}

static int need_scalar(struct draft *draft, const cJSON *node)
{
    draft->at = node;
    return cJSON_IsString(node) ? 0
                                : REFUSE("must be a single value: quote a text that YAML reads differently");
}

static int refuse_substitution(struct draft *draft, const char *text)
{
    if (!strstr(text, "${"))
        return 0;
    return REFUSE(
        "Hive does not substitute ${...}: write the value itself, or for a variable, use 'env_file'");
}

/* ---- plain values ---- */

static int read_script(struct draft *draft, const char *field, const cJSON *node)
{
    return *node->valuestring ? set(draft->program, field, cJSON_CreateString(node->valuestring))
                              : REFUSE("is empty");
}

static int read_text(struct draft *draft, const char *field, const cJSON *node)
{
    return refuse_substitution(draft, node->valuestring) ? -EINVAL : read_script(draft, field, node);
}

static int read_flag(struct draft *draft, const char *field, const cJSON *node)
{
    bool is_set;
    if (hive_parse_bool(node->valuestring, &is_set))
        return REFUSE("must be true or false");
    return is_set ? set(draft->program, field, cJSON_CreateTrue()) : 0;
}

static int read_time(struct draft *draft, const char *field, const cJSON *node)
{
    double unit_ms = 1000, ms;
    if (hive_parse_time(node->valuestring, &unit_ms, &ms))
        return REFUSE("must be a time, such as 30s or 1m30s");
    return set(draft->program, field, cJSON_CreateNumber(ms / 1000));
}

static int read_cpus(struct draft *draft, const char *field, const cJSON *node)
{
    double cpus;
    if (hive_parse_cpus(node->valuestring, &cpus))
        return REFUSE("must be a number, such as 2, 0.5 or 500m");
    return set(draft->program, field, cJSON_CreateNumber(cpus));
}

/* A bare number is bytes for Compose, but megabytes for 'hive run'. */
static int read_memory(struct draft *draft, const char *field, const cJSON *node)
{
    int64_t count;
    if (!hive_parse_int(node->valuestring, 0, INT64_MAX, &count) ||
        hive_parse_size(node->valuestring, HIVE_MEGABYTE, &count))
        return REFUSE("must be a size of at least 1M with its unit, such as 512M or 2G");
    return set(draft->program, field, cJSON_CreateNumber((double)count));
}

static int read_volume(struct draft *draft, const char *field, const cJSON *node)
{
    cJSON_AddItemToArray(list_of(draft, field), cJSON_CreateString(node->valuestring));
    return refuse_substitution(draft, node->valuestring);
}

static int read_label(struct draft *draft, const char *field, const cJSON *node)
{
    return add_to_set(draft, field, node->valuestring);
}

static int read_file(struct draft *draft, const char *field, const cJSON *node)
{
    (void)field;
    return cli_files_add(draft->program, draft->application->directory, node->valuestring, draft->error);
}

/* ---- the command and its environment ---- */

static int split_command(struct draft *draft, const char *text, cJSON *argv)
{
    struct hive_strings words = {0};
    int result = words_split(text, &words, draft->error);
    for (size_t i = 0; i < words.count; i++) {
        const char *word = words.items[i];
        if (strpbrk(word, "|&;<>") && !word[strspn(word, "|&;<>12")])
            result = REFUSE("'%.9s' needs a shell: write [sh, -c, \"...\"]", word);
        cJSON_AddItemToArray(argv, cJSON_CreateString(word));
    }
    hive_strings_finish(&words);
    return result;
}

static int read_command(struct draft *draft, const char *field, const cJSON *node)
{
    cJSON *argv = list_of(draft, field);
    if (cJSON_IsString(node))
        return split_command(draft, node->valuestring, argv);
    if (!cJSON_IsArray(node))
        return REFUSE("must be a list, such as [python3, web.py], or a text");
    for (const cJSON *word = node->child; word; word = word->next) {
        if (need_scalar(draft, word))
            return -EINVAL;
        cJSON_AddItemToArray(argv, cJSON_CreateString(word->valuestring));
    }
    return 0;
}

static int read_env_file(struct draft *draft, const char *field, const cJSON *node)
{
    (void)field;
    const char *name = node->valuestring;
    char *path = *name == '/' ? hive_strdup(name) : hive_format("%s/%s", draft->application->directory, name);
    int result = hive_env_file_read(path, draft->env, draft->error);
    free(path);
    return result;
}

/* As in Compose, a variable without a value has the one of this process. */
static int set_variable(struct draft *draft, const char *name, const char *written)
{
    const char *value = written ? written : getenv(name);
    if (!value)
        return REFUSE("the variable has no value, and is not set for this command; \"\" is an empty value");
    set(draft->env, name, cJSON_CreateString(value));
    return written ? refuse_substitution(draft, written) : 0;
}

static int read_variable(struct draft *draft, const cJSON *item, bool has_key)
{
    draft->at = item;
    if (!(has_key && cJSON_IsNull(item)) && need_scalar(draft, item))
        return -EINVAL;
    const char *text = item->valuestring;
    if (has_key)
        return set_variable(draft, item->string, text);
    size_t bytes = strcspn(text, "=");
    char *name = hive_memdup(text, bytes);
    int result = set_variable(draft, name, text[bytes] ? text + bytes + 1 : NULL);
    free(name);
    return result;
}

static int read_environment(struct draft *draft, const char *field, const cJSON *node)
{
    (void)field;
    if (cJSON_IsString(node))
        return REFUSE("must have the form {NAME: VALUE} or [NAME=VALUE]");
    for (const cJSON *item = node->child; item; item = item->next)
        if (read_variable(draft, item, cJSON_IsObject(node)))
            return -EINVAL;
    return 0;
}

/* ---- ports ---- */

static void add_ports_of_command(const struct draft *draft)
{
    const cJSON *word, *argv = hive_json_find(draft->program, "argv");
    cJSON_ArrayForEach(word, argv) {
        for (const char *at = word->valuestring; (at = strstr(at, "$PORT_")); at++) {
            char *variable = hive_memdup(at + 1, strspn(at + 1, NAME_CHARACTERS));
            const char *name = variable + strlen("PORT_");
            if (*name && !hive_json_has(draft->env, variable))
                add_to_set(draft, "ports", name);
            free(variable);
        }
    }
}

static int add_port(struct draft *draft, const char *name)
{
    if (!name[strspn(name, DIGITS)] || name[strspn(name, NAME_CHARACTERS)])
        return REFUSE("a port has a name, and the drone chooses its number: write 'publish: {http: 8000}', "
                      "and listen on $PORT_http");
    return add_to_set(draft, "ports", name);
}

static int read_port(struct draft *draft, const char *field, const cJSON *node)
{
    (void)field;
    return add_port(draft, node->valuestring);
}

static int read_publish(struct draft *draft, const char *field, const cJSON *node)
{
    if (!cJSON_IsObject(node))
        return REFUSE("must have the form {http: 8000}");
    for (const cJSON *port = node->child; port; port = port->next)
        if (need_scalar(draft, port) || add_port(draft, port->string))
            return -EINVAL;
    if (node->child)
        set(draft->program, field, cJSON_Duplicate(node, true));
    draft->at = node;
    for (const struct application_entry *other = draft->application->entries; other < draft->entry; other++)
        if (application_share_port(draft->request, other->request))
            return REFUSE("'%s' publishes the same port", other->name);
    return 0;
}

static int read_check_port(struct draft *draft, const char *field, const cJSON *node)
{
    int64_t port;
    if (hive_parse_int(node->valuestring, 0, INT32_MAX, &port))
        return read_text(draft, field, node);
    return set(draft->program, field, cJSON_CreateNumber((double)port));
}

/* ---- fields beside the program ---- */

static int read_replicas(struct draft *draft, const char *field, const cJSON *node)
{
    int64_t replicas;
    if (hive_parse_int(node->valuestring, 0, HIVE_REPLICAS, &replicas))
        return REFUSE("must be a number from 0 to %d", HIVE_REPLICAS);
    return set(draft->request, field, cJSON_CreateNumber((double)replicas));
}

static int read_restart(struct draft *draft, const char *field, const cJSON *node)
{
    static const char *const of_services[] = {"always", "unless-stopped", NULL};
    static const char *const of_jobs[] = {"on-failure", "never", "no", NULL};
    bool is_service = draft->entry->is_service;
    int choice = hive_parse_choice(node->valuestring, is_service ? of_services : of_jobs);
    if (choice < 0)
        return REFUSE("must be 'always' for a service, and 'no' or 'on-failure' for a job");
    return is_service || choice ? 0 : set(draft->request, field, cJSON_CreateString(of_jobs[0]));
}

static int read_schedule(struct draft *draft, const char *field, const cJSON *node)
{
    set(draft->request, "timezone", cJSON_CreateString("UTC"));
    set(draft->request, field, cJSON_CreateString(node->valuestring));
    const char *schedule = cJSON_GetStringValue(hive_json_find(draft->request, "schedule"));
    if (!schedule)
        return REFUSE("needs a 'schedule'");
    return hive_cron_check(schedule, hive_json_find(draft->request, "timezone")->valuestring, draft->error);
}

/* ---- tables ---- */

static int read_check(struct draft *draft, const char *field, const cJSON *node);

/* A key comes after those that it needs. */
static const struct key keys[] = {
    {"image", "image", read_text, SCALAR, ALL},
    {"rootfs", "rootfs", read_text, SCALAR, ALL},
    {"command", "argv", read_command, ANY, ALL},
    {"env_file", NULL, read_env_file, LIST, ALL},
    {"environment", NULL, read_environment, ANY, ALL},
    {"ports", NULL, read_port, LIST, ALL},
    {"publish", "publish", read_publish, ANY, SERVICES},
    {"check", NULL, read_check, ANY, ALL},
    {"working_dir", "cwd", read_text, SCALAR, ALL},
    {"files", NULL, read_file, LIST, ALL},
    {"user", "user", read_text, SCALAR, ALL},
    {"tty", "tty", read_flag, SCALAR, ALL},
    {"volumes", "mounts", read_volume, LIST, CONTAINERS},
    {"network_mode", "network", read_text, SCALAR, CONTAINERS},
    {"cpus", "cpus", read_cpus, SCALAR, ALL},
    {"mem_limit", "memory_mb", read_memory, SCALAR, ALL},
    {"drone_labels", "labels", read_label, LIST, ALL},
    {"placement", "placement", read_text, SCALAR, ALL},
    {"stop_grace_period", "grace_s", read_time, SCALAR, ALL},
    {"lost_after", "lost_after_s", read_time, SCALAR, ALL},
    {"restart", "restart", read_restart, SCALAR, ALL},
    {"replicas", "replicas", read_replicas, SCALAR, SERVICES},
    {"data", "data", read_flag, SCALAR, SERVICES},
    {"order", "order", read_text, SCALAR, SERVICES},
    {"timeout", "timeout_s", read_time, SCALAR, JOBS},
    {"schedule", "schedule", read_schedule, SCALAR, JOBS},
    {"timezone", "timezone", read_schedule, SCALAR, JOBS},
    {"depends_on", NULL, NULL, ANY, ALL},
    {0},
};

static const struct key check_keys[] = {
    {"command", "check", read_script, SCALAR, ALL},
    {"http", "check_http", read_text, SCALAR, ALL},
    {"tcp", "check_tcp", read_flag, SCALAR, ALL},
    {"port", "check_port", read_check_port, SCALAR, ALL},
    {"timeout", "check_timeout_s", read_time, SCALAR, ALL},
    {"start_timeout", "start_timeout_s", read_time, SCALAR, ALL},
    {0},
};

static int check_names(struct draft *draft, const cJSON *mapping, const struct key *table)
{
    for (const cJSON *node = mapping->child; node; node = node->next) {
        struct hive_nearest nearest = {.typed = node->string};
        const struct key *key = table;
        for (; key->name && strcmp(key->name, node->string) != 0; key++)
            hive_nearest_consider(&nearest, key->name);
        draft->at = node;
        if (!key->name && strncmp(node->string, "x-", 2) != 0)
            return application_refuse_key(node->string, nearest.name, draft->error);
        if (key->name && cJSON_IsNull(node))
            return REFUSE("has no value");
    }
    return 0;
}

static int read_key(struct draft *draft, const struct key *key, const cJSON *node)
{
    draft->at = node;
    if (key->only == (draft->entry->is_service ? JOBS : SERVICES))
        return REFUSE("is only for %s", key->only == JOBS ? "jobs" : "services");
    if (key->only == CONTAINERS && !hive_json_has(draft->request, "container"))
        return REFUSE("is only for containers: add 'image'");
    if (key->shape == LIST && cJSON_IsObject(node))
        return REFUSE("must be a list");
    if (key->shape != LIST || !cJSON_IsArray(node))
        return key->shape != ANY && need_scalar(draft, node) ? -EINVAL : key->read(draft, key->field, node);
    for (const cJSON *item = node->child; item; item = item->next)
        if (need_scalar(draft, item) || key->read(draft, key->field, item))
            return -EINVAL;
    return 0;
}

static int read_check(struct draft *draft, const char *field, const cJSON *node)
{
    (void)field;
    if (!cJSON_IsObject(node))
        return REFUSE("must have the form {http: /health}, {tcp: true} or {command: ...}");
    int result = check_names(draft, node, check_keys);
    for (const struct key *key = check_keys; key->name && !result; key++)
        if (hive_json_has(node, key->name))
            result = read_key(draft, key, hive_json_find(node, key->name));
    return result;
}

static int check_program(struct draft *draft, const cJSON *node)
{
    char *text = cJSON_PrintUnformatted(draft->program);
    size_t bytes = strlen(text);
    bool is_utf8 = hive_is_utf8(text, bytes);
    cJSON_free(text);
    draft->at = node;
    if (!is_utf8)
        return REFUSE("has a text that is not UTF-8");
    if (strcmp(hive_json_find(draft->env, APPLICATION_VARIABLE)->valuestring, draft->application->name) != 0)
        return REFUSE(APPLICATION_VARIABLE " is the name of the application, and cannot be set");
    if (bytes > HIVE_TASK_TEXT_BYTES)
        return REFUSE("with this, '%s' has %zu bytes as JSON; the limit is %d", draft->entry->name, bytes,
                      HIVE_TASK_TEXT_BYTES);
    return driver_find_program(draft->request)->check(draft->program, draft->error);
}

static int read_keys(struct draft *draft)
{
    const cJSON *mapping = draft->entry->node;
    if (check_names(draft, mapping, keys))
        return -EINVAL;
    draft->at = mapping;
    if (!hive_json_has(mapping, "command") && !hive_json_has(mapping, "image"))
        return REFUSE("needs a 'command' or an 'image'");
    for (const struct key *key = keys; key->name; key++) {
        const cJSON *node = hive_json_find(mapping, key->name);
        if (key->read == read_port) /* the variables are known by now */
            add_ports_of_command(draft);
        if (!node || !key->read)
            continue;
        if (read_key(draft, key, node))
            return -EINVAL;
        bool is_runnable = hive_json_has(draft->program, "argv") || hive_json_has(draft->program, "image");
        if (is_runnable && check_program(draft, node))
            return -EINVAL;
    }
    return check_program(draft, mapping);
}

int application_translate(struct application *application, struct hive_error *error)
{
    for (size_t i = 0; i < application->count; i++) {
        struct application_entry *entry = &application->entries[i];
        bool is_container = hive_json_has(entry->node, "image") || hive_json_has(entry->node, "rootfs");
        struct draft draft = {.application = application, .entry = entry, .error = error};
        draft.request = entry->request = cJSON_CreateObject();
        draft.program = cJSON_AddObjectToObject(draft.request, is_container ? "container" : "exec");
        draft.env = cJSON_AddObjectToObject(draft.program, "env");
        cJSON_AddStringToObject(draft.env, APPLICATION_VARIABLE, application->name);
        cJSON_AddStringToObject(draft.request, "name", entry->name);
        if (entry->is_service)
            cJSON_AddNumberToObject(draft.request, "replicas", 1);
        else
            cJSON_AddStringToObject(draft.request, "restart", "never");
        if (read_keys(&draft))
            return application_locate(application, draft.at, error);
    }
    return 0;
}

const char *application_key_of(const char *field)
{
    for (const struct key *key = keys; key->name; key++)
        if (key->field && strcmp(key->field, field) == 0)
            return key->name;
    return field;
}
