/* Clients must never use up what the cluster needs, so a node has a limited number of connections, and three
 * rules prevent idle or slow clients from occupying them:
 *
 *   - A new connection is always accepted. If there is no room, one without a request is closed, or one whose
 *     client does not read the answers to its health checks.
 *   - Requests of clients may occupy only a part of the connections. The others are reserved for the nodes of
 *     the cluster. If that part is full, the slowest client makes room. Clients without a token get half of
 *     it, since they can be busy without being slow.
 *   - Slow clients are disconnected: the head of a request must arrive within `progress_timeout_ms`, and
 *     after that, the client must keep sending or receiving. */
#include "httpd/connections.h"

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/queue.h>

#include "hive/limits.h"
#include "hive/memory.h"
#include "httpd/request.h"
#include "httpd/server.h"

/* Maximum time of a connection in each phase, in units of `progress_timeout_ms`; 0: unlimited. */
static const int timeouts[CONNECTION_PHASES] = {
    [CONNECTION_REFUSED] = 1,   [CONNECTION_HEAD] = 1,      [CONNECTION_IDLE] = 3,
    [CONNECTION_PEER_IDLE] = 3, [CONNECTION_RECEIVING] = 1, [CONNECTION_SENDING] = 3,
};

/* A connection is not closed to make room during this time, because a request may be arriving. */
#define GRACE_MS 50
/* One in this many connections is kept for other nodes that send a request now and then. */
#define PEERS_KEPT_PART 8
/* One in this many connections is never a stream of HTTP/2. */
#define SOCKETS_ONLY_PART 16
/* A connection that has no answer after this time is suspended. To suspend and resume it takes three system
 * calls, which is a fifth of a leader's time for a small write. */
#define HELD_MS 50

void connections_init(struct connections *connections, int limit, int64_t progress_timeout_ms)
{
    for (int phase = 0; phase < CONNECTION_PHASES; phase++)
        TAILQ_INIT(&connections->phases[phase]);
    connections->limit = limit;
    connections->client_limit = (size_t)(limit - limit / HIVE_CONNECTIONS_RESERVED_PART);
    connections->progress_timeout_ms = progress_timeout_ms;
    connections->next_due_ms = INT64_MAX;
}

static void add_connection(struct connection *connection)
{
    struct connections *connections = &connection->server->connections;
    connection->due_ms = INT64_MAX;
    connection->since_ms = server_now_ms(connection->server);
    connection->phase = CONNECTION_HEAD;
    TAILQ_INSERT_TAIL(&connections->phases[CONNECTION_HEAD], connection, link);
    connections->counts[CONNECTION_HEAD]++;
}

struct connection *connection_create(struct hive_server *server, int socket, struct hive_tls *tls)
{
    struct connection *connection = hive_calloc(1, sizeof *connection);
    connection->server = server;
    connection->socket = socket;
    connection->tls = tls;
    connection->transport = connection->tls ? hive_tls_socket(connection->tls) : connection->socket;
    connection->context =
        server->context_of ? server->context_of(server->context, connection->transport) : server->context;
    add_connection(connection);
    return connection;
}

static void leave_phase(struct connection *connection)
{
    struct connections *connections = &connection->server->connections;
    TAILQ_REMOVE(&connections->phases[connection->phase], connection, link);
    connections->counts[connection->phase]--;
}

void connection_destroy(struct connection *connection)
{
    struct hive_server *server = connection->server;
    assert(!connection->request);
    leave_phase(connection);
    /* Until the rest of the answer was sent, it needs descriptors that `limit` no longer counts. */
    hive_tls_release(connection->tls,
                     server->tls_count <= (unsigned)(server->connections.limit + server->connections.exempt));
    request_free(connection->spare);
    free(connection);
}

/* Streams begin much faster than sockets are accepted, and would win every place that becomes free. So the
 * last ones are only for sockets. */
