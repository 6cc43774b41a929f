/* Writes and parses the messages of the protocols that a user's replica can use: see docs/datagrams.md.
 * Replicas are numbered from 0, and each has clients of its own. The functions do no I/O. */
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
#define REPLICA_CLIENTS  9000 /* the clients of all replicas together: ids over UDP have four digits */

struct replica_request {
    /* The id of the request. It is positive, below 2^31, and was not used before by that client. */
    int64_t id;
    /* If `value` is NULL, the request is a get. Maelstrom's protocol sends a text of digits as a number. */
    const char *key, *value;
    /* For a cas, the value that the key must have; otherwise NULL. Only a protocol with `has_cas` takes
     * it. */
    const char *expected;
    /* Which of the replica's clients sends the request, from 0. A client must have only one open request. */
    int client;
};

enum replica_outcome {
    REPLICA_OK,
    REPLICA_MISSING, /* the key does not exist; over UDP, this is REPLICA_OK with an empty value */
    REPLICA_REDIRECT,
    REPLICA_MISMATCH, /* a cas found another value than the expected one */
    REPLICA_UNSUPPORTED,
    REPLICA_REFUSED, /* another error that, by the protocol, means that nothing was changed */
    REPLICA_FAILED,  /* any other error */
};

struct replica_reply {
    int64_t id;
    enum replica_outcome outcome;
    /* The value in the reply: a string as it is, and anything else as JSON. NULL if it is missing or null. */
    char *value;
    /* The destination of the reply: a replica, and one of its clients. */
    int client_of, client;
    /* The leader that the reply names, or REPLICA_NONE. */
    int leader;
    /* The value has the JSON type in which the protocol sends a value of digits. */
    bool is_value_typed;
    /* The type of the reply, and the whole message. Neither is owned. */
    const char *type, *data;
    size_t bytes;
};

enum packet_kind { PACKET_HELLO, PACKET_STATUS, PACKET_PEER, PACKET_BROADCAST, PACKET_REPLY };

/* A message that a replica has sent. */
struct packet {
    enum packet_kind kind;
    /* For PACKET_PEER, the receiving replica. For PACKET_REPLY, the replica whose client gets the reply. */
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
    /* The lowest number in the id of a replica. If it is 0, the last replica has that id, so r1 always has
     * 1. */
    int first_id;
    /* The type of a replica's first message, and the field that names the destination. */
    const char *hello, *destination;
    /* The types of successful replies. */
    const char *get_ok, *put_ok, *cas_ok;
    /* Appends the message that a replica is sent at its start. NULL if the protocol has none. */
    void (*write_start)(const struct protocol *protocol, int replica, int count, struct hive_buffer *json);
    void (*write_request)(const struct protocol *protocol, int replica, int count,
                          const struct replica_request *request, struct hive_buffer *json);
    int (*read_reply)(struct packet *packet, struct hive_error *error);
};

#define PROTOCOL_FROM_N0 "maelstrom-n0"

/* Returns the protocol named "udp", "maelstrom" or PROTOCOL_FROM_N0, or NULL for another name. */
const struct protocol *protocol_find(const char *name);

void protocol_write_id(const struct protocol *protocol, int replica, int count, char id[REPLICA_ID_BYTES]);

/* Parses a message from a replica in a cluster of `count` replicas into `packet`. Returns 0, or -EINVAL and a
 * message. Call packet_finish in both cases. */
int packet_parse(const struct protocol *protocol, int count, const char *data, size_t bytes,
                 struct packet *packet, struct hive_error *error);
void packet_finish(struct packet *packet);

/* Appends the type and the fields of the message to `text`, as in "append term=3 entries=[]". */
void packet_describe(const struct packet *packet, struct hive_buffer *text);

#endif
