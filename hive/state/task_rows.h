/* The rows of the table of tasks. Private to this folder. */
#ifndef STATE_TASK_ROWS_H
#define STATE_TASK_ROWS_H

#include "state/tables.h"

struct task_row {
    RB_ENTRY(task_row) by_number;
    /* Only while it is assigned or running. */
    RB_ENTRY(task_row) by_drone;
    /* Only while it is an unfinished instance. */
    RB_ENTRY(task_row) by_service;
    /* Only while it is an unfinished service or schedule. */
    RB_ENTRY(task_row) by_name;
    /* In one of the three lists. */
    TAILQ_ENTRY(task_row) link;
    /* See struct dump. */
    uint64_t dump;
    /* Its position among all tasks that ever finished, from 1; 0: unfinished. */
    uint64_t end;
    /* All texts are owned. */
    struct fsm_task task;
};

RB_HEAD(task_tree, task_row);
RB_HEAD(drone_tasks, task_row);
RB_HEAD(instance_tree, task_row);
RB_HEAD(name_tree, task_row);
TAILQ_HEAD(task_list, task_row);

/* Ordered by their end. Only the newest are kept. */
struct finished_tasks {
    struct task_list rows;
    size_t count;
    uint64_t bytes; /* sum of row_bytes */
};

struct tasks {
    struct task_tree rows;
    size_t count;
    struct drone_tasks on_drones;
    struct instance_tree instances;
    struct name_tree names;
    /* Ordered by number. */
    struct task_list unfinished;
    uint64_t unfinished_bytes; /* sum of row_bytes */
    /* Users without the token can submit texts, which must not make the cluster forget programs. */
    struct finished_tasks texts, programs;
    uint64_t finished_ever;
    struct fsm_task_counts counts;
    /* The next row of the dump. */
    struct task_row *dump_next;
};

RB_PROTOTYPE(instance_tree, task_row, by_service, row_compare_service)
RB_PROTOTYPE(name_tree, task_row, by_name, row_compare_name)
RB_PROTOTYPE(task_tree, task_row, by_number, row_compare)
RB_PROTOTYPE(drone_tasks, task_row, by_drone, row_compare_drone)

/* ---- tasks.c ---- */

/* What counts against the limits in bytes: what the client sent, and an estimate of the rest. It is the same
 * on all queens, and changes only with the description of a service. */
uint64_t task_row_bytes(const struct task_row *row);
struct task_row *task_row_find(struct tasks *tasks, uint64_t number);
/* The first unfinished instance of the service, or the one after `row`; NULL: there is none. */
struct task_row *task_row_next_instance(const struct fsm *fsm, uint64_t service, struct task_row *row);
/* The counter for tasks of that state. */
uint64_t *task_count_of(struct fsm_task_counts *counts, enum fsm_task_state state);
bool task_state_is_on_drone(enum fsm_task_state state);
struct bytes_reader task_events_of(const struct fsm_task *task);
/* The number of events, or -1 if the bytes are none. */
int task_count_events(struct bytes_reader events);
/* An instance was added to its service (1), or is finished or stopping (-1). */
void task_row_count_instance(struct fsm *fsm, const struct task_row *row, int change);
struct finished_tasks *task_row_add_finished(struct tasks *tasks, struct task_row *row);
/* Adds a task. `origin` is its service, its schedule, the finished task that it repeats, or NULL. */
void task_row_add(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  const struct fsm_task *origin, struct fsm_result *result);
void task_row_add_instance(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                           const struct fsm_task *service, struct fsm_result *result);
void task_row_stop(struct fsm *fsm, struct task_row *row, int64_t time_ms);

/* ---- task_changes.c ---- */

void task_row_revise(struct fsm *fsm, uint64_t index, struct task_row *service,
                     const struct fsm_command *command, struct fsm_result *result);
/* False if it is not on a draining drone. */
bool task_row_move(struct fsm *fsm, struct task_row *row);
bool task_row_has_room_for_change(const struct tasks *tasks, const struct task_row *row,
                                  const struct fsm_command *command);
void task_row_replace_program(struct fsm *fsm, uint64_t index, struct task_row *row,
                              const struct fsm_command *command);

/* ---- task_schedules.c ---- */

void task_schedule_set_times(struct fsm_schedule *schedule, struct fsm_bytes cron, struct fsm_bytes zone,
                             int64_t time_ms);
/* It waits for a run that a stopped schedule of the same name has left. */
struct fsm_schedule *task_schedule_create(const struct tasks *tasks, const char *application,
                                          const struct fsm_command *command);
/* The unfinished run of a schedule, or NULL. */
struct task_row *task_schedule_find_run(const struct fsm *fsm, const struct fsm_task *task);
/* Records the result of a task in its schedule, if it has both. */
void task_schedule_take_result(struct fsm *fsm, const struct fsm_task *run);
void task_schedule_add_run(struct fsm *fsm, uint64_t index, struct task_row *schedule, int64_t time_ms,
                           struct fsm_result *result);

/* ---- task_dump.c ---- */

/* Called before the row changes or is removed, so that a dump gets the old version. */
void task_row_save(struct fsm *fsm, struct task_row *row);

/* ---- names.c ---- */

/* The first unfinished service or schedule of this name, or the one after `row`; NULL: there is none. */
struct task_row *task_row_next_named(struct tasks *tasks, const char *name, struct task_row *row);
/* Services and schedules share a name only if they belong to different applications. */
bool names_is_taken(const struct fsm *fsm, struct fsm_bytes application, struct fsm_bytes name);

/* ---- description.c ---- */

/* Empty: none. */
struct fsm_bytes description_application(struct fsm_bytes spec);
bool description_has_data(struct fsm_bytes spec);
/* Before format 5, drones replaced no ports in variables. True if the description needs another form to keep
 * that meaning, which is then in `upgraded`. */
bool description_upgrade(struct fsm_bytes spec, struct hive_buffer *upgraded);

/* ---- revisions.c ---- */

/* Applies description_upgrade to all tasks, and to the revisions of services. */
void revisions_upgrade(struct fsm *fsm);

#endif
