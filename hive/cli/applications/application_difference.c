/* Describes how a task differs from its entry in an application file, without secrets. */
#include "cli/applications/application.h"
#include "hive/memory.h"

static void add_line(cJSON *lines, char *line)
{
    cJSON_AddItemToArray(lines, cJSON_CreateString(line));
    free(line);
}

static const char *sign_of(const cJSON *old, const cJSON *wanted)
{
    return !old ? "+" : !wanted ? "-" : "~";
}

/* Appends to `lines` the difference between two values of the member `name`. One of them may be NULL. */
typedef void describe(const char *name, const cJSON *old, const cJSON *wanted, cJSON *lines);

static void compare_objects(const cJSON *old, const cJSON *wanted, describe *add, cJSON *lines)
{
    const cJSON *item;
    cJSON_ArrayForEach(item, wanted) {
        if (!cJSON_Compare(hive_json_find(old, item->string), item, true))
            add(item->string, hive_json_find(old, item->string), item, lines);
    }
    cJSON_ArrayForEach(item, old) {
        if (!hive_json_has(wanted, item->string))
            add(item->string, item, NULL, lines);
    }
}

static void add_variable(const char *name, const cJSON *old, const cJSON *wanted, cJSON *lines)
{
    if (strcmp(name, APPLICATION_VARIABLE) != 0)
        add_line(lines, hive_format("%s variable %s", sign_of(old, wanted), name));
}

static void add_field(const char *name, const cJSON *old, const cJSON *wanted, cJSON *lines)
{
    if (strcmp(name, "env") == 0) {
        compare_objects(old, wanted, add_variable, lines);
    } else if (strcmp(name, "check") == 0) {
        add_line(lines, hive_format("%s check command", sign_of(old, wanted)));
    } else if (strcmp(name, "files") != 0 && strcmp(name, "project") != 0) { /* see file_differences.h */
        char *before = old ? cJSON_PrintUnformatted(old) : NULL,
             *after = wanted ? cJSON_PrintUnformatted(wanted) : NULL;
        add_line(lines, hive_format("%s %s: %s%s%s", sign_of(old, wanted), application_key_of(name),
                                    before ? before : "", before && after ? " -> " : "", after ? after : ""));
        cJSON_free(before);
        cJSON_free(after);
    }
}

void application_compare(const cJSON *task, const cJSON *request, cJSON *lines)
{
    static const char *const fields[] = {"replicas", "restart", "schedule", "timezone"};
    const cJSON *before = application_program(task), *after = application_program(request);
    compare_objects(before, after, add_field, lines);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        const cJSON *old = hive_json_find(task, fields[i]), *wanted = hive_json_find(request, fields[i]);
        if (wanted && !cJSON_Compare(old, wanted, true))
            add_field(fields[i], old, wanted, lines);
    }
}
