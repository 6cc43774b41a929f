/* A running drone: keeps itself registered with the queens, and runs the tasks that they send.
 *
 * Threads: created, started, stopped and destroyed by the thread that owns the node; everything else may be
 * called by any thread between creation and destruction. */
#ifndef DRONE_DRONE_H
#define DRONE_DRONE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "drone/drivers.h"
#include "drone/published.h"
#include "drone/task_runner.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/options.h"

struct drone;
struct faults;
struct hive_usage;

struct drone_config {
    /* HOST:PORT at which the queens reach the drone. */
    const char *address;
    const char *name;
    /* HOST:PORT of the queens to register with; at least one. */
    const struct hive_strings *queens;
    /* Where it keeps its record (record.h); or NULL. */
    const char *record_directory;
    /* Tasks at once; > 0. */
    int capacity;
    /* Signs its requests (hive/signature.h); or NULL. */
    const char *key;
    /* From one registration to its renewal; > 0. */
    int64_t register_ms;
    /* Where tasks that run programs are kept; NULL: the drone runs none. */
    const char *program_directory;
    /* Which kinds it runs: programs by themselves, and in containers. */
    bool allow_exec, allow_container;
    /* For containers: see container.h. Or NULL. */
    const char *engine, *run_arguments;
    /* What programs can reserve on this drone, and its labels: "NAME=VALUE,NAME=VALUE…". */
    int cpus;
    int64_t memory_mb;
    const char *labels;
    /* Programs continue when the drone stops, for as long as their terms allow. */
    bool keep_programs;
    /* The longest grace period of programs when the drone stops. */
    int64_t max_grace_ms;
    /* As for ports_parse_range. NULL: the default. */
    const char *task_ports;
    /* NULL: this is a real drone. Otherwise it only simulates its tasks, on this loop (hollow.h). */
    uv_loop_t *hollow;
    /* Or NULL. Must outlive the drone. */
    struct faults *faults;
};

/* Creates a drone, in which nothing runs yet. `labels` must outlive the drone, and if it has a
 * `program_directory`, so must that, `key`, `engine`, `run_arguments` and `task_ports`. */
struct drone *drone_create(const struct drone_config *config);

/* Call it when the node answers HTTP requests: a queen may send a task at once. 0 or a negative errno. */
int drone_start(struct drone *drone, struct hive_error *error);

/* The same for many hollow drones, which share a few threads. They must be stopped together. */
int drones_start_hollow(struct drone *const *drones, size_t count, struct hive_error *error);

/* Refuses new tasks, and begins to stop the programs. Call it again until it returns false: then none is
 * left, and the leader has the results, unless it does not request them in time. */
bool drone_end_programs(struct drone *drone);

/* After drone_end_programs: tells the leader that the drone stops on purpose. */
void drone_leave(struct drone *drone);

/* Stops all threads. When it returns, every call of drone_do_task was answered; later ones are refused.
 * Allowed without a start, and more than once. */
void drone_stop(struct drone *drone);
void drone_destroy(struct drone *drone);

const char *drone_name(const struct drone *drone);

/* True while the drone is registered with a queen. */
bool drone_is_ready(struct drone *drone);
/* The same, with the queen's address, or "". Thread-safe. */
bool drone_queen(struct drone *drone, char queen[HIVE_ADDRESS_BYTES]);

/* What works on this drone, but not as it should. Returns how many there are. */
#define DRONE_WARNINGS 7
size_t drone_warnings(struct drone *drone, struct hive_warning warnings[DRONE_WARNINGS]);

/* Appends the drone's own fields of /healthz, each after a comma. */
void drone_health_json(struct drone *drone, struct hive_buffer *json);

/* See programs_usage. */
void drone_usage(struct drone *drone, struct hive_usage *usage);

/* Runs a task if the queen may order that: see task_runner_submit. */
void drone_do_task(struct drone *drone, struct task_order *order, task_reply *reply, void *context);

/* The same for task_runner_stop_task. Of the order, only id, attempt, cluster, term and grace_ms are used. */
void drone_stop_task(struct drone *drone, const struct task_order *order, task_reply *reply, void *context);

/* Deletes a lasting directory. Of the order, only cluster and term are used. Returns a code of struct
 * task_answer; -EIO comes with a message. Call it on the same thread as drone_do_task. */
int drone_delete_data(struct drone *drone, const struct task_order *order, const char *name,
                      struct hive_error *error);

/* See registration_check_pass. */
int drone_check_pass(struct drone *drone, const char *pass);

/* For the functions of copies.h; NULL: it keeps no data. */
struct copies *drone_copies(const struct drone *drone);
/* An order for copies_mark. Returns the same as drone_delete_data, or -ESTALE. */
int drone_mark_data(struct drone *drone, const struct task_order *order, struct data_mark *mark,
                    struct hive_error *error);

/* See transfers.h. NULL if this drone runs no programs. */
struct transfers *drone_transfers(const struct drone *drone);

/* Calls published_set if the queen may order that. Order, codes and thread are as above. */
int drone_publish(struct drone *drone, const struct task_order *order, const cJSON *table,
                  published_reply *reply, void *context, struct hive_error *error);

/* Returns NULL if the drone runs no programs. */
struct fetcher *drone_fetcher(const struct drone *drone);

/* See task_runner_find. */
void drone_find_task(struct drone *drone, const char *cluster, const char *id, uint32_t attempt,
                     bool is_queen, task_reply *reply, void *context);

/* See task_runner_state. A program's end is known for as long as its output is kept. */
enum fsm_task_state drone_task_state(struct drone *drone, const char *id, uint32_t attempt);

/* See exec_task_directory. NULL if this drone runs no programs, or the task is not of `cluster` (empty: the
 * drone's own). */
char *drone_task_directory(struct drone *drone, const char *cluster, const char *id, uint32_t attempt);

#endif
