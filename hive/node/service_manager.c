/* The datagrams have lines NAME=VALUE, which sd_notify(3) describes. */
#include "node/service_manager.h"

#include <inttypes.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/node.h"
#include "drone/drone.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "queen/queen.h"

#define WAIT_MS   50   /* how often to look whether the node is ready */
#define REPORT_MS 1000 /* how often to report afterwards, if the watchdog allows that */

/* systemd counts restarts for ever, and makes longer pauses for them. A node that is ready begins anew (from
 * systemd 258 on). */
#define READY "READY=1\nRESTART_RESET=1\n"

/* A queen without a majority reports that it is ready after this many election timeouts: the others may be
 * started only after it, and a service manager that waits in vain would end it. */
#define TIMEOUTS 10

void service_open(struct service *service, uv_loop_t *loop)
{
    const char *path = getenv("NOTIFY_SOCKET"), *watchdog = getenv("WATCHDOG_USEC"),
               *pid = getenv("WATCHDOG_PID");
    *service = (struct service){.socket = -1, .address.sun_family = AF_UNIX};
    size_t bytes = path ? strlen(path) : 0;
    if (bytes > 1 && bytes < sizeof service->address.sun_path && strchr("/@", *path)) {
        memcpy(service->address.sun_path, path, bytes);
        if (*path == '@') /* a name that is no file */
            service->address.sun_path[0] = '\0';
        service->address_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + bytes);
        service->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (watchdog && (!pid || strtol(pid, NULL, 10) == getpid()))
            service->watchdog_ms = strtoll(watchdog, NULL, 10) / 1000;
    }
    unsetenv("NOTIFY_SOCKET");
    unsetenv("WATCHDOG_USEC");
    unsetenv("WATCHDOG_PID");
    uv_timer_init(loop, &service->timer);
    service->timer.data = service;
}

/* The manager may be restarting itself, so each datagram finds its socket anew, and none is worth waiting
 * for. */
static void send_lines(const struct service *service, const char *lines)
{
    if (*lines)
        (void)sendto(service->socket, lines, strlen(lines), MSG_DONTWAIT | MSG_NOSIGNAL,
                     (const struct sockaddr *)&service->address, service->address_bytes);
}

/* One line about the node, which the caller owns. `is_ready` becomes true if nobody needs to wait for it any
 * more. */
static char *describe(const struct node *node, bool *is_ready)
{
    if (!node->queen) {
        *is_ready = true;
        return hive_format("%s", drone_is_ready(node->drone) ? "registered" : "no queen knows this drone");
    }
    struct queen_status status;
    queen_status(node->queen, &status);
    int64_t waited_ms = hive_clock_monotonic_ms() - node->started_ms;
    bool can_serve = node_queen_is_ready(&status);
    *is_ready |= can_serve || status.standing == RAFT_STATUS_NONE ||
                 waited_ms > TIMEOUTS * node->config->election_timeout.max_ms;
    if (!can_serve) {
        struct hive_buffer text = {0};
        const char *reason = *status.reason ? status.reason : "no leader";
        hive_buffer_append_text(&text, "not ready: ");
        /* It can quote another node, and must stay one line. */
        hive_terminal_escape(&text, reason, strlen(reason));
        return hive_buffer_take(&text);
    }
    return status.role == RAFT_LEADER
               ? hive_format("leader in term %" PRIu64, status.term)
               : hive_format("follows %s in term %" PRIu64, status.leader, status.term);
}

static void report(uv_timer_t *timer)
{
    struct service *service = timer->data;
    bool was_ready = service->is_ready;
    char *status = describe(service->node, &service->is_ready);
    bool is_new = !service->status || strcmp(status, service->status) != 0;
    char *lines = hive_format("%s%s%s%s", service->is_ready && !was_ready ? READY : "",
                              service->is_ready && service->watchdog_ms ? "WATCHDOG=1\n" : "",
                              is_new ? "STATUS=" : "", is_new ? status : "");
    send_lines(service, lines);
    free(lines);
    free(service->status);
    service->status = status;
    bool is_urgent = service->watchdog_ms && service->watchdog_ms / 2 < REPORT_MS;
    int64_t pause_ms = !service->is_ready ? WAIT_MS : is_urgent ? service->watchdog_ms / 2 : REPORT_MS;
    uv_timer_start(timer, report, (uint64_t)pause_ms, 0);
}

void service_started(struct service *service, const struct node *node)
{
    service->node = node;
    if (service->socket >= 0)
        report(&service->timer);
}

void service_stopping(struct service *service)
{
    uv_timer_stop(&service->timer);
    if (service->socket >= 0)
        send_lines(service, "STOPPING=1\nSTATUS=stopping");
}

void service_close(struct service *service)
{
    uv_close((uv_handle_t *)&service->timer, NULL);
    if (service->socket >= 0)
        close(service->socket);
    free(service->status);
}
