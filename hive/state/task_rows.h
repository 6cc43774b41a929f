/* The rows of the table of tasks. Private to this folder. */
#ifndef STATE_TASK_ROWS_H
#define STATE_TASK_ROWS_H

#include "state/tables.h"

struct task_row {
    RB_ENTRY(task_row) by_number;
    /* The link in `on_drones`, used only while the task is assigned or running. */
    RB_ENTRY(task_row) by_drone;
    /* The link in `instances`, used only while the task is an unfinished instance. */
    RB_ENTRY(task_row) by_service;
    /* The link in `names`, used only while the task is an unfinished service or schedule. */
    RB_ENTRY(task_row) by_name;
    /* The link in one of the lists `unfinished`, `texts` and `programs`. */
    TAILQ_ENTRY(task_row) link;
    /* The link in `index`, and the row's key there: the instance that a ready spare replaces, and the former
     * drone of an instance that is not running. Each is zero for other instances. */
    RB_ENTRY(task_row) by_key;
    uint64_t spare_for;
    struct fsm_bytes former;
    /* The link in `changed`, used only while `is_changed` is true. */
    LIST_ENTRY(task_row) in_changed;
    bool is_changed;
    /* For a service, the number of its instances that are ready and not in `changed`. */
    uint32_t ready_instances;
    /* The number of the last dump that has this row or does not need it; see struct dump. */
    uint64_t dump;
    /* The task's position among all tasks that ever finished, from 1, or 0 if it is unfinished. */
    uint64_t end;
    /* The task. The row owns all of its texts. */
    struct fsm_task task;
};

RB_HEAD(task_tree, task_row);
RB_HEAD(drone_tasks, task_row);
RB_HEAD(instance_tree, task_row);
RB_HEAD(name_tree, task_row);
TAILQ_HEAD(task_list, task_row);

/* A list of finished tasks in the order in which they ended. Only the newest are kept. */
struct finished_tasks {
    struct task_list rows;
    size_t count;
    uint64_t bytes; /* the sum of task_row_bytes */
};

struct tasks {
    struct task_tree rows;
    size_t count;
    struct drone_tasks on_drones;
    struct instance_tree instances;
    struct name_tree names;
    /* The index of instances.c, and the instances that have left it during the present entry. */
    RB_HEAD(instance_index, task_row) index;
    LIST_HEAD(, task_row) changed;
    /* The unfinished tasks, ordered by number. */
    struct task_list unfinished;
    uint64_t unfinished_bytes; /* the sum of task_row_bytes */
    /* The finished tasks, in two lists. Users without the token can submit texts, which must not make the
     * cluster forget programs. */
    struct finished_tasks texts, programs;
    uint64_t finished_ever;
    struct fsm_task_counts counts;
    /* The next row that the running dump writes. */
    struct task_row *dump_next;
};

RB_PROTOTYPE(instance_tree, task_row, by_service, row_compare_service)
RB_PROTOTYPE(name_tree, task_row, by_name, row_compare_name)
RB_PROTOTYPE(task_tree, task_row, by_number, row_compare)
RB_PROTOTYPE(drone_tasks, task_row, by_drone, row_compare_drone)

/* ---- tasks.c ---- */

/* Returns the bytes that a task counts against the limits: what the client sent, and an estimate of the rest.
 * The result is the same on all queens, and changes only with the description of a service. */
uint64_t task_row_bytes(const struct task_row *row);
struct task_row *task_row_find(struct tasks *tasks, uint64_t number);
/* Returns the service's unfinished instance after `row`, or the first one if `row` is NULL. Returns NULL
 * after the last one. */
struct task_row *task_row_next_instance(const struct fsm *fsm, uint64_t service, struct task_row *row);
/* Returns a pointer to the member of `counts` that counts tasks in this state. */
uint64_t *task_count_of(struct fsm_task_counts *counts, enum fsm_task_state state);
bool task_state_is_on_drone(enum fsm_task_state state);
/* Returns a reader over the encoded events of the task. */
struct bytes_reader task_events_of(const struct fsm_task *task);
/* Returns the number of encoded task events in the reader, or -1 if the bytes are not valid events. */
int task_count_events(struct bytes_reader events);
/* Adds `change` to the instance counts of the service that `row` belongs to, if there is one. `change` is 1
 * for a new instance, and -1 for an instance that has finished or begun to stop. */
void task_row_count_instance(struct fsm *fsm, const struct task_row *row, int change);
/* Appends the row to the list of finished texts or of finished programs, and returns that list. */
struct finished_tasks *task_row_add_finished(struct tasks *tasks, struct task_row *row);
/* Adds the task that `command` describes, with `index` as its number. `origin` is the task's service, its
 * schedule, the finished task that it repeats, or NULL. */
