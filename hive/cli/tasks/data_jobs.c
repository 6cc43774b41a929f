/* Finds the jobs whose work a restore may have undone. hive apply takes a job that has succeeded for done, so
 * it does not repeat a migration after the database has got last night's rows back. That is intended, since
 * the migration may be the reason for the restore. The restore names such jobs instead.
 *
 * Only the application's file has `depends_on`. So all jobs are named that can depend on the data. */
#include "cli/tasks/data_jobs.h"

#include "base/json.h"
#include "cli/tasks/task.h"
#include "state/tasks.h"

struct search {
    const struct data_record *data;
    /* The newest task of each job of the application, by name, in the order in which they were submitted. */
    cJSON *newest;
};

/* Returns true if the data, such as "shop/dump.1", is that of the job or service with this name. */
static bool is_data_of(const struct data_record *data, const char *name)
{
    const char *slash = strchr(data->name, '/'), *start = slash ? slash + 1 : data->name;
    size_t bytes = strlen(name);
    return strncmp(start, name, bytes) == 0 && strrchr(start, '.') == start + bytes;
}

static enum hive_exit take_page(cJSON *page, void *context)
{
    struct search *search = context;
    const cJSON *entry, *entries = hive_json_find(page, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (!*task.name || task.is_instance || task.is_run ||
            strcmp(task.application, search->data->application) != 0)
            continue;
        cJSON_DeleteItemFromObjectCaseSensitive(search->newest, task.name);
        cJSON_AddItemToObject(search->newest, task.name, cJSON_Duplicate(entry, true));
    }
    return HIVE_EXIT_OK;
}

/* Returns true if the task is a job that hive apply would not run again, and that may have changed the data.
 * A job that is older than the data cannot depend on it, and the data's own job would overwrite the files. */
static bool may_have_changed(const struct hive_task *job, const struct data_record *data)
{
    return hive_task_is(job, "succeeded") && !is_data_of(data, job->name) &&
           fsm_task_number(job->id) >= data->created_index;
}

void data_jobs_advise(const struct cli *cli, const struct data_record *data)
{
    struct search search = {.data = data, .newest = cJSON_CreateObject()};
    const cJSON *entry;
    bool is_first = true;
    /* The command names the cluster as the user did. In a drill, the default may be the real cluster. */
    struct hive_buffer options = {0};
    if (cli->cluster)
        hive_buffer_format(&options, " --cluster %s", cli->cluster);
    for (size_t i = 0; i < cli->connect.count; i++)
        hive_buffer_format(&options, " --connect %s", cli->connect.items[i]);
    if (*data->application && !cli->quiet && cli_each_page(cli, "/tasks?" CLI_PAGE, take_page, &search))
        cli_notice(
            "the jobs of %s could not be listed: 'hive apps' shows those that have run on the previous "
            "files, and 'hive apply' does not repeat them",
            data->application);
    cJSON_ArrayForEach(entry, search.newest) {
        struct hive_task job = hive_task_of(entry);
        if (!may_have_changed(&job, data))
            continue;
        if (is_first)
            cli_notice(
                "'hive apply' does not repeat the jobs of %s that have succeeded, so %s may lack their "
                "changes, such as a migration:",
                data->application, data->name);
        is_first = false;
        cli_notice("if this data lacks the changes of %s, 'hive restart --wait %s/%s%s' runs it again",
                   job.name, data->application, job.name, options.size ? options.data : "");
    }
    hive_buffer_finish(&options);
    cJSON_Delete(search.newest);
}
