/* The protocols that a user's replica can speak: see docs/datagrams.md. Replicas are numbered from 0, and
 * each has a client of the same number. Pure. */
#ifndef REPLICAS_PROTOCOL_H
#define REPLICAS_PROTOCOL_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

#define REPLICA_ID_BYTES 16
#define REPLICA_NONE     (-1)

struct replica_request {
    /* Positive, below 2^31, and not used before. */
    int64_t id;
    /* Without a value, it is a get. Maelstrom's protocol sends digits as a number. */
    const char *key, *value;
};

enum replica_outcome {
    REPLICA_OK,
    REPLICA_MISSING, /* the key does not exist; over UDP, this is REPLICA_OK with an empty value */
    REPLICA_REDIRECT,
    REPLICA_REFUSED, /* an error that, by the protocol, means that nothing was changed */
    REPLICA_FAILED,  /* any other error */
};

struct replica_reply {
    int64_t id;
    enum replica_outcome outcome;
    /* A string as it is, anything else as JSON. NULL if there is none, or null. */
    char *value;
    /* The one that it names, or REPLICA_NONE. */
    int leader;
};

enum packet_kind { PACKET_HELLO, PACKET_STATUS, PACKET_PEER, PACKET_BROADCAST, PACKET_REPLY };

/* A message that a replica has sent. */
struct packet {
    enum packet_kind kind;
    /* The replica of PACKET_PEER, or the client of PACKET_REPLY. */
    int to;
    cJSON *document;
    /* Parts of the document: the object with the fields, and the type, which may be empty. */
    const cJSON *body;
    const char *type;
    /* It has the field "leader", whose replica is in `reply`. */
    bool has_leader;
    struct replica_reply reply;
};

struct protocol {
    const char *name;
    /* Messages are lines on standard input and output, not datagrams. */
    bool is_piped;
    /* The type of a replica's first message, and the field that names the destination. */
    const char *hello, *destination;
    void (*write_id)(int number, int count, bool is_client, char id[REPLICA_ID_BYTES]);
    /* What a replica is sent at its start; or NULL. */
    void (*write_start)(int replica, int count, struct hive_buffer *json);
    void (*write_request)(int replica, int count, const struct replica_request *request,
                          struct hive_buffer *json);
    int (*read_reply)(struct packet *packet, struct hive_error *error);
};

/* "udp" or "maelstrom"; NULL for another name. */
const struct protocol *protocol_find(const char *name);

/* Reads a message in a cluster of `count`. 0, or -EINVAL and a message. Call packet_finish in both cases. */
int packet_parse(const struct protocol *protocol, int count, const char *data, size_t bytes,
                 struct packet *packet, struct hive_error *error);
void packet_finish(struct packet *packet);

/* Appends "append term=3 entries=[]". */
void packet_describe(const struct packet *packet, struct hive_buffer *text);

#endif
