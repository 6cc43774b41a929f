/* The task runner: one table of all tasks by id and attempt, and one thread that starts their drivers.
 *
 * HTTP handlers must not block, but printing can, so handlers queue the tasks and the task thread starts them
 * in order. A queen that got no answer repeats its request with the same id and attempt: it gets the result
 * of the first request, or waits for it. Results are kept for that; their number is limited, and the oldest
 * are dropped first.
 *
 * `lock` guards everything except what a task keeps from its creation on (id, attempt, cluster, driver,
 * spec). Drivers and replies are called without it, except for `stop` of a driver, which must not call
 * back. */
#include "drone/task_runner.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <cjson/cJSON.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/drone_features.h"
#include "state/state_machine.h"

/* Requests for one task that wait at once. A queen that repeats a request has given up the previous one,
 * whose connection would otherwise stay open until the task starts. */
#define WAITERS_MAX 2

/* The leader requests the results of programs once a second, and a little later. */
#define NEWS_MS 1500

/* Drivers start a task within milliseconds. */
#define STALLED_MS 2000
#define STALLED    "the start of another task hangs: at the disk, or at standard output that nobody reads"

/* A request for a task that is not answered yet. */
struct waiter {
    STAILQ_ENTRY(waiter) link;
    task_reply *reply;
    void *context;
};
STAILQ_HEAD(waiters, waiter);

struct task {
    RB_ENTRY(task) by_id;
    /* In queued, begun or finished. */
    TAILQ_ENTRY(task) link;
    struct task_runner *task_runner;
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    char *queen;   /* that sent it first */
    char *cluster; /* that it belongs to; empty: not known */
    const struct driver *driver;
    bool is_instance;
    struct task_terms terms;
    cJSON *spec;               /* NULL once finished */
    enum fsm_task_state state; /* ASSIGNED while queued */
    /* By the driver: a repeated request is answered with `state`. */
    bool is_reported;
    bool is_starting, is_ending, is_unhealthy, has_empty_data; /* see struct task_answer */
    int restarts;
    bool was_stopped; /* the driver was asked to stop it */
    int64_t grace_ms; /* see struct task_order */
    /* Monotonic: when it finished. 0: it has not, or a queen has the result. */
    int64_t news_ms;
    char *detail;
    uint32_t exit_code, signal;
    char ports[HIVE_TASK_PORTS_BYTES];
    struct waiters waiters;
    int waiter_count;
};
TAILQ_HEAD(task_list, task);
RB_HEAD(task_tree, task);

struct task_runner {
    pthread_mutex_t lock;
    pthread_cond_t wake; /* of the task thread */
    pthread_t thread;
    bool is_started;
    bool has_no_thread;  /* task_runner_start_here */
    int64_t starting_ms; /* monotonic: since when a driver starts a task; 0: none does */
    atomic_bool is_stopping;
    bool is_closed; /* no request may wait any more: see task_runner_answer_rest */
    struct task_tree by_id;
    struct task_list queued, begun, finished; /* finished: oldest first */
    size_t finished_count, remembered;
    int capacity, unfinished; /* queued + begun */
    /* Finished since the start; those of them that failed. */
    int64_t done, failed;
    void (*changed)(void *context, const char *id); /* or NULL */
    void *context;
};

static int compare(const struct task *a, const struct task *b)
{
    int order = strcmp(a->id, b->id);
    return order ? order : (a->attempt > b->attempt) - (a->attempt < b->attempt);
}
/* libbsd's RB_GENERATE_STATIC uses an `__unused` that Linux does not have. */
RB_GENERATE_INTERNAL(task_tree, task, by_id, compare, __attribute__((unused)) static)

/* Removes a task from the table, and frees it. The caller takes care of the task's list. */
static void forget(struct task_runner *task_runner, struct task *task)
{
    RB_REMOVE(task_tree, &task_runner->by_id, task);
    assert(STAILQ_EMPTY(&task->waiters));
    cJSON_Delete(task->spec);
    free(task->queen);
    free(task->cluster);
    free(task->detail);
    free(task);
}

/* Replies to all of `waiters` and frees them. Call without the lock. */
static void reply_all(struct waiters *waiters, const struct task_answer *answer)
{
    struct waiter *waiter;
    while ((waiter = STAILQ_FIRST(waiters))) {
        STAILQ_REMOVE_HEAD(waiters, link);
        waiter->reply(answer, waiter->context);
        free(waiter);
    }
}

