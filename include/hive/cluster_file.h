/* The state file of a local cluster: `$XDG_STATE_HOME/hive/NAME/cluster.json`. The launcher writes it;
 * hivetop and `hive` use it to find the cluster. The directory also contains `control.sock`, `token`, `lock`,
 * `logs/NODE.log` and `data/NODE/`. The file is replaced atomically. Thread-safe. */
#ifndef HIVE_CLUSTER_FILE_H
#define HIVE_CLUSTER_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"
#include "hive/events.h"
#include "hive/limits.h"
#include "hive/process.h"

enum hive_role { HIVE_ROLE_QUEEN, HIVE_ROLE_DRONE };
extern const char *const hive_role_names[]; /* "queen", "drone" */

enum hive_node_state {
    HIVE_NODE_STARTING,
    HIVE_NODE_RUNNING,
    HIVE_NODE_PAUSED,  /* by SIGSTOP from the launcher */
    HIVE_NODE_STOPPED, /* on request */
    HIVE_NODE_DEAD,    /* ended by itself, or killed by another process */
};
extern const char *const hive_node_state_names[]; /* "starting", "running", "paused", "stopped", "dead" */

/* A link beside the directories of local clusters. It leads to the certificates of the last node that was
 * started here for a cluster on several machines. See node/identity.h. */
#define HIVE_JOINED ".joined"

struct hive_cluster_file_node {
    /* "q1", "d1". */
    char name[HIVE_NAME_BYTES];
    enum hive_role role;
    enum hive_node_state state;
    /* HOST:PORT; never changes. */
    char address[HIVE_ADDRESS_BYTES];
    /* pid 0: it does not run. */
    struct hive_process process;
    /* Of the last run, as from waitpid; 0 before. */
    int exit_status;
    /* Number of starts. */
    int starts;
    /* When `state` changed: unix time, and monotonic time, which is comparable while the launcher runs. */
    int64_t changed_at_ms, changed_monotonic_ms;
    /* Its data are to be removed before it runs again; stays set until they are gone. */
    bool is_wiping;
    /* If the other nodes do not use `address`: their port; else 0. It takes the place of padding. */
    int peer_port;
    /* Absolute paths in the cluster's directory; owned. */
    char *data_directory, *log_path;
    /* Owned. NULL: `hive` beside the launcher. */
    char *program;
    /* The host on which it runs, as for ssh. Then its data are there, and `process` is the local process that
     * represents it. Owned. NULL: this machine. */
    char *host;
};

struct hive_cluster_file {
    /* Of the cluster. */
    char name[HIVE_NAME_BYTES];
    /* Absolute path; owned. */
    char *directory;
    /* The cluster is kept after a clean end (--name). */
    bool keep;
    struct hive_process launcher;
    /* $HIVE_SUPERVISOR of the launcher, which identifies the task that has started it; or NULL. Owned. */
    char *supervisor;
    int64_t created_at_ms;
    /* The queens have had a leader. From then on, a queen with an empty data directory joins them. */
    bool founded;
    /* Nodes are started with --enable-faults. */
    bool can_fault;
    /* The factor of slow motion; 0: normal speed. */
    int slow;
    /* Owned; queens first. */
    struct hive_cluster_file_node *nodes;
    size_t node_count;
    /* The last things that were done to nodes and links, oldest first, by the monotonic clock of this
     * machine. Owned. */
    struct hive_event *events;
    size_t event_count;
    /* The launcher records them: older ones do not. */
    bool has_events;
    /* 0: the nodes are Hive's; else see `launcher --system`. It takes the place of padding. */
    int system_index;
};

void hive_cluster_file_finish(struct hive_cluster_file *cluster_file);
void hive_cluster_file_node_finish(struct hive_cluster_file_node *node);

/* Loads the file of the cluster `name`. -ENOENT: there is no such cluster (the message lists the existing
 * ones); -EINVAL: the file is damaged; -ENOTSUP: a newer version has written it. */
int hive_cluster_file_load(const char *name, struct hive_cluster_file *cluster_file,
                           struct hive_error *error);

/* Sets the paths of the node, which follow from the cluster's directory and the node's name. */
void hive_cluster_file_place(const struct hive_cluster_file *cluster_file,
                             struct hive_cluster_file_node *node);

/* The content of the file, and its part for one node. The caller owns the string. */
char *hive_cluster_file_json(const struct hive_cluster_file *cluster_file);
char *hive_cluster_file_node_json(const struct hive_cluster_file_node *node);

/* Writes the file to `directory`, which must exist. 0 or a negative errno. */
int hive_cluster_file_save(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Loads the file of the running cluster `name`. NULL: of the cluster in $HIVE_CLUSTER, or of the only one
 * that is running. Returns 0; -EINVAL if the name is empty; -ENOENT if it is not running; or -EEXIST if
 * several are running and none was named. */
int hive_cluster_file_find_running(const char *name, struct hive_cluster_file *cluster_file,
                                   struct hive_error *error);

/* The name of the cluster that runs this process as a task, by $HIVE_TASK_CLUSTER; it points into the
 * environment. NULL if there is none, or if the task may mean another one: it has set $HIVE_CLUSTER, has
 * another state directory, or has started a cluster that is still running. */
const char *hive_cluster_file_of_task(void);

/* True while its launcher runs. */
bool hive_cluster_file_is_running(const struct hive_cluster_file *cluster_file);

/* The node of that name, or NULL. */
struct hive_cluster_file_node *hive_cluster_file_node(const struct hive_cluster_file *cluster_file,
                                                      const char *name);

/* The sorted names of all local clusters, running or not. The caller frees each name and the array. */
int hive_cluster_file_names(char ***names, size_t *count, struct hive_error *error);

/* Completes names and addresses of all local clusters, for `offer` of struct hive_command. The kinds are
 * "cluster"; "node" and "queen-name"; "address" and "queen-address". */
bool hive_cluster_file_offer(const char *kind, const char *prefix);

/* A file in the cluster's directory: the text that hivetop highlights, which a lesson points at. */
#define HIVE_CLUSTER_HIGHLIGHT "highlight"

/* DIRECTORY/PART as a new string. */
char *hive_cluster_file_path(const struct hive_cluster_file *cluster_file, const char *part);

/* Reads the cluster's token. 0; -ENOENT: it has none; -EINVAL: its file is damaged. */
int hive_cluster_file_token(const struct hive_cluster_file *cluster_file, char token[HIVE_TOKEN_BYTES],
                            struct hive_error *error);

/* The certificate of its authority, if nodes run on other hosts and encrypt their traffic. */
#define HIVE_CLUSTER_AUTHORITY "ca.pem"

/* From the next request on, this process uses the cluster's certificate authority: see hive_tls_trust.
 * Returns 0, or a negative errno and a message. */
int hive_cluster_file_trust(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* The name of the node with this address, or the address if there is none. */
const char *hive_cluster_file_name_of(const struct hive_cluster_file *cluster_file, const char *address);

/* The key that signs requests to `node`: the token, or the drone's own key. Empty if `token` is. */
void hive_cluster_file_node_key(const struct hive_cluster_file_node *node, const char *token,
                                char key[HIVE_TOKEN_BYTES]);

#endif
