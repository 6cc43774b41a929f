/* The main thread reads the signalfd, too, so that it never sees the effect of a signal before the signal.
 * For example, Ctrl-C also ends the reader of the launcher's output. If the launcher began to stop for that
 * reason, the same Ctrl-C would then count as a second request. */
#include "process/signal_queue.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "hive/clock.h"

/* Moves the pending signals into the queue. The caller holds the lock. */
static void collect(struct signal_queue *queue)
{
    struct queued_signal next;
    while (read(queue->source, &next.info, sizeof next.info) == sizeof next.info) {
        next.arrived_ms = hive_clock_monotonic_ms();
        hive_buffer_append(&queue->waiting, &next, sizeof next);
    }
}

static void *collect_until_finished(void *context)
{
    struct signal_queue *queue = context;
    struct pollfd polled[] = {{.fd = queue->source, .events = POLLIN},
                              {.fd = queue->sockets[1], .events = POLLIN}};
    while (poll(polled, 2, -1) < 0 || !polled[1].revents) {
        pthread_mutex_lock(&queue->lock);
        collect(queue);
        pthread_mutex_unlock(&queue->lock);
        send(queue->sockets[1], "", 1, MSG_NOSIGNAL);
    }
    return NULL;
}

void signal_queue_init(struct signal_queue *queue, int source)
{
    int sockets[2];
    sigset_t all, before;
    *queue = (struct signal_queue){
        .ready = source, .source = source, .sockets = {-1, -1}, .lock = PTHREAD_MUTEX_INITIALIZER};
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, sockets) < 0)
        return;
    memcpy(queue->sockets, sockets, sizeof sockets); /* a failed call can leave numbers in its array */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* other signals stay with the caller's threads */
    queue->has_thread = pthread_create(&queue->thread, NULL, collect_until_finished, queue) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (queue->has_thread)
        queue->ready = sockets[0];
}

void signal_queue_finish(struct signal_queue *queue)
{
    shutdown(queue->sockets[0], SHUT_WR);
    if (queue->has_thread)
        pthread_join(queue->thread, NULL);
    close(queue->sockets[0]);
    close(queue->sockets[1]);
    close(queue->source);
    hive_buffer_finish(&queue->waiting);
}

bool signal_queue_take(struct signal_queue *queue, struct queued_signal *taken)
{
    char wakeups[64];
    recv(queue->sockets[0], wakeups, sizeof wakeups, 0);
    pthread_mutex_lock(&queue->lock);
    collect(queue);
    bool has_signal = queue->waiting.size > 0;
    if (has_signal) {
        memcpy(taken, queue->waiting.data, sizeof *taken);
        hive_buffer_consume(&queue->waiting, sizeof *taken);
    }
    pthread_mutex_unlock(&queue->lock);
    return has_signal;
}
