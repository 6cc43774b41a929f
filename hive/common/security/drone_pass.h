/* With TLS, a drone runs commands and transfers data only for a client that shows the pass of the drone's
 * address. The drone's key proves too little, as the token to join yields the key of any free name. Only the
 * cluster's token yields a pass, and the leader gives the drone the digest of its pass. Thread-safe. */
#ifndef SECURITY_DRONE_PASS_H
#define SECURITY_DRONE_PASS_H

#include "hive/signature.h"

#define DRONE_PASS_HEADER     "Hive-Pass"
#define DRONE_PASS_LINE_BYTES (sizeof DRONE_PASS_HEADER ": " + HIVE_DIGEST_BYTES)

/* Writes the header line with the pass for the drone at `address`, and returns `line`. Returns NULL if this
 * process uses no TLS, or the token is NULL or empty. */
const char *drone_pass_line(const char *token, const char *address, char line[DRONE_PASS_LINE_BYTES]);
/* Writes the digest of the pass for the drone at `address`, and returns `digest`. Returns NULL if this
 * process uses no TLS, or the token is NULL or empty. */
const char *drone_pass_digest(const char *token, const char *address, char digest[HIVE_DIGEST_BYTES]);

#endif
