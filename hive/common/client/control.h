/* Requests to a running launcher: HTTP over the cluster's control socket. */
#ifndef INTERNAL_CONTROL_H
#define INTERNAL_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/options.h"

/* A target is the name of a node, a word such as leader, or several of them, separated by commas. */
#define TARGET_BYTES 512

#define LINK_DELAY_MAX_MS 60000

enum link_kind { LINK_CUT, LINK_DELAY, LINK_LOSE };

/* A change of a rule. A delay of 0 ms or a loss of 0 % removes that part of the rule. */
struct link_change {
    enum link_kind kind;
    int64_t delay_ms, jitter_ms;
    double loss_percent;
};

/* In the directory of a cluster whose links the launcher relays: by name, the body of PUT /faults. */
#define CONTROL_LINKS_FILE "links.json"

/* In the directory of a cluster in slow motion: the queens whose delay that covers, as in "q1,q3". The file
 * is written before the cluster state file, and is missing if there is no such queen. */
#define CONTROL_COVERED_FILE "covered-delays"

/* The usual factor of slow motion: elections take 3 to 6 seconds. */
#define SLOW_DEFAULT 20

enum control_verb {
    CONTROL_SHOW,
    CONTROL_END, /* the whole cluster */
    CONTROL_KILL,
    CONTROL_STOP,
    CONTROL_PAUSE,
    CONTROL_RESUME,
    CONTROL_RESTART,
    CONTROL_WIPE,
    CONTROL_TIME_OUT,
    CONTROL_ADD,
    CONTROL_REMOVE,
    CONTROL_SHOW_LINKS,
    CONTROL_LINK, /* cut, delay or lose */
    CONTROL_HEAL,
    CONTROL_SLOW,
    CONTROL_LOAD,  /* `number` writes per second */
    CONTROL_EVENT, /* of `launcher client` */
    CONTROL_BEGIN, /* an experiment of `process`; see launcher/daemon/experiments.h */
    CONTROL_UNDO,  /* it */
    CONTROL_VERBS
};

struct control_request {
    enum control_verb verb;
    /* For KILL to TIME_OUT and REMOVE: a node's name, or a word such as leader. KILL, PAUSE and TIME_OUT also
     * take several nodes, as in "q1,q2" or "queens", and act on all of them before they wait for any. */
    char node[TARGET_BYTES];
    /* For BEGIN and UNDO: the client. Otherwise, the request is only for this process of the node. Zeroed:
     * for any. */
    struct hive_process process;
    /* For REMOVE and WIPE: even if the majority is lost. */
    bool is_forced;
    /* For ADD. */
    enum hive_role role;
    int64_t count;
    /* For LINK and HEAL: one or more nodes. Empty, for HEAL: all. */
    char from[TARGET_BYTES], to[TARGET_BYTES];
    bool is_one_way;
    struct link_change change;
    /* For SLOW: the factor, or 0. Then the next elections of all queens begin at the same moment. */
    int64_t slow;
    bool is_tied;
    /* For EVENT: the same as in struct hive_event, of which `from` is the node. */
    int64_t number;
    char text[HIVE_EVENT_REASON_BYTES];
};

/* ---- client; any thread ---- */

/* For a launcher that is suspended; a format that takes its pid. */
#define CONTROL_RESUME_ADVICE "type 'bg' in its terminal, or 'kill -CONT %d'"

/* Sends the request to the cluster's launcher and waits for the answer, which is appended to `answer` (or
 * NULL). If the status is not HIVE_EXIT_OK, `error` has the reason. */
enum hive_exit control_send(const struct hive_cluster_file *cluster_file,
                            const struct control_request *request, struct hive_buffer *answer,
                            struct hive_error *error);

/* A request for one node, without an answer. */
enum hive_exit control_send_to_node(const struct hive_cluster_file *cluster_file, enum control_verb verb,
                                    const char *node, struct hive_error *error);

/* Sends the request without waiting. It is carried out even if this process ends meanwhile, but the launcher
 * refuses it unless it can begin within a few seconds. If the cluster `keeps_data`, the answer can take the
 * grace period of a program. */
void control_post(struct hive_http_client *client, const char *socket_path, bool keeps_data,
                  const struct control_request *request, hive_http_done *done, void *context);

/* What the response means. If that is not HIVE_EXIT_OK, `error` has the reason. */
enum hive_exit control_outcome(const struct hive_http_response *response, struct hive_error *error);

/* Requests of the programs that this process starts are no longer begun once it has ended. Call it before
 * other threads start, as it changes the environment. */
void control_become_sender(void);

/* ---- for both ends ---- */

/* "PID STARTED_AT" of the program for which a request is sent. */
#define CONTROL_SENDER_HEADER "Hive-Sender"

/* The monotonic time, in milliseconds, after which a request is no longer begun. The kernel accepts requests
 * for a suspended launcher, which would carry them out whenever it is resumed. */
#define CONTROL_EXPIRY_HEADER "Hive-Expires"

/* Returns how much longer the removal of a queen can take with this factor of slow motion. */
int64_t control_removal_delay_ms(int slow);

/* The type of the problem for a request that was carried out for only some of its nodes. */
#define CONTROL_INCOMPLETE "incomplete"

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
