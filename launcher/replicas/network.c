/* The files in this folder run a user's own implementation of Raft (see docs/your-raft.md). A replica is one
 * copy of that program. Replicas are numbered from 0, and replica 0 is called r1. They have no connections to
 * each other: each sends its messages to the launcher, which relays them. So the launcher can drop, delay and
 * copy the messages of a program that knows nothing about faults.
 *
 * A network (network.h) is a set of replicas and the links between them. This file manages their processes.
 *   - program.c runs a program below a guard process, in a directory of its own (workspace.c).
 *   - channel.c carries its messages, protocol.c parses them, and routing.c relays them with faults.
 *   - hints.c guesses roles and terms from the messages. observation.c and recording.c present these in
 *     the documents that hivetop reads.
 *   - lab.c builds a solution of MIT's Go lab into such a program.
 *
 * A network is used in two ways. `launcher check` runs all replicas of a network in one process. In a cluster
 * (`launcher --replica`), each replica has a node process of its own (node.c), whose network starts only that
 * replica. The nodes pass messages to each other (exchange.c), and serve HTTP like queens (routes.c).
 *
 * The program may have any bug, so three things must stay true. Its messages are passed on byte for byte. The
 * memory and the logs that it can fill are bounded. None of its processes outlives the launcher.
 *
 * A replica is ready once it has sent its hello, which is the first message of its protocol. It may also send
 * a status, which is a message that reports its role, term and indexes. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "replicas/command.h"
#include "replicas/network_private.h"
#include "replicas/program.h"

#define TICK_MS    100
#define TAIL_BYTES ((size_t)256 * 1024) /* Go prints the stacks of all goroutines after a fatal error */

static void set_state(struct copy *copy, enum hive_node_state state)
{
    copy->state = state;
    copy->changed_ms = network_unix_ms(copy->network);
    copy->is_running = state == HIVE_NODE_RUNNING || state == HIVE_NODE_PAUSED;
    copy->is_ready &= copy->is_running;
    record_processes(copy->network);
}

static void take_output(void *context, const char *line, size_t bytes)
{
    struct copy *copy = context;
    struct hive_buffer *tail = &copy->tail;
    journal_add(&copy->output_log, -1, line, bytes);
    hive_buffer_format(tail, "%.*s\n", bytes < JOURNAL_LINE_BYTES ? (int)bytes : JOURNAL_LINE_BYTES, line);
    if (tail->size > 2 * TAIL_BYTES)
        hive_buffer_consume(tail, TAIL_BYTES + strcspn(tail->data + TAIL_BYTES, "\n") + 1);
}

static void close_channels(struct copy *copy)
{
    channel_close(&copy->messages);
    channel_close(&copy->input);
    channel_close(&copy->output);
}

/* Collects the exit status of the copy's guard process, reads the rest of its output, and closes its
 * channels. Returns false if there is no guard, or if it still runs. `options` are those of waitpid. */
static bool reap(struct copy *copy, int options)
{
    if (!copy->guard.pid || TEMP_FAILURE_RETRY(waitpid(copy->guard.pid, &copy->exit_status, options)) == 0)
        return false;
    copy->guard = (struct hive_process){0};
    channel_drain(copy->output);
    journal_flush(&copy->output_log);
    close_channels(copy);
    return true;
}

