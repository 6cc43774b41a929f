/* What a drone reports in /healthz beyond struct hive_health, whose layout is fixed. */
#ifndef INTERNAL_DRONE_FEATURES_H
#define INTERNAL_DRONE_FEATURES_H

#include "hive/api.h"
#include "reports/data_copy.h"

/* Versions of the leader's orders and of the answers to them. Release 1.0.0 sends none. */
#define DRONE_PROTOCOL_1_1 2
#define DRONE_PROTOCOL_1_2 3
#define DRONE_PROTOCOL_1_3 4
#define DRONE_PROTOCOL_1_4 5
#define DRONE_PROTOCOL_1_5 6
#define DRONE_PROTOCOL     DRONE_PROTOCOL_1_5

/* The store's folder in a drone's data directory. Each entry whose name does not begin with a dot is the data
 * of an instance. */
#define DRONE_STORE_FOLDER "service-data"

#define DRONE_STORE_BYTES     17 /* 16 hexadecimal digits */
#define DRONE_PUBLISHED_BYTES 17
#define DRONE_UNOPENED_BYTES  256

struct drone_features {
    int protocol;
    /* The id of the directory with the data of the drone's services, or empty if it has none. */
    char store[DRONE_STORE_BYTES];
    /* The digest of the list of copies in the store, or empty if the drone can neither list nor mark data. */
    char copies[DATA_COPIES_DIGEST_BYTES];
    /* The digest of the drone's table of published ports, or empty if it has none. */
    char published[DRONE_PUBLISHED_BYTES];
    /* The addresses in that table at which the drone cannot listen, as many as fit, separated by spaces. */
    char unopened[DRONE_UNOPENED_BYTES];
    /* The addresses in that table with a target to which the drone cannot connect, in the same form. */
    char unreached[DRONE_UNOPENED_BYTES];
};

#endif
