/* A port is reserved by a placeholder: a socket that is bound to it, but does not listen. Only the node has
 * the listening socket: the kernel closes it when the node dies, and connections are refused from then on.
 *
 * Linux lets two sockets bind the same port if both have SO_REUSEPORT and belong to the same user. The
 * placeholder has that option only while the node's socket is opened. With SO_REUSEADDR instead, other users
 * could take the port at that moment.
 *
 * A port that is lent to a program which opens its socket itself can be bound by all. So each reserved port
 * also has a name in the abstract namespace of Unix sockets, which keeps other launchers away. Like the
 * ports, the names belong to the network namespace, and are released when their holder dies. */
#include "cluster/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "hive/memory.h"

/* Takes a name that only one process can have: a descriptor to close, or a negative errno. */
static int take_name(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "%s", name);
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0 || bind(descriptor, (struct sockaddr *)&address, sizeof address) == 0)
        return descriptor < 0 ? -errno : descriptor;
    int result = -errno;
    close(descriptor);
    return result;
}

static void set_option(int descriptor, int option, int value)
{
    setsockopt(descriptor, SOL_SOCKET, option, &value, sizeof value);
}

/* A socket that is bound to the port: a descriptor, or a negative errno. It has SO_REUSEADDR because
 * connections of the previous process may still be in TIME_WAIT. */
static int bind_port(in_addr_t host, uint16_t number, bool is_shared)
{
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return -errno;
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(number), .sin_addr.s_addr = htonl(host)};
    set_option(descriptor, SO_REUSEADDR, true);
    set_option(descriptor, SO_REUSEPORT, is_shared);
    if (bind(descriptor, (struct sockaddr *)&address, sizeof address) == 0)
        return descriptor;
    int result = -errno;
    close(descriptor);
    return result;
}

static int open_listener(uint16_t number, bool is_shared)
{
    int descriptor = bind_port(INADDR_LOOPBACK, number, is_shared);
    if (descriptor < 0 || listen(descriptor, SOMAXCONN) == 0)
        return descriptor;
    int result = -errno;
    close(descriptor);
    return result;
}

int ports_reserve(struct ports *ports, uint16_t number)
{
    char name[32];
    snprintf(name, sizeof name, "hive-launcher-port-%u", number);
    int claim = take_name(name);
    if (claim < 0)
        return claim;
    /* Only one socket can listen on a port, so a program that uses it already keeps it. */
    int placeholder = open_listener(number, false);
    if (placeholder < 0) {
        close(claim);
        return placeholder;
    }
    set_option(placeholder, SO_REUSEADDR, false);
    shutdown(placeholder, SHUT_RD); /* on Linux: it stops listening, but stays bound */
    ports->items = hive_realloc(ports->items, ports->count + 1, sizeof *ports->items);
    ports->items[ports->count++] =
        (struct port){.number = number, .placeholder = placeholder, .claim = claim};
    return 0;
}

static struct port *find(const struct ports *ports, uint16_t number)
{
    for (size_t i = 0; i < ports->count; i++)
        if (ports->items[i].number == number)
            return &ports->items[i];
    return NULL;
}

void ports_release(struct ports *ports, uint16_t number)
{
    struct port *port = find(ports, number);
    if (!port)
        return;
    close(port->placeholder);
    close(port->claim);
    *port = ports->items[--ports->count];
}

void ports_finish(struct ports *ports)
{
    while (ports->count > 0)
        ports_release(ports, ports->items[0].number);
    free(ports->items);
    ports->items = NULL;
}

int ports_choose(struct ports *ports, uint16_t first, uint16_t wanted, size_t count, const char *option,
                 uint16_t *chosen, struct hive_error *error)
{
    size_t found = 0;
    int result = 0;
    uint32_t port = wanted ? wanted : first;
    for (; found < count && port <= UINT16_MAX; port++) {
        result = ports_reserve(ports, (uint16_t)port);
        if (result == 0)
            chosen[found++] = (uint16_t)port;
        else if (result != -EADDRINUSE || wanted)
            break;
    }
    if (found == count)
        return 0;
    if (result == -EADDRINUSE && wanted)
        hive_error_set(error, result,
                       "port %u of 127.0.0.1 is in use: choose another with %s, or leave that out to use the "
                       "first free ones",
                       port, option);
    else if (result && result != -EADDRINUSE)
        hive_error_set(error, result, "cannot listen on port %u of 127.0.0.1: %s", port, strerror(-result));
    else
        result = hive_error_set(
            error, -EADDRINUSE,
            "only %zu of the %zu ports needed are free from %u on: choose a lower port with %s", found, count,
            wanted ? wanted : first, option);
    while (found > 0)
        ports_release(ports, chosen[--found]);
    return result;
}

/* Otherwise other programs of this user could share the port from now on. Linux remembers for each port that
 * it was shared, until a socket without that option binds it at any address. */
static void end_sharing(int listener, uint16_t number)
{
    set_option(listener, SO_REUSEPORT, false);
    int other = bind_port(INADDR_LOOPBACK + 1, number, false);
    if (other >= 0)
        close(other);
}

int ports_listen(const struct ports *ports, uint16_t number, struct hive_error *error)
{
    const struct port *port = find(ports, number);
    if (port)
        set_option(port->placeholder, SO_REUSEPORT, true);
    int listener = open_listener(number, port != NULL);
    if (port)
        set_option(port->placeholder, SO_REUSEPORT, false);
    if (listener >= 0)
        end_sharing(listener, number);
    return listener >= 0 ? listener
                         : hive_error_set(error, listener, "cannot listen on port %u of 127.0.0.1: %s",
                                          number, strerror(-listener));
}

void ports_lend(const struct ports *ports, uint16_t number, bool is_lent)
{
    const struct port *port = find(ports, number);
    if (port)
        set_option(port->placeholder, SO_REUSEADDR, is_lent);
}
