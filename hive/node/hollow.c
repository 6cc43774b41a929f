/* The drones share what a node has, and have a socket each. */
#include "node/hollow.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "drone/drone.h"
#include "hive/encoding.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "node/node.h"

struct hollow_drone {
    struct node node;
    int listener;
    uv_poll_t connections;
    bool is_polling;
};

struct hollow_drones {
    /* Of the first drone, which is not in the array. */
    uint16_t port;
    size_t count;
    int open_handles;
    struct hollow_drone drones[];
};

/* A listening socket and a connection for each. */
static int check_descriptors(int drones, struct hive_error *error)
{
    struct rlimit limit;
    unsigned long needed = 2UL * (unsigned)drones + HIVE_DESCRIPTORS_KEPT;
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= needed)
        return 0;
    return hive_error_set(
        error, -EMFILE,
        "%d drones need %lu open files, and the limit is %lu: raise it with ulimit -n, or start several "
        "processes with fewer drones",
        drones, needed, (unsigned long)limit.rlim_cur);
}

static int create_drone(struct node *node, int number, struct hive_error *error)
{
    const struct node_config *config = node->config;
    char name[HIVE_NAME_BYTES], key[HIVE_TOKEN_BYTES];
    if (!config->name)
        hive_drone_name(node->address, name);
    else if (snprintf(name, sizeof name, "%s-%d", config->name, number) >= (int)sizeof name)
        return hive_error_set(error, -EINVAL, "--name is too long for %d drones", config->hollow);
    if (config->token)
        hive_drone_key(config->token, name, key);
    node_create_drone(node, name, config->token ? key : NULL);
    return 0;
}

int hollow_drones_create(struct node *first, struct hive_error *error)
{
    const struct node_config *config = first->config;
    size_t count = (size_t)config->hollow - 1;
    struct hive_address address, listen = config->listen;
    char owner[HIVE_NAME_BYTES];
    if (config->token && hive_drone_key_name(config->token, owner))
        return hive_error_set(error, -EINVAL,
                              "the token is the key of the drone %s: hollow drones need the cluster's token",
                              owner);
    int code = check_descriptors(config->hollow, error);
    if (code)
        return code;
    hive_address_parse(first->address, &address, NULL);
    struct hollow_drones *others = hive_calloc(1, sizeof *others + count * sizeof *others->drones);
    others->port = listen.port;
    first->others = others;
    code = create_drone(first, 1, error);
    for (size_t i = 0; i < count && !code; i++) {
        struct hollow_drone *drone = &others->drones[i];
        drone->node = *first;
        drone->node.drone = NULL;
        address.port++;
        listen.port++;
        hive_address_format(&address, drone->node.address);
        drone->listener = node_listen(&listen, error);
        if (drone->listener < 0)
            return drone->listener;
        others->count++;
        code = create_drone(&drone->node, (int)i + 2, error);
    }
    return code;
}

void *hollow_drones_find(void *first, int socket)
{
    struct node *node = first;
    struct hive_address address;
    if (hive_address_of_socket(socket, &address) || address.port == node->others->port)
        return first;
    return &node->others->drones[address.port - node->others->port - 1].node;
}

static void take_connection(uv_poll_t *poll, int status, int events)
{
    struct hollow_drone *drone = poll->data;
    int socket = accept4(drone->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    (void)status, (void)events;
    if (socket >= 0)
        hive_server_take(drone->node.server, socket);
}

int hollow_drones_start(struct node *first, struct hive_error *error)
{
    struct hollow_drones *others = first->others;
    struct drone **drones = hive_calloc(others->count + 1, sizeof *drones);
    drones[0] = first->drone;
    for (size_t i = 0; i < others->count; i++) {
        struct hollow_drone *drone = &others->drones[i];
        drones[i + 1] = drone->node.drone;
        drone->node.server = first->server;
        drone->connections.data = drone;
        if (uv_poll_init(first->loop, &drone->connections, drone->listener) ||
            uv_poll_start(&drone->connections, UV_READABLE, take_connection))
            abort(); /* only if the system has no memory */
        drone->is_polling = true;
    }
    int code = drones_start_hollow(drones, others->count + 1, error);
    free(drones);
    if (!code)
        hive_log_info("playing drones", LOG_N("drones", others->count + 1), LOG_N("first_port", others->port),
                      LOG_N("last_port", others->port + others->count));
    return code;
}

static void count_closed(uv_handle_t *handle)
{
    struct hollow_drone *drone = handle->data;
    drone->node.others->open_handles--;
}

void hollow_drones_stop(struct node *first)
{
    struct hollow_drones *others = first->others;
    for (size_t i = 0; others && i < others->count; i++) {
        struct hollow_drone *drone = &others->drones[i];
        if (drone->is_polling) {
            uv_close((uv_handle_t *)&drone->connections, count_closed);
            others->open_handles++;
        }
        close(drone->listener);
        if (drone->node.drone)
            drone_stop(drone->node.drone);
    }
    while (others && others->open_handles > 0)
        uv_run(first->loop, UV_RUN_ONCE);
}

void hollow_drones_destroy(struct node *first)
{
    struct hollow_drones *others = first->others;
    for (size_t i = 0; others && i < others->count; i++)
        drone_destroy(others->drones[i].node.drone);
    free(others);
}
