/* Fuzzes a connection of HTTP/2: whatever follows the preface, all places and budgets are free at its end. */
#include <assert.h>
#include <netinet/in.h>
#include <nghttp2/nghttp2.h>
#include <sys/param.h>
#include <unistd.h>

#include "hive/memory.h"
#include "httpd/server.h"
#include "httpd/server_places.h"

#define PIECE_BYTES 61

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct hive_request *waiting[HIVE_CONNECTIONS];
static size_t waiting_count;

struct source {
    struct hive_stream *stream;
    size_t left;
};

static void echo(struct hive_request *request, void *context)
{
    size_t bytes;
    const char *body = hive_request_body(request, &bytes), *header = hive_request_header(request, "x");
    (void)context;
    if (header)
        hive_request_set_header(request, *header == 'c' ? "Connection" : "X", header);
    hive_request_reply(request, 200, "text/plain", body, bytes);
}

static void answer_later(struct hive_request *request, void *context)
{
    (void)context;
    waiting[waiting_count++] = request;
}

static ssize_t read_source(void *context, void *data, size_t bytes)
{
    struct source *source = context;
    bytes = MIN(MIN(bytes, source->left), 150);
    memset(data, 'x', bytes);
    source->left -= bytes;
    return (ssize_t)bytes;
}

static void stream(struct hive_request *request, void *context)
{
    struct source *source = hive_malloc(sizeof *source);
    bool is_endless = hive_request_query(request, "e");
    (void)context;
    source->left = 400;
    if (is_endless)
        request_exempt(request);
    const struct hive_stream_source reader = {.read = read_source,
                                              .closed = free,
                                              .context = source,
                                              .bytes = is_endless ? HIVE_STREAM_OPEN_ENDED : source->left};
    hive_request_reply_stream(request, 200, "text/plain", &reader, &source->stream);
}

static const struct hive_route routes[] = {
    {"POST", "/", echo, HIVE_ACCESS_PUBLIC, 100, "Answers at once"},
    {"GET", "/", answer_later, HIVE_ACCESS_PUBLIC, 0, "Answers after the next piece of input"},
    {"GET", "/s", stream, HIVE_ACCESS_PUBLIC, 0, "Streams"},
    {0},
};

static struct hive_server *start_server(uv_loop_t *loop)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct hive_server_config config = {.address = (const struct sockaddr *)&address,
                                              .address_bytes = sizeof address,
                                              .listen_socket = -1,
                                              .routes = routes,
                                              .connections = 16,
                                              .loop = loop};
    struct hive_server *server;
    if (hive_server_start(&config, &server, NULL))
        abort();
    return server;
}

static void run(uv_loop_t *loop)
{
    size_t due = waiting_count;
    uv_run(loop, UV_RUN_NOWAIT);
    uv_run(loop, UV_RUN_NOWAIT);
    for (size_t i = 0; i < due; i++)
        echo(waiting[--waiting_count], NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hive_server *server;
    uv_loop_t *loop = uv_default_loop();
    int ends[2];
    if (!server)
        server = start_server(loop);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends))
        abort();
    send(ends[0], NGHTTP2_CLIENT_MAGIC, NGHTTP2_CLIENT_MAGIC_LEN, MSG_NOSIGNAL);
    hive_server_take(server, ends[1]);
    for (size_t at = 0; at < size; at += PIECE_BYTES) {
        send(ends[0], data + at, MIN(size - at, PIECE_BYTES), MSG_NOSIGNAL);
        run(loop);
    }
    close(ends[0]);
    while (server->http2_sessions || server->unsent || connections_count(&server->connections))
        run(loop);
    assert(!server->connections.clients.used && !server->connections.exempt);
    assert(!server->answer_bytes.used && !server->client_body_bytes.used);
    return 0;
}
