/* Nothing is read from a client before a target has accepted, so trying another one repeats nothing. Data
 * passes through one buffer per relay. Only what the receiver cannot take at once is copied, and its sender
 * is not read until that is written. */
#include "relay/relay.h"

#include <assert.h>
#include <bsd/sys/queue.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "base/parse.h"
#include "hive/memory.h"

#define BUFFER_BYTES (64 * 1024)
/* A target that has failed is not tried at all for RETRY_MS, and only as a last resort for AVOID_MS. */
#define RETRY_MS       50
#define AVOID_MS       2000
#define KEEPALIVE_S    60
#define PROBE_PAUSE_MS 500
/* A target is in doubt if it is a former target or a backup. A connection to it is probed at this interval,
 * and reset after this many lost packets and this time without an acknowledgement. */
#define DOUBT_KEEPALIVE_S 1
#define DOUBT_CHECK_MS    500
#define DOUBT_PACKETS     2
#define DOUBT_SILENCE_MS  2000

struct target {
    TAILQ_ENTRY(target) link;
    struct relay *relay;
    char address[HIVE_ADDRESS_BYTES];
    /* The address to connect to, which is AF_UNSPEC while it is unknown. `resolved` belongs to the thread
     * pool while `is_resolving`. */
    struct sockaddr_storage socket_address, resolved;
    uv_work_t resolution;
    bool is_listed, is_backup, has_name, is_resolving;
    size_t connections;
    /* The loop's time at the last failure, or 0 if the target has accepted a connection since. */
    uint64_t failed_ms;
    int failure; /* a negative errno */
    /* Whether the last client or probe could connect. A probe counts among `connections`. */
    enum { UNTRIED, REACHED, UNREACHED } reach;
    bool is_probed;
    uint64_t probed_ms;
    uv_tcp_t probe;
    uv_connect_t probe_request;
};

struct connection {
    LIST_ENTRY(connection) link;
    struct relay *relay;
    /* `server` is initialized while there is a target. */
    struct target *target;
    uv_tcp_t client, server;
    uv_connect_t connect;
    uv_timer_t timer;
    uint64_t give_up_ms;
    int handles, ended_directions;
    bool is_connected, is_closing;
};

struct pending_write {
    uv_write_t request;
    char data[];
};

struct relay {
    struct relay_config config;
    uv_tcp_t *listener; /* NULL while the relay does not listen */
    /* The targets, with the least recently used one first. */
    TAILQ_HEAD(, target) targets;
    LIST_HEAD(, connection) connections;
    /* One reference for the owner, and one for each target and connection. */
    size_t references;
    /* A client has waited in vain since the last success. */
    bool is_failing;
    char buffer[BUFFER_BYTES];
};

static void release_relay(struct relay *relay)
{
    if (--relay->references == 0)
        free(relay);
}

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static bool parse_ip(const struct hive_address *address, struct sockaddr_storage *ip)
{
    return !uv_ip4_addr(address->host, address->port, (struct sockaddr_in *)ip) ||
           !uv_ip6_addr(address->host, address->port, (struct sockaddr_in6 *)ip);
}

int relay_parse_listen(const char *text, char listen[HIVE_ADDRESS_BYTES])
{
    struct hive_address address = {.host = "127.0.0.1"};
    struct sockaddr_storage ip;
    int64_t port;
    if (hive_parse_int(text, 1, UINT16_MAX, &port) == 0)
        address.port = (uint16_t)port;
    else if (hive_parse_address(text, &address, NULL))
        return -EINVAL;
    if (!address.port || !parse_ip(&address, &ip))
        return -EINVAL;
    uv_ip_name((struct sockaddr *)&ip, address.host, sizeof address.host);
    hive_address_format(&address, listen);
    return 0;
}

int relay_read_listen(const cJSON *value, char listen[HIVE_ADDRESS_BYTES])
{
    char number[32] = "";
    if (cJSON_IsNumber(value))
        snprintf(number, sizeof number, "%.17g", value->valuedouble);
    return relay_parse_listen(cJSON_IsString(value) ? value->valuestring : number, listen);
}

/* ---- targets ---- */

static void close_socket(uv_tcp_t *tcp, bool is_reset, uv_close_cb done);
static void on_probe_closed(uv_handle_t *handle);

