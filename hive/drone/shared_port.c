/* The socket is passed with SCM_RIGHTS. SO_REUSEPORT would give each drone a queue of its own, which nobody
 * serves while that drone is frozen, and would mix the connections of two clusters. */
#include "drone/shared_port.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define SOCKET_TYPE (SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC)
#define REQUESTS    64
#define NAME_PREFIX "hive-publish-"

/* A message of one byte, with room for one descriptor. */
struct message {
    struct msghdr header;
    struct iovec part;
    char byte;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static void message_init(struct message *message)
{
    *message = (struct message){.header = {.msg_iov = &message->part,
                                           .msg_iovlen = 1,
                                           .msg_control = message->control,
                                           .msg_controllen = sizeof message->control},
                                .part = {.iov_base = &message->byte, .iov_len = 1}};
}

static void close_socket(int *descriptor)
{
    if (*descriptor >= 0)
        close(*descriptor);
    *descriptor = -1;
}

/* Returns true if the peer of the Unix socket runs as the same user as this process. The check is needed
 * because abstract sockets have no permissions. */
static bool is_same_user(int connection)
{
    struct ucred peer;
    socklen_t bytes = sizeof peer;
    return getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) == 0 && peer.uid == geteuid();
}

static int bind_listener(struct shared_port *port)
{
    struct sockaddr_storage address;
    socklen_t bytes;
    int result = hive_address_resolve(&port->address, &address, &bytes, NULL);
    if (result)
        return result;
    port->listener = socket(address.ss_family, SOCKET_TYPE, 0);
    if (port->listener < 0 || setsockopt(port->listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) ||
        bind(port->listener, (struct sockaddr *)&address, bytes) || listen(port->listener, SOMAXCONN)) {
        result = -errno;
        close_socket(&port->listener);
    }
    return result;
}

static void request_listener(struct shared_port *port)
{
    port->request = socket(AF_UNIX, SOCKET_TYPE, 0);
    if (port->request >= 0 && (connect(port->request, (struct sockaddr *)&port->name, sizeof port->name) ||
                               !is_same_user(port->request)))
        close_socket(&port->request);
}

static void receive_listener(struct shared_port *port)
{
    struct message message;
    message_init(&message);
    ssize_t bytes = recvmsg(port->request, &message.header, MSG_CMSG_CLOEXEC);
    if (bytes < 0 && errno == EAGAIN)
        return;
    const struct cmsghdr *control = bytes > 0 ? CMSG_FIRSTHDR(&message.header) : NULL;
    if (control && control->cmsg_type == SCM_RIGHTS && control->cmsg_len == CMSG_LEN(sizeof(int)))
        memcpy(&port->listener, CMSG_DATA(control), sizeof(int));
    close_socket(&port->request);
}

static void send_listener(const struct shared_port *port, int connection)
{
    struct message message;
    message_init(&message);
    struct cmsghdr *control = CMSG_FIRSTHDR(&message.header);
    *control = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(control), &port->listener, sizeof(int));
    sendmsg(connection, &message.header, MSG_NOSIGNAL); /* after a failure, the request is repeated */
}

static void offer_listener(struct shared_port *port)
{
    if (port->offer < 0) {
        port->offer = socket(AF_UNIX, SOCKET_TYPE, 0);
        if (port->offer >= 0 && (bind(port->offer, (struct sockaddr *)&port->name, sizeof port->name) ||
                                 listen(port->offer, REQUESTS)))
            close_socket(&port->offer);
    }
    for (int i = 0; i < REQUESTS && port->offer >= 0; i++) {
        int connection = accept4(port->offer, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (connection < 0)
            break;
        if (is_same_user(connection))
            send_listener(port, connection);
        close(connection);
    }
}

void shared_port_init(struct shared_port *port, const char *cluster, const char *listen)
{
    *port = (struct shared_port){.name.sun_family = AF_UNIX, .listener = -1, .offer = -1, .request = -1};
    hive_address_parse(listen, &port->address, NULL);
    snprintf(port->name.sun_path + 1, sizeof port->name.sun_path - 1, NAME_PREFIX "%.32s-%.56s", cluster,
             listen);
}

void shared_port_close(struct shared_port *port)
{
    close_socket(&port->listener);
    close_socket(&port->offer);
    close_socket(&port->request);
}

int shared_port_step(struct shared_port *port)
{
    if (port->request >= 0)
        receive_listener(port);
    if (port->request >= 0)
        return -EINPROGRESS;
    int result = port->listener < 0 ? bind_listener(port) : 0;
    if (result == -EADDRINUSE)
        request_listener(port);
    if (!result)
        offer_listener(port);
    return port->request >= 0 ? -EINPROGRESS : result;
}

bool shared_port_find_drone(const char *listen, pid_t *drone)
{
    char line[512], cluster[33];
    struct ucred peer = {0};
    bool is_found = false;
    FILE *sockets = fopen("/proc/net/unix", "re");
    while (sockets && !is_found && fgets(line, sizeof line, sockets)) {
        if (sscanf(line, "%*[^@]@" NAME_PREFIX "%32[^-]", cluster) != 1 || !strstr(line, listen))
            continue;
        struct shared_port port;
        shared_port_init(&port, cluster, listen);
        port.request = socket(AF_UNIX, SOCKET_TYPE, 0);
        is_found = port.request >= 0 &&
                   !connect(port.request, (struct sockaddr *)&port.name, sizeof port.name) &&
                   !getsockopt(port.request, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
        shared_port_close(&port);
    }
    if (sockets)
        fclose(sockets);
    *drone = peer.pid;
    return is_found;
}

bool shared_port_is_in_use(const char *listen)
{
    struct hive_address parsed;
    struct sockaddr_storage address;
    socklen_t bytes;
    if (hive_address_parse(listen, &parsed, NULL) || hive_address_resolve(&parsed, &address, &bytes, NULL))
        return false;
    int probe = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0)
        return false;
    /* With SO_REUSEADDR, a socket that does not listen keeps no drone from binding the port. */
    setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    setsockopt(probe, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
    int code = bind(probe, (struct sockaddr *)&address, bytes) ? errno : 0;
    bool is_in_use = code == EADDRINUSE;
    if (code == EACCES) /* A user who may not bind a low port can still connect to it. */
        is_in_use = connect(probe, (struct sockaddr *)&address, bytes) == 0;
    close(probe);
    return is_in_use;
}
