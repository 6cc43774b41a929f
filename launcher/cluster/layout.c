/* A node keeps its name, port and directory for the life of the cluster, because the other queens know it by
 * its address. */
#include "cluster/layout.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "hive/address.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "process/children.h"
#include "systems/system.h"

#define QUEENS_DEFAULT     5
#define DRONES_DEFAULT     3
#define QUEEN_PORT_DEFAULT 8080
#define DRONE_PORT_DEFAULT 5001
#define PEER_PORTS         2
/* Below the kernel's range for outgoing connections. */
#define PRIVATE_PORT_FIRST 30000
#define PRIVATE_PORTS      2000

uint16_t layout_port(const struct hive_cluster_file_node *node)
{
    struct hive_address address;
    return hive_address_parse(node->address, &address, NULL) == 0 ? address.port : 0;
}

void layout_release(struct ports *ports, const struct hive_cluster_file_node *node)
{
    ports_release(ports, layout_port(node));
    for (int i = 0; node->peer_port && i < PEER_PORTS; i++)
        ports_release(ports, (uint16_t)(node->peer_port + i));
}

void layout_lend(const struct hive_cluster_file *cluster_file, const struct ports *ports,
                 const struct hive_cluster_file_node *node, bool is_lent)
{
    ports_lend(ports, layout_port(node), is_lent);
    if (node->peer_port)
        ports_lend(ports, (uint16_t)(node->peer_port + cluster_file->can_fault), is_lent);
}

const char *layout_role_word(const struct hive_cluster_file *cluster_file, enum hive_role role)
{
    return role == HIVE_ROLE_QUEEN ? hive_system_of(cluster_file)->member : hive_role_names[role];
}

/* Each node gets the first free pair after its own port. */
static int choose_peer_ports(const struct hive_cluster_file *cluster_file, struct ports *ports,
                             struct hive_cluster_file_node *nodes, size_t count, struct hive_error *error)
{
    for (size_t i = 0; i < count && hive_system_of(cluster_file)->has_peer_ports; i++) {
        uint16_t pair[PEER_PORTS], first = layout_port(&nodes[i]);
        int result;
        do
            result = ports_choose(ports, 0, first, PEER_PORTS, "--port-queens", pair, error);
        while (result == -EADDRINUSE && first++ < UINT16_MAX);
        if (result)
            return result;
        nodes[i].peer_port = pair[0];
    }
    return 0;
}

/* `host`: NULL for this machine. */
static void make_node(const struct hive_cluster_file *cluster_file, enum hive_role role, size_t number,
                      const struct host *host, uint16_t port, struct hive_cluster_file_node *node)
{
    struct hive_address address = {.port = port};
    *node = (struct hive_cluster_file_node){.role = role, .state = HIVE_NODE_STOPPED};
    node->changed_at_ms = hive_clock_unix_ms();
    node->changed_monotonic_ms = hive_clock_monotonic_ms();
    snprintf(node->name, sizeof node->name, "%c%zu",
             role == HIVE_ROLE_QUEEN ? hive_system_of(cluster_file)->letter : 'd', number);
    snprintf(address.host, sizeof address.host, "%s", host ? host->ip : "127.0.0.1");
    hive_address_format(&address, node->address);
    node->host = host ? hive_strdup(host->destination) : NULL;
    hive_cluster_file_place(cluster_file, node);
}

/* Appends `count` nodes of one role. */
static void add_nodes(struct hive_cluster_file *cluster_file, enum hive_role role, const uint16_t *chosen,
                      size_t count)
{
    for (size_t i = 0; i < count; i++)
        make_node(cluster_file, role, i + 1, NULL, chosen[i],
                  &cluster_file->nodes[cluster_file->node_count++]);
}

