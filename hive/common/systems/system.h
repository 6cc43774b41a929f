/* What differs between the systems that launcher runs and hivetop shows. Each has a folder here.
 * What a system lacks is NULL or false. No function blocks: `done` is called by the session's HTTP client. */
#ifndef INTERNAL_SYSTEM_H
#define INTERNAL_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/session.h"
#include "hive/cluster_file.h"
#include "hive/options.h"
#include "options/words.h"

/* What the command line of a member is made from. */
struct hive_launch {
    const struct hive_cluster_file *cluster;
    const struct hive_cluster_file_node *node;
    const char *program;
    /* Zeroed: the system's defaults. */
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    const char *log_level; /* or NULL */
    /* If the node joins a running cluster: the result of HIVE_CHANGE_ADMIT. Else NULL. */
    const char *admission;
    /* If the system `is_relayed`: the launcher's program, --protocol, and where relative paths begin. */
    const char *launcher, *protocol, *origin;
};

enum hive_change_kind {
    HIVE_CHANGE_ADMIT, /* as a learner without data, in place of the member that it was */
    HIVE_CHANGE_PROMOTE,
    HIVE_CHANGE_REMOVE,   /* succeeds if there is no such member */
    HIVE_CHANGE_TRANSFER, /* of the leadership; `at` must be the leader */
};

/* One attempt to change the members. It must stay in place until `done` or hive_session_forget. */
struct hive_change {
    enum hive_change_kind kind;
    /* The member that gets the request. */
    char at[HIVE_ADDRESS_BYTES];
    /* The member that it is about. For a transfer, the address is enough. */
    char address[HIVE_ADDRESS_BYTES], name[HIVE_NAME_BYTES];
    int peer_port;
    /* Or its id, as in its health: the address may be that of a tunnel. */
    char id[HIVE_NAME_BYTES];
    int64_t timeout_ms;
    /* `status` is as of hive_call. `text` is the reason of a failure, or the result. */
    void (*done)(void *context, enum hive_exit status, const char *text);
    void *context;
    struct hive_session *session; /* set by the system */
};

/* Fills in both members. */
void hive_change_address(struct hive_change *change, const struct hive_cluster_file_node *node,
                         const char *at);

struct client_op;

struct hive_system {
    /* For --system, "hive"; and in sentences, "Hive". */
    const char *name, *title;
    /* A node that takes part in consensus: "queen". The plural adds an s. */
    const char *member;
    /* The names of members are this letter and a number. */
    char letter;
    /* Its nodes are `hive`: there are drones, tasks, the token, and all routes of docs/api.md. */
    bool is_native;
    /* Its program is any command line, and each node a relay in front of it (launcher/replicas/node.h). Roles
     * are guessed from the messages, which are in logs/NODE.messages. */
    bool is_relayed;

    /* ---- clients ---- */

    /* NULL: the node itself answers GET /healthz. */
    hive_health_getter *health;
    /* Starts a get, put or delete: see systems/client_op.h. */
    void (*operate)(struct client_op *op);
    /* If it keeps replaced values: tries to discard those before this index. */
    void (*compact)(struct hive_session *session, const char *address, uint64_t index);
    /* For browsing: see systems/key_call.h. */
    const struct key_store *keys;
    /* Its nodes answer GET /motion, although it is not native. */
    bool has_motion;
    /* Of the variables with addresses, certificates and user that its own client takes. */
    const char *variable_prefix;

    /* ---- the launcher ---- */

    /* NULL: the members are fixed, unless it `is_native`. */
    void (*change)(struct hive_session *session, struct hive_change *change);
    /* Appends the environment of clients: NAME=VALUE, or NAME to unset it. Commas separate `addresses`. */
    void (*variables)(const char *addresses, struct words *variables);
    /* Members do not inherit this NAME=VALUE. */
    bool (*withholds)(const char *variable);
    /* What to install if there is no program of the system's name. */
    const char *package;
    /* Of the first member; 0: as Hive. */
    uint16_t port;
    /* After its start, a member answers nothing until it reaches a majority. */
    bool starts_silent;
    /* After SIGTERM, a leader waits long for a successor, even if all others have ended. */
    bool lingers;
    /* Appends the command line of a member, unless it `is_native`. The user's arguments follow. */
    void (*command)(const struct hive_launch *launch, struct words *command);
    /* A member inherits its listening socket, as from systemd. */
    bool takes_listener;
    /* Members connect to `peer_port` of the cluster file. With `can_fault`, they listen on the next port. */
    bool has_peer_ports;
};

/* Ends with NULL. The first is the default. */
extern const struct hive_system *const hive_systems[];

/* The system of this name, or NULL. */
const struct hive_system *hive_system_find(const char *name);

/* The system that the cluster runs. */
const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster);

/* A copy of a text of ours, with the system's word in place of "queen". The caller owns it. */
char *hive_system_reword(const struct hive_system *sys, const char *text);

#endif
