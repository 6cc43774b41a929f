/* What this node and its programs use, for /healthz and /metrics. On the thread of the loop. */
#ifndef API_USAGE_H
#define API_USAGE_H

#include "api/node.h"
#include "base/usage.h"

/* Measures until node_usage_stop, which is also allowed without a start. */
void node_usage_start(struct node *node);
void node_usage_stop(struct node *node);

/* Appends the latest figures as a field, unless the node does not measure. */
void node_usage_append(const struct node *node, struct hive_buffer *json);

/* Of this process, now. */
double node_usage_cpu_s(void);
int64_t node_usage_memory_bytes(void);

#endif
