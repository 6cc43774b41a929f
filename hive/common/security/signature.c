/* Signatures, with GnuTLS, which libmicrohttpd needs anyway. The signed text has one field per line. Fields
 * come from an HTTP head, so they contain no newlines. */
#include "hive/signature.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <inttypes.h>

#include "hive/buffer.h"
#include "hive/encoding.h"
#include "hive/random.h"
#include "security/seal.h"

#define SCHEME           "Hive-HMAC "
#define TIME_FORMAT      "%s %016" PRId64
#define DRONE_PREFIX     "drone:"
#define DRONE_KEY_DIGITS 32 /* 128 bits; together with the longest name it must fit into HIVE_TOKEN_BYTES */
#define DIGEST_RAW_BYTES 32

_Static_assert(sizeof DRONE_PREFIX + HIVE_NAME_BYTES + DRONE_KEY_DIGITS <= HIVE_TOKEN_BYTES,
               "a drone's key is a token");

const char *const hive_signed_headers[HIVE_SIGNED_HEADERS] = {"Idempotency-Key", "If-Match", "If-None-Match",
                                                              "Last-Event-ID"};

static void format_digest(const uint8_t raw[DIGEST_RAW_BYTES], char digest[HIVE_DIGEST_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < DIGEST_RAW_BYTES; i++) {
        digest[2 * i] = digits[raw[i] >> 4];
        digest[2 * i + 1] = digits[raw[i] & 15];
    }
    digest[2 * DIGEST_RAW_BYTES] = '\0';
}

void hive_digest(const void *data, size_t bytes, char digest[HIVE_DIGEST_BYTES])
{
    uint8_t raw[DIGEST_RAW_BYTES];
    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes ? data : "", bytes, raw))
        abort(); /* out of memory */
    format_digest(raw, digest);
}

static void compute_mac(const char *key, const struct hive_buffer *text, char mac[HIVE_DIGEST_BYTES])
{
    uint8_t raw[DIGEST_RAW_BYTES];
    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, strlen(key), text->data, text->size, raw))
        abort(); /* out of memory */
    format_digest(raw, mac);
}

bool hive_digest_equal(const char a[HIVE_DIGEST_BYTES], const char b[HIVE_DIGEST_BYTES])
{
    return gnutls_memcmp(a, b, HIVE_DIGEST_BYTES) == 0;
}

/* ---- requests ---- */

static void compute_request_mac(const char *key, const struct hive_signed_request *request,
                                const struct hive_signature *signature, char mac[HIVE_DIGEST_BYTES])
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "request\n%s\n%s\n%s\n%s\n%" PRId64 "\n%s\n%s\n", request->method,
                       request->address, request->target, signature->time.instance, signature->time.ms,
                       signature->nonce, signature->body);
    for (size_t i = 0; i < HIVE_SIGNED_HEADERS; i++)
        hive_buffer_format(&text, "%s%s\n", request->headers[i] ? "=" : "",
                           request->headers[i] ? request->headers[i] : "");
    compute_mac(key, &text, mac);
    hive_buffer_finish(&text);
}

void hive_signature_make(const char *key, const struct hive_signed_request *request,
                         struct hive_signature *signature)
{
    hive_drone_key_name(key, signature->drone);
    hive_random_hex(signature->nonce, sizeof signature->nonce - 1);
    compute_request_mac(key, request, signature, signature->mac);
}

bool hive_signature_verify(const char *key, const struct hive_signed_request *request,
                           const struct hive_signature *signature)
{
    char mac[HIVE_DIGEST_BYTES];
    compute_request_mac(key, request, signature, mac);
    return hive_digest_equal(mac, signature->mac);
}

void hive_signature_format(const struct hive_signature *signature, char text[HIVE_SIGNATURE_TEXT_BYTES])
{
    snprintf(text, HIVE_SIGNATURE_TEXT_BYTES, SCHEME "%s " TIME_FORMAT " %s %s %s",
             *signature->drone ? signature->drone : "-", signature->time.instance, signature->time.ms,
             signature->nonce, signature->body, signature->mac);
}

