/* Reads the certificates of this process, and explains what is wrong with one. */
#include <errno.h>
#include <gnutls/x509.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/certificate.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "security/authority.h"
#include "security/tls.h"

#define FILE_BYTES ((size_t)1024 * 1024) /* a bundle with the authorities of a whole system is smaller */

/* An organizational unit has up to 64 characters. */
#define UNIT_BYTES (64 * 4 + 1)

#define DATE_BYTES 32

/* The time before the end of a certificate at which it should have been replaced. */
#define SOON_S ((time_t)14 * 24 * 3600)

struct tls_credentials {
    gnutls_certificate_credentials_t certificates;
    /* Of the node's certificate and its authorities, the one that has to be replaced first; 0: none. */
    time_t replace_at, expires_at;
    unsigned users; /* with lock */
};

static struct {
    pthread_mutex_t lock;
    struct tls_credentials *newest; /* NULL: this process uses no TLS */
    struct hive_tls_files files;    /* owned, and never changed once they are set */
} own = {.lock = PTHREAD_MUTEX_INITIALIZER};

struct tls_credentials *tls_credentials_take(void)
{
    pthread_mutex_lock(&own.lock);
    struct tls_credentials *credentials = own.newest;
    credentials->users++;
    pthread_mutex_unlock(&own.lock);
    return credentials;
}

void tls_credentials_release(struct tls_credentials *credentials)
{
    if (!credentials)
        return;
    pthread_mutex_lock(&own.lock);
    bool is_last = --credentials->users == 0;
    pthread_mutex_unlock(&own.lock);
    if (!is_last)
        return;
    gnutls_certificate_free_credentials(credentials->certificates);
    free(credentials);
}

gnutls_certificate_credentials_t tls_credentials_get(const struct tls_credentials *credentials)
{
    return credentials->certificates;
}

/* ---- what is wrong with a certificate ---- */

/* The first that applies is the cause. */
static const struct {
    unsigned flags;
    const char *text;
} reasons[] = {
    {GNUTLS_CERT_SIGNER_NOT_FOUND | GNUTLS_CERT_SIGNER_NOT_CA | GNUTLS_CERT_SIGNATURE_FAILURE,
     "was signed by another CA than this cluster's"},
    {GNUTLS_CERT_EXPIRED, "has expired (or a clock is wrong)"},
    {GNUTLS_CERT_NOT_ACTIVATED, "is not valid yet: the clocks of the two machines differ"},
    {GNUTLS_CERT_UNEXPECTED_OWNER, "is for another address"},
    {GNUTLS_CERT_PURPOSE_MISMATCH, "is not for this purpose"},
};

const char *tls_explain(unsigned status)
{
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
        if (status & reasons[i].flags)
            return reasons[i].text;
    return "is not valid";
}

/* The certificate of the other side, for the caller to release. False: it has none. */
static bool take_certificate(gnutls_session_t session, gnutls_x509_crt_t *certificate, int *result)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &count);
    if (!chain || !count || gnutls_x509_crt_init(certificate))
        return false;
    *result = gnutls_x509_crt_import(*certificate, chain, GNUTLS_X509_FMT_DER);
    return true;
}

bool tls_is_for(gnutls_session_t session, const char *host)
{
    gnutls_x509_crt_t certificate;
    int result;
    if (!take_certificate(session, &certificate, &result))
        return false;
    bool is_for = !result && gnutls_x509_crt_check_hostname(certificate, host);
    gnutls_x509_crt_deinit(certificate);
    return is_for;
}

/* A name can have several units. One that cannot be read may be that of drones. */
static bool has_drone_unit(gnutls_x509_crt_t certificate)
{
    for (unsigned i = 0;; i++) {
        char unit[UNIT_BYTES] = "";
        size_t bytes = sizeof unit;
        int result = gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_ORGANIZATIONAL_UNIT_NAME, i,
                                                   0, unit, &bytes);
        if (result || strcmp(unit, HIVE_TLS_DRONE_UNIT) == 0)
            return result != GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
    }
}

