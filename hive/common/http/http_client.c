/* The HTTP client: one curl multi handle, driven by the thread that owns it.
 *
 * curl repeats a request by itself if it was sent on a kept connection that ended without an answer. The
 * server may have carried it out and died before it could answer. So a write could be applied twice, and
 * "connection refused" at the second attempt would hide that the first one was sent. curl calls
 * `before_sending` each time: it records that the request may have arrived, and repeats only requests that
 * change nothing. */
#include <assert.h>
#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>
#include <uv.h>

#include "base/broken_pipe.h"
#include "base/handle.h"
#include "hive/cipher.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "hive/version.h"
#include "http/foreign_http.h"
#include "http/http_withdraw.h"
#include "http/names.h"
#include "http/signing.h"

/* The negative errno and a phrase for curl's `code`, and the reason `os_error` from the system (0: none). */
static int http_failure_describe(CURLcode code, long os_error, const char **phrase);

/* A connection that was idle for longer is not used again: the server may be about to close it. */
#define REUSE_IDLE_S (HIVE_IDLE_TIMEOUT_S / 2)
/* How long the address of a name is used for new connections: a restarted pod has another one. */
#define NAME_KEPT_S 2
/* Interval of the checks whether a lookup of names.c has ended. */
#define LOOKUP_POLL_MS 2
/* Of the headers and trailers of one answer. */
#define HEAD_BYTES (300UL * 1024)

/* The libcurl that is loaded can be newer or older than these headers. So every option is offered to the
 * loaded library, which rejects the options that it does not know. Their numbers never change. */
#if LIBCURL_VERSION_NUM < 0x075500
#define CURLOPT_PROTOCOLS_STR ((CURLoption)10318)
#endif
#if LIBCURL_VERSION_NUM < 0x075700
#define CURLOPT_CA_CACHE_TIMEOUT ((CURLoption)321)
#define CURLOPT_QUICK_EXIT       ((CURLoption)322)
#endif
#if LIBCURL_VERSION_NUM < 0x081400
#define CURLMOPT_QUICK_EXIT ((CURLMoption)21)
#endif
/* CURLOPT_PROTOCOLS, for libcurl before 7.85. Later headers warn about that name. */
#define OPTION_PROTOCOL_BITS ((CURLoption)181)

/* One request. */
struct exchange {
    /* In the client's list `active`, which is doubly linked, or `spare`. */
    struct exchange *next, **link;
    struct hive_http_client *client;
    CURL *easy;                 /* owned */
    struct curl_slist *headers; /* owned */
    /* The server, as HOST:PORT. */
    char address[HIVE_ADDRESS_BYTES];
    /* Its name is being looked up by names.c instead of curl. The request is delayed until then. */
    bool needs_hosts;
    /* curl before 7.87 blocks until its lookup has ended, whatever the timeout. Then names.c does all. */
    bool has_own_lookup, was_looked_up;
    /* The result, for CURLOPT_RESOLVE. Owned, or NULL. */
    struct curl_slist *hosts;
    /* Owned. NULL: the request is not signed. Its line is one of the headers. */
    struct signing *signing;
    struct curl_slist *signature;
    /* Owned. NULL: the body is not encrypted, or has not begun. */
    struct hive_cipher *cipher;
    /* NULL: was called already, or must not be. */
    hive_http_done *done;
    hive_http_piece *piece; /* or NULL */
    void *context;
    size_t response_bytes;
    int64_t timeout_ms, idle_timeout_ms;

    /* Monotonic times. When the owner last had all data of the body, or the start. */
    int64_t last_piece_ms;
    /* When curl gets a delayed request; INT64_MAX: never; 0: it has it. */
    int64_t leave_ms;
    /* When `done` is called even if the request was not sent; INT64_MAX: never. */
    int64_t end_ms;

    /* It changes nothing on the server, so it may be sent twice. */
    bool is_safe;
    bool was_sent;
    /* curl opens a connection for it, maybe after it was sent on another one. */
    bool is_connecting;
    /* Its connection ended without an answer after it was sent. */
    bool was_cut;
    /* curl has chosen a kept connection that had ended. Nothing was sent on it. */
    bool needs_connection;
    bool is_too_large;
    /* The client holds too much of other answers. */
    bool has_no_room;
    /* The idle timeout is over. */
    bool is_silent;
    /* Why it was withdrawn; or NULL. */
    const char *withdrawal;
    /* `piece` has cancelled it. */
    bool is_abandoned;
    /* The answer is not signed by a member of the cluster. */
    bool is_foreign;
    /* The headers and trailers of the answer, each as a string "NAME: VALUE". */
    struct hive_buffer head;
    struct hive_buffer body;
    /* Its share of the client's `held_bytes`. */
    size_t held_bytes;
    /* Explains why curl could not open a TLS connection. */
    char tls_failure[CURL_ERROR_SIZE];
    bool is_grpc;
};

struct hive_http_client {
    CURLM *multi;
    /* Requests under way, and finished ones to reuse. */
    struct exchange *active, *spare;
    size_t pending;
    /* Of the answers that are being received; and the limit, or 0. */
    size_t held_bytes, most_bytes;
    bool is_calling_back;
    /* Zeroed: there is none. */
    struct hive_http_network network;

    /* For hive_http_client_wait. Owned: the caller's descriptors, in curl's terms. */
    struct curl_waitfd *waits;
    unsigned wait_capacity;

    /* For a client that is attached to an event loop; else NULL. */
    uv_loop_t *loop;
    uv_timer_t timer;
    /* Monotonic; INT64_MAX: never. When curl is due, and the first delayed request or idle timeout (or
     * earlier: idle timeouts move). */
    int64_t curl_due_ms, due_ms;
};

/* SSL_CTX_ctrl; NULL if curl uses another library. */
static long (*control_openssl)(void *context, int command, long number, void *pointer);

static void initialise_curl(void)
{
    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        abort(); /* out of memory */
    const curl_version_info_data *version = curl_version_info(CURLVERSION_NOW);
    /* With curl 7.81, but not with 7.88, a TLS connection that the server has closed can raise SIGPIPE. */
    if (version->version_num < 0x075800)
        broken_pipe_spare_sockets();
    const char *library = version->ssl_version;
    if (library && strncmp(library, "OpenSSL/", strlen("OpenSSL/")) == 0)
        *(void **)&control_openssl = dlsym(RTLD_DEFAULT, "SSL_CTX_ctrl");
}

