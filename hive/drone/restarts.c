/* The pauses between restarts are those that the leader would make. */
#include "drone/restarts.h"

#include <bsd/sys/queue.h>

#include "hive/log.h"
#include "hive/memory.h"

/* A leader that has not requested the result after this many renewals of the registration no longer expects
 * the attempt. */
#define RENEWALS 3

struct candidate {
    LIST_ENTRY(candidate) link;
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    char *directory;
    struct task_status status;
    struct task_restarts next;
    int64_t due_ms;
    uint64_t renewals; /* the count of the registration's renewals when the program ended */
};

struct restarts {
    struct task_runner *task_runner;
    struct registration *registration;
    struct archive *archive;
    LIST_HEAD(, candidate) candidates;
};

struct restarts *restarts_create(struct task_runner *task_runner, struct registration *registration,
                                 struct archive *archive)
{
    struct restarts *restarts = hive_calloc(1, sizeof *restarts);
    *restarts =
        (struct restarts){.task_runner = task_runner, .registration = registration, .archive = archive};
    return restarts;
}

static void drop(struct candidate *candidate)
{
    LIST_REMOVE(candidate, link);
    free(candidate->directory);
    free(candidate);
}

void restarts_destroy(struct restarts *restarts)
{
    struct candidate *candidate, *next;
    LIST_FOREACH_SAFE(candidate, &restarts->candidates, link, next)
        drop(candidate);
    free(restarts);
}

static int64_t pause_ms(int in_a_row)
{
    int64_t ms = HIVE_RESTART_FIRST_MS;
    while (in_a_row-- > 0 && ms < HIVE_RESTART_MOST_MS)
        ms *= 2;
    return ms < HIVE_RESTART_MOST_MS ? ms : HIVE_RESTART_MOST_MS;
}

bool restarts_add(struct restarts *restarts, const struct task *task, const char *directory,
                  const struct task_status *status, int64_t ran_ms, int64_t now_ms)
{
    struct task_restarts next;
    enum fsm_restart policy = task_terms(task)->restart;
    bool has_succeeded = status->state == FSM_TASK_SUCCEEDED;
    bool is_wanted = has_succeeded ? policy == FSM_RESTART_ALWAYS
                                   : status->state == FSM_TASK_FAILED && policy != FSM_RESTART_NEVER;
    if (!is_wanted || task_restarts_read(directory, &next))
        return false;
    if (ran_ms >= (has_succeeded ? HIVE_RESTART_DONE_MS : HIVE_RESTART_STABLE_MS))
        next.in_a_row = 0;
    int64_t due_ms = now_ms + pause_ms(next.in_a_row++);
    next.count++;
    memcpy(next.ports, status->ports, sizeof next.ports);
    memcpy(next.detail, status->detail, sizeof next.detail);
    struct candidate *candidate = hive_calloc(1, sizeof *candidate);
    *candidate = (struct candidate){.attempt = task_attempt(task),
                                    .directory = hive_strdup(directory),
                                    .status = *status,
                                    .next = next,
                                    .due_ms = due_ms,
                                    .renewals = registration_renewals(restarts->registration)};
    snprintf(candidate->id, sizeof candidate->id, "%s", task_id(task));
    LIST_INSERT_HEAD(&restarts->candidates, candidate, link);
    return true;
}

bool restarts_are_pending(const struct restarts *restarts)
{
    return !LIST_EMPTY(&restarts->candidates);
}

static void restart(struct restarts *restarts, const struct candidate *candidate, restarts_spawn *spawn,
                    void *context)
{
    struct task *task = task_runner_resume(restarts->task_runner, candidate->id, candidate->attempt);
    if (!task)
        return;
    hive_log_info("restarting task without a leader", LOG_S("id", candidate->id),
                  LOG_N("attempt", candidate->attempt), LOG_N("restarts", candidate->next.count));
    archive_take(restarts->archive, candidate->directory);
    int result = task_restarts_write(candidate->directory, &candidate->next);
    if (!result) {
        task_directory_reset(candidate->directory);
        result = spawn(context, task, candidate->directory);
    }
    if (!result)
        return;
    hive_log_error("cannot restart task", LOG_S("id", candidate->id), LOG_S("reason", strerror(-result)));
    task_status_write(candidate->directory, &candidate->status);
    archive_add(restarts->archive, hive_strdup(candidate->directory));
    task_report_status(task, &candidate->status);
}

void restarts_run(struct restarts *restarts, int64_t now_ms, restarts_spawn *spawn, void *context)
{
    struct candidate *candidate, *next;
    char queen[HIVE_ADDRESS_BYTES];
    bool has_leader = registration_queen(restarts->registration, queen);
    uint64_t renewals = registration_renewals(restarts->registration);
    LIST_FOREACH_SAFE(candidate, &restarts->candidates, link, next) {
        if (renewals >= candidate->renewals + RENEWALS) {
            drop(candidate);
        } else if (!has_leader && now_ms >= candidate->due_ms) {
            restart(restarts, candidate, spawn, context);
            drop(candidate);
        }
    }
}
