/* Shared by tls.c (connections) and tls_files.c (certificates). */
#ifndef BASE_TLS_H
#define BASE_TLS_H

#include <gnutls/gnutls.h>

#include "hive/tls.h"

/* TLS 1.2 with forward secrecy. The weaker mode CBC with SHA-1 is accepted, too, because an old client may
 * have no other. TLS 1.3 is off, because a bug in GnuTLS (in 3.7.9, and still in 3.8.13) would let any client
 * stop a node. */
#define TLS_PRIORITIES "SECURE128:-VERS-ALL:+VERS-TLS1.2:-RSA:%SERVER_PRECEDENCE"

/* The certificates that hive_tls_use has read last. A connection keeps the certificates that were in use when
 * it was opened. */
struct tls_credentials;
struct tls_credentials *tls_credentials_take(void);
void tls_credentials_release(struct tls_credentials *credentials);
gnutls_certificate_credentials_t tls_credentials_get(const struct tls_credentials *credentials);

/* Why a certificate is not accepted, from the result of GnuTLS's check. */
const char *tls_explain(unsigned status);

/* The rights that the other side's certificate grants. Does not check the certificate. */
enum hive_tls_peer tls_role(gnutls_session_t session);

/* Whether the certificate is valid for this host. False if there is no certificate. */
bool tls_is_for(gnutls_session_t session, const char *host);

/* Before the loop runs again: lets a server agree to HTTP/2 if that is all that the client offers. */
void tls_offer_http2(struct hive_tls *tls);

/* Of the released connections that were started with this `count`, closes the one that has been sending its
 * remaining data for longest, if there is one. On the thread of their loop. */
void tls_end_oldest_flush(const unsigned *count);

#endif
