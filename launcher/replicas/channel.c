/* A channel polls its descriptor itself, because a stream of libuv cannot be read to its end at once. */
#include "replicas/channel.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/memory.h"

#define READ_BYTES     65536
#define TURN_DATAGRAMS 16 /* then other channels have their turn */
#define DRAIN_READS    256

struct channel {
    uv_poll_t poll;
    int file, separator;
    channel_take *take;
    void *context;
    /* The incomplete message that is being read, or the bytes that wait to be written. */
    struct hive_buffer buffer;
    struct sockaddr_in peer;
    bool has_ended;
};

static void end(struct channel *channel)
{
    if (!channel->has_ended)
        uv_poll_stop(&channel->poll);
    channel->has_ended = true;
}

static bool read_datagram(struct channel *channel)
{
    char data[READ_BYTES];
    struct sockaddr_in from = {0};
    socklen_t from_bytes = sizeof from;
    ssize_t bytes = recvfrom(channel->file, data, sizeof data, 0, (struct sockaddr *)&from, &from_bytes);
    if (bytes < 0)
        return false;
    if (!channel->peer.sin_port)
        channel->peer = from;
    bool is_peer =
        from.sin_port == channel->peer.sin_port && from.sin_addr.s_addr == channel->peer.sin_addr.s_addr;
    channel->take(channel->context, is_peer ? data : NULL, (size_t)bytes);
    return true;
}

/* Reads once from a pipe or stream socket, and passes each complete message to the callback. Returns false if
 * there was nothing to read yet. */
static bool read_stream(struct channel *channel)
{
    struct hive_buffer *buffer = &channel->buffer;
    size_t taken = 0, searched = buffer->size;
    ssize_t bytes = read(channel->file, hive_buffer_reserve(buffer, READ_BYTES), READ_BYTES);
    if (bytes < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    buffer->size += bytes > 0 ? (size_t)bytes : 0;
    while (taken < buffer->size && !channel->has_ended) {
        const char *next = memchr(buffer->data + searched, channel->separator, buffer->size - searched);
        if (!next && bytes > 0 && buffer->size - taken <= CHANNEL_BYTES)
            break;
        size_t until = next ? (size_t)(next - buffer->data) : buffer->size;
        channel->take(channel->context, buffer->data + taken, until - taken);
        taken = searched = until + (next != NULL);
    }
    hive_buffer_consume(buffer, taken);
    if (bytes <= 0)
        end(channel);
    return true;
}

static void read_some(struct channel *channel, int reads)
{
    bool has_more = true;
    while (has_more && reads-- > 0 && !channel->has_ended)
        has_more = channel->separator == CHANNEL_DATAGRAMS ? read_datagram(channel) : read_stream(channel);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct channel *channel = poll->data;
    (void)events;
    read_some(channel, channel->separator == CHANNEL_DATAGRAMS ? TURN_DATAGRAMS : 1);
    if (status < 0)
        end(channel);
}

static void on_writable(uv_poll_t *poll, int status, int events)
{
    struct channel *channel = poll->data;
    (void)status, (void)events;
    ssize_t bytes = write(channel->file, channel->buffer.data, channel->buffer.size);
    if (bytes > 0)
        hive_buffer_consume(&channel->buffer, (size_t)bytes);
    if (bytes < 0 && errno != EAGAIN && errno != EINTR)
        end(channel);
    else
        uv_poll_start(poll, channel->buffer.size ? UV_WRITABLE : 0, on_writable);
}

struct channel *channel_open(uv_loop_t *loop, int file, int separator, channel_take *take, void *context)
{
    struct channel *channel = hive_malloc(sizeof *channel);
    *channel = (struct channel){.file = file, .separator = separator, .take = take, .context = context};
    uv_poll_init(loop, &channel->poll, file);
    channel->poll.data = channel;
    if (take)
        uv_poll_start(&channel->poll, UV_READABLE, on_readable);
    return channel;
}

static void on_closed(uv_handle_t *poll)
{
    struct channel *channel = poll->data;
    hive_buffer_finish(&channel->buffer);
    free(channel);
}

void channel_close(struct channel **channel)
{
    if (!*channel)
        return;
    end(*channel);
    uv_close((uv_handle_t *)&(*channel)->poll, on_closed);
    close((*channel)->file);
    *channel = NULL;
}

bool channel_write(struct channel *channel, const char *data, size_t bytes)
{
    size_t waiting = channel->buffer.size;
    if (channel->separator == CHANNEL_DATAGRAMS)
        return sendto(channel->file, data, bytes, 0, (struct sockaddr *)&channel->peer,
                      sizeof channel->peer) >= 0;
    if (channel->has_ended)
        return true;
    if (waiting + bytes > CHANNEL_BYTES)
        return false;
    hive_buffer_append(&channel->buffer, data, bytes);
    hive_buffer_append(&channel->buffer, &(char){(char)channel->separator}, 1);
    if (!waiting)
        on_writable(&channel->poll, 0, UV_WRITABLE);
    return true;
}

void channel_drain(struct channel *channel)
{
    if (channel)
        read_some(channel, DRAIN_READS);
}

bool channel_has_ended(const struct channel *channel)
{
    return channel->has_ended;
}
