/* Lets a run of hive apply notice that another command has changed its application.
 *
 * The version of an application is read from the list of tasks, so no run stores anything for it. It rises
 * with each submission, and with each update of a service. So it can be the idempotency key of the next
 * change: of several changes that are based on one version, the cluster applies only the first. */
#include <inttypes.h>

#include "cli/applications/application.h"
#include "cli/tasks/task.h"
#include "hive/memory.h"
#include "state/tasks.h"

/* A run that has waited for a service or job makes its next change within this time. */
#define ACTIVE_MS 2000

int application_count_updates(const struct hive_task *task)
{
    int newest = task->rolled_back_from > task->revision ? task->rolled_back_from : task->revision;
    int first = task->is_restarted ? 2 : 1; /* a restart makes a revision, but is no update */
    return task->is_service && newest ? newest - first : 0;
}

/* Returns true if the task belongs to the application. Only the name can tell that if the cluster is too old
 * to list applications. */
static bool is_part_of(const struct application *application, const struct hive_task *task)
{
    if (task->has_application)
        return strcmp(task->application, application->name) == 0;
    return application_find(application, task->name);
}

enum hive_exit application_version_read(const struct cli *cli, const struct application *application,
                                        struct application_version *version)
{
    enum hive_exit result;
    char *path = hive_format("/tasks?limit=%d", HIVE_LIST_ENTRIES);
    cJSON *all = cli_get_pages(cli, path, "tasks", &result);
    const cJSON *listed, *list = hive_json_find(all, "tasks");
    *version = (struct application_version){0};
    cJSON_ArrayForEach(listed, list) {
        struct hive_task task = hive_task_of(listed);
        if (task.is_run || !is_part_of(application, &task))
            continue;
        version->is_changing |= task.outdated || cli_now_ms(all) - task.submitted_at_ms < ACTIVE_MS;
        version->updates += application_count_updates(&task);
        if (!task.is_instance)
            version->newest_task = fsm_task_number(task.id);
    }
    char *text = hive_format("hive apply %s %" PRIu64 " %d", application->name, version->newest_task,
                             version->updates);
    hive_digest(text, strlen(text), version->key);
    cJSON_Delete(all);
    free(text);
    free(path);
    return result;
}
