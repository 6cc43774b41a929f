/* Requests to a running launcher: HTTP over the cluster's control socket. */
#ifndef CONTROL_H
#define CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "control/network_faults.h"
#include "control/targets.h"
#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/events.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "hive/process.h"
#include "hive/server.h"

enum control_verb {
    CONTROL_SHOW,
    CONTROL_END, /* the whole cluster */
    CONTROL_KILL,
    CONTROL_STOP,
    CONTROL_PAUSE,
    CONTROL_RESUME,
    CONTROL_RESTART,
    CONTROL_WIPE,
    CONTROL_ADD,
    CONTROL_REMOVE,
    CONTROL_SHOW_LINKS,
    CONTROL_LINK, /* cut, delay or lose */
    CONTROL_HEAL,
    CONTROL_SLOW,
    CONTROL_EVENT, /* of `launcher client` */
    CONTROL_BEGIN, /* an experiment of `process`; see experiments.h */
    CONTROL_UNDO,  /* it */
    CONTROL_VERBS
};

struct control_request {
    enum control_verb verb;
    /* For KILL to WIPE and REMOVE: a node's name, or a word such as leader. */
    char node[HIVE_NAME_BYTES];
    /* For BEGIN and UNDO: the client. Otherwise, the request is only for this process of the node. Zeroed:
     * for any. */
    struct hive_process process;
    /* For REMOVE and WIPE: even if the majority is lost. */
    bool is_forced;
    /* For ADD. */
    enum hive_role role;
    int64_t count;
    /* For LINK and HEAL: one or more nodes (see targets.h). Empty, for HEAL: all. */
    char from[TARGET_BYTES], to[TARGET_BYTES];
    bool is_one_way;
    struct link_change change;
    /* For SLOW: the factor, or 0. Then the next elections of all queens begin at the same moment. */
    int64_t slow;
    bool is_tied;
    /* For EVENT: the same as in struct hive_event, of which `from` is the node. */
    int64_t number;
    char text[HIVE_EVENT_REASON_BYTES];

    /* In the launcher that received it: the request is not begun once this process has ended. Zeroed: not
     * known. */
    struct hive_process sender;
    /* The same: to be answered exactly once. */
    struct hive_request *http;
    struct control_request *next;
};

/* ---- client; any thread ---- */

/* Sends the request to the cluster's launcher and waits for the answer, which is appended to `answer` (or
 * NULL). If the status is not HIVE_EXIT_OK, `error` has the reason. */
enum hive_exit control_send(const struct hive_cluster_file *cluster_file,
                            const struct control_request *request, struct hive_buffer *answer,
                            struct hive_error *error);

/* A request for one node, without an answer. */
enum hive_exit control_send_to_node(const struct hive_cluster_file *cluster_file, enum control_verb verb,
                                    const char *node, struct hive_error *error);

/* 0, or -EBUSY and a message if a link between two queens has a fault. */
int control_check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* What happens to nodes and links from here on is undone by control_undo, or when this process ends. Call it
 * before other threads start, as it changes the environment. */
enum hive_exit control_begin(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Returns when the nodes are ready again. If that fails, it can be repeated. */
enum hive_exit control_undo(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* ---- for both ends ---- */

/* "PID STARTED_AT" of the program for which a request is sent. A program that control_begin was called for
 * leaves it in this variable for the ones that it starts: they can outlive it for a moment. */
#define CONTROL_SENDER_HEADER   "Hive-Sender"
#define CONTROL_SENDER_VARIABLE "HIVE_SENDER"

#define CONTROL_NODE_PATH "/nodes/NAME"

struct control_route {
    const char *method, *path;
    /* Fields of the JSON body; NULL: it has no body. */
    const struct hive_json_field *fields;
};
extern const struct control_route control_routes[CONTROL_VERBS];

/* The only body that is optional. */
extern const struct hive_json_field control_process_fields[];

#endif
