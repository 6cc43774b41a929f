/* Requests of the HTTP client to servers of other systems. Hive's token and certificates are not used. */
#ifndef INTERNAL_FOREIGN_HTTP_H
#define INTERNAL_FOREIGN_HTTP_H

#include "hive/http_client.h"
#include "hive/tls.h"

struct hive_foreign_request {
    /* For "https://". Without `ca`, the authorities of this machine count. */
    struct hive_tls_files files;
    /* It changes nothing, whatever its method is, so it may be sent twice. */
    bool is_safe;
    /* Uses HTTP/2. In an answer, `error_number` is the status of gRPC, or -EPROTO if there is none, and
     * `failure` is its message. */
    bool is_grpc;
};

/* As hive_http_client_start. The request has no token. */
void hive_http_client_start_foreign(struct hive_http_client *client, const struct hive_http_request *request,
                                    const struct hive_foreign_request *foreign, hive_http_done *done,
                                    void *context);

#endif
