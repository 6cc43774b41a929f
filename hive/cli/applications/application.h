/* An application file, checked and translated into requests. See docs/applications.md. Thread: main. */
#ifndef CLI_APPLICATION_H
#define CLI_APPLICATION_H

#include "cli/cli.h"
#include "cli/tasks/port_variables.h"

#define APPLICATION_FILE    "hive.yaml"
#define APPLICATION_ENTRIES 256
/* Has the application's name in each of its programs. A task and its owner are thus recorded in one write. */
#define APPLICATION_VARIABLE "HIVE_APPLICATION"

/* A service or a job. */
struct application_entry {
    const char *name;
    const cJSON *node; /* in the tree */
    bool is_service;
    cJSON *request; /* for POST /submit_task; NULL before application_translate */
    struct port_origins port_origins;
};

struct application {
    const char *file, *name;
    char *directory; /* of the files that it names */
    cJSON *tree;
    /* Each comes after those that it depends on. */
    struct application_entry entries[APPLICATION_ENTRIES];
    size_t count;
};

/* All that return an int return 0, or a negative errno with file, line and cause. */

/* Reads the names and their order. `path` is not copied; "-" is standard input. The caller finishes
 * `application` in any case. */
int application_read(struct application *application, const char *path, struct hive_error *error);

/* Makes the request of each entry, and reads the files that it names. */
int application_translate(struct application *application, struct hive_error *error);

void application_finish(struct application *application);

const struct application_entry *application_find(const struct application *application, const char *name);
bool application_depends_on(const struct application_entry *entry, const char *name);

/* Puts file, line and key of the node before the message, and returns -EINVAL. */
int application_locate(const struct application *application, const cJSON *node, struct hive_error *error);

/* Sets the message for a key that Hive does not have, and returns -EINVAL. `nearest` may be NULL. */
int application_refuse_key(const char *key, const char *nearest, struct hive_error *error);

/* The key for a field of a request; or the field, if it has no key of its own. */
const char *application_key_of(const char *field);

/* "exec" or "container" of a request or a task; or NULL. */
const cJSON *application_program(const cJSON *task);

/* The number of ports that a request or a task publishes; 0 for NULL. */
int application_count_ports(const cJSON *task);

/* True if two requests or tasks publish the same port. Either may be NULL. */
bool application_share_port(const cJSON *one, const cJSON *other);

/* Appends a line to the array `lines` for each difference between a task, which may be NULL, and a request.
 * Values of variables and commands of checks are left out, and so are files: see file_differences.h. */
void application_compare(const cJSON *task, const cJSON *request, cJSON *lines);

#define APPLICATION_DATA_TO_COME INT64_MAX

bool application_has_data(const struct application_entry *entry);

/* The answer to GET /data, in which data that the application would take over counts as its own. Without an
 * application, the name is empty. Owned by the caller. */
cJSON *application_list_data(const struct cli *cli, const char *application, enum hive_exit *result);

/* Prints of which of these `directories` the task of the request gets a copy. If it starts empty instead, or
 * belongs to no application, this names the other data of its name, which the user may have meant. */
void application_report_inheritance(const char *application, const cJSON *request, const cJSON *directories);

/* The log index at which the entry's newest data began empty, by the `directories` of GET /data. 0: it has
 * none, or only older or adopted data; APPLICATION_DATA_TO_COME: a part does not exist yet. */
int64_t application_data_index(const struct application *application, const struct application_entry *entry,
                               const cJSON *directories);

/* The condition of a job's data, such as "missing" or "unknown", or NULL if the job can run. The text
 * belongs to `directories`. */
const char *application_data_fault(const struct application *application, const struct application_entry *job,
                                   const cJSON *directories);

#endif