struct task_runner *task_runner_create(int capacity, size_t remembered)
{
    struct task_runner *task_runner = hive_calloc(1, sizeof *task_runner);
    pthread_mutex_init(&task_runner->lock, NULL);
    pthread_cond_init(&task_runner->wake, NULL);
    RB_INIT(&task_runner->by_id);
    TAILQ_INIT(&task_runner->queued);
    TAILQ_INIT(&task_runner->begun);
    TAILQ_INIT(&task_runner->finished);
    task_runner->capacity = capacity;
    task_runner->remembered = remembered;
    return task_runner;
}

void task_runner_observe(struct task_runner *task_runner, void (*changed)(void *context, const char *id),
                         void *context)
{
    task_runner->changed = changed;
    task_runner->context = context;
}

void task_runner_destroy(struct task_runner *task_runner)
{
    if (!task_runner)
        return;
    task_runner_stop(task_runner);
    struct task *task, *next;
    RB_FOREACH_SAFE(task, task_tree, &task_runner->by_id, next)
        forget(task_runner, task);
    pthread_cond_destroy(&task_runner->wake);
    pthread_mutex_destroy(&task_runner->lock);
    free(task_runner);
}

/* Hands the first queued task to its driver; false: there is none. Call with the lock held. */
static bool start_next(struct task_runner *task_runner)
{
    struct task *task = TAILQ_FIRST(&task_runner->queued);
    if (!task)
        return false;
    TAILQ_REMOVE(&task_runner->queued, task, link);
    TAILQ_INSERT_TAIL(&task_runner->begun, task, link);
    task->state = FSM_TASK_RUNNING;
    task_runner->starting_ms = hive_clock_monotonic_ms();
    pthread_mutex_unlock(&task_runner->lock);
    task->driver->start(task);
    pthread_mutex_lock(&task_runner->lock);
    task_runner->starting_ms = 0;
    return true;
}

/* Starts tasks until the drone ends. */
static void *run(void *argument)
{
    struct task_runner *task_runner = argument;
    pthread_mutex_lock(&task_runner->lock);
    while (!task_runner->is_stopping)
        if (!start_next(task_runner))
            pthread_cond_wait(&task_runner->wake, &task_runner->lock);
    pthread_mutex_unlock(&task_runner->lock);
    return NULL;
}

void task_runner_start_here(struct task_runner *task_runner)
{
    task_runner->has_no_thread = true;
}

int task_runner_start(struct task_runner *task_runner, struct hive_error *error)
{
    int code = pthread_create(&task_runner->thread, NULL, run, task_runner);
    if (code)
        return hive_error_set(error, -code, "cannot start the task thread: %s", strerror(code));
    task_runner->is_started = true;
    return 0;
}

/* Call with the lock held. */
static bool is_stalled(const struct task_runner *task_runner)
{
    return task_runner->starting_ms && hive_clock_monotonic_ms() - task_runner->starting_ms >= STALLED_MS;
}

bool task_runner_is_stalled(struct task_runner *task_runner)
{
    pthread_mutex_lock(&task_runner->lock);
    bool result = is_stalled(task_runner);
    pthread_mutex_unlock(&task_runner->lock);
    return result;
}

/* Forgets the tasks that have not begun, and adds those who wait for them to `waiters`. Call with the lock
 * held. */
static void drop_queued(struct task_runner *task_runner, struct waiters *waiters)
{
    struct task *task;
    while ((task = TAILQ_FIRST(&task_runner->queued))) {
        TAILQ_REMOVE(&task_runner->queued, task, link);
        STAILQ_CONCAT(waiters, &task->waiters);
        task_runner->unfinished--;
        forget(task_runner, task);
    }
}

void task_runner_stop(struct task_runner *task_runner)
{
    pthread_mutex_lock(&task_runner->lock);
    task_runner->is_stopping = true;
    pthread_cond_signal(&task_runner->wake);
    pthread_mutex_unlock(&task_runner->lock);
    if (task_runner->is_started)
        pthread_join(task_runner->thread, NULL);
    task_runner->is_started = false;

    struct waiters waiters = STAILQ_HEAD_INITIALIZER(waiters);
    pthread_mutex_lock(&task_runner->lock);
    drop_queued(task_runner, &waiters);
    pthread_mutex_unlock(&task_runner->lock);
    reply_all(&waiters, &(struct task_answer){.code = -ESHUTDOWN, .detail = ""});
}

