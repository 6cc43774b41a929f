/* The interface to the systems that launcher runs and hivetop shows: Hive, etcd and a user's own replica.
 * Each system has a folder here, and one struct hive_system, which is its row in the table of systems. What a
 * system lacks is NULL or false. No function blocks: `done` is called by the session's HTTP client. */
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
    SYSTEM_TIME_OUT = 1 << 18,   /* a member can be made to start an election at once */
};

/* How the launcher finds the program of a member. */
enum system_program {
    SYSTEM_PROGRAM_ON_PATH, /* by the system's name */
    SYSTEM_PROGRAM_BUNDLED, /* beside the launcher */
    SYSTEM_PROGRAM_WRAPPED, /* any command line, which runs behind launcher/replicas/node.h */
};

/* The paths of a node's files on its own host. A path is NULL if the node has no such file. */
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
    /* The timers. A value of 0 selects the system's default. */
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    const char *log_level; /* or NULL */
    /* The result of HIVE_CHANGE_ADMIT if the node joins a running cluster, or else NULL. */
    const char *admission;
    /* For SYSTEM_PROGRAM_WRAPPED: the launcher's program, --protocol, and where relative paths begin. */
    const char *launcher, *protocol, *origin;
};

enum hive_change_kind {
    HIVE_CHANGE_ADMIT, /* adds a learner without data, in place of the member that it was */
    HIVE_CHANGE_PROMOTE,
    HIVE_CHANGE_REMOVE,   /* succeeds if there is no such member */
    HIVE_CHANGE_TRANSFER, /* transfers the leadership; `at` must be the leader */
};

/* One attempt to change the members. It must stay in place until `done` or hive_session_forget. */
struct hive_change {
    enum hive_change_kind kind;
    /* The member that gets the request. */
    char at[HIVE_ADDRESS_BYTES];
    /* The member that the change is about. For a transfer, the address is enough. */
    char address[HIVE_ADDRESS_BYTES], name[HIVE_NAME_BYTES];
    int peer_port;
    /* That member's id as in its health, or empty. The id comes first, as the address may be a tunnel's. */
    char id[HIVE_NAME_BYTES];
    int64_t timeout_ms;
    /* Receives the outcome. `status` is as for hive_call, and `text` is the reason of a failure or the
     * result. */
    void (*done)(void *context, enum hive_exit status, const char *text);
    void *context;
    /* Set by the system: the session, and whether the change was refused for lack of a login. */
    struct hive_session *session;
    bool needs_login;
};

/* Sets the member that the change is about to `node`, and the member that gets the request to `at`. */
void hive_change_address(struct hive_change *change, const struct hive_cluster_file_node *node,
                         const char *at);

struct client_op;

struct hive_system {
    /* The system's name for --system ("hive"), and its name in sentences ("Hive"). */
    const char *name, *title;
    /* The word for a node that takes part in consensus: "queen". The plural adds an s. */
    const char *member;
    /* The names of members are this letter and a number. */
    char letter;
    /* A set of flags of enum system_feature. */
    unsigned features;
    /* For advice: the unit of systemd that runs a member, or NULL; and with SYSTEM_MEMBERSHIP, the command
     * that lists the members. */
    const char *unit, *members_command;

    /* ---- clients ---- */

    /* Returns true if the answer to a health request, or its refusal, comes from this system. If the function
     * is NULL, hivetop finds the system's clusters only through the launcher. */
    bool (*recognize)(const struct hive_http_response *response);
    /* Returns what the system's own client is set to for "ENDPOINTS", "CACERT", "CERT", "KEY",
     * "INSECURE_SKIP_TLS_VERIFY", "USER" or "PASSWORD", or NULL. Only systems with certificates and users
     * have it. */
    const char *(*credentials)(const char *setting);
    /* Requests the health of a node. It is NULL if the node itself answers GET /healthz. */
    hive_health_getter *health;
    /* Starts a get, put or delete: see systems/client_op.h. */
    void (*operate)(struct client_op *op);
    /* Tries to discard the replaced values before this index. Only systems that keep such values have it. */
    void (*compact)(struct hive_session *session, const char *address, uint64_t index);
    /* The functions for browsing keys; see systems/key_call.h. */
    const struct key_store *keys;

    /* ---- the launcher ---- */

    /* Starts a change of the members, for SYSTEM_MEMBERSHIP. If the function is NULL, new members join by
     * themselves, and serve /members of docs/api.md. */
    void (*change)(struct hive_session *session, struct hive_change *change);
    /* Appends the environment of clients: NAME=VALUE, or NAME to unset it. Commas separate `addresses`. */
    void (*variables)(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                      struct words *variables);
    /* Returns true if members must not inherit this environment variable, given as NAME=VALUE. */
    bool (*withholds)(const char *variable);
    enum system_program program;
    /* What to install if there is no program of the system's name. */
    const char *package;
    /* The default port of the first member, or 0 for the same as Hive's. */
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

/* The table of systems, which ends with NULL. The first system is the default. */
extern const struct hive_system *const hive_systems[];

/* Returns true if the system has all of these features. */
static inline bool hive_system_has(const struct hive_system *sys, unsigned features)
{
    return (sys->features & features) == features;
}

/* Returns why the system cannot do what needs these features, such as "it has no drones", or NULL if it has
 * all of them. */
const char *hive_system_lack(const struct hive_system *sys, unsigned features);

/* Returns the system of this name, or NULL. */
const struct hive_system *hive_system_find(const char *name);

/* Returns the system that the cluster runs. */
const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster);

/* Returns a copy of `text` with the system's word for a member in place of each "queen". The caller frees
 * it. */
char *hive_system_reword(const struct hive_system *sys, const char *text);

#endif
