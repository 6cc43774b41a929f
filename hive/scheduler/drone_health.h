/* The leader's table of drones: which ones are alive, and which one gets a task. Pure, except for random
 * choices among equal drones. Only the choice of a drone for a task with special needs takes longer with more
 * drones. */
#ifndef SCHEDULER_DRONE_HEALTH_H
#define SCHEDULER_DRONE_HEALTH_H

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/usage.h"
#include "reports/data_copy.h"
#include "reports/drone_features.h"
#include "state/services.h"

/* What a program needs of its drone, and what a drone offers. */
struct resources {
    /* To run programs by themselves, or in containers. */
    bool exec, container;
    int64_t cpus_milli, memory_mb;
    /* "NAME=VALUE,NAME=VALUE…" */
    char labels[HIVE_LABELS_BYTES];
    /* Only of a program: it prefers the drone with the most tasks, so that others stay empty. */
    bool binpack;
    /* See POLICY_PROTOCOL. */
    int protocol;
    /* Lasting data, and its store (struct fsm_data). A program whose store is empty takes any. */
    bool data;
    char store[FSM_STORE_BYTES];
    /* Only of a program: the one drone whose copy of its data it may use; NULL: any. */
    const struct live_drone *drone;
};

/* The drones on which a task has failed lately, once for each time. */
struct failures {
    struct fsm_bytes drones[HIVE_TASK_EVENTS];
    size_t count;
};

/* What a drone has of the table of published ports; for publisher.c. */
struct drone_table {
    /* The version that it has confirmed, and that of a request in progress; 0: none. */
    uint64_t version, sent_version;
    /* Former targets to which it has connections: a JSON array, owned; or NULL. */
    char *draining;
    /* It may have ports open; its last request was answered. */
    bool has_ports, is_reachable;
    /* Of its last heartbeat; see struct drone_features. */
    char unopened[DRONE_UNOPENED_BYTES], unreached[DRONE_UNOPENED_BYTES];
};

/* What a drone has reported of its directories with data; for data_requests.c. */
struct drone_copies {
    /* It can list and mark them; `list` can be used; the last request for it has failed. */
    bool is_supported, is_known, has_failed;
    /* There was a heartbeat since the last change that no task waits for. */
    bool is_due;
    /* The last complete list, and the pages of the next one. Owned. */
    struct data_copies list, incoming;
    /* Identifies the request in progress; NULL: none. */
    const void *request;
};

void drone_copies_clear(struct drone_copies *copies);

struct scheduler_item;

struct live_drone {
    /* ---- for reading ---- */

    /* Owned. */
    char *address, *name;
    /* Owned. For messages: see base/drone_label.h. */
    char *label;
    uint32_t capacity;
    uint64_t registered_index;
    /* It has answered this leader. */
    bool was_seen;
    /* According to that answer, it does not take orders of this cluster. */
    bool is_outsider;
    /* It gets no new tasks. */
    bool is_suspect;
    /* Its removal was proposed. */
    bool is_leaving;
    /* An administrator has requested that it gets no more tasks; see struct fsm_drone. */
    bool is_draining, is_forced;
    /* It still runs tasks that were assigned to others since. It gets no new ones until they have ended. */
    bool has_strays;
    /* It has refused the key of the cluster's token: its key is that of the second one. */
    bool has_second_key;
    /* According to its last answer. `warnings`: a JSON array, owned; NULL: none. */
    struct resources offer;
    int running;
    char *warnings;
    struct hive_usage usage; /* owned */
    struct drone_table table;
    struct drone_copies copies;
    /* Monotonic; at first the time of its registration, or when this queen became leader. */
    int64_t last_seen_ms;
    int64_t renewed_ms; /* the same for its last registration */
    int64_t heartbeat_due_ms;
    /* Since then, it was neither suspect nor draining. */
    int64_t steady_since_ms;
    /* When its drain or this leader has begun, or a copy of its data has last made progress. */
    int64_t advanced_ms;
    /* Until then it gets no tasks, because it has rejected some although it is healthy. */
    int64_t avoid_until_ms;
    /* That holds only for tasks with data, as it has rejected no others. */
    bool is_avoided_only_for_data;
    /* Until then, further refusals are not logged. */
    int64_t refusal_log_ms;
    /* A task whose order has timed out since the last heartbeat; 0: none. */
    uint64_t unanswered_task;
    /* The tasks that the drone has or will get, their number, and what they reserve. */
    LIST_HEAD(, scheduler_item) tasks;
    uint32_t task_count;
    /* Those that it keeps room for; they are part of `task_count`. */
    LIST_HEAD(, scheduler_item) reservations;
    uint32_t reservation_count;
    /* While a drone for an instance is being selected: how many others of its service it has; else 0. */
    uint32_t instances;
    int64_t cpus_used_milli, memory_used_mb;

    /* ---- for drone_health.c ---- */

    RB_ENTRY(live_drone) by_address, by_heartbeat;
    TAILQ_ENTRY(live_drone) by_seen;
    /* A heartbeat was sent and not answered yet; then it is not in the tree by_heartbeat. */
    bool is_asked;
    /* It counts in drone_health.awaited. */
    bool is_awaited;
    /* Heartbeats in a row that have failed. */
    int missed;
    /* See drone_health_renewed. */
    bool has_renewed;
    size_t place; /* in drone_health.drones */
};

RB_HEAD(drone_addresses, live_drone);
RB_HEAD(drone_heartbeats, live_drone);
TAILQ_HEAD(drone_list, live_drone);

struct drone_health {
    /* Set these before the first drone is added. They are for a few drones: with more of them, there is more
     * time between heartbeats, and until a drone is suspect or lost. */
    int64_t heartbeat_ms, suspect_ms, lost_ms;

