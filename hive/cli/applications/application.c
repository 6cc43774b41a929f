/* The outline of an application file: its name, its entries, and their order. */
#include "cli/applications/application.h"

#include <errno.h>

#include "base/json.h"
#include "base/nearest.h"
#include "base/text.h"
#include "cli/applications/yaml_tree.h"
#include "cli/cli.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "relay/relay.h"
#include "state/tasks.h"

int application_locate(const struct application *application, const cJSON *node, struct hive_error *error)
{
    if (node->string)
        hive_error_prefix(error, -EINVAL, "%.64s", node->string);
    return hive_error_prefix(error, -EINVAL, "%s:%d", application->file, yaml_tree_line(node));
}

#define REFUSE(node, ...)                                                                                    \
    (hive_error_set(error, -EINVAL, __VA_ARGS__), application_locate(application, node, error))

int application_refuse_key(const char *key, const char *nearest, struct hive_error *error)
{
    static const struct {
        const char *key, *advice;
    } compose[] = {
        {"build", "build the image first, and name it in 'image'"},
        {"configs", "use 'files'"},
        {"container_name", "the name of the service is used"},
        {"deploy", "use 'replicas', 'cpus', 'mem_limit', 'order' and 'drone_labels'"},
        {"entrypoint", "set it in the image"},
        {"expose", "use 'publish'"},
        {"extends", "use an anchor and '<<'"},
        {"healthcheck", "use 'check'"},
        {"labels", "to choose drones, use 'drone_labels'"},
        {"links", "services reach each other through 'publish'"},
        {"networks", "services reach each other through 'publish'"},
        {"scale", "use 'replicas'"},
        {"secrets", "use 'env_file' or 'files'"},
        {"version", "remove it"},
        {"volumes", "give the service 'data: true', or 'volumes' of its own"},
    };
    for (size_t i = 0; i < sizeof compose / sizeof *compose; i++)
        if (strcmp(key, compose[i].key) == 0)
            return hive_error_set(error, -EINVAL, "Hive does not support this key of Compose: %s",
                                  compose[i].advice);
    if (nearest)
        return hive_error_set(error, -EINVAL, "unknown key: did you mean '%s'?", nearest);
    return hive_error_set(error, -EINVAL, "Hive has no such key here: docs/applications.md lists them");
}

const struct application_entry *application_find(const struct application *application, const char *name)
{
    for (size_t i = 0; i < application->count; i++)
        if (strcmp(application->entries[i].name, name) == 0)
            return &application->entries[i];
    return NULL;
}

bool application_depends_on(const struct application_entry *entry, const char *name)
{
    return json_list_has(hive_json_find(entry->node, "depends_on"), name);
}

static int check_name(const struct application *application, const cJSON *node, const char *name,
                      struct hive_error *error)
{
    if (name && hive_is_name(name) && !fsm_task_number(name))
        return 0;
    return REFUSE(node,
                  "a name has up to %d letters, digits, '.', '_' and '-', does not begin with '.' or '-', "
                  "and is not the id of a task",
                  HIVE_NAME_BYTES - 1);
}

static int read_entries(struct application *application, const cJSON *section, struct hive_error *error)
{
    if (!cJSON_IsObject(section) && !cJSON_IsNull(section))
        return REFUSE(section, "must have names as keys, such as 'web:'");
    for (const cJSON *node = section->child; node; node = node->next) {
        if (check_name(application, node, node->string, error))
            return -EINVAL;
        if (!cJSON_IsObject(node))
            return REFUSE(node, "must have keys, such as 'command', indented below it");
        if (application_find(application, node->string))
            return REFUSE(node, "a service and a job cannot have the same name");
        if (application->count == APPLICATION_ENTRIES)
            return REFUSE(node, "the limit is %d services and jobs", APPLICATION_ENTRIES);
        application->entries[application->count++] = (struct application_entry){
            .name = node->string, .node = node, .is_service = strcmp(section->string, "services") == 0};
    }
    return 0;
}

static int read_top_key(struct application *application, const cJSON *node, struct hive_error *error)
{
    const char *key = node->string;
    if (strncmp(key, "x-", 2) == 0 || strcmp(key, "$schema") == 0)
        return 0;
    if (strcmp(key, "services") == 0 || strcmp(key, "jobs") == 0)
        return read_entries(application, node, error);
    if (strcmp(key, "name") == 0) {
        application->name = node->valuestring;
        return check_name(application, node, application->name, error);
    }
    struct hive_nearest nearest = {.typed = key};
    hive_nearest_consider(&nearest, "name");
    hive_nearest_consider(&nearest, "services");
    hive_nearest_consider(&nearest, "jobs");
    application_refuse_key(key, nearest.name, error);
    return application_locate(application, node, error);
}