/* OpenSSL accepts certificates of 100 kB, and reads them before it checks whose they are. That takes up to
 * 60 ms: one such drone could depose one leader after the other. curl has no option for this limit. */
static CURLcode limit_certificates(CURL *easy, void *context, void *unused)
{
    const int set_max_cert_list = 51; /* SSL_CTRL_SET_MAX_CERT_LIST, whose header curl does not need */
    (void)easy, (void)unused;
    control_openssl(context, set_max_cert_list, HIVE_CERTIFICATES_BYTES, NULL);
    return CURLE_OK;
}

struct hive_http_client *hive_http_client_create(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, initialise_curl);
    struct hive_http_client *client = hive_calloc(1, sizeof *client);
    client->multi = curl_multi_init();
    if (!client->multi)
        abort(); /* out of memory or descriptors */
    curl_multi_setopt(client->multi, CURLMOPT_MAXCONNECTS, (long)HIVE_NODES);
    /* From libcurl 8.20 on, the threads for lookups belong to the multi handle. */
    curl_multi_setopt(client->multi, CURLMOPT_QUICK_EXIT, 1L);
    return client;
}

void hive_http_client_limit_bytes(struct hive_http_client *client, size_t bytes)
{
    client->most_bytes = bytes;
}

void hive_http_client_limit(struct hive_http_client *client, int connections)
{
    curl_multi_setopt(client->multi, CURLMOPT_MAX_HOST_CONNECTIONS, (long)connections);
    curl_multi_setopt(client->multi, CURLMOPT_MAXCONNECTS, (long)connections);
}

static void destroy_exchange(struct exchange *exchange)
{
    curl_easy_cleanup(exchange->easy);
    curl_slist_free_all(exchange->headers);
    curl_slist_free_all(exchange->hosts);
    signing_destroy(exchange->signing);
    hive_cipher_destroy(exchange->cipher);
    hive_buffer_finish(&exchange->head);
    hive_buffer_finish(&exchange->body);
    free(exchange);
}

static void unlink_exchange(struct hive_http_client *client, struct exchange *exchange)
{
    if (!exchange->leave_ms)
        curl_multi_remove_handle(client->multi, exchange->easy);
    *exchange->link = exchange->next;
    if (exchange->next)
        exchange->next->link = exchange->link;
    if (exchange->done)
        client->pending--;
    client->held_bytes -= exchange->held_bytes;
    exchange->held_bytes = 0;
}

void hive_http_client_destroy(struct hive_http_client *client)
{
    struct exchange *exchange;
    if (!client)
        return;
    assert(!client->is_calling_back);
    while ((exchange = client->active)) {
        unlink_exchange(client, exchange);
        destroy_exchange(exchange);
    }
    while ((exchange = client->spare)) {
        client->spare = exchange->next;
        destroy_exchange(exchange);
    }
    curl_multi_cleanup(client->multi);
    free(client->waits);
    if (client->loop)
        uv_close((uv_handle_t *)&client->timer, handle_free_owner);
    else
        free(client);
}

void hive_http_client_set_network(struct hive_http_client *client, const struct hive_http_network *network)
{
    client->network = *network;
}

/* curl keeps the headers itself only from 7.84 on. */
static size_t receive_header(char *data, size_t size, size_t count, void *context)
{
    struct exchange *exchange = context;
    size_t bytes = strnlen(data, size * count);
    if (bytes >= 5 && memcmp(data, "HTTP/", 5) == 0)
        exchange->head.size = 0; /* what is there belongs to an earlier answer */
    while (bytes > 0 && strchr(" \t\r\n", data[bytes - 1]))
        bytes--;
    hive_buffer_append(&exchange->head, data, bytes);
    hive_buffer_append(&exchange->head, "", 1);
    return exchange->head.size <= HEAD_BYTES ? size * count : 0;
}

/* The first value with this name, or "". */
static const char *response_header(const struct exchange *exchange, const char *name)
{
    size_t bytes = strlen(name);
    for (size_t at = 0; at < exchange->head.size; at += strlen(exchange->head.data + at) + 1) {
        const char *line = exchange->head.data + at;
        if (curl_strnequal(line, name, bytes) && line[bytes] == ':')
            return line + bytes + 1 + strspn(line + bytes + 1, " \t");
    }
    return "";
}

/* Whether the answer comes from a holder of the key. `body` is its digest; NULL: the body is a stream, of
 * which the head is signed. */
static bool is_signed(const struct exchange *exchange, long status, const char *body)
{
    struct hive_signed_answer answer = {.status = (int)status,
                                        .location = response_header(exchange, "Location"),
                                        .etag = response_header(exchange, "ETag"),
                                        .body = body};
    return signing_check(exchange->signing, &answer, response_header(exchange, HIVE_ANSWER_HEADER));
}

static bool is_stream(const struct exchange *exchange, long status)
{
    return exchange->piece && status >= 200 && status < 300;
}

/* Takes a part of the body. Returns false to end the exchange. */
static bool take_body(struct exchange *exchange, long status, const char *data, size_t bytes)
{
    if (is_stream(exchange, status)) {
        exchange->is_abandoned = bytes > 0 && !exchange->piece(data, bytes, exchange->context);
        exchange->last_piece_ms = hive_clock_monotonic_ms(); /* the owner may have worked for long */
        return !exchange->is_abandoned;
    }
    exchange->is_too_large = bytes > exchange->response_bytes - exchange->body.size;
    struct hive_http_client *client = exchange->client;
    size_t most_bytes = exchange->signing ? client->most_bytes : client->most_bytes / 2;
    exchange->has_no_room = most_bytes && client->held_bytes + bytes > most_bytes &&
                            exchange->body.size + bytes > HIVE_SMALL_BODY_BYTES;
    if (exchange->is_too_large || exchange->has_no_room)
        return false;
    hive_buffer_append(&exchange->body, data, bytes);
    exchange->held_bytes += bytes;
    client->held_bytes += bytes;
    return true;
}

/* Prepares for an encrypted body. That of a stream must be encrypted, since its signature covers only the
 * head. Returns false if the answer is not from a member of the cluster. */
static bool start_decryption(struct exchange *exchange, long status)
{
    const struct signing *signing = exchange->signing;
    if (is_stream(exchange, status) && !is_signed(exchange, status, NULL))
        return false;
    if (is_stream(exchange, status) ||
        strcmp(response_header(exchange, "Content-Encoding"), HIVE_CIPHER_ENCODING) == 0)
        exchange->cipher = hive_cipher_create(signing->key, signing->signature.mac, HIVE_CIPHER_FROM_SERVER);
    return true;
}

