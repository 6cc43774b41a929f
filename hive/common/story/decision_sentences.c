/* Turns the decisions of one line into a sentence. A list can lack old decisions, so no sentence has a
 * count. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "reports/replication_events.h"
#include "story/decisions.h"
#include "story/story.h"

/* ---- lists of drones ---- */

#define NAME_LIST_MOST 4 /* a longer list is shortened */

/* The first names of a line, sorted and each once. The last place only shows that there are more. */
struct name_list {
    const char *items[NAME_LIST_MOST + 1];
    int count;
};

static void name_list_add(struct name_list *names, const char *name)
{
    int at = 0;
    while (at < names->count && strverscmp(names->items[at], name) < 0)
        at++;
    if (at > NAME_LIST_MOST || (at < names->count && strcmp(names->items[at], name) == 0))
        return;
    if (names->count <= NAME_LIST_MOST)
        names->count++;
    for (int i = names->count - 1; i > at; i--)
        names->items[i] = names->items[i - 1];
    names->items[at] = name;
}

/* Appends "d1", "d1, d2 and d3" or "d1, d2, d3 and other drones". */
static void append_drones(struct hive_buffer *text, const struct name_list *names)
{
    bool has_more = names->count > NAME_LIST_MOST;
    int count = has_more ? NAME_LIST_MOST : names->count;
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
    const struct decision *change =
        assignment ? decisions_last_about_drone(decisions, assignment, move->former) : NULL;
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
    hive_buffer_format(text, ", %.1f s after %s %s", (double)(move->time_us - since_us) / 1e6, move->former,
                       fate);
}

/* ---- sentences ---- */

/* What the decisions of one line have in common. */
struct line {
    const struct decision *first, *last;
    char name[DECISION_NAME_BYTES];
    struct name_list drones, formers;
    bool has_other_jobs;
};

static struct line line_of(const struct decisions *decisions, const struct decision *last)
{
    struct line line = {.last = last};
    /* For a service without a name, the decision has the id of the instance. Users know the id of
     * the service. */
    snprintf(line.name, sizeof line.name, "task-%" PRIu64, last->task);
    if (last->service && strcmp(last->name, line.name) == 0)
        snprintf(line.name, sizeof line.name, "task-%" PRIu64, last->service);
    else
        memcpy(line.name, last->name, sizeof line.name);
    for (const struct decision *part = last; part; part = decisions_previous_in_line(decisions, part)) {
        line.first = part;
        name_list_add(&line.drones, part->drone);
        name_list_add(&line.formers, part->former);
        line.has_other_jobs |= !decision_is_of_same_program(last, part);
    }
    return line;
}

static void describe_assignment(struct hive_buffer *text, const struct line *line,
                                const struct hive_story *story)
{
    const char *leader = leader_of(story, line->last->term);
    if (leader)
        hive_buffer_format(text, "leader %s", leader);
    else
        hive_buffer_format(text, "the leader of term %" PRIu64, line->last->term);
    hive_buffer_format(text, " decided: %s goes to ", line->name);
    append_drones(text, &line->drones);
    if (line->first == line->last)
        hive_buffer_format(text, " (log entry %" PRIu64, line->last->index);
    else
        hive_buffer_format(text, " (log entries %" PRIu64 " to %" PRIu64, line->first->index,
                           line->last->index);
    hive_buffer_append_text(text, ", on a majority)");
}

/* Appends how a failed program has ended. If Hive has ended it, the signal would not show the cause. */
static void append_result(struct hive_buffer *text, const struct decision *end)
{
    static const char *const causes[CAUSE_COUNT] = {
        [CAUSE_TIMEOUT] = "timed out",
        [CAUSE_CHECK] = "health check failed",
        [CAUSE_MEMORY] = "out of memory",
        [CAUSE_INPUT] = "input cut off",
    };
    if (end->cause)
        hive_buffer_format(text, ": %s", causes[end->cause]);
    else if (end->signal)
        hive_buffer_format(text, " with signal %d", end->signal);
    else if (end->exit_code || end->kind == DECISION_EXITED)
        hive_buffer_format(text, " with exit code %d", end->exit_code);
}

/* Describes a line of attempts that have ended in the same way. */
static void describe_end(struct hive_buffer *text, const struct line *line)
{
    static const struct {
        const char *once, *repeated, *of_jobs;
    } words[DECISION_KINDS] = {
        [DECISION_FAILED] = {"has failed", "has failed several times, last", "have failed"},
        [DECISION_EXITED] = {"has exited", "does not stay up, and last exited", "have exited"},
        [DECISION_STOPPED] = {"has stopped", "has stopped", "have stopped"},
        [DECISION_LOST] = {"was lost", "was lost", "were lost"},
        [DECISION_SUCCEEDED] = {"has succeeded", "has succeeded", "have succeeded"},
    };
    const struct decision *last = line->last;
    if (line->has_other_jobs)
        hive_buffer_format(text, "several jobs %s, last %s", words[last->kind].of_jobs, line->name);
    else if (line->first != last)
        hive_buffer_format(text, "%s %s", line->name, words[last->kind].repeated);
    else
        hive_buffer_format(text, "%s %s", line->name, words[last->kind].once);
    if (last->kind != DECISION_STOPPED)
        hive_buffer_format(text, " on %s", last->drone);
    append_result(text, last);
}

void decisions_describe(const struct decisions *decisions, const struct decision *decision,
                        const struct hive_story *story, char *text, size_t bytes)
{
    struct hive_buffer sentence = {0};
    struct line line = line_of(decisions, decision);
    switch (decision->kind) {
    case DECISION_STARTED:
        hive_buffer_format(&sentence, "%s has started on ", line.name);
        append_drones(&sentence, &line.drones);
        break;
    case DECISION_REASSIGNED:
        describe_assignment(&sentence, &line, story);
        break;
    case DECISION_MOVED:
        hive_buffer_format(&sentence, "%s has moved %sfrom ", line.name,
                           decision->is_partial ? "in part " : "");
        append_drones(&sentence, &line.formers);
        hive_buffer_append_text(&sentence, " to ");
        append_drones(&sentence, &line.drones);
        append_cause(&sentence, decisions, decision, story);
        break;
    case DECISION_DRONE_AVAILABLE:
    case DECISION_DRONE_LOST:
    case DECISION_DRONE_STOPPED:
        hive_buffer_format(&sentence, "%s on ", decision->task ? line.name : "every program");
        append_drones(&sentence, &line.drones);
        hive_buffer_format(&sentence, " is %s",
                           decision->kind == DECISION_DRONE_AVAILABLE ? "reachable again" : "unreachable");
        break;
    case DECISION_WAITING:
        hive_buffer_format(&sentence, "%s%s waits to run again, and was last on %s",
                           decision->service ? "an instance of " : "", line.name, decision->drone);
        break;
    case DECISION_RUNNING:
        hive_buffer_format(&sentence, "%s runs again %son ", line.name,
                           decision->is_unsettled ? "in part " : "");
        append_drones(&sentence, &line.drones);
        break;
    case DECISION_SETTLED:
        hive_buffer_format(&sentence, "%s runs with all its instances", line.name);
        break;
    default:
        describe_end(&sentence, &line);
        break;
    }
    snprintf(text, bytes, "%s", sentence.data);
    hive_buffer_finish(&sentence);
}
