/* The declarations that the files of the controller share; private to them. The controller runs on the
 * leader, sends heartbeats and orders to drones, and proposes the commands that follow from their answers. An
 * order is a request to start, stop or report one task. */
#ifndef SCHEDULER_CONTROL_H
#define SCHEDULER_CONTROL_H

#include <sys/queue.h>

#include "hive/http_client.h"
#include "scheduler/controller.h"
#include "scheduler/data_holders.h"
#include "scheduler/drone_health.h"
#include "scheduler/publisher.h"
#include "scheduler/scheduler.h"
#include "state/bytes.h"

/* The most requests to drones that are begun in one turn of the loop, since each takes up to 0.1 ms. */
#define REQUESTS_AT_ONCE 20

/* The number of HTTP clients over which the drones are spread, since libcurl visits all connections of a
 * client after each request. */
#define CLIENTS 64

/* A step that did not help is tried again after this time. */
#define RETRY_MS 200
/* A drone's refusal is logged only if there was no refusal for this time. */
#define REFUSAL_PAUSE_MS 60000

/* A request to a drone, or a proposal, that has not been answered. */
struct pending_request {
    LIST_ENTRY(pending_request) link;
    struct controller *controller;
    uint64_t task; /* the number of the task, or 0 if the request is about the drone */
    /* The tasks that the drone runs although they are not assigned to it. They are stopped one at a time. */
    uint64_t strays[REQUESTS_AT_ONCE];
    int stray_count;
    bool is_about_strays;
    uint32_t attempt;
    enum fsm_task_state state; /* the state of the task when the request was sent */
    uint32_t local_restarts;   /* the task's restarts by its drone at that time */
    bool has_started;          /* whether the task had started then, ready or not */
    int64_t longest_pause_ms;  /* the limit for the pause before the task's next request */
    int64_t timeout_ms;        /* the wait for the answer, or 0 for one heartbeat interval */
    bool is_program;           /* the task is a program, so its reports have an exit code */
    bool is_old;               /* the task had been running for HIVE_UPDATE_UP_MS or more */
    bool is_stop;              /* the task is to be stopped or moved */
    bool is_sent;              /* it was sent to a drone; otherwise it is a proposal, or waits */
    bool is_first_order;       /* no earlier order of this attempt can have reached the drone */
    bool has_second_key;       /* signed with the drone's key of the second token */
    bool is_comparison;        /* it compares an original with its heir's copy */
    hive_http_done *done;
    char data[FSM_FULL_NAME_BYTES]; /* the key of the data that the request is about */
    struct data_copy copy;          /* the copy as it will be once it is marked */
    char address[HIVE_ADDRESS_BYTES];
};

struct controller {
    struct controller_config config;
    /* The HTTP clients for drones. Each is created for its first request. */
    struct hive_http_client *clients[CLIENTS];
    /* The handles that run the controller when work is due. `soon` is active if work is due now, so that the
     * loop does not block. */
    uv_timer_t timer;
    uv_idle_t soon;
    bool is_stopping;
    /* True if the queen's role or the whole state may have changed. */
    bool is_dirty;
    bool is_leading;
    raft_term term;
    uint64_t cluster; /* the cluster's id: the group in fsm_log_hash */
    unsigned format;  /* the format of the state */
    int64_t due_ms;   /* when the timer expires, or INT64_MAX if it is not set */
    struct drone_health drone_health;
    struct scheduler scheduler;
    struct data_holders data_holders;
    struct publisher *publisher;
    /* The number of the first task that the scheduler must still load before any other work, or 0. */
    uint64_t load_from;
    int64_t homeless_due_ms;
    LIST_HEAD(, pending_request) requests;
    /* The requests that may still be begun, and the proposals that were made, in this turn of the loop. */
    int requests_left, proposals;
    uint64_t turn_end_ns;
    struct shortfalls shortfalls;
    int64_t survey_due_ms; /* when `shortfalls` must be computed again */
    char explanation[HIVE_ERROR_BYTES];
    struct decisions decisions;
};

/* What a drone answers about a task. */
struct drone_report {
    enum fsm_task_state state; /* the task's state, or 0 if the answer has no valid one */
    char detail[HIVE_ERROR_BYTES];
    uint32_t exit_code, signal;
    char ports[HIVE_TASK_PORTS_BYTES];
    bool is_ending, is_ready, is_unhealthy, has_empty_data;
    uint32_t restarts;
};

/* ---- controller.c ---- */

/* Makes sure that the controller runs at `due_ms` at the latest, by setting its timer earlier if
 * necessary. */
