/* Calls to the members of an etcd cluster, by its JSON gateway or by gRPC, whichever works. */
#ifndef SYSTEMS_ETCD_CLIENT_H
#define SYSTEMS_ETCD_CLIENT_H

#include "client/session.h"
#include "systems/etcd/messages.h"

/* Status codes of gRPC. */
enum {
    ETCD_INVALID_ARGUMENT = 3,
    ETCD_NOT_FOUND = 5,
    ETCD_PERMISSION_DENIED = 7,
    ETCD_FAILED_PRECONDITION = 9,
    ETCD_UNAVAILABLE = 14,
    ETCD_UNAUTHENTICATED = 16,
};

/* The result of a call. It is valid until the callback returns. */
struct etcd_reply {
    /* 0, a status code of gRPC, or a negative errno if etcd has not answered (-EPROTO if another server
     * has). */
    int code;
    /* Unless `code` is 0: the reason of the failure, and whether the member may have received the request. */
    const char *message;
    bool was_sent;
    /* The call needs a login, which was not tried or may succeed later. */
    bool lacks_login;
    /* The reply message if `code` is 0; see messages.h. */
    const cJSON *json;
    int64_t round_trip_us;
};

/* Returns true if a call has failed, but its change may have been made nevertheless. */
bool etcd_is_in_doubt(const struct etcd_reply *reply);

typedef void etcd_done(const struct etcd_reply *reply, void *context);

/* Sends the request `json`, which is copied, to the member at `address`. The session's HTTP client calls
 * `done` once, after this function has returned. If etcd demands a user, the session logs in and repeats the
 * request. The timeout applies to each attempt. */
void etcd_call(struct hive_session *session, const char *address, enum etcd_method method, const char *json,
               int64_t timeout_ms, etcd_done *done, void *context);

/* Sends a request as etcd_call does, but never logs in; it only uses the token that the session already has.
 * A login needs a majority, and may take long. */
void etcd_call_without_login(struct hive_session *session, const char *address, enum etcd_method method,
                             const char *json, int64_t timeout_ms, etcd_done *done, void *context);

/* Requests the state of a member, and passes it to `done` as if the member had answered GET /healthz. The
 * requests add nothing to etcd's log. */
void etcd_health(struct hive_session *session, const char *address, int64_t timeout_ms, hive_http_done *done,
                 void *context);

#endif
