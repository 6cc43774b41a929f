/* Reads and writes the files of a node's identity, and signs certificates with them. */
#include "security/authority.h"

#include <gnutls/x509.h>
#include <unistd.h>

#include "hive/certificate.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/random.h"

#define TOKEN_DIGITS 32

void identity_name_files(struct identity *identity, const char *directory)
{
    identity->directory = hive_strdup(directory);
    identity->authority = hive_format("%s/ca.pem", directory);
    identity->authority_key = hive_format("%s/ca-key.pem", directory);
    identity->certificate = hive_format("%s/node.pem", directory);
    identity->key = hive_format("%s/node-key.pem", directory);
    identity->token = hive_format("%s/token", directory);
    identity->second_token = hive_format("%s/second-token", directory);
    identity->connect = hive_format("%s/connect", directory);
    identity->joined = hive_format("%s/joined", directory);
    identity->replaced = hive_format("%s/replaced", directory);
    identity->lock = -1;
}

void identity_finish(struct identity *identity)
{
    if (identity->directory && identity->lock >= 0)
        close(identity->lock);
    char *const texts[] = {identity->directory,    identity->authority, identity->authority_key,
                           identity->certificate,  identity->key,       identity->token,
                           identity->second_token, identity->connect,   identity->joined,
                           identity->replaced};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        free(texts[i]);
    *identity = (struct identity){0};
}

int identity_load(const char *path, char **text, struct hive_error *error)
{
    struct hive_buffer content = {0};
    int result = hive_file_read(path, IDENTITY_FILE_BYTES, &content, error);
    *text = hive_buffer_take(&content);
    return result;
}

/* Writes `text` to the file `path`, readable only by its owner. Nothing is written if the file already has
 * this content, so that a node can start again on a full disk. */
int identity_save(const char *path, const char *text, struct hive_error *error)
{
    char *old;
    bool is_same = identity_load(path, &old, NULL) == 0 && strcmp(old, text) == 0;
    free(old);
    return is_same ? 0 : hive_file_write(path, text, strlen(text), 0600, error);
}

int identity_create_key(const char *path, struct hive_error *error)
{
    struct hive_buffer key = {0};
    hive_key_create(&key);
    int result = identity_save(path, key.data, error);
    hive_buffer_finish(&key);
    return result;
}

int identity_create_secrets(const struct identity *identity, char token[HIVE_TOKEN_BYTES],
                            struct hive_error *error)
{
    struct hive_buffer authority = {0};
    char *key = NULL;
    int result = identity_create_key(identity->authority_key, error);
    if (!result)
        result = identity_load(identity->authority_key, &key, error);
    if (!result) {
        hive_authority_create(key, &authority);
        result = identity_save(identity->authority, authority.data, error);
    }
    if (!*token)
        hive_random_hex(token, TOKEN_DIGITS);
    if (!result)
        result = identity_save(identity->token, token, error);
    hive_buffer_finish(&authority);
    free(key);
    return result;
}

int identity_issue(const struct identity *identity, const char *request, const char *const *hosts,
                   bool is_drone, struct hive_buffer *certificate, struct hive_error *error)
{
    char *authority, *key = NULL;
    int result = identity_load(identity->authority, &authority, error);
    if (!result)
        result = identity_load(identity->authority_key, &key, error);
    struct hive_certificate_order order = {.authority = authority,
                                           .authority_key = key,
                                           .request = request,
                                           .hosts = hosts,
                                           .is_drone = is_drone,
                                           .lifetime_s = identity->lifetime_s};
    if (!result)
        result = hive_certificate_issue(&order, certificate, error);
    if (key)
        explicit_bzero(key, strlen(key));
    free(key);
    free(authority);
    return result;
}

/* Returns true if the certificate is that of a root authority, which has signed it itself. The user's own
 * authority may be an intermediate one, whose issuer is not at hand. Those that Hive makes are valid from
 * 1970 on, which identifies them even if a name is damaged. */
static bool is_root(gnutls_x509_crt_t certificate)
{
    return gnutls_x509_crt_check_issuer(certificate, certificate) ||
           gnutls_x509_crt_get_activation_time(certificate) == 0;
}

bool authority_is_damaged(const char *text)
{
    const unsigned only_signature = GNUTLS_VERIFY_DO_NOT_ALLOW_SAME | GNUTLS_VERIFY_DISABLE_TIME_CHECKS |
                                    GNUTLS_VERIFY_DISABLE_CA_SIGN | GNUTLS_VERIFY_ALLOW_BROKEN |
                                    GNUTLS_VERIFY_IGNORE_UNKNOWN_CRIT_EXTENSIONS;
    gnutls_datum_t data = {.data = (unsigned char *)text, .size = (unsigned)strlen(text)};
    gnutls_x509_crt_t certificate;
    unsigned status = 0;
    if (gnutls_x509_crt_init(&certificate))
        abort(); /* out of memory */
    int code = gnutls_x509_crt_import(certificate, &data, GNUTLS_X509_FMT_PEM);
    if (!code && is_root(certificate))
        code = gnutls_x509_crt_verify(certificate, &certificate, 1, only_signature, &status);
    gnutls_x509_crt_deinit(certificate);
    return code || status;
}