static void drop_if_unused(struct target *target)
{
    if (target->is_listed || target->connections || target->is_resolving)
        return;
    TAILQ_REMOVE(&target->relay->targets, target, link);
    release_relay(target->relay);
    free(target);
}

static void resolve(uv_work_t *work)
{
    struct target *target = work->data;
    struct hive_address address;
    socklen_t bytes;
    if (hive_address_parse(target->address, &address, NULL) ||
        hive_address_resolve(&address, &target->resolved, &bytes, NULL))
        target->resolved.ss_family = AF_UNSPEC;
}

static void on_resolved(uv_work_t *work, int status)
{
    struct target *target = work->data;
    if (!status && target->resolved.ss_family != AF_UNSPEC)
        target->socket_address = target->resolved;
    target->is_resolving = false;
    drop_if_unused(target);
}

static void begin_resolution(struct target *target)
{
    if (!target->has_name || target->is_resolving)
        return;
    target->is_resolving = true;
    target->resolution.data = target;
    uv_queue_work(target->relay->config.loop, &target->resolution, resolve, on_resolved);
}

static struct target *find_or_add(struct relay *relay, const char *text)
{
    struct target *target;
    struct hive_address address;
    TAILQ_FOREACH(target, &relay->targets, link)
        if (strcmp(target->address, text) == 0)
            return target;
    target = hive_calloc(1, sizeof *target);
    target->relay = relay;
    relay->references++;
    snprintf(target->address, sizeof target->address, "%s", text);
    target->has_name =
        hive_address_parse(text, &address, NULL) || !parse_ip(&address, &target->socket_address);
    if (target->has_name)
        target->socket_address.ss_family = AF_UNSPEC;
    begin_resolution(target);
    TAILQ_INSERT_TAIL(&relay->targets, target, link);
    return target;
}

static void watch_silence(struct connection *connection);

void relay_set_targets(struct relay *relay, const struct relay_target *targets, size_t count)
{
    struct target *target, *next;
    struct connection *connection;
    TAILQ_FOREACH(target, &relay->targets, link)
        target->is_listed = false;
    for (size_t i = 0; i < count; i++) {
        target = find_or_add(relay, targets[i].address);
        target->is_listed = true;
        target->is_backup = targets[i].is_backup;
    }
    for (target = TAILQ_FIRST(&relay->targets); target; target = next) {
        next = TAILQ_NEXT(target, link);
        if (target->is_probed && !target->is_listed)
            close_socket(&target->probe, true, on_probe_closed);
        drop_if_unused(target);
    }
    LIST_FOREACH(connection, &relay->connections, link)
        if (connection->is_connected && !connection->is_closing)
            watch_silence(connection);
}

void relay_each_draining(const struct relay *relay, void (*visit)(const char *address, void *context),
                         void *context)
{
    const struct target *target;
    TAILQ_FOREACH(target, &relay->targets, link)
        if (!target->is_listed && target->connections)
            visit(target->address, context);
}

const char *relay_failing_target(const struct relay *relay, int *code)
{
    for (const struct target *target = TAILQ_FIRST(&relay->targets); target && relay->is_failing;
         target = TAILQ_NEXT(target, link))
        if (target->is_listed && target->failed_ms) {
            *code = target->failure;
            return target->address;
        }
    return NULL;
}

enum rank { RANK_GOOD, RANK_BACKUP, RANK_FAILED, RANK_UNUSABLE };

static enum rank rank_of(const struct target *target, uint64_t now_ms)
{
    uint64_t quiet_ms = target->failed_ms ? now_ms - target->failed_ms : UINT64_MAX;
    if (!target->is_listed || quiet_ms < RETRY_MS)
        return RANK_UNUSABLE;
    if (quiet_ms < AVOID_MS)
        return RANK_FAILED;
    return target->is_backup ? RANK_BACKUP : RANK_GOOD;
}

/* Returns the least recently used target of the best rank, and makes it the most recently used. Returns NULL
 * if no target is usable. */
static struct target *pick(struct relay *relay, uint64_t now_ms)
{
    struct target *best = NULL;
    enum rank best_rank = RANK_UNUSABLE;
    for (struct target *target = TAILQ_FIRST(&relay->targets); target && best_rank != RANK_GOOD;
         target = TAILQ_NEXT(target, link)) {
        enum rank rank = rank_of(target, now_ms);
        if (rank < best_rank) {
            best = target;
            best_rank = rank;
        }
    }
    if (!best)
        return NULL;
    if (best->failed_ms) /* one client at a time finds out whether the target is back */
        best->failed_ms = now_ms;
    TAILQ_REMOVE(&relay->targets, best, link);
    TAILQ_INSERT_TAIL(&relay->targets, best, link);
    return best;
}