static bool is_key_name(const char *name)
{
    return hive_is_name(name + (*name == *HIVE_JOIN_MARK));
}

/* Takes the next word of `*text`, which must have `bytes` - 1 characters if `is_exact`, and no more
 * otherwise. */
static bool take_word(const char **text, char *word, size_t bytes, bool is_exact)
{
    size_t length = strcspn(*text, " ");
    if (length == 0 || length >= bytes || (is_exact && length != bytes - 1))
        return false;
    memcpy(word, *text, length);
    word[length] = '\0';
    *text += length + ((*text)[length] == ' ');
    return true;
}

static bool take_time(const char **text, struct hive_signature_time *time)
{
    char ms[17];
    if (!take_word(text, time->instance, sizeof time->instance, true) ||
        !take_word(text, ms, sizeof ms, true) || strspn(ms, "0123456789") != sizeof ms - 1)
        return false;
    time->ms = strtoll(ms, NULL, 10);
    return true;
}

bool hive_signature_parse(const char *text, struct hive_signature *signature)
{
    if (strncasecmp(text, SCHEME, sizeof SCHEME - 1) != 0)
        return false;
    text += sizeof SCHEME - 1;
    if (!take_word(&text, signature->drone, sizeof signature->drone, false) ||
        !take_time(&text, &signature->time) ||
        !take_word(&text, signature->nonce, sizeof signature->nonce, true) ||
        !take_word(&text, signature->body, sizeof signature->body, true) ||
        !take_word(&text, signature->mac, sizeof signature->mac, true) || *text)
        return false;
    if (strcmp(signature->drone, "-") == 0)
        signature->drone[0] = '\0';
    else if (!is_key_name(signature->drone))
        return false;
    return true;
}

/* ---- answers ---- */

void hive_answer_sign(const char *key, const char *request_mac, const struct hive_signed_answer *answer,
                      char mac[HIVE_DIGEST_BYTES])
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "answer\n%s\n%d\n%s\n%s\n%s\n", request_mac, answer->status, answer->location,
                       answer->etag, answer->body ? answer->body : "stream");
    compute_mac(key, &text, mac);
    hive_buffer_finish(&text);
}

static void compute_time_mac(const char *key, const char *request_mac, const struct hive_signature_time *time,
                             char mac[HIVE_DIGEST_BYTES])
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "time\n%s\n%s\n%" PRId64 "\n", request_mac, time->instance, time->ms);
    compute_mac(key, &text, mac);
    hive_buffer_finish(&text);
}

void hive_signature_time_format(const char *key, const char *request_mac,
                                const struct hive_signature_time *time, char text[HIVE_SIGNATURE_TIME_BYTES])
{
    char mac[HIVE_DIGEST_BYTES];
    compute_time_mac(key, request_mac, time, mac);
    snprintf(text, HIVE_SIGNATURE_TIME_BYTES, TIME_FORMAT " %s", time->instance, time->ms, mac);
}

bool hive_signature_time_parse(const char *key, const char *request_mac, const char *text,
                               struct hive_signature_time *time)
{
    char mac[HIVE_DIGEST_BYTES], expected[HIVE_DIGEST_BYTES];
    if (!take_time(&text, time) || !take_word(&text, mac, sizeof mac, true) || *text)
        return false;
    compute_time_mac(key, request_mac, time, expected);
    return hive_digest_equal(mac, expected);
}

/* ---- secrets ---- */

#define SEAL_NONCE_BYTES 12
#define SEAL_TAG_BYTES   16

static gnutls_aead_cipher_hd_t begin_seal(const char *key)
{
    static const char purpose[] = "seal\n"; /* no two uses of a key have the same secret */
    uint8_t secret[DIGEST_RAW_BYTES];
    gnutls_aead_cipher_hd_t cipher;
    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, strlen(key), purpose, sizeof purpose - 1, secret) ||
        gnutls_aead_cipher_init(&cipher, GNUTLS_CIPHER_AES_256_GCM,
                                &(gnutls_datum_t){.data = secret, .size = sizeof secret}))
        abort(); /* out of memory */
    explicit_bzero(secret, sizeof secret);
    return cipher;
}

