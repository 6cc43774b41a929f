/* Each task has a thread, so that a long transfer delays no other project. Tasks with the same project take
 * turns, and all but the first find it in the cache.
 *
 * `lock` guards the list. The task runner calls fetcher_cancel with its own lock held, so nothing here calls
 * the task runner with `lock` held. */
#include "drone/fetcher.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <sys/queue.h>
#include <sys/statvfs.h>

#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "project/cache.h"
#include "project/listing.h"
#include "project/transfer.h"
#include "supervisor/task_directory.h"

enum {
    RETRY_MS = 200,
    /* The longest time without progress. After it, another drone may get the task. */
    PATIENCE_MS = 60000,
    /* The room in the cache for pieces that no program uses, which serve rollbacks and later runs. */
    SPARE_BYTES = PROJECT_BYTES,
};

struct job {
    TAILQ_ENTRY(job) link;
    struct fetcher *fetcher;
    struct task *task;  /* NULL if the files are for the successor of the task `id` */
    fetcher_done *done; /* set only if there is no task */
    void *context;
    char id[HIVE_ID_BYTES], project[HIVE_DIGEST_BYTES];
    uint32_t attempt;
    atomic_bool is_cancelled;
    struct hive_buffer index; /* the project's index; empty until it is known */
    bool *is_missing;
    size_t fetched;
    int64_t progress_ms; /* the monotonic time of the last progress */
    int stored;          /* the first error in writing to the cache, or 0 */
};

struct fetcher {
    struct fetcher_config config;
    char *cache;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    TAILQ_HEAD(, job) jobs;
    /* A job holds this lock shared until the directory of its task names the project. Trimming the cache
     * holds it exclusively. */
    pthread_rwlock_t cache_lock;
};

/* ---- fetching ---- */

static int fetch_index(struct job *job, const struct transfer *transfer, struct hive_error *error)
{
    struct hive_answer answer;
    char *path = hive_format("/projects/%s%s", job->project, transfer->query);
    struct hive_call call = {
        .method = "GET", .path = path, .attempt_ms = TRANSFER_ATTEMPT_MS, .is_idempotent = true};
    enum hive_exit status =
        hive_call_on(transfer->client, &job->is_cancelled, transfer->target, &call, &answer, error);
    int result = status == HIVE_EXIT_UNAVAILABLE ? -EAGAIN : -EIO;
    if (!status)
        result = cache_write_index(job->fetcher->cache, job->project, pieces_view(&answer.body), error);
    if (!result)
        hive_buffer_append(&job->index, answer.body.data, answer.body.size);
    hive_answer_finish(&answer);
    free(path);
    return result;
}

/* Sets `job->is_missing` for each piece of the project that the cache lacks or has damaged. Returns 0, or
 * -ENOSPC if the disk has no room for those pieces and the unpacked files. */
static int find_missing(struct job *job, struct hive_error *error)
{
    struct fsm_bytes index = pieces_view(&job->index);
    const char *cache = job->fetcher->cache;
    uint64_t needed = pieces_total_bytes(index);
    struct statvfs disk;
    job->is_missing = hive_calloc(fsm_index_count(index) + 1, sizeof *job->is_missing);
    for (size_t i = 0; i < fsm_index_count(index) && !job->is_cancelled; i++) {
        job->is_missing[i] = cache_read_piece(cache, index, i, NULL, NULL) != 0;
        needed += job->is_missing[i] ? pieces_size(index, i) : 0;
    }
    pieces_drop_repeats(index, job->is_missing);
    if (statvfs(cache, &disk) == 0 && disk.f_blocks && (uint64_t)disk.f_bavail * disk.f_frsize < needed)
        return hive_error_set(error, -ENOSPC, "they need up to %u MiB, and the disk of %s has less room",
                              (unsigned)(needed >> 20) + 1, cache);
    return 0;
}

static int store_piece(void *context, size_t number, struct fsm_bytes packed, struct hive_error *error)
{
    struct job *job = context;
    int result = cache_write_piece(job->fetcher->cache, pieces_view(&job->index), number, packed, error);
    job->stored = job->stored ? job->stored : result;
    job->progress_ms = hive_clock_monotonic_ms();
    job->fetched++;
    return result;
}

/* Makes one attempt to fetch the index and the missing pieces of the job's project. Returns 0, -EAGAIN if the
 * leader has not answered, or another negative errno. */
