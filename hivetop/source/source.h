/* Provides the list of nodes, either from a cluster of the launcher or from addresses. It is for one
 * thread. */
#ifndef SOURCE_SOURCE_H
#define SOURCE_SOURCE_H

#include <sys/stat.h>

#include "hive/error.h"
#include "hive/options.h"
#include "model/model.h"
#include "source/access.h"

struct source {
    /* The cluster's name. It is empty if the nodes were given by address. */
    char cluster[HIVE_NAME_BYTES];
    /* The path of the cluster state file. This struct owns it. */
    char *cluster_file_path;
    /* The paths of the launcher's other files, which this struct owns. They are NULL if there is no
     * launcher. */
    char *control_socket, *highlight_path, *load_path, *links_path;
    /* True if the launcher applies the faults on links, instead of the nodes. */
    bool has_relay;
    /* True if the cluster keeps its data. The launcher may then take longer to answer; see control_post. */
    bool keeps_data;
    /* The status of the cluster state file when it was last read. */
    struct stat last;
    struct hive_process launcher;
    /* The message that is shown while the launcher is suspended. */
    char suspension[96];
    /* The cluster's token. It is empty if there is none. */
    char token[HIVE_TOKEN_BYTES];
    struct access access;
    /* True if another cluster has the same name now, as its different token shows. */
    bool is_replaced;
    /* The log files of the nodes, in an array that this struct owns. */
    struct source_log {
        char node[HIVE_NAME_BYTES];
        /* The paths of the node's log and of its log of messages, which this struct owns. */
        char *path, *network_path;
    } * logs;
    size_t log_count;
};

/* Finds the cluster and adds its nodes to the model. `connect` may be empty, and `cluster` may be NULL.
 * Returns 0, or a negative errno such as -ENOENT and a message that says what to do. Call source_finish in
 * both cases. */
int source_open(struct source *source, const struct hive_strings *connect, const char *cluster,
                const struct access_options *options, struct model *model, struct hive_error *error);
void source_finish(struct source *source);

/* Returns the path of the log file of the node with this name, or NULL if it is not known. */
const char *source_log_path(const struct source *source, const char *node);

/* Returns the path of the file with the messages that the named node has sent. Returns NULL if the node is
 * not known, or its system lacks SYSTEM_MESSAGE_LOG. */
const char *source_network_path(const struct source *source, const char *node);

/* Returns the reason why hivetop cannot kill, pause or restart nodes now, or NULL if it can. */
const char *source_no_actions(const struct source *source, const struct model *model);

/* Updates the model from the cluster state file, and checks which processes are stopped. */
void source_refresh(struct source *source, struct model *model);

#endif
