/* Drives the protocols from a libuv loop, accepts connections, and stops without losing an answer.
 *
 * The protocols run in an idle callback. The loop calls it once per turn, before it waits for events, and
 * does not wait while the callback is active. It is active only if there is something to do. */
#include "httpd/server.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "hive/error.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "httpd/http1.h"
#include "httpd/http2.h"
#include "httpd/request.h"
#include "httpd/request_head.h"
#include "security/tls.h"

/* Maximum number of connections accepted in one turn, so that existing ones are served in between. */
#define ACCEPTED_AT_ONCE 32
/* Delay before accepting again if there was no room, or no descriptor or memory. */
#define RETRY_MS 10
/* Time of a turn for the handlers of clients' requests; others have more shares. */
#define TURN_NS ((uint64_t)10 * 1000 * 1000)
/* Maximum size of the answers started in one turn. The system copies up to some megabytes of each at once. */
#define TURN_BYTES ((size_t)2 * 1024 * 1024)

/* ---- the listening socket ---- */

/* Room for "[host]:port" or for the path of a Unix socket. */
#define TEXT_BYTES (HIVE_ADDRESS_BYTES + 16)

static const char *socket_path(const struct sockaddr *address)
{
    return address->sa_family == AF_UNIX ? ((const struct sockaddr_un *)(const void *)address)->sun_path
                                         : NULL;
}

static void address_text(const struct sockaddr *address, socklen_t address_bytes, char text[TEXT_BYTES])
{
    char host[HIVE_ADDRESS_BYTES], port[16];
    if (socket_path(address))
        snprintf(text, TEXT_BYTES, "%s", socket_path(address));
    else if (getnameinfo(address, address_bytes, host, sizeof host, port, sizeof port,
                         NI_NUMERICHOST | NI_NUMERICSERV))
        snprintf(text, TEXT_BYTES, "address family %d", address->sa_family);
    else
        snprintf(text, TEXT_BYTES, address->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

static const char *advice(int error_number)
{
    switch (error_number) {
    case EADDRINUSE:
        return "another program uses this address: stop it, or choose another port";
    case EADDRNOTAVAIL:
        return "this machine does not have this address: choose one that it has";
    case EACCES:
        return "not allowed: choose a port from 1024 up, or a directory you can write to";
    default:
        return strerror(error_number);
    }
}

/* Removes the socket file of a server that has ended. Otherwise bind() fails. */
static int remove_old_socket(const char *path, struct hive_error *error)
{
    struct stat status;
    if (lstat(path, &status))
        return 0;
    if (!S_ISSOCK(status.st_mode))
        return hive_error_set(error, -EEXIST,
                              "cannot listen on %s: the file exists and is not a socket: remove it", path);
    if (unlink(path) && errno != ENOENT)
        return hive_error_set(error, -errno, "cannot remove the old socket %s: %s", path, strerror(errno));
    return 0;
}

static int set_options(int descriptor, int family)
{
    int one = 1;
    if (family == AF_UNIX)
        /* bind() gives the file the mode of the socket, so it is never accessible to others. */
        return fchmod(descriptor, 0600);
    if (family == AF_INET6 && setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof one))
        return -1;
    /* Otherwise the port of a server that has just ended is blocked for a minute. */
    return setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
}

/* Binds and listens. Returns 0, or a negative errno and a message that names the address. */
static int listener_open(struct hive_server *server, const struct sockaddr *address, socklen_t address_bytes,
                         struct hive_error *error)
{
    char text[TEXT_BYTES];
    const char *path = socket_path(address);
    int descriptor, result;
    if (path && (result = remove_old_socket(path, error)))
        return result;
    descriptor = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0 || set_options(descriptor, address->sa_family) ||
        bind(descriptor, address, address_bytes) || listen(descriptor, SOMAXCONN)) {
        result = -errno;
        address_text(address, address_bytes, text);
        hive_error_set(error, result, "cannot listen on %s: %s", text, advice(-result));
        if (descriptor >= 0)
            close(descriptor);
        return result;
    }
    server->listener = descriptor;
    server->listener_path = hive_strdup(path);
    return 0;
}

