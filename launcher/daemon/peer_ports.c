/* The sender of a connection is the member whose process owns its other end. Unlike a header, this identifies
 * the sender of every request, even with TLS. Connections from other processes are closed. */
#include "daemon/peer_ports.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "daemon/joining.h"
#include "hive/file.h"
#include "relay/link_relay.h"
#include "relay/socket_owner.h"

static const struct hive_cluster_file_node *member_at(const struct hive_cluster_file *file, int port)
{
    for (size_t i = 0; i < file->node_count; i++)
        if (file->nodes[i].peer_port == port)
            return &file->nodes[i];
    return NULL;
}

/* Returns the member whose process has opened `connection`, or NULL if it comes from another process. */
static const struct hive_cluster_file_node *find_sender(const struct hive_cluster_file *file, int connection)
{
    unsigned long inode = socket_peer_inode(connection);
    for (size_t i = 0; inode && i < file->node_count; i++)
        if (file->nodes[i].process.pid && socket_is_owned_by(inode, file->nodes[i].process.pid))
            return &file->nodes[i];
    return NULL;
}

static int connect_to(int port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int connection = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (connection < 0 || !connect(connection, (const struct sockaddr *)&address, sizeof address) ||
        errno == EINPROGRESS)
        return connection;
    close(connection);
    return -1;
}

void peer_ports_accept(const struct peer_ports *ports, struct nodes *nodes, unsigned i)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    int sockets[2] = {accept4(ports->listeners[i].fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK), -1};
    if (sockets[0] < 0)
        return;
    const struct hive_cluster_file_node *to = member_at(file, ports->numbers[i]);
    const struct hive_cluster_file_node *from = to && to->process.pid ? find_sender(file, sockets[0]) : NULL;
    if (from && joining_may_connect(nodes, (size_t)(from - file->nodes), (size_t)(to - file->nodes)))
        sockets[1] = connect_to(to->peer_port + 1);
    if (sockets[1] < 0) {
        close(sockets[0]);
        return;
    }
    for (int end = 0; end < 2; end++)
        setsockopt(sockets[end], IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    link_relay_add(ports->relay, sockets, (const char *const[]){from->name, to->name});
}

static int listen_on(struct peer_ports *ports, const struct ports *reserved, int number,
                     struct hive_error *error)
{
    for (unsigned i = 0; i < ports->count; i++)
        if (ports->numbers[i] == number)
            return 0;
    if (ports->count == HIVE_QUEENS)
        return hive_error_set(error, -E2BIG, "the links of more than %d members cannot be relayed",
                              HIVE_QUEENS);
    int listener = ports_listen(reserved, (uint16_t)number, error);
    if (listener < 0)
        return listener;
    fcntl(listener, F_SETFL, O_NONBLOCK);
    ports->listeners[ports->count] = (struct pollfd){.fd = listener, .events = POLLIN};
    ports->numbers[ports->count++] = number;
    return 0;
}

/* Writes each member's link rules to CONTROL_LINKS_FILE, from which hivetop reads them. */
static void publish(const struct nodes *nodes)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    struct hive_buffer json = {0};
    struct hive_error error;
    hive_buffer_append_text(&json, "{");
    for (size_t i = 0; i < file->node_count; i++) {
        char *rules = links_node_json(&nodes->links, file, file->nodes[i].name);
        hive_buffer_format(&json, "%s\"%s\":%s", i ? "," : "", file->nodes[i].name, rules);
        free(rules);
    }
    hive_buffer_append_text(&json, "}");
    char *path = hive_cluster_file_path(file, CONTROL_LINKS_FILE);
    if (hive_file_write(path, json.data, json.size, 0600, &error))
        report_event(nodes->report, REPORT_BAD, "cluster", "%s", error.message);
    free(path);
    hive_buffer_finish(&json);
}

int peer_ports_update(struct peer_ports *ports, struct nodes *nodes, struct hive_error *error)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    if (!nodes->sys->has_peer_ports || !file->can_fault || nodes->is_ending)
        return 0;
    bool has_changed = !ports->relay;
    if (!ports->relay)
        ports->relay = link_relay_create();
    if (!ports->relay)
        return hive_error_set(error, -errno, "cannot relay the links: %s", strerror(errno));
    for (unsigned i = ports->count; i-- > 0;) {
        if (member_at(file, ports->numbers[i]))
            continue;
        close(ports->listeners[i].fd);
        ports->listeners[i] = ports->listeners[--ports->count];
        ports->numbers[i] = ports->numbers[ports->count];
        has_changed = true;
    }
    int result = 0;
    for (size_t i = 0; i < file->node_count && !result; i++) {
        has_changed |= nodes->items[i]->faults.is_pending;
        nodes->items[i]->faults.is_pending = false;
        result = listen_on(ports, &nodes->cluster->ports, file->nodes[i].peer_port, error);
    }
    if (has_changed) {
        link_relay_set(ports->relay, &nodes->links);
        publish(nodes);
    }
    return result;
}

void peer_ports_finish(struct peer_ports *ports)
{
    while (ports->count)
        close(ports->listeners[--ports->count].fd);
    if (ports->relay)
        link_relay_destroy(ports->relay);
}
