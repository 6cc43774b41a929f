/* The methods of etcd's API, and their messages in both forms: the JSON of its gateway, and the protocol
 * buffers of gRPC. In JSON, numbers are decimal strings, bytes are base64, and zero is left out. Pure. */
#ifndef SYSTEMS_ETCD_MESSAGES_H
#define SYSTEMS_ETCD_MESSAGES_H

#include "base/json.h"

enum etcd_method {
    ETCD_STATUS,
    ETCD_MOVE_LEADER,
    ETCD_MEMBER_LIST,
    ETCD_MEMBER_ADD,
    ETCD_MEMBER_REMOVE,
    ETCD_MEMBER_PROMOTE,
    ETCD_RANGE,
    ETCD_PUT,
    ETCD_DELETE_RANGE,
    ETCD_TXN,
    ETCD_COMPACT,
    ETCD_LEASE_TTL,
    ETCD_AUTHENTICATE,
    ETCD_METHODS
};

struct etcd_field;

struct etcd_route {
    /* The method's paths, which follow "/v3/" for the gateway and "/etcdserverpb." for gRPC. */
    const char *gateway, *grpc;
    const struct etcd_field *request, *reply;
    bool is_read;
};
extern const struct etcd_route etcd_routes[ETCD_METHODS];

/* Encodes the message `json` and appends it to `frame` as a frame of gRPC. All fields of the message must be
 * in the table `fields`. */
void etcd_encode(const struct etcd_field *fields, const cJSON *json, struct hive_buffer *frame);

/* Decodes a frame of gRPC into JSON, and leaves out fields that are not in the table. Returns NULL if the
 * frame is damaged. The caller owns the result. */
cJSON *etcd_decode(const struct etcd_field *fields, const void *frame, size_t bytes);

/* Returns the numeric or boolean field `name` of `object`, or 0 if it is missing. `object` may be NULL. */
uint64_t etcd_number(const cJSON *object, const char *name);
/* Decodes the base64 field `name` of `object` and appends it to `bytes`. A missing field appends no bytes. */
void etcd_bytes(const cJSON *object, const char *name, struct hive_buffer *bytes);

#endif
