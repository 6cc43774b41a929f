/* Checks and reads the JSON description of a program by the table of fields. Unknown fields are refused,
 * since a program must not run without a limit that its user has set. */
#include "description/fields.h"

#include <errno.h>

#include "base/nearest.h"
#include "description/exec_spec.h"

const struct field *field_find(const char *name)
{
    for (const struct field *field = field_table; field->name; field++)
        if (strcmp(field->name, name) == 0)
            return field;
    return NULL;
}

const char *field_update_option(const struct field *field)
{
    if (field->traits & FIELD_OF_RUN)
        return NULL;
    return field->update_option ? field->update_option : field->option;
}

/* Returns true if the field belongs inside the JSON object "exec" or "container". */
static bool field_is_of_program(const struct field *field)
{
    return !(field->traits & (FIELD_OF_REQUEST | FIELD_OF_CLIENT));
}

int fields_count(const cJSON *program, enum field_trait trait)
{
    int count = 0;
    for (const struct field *field = field_table; field->name; field++) {
        const cJSON *value = field->traits & trait ? hive_json_find(program, field->name) : NULL;
        count += value && !cJSON_IsFalse(value);
    }
    return count;
}

enum release fields_release(const cJSON *program)
{
    enum release release = RELEASE_1_0;
    const cJSON *value;
    cJSON_ArrayForEach(value, program) {
        const struct field *field = field_find(value->string);
        if (!field)
            return RELEASE_NEWEST;
        if (field->since > release)
            release = field->since;
    }
    return release;
}

static bool is_allowed(const struct field *field, bool is_container)
{
    return field && field_is_of_program(field) && (is_container || !(field->traits & FIELD_OF_CONTAINERS));
}

/* Sets `error` to a hint for an unknown field, such as the nearest known name, and returns -EINVAL. */
static int refuse_name(const char *name, bool is_container, struct hive_error *error)
{
    struct hive_nearest nearest = {.typed = name};
    for (const struct field *field = field_table; field->name; field++)
        if (is_allowed(field, is_container))
            hive_nearest_consider(&nearest, field->name);
    if (nearest.name)
        return hive_error_set(error, -EINVAL, "did you mean \"%s\"?", nearest.name);
    return hive_error_set(error, -EINVAL, "task.schema.json and GET /openapi.json list all fields");
}

int fields_check_names(const cJSON *program, bool is_container, struct hive_error *error)
{
    const char *kind = is_container ? "container" : "exec";
    for (const cJSON *value = program->child; value; value = value->next) {
        const char *name = value->string;
        if (!is_allowed(field_find(name), is_container))
            return hive_error_prefix(error, refuse_name(name, is_container, error),
                                     "\"%s\" has the unknown field \"%.40s\"", kind, name);
        if (cJSON_GetObjectItemCaseSensitive(program, name) != value)
            return hive_error_set(error, -EINVAL, "\"%s\" has the field \"%s\" twice", kind, name);
    }
    return 0;
}

/* ---- values ---- */

static int read_choice(const struct field *field, const cJSON *value, int64_t *index,
                       struct hive_error *error)
{
    const char *const *choices = field->choices;
    for (*index = 0; cJSON_IsString(value) && choices[*index]; ++*index)
        if (strcmp(choices[*index], value->valuestring) == 0)
            return 0;
    struct hive_buffer list = {0};
    hive_buffer_format(&list, "\"%s\"", choices[0]);
    for (size_t i = 1; choices[i]; i++)
        hive_buffer_format(&list, "%s\"%s\"", choices[i + 1] ? ", " : " or ", choices[i]);
    hive_error_set(error, -EINVAL, "\"%s\" must be %s", field->name, list.data);
    hive_buffer_finish(&list);
    return -EINVAL;
}

/* Reads a JSON number of seconds or CPUs as thousandths. Times are rounded, and CPUs are rounded down, so
 * that three thirds fit into one. Returns 0, or -EINVAL and a message if the value is out of range. */
static int read_thousandths(const struct field *field, const cJSON *value, int64_t *number,
                            struct hive_error *error)
{
    double min = (double)field->min / 1000, max = (double)field->max / 1000;
    bool is_time = field->type == FIELD_TIME;
    if (!cJSON_IsNumber(value) || !(value->valuedouble >= min && value->valuedouble <= max))
        return hive_error_set(error, -EINVAL, "\"%s\" must be a number%s, from %g to %.0f", field->name,
                              is_time ? " of seconds" : "", min, max);
    *number = (int64_t)(value->valuedouble * 1000 + (is_time ? 0.5 : 0));
    return 0;
}