static int try_fetch(struct job *job, struct transfer *transfer, struct hive_error *error)
{
    char queen[HIVE_ADDRESS_BYTES];
    if (registration_queen(job->fetcher->config.registration, queen))
        hive_target_prefer(transfer->target, queen);
    if (!transfer->target->count)
        return hive_error_set(error, -EAGAIN, "this drone reaches no leader");
    int result = job->index.size ? 0 : fetch_index(job, transfer, error);
    if (!result && !job->is_missing)
        result = find_missing(job, error);
    if (result)
        return result;
    transfer->is_wanted = job->is_missing;
    transfer->count = fsm_index_count(pieces_view(&job->index));
    enum hive_exit status = transfer_run(transfer, error);
    if (!status || job->stored)
        return job->stored;
    return status == HIVE_EXIT_UNAVAILABLE ? -EAGAIN : -EIO;
}

static int fetch(struct job *job, struct hive_error *error)
{
    const struct fetcher_config *config = &job->fetcher->config;
    struct hive_target target = {0};
    char *query = hive_format("?task=%s", job->id);
    struct transfer transfer = {.client = hive_http_client_create(),
                                .target = &target,
                                .id = job->project,
                                .query = query,
                                .take = store_piece,
                                .context = job,
                                .is_stopping = &job->is_cancelled};
    int result;
    snprintf(target.token, sizeof target.token, "%s", config->key ? config->key : "");
    faults_attach(config->faults, transfer.client);
    if (cache_read_index(job->fetcher->cache, job->project, &job->index, NULL))
        hive_buffer_clear(&job->index);
    job->progress_ms = hive_clock_monotonic_ms();
    while ((result = try_fetch(job, &transfer, error)) == -EAGAIN && !job->is_cancelled &&
           hive_clock_monotonic_ms() - job->progress_ms < PATIENCE_MS)
        poll(NULL, 0, RETRY_MS);
    hive_http_client_destroy(transfer.client);
    hive_target_finish(&target);
    free(query);
    return result;
}

/* ---- jobs ---- */

/* Deletes pieces that no running program uses from the cache, except for `spare_bytes` of them. A running
 * program keeps its pieces, so that it can be restarted without a leader. */
static void trim_cache(const struct fetcher *fetcher, uint64_t spare_bytes)
{
    struct hive_strings projects = {0};
    DIR *tasks = opendir(fetcher->config.directory);
    if (!tasks)
        return;
    for (const struct dirent *entry; (entry = readdir(tasks));) {
        char *directory = hive_format("%s/%s", fetcher->config.directory, entry->d_name);
        char *project = task_directory_read(directory, TASK_PROJECT_FILE);
        if (pieces_is_id(project) && task_status_end_ns(directory) == INT64_MAX)
            hive_strings_append(&projects, project, strlen(project));
        free(project);
        free(directory);
    }
    closedir(tasks);
    cache_trim(fetcher->cache, &projects, spare_bytes);
    hive_strings_finish(&projects);
}

/* Returns true if an earlier job fetches the same project, and `job` is not cancelled. Call with the lock
 * held. */
static bool must_wait(const struct job *job)
{
    const struct job *first = TAILQ_FIRST(&job->fetcher->jobs);
    while (strcmp(first->project, job->project) != 0)
        first = TAILQ_NEXT(first, link);
    return first != job && !job->is_cancelled;
}

/* Acts on the result of a fetch: starts the job's task, refuses it or reports its end. For a job without a
 * task, it calls `done`. */
static void conclude(const struct job *job, int result, struct hive_error *error)
{
    if (result)
        hive_error_prefix(error, result, "cannot fetch its files");
    if (!job->task) {
        hive_log_info("fetched ahead for an update", LOG_S("id", job->id), LOG_N("pieces", job->fetched),
                      LOG_S("result", result ? error->message : "complete"));
        job->done(job->context);
    } else if (task_is_stopping(job->task)) {
        task_refuse(job->task, "this drone is stopping");
    } else if (job->is_cancelled) {
        task_report(job->task, FSM_TASK_STOPPED, "stopped before it began");
    } else if (result == -EBADMSG) { /* no other drone would get better files */
        task_report(job->task, FSM_TASK_FAILED, error->message);
    } else if (result) {
        hive_log_error("this drone refuses a task", LOG_S("task", job->id), LOG_S("reason", error->message));
        task_refuse(job->task, error->message);
    } else {
        hive_log_info("task has its files", LOG_S("id", job->id), LOG_N("fetched_pieces", job->fetched));
        job->fetcher->config.start(job->task);
    }
}

