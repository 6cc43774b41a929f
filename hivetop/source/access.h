/* Reads the certificates and the login for a system that does not use Hive's token. They come from options,
 * or else from the environment variables of that system's own client. */
#ifndef SOURCE_ACCESS_H
#define SOURCE_ACCESS_H

#include "client/session.h"
#include "hive/options.h"

/* The values from the command line. A string is NULL if its option was not given. */
struct access_options {
    const char *cacert, *cert, *key, *user, *password;
    bool skips_verification;
    char *copies[2]; /* owned; the copies that access_hide_password has made */
};

/* Copies the password to the heap and erases it from the command line, which all users of the machine can
 * read. */
void access_hide_password(struct access_options *options);
void access_options_finish(struct access_options *options);

struct access {
    struct hive_credentials given;
    /* True if the user has made clear that the cluster is not Hive. */
    bool is_foreign;
    /* The strings that `given` points to. This struct owns them. */
    char *user, *password;
};

/* Returns the value of a setting, such as "ENDPOINTS", from the environment variables of another system's
 * client. Returns NULL if the variable is unset or empty. */
const char *access_variable(const char *name);

/* Fills `access` with the credentials for the addresses or URLs in `urls`. `access` must be zeroed, except
 * for `is_foreign`. May ask for the password on the terminal. Returns 0, or -EINVAL and a message. Call
 * access_finish in both cases. */
int access_read(struct access *access, const struct access_options *options, const struct hive_strings *urls,
                struct hive_error *error);
void access_finish(struct access *access);

/* Adds `address` to the addresses to which the password may be sent. */
void access_trust(struct access *access, const char *address);

#endif