/* ---- closing ---- */

static void try_next(struct connection *connection);

static void on_closed(uv_handle_t *handle)
{
    struct connection *connection = handle->data;
    if (handle == (uv_handle_t *)&connection->server) {
        connection->target->connections--;
        drop_if_unused(connection->target);
        connection->target = NULL;
    }
    if (--connection->handles == 0) {
        LIST_REMOVE(connection, link);
        ++*connection->relay->config.room;
        release_relay(connection->relay);
        free(connection);
    } else if (!connection->is_closing) {
        try_next(connection);
    }
}

static void close_socket(uv_tcp_t *tcp, bool is_reset, uv_close_cb done)
{
    if (!uv_is_closing((uv_handle_t *)tcp) && (!is_reset || uv_tcp_close_reset(tcp, done)))
        uv_close((uv_handle_t *)tcp, done);
}

/* Closes both sockets of the connection, with a reset if `is_reset`. A failure is passed on as a reset, so
 * that nobody takes a part of a stream for all of it. */
static void close_connection(struct connection *connection, bool is_reset)
{
    if (connection->is_closing)
        return;
    connection->is_closing = true;
    uv_close((uv_handle_t *)&connection->timer, on_closed);
    close_socket(&connection->client, is_reset, on_closed);
    if (connection->target)
        close_socket(&connection->server, is_reset, on_closed);
}

/* Resets the timer's connection if the target's machine no longer acknowledges packets. A machine without
 * power sends no reset, and TCP itself gives up only after minutes. A program that is merely slow is safe
 * from this, since its kernel acknowledges. */
static void check_silence(uv_timer_t *timer)
{
    struct connection *connection = timer->data;
    struct tcp_info info = {0};
    socklen_t bytes = sizeof info;
    int descriptor;
    if (uv_fileno((uv_handle_t *)&connection->server, &descriptor) ||
        getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &bytes))
        return;
    bool has_lost_packets = info.tcpi_retransmits >= DOUBT_PACKETS || info.tcpi_probes >= DOUBT_PACKETS;
    if (has_lost_packets && info.tcpi_last_ack_recv >= DOUBT_SILENCE_MS)
        close_connection(connection, true);
}

/* Runs check_silence for the connection as long as its target is a former target or a backup. */
static void watch_silence(struct connection *connection)
{
    bool is_in_doubt = !connection->target->is_listed || connection->target->is_backup;
    bool is_watched = uv_is_active((uv_handle_t *)&connection->timer);
    if (is_in_doubt == is_watched)
        return;
    uv_tcp_keepalive(&connection->server, true, is_in_doubt ? DOUBT_KEEPALIVE_S : KEEPALIVE_S);
    if (is_in_doubt)
        uv_timer_start(&connection->timer, check_silence, DOUBT_CHECK_MS, DOUBT_CHECK_MS);
    else
        uv_timer_stop(&connection->timer);
}

/* ---- probes ---- */

static void on_probe_closed(uv_handle_t *handle)
{
    struct target *target = handle->data;
    target->is_probed = false;
    target->connections--;
    drop_if_unused(target);
}

static void end_probe(struct target *target, bool is_reached)
{
    if (uv_is_closing((uv_handle_t *)&target->probe))
        return;
    target->reach = is_reached ? REACHED : UNREACHED;
    if (!is_reached)
        begin_resolution(target);
    close_socket(&target->probe, is_reached, on_probe_closed);
}

static void on_probed(uv_connect_t *request, int status)
{
    end_probe(request->handle->data, status == 0);
}

/* Starts a trial connection to the target. With TCP_DEFER_ACCEPT, Linux delays the last packet of the
 * handshake. The reset comes first, so the target's program sees no connection. */
static void begin_probe(struct target *target)
{
    const struct sockaddr *address = (struct sockaddr *)&target->socket_address;
    int descriptor;
    if (uv_tcp_init_ex(target->relay->config.loop, &target->probe, address->sa_family))
        return;
    target->probe.data = target;
    target->probed_ms = uv_now(target->probe.loop);
    target->is_probed = true;
    target->connections++;
    if (uv_fileno((uv_handle_t *)&target->probe, &descriptor) == 0)
        setsockopt(descriptor, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){1}, sizeof(int));
    if (uv_tcp_connect(&target->probe_request, &target->probe, address, on_probed))
        end_probe(target, false);
}

