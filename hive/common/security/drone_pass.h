/* With TLS, a drone runs commands and transfers data only for a client that shows the pass of its address.
 * Its key proves too little, as the token to join yields the key of any free name. Only the cluster's token
 * yields a pass, and the leader gives the drone its digest. Thread-safe. */
#ifndef SECURITY_DRONE_PASS_H
#define SECURITY_DRONE_PASS_H

#include "hive/signature.h"

#define DRONE_PASS_HEADER     "Hive-Pass"
#define DRONE_PASS_LINE_BYTES (sizeof DRONE_PASS_HEADER ": " + HIVE_DIGEST_BYTES)

/* Both return their buffer, or NULL if this process uses no TLS or the token is NULL or empty. The line is
 * the header of a request. */
const char *drone_pass_line(const char *token, const char *address, char line[DRONE_PASS_LINE_BYTES]);
const char *drone_pass_digest(const char *token, const char *address, char digest[HIVE_DIGEST_BYTES]);

#endif