bool connections_admit_shared(struct connections *connections, int64_t now_ms)
{
    while (connections_count(connections) >= connections->limit - connections->limit / SOCKETS_ONLY_PART) {
        struct connection *idle = connections_find_idle(connections, now_ms);
        if (!idle)
            return false;
        connection_close(idle);
    }
    return true;
}

void connection_init_shared(struct connection *connection, const struct connection *owner)
{
    *connection = (struct connection){.server = owner->server,
                                      .context = owner->context,
                                      .socket = -1,
                                      .tls = owner->tls,
                                      .transport = owner->transport};
    add_connection(connection);
}

void connection_finish_shared(struct connection *connection)
{
    leave_phase(connection);
}

void connection_enter(struct connection *connection, enum connection_phase phase)
{
    struct connections *connections = &connection->server->connections;
    if (connection->is_watched && phase < CONNECTION_RECEIVING) {
        epoll_ctl(connection->server->hangups, EPOLL_CTL_DEL, connection->socket, NULL);
        connection->is_watched = connection->is_abandoned = false;
    }
    if (connection->phase == CONNECTION_CLOSING)
        return; /* it cannot be reopened */
    leave_phase(connection);
    connection->phase = phase;
    connection->since_ms = server_now_ms(connection->server);
    connection->moved_bytes = 0;
    TAILQ_INSERT_TAIL(&connections->phases[phase], connection, link);
    connections->counts[phase]++;
}

void connection_close(struct connection *connection)
{
    assert(!connection->is_suspended);
    connection->protocol->close(connection);
    connection_enter(connection, CONNECTION_CLOSING);
}

void connection_hold(struct connection *connection)
{
    if (connection->protocol->is_shared)
        connection_suspend(connection, INT64_MAX, false);
    else
        connection_enter(connection, CONNECTION_HANDLED);
}

bool connection_is_held(struct connection *connection)
{
    if (connection->phase != CONNECTION_HANDLED)
        return false;
    if (server_now_ms(connection->server) - connection->since_ms >= HELD_MS)
        connection_suspend(connection, INT64_MAX, false);
    return true;
}

void connection_suspend(struct connection *connection, int64_t due_ms, bool is_watched)
{
    struct hive_server *server = connection->server;
    if (connection->phase == CONNECTION_CLOSING)
        return; /* nothing would resume it */
    if (is_watched && !connection->is_watched && !connection->protocol->is_shared) {
        /* Reported once, because a client that has closed its side does not come back. If the system has no
         * memory for this, the connection stays until a write to it fails. */
        struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = connection};
        connection->is_watched = epoll_ctl(server->hangups, EPOLL_CTL_ADD, connection->socket, &event) == 0;
    }
    connection->protocol->suspend(connection);
    connection->is_suspended = true;
    connection->due_ms = due_ms;
    if (due_ms < server->connections.next_due_ms)
        server->connections.next_due_ms = due_ms;
    connection_enter(connection, CONNECTION_WAITING);
}

void connection_resume(struct connection *connection)
{
    if (!connection->is_suspended && connection->phase != CONNECTION_HANDLED)
        return;
    connection_enter(connection, CONNECTION_SENDING);
    connection->protocol->resume(connection);
    connection->is_suspended = false;
    connection->due_ms = INT64_MAX;
    server_run_soon(connection->server);
}

int connections_count(const struct connections *connections)
{
    int count = 0;
    for (int phase = 0; phase < CONNECTION_CLOSING; phase++)
        count += connections->counts[phase];
    return count - connections->exempt;
}

/* The connection that has been in this phase for longest, unless a request may be arriving. */
static struct connection *find_oldest(struct connections *connections, enum connection_phase phase,
                                      int64_t now_ms)
{
    struct connection *oldest = TAILQ_FIRST(&connections->phases[phase]);
    return oldest && now_ms - oldest->since_ms >= GRACE_MS ? oldest : NULL;
}

