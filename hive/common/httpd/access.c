/* Authentication of requests.
 *
 * People send the cluster's token as a bearer token. Programs sign their requests (hive/signature.h). A
 * signature is valid only if it was made for this server's address and process, and recently by this server's
 * own clock. Otherwise a program that has taken the address of another node could forward the requests that
 * it receives to this one. The answer to a signed request is signed, too, and encrypted.
 *
 * A drone's server has only the drone's own key. If it gets a bearer token, which is the cluster's, it
 * derives the key from the token and compares that. */
#include "httpd/access.h"

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>

#include "hive/address.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "httpd/request.h"

#define BEARER "Bearer "

/* Adds this server's time to the answer, so that the client can sign again. `key` has signed the request. */
static void send_time(struct hive_request *request, const char *key)
{
    struct hive_signature_time time = {.ms = hive_clock_monotonic_ms()};
    char text[HIVE_SIGNATURE_TIME_BYTES];
    memcpy(time.instance, request->server->instance, sizeof time.instance);
    hive_signature_time_format(key, request->access.signature.mac, &time, text);
    hive_request_set_header(request, HIVE_SIGNATURE_TIME_HEADER, text);
}

static bool is_current(const struct hive_server *server, const struct hive_signature_time *time)
{
    int64_t age_ms = hive_clock_monotonic_ms() - time->ms;
    return strcmp(time->instance, server->instance) == 0 && age_ms <= HIVE_SIGNATURE_AGE_MS &&
           age_ms >= -HIVE_SIGNATURE_AGE_MS;
}

/* A socket for IPv6 shows an IPv4 address as "::ffff:10.0.0.1". */
static void show_as_ipv4(char *host)
{
    static const char mapped[] = "::ffff:";
    if (strncmp(host, mapped, sizeof mapped - 1) == 0 && strchr(host, '.'))
        memmove(host, host + sizeof mapped - 1, strlen(host) - sizeof mapped + 2);
}

/* Clients omit the default port. */
static bool is_same_address(const char *host, const char *address, const char *default_port)
{
    size_t bytes = strlen(host);
    return strncasecmp(host, address, bytes) == 0 &&
           (!address[bytes] || strcmp(address + bytes, default_port) == 0);
}

/* True if `host`, from the header Host, is the advertised address, or the local address of the connection.
 * Not "localhost", which Hive's programs never sign: it also leads to ::1, where another user can listen. */
static bool is_own_address(const struct hive_request *request, const char *host)
{
    const char *advertised = request->server->address,
               *default_port = request->connection->tls ? ":443" : ":80";
    if (advertised && is_same_address(host, advertised, default_port))
        return true;
    struct sockaddr_storage local = {0};
    socklen_t bytes = sizeof local;
    char name[HIVE_ADDRESS_BYTES], port[8], text[HIVE_ADDRESS_BYTES + 16];
    if (getsockname(request->connection->transport, (struct sockaddr *)&local, &bytes) ||
        getnameinfo((struct sockaddr *)&local, bytes, name, sizeof name, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV))
        return false;
    show_as_ipv4(name);
    snprintf(text, sizeof text, strchr(name, ':') ? "[%s]:%s" : "%s:%s", name, port);
    return is_same_address(host, text, default_port);
}

static enum credential check_bearer(const char *own, const char *token)
{
    char name[HIVE_NAME_BYTES], key[HIVE_TOKEN_BYTES];
    bool is_right = hive_equal_constant_time(own, token);
    if (!is_right && hive_drone_key_name(own, name)) {
        hive_drone_key(token, name, key);
        is_right = hive_equal_constant_time(own, key);
    }
    return is_right ? CREDENTIAL_FULL : CREDENTIAL_WRONG;
}

/* Whether the request was signed with this token, or with a drone's key that belongs to it, which is
 * copied. */
static bool is_signed_with(const char *token, const struct hive_signed_request *request,
                           const struct hive_signature *signature, char key[HIVE_TOKEN_BYTES])
{
    char own_name[HIVE_NAME_BYTES];
    bool is_drone = hive_drone_key_name(token, own_name);
    if (!is_drone && *signature->drone)
        hive_drone_key(token, signature->drone, key);
    else
        snprintf(key, HIVE_TOKEN_BYTES, "%s", token);
    return strcmp(is_drone ? own_name : signature->drone, signature->drone) == 0 &&
           hive_signature_verify(key, request, signature);
}

