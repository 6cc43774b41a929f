/* Signs outgoing requests and checks the answers (hive/signature.h). Thread-safe, if each struct signing is
 * used by one thread at a time. */
#ifndef CLIENT_SIGNING_H
#define CLIENT_SIGNING_H

#include <stdbool.h>

#include "hive/http_client.h"
#include "hive/limits.h"
#include "hive/signature.h"

/* Copies HOST:PORT of `url`. Returns what follows it. */
const char *url_split(const char *url, char address[HIVE_ADDRESS_BYTES]);

/* One request that is signed. */
struct signing {
    char key[HIVE_TOKEN_BYTES];
    char method[16];
    /* As in the header Host. */
    char address[HIVE_ADDRESS_BYTES];
    /* Path and query. Owned, like the headers. A missing header is NULL. */
    char *target;
    char *headers[HIVE_SIGNED_HEADERS];
    struct hive_signature signature;
    bool was_repeated;
};

/* Copies what the signature covers of `request`, which must have a token. */
struct signing *signing_create(const struct hive_http_request *request);
void signing_destroy(struct signing *signing); /* NULL is allowed */

/* Signs for this moment; `text` is the value of the header Authorization, of the same length each time. */
void signing_sign(struct signing *signing, char text[HIVE_SIGNATURE_TEXT_BYTES]);

/* True if the request was refused (401) because the time in its signature was wrong: then send it again. The
 * server's time in `header` (Hive-Time) is remembered for all later signatures. True only once for each
 * request. */
bool signing_must_repeat(struct signing *signing, int status, const char *header);

/* True if `proof`, the header Hive-Proof, shows that the answer was made by a holder of the key for this
 * request. */
bool signing_check(const struct signing *signing, const struct hive_signed_answer *answer, const char *proof);

#endif
