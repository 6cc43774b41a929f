/* The certificates that a cluster makes for its own nodes.
 *
 * Every node has the directory `tls` in its data directory, readable by its owner only:
 *
 *     ca.pem       the cluster's authority
 *     ca-key.pem   its key, only on queens: each of them can make certificates
 *     token        the cluster's token, or the key of this drone
 *     node.pem     this node's certificate; written last
 *     node-key.pem
 *     second-token another key of this drone, while the cluster's token is being changed
 *     connect      addresses of queens, for `hive` on this machine
 *     replaced     the first three files are from `hive token new`
 *     lock         held while the node runs */
#ifndef SECURITY_AUTHORITY_H
#define SECURITY_AUTHORITY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/tls.h"
#include "security/token.h"

#define IDENTITY_FILE_BYTES ((size_t)64 * 1024)

/* The page of the manual that says how to replace the authority and the token. */
#define REPLACE_SECRETS_PAGE "docs/leak.md"

struct identity {
    /* The token that this node was started with, to join a cluster; or NULL. */
    const struct hive_join_token *joining;
    /* The node's token is from $HIVE_TOKEN, and not one to join. */
    bool is_token_of_environment;
    /* Lifetime of the certificates that this queen signs. */
    int64_t lifetime_s;

    /* ---- set by identity_name_files and identity_open; strings are owned ---- */

    char *directory, *authority, *authority_key, *certificate, *key, *token, *second_token, *connect;
    /* An empty file that a queen creates before it uses its token to join. */
    char *joined;
    /* An empty file beside secrets that replace earlier ones. */
    char *replaced;
    /* The file `joined` exists: the queen's authority and token are those of a cluster that others have
     * formed. */
    bool has_joined;
    int lock;
    /* The key in the file second-token when this drone was started, or "". */
    char second_key[HIVE_TOKEN_BYTES];
    /* This queen has just created the cluster. */
    bool is_first;
    /* A drone renews its certificate once after each start, so that it gets a new key if the cluster's token
     * is being changed. */
    bool has_asked;
    uv_timer_t timer;
    uv_work_t work;
    /* The queen that this drone is registered with, or "": those of its options may have been replaced. */
    char queen[HIVE_ADDRESS_BYTES];
    /* When the present attempt to renew the certificate began (monotonic). */
    int64_t attempt_ms;
    /* Keeps the file `connect` up to date. */
    uv_timer_t connect_timer;
    /* The node does not wait for a renewal when it stops. */
    atomic_bool is_stopping;
    /* The result of the last renewal: see node/identity.c. */
    int64_t fresh_s;
    struct hive_error failure;
    /* The last reason in the log since the last success; empty: none. */
    char logged[HIVE_ERROR_BYTES];
};

/* The hosts in a queen's certificate: its address, and loopback for clients on its machine. */
#define IDENTITY_QUEEN_HOSTS(host) (host), "localhost", "127.0.0.1", "::1", NULL

/* Sets the paths of the files in `directory`. identity_finish releases them, and the lock. */
void identity_name_files(struct identity *identity, const char *directory);
void identity_finish(struct identity *identity);

/* Writes the files that all queens share: a new authority with its key, and `token`. An empty `token` is
 * first filled with a random one. Returns 0, or a negative errno and a message. */
int identity_create_secrets(const struct identity *identity, char token[HIVE_TOKEN_BYTES],
                            struct hive_error *error);

/* Reads one of these files. The caller owns the text, which is never NULL. */
int identity_load(const char *path, char **text, struct hive_error *error);
int identity_save(const char *path, const char *text, struct hive_error *error);
int identity_create_key(const char *path, struct hive_error *error);

/* Makes a certificate for `request`; `hosts` as in hive/certificate.h. */
int identity_issue(const struct identity *identity, const char *request, const char *const *hosts,
                   bool is_drone, struct hive_buffer *certificate, struct hive_error *error);

/* True if `text` is no certificate, or a root certificate whose own signature is wrong. TLS does not check
 * that signature, but tokens contain the digest of the whole certificate. */
bool authority_is_damaged(const char *text);

#endif
