/* hive_seal and hive_unseal (hive/signature.h) without base64, for binary bodies. Thread-safe. */
#ifndef SECURITY_SEAL_H
#define SECURITY_SEAL_H

#include "hive/buffer.h"

void seal_bytes(const char *key, const void *data, size_t bytes, struct hive_buffer *out);
int seal_open(const char *key, const char *sealed, size_t sealed_bytes, struct hive_buffer *data);

#endif
