/* Two kinds of requests are rejected before a route is searched.
 *
 * MALFORMED REQUESTS. RFC 9112 requires that requests are rejected if two programs could read them
 * differently. Otherwise a proxy in front of the server may see the end of a request at another place than
 * the server (request smuggling).
 *
 * REQUESTS OF WEB PAGES. A server on loopback trusts the users of this machine. Their browser is trusted,
 * too, but the pages that it shows are not, and they can make it send requests to any address: forms need no
 * permission. Browsers announce such requests in Sec-Fetch-Site and Origin, except if the page's own host
 * name resolves to this server (DNS rebinding). Therefore only host names that an attacker cannot own are
 * accepted. Programs such as curl send neither header, and are not affected. Nor does a browser that loads a
 * script or image without TLS from another address than localhost, such as 0.0.0.0: for this case, headers of
 * the answer forbid its use (response.c). */
#include "httpd/request_head.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdbool.h>
#include <strings.h>
#include <unistd.h>

#include "httpd/request.h"

/* True if this is a valid method or header name. */
static bool is_token(const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        if (!isalnum((unsigned char)text[i]) && !(text[i] && strchr("!#$%&'*+-.^_`|~", text[i])))
            return false;
    return bytes > 0;
}

static bool has_control(const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        if (((unsigned char)text[i] < ' ' && text[i] != '\t') || text[i] == 0x7f)
            return true;
    return false;
}

static bool is_number(const char *text, size_t bytes)
{
    return bytes > 0 && strspn(text, "0123456789") == bytes;
}

/* True if this list of content codings has one that changes the body. */
static bool has_coding(const char *list)
{
    static const char separators[] = ", \t", none[] = "identity";
    for (; *(list += strspn(list, separators)); list += strlen(none))
        if (strcspn(list, separators) != strlen(none) || strncasecmp(list, none, strlen(none)) != 0)
            return true;
    return false;
}

/* Copies the value of a header that may occur only once, without trailing spaces. */
static const char *copy_value(char *place, size_t place_bytes, const char *value, size_t value_bytes)
{
    while (value_bytes && (value[value_bytes - 1] == ' ' || value[value_bytes - 1] == '\t'))
        value_bytes--;
    if (*place || value_bytes >= place_bytes)
        return "Host, Origin and Sec-Fetch-Site may appear only once, and not be longer than a host name";
    memcpy(place, value, value_bytes);
    place[value_bytes] = '\0';
    return NULL;
}

bool request_head_refuse(struct hive_request *request, unsigned status, const char *type, const char *format,
                         ...)
{
    struct hive_buffer detail = {0};
    va_list arguments;
    va_start(arguments, format);
    hive_buffer_vformat(&detail, format, arguments);
    va_end(arguments);
    if (!request->connection->protocol->is_shared) /* it is uncertain where the next request begins */
        hive_request_set_header(request, "Connection", "close");
    hive_request_reply_problem(request, status, type, "%s", detail.data);
    hive_buffer_finish(&detail);
    return false;
}

void request_head_configure(struct hive_server *server, const char *const *names)
{
    struct hive_buffer all = {0};
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    hive_buffer_append(&all, host, strlen(host) + 1);
    for (; names && *names; names++)
        if (**names)
            hive_buffer_append(&all, *names, strlen(*names) + 1);
    server->host_names = hive_buffer_take(&all); /* followed by a NUL: an empty name ends the list */
}

/* ---- malformed requests ---- */

static const char *fault_of_header(struct head *head, const char *name, size_t name_bytes, const char *value,
                                   size_t value_bytes)
{
    if (!is_token(name, name_bytes))
        return "a header name contains an invalid character, such as a space before the colon";
    if (has_control(value, value_bytes))
        return "a header value contains a control character";
    if (strcasecmp(name, "Host") == 0) {
        if (++head->hosts > 1)
            return "there is more than one Host header";
        return copy_value(head->host, sizeof head->host, value, value_bytes);
    }
    if (strcasecmp(name, "Content-Length") == 0) {
        head->lengths++;
        return is_number(value, value_bytes) ? NULL : "Content-Length is not a number";
    }
    if (strcasecmp(name, "Transfer-Encoding") == 0) {
        head->encodings++;
        return strcasecmp(value, "chunked") == 0 ? NULL : "the only Transfer-Encoding supported is chunked";
    }
    if (strcasecmp(name, "Content-Encoding") == 0)
        head->is_encoded |= has_coding(value);
    if (strcasecmp(name, "Origin") == 0)
        return copy_value(head->origin, sizeof head->origin, value, value_bytes);
    if (strcasecmp(name, "Sec-Fetch-Site") == 0)
        return copy_value(head->site, sizeof head->site, value, value_bytes);
    return NULL;
}

void request_head_add(struct head *head, const char *name, size_t name_bytes, const char *value,
                      size_t value_bytes)
{
    if (!head->fault)
        head->fault = fault_of_header(head, name, name_bytes, value, value_bytes);
}

const char *request_head_fault_of_line(const struct hive_request *request)
{
    if (!is_token(request->method, strlen(request->method)))
        return "the method contains an invalid character";
    return request->target_error.message[0] ? request->target_error.message : NULL;
}

