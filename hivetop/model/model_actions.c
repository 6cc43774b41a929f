/* What the user does: actions on nodes and tasks, their outcomes, and notes. */
#include <stdarg.h>
#include <stdio.h>

#include "model/action.h"
#include "model/model_private.h"

/* Adds the event for an action that the user has completed. `time_ms` is the time of the request, so the
 * event comes before all that the action causes. */
static void report_action(struct model *model, const struct action *action, int64_t time_ms)
{
    bool is_launchers = (action->kind >= ACTION_KILL && action->kind <= ACTION_HEAL) ||
                        action_is_on_side(action) || action->kind == ACTION_SLOW_DOWN ||
                        action->kind == ACTION_SPEED_UP;
    if (model->has_launcher_events && is_launchers)
        return; /* the launcher reports it, with the time of the signal */
    if (action->kind == ACTION_TIME_OUT)
        return; /* each queen reports it, with its new term */
    bool is_loss = action->kind == ACTION_KILL || action->kind == ACTION_STOP || action->kind == ACTION_PAUSE;
    enum event_kind kind = is_loss ? EVENT_LOST : action->kind == ACTION_RESUME ? EVENT_BACK : EVENT_OTHER;
    char object[3 * HIVE_NAME_BYTES], process[32] = "";
    action_object(action, object, sizeof object);
    if (action->process.pid > 0)
        snprintf(process, sizeof process, " (pid %ld)", (long)action->process.pid);
    events_add(&model->events, time_ms, EVENT_WARNING, kind, action->node, "%s %s by you%s", object,
               action_words[action->kind].done, process);
}

void model_take_action(struct model *model, const struct action *action)
{
    model_report(model, &(struct update){.kind = UPDATE_ACTION, .action = action});
    struct node *node = action_is_on_process(action) ? model_node_named(model, action->node) : NULL;
    if (action->kind == ACTION_CUT || action_is_on_side(action) || action->kind == ACTION_HEAL) {
        model->link_action = *action;
        model->link_action_ms = model->unix_ms;
    }
    if (node) {
        node->action = node->last_action = action->kind;
        if (action->kind == ACTION_RESTART && node->condition != CONDITION_DOWN)
            node->last_action = ACTION_STOP; /* its first step */
        node->action_is_done = false;
        node->action_ms = model->unix_ms;
    }
}

void model_take_action_done(struct model *model, const struct action *action)
{
    model_report(model, &(struct update){.kind = UPDATE_ACTION_DONE, .action = action});
    struct node *node = model_node_named(model, action->node);
    int64_t time_ms = model->unix_ms;
    if (node && node->action == action->kind) {
        time_ms = node->action_ms;
        bool is_back = action->kind == ACTION_RESUME ||
                       (action->kind == ACTION_RESTART && node->health.pid != action->process.pid);
        node->action_is_done = true;
        if (is_back && node->condition == CONDITION_UP)
            model_forget_action(node);
    }
    report_action(model, action, time_ms);
}

void model_take_action_failed(struct model *model, const struct action *action, bool is_unknown,
                              const char *reason)
{
    enum update_kind kind = is_unknown ? UPDATE_ACTION_UNKNOWN : UPDATE_ACTION_FAILED;
    model_report(model, &(struct update){.kind = kind, .action = action, .text = reason});
    struct node *node = model_node_named(model, action->node);
    if (node && node->action == action->kind)
        model_forget_action(node);
    if (!is_unknown && model->link_action.kind == action->kind)
        model->link_action = (struct action){0};
    char text[EVENT_TEXT_BYTES];
    action_failure(action, is_unknown, reason, text, sizeof text);
    events_add(&model->events, model->unix_ms, EVENT_BAD, EVENT_OTHER, NULL, "%s", text);
}

void model_take_event(struct model *model, enum event_level level, const char *format, ...)
{
    char text[EVENT_TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    model_report(model, &(struct update){.kind = UPDATE_EVENT, .level = level, .text = text});
    events_add(&model->events, model->unix_ms, level, EVENT_OTHER, NULL, "%s", text);
}

void model_take_violation(struct model *model, int64_t unix_ms, const char *text)
{
    model_report(model,
                 &(struct update){.kind = UPDATE_NOTE, .unix_ms = unix_ms, .text = text, .flag = true});
    events_add(&model->events, unix_ms, EVENT_BAD, EVENT_NOTE, NULL, "%s", text);
    checks_take_wrong_answer(&model->checks, unix_ms, text);
}

void model_take_note(struct model *model, int64_t unix_ms, const char *text)
{
    model_report(model, &(struct update){.kind = UPDATE_NOTE, .unix_ms = unix_ms, .text = text});
    events_add(&model->events, unix_ms, EVENT_INFO, EVENT_NOTE, NULL, "%s", text);
}
