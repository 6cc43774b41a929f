/* What a task of the kind "exec" runs, as JSON:
 *
 *     {"argv": ["PROGRAM", "ARGUMENT"…], "env": {"NAME": "VALUE"…}, "cwd": "/…", "user": "NAME",
 *      "timeout_s": N, "grace_s": N, "check": "COMMAND", "ports": ["NAME"…],
 *      "cpus": N, "memory_mb": N, "labels": ["NAME=VALUE"…], "placement": "spread" or "binpack"}
 *
 * Only argv is required. The last four choose the drone (scheduler/scheduler.h). Queens check it before they
 * accept a task, and drones before they run it. share/task.schema.json says the same. Thread-safe. */
#ifndef DRONE_EXEC_SPEC_H
#define DRONE_EXEC_SPEC_H

#include <cjson/cJSON.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

struct exec_spec {
    /* Ends with NULL. The array is owned, all texts are the document's. */
    char **argv;
    /* An object with texts; or NULL. */
    const cJSON *env;
    /* An absolute path; NULL: a directory of its own. */
    const char *cwd;
    /* Name or number; NULL: the drone's. */
    const char *user;
    /* The program is stopped after this time; 0: never. */
    int64_t timeout_ms;
    /* From SIGTERM to SIGKILL. */
    int64_t grace_ms;
    /* The names of ports that the drone chooses, as an array; or NULL. */
    const cJSON *ports;
    /* A shell command that succeeds while the program is healthy; or NULL. */
    const char *check;
    /* Reserved on the drone, and the program's limits if the drone can set any; 0: none. */
    int64_t cpus_milli, memory_mb;
};

/* 0, or -EINVAL and a message that names the field. In both cases, release with exec_spec_finish. */
int exec_spec_read(const cJSON *json, struct exec_spec *spec, struct hive_error *error);
void exec_spec_finish(struct exec_spec *spec);

/* The same from a file of the directory, with any negative errno. The caller releases the document, too. */
int exec_spec_load(const char *directory, const char *name, cJSON **document, struct exec_spec *spec);

/* Appends the program and its arguments, quoted as for a shell. Anything else than a
 * valid specification gives nothing. */
void exec_spec_command_line(const char *json, size_t bytes, struct hive_buffer *text);

#endif