bool relay_probe(struct relay *relay)
{
    uint64_t now_ms = uv_now(relay->config.loop);
    struct target *target, *next = NULL;
    bool is_all_reached = true;
    TAILQ_FOREACH(target, &relay->targets, link) {
        if (target->is_probed && now_ms - target->probed_ms >= relay->config.connect_ms)
            end_probe(target, false);
        if (!target->is_listed || target->is_backup)
            continue;
        is_all_reached &= target->reach != UNREACHED;
        uint64_t pause_ms = target->reach == REACHED ? relay->config.idle_ms : PROBE_PAUSE_MS;
        bool is_due = !target->is_probed && !target->is_resolving && now_ms - target->probed_ms >= pause_ms;
        if (is_due && (!next || target->probed_ms < next->probed_ms))
            next = target;
    }
    if (next)
        begin_probe(next);
    return is_all_reached;
}

/* ---- forwarding ---- */

static uv_stream_t *other_side(const uv_stream_t *stream)
{
    struct connection *connection = stream->data;
    return (uv_stream_t *)(stream == (uv_stream_t *)&connection->client ? &connection->server
                                                                        : &connection->client);
}

/* Stops reading from `from`, and passes the end of its stream on to the other side. The other direction
 * continues, as it may still carry the answer. Closes the connection once both directions have ended. */
static void end_direction(uv_stream_t *from)
{
    struct connection *connection = from->data;
    int descriptor;
    uv_read_stop(from);
    if (++connection->ended_directions == 2)
        close_connection(connection, false);
    else if (uv_fileno((uv_handle_t *)other_side(from), &descriptor) == 0)
        shutdown(descriptor, SHUT_WR);
}

static void lend_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    (void)suggested;
    const struct connection *connection = handle->data;
    *buffer = uv_buf_init(connection->relay->buffer, BUFFER_BYTES);
}

static void on_read(uv_stream_t *from, ssize_t bytes, const uv_buf_t *buffer);

static void on_written(uv_write_t *request, int status)
{
    const struct connection *connection = request->handle->data;
    uv_stream_t *from = other_side(request->handle);
    free(request);
    if (!connection->is_closing && (status || uv_read_start(from, lend_buffer, on_read)))
        end_direction(from);
}

static void write_later(uv_stream_t *from, const char *data, size_t bytes)
{
    struct pending_write *pending = hive_malloc(sizeof *pending + bytes);
    uv_buf_t rest = uv_buf_init(memcpy(pending->data, data, bytes), (unsigned)bytes);
    uv_read_stop(from);
    if (uv_write(&pending->request, other_side(from), &rest, 1, on_written)) {
        free(pending);
        end_direction(from);
    }
}

static void on_read(uv_stream_t *from, ssize_t bytes, const uv_buf_t *buffer)
{
    assert(uv_stream_get_write_queue_size(other_side(from)) == 0);
    if (bytes == UV_EOF)
        end_direction(from);
    else if (bytes < 0)
        close_connection(from->data, true);
    if (bytes <= 0)
        return;
    int written = uv_try_write(other_side(from), &(uv_buf_t){.base = buffer->base, .len = (size_t)bytes}, 1);
    if (written == UV_EAGAIN)
        written = 0;
    if (written < 0)
        end_direction(from);
    else if (written < bytes)
        write_later(from, buffer->base + written, (size_t)(bytes - written));
}

/* ---- connecting ---- */

/* Records that the connection's target has failed with `code`, and closes the socket to it. The next target
 * is tried when that socket is closed. */
static void fail_attempt(struct connection *connection, int code)
{
    connection->target->failure = code;
    uv_timer_stop(&connection->timer);
    connection->target->failed_ms = uv_now(connection->timer.loop);
    connection->target->reach = UNREACHED;
    begin_resolution(connection->target);
    close_socket(&connection->server, false, on_closed);
}

