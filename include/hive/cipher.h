/* Encrypts the data that follows a signed request (hive/signature.h) in one direction: the body of its
 * answer, or the messages on a connection between two queens. A program that passes the connection on can
 * neither read the data nor change, repeat or reorder any of it.
 *
 *     16 bytes of random salt, then any number of records
 *     record:  4 bytes little-endian: length of the data, at most 64 KiB; 0 marks the end
 *              the data, encrypted with AES-256-GCM; the nonce is the number of the record
 *              16 bytes of tag
 *
 * The AES key is an HMAC of the request's signature, the direction and the salt. So no key is used twice,
 * even if a request is repeated. One thread at a time. */
#ifndef HIVE_CIPHER_H
#define HIVE_CIPHER_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/buffer.h"

/* The Content-Encoding of an encrypted answer. */
#define HIVE_CIPHER_ENCODING "hive-aes256gcm"

#define HIVE_CIPHER_RECORD_BYTES ((size_t)64 * 1024)
/* The most that hive_cipher_encrypt adds to the data of one record. */
#define HIVE_CIPHER_EXTRA_BYTES 36

enum hive_cipher_direction { HIVE_CIPHER_FROM_CLIENT, HIVE_CIPHER_FROM_SERVER };

/* Either encrypts or decrypts. */
struct hive_cipher;

/* `key` has signed the request, with the result `request_mac`. Never NULL. */
struct hive_cipher *hive_cipher_create(const char *key, const char *request_mac,
                                       enum hive_cipher_direction direction);
void hive_cipher_destroy(struct hive_cipher *cipher); /* NULL is allowed */

/* Appends records with the data to `encrypted`; none if `bytes` is 0. */
void hive_cipher_encrypt(struct hive_cipher *cipher, const void *data, size_t bytes,
                         struct hive_buffer *encrypted);

/* Appends the record that marks the end. Nothing may be encrypted afterwards. */
void hive_cipher_end(struct hive_cipher *cipher, struct hive_buffer *encrypted);

/* Takes received bytes, cut anywhere, and appends the data of all complete records to `plain`. Returns 0, or
 * -EBADMSG if a record was changed or made with another key. Then the cipher must not be used again.
 * `encrypted` is copied first, so it may point into the memory of `plain`. */
int hive_cipher_decrypt(struct hive_cipher *cipher, const void *encrypted, size_t bytes,
                        struct hive_buffer *plain);

/* True once the record that marks the end was encrypted or decrypted. */
bool hive_cipher_has_ended(const struct hive_cipher *cipher);

#endif