void seal_bytes(const char *key, const void *data, size_t bytes, struct hive_buffer *out)
{
    gnutls_aead_cipher_hd_t cipher = begin_seal(key);
    size_t sealed_bytes = bytes + SEAL_TAG_BYTES;
    uint8_t *sealed = hive_buffer_reserve(out, SEAL_NONCE_BYTES + sealed_bytes);
    if (gnutls_rnd(GNUTLS_RND_NONCE, sealed, SEAL_NONCE_BYTES) ||
        gnutls_aead_cipher_encrypt(cipher, sealed, SEAL_NONCE_BYTES, NULL, 0, SEAL_TAG_BYTES, data, bytes,
                                   sealed + SEAL_NONCE_BYTES, &sealed_bytes))
        abort(); /* out of memory */
    gnutls_aead_cipher_deinit(cipher);
    out->size += SEAL_NONCE_BYTES + sealed_bytes;
}

void hive_seal(const char *key, const void *data, size_t bytes, struct hive_buffer *text)
{
    struct hive_buffer sealed = {0};
    seal_bytes(key, data, bytes, &sealed);
    hive_base64_append(text, sealed.data, sealed.size);
    hive_buffer_finish(&sealed);
}

int hive_unseal(const char *key, const char *text, struct hive_buffer *data)
{
    struct hive_buffer sealed = {0};
    bool is_base64 = hive_base64_decode(&sealed, text, strlen(text)) == 0;
    int result = is_base64 ? seal_open(key, sealed.data, sealed.size, data) : -EBADMSG;
    hive_buffer_finish(&sealed);
    return result;
}

int seal_open(const char *key, const char *sealed, size_t sealed_bytes, struct hive_buffer *data)
{
    if (sealed_bytes < SEAL_NONCE_BYTES + SEAL_TAG_BYTES)
        return -EBADMSG;
    gnutls_aead_cipher_hd_t cipher = begin_seal(key);
    size_t bytes = sealed_bytes - SEAL_NONCE_BYTES - SEAL_TAG_BYTES;
    int failed = gnutls_aead_cipher_decrypt(cipher, sealed, SEAL_NONCE_BYTES, NULL, 0, SEAL_TAG_BYTES,
                                            sealed + SEAL_NONCE_BYTES, bytes + SEAL_TAG_BYTES,
                                            hive_buffer_reserve(data, bytes), &bytes);
    gnutls_aead_cipher_deinit(cipher);
    data->size += failed ? 0 : bytes;
    hive_buffer_append(data, "", 0); /* the NUL */
    return failed ? -EBADMSG : 0;
}

/* ---- keys of drones ---- */

void hive_drone_key(const char *token, const char *name, char key[HIVE_TOKEN_BYTES])
{
    struct hive_buffer text = {0};
    char mac[HIVE_DIGEST_BYTES];
    hive_buffer_format(&text, "drone\n%s\n", name);
    compute_mac(token, &text, mac);
    hive_buffer_finish(&text);
    snprintf(key, HIVE_TOKEN_BYTES, DRONE_PREFIX "%s:%.*s", name, DRONE_KEY_DIGITS, mac);
}

bool hive_drone_key_name(const char *key, char name[HIVE_NAME_BYTES])
{
    name[0] = '\0';
    if (strncmp(key, DRONE_PREFIX, sizeof DRONE_PREFIX - 1) != 0)
        return false;
    const char *start = key + sizeof DRONE_PREFIX - 1, *colon = strchr(start, ':');
    if (!colon || (size_t)(colon - start) >= HIVE_NAME_BYTES || strlen(colon + 1) != DRONE_KEY_DIGITS)
        return false;
    snprintf(name, HIVE_NAME_BYTES, "%.*s", (int)(colon - start), start);
    if (is_key_name(name))
        return true;
    name[0] = '\0';
    return false;
}
