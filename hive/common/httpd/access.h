/* Checks the header Authorization of requests, and signs and encrypts the answers to signed requests. */
#ifndef HTTPD_ACCESS_H
#define HTTPD_ACCESS_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/cipher.h"
#include "hive/signature.h"

#include "hive/server.h"

struct hive_request;

/* Result of checking the header Authorization. */
enum credential {
    CREDENTIAL_NONE,
    CREDENTIAL_WRONG,         /* another token, or an unreadable one */
    CREDENTIAL_UNWANTED,      /* signed, but this server has no token */
    CREDENTIAL_OUTDATED,      /* expired, or signed for an earlier process at this address */
    CREDENTIAL_OTHER_ADDRESS, /* signed for another address */
    CREDENTIAL_DRONE,         /* the key of a drone */
    CREDENTIAL_FULL,          /* the cluster's token; on a drone, also its own key */
};

struct access {
    enum credential credential;
    /* Of a signed request. */
    struct hive_signature signature;
    /* The key of the signature; empty: the answer is not signed. */
    char key[HIVE_TOKEN_BYTES];
};

/* True for routes that other nodes call. Connections are reserved for them. */
static inline bool access_is_for_peers(enum hive_access access)
{
    return access == HIVE_ACCESS_TOKEN || access == HIVE_ACCESS_NODE;
}

/* Checks the header, and answers 401 if it has an invalid signature. Must be called first, so
 * that other errors are signed. */
void access_identify(struct hive_request *request);

/* True if the cluster has a token, but the client has sent neither that nor the key of a drone. */
bool access_is_anonymous(const struct hive_request *request);

/* True if the client has shown a certificate of the cluster that is not a drone's. */
bool access_has_queen_certificate(const struct hive_request *request);

/* When the route is known: answers 401 or 403 if the client may not use it. */
void access_check(struct hive_request *request);

/* When the body is complete: answers 401 and returns false if it is not the signed one, or if the signature
 * has expired meanwhile. */
bool access_check_body(struct hive_request *request);

/* Adds a signature to the answer of a signed request. `body` is NULL for a stream. */
void access_sign_answer(struct hive_request *request, unsigned status, const void *body, size_t bytes);

/* Returns the cipher for the body of the answer, which the caller owns, and adds the header that announces
 * it. NULL if the request is not signed. */
struct hive_cipher *access_encrypt_answer(struct hive_request *request);

#endif
