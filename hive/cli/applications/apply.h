/* What the two parts of hive apply share: apply.c makes the plan and the changes, and apply_waits.c waits for
 * their effects. Functions that return an exit status print their errors. Thread: main. */
#ifndef CLI_APPLICATIONS_APPLY_H
#define CLI_APPLICATIONS_APPLY_H

#include "cli/applications/application.h"
#include "cli/applications/runs.h"
#include "cli/tasks/wait.h"
#include "hive/json.h"

enum action { KEEP, CREATE, UPDATE, REPLACE, STOP, LEAVE };

/* What is to be done for the entry with the same index. */
struct step {
    enum action action;
    cJSON *task, *differences; /* `task` is the existing task, or NULL for CREATE */
    char id[HIVE_ID_BYTES];
    int revision;
    bool is_taken, is_ready;
    bool has_shortfall; /* the service was up, but not as wanted, and a warning was printed */
    bool was_up;        /* the service is unchanged, and was up when this run made one of its plans */
    bool has_ended;     /* for hive down: the task and all that depend on it have ended */
    /* The newest application_data_index() of the entry and of all that it depends on, also indirectly. */
    int64_t data_index;
};

struct apply {
    struct cli cli;
    bool must_wait, is_dry, must_prune, is_check;
    const char *file;
    struct cli_wait wait;
    struct application application;
    struct step steps[APPLICATION_ENTRIES];
    cJSON *others;  /* the unfinished tasks of the application that no step has */
    cJSON *foreign; /* the listed tasks outside the application that publish ports */
    int ports;      /* the ports that the cluster will publish after the steps checked so far */
    struct apply_run run;
    cJSON *report;
    cJSON *data; /* the answer to GET /data, once an entry has needed it */
    bool has_changed;
};

/* Returns true if a task or a request is a job that runs once, and not a service or schedule. */
static inline bool runs_once(const cJSON *task)
{
    return !hive_json_has(task, "replicas") && !hive_json_has(task, "schedule");
}

/* Returns true if the entry is a service with `replicas: 0`. */
static inline bool wants_no_instances(const struct application_entry *entry)
{
    return entry->is_service && hive_json_find(entry->request, "replicas")->valueint == 0;
}

/* Returns true if all instances of the service are up, and none is being changed or moved. */
static inline bool is_steady(const struct hive_task *service)
{
    return strcmp(service->phase, "steady") == 0;
}

/* Records for the next report the jobs that this run has started or kept, and whose end it has yet to see. */
void apply_list_awaited_jobs(struct apply *apply);

/* Waits until the task of the step, which is being stopped, has ended. */
enum hive_exit apply_await_end(struct apply *apply, const struct step *step);
/* Waits until the service of entry `index` is up, or its job has succeeded, unless the run has seen that. */
enum hive_exit apply_await_entry(struct apply *apply, size_t index);
/* Waits for all entries. With --wait, a service that has gone down during this run comes after the others,
 * and gets one more attempt. The caller deletes `wait.earlier_tasks` at the end of the run. */
enum hive_exit apply_await_entries(struct apply *apply);
/* Looks once more at the services that the run has seen up. A service that is down gets one more attempt,
 * and is awaited until the leader no longer calls it failing. After any wait, a last pass fails the run if
 * a service is in a new crash loop. A service that another command has changed is left out. */
enum hive_exit apply_check_services_again(struct apply *apply);
/* Waits for the condition of the data of the jobs that this run has not started, and fails if any is
 * unusable. Neither a schedule nor an unchanged job is started, so nothing else reveals that its data is
 * lost. */
enum hive_exit apply_check_data_of_jobs(const struct apply *apply);

#endif
