/* The certificates that a cluster makes for its own nodes (X.509, with GnuTLS). Everything is text in PEM
 * format. Thread-safe. */
#ifndef HIVE_CERTIFICATE_H
#define HIVE_CERTIFICATE_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/signature.h"

/* Certificates begin this long before they are made: the clocks of the machines may differ that much. */
#define HIVE_CERTIFICATE_SLACK_S 3600

/* Makes a private key. */
void hive_key_create(struct hive_buffer *key);

/* Makes the certificate of a new authority, valid for ten years. */
void hive_authority_create(const char *key, struct hive_buffer *certificate);

/* Makes a certificate signing request. It proves that the sender has the private key, but does not contain
 * it. */
int hive_certificate_request(const char *key, struct hive_buffer *request, struct hive_error *error);

struct hive_certificate_order {
    const char *authority, *authority_key, *request;
    /* Names and IP addresses at which others connect to the node. Ends with NULL. */
    const char *const *hosts;
    /* The certificate is valid only for a drone. */
    bool is_drone;
    int64_t lifetime_s;
};

/* Signs a certificate. 0 or -EINVAL: the authority or the request is not valid. */
int hive_certificate_issue(const struct hive_certificate_order *order, struct hive_buffer *certificate,
                           struct hive_error *error);

/* Appends the first certificate of `text` to `first`, and nothing else that `text` has. 0 or -EINVAL. */
int hive_certificate_first(const char *text, struct hive_buffer *first, struct hive_error *error);

/* The SHA-256 digest of the certificate, as `openssl x509 -fingerprint -sha256` shows it, but without colons.
 * 0 or -EINVAL. */
int hive_certificate_digest(const char *certificate, char digest[HIVE_DIGEST_BYTES],
                            struct hive_error *error);

/* True if both are valid, and the certificate is that of the private key. */
bool hive_certificate_has_key(const char *certificate, const char *key);

/* The number of seconds until two thirds of the certificate's lifetime have passed, when it should be
 * renewed. 0: renew it now: it is old, not valid yet, or not for this host. */
int64_t hive_certificate_fresh_s(const char *certificate, const char *host);
bool hive_certificate_has_expired(const char *certificate);

#endif
