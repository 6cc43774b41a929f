/* A placeholder is a socket that is bound to the port, but does not listen.
 *
 * Linux lets two sockets bind the same port if both have SO_REUSEPORT and belong to the same user. The
 * placeholder has that option only while the listening socket is opened. With SO_REUSEADDR instead, other
 * users could take the port at that moment. */
#include "base/placeholder.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

static void set_option(int descriptor, int option, int value)
{
    if (descriptor >= 0)
        setsockopt(descriptor, SOL_SOCKET, option, &value, sizeof value);
}

/* Returns a new TCP socket that is bound to the port, or a negative errno. The socket has SO_REUSEADDR
 * because connections of the previous process may still be in TIME_WAIT. */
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

/* Turns off SO_REUSEPORT for the listener's port, so that other programs of this user cannot share the port.
 * Linux remembers for each port that it was shared, until a socket without that option binds it at any
 * address. */
static void end_sharing(int listener, uint16_t number)
{
    set_option(listener, SO_REUSEPORT, false);
    int other = bind_port(INADDR_LOOPBACK + 1, number, false);
    if (other >= 0)
        close(other);
}

int placeholder_listen(int placeholder, uint16_t port)
{
    set_option(placeholder, SO_REUSEPORT, true);
    int listener = open_listener(port, placeholder >= 0);
    set_option(placeholder, SO_REUSEPORT, false);
    if (listener >= 0)
        end_sharing(listener, port);
    return listener;
}

int placeholder_open(uint16_t port, int *placeholder)
{
    /* Only one socket can listen on a port, so a program that uses it already keeps it. */
    int descriptor = open_listener(port, false);
    if (descriptor < 0)
        return descriptor;
    set_option(descriptor, SO_REUSEADDR, false);
    shutdown(descriptor, SHUT_RD); /* on Linux: it stops listening, but stays bound */
    /* In gVisor, the options that a socket had when it was bound stay in force, so it cannot be shared. */
    int trial = placeholder_listen(descriptor, port);
    if (trial >= 0)
        close(trial);
    if (trial == -EADDRINUSE) {
        close(descriptor);
        descriptor = -1;
    }
    *placeholder = descriptor;
    return 0;
}

void placeholder_lend(int placeholder, bool is_lent)
{
    set_option(placeholder, SO_REUSEADDR, is_lent);
}
