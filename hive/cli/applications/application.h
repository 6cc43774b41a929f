/* An application file, checked and translated into requests. See docs/applications.md. Thread: main. */
#ifndef CLI_APPLICATION_H
#define CLI_APPLICATION_H

#include "cli/cli.h"
#include "cli/tasks/port_variables.h"

#define APPLICATION_FILE    "hive.yaml"
#define APPLICATION_ENTRIES 256
/* The variable that holds the application's name in each of its programs. A task and its owner are thus
 * recorded in one write. */
#define APPLICATION_VARIABLE "HIVE_APPLICATION"

/* A service or a job. */
struct application_entry {
    const char *name;
    const cJSON *node; /* the entry's mapping in the application's `tree` */
    bool is_service;
    cJSON *request; /* the body for POST /submit_task; NULL before application_translate() */
    struct port_origins port_origins;
};

struct application {
    const char *file, *name;
    char *directory; /* the base of relative paths in the file */
    cJSON *tree;
    /* The services and jobs, each after those that it depends on. */
    struct application_entry entries[APPLICATION_ENTRIES];
    size_t count;
};

/* The functions that read or check the file return 0, or a negative errno with file, line and cause. */

/* Parses the application file, and finds its name and its entries, which are sorted by their dependencies.
 * `path` is not copied; "-" is standard input. The caller finishes `application` in any case. */
int application_read(struct application *application, const char *path, struct hive_error *error);

/* Builds and checks the request of each entry, and reads the local files that the entry names. */
int application_translate(struct application *application, struct hive_error *error);

void application_finish(struct application *application);

const struct application_entry *application_find(const struct application *application, const char *name);
bool application_depends_on(const struct application_entry *entry, const char *name);

/* Puts the file, line and key of `node` before the message in `error`, and returns -EINVAL. */
int application_locate(const struct application *application, const cJSON *node, struct hive_error *error);

/* Sets the error message for a key that Hive does not have, and returns -EINVAL. `nearest` is a similar key
 * to suggest, or NULL. */
int application_refuse_key(const char *key, const char *nearest, struct hive_error *error);

/* Returns the key that sets this field of a request in an application file, or the field's name if it has no
 * key of its own. */
const char *application_key_of(const char *field);

/* Returns the member "exec" or "container" of a request or a task, or NULL if it has neither. */
const cJSON *application_program(const cJSON *task);

/* Returns the number of ports that a request or a task publishes, or 0 for NULL. */
int application_count_ports(const cJSON *task);

/* True if two requests or tasks publish the same port. Either may be NULL. */
bool application_share_port(const cJSON *one, const cJSON *other);

/* Appends a line to the array `lines` for each difference between a task, which may be NULL, and a request.
 * Values of variables and commands of checks are left out, and so are files: see file_differences.h. */
void application_compare(const cJSON *task, const cJSON *request, cJSON *lines);

#define APPLICATION_DATA_TO_COME INT64_MAX

bool application_has_data(const struct application_entry *entry);

/* Fetches the answer to GET /data, in which data that `application` would inherit counts as its own. For a
 * task without an application, pass an empty name. The caller deletes the result, which is NULL on
 * failure. */
cJSON *application_list_data(const struct cli *cli, const char *application, enum hive_exit *result);

/* Prints a note for each of these `directories` of which the request's task will get a copy. If the task
 * starts with empty data instead, or belongs to no application, the note names other data of the same name,
 * which the user may have meant. */
void application_report_inheritance(const char *application, const cJSON *request, const cJSON *directories);

/* Returns the log index at which the newest of the entry's data directories was created empty, according to
 * the `directories` of GET /data. Returns 0 if the entry has no data, or only data without such an index, as
 * adopted data is. Returns APPLICATION_DATA_TO_COME if a directory does not exist yet. */
int64_t application_data_index(const struct application *application, const struct application_entry *entry,
                               const cJSON *directories);

/* Returns the condition of a job's data if that keeps the job from running, such as "missing" or "unknown".
 * Returns NULL if the job can run. The text belongs to `directories`. */
const char *application_data_fault(const struct application *application, const struct application_entry *job,
                                   const cJSON *directories);

#endif
