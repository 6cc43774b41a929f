/* What a program keeps between its requests to one cluster. {.client = …} is a session without TLS or a
 * user. Only for the thread of its client. */
#ifndef INTERNAL_SESSION_H
#define INTERNAL_SESSION_H

#include "hive/http_client.h"
#include "hive/limits.h"
#include "hive/tls.h"

/* The TLS settings and the login for a cluster that does not take Hive's token. The struct owns nothing. */
struct hive_credentials {
    bool uses_tls, is_unverified;
    /* The user has written "localhost", so certificates at 127.0.0.1 must have that name. */
    bool names_localhost;
    struct hive_tls_files files;
    /* The login. Either both are set, or both are NULL. */
    const char *user, *password;
    /* The addresses that the user has chosen. Others get a secret only over verified TLS. */
    char (*named)[HIVE_ADDRESS_BYTES];
    size_t named_count;
};

struct hive_session {
    struct hive_http_client *client; /* not owned */
    struct hive_credentials access;
    /* The system's own state and functions, which it sets at the first request. */
    void *state;
    void (*forget)(struct hive_session *session, const void *context);
    void (*finish)(struct hive_session *session);
};

/* Requests the health of a node. The response has the form of Hive's GET /healthz. */
typedef void hive_health_getter(struct hive_session *session, const char *address, int64_t timeout_ms,
                                hive_http_done *done, void *context);

/* Cancels the callbacks of the session's requests that have this context. The requests themselves
 * continue. */
static inline void hive_session_forget(struct hive_session *session, const void *context)
{
    if (session->state)
        session->forget(session, context);
    hive_http_client_forget(session->client, context);
}

/* Drops the system's pending requests. Call it before the client is destroyed, and not from a callback. */
static inline void hive_session_finish(struct hive_session *session)
{
    if (session->state)
        session->finish(session);
    session->state = NULL;
}

#endif