enum hive_tls_peer tls_role(gnutls_session_t session)
{
    gnutls_x509_crt_t certificate;
    int result;
    if (!take_certificate(session, &certificate, &result))
        return HIVE_TLS_CLIENT;
    bool is_drone = result || has_drone_unit(certificate);
    gnutls_x509_crt_deinit(certificate);
    return is_drone ? HIVE_TLS_DRONE : HIVE_TLS_NODE;
}

/* ---- reading ---- */

/* libcurl reads the same files by itself, so they cannot be converted as other text is. It takes a byte order
 * mark and CRLF. */
static int check_pem_text(const char *path, const struct hive_buffer *text, struct hive_error *error)
{
    if (!memmem(text->data, text->size, "-----", 5) && memchr(text->data, '\0', text->size))
        return hive_error_set(error, -EINVAL, "%s is UTF-16 or binary: save it in PEM format, as UTF-8",
                              path);
    if (strstr(text->data, "-----\r") && !strchr(text->data, '\n'))
        return hive_error_set(error, -EINVAL, "%s:1: lines end with CR alone: save it with LF or CRLF", path);
    return 0;
}

static int read_pem(const char *path, struct hive_buffer *text, gnutls_datum_t *data,
                    struct hive_error *error)
{
    int result = hive_file_read(path, FILE_BYTES, text, error);
    *data = (gnutls_datum_t){.data = (unsigned char *)text->data, .size = (unsigned)text->size};
    return result ? result : check_pem_text(path, text, error);
}

static int fail(struct hive_error *error, const char *path, int code)
{
    return hive_error_set(error, -EINVAL, "%s: %s", path, gnutls_strerror(code));
}

static void note_end(struct tls_credentials *credentials, gnutls_x509_crt_t certificate)
{
    time_t begin = gnutls_x509_crt_get_activation_time(certificate),
           end = gnutls_x509_crt_get_expiration_time(certificate),
           soon_s = (end - begin - HIVE_CERTIFICATE_SLACK_S) / 6;
    time_t replace_at = end - (soon_s < SOON_S ? soon_s : SOON_S);
    if (credentials->replace_at && credentials->replace_at <= replace_at)
        return;
    credentials->replace_at = replace_at;
    credentials->expires_at = end;
}

/* The settings of the system can forbid a version for all programs. */
static int check_version(struct hive_error *error)
{
    gnutls_priority_t priorities;
    if (gnutls_priority_init(&priorities, TLS_PRIORITIES, NULL))
        return hive_error_set(error, -ENOTSUP,
                              "Hive needs TLS 1.2, which the settings of GnuTLS on this system forbid: allow "
                              "it there, or name other settings in GNUTLS_SYSTEM_PRIORITY_FILE");
    gnutls_priority_deinit(priorities);
    return 0;
}

/* Begins a handshake with itself: the kinds of keys that work depend on the version and settings of
 * GnuTLS. */
static bool has_cipher_suite(const struct tls_credentials *credentials)
{
    int pair[2], code = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair))
        return true;
    for (int side = 0; side < 2; side++) {
        gnutls_session_t session;
        if (gnutls_init(&session, (side ? GNUTLS_SERVER : GNUTLS_CLIENT) | GNUTLS_NONBLOCK) ||
            gnutls_priority_set_direct(session, TLS_PRIORITIES, NULL) ||
            gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials->certificates))
            abort(); /* out of memory */
        gnutls_transport_set_int(session, pair[side]);
        code = gnutls_handshake(session);
        gnutls_deinit(session);
    }
    close(pair[0]);
    close(pair[1]);
    return code != GNUTLS_E_NO_CIPHER_SUITES;
}

static void format_date(time_t time, char date[DATE_BYTES])
{
    struct tm parts;
    date[0] = '\0';
    if (gmtime_r(&time, &parts))
        strftime(date, DATE_BYTES, "%Y-%m-%d", &parts);
}

