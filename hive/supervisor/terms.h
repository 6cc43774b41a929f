/* What an attempt has besides its description: the terms of the leader's order, and the restarts that its
 * drone has made. Both are kept in the task's directory, for the supervisor and for a later drone.
 * Thread-safe. */
#ifndef SUPERVISOR_TERMS_H
#define SUPERVISOR_TERMS_H

#include <cjson/cJSON.h>

#include "client/drone_features.h"
#include "supervisor/task_directory.h"

#define TASK_DATA_NAME_BYTES 96

/* All zero in an order of version 1.0.0. */
struct task_terms {
    /* With protocol 2, the start is reported apart from readiness, and changes are reported at once. */
    int protocol;
    /* See task_terms_keep_ms. */
    bool has_keep;
    int64_t keep_ms;
    /* When the drone restarts the program if it reaches no leader. */
    enum fsm_restart restart;
    /* The name of its lasting directory, and the id of the store in which the leader expects it; or empty. */
    char data[TASK_DATA_NAME_BYTES], store[DRONE_STORE_BYTES];
    /* That the directory must have; 0: any, and it is created if it is missing. */
    uint64_t generation;
};

/* Reads the fields of an order. 0 or -EINVAL. */
int task_terms_parse(const cJSON *order, struct task_terms *terms, struct hive_error *error);

bool task_terms_is_data_name(const char *text);

/* How long the program runs without its drone, or on a drone that is refused; INT64_MAX: for ever. */
int64_t task_terms_keep_ms(const struct task_terms *terms, int64_t default_ms);

struct task_restarts {
    /* All of them, and those since the program last ran well. */
    int count, in_a_row;
    /* Of the last run. The next one gets the same ports, since the leader knows no others. */
    char ports[HIVE_TASK_PORTS_BYTES], detail[HIVE_ERROR_BYTES];
};

/* These return 0 or a negative errno. A missing file is read as zeros. */
int task_terms_write(const char *directory, const struct task_terms *terms);
int task_terms_read(const char *directory, struct task_terms *terms);
int task_restarts_write(const char *directory, const struct task_restarts *restarts);
int task_restarts_read(const char *directory, struct task_restarts *restarts);

#endif