static void on_connected(uv_connect_t *request, int status)
{
    struct connection *connection = request->handle->data;
    if (uv_is_closing((uv_handle_t *)request->handle))
        return;
    if (status) {
        fail_attempt(connection, status);
        return;
    }
    uv_timer_stop(&connection->timer);
    connection->target->failed_ms = 0;
    connection->target->reach = REACHED;
    connection->target->probed_ms = uv_now(connection->timer.loop);
    connection->relay->is_failing = false;
    uv_tcp_nodelay(&connection->server, true);
    uv_tcp_keepalive(&connection->server, true, KEEPALIVE_S);
    connection->is_connected = true;
    watch_silence(connection);
    if (uv_read_start((uv_stream_t *)&connection->client, lend_buffer, on_read) ||
        uv_read_start((uv_stream_t *)&connection->server, lend_buffer, on_read))
        close_connection(connection, true);
}

static void on_timer(uv_timer_t *timer)
{
    struct connection *connection = timer->data;
    if (connection->target)
        fail_attempt(connection, UV_ETIMEDOUT);
    else
        try_next(connection);
}

static void try_next(struct connection *connection)
{
    const struct relay_config *config = &connection->relay->config;
    uint64_t now_ms = uv_now(config->loop);
    assert(!connection->target);
    if (now_ms >= connection->give_up_ms) {
        connection->relay->is_failing = true;
        close_connection(connection, true);
        return;
    }
    struct target *target = connection->target = pick(connection->relay, now_ms);
    uv_timer_start(&connection->timer, on_timer, target ? config->connect_ms : RETRY_MS, 0);
    if (!target)
        return;
    target->connections++;
    connection->handles++;
    uv_tcp_init(config->loop, &connection->server);
    connection->server.data = connection;
    int code = uv_tcp_connect(&connection->connect, &connection->server,
                              (struct sockaddr *)&target->socket_address, on_connected);
    if (code)
        fail_attempt(connection, code);
}

static void refuse(uv_stream_t *listener)
{
    uv_tcp_t *client = hive_malloc(sizeof *client);
    uv_tcp_init(listener->loop, client);
    uv_accept(listener, (uv_stream_t *)client);
    close_socket(client, true, free_handle);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct relay *relay = listener->data;
    if (status)
        return;
    if (*relay->config.room == 0) {
        refuse(listener);
        return;
    }
    struct connection *connection = hive_calloc(1, sizeof *connection);
    --*relay->config.room;
    relay->references++;
    LIST_INSERT_HEAD(&relay->connections, connection, link);
    connection->relay = relay;
    connection->give_up_ms = uv_now(listener->loop) + relay->config.wait_ms;
    connection->handles = 2;
    uv_tcp_init(listener->loop, &connection->client);
    uv_timer_init(listener->loop, &connection->timer);
    connection->client.data = connection->timer.data = connection;
    if (uv_accept(listener, (uv_stream_t *)&connection->client))
        close_connection(connection, true);
    else
        try_next(connection);
}

/* ---- the relay ---- */

struct relay *relay_create(const struct relay_config *config)
{
    struct relay *relay = hive_calloc(1, sizeof *relay);
    relay->config = *config;
    relay->references = 1;
    TAILQ_INIT(&relay->targets);
    return relay;
}

int relay_listen(struct relay *relay, int descriptor)
{
    if (relay->listener)
        return 0;
    int own = fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (own < 0)
        return -errno;
    relay->listener = hive_malloc(sizeof *relay->listener);
    uv_tcp_init(relay->config.loop, relay->listener);
    relay->listener->data = relay;
    int result = uv_tcp_open(relay->listener, own);
    if (result) {
        close(own);
    } else {
        uv_tcp_nodelay(relay->listener, true); /* accepted sockets inherit both */
        uv_tcp_keepalive(relay->listener, true, KEEPALIVE_S);
        result = uv_listen((uv_stream_t *)relay->listener, SOMAXCONN, on_connection);
    }
    if (result)
        relay_stop_listening(relay);
    return result;
}

void relay_stop_listening(struct relay *relay)
{
    if (relay->listener)
        uv_close((uv_handle_t *)relay->listener, free_handle);
    relay->listener = NULL;
}

bool relay_has_connections(const struct relay *relay)
{
    return !LIST_EMPTY(&relay->connections);
}

void relay_destroy(struct relay *relay)
{
    struct connection *connection;
    relay_stop_listening(relay);
    LIST_FOREACH(connection, &relay->connections, link)
        close_connection(connection, true);
    relay_set_targets(relay, NULL, 0);
    release_relay(relay);
}
