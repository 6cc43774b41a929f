/* Faults act as they do on TCP: bytes are late, but never missing or out of order. A cut holds them back, and
 * a loss delays them by the time of their retransmissions. A sender is not read while its queue is full. */
#include "relay/link_relay.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/random.h"

#define CHUNK_BYTES 16384
/* The size limits of the queue of one direction, and of all queues. An empty queue always has room for a
 * chunk. */
#define QUEUE_BYTES     (1024UL * 1024)
#define ALL_BYTES       (32 * QUEUE_BYTES)
#define CONNECTIONS_MAX 8192
#define CHUNKS_IN_TURN  16  /* then other connections are served */
#define RESEND_MS       200 /* Linux's minimum retransmission timeout; it doubles each time */
#define EVENTS          64

/* The bytes of one read, until they are sent. A chunk without bytes marks the end of the stream. */
struct chunk {
    STAILQ_ENTRY(chunk) next;
    int64_t read_ms, due_ms;
    size_t bytes, sent;
    char data[];
};

/* One direction of a connection. */
struct flow {
    int source, sink;
    struct link rule;
    STAILQ_HEAD(, chunk) queue;
    size_t queued_bytes;
    bool has_ended;
};

struct connection {
    LIST_ENTRY(connection) next;
    struct flow flows[2];
    int64_t due_ms;
    bool has_hung_up;
};

struct link_relay {
    pthread_t thread;
    int epoll, wake;
    pthread_mutex_t lock; /* protects the members below */
    LIST_HEAD(, connection) connections;
    size_t count, queued_bytes;
    struct links links;
    bool is_ending;
};

static int64_t draw_delay_ms(const struct link *rule)
{
    int64_t delay_ms = rule->delay_ms;
    if (rule->jitter_ms)
        delay_ms += (int64_t)hive_random_below((uint64_t)rule->jitter_ms * 2 + 1) - rule->jitter_ms;
    for (int64_t wait_ms = RESEND_MS; rule->loss_percent > 0 && wait_ms < LINK_DELAY_MAX_MS; wait_ms *= 2) {
        if ((double)hive_random_below(1000000) >= rule->loss_percent * 10000)
            break;
        delay_ms += wait_ms;
    }
    return delay_ms;
}

static void drop_first(struct link_relay *relay, struct flow *flow)
{
    struct chunk *chunk = STAILQ_FIRST(&flow->queue);
    STAILQ_REMOVE_HEAD(&flow->queue, next);
    flow->queued_bytes -= sizeof *chunk + chunk->bytes;
    relay->queued_bytes -= sizeof *chunk + chunk->bytes;
    free(chunk);
}

/* Reads one chunk, or the end of the stream, from the flow's source, and queues it with the link's delay.
 * Returns false if there is nothing to read, or no room in the queue. */
static bool receive(struct link_relay *relay, struct flow *flow, int64_t now_ms)
{
    char data[CHUNK_BYTES];
    if (flow->has_ended || flow->queued_bytes >= QUEUE_BYTES ||
        (flow->queued_bytes && relay->queued_bytes >= ALL_BYTES))
        return false;
    ssize_t result = recv(flow->source, data, sizeof data, 0);
    if (result < 0 && errno == EAGAIN)
        return false;
    size_t bytes = result > 0 ? (size_t)result : 0;
    struct chunk *chunk = hive_calloc(1, sizeof *chunk + bytes);
    *chunk = (struct chunk){.read_ms = now_ms, .due_ms = now_ms + draw_delay_ms(&flow->rule), .bytes = bytes};
    memcpy(chunk->data, data, bytes);
    STAILQ_INSERT_TAIL(&flow->queue, chunk, next);
    flow->queued_bytes += sizeof *chunk + bytes;
    relay->queued_bytes += sizeof *chunk + bytes;
    flow->has_ended = !bytes;
    return true;
}

/* Sends the flow's chunks that are due, and lowers `*due_ms` to the time of the next chunk that is not.
 * Returns false if the receiver is gone. */
static bool deliver(struct link_relay *relay, struct flow *flow, int64_t now_ms, int64_t *due_ms)
{
    for (struct chunk *chunk; (chunk = STAILQ_FIRST(&flow->queue));) {
        if (chunk->due_ms > now_ms) {
            *due_ms = chunk->due_ms < *due_ms ? chunk->due_ms : *due_ms;
            break;
        }
        ssize_t sent = chunk->bytes ? send(flow->sink, chunk->data + chunk->sent, chunk->bytes - chunk->sent,
                                           MSG_NOSIGNAL)
                                    : shutdown(flow->sink, SHUT_WR);
        if (sent < 0)
            return errno == EAGAIN;
        chunk->sent += (size_t)sent;
        if (chunk->sent == chunk->bytes)
            drop_first(relay, flow);
    }
    return true;
}

/* Relays what is ready in both directions of the connection. Returns false if the connection is over. That
 * includes a connection that a node closes during a cut, since such connections would otherwise pile up. */
static bool serve(struct link_relay *relay, struct connection *connection, int64_t now_ms)
{
    bool is_open = false;
    connection->due_ms = INT64_MAX;
    for (struct flow *flow = connection->flows; flow < connection->flows + 2; flow++) {
        if (flow->rule.is_cut && connection->has_hung_up)
            return false;
        for (int turn = 0; !flow->rule.is_cut; turn++) {
            if (!deliver(relay, flow, now_ms, &connection->due_ms))
                return false;
            if (turn == CHUNKS_IN_TURN)
                connection->due_ms = now_ms;
            if (turn == CHUNKS_IN_TURN || !receive(relay, flow, now_ms))
                break;
        }
        is_open |= !flow->has_ended || flow->queued_bytes;
    }
    return is_open;
}

