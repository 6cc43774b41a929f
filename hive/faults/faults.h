/* Simulated network faults between nodes, without root privileges, for lessons and tests. Rules apply to the
 * messages that this node sends to others. A rule drops all messages (a cut), delays them by a fixed time, or
 * delays them randomly, as TCP does if packets are lost (loss). Messages are requests to the other node, and
 * answers to its requests. Requests of clients are never affected. Rules are kept only in memory.
 *
 * Functions may be called on any thread, except for creation and destruction. Without rules, a
 * message costs one atomic load. */
#ifndef FAULTS_FAULTS_H
#define FAULTS_FAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/http_client.h"

/* The request header that names the sending node: without it, a node could not
 * distinguish peers from clients. */
#define FAULTS_NODE_HEADER "Hive-Node"

struct faults;

/* `address` is that of this node. If faults are not enabled, there are never rules. All functions below
 * accept NULL, which means not enabled. */
struct faults *faults_create(const char *address, bool is_enabled);
void faults_destroy(struct faults *faults);

bool faults_is_enabled(const struct faults *faults);
bool faults_has_rules(const struct faults *faults);

/* The factor of slow motion; 1: normal speed. */
int faults_slowness(const struct faults *faults);

/* Slow motion, which is part of the same document; see queen_slow_down. */
struct faults_pace {
    /* 1: normal. */
    int64_t slow;
    bool is_tied;
};

/* Replaces the rules with those of {"rules":[…],"slow"?,"tie"?}, and fills `pace`. On errors (-EINVAL) the
 * old rules stay. */
int faults_set(struct faults *faults, const char *json, size_t bytes, struct faults_pace *pace,
               struct hive_error *error);

/* Appends the rules as a JSON array. */
void faults_append(struct faults *faults, struct hive_buffer *json);

/* The delay of one message to the node at `to`, in milliseconds; FAULTS_LOST: it is
 * dropped. Random for each call. */
#define FAULTS_LOST INT64_MAX
int64_t faults_delay(struct faults *faults, const char *to);

/* The longest delay that the present rule gives a message; FAULTS_LOST if the link is cut. Messages that an
 * earlier rule has delayed need not wait any longer than this. */
int64_t faults_longest_delay(struct faults *faults, const char *to);

/* The longest delay that the present rule gives a packet that is not lost; 0 if the link is cut. */
int64_t faults_packet_delay(struct faults *faults, const char *to);

/* From now on, the requests of `client` name this node as their sender and are subject to the rules. `faults`
 * must outlive the client. NULL is allowed. */
void faults_attach(struct faults *faults, struct hive_http_client *client);

#endif