void control_run_by(struct controller *controller, int64_t due_ms);
struct pending_request *control_new_request(struct controller *controller, const char *address);
void control_finish_request(struct pending_request *request);
/* Frees the request, and has the scheduler repeat the step of its task, if it has one, after `pause_ms`. */
void control_repeat_after(struct pending_request *request, int64_t pause_ms);
/* Proposes the command to the cluster, and takes over the request, which ends when the answer arrives. */
void control_propose(struct pending_request *request, const struct fsm_command *command);

/* ---- drone_requests.c ---- */

void control_close_clients(struct controller *controller);
/* Writes the key that signs requests to the drone called `name` to `key`, or an empty text if the cluster has
 * no token. Records in the request from which of the two tokens the key is derived. */
void control_find_key(struct pending_request *request, const char *name, char key[HIVE_TOKEN_BYTES]);
/* Sends an HTTP request to the drone at the request's address, signed with the key of the drone called
 * `name`. `body` is JSON or NULL. `done` gets the response, with `request` as its context. */
void control_send_request(struct pending_request *request, const char *name, const char *method,
                          const char *path, const struct hive_buffer *body, hive_http_done *done);
/* Parses a drone's JSON answer about a task into `report`. Leaves `report` as it is if the body is no
 * object. */
void control_read_report(const struct hive_buffer *body, struct drone_report *report);

/* ---- heartbeats.c ---- */

/* Sends the table of published ports to drones that lack it. Returns the time at which more is due. */
int64_t control_publish(struct controller *controller, const struct fsm *fsm, int64_t now_ms);
void control_send_heartbeats(struct controller *controller, int64_t now_ms);
/* Proposes the removal of the drones that count as lost, as far as this turn of the loop allows. */
void control_remove_lost(struct controller *controller, int64_t now_ms);

/* ---- orders.c ---- */

void control_send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                       hive_http_done *done);
/* Sends the next order about a task to its drone: a stop, a query for its state, or a start. A drone answers
 * a repeated start with the task's state. But the start of a program is not repeated once the program runs,
 * since a drone that has lost its data directory would start it again. */
void control_send_task(struct pending_request *request, const struct fsm_task *task,
                       struct live_drone *drone);
/* Creates a request about the task for this drone, and records the task's present state in the request. */
struct pending_request *control_new_task_request(struct controller *controller, const struct fsm_task *task,
                                                 const struct live_drone *drone, int64_t now_ms);

/* ---- order_answers.c ---- */

enum order_outcome {
    ORDER_NEW_STATE,    /* the task has become ready, or has ended */
    ORDER_PROGRESS,     /* its program has started without being ready, or the drone has restarted it */
    ORDER_SAME_STATE,   /* there is nothing to replicate */
    ORDER_CANNOT_START, /* the drone can start no programs: another one gets the task */
    ORDER_REFUSED,      /* the drone is busy or does not know this cluster: reassign after some tries */
    ORDER_NO_REPORT,    /* the answer lacks the state of a started task, which stays on the drone */
    ORDER_UNANSWERED,
};

/* Returns what a drone's answer to `order` means in a cluster with this state format. `status` is the HTTP
 * status, or 0 if there was no answer. The function has no side effects. */
enum order_outcome order_outcome(const struct pending_request *order, int status,
                                 const struct drone_report *report, unsigned format);
/* Handles a drone's answer to an order: proposes the task's new state, reassigns the task, or has the order
 * repeated. It is an hive_http_done whose `context` is the pending request. */
void control_take_answer(struct hive_http_response *response, void *context);
/* Proposes that the request's task, which its drone does not have, becomes pending again, so that another
 * drone can get it. Takes over the request. */
void control_give_back(struct pending_request *request);
/* Handles a live drone's refusal of a task: logs `reason`, avoids the drone for a while, and makes the task
 * pending again. Takes over the request. */
void control_take_refusal(struct pending_request *request, int status, const char *reason);

/* ---- data_requests.c ---- */

/* Handles the digest of a drone's copies of data, which came with a heartbeat. Requests the drone's list of
 * copies if the leader's list is outdated, and otherwise sends a deletion or mark that is due. */
void control_take_copies(struct controller *controller, struct live_drone *drone, const char *digest);
/* Requests the drone's list of copies again. The old list is not used until the new one has arrived. */
void control_refresh_copies(struct controller *controller, struct live_drone *drone);
/* Takes the step SCHEDULER_INHERIT for a task: requests that a drone copies an original for the task, or
 * compares the task's data with the copy of its heir. */
void control_inherit(struct controller *controller, const struct fsm_task *task);
/* Has the task's data marked with its new generation before the task starts. Returns false if the order to
 * start can be sent now. Returns true if the order must wait, and then takes over the request. */
bool control_prepare_data(struct pending_request *request, const struct fsm_task *task,
                          struct live_drone *drone);

#endif
