/* The cluster's token: a secret in a file or in the environment. Thread-safe. */
#ifndef CLIENT_TOKEN_H
#define CLIENT_TOKEN_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/error.h"
#include "hive/limits.h"
#include "hive/signature.h"

/* Checks and copies `text`, without white space at its end. -EINVAL if it is empty, too long, or not one word
 * of printable ASCII characters; `source` names it in the message. */
int hive_token_take(const char *source, const char *text, char token[HIVE_TOKEN_BYTES],
                    struct hive_error *error);

/* Reads the token from a file. 0; -ENOENT: there is no such file; or another negative errno. */
int hive_token_read(const char *path, char token[HIVE_TOKEN_BYTES], struct hive_error *error);

/* Words are shorter. */
#define HIVE_TOKEN_SAFE_BYTES 16

/* $HIVE_TOKEN; `token` is empty if that is not set. 0 or -EINVAL. */
int hive_token_of_environment(char token[HIVE_TOKEN_BYTES], struct hive_error *error);

/* ---- tokens to join a cluster ---- */

/* "hive-queen-NUMBER-KEY-AUTHORITY", or "hive-drone-…": lets a machine get a certificate. The key is made
 * from the cluster's token, and is worthless once the number has changed. */
struct hive_join_token {
    bool is_drone;
    /* Signs the request for a certificate, like the key of a drone. */
    char key[HIVE_TOKEN_BYTES];
    /* The digest of the authority's certificate, by which the joining machine knows the cluster. */
    char authority[HIVE_DIGEST_BYTES];
};

void hive_join_token_format(const char *token, bool is_drone, uint64_t number, const char *authority,
                            char text[HIVE_TOKEN_BYTES]);

/* False: it is something else. */
bool hive_join_token_parse(const char *text, struct hive_join_token *joining);

/* True if the text begins like such a token, also if its end is missing. */
bool hive_join_token_begins(const char *text);

/* The same for the name of the key, as hive_request_drone returns it. */
bool hive_join_name_parse(const char *name, bool *is_drone, uint64_t *number);

#endif
