/* The HTTP API of a replica's node: /healthz, /motion, /faults, and GET and PUT of /kv/KEY. */
#ifndef REPLICAS_ROUTES_H
#define REPLICAS_ROUTES_H

#include "hive/process.h"
#include "hive/server.h"
#include "replicas/network.h"

#define REPLICA_CALLS 1024

/* The context that the handlers of replica_routes get. */
struct replica_api {
    struct network *network;
    const struct network_config *config;
    int self;
    struct hive_process process;
    /* The HTTP requests that wait for a reply of the replica, in slots that their ids determine. */
    struct replica_call {
        struct hive_request *request;
        int64_t id, deadline_ms;
    } calls[REPLICA_CALLS];
    int64_t call_count;
};

extern const struct hive_route replica_routes[];

/* Answers the HTTP request that waits for this reply of the replica, if there is one. */
void replica_api_take_reply(struct replica_api *api, const struct replica_reply *reply);

/* Answers the HTTP requests that have waited too long for the replica, with an error. */
void replica_api_expire(struct replica_api *api);

#endif