static enum credential check_signature(struct hive_request *request)
{
    const struct hive_server *server = request->server;
    struct access *access = &request->access;
    const struct hive_signature *signature = &access->signature;
    const char *host = request_header(request, "Host");
    struct hive_signed_request signed_request = {
        .method = request->method, .address = host ? host : "", .target = request->target.sent};
    char own_name[HIVE_NAME_BYTES], key[HIVE_TOKEN_BYTES];
    bool is_drone = hive_drone_key_name(server->token, own_name);
    for (size_t i = 0; i < HIVE_SIGNED_HEADERS; i++)
        signed_request.headers[i] = request_header(request, hive_signed_headers[i]);
    if (!is_signed_with(server->token, &signed_request, signature, key) &&
        !(server->second_token && is_signed_with(server->second_token, &signed_request, signature, key)))
        return CREDENTIAL_WRONG;
    if (!server->context_of && !is_own_address(request, signed_request.address))
        return CREDENTIAL_OTHER_ADDRESS;
    if (!is_current(server, &signature->time)) {
        send_time(request, key);
        return CREDENTIAL_OUTDATED;
    }
    memcpy(access->key, key, sizeof access->key);
    return !is_drone && *signature->drone && !server->context_of ? CREDENTIAL_DRONE : CREDENTIAL_FULL;
}

static void reject(struct hive_request *request, const char *detail)
{
    hive_request_set_header(request, "WWW-Authenticate", "Bearer");
    hive_request_reply_problem(request, 401, "unauthorized", "%s", detail);
}

/* An invalid signature is rejected on every route, because the client would not accept an unsigned answer. */
static void reject_signature(struct hive_request *request, enum credential credential)
{
    char name[HIVE_NAME_BYTES];
    switch (credential) {
    case CREDENTIAL_WRONG:
        reject(request,
               hive_drone_key_name(request->server->token, name) &&
                       strcmp(request->access.signature.drone, name) != 0
                   ? "this node is not a queen: a drone accepts only requests signed with its own key"
                   : "the token differs from the one of this node's cluster");
        break;
    case CREDENTIAL_UNWANTED:
        reject(request, "this node's cluster has no token: do not send one (unset HIVE_TOKEN), or start all "
                        "nodes with it");
        break;
    case CREDENTIAL_OUTDATED:
        reject(request, "the signature has expired, or the clocks differ: sign again with the time in the "
                        "header Hive-Time");
        break;
    case CREDENTIAL_OTHER_ADDRESS:
        reject(request, "the token is right, but the request was signed for another address: connect to the "
                        "address that the node advertises, or send the token as a bearer token");
        break;
    case CREDENTIAL_NONE:
    case CREDENTIAL_DRONE:
    case CREDENTIAL_FULL:
        break;
    }
}

void access_identify(struct hive_request *request)
{
    struct access *access = &request->access;
    const char *own = request->server->token;
    const char *value = hive_request_header(request, "Authorization");
    access->credential = CREDENTIAL_NONE;
    if (!value)
        return;
    if (hive_signature_parse(value, &access->signature)) {
        access->credential = own ? check_signature(request) : CREDENTIAL_UNWANTED;
        reject_signature(request, access->credential);
    } else if (own) {
        bool is_bearer = strncasecmp(value, BEARER, sizeof BEARER - 1) == 0;
        access->credential = is_bearer ? check_bearer(own, value + sizeof BEARER - 1) : CREDENTIAL_WRONG;
        if (is_bearer && access->credential == CREDENTIAL_WRONG && request->server->second_token)
            access->credential = check_bearer(request->server->second_token, value + sizeof BEARER - 1);
    }
}

bool access_is_anonymous(const struct hive_request *request)
{
    enum credential credential = request->access.credential;
    return request->server->token && credential != CREDENTIAL_FULL && credential != CREDENTIAL_DRONE;
}

bool access_has_queen_certificate(const struct hive_request *request)
{
    const struct hive_tls *tls = request->connection->tls;
    return tls && hive_tls_peer(tls) == HIVE_TLS_NODE;
}

/* With TLS, routes for nodes need a certificate. A wrong certificate is rejected on all routes, because its
 * owner believes that it is a member. */
static bool check_certificate(struct hive_request *request)
{
    const struct hive_tls *tls = request->connection->tls;
    enum hive_access access = request->route->access;
    enum hive_tls_peer peer = tls ? hive_tls_peer(tls) : HIVE_TLS_NODE;
    if (peer == HIVE_TLS_REFUSED) {
        /* A certificate belongs to a connection: its owner may have renewed it, and needs another one. */
        hive_request_set_header(request, "Connection", "close");
        hive_request_reply_problem(request, 403, "certificate-refused", "your certificate %s",
                                   hive_tls_refusal(tls));
    } else if (peer == HIVE_TLS_CLIENT && (access == HIVE_ACCESS_NODE || access == HIVE_ACCESS_DRONE))
        hive_request_reply_problem(request, 403, "certificate-required",
                                   "only nodes with a certificate of this cluster may do this");
    else if (peer == HIVE_TLS_DRONE && access_is_for_peers(access))
        hive_request_reply_problem(request, 403, "certificate-refused",
                                   "your certificate is that of a drone: it does not make you a queen");
    return request->is_answered;
}

