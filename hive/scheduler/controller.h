/* Controls drones and tasks. On the leader, it compares the replicated state with the reports of the drones:
 * it sends heartbeats, removes lost drones, assigns pending tasks, and records their progress. All its
 * decisions are commands in the log, like the writes of clients. Everything else it knows can be determined
 * again by a new leader. On followers it only has the list of registered drones.
 *
 * All functions run on the thread of the loop. */
#ifndef SCHEDULER_CONTROLLER_H
#define SCHEDULER_CONTROLLER_H

#include <uv.h>

#include "queen/queen.h"
#include "scheduler/progress.h"
#include "scheduler/shortfall.h"
#include "story/decisions.h"

struct controller;
struct data_holders;
struct hive_usage;

struct controller_config {
    uv_loop_t *loop;
    struct queen *queen;
    const char *token;        /* or NULL; like the next two, must outlive the controller */
    const char *second_token; /* for drones that refuse the key of the first; or NULL */
    const char *address;      /* of this queen */
    struct faults *faults;    /* or NULL */
    int64_t heartbeat_ms, suspect_ms, lost_ms;
    /* Programs are lost with their drone, unless they have data or a time of their own. */
    bool is_loss_final;
};

/* Never NULL. */
struct controller *controller_start(const struct controller_config *config);

/* Nothing is sent any more. The handles are closed when the loop has run again. NULL is allowed. */
void controller_stop(struct controller *controller);

/* Call it after controller_stop, when the loop has run and all proposals were answered. NULL is allowed. */
void controller_destroy(struct controller *controller);

/* ---- for people ---- */

struct drone_status {
    const char *address, *name;
    bool is_suspect;
    /* It gets no more tasks (`hive drain`). */
    bool is_draining;
    /* Since its last answer; -1: none to this leader yet. */
    int64_t silent_ms;
    /* It answers, but takes no orders of this cluster, so its answers do not count in `silent_ms`. */
    bool is_outsider;
    /* Number of its tasks. While it still runs some that were assigned to others since: what it reports. */
    int running;
    /* Reserved by its programs; only the leader knows. */
    int64_t cpus_used_milli, memory_used_mb;
    /* It runs programs, but its release has no projects; only the leader knows. */
    bool lacks_projects;
    /* What the drone warns of, as a JSON array, until the loop runs again; NULL: nothing, or not known. */
    const char *warnings;
};

/* Visits the drones in byte order of their addresses, until `visit` returns false. Only the leader knows more
 * than their registrations. */
void controller_each_drone(struct controller *controller, const char *after,
                           bool (*visit)(const struct drone_status *drone, void *context), void *context);

/* The drone at `address`, without address and name. Returns false if it is unknown. */
bool controller_find_drone(struct controller *controller, const char *address, struct drone_status *drone);

/* The drone at `address` has renewed its registration without a change, so nothing was written. */
void controller_drone_renewed(struct controller *controller, const char *address);

/* That drone reports that its task has ended, become ready or restarted. */
void controller_task_changed(struct controller *controller, const char *address, uint64_t task);

/* A client holds this data (or NULL), perhaps for a move, and may have copied more. Only the word for it depends on that. */
void controller_data_held(struct controller *controller, const struct fsm_data *data, bool is_move,
                          bool has_advanced);

/* For the functions of data_holders.h. */
struct data_holders *controller_data_holders(struct controller *controller);

/* See publisher_check; for a new or changed task. 0 on a follower. */
int controller_check_publish(struct controller *controller, const struct fsm_command *command,
                             struct hive_error *error);

/* See drone_health_lost_ms. */
int64_t controller_lost_ms(struct controller *controller);

/* Why a program is not assigned to a drone; NULL on a follower, which does not know. Valid until the next
 * call. */
const char *controller_explain_pending(struct controller *controller, const struct fsm_task *task);

/* For the functions of data_places.h; NULL on a follower. */
const struct scheduler *controller_scheduler(const struct controller *controller);

/* True if its drone has reported that the task still runs after HIVE_UPDATE_UP_MS. False on a follower. */
bool controller_is_up(struct controller *controller, uint64_t task);
/* How many ready programs of this task or service fail their health check. 0 unless this queen leads. */
uint32_t controller_count_unhealthy(struct controller *controller, const struct fsm_task *task);

/* Adds what the program uses, by the last heartbeat of its drone. A follower adds nothing. */
void controller_add_usage(struct controller *controller, const struct fsm_task *task, struct hive_usage *sum);

/* Both return false on a follower. */
bool controller_service_progress(struct controller *controller, const struct fsm_task *service,
                                 struct service_progress *progress);
bool controller_drain_progress(struct controller *controller, const char *address,
                               struct drain_progress *progress);

/* Adds the warnings about tasks and data. Returns the shortfall_survey behind them. */
const struct shortfalls *controller_add_warnings(struct controller *controller, struct queen_status *status);

/* Returns the recent decisions that this queen has applied, also as a follower. Their times are on the clock
 * of the replicated state. */
const struct decisions *controller_decisions(const struct controller *controller);

#endif