static size_t receive(char *data, size_t size, size_t count, void *context)
{
    struct exchange *exchange = context;
    struct hive_buffer plain = {0};
    size_t bytes = size * count;
    long status = 0;
    curl_easy_getinfo(exchange->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 200 && status < 300) /* an error is short, and anybody at the address can send one */
        exchange->last_piece_ms = hive_clock_monotonic_ms();
    exchange->is_foreign = exchange->signing && !exchange->cipher && !start_decryption(exchange, status);
    if (!exchange->cipher)
        return !exchange->is_foreign && take_body(exchange, status, data, bytes) ? bytes : 0;
    exchange->is_foreign = hive_cipher_decrypt(exchange->cipher, data, bytes, &plain) != 0;
    bool is_taken = !exchange->is_foreign && take_body(exchange, status, plain.data, plain.size);
    hive_buffer_finish(&plain);
    return is_taken ? bytes : 0;
}

/* Programs that this process starts do not inherit the sockets. */
static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct exchange *exchange = context;
    (void)purpose;
    if (exchange->withdrawal)
        return CURL_SOCKET_BAD;
    exchange->is_connecting = true;
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* Newer versions of curl do not check a connection that was used within the last second. Older ones do, and
 * do not report the socket at this point. */
static bool is_on_ended_connection(CURL *easy)
{
    long opened = 0;
    struct pollfd end = {.fd = CURL_SOCKET_BAD, .events = POLLRDHUP};
    curl_easy_getinfo(easy, CURLINFO_NUM_CONNECTS, &opened);
    curl_easy_getinfo(easy, CURLINFO_ACTIVESOCKET, &end.fd);
    return !opened && end.fd != CURL_SOCKET_BAD && poll(&end, 1, 0) == 1;
}

static int before_sending(void *context, char *to, char *from, int to_port, int from_port)
{
    struct exchange *exchange = context;
    (void)to, (void)from, (void)to_port, (void)from_port;
    exchange->is_connecting = false;
    if (exchange->was_sent && !exchange->is_safe) {
        exchange->was_cut = true;
        return CURL_PREREQFUNC_ABORT;
    }
    exchange->needs_connection = is_on_ended_connection(exchange->easy);
    if (exchange->needs_connection)
        return CURL_PREREQFUNC_ABORT;
    exchange->was_sent = true;
    return CURL_PREREQFUNC_OK;
}

static void add_header(struct exchange *exchange, const char *name, const char *value)
{
    char *line = hive_format("%s%s", name, value);
    struct curl_slist *headers = curl_slist_append(exchange->headers, line);
    if (!headers)
        abort(); /* out of memory */
    exchange->headers = headers;
    free(line);
}

static void set_headers(struct exchange *exchange, const struct hive_http_request *request)
{
    add_header(exchange, "Expect:", ""); /* no extra round trip before the body */
    if (request->content_type)
        add_header(exchange, "Content-Type: ", request->content_type);
    else
        add_header(exchange, "Content-Type:", ""); /* else curl calls every body a form */
    if (request->token && *request->token && !request->unix_socket) {
        exchange->signing = signing_create(request);
        /* curl would normalize the percent escapes of the URL after it is signed. */
        curl_easy_setopt(exchange->easy, CURLOPT_REQUEST_TARGET, exchange->signing->target);
        add_header(exchange, "Authorization:", ""); /* hand_to_curl signs */
        exchange->signature = exchange->headers;
        while (exchange->signature->next)
            exchange->signature = exchange->signature->next;
    }
    for (const char *const *line = request->headers; line && *line; line++) {
        char *copy = hive_strdup(*line), *colon = strchr(copy, ':');
        if (colon && !colon[1 + strspn(colon + 1, " ")])
            memcpy(colon, ";", 2); /* curl's spelling of an empty value: it would leave the header out */
        add_header(exchange, "", copy);
        free(copy);
    }
    curl_easy_setopt(exchange->easy, CURLOPT_HTTPHEADER, exchange->headers);
}

static void set_body(CURL *easy, const struct hive_http_request *request)
{
    bool is_get = strcmp(request->method, "GET") == 0;
    if (strcmp(request->method, "HEAD") == 0) {
        curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
    } else if (request->body || strcmp(request->method, "POST") == 0 || strcmp(request->method, "PUT") == 0) {
        curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body_bytes);
        curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, request->body ? request->body : "");
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
    } else if (!is_get) {
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
    }
}

/* Takes over the lookup of a name whose last addresses are known: curl would fail without a name server. */
static int before_lookup(void *resolver, void *reserved, void *context)
{
    struct exchange *exchange = context;
    (void)resolver, (void)reserved;
    exchange->needs_hosts = !exchange->hosts && names_refresh(exchange->address);
    if (exchange->has_own_lookup && !exchange->was_looked_up && !exchange->needs_hosts) {
        names_look_up(exchange->address);
        exchange->needs_hosts = exchange->was_looked_up = true;
    }
    return exchange->needs_hosts || exchange->has_own_lookup;
}

static void set_hosts(struct exchange *exchange)
{
    struct name_hosts hosts;
    struct hive_buffer line = {0};
    exchange->needs_hosts = false;
    if (!names_find(exchange->address, &hosts))
        return;
    hive_buffer_format(&line, "+%s", exchange->address); /* with the plus, it expires after NAME_KEPT_S */
    for (size_t i = 0; i < hosts.count; i++)
        hive_buffer_format(&line, strchr(hosts.items[i], ':') ? "%c[%s]" : "%c%s", i ? ',' : ':',
                           hosts.items[i]);
    curl_slist_free_all(exchange->hosts);
    exchange->hosts = curl_slist_append(NULL, line.data);
    curl_easy_setopt(exchange->easy, CURLOPT_RESOLVE, exchange->hosts);
    hive_buffer_finish(&line);
}

/* Only members of the cluster are accepted, whatever authorities the system trusts. curl reads the files for
 * each connection, so it notices when they are renewed, or belong to a new cluster of the same name. */