void task_runner_answer_rest(struct task_runner *task_runner)
{
    struct waiters waiters = STAILQ_HEAD_INITIALIZER(waiters);
    struct task *task;
    pthread_mutex_lock(&task_runner->lock);
    task_runner->is_closed = true;
    TAILQ_FOREACH(task, &task_runner->begun, link) {
        STAILQ_CONCAT(&waiters, &task->waiters);
        task->waiter_count = 0;
    }
    pthread_mutex_unlock(&task_runner->lock);
    reply_all(&waiters, &(struct task_answer){.code = -ESHUTDOWN, .detail = ""});
}

/* The known attempt of this task with the lowest number from `attempt` on, or NULL. Call with the lock
 * held. */
static struct task *find_from(struct task_runner *task_runner, const char *id, uint32_t attempt)
{
    struct task key = {.attempt = attempt};
    snprintf(key.id, sizeof key.id, "%s", id);
    struct task *task = RB_NFIND(task_tree, &task_runner->by_id, &key);
    return task && strcmp(task->id, key.id) == 0 ? task : NULL;
}

/* Call with the lock held. */
static struct task *add_task(struct task_runner *task_runner, const struct driver *driver, const char *id,
                             uint32_t attempt, const char *cluster)
{
    struct task *task = hive_calloc(1, sizeof *task);
    *task = (struct task){.task_runner = task_runner,
                          .attempt = attempt,
                          .cluster = hive_strdup(cluster),
                          .driver = driver,
                          .state = FSM_TASK_ASSIGNED,
                          .exit_code = FSM_NO_EXIT_CODE};
    snprintf(task->id, sizeof task->id, "%s", id);
    STAILQ_INIT(&task->waiters);
    RB_INSERT(task_tree, &task_runner->by_id, task);
    task_runner->unfinished++;
    return task;
}

struct task *task_runner_adopt(struct task_runner *task_runner, const struct driver *driver, const char *id,
                               uint32_t attempt, const char *cluster, enum fsm_task_state state)
{
    pthread_mutex_lock(&task_runner->lock);
    struct task *task = add_task(task_runner, driver, id, attempt, cluster);
    task->queen = hive_strdup("");
    task->detail = hive_strdup("");
    task->state = state;
    TAILQ_INSERT_TAIL(&task_runner->begun, task, link);
    pthread_mutex_unlock(&task_runner->lock);
    return task;
}

void task_set_terms(struct task *task, const struct task_terms *terms)
{
    pthread_mutex_lock(&task->task_runner->lock);
    task->terms = *terms;
    pthread_mutex_unlock(&task->task_runner->lock);
}

static bool has_data(const struct task_list *list, const char *name)
{
    const struct task *task;
    TAILQ_FOREACH(task, list, link)
        if (strcmp(task->terms.data, name) == 0)
            return true;
    return false;
}

/* Call with the lock held. */
static bool uses_data(const struct task_runner *task_runner, const char *name)
{
    return *name && (has_data(&task_runner->begun, name) || has_data(&task_runner->queued, name));
}

bool task_runner_uses_data(struct task_runner *task_runner, const char *name)
{
    pthread_mutex_lock(&task_runner->lock);
    bool result = uses_data(task_runner, name);
    pthread_mutex_unlock(&task_runner->lock);
    return result;
}

bool task_runner_is_busy(struct task_runner *task_runner)
{
    pthread_mutex_lock(&task_runner->lock);
    bool is_busy = task_runner->unfinished > 0;
    pthread_mutex_unlock(&task_runner->lock);
    return is_busy;
}

struct task *task_runner_resume(struct task_runner *task_runner, const char *id, uint32_t attempt)
{
    pthread_mutex_lock(&task_runner->lock);
    struct task *task = find_from(task_runner, id, attempt);
    bool may_resume = task && task->attempt == attempt && task->news_ms && !task->was_stopped &&
                      !find_from(task_runner, id, attempt + 1) && !task_runner->is_stopping &&
                      task_runner->unfinished < task_runner->capacity &&
                      !uses_data(task_runner, task->terms.data);
    if (may_resume) {
        assert(fsm_task_is_finished(task->state));
        TAILQ_REMOVE(&task_runner->finished, task, link);
        TAILQ_INSERT_TAIL(&task_runner->begun, task, link);
        task_runner->finished_count--;
        task_runner->unfinished++;
        task->state = FSM_TASK_RUNNING;
        task->is_starting = true;
        task->news_ms = task->signal = 0;
        task->exit_code = FSM_NO_EXIT_CODE;
    }
    pthread_mutex_unlock(&task_runner->lock);
    return may_resume ? task : NULL;
}