void task_row_add(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  const struct fsm_task *origin, struct fsm_result *result);
void task_row_add_instance(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                           const struct fsm_task *service, struct fsm_result *result);
/* Marks the task as stopping. A task that is on no drone ends at once. */
void task_row_stop(struct fsm *fsm, struct task_row *row, int64_t time_ms);

/* ---- task_changes.c ---- */

/* Adds the description in `command` as a new revision of the service, and begins the change to it. Sets the
 * result to FSM_FULL if the table of tasks is far above its limit. */
void task_row_revise(struct fsm *fsm, uint64_t index, struct task_row *service,
                     const struct fsm_command *command, struct fsm_result *result);
/* Marks the task to be moved off its draining drone. Returns false if the task is not on a draining drone. */
bool task_row_move(struct fsm *fsm, struct task_row *row);
/* Returns true if the table of tasks has room to replace the row's description by the one in `command`. */
bool task_row_has_room_for_change(const struct tasks *tasks, const struct task_row *row,
                                  const struct fsm_command *command);
/* Replaces the kind and the description of a task by those in `command`, without keeping a revision. */
void task_row_replace_program(struct fsm *fsm, uint64_t index, struct task_row *row,
                              const struct fsm_command *command);

/* ---- task_schedules.c ---- */

/* Sets the cron expression and the time zone of a schedule. If either changes, due times count from
 * `time_ms`. */
void task_schedule_set_times(struct fsm_schedule *schedule, struct fsm_bytes cron, struct fsm_bytes zone,
                             int64_t time_ms);
/* Allocates the schedule that `command` describes; the caller owns it. If a stopped schedule of the same name
 * and application has left an unfinished run, the new schedule waits for that run. */
struct fsm_schedule *task_schedule_create(const struct tasks *tasks, const char *application,
                                          const struct fsm_command *command);
/* Returns the unfinished run of the schedule `task`, or NULL if there is none or the task is no schedule. */
struct task_row *task_schedule_find_run(const struct fsm *fsm, const struct fsm_task *task);
/* Records the success or failure of a finished run in its schedule. Does nothing for other tasks. */
void task_schedule_take_result(struct fsm *fsm, const struct fsm_task *run);
/* Adds a run of the schedule as a new task. Sets the result to FSM_CONFLICT if the last run is unfinished. */
void task_schedule_add_run(struct fsm *fsm, uint64_t index, struct task_row *schedule, int64_t time_ms,
                           struct fsm_result *result);

/* ---- task_dump.c ---- */

/* Gives a running dump the old version of the row, and calls instances_begin_change. It must be called before
 * the row changes or is removed. */
void task_row_save(struct fsm *fsm, struct task_row *row);

/* ---- instances.c ---- */

/* Counts and indexes a new or loaded row, if it is an unfinished instance. */
void instances_add(struct tasks *tasks, struct task_row *row);
/* Reverts instances_add for a row that is about to change, and puts the row into the list `changed`. */
void instances_begin_change(struct tasks *tasks, struct task_row *row);
/* Counts and indexes the changed rows again. Each public function that changes tasks must call it. */
void instances_end_changes(struct tasks *tasks);

/* ---- names.c ---- */

/* Returns the unfinished service or schedule of this name after `row`, or the first one if `row` is NULL.
 * Returns NULL after the last one. */
struct task_row *task_row_next_named(struct tasks *tasks, const char *name, struct task_row *row);
/* Returns true if an unfinished service or schedule keeps a new one in `application` from having this name.
 * Two of them can share a name only if each belongs to an application, and the applications differ. */
bool names_is_taken(const struct fsm *fsm, struct fsm_bytes application, struct fsm_bytes name);

/* ---- description.c ---- */

/* Returns the application that a description names in its variable HIVE_APPLICATION, or no bytes if it names
 * none. */
struct fsm_bytes description_application(struct fsm_bytes spec);
bool description_has_data(struct fsm_bytes spec);
/* Converts a description from before format 5, when drones did not replace "$PORT_" in variables, so that it
 * keeps that meaning. Returns true if it has appended the new form to `upgraded`, and false if the
 * description stays as it is. */
bool description_upgrade(struct fsm_bytes spec, struct hive_buffer *upgraded);

/* ---- revisions.c ---- */

/* Applies description_upgrade to all tasks, and to the revisions of services. */
void revisions_upgrade(struct fsm *fsm);

#endif
