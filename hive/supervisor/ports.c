/* A program that is no task could take a chosen port before the task does, but the kernel gives out such
 * ports in a random order. */
#include "supervisor/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define PORT_ATTEMPTS 20

/* A program may bind its port late, or only for UDP. So that no other task gets it meanwhile, this process
 * keeps a Unix socket with a name for it until its end. Returns false if another one has that name. */
static bool reserve_port(int port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int bytes = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "hive-port-%d", port);
    int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(holder, (struct sockaddr *)&name,
             (socklen_t)offsetof(struct sockaddr_un, sun_path) + 1 + (socklen_t)bytes) == 0)
        return true;
    close(holder);
    return false;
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

/* A port that is free, or a negative errno. `*bound` is a socket that has it, or -1. Anybody can take the
 * names of reservations, so after some attempts, it does without one. */
static int choose_port(int *bound)
{
    for (int attempt = 1;; attempt++) {
        struct sockaddr_in address = {.sin_family = AF_INET};
        socklen_t bytes = sizeof address;
        *bound = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (bind(*bound, (struct sockaddr *)&address, bytes) < 0 ||
            getsockname(*bound, (struct sockaddr *)&address, &bytes) < 0)
            return -errno;
        uint16_t port = ntohs(address.sin_port);
        bool is_free = !is_taken(AF_INET, SOCK_DGRAM, port) && !is_taken(AF_INET6, SOCK_DGRAM, port) &&
                       !is_taken(AF_INET6, SOCK_STREAM, port);
        if ((is_free && reserve_port(port)) || attempt == PORT_ATTEMPTS)
            return port;
        close(*bound);
    }
}

int ports_choose(const cJSON *names, char ports[HIVE_TASK_PORTS_BYTES])
{
    const cJSON *name;
    int sockets[HIVE_TASK_PORTS_BYTES], count = 0, result = 0;
    size_t used = 0;
    cJSON_ArrayForEach(name, names) {
        int port = choose_port(&sockets[count++]);
        result = port < 0 ? port : 0;
        used += (size_t)snprintf(ports + used, HIVE_TASK_PORTS_BYTES - used, "%s%s=%d", used ? " " : "",
                                 name->valuestring, port);
        if (result || used >= HIVE_TASK_PORTS_BYTES)
            break;
    }
    while (count > 0)
        close(sockets[--count]);
    if (used >= HIVE_TASK_PORTS_BYTES)
        result = -E2BIG;
    return result;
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
