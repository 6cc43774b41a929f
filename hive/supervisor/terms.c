/* The file with the terms has the same fields as the order. */
#include "supervisor/terms.h"

#include <errno.h>

#include "hive/json.h"

#define TERMS_FILE    "terms"
#define RESTARTS_FILE "restarts"

static const char *const restart_names[] = {"never", "on-failure", "always", NULL};

static const struct hive_json_field terms_fields[] = {
    {"protocol", HIVE_JSON_INT, HIVE_JSON_AT(struct task_terms, protocol)},
    {"keep_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct task_terms, keep_ms),
     .present = offsetof(struct task_terms, has_keep)},
    {"restart", HIVE_JSON_CHOICE, HIVE_JSON_AT(struct task_terms, restart), .names = restart_names},
    {"instance", HIVE_JSON_FLAG, HIVE_JSON_AT(struct task_terms, is_instance)},
    {"data", HIVE_JSON_TEXT, HIVE_JSON_AT(struct task_terms, data)},
    {"store", HIVE_JSON_TEXT, HIVE_JSON_AT(struct task_terms, store)},
    {"generation", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct task_terms, generation)},
    {0},
};

static const struct hive_json_field restarts_fields[] = {
    {"count", HIVE_JSON_INT, HIVE_JSON_AT(struct task_restarts, count)},
    {"in_a_row", HIVE_JSON_INT, HIVE_JSON_AT(struct task_restarts, in_a_row)},
    {"ports", HIVE_JSON_TEXT, HIVE_JSON_AT(struct task_restarts, ports)},
    {"detail", HIVE_JSON_TEXT, HIVE_JSON_AT(struct task_restarts, detail)},
    {0},
};

bool task_terms_is_data_name(const char *text)
{
    size_t bytes = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return bytes > 0 && bytes < TASK_DATA_NAME_BYTES && !text[bytes] && *text != '.';
}

int task_terms_parse(const cJSON *order, struct task_terms *terms, struct hive_error *error)
{
    *terms = (struct task_terms){0};
    int result = hive_json_read(order, terms_fields, terms, error);
    if (!result && *terms->data && !task_terms_is_data_name(terms->data))
        return hive_error_set(error, -EINVAL, "\"data\" must be a name such as \"redis.1\"");
    return result;
}

int64_t task_terms_keep_ms(const struct task_terms *terms, int64_t default_ms)
{
    return !terms->has_keep ? default_ms : terms->keep_ms ? terms->keep_ms : INT64_MAX;
}

int task_terms_write(const char *directory, const struct task_terms *terms)
{
    return task_directory_write_json(directory, TERMS_FILE, terms_fields, terms);
}

int task_terms_read(const char *directory, struct task_terms *terms)
{
    *terms = (struct task_terms){0};
    int result = task_directory_read_json(directory, TERMS_FILE, terms_fields, terms, NULL);
    return result == -ENOENT ? 0 : result;
}

int task_restarts_write(const char *directory, const struct task_restarts *restarts)
{
    return task_directory_write_json(directory, RESTARTS_FILE, restarts_fields, restarts);
}

int task_restarts_read(const char *directory, struct task_restarts *restarts)
{
    *restarts = (struct task_restarts){0};
    int result = task_directory_read_json(directory, RESTARTS_FILE, restarts_fields, restarts, NULL);
    return result == -ENOENT ? 0 : result;
}