/* The state of the task, without its detail. Call with the lock held. */
static struct task_answer answer_of(const struct task *task)
{
    struct task_answer answer = {.state = task->state,
                                 .exit_code = task->exit_code,
                                 .signal = task->signal,
                                 .is_ending = task->is_ending,
                                 .is_unhealthy = task->is_unhealthy,
                                 .has_empty_data = task->has_empty_data,
                                 .is_starting = task->is_starting || !task->is_reported,
                                 .restarts = task->restarts};
    if (task->state == FSM_TASK_RUNNING)
        memcpy(answer.ports, task->ports, sizeof answer.ports);
    return answer;
}

/* The leader repeats its request until the task has ended, so only the first one is logged. Call with the
 * lock held. */
static void stop_running(struct task *task, const char *reason)
{
    if (!task->was_stopped)
        hive_log_info("stopping task", LOG_S("id", task->id), LOG_N("attempt", task->attempt),
                      LOG_S("reason", reason));
    task->was_stopped = true;
    task->driver->stop(task->driver->context, task->id, task->attempt, task->grace_ms);
}

/* True if an earlier attempt of the task has not ended: then it is stopped, and a later one has to wait. Call
 * with the lock held. */
static bool has_earlier(struct task_runner *task_runner, const char *id, uint32_t attempt)
{
    bool has_one = false;
    for (struct task *task = find_from(task_runner, id, 0);
         task && strcmp(task->id, id) == 0 && task->attempt < attempt;
         task = RB_NEXT(task_tree, &task_runner->by_id, task)) {
        if (!task->driver->stop || fsm_task_is_finished(task->state))
            continue;
        stop_running(task, "the leader no longer expects this attempt");
        has_one = true;
    }
    return has_one;
}

static bool is_of_other_cluster(const struct task *task, const char *cluster)
{
    return *task->cluster && *cluster && strcmp(task->cluster, cluster) != 0;
}

void task_runner_stop_other_clusters(struct task_runner *task_runner, const char *cluster)
{
    struct task *task;
    pthread_mutex_lock(&task_runner->lock);
    TAILQ_FOREACH(task, &task_runner->begun, link)
        if (task->driver->stop && is_of_other_cluster(task, cluster))
            stop_running(task, "it belongs to another cluster");
    pthread_mutex_unlock(&task_runner->lock);
}

/* A new cluster counts its tasks from the beginning, so this drone can know the same id and attempt from an
 * earlier one. Forgets what has ended, and stops the rest: then it returns false, and the order has to wait.
 * Call with the lock held. */
static bool forget_other_clusters(struct task_runner *task_runner, const struct task_order *order)
{
    struct task *task = find_from(task_runner, order->id, order->attempt), *next;
    bool have_ended = true;
    for (; task && strcmp(task->id, order->id) == 0; task = next) {
        next = RB_NEXT(task_tree, &task_runner->by_id, task);
        if (!is_of_other_cluster(task, order->cluster))
            continue;
        if (fsm_task_is_finished(task->state)) {
            TAILQ_REMOVE(&task_runner->finished, task, link);
            task_runner->finished_count--;
            forget(task_runner, task);
            continue;
        }
        if (task->driver->stop)
            stop_running(task, "it belongs to another cluster");
        have_ended = false;
    }
    return have_ended;
}