static void set_certificates(struct exchange *exchange, const struct hive_tls_files *files, bool is_anonymous)
{
    CURL *easy = exchange->easy;
    curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    curl_easy_setopt(easy, CURLOPT_CAINFO, files->ca);
    curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L); /* older versions have no cache */
    curl_easy_setopt(easy, CURLOPT_SSLCERT, is_anonymous ? NULL : files->certificate);
    curl_easy_setopt(easy, CURLOPT_SSLKEY, is_anonymous ? NULL : files->key);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, exchange->tls_failure);
    if (control_openssl)
        curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, limit_certificates);
}

static void set_foreign_options(struct exchange *exchange, const char *url,
                                const struct hive_foreign_request *foreign)
{
    CURL *easy = exchange->easy;
    assert(!exchange->signing);
    exchange->is_safe = foreign->is_safe;
    if (strncmp(url, "https:", 6) == 0) {
        const char *authorities = getenv("SSL_CERT_FILE"); /* libcurl does not read it */
        if (foreign->files.ca)
            set_certificates(exchange, &foreign->files, true);
        else if (authorities && *authorities)
            curl_easy_setopt(easy, CURLOPT_CAINFO, authorities);
        curl_easy_setopt(easy, CURLOPT_SSLCERT, foreign->files.certificate);
        curl_easy_setopt(easy, CURLOPT_SSLKEY, foreign->files.key);
        curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, exchange->tls_failure);
        curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2TLS);
    } else if (foreign->is_grpc) { /* curl 7.88 fails at the second request on such a connection */
        curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
        curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
        curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, 1L);
    }
    exchange->is_grpc = foreign->is_grpc;
    if (foreign->is_grpc)
        add_header(exchange, "TE: ", "trailers");
}

static void set_options(struct exchange *exchange, const struct hive_http_request *request,
                        const struct hive_tls_files *files)
{
    CURL *easy = exchange->easy;
    if (request->is_unverified) {
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
        curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, exchange->tls_failure);
    } else if (files) {
        set_certificates(exchange, files, request->is_anonymous);
    }
    curl_easy_setopt(easy, CURLOPT_PRIVATE, exchange);
    curl_easy_setopt(easy, CURLOPT_URL, request->url);
    curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L); /* ".." can be part of a key */
    if (curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https") != CURLE_OK)
        curl_easy_setopt(easy, OPTION_PROTOCOL_BITS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_USERAGENT, "hive/" HIVE_VERSION);
    curl_easy_setopt(easy, CURLOPT_NOPROXY, "*"); /* ignore proxies of the environment */
    curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, request->unix_socket);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    url_split(request->url, exchange->address);
    curl_easy_setopt(easy, CURLOPT_RESOLVER_START_FUNCTION, before_lookup);
    curl_easy_setopt(easy, CURLOPT_RESOLVER_START_DATA, exchange);
    /* Numbers are never stale; with a limit, curl checks its whole cache after each exchange. */
    curl_easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT,
                     names_is_name(exchange->address) ? (long)NAME_KEPT_S : -1L);
    /* Never wait for a name server that does not answer. */
    exchange->has_own_lookup = curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L) != CURLE_OK &&
                               names_is_name(exchange->address) && strchr(exchange->address, ':') &&
                               !request->unix_socket;
    curl_easy_setopt(easy, CURLOPT_TCP_NODELAY, 1L);
    curl_easy_setopt(easy, CURLOPT_MAXAGE_CONN, (long)REUSE_IDLE_S);
    curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, receive_header);
    curl_easy_setopt(easy, CURLOPT_HEADERDATA, exchange);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, receive);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, exchange);
    curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, exchange);
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, before_sending);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, exchange);
    set_body(easy, request);
    set_headers(exchange, request);
}

static void hand_to_curl(struct hive_http_client *client, struct exchange *exchange)
{
    exchange->leave_ms = 0;
    if (exchange->signing) {
        char text[HIVE_SIGNATURE_TEXT_BYTES];
        signing_sign(exchange->signing, text);
        free(exchange->signature->data);
        exchange->signature->data = hive_format("Authorization: %s", text);
    }
    if (curl_multi_add_handle(client->multi, exchange->easy))
        abort(); /* out of memory: the handle is new */
}

/* The same for a request that has used up a part of its time. */
static void hand_to_curl_late(struct hive_http_client *client, struct exchange *exchange)
{
    int64_t left_ms = exchange->end_ms - hive_clock_monotonic_ms();
    if (exchange->timeout_ms)
        curl_easy_setopt(exchange->easy, CURLOPT_TIMEOUT_MS, (long)(left_ms > 0 ? left_ms : 1));
    hand_to_curl(client, exchange);
}

/* The delay of the request itself and of the simulated network. */
static int64_t total_delay_ms(const struct hive_http_client *client, const struct hive_http_request *request)
{
    char address[HIVE_ADDRESS_BYTES];
    if (!client->network.delay_ms || request->unix_socket)
        return request->delay_ms;
    url_split(request->url, address);
    int64_t delay_ms = client->network.delay_ms(client->network.context, address);
    return delay_ms < INT64_MAX - request->delay_ms ? delay_ms + request->delay_ms : INT64_MAX;
}

/* When a delayed request leaves or fails. */
static int64_t held_due_ms(const struct exchange *exchange)
{
    return exchange->leave_ms < exchange->end_ms ? exchange->leave_ms : exchange->end_ms;
}

/* When the exchange needs something that curl does not do: it was delayed, or its idle timeout is over. */
static int64_t own_due_ms(const struct exchange *exchange)
{
    int64_t held_ms = exchange->leave_ms ? held_due_ms(exchange) : INT64_MAX,
            idle_ms =
                exchange->idle_timeout_ms ? exchange->last_piece_ms + exchange->idle_timeout_ms : INT64_MAX;
    return held_ms < idle_ms ? held_ms : idle_ms;
}

static void set_timer(struct hive_http_client *client);

void hive_http_client_start(struct hive_http_client *client, const struct hive_http_request *request,
                            hive_http_done *done, void *context)
{
    hive_http_client_start_foreign(client, request, NULL, done, context);
}