static int make_here(struct hive_cluster_file *cluster_file, struct ports *ports,
                     const struct layout_options *options, struct hive_error *error)
{
    size_t queens = options->queens < 0 ? QUEENS_DEFAULT : (size_t)options->queens;
    size_t drones = options->drones < 0 ? DRONES_DEFAULT : (size_t)options->drones;
    uint16_t usual =
        hive_system_of(cluster_file)->port ? hive_system_of(cluster_file)->port : QUEEN_PORT_DEFAULT;
    uint16_t random = (uint16_t)(PRIVATE_PORT_FIRST + hive_random_below(PRIVATE_PORTS));
    uint16_t *chosen = hive_calloc(queens + drones, sizeof *chosen);
    int result = ports_choose(ports, options->is_private ? random : usual, options->queen_port, queens,
                              "--port-queens", chosen, error);
    if (!result)
        result = ports_choose(ports, options->is_private ? random : DRONE_PORT_DEFAULT, options->drone_port,
                              drones, "--port-drones", chosen + queens, error);
    if (!result) {
        cluster_file->nodes = hive_calloc(queens + drones, sizeof *cluster_file->nodes);
        add_nodes(cluster_file, HIVE_ROLE_QUEEN, chosen, queens);
        add_nodes(cluster_file, HIVE_ROLE_DRONE, chosen + queens, drones);
        result = choose_peer_ports(cluster_file, ports, cluster_file->nodes, queens, error);
    }
    free(chosen);
    return result;
}

/* ---- other hosts ---- */

/* Ports on another host cannot be reserved. Takes the first ones that no other node of the cluster uses
 * there. */
static uint16_t free_port(const struct hive_cluster_file *cluster_file, const struct host *host,
                          uint16_t first)
{
    struct hive_address address = {.port = first};
    char text[HIVE_ADDRESS_BYTES];
    snprintf(address.host, sizeof address.host, "%s", host->ip);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        hive_address_format(&address, text);
        if (strcmp(cluster_file->nodes[i].address, text) != 0)
            continue;
        address.port++;
        i = (size_t)-1; /* look again from the first node on */
    }
    return address.port;
}

/* The host with the fewest nodes of this role. */
static const struct host *choose_host(const struct hive_cluster_file *cluster_file,
                                      const struct host_list *hosts, enum hive_role role)
{
    const struct host *chosen = NULL;
    size_t least = SIZE_MAX;
    for (size_t h = 0; h < hosts->count; h++) {
        size_t count = 0;
        for (size_t i = 0; i < cluster_file->node_count; i++)
            count += cluster_file->nodes[i].role == role &&
                     strcmp(cluster_file->nodes[i].host, hosts->items[h].destination) == 0;
        if (count < least)
            chosen = &hosts->items[h];
        least = count < least ? count : least;
    }
    return chosen;
}

/* By default, a queen and a drone on each host, but an odd number of queens. */
static void make_on_hosts(struct hive_cluster_file *cluster_file, const struct layout_options *options)
{
    const struct host_list *hosts = &options->hosts;
    size_t few = hosts->count < QUEENS_DEFAULT ? 3 : QUEENS_DEFAULT;
    size_t counts[] = {options->queens < 0 ? few : (size_t)options->queens,
                       options->drones < 0 ? hosts->count : (size_t)options->drones};
    uint16_t ports[] = {options->queen_port ? options->queen_port : QUEEN_PORT_DEFAULT,
                        options->drone_port ? options->drone_port : DRONE_PORT_DEFAULT};
    cluster_file->nodes = hive_calloc(counts[0] + counts[1], sizeof *cluster_file->nodes);
    for (int role = HIVE_ROLE_QUEEN; role <= HIVE_ROLE_DRONE; role++)
        for (size_t i = 0; i < counts[role]; i++) {
            const struct host *host = choose_host(cluster_file, hosts, role);
            uint16_t port = free_port(cluster_file, host, ports[role]);
            make_node(cluster_file, role, i + 1, host, port, &cluster_file->nodes[cluster_file->node_count]);
            cluster_file->node_count++;
        }
}

/* Appends the host to the list, which has room for it, unless it is there. The destination is not copied. */
static void add_host(struct host_list *hosts, const struct host *host)
{
    for (size_t h = 0; h < hosts->count; h++)
        if (strcmp(hosts->items[h].destination, host->destination) == 0)
            return;
    hosts->items[hosts->count++] = *host;
}

