/* Brings the projects of tasks into the drone's cache (project/cache.h), before their supervisors start.
 * Thread-safe, except for fetcher_destroy. */
#ifndef DRONE_FETCHER_H
#define DRONE_FETCHER_H

#include "drone/registration.h"
#include "drone/task_runner.h"

struct fetcher;

/* Everything that the members point to must outlive the fetcher. */
struct fetcher_config {
    /* The directory that contains the tasks' directories. */
    const char *directory;
    struct registration *registration;
    /* The key that signs requests, as in struct registration_config. */
    const char *key;
    struct faults *faults;
    /* Starts a task whose project is in the cache. Called by any thread. */
    void (*start)(struct task *task);
};

struct fetcher *fetcher_create(const struct fetcher_config *config);

/* Fetches the task's project in the background, and returns at once. Later the task is started, refused, or
 * reported as ended. */
void fetcher_add(struct fetcher *fetcher, struct task *task, const char *project);

typedef void fetcher_done(void *context);

/* Fetches the project for the successor of the task `id`, which still runs. Returns at once. Any thread calls
 * `done` exactly once, when the fetch has succeeded or failed. */
void fetcher_prefetch(struct fetcher *fetcher, const char *id, const char *project, fetcher_done *done,
                      void *context);

/* Cancels the fetch for this attempt of the task `id`, or all fetches if `id` is NULL. An attempt that has
 * not been started is then reported as stopped. */
void fetcher_cancel(struct fetcher *fetcher, const char *id, uint32_t attempt);

/* Cancels all fetches, refuses the tasks that wait for them, and waits for their threads. Call it after
 * task_runner_stop. Once it has returned, no more tasks are started. */
void fetcher_stop(struct fetcher *fetcher);
void fetcher_destroy(struct fetcher *fetcher);

#endif
