/* Polls the leader for the tasks while their screen is open, and keeps what outlasts that screen: filter,
 * order and selection. There are two more without keys, for the main screen: the newest tasks, if
 * it is large, and those that the drones have. Never blocks; one thread. */
#ifndef UI_TASK_POLLER_H
#define UI_TASK_POLLER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/http_client.h"
#include "model/service_events.h"
#include "model/task_list.h"
#include "model/task_order.h"
#include "source/source.h"
#include "ui/ui.h"

#define TASKS_PAGE       500   /* tasks per request */
#define TASKS_TIMEOUT_MS 3000  /* of a request */
#define TASKS_REASONS_MS 5000  /* between two listings while tasks wait and nothing else changes */
#define TASKS_ALL_MS     30000 /* between two complete listings, which find tasks that were deleted */

/* From this height on, a wide main screen shows the newest tasks. */
#define TASKS_TAIL_ROWS 36
#define TASKS_TAIL_MOST 100

struct tasks {
    /* The newest tasks, without keys; `is_shown` if the screen has room for them. */
    bool is_tail, is_shown;
    /* Only unfinished tasks, without keys. */
    bool is_unfinished;
    /* Not owned; without a client, nothing is requested. */
    struct hive_http_client *client;
    const struct source *source;
    const struct model *model;

    struct task_list list;
    /* Owned, without the tasks: those that match the filter, in their order. */
    struct task **shown;
    size_t shown_count;
    bool is_wanted;
    /* Something has changed; cleared when it was drawn. */
    bool has_news;

    /* The last entry that the leader had applied before this listing: tasks change only by entries. 0:
     * list again. */
    uint64_t applied;
    /* A page, or the details, were requested. */
    bool is_under_way, is_detail_under_way;
    /* All tasks were listed at least once, and, unless `is_tail`, none were taken from a partial list
     * since. */
    bool is_complete;
    /* Monotonic times: the start of this listing, the earliest start of the next one, the start of the
     * last one of all tasks (0: never), and the end of the last one. */
    int64_t begun_ms, next_ms, all_ms, listed_ms;
    /* `listed_ms` as a unix time, by the leader's clock. */
    int64_t listed_unix_ms;
    /* Between two listings, at least. */
    int64_t pause_ms;
    /* The leader; empty: there is none. */
    char address[HIVE_ADDRESS_BYTES];
    /* Why the last request failed; empty: it did not. */
    char problem[HIVE_ERROR_BYTES];

    /* For tasks_report_services: a listing has ended; and, if `is_unfinished`, what it has seen. */
    bool has_new_listing;
    struct service_events services;
    /* Monotonic: when the tasks have got their usage, and when the model has got their names. */
    int64_t measured_ms, named_ms;

    enum task_order order;
    enum task_filter filter;
    /* The number of the selected task; 0: the first row. */
    uint64_t selected;
    /* A task that had ended, and the one that it was restarted as, until that is listed; else 0. */
    uint64_t restarted, successor;
    /* The selected task with its whole text, while its details are shown; number 0: not received yet. */
    struct task details;
};

void tasks_init(struct tasks *tasks, struct hive_http_client *client, const struct source *source,
                const struct model *model);

/* Call after the client was destroyed. */
void tasks_finish(struct tasks *tasks);

/* Sends the requests that are due. Returns when to call again, in milliseconds; -1: after the next answer,
 * or not at all. */
int tasks_turn(struct tasks *tasks, const struct ui *ui);

/* Adds the events of services and the names of running tasks, from whichever list has been fetched. */
void tasks_report_services(const struct ui *ui, struct model *model);

/* The selected task stays only if it fits. */
void tasks_set_filter(struct tasks *tasks, enum task_filter filter);

/* Selects this task, or the service that it is an instance of, also before it is listed. */
void tasks_go_to(struct tasks *tasks, const struct task *task);

/* Selects a task that the leader has just accepted. The task is added to the list at once, because keys would
 * otherwise act on an older task until the next listing. */
void tasks_go_to_submitted(struct tasks *tasks, const char *id, const char *name, bool is_service);

/* Selects the newest task of `unfinished` that does not run or does not stay up, if there is one. */
void tasks_go_to_troubled(struct tasks *tasks, const struct tasks *unfinished);

/* A task that had ended was restarted as `successor`. Once that is listed, the selection moves there, unless
 * the user has moved it or the filter hides the new task. */
void tasks_follow(struct tasks *tasks, uint64_t restarted, uint64_t successor);

/* Applies filter and order again. */
void tasks_update(struct tasks *tasks);

/* The index of the selected task among those shown; 0 if there are none. */
size_t tasks_selected(const struct tasks *tasks);

/* The selected task; NULL if there are none. */
const struct task *tasks_find_selected(const struct tasks *tasks);

/* The selection stays on its task when new ones arrive, also in the first row. */
void tasks_keep_selected(struct tasks *tasks);

/* For a search: see task_has. */
bool tasks_has_text(const struct tasks *tasks, const struct task *task, const char *text);

/* The name of the task's drone, which the leader may know only by its address. Or empty. */
const char *tasks_drone(const struct tasks *tasks, const struct task *task);

/* The same task with the number of its instances, if it is a service that `tasks` has in its list. */
const struct task *tasks_with_instances(const struct tasks *tasks, const struct task *task);

/* How far the leader's clock, which the times of tasks are from, is ahead of ours. */
int64_t tasks_clock_ms(const struct tasks *tasks);

/* The list cannot be updated: there is no leader, or the last request has failed. */
bool tasks_is_stale(const struct tasks *tasks);

/* The unix time of the list, by the leader's clock. It stands still while the list is stale. */
int64_t tasks_now_ms(const struct tasks *tasks);

#endif
