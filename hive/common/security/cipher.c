/* Records with AES-256-GCM, from GnuTLS. */
#include "hive/cipher.h"

#include <assert.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "hive/bytes.h"
#include "hive/memory.h"

#define KEY_BYTES    32
#define SALT_BYTES   16
#define NONCE_BYTES  12
#define LENGTH_BYTES 4
#define TAG_BYTES    16

_Static_assert(SALT_BYTES + LENGTH_BYTES + TAG_BYTES == HIVE_CIPHER_EXTRA_BYTES, "as in the header");

struct hive_cipher {
    /* With the salt, it gives the key. */
    uint8_t secret[KEY_BYTES];
    /* NULL until the salt is known. */
    gnutls_aead_cipher_hd_t aead;
    uint64_t records;
    bool has_ended;
    /* The received part of the salt, or of a record. */
    struct hive_buffer partial;
};

struct hive_cipher *hive_cipher_create(const char *key, const char *request_mac,
                                       enum hive_cipher_direction direction)
{
    struct hive_cipher *cipher = hive_calloc(1, sizeof *cipher);
    char *text = hive_format("cipher\n%s\n%s\n", request_mac,
                             direction == HIVE_CIPHER_FROM_CLIENT ? "client" : "server");
    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, strlen(key), text, strlen(text), cipher->secret))
        abort(); /* out of memory */
    free(text);
    return cipher;
}

void hive_cipher_destroy(struct hive_cipher *cipher)
{
    if (!cipher)
        return;
    if (cipher->aead)
        gnutls_aead_cipher_deinit(cipher->aead);
    hive_buffer_finish(&cipher->partial);
    explicit_bzero(cipher->secret, sizeof cipher->secret);
    free(cipher);
}

static void make_key(struct hive_cipher *cipher, const void *salt)
{
    uint8_t key[KEY_BYTES];
    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, cipher->secret, sizeof cipher->secret, salt, SALT_BYTES, key) ||
        gnutls_aead_cipher_init(&cipher->aead, GNUTLS_CIPHER_AES_256_GCM,
                                &(gnutls_datum_t){.data = key, .size = sizeof key}))
        abort(); /* out of memory */
    explicit_bzero(key, sizeof key);
}

static void encrypt_record(struct hive_cipher *cipher, const void *data, size_t bytes,
                           struct hive_buffer *encrypted)
{
    uint8_t nonce[NONCE_BYTES] = {0};
    size_t record_bytes = bytes + TAG_BYTES;
    assert(!cipher->has_ended && bytes <= HIVE_CIPHER_RECORD_BYTES);
    if (!cipher->aead) {
        uint8_t salt[SALT_BYTES];
        if (gnutls_rnd(GNUTLS_RND_NONCE, salt, sizeof salt))
            abort(); /* the system has no random numbers */
        make_key(cipher, salt);
        hive_buffer_append(encrypted, salt, sizeof salt);
    }
    put_u64(nonce, cipher->records++);
    uint8_t *at = put_u32(hive_buffer_reserve(encrypted, LENGTH_BYTES + record_bytes), (uint32_t)bytes);
    if (gnutls_aead_cipher_encrypt(cipher->aead, nonce, sizeof nonce, NULL, 0, TAG_BYTES, data, bytes, at,
                                   &record_bytes))
        abort(); /* out of memory */
    encrypted->size += LENGTH_BYTES + record_bytes;
    encrypted->data[encrypted->size] = '\0';
    cipher->has_ended = bytes == 0;
}

void hive_cipher_encrypt(struct hive_cipher *cipher, const void *data, size_t bytes,
                         struct hive_buffer *encrypted)
{
    for (size_t at = 0; at < bytes; at += HIVE_CIPHER_RECORD_BYTES)
        encrypt_record(cipher, (const char *)data + at,
                       bytes - at < HIVE_CIPHER_RECORD_BYTES ? bytes - at : HIVE_CIPHER_RECORD_BYTES,
                       encrypted);
}

void hive_cipher_end(struct hive_cipher *cipher, struct hive_buffer *encrypted)
{
    encrypt_record(cipher, "", 0, encrypted);
}

/* `record` has `bytes` of data, and the tag. Returns false if it is not the expected one. */
static bool decrypt_record(struct hive_cipher *cipher, const void *record, size_t bytes,
                           struct hive_buffer *plain)
{
    uint8_t nonce[NONCE_BYTES] = {0};
    size_t plain_bytes = bytes;
    put_u64(nonce, cipher->records++);
    bool is_good =
        !gnutls_aead_cipher_decrypt(cipher->aead, nonce, sizeof nonce, NULL, 0, TAG_BYTES, record,
                                    bytes + TAG_BYTES, hive_buffer_reserve(plain, bytes), &plain_bytes);
    plain->size += is_good ? bytes : 0;
    plain->data[plain->size] = '\0';
    cipher->has_ended = is_good && bytes == 0;
    return is_good;
}

int hive_cipher_decrypt(struct hive_cipher *cipher, const void *encrypted, size_t bytes,
                        struct hive_buffer *plain)
{
    struct hive_buffer *in = &cipher->partial;
    size_t at = 0;
    hive_buffer_append(in, encrypted, bytes);
    if (!cipher->aead && in->size < SALT_BYTES)
        return 0;
    if (!cipher->aead) {
        make_key(cipher, in->data);
        at = SALT_BYTES;
    }
    while (in->size - at >= LENGTH_BYTES) {
        const uint8_t *record = (const uint8_t *)in->data + at;
        size_t length = get_u32(record);
        if (length > HIVE_CIPHER_RECORD_BYTES || cipher->has_ended)
            return -EBADMSG;
        if (in->size - at < LENGTH_BYTES + length + TAG_BYTES)
            break;
        if (!decrypt_record(cipher, record + LENGTH_BYTES, length, plain))
            return -EBADMSG;
        at += LENGTH_BYTES + length + TAG_BYTES;
    }
    hive_buffer_consume(in, at);
    if (in->size == 0 && in->capacity > HIVE_CIPHER_RECORD_BYTES)
        hive_buffer_finish(in);
    return 0;
}

bool hive_cipher_has_ended(const struct hive_cipher *cipher)
{
    return cipher->has_ended;
}
