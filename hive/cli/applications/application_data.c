/* The age of an application's data, which decides whether a job that has succeeded runs again. */
#include "cli/applications/application.h"
#include "state/services.h"

bool application_has_data(const struct application_entry *entry)
{
    return cJSON_IsTrue(hive_json_find(application_program(entry->request), "data"));
}

/* Data without a generation is from a cluster that does not record owners yet. */
static bool is_data_of(const cJSON *directory, const char *application, const char *name)
{
    const char *label = "", *owner = "";
    int64_t generation = 0;
    hive_json_string(directory, "name", &label, NULL);
    hive_json_string(directory, "application", &owner, NULL);
    hive_json_int(directory, "generation", 0, INT64_MAX, &generation, NULL);
    return fsm_name_matches(label, owner, name) && (!generation || strcmp(owner, application) == 0);
}

static int64_t find_index(const cJSON *directories, const char *application, const char *name)
{
    const cJSON *directory;
    cJSON_ArrayForEach(directory, directories) {
        int64_t index = 0;
        if (!is_data_of(directory, application, name) || cJSON_IsTrue(hive_json_find(directory, "deleting")))
            continue;
        hive_json_int(directory, "created_index", 0, INT64_MAX, &index, NULL);
        return index;
    }
    return APPLICATION_DATA_TO_COME;
}

int64_t application_data_index(const struct application *application, const struct application_entry *entry,
                               const cJSON *directories)
{
    int64_t slots = 1, newest = 0;
    hive_json_int(entry->request, "replicas", 0, HIVE_REPLICAS, &slots, NULL);
    for (int slot = 1; slot <= slots && application_has_data(entry); slot++) {
        char name[FSM_DATA_NAME_BYTES];
        snprintf(name, sizeof name, "%s.%d", entry->name, slot);
        int64_t index = find_index(directories, application->name, name);
        if (index > newest)
            newest = index;
    }
    return newest;
}