static void remove_job(struct job *job)
{
    struct fetcher *fetcher = job->fetcher;
    pthread_mutex_lock(&fetcher->lock);
    TAILQ_REMOVE(&fetcher->jobs, job, link);
    hive_buffer_finish(&job->index);
    free(job->is_missing);
    free(job);
    pthread_cond_broadcast(&fetcher->changed);
    pthread_mutex_unlock(&fetcher->lock);
}

static void *run_job(void *argument)
{
    struct job *job = argument;
    struct fetcher *fetcher = job->fetcher;
    struct hive_error error = {{0}};
    pthread_mutex_lock(&fetcher->lock);
    while (must_wait(job))
        pthread_cond_wait(&fetcher->changed, &fetcher->lock);
    pthread_mutex_unlock(&fetcher->lock);

    pthread_rwlock_rdlock(&fetcher->cache_lock);
    int result = job->is_cancelled ? 0 : fetch(job, &error);
    conclude(job, result, &error);
    pthread_rwlock_unlock(&fetcher->cache_lock);

    bool is_full = result == -ENOSPC || result == -EDQUOT;
    if ((job->fetched || is_full) && pthread_rwlock_trywrlock(&fetcher->cache_lock) == 0) {
        trim_cache(fetcher, is_full ? 0 : SPARE_BYTES);
        pthread_rwlock_unlock(&fetcher->cache_lock);
    }
    remove_job(job);
    return NULL;
}

/* Queues the job and starts its thread. Takes ownership of the job. Returns false if the thread cannot be
 * started. */
static bool start_job(struct fetcher *fetcher, struct job *job, const char *id, const char *project)
{
    pthread_t thread;
    job->fetcher = fetcher;
    snprintf(job->id, sizeof job->id, "%s", id);
    snprintf(job->project, sizeof job->project, "%s", project);
    pthread_mutex_lock(&fetcher->lock);
    TAILQ_INSERT_TAIL(&fetcher->jobs, job, link);
    pthread_mutex_unlock(&fetcher->lock);
    if (pthread_create(&thread, NULL, run_job, job) == 0) {
        pthread_detach(thread);
        return true;
    }
    remove_job(job);
    return false;
}

void fetcher_add(struct fetcher *fetcher, struct task *task, const char *project)
{
    struct job *job = hive_calloc(1, sizeof *job);
    job->task = task;
    job->attempt = task_attempt(task);
    if (!start_job(fetcher, job, task_id(task), project))
        task_refuse(task, "cannot start a thread to fetch its files");
}

void fetcher_prefetch(struct fetcher *fetcher, const char *id, const char *project, fetcher_done *done,
                      void *context)
{
    struct job *job = hive_calloc(1, sizeof *job);
    job->done = done;
    job->context = context;
    if (!start_job(fetcher, job, id, project))
        done(context);
}

void fetcher_cancel(struct fetcher *fetcher, const char *id, uint32_t attempt)
{
    struct job *job;
    pthread_mutex_lock(&fetcher->lock);
    TAILQ_FOREACH(job, &fetcher->jobs, link)
        if (!id || (job->attempt == attempt && strcmp(job->id, id) == 0))
            job->is_cancelled = true;
    pthread_cond_broadcast(&fetcher->changed);
    pthread_mutex_unlock(&fetcher->lock);
}

struct fetcher *fetcher_create(const struct fetcher_config *config)
{
    struct fetcher *fetcher = hive_calloc(1, sizeof *fetcher);
    fetcher->config = *config;
    fetcher->cache = hive_format("%s/" CACHE_FOLDER, config->directory);
    pthread_mutex_init(&fetcher->lock, NULL);
    pthread_cond_init(&fetcher->changed, NULL);
    pthread_rwlock_init(&fetcher->cache_lock, NULL);
    TAILQ_INIT(&fetcher->jobs);
    return fetcher;
}

void fetcher_stop(struct fetcher *fetcher)
{
    fetcher_cancel(fetcher, NULL, 0);
    pthread_mutex_lock(&fetcher->lock);
    while (!TAILQ_EMPTY(&fetcher->jobs))
        pthread_cond_wait(&fetcher->changed, &fetcher->lock);
    pthread_mutex_unlock(&fetcher->lock);
}

void fetcher_destroy(struct fetcher *fetcher)
{
    fetcher_stop(fetcher);
    pthread_rwlock_destroy(&fetcher->cache_lock);
    pthread_cond_destroy(&fetcher->changed);
    pthread_mutex_destroy(&fetcher->lock);
    free(fetcher->cache);
    free(fetcher);
}