/* Lists the hosts for new nodes: those of the cluster's nodes, and then the connected ones. A host without
 * nodes or a connection is left out, since its nodes were probably removed because it has failed. Release the
 * items alone. */
static struct host_list list_hosts(const struct hive_cluster_file *cluster_file,
                                   const struct host_list *connected)
{
    size_t capacity = cluster_file->node_count + connected->count + 1;
    struct host_list hosts = {.items = hive_calloc(capacity, sizeof *hosts.items)};
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        struct host host = {.destination = cluster_file->nodes[i].host};
        struct hive_address address;
        if (!host.destination || hive_address_parse(cluster_file->nodes[i].address, &address, NULL))
            continue;
        snprintf(host.ip, sizeof host.ip, "%s", address.host);
        add_host(&hosts, &host);
    }
    for (size_t h = 0; h < connected->count; h++)
        add_host(&hosts, &connected->items[h]);
    return hosts;
}

size_t layout_count(const struct hive_cluster_file *cluster_file, enum hive_role role)
{
    size_t count = 0;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        count += cluster_file->nodes[i].role == role;
    return count;
}

/* The port of the first node with that role; 0: there is none. */
static uint16_t first_port_of(const struct hive_cluster_file *cluster_file, enum hive_role role)
{
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == role)
            return layout_port(&cluster_file->nodes[i]);
    return 0;
}

/* The highest number in the names of that role. */
static size_t last_number(const struct hive_cluster_file *cluster_file, enum hive_role role)
{
    size_t last = 0;
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        size_t number = strtoul(cluster_file->nodes[i].name + 1, NULL, 10);
        if (cluster_file->nodes[i].role == role && number > last)
            last = number;
    }
    return last;
}

int layout_grow(const struct hive_cluster_file *cluster_file, struct ports *ports,
                const struct host_list *connected, enum hive_role role, size_t count,
                struct hive_cluster_file_node *nodes, struct hive_error *error)
{
    uint16_t first_port = first_port_of(cluster_file, role);
    if (!first_port)
        first_port = role == HIVE_ROLE_QUEEN ? QUEEN_PORT_DEFAULT : DRONE_PORT_DEFAULT;
    uint16_t *chosen = hive_calloc(count, sizeof *chosen);
    struct host_list hosts = list_hosts(cluster_file, connected);
    struct hive_cluster_file all = *cluster_file; /* with the new nodes */
    all.nodes = hive_calloc(all.node_count + count, sizeof *all.nodes);
    memcpy(all.nodes, cluster_file->nodes, all.node_count * sizeof *all.nodes);
    int result = hosts.count ? 0 : ports_choose(ports, first_port, 0, count, "--port-queens", chosen, error);
    for (size_t i = 0; i < count && !result; i++) {
        const struct host *host = choose_host(&all, &hosts, role);
        uint16_t port = host ? free_port(&all, host, first_port) : chosen[i];
        make_node(cluster_file, role, last_number(cluster_file, role) + i + 1, host, port, &nodes[i]);
        all.nodes[all.node_count++] = nodes[i];
    }
    free(all.nodes);
    free(hosts.items);
    free(chosen);
    return result ? result : choose_peer_ports(cluster_file, ports, nodes, count, error);
}

