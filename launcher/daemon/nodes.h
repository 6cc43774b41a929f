/* The nodes of a running cluster: starts, pauses, stops and restarts them as requested, and polls each one
 * until it is ready. The event loop's thread only. */
#ifndef NODES_H
#define NODES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "cluster/cluster.h"
#include "control/network_faults.h"
#include "daemon/node_command.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/limits.h"
#include "hosts/hosts.h"
#include "process/report.h"

/* From SIGTERM to SIGKILL, unless it is extended: see grace.h. */
#define NODES_GRACE_MS 5000

/* ---- what to do with a node ---- */

enum run_state { RUN_DOWN, RUN_RUNNING, RUN_PAUSED };

struct plan {
    enum hive_role role;
    enum run_state wanted, actual;
    /* The process is ended first, whatever is wanted then. */
    bool is_restart;
    /* It is ended by SIGKILL at once. */
    bool is_forced;
    /* SIGTERM and SIGKILL were sent. */
    bool was_terminated, was_killed;
    int64_t terminated_at_ms; /* monotonic */
                              /* After SIGTERM: how long it has been seen waiting for its programs. */
    int64_t extension_ms;
};

enum plan_action { PLAN_NOTHING, PLAN_START, PLAN_TERMINATE, PLAN_KILL, PLAN_PAUSE, PLAN_RESUME };

struct plan_rules {
    /* The whole cluster is ending: queens stay until no drone is left. */
    bool is_ending, has_drones;
    int64_t now_ms; /* monotonic */
};

/* The next action for the node. Lowers `*due_ms` to the time of the one after that, if it depends on time
 * only. */
enum plan_action plan_next(const struct plan *plan, const struct plan_rules *rules, int64_t *due_ms);

/* Records that the action was carried out. */
void plan_record(struct plan *plan, enum plan_action action, int64_t now_ms);

/* Records that the process has ended. True if that was wanted; if not, the node stays down. */
bool plan_record_end(struct plan *plan);

/* The process is up, and is being ended or restarted. */
bool plan_is_ending(const struct plan *plan);

/* Nothing is left to do. */
bool plan_is_settled(const struct plan *plan);

/* ---- all nodes ---- */

/* How far a node is since its start. Polling ends when it has joined. */
enum readiness {
    READINESS_OFF, /* down or paused */
    READINESS_STARTED,
    READINESS_ANSWERS,
    READINESS_READY,
    READINESS_JOINED, /* … and has a vote, if it is a queen */
};

struct nodes;

/* See joining.h. */
struct joining {
    struct hive_change change;
    bool is_pending, is_learner;
    char *admission; /* owned; for the next start, or NULL */
    /* The peer port of the member that has admitted it, until it connects there; or 0. */
    int sponsor;
    size_t turn;
    int failures;
    int64_t again_ms; /* monotonic */
};

/* See grace.h. */
struct grace {
    struct node *node;
    bool is_polling;
    int64_t poll_at_ms; /* monotonic */
};

/* What the node's process does if it is a stopper: see stopper.h. */
enum stopper { STOPPER_NONE, STOPPER_STOPS, STOPPER_KILLS };

struct node {
    struct nodes *nodes;
    struct plan plan;
    /* It was running before under this launcher. */
    bool was_started;
    /* Its readiness was reported. */
    bool is_announced;
    /* Its data directory must be emptied at the next start. */
    bool must_wipe;
    /* Bytes in its log from earlier runs. */
    int64_t log_offset;
    /* Why the last start has failed before there was a process; or empty. */
    struct hive_error start_failure;
    /* Why the signal for the last request could not be sent: a negative errno, or 0. */
    int signal_failure;

    enum readiness readiness;
    /* Why it is not ready, as it reports it, or why its answer is useless; or empty. */
    char reason[HIVE_REASON_BYTES];
    /* Monotonic: since when all its answers were useless; or 0. */
    int64_t useless_since_ms;
    /* Monotonic: when it was started, and reached its readiness. */
    int64_t started_ms, reached_ms;
    int64_t poll_at_ms;
    bool is_polling;

