/* Certificates and user for a system that does not take Hive's token: from options, or else from the
 * variables of that system's own client. */
#ifndef SOURCE_ACCESS_H
#define SOURCE_ACCESS_H

#include "client/session.h"
#include "hive/options.h"

/* NULL: not given. */
struct access_options {
    const char *cacert, *cert, *key, *user, *password;
    bool skips_verification;
    char *copies[2]; /* owned */
};

/* Moves the password out of the command line, which all users of the machine can read. */
void access_hide_password(struct access_options *options);
void access_options_finish(struct access_options *options);

struct access {
    struct hive_credentials given;
    /* The user has made clear that the cluster is not Hive. */
    bool is_foreign;
    /* Owned; `given` points to them. */
    char *user, *password;
};

/* The setting of a system's own client, such as "ENDPOINTS"; NULL if unset or empty. */
const char *access_variable(const char *name);

/* Fills a zeroed `access`, whose `is_foreign` may be set, for these addresses or URLs. May ask for the
 * password on the terminal. 0, or -EINVAL and a message; call access_finish in both cases. */
int access_read(struct access *access, const struct access_options *options, const struct hive_strings *urls,
                struct hive_error *error);
void access_finish(struct access *access);

/* Adds an address that may get the password. */
void access_trust(struct access *access, const char *address);

#endif