void hive_http_client_start_foreign(struct hive_http_client *client, const struct hive_http_request *request,
                                    const struct hive_foreign_request *foreign, hive_http_done *done,
                                    void *context)
{
    assert(request->timeout_ms > 0 || request->idle_timeout_ms > 0);
    struct exchange *exchange = client->spare;
    if (exchange)
        client->spare = exchange->next;
    else
        exchange = hive_calloc(1, sizeof *exchange);
    CURL *easy = exchange->easy ? exchange->easy : curl_easy_init();
    if (!easy)
        abort(); /* out of memory */
    int64_t now_ms = hive_clock_monotonic_ms(), delay_ms = total_delay_ms(client, request);
    int64_t leave_ms = delay_ms <= 0 ? 0 : delay_ms == INT64_MAX ? INT64_MAX : now_ms + delay_ms;
    *exchange = (struct exchange){
        .client = client,
        .easy = easy,
        .done = done,
        .piece = request->piece,
        .context = context,
        .next = client->active,
        .link = &client->active,
        .response_bytes = request->response_bytes ? request->response_bytes : HIVE_RESPONSE_BYTES,
        .timeout_ms = request->timeout_ms,
        .idle_timeout_ms = request->idle_timeout_ms,
        .last_piece_ms = leave_ms && leave_ms < INT64_MAX ? leave_ms : now_ms,
        .leave_ms = leave_ms,
        .end_ms = request->timeout_ms ? now_ms + request->timeout_ms : INT64_MAX,
        .is_safe = !strcmp(request->method, "GET") || !strcmp(request->method, "HEAD")};
    if (client->active)
        client->active->link = &exchange->next;
    client->active = exchange;
    client->pending++;
    struct hive_http_request sent = *request;
    const struct hive_tls_files *files = request->unix_socket || foreign ? NULL : hive_tls_files();
    char *url = files && strncmp(request->url, "http://", 7) == 0
                    ? hive_format("https://%s", request->url + 7)
                    : NULL;
    if (url)
        sent.url = url;
    set_options(exchange, &sent, files);
    if (foreign)
        set_foreign_options(exchange, sent.url, foreign);
    free(url);
    if (client->network.header)
        add_header(exchange, "", client->network.header);
    if (!leave_ms)
        hand_to_curl(client, exchange);
    if (client->loop && own_due_ms(exchange) < client->due_ms) {
        client->due_ms = own_due_ms(exchange);
        set_timer(client);
    }
}

void hive_http_client_forget(struct hive_http_client *client, const void *context)
{
    for (struct exchange *exchange = client->active; exchange; exchange = exchange->next)
        if (exchange->done && exchange->context == context) {
            exchange->done = NULL;
            exchange->piece = NULL;
            client->pending--;
        }
}

size_t hive_http_client_pending(const struct hive_http_client *client)
{
    return client->pending;
}

/* Translates the messages of curl's TLS libraries. The last row is for all others. */
static const char *explain_tls(CURLcode code, const char *text)
{
    static const struct {
        const char *part, *phrase;
    } phrases[] = {
        {"expir", "its certificate has expired (or a clock is wrong)"},
        {"not yet valid", "its certificate is not valid yet: the clocks of the two machines differ"},
        {"purpose", "its certificate is not for servers (extended key usage)"},
        {"match", "its certificate is for another address"},
        {"", "its certificate was signed by another CA than this cluster's"},
    };
    size_t i = 0;
    if (code != CURLE_PEER_FAILED_VERIFICATION)
        return strstr(text, "wrong version") || strstr(text, "unexpected TLS packet") ||
                       strstr(text, "record overflow")
                   ? "it does not speak TLS"
                   : text;
    while (!strstr(text, phrases[i].part))
        i++;
    return phrases[i].phrase;
}

/* Fills `failure` and returns the error number. */
static int describe(const struct exchange *exchange, CURLcode code, char failure[160])
{
    long os_error = 0;
    curl_easy_getinfo(exchange->easy, CURLINFO_OS_ERRNO, &os_error);
    const char *phrase;
    int error_number = http_failure_describe(code, os_error, &phrase);
    if (exchange->was_cut) {
        phrase = "connection closed without an answer";
        error_number = -ECONNRESET;
    }
    snprintf(failure, 160, "%s", phrase);
    if (*exchange->tls_failure && (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR))
        snprintf(failure, 160, "%.159s", explain_tls(code, exchange->tls_failure));
    if (code == CURLE_OPERATION_TIMEDOUT) {
        snprintf(failure, 160, "timed out after %lld ms", (long long)exchange->timeout_ms);
        error_number = -ETIMEDOUT;
    }
    if (exchange->is_silent)
        snprintf(failure, 160, "no data for %lld ms", (long long)exchange->idle_timeout_ms);
    if (exchange->is_abandoned) {
        snprintf(failure, 160, "cancelled");
        error_number = -ECANCELED;
    }
    if (exchange->is_foreign) {
        snprintf(failure, 160, "the answer does not come from a member of this cluster");
        error_number = -EACCES;
    }
    if (exchange->has_no_room) {
        snprintf(failure, 160, "too many large answers are being received");
        error_number = -ENOBUFS;
    }
    if (exchange->is_too_large)
        snprintf(failure, 160, "the answer is larger than %zu bytes", exchange->response_bytes);
    return error_number;
}

static int64_t seconds(const char *text)
{
    char *end;
    errno = 0;
    long value = strtol(text, &end, 10);
    return *text && !*end && !errno && value >= 0 ? value : -1;
}

/* A value that does not fit is left out: a part of a Location would be another address. */
static void copy_header(const struct exchange *exchange, const char *name, char *text, size_t bytes)
{
    const char *value = response_header(exchange, name);
    snprintf(text, bytes, "%s", strlen(value) < bytes ? value : "");
}

static void take_grpc_status(const struct exchange *exchange, struct hive_http_response *response)
{
    const char *status = response_header(exchange, "grpc-status");
    response->error_number = *status ? (int)(strtoul(status, NULL, 10) % INT_MAX) : -EPROTO;
    snprintf(response->failure, sizeof response->failure, "%s", response_header(exchange, "grpc-message"));
}