static void on_child(uv_signal_t *signal, int number)
{
    struct network *network = signal->data;
    (void)number;
    for (int i = 0; i < network->config.count; i++) {
        struct copy *copy = &network->copies[i];
        channel_drain(copy->messages);
        if (!reap(copy, WNOHANG) || !copy->is_running)
            continue;
        set_state(copy, HIVE_NODE_DEAD);
        if (network->config.exited)
            network->config.exited(network->config.context, i, copy->exit_status);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct network *network = timer->data;
    for (int i = 0; i < network->config.count; i++) {
        journal_flush(&network->copies[i].output_log);
        journal_flush(&network->copies[i].message_log);
        record_health(&network->copies[i]);
    }
}

int network_create(uv_loop_t *loop, const struct network_config *config, struct network **created,
                   struct hive_error *error)
{
    struct words command = {0};
    char *origin = config->origin ? hive_strdup(config->origin) : getcwd(NULL, 0);
    int result = origin ? replica_command_parse(config->command, origin, &command, error)
                        : hive_error_set(error, -ENOENT, "the current directory does not exist");
    if (result) {
        free(origin);
        return result;
    }
    struct network *network = *created = hive_malloc(sizeof *network);
    *network = (struct network){.loop = loop,
                                .config = *config,
                                .origin = origin,
                                .command = command,
                                .copies = hive_calloc((size_t)config->count, sizeof *network->copies),
                                .open_handles = 2,
                                .random = config->seed};
    for (int i = 0; i < config->count; i++) {
        struct copy *copy = &network->copies[i];
        copy->network = network;
        copy->number = i;
        copy->hints.leader = REPLICA_NONE;
        copy->links = hive_calloc((size_t)config->count, sizeof *copy->links);
        snprintf(copy->name, sizeof copy->name, "r%d", i + 1);
    }
    signal(SIGPIPE, SIG_IGN);
    uv_signal_init(loop, &network->child_signal);
    uv_timer_init(loop, &network->tick);
    network->child_signal.data = network->tick.data = network;
    uv_signal_start(&network->child_signal, on_child, SIGCHLD);
    uv_timer_start(&network->tick, on_tick, TICK_MS, TICK_MS);
    network->created_ms = hive_clock_monotonic_ms(); /* last, since record_header starts the logs' clock */
    record_header(network);
    return 0;
}

int64_t network_created_ms(const struct network *network)
{
    return network->created_ms;
}

static void on_closed(uv_handle_t *handle)
{
    struct network *network = handle->data;
    if (--network->open_handles == 0)
        free(network);
}

void network_destroy(struct network *network)
{
    for (int i = 0; i < network->config.count; i++)
        network_kill(network, i);
    for (int i = 0; i < network->config.count; i++) {
        struct copy *copy = &network->copies[i];
        reap(copy, 0);
        journal_close(&copy->output_log);
        journal_close(&copy->message_log);
        hive_buffer_finish(&copy->tail);
        hive_health_finish(&copy->recorded);
        free(copy->links);
    }
    routing_finish(network);
    hive_buffer_finish(&network->recording);
    words_free(network->command.items);
    free(network->origin);
    free(network->copies);
    uv_close((uv_handle_t *)&network->child_signal, on_closed);
    uv_close((uv_handle_t *)&network->tick, on_closed);
}

/* ---- starting a program ---- */

static int open_logs(struct copy *copy, struct hive_error *error)
{
    char *logs = hive_format("%s/logs", copy->network->config.directory);
    journal_close(&copy->output_log);
    journal_close(&copy->message_log);
    int result = hive_file_make_directories(logs, 0700, error);
    if (!result)
        result = journal_open(&copy->output_log, hive_format("%s/%s.log", logs, copy->name), error);
    if (!result)
        result = journal_open(&copy->message_log, hive_format("%s/%s.messages", logs, copy->name), error);
    copy->message_log.is_precise = true;
    copy->message_log.shift_ms = copy->output_log.shift_ms = copy->network->shift_ms;
    free(logs);
    return result;
}

/* Creates a pipe to or from the program, and returns a channel for this process's end. The channel reads if
 * `take` is given, and otherwise writes. Sets `*stream` to the program's end. Returns NULL and sets errno if
 * it fails. */
static struct channel *open_pipe(struct copy *copy, channel_take *take, int *stream)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return NULL;
    *stream = ends[take != NULL];
    return channel_open(copy->network->loop, ends[take == NULL], '\n', take, copy);
}

static bool connect_by_pipes(struct copy *copy, int streams[3])
{
    const struct network_config *config = &copy->network->config;
    struct hive_buffer start = {0};
    copy->input = open_pipe(copy, NULL, &streams[STDIN_FILENO]);
    copy->messages = open_pipe(copy, routing_take, &streams[STDOUT_FILENO]);
    if (!copy->input || !copy->messages)
        return false;
    config->protocol->write_start(config->protocol, copy->number, config->count, &start);
    channel_write(copy->input, start.data, start.size);
    hive_buffer_finish(&start);
    return true;
}

