/* The node is started as: launcher --replica-node DIRECTORY NUMBER ADDRESSES PROTOCOL ORIGIN COMMAND */
#include "replicas/node.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/cluster_file.h"
#include "hive/random.h"
#include "replicas/command.h"
#include "replicas/exchange.h"
#include "replicas/lab.h"
#include "replicas/program.h"
#include "replicas/routes.h"

#define TICK_MS          250
#define HELLO_TIMEOUT_MS 20000 /* the command may compile the program first */

enum { DIRECTORY, NUMBER, ADDRESSES, PROTOCOL, ORIGIN, COMMAND, ARGUMENTS };

struct replica_node {
    struct network_config config;
    char *addresses[HIVE_QUEENS];
    struct hive_buffer lab_command;
    struct replica_api api;
    struct exchange exchange;
    int64_t ticks;
    int exit_status;
    struct hive_error error;
};

static void on_replied(void *context, int from, const struct replica_reply *reply)
{
    (void)from;
    replica_api_take_reply(&((struct replica_node *)context)->api, reply);
}

static void on_forward(void *context, int to, const char *data, size_t bytes)
{
    exchange_send(&((struct replica_node *)context)->exchange, to, data, bytes);
}

static void end(void *context, int replica, int status)
{
    (void)replica;
    ((struct replica_node *)context)->exit_status = status;
    uv_stop(uv_default_loop());
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct replica_node *node = signal->data;
    if (number == SIGQUIT) {
        end(node, node->api.self, SIGKILL);
    } else if (number == SIGTERM) {
        network_signal(node->api.network, node->api.self, SIGTERM);
    } else {
        network_signal(node->api.network, node->api.self, SIGSTOP);
        raise(SIGSTOP);
        network_signal(node->api.network, node->api.self, SIGCONT);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct replica_node *node = timer->data;
    replica_api_expire(&node->api);
    if (++node->ticks * TICK_MS < HELLO_TIMEOUT_MS ||
        network_replica(node->api.network, node->api.self).is_ready)
        return;
    hive_error_set(&node->error, -ETIMEDOUT,
                   "the program has not sent \"%s\" within %d s. Is --protocol %s right?",
                   node->config.protocol->hello, HELLO_TIMEOUT_MS / 1000, node->config.protocol->name);
    end(node, node->api.self, W_EXITCODE(EXIT_FAILURE, 0));
}

static int use_lab(struct replica_node *node)
{
    struct network_config *config = &node->config;
    int result = lab_build(config->command, config->origin, "lab", &node->lab_command, &node->error);
    config->protocol = protocol_find(LAB_PROTOCOL);
    config->command = node->lab_command.data;
    config->origin = realpath("lab", NULL);
    return result;
}

static int configure(struct replica_node *node, char **arguments)
{
    struct network_config *config = &node->config;
    *config = (struct network_config){.protocol = protocol_find(arguments[PROTOCOL]),
                                      .command = arguments[COMMAND],
                                      .origin = realpath(arguments[ORIGIN], NULL),
                                      .directory = arguments[DIRECTORY],
                                      .seed = hive_random(),
                                      .addresses = node->addresses,
                                      .context = node,
                                      .replied = on_replied,
                                      .exited = end,
                                      .forward = on_forward};
    for (char *rest = arguments[ADDRESSES]; rest && config->count < HIVE_QUEENS;)
        node->addresses[config->count++] = strsep(&rest, ",");
    node->api.config = config;
    node->api.process = hive_process_of(getpid());
    node->api.call_count = (int64_t)hive_random_below(INT32_MAX); /* ids of an earlier run are not repeated */
    node->api.self = node->exchange.self = (int)strtol(arguments[NUMBER], NULL, 10);
    node->exchange.count = config->count;
    if (!config->origin)
        return hive_error_set(&node->error, -ENOENT, "cannot use the directory %s", arguments[ORIGIN]);
    if (!config->protocol || node->api.self < 0 || node->api.self >= config->count ||
        chdir(config->directory))
        return hive_error_set(&node->error, -EINVAL, "invalid arguments for the node of a replica");
    return replica_command_is_folder(config->command, config->origin) ? use_lab(node) : 0;
}

static int serve(struct replica_node *node, char **arguments)
{
    char token[HIVE_TOKEN_BYTES];
    struct hive_server *server;
    const struct hive_server_config config = {.listen_socket = hive_process_take_listener(&node->error),
                                              .routes = replica_routes,
                                              .context = &node->api,
                                              .token = token,
                                              .loop = uv_default_loop()};
    if (config.listen_socket < 0)
        return hive_error_set(&node->error, -EINVAL, "the node of a replica needs a listening socket");
    int result = hive_cluster_file_token(&(struct hive_cluster_file){.directory = arguments[DIRECTORY]},
                                         token, &node->error);
    return result ? result : hive_server_start(&config, &server, &node->error);
}

static _Noreturn void run(char **arguments)
{
    static const int numbers[] = {SIGQUIT, SIGTERM, SIGTSTP};
    static struct replica_node node = {.exit_status = W_EXITCODE(EXIT_FAILURE, 0)};
    uv_loop_t *loop = uv_default_loop();
    uv_signal_t signals[sizeof numbers / sizeof *numbers];
    uv_timer_t tick = {.data = &node};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        uv_signal_init(loop, &signals[i]);
        signals[i].data = &node;
        uv_signal_start(&signals[i], on_signal, numbers[i]);
    }
    uv_timer_init(loop, &tick);
    uv_timer_start(&tick, on_tick, TICK_MS, TICK_MS);
    if (!configure(&node, arguments) && !serve(&node, arguments) &&
        !network_create(loop, &node.config, &node.api.network, &node.error)) {
        node.exchange.network = node.api.network;
        if (!exchange_open(&node.exchange, loop, &node.error) &&
            !network_start(node.api.network, node.api.self, &node.error))
            uv_run(loop, UV_RUN_DEFAULT);
        network_destroy(node.api.network);
    }
    if (*node.error.message)
        fprintf(stderr, "launcher: %s\n", node.error.message);
    program_exit_like(node.exit_status);
}

void replica_node_main(int argc, char **argv)
{
    if (argc > 3 && strcmp(argv[1], PROGRAM_GUARD) == 0)
        program_guard_main(argv + 2);
    if (argc == 2 + ARGUMENTS && strcmp(argv[1], "--replica-node") == 0)
        run(argv + 2);
}
