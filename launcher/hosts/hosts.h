/* The hosts of a cluster that is started with --hosts, and the connection to each of them (remote.h). The
 * event loop's thread only, except for host_list. */
#ifndef HOSTS_H
#define HOSTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "hive/process.h"
#include "process/report.h"

struct host {
    /* Where ssh connects to: HOST, USER@HOST or a name from its configuration. Owned. */
    char *destination;
    /* The IPv4 address on which its nodes listen. */
    char ip[HIVE_ADDRESS_BYTES];
};

struct host_list {
    struct host *items; /* owned */
    size_t count;
};

/* Reads the texts of --hosts: destinations, or one file with a destination in each line, which can be
 * followed by an IP address. Without one, it is looked up. `ssh`: the command, in words. 0, or a negative
 * errno and a message. */
int host_list_read(const struct hive_strings *texts, const struct hive_strings *ssh, struct host_list *list,
                   struct hive_error *error);
void host_list_finish(struct host_list *list);

/* The cluster's directory on a host, relative to $XDG_STATE_HOME/hive-hosts there. The caller owns it. */
char *hosts_directory(const struct hive_cluster_file *cluster_file, const char *destination);

/* The connections. NULL if all nodes run on this machine; all functions here accept that. */
struct hosts;

/* Packs the programs, and makes a certificate authority, if nodes of the cluster run on other hosts. `hive`:
 * the program for nodes. `backup`: a file that is sent with it, or NULL.
 * The arguments must outlive the result. 0, or a negative errno and a message. */
int hosts_open(const struct hive_cluster_file *cluster_file, const char *hive, const char *backup,
               const struct hive_strings *ssh, bool is_insecure, struct report *report, struct hosts **hosts,
               struct hive_error *error);
void hosts_close(struct hosts *hosts);

/* Connects to the node's host, if necessary. Returns the command line of a relay, which starts the node there
 * with these arguments and variables. Release it with words_free. NULL: failed, and `error` has the
 * reason. */
char **hosts_make_relay(struct hosts *hosts, const struct hive_cluster_file_node *node, const char *secret,
                        bool must_wipe, char *const *environment, char *const *argv,
                        struct hive_error *error);

/* Lists the hosts to which there is a connection. The caller finishes the list. */
struct host_list hosts_connected(const struct hosts *hosts);

/* Returns true if there is a connection to the host `destination`. */
bool hosts_is_connected(const struct hosts *hosts, const char *destination);

/* Handles a status of waitpid, if it belongs to a process of this module. */
void hosts_take_status(struct hosts *hosts, pid_t pid, int status);

/* Closes the connections, after all nodes have ended. True once nothing is left on the hosts; call it again
 * until then, at `*due_ms` at the latest. */
bool hosts_end(struct hosts *hosts, int64_t now_ms, int64_t *due_ms);

#endif
