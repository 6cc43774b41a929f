/* A pass is an HMAC of the drone's address with the token. */
#include "security/drone_pass.h"

#include <gnutls/crypto.h>
#include <stdio.h>

#include "hive/memory.h"
#include "hive/tls.h"

static bool make_pass(const char *token, const char *address, char pass[HIVE_DIGEST_BYTES])
{
    uint8_t mac[HIVE_DIGEST_BYTES / 2];
    if (!token || !*token || !hive_tls_files())
        return false;
    char *text = hive_format("pass\n%s\n", address);
    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, token, strlen(token), text, strlen(text), mac))
        abort(); /* out of memory */
    free(text);
    for (size_t i = 0; i < sizeof mac; i++)
        snprintf(pass + 2 * i, 3, "%02x", mac[i]);
    return true;
}

const char *drone_pass_line(const char *token, const char *address, char line[DRONE_PASS_LINE_BYTES])
{
    char pass[HIVE_DIGEST_BYTES];
    if (!make_pass(token, address, pass))
        return NULL;
    snprintf(line, DRONE_PASS_LINE_BYTES, DRONE_PASS_HEADER ": %s", pass);
    return line;
}

const char *drone_pass_digest(const char *token, const char *address, char digest[HIVE_DIGEST_BYTES])
{
    char pass[HIVE_DIGEST_BYTES];
    if (!make_pass(token, address, pass))
        return NULL;
    hive_digest(pass, strlen(pass), digest);
    return digest;
}
