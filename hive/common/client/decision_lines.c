/* Turns decisions into sentences. A service has one line for its start and two for a move, however many
 * instances it has: a decision that continues a line replaces that line. A list can lack old decisions, so
 * no sentence has a count. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/decisions.h"
#include "client/replication_events.h"
#include "client/story.h"

#define SECOND_US INT64_C(1000000)

/* The longest pauses between two decisions of one line. */
#define OF_SERVICE_US (2 * INT64_C(1000) * HIVE_RESTART_MOST_MS) /* its starts, or its failures */
#define OF_JOBS_US    (10 * SECOND_US)                           /* failures of any jobs */
#define OF_DRONE_US   (60 * SECOND_US)                           /* moves from one drone, as in a drain */
#define OF_DRONES_US  (2 * SECOND_US)                            /* moves from drones that failed together */

#define NAMED_DRONES 4 /* a longer list is shortened */

bool decision_has_line(const struct decision *decision)
{
    return decision->kind >= DECISION_STARTED;
}

/* ---- which decisions share a line ---- */

static bool is_about_drone(const struct decision *decision, const char *drone)
{
    bool is_of_drone = decision->kind >= DECISION_DRONE_AVAILABLE && decision->kind <= DECISION_DRONE_DRAINED;
    return is_of_drone && strcmp(decision->drone, drone) == 0;
}

/* Returns the last decision before `end` that changed the state of this drone, or NULL. */
static const struct decision *last_about_drone(const struct decisions *decisions, const struct decision *end,
                                               const char *drone)
{
    while (end > decisions->items) {
        if (is_about_drone(--end, drone))
            return end;
    }
    return NULL;
}

static bool is_same_program(const struct decision *one, const struct decision *other)
{
    return one->service ? one->service == other->service : one->task == other->task;
}

/* Returns true if two steps of moves of one program belong together. */
static bool is_same_move(const struct decisions *decisions, const struct decision *earlier,
                         const struct decision *later)
{
    int64_t pause_us = later->time_us - earlier->time_us;
    if (later->kind == DECISION_REASSIGNED && later->term != earlier->term)
        return false; /* the line names one leader */
    if (strcmp(later->former, earlier->former) != 0)
        return pause_us <= OF_DRONES_US && strcmp(later->former, earlier->drone) != 0;
    const struct decision *change = last_about_drone(decisions, later, later->former);
    return pause_us <= OF_DRONE_US && (!change || change < earlier);
}

const struct decision *decisions_previous_in_line(const struct decisions *decisions,
                                                  const struct decision *decision)
{
    bool is_failed_job = decision->kind == DECISION_FAILED && !decision->service;
    for (const struct decision *earlier = decision; earlier > decisions->items;) {
        earlier--;
        int64_t pause_us = decision->time_us - earlier->time_us;
        if (earlier->kind != decision->kind)
            continue;
        if (is_failed_job && !earlier->service && pause_us <= OF_JOBS_US)
            return earlier;
        if (!is_same_program(decision, earlier))
            continue;
        if (decision->former[0])
            return is_same_move(decisions, earlier, decision) ? earlier : NULL;
        return pause_us <= OF_SERVICE_US ? earlier : NULL;
    }
    return NULL;
}

/* ---- lists of drones ---- */

/* The first drones of a line, in the order of their names. The last place only shows that there are more. */
struct drone_names {
    const char *items[NAMED_DRONES + 1];
    int count;
};

static void add_name(struct drone_names *names, const char *name)
{
    int at = 0;
    while (at < names->count && strverscmp(names->items[at], name) < 0)
        at++;
    if (at > NAMED_DRONES || (at < names->count && strcmp(names->items[at], name) == 0))
        return;
    if (names->count <= NAMED_DRONES)
        names->count++;
    for (int i = names->count - 1; i > at; i--)
        names->items[i] = names->items[i - 1];
    names->items[at] = name;
}

/* Appends "d1", "d1, d2 and d3", or "d1, d2, d3 and other drones". */
static void append_names(struct hive_buffer *text, const struct drone_names *names)
{
    bool has_more = names->count > NAMED_DRONES;
    int count = has_more ? NAMED_DRONES : names->count;
    for (int i = 0; i < count; i++) {
        bool is_last = i == count - 1;
        if (i > 0)
            hive_buffer_append_text(text, is_last ? " and " : ", ");
        hive_buffer_append_text(text, is_last && has_more ? "other drones" : names->items[i]);
    }
}

/* ---- leaders and faults ---- */

/* Returns the name of the queen that led in this term, or NULL if the story does not have it. */
static const char *leader_of(const struct hive_story *story, uint64_t term)
{
    const struct hive_event *win = story_last_before(story, story_end(story), HIVE_EVENT_LEADER, NULL, term);
    if (win)
        return win->node;
    const struct hive_event *follows =
        story_last_before(story, story_end(story), HIVE_EVENT_FOLLOWS, NULL, term);
    return follows && follows->peer[0] ? follows->peer : NULL;
}

static bool is_on_link(const struct hive_event *links, const char *one, const char *other)
{
    return story_has_name(links->node, one) && story_has_name(links->peer, other);
}

/* Returns the launcher's last event about the process of the removed drone before its removal, if that event
 * is a fault. Otherwise returns the cut between the drone and the leader, if there is one, or NULL. */
