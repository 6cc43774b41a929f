/* The newest tasks, as the leader lists them. A listing comes in pages, and is complete after the last
 * one. Pure. */
#ifndef MODEL_TASK_LIST_H
#define MODEL_TASK_LIST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/usage.h"
#include "hive/error.h"
#include "hive/limits.h"

#define TASK_LIST_MOST  20000 /* tasks that are kept */
#define TASK_TEXT_BYTES 512   /* of a text that are kept; the details have all of it */

enum task_state {
    TASK_PENDING,
    TASK_ASSIGNED,
    TASK_RUNNING,
    TASK_SUCCEEDED,
    TASK_FAILED,
    TASK_STOPPED,
    TASK_LOST,
    TASK_OTHER, /* of a newer version; or it has ended, and its result was not fetched */
    TASK_HELD,  /* restored from a backup, and not released yet */
    TASK_SERVICE,
    TASK_SCHEDULED,
    TASK_STATES
};
extern const char *const task_state_names[TASK_STATES];
enum task_state task_state_of(const char *name);
/* It will not run any more. */
bool task_is_finished(enum task_state state);

/* Which states are shown. */
enum task_filter { TASKS_ALL, TASKS_WAITING, TASKS_AT_WORK, TASKS_BAD, TASKS_DONE, TASK_FILTERS };
extern const char *const task_filter_names[TASK_FILTERS];
bool task_filter_fits(enum task_filter filter, enum task_state state);

/* A change of the task's state. */
struct task_event {
    int64_t time_ms, attempt;
    char state[16];
    char drone[HIVE_NAME_BYTES];
    /* Why; may be empty. */
    char detail[128];
};

struct task {
    uint64_t number;
    char id[HIVE_ID_BYTES];
    enum task_state state;
    /* As the leader reports it, even if the state is unknown here; or "unreachable". */
    char state_name[16];
    char kind[16];
    /* The name of its drone; empty: none yet. */
    char drone[HIVE_NAME_BYTES];
    int64_t attempt;
    /* Of the last attempt of a program: the exit code, or -1; and the signal that ended it, or 0. */
    int exit_code, signal;
    /* It is being stopped. */
    bool is_stopping, is_unhealthy, is_unreachable;
    /* Of a service: how many instances it should have, and how many of the listed tasks run for it; -1: not
     * counted. Of an instance: the number of its service. */
    int replicas, running;
    /* Of a service: instances that an update has not replaced yet. */
    int outdated;
    uint64_t service;
    /* As in the task's document. `is_halted`: it has an obstacle. */
    bool is_service, is_superseded, is_halted, is_restarted;
    /* Of a service: its order. Of an instance: its data ties it to its drone. */
    bool is_start_first, has_data;
    int revision, rolled_back_from;
    char phase[16];
    /* Owned; may be empty. `published` has addresses, and `ports` words such as "http=41234". */
    char *progress, *published, *ports;
    /* Of a service: how many instances are on lost drones, where they may still run. */
    int unreachable;
    /* Of a service: how many of `running` have the present revision. */
    int renewed;
    /* Set by task_order.c: it is shown under its service, and it replaces an old instance. */
    bool is_nested, is_new;
    struct hive_usage usage;
    /* Of a schedule: the number and state of its latest run, and the Unix time of the next; 0: none. */
    uint64_t last_run;
    enum task_state last_run_state;
    int64_t next_run_ms;
    /* If it runs after many restarts: their number, and the unix time of the last one; else 0. A service has
     * those of the instance that was restarted last. */
    int64_t restarts, restarted_ms;
    /* Unix times; 0: not yet. `restart_ms`: when the next attempt begins. */
    int64_t submitted_ms, assigned_ms, started_ms, finished_ms, restart_ms;
    /* Owned; may be empty. `detail` explains the end of the last attempt, and `waiting_for` why the
     * task does not run yet; a listing has that only for the first ones. */
    char *name, *text, *detail, *waiting_for;
    /* Owned; the oldest first. Only task_parse gets them. */
    struct task_event *events;
    size_t event_count;
    /* The last listing that had this task. */
    unsigned pass;
};
void task_finish(struct task *task);

struct task_list {
    /* Owned, with the tasks; oldest first. */
    struct task **items;
    size_t count, capacity;
    /* Older tasks were dropped. */
    bool is_cut;
    /* The present listing, and the first task that it includes. */
    unsigned pass;
    uint64_t from;
};
void task_list_finish(struct task_list *list);

/* Starts a listing of all tasks, or of those that may have changed. It must begin after the number
 * `*after`. */
void task_list_begin(struct task_list *list, bool of_all, uint64_t *after);

/* Takes a page. `*next` is the number after which the next one begins, or 0 after the last one. -EINVAL:
 * not a page. */
int task_list_take(struct task_list *list, const char *json, size_t bytes, uint64_t *next,
                   struct hive_error *error);

/* Takes copies of the tasks of a list that is more recent. Without `adds_finished`, finished tasks are only
 * updated. Without `has_all_instances`, services keep their number of instances. */
void task_list_merge(struct task_list *list, const struct task_list *newer, bool adds_finished,
                     bool has_all_instances);

/* Drops the oldest tasks beyond `most`. */
void task_list_trim(struct task_list *list, size_t most);

/* Parses one task, and keeps `text_bytes` of its text. */
int task_parse(const char *json, size_t bytes, size_t text_bytes, struct task *task,
               struct hive_error *error);

/* The number in the id of a task; 0: it is none. */
uint64_t task_number(const char *id);

/* The task with that number, or NULL. */
struct task *task_list_find(const struct task_list *list, uint64_t number);

/* It does not run although it should. `now_ms` is by the leader's clock. */
bool task_is_overdue(const struct task *task, int64_t now_ms);

#define TASK_RESULT_BYTES 16

/* How the last attempt has ended: "3", "SIGKILL"; empty: it has not, or was no program. */
void task_result(const struct task *task, char text[TASK_RESULT_BYTES]);

/* It runs after many restarts, and not yet for long enough to count as stable. `now_ms` is by the leader's
 * clock. */
bool task_is_unstable(const struct task *task, int64_t now_ms);

/* It is a service during an update or a rollback. */
bool task_is_changing(const struct task *task);

/* Why the task is in its state, in plain words, unless state and result say it all; or empty. `now_ms` is
 * by the leader's clock. */
void task_reason(const struct task *task, int64_t now_ms, char *text, size_t bytes);

/* What it runs in a word: its name, or the program's; else its id. */
void task_label(const struct task *task, char text[HIVE_NAME_BYTES]);

/* The last column of a list: the name, the reason (task_reason) and the text. */
void task_describe(const struct task *task, int64_t unix_ms, char *text, size_t bytes);

/* A field of the task, or its line in a list, contains the text, in any case. */
bool task_has(const struct task *task, int64_t unix_ms, const char *text);

#endif