static void destroy(struct link_relay *relay, struct connection *connection)
{
    for (struct flow *flow = connection->flows; flow < connection->flows + 2; flow++) {
        while (!STAILQ_EMPTY(&flow->queue))
            drop_first(relay, flow);
        /* A new child may still have the socket open. */
        epoll_ctl(relay->epoll, EPOLL_CTL_DEL, flow->source, NULL);
        close(flow->source);
    }
    LIST_REMOVE(connection, next);
    relay->count--;
    free(connection);
}

/* Serves all connections that are due, and closes those that are over. Returns the milliseconds until the
 * next one is due, or -1 if none is. */
static int serve_all(struct link_relay *relay)
{
    int64_t now_ms = hive_clock_monotonic_ms(), due_ms = INT64_MAX;
    for (struct connection *connection = LIST_FIRST(&relay->connections), *after; connection;
         connection = after) {
        after = LIST_NEXT(connection, next);
        if (relay->is_ending || (connection->due_ms <= now_ms && !serve(relay, connection, now_ms)))
            destroy(relay, connection);
        else if (connection->due_ms < due_ms)
            due_ms = connection->due_ms;
    }
    return due_ms == INT64_MAX ? -1 : (int)(due_ms - now_ms);
}

static void *run(void *context)
{
    struct link_relay *relay = context;
    struct epoll_event events[EVENTS];
    int wait_ms = -1;
    for (bool is_ending = false; !is_ending;) {
        int count = epoll_wait(relay->epoll, events, EVENTS, wait_ms);
        pthread_mutex_lock(&relay->lock);
        for (int i = 0; i < count; i++) {
            struct connection *connection = events[i].data.ptr;
            if (connection) {
                connection->due_ms = 0;
                connection->has_hung_up |= (events[i].events & (EPOLLRDHUP | EPOLLHUP)) != 0;
            } else {
                eventfd_read(relay->wake, &(eventfd_t){0});
            }
        }
        wait_ms = serve_all(relay);
        is_ending = relay->is_ending;
        pthread_mutex_unlock(&relay->lock);
    }
    return NULL;
}

/* ---- for other threads ---- */

struct link_relay *link_relay_create(void)
{
    int epoll = epoll_create1(EPOLL_CLOEXEC), wake = epoll < 0 ? -1 : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (wake < 0) {
        if (epoll >= 0)
            close(epoll);
        return NULL;
    }
    struct link_relay *relay = hive_calloc(1, sizeof *relay);
    *relay = (struct link_relay){.epoll = epoll, .wake = wake};
    pthread_mutex_init(&relay->lock, NULL);
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, wake, &(struct epoll_event){.events = EPOLLIN}) ||
        pthread_create(&relay->thread, NULL, run, relay))
        abort(); /* out of memory */
    return relay;
}

void link_relay_destroy(struct link_relay *relay)
{
    pthread_mutex_lock(&relay->lock);
    relay->is_ending = true;
    pthread_mutex_unlock(&relay->lock);
    eventfd_write(relay->wake, 1);
    pthread_join(relay->thread, NULL);
    pthread_mutex_destroy(&relay->lock);
    close(relay->epoll);
    close(relay->wake);
    links_finish(&relay->links);
    free(relay);
}

/* Gives the flow the faults that `links` has for its direction. Queued bytes get the new delay, so that
 * healing a link takes no time. */
static void apply_rule(const struct links *links, struct flow *flow)
{
    static const struct link healthy;
    const struct link *found = links_find(links, flow->rule.from, flow->rule.to),
                      *rule = found ? found : &healthy;
    flow->rule.is_cut = rule->is_cut || rule->loss_percent >= 100;
    flow->rule.delay_ms = rule->delay_ms;
    flow->rule.jitter_ms = rule->jitter_ms;
    flow->rule.loss_percent = rule->loss_percent;
    for (struct chunk *chunk = STAILQ_FIRST(&flow->queue); chunk; chunk = STAILQ_NEXT(chunk, next))
        chunk->due_ms = chunk->read_ms + draw_delay_ms(rule);
}

void link_relay_add(struct link_relay *relay, const int sockets[2], const char *const names[2])
{
    struct connection *connection = hive_calloc(1, sizeof *connection);
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.ptr = connection};
    pthread_mutex_lock(&relay->lock);
    LIST_INSERT_HEAD(&relay->connections, connection, next);
    bool has_room = ++relay->count <= CONNECTIONS_MAX;
    for (int i = 0; i < 2; i++) {
        struct flow *flow = &connection->flows[i];
        *flow = (struct flow){.source = sockets[i], .sink = sockets[1 - i]};
        STAILQ_INIT(&flow->queue);
        snprintf(flow->rule.from, sizeof flow->rule.from, "%s", names[i]);
        snprintf(flow->rule.to, sizeof flow->rule.to, "%s", names[1 - i]);
        apply_rule(&relay->links, flow);
        if (has_room && epoll_ctl(relay->epoll, EPOLL_CTL_ADD, sockets[i], &event))
            abort(); /* out of memory */
    }
    if (!has_room)
        destroy(relay, connection);
    pthread_mutex_unlock(&relay->lock);
}

void link_relay_set(struct link_relay *relay, const struct links *links)
{
    pthread_mutex_lock(&relay->lock);
    links_finish(&relay->links);
    relay->links.count = links->count;
    if (links->count)
        relay->links.items = (void *)hive_memdup(links->items, links->count * sizeof *links->items);
    for (struct connection *each = LIST_FIRST(&relay->connections); each; each = LIST_NEXT(each, next)) {
        apply_rule(links, &each->flows[0]);
        apply_rule(links, &each->flows[1]);
        each->due_ms = 0;
    }
    pthread_mutex_unlock(&relay->lock);
    eventfd_write(relay->wake, 1);
}