static const struct hive_event *fault_before(const struct hive_story *story, const struct decision *removal)
{
    const char *drone = removal->drone, *leader = leader_of(story, removal->term);
    const struct hive_event *of_process = NULL, *of_link = NULL;
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        if (event->time_us > removal->time_us)
            break;
        if (event_is_in(event->kind, EVENTS_OF_PROCESSES) && strcmp(event->node, drone) == 0)
            of_process = event;
        else if (leader && event_is_in(event->kind, EVENTS_OF_LINKS) &&
                 (is_on_link(event, drone, leader) || is_on_link(event, leader, drone)))
            of_link = event;
    }
    if (of_process && of_process->kind != HIVE_EVENT_RUN && of_process->kind != HIVE_EVENT_RESUMED)
        return of_process;
    return of_link && of_link->kind == HIVE_EVENT_CUT ? of_link : NULL;
}

/* Returns the assignment that began this move, or NULL if the list lacks it. */
static const struct decision *assignment_of(const struct decisions *decisions, const struct decision *move)
{
    for (const struct decision *earlier = move; earlier > decisions->items;) {
        earlier--;
        if (earlier->kind == DECISION_REASSIGNED && earlier->task == move->task)
            return earlier;
    }
    return NULL;
}

/* Appends what had happened to the former drone when the leader chose the new one, as in ", 3.9 s after d1
 * was killed". Appends nothing if the drone was available then, as when a service spreads out again. */
static void append_cause(struct hive_buffer *text, const struct decisions *decisions,
                         const struct decision *move, const struct hive_story *story)
{
    static const char *const by_launcher[EVENT_ALL_KINDS] = {
        [HIVE_EVENT_KILLED] = "was killed", [HIVE_EVENT_TERMINATED] = "was stopped",
        [HIVE_EVENT_DIED] = "died",         [HIVE_EVENT_PAUSED] = "was paused",
        [HIVE_EVENT_CUT] = "was cut off",
    };
    static const char *const by_leader[] = {
        [DECISION_DRONE_LOST] = "was declared lost",
        [DECISION_DRONE_STOPPED] = "had stopped",
        [DECISION_DRONE_DRAINED] = "began to drain",
    };
    const struct decision *assignment = assignment_of(decisions, move);
    const struct decision *change = assignment ? last_about_drone(decisions, assignment, move->former) : NULL;
    if (!change || change->kind == DECISION_DRONE_AVAILABLE)
        return;
    const char *fate = by_leader[change->kind];
    int64_t since_us = change->time_us;
    const struct hive_event *fault =
        change->kind == DECISION_DRONE_DRAINED ? NULL : fault_before(story, change);
    if (fault) {
        fate = by_launcher[fault->kind];
        since_us = fault->time_us;
    }
    hive_buffer_format(text, ", %.1f s after %s %s", (double)(move->time_us - since_us) / SECOND_US,
                       move->former, fate);
}

/* ---- sentences ---- */

/* What the decisions of one line have in common. */
struct line {
    const struct decision *first, *last;
    struct drone_names drones, formers;
    bool has_other_programs;
};

static void describe_assignment(struct hive_buffer *text, const struct line *line,
                                const struct hive_story *story)
{
    const char *leader = leader_of(story, line->last->term);
    if (leader)
        hive_buffer_format(text, "leader %s", leader);
    else
        hive_buffer_format(text, "the leader of term %" PRIu64, line->last->term);
    hive_buffer_format(text, " decided: %s goes to ", line->last->name);
    append_names(text, &line->drones);
    if (line->first == line->last)
        hive_buffer_format(text, " (log entry %" PRIu64, line->last->index);
    else
        hive_buffer_format(text, " (log entries %" PRIu64 " to %" PRIu64, line->first->index,
                           line->last->index);
    hive_buffer_append_text(text, ", on a majority)");
}

static void describe_failure(struct hive_buffer *text, const struct line *line)
{
    const struct decision *last = line->last;
    if (line->has_other_programs)
        hive_buffer_format(text, "several jobs have failed, last %s on %s", last->name, last->drone);
    else if (line->first != last)
        hive_buffer_format(text, "%s has failed several times, last on %s", last->name, last->drone);
    else
        hive_buffer_format(text, "%s has failed on %s", last->name, last->drone);
    if (last->signal)
        hive_buffer_format(text, " with signal %d", last->signal);
    else if (last->exit_code)
        hive_buffer_format(text, " with exit code %d", last->exit_code);
}

void decisions_describe(const struct decisions *decisions, const struct decision *decision,
                        const struct hive_story *story, char *text, size_t bytes)
{
    struct hive_buffer sentence = {0};
    struct line line = {.first = decision, .last = decision};
    const struct decision *part = decision;
    do {
        line.first = part;
        line.has_other_programs |= !is_same_program(decision, part);
        add_name(&line.drones, part->drone);
        add_name(&line.formers, part->former);
    } while ((part = decisions_previous_in_line(decisions, part)));
    switch (decision->kind) {
    case DECISION_STARTED:
        hive_buffer_format(&sentence, "%s has started on ", decision->name);
        append_names(&sentence, &line.drones);
        break;
    case DECISION_REASSIGNED:
        describe_assignment(&sentence, &line, story);
        break;
    case DECISION_MOVED:
        hive_buffer_format(&sentence, "%s has moved %sfrom ", decision->name,
                           decision->is_partial ? "in part " : "");
        append_names(&sentence, &line.formers);
        hive_buffer_append_text(&sentence, " to ");
        append_names(&sentence, &line.drones);
        append_cause(&sentence, decisions, decision, story);
        break;
    case DECISION_FAILED:
        describe_failure(&sentence, &line);
        break;
    default:
        hive_buffer_format(&sentence, "%s", decision->text);
        break;
    }
    snprintf(text, bytes, "%s", sentence.data);
    hive_buffer_finish(&sentence);
}
