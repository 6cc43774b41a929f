/* The documents of /transfers, with which a drone sends or receives a service's data directory.
 * Thread-safe. */
#ifndef CLIENT_TRANSFER_H
#define CLIENT_TRANSFER_H

#include "hive/cipher.h"
#include "hive/json.h"
#include "hive/limits.h"

/* A drone gives up a transfer about which it gets no request for this time. */
#define TRANSFER_IDLE_MS 60000
/* The most data in one request. Encrypted, it still fits into HIVE_BODY_BYTES. */
#define TRANSFER_PART_BYTES (15 * HIVE_CIPHER_RECORD_BYTES)
#define TRANSFER_NAME_BYTES 160

struct transfer_order {
    char directory[TRANSFER_NAME_BYTES];
    bool is_incoming;
    /* The transfer's name, or empty. The transfer replaces an unfinished one with this name and direction. */
    char name[TRANSFER_NAME_BYTES];
    /* The directory into which the drone itself unpacks the outgoing archive, or empty. Clients cannot set
     * it. */
    char clone[TRANSFER_NAME_BYTES];
    /* Unless it is 0, `clone` exists with this generation, and is only compared with `directory`. */
    uint64_t compared_generation;
};

enum transfer_state {
    TRANSFER_PREPARING,
    TRANSFER_COPYING,
    TRANSFER_VERIFYING,
    TRANSFER_DONE,
    TRANSFER_FAILED
};

struct transfer_status {
    char id[HIVE_ID_BYTES];
    enum transfer_state state;
    /* How many bytes of the files were read for the checksum, and their total size if that is known. */
    int64_t checked_bytes, total_bytes;
    /* The archive has a checksum. */
    bool has_checksum;
    char detail[HIVE_ERROR_BYTES];
};

extern const struct hive_json_field transfer_order_fields[], transfer_status_fields[];

/* Creates the cipher for the body of a signed request that carries one part of a transfer. `target` is the
 * path and query of the request. */
struct hive_cipher *transfer_cipher_create(const char *key, const char *target);

#endif
