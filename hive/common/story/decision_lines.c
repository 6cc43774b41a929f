/* Chooses the lines about programs, so that the last line about each program agrees with its state.
 *
 * Three rules keep the lines few. A decision that continues a line replaces that line, so a service has one
 * line for its start and two for a move, however many instances it has. A line about a passing state, such as
 * waiting, is dropped when that state is over. And that a program runs is only news after a line that has
 * left this in doubt; in a crash loop, the attempt must also have lasted.
 *
 * Jobs that end together share a line, which names only the last one. The others lose their lines to it,
 * except a job for which that would make an older, contrary line the last one. */
#include <string.h>

#include "story/decisions.h"

#define SECOND_US INT64_C(1000000)

/* The longest pauses between two decisions of one line. */
#define OF_SERVICE_US (2 * INT64_C(1000) * HIVE_RESTART_MOST_MS) /* its starts, or its failures */
#define OF_JOBS_US    (10 * SECOND_US)                           /* ends of any jobs */
#define OF_DRONE_US   (60 * SECOND_US)                           /* moves from one drone, as in a drain */
#define OF_DRONES_US  (2 * SECOND_US)                            /* moves from drones that failed together */

static bool has_ended_by_itself(const struct decision *decision)
{
    return decision->kind == DECISION_FAILED || decision->kind == DECISION_EXITED;
}

static bool is_end_of_job(const struct decision *decision)
{
    return !decision->service && (has_ended_by_itself(decision) || decision->kind >= DECISION_STOPPED);
}

static bool is_recovery(const struct decision *decision)
{
    return decision->kind == DECISION_RUNNING || decision->kind == DECISION_SETTLED;
}

static bool is_removal(const struct decision *decision)
{
    return decision->kind == DECISION_DRONE_LOST || decision->kind == DECISION_DRONE_STOPPED;
}

/* ---- which decisions have a line ---- */

bool decision_is_milestone(const struct decision *decision)
{
    return decision->kind >= DECISION_STARTED && decision->kind <= DECISION_FAILED;
}

/* Returns the last decision before `run` that has left in doubt whether the program runs. Returns NULL if all
 * instances have run since. */
static const struct decision *open_doubt(const struct decisions *decisions, const struct decision *run)
{
    for (const struct decision *earlier = run; earlier > decisions->items;) {
        earlier--;
        if (earlier->kind <= DECISION_OTHER || !decision_is_of_same_program(run, earlier))
            continue;
        bool is_good = is_recovery(earlier) || earlier->kind == DECISION_STARTED ||
                       earlier->kind == DECISION_MOVED || earlier->kind == DECISION_DRONE_AVAILABLE;
        if (!is_good)
            return earlier;
        if (!earlier->is_unsettled)
            break;
    }
    return NULL;
}

/* Returns true if the program of `end` has ended by itself, and did so in the same way a short while ago. A
 * line with several ends is not enough, since the earlier ends can be those of other jobs. */
static bool is_crash_loop(const struct decisions *decisions, const struct decision *end)
{
    if (!has_ended_by_itself(end) || !decisions_previous_in_line(decisions, end))
        return false;
    for (const struct decision *earlier = end; earlier > decisions->items;) {
        earlier--;
        if (earlier->kind == end->kind && decision_is_of_same_program(end, earlier))
            return end->time_us - earlier->time_us <= OF_SERVICE_US;
    }
    return false;
}

/* Returns true if the probation of `run` is over, and nothing else has happened to the program during it. */
static bool has_lasted(const struct decisions *decisions, const struct decision *run, int64_t now_us)
{
    int64_t end_us = run->time_us + DECISION_PROBATION_US;
    for (const struct decision *later = run + 1; later < decisions->items + decisions->count; later++) {
        bool is_change = later->kind >= DECISION_DRONE_LOST && !is_recovery(later);
        if (is_change && later->time_us <= end_us && decision_is_of_same_program(run, later))
            return false;
    }
    return now_us >= end_us;
}

bool decisions_is_news(const struct decisions *decisions, const struct decision *decision, int64_t now_us)
{
    if (decision->kind == DECISION_DRONE_AVAILABLE && decision->task_count) {
        const struct decision *change = decisions_last_about_drone(decisions, decision, decision->drone);
        return change && is_removal(change);
    }
    if (is_removal(decision))
        return decision->task_count > 0;
    if (!is_recovery(decision))
        return decision->kind >= DECISION_STARTED;
    const struct decision *doubt = open_doubt(decisions, decision);
    if (doubt && is_crash_loop(decisions, doubt))
        return has_lasted(decisions, decision, now_us);
    /* If a spare runs, the line follows when the old instance has stopped. */
    return doubt && !(doubt->kind == DECISION_REASSIGNED && decision->is_unsettled);
}

