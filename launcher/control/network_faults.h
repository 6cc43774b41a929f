/* The faults on links between nodes: a table of rules by node names, how people write them, and how each node
 * gets its own. Main thread only. */
#ifndef NETWORK_FAULTS_H
#define NETWORK_FAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/control.h"
#include "client/link_values.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/limits.h"

/* Enough for all links between 64 queens and 60 drones. */
#define LINKS_MAX 8192

/* The faults in one direction of a link: on everything that `from` sends to `to`. */
struct link {
    char from[HIVE_NAME_BYTES], to[HIVE_NAME_BYTES];
    bool is_cut;
    int64_t delay_ms, jitter_ms;
    double loss_percent;
    /* In the answers of the launcher: `from` has confirmed that it applies the rule. */
    bool is_in_force;
};

/* Empty if zeroed. */
struct links {
    struct link *items; /* owned */
    size_t count;
    /* Slow motion of the queens: the factor, or 0. */
    int64_t slow;
    /* Their next elections begin at the same moment. */
    bool is_tied;
};

/* {"links":[…],"slow"} */
extern const struct hive_json_field links_fields[];

void links_finish(struct links *links);

/* Changes the rule of one direction, and removes it if it has no effect any more. False: the table is
 * full. */
bool links_change(struct links *links, const char *from, const char *to, const struct link_change *change);

/* Removes the matching rules; NULL matches any node. True if there was one. */
bool links_heal(struct links *links, const char *from, const char *to);

/* The first matching rule, or NULL. */
const struct link *links_find(const struct links *links, const char *from, const char *to);

/* Writes the queens with the most delays that slow motion covers to CONTROL_COVERED_FILE. The rules of a
 * queen cannot show such a delay, because they have that of slow motion. Returns 0 or a negative errno. */
int links_save_covered(const struct links *links, const struct hive_cluster_file *cluster_file,
                       struct hive_error *error);

/* True if the node needs to be told about rules, or about slow motion. */
bool links_concern(const struct links *links, const struct hive_cluster_file_node *node);

/* The rules of one node as the body of PUT /faults; the caller owns the string. */
char *links_node_json(const struct links *links, const struct hive_cluster_file *cluster_file,
                      const char *from);

/* The faults of a link for people: "cut", or "50 ms ± 10 ms, loses 10 %". */
void link_describe(const struct link *link, char *text, size_t bytes);

/* Sends one node its rules until it has confirmed them. Zeroed: the node needs none. Stays in place while a
 * request is under way. */
struct fault_sync {
    /* The node has not confirmed the current rules. */
    bool is_pending;
    /* A request is under way. */
    bool is_sending;
    /* The rules have changed since that request was sent. */
    bool is_outdated;
    /* The node answered that it does not accept the rules. */
    bool is_refused;
    int64_t send_at_ms; /* monotonic */
    /* Why the last request failed; or empty. */
    char failure[160];
};

/* The node's rules have changed. */
void fault_sync_change(struct fault_sync *sync);

/* The node's process was started, and has no rules yet. */
void fault_sync_restart(struct fault_sync *sync, struct hive_http_client *client, bool has_rules);

/* Sends the rules to a running node if that is due. Returns when to call again (monotonic; INT64_MAX: after
 * an answer, or never). */
int64_t fault_sync_poll(struct fault_sync *sync, struct hive_http_client *client, const struct links *links,
                        const struct hive_cluster_file *cluster_file,
                        const struct hive_cluster_file_node *node, const char *token, int64_t now_ms);

#endif
