/* Addresses: from HOST:PORT to socket addresses and back. */
#include "hive/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

#include "base/parse.h"

#define FORM "HOST:PORT such as 127.0.0.1:8080 or [::1]:8080"

static bool is_host_name(const char *host)
{
    size_t bytes = strspn(host, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");
    return bytes > 0 && host[bytes] == '\0' && host[0] != '.' && host[0] != '-';
}

/* Writes the address in its shortest form, as libcurl does: it is signed. */
static bool is_ipv6(char host[HIVE_ADDRESS_BYTES])
{
    struct in6_addr address;
    return inet_pton(AF_INET6, host, &address) == 1 &&
           inet_ntop(AF_INET6, &address, host, HIVE_ADDRESS_BYTES);
}

/* The same for "127.1" and other old forms. A word such as "12:30" stays as it is. */
static void normalize_ipv4(char host[HIVE_ADDRESS_BYTES])
{
    struct in_addr address;
    if (strchr(host, '.') && inet_aton(host, &address))
        inet_ntop(AF_INET, &address, host, HIVE_ADDRESS_BYTES);
}

static bool parse_port(const char *text, uint16_t *port)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 5 || text[digits] != '\0')
        return false;
    long number = strtol(text, NULL, 10);
    if (number > UINT16_MAX)
        return false;
    *port = (uint16_t)number;
    return true;
}

int hive_address_parse(const char *text, struct hive_address *address, struct hive_error *error)
{
    const char *colon = strrchr(text, ':');
    if (strstr(text, "://"))
        return hive_error_set(error, -EINVAL, "'%.300s' is a URL: write " FORM, text);
    if (!colon)
        return hive_error_set(error, -EINVAL, "'%.300s' has no port: write " FORM, text);
    size_t bytes = (size_t)(colon - text);
    bool has_brackets = bytes >= 2 && text[0] == '[' && colon[-1] == ']';
    const char *start = has_brackets ? text + 1 : text;
    bytes -= has_brackets ? 2 : 0;

    struct hive_address parsed = {0};
    if (bytes >= sizeof parsed.host - sizeof "[]:65535")
        return hive_error_set(error, -EINVAL, "'%.40s…' is too long for an address: write " FORM, text);
    memcpy(parsed.host, start, bytes);
    if (!has_brackets && is_ipv6(parsed.host))
        return hive_error_set(error, -EINVAL, "'%s' needs brackets around its host: write " FORM, text);
    if (has_brackets ? !is_ipv6(parsed.host) : !is_host_name(parsed.host))
        return hive_error_set(error, -EINVAL, "'%s' has no valid host: write " FORM, text);
    normalize_ipv4(parsed.host);
    if (!parse_port(colon + 1, &parsed.port))
        return hive_error_set(error, -EINVAL,
                              "'%.300s' has no valid port (a number up to 65535): write " FORM, text);
    *address = parsed;
    return 0;
}

void hive_address_format(const struct hive_address *address, char text[HIVE_ADDRESS_BYTES])
{
    const char *form = strchr(address->host, ':') ? "[%s]:%u" : "%s:%u";
    snprintf(text, HIVE_ADDRESS_BYTES, form, address->host, (unsigned)address->port);
}

const char *hive_address_normalize(const char *text, char normal[HIVE_ADDRESS_BYTES])
{
    struct hive_address address = {0};
    if (!text || hive_parse_address(text, &address, NULL))
        return text;
    hive_address_format(&address, normal);
    return normal;
}

int hive_address_of_interface(const char *interface, char host[HIVE_ADDRESS_BYTES], struct hive_error *error)
{
    struct ifaddrs *list;
    if (getifaddrs(&list) < 0)
        return hive_error_set(error, -errno, "cannot list the network interfaces: %s", strerror(errno));
    char names[256] = "";
    size_t used = 0;
    int result = -ENODEV;
    for (const struct ifaddrs *at = list; at && result < 0; at = at->ifa_next) {
        if (!at->ifa_addr || at->ifa_addr->sa_family != AF_INET)
            continue;
        if (strcmp(at->ifa_name, interface) == 0) {
            const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)(const void *)at->ifa_addr;
            inet_ntop(AF_INET, &ipv4->sin_addr, host, HIVE_ADDRESS_BYTES);
            result = 0;
        } else if (used < sizeof names) {
            used +=
                (size_t)snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "", at->ifa_name);
        }
    }
    freeifaddrs(list);
    if (result < 0)
        hive_error_set(error, result, "no network interface '%.100s' with an IPv4 address; there are: %s",
                       interface, *names ? names : "none");
    return result;
}