static int check(const struct hive_cluster_file *cluster_file, struct ports *ports,
                 const struct layout_options *options, struct hive_error *error)
{
    uint16_t queen_port = first_port_of(cluster_file, HIVE_ROLE_QUEEN),
             drone_port = first_port_of(cluster_file, HIVE_ROLE_DRONE);
    size_t queens = layout_count(cluster_file, HIVE_ROLE_QUEEN),
           drones = layout_count(cluster_file, HIVE_ROLE_DRONE);
    if (!hive_system_has(hive_system_of(cluster_file), SYSTEM_TASKS) &&
        ((options->queens >= 0 && (size_t)options->queens != queens) ||
         (options->queen_port && options->queen_port != queen_port)))
        return hive_error_set(error, -EINVAL,
                              "cluster %s has %zu %ss, from port %u: start it without --queens and "
                              "--port-queens, or choose another --name",
                              cluster_file->name, queens, hive_system_of(cluster_file)->member, queen_port);
    if ((options->queens >= 0 && (size_t)options->queens != queens) ||
        (options->drones >= 0 && (size_t)options->drones != drones))
        return hive_error_set(error, -EINVAL,
                              "cluster %s has %zu queens and %zu drones: start it without --queens and "
                              "--drones, and then use 'launcher add'; or choose another --name, or delete it "
                              "with 'launcher prune %s'",
                              cluster_file->name, queens, drones, cluster_file->name);
    if ((options->queen_port && options->queen_port != queen_port) ||
        (options->drone_port && drones > 0 && options->drone_port != drone_port))
        return hive_error_set(error, -EINVAL,
                              "cluster %s keeps its ports, from %u (queens) and %u (drones): start it "
                              "without --port-queens and --port-drones, or choose another --name",
                              cluster_file->name, queen_port, drone_port);
    if (options->hosts.count)
        return hive_error_set(
            error, -EINVAL, "cluster %s keeps its hosts: start it without --hosts, or choose another --name",
            cluster_file->name);
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        struct hive_address address;
        int result = hive_address_parse(cluster_file->nodes[i].address, &address, error);
        if (result)
            return hive_error_prefix(error, result, "%s of cluster %s", cluster_file->nodes[i].name,
                                     cluster_file->name);
        result = cluster_file->nodes[i].host ? 0 : ports_reserve(ports, address.port);
        for (int n = 0; !result && cluster_file->nodes[i].peer_port && n < PEER_PORTS; n++) {
            address.port = (uint16_t)(cluster_file->nodes[i].peer_port + n);
            result = ports_reserve(ports, address.port);
        }
        if (result)
            return hive_error_set(
                error, result, "cannot listen on port %u of %s in cluster %s: %s%s", address.port,
                cluster_file->nodes[i].name, cluster_file->name, strerror(-result),
                result == -EADDRINUSE ? ": end the program that uses it (see ss -ltnp) and start again" : "");
    }
    return 0;
}

static int set_programs(struct hive_cluster_file *cluster_file, const struct hive_strings *programs,
                        struct hive_error *error)
{
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        free(cluster_file->nodes[i].program); /* programs are chosen again at every start */
        cluster_file->nodes[i].program = NULL;
    }
    for (size_t i = 0; programs && i < programs->count; i++) {
        char name[HIVE_NAME_BYTES];
        const char *text = programs->items[i], *equals = strchr(text, '=');
        snprintf(name, sizeof name, "%.*s", (int)(equals - text), text);
        struct hive_cluster_file_node *node = hive_cluster_file_node(cluster_file, name);
        if (!node)
            return hive_error_set(error, -EINVAL,
                                  "--bin %s: there is no node '%s'; the names are %c1%s and so on", text,
                                  name, hive_system_of(cluster_file)->letter,
                                  hive_system_has(hive_system_of(cluster_file), SYSTEM_TASKS) ? ", d1" : "");
        int result = spawn_check(equals + 1, "--bin", error);
        if (result)
            return result;
        free(node->program);
        node->program = realpath(equals + 1, NULL);
    }
    return 0;
}

int layout_make(struct hive_cluster_file *cluster_file, struct ports *ports,
                const struct layout_options *options, struct hive_error *error)
{
    int result = 0;
    if (options->hosts.count)
        make_on_hosts(cluster_file, options);
    else
        result = make_here(cluster_file, ports, options, error);
    return result ? result : set_programs(cluster_file, options->programs, error);
}

int layout_resume(struct hive_cluster_file *cluster_file, struct ports *ports,
                  const struct layout_options *options, struct hive_error *error)
{
    int result = check(cluster_file, ports, options, error);
    return result ? result : set_programs(cluster_file, options->programs, error);
}

const char *node_state_word(const struct hive_cluster_file_node *node)
{
    bool was_killed = WIFSIGNALED(node->exit_status) && WTERMSIG(node->exit_status) == SIGKILL;
    return node->state == HIVE_NODE_STOPPED && was_killed ? "killed" : hive_node_state_names[node->state];
}