/* The system takes the answer to a health check at once, unless earlier ones were not read. */
static struct connection *find_unread_health_check(struct connections *connections, int64_t now_ms)
{
    struct connection *each;
    TAILQ_FOREACH(each, &connections->phases[CONNECTION_SENDING], link) {
        if (now_ms - each->since_ms < GRACE_MS)
            return NULL;
        if (each->request && !each->request->is_client && !each->request->is_exempt &&
            !request_is_trusted(each->request))
            return each;
    }
    return NULL;
}

struct connection *connections_find_idle(struct connections *connections, int64_t now_ms)
{
    struct connection *idle;
    for (enum connection_phase phase = 0; phase < CONNECTION_PEER_IDLE; phase++) {
        if ((idle = find_oldest(connections, phase, now_ms)))
            return idle;
        /* If there are very many connections without requests, wait until one of them can be closed. */
        if (connections->counts[phase] > connections->limit / 4)
            return NULL;
    }
    if ((idle = find_unread_health_check(connections, now_ms)))
        return idle;
    /* Some are kept if all others are busy. Otherwise clients that never wait would cut off the leader. */
    return connections->counts[CONNECTION_PEER_IDLE] > connections->limit / PEERS_KEPT_PART
               ? find_oldest(connections, CONNECTION_PEER_IDLE, now_ms)
               : NULL;
}

/* True if its request can make room for that of another client, which may be one without a token. */
static bool can_make_room(const struct connection *connection, bool is_anonymous)
{
    return connection->request && (connection->request->is_anonymous || !is_anonymous);
}

bool connections_cut_slow_readers(struct connections *connections, int64_t now_ms, size_t bytes,
                                  bool is_anonymous)
{
    struct connection *next;
    size_t cut_bytes = 0;
    for (struct connection *each = TAILQ_FIRST(&connections->phases[CONNECTION_SENDING]);
         each && cut_bytes < bytes; each = next) {
        next = TAILQ_NEXT(each, link);
        if (now_ms - each->since_ms < connections->progress_timeout_ms / 10)
            break;
        if (can_make_room(each, is_anonymous) && each->request->answer_bytes > HIVE_SMALL_BODY_BYTES) {
            cut_bytes += each->request->answer_bytes;
            connection_close(each);
        }
    }
    return cut_bytes >= bytes;
}

/* Such requests are not limited to the half of clients without a token, who could otherwise keep drones from
 * registering. */
static struct connection *find_request_of_drone(struct connections *connections, size_t body_bytes)
{
    struct connection *each;
    TAILQ_FOREACH(each, &connections->phases[CONNECTION_RECEIVING], link)
        if (each->request && each->request->access.credential == CREDENTIAL_DRONE &&
            each->request->is_client && each->request->body.size >= body_bytes)
            return each;
    return NULL;
}

static struct connection *find_slow_client(struct connections *connections, int64_t now_ms, size_t body_bytes,
                                           bool is_anonymous)
{
    static const enum connection_phase phases[] = {CONNECTION_RECEIVING, CONNECTION_SENDING};
    struct connection *each;
    for (int i = 0; i < 2; i++)
        TAILQ_FOREACH(each, &connections->phases[phases[i]], link) {
            if (now_ms - each->since_ms < connections->progress_timeout_ms / 10)
                break;
            if (can_make_room(each, is_anonymous) && each->request->is_client &&
                each->request->body.size >= body_bytes)
                return each;
        }
    return NULL;
}

bool connections_cut_slow_client(struct connections *connections, int64_t now_ms, size_t body_bytes,
                                 const struct hive_request *request)
{
    struct connection *found = find_slow_client(connections, now_ms, body_bytes, request->is_anonymous);
    if (!found && request->access.credential == CREDENTIAL_FULL)
        found = find_request_of_drone(connections, body_bytes);
    if (found)
        connection_close(found);
    return found;
}