void access_check(struct hive_request *request)
{
    const struct hive_server *server = request->server;
    enum hive_access access = request->route->access;
    if (check_certificate(request))
        return;
    bool is_open =
        access == HIVE_ACCESS_ANYONE || (access == HIVE_ACCESS_PUBLIC && !server->token_for_public);
    switch (request->access.credential) {
    case CREDENTIAL_NONE:
        if (server->token && !is_open)
            reject(request, "this needs the cluster's token, which is in the directory that 'launcher ps' "
                            "shows, in tls/token of a queen's data directory, or in the file of "
                            "--token-file: set HIVE_TOKEN, or add the header "
                            "'Authorization: Bearer TOKEN' to requests of curl");
        break;
    case CREDENTIAL_DRONE:
        if (access != HIVE_ACCESS_ANYONE && access != HIVE_ACCESS_DRONE && access != HIVE_ACCESS_JOIN)
            hive_request_reply_problem(
                request, 403, "forbidden",
                "a drone's key only allows the drone to register: set HIVE_TOKEN to the cluster's token, "
                "which is in tls/token of a queen's data directory, or in the file of --token-file");
        break;
    case CREDENTIAL_FULL:
        break;
    default:
        /* A client that sends a token means a certain cluster, so a wrong one is
         * rejected even if none is needed. */
        if (access != HIVE_ACCESS_ANYONE)
            reject(request, "the token differs from the one of this node's cluster");
        break;
    }
}

bool access_check_body(struct hive_request *request)
{
    char digest[HIVE_DIGEST_BYTES];
    if (!*request->access.key)
        return true;
    /* Again, since the sender of a copy could hold back the body for any time. */
    if (!is_current(request->server, &request->access.signature.time)) {
        send_time(request, request->access.key);
        request->access.key[0] = '\0'; /* the same answer as to a head that is too old */
        reject_signature(request, CREDENTIAL_OUTDATED);
        return false;
    }
    hive_digest(request->body.data, request->body.size, digest);
    if (hive_digest_equal(digest, request->access.signature.body))
        return true;
    reject(request, "the body differs from the signed one");
    return false;
}

/* The value of a header of the answer, or "". */
static const char *answer_header(const struct hive_request *request, const char *name)
{
    const char *value = headers_find(&request->headers, name);
    return value ? value : "";
}

void access_sign_answer(struct hive_request *request, unsigned status, const void *body, size_t bytes)
{
    char digest[HIVE_DIGEST_BYTES], mac[HIVE_DIGEST_BYTES];
    if (!*request->access.key)
        return;
    if (body)
        hive_digest(body, bytes, digest);
    struct hive_signed_answer answer = {.status = (int)status,
                                        .location = answer_header(request, "Location"),
                                        .etag = answer_header(request, "ETag"),
                                        .body = body ? digest : NULL};
    hive_answer_sign(request->access.key, request->access.signature.mac, &answer, mac);
    hive_request_set_header(request, HIVE_ANSWER_HEADER, mac);
}

struct hive_cipher *access_encrypt_answer(struct hive_request *request)
{
    if (!*request->access.key)
        return NULL;
    hive_request_set_header(request, "Content-Encoding", HIVE_CIPHER_ENCODING);
    return hive_cipher_create(request->access.key, request->access.signature.mac, HIVE_CIPHER_FROM_SERVER);
}

const char *hive_request_drone(const struct hive_request *request)
{
    return request->access.credential == CREDENTIAL_DRONE ? request->access.signature.drone : NULL;
}

void hive_request_client(const struct hive_request *request, char host[HIVE_ADDRESS_BYTES])
{
    struct sockaddr_storage address = {0};
    socklen_t bytes = sizeof address;
    host[0] = '\0';
    if (request->connection &&
        !getpeername(request->connection->transport, (struct sockaddr *)&address, &bytes))
        getnameinfo((struct sockaddr *)&address, bytes, host, HIVE_ADDRESS_BYTES, NULL, 0, NI_NUMERICHOST);
    show_as_ipv4(host);
}

bool hive_request_is_from(const struct hive_request *request, const char *host)
{
    if (!request->connection)
        return false;
    const struct hive_tls *tls = request->connection->tls;
    return !tls || hive_tls_is_for(tls, host);
}

const char *hive_request_key(const struct hive_request *request)
{
    if (*request->access.key)
        return request->access.key;
    return request->access.credential == CREDENTIAL_FULL ? request->server->token : NULL;
}

bool hive_request_has_token(const struct hive_request *request)
{
    return !request->server->token || request->access.credential == CREDENTIAL_FULL;
}

const char *hive_request_signature(const struct hive_request *request)
{
    return *request->access.key ? request->access.signature.mac : NULL;
}
