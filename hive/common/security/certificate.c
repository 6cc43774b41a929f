/* A small certificate authority, on top of GnuTLS. This file defines the contents of certificates. */
#include "hive/certificate.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/tls.h"

#define AUTHORITY_S     ((int64_t)10 * 366 * 24 * 3600)
#define SERIAL_BYTES    16
#define KEY_ID_BYTES    20
#define EXPORT_BYTES    8192
#define AUTHORITY_USAGE (GNUTLS_KEY_KEY_CERT_SIGN | GNUTLS_KEY_CRL_SIGN)

/* For calls that fail only if there is no memory. */
static void must(int code)
{
    if (code < 0)
        abort();
}

static gnutls_datum_t datum(const char *text)
{
    return (gnutls_datum_t){.data = (unsigned char *)(uintptr_t)text, .size = (unsigned)strlen(text)};
}

static int fail(struct hive_error *error, const char *what, int code)
{
    return hive_error_set(error, -EINVAL, "%s: %s", what, gnutls_strerror(code));
}

/* Returns 0, or GnuTLS's error. */
static int read_key(const char *text, gnutls_x509_privkey_t *key)
{
    gnutls_datum_t data = datum(text);
    must(gnutls_x509_privkey_init(key));
    int code = gnutls_x509_privkey_import(*key, &data, GNUTLS_X509_FMT_PEM);
    return code ? code : gnutls_x509_privkey_verify_params(*key);
}

static int read_certificate(const char *text, gnutls_x509_crt_t *certificate)
{
    gnutls_datum_t data = datum(text);
    must(gnutls_x509_crt_init(certificate));
    return gnutls_x509_crt_import(*certificate, &data, GNUTLS_X509_FMT_PEM);
}

/* ---- making ---- */

void hive_key_create(struct hive_buffer *text)
{
    gnutls_x509_privkey_t key;
    size_t bytes = EXPORT_BYTES;
    must(gnutls_x509_privkey_init(&key));
    must(gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
                                      0));
    must(gnutls_x509_privkey_export(key, GNUTLS_X509_FMT_PEM, hive_buffer_reserve(text, bytes), &bytes));
    text->size += bytes;
    hive_buffer_append_text(text, "");
    gnutls_x509_privkey_deinit(key);
}

static void set_common(gnutls_x509_crt_t certificate, const char *name, int64_t lifetime_s)
{
    unsigned char serial[SERIAL_BYTES], id[KEY_ID_BYTES];
    size_t id_bytes = sizeof id;
    time_t now = (time_t)(hive_clock_unix_ms() / 1000);
    must(gnutls_rnd(GNUTLS_RND_NONCE, serial, sizeof serial));
    serial[0] = (serial[0] & 0x7f) | 1; /* positive, and of this length */
    must(gnutls_x509_crt_set_version(certificate, 3));
    must(gnutls_x509_crt_set_serial(certificate, serial, sizeof serial));
    must(gnutls_x509_crt_set_activation_time(certificate, now - HIVE_CERTIFICATE_SLACK_S));
    must(gnutls_x509_crt_set_expiration_time(certificate, now + (time_t)lifetime_s));
    must(gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, name,
                                       (unsigned)strlen(name)));
    must(gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA1, id, &id_bytes));
    must(gnutls_x509_crt_set_subject_key_id(certificate, id, id_bytes));
}

/* Returns 0, or GnuTLS's error: an authority of the user can have any kind of key, or a wrong one. */
static int sign(gnutls_x509_crt_t certificate, gnutls_x509_crt_t by, gnutls_x509_privkey_t key,
                struct hive_buffer *text)
{
    size_t bytes = EXPORT_BYTES;
    gnutls_digest_algorithm_t digest;
    gnutls_pubkey_t by_key;
    must(gnutls_pubkey_init(&by_key));
    int code = gnutls_pubkey_import_x509(by_key, by, 0);
    if (!code)
        code = gnutls_pubkey_get_preferred_hash_algorithm(by_key, &digest, NULL);
    gnutls_pubkey_deinit(by_key);
    if (!code)
        code = gnutls_x509_crt_sign2(certificate, by, key, digest, 0);
    if (code)
        return code;
    must(gnutls_x509_crt_export(certificate, GNUTLS_X509_FMT_PEM, hive_buffer_reserve(text, bytes), &bytes));
    text->size += bytes;
    hive_buffer_append_text(text, "");
    return 0;
}

