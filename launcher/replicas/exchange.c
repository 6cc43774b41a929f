/* On the socket, a message is a byte with the number of its sender (from 1), then its JSON, and then a
 * NUL. */
#include "replicas/exchange.h"

#include <errno.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

static int open_socket(int replica, struct sockaddr_un *address)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(address->sun_path, sizeof address->sun_path, "r%d.sock", replica + 1);
    return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

static void take(void *context, const char *data, size_t bytes)
{
    struct exchange *exchange = context;
    if (bytes > 1 && *data >= 1 && *data <= exchange->count)
        network_take(exchange->network, *data - 1, exchange->self, data + 1, bytes - 1);
}

/* Returns true if the slot `*channel` is unused. A channel that has ended is closed first. */
static bool is_free(struct channel **channel)
{
    if (*channel && channel_has_ended(*channel))
        channel_close(channel);
    return !*channel;
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct exchange *exchange = poll->data;
    int file = accept4(exchange->listener, NULL, NULL, SOCK_CLOEXEC), at = 0;
    (void)status, (void)events;
    if (file < 0)
        return;
    while (at < 2 * HIVE_QUEENS && !is_free(&exchange->incoming[at]))
        at++;
    if (at < 2 * HIVE_QUEENS)
        exchange->incoming[at] = channel_open(poll->loop, file, '\0', take, exchange);
    else
        close(file);
}

int exchange_open(struct exchange *exchange, uv_loop_t *loop, struct hive_error *error)
{
    struct sockaddr_un address;
    int file = exchange->listener = open_socket(exchange->self, &address);
    unlink(address.sun_path);
    if (file < 0 || bind(file, (struct sockaddr *)&address, sizeof address) || listen(file, HIVE_QUEENS))
        return hive_error_set(error, -errno, "cannot listen on %s: %s", address.sun_path, strerror(errno));
    uv_poll_init(loop, &exchange->poll, file);
    exchange->poll.data = exchange;
    return uv_poll_start(&exchange->poll, UV_READABLE, on_connection);
}

static struct channel *connect_to(uv_loop_t *loop, int replica)
{
    struct sockaddr_un address;
    int file = open_socket(replica, &address);
    if (file < 0)
        return NULL;
    if (connect(file, (struct sockaddr *)&address, sizeof address) == 0)
        return channel_open(loop, file, '\0', NULL, NULL);
    close(file);
    return NULL;
}

void exchange_send(struct exchange *exchange, int to, const char *data, size_t bytes)
{
    struct channel **channel = &exchange->outgoing[to];
    struct hive_buffer message = {0};
    hive_buffer_format(&message, "%c%.*s", exchange->self + 1, (int)bytes, data);
    if (*channel)
        channel_write(*channel, message.data, message.size);
    if (is_free(channel)) { /* only a write shows that the node was restarted */
        *channel = connect_to(exchange->poll.loop, to);
        if (*channel)
            channel_write(*channel, message.data, message.size);
    }
    hive_buffer_finish(&message);
}
