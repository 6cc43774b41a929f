/* TLS, with GnuTLS, for all connections of this process.
 *
 * A process belongs to one cluster, so it has one set of certificates. Once hive_tls_use has read them, the
 * HTTP client uses https, and the server and the streams between queens expect it. Unix sockets stay as they
 * are. Without hive_tls_use, nothing is encrypted. */
#ifndef HIVE_TLS_H
#define HIVE_TLS_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "hive/error.h"

/* Paths of PEM files. */
struct hive_tls_files {
    /* The authorities. Nodes with a certificate from them belong to the cluster. */
    const char *ca;
    /* This node's own, signed by one of them; NULL: a client without one. */
    const char *certificate, *key;
};

/* Reads and checks the files. Call it again after they have changed: new connections use the new ones. The
 * paths are copied, and must stay the same; a certificate can be added. There may be no other threads until
 * all three are set. */
int hive_tls_use(const struct hive_tls_files *files, struct hive_error *error);

/* For programs without a certificate that use several clusters in turn. From the next request on, nodes need
 * a certificate of this authority. NULL: no TLS. Only if there are no other threads that send requests. */
int hive_tls_trust(const char *ca, struct hive_error *error);

/* The files in use; NULL: this process uses no TLS. */
const struct hive_tls_files *hive_tls_files(void);

/* True if this node's certificate, or an authority that has signed it, expires within two weeks, or a sixth
 * of its lifetime if that is less. `reason` says when. Certificates of the cluster are renewed earlier. */
bool hive_tls_expires_soon(struct hive_error *reason);

/* "https" or "http". */
const char *hive_tls_scheme(void);

/* ---- one connection ---- */

/* Encrypts a connection for a caller without TLS support. The caller reads and writes one end of a pair of
 * sockets, and the loop moves the data between the other end and the network. libmicrohttpd can do the same
 * only for a few bytes at a time. All functions run on the thread of the loop. */
struct hive_tls;

/* Takes ownership of a TCP socket, which may still be connecting. `*plain` is the caller's end: non-blocking,
 * and the caller closes it. If the connection fails, the caller reads the end of the stream there. `host`:
 * the name or IP address that the server's certificate must have; NULL: this side is the server. `*count` is
 * the number of connections that still use the loop: the caller waits for its end before that of the loop.
 * Returns NULL if the process may not open more sockets; `socket` is closed then. */
struct hive_tls *hive_tls_start(uv_loop_t *loop, int socket, const char *host, unsigned *count, int *plain);

/* The caller has written everything, and uses neither `tls` nor its end any more. With `flush`, the other
 * side has some seconds to receive the remaining data. Otherwise only data that fit into the system's buffers
 * are sent. */
void hive_tls_release(struct hive_tls *tls, bool flush);

/* The TCP socket, for its options and addresses. */
int hive_tls_socket(const struct hive_tls *tls);

/* Why the caller has read the end of the stream: returns a negative errno, and sets the reason as text. */
int hive_tls_failure(const struct hive_tls *tls, const char **why);

/* The rights that the other side's certificate grants. */
enum hive_tls_peer {
    HIVE_TLS_CLIENT,  /* it has none */
    HIVE_TLS_REFUSED, /* it is not valid: see hive_tls_refusal. Only a server sees this */
    HIVE_TLS_DRONE,
    HIVE_TLS_NODE, /* any node */
};
enum hive_tls_peer hive_tls_peer(const struct hive_tls *tls);
const char *hive_tls_refusal(const struct hive_tls *tls);

/* The clients of a server that have no valid certificate share a limited number of bytes in each iteration of
 * the loop. This exempts one that has proven its rights in another way. */
void hive_tls_exempt(struct hive_tls *tls);

/* Whether the certificate of the other side is for this name or IP address. */
bool hive_tls_is_for(const struct hive_tls *tls, const char *host);

/* The organizational unit in certificates that are valid only for drones. */
#define HIVE_TLS_DRONE_UNIT "drone"

#endif