/* Finds or creates the task of `order`. A new task takes the order's spec. Call with the lock held. */
static int find_or_begin(struct task_runner *task_runner, struct task_order *order, struct task **found)
{
    if (!forget_other_clusters(task_runner, order))
        return -EBUSY;
    struct task *task = find_from(task_runner, order->id, order->attempt);
    if (task && task->attempt != order->attempt)
        return -ESTALE;
    /* A task that has begun is not refused while it is being stopped: another drone would get it
     * meanwhile. */
    if (task ? task_runner->is_closed && !task->is_reported : task_runner->is_stopping)
        return -ESHUTDOWN;
    *found = task;
    if (task)
        return 0;
    if (is_stalled(task_runner))
        return -EIO;
    if (task_runner->unfinished >= task_runner->capacity ||
        has_earlier(task_runner, order->id, order->attempt) || uses_data(task_runner, order->terms.data))
        return -EBUSY;

    task = add_task(task_runner, order->driver, order->id, order->attempt, order->cluster);
    task->queen = hive_strdup(order->queen);
    task->is_instance = order->is_instance;
    task->terms = order->terms;
    task->spec = order->spec;
    order->spec = NULL;
    TAILQ_INSERT_TAIL(&task_runner->queued, task, link);
    pthread_cond_signal(&task_runner->wake);
    *found = task;
    return 0;
}

void task_runner_submit(struct task_runner *task_runner, struct task_order *order, task_reply *reply,
                        void *context)
{
    struct task *task = NULL;
    struct task_answer answer = {0};
    char *detail = NULL;
    struct waiter *given_up = NULL;
    struct waiters refused = STAILQ_HEAD_INITIALIZER(refused);
    pthread_mutex_lock(&task_runner->lock);
    if (is_stalled(task_runner))
        drop_queued(task_runner, &refused);
    answer.code = find_or_begin(task_runner, order, &task);
    bool is_waiting = answer.code == 0 && !task->is_reported;
    if (is_waiting) {
        struct waiter *waiter = hive_calloc(1, sizeof *waiter);
        *waiter = (struct waiter){.reply = reply, .context = context};
        STAILQ_INSERT_TAIL(&task->waiters, waiter, link);
        if (++task->waiter_count > WAITERS_MAX) {
            given_up = STAILQ_FIRST(&task->waiters);
            STAILQ_REMOVE_HEAD(&task->waiters, link);
            task->waiter_count--;
        }
    } else if (answer.code == 0) {
        task->news_ms = 0;
        answer = answer_of(task);
        detail = hive_strdup(task->detail);
    }
    pthread_mutex_unlock(&task_runner->lock);

    cJSON_Delete(order->spec);
    order->spec = NULL;
    answer.detail = detail ? detail : answer.code == -EIO ? STALLED : "";
    if (!is_waiting)
        reply(&answer, context);
    reply_all(&refused, &(struct task_answer){.code = -EIO, .detail = STALLED});
    if (given_up)
        given_up->reply(&(struct task_answer){.code = -EBUSY, .detail = ""}, given_up->context);
    free(given_up);
    free(detail);
    if (!task_runner->has_no_thread)
        return;
    pthread_mutex_lock(&task_runner->lock);
    while (start_next(task_runner))
        continue;
    pthread_mutex_unlock(&task_runner->lock);
}

const char *task_id(const struct task *task)
{
    return task->id;
}

uint32_t task_attempt(const struct task *task)
{
    return task->attempt;
}

const char *task_cluster(const struct task *task)
{
    return task->cluster;
}

const struct driver *task_driver(const struct task *task)
{
    return task->driver;
}

const cJSON *task_spec(const struct task *task)
{
    return task->spec;
}

const struct task_terms *task_terms(const struct task *task)
{
    return &task->terms;
}

bool task_is_instance(const struct task *task)
{
    return task->is_instance;
}

bool task_is_stopping(const struct task *task)
{
    return task->task_runner->is_stopping;
}

/* Moves the task to the finished ones and drops the oldest of them beyond the limit. Call with the lock
 * held. */
static void finish(struct task_runner *task_runner, struct task *task)
{
    TAILQ_REMOVE(&task_runner->begun, task, link);
    TAILQ_INSERT_TAIL(&task_runner->finished, task, link);
    task->news_ms = hive_clock_monotonic_ms();
    cJSON_Delete(task->spec);
    task->spec = NULL;
    task_runner->unfinished--;
    task_runner->done++;
    task_runner->failed += task->state == FSM_TASK_FAILED;
    if (++task_runner->finished_count > task_runner->remembered) {
        struct task *oldest = TAILQ_FIRST(&task_runner->finished);
        TAILQ_REMOVE(&task_runner->finished, oldest, link);
        task_runner->finished_count--;
        forget(task_runner, oldest);
    }
}

