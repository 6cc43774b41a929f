/* What a task of the kind "exec" runs, as JSON:
 *
 *     {"argv": ["PROGRAM", "ARGUMENT"…], "env": {"NAME": "VALUE"…}, "cwd": "/…", "user": "NAME",
 *      "timeout_s": N, "grace_s": N, "ports": ["NAME"…], "check": "COMMAND", …}
 *
 * Only argv is required; field_table.c has all fields. Queens check it before they accept a task, and drones
 * before they run it. Thread-safe. */
#ifndef DRONE_EXEC_SPEC_H
#define DRONE_EXEC_SPEC_H

#include <cjson/cJSON.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* The variable with the path of a lasting directory. */
#define EXEC_SPEC_DATA "HIVE_DATA"

/* The limit for a whole cluster. */
#define PUBLISHED_PORTS 256

enum check_kind { CHECK_NONE, CHECK_COMMAND, CHECK_HTTP, CHECK_TCP };
enum { EXEC_STOP_ALL, EXEC_STOP_MAIN };
enum { EXEC_SPREAD, EXEC_BINPACK };
enum { EXEC_ANY_ORDER = -1, EXEC_START_FIRST, EXEC_STOP_FIRST };

struct check_spec {
    enum check_kind kind;
    /* The one of these that `kind` names. */
    const char *command, *path;
    bool is_tcp;
    /* For HTTP and TCP: one of the task's ports, or if that is NULL, a fixed one. */
    const char *port_name;
    int64_t port;
    /* For one check, and until the first success. */
    int64_t timeout_ms, start_timeout_ms;
    /* The pause between checks, and how many failures in a row end the program. */
    int64_t interval_ms, retries;
};

struct exec_spec {
    /* Ends with NULL. The array is owned, all texts are the document's. */
    char **argv;
    /* An object with texts; or NULL. */
    const cJSON *env;
    /* See exec_spec_takes_ports. */
    const cJSON *env_without_ports;
    /* An absolute path; NULL: a directory of its own. */
    const char *cwd;
    /* Name or number; NULL: the drone's. */
    const char *user;
    /* The program is stopped after this time; 0: never. */
    int64_t timeout_ms;
    /* From the stop signal to SIGKILL. */
    int64_t grace_ms;
    /* That signal as it was written, or NULL; its number; and which processes get it. */
    const char *stop_signal_name;
    int64_t stop_signal, stop_processes;
    /* The names of ports that the drone chooses, as an array; or NULL. */
    const cJSON *ports;
    /* For its own directory (base/task_files.h); or NULL. */
    const cJSON *files;
    /* Instead of these: the id of a project (state/projects.h); or NULL. */
    const char *project;
    struct check_spec check;
    /* Its output is a terminal; or a client sends its input, and its errors are kept apart. */
    bool has_tty, is_piped;
    /* Reserved on the drone, and the program's limits if the drone can set any; 0: none. */
    int64_t cpus_milli, memory_mb;
    /* For the scheduler: see scheduler/policy.h. */
    const cJSON *publish, *labels, *mounts;
    int64_t placement, order, lost_after_ms;
    bool has_data;
};

/* 0, or -EINVAL and a message that names the field. In both cases, release with exec_spec_finish. */
int exec_spec_read(const cJSON *json, struct exec_spec *spec, struct hive_error *error);
void exec_spec_finish(struct exec_spec *spec);

/* The same from a file of the directory, with any negative errno. The caller releases the document, too. */
int exec_spec_load(const char *directory, const char *name, cJSON **document, struct exec_spec *spec);

/* The text with each $NAME replaced by the value, since there is no shell that would do that. Owned by the
 * caller. */
char *exec_spec_expand(const char *text, const char *name, const char *value);

/* True if $PORT_NAME is replaced in this variable. Descriptions from before 1.2.0 have "*" for all. */
bool exec_spec_takes_ports(const cJSON *env_without_ports, const char *variable);

/* Appends the program and its arguments, quoted as for a shell. Anything else than a
 * valid specification gives nothing. */
void exec_spec_command_line(const char *json, size_t bytes, struct hive_buffer *text);

#endif