/* Uses a socket that is bound and listening already. Returns -EINVAL if it is not. */
static int listener_adopt(struct hive_server *server, int descriptor, struct hive_error *error)
{
    int listens = 0, flags = fcntl(descriptor, F_GETFL);
    socklen_t bytes = sizeof listens;
    if (flags < 0 || getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &listens, &bytes) || !listens ||
        fcntl(descriptor, F_SETFL, flags | O_NONBLOCK))
        return hive_error_set(
            error, -EINVAL, "descriptor %d is not a listening socket: pass one that is, or -1 and an address",
            descriptor);
    server->listener = descriptor;
    return 0;
}

/* The port, or 0 if there is none. */
static uint16_t listener_port(int listener)
{
    struct sockaddr_storage address = {0};
    socklen_t bytes = sizeof address;
    getsockname(listener, (struct sockaddr *)&address, &bytes);
    if (address.ss_family == AF_INET)
        return ntohs(((struct sockaddr_in *)&address)->sin_port);
    if (address.ss_family == AF_INET6)
        return ntohs(((struct sockaddr_in6 *)&address)->sin6_port);
    return 0;
}

static void listener_close(struct hive_server *server)
{
    if (server->listener_path)
        unlink(server->listener_path);
    close(server->listener);
    server->listener = -1;
}

/* ---- new connections ---- */

