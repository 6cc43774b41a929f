/* What a drone reports in /healthz beyond struct hive_health, whose layout is fixed. */
#ifndef INTERNAL_DRONE_FEATURES_H
#define INTERNAL_DRONE_FEATURES_H

#include "client/data_copy.h"
#include "hive/api.h"

/* Versions of the leader's orders and of the answers to them. Release 1.0.0 sends none. */
#define DRONE_PROTOCOL_1_1 2
#define DRONE_PROTOCOL_1_2 3
#define DRONE_PROTOCOL_1_3 4
#define DRONE_PROTOCOL_1_4 5
#define DRONE_PROTOCOL_1_5 6
#define DRONE_PROTOCOL     DRONE_PROTOCOL_1_5

/* In its data directory. Each entry whose name begins with no dot is the data of an instance. */
#define DRONE_STORE_FOLDER "service-data"

#define DRONE_STORE_BYTES     17 /* 16 hexadecimal digits */
#define DRONE_PUBLISHED_BYTES 17
#define DRONE_UNOPENED_BYTES  256

struct drone_features {
    int protocol;
    /* Identifies the directory with the data of its services; empty: it has none. */
    char store[DRONE_STORE_BYTES];
    /* The digest of the list of what is in there; empty: it can neither list nor mark data. */
    char copies[DATA_COPIES_DIGEST_BYTES];
    /* The digest of its table of published ports; empty: it has none. */
    char published[DRONE_PUBLISHED_BYTES];
    /* The addresses in that table at which it cannot listen, as many as fit, with spaces between them. */
    char unopened[DRONE_UNOPENED_BYTES];
    /* The same for those with a target to which it cannot connect. */
    char unreached[DRONE_UNOPENED_BYTES];
};

#endif
