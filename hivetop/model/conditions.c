/* Whether a node is up, silent, paused or down, why, and the events when that changes. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

#include "base/reason.h"
#include "model/format.h"
#include "model/model_private.h"
#include "story/story.h"

/* A longer time between two answers is a gap; a shorter one takes no room on the screen. */
#define UNOBSERVED_MS 2000

const char *const condition_names[] = {"new", "starting", "up", "silent", "paused", "down"};

/* Returns true if the launcher reports that the node's process has stopped or died. */
bool node_has_ended(const struct node *node)
{
    return node->is_supervised && (node->state == HIVE_NODE_STOPPED || node->state == HIVE_NODE_DEAD);
}

bool node_needs_start(const struct node *node)
{
    return node->condition == CONDITION_DOWN || node->process.pid <= 0;
}

bool node_refuses(const struct node *node)
{
    return node->condition == CONDITION_SILENT && node->error_number == -EPERM;
}

struct fact node_fact(const struct model *model, const struct node *node)
{
    if (node->condition == CONDITION_UP)
        return (struct fact){.age_ms = model->now_ms - node->answered_ms};
    struct fact fact = {.state = node_refuses(node) ? FACT_REFUSED : FACT_UNKNOWN};
    node_reason(node, fact.reason, sizeof fact.reason);
    return fact;
}

static enum condition condition_of(const struct node *node)
{
    bool answers = node->has_health && node->failures == 0;
    if (node_has_ended(node) || (!answers && node->error_number == MODEL_ENDED))
        return CONDITION_DOWN;
    if (node->is_stopped)
        return CONDITION_PAUSED;
    if (answers)
        return CONDITION_UP;
    if (node->is_supervised && node->state == HIVE_NODE_STARTING)
        return CONDITION_STARTING;
    if (node->failures == 0)
        return CONDITION_NEW;
    if (node->error_number == -ECONNREFUSED)
        return CONDITION_DOWN;
    if (node->error_number && (node->failures >= MODEL_SILENT_AFTER || !node->has_health))
        return CONDITION_SILENT;
    return node->condition; /* only one answer is missing, or the last one has expired */
}

static const char *short_failure(const struct node *node)
{
    static const struct {
        int error_number;
        const char *text;
    } texts[] = {{-ECONNREFUSED, "refused"},
                 {-ETIMEDOUT, "timed out"},
                 {-ECONNRESET, "reset"},
                 {-EHOSTUNREACH, "unreachable"}};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (texts[i].error_number == node->error_number)
            return texts[i].text;
    }
    return node->failure;
}

bool model_was_killed(int exit_status)
{
    return WIFSIGNALED(exit_status) && WTERMSIG(exit_status) == SIGKILL;
}

static void down_reason(const struct node *node, char *text, size_t bytes)
{
    bool is_dead = node->is_supervised && node->state == HIVE_NODE_DEAD;
    if (node->action == ACTION_KILL && node->action_is_done)
        snprintf(text, bytes, "killed by you");
    else if (node->action == ACTION_STOP && node->action_is_done)
        snprintf(text, bytes, "ended by you");
    else if (is_dead && WIFSIGNALED(node->exit_status))
        snprintf(text, bytes, "signal %d", WTERMSIG(node->exit_status));
    else if (is_dead && node->error_number == MODEL_ENDED)
        snprintf(text, bytes, "%s", node->failure);
    else if (is_dead)
        snprintf(text, bytes, "exit %d", WEXITSTATUS(node->exit_status));
    else if (node->is_supervised && node->state == HIVE_NODE_STOPPED)
        snprintf(text, bytes, "%s", model_was_killed(node->exit_status) ? "killed" : "stopped");
    else
        snprintf(text, bytes, "%s", short_failure(node));
}

void node_reason(const struct node *node, char *text, size_t bytes)
{
    text[0] = '\0';
    if (node->action && !node->action_is_done)
        snprintf(text, bytes, "%s", action_words[node->action].doing);
    else if (node->condition == CONDITION_DOWN)
        down_reason(node, text, bytes);
    else if (node->condition == CONDITION_PAUSED)
        snprintf(text, bytes, "%s", node->action == ACTION_PAUSE ? "paused by you" : "SIGSTOP");
    else if (node->failures > 0 && node->condition != CONDITION_STARTING)
        snprintf(text, bytes, "%s", short_failure(node));
    else if (node->condition == CONDITION_UP && !node->health.ready)
        snprintf(text, bytes, "%s", node->health.reason[0] ? node->health.reason : "not ready");
}

/* ---- events ---- */

/* Adds the event that a node is up or answers again. Another process means a restart, even if no poll saw the
 * node down. */
static void report_up(struct model *model, const struct node *node, enum condition before)
{
    struct events *events = &model->events;
    int64_t process = hive_health_process(&node->health),
            pid = node->health.pid ? node->health.pid : node->process.pid;
    bool is_another = node->up_process != 0 && process != 0 && node->up_process != process;
    const struct hive_event *start =
        story_last_before(&model->story, story_end(&model->story), HIVE_EVENT_RUN, node->name, 0);
    char suffix[64] = "";
    if (start && hive_reason_of(start) == HIVE_REASON_WIPED)
        format_append(suffix, sizeof suffix, " after a wipe");
    if (pid > 0)
        format_append(suffix, sizeof suffix, " (pid %lld)", (long long)pid);
    if (is_another || before == CONDITION_DOWN || before == CONDITION_STARTING)
        events_add(events, node->since_ms, EVENT_GOOD, is_another ? EVENT_OTHER : EVENT_BACK, node->name,
                   "%s %s%s", node->name, node->up_process != 0 ? "is up again" : "is up", suffix);
    else if (before == CONDITION_SILENT || (before == CONDITION_PAUSED && node->action != ACTION_RESUME))
        events_add(events, node->since_ms, EVENT_GOOD, EVENT_BACK, node->name, "%s answers again",
                   node->name);
}