    struct fault_sync faults;
    struct joining joining;
    struct grace grace;
    enum stopper stopper;
    /* The user's second request has ended the node's last process while it was stopping its programs. */
    bool was_cut_short;
};

/* Set by nodes_open; the event loop and the operations read and change the rest. */
struct nodes {
    struct cluster *cluster;
    struct hive_cluster_file *cluster_file; /* of `cluster` */
    const struct node_command_options *command;
    struct report *report;
    struct hive_http_client *client;
    const struct hive_system *sys;
    struct hive_session session; /* with `client` */
    struct hosts *hosts;         /* or NULL */
    char token[HIVE_TOKEN_BYTES];
    /* Owned. As many as the cluster file has, in the same order. An index is valid until nodes are added or
     * removed; what lasts longer keeps the name. */
    struct node **items;
    struct links links;
    /* The wanted writes per second; 0: none. */
    int64_t load_rate;
    /* The leader that the queens last reported, by address, and its term; or empty. */
    char leader[HIVE_ADDRESS_BYTES];
    uint64_t term;
    /* The most that a starting queen has reported. */
    int64_t held_tasks;
    /* The start is complete, and was reported. */
    bool is_ready;
    /* The end of the cluster was requested, and was requested again. */
    bool is_ending, is_killing;
    int64_t ending_since_ms; /* monotonic */
    /* A descriptor: see process/warnings.h. */
    int warnings;
    /* The cluster file must be written. */
    bool is_changed;
};

/* Starts the whole cluster with the next nodes_act. 0, or a negative errno and a message. */
int nodes_open(struct nodes *nodes, struct cluster *cluster, const struct node_command_options *command,
               struct report *report, struct hive_error *error);

/* All processes must have ended. */
void nodes_close(struct nodes *nodes);

/* Carries out what is due. Returns when to call again (monotonic; INT64_MAX: when something has happened). If
 * a node cannot be started, it is dead, and `error` has the reason. */
int64_t nodes_act(struct nodes *nodes, int64_t now_ms, struct hive_error *error);

/* Polls the nodes that are not ready yet, and sends rules for links. Returns when to call again, as above. */
int64_t nodes_poll(struct nodes *nodes, int64_t now_ms);

/* Updates the states in the cluster file from the answers, and reports nodes that have become ready. */
void nodes_update(struct nodes *nodes);

/* Takes a status of waitpid. */
void nodes_take_status(struct nodes *nodes, pid_t pid, int status);

/* Makes the nodes reopen their logs, for log rotation. */
void nodes_reopen_logs(struct nodes *nodes);

/* Ends all nodes. The second call kills them. */
void nodes_end(struct nodes *nodes);

/* The names of the nodes that are up, separated by commas, in the order in which they end. The caller owns
 * the string; NULL: all are down. */
char *nodes_up(const struct nodes *nodes);

/* Adds a node, which is then started; queens come before drones. Takes what `node` owns. */
void nodes_add(struct nodes *nodes, struct hive_cluster_file_node *node);

/* Removes a node that is down, with its log and data. */
void nodes_remove(struct nodes *nodes, size_t i);

/* The index of the node. False: there is none of that name. */
bool nodes_find(const struct nodes *nodes, const char *name, size_t *i);

/* Adds an event to the cluster file, now. `node` and `peer` are names, or lists of them. One that only
 * repeats the last event of the node is left out. */
void nodes_add_event(struct nodes *nodes, const struct hive_event *event);

/* Slow motion for all queens; 0: normal speed. `is_tied`: their next elections begin at the same moment. */
void nodes_slow_down(struct nodes *nodes, int64_t factor, bool is_tied);

/* The rules for what this node sends have changed. */
void nodes_change_links(struct nodes *nodes, const char *name);

#endif
