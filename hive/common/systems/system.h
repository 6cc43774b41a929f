/* What differs between the systems that launcher runs and hivetop shows. Each has a folder here.
 * What a system lacks is NULL or false. No function blocks: `done` is called by the session's HTTP client. */
#ifndef INTERNAL_SYSTEM_H
#define INTERNAL_SYSTEM_H

#include <stdbool.h>
#include <stdint.h>

#include "client/session.h"
#include "hive/cluster_file.h"
#include "hive/options.h"
#include "options/words.h"

/* What a system can do. Keys, columns, verbs and options name the features that they need. */
enum system_feature {
    SYSTEM_TASKS = 1 << 0,       /* drones, tasks and applications */
    SYSTEM_EVENTS = 1 << 1,      /* members report their votes, roles and the followed write */
    SYSTEM_LOG_VIEW = 1 << 2,    /* members show the last entries of their logs */
    SYSTEM_LOG_HASHES = 1 << 3,  /* members report hashes of their logs */
    SYSTEM_ALL_INDEXES = 1 << 4, /* every member reports its term and all its indexes, so 0 is a value */
    SYSTEM_EXACT_ROLES = 1 << 5, /* members report their roles, which are otherwise guessed from messages */
    SYSTEM_MOTION = 1 << 6,      /* members answer GET /motion */
    SYSTEM_SLOW_MOTION = 1 << 7, /* their timers can be seen, and changed while they run */
    SYSTEM_MESSAGE_LOG = 1 << 8, /* what a member sends is in logs/NODE.messages */
    SYSTEM_KEYS = 1 << 9,        /* its keys can be browsed: see `keys` */
    SYSTEM_MEMBERSHIP = 1 << 10, /* members can be added, removed and made the leader */
    SYSTEM_DURABILITY = 1 << 11, /* a write is applied once, and survives crashes */
    SYSTEM_TOKEN = 1 << 12,      /* requests are signed with the cluster's token */
    SYSTEM_HOSTS = 1 << 13,      /* the launcher can run members on other machines */
    SYSTEM_BACKUPS = 1 << 14,    /* the launcher can start it from a backup */
    SYSTEM_TUNING = 1 << 15,     /* `command` takes timeouts, a log level and further arguments */
    SYSTEM_QUOTA = 1 << 16,      /* members have a database of limited size */
    SYSTEM_LAST_INDEX = 1 << 17, /* followers can report the last index of their logs */
};

/* How the launcher finds the program of a member. */
enum system_program {
    SYSTEM_PROGRAM_ON_PATH, /* by the system's name */
    SYSTEM_PROGRAM_BUNDLED, /* beside the launcher */
    SYSTEM_PROGRAM_WRAPPED, /* any command line, which runs behind launcher/replicas/node.h */
};

/* The files of a node, as its own host names them. NULL: it has none. */
struct hive_launch_files {
    char *data, *secret, *log, *backup, *authority, *certificate, *key;
};

/* What the command line of a member is made from. */
struct hive_launch {
    const struct hive_cluster_file *cluster;
    const struct hive_cluster_file_node *node;
    const char *program;
    /* The program is of the launcher's own version. */
    bool is_bundled;
    struct hive_launch_files files;
    /* Zeroed: the system's defaults. */
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    const char *log_level; /* or NULL */
    /* If the node joins a running cluster: the result of HIVE_CHANGE_ADMIT. Else NULL. */
    const char *admission;
    /* For SYSTEM_PROGRAM_WRAPPED: the launcher's program, --protocol, and where relative paths begin. */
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
    /* Set by the system: the session, and whether the change was refused for lack of a login. */
    struct hive_session *session;
    bool needs_login;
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
    /* Of enum system_feature. */
    unsigned features;
    /* For advice: the unit of systemd that runs a member, or NULL; and with SYSTEM_MEMBERSHIP, the command
     * that lists the members. */
    const char *unit, *members_command;

    /* ---- clients ---- */

    /* The answer to a request for the health, or its refusal, is one of this system. NULL: hivetop finds its
     * clusters only through the launcher. */
    bool (*recognize)(const struct hive_http_response *response);
    /* If it takes certificates and users: the setting of its own client for "ENDPOINTS", "CACERT", "CERT",
     * "KEY", "INSECURE_SKIP_TLS_VERIFY", "USER" or "PASSWORD"; or NULL. */
    const char *(*credentials)(const char *setting);
    /* NULL: the node itself answers GET /healthz. */
    hive_health_getter *health;
    /* Starts a get, put or delete: see systems/client_op.h. */
    void (*operate)(struct client_op *op);
    /* If it keeps replaced values: tries to discard those before this index. */
    void (*compact)(struct hive_session *session, const char *address, uint64_t index);
    /* For browsing: see systems/key_call.h. */
    const struct key_store *keys;

    /* ---- the launcher ---- */

    /* For SYSTEM_MEMBERSHIP. NULL: new members join by themselves, and serve /members of docs/api.md. */
    void (*change)(struct hive_session *session, struct hive_change *change);
    /* Appends the environment of clients: NAME=VALUE, or NAME to unset it. Commas separate `addresses`. */
    void (*variables)(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                      struct words *variables);
    /* Members do not inherit this NAME=VALUE. */
    bool (*withholds)(const char *variable);
    enum system_program program;
    /* What to install if there is no program of the system's name. */
    const char *package;
    /* Of the first member; 0: as Hive. */
    uint16_t port;
    /* Its default timeouts are too short for many members on one machine. */
    bool has_short_timeouts;
    /* After its start, a member answers nothing until it reaches a majority. */
    bool starts_silent;
    /* After SIGTERM, a leader waits long for a successor, even if all others have ended. */
    bool lingers;
    /* Appends the command line of a member. The user's arguments follow. */
    void (*command)(const struct hive_launch *launch, struct words *command);
    /* A member inherits its listening socket, as from systemd. */
    bool takes_listener;
    /* Members connect to `peer_port` of the cluster file. With `can_fault`, they listen on the next port. */
    bool has_peer_ports;
};

/* Ends with NULL. The first is the default. */
extern const struct hive_system *const hive_systems[];

/* It has all of these features. */
static inline bool hive_system_has(const struct hive_system *sys, unsigned features)
{
    return (sys->features & features) == features;
}

/* Why it cannot do what needs these features: "it has no drones". NULL: it can. */
const char *hive_system_lack(const struct hive_system *sys, unsigned features);

/* The system of this name, or NULL. */
const struct hive_system *hive_system_find(const char *name);

/* The system that the cluster runs. */
const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster);

/* A copy of a text of ours, with the system's word in place of "queen". The caller owns it. */
char *hive_system_reword(const struct hive_system *sys, const char *text);

#endif
