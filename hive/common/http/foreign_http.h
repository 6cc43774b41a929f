/* Requests of the HTTP client to servers of other systems. Hive's token and certificates are not used. */
#ifndef INTERNAL_FOREIGN_HTTP_H
#define INTERNAL_FOREIGN_HTTP_H

#include "hive/http_client.h"
#include "hive/tls.h"

struct hive_foreign_request {
    /* The TLS files for "https://". Without `ca`, the certificate authorities of this machine are trusted. */
    struct hive_tls_files files;
    /* The request changes nothing, whatever its method is, so it may be sent twice. */
    bool is_safe;
    /* The request is a gRPC call over HTTP/2. In the answer, `error_number` is the status of gRPC, or -EPROTO
     * if there is none, and `failure` is its message. */
    bool is_grpc;
};

/* Starts a request to a server of another system, as hive_http_client_start does for Hive's nodes. The
 * request carries no token. */
void hive_http_client_start_foreign(struct hive_http_client *client, const struct hive_http_request *request,
                                    const struct hive_foreign_request *foreign, hive_http_done *done,
                                    void *context);

#endif