void task_report(struct task *task, enum fsm_task_state state, const char *detail)
{
    task_report_result(
        task, &(struct task_answer){.state = state, .detail = detail, .exit_code = FSM_NO_EXIT_CODE});
}

void task_report_result(struct task *task, const struct task_answer *result)
{
    struct task_runner *task_runner = task->task_runner;
    enum fsm_task_state state = result->state;
    const char *detail = result->detail;
    bool is_end = state >= FSM_TASK_SUCCEEDED;
    if (state == FSM_TASK_FAILED && task->state != state) /* else it failed before this drone was started */
        hive_log_warning("task failed", LOG_S("id", task->id), LOG_N("attempt", task->attempt),
                         LOG_S("queen", task->queen), LOG_S("reason", detail));
    else
        hive_log_debug("task changed", LOG_S("id", task->id), LOG_N("attempt", task->attempt),
                       LOG_S("queen", task->queen), LOG_S("state", fsm_task_state_name(state)));

    struct waiters waiters = STAILQ_HEAD_INITIALIZER(waiters);
    pthread_mutex_lock(&task_runner->lock);
    STAILQ_CONCAT(&waiters, &task->waiters);
    task->waiter_count = 0;
    /* The result that an adopted task already had is no change. */
    bool must_notify = task_runner->changed && task->terms.protocol >= DRONE_PROTOCOL_1_1 &&
                       STAILQ_EMPTY(&waiters) && !fsm_task_is_finished(task->state);
    char id[HIVE_ID_BYTES];
    memcpy(id, task->id, sizeof id);
    task->state = state;
    task->is_starting = result->is_starting;
    task->restarts = result->restarts;
    task->is_reported = true;
    task->is_ending = result->is_ending;
    task->is_unhealthy = result->is_unhealthy;
    task->has_empty_data = result->has_empty_data;
    free(task->detail);
    task->detail = hive_strdup(detail);
    task->exit_code = result->exit_code;
    task->signal = result->signal;
    if (!is_end) /* a resumed task has the same */
        memcpy(task->ports, result->ports, sizeof task->ports);
    struct task_answer answer = *result;
    answer.code = 0;
    answer.detail = hive_strdup(detail); /* `detail` may be the task's own, which can be gone below */
    if (is_end)
        finish(task_runner, task);
    if (is_end && !STAILQ_EMPTY(&waiters))
        task->news_ms = 0;
    pthread_mutex_unlock(&task_runner->lock);
    reply_all(&waiters, &answer);
    free((void *)answer.detail);
    if (must_notify)
        task_runner->changed(task_runner->context, id);
}

void task_report_status(struct task *task, const struct task_status *status)
{
    struct task_answer result = {.state = status->state,
                                 .detail = status->detail,
                                 .exit_code = status->exit_code,
                                 .signal = status->signal,
                                 .is_starting = status->is_starting,
                                 .restarts = status->restarts,
                                 .is_ending = status->is_ending,
                                 .has_empty_data = status->has_empty_data,
                                 .is_unhealthy = status->is_unhealthy};
    if (status->state == FSM_TASK_RUNNING)
        memcpy(result.ports, status->ports, sizeof result.ports);
    task_report_result(task, &result);
}

void task_refuse(struct task *task, const char *reason)
{
    struct task_runner *task_runner = task->task_runner;
    struct waiters waiters = STAILQ_HEAD_INITIALIZER(waiters);
    pthread_mutex_lock(&task_runner->lock);
    STAILQ_CONCAT(&waiters, &task->waiters);
    TAILQ_REMOVE(&task_runner->begun, task, link);
    task_runner->unfinished--;
    forget(task_runner, task);
    pthread_mutex_unlock(&task_runner->lock);
    reply_all(&waiters, &(struct task_answer){.code = -EIO, .detail = reason});
}

/* ---- questions about one task ---- */

void task_runner_find(struct task_runner *task_runner, const char *cluster, const char *id, uint32_t attempt,
                      bool is_queen, task_reply *reply, void *context)
{
    pthread_mutex_lock(&task_runner->lock);
    struct task *task = find_from(task_runner, id, attempt);
    struct task_answer answer = {.code = -ENOENT};
    char *detail = NULL;
    if (task && task->attempt == attempt && !is_of_other_cluster(task, cluster)) {
        task->news_ms = is_queen ? 0 : task->news_ms;
        detail = hive_strdup(task->detail);
        answer = answer_of(task);
    }
    pthread_mutex_unlock(&task_runner->lock);
    answer.detail = detail ? detail : "";
    reply(&answer, context);
    free(detail);
}