void hive_authority_create(const char *key_text, struct hive_buffer *text)
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t certificate;
    must(read_key(key_text, &key));
    must(gnutls_x509_crt_init(&certificate));
    must(gnutls_x509_crt_set_key(certificate, key));
    set_common(certificate, "Hive cluster", AUTHORITY_S);
    /* It cannot be renewed, so it must be valid even if the clock was ahead and is corrected later. */
    must(gnutls_x509_crt_set_activation_time(certificate, 0));
    must(gnutls_x509_crt_set_basic_constraints(certificate, 1, 0));
    must(gnutls_x509_crt_set_key_usage(certificate, AUTHORITY_USAGE));
    must(sign(certificate, certificate, key, text));
    gnutls_x509_crt_deinit(certificate);
    gnutls_x509_privkey_deinit(key);
}

int hive_certificate_request(const char *key_text, struct hive_buffer *text, struct hive_error *error)
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crq_t request;
    size_t bytes = EXPORT_BYTES;
    int code = read_key(key_text, &key);
    if (!code) {
        must(gnutls_x509_crq_init(&request));
        must(gnutls_x509_crq_set_version(request, 1));
        must(gnutls_x509_crq_set_key(request, key));
        must(gnutls_x509_crq_sign2(request, key, GNUTLS_DIG_SHA256, 0));
        must(gnutls_x509_crq_export(request, GNUTLS_X509_FMT_PEM, hive_buffer_reserve(text, bytes), &bytes));
        text->size += bytes;
        hive_buffer_append_text(text, "");
        gnutls_x509_crq_deinit(request);
    }
    gnutls_x509_privkey_deinit(key);
    return code ? fail(error, "the private key", code) : 0;
}

/* Returns 0, or GnuTLS's error: this cannot be a host. */
static int add_host(gnutls_x509_crt_t certificate, const char *host)
{
    struct in6_addr address;
    bool is_v4 = inet_pton(AF_INET, host, &address) == 1,
         is_v6 = !is_v4 && inet_pton(AF_INET6, host, &address) == 1;
    if (is_v4 || is_v6)
        return gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_IPADDRESS, &address,
                                                    is_v4 ? 4 : 16, GNUTLS_FSAN_APPEND);
    if (strlen(host) >= HIVE_ADDRESS_BYTES)
        return GNUTLS_E_INVALID_REQUEST;
    return gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_DNSNAME, host, (unsigned)strlen(host),
                                                GNUTLS_FSAN_APPEND);
}

/* Uses only the key of the request: a drone must not choose its own name. All nodes have keys of this type.
 * Other types are rejected, since very large keys could block a queen. */
static int take_key(gnutls_x509_crt_t certificate, gnutls_x509_crq_t request)
{
    gnutls_pubkey_t key;
    must(gnutls_pubkey_init(&key));
    int code = gnutls_pubkey_import_x509_crq(key, request, 0);
    if (!code && gnutls_pubkey_get_pk_algorithm(key, NULL) != GNUTLS_PK_ECDSA)
        code = GNUTLS_E_UNKNOWN_PK_ALGORITHM;
    if (!code)
        code = gnutls_x509_crq_verify(request, 0);
    if (!code)
        code = gnutls_x509_crt_set_pubkey(certificate, key);
    gnutls_pubkey_deinit(key);
    return code;
}

/* The authorities of all clusters have the same name. The key id distinguishes them, so that programs with
 * OpenSSL can report that a certificate belongs to another authority. The user's own authority may have no
 * key id. */
static void set_authority(gnutls_x509_crt_t certificate, gnutls_x509_crt_t authority)
{
    unsigned char id[64];
    size_t bytes = sizeof id;
    if (!gnutls_x509_crt_get_subject_key_id(authority, id, &bytes, NULL))
        must(gnutls_x509_crt_set_authority_key_id(certificate, id, bytes));
}

/* Sets everything but the key in a node's certificate. Returns 0, or GnuTLS's error if a host is not
 * valid. */
static int set_content(gnutls_x509_crt_t certificate, const struct hive_certificate_order *order)
{
    static const char unit[] = HIVE_TLS_DRONE_UNIT;
    set_common(certificate, order->is_drone ? "Hive drone" : "Hive queen", order->lifetime_s);
    if (order->is_drone)
        must(gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_ORGANIZATIONAL_UNIT_NAME, 0, unit,
                                           sizeof unit - 1));
    must(gnutls_x509_crt_set_basic_constraints(certificate, 0, -1));
    must(gnutls_x509_crt_set_key_usage(certificate, GNUTLS_KEY_DIGITAL_SIGNATURE));
    must(gnutls_x509_crt_set_key_purpose_oid(certificate, GNUTLS_KP_TLS_WWW_SERVER, 0));
    must(gnutls_x509_crt_set_key_purpose_oid(certificate, GNUTLS_KP_TLS_WWW_CLIENT, 0));
    int code = 0;
    for (size_t i = 0; order->hosts[i] && !code; i++)
        code = add_host(certificate, order->hosts[i]);
    return code;
}