/* Accepts one connection. Returns 0 or a negative errno. -EBUSY: there is no room at the moment. */
static int accept_one(struct hive_server *server)
{
    struct connection *idle = NULL;
    if (connections_count(&server->connections) >= server->connections.limit) {
        idle = connections_find_idle(&server->connections, server_now_ms(server));
        if (!idle)
            return -EBUSY;
    }
    int fd = accept4(server->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return -errno;
    if (idle)
        connection_close(idle);
    hive_server_take(server, fd);
    return 0;
}

void hive_server_take(struct hive_server *server, int socket)
{
    struct hive_tls *tls = NULL;
    int one = 1;
    if (server->port)
        setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (server->uses_tls) {
        /* A closed connection keeps its descriptors for the rest of its answer only while there is room. */
        if (server->tls_count >= (unsigned)(server->connections.limit + server->connections.exempt))
            tls_end_oldest_flush(&server->tls_count);
        tls = hive_tls_start(server->loop, socket, NULL, &server->tls_count, &socket);
        if (!tls)
            return;
    }
    if (server->http2)
        http2_take(connection_create(server, socket, tls));
    else
        http1_take(connection_create(server, socket, tls));
    server_run_soon(server);
}

static void check_time(uv_timer_t *timer);

static void set_timer(struct hive_server *server)
{
    int64_t next_ms = connections_next_check_ms(&server->connections), now_ms = server_now_ms(server);
    if (server->listen_retry_ms < next_ms)
        next_ms = server->listen_retry_ms;
    if (server->flush_end_ms < next_ms)
        next_ms = server->flush_end_ms;
    if (server->rerun_ms < next_ms)
        next_ms = server->rerun_ms;
    if (next_ms >= server->timer_ms)
        return; /* later times are considered when the timer expires */
    server->timer_ms = next_ms;
    /* At least 1: a timer that is set to 0 in its own callback expires again before the loop continues. */
    uv_timer_start(&server->timer, check_time, next_ms > now_ms ? (uint64_t)(next_ms - now_ms) : 1, 0);
}

static void accept_connections(uv_poll_t *events, int status, int ready)
{
    struct hive_server *server = events->data;
    int result = status;
    (void)ready;
    for (int i = 0; i < ACCEPTED_AT_ONCE && result == 0; i++)
        result = accept_one(server);
    bool was_out_of_resources = server->is_out_of_resources;
    server->is_out_of_resources =
        result == -EMFILE || result == -ENFILE || result == -ENOBUFS || result == -ENOMEM;
    if (server->is_out_of_resources) {
        struct connection *idle = connections_find_idle(&server->connections, server_now_ms(server));
        if (idle)
            connection_close(idle);
        if (!was_out_of_resources)
            hive_log_warning("cannot accept connections", LOG_S("reason", strerror(-result)));
    }
    if (server->is_out_of_resources || result == -EBUSY || status) {
        /* New connections wait in the socket's queue. */
        uv_poll_stop(events);
        server->listen_retry_ms = server_now_ms(server) + RETRY_MS;
        set_timer(server);
    }
}

static void start_listening(struct hive_server *server)
{
    server->listen_retry_ms = INT64_MAX;
    uv_poll_start(&server->listener_events, UV_READABLE, accept_connections);
}

/* Permanent: new connections are refused. */
static void stop_listening(struct hive_server *server)
{
    if (server->listener < 0)
        return;
    uv_poll_stop(&server->listener_events);
    server->listen_retry_ms = INT64_MAX;
    listener_close(server);
}

/* ---- the loop ---- */

static void check_time(uv_timer_t *timer)
{
    struct hive_server *server = timer->data;
    server->timer_ms = INT64_MAX;
    connections_check(&server->connections, server_now_ms(server));
    if (server->listen_retry_ms <= server_now_ms(server))
        start_listening(server);
    if (server->rerun_ms <= server_now_ms(server)) {
        server->rerun_ms = INT64_MAX;
        server_run_soon(server);
    }
    set_timer(server);
}

static void begin_turn(struct hive_server *server)
{
    server->spent_ns = server->anonymous_ns = server->sources_ns = 0;
    server->turn_bytes = server->anonymous_bytes = 0;
}

static void run_turn(uv_idle_t *run_soon)
{
    struct hive_server *server = run_soon->data;
    uv_idle_stop(run_soon);
    begin_turn(server);
    http1_run(server);
    begin_turn(server); /* neither protocol can use up the time of the other */
    if (server->http2)
        http2_run(server->http2);
    set_timer(server);
}

bool server_turn_is_over(const struct hive_server *server, unsigned shares, bool is_anonymous)
{
    uint64_t used_ns = server->spent_ns - (is_anonymous ? 0 : server->anonymous_ns);
    return !server->is_ending && used_ns >= shares * TURN_NS;
}

void server_spend(struct hive_server *server, uint64_t start_ns, bool is_anonymous)
{
    uint64_t spent_ns = uv_hrtime() - start_ns;
    server->spent_ns += spent_ns;
    server->anonymous_ns += is_anonymous ? spent_ns : 0;
}

bool server_may_send(struct hive_server *server, size_t answer_bytes, bool is_anonymous)
{
    size_t used_bytes = server->turn_bytes - (is_anonymous ? 0 : server->anonymous_bytes);
    if (answer_bytes > HIVE_SMALL_BODY_BYTES && used_bytes >= TURN_BYTES && !server->is_ending)
        return false;
    server->turn_bytes += answer_bytes;
    server->anonymous_bytes += is_anonymous ? answer_bytes : 0;
    return true;
}

bool server_has_room(struct hive_server *server, size_t answer_bytes, bool is_anonymous)
{
    return budget_has(&server->answer_bytes, HIVE_ANSWERS_BYTES, answer_bytes, is_anonymous) ||
           connections_cut_slow_readers(&server->connections, server_now_ms(server), answer_bytes,
                                        is_anonymous);
}

void server_run_soon(struct hive_server *server)
{
    uv_idle_start(&server->run_soon, run_turn);
}

static void on_http1_events(uv_poll_t *events, int status, int ready)
{
    (void)status;
    (void)ready;
    server_run_soon(events->data);
}

static void on_hangups(uv_poll_t *poll, int status, int ready)
{
    struct hive_server *server = poll->data;
    struct epoll_event events[64];
    int count = epoll_wait(server->hangups, events, sizeof events / sizeof *events, 0);
    (void)status;
    (void)ready;
    for (int i = 0; i < count; i++) {
        struct connection *connection = events[i].data.ptr;
        connection->is_abandoned = true;
        connection_resume(connection);
    }
}

/* ---- start ---- */

/* Maximum number of connections: `most`, or fewer, since the node needs some descriptors for itself. Each
 * connection takes `descriptors`. */
static int connection_limit(int most, int descriptors)
{
    struct rlimit limit;
    rlim_t kept = HIVE_DESCRIPTORS_KEPT, each = (rlim_t)descriptors;
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= (rlim_t)most * each + kept)
        return most;
    return (int)((limit.rlim_cur > 2 * kept ? limit.rlim_cur - kept : limit.rlim_cur / 2) / each);
}

