/* Encrypts and decrypts binary bodies, as hive_seal and hive_unseal (hive/signature.h) do, but without
 * base64. Thread-safe. */
#ifndef SECURITY_SEAL_H
#define SECURITY_SEAL_H

#include "hive/buffer.h"

/* Encrypts the data with `key`, and appends the result to `out`. */
void seal_bytes(const char *key, const void *data, size_t bytes, struct hive_buffer *out);
/* Decrypts the result of seal_bytes, and appends it to `data`. Returns 0, or -EBADMSG if it was sealed with
 * another key, or changed. */
int seal_open(const char *key, const char *sealed, size_t sealed_bytes, struct hive_buffer *data);

#endif
