/* Takes signals when they arrive, and keeps them with their times until the main thread is ready for them.
 *
 * The time between two signals decides whether they are one request to stop, or two (base/stop_signal.h). The
 * kernel does not record that time, and merges equal signals that wait. Not even a signal handler runs while
 * its thread waits for a disk. So the queue has a thread that does nothing else. */
#ifndef PROCESS_SIGNAL_QUEUE_H
#define PROCESS_SIGNAL_QUEUE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/signalfd.h>

#include "hive/buffer.h"

struct queued_signal {
    struct signalfd_siginfo info;
    int64_t arrived_ms; /* monotonic */
};

struct signal_queue {
    /* The descriptor that the caller polls. It becomes readable when a signal arrives. */
    int ready;

    int source;
    /* Connected sockets, with which the main thread (0) and the queue's thread (1) wake each other. */
    int sockets[2];
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock;       /* for reading `source`, and for `waiting` */
    struct hive_buffer waiting; /* of struct queued_signal */
};

/* Starts to take signals from `source`, a signalfd that does not block, and which the queue then owns. If the
 * system has no thread or descriptor to spare, a signal gets the time at which the caller takes it. */
void signal_queue_init(struct signal_queue *queue, int source);
void signal_queue_finish(struct signal_queue *queue);

/* Takes the oldest signal, or returns false if there is none. Take all signals before the next poll. */
bool signal_queue_take(struct signal_queue *queue, struct queued_signal *taken);

#endif