static int check_dependencies(const struct application *application, const cJSON *list,
                              struct hive_error *error)
{
    const cJSON *item;
    if (list && !cJSON_IsArray(list))
        return REFUSE(list, "must be a list, such as [redis]: Hive waits until each service is healthy, and "
                            "each job has succeeded");
    cJSON_ArrayForEach(item, list) {
        const char *name = cJSON_IsString(item) ? item->valuestring : "";
        const struct application_entry *entry = application_find(application, name);
        if (!entry)
            return REFUSE(item, "depends_on: this file has no service or job '%.64s'", name);
        if (hive_json_has(entry->node, "schedule"))
            return REFUSE(item, "depends_on: '%s' has a schedule, so it is never finished", name);
    }
    return 0;
}

/* Returns the position of the first entry from `first` on that entry `at` depends on, or the number of
 * entries if there is none. */
static size_t find_dependency(const struct application *application, size_t at, size_t first)
{
    while (first < application->count &&
           !application_depends_on(&application->entries[at], application->entries[first].name))
        first++;
    return first;
}

/* Sorts the entries so that each comes after its dependencies, and otherwise keeps the order of the file as
 * far as possible. Fails on a cycle, which shows as a chain with more steps than there are entries. */
static int sort_entries(struct application *application, struct hive_error *error)
{
    struct application_entry *entries = application->entries;
    for (size_t done = 0; done < application->count; done++) {
        size_t at = done, steps = 0;
        for (size_t next; (next = find_dependency(application, at, done)) < application->count; at = next)
            if (++steps > application->count)
                return REFUSE(hive_json_find(entries[at].node, "depends_on"),
                              "'%s' depends on itself, through '%s'", entries[at].name, entries[next].name);
        struct application_entry first = entries[at];
        memmove(&entries[done + 1], &entries[done], (at - done) * sizeof *entries);
        entries[done] = first;
    }
    return 0;
}

static int read_outline(struct application *application, struct hive_error *error)
{
    const cJSON *tree = application->tree;
    if (!cJSON_IsObject(tree))
        return REFUSE(tree, "the file must have the keys 'name', and 'services' or 'jobs'");
    for (const cJSON *node = tree->child; node; node = node->next)
        if (read_top_key(application, node, error))
            return -EINVAL;
    if (!application->name)
        return REFUSE(tree, "the application needs a name: add a line such as 'name: shop'");
    if (!application->count)
        return REFUSE(tree, "the application has neither 'services' nor 'jobs'");
    for (size_t i = 0; i < application->count; i++)
        if (check_dependencies(application, hive_json_find(application->entries[i].node, "depends_on"),
                               error))
            return -EINVAL;
    return sort_entries(application, error);
}

int application_read(struct application *application, const char *path, struct hive_error *error)
{
    struct hive_buffer text = {0};
    const char *slash = strrchr(path, '/');
    *application = (struct application){
        .file = strcmp(path, "-") == 0 ? "standard input" : path,
        .directory = slash ? hive_memdup(path, (size_t)(slash - path) + (slash == path)) : hive_strdup("."),
    };
    if (!cli_read_input(path, YAML_TREE_BYTES, &text, error) &&
        !hive_text_decode(application->file, &text, error))
        application->tree = yaml_tree_parse(application->file, text.data, error);
    hive_buffer_finish(&text);
    return application->tree ? read_outline(application, error) : -EINVAL;
}

void application_finish(struct application *application)
{
    for (size_t i = 0; i < application->count; i++) {
        cJSON_Delete(application->entries[i].request);
        cJSON_Delete(application->entries[i].port_origins.references);
    }
    cJSON_Delete(application->tree);
    free(application->directory);
}

const cJSON *application_program(const cJSON *task)
{
    return hive_json_find(task, hive_json_has(task, "container") ? "container" : "exec");
}

/* Returns the published ports of a request or a task, or NULL. A task from a list has no program, and has
 * these ports at its top level. */
static const cJSON *published_by(const cJSON *task)
{
    const cJSON *program = application_program(task);
    return hive_json_find(program ? program : task, "publish");
}

int application_count_ports(const cJSON *task)
{
    return cJSON_GetArraySize(published_by(task));
}

bool application_share_port(const cJSON *one, const cJSON *other)
{
    char address[HIVE_ADDRESS_BYTES], other_address[HIVE_ADDRESS_BYTES];
    const cJSON *port, *ports = published_by(one);
    const cJSON *other_port, *other_ports = published_by(other);
    cJSON_ArrayForEach(port, ports) {
        cJSON_ArrayForEach(other_port, other_ports) {
            if (!relay_read_listen(port, address) && !relay_read_listen(other_port, other_address) &&
                strcmp(address, other_address) == 0)
                return true;
        }
    }
    return false;
}