/* Opens the UDP socket through which the copy sends and receives messages, and appends the arguments PORT ID
 * OTHER_ID… to `command`. Returns false and sets errno if it fails. */
static bool connect_by_socket(struct copy *copy, int streams[3], struct words *command)
{
    const struct network_config *config = &copy->network->config;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t bytes = sizeof address;
    char id[REPLICA_ID_BYTES];
    int file = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (file < 0)
        return false;
    copy->messages = channel_open(copy->network->loop, file, CHANNEL_DATAGRAMS, routing_take, copy);
    setsockopt(file, SOL_SOCKET, SO_RCVBUF, &(int){CHANNEL_BYTES}, sizeof(int));
    if (bind(file, (struct sockaddr *)&address, bytes) ||
        getsockname(file, (struct sockaddr *)&address, &bytes))
        return false;
    words_add(command, hive_format("%d", ntohs(address.sin_port)));
    protocol_write_id(config->protocol, copy->number, config->count, id);
    words_copy(command, id);
    for (int i = 0; i < config->count; i++) {
        int other = (i + config->count - 1) % config->count; /* in the order of the ids */
        protocol_write_id(config->protocol, other, config->count, id);
        if (other != copy->number)
            words_copy(command, id);
    }
    streams[STDOUT_FILENO] = fcntl(streams[STDERR_FILENO], F_DUPFD_CLOEXEC, 0);
    return streams[STDOUT_FILENO] >= 0;
}

static int start_program(struct copy *copy, struct hive_error *error)
{
    const struct network *network = copy->network;
    struct words command = {0};
    int streams[3] = {0};
    char *directory = hive_format("%s/data/%s", network->config.directory, copy->name);
    words_copy_all(&command, (const char *const *)network->command.items);
    copy->output = open_pipe(copy, take_output, &streams[STDERR_FILENO]);
    bool is_connected =
        copy->output && (network->config.protocol->is_piped ? connect_by_pipes(copy, streams)
                                                            : connect_by_socket(copy, streams, &command));
    int result = is_connected
                     ? program_start(command.items, network->origin, directory, streams, &copy->guard, error)
                     : hive_error_set(error, -errno, "cannot start %s: %s", copy->name, strerror(errno));
    for (int i = STDIN_FILENO; i <= STDERR_FILENO; i++)
        if (streams[i] > 0)
            close(streams[i]);
    if (result)
        close_channels(copy);
    words_free(command.items);
    free(directory);
    return result;
}

int network_start(struct network *network, int replica, struct hive_error *error)
{
    struct copy *copy = &network->copies[replica];
    assert(!copy->is_running);
    reap(copy, 0);
    int result = open_logs(copy, error);
    if (!result)
        result = start_program(copy, error);
    if (result)
        return result;
    hive_buffer_clear(&copy->tail);
    copy->hints = (struct hints){.self = replica, .leader = REPLICA_NONE};
    copy->transition_count = 0;
    copy->heartbeat_ms = 0;
    copy->was_started = true;
    copy->started_ms = network_unix_ms(copy->network);
    set_state(copy, HIVE_NODE_RUNNING);
    observe_role(copy);
    return 0;
}

void network_kill(struct network *network, int replica)
{
    struct copy *copy = &network->copies[replica];
    if (!copy->is_running)
        return;
    program_signal(copy->guard, SIGKILL);
    copy->exit_status = SIGKILL;
    set_state(copy, HIVE_NODE_STOPPED);
}

void network_close_input(struct network *network, int replica)
{
    channel_close(&network->copies[replica].input);
}

void network_signal(struct network *network, int replica, int number)
{
    struct copy *copy = &network->copies[replica];
    if (!copy->is_running)
        return;
    program_signal(copy->guard, number);
    on_tick(&network->tick); /* flushes the logs, since this process may be stopped, too */
    if (number != SIGTERM)
        set_state(copy, number == SIGSTOP ? HIVE_NODE_PAUSED : HIVE_NODE_RUNNING);
}
