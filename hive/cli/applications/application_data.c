/* The age and condition of an application's data, which decide whether a job must run again, and can. */
#include "base/json.h"
#include "cli/applications/application.h"
#include "cli/cli.h"
#include "hive/memory.h"
#include "state/services.h"

bool application_has_data(const struct application_entry *entry)
{
    return cJSON_IsTrue(hive_json_find(application_program(entry->request), "data"));
}

cJSON *application_list_data(const struct cli *cli, const char *application, enum hive_exit *result)
{
    char *path = hive_format("/data?limit=%d&heir=%s", HIVE_LIST_ENTRIES, application);
    cJSON *json = cli_get_pages(cli, path, "directories", result);
    free(path);
    return json;
}

static bool is_inherited(const cJSON *directory)
{
    return cJSON_IsTrue(hive_json_find(directory, "inherited"));
}

/* Returns true if an entry of GET /data is the data `name` of this application, or would be inherited by it.
 * Data without a generation is from a cluster that does not record owners yet, so only its name counts. */
static bool is_data_of(const cJSON *directory, const char *application, const char *name)
{
    const char *owner = json_text(directory, "application");
    return fsm_name_matches(json_text(directory, "name"), owner, name) &&
           (!cli_number(directory, "generation") || is_inherited(directory) ||
            strcmp(owner, application) == 0);
}

static const cJSON *find_directory(const cJSON *directories, const char *application, const char *entry,
                                   int slot)
{
    char name[FSM_DATA_NAME_BYTES];
    const cJSON *directory;
    snprintf(name, sizeof name, "%s.%d", entry, slot);
    cJSON_ArrayForEach(directory, directories) {
        if (is_data_of(directory, application, name) && !cJSON_IsTrue(hive_json_find(directory, "deleting")))
            return directory;
    }
    return NULL;
}

/* Prints a note if other owners have data with the same name as that of instance `slot` of the entry. */
static void report_namesakes(const char *application, const char *entry, int slot, const cJSON *directories)
{
    char name[FSM_DATA_NAME_BYTES];
    struct hive_buffer others = {0};
    const cJSON *directory, *own = find_directory(directories, application, entry, slot);
    snprintf(name, sizeof name, "%s.%d", entry, slot);
    cJSON_ArrayForEach(directory, directories) {
        const char *owner = json_text(directory, "application");
        bool is_deleting = cJSON_IsTrue(hive_json_find(directory, "deleting"));
        if (directory != own && !is_deleting && is_data_of(directory, owner, name))
            hive_buffer_format(&others, "%s%s/%s", others.size ? ", " : "", owner, name);
    }
    if (others.size)
        cli_notice("the data of %s is %s/%s%s; other data of this name exists: %s", entry, application, name,
                   own ? "" : ", which is new", others.data);
    hive_buffer_finish(&others);
}

void application_report_inheritance(const char *application, const cJSON *request, const cJSON *directories)
{
    const char *name = json_text(request, "name");
    int64_t slots = 1;
    hive_json_int(request, "replicas", 0, HIVE_REPLICAS, &slots, NULL);
    for (int slot = 1; slot <= slots && cJSON_IsTrue(hive_json_find(application_program(request), "data"));
         slot++) {
        const cJSON *directory = find_directory(directories, application, name, slot);
        const char *owner = "no application";
        hive_json_string(directory, "application", &owner, NULL);
        if (is_inherited(directory))
            cli_notice("%s gets a copy of the data %s.%d, which belongs to %s", name, name, slot, owner);
        else if (hive_json_has(directory, "copied_for"))
            cli_notice("the data of %s is %s/%s.%d, and %s has a copy of it", name, application, name, slot,
                       json_text(directory, "copied_for"));
        else if (!directory || !*application)
            report_namesakes(application, name, slot, directories);
    }
}

int64_t application_data_index(const struct application *application, const struct application_entry *entry,
                               const cJSON *directories)
{
    int64_t slots = 1, newest = 0;
    hive_json_int(entry->request, "replicas", 0, HIVE_REPLICAS, &slots, NULL);
    for (int slot = 1; slot <= slots && application_has_data(entry); slot++) {
        const cJSON *directory = find_directory(directories, application->name, entry->name, slot);
        if (!directory)
            return APPLICATION_DATA_TO_COME;
        int64_t index = cli_number(directory, "created_index");
        if (index > newest)
            newest = index;
    }
    return newest;
}

const char *application_data_fault(const struct application *application, const struct application_entry *job,
                                   const cJSON *directories)
{
    const char *condition = "unmarked"; /* data that does not exist yet is no obstacle */
    if (application_has_data(job))
        hive_json_string(find_directory(directories, application->name, job->name, 1), "condition",
                         &condition, NULL);
    bool is_usable = strcmp(condition, "current") == 0 || strcmp(condition, "unmarked") == 0;
    return is_usable ? NULL : condition;
}
