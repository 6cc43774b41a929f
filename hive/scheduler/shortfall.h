/* A shortfall is a way in which a task is not as its user asked: a service has too few instances up, a
 * program fails its health check, the last run of a schedule has failed, and so on.
 *
 * Every status display must give the same verdict, and none may report that all is well without evidence. So
 * only this module compares what was asked of a task with what the leader has observed. /healthz, the metrics
 * and the JSON documents of tasks get their verdict here, and through them 'hive status', 'hive apps' and
 * hivetop.
 *
 * A program that should run falls short unless this leader has seen it up. The kind of shortfall only chooses
 * the word for that, so a case that nobody has thought of still counts. A task can have several kinds at
 * once, which are kept as a set of bits. The instances of a service count for that service. The mild kinds,
 * such as starting, raise no warning of their own. Shortfalls are computed on request, and are no part of the
 * replicated state.
 *
 * All functions run on the thread of the loop. */
#ifndef SCHEDULER_SHORTFALL_H
#define SCHEDULER_SHORTFALL_H

#include "state/services.h"

struct controller;

/* The kinds of shortfall, from mildest to worst. Those from SHORTFALL_STALLED on raise a warning. The table
 * shortfall_terms describes each kind. */
enum shortfall_kind {
    SHORTFALL_NONE,
    SHORTFALL_UNKNOWN,
    SHORTFALL_STARTING,
    SHORTFALL_CHANGING,
    SHORTFALL_MOVING,
    SHORTFALL_UNPUBLISHED,
    SHORTFALL_STALLED,
    SHORTFALL_WAITING,
    SHORTFALL_UNREACHED,
    SHORTFALL_UNHEALTHY,
    SHORTFALL_DOWN,
    SHORTFALL_UNREACHABLE,
    SHORTFALL_OVERDUE,
    SHORTFALL_RUN_FAILED,
    SHORTFALL_JOB_FAILED,
    SHORTFALL_FAILING,
    SHORTFALL_HELD,
    SHORTFALL_KINDS
};

struct shortfall_terms {
    /* The kind's name in the API, the type of its warning or NULL, and the words that follow the task's name
     * in a sentence. */
    const char *name, *warning, *text;
};
extern const struct shortfall_terms shortfall_terms[SHORTFALL_KINDS];

/* Returns the task's shortfalls as a set with the bit 1 << kind for each, or 0 if the task is as it should
 * be. An instance has none of its own, since it counts for its service. */
unsigned shortfall_of(struct controller *controller, const struct fsm_task *task);
/* Returns the worst kind in a set of shortfalls, or SHORTFALL_NONE if the set is empty. */
enum shortfall_kind shortfall_worst(unsigned kinds);

/* The shortfalls of all tasks together. */
struct shortfalls {
    unsigned kinds;
    /* For each kind: how many services, jobs and schedules have it, and the task number of the first. */
    size_t counts[SHORTFALL_KINDS];
    uint64_t firsts[SHORTFALL_KINDS];
    /* How long the oldest pending task has been waiting, or 0. */
    int64_t waiting_ms;
};

/* Returns the shortfalls of all tasks. The result is valid until the next call. With very many tasks, it is
 * up to a second old. */
const struct shortfalls *shortfall_survey(struct controller *controller);

/* Writes one sentence about the tasks that have this kind of shortfall to `text`, or an empty text if no task
 * has it. */
void shortfall_describe(struct controller *controller, const struct shortfalls *all, enum shortfall_kind kind,
                        char *text, size_t bytes);

#endif
