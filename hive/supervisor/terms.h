/* What an attempt has besides its description: the terms of the leader's order, and the restarts that its
 * drone has made. Both are kept in the task's directory, for the supervisor and for a later drone.
 * Thread-safe. */
#ifndef SUPERVISOR_TERMS_H
#define SUPERVISOR_TERMS_H

#include <cjson/cJSON.h>

#include "reports/drone_features.h"
#include "supervisor/task_directory.h"

#define TASK_DATA_NAME_BYTES 96

/* The conditions under which the leader orders an attempt to run. All are zero in an order of version
 * 1.0.0. */
struct task_terms {
    /* With protocol 2, the start is reported apart from readiness, and changes are reported at once. */
    int protocol;
    /* See task_terms_keep_ms. */
    bool has_keep;
    int64_t keep_ms;
    /* The policy by which the drone restarts the program while it reaches no leader. */
    enum fsm_restart restart;
    /* The task is an instance of a service. The launcher reads this for its warnings. */
    bool is_instance;
    /* The name of the program's lasting directory, and the id of the store in which the leader expects it.
     * Both may be empty. */
    char data[TASK_DATA_NAME_BYTES], store[DRONE_STORE_BYTES];
    /* The generation that the directory must have. With 0, any will do, and a missing directory is
     * created. */
    uint64_t generation;
};

/* Reads the terms from the JSON fields of the leader's order. Returns 0 or -EINVAL. */
int task_terms_parse(const cJSON *order, struct task_terms *terms, struct hive_error *error);

bool task_terms_is_data_name(const char *text);

/* Returns how long the program may keep running without its drone, or on a drone that the queens refuse.
 * Returns `default_ms` if the terms do not say, and INT64_MAX for no limit. */
int64_t task_terms_keep_ms(const struct task_terms *terms, int64_t default_ms);

struct task_restarts {
    /* The number of all restarts, and of those since the program last ran well. */
    int count, in_a_row;
    /* The ports and the result of the last run. The next run gets the same ports, since the leader knows no
     * others. */
    char ports[HIVE_TASK_PORTS_BYTES], detail[HIVE_ERROR_BYTES];
};

/* Saves the terms in the task's `directory`. Returns 0 or a negative errno. */
int task_terms_write(const char *directory, const struct task_terms *terms);
/* Reads the terms from the task's `directory`. A missing file is read as zeros. Returns 0 or a negative
 * errno. */
int task_terms_read(const char *directory, struct task_terms *terms);
/* Saves the restarts in the task's `directory`. Returns 0 or a negative errno. */
int task_restarts_write(const char *directory, const struct task_restarts *restarts);
/* Reads the restarts from the task's `directory`. A missing file is read as zeros. Returns 0 or a negative
 * errno. */
int task_restarts_read(const char *directory, struct task_restarts *restarts);

#endif
