/* What a node reports to the service manager that started it, in the protocol of sd_notify(3): when it is
 * ready, how it is, and, if there is a watchdog, that its event loop still turns. Without such a manager,
 * nothing is sent. Thread: that of the loop. */
#ifndef API_SERVICE_MANAGER_H
#define API_SERVICE_MANAGER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/un.h>
#include <uv.h>

struct node;

struct service {
    uv_timer_t timer;
    const struct node *node;
    /* -1: there is no service manager. */
    int socket;
    struct sockaddr_un address;
    socklen_t address_bytes;
    /* 0: there is no watchdog. */
    int64_t watchdog_ms;
    bool is_ready;
    /* The last one that was sent, or NULL. */
    char *status;
};

/* Takes the variables that name the manager out of the environment, since programs that the node starts must
 * not report for it. Call it before there are other threads. */
void service_open(struct service *service, uv_loop_t *loop);

/* Reports on `node` from now on, until service_stopping. */
void service_started(struct service *service, const struct node *node);
void service_stopping(struct service *service);

/* The loop must run once more. */
void service_close(struct service *service);

#endif