int hive_address_resolve(const struct hive_address *address, struct sockaddr_storage *socket_address,
                         socklen_t *bytes, struct hive_error *error)
{
    char port[8];
    snprintf(port, sizeof port, "%u", (unsigned)address->port);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found;
    int result = getaddrinfo(address->host, port, &hints, &found);
    if (result != 0)
        return hive_error_set(error, -EHOSTUNREACH, "cannot resolve the host '%s': %s", address->host,
                              result == EAI_SYSTEM ? strerror(errno) : gai_strerror(result));
    memset(socket_address, 0, sizeof *socket_address);
    memcpy(socket_address, found->ai_addr, found->ai_addrlen);
    *bytes = found->ai_addrlen;
    freeaddrinfo(found);
    return 0;
}

int hive_address_toward(const struct hive_address *remote, char host[HIVE_ADDRESS_BYTES],
                        struct hive_error *error)
{
    struct sockaddr_storage address = {0};
    socklen_t bytes = 0;
    struct hive_address own;
    int result = hive_address_resolve(remote, &address, &bytes, error);
    if (result)
        return result;
    int descriptor = socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    result = descriptor < 0 || connect(descriptor, (struct sockaddr *)&address, bytes)
                 ? -errno
                 : hive_address_of_socket(descriptor, &own);
    if (descriptor >= 0)
        close(descriptor);
    if (result)
        return hive_error_set(error, result, "cannot reach %s: %s", remote->host, strerror(-result));
    snprintf(host, HIVE_ADDRESS_BYTES, "%s", own.host);
    return 0;
}

int hive_address_of_socket(int descriptor, struct hive_address *address)
{
    union {
        struct sockaddr_in6 ipv6;
        struct sockaddr_in ipv4;
        struct sockaddr any;
    } bound = {0};
    socklen_t bytes = sizeof bound;
    if (getsockname(descriptor, &bound.any, &bytes))
        return -errno;
    bool is_ipv6 = bound.any.sa_family == AF_INET6;
    const void *host = is_ipv6 ? (const void *)&bound.ipv6.sin6_addr : &bound.ipv4.sin_addr;
    if (!inet_ntop(bound.any.sa_family, host, address->host, sizeof address->host))
        return -errno;
    address->port = ntohs(is_ipv6 ? bound.ipv6.sin6_port : bound.ipv4.sin_port);
    return 0;
}

bool hive_address_is_loopback(const struct sockaddr_storage *socket_address)
{
    if (socket_address->ss_family == AF_INET) {
        const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)socket_address;
        return ntohl(ipv4->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    }
    if (socket_address->ss_family == AF_INET6) {
        const struct in6_addr *ipv6 = &((const struct sockaddr_in6 *)socket_address)->sin6_addr;
        return IN6_IS_ADDR_LOOPBACK(ipv6) ||
               (IN6_IS_ADDR_V4MAPPED(ipv6) && ipv6->s6_addr[12] == IN_LOOPBACKNET);
    }
    return false;
}

bool hive_address_text_is_loopback(const char *text)
{
    struct hive_address address;
    struct sockaddr_storage ipv4 = {.ss_family = AF_INET}, ipv6 = {.ss_family = AF_INET6};
    if (hive_address_parse(text, &address, NULL))
        return false;
    if (inet_pton(AF_INET, address.host, &((struct sockaddr_in *)&ipv4)->sin_addr) == 1)
        return hive_address_is_loopback(&ipv4);
    if (inet_pton(AF_INET6, address.host, &((struct sockaddr_in6 *)&ipv6)->sin6_addr) == 1)
        return hive_address_is_loopback(&ipv6);
    return strcmp(address.host, "localhost") == 0;
}
