/* What the verbs for tasks have in common. Thread: main. */
#ifndef CLI_TASK_H
#define CLI_TASK_H

#include "cli/cli.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "reports/task.h"

#define CLI_NO_RESULT 125 /* of 'run --wait': no program should use it, as with docker and timeout(1) */

/* It has succeeded, and waits for its next run (--restart always). False for instances, which should not
 * end. */
bool cli_task_is_due_again(const struct hive_task *task);

/* Why an instance of a service has ended, and waits for its restart. */
const char *cli_task_failure(const struct hive_task *task);

/* Requests the task. In any case, the caller deletes `*json`, to which `task` refers. Prints
 * errors. */
enum hive_exit cli_task_get(const struct cli *cli, const char *id, struct hive_task *task, cJSON **json);

/* Reports why the task does not run, unless `explained` is the same reason, which it becomes. False: there is
 * none to report. */
bool cli_task_explain(const struct hive_task *task, char explained[HIVE_ERROR_BYTES]);

/* Returns true if this revision of a service has this state, such as "good". `service` is the answer to
 * GET /tasks/ID. */
bool cli_task_has_revision(const cJSON *service, int revision, const char *state);

/* Returns the revision that has failed if the last change of a service is the leader's own rollback, and
 * otherwise 0. `service` is the answer to GET /tasks/ID. */
int cli_task_failed_revision(const cJSON *service);

/* Waits for the end of the task, and prints its output unless --json was given. INCOMPLETE: the drone has
 * dropped a part before it was read. Unless `*json` is NULL, it and `task` are the last state, for the caller
 * to release, also if the output could not be read. */
enum hive_exit cli_task_follow(const struct cli *cli, const char *id, bool with_input, struct hive_task *task,
                               cJSON **json);

/* All tasks that have not ended, as GET /tasks lists them, for the caller to delete. NULL: see
 * `*exit_status`. Prints errors. */
cJSON *cli_task_unfinished(const struct cli *cli, enum hive_exit *exit_status);

/* How many entries of `json`, a list of tasks, are instances of the service with this id. */
int cli_task_instances(const cJSON *json, const char *service);

/* True if the task is a service with instances that have not ended. One that was stopped has ended at once,
 * but its instances have their grace period. Prints errors, and sets `*exit_status` then. */
bool cli_task_has_instances(const struct cli *cli, const struct hive_task *service,
                            enum hive_exit *exit_status);

/* How many instances of the service with this id run, or with `must_be_up` have stayed up, and are not being
 * stopped. `json` is a list of tasks. */
int cli_task_running_instances(const cJSON *json, const char *service, bool must_be_up);

/* Finds the task that the user means: an id, or a name. Of several tasks with one name, it is a service
 * before its instances (with `is_program`, after them), then one that has not ended, then the newest. Prints
 * errors. */
enum hive_exit cli_task_find(const struct cli *cli, const char *word, bool is_program,
                             char id[HIVE_ID_BYTES]);

/* Prints the id of a submitted task, or the answer if --json was given and nothing waits for the result.
 * Deletes the answer. */
enum hive_exit cli_task_print_id(const struct cli *cli, bool is_waiting, cJSON *answer,
                                 char id[HIVE_ID_BYTES]);

/* Waits until the task is finished. Returns HIVE_EXIT_OK if it succeeded, HIVE_EXIT_FAILED with `*json` if it
 * failed, and HIVE_EXIT_PENDING if it is not finished; otherwise, it could not be read. `*json` is its last
 * known state, for the caller to delete, or NULL. */
enum hive_exit cli_task_await_end(const struct cli *cli, const char *id, cJSON **json);

/* Prints the details of the task, with `must_wait` after its end. */
enum hive_exit cli_task_show(const struct cli *cli, const char *id, bool must_wait);

const char *cli_or_dash(const char *text);

/* For messages: its name, or else its id. */
const char *cli_task_name(const struct hive_task *task);

const char *cli_task_drone(const struct hive_task *task);

/* A task that was asked to stop, but has not ended, no longer counts as running. */
const char *cli_task_state(const struct hive_task *task);

/* The listing of the tasks with this name; of an older queen, all tasks. NULL: an error was printed. */
cJSON *cli_task_named(const struct cli *cli, const char *name, enum hive_exit *exit_status);

#endif
