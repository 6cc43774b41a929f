/* What the files of the controller share. Private to them. */
#ifndef SCHEDULER_CONTROL_H
#define SCHEDULER_CONTROL_H

#include <sys/queue.h>

#include "hive/http_client.h"
#include "scheduler/controller.h"
#include "scheduler/drone_health.h"
#include "scheduler/publisher.h"
#include "scheduler/scheduler.h"
#include "state/bytes.h"

/* Requests to drones that are begun in one turn of the loop: each takes up to 0.1 ms. The others follow. */
#define REQUESTS_AT_ONCE 20

/* Number of HTTP clients that share the drones: libcurl visits all connections of a client after each
 * request. */
#define CLIENTS 64

/* A step that did not help is tried again after this time. */
#define RETRY_MS 200
/* A refusal of a drone is logged if there was none for this time. */
#define REFUSAL_PAUSE_MS 60000

/* A request to a drone, or a proposal, that has not been answered. */
struct pending_request {
    LIST_ENTRY(pending_request) link;
    struct controller *controller;
    uint64_t task; /* 0: it is about the drone */
    /* Tasks that are not the drone's, and are stopped one after the other. */
    uint64_t strays[REQUESTS_AT_ONCE];
    int stray_count;
    bool is_about_strays;
    uint32_t attempt;
    enum fsm_task_state state; /* of the task when this was sent */
    uint32_t local_restarts;   /* the same */
    bool has_started;          /* the same, whether it is ready or not */
    int64_t longest_pause_ms;  /* before the next request about the task */
    int64_t timeout_ms;        /* for the answer of the drone; 0: one heartbeat interval */
    bool is_program;           /* its reports have an exit code */
    bool is_old;               /* it had begun to run HIVE_UPDATE_UP_MS or more before */
    bool is_stop;              /* the task is to be stopped or moved */
    bool is_sent;              /* to a drone; else it is a proposal, or waits to be sent */
    bool is_first_order;       /* no earlier order of this attempt can have reached the drone */
    bool has_second_key;       /* signed with the drone's key of the second token */
    bool is_comparison;        /* of data with its heir's copy */
    hive_http_done *done;
    char data[FSM_FULL_NAME_BYTES]; /* that is being marked or deleted */
    struct data_copy copy;          /* as it is once it is marked */
    char address[HIVE_ADDRESS_BYTES];
};

struct controller {
    struct controller_config config;
    /* Each is created for its first request. */
    struct hive_http_client *clients[CLIENTS];
    /* When something is due: `soon` is active if that is now, so that the loop does not block. */
    uv_timer_t timer;
    uv_idle_t soon;
    bool is_stopping;
    /* The role or the whole state may have changed. */
    bool is_dirty;
    bool is_leading;
    raft_term term;
    uint64_t cluster; /* as fsm_log_hash's group */
    unsigned format;  /* of the state */
    int64_t due_ms;   /* when the timer expires; INT64_MAX: it is not set */
    struct drone_health drone_health;
    struct scheduler scheduler;
    struct publisher *publisher;
    /* The scheduler gets all tasks from this number on, before anything else is done; 0: it has them. */
    uint64_t load_from;
    int64_t homeless_due_ms;
    LIST_HEAD(, pending_request) requests;
    /* In this turn of the loop. */
    int requests_left, proposals;
    uint64_t turn_end_ns;
    struct shortfalls shortfalls;
    int64_t survey_due_ms; /* when they are outdated */
    char explanation[HIVE_ERROR_BYTES];
};

/* What a drone answers about a task. */
struct drone_report {
    enum fsm_task_state state; /* 0: it makes no sense */
    char detail[HIVE_ERROR_BYTES];
    uint32_t exit_code, signal;
    char ports[HIVE_TASK_PORTS_BYTES];
    bool is_ending, is_ready, is_unhealthy, has_empty_data;
    uint32_t restarts;
};

/* ---- controller.c ---- */

/* Something is due at that time: the timer may be set to a later one. */
void control_run_by(struct controller *controller, int64_t due_ms);
struct pending_request *control_new_request(struct controller *controller, const char *address);
void control_finish_request(struct pending_request *request);
/* Ends the request. The step of its task, if it has one, is repeated after the pause. */
void control_repeat_after(struct pending_request *request, int64_t pause_ms);
void control_propose(struct pending_request *request, const struct fsm_command *command);

/* ---- drone_requests.c ---- */

void control_close_clients(struct controller *controller);
/* The drone's own key; empty if there is no token. */
void control_find_key(struct pending_request *request, const char *name, char key[HIVE_TOKEN_BYTES]);
/* Sends to a drone, signed with its key. */
void control_send_request(struct pending_request *request, const char *name, const char *method,
                          const char *path, const struct hive_buffer *body, hive_http_done *done);
void control_read_report(const struct hive_buffer *body, struct drone_report *report);

/* ---- heartbeats.c ---- */

/* Sends the table to drones that lack it. Returns when more is due. */
int64_t control_publish(struct controller *controller, const struct fsm *fsm, int64_t now_ms);
void control_send_heartbeats(struct controller *controller, int64_t now_ms);
void control_remove_lost(struct controller *controller, int64_t now_ms);

/* ---- orders.c ---- */

void control_send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                       hive_http_done *done);
/* Sends the task to its drone. The answer to a repeated order is the task's state, but the order of a program
 * is not repeated once it runs: a drone that has lost its data would start it again. */
void control_send_task(struct pending_request *request, const struct fsm_task *task,
                       struct live_drone *drone);
struct pending_request *control_new_task_request(struct controller *controller, const struct fsm_task *task,
                                                 const struct live_drone *drone, int64_t now_ms);

/* ---- order_answers.c ---- */

enum order_outcome {
    ORDER_NEW_STATE,    /* the task has become ready, or has ended */
    ORDER_PROGRESS,     /* its program has started without being ready, or the drone has restarted it */
    ORDER_SAME_STATE,   /* there is nothing to replicate */
    ORDER_CANNOT_START, /* the drone can start no programs: another one gets the task */
    ORDER_REFUSED,      /* the drone is busy, or does not know this cluster yet: the same, after some tries */
    ORDER_NO_REPORT,    /* the answer lacks the state of a task that has started, and so stays there */
    ORDER_UNANSWERED,
};

/* What the answer with this HTTP status (0: none) means in a cluster of this state format. Pure. */
enum order_outcome order_outcome(const struct pending_request *order, int status,
                                 const struct drone_report *report, unsigned format);
/* The hive_http_done of an order; `context` is its request. */
void control_take_answer(struct hive_http_response *response, void *context);
/* The drone does not have the task: another one shall get it. */
void control_give_back(struct pending_request *request);
/* The drone is alive, and does not take the task. */
void control_take_refusal(struct pending_request *request, int status, const char *reason);

/* ---- data_requests.c ---- */

/* After a heartbeat, which has this digest of the drone's copies. */
void control_take_copies(struct controller *controller, struct live_drone *drone, const char *digest);
/* The drone's list is not used until it was requested again. */
void control_refresh_copies(struct controller *controller, struct live_drone *drone);
/* Takes the step SCHEDULER_INHERIT. */
void control_inherit(struct controller *controller, const struct fsm_task *task);
/* True if the order to start the task must wait for its data. The request is taken then. */
bool control_prepare_data(struct pending_request *request, const struct fsm_task *task,
                          struct live_drone *drone);

#endif