enum fsm_task_state task_runner_state(struct task_runner *task_runner, const char *id, uint32_t attempt)
{
    pthread_mutex_lock(&task_runner->lock);
    const struct task *task = find_from(task_runner, id, attempt);
    enum fsm_task_state state = task && task->attempt == attempt ? task->state : 0;
    pthread_mutex_unlock(&task_runner->lock);
    return state;
}

bool task_runner_has_news(struct task_runner *task_runner)
{
    const struct task *task;
    int64_t since_ms = hive_clock_monotonic_ms() - NEWS_MS;
    bool has_news = false;
    pthread_mutex_lock(&task_runner->lock);
    TAILQ_FOREACH(task, &task_runner->finished, link)
        has_news |= task->news_ms > since_ms;
    pthread_mutex_unlock(&task_runner->lock);
    return has_news;
}

void task_runner_stop_task(struct task_runner *task_runner, const struct task_order *order, task_reply *reply,
                           void *context)
{
    static const struct driver none = {.name = "none"};
    const char *id = order->id;
    uint32_t attempt = order->attempt;
    struct waiters waiters = STAILQ_HEAD_INITIALIZER(waiters);
    pthread_mutex_lock(&task_runner->lock);
    forget_other_clusters(task_runner, order);
    has_earlier(task_runner, id, attempt);
    struct task *task = find_from(task_runner, id, attempt);
    if (!task && attempt != HIVE_ALL_ATTEMPTS) { /* its order may arrive later */
        task = add_task(task_runner, &none, id, attempt, order->cluster);
        task->queen = hive_strdup("");
        TAILQ_INSERT_TAIL(&task_runner->queued, task, link);
    }
    bool is_known = task && task->attempt == attempt;
    if (is_known && task->state == FSM_TASK_ASSIGNED) {
        TAILQ_REMOVE(&task_runner->queued, task, link);
        TAILQ_INSERT_TAIL(&task_runner->begun, task, link);
        STAILQ_CONCAT(&waiters, &task->waiters);
        task->waiter_count = 0;
        task->state = FSM_TASK_STOPPED;
        task->is_reported = true;
        free(task->detail);
        task->detail = hive_strdup("stopped before it began");
        finish(task_runner, task);
        if (task->driver == &none)
            task_runner->done--; /* this drone has never had it */
    } else if (is_known && !fsm_task_is_finished(task->state) && task->driver->stop) {
        task->grace_ms = order->grace_ms;
        stop_running(task, "the leader requests it");
    }
    pthread_mutex_unlock(&task_runner->lock);
    reply_all(&waiters,
              &(struct task_answer){.state = FSM_TASK_STOPPED, .detail = "", .exit_code = FSM_NO_EXIT_CODE});
    task_runner_find(task_runner, "", id, attempt, true, reply, context);
}

/* Appends those tasks of the list that are starting, or those that are not. Returns their number. */
static int list_json(const struct task_list *list, bool are_starting, struct hive_buffer *json)
{
    const struct task *task;
    int count = 0;
    TAILQ_FOREACH(task, list, link) {
        if ((task->is_starting || !task->is_reported) != are_starting)
            continue;
        hive_buffer_append_text(json, json->data[json->size - 1] == '[' ? "{\"id\":" : ",{\"id\":");
        hive_json_append_string(json, task->id, strlen(task->id));
        hive_buffer_format(json, ",\"state\":\"%s\"}", fsm_task_state_name(task->state));
        count++;
    }
    return count;
}

void task_runner_health_json(struct task_runner *task_runner, struct hive_buffer *json)
{
    pthread_mutex_lock(&task_runner->lock);
    hive_buffer_format(json, ",\"running\":%d,\"done\":%lld,\"failed\":%lld,\"tasks\":[",
                       task_runner->unfinished, (long long)task_runner->done, (long long)task_runner->failed);
    list_json(&task_runner->begun, false, json);
    int starting = list_json(&task_runner->begun, true, json);
    starting += list_json(&task_runner->queued, true, json);
    pthread_mutex_unlock(&task_runner->lock);
    hive_buffer_format(json, "],\"starting_count\":%d", starting);
}
