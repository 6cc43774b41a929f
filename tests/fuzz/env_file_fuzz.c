/* Fuzzes env files. Expansion changes only a file that gets a warning without it. */
#include <assert.h>

#include "description/env_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool has_warned;

static void warn(const char *message)
{
    assert(*message);
    has_warned = true;
}

static cJSON *parse(const uint8_t *data, size_t size, enum env_expansion expansion)
{
    struct env_file file = {"f", expansion, cJSON_CreateObject(), warn, cJSON_CreateObject()};
    struct hive_buffer content = {0};
    hive_buffer_append(&content, data, size);
    has_warned = false;
    env_file_parse(&file, &content, NULL);
    cJSON_Delete(file.references);
    hive_buffer_finish(&content);
    return file.variables;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    cJSON *expanded = parse(data, size, ENV_EXPANDED), *literal = parse(data, size, ENV_LITERAL_WITH_WARNING);
    assert(has_warned || cJSON_Compare(expanded, literal, true));
    cJSON_Delete(expanded);
    cJSON_Delete(literal);
    return 0;
}
