/* A program that is no task could take a chosen port before the task does, but that is unlikely, since
 * the search begins at a random one. */
#include "supervisor/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/parse.h"
#include "hive/memory.h"
#include "hive/random.h"

/* Reserves the port against other tasks until this process ends, by binding an abstract Unix socket that is
 * named after it. Returns false if another process has reserved it. A program may bind its port late, or only
 * for UDP. */
static bool reserve_port(int port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int bytes = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "hive-port-%d", port);
    int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(holder, (struct sockaddr *)&name,
             (socklen_t)offsetof(struct sockaddr_un, sun_path) + 1 + (socklen_t)bytes) == 0)
        return true;
    bool is_reserved = errno == EADDRINUSE;
    close(holder);
    return !is_reserved;
}

static bool is_taken(int family, int type, uint16_t port)
{
    struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int probe = socket(family, type | SOCK_CLOEXEC, 0);
    if (probe < 0)
        return false;
    setsockopt(probe, IPPROTO_IPV6, IPV6_V6ONLY, &(int){1}, sizeof(int));
    int result = family == AF_INET ? bind(probe, (struct sockaddr *)&ipv4, sizeof ipv4)
                                   : bind(probe, (struct sockaddr *)&ipv6, sizeof ipv6);
    bool is_in_use = result < 0 && errno == EADDRINUSE;
    close(probe);
    return is_in_use;
}

static bool is_free(uint16_t port)
{
    return !is_taken(AF_INET, SOCK_STREAM, port) && !is_taken(AF_INET, SOCK_DGRAM, port) &&
           !is_taken(AF_INET6, SOCK_STREAM, port) && !is_taken(AF_INET6, SOCK_DGRAM, port);
}

/* Returns a random free port of the range and reserves it, or returns -EADDRINUSE. Odd ports come first,
 * since Linux prefers the even ones for outgoing connections. */
static int choose_port(struct port_range range)
{
    int count = range.last - range.first + 1, start = (int)hive_random_below((uint64_t)count);
    for (int parity = 1; parity >= 0; parity--)
        for (int i = 0; i < count; i++) {
            int port = range.first + (start + i) % count;
            if (port % 2 == parity && is_free((uint16_t)port) && reserve_port(port))
                return port;
        }
    return -EADDRINUSE;
}

int ports_parse_range(const char *text, struct port_range *range)
{
    char *first = hive_memdup(text, strcspn(text, "-"));
    const char *dash = strchr(text, '-');
    int64_t low, high;
    bool is_valid = dash && !hive_parse_int(first, 1024, UINT16_MAX, &low) &&
                    !hive_parse_int(dash + 1, low, UINT16_MAX, &high);
    free(first);
    if (!is_valid)
        return -EINVAL;
    *range = (struct port_range){(int)low, (int)high};
    return 0;
}

int ports_choose(struct port_range range, const cJSON *names, char ports[HIVE_TASK_PORTS_BYTES])
{
    const cJSON *name;
    size_t used = 0;
    cJSON_ArrayForEach(name, names) {
        int port = choose_port(range);
        if (port < 0)
            return port;
        used += (size_t)snprintf(ports + used, HIVE_TASK_PORTS_BYTES - used, "%s%s=%d", used ? " " : "",
                                 name->valuestring, port);
        if (used >= HIVE_TASK_PORTS_BYTES)
            return -E2BIG;
    }
    return 0;
}

void ports_reserve(const char *ports)
{
    for (const char *at = ports; (at = strchr(at, '=')); at++)
        reserve_port((int)strtol(at + 1, NULL, 10));
}

int ports_find(const char *ports, const char *name)
{
    size_t bytes = strlen(name);
    for (const char *at = ports; *at; at += strspn(at, " ")) {
        if (strncmp(at, name, bytes) == 0 && at[bytes] == '=')
            return (int)strtol(at + bytes + 1, NULL, 10);
        at += strcspn(at, " ");
    }
    return 0;
}