/* Returns true if the line of `later` repeats that of `earlier`, or ends its passing state. */
static bool outdates(const struct decision *later, const struct decision *earlier)
{
    if (!earlier->task || !decision_is_of_same_program(later, earlier))
        return false;
    if (is_removal(earlier))
        return later->kind >= DECISION_WAITING && strcmp(later->drone, earlier->drone) == 0;
    if (earlier->kind == DECISION_WAITING)
        return later->task == earlier->task || !later->is_unsettled;
    if (is_end_of_job(earlier))
        return later->kind == earlier->kind && later->time_us - earlier->time_us <= OF_JOBS_US;
    if (!is_recovery(earlier) || later->time_us - earlier->time_us > OF_SERVICE_US)
        return false;
    return has_ended_by_itself(later) || is_recovery(later) || later->kind == DECISION_SUCCEEDED;
}

/* ---- which decisions share a line ---- */

static bool is_about_drone(const struct decision *decision, const char *drone)
{
    bool is_of_drone = decision->kind >= DECISION_DRONE_AVAILABLE && decision->kind <= DECISION_DRONE_DRAINED;
    return is_of_drone && strcmp(decision->drone, drone) == 0;
}

const struct decision *decisions_last_about_drone(const struct decisions *decisions,
                                                  const struct decision *end, const char *drone)
{
    while (end > decisions->items) {
        if (is_about_drone(--end, drone))
            return end;
    }
    return NULL;
}

bool decision_is_of_same_program(const struct decision *one, const struct decision *other)
{
    if (one->service || other->service)
        return one->service == other->service;
    return one->task == other->task || strcmp(one->name, other->name) == 0;
}

/* Returns true if two steps of moves of one program belong together. */
static bool is_same_move(const struct decision *earlier, const struct decision *later)
{
    int64_t pause_us = later->time_us - earlier->time_us;
    if (later->kind == DECISION_REASSIGNED && later->term != earlier->term)
        return false; /* the line names one leader */
    if (strcmp(later->former, earlier->former) != 0)
        return pause_us <= OF_DRONES_US && strcmp(later->former, earlier->drone) != 0;
    /* A drone that stops is removed between the moves of its instances. Only its return begins a new move. */
    for (const struct decision *between = earlier; between < later; between++) {
        if (between->kind == DECISION_DRONE_AVAILABLE && is_about_drone(between, later->former))
            return false;
    }
    return pause_us <= OF_DRONE_US;
}

const struct decision *decisions_previous_in_line(const struct decisions *decisions,
                                                  const struct decision *decision)
{
    /* The instances that run again after the same doubt share a line. */
    const struct decision *doubt = is_recovery(decision) ? open_doubt(decisions, decision) : NULL;
    for (const struct decision *earlier = decision; earlier > decisions->items && earlier != doubt;) {
        earlier--;
        int64_t pause_us = decision->time_us - earlier->time_us;
        if (earlier->kind != decision->kind || (decision->task_count && !earlier->task_count))
            continue;
        if (is_end_of_job(decision) && is_end_of_job(earlier) && pause_us <= OF_JOBS_US)
            return earlier;
        /* Scripts get an event for each failed run of a schedule, so the same name is not enough here. */
        if (decision->service ? earlier->service != decision->service : earlier->task != decision->task)
            continue;
        if (decision->task_count)
            return pause_us <= OF_DRONES_US ? earlier : NULL;
        if (decision->former[0])
            return is_same_move(earlier, decision) ? earlier : NULL;
        return pause_us <= OF_SERVICE_US ? earlier : NULL;
    }
    return NULL;
}

/* ---- which lines stay ---- */

bool new_line_replaces(struct new_line *line, const struct decision *earlier)
{
    const struct decision *previous = line->previous;
    if (outdates(line->last, earlier))
        return true;
    if (!previous || !decision_is_of_same_program(previous, earlier))
        return false;
    if (earlier == previous)
        return !line->is_previous_a_correction || decision_is_of_same_program(previous, line->last);
    line->is_previous_a_correction = earlier->kind != previous->kind;
    return false;
}

void decisions_find_lines(const struct decisions *decisions, int64_t now_us, bool *is_last)
{
    for (size_t i = 0; i < decisions->count; i++) {
        const struct decision *decision = &decisions->items[i];
        struct new_line line = {decision, .previous = decisions_previous_in_line(decisions, decision)};
        is_last[i] = decisions_is_news(decisions, decision, now_us);
        for (size_t k = 0; is_last[i] && k < i; k++) {
            if (is_last[k] && new_line_replaces(&line, &decisions->items[k]))
                is_last[k] = false;
        }
    }
}