static void watch(struct hive_server *server, uv_poll_t *events, int descriptor, uv_poll_cb callback)
{
    if (uv_poll_init(server->loop, events, descriptor) || uv_poll_start(events, UV_READABLE, callback))
        abort(); /* only if the system has no memory */
    events->data = server;
}

/* Puts the server on its loop. */
static void open_handles(struct hive_server *server)
{
    server->self = pthread_self();
    server->mailbox = hive_mailbox_open(server->loop);
    uv_idle_init(server->loop, &server->run_soon);
    uv_timer_init(server->loop, &server->timer);
    server->rerun_ms = INT64_MAX;
    server->run_soon.data = server->timer.data = server;
    watch(server, &server->http1_events, http1_descriptor(server->http1), on_http1_events);
    server->http2 = server->port ? http2_start(server) : NULL;
    watch(server, &server->hangup_events, server->hangups, on_hangups);
    watch(server, &server->listener_events, server->listener, accept_connections);
}

static void finish(struct hive_server *server);

static void *run_thread(void *context)
{
    struct hive_server *server = context;
    server->self = pthread_self();
    uv_run(server->loop, UV_RUN_DEFAULT);
    finish(server);
    return NULL;
}

static int start_thread(struct hive_server *server)
{
    /* Signals are handled by the program's own threads. */
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int result = -pthread_create(&server->thread, NULL, run_thread, server);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    server->has_thread = !result;
    if (!result)
        pthread_setname_np(server->thread, "hive-http");
    return result;
}

/* Returns 0 or a negative errno. */
static int start_loop(struct hive_server *server, uv_loop_t *loop)
{
    int result = loop ? 0 : uv_loop_init(&server->own_loop);
    if (result)
        return result;
    server->loop = loop ? loop : &server->own_loop;
    errno = 0;
    server->hangups = epoll_create1(EPOLL_CLOEXEC);
    server->http1 = server->hangups < 0 ? NULL : http1_start();
    if (!server->http1) {
        result = errno ? -errno : -EAGAIN;
        if (server->hangups >= 0)
            close(server->hangups);
        if (!loop)
            uv_loop_close(server->loop);
        return result;
    }
    open_handles(server);
    result = loop ? 0 : start_thread(server);
    if (result)
        finish(server);
    return result;
}

static void free_server(struct hive_server *server)
{
    if (server->listener >= 0)
        listener_close(server);
    free(server->listener_path);
    free(server->host_names);
    free(server->address);
    free(server->token);
    free(server->second_token);
    free(server);
}

int hive_server_start(const struct hive_server_config *config, struct hive_server **server_out,
                      struct hive_error *error)
{
    struct hive_server *server = hive_calloc(1, sizeof *server);
    int result = config->listen_socket >= 0
                     ? listener_adopt(server, config->listen_socket, error)
                     : listener_open(server, config->address, config->address_bytes, error);
    if (result) {
        free(server);
        return result;
    }
    server->routes = config->routes;
    server->context = config->context;
    server->context_of = config->context_of;
    server->address = hive_strdup(config->advertised);
    server->token = hive_strdup(config->token);
    server->second_token = hive_strdup(config->second_token);
    hive_random_hex(server->instance, sizeof server->instance - 1);
    server->token_for_public = config->token_for_public;
    request_head_configure(server, config->host_names);
    server->answer_delay = config->answer_delay;
    server->port = listener_port(server->listener);
    const struct hive_tls_files *certificates = hive_tls_files();
    server->uses_tls = server->port && certificates && certificates->certificate;
    server->timer_ms = server->listen_retry_ms = server->flush_end_ms = INT64_MAX;
    connections_init(&server->connections,
                     connection_limit(config->connections ? config->connections : HIVE_CONNECTIONS,
                                      server->uses_tls ? 3 : 1),
                     config->progress_timeout_ms > 0 ? config->progress_timeout_ms
                                                     : HIVE_PROGRESS_TIMEOUT_MS);
    result = start_loop(server, config->loop);
    if (result) {
        free_server(server);
        return hive_error_set(error, result, "cannot start the HTTP server: %s", strerror(-result));
    }
    *server_out = server;
    return 0;
}