/* Reports the result to the owner. */
static void call_back(struct hive_http_client *client, struct exchange *exchange, CURLcode code)
{
    CURL *easy = exchange->easy;
    curl_off_t total_us = 0;
    curl_easy_getinfo(easy, CURLINFO_TOTAL_TIME_T, &total_us);
    struct hive_http_response response = {
        .retry_after_s = -1, .body = exchange->body, .round_trip_us = total_us};
    if (code == CURLE_OK) {
        long status = 0;
        curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
        response.status = (int)status;
        if (exchange->is_grpc)
            take_grpc_status(exchange, &response);
        copy_header(exchange, "Content-Type", response.content_type, sizeof response.content_type);
        copy_header(exchange, "Location", response.location, sizeof response.location);
        copy_header(exchange, "ETag", response.etag, sizeof response.etag);
        response.retry_after_s = seconds(response_header(exchange, "Retry-After"));
        response.was_replayed = *response_header(exchange, "Idempotency-Replayed");
    } else {
        response.error_number = describe(exchange, code, response.failure);
        if (exchange->withdrawal && code == CURLE_OPERATION_TIMEDOUT)
            snprintf(response.failure, sizeof response.failure, "%s", exchange->withdrawal);
        response.was_sent = exchange->was_sent;
    }
    exchange->body = (struct hive_buffer){0};
    hive_http_done *done = exchange->done;
    exchange->done = NULL;
    client->is_calling_back = true;
    done(&response, exchange->context);
    client->is_calling_back = false;
    hive_buffer_finish(&response.body);
}

/* The server has refused the signature because of its time, and has sent its own: the request goes out again.
 * True if it does. */
static bool repeat(struct hive_http_client *client, struct exchange *exchange)
{
    const char *time = response_header(exchange, HIVE_SIGNATURE_TIME_HEADER);
    long status = 0;
    curl_easy_getinfo(exchange->easy, CURLINFO_RESPONSE_CODE, &status);
    int64_t left_ms = exchange->end_ms - hive_clock_monotonic_ms();
    if (!signing_must_repeat(exchange->signing, (int)status, time) || left_ms <= 0)
        return false;
    curl_multi_remove_handle(client->multi, exchange->easy);
    hive_buffer_clear(&exchange->body);
    hive_cipher_destroy(exchange->cipher);
    exchange->cipher = NULL;
    exchange->was_sent = exchange->was_cut = false;
    hand_to_curl_late(client, exchange);
    return true;
}

/* Another process may have had the address when the connection was made: the next request gets a new one. */
static void end_connection(CURL *easy)
{
    curl_socket_t descriptor = CURL_SOCKET_BAD;
    curl_easy_getinfo(easy, CURLINFO_ACTIVESOCKET, &descriptor);
    if (descriptor != CURL_SOCKET_BAD)
        shutdown(descriptor, SHUT_RDWR);
}

/* An answer without the right signature counts as none. Some need no signature, since they only mean that
 * nothing was done: 401 and 421 from servers that do not accept the request's signature, and 503 from one
 * that is too busy to check it. A stream must have its last record. */
static CURLcode check_answer(struct exchange *exchange)
{
    long status = 0;
    char digest[HIVE_DIGEST_BYTES] = "";
    curl_easy_getinfo(exchange->easy, CURLINFO_RESPONSE_CODE, &status);
    hive_digest(exchange->body.data, exchange->body.size, digest);
    if (is_stream(exchange, status) ? exchange->cipher && hive_cipher_has_ended(exchange->cipher)
                                    : is_signed(exchange, status, digest))
        return CURLE_OK;
    end_connection(exchange->easy);
    exchange->is_foreign = status != 401 && status != 421 && status != 503;
    return exchange->is_foreign ? CURLE_RECV_ERROR : CURLE_OK;
}

/* The exchange is over: calls its owner back and keeps what can be used again. */
static void finish_exchange(struct hive_http_client *client, struct exchange *exchange, CURLcode code)
{
    CURL *easy = exchange->easy;
    if (code == CURLE_OK && exchange->signing) {
        if (repeat(client, exchange))
            return;
        code = check_answer(exchange);
    }
    unlink_exchange(client, exchange);
    if (exchange->done)
        call_back(client, exchange, code);
    curl_easy_reset(easy);
    curl_slist_free_all(exchange->headers);
    curl_slist_free_all(exchange->hosts);
    signing_destroy(exchange->signing);
    hive_cipher_destroy(exchange->cipher);
    hive_buffer_finish(&exchange->head);
    hive_buffer_finish(&exchange->body);
    *exchange = (struct exchange){.easy = easy, .next = client->spare};
    client->spare = exchange;
}

/* The timeout of a delayed request is over before it was sent. To its owner, it looks like a sent one. */
static void end_early(struct hive_http_client *client, struct exchange *exchange)
{
    exchange->was_sent = true;
    if (exchange->leave_ms == INT64_MAX) {
        finish_exchange(client, exchange, CURLE_OPERATION_TIMEDOUT);
        return;
    }
    client->pending--;
    call_back(client, exchange, CURLE_OPERATION_TIMEDOUT);
    exchange->was_sent = false;
    exchange->piece = NULL;
    exchange->end_ms = exchange->leave_ms + exchange->timeout_ms; /* for an answer that is ignored */
}

/* Sends a delayed request, unless it has to wait for a lookup. */
static void release(struct hive_http_client *client, struct exchange *exchange)
{
    int64_t later_ms = hive_clock_monotonic_ms() + LOOKUP_POLL_MS;
    bool waits =
        exchange->needs_hosts && (exchange->was_looked_up ? names_is_pending(exchange->address)
                                                          : names_is_answer_expected(exchange->address));
    if (waits && later_ms < exchange->end_ms) {
        exchange->leave_ms = later_ms;
        if (later_ms < client->due_ms)
            client->due_ms = later_ms;
        return;
    }
    if (exchange->needs_hosts)
        set_hosts(exchange);
    hand_to_curl_late(client, exchange);
}

/* Starts a request again that before_lookup or before_sending has broken off. */
static void restart(struct hive_http_client *client, struct exchange *exchange)
{
    curl_multi_remove_handle(client->multi, exchange->easy);
    if (exchange->needs_connection)
        curl_easy_setopt(exchange->easy, CURLOPT_FRESH_CONNECT, 1L);
    exchange->needs_connection = false;
    release(client, exchange);
}

/* Handles delayed requests; true if an owner was called. */
static bool move_held(struct hive_http_client *client)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct exchange *exchange = client->active;
    while (exchange) {
        struct exchange *next = exchange->next;
        if (exchange->leave_ms && held_due_ms(exchange) <= now_ms) {
            if (exchange->leave_ms > exchange->end_ms) {
                end_early(client, exchange);
                return true; /* `done` may have changed the list */
            }
            release(client, exchange);
        }
        exchange = next;
    }
    return false;
}

