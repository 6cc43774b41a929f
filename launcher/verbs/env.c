/* `launcher env` prints the variables of a cluster as commands for a POSIX shell, or as JSON. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/environment.h"
#include "options/words.h"
#include "verbs/verbs.h"

static void print_variables(char **variables, bool is_json)
{
    cJSON *json = cJSON_CreateObject();
    for (; *variables; variables++) {
        struct hive_buffer quoted = {0};
        char *value = *variables;
        const char *name = strsep(&value, "=");
        words_append_quoted(&quoted, value ? value : "");
        if (is_json && value)
            cJSON_AddStringToObject(json, name, value);
        else if (value)
            printf("export %s=%s\n", name, quoted.data);
        else if (!is_json && getenv(name))
            printf("unset %s\n", name);
        hive_buffer_finish(&quoted);
    }
    char *text = hive_json_print_and_delete(json);
    if (is_json)
        puts(text);
    free(text);
}

int env_run(struct verb *verb)
{
    struct hive_target target;
    struct hive_error error;
    if (hive_target_find(NULL, verb->cluster_file.name, &target, &error))
        return hive_options_fail(HIVE_EXIT_UNAVAILABLE, &error);
    char **variables = environment_of(&verb->cluster_file, &target);
    print_variables(variables, verb->is_json);
    words_free(variables);
    hive_target_finish(&target);
    return HIVE_EXIT_OK;
}