static const char *fault_of_all(const struct hive_request *request, const struct head *head)
{
    const char *authority = request->target.authority;
    if (head->lengths + head->encodings > 1)
        return "a body needs either one Content-Length or Transfer-Encoding: chunked, not both";
    if (head->encodings && request->is_old)
        return "HTTP/1.0 has no Transfer-Encoding";
    if (!head->hosts && !request->is_old)
        return "the Host header is missing";
    if (authority && head->hosts && strcasecmp(authority, head->host) != 0)
        return "the Host header and the request target name different hosts";
    return NULL;
}

/* ---- requests of web pages ---- */

/* True if this is a host name that an attacker cannot own. `host` is HOST, HOST:PORT or [IPV6]:PORT. */
static bool is_own_host(const char *host, const char *names)
{
    char name[256], address[sizeof(struct in6_addr)];
    const char *bracket = host[0] == '[' ? strchr(host, ']') : NULL;
    size_t bytes = bracket ? (size_t)(bracket + 1 - host) : strcspn(host, ":");
    const char *port = host + bytes;
    if (bytes >= sizeof name ||
        (*port && (*port != ':' || strspn(port + 1, "0123456789") != strlen(port + 1))))
        return false;
    if (bracket) {
        snprintf(name, sizeof name, "%.*s", (int)bytes - 2, host + 1);
        return inet_pton(AF_INET6, name, address) == 1;
    }
    snprintf(name, sizeof name, "%.*s", (int)bytes, host);
    if (inet_pton(AF_INET, name, address) == 1)
        return true;
    static const char local[] = ".localhost";
    if (strcasecmp(name, local + 1) == 0 ||
        (bytes > strlen(local) && strcasecmp(name + bytes - strlen(local), local) == 0))
        return true;
    for (; *names; names += strlen(names) + 1)
        if (strcasecmp(name, names) == 0)
            return true;
    return false;
}

/* True if `origin` (scheme://host:port) is the host that the request was sent to. */
static bool is_same_origin(const char *origin, const char *host)
{
    static const struct {
        const char *scheme, *port;
    } schemes[] = {{"http://", ":80"}, {"https://", ":443"}};
    for (int i = 0; i < 2; i++) {
        size_t bytes = strlen(schemes[i].scheme), port_bytes = strlen(schemes[i].port),
               host_bytes = strlen(host);
        if (strncasecmp(origin, schemes[i].scheme, bytes) != 0)
            continue;
        /* Browsers omit the default port of the scheme. */
        if (host_bytes > port_bytes && strcmp(host + host_bytes - port_bytes, schemes[i].port) == 0)
            host_bytes -= port_bytes;
        return strlen(origin + bytes) == host_bytes && strncasecmp(origin + bytes, host, host_bytes) == 0;
    }
    return false;
}

static bool check_site(struct hive_request *request, const struct head *head)
{
    if (head->hosts && !is_own_host(head->host, request->server->host_names))
        return request_head_refuse(
            request, 421, "foreign-host",
            "\"%s\" is not a name of this node: use its IP address, or the name that it was "
            "started with, also as the Host that a reverse proxy sends",
            head->host);
    if ((*head->site && strcasecmp(head->site, "same-origin") != 0 && strcasecmp(head->site, "none") != 0) ||
        (*head->origin && !is_same_origin(head->origin, head->host)))
        return request_head_refuse(
            request, 403, "cross-site",
            "this request comes from a web page of another site (Origin: %s), which is not allowed",
            *head->origin ? head->origin : "not given");
    return true;
}

bool hive_request_target_is_too_long(const char *target)
{
    size_t parameters = 0;
    for (const char *at = strchr(target, '?'); at; at = strchr(at + 1, '&'))
        parameters++;
    return parameters > HIVE_PARAMETERS || strlen(target) > HIVE_TARGET_BYTES;
}

bool request_head_check_size(struct hive_request *request, size_t head_bytes)
{
    if (hive_request_target_is_too_long(request->target.sent))
        return request_head_refuse(request, 414, "uri-too-long", REQUEST_HEAD_TOO_LONG, HIVE_TARGET_BYTES,
                                   HIVE_PARAMETERS);
    if (head_bytes > HIVE_HEADER_BYTES)
        return request_head_refuse(request, 431, "bad-request",
                                   "the headers are too long: the limit is %d bytes", HIVE_HEADER_BYTES);
    return true;
}

bool request_head_check(struct hive_request *request, const struct head *head)
{
    const char *fault = head->fault ? head->fault : fault_of_all(request, head);
    if (fault)
        return request_head_refuse(request, 400, "bad-request", "%s", fault);
    if (head->is_encoded && (head->lengths || request->has_open_body)) {
        hive_request_set_header(request, "Accept-Encoding", "identity");
        return request_head_refuse(
            request, 415, "bad-request",
            "Content-Encoding is not supported: send the body uncompressed, or leave out this "
            "header to store the compressed bytes");
    }
    return !request->server->port || check_site(request, head); /* there are no web pages on a Unix socket */
}
