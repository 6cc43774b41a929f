/* The protocols that a user's replica can speak: see docs/datagrams.md. Replicas are numbered from 0, and
 * each has clients of its own. Pure. */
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
#define REPLICA_CLIENTS  9000 /* of all replicas together: ids over UDP have four digits */

struct replica_request {
    /* Positive, below 2^31, and not used before by that client. */
    int64_t id;
    /* Without a value, it is a get. Maelstrom's protocol sends digits as a number. */
    const char *key, *value;
    /* If the protocol `has_cas`: the value is written only if the key has this one. Or NULL. */
    const char *expected;
    /* Which of the replica's clients sends it, from 0. A client must have only one open request. */
    int client;
};

enum replica_outcome {
    REPLICA_OK,
    REPLICA_MISSING, /* the key does not exist; over UDP, this is REPLICA_OK with an empty value */
    REPLICA_REDIRECT,
    REPLICA_MISMATCH, /* of a cas */
    REPLICA_UNSUPPORTED,
    REPLICA_REFUSED, /* another error that, by the protocol, means that nothing was changed */
    REPLICA_FAILED,  /* any other error */
};

struct replica_reply {
    int64_t id;
    enum replica_outcome outcome;
    /* A string as it is, anything else as JSON. NULL if there is none, or null. */
    char *value;
    /* Its destination: a replica, and one of its clients. */
    int client_of, client;
    /* The one that it names, or REPLICA_NONE. */
    int leader;
    /* The value has the JSON type in which digits are sent. */
    bool is_value_typed;
    /* Its type and the whole message, which are not owned. */
    const char *type, *data;
    size_t bytes;
};

enum packet_kind { PACKET_HELLO, PACKET_STATUS, PACKET_PEER, PACKET_BROADCAST, PACKET_REPLY };

/* A message that a replica has sent. */
struct packet {
    enum packet_kind kind;
    /* The replica of PACKET_PEER, or the one whose client gets PACKET_REPLY. */
    int to;
    cJSON *document;
    /* Parts of the document: the object with the fields, and the type, which may be empty. */
    const cJSON *body;
    const char *type;
    struct replica_reply reply;
};

struct protocol {
    const char *name;
    /* Messages are lines on standard input and output, not datagrams. */
    bool is_piped;
    bool has_cas;
    /* Each client numbers its requests by itself, so two can have the same id. */
    bool has_client_ids;
    /* The lowest number in the id of a replica. If it is 0, the last replica has it, so r1 always has 1. */
    int first_id;
    /* The type of a replica's first message, and the field that names the destination. */
    const char *hello, *destination;
    /* The types of successful replies. */
    const char *get_ok, *put_ok, *cas_ok;
    /* What a replica is sent at its start; or NULL. */
    void (*write_start)(const struct protocol *protocol, int replica, int count, struct hive_buffer *json);
    void (*write_request)(const struct protocol *protocol, int replica, int count,
                          const struct replica_request *request, struct hive_buffer *json);
    int (*read_reply)(struct packet *packet, struct hive_error *error);
};

#define PROTOCOL_FROM_N0 "maelstrom-n0"

/* "udp", "maelstrom" or PROTOCOL_FROM_N0; NULL for another name. */
const struct protocol *protocol_find(const char *name);

void protocol_write_id(const struct protocol *protocol, int replica, int count, char id[REPLICA_ID_BYTES]);

/* Reads a message in a cluster of `count`. 0, or -EINVAL and a message. Call packet_finish in both cases. */
int packet_parse(const struct protocol *protocol, int count, const char *data, size_t bytes,
                 struct packet *packet, struct hive_error *error);
void packet_finish(struct packet *packet);

/* Appends "append term=3 entries=[]". */
void packet_describe(const struct packet *packet, struct hive_buffer *text);

#endif