/* Calls back for requests that curl has finished. True if there was one. */
static bool finish_ended(struct hive_http_client *client)
{
    bool any = false;
    int queued;
    CURLMsg *message;
    while ((message = curl_multi_info_read(client->multi, &queued))) {
        struct exchange *exchange;
        CURLcode code = message->data.result;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &exchange);
        if (code == CURLE_COULDNT_RESOLVE_HOST && exchange->was_looked_up &&
            names_is_pending(exchange->address))
            code = CURLE_OPERATION_TIMEDOUT;
        if (exchange->needs_connection || exchange->needs_hosts)
            restart(client, exchange);
        else
            finish_exchange(client, exchange, code);
        any = true;
    }
    return any;
}

/* Ends one request whose idle timeout is over. True if there was one; there may be more. */
static bool end_silent(struct hive_http_client *client)
{
    for (struct exchange *exchange = client->active; exchange; exchange = exchange->next)
        if (exchange->idle_timeout_ms &&
            exchange->last_piece_ms + exchange->idle_timeout_ms <= hive_clock_monotonic_ms()) {
            exchange->is_silent = true;
            finish_exchange(client, exchange, CURLE_OPERATION_TIMEDOUT);
            return true;
        }
    return false;
}

/* When the next delayed request or idle timeout is due (monotonic); INT64_MAX: never. */
static int64_t next_due_ms(const struct hive_http_client *client)
{
    int64_t due_ms = INT64_MAX;
    for (const struct exchange *exchange = client->active; exchange; exchange = exchange->next)
        if (own_due_ms(exchange) < due_ms)
            due_ms = own_due_ms(exchange);
    return due_ms;
}

/* ---- driven by hive_http_client_wait ---- */

/* Continues all requests, and calls back for finished ones. True if there was one. */
static bool progress(struct hive_http_client *client)
{
    int running;
    curl_multi_perform(client->multi, &running);
    return finish_ended(client);
}

void hive_http_client_wait(struct hive_http_client *client, struct pollfd *descriptors, unsigned count,
                           int timeout_ms)
{
    assert(!client->loop);
    if (count > client->wait_capacity) {
        client->waits = hive_realloc(client->waits, count, sizeof *client->waits);
        client->wait_capacity = count;
    }
    for (unsigned i = 0; i < count; i++) {
        short events = (short)((descriptors[i].events & POLLIN ? CURL_WAIT_POLLIN : 0) |
                               (descriptors[i].events & POLLOUT ? CURL_WAIT_POLLOUT : 0) |
                               (descriptors[i].events & POLLPRI ? CURL_WAIT_POLLPRI : 0));
        client->waits[i] = (struct curl_waitfd){.fd = descriptors[i].fd, .events = events};
    }
    bool any = move_held(client);
    any |= progress(client); /* requests that were just started get going before the wait */
    int64_t left_ms = next_due_ms(client) - hive_clock_monotonic_ms();
    if (any || timeout_ms < 0 || left_ms < 0)
        timeout_ms = 0;
    else if (left_ms < timeout_ms)
        timeout_ms = (int)left_ms;
    curl_multi_poll(client->multi, client->waits, count, timeout_ms, NULL);
    while (move_held(client))
        ;
    progress(client);
    while (end_silent(client))
        ;
    /* curl does not pass on hang-ups and errors, which the caller must see to stop waiting for them. */
    if (count && poll(descriptors, count, 0) < 0)
        for (unsigned i = 0; i < count; i++)
            descriptors[i].revents = 0;
}

void hive_http_client_wake(struct hive_http_client *client)
{
    curl_multi_wakeup(client->multi);
}

/* ---- driven by an event loop ---- */

/* One of curl's sockets. */
struct watch {
    uv_poll_t poll;
    struct hive_http_client *client;
    curl_socket_t socket;
    int events;
};

/* The timer may fire early, because the loop's clock stands still during callbacks. */
static void on_timer(uv_timer_t *timer)
{
    struct hive_http_client *client = timer->data;
    int64_t now_ms = hive_clock_monotonic_ms();
    int running;
    if (client->curl_due_ms <= now_ms) {
        client->curl_due_ms = INT64_MAX; /* until take_timeout is called again */
        curl_multi_socket_action(client->multi, CURL_SOCKET_TIMEOUT, 0, &running);
        finish_ended(client);
    }
    if (client->due_ms <= now_ms) {
        while (move_held(client))
            ;
        while (end_silent(client))
            ;
        client->due_ms = next_due_ms(client);
    }
    set_timer(client);
}

static void set_timer(struct hive_http_client *client)
{
    if (!client->active)
        client->due_ms = INT64_MAX;
    int64_t due_ms = client->due_ms < client->curl_due_ms ? client->due_ms : client->curl_due_ms;
    int64_t left_ms = due_ms - hive_clock_monotonic_ms();
    if (due_ms == INT64_MAX)
        uv_timer_stop(&client->timer);
    else
        uv_timer_start(&client->timer, on_timer, left_ms > 0 ? (uint64_t)left_ms : 0, 0);
}

void hive_http_client_expire(struct hive_http_client *client, int64_t timeout_ms)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    for (struct exchange *exchange = client->active; exchange; exchange = exchange->next) {
        exchange->last_piece_ms = now_ms;
        exchange->idle_timeout_ms = timeout_ms;
    }
    client->due_ms = next_due_ms(client);
    set_timer(client);
}

void http_client_withdraw(struct hive_http_client *client, const char *successor, int64_t idle_ms,
                          const char *failure)
{
    assert(client->loop && !client->is_calling_back && idle_ms > 0);
    /* Callbacks add requests only at the head of the list, and remove none. */
    for (struct exchange *exchange = client->active, *next; exchange; exchange = next) {
        next = exchange->next;
        if (!exchange->done || exchange->withdrawal || strcmp(exchange->address, successor) == 0)
            continue;
        exchange->withdrawal = failure;
        exchange->last_piece_ms = hive_clock_monotonic_ms();
        exchange->idle_timeout_ms = idle_ms;
        if (!exchange->was_sent || exchange->is_connecting)
            finish_exchange(client, exchange, CURLE_OPERATION_TIMEDOUT);
    }
    client->due_ms = next_due_ms(client);
    set_timer(client);
}

int http_client_count_unsent(const struct hive_http_client *client)
{
    int count = 0;
    for (const struct exchange *exchange = client->active; exchange; exchange = exchange->next)
        count += !exchange->was_sent && !exchange->leave_ms;
    return count;
}

