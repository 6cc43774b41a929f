/* A port is reserved by a placeholder. Only the node has the listening socket: the kernel closes it when the
 * node dies, and connections are refused from then on.
 *
 * A port that is lent to a program which opens its socket itself can be bound by all. So each reserved port
 * also has a name in the abstract namespace of Unix sockets, which keeps other launchers away. Like the
 * ports, the names belong to the network namespace, and are released when their holder dies. */
#include "cluster/ports.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/placeholder.h"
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

int ports_reserve(struct ports *ports, uint16_t number)
{
    char name[32];
    snprintf(name, sizeof name, "hive-launcher-port-%u", number);
    int claim = take_name(name);
    if (claim < 0)
        return claim;
    int placeholder, result = placeholder_open(number, &placeholder);
    if (result) {
        close(claim);
        return result;
    }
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
    if (port->placeholder >= 0)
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

int ports_listen(const struct ports *ports, uint16_t number, struct hive_error *error)
{
    const struct port *port = find(ports, number);
    int listener = placeholder_listen(port ? port->placeholder : -1, number);
    return listener >= 0 ? listener
                         : hive_error_set(error, listener, "cannot listen on port %u of 127.0.0.1: %s",
                                          number, strerror(-listener));
}

void ports_lend(const struct ports *ports, uint16_t number, bool is_lent)
{
    const struct port *port = find(ports, number);
    if (port)
        placeholder_lend(port->placeholder, is_lent);
}