int hive_certificate_issue(const struct hive_certificate_order *order, struct hive_buffer *text,
                           struct hive_error *error)
{
    gnutls_x509_crt_t authority, certificate;
    gnutls_x509_privkey_t key;
    gnutls_x509_crq_t request;
    gnutls_datum_t data = datum(order->request);
    must(gnutls_x509_crt_init(&certificate));
    must(gnutls_x509_crq_init(&request));
    int code = read_certificate(order->authority, &authority),
        key_code = read_key(order->authority_key, &key);
    if (!code)
        code = key_code;
    if (!code)
        code = gnutls_x509_crq_import(request, &data, GNUTLS_X509_FMT_PEM);
    if (!code)
        code = take_key(certificate, request);
    if (!code)
        code = set_content(certificate, order);
    if (!code) {
        set_authority(certificate, authority);
        code = sign(certificate, authority, key, text);
    }
    gnutls_x509_crq_deinit(request);
    gnutls_x509_crt_deinit(certificate);
    gnutls_x509_crt_deinit(authority);
    gnutls_x509_privkey_deinit(key);
    return code ? fail(error, "cannot make a certificate", code) : 0;
}

/* ---- reading ---- */

int hive_certificate_first(const char *text, struct hive_buffer *first, struct hive_error *error)
{
    gnutls_x509_crt_t certificate;
    gnutls_datum_t data;
    int code = read_certificate(text, &certificate);
    if (!code)
        code = gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &data);
    gnutls_x509_crt_deinit(certificate);
    if (code)
        return fail(error, "the certificate of the authority", code);
    hive_buffer_append(first, data.data, data.size);
    gnutls_free(data.data);
    return 0;
}

int hive_certificate_digest(const char *text, char digest[HIVE_DIGEST_BYTES], struct hive_error *error)
{
    gnutls_x509_crt_t certificate;
    gnutls_datum_t data;
    int code = read_certificate(text, &certificate);
    if (!code)
        code = gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_DER, &data);
    gnutls_x509_crt_deinit(certificate);
    if (code)
        return fail(error, "the certificate of the authority", code);
    hive_digest(data.data, data.size, digest);
    gnutls_free(data.data);
    return 0;
}

bool hive_certificate_has_key(const char *text, const char *key_text)
{
    gnutls_x509_crt_t certificate;
    gnutls_x509_privkey_t key;
    unsigned char ids[2][KEY_ID_BYTES];
    size_t bytes[] = {KEY_ID_BYTES, KEY_ID_BYTES};
    int code = read_certificate(text, &certificate), key_code = read_key(key_text, &key);
    bool has_key = !code && !key_code &&
                   !gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA1, ids[0], &bytes[0]) &&
                   !gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA1, ids[1], &bytes[1]) &&
                   memcmp(ids[0], ids[1], KEY_ID_BYTES) == 0;
    gnutls_x509_crt_deinit(certificate);
    gnutls_x509_privkey_deinit(key);
    return has_key;
}

int64_t hive_certificate_fresh_s(const char *text, const char *host)
{
    gnutls_x509_crt_t certificate;
    int code = read_certificate(text, &certificate);
    time_t begin = code ? 0 : gnutls_x509_crt_get_activation_time(certificate) + HIVE_CERTIFICATE_SLACK_S,
           end = code ? 0 : gnutls_x509_crt_get_expiration_time(certificate);
    time_t now = (time_t)(hive_clock_unix_ms() / 1000);
    int64_t left_s = begin + (end - begin) * 2 / 3 - now;
    /* If it begins later, it was made while a clock was ahead. */
    bool is_usable = !code && begin - HIVE_CERTIFICATE_SLACK_S <= now && left_s > 0 &&
                     gnutls_x509_crt_check_hostname(certificate, host);
    gnutls_x509_crt_deinit(certificate);
    return is_usable ? left_s : 0;
}

bool hive_certificate_has_expired(const char *text)
{
    gnutls_x509_crt_t certificate;
    int code = read_certificate(text, &certificate);
    bool has_expired =
        code || gnutls_x509_crt_get_expiration_time(certificate) <= hive_clock_unix_ms() / 1000;
    gnutls_x509_crt_deinit(certificate);
    return has_expired;
}