const uint64_t *hive_server_answers(const struct hive_server *server)
{
    return server->answers;
}

uint16_t hive_server_port(const struct hive_server *server)
{
    return server->port;
}

/* ---- stop ---- */

struct quiesce {
    struct hive_mail mail;
    struct hive_server *server;
    uv_sem_t is_done;
};

static void quiesce(void *context)
{
    struct quiesce *order = context;
    stop_listening(order->server);
    uv_sem_post(&order->is_done);
}

void hive_server_quiesce(struct hive_server *server)
{
    if (!server->has_thread) {
        stop_listening(server);
        return;
    }
    struct quiesce order = {.mail = {.deliver = quiesce, .context = &order}, .server = server};
    uv_sem_init(&order.is_done, 0);
    hive_mailbox_post(server->mailbox, &order.mail);
    uv_sem_wait(&order.is_done);
    uv_sem_destroy(&order.is_done);
}

static void count_closed(uv_handle_t *handle)
{
    struct hive_server *server = handle->data;
    server->open_handles--;
}

static void close_handles(struct hive_server *server)
{
    uv_handle_t *handles[] = {
        (uv_handle_t *)&server->http1_events,    (uv_handle_t *)&server->hangup_events,
        (uv_handle_t *)&server->listener_events, (uv_handle_t *)&server->run_soon,
        (uv_handle_t *)&server->timer,
    };
    hive_mailbox_close(server->mailbox); /* freed together with the others */
    for (size_t i = 0; i < sizeof handles / sizeof *handles; i++, server->open_handles++)
        uv_close(handles[i], count_closed);
}

/* Serves until all requests are answered, then closes everything. Called on the loop's thread,
 * while the loop does not run. */
static void finish(struct hive_server *server)
{
    assert(server->connections.counts[CONNECTION_UPGRADED] == 0); /* their owners must close them first */
    stop_listening(server);
    server->is_ending = true;
    if (server->http2)
        http2_end(server->http2);
    connections_resume_answered(&server->connections);
    while (server->unanswered > 0)
        uv_run(server->loop, UV_RUN_ONCE);
    /* Waits until clients have received their answers, but not for one that does not read. */
    server->flush_end_ms = server_now_ms(server) + HIVE_FLUSH_MS;
    set_timer(server);
    while ((server->unsent > 0 || server->http2_sessions > 0) && server_now_ms(server) < server->flush_end_ms)
        uv_run(server->loop, UV_RUN_ONCE);
    uv_poll_stop(&server->http1_events);
    if (server->http2)
        http2_stop(server->http2);
    http1_stop(server->http1); /* ends the streams: no other thread uses the mailbox from here on */
    close_handles(server);
    close(server->hangups);
    while (server->open_handles > 0 || server->tls_count > 0)
        uv_run(server->loop, UV_RUN_ONCE);
    if (server->loop == &server->own_loop && uv_loop_close(server->loop))
        abort(); /* a handle was left open */
}

static void stop_loop(void *context)
{
    uv_stop(context);
}

void hive_server_destroy(struct hive_server *server)
{
    if (!server)
        return;
    if (server->has_thread) {
        struct hive_mail stop = {.deliver = stop_loop, .context = server->loop};
        hive_mailbox_post(server->mailbox, &stop);
        pthread_join(server->thread, NULL);
    } else {
        finish(server);
    }
    free_server(server);
}
