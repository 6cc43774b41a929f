/* hive/supervisor/task_directory.h describes the files, and hive/supervisor/supervisor.h the signals. */
#include "process/programs.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "process/warnings.h"
#include "reports/slow_stop.h"

#define FILE_BYTES ((size_t)16 * 1024)

/* Returns the JSON object in the file `name` of `directory`, or NULL. The caller deletes the object. */
static cJSON *read_object(const char *directory, const char *name)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/%s", directory, name);
    cJSON *object = NULL;
    if (hive_file_read(path, FILE_BYTES, &text, NULL) == 0)
        object = hive_json_parse_object(text.data, text.size, NULL);
    hive_buffer_finish(&text);
    free(path);
    return object;
}

/* Returns a copy of `text` up to its last `separator`, or of the whole text if it has none. */
static char *copy_before(const char *text, char separator)
{
    const char *end = strrchr(text, separator);
    return end ? hive_format("%.*s", (int)(end - text), text) : hive_strdup(text);
}

/* Warns if the attempt in `directory`, which belongs to the task `id`, has ended with a slow stop. */
static void warn_of_stop(const char *directory, const char *id, const cJSON *status,
                         struct hive_buffer *warnings)
{
    struct slow_stop stop = hive_released_slow_stop(json_text(status, "detail"));
    if (!stop.text)
        return;
    cJSON *terms = read_object(directory, "terms");
    char *data = hive_format("%s/../../service-data/%s", directory, json_text(terms, "data"));
    cJSON *identity = read_object(data, "identity");
    const char *application = json_text(identity, "application");
    char *name = copy_before(json_text(terms, "data"), '-'); /* "db.1" of "db.1-5175088222" */
    char *full_name = hive_format("%s%s%s", application, *application ? "/" : "", name);
    char *service = copy_before(full_name, '.');
    bool is_instance = cJSON_IsTrue(hive_json_find(terms, "instance"));

    char *warning = slow_stop_warning(stop, name, id, is_instance ? service : "");
    hive_buffer_format(warnings, SAVE_WARNING_START "%s\n", warning);
    char *texts[] = {warning, service, full_name, name, data};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        free(texts[i]);
    cJSON_Delete(identity);
    cJSON_Delete(terms);
}

/* Returns the supervisor that `status` names, or no process if that supervisor has ended. A supervisor that
 * runs in another directory belongs to the cluster from which this one was copied, and is not returned. */
static struct hive_process find_supervisor(const char *directory, const cJSON *status)
{
    int64_t pid = 0, started_at = 0;
    hive_json_int(status, "supervisor", 0, INT32_MAX, &pid, NULL);
    hive_json_int(status, "started_at", 0, INT64_MAX, &started_at, NULL);
    struct hive_process supervisor = {.pid = (pid_t)pid, .started_at = (uint64_t)started_at};
    char path[32];
    struct stat actual, expected;
    snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
    bool is_here = stat(path, &actual) == 0 && stat(directory, &expected) == 0 &&
                   actual.st_dev == expected.st_dev && actual.st_ino == expected.st_ino;
    return is_here && hive_process_is_alive(supervisor) ? supervisor : (struct hive_process){0};
}

static void warn_of_running(const char *directory, const char *id, bool is_supervised,
                            struct hive_buffer *warnings)
{
    const char *reason = "its supervisor is gone, and has recorded no end";
    if (is_supervised && file_exists_in(directory, "../kept"))
        reason = "its drone had --on-exit keep";
    else if (is_supervised)
        reason = "it has not ended although it was killed";
    hive_buffer_format(warnings, WARNING_START "%s may still run: %s\n", id, reason);
}

static void visit(const char *directory, enum programs_action action, struct programs_count *count,
                  struct hive_buffer *warnings)
{
    char *id = copy_before(strrchr(directory, '/') + 1, '.'), *mark = hive_format("%s/awaited", directory);
    cJSON *status = read_object(directory, "status"); /* NULL while the supervisor starts */
    if (status && strcmp(json_text(status, "state"), "running") != 0) {
        if (unlink(mark) == 0)
            warn_of_stop(directory, id, status, warnings);
    } else {
        struct hive_process supervisor = find_supervisor(directory, status);
        mknod(mark, S_IFREG | 0600, 0);
        count->unfinished++;
        count->supervised += supervisor.pid != 0;
        count->in_grace += supervisor.pid && !cJSON_IsTrue(hive_json_find(status, "killing"));
        if (action == PROGRAMS_STOP && supervisor.pid) {
            hive_process_signal(supervisor, SIGUSR2);
            hive_process_signal(supervisor, SIGCONT);
        } else if (action == PROGRAMS_GIVE_UP && status) {
            warn_of_running(directory, id, supervisor.pid != 0, warnings);
        }
    }
    cJSON_Delete(status);
    free(mark);
    free(id);
}

struct programs_count programs_visit(const char *data_directory, enum programs_action action,
                                     struct hive_buffer *warnings)
{
    struct programs_count count = {0};
    char *tasks = hive_format("%s/tasks", data_directory);
    DIR *entries = opendir(tasks);
    for (const struct dirent *entry; entries && (entry = readdir(entries));) {
        char *directory = hive_format("%s/%s", tasks, entry->d_name);
        if (strncmp(entry->d_name, "task-", strlen("task-")) == 0)
            visit(directory, action, &count, warnings);
        free(directory);
    }
    if (entries)
        closedir(entries);
    free(tasks);
    return count;
}

struct programs_count programs_visit_and_print(const char *data_directory, enum programs_action action)
{
    struct hive_buffer warnings = {0};
    struct programs_count count = programs_visit(data_directory, action, &warnings);
    hive_file_write_all(STDERR_FILENO, warnings.data, warnings.size);
    hive_buffer_finish(&warnings);
    return count;
}
