/* Writes and reads the reports of runs of hive apply. The leader passes all fields on unchanged.
 *
 * A client of 1.5.0 takes every later run with "names" for one that has taken over. So a queued run sends its
 * names in the object "queued" instead, and such a client carries on until its successor really begins. */
#include "cli/applications/run_report.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "hive/events.h"

static const char *const phase_names[] = {
    [RUN_WAITING] = "waiting",
    [RUN_CHANGING] = "changing",
    [RUN_DONE] = "done",
    [RUN_FAILED] = "failed",
};

/* Returns a text that two processes share only if a pid means the same to both, or NULL if that cannot be
 * found out. A host name would not do, since containers can share it. The caller frees the text. */
static char *name_pid_namespace(void)
{
    char boot[HIVE_EVENT_CLOCK_BYTES];
    struct stat pids;
    hive_event_clock(boot);
    if (!*boot || stat("/proc/self/ns/pid", &pids) != 0)
        return NULL;
    return hive_format("%s/%ju", boot, (uintmax_t)pids.st_ino);
}

/* Computes a digest of all that the file describes. The token is part of the input, so that the digest does
 * not help to guess a password among the variables. */
static void digest_file(const struct application *application, const char *token,
                        char digest[HIVE_DIGEST_BYTES])
{
    cJSON *parts = cJSON_CreateArray();
    cJSON_AddItemToArray(parts, cJSON_CreateString(token));
    for (size_t i = 0; i < application->count; i++) {
        const struct application_entry *entry = &application->entries[i];
        cJSON_AddItemToArray(parts, cJSON_Duplicate(entry->request, true));
        if (hive_json_has(entry->node, "depends_on"))
            cJSON_AddItemToArray(parts, cJSON_Duplicate(hive_json_find(entry->node, "depends_on"), true));
    }
    char *text = hive_json_print_and_delete(parts);
    hive_digest(text, strlen(text), digest);
    free(text);
}

void run_report_init(struct run_report *report, const struct cli *cli, const struct application *application,
                     bool prunes)
{
    *report = (struct run_report){.names = cJSON_CreateArray(),
                                  .jobs = cJSON_CreateArray(),
                                  .needs = cJSON_CreateArray(),
                                  .prunes = prunes,
                                  .is_queued = true,
                                  .is_tentative = true,
                                  .has_changes_left = true,
                                  .entry = ""};
    for (size_t i = 0; i < application->count; i++)
        cJSON_AddItemToArray(report->names, cJSON_CreateString(application->entries[i].name));
    digest_file(application, cli->target.token, report->file_digest);
}

void run_report_finish(struct run_report *report)
{
    cJSON_Delete(report->names);
    cJSON_Delete(report->jobs);
    cJSON_Delete(report->needs);
}

/* Adds the fields that identify this process. */
static void add_process(cJSON *json)
{
    char host[HIVE_ADDRESS_BYTES] = "";
    char *pid_namespace = name_pid_namespace();
    gethostname(host, sizeof host - 1);
    cJSON_AddNumberToObject(json, "pid", getpid());
    cJSON_AddStringToObject(json, "client_host", host);
    if (pid_namespace)
        cJSON_AddStringToObject(json, "pid_namespace", pid_namespace);
    free(pid_namespace);
}

char *run_report_print(const struct run_report *report, const char *application)
{
    cJSON *json = cJSON_CreateObject(), *scope = json;
    cJSON_AddStringToObject(json, "application", application);
    if (report->number)
        cJSON_AddNumberToObject(json, "run", (double)report->number);
    cJSON_AddStringToObject(json, "phase", phase_names[report->phase]);
    if (report->is_queued) {
        cJSON_AddArrayToObject(json, "names");
        cJSON_AddFalseToObject(json, "prunes");
        scope = cJSON_AddObjectToObject(json, "queued");
    }
    cJSON_AddItemToObject(scope, "names", cJSON_Duplicate(report->names, true));
    cJSON_AddBoolToObject(scope, "prunes", report->prunes);
    cJSON_AddItemToObject(json, "jobs", cJSON_Duplicate(report->jobs, true));
    cJSON_AddItemToObject(json, "jobs_need", cJSON_Duplicate(report->needs, true));
    if (report->is_tentative)
        cJSON_AddTrueToObject(json, "tentative");
    if (report->has_changed)
        cJSON_AddTrueToObject(json, "changed");
    cJSON_AddBoolToObject(json, "changes_left", report->has_changes_left);
    cJSON_AddBoolToObject(json, "stuck", report->is_stuck);
    cJSON_AddStringToObject(json, "at_entry", report->entry);
    cJSON_AddStringToObject(json, "file_digest", report->file_digest);
    add_process(json);
    return hive_json_print_and_delete(json);
}

/* Returns true if the process of a report is known to have ended, as after Ctrl-C on this machine. The leader
 * notices that only after some seconds. */
static bool has_process_ended(const cJSON *json)
{
    char *own = name_pid_namespace();
    bool is_here = own && strcmp(own, json_text(json, "pid_namespace")) == 0;
    free(own);
    return is_here && kill((pid_t)cli_number(json, "pid"), 0) != 0 && errno == ESRCH;
}

static bool is_set(const cJSON *json, const char *name)
{
    return cJSON_IsTrue(hive_json_find(json, name));
}

static enum run_phase read_phase(const cJSON *json)
{
    enum run_phase phase = RUN_WAITING;
    while (phase < RUN_FAILED && strcmp(phase_names[phase], json_text(json, "phase")) != 0)
        phase++;
    if (phase < RUN_DONE && (is_set(json, "silent") || has_process_ended(json)))
        return RUN_FAILED;
    return phase;
}

struct run_report run_report_read(const cJSON *json)
{
    const cJSON *queued = hive_json_find(json, "queued"), *scope = queued ? queued : json;
    struct run_report report = {
        .number = cli_number(json, "run"),
        .phase = read_phase(json),
        .names = cJSON_GetObjectItemCaseSensitive(scope, "names"),
        .jobs = cJSON_GetObjectItemCaseSensitive(json, "jobs"),
        .needs = cJSON_GetObjectItemCaseSensitive(json, "jobs_need"),
        .prunes = is_set(scope, "prunes"),
        .is_queued = queued,
        .is_tentative = is_set(json, "tentative"),
        .has_changed = is_set(json, "changed"),
        .has_changes_left = is_set(json, "changes_left"),
        .is_stuck = is_set(json, "stuck"),
        .entry = json_text(json, "at_entry"),
        .pid = cli_number(json, "pid"),
        .host = json_text(json, "client_host"),
    };
    snprintf(report.file_digest, sizeof report.file_digest, "%s", json_text(json, "file_digest"));
    return report;
}

bool run_report_may_change(const struct run_report *report, const cJSON *names)
{
    const cJSON *name;
    cJSON_ArrayForEach(name, names)
        if (report->prunes || (cJSON_IsString(name) && json_list_has(report->names, name->valuestring)))
            return true;
    return false;
}

bool run_reports_overlap(const struct run_report *one, const struct run_report *other)
{
    return one->prunes || other->prunes || run_report_may_change(one, other->names);
}
