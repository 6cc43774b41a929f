/* Signatures of HTTP requests and answers: HMAC-SHA256 with the cluster's token, or with the key of one
 * drone. The key itself is never sent, so a false node that receives a request cannot use it.
 *
 * A request is signed for one address and one time. The time is a reading of the receiver's monotonic clock,
 * with a random number that identifies the receiver's process. So clocks of two machines are never compared,
 * and a copy of a request is useless at another node, after a restart, and after HIVE_SIGNATURE_AGE_MS.
 * Each signature has a random nonce, so an answer fits no other request.
 * docs/internals/design.md describes the protocol. Thread-safe. */
#ifndef HIVE_SIGNATURE_H
#define HIVE_SIGNATURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/limits.h"

#define HIVE_DIGEST_BYTES          65 /* a SHA-256 digest in hexadecimal, with NUL */
#define HIVE_INSTANCE_BYTES        17 /* the number of a server process in hexadecimal, with NUL */
#define HIVE_NONCE_BYTES           33 /* 128 random bits in hexadecimal, with NUL */
#define HIVE_SIGNATURE_TIME_BYTES  (HIVE_INSTANCE_BYTES + 24 + HIVE_DIGEST_BYTES)
#define HIVE_SIGNATURE_TEXT_BYTES  (HIVE_SIGNATURE_TIME_BYTES + HIVE_NAME_BYTES + HIVE_NONCE_BYTES + 96)
#define HIVE_SIGNATURE_TIME_HEADER "Hive-Time"  /* of a 401: the server's time */
#define HIVE_ANSWER_HEADER         "Hive-Proof" /* of an answer: its signature */

#define HIVE_INSTANCE_UNKNOWN "0000000000000000" /* for a process that has not sent its time yet */

/* A time on the clock of a server process. */
struct hive_signature_time {
    char instance[HIVE_INSTANCE_BYTES];
    int64_t ms;
};

/* The content of the header `Authorization`. */
struct hive_signature {
    /* Signed with the key of this drone; empty: with the cluster's token. */
    char drone[HIVE_NAME_BYTES];
    struct hive_signature_time time;
    char nonce[HIVE_NONCE_BYTES];
    /* Digest of the request's body. */
    char body[HIVE_DIGEST_BYTES];
    char mac[HIVE_DIGEST_BYTES];
};

/* Headers that change what a request does, and are therefore signed. */
#define HIVE_SIGNED_HEADERS 4
extern const char *const hive_signed_headers[HIVE_SIGNED_HEADERS];

/* The request as its receiver sees it. */
struct hive_signed_request {
    const char *method;
    /* The HOST:PORT that it is sent to. */
    const char *address;
    /* Path and query, as sent. */
    const char *target;
    /* The values of hive_signed_headers; NULL: missing. */
    const char *headers[HIVE_SIGNED_HEADERS];
};

/* The answer as its receiver sees it. */
struct hive_signed_answer {
    int status;
    /* Or "". */
    const char *location, *etag;
    /* Digest of the body before it is encrypted (hive/cipher.h); NULL: the body is a stream. */
    const char *body;
};

/* SHA-256, in hexadecimal. */
void hive_digest(const void *data, size_t bytes, char digest[HIVE_DIGEST_BYTES]);

/* Signs `request`: sets `drone`, `nonce` and `mac` of `signature`, whose `time` and `body` are set. `key` is
 * the cluster's token or a drone's key. */
void hive_signature_make(const char *key, const struct hive_signed_request *request,
                         struct hive_signature *signature);

/* True if `signature` was made with `key` for `request`. The caller must check its time
 * and the digest of the body. */
bool hive_signature_verify(const char *key, const struct hive_signed_request *request,
                           const struct hive_signature *signature);

/* The value of the header `Authorization`, and back: false if `text` is something else. */
void hive_signature_format(const struct hive_signature *signature, char text[HIVE_SIGNATURE_TEXT_BYTES]);
bool hive_signature_parse(const char *text, struct hive_signature *signature);

/* The same for the header `Hive-Time` in the answer to the request with the signature `request_mac`. It is
 * signed, too: otherwise a false node could get requests that are signed for any time in the future. Parsing
 * also fails if the text was made with another key, or for another request. */
void hive_signature_time_format(const char *key, const char *request_mac,
                                const struct hive_signature_time *time, char text[HIVE_SIGNATURE_TIME_BYTES]);
bool hive_signature_time_parse(const char *key, const char *request_mac, const char *text,
                               struct hive_signature_time *time);

/* Signs the answer to the request with the signature `request_mac`. */
void hive_answer_sign(const char *key, const char *request_mac, const struct hive_signed_answer *answer,
                      char mac[HIVE_DIGEST_BYTES]);

/* True if both are equal. Takes the same time wherever they differ. */
bool hive_digest_equal(const char a[HIVE_DIGEST_BYTES], const char b[HIVE_DIGEST_BYTES]);

/* Encrypts data with `key`, so that another program that receives it cannot read it. Appends base64. */
void hive_seal(const char *key, const void *data, size_t bytes, struct hive_buffer *text);
/* Appends the data. Returns 0, or -EBADMSG if it was sealed with another key, or changed. */
int hive_unseal(const char *key, const char *text, struct hive_buffer *data);

/* Keys whose names begin with this do not belong to a drone: they only let a machine join the cluster. No
 * drone can have such a name. */
#define HIVE_JOIN_MARK "+"

/* The key of the drone called `name` in the cluster with this token: "drone:NAME:" and 32 hexadecimal
 * digits. */
void hive_drone_key(const char *token, const char *name, char key[HIVE_TOKEN_BYTES]);

/* Returns true and the name if `key` is a drone's key, and false and "" otherwise. */
bool hive_drone_key_name(const char *key, char name[HIVE_NAME_BYTES]);

#endif
