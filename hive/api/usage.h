/* What this node and its programs use, for /healthz and /metrics. On the thread of the loop. */
#ifndef API_USAGE_H
#define API_USAGE_H

#include "api/node.h"
#include "base/usage.h"

/* Starts to measure the node's use of processor, memory and disk at regular intervals. */
void node_usage_start(struct node *node);
/* Stops the measurements. It may be called without node_usage_start. */
void node_usage_stop(struct node *node);

/* Appends the node's latest usage figures as a JSON field. Appends nothing if the node does not measure. */
void node_usage_append(const struct node *node, struct hive_buffer *json);

/* Returns the processor time that this process has used so far, in seconds. */
double node_usage_cpu_s(void);
/* Returns the resident memory of this process, or 0 if it is unknown. */
int64_t node_usage_memory_bytes(void);

#endif