/* True if enough bytes were transferred since the last check. The first check
 * counts all earlier bytes, too. */
static bool makes_progress(struct connection *connection, int64_t now_ms)
{
    if (connection->phase < CONNECTION_RECEIVING && connection->phase != CONNECTION_REFUSED)
        return false;
    uint64_t moved = connection->protocol->moved_bytes(connection), before = connection->moved_bytes;
    int64_t elapsed_ms = now_ms - connection->since_ms;
    connection->moved_bytes = moved;
    return moved == UINT64_MAX || moved - before >= (uint64_t)elapsed_ms * HIVE_MINIMUM_RATE / 1000;
}

static void check_phase(struct connections *connections, int phase, int64_t now_ms)
{
    struct connection_list *list = &connections->phases[phase];
    struct connection *oldest;
    while (timeouts[phase] && (oldest = TAILQ_FIRST(list)) &&
           now_ms - oldest->since_ms >= timeouts[phase] * connections->progress_timeout_ms) {
        if (makes_progress(oldest, now_ms)) {
            oldest->since_ms = now_ms;
            TAILQ_REMOVE(list, oldest, link);
            TAILQ_INSERT_TAIL(list, oldest, link);
        } else {
            connection_close(oldest);
        }
    }
}

void connections_check(struct connections *connections, int64_t now_ms)
{
    for (int phase = 0; phase < CONNECTION_PHASES; phase++)
        check_phase(connections, phase, now_ms);
    struct connection *held = TAILQ_FIRST(&connections->phases[CONNECTION_HANDLED]);
    if (held && now_ms - held->since_ms >= HELD_MS)
        server_run_soon(held->server); /* which calls connection_is_held */
    struct connection *parked;
    while ((parked = TAILQ_FIRST(&connections->phases[CONNECTION_PARKED])) && parked->due_ms <= now_ms) {
        connection_enter(parked, CONNECTION_WOKEN);
        server_run_soon(parked->server);
    }
    if (now_ms < connections->next_due_ms)
        return;
    connections->next_due_ms = INT64_MAX;
    struct connection *next;
    for (struct connection *each = TAILQ_FIRST(&connections->phases[CONNECTION_WAITING]); each; each = next) {
        next = TAILQ_NEXT(each, link);
        if (each->due_ms <= now_ms)
            connection_resume(each);
        else if (each->due_ms < connections->next_due_ms)
            connections->next_due_ms = each->due_ms;
    }
}

int64_t connections_next_check_ms(const struct connections *connections)
{
    const struct connection *parked = TAILQ_FIRST(&connections->phases[CONNECTION_PARKED]);
    int64_t next_ms = connections->next_due_ms;
    if (parked && parked->due_ms < next_ms)
        next_ms = parked->due_ms;
    const struct connection *held = TAILQ_FIRST(&connections->phases[CONNECTION_HANDLED]);
    if (held && held->since_ms + HELD_MS < next_ms)
        next_ms = held->since_ms + HELD_MS;
    for (int phase = 0; phase < CONNECTION_PHASES; phase++) {
        const struct connection *oldest = TAILQ_FIRST(&connections->phases[phase]);
        if (!oldest || !timeouts[phase])
            continue;
        int64_t end_ms = oldest->since_ms + timeouts[phase] * connections->progress_timeout_ms;
        if (end_ms < next_ms)
            next_ms = end_ms;
    }
    return next_ms;
}

void connections_resume_answered(struct connections *connections)
{
    struct connection *next;
    while ((next = TAILQ_FIRST(&connections->phases[CONNECTION_PARKED])) ||
           (next = TAILQ_FIRST(&connections->phases[CONNECTION_WOKEN])))
        connection_resume(next);
    for (struct connection *each = TAILQ_FIRST(&connections->phases[CONNECTION_WAITING]); each; each = next) {
        next = TAILQ_NEXT(each, link);
        if (request_is_ready(each->request))
            connection_resume(each);
    }
}