/* Returns true if the launcher's events already report this change of condition: the launcher has paused,
 * resumed or ended the node. A death does not count, since the node's last message says more. */
static bool is_reported(const struct model *model, const struct node *node, enum condition before)
{
    return model->has_launcher_events && model->has_launcher && node->is_supervised &&
           node->state != HIVE_NODE_DEAD &&
           (node->condition == CONDITION_DOWN || node->condition == CONDITION_PAUSED ||
            before == CONDITION_PAUSED);
}

static void report_condition(struct model *model, const struct node *node, enum condition before)
{
    if (is_reported(model, node, before))
        return;
    char reason[128];
    node_reason(node, reason, sizeof reason);
    struct events *events = &model->events;
    bool is_dated = before != CONDITION_NEW || node->since_ms < model->unix_ms;
    bool is_guess = node->error_number == -ECONNREFUSED && !node_has_ended(node);
    switch (node->condition) {
    case CONDITION_DOWN: /* the user's own actions have events of their own */
        if (is_dated && node->action != ACTION_KILL && node->action != ACTION_STOP &&
            node->action != ACTION_RESTART)
            events_add(events, node->since_ms, EVENT_BAD, EVENT_LOST, node->name, "%s went down: %s",
                       node->name, is_guess ? node->failure : reason);
        break;
    case CONDITION_PAUSED:
        if (is_dated && node->action != ACTION_PAUSE)
            events_add(events, node->since_ms, EVENT_WARNING, EVENT_LOST, node->name, "%s was paused: %s",
                       node->name, reason);
        break;
    case CONDITION_SILENT:
        events_add(events, node->since_ms, EVENT_BAD, EVENT_LOST, node->name, "%s %s: %s", node->name,
                   node_refuses(node) ? "refuses" : "does not answer", node->failure);
        break;
    case CONDITION_UP:
        report_up(model, node, before);
        break;
    case CONDITION_NEW:
    case CONDITION_STARTING:
        break;
    }
}

void model_forget_action(struct node *node)
{
    node->action = ACTION_NONE;
    node->action_is_done = false;
}

/* Returns the Unix time at which the node got its present condition. The launcher knows when it stopped or
 * paused a process, and when the process ended. Otherwise, a node that does not answer was well until its
 * last answer. */
static int64_t find_since(const struct model *model, const struct node *node)
{
    bool is_known = node->is_supervised && node->changed_ms && node->changed_ms < model->unix_ms;
    if (is_known && ((node->condition == CONDITION_DOWN && node_has_ended(node)) ||
                     (node->condition == CONDITION_PAUSED && node->state == HIVE_NODE_PAUSED)))
        return node->changed_ms;
    bool is_mute = node->condition == CONDITION_PAUSED || node->condition == CONDITION_SILENT;
    return is_mute && node->has_health ? model->unix_ms - (model->now_ms - node->answered_ms)
                                       : model->unix_ms;
}

bool model_has_gap(const struct model *model, const struct node *node)
{
    return node->has_health && model->now_ms - node->answered_ms > UNOBSERVED_MS;
}

void model_mark_unobserved(struct model *model, const struct node *node)
{
    int64_t answered_ms = model->unix_ms - (model->now_ms - node->answered_ms);
    if (node->role == HIVE_ROLE_QUEEN && model_has_gap(model, node))
        timeline_take_presence(&model->timeline, node->address, TIMELINE_UNKNOWN, answered_ms + 1);
}

void model_update_condition(struct model *model, struct node *node)
{
    static const enum timeline_state presences[] = {
        [CONDITION_NEW] = TIMELINE_UNKNOWN,   [CONDITION_STARTING] = TIMELINE_DOWN,
        [CONDITION_UP] = TIMELINE_FOLLOWER,   [CONDITION_SILENT] = TIMELINE_SILENT,
        [CONDITION_PAUSED] = TIMELINE_PAUSED, [CONDITION_DOWN] = TIMELINE_DOWN,
    };
    enum condition before = node->condition;
    node->condition = condition_of(node);
    bool is_up = node->condition == CONDITION_UP;
    bool is_another = is_up && node->up_process != hive_health_process(&node->health);
    if (node->condition == before && !is_another)
        return;
    node->since_ms = find_since(model, node);
    report_condition(model, node, before);
    bool is_dated = node->since_ms < model->unix_ms || node->action;
    if (before == CONDITION_UP && !is_up && !is_dated)
        model_mark_unobserved(model, node);
    if (node->role == HIVE_ROLE_QUEEN && !(before == CONDITION_NEW && node->condition == CONDITION_STARTING))
        timeline_take_presence(&model->timeline, node->address, presences[node->condition], node->since_ms);
    if (is_up) {
        node->up_process = hive_health_process(&node->health);
        if (node->action_is_done)
            model_forget_action(node);
    }
}

void model_explain_end(struct model *model, struct node *node)
{
    if (node->action)
        return; /* the user ended it, which is an event of its own */
    int64_t guess_ms = node->since_ms, since_ms = find_since(model, node);
    events_take_back(&model->events, guess_ms, node->name);
    node->since_ms = since_ms < guess_ms ? since_ms : guess_ms;
    report_condition(model, node, CONDITION_UP);
}

void model_expire_answer(struct node *node)
{
    node->failures = node->has_health ? 1 : node->failures;
    node->error_number = 0;
    node->failure[0] = '\0';
}