/* Reports that the certificate of an authority in the file `path` has expired at `end`. */
static int fail_for_expired_authority(const char *path, time_t end, struct hive_error *error)
{
    char date[DATE_BYTES];
    format_date(end, date);
    return hive_error_set(error, -EINVAL,
                          "the certificate of the CA in %s has expired, on %s. If the clock of this machine "
                          "is right, replace the CA: see " REPLACE_SECRETS_PAGE,
                          path, date);
}

/* Others would reject this node, so report the error at its start. */
static int check_own(struct tls_credentials *credentials, const struct hive_tls_files *files,
                     struct hive_error *error)
{
    gnutls_x509_trust_list_t authorities;
    gnutls_x509_crt_t *chain, authority;
    unsigned count, status = 0;
    int result = gnutls_certificate_get_x509_crt(credentials->certificates, 0, &chain, &count);
    if (result)
        return fail(error, files->certificate, result);
    gnutls_certificate_get_trust_list(credentials->certificates, &authorities);
    result = gnutls_x509_trust_list_verify_crt(authorities, chain, count, 0, &status, NULL);
    time_t end = gnutls_x509_crt_get_expiration_time(chain[0]);
    bool is_for_servers = gnutls_x509_crt_check_key_purpose(chain[0], GNUTLS_KP_TLS_WWW_SERVER, 0);
    /* Of the node's authorities, the end of the one that expires first, and its file. */
    time_t authority_end = 0;
    const char *authority_path = NULL;
    if (!gnutls_x509_trust_list_get_issuer(authorities, chain[count - 1], &authority, GNUTLS_TL_GET_COPY)) {
        authority_end = gnutls_x509_crt_get_expiration_time(authority);
        authority_path = files->ca;
        note_end(credentials, authority);
        gnutls_x509_crt_deinit(authority);
    }
    for (unsigned i = 0; i < count; i++) {
        time_t link_end = gnutls_x509_crt_get_expiration_time(chain[i]);
        if (i > 0 && (!authority_path || link_end < authority_end)) {
            authority_end = link_end;
            authority_path = files->certificate;
        }
        note_end(credentials, chain[i]);
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    if (result)
        return fail(error, files->certificate, result);
    if (!is_for_servers)
        return hive_error_set(error, -EINVAL,
                              "the certificate in %s is not for servers: its extended key usage needs "
                              "serverAuth and clientAuth",
                              files->certificate);
    if (!has_cipher_suite(credentials))
        return hive_error_set(error, -EINVAL,
                              "TLS cannot use the key of %s: it must be of the kind ECDSA, RSA or Ed25519, "
                              "and its key usage must allow signatures",
                              files->certificate);
    if (!status)
        return 0;
    if (status & GNUTLS_CERT_SIGNER_NOT_FOUND)
        return hive_error_set(error, -EINVAL,
                              "the certificate in %s %s, or by an intermediate CA whose certificate must "
                              "follow it in that file: its issuer is not in %s",
                              files->certificate, tls_explain(status), files->ca);
    if (status & GNUTLS_CERT_NOT_ACTIVATED)
        return hive_error_set(error, -EINVAL,
                              "the certificate in %s is not valid yet: check the clock of this machine",
                              files->certificate);
    if (!(status & GNUTLS_CERT_EXPIRED))
        return hive_error_set(error, -EINVAL, "the certificate in %s %s: use one that %s has signed",
                              files->certificate, tls_explain(status), files->ca);
    if (authority_path && authority_end <= hive_clock_unix_ms() / 1000)
        return fail_for_expired_authority(authority_path, authority_end, error);
    char date[DATE_BYTES];
    format_date(end, date);
    return hive_error_set(error, -EINVAL, "the certificate in %s %s, on %s: use one that %s has signed",
                          files->certificate, tls_explain(status), date, files->ca);
}

static int load(struct tls_credentials *credentials, const struct hive_tls_files *files,
                struct hive_error *error)
{
    struct hive_buffer texts[3] = {0};
    gnutls_datum_t ca, certificate, key;
    int result = check_version(error);
    if (!result)
        result = read_pem(files->ca, &texts[0], &ca, error);
    if (!result &&
        gnutls_certificate_set_x509_trust_mem(credentials->certificates, &ca, GNUTLS_X509_FMT_PEM) <= 0)
        result = hive_error_set(error, -EINVAL, "%s contains no certificate in PEM format", files->ca);
    if (!result && files->certificate) {
        result = read_pem(files->certificate, &texts[1], &certificate, error);
        if (!result)
            result = read_pem(files->key, &texts[2], &key, error);
        int code = result ? 0
                          : gnutls_certificate_set_x509_key_mem(credentials->certificates, &certificate, &key,
                                                                GNUTLS_X509_FMT_PEM);
        if (code == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
            result = hive_error_set(error, -EINVAL, "the key in %s does not belong to the certificate in %s",
                                    files->key, files->certificate);
        else if (code < 0 && key.size && strstr(texts[2].data, "ENCRYPTED")) /* in both forms of PEM */
            result = hive_error_set(error, -EINVAL,
                                    "the key in %s has a passphrase, which a node cannot ask for: remove it "
                                    "with 'openssl pkey -in FILE -out NEW'",
                                    files->key);
        else if (code < 0)
            result = hive_error_set(error, -EINVAL, "cannot use %s and %s: %s", files->certificate,
                                    files->key, gnutls_strerror(code));
        if (!result)
            result = check_own(credentials, files, error);
    }
    if (texts[2].data)
        explicit_bzero(texts[2].data, texts[2].size);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        hive_buffer_finish(&texts[i]);
    return result;
}

int hive_tls_use(const struct hive_tls_files *files, struct hive_error *error)
{
    struct tls_credentials *credentials = hive_calloc(1, sizeof *credentials), *old;
    if (gnutls_certificate_allocate_credentials(&credentials->certificates))
        abort(); /* out of memory */
    credentials->users = 1;
    int result = load(credentials, files, error);
    if (result) {
        tls_credentials_release(credentials);
        return result;
    }
    pthread_mutex_lock(&own.lock);
    old = own.newest;
    own.newest = credentials;
    if (!own.files.ca)
        own.files.ca = hive_strdup(files->ca);
    if (!own.files.certificate) {
        own.files.certificate = hive_strdup(files->certificate);
        own.files.key = hive_strdup(files->key);
    }
    pthread_mutex_unlock(&own.lock);
    tls_credentials_release(old);
    return 0;
}

int hive_tls_trust(const char *ca, struct hive_error *error)
{
    pthread_mutex_lock(&own.lock);
    struct tls_credentials *old = own.newest;
    struct hive_tls_files files = own.files;
    own.newest = NULL;
    own.files = (struct hive_tls_files){0};
    pthread_mutex_unlock(&own.lock);
    tls_credentials_release(old);
    free((char *)files.ca);
    free((char *)files.certificate);
    free((char *)files.key);
    return ca ? hive_tls_use(&(struct hive_tls_files){.ca = ca}, error) : 0;
}

const struct hive_tls_files *hive_tls_files(void)
{
    pthread_mutex_lock(&own.lock);
    bool is_used = own.newest;
    pthread_mutex_unlock(&own.lock);
    return is_used ? &own.files : NULL;
}

bool hive_tls_expires_soon(struct hive_error *reason)
{
    time_t now = (time_t)(hive_clock_unix_ms() / 1000);
    pthread_mutex_lock(&own.lock);
    const struct tls_credentials *newest = own.newest;
    bool is_soon = newest && newest->replace_at && now >= newest->replace_at;
    long long left_s = is_soon ? (long long)(newest->expires_at - now) : 0;
    pthread_mutex_unlock(&own.lock);
    char age[HIVE_AGE_BYTES];
    hive_format_age(llabs(left_s) * 1000, age);
    if (is_soon)
        hive_error_set(reason, 0, left_s > 0 ? "it expires in %s" : "it expired %s ago", age);
    return is_soon;
}

const char *hive_tls_scheme(void)
{
    return hive_tls_files() ? "https" : "http";
}