    struct drone_addresses by_address;
    struct drone_heartbeats by_heartbeat;
    /* Drones that have missed heartbeats: `failing` will be suspect, and `suspect` will be removed. Sorted by
     * last_seen_ms, oldest first. Without a missed heartbeat, an old last_seen_ms proves nothing: this queen
     * may have been too busy to send any. */
    struct drone_list failing, suspect;
    /* After a removal that has failed, the next one is not before this time. */
    int64_t next_removal_ms;
    /* The first `open_count` drones can get tasks. Otherwise, the order has no meaning. */
    struct live_drone **drones;
    size_t count, open_count, allocated;
    /* Drones that have neither answered nor missed the first heartbeat of this leader. */
    size_t awaited;
    int64_t awaited_until_ms;
    /* No open drone has fewer tasks. */
    uint32_t fewest_tasks;
    /* Incremented when a task that no drone could take may fit now. */
    uint64_t news;
};

void drone_health_init(struct drone_health *health);
/* Forgets all drones. They must have no tasks, here and in drone_health_remove. */
void drone_health_clear(struct drone_health *health);

/* Adds a drone, or takes the changes of its registration. Returns it. */
struct live_drone *drone_health_register(struct drone_health *health, const struct fsm_drone *registered,
                                         int64_t now_ms);
void drone_health_remove(struct drone_health *health, struct live_drone *drone);

/* This queen has become leader: all drones get the full time to answer. */
void drone_health_start_leading(struct drone_health *health, int64_t now_ms);

/* True while a new leader waits for the first answers of its drones, for at most `heartbeat_ms`. A choice
 * among drones would favour those that happen to answer first. */
bool drone_health_is_awaiting(const struct drone_health *health, int64_t now_ms);

/* The drone at that address, or NULL. */
struct live_drone *drone_health_find(struct drone_health *health, const char *address);
/* The next one in byte order of the addresses; "": the first. It need not exist. */
struct live_drone *drone_health_after(struct drone_health *health, const char *address);

/* The time between two heartbeats to a drone. */
int64_t drone_health_interval_ms(struct drone_health *health);

/* How long a drone may be silent before it is lost. */
int64_t drone_health_lost_ms(struct drone_health *health);

/* Returns the next drone whose heartbeat is due, which the caller sends; NULL: none. */
struct live_drone *drone_health_ask(struct drone_health *health, int64_t now_ms);
/* The heartbeat was answered. */
void drone_health_seen(struct drone_health *health, struct live_drone *drone, int running,
                       const struct resources *offer, int64_t now_ms);
/* The next heartbeat is due at that time, or earlier. */
void drone_health_ask_by(struct drone_health *health, struct live_drone *drone, int64_t due_ms);
/* The heartbeat has failed: the next one follows soon. */
void drone_health_missed(struct drone_health *health, struct live_drone *drone, int64_t now_ms);
/* The drone has renewed its registration, perhaps after a restart. If it has missed heartbeats, it gets the
 * next one at once, and is not lost unless that fails, too. This happens once until it answers: a drone that
 * can send but not receive must be lost all the same. */
void drone_health_renewed(struct drone_health *health, struct live_drone *drone, int64_t now_ms);
/* It gets no tasks until it answers a heartbeat. This does not change when it is lost. */
void drone_health_suspect(struct drone_health *health, struct live_drone *drone, int64_t now_ms);
/* Another drone answers at its address: it is lost at once. */
void drone_health_replaced(struct drone_health *health, struct live_drone *drone, int64_t now_ms);
/* According to its heartbeat, it still runs tasks that now belong to others. The next heartbeat is due at
 * `due_ms`. */
void drone_health_has_strays(struct drone_health *health, struct live_drone *drone, int64_t due_ms);
/* It has rejected a task, and gets none until then. If that task has data, the cause may be in the data, so
 * the drone remains open to tasks without: else their services would stop instances to make room. */
void drone_health_avoid(struct live_drone *drone, bool has_data, int64_t until_ms);

/* Marks drones that do not answer as suspect. Returns the next one that is lost, whose removal the caller
 * proposes; or NULL. */
struct live_drone *drone_health_judge(struct drone_health *health, int64_t now_ms);
/* The removal has failed. The next one is not before `next_removal_ms`. */
void drone_health_keep(struct drone_health *health, struct live_drone *drone, int64_t next_removal_ms);

/* Selects a drone among those that are healthy, have room and offer what the task needs. NULL: none. The best
 * one is where the task has failed least often: otherwise, a drone on which everything fails would always be
 * the emptiest, and get everything again. Among these, it is the one with the fewest instances of the same
 * service, and then the fewest tasks, at random among equals; or, with `needs->binpack`, the one with the
 * most tasks. `needs` is NULL if it is not a program. */
struct live_drone *drone_health_pick(struct drone_health *health, const struct resources *needs,
                                     const struct failures *failures, int64_t now_ms);

/* True if the drone could take a program with these needs once it has lost the one with `leaving`. */
bool drone_health_fits_instead(const struct live_drone *drone, const struct resources *needs,
                               const struct resources *leaving);
/* True if a drone without `instances` has room for the program, and has been steady since that time. */
bool drone_health_has_empty(const struct drone_health *health, const struct resources *needs,
                            int64_t since_ms);

/* A task was given to the drone (1) or is not there any more (-1). `needs` as above. */
void drone_health_count(struct drone_health *health, struct live_drone *drone, const struct resources *needs,
                        int change);

/* Why a program is pending, for people. NULL: a drone can take it now. */
const char *drone_health_explain(struct drone_health *health, const struct resources *needs);

/* When the next heartbeat or judgement is due. */
int64_t drone_health_due_ms(struct drone_health *health);

#endif
