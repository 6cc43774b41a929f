/* What a task of the kind "exec" runs, as JSON:
 *
 *     {"argv": ["PROGRAM", "ARGUMENT"…], "env": {"NAME": "VALUE"…}, "cwd": "/…", "user": "NAME",
 *      "timeout_s": N, "grace_s": N, "ports": ["NAME"…], "check": "COMMAND", …}
 *
 * Only argv is required; share/task.schema.json describes all fields. Some are only checked here, since they
 * are for the scheduler. Queens check it before they accept a task, and drones before they run it.
 * Thread-safe. */
#ifndef DRONE_EXEC_SPEC_H
#define DRONE_EXEC_SPEC_H

#include <cjson/cJSON.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* The fields that have the same meaning for a container. */
#define EXEC_SPEC_SHARED_FIELDS                                                                              \
    "timeout_s", "grace_s", "ports", "publish", "cpus", "memory_mb", "labels", "placement", "check",         \
        "check_http", "check_tcp", "check_port", "check_timeout_s", "start_timeout_s", "order", "data",      \
        "lost_after_s", "tty", "pipe", "files"

/* The variable with the path of a lasting directory. */
#define EXEC_SPEC_DATA "HIVE_DATA"

enum check_kind { CHECK_NONE, CHECK_COMMAND, CHECK_HTTP, CHECK_TCP };

struct check_spec {
    enum check_kind kind;
    /* The shell command, or the path of the request. */
    const char *text;
    /* For HTTP and TCP: one of the task's ports, or if that is NULL, a fixed one. */
    const char *port_name;
    int64_t port;
    /* For one check, and until the first success. */
    int64_t timeout_ms, start_timeout_ms;
};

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
    /* For its own directory (base/task_files.h); or NULL. */
    const cJSON *files;
    struct check_spec check;
    /* Its output is a terminal; or a client sends its input, and its errors are kept apart. */
    bool has_tty, is_piped;
    /* Reserved on the drone, and the program's limits if the drone can set any; 0: none. */
    int64_t cpus_milli, memory_mb;
};

/* 0, or -EINVAL and a message that names the field. In both cases, release with exec_spec_finish. */
int exec_spec_read(const cJSON *json, struct exec_spec *spec, struct hive_error *error);
void exec_spec_finish(struct exec_spec *spec);

/* The same from a file of the directory, with any negative errno. The caller releases the document, too. */
int exec_spec_load(const char *directory, const char *name, cJSON **document, struct exec_spec *spec);

/* The text with each $NAME replaced by the value, since there is no shell that would do that. Owned by the
 * caller. */
char *exec_spec_expand(const char *text, const char *name, const char *value);

/* Appends the program and its arguments, quoted as for a shell. Anything else than a
 * valid specification gives nothing. */
void exec_spec_command_line(const char *json, size_t bytes, struct hive_buffer *text);

#endif