static int read_texts(const struct field *field, const cJSON *value, const cJSON **texts,
                      struct hive_error *error)
{
    bool is_valid = cJSON_IsArray(value);
    for (const cJSON *text = value->child; text; text = text->next)
        is_valid = is_valid && cJSON_IsString(text);
    if (!is_valid)
        return hive_error_set(error, -EINVAL, "\"%s\" must be an array of texts", field->name);
    *texts = value;
    return 0;
}

static int read_value(const cJSON *program, const struct field *field, void *member, struct hive_error *error)
{
    const cJSON *value = hive_json_find(program, field->name);
    int64_t port;
    if (field->preset)
        *(int64_t *)member = field->preset;
    if (!value)
        return 0;
    switch (field->type) {
    case FIELD_FLAG:
        return hive_json_bool(program, field->name, member, error);
    case FIELD_TEXT:
        return hive_json_string(program, field->name, member, error);
    case FIELD_CHOICE:
        return read_choice(field, value, member, error);
    case FIELD_COUNT:
    case FIELD_MEGABYTES:
        return hive_json_int(program, field->name, field->min, field->max, member, error);
    case FIELD_TIME:
    case FIELD_CPUS:
        return read_thousandths(field, value, member, error);
    case FIELD_PORT:
        *(const cJSON **)member = value;
        if (cJSON_IsString(value))
            return 0;
        return hive_json_int(program, field->name, field->min, field->max, &port, error);
    case FIELD_LIST:
    case FIELD_SET:
        return read_texts(field, value, member, error);
    case FIELD_MAP:
        return hive_json_object(program, field->name, member, error);
    case FIELD_FILES:
        return hive_json_array(program, field->name, member, error);
    }
    abort();
}

int fields_read(const cJSON *program, struct exec_spec *spec, struct hive_error *error)
{
    *spec = (struct exec_spec){0};
    for (const struct field *field = field_table; field->name; field++) {
        union {
            bool flag;
            int64_t number;
            const char *text;
            const cJSON *json;
        } unused;
        void *member = field->member ? (char *)spec + field->member : (char *)&unused;
        if (field_is_of_program(field) && read_value(program, field, member, error))
            return -EINVAL;
    }
    return 0;
}

/* ---- for tools ---- */

static cJSON *describe(const struct field *field)
{
    static const char *const types[] = {
        [FIELD_FLAG] = "flag",
        [FIELD_TEXT] = "text",
        [FIELD_CHOICE] = "choice",
        [FIELD_COUNT] = "count",
        [FIELD_MEGABYTES] = "megabytes",
        [FIELD_TIME] = "time",
        [FIELD_CPUS] = "cpus",
        [FIELD_PORT] = "port",
        [FIELD_LIST] = "list",
        [FIELD_SET] = "set",
        [FIELD_MAP] = "map",
        [FIELD_FILES] = "files",
    };
    cJSON *row = cJSON_CreateObject(), *choices = cJSON_AddArrayToObject(row, "choices");
    for (const char *const *choice = field->choices; choice && *choice; choice++)
        cJSON_AddItemToArray(choices, cJSON_CreateString(*choice));
    cJSON_AddStringToObject(row, "name", field->name);
    cJSON_AddStringToObject(row, "option", field->option ? field->option : "");
    const char *update_option = field_update_option(field);
    cJSON_AddStringToObject(row, "update_option", update_option ? update_option : "");
    cJSON_AddStringToObject(row, "key", field->key ? field->key : "");
    cJSON_AddStringToObject(row, "type", types[field->type]);
    cJSON_AddStringToObject(row, "help", field->help);
    cJSON_AddNumberToObject(row, "since", field->since);
    cJSON_AddNumberToObject(row, "min", (double)field->min);
    cJSON_AddNumberToObject(row, "max", (double)field->max);
    cJSON_AddBoolToObject(row, "of_program", field_is_of_program(field));
    cJSON_AddBoolToObject(row, "of_request", field->traits & FIELD_OF_REQUEST);
    cJSON_AddBoolToObject(row, "of_containers", field->traits & FIELD_OF_CONTAINERS);
    cJSON_AddBoolToObject(row, "of_services", field->traits & FIELD_OF_SERVICES);
    cJSON_AddBoolToObject(row, "of_jobs", field->traits & FIELD_OF_JOBS);
    cJSON_AddBoolToObject(row, "is_fixed", field->traits & FIELD_FIXED);
    cJSON_AddBoolToObject(row, "needs_check", field->traits & FIELD_NEEDS_CHECK);
    return row;
}

void fields_print(void)
{
    cJSON *rows = cJSON_CreateArray();
    for (const struct field *field = field_table; field->name; field++)
        cJSON_AddItemToArray(rows, describe(field));
    char *text = hive_json_print_and_delete(rows);
    puts(text);
    free(text);
}