static int take_timeout(CURLM *multi, long timeout_ms, void *context)
{
    struct hive_http_client *client = context;
    (void)multi;
    client->curl_due_ms = timeout_ms < 0 ? INT64_MAX : hive_clock_monotonic_ms() + timeout_ms;
    set_timer(client);
    return 0;
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct watch *watch = poll->data;
    struct hive_http_client *client = watch->client;
    int running;
    (void)events; /* curl checks the socket itself, and so it also gets the reason of an error */
    curl_multi_socket_action(client->multi, watch->socket, 0, &running);
    if (status < 0 && !uv_is_closing((uv_handle_t *)poll)) /* after an error, libuv has stopped watching */
        uv_poll_start(poll, watch->events, on_socket);
    finish_ended(client);
    set_timer(client);
}

static int watch_socket(CURL *easy, curl_socket_t socket, int what, void *context, void *socket_context)
{
    struct watch *watch = socket_context;
    struct hive_http_client *client = context;
    (void)easy;
    if (what == CURL_POLL_REMOVE) {
        if (watch)
            uv_close((uv_handle_t *)&watch->poll, handle_free_owner);
        return 0;
    }
    if (!watch) {
        watch = hive_calloc(1, sizeof *watch);
        *watch = (struct watch){.client = client, .socket = socket};
        watch->poll.data = watch;
        if (uv_poll_init_socket(client->loop, &watch->poll, socket))
            abort(); /* out of memory: the socket is open, and not watched yet */
        curl_multi_assign(client->multi, socket, watch);
    }
    watch->events = (what & CURL_POLL_IN ? UV_READABLE : 0) | (what & CURL_POLL_OUT ? UV_WRITABLE : 0);
    uv_poll_start(&watch->poll, watch->events, on_socket);
    return 0;
}

struct hive_http_client *hive_http_client_attach(uv_loop_t *loop)
{
    struct hive_http_client *client = hive_http_client_create();
    client->loop = loop;
    client->curl_due_ms = client->due_ms = INT64_MAX;
    client->timer.data = client;
    uv_timer_init(loop, &client->timer);
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETDATA, client);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERFUNCTION, take_timeout);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERDATA, client);
    return client;
}

/* ---- one request ---- */

void hive_http_response_finish(struct hive_http_response *response)
{
    hive_buffer_finish(&response->body);
}

static void take_response(struct hive_http_response *response, void *context)
{
    *(struct hive_http_response *)context = *response;
    response->body = (struct hive_buffer){0};
}

/* On a client of its own: no connection is kept, so none can turn out to be dead, and whether a request was
 * sent is known for certain. */
int hive_http_call(const struct hive_http_request *request, struct hive_http_response *response,
                   struct hive_error *error)
{
    struct hive_http_client *client = hive_http_client_create();
    *response = (struct hive_http_response){0};
    hive_http_client_start(client, request, take_response, response);
    while (hive_http_client_pending(client))
        hive_http_client_wait(client, NULL, 0, 1000);
    hive_http_client_destroy(client);
    const char *address = request->unix_socket ? request->unix_socket : request->url;
    return response->status
               ? 0
               : hive_error_set(error, response->error_number, "%s: %s", address, response->failure);
}

/* ---- problems ---- */

bool hive_problem_read(const struct hive_http_response *response, struct hive_problem *problem)
{
    const char *detail = NULL, *type = "", *part;
    *problem = (struct hive_problem){0};
    if (!response->status) {
        snprintf(problem->detail, sizeof problem->detail, "%s", response->failure);
        return false;
    }
    /* Refusals need no signature, so anybody at that port can send one with millions of values. */
    cJSON *json = hive_json_parse_body(response->body.data, response->body.size, NULL);
    if (json && hive_json_string(json, "detail", &detail, NULL))
        hive_json_string(json, "title", &detail, NULL);
    if (json)
        hive_json_string(json, "type", &type, NULL);
    part = strrchr(type, '/');
    snprintf(problem->type, sizeof problem->type, "%s", part ? part + 1 : type);
    if (detail)
        snprintf(problem->detail, sizeof problem->detail, "%s", detail);
    else
        snprintf(problem->detail, sizeof problem->detail, "HTTP status %d", response->status);
    cJSON_Delete(json);
    return detail != NULL;
}

/* ---- http failure ---- */

/* Why a request got no answer: curl's codes, and the system's reasons behind them. */

/* What curl's codes mean to the caller, unless the system has given a reason. */
static const struct {
    CURLcode code;
    int error_number;
    const char *phrase;
} failures[] = {
    {CURLE_COULDNT_RESOLVE_HOST, -EHOSTUNREACH, "unknown host"},
    {CURLE_COULDNT_CONNECT, -ECONNREFUSED, "cannot connect"},
    {CURLE_GOT_NOTHING, -ECONNRESET, "connection closed without an answer"},
    {CURLE_PARTIAL_FILE, -ECONNRESET, "connection closed in the middle of the answer"},
    {CURLE_SEND_ERROR, -ECONNRESET, "connection reset"},
    {CURLE_RECV_ERROR, -ECONNRESET, "connection reset"},
    {CURLE_URL_MALFORMAT, -EIO, "not a valid URL"},
    {CURLE_UNSUPPORTED_PROTOCOL, -EIO, "not a valid HTTP response"},
    {CURLE_WEIRD_SERVER_REPLY, -EIO, "not a valid HTTP response"},
};

/* Reasons for a connection that could not be made. */
static const struct {
    int os_error, error_number;
    const char *phrase;
} connect_failures[] = {
    {ECONNREFUSED, -ECONNREFUSED, "connection refused"},
    {ENOENT, -ECONNREFUSED, "no such socket"},
    {ETIMEDOUT, -ETIMEDOUT, "timed out while connecting"},
    {EHOSTUNREACH, -EHOSTUNREACH, "no route to the host"},
    {ENETUNREACH, -EHOSTUNREACH, "network unreachable"},
    {EACCES, -EIO, "not allowed to connect"},
};

static int http_failure_describe(CURLcode code, long os_error, const char **phrase)
{
    int error_number = -EIO;
    *phrase = curl_easy_strerror(code);
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++)
        if (failures[i].code == code) {
            *phrase = failures[i].phrase;
            error_number = failures[i].error_number;
        }
    for (size_t i = 0; i < sizeof connect_failures / sizeof connect_failures[0]; i++)
        if (code == CURLE_COULDNT_CONNECT && connect_failures[i].os_error == os_error) {
            *phrase = connect_failures[i].phrase;
            error_number = connect_failures[i].error_number;
        }
    return error_number;
}
